#include "tasks/backup/snapshot/key_lookup.h"

const char *key_name_of(const char *argument)
{
	return argument + (*argument == '/');
}

int key_name_check(const char *argument, const char *what, struct err *err)
{
	if (*key_name_of(argument))
		return 0;
	return err_set(err, ERR_USAGE, "%s must be the full name of a key, such as app/color", what);
}

static bool is_default(struct msgpack tenant)
{
	return msgpack_is_text(tenant, "") || msgpack_is_text(tenant, "default");
}

bool key_record_is(struct msgpack record, const char *name)
{
	return msgpack_is_text(msgpack_member(record, "Key"), name) &&
	       is_default(msgpack_member(record, "Namespace")) && is_default(msgpack_member(record, "Partition"));
}

static int visit(void *context, struct msgpack record, struct err *err)
{
	struct key_lookup *lookup = context;
	struct msgpack value;

	if (!key_record_is(record, lookup->name))
		return 0;
	/* If the name occurs twice, the last record counts, as it does when Consul restores the snapshot. */
	buf_release(&lookup->value);
	lookup->value = (struct buf){ .max = BUF_TEXT_MAX, .secret = true };
	lookup->flags = msgpack_unsigned(msgpack_member(record, "Flags"));
	lookup->is_found = true;
	value = msgpack_bytes(msgpack_member(record, "Value"));
	if (value.length > 0 && buf_add(&lookup->value, value.data, value.length) < 0)
		return err_set(err, ERR_TOO_LARGE, "the value of the key %s is too large", lookup->name);
	return 0;
}

struct snapshot_visitor key_lookup_visitor(struct key_lookup *lookup)
{
	return (struct snapshot_visitor){ .kind = SNAPSHOT_KEYS, .visit = visit, .context = lookup };
}

int key_lookup_finish(const struct key_lookup *lookup, const struct snapshot_info *info, struct err *err)
{
	if (lookup->is_found || info->counted)
		return 0;
	return err_set(err, ERR_INVALID, "the key may be among records that the plugin cannot parse");
}

void key_lookup_release(struct key_lookup *lookup)
{
	buf_release(&lookup->value);
}
