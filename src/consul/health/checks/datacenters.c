/*
 * These checks report the connections to other datacenters. They run only for a diagnosis, because a brief interruption
 * cannot be told from a fault without the leader's log.
 */
#include "consul/health/diagnosis.h"

#include "consul/health/remedies/remedy.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/mem.h"

/*
 * Every change of leader on either side closes the connection of a peering. This limit allows 30 s for the
 * reconnection, in addition to the 15 s between two heartbeats.
 */
#define RECONNECT_S ((int64_t)45)

/* ------------------------------------------------------------------------------------------ federation */

static void check_lost(struct diagnosis *diagnosis)
{
	const struct strv *lost = &diagnosis->state->inventory.datacenters.lost;
	_cleanup_free_ char *list = list_names(lost);
	const char *primary = NULL;
	struct finding *finding;

	if (lost->count == 0 || !diagnosis->state->diagnostics.is_read)
		return;
	FOR_EACH_SERVER (info, diagnosis)
		if (!primary && info->server->view.self.primary_datacenter &&
		    strv_contains(lost, info->server->view.self.primary_datacenter))
			primary = info->server->view.self.primary_datacenter;
	finding =
	    diagnosis_add(diagnosis, FINDING_DATACENTER_LOST, NULL, "datacenter%s %s %s lost: no server there is alive",
	                  PLURAL(lost->count), list, lost->count == 1 ? "is" : "are");
	finding_guess(finding, "the servers there are down, or are unreachable on port 8302%s%s%s", primary ? "; " : "",
	              primary ? primary : "",
	              primary ? " is the primary datacenter, which is the source of ACLs and config entries" : "");
	finding_set_command(finding, "kubectl consul exec {set} -- members -wan");
}

/*
 * Reports failing ACL replication. It reports nothing if the primary datacenter is lost, because the failure is then
 * only a consequence.
 */
static void check_replication(struct diagnosis *diagnosis)
{
	const struct acl_replication *replication = &diagnosis->state->diagnostics.replication;
	const struct server *leader = diagnosis->assessment->leader;
	_cleanup_free_ char *age = NULL;
	struct finding *finding;

	if (!replication->fails || !leader ||
	    strv_contains(&diagnosis->state->inventory.datacenters.lost, leader->view.self.primary_datacenter))
		return;
	age = clock_format_age(diagnosis->state->taken_at - replication->succeeded_at);
	finding = diagnosis_add(diagnosis, FINDING_ACL_REPLICATION, NULL, "ACL replication from %s fails%s%s%s",
	                        leader->view.self.primary_datacenter,
	                        replication->succeeded_at > 0 ? "; its last success was " : ", and has never succeeded",
	                        replication->succeeded_at > 0 ? age : "", replication->succeeded_at > 0 ? " ago" : "");
	if (replication->words)
		finding_set_cause(finding, "Consul reports: %s", replication->words);
	else
		finding_guess(finding, "the replication token is missing or was deleted, or the primary datacenter is "
		                       "unreachable on port 8300");
	remedy_errors(finding);
}

/* --------------------------------------------------------------------------------------------- peering */

/* Returns the earliest time at which the server can have become the leader. The log does not show every election. */
static int64_t leads_since(const struct server *leader)
{
	const int64_t started_at = leader->container ? leader->container->started_at : 0;
	const int64_t elected_at = leader->diagnostics.log.of[LOG_ERROR_ELECTION].last_at;

	return elected_at > started_at ? elected_at : started_at;
}

static bool is_rejection(const char *error)
{
	static const char *const words[] = { "PermissionDenied",  "unknown PeerID", "must be re-established",
		                             "marked as deleted", "x509: ",         NULL };

	return str_has_any(error, words);
}

/* The command has placeholders unless `client peer` has recorded the other side. The finding's page then explains it.
 */
static void offer_repair(const struct diagnosis *diagnosis, const struct peering *peering, struct finding *finding)
{
	_cleanup_free_ char *command = peering_repair_command(peering, cluster_state_target(diagnosis->state));

	if (peering->peer_namespace)
		finding_set_command(finding, "%s", command);
}

static void explain_failure(struct diagnosis *diagnosis, const struct peering *peering, const struct server *leader,
                            struct finding *finding)
{
	const struct peering_lines *lines = recent_log_peering(&leader->diagnostics.log, peering->id);
	_cleanup_free_ char *age = NULL;

	/* An error before the last heartbeat belongs to an earlier interruption. */
	if (!lines || lines->times.last_at < peering->heartbeat_at) {
		finding_suspect(finding, CURE_PEER_UNREACHABLE, "%s",
		                peering->acceptor_id
		                    ? "the peer has no leader, or its gRPC port is unreachable"
		                    : "the peer has no leader, or cannot reach this cluster's gRPC port");
		return;
	}
	age = diagnosis_age(diagnosis, lines->times.last_at);
	finding_explain(finding, is_rejection(lines->error) ? CURE_PEER_REJECTS : CURE_PEER_UNREACHABLE,
	                "%s logged %s ago: %s", leader->name, age, lines->error);
}

static void check_connection(struct diagnosis *diagnosis, const struct peering *peering, const struct server *leader)
{
	const int64_t now = diagnosis->state->taken_at;
	const int64_t since = peering->heartbeat_at > 0 ? peering->heartbeat_at : leads_since(leader);
	_cleanup_free_ char *age = diagnosis_age(diagnosis, since), *silence = NULL;
	struct finding *finding;

	if (!peering_is_established(peering) || peering_works(peering, now) || now - since < RECONNECT_S)
		return;
	if (peering->heartbeat_at > 0)
		silence = xasprintf("for %s", age);
	else
		silence = xasprintf("since %s became the leader, at most %s ago", leader->name, age);
	finding = diagnosis_add(diagnosis, FINDING_PEERING_FAILS, NULL,
	                        "the peering with %s does not work: no heartbeat %s", peering->name, silence);
	explain_failure(diagnosis, peering, leader, finding);
	offer_repair(diagnosis, peering, finding);
}

static void check_address(struct diagnosis *diagnosis, const struct peering *peering)
{
	struct finding *finding;

	if (!inventory_peering_may_use_pods(&diagnosis->state->inventory, peering))
		return;
	finding = diagnosis_add(diagnosis, FINDING_PEERING_ADDRESS, NULL,
	                        "the peering with %s may break when the pods of %s are replaced", peering->name,
	                        peering->acceptor_id ? peering->name : "this cluster");
	finding_guess(finding, "its token has pod addresses, which is Consul's default");
	remedy_explain(finding);
}

static void check_terminated(struct diagnosis *diagnosis, const struct peering *peering)
{
	if (peering->state == PEERING_TERMINATED)
		remedy_explain(diagnosis_add(diagnosis, FINDING_PEERING_ENDED, NULL,
		                             "peer %s has deleted the peering, so its services are no longer imported",
		                             peering->name));
}

static void check_peerings(struct diagnosis *diagnosis)
{
	const struct peerings *peerings = &diagnosis->state->inventory.datacenters.peerings;
	const struct server *leader = cluster_state_claimed_leader(diagnosis->state);

	if (!leader || !diagnosis->state->diagnostics.is_read)
		return;
	ARRAY_FOR_EACH (peering, peerings->items, peerings->count) {
		check_connection(diagnosis, peering, leader);
		check_address(diagnosis, peering);
		check_terminated(diagnosis, peering);
	}
}

const struct diagnosis_check datacenter_checks[] = {
	{ .cluster = check_lost }, { .cluster = check_replication }, { .cluster = check_peerings }, { 0 }
};
