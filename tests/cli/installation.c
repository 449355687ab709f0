/* health on a whole installation: the summary line, the faults of clients, and what monitoring sees of them. */
#include "cli.h"

#include "scripted.h"
#include "support/installation.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/str.h"

#define AGENTS   .name = "agents", .component = "client", .desired = 3
#define INJECTOR .name = "injector", .component = "connect-injector"
#define SYNC     .component = "sync-catalog", .desired = 1

#define WORKLOADS(...) ((const struct scripted_workload[]){ __VA_ARGS__, { 0 } })

#define REJECTION_WITH(namespace_, error_)                                                                             \
	"[{\"reason\":\"FailedCreate\",\"involvedObject\":{\"kind\":\"ReplicaSet\",\"name\":\"shop-5d\","              \
	"\"namespace\":\"" namespace_ "\"},"                                                                           \
	"\"message\":\"Error creating: Internal error occurred: failed calling webhook \\\"" INSTALLATION_WEBHOOK      \
	"\\\": failed to call webhook: " error_ "\"}]"
#define REJECTION(namespace_) REJECTION_WITH(namespace_, "context deadline exceeded")

static struct cluster *cluster;
static struct installation_script script;
static struct run_result result;

static void begin(void)
{
	cluster = cluster_start(&(struct cluster_options){ .count = 3, .verifies = true, .no_budget = true });
	installation_add(cluster, &script);
}

static void end(void)
{
	run_result_release(&result);
	cluster_stop(cluster);
}

TestSuite(installation, .init = begin, .fini = end);

static void run(const char *const *words)
{
	run_result_release(&result);
	cli_run_on(cluster, words, &result);
}

static void expect_no_fault(const char *option)
{
	run_result_release(&result);
	cli_run_on(cluster, RUN_ARGV("health", "--fail-on=clients", "--timeout=5m", option), &result);
	cli_assert_verdict(&result, "HEALTHY", 0);
	cr_assert_null(strstr(result.output, "fault"), "%s", result.output);
}

/* The verdict and the default exit code describe the servers. */
static void expect_fault(const char *headline)
{
	run(RUN_ARGV("health", "--fail-on=clients"));
	cli_assert_verdict(&result, "HEALTHY", 3);
	run(RUN_ARGV("health"));
	cli_assert_verdict(&result, "HEALTHY", 0);
	cli_assert_says(&result, headline);
}

static void serve_shop(int existing_pods)
{
	static struct apiserver_route routes[] = { { .path = "*/deployments/shop" }, { 0 } };
	static bool is_added;

	routes[0].answer.body = existing_pods ? "{\"spec\":{\"replicas\":1},\"status\":{\"replicas\":1}}"
	                                      : "{\"spec\":{\"replicas\":1},\"status\":{}}";
	if (!is_added)
		apiserver_add(cluster_api(cluster), routes, NULL, NULL);
	is_added = true;
}

Test(installation, has_no_line_for_clients_if_there_are_only_servers)
{
	expect_no_fault(NULL);
	cr_assert_null(strstr(result.output, "\nclients"), "%s", result.output);
}

Test(installation, summarizes_a_healthy_installation_without_listing_mesh_pods)
{
	script.workloads = WORKLOADS({ AGENTS }, { INJECTOR, .desired = 1 }, { SYNC, .name = "sync" },
	                             { .name = "gateway", .component = "mesh-gateway", .desired = 2 });
	script.failure_policy = "Fail";
	script.mesh_pods = 600;
	expect_no_fault(NULL);
	cli_assert_says(&result, "clients agents 3/3 ready · injector 1/1 · sync 1/1 · gateways 2/2");
	cr_assert_eq(apiserver_count(cluster_api(cluster), "GET", "/api/v1/pods"), 0);
	expect_no_fault("--deep");
	cli_assert_says(&result, "mesh pods 600/600");
}

