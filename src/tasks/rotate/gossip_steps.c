#include "tasks/rotate/gossip_steps.h"

#include <inttypes.h>

#include "consul/model/inventory/membership.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

void gossip_state_release(struct gossip_state *gossip)
{
	keyring_release(&gossip->ring);
	free_secret(gossip->current);
	free_secret(gossip->next);
	json_free_secret(gossip->secret);
	free(gossip->secret_name);
	free(gossip->next_entry);
	*gossip = (struct gossip_state){ 0 };
}

char *keyring_gossip_file(const char *key)
{
	return json_text_take(json_object("encrypt", json_string(key), NULL));
}

/* -------------------------------------------------------------------------------- missing servers */

static int check_encrypted(const struct cluster_state *state, struct err *err)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (server->view.self_known && server->view.self.gossip_known && !server->view.self.gossip_encrypted)
			return err_set(err, ERR_REFUSED, "%s does not encrypt gossip: there is no key to change",
			               server->name);
	return 0;
}

/* Refuses unless all agents in the member list of `viewer`, including client agents, are alive or have left. */
static int check_members(const struct server *viewer, struct err *err)
{
	ARRAY_FOR_EACH (member, viewer->view.members, viewer->view.member_count)
		if (member->status != MEMBER_ALIVE && member->status != MEMBER_LEFT)
			return err_set(err, ERR_REFUSED,
			               "%s is %s in the member list of %s: if the key were changed now, that member "
			               "would miss the new key and could not rejoin",
			               member->name, member_status_name(member->status), viewer->name);
	return 0;
}

/* Reports that the server's member list could not be read, for example because the token has no permission. */
static int check_silent(const struct server *server, struct err *err)
{
	const struct err *cause = &server->view.members_err;

	if (!err_is_set(cause))
		return err_set(err, ERR_REFUSED, "cannot read the member list of %s", server->name);
	return err_set(err, cause->kind == ERR_FORBIDDEN ? ERR_FORBIDDEN : ERR_REFUSED,
	               "cannot read the member list of %s: %s", server->name, cause->message);
}

static int check_server(const struct cluster_state *state, const struct server *server, struct err *err)
{
	if (!server->has_pod)
		return err_set(err, ERR_REFUSED, "%s has no pod", server->name);
	if (server->pod.deleting)
		return err_set(err, ERR_REFUSED, "pod %s is being deleted", server->name);
	if (!server->view.members_known)
		return check_silent(server, err);
	if (check_members(server, err) < 0)
		return -1;
	ARRAY_FOR_EACH (other, state->servers, state->server_count)
		if (cluster_state_wants_ordinal(state, other->ordinal) && !server_sees_alive(server, other))
			return err_set(err, ERR_REFUSED, "%s does not see %s as alive", server->name, other->name);
	return 0;
}

int keyring_check(const struct cluster_state *state, struct err *err)
{
	if (check_encrypted(state, err) < 0)
		return -1;
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if ((server->has_pod || cluster_state_wants_ordinal(state, server->ordinal)) &&
		    check_server(state, server, err) < 0)
			return printed_hint(err, cluster_state_target(state),
			                    "all servers must be alive while the key changes; "
			                    "`kubectl consul health {set}` shows what is wrong");
	return keyring_server(state) ? 0 : err_set(err, ERR_REFUSED, "no server responds");
}

int64_t keyring_alive(const struct cluster_state *state)
{
	int64_t most = 0;

	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		int64_t alive = 0;

		ARRAY_FOR_EACH (member, server->view.members, server->view.member_count)
			alive += member->status == MEMBER_ALIVE;
		if (alive > most)
			most = alive;
	}
	return most;
}

const struct server *keyring_server(const struct cluster_state *state)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (server->has_pod && server->container && server->view.members_known)
			return server;
	return NULL;
}

static int64_t agents_expected(const struct cluster_state *state, const struct keyring_pool *pool)
{
	return pool->is_wan ? state->set.replicas : keyring_alive(state);
}

