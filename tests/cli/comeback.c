/* No server is stopped or added that cannot start: what is refused, what is only noted, and that nothing is changed. */
#include "cli.h"

#include <string.h>

#include "scripted.h"
#include "support/cluster_changes.h"
#include "support/cluster_state.h"
#include "sweep/scenario.h"
#include "util/json.h"
#include "util/mem.h"

#define GET(path_, text)                                                                                               \
	{                                                                                                              \
		.method = "GET", .path = (path_), .answer = {.body = (text) }                                          \
	}
#define DENY(method_, path_, code, message)                                                                            \
	{                                                                                                              \
		.method = (method_), .path = (path_), .answer = {                                                      \
			.status = (code),                                                                              \
			.body = STATUS_FAILURE(code, "x", message)                                                     \
		}                                                                                                      \
	}
#define TRIAL(code, message) DENY("POST", "*/pods", code, message)

#define QUOTA(hard, used)                                                                                              \
	GET("*/resourcequotas", "{\"items\":[{\"metadata\":{\"name\":\"team\"},\"status\":{\"hard\":{" hard "},"       \
	                        "\"used\":{" used "}}}]}")
#define PODS(number) "\"pods\":\"" #number "\""

#define NODE(number, spec)                                                                                             \
	"{\"metadata\":{\"name\":\"node-" #number "\",\"labels\":{\"kubernetes.io/hostname\":\"node-" #number "\"}},"  \
	"\"spec\":{" spec "}}"
#define NODES(first, others)                                                                                           \
	GET("/api/v1/nodes", "{\"items\":[" NODE(0, first) "," NODE(1, others) "," NODE(2, others) "]}")
#define CORDONED   "\"unschedulable\":true"
#define IN_A_CLOUD "\"providerID\":\"aws:///a/i-1\""
#define LOCAL_VOLUME                                                                                                   \
	GET("*/persistentvolumes/pv-0",                                                                                \
	    "{\"metadata\":{\"name\":\"pv-0\"},\"spec\":{\"nodeAffinity\":{\"required\":{\"nodeSelectorTerms\":[{"     \
	    "\"matchExpressions\":[{\"key\":\"kubernetes.io/"                                                          \
	    "hostname\",\"operator\":\"In\",\"values\":[\"node-0\"]}]}]}}}}")

#define CLAIM                                                                                                          \
	GET("*/persistentvolumeclaims",                                                                                \
	    "{\"items\":[{\"metadata\":{\"name\":\"data-consul-1\",\"uid\":\"u\","                                     \
	    "\"creationTimestamp\":\"2020-01-01T00:00:00Z\"},\"status\":{\"phase\":\"Bound\"}}]}")
#define CLASSES(items) GET("*/storageclasses", "{\"items\":[" items "]}")
#define MANUAL_CLASS                                                                                                   \
	"{\"metadata\":{\"name\":\"local\",\"annotations\":{\"storageclass.kubernetes.io/"                             \
	"is-default-class\":\"true\"}},"                                                                               \
	"\"provisioner\":\"kubernetes.io/no-provisioner\"}"

#define DEFAULT_CLASS(name)                                                                                            \
	"{\"metadata\":{\"name\":\"" name "\",\"annotations\":{"                                                       \
	"\"storageclass.kubernetes.io/is-default-class\":\"true\"}},\"provisioner\":\"csi\"}"

#define MOUNTS(more) "{\"volumes\":[{\"name\":\"v\",\"secret\":{\"secretName\":\"gossip\"" more "}}]}"
#define READS        "{\"containers\":[{\"name\":\"consul\",\"envFrom\":[{\"secretRef\":{\"name\":\"gossip\"}}]}]}"
#define APART                                                                                                          \
	"{\"affinity\":{\"podAntiAffinity\":{\"requiredDuringSchedulingIgnoredDuringExecution\":[{"                    \
	"\"labelSelector\":{},\"topologyKey\":\"kubernetes.io/hostname\"}]}}}"

#define CLOSED                                                                                                         \
	GET("*/networkpolicies", "{\"items\":[{\"metadata\":{\"name\":\"closed\"},\"spec\":{\"podSelector\":{}}}]}")

#define RESTART                                                                                                        \
	{                                                                                                              \
		"restart", "--yes"                                                                                     \
	}
#define SCALE                                                                                                          \
	{                                                                                                              \
		"scale", "5", "--yes"                                                                                  \
	}
#define DRY(...)                                                                                                       \
	{                                                                                                              \
		__VA_ARGS__, "--dry-run"                                                                               \
	}

