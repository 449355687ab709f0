/*
 * consul/health/app/report.h and consul/model/app/: each step of `health --from`, from a pod's spec to the result.
 * The responses of Consul are written by hand. tests/e2e/states/health_from.sh has real ones.
 */

#include <criterion/criterion.h>

#include "consul/health/app/report.h"
#include "consul/model/app/guess.h"
#include "consul/model/app/binding_rule.h"
#include "consul/model/app/dns_names.h"
#include "consul/model/app/listeners.h"
#include "support/pki.h"
#include "unit/parsed.h"
#include "util/buf.h"
#include "util/clock.h"
#include "util/json.h"

#define READY          "conditions: [{type: Ready, status: 'True'}]"
#define ENV(variables) "containers: [{name: app, env: [" variables "]}]"
#define ADDRESS(text)  "{name: CONSUL_HTTP_ADDR, value: '" text "'}"
#define HOST_IP        "{name: HOST_IP, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}"
#define TO_SERVERS     ADDRESS("consul.consul.svc:8500")
#define TO_AGENTS      ADDRESS("agent.consul.svc:8500")
#define SECRET_TOKEN   "{name: CONSUL_HTTP_TOKEN, valueFrom: {secretKeyRef: {name: creds, key: token}}}"
#define CONFIG_VOLUME  "volumes: [{name: c, configMap: {name: config}}]"
#define WITH_CONFIG(variables)                                                                                         \
	"containers: [{name: app, env: [" variables "], volumeMounts: [{name: c, mountPath: /c}]}], " CONFIG_VOLUME
#define AGENT(node, status)                                                                                            \
	"{metadata: {name: agent-x, namespace: consul, labels: {app: agent}}, spec: {nodeName: " node                  \
	", containers: [{name: consul, ports: [{containerPort: 8500, hostPort: 18500}]}]}, status: {podIP: "           \
	"10.1.0.3, " status "}}"

static const char services[] =
    "[{metadata: {name: consul, namespace: consul}, spec: {clusterIP: 10.96.0.5, selector: {app: consul}, ports: "
    "[{port: 8500}, {port: 443, targetPort: https}, {port: 53, targetPort: 8600, protocol: UDP}]}},"
    " {metadata: {name: agent, namespace: consul}, spec: {internalTrafficPolicy: Local, selector: {app: agent}, "
    "ports: [{port: 8500}]}},"
    " {metadata: {name: alias, namespace: shop}, spec: {externalName: consul.consul.svc.cluster.local}}]";

static const char server_pod[] =
    "{metadata: {name: consul-0, namespace: consul, labels: {app: consul}}, spec: {containers: [{name: consul, ports: "
    "[{name: https, containerPort: 8501}]}]}, status: {podIP: 10.1.0.2, " READY "}}";

/* One server without ACLs, and an application whose container started at 10:00. */
struct scene {
	struct cluster_state state;
	struct server server;
	struct assessment assessment;
	struct app app;
	struct app_report report;
};

struct story {
	const char *spec;
	const char *agent;      /* another pod to which an address can lead */
	const char *config_map; /* the data of every ConfigMap */
	const char *secret;     /* every Secret */
};

static void follow(struct scene *scene, struct app_route *route, const char *agent)
{
	route_resolve(route, scene->app.pod, scene->app.services, &scene->state);
	if (route->kind == ROUTE_OWN_POD)
		route->pods = json_array(cJSON_Duplicate(scene->app.pod, true));
	else if (route->kind != ROUTE_NO_SERVICE && route->kind != ROUTE_UNKNOWN)
		route->pods = json_array(parsed_yaml(server_pod), agent ? parsed_yaml(agent) : NULL);
	route_choose(route, scene->app.pod, &scene->state);
}

static void read_settings(struct app *app, const struct story *story)
{
	for (int round = 0; round < 3; round++) {
		app_settings_release(&app->settings);
		app_settings_read(app->pod, &app->objects, &app->settings);
		ARRAY_FOR_EACH (object, app->objects.items, app->objects.count) {
			if (str_equal(object->name, "closed") && !err_is_set(&object->err))
				err_set(&object->err, ERR_FORBIDDEN, "forbidden");
			if (object->json || err_is_set(&object->err))
				continue;
			object->json = str_equal(object->kind, "secret")
			                   ? parsed_yaml(story->secret)
			                   : json_object("data", parsed_yaml(story->config_map), NULL);
		}
	}
}

static struct scene *scene_new(struct story story)
{
	struct scene *scene = xcalloc(1, sizeof(*scene));
	struct app *app = &scene->app;
	_cleanup_err_ struct err err = ERR_INIT;
	_cleanup_free_ char *pod = xasprintf("{metadata: {name: shop-1, namespace: shop, uid: u, labels: {app: shop}}, "
	                                     "spec: {nodeName: n1, %s}, status: "
	                                     "{phase: Running, podIP: 10.1.0.9, hostIP: 192.168.0.1, " READY
	                                     ", containerStatuses: [{name: app, ready: "
	                                     "true, state: {running: {startedAt: '2026-01-01T10:00:00Z'}}}]}}",
	                                     story.spec);
	static char consul[] = "consul", server_name[] = "consul-0", server_ip[] = "10.1.0.2";

	scene->server = (struct server){ .name = server_name, .has_pod = true, .pod.ip = server_ip };
	scene->server.view = (struct agent_view){ .self_known = true, .self.role = RAFT_LEADER };
	scene->state = (struct cluster_state){ .namespace_name = consul,
		                               .set.name = consul,
		                               .set.service_name = consul,
		                               .servers = &scene->server,
		                               .server_count = 1,
		                               .taken_at = clock_wall_s() };
	scene->assessment.leader = &scene->server;
	cr_assert_eq(app_reference_parse("shop/deploy/shop", &app->reference, &err), 0);
	app->pod = parsed_yaml(pod);
	app->pods = json_array(parsed_yaml(pod));
	app->workload = json_object("spec", json_object("template", parsed_yaml(pod), NULL), NULL);
	app->has_pod = app->dns.uses_cluster_dns = true;
	cr_assert_eq(kube_pod_decode(app->pod, &app->status, &err), 0, "%s", err.message);
	app->services = parsed_yaml(services);
	app->instances = cJSON_CreateArray();
	app->permissions = xstrdup("no access to keys");
	read_settings(app, &story);
	if (app->settings.host && app->settings.port) {
		app->route = (struct app_route){ .host = xstrdup(app->settings.host),
			                         .port = app->settings.port,
			                         .protocol = "TCP" };
		follow(scene, &app->route, story.agent);
	}
	if (app->route.pod)
		app->probe.leader = (struct app_response){ .status = 200, .json = json_string("10.1.0.2:8300") };
	return scene;
}

static void scene_free(struct scene *scene)
{
	app_report_release(&scene->report);
	app_release(&scene->app);
	free(scene);
}

DEFINE_POINTER_CLEANUP(struct scene *, scene_free)
#define SCENE(...) _cleanup_(scene_free_pointer) struct scene *scene = scene_new((struct story){ __VA_ARGS__ })

static void expect_way_forward(const char *name, const struct app_step *step)
{
	cr_expect(step->result < APP_WARNING || step->next.count > 0, "dead end in %s: %s", name, step->detail);
}

/* Every report in this file passes through this check. */
static void expect_no_dead_end(const struct app_report *report)
{
	bool has_other_advice = false;

	for (enum app_step_id id = APP_POD; id < APP_STEPS; id++) {
		expect_way_forward(app_step_name(id), &report->steps[id]);
		has_other_advice |= report->steps[id].next.count > 0;
	}
	if (!has_other_advice)
		expect_way_forward("requests", &report->requests);
}

/* text must be in the step's detail, cause or commands. */
static void expect_step(struct scene *scene, enum app_step_id id, enum app_result result, const char *text)
{
	const struct app_step *step = &scene->report.steps[id];
	_cleanup_free_ char *next = NULL, *all = NULL;

	app_report_release(&scene->report);
	app_judge(&scene->app, &scene->state, &scene->assessment, &scene->report);
	expect_no_dead_end(&scene->report);
	next = strv_join(&step->next, "\n", "\n");
	all = xasprintf("%s\n%s\n%s", step->detail, step->cause ? step->cause : "", next);
	cr_expect(step->result == result && strstr(all, text), "wanted %s with \"%s\", got %s: %s",
	          app_result_name(result), text, app_result_name(step->result), all);
}

static void add_log(struct scene *scene, const char *sender, const char *text)
{
	_cleanup_(redactor_release) struct redactor redactor = { 0 };

	app_log_add(&scene->app.log, &(struct app_log_source){ .logger = "app", .sender = sender }, &redactor, text);
}

static void log_line(struct scene *scene, int64_t ago_s, const char *line)
{
	_cleanup_free_ char *time = clock_format_rfc3339(scene->state.taken_at - ago_s),
	                    *text = xasprintf("%s %s", time, line);

	add_log(scene, NULL, text);
}

static void respond(struct app_response *response, long status, const char *body)
{
	app_response_release(response);
	*response = (struct app_response){ .status = status,
		                           .json = status == 200 ? parsed_yaml(body) : NULL,
		                           .words = status == 200 ? NULL : xstrdup(body) };
}

/* -------------------------------------------------------------------------------------------- settings */

