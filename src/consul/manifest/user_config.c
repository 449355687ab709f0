#include "consul/manifest/user_config.h"

#include <string.h>

#include "consul/model/labels.h"
#include "consul/model/settings/rejoin_age.h"
#include "util/clock.h"
#include "util/hcl.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"
#include "util/yaml.h"

/* --------------------------------------------------------------------------------------- the two forms */

/*
 * Returns true if the text is a YAML mapping. Text that starts with a brace, such as JSON, does not count. HCL such as
 * `a = "b: c"` also parses as YAML, with the key `a = "b`, so the first key must also look like a name.
 */
static bool is_yaml(const char *text)
{
	_cleanup_err_ struct err ignored = ERR_INIT;
	_cleanup_json_ cJSON *json = NULL;

	return text[strspn(text, " \t\r\n")] != '{' && yaml_parse_first(text, strlen(text), &json, &ignored) == 0 &&
	       cJSON_IsObject(json) && json->child && !strpbrk(json->child->string, " ={");
}

int user_config_from_text(const char *text, cJSON **ret_extra, struct err *err)
{
	_cleanup_json_ cJSON *keys = NULL;
	_cleanup_free_ char *canonical = NULL;

	if (hcl_parse_canonical(text, strlen(text), NULL, &keys, &canonical, err) == 0) {
		*ret_extra = canonical && keys->child ? json_string(canonical) : TAKE(keys);
		return 0;
	}
	if (!is_yaml(text))
		return -1;
	err_release(err);
	err_set(err, ERR_CONFIG, "the file is YAML, but Consul settings must be in HCL or JSON");
	return err_hint(err, "to use YAML, put the settings under the key \"config:\" in a values file, and pass that "
	                     "file with --values");
}

int user_config_from_stored(const char *text, cJSON **ret_extra, struct err *err)
{
	_cleanup_json_ cJSON *extra = NULL;

	if (user_config_from_text(text, &extra, err) < 0)
		return -1;
	*ret_extra = cJSON_IsString(extra) ? json_string(text) : TAKE(extra);
	return 0;
}

char *user_config_text(const cJSON *extra)
{
	if (cJSON_IsString(extra))
		return xstrdup(extra->valuestring);
	return extra ? json_text(extra) : xstrdup("{}");
}

const char *user_config_file(const cJSON *extra)
{
	return cJSON_IsString(extra) ? MANIFEST_SETTINGS_HCL_FILE : MANIFEST_SETTINGS_FILE;
}

cJSON *user_config_keys(const cJSON *extra)
{
	_cleanup_err_ struct err unreadable = ERR_INIT;
	cJSON *keys = NULL;

	if (!cJSON_IsString(extra))
		return extra ? cJSON_Duplicate(extra, true) : cJSON_CreateObject();
	return hcl_parse(extra->valuestring, strlen(extra->valuestring), &keys, &unreadable) == 0 ? keys : NULL;
}

bool user_config_is_same(const cJSON *a, const cJSON *b)
{
	_cleanup_json_ cJSON *left = user_config_keys(a), *right = user_config_keys(b);

	return left && json_equal(left, right);
}

/* Consul ignores the case of keys, and treats a list that contains one object as that object. */
static const cJSON *find(const cJSON *keys, const char *path)
{
	_cleanup_strv_ struct strv names = STRV_INIT;

	strv_split(&names, path, '.');
	for (size_t i = 0; i < names.count && keys; i++)
		keys = cJSON_GetObjectItem(cJSON_IsArray(keys) ? keys->child : keys, names.items[i]);
	return keys;
}

cJSON *user_config_at(const cJSON *extra, const char *path)
{
	_cleanup_json_ cJSON *keys = user_config_keys(extra);

	return cJSON_Duplicate(find(keys, path), true);
}

char *user_config_path_of(const char *parent, const cJSON *item)
{
	if (parent && item->string)
		return xasprintf("%s.%s", parent, item->string);
	return xstrdup_null(item->string ? item->string : parent);
}

