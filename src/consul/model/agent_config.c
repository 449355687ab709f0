#include "agent_config.h"

#include <stdlib.h>

#include "util/hcl.h"
#include "util/json.h"
#include "util/mem.h"

/* Bitnami's image has its data there; earlier versions in a directory below it. */
#define BITNAMI_DATA_DIR "/bitnami/consul"

/* It is empty in the official image. */
#define OFFICIAL_CONFIG_DIR "/consul/config"

#define LOCAL_CONFIG "CONSUL_LOCAL_CONFIG"

void agent_config_release(struct agent_config *config)
{
	free(config->client_addr);
	free(config->http_addr);
	free(config->https_addr);
	free(config->ca_file);
	free(config->cert_file);
	free(config->key_file);
	free(config->data_dir);
	free(config->expect_place);
	strv_release(&config->missing);
	*config = (struct agent_config)AGENT_CONFIG_INIT;
}

/* ------------------------------------------------------------------------------------ one configuration */

/* Consul takes a list of one object for that object: HCL makes such lists. */
static const cJSON *find(const cJSON *config, const char *path)
{
	_cleanup_strv_ struct strv keys = STRV_INIT;

	strv_split(&keys, path, '.');
	for (size_t i = 0; i < keys.count && config; i++) {
		if (cJSON_IsArray(config) && cJSON_GetArraySize(config) == 1)
			config = config->child;
		config = json_get(config, keys.items[i]);
	}
	return config;
}

static void take_text(const cJSON *config, const char *path, char **target)
{
	const cJSON *value = find(config, path);

	if (cJSON_IsString(value))
		replace_string(target, xstrdup(value->valuestring));
}

/* Consul takes "true" and 1 for true, too. */
static void take_bool(const cJSON *config, const char *path, int64_t *target)
{
	const cJSON *value = find(config, path);

	if (cJSON_IsBool(value))
		*target = cJSON_IsTrue(value);
	else if (cJSON_IsNumber(value))
		*target = value->valuedouble != 0;
	else if (cJSON_IsString(value) && !agent_command_is_open(value->valuestring))
		*target = str_equal_nocase(value->valuestring, "true") || str_equal(value->valuestring, "1") ||
		          str_equal_nocase(value->valuestring, "t");
}

static bool take_number(const cJSON *config, const char *path, int64_t *target)
{
	const cJSON *value = find(config, path);

	if (cJSON_IsNumber(value)) {
		*target = (int64_t)value->valuedouble;
		return true;
	}
	if (!cJSON_IsString(value))
		return false;
	if (agent_command_is_open(value->valuestring)) {
		*target = AGENT_CONFIG_OPEN;
		return true;
	}
	return str_to_int64(value->valuestring, target) == 0;
}

/* bootstrap_expect 0 is the same as none: then "bootstrap" counts. */
static void take_expect(const cJSON *config, const char *place, struct agent_config *ret)
{
	int64_t expect = 0, alone = 0;

	take_number(config, "bootstrap_expect", &expect);
	take_bool(config, "bootstrap", &alone);
	if (expect == 0 && alone != 1)
		return;
	ret->expect = expect != 0 ? expect : 1;
	replace_string(&ret->expect_place, xstrdup(place));
}

static void take_config(const cJSON *config, const char *place, struct agent_config *ret)
{
	take_bool(config, "server", &ret->server);
	take_number(config, "ports.http", &ret->http_port);
	take_number(config, "ports.https", &ret->https_port);
	take_text(config, "client_addr", &ret->client_addr);
	take_text(config, "addresses.http", &ret->http_addr);
	take_text(config, "addresses.https", &ret->https_addr);
	take_bool(config, "verify_incoming", &ret->verify_incoming);
	take_bool(config, "tls.defaults.verify_incoming", &ret->verify_incoming);
	take_bool(config, "verify_incoming_https", &ret->verify_incoming_https);
	take_bool(config, "tls.https.verify_incoming", &ret->verify_incoming_https);
	take_text(config, "data_dir", &ret->data_dir);
	take_bool(config, "leave_on_terminate", &ret->leave_on_terminate);
	for (size_t i = 0; i < 3; i++) {
		static const char *const names[] = { "ca_file", "cert_file", "key_file" };
		static const char *const parents[] = { "", "tls.defaults.", "tls.https." };
		char **const targets[] = { &ret->ca_file, &ret->cert_file, &ret->key_file };

		for (size_t k = 0; k < ARRAY_SIZE(parents); k++) {
			_cleanup_free_ char *path = xasprintf("%s%s", parents[k], names[i]);

			take_text(config, path, targets[i]);
		}
	}
	take_expect(config, place, ret);
}