Test(app, takes_the_address_from_variables_flags_and_files)
{
	static const struct {
		const char *spec, *config_map, *host;
		int64_t port;
		bool uses_tls;
	} rows[] = {
		{ ENV(ADDRESS("https://a.b:1/x")), NULL, "a.b", 1, true },
		{ ENV(ADDRESS("https://user:password@a.b")), NULL, "a.b", 443, true },
		{ ENV(ADDRESS("a:8501") ", {name: CONSUL_HTTP_SSL, value: 'true'}"), NULL, "a", 8501, true },
		{ ENV(HOST_IP ", " ADDRESS("$(HOST_IP):8500")), NULL, "192.168.0.1", 8500, false },
		{ ENV(ADDRESS("[fd00::1]:8500")), NULL, "fd00::1", 8500, false },
		{ "containers: [{name: app, envFrom: [{prefix: CONSUL_, configMapRef: {name: c}}]}]",
		  "{HTTP_ADDR: 'a:2'}", "a", 2, false },
		{ "containers: [{name: app, envFrom: [{configMapRef: {name: c}}], env: [" ADDRESS("b:3") "]}]",
		  "{CONSUL_HTTP_ADDR: 'a:2'}", "b", 3, false },
		{ "containers: [{name: app, env: [" HOST_IP
		  "], args: ['export CONSUL_HTTP_ADDR=\"${HOST_IP}:4\"; run']}]",
		  NULL, "192.168.0.1", 4, false },
		{ "containers: [{name: app, args: ['CONSUL_HTTP_ADDR=$(cat /a) run']}]", NULL, NULL, 0, false },
		{ "containers: [{name: app, args: [consul, watch, -http-addr, 'a:5']}]", NULL, "a", 5, false },
		{ "containers: [{name: app, args: [other, '-http-addr=:5']}]", NULL, NULL, 0, false },
		{ "containers: [{name: app, command: ['consul kv put -http-addr=${2#*=}'], args: "
		  "['-consul.hostname=a:7']}]",
		  NULL, "a", 7, false },
		{ ENV("{name: REGISTRY_CONSUL_ENDPOINT, value: a}"), NULL, "a", 8500, false },
		{ ENV("{name: CONSULTANT_API_URL, value: 'http://a:8080'}"), NULL, NULL, 0, false },
		{ ENV("{name: DP_CONSUL_ADDRESSES, value: a}"), NULL, "a", 8502, true },
		{ "containers: [{name: app, args: [-addresses, a, -tls-disabled, -grpc-port=9]}]", NULL, "a", 9,
		  false },
		{ "containers: [{name: app, args: ['export CONSUL_HTTP_ADDR=${CONSUL_HTTP_ADDR:-a:1}']}]", NULL, "a", 1,
		  false },
		{ "containers: [{name: app, args: ['L=$(consul members -http-addr=a:1) # -http-addr=b']}]", NULL, "a",
		  1, false },
		{ "containers: [{name: app, args: ['curl https://a:8501/v1/kv/x']}]", NULL, "a", 8501, true },
		{ WITH_CONFIG(""), "{a.yml: 'spring.cloud.consul.host: a', b.yml: 'spring.cloud.consul.host: b'}", NULL,
		  0, false },
		{ ENV("{name: MY_CONSUL, value: 'https://a:8501'}"), NULL, "a", 8501, true },
		{ ENV("{name: CONSUL_VERSION, value: 1.14.11}, {name: CONSUL_BIND_ADDRESS, value: a}"), NULL, NULL, 0,
		  false },
		{ "containers: [{name: a, image: consul, args: [agent]}, {name: app}]", NULL, "127.0.0.1", 8500,
		  false },
		{ ENV("{name: SPRING_CLOUD_CONSUL_HOST, value: '${OTHER:a}'}"), NULL, "a", 8500, false },
		{ WITH_CONFIG(""), "{application.properties: 'spring.cloud.consul.host = a'}", "a", 8500, false },
		{ WITH_CONFIG(""), "{patroni.yml: 'consul: {host: a, port: 6, scheme: https}'}", "a", 6, true },
		{ WITH_CONFIG(""), "{v.hcl: 'storage \"consul\" { address = \"HOST_IP:8500\" }'}", "192.168.0.1", 8500,
		  false },
		{ "containers: [{name: app}], initContainers: [{name: i, env: [{name: CONSUL_ADDRESSES, value: a}, "
		  "{name: "
		  "CONSUL_GRPC_PORT, value: '8503'}, {name: CONSUL_USE_TLS, value: 'true'}]}]",
		  NULL, "a", 8503, true },
	};

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		SCENE(.spec = row->spec, .config_map = row->config_map);
		const struct app_settings *settings = &scene->app.settings;

		cr_expect(str_equal(settings->host, row->host) && settings->port == row->port &&
		              settings->uses_tls == row->uses_tls,
		          "%s: %s %d", row->spec, settings->host ? settings->host : "none", (int)settings->port);
	}
}

/* Patroni ignores CONSUL_HTTP_TOKEN, but other programs have the same settings in their files. */
Test(app, recognizes_patroni_by_more_than_its_consul_settings)
{
	for (int is_patroni = 0; is_patroni <= 1; is_patroni++) {
		SCENE(.spec = WITH_CONFIG(SECRET_TOKEN), .secret = "{data: {token: dA==}}",
		      .config_map = is_patroni ? "{a.yml: '{consul: {host: a}, restapi: {listen: b}}'}"
		                               : "{a.yml: 'consul: {host: a}'}");

		cr_expect_str_eq(scene->app.settings.host, "a");
		cr_expect_eq(scene->app.settings.token.is_set.answer, is_patroni ? FACT_NO : FACT_YES);
	}
}

Test(app, advises_an_edit_if_tls_is_enabled_for_the_default_address)
{
	SCENE(.spec = "containers: [{name: app, env: [{name: CONSUL_HTTP_SSL, value: 'true'}]}, {name: a, image: "
	              "consul, args: [agent]}]");

	scene->app.probe.has_other_scheme = true;
	expect_step(scene, APP_ADDRESS, APP_FAILED, "kubectl edit deployment/shop -n shop");
}

Test(app, reads_no_secret_that_consuls_settings_do_not_use)
{
	SCENE(.spec =
	          ENV(TO_SERVERS ", {name: PASSWORD, valueFrom: {secretKeyRef: {name: db, key: p}}}, " SECRET_TOKEN),
	      .secret = "{data: {token: dA==}}");

	cr_assert_eq(scene->app.objects.count, 1);
	cr_expect_str_eq(scene->app.objects.items[0].name, "creds");
	cr_expect_str_eq(scene->app.settings.token.text, "t");
}

Test(app, chooses_an_unready_pod_and_then_the_oldest)
{
	_cleanup_(app_reference_release) struct app_reference reference = { 0 };
	_cleanup_err_ struct err err = ERR_INIT;
	_cleanup_json_ cJSON *pods =
	    parsed_yaml("[{metadata: {name: new, creationTimestamp: '2'}, status: {" READY "}},"
	                " {metadata: {name: old, creationTimestamp: '1'}, status: {" READY "}},"
	                " {metadata: {name: leaving, deletionTimestamp: '3'}}]");

	cr_assert_eq(app_reference_parse("Deployments.apps/shop", &reference, &err), 0);
	cr_expect_str_eq(json_string_at(app_choose_pod(&reference, pods, clock_wall_s()), "metadata.name"), "old");
	cJSON_AddItemToArray(pods, parsed_yaml("{metadata: {name: unready}}"));
	cr_expect_str_eq(json_string_at(app_choose_pod(&reference, pods, clock_wall_s()), "metadata.name"), "unready");
}

/* --------------------------------------------------------------------------------------------- address */

Test(app, follows_the_address_to_a_ready_agent)
{
	static const struct {
		const char *spec, *agent;
		enum app_result result;
		const char *text;
	} rows[] = {
		{ ENV(TO_SERVERS), NULL, APP_OK, "leads to consul-0" },
		{ ENV(ADDRESS("10.96.0.5:8500")), NULL, APP_OK, "leads to consul-0" },
		{ ENV(ADDRESS("10.1.0.2:8500")), NULL, APP_OK, "leads to consul-0" },
		{ ENV(ADDRESS("alias:8500")), NULL, APP_OK, "leads to consul-0" },
		{ ENV(ADDRESS("https://consul.consul")), NULL, APP_OK, "leads to consul-0" },
		{ ENV(ADDRESS("consul:8500")), NULL, APP_FAILED,
		  "kubectl set env deployment/shop CONSUL_HTTP_ADDR=consul.consul.svc:8500 -n shop" },
		{ ENV(ADDRESS("consul.default.svc.cluster.local:8500")), NULL, APP_FAILED,
		  "no service/consul in namespace default" },
		{ ENV(ADDRESS("consul.consul:8300")), NULL, APP_FAILED, "has no port 8300/TCP" },
		{ ENV(ADDRESS("consul.example.com:8500")), NULL, APP_NOT_CHECKED, "not a Service or an agent" },
		{ ENV(ADDRESS("$(HOST_IP):8500") ", " HOST_IP), NULL, APP_FAILED, "unexpanded text $(HOST_IP)" },
		{ ENV(ADDRESS("a:port")), NULL, APP_FAILED, "no valid host and port" },
		{ ENV(TO_AGENTS), AGENT("n1", READY), APP_OK, "leads to agent agent-x" },
		{ ENV(TO_AGENTS), AGENT("n2", READY), APP_FAILED, "no agent runs on node n1" },
		{ ENV(TO_AGENTS), AGENT("n1", ""), APP_FAILED, "agent-x, which is not ready" },
		{ ENV(HOST_IP ", " ADDRESS("$(HOST_IP):18500")), AGENT("n1", READY), APP_OK, "leads to agent agent-x" },
		{ ENV(HOST_IP ", " ADDRESS("$(HOST_IP):8500")), AGENT("n1", READY), APP_FAILED,
		  "no pod has host port 8500 on node n1" },
		{ ENV(""), NULL, APP_NOT_CHECKED, "contains no address" },
	};

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		SCENE(.spec = row->spec, .agent = row->agent);

		expect_step(scene, APP_ADDRESS, row->result, row->text);
		if (row->result == APP_NOT_CHECKED)
			cr_expect_eq(scene->report.verdict, APP_VERDICT_UNKNOWN);
	}
}

/* Moves the pod of another scene into this one. */
static struct app *add_replica(struct scene *scene, struct story story)
{
	_cleanup_(scene_free_pointer) struct scene *other = scene_new(story);
	struct app *replica = ARRAY_PUSH(scene->app.replicas, scene->app.replica_count);

	*replica = other->app;
	other->app =
	    (struct app){ .reference = replica->reference, .workload = replica->workload, .pods = replica->pods };
	replica->reference = scene->app.reference;
	replica->workload = scene->app.workload;
	replica->pods = scene->app.pods;
	replace_string(&replica->status.name, xasprintf("shop-%zu", scene->app.replica_count + 1));
	json_set(json_member(replica->pod, "metadata"), "name", json_string(replica->status.name));
	json_set(json_member(replica->pod, "status"), "podIP", json_stringf("10.1.1.%zu", scene->app.replica_count));
	cJSON_AddItemToArray(scene->app.pods, cJSON_Duplicate(replica->pod, true));
	return replica;
}

