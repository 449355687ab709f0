/* This file is the loop that performs the steps of gossip_steps.h. */
#include <inttypes.h>

#include "consul/model/labels.h"
#include "consul/model/owners/secret_owner.h"
#include "loops.h"
#include "util/random.h"

/* The keyring is polled at this interval until it shows the latest change. */
#define INTERVAL_MS ((int64_t)1000)
/*
 * This is the maximum time to wait for all servers to join the WAN pool. After a server leaves and returns, the WAN
 * pool can still list it as "left", even if it is already a voter again. The servers exchange their WAN member lists
 * once a minute, so this timeout allows for two exchanges.
 */
#define WAN_JOIN_MS ((int64_t)130000)
/* A step is attempted at most this many times while the keyring does not show its effect. */
#define ATTEMPTS_MAX 5

static struct poller poller_of(const struct rotation_ops *ops)
{
	return (struct poller){ .clock = ops->clock,
		                .lease = ops->progress.lease,
		                .interval_ms = INTERVAL_MS,
		                .deadline_ms = ops->deadline_ms };
}

/* ---------------------------------------------------------------------------------------------- observing */

static int decode_secret(struct gossip_state *gossip, struct err *err)
{
	_cleanup_secret_ char *file = NULL;

	free_secret(TAKE(gossip->current));
	free_secret(TAKE(gossip->next));
	if (secret_text(gossip->secret, gossip->entry, &file, err) < 0)
		return -1;
	if (gossip->is_chart && file)
		gossip->current = str_trim(file, strlen(file));
	else if (keyring_decode_gossip(file ? file : "", &gossip->current, err) < 0)
		return err_wrap(err, "secret/%s", gossip->secret_name);
	return secret_text(gossip->secret, gossip->next_entry, &gossip->next, err);
}

static int read_secret(const struct rotation_ops *ops, struct gossip_state *gossip, struct err *err)
{
	if (ops->read_secret(ops->context, gossip->secret_name, &gossip->secret, err) < 0) {
		if (err->kind != ERR_NOT_FOUND)
			return -1;
		err->kind = ERR_REFUSED;
		return err_hint(err, "the plugin can change the gossip key only for a cluster that its deploy command "
		                     "or HashiCorp's chart created");
	}
	if (!gossip->is_chart && !manifest_is_ours(gossip->secret))
		return err_set(err, ERR_REFUSED,
		               "secret/%s was not created by deploy: change the key with the tool that created it",
		               gossip->secret_name);
	gossip->is_applied = secret_is_applied(gossip->secret);
	return decode_secret(gossip, err);
}

/* If the LAN pools are complete but a server is missing from the WAN pool, waits for that server to join. */
static int read_keyring(const struct rotation_ops *ops, struct rotation_observed *observed, struct err *err)
{
	struct keyring *ring = &observed->gossip.ring;
	struct poller poller = poller_of(ops);
	const int64_t limit_ms = poller_now(&poller) + WAN_JOIN_MS;

	poller.deadline_ms = limit_ms < poller.deadline_ms ? limit_ms : poller.deadline_ms;
	for (bool is_first = true; poller_next(&poller, err); is_first = false) {
		const struct keyring_pool *pool;

		keyring_release(ring);
		if (ops->read_keyring(ops->context, keyring_server(&observed->state), ring, err) < 0)
			return -1;
		pool = keyring_incomplete_pool(&observed->state, ring);
		if (!pool || !pool->is_wan || poller_is_last(&poller))
			return 0;
		if (is_first)
			progress_notify(&ops->progress, "waiting for all servers to join the WAN gossip pool");
	}
	return -1;
}

int gossip_key_observe(const struct rotation_ops *ops, struct rotation_observed *observed, struct err *err)
{
	const struct chart_secret *chart = observed->is_chart ? &observed->chart.gossip_key : NULL;

	observed->gossip = (struct gossip_state){
		.is_chart = observed->is_chart,
		.secret_name = chart ? xstrdup(chart->source.name) : xasprintf("%s-gossip", observed->state.set.name),
		.entry = chart ? chart->source.key : MANIFEST_GOSSIP_FILE,
		.next_entry = chart ? chart_secret_next_entry(chart) : xstrdup("next"),
	};
	if (ops->read_members(ops->context, &observed->state, err) < 0 || read_secret(ops, &observed->gossip, err) < 0)
		return -1;
	return read_keyring(ops, observed, err);
}

