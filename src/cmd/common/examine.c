#include "cmd/common/examine.h"

#include "cmd/screen/health.h"
#include "util/clock.h"

/* examine_after_failure waits at most ANSWERS_MS for the servers to respond, and at most ALL_MS for the whole check. */
#define ANSWERS_MS ((int64_t)3 * 1000)
#define ALL_MS     ((int64_t)12 * 1000)

bool examine_after_failure(const struct cmd_context *context, struct consul_cluster *cluster, const struct err *failure)
{
	const struct health_screen_options options = { .program = context->program->name, .only_faults = true };
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_(assessment_release) struct assessment assessment = ASSESSMENT_INIT;
	_cleanup_err_ struct err ignored = ERR_INIT;
	_cleanup_buf_ struct buf out = BUF_TEXT;
	const int64_t deadline_ms = cluster->deadline_ms;
	bool is_known;

	if (failure->kind != ERR_TIMEOUT && failure->kind != ERR_FAILED)
		return false;
	cluster->deadline_ms = clock_monotonic_ms() + ALL_MS;
	is_known = cluster_observe(cluster, OBSERVE_FOR_HEALTH, ANSWERS_MS, &state, &ignored) == 0 &&
	           examine(cluster, &state, &assessment, &ignored) == 0;
	cluster->deadline_ms = deadline_ms;
	if (!is_known)
		return false;
	health_screen_verdict(&state, &assessment, &context->messages_term, &out);
	health_screen_findings(&assessment, &options, &context->messages_term, &out);
	fputs(buf_text(&out), context->messages);
	return true;
}