Test(app, reports_a_pod_on_a_node_without_an_agent)
{
	SCENE(.spec = ENV(TO_AGENTS), .agent = AGENT("n1", READY));

	add_replica(scene, (struct story){ .spec = ENV(TO_AGENTS), .agent = AGENT("n2", READY) });
	add_replica(scene, (struct story){ .spec = ENV(TO_AGENTS), .agent = AGENT("n1", READY) });
	expect_step(scene, APP_ADDRESS, APP_FAILED, "no agent runs on node");
	cr_expect_str_eq(scene->report.summary, "address failed (1 of 3 pods)");
	cr_expect_str_eq(scene->report.shown->status.name, "shop-2");
}

Test(app, judges_the_response_of_the_agent)
{
	SCENE(.spec = ENV(TO_AGENTS), .agent = AGENT("n1", READY));
	struct app_probe *probe = &scene->app.probe;

	respond(&probe->leader, 500, "No known Consul servers");
	expect_step(scene, APP_ADDRESS, APP_FAILED, "No known Consul servers");
	respond(&probe->leader, 200, "'10.9.9.9:8300'");
	expect_step(scene, APP_ADDRESS, APP_NOT_CHECKED, "another Consul cluster");
	expect_step(scene, APP_TOKEN, APP_NOT_CHECKED, "another cluster");
	probe->has_other_scheme = true;
	expect_step(scene, APP_ADDRESS, APP_FAILED, "CONSUL_HTTP_ADDR=https://agent.consul.svc:8500");
	strv_add(&probe->listeners, "127.0.0.1:8500");
	expect_step(scene, APP_ADDRESS, APP_FAILED, "not open to other pods");
}

Test(app, does_not_blame_an_agent_that_listens_only_on_the_pod_address)
{
	SCENE(.spec = ENV(TO_SERVERS));
	struct app_probe *probe = &scene->app.probe;

	app_response_release(&probe->leader);
	err_set(&probe->leader.err, ERR_UNREACHABLE, "closed");
	err_set_cause(&probe->leader.err, ERR_CAUSE_PORT_CLOSED, "8500");
	expect_step(scene, APP_ADDRESS, APP_FAILED, "nothing listens on port 8500 of consul-0");
	strv_add(&probe->listeners, "10.1.0.2:8500");
	expect_step(scene, APP_ADDRESS, APP_NOT_CHECKED, "which does not listen on its loopback address");
}

Test(app, takes_the_address_from_the_log_and_suggests_the_service_of_the_servers)
{
	SCENE(.spec = ENV(""));
	struct app *app = &scene->app;

	log_line(scene, 0, "Get \"https://vault:8200/v1/kv/a\": EOF");
	app_take_address_from_log(app);
	cr_assert_null(app->settings.host);
	log_line(scene, 0, "Put \"http://registry:8500/v1/kv/ring\": no such host");
	app_take_address_from_log(app);
	cr_assert_str_eq(app->settings.host, "registry");
	app->route = (struct app_route){ .host = xstrdup("registry"), .port = app->settings.port, .protocol = "TCP" };
	follow(scene, &app->route, NULL);
	expect_step(scene, APP_ADDRESS, APP_FAILED, "Change the address to consul.consul.svc:8500");
}

/* ------------------------------------------------------------------------------------------------- pod */

static void stop_container(struct scene *scene, const char *status)
{
	_cleanup_err_ struct err err = ERR_INIT;
	_cleanup_free_ char *text =
	    xasprintf("{phase: Running, podIP: 10.1.0.9, containerStatuses: [{name: app, %s}]}", status);

	json_set(scene->app.pod, "status", parsed_yaml(text));
	kube_pod_release(&scene->app.status);
	cr_assert_eq(kube_pod_decode(scene->app.pod, &scene->app.status, &err), 0, "%s", err.message);
}

#define CRASHED(end) "restartCount: 1, state: {waiting: {reason: CrashLoopBackOff}}, lastState: {terminated: {" end "}}"

Test(app, gives_the_reason_why_a_container_ended_as_the_only_cause)
{
	SCENE(.spec = "containers: [{name: app, resources: {limits: {memory: 25Mi}}}]");

	cJSON_AddItemToArray(
	    scene->app.instances,
	    parsed_yaml("{Service: {Service: shop, Address: 10.1.0.9}, Checks: [{Status: critical}]}"));
	stop_container(scene, CRASHED("reason: OOMKilled, exitCode: 137"));
	expect_step(scene, APP_POD, APP_FAILED, "OOMKilled, and its memory limit is 25Mi");
	cr_expect(scene->report.steps[APP_POD].is_independent);
	expect_step(scene, APP_SERVICE, APP_NOT_CHECKED, "until the pod is ready");
	stop_container(scene, CRASHED("reason: Error, exitCode: 2"));
	container_quote_read("starting\nerror: disk full\n", &scene->app.last_words);
	expect_step(scene, APP_POD, APP_FAILED, "exited with code 2. Its last error is: error: disk full");
	stop_container(scene, "state: {waiting: {reason: CreateContainerConfigError, message: secret db not found}}");
	expect_step(scene, APP_POD, APP_FAILED, "secret db not found");
}

/* --------------------------------------------------------------------------------------------- network */

#define IN(peer) "{items: [{metadata: {name: p}, spec: {podSelector: {}, ingress: [{from: [" peer "]}]}}]}"
#define OUT(rules)                                                                                                     \
	"{items: [{metadata: {name: p}, spec: {podSelector: {}, policyTypes: [Egress], egress: [" rules "]}}]}"
#define NAMED(name) "namespaceSelector: {matchLabels: {name: " name "}}"

Test(app, evaluates_the_policies_of_both_namespaces)
{
	static const struct {
		const char *source, *destination;
		enum app_result result;
		const char *text;
	} rows[] = {
		{ "{}", "{}", APP_OK, "no NetworkPolicy" },
		{ "{}", IN("{" NAMED("shop") "}"), APP_OK, "allow" },
		{ "{}", IN("{" NAMED("consul") "}"), APP_FAILED, "p restricts ingress" },
		{ "{}", IN("{podSelector: {}}"), APP_FAILED, "kubectl create -f - -n consul" },
		{ "{}", IN("{" NAMED("shop") ", podSelector: {matchLabels: {app: other}}}"), APP_FAILED, "ingress" },
		{ "{}", IN("{ipBlock: {cidr: 10.1.0.0/16}}"), APP_OK, "allow" },
		{ "{}", IN("{ipBlock: {cidr: 0.0.0.0/0, except: [10.0.0.0/8]}}"), APP_FAILED, "ingress" },
		{ OUT("{ports: [{port: 53, protocol: UDP}]}"), "{}", APP_FAILED, "kubectl create -f - -n shop" },
		{ OUT("{to: [{" NAMED("consul") "}], ports: [{port: 8500}]}"), "{}", APP_FAILED, "DNS queries" },
		{ OUT("{to: [{" NAMED("consul") "}]}, {ports: [{port: 53, protocol: UDP}]}"), "{}", APP_OK, "allow" },
	};

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		SCENE(.spec = ENV(TO_SERVERS));

		scene->app.source = (struct app_namespace){ .object = parsed_yaml("{metadata: {labels: {name: shop}}}"),
			                                    .policies = parsed_yaml(row->source) };
		scene->app.destination =
		    (struct app_namespace){ .object = parsed_yaml("{metadata: {labels: {name: consul}}}"),
			                    .policies = parsed_yaml(row->destination) };
		expect_step(scene, APP_NETWORK, row->result, row->text);
	}
}

/* ------------------------------------------------------------------------------------------------- TLS */

static void expect_tls(const char *variables, const char *ca, const char *chain, enum app_result result,
                       const char *text)
{
	_cleanup_free_ char *spec = xasprintf(WITH_CONFIG(ADDRESS("https://consul.consul") ", %s"), variables);
	_cleanup_free_ char *data = json_text_take(json_object("ca.crt", json_string(ca), NULL));
	SCENE(.spec = spec, .config_map = data);

	scene->app.probe.chain = xstrdup(chain);
	expect_step(scene, APP_TLS, result, text);
}

#define CA_FILE(path) "{name: CONSUL_CACERT, value: " path "}"

Test(app, verifies_the_certificate_with_the_ca_and_name_of_the_application)
{
	struct pki_pair root =
	    pki_issue(NULL, &(struct pki_request){ .common_name = "root", .from_s = -60, .until_s = 3600 });
	struct pki_pair middle =
	    pki_issue(&root, &(struct pki_request){ .common_name = "Consul CA", .from_s = -60, .until_s = 3600 });
	struct pki_pair other =
	    pki_issue(NULL, &(struct pki_request){ .common_name = "other", .from_s = -60, .until_s = 3600 });
	struct pki_pair leaf =
	    pki_issue(&middle, &(struct pki_request){ .common_name = "server",
	                                              .san = "DNS:consul.consul,DNS:server.dc1.consul",
	                                              .usage = "serverAuth",
	                                              .from_s = -60,
	                                              .until_s = 3600 });
	_cleanup_free_ char *chain = xasprintf("%s%s", leaf.certificate, middle.certificate);

	expect_tls(CA_FILE("/c/ca.crt"), root.certificate, chain, APP_OK, "configmap/config");
	expect_tls(CA_FILE("/c/ca.crt"), other.certificate, chain, APP_FAILED, "does not verify");
	expect_tls(CA_FILE("/c/ca.crt") ", {name: CONSUL_TLS_SERVER_NAME, value: x}", root.certificate, chain,
	           APP_FAILED, "CONSUL_TLS_SERVER_NAME=server.dc1.consul");
	expect_tls(CA_FILE("/c/tls.crt"), root.certificate, chain, APP_FAILED, "/c/tls.crt does not exist");
	expect_tls(CA_FILE("/image/ca.crt"), root.certificate, chain, APP_NOT_CHECKED, "/image/ca.crt");
	expect_tls("", root.certificate, chain, APP_WARNING, "contains no CA");
	expect_tls("{name: CONSUL_HTTP_SSL_VERIFY, value: 'false'}", root.certificate, chain, APP_NOT_USED,
	           "does not verify");
	pki_pair_release(&root);
	pki_pair_release(&middle);
	pki_pair_release(&other);
	pki_pair_release(&leaf);
}

