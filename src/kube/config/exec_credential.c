#include "kube/config/exec_credential.h"

#include <string.h>

#include "kube/config/config.h"
#include "util/base64.h"
#include "util/clock.h"
#include "util/file.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/yaml.h"

#define GROUP "client.authentication.k8s.io/"

/* This is the maximum length, in bytes, of an unrecognized value that is quoted in a message. */
#define SHOWN_MAX ((size_t)100)

/* ---------------------------------------------------------------------------------- the kubeconfig */

static int missing(const char *what, const char *user, struct err *err)
{
	return err_set(err, ERR_CONFIG, "%s must be specified for %s to use exec authentication plugin", what, user);
}

static int wrong_type(const char *field, struct err *err)
{
	return err_set(err, ERR_CONFIG, "user.exec.%s is not of the expected type", field);
}

/*
 * Copies the string to *ret_text, unless the value is absent, null or empty. Returns false if the value has a type
 * other than string or null.
 */
static bool copy_string(const cJSON *value, char **ret_text)
{
	if (!str_is_empty(cJSON_GetStringValue(value)))
		*ret_text = xstrdup(value->valuestring);
	return !value || cJSON_IsNull(value) || cJSON_IsString(value);
}

static int read_string(const cJSON *exec, const char *field, char **ret_text, struct err *err)
{
	return copy_string(json_get(exec, field), ret_text) ? 0 : wrong_type(field, err);
}

/* Reads the credential plugin's arguments. As in Go, a null argument is treated as an empty string. */
static int read_arguments(const cJSON *exec, struct exec_plugin *plugin, struct err *err)
{
	const cJSON *list = json_get(exec, "args");

	if (list && !cJSON_IsArray(list) && !cJSON_IsNull(list))
		return wrong_type("args", err);
	JSON_FOR_EACH (item, list) {
		if (!cJSON_IsString(item) && !cJSON_IsNull(item))
			return wrong_type("args", err);
		strv_add(&plugin->arguments, cJSON_IsNull(item) ? "" : item->valuestring);
	}
	return 0;
}

static int read_environment(const cJSON *exec, const char *user, struct exec_plugin *plugin, struct err *err)
{
	const cJSON *list = json_get(exec, "env");

	if (list && !cJSON_IsArray(list) && !cJSON_IsNull(list))
		return wrong_type("env", err);
	JSON_FOR_EACH (item, list) {
		const char *name = json_string_at(item, "name");
		const cJSON *value = json_get(item, "value");

		if (str_is_empty(name))
			return missing("env variable name", user, err);
		if (value && !cJSON_IsString(value) && !cJSON_IsNull(value))
			return wrong_type("env", err);
		strv_addf(&plugin->environment, "%s=%s", name, cJSON_IsString(value) ? value->valuestring : "");
	}
	return 0;
}

static int read_interactive(const cJSON *exec, const char *user, struct exec_plugin *plugin, struct err *err)
{
	static const char *const modes[] = {
		[EXEC_IF_AVAILABLE] = "IfAvailable",
		[EXEC_NEVER] = "Never",
		[EXEC_ALWAYS] = "Always",
	};
	_cleanup_free_ char *mode = NULL;

	if (read_string(exec, "interactiveMode", &mode, err) < 0)
		return -1;
	if (!mode)
		return str_equal(plugin->api_version, GROUP "v1beta1") ? 0 : missing("interactiveMode", user, err);
	for (size_t i = 0; i < ARRAY_SIZE(modes); i++) {
		if (!str_equal(modes[i], mode))
			continue;
		plugin->interactive = (enum exec_interactive)i;
		return 0;
	}
	return err_set(err, ERR_CONFIG, "invalid interactiveMode for %s: \"%s\"", user, mode);
}

static int check_version(const struct exec_plugin *plugin, struct err *err)
{
	if (str_equal(plugin->api_version, GROUP "v1") || str_equal(plugin->api_version, GROUP "v1beta1"))
		return 0;
	err_set(err, ERR_CONFIG, "exec plugin: invalid apiVersion \"%s\"", plugin->api_version);
	return err_hint(err,
	                "use " GROUP "v1 or " GROUP "v1beta1: try to update the program that wrote the kubeconfig");
}

