/* tasks/recover/recovery.h: what an interrupted recovery has left to do when there is a leader. */
#include <string.h>

#include <criterion/criterion.h>

#include "recovery_scene.h"
#include "util/mem.h"

TestSuite(recovery_led, .fini = outage_end);

Test(recovery_led, a_file_that_waits)
{
	recovery_scene_begin(&outage, 3);
	sample_lead(&outage.snapshot, 0);
	outage.remains[2].peers_waiting = true;
	free(recovery_scene_judge(&outage));
	cr_expect_eq(outage.recovery.kind, RECOVERY_TIDY);
	cr_expect_null(outage.recovery.peers_json);
	cr_expect_not(outage.recovery.is_transient);
}

/* consul-0 leads with a peers.json of 0, 1 and 2, which consul-2 did not get. */
static void begin(struct recovery_scene *scene)
{
	recovery_scene_begin(scene, 3);
	for (size_t i = 0; i < 3; i++)
		recovery_scene_peers(scene, i, i == 2 ? "01234" : "012");
	sample_lead(&scene->snapshot, 0);
}

Test(recovery_led, a_server_without_the_leaders_peers_gets_them)
{
	for (int waiting = 0; waiting < 2; waiting++) {
		struct recovery_scene scene;

		begin(&scene);
		scene.remains[2].peers_waiting = waiting;
		scene.remains[1].peers_waiting = waiting;
		free(recovery_scene_judge(&scene));
		cr_assert_eq(scene.recovery.kind, RECOVERY_TIDY, "%s", scene.recovery.text);
		cr_expect(scene.recovery.is_transient, "the leader may just be about to tell it");
		cr_expect_str_eq(scene.recovery.peers_json,
		                 "[{\"id\":\"id-0\",\"address\":\"10.0.0.10:8300\",\"non_voter\":false},"
		                 "{\"id\":\"id-1\",\"address\":\"10.0.0.11:8300\",\"non_voter\":false},"
		                 "{\"id\":\"id-2\",\"address\":\"10.0.0.12:8300\",\"non_voter\":false}]");
		cr_expect(recovery_scene_is_noted(
		    &scene, "the list of Raft peers on consul-2 differs from the list on the leader consul-0"));
		for (size_t i = 0; i < 3; i++) {
			const struct recovery_server *row = &scene.recovery.servers[i];

			cr_expect_eq(recovery_gets_peers(&scene.recovery, row), str_equal(row->name, "consul-2"));
			cr_expect_eq(recovery_loses_file(&scene.recovery, row),
			             waiting && str_equal(row->name, "consul-1"), "%s", row->name);
		}
		recovery_scene_end(&scene);
	}
}

/* A leader that has just lost its quorum steps down within seconds: the next snapshot tells more. */
Test(recovery_led, a_leader_without_a_quorum_does_not_stay)
{
	recovery_scene_begin(&outage, 3);
	sample_lead(&outage.snapshot, 0);
	free(recovery_scene_judge(&outage));
	cr_expect_not(outage.recovery.is_transient);
	recovery_scene_lose(&outage, 1, 60);
	recovery_scene_lose(&outage, 2, 60);
	free(recovery_scene_judge(&outage));
	cr_expect(outage.recovery.is_transient);
}

/* Only this server may have the end of its log; a new leader's first entry corrects that. */
Test(recovery_led, a_log_of_another_term_is_no_part_of_the_leaders)
{
	begin(&outage);
	recovery_scene_log(&outage, 2, 2, 1000);
	recovery_scene_expect(&outage, "NO");
	recovery_scene_text(&outage, "the cluster has a leader, consul-0: there is nothing to recover");
}

/* The cluster works; the commands that repair the server are shown all the same. */
Test(recovery_led, a_server_with_damaged_data_gets_its_commands)
{
	_cleanup_free_ char *commands = NULL;

	begin(&outage);
	recovery_scene_stop(&outage, 2, STARTUP_CORRUPT);
	free(recovery_scene_judge(&outage));
	recovery_scene_text(
	    &outage,
	    "the cluster has a leader, consul-0, and needs no recovery: only the data of consul-2 is unusable");
	commands = strv_join(&outage.recovery.commands, "\n", "\n");
	cr_expect(strstr(commands, "\nkubectl consul replace consul-2 -n ns"), "%s", commands);
	cr_expect_str_eq(
	    outage.recovery.hint,
	    "repair consul-2 with the commands above; to watch the progress: kubectl consul health --watch -n ns");
}

Test(recovery_led, the_others_must_be_a_quorum_meanwhile)
{
	begin(&outage);
	recovery_scene_silence(&outage, 1);
	recovery_scene_expect(&outage, "FORCE");
	recovery_scene_text(&outage, "consul-2 must restart to load the same raft peers as the leader consul-0*");
	cr_expect(outage.recovery.is_transient);
	cr_expect_str_eq(outage.recovery.hint,
	                 "use --force to restart consul-2; there will be no leader for a few seconds");
	outage.options.force = true;
	free(recovery_scene_judge(&outage));
	cr_expect_eq(outage.recovery.kind, RECOVERY_TIDY);
	cr_expect(recovery_scene_is_noted(
	    &outage, "restarting consul-2 will leave the cluster without a leader for a few seconds"));
}
