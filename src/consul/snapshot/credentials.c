#include "consul/snapshot/credentials.h"

#include "util/json.h"

enum { TYPE_CA_ROOT = 13, TYPE_CA_CONFIG = 15, TYPE_TOKEN = 17, TYPE_ROLE = 23, TYPE_AUTH_METHOD = 27 };

bool snapshot_credentials_want(unsigned char type)
{
	return type == TYPE_CA_ROOT || type == TYPE_CA_CONFIG || type == TYPE_TOKEN || type == TYPE_ROLE ||
	       type == TYPE_AUTH_METHOD;
}

static void take_ca_config(struct snapshot_credentials *credentials, struct msgpack record)
{
	_cleanup_free_ char *id = msgpack_text(msgpack_member(record, "ClusterID"));

	if (*id)
		replace_string(&credentials->trust_domain, xasprintf("%s.consul", id));
}

static void take_token(struct snapshot_credentials *credentials, struct msgpack record)
{
	_cleanup_free_ char *accessor = msgpack_text(msgpack_member(record, "AccessorID"));
	_cleanup_free_ char *description = msgpack_text(msgpack_member(record, "Description"));

	login_tokens_add(&credentials->logins, accessor, description);
}

static void take_method(struct snapshot_credentials *credentials, struct msgpack record)
{
	static const char *const members[] = { "Host", "CACert", "ServiceAccountJWT" };
	_cleanup_free_ char *name = msgpack_text(msgpack_member(record, "Name"));
	cJSON *config = cJSON_CreateObject();

	for (size_t i = 0; i < ARRAY_SIZE(members); i++) {
		_cleanup_secret_ char *text =
		    msgpack_text(msgpack_member(msgpack_member(record, "Config"), members[i]));

		json_set(config, members[i], json_string(text));
	}
	if (!credentials->methods)
		credentials->methods = cJSON_CreateObject();
	json_set(credentials->methods, name, config);
}

void snapshot_credentials_take(struct snapshot_credentials *credentials, unsigned char type, struct msgpack record)
{
	if (type == TYPE_CA_ROOT)
		strv_take(&credentials->root_ids, msgpack_text(msgpack_member(record, "ID")));
	else if (type == TYPE_CA_CONFIG)
		take_ca_config(credentials, record);
	else if (type == TYPE_TOKEN)
		take_token(credentials, record);
	else if (type == TYPE_ROLE)
		strv_take(&credentials->roles, msgpack_text(msgpack_member(record, "Name")));
	else if (type == TYPE_AUTH_METHOD)
		take_method(credentials, record);
}

void snapshot_credentials_release(struct snapshot_credentials *credentials)
{
	free(credentials->trust_domain);
	strv_release(&credentials->root_ids);
	json_free_secret(credentials->methods);
	strv_release(&credentials->roles);
	login_tokens_release(&credentials->logins);
	*credentials = (struct snapshot_credentials){ 0 };
}
