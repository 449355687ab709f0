/*
 * This file rotates the gossip key. It chooses each step based on the Secret and the keyring, and then performs the
 * step.
 */
#include "consul/security/rotate_gossip_key.h"

#include <inttypes.h>
#include <stdlib.h>

#include "consul/agent/gossip_backlog.h"
#include "consul/agent/gossip_keys.h"
#include "consul/agent/http.h"
#include "consul/model/inventory/membership.h"
#include "consul/model/labels.h"
#include "consul/model/owners/secret_owner.h"
#include "consul/run/poller.h"
#include "kube/objects/secret.h"
#include "kube/rest/patch.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/random.h"
#include "util/str.h"

#define RING_PATH "/v1/operator/keyring"
#define KEY_NEXT  "next"

char *keyring_gossip_file(const char *key)
{
	return json_text_take(json_object("encrypt", json_string(key), NULL));
}

/* --------------------------------------------------------------------------------------- the next step */

enum keyring_step_kind {
	KEYRING_STEP_PREPARE, /* write a new key to the Secret, as "next" */
	KEYRING_STEP_INSTALL, /* install the new key on all agents */
	KEYRING_STEP_USE,     /* make all agents use the new key */
	KEYRING_STEP_STORE,   /* write the new key to gossip.json, and remove "next" */
	KEYRING_STEP_REMOVE,  /* remove an old key from all agents */
	KEYRING_STEP_DONE,
	KEYRING_STEP_CONFLICT, /* not all agents use the Secret's key, because someone else changed the keyring */
};

struct keyring_step {
	enum keyring_step_kind kind;
	const char *key; /* for INSTALL, USE, STORE and REMOVE; borrowed from the arguments of keyring_next */
};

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

/*
 * Returns the next step. `current` is the key in the Secret, and `next` is the new key, or NULL. `begun` is true if a
 * rotation has already started, so that no second rotation starts. `used` is true if all agents were told to use
 * `next`. The caller must track this, because Consul before 1.8 does not report the key in use.
 */