/* If Consul cannot read the text, the agent does not start. */
static void take_fragment(const char *text, const char *place, struct agent_config *ret)
{
	_cleanup_json_ cJSON *config = NULL;
	_cleanup_err_ struct err unreadable = ERR_INIT;

	if (hcl_parse(text, strlen(text), &config, &unreadable) < 0)
		ret->hidden = true;
	else
		take_config(config, place, ret);
}

/* -------------------------------------------------------------------------------------------- files */

static char *bitnami_text(const struct agent_volumes *where, const struct agent_command *command)
{
	const char *http = agent_command_variable(command, "CONSUL_HTTP_PORT_NUMBER");
	const char *https = agent_command_variable(command, "CONSUL_HTTPS_PORT_NUMBER");
	const char *address = agent_command_variable(command, "CONSUL_CLIENT_LAN_ADDRESS");
	const char *expect = agent_command_variable(command, "CONSUL_BOOTSTRAP_EXPECT");
	const struct kube_mount *data = kube_container_mount(where->container, BITNAMI_DATA_DIR "/data");
	_cleanup_json_ cJSON *config = json_object(
	    "bootstrap_expect", json_string(expect ? expect : "1"), "data_dir",
	    json_string(data && str_starts_with(data->path, BITNAMI_DATA_DIR "/data") ? BITNAMI_DATA_DIR "/data"
	                                                                              : BITNAMI_DATA_DIR),
	    "ports",
	    json_object("http", json_string(http ? http : "8500"), "https", json_string(https ? https : "-1"), NULL),
	    "addresses", json_object("http", json_string(address ? address : "0.0.0.0"), NULL), NULL);

	return json_text(config);
}

static bool has_file(const struct agent_files *files, const char *name)
{
	for (size_t i = 0; i < files->count; i++)
		if (str_equal(files->files[i].name, name))
			return true;
	return false;
}

/* The files of path, and those that the entrypoint writes there. */
static void take_files(const struct agent_volumes *where, const struct agent_command *command, const char *path,
                       struct agent_config *ret)
{
	bool is_written = str_equal(path, command->config_dir);
	bool is_bitnami = is_written && command->entrypoint == AGENT_ENTRYPOINT_BITNAMI;
	const char *local = agent_command_variable(command, LOCAL_CONFIG);
	_cleanup_agent_files_ struct agent_files files = AGENT_FILES_INIT;
	_cleanup_free_ char *made = NULL;

	agent_files_find(where, path, &files);
	if (is_bitnami && !has_file(&files, "consul.json")) {
		made = bitnami_text(where, command);
		agent_files_add(&files, "consul.json", "CONSUL_BOOTSTRAP_EXPECT", made);
	}
	if (is_written && !str_is_empty(local))
		agent_files_add(&files, "local.json", LOCAL_CONFIG, local);
	for (size_t i = 0; i < files.count; i++)
		take_fragment(files.files[i].text, files.files[i].place, ret);
	for (size_t i = 0; i < files.missing.count; i++)
		strv_add_once(&ret->missing, files.missing.items[i]);
	ret->hidden |= files.hidden || (is_written && !local && agent_command_has_variable(command, LOCAL_CONFIG)) ||
	               (files.in_image && !is_bitnami &&
	                !(str_equal(path, OFFICIAL_CONFIG_DIR) && agent_command_is_official(where->container->image)));
}

