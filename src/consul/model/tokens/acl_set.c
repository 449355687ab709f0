#include "consul/model/tokens/acl_set.h"

#include <stdlib.h>

#include "util/clock.h"

#define GO_EPOCH_S ((uint64_t)62135596800) /* From the year 1 to 1970. */

enum { GO_TIME_BYTES = 15 };

/* The values of Consul's structs.MessageType. */
static const unsigned char record_types[ACL_KINDS] = {
	[ACL_KIND_TOKEN] = 17,  [ACL_KIND_POLICY] = 19, [ACL_KIND_ROLE] = 23,
	[ACL_KIND_METHOD] = 27, [ACL_KIND_RULE] = 25,
};

static void acl_item_release(struct acl_item *item)
{
	free(item->id);
	free(item->name);
	free(item->scope);
	free_secret(item->secret);
	free(item->method);
	free(item->role);
	strv_release(&item->policies);
	strv_release(&item->roles);
	if (item->record)
		mem_wipe(item->record, item->record_size);
	free(item->record);
}

void acl_set_release(struct acl_set *set)
{
	ARRAY_FOR_EACH (list, set->of, ACL_KINDS) {
		ARRAY_FOR_EACH (item, list->items, list->count)
			acl_item_release(item);
		free(list->items);
	}
	free(set->by_secret);
	*set = (struct acl_set){ 0 };
}

/* ---------------------------------------------------------------------------------------------- decoding */

/* An object from the API if `json` is set, and otherwise from a snapshot. Both have the same members. */
struct source {
	const cJSON *json;
	struct msgpack record;
};

static char *read_text(struct source source, const char *name)
{
	const char *text = json_string_at(source.json, name);

	if (!source.json)
		return msgpack_text(msgpack_member(source.record, name));
	return xstrdup(text ? text : "");
}

static uint64_t read_big_endian(const unsigned char *bytes, size_t length)
{
	uint64_t number = 0;

	for (size_t i = 0; i < length; i++)
		number = number << 8 | bytes[i];
	return number;
}

/* Go's Time.MarshalBinary writes a version byte, the seconds since the year 1, and then the nanoseconds. */
static int64_t decode_go_time_ms(struct msgpack bytes)
{
	uint64_t seconds, nanoseconds;

	if (bytes.length < GO_TIME_BYTES)
		return 0;
	seconds = read_big_endian(bytes.data + 1, sizeof(uint64_t));
	nanoseconds = read_big_endian(bytes.data + 1 + sizeof(uint64_t), sizeof(uint32_t));
	if (seconds <= GO_EPOCH_S || seconds >= 2 * GO_EPOCH_S)
		return 0;
	return (int64_t)((seconds - GO_EPOCH_S) * 1000 + nanoseconds / 1000000);
}

/* Returns the milliseconds since 1970, or 0 if the time is missing or earlier. */
static int64_t read_time_ms(struct source source, const char *name)
{
	int64_t wall_ms = 0;

	if (!source.json)
		return decode_go_time_ms(msgpack_bytes(msgpack_member(source.record, name)));
	if (!clock_scan_ms(json_string_or(source.json, name, ""), &wall_ms))
		return 0;
	return wall_ms > 0 ? wall_ms : 0;
}

static int64_t read_index(struct source source)
{
	if (source.json)
		return json_int_at(source.json, "ModifyIndex", 0);
	return (int64_t)(msgpack_unsigned(msgpack_member(source.record, "ModifyIndex")) & INT64_MAX);
}

static void read_links(struct source source, const char *name, struct strv *ret_ids)
{
	const struct msgpack links = msgpack_member(source.record, name);

	JSON_FOR_EACH (link, json_get(source.json, name))
		strv_take(ret_ids, read_text((struct source){ .json = link }, "ID"));
	for (size_t i = 0; msgpack_is_set(msgpack_item(links, i)); i++)
		strv_take(ret_ids, read_text((struct source){ .record = msgpack_item(links, i) }, "ID"));
}

static char *read_scope(struct source source)
{
	_cleanup_free_ char *partition = read_text(source, "Partition"), *space = read_text(source, "Namespace");

	if (str_is_one_of(partition, WORDS("", "default")) && str_is_one_of(space, WORDS("", "default")))
		return xstrdup("");
	return xasprintf("%s/%s/", partition, space);
}

