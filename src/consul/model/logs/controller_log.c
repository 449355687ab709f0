#include "consul/model/logs/controller_log.h"

#include "consul/model/logs/log_lines.h"
#include "consul/model/redact.h"
#include "util/clock.h"

/*
 * A log line is ignored if its last occurrence is older than this. By default, catalog sync writes to Consul every 30
 * seconds, and an ongoing conflict between two syncs is logged again each time. The limit covers three of those
 * intervals.
 */
#define RECENT_S     ((int64_t)90)
#define REPEATS_MIN  3
#define ERRORS_MIN   6
#define BURST_S      ((int64_t)2)
#define DISTINCT_MAX ((size_t)200)

struct tally {
	char *key;
	char *words;
	int64_t count;
	int64_t last_at;
};

struct tallies {
	struct tally *items;
	size_t count;
};

/*
 * Counts one occurrence of a log line. A line with the same key is not counted again for BURST_S seconds, because
 * several layers of a program often log the same failure.
 */
static void count_line(struct tallies *tallies, const char *key, const char *words, int64_t at)
{
	struct tally *found = NULL;

	ARRAY_FOR_EACH (tally, tallies->items, tallies->count)
		if (str_equal(tally->key, key))
			found = tally;
	if (!found && tallies->count < DISTINCT_MAX) {
		found = ARRAY_PUSH(tallies->items, tallies->count);
		found->key = xstrdup(key);
	}
	if (!found || (found->count > 0 && at - found->last_at < BURST_S))
		return;
	replace_string(&found->words, xstrdup(words));
	found->count++;
	found->last_at = at;
}

static void tallies_release(struct tallies *tallies)
{
	ARRAY_FOR_EACH (tally, tallies->items, tallies->count) {
		free(tally->key);
		free(tally->words);
	}
	free(tallies->items);
	*tallies = (struct tallies){ 0 };
}

/* Stores the most frequent line that is still repeating in ret_line, and releases the tallies. */
static void take_most_frequent(struct tallies *tallies, int64_t minimum, int64_t now_s, struct repeated_line *ret_line)
{
	ARRAY_FOR_EACH (tally, tallies->items, tallies->count) {
		if (tally->count >= minimum && tally->count > ret_line->count && now_s - tally->last_at <= RECENT_S) {
			replace_string(&ret_line->words, redact_quote(tally->words));
			ret_line->count = tally->count;
			ret_line->last_at = tally->last_at;
		}
	}
	tallies_release(tallies);
}

/* Skips the controller's own timestamp, which is the first word of a line in the text formats. */
static const char *without_time(const char *line)
{
	const char *rest = line + strcspn(line, " \t");

	return strspn(line, "0123456789") >= 4 && *rest ? rest + strspn(rest, " \t") : line;
}

/*
 * Returns the key under which repetitions of a log line about a removal are counted, as a new string. The key is the
 * line without its JSON field "@timestamp", which differs in every repetition.
 */
static char *removal_key(const char *words)
{
	const char *field = strstr(words, "\"@timestamp\":\""), *end = field ? strchr(field, ',') : NULL;

	return end ? xasprintf("%.*s%s", (int)(field - words), words, end + 1) : xstrdup(words);
}

static bool is_rejection(const char *words)
{
	static const char *const signs[] = {
		"ACL not found", "Permission denied", "PermissionDenied", "x509: ", "tls: ", "is forbidden: ", NULL
	};

	/* "TLS handshake error from" is about an incoming connection, so it does not show a problem with Consul. */
	return str_has_any(words, signs) && !strstr(words, "TLS handshake error from");
}

/*
 * Returns true if the line reports an error. In the klog format, an error line starts with "E" and the date, as in
 * "E0612". Kubernetes update conflicts ("has been modified") are ignored, because a retry resolves them.
 */
static bool is_error(const char *words)
{
	static const char *const levels[] = {
		"[ERROR]", "ERROR\t", "ERROR ", "\"level\":\"error\"", "\"@level\":\"error\"", NULL
	};

	return (str_has_any(words, levels) || (words[0] == 'E' && strspn(words + 1, "0123456789") == 4)) &&
	       !strstr(words, "has been modified");
}

/*
 * A controller tries to log in until the chart's ACL job has created the auth method. The errors before this line of
 * consul-server-connection-manager have ended.
 */
static bool is_login(const char *words)
{
	return strstr(words, "ACL auth method login succeeded") != NULL;
}

static bool is_removal(const char *words)
{
	return str_has_any_nocase(words, WORDS("deregistering", "removing", "for delete")) &&
	       !str_has_any_nocase(words, WORDS("error"));
}

void controller_log_read(const char *text, int64_t now_s, struct controller_log *ret_log)
{
	struct tallies rejections = { 0 }, errors = { 0 }, removals = { 0 };

	while (*text) {
		_cleanup_free_ char *line = str_next_line(&text), *stamp = xstrndup(line, strcspn(line, " ")),
		                    *key = NULL;
		const char *words = without_time(without_time(line));
		int64_t at;

		if (clock_parse_rfc3339(stamp, &at) < 0)
			continue;
		if (is_login(words)) {
			tallies_release(&rejections);
			tallies_release(&errors);
		} else if (is_rejection(words)) {
			key = log_words_pattern(words);
			count_line(&rejections, key, words, at);
		} else if (is_error(words)) {
			key = log_words_pattern(words);
			count_line(&errors, key, words, at);
		} else if (is_removal(words)) {
			key = removal_key(words);
			count_line(&removals, key, words, at);
		}
	}
	take_most_frequent(&rejections, REPEATS_MIN, now_s, &ret_log->rejection);
	take_most_frequent(&errors, ERRORS_MIN, now_s, &ret_log->error);
	take_most_frequent(&removals, REPEATS_MIN, now_s, &ret_log->removal);
	ret_log->known = true;
}

void controller_log_release(struct controller_log *log)
{
	free(log->rejection.words);
	free(log->error.words);
	free(log->removal.words);
	*log = (struct controller_log){ 0 };
}