Test(app, recognizes_a_certificate_from_the_mesh_ca)
{
	struct pki_pair mesh =
	    pki_issue(NULL, &(struct pki_request){ .common_name = "mesh", .from_s = -60, .until_s = 3600 });
	struct pki_pair other =
	    pki_issue(NULL, &(struct pki_request){ .common_name = "other", .from_s = -60, .until_s = 3600 });
	struct pki_pair leaf = pki_issue(&mesh, &(struct pki_request){ .common_name = "agent",
	                                                               .san = "DNS:localhost",
	                                                               .usage = "serverAuth",
	                                                               .from_s = -60,
	                                                               .until_s = 3600 });
	_cleanup_free_ char *data = json_text_take(json_object("ca.crt", json_string(other.certificate), NULL));
	SCENE(.spec = WITH_CONFIG(ADDRESS("https://agent.consul:8500") ", " CA_FILE("/c/ca.crt")), .config_map = data,
	      .agent = AGENT("n1", READY));

	scene->app.probe.chain = xstrdup(leaf.certificate);
	expect_step(scene, APP_TLS, APP_FAILED, "client app");
	scene->app.mesh_roots.json =
	    json_object("Roots", json_array(json_object("RootCert", json_string(mesh.certificate), NULL)), NULL);
	expect_step(scene, APP_TLS, APP_FAILED, "mesh-ca.pem");
	pki_pair_release(&mesh);
	pki_pair_release(&other);
	pki_pair_release(&leaf);
}

/* ----------------------------------------------------------------------------------------------- token */

#define WRITTEN(manager, time)                                                                                         \
	"{metadata: {managedFields: [{manager: " manager ", time: '2026-01-01T" time                                   \
	"Z', fieldsV1: {'f:data': {'f:token': {}}}}]}, data: {token: dA==}}"
#define TOKEN(time) "{AccessorID: a, CreateTime: '2026-01-01T" time "Z', Policies: [{Name: p}]}"

Test(app, judges_the_token_and_its_age)
{
	static const struct {
		const char *secret, *body, *log;
		long status;
		enum app_result result;
		const char *text;
	} rows[] = {
		{ WRITTEN("me", "09:00:00"), TOKEN("09:00:00"), "", 200, APP_OK, "secret/creds is valid" },
		{ WRITTEN("me", "09:00:00"), "ACL not found", "", 403, APP_FAILED, "does not recognize the token" },
		{ WRITTEN("me", "09:00:00"), "No cluster leader", "", 500, APP_NOT_CHECKED, "status 500" },
		{ WRITTEN("me", "09:00:00"), "{AccessorID: a}", "", 200, APP_WARNING, "no permissions" },
		{ WRITTEN("me", "09:00:00"), "{AccessorID: a}", "consul: Permission denied", 200, APP_FAILED,
		  "no permissions" },
		{ WRITTEN("me", "09:00:00"), TOKEN("09:00:00"), "consul: Permission denied", 200, APP_WARNING,
		  "Permission denied" },
		{ WRITTEN("me", "11:00:00"), TOKEN("09:00:00"), "ACL not found", 200, APP_FAILED,
		  "kubectl rollout restart deployment/shop -n shop" },
		{ WRITTEN("me", "11:00:00"), TOKEN("11:00:00"), "", 200, APP_WARNING, "may still be using" },
		{ WRITTEN("kubectl-consul", "11:00:00"), TOKEN("09:00:00"), "", 200, APP_OK, "is valid" },
		{ "{data: {token: dAo=}}", TOKEN("09:00:00"), "", 200, APP_FAILED, "line break" },
	};

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		SCENE(.spec = ENV(TO_SERVERS ", " SECRET_TOKEN), .secret = row->secret);

		scene->server.view.self.acls_enabled = 1;
		log_line(scene, 0, row->log);
		respond(&scene->app.token, row->status, row->body);
		expect_step(scene, APP_TOKEN, row->result, row->text);
	}
}

Test(app, requires_a_token_only_if_the_anonymous_token_has_no_permissions)
{
	SCENE(.spec = ENV(TO_SERVERS));

	expect_step(scene, APP_TOKEN, APP_NOT_USED, "ACLs are disabled");
	scene->server.view.self.acls_enabled = 1;
	respond(&scene->app.token, 200, TOKEN("09:00:00"));
	expect_step(scene, APP_TOKEN, APP_NOT_USED, "default token");
	respond(&scene->app.token, 200, "{AccessorID: a}");
	expect_step(scene, APP_TOKEN, APP_WARNING, "kubectl consul client app shop");
	log_line(scene, 0, "Unexpected response code: 403");
	expect_step(scene, APP_TOKEN, APP_FAILED, "kubectl consul client app shop");
}

Test(app, reports_a_missing_auth_method)
{
	SCENE(.spec = ENV(TO_SERVERS ", {name: CONSUL_LOGIN_AUTH_METHOD, value: k8s}"));

	scene->server.view.self.acls_enabled = 1;
	expect_step(scene, APP_TOKEN, APP_NOT_CHECKED, "auth method k8s");
	respond(&scene->app.auth_method, 404, "not found");
	expect_step(scene, APP_TOKEN, APP_FAILED, "k8s does not exist");
}

Test(app, evaluates_only_simple_selectors)
{
	static const struct {
		const char *selector;
		enum fact_answer match;
	} rows[] = {
		{ "", FACT_YES },
		{ "serviceaccount.name!=default", FACT_YES },
		{ "serviceaccount.name == \"web\" and serviceaccount.namespace == shop", FACT_YES },
		{ "serviceaccount.name==web and serviceaccount.namespace!=shop", FACT_NO },
		{ "serviceaccount.name==db or serviceaccount.name==web", FACT_UNKNOWN },
		{ "serviceaccount.name matches \"w.*\"", FACT_UNKNOWN },
		{ "serviceaccount.name==\"web", FACT_UNKNOWN },
	};

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows))
		cr_expect_eq(binding_selector_match(row->selector, "shop", "web").answer, row->match, "%s",
		             row->selector);
}

#define RULE(selector) "[{BindType: service, BindName: '${serviceaccount.name}', Selector: '" selector "'}]"

Test(app, explains_a_rejected_login_with_the_binding_rules)
{
	SCENE(.spec = ENV(TO_SERVERS ", {name: CONSUL_LOGIN_AUTH_METHOD, value: k8s}"));
	struct app *app = &scene->app;

	scene->server.view.self.acls_enabled = 1;
	json_set(
	    json_member(app->pod, "metadata"), "annotations",
	    parsed_yaml(
	        "{consul.hashicorp.com/connect-inject-status: injected, consul.hashicorp.com/connect-service: web}"));
	log_line(scene, 0, "ACL auth method login failed");
	expect_step(scene, APP_TOKEN, APP_FAILED, "could not be read");
	respond(&app->binding_rules, 200, RULE("serviceaccount.name!=default"));
	expect_step(scene, APP_TOKEN, APP_FAILED, "no binding rule matches the ServiceAccount default");
	expect_step(scene, APP_TOKEN, APP_FAILED, "kubectl set serviceaccount deployment/shop web -n shop");
	respond(&app->binding_rules, 200, RULE(""));
	expect_step(scene, APP_TOKEN, APP_FAILED, "default is not named after the service web");
	respond(&app->binding_rules, 200, RULE("a in serviceaccount.name"));
	expect_step(scene, APP_TOKEN, APP_FAILED, "have these selectors: `a in serviceaccount.name`");
}

static void log_denials(struct scene *scene, const char *address)
{
	_cleanup_buf_ struct buf text = BUF_TEXT;

	for (int second = 10; second < 60; second += 10)
		buf_addf(&text,
		         "2026-01-01T11:00:%d.000000000Z 2026-01-01T11:00:%d.000Z [ERROR] agent.http: Request error: "
		         "method=GET url=/v1/agent/connect/ca/leaf/db from=%s:5481 error=\"Permission denied: token "
		         "with AccessorID 'a' lacks permission 'service:write' on \\\"db\\\"\"\n",
		         second, second, address);
	add_log(scene, "10.1.0.9", buf_text(&text));
}

Test(app, names_the_permission_that_the_servers_log_as_missing)
{
	SCENE(.spec = ENV(TO_SERVERS ", " SECRET_TOKEN), .secret = WRITTEN("me", "09:00:00"));

	scene->server.view.self.acls_enabled = 1;
	respond(&scene->app.token, 200, TOKEN("09:00:00"));
	cr_assert_eq(clock_parse_rfc3339("2026-01-01T11:00:55Z", &scene->state.taken_at), 0);
	log_denials(scene, "10.1.0.90");
	expect_step(scene, APP_TOKEN, APP_OK, "is valid");
	log_denials(scene, "10.1.0.9");
	expect_step(scene, APP_TOKEN, APP_FAILED, "lacks the permission 'service:write' on \"db\"");
	scene->state.taken_at += 3600;
	scene->app.has_permission = fact_of(false);
	expect_step(scene, APP_TOKEN, APP_FAILED, "acl policy read -name p");
	scene->app.has_permission = fact_of(true);
	expect_step(scene, APP_TOKEN, APP_OK, "is valid");
}

Test(app, sends_the_token_only_to_identified_servers)
{
	static const char *const specs[] = { ENV(SECRET_TOKEN), ENV(ADDRESS("missing:8500") ", " SECRET_TOKEN) };

	ARRAY_FOR_EACH (spec, specs, ARRAY_SIZE(specs)) {
		SCENE(.spec = *spec, .secret = "{data: {token: dA==}}");

		scene->server.view.self.acls_enabled = 1;
		cr_expect_not(app_may_send_token(&scene->app, &scene->state));
		expect_step(scene, APP_TOKEN, APP_NOT_CHECKED, "The token was not checked");
		scene->app.has_named_servers = true;
		cr_expect(app_may_send_token(&scene->app, &scene->state));
	}
}

/* --------------------------------------------------------------------------------------------- service */

