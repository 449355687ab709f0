#include "consul/model/logs/log_groups.h"

#include <string.h>

#include "consul/model/logs/log_lines.h"
#include "consul/model/logs/log_patterns.h"
#include "consul/model/redact.h"
#include "util/clock.h"
#include "util/mem.h"

#define GROUPS_MAX  ((size_t)64) /* The maximum number of groups in one log. */
#define SENDERS_MAX ((size_t)8)  /* The maximum number of source addresses in one group. */

/*
 * A burst is a log line together with the repetitions that follow it in less than BURST_S seconds. An error is
 * considered recurring if it has at least REPEATS bursts that span at least REPEATS_OVER_S seconds.
 */
#define BURST_S        ((int64_t)2)
#define REPEATS        3
#define REPEATS_OVER_S ((int64_t)20)
/*
 * An error with this many lines is considered recurring even if the lines span only a short time. The plugin reads only
 * the end of the log, so a flood of lines can hide how long ago the error began.
 */
#define FLOOD 100
/*
 * An error is considered to have stopped if its next log line is overdue. The time to wait for that line depends on the
 * earlier pauses between the lines, and is kept within these limits.
 */
#define OVERDUE_MIN_S ((int64_t)10)
#define OVERDUE_MAX_S ((int64_t)150)
/*
 * A line is considered recent for this long. This is more than a minute, because the leader checks its members only
 * once a minute, so an ongoing error may be logged no more often than that.
 */
#define RECENT_S ((int64_t)75)

/* -------------------------------------------------------------------------------------------- meaning */

/*
 * Returns true if the line is about a client's request, connection or health check. Such a line can quote arbitrary
 * text from the client, which could match a known log pattern by accident.
 */
static bool is_about_client(const char *words)
{
	return str_starts_with(words, "agent.http: ") || log_words_are_of_check(words) ||
	       strstr(words, "http: TLS handshake error");
}

/*
 * Returns true if the line is about a connection from an address that belongs to no agent, such as a metrics scraper.
 */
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

/*
 * Returns true for a configuration warning that Consul's auto_config logs again at each reload. Returns false if the
 * line reports a real failure of auto_config.
 */
static bool is_of_reload(const char *line, const char *words)
{
	static const char *const failures[] = { "error", "failed", "expired", "No servers", NULL };

	return str_starts_with(words, "agent.auto_config: ") && !str_has_any_nocase(line, failures);
}

/*
 * Returns true if the line is about the primary datacenter. Such an error is not just a client's problem, because the
 * servers themselves need the primary datacenter.
 */
static bool is_about_primary(const char *words, const struct log_context *context)
{
	_cleanup_free_ char *datacenter = log_words_field(words, "datacenter");

	return datacenter && str_equal(datacenter, context->primary_datacenter);
}

static enum log_meaning meaning_of(const char *words, const struct log_pattern *sign, const struct log_context *context)
{
	if (sign && (sign->meaning == LOG_ROUTINE || (sign->meaning == LOG_CONSEQUENCE && is_about_client(words))))
		return LOG_ROUTINE;
	if (log_pattern_stops_clients(sign))
		return LOG_FAULT;
	if (is_about_client(words) ||
	    ((!sign || sign->may_be_of_stranger) && is_about_stranger(words, context->agents)))
		return LOG_OF_CLIENT;
	if (sign && sign->meaning == LOG_OF_CLIENT && !is_about_primary(words, context))
		return LOG_OF_CLIENT;
	return sign && sign->meaning == LOG_CONSEQUENCE ? LOG_CONSEQUENCE : LOG_FAULT;
}

/* ------------------------------------------------------------------------------------------- counting */

void log_times_add(struct log_times *times, int64_t at)
{
	const int64_t gap_s = times->count > 0 ? at - times->burst_at : 0;

	times->last_at = at;
	if (times->count++ == 0)
		times->first_at = at;
	else if (gap_s < BURST_S)
		return;
	times->bursts++;
	times->burst_at = at;
	times->last_gap_s = gap_s;
	if (gap_s > times->longest_gap_s) {
		times->second_gap_s = times->longest_gap_s;
		times->longest_gap_s = gap_s;
	} else if (gap_s > times->second_gap_s) {
		times->second_gap_s = gap_s;
	}
}

void log_times_merge(struct log_times *sum, const struct log_times *times)
{
	if (times->count == 0)
		return;
	if (sum->count == 0 || times->first_at < sum->first_at)
		sum->first_at = times->first_at;
	if (times->last_at > sum->last_at)
		sum->last_at = times->last_at;
	sum->count += times->count;
	sum->bursts += times->bursts;
	sum->last_gap_s = (sum->last_at - sum->first_at) / sum->bursts;
}

