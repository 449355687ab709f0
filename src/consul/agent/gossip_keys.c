#include "consul/agent/gossip_keys.h"

#include <stdlib.h>
#include <string.h>

#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

void keyring_release(struct keyring *ring)
{
	for (size_t i = 0; i < ring->entry_count; i++)
		free_secret(ring->entries[i].key);
	free(ring->entries);
	free(ring->pools);
	*ring = (struct keyring)KEYRING_INIT;
}

static void add_entry(struct keyring *ring, const cJSON *holders, const cJSON *primary)
{
	struct keyring_entry *entry = ARRAY_PUSH(ring->entries, ring->entry_count);

	*entry = (struct keyring_entry){
		.pool = ring->pool_count - 1,
		.key = xstrdup(holders->string),
		.users = -1,
	};
	if (cJSON_IsNumber(holders))
		entry->holders = (int64_t)holders->valuedouble;
	if (cJSON_IsObject(primary)) {
		const cJSON *users = json_get(primary, holders->string);

		entry->users = cJSON_IsNumber(users) ? (int64_t)users->valuedouble : 0;
	}
}

static void add_pool(struct keyring *ring, const cJSON *json)
{
	*ARRAY_PUSH(ring->pools, ring->pool_count) = (struct keyring_pool){
		.is_wan = json_bool_at(json, "WAN", false),
		.nodes = json_int_at(json, "NumNodes", 0),
	};
	JSON_FOR_EACH (key, json_get(json, "Keys"))
		add_entry(ring, key, json_get(json, "PrimaryKeys"));
}

/* Wipes the field names of the JSON objects, because the gossip keys are used as field names. */
static void wipe_names(cJSON *json)
{
	for (; json; json = json->next) {
		if (json->string)
			mem_wipe(json->string, strlen(json->string));
		wipe_names(json->child);
	}
}

int keyring_decode(const char *text, size_t length, struct keyring *ret_ring, struct err *err)
{
	struct keyring ring = KEYRING_INIT;
	_cleanup_json_ cJSON *json = json_parse_or_null(text, length);

	if (!cJSON_IsArray(json))
		return err_set(err, ERR_PROTOCOL, "cannot parse the list of gossip keys");
	JSON_FOR_EACH (pool, json)
		add_pool(&ring, pool);
	wipe_names(json);
	if (ring.entry_count == 0) {
		keyring_release(&ring);
		return err_set(err, ERR_PROTOCOL, "the list of gossip keys is empty");
	}
	*ret_ring = ring;
	return 0;
}

int keyring_decode_gossip(const char *text, char **ret_key, struct err *err)
{
	_cleanup_json_secret_ cJSON *json = json_parse_or_null(text, strlen(text));
	const char *key = json_string_at(json, "encrypt");

	if (str_is_empty(key))
		return err_set(err, ERR_INVALID, "its entry \"gossip.json\" contains no gossip key");
	*ret_key = xstrdup(key);
	return 0;
}

bool keyring_admits(const struct keyring *ring, const char *key)
{
	bool is_known = ring->entry_count == 0;

	ARRAY_FOR_EACH (entry, ring->entries, ring->entry_count) {
		if (str_equal(entry->key, key))
			is_known = true;
		else if (entry->users > 0 && !ring->pools[entry->pool].is_wan)
			return false;
	}
	return is_known;
}
