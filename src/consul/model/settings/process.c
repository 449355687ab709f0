#include "consul/model/settings/process.h"

#include "util/buf.h"
#include "util/hcl.h"
#include "util/json.h"
#include "util/yaml.h"

#define SEPARATORS   " \t\n;|&<>)"
#define NAME_LETTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_"

enum { REFERENCES_MAX = 8, DEPTH_MAX = 2, SCRIPT_BYTES_MAX = 32 * 1024, SCRIPTS_MAX = 8 };

/* Skips comments. A closing parenthesis belongs to a word only if that word has opened it, as in $(NAME). */
static void add_words(const char *text, struct strv *words)
{
	for (text += strspn(text, SEPARATORS); *text; text += strspn(text, SEPARATORS)) {
		_cleanup_buf_ struct buf word = { .max = BUF_TEXT_MAX, .secret = true };
		int depth = 0;

		if (*text == '#')
			text += strcspn(text, "\n");
		for (; *text && (!strchr(SEPARATORS, *text) || (*text == ')' && depth > 0)); text++) {
			depth += (*text == '(') - (*text == ')');
			if (!strchr("\"'\\", *text))
				buf_addc(&word, *text);
		}
		if (word.len > 0)
			strv_add(words, buf_text(&word));
	}
}

const char *process_host_name(const cJSON *pod)
{
	if (json_bool_at(pod, "spec.hostNetwork", false))
		return json_string_at(pod, "spec.nodeName");
	return json_string_at(pod, json_at(pod, "spec.hostname") ? "spec.hostname" : "metadata.name");
}

/* Returns whether a shell runs the word as a script. Another program's file could be in any format. */
static bool is_script(const struct strv *words, size_t index)
{
	const char *word = words->items[index], *before = index > 0 ? words->items[index - 1] : "sh";
	const char *slash = strrchr(before, '/');

	return *word == '/' && (str_ends_with(word, ".sh") ||
	                        str_is_one_of(slash ? slash + 1 : before, WORDS(".", "source", "sh", "bash", "exec")));
}

/* Returns the content of a file only if it is in a mounted ConfigMap, so that no unrelated Secret is read. */
static struct kube_value mounted_script(const struct kube_scope *scope, const char *path)
{
	const char *name = json_string_at(kube_mount_of_path(scope->json, path), "name");
	const cJSON *volume = name ? json_named(json_at(scope->pod, "spec.volumes"), name) : NULL;

	return scope->contents && json_get(volume, "configMap") ? kube_file(scope, path) : (struct kube_value){ 0 };
}

/* Also sets *ret_source, unless it is NULL, to the first mounted script that contains `wanted`. */
static void add_all_words(const struct kube_scope *scope, struct strv *words, const char *wanted,
                          struct kube_source *ret_source)
{
	size_t index = words->count;

	ARRAY_FOR_EACH (text, scope->container->command.items, scope->container->command.count)
		add_words(*text, words);
	ARRAY_FOR_EACH (text, scope->container->args.items, scope->container->args.count)
		add_words(*text, words);
	for (size_t scripts = 0; index < words->count && scripts < SCRIPTS_MAX; index++) {
		_cleanup_value_ struct kube_value script = { 0 };

		if (is_script(words, index))
			script = mounted_script(scope, words->items[index]);
		if (!script.text || strlen(script.text) > SCRIPT_BYTES_MAX)
			continue;
		scripts++;
		add_words(script.text, words);
		if (ret_source && !ret_source->kind && strstr(script.text, wanted)) {
			*ret_source = script.source;
			script.source = (struct kube_source){ 0 };
		}
	}
}

void process_add_words(const struct kube_scope *scope, struct strv *words)
{
	add_all_words(scope, words, NULL, NULL);
}

/* Adds the distinct texts that the command line or script gives to a flag or assigns to a variable. */
static void add_texts(const struct kube_scope *scope, const char *name, struct strv *texts)
{
	const bool is_flag = *name == '-';
	_cleanup_(strv_release_secret) struct strv words = STRV_INIT;

	name += strspn(name, "-");
	process_add_words(scope, &words);
	for (size_t i = 0; i < words.count; i++) {
		const char *word = words.items[i], *start = word + strspn(word, "-");
		const bool has_value = i + 1 < words.count && *words.items[i + 1] != '-';

		if (is_flag != (start > word) || !str_starts_with(start, name))
			continue;
		if (start[strlen(name)] == '=')
			strv_add_once(texts, start + strlen(name) + 1);
		else if (is_flag && !start[strlen(name)])
			strv_add_once(texts, has_value ? words.items[i + 1] : "true");
	}
}

/* ------------------------------------------------------------------------------------------- expansion */

static struct kube_value look_up(const struct kube_scope *scope, const char *name, int depth);

