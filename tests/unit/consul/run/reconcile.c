/* consul/run/reconcile.h: the loop in a world that follows a script. */
#include <criterion/criterion.h>

#include "act_script.h"
#include "util/mem.h"
#include "util/str.h"

/* --------------------------------------------------------------------------------------- the way */

Test(act, nothing_to_do)
{
	struct script script = SCRIPT(SCENES(SCENE(three, FOREVER)));

	script_expect(&script, REAP, "done", 0, NULL);
	cr_expect_eq(script.looks, 1);
	cr_expect_eq(script.keeps, 1);
	cr_expect_eq(script.now_ms, 0);
	cr_expect_str_eq(buf_text(&script.log), "");
	buf_release(&script.log);
}

Test(act, up_step_by_step)
{
	struct script script =
	    SCRIPT(SCENES(SCENE(three, UNTIL_ORDER), SCENE(fourth_has_no_pod, 500), SCENE(fourth_does_not_vote, 10000),
	                  SCENE(four, UNTIL_ORDER), SCENE(five, FOREVER)));

	script_expect(&script, SCALE(5), "done", 2, NULL);
	cr_expect_eq(script.keeps, script.looks + script.orders, "before every look and every change");
	CHECK_LOG(&script, "0 step 1: replicas 3 -> 4: consul-3 joins", "0 order 4",
	          "500 wait: consul-3: pod not created yet", "1000 wait: consul-3: joined, not voting yet",
	          "11000 done 1 after 11000: replicas 3 -> 4: consul-3 joins",
	          "11000 step 2: replicas 4 -> 5: consul-4 joins", "11000 order 5",
	          "11500 done 2 after 500: replicas 4 -> 5: consul-4 joins");
}

Test(act, down_with_what_is_left_of_it)
{
	struct script script =
	    SCRIPT(SCENES(SCENE(four, UNTIL_ORDER), SCENE(fourth_stops, 3000), SCENE(three_and_one_failed, UNTIL_ORDER),
	                  SCENE(three_and_one_left, FOREVER)));

	script_expect(&script, SCALE(3), "done", 2, NULL);
	CHECK_LOG(&script, "0 step 1: replicas 4 -> 3: consul-3 leaves and stops", "0 order 3",
	          "500 wait: consul-3: stopping", "3500 done 1 after 3500: *",
	          "3500 step 2: force-leave consul-3 (10.0.0.13), which has failed", "3500 order force-leave consul-3",
	          "3500 done 2 after 0: *");
}

/* Its node has another name, by which nobody would know it once its pod is gone. */
Test(act, what_is_left_of_a_server_of_another_name)
{
	struct script script = SCRIPT(SCENES(SCENE(four_and_one_of_another_name, UNTIL_ORDER),
	                                     SCENE(three_and_one_of_another_name, UNTIL_ORDER), SCENE(three, FOREVER)));

	script_expect(&script, SCALE(3), "done", 2, NULL);
	CHECK_LOG(&script, "0 step 1: replicas 4 -> 3: consul-3 is dead", "0 order 3", "500 done 1 *",
	          "500 step 2: force-leave node-d *", "500 order force-leave node-d", "500 done 2 *");
}

Test(act, claims_are_deleted)
{
	struct script script = SCRIPT(SCENES(SCENE(three_and_a_claim, UNTIL_ORDER), SCENE(three, FOREVER)));

	script_expect(&script, SCALE(3, .delete_claims = true), "done", 1, NULL);
	CHECK_LOG(&script, "0 step 1: delete PVC data-consul-3 (60m old)", "0 order delete data-consul-3",
	          "0 done 1 after 0: *");
}

/* ------------------------------------------------------------------------------- answers that fail */

/* It was not done, and the next look asks for something else: nobody claims that it was. */
Test(act, a_step_without_effect_is_not_reported_as_done)
{
	struct script script = SCRIPT(SCENES(SCENE(four, 1), SCENE(four_led_by_the_last, 2000),
	                                     SCENE(four, UNTIL_ORDER), SCENE(three_and_one_left, FOREVER)),
	                              ANSWERS({ ERR_UNREACHABLE, false }));

	script_expect(&script, SCALE(3), "done", 2, NULL);
	CHECK_LOG(&script, "0 step 1: replicas 4 -> 3: consul-3 leaves and stops", "0 order 3", "0 note: *: no luck",
	          "500 note: replicas 4 -> 3: consul-3 leaves and stops: this step had no visible effect, and the plan "
	          "no longer includes it",
	          "500 step 1: consul-3 transfers leadership", "500 order transfer-leader id-0", "500 wait: *",
	          "2500 done 1 after 2000: consul-3 transfers leadership", "2500 step 2: replicas 4 -> 3: *",
	          "2500 order 3", "3000 done 2 *");
}

