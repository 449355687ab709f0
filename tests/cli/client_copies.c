/* A rotation of the CA reaches the clients' copies, also for a user who may list Secrets in only one namespace. */
#include "sweep/scenario.h"

#include <fnmatch.h>

TestSuite(client_copies, .timeout = 300);

static void with_local_application(struct stage *stage)
{
	stage_run(stage, "deploy --image docker.io/hashicorp/consul:2.0.0 --replicas 1 --no-backups");
	stage_run(stage, "client app web");
}

static const struct scenario rotation = { .prepare = with_local_application, .command = "rotate ca --pause=false" };

static void restrict_lists(void *context, struct trial *trial, const struct apiserver_request *request,
                           struct http_answer *answer)
{
	const bool *fails_locally = context;

	(void)trial;
	if (!str_equal(request->method, "GET"))
		return;
	if (str_equal(request->path, "/api/v1/secrets"))
		live_answer_text(answer, 403, STATUS_FAILURE(403, "Forbidden", "secrets is forbidden"));
	else if (*fails_locally && str_ends_with(request->path, "/secrets"))
		live_answer_text(answer, 500, "etcd is unavailable");
}

static bool has_change(const struct trial *trial, const char *pattern)
{
	ARRAY_FOR_EACH (change, trial->changes.items, trial->changes.count)
		if (fnmatch(pattern, *change, 0) == 0)
			return true;
	return false;
}

static struct trial rotate(const struct stage *stage, bool fails_locally)
{
	return trial_run(stage, &rotation,
	                 (struct trial_options){ .on_request = restrict_lists, .context = &fails_locally });
}

Test(client_copies, the_copies_in_the_servers_namespace_are_updated)
{
	_cleanup_stage_ struct stage stage = stage_of(&rotation);
	_cleanup_trial_ struct trial trial = rotate(&stage, false);

	cr_assert_eq(trial.result.exit_code, 0, "%s%s", trial.result.output, trial.result.error_output);
	cr_assert(has_change(&trial, "+ */secrets/*web* data ca.crt *"));
	cr_assert(has_change(&trial, "+ certificates consul-0 certificate *"));
}

Test(client_copies, the_servers_keep_their_certificate_if_that_list_fails)
{
	_cleanup_stage_ struct stage stage = stage_of(&rotation);
	_cleanup_trial_ struct trial trial = rotate(&stage, true);

	cr_assert_neq(trial.result.exit_code, 0, "%s%s", trial.result.output, trial.result.error_output);
	cr_assert_not(has_change(&trial, "+ certificates consul-0 certificate *"));
}
