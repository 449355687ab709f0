/* tasks/recover/recovery.h: the fate of each server, whose data is kept, and when the recovery is refused. */
#include <string.h>

#include <criterion/criterion.h>

#include "recovery_scene.h"
#include "util/json.h"
#include "util/buf.h"
#include "util/mem.h"

TestSuite(recovery, .fini = outage_end);

/* ------------------------------------------------------------------------------------------- it goes on */

Test(recovery, one_of_three_remains)
{
	recovery_scene_begin(&outage, 3);
	recovery_scene_empty(&outage, 1);
	recovery_scene_empty(&outage, 2);
	sample_forget_member(&outage.snapshot, -1, "consul-1");
	sample_forget_member(&outage.snapshot, -1, "consul-2");
	recovery_scene_expect(&outage, "GO consul-0:remains consul-1:empty consul-2:empty 10.0.0.11:8300:gone "
	                               "10.0.0.12:8300:gone");
	cr_expect_str_eq(outage.recovery.peers_json,
	                 "[{\"id\":\"id-0\",\"address\":\"10.0.0.10:8300\",\"non_voter\":false}]");
	cr_expect_str_eq(outage.recovery.best->name, "consul-0");
	cr_expect_eq(outage.recovery.quorum.voters, 3);
	cr_expect_eq(outage.recovery.quorum.live_voters, 1);
	cr_expect_eq(outage.recovery.quorum.quorum, 2);
	cr_expect_eq(outage.recovery.remaining, 1);
	cr_expect(
	    recovery_scene_is_noted(&outage, "any data that exists only on the lost voters (2 of 3) will be lost"));
	cr_expect(recovery_scene_is_noted(
	    &outage, "these servers have no data, and will join automatically: consul-1 and consul-2"));
}

/* Gossip still knows their names: other servers have replaced them. */
Test(recovery, the_lost_have_names)
{
	recovery_scene_begin(&outage, 3);
	recovery_scene_empty(&outage, 1);
	recovery_scene_lose(&outage, 2, 0);
	recovery_scene_expect(&outage, "GO consul-0:remains consul-1:empty consul-2:gone consul-1:gone");
	cr_expect_str_eq(outage.recovery.servers[2].id, "id-2");
	cr_expect_str_eq(outage.recovery.servers[2].why, "no pod; it has no PVC");
	cr_expect_str_eq(outage.recovery.servers[3].id, "id-1");
}

/* The term of the last entry counts first, the current term does not; a server that lags has no vote at first. */
Test(recovery, the_newest_log_is_best)
{
	recovery_scene_begin(&outage, 7);
	for (size_t i = 4; i < 7; i++)
		recovery_scene_empty(&outage, i);
	recovery_scene_empty(&outage, 3);
	outage.snapshot.servers[0].view.self.term = 99;
	recovery_scene_log(&outage, 0, 3, 990);
	recovery_scene_log(&outage, 1, 4, 980);
	recovery_scene_log(&outage, 2, 4, 985);
	free(recovery_scene_judge(&outage));
	cr_assert_eq(outage.recovery.kind, RECOVERY_GO, "%s", outage.recovery.text);
	cr_expect_str_eq(outage.recovery.best->name, "consul-2");
	cr_expect_eq(outage.recovery.best, &outage.recovery.servers[0]);
	cr_expect_str_eq(outage.recovery.servers[1].name, "consul-1");
	cr_expect_eq(outage.recovery.servers[1].behind, 5);
	cr_expect_eq(outage.recovery.servers[2].behind, 0);
	cr_expect_str_eq(outage.recovery.peers_json,
	                 "[{\"id\":\"id-2\",\"address\":\"10.0.0.12:8300\",\"non_voter\":false},"
	                 "{\"id\":\"id-1\",\"address\":\"10.0.0.11:8300\",\"non_voter\":true},"
	                 "{\"id\":\"id-0\",\"address\":\"10.0.0.10:8300\",\"non_voter\":true}]");
	cr_expect(recovery_scene_is_noted(&outage, "consul-1 is 5 log entries behind consul-2"));
	cr_expect(recovery_scene_is_noted(&outage, "consul-0 has older data than consul-2"));
}