Test(act, a_server_that_dies_before_it_left_has_not_left)
{
	struct script script = SCRIPT(
	    SCENES(SCENE(four_of_others, 1), SCENE(four_and_one_of_another_name, UNTIL_ORDER), SCENE(three, FOREVER)),
	    ANSWERS({ ERR_UNREACHABLE, false }));

	script_expect(&script, SCALE(3), "done", 1, NULL);
	CHECK_LOG(&script, "0 step 1: consul-3 leaves Consul", "0 order leave consul-3", "0 note: *: no luck",
	          "500 note: consul-3 leaves Consul: this step had no visible effect, *", "500 step 1: *is dead",
	          "500 order 3", "1000 done 1 *");
}

/* An object that changes all the time is tried at every look, told of once, and given up like a step without effect. */
Test(act, endless_conflicts_end_the_run)
{
	struct answer conflicts[1000];
	struct script script = SCRIPT(SCENES(SCENE(three, FOREVER)));

	for (size_t i = 0; i < ARRAY_SIZE(conflicts); i++)
		conflicts[i] = (struct answer){ .kind = ERR_CONFLICT };
	script.answers = conflicts;
	script.answer_count = ARRAY_SIZE(conflicts);
	script_expect(&script, SCALE(5),
	              "conflict: replicas 3 -> 4: consul-3 joins: the change could not be applied, because another "
	              "user or program kept modifying the object for 3m*",
	              0, "replicas 3 -> 4: *");
	cr_expect_eq(script.now_ms, RECONCILE_STEP_MS);
	cr_expect_eq(script.orders, RECONCILE_STEP_MS / RECONCILE_INTERVAL_MS);
	cr_assert_not_null(strstr(buf_text(&script.log), "\n2000 note: replicas 3 -> 4: consul-3 joins: no luck"));
	cr_expect_null(strstr(strstr(buf_text(&script.log), "note") + 1, "note"));
	buf_release(&script.log);
}

/* Once the object is as it was, what gets lost is given its time: told again after 4 s, not at every look. */
Test(act, a_conflict_is_forgotten_when_it_is_over)
{
	struct script script =
	    SCRIPT(SCENES(SCENE(three, UNTIL_ORDER), SCENE(four, FOREVER)),
	           ANSWERS({ ERR_CONFLICT, false }, { ERR_TIMEOUT, false }, { ERR_CONFLICT, false }));

	script_expect(&script, SCALE(4, .force = true), "done", 1, NULL);
	CHECK_LOG(&script, "0 step 1: *", "0 order 4", "500 order 4", "500 note: *",
	          "1000 wait: the step has not taken effect yet: *", "4500 order 4", "5000 order 4", "5500 done 1 *");
}

/* It was done, and nobody heard so: the next look shows it. */
Test(act, a_lost_answer_is_no_failure)
{
	static const enum err_kind kinds[] = { ERR_TIMEOUT, ERR_UNREACHABLE, ERR_PROTOCOL, ERR_UNAVAILABLE };

	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
		struct script script =
		    SCRIPT(SCENES(SCENE(three, UNTIL_ORDER), SCENE(four, FOREVER)), ANSWERS({ kinds[i], true }));

		script_expect(&script, SCALE(4, .force = true), "done", 1, NULL);
		CHECK_LOG(&script, "0 step 1: replicas 3 -> 4: consul-3 joins", "0 order 4",
		          "0 note: replicas 3 -> 4: consul-3 joins: no luck", "500 done 1 after 500: *");
	}
}

/* It was not done: the step is done again, and is one step all the same. The same failure is told once. */
Test(act, a_lost_order_is_repeated)
{
	struct script script = SCRIPT(SCENES(SCENE(three, UNTIL_ORDER), SCENE(four, FOREVER)),
	                              ANSWERS({ ERR_UNREACHABLE, false }, { ERR_TIMEOUT, false }));

	script_expect(&script, SCALE(4, .force = true), "done", 1, NULL);
	CHECK_LOG(&script, "0 step 1: *", "0 order 4", "0 note: *: no luck",
	          "500 wait: the step has not taken effect yet: replicas 3 -> 4: consul-3 joins", "4000 order 4",
	          "8000 order 4", "8500 done 1 after 8500: *");
}

