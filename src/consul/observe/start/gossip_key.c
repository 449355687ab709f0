#include "consul/observe/start/gossip_key.h"

#include <string.h>

#include "consul/model/tls/encryption.h"
#include "consul/model/labels.h"
#include "consul/observe/diagnostics/join_failure.h"
#include "kube/objects/secret.h"

static const struct kube_env *find_variable(const struct kube_container *container)
{
	for (size_t i = 0; container && i < container->env_count; i++)
		if (container->env[i].secret && container->env[i].secret_key &&
		    strstr(container->env[i].name, "GOSSIP"))
			return &container->env[i];
	return NULL;
}

/*
 * Reads the gossip key from the Secret `name`. `variable` is the container's environment variable that specifies which
 * entry of the Secret holds the gossip key. If `deploy` created the Secret, `variable` is NULL, and the gossip key is
 * read from the entry gossip.json.
 */
static int read_key(const struct consul_cluster *cluster, const char *name, const struct kube_env *variable,
                    char **ret_key, struct err *err)
{
	_cleanup_json_secret_ cJSON *secret = NULL;
	_cleanup_secret_ char *text = NULL;

	if (secret_read(cluster->client, cluster->namespace_name, name, cluster_deadline(cluster, REQUEST_VERDICT),
	                &secret, err) < 0 ||
	    secret_text(secret, variable ? variable->secret_key : MANIFEST_GOSSIP_FILE, &text, err) < 0)
		return -1;
	if (text && !variable)
		return keyring_decode_gossip(text, ret_key, err);
	*ret_key = text ? str_trim(text, strlen(text)) : NULL;
	return 0;
}

int startcheck_gossip_key(const struct consul_cluster *cluster, struct cluster_state *state, struct err *ret_unread,
                          struct err *err)
{
	const struct server *leader = cluster_state_claimed_leader(state);
	const bool is_ours = statefulset_is_ours(&state->set);
	const struct kube_env *variable = is_ours ? NULL : find_variable(state->agent.container);
	_cleanup_free_ char *name = variable ? xstrdup(variable->secret) : xasprintf("%s-gossip", state->set.name);
	_cleanup_(keyring_release) struct keyring ring = KEYRING_INIT;
	_cleanup_err_ struct err ignored = ERR_INIT;
	struct err *unread = ret_unread ? ret_unread : &ignored;
	_cleanup_secret_ char *key = NULL;

	if (!leader || !leader->view.self.gossip_encrypted || (!is_ours && !variable))
		return 0;
	if (read_key(cluster, name, variable, &key, unread) < 0 || !key)
		return unread->kind == ERR_INTERRUPTED ? err_move(err, unread) : 0;
	if (join_failure_read_ring(cluster->client, &cluster->access, leader,
	                           cluster_deadline(cluster, REQUEST_VERDICT), &ring, err) < 0)
		return -1;
	state->blockers.is_key_unchecked = ring.entry_count == 0;
	if (!keyring_admits(&ring, key))
		start_blockers_add(&state->blockers, BLOCKER_EMPTY, BLOCKED_BY_GOSSIP_KEY,
		                   "secret/%s has a gossip key that not all agents use, so a server or client "
		                   "agent that starts with that key cannot join",
		                   name)
		    ->hint = printed_text(
		    cluster_state_target(state),
		    is_ours
		        ? "to put the same key in the Secret and the keyring: kubectl consul rotate gossip-key {set}"
		        : "copy the gossip key that the servers use into the Secret; to see that key: kubectl consul "
		          "exec {set} -- keyring -list");
	return 0;
}