Test(installation, gives_new_pods_time_to_start)
{
	script.workloads = WORKLOADS({ AGENTS, .unready = 1, .missing = 1, .age_s = 1 });
	expect_no_fault(NULL);
	cli_assert_says(&result, "agents 1/3 ready");
	run(RUN_ARGV("health", "--wait", "--fail-on=clients", "--timeout=3s"));
	cli_assert_exit(&result, 124);
}

/* Returns a fourth pod of the agents. In `status`, ' stands for ", and @ for the time seven minutes ago. */
static char *agent_pod(const char *status)
{
	_cleanup_free_ char *time = clock_format_rfc3339(clock_wall_s() - 420);
	_cleanup_free_ char *pod = xasprintf(
	    "{'metadata': {'name': 'agents-x7k2p', 'namespace': 'consul', 'uid': 'x', 'creationTimestamp': '%s', "
	    "'labels': {'chart': 'consul-helm', 'component': 'client', 'release': 'mesh'}, 'ownerReferences': "
	    "[{'kind': 'DaemonSet', 'name': 'agents', 'controller': true}]}, 'spec': {'nodeName': 'worker-9', "
	    "'initContainers': [{'name': 'login'}], 'containers': [{'name': 'consul', 'image': 'hashicorp/consul', "
	    "'args': ['agent'], 'resources': {'limits': {'memory': '100Mi'}}}]}, 'status': {%s}}",
	    strstr(status, "OOM") ? "2020-01-01T00:00:00Z" : "~", status);
	_cleanup_free_ char *created = clock_format_rfc3339(clock_wall_s() - 120);
	struct buf text = BUF_TEXT;

	for (const char *at = pod; *at; at++)
		if (*at == '@' || *at == '~')
			buf_adds(&text, *at == '@' ? time : created);
		else
			buf_addc(&text, (char)(*at == '\'' ? '"' : *at));
	return buf_detach(&text);
}

Test(installation, health_and_history_name_an_agent_that_ran_out_of_memory)
{
	_cleanup_free_ char *pod = agent_pod(
	    "'conditions': [{'type': 'Ready', 'status': 'True'}], 'initContainerStatuses': [{'name': 'login', 'ready': "
	    "true, 'restartCount': 1, 'lastState': {'terminated': {'exitCode': 3, 'finishedAt': '@'}}}], "
	    "'containerStatuses': [{'name': 'consul', 'ready': true, 'restartCount': 2, 'state': {'running': "
	    "{'startedAt': '@'}}, 'lastState': {'terminated': {'reason': 'OOMKilled', 'exitCode': 137, 'finishedAt': "
	    "'@'}}}]");

	script.workloads = WORKLOADS({ AGENTS });
	script.pod = pod;
	for (const char *const *command = RUN_ARGV("health", "history"); *command; command++) {
		run(RUN_ARGV(*command));
		cli_assert_says(&result, "ran out of memory (pod agents-x7k2p: exit code 137, OOMKilled, memory limit "
		                         "100Mi, 2 restarts; see the Helm value client.resources)");
	}
	cli_assert_says(&result, "container login of pod agents-x7k2p failed (exit code 3)");
}

Test(installation, reports_an_agent_whose_init_container_never_ends)
{
	_cleanup_free_ char *pod = agent_pod("'phase': 'Pending', 'initContainerStatuses': [{'name': 'login', 'state': "
	                                     "{'running': {'startedAt': '~'}}}]");

	script.workloads = WORKLOADS({ AGENTS, .missing = 1 });
	script.pod = pod;
	expect_fault("init container login has not completed");
}

Test(installation, joins_agents_that_have_lost_all_servers)
{
	script.workloads =
	    WORKLOADS({ AGENTS, .unready = 3,
	                .log = "[ERROR] agent: Coordinate update error: error=\"No known Consul servers\"" });
	expect_fault("fault CON606 daemonset/agents: 0 of 3 client agents ready");
	cli_assert_says(&result, "clients agents 0/3 ready");
	cli_assert_says(&result, "next for p in consul-0 consul-1 consul-2; do kubectl consul exec -n consul --pod "
	                         "\"$p\" -- join 10.9.0.1 10.9.0.1; done");
}