Test(recovery, equal_logs_vote_and_non_voters_do_not)
{
	recovery_scene_begin(&outage, 7);
	for (size_t i = 3; i < 7; i++)
		recovery_scene_empty(&outage, i);
	for (size_t i = 0; i < 3; i++)
		outage.snapshot.servers[i].view.peers[2].voter = false;
	sample_forget_member(&outage.snapshot, 1, "consul-1");
	replace_string(&outage.snapshot.servers[1].pod.ip, xstrdup("fd00::7"));
	free(recovery_scene_judge(&outage));
	cr_assert_eq(outage.recovery.kind, RECOVERY_GO, "%s", outage.recovery.text);
	cr_expect_str_eq(outage.recovery.peers_json,
	                 "[{\"id\":\"id-0\",\"address\":\"10.0.0.10:8300\",\"non_voter\":false},"
	                 "{\"id\":\"id-1\",\"address\":\"[fd00::7]:8300\",\"non_voter\":false},"
	                 "{\"id\":\"id-2\",\"address\":\"10.0.0.12:8300\",\"non_voter\":true}]");
	cr_expect_eq(outage.recovery.quorum.voters, 6);
}

/* consul-0 and consul-1 have the same log. consul-2 and consul-3 are non-voters, of which so many hide their log. */
static void expect_votes(size_t unknown, const char *votes, const char *note)
{
	_cleanup_json_ cJSON *peers = NULL;
	const cJSON *peer;
	struct recovery_scene scene;
	char found[] = "????";

	recovery_scene_begin(&scene, 7);
	for (size_t i = 4; i < 7; i++)
		recovery_scene_empty(&scene, i);
	for (size_t i = 0; i < 4; i++) {
		scene.snapshot.servers[i].view.peers[2].voter = false;
		scene.snapshot.servers[i].view.peers[3].voter = false;
	}
	for (size_t i = 0; i < unknown; i++)
		recovery_scene_silence(&scene, 2 + i);
	scene.options.force = true;
	free(recovery_scene_judge(&scene));
	peers = cJSON_Parse(scene.recovery.peers_json);
	cJSON_ArrayForEach (peer, peers)
		found[json_string_at(peer, "id")[strlen("id-")] - '0'] =
		    cJSON_IsTrue(json_get(peer, "non_voter")) ? '-' : 'v';
	cr_expect_str_eq(found, votes);
	cr_expect(recovery_scene_is_noted(&scene, note));
	recovery_scene_end(&scene);
}

Test(recovery, a_non_voter_with_an_unknown_log_may_be_elected)
{
	expect_votes(1, "v-v-", "the data of consul-0 or consul-2, whichever is elected");
}

Test(recovery, two_such_non_voters_do_not_outvote_the_best)
{
	expect_votes(2, "vv--", "the data of consul-0, including");
}

/* Its agent refuses the token, but its data directory can be read. */
Test(recovery, a_data_directory_tells_what_an_agent_does_not)
{
	recovery_scene_begin(&outage, 5);
	for (size_t i = 2; i < 5; i++) {
		recovery_scene_empty(&outage, i);
		recovery_scene_silence(&outage, i);
	}
	recovery_scene_silence(&outage, 1);
	free(recovery_scene_judge(&outage));
	cr_expect(outage.recovery.forceable);
	recovery_scene_text(
	    &outage,
	    "cannot determine how recent the data of consul-1 is, so it may be newer than the data of consul-0");
	cr_expect_eq(outage.recovery.servers[1].role, ROLE_REMAINS);
	cr_expect_eq(outage.recovery.servers[2].role, ROLE_EMPTY);
	outage.options.force = true;
	free(recovery_scene_judge(&outage));
	cr_expect_eq(outage.recovery.kind, RECOVERY_GO);
	cr_expect_eq(outage.recovery.remaining, 2);
	cr_expect(
	    recovery_scene_is_noted(&outage, "--force ignores this: cannot determine how recent the data of consul-1"));
	cr_expect(strstr(outage.recovery.peers_json, "\"id-1\",\"address\":\"10.0.0.11:8300\",\"non_voter\":false"));
}

