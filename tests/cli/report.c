/* `report`: what the archive has, what it must not have, and what happens if something cannot be read. */
#include "cli.h"

#include <dirent.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "scripted.h"
#include "support/cluster_state.h"
#include "util/json.h"

/* Every secret has this in it. */
#define MARK  "pl4nted"
#define TOKEN MARK "-token-of-the-secret"

#define SPEC                                                                                                           \
	"{'containers':[{'name':'consul','image':'consul:1.8.7','ports':[{'name':'http','containerPort':8500}],"       \
	"'command':['sh','-c','export X=" MARK "-script; exec consul agent -server -encrypt " MARK "-word'],"          \
	"'args':['-token=" MARK "-arg','" MARK "-bare','-datacenter=dc1'],"                                            \
	"'env':[{'name':'COLOUR','value':'" MARK "-env'},"                                                             \
	"{'name':'CONSUL_LOCAL_CONFIG','value':'{\\'node_meta\\':{\\'a\\':\\'" MARK "-local\\'}}'},"                   \
	"{'name':'L','valueFrom':{'secretKeyRef':{'name':'extra','key':'l'}}}],"                                       \
	"'livenessProbe':{'httpGet':{'path':'/v1/x?token=" MARK "-query',"                                             \
	"'httpHeaders':[{'name':'X','value':'" MARK "-header'}]}},"                                                    \
	"'lifecycle':{'preStop':{'exec':{'command':['notify','" MARK "-hook']}}}}],"                                   \
	"'volumes':[{'name':'c','configMap':{'name':'settings'}},{'name':'a','secret':{'secretName':'consul-acl'}},"   \
	"{'name':'v','csi':{'volumeAttributes':{'a':'" MARK "-csi'}}}],'nodeName':'node-0'}"

#define ANNOTATIONS                                                                                                    \
	"{'note':'" MARK "-note','kubectl.kubernetes.io/last-applied-configuration':"                                  \
	"'{\\'spec\\':{\\'env\\':[{\\'name\\':\\'OLD\\',\\'value\\':\\'" MARK "-applied\\'}]}}'}"

static const char config_map[] =
    "{'metadata':{'name':'settings'},'binaryData':{'b':'" MARK "Binary=='},'data':{"
    "'a.json':'{\\'encrypt\\':\\'" MARK "-gossip\\',\\'raft_protocol\\':3}',"
    "'b.hcl':'# " MARK "-comment\\nacl { tokens { agent = \\'" MARK "-agent\\' } }','c.txt':'" MARK " text'}}";

/* "pl4nted license" */
static const char secret[] = "{'metadata':{'name':'extra'},'data':{'l':'cGw0bnRlZCBsaWNlbnNl'}}";

static const char events[] =
    "{'items':[{'metadata':{'name':'e'},'involvedObject':{'kind':'Pod','name':'consul-2'},'reason':'BackOff',"
    "'type':'Warning','count':7,'message':'hook [notify " MARK "-hook] failed'},"
    "{'metadata':{'name':'g'},'involvedObject':{'name':'consul-0'},'message':'timed out: sh -ec echo " MARK "'},"
    "{'metadata':{'name':'f'},'involvedObject':{'kind':'Pod','name':'shop-0'},'message':'" MARK " of others'}]}";

/* One of them is where a screen wraps its line. */
#define LICENSES " " MARK " license " MARK " license x"

static const char present_log[] = "2026-01-31T10:00:00Z [ERROR] url=/v1/kv/a?token=" MARK "-url\n"
                                  "2026-01-31T10:00:01Z " TOKEN " " MARK "-env " MARK "-applied " MARK " license\n"
                                  "2026-01-31T10:00:02Z " MARK "-gossip " MARK "-watch the present line\n";
static const char previous_log[] = "==> Error parsing the last line: " MARK "-agent" LICENSES LICENSES LICENSES "\n";

static const struct cluster_server servers[] = {
	{ 0 },
	{ .way = WAY_EXEC },
	{ .waiting = "CrashLoopBackOff", .restarts = 7, .not_ready = true },
};

static struct cluster *cluster;
static char directory[] = "/tmp/cli-report-XXXXXX";
static char *path;

/* JSON with ' for ". */
static cJSON *parse(const char *text)
{
	_cleanup_free_ char *copy = xstrdup(text);
	cJSON *json;

	for (char *at = copy; (at = strchr(at, '\''));)
		*at = '"';
	json = cJSON_Parse(copy);
	if (!json)
		abort();
	return json;
}

static void answer_with(struct http_answer *answer, cJSON *json)
{
	scripted_answer(answer, json);
	cJSON_Delete(json);
}

static void get_text(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	(void)context;
	(void)request;
	answer_with(answer, parse(answer->body));
}

