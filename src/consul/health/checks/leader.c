/* Findings 401 to 403 report problems with the quorum and the leader. */
#include "consul/health/evidence/acl_denial.h"
#include "consul/health/remedies/remedy.h"
#include "consul/health/conditions.h"
#include "consul/model/claim_age.h"
#include "consul/model/logs/data_too_new.h"

#include <inttypes.h>

#include "consul/model/node_addresses.h"
#include "consul/model/tls/encryption.h"
#include "util/format.h"
#include "util/mem.h"

/* Servers that have returned with their data elect a leader well within this time. */
#define ELECTION_OVERDUE_S 120

/*
 * The voters that are treated as dead, grouped by whether they can return. Each string is a name, or an address if the
 * name is unknown.
 */
struct loss {
	struct strv dead;    /* All dead voters. */
	struct strv back;    /* Voters that may return on their own, with their data. */
	struct strv scaled;  /* Voters that were removed by a scale-down, and whose PVCs still exist. */
	struct strv renewed; /* Voters that do not respond, and whose PVC was replaced by a new one. */
	struct strv empty;   /* Servers that run without data, including those that are not listed as voters. */
	int64_t heard_at;    /* The time of the last contact with a leader (see consul/model/claim_age.h). */
};

static void loss_release(struct loss *loss)
{
	strv_release(&loss->dead);
	strv_release(&loss->back);
	strv_release(&loss->scaled);
	strv_release(&loss->renewed);
	strv_release(&loss->empty);
}

enum volume { VOLUME_UNKNOWN, VOLUME_NONE, VOLUME_OLD, VOLUME_NEW };

/*
 * Classifies a pod's PVC. VOLUME_NEW means that the PVC was created after the voter was lost, so it does not contain
 * the voter's data.
 */
static enum volume volume_of(const struct diagnosis *diagnosis, const char *pod, int64_t heard_at)
{
	const struct cluster_state *state = diagnosis->state;
	const struct kube_statefulset *set = cluster_state_set_of_name(state, pod);

	if (!state->claims_known || !set)
		return VOLUME_UNKNOWN;
	ARRAY_FOR_EACH (claim, state->claims, state->claim_count) {
		if (!str_equal(cluster_state_claim_pod(state, claim->name), pod))
			continue;
		return claim_age_is_newer(claim->created_at, heard_at) ? VOLUME_NEW : VOLUME_OLD;
	}
	return set->claim_templates.count > 0 ? VOLUME_NONE : VOLUME_UNKNOWN;
}

static void sort_place(const struct diagnosis *diagnosis, const struct server_info *info, struct loss *loss)
{
	enum volume volume = volume_of(diagnosis, server_name(info), loss->heard_at);

	strv_add(&loss->dead, server_name(info));
	if (server_is_empty(info) || condition_has_new_id(diagnosis->state, info->server))
		return;
	if (!info->wanted && !info->running && volume == VOLUME_OLD)
		strv_add(&loss->scaled, server_name(info));
	else if (!info->answered && volume == VOLUME_NEW)
		strv_add(&loss->renewed, server_name(info));
	else if (info->running || volume != VOLUME_NONE)
		strv_add(&loss->back, server_name(info));
}

/*
 * Guesses which servers the dead voters without a known name could be. `nameless` is the number of such voters. A PVC
 * that remains after a scale-down may belong to one of them, so the name of its pod is added to loss->scaled. At most
 * `nameless` names are added.
 */
static void match_claims(const struct diagnosis *diagnosis, size_t nameless, struct loss *loss)
{
	const struct cluster_state *state = diagnosis->state;

	for (size_t i = 0; i < state->claim_count && nameless > 0; i++) {
		const char *name = cluster_state_claim_pod(state, state->claims[i].name);

		if (!name || cluster_state_wants_name(state, name) || state->claims[i].deleting ||
		    cluster_state_server_by_name(state, name) || strv_contains(&loss->scaled, name) ||
		    !lineage_may_be_peer(state, &state->claims[i], &diagnosis->peers_of->view))
			continue;
		strv_add(&loss->scaled, name);
		nameless--;
	}
}

