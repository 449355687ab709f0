/* The requests that `health` sends to the API server, and what it reports if one of them fails. */
#include "sweep/scenario.h"

#include <fnmatch.h>

#include "util/json.h"

#define DEPLOY "deploy --image docker.io/hashicorp/consul:2.0.0"

TestSuite(health_requests, .timeout = 300);

static void deploy_as_in_benchmark(struct stage *stage)
{
	stage_run(stage, DEPLOY " --acls=false --no-backups");
}

static void deploy_with_defaults(struct stage *stage)
{
	stage_run(stage, DEPLOY " --replicas 1");
}

/* tests/bench/run counts the same requests: all except those for logs and tunnels. */
static void list_request(void *list, struct trial *trial, const struct apiserver_request *request,
                         struct http_answer *answer)
{
	(void)trial;
	(void)answer;
	if (request->pod || str_ends_with(request->path, "/log") || str_ends_with(request->path, "/portforward"))
		return;
	strv_addf(list, "%s?%s", request->path, request->query);
}

static struct strv requests_of_health(void (*prepare)(struct stage *stage))
{
	_cleanup_stage_ struct stage stage = stage_of(&(struct scenario){ .prepare = prepare });
	struct strv requests = STRV_INIT;
	_cleanup_trial_ struct trial trial =
	    stage_advance(&stage, "health", (struct trial_options){ .on_request = list_request, .context = &requests });

	cr_assert_eq(trial.result.exit_code, 0, "%s%s", trial.result.output, trial.result.error_output);
	strv_sort(&requests);
	return requests;
}

Test(health_requests, a_healthy_cluster_needs_one_request_for_each_object_or_list)
{
	static const char *const expected[] = {
		"*/configmaps/consul-ca?",
		"*/configmaps/consul-server?",
		"*/configmaps?*",
		"*/persistentvolumeclaims?*",
		"*/pods?*",
		"*/secrets/consul-gossip?",
		"*/secrets/consul-tls?",
		"*/serviceaccounts/consul?",
		"*/services?*",
		"*/statefulsets/consul?",
		"*/cronjobs?*",
		"*/leases/consul-kubectl-consul?",
		"*/networkpolicies?",
		"*/poddisruptionbudgets?",
	};
	_cleanup_strv_ struct strv requests = requests_of_health(deploy_as_in_benchmark);
	_cleanup_free_ char *all = strv_join(&requests, "\n", "\n");

	cr_assert_eq(requests.count, ARRAY_SIZE(expected), "%s", all);
	for (size_t i = 0; i < requests.count; i++)
		cr_expect_eq(fnmatch(expected[i], requests.items[i], 0), 0, "no %s in:\n%s", expected[i], all);
}

Test(health_requests, the_servers_and_the_snapshot_jobs_share_the_requests_for_their_objects)
{
	_cleanup_strv_ struct strv requests = requests_of_health(deploy_with_defaults);

	for (size_t i = 1; i < requests.count; i++)
		cr_expect_str_neq(requests.items[i - 1], requests.items[i]);
}

struct failure {
	char path[48];    /* A pattern. */
	char subject[64]; /* Its gap in notRead. */
	bool has_backups;
	bool is_incomplete;
};

static void fail_request(void *context, struct trial *trial, const struct apiserver_request *request,
                         struct http_answer *answer)
{
	(void)trial;
	if (fnmatch(context, request->path, 0) == 0)
		live_answer_text(answer, 500, "etcd is unavailable");
}

ParameterizedTestParameters(health_requests, a_failed_request_is_reported_as_not_read)
{
	static struct failure failures[] = {
		{ "*/jobs", "the snapshot jobs", .has_backups = true },
		{ "*/secrets/consul-snapshot", "the objects that the snapshot jobs need", .has_backups = true },
		{ "*/configmaps", "whether `uninstall` removed the snapshot schedule", .has_backups = false },
		{ "*/configmaps/consul-ca", "the CA in configmap/consul-ca", .is_incomplete = true },
	};

	return cr_make_param_array(struct failure, failures, ARRAY_SIZE(failures));
}

ParameterizedTest(struct failure *failure, health_requests, a_failed_request_is_reported_as_not_read)
{
	const struct scenario scenario = { .prepare =
		                               failure->has_backups ? deploy_with_defaults : deploy_as_in_benchmark };
	const struct trial_options hooks = { .on_request = fail_request, .context = failure->path };
	_cleanup_stage_ struct stage stage = stage_of(&scenario);
	_cleanup_trial_ struct trial trial = stage_advance(&stage, "health -o json", hooks);
	_cleanup_json_ cJSON *report = cJSON_Parse(trial.result.output);

	cr_assert_not_null(json_find(json_get(report, "notRead"), "subject", failure->subject), "%s%s",
	                   trial.result.output, trial.result.error_output);
	cr_assert_eq(trial.result.exit_code != 0, failure->is_incomplete, "%s", trial.result.output);
}