static int read_wants_cluster(const cJSON *exec, struct exec_plugin *plugin, struct err *err)
{
	const cJSON *value = json_get(exec, "provideClusterInfo");

	if (value && !cJSON_IsBool(value) && !cJSON_IsNull(value))
		return wrong_type("provideClusterInfo", err);
	plugin->wants_cluster = cJSON_IsTrue(value);
	return 0;
}

/*
 * Resolves a command path relative to the kubeconfig file, and removes "." and ".." components as kubectl does. This
 * ensures that the file that runs is the file that was checked against the allowlist in kuberc.
 */
static void resolve_command(struct exec_plugin *plugin, const char *file)
{
	_cleanup_free_ char *path = NULL, *clean = NULL;

	if (!strchr(plugin->command, '/'))
		return;
	path = file_beside(file, plugin->command);
	clean = file_clean(path);
	replace_string(&plugin->command, xasprintf("%s%s", strchr(clean, '/') ? "" : "./", clean));
}

static int decode_plugin(const cJSON *exec, const char *file, const char *user, struct exec_plugin *plugin,
                         struct err *err)
{
	if (read_string(exec, "command", &plugin->command, err) < 0 ||
	    read_string(exec, "apiVersion", &plugin->api_version, err) < 0 ||
	    read_string(exec, "installHint", &plugin->install_hint, err) < 0 || read_arguments(exec, plugin, err) < 0 ||
	    read_environment(exec, user, plugin, err) < 0 || read_wants_cluster(exec, plugin, err) < 0)
		return -1;
	if (!plugin->command)
		return missing("command", user, err);
	if (!plugin->api_version)
		return missing("apiVersion", user, err);
	/* The version decides which fields are required. */
	if (check_version(plugin, err) < 0 || read_interactive(exec, user, plugin, err) < 0)
		return -1;
	resolve_command(plugin, file);
	return 0;
}

int exec_plugin_decode(const cJSON *exec, const char *file, const char *user, struct exec_plugin *ret_plugin,
                       struct err *err)
{
	_cleanup_(exec_plugin_release) struct exec_plugin plugin = { 0 };

	if (decode_plugin(exec, file, user, &plugin, err) < 0)
		return -1;
	*ret_plugin = plugin;
	plugin = (struct exec_plugin){ 0 };
	return 0;
}

void exec_plugin_release(struct exec_plugin *plugin)
{
	free(plugin->api_version);
	free(plugin->command);
	free(plugin->install_hint);
	strv_release(&plugin->arguments);
	strv_release_secret(&plugin->environment);
	*plugin = (struct exec_plugin){ 0 };
}

/* ------------------------------------------------------------------------------------ the input */

/*
 * Returns the cluster information in the form that client-go derives from a rest.Config. The "config" field is always
 * present.
 */
static cJSON *cluster_of(const struct kube_config *config)
{
	_cleanup_free_ char *authorities =
	    config->ca_pem ? base64_encode(config->ca_pem, strlen(config->ca_pem)) : NULL;

	return json_object("server", json_string(config->server), "tls-server-name",
	                   json_string(config->tls_server_name), "insecure-skip-tls-verify",
	                   config->insecure ? json_bool(true) : NULL, "certificate-authority-data",
	                   json_string(authorities), "proxy-url", json_string(config->exec_proxy_url), "config",
	                   config->exec_config ? cJSON_Duplicate(config->exec_config, true) : cJSON_CreateNull(), NULL);
}

char *exec_credential_info(const struct kube_config *config, bool interactive)
{
	return json_text_take(json_object(
	    "kind", json_string("ExecCredential"), "apiVersion", json_string(config->exec->api_version), "spec",
	    json_object("cluster", config->exec->wants_cluster ? cluster_of(config) : NULL, "interactive",
	                json_bool(interactive), NULL),
	    NULL));
}

/* -------------------------------------------------------------------------------------- the output */

static int check_kind(const struct exec_plugin *plugin, const cJSON *json, struct err *err)
{
	const char *version = json_string_at(json, "apiVersion"), *kind = json_string_at(json, "kind");
	_cleanup_free_ char *shown_version = str_visible(version ? version : "", SHOWN_MAX);

	if (!str_equal(kind, "ExecCredential"))
		return err_set(err, ERR_CONFIG, "decoding stdout: no kind \"%s\" is registered for version \"%s\"",
		               kind ? kind : "", shown_version);
	if (str_equal(version, plugin->api_version))
		return 0;
	return err_set(err, ERR_CONFIG, "exec plugin is configured to use API version %s, plugin returned version %s",
	               plugin->api_version, shown_version);
}