/*
 * Returns the key by which the line is grouped, as a new string. Health checks that fail in the same way form one
 * group, regardless of their names.
 */
static char *pattern_of(const char *words)
{
	const char *check = log_words_are_of_check(words) ? strstr(words, " check=") : NULL;
	_cleanup_(failed_request_release) struct failed_request request = { 0 };

	if (check)
		return xstrndup(words, (size_t)(check - words));
	failed_request_read(words, &request);
	return request.endpoint ? xasprintf("%s: %s", request.endpoint, request.error_pattern)
	                        : log_words_pattern(words);
}

/*
 * Records the source address of the group's last line. If the list is full, the least recently seen address is
 * replaced.
 */
static void count_sender(struct log_group *group, int64_t at, int64_t settled_at)
{
	char *address = log_words_sender(group->words);
	struct log_sender *same = NULL, *oldest = group->senders;

	if (!address)
		return;
	ARRAY_FOR_EACH (sender, group->senders, group->sender_count) {
		same = str_equal(sender->address, address) ? sender : same;
		oldest = sender->last_at < oldest->last_at ? sender : oldest;
	}
	if (!same) {
		same = group->sender_count < SENDERS_MAX ? ARRAY_PUSH(group->senders, group->sender_count) : oldest;
		same->all = same->settled = (struct log_times){ 0 };
	}
	replace_string(&same->address, address);
	same->last_at = at;
	log_times_add(&same->all, at);
	if (at > settled_at)
		log_times_add(&same->settled, at);
}

static void group_release(struct log_group *group)
{
	free(group->pattern);
	free(group->words);
	failed_request_release(&group->request);
	for (size_t i = 0; i < group->sender_count; i++)
		free(group->senders[i].address);
	free(group->senders);
}

/* Frees one slot by removing the least recently seen group of client errors. */
static void drop_oldest_of_clients(struct recent_log *log)
{
	struct log_group *oldest = NULL;

	ARRAY_FOR_EACH (group, log->groups, log->group_count)
		if (group->meaning == LOG_OF_CLIENT && (!oldest || group->all.last_at < oldest->all.last_at))
			oldest = group;
	if (!oldest)
		return;
	group_release(oldest);
	*oldest = log->groups[--log->group_count];
}

/*
 * Returns the group for a line, creating it if necessary. Takes ownership of words. If the list is full, a group of
 * client errors is removed to make room, because clients can cause any number of such groups. Returns NULL if there is
 * still no room.
 */
static struct log_group *group_of(struct recent_log *log, char *words, enum log_meaning meaning)
{
	_cleanup_free_ char *pattern = pattern_of(words);
	struct log_group *group = NULL;

