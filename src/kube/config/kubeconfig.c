/* This file finds the kubeconfig files, and reads and merges their clusters, users and contexts. */
#include "kube/config/kubeconfig.h"

#include <stdlib.h>
#include <string.h>

#include "kube/config/exec_credential.h"
#include "util/base64.h"
#include "util/buf.h"
#include "util/encoding.h"
#include "util/file.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/yaml.h"

/* Decodes one entry and adds it, unless an earlier file has an entry with the same name. */
typedef int add_entry_fn(struct kubeconfig *config, const char *path, const cJSON *item, struct err *err);

/* ----------------------------------------------------------------------------------------- fields */

static int wrong_type(const char *field, struct err *err)
{
	return err_set(err, ERR_INVALID, "%s is not of the expected type", field);
}

static void drop_empty(char **text)
{
	if (*text && !**text)
		replace_string(text, NULL);
}

static void resolve_path(char **file, const char *path)
{
	drop_empty(file);
	if (*file)
		replace_string(file, file_beside(path, *file));
}

static int decode_data(const cJSON *item, const char *field, char **ret_pem, struct err *err)
{
	_cleanup_buf_ struct buf pem = { .max = KUBECONFIG_PEM_MAX, .secret = true };
	const cJSON *value = json_at(item, field);

	if (!value || cJSON_IsNull(value))
		return 0;
	if (!cJSON_IsString(value))
		return wrong_type(field, err);
	if (base64_decode(value->valuestring, &pem, err) < 0)
		return err_wrap(err, "%s", field);
	if (pem.len != strlen(buf_text(&pem)))
		return err_set(err, ERR_INVALID, "%s is not in PEM format", field);
	if (pem.len > 0)
		*ret_pem = buf_detach(&pem);
	return 0;
}

/* --------------------------------------------------------------------------------------- clusters */

static const struct json_field cluster_fields[] = {
	JSON_FIELD(struct kubeconfig_cluster, name, JSON_STRING, "name", true),
	JSON_FIELD(struct kubeconfig_cluster, server, JSON_STRING, "cluster.server", false),
	JSON_FIELD(struct kubeconfig_cluster, tls_server_name, JSON_STRING, "cluster.tls-server-name", false),
	JSON_FIELD(struct kubeconfig_cluster, ca_file, JSON_STRING, "cluster.certificate-authority", false),
	JSON_FIELD(struct kubeconfig_cluster, proxy_url, JSON_STRING, "cluster.proxy-url", false),
	JSON_FIELD(struct kubeconfig_cluster, insecure, JSON_BOOL, "cluster.insecure-skip-tls-verify", false),
	{ 0 },
};

static void cluster_release(struct kubeconfig_cluster *cluster)
{
	json_release(cluster_fields, cluster);
	free(cluster->ca_pem);
	cJSON_Delete(cluster->exec_config);
}

static int add_cluster(struct kubeconfig *config, const char *path, const cJSON *item, struct err *err)
{
	_cleanup_(cluster_release) struct kubeconfig_cluster cluster = { 0 };
	const cJSON *for_plugins = json_named(json_at(item, "cluster.extensions"), EXEC_CREDENTIAL_EXTENSION);

	if (json_decode(item, cluster_fields, &cluster, err) < 0 ||
	    decode_data(item, "cluster.certificate-authority-data", &cluster.ca_pem, err) < 0)
		return -1;
	if (kubeconfig_find_cluster(config, cluster.name))
		return 0;
	drop_empty(&cluster.server);
	drop_empty(&cluster.tls_server_name);
	drop_empty(&cluster.proxy_url);
	resolve_path(&cluster.ca_file, path);
	cluster.exec_config = cJSON_Duplicate(json_get(for_plugins, "extension"), true);
	*ARRAY_PUSH(config->clusters, config->cluster_count) = cluster;
	cluster = (struct kubeconfig_cluster){ 0 };
	return 0;
}

/* ------------------------------------------------------------------------------------------ users */