static void sort_peers(const struct diagnosis *diagnosis, struct loss *loss)
{
	const struct agent_view *view = &diagnosis->peers_of->view;
	size_t nameless = 0;

	for (size_t i = 0; i < view->peer_count; i++) {
		const struct peer *peer = &view->peers[i];
		const struct member *member = diagnosis_member_of_peer(diagnosis, peer);
		const char *name = member ? member->name : peer->name;

		if (!peer->voter || diagnosis->peer_taken[i])
			continue;
		strv_add(&loss->dead, name ? name : peer->address);
		nameless += !name;
		if (name && !cluster_state_wants_name(diagnosis->state, name) &&
		    volume_of(diagnosis, name, loss->heard_at) == VOLUME_OLD)
			strv_add(&loss->scaled, name);
	}
	match_claims(diagnosis, nameless, loss);
}

static void find_loss(const struct diagnosis *diagnosis, struct loss *ret_loss)
{
	*ret_loss = (struct loss){ .heard_at = claim_age_heard_at(diagnosis->state) };
	FOR_EACH_SERVER (info, diagnosis) {
		if (info->wanted && server_is_empty(info))
			strv_add(&ret_loss->empty, server_name(info));
		if (info->peer && info->peer->voter && !info->live)
			sort_place(diagnosis, info, ret_loss);
	}
	sort_peers(diagnosis, ret_loss);
}

/*
 * Returns whether every voter that is counted as dead is actually responding and still has its data. In that case, the
 * servers have only changed their addresses, and Raft still has the old ones.
 */
static bool only_moved(const struct diagnosis *diagnosis)
{
	const struct agent_view *view = &diagnosis->peers_of->view;

	for (size_t i = 0; i < view->peer_count; i++)
		if (view->peers[i].voter && !diagnosis->peer_taken[i])
			return false;
	FOR_EACH_SERVER (info, diagnosis)
		if (info->peer && info->peer->voter && !info->live && (!info->answered || server_is_empty(info)))
			return false;
	return true;
}

/* Returns false, and leaves the finding unchanged, if no server has a new node ID. */
static bool explain_new_ids(const struct diagnosis *diagnosis, struct finding *finding)
{
	_cleanup_group_ struct group group = GROUP_INIT;

	condition_group(diagnosis, condition_has_new_id, &group);
	if (group.count == 0)
		return false;
	finding_set_cause(finding,
	                  "the Raft data of %s is present, but does not list the node ID that the server now has; "
	                  "keep the volume, because a recovery can use that data",
	                  group_names(&group));
	remedy_request(diagnosis, ADVICE_RECOVER, finding);
	return true;
}

static void explain_gone(const struct diagnosis *diagnosis, const struct loss *loss, struct finding *finding)
{
	const struct strv *names = loss->empty.count > 0 ? &loss->empty : &loss->renewed;
	_cleanup_free_ char *list = list_names(names), *back = list_names(&loss->back), *rest = NULL;

	rest = loss->back.count > 0 ? xasprintf("; %s can return, but that is not enough for a quorum", back)
	                            : xstrdup("");
	if (loss->empty.count > 0)
		finding_set_cause(finding, "%s run%s without Raft data and cannot replace the lost voters%s", list,
		                  names->count == 1 ? "s" : "", rest);
	else if (loss->renewed.count > 0)
		finding_set_cause(finding, "the volumes of %s are new, and do not have the data of the lost voters%s",
		                  list, rest);
	else
		finding_set_cause(finding, "the lost voters have no pods, and cannot return by themselves%s", rest);
	remedy_request(diagnosis, ADVICE_RECOVER, finding);
}

/* Returns whether all voters that could return have long been running and responding, at least without a token. */
static bool have_all_returned(const struct diagnosis *diagnosis, const struct loss *loss)
{
	FOR_EACH_SERVER (info, diagnosis) {
		const struct kube_container *container = info->server->container;

		if (strv_contains(&loss->back, server_name(info)) &&
		    (!container || !(info->answered || info->server->view.status.known) ||
		     diagnosis->state->taken_at - container->started_at < ELECTION_OVERDUE_S))
			return false;
	}
	return true;
}

static bool needs_newer_image(const struct server_info *info)
{
	return data_too_new(info->server->startup_error);
}

/*
 * Returns the first server that is down and for which has_cause returns true. Returns NULL if there is none, or if the
 * return of all such servers would still not restore the quorum.
 */
static const struct server_info *find_decisive(const struct diagnosis *diagnosis,
                                               bool (*has_cause)(const struct server_info *info))
{
	int64_t voters = diagnosis->assessment->quorum.live_voters;
	const struct server_info *found = NULL;

	FOR_EACH_SERVER (info, diagnosis) {
		if (!info->wanted || info->live || !has_cause(info))
			continue;
		found = found ? found : info;
		voters++;
	}
	return voters >= diagnosis->assessment->quorum.quorum ? found : NULL;
}

