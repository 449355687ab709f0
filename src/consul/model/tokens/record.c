#include "consul/model/tokens/record.h"

#include "consul/model/tokens/links.h"

/* An expired token is forgotten only after this time, because the clocks of Consul and Kubernetes can differ. */
#define EXPIRED_KEPT_S ((int64_t)24 * 60 * 60)

static const char *const state_names[] = { "current", "former", "copied", "revoked" };

void token_record_release(struct token_record *record)
{
	ARRAY_FOR_EACH (entry, record->entries, record->count) {
		free(entry->accessor);
		free(entry->client);
	}
	free(record->entries);
	cJSON_Delete(record->data);
	json_free_secret(record->tokens);
	json_free_secret(record->anonymous);
	cJSON_Delete(record->policies);
	str_index_release(&record->by_accessor);
	str_index_release(&record->last_of_client);
	str_index_release(&record->outdated_options);
	json_index_release(&record->data_index);
	json_index_release(&record->policy_index);
	free(record->installation);
	*record = (struct token_record){ 0 };
}

struct token_entry *token_record_add(struct token_record *record, const char *accessor, const char *client)
{
	struct token_entry entry = { .accessor = xstrdup(accessor),
		                     .client = xstrdup(client),
		                     .state = TOKEN_FORMER,
		                     .changed_at = record->now_s };

	if (str_index_find(&record->last_of_client, client, &entry.previous))
		entry.previous++;
	str_index_set(&record->last_of_client, client, record->count);
	str_index_set(&record->by_accessor, accessor, record->count);
	*ARRAY_PUSH(record->entries, record->count) = entry;
	return &record->entries[record->count - 1];
}

void token_record_set_state(const struct token_record *record, struct token_entry *entry, enum token_status state)
{
	if (entry->state != state)
		entry->changed_at = record->now_s;
	entry->state = state;
}

struct token_entry *token_record_find(const struct token_record *record, const char *accessor)
{
	size_t position;

	return str_index_find(&record->by_accessor, accessor, &position) ? &record->entries[position] : NULL;
}

struct token_entry *token_record_last(const struct token_record *record, const char *client)
{
	size_t position;

	return str_index_find(&record->last_of_client, client, &position) ? &record->entries[position] : NULL;
}

struct token_entry *token_record_previous(const struct token_record *record, const struct token_entry *entry)
{
	return entry->previous > 0 ? &record->entries[entry->previous - 1] : NULL;
}

struct token_entry *token_record_current(const struct token_record *record, const char *client)
{
	struct token_entry *first = NULL;

	TOKEN_RECORD_FOR_CLIENT (entry, record, client)
		if (entry->state == TOKEN_CURRENT)
			first = entry;
	return first;
}

const char *token_record_options(const struct token_record *record, const char *client)
{
	if (str_index_find(&record->outdated_options, client, NULL))
		return NULL;
	if (record->data_index.count == 0)
		return cJSON_GetStringValue(json_get(record->data, client));
	return cJSON_GetStringValue(json_index_get(&record->data_index, client));
}

bool token_record_knows(const struct token_record *record, const char *client)
{
	TOKEN_RECORD_FOR_CLIENT (entry, record, client)
		if (entry->is_recorded)
			return true;
	return false;
}

const struct token_entry *token_record_newer(const struct token_record *record, const char *client)
{
	TOKEN_RECORD_FOR_CLIENT (entry, record, client)
		if (entry->is_newer)
			return entry;
	return NULL;
}

const cJSON *token_record_policy(const struct token_record *record, const char *name)
{
	return json_index_get(&record->policy_index, name);
}

void token_record_add_policy(struct token_record *record, const char *name, cJSON *policy)
{
	if (!record->policies)
		record->policies = cJSON_CreateObject();
	cJSON_AddItemToObject(record->policies, name, policy);
	json_index_add(&record->policy_index, policy);
}

/* ------------------------------------------------------------------------------------------ comparing */

static cJSON *parse_value(const cJSON *value)
{
	return cJSON_IsString(value) ? json_parse_or_null(value->valuestring, strlen(value->valuestring)) : NULL;
}

static void decode_entry(struct token_record *record, const cJSON *value)
{
	_cleanup_json_ cJSON *json = parse_value(value);
	const char *client = json_string_at(json, "client");
	struct token_entry *entry;

	if (!value->string || !client || !client_key_is_valid(client))
		return;
	entry = token_record_add(record, value->string, client);
	entry->is_recorded = true;
	entry->changed_at = json_int_at(json, "at", 0);
	entry->expires_at = json_int_at(json, "expires", 0);
	entry->index = json_int_at(json, "index", 0);
	for (size_t i = 0; i < ARRAY_SIZE(state_names); i++)
		if (str_equal(json_string_at(json, "state"), state_names[i]))
			entry->state = (enum token_status)i;
	/* With --remove, earlier releases delete only the options. */
	if (entry->state == TOKEN_CURRENT && entry->index > 0 && !token_record_options(record, client))
		entry->state = TOKEN_FORMER;
}

