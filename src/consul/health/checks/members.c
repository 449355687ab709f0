/* Findings 3xx report which servers see each other in gossip. Client agents are ignored. */
#include "consul/health/diagnosis.h"

#include <assert.h>
#include <inttypes.h>

#include "consul/health/remedies/remedy.h"
#include "consul/model/logs/log_patterns.h"
#include "consul/model/node_addresses.h"
#include "util/format.h"
#include "util/mem.h"

/* Explains that the member list still has the address of the server's previous pod. */
static void set_former_cause(struct finding *finding, const struct server_info *info)
{
	finding_explain(finding, CURE_NOT_JOINED,
	                "the member list still has the server's old address, %s; the server has not yet joined with "
	                "its new address, %s",
	                info->member->address, server_address(info->server));
}

static bool is_servers_address(const struct diagnosis *diagnosis, const char *address)
{
	FOR_EACH_SERVER (info, diagnosis)
		if (server_has_address(info->server, address))
			return true;
	return false;
}

/*
 * Returns whether the server is isolated and will not join the other servers by itself. That is the case if it has had
 * time to join, sees no other server alive, and has no other server's current address in its member list. Consul's
 * retry_join stops after its first success, even if the server joined only itself, or a server that exited immediately
 * afterward.
 */
static bool is_stuck(const struct diagnosis *diagnosis, const struct server_info *info)
{
	const struct agent_view *view = &info->server->view;

	if (!view->members_known || !server_has_settled(diagnosis, info))
		return false;
	ARRAY_FOR_EACH (member, view->members, view->member_count)
		if (member->is_server && !server_has_address(info->server, member->address) &&
		    (member->status == MEMBER_ALIVE || is_servers_address(diagnosis, member->address)))
			return false;
	return true;
}

/* Returns whether the server's log shows failed retry_join attempts. */
static bool is_trying(const struct server_info *info)
{
	const struct recent_log *log = &info->server->diagnostics.log;

	for (size_t i = 0; i < log->group_count; i++)
		if (log_pattern_find(LOG_ROLE_JOIN_RETRY, log->groups[i].pattern))
			return true;
	return false;
}

/*
 * If the server has stopped trying to join the cluster, sets that as the finding's cause, suggests a join command, and
 * returns true. Otherwise returns false.
 */
static bool explain_stuck(const struct diagnosis *diagnosis, const struct server_info *info, struct finding *finding)
{
	_cleanup_free_ char *address = NULL;

	if (!diagnosis->members_of->pod.ip || diagnosis->members_of == info->server || !is_stuck(diagnosis, info) ||
	    is_trying(info))
		return false;
	finding_guess(finding, "it sees no other live server, and has stopped trying to join. Consul stops retry_join "
	                       "after the first successful join, even if the server only reached itself");
	if (info->server->view.self.network.gossip_address && info->server->view.self.network.retry_join.count == 0) {
		finding_set_cause(finding, "it has no retry_join, and so does not look for the other servers");
		finding_set_permanent(finding,
		                      "that remedy is temporary; to make it permanent, add retry_join (see CON326)");
	}
	address = node_addresses_join_server(info->server, diagnosis->members_of);
	remedy_join(diagnosis, info, address, finding);
	return true;
}

static bool check_failed(struct diagnosis *diagnosis, struct server_info *info)
{
	bool is_former = server_has_former_entry(info);
	struct finding *finding;

	if (!info->answered || !info->member ||
	    (info->member->status != MEMBER_FAILED && info->member->status != MEMBER_UNKNOWN))
		return false;
	finding = diagnosis_add(diagnosis, FINDING_MEMBER_FAILED, info,
	                        "%s responds, but the member list of %s shows it as %s", server_name(info),
	                        diagnosis->members_of->name, member_status_name(info->member->status));
	if (is_former && explain_stuck(diagnosis, info, finding))
		return true;
	if (is_former)
		set_former_cause(finding, info);
	else
		finding_suspect_network(
		    finding, CURE_GOSSIP_PORT,
		    "%sthe network blocks gossip (port %d, TCP and UDP) between its node and the others",
		    server_has_settled(diagnosis, info) ? "" : "it has just restarted; or ",
		    node_addresses_ports_of(info->server->container).gossip);
	remedy_health(is_former ? "--wait" : "--members", finding);
	return true;
}