	for (size_t i = 0; !group && i < log->group_count; i++)
		if (log->groups[i].meaning == meaning && str_equal(log->groups[i].pattern, pattern))
			group = &log->groups[i];
	if (!group && log->group_count == GROUPS_MAX)
		drop_oldest_of_clients(log);
	if (!group && log->group_count < GROUPS_MAX) {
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

struct member_stay *recent_log_stay(const struct recent_log *log, const char *name)
{
	ARRAY_FOR_EACH (stay, log->stays, log->stay_count)
		if (str_equal(stay->name, name))
			return stay;
	return NULL;
}

/* Records a gossip event from a line such as "serf: EventMemberJoin: NAME ADDRESS". */
static void read_member_event(const char *line, int64_t at, struct recent_log *log)
{
	struct log_entry entry;
	const struct log_pattern *sign = log_entry_parse(line, &entry) ? log_event_of(&entry) : NULL;
	_cleanup_free_ char *name = sign ? log_event_subject(sign, &entry) : NULL;
	struct member_stay *stay = recent_log_stay(log, name);

	if (!name || (sign->event != LOG_EVENT_JOINED && sign->event != LOG_EVENT_FAILED))
		return;
	if (!stay) {
		stay = ARRAY_PUSH(log->stays, log->stay_count);
		stay->name = TAKE(name);
	}
	if (sign->event == LOG_EVENT_JOINED) {
		stay->joined_at = at;
		stay->failed_at = 0;
	} else {
		stay->failed_at = at;
		stay->failures++;
	}
}

/* Returns whether the agent causes the lines. Its own success says nothing about a client's mistake. */
static bool is_of_agent(const struct log_group *group)
{
	_cleanup_(failed_request_release) struct failed_request request = { 0 };

	failed_request_read(group->words, &request);
	return group->meaning != LOG_OF_CLIENT || request.failure == REQUEST_AGENT_FAULT;
}

/* Processes a line that is neither a warning nor an error. */
static void read_information(const char *line, int64_t at, int64_t settled_at, struct recent_log *log)
{
	const struct log_pattern *success = log_pattern_find(LOG_ROLE_SUCCESS, line);

	for (size_t i = 0; success && i < log->group_count; i++)
		if (str_has_any(log->groups[i].words, success->resolves) && is_of_agent(&log->groups[i]))
			log->groups[i].has_ended = !log->groups[i].has_returned;
	if (at > settled_at)
		read_member_event(line, at, log);
}

/* Returns the text of a warning, an error or a failed request as a new string, or NULL for other lines. */
static char *words_of(const char *line)
{
	_cleanup_free_ char *words = log_line_words(line), *message = words ? NULL : log_line_message(line);

	return log_pattern_find(LOG_ROLE_REQUEST, message) ? TAKE(message) : TAKE(words);
}

static void read_line(const char *line, int64_t at, const struct log_context *context, struct recent_log *log)
{
	const int64_t settled_at = context->settled_at;
	char *words = words_of(line);
	const struct log_pattern *sign = log_pattern_of(words ? words : line);
	enum log_meaning meaning = words && !is_of_reload(line, words) ? meaning_of(words, sign, context) : LOG_ROUTINE;
	struct log_group *group;

	if (sign && sign->follows_return && at - LOG_RETURN_S <= settled_at)
		meaning = LOG_ROUTINE;
	if (meaning == LOG_FAULT || (!words && sign && sign->log_error == LOG_ERROR_ELECTION))
		count_kind(sign, words ? words : line, at, settled_at, log);
	if (!words)
		read_information(line, at, settled_at, log);
	if (meaning == LOG_ROUTINE) {
		free(words);
		return;
	}
	group = group_of(log, words, meaning);
	if (!group)
		return;
	group->sign = meaning == LOG_FAULT ? sign : NULL;
	group->has_returned |= group->has_ended;
	group->has_ended = false;
	count_sender(group, at, settled_at);
	log_times_add(&group->all, at);
	if (at > settled_at)
		log_times_add(&group->settled, at);
}

/*
 * Records a line that reports a gossip problem with a machine outside Kubernetes. Returns false for any other line.
 * Lines logged up to context->settled_at are not recorded, because a starting server causes the same lines even if the
 * machine is healthy.
 */
static bool read_machine_line(const char *line, int64_t at, const struct log_context *context, struct recent_log *log)
{
	const struct log_pattern *sign = log_pattern_find(LOG_ROLE_MEMBER, line);
	const char *words = sign ? strstr(line, sign->words[0]) : NULL;
	_cleanup_free_ char *name = words ? log_copy_word(words + strlen(sign->words[0])) : NULL, *plain = NULL;
	struct machine_lines *lines = NULL;

	if (!name || !context->machines || !strv_contains(context->machines, name))
		return false;
	if (at <= context->settled_at)
		return true;
	ARRAY_FOR_EACH (known, log->machines, log->machine_count)
		if (known->symptom == sign->symptom && str_equal(known->name, name))
			lines = known;
	if (!lines) {
		lines = ARRAY_PUSH(log->machines, log->machine_count);
		*lines = (struct machine_lines){ .name = xstrdup(name), .symptom = sign->symptom };
	}
	/* In a JSON log, the message ends at the next quotation mark. */
	plain = xstrndup(words, strcspn(words, "\""));
	replace_string(&lines->words, redact_quote(plain));
	log_times_add(&lines->times, at);
	return true;
}

struct peering_lines *recent_log_peering(const struct recent_log *log, const char *id)
{
	ARRAY_FOR_EACH (lines, log->peerings, log->peering_count)
		if (str_equal(lines->id, id))
			return lines;
	return NULL;
}

/* Records a warning or an error about a known peering. Returns false for any other line. */
static bool read_peering_line(const char *line, int64_t at, const struct log_context *context, struct recent_log *log)
{
	_cleanup_free_ char *words = NULL, *id = NULL, *error = NULL;
	struct peering_lines *lines;

	if (!context->peerings || !strstr(line, "peer_id"))
		return false;
	words = log_line_words(line);
	id = words ? log_words_field(words, "peer_id") : NULL;
	if (!id || !strv_contains(context->peerings, id))
		return false;
	lines = recent_log_peering(log, id);
	if (!lines) {
		lines = ARRAY_PUSH(log->peerings, log->peering_count);
		lines->id = TAKE(id);
	}
	error = log_words_field(words, "error");
	replace_string(&lines->error, redact_quote(error ? error : words));
	log_times_add(&lines->times, at);
	return true;
}

/*
 * Makes the group's text safe to print, which may shorten it. For a failed request, the text is first reduced to the
 * request and its error, so that the error survives the shortening.
 */
static void make_fit(struct log_group *group)
{
	struct failed_request *request = &group->request;

	failed_request_read(group->words, request);
	if (!request->endpoint) {
		replace_string(&group->words, redact_quote(group->words));
		return;
	}
	replace_string(&request->endpoint, redact_quote(request->endpoint));
	replace_string(&request->target, redact_quote(request->target));
	replace_string(&request->error, redact_quote(request->error));
	replace_string(&group->words, xasprintf("%s: %s", request->target, request->error));
}

void recent_log_read(const char *text, const struct log_context *context, struct recent_log *ret_log)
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
		if (clock_parse_rfc3339(line, &at) < 0)
			continue;
		if (!read_machine_line(rest, at, context, ret_log) && !read_peering_line(rest, at, context, ret_log))
			read_line(rest, at, context, ret_log);
	}
	for (size_t i = 0; i < ret_log->group_count; i++)
		make_fit(&ret_log->groups[i]);
	for (size_t i = 0; i < LOG_ERROR_KINDS; i++)
		if (ret_log->of[i].words)
			replace_string(&ret_log->of[i].words, redact_quote(ret_log->of[i].words));
	ret_log->known = true;
}

