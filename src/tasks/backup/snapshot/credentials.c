#include "tasks/backup/snapshot/credentials.h"

#include "tasks/backup/snapshot/splice.h"

enum { TYPE_CA_ROOT = 13, TYPE_CA_CONFIG = 15, PEERING_NAME_TAG = 0x12 };

#define PEERING_RECORDS_MAX ((size_t)1024 * 1024 * 1024)

bool snapshot_credentials_want(unsigned char type)
{
	return type == TYPE_CA_ROOT || type == TYPE_CA_CONFIG || splice_may_be_access(type);
}

static void take_ca_config(struct snapshot_credentials *credentials, struct msgpack record)
{
	_cleanup_free_ char *id = msgpack_text(msgpack_member(record, "ClusterID"));

	if (*id)
		replace_string(&credentials->trust_domain, xasprintf("%s.consul", id));
}

/*
 * The record is a string with the Protocol Buffers message Peering, whose first fields are the ID and the name. Each
 * has a tag, a length and the text. A name is a DNS label, so one byte holds its length.
 */
static char *peering_name_of(struct msgpack record)
{
	const struct msgpack message = msgpack_bytes(record);
	size_t at = 0;

	while (at + 2 <= message.length && at + 2 + message.data[at + 1] <= message.length) {
		const size_t length = message.data[at + 1];

		if (message.data[at] == PEERING_NAME_TAG)
			return xstrndup((const char *)message.data + at + 2, length);
		at += 2 + length;
	}
	return xstrdup("(unknown name)");
}

static void keep_record(struct snapshot_credentials *credentials, struct buf *records, unsigned char type,
                        struct msgpack record)
{
	records->max = PEERING_RECORDS_MAX;
	records->secret = true;
	if (buf_add(records, &type, 1) < 0 || buf_add(records, record.data, record.length) < 0)
		credentials->are_peerings_cut = true;
}

void snapshot_credentials_take(struct snapshot_credentials *credentials, unsigned char type, struct msgpack record)
{
	const enum splice_part part = splice_part_of(type, record);

	if (part == SPLICE_PEERING)
		strv_take(&credentials->peers, peering_name_of(record));
	if (type == TYPE_CA_ROOT)
		strv_take(&credentials->root_ids, msgpack_text(msgpack_member(record, "ID")));
	else if (type == TYPE_CA_CONFIG)
		take_ca_config(credentials, record);
	else if (part == SPLICE_ACL)
		acl_set_add_record(&credentials->acls, type, record);
	else if (part == SPLICE_EXPORTS)
		keep_record(credentials, &credentials->exports, type, record);
	else if (part != SPLICE_DATA)
		keep_record(credentials, &credentials->peerings, type, record);
}

void snapshot_credentials_release(struct snapshot_credentials *credentials)
{
	free(credentials->trust_domain);
	strv_release(&credentials->root_ids);
	acl_set_release(&credentials->acls);
	strv_release(&credentials->peers);
	buf_release(&credentials->peerings);
	buf_release(&credentials->exports);
	*credentials = (struct snapshot_credentials){ 0 };
}
