/* A recovery of servers that know no token, because they have had no leader since their start. */
#include <criterion/criterion.h>

#include "recovery_scene.h"
#include "util/mem.h"

/* It tells only the addresses of its peers. Its raft.db exists even without data. */
static void refuse(struct recovery_scene *scene, size_t server)
{
	struct agent_view *view = &scene->snapshot.servers[server].view;
	struct status_view status = { .known = true };

	for (size_t i = 0; i < view->peer_count; i++)
		strv_add(&status.peers, view->peers[i].address);
	recovery_scene_silence(scene, server);
	view->status = status;
	scene->remains[server].has_raft = true;
}

/* The servers from first on have lost their data, and all but those below sighted refuse. */
static void begin(struct recovery_scene *scene, size_t servers, size_t first, size_t sighted)
{
	recovery_scene_begin(scene, servers);
	for (size_t i = first; i < servers; i++)
		recovery_scene_empty(scene, i);
	recovery_scene_forget(scene);
	for (size_t i = sighted; i < servers; i++)
		refuse(scene, i);
}

static void expect(struct recovery_scene *scene, const char *judgement)
{
	recovery_take_status(&scene->snapshot, scene->remains);
	recovery_scene_expect(scene, judgement);
}

#define ONE_REMAINS "GO consul-0:remains consul-1:empty consul-2:empty 10.0.0.11:8300:gone 10.0.0.12:8300:gone"

TestSuite(recovery_status, .fini = outage_end);

Test(recovery_status, servers_without_peers_have_no_newer_data)
{
	begin(&outage, 3, 1, 1);
	expect(&outage, ONE_REMAINS);
}

Test(recovery_status, the_only_server_with_data_needs_no_token_at_its_new_address)
{
	begin(&outage, 3, 1, 0);
	replace_string(&outage.snapshot.servers[0].pod.ip, xstrdup("10.0.0.99"));
	expect(&outage, ONE_REMAINS);
	cr_expect_str_eq(outage.recovery.peers_json,
	                 "[{\"id\":\"id-0\",\"address\":\"10.0.0.99:8300\",\"non_voter\":false}]");
}

Test(recovery_status, two_logs_cannot_be_compared)
{
	begin(&outage, 5, 2, 0);
	recovery_take_status(&outage.snapshot, outage.remains);
	free(recovery_scene_judge(&outage));
	cr_expect(outage.recovery.forceable);
	recovery_scene_text(
	    &outage,
	    "cannot determine how recent the data of consul-1 is, so it may be newer than the data of consul-0");
}

/* consul-1 may have a claim from before the pods got new addresses. */
Test(recovery_status, other_addresses_do_not_prove_two_clusters)
{
	struct strv *addresses;

	begin(&outage, 5, 2, 1);
	addresses = &outage.snapshot.servers[1].view.status.peers;
	for (size_t i = 0; i < addresses->count; i++)
		replace_string(&addresses->items[i], xasprintf("10.9.0.%zu:8300", i));
	replace_string(&outage.remains[1].node_id, xstrdup("id-9"));
	recovery_take_status(&outage.snapshot, outage.remains);
	free(recovery_scene_judge(&outage));
	cr_expect_not(outage.recovery.forceable);
	recovery_scene_text(&outage, "there may be two clusters: the raft peers of consul-0 and the raft peers of "
	                             "consul-1 have no address in common, and their IDs are unknown without a token");
}

Test(recovery_status, two_equal_logs_do_not_outvote_an_unknown_one)
{
	begin(&outage, 7, 3, 2);
	outage.options.force = true;
	recovery_take_status(&outage.snapshot, outage.remains);
	free(recovery_scene_judge(&outage));
	cr_expect_str_eq(outage.recovery.peers_json,
	                 "[{\"id\":\"id-0\",\"address\":\"10.0.0.10:8300\",\"non_voter\":false},"
	                 "{\"id\":\"id-1\",\"address\":\"10.0.0.11:8300\",\"non_voter\":true},"
	                 "{\"id\":\"id-2\",\"address\":\"10.0.0.12:8300\",\"non_voter\":false}]");
	cr_expect(
	    recovery_scene_is_noted(&outage, "all servers will have the data of consul-0 or consul-2, whichever"));
}

Test(recovery_status, an_interrupted_recovery_has_made_no_second_cluster)
{
	struct strv *first;

	begin(&outage, 5, 2, 0);
	first = &outage.snapshot.servers[0].view.status.peers;
	replace_string(&outage.snapshot.servers[0].pod.ip, xstrdup("10.0.0.98"));
	replace_string(&outage.snapshot.servers[1].pod.ip, xstrdup("10.0.0.99"));
	strv_release(first);
	strv_add(first, "10.0.0.98:8300");
	strv_add(first, "10.0.0.99:8300");
	recovery_take_status(&outage.snapshot, outage.remains);
	free(recovery_scene_judge(&outage));
	cr_expect(outage.recovery.forceable);
	recovery_scene_text(&outage, "2 of 2 voters are alive*cannot determine how recent the data of*");
}

Test(recovery_status, a_leader_is_seen_without_a_token)
{
	begin(&outage, 3, 3, 0);
	outage.options.force = true;
	outage.snapshot.servers[1].view.status.leader_address = xstrdup("10.0.0.10:8300");
	recovery_take_status(&outage.snapshot, outage.remains);
	free(recovery_scene_judge(&outage));
	cr_expect_eq(outage.recovery.kind, RECOVERY_REFUSED);
	recovery_scene_text(&outage, "*a leader*");
}