Test(installation, wait_asks_the_ready_agents_of_a_single_server)
{
	static struct apiserver_route routes[] = {
		{ .pod = "agents-1", .path = "/v1/status/leader", .answer = { .status = 500, .body = "" } },
		{ .pod = "agents-*", .path = "/v1/status/leader", .answer.body = "\"10.244.0.1:8300\"" },
		{ 0 },
	};
	static const struct apiserver_port ports[] = { { .pod = "agents-*", .kind = PORT_HTTP }, { 0 } };

	cluster_stop(cluster);
	cluster = cluster_start(&(struct cluster_options){ .count = 1 });
	apiserver_add(cluster_api(cluster), routes, NULL, ports);
	installation_add(cluster, &script);
	script.workloads = WORKLOADS({ AGENTS });
	run(RUN_ARGV("health", "--wait"));
	cli_assert_exit(&result, 0);
	cli_assert_says(&result, "kubectl delete pod agents-1 -n consul");
	run(RUN_ARGV("health", "--wait", "--fail-on=clients", "--timeout=10s"));
	cli_assert_exit(&result, 124);

	routes[0].answer = routes[1].answer;
	run(RUN_ARGV("health", "--wait", "--fail-on=clients"));
	cli_assert_exit(&result, 0);
	cr_assert_not(cli_says(&result, "Warning:"), "%s", result.error_output);
}

Test(installation, a_deep_check_says_when_it_cannot_compare_the_gossip_key)
{
	/* The Secret contains {"encrypt":"A"}. */
	static struct apiserver_route routes[] = {
		{ .path = "*/secrets/consul-gossip",
		  .answer.body = "{\"data\":{\"gossip.json\":\"eyJlbmNyeXB0IjoiQSJ9\"}}" },
		{ .pod = "*",
		  .path = "/v1/operator/keyring",
		  .answer.body = "[{\"Datacenter\":\"dc1\",\"Keys\":{\"B\":1},\"NumNodes\":1}]" },
		{ 0 },
	};

	cluster_stop(cluster);
	cluster = cluster_start(&(struct cluster_options){
	    .count = 1,
	    .api.routes = routes,
	    .metadata = "{\"labels\":{\"app.kubernetes.io/managed-by\":\"kubectl-consul\"}}" });
	run(RUN_ARGV("health", "--deep", "-o", "json"));
	cli_assert_says(&result, "CON554");
	cr_assert_not(cli_says(&result, "the gossip key in the Secret ("));

	for (int denied = 1; denied >= 0; denied--) {
		routes[denied].answer = (struct http_answer)FORBIDDEN("Permission denied");
		run(RUN_ARGV("health", "--deep", "-o", "json"));
		cli_assert_exit(&result, 0);
		cli_assert_says(&result, "the gossip key in the Secret (");
		cr_assert_not(cli_says(&result, "CON554"));
	}
}

Test(installation, reports_running_agents_that_are_not_members)
{
	script.workloads = WORKLOADS({ AGENTS, .is_outside = true });
	expect_fault("3 client agents are running, but missing from the Consul cluster");

	script.workloads = WORKLOADS({ AGENTS, .is_outside = true, .address = "consul.elsewhere.svc" });
	expect_no_fault(NULL);

	script.workloads = WORKLOADS({ AGENTS, .unready = 3, .address = "consul.elsewhere.svc" });
	expect_fault("the agents are configured to join consul.elsewhere.svc, but the Service of these servers is "
	             "consul.consul.svc");
}