/*
 * Explains why another server lists this server as "left" although it did not leave. Suggests waiting, or running
 * `scale`, which makes the server join again. Returns false if no server wrongly lists it as "left"
 * (server_seen_left_by).
 */
static bool explain_left(const struct diagnosis *diagnosis, const struct server_info *info, struct finding *finding)
{
	const struct server *believer = server_seen_left_by(diagnosis, info);

	if (!believer)
		return false;
	if (!server_has_settled(diagnosis, info)) {
		finding_guess(
		    finding, "it has just started or was briefly unreachable, and %s does not know yet that it is back",
		    believer->name);
		remedy_health("--wait", finding);
		return true;
	}
	finding_guess(
	    finding,
	    "it did not leave, but %s may still list it as left because an earlier server with the same name left. "
	    "This can last for minutes. To make the server join immediately, run the plugin's scale command",
	    believer->name);
	remedy_scale(diagnosis, diagnosis->state->set.replicas, finding);
	return true;
}

/*
 * Explains a server that autopilot marked as left while the server was unreachable. Returns false if that is not the
 * cause.
 */
static bool explain_return(const struct diagnosis *diagnosis, const struct server_info *info, struct finding *finding)
{
	if (!server_has_lost(info, diagnosis->members_of))
		return false;
	finding_guess(
	    finding,
	    "it was, or still is, disconnected from %s; once the network works, it rejoins by itself within a minute",
	    diagnosis->members_of->name);
	remedy_health("--wait", finding);
	return true;
}

static bool check_left(struct diagnosis *diagnosis, struct server_info *info)
{
	struct finding *finding;

	if (!info->answered || !info->member ||
	    (info->member->status != MEMBER_LEFT && info->member->status != MEMBER_LEAVING))
		return false;
	finding = diagnosis_add(diagnosis, FINDING_MEMBER_LEFT, info, "%s is running, but has left the cluster (%s)",
	                        server_name(info), member_status_name(info->member->status));
	if (explain_stuck(diagnosis, info, finding) || explain_return(diagnosis, info, finding) ||
	    explain_left(diagnosis, info, finding))
		return true;
	if (server_has_former_entry(info))
		set_former_cause(finding, info);
	else
		finding_suspect(finding, CURE_LEFT_FOR_GOOD,
		                "it left because `consul leave` was run, or because it was stopped with "
		                "leave_on_terminate enabled; it has not rejoined");
	remedy_logs(info, false, finding);
	return true;
}

static bool check_missing(struct diagnosis *diagnosis, struct server_info *info)
{
	const struct self *self = &info->server->view.self;
	bool is_leader = info->server->view.self_known && self->role == RAFT_LEADER;
	struct finding *finding;

	if (!info->answered || info->member || !diagnosis->members_of)
		return false;
	finding = diagnosis_add(diagnosis, FINDING_MEMBER_MISSING, info,
	                        "%s is running, but is not in the gossip member list of %s", server_name(info),
	                        diagnosis->members_of->name);
	if (!is_leader && explain_stuck(diagnosis, info, finding))
		return true;
	if (is_leader)
		finding_suspect(finding, CURE_TWO_CLUSTERS,
		                "it leads a separate cluster: it started without data, with `bootstrap` or "
		                "bootstrap_expect 1");
	else if (diagnosis_is_stranger(diagnosis, info))
		finding_explain(finding, CURE_TWO_CLUSTERS,
		                "two clusters: this server and %s have no Raft peer in common",
		                diagnosis->peers_of->name);
	else
		finding_suspect_network(finding, CURE_NOT_JOINED,
		                        "retry_join cannot reach the other servers, or the gossip key, the "
		                        "datacenter or the TLS settings differ");
	if (diagnosis_is_stranger(diagnosis, info))
		remedy_explain(finding);
	else
		remedy_logs(info, false, finding);
	return true;
}

