#include "consul/model/log_groups.h"

#include <string.h>

#include "consul/model/log_patterns.h"
#include "consul/model/redact.h"
#include "util/buf.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"

#define DIGITS  "0123456789"
#define HEX     DIGITS "abcdefABCDEF"
#define LETTERS DIGITS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

#define ENTRY_BYTES ((size_t)2048) /* further lines of an error are left out */
#define GROUPS_MAX  ((size_t)64)   /* of one log */

/* "Again and again": so many lines, and not in one burst. */
#define REPEATS        3
#define REPEATS_OVER_S ((int64_t)20)
/* So many lines push all older ones out of the log that is read. */
#define FLOOD 100
/* The next line is overdue after this time at the earliest, and at the latest. */
#define OVERDUE_MIN_S ((int64_t)10)
#define OVERDUE_MAX_S ((int64_t)150)
/* The leader checks its members once a minute. */
#define RECENT_S ((int64_t)75)

/* ---------------------------------------------------------------------------------------------- lines */

/* Behind the level, which follows Consul's own time; NULL: the line is no warning or error in the text format. */
static const char *after_level(const char *line)
{
	static const char *const levels[] = { "[WARN]", "[ERROR]", "[ERR]" };
	const char *bracket = line + strcspn(line, "[\n");

	for (size_t i = 0; i < ARRAY_SIZE(levels); i++)
		if (str_starts_with(bracket, levels[i]))
			return bracket + strlen(levels[i]);
	return NULL;
}

/* Consul marks the further lines of an error, and writes a tab there as two characters. */
static const char *after_marks(const char *line)
{
	line += strspn(line, " \t|");
	if (str_starts_with(line, "\\t"))
		line += strlen("\\t");
	return line + strspn(line, " \t*");
}

/* Older versions of Consul indent every line; an entry still begins with its time and level. */
static bool continues_entry(const char *line)
{
	const char *time = line + strspn(line, " ");
	bool has_time = strspn(time, DIGITS) == 4 && time[strspn(time, DIGITS "-/:.+TZ ")] == '[';

	return strchr(" \t\"\n", *line) && !has_time;
}

char *log_unfold(const char *text)
{
	struct buf out = BUF_INIT(strlen(text) + 2);
	size_t entry_at = SIZE_MAX; /* of the warning or error that a line may continue */

	while (*text) {
		size_t length = strcspn(text, "\n"), time_length = strcspn(text, " \n");
		const char *line = text + time_length + (text[time_length] == ' ');

		if (entry_at != SIZE_MAX && continues_entry(line)) {
			const char *part = after_marks(line);
			int part_length = (int)(text + length - part);

			if (part_length > 0 && out.len - entry_at < ENTRY_BYTES)
				buf_addf(&out, " %.*s", part_length, part);
		} else {
			entry_at = after_level(line) ? out.len : SIZE_MAX;
			buf_addf(&out, "%s%.*s", out.len > 0 ? "\n" : "", (int)length, text);
		}
		text += length + (text[length] == '\n');
	}
	return buf_detach(&out);
}

/* As the text format has them: "module: message: key=value". */
static char *words_of_json(const char *line)
{
	_cleanup_json_ cJSON *json = cJSON_Parse(line);
	const char *level = json_string_at(json, "@level"), *message = json_string_at(json, "@message");
	const char *module = json_string_at(json, "@module");
	_cleanup_strv_ struct strv parts = STRV_INIT;

	if (!message || (!str_equal(level, "warn") && !str_equal(level, "error")))
		return NULL;
	strv_addf(&parts, "%s%s%s:", module ? module : "", module ? ": " : "", message);
	JSON_FOR_EACH (item, json) {
		_cleanup_free_ char *value = item->string && item->string[0] != '@' ? json_text(item) : NULL;

		if (value)
			strv_addf(&parts, "%s=%s", item->string, value);
	}
	return strv_join(&parts, " ", " ");
}