/* -------------------------------------------------------------------------------------------------- steps */

static int patch_secret(const struct rotation_ops *ops, struct gossip_state *gossip,
                        const struct secret_change *changes, size_t count, struct err *err)
{
	if (lease_check(&ops->progress.lease, err) < 0 ||
	    ops->patch_secret(ops->context, &gossip->secret, changes, count, err) < 0)
		return -1;
	return decode_secret(gossip, err);
}

static int generate_key(const struct rotation_ops *ops, struct gossip_state *gossip, struct err *err)
{
	_cleanup_secret_ char *key = NULL;

	if (random_base64(GOSSIP_KEY_BYTES, &key, err) < 0 ||
	    patch_secret(ops, gossip, &(struct secret_change){ gossip->next_entry, key }, 1, err) < 0)
		return -1;
	progress_notify(&ops->progress, "new gossip key written to secret/%s", gossip->secret_name);
	return 0;
}

/* `done` is the start of the line that reports the result. */
static int change_keyring(const struct rotation_ops *ops, const struct cluster_state *state, enum keyring_order order,
                          const char *key, const char *done, struct err *err)
{
	const int64_t alive = keyring_alive(state);

	if (lease_check(&ops->progress.lease, err) < 0 ||
	    ops->change_keyring(ops->context, keyring_server(state), order, key, err) < 0)
		return -1;
	if (alive == 1)
		progress_notify(&ops->progress, "%s the only agent", done);
	else
		progress_notify(&ops->progress, "%s all %" PRId64 " agents", done, alive);
	return 0;
}

/*
 * Annotates the PVCs that are left over from scaling down, so that `scale` knows that they contain the old gossip key.
 * This precedes the new key, so that a missing permission changes no key. It is repeated for PVCs that were left since.
 */
static int mark_leftovers(const struct rotation_ops *ops, const struct cluster_state *state, struct err *err)
{
	_cleanup_strv_ struct strv claims = STRV_INIT;

	keyring_leftovers(state, &claims);
	ARRAY_FOR_EACH (claim, claims.items, claims.count) {
		if (cluster_state_claim_by_name(state, *claim)->has_old_key)
			continue;
		if (lease_check(&ops->progress.lease, err) < 0)
			return -1;
		if (ops->annotate(ops->context, KUBE_CLAIMS, *claim, MANIFEST_ANNOTATION_OLD_KEY, "true", err) < 0 &&
		    err->kind != ERR_NOT_FOUND)
			return err_wrap(err, "cannot record that the unused PVC %s keeps the old gossip key", *claim);
		err_release(err);
	}
	return 0;
}

static int store_key(const struct rotation_ops *ops, struct rotation_observed *observed, struct err *err)
{
	struct gossip_state *gossip = &observed->gossip;
	_cleanup_secret_ char *file = gossip->is_chart ? xstrdup(gossip->next) : keyring_gossip_file(gossip->next);
	const struct secret_change changes[] = { { gossip->entry, file }, { gossip->next_entry, NULL } };

	if (mark_leftovers(ops, &observed->state, err) < 0 ||
	    patch_secret(ops, gossip, changes, ARRAY_SIZE(changes), err) < 0)
		return -1;
	progress_notify(
	    &ops->progress,
	    "secret/%s now contains the new key; servers that start without data read the key from this Secret",
	    gossip->secret_name);
	return 0;
}

static int perform(const struct rotation_ops *ops, struct rotation_observed *observed, const struct keyring_step *step,
                   struct err *err)
{
	const struct cluster_state *state = &observed->state;

	switch (step->kind) {
	case KEYRING_STEP_PREPARE:
		if (mark_leftovers(ops, state, err) < 0)
			return -1;
		return generate_key(ops, &observed->gossip, err);
	case KEYRING_STEP_INSTALL:
		return change_keyring(ops, state, KEYRING_INSTALL, step->key, "the new key is installed on", err);
	case KEYRING_STEP_USE:
		observed->gossip.was_told_to_use = true;
		return change_keyring(ops, state, KEYRING_USE, step->key, "the new key is used by", err);
	case KEYRING_STEP_STORE:
		return store_key(ops, observed, err);
	case KEYRING_STEP_REMOVE:
		return change_keyring(ops, state, KEYRING_REMOVE, step->key, "an old key was removed from", err);
	case KEYRING_STEP_DONE:
		break;
	}
	return 0;
}

