#include "consul/health/remedies/activation.h"

#include "consul/health/remedies/remedy.h"
#include "util/format.h"

static size_t count_in_bootstrap_mode(const struct cluster_state *state)
{
	const struct server *leader = cluster_state_claimed_leader(state);
	size_t count = 0;

	if (!leader)
		return 0;
	ARRAY_FOR_EACH (member, leader->view.members, leader->view.member_count)
		count += member->status == MEMBER_ALIVE && member->expect == 1;
	return count;
}

const char *activation_obstacle(const struct cluster_state *state, const struct pending_config *pending)
{
	if (pending->effect == PENDING_ABANDONS_DATA)
		return "a server cannot continue with another datacenter or data directory, so revert that change";
	if (pending->effect == PENDING_ISOLATES && cluster_state_size(state) > 1)
		return "a restarted server could not communicate with the others, so revert the change, and enable "
		       "encryption in stages";
	if (pending->effect == PENDING_ENABLES_ACLS ||
	    (pending->effect == PENDING_DENIES && state->token.source == TOKEN_NONE))
		return "ACLs would deny the plugin access to a restarted server, so Kubernetes must restart the "
		       "servers; "
		       "expect a short outage, after which clients may need a token";
	if (count_in_bootstrap_mode(state) > 1)
		return "the leader does not update the Raft addresses of servers in bootstrap mode, so Kubernetes "
		       "must restart the servers; expect a short outage";
	return NULL;
}

char *activation_command(const struct cluster_state *state, const struct pending_config *pending)
{
	const struct command_target target = cluster_state_target(state);
	_cleanup_free_ char *objects = shell_quote_all(&pending->objects), *set = shell_quote(state->set.name);

	if (pending->effect >= PENDING_ISOLATES)
		return printed_text(target, "kubectl edit%s {namespace}", objects);
	if (remedy_can_roll(state))
		return printed_text(target, "kubectl rollout restart statefulset/%s {namespace}", set);
	return xstrdup("kubectl consul explain config-not-loaded");
}
