#include "tasks/top/space.h"

#include <string.h>

#include "consul/model/inventory/login_tokens.h"
#include "util/mem.h"

/* These are values of Consul's structs.MessageType. The last one is the newest type in Consul 1.14. */
enum { TYPE_TOMBSTONE = 5, TYPE_LAST_KNOWN = 40 };

/* Vault's leases and tokens are reported only if they reach both this share of the data and this count. */
enum { VAULT_PERCENT = 10, VAULT_COUNT = 1000 };

static const struct {
	const char *name;
	const char *key;
} own_kinds[] = {
	[SPACE_TOMBSTONES - SNAPSHOT_KINDS] = { "deleted keys", "tombstones" },
	[SPACE_INTERNAL - SNAPSHOT_KINDS] = { "internal records", "internal" },
	[SPACE_UNKNOWN - SNAPSHOT_KINDS] = { "unknown records", "unknown" },
};

const char *space_kind_name(int kind)
{
	return kind < SNAPSHOT_KINDS ? snapshot_kind_name((enum snapshot_kind)kind)
	                             : own_kinds[kind - SNAPSHOT_KINDS].name;
}

const char *space_kind_key(int kind)
{
	return kind < SNAPSHOT_KINDS ? snapshot_kind_key((enum snapshot_kind)kind)
	                             : own_kinds[kind - SNAPSHOT_KINDS].key;
}

struct space space_make(const char *prefix)
{
	struct space space = { .keys = prefix_tree_new(prefix), .earlier_keys = prefix_tree_new(prefix) };

	prefix_tree_keep_small(space.earlier_keys);
	return space;
}

void space_release(struct space *space)
{
	prefix_tree_free(space->keys);
	prefix_tree_free(space->earlier_keys);
	tally_release(&space->services);
	tally_release(&space->check_outputs);
	tally_release(&space->auth_methods);
	tally_release(&space->lasting_logins);
	*space = (struct space){ 0 };
}

/*
 * Returns the part of `measure` that belongs to the snapshot being read. The newer snapshot is read first, into
 * measure->now. The older snapshot, if there is one, is read second, into measure->before.
 */
static struct amount *side_of(const struct space *space, struct measure *measure)
{
	return space->has_first ? &measure->before : &measure->now;
}

static void add_named(const struct space *space, struct tally *tally, const char *name, uint64_t bytes)
{
	if (space->has_first)
		tally_add_before(tally, name, (struct amount){ 1, bytes });
	else
		tally_add(tally, name, (struct amount){ 1, bytes });
}

static bool skip_text(struct msgpack *bytes, const char *text)
{
	const size_t length = strlen(text);

	if (bytes->length < length || memcmp(bytes->data, text, length) != 0)
		return false;
	bytes->data += length;
	bytes->length -= length;
	return true;
}

/*
 * Below its configured path, Vault stores leases in sys/expire/id/ and tokens in sys/token/id/. The other keys in
 * sys/expire/ and sys/token/ are indexes of those entries. They add to the size, but not to the number of leases or
 * tokens.
 */
static void measure_vault(struct space *space, struct msgpack key, uint64_t bytes)
{
	while (key.length > 0) {
		const unsigned char *slash = memchr(key.data, '/', key.length);
		struct measure *measure = NULL;

		if (skip_text(&key, "sys/expire/"))
			measure = &space->vault_leases;
		else if (skip_text(&key, "sys/token/"))
			measure = &space->vault_tokens;
		if (measure)
			amount_add(side_of(space, measure), (struct amount){ skip_text(&key, "id/"), bytes });
		if (measure || !slash)
			return;
		key = (struct msgpack){ slash + 1, key.length - (size_t)(slash + 1 - key.data) };
	}
}

static void measure_key(struct space *space, const struct snapshot_record *record)
{
	const struct msgpack key = msgpack_bytes(msgpack_member(record->value, "Key"));

	if (space->has_first)
		prefix_tree_add_before(space->keys, key.data, key.length, record->bytes);
	prefix_tree_add(space->has_first ? space->earlier_keys : space->keys, key.data, key.length, record->bytes);
	measure_vault(space, key, record->bytes);
}