/* Appends the value of the reference that follows a "$" to out, and advances *text past it, if the value is known. */
static void add_reference(const struct kube_scope *scope, const char **text, int depth, struct buf *out)
{
	const size_t braces = **text == '{';
	const char *start = *text + braces, *rest = start + strspn(start, NAME_LETTERS);
	const char *end = braces ? rest + strcspn(rest, "}") : rest;
	const bool has_default = braces && *rest == ':';
	_cleanup_free_ char *name = xstrndup(start, (size_t)(rest - start));
	_cleanup_value_ struct kube_value value = { 0 };

	if (*name && (!braces || *end) && (rest == end || has_default))
		value = look_up(scope, name, depth + 1);
	if (!fact_is_yes(value.is_set) && str_equal(name, "HOSTNAME") && rest == end && (!braces || *end))
		value.text = xstrdup_null(process_host_name(scope->pod));
	if (value.text) {
		buf_adds(out, value.text);
	} else if (has_default && fact_is_no(value.is_set)) {
		rest += rest[1] == '-' ? 2 : 1;
		buf_addn(out, rest, (size_t)(end - rest));
	} else {
		buf_addc(out, '$');
		return;
	}
	*text = end + braces;
}

static void expand(const struct kube_scope *scope, struct kube_value *value, int depth)
{
	_cleanup_buf_ struct buf out = { .max = BUF_TEXT_MAX, .secret = true };
	_cleanup_secret_ char *original = TAKE(value->text);
	const char *text = original, *host_name = process_host_name(scope->pod);
	int references = 0;

	if (!text)
		return;
	while (*text) {
		if (host_name && str_starts_with(text, "$(hostname)")) {
			buf_adds(&out, host_name);
			text += strlen("$(hostname)");
		} else if (*text++ == '$' && references++ < REFERENCES_MAX && out.len < STR_VISIBLE_MAX) {
			add_reference(scope, &text, depth, &out);
		} else {
			buf_addc(&out, text[-1]);
		}
	}
	if (strpbrk(buf_text(&out), "`{$"))
		value->partial = xstrdup(buf_text(&out));
	else
		value->text = xstrdup(buf_text(&out));
}

void process_expand(const struct kube_scope *scope, struct kube_value *value)
{
	expand(scope, value, 0);
}

static struct kube_value value_of_word(const struct kube_scope *scope, const char *word, int depth)
{
	struct kube_value value = kube_expand(scope, word);

	expand(scope, &value, depth);
	return value;
}

/* A literal value in a mounted script must be changed in that script's ConfigMap. */
static struct kube_value value_in_script(const struct kube_scope *scope, const char *word, int depth)
{
	_cleanup_(strv_release_secret) struct strv words = STRV_INIT;
	struct kube_value value = value_of_word(scope, word, depth);

	if (!value.source.kind && str_equal(value.text, word))
		add_all_words(scope, &words, word, &value.source);
	return value;
}

/* Looks up a flag or a variable. An assignment in a script overrides the container's environment. */
static struct kube_value look_up(const struct kube_scope *scope, const char *name, int depth)
{
	_cleanup_(strv_release_secret) struct strv texts = STRV_INIT;

	add_texts(scope, name, &texts);
	/* In NAME=${NAME:-default}, the inner reference means the environment. */
	if (*name != '-' && (texts.count == 0 || (depth > 0 && texts.count == 1 && strstr(texts.items[0], name))))
		return kube_variable(scope, name);
	if (texts.count == 1 && depth <= DEPTH_MAX)
		return value_in_script(scope, texts.items[0], depth);
	return (struct kube_value){ .is_set = fact_of(texts.count > 0) };
}

/* --------------------------------------------------------------------------------- configuration files */

/*
 * Returns the value at a dot-separated path, or NULL. A key may itself contain dots, and arrays are searched item by
 * item.
 */
static const cJSON *setting_in(const cJSON *json, const char *path)
{
	JSON_FOR_EACH (item, json) {
		const size_t length = item->string ? strlen(item->string) : 0;
		const cJSON *found = NULL;

		if (!item->string)
			found = setting_in(item, path);
		else if (str_equal(item->string, path))
			found = item;
		else if (str_starts_with(path, item->string) && path[length] == '.')
			found = setting_in(item, path + length + 1);
		if (found)
			return found;
	}
	return NULL;
}

static cJSON *parse_properties(const char *text)
{
	cJSON *json = cJSON_CreateObject();

	while (*text) {
		_cleanup_free_ char *line = str_next_line(&text), *key = NULL, *value = NULL;
		const char *equal = strchr(line, '=');

		if (!equal || !strstr(line, "consul"))
			continue;
		key = str_trim(line, (size_t)(equal - line));
		value = str_trim(equal + 1, strlen(equal + 1));
		json_set(json, key, json_string(value));
	}
	return json;
}