Test(app, looks_for_the_instance_of_the_pod)
{
	static const struct {
		const char *instances, *log;
		enum app_result result;
		const char *text;
	} rows[] = {
		{ "[]", "", APP_NOT_USED, "not registered" },
		{ "[]", "consul: Unknown check ID", APP_FAILED, "no service instance" },
		{ "[{Service: {Service: shop, Address: 10.1.0.9}}]", "", APP_OK, "shop is registered" },
		{ "[{Service: {Service: shop}, Node: {Address: 10.1.0.9}}]", "", APP_OK, "shop is registered" },
		{ "[{Service: {Service: shop, Address: shop-1.shop}}]", "", APP_OK, "shop is registered" },
		{ "[{Service: {Service: shop, Address: shop-10}}]", "", APP_NOT_CHECKED, "none at this pod's address" },
		{ "[{Service: {Service: shop, Address: 10.1.0.9}, Checks: [{Status: critical, Output: refused}]}]", "",
		  APP_FAILED, "refused" },
		{ "[{Service: {Service: billing, Address: 10.1.0.9}, Checks: [{Status: critical, Output: refused}]}]",
		  "", APP_WARNING, "refused" },
		{ "[{Service: {Service: billing, Address: 10.1.0.9, Meta: {pod-name: b}}, Checks: [{Status: "
		  "critical}]}]",
		  "", APP_NOT_USED, "not registered" },
	};

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		SCENE(.spec = ENV(TO_SERVERS));

		cJSON_Delete(scene->app.instances);
		scene->app.instances = parsed_yaml(row->instances);
		log_line(scene, 0, row->log);
		expect_step(scene, APP_SERVICE, row->result, row->text);
	}
}

Test(app, fails_an_instance_at_the_name_of_the_pod_unless_a_service_has_that_name)
{
	SCENE(.spec = ENV("{name: SPRING_CLOUD_CONSUL_HOST, value: consul.consul.svc}"));

	cJSON_Delete(scene->app.instances);
	scene->app.instances =
	    parsed_yaml("[{Service: {Service: shop, Address: shop-1}, Checks: [{Status: passing}]}]");
	expect_step(scene, APP_SERVICE, APP_FAILED,
	            "kubectl set env deployment/shop SPRING_CLOUD_CONSUL_DISCOVERY_PREFER_IP_ADDRESS=true");
	cJSON_AddItemToArray(scene->app.services, parsed_yaml("{metadata: {name: shop-1, namespace: shop}}"));
	expect_step(scene, APP_SERVICE, APP_OK, "shop is registered");
}

Test(app, reports_heartbeats_that_a_service_spreads_over_several_agents)
{
	SCENE(.spec = ENV(TO_SERVERS));
	cJSON *spec = json_member(scene->app.services->child, "spec");

	cJSON_Delete(scene->app.instances);
	scene->app.instances =
	    parsed_yaml("[{Service: {Service: shop, Address: 10.1.0.9}, Checks: [{Type: ttl, Status: passing}]}]");
	expect_step(scene, APP_SERVICE, APP_OK, "shop is registered");
	scene->app.route.ready = 3;
	expect_step(scene, APP_SERVICE, APP_WARNING,
	            "kubectl patch service consul -n consul -p '{\"spec\":{\"sessionAffinity\":\"ClientIP\"}}'");
	json_set(spec, "sessionAffinity", json_string("ClientIP"));
	expect_step(scene, APP_SERVICE, APP_OK, "shop is registered");
	json_set(spec, "clusterIP", json_string("None"));
	expect_step(scene, APP_SERVICE, APP_WARNING, "kubectl consul explain agents");
}

/* ------------------------------------------------------------------------------------------------- DNS */

Test(app, judges_consul_as_the_resolver)
{
	SCENE(.spec = ENV(""));
	struct app_dns *dns = &scene->app.dns;

	*dns = (struct app_dns){ .path = DNS_NAMESERVER,
		                 .has_answer = true,
		                 .route = { .host = xstrdup("10.96.0.5"), .port = 53, .protocol = "UDP" } };
	follow(scene, &dns->route, NULL);
	cr_expect_eq(dns->route.target_port, 8600);
	expect_step(scene, APP_DNS, APP_WARNING, "resolver is Consul, which has no recursors");
	dns->has_recursors = true;
	expect_step(scene, APP_DNS, APP_OK, "reach Consul");
	cr_expect_eq(scene->report.verdict, APP_VERDICT_OK);
	dns->name = xstrdup("db.service.consul");
	dns->code = dns->consul_code = 3;
	scene->server.view.self.acls_enabled = 1;
	expect_step(scene, APP_DNS, APP_FAILED, "ACLs hide");
}

Test(app, reports_a_consul_name_that_the_cluster_dns_does_not_forward)
{
	SCENE(.spec = ENV(TO_SERVERS));

	expect_step(scene, APP_DNS, APP_NOT_USED, "no Consul DNS name");
	scene->app.dns.name = dns_find_consul_name("dial db.service.consul: no route to consul.consul", "consul");
	expect_step(scene, APP_DNS, APP_NOT_CHECKED, "db.service.consul");
	scene->app.dns.is_forwarded = fact_of(false);
	expect_step(scene, APP_DNS, APP_WARNING, "kubectl consul client dns");
	log_line(scene, 0, "lookup db.service.consul: no such host");
	expect_step(scene, APP_DNS, APP_FAILED, "does not forward");
}

Test(app, reads_the_forwarding_rules_of_the_cluster_dns)
{
	static const struct {
		const char *key, *text, *zone, *address;
	} rows[] = {
		{ "Corefile", ".:53 {\n forward . /etc/resolv.conf {\n max_concurrent 9\n }\n}\n", "consul", NULL },
		{ "Corefile", ".:53 {\n kubernetes a {\n }\n forward . 10.0.0.1\n}\n", ".", "10.0.0.1" },
		{ "Corefile", ".:53 {\n forward . a\n}\nconsul.:53 {\n forward . 10.0.0.2:8600\n}\n", "consul",
		  "10.0.0.2:8600" },
		{ "Corefile", ". {\n forward consul 10.0.0.3\n}\n", "consul", "10.0.0.3" },
		{ "Corefile", "# consul {\n# forward . 10.0.0.4\n# }\n", "consul", NULL },
		{ "stubDomains", "{\"consul\": [\"10.0.0.5\"]}", "consul", "10.0.0.5" },
	};

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		_cleanup_json_ cJSON *map =
		    json_object("data", json_object(row->key, json_string(row->text), NULL), NULL);
		_cleanup_free_ char *address = dns_forwarder_of(map, row->zone);

		cr_expect(str_equal(address, row->address), "%s: %s", row->text, address ? address : "none");
	}
}

/* -------------------------------------------------------------------------------------------- evidence */

/* Each character is one line, ten seconds before the next: an error, a success, an unrelated line, or none. */
Test(app, tells_a_current_error_from_one_that_has_ended)
{
	static const struct {
		const char *lines;
		enum app_result result;
		enum app_verdict verdict;
	} rows[] = {
		{ "eee", APP_FAILED, APP_VERDICT_FAILED },
		{ "eseses", APP_FAILED, APP_VERDICT_FAILED },
		{ "e", APP_WARNING, APP_VERDICT_UNKNOWN },
		{ "eeeu", APP_WARNING, APP_VERDICT_UNKNOWN },
		{ "eee.....", APP_WARNING, APP_VERDICT_UNKNOWN },
		{ "eees", APP_OK, APP_VERDICT_OK },
		{ "eeeu....", APP_OK, APP_VERDICT_OK },
		{ "eu................", APP_WARNING, APP_VERDICT_UNKNOWN },
	};
	static const char *const texts[] = { ['e'] = "Unexpected response code: 500 (dial tcp: connection refused)",
		                             ['s'] = "Success! Data written to: a",
		                             ['u'] = "serving",
		                             ['.'] = "" };

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		SCENE(.spec = ENV(TO_SERVERS));

		for (const char *at = row->lines; *at; at++)
			log_line(scene, 10 * (int64_t)strlen(at + 1), texts[(size_t)*at]);
		expect_step(scene, APP_SERVERS, row->result, "");
		expect_step(scene, APP_ADDRESS, APP_OK, "");
		cr_expect_eq(scene->report.verdict, row->verdict, "%s", row->lines);
	}
}

Test(app, draws_no_conclusion_from_what_it_cannot_read)
{
	SCENE(.spec = "containers: [{name: app, envFrom: [{secretRef: {name: closed}}], env: [" TO_SERVERS "]}]");

	scene->server.view.self.acls_enabled = 1;
	scene->app.probe.has_other_scheme = true;
	expect_step(scene, APP_TOKEN, APP_NOT_CHECKED, "secret/closed: permission denied");
	expect_step(scene, APP_ADDRESS, APP_WARNING, "requires TLS");
	cr_expect_eq(scene->report.verdict, APP_VERDICT_UNKNOWN);
}

Test(app, is_not_ok_while_a_finding_names_the_workload)
{
	SCENE(.spec = ENV(TO_SERVERS));
	struct findings *findings = &scene->assessment.findings;
	struct finding *finding = ARRAY_PUSH(findings->items, findings->count);

	*finding = (struct finding){ .kind = finding_kind_of(FINDING_CLIENT_AT_LIMIT), .message = xstrdup("full") };
	finding_add_client(finding, "other", "pod/shop-1");
	expect_step(scene, APP_POD, APP_OK, "");
	finding_add_client(finding, "shop", "pod/shop-1");
	expect_step(scene, APP_POD, APP_WARNING, "CON609");
	cr_expect_eq(scene->report.verdict, APP_VERDICT_UNKNOWN);
	findings_release(findings);
}

Test(app, does_not_blame_consul_for_another_service_and_quotes_no_shell_trace)
{
	SCENE(.spec = ENV(TO_SERVERS));

	for (int64_t ago_s = 30; ago_s >= 0; ago_s -= 10)
		log_line(scene, ago_s, "dial db.service.consul:5432: connection refused");
	log_line(scene, 0, "+ mysql -phidden -h consul");
	expect_step(scene, APP_ADDRESS, APP_OK, "");
	cr_expect_eq(scene->report.log.count, 0);
}

Test(app, quotes_a_lost_lock_for_an_hour_without_failing)
{
	SCENE(.spec = ENV(TO_SERVERS));
	_cleanup_(redactor_release) struct redactor redactor = { 0 };
	_cleanup_free_ char *time = clock_format_rfc3339(scene->state.taken_at - 3000);
	_cleanup_free_ char *text = xasprintf("%s Lock lost, killing child", time);

	app_log_add(&scene->app.log, &(struct app_log_source){ .logger = "app", .host = "a" }, &redactor, text);
	expect_step(scene, APP_POD, APP_OK, "is ready");
	cr_expect_eq(scene->report.verdict, APP_VERDICT_OK);
	cr_expect(strv_contains(&scene->report.log, "Lock lost, killing child"));
}