Test(installation, an_agent_may_leave_if_its_pod_is_deleted_during_the_check)
{
	static struct apiserver_route routes[] = { { .path = "*/pods/agents-0" }, { 0 } };
	static const struct {
		struct http_answer later;
		bool is_deleted;
	} rows[] = {
		{ { .body = "{\"metadata\":{\"uid\":\"agents-0\"}}" }, false },
		{ FORBIDDEN("no"), false },
		{ { .body = "{\"metadata\":{\"uid\":\"agents-0\",\"deletionTimestamp\":\"2026-01-01T00:00:00Z\"}}" },
		  true },
		{ { .body = "{\"metadata\":{\"uid\":\"successor\"}}" }, true },
		{ { .status = 404, .body = STATUS_FAILURE(404, "NotFound", "not found") }, true },
	};
	static const struct scripted_workload workloads[] = {
		{ .name = "agents", .component = "client", .desired = 1, .is_outside = true },
		{ 0 },
	};
	static const char *const leaving_and_left[] = {
		"[{\"Name\":\"worker-0\",\"Addr\":\"10.9.0.1\",\"Status\":2,\"Tags\":{\"role\":\"node\"}}]",
		"[{\"Name\":\"worker-0\",\"Addr\":\"10.9.0.1\",\"Status\":3,\"Tags\":{\"role\":\"node\"}}]",
	};

	apiserver_add(cluster_api(cluster), routes, NULL, NULL);
	script.workloads = workloads;
	ARRAY_FOR_EACH (members, leaving_and_left, ARRAY_SIZE(leaving_and_left)) {
		script.members = *members;
		ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
			routes[0].answer = row->later;
			if (row->is_deleted)
				expect_no_fault(NULL);
			else
				expect_fault("1 client agent is running, but missing from the Consul cluster");
		}
	}
}

Test(installation, counts_members_that_have_no_pod)
{
	script.workloads = WORKLOADS({ AGENTS });
	script.members =
	    "[{\"Name\":\"vm1\",\"Addr\":\"192.0.2.7\",\"Port\":8301,\"Status\":1,\"Tags\":{\"role\":\"node\"}}]";
	expect_no_fault(NULL);
	cli_assert_says(&result, "agents 3/3 ready · 1 other member alive");
}

Test(installation, never_forces_out_a_name_that_a_pod_has)
{
	script.members =
	    "[{\"Name\":\"worker-0\",\"Addr\":\"10.8.8.8\",\"Port\":8301,\"Status\":4,\"Tags\":{\"role\":\"node\"}}]";
	expect_no_fault(NULL);
	cli_assert_says(&result, "force-leave -prune -- worker-0");

	script.workloads = WORKLOADS({ AGENTS, .unready = 1, .crashes = true, .log = "==> Error parsing client.json" });
	expect_fault("container main reports: ");
	cli_assert_says(&result, "the agent in pod agents-0 uses the failed member's name, worker-0");
	cr_assert_null(strstr(result.output, "force-leave"), "%s", result.output);
}

Test(installation, knows_the_agents_in_another_namespace)
{
	script.workloads = WORKLOADS({ AGENTS, .namespace_name = "agents" });
	expect_no_fault(NULL);
	cli_assert_contains(result.output, "agents 3/3 ready\n");

	script.members =
	    "[{\"Name\":\"worker-2\",\"Addr\":\"10.8.8.8\",\"Port\":8301,\"Status\":4,\"Tags\":{\"role\":\"node\"}}]";
	script.workloads = WORKLOADS({ AGENTS, .namespace_name = "agents", .is_outside = true });
	expect_fault("the agent in pod agents-2 uses the failed member's name, worker-2");
	cr_assert_null(strstr(result.output, "force-leave"), "%s", result.output);
}

Test(installation, quotes_why_a_controller_cannot_create_pods)
{
	script.workloads = WORKLOADS({ AGENTS, .missing = 3 });
	script.events = "[{\"reason\":\"FailedCreate\",\"ago\":90,\"message\":\"an older reason\","
	                "\"involvedObject\":{\"kind\":\"DaemonSet\",\"name\":\"agents\",\"namespace\":\"consul\"}},"
	                "{\"reason\":\"FailedCreate\",\"message\":\"violates PodSecurity baseline: hostPort\","
	                "\"involvedObject\":{\"kind\":\"DaemonSet\",\"name\":\"agents\",\"namespace\":\"consul\"}}]";
	expect_fault("Kubernetes cannot create its pods: violates PodSecurity baseline: hostPort");
	cli_assert_says(&result, "next kubectl describe daemonset/agents -n consul");
}

