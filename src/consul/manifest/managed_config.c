#include "consul/manifest/managed_config.h"

#include <fnmatch.h>
#include <inttypes.h>
#include <stdlib.h>
#include <strings.h>

#include "consul/manifest/user_config.h"
#include "util/hcl.h"
#include "util/json.h"

/* The option of deploy that can give a key another value. */
enum lever { NO_OPTION, BY_REPLICAS, BY_DATACENTER, BY_TLS, BY_ENABLING_TLS, BY_ACLS, BY_POLICY, BY_MESH };

#define OWN_CA          "deploy creates the CA; to use your own, add --tls-ca-cert and --tls-ca-key"
#define OWN_CERTIFICATE "deploy issues the certificate; to use your own, set certificateSecret in a values file"
#define OWN_ADDRESS     "deploy uses the pod's address; for the node's address, set nodeAddresses in a values file"
#define OWN_PORT        "to use other ports, set nodeAddresses and hostPorts in a values file"

/* In a path, "*" matches any block. */
static const struct managed_key {
	const char *path;
	const char *note; /* What to do instead, if no option gives the key the user's value. */
	enum lever lever;
	bool is_secret;
} managed_keys[] = {
	{ "acl.default_policy", .lever = BY_POLICY },
	{ "acl.down_policy", .lever = BY_ACLS },
	{ "acl.enabled", .lever = BY_ACLS },
	{ "acl.tokens", .note = "deploy creates the tokens, and stores them in Secrets", .is_secret = true },
	{ "acl_datacenter", .lever = BY_ACLS },
	{ "acl_enforce_version_8", .lever = NO_OPTION },
	{ "addresses.http", .note = OWN_ADDRESS },
	{ "addresses.https", .note = OWN_ADDRESS },
	{ "advertise_addr", .note = OWN_ADDRESS },
	{ "advertise_addr_ipv4", .note = OWN_ADDRESS },
	{ "advertise_addr_ipv6", .note = OWN_ADDRESS },
	{ "auto_config", .is_secret = true },
	{ "auto_encrypt.allow_tls", .lever = BY_MESH },
	{ "bind_addr", .note = OWN_ADDRESS },
	{ "bootstrap", .lever = NO_OPTION },
	{ "bootstrap_expect", .lever = BY_REPLICAS },
	{ "client_addr", .note = OWN_ADDRESS },
	{ "connect.ca_config", .is_secret = true },
	{ "data_dir", .lever = NO_OPTION },
	{ "datacenter", .lever = BY_DATACENTER },
	{ "disable_keyring_file", .lever = NO_OPTION },
	{ "domain", .lever = NO_OPTION },
	{ "encrypt", .note = "deploy generates the key, and `rotate gossip-key` replaces it", .is_secret = true },
	{ "encrypt_verify_incoming", .lever = NO_OPTION },
	{ "encrypt_verify_outgoing", .lever = NO_OPTION },
	{ "http_config.allow_write_http_from", .lever = NO_OPTION },
	{ "http_config.block_endpoints", .lever = NO_OPTION },
	{ "leave_on_terminate", .lever = NO_OPTION },
	{ "node_id", .note = "each server generates its own ID" },
	{ "node_name", .note = "each server has the name of its pod" },
	{ "ports.dns", .lever = NO_OPTION },
	{ "ports.grpc", .lever = BY_MESH },
	{ "ports.grpc_tls", .lever = BY_MESH },
	{ "ports.http", .lever = NO_OPTION },
	{ "ports.https", .lever = BY_TLS },
	{ "ports.serf_lan", .note = OWN_PORT },
	{ "ports.serf_wan", .note = OWN_PORT },
	{ "ports.server", .note = OWN_PORT },
	{ "primary_datacenter", .lever = NO_OPTION },
	{ "read_replica", .lever = NO_OPTION },
	{ "retry_join", .note = "the servers find each other through their Service", .is_secret = true },
	{ "serf_lan", .note = OWN_ADDRESS },
	{ "serf_wan", .note = OWN_ADDRESS },
	{ "server", .lever = NO_OPTION },
	{ "server_name", .lever = NO_OPTION },
	{ "skip_leave_on_interrupt", .lever = NO_OPTION },
	{ "tls.*.ca_file", .note = OWN_CA },
	{ "tls.*.ca_path", .note = OWN_CA },
	{ "tls.*.cert_file", .note = OWN_CERTIFICATE },
	{ "tls.*.key_file", .note = OWN_CERTIFICATE },
	{ "tls.*.verify_incoming", .lever = BY_ENABLING_TLS,
	  .note = "with TLS, RPC requires a client certificate, and HTTPS and gRPC do not" },
	{ "tls.*.verify_outgoing", .lever = BY_ENABLING_TLS },
	{ "tls.*.verify_server_hostname", .lever = BY_ENABLING_TLS },
};

