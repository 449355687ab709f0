#include "rotate_tokens.h"

#include "cmd/common/ca_notes.h"
#include "util/clock.h"
#include "util/format.h"

#define REMAINING_STEPS "these clients may still use their old tokens; follow these steps in order:"

static void print_chart(const struct cmd_context *context, const struct token_round *round)
{
	_cleanup_strv_ struct strv lines = STRV_INIT;

	token_rotation_list_chart(&round->state, &round->facts, &lines);
	ca_notes_print(context, "these tokens belong to HashiCorp's chart, and are not rotated:", &lines);
}

void rotate_tokens_print_plan(const struct cmd_context *context, const struct token_round *round)
{
	const struct token_rotation_plan *plan = &round->plan;
	_cleanup_free_ char *heading =
	    xasprintf("%s/%s: %s", round->state.namespace_name, round->state.set.name,
	              plan->is_resumed ? "the unfinished rotation of these tokens would continue:"
	                               : "these tokens would be replaced, and then revoked:");

	ca_notes_print(context, heading, &plan->replaced);
	if (plan->replaced.count == 0)
		cmd_print(context, "%s/%s: no token would be replaced", round->state.namespace_name,
		          round->state.set.name);
	ca_notes_print(
	    context,
	    plan->follows_pause ? REMAINING_STEPS : "you would have to follow these steps in order:", &plan->steps);
	print_chart(context, round);
	if (plan->pauses)
		cmd_print(context, "the rotation would pause before it revokes the clients' old tokens");
}

static void print_managers(const struct cmd_context *context, const struct token_round *round,
                           const struct access *access)
{
	const bool has_own = token_scope_has_servers(&round->state);
	_cleanup_strv_ struct strv lines = STRV_INIT;
	_cleanup_free_ char *command = printed_text(cluster_state_target(&round->state),
	                                            "kubectl consul exec {set} -- acl token delete -id ACCESSOR-ID");

	token_rotation_list_managers(&round->facts, &round->holders, has_own ? access->found : NULL, &lines);
	if (lines.count == 0) {
		cmd_print(context, "management tokens that others created: none");
		return;
	}
	ca_notes_print(context, "these management tokens were not rotated, and can read all other tokens:", &lines);
	if (!has_own)
		return;
	cmd_print(context, "to lock out the holder of such a token, delete it, and then rotate the tokens again:");
	cmd_print(context, "  %s", command);
}

static void print_resumed(const struct cmd_context *context, const struct token_round *round)
{
	const int64_t paused_at = round->plan.intent.goal.paused_at;
	_cleanup_free_ char *time = clock_format_time_and_age(paused_at, round->state.taken_at);

	if (round->plan.follows_pause)
		cmd_print(context,
		          "the new tokens have existed since %s; to lock out a user who could read them "
		          "after that, rotate them again",
		          time);
}

void rotate_tokens_print_result(const struct cmd_context *context, const struct token_round *round,
                                const struct access *access)
{
	const struct token_rotation_plan *plan = &round->plan;

	if (round->refused > 0)
		cmd_print(context,
		          "%zu old token%s revoked, and Consul refuses %s; client agents can accept a revoked token "
		          "until their cache expires, by default for 30 seconds",
		          round->refused, round->refused == 1 ? " was" : "s were",
		          round->refused == 1 ? "it" : "each of them");
	if (round->is_paused) {
		cmd_print(context, "paused: the clients' new tokens are ready, and their old tokens are still valid");
		ca_notes_print(context,
		               "to give the clients their new tokens, follow these steps in order:", &plan->steps);
		return;
	}
	ca_notes_print(context,
	               plan->follows_pause ? REMAINING_STEPS
	                                   : "to give the clients their new tokens, follow these steps now, in order:",
	               &plan->steps);
	print_resumed(context, round);
	print_chart(context, round);
	print_managers(context, round, access);
}