Test(installation, includes_workloads_in_other_namespaces_only_if_they_name_these_servers)
{
	script.workloads = WORKLOADS(
	    { SYNC, .name = "sync", .namespace_name = "mesh", .unready = 1, .crashes = true,
	      .log = "panic: no such flag" },
	    { INJECTOR, .desired = 1, .unready = 1, .namespace_name = "other", .address = "consul.other.svc" });
	expect_fault("fault CON610 deployment/sync in namespace mesh: 0 of 1 pod ready");
	cli_assert_says(&result, "no such flag");
	cli_assert_says(&result, "next kubectl logs sync-0 -n mesh -c main");
	cr_assert_null(strstr(result.output, "injector"), "%s", result.output);
}

Test(installation, names_a_pending_injector_and_the_pods_that_its_webhook_rejects)
{
	script.workloads = WORKLOADS({ INJECTOR, .desired = 1, .unready = 1, .pending = "0/3 nodes are available" });
	script.failure_policy = "Fail";
	script.events = REJECTION("web");
	serve_shop(0);
	expect_fault("pod injector-0 is Pending: 0/3 nodes are available");
	cli_assert_says(&result, "rejects the new pods of deployment/shop in namespace web");
}

Test(installation, reports_a_webhook_whose_injector_is_scaled_down_or_gone)
{
	script.failure_policy = "Fail";
	expect_fault("next kubectl delete mutatingwebhookconfiguration mesh-consul-connect-injector");
	script.workloads = WORKLOADS({ INJECTOR });
	expect_fault("next kubectl scale deployment/injector --replicas=1 -n consul");
	script.failure_policy = "Ignore";
	expect_fault("new pods start without a sidecar");
}

Test(installation, believes_a_rejection_only_while_the_workload_misses_pods)
{
	script.workloads = WORKLOADS({ INJECTOR, .desired = 1 });
	script.failure_policy = "Fail";
	script.events = REJECTION("consul");
	serve_shop(0);
	expect_fault("guess the injector is ready, but a firewall");
	script.workloads = WORKLOADS({ INJECTOR, .desired = 1, .age_s = 1 });
	expect_fault("next kubectl rollout restart deployment/shop -n consul");
	serve_shop(1);
	expect_no_fault(NULL);
}

#define MANAGER .name = "mesh-webhook-cert-manager", .component = "webhook-cert-manager", .desired = 1

Test(installation, restarts_the_certificate_manager_if_the_injector_is_not_trusted)
{
	script.workloads = WORKLOADS({ INJECTOR, .desired = 1 }, { MANAGER });
	script.failure_policy = "Fail";
	script.events = REJECTION_WITH("consul", "x509: certificate signed by unknown authority");
	serve_shop(0);
	expect_fault("cause the webhook's caBundle is empty");
	cli_assert_says(&result, "next kubectl rollout restart deployment/mesh-webhook-cert-manager -n consul "
	                         "help kubectl consul explain webhook-ca");

	/* The screen omits the middle of this message, which has the kind of error. */
	script.events = REJECTION_WITH(
	    "consul", "Post https://injector.consul.svc:443/mutate?timeout=10s: tls: failed to verify certificate: "
	              "x509: certificate is valid for kubernetes, kubernetes.default, kubernetes.default.svc, "
	              "kubernetes.default.svc.cluster.local, localhost, not injector.consul.svc");
	script.ca_bundle = "Q0E=";
	expect_fault("guess the webhook's caBundle does not match");
	script.workloads = WORKLOADS({ INJECTOR, .desired = 1 }, { MANAGER, .age_s = 1 });
	expect_fault("next kubectl rollout restart deployment/shop -n consul");
	script.workloads = WORKLOADS({ INJECTOR, .desired = 1 });
	expect_fault("next kubectl describe mutatingwebhookconfiguration mesh-consul-connect-injector "
	             "help kubectl consul explain webhook-ca");
}