static int read_secret(const cJSON *status, const char *field, char **ret_text, struct err *err)
{
	if (!copy_string(json_get(status, field), ret_text))
		return err_set(err, ERR_CONFIG, "decoding stdout: status.%s is not a string", field);
	return 0;
}

static int read_expiry(const cJSON *status, int64_t *ret_expires_at_s, struct err *err)
{
	const cJSON *value = json_get(status, "expirationTimestamp");

	*ret_expires_at_s = INT64_MAX;
	if (!value || cJSON_IsNull(value))
		return 0;
	if (cJSON_IsString(value) && clock_parse_rfc3339(value->valuestring, ret_expires_at_s) == 0)
		return 0;
	return err_set(err, ERR_CONFIG, "decoding stdout: status.expirationTimestamp is not an RFC 3339 timestamp");
}

static int decode_status(const cJSON *json, struct exec_credential *credential, struct err *err)
{
	const cJSON *status = json_get(json, "status");

	if (!cJSON_IsObject(status))
		return err_set(err, ERR_CONFIG, "exec plugin didn't return a status field");
	if (read_secret(status, "token", &credential->token, err) < 0 ||
	    read_secret(status, "clientCertificateData", &credential->certificate_pem, err) < 0 ||
	    read_secret(status, "clientKeyData", &credential->key_pem, err) < 0 ||
	    read_expiry(status, &credential->expires_at_s, err) < 0)
		return -1;
	if (!credential->certificate_pem != !credential->key_pem)
		return err_set(err, ERR_CONFIG, "exec plugin returned only certificate or key, not both");
	if (!credential->token && !credential->certificate_pem)
		return err_set(err, ERR_CONFIG, "exec plugin didn't return a token or cert/key pair");
	return 0;
}

/*
 * Returns true if the text contains a NUL character, literal or escaped, which would truncate a C string. The search
 * does not need to know where strings start and end, because backslashes occur only inside strings.
 */
static bool has_nul(const char *text, size_t length)
{
	static const char escaped[] = "\\u0000";

	for (size_t i = 0; i < length; i++) {
		if (text[i] == '\0')
			return true;
		if (text[i] != '\\')
			continue;
		if (length - i >= strlen(escaped) && memcmp(text + i, escaped, strlen(escaped)) == 0)
			return true;
		i++;
	}
	return false;
}

/* Parses the text as JSON if it starts with '{', and as YAML otherwise, as kubectl does. */
static int parse(const char *text, size_t length, cJSON **ret_json, struct err *err)
{
	size_t start = 0;

	while (start < length && strchr(" \t\r\n", text[start]))
		start++;
	if (start < length && text[start] == '{')
		return json_parse(text, length, ret_json, err);
	return yaml_parse_first(text, length, ret_json, err);
}

int exec_credential_decode(const struct exec_plugin *plugin, const char *text, size_t length,
                           struct exec_credential *ret_credential, struct err *err)
{
	_cleanup_(exec_credential_release) struct exec_credential credential = EXEC_CREDENTIAL_NONE;
	_cleanup_err_ struct err secret = ERR_INIT; /* Never printed, because the parser's message quotes the output. */
	_cleanup_json_secret_ cJSON *json = NULL;

	if (parse(text, length, &json, &secret) < 0 || !cJSON_IsObject(json))
		return err_set(err, ERR_CONFIG,
		               "decoding stdout: couldn't get version/kind; json parse error: the output is not a JSON "
		               "or YAML object");
	if (has_nul(text, length))
		return err_set(err, ERR_CONFIG, "decoding stdout: a string contains a NUL character");
	if (check_kind(plugin, json, err) < 0 || decode_status(json, &credential, err) < 0)
		return -1;
	*ret_credential = credential;
	credential = (struct exec_credential)EXEC_CREDENTIAL_NONE;
	return 0;
}

void exec_credential_release(struct exec_credential *credential)
{
	free_secret(credential->token);
	free(credential->certificate_pem);
	free_secret(credential->key_pem);
	*credential = (struct exec_credential)EXEC_CREDENTIAL_NONE;
}