static void measure_service(struct space *space, const struct snapshot_record *record)
{
	_cleanup_free_ char *name = msgpack_text(msgpack_member(msgpack_member(record->value, "Service"), "Service"));

	add_named(space, &space->services, name, record->bytes);
}

static void measure_check(struct space *space, const struct snapshot_record *record)
{
	const struct msgpack check = msgpack_member(record->value, "Check");
	_cleanup_free_ char *node = msgpack_text(msgpack_member(check, "Node"));
	_cleanup_free_ char *id = msgpack_text(msgpack_member(check, "CheckID"));
	_cleanup_free_ char *name = xasprintf("%s/%s", node, id);

	add_named(space, &space->check_outputs, name, msgpack_bytes(msgpack_member(check, "Output")).length);
}

static void measure_token(struct space *space, const struct snapshot_record *record)
{
	_cleanup_free_ char *method = msgpack_text(msgpack_member(record->value, "AuthMethod"));
	_cleanup_free_ char *description = msgpack_text(msgpack_member(record->value, "Description"));
	const bool expires = msgpack_is_set(msgpack_member(record->value, "ExpirationTime"));

	add_named(space, &space->auth_methods, method, record->bytes);
	if (*method && !expires && login_is_podless(description))
		add_named(space, &space->lasting_logins, method, record->bytes);
}

static int kind_of(const struct snapshot_record *record)
{
	if (record->kind < SNAPSHOT_KINDS)
		return (int)record->kind;
	if (record->type == TYPE_TOMBSTONE)
		return SPACE_TOMBSTONES;
	return record->type <= TYPE_LAST_KNOWN ? SPACE_INTERNAL : SPACE_UNKNOWN;
}

static void add_to_kind(struct space *space, int kind, struct amount amount)
{
	amount_add(side_of(space, &space->kinds[kind]), amount);
	amount_add(side_of(space, &space->total), amount);
}

static void measure_record(void *context, const struct snapshot_record *record)
{
	struct space *space = context;

	add_to_kind(space, kind_of(record), (struct amount){ record->type != SNAPSHOT_TYPE_HEADER, record->bytes });
	if (record->kind == SNAPSHOT_KEYS)
		measure_key(space, record);
	else if (record->kind == SNAPSHOT_SERVICES)
		measure_service(space, record);
	else if (record->kind == SNAPSHOT_CHECKS)
		measure_check(space, record);
	else if (record->kind == SNAPSHOT_TOKENS)
		measure_token(space, record);
}

struct snapshot_visitor space_visitor(struct space *space)
{
	return (struct snapshot_visitor){ .measure = measure_record, .context = space };
}

static void recount_record(void *tree, const struct snapshot_record *record)
{
	const struct msgpack key = msgpack_bytes(msgpack_member(record->value, "Key"));

	if (record->kind == SNAPSHOT_KEYS)
		prefix_tree_recount(tree, key.data, key.length, record->bytes);
}

struct snapshot_visitor space_recounter(struct space *space)
{
	return (struct snapshot_visitor){ .measure = recount_record, .context = space->keys };
}

void space_end_snapshot(struct space *space, const struct snapshot_info *info)
{
	add_to_kind(space, SPACE_UNKNOWN,
	            (struct amount){ 0, info->data_bytes - side_of(space, &space->total)->bytes });
	prefix_tree_finish(space->has_first ? space->earlier_keys : space->keys);
	if (space->has_first)
		return;
	tally_finish(&space->services);
	tally_finish(&space->check_outputs);
	tally_finish(&space->auth_methods);
	tally_finish(&space->lasting_logins);
	space->has_first = true;
}

void space_rank(struct space *space)
{
	tally_rank(&space->services);
	tally_rank(&space->check_outputs);
	tally_rank(&space->auth_methods);
	tally_rank(&space->lasting_logins);
}

bool space_is_filled_by_vault(const struct space *space)
{
	struct measure vault = space->vault_leases;

	measure_add(&vault, &space->vault_tokens);
	return vault.now.count >= vault.before.count + VAULT_COUNT &&
	       100 * measure_growth(&vault) >= VAULT_PERCENT * measure_growth(&space->total);
}