/* -------------------------------------------------------------------------------------------- flags */

struct flag {
	const char *name;
	const char *key; /* in a configuration file; NULL: none */
	bool is_switch;  /* without a value it means true */
};

static const struct flag flags[] = {
	{ "server", "server", true },
	{ "dev", NULL, true },
	{ "bootstrap", "bootstrap", true },
	{ "bootstrap-expect", "bootstrap_expect", false },
	{ "data-dir", "data_dir", false },
	{ "client", "client_addr", false },
	{ "http-port", "http", false },
	{ "https-port", "https", false },
	{ "config-file", NULL, false },
	{ "config-dir", NULL, false },
	{ "hcl", NULL, false },
};

typedef void take_flag_fn(void *context, const struct flag *flag, const char *value, const char *word);

static const struct flag *flag_of(const char *word, const char **ret_value)
{
	const char *name = word + (*word == '-') + (*word == '-' && word[1] == '-');
	size_t length = strcspn(name, "=");

	if (*word != '-')
		return NULL;
	*ret_value = name[length] ? name + length + 1 : NULL;
	for (size_t i = 0; i < ARRAY_SIZE(flags); i++)
		if (strlen(flags[i].name) == length && strncmp(flags[i].name, name, length) == 0)
			return &flags[i];
	return NULL;
}

/* Calls take for each known flag with its value: "-x=VALUE" or "-x VALUE". */
static void each_flag(const struct agent_command *command, take_flag_fn *take, void *context)
{
	for (size_t i = 0; i < command->flags.count; i++) {
		const char *word = command->flags.items[i], *value = NULL;
		const struct flag *flag = flag_of(word, &value);

		if (!flag)
			continue;
		if (!value && flag->is_switch)
			value = "true";
		else if (!value && i + 1 < command->flags.count)
			value = command->flags.items[++i];
		if (value)
			take(context, flag, value, word);
	}
}

struct taking {
	const struct agent_volumes *where;
	const struct agent_command *command;
	struct agent_config *config;
};

static void take_file_flag(void *context, const struct flag *flag, const char *value, const char *word)
{
	struct taking *taking = context;

	(void)word;
	if (!str_starts_with(flag->name, "config-"))
		return;
	if (agent_command_is_open(value))
		taking->config->hidden = true;
	else
		take_files(taking->where, taking->command, value, taking->config);
}

static void take_value_flag(void *context, const struct flag *flag, const char *value, const char *word)
{
	struct taking *taking = context;
	_cleanup_json_ cJSON *config = NULL;
	bool is_whole = flag->is_switch || strchr(word, '=');
	_cleanup_free_ char *place = is_whole ? xstrdup(word) : xasprintf("%s %s", word, value);

	if (str_equal(flag->name, "dev"))
		taking->config->dev = str_equal(value, "true");
	if (!flag->key)
		return;
	config = json_object(flag->key, json_string(value), NULL);
	if (str_ends_with(flag->name, "-port"))
		config = json_object("ports", config, NULL);
	take_config(config, place, taking->config);
}

static void take_hcl_flag(void *context, const struct flag *flag, const char *value, const char *word)
{
	struct taking *taking = context;

	(void)word;
	if (str_equal(flag->name, "hcl"))
		take_fragment(value, "-hcl", taking->config);
}

/* ------------------------------------------------------------------------------------------- all of it */

void agent_config_read(const struct agent_volumes *where, const struct agent_command *command, struct agent_config *ret)
{
	struct taking taking = { .where = where, .command = command, .config = ret };

	each_flag(command, take_file_flag, &taking);
	each_flag(command, take_value_flag, &taking);
	each_flag(command, take_hcl_flag, &taking);
	ret->hidden |= command->has_others;
	if (command->has_others && ret->expect != 0)
		ret->expect = AGENT_CONFIG_OPEN;
}