/* ------------------------------------------------------------------------------------- never, whatever */

Test(recovery, a_leader_is_there)
{
	recovery_scene_begin(&outage, 3);
	sample_lead(&outage.snapshot, 1);
	outage.options.force = true;
	recovery_scene_expect(&outage, "NO");
	recovery_scene_text(&outage, "the cluster has a leader, consul-1: there is nothing to recover");
	cr_expect_eq(outage.recovery.exit_is, ERR_REFUSED);
	cr_expect_not(outage.recovery.is_transient);
	cr_expect_str_eq(outage.recovery.hint, "kubectl consul health -n ns");
}

/* It is alive, but not visible from here. */
Test(recovery, a_leader_is_heard)
{
	recovery_scene_begin(&outage, 3);
	recovery_scene_empty(&outage, 0);
	recovery_scene_empty(&outage, 1);
	sample_set_leader(&outage.snapshot, 2, "10.9.9.9:8300");
	outage.snapshot.servers[2].view.self.last_contact_ms = 100;
	outage.options.force = true;
	recovery_scene_expect(&outage, "NO");
	recovery_scene_text(&outage, "*leader*10.9.9.9*");
	outage.snapshot.servers[2].view.self.last_contact_ms = 60000;
	free(recovery_scene_judge(&outage));
	cr_expect_eq(outage.recovery.kind, RECOVERY_GO, "%s", outage.recovery.text);
}

Test(recovery, two_clusters)
{
	recovery_scene_begin(&outage, 3);
	recovery_scene_peers(&outage, 0, "x");
	recovery_scene_peers(&outage, 1, "12");
	recovery_scene_peers(&outage, 2, "12");
	outage.options.force = true;
	recovery_scene_expect(&outage, "NO");
	recovery_scene_text(&outage, "there are two clusters: the raft peers of consul-0 have nothing in common with "
	                             "the raft peers of consul-1 and consul-2");
	cr_expect_str_eq(outage.recovery.hint,
	                 "to learn how to choose which cluster to keep: kubectl consul explain CON403");
}

Test(recovery, all_are_empty)
{
	recovery_scene_begin(&outage, 3);
	for (size_t i = 0; i < 3; i++)
		recovery_scene_empty(&outage, i);
	outage.options.force = true;
	recovery_scene_expect(&outage, "NO consul-0:empty consul-1:empty consul-2:empty");
	recovery_scene_text(&outage, "no server has data: there is nothing to recover");
}

Test(recovery, no_server_has_data)
{
	recovery_scene_begin(&outage, 3);
	recovery_scene_empty(&outage, 0);
	recovery_scene_empty(&outage, 1);
	recovery_scene_stop(&outage, 2, STARTUP_CORRUPT);
	outage.options.force = true;
	recovery_scene_expect(&outage, "NO consul-0:empty consul-1:empty consul-2:broken");
	recovery_scene_text(&outage,
	                    "a recovery needs a running server*consul-2: Consul does not start: its raft data*");
	cr_expect_eq(outage.recovery.exit_is, ERR_REFUSED);
	cr_expect_gt(outage.recovery.commands.count, 0);
}

Test(recovery, no_server_answers)
{
	recovery_scene_begin(&outage, 3);
	for (size_t i = 0; i < 3; i++) {
		recovery_scene_silence(&outage, i);
		outage.remains[i].known = false;
	}
	recovery_scene_expect(&outage, "NO consul-0:may return consul-1:may return consul-2:may return");
	cr_expect_eq(outage.recovery.exit_is, ERR_FAILED);
	cr_expect(outage.recovery.is_transient);
}