/* The object was another by then, though not in what matters: looked at again, and done as it is now. */
Test(act, a_single_conflict_is_retried_silently_after_a_new_observation)
{
	struct script script =
	    SCRIPT(SCENES(SCENE(three, UNTIL_ORDER), SCENE(four, FOREVER)), ANSWERS({ ERR_CONFLICT, false }));

	script_expect(&script, SCALE(4, .force = true), "done", 1, NULL);
	CHECK_LOG(&script, "0 step 1: replicas 3 -> 4: consul-3 joins", "0 order 4", "500 order 4",
	          "1000 done 1 after 1000: *");
}

static void three_of_argo(struct cluster_state *snapshot)
{
	three(snapshot);
	snapshot->owner =
	    (struct owner){ .kind = OWNER_ARGO, .title = xstrdup("Argo CD application shop"), .has_replicas = true };
}

Test(act, an_owner_that_sets_the_change_back_is_named)
{
	struct script scale =
	    SCRIPT(SCENES(SCENE(three, UNTIL_ORDER), SCENE(fourth_has_no_pod, 2000), SCENE(three_of_argo, FOREVER)));
	struct script restart = SCRIPT(SCENES(SCENE(three_of_argo, FOREVER)));

	script_expect(&scale, SCALE(5),
	              "conflict: Argo CD application shop changed the replicas * from 4 to 3 *remove "
	              "spec.syncPolicy.automated from it*",
	              0, "replicas 3 -> 4: *");
	buf_release(&scale.log);
	script_expect(&restart, &(struct goal){ .kind = GOAL_ROLLOUT, .held_revision = "new" },
	              "conflict: the pod template * was reverted *Argo CD application shop*", 0, NULL);
	buf_release(&restart.log);
}

Test(act, another_user_changes_the_replicas)
{
	struct script before =
	    SCRIPT(SCENES(SCENE(three, UNTIL_ORDER), SCENE(five, FOREVER)), ANSWERS({ ERR_CONFLICT, true }));
	struct script after =
	    SCRIPT(SCENES(SCENE(three, UNTIL_ORDER), SCENE(fourth_has_no_pod, 2000), SCENE(five, FOREVER)));
	struct script open =
	    SCRIPT(SCENES(SCENE(three, UNTIL_ORDER), SCENE(five, FOREVER)), ANSWERS({ ERR_TIMEOUT, true }));

	script_expect(&before, SCALE(4, .force = true),
	              "conflict: another user or program changed the replicas of statefulset \"consul\" from 3 to 5 "
	              "*agree on the number first",
	              0, "replicas 3 -> 4: *");
	buf_release(&before.log);
	script_expect(&after, SCALE(7), "conflict: another user* from 4 to 5 *", 0, "replicas 3 -> 4: *");
	buf_release(&after.log);
	/* An answer that got lost does not excuse another number than ours. */
	script_expect(&open, SCALE(5), "conflict: another user* from 3 to 5 *", 0, "replicas 3 -> 4: *");
	buf_release(&open.log);
}

/* A 409 to an order that was carried out before, its answer lost: nobody else was it. */
Test(act, a_conflict_with_the_own_order_is_none)
{
	struct script script =
	    SCRIPT(SCENES(SCENE(three, UNTIL_ORDER), SCENE(four, FOREVER)), ANSWERS({ ERR_CONFLICT, true }));

	script_expect(&script, SCALE(4, .force = true), "done", 1, NULL);
	CHECK_LOG(&script, "0 step 1: *", "0 order 4", "500 done 1 after 500: *");
}

/* Reap has no number in mind. */
Test(act, reap_does_not_mind_the_replicas)
{
	struct script script = SCRIPT(SCENES(SCENE(three_and_one_failed, UNTIL_ORDER), SCENE(five, FOREVER)));

	script_expect(&script, REAP, "done", 1, NULL);
	buf_release(&script.log);
}

Test(act, a_server_that_is_already_gone_is_fine)
{
	struct script script =
	    SCRIPT(SCENES(SCENE(three_and_one_failed, UNTIL_ORDER), SCENE(three_and_one_left, FOREVER)),
	           ANSWERS({ ERR_NOT_FOUND, true }));

	script_expect(&script, REAP, "done", 1, NULL);
	CHECK_LOG(&script, "0 step 1: *", "0 order force-leave consul-3", "500 done 1 after 500: *");
}

