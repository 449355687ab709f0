#include "consul/model/settings/agent_command.h"

#include "consul/model/settings/shell_parse.h"
#include "kube/objects/pod_spec.h"
#include "util/json.h"
#include "util/mem.h"

/*
 * These are the default directories of the images. The entrypoints also write settings from environment variables into
 * the configuration directory.
 */
#define OFFICIAL_CONFIG_DIR "/consul/config"
#define OFFICIAL_DATA_DIR   "/consul/data"
#define BITNAMI_CONFIG_DIR  "/opt/bitnami/consul/conf"

/* This directory contains the entrypoint of Bitnami's image. */
#define BITNAMI_SCRIPTS "/opt/bitnami/scripts/consul/"

/* This limits the nesting of scripts inside scripts. */
enum { DEPTH_MAX = 4 };

void agent_command_release(struct agent_command *command)
{
	strv_release(&command->flags);
	strv_release(&command->names);
	strv_release(&command->values);
	strv_release(&command->missing);
	strv_release(&command->after_script);
	strv_release(&command->after_command);
	*command = (struct agent_command)AGENT_COMMAND_INIT;
}

/* -------------------------------------------------------------------------------------- environment */

bool agent_command_is_open(const char *value)
{
	return strpbrk(value, "$`") != NULL;
}

static const char *find_variable(const struct agent_command *command, const char *name)
{
	for (size_t i = command->names.count; i > 0; i--)
		if (str_equal(command->names.items[i - 1], name))
			return command->values.items[i - 1];
	return NULL;
}

bool agent_command_has_variable(const struct agent_command *command, const char *name)
{
	return find_variable(command, name) != NULL;
}

const char *agent_command_variable(const struct agent_command *command, const char *name)
{
	const char *value = find_variable(command, name);
	_cleanup_free_ char *unknown = xasprintf("$(%s)", name);

	return str_equal(value, unknown) ? NULL : value;
}

/* Makes a ConfigMap available to the scope's lookups, and returns it. Returns NULL if it was not read. */
static const cJSON *load_config_map(const struct kube_scope *scope, const cJSON *config_maps, const char *name,
                                    struct agent_command *command)
{
	struct kube_content *content = name ? kube_contents_want(scope->contents, "configmap", name) : NULL;

	if (!content)
		return NULL;
	if (!content->json)
		content->json = cJSON_Duplicate(kube_find_named(config_maps, name), true);
	if (!content->json)
		strv_add_once(&command->missing, name);
	return content->json;
}

static void read_environment(const struct kube_scope *scope, const cJSON *config_maps, struct agent_command *command)
{
	_cleanup_strv_ struct strv names = STRV_INIT;

	ARRAY_FOR_EACH (from, scope->container->env_from, scope->container->env_from_count)
		JSON_FOR_EACH (item, json_get(load_config_map(scope, config_maps, from->config_map, command), "data"))
			strv_addf(&names, "%s%s", from->prefix ? from->prefix : "", item->string);
	ARRAY_FOR_EACH (env, scope->container->env, scope->container->env_count) {
		load_config_map(scope, config_maps, env->config_map, command);
		strv_add(&names, env->name);
	}
	ARRAY_FOR_EACH (name, names.items, names.count) {
		_cleanup_value_ struct kube_value value = kube_variable(scope, *name);
		const char *text = kube_value_shown(&value);

		if (fact_is_no(value.is_set))
			continue;
		strv_add(&command->names, *name);
		strv_take(&command->values, text ? xstrdup(text) : xasprintf("$(%s)", *name));
	}
}

/* ------------------------------------------------------------------------------------------- images */

static const char *base_name(const char *path)
{
	const char *slash = strrchr(path, '/');

	return slash ? slash + 1 : path;
}

/*
 * The image is recognized by its last path component, such as "consul" in "docker.io/hashicorp/consul:1.8.7@sha256:…".
 */
bool agent_command_is_official(const char *image)
{
	_cleanup_free_ char *name = image ? xstrndup(base_name(image), strcspn(base_name(image), ":@")) : NULL;

	return !str_is_empty(name) && !strstr(image, "bitnami") &&
	       (str_equal(name, "consul") || str_equal(name, "consul-enterprise"));
}

/*
 * Returns true for Bitnami's image. A copy in another registry is recognized by the volume mounts or the variables of
 * Bitnami's chart.
 */
static bool is_bitnami(const struct kube_container *container)
{
	if (!container->image || !strstr(container->image, "consul"))
		return false;
	for (size_t i = 0; i < container->mount_count; i++)
		if (strstr(container->mounts[i].path, "/bitnami/"))
			return true;
	return strstr(container->image, "bitnami") || kube_container_env(container, "BITNAMI_DEBUG");
}

/* Returns true if the container is named "consul" or its image name contains "consul". */
static bool is_about_consul(const struct kube_container *container)
{
	return str_equal(container->name, "consul") || (container->image && strstr(container->image, "consul"));
}

/*
 * Returns true if `words` contains a flag that is typical of `consul agent`. The word "agent" alone does not identify
 * Consul, because other programs also have an `agent` command.
 */