static void get_set(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	cJSON *set = cluster_statefulset(&cluster->state, "consul");

	(void)context;
	(void)request;
	json_set(cJSON_GetObjectItem(set, "metadata"), "annotations", parse(ANNOTATIONS));
	json_set(cJSON_GetObjectItem(cJSON_GetObjectItem(set, "spec"), "template"), "spec", parse(SPEC));
	answer_with(answer, set);
}

static void get_pod(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	cJSON *pod = cluster_pod(&cluster->state, 0);

	(void)context;
	(void)request;
	json_set(cJSON_GetObjectItem(pod, "metadata"), "annotations", parse(ANNOTATIONS));
	json_set(pod, "spec", parse(SPEC));
	answer_with(answer, pod);
}

static void get_self(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	_cleanup_buf_ struct buf text = BUF_TEXT;
	cJSON *self;

	(void)context;
	cluster_agent_answer(&cluster->state, 0, request->path, &text);
	self = cJSON_Parse(buf_text(&text));
	json_set(cJSON_GetObjectItem(self, "DebugConfig"), "Watches", parse("[{'args':['x','" MARK "-watch']}]"));
	json_set(self, "Meta", parse("{'rack':'" MARK "-meta'}"));
	answer_with(answer, self);
}

static const struct apiserver_route planted[] = {
	{ .path = "*/statefulsets/consul", .make = get_set },
	{ .path = "*/pods/consul-0", .make = get_pod },
	{ .path = "*/configmaps/settings", .answer = { .body = config_map }, .make = get_text },
	{ .path = "*/secrets/extra", .answer = { .body = secret }, .make = get_text },
	{ .path = "*/events", .answer = { .body = events }, .make = get_text },
	{ .path = "*/log", .query = "previous=true", .answer = { .body = previous_log } },
	{ .path = "*/log", .answer = { .body = present_log } },
	{ .pod = "consul-0", .path = "/v1/agent/self", .make = get_self },
	{ 0 },
};

static void set_up(void)
{
	cr_assert_not_null(mkdtemp(directory));
	path = xasprintf("%s/r.tar.gz", directory);
	cluster = cluster_start(&(struct cluster_options){
	    .servers = servers, .count = 3, .acl_token = TOKEN, .secret = TOKEN, .api = { .routes = planted } });
}

static void tear_down(void)
{
	cluster_stop(cluster);
	unlink(path);
	rmdir(directory);
	free(path);
}

TestSuite(report, .init = set_up, .fini = tear_down, .timeout = 300);

/* What the system's tar prints. A new string. */
static char *tar(const char *options)
{
	_cleanup_result_ struct run_result result = { 0 };
	char *output;

	run_program(
	    &(struct run_options){ .program = "/bin/sh", .argv = RUN_ARGV("-c", "tar $0 \"$1\"", options, path) },
	    &result);
	cr_assert(result.exit_code == 0 && !*result.error_output, "%s", result.error_output);
	output = TAKE(result.output);
	return output;
}

static void save(struct run_result *ret_result)
{
	cli_run_on(cluster, RUN_ARGV("report", path), ret_result);
	cr_assert_eq(ret_result->exit_code, 0, "%s", ret_result->error_output);
	cli_assert_says(ret_result, "report saved: ");
}

static void expect_all(const char *text, const char *const *parts)
{
	for (; *parts; parts++)
		cr_expect_not_null(strstr(text, *parts), "\"%s\" is not there", *parts);
}

Test(report, it_has_health_objects_events_answers_and_logs)
{
	_cleanup_free_ char *names = NULL, *all = NULL;
	_cleanup_result_ struct run_result result = { 0 };
	struct stat info;

	save(&result);
	names = tar("-tzf");
	all = tar("-xOzf");
	expect_all(names,
	           RUN_ARGV("Z/health.txt\n", "Z/health.json\n", "Z/versions.txt\n", "Z/events.txt\n",
	                    "Z/statefulsets.yaml\n", "Z/pods.yaml\n", "Z/configmaps.yaml\n",
	                    "Z/persistentvolumeclaims.yaml\n", "Z/poddisruptionbudgets.yaml\n", "Z/missing.txt\n",
	                    "/consul-0/self.json\n", "/consul-0/raft.json\n", "/consul-0/consul.log\n",
	                    "/consul-1/self.txt\n", "/consul-1/members.txt\n", "/consul-2/consul.previous.log\n"));
	expect_all(all, RUN_ARGV("DEGRADED  consul/consul", "\"verdict\": \"DEGRADED\"", "Pod/consul-2 BackOff (x7)",
	                         "the present line", "the last line", "-datacenter=dc1", "\"raft_protocol\":3",
	                         "\"ID\": \"5d3e4a62-66fb-3971-84a9-000000000002\"",
	                         "responses of consul-2: container consul of pod consul-2 is not running"));
	cr_assert(stat(path, &info) == 0 && (info.st_mode & 0777) == 0600);
}

