/* Several nodes: one that is cut off, lost, or drained. */
#include "cli.h"

#include <stdlib.h>

#include "util/mem.h"

/* For a server that is down health does not wait until time is up. */
#define UNHURRIED "60s"

static void assert_no_kubelet_is_needed(const struct run_result *result)
{
	cr_assert_not(cli_says(result, "kubectl logs"), "%s", result->output);
	cr_assert_not(cli_says(result, "--via exec"), "%s", result->output);
}

Test(nodes, a_lost_node_is_named_and_not_waited_for)
{
	static const struct cluster_server servers[] = { { 0 },
		                                         { 0 },
		                                         { .node_lost = true, .agent = AGENT_HANGS, .member = 'f' } };
	struct cluster_options options = { .servers = servers, .count = 3 };
	_cleanup_result_ struct run_result result = { 0 };

	cli_run_with(&options, RUN_ARGV("health", "--timeout", UNHURRIED), &result);
	cli_assert_verdict(&result, "DEGRADED", 3);
	cli_assert_says(&result, "pod consul-2 cannot be reached: node node-2 is NotReady");
	cli_assert_says(&result, "kubectl describe node node-2");
	assert_no_kubelet_is_needed(&result);
	cr_assert_lt(result.wall_ms, PATIENCE_LONG_MS);
}

/* Kubernetes may be late to notice, or wrong. */
Test(nodes, a_server_that_answers_is_not_on_a_lost_node)
{
	static const struct cluster_server servers[] = { { 0 }, { 0 }, { .node_lost = true } };
	struct cluster_options options = { .servers = servers, .count = 3 };
	_cleanup_result_ struct run_result result = { 0 };

	cli_run_with(&options, RUN_ARGV("health", "--timeout", UNHURRIED), &result);
	cr_assert_not(cli_says(&result, "cannot be reached"), "%s", result.output);
	cli_assert_says(&result, "3/3 voters");
	cli_assert_says(&result, "Kubernetes reports the pod's node node-2 as NotReady");
}

Test(nodes, a_server_that_the_others_report_as_failed_is_not_waited_for)
{
	static const struct cluster_server servers[] = { { 0 }, { .agent = AGENT_HANGS, .member = 'f' }, { 0 } };
	struct cluster_options options = { .servers = servers, .count = 3 };
	_cleanup_result_ struct run_result result = { 0 };

	cli_run_with(&options, RUN_ARGV("health", "--timeout", UNHURRIED), &result);
	cli_assert_verdict(&result, "DEGRADED", 3);
	cli_assert_says(&result, "consul-1 is running but does not respond: the other servers report it as failed");
	cli_assert_says(&result, "kubectl describe node node-1");
	assert_no_kubelet_is_needed(&result);
	cr_assert_lt(result.wall_ms, PATIENCE_LONG_MS);
}

static void wait_for_next_query(struct cluster *cluster, const char *path)
{
	const size_t count = apiserver_count(cluster_api(cluster), "GET", path);

	cr_assert(apiserver_wait(cluster_api(cluster), "GET", path, count + 1, PATIENCE_LONG_MS), "%s", path);
}

/*
 * The others have answered before they notice that the leader is gone. They report it as failed only after a new query
 * has begun, so that no response that is still in progress can name the old leader.
 */
Test(nodes, the_leader_is_cut_off_while_health_runs)
{
	static const struct cluster_server silent = { .agent = AGENT_HANGS },
	                                   lost = { .agent = AGENT_HANGS, .member = 'f' };
	const struct cluster_server servers[] = { { 0 }, { 0 }, silent };
	_cleanup_cluster_ struct cluster *cluster =
	    cluster_start(&(struct cluster_options){ .servers = servers, .count = 3, .leader = 3 });
	struct running *running =
	    cli_start(cluster, &(struct run_options){ .argv = RUN_ARGV("health", "--timeout", UNHURRIED) });
	_cleanup_result_ struct run_result result = { 0 };

	cr_assert(apiserver_wait(cluster_api(cluster), "GET", "*/pods/consul-2/portforward", 1, PATIENCE_LONG_MS));
	cr_assert(apiserver_wait(cluster_api(cluster), "GET", "*/pods/consul-0/portforward", 2, PATIENCE_LONG_MS),
	          "it is not asked again");
	cluster_set_leader(cluster, 1);
	wait_for_next_query(cluster, "*/pods/consul-0/portforward");
	wait_for_next_query(cluster, "*/pods/consul-1/portforward");
	cluster_set_server(cluster, 2, &lost);
	run_finish(running, &result);
	cli_assert_verdict(&result, "DEGRADED", 3);
	cli_assert_says(&result, "leader consul-0");
	cr_assert_lt(result.wall_ms, PATIENCE_LONG_MS);
}