/* ------------------------------------------------------------------------ members outside these pods */

/*
 * Returns whether member i of the reference member list is a server outside the observed pods, and has one of the
 * statuses. statuses is a bit set.
 */
static bool is_other(const struct diagnosis *diagnosis, size_t i, unsigned int statuses)
{
	const struct member *member = &diagnosis->members_of->view.members[i];

	return member->is_server && !diagnosis->member_taken[i] && (statuses & 1u << member->status);
}

/*
 * Adds "NAME (ADDRESS)" to ret_names for each server in the member list that matches no observed pod and whose status
 * is in the bit mask `statuses`.
 */
static void list_others(const struct diagnosis *diagnosis, unsigned int statuses, struct strv *ret_names)
{
	const struct agent_view *view = diagnosis->members_of ? &diagnosis->members_of->view : NULL;

	for (size_t i = 0; view && i < view->member_count; i++)
		if (is_other(diagnosis, i, statuses))
			strv_addf(ret_names, "%s (%s)", view->members[i].name, view->members[i].address);
}

/*
 * Adds the names of the failed servers outside the observed pods to ret_nodes, in the form that `reap` accepts. Returns
 * how many of them are still voters.
 */
static size_t list_failed_nodes(const struct diagnosis *diagnosis, struct strv *ret_nodes)
{
	const struct agent_view *members = &diagnosis->members_of->view;
	size_t voting = 0;

	for (size_t i = 0; i < members->member_count; i++) {
		const struct peer *peer;

		if (!is_other(diagnosis, i, 1u << MEMBER_FAILED))
			continue;
		strv_add(ret_nodes, members->members[i].name);
		peer = diagnosis_peer_of_member(diagnosis, &members->members[i]);
		voting += peer && peer->voter;
	}
	return voting;
}

static void check_leftover_failed(struct diagnosis *diagnosis)
{
	_cleanup_strv_ struct strv names = STRV_INIT, nodes = STRV_INIT;
	_cleanup_free_ char *list = NULL;
	struct finding *finding;
	size_t voting;

	list_others(diagnosis, 1u << MEMBER_FAILED, &names);
	if (names.count == 0)
		return;
	list = list_names(&names);
	voting = list_failed_nodes(diagnosis, &nodes);
	if (names.count == 1)
		finding = diagnosis_add(diagnosis, FINDING_LEFTOVER_FAILED, NULL, "a failed server has no pod: %s%s",
		                        list, voting == 1 ? ", still a voter in Raft" : "");
	else
		finding = diagnosis_add(diagnosis, FINDING_LEFTOVER_FAILED, NULL,
		                        "failed servers that have no pod: %s; %zu of them still %s in Raft", list,
		                        voting, voting == 1 ? "votes" : "vote");
	finding_guess(
	    finding,
	    "the pod was deleted before its server left the cluster, and autopilot has not removed the server");
	if (diagnosis->leader_address)
		remedy_reap(diagnosis, &nodes, finding);
}

static void check_leftover_left(struct diagnosis *diagnosis)
{
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *list = NULL;
	struct finding *finding;

	list_others(diagnosis, 1u << MEMBER_LEFT, &names);
	if (names.count == 0)
		return;
	list = list_names(&names);
	finding = diagnosis_add(diagnosis, FINDING_LEFTOVER_LEFT, NULL,
	                        "servers that have left the cluster but are still in the member list: %s", list);
	finding_guess(finding, "the cluster was scaled down; Consul removes such servers from the list after 72 hours");
}

/*
 * Returns true if every member that is_other selects for `statuses` has a name of the form SET-N, like a pod of this
 * StatefulSet.
 */