char *log_line_words(const char *line)
{
	const char *words = after_level(line);

	if (line[0] == '{')
		return words_of_json(line);
	if (str_starts_with(line, "panic: ") || str_starts_with(line, "==> Error"))
		words = line;
	return words ? str_one_line(words, strlen(words)) : NULL;
}

/* A word with a digit; or one of hexadecimal letters that is part of an id or of an IPv6 address. */
static bool is_number(const char *word, size_t length, bool follows_number)
{
	bool is_hex = strspn(word, HEX) == length;

	return strcspn(word, DIGITS) < length || (is_hex && (follows_number || length >= 8));
}

char *log_words_pattern(const char *words)
{
	char *pattern = xcalloc(strlen(words) + 1, 1), *end = pattern;
	char *number_end = NULL; /* in pattern, if only separators have followed */

	while (*words) {
		size_t length = strspn(words, LETTERS);

		if (length == 0) {
			number_end = strchr(".:-", *words) ? number_end : NULL;
			*end++ = *words++;
			continue;
		}
		if (!is_number(words, length, number_end != NULL)) {
			end = (char *)memcpy(end, words, length) + length;
			number_end = NULL;
		} else if (number_end) {
			end = number_end;
		} else {
			*end++ = '#';
			number_end = end;
		}
		words += length;
	}
	*end = '\0';
	return pattern;
}

bool log_words_name(const char *words, const char *name)
{
	for (const char *at = words; !str_is_empty(name) && (at = strstr(at, name)); at++)
		if ((at == words || !strchr(LETTERS ".-", at[-1])) && strspn(at + strlen(name), LETTERS "-") == 0)
			return true;
	return false;
}

/* -------------------------------------------------------------------------------------------- meaning */

/* A request that fails is no error of the server, nor is a health check. Both may quote any words. */
static bool is_about_client(const char *words)
{
	return str_starts_with(words, "agent.http: ") || str_starts_with(words, "agent: Check ") ||
	       str_starts_with(words, "agent.checks: ") || strstr(words, "http: TLS handshake error");
}

/* The line is about a connection from an address that is no agent's, as that of a metrics scraper. */
static bool is_about_stranger(const char *words, const struct strv *agents)
{
	const char *from = strstr(words, "from=");

	if (!from || !agents)
		return false;
	for (size_t i = 0; i < agents->count; i++)
		if (log_words_name(from, agents->items[i]))
			return false;
	return true;
}

static enum log_meaning meaning_of(const char *words, const struct log_pattern *sign, const struct strv *agents)
{
	if (sign && (sign->meaning == LOG_ROUTINE || (sign->meaning == LOG_CONSEQUENCE && is_about_client(words))))
		return LOG_ROUTINE;
	if (is_about_client(words) || ((!sign || sign->meaning == LOG_OF_CLIENT) && is_about_stranger(words, agents)))
		return LOG_OF_CLIENT;
	return sign && sign->meaning == LOG_CONSEQUENCE ? LOG_CONSEQUENCE : LOG_FAULT;
}

/* ------------------------------------------------------------------------------------------- counting */

static void count_at(struct log_times *times, int64_t at)
{
	if (times->count++ == 0)
		times->first_at = at;
	else if (at - times->last_at > times->longest_gap_s)
		times->longest_gap_s = at - times->last_at;
	times->last_at = at;
}

/* Takes words. NULL: there are too many groups. Clients, who can make any number of them, get only half. */
static struct log_group *group_of(struct recent_log *log, char *words, enum log_meaning meaning)
{
	_cleanup_free_ char *pattern = log_words_pattern(words);
	struct log_group *group = NULL;