const struct keyring_pool *keyring_incomplete_pool(const struct cluster_state *state, const struct keyring *ring)
{
	const struct keyring_pool *found = NULL;

	ARRAY_FOR_EACH (pool, ring->pools, ring->pool_count)
		if (pool->nodes < agents_expected(state, pool) && (!found || !pool->is_wan))
			found = pool;
	return found;
}

/* Refuses unless all agents responded. An agent that does not respond now would keep only the old key. */
static int check_complete(const struct cluster_state *state, const struct keyring *ring, struct err *err)
{
	const struct keyring_pool *pool = keyring_incomplete_pool(state, ring);
	const struct server *asked = keyring_server(state);
	const struct command_target target = cluster_state_target(state);

	if (!pool || !asked)
		return 0;
	err_set(err, ERR_REFUSED,
	        "only %" PRId64 " of %" PRId64 " agents in the %s gossip pool respond to %s: the rotation "
	        "cannot continue until all agents respond",
	        pool->nodes, agents_expected(state, pool), pool->is_wan ? "WAN" : "LAN", asked->name);
	/*
	 * The hint for the WAN pool does not suggest `health`, which does not check that the cluster's servers are in
	 * that pool.
	 */
	if (pool->is_wan)
		return printed_hint(err, target,
		                    "check that the servers can reach each other's WAN gossip port, then run this "
		                    "command again; to list the pool: kubectl consul exec {set} -- members -wan");
	return printed_hint(err, target,
	                    "wait until `kubectl consul health {set}` reports HEALTHY, then run this command again to "
	                    "continue");
}

/* --------------------------------------------------------------------------------------- the next step */

static const struct keyring_entry *entry_of(const struct keyring *ring, size_t pool, const char *key)
{
	ARRAY_FOR_EACH (entry, ring->entries, ring->entry_count)
		if (entry->pool == pool && str_equal(entry->key, key))
			return entry;
	return NULL;
}

static bool held_by_all(const struct keyring *ring, const char *key)
{
	for (size_t pool = 0; pool < ring->pool_count; pool++) {
		const struct keyring_entry *entry = entry_of(ring, pool, key);

		if (!entry || entry->holders < ring->pools[pool].nodes)
			return false;
	}
	return true;
}

static bool used_by_all(const struct keyring *ring, const char *key, bool told)
{
	for (size_t pool = 0; pool < ring->pool_count; pool++) {
		const struct keyring_entry *entry = entry_of(ring, pool, key);

		if (!entry || (entry->users < 0 ? !told : entry->users < ring->pools[pool].nodes))
			return false;
	}
	return true;
}

static const char *other_key(const struct keyring *ring, const char *key)
{
	for (size_t i = 0; i < ring->entry_count; i++)
		if (!str_equal(ring->entries[i].key, key))
			return ring->entries[i].key;
	return NULL;
}

static struct keyring_step step_of(enum keyring_step_kind kind, const char *key)
{
	return (struct keyring_step){ kind, key };
}

/* Returns the next step of a rotation that is in progress. */
static struct keyring_step next_of_rotation(const struct keyring *ring, const char *next, bool used)
{
	if (!held_by_all(ring, next))
		return step_of(KEYRING_STEP_INSTALL, next);
	if (!used_by_all(ring, next, used))
		return step_of(KEYRING_STEP_USE, next);
	return step_of(KEYRING_STEP_STORE, next);
}

/*
 * Returns true if all agents have the same single key, and it is not the Secret's key. This happens if someone replaced
 * the key using `consul keyring`.
 */
static bool is_replaced(const struct keyring *ring, const char *current)
{
	const char *only = other_key(ring, current);

	for (size_t i = 0; i < ring->entry_count; i++)
		if (!str_equal(ring->entries[i].key, only))
			return false;
	return only && held_by_all(ring, only);
}

static int refuse_other_key(const struct gossip_state *gossip, struct err *err)
{
	err_set(err, ERR_REFUSED, "not all agents use the gossip key in secret/%s: someone else has changed the key",
	        gossip->secret_name);
	return err_hint(
	    err,
	    "to see the gossip key in use, run `consul keyring -list` on a server; then write that key to the "
	    "Secret (under \"%s\"), or make all agents use the Secret's gossip key",
	    gossip->entry);
}

