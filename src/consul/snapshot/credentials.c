#include "consul/snapshot/credentials.h"

#include "consul/snapshot/splice.h"

enum { TYPE_CA_ROOT = 13, TYPE_CA_CONFIG = 15 };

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

void snapshot_credentials_take(struct snapshot_credentials *credentials, unsigned char type, struct msgpack record)
{
	if (type == TYPE_CA_ROOT)
		strv_take(&credentials->root_ids, msgpack_text(msgpack_member(record, "ID")));
	else if (type == TYPE_CA_CONFIG)
		take_ca_config(credentials, record);
	else if (splice_is_access(type, record))
		acl_set_add_record(&credentials->acls, type, record);
}

void snapshot_credentials_release(struct snapshot_credentials *credentials)
{
	free(credentials->trust_domain);
	strv_release(&credentials->root_ids);
	acl_set_release(&credentials->acls);
	*credentials = (struct snapshot_credentials){ 0 };
}