/* Makes the entry current if it is the newest valid token of a client that the record does not know by ID. */
static void adopt(struct token_record *record, struct token_entry *entry)
{
	struct token_entry *other = token_record_current(record, entry->client);

	if (client_accessor_is_marked(entry->accessor) &&
	    !client_accessor_is_of(entry->accessor, record->installation)) {
		entry->state = TOKEN_COPIED;
		return;
	}
	if (token_record_knows(record, entry->client) || !token_entry_is_valid(record, entry))
		return;
	if (other && json_int_at(other->listed, "CreateIndex", 0) > json_int_at(entry->listed, "CreateIndex", 0))
		return;
	if (other)
		other->state = TOKEN_FORMER;
	entry->state = TOKEN_CURRENT;
	if (token_record_options(record, entry->client))
		entry->index = json_int_at(entry->listed, "ModifyIndex", 0);
}

/*
 * The two times come from different clocks, so Consul's index decides a close case. An index alone proves nothing,
 * because indexes start over after a loss of data.
 */
static bool was_created_after(const cJSON *token, const struct token_entry *recorded)
{
	const int64_t created_at = json_time_at(token, "CreateTime");

	if (created_at >= recorded->changed_at)
		return true;
	if (recorded->index == 0 || created_at + EXPIRED_KEPT_S < recorded->changed_at)
		return false;
	return json_int_at(token, "CreateIndex", 0) > recorded->index;
}

/* The UI's token is replaced on each request and has no options, so its record cannot mislead. */
static bool is_newer_than_record(const struct token_record *record, const struct token_entry *entry)
{
	if (entry->is_recorded || !token_entry_is_valid(record, entry) || client_key_is_ui(entry->client))
		return false;
	TOKEN_RECORD_FOR_CLIENT (other, record, entry->client)
		if (other->is_recorded && !was_created_after(entry->listed, other))
			return false;
	return token_record_knows(record, entry->client);
}

static void distrust_replaced_token(struct token_record *record, const struct token_entry *newer)
{
	struct token_entry *current = token_record_current(record, newer->client);
	const char *options = token_record_options(record, newer->client);
	_cleanup_(grants_release) struct grants recorded = { 0 }, missing = { 0 };
	_cleanup_err_ struct err damaged = ERR_INIT;

	if (current && token_entry_is_valid(record, current))
		return;
	if (current)
		current->state = TOKEN_FORMER;
	if (options && grants_decode(&recorded, options, &damaged) == 0)
		grants_add_missing(&missing, &recorded, newer->listed);
	if (grants_count(&missing) > 0)
		str_index_set(&record->outdated_options, newer->client, 0);
}

void token_record_compare(struct token_record *record)
{
	JSON_FOR_EACH (policy, record->policies)
		json_index_add(&record->policy_index, policy);
	JSON_FOR_EACH (value, record->data)
		json_index_add(&record->data_index, value);
	JSON_FOR_EACH (value, record->data)
		decode_entry(record, value);
	JSON_FOR_EACH (token, record->tokens) {
		const char *accessor = json_string_at(token, "AccessorID");
		struct token_entry *entry = token_record_find(record, accessor);
		_cleanup_free_ char *client = client_key_described(json_string_at(token, "Description"));

		if (!entry && accessor && client)
			entry = token_record_add(record, accessor, client);
		if (!entry)
			continue;
		entry->listed = token;
		if (json_time_at(token, "ExpirationTime") > 0)
			entry->expires_at = json_time_at(token, "ExpirationTime");
		if (!entry->is_recorded)
			adopt(record, entry);
	}
	ARRAY_FOR_EACH (entry, record->entries, record->count) {
		entry->is_newer = is_newer_than_record(record, entry);
		if (entry->is_newer)
			distrust_replaced_token(record, entry);
	}
}

bool token_entry_is_expired(const struct token_record *record, const struct token_entry *entry)
{
	return entry->expires_at > 0 && entry->expires_at <= record->now_s;
}

bool token_entry_is_valid(const struct token_record *record, const struct token_entry *entry)
{
	return entry->listed && !token_entry_is_expired(record, entry);
}

bool token_entry_is_older_than_record(const struct token_entry *entry)
{
	return json_int_at(entry->listed, "ModifyIndex", INT64_MAX) < entry->index;
}

enum token_difference token_entry_difference(const struct token_record *record, const struct token_entry *entry,
                                             struct grants *ret_missing)
{
	_cleanup_(grants_release) struct grants recorded = { 0 }, missing = { 0 };
	_cleanup_err_ struct err damaged = ERR_INIT;
	_cleanup_strv_ struct strv links = STRV_INIT;
	const char *options = token_record_options(record, entry->client);

	if (entry->state == TOKEN_REVOKED && token_entry_is_valid(record, entry))
		return TOKEN_REVIVED;
	if (entry->state != TOKEN_CURRENT || token_entry_is_expired(record, entry))
		return TOKEN_AGREES;
	if (!entry->listed)
		return TOKEN_LOST;
	if (!options || !token_entry_is_older_than_record(entry) || grants_decode(&recorded, options, &damaged) < 0)
		return TOKEN_AGREES;
	grants_add_missing(&missing, &recorded, entry->listed);
	if (ret_missing)
		grants_add(ret_missing, &missing, NULL);
	links_list(entry->listed, &links);
	return grants_count(&missing) > 0 || strv_intersect(&links, &recorded.withdrawn) ? TOKEN_OUTDATED
	                                                                                 : TOKEN_AGREES;
}