int64_t user_config_rejoin_age_max_s(const cJSON *extra)
{
	_cleanup_json_ cJSON *setting = user_config_at(extra, REJOIN_AGE_SETTING);
	_cleanup_err_ struct err err = ERR_INIT;
	int64_t ms;

	return cJSON_IsString(setting) && clock_parse_timeout(setting->valuestring, &ms, &err) == 0 ? ms / 1000 : 0;
}

/* -------------------------------------------------------------------------------------------- secrets */

static bool ends_with_nocase(const char *text, const char *end)
{
	size_t length = strlen(text), wanted = strlen(end);

	return length >= wanted && str_equal_nocase(text + length - wanted, end);
}

/*
 * Returns true if the setting contains a secret, such as a token for a service, a check, a watch, Circonus or Vault.
 * Also returns true for cloud auto-join ("provider=") in retry_join_wan, because it needs the cloud provider's
 * credentials.
 */
static bool holds_secret(const char *path, const cJSON *item)
{
	static const char *const ends[] = { "token", "secret", "password", "private_key", "license" };

	if (!cJSON_IsString(item))
		return false;
	for (size_t i = 0; i < ARRAY_SIZE(ends); i++)
		if (ends_with_nocase(path, ends[i]))
			return true;
	return ends_with_nocase(path, "retry_join_wan") && strstr(item->valuestring, "provider=");
}

/* Adds the quoted path of each secret in json, which is the setting at path, or all settings if path is NULL. */
static void find_secrets(const char *path, const cJSON *json, struct strv *secrets)
{
	if (path && holds_secret(path, json))
		strv_addf(secrets, "\"%s\"", path);
	JSON_FOR_EACH (item, json) {
		_cleanup_free_ char *below = user_config_path_of(path, item);

		find_secrets(below, item, secrets);
	}
}

int user_config_check(const cJSON *extra, struct err *err)
{
	_cleanup_json_ cJSON *keys = user_config_keys(extra);
	_cleanup_strv_ struct strv secrets = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	if (!cJSON_IsObject(keys))
		return err_set(err, ERR_USAGE, "the file must contain HCL, or one JSON object");
	find_secrets(NULL, keys, &secrets);
	if (secrets.count == 0)
		return 0;
	list = strv_join(&secrets, ", ", " and ");
	return err_set(err, ERR_USAGE,
	               "%s contain%s a secret; secrets are not allowed in these settings, because all users who can "
	               "read pods can read them",
	               list, secrets.count == 1 ? "s" : "");
}

/* --------------------------------------------------------------------------------------- the log store */

#define BACKEND "raft_logstore.backend"

/* Returns the name of the log store for use in a message, as a new string. */
static char *backend_of(const cJSON *extra)
{
	_cleanup_json_ cJSON *backend = user_config_at(extra, BACKEND);

	if (!cJSON_IsString(backend) || !*backend->valuestring)
		return xstrdup("Consul's default");
	return json_text(backend);
}

/*
 * Consul's default log store may be BoltDB or the WAL, depending on the version that first wrote each server's data. A
 * change between the default and either explicit backend is therefore refused, like a change between the two backends.
 * After a switch to the WAL, a server with a BoltDB file would keep using BoltDB. After a switch to BoltDB, each server
 * would start with an empty Raft log.
 * Sources: setupRaft in Consul's agent/consul/server.go; its documentation, "Revert storage backend to BoltDB from
 * WAL".
 */
int user_config_check_backend(const cJSON *before, const cJSON *extra, struct err *err)
{
	_cleanup_free_ char *from = backend_of(before), *to = backend_of(extra);

	if (str_equal(from, to))
		return 0;
	err_set(err, ERR_REFUSED,
	        BACKEND " cannot change from %s to %s: the servers already have data, and Consul does not convert it "
	                "to another backend",
	        from, to);
	return err_hint(
	    err, "keep the current setting, or move the data to a new cluster with a snapshot\nalternatively, Consul "
	         "documents a manual procedure for one server at a time: stop the server, delete its whole raft "
	         "directory, change the setting, and start the server\nsee: kubectl consul explain settings");
}