/* Source: agent/config/deprecated.go in Consul. */
static const struct {
	const char *old, *path;
} spellings[] = {
	{ "acl_agent_master_token", "acl.tokens" },
	{ "acl_agent_token", "acl.tokens" },
	{ "acl_default_policy", "acl.default_policy" },
	{ "acl_down_policy", "acl.down_policy" },
	{ "acl_master_token", "acl.tokens" },
	{ "acl_replication_token", "acl.tokens" },
	{ "acl_token", "acl.tokens" },
	{ "ca_file", "tls.defaults.ca_file" },
	{ "ca_path", "tls.defaults.ca_path" },
	{ "cert_file", "tls.defaults.cert_file" },
	{ "key_file", "tls.defaults.key_file" },
	{ "non_voting_server", "read_replica" },
	{ "start_join", "retry_join" },
	{ "verify_incoming", "tls.defaults.verify_incoming" },
	{ "verify_incoming_https", "tls.https.verify_incoming" },
	{ "verify_incoming_rpc", "tls.internal_rpc.verify_incoming" },
	{ "verify_outgoing", "tls.defaults.verify_outgoing" },
	{ "verify_server_hostname", "tls.internal_rpc.verify_server_hostname" },
};

static const char *current_spelling(const char *path)
{
	ARRAY_FOR_EACH (spelling, spellings, ARRAY_SIZE(spellings))
		if (str_equal_nocase(path, spelling->old))
			return spelling->path;
	return path;
}

static const struct managed_key *find_key(const char *path)
{
	const char *current = current_spelling(path);

	ARRAY_FOR_EACH (key, managed_keys, ARRAY_SIZE(managed_keys))
		if (fnmatch(key->path, current, FNM_CASEFOLD) == 0)
			return key;
	return NULL;
}

static bool is_managed(const char *path)
{
	return find_key(path) != NULL;
}

/* ------------------------------------------------------------------------------------ taking the keys */

struct member {
	const cJSON *json;
	size_t position;
};

/* List elements stay in order. So do keys that differ only in case, because Consul treats them as one key. */
static int compare_members(const void *left, const void *right)
{
	const struct member *a = left, *b = right;
	const int order = a->json->string ? strcasecmp(a->json->string, b->json->string) : 0;

	return order != 0 ? order : (a->position > b->position) - (a->position < b->position);
}

static struct member *sorted_members(const cJSON *json, size_t *ret_count)
{
	struct member *members = xcalloc((size_t)cJSON_GetArraySize(json) + 1, sizeof(*members));
	size_t count = 0;

	for (const cJSON *item = json_first(json); item; item = item->next, count++)
		members[count] = (struct member){ item, count };
	qsort(members, count, sizeof(*members), compare_members);
	*ret_count = count;
	return members;
}

/* Returns a sorted copy of the setting at `path`, or NULL if it contains only managed keys. Adds those to `managed`. */
static cJSON *copy_unmanaged(const char *path, const cJSON *json, cJSON *managed)
{
	_cleanup_json_ cJSON *copy = cJSON_Duplicate(json, false);
	size_t count;
	_cleanup_free_ struct member *members = sorted_members(json, &count);

	ARRAY_FOR_EACH (member, members, count) {
		const cJSON *item = member->json;
		_cleanup_free_ char *below = user_config_path_of(path, item);
		const struct managed_key *key = item->string ? find_key(below) : NULL;
		cJSON *kept = key ? NULL : copy_unmanaged(below, item, managed);

		if (key)
			cJSON_AddItemToObject(managed, below,
			                      key->is_secret ? cJSON_CreateNull() : cJSON_Duplicate(item, true));
		else if (kept)
			cJSON_AddItemToArray(copy, kept); /* A member keeps its key. */
	}
	return json_first(json) && !json_first(copy) ? NULL : TAKE(copy);
}

cJSON *managed_config_take(cJSON **extra)
{
	_cleanup_json_secret_ cJSON *given = *extra, *keys = NULL;
	_cleanup_json_ cJSON *managed = cJSON_CreateObject(), *rest = NULL;
	_cleanup_free_ char *text = NULL;
	_cleanup_err_ struct err invalid = ERR_INIT;
	const char *hcl = cJSON_GetStringValue(given);

	if (hcl && hcl_parse_canonical(hcl, strlen(hcl), is_managed, &keys, &text, &invalid) < 0) {
		*extra = TAKE(given); /* user_config_check rejects it. */
		return NULL;
	}
	rest = copy_unmanaged(NULL, hcl ? keys : given, managed);
	if (!rest)
		*extra = cJSON_CreateObject();
	else
		*extra = text ? json_string(text) : TAKE(rest);
	return json_first(managed) ? TAKE(managed) : NULL;
}

