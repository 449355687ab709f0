/* Step one. */
#include "consul/report/redact.h"

#include <string.h>

#include "secret_names.h"
#include "util/base64.h"
#include "util/hcl.h"
#include "util/json.h"

#define LOWER  "abcdefghijklmnopqrstuvwxyz"
#define DIGITS "0123456789"
#define WORD   LOWER "ABCDEFGHIJKLMNOPQRSTUVWXYZ" DIGITS "+/=_-"
#define SPACES " \t\r\n"

enum {
	VALUE_MIN = 8,   /* shorter values of unknown meaning are too common to be hidden everywhere */
	WORD_MIN = 12,   /* the same for words of a longer text */
	WORDS_MAX = 200, /* of one text */
	NESTING_MAX = 4, /* of configurations in strings */
};

/* Words of a command that say nothing but how it is started. */
static const char *const command_words[] = {
	"consul", "agent", "leave", "exec", "sh", "bash", "snapshot", "save", "docker-entrypoint.sh", NULL
};

/* Keys of Kubernetes' objects below which users write what they like. */
static const char *const free_keys[] = { "annotations", "data", "binaryData", "options", "volumeAttributes", NULL };

/* -------------------------------------------------------------------------------------------- remembering */

/* Not "bootstrap_expect" or "CONSUL_HTTP_ADDR", which are names of settings. */
static bool is_unusual(const char *word)
{
	return word[strspn(word, LOWER "_/=")] && word[strspn(word, "ABCDEFGHIJKLMNOPQRSTUVWXYZ_=")] &&
	       !value_is_plain(word);
}

/* Of a text that is hidden as a whole: a log may have a part of it. */
static void remember_words(struct redactor *redactor, const char *text)
{
	for (size_t count = 0; *text && count < WORDS_MAX;) {
		size_t length = strspn(text, WORD);
		_cleanup_secret_ char *word = xstrndup(text, length);
		const char *equals = strchr(word, '=');
		const char *value = equals && equals[strspn(equals, "=")] ? equals + 1 : word;

		if (strlen(value) >= WORD_MIN && is_unusual(value) && strpbrk(value, DIGITS "+=")) {
			redactor_add_secret(redactor, value);
			count++;
		}
		text += length ? length : 1;
	}
}

static void remember(struct redactor *redactor, const char *name, const char *value)
{
	if (name_has_secret(name) ? !value_is_plain(value) || strspn(value, DIGITS) >= VALUE_MIN
	                          : strlen(value) >= VALUE_MIN && is_unusual(value))
		redactor_add_secret(redactor, value);
	remember_words(redactor, value);
}

/* -------------------------------------------------------------------------------------------- settings */

static void set_string(cJSON *item, char *text)
{
	free_secret(item->valuestring);
	item->valuestring = text;
	item->type = cJSON_String;
}

static void redact_settings(struct redactor *redactor, cJSON *item, const char *name, int nesting);

/* A value that is a configuration itself keeps its harmless parts. A new string. */
static char *shown_value(struct redactor *redactor, const char *name, const char *value, int nesting)
{
	_cleanup_json_secret_ cJSON *config = NULL;
	_cleanup_err_ struct err not_config = ERR_INIT;

	if (value_is_harmless(name, value))
		return xstrdup(value);
	if (nesting < NESTING_MAX && hcl_parse(value, strlen(value), &config, &not_config) == 0) {
		redact_settings(redactor, config, "", nesting + 1);
		if (!name_has_secret(name) && (config->child || *value == '{'))
			return json_text(config);
	}
	remember(redactor, name, value);
	return xstrdup(HIDDEN);
}

/* name: of item, or of the list that has it. */
static void redact_settings(struct redactor *redactor, cJSON *item, const char *name, int nesting)
{
	if (cJSON_IsString(item))
		set_string(item, shown_value(redactor, name, item->valuestring, nesting));
	else if ((cJSON_IsNumber(item) || cJSON_IsRaw(item)) && name_ends_in_secret(name, strlen(name)))
		set_string(item, xstrdup(HIDDEN));
	for (cJSON *child = item->child; child; child = child->next)
		redact_settings(redactor, child, child->string ? child->string : name, nesting);
}

void redactor_read_secret(struct redactor *redactor, const cJSON *secret)
{
	const cJSON *item;

	cJSON_ArrayForEach (item, json_get(secret, "data")) {
		_cleanup_buf_ struct buf bytes = { .max = BUF_TEXT_MAX, .secret = true };
		_cleanup_err_ struct err invalid = ERR_INIT;
		_cleanup_secret_ char *value = NULL;

		if (!cJSON_IsString(item) || base64_decode(item->valuestring, &bytes, &invalid) < 0)
			continue;
		value = str_trim(buf_text(&bytes), bytes.len);
		redactor_add_secret(redactor, item->valuestring);
		redactor_add_secret(redactor, value);
		free_secret(shown_value(redactor, "secret", value, 0));
	}
}

/* -------------------------------------------------------------------------------------------- commands */

/* "-server", "--log-level". */
static bool is_option(const char *word, size_t length)
{
	return *word == '-' && strspn(word, LOWER "-") == length;
}

static char *unquoted(const char *text)
{
	size_t length;

	text += strspn(text, "\"'");
	length = strlen(text);
	while (length > 0 && strchr("\"';", text[length - 1]))
		length--;
	return xstrndup(text, length);
}

