#include "kube/config/kuberc.h"

#include <string.h>

#include "util/buf.h"
#include "util/file.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/process.h"
#include "util/str.h"
#include "util/yaml.h"

#define KUBERC_MAX ((size_t)1024 * 1024)
#define GROUP      "kubectl.config.k8s.io/"
#define POLICY     "credentialPluginPolicy"
#define ALLOWLIST  "credentialPluginAllowlist"

/* Returns the path of the kuberc file as a new string, or NULL if there is no file to read. */
static char *find_file(const struct kuberc_inputs *inputs, const char *home)
{
	_cleanup_free_ char *usual = str_is_empty(home) ? NULL : file_join(home, ".kube/kuberc");

	if (str_equal(inputs->env_kuberc, "off") ||
	    (inputs->env_feature && str_equal_nocase(inputs->env_feature, "false")))
		return NULL;
	if (!str_is_empty(inputs->env_kuberc))
		return xstrdup(inputs->env_kuberc);
	return usual && file_exists(usual) ? TAKE(usual) : NULL;
}

/*
 * Reads the first Preference document in the file. Leaves *ret_preference unchanged if the file is empty, or if the
 * document has version v1alpha1, which has no credentialPluginPolicy.
 */
static int read_preference(const char *path, cJSON **ret_preference, struct err *err)
{
	_cleanup_buf_ struct buf text = BUF_INIT(KUBERC_MAX);
	_cleanup_json_ cJSON *documents = NULL;
	cJSON *document;

	if (file_read_text(path, &text, err) < 0 || yaml_parse(buf_text(&text), text.len, &documents, err) < 0)
		return -1;
	cJSON_ArrayForEach (document, documents) {
		const char *version = json_string_at(document, "apiVersion");

		if (!str_equal(json_string_at(document, "kind"), "Preference") || !version ||
		    !str_starts_with(version, GROUP))
			continue;
		if (!str_equal(version, GROUP "v1alpha1"))
			*ret_preference = cJSON_DetachItemViaPointer(documents, document);
		return 0;
	}
	return documents->child ? err_set(err, ERR_CONFIG, "no valid preferences found") : 0;
}

/*
 * Returns the command of an allowlist entry, or NULL if the entry has no command or two different commands. Kubernetes
 * 1.35 uses the key "name" instead of "command".
 */
static const char *command_of(const cJSON *entry)
{
	const char *command = json_string_at(entry, "command"), *name = json_string_at(entry, "name");

	if (str_is_empty(command))
		return str_is_empty(name) ? NULL : name;
	return str_is_empty(name) || str_equal(name, command) ? command : NULL;
}

static int check_allowlist(const cJSON *list, struct err *err)
{
	size_t number = 0;

	if (!cJSON_IsArray(list))
		return err_set(err, ERR_CONFIG,
		               "credential plugin policy set to \"Allowlist\", but allowlist is unspecified");
	if (!list->child)
		return err_set(err, ERR_CONFIG,
		               "credential plugin policy set to \"Allowlist\", but allowlist is empty; use "
		               "\"DenyAll\" policy instead");
	JSON_FOR_EACH (entry, list) {
		number++;
		if (!command_of(entry))
			return err_set(
			    err, ERR_CONFIG,
			    "misconfigured credential plugin allowlist: entry #%zu must specify exactly one command",
			    number);
	}
	return 0;
}

static int check_policy(const cJSON *preference, struct err *err)
{
	static const char *const without_list[] = { "", "AllowAll", "DenyAll", NULL };
	const cJSON *policy = json_get(preference, POLICY), *list = json_get(preference, ALLOWLIST);
	const char *name = cJSON_IsString(policy) ? policy->valuestring : "";

	if (policy && !cJSON_IsString(policy) && !cJSON_IsNull(policy))
		return err_set(err, ERR_CONFIG, POLICY " must be AllowAll, DenyAll or Allowlist");
	if (str_equal(name, "Allowlist"))
		return check_allowlist(list, err);
	if (!str_is_one_of(name, without_list))
		return err_set(err, ERR_CONFIG, "unknown plugin policy: \"%s\"", name);
	if (!list || cJSON_IsNull(list))
		return 0;
	return err_set(err, ERR_CONFIG,
	               "misconfigured credential plugin allowlist: plugin policy is \"%s\" but allowlist is non-nil",
	               name);
}

/*
 * Returns the path of the command's executable as a new string, or a copy of the command if it is not found in PATH.
 * Symbolic links are not resolved.
 */
static char *path_of(const char *command)
{
	_cleanup_err_ struct err not_found = ERR_INIT;
	char *path = NULL;

	if (strchr(command, '/') || process_find(command, &path, &not_found) < 0)
		return xstrdup(command);
	return path;
}

static bool is_listed(const cJSON *list, const char *path)
{
	JSON_FOR_EACH (entry, list) {
		const char *command = command_of(entry);
		_cleanup_free_ char *listed = command ? path_of(command) : NULL;

		if (str_equal(listed, path))
			return true;
	}
	return false;
}

static int follow_policy(const cJSON *preference, const char *file, const char *command, struct err *err)
{
	const char *policy = json_string_at(preference, POLICY);
	_cleanup_free_ char *path = path_of(command);

	if (str_equal(policy, "DenyAll"))
		err_set(err, ERR_CONFIG, "plugin \"%s\" not allowed: policy set to \"DenyAll\"", command);
	else if (str_equal(policy, "Allowlist") && !is_listed(json_get(preference, ALLOWLIST), path))
		err_set(err, ERR_CONFIG, "plugin path \"%s\" is not permitted by the credential plugin allowlist",
		        path);
	else
		return 0;
	err_wrap(err, "getting credentials");
	err_label(err, "Unable to connect to the server");
	return err_hint(err, "if you trust this program, allow it with " POLICY " and " ALLOWLIST " in %s", file);
}

int kuberc_check_plugin(const struct kuberc_inputs *inputs, const char *home, const char *command, struct err *err)
{
	_cleanup_free_ char *file = find_file(inputs, home), *shown = file ? str_visible(file, 0) : NULL;
	_cleanup_json_ cJSON *preference = NULL;

	if (!file)
		return 0;
	if (read_preference(file, &preference, err) < 0 || check_policy(preference, err) < 0) {
		err->kind = ERR_CONFIG;
		err_wrap(err, "kuberc %s", shown);
		return err_hint(err, "correct this file; it determines which credential plugins are allowed to run");
	}
	return follow_policy(preference, shown, command, err);
}
