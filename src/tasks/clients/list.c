#include "tasks/clients/list.h"

#include "consul/model/inventory/client_secrets.h"
#include "consul/model/labels.h"
#include "consul/model/tls/client_copy.h"
#include "consul/observe/inventory/inventory.h"
#include "consul/observe/inventory/token_holders.h"
#include "consul/security/acl_lookup.h"
#include "kube/rest/batch.h"

/* These clients have a Secret in the servers' namespace. */
static const struct {
	const char *kind, *description;
} own_kinds[] = { { "agent", "client agents" CLIENT_DESCRIPTION_END },
	          { "dataplane", "consul-dataplane" CLIENT_DESCRIPTION_END },
	          { "snapshot", "scheduled snapshots" CLIENT_DESCRIPTION_END } };

static void entry_release(struct client_entry *entry)
{
	free(entry->kind);
	free(entry->name);
	free(entry->namespace_name);
	free(entry->secret_name);
	free(entry->record);
	free(entry->held);
	json_free_secret(entry->secret);
	json_free_secret(entry->tokens);
	memset(entry, 0, sizeof(*entry));
}

void client_list_release(struct client_list *list)
{
	ARRAY_FOR_EACH (entry, list->items, list->count)
		entry_release(entry);
	free(list->items);
	str_index_release(&list->positions);
	strv_release(&list->notes);
	cJSON_Delete(list->config_map);
	err_release(&list->unread_record);
	token_record_release(&list->record);
	*list = (struct client_list){ .client = list->client };
}

/* Finds or adds an entry. The pointer is valid until the next call. */
static struct client_entry *entry_of(struct client_list *list, const char *kind, const char *name, const char *place)
{
	_cleanup_free_ char *identity = xasprintf("%s\n%s\n%s", kind, name ? name : "\n", place ? place : "\n");
	size_t position;

	if (str_index_find(&list->positions, identity, &position))
		return &list->items[position];
	str_index_set(&list->positions, identity, list->count);
	*ARRAY_PUSH(list->items, list->count) = (struct client_entry){
		.kind = xstrdup(kind),
		.name = xstrdup_null(name),
		.namespace_name = xstrdup_null(place),
		.secret_name = place ? client_secret_name(cluster_state_target(list->client->state), kind, name) : NULL,
		.tokens = cJSON_CreateArray(),
	};
	return &list->items[list->count - 1];
}

static struct client_entry *entry_of_key(struct client_list *list, const char *key)
{
	_cleanup_(client_parts_release) struct client_parts parts = client_key_split(key);

	return entry_of(list, parts.kind, parts.name, parts.namespace_name);
}

/* Returns the kind of a client that is not recorded, because its Secret defines its token, or NULL. */
static const char *own_kind_of(const cJSON *token)
{
	ARRAY_FOR_EACH (own, own_kinds, ARRAY_SIZE(own_kinds))
		if (str_equal(json_string_at(token, "Description"), own->description))
			return own->kind;
	return NULL;
}

static int take_token(void *context, const cJSON *token, struct err *err)
{
	struct client_list *list = context;
	const char *accessor = json_string_at(token, "AccessorID");
	struct client_entry *entry = NULL;

	if (!accessor)
		return err_set(err, ERR_PROTOCOL, "Consul listed an ACL token without an AccessorID");
	if (str_equal(accessor, ACL_ANONYMOUS_TOKEN)) {
		json_free_secret(list->record.anonymous);
		list->record.anonymous = cJSON_Duplicate(token, true);
		if (grants_is_attached(token, CLIENT_DNS_POLICY))
			entry = entry_of(list, "dns", NULL, NULL);
	} else if (!str_is_empty(json_string_at(token, "AuthMethod"))) {
		list->login_tokens++;
	} else {
		cJSON_AddItemToArray(list->record.tokens, cJSON_Duplicate(token, true));
		if (own_kind_of(token))
			entry = entry_of(list, own_kind_of(token), NULL, list->client->state->namespace_name);
	}
	if (entry)
		cJSON_AddItemToArray(entry->tokens, cJSON_Duplicate(token, true));
	return 0;
}

/* Turns the error into a note if the object is not accessible to this user, and otherwise fails. */
static int note_unread(struct client_list *list, struct err *err)
{
	if (err->kind != ERR_FORBIDDEN && err->kind != ERR_REFUSED)
		return -1;
	strv_add(&list->notes, err->message);
	err_release(err);
	return 0;
}

