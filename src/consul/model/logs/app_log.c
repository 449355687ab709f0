#include "consul/model/logs/app_log.h"

#include "consul/model/logs/container_log.h"
#include "consul/model/logs/log_lines.h"
#include "util/clock.h"

/* Lines within this time after an error, such as a stack trace, do not show that the application has continued. */
#define SAME_EVENT_S ((int64_t)2)
/* An error after a longer pause than this begins a new streak. */
#define STREAK_PAUSE_S ((int64_t)150)

/* The first matching row decides. Older versions of Consul also use status 500 for mistakes of the client. */
static const struct {
	enum app_line_kind kind;
	const char *const *phrases;
} kinds[] = {
	{ APP_LINE_PLAIN, WORDS("context canceled") },
	{ APP_LINE_MISSING,
	  WORDS("response code: 404", "404 Not Found", "No key exists", "ey not found", "KeyNotFound", "o such key") },
	{ APP_LINE_TOKEN, WORDS("ACL not found", "Permission denied", "lacks permission", "code: 403", "403 Forbidden",
	                        "unable to login", "failed to login", "error logging in", "auth method login failed",
	                        "Error loading token") },
	{ APP_LINE_REGISTRATION, WORDS("Unknown service", "Unknown check", "does not have associated TTL") },
	{ APP_LINE_ERROR, WORDS("too large", "No path to datacenter", "invalid session") },
	{ APP_LINE_SERVER,
	  WORDS("response code: 5", "Internal Server Error", "No cluster leader", "ACL support disabled") },
	{ APP_LINE_ADDRESS, WORDS("request to an HTTPS server", "response to HTTPS client") },
	{ APP_LINE_TLS, WORDS("x509: ", "error: tls: ", "provide a certificate", "PKIX", "certificate verify failed",
	                      "Error loading CA") },
	{ APP_LINE_LOOKUP, WORDS("no such host", ": lookup ", "NXDOMAIN", "UnknownHost", "ENOTFOUND", "bad address",
	                         "not resolve", "service not known", "can't find", "server misbehaving") },
	{ APP_LINE_ADDRESS, WORDS("onnection refused", "ECONNREFUSED") },
	{ APP_LINE_TIMEOUT, WORDS("i/o timeout", "onnect timed out", "onnection timed out", "o route to host") },
	{ APP_LINE_ERROR, WORDS("Unexpected response code") },
};

static bool find_kind(const char *text, enum app_line_kind *ret_kind)
{
	ARRAY_FOR_EACH (row, kinds, ARRAY_SIZE(kinds)) {
		if (!str_has_any(text, row->phrases))
			continue;
		*ret_kind = row->kind;
		return true;
	}
	return false;
}

/* Classifies a line of the application, and returns whether the line is about Consul. */
static bool classify_own(const struct app_log_source *source, const char *text, struct app_line *line)
{
	const bool is_known = find_kind(text, &line->kind);
	const bool is_of_consul =
	    str_starts_with(source->logger, "consul-connect-inject-init") ||
	    (line->kind == APP_LINE_LOOKUP && strstr(text, ".service.") && strstr(text, ".consul"));
	const struct fact is_about = is_of_consul ? fact_of(true) : app_line_is_about_consul(source, text);
	const bool is_relevant = !fact_is_no(is_about);

	if (!is_known && (is_relevant || source->host) &&
	    str_has_any_nocase(text, WORDS("lock lost", "lost lock", "lost the lock", "leadership lost"))) {
		line->kind = APP_LINE_LOCK_LOST;
		return true;
	}
	line->is_of_consul = fact_is_yes(is_about);
	line->is_vague = !is_known || !line->is_of_consul;
	/* nslookup prints "can't find" for each search domain, even if a later attempt succeeds. */
	line->is_vague |= strstr(text, "can't find") && !str_has_any(text, WORDS("consul:", "consul.:"));
	if (!is_relevant && !(source->has_nameservers && line->kind == APP_LINE_LOOKUP)) {
		line->kind = APP_LINE_PLAIN;
		return false;
	}
	if (!is_known && container_line_is_error(text))
		line->kind = APP_LINE_ERROR;
	else if (!is_known && str_has_any_nocase(text, WORDS("success", "registered", "connected to")) &&
	         !str_has_any_nocase(text, WORDS("unsuccess", "not ", "fail", "false")))
		line->kind = APP_LINE_SUCCESS;
	return true;
}