static char *read_method_id(struct source source, const char *scope, const char *member)
{
	_cleanup_free_ char *name = read_text(source, member);

	return *name ? xasprintf("%s%s", scope, name) : TAKE(name);
}

static void decode_token(struct source source, struct acl_item *token)
{
	replace_string(&token->id, read_text(source, "AccessorID"));
	replace_string(&token->name, read_text(source, "Description"));
	token->created_ms = read_time_ms(source, "CreateTime");
	token->created_at = token->created_ms / 1000;
	token->expires_at = read_time_ms(source, "ExpirationTime") / 1000;
	if (str_equal(token->secret, "<hidden>"))
		replace_string(&token->secret, xstrdup(""));
}

static void decode_method(struct source source, struct acl_item *method)
{
	_cleanup_free_ char *type = read_text(source, "Type");

	replace_string(&method->id, read_method_id(source, method->scope, "Name"));
	method->is_kubernetes = str_equal(type, "kubernetes");
}

static void decode_rule(struct source source, struct acl_item *rule)
{
	_cleanup_free_ char *type = read_text(source, "BindType"), *name = read_text(source, "BindName");
	_cleanup_free_ char *selector = read_text(source, "Selector");

	replace_string(&rule->name,
	               xasprintf("%s %s %s%s%s", rule->method, type, name, *selector ? " " : "", selector));
	if (str_equal(type, "role"))
		replace_string(&rule->role, TAKE(name));
}

static struct acl_item *add_item(struct acl_set *set, enum acl_kind kind, struct source source)
{
	struct acl_item *item = ARRAY_PUSH(set->of[kind].items, set->of[kind].count);

	*item = (struct acl_item){ .id = read_text(source, "ID"),
		                   .name = read_text(source, "Name"),
		                   .scope = read_scope(source),
		                   .secret = read_text(source, "SecretID"),
		                   .role = xstrdup(""),
		                   .index = read_index(source) };
	item->method = read_method_id(source, item->scope, "AuthMethod");
	read_links(source, "Policies", &item->policies);
	read_links(source, "Roles", &item->roles);
	if (kind == ACL_KIND_TOKEN)
		decode_token(source, item);
	else if (kind == ACL_KIND_METHOD)
		decode_method(source, item);
	else if (kind == ACL_KIND_RULE)
		decode_rule(source, item);
	return item;
}

static enum acl_kind kind_of(unsigned char type)
{
	for (enum acl_kind kind = ACL_KIND_TOKEN; kind < ACL_KINDS; kind++)
		if (record_types[kind] == type)
			return kind;
	return ACL_KIND_OTHER;
}

void acl_set_add_record(struct acl_set *set, unsigned char type, struct msgpack value)
{
	const struct source source = { .record = value };
	struct acl_item *item = add_item(set, kind_of(type), source);

	if (kind_of(type) == ACL_KIND_OTHER) {
		_cleanup_free_ char *key = read_text(source, "Key");

		replace_string(&item->id, xasprintf("%u/%s", type, key));
	}
	item->record_size = 1 + value.length;
	item->record = xmalloc(item->record_size);
	item->record[0] = type;
	memcpy(item->record + 1, value.data, value.length);
}

void acl_set_add_listed(struct acl_set *set, enum acl_kind kind, const cJSON *json)
{
	add_item(set, kind, (struct source){ .json = json });
}

struct acl_item *acl_set_add_copy(struct acl_set *set, enum acl_kind kind, const struct acl_item *item)
{
	struct acl_item *copy = ARRAY_PUSH(set->of[kind].items, set->of[kind].count);

	*copy = (struct acl_item){ .id = xstrdup(item->id),
		                   .name = xstrdup(item->name),
		                   .scope = xstrdup(item->scope),
		                   .secret = xstrdup(item->secret),
		                   .method = xstrdup(item->method),
		                   .role = xstrdup(item->role),
		                   .created_at = item->created_at,
		                   .created_ms = item->created_ms,
		                   .expires_at = item->expires_at,
		                   .index = item->index,
		                   .is_kubernetes = item->is_kubernetes,
		                   .record_size = item->record_size };
	strv_add_all(&copy->policies, &item->policies);
	strv_add_all(&copy->roles, &item->roles);
	if (item->record)
		copy->record = memcpy(xmalloc(item->record_size), item->record, item->record_size);
	return copy;
}