Test(app, an_error_of_a_past_outage_is_not_current)
{
	SCENE(.spec = ENV(TO_SERVERS));
	const struct kube_container container = { .started_at = scene->state.taken_at - 450 };

	for (int64_t ago_s = 440; ago_s >= 400; ago_s -= 10)
		log_line(scene, ago_s, "ERROR reading from consul.consul.svc:8500: 500 Internal Server Error");
	expect_step(scene, APP_SERVERS, APP_WARNING, "has not recurred");
	scene->server.container = &container;
	expect_step(scene, APP_SERVERS, APP_OK, "HEALTHY");
	log_line(scene, 1, "ERROR reading from consul.consul.svc:8500: 500 Internal Server Error");
	expect_step(scene, APP_SERVERS, APP_FAILED, "server error");
}

Test(app, takes_a_log_line_as_evidence_only_if_it_is_about_consul)
{
	static const struct {
		const char *line;
		enum app_verdict verdict;
	} rows[] = {
		{ "Get \"https://secrets:8200/v1/kv/a\": dial tcp 10.2.0.1:8200: connection refused", APP_VERDICT_OK },
		{ "Post \"http://scoring:8501/v1/models/m\": dial tcp 10.2.0.1:8501: connection refused",
		  APP_VERDICT_OK },
		{ "Get \"http://nomad:4646/v1/agent/self\": Unexpected response code: 403 (Permission denied)",
		  APP_VERDICT_OK },
		{ "ERROR: the guest lacks permission to delete this cart", APP_VERDICT_OK },
		{ "open /etc/consul-template/result: Permission denied", APP_VERDICT_OK },
		{ "[consul-sync] dial tcp 10.2.0.1:5432: connection refused", APP_VERDICT_OK },
		{ "dial tcp 127.0.0.1:6379: connection refused", APP_VERDICT_OK },
		{ "dial tcp: lookup db on 10.96.0.10:53: no such host", APP_VERDICT_OK },
		{ "dial tcp db.consul.svc:5432: i/o timeout", APP_VERDICT_OK },
		{ "Put https://consul-backups.example.com/a: i/o timeout", APP_VERDICT_OK },
		{ "consul: connection refused", APP_VERDICT_UNKNOWN },
		{ "12:00:01 main.go:1234: Unexpected response code: 403 (ACL not found)", APP_VERDICT_FAILED },
		{ "Unexpected response code: 500 (dial tcp 10.1.0.7:8300: i/o timeout)", APP_VERDICT_FAILED },
		{ "wget: can't connect to remote host (10.96.0.5): Connection refused", APP_VERDICT_FAILED },
		{ "Get \"http://consul.consul.svc:8500/v1/kv/a\": connection refused", APP_VERDICT_FAILED },
		{ "HTTPConnectionPool(host='consul.consul.svc', port=8500): Connection refused", APP_VERDICT_FAILED },
	};
	_cleanup_strv_ struct strv addresses = STRV_INIT;
	const struct app_log_source source = {
		.logger = "app", .host = "consul.consul.svc", .port = 8500, .addresses = &addresses
	};

	strv_add(&addresses, "10.96.0.5");
	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		SCENE(.spec = ENV(TO_SERVERS));
		_cleanup_(redactor_release) struct redactor redactor = { 0 };

		for (int64_t ago_s = 30; ago_s >= 0; ago_s -= 10) {
			_cleanup_free_ char *time = clock_format_rfc3339(scene->state.taken_at - ago_s);
			_cleanup_free_ char *text = xasprintf("%s %s", time, row->line);

			app_log_add(&scene->app.log, &source, &redactor, text);
		}
		expect_step(scene, APP_POD, APP_OK, "");
		cr_expect_eq(scene->report.verdict, row->verdict, "%s", row->line);
	}
}

/* -------------------------------------------------------------------------------------------- requests */

/* Adds the lines that an agent in the pod logs for one request. `error` may be NULL. */
static void watch_request(struct scene *scene, const char *from, const char *request, const char *error)
{
	struct app_watch *watch = &scene->app.watch;

	if (watch->count == 0)
		ARRAY_PUSH(watch->pods, watch->count)->pod = scene->app.pod;
	watch->duration_ms = 4000;
	for (int is_end = !error; is_end <= 1; is_end++) {
		_cleanup_free_ char *line = json_text_take(json_object(
		    "@level", json_string(is_end ? "debug" : "error"), "@message",
		    json_string(is_end ? "Request finished" : "Request error"), "@module", json_string("agent.http"),
		    "error", json_string(is_end ? NULL : error), "from", json_string(from), "method",
		    json_stringf("%.3s", request), "url", json_string(request + strlen("GET ")), NULL));

		app_watch_take_line(watch, "consul-0", watch->pods, line);
	}
	scene->app.traffic = watch->pods[0];
}

#define OWN "10.1.0.9:4000"

Test(app, counts_only_the_requests_of_the_pod)
{
	SCENE(.spec = ENV(TO_SERVERS));

	watch_request(scene, "10.1.0.90:4000", "PUT /v1/kv/a", NULL);
	watch_request(scene, "127.0.0.1:4000", "GET /v1/status/leader", NULL);
	cr_expect_null(scene->app.traffic.agent);
	watch_request(scene, OWN, "PUT /v1/kv/a", "Permission denied");
	cr_expect_not(scene->app.traffic.is_authorized);
	watch_request(scene, OWN, "GET /v1/config/service-defaults/a", "Config entry not found");
	watch_request(scene, "127.0.0.1:4000", "GET /v1/kv/a", NULL);
	expect_step(scene, APP_ADDRESS, APP_OK, "");
	cr_expect_str_eq(scene->report.requests.detail, "3 requests in 4s, 1 failed");
	cr_expect_neq(scene->report.verdict, APP_VERDICT_OK);
}

Test(app, repeats_only_reads_of_lists_and_without_blocking)
{
	static const char *const others[] = {
		"PUT /v1/catalog/register",           "DEL /v1/kv/a?recurse",       "GET /v1/kv/a", "GET /v1/snapshot",
		"GET /v1/agent/service/deregister/a", "GET /v1/catalog/../snapshot"
	};
	SCENE(.spec = ENV(TO_SERVERS));

	ARRAY_FOR_EACH (request, others, ARRAY_SIZE(others))
		watch_request(scene, OWN, *request, NULL);
	watch_request(scene, OWN, "GET /v1/kv/a%20b/?index=7&recurse=&dc=x&wait=5m&token=<hidden>", NULL);
	cr_assert_eq(scene->app.traffic.lists.count, 1);
	cr_expect_str_eq(scene->app.traffic.lists.items[0], "/v1/kv/a%20b/?stale&keys&dc=x");
}

Test(app, successful_requests_outrank_the_spec)
{
	static const char *const specs[] = { ENV(""), ENV(ADDRESS("missing:8500")),
		                             ENV(ADDRESS("https://lb.example.com")) };

	ARRAY_FOR_EACH (spec, specs, ARRAY_SIZE(specs)) {
		SCENE(.spec = *spec);

		scene->server.view.self.acls_enabled = 1;
		expect_step(scene, APP_POD, APP_OK, "");
		cr_expect_neq(scene->report.verdict, APP_VERDICT_OK);
		log_line(scene, 5, "dial tcp 127.0.0.1:8500: connection refused");
		watch_request(scene, OWN, "PUT /v1/kv/a", NULL);
		expect_step(scene, APP_ADDRESS, APP_OK, "reaches consul-0");
		cr_expect_eq(scene->report.verdict, APP_VERDICT_OK, "%s: %s", *spec, scene->report.summary);
	}
}

Test(app, tells_a_suspicion_from_the_absence_of_requests)
{
	SCENE(.spec = ENV(ADDRESS("lb.example.com:8500")));

	watch_request(scene, "10.1.0.90:4000", "PUT /v1/kv/a", NULL);
	expect_step(scene, APP_ADDRESS, APP_NOT_CHECKED, "");
	cr_expect(str_starts_with(scene->report.summary, "saw no request") && !scene->report.is_suspicious &&
	          scene->report.hint);
	for (int64_t ago_s = 30; ago_s >= 0; ago_s -= 10)
		log_line(scene, ago_s, "dial tcp 127.0.0.1:8500: connection refused");
	watch_request(scene, OWN, "PUT /v1/kv/a", NULL);
	expect_step(scene, APP_ADDRESS, APP_WARNING, "connection refused");
	cr_expect(scene->report.is_suspicious);
}

static void repeat_line(struct scene *scene, const char *line)
{
	for (int64_t ago_s = 30; ago_s >= 0; ago_s -= 10)
		log_line(scene, ago_s, line);
}

Test(app, a_successful_read_does_not_excuse_a_write_that_consul_has_just_rejected)
{
	SCENE(.spec = ENV(TO_SERVERS));
	_cleanup_free_ char *time = clock_format_rfc3339(scene->state.taken_at - 15);
	_cleanup_free_ char *line =
	    xasprintf("%s %s [ERROR] agent.http: Request error: method=PUT url=/v1/kv/table from=10.1.0.9:5481 "
	              "error=\"Request body(600000 bytes) too large, max size: 524288 bytes\"\n",
	              time, time);

	watch_request(scene, OWN, "GET /v1/kv/enabled", NULL);
	add_log(scene, "10.1.0.9", line);
	expect_step(scene, APP_POD, APP_WARNING, "too large");
}

Test(app, is_not_ok_while_the_log_repeats_an_error_that_consul_does_not_log)
{
	static const struct {
		const char *line;
		enum app_result result;
	} rows[] = {
		{ "Error! No key exists at: shop/host", APP_WARNING },
		{ "consul: key not found: shop/host", APP_WARNING },
		{ "GET http://consul.consul.svc:8500/v1/kv/shop/host: 404 Not Found", APP_WARNING },
		{ "ERROR cannot parse http://consul.consul.svc:8500/v1/kv/shop/host", APP_WARNING },
		{ "GET http://images:8080/logo.png: 404 Not Found", APP_OK },
		{ "cache: key not found", APP_OK },
	};

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		SCENE(.spec = ENV(TO_SERVERS));

		watch_request(scene, OWN, "GET /v1/kv/shop/host", NULL);
		log_line(scene, 40, row->line);
		expect_step(scene, APP_POD, APP_OK, "is ready");
		repeat_line(scene, row->line);
		expect_step(scene, APP_POD, row->result, row->result == APP_OK ? "is ready" : "shop/host");
		cr_expect_eq(scene->report.verdict == APP_VERDICT_OK, row->result == APP_OK, "%s", row->line);
	}
}