static bool are_of_this_set(const struct diagnosis *diagnosis, unsigned int statuses)
{
	const struct agent_view *view = &diagnosis->members_of->view;

	for (size_t i = 0; i < view->member_count; i++)
		if (is_other(diagnosis, i, statuses) &&
		    kube_ordinal(diagnosis->state->set.name, view->members[i].name) < 0)
			return false;
	return true;
}

static void check_elsewhere(struct diagnosis *diagnosis)
{
	const unsigned int statuses = 1u << MEMBER_ALIVE | 1u << MEMBER_LEAVING | 1u << MEMBER_UNKNOWN;
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *list = NULL;
	struct finding *finding;

	list_others(diagnosis, statuses, &names);
	if (names.count == 0)
		return;
	list = list_names(&names);
	finding = diagnosis_add(diagnosis, FINDING_MEMBER_ELSEWHERE, NULL,
	                        "live servers that do not run in any of the checked pods: %s", list);
	if (are_of_this_set(diagnosis, statuses))
		finding_guess(finding, "the cluster was just scaled down, or a pod in another namespace is named like "
		                       "this StatefulSet's pods and joined this cluster");
	else
		finding_set_cause(finding, "a server that runs outside Kubernetes, or in another StatefulSet or "
		                           "namespace, has joined this cluster");
	for (size_t i = 0; i < diagnosis->members_of->view.member_count; i++)
		if (is_other(diagnosis, i, statuses)) {
			remedy_find_address(diagnosis->members_of->view.members[i].address, finding);
			return;
		}
}

/* ------------------------------------------------------------------------------- views compared */

static int compare_members(const void *a, const void *b)
{
	return strcmp((*(const struct member *const *)a)->name, (*(const struct member *const *)b)->name);
}

/* Returns the server members of a view, sorted by name. The caller frees the array. */
static const struct member **sorted_servers(const struct agent_view *view, size_t *ret_count)
{
	const struct member **list = xcalloc(view->member_count + 1, sizeof(*list));
	size_t count = 0;

	for (size_t i = 0; i < view->member_count; i++)
		if (view->members[i].is_server)
			list[count++] = &view->members[i];
	qsort(list, count, sizeof(*list), compare_members);
	*ret_count = count;
	return list;
}

static const char *seen_as(const struct member *member)
{
	return member ? member_status_name(member->status) : "absent";
}

/*
 * Returns whether to report that two member lists differ about the server `name`. A server that still exists is
 * reported unless another finding explains its state. Any other server is reported only if one of the lists shows it as
 * alive.
 */
static bool is_worth_telling(const struct diagnosis *diagnosis, const char *name, const struct member *here,
                             const struct member *there)
{
	FOR_EACH_SERVER (info, diagnosis)
		if (info->member && str_equal(info->member->name, name))
			return !info->explained;
	return (here && here->status == MEMBER_ALIVE) || (there && there->status == MEMBER_ALIVE);
}

struct comparison {
	struct diagnosis *diagnosis;
	const struct server_info *viewer;
	struct strv differences; /* The differences to report. */
};

static void compare_one(struct comparison *comparison, const struct member *here, const struct member *there)
{
	const struct diagnosis *diagnosis = comparison->diagnosis;
	const struct member *member = here ? here : there;

	assert(member);
	if (here && there && here->status == there->status && str_equal(here->address, there->address))
		return;
	diagnosis->assessment->views_agree = false;
	if (comparison->viewer->explained || !is_worth_telling(diagnosis, member->name, here, there))
		return;
	if (here && there && here->status == there->status)
		strv_addf(&comparison->differences, "%s sees %s at %s, but %s sees it at %s",
		          server_name(comparison->viewer), member->name, here->address, diagnosis->members_of->name,
		          there->address);
	else
		strv_addf(&comparison->differences, "%s sees %s as %s, but %s sees it as %s",
		          server_name(comparison->viewer), member->name, seen_as(here), diagnosis->members_of->name,
		          seen_as(there));
}