static const struct {
	const char *words[5];
	const char *spec; /* of the pod template */
	struct apiserver_route routes[4];
	int exit_code;
	const char *says;
} cases[] = {
	/* admission */
	{ RESTART,
	  NULL,
	  { TRIAL(403, "pods \\\"p\\\" is forbidden: failed quota: team: must specify limits.cpu") },
	  4,
	  "consul-2 would not start again: the API server would reject a new pod in this namespace: failed quota: "
	  "team: must specify" },
	{ DRY("restart"), NULL, { TRIAL(400, "admission webhook \\\"w\\\" denied the request: no") }, 4, "denied the" },
	{ SCALE, NULL, { TRIAL(500, "failed calling webhook \\\"w\\\"") }, 4, "not all 5 servers would start" },
	{ RESTART,
	  NULL,
	  { TRIAL(500, "failed calling webhook \\\"w\\\"") },
	  4,
	  "webhook \"w\" is unreachable; restore" },
	{ DRY("restart", "--skip-preflight"), NULL, { TRIAL(422, "no") }, 0, "replace consul-2" },
	{ DRY("scale", "1", "--force"), NULL, { TRIAL(422, "no") }, 0, "3 -> 2" },
	{ DRY("restart"),
	  NULL,
	  { TRIAL(403, "pods is forbidden: User \\\"u\\\" cannot create resource") },
	  0,
	  "no permission to create pods" },
	{ DRY("restart"),
	  NULL,
	  { TRIAL(400, "admission webhook \\\"w\\\" does not support dry run") },
	  0,
	  "could not fully check" },
	{ DRY("failover"),
	  NULL,
	  { TRIAL(422, "no") },
	  0,
	  "do not delete a server pod, because its replacement would not start" },

	/* NetworkPolicies */
	{ RESTART, NULL, { CLOSED }, 4, "consul-2 would not start again: NetworkPolicy closed denies 8300/TCP" },
	{ DRY("restart", "--skip-preflight"), NULL, { CLOSED }, 0, "replace consul-2" },
	{ DRY("scale", "5"), NULL, { CLOSED }, 0, "NetworkPolicy closed denies" },
	{ DRY("restart"), NULL, { DENY("GET", "*/networkpolicies", 403, "no") }, 0, "list networkpolicies" },

	/* a lost answer */
	{ RESTART, NULL, { TRIAL(503, "busy") }, 1, "cannot check whether new pods can start" },
	{ DRY("replace", "consul-1"),
	  NULL,
	  { CLAIM, DENY("GET", "*/storageclasses", 503, "busy") },
	  1,
	  "cannot check whether new pods can start" },

	/* quotas */
	{ DRY("restart"),
	  NULL,
	  { QUOTA(PODS(3), PODS(3)), TRIAL(403, "p is forbidden: exceeded quota: team") },
	  0,
	  "replace consul-0" },
	{ RESTART, NULL, { QUOTA(PODS(2), PODS(3)) }, 4, "resourcequota/team has no capacity for the new pods" },
	{ SCALE, NULL, { QUOTA(PODS(4), PODS(3)) }, 4, "has capacity for only 4 servers (pods: 3 of 4 used)" },
	{ DRY("scale", "5"), NULL, { QUOTA(PODS(5), PODS(3)) }, 0, "4 -> 5" },
	{ SCALE,
	  NULL,
	  { QUOTA("\"persistentvolumeclaims\":\"4\"", "\"persistentvolumeclaims\":\"3\"") },
	  4,
	  "capacity for only 4" },
	{ SCALE, NULL, { TRIAL(403, "p is forbidden: exceeded quota: scoped") }, 4, "exceeded quota: scoped" },

	/* objects */
	{ RESTART, MOUNTS(""), { { 0 } }, 4, "secret/gossip does not exist" },
	{ DRY("restart"), MOUNTS(",\"optional\":true"), { { 0 } }, 0, "replace consul-0" },
	{ RESTART,
	  MOUNTS(",\"items\":[{\"key\":\"b\"}]"),
	  { GET("*/secrets/gossip", "{\"data\":{\"a\":\"\"}}") },
	  4,
	  "secret/gossip has no key \"b\"" },
	{ DRY("restart"),
	  MOUNTS(""),
	  { DENY("GET", "*/secrets/gossip", 403, "no") },
	  0,
	  "no permission to get secrets" },
	{ RESTART, "{\"serviceAccountName\":\"gone\"}", { { 0 } }, 4, "serviceaccount/gone does not exist" },
	{ { "failover", "--yes" },
	  READS,
	  { { 0 } },
	  4,
	  "consul-0 would not start again: secret/gossip does not exist" },
	{ DRY("failover"),
	  MOUNTS(""),
	  { { 0 } },
	  0,
	  "do not delete a server pod, because its replacement would not start" },

	/* nodes */
	{ SCALE, APART, { NODES("", "") }, 4, "each server needs its own node, but the number available is only 3" },
	{ DRY("scale", "5"), APART, { NODES(IN_A_CLOUD, IN_A_CLOUD) }, 0, "unless an autoscaler adds a node" },
	{ DRY("scale", "5"), APART, { GET("/api/v1/nodes", "{\"items\":[]}") }, 0, "unless an autoscaler adds a node" },
	{ DRY("scale", "5"), APART, { DENY("GET", "/api/v1/nodes", 403, "no") }, 0, "no permission to list nodes" },
	{ DRY("restart"), APART, { NODES("", "") }, 0, "replace consul-0" },
	{ RESTART, APART, { NODES(CORDONED, "") }, 4, "consul-0 would not start again: node node-0 is cordoned" },
	{ DRY("restart", "consul-1"), APART, { NODES(CORDONED, "") }, 0, "replace consul-1" },
	{ DRY("restart"), NULL, { NODES(CORDONED, "") }, 0, "replace consul-0" },
	{ RESTART,
	  NULL,
	  { NODES(CORDONED, IN_A_CLOUD), LOCAL_VOLUME },
	  4,
	  "only that node has the volume of consul-0" },

	/* what could not be checked */
	{ DRY("failover"), READS, { DENY("GET", "*/secrets/gossip", 403, "no") }, 0, "no permission to get secrets" },
	{ DRY("restart"),
	  NULL,
	  { TRIAL(400, "no dry runs"), DENY("GET", "/api/v1/nodes", 400, "no nodes today") },
	  0,
	  "no dry runs" },
	{ DRY("restart"),
	  NULL,
	  { NODES(CORDONED, ""), GET("*/persistentvolumes/pv-1", "{\"metadata\":{\"name\":\"pv-1\"}}"),
	    DENY("GET", "*/persistentvolumes/pv-0", 400, "no volumes today") },
	  0,
	  "cannot get persistentvolumes" },
	{ DRY("replace", "consul-1"),
	  NULL,
	  { CLAIM, DENY("GET", "*/storageclasses", 403, "no") },
	  0,
	  "no permission to list storageclasses" },
	{ DRY("replace", "consul-1"),
	  NULL,
	  { CLAIM, CLASSES(MANUAL_CLASS), DENY("GET", "/api/v1/persistentvolumes", 403, "no") },
	  0,
	  "no permission to list persistentvolumes" },

	/* new volumes */
	{ DRY("replace", "consul-1"),
	  NULL,
	  { CLAIM, CLASSES(DEFAULT_CLASS("a") "," DEFAULT_CLASS("b")) },
	  4,
	  "uses none of them" },
	{ DRY("replace", "consul-1"), NULL, { CLAIM, CLASSES("") }, 4, "there is no default StorageClass" },
	{ DRY("replace", "consul-1"),
	  NULL,
	  { CLAIM, CLASSES(MANUAL_CLASS), GET("/api/v1/persistentvolumes", "{\"items\":[]}") },
	  4,
	  "volumes of class \"local\" are created manually, and there are too few (0 available, 1 required)" },
	{ DRY("replace", "consul-1"),
	  NULL,
	  { CLAIM, QUOTA("\"persistentvolumeclaims\":\"2\"", "\"persistentvolumeclaims\":\"3\"") },
	  4,
	  "resourcequota/team has no capacity for the new PVCs (persistentvolumeclaims)" },
	{ DRY("replace", "consul-1"),
	  NULL,
	  { CLAIM,
	    { .method = "POST",
	      .path = "*/selfsubjectaccessreviews",
	      .answer.body = "{\"status\":{\"allowed\":false}}" } },
	  4,
	  "you do not have permission to delete the servers' pods" },
};