/* Returns whether the StatefulSet is newer than all PVCs, and did not adopt running pods from a predecessor. */
static bool has_inherited_claims(const struct cluster_state *state)
{
	ARRAY_FOR_EACH (claim, state->claims, state->claim_count)
		if (claim->created_at == 0 || claim->created_at >= state->set.created_at)
			return false;
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (server->has_pod && server->pod.created_at < state->set.created_at)
			return false;
	return state->other_count == 0;
}

static void offer_discarding(const struct diagnosis *diagnosis, struct finding *finding)
{
	const struct cluster_state *state = diagnosis->state;
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *claims = NULL;

	/* Empty servers form exactly one cluster only if they expect each other. */
	if (state->agent.expect != state->set.replicas)
		return;
	ARRAY_FOR_EACH (claim, state->claims, state->claim_count)
		strv_add(&names, claim->name);
	claims = shell_quote_all(&names);
	finding->discard_command =
	    printed_text(finding->target,
	                 "kubectl scale statefulset/%s --replicas=0 {namespace} && kubectl delete pvc%s {namespace} && "
	                 "kubectl scale statefulset/%s --replicas=%" PRId64 " {namespace}",
	                 diagnosis->set_word, claims, diagnosis->set_word, state->set.replicas);
}

/* Explains voters that have a PVC, but are beyond the StatefulSet's replicas. */
static void explain_unwanted(const struct diagnosis *diagnosis, const struct strv *pods, struct finding *finding)
{
	const struct cluster_state *state = diagnosis->state;
	_cleanup_free_ char *names = list_names(pods);

	/* A StatefulSet in its first generation has never been scaled. */
	if (has_inherited_claims(state) && state->set.generation == 1) {
		finding_explain(finding, CURE_SERVERS_CAN_RETURN,
		                "the PVCs are older than the StatefulSet, and belong to an earlier installation with "
		                "more servers; to keep its data, also start %s",
		                names);
		offer_discarding(diagnosis, finding);
	} else if (has_inherited_claims(state)) {
		finding_suspect(finding, CURE_SERVERS_CAN_RETURN,
		                "the PVCs are older than the StatefulSet: %s belonged to an earlier installation, or a "
		                "scale-down followed; the PVCs still have the data",
		                names);
	} else {
		finding_explain(finding, CURE_SERVERS_CAN_RETURN,
		                "a scale-down removed %s without a graceful leave; the PVCs still have the data",
		                names);
	}
	if (remedy_starts_alone(state))
		finding_add_evidence(finding, EVIDENCE_STATE,
		                     "bootstrap_expect is 1, and must be raised before more servers start");
	remedy_start_again(state, pods, finding);
}

/* Explains whether the dead voters can return, and suggests what to do. */
static void explain_loss(const struct diagnosis *diagnosis, const struct loss *loss, struct finding *finding)
{
	const struct quorum *quorum = &diagnosis->assessment->quorum;
	const struct server_info *too_old = find_decisive(diagnosis, needs_newer_image);
	const struct server_info *killed = find_decisive(diagnosis, server_is_out_of_memory);
	int64_t with_back = quorum->live_voters + (int64_t)loss->back.count;
	_cleanup_free_ char *back = list_names(&loss->back);

	if (diagnosis->leader_address) {
		finding_suspect(
		    finding, CURE_VOTERS_SILENT,
		    "%s is still the leader, so some of these voters may be alive although they do not respond",
		    diagnosis->assessment->leader_name);
		remedy_list_pods(finding);
	} else if (too_old) {
		finding_explain(finding, CURE_VERSION_TOO_OLD,
		                "this Consul version cannot read the servers' data; the data is intact, so "
		                "use the image of the Consul version that wrote the data");
		remedy_newer_image(diagnosis, too_old, finding);
	} else if (killed) {
		finding_explain(
		    finding, CURE_MEMORY_NEAR_LIMIT,
		    "the kernel kills these servers when they reach their memory limit; their data is intact");
		remedy_memory(diagnosis, killed, finding);
	} else if (with_back >= quorum->quorum && have_all_returned(diagnosis, loss)) {
		finding_guess(finding, "enough servers have been running for minutes without electing a leader: they "
		                       "cannot reach each other, or their data does not list them as voters");
		remedy_errors(finding);
		remedy_request(diagnosis, ADVICE_RECOVER, finding);
	} else if (loss->back.count == loss->dead.count && only_moved(diagnosis)) {
		finding_guess(
		    finding,
		    "these servers are running again with new addresses; Raft needs a few seconds to find them");
		remedy_health("--wait", finding);
	} else if (loss->back.count == loss->dead.count) {
		finding_explain(finding, CURE_SERVERS_CAN_RETURN,
		                "their pods are not running or not responding; the cluster recovers by "
		                "itself when they return with their PVCs");
		remedy_list_pods(finding);
	} else if (with_back >= quorum->quorum) {
		finding_explain(finding, CURE_SERVERS_CAN_RETURN,
		                "%s may still have data; if so, that is enough for a quorum, and the cluster "
		                "recovers by itself when the servers with data return",
		                back);
		remedy_list_pods(finding);
	} else if (explain_new_ids(diagnosis, finding)) {
		return;
	} else if (with_back + (int64_t)loss->scaled.count >= quorum->quorum) {
		explain_unwanted(diagnosis, &loss->scaled, finding);
	} else {
		explain_gone(diagnosis, loss, finding);
	}
}