Test(installation, reads_the_logs_of_ready_controllers)
{
	script.workloads = WORKLOADS(
	    { INJECTOR, .desired = 1, .log = "ERROR Reconciler error: Unexpected response code: 403 (ACL not found)" });
	expect_fault("fault CON613 deployment/injector is ready, but its requests fail repeatedly");
	cli_assert_says(&result, "next kubectl rollout restart deployment/injector -n consul");

	script.workloads = WORKLOADS(
	    { SYNC, .name = "sync", .log = "[INFO]  to-consul/sink: deregistering service: service-id=web-1" });
	expect_fault("fault CON614 services are being registered and deregistered repeatedly");

	script.workloads =
	    WORKLOADS({ INJECTOR, .desired = 1, .log = "ERROR Reconciler error: the object has been modified" });
	expect_no_fault(NULL);
}

Test(installation, tells_rbac_from_acls_and_does_not_call_an_unknown_error_a_fault)
{
	script.workloads = WORKLOADS(
	    { SYNC, .name = "sync", .log = "Failed to watch *v1.Service: services is forbidden: User cannot list" });
	expect_fault("Kubernetes RBAC denies the request");
	cli_assert_says(&result, "next kubectl auth can-i --list --as system:serviceaccount:consul:default -n consul");

	script.workloads = WORKLOADS({ SYNC, .name = "sync", .log = "[ERROR] something new" });
	expect_no_fault(NULL);
	cli_assert_says(&result, "warning CON613 deployment/sync is ready, but logs the same error repeatedly");
}

Test(installation, names_a_failed_job_only_while_a_workload_is_not_ready)
{
	static const struct apiserver_route log[] = {
		{ .path = "*/pods/acl-init-x/log",
		  .answer = { .content_type = "text/plain", .body = "[ERROR] found no secret\n" } },
		{ 0 },
	};

	apiserver_add(cluster_api(cluster), log, NULL, NULL);
	script.pod = "{\"metadata\":{\"name\":\"acl-init-x\",\"namespace\":\"consul\",\"uid\":\"x\",\"labels\":{"
	             "\"chart\":\"consul-helm\","
	             "\"component\":\"server-acl-init\",\"job-name\":\"acl-init\"}},\"spec\":{\"containers\":[{"
	             "\"name\":\"c\"}]},\"status\":{\"phase\":\"Failed\"}}";
	script.workloads = WORKLOADS({ AGENTS });
	expect_no_fault(NULL);
	script.workloads = WORKLOADS({ AGENTS, .unready = 3 });
	expect_fault("fault CON615 the Helm chart's job/acl-init has not succeeded");
	cli_assert_says(&result, "found no secret");
	cli_assert_says(&result, "next kubectl delete job/acl-init -n consul");
}

Test(installation, blames_a_daemonset_without_nodes_rather_than_its_service)
{
	static const struct apiserver_route services[] = {
		{ .path = "*/namespaces/consul/services",
		  .answer = { .body = "{\"items\":[{\"metadata\":{\"name\":\"consul\"}},{\"metadata\":{\"name\":"
		                      "\"consul-agent\"},"
		                      "\"spec\":{\"selector\":{\"component\":\"client\"},\"ports\":[{\"port\":8500}]}}]"
		                      "}" } },
		{ 0 },
	};

	apiserver_add(cluster_api(cluster), services, NULL, NULL);
	expect_no_fault(NULL);
	cli_assert_says(&result, "warning CON601 Service consul-agent has no endpoints");
	script.workloads = WORKLOADS({ .name = "agents", .component = "client" });
	expect_fault("no node matches the DaemonSet's node selector");
	cr_assert_null(strstr(result.output, "CON601"), "%s", result.output);
}