/* A step is repeated, after a pause, if the keyring does not show its effect yet. */
static int wait_to_repeat(const struct rotation_ops *ops, const struct server *server, int attempts, struct err *err)
{
	struct poller poller = poller_of(ops);

	poller.has_begun = true;
	if (attempts == ATTEMPTS_MAX)
		return err_set(err, ERR_UNAVAILABLE, "the keyring of %s does not show the change after %d attempts",
		               server->name, attempts);
	if (poller_is_last(&poller))
		return err_set(err, ERR_TIMEOUT, "the keyring of %s does not show the change yet", server->name);
	return poller_next(&poller, err) ? 0 : -1;
}

static void notify_end(const struct rotation_ops *ops, const struct rotation_round *round)
{
	const struct gossip_state *gossip = &round->observed.gossip;
	_cleanup_free_ char *leftovers = keyring_describe_leftovers(&round->observed.state);

	ARRAY_FOR_EACH (note, round->plan.notes.items, round->plan.notes.count)
		progress_notify(&ops->progress, "%s", *note);
	if (round->plan.is_resumed && !round->plan.ends_exposure)
		progress_notify(&ops->progress,
		                "this run finished an earlier rotation, and did not generate a new key: run "
		                "the command again to get a new key");
	if (gossip->is_chart)
		progress_notify(
		    &ops->progress,
		    "if you keep copies of secret/%s, for example for agents of another release, update them now",
		    gossip->secret_name);
	if (leftovers)
		progress_notify(&ops->progress, "%s", leftovers);
}

static int perform_steps(const struct rotation_ops *ops, struct rotation_round *round, struct err *err)
{
	struct rotation_observed *observed = &round->observed;
	enum keyring_step_kind last = KEYRING_STEP_DONE;
	struct keyring_step step;

	for (int attempts = 0;; last = step.kind) {
		if (keyring_next(&observed->state, &observed->gossip, &step, err) < 0)
			return -1;
		if (step.kind == KEYRING_STEP_DONE)
			return 0;
		attempts = step.kind == last ? attempts + 1 : 0;
		if (attempts > 0 && wait_to_repeat(ops, keyring_server(&observed->state), attempts, err) < 0)
			return -1;
		if (perform(ops, observed, &step, err) < 0)
			return -1;
		round->has_written = observed->gossip.has_begun = true;
		if (read_keyring(ops, observed, err) < 0)
			return -1;
	}
}

/* The key of an interrupted rotation may have been exposed too, so another rotation follows that one. */
static int end_exposure(const struct rotation_ops *ops, struct rotation_round *round, struct err *err)
{
	struct gossip_state *gossip = &round->observed.gossip;

	gossip->has_begun = gossip->was_told_to_use = false;
	if (round->plan.is_resumed && perform_steps(ops, round, err) < 0)
		return -1;
	if (lease_check(&ops->progress.lease, err) < 0)
		return -1;
	if (ops->annotate(ops->context, KUBE_STATEFULSETS, round->observed.state.set.name, OPEN_ACCESS_ANNOTATION_KEY,
	                  NULL, err) == 0)
		return 0;
	if (err->kind != ERR_FORBIDDEN)
		return err_wrap(err, "cannot record that the exposed gossip key was replaced");
	progress_notify(&ops->progress, "Warning: `health` will still report the key as exposed: %s", err->message);
	err_release(err);
	return 0;
}

int gossip_key_rotate(const struct rotation_ops *ops, struct rotation_round *round, struct err *err)
{
	const struct rotation_observed *observed = &round->observed;

	if (perform_steps(ops, round, err) < 0)
		return -1;
	if (round->plan.ends_exposure && end_exposure(ops, round, err) < 0)
		return -1;
	notify_end(ops, round);
	return ops->expire_backlog(ops->context, &observed->state, err);
}