static bool is_from(const char *text, const char *address)
{
	for (const char *at = text; (at = strstr(at, address)); at++) {
		const char after = at[strlen(address)];

		if (at > text && strchr("=\" [", at[-1]) && (after == ':' || after == ']'))
			return true;
	}
	return false;
}

bool app_log_is_probe(const char *url)
{
	return str_has_any(
	    url, WORDS("/v1/status/", "/v1/agent/monitor", "/v1/agent/checks", "/v1/agent/members", "/v1/agent/self"));
}

static bool read_failure(const char *text, struct failed_request *request)
{
	_cleanup_free_ char *words = log_line_words(text);

	if (words)
		failed_request_read(words, request);
	return request->failure != REQUEST_NONE && request->failure != REQUEST_ABSENT;
}

bool app_log_is_failed_request(const char *text)
{
	_cleanup_(failed_request_release) struct failed_request request = { 0 };

	return read_failure(text, &request);
}

/* Classifies a line of an agent. Returns the text to quote as a new string, or NULL if the line is irrelevant. */
static char *classify_of_agent(const struct app_log_source *source, const char *text, struct app_line *line)
{
	_cleanup_(failed_request_release) struct failed_request request = { 0 };
	const char *handshake = strstr(text, "TLS handshake error from");

	if (source->accessor ? !strstr(text, source->accessor) : !source->is_watched && !is_from(text, source->sender))
		return NULL;
	line->is_vague = source->accessor;
	if (handshake)
		return find_kind(text, &line->kind) ? xstrdup(handshake) : NULL;
	if (!read_failure(text, &request) ||
	    (str_equal(source->sender, "127.0.0.1") && app_log_is_probe(request.target)))
		return NULL;
	/* The request has reached the agent, so a connection error is about a connection that the agent opened. */
	if (!find_kind(request.error, &line->kind) || line->kind == APP_LINE_ADDRESS ||
	    line->kind == APP_LINE_TIMEOUT || line->kind == APP_LINE_TLS || line->kind == APP_LINE_LOOKUP)
		line->kind = request.failure == REQUEST_MALFORMED ? APP_LINE_ERROR : APP_LINE_SERVER;
	if (line->kind == APP_LINE_PLAIN || line->kind == APP_LINE_MISSING)
		return NULL;
	return xasprintf("%s: %s", request.target, request.error);
}

/* Returns the text between `start` and the next character of `ends` as a new string, or NULL. */
static char *part_after(const char *text, const char *start, const char *ends)
{
	const char *at = text ? strstr(text, start) : NULL;

	if (!at)
		return NULL;
	at += strlen(start);
	at += *at == '\\';
	at += *at == '"';
	return xstrndup(at, strcspn(at, ends));
}

static void set_words(struct redactor *redactor, const char *text, struct app_line *line)
{
	_cleanup_secret_ char *hidden = redact_in_text(redactor, text);
	const char *permission = strstr(hidden, "lacks permission '");

	line->words = redact_quote(hidden);
	line->accessor = part_after(text, "AccessorID '", "'");
	line->access = part_after(permission, ":", "'");
	line->resource = line->access ? part_after(permission, "'", ":") : NULL;
	line->segment = part_after(permission, "' on ", "\\\"");
}

/* Within one second, the lines of agents come first, because an agent logs an error before it responds. */
static void insert(struct app_log *log, struct app_line line)
{
	size_t index = log->count;

	*ARRAY_PUSH(log->lines, log->count) = line;
	for (; index > 0 && log->lines[index - 1].at + line.is_of_agent > line.at; index--)
		log->lines[index] = log->lines[index - 1];
	log->lines[index] = line;
}

static void add_to_streak(struct log_times *streak, int64_t at)
{
	if (at - streak->last_at > STREAK_PAUSE_S)
		*streak = (struct log_times){ 0 };
	log_times_add(streak, at);
}

/* The errors of a second container are counted only if those of the first have not repeated, or are older. */
static void add_other_error(struct app_other_errors *others, const struct app_log_source *source,
                            struct redactor *redactor, const char *text, int64_t at)
{
	_cleanup_secret_ char *hidden = NULL;
	enum app_line_kind kind;

