/* One question for all that a plan takes away: what users have set, servers, and volumes. */
#include "cmd/common/confirm.h"

#include <inttypes.h>

#include "run.h"
#include "util/clock.h"

/* How long a question waits for its answer, when --timeout does not say. */
#define ANSWER_TIMEOUT_MS ((int64_t)300 * 1000)

/* As `scale` does. */
static void add_removal(struct deploy_run *run, const struct deploy_plan *plan, struct strv *points)
{
	const int64_t wanted = run->options->replicas, live = deploy_present_size(plan);

	if (!wanted || wanted >= live || run->options->yes)
		return;
	strv_addf(points,
	          "%" PRId64 " of the %" PRId64 " servers of statefulset.apps/%s will be removed. Their data is kept.",
	          live - wanted, live, plan->sets.items[0]);
	if (deploy_is_news(run, points->items[points->count - 1]))
		cmd_notify(run->context, "%s", points->items[points->count - 1]);
}

static int warn_of_removal(struct deploy_run *run, const struct deploy_plan *plan, struct err *err)
{
	const struct goal goal = { .kind = GOAL_SCALE, .replicas = run->options->replicas };
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;

	if (!goal.replicas || goal.replicas >= deploy_present_size(plan) || !confirm_is_possible(run->context))
		return 0;
	return deploy_observe(run, plan->sets.items[0], &state, err) < 0
	           ? -1
	           : deploy_warn_applications(run, &state, &goal, err);
}

bool deploy_is_agreed(const struct deploy_run *run, const struct strv *points)
{
	for (size_t i = 0; i < points->count; i++)
		if (!strv_contains(&run->agreed, points->items[i]))
			return false;
	return true;
}

int deploy_confirm_round(struct deploy_run *run, struct deploy_round *round, struct err *err)
{
	const int64_t timeout_ms = global_timeout_ms(run->context->global, ANSWER_TIMEOUT_MS);
	_cleanup_strv_ struct strv points = STRV_INIT;

	strv_add_all(&points, &round->plan.losses);
	add_removal(run, &round->plan, &points);
	if (confirm_is_possible(run->context)) /* a script only gets the warning */
		strv_add_all(&points, &run->upgrade.before);
	deploy_volume_points(&round->volumes, &points);
	if (deploy_is_agreed(run, &points))
		return 0;
	if (!run->options->yes && (warn_of_removal(run, &round->plan, err) < 0 ||
	                           confirm(run->context, clock_monotonic_ms() + timeout_ms, err) < 0))
		return -1;
	round->is_stale = !run->options->yes;
	for (size_t i = 0; i < points.count; i++)
		strv_add_once(&run->agreed, points.items[i]);
	return 0;
}