static const struct json_field user_fields[] = {
	JSON_FIELD(struct kubeconfig_user, name, JSON_STRING, "name", true),
	JSON_FIELD(struct kubeconfig_user, cert_file, JSON_STRING, "user.client-certificate", false),
	JSON_FIELD(struct kubeconfig_user, key_file, JSON_STRING, "user.client-key", false),
	JSON_FIELD(struct kubeconfig_user, token, JSON_STRING, "user.token", false),
	JSON_FIELD(struct kubeconfig_user, token_file, JSON_STRING, "user.tokenFile", false),
	JSON_FIELD(struct kubeconfig_user, username, JSON_STRING, "user.username", false),
	JSON_FIELD(struct kubeconfig_user, password, JSON_STRING, "user.password", false),
	JSON_FIELD(struct kubeconfig_user, as.user, JSON_STRING, "user.as", false),
	JSON_FIELD(struct kubeconfig_user, as.uid, JSON_STRING, "user.as-uid", false),
	{ 0 },
};

static void user_release(struct kubeconfig_user *user)
{
	json_release(user_fields, user);
	free(user->file);
	free(user->cert_pem);
	free_secret(user->key_pem);
	free(user->auth_provider);
	json_free_secret(user->exec);
	impersonation_release(&user->as);
}

static int decode_strings(const cJSON *list, const char *field, struct strv *strings, struct err *err)
{
	if (!list || cJSON_IsNull(list))
		return 0;
	if (!cJSON_IsArray(list))
		return wrong_type(field, err);
	JSON_FOR_EACH (item, list) {
		if (!cJSON_IsString(item))
			return wrong_type(field, err);
		strv_add(strings, item->valuestring);
	}
	return 0;
}

/* Decodes as-user-extra, which maps each key to a list of values. */
static int decode_extra(const cJSON *item, struct impersonation *as, struct err *err)
{
	const cJSON *extra = json_at(item, "user.as-user-extra");

	if (extra && !cJSON_IsObject(extra) && !cJSON_IsNull(extra))
		return wrong_type("user.as-user-extra", err);
	JSON_FOR_EACH (values, extra) {
		if (decode_strings(values, "user.as-user-extra", &as->extra_values, err) < 0)
			return -1;
		while (as->extra_keys.count < as->extra_values.count)
			strv_add(&as->extra_keys, values->string);
	}
	return 0;
}

static int decode_plugins(const cJSON *item, const char *path, struct kubeconfig_user *user, struct err *err)
{
	const cJSON *exec = json_at(item, "user.exec"), *provider = json_at(item, "user.auth-provider");

	if (exec && !cJSON_IsObject(exec) && !cJSON_IsNull(exec))
		return wrong_type("user.exec", err);
	if (provider && !cJSON_IsObject(provider) && !cJSON_IsNull(provider))
		return wrong_type("user.auth-provider", err);
	if (cJSON_IsObject(exec))
		user->exec = cJSON_Duplicate(exec, true);
	if (cJSON_IsObject(provider))
		user->auth_provider = xstrdup(json_string_or(provider, "name", ""));
	user->file = xstrdup(path);
	return 0;
}

static int decode_user(const cJSON *item, const char *path, struct kubeconfig_user *user, struct err *err)
{
	if (json_decode(item, user_fields, user, err) < 0 ||
	    decode_data(item, "user.client-certificate-data", &user->cert_pem, err) < 0 ||
	    decode_data(item, "user.client-key-data", &user->key_pem, err) < 0 ||
	    decode_strings(json_at(item, "user.as-groups"), "user.as-groups", &user->as.groups, err) < 0 ||
	    decode_extra(item, &user->as, err) < 0 || decode_plugins(item, path, user, err) < 0)
		return -1;
	drop_empty(&user->token);
	drop_empty(&user->username);
	drop_empty(&user->password);
	drop_empty(&user->as.user);
	drop_empty(&user->as.uid);
	resolve_path(&user->cert_file, path);
	resolve_path(&user->key_file, path);
	resolve_path(&user->token_file, path);
	return 0;
}

static int add_user(struct kubeconfig *config, const char *path, const cJSON *item, struct err *err)
{
	_cleanup_(user_release) struct kubeconfig_user user = { 0 };

	if (decode_user(item, path, &user, err) < 0)
		return -1;
	if (kubeconfig_find_user(config, user.name))
		return 0;
	*ARRAY_PUSH(config->users, config->user_count) = user;
	user = (struct kubeconfig_user){ 0 };
	return 0;
}