/* ------------------------------------------------------------------------ refused for good, by others */

Test(act, a_missing_permission_ends_the_run)
{
	struct script script = SCRIPT(SCENES(SCENE(three, FOREVER)), ANSWERS({ ERR_FORBIDDEN, false }));
	struct script claim = SCRIPT(SCENES(SCENE(three_and_a_claim, FOREVER)), ANSWERS({ ERR_FORBIDDEN, false }));
	struct script reap = SCRIPT(SCENES(SCENE(three_and_one_failed, FOREVER)), ANSWERS({ ERR_FAILED, false }));

	script_expect(&script, SCALE(5), "forbidden: replicas 3 -> 4: consul-3 joins: no luck", 0, NULL);
	buf_release(&script.log);
	script_expect(&claim, SCALE(3, .delete_claims = true), "forbidden: delete PVC data-consul-3 (60m old): no luck",
	              0, NULL);
	buf_release(&claim.log);
	script_expect(&reap, REAP, "failed: force-leave consul-3 (10.0.0.13), which has failed: no luck", 0, NULL);
	buf_release(&reap.log);
}

Test(act, it_continues_without_a_leave)
{
	struct script script = SCRIPT(
	    SCENES(SCENE(four_of_others, 1), SCENE(four_of_others, UNTIL_ORDER), SCENE(three_and_one_left, FOREVER)),
	    ANSWERS({ ERR_FORBIDDEN, false }));

	script_expect(&script, SCALE(3), "done", 1, NULL);
	CHECK_LOG(&script, "0 step 1: consul-3 leaves Consul", "0 order leave consul-3",
	          "0 note: consul-3 leaves Consul: no luck",
	          "500 step 1: replicas 4 -> 3: consul-3 stops (it cannot leave)", "500 order 3",
	          "1000 done 1 after 500: *");
}

Test(act, it_continues_without_a_new_leader)
{
	struct script script = SCRIPT(SCENES(SCENE(four_led_by_the_last, 1), SCENE(four_led_by_the_last, UNTIL_ORDER),
	                                     SCENE(three_and_one_left, FOREVER)),
	                              ANSWERS({ ERR_NOT_FOUND, false }));

	script_expect(&script, SCALE(3), "done", 1, NULL);
	CHECK_LOG(&script, "0 step 1: consul-3 transfers leadership", "0 order transfer-leader id-0",
	          "0 note: consul-3 transfers leadership: no luck",
	          "500 step 1: replicas 4 -> 3: consul-3 leaves and stops", "500 order 3", "1000 done 1 after 500: *");
}

static void three_with_silent_autopilot(struct cluster_state *snapshot)
{
	three(snapshot);
	snapshot->autopilot.known = false;
	err_set(&snapshot->autopilot.err, ERR_TIMEOUT, "no answer");
}

Test(act, a_missed_answer_does_not_leave_min_quorum_out)
{
	struct script script =
	    SCRIPT(SCENES(SCENE(four, UNTIL_ORDER), SCENE(three_with_silent_autopilot, 1000),
	                  SCENE(three_with_old_minimum, UNTIL_ORDER), SCENE(three_with_minimum, FOREVER)));

	script_expect(&script, SCALE(3), "done", 2, NULL);
	CHECK_LOG(&script, "0 step 1: replicas 4 -> 3: *", "0 order 3",
	          "500 wait: autopilot's settings cannot be read yet", "1500 done 1 *",
	          "1500 step 2: autopilot's min_quorum 3 -> 2", "1500 order min-quorum 2", "1500 done 2 *");
}

Test(act, it_says_when_min_quorum_was_not_checked)
{
	struct script script = SCRIPT(SCENES(SCENE(three_with_silent_autopilot, FOREVER)));

	script_expect(&script, SCALE(3), "done", 0, NULL);
	CHECK_LOG(&script, "0 wait: autopilot's settings cannot be read yet",
	          "15000 note: min_quorum was not checked, because autopilot's settings cannot be read: no answer");
}