int keyring_next(const struct cluster_state *state, const struct gossip_state *gossip, struct keyring_step *ret_step,
                 struct err *err)
{
	const struct keyring *ring = &gossip->ring;
	const char *other = other_key(ring, gossip->current);
	const bool uses_current = held_by_all(ring, gossip->current) && used_by_all(ring, gossip->current, true);

	if (gossip->has_begun && !gossip->next && uses_current && !other) {
		*ret_step = step_of(KEYRING_STEP_DONE, NULL);
		return 0;
	}
	if (check_complete(state, ring, err) < 0)
		return -1;
	if (gossip->next)
		*ret_step = next_of_rotation(ring, gossip->next, gossip->was_told_to_use);
	else if (uses_current && other)
		*ret_step = step_of(KEYRING_STEP_REMOVE, other);
	else if (uses_current || is_replaced(ring, gossip->current))
		*ret_step = step_of(KEYRING_STEP_PREPARE, NULL);
	else /* Someone changed the keyring but not the Secret. Continuing might remove the key that is in use. */
		return refuse_other_key(gossip, err);
	return 0;
}

/* ------------------------------------------------------------------------------- who keeps the old key */

void keyring_leftovers(const struct cluster_state *state, struct strv *ret_claims)
{
	for (size_t i = 0; state->claims_known && i < state->claim_count; i++) {
		const char *name = state->claims[i].name;
		int64_t ordinal = cluster_state_claim_ordinal(state, name);

		if (ordinal >= 0 && !cluster_state_wants_ordinal(state, ordinal))
			strv_add(ret_claims, name);
	}
}

char *keyring_describe_leftovers(const struct cluster_state *state)
{
	_cleanup_strv_ struct strv claims = STRV_INIT;
	_cleanup_free_ char *names = NULL, *command = NULL;

	keyring_leftovers(state, &claims);
	if (claims.count == 0)
		return NULL;
	names = strv_join(&claims, ", ", " and ");
	command = printed_text(cluster_state_target(state), "kubectl consul scale %" PRId64 " --delete-claims {set}",
	                       state->set.replicas);
	return xasprintf("the data in %s still has the old key, so a server that starts with this data cannot join; "
	                 "`%s` deletes the data",
	                 names, command);
}

/*
 * Says which external machines need new files. An agent prefers the keyring in its data directory to the key in its
 * configuration, so a machine that missed the rotation must delete that keyring.
 */
static void describe_machines(const struct cluster_state *state, struct strv *lines)
{
	const struct machines *machines = &state->inventory.machines;
	_cleanup_strv_ struct strv members = STRV_INIT;
	_cleanup_free_ char *names = NULL;

	ARRAY_FOR_EACH (machine, machines->items, machines->count) {
		const struct member *member = machine_member(machine, &keyring_server(state)->view);
		_cleanup_free_ char *command = machine_renew_command(machine, cluster_state_target(state));

		if (member && member->status == MEMBER_ALIVE) {
			strv_add(&members, machine->name);
			continue;
		}
		strv_addf(lines,
		          "Warning: machine %s is not a gossip member, so it does not get the new key. Before "
		          "you start its agent, delete data/serf/local.keyring in the agent's directory, and "
		          "copy new files to the machine:",
		          machine->name);
		strv_addf(lines, "  %s", command);
	}
	names = list_names(&members);
	if (members.count > 0)
		strv_addf(lines, "machine%s %s get%s the new key through gossip, and need%s no new files",
		          PLURAL(members.count), names, members.count == 1 ? "s" : "", members.count == 1 ? "s" : "");
}

static void add_absent_pods(const struct agent_view *view, const struct inventory_workload *workload, struct strv *pods)
{
	ARRAY_FOR_EACH (pod, workload->pods, workload->pod_count)
		if (membership_is_expected(workload, pod) && !membership_is_alive(view, pod))
			strv_add(pods, pod->name);
}