	if (app_line_names_other_host(source, text))
		return;
	if (!str_equal(others->logger, source->logger)) {
		if (others->times.bursts > 1 && at - others->times.last_at <= STREAK_PAUSE_S)
			return;
		others->times = (struct log_times){ 0 };
		replace_string(&others->logger, xstrdup(source->logger));
	}
	hidden = redact_in_text(redactor, text);
	replace_string(&others->words, redact_quote(hidden));
	others->is_known = find_kind(text, &kind);
	add_to_streak(&others->times, at);
}

void app_log_add(struct app_log *log, const struct app_log_source *source, struct redactor *redactor, const char *text)
{
	while (*text) {
		_cleanup_secret_ char *whole = str_next_line(&text), *stamp = xstrndup(whole, strcspn(whole, " "));
		_cleanup_secret_ char *words = NULL;
		const char *rest = whole + strlen(stamp) + strspn(whole + strlen(stamp), " ");
		struct app_line line = { .is_of_agent = source->sender != NULL, .is_proof = source->is_proof };

		/* Shell traces, which start with "+", may contain passwords. */
		if (!*rest || *rest == '+' || clock_parse_rfc3339(stamp, &line.at) < 0)
			continue;
		if (source->sender)
			words = classify_of_agent(source, rest, &line);
		else if (classify_own(source, rest, &line))
			words = xstrdup(rest);
		if (words) {
			set_words(redactor, words, &line);
		} else if (line.is_of_agent) {
			continue;
		} else if (container_line_is_error(rest)) {
			add_other_error(&log->others, source, redactor, rest, line.at);
			continue;
		}
		line.logger = xstrdup(source->logger);
		insert(log, line);
	}
}

struct app_error app_log_error(const struct app_log *log, enum app_line_kind kind, int64_t now_s)
{
	struct app_error error = { .is_current = fact_unknown("the log does not show a recovery") };
	bool has_continued = false, has_succeeded = false, has_returned = false, is_proven = false;
	struct log_times times = { 0 };

	ARRAY_FOR_EACH (line, log->lines, log->count) {
		if (line->kind == kind) {
			error.line = line;
			error.has_gone_on = times.count > 0;
			is_proven |= line->is_proof;
			error.is_confirmed |= line->is_of_agent;
			has_returned |= has_continued;
			has_continued = has_succeeded = false;
			log_times_add(&times, line->at);
			add_to_streak(&error.streak, line->at);
		} else if (error.line && (error.line->is_of_agent || str_equal(line->logger, error.line->logger))) {
			const bool is_harmless = line->kind == APP_LINE_PLAIN || line->kind == APP_LINE_MISSING;

			error.has_gone_on = true;
			has_succeeded |= line->kind == APP_LINE_SUCCESS;
			has_continued |= has_succeeded || (is_harmless && line->at > error.line->at + SAME_EVENT_S);
		}
	}
	error.is_last_word = !has_continued;
	error.was_retried = times.bursts > 1;
	error.is_recurring = log_times_go_on(&times, now_s);
	error.is_overdue = log_times_are_over(&times, now_s);
	if (!error.line || (has_succeeded && !has_returned) ||
	    (has_continued && error.was_retried && log_times_are_over(&times, now_s)))
		error.is_current = fact_of(false);
	else if (error.is_recurring && (!has_continued || has_returned) && !error.line->is_vague)
		error.is_current = fact_of(true);
	if (is_proven)
		error.is_current = fact_of(true);
	return error;
}

const struct app_other_errors *app_log_other_errors(const struct app_log *log, int64_t now_s)
{
	const struct log_times *times = &log->others.times;

	return times->bursts > 1 && !log_times_are_over(times, now_s) ? &log->others : NULL;
}

int64_t app_log_last_pause(const struct app_log *log)
{
	struct log_times times = { 0 };

	ARRAY_FOR_EACH (line, log->lines, log->count)
		if (!line->is_of_agent)
			log_times_add(&times, line->at);
	return log->others.times.last_at > times.last_at ? log->others.times.last_gap_s : times.last_gap_s;
}

void app_log_release(struct app_log *log)
{
	ARRAY_FOR_EACH (line, log->lines, log->count) {
		free(line->words);
		free(line->logger);
		free(line->accessor);
		free(line->resource);
		free(line->access);
		free(line->segment);
	}
	free(log->lines);
	free(log->others.words);
	free(log->others.logger);
	*log = (struct app_log){ 0 };
}