	for (size_t i = 0; !group && i < log->group_count; i++)
		if (log->groups[i].meaning == meaning && str_equal(log->groups[i].pattern, pattern))
			group = &log->groups[i];
	if (!group && log->group_count < (meaning == LOG_OF_CLIENT ? GROUPS_MAX / 2 : GROUPS_MAX)) {
		group = ARRAY_PUSH(log->groups, log->group_count);
		*group = (struct log_group){ .pattern = TAKE(pattern), .meaning = meaning };
	}
	if (group)
		replace_string(&group->words, words);
	else
		free(words);
	return group;
}

static bool follows_restarts(enum log_error_kind log_error)
{
	return log_error == LOG_ERROR_ELECTION || log_error == LOG_ERROR_GOSSIP || log_error == LOG_ERROR_TLS;
}

static void count_kind(const struct log_pattern *sign, const char *words, int64_t at, int64_t settled_at,
                       struct recent_log *log)
{
	struct log_error_count *kind = sign ? &log->of[sign->log_error] : NULL;

	if (!kind || sign->log_error == LOG_ERROR_NONE || (follows_restarts(sign->log_error) && at <= settled_at))
		return;
	if (kind->count++ == 0)
		kind->first_at = at;
	kind->last_at = at;
	kind->sign = sign;
	replace_string(&kind->words, xstrdup(words));
}

static void read_line(const char *line, int64_t at, int64_t settled_at, const struct strv *agents,
                      struct recent_log *log)
{
	char *words = log_line_words(line);
	const struct log_pattern *sign = log_pattern_of(words ? words : line);
	enum log_meaning meaning = words ? meaning_of(words, sign, agents) : LOG_ROUTINE;
	struct log_group *group;

	if (meaning == LOG_FAULT || (!words && sign && sign->log_error == LOG_ERROR_ELECTION))
		count_kind(sign, words ? words : line, at, settled_at, log);
	if (meaning == LOG_ROUTINE) {
		free(words);
		return;
	}
	group = group_of(log, words, meaning);
	if (!group)
		return;
	group->sign = meaning == LOG_FAULT ? sign : NULL;
	count_at(&group->all, at);
	if (at > settled_at)
		count_at(&group->settled, at);
}

void recent_log_read(const char *text, int64_t settled_at, const struct strv *agents, struct recent_log *ret_log)
{
	_cleanup_free_ char *lines = log_unfold(text);

	for (char *line = lines, *next; line; line = next) {
		char *rest;
		int64_t at;

		next = strchr(line, '\n');
		if (next)
			*next++ = '\0';
		rest = strchr(line, ' ');
		if (!rest)
			continue;
		*rest++ = '\0';
		if (clock_parse_rfc3339(line, &at) == 0)
			read_line(rest, at, settled_at, agents, ret_log);
	}
	for (size_t i = 0; i < ret_log->group_count; i++)
		replace_string(&ret_log->groups[i].words, redact_quote(ret_log->groups[i].words));
	for (size_t i = 0; i < LOG_ERROR_KINDS; i++)
		if (ret_log->of[i].words)
			replace_string(&ret_log->of[i].words, redact_quote(ret_log->of[i].words));
	ret_log->known = true;
}

/* Consul doubles the time between some tries. */
static bool is_overdue(const struct log_times *times, int64_t now_s)
{
	int64_t silent_s = now_s - times->last_at;

	return silent_s > OVERDUE_MAX_S || silent_s > OVERDUE_MIN_S + 2 * times->longest_gap_s;
}

bool log_group_goes_on(const struct log_group *group, int64_t now_s)
{
	const struct log_times *times = &group->settled;
	bool lasts = times->last_at - times->first_at >= REPEATS_OVER_S || times->count >= FLOOD;

	return times->count >= REPEATS && lasts && !is_overdue(times, now_s);
}

bool log_group_is_recent(const struct log_group *group, int64_t now_s)
{
	bool has_cause = group->sign && group->sign->cause;

	return (group->all.count > 1 || group->settled.count > 0 || has_cause) &&
	       (now_s - group->all.last_at <= RECENT_S || !is_overdue(&group->all, now_s));
}
