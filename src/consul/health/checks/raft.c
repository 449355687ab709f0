/* Findings 404 and later report problems with Raft peers and voters. */
#include "consul/health/diagnosis.h"

#include <assert.h>
#include <inttypes.h>

#include "consul/health/evidence/acl_denial.h"
#include "consul/health/remedies/remedy.h"
#include "consul/model/errors/permission_error.h"
#include "consul/model/node_addresses.h"
#include "util/format.h"
#include "util/mem.h"

/* --------------------------------------------------------------------------------------- peer sets */

static int compare_peers(const void *a, const void *b)
{
	return strcmp((*(const struct peer *const *)a)->address, (*(const struct peer *const *)b)->address);
}

/* Returns the peers of a view, sorted by address. The caller frees the array. */
static const struct peer **sorted_peers(const struct agent_view *view)
{
	const struct peer **list = xcalloc(view->peer_count + 1, sizeof(*list));

	for (size_t i = 0; i < view->peer_count; i++)
		list[i] = &view->peers[i];
	qsort(list, view->peer_count, sizeof(*list), compare_peers);
	return list;
}

static void compare_pair(const struct peer *here, const struct peer *there, const char *who, const char *other,
                         struct strv *ret_differences)
{
	assert(here || there);
	if (!here || !there)
		strv_addf(ret_differences, "only %s has %s", here ? who : other, (here ? here : there)->address);
	else if (here->voter != there->voter)
		strv_addf(ret_differences, "only %s lists %s as a voter", here->voter ? who : other, here->address);
}

/*
 * Lists the differences between the peers of the server in `info` and the reference peer set. `counting` is the
 * reference peer set, sorted by address.
 */
static void list_differences(const struct diagnosis *diagnosis, const struct server_info *info,
                             const struct peer *const *counting, struct strv *ret_differences)
{
	size_t count = info->server->view.peer_count, counting_count = diagnosis->peers_of->view.peer_count;
	_cleanup_free_ const struct peer **list = sorted_peers(&info->server->view);
	size_t i = 0, k = 0;

	while (i < count || k < counting_count) {
		int order = i == count ? 1 : k == counting_count ? -1 : strcmp(list[i]->address, counting[k]->address);

		compare_pair(order <= 0 ? list[i] : NULL, order >= 0 ? counting[k] : NULL, server_name(info),
		             diagnosis->peers_of->name, ret_differences);
		i += order <= 0;
		k += order >= 0;
	}
}

/* A server that lost its data and started a separate cluster can still have its address. */
static bool shares_only_addresses(const struct diagnosis *diagnosis, const struct server_info *info)
{
	const struct agent_view *own = &info->server->view, *reference = &diagnosis->peers_of->view;

	ARRAY_FOR_EACH (peer, own->peers, own->peer_count)
		ARRAY_FOR_EACH (other, reference->peers, reference->peer_count)
			if (!peer_has_other_id(peer, other->id))
				return false;
	return own->peer_count > 0 && !own->self.leader_address;
}

static void add_peers_disagree(struct diagnosis *diagnosis, struct server_info *info, const struct strv *differences)
{
	_cleanup_free_ char *list = list_names(differences);
	struct finding *finding =
	    diagnosis_add(diagnosis, FINDING_PEERS_DISAGREE, info, "the Raft peers of %s and %s differ: %s",
	                  server_name(info), diagnosis->peers_of->name, list);

	if (info->server->view.peer_count == 0)
		finding_suspect(finding, CURE_RAFT_PORT,
		                "it lost its data directory, or the leader's log entries do not reach it");
	else
		finding_suspect_network(finding, CURE_RAFT_PORT,
		                        "it is lagging, or the leader cannot reach it on port %d",
		                        node_addresses_ports_of(info->server->container).rpc);
	remedy_logs(info, false, finding);
	if (diagnosis_is_stranger(diagnosis, info) || shares_only_addresses(diagnosis, info)) {
		finding_explain(finding, CURE_TWO_CLUSTERS, "two clusters: these servers have no Raft peer in common");
		remedy_explain(finding);
	}
	info->explained = true;
}

static void check_peers_disagree(struct diagnosis *diagnosis)
{
	_cleanup_free_ const struct peer **counting = NULL;

	if (!diagnosis->peers_of || (diagnosis->leaders_disagree && diagnosis_find_stranger(diagnosis)))
		return;
	counting = sorted_peers(&diagnosis->peers_of->view);
	FOR_EACH_SERVER (info, diagnosis) {
		const struct agent_view *view = &info->server->view;
		_cleanup_strv_ struct strv differences = STRV_INIT;

		if (!view->peers_known || info->explained || view->peers == diagnosis->peers_of->view.peers ||
		    (view->peer_count == 0 && (!info->peer || !diagnosis_has_quorum(diagnosis))))
			continue;
		list_differences(diagnosis, info, counting, &differences);
		if (differences.count > 0)
			add_peers_disagree(diagnosis, info, &differences);
	}
}