/* The others are asked again after 2 s. Those that have no time left to answer once more are not silent. */
Test(nodes, a_server_that_the_others_see_alive_is_waited_for)
{
	static const struct cluster_server servers[] = { { 0 }, { .agent = AGENT_HANGS }, { 0 } };
	struct cluster_options options = { .servers = servers, .count = 3 };
	struct cli_timeout timeout = { "2500ms" };
	_cleanup_result_ struct run_result result = { 0 };

	do
		cli_run_with(&options, RUN_ARGV("health", "--timeout", timeout.text), &result);
	while (cli_was_too_early(&timeout, &result, "2/3 voters"));
	cli_assert_verdict(&result, "DEGRADED", 3);
	cr_assert_geq(result.wall_ms, strtoll(timeout.text, NULL, 10) - 100);
}

/* ---------------------------------------------------------------------------------------------- drained */

#define VOLUME                                                                                                         \
	"{\"kind\":\"PersistentVolume\",\"spec\":{\"nodeAffinity\":{\"required\":{\"nodeSelectorTerms\":[{"            \
	"\"matchExpressions\":[{\"key\":\"kubernetes.io/hostname\",\"operator\":\"In\",\"values\":[\"b\"]}]}]}}}}"
#define NODES(spec) "{\"kind\":\"NodeList\",\"items\":[" spec "]}"
#define CORDONED    "{\"metadata\":{\"name\":\"b\"},\"spec\":{\"unschedulable\":true}}"
#define FREE        "{\"metadata\":{\"name\":\"b\"},\"spec\":{}}"

#define ONLY_ITS_NODE "0/3 nodes are available: 1 node(s) were unschedulable" /* Kubernetes 1.30 */
#define ALL_NODES     ONLY_ITS_NODE ", 2 node(s) didn't match PersistentVolume's node affinity."

struct drained_case {
	const char *scheduler_says;
	const char *nodes; /* the answer to their list; NULL: it is refused */
	const char *says[2];
};

static const struct drained_case drained_cases[] = {
	{ ALL_NODES, NODES(CORDONED), { "its volume is on node b, which is cordoned", "kubectl uncordon b" } },
	{ ALL_NODES, NODES(FREE), { "its volume is on node b, which does not accept the pod", "get nodes" } },
	{ ALL_NODES,
	  NODES(""),
	  { "its volume is on a node that is no longer in the cluster", "kubectl consul replace consul-2 -n consul" } },
	{ ALL_NODES, NULL, { "its volume is on a node, or in a zone, that accepts no pods", "kubectl get nodes" } },
	{ ONLY_ITS_NODE, NODES(CORDONED), { "its volume is on node b, which is cordoned", "kubectl uncordon b" } },
	{ ONLY_ITS_NODE, NODES(""), { "no longer in the cluster", "kubectl consul replace consul-2 -n consul" } },
	{ "0/3 nodes are available: 1 Insufficient cpu.", NODES(FREE), { "enough free CPU", "describe nodes" } },
};

Test(nodes, a_pod_whose_volume_is_on_a_drained_node)
{
	for (size_t i = 0; i < ARRAY_SIZE(drained_cases); i++) {
		const struct drained_case *c = &drained_cases[i];
		const struct cluster_server servers[] = { { 0 }, { 0 }, { .unscheduled = c->scheduler_says } };
		const struct apiserver_route routes[] = {
			{ .path = "/api/v1/persistentvolumes/pv-2", .answer = { .body = VOLUME } },
			{ .path = "/api/v1/nodes",
			  .query = "kubernetes.io%2Fhostname%20in%20%28b%29",
			  .answer = { .status = c->nodes ? 200 : 403, .body = c->nodes ? c->nodes : "{}" } },
			{ 0 },
		};
		struct cluster_options options = { .servers = servers, .count = 3, .api = { .routes = routes } };
		_cleanup_result_ struct run_result result = { 0 };

		cli_run_with(&options, RUN_ARGV("health"), &result);
		cli_assert_verdict(&result, "DEGRADED", 3);
		for (size_t k = 0; k < ARRAY_SIZE(c->says); k++)
			cli_assert_says(&result, c->says[k]);
	}
}