static int read_machines(struct client_list *list, struct err *err)
{
	_cleanup_json_ cJSON *live = NULL;

	if (client_record_read(&(struct client_record){ list->client, MACHINES_SUFFIX, false }, &live, err) < 0) {
		err_wrap(err, "configmap/%s" MACHINES_SUFFIX, list->client->state->set.name);
		return note_unread(list, err);
	}
	JSON_FOR_EACH (item, json_get(live, "data"))
		replace_string(&entry_of(list, "machine", item->string, NULL)->record,
		               xstrdup_null(cJSON_GetStringValue(item)));
	return 0;
}

/* The record is read first. A token exists before it is recorded, so a concurrent grant cannot look like a loss. */
int client_list_read_record(struct client_list *list, struct err *err)
{
	const struct client_secret *client = list->client;
	struct token_record *record = &list->record;

	if (client_record_read(&(struct client_record){ client, CLIENTS_SUFFIX, false }, &list->config_map, err) < 0) {
		cJSON_Delete(TAKE(list->config_map));
		err_wrap(err, "configmap/%s" CLIENTS_SUFFIX, client->state->set.name);
		err_copy(&list->unread_record, err);
		if (note_unread(list, err) < 0)
			return -1;
	}
	*record = (struct token_record){ .data = json_copy_at(list->config_map, "data"),
		                         .tokens = cJSON_CreateArray(),
		                         .installation = xstrdup_null(client->state->set.uid),
		                         .now_s = client->state->taken_at };
	if (client->has_token && acl_token_each(client->caller, take_token, list, err) < 0)
		return -1;
	token_record_compare(record);
	return 0;
}

static void add_recorded_clients(struct client_list *list)
{
	const struct token_record *record = &list->record;

	JSON_FOR_EACH (item, record->data)
		if (item->string && client_key_is_valid(item->string))
			replace_string(&entry_of_key(list, item->string)->record,
			               xstrdup_null(cJSON_GetStringValue(item)));
	ARRAY_FOR_EACH (token, record->entries, record->count) {
		struct client_entry *entry;

		if (!token->listed && token->state != TOKEN_CURRENT)
			continue;
		entry = entry_of_key(list, token->client);
		if (token->state == TOKEN_CURRENT)
			entry->current = token;
		cJSON_AddItemToArray(entry->tokens, cJSON_Duplicate(token->listed, true));
	}
}

static int search_secrets(struct client_list *list, struct err *err)
{
	const struct acl_caller *caller = list->client->caller;
	_cleanup_json_secret_ cJSON *secrets = NULL;
	_cleanup_err_ struct err gap = ERR_INIT;

	if (inventory_list_secrets(caller->client, list->client->state, caller->deadline_ms, &secrets, &gap, err) < 0)
		return -1;
	if (err_is_set(&gap))
		strv_addf(&list->notes, "Secrets in other namespaces: %s", gap.message);
	JSON_FOR_EACH (secret, secrets) {
		struct client_entry *entry =
		    entry_of(list, json_string_at(secret, CLIENT_KIND_PATH), json_string_at(secret, CLIENT_NAME_PATH),
		             json_string_at(secret, "metadata.namespace"));

		if (!entry->secret && str_equal(entry->secret_name, json_string_at(secret, "metadata.name")))
			entry->secret = cJSON_Duplicate(secret, true);
	}
	return 0;
}

static int take_secret(struct client_list *list, struct client_entry *entry, struct kube_call *call, struct err *err)
{
	const struct cluster_state *state = list->client->state;

	if (call->err.kind != ERR_NOT_FOUND && err_move(err, &call->err) < 0) {
		err_wrap(err, "secret/%s", entry->secret_name);
		entry->status = CLIENT_NOT_CHECKED;
		return note_unread(list, err);
	}
	if (!err_is_set(&call->err) && !cJSON_IsObject(call->json))
		return err_set(err, ERR_PROTOCOL, "secret/%s: the response is not a Secret", entry->secret_name);
	if (manifest_is_ours(call->json) ||
	    client_secret_is_of_app(call->json, state->namespace_name, state->set.name, entry->name))
		entry->secret = TAKE(call->json);
	else
		entry->status = CLIENT_SECRET_MISSING;
	return 0;
}

static bool lacks_secret(const struct client_entry *entry)
{
	return entry->secret_name && !entry->secret;
}