int64_t log_restored_at(const char *text)
{
	_cleanup_strv_ struct strv lines = STRV_INIT;
	int64_t restored_at = 0;

	strv_split(&lines, text, '\n');
	ARRAY_FOR_EACH (line, lines.items, lines.count) {
		struct log_entry entry;
		const struct log_pattern *sign = log_entry_parse(*line, &entry) ? log_event_of(&entry) : NULL;
		int64_t at;

		(*line)[strcspn(*line, " ")] = '\0';
		if (sign && sign->event == LOG_EVENT_RESTORED && clock_parse_rfc3339(*line, &at) == 0)
			restored_at = at;
	}
	return restored_at;
}

void recent_log_release(struct recent_log *log)
{
	for (size_t i = 0; i < LOG_ERROR_KINDS; i++)
		free(log->of[i].words);
	ARRAY_FOR_EACH (group, log->groups, log->group_count)
		group_release(group);
	free(log->groups);
	for (size_t i = 0; i < log->stay_count; i++)
		free(log->stays[i].name);
	free(log->stays);
	ARRAY_FOR_EACH (lines, log->machines, log->machine_count) {
		free(lines->name);
		free(lines->words);
	}
	free(log->machines);
	ARRAY_FOR_EACH (lines, log->peerings, log->peering_count) {
		free(lines->id);
		free(lines->error);
	}
	free(log->peerings);
	err_release(&log->err);
	*log = (struct recent_log){ 0 };
}

/*
 * The next line is overdue when the log has been silent for much longer than the expected pause between lines. The
 * expected pause is the last pause or the second-longest pause, whichever is longer. The last pause matters because
 * Consul doubles the delay between some retries. The longest pause is not used by itself, because a single long pause
 * in the past does not predict the next one.
 */
bool log_times_are_over(const struct log_times *times, int64_t now_s)
{
	int64_t silent_s = now_s - times->last_at;
	int64_t gap_s = times->last_gap_s > times->second_gap_s ? times->last_gap_s : times->second_gap_s;

	return silent_s > OVERDUE_MAX_S || silent_s > OVERDUE_MIN_S + 2 * gap_s;
}

bool log_times_go_on(const struct log_times *times, int64_t now_s)
{
	bool lasts = times->last_at - times->first_at >= REPEATS_OVER_S && times->bursts >= REPEATS;

	return (lasts || times->count >= FLOOD) && !log_times_are_over(times, now_s);
}

bool log_group_goes_on(const struct log_group *group, int64_t now_s)
{
	return !group->has_ended && log_times_go_on(&group->settled, now_s);
}

bool log_group_is_over(const struct log_group *group, int64_t now_s)
{
	return group->has_ended || log_times_are_over(&group->all, now_s);
}

void log_group_add_senders(const struct log_group *group, int64_t now_s, struct strv *addresses)
{
	ARRAY_FOR_EACH (sender, group->senders, group->sender_count)
		if (now_s - sender->last_at <= RECENT_S || sender->last_at == group->all.last_at)
			strv_add_once(addresses, sender->address);
}

bool log_group_is_recent(const struct log_group *group, int64_t now_s)
{
	bool has_cause = group->sign && group->sign->cause;

	return !group->has_ended && (group->all.count > 1 || group->settled.count > 0 || has_cause) &&
	       (now_s - group->all.last_at <= RECENT_S || !log_times_are_over(&group->all, now_s));
}