Test(recovery, scaled_to_nothing)
{
	recovery_scene_begin(&outage, 3);
	sample_scale(&outage.snapshot, 0, MEMBER_FAILED);
	recovery_scene_expect(&outage, "NO");
	recovery_scene_text(&outage, "the StatefulSet is scaled to 0: no server is running");
	cr_expect(str_starts_with(
	    outage.recovery.hint,
	    "start the servers that still have PVCs: kubectl scale statefulset/consul --replicas=3 -n ns"));
}

Test(recovery, what_cannot_be_written)
{
	recovery_scene_begin(&outage, 3);
	recovery_scene_empty(&outage, 1);
	recovery_scene_empty(&outage, 2);
	outage.options.force = true;
	outage.remains[0].writable = false;
	free(recovery_scene_judge(&outage));
	cr_expect_str_eq(outage.recovery.hint, "the container must run as the same user as Consul's process");
	recovery_scene_text(&outage, "cannot write raft/peers.json on consul-0: a command run with exec has no write "
	                             "access to the raft directory");
	cr_expect_not(outage.recovery.forceable);
	outage.remains[0].known = false;
	err_set(&outage.remains[0].err, ERR_FAILED, "no shell");
	err_hint(&outage.remains[0].err, "kubectl debug");
	free(recovery_scene_judge(&outage));
	recovery_scene_text(&outage, "cannot read the data directory of consul-0: no shell");
	cr_expect_str_eq(outage.recovery.hint, "kubectl debug");
	cr_expect_eq(outage.recovery.exit_is, ERR_FAILED);
}

Test(recovery, old_raft_protocols_have_another_file)
{
	recovery_scene_begin(&outage, 3);
	recovery_scene_empty(&outage, 1);
	recovery_scene_empty(&outage, 2);
	outage.snapshot.servers[0].view.peers[0].protocol = 2;
	free(recovery_scene_judge(&outage));
	recovery_scene_text(&outage, "*raft protocol older than version 3*");
	cr_expect_not(outage.recovery.forceable);
}

/* All pods are starting: that is no error, but something to wait for. */
Test(recovery, all_of_them_start)
{
	recovery_scene_begin(&outage, 3);
	for (size_t i = 0; i < 3; i++) {
		recovery_scene_stop(&outage, i, STARTUP_FINE);
		sample_stop(&outage.snapshot, i, "ContainerCreating");
	}
	recovery_scene_expect(&outage, "NO consul-0:may return consul-1:may return consul-2:may return");
	cr_expect_eq(outage.recovery.exit_is, ERR_REFUSED);
	cr_expect(outage.recovery.is_transient);
	cr_expect_str_eq(outage.recovery.hint,
	                 "watch whether the servers return: kubectl consul health --watch -n ns; then "
	                 "try again: kubectl consul recover -n ns");
}

/* -------------------------------------------------------------------------------------- unless forced */

Test(recovery, enough_voters_live)
{
	recovery_scene_begin(&outage, 3);
	recovery_scene_expect(&outage, "FORCE consul-0:remains consul-1:remains consul-2:remains");
	recovery_scene_text(&outage, "3 of 3 voters are alive: they need a few seconds to find each other");
	cr_expect(outage.recovery.is_transient);
	cr_expect_str_eq(outage.recovery.hint,
	                 "wait until the cluster is healthy: kubectl consul health --wait -n ns\nuse --force to "
	                 "recover anyway; any data that the new leader does not have will be lost");
}

