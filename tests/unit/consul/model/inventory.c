/* consul/model/inventory: what the spec of a client's pod says, and which pods belong to an installation. */
#include <criterion/criterion.h>

#include "consul/model/inventory/collect.h"
#include "unit/consul/sample.h"
#include "unit/parsed.h"
#include "util/buf.h"
#include "util/clock.h"
#include "util/json.h"

Test(inventory, matches_addresses_by_service_and_namespace)
{
	static const struct {
		const char *address, *pod_namespace;
		enum fact_answer match;
	} rows[] = {
		{ "consul", "home", FACT_YES },
		{ "consul", "web", FACT_NO },
		{ "https://consul.home.svc.cluster.local:8501", "web", FACT_YES },
		{ "consul-0.consul.home.svc:8301", "web", FACT_YES },
		{ "consul.home", "web", FACT_YES },
		{ "consul-0.consul", "home", FACT_YES },
		{ "other.consul", "home", FACT_NO },
		{ "consul.home.example.com", "web", FACT_NO },
		{ "consul-0.consul.home.example.com:8301", "home", FACT_NO },
		{ "consul.homeland.svc", "home", FACT_NO },
		{ "${NAME}-server-0.${NAME}-server.${NAMESPACE}.svc", "home", FACT_UNKNOWN },
		{ "provider=k8s", "home", FACT_UNKNOWN },
		{ "10.0.0.1:8301", "home", FACT_UNKNOWN },
	};
	_cleanup_strv_ struct strv services = STRV_INIT;

	strv_add(&services, "consul");
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		_cleanup_strv_ struct strv addresses = STRV_INIT;

		strv_add(&addresses, rows[i].address);
		cr_expect_eq(client_addresses_match(&addresses, rows[i].pod_namespace, &services, "home").answer,
		             rows[i].match, "%s", rows[i].address);
	}
}

Test(inventory, only_unambiguous_join_flags_prove_the_servers)
{
	static const struct {
		const char *flags;
		bool is_proof;
	} rows[] = {
		{ "-retry-join=consul.home.svc", true },
		{ "-join consul-0.consul.home.svc.cluster.local:8301 -retry-join=consul.home", true },
		{ "-retry-join=consul.home.svc.east.example.com", false },
		{ "-retry-join=consul.home.svc -retry-join=10.0.0.1", false },
		{ "-retry-join=$(SERVERS)", true },
		{ "SERVERS=other; consul agent -retry-join=$SERVERS", false },
		{ "-config-dir=/consul/config", false },
	};
	_cleanup_strv_ struct strv services = STRV_INIT;

	strv_add(&services, "consul");
	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		_cleanup_json_ cJSON *pod = json_object(
		    "spec",
		    json_object("containers",
		                json_array(json_object("args", json_array(json_string(row->flags)), "env",
		                                       parsed_yaml("[{name: SERVERS, value: consul.home.svc}]"), NULL)),
		                NULL),
		    NULL);

		cr_expect_eq(client_joins_only(pod, "web", &services, "home"), row->is_proof, "%s", row->flags);
	}
}

Test(inventory, expands_the_node_name_or_admits_that_it_cannot)
{
	static const char *const rows[][2] = {
		{ "consul agent -node=$(NODE)", "worker" },
		{ "consul agent \\\\\\n -node \\\"k8s-${NODE}\\\"", "k8s-worker" },
		{ "consul agent -node-meta=a:b", "pod" },
		{ "consul agent -node=$OTHER", NULL },
		{ "consul agent -node=$(cat /name)", NULL },
		{ "consul agent -node=${NODE", NULL },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		_cleanup_free_ char *text = xasprintf(
		    "{'metadata':{'name':'pod'},'spec':{'nodeName':'worker','containers':[{'command':['sh','-c','%s'],"
		    "'env':[{'name':'NODE','valueFrom':{'fieldRef':{'fieldPath':'spec.nodeName'}}}]}]}}",
		    rows[i][0]);
		_cleanup_json_ cJSON *pod = parsed_quoted(text);
		_cleanup_free_ char *name = client_member_name(pod, pod_agent_container(pod));

		cr_expect(str_equal(name, rows[i][1]), "%s", rows[i][0]);
	}
}

