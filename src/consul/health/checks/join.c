/* Findings 31x explain why running servers cannot find each other. */
#include "consul/health/remedies/remedy.h"
#include "util/json.h"

/*
 * Returns whether the member list of diagnosis->members_of, usually the leader, shows the server as alive at its
 * current address.
 */
static bool has_joined(const struct server_info *info)
{
	return info->member && !server_has_former_entry(info) && info->member->status == MEMBER_ALIVE;
}

/*
 * Returns another server with the same node ID as `info`, or NULL. If the other server has not joined the cluster, it
 * is returned only if it precedes `info` in diagnosis->infos. This way, a pair of servers that have both not joined is
 * reported only once.
 */
static const struct server_info *find_namesake(const struct diagnosis *diagnosis, const struct server_info *info)
{
	const char *id = server_node_id(info->server);

	if (str_is_empty(id))
		return NULL;
	FOR_EACH_SERVER (other, diagnosis)
		if (other != info && str_equal(server_node_id(other->server), id) &&
		    (has_joined(other) || other < info))
			return other;
	return NULL;
}

static bool check_node_id(struct diagnosis *diagnosis, struct server_info *info)
{
	const struct server_info *other = has_joined(info) ? NULL : find_namesake(diagnosis, info);
	struct finding *finding;

	if (!other)
		return false;
	finding = diagnosis_add(diagnosis, FINDING_NODE_ID_SHARED, info, "%s and %s have the same node ID, %s",
	                        server_name(info), server_name(other), server_node_id(info->server));
	finding_guess(finding, "a volume was copied, or the configuration sets a node ID; Consul rejects a second "
	                       "server with the same ID");
	remedy_node_id(diagnosis, info, finding);
	return true;
}

static bool check_gossip_key(struct diagnosis *diagnosis, struct server_info *info)
{
	struct finding *finding;

	if (!info->server->other_key || !diagnosis->members_of)
		return false;
	finding =
	    diagnosis_add(diagnosis, FINDING_GOSSIP_KEY, info, "%s has a different gossip key than %s, and cannot join",
	                  server_name(info), diagnosis->members_of->name);
	finding_guess(finding, "the server uses a gossip key from its configuration or from an earlier rotation, but "
	                       "the other servers no longer have that key");
	remedy_keyring(diagnosis, info, finding);
	return true;
}

static void check_service(struct diagnosis *diagnosis)
{
	const char *service = diagnosis->state->set.service_name;
	struct finding *finding;

	if (!diagnosis->state->hides_unready)
		return;
	finding = diagnosis_add(diagnosis, FINDING_SERVICE_HIDES_UNREADY, NULL,
	                        "Service %s publishes no DNS names for pods that are not ready", service);
	finding_set_cause(finding, "without publishNotReadyAddresses, the servers can find each other only when they "
	                           "are ready, but they become ready only when they have a leader");
	remedy_publish(diagnosis, finding);
	FOR_EACH_SERVER (info, diagnosis)
		if (info->wanted && info->answered && !info->member)
			info->explained = true;
}

static bool has_no_join_address(const struct self *self)
{
	return json_get(self->loaded, "RetryJoinLAN") && self->network.retry_join.count == 0 &&
	       !json_first(json_get(self->loaded, "StartJoinAddrsLAN"));
}

/* The finding does not depend on whether the servers are members now, because a manual join hides the fault. */
static void check_join_address(struct diagnosis *diagnosis)
{
	const struct cluster_state *state = diagnosis->state;
	_cleanup_group_ struct group group = GROUP_INIT;
	_cleanup_free_ char *flag =
	    xasprintf("-retry-join=%s.%s.svc",
	              str_is_empty(state->set.service_name) ? "HEADLESS-SERVICE" : state->set.service_name,
	              state->namespace_name);
	struct finding *finding;

	FOR_EACH_SERVER (info, diagnosis)
		if (info->wanted && has_no_join_address(&info->server->view.self))
			group_add(&group, info);
	if (group.count == 0 || cluster_state_size(state) < 2)
		return;
	finding = diagnosis_add(diagnosis, FINDING_NO_JOIN_ADDRESS, NULL,
	                        "%s %s no retry_join, and may not rejoin the cluster after a restart",
	                        group_names(&group), group.count == 1 ? "has" : "have");
	finding_set_cause(finding, "the servers' arguments need %s, because `consul join` helps only temporarily",
	                  flag);
	if (remedy_keeps_data(state) || !remedy_move(diagnosis, finding))
		remedy_edit_set(diagnosis, "that argument", finding);
}

const struct diagnosis_check join_checks[] = { { .server = check_node_id },
	                                       { .server = check_gossip_key },
	                                       { .cluster = check_service },
	                                       { .cluster = check_join_address },
	                                       { 0 } };