/* Reads the Secrets that the search has not found. */
static int read_secrets(struct client_list *list, struct err *err)
{
	const struct acl_caller *caller = list->client->caller;
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(caller->client, caller->deadline_ms);
	size_t position = 0;

	ARRAY_FOR_EACH (entry, list->items, list->count)
		if (lacks_secret(entry))
			kube_batch_get(&batch,
			               kube_object_path(KUBE_SECRETS, entry->namespace_name, entry->secret_name));
	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	ARRAY_FOR_EACH (entry, list->items, list->count)
		if (lacks_secret(entry) && take_secret(list, entry, batch.calls[position++], err) < 0)
			return -1;
	return 0;
}

static bool is_revoked(const struct client_list *list, const cJSON *token)
{
	const struct token_entry *recorded = token_record_find(&list->record, json_string_at(token, "AccessorID"));

	return recorded && recorded->state == TOKEN_REVOKED;
}

/* Chooses the token to show, if the Secret does not decide. */
static const cJSON *choose_token(const struct client_list *list, const struct client_entry *entry)
{
	const cJSON *newest = NULL;

	if (entry->current && token_entry_is_valid(&list->record, entry->current))
		return entry->current->listed;
	JSON_FOR_EACH (token, entry->tokens) {
		const int64_t expires_at = json_time_at(token, "ExpirationTime");

		if ((expires_at == 0 || expires_at > list->record.now_s) &&
		    json_int_at(token, "CreateIndex", 0) >= json_int_at(newest, "CreateIndex", 0))
			newest = token;
	}
	return newest;
}

/* Finds the token that each Secret holds. Consul hides the secrets in its list from some users, and in old versions. */
static int identify_held_tokens(struct client_list *list, struct err *err)
{
	_cleanup_(strv_release_secret) struct strv secrets = STRV_INIT;
	_cleanup_strv_ struct strv accessors = STRV_INIT;
	_cleanup_free_ size_t *owners = xcalloc(list->count + 1, sizeof(*owners));

	ARRAY_FOR_EACH (entry, list->items, list->count) {
		_cleanup_secret_ char *stored = entry->secret ? token_holders_secret_token(entry->secret) : NULL;
		const cJSON *likely = choose_token(list, entry);

		if (!stored)
			continue;
		if (str_equal(stored, json_string_at(likely, "SecretID"))) {
			entry->held = xstrdup(json_string_at(likely, "AccessorID"));
			continue;
		}
		owners[secrets.count] = (size_t)(entry - list->items);
		strv_take(&secrets, TAKE(stored));
	}
	if (acl_lookup_accessors(list->client->caller, &secrets, &accessors, err) < 0)
		return -1;
	for (size_t i = 0; i < accessors.count; i++)
		if (*accessors.items[i])
			list->items[owners[i]].held = xstrdup(accessors.items[i]);
	return 0;
}

/* Sets the entry's token and status. */
static void check_token(const struct client_list *list, struct client_entry *entry)
{
	entry->token = entry->held ? json_find(entry->tokens, "AccessorID", entry->held) : NULL;
	if (entry->token)
		return;
	entry->token = choose_token(list, entry);
	if (entry->secret || !entry->token)
		entry->status = entry->held ? CLIENT_OTHER_TOKEN : CLIENT_TOKEN_MISSING;
}

/* Replaces the status if the record tells more. */
static void compare_with_record(const struct client_list *list, struct client_entry *entry)
{
	const struct token_record *record = &list->record;
	const struct token_entry *shown = token_record_find(record, json_string_at(entry->token, "AccessorID"));
	const struct token_entry *current = entry->current;

	if (current && token_entry_is_expired(record, current)) {
		entry->status = CLIENT_EXPIRED;
		entry->expired_at = current->expires_at;
	} else if (entry->status == CLIENT_TOKEN_MISSING && client_secret_has_expired(entry->secret, record->now_s)) {
		entry->status = CLIENT_EXPIRED;
		entry->expired_at = client_secret_expires_at(entry->secret);
	} else if (current && token_entry_difference(record, current, NULL) == TOKEN_OUTDATED) {
		entry->status = CLIENT_PERMISSIONS_MISSING;
	} else if (current && !current->listed && !entry->secret_name) {
		entry->status = CLIENT_TOKEN_MISSING;
	} else if (shown && shown->state == TOKEN_COPIED) {
		entry->status = CLIENT_COPIED;
	} else if (shown && shown->state == TOKEN_FORMER && !entry->secret_name) {
		entry->status = CLIENT_FORMER_TOKEN;
	}
	JSON_FOR_EACH (token, entry->tokens)
		if (is_revoked(list, token))
			entry->status = CLIENT_REVIVED;
}