Test(act, it_continues_without_min_quorum)
{
	struct script script =
	    SCRIPT(SCENES(SCENE(three_with_old_minimum, FOREVER)), ANSWERS({ ERR_FORBIDDEN, false }));
	struct script conflict =
	    SCRIPT(SCENES(SCENE(three_with_old_minimum, UNTIL_ORDER), SCENE(three_with_minimum, FOREVER)),
	           ANSWERS({ ERR_CONFLICT, false }));

	script_expect(&script, SCALE(3), "done", 0, NULL);
	CHECK_LOG(&script, "0 step 1: autopilot's min_quorum 3 -> 2", "0 order min-quorum 2",
	          "0 note: autopilot's min_quorum 3 -> 2: no luck");
	script_expect(&conflict, SCALE(3), "done", 1, NULL);
	CHECK_LOG(&conflict, "0 step 1: *", "0 order min-quorum 2", "500 order min-quorum 2",
	          "500 done 1 after 500: *");
}

/* ------------------------------------------------------------------------------------- no effect */

Test(act, min_quorum_without_effect_is_given_up)
{
	struct script script = SCRIPT(SCENES(SCENE(three_with_old_minimum, FOREVER)));

	script_expect(&script, SCALE(3), "done", 0, NULL);
	CHECK_LOG(&script, "0 step 1: *", "0 order min-quorum 2", "0 wait: *", "4000 order min-quorum 2",
	          "8000 order min-quorum 2", "12000 order min-quorum 2",
	          "15000 note: *this step had no effect; continuing without it");
}

/* Told, and told again, and gone on without. */
Test(act, a_leave_without_effect_is_given_up)
{
	struct script script = SCRIPT(SCENES(SCENE(four_of_others, 60001), SCENE(four_of_others, UNTIL_ORDER),
	                                     SCENE(three_and_one_left, FOREVER)),
	                              ANSWERS({ ERR_TIMEOUT, false }));

	script_expect(&script, SCALE(3), "done", 1, NULL);
	CHECK_LOG(&script, "0 step 1: consul-3 leaves Consul", "0 order leave consul-3", "0 note: *: no luck",
	          "500 wait: the step has not taken effect yet: consul-3 leaves Consul", "20000 order leave consul-3",
	          "40000 order leave consul-3",
	          "60000 note: consul-3 leaves Consul: this step had no effect; continuing without it",
	          "60500 step 1: replicas 4 -> 3: consul-3 stops (it cannot leave)", "60500 order 3",
	          "61000 done 1 after 500: *");
}

Test(act, a_leave_that_is_answered_late_has_its_effect)
{
	struct script script = SCRIPT(SCENES(SCENE(four_of_others, 7000), SCENE(fourth_has_left, UNTIL_ORDER),
	                                     SCENE(three_and_one_left, FOREVER)),
	                              ANSWERS({ ERR_TIMEOUT, true }));

	script_expect(&script, SCALE(3), "done", 2, NULL);
	CHECK_LOG(&script, "0 step 1: consul-3 leaves Consul", "0 order leave consul-3", "0 note: *", "500 wait: *",
	          "7000 done 1 after 7000: consul-3 leaves Consul", "7000 step 2: replicas 4 -> 3: consul-3 stops",
	          "7000 order 3", "7500 done 2 after 500: *");
}

Test(act, a_transfer_without_effect_is_given_up)
{
	struct script script =
	    SCRIPT(SCENES(SCENE(four_led_by_the_last, 15001), SCENE(four_led_by_the_last, UNTIL_ORDER),
	                  SCENE(three_and_one_left, FOREVER)));

	script_expect(&script, SCALE(3), "done", 1, NULL);
	CHECK_LOG(&script, "0 step 1: consul-3 transfers leadership", "0 order transfer-leader id-0",
	          "0 wait: the step has not taken effect yet: consul-3 transfers leadership",
	          "5000 order transfer-leader id-0", "10000 order transfer-leader id-0",
	          "15000 note: *: this step had no effect; continuing without it",
	          "15500 step 1: replicas 4 -> 3: consul-3 leaves and stops", "15500 order 3",
	          "16000 done 1 after 500: *");
}

Test(act, a_step_without_effect_times_out)
{
	struct script script = SCRIPT(SCENES(SCENE(three_and_one_failed, FOREVER)));

	script_expect(&script, REAP, "timeout: force-leave consul-3 (10.0.0.13), which has failed: no effect after 3m*",
	              0, "force-leave consul-3 *");
	cr_expect_eq(script.now_ms, RECONCILE_STEP_MS);
	cr_expect_eq(script.orders, RECONCILE_STEP_MS / 4000);
	buf_release(&script.log);
}
