/* Which peerings a restore leaves, and what its plan says about other datacenters. */
#include "tasks/backup/restore/peers.h"

#include <criterion/criterion.h>

#include "unit/consul/sample.h"

#define PEERINGS                                                                                                       \
	"[{\"ID\":\"1\",\"Name\":\"dials-us\",\"State\":\"ACTIVE\","                                                   \
	"\"Meta\":{\"" PEERING_META_CONTEXT "\":\"far\",\"" PEERING_META_NAMESPACE "\":\"there\"}},"                   \
	"{\"ID\":\"2\",\"Name\":\"is-dialed\",\"State\":\"ACTIVE\",\"PeerID\":\"9\"},"                                 \
	"{\"ID\":\"3\",\"Name\":\"is-down\",\"State\":\"FAILING\"},"                                                   \
	"{\"ID\":\"4\",\"Name\":\"was-ended\",\"State\":\"TERMINATED\"}]"

static struct cluster_state state;
static struct datacenters *const datacenters = &state.inventory.datacenters;
static const struct snapshot_info snapshot = { .peers = { "abcdef" }, .peer_count = 1 };

static void set_up(void)
{
	sample_init(&state, 3);
}

static void tear_down(void)
{
	cluster_state_release(&state);
}

TestSuite(restore_peers, .init = set_up, .fini = tear_down);

static void add_peerings(void)
{
	_cleanup_err_ struct err err = ERR_INIT;

	cr_assert_eq(peerings_decode(PEERINGS, strlen(PEERINGS), &datacenters->peerings, &err), 0);
}

static char *list_steps(bool replaces_mesh_ca, bool is_restart_advised)
{
	_cleanup_strv_ struct strv lines = STRV_INIT;

	restore_peers_steps(&state, replaces_mesh_ca, is_restart_advised, &lines);
	return strv_join(&lines, "\n", "\n");
}

Test(restore_peers, only_the_servers_that_have_lost_all_data_get_the_peerings_of_their_snapshot)
{
	struct data_loss *loss = &state.lineage.loss;

	cr_expect_eq(restore_peers_choose(&state, &snapshot, false), PEERINGS_NONE);
	loss->evidence = xstrdup("evidence");
	strv_add(&loss->voters, "123456");
	cr_expect_eq(restore_peers_choose(&state, &snapshot, false), PEERINGS_NONE);
	strv_add(&loss->voters, "abcdef");
	cr_expect_eq(restore_peers_choose(&state, &snapshot, false), PEERINGS_RESTORED);
	loss->is_partial = true;
	cr_expect_eq(restore_peers_choose(&state, &snapshot, false), PEERINGS_NONE);
	loss->is_partial = false;
	add_peerings();
	cr_expect_eq(restore_peers_choose(&state, &snapshot, false), PEERINGS_KEPT);
}

Test(restore_peers, unknown_peerings_are_kept_and_are_a_risk)
{
	_cleanup_promises_ struct promises promises = { 0 };

	err_set(&datacenters->peerings_err, ERR_FORBIDDEN, "denied");
	cr_expect_eq(restore_peers_choose(&state, &snapshot, false), PEERINGS_KEPT);
	restore_peers_promises(PEERINGS_KEPT, datacenters, &promises);
	cr_expect(promises_have(&promises, RISK_UNCHECKED, "peerings"));
}

Test(restore_peers, each_established_peer_and_each_federated_datacenter_is_a_risk)
{
	_cleanup_promises_ struct promises promises = { 0 };
	_cleanup_strv_ struct strv lines = STRV_INIT, saved = STRV_INIT;

	add_peerings();
	strv_add(&datacenters->federated, "dc2");
	restore_peers_promises(PEERINGS_KEPT, datacenters, &promises);
	for (const char *const *subject = WORDS("1", "2", "3", "dc2"); *subject; subject++)
		cr_expect(promises_have(&promises, RISK_INTERRUPTS, *subject), "%s", *subject);
	cr_expect_eq(promises.count, 4);
	restore_peers_describe(PEERINGS_KEPT, datacenters, &saved, &lines);
	cr_assert_eq(lines.count, 2);
	cr_expect(str_ends_with(lines.items[1], ": dc2."), "%s", lines.items[1]);
}

Test(restore_peers, only_an_open_connection_needs_a_restart)
{
	_cleanup_free_ char *steps = NULL, *none = NULL;

	add_peerings();
	steps = list_steps(false, false);
	cr_expect(strstr(steps, "reconnect: dials-us and is-dialed.") && strstr(steps, "kubectl consul restart -n ns"),
	          "%s", steps);
	cr_expect_not(strstr(steps, "client peer"), "%s", steps);
	none = list_steps(false, true);
	cr_expect_str_empty(none);
}

Test(restore_peers, another_mesh_ca_needs_a_new_token_for_each_peer_that_dials_after_the_restart)
{
	_cleanup_free_ char *steps = NULL;
	const char *restart;

	add_peerings();
	steps = list_steps(true, false);
	restart = strstr(steps, "consul restart");
	cr_assert(restart, "%s", steps);
	cr_expect(strstr(restart, "--to-context far --to-namespace there") && strstr(restart, "Peer is-down"), "%s",
	          steps);
	cr_expect_not(strstr(restart, "is-dialed") || strstr(steps, "was-ended"), "%s", steps);
}