Test(report, no_planted_secret_is_in_it_and_nothing_is_changed)
{
	struct apiserver *api = cluster_api(cluster);
	_cleanup_free_ char *all = NULL;
	_cleanup_result_ struct run_result result = { 0 };

	save(&result);
	all = tar("-xOzf");
	for (const char *at = all; (at = strstr(at, MARK)); at++)
		cr_expect_fail("%.40s", at);
	cr_expect_null(strstr(all, "cGw0bnRl"), "a Secret's base64");
	cr_expect_not(cli_says(&result, MARK));
	cr_expect_eq(apiserver_count(api, "GET", "*") + apiserver_count(api, "STDIN", "*"),
	             apiserver_request_total(api));
	cr_expect_eq(apiserver_count(api, NULL, "/v1/kv*") + apiserver_count(api, NULL, "/v1/snapshot*"), 0);
}

Test(report, what_cannot_be_read_is_listed)
{
	static const struct apiserver_route barred[] = {
		{ .path = "*/events", .answer = FORBIDDEN("events is forbidden") },
		{ .path = "*/consul-0/log", .answer = FORBIDDEN("the log is forbidden") },
		{ .path = "*/secrets/extra", .answer = FORBIDDEN("the Secret is forbidden") },
		{ .pod = "*", .path = "/v1/agent/metrics", .answer = { .body = "<html>" } },
		{ 0 },
	};
	_cleanup_free_ char *all = NULL;
	_cleanup_result_ struct run_result result = { 0 };

	apiserver_add(cluster_api(cluster), barred, NULL, NULL);
	save(&result);
	all = tar("-xOzf");
	expect_all(
	    all, RUN_ARGV("events: events is forbidden", "consul.log of consul-0: the log is forbidden",
	                  "secrets/extra (needed to redact the Secret's values from the logs): the Secret is forbidden",
	                  "/v1/agent/metrics of consul-0: ", "the present line"));
	cli_assert_says(&result, "listed in missing.txt in the archive");
}

Test(report, without_the_pods_it_has_the_rest)
{
	static const struct apiserver_route barred[] = { { .path = "*/pods", .answer = FORBIDDEN("pods is forbidden") },
		                                         { 0 } };
	_cleanup_free_ char *all = NULL;
	_cleanup_result_ struct run_result result = { 0 };

	apiserver_add(cluster_api(cluster), barred, NULL, NULL);
	save(&result);
	all = tar("-xOzf");
	expect_all(all, RUN_ARGV("health: pods is forbidden", "kind: StatefulSet", "BackOff"));
	cr_expect_null(strstr(all, MARK));
}

static size_t count_files(void)
{
	DIR *listing = opendir(directory);
	size_t count = 0;

	cr_assert_not_null(listing);
	while (readdir(listing))
		count++;
	closedir(listing);
	return count - 2;
}

Test(report, a_file_is_replaced_only_if_asked)
{
	_cleanup_free_ char *names = NULL;

	cli_expect_on(cluster, RUN_ARGV("report", path), 0, "report saved: ");
	cli_expect_on(cluster, RUN_ARGV("report", path), 1, "already exists");
	cli_expect_on(cluster, RUN_ARGV("report", path, "--overwrite", "--tail=0"), 0, "report saved: ");
	names = tar("-tzf");
	cr_assert_null(strstr(names, ".log"));
}

Test(report, a_failure_or_an_interrupt_leaves_no_file)
{
	static const struct apiserver_route silent[] = {
		{ .path = "*/log", .query = "tailLines=20000", .answer = { .fault = FAULT_SILENCE } }, { 0 }
	};
	_cleanup_result_ struct run_result result = { 0 };
	struct running *running;

	cli_run_on(cluster, RUN_ARGV("report", path, "--name=other"), &result);
	cli_assert_exit(&result, 1);
	run_result_release(&result);
	apiserver_add(cluster_api(cluster), silent, NULL, NULL);
	running = cli_start(cluster, &(struct run_options){ .argv = RUN_ARGV("report", path) });
	cr_assert(apiserver_wait(cluster_api(cluster), "GET", "/v1/agent/metrics", 1, PATIENCE_LONG_MS));
	run_signal(running, SIGINT);
	run_finish(running, &result);
	cli_assert_exit(&result, 130);
	cr_assert_eq(count_files(), 0);
}

Test(report, it_goes_to_standard_output_but_not_to_a_terminal)
{
	_cleanup_free_ char *kubeconfig = cluster_kubeconfig(cluster);
	struct run_options options = { .argv = RUN_ARGV("report", "-"), .kubeconfig = kubeconfig };
	_cleanup_result_ struct run_result result = { 0 };

	run_program(&options, &result);
	cr_assert(result.exit_code == 0 && str_starts_with(result.output, "\037\213"), "%s", result.error_output);
	cr_assert_not_null(strstr(result.error_output, "report saved: standard output"));
	run_result_release(&result);
	options.terminal = true;
	run_program(&options, &result);
	cli_assert_exit(&result, 1);
	cli_assert_says(&result, "cannot write a compressed archive to a terminal");
}