static void check_quorum_lost(struct diagnosis *diagnosis)
{
	const struct quorum *quorum = &diagnosis->assessment->quorum;
	_cleanup_(loss_release) struct loss loss = { .heard_at = -1 };
	_cleanup_strv_ struct strv moved = STRV_INIT, silent = STRV_INIT;
	_cleanup_free_ char *moved_list = NULL;
	_cleanup_free_ char *list = NULL;
	struct finding *finding;

	if (diagnosis->answered == 0 || diagnosis_has_quorum(diagnosis))
		return;
	find_loss(diagnosis, &loss);
	FOR_EACH_SERVER (info, diagnosis)
		if (strv_contains(&loss.back, server_name(info)) && info->answered &&
		    !server_has_address(info->server, info->peer->address))
			strv_add(&moved, server_name(info));
	strv_add_except(&silent, &loss.dead, &moved);
	list = list_names(&silent);
	moved_list = list_names(&moved);
	finding = diagnosis_add(
	    diagnosis, FINDING_QUORUM_LOST, NULL, "%" PRId64 " voter%s alive, %" PRId64 " %s needed%s%s%s%s",
	    quorum->live_voters, quorum->live_voters == 1 ? " is" : "s are", quorum->quorum,
	    quorum->quorum == 1 ? "is" : "are", silent.count > 0 ? "; dead or not responding: " : "", list,
	    moved.count > 0 ? "; responding, but at an address that Raft does not have yet: " : "", moved_list);
	explain_loss(diagnosis, &loss, finding);
}

/*
 * Explains why a cluster has never had a leader. Returns false if the cluster has had a leader, or if that is unknown.
 */
static bool explain_bootstrap(const struct diagnosis *diagnosis, struct finding *finding)
{
	const int64_t size = cluster_state_size(diagnosis->state);
	int64_t expect = 0, other = 0, members = 0;

	FOR_EACH_SERVER (info, diagnosis) {
		if (info->answered && (!info->server->view.peers_known || info->server->view.peer_count > 0))
			return false;
		members += info->member && info->member->status == MEMBER_ALIVE;
		if (!info->member || info->member->expect == 0)
			continue;
		if (expect == 0)
			expect = info->member->expect;
		else if (info->member->expect != expect)
			other = info->member->expect;
	}
	if (other > 0)
		finding_explain(finding, CURE_BOOTSTRAP_EXPECT,
		                "the cluster was never bootstrapped, because the servers have different "
		                "bootstrap_expect values (%" PRId64 " and %" PRId64 ")",
		                expect, other);
	else if (expect > (int64_t)diagnosis->answered)
		finding_explain(finding, CURE_BOOTSTRAP_EXPECT,
		                "the cluster was never bootstrapped: bootstrap_expect is %" PRId64
		                ", but only %zu server%s respond%s",
		                expect, diagnosis->answered, PLURAL(diagnosis->answered),
		                diagnosis->answered == 1 ? "s" : "");
	else if (members < (int64_t)diagnosis->answered)
		finding_suspect(finding, CURE_NOT_JOINED,
		                "never bootstrapped: the servers cannot find each other (retry_join)");
	else if (expect == 0)
		finding_suspect(finding, CURE_BOOTSTRAP_EXPECT,
		                "never bootstrapped: the servers have no bootstrap_expect");
	else
		finding_suspect_network(finding, CURE_RAFT_PORT,
		                        "not bootstrapped yet, or the servers cannot reach each other on port %d",
		                        node_addresses_ports_of(diagnosis->state->agent.container).rpc);
	if (diagnosis->state->other_count > 0)
		return true;
	if (statefulset_is_ours(&diagnosis->state->set) && (expect > size || other > size))
		remedy_plugin(diagnosis, "deploy", finding);
	else if (other == 0 && expect > size)
		remedy_edit_set(diagnosis, "bootstrap_expect to the number of servers", finding);
	return true;
}