/* The case: restarting, all addresses are new, and some have not answered yet. */
Test(recovery, merely_restarting)
{
	recovery_scene_begin(&outage, 3);
	recovery_scene_stop(&outage, 1, STARTUP_FINE);
	sample_stop(&outage.snapshot, 1, "ContainerCreating");
	recovery_scene_lose(&outage, 2, 86400);
	recovery_scene_expect(&outage, "FORCE consul-0:remains consul-1:may return consul-2:may return");
	recovery_scene_text(&outage, "consul-1 may return with its data (*PVC data-consul-1 exists); consul-2 may "
	                             "return with its data (no pod; its PVC data-consul-2 exists)");
	cr_expect(outage.recovery.is_transient);
}

Test(recovery, a_pod_that_cannot_be_scheduled)
{
	recovery_scene_begin(&outage, 3);
	recovery_scene_empty(&outage, 2);
	sample_stop(&outage.snapshot, 1, NULL);
	outage.remains[1].known = false;
	replace_string(&outage.snapshot.servers[1].pod.unscheduled_message, xstrdup("no node has its volume"));
	free(recovery_scene_judge(&outage));
	recovery_scene_text(&outage, "consul-1 may return with its data (not scheduled: no node has its volume; *");
	cr_expect(strstr(outage.recovery.hint, "details: kubectl describe pod consul-1 -n ns\n"));
	cr_expect_not(outage.recovery.is_transient);
	outage.options.force = true;
	free(recovery_scene_judge(&outage));
	cr_expect_eq(outage.recovery.kind, RECOVERY_GO);
	cr_expect_not(outage.recovery.is_transient);
	cr_expect(recovery_scene_is_noted(&outage, "--force ignores this: consul-1 may return with its data"));
	cr_expect(recovery_scene_is_noted(&outage, "consul-1 must not return with its old data"));
}

/* Seed 1203019 of the simulation. */
Test(recovery, force_does_not_replace_a_quorum_that_restarts)
{
	recovery_scene_begin(&outage, 3);
	outage.options.force = true;
	for (size_t i = 1; i < 3; i++) {
		recovery_scene_silence(&outage, i);
		outage.snapshot.servers[i].pod.deleting = true;
	}
	recovery_scene_expect(&outage, "NO consul-0:remains consul-1:may return consul-2:may return");
	recovery_scene_text(
	    &outage, "Kubernetes is restarting enough voters (consul-1 and consul-2) to elect their own leader, *");
	cr_expect(outage.recovery.is_transient);

	outage.snapshot.servers[2].pod.node_lost = true; /* its pod stays until the user acts */
	recovery_scene_expect(&outage, "GO consul-0:remains consul-1:may return consul-2:may return");
	cr_expect(recovery_scene_is_noted(&outage, "they will elect a second leader"));
}

/* Seed 571800: with OrderedReady its pod is created as soon as consul-0 has a leader. */
Test(recovery, force_does_not_replace_the_only_voter_while_its_claim_exists)
{
	recovery_scene_begin(&outage, 2);
	outage.options.force = true;
	outage.snapshot.servers[0].view.peers[0].voter = false;
	recovery_scene_lose(&outage, 1, 86400);
	recovery_scene_expect(&outage, "NO consul-0:remains consul-1:may return");
	cr_expect(strstr(outage.recovery.hint, "first delete that server's PVC"));
	recovery_scene_lose(&outage, 1, 0);
	recovery_scene_expect(&outage, "GO consul-0:remains consul-1:gone");
}

Test(recovery, an_unreachable_node)
{
	recovery_scene_begin(&outage, 3);
	recovery_scene_empty(&outage, 2);
	recovery_scene_silence(&outage, 1);
	outage.remains[1].known = false;
	free(recovery_scene_judge(&outage));
	recovery_scene_text(&outage,
	                    "consul-1 may return with its data (is running, but does not respond: ACL not found)");
}