/* ------------------------------------------------------------------------------------------- encoding */

static cJSON *text_value(cJSON *json)
{
	_cleanup_free_ char *text = json_text_take(json);

	return json_string(text);
}

static cJSON *encode_entry(const struct token_entry *entry)
{
	const bool has_index = entry->state == TOKEN_CURRENT && entry->index > 0;

	return text_value(json_object("client", json_string(entry->client), "state",
	                              json_string(state_names[entry->state]), "at", json_int(entry->changed_at),
	                              "expires", entry->expires_at > 0 ? json_int(entry->expires_at) : NULL, "index",
	                              has_index ? json_int(entry->index) : NULL, NULL));
}

/* Sorts the entries that are most worth keeping first: the revoked tokens, and then the newest ones. */
static int compare_worth(const void *left, const void *right)
{
	const struct token_entry *a = left, *b = right;

	if ((a->state == TOKEN_REVOKED) != (b->state == TOKEN_REVOKED))
		return a->state == TOKEN_REVOKED ? -1 : 1;
	if (a->changed_at != b->changed_at)
		return a->changed_at > b->changed_at ? -1 : 1;
	return strcmp(a->accessor, b->accessor);
}

static bool expired_long_ago(const struct token_record *record, const struct token_entry *entry)
{
	return entry->expires_at > 0 && entry->expires_at < record->now_s - EXPIRED_KEPT_S;
}

/* While an earlier token works, the options must stay, because they would otherwise be derived from that token. */
static bool has_client_expired(const struct token_record *record, const struct token_entry *current,
                               const struct json_index *declared)
{
	if (!expired_long_ago(record, current) || json_index_get(declared, current->client))
		return false;
	TOKEN_RECORD_FOR_CLIENT (entry, record, current->client)
		if (entry->state != TOKEN_REVOKED && token_entry_is_valid(record, entry))
			return false;
	return true;
}

/* Adds the keys that leave the record to ret_omitted: accessor IDs, and the keys of expired or outdated options. */
static void list_omitted(const struct token_record *record, struct str_index *ret_omitted)
{
	_cleanup_json_ cJSON *clients = parse_value(json_index_get(&record->data_index, TOKEN_RECORD_DECLARED));
	_cleanup_(json_index_release) struct json_index declared = json_index_of(clients);
	_cleanup_free_ struct token_entry *former = NULL;
	size_t count = 0;

	ARRAY_FOR_EACH (entry, record->entries, record->count) {
		if (entry->state != TOKEN_CURRENT && !expired_long_ago(record, entry)) {
			*ARRAY_PUSH(former, count) = *entry;
		} else if (entry->state != TOKEN_CURRENT) {
			str_index_set(ret_omitted, entry->accessor, 0);
		} else if (has_client_expired(record, entry, &declared)) {
			str_index_set(ret_omitted, entry->accessor, 0);
			str_index_set(ret_omitted, entry->client, 0);
		}
	}
	ARRAY_FOR_EACH (entry, record->entries, record->count)
		if (str_index_find(&record->outdated_options, entry->client, NULL))
			str_index_set(ret_omitted, entry->client, 0);
	if (count > 0)
		qsort(former, count, sizeof(*former), compare_worth);
	for (size_t i = TOKEN_RECORD_FORMER_MAX; i < count; i++)
		str_index_set(ret_omitted, former[i].accessor, 0);
}

cJSON *token_record_encode(const struct token_record *record)
{
	_cleanup_(str_index_release) struct str_index omitted = { 0 };
	cJSON *data = cJSON_CreateObject();

	list_omitted(record, &omitted);
	JSON_FOR_EACH (value, record->data) {
		const char *key = value->string;

		if (key && !token_record_find(record, key) && !str_index_find(&omitted, key, NULL))
			cJSON_AddItemToObject(data, key, cJSON_Duplicate(value, true));
	}
	ARRAY_FOR_EACH (entry, record->entries, record->count)
		if (!str_index_find(&omitted, entry->accessor, NULL))
			cJSON_AddItemToObject(data, entry->accessor, encode_entry(entry));
	return data;
}

cJSON *token_record_read_log(const cJSON *data)
{
	_cleanup_json_ cJSON *log = parse_value(json_get(data, TOKEN_RECORD_LOG));

	return cJSON_IsArray(log) ? TAKE(log) : cJSON_CreateArray();
}

void token_record_log(cJSON *data, cJSON *event)
{
	cJSON *log = token_record_read_log(data);

	cJSON_AddItemToArray(log, event);
	while (cJSON_GetArraySize(log) > TOKEN_RECORD_LOG_MAX)
		cJSON_DeleteItemFromArray(log, 0);
	json_set(data, TOKEN_RECORD_LOG, text_value(log));
}
