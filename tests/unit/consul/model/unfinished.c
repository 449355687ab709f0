/* The records of unfinished changes, including those of earlier releases, and what may run beside them. */
#include "consul/model/unfinished.h"

#include <criterion/criterion.h>

#include "../sample.h"
#include "consul/model/labels.h"
#include "util/mem.h"
#include "util/str.h"

static struct unfinished_changes changes_with(const char *annotation, const char *value)
{
	_cleanup_json_ cJSON *set = json_object(
	    "metadata", json_object("annotations", json_object(annotation, json_string(value), NULL), NULL), NULL);

	return unfinished_changes_of(set);
}

static struct unfinished_change ca_with(const char *mark)
{
	return changes_with(MANIFEST_ANNOTATION_ROTATES_CERTS, mark).of[UNFINISHED_CA];
}

static enum unfinished_answer answer_to(struct unfinished_change change, enum requested_change kind)
{
	return unfinished_decide(&change, &(struct change_request){ .kind = kind });
}

static void expect_resumed_by(struct unfinished_change change, const char *expected)
{
	_cleanup_free_ char *arguments = unfinished_resume_arguments(&change);

	cr_expect_str_eq(arguments, expected);
}

static struct unfinished_change recorded_ca(enum tristate wants_pause, bool has_own_ca)
{
	const struct unfinished_change intent = { .kind = UNFINISHED_CA,
		                                  .phase = UNFINISHED_STARTED,
		                                  .wants_pause = wants_pause,
		                                  .goal = { .has_own_ca = has_own_ca, .replaced_ca = "ab12" } };
	_cleanup_free_ char *mark = unfinished_rotation_mark(&intent);

	return ca_with(mark);
}

Test(unfinished, a_statefulset_without_records_refuses_nothing)
{
	const struct unfinished_changes changes = unfinished_changes_of(NULL);

	for (enum requested_change kind = REQUESTED_DEPLOY; kind <= REQUESTED_CHART_UPGRADE; kind++)
		cr_expect_null(unfinished_obstacle(&changes, &(struct change_request){ .kind = kind }));
}

Test(unfinished, a_requested_pause_is_reached_whichever_command_follows)
{
	const struct unfinished_change change = recorded_ca(TRISTATE_YES, false);

	cr_expect_str_eq(change.goal.replaced_ca, "ab12");
	cr_expect_eq(answer_to(change, REQUESTED_CA), UNFINISHED_CONTINUE_TO_PAUSE);
	cr_expect_eq(answer_to(change, REQUESTED_CERTIFICATE), UNFINISHED_REFUSE);
	cr_expect_eq(answer_to(change, REQUESTED_RENEWAL), UNFINISHED_REFUSE);
	cr_expect_eq(answer_to(change, REQUESTED_CHART_UPGRADE), UNFINISHED_REFUSE);
	cr_expect_eq(answer_to(change, REQUESTED_SERVERS), UNFINISHED_RUN_BESIDE);
	cr_expect_eq(answer_to(change, REQUESTED_GOSSIP_KEY), UNFINISHED_RUN_BESIDE);
	cr_expect_eq(
	    unfinished_decide(&change, &(struct change_request){ .kind = REQUESTED_CA, .forbids_pause = true }),
	    UNFINISHED_CONTINUE);
	expect_resumed_by(change, "rotate ca --pause");
}

Test(unfinished, a_rotation_without_a_pause_is_resumed_without_one)
{
	const struct unfinished_change change = recorded_ca(TRISTATE_NO, true);

	cr_expect_eq(answer_to(change, REQUESTED_CA), UNFINISHED_CONTINUE);
	cr_expect_eq(answer_to(change, REQUESTED_CERTIFICATE), UNFINISHED_CONTINUE);
	expect_resumed_by(change, "rotate ca --tls-ca-cert CA-FILE --tls-ca-key CA-KEY-FILE");
}

Test(unfinished, a_record_without_an_intent_may_owe_a_pause)
{
	cr_expect_eq(answer_to(ca_with("ca"), REQUESTED_CA), UNFINISHED_CONTINUE_TO_PAUSE);
	cr_expect_eq(answer_to(ca_with("{\"replaces\":\"ab12\"}"), REQUESTED_CA), UNFINISHED_CONTINUE_TO_PAUSE);
}

Test(unfinished, only_rotate_ca_ends_a_pause)
{
	const struct unfinished_changes changes = changes_with(MANIFEST_ANNOTATION_ROTATES_CERTS, "paused");
	_cleanup_err_ struct err err = ERR_INIT;

	cr_expect_eq(answer_to(changes.of[UNFINISHED_CA], REQUESTED_CA), UNFINISHED_CONTINUE);
	cr_assert_eq(unfinished_check(&changes, &(struct change_request){ .kind = REQUESTED_CERTIFICATE }, "renew",
	                              (struct command_target){ .namespace_name = "ns" }, &err),
	             -1);
	cr_expect_eq(err.kind, ERR_REFUSED);
	cr_expect_str_eq(err.message, "cannot renew: a rotation of the CA is paused");
	cr_expect(str_ends_with(err.hint, "kubectl consul rotate ca -n ns"), "%s", err.hint);
}

Test(unfinished, a_machine_waits_for_the_new_gossip_key)
{
	const struct unfinished_change change =
	    changes_with(MANIFEST_ANNOTATION_ROTATES_GOSSIP_KEY, "true").of[UNFINISHED_GOSSIP_KEY];

	cr_expect_eq(answer_to(change, REQUESTED_MACHINE), UNFINISHED_REFUSE);
	cr_expect_eq(answer_to(change, REQUESTED_CA), UNFINISHED_RUN_BESIDE);
	expect_resumed_by(change, "rotate gossip-key");
}

Test(unfinished, no_server_is_restarted_while_the_followers_lack_their_tokens)
{
	struct unfinished_change change = { .kind = UNFINISHED_TOKENS,
		                            .phase = UNFINISHED_STARTED,
		                            .blocks_servers = true };

	cr_expect_eq(answer_to(change, REQUESTED_SERVERS), UNFINISHED_REFUSE);
	cr_expect_eq(answer_to(change, REQUESTED_DEPLOY), UNFINISHED_CONTINUE);
	expect_resumed_by(change, "deploy");
	change.lacks_management_token = true;
	cr_expect_eq(answer_to(change, REQUESTED_GOSSIP_KEY), UNFINISHED_REFUSE);
	expect_resumed_by(change, "deploy");
	change.blocks_servers = false;
	expect_resumed_by(change, "deploy --reset-acls");
}

/* After a recovery, the empty servers have run for a long time, but have only just become voters. */
Test(unfinished, followers_are_not_stuck_while_the_leader_has_only_just_started)
{
	struct cluster_state state = CLUSTER_STATE_INIT;

	sample_init(&state, 3);
	replace_string(&state.set.managed_by, xstrdup(MANIFEST_MANAGED_BY));
	strv_addf(&state.set.secrets, "%s-acl", state.set.name);
	state.servers[1].pod.ready = state.servers[2].pod.ready = false;
	unfinished_observe_tokens(&state);
	cr_expect(state.unfinished.of[UNFINISHED_TOKENS].blocks_servers);
	state.servers[0].pod.containers->started_at = state.taken_at - 40;
	unfinished_observe_tokens(&state);
	cr_expect(!unfinished_has(&state.unfinished, UNFINISHED_TOKENS));
	cluster_state_release(&state);
}