static bool has_flag_of_consul(char *const *words)
{
	static const char *const flags[] = { "-server", "-bootstrap-expect", "-retry-join", "-advertise" };

	for (; *words; words++)
		for (size_t i = 0; i < ARRAY_SIZE(flags); i++)
			if (str_starts_with(*words + (**words == '-' && (*words)[1] == '-'), flags[i]))
				return true;
	return false;
}

/* ------------------------------------------------------------------------------------------ commands */

static bool is_assignment(const char *word)
{
	size_t name = strspn(word, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_0123456789");

	return name > 0 && word[name] == '=';
}

/* Skips the leading words that do not change which command runs, such as "exec" or a variable assignment. */
static char *const *skip_prefix(char *const *words)
{
	static const char *const plain[] = { "exec",  "nohup", "env",  "command", "time",      "if",
		                             "then",  "else",  "elif", "do",      "while",     "!",
		                             "until", "{",     "tini", "--",      "dumb-init", NULL };
	static const char *const with_user[] = { "su-exec", "gosu", NULL };

	for (; *words; words++) {
		const char *name = base_name(*words);

		if (str_is_one_of(name, with_user) && words[1])
			words++;
		else if (!str_is_one_of(name, plain) && !is_assignment(*words))
			break;
	}
	return words;
}

/* Records the flags of the agent. If a script starts several agents, only the first is recorded. */
static void take_flags(char *const *words, struct agent_command *command)
{
	command->start = AGENT_START_KNOWN;
	for (; *words; words++)
		strv_add(&command->flags, *words);
}

/*
 * Returns the value of a variable. If the value is empty or unknown, returns `other`, which is the entrypoint's
 * default.
 */
static const char *variable_or(const struct agent_command *command, const char *name, const char *other)
{
	const char *value = agent_command_variable(command, name);

	return str_is_empty(value) ? other : value;
}

/*
 * Emulates the entrypoint of the official image. If the first word is "agent" or a flag, the entrypoint starts an agent
 * with -data-dir and -config-dir added. Returns false, and records nothing, for any other first word.
 */
static bool read_entrypoint(char *const *words, struct agent_command *command)
{
	bool is_agent = str_equal(*words, "agent");

	if (!*words || !(is_agent || **words == '-'))
		return false;
	command->entrypoint = AGENT_ENTRYPOINT_OFFICIAL;
	command->config_dir = variable_or(command, "CONSUL_CONFIG_DIR", OFFICIAL_CONFIG_DIR);
	strv_addf(&command->flags, "-data-dir=%s", variable_or(command, "CONSUL_DATA_DIR", OFFICIAL_DATA_DIR));
	strv_addf(&command->flags, "-config-dir=%s", command->config_dir);
	if (agent_command_has_variable(command, "CONSUL_CLIENT_INTERFACE"))
		strv_add(&command->flags, "-client=$CONSUL_CLIENT_ADDRESS");
	take_flags(words + is_agent, command);
	return true;
}

/*
 * Returns true if the words start an agent, either directly or through the entrypoint. Only the flags of the first
 * agent are recorded.
 */
static bool read_agent(char *const *words, struct agent_command *command, bool by_entrypoint)
{
	if (by_entrypoint && (!*words || !(str_equal(*words, "agent") || **words == '-')))
		return false;
	if (command->start == AGENT_START_KNOWN)
		command->has_others = true;
	else if (by_entrypoint)
		read_entrypoint(words, command);
	else
		take_flags(words, command);
	return true;
}

static void read_bitnami(struct agent_command *command)
{
	const char *mode = agent_command_variable(command, "CONSUL_AGENT_MODE");

	command->entrypoint = AGENT_ENTRYPOINT_BITNAMI;
	command->start = AGENT_START_KNOWN;
	command->config_dir = BITNAMI_CONFIG_DIR;
	strv_add(&command->flags, "-config-dir=" BITNAMI_CONFIG_DIR);
	if (!str_equal(mode, "client"))
		strv_add(&command->flags, "-server");
}

static const char *variable_of_script(void *context, const char *name)
{
	return find_variable(context, name);
}

static void read_words(char *const *words, int depth, struct agent_command *command);

/*
 * Looks for agent commands in a shell script. Loops and conditions are not evaluated, so if there are several agent
 * commands, any of them may run.
 */
static void read_script(const char *text, int depth, struct agent_command *command)
{
	_cleanup_shell_script_ struct shell_script script = SHELL_SCRIPT_INIT;
	bool follows_agent = false;

	shell_script_read(text, variable_of_script, command, &script);
	ARRAY_FOR_EACH (words, script.commands, script.count) {
		const bool was_known = command->start == AGENT_START_KNOWN;

		if (follows_agent && words->items[0][0] == '-') {
			strv_add_all(&command->after_command, words);
			continue;
		}
		read_words(words->items, depth + 1, command);
		follows_agent = !was_known && command->start == AGENT_START_KNOWN;
		command->is_computed |= follows_agent && script.is_computed[words - script.commands];
	}
}

/*
 * Records the arguments after the script of `sh -c` that the script does not use. The first argument becomes $0, and
 * the others become "$@".
 */
static void note_unused_arguments(char *const *script, struct agent_command *command)
{
	static const char *const first[] = { "$0", "${0", NULL };
	static const char *const others[] = { "$@", "${@", "$*", "${*", "$1", "${1", NULL };

	for (size_t i = 1; script[i]; i++)
		if (!str_has_any(*script, i == 1 ? first : others))
			strv_add(&command->after_script, script[i]);
}

/*
 * For `sh -ec SCRIPT ARGUMENT…`, returns the words starting at SCRIPT. Returns NULL if the shell has no inline script.
 */
static char *const *script_of_shell(char *const *words)
{
	bool has_script = false;

	for (words++; *words && (**words == '-' || **words == '+'); words++) {
		has_script |= (*words)[1] != '-' && strchr(*words, 'c');
		if (str_ends_with(*words, "o") && words[1])
			words++;
	}
	return has_script && *words ? words : NULL;
}

static bool has_server_flag(char *const *words)
{
	while (*words && !str_is_one_of(*words, WORDS("-server", "--server", "-server=true", "--server=true")))
		words++;
	return *words != NULL;
}

/*
 * Finds a server command in the arguments of a wrapper, as in `with-secrets -- consul agent -server`. Returns the words
 * from that command onward, or NULL. A command without -server is ignored, because the wrapper may add settings, so the
 * agent could be either a client or a server.
 */
static char *const *find_wrapped(char *const *words)
{
	static const char *const printers[] = { "echo", "printf", NULL };
	static const char *const starters[] = { "consul", "docker-entrypoint.sh", NULL };

	if (str_is_one_of(base_name(*words), printers))
		return NULL;
	for (words++; *words; words++)
		if (str_is_one_of(base_name(*words), starters) && str_equal(words[1], "agent") &&
		    has_server_flag(words))
			return words;
	return NULL;
}

/* Interprets one command, and records its flags if it is the first command that starts an agent. */
static void read_words(char *const *words, int depth, struct agent_command *command)
{
	static const char *const shells[] = { "sh", "bash", "ash", "dash", NULL };
	const char *name;

	words = skip_prefix(words);
	if (!*words || depth > DEPTH_MAX)
		return;
	name = base_name(*words);
	if (str_is_one_of(name, shells)) {
		char *const *script = script_of_shell(words);

		if (script) {
			read_script(*script, depth, command);
			note_unused_arguments(script, command);
		} else if (words[1] && command->start == AGENT_START_NONE) {
			command->start = AGENT_START_UNKNOWN;
		}
	} else if (str_equal(name, "consul")) {
		if (str_equal(words[1], "agent"))
			read_agent(words + 2, command, false);
	} else if (str_starts_with(*words, BITNAMI_SCRIPTS)) {
		if (command->start == AGENT_START_NONE)
			read_bitnami(command);
	} else if (str_equal(name, "docker-entrypoint.sh")) {
		if (!read_agent(words + 1, command, true))
			read_words(words + 1, depth + 1, command);
	} else if (str_ends_with(name, ".sh") && command->start == AGENT_START_NONE) {
		command->start = AGENT_START_UNKNOWN;
	}
	words = command->start == AGENT_START_KNOWN ? NULL : find_wrapped(words);
	if (words)
		read_words(words, depth + 1, command);
}

/*
 * Interprets a container without a command. The image's entrypoint receives args, or the image's default arguments if
 * args is empty.
 */
static void read_args(const struct kube_container *container, char *const *args, struct agent_command *command)
{
	char dev[] = "-dev", client[] = "-client=0.0.0.0", *const nothing_given[] = { dev, client, NULL };
	bool is_official = agent_command_is_official(container->image);

	if (is_bitnami(container) && !*args) {
		read_bitnami(command);
	} else if (!*args && is_official) {
		read_entrypoint(nothing_given, command);
	} else if (!*args) {
		command->start = is_about_consul(container) ? AGENT_START_UNKNOWN : AGENT_START_NONE;
	} else if (!(is_about_consul(container) || has_flag_of_consul(args)) || !read_entrypoint(args, command)) {
		read_words(args, 0, command);
	}
}

static void expand_all(const struct strv *words, const struct kube_scope *scope, struct strv *ret)
{
	ARRAY_FOR_EACH (word, words->items, words->count) {
		_cleanup_value_ struct kube_value value = kube_expand(scope, *word);

		strv_add(ret, kube_value_shown(&value));
	}
}

void agent_command_read(const struct kube_container *container, const cJSON *config_maps, struct agent_command *ret)
{
	static char *const none[] = { NULL };
	_cleanup_strv_ struct strv words = STRV_INIT;
	_cleanup_(kube_contents_release) struct kube_contents contents = { 0 };
	const struct kube_scope scope = { .container = container, .contents = &contents };

	read_environment(&scope, config_maps, ret);
	expand_all(&container->command, &scope, &words);
	expand_all(&container->args, &scope, &words);
	if (container->command.count > 0 && words.items)
		read_words(words.items, 0, ret);
	else
		read_args(container, words.items ? words.items : none, ret);
	if (ret->start == AGENT_START_UNKNOWN && !is_about_consul(container))
		ret->start = AGENT_START_NONE;
}