static void describe_pods(const struct cluster_state *state, const struct inventory_workload *workload,
                          struct strv *lines)
{
	_cleanup_strv_ struct strv pods = STRV_INIT;
	_cleanup_free_ char *names = NULL, *command = NULL;

	add_absent_pods(&keyring_server(state)->view, workload, &pods);
	if (pods.count == 0)
		return;
	names = list_names(&pods);
	command = membership_restart_command(workload, &pods, cluster_state_target(state));
	strv_addf(
	    lines,
	    "Warning: only gossip members get the new key, and no member has the address of %s. After the rotation, "
	    "delete serf/local.keyring if the agent's data outlives its pod, and replace the pod%s%s",
	    names, PLURAL(pods.count), command ? ":" : ".");
	if (command)
		strv_addf(lines, "  %s", command);
}

void keyring_describe_outsiders(const struct cluster_state *state, struct strv *lines)
{
	describe_machines(state, lines);
	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count)
		describe_pods(state, workload, lines);
}

/* The servers and the agents of `client agent` read the Secret. A machine keeps its keyring in its data directory. */
static bool keeps_new_key(const struct cluster_state *state, const struct agent_view *view, const struct member *member)
{
	const struct inventory *inventory = &state->inventory;

	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (!server->other && server_member_in(view, server) == member)
			return true;
	ARRAY_FOR_EACH (machine, inventory->machines.items, inventory->machines.count)
		if (machine_member(machine, view) == member)
			return true;
	ARRAY_FOR_EACH (workload, inventory->workloads, inventory->count)
		ARRAY_FOR_EACH (pod, workload->pods, workload->pod_count)
			if (workload->is_ours && inventory_pod_is_member(pod, member))
				return true;
	return false;
}

static int check_absent_holders(const struct cluster_state *state, const struct agent_view *view, struct err *err)
{
	const struct inventory *inventory = &state->inventory;
	_cleanup_strv_ struct strv absent = STRV_INIT;
	_cleanup_free_ char *names = NULL;

	if (err_is_set(&inventory->machines.err))
		return err_set(err, ERR_REFUSED, "cannot check which machines have the key: %s",
		               inventory->machines.err.message);
	ARRAY_FOR_EACH (machine, inventory->machines.items, inventory->machines.count) {
		const struct member *member = machine_member(machine, view);

		if (!member || member->status != MEMBER_ALIVE)
			strv_addf(&absent, "machine %s", machine->name);
	}
	ARRAY_FOR_EACH (workload, inventory->workloads, inventory->count)
		add_absent_pods(view, workload, &absent);
	if (absent.count == 0)
		return 0;
	names = list_names(&absent);
	return err_set(err, ERR_REFUSED, "only gossip members get a new key, so %s would be cut off", names);
}

static int check_other_holders(const struct cluster_state *state, const struct agent_view *view, struct err *err)
{
	_cleanup_strv_ struct strv others = STRV_INIT;
	_cleanup_free_ char *names = NULL;

	ARRAY_FOR_EACH (member, view->members, view->member_count)
		if (member->status == MEMBER_ALIVE && !keeps_new_key(state, view, member))
			strv_add(&others, member->name);
	if (others.count == 0)
		return 0;
	names = list_names(&others);
	return err_set(err, ERR_REFUSED,
	               "the plugin did not set up %s, so after a rotation you must update any copy of the key there",
	               names);
}

int keyring_check_holders(const struct cluster_state *state, const struct gossip_state *gossip, struct err *err)
{
	const struct agent_view *view = &keyring_server(state)->view;

	if (gossip->is_applied)
		return err_set(err, ERR_REFUSED,
		               "secret/%s comes from a manifest, in which you must put the new key after a "
		               "rotation",
		               gossip->secret_name);
	ARRAY_FOR_EACH (pool, gossip->ring.pools, gossip->ring.pool_count)
		if (pool->is_wan && pool->nodes > (int64_t)state->server_count)
			return err_set(
			    err, ERR_REFUSED,
			    "the WAN pool has other servers, so after a rotation you must update their copies "
			    "of the key");
	return check_absent_holders(state, view, err) < 0 ? -1 : check_other_holders(state, view, err);
}
