/* The next step, and which servers are missing. */
#include "rotate_gossip_key_next.h"

#include <stdlib.h>

#include "consul/agent/gossip_keys.h"
#include "consul/run/progress.h"
#include "consul/security/secret.h"
#include "util/json.h"
#include "util/mem.h"

char *keyring_body(const char *key)
{
	return json_text_take(json_object("Key", json_string(key), NULL));
}

char *keyring_gossip_file(const char *key)
{
	return json_text_take(json_object("encrypt", json_string(key), NULL));
}

int keyring_decode_gossip(const char *text, char **ret_key, struct err *err)
{
	_cleanup_json_secret_ cJSON *json = NULL;
	_cleanup_err_ struct err cause = ERR_INIT;
	const char *key = NULL;

	if (json_parse(text, strlen(text), &json, &cause) == 0)
		key = json_string_at(json, "encrypt");
	if (str_is_empty(key))
		return err_set(err, ERR_INVALID, "its key \"gossip.json\" has no gossip key");
	*ret_key = xstrdup(key);
	return 0;
}

/* --------------------------------------------------------------------------------------- the next step */

static const struct keyring_entry *entry_of(const struct keyring *ring, size_t pool, const char *key)
{
	for (size_t i = 0; i < ring->entry_count; i++)
		if (ring->entries[i].pool == pool && str_equal(ring->entries[i].key, key))
			return &ring->entries[i];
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

static struct keyring_step step(enum keyring_step_kind kind, const char *key)
{
	return (struct keyring_step){ kind, key };
}

/* A rotation is under way. */
static struct keyring_step next_of_rotation(const struct keyring *ring, const char *next, bool used)
{
	if (!held_by_all(ring, next))
		return step(KEYRING_STEP_INSTALL, next);
	if (!used_by_all(ring, next, used))
		return step(KEYRING_STEP_USE, next);
	return step(KEYRING_STEP_STORE, next);
}

/* All agents have one key, and the Secret has another: `consul keyring` replaced it. */
static bool is_replaced(const struct keyring *ring, const char *current)
{
	const char *only = other_key(ring, current);

	for (size_t i = 0; i < ring->entry_count; i++)
		if (!str_equal(ring->entries[i].key, only))
			return false;
	return only && held_by_all(ring, only);
}

struct keyring_step keyring_next(const struct keyring *ring, const char *current, const char *next, bool begun,
                                 bool used)
{
	const char *other = other_key(ring, current);

	if (next)
		return next_of_rotation(ring, next, used);
	if (is_replaced(ring, current))
		return step(KEYRING_STEP_PREPARE, NULL);
	/* Another user changed the keyring but not the Secret: the key in use might be removed. */
	if (!held_by_all(ring, current) || !used_by_all(ring, current, true))
		return step(KEYRING_STEP_CONFLICT, NULL);
	if (other)
		return step(KEYRING_STEP_REMOVE, other);
	return step(begun ? KEYRING_STEP_DONE : KEYRING_STEP_PREPARE, NULL);
}

/* -------------------------------------------------------------------------------- missing servers */

static int check_encrypted(const struct cluster_state *state, struct err *err)
{
	for (size_t i = 0; i < state->server_count; i++) {
		const struct server *server = &state->servers[i];

		if (server->view.self_known && server->view.self.gossip_known && !server->view.self.gossip_encrypted)
			return err_set(err, ERR_REFUSED, "%s does not encrypt gossip: there is no key to change",
			               server->name);
	}
	return 0;
}

/* All agents that viewer knows, clients too, must be alive or have left. */
static int check_members(const struct server *viewer, struct err *err)
{
	for (size_t i = 0; i < viewer->view.member_count; i++) {
		const struct member *member = &viewer->view.members[i];

		if (member->status != MEMBER_ALIVE && member->status != MEMBER_LEFT)
			return err_set(
			    err, ERR_REFUSED,
			    "%s is %s in the gossip of %s: it would return with only the old key, and could not join",
			    member->name, member_status_name(member->status), viewer->name);
	}
	return 0;
}

static bool sees_alive(const struct server *viewer, const struct server *server)
{
	const struct member *member =
	    server->pod.ip ? agent_view_member_by_address(&viewer->view, server->pod.ip) : NULL;

	return member && member->status == MEMBER_ALIVE;
}

/* The server does not list its members, or not for this token. */
static int check_silent(const struct server *server, struct err *err)
{
	const struct err *cause = &server->view.members_err;

	if (!err_is_set(cause))
		return err_set(err, ERR_REFUSED, "%s does not list its members", server->name);
	return err_set(err, cause->kind == ERR_FORBIDDEN ? ERR_FORBIDDEN : ERR_REFUSED,
	               "%s does not list its members: %s", server->name, cause->message);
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
	for (size_t i = 0; i < state->server_count; i++) {
		const struct server *other = &state->servers[i];

		if (cluster_state_wants_ordinal(state, other->ordinal) && !sees_alive(server, other))
			return err_set(err, ERR_REFUSED, "%s does not see %s alive", server->name, other->name);
	}
	return 0;
}

int keyring_check(const struct cluster_state *state, struct err *err)
{
	if (check_encrypted(state, err) < 0)
		return -1;
	for (size_t i = 0; i < state->server_count; i++) {
		const struct server *server = &state->servers[i];

		if ((server->has_pod || cluster_state_wants_ordinal(state, server->ordinal)) &&
		    check_server(state, server, err) < 0) {
			_cleanup_free_ char *health = printed_command(cluster_state_target(state), "health");

			return err_hint(
			    err, "all servers must be alive while the key changes; `%s` shows what is wrong", health);
		}
	}
	return 0;
}

int64_t keyring_alive(const struct cluster_state *state)
{
	int64_t most = 0;

	for (size_t i = 0; i < state->server_count; i++) {
		const struct agent_view *view = &state->servers[i].view;
		int64_t alive = 0;

		for (size_t m = 0; m < view->member_count; m++)
			alive += view->members[m].status == MEMBER_ALIVE;
		if (alive > most)
			most = alive;
	}
	return most;
}

void keyring_leftovers(const struct cluster_state *state, struct strv *ret_claims)
{
	for (size_t i = 0; state->claims_known && i < state->claim_count; i++) {
		const char *name = state->claims[i].name;
		int64_t ordinal = cluster_state_claim_ordinal(state, name);

		if (ordinal >= 0 && !cluster_state_wants_ordinal(state, ordinal))
			strv_add(ret_claims, name);
	}
}