/* --------------------------------------------------------------------------------------- contexts */

static const struct json_field context_fields[] = {
	JSON_FIELD(struct kubeconfig_context, name, JSON_STRING, "name", true),
	JSON_FIELD(struct kubeconfig_context, cluster, JSON_STRING, "context.cluster", false),
	JSON_FIELD(struct kubeconfig_context, user, JSON_STRING, "context.user", false),
	JSON_FIELD(struct kubeconfig_context, namespace_name, JSON_STRING, "context.namespace", false),
	{ 0 },
};

static int add_context(struct kubeconfig *config, const char *path, const cJSON *item, struct err *err)
{
	struct kubeconfig_context context = { 0 };
	int status = json_decode(item, context_fields, &context, err);

	(void)path;
	if (status < 0 || kubeconfig_find_context(config, context.name)) {
		json_release(context_fields, &context);
		return status;
	}
	drop_empty(&context.cluster);
	drop_empty(&context.user);
	drop_empty(&context.namespace_name);
	*ARRAY_PUSH(config->contexts, config->context_count) = context;
	return 0;
}

/* ------------------------------------------------------------------------------------- whole files */

/* Fails if a list in one file has two entries with the same name, because the name would be ambiguous. */
static int refuse_repeated(const cJSON *items, const char *list, struct err *err)
{
	_cleanup_strv_ struct strv names = STRV_INIT;

	JSON_FOR_EACH (item, items) {
		const char *name = json_string_at(item, "name");

		if (name)
			strv_add(&names, name);
	}
	strv_sort(&names);
	for (size_t i = 1; i < names.count; i++)
		if (str_equal(names.items[i - 1], names.items[i]))
			return err_set(err, ERR_CONFIG, "duplicate name \"%s\" in %s", names.items[i], list);
	return 0;
}

static int add_list(struct kubeconfig *config, const char *path, const cJSON *json, const char *list, add_entry_fn *add,
                    struct err *err)
{
	const cJSON *items = json_get(json, list);
	size_t position = 0;

	if (!items || cJSON_IsNull(items))
		return 0;
	if (!cJSON_IsArray(items))
		return err_set(err, ERR_CONFIG, "%s is not a list", list);
	if ((size_t)cJSON_GetArraySize(items) > KUBECONFIG_ENTRIES_MAX)
		return err_set(err, ERR_TOO_LARGE, "more than %zu %s", KUBECONFIG_ENTRIES_MAX, list);
	if (refuse_repeated(items, list, err) < 0)
		return -1;
	JSON_FOR_EACH (item, items) {
		position++;
		if (add(config, path, item, err) < 0)
			return err_wrap(err, "entry %zu of %s", position, list);
	}
	return 0;
}

/* Checks the document's kind and apiVersion. As in kubectl, both may be missing, but a wrong value is an error. */
static int check_kind(const cJSON *json, struct err *err)
{
	const char *kind = json_string_at(json, "kind"), *version = json_string_at(json, "apiVersion");
	_cleanup_free_ char *shown = NULL;

	if (cJSON_IsNull(json))
		return 0;
	if (!cJSON_IsObject(json))
		return err_set(err, ERR_CONFIG, "the file is not a kubeconfig");
	if (!str_is_empty(kind) && !str_equal(kind, "Config")) {
		shown = str_visible(kind, 100);
		return err_set(err, ERR_CONFIG, "the file is not a kubeconfig: its kind is \"%s\"", shown);
	}
	if (!str_is_empty(version) && !str_equal(version, "v1")) {
		shown = str_visible(version, 100);
		return err_set(err, ERR_CONFIG, "apiVersion \"%s\" is not supported", shown);
	}
	return 0;
}