static bool is_wanted(const struct client_secret *client, const struct client_entry *entry, bool everywhere)
{
	if (!client->kind)
		return true;
	if (!str_equal(entry->kind, client->kind) || !str_equal(entry->name, client->grant.service))
		return false;
	return everywhere || str_equal(entry->namespace_name, client->namespace_name);
}

static bool has_any_part(const struct client_entry *entry)
{
	return entry->secret || entry->record || entry->current || json_first(entry->tokens);
}

/* Released entries have no kind, and are sorted last. */
static int compare_entries(const void *left, const void *right)
{
	const struct client_entry *a = left, *b = right;
	const char *const pairs[][2] = { { a->kind, b->kind },
		                         { a->name, b->name },
		                         { a->namespace_name, b->namespace_name } };

	for (size_t i = 0; i < ARRAY_SIZE(pairs); i++)
		if (!str_equal(pairs[i][0], pairs[i][1]))
			return pairs[i][0] && pairs[i][1] ? strcmp(pairs[i][0], pairs[i][1])
			                                  : !pairs[i][0] - !pairs[i][1];
	return 0;
}

/* Also removes the released entries. No entry can be added afterward. */
static void sort_entries(struct client_list *list)
{
	str_index_release(&list->positions);
	qsort(list->items, list->count, sizeof(*list->items), compare_entries);
	while (list->count > 0 && !list->items[list->count - 1].kind)
		list->count--;
}

static int inspect_clients(struct client_list *list, bool everywhere, struct err *err)
{
	const struct client_secret *client = list->client;

	ARRAY_FOR_EACH (entry, list->items, list->count)
		if (!is_wanted(client, entry, everywhere))
			entry_release(entry);
	if (read_secrets(list, err) < 0)
		return -1;
	ARRAY_FOR_EACH (entry, list->items, list->count)
		if (!has_any_part(entry))
			entry_release(entry);
	sort_entries(list);
	ARRAY_FOR_EACH (entry, list->items, list->count)
		if (!client->caller->server && entry->status == CLIENT_OK)
			entry->status = CLIENT_NOT_CHECKED;
	if (!client->has_token)
		return 0;
	if (identify_held_tokens(list, err) < 0)
		return -1;
	ARRAY_FOR_EACH (entry, list->items, list->count) {
		check_token(list, entry);
		compare_with_record(list, entry);
	}
	return 0;
}

int client_list_read(struct client_list *list, bool everywhere, struct err *err)
{
	const struct client_secret *client = list->client;

	if (client_list_read_record(list, err) < 0)
		return -1;
	add_recorded_clients(list);
	if (!client->kind && read_machines(list, err) < 0)
		return -1;
	if (everywhere && search_secrets(list, err) < 0)
		return -1;
	if (client->kind)
		entry_of(list, client->kind, client->grant.service, client->namespace_name);
	ARRAY_FOR_EACH (own, own_kinds, ARRAY_SIZE(own_kinds))
		entry_of(list, own->kind, NULL, client->state->namespace_name);
	return inspect_clients(list, everywhere, err);
}

const struct client_entry *client_list_find(const struct client_list *list, const char *key)
{
	_cleanup_(client_parts_release) struct client_parts parts = client_key_split(key);
	_cleanup_(entry_release) struct client_entry wanted = { .kind = xstrdup_null(parts.kind),
		                                                .name = xstrdup_null(parts.name),
		                                                .namespace_name = xstrdup_null(parts.namespace_name) };

	if (list->count == 0)
		return NULL;
	return bsearch(&wanted, list->items, list->count, sizeof(*list->items), compare_entries);
}

static void add_policy_names(const cJSON *token, struct strv *names)
{
	JSON_FOR_EACH (link, json_get(token, "Policies"))
		if (json_string_at(link, "Name"))
			strv_add(names, json_string_at(link, "Name"));
}

int client_list_read_policies(struct client_list *list, const struct strv *more_names, struct err *err)
{
	_cleanup_strv_ struct strv names = STRV_INIT;

	if (!list->client->has_token)
		return 0;
	ARRAY_FOR_EACH (entry, list->items, list->count)
		JSON_FOR_EACH (token, entry->tokens)
			add_policy_names(token, &names);
	add_policy_names(list->record.anonymous, &names);
	if (more_names)
		strv_add_all(&names, more_names);
	return acl_lookup_policies(list->client->caller, &names, &list->record, err);
}

bool client_list_has_token(const struct client_list *list, const cJSON *token)
{
	return own_kind_of(token) || token_record_find(&list->record, json_string_at(token, "AccessorID"));
}