/* The StatefulSet of a cluster, with more in the spec of its pod template. */
struct edited {
	struct cluster *cluster;
	const char *spec;
};

static void get_edited_set(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	const struct edited *edited = context;
	_cleanup_json_ cJSON *set = cluster_statefulset(&edited->cluster->state, "consul");
	cJSON *spec = cJSON_GetObjectItem(cJSON_GetObjectItem(cJSON_GetObjectItem(set, "spec"), "template"), "spec");
	_cleanup_json_ cJSON *more = cJSON_Parse(edited->spec ? edited->spec : "{}");
	const cJSON *item;

	(void)request;
	cJSON_ArrayForEach (item, more)
		json_set(spec, item->string, cJSON_Duplicate(item, true));
	scripted_answer(answer, set);
}

TestSuite(comeback, .timeout = 300);

Test(comeback, only_what_is_known_is_refused_and_before_the_first_change)
{
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct cluster *cluster = cluster_start(
		    &(struct cluster_options){ .servers = three_well, .count = 3, .api.routes = cases[i].routes });
		struct cluster_changes changes = { .cluster = cluster };
		struct edited edited = { cluster, cases[i].spec };
		const struct apiserver_route set[] = { { .method = "GET",
			                                 .path = "*/statefulsets/consul",
			                                 .make = get_edited_set,
			                                 .context = &edited },
			                               GET("/version", "{\"major\":\"1\",\"minor\":\"25\"}"),
			                               { 0 } };
		_cleanup_result_ struct run_result result = { 0 };

		apiserver_add(cluster_api(cluster), set, NULL, NULL);
		cluster_changes_begin(&changes);
		cli_run_on(cluster, cases[i].words, &result);
		cr_expect(result.exit_code == cases[i].exit_code && cli_says(&result, cases[i].says),
		          "%zu: exit code %d\n%s%s", i, result.exit_code, result.output, result.error_output);
		cr_expect_eq(cluster_changes_writes(&changes), 0, "%zu", i);
		cluster_stop(cluster);
		cluster_changes_end(&changes);
	}
}