static int add_document(struct kubeconfig *config, const char *path, const cJSON *json, struct err *err)
{
	const cJSON *current = json_get(json, "current-context");

	if (check_kind(json, err) < 0)
		return -1;
	if (current && !cJSON_IsString(current) && !cJSON_IsNull(current))
		return err_set(err, ERR_CONFIG, "current-context is not of the expected type");
	if (add_list(config, path, json, "clusters", add_cluster, err) < 0 ||
	    add_list(config, path, json, "users", add_user, err) < 0 ||
	    add_list(config, path, json, "contexts", add_context, err) < 0)
		return -1;
	if (!config->current_context && cJSON_IsString(current) && *current->valuestring)
		config->current_context = xstrdup(current->valuestring);
	return 0;
}

static int wrap_file(struct err *err, const char *path)
{
	err->kind = err->kind == ERR_INVALID ? ERR_CONFIG : err->kind;
	return err_wrap(err, "error loading config file \"%s\"", path);
}

int kubeconfig_add(struct kubeconfig *config, const char *path, const char *text, size_t length, struct err *err)
{
	_cleanup_json_secret_ cJSON *json = NULL;

	if (yaml_parse_first(text, length, &json, err) < 0 || add_document(config, path, json, err) < 0)
		return wrap_file(err, path);
	return 0;
}

static int add_file(struct kubeconfig *config, const char *path, struct err *err)
{
	_cleanup_buf_ struct buf text = { .max = KUBECONFIG_FILE_MAX, .secret = true };

	if (file_read(path, &text, err) < 0 || encoding_to_utf8(&text, err) < 0)
		return wrap_file(err, path);
	return kubeconfig_add(config, path, buf_text(&text), text.len, err);
}

static int add_files(struct kubeconfig *config, const char *list, struct err *err)
{
	_cleanup_strv_ struct strv paths = STRV_INIT, seen = STRV_INIT;

	strv_split(&paths, list, ':');
	for (size_t i = 0; i < paths.count; i++) {
		const char *path = paths.items[i];

		if (!*path || strv_contains(&seen, path) || (!file_exists(path) && !file_is_directory(path)))
			continue;
		if (seen.count == KUBECONFIG_FILES_MAX)
			return err_set(err, ERR_TOO_LARGE, "$KUBECONFIG lists more than %zu files",
			               KUBECONFIG_FILES_MAX);
		strv_add(&seen, path);
		if (add_file(config, path, err) < 0)
			return -1;
	}
	return 0;
}

int kubeconfig_load(struct kubeconfig *config, const char *explicit_file, const char *env_list, const char *home,
                    struct err *err)
{
	_cleanup_free_ char *usual = NULL;

	if (!str_is_empty(explicit_file))
		return file_stat(explicit_file, err) < 0 ? -1 : add_file(config, explicit_file, err);
	if (!str_is_empty(env_list))
		return add_files(config, env_list, err);
	if (str_is_empty(home))
		return 0;
	usual = file_join(home, ".kube/config");
	return file_exists(usual) ? add_file(config, usual, err) : 0;
}

/* ---------------------------------------------------------------------------------------- looking up */

const struct kubeconfig_cluster *kubeconfig_find_cluster(const struct kubeconfig *config, const char *name)
{
	for (size_t i = 0; name && i < config->cluster_count; i++)
		if (str_equal(config->clusters[i].name, name))
			return &config->clusters[i];
	return NULL;
}

const struct kubeconfig_user *kubeconfig_find_user(const struct kubeconfig *config, const char *name)
{
	for (size_t i = 0; name && i < config->user_count; i++)
		if (str_equal(config->users[i].name, name))
			return &config->users[i];
	return NULL;
}

const struct kubeconfig_context *kubeconfig_find_context(const struct kubeconfig *config, const char *name)
{
	for (size_t i = 0; name && i < config->context_count; i++)
		if (str_equal(config->contexts[i].name, name))
			return &config->contexts[i];
	return NULL;
}

void kubeconfig_release(struct kubeconfig *config)
{
	for (size_t i = 0; i < config->cluster_count; i++)
		cluster_release(&config->clusters[i]);
	for (size_t i = 0; i < config->user_count; i++)
		user_release(&config->users[i]);
	for (size_t i = 0; i < config->context_count; i++)
		json_release(context_fields, &config->contexts[i]);
	free(config->clusters);
	free(config->users);
	free(config->contexts);
	free(config->current_context);
	*config = (struct kubeconfig)KUBECONFIG_INIT;
}