/* ---------------------------------------------------------------------------------- comparing the keys */

/* Returns Consul's TLS settings for one protocol, as a new object. */
static cJSON *verification(bool incoming, bool outgoing)
{
	return json_object("verify_incoming", json_bool(incoming), "verify_outgoing", json_bool(outgoing),
	                   "verify_server_hostname", json_bool(outgoing), NULL);
}

/* Returns what is in force on the servers: the generated file, the flags, and the defaults that deploy relies on. */
static cJSON *config_in_force(const struct manifest_settings *settings)
{
	static const char *const enabled[] = { "server", "encrypt_verify_incoming", "encrypt_verify_outgoing",
		                               "acl_enforce_version_8" };
	static const char *const disabled[] = { "bootstrap", "disable_keyring_file", "read_replica" };
	const bool has_tls = settings->tls != MANIFEST_TLS_OFF;
	struct manifest_settings named = *settings;
	cJSON *config, *defaults = verification(false, has_tls);

	named.names = manifest_names_of_image(settings->image);
	config = manifest_server_config(&named);
	ARRAY_FOR_EACH (key, enabled, ARRAY_SIZE(enabled))
		json_set(config, *key, json_bool(true));
	ARRAY_FOR_EACH (key, disabled, ARRAY_SIZE(disabled))
		json_set(config, *key, json_bool(false));
	json_set(config, "bootstrap_expect", json_int(settings->replicas));
	json_set(config, "domain", json_string("consul"));
	json_set(config, "primary_datacenter", json_string(settings->datacenter));
	if (settings->acls)
		json_set(config, "acl_datacenter", json_string(settings->datacenter));
	else
		json_set(config, "acl",
		         json_object("enabled", json_bool(false), "default_policy", json_string("allow"), NULL));
	if (!json_get(config, "auto_encrypt"))
		json_set(config, "auto_encrypt", json_object("allow_tls", json_bool(false), NULL));
	/* With TLS, no single value of verify_incoming holds for all protocols. */
	if (has_tls)
		json_set(defaults, "verify_incoming", NULL);
	json_set(config, "tls",
	         json_object("defaults", defaults, "internal_rpc", verification(has_tls, has_tls), "https",
	                     verification(false, has_tls), "grpc", verification(false, has_tls), NULL));
	return config;
}

/* Returns the value as new text, or NULL if there is none. Consul accepts "3" for 3, so a string has no quotes. */
static char *text_of(const cJSON *value)
{
	if (!value || cJSON_IsNull(value))
		return NULL;
	return cJSON_IsString(value) ? xstrdup(value->valuestring) : json_text(value);
}

static char *text_in_force(const struct manifest_settings *settings, const char *path)
{
	_cleanup_json_ cJSON *config = config_in_force(settings);
	_cleanup_json_ cJSON *value = user_config_at(config, current_spelling(path));

	return text_of(value);
}

static bool agrees(const cJSON *given, const struct manifest_settings *settings)
{
	_cleanup_free_ char *wanted = text_of(given), *actual = text_in_force(settings, given->string);

	if (wanted && str_equal_nocase(given->string, "domain") && str_ends_with(wanted, "."))
		wanted[strlen(wanted) - 1] = '\0';
	return wanted && str_equal(wanted, actual);
}

static char *try_replicas(const cJSON *given, struct manifest_settings *trial)
{
	_cleanup_free_ char *text = text_of(given);

	if (!text || str_to_int64(text, &trial->replicas) < 0)
		return NULL;
	if (trial->replicas < 1 || trial->replicas > MANIFEST_REPLICAS_MAX)
		return NULL;
	return xasprintf("--replicas=%" PRId64, trial->replicas);
}