static void check_raft_unknown(struct diagnosis *diagnosis)
{
	const struct err *err = NULL;
	struct finding *finding;

	if (diagnosis->answered == 0 || diagnosis->peers_of ||
	    !(diagnosis->leader_address || acl_denial_hides_leader(diagnosis)))
		return;
	FOR_EACH_SERVER (info, diagnosis)
		if (!err && info->answered && err_is_set(&info->server->view.peers_err))
			err = &info->server->view.peers_err;
	/* The finding about the denied queries names the missing rule. */
	if (err && permission_error_is_acl(err) && !acl_denial_is_fault(diagnosis))
		return;
	finding = diagnosis_add(diagnosis, FINDING_RAFT_UNKNOWN, NULL, "%s%s%s",
	                        diagnosis_has_only_status(diagnosis)
	                            ? "the servers report the leader and the Raft peers, but not which peers are "
	                              "voters, so all peers are assumed to be voters"
	                            : "no server reports which Raft peers are voters",
	                        err ? ": " : "", err ? err->message : "");
	finding_guess(finding, err && permission_error_is_acl(err)
	                           ? "Consul's ACLs reject the token"
	                           : "this Consul version may be too old to report the voters");
	finding_set_lookup(finding, "kubectl consul exec {set} -- operator raft list-peers -stale");
}

/*
 * Returns whether another finding already reports this peer's gossip member, either as a failed member without a pod or
 * as a server outside the observed pods.
 */
static bool is_told_by_member(const struct diagnosis *diagnosis, const struct peer *peer)
{
	const struct agent_view *members = diagnosis->members_of ? &diagnosis->members_of->view : NULL;

	for (size_t i = 0; members && i < members->member_count; i++)
		if (members->members[i].is_server && !diagnosis->member_taken[i] &&
		    members->members[i].status != MEMBER_LEFT &&
		    diagnosis_peer_of_member(diagnosis, &members->members[i]) == peer)
			return true;
	return false;
}

/* Returns the server that this outdated peer entry belonged to, or NULL. */
static const struct server_info *former_place(const struct diagnosis *diagnosis, const struct peer *peer)
{
	FOR_EACH_SERVER (info, diagnosis)
		if (info->peer && ((peer->id && str_equal(peer->id, info->peer->id)) ||
		                   (peer->name && str_equal(peer->name, info->server->name))))
			return info;
	return NULL;
}

/*
 * Suggests `reap` for the peer. The command identifies the peer by its name if that is known, otherwise by its ID, and
 * otherwise by its address.
 */
static void reap_peer(const struct diagnosis *diagnosis, const struct peer *peer, struct finding *finding)
{
	_cleanup_strv_ struct strv names = STRV_INIT;

	strv_add(&names, peer->name ? peer->name : str_is_empty(peer->id) ? peer->address : peer->id);
	remedy_reap(diagnosis, &names, finding);
}

static void check_dead_peers(struct diagnosis *diagnosis)
{
	const struct agent_view *view = diagnosis->peers_of ? &diagnosis->peers_of->view : NULL;

	/* Dead peers cannot be removed without a quorum, and the finding quorum-lost already lists the dead voters. */
	if (!diagnosis_has_quorum(diagnosis))
		return;
	for (size_t i = 0; view && i < view->peer_count; i++) {
		const struct peer *peer = &view->peers[i];
		const struct server_info *former = former_place(diagnosis, peer);
		struct finding *finding;

		if (diagnosis->peer_taken[i] || is_told_by_member(diagnosis, peer))
			continue;
		finding = diagnosis_add(diagnosis, FINDING_DEAD_PEER, NULL, "Raft peer %s%s%s%s belongs to no server%s",
		                        peer->address, peer->name ? " (" : "", peer->name ? peer->name : "",
		                        peer->name ? ")" : "", peer->voter ? ", and counts as a dead voter" : "");
		if (former)
			finding_set_cause(finding,
			                  "this is the old address of %s; the leader removes it within a minute",
			                  server_name(former));
		else
			finding_guess(finding, "a server was deleted before it had left the Consul cluster");
		if (!diagnosis->leader_address)
			continue;
		if (former)
			remedy_health("--wait", finding);
		else
			reap_peer(diagnosis, peer, finding);
	}
}

/* -------------------------------------------------------------------------------------- one server */

static int64_t running_for(const struct diagnosis *diagnosis, const struct server_info *info)
{
	const struct kube_container *container = info->server->container;

	if (!container || container->started_at == 0)
		return INT64_MAX;
	return diagnosis->state->taken_at - container->started_at;
}