Test(inventory, tells_where_the_ca_and_the_token_come_from)
{
	static const char *const rows[][3] = {
		{ "{'initContainers':[{'env':[{'name':'CONSUL_CACERT_PEM','value':'PEM'}]}],"
		  "'containers':[{'args':['-login-auth-method=m']}]}",
		  "pod spec", "login" },
		{ "{'containers':[{'envFrom':[{'secretRef':{'name':'consul-app-web'}}]}]}", "secret/consul-app-web",
		  "secret/consul-app-web" },
		{ "{'containers':[{'env':[{'name':'CONSUL_HTTP_TOKEN','valueFrom':{'secretKeyRef':{'name':'own','key':'"
		  "t'}}}]}]}",
		  NULL, "secret/own" },
		{ "{'containers':[{'envFrom':[{'secretRef':{'name':'database'}}]}]}", NULL, NULL },
	};
	_cleanup_(known_sources_release) struct known_sources known = { 0 };

	known_sources_add(&known, "web", "secret", "consul-app-web", "ca.crt", false);
	known_sources_add(&known, "web", "secret", "consul-app-web", "CONSUL_HTTP_TOKEN", true);
	known_sources_add(&known, "other", "secret", "database", "ca.crt", false);
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		_cleanup_json_ cJSON *pod = json_object("spec", parsed_quoted(rows[i][0]), NULL);
		_cleanup_(credentials_release) struct held_credentials held = credentials_read(pod, "web", &known);
		_cleanup_free_ char *ca = credential_text(&held.ca), *token = credential_text(&held.token);

		cr_expect(str_equal(ca, rows[i][1]) && str_equal(token, rows[i][2]), "%s", rows[i][0]);
	}
}

#define POD(name_, labels_, args_, more_)                                                                              \
	"{'metadata':{'name':'" name_ "','namespace':'ns','uid':'u','labels':{" labels_ "}},'spec':{" more_            \
	"'containers':[{'name':'c','image':'consul','args':[" args_ "]}]},'status':{'phase':'Running'}}"

Test(inventory, leaves_the_clients_of_other_servers_in_the_namespace_to_them)
{
	/* clang-format off */
	_cleanup_json_ cJSON *pods = parsed_quoted("{'items':["
		POD("other-0", "'release':'other'", "'agent','-server'", "'subdomain':'other',") ","
		POD("by-release", "'release':'other'", "'agent'", "") ","
		POD("by-address", "", "'agent','-retry-join=other'", "") ","
		POD("by-instance", "'app.kubernetes.io/name':'consul-agent','app.kubernetes.io/component':'client',"
				   "'app.kubernetes.io/instance':'other'", "'agent'", "") ","
		POD("misspelled", "", "'agent','-retry-join=konsul'", "") "]}");
	/* clang-format on */
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	struct collector collector;

	sample_init(&state, 3);
	collector_init(&collector, &state);
	collect_neighbors(pods, NULL, &state);
	collect_pods(&collector, pods);
	collect_pods(&collector, pods);
	collector_finish(&collector);
	cr_assert_eq(state.inventory.count, 1);
	cr_expect_str_eq(state.inventory.workloads[0].name, "pod/misspelled");
	cr_expect_eq(state.inventory.workloads[0].desired, 1);
}

#define CHART(component_, release_) "{chart: consul-helm, component: " component_ ", release: " release_ "}"
#define CONTROLLER(namespace_, name_, labels_, container_)                                                             \
	"{metadata: {name: " name_ ", namespace: " namespace_ ", uid: " name_                                          \
	"}, spec: {selector: {matchLabels: {a: b}}, template: {metadata: {labels: " labels_                            \
	"}, spec: {containers: [{name: c, " container_ "}]}}}},"