Test(app, a_recurring_error_outweighs_an_idle_connection)
{
	SCENE(.spec = ENV(TO_SERVERS));
	struct app_watch *watch = &scene->app.watch;

	*ARRAY_PUSH(watch->pods, watch->count) =
	    (struct app_traffic){ .pod = scene->app.pod, .agent = xstrdup("consul-0"), .connections = 1 };
	scene->app.traffic = watch->pods[0];
	repeat_line(scene,
	            "Get \"https://consul.consul.svc:8501/v1/kv/a\": x509: certificate signed by unknown authority");
	expect_step(scene, APP_TLS, APP_FAILED, "x509");
	cr_expect_eq(scene->report.verdict, APP_VERDICT_FAILED);
	cr_expect_neq(scene->report.requests.result, APP_OK);
}

#define RUNS_SCRIPT "containers: [{name: app, command: [sh, /c/run], volumeMounts: [{name: c, mountPath: /c}]}], "

Test(app, reads_the_scripts_that_a_config_map_provides)
{
	SCENE(.spec = RUNS_SCRIPT CONFIG_VOLUME,
	      .config_map = "{run: '. /c/env; . /c/run', env: CONSUL_HOST=missing, unused: CONSUL_HOST=other}");

	cr_expect_str_eq(scene->app.settings.host, "missing");
	cr_expect_str_eq(scene->app.settings.address.source.key, "env");
}

Test(app, a_config_map_can_show_that_the_pod_refers_to_consul)
{
	SCENE(.spec = WITH_CONFIG(""), .config_map = "{app.ini: 'registry = consul'}");

	watch_request(scene, "10.1.0.90:4000", "PUT /v1/kv/a", NULL);
	expect_step(scene, APP_POD, APP_OK, "");
	cr_expect_not(scene->report.is_brief, "%s", scene->report.summary);
}

Test(app, fails_the_token_of_a_pod_whose_login_is_lost_although_another_step_fails)
{
	SCENE(.spec = ENV(ADDRESS("missing:8500") ", {name: CONSUL_LOGIN_AUTH_METHOD, value: k8s}"));
	struct inventory_pod pod = {
		.name = scene->app.status.name, .uid = scene->app.status.uid, .ip = scene->app.status.ip, .ready = true
	};
	struct inventory_workload workload = { .namespace_name = scene->app.reference.namespace_name,
		                               .credentials.token.kind = CREDENTIAL_LOGIN,
		                               .pods = &pod,
		                               .pod_count = 1 };

	scene->server.view.self.acls_enabled = 1;
	scene->state.inventory = (struct inventory){ .workloads = &workload, .count = 1 };
	expect_step(scene, APP_TOKEN, APP_NOT_CHECKED, "auth method k8s");
	scene->state.diagnostics.tokens.are_logins_known = true;
	expect_step(scene, APP_TOKEN, APP_FAILED, "kubectl rollout restart deployment/shop");
}

Test(app, fails_the_token_only_if_acls_hide_all_results_of_an_observed_read)
{
	SCENE(.spec = ENV(TO_SERVERS ", " SECRET_TOKEN), .secret = WRITTEN("me", "09:00:00"));
	struct app_lists *lists = &scene->app.lists;

	scene->server.view.self.acls_enabled = 1;
	respond(&scene->app.token, 200, TOKEN("09:00:00"));
	*lists = (struct app_lists){ .repeated = 1, .filtered = xstrdup("/v1/kv/a/?keys"), .is_emptied = true };
	expect_step(scene, APP_TOKEN, APP_WARNING, "saw no request for it");
	watch_request(scene, OWN, "GET /v1/kv/a/?recurse", NULL);
	expect_step(scene, APP_TOKEN, APP_FAILED, "ACLs hide all results of GET /v1/kv/a/");
	lists->has_results = true;
	expect_step(scene, APP_TOKEN, APP_WARNING, "all results");
	lists->is_emptied = false;
	expect_step(scene, APP_TOKEN, APP_WARNING, "some results");
	replace_string(&lists->filtered, xstrdup("/v1/catalog/services"));
	expect_step(scene, APP_TOKEN, APP_OK, "some results");
}

Test(app, is_not_ok_if_a_list_is_read_with_an_unknown_token)
{
	SCENE(.spec = "containers: [{name: app, envFrom: [{secretRef: {name: closed}}], env: [" TO_SERVERS "]}]");

	scene->server.view.self.acls_enabled = 1;
	watch_request(scene, OWN, "GET /v1/health/service/db", NULL);
	expect_step(scene, APP_TOKEN, APP_NOT_CHECKED, "permission denied");
	cr_expect_eq(scene->report.verdict, APP_VERDICT_UNKNOWN);
	scene->app.lists.repeated = 1;
	expect_step(scene, APP_TOKEN, APP_OK, "allow");
}

Test(app, counts_the_replicas_that_are_missing_from_the_catalog)
{
	static const char instance[] = "{Service: {Service: shop, ID: shop-80, Address: 10.1.0.9}}";
	SCENE(.spec = ENV(TO_SERVERS));

	cJSON_AddItemToArray(scene->app.instances, parsed_yaml(instance));
	for (int i = 0; i < 2; i++)
		cJSON_AddItemToArray(add_replica(scene, (struct story){ .spec = ENV(TO_SERVERS) })->instances,
		                     parsed_yaml(instance));
	expect_step(scene, APP_SERVICE, APP_WARNING, "1 of 3 pods is registered, as shop-80");
	scene->app.replicas[0].settings.registers = scene->app.replicas[1].traffic.has_registration = true;
	expect_step(scene, APP_SERVICE, APP_FAILED, "its own instance ID");
	cr_expect_str_eq(scene->report.summary, "service failed (2 of 3 pods)");
}

Test(app, keeps_a_token_for_an_unknown_address_from_servers_that_the_pod_also_uses)
{
	SCENE(.spec = ENV(ADDRESS("old.example.com:8500") ", " SECRET_TOKEN), .secret = "{data: {token: dA==}}");

	scene->app.has_named_servers = true;
	watch_request(scene, OWN, "PUT /v1/kv/a", NULL);
	cr_expect_not(app_may_send_token(&scene->app, &scene->state));
}

Test(app, takes_prefixes_but_no_passwords_from_the_spec)
{
	SCENE(.spec = WITH_CONFIG(
	          "{name: KV_PREFIX, value: flags}, {name: KEY, value: 'ab/Cd+1'}, {name: HOME, value: /a/b}"),
	      .config_map = "{a.tpl: '{{ range ls \"shop/prices\" }}'}");
	_cleanup_free_ char *prefixes = strv_join(&scene->app.settings.prefixes, " ", " ");

	cr_expect_str_eq(prefixes, "flags shop/prices");
}

/* ------------------------------------------------------------------------------------------- dead ends */

/* No step finds a cause for these errors, so each step depends on the cure for its kind of error. */
Test(app, every_kind_of_logged_error_has_a_next_step)
{
	static const struct {
		enum app_step_id id;
		const char *error;
	} rows[] = {
		{ APP_POD, "value too large" },        { APP_SERVERS, "No cluster leader" },
		{ APP_ADDRESS, "connection refused" }, { APP_NETWORK, "i/o timeout" },
		{ APP_TLS, "x509: expired" },          { APP_TOKEN, "Permission denied" },
		{ APP_SERVICE, "Unknown check" },      { APP_DNS, "no such host" },
	};

	cr_assert_eq(ARRAY_SIZE(rows), APP_STEPS);
	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		SCENE(.spec = ENV(TO_SERVERS));
		_cleanup_free_ char *line = xasprintf("Get \"http://consul.consul.svc:8500/v1/kv/a\": %s", row->error);

		repeat_line(scene, line);
		expect_step(scene, row->id, APP_FAILED, "kubectl ");
	}
}

Test(app, a_pod_that_starts_or_lacks_its_sidecar_has_a_next_step)
{
	SCENE(.spec = ENV(TO_SERVERS));

	json_set(json_member(scene->app.pod, "metadata"), "annotations",
	         parsed_yaml("{consul.hashicorp.com/connect-inject: 'true'}"));
	expect_step(scene, APP_POD, APP_WARNING, "asks for a sidecar");
	stop_container(scene, "state: {waiting: {reason: ContainerCreating}}");
	expect_step(scene, APP_POD, APP_WARNING, "still starting");
}

/* ------------------------------------------------------------------------------------------------ hops */

static void set_hop(struct scene *scene, enum app_hop_id id, const char *address, const char *failure)
{
	static char name[] = "consul-1";
	static const struct server other = { .name = name };
	struct app_hop *hop = &scene->app.hops.of[id];

	scene->app.hops.from = &other;
	replace_string(&hop->address, xstrdup(address));
	replace_string(&hop->failure, xstrdup_null(failure));
	hop->timed_out = str_equal(failure, "timed out");
}

#define TO_NODE ENV(HOST_IP ", " ADDRESS("$(HOST_IP):18500"))

static void log_refusal(struct scene *scene, int64_t ago_s, int port)
{
	const struct app_settings *settings = &scene->app.settings;
	const struct app_log_source source = { .logger = "app", .host = settings->host, .port = settings->port };
	_cleanup_(redactor_release) struct redactor redactor = { 0 };
	_cleanup_free_ char *time = clock_format_rfc3339(scene->state.taken_at - ago_s);
	_cleanup_free_ char *text =
	    xasprintf("%s dial tcp %s:%d: connect: connection refused", time, settings->host, port);

	app_log_add(&scene->app.log, &source, &redactor, text);
}