/* before: the word before it, whose value it may be. A new string. */
static char *shown_word(struct redactor *redactor, const char *before, const char *word)
{
	const size_t name_length = strcspn(word, "=");
	const char *option = is_option(before, strlen(before)) ? before : "";
	const bool is_secret = name_ends_in_secret(option, strlen(option));
	_cleanup_secret_ char *name = xstrndup(word, name_length), *value = NULL, *shown = NULL;

	if (!is_secret && (str_is_one_of(word, command_words) || is_option(word, strlen(word))))
		return xstrdup(word);
	if (is_secret || !word[name_length] || strspn(word, WORD) < name_length) {
		value = unquoted(word);
		return shown_value(redactor, option, value, 0);
	}
	value = unquoted(word + name_length + 1);
	shown = shown_value(redactor, name, value, 0);
	if (is_option(word, name_length))
		return xasprintf("%s=%s", name, shown);
	remember_words(redactor, word);
	return xstrdup(HIDDEN);
}

/* A word of a script, before the agent's options. A new string. */
static char *shown_script_word(struct redactor *redactor, const char *before, const char *word)
{
	if (str_is_one_of(word, command_words) || name_ends_in_secret(before, strlen(before)) ||
	    (strchr(word, '=') && (name_ends_in_secret(word, strcspn(word, "=")) || !strpbrk(word, "/$"))))
		return shown_word(redactor, before, word);
	remember_words(redactor, word);
	return xstrdup(HIDDEN);
}

/* Of a script only the start of Consul stays. A new string. */
static char *shown_script(struct redactor *redactor, const char *script)
{
	_cleanup_secret_ char *before = xstrdup("");
	_cleanup_strv_ struct strv words = STRV_INIT;
	bool has_agent = false;

	for (script += strspn(script, SPACES); *script; script += strspn(script, SPACES)) {
		char *word = xstrndup(script, strcspn(script, SPACES));
		_cleanup_free_ char *shown = (has_agent ? shown_word : shown_script_word)(redactor, before, word);
		const bool repeats = words.count > 0 && str_equal(shown, words.items[words.count - 1]);

		script += strlen(word);
		has_agent |= str_equal(word, "agent");
		if (*shown && !repeats && !str_equal(word, "\\"))
			strv_take(&words, TAKE(shown));
		free_secret(before);
		before = word;
	}
	return strv_join(&words, " ", " ");
}

static void redact_command(struct redactor *redactor, cJSON *list)
{
	_cleanup_secret_ char *before = xstrdup("");

	for (cJSON *item = list->child; item; item = item->next) {
		char *word = xstrdup(cJSON_IsString(item) ? item->valuestring : "");
		const bool is_value = name_ends_in_secret(before, strlen(before)) || str_equal(before, "-hcl");

		if (strpbrk(word, SPACES) && !is_value && !is_option(word, strcspn(word, "=")))
			set_string(item, shown_script(redactor, word));
		else if (cJSON_IsString(item))
			set_string(item, shown_word(redactor, before, word));
		free_secret(before);
		before = word;
	}
}

/* --------------------------------------------------------------------------------- objects and answers */

/* Variables and HTTP headers. */
static void redact_named_values(struct redactor *redactor, cJSON *list)
{
	for (cJSON *item = list->child; item; item = item->next) {
		cJSON *value = cJSON_GetObjectItemCaseSensitive(item, "value");
		const char *name = json_string_at(item, "name");

		if (value)
			redact_settings(redactor, value, name ? name : "", 0);
	}
}

static void redact_secret_labels(struct redactor *redactor, cJSON *labels)
{
	for (cJSON *item = labels->child; item; item = item->next)
		if (item->string && name_ends_in_secret(item->string, strlen(item->string)))
			redact_settings(redactor, item, item->string, 0);
}

/* It has the whole object once more, as it was then. */
static void drop_last_applied(struct redactor *redactor, cJSON *annotations)
{
	static const char key[] = "kubectl.kubernetes.io/last-applied-configuration";
	cJSON *item = cJSON_GetObjectItemCaseSensitive(annotations, key);
	_cleanup_json_secret_ cJSON *object = cJSON_IsString(item) ? cJSON_Parse(item->valuestring) : NULL;

	if (!object)
		return;
	json_set(cJSON_GetObjectItemCaseSensitive(object, "metadata"), "annotations", NULL);
	redact_in_object(redactor, object);
	set_string(item, xstrdup(HIDDEN));
}

void redact_in_object(struct redactor *redactor, cJSON *object)
{
	cJSON_DeleteItemFromObjectCaseSensitive(object, "managedFields");
	for (cJSON *item = object->child; item; item = item->next) {
		const char *key = item->string ? item->string : "";

		if (str_equal(key, "annotations"))
			drop_last_applied(redactor, item);
		if (str_is_one_of(key, free_keys))
			redact_settings(redactor, item, "", 0);
		else if (str_equal(key, "env") || str_equal(key, "httpHeaders"))
			redact_named_values(redactor, item);
		else if (str_equal(key, "command") || str_equal(key, "args"))
			redact_command(redactor, item);
		else if (str_equal(key, "labels"))
			redact_secret_labels(redactor, item);
		else if (str_equal(key, "uid") && cJSON_IsString(item))
			redactor_add_id(redactor, item->valuestring);
		else
			redact_in_object(redactor, item);
	}
}

/* Consul hides its own tokens in DebugConfig, but not what users put into checks, watches, headers and metadata. */
void redact_in_answer(struct redactor *redactor, cJSON *answer)
{
	for (cJSON *item = answer->child; item; item = item->next) {
		if (str_equal(item->string, "DebugConfig") || str_equal(item->string, "Meta"))
			redact_settings(redactor, item, "", 0);
		else
			redact_in_answer(redactor, item);
	}
}