Test(installation, gives_an_additional_pod_time_to_get_a_node)
{
	script.workloads =
	    WORKLOADS({ INJECTOR, .desired = 2, .unready = 1, .pending = "Insufficient cpu", .age_s = 120 });
	expect_no_fault(NULL);
	script.workloads =
	    WORKLOADS({ INJECTOR, .desired = 2, .unready = 1, .pending = "Insufficient cpu", .age_s = 600 });
	expect_fault("1 of 2 pods ready");
}

Test(installation, a_denied_controller_is_a_fault_although_it_is_a_single_client)
{
	script.workloads = WORKLOADS({ INJECTOR, .desired = 1 });
	cluster_set_server(
	    cluster, 0,
	    &(struct cluster_server){ .says = "[ERROR] agent.http: Request error: method=PUT url=/v1/catalog/register "
	                                      "from=10.9.0.1:4 error=\"ACL not found\"" });
	expect_fault("fault CON605 requests from deployment/injector fail");
	cli_assert_says(&result, "next kubectl rollout restart deployment/injector -n consul");
}

Test(installation, a_deep_check_reports_mesh_pods_that_cannot_start)
{
	script.workloads = WORKLOADS({ INJECTOR, .desired = 1 });
	script.mesh_pods = 4;
	script.mesh_pods_wait = true;
	run(RUN_ARGV("health", "--deep", "--fail-on=clients"));
	cli_assert_verdict(&result, "HEALTHY", 3);
	cli_assert_says(&result, "fault CON611");
	cli_assert_says(&result, "deployment/app0 in namespace team-0 and deployment/app1 in namespace team-1");
}

Test(installation, shrinks_advice_to_one_line_during_a_fault)
{
	script.workloads = WORKLOADS({ AGENTS });
	expect_no_fault(NULL);
	cli_assert_says(&result, "warning CON5");
	script.workloads = WORKLOADS({ AGENTS, .unready = 3 });
	expect_fault("pre-existing warning");
	cr_assert_null(strstr(result.output, "warning CON5"), "%s", result.output);
}

Test(installation, falls_back_to_the_namespace_and_says_what_was_not_checked)
{
	static const struct apiserver_route forbidden[] = {
		{ .path = "/apis/apps/v1/d*s", .answer = FORBIDDEN("forbidden") },
		{ 0 },
	};

	apiserver_add(cluster_api(cluster), forbidden, NULL, NULL);
	script.workloads = WORKLOADS({ AGENTS, .missing = 3 });
	expect_fault("0 of 3 client agents ready");
	run(RUN_ARGV("health", "-owide"));
	cli_assert_says(&result, "agents and controllers in other namespaces (permission denied)");
}

Test(installation, monitoring_sees_the_fault)
{
	_cleanup_json_ cJSON *json = NULL;

	script.workloads = WORKLOADS({ AGENTS, .unready = 3 }, { INJECTOR, .desired = 1 });
	run(RUN_ARGV("health", "-onagios"));
	cli_assert_exit(&result, 0);
	cli_assert_says(&result, "clients: agents 0/3 ready · injector 1/1; CON606");
	run(RUN_ARGV("health", "-onagios", "--fail-on=clients"));
	cli_assert_exit(&result, 1);
	cr_assert(str_starts_with(result.output, "CONSUL WARNING") && strstr(result.output, " client_faults=1;"), "%s",
	          result.output);
	run(RUN_ARGV("health", "-A", "--fail-on=clients"));
	cli_assert_exit(&result, 3);
	cli_assert_says(&result, "CON606");
	run(RUN_ARGV("health", "-oopenmetrics"));
	cli_assert_valid(&result, "openmetrics", NULL);
	cli_assert_says(&result, "component=\"agent\",state=\"ready\"} 0");
	run(RUN_ARGV("health", "-ojson"));
	cli_assert_valid(&result, "json", "src/consul/health/health.schema.json");
	json = cJSON_Parse(result.output);
	cr_assert_str_eq(json_string_at(cJSON_GetArrayItem(json_at(json, "clients.workloads"), 1), "tokenFrom"),
	                 "login");
	cli_assert_says(&result, "\"clientFault\": true");
}