/*
 * Parses a .properties, HCL, YAML or JSON file. Returns NULL if the file has another format, is invalid, or does not
 * mention Consul.
 */
static cJSON *parse_file(const char *name, const char *text)
{
	_cleanup_err_ struct err invalid = ERR_INIT;
	cJSON *json = NULL;

	if (!strstr(text, "consul"))
		return NULL;
	if (str_ends_with(name, ".properties"))
		return parse_properties(text);
	if (str_ends_with(name, ".hcl"))
		return hcl_parse(text, strlen(text), &json, &invalid) == 0 ? json : NULL;
	if (str_ends_with(name, ".yml") || str_ends_with(name, ".yaml") || str_ends_with(name, ".json"))
		return yaml_parse_first(text, strlen(text), &json, &invalid) == 0 ? json : NULL;
	return NULL;
}

/* If several files or YAML documents may have the setting, as Spring's profiles do, it is unknown which applies. */
static struct kube_value setting_in_map(const struct kube_content *map, const char *path)
{
	struct kube_value value = { .is_set = map->json || map->err.kind == ERR_NOT_FOUND ? fact_of(false)
		                                                                          : fact_unread(&map->err),
		                    .source = { .kind = map->kind, .name = xstrdup(map->name) } };

	JSON_FOR_EACH (file, json_get(map->json, "data")) {
		_cleanup_json_secret_ cJSON *json =
		    cJSON_IsString(file) && file->string ? parse_file(file->string, file->valuestring) : NULL;
		const cJSON *setting = setting_in(json, path);
		const char *later = json ? strstr(strstr(file->valuestring, "consul"), "\n---") : NULL;
		_cleanup_secret_ char *text = NULL;

		if (!json || (!cJSON_IsString(setting) && !cJSON_IsNumber(setting) && !cJSON_IsBool(setting)))
			continue;
		text = cJSON_IsString(setting) ? xstrdup(setting->valuestring) : json_text(setting);
		if (!fact_is_yes(value.is_set)) {
			value.is_set = fact_of(true);
			value.source.key = xstrdup(file->string);
			value.text = xstrdup(text);
		}
		if (!str_equal(value.text, text) || (later && strstr(later, "consul")))
			free_secret(TAKE(value.text));
	}
	return value;
}

static struct kube_value setting_of(const struct kube_scope *scope, const char *path)
{
	_cleanup_strv_ struct strv maps = STRV_INIT;
	struct kube_value value = { .is_set = fact_of(false) };

	if (!scope->contents)
		return (struct kube_value){ 0 };
	kube_mounted_objects(scope, "configmap", &maps);
	for (size_t i = 0; i < maps.count && !fact_is_yes(value.is_set); i++)
		/* Kubernetes mounts this ConfigMap in almost every pod. */
		if (!str_equal(maps.items[i], "kube-root-ca.crt"))
			kube_value_fall_back(
			    &value,
			    setting_in_map(kube_contents_want(scope->contents, "configmap", maps.items[i]), path));
	expand(scope, &value, 0);
	return value;
}

/* --------------------------------------------------------------------------------------------- lookups */

struct kube_value process_setting(const struct kube_scope *scope, const char *name)
{
	struct kube_value value = *name != '-' && strchr(name, '.') ? setting_of(scope, name) : look_up(scope, name, 0);

	if (fact_is_no(value.is_set) || str_equal(value.text, "")) {
		kube_value_release(&value);
		value.is_set = fact_of(false);
	} else {
		replace_string(&value.name, xstrdup(name));
	}
	return value;
}

void process_add_values(const struct kube_scope *scope, const char *const *names, struct strv *values)
{
	for (; *names; names++) {
		_cleanup_(strv_release_secret) struct strv texts = STRV_INIT;
		_cleanup_value_ struct kube_value variable = kube_variable(scope, *names);

		add_texts(scope, *names, &texts);
		if (texts.count == 0 && fact_is_yes(variable.is_set) && !str_equal(variable.text, ""))
			strv_addf(&texts, "$(%s)", *names);
		ARRAY_FOR_EACH (text, texts.items, texts.count) {
			_cleanup_value_ struct kube_value value = value_of_word(scope, *text, 0);

			strv_add(values, kube_value_shown(&value));
		}
	}
}

struct kube_value process_file(const struct kube_scope *scope, const struct kube_value *path)
{
	if (path->text)
		return kube_file(scope, path->text);
	return (struct kube_value){ .is_set = path->is_set,
		                    .name = xstrdup_null(path->name),
		                    .source = { .kind = path->source.kind, .name = xstrdup_null(path->source.name) } };
}