Test(comeback, health_tells_of_a_missing_object_and_reads_no_secret)
{
	_cleanup_free_ char *accept = NULL;
	struct cluster *cluster = cluster_start(&(struct cluster_options){ .count = 3 });
	struct edited edited = { cluster, MOUNTS("") };
	const struct apiserver_route set[] = {
		{ .method = "GET", .path = "*/statefulsets/consul", .make = get_edited_set, .context = &edited }, { 0 }
	};
	_cleanup_result_ struct run_result result = { 0 };

	apiserver_add(cluster_api(cluster), set, NULL, NULL);
	cli_run_on(cluster, RUN_ARGV("health"), &result);
	cli_assert_says(&result, "CON530");
	cli_assert_says(&result, "secret/gossip does not exist");
	accept = apiserver_request_header(apiserver_find(cluster_api(cluster), "GET", "*/secrets/gossip", 0), "Accept");
	cr_expect(strstr(accept, "as=PartialObjectMetadata;"));
	cluster_stop(cluster);
}

/* The first pod is tested for the plan, the second before the first step. */
Test(comeback, a_rule_that_comes_during_the_run_stops_the_next_step)
{
	static const struct cluster_server servers[] = { WELL,
		                                         WELL,
		                                         WELL,
		                                         { .no_pod = true, .member = '-', .peer = '-' },
		                                         { .no_pod = true, .member = '-', .peer = '-' } };
	static const struct apiserver_route routes[] = {
		{ .method = "POST", .path = "*/pods", .times = 3, .answer = { .status = 201, .body = "{}" } },
		TRIAL(422, "a new policy"),
		{ 0 },
	};
	struct cluster *cluster = cluster_start(
	    &(struct cluster_options){ .servers = servers, .count = 5, .replicas = 3, .api.routes = routes });
	_cleanup_changes_ struct cluster_changes changes = { .cluster = cluster, .comes_as = WELL };
	_cleanup_result_ struct run_result result = { 0 };

	cluster_changes_begin(&changes);
	cli_run_on(cluster, RUN_ARGV("scale", "5", "--yes"), &result);
	cr_expect_eq(result.exit_code, 4, "%s", result.error_output);
	cr_expect_eq(apiserver_count(cluster_api(cluster), "PATCH", "*/scale"), 1);
	cli_assert_says(&result, "a new policy");
	cli_assert_says(&result, "to go back: kubectl consul scale 3 -n consul");
}

Test(comeback, agents_are_restarted_only_if_their_pods_may_start)
{
	static const struct {
		struct apiserver_route routes[2];
		int exit_code;
		const char *says;
	} rows[] = {
		{ { TRIAL(422, "a policy") }, 4, "would not start again after being stopped: a policy" },
		{ { TRIAL(503, "busy") }, 1, "cannot check whether new pods can start" },
		{ { TRIAL(403, "p is forbidden: exceeded quota: team") }, 0, "dry run" },
		{ { TRIAL(400, "no dry runs") }, 0, "could not check whether Kubernetes admits new pods" },
	};
	_cleanup_stage_ struct stage stage = stage_named("restart-agents");

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		_cleanup_trial_ struct trial trial =
		    stage_advance(&stage, "restart --agents --dry-run", (struct trial_options){ .first = row->routes });

		cr_expect(trial.result.exit_code == row->exit_code && cli_says(&trial.result, row->says),
		          "%s: exit code %d\n%s%s", row->says, trial.result.exit_code, trial.result.output,
		          trial.result.error_output);
	}
}