/* The leader never adds a server in bootstrap mode while another server is in that mode (observed with Consul 1.14). */
static bool shares_bootstrap_mode(const struct diagnosis *diagnosis, const struct server_info *info)
{
	if (!info->member || info->member->expect != 1)
		return false;
	FOR_EACH_SERVER (other, diagnosis)
		if (other != info && other->member && other->member->expect == 1)
			return true;
	return false;
}

static bool check_not_in_raft(struct diagnosis *diagnosis, struct server_info *info)
{
	struct finding *finding;

	if (!info->answered || info->peer || !diagnosis->peers_of || !diagnosis_works(diagnosis))
		return false;
	finding =
	    diagnosis_add(diagnosis, FINDING_NOT_IN_RAFT, info, "%s is alive, but not a Raft peer", server_name(info));
	if (info->server->view.self_known && !info->server->view.self.is_server)
		finding_explain(finding, CURE_RUNS_AS_CLIENT, "its agent runs as a client, without -server");
	else if (shares_bootstrap_mode(diagnosis, info))
		finding_explain(finding, CURE_BOOTSTRAP_MODE,
		                "the leader does not add this server, because several servers run in bootstrap mode");
	else if (running_for(diagnosis, info) < STABILIZATION_S)
		finding_set_cause(finding, "it started a moment ago; the leader adds it within a minute");
	else
		finding_suspect(finding, CURE_PEER_CONFLICT,
		                "the leader does not add this server because its datacenter, Raft protocol "
		                "version or node ID conflicts with the cluster");
	if (running_for(diagnosis, info) < STABILIZATION_S)
		remedy_health("--wait", finding);
	else
		remedy_errors(finding);
	return true;
}

static bool check_not_voter(struct diagnosis *diagnosis, struct server_info *info)
{
	int64_t running_s = running_for(diagnosis, info);
	struct finding *finding;

	if (!info->answered || !info->peer || info->peer->voter || info->reserve || !diagnosis_works(diagnosis))
		return false;
	finding =
	    diagnosis_add(diagnosis, FINDING_NOT_VOTER, info, "%s is a Raft peer but not a voter", server_name(info));
	if (running_s < STABILIZATION_S) {
		finding_set_cause(finding,
		                  "it started %" PRId64
		                  " s ago, and becomes a voter after 10 s of stability (server_stabilization_time)%s",
		                  running_s, running_s > 20 ? "; this period starts again after each election" : "");
		remedy_health("--wait", finding);
	} else {
		finding_suspect(
		    finding, CURE_LAG,
		    "autopilot does not consider it stable: it is lagging, or often loses contact with the leader");
		remedy_logs(info, false, finding);
	}
	return true;
}

static bool check_no_leader_known(struct diagnosis *diagnosis, struct server_info *info)
{
	const struct agent_view *view = &info->server->view;
	struct finding *finding;

	if (!view->self_known || view->self.leader_address || !diagnosis_works(diagnosis))
		return false;
	finding = diagnosis_add(diagnosis, FINDING_NO_LEADER_KNOWN, info, "%s knows of no leader (%s)",
	                        server_name(info), raft_role_name(view->self.role));
	finding_suspect_network(finding, CURE_RAFT_PORT, "%sit and %s cannot reach each other on port %d",
	                        running_for(diagnosis, info) < STABILIZATION_S ? "it started a moment ago, or " : "",
	                        diagnosis->assessment->leader_name,
	                        node_addresses_ports_of(info->server->container).rpc);
	remedy_logs(info, false, finding);
	return true;
}

static bool check_old_address(struct diagnosis *diagnosis, struct server_info *info)
{
	const char *ip = server_address(info->server);
	struct finding *finding;

	if (!info->answered || !info->peer || info->live || !diagnosis_works(diagnosis))
		return false;
	finding =
	    diagnosis_add(diagnosis, FINDING_DEAD_PEER, info, "Raft lists %s at the address %s, but its pod now has %s",
	                  server_name(info), info->peer->address, ip ? ip : "no address");
	finding_guess(finding, "its pod was recreated; the leader replaces the address within a minute");
	remedy_health("--wait", finding);
	return true;
}