/* --------------------------------------------------------------------------------------------- searching */

static int compare_ids(const void *left, const void *right)
{
	const struct acl_item *a = left, *b = right;

	return strcmp(a->id, b->id);
}

static int compare_with_id(const void *id, const void *item)
{
	return strcmp(id, ((const struct acl_item *)item)->id);
}

static int compare_with_secret(const void *secret, const void *token)
{
	return strcmp(secret, (*(const struct acl_item *const *)token)->secret);
}

static int compare_secrets(const void *left, const void *right)
{
	return compare_with_secret((*(const struct acl_item *const *)left)->secret, right);
}

void acl_set_sort(struct acl_set *set)
{
	const struct acl_list *tokens = &set->of[ACL_KIND_TOKEN];

	ARRAY_FOR_EACH (list, set->of, ACL_KINDS)
		if (list->count > 0)
			qsort(list->items, list->count, sizeof(*list->items), compare_ids);
	free(set->by_secret);
	set->by_secret = xcalloc(tokens->count + 1, sizeof(const struct acl_item *));
	set->secret_count = 0;
	ARRAY_FOR_EACH (token, tokens->items, tokens->count)
		if (*token->secret)
			set->by_secret[set->secret_count++] = token;
	qsort(set->by_secret, set->secret_count, sizeof(const struct acl_item *), compare_secrets);
}

const struct acl_item *acl_set_find(const struct acl_set *set, enum acl_kind kind, const char *id)
{
	const struct acl_list *list = &set->of[kind];

	return list->count > 0 ? bsearch(id, list->items, list->count, sizeof(*list->items), compare_with_id) : NULL;
}

const struct acl_item *acl_set_find_secret(const struct acl_set *set, const char *secret)
{
	const struct acl_item *const *found;

	if (!secret || set->secret_count == 0)
		return NULL;
	found =
	    bsearch(secret, set->by_secret, set->secret_count, sizeof(const struct acl_item *), compare_with_secret);
	return found ? *found : NULL;
}

const struct acl_item *acl_set_find_name(const struct acl_set *set, enum acl_kind kind, const char *scope,
                                         const char *name)
{
	ARRAY_FOR_EACH (item, set->of[kind].items, set->of[kind].count)
		if (str_equal(item->name, name) && str_equal(item->scope, scope))
			return item;
	return NULL;
}

const struct acl_item *acl_set_find_token(const struct acl_set *set, const struct acl_item *token)
{
	const struct acl_item *by_id = acl_set_find(set, ACL_KIND_TOKEN, token->id);

	if (by_id && (!*by_id->secret || !*token->secret))
		return by_id;
	return acl_set_find_secret(set, token->secret);
}

bool acl_set_shares_token(const struct acl_set *set, const struct acl_set *other)
{
	ARRAY_FOR_EACH (token, set->of[ACL_KIND_TOKEN].items, set->of[ACL_KIND_TOKEN].count)
		if (!str_equal(token->id, ACL_ANONYMOUS_TOKEN) && acl_set_find(other, ACL_KIND_TOKEN, token->id))
			return true;
	return false;
}

/* ------------------------------------------------------------------------------------------------- links */

static void list_names_of(const struct acl_set *set, enum acl_kind kind, const struct strv *ids, const char *noun,
                          struct strv *ret_names)
{
	ARRAY_FOR_EACH (id, ids->items, ids->count) {
		const struct acl_item *linked = acl_set_find(set, kind, *id);

		/* Consul ignores a link to an object that was deleted. */
		if (linked)
			strv_addf(ret_names, "%s %s", noun, linked->name);
	}
}

void acl_set_list_links(const struct acl_set *set, const struct acl_item *token, struct strv *ret_names)
{
	list_names_of(set, ACL_KIND_POLICY, &token->policies, "policy", ret_names);
	list_names_of(set, ACL_KIND_ROLE, &token->roles, "role", ret_names);
}

