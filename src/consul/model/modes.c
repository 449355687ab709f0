#include "consul/model/modes.h"

#include "util/str.h"

static const char *const tls_names[] = {
	[MANIFEST_TLS_OFF] = "off",
	[MANIFEST_TLS_ACCEPTED] = "accepted",
	[MANIFEST_TLS_SPOKEN] = "spoken",
	[MANIFEST_TLS_ON] = "on",
};

const char *manifest_tls_name(enum manifest_tls tls)
{
	return tls_names[tls];
}

enum manifest_tls manifest_tls_named(const char *name, enum manifest_tls otherwise)
{
	for (enum manifest_tls tls = MANIFEST_TLS_OFF; tls <= MANIFEST_TLS_ON; tls++)
		if (str_equal(name, tls_names[tls]))
			return tls;
	return otherwise;
}

enum manifest_tls manifest_next_tls(enum manifest_tls live, enum manifest_tls wanted)
{
	if (live == wanted)
		return live;
	return live < wanted ? live + 1 : live - 1;
}

enum manifest_tls manifest_tls_of(const cJSON *config)
{
	bool is_stanza = json_get(config, "tls") != NULL;

	if (!json_at(config, is_stanza ? "tls.defaults.cert_file" : "cert_file"))
		return MANIFEST_TLS_OFF;
	if (json_bool_at(config, is_stanza ? "tls.internal_rpc.verify_incoming" : "verify_incoming_rpc", false))
		return MANIFEST_TLS_ON;
	if (json_bool_at(config, is_stanza ? "tls.defaults.verify_outgoing" : "verify_outgoing", false))
		return MANIFEST_TLS_SPOKEN;
	return MANIFEST_TLS_ACCEPTED;
}

enum manifest_acls manifest_acls_of(const cJSON *config)
{
	if (!json_bool_at(config, "acl.enabled", false))
		return MANIFEST_ACLS_OFF;
	return str_equal(json_string_at(config, "acl.default_policy"), "allow") ? MANIFEST_ACLS_ALLOW
	                                                                        : MANIFEST_ACLS_DENY;
}