static char *try_datacenter(const cJSON *given, struct manifest_settings *trial)
{
	const char *name = cJSON_GetStringValue(given);

	if (str_is_empty(name) || name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-_")])
		return NULL;
	trial->datacenter = name;
	return xasprintf("--datacenter=%s", name);
}

/* An existing cluster cannot disable ACLs, and enables them with the policy "allow". */
static char *try_acls(bool is_new, struct manifest_settings *trial)
{
	if (!trial->acls) {
		trial->acls = is_new ? MANIFEST_ACLS_DENY : MANIFEST_ACLS_ALLOW;
		return xstrdup("--acls");
	}
	trial->acls = MANIFEST_ACLS_OFF;
	return is_new ? xstrdup("--no-acls") : NULL;
}

/* Changes `trial` as the key's option would. Returns the option as a new string, or NULL if there is none. */
static char *try_option(const cJSON *given, bool is_new, struct manifest_settings *trial)
{
	switch (find_key(given->string)->lever) {
	case BY_REPLICAS:
		return try_replicas(given, trial);
	case BY_DATACENTER:
		return is_new ? try_datacenter(given, trial) : NULL;
	case BY_TLS:
		trial->tls = trial->tls == MANIFEST_TLS_OFF ? MANIFEST_TLS_ON : MANIFEST_TLS_OFF;
		return xstrdup(trial->tls == MANIFEST_TLS_OFF ? "--no-tls" : "--tls");
	case BY_ENABLING_TLS:
		trial->tls = MANIFEST_TLS_ON;
		return xstrdup("--tls");
	case BY_ACLS:
		return try_acls(is_new, trial);
	case BY_POLICY:
		trial->acls = trial->acls == MANIFEST_ACLS_DENY ? MANIFEST_ACLS_ALLOW : MANIFEST_ACLS_DENY;
		return xasprintf("--acl-default-policy=%s", trial->acls == MANIFEST_ACLS_DENY ? "deny" : "allow");
	case BY_MESH:
		trial->mesh = !trial->mesh;
		return xstrdup(trial->mesh ? "--mesh" : "--mesh=false");
	case NO_OPTION:
		break;
	}
	return NULL;
}

/* Returns whether another key, which agrees with `settings`, would no longer agree with `trial`. */
static bool contradicts(const cJSON *managed, const struct manifest_settings *settings,
                        const struct manifest_settings *trial)
{
	JSON_FOR_EACH (given, managed)
		if (agrees(given, settings) && !agrees(given, trial))
			return true;
	return false;
}

/* Adds the options that make further keys agree, and applies these options to `settings`. */
static void find_options(const cJSON *managed, bool is_new, struct manifest_settings *settings, struct strv *options)
{
	JSON_FOR_EACH (given, managed) {
		struct manifest_settings trial = *settings;
		_cleanup_free_ char *option = agrees(given, settings) ? NULL : try_option(given, is_new, &trial);

		if (!option || !agrees(given, &trial))
			continue;
		/* The name of a secondary datacenter rightly differs from primary_datacenter. */
		if (trial.datacenter == settings->datacenter && contradicts(managed, settings, &trial))
			continue;
		*settings = trial;
		strv_add(options, option);
	}
}

static void add_removal(const cJSON *given, const struct manifest_settings *settings, struct strv *lines)
{
	const char *note = find_key(given->string)->note;
	_cleanup_free_ char *path = str_visible(given->string, 128), *actual = text_in_force(settings, given->string);
	_cleanup_free_ char *line = NULL;

	if (note)
		line = xasprintf("  %s: %s", path, note);
	else if (actual)
		line = xasprintf("  %s: the cluster uses %s", path, actual);
	else
		line = xasprintf("  %s: cannot be set", path);
	strv_add_once(lines, line);
}

int managed_config_check(const cJSON *managed, const struct manifest_settings *settings, bool is_new, struct err *err)
{
	_cleanup_strv_ struct strv keys = STRV_INIT, options = STRV_INIT, removals = STRV_INIT, hint = STRV_INIT;
	_cleanup_free_ char *list = NULL, *words = NULL, *lines = NULL;
	struct manifest_settings with_options = *settings;

	find_options(managed, is_new, &with_options, &options);
	JSON_FOR_EACH (given, managed) {
		_cleanup_free_ char *quoted = xasprintf("\"%s\"", given->string);

		if (!agrees(given, settings))
			strv_add_once(&keys, quoted);
		if (!agrees(given, &with_options))
			add_removal(given, &with_options, &removals);
	}
	if (keys.count == 0)
		return 0;
	list = strv_join(&keys, ", ", " and ");
	words = strv_join(&options, " ", " ");
	if (options.count > 0)
		strv_addf(&hint, "to get the values that you have set, add: %s", words);
	if (removals.count > 0)
		strv_add(&hint, "remove these keys, for which deploy found no equivalent option:");
	strv_add_all(&hint, &removals);
	lines = strv_join(&hint, "\n", "\n");
	err_set(err, ERR_CONFIG, "cannot override settings that deploy manages: %s", list);
	return err_hint(err, "%s", lines);
}