static bool check_lag(struct diagnosis *diagnosis, struct server_info *info)
{
	const struct server_status *status = &diagnosis->assessment->servers[info - diagnosis->infos];
	const struct self *self = &info->server->view.self;
	bool is_behind = status->lag_known && status->lag > LAG_MAX_ENTRIES;
	bool is_late = info->server->view.self_known && self->last_contact_ms > LAST_CONTACT_MAX_MS && !status->leader;
	struct finding *finding;

	if (!diagnosis_works(diagnosis) || (!is_behind && !is_late))
		return false;
	if (is_behind)
		finding = diagnosis_add(diagnosis, FINDING_LAG, info, "%s is %" PRIu64 " log entries behind %s",
		                        server_name(info), status->lag, diagnosis->assessment->leader_name);
	else
		finding =
		    diagnosis_add(diagnosis, FINDING_LAG, info, "%s has not heard from the leader for %" PRId64 " s",
		                  server_name(info), self->last_contact_ms / 1000);
	finding_guess(finding,
	              "the server is still catching up after it started, or its disk, CPU or network is too slow");
	remedy_health("--deep", finding);
	return false;
}

/*
 * Reports a voter that autopilot considers unhealthy. It skips servers that already have a finding, for example because
 * they lag or have lost contact with the leader.
 */
static bool check_unhealthy(struct diagnosis *diagnosis, struct server_info *info)
{
	struct finding *finding;

	if (!info->unhealthy || info->worst >= SEVERITY_WARNING)
		return false;
	finding = diagnosis_add(diagnosis, FINDING_VOTER_UNHEALTHY, info,
	                        "autopilot currently reports %s as unhealthy%s", server_name(info),
	                        diagnosis->assessment->quorum.tolerance == 0
	                            ? "; while this server is unhealthy, the cluster cannot tolerate another failure"
	                            : "");
	finding_guess(
	    finding, "its last contact with the leader is too old (last_contact_threshold), or its Raft log is behind");
	remedy_health("--deep", finding);
	return false;
}

/* ------------------------------------------------------------------------------- the number of voters */

static void check_redundancy(struct diagnosis *diagnosis)
{
	const struct quorum *quorum = &diagnosis->assessment->quorum;
	const struct agent_view *view = diagnosis->peers_of ? &diagnosis->peers_of->view : NULL;
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *list = NULL;
	struct finding *finding;

	/*
	 * The check uses live_voters instead of `tolerance`, because `tolerance` excludes the voters that autopilot
	 * considers unhealthy. A separate finding already reports those voters.
	 */
	if (!quorum->known || !diagnosis_works(diagnosis) || quorum->live_voters > quorum->quorum ||
	    cluster_state_size(diagnosis->state) < 3 || diagnosis_has(diagnosis, SEVERITY_DEGRADED) ||
	    diagnosis_has_denial(diagnosis))
		return;
	finding = diagnosis_add(diagnosis, FINDING_REDUNDANCY_LOST, NULL,
	                        "%" PRId64 " voter%s alive, and %" PRId64
	                        " %s needed for quorum: if one more voter fails, the cluster stops",
	                        quorum->live_voters, quorum->live_voters == 1 ? " is" : "s are", quorum->quorum,
	                        quorum->quorum == 1 ? "is" : "are");
	for (size_t i = 0; view && i < view->peer_count; i++)
		if (view->peers[i].voter && !diagnosis->peer_taken[i])
			strv_add(&names, view->peers[i].name ? view->peers[i].name : view->peers[i].address);
	if (names.count == 0)
		return;
	list = list_names(&names);
	finding_set_cause(finding, "these voters do not match any of the checked pods, so they are counted as dead: %s",
	                  list);
}

static void check_even_voters(struct diagnosis *diagnosis)
{
	const struct quorum *quorum = &diagnosis->assessment->quorum;
	struct finding *finding;

	if (!quorum->known || quorum->voters % 2 != 0 || quorum->voters < 4 ||
	    diagnosis_has(diagnosis, SEVERITY_DEGRADED))
		return;
	finding = diagnosis_add(diagnosis, FINDING_EVEN_VOTERS, NULL,
	                        "%" PRId64 " voters tolerate no more failures than %" PRId64 " would", quorum->voters,
	                        quorum->voters - 1);
	if (diagnosis->state->other_count > 0)
		finding_set_cause(finding, "the cluster's StatefulSets have %" PRId64 " replicas in total",
		                  cluster_state_size(diagnosis->state));
	else
		finding_set_cause(finding, "the %s has %" PRId64 " replica%s",
		                  kube_workload_kind(diagnosis->state->set.workload), diagnosis->state->set.replicas,
		                  PLURAL(diagnosis->state->set.replicas));
	if (diagnosis->state->set.replicas == quorum->voters)
		remedy_scale(diagnosis, quorum->voters + 1, finding);
}

const struct diagnosis_check raft_checks[] = {
	{ .cluster = check_peers_disagree }, { .cluster = check_raft_unknown }, { .cluster = check_dead_peers },
	{ .server = check_not_in_raft },     { .server = check_not_voter },     { .server = check_no_leader_known },
	{ .server = check_old_address },     { .server = check_lag },           { .server = check_unhealthy },
	{ .cluster = check_redundancy },     { .cluster = check_even_voters },  { 0 },
};