static struct keyring_step keyring_next(const struct keyring *ring, const char *current, const char *next, bool begun,
                                        bool used)
{
	const char *other = other_key(ring, current);

	if (next)
		return next_of_rotation(ring, next, used);
	if (is_replaced(ring, current))
		return step_of(KEYRING_STEP_PREPARE, NULL);
	/* Someone changed the keyring but not the Secret. Continuing might remove the key that is in use. */
	if (!held_by_all(ring, current) || !used_by_all(ring, current, true))
		return step_of(KEYRING_STEP_CONFLICT, NULL);
	if (other)
		return step_of(KEYRING_STEP_REMOVE, other);
	return step_of(begun ? KEYRING_STEP_DONE : KEYRING_STEP_PREPARE, NULL);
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
	return 0;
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

/* Adds the names of the PVCs that are left over from scaling down. Their data still contains the old key. */
static void keyring_leftovers(const struct cluster_state *state, struct strv *ret_claims)
{
	for (size_t i = 0; state->claims_known && i < state->claim_count; i++) {
		const char *name = state->claims[i].name;
		int64_t ordinal = cluster_state_claim_ordinal(state, name);

		if (ordinal >= 0 && !cluster_state_wants_ordinal(state, ordinal))
			strv_add(ret_claims, name);
	}
}

/* ---------------------------------------------------------------------------------------------- a rotation */

/* The keyring is polled at this interval until it shows the latest change. */
enum { LOOK_MS = 1000 };
/*
 * A keyring request queries all agents, and waits for unresponsive agents for 3 s in the LAN pool and 8 s in the WAN
 * pool (Serf's query timeout). This timeout is longer than that, but shorter than the Lease duration.
 */
enum { REQUEST_MS = 15000 };
/*
 * This is the maximum time to wait for all servers to join the WAN pool. After a server leaves and returns, the WAN
 * pool can still list it as "left", even if it is already a voter again. The servers exchange their WAN member lists
 * once a minute, so this timeout allows for two exchanges.
 */
enum { WAN_JOIN_MS = 130000 };
/* A step is attempted at most this many times while the keyring does not show its effect. */
enum { SAME_MAX = 5 };
/*
 * Agents respond over UDP. If a response is lost, Consul reports an error such as "4/5 nodes reported success". All
 * keyring requests are safe to repeat, so each is sent up to this many times.
 */
enum { SENDS_MAX = 3 };

struct rotation {
	struct kube_client *client;
	const struct cluster_state *state;
	const struct access *access;
	const struct chart_secret *chart;
	const struct progress *progress;
	int64_t deadline_ms;

	const struct server *server; /* receives the requests, and forwards them to the other agents */
	int64_t alive;               /* the number of alive agents, all of which must respond before each step */
	char *name;                  /* the name of the Secret */
	const char *entry;           /* the Secret's entry for the current key */
	char *next_entry;            /* the Secret's entry for the new key */
	cJSON *secret;               /* the Secret as it was last read */
	char *current, *next;        /* the current and the new gossip key; both are secret */
	struct keyring ring;
	bool begun, used;
	bool resumed; /* an earlier run generated the new key */
};

static void rotation_release(struct rotation *rotation)
{
	keyring_release(&rotation->ring);
	free_secret(rotation->current);
	free_secret(rotation->next);
	json_free_secret(rotation->secret);
	free(rotation->name);
	free(rotation->next_entry);
}

/* ----------------------------------------------------------------------------------------- Secret */

static int take_secret(struct rotation *rotation, struct err *err)
{
	_cleanup_secret_ char *file = NULL, *current = NULL, *next = NULL;

	if (secret_text(rotation->secret, rotation->entry, &file, err) < 0)
		return -1;
	if (rotation->chart && file)
		current = str_trim(file, strlen(file));
	else if (keyring_decode_gossip(file ? file : "", &current, err) < 0)
		return err_wrap(err, "secret/%s", rotation->name);
	if (secret_text(rotation->secret, rotation->next_entry, &next, err) < 0)
		return -1;
	free_secret(rotation->current);
	free_secret(rotation->next);
	rotation->current = TAKE(current);
	rotation->next = TAKE(next);
	return 0;
}

static int read_secret(struct rotation *rotation, struct err *err)
{
	if (secret_read(rotation->client, rotation->state->namespace_name, rotation->name,
	                clock_sooner(rotation->deadline_ms, REQUEST_MS), &rotation->secret, err) < 0) {
		if (err->kind != ERR_NOT_FOUND)
			return -1;
		err->kind = ERR_REFUSED;
		return err_hint(err, "the plugin can change the gossip key only for a cluster that its deploy command "
		                     "or HashiCorp's chart created");
	}
	if (!rotation->chart && !manifest_is_ours(rotation->secret))
		return err_set(err, ERR_REFUSED,
		               "secret/%s was not created by deploy: change the key with the tool that created it",
		               rotation->name);
	return take_secret(rotation, err);
}

static int change_secret(struct rotation *rotation, const struct secret_change *changes, size_t count, struct err *err)
{
	if (progress_before_write(rotation->progress, err) < 0)
		return -1;
	if (secret_patch(rotation->client, MANIFEST_MANAGED_BY, &rotation->secret, changes, count, false,
	                 clock_sooner(rotation->deadline_ms, REQUEST_MS), err) < 0) {
		if (err->kind == ERR_CONFLICT)
			err_hint(err, "someone else is changing the Secret; wait until that change is finished, then "
			              "run this command again");
		return -1;
	}
	return take_secret(rotation, err);
}

/* ------------------------------------------------------------------------------------------- ring */

/*
 * Sends a keyring request. `key` is sent in the body, or is NULL for a request without a body. On success, call
 * contains the response.
 */
static int request(struct rotation *rotation, enum kube_method method, const char *key, const char *what,
                   struct agent_call *call, struct err *err)
{
	_cleanup_secret_ char *body = key ? json_text_take(json_object("Key", json_string(key), NULL)) : NULL;

	call->method = method;
	call->path = RING_PATH;
	call->body = body;
	for (int sends = 0; sends < SENDS_MAX; sends++) {
		agent_call_release(call);
		if (method == KUBE_GET ? lease_check(&rotation->progress->lease, err) < 0
		                       : progress_before_write(rotation->progress, err) < 0)
			return -1;
		if (agent_call(rotation->client, rotation->server, rotation->access, call,
		               clock_sooner(rotation->deadline_ms, REQUEST_MS), err) < 0)
			return -1;
		if (call->http_status != 500 || !strstr(buf_text(&call->answer), "nodes reported success"))
			break;
	}
	return call->http_status == 200 ? 0 : agent_refused(call, rotation->server, what, "keyring:write", err);
}

static int observe_once(struct rotation *rotation, struct err *err)
{
	_cleanup_agent_call_ struct agent_call call = AGENT_CALL();

	if (request(rotation, KUBE_GET, NULL, "list the gossip keys", &call, err) < 0)
		return -1;
	keyring_release(&rotation->ring);
	if (keyring_decode(buf_text(&call.answer), call.answer.len, &rotation->ring, err) < 0)
		return err_wrap(err, "Consul on %s", rotation->server->name);
	return 0;
}

static int64_t agents_expected(const struct rotation *rotation, const struct keyring_pool *pool)
{
	return pool->is_wan ? rotation->state->set.replicas : rotation->alive;
}

/*
 * Returns a gossip pool in which fewer agents responded than expected, or NULL. LAN pools take precedence over WAN
 * pools.
 */
static const struct keyring_pool *incomplete_pool(const struct rotation *rotation)
{
	const struct keyring_pool *found = NULL;

	ARRAY_FOR_EACH (pool, rotation->ring.pools, rotation->ring.pool_count)
		if (pool->nodes < agents_expected(rotation, pool) && (!found || !pool->is_wan))
			found = pool;
	return found;
}

/*
 * Reads the keyring. If the LAN pools are complete but a server is missing from the WAN pool, waits up to WAN_JOIN_MS
 * for that server to join.
 */
static int observe_ring(struct rotation *rotation, struct err *err)
{
	struct poller poller =
	    poller_on_client(rotation->client, LOOK_MS, clock_sooner(rotation->deadline_ms, WAN_JOIN_MS));

	for (bool is_first = true; poller_next(&poller, err); is_first = false) {
		const struct keyring_pool *pool;

		if (observe_once(rotation, err) < 0)
			return -1;
		pool = incomplete_pool(rotation);
		if (!pool || !pool->is_wan || poller_is_last(&poller))
			return 0;
		if (is_first)
			progress_notify(rotation->progress, "waiting for all servers to join the WAN gossip pool");
	}
	return -1;
}

/* Refuses unless all agents responded. An agent that does not respond now would keep only the old key. */
static int check_complete(const struct rotation *rotation, struct err *err)
{
	const struct keyring_pool *pool = incomplete_pool(rotation);
	const struct command_target target = cluster_state_target(rotation->state);

	if (!pool)
		return 0;
	err_set(err, ERR_REFUSED,
	        "only %" PRId64 " of %" PRId64 " agents in the %s gossip pool respond to %s: the rotation "
	        "cannot continue until all agents respond",
	        pool->nodes, agents_expected(rotation, pool), pool->is_wan ? "WAN" : "LAN", rotation->server->name);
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

/* ------------------------------------------------------------------------------------------- steps */

static int prepare(struct rotation *rotation, struct err *err)
{
	struct secret_change change = { .key = rotation->next_entry };
	_cleanup_secret_ char *key = NULL;

	if (random_base64(GOSSIP_KEY_BYTES, &key, err) < 0)
		return -1;
	change.text = key;
	if (change_secret(rotation, &change, 1, err) < 0)
		return -1;
	progress_notify(rotation->progress, "new gossip key written to secret/%s", rotation->name);
	return 0;
}

/* Performs a step that consists of one request, which Consul forwards to all agents. */
static int order(struct rotation *rotation, const struct keyring_step *step, struct err *err)
{
	static const struct {
		enum kube_method method;
		const char *what, *done;
	} orders[] = {
		[KEYRING_STEP_INSTALL] = { KUBE_POST, "install a gossip key", "the new key is installed on" },
		[KEYRING_STEP_USE] = { KUBE_PUT, "use another gossip key", "the new key is used by" },
		[KEYRING_STEP_REMOVE] = { KUBE_DELETE, "remove a gossip key", "an old key was removed from" },
	};
	_cleanup_agent_call_ struct agent_call call = AGENT_CALL();

	if (request(rotation, orders[step->kind].method, step->key, orders[step->kind].what, &call, err) < 0)
		return -1;
	rotation->used |= step->kind == KEYRING_STEP_USE;
	if (rotation->alive == 1)
		progress_notify(rotation->progress, "%s the only agent", orders[step->kind].done);
	else
		progress_notify(rotation->progress, "%s all %" PRId64 " agents", orders[step->kind].done,
		                rotation->alive);
	return 0;
}

static int store(struct rotation *rotation, const char *key, struct err *err)
{
	_cleanup_secret_ char *file = rotation->chart ? xstrdup(key) : keyring_gossip_file(key);
	const struct secret_change changes[] = { { rotation->entry, file }, { rotation->next_entry, NULL } };

	if (change_secret(rotation, changes, ARRAY_SIZE(changes), err) < 0)
		return -1;
	progress_notify(
	    rotation->progress,
	    "secret/%s now contains the new key; servers that start without data read the key from this Secret",
	    rotation->name);
	return 0;
}

static int refuse_other_key(const struct rotation *rotation, struct err *err)
{
	err_set(err, ERR_REFUSED, "not all agents use the gossip key in secret/%s: someone else has changed the key",
	        rotation->name);
	return err_hint(err,
	                "to see the gossip key in use, run `consul keyring -list` on a server; then write that "
	                "key to the Secret (under "
	                "\"%s\"), or make all agents use the Secret's gossip key",
	                rotation->entry);
}

static int do_step(struct rotation *rotation, const struct keyring_step *step, struct err *err)
{
	switch (step->kind) {
	case KEYRING_STEP_PREPARE:
		return prepare(rotation, err);
	case KEYRING_STEP_INSTALL:
	case KEYRING_STEP_USE:
	case KEYRING_STEP_REMOVE:
		return order(rotation, step, err);
	case KEYRING_STEP_STORE:
		return store(rotation, step->key, err);
	case KEYRING_STEP_CONFLICT:
		return refuse_other_key(rotation, err);
	case KEYRING_STEP_DONE:
		break;
	}
	return 0;
}

/* ---------------------------------------------------------------------------------------------- all */

/*
 * Pauses before a step is repeated. A step is repeated if the keyring does not show its effect yet. `same` is 0 for the
 * first attempt, which needs no pause, and increases with each repetition. Fails if `same` reaches SAME_MAX or the time
 * runs out.
 */
static int wait_for_ring(struct rotation *rotation, int same, struct err *err)
{
	struct poller poller = poller_on_client(rotation->client, LOOK_MS, rotation->deadline_ms);

	poller.has_begun = true;
	if (same == SAME_MAX)
		return err_set(err, ERR_UNAVAILABLE, "the keyring of %s does not show the change after %d attempts",
		               rotation->server->name, same);
	if (same == 0)
		return 0;
	if (poller_is_last(&poller))
		return err_set(err, ERR_TIMEOUT, "the keyring of %s does not show the change yet",
		               rotation->server->name);
	return poller_next(&poller, err) ? 0 : -1;
}

/*
 * Annotates the PVCs that are left over from scaling down, so that `scale` knows that they contain the old gossip key.
 * A failed annotation does not stop the rotation, because the user is also told about these PVCs at the end.
 */
static int mark_leftovers(const struct rotation *rotation, struct err *err)
{
	_cleanup_strv_ struct strv claims = STRV_INIT;

	if (progress_before_write(rotation->progress, err) < 0)
		return -1;
	keyring_leftovers(rotation->state, &claims);
	for (size_t i = 0; i < claims.count; i++) {
		_cleanup_free_ char *path =
		    kube_object_path(KUBE_CLAIMS, rotation->state->namespace_name, claims.items[i]);
		const struct kube_patch patch = { .path = path,
			                          .deadline_ms = clock_sooner(rotation->deadline_ms, REQUEST_MS) };
		cJSON *annotations = json_object(MANIFEST_ANNOTATION_OLD_KEY, json_string("true"), NULL);
		cJSON *body = json_object("metadata", json_object("annotations", annotations, NULL), NULL);

		if (kube_patch(rotation->client, &patch, body, NULL, err) < 0 && err->kind == ERR_INTERRUPTED)
			return -1;
		err_release(err);
	}
	return 0;
}

static void warn_of_manifest(const struct rotation *rotation)
{
	if (secret_is_applied(rotation->secret))
		progress_notify(rotation->progress,
		                "Warning: secret/%s was written by `kubectl apply`. Put the new key in its manifest, "
		                "because applying the old key again keeps new agents from joining.",
		                rotation->name);
}

static int rotate(struct rotation *rotation, struct err *err)
{
	enum keyring_step_kind last = KEYRING_STEP_DONE;
	struct keyring_step step;

	for (int same = 0;;) {
		if (observe_ring(rotation, err) < 0)
			return -1;
		if (rotation->next)
			rotation->begun = true;
		step =
		    keyring_next(&rotation->ring, rotation->current, rotation->next, rotation->begun, rotation->used);
		if (step.kind == KEYRING_STEP_DONE)
			return 0;
		if (last == KEYRING_STEP_DONE && step.kind != KEYRING_STEP_CONFLICT && !incomplete_pool(rotation))
			warn_of_manifest(rotation);
		if (last == KEYRING_STEP_DONE)
			rotation->resumed = step.kind != KEYRING_STEP_PREPARE;
		same = step.kind == last ? same + 1 : 0;
		last = step.kind;
		if (step.kind == KEYRING_STEP_REMOVE) /* Do not start a new rotation after the old keys are removed. */
			rotation->begun = true;
		if (check_complete(rotation, err) < 0 || wait_for_ring(rotation, same, err) < 0 ||
		    (step.kind == KEYRING_STEP_STORE && mark_leftovers(rotation, err) < 0) ||
		    do_step(rotation, &step, err) < 0)
			return -1;
	}
}

static void notify_leftovers(const struct rotation *rotation)
{
	const struct cluster_state *state = rotation->state;
	_cleanup_strv_ struct strv claims = STRV_INIT;
	_cleanup_free_ char *names = NULL, *command = NULL;

	keyring_leftovers(state, &claims);
	if (claims.count == 0)
		return;
	names = strv_join(&claims, ", ", " and ");
	command = printed_text(cluster_state_target(state), "kubectl consul scale %" PRId64 " --delete-claims {set}",
	                       state->set.replicas);
	progress_notify(rotation->progress,
	                "the data in %s still has the old key, so a server that starts with this data cannot join; "
	                "`%s` deletes the data",
	                names, command);
}

/*
 * Reports which external machines need new files. An agent prefers the keyring in its data directory to the key in its
 * configuration, so a machine that missed the rotation must delete that keyring.
 */
static void notify_machines(const struct rotation *rotation)
{
	const struct cluster_state *state = rotation->state;
	const struct machines *machines = &state->inventory.machines;
	_cleanup_strv_ struct strv members = STRV_INIT;
	_cleanup_free_ char *names = NULL;

	ARRAY_FOR_EACH (machine, machines->items, machines->count) {
		const struct member *member = machine_member(machine, &rotation->server->view);
		_cleanup_free_ char *command = machine_renew_command(machine, cluster_state_target(state));

		if (member && member->status == MEMBER_ALIVE) {
			strv_add(&members, machine->name);
			continue;
		}
		progress_notify(rotation->progress,
		                "Warning: machine %s is not a gossip member, so it does not get the new key. Before "
		                "you start its agent, delete data/serf/local.keyring in the agent's directory, and "
		                "copy new files to the machine:",
		                machine->name);
		progress_notify(rotation->progress, "  %s", command);
	}
	names = list_names(&members);
	if (members.count > 0)
		progress_notify(
		    rotation->progress, "machine%s %s get%s the new key through gossip, and need%s no new files",
		    PLURAL(members.count), names, members.count == 1 ? "s" : "", members.count == 1 ? "s" : "");
}

static void notify_outsiders(const struct rotation *rotation, const struct inventory_workload *workload)
{
	_cleanup_strv_ struct strv pods = STRV_INIT;
	_cleanup_free_ char *names = NULL, *command = NULL;

	ARRAY_FOR_EACH (pod, workload->pods, workload->pod_count)
		if (membership_is_expected(workload, pod) && !membership_is_alive(&rotation->server->view, pod))
			strv_add(&pods, pod->name);
	if (pods.count == 0)
		return;
	names = list_names(&pods);
	command = membership_restart_command(workload, &pods, cluster_state_target(rotation->state));
	progress_notify(
	    rotation->progress,
	    "Warning: only gossip members get the new key, and no member has the address of %s. After the rotation, "
	    "delete serf/local.keyring if the agent's data outlives its pod, and replace the pod%s%s",
	    names, PLURAL(pods.count), command ? ":" : ".");
	if (command)
		progress_notify(rotation->progress, "  %s", command);
}

static const struct server *first_that_answers(const struct cluster_state *state)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (server->has_pod && server->container && server->view.members_known)
			return server;
	return NULL;
}

int rotate_gossip_key(struct kube_client *client, const struct cluster_state *state, const struct access *access,
                      const struct chart_secret *chart, const struct progress *progress, int64_t deadline_ms,
                      struct err *err)
{
	_cleanup_(rotation_release) struct rotation rotation = {
		.client = client,
		.state = state,
		.access = access,
		.progress = progress,
		.deadline_ms = deadline_ms,
		.server = first_that_answers(state),
		.alive = keyring_alive(state),
		.chart = chart,
		.name = chart ? xstrdup(chart->source.name) : xasprintf("%s-gossip", state->set.name),
		.entry = chart ? chart->source.key : MANIFEST_GOSSIP_FILE,
		.next_entry = chart ? chart_secret_next_entry(chart) : xstrdup(KEY_NEXT),
	};
	int status = keyring_check(state, err);

	if (status == 0 && !rotation.server)
		status = err_set(err, ERR_REFUSED, "no server responds");
	if (status < 0)
		return err_wrap(err, "the gossip key was not changed");
	if (read_secret(&rotation, err) < 0)
		return -1;
	status = rotate(&rotation, err);
	if (status == 0 || (progress->would_write && *progress->would_write)) {
		notify_machines(&rotation);
		ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count)
			notify_outsiders(&rotation, workload);
	}
	if (status < 0)
		return -1;
	if (rotation.resumed)
		progress_notify(progress, "this run finished an earlier rotation, and did not generate a new key: run "
		                          "the command again to get a new key");
	if (chart)
		progress_notify(
		    progress,
		    "if you keep copies of secret/%s, for example for agents of another release, update them now",
		    rotation.name);
	notify_leftovers(&rotation);
	return gossip_backlog_expire(client, access, state, BACKLOG_AFTER_ROTATION, deadline_ms, err);
}