static void compare_view(struct comparison *comparison, const struct member **reference, size_t reference_count)
{
	size_t count, i = 0, k = 0;
	_cleanup_free_ const struct member **list = sorted_servers(&comparison->viewer->server->view, &count);

	while (i < count || k < reference_count) {
		int order = i == count ? 1 : k == reference_count ? -1 : strcmp(list[i]->name, reference[k]->name);

		compare_one(comparison, order <= 0 ? list[i] : NULL, order >= 0 ? reference[k] : NULL);
		i += order <= 0;
		k += order >= 0;
	}
}

static void check_views_disagree(struct diagnosis *diagnosis)
{
	struct comparison comparison = { .diagnosis = diagnosis };
	_cleanup_free_ char *list = NULL;
	_cleanup_free_ const struct member **reference = NULL;
	size_t reference_count;

	diagnosis->assessment->views_agree = true;
	if (!diagnosis->members_of)
		return;
	reference = sorted_servers(&diagnosis->members_of->view, &reference_count);
	FOR_EACH_SERVER (info, diagnosis) {
		const struct agent_view *view = &info->server->view;

		if (!view->members_known || view->members == diagnosis->members_of->view.members)
			continue;
		comparison.viewer = info;
		compare_view(&comparison, reference, reference_count);
	}
	if (comparison.differences.count > 0) {
		struct finding *finding;

		list = list_names(&comparison.differences);
		finding = diagnosis_add(diagnosis, FINDING_VIEWS_DISAGREE, NULL, "%s", list);
		finding_suspect_network(finding, CURE_GOSSIP_PORT,
		                        "the membership changed a few seconds ago; or the network blocks gossip (port "
		                        "%d, TCP and UDP) between some pods",
		                        node_addresses_ports_of(diagnosis->state->agent.container).gossip);
		remedy_health("--members", finding);
		FOR_EACH_SERVER (info, diagnosis)
			if (info->wanted && explain_left(diagnosis, info, finding))
				break;
	}
	strv_release(&comparison.differences);
}

/* Returns the failures that every other server has logged, because an isolated server sees all members fail. */
static int64_t count_failures(const struct diagnosis *diagnosis, const struct member *member)
{
	int64_t fewest = -1;

	FOR_EACH_SERVER (info, diagnosis) {
		const struct recent_log *log = &info->server->diagnostics.log;
		const struct member_stay *stay = recent_log_stay(log, member->name);
		const int64_t count = stay ? stay->failures : 0;

		if (log->known && info->member != member && (fewest < 0 || count < fewest))
			fewest = count;
	}
	return fewest;
}

static void check_repeated_failures(struct diagnosis *diagnosis)
{
	const struct agent_view *view = diagnosis->members_of ? &diagnosis->members_of->view : NULL;
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *list = NULL;
	struct finding *finding;

	for (size_t i = 0; view && i < view->member_count; i++) {
		const int64_t count = count_failures(diagnosis, &view->members[i]);

		if (count > 1 && view->members[i].status != MEMBER_LEFT)
			strv_addf(&names, "%s (%" PRId64 " times)", view->members[i].name, count);
	}
	if (names.count == 0)
		return;
	list = list_names(&names);
	finding = diagnosis_add(diagnosis, FINDING_FAILS_REPEATEDLY, NULL, "%s failed repeatedly in the last 5 minutes",
	                        list);
	finding_set_lookup(finding, "kubectl consul history {set}");
}

const struct diagnosis_check member_checks[] = {
	{ .server = check_failed },
	{ .server = check_left },
	{ .server = check_missing },
	{ .cluster = check_leftover_failed },
	{ .cluster = check_leftover_left },
	{ .cluster = check_elsewhere },
	{ .cluster = check_views_disagree },
	{ .cluster = check_repeated_failures },
	{ 0 },
};