static void check_no_leader(struct diagnosis *diagnosis)
{
	_cleanup_group_ struct group full = GROUP_INIT;
	_cleanup_free_ char *cause = NULL;
	struct finding *finding;

	if (diagnosis->answered == 0 || diagnosis->leader_address || diagnosis->leaders_disagree ||
	    !diagnosis_has_quorum(diagnosis) || acl_denial_hides_leader(diagnosis))
		return;
	if (diagnosis->assessment->quorum.known)
		finding = diagnosis_add(diagnosis, FINDING_NO_LEADER, NULL,
		                        "no leader, although enough voters are alive for a quorum (%" PRId64 " alive)",
		                        diagnosis->assessment->quorum.live_voters);
	else
		finding = diagnosis_add(diagnosis, FINDING_NO_LEADER, NULL, "no leader that the servers agree on");
	condition_group(diagnosis, condition_is_full, &full);
	if (full.count > 0) {
		finding_explain(
		    finding, CURE_VOLUME_FULL,
		    "there is no free space on the data volume of %s, and a leader steps down when it cannot write",
		    group_names(&full));
		remedy_volumes(diagnosis, &full, finding);
		return;
	}
	cause = condition_expired(diagnosis->state);
	if (cause) {
		finding_explain(finding, CURE_CERTIFICATE_EXPIRED,
		                "%s has expired: the servers cannot connect to each other", cause);
		remedy_describe_certificates(diagnosis, finding);
		return;
	}
	remedy_errors(finding);
	if (!explain_bootstrap(diagnosis, finding))
		finding_suspect_network(finding, CURE_RAFT_PORT,
		                        "an election is in progress, or the servers cannot reach each other on port %d",
		                        node_addresses_ports_of(diagnosis->state->agent.container).rpc);
}

/* Returns the address of the leader that a server follows, or NULL if the server reports no leader. */
static const char *followed_address(const struct agent_view *view)
{
	if (view->self_known)
		return view->self.leader_address;
	for (size_t i = 0; view->peers_source == PEERS_RAFT && i < view->peer_count; i++)
		if (view->peers[i].leader)
			return view->peers[i].address;
	return NULL;
}

static bool has_third_cluster(const struct diagnosis *diagnosis, const struct server_info *stranger)
{
	FOR_EACH_SERVER (info, diagnosis)
		if (diagnosis_is_stranger(diagnosis, info) &&
		    !agent_view_shares_peer(&info->server->view, &stranger->server->view))
			return true;
	return false;
}

static void check_leaders_disagree(struct diagnosis *diagnosis)
{
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *list = NULL;
	const struct server_info *stranger;
	struct finding *finding;

	if (!diagnosis->leaders_disagree)
		return;
	FOR_EACH_SERVER (info, diagnosis) {
		const char *address = followed_address(&info->server->view);

		if (address)
			strv_addf(&names, "%s follows %s", server_name(info), address);
	}
	list = list_names(&names);
	finding = diagnosis_add(diagnosis, FINDING_LEADERS_DISAGREE, NULL, "%s", list);
	stranger = diagnosis_find_stranger(diagnosis);
	if (stranger)
		finding_explain(finding, CURE_TWO_CLUSTERS, "%s clusters: %s and %s have no Raft peer in common",
		                has_third_cluster(diagnosis, stranger) ? "several" : "two", server_name(stranger),
		                diagnosis->peers_of->name);
	else
		finding_suspect_network(finding, CURE_RAFT_PORT,
		                        "the leader is changing right now, or the network is partitioned");
	if (stranger)
		remedy_explain(finding); /* The user must choose which cluster's data to keep. */
	else
		remedy_health("--wait", finding);
}

const struct diagnosis_check leader_checks[] = {
	{ .cluster = check_quorum_lost }, { .cluster = check_no_leader }, { .cluster = check_leaders_disagree }, { 0 }
};