Test(inventory, decides_on_workloads_in_other_namespaces_or_reports_that_it_cannot)
{
	/* clang-format off */
	_cleanup_json_ cJSON *list = parsed_yaml("{items: ["
		CONTROLLER("ns", "injector", CHART("connect-injector", "mesh"), "")
		CONTROLLER("kube-system", "cni", CHART("cni", "mesh"), "")
		CONTROLLER("kube-system", "other-cni", CHART("cni", "other"), "")
		CONTROLLER("far", "agents", "{}", "args: ['consul agent -retry-join=$(S)'], envFrom: [{configMapRef: {name: m}}]") "]}");
	/* clang-format on */
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	struct collector collector;

	sample_init(&state, 3);
	collector_init(&collector, &state);
	collect_controllers(&collector, KUBE_DAEMONSET, list);
	collector_finish(&collector);
	cr_expect_eq(state.inventory.count, 2);
	cr_expect(inventory_find(&state.inventory, "kube-system", "daemonset/cni"));
	cr_assert_eq(state.inventory.gaps.count, 1);
	cr_expect(strstr(state.inventory.gaps.items[0].subject, "daemonset/agents"));
}

static void read_log(const char *line, bool differs, int64_t last_ago_s, struct controller_log *ret_log)
{
	_cleanup_buf_ struct buf text = BUF_TEXT;

	for (int64_t i = 3; i >= 0; i--) {
		_cleanup_free_ char *time = clock_format_rfc3339(SAMPLE_NOW - last_ago_s - 30 * i);

		buf_addf(&text, "%s %s %s%d\n", time, time, line, differs ? (int)i : 0);
	}
	controller_log_release(ret_log);
	controller_log_read(buf_text(&text), SAMPLE_NOW, ret_log);
}

#define LOGIN_FAILED(second_)                                                                                          \
	"2027-01-01T10:00:" second_ "Z [ERROR] consul-server-connection-manager: ACL auth method login failed: "       \
	"error=\"ACL not found: auth method not found\"\n"
#define LOGINS_FAILED LOGIN_FAILED("10") LOGIN_FAILED("15") LOGIN_FAILED("20")
#define LOGIN_SUCCEEDED                                                                                                \
	"2027-01-01T10:00:25Z [INFO]  consul-server-connection-manager: ACL auth method login succeeded\n"

Test(inventory, a_login_ends_the_earlier_rejections_of_a_controller)
{
	_cleanup_(controller_log_release) struct controller_log waiting = { 0 }, logged_in = { 0 };
	int64_t now_s;

	cr_assert_eq(clock_parse_rfc3339("2027-01-01T10:00:30Z", &now_s), 0);
	controller_log_read(LOGINS_FAILED, now_s, &waiting);
	cr_expect_eq(waiting.rejection.count, 3);
	controller_log_read(LOGINS_FAILED LOGIN_SUCCEEDED, now_s, &logged_in);
	cr_expect_null(logged_in.rejection.words);
}

Test(inventory, a_service_flaps_only_if_the_same_instance_was_removed_again_recently)
{
	_cleanup_(controller_log_release) struct controller_log log = { 0 };

	read_log("[INFO]  deregistering service: service-id=web-", false, 10, &log);
	cr_expect_eq(log.removal.count, 4);
	read_log("[INFO]  deregistering service: service-id=web-", true, 10, &log);
	cr_expect_null(log.removal.words, "a rollout removes different instances");
	read_log("[INFO]  deregistering service: service-id=web-", false, 200, &log);
	cr_expect_null(log.removal.words, "it has stopped");
	read_log("http: TLS handshake error from 10.0.0.1: remote error: tls: bad certificate ", false, 10, &log);
	cr_expect_null(log.rejection.words);
}