bool acl_set_is_management(const struct acl_set *set, const struct acl_item *token)
{
	ARRAY_FOR_EACH (id, token->roles.items, token->roles.count) {
		const struct acl_item *role = acl_set_find(set, ACL_KIND_ROLE, *id);

		if (role && strv_contains(&role->policies, ACL_MANAGEMENT_POLICY))
			return true;
	}
	return strv_contains(&token->policies, ACL_MANAGEMENT_POLICY);
}

bool acl_item_is_expired(const struct acl_item *token, int64_t now_s)
{
	return token->expires_at > 0 && token->expires_at <= now_s;
}

static void relink_record(struct acl_item *item, const char *member, size_t position, const char *id)
{
	const struct msgpack value = { item->record + 1, item->record_size - 1 };
	const struct msgpack link = msgpack_item(msgpack_member(value, member), position);
	const struct msgpack text = msgpack_bytes(msgpack_member(link, "ID"));

	if (text.length > 0 && text.length == strlen(id))
		memcpy(item->record + (text.data - item->record), id, text.length);
}

void acl_item_relink(struct acl_item *item, enum acl_kind kind, size_t position, const char *id)
{
	struct strv *ids = kind == ACL_KIND_POLICY ? &item->policies : &item->roles;

	replace_string(&ids->items[position], xstrdup(id));
	if (item->record)
		relink_record(item, kind == ACL_KIND_POLICY ? "Policies" : "Roles", position, id);
}

/* ---------------------------------------------------------------------------------------------- encoding */

int acl_set_encode(const struct acl_set *set, struct buf *out)
{
	ARRAY_FOR_EACH (list, set->of, ACL_KINDS)
		ARRAY_FOR_EACH (item, list->items, list->count)
			if (buf_add(out, item->record, item->record_size) < 0)
				return -1;
	return 0;
}

/* ------------------------------------------------------------------------------------------------- drift */

static bool is_login(enum acl_kind kind, const struct acl_item *item)
{
	return kind == ACL_KIND_TOKEN && *item->method;
}

/* The API lists only the default scope, and no token that has expired or has no accessor ID yet. */
static bool was_deleted(enum acl_kind kind, const struct acl_item *item, const struct acl_set *listed, int64_t now_s)
{
	if (*item->scope || !*item->id || acl_item_is_expired(item, now_s + 1))
		return false;
	return !acl_set_find(listed, kind, item->id);
}

static bool was_written(enum acl_kind kind, const struct acl_item *listed_item, const struct acl_set *copy)
{
	const struct acl_item *item = acl_set_find(copy, kind, listed_item->id);

	return *listed_item->id && (!item || item->index != listed_item->index);
}

enum acl_drift acl_set_drift(const struct acl_set *copy, const struct acl_set *listed, int64_t now_s)
{
	size_t changes = 0, logins = 0;

	for (enum acl_kind kind = ACL_KIND_TOKEN; kind < ACL_KINDS; kind++) {
		if (listed->has_remote_tokens && kind != ACL_KIND_POLICY && kind != ACL_KIND_ROLE)
			continue;
		ARRAY_FOR_EACH (item, copy->of[kind].items, copy->of[kind].count) {
			if (!was_deleted(kind, item, listed, now_s))
				continue;
			changes++;
			logins += is_login(kind, item);
		}
		ARRAY_FOR_EACH (item, listed->of[kind].items, listed->of[kind].count) {
			if (!was_written(kind, item, copy))
				continue;
			changes++;
			logins += is_login(kind, item) && !acl_set_find(copy, kind, item->id);
		}
	}
	if (changes == 0)
		return ACL_DRIFT_NONE;
	return changes == logins ? ACL_DRIFT_LOGINS : ACL_DRIFT_OTHER;
}

void acl_set_remove_logouts(struct acl_set *copy, const struct acl_set *listed, int64_t now_s)
{
	struct acl_list *tokens = &copy->of[ACL_KIND_TOKEN];
	size_t kept = 0;

	ARRAY_FOR_EACH (token, tokens->items, tokens->count) {
		if (is_login(ACL_KIND_TOKEN, token) && was_deleted(ACL_KIND_TOKEN, token, listed, now_s))
			acl_item_release(token);
		else
			tokens->items[kept++] = *token;
	}
	tokens->count = kept;
	acl_set_sort(copy);
}