Test(recovery, an_unreadable_log_may_be_newer)
{
	static const struct {
		enum startup_error trouble;
		const char *command;
	} cases[] = {
		{ STARTUP_TOO_OLD, "rm -f /consul/data/server_metadata.json" },
		{ STARTUP_BAD_PEERS, "rm -f /consul/data/raft/peers.json" },
		{ STARTUP_CORRUPT, "kubectl delete pvc data-consul-1 -n ns --wait=false" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct recovery_scene scene;
		_cleanup_free_ char *commands = NULL;

		recovery_scene_begin(&scene, 3);
		recovery_scene_stop(&scene, 1, cases[i].trouble);
		recovery_scene_empty(&scene, 2);
		recovery_scene_expect(&scene, "FORCE consul-0:remains consul-2:empty consul-1:broken consul-2:gone");
		recovery_scene_text(&scene,
		                    "Consul does not start on consul-1, which may have newer data than consul-0");
		commands = strv_join(&scene.recovery.commands, "\n", "\n");
		cr_expect(strstr(commands, cases[i].command), "%s", commands);
		cr_expect(strstr(commands, "nodeName: node-1\n"), "%s", commands);
		cr_expect(strstr(commands, "claimName: data-consul-1\n"), "%s", commands);
		recovery_scene_end(&scene);
	}
}

/* It does not return by itself. */
Test(recovery, if_all_data_is_damaged_only_a_backup_helps)
{
	recovery_scene_begin(&outage, 1);
	recovery_scene_stop(&outage, 0, STARTUP_CORRUPT);
	recovery_scene_expect(&outage, "NO consul-0:broken");
	recovery_scene_text(&outage, "a recovery needs a running server that reports its Raft data and peers: "
	                             "consul-0: Consul does not start: its raft data is damaged: it says why");
	cr_expect(strstr(outage.recovery.hint,
	                 "the data of consul-0 cannot be repaired: start it without data with the commands above; when "
	                 "the cluster has a leader, restore a snapshot: kubectl consul snapshot restore FILE"),
	          "%s", outage.recovery.hint);
}

/* Its data is intact: nothing may delete it, and another image can read it. */
Test(recovery, data_of_a_newer_consul_is_kept)
{
	static const enum startup_error troubles[] = { STARTUP_NEWER, STARTUP_ENTERPRISE };

	for (size_t i = 0; i < ARRAY_SIZE(troubles); i++) {
		struct recovery_scene scene;
		_cleanup_free_ char *commands = NULL;

		recovery_scene_begin(&scene, 3);
		recovery_scene_stop(&scene, 1, troubles[i]);
		recovery_scene_stop(&scene, 2, troubles[i]);
		recovery_scene_expect(&scene, "FORCE consul-0:remains consul-1:broken consul-2:broken");
		commands = strv_join(&scene.recovery.commands, "\n", "\n");
		cr_expect_str_eq(commands, "# consul-1 needs the newer image that wrote its data; do not delete the "
		                           "data\nkubectl rollout undo statefulset/consul -n ns\n# consul-2 needs the "
		                           "newer image that wrote its data; do not delete the data");
		cr_expect(strstr(scene.recovery.hint, "the data of consul-1 is intact"), "%s", scene.recovery.hint);
		recovery_scene_end(&scene);
	}
}

/* That is normal if one log is behind and one peer set is a part of the other; but not with peers that only it knows.
 */
Test(recovery, peer_sets_that_differ)
{
	static const struct {
		const char *peers;
		uint64_t index;
		bool goes;
	} cases[] = {
		{ "0123", 1000, false }, { "0123", 999, true },    { "0123", 1001, false },
		{ "012x", 999, false },  { "01234x", 999, false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct recovery_scene scene;

		recovery_scene_begin(&scene, 5);
		for (size_t k = 2; k < 5; k++)
			recovery_scene_empty(&scene, k);
		recovery_scene_peers(&scene, 1, cases[i].peers);
		recovery_scene_log(&scene, 1, 3, cases[i].index);
		free(recovery_scene_judge(&scene));
		cr_expect_eq(scene.recovery.kind == RECOVERY_GO, cases[i].goes, "%zu: %s", i, scene.recovery.text);
		if (cases[i].goes)
			cr_expect(recovery_scene_is_noted(&scene, "has an older list of Raft peers"));
		else
			recovery_scene_text(&scene, "consul-? and consul-? do not have the same raft peers");
		recovery_scene_end(&scene);
	}
}

/* It left, and a leader confirmed that: so it has newer data than the servers that remain. */
Test(recovery, a_stranger_with_newer_data)
{
	recovery_scene_begin(&outage, 4);
	recovery_scene_peers(&outage, 0, "012");
	recovery_scene_peers(&outage, 3, "012");
	recovery_scene_empty(&outage, 1);
	recovery_scene_empty(&outage, 2);
	recovery_scene_log(&outage, 3, 3, 1001);
	free(recovery_scene_judge(&outage));
	cr_expect(outage.recovery.forceable);
	recovery_scene_text(&outage, "consul-3 has newer data than consul-0 (*");
	recovery_scene_log(&outage, 3, 3, 999);
	free(recovery_scene_judge(&outage));
	cr_expect_eq(outage.recovery.kind, RECOVERY_GO, "%s", outage.recovery.text);
}

/* Its files were removed while it ran: after a restart it would have less data than in memory now. */
Test(recovery, a_data_directory_that_was_emptied)
{
	recovery_scene_begin(&outage, 5);
	for (size_t i = 2; i < 5; i++)
		recovery_scene_empty(&outage, i);
	recovery_scene_log(&outage, 1, 3, 1001);
	outage.remains[1].has_raft = false;
	free(recovery_scene_judge(&outage));
	cr_expect_str_eq(outage.recovery.best->name, "consul-0");
	recovery_scene_text(&outage, "consul-1 has newer data than consul-0 (its data directory was emptied*");
}

/* ---------------------------------------------------------------------------------------------- equality */

static bool covers(const struct recovery *agreed, const struct recovery *now)
{
	_cleanup_strv_ struct strv worse = STRV_INIT;

	recovery_list_worse(agreed, now, &worse);
	return worse.count == 0;
}

Test(recovery, the_same_again)
{
	struct recovery_scene one, other;

	recovery_scene_begin(&one, 3);
	recovery_scene_begin(&other, 3);
	for (size_t i = 1; i < 3; i++) {
		recovery_scene_empty(&one, i);
		recovery_scene_empty(&other, i);
	}
	free(recovery_scene_judge(&one));
	free(recovery_scene_judge(&other));
	cr_expect(covers(&one.recovery, &other.recovery));
	replace_string(&other.snapshot.servers[0].pod.uid, xstrdup("another"));
	free(recovery_scene_judge(&other));
	cr_expect_not(covers(&one.recovery, &other.recovery), "another pod");
	replace_string(&other.snapshot.servers[0].pod.uid, xstrdup("uid-0"));
	recovery_scene_lose(&other, 2, 86400);
	other.options.force = true;
	free(recovery_scene_judge(&other));
	cr_assert_eq(other.recovery.kind, RECOVERY_GO);
	cr_expect_not(covers(&one.recovery, &other.recovery), "somebody is discarded");
	recovery_scene_end(&one);
	recovery_scene_end(&other);
}

Test(recovery, a_refusal_as_an_error)
{
	_cleanup_err_ struct err err = ERR_INIT;

	recovery_scene_begin(&outage, 3);
	sample_lead(&outage.snapshot, 1);
	free(recovery_scene_judge(&outage));
	cr_expect_eq(recovery_refusal(&outage.recovery, &err), -1);
	cr_expect_eq(err.kind, ERR_REFUSED);
	cr_expect_str_eq(err.message, "the cluster has a leader, consul-1: there is nothing to recover");
	cr_expect_str_eq(err.label, "refused");
	cr_expect_not_null(err.hint);
}
