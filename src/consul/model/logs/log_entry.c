#include "consul/model/logs/log_entry.h"

#include "util/clock.h"
#include "util/str.h"

#define WORD_BYTES_MAX 253

/* A log store that quotes an entry either escapes or doubles its quotation marks. */
static const char *skip_quotes(const char *text)
{
	while (*text == '"' || *text == '\\')
		text++;
	return text;
}

/* Returns the text after the word, or NULL. For short words, this loop is much faster than musl's string functions. */
static const char *skip_word(const char *text, const char *word)
{
	while (*word)
		if (*text++ != *word++)
			return NULL;
	return text;
}

const char *log_find_value(const char *text, const char *key)
{
	for (const char *at = text; (at = strchr(at, *key)); at++) {
		const bool is_key = at == text || at[-1] == '"' || at[-1] == ' ' || at[-1] == '{' || at[-1] == ',';
		const char *end = is_key ? skip_word(at, key) : NULL, *sign;

		if (!end)
			continue;
		if (*end == '=' || skip_word(end, "\\u003d")) /* Some JSON encoders escape the equals sign. */
			return skip_quotes(end + (*end == '=' ? 1 : strlen("\\u003d")));
		sign = skip_quotes(end);
		sign += sign > end && *sign == ' ';
		if (sign > end && (*sign == ':' || *sign == '='))
			return skip_quotes(sign + 1 + (sign[1] == ' ' || sign[1] == '>'));
	}
	return "";
}

char *log_copy_word(const char *text)
{
	const size_t length = strcspn(text, " \t\r\"'\\,;|<(){}");

	return length > 0 && length <= WORD_BYTES_MAX ? xstrndup(text, length) : NULL;
}

/* Returns the text after the first level, such as "[INFO]", or NULL. */
static const char *find_level(const char *line, const char **ret_bracket)
{
	static const char *const levels[] = { "INFO]", "WARN]", "ERROR]", "DEBUG]", "TRACE]" };

	for (const char *end; (*ret_bracket = line = strchr(line, '[')); line++)
		ARRAY_FOR_EACH (level, levels, ARRAY_SIZE(levels))
			if ((end = skip_word(line + 1, *level)))
				return end;
	return NULL;
}

static bool parse_text(const char *line, struct log_entry *entry)
{
	const char *bracket, *module = find_level(line, &bracket), *space;
	ptrdiff_t width = sizeof("2024-05-01T10:00:00.000Z");

	while (module && *module == ' ')
		module++;
	space = module && skip_word(module, "agent") ? strchr(module, ' ') : NULL;
	if (!space || space[-1] != ':')
		return false;
	*entry = (struct log_entry){ .start = bracket, .module = module, .message = space + 1 };
	entry->is_problem = bracket[1] == 'W' || bracket[1] == 'E';
	if (bracket - line >= width && bracket[-2] != 'Z')
		width = sizeof("2024-05-01T10:00:00.000+0200");
	if (bracket - line >= width && clock_scan_ms(bracket - width, &entry->at_ms))
		entry->start -= width;
	return true;
}

/* Consul sorts its keys. A log store can reorder them, or put its own "@timestamp" first. */
static const char *find_next_value(const char *line, const char *previous, const char *key)
{
	const char *value = log_find_value(previous, key);

	return *value ? value : log_find_value(line, key);
}

static bool parse_json(const char *line, struct log_entry *entry)
{
	const char *level = log_find_value(line, "@level");

	if (!*level)
		return false;
	*entry = (struct log_entry){ .is_json = true, .is_problem = *level == 'w' || *level == 'e' };
	entry->start = str_last(line, (size_t)(level - line), '@');
	entry->message = find_next_value(line, level, "@message");
	entry->module = find_next_value(line, entry->message, "@module");
	if (!clock_scan_ms(find_next_value(line, entry->module, "@timestamp"), &entry->at_ms))
		entry->at_ms = 0;
	return *entry->message && skip_word(entry->module, "agent");
}

/* An entry can quote another entry, for example in the output of a health check. The outer entry starts first. */
bool log_entry_parse(const char *line, struct log_entry *ret)
{
	struct log_entry json;

	if (skip_word(line, "{\"@level") || !parse_text(line, ret))
		return parse_json(line, ret);
	if (memchr(line, '@', (size_t)(ret->start - line)) && parse_json(line, &json))
		*ret = json;
	return true;
}

bool log_has_several_entries(const char *line)
{
	struct log_entry first, next;

	if (!log_entry_parse(line, &first))
		return false;
	for (const char *rest = first.message; log_entry_parse(rest, &next); rest = next.message)
		if (next.at_ms != first.at_ms && next.at_ms != 0)
			return true;
	return false;
}

bool log_entry_is_of_wan(const struct log_entry *entry)
{
	return str_starts_with(entry->module, "agent.server.serf.wan") ||
	       str_starts_with(entry->module, "agent.server.memberlist.wan");
}
