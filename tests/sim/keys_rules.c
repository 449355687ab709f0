/* See keys.h: the rules "trust", "pause" and "gossip". */
#include <zlib.h>

#include "keys.h"
#include "rules.h"

#define violation(keys_, ...) rules_violation((keys_)->model->rules, __VA_ARGS__)

static unsigned long checksum_of(const char *text)
{
	return crc32_z(0, (const Bytef *)text, strlen(text));
}

/* A verification takes a millisecond, and the rules repeat the same few after every event. */
bool keys_verifies(struct keys *keys, const char *certificate, const char *bundle)
{
	_cleanup_free_ char *pair = xasprintf("%lx %lx", checksum_of(certificate), checksum_of(bundle));
	_cleanup_err_ struct err reason = ERR_INIT;

	if (!json_get(keys->verified, pair))
		json_set(keys->verified, pair,
		         json_bool(certificate_verify(certificate, bundle, CERTIFICATE_ANY_TIME, &reason) == 0));
	return cJSON_IsTrue(json_get(keys->verified, pair));
}

/* -------------------------------------------------------------------------------------------------- trust */

static bool trusts(struct keys *keys, const struct tls_files *one, const struct tls_files *other)
{
	return !one->bundle || !other->certificate || keys_verifies(keys, other->certificate, one->bundle);
}

static bool reaches_servers(struct keys *keys, const struct tls_files *own)
{
	ARRAY_FOR_EACH (server, keys->servers, ORDINALS)
		if (!trusts(keys, own, &server->loaded) || !trusts(keys, &server->loaded, own))
			return false;
	return true;
}

static bool client_works(struct keys *keys, enum key_client_id id)
{
	const struct tls_files *own = &keys->clients[id].loaded, *agents = &keys->clients[KEY_CLIENT_AGENTS].loaded;

	if (id != KEY_CLIENT_OF_AGENT)
		return reaches_servers(keys, own);
	/* The agents of `client agent` serve plain HTTP. */
	return !keys->is_chart || (trusts(keys, own, agents) && reaches_servers(keys, agents));
}

void keys_check_trust(struct keys *keys)
{
	for (int i = 0; i < ORDINALS; i++)
		for (int k = 0; k < ORDINALS && keys->servers[i].loaded.bundle; k++)
			if (!trusts(keys, &keys->servers[i].loaded, &keys->servers[k].loaded))
				violation(keys, "trust", "server %d does not trust server %d", i, k);
	for (enum key_client_id id = 0; id < KEY_CLIENTS; id++) {
		struct key_client *client = &keys->clients[id];
		const bool works = client->loaded.bundle && client_works(keys, id);

		if (client->works && client->loaded.bundle && !works && !client->is_named)
			violation(keys, "trust", "client %d is cut off, and no plan has named it", (int)id);
		client->works = works;
	}
}

void keys_check_ready(struct keys *keys)
{
	_cleanup_free_ char *next = keys_text(keys, keys->is_chart ? "consul-ca-key" : "consul-ca", "next.crt");
	const char *ca = next ? next : keys->signing_ca;

	for (enum key_client_id id = 0; id < KEY_CLIENTS; id++) {
		const struct tls_files *own = &keys->clients[id].loaded;

		if (!own->bundle || (id == KEY_CLIENT_OF_AGENT && !keys->is_chart))
			continue;
		if (!keys_verifies(keys, ca, own->bundle) ||
		    (own->certificate && !keys_verifies(keys, own->certificate, ca)))
			violation(keys, "trust", "client %d lacks the new CA after the printed steps", (int)id);
	}
}

/* -------------------------------------------------------------------------------------------------- pause */

void keys_check_pause(struct keys *keys)
{
	_cleanup_(tls_files_release) struct tls_files stored = keys_stored_files(keys);
	const bool asks_to_finish = keys->request && keys->request->authority;

	if (!keys->signing_ca || keys_verifies(keys, stored.certificate, keys->signing_ca))
		return;
	if (keys->owes_pause)
		violation(keys, "pause", "the servers get a certificate from the new CA before the requested pause");
	else if (keys->is_paused && !asks_to_finish)
		violation(keys, "pause",
		          "the servers get a certificate from the new CA, although the rotation is paused");
	replace_string(&keys->signing_ca, keys_text(keys, keys->is_chart ? "consul-ca-key" : "consul-ca", "next.crt"));
	keys->owes_pause = keys->is_paused = false;
}

/* ------------------------------------------------------------------------------------------------- gossip */

void keys_check_gossip(struct keys *keys)
{
	for (int i = 0; i < ORDINALS; i++)
		for (int k = 0; k < ORDINALS; k++)
			if (keys->servers[i].uid && keys->servers[k].uid &&
			    !(keys->servers[i].keyring >> keys->servers[k].used_key & 1))
				violation(keys, "gossip", "server %d lacks the key that server %d uses", i, k);
}

/* ------------------------------------------------------------------------------------------------- result */

static void check_gossip_result(struct keys *keys)
{
	_cleanup_free_ char *stored = keys_stored_gossip_key(keys);
	const int key = keys_gossip_index(keys, stored);

	keys->has_lost_keyring = false;
	ARRAY_FOR_EACH (server, keys->servers, ORDINALS)
		if (server->uid && server->keyring != (uint64_t)1 << key)
			violation(keys, "gossip", "the rotation is done, but a server has another key than the Secret");
}

static void check_tls_result(struct keys *keys, const struct rotation_round *round)
{
	_cleanup_(tls_files_release) struct tls_files stored = keys_stored_files(keys);
	const bool changes_ca = round->plan.course != RENEW_KEEPS_CA;

	for (int i = 0; i < keys->model->set.replicas; i++) {
		const struct tls_files *loaded = &keys->servers[i].loaded;

		if (!str_equal(loaded->certificate, stored.certificate) ||
		    (changes_ca && !str_equal(loaded->bundle, stored.bundle) &&
		     !certificate_same_bundle(loaded->bundle, stored.bundle)))
			violation(keys, "trust", "the run is done, but server %d has not loaded its Secrets", i);
	}
	if (changes_ca && !round->is_paused && !str_equal(stored.bundle, keys->signing_ca))
		violation(keys, "trust", "the rotation is done, but the servers trust another CA too");
	if (round->is_paused != round->plan.pauses && !(round->plan.pauses && round->plan.follows_pause))
		violation(keys, "pause", "the run %s, contrary to its plan",
		          round->is_paused ? "pauses" : "does not pause");
}

void keys_check_result(struct keys *keys, const struct rotation_round *round)
{
	if (rotation_changes_tls(keys->request))
		check_tls_result(keys, round);
	else
		check_gossip_result(keys);
}