Test(app, names_the_host_port_if_only_the_pod_address_connects)
{
	SCENE(.spec = TO_NODE, .agent = AGENT("n1", READY));

	set_hop(scene, HOP_POD, "10.1.0.3:8500", NULL);
	set_hop(scene, HOP_HOST_PORT, "192.168.0.1:18500", NULL);
	expect_step(scene, APP_ADDRESS, APP_OK, "leads to agent");
	cr_expect_null(scene->report.steps[APP_ADDRESS].cause);
	set_hop(scene, HOP_HOST_PORT, "192.168.0.1:18500", "refused");
	expect_step(scene, APP_ADDRESS, APP_WARNING, "through the host port 192.168.0.1:18500");
	log_refusal(scene, 15, 18500);
	log_refusal(scene, 7, 18500);
	expect_step(scene, APP_ADDRESS, APP_FAILED, "kubectl consul explain host-port-unmapped");
	expect_step(scene, APP_ADDRESS, APP_FAILED, "the pod's address 10.1.0.3:8500: connected");
}

Test(app, names_the_first_hop_that_fails)
{
	SCENE(.spec = ENV(TO_AGENTS), .agent = AGENT("n1", READY));

	set_hop(scene, HOP_POD, "10.1.0.3:8500", "timed out");
	set_hop(scene, HOP_SERVICE, "10.96.0.6:8500", "timed out");
	expect_step(scene, APP_NETWORK, APP_OK, "");
	repeat_line(scene, "Get \"http://agent.consul.svc:8500/v1/kv/a\": i/o timeout");
	expect_step(scene, APP_NETWORK, APP_FAILED, "explain pod-address-unreachable");
	set_hop(scene, HOP_POD, "10.1.0.3:8500", NULL);
	expect_step(scene, APP_NETWORK, APP_FAILED, "explain service-address-unreachable");
	set_hop(scene, HOP_SERVICE, "10.96.0.6:8500", NULL);
	expect_step(scene, APP_NETWORK, APP_FAILED, "explain app-cannot-connect");
	expect_step(scene, APP_NETWORK, APP_FAILED, "10.96.0.6:8500: connected");
}

Test(app, translates_a_port_into_a_listener_and_its_setting)
{
	static const struct {
		const char *config;
		int64_t port;
		const char *text;
	} rows[] = {
		{ "{GRPCPort: -1}", 8502, "for gRPC (ports.grpc), which is disabled on this agent." },
		{ "{GRPCPort: 9502}", 8502, "(ports.grpc), but this agent uses port 9502." },
		{ "{HTTPPort: -1, HTTPSPort: 8500}", 8500, "this agent's port for HTTPS (ports.https)." },
		{ "{}", 8600, "Consul's usual port for DNS (ports.dns)." },
	};

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		_cleanup_json_ cJSON *config = parsed_yaml(row->config), *ports = listeners_read(config);
		_cleanup_free_ char *text = listener_text(ports, row->port);

		cr_expect(str_ends_with(text, row->text), "%s", text);
		cr_expect_null(listener_at(ports, 80).name);
	}
}

Test(app, names_a_disabled_listener_that_the_log_mentions_although_the_api_works)
{
	SCENE(.spec = TO_NODE, .agent = AGENT("n1", READY));

	scene->app.probe.ports = parsed_yaml("{HTTPPort: 8500, GRPCPort: -1}");
	watch_request(scene, OWN, "GET /v1/agent/service/a", NULL);
	for (int64_t ago_s = 30; ago_s >= 0; ago_s -= 10)
		log_refusal(scene, ago_s, 8502);
	expect_step(scene, APP_ADDRESS, APP_FAILED, "(ports.grpc), which is disabled");
	expect_step(scene, APP_ADDRESS, APP_FAILED, "explain listener-disabled");
}

Test(app, suggests_the_api_port_instead_of_another_listener)
{
	SCENE(.spec = ENV(ADDRESS("10.1.0.2:8301")));

	app_response_release(&scene->app.probe.leader);
	scene->app.probe.ports = parsed_yaml("{HTTPPort: 8500, HTTPSPort: -1, SerfPortLAN: 8301}");
	expect_step(scene, APP_ADDRESS, APP_FAILED, "LAN gossip (ports.serf_lan)");
	expect_step(scene, APP_ADDRESS, APP_FAILED, "CONSUL_HTTP_ADDR=10.1.0.2:8500");
}

/* --------------------------------------------------------------------------------------------- content */

Test(app, is_not_ok_while_the_log_repeats_an_unknown_error)
{
	static const struct {
		const char *line;
		bool has_requests;
		enum app_verdict verdict;
	} rows[] = {
		{ "sh: curl: not found", false, APP_VERDICT_UNKNOWN },
		{ "sh: jq: not found", true, APP_VERDICT_UNKNOWN },
		{ "ERROR cannot acquire the lock", true, APP_VERDICT_UNKNOWN },
		{ "ERROR cannot write the invoice", true, APP_VERDICT_OK },
	};

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		SCENE(.spec = ENV(TO_SERVERS));

		watch_request(scene, row->has_requests ? OWN : "10.1.0.90:4000", "GET /v1/kv/a", NULL);
		log_line(scene, 15, row->line);
		expect_step(scene, APP_POD, APP_OK, "is ready");
		log_line(scene, 7, row->line);
		expect_step(scene, APP_POD, row->verdict == APP_VERDICT_OK ? APP_OK : APP_WARNING, row->line);
		cr_expect_eq(scene->report.verdict, row->verdict, "%s", row->line);
		cr_expect_eq(app_log_last_pause(&scene->app.log), 8);
	}
}

Test(app, an_unknown_error_does_not_excuse_a_critical_check)
{
	SCENE(.spec = ENV(TO_SERVERS));

	cJSON_AddItemToArray(scene->app.instances, parsed_yaml("{Service: {Service: shop, Address: 10.1.0.9}, "
	                                                       "Checks: [{Status: critical, Output: refused}]}"));
	repeat_line(scene, "sh: curl: not found");
	expect_step(scene, APP_POD, APP_WARNING, "curl: not found");
	expect_step(scene, APP_SERVICE, APP_FAILED, "refused");
}

Test(app, fails_only_if_every_pod_tries_a_lock_whose_session_never_expires)
{
	SCENE(.spec = ENV(TO_SERVERS));
	_cleanup_json_ cJSON *standby = parsed_yaml("{kind: Pod, metadata: {ownerReferences: [{kind: ReplicaSet}]}}");
	struct app_watch *watch = &scene->app.watch;
	cJSON *workload;

	watch_request(scene, OWN, "PUT /v1/kv/shop/leader?acquire=own&flags=1", NULL);
	cr_expect(app_watch_has_session(watch, "own"));
	watch->content.lock = (struct app_lock){ .path = xstrdup("/v1/kv/shop/leader?stale"),
		                                 .key = xstrdup("shop/leader"),
		                                 .session = xstrdup("old"),
		                                 .name = xstrdup(""),
		                                 .node = xstrdup("consul-0") };
	expect_step(scene, APP_POD, APP_FAILED, "no pod gets the lock shop/leader");
	watch->content.lock.expires = true;
	expect_step(scene, APP_POD, APP_WARNING, "Session old on node consul-0");
	watch->content.lock.expires = false;
	workload = scene->app.workload;
	scene->app.workload = standby;
	expect_step(scene, APP_POD, APP_OK, "is ready");
	scene->app.workload = workload;
	ARRAY_PUSH(watch->pods, watch->count)->pod = scene->app.pod;
	expect_step(scene, APP_POD, APP_OK, "is ready");
}

Test(app, a_response_without_content_is_no_proof)
{
	SCENE(.spec = ENV(TO_SERVERS));
	struct app_content *content = &scene->app.watch.content;

	watch_request(scene, OWN, "GET /v1/agent/metrics?format=prometheus", NULL);
	content->no_key = xstrdup("/v1/kv/flags/?stale&keys");
	content->is_prefix = true;
	expect_step(scene, APP_POD, APP_OK, "is ready");
	content->is_prefix = false;
	expect_step(scene, APP_POD, APP_WARNING, "the key flags/, which does not exist");
	content->no_instance = xstrdup("/v1/health/service/db?stale&passing");
	expect_step(scene, APP_SERVICE, APP_WARNING, "lookup of db returns no instance");
	content->no_metrics = xstrdup("consul-0");
	content->reason = xstrdup("Prometheus is not enabled");
	expect_step(scene, APP_POD, APP_FAILED, "this reason: Prometheus is not enabled");
	scene->app.dns = (struct app_dns){ .name = xstrdup("db.service.consul"), .has_answer = true, .is_empty = true };
	expect_step(scene, APP_DNS, APP_WARNING, "has no record");
}

/* -------------------------------------------------------------------------------------------- findings */

Test(app, names_the_anonymous_token_and_gives_the_application_its_own)
{
	SCENE(.spec = ENV(TO_SERVERS));

	scene->server.view.self.acls_enabled = 1;
	respond(&scene->app.token, 200, TOKEN("09:00:00"));
	repeat_line(scene,
	            "Unexpected response code: 403 (Permission denied: token with AccessorID '" APP_ANONYMOUS_ACCESSOR
	            "' lacks permission 'key:read' on \"shop/key\")");
	expect_step(scene, APP_TOKEN, APP_FAILED, "the anonymous token lacks the permission 'key:read'");
	expect_step(scene, APP_TOKEN, APP_FAILED,
	            "client app shop --to-namespace shop --read-prefix shop/key --policy p -n consul");
	expect_step(scene, APP_TOKEN, APP_FAILED, "The errors have occurred at least since");
}

Test(app, shows_the_findings_of_the_workload_beside_a_failed_step)
{
	SCENE(.spec = ENV(ADDRESS("missing:8500")));
	struct findings *findings = &scene->assessment.findings;
	struct finding *finding = ARRAY_PUSH(findings->items, findings->count);

	*finding = (struct finding){ .kind = finding_kind_of(FINDING_CLIENT_AT_LIMIT),
		                     .message = xstrdup("full"),
		                     .cause = xstrdup("a leak"),
		                     .command = xstrdup("kubectl fix") };
	finding_add_client(finding, "shop", "pod/shop-1");
	expect_step(scene, APP_ADDRESS, APP_FAILED, "there is no service/missing");
	cr_assert_eq(scene->report.finding_count, 1);
	cr_expect_str_eq(scene->report.findings[0].cause, "`health` reports CON609: full. The cause: a leak.");
	cr_expect(strv_contains(&scene->report.findings[0].next, "kubectl fix"));
	findings_release(findings);
}
