/* Quotes what the servers log: under the finding that it may explain, or else as findings 136 and 137. */
#include "consul/health/evidence.h"

#include <inttypes.h>
#include <stdlib.h>

#include "consul/health/remedy.h"
#include "consul/model/encryption.h"
#include "consul/model/log_groups.h"
#include "consul/model/log_patterns.h"
#include "consul/model/parse.h"
#include "util/format.h"
#include "util/mem.h"

#define QUOTES_MAX     ((size_t)6) /* of one finding */
#define SAME_END_BYTES ((size_t)24)

/* The lines with one pattern, of all servers. */
struct quote {
	const struct log_group *latest;
	struct group servers;
	int64_t count;
	bool goes_on;
	size_t finding_id; /* of the finding that has it; 0: none */
};

struct quotes {
	struct quote *items;
	size_t count;
};

static struct quote *quote_of(struct quotes *quotes, const struct log_group *group)
{
	struct quote *quote;

	for (size_t i = 0; i < quotes->count; i++)
		if (quotes->items[i].latest->meaning == group->meaning &&
		    str_equal(quotes->items[i].latest->pattern, group->pattern))
			return &quotes->items[i];
	quote = ARRAY_PUSH(quotes->items, quotes->count);
	quote->latest = group;
	return quote;
}

/* What is known first, and consequences last. Of lines that say the same, the longer has the reason. */
static int compare_quotes(const void *a, const void *b)
{
	const struct log_group *left = ((const struct quote *)a)->latest, *right = ((const struct quote *)b)->latest;
	bool left_has_error = strstr(left->words, "rror"), right_has_error = strstr(right->words, "rror");

	if (left->meaning != right->meaning)
		return left->meaning < right->meaning ? -1 : 1;
	if (!left->sign != !right->sign)
		return left->sign ? -1 : 1;
	if (left_has_error != right_has_error)
		return left_has_error ? -1 : 1;
	return strcmp(left->pattern, right->pattern);
}

static void collect(struct diagnosis *diagnosis, struct quotes *quotes)
{
	const int64_t now_s = diagnosis->state->taken_at;

	FOR_EACH_SERVER (info, diagnosis) {
		const struct recent_log *log = &info->server->diagnostics.log;

		ARRAY_FOR_EACH (group, log->groups, log->group_count) {
			struct quote *quote = log_group_is_recent(group, now_s) ? quote_of(quotes, group) : NULL;

			if (!quote)
				continue;
			group_add(&quote->servers, info);
			quote->count += group->all.count;
			quote->goes_on |= log_group_goes_on(group, now_s);
			if (group->all.last_at > quote->latest->all.last_at)
				quote->latest = group;
		}
	}
	if (quotes->count > 1)
		qsort(quotes->items, quotes->count, sizeof(*quotes->items), compare_quotes);
}

static size_t count_quotes(const struct finding *finding)
{
	size_t count = 0;

	for (size_t i = 0; i < finding->evidence_count; i++)
		count += finding->evidence[i].source == EVIDENCE_LOG;
	return count;
}

static void add_quote(const struct diagnosis *diagnosis, struct quote *quote, struct finding *finding)
{
	bool by_all = quote->servers.count > 2 && quote->servers.count == diagnosis->state->server_count;
	_cleanup_free_ char *age = diagnosis_age(diagnosis, quote->latest->all.last_at);

	quote->finding_id = finding->id;
	if (count_quotes(finding) < QUOTES_MAX)
		finding_add_evidence(finding, EVIDENCE_LOG, "%s log%s (%" PRId64 " time%s, last %s ago): %s",
		                     by_all ? "all servers" : group_names(&quote->servers),
		                     quote->servers.count == 1 ? "s" : "", quote->count, PLURAL(quote->count), age,
		                     quote->latest->words);
}

static void take_sign(const struct diagnosis *diagnosis, const struct log_pattern *sign, struct finding *finding)
{
	finding_put_cause(finding, sign->is_guess ? CAUSE_GUESS : CAUSE_SEEN, "%s", sign->cause);
	if (sign->cure && statefulset_is_ours(&diagnosis->state->set))
		remedy_plugin(diagnosis, sign->cure, finding);
	else
		remedy_explain(finding);
}

/* ------------------------------------------------------------------------------------ for other findings */

static bool names_server(const char *words, const struct server_info *info)
{
	return log_words_name(words, server_name(info)) || log_words_name(words, server_address(info->server));
}

/* A server that does not run or has no pod, or the address of an earlier pod. */
static bool names_absent_server(const struct diagnosis *diagnosis, const char *words)
{
	const struct agent_view *view = diagnosis->members_of ? &diagnosis->members_of->view : NULL;

	for (size_t i = 0; view && i < view->member_count; i++)
		if (view->members[i].is_server && !diagnosis->member_taken[i] &&
		    view->members[i].status != MEMBER_ALIVE &&
		    (log_words_name(words, view->members[i].address) || log_words_name(words, view->members[i].name)))
			return true;
	FOR_EACH_SERVER (info, diagnosis) {
		int64_t port;
		_cleanup_free_ char *in_raft = info->peer ? parse_split_address(info->peer->address, &port) : NULL;
		const char *former[] = { in_raft, info->member ? info->member->address : NULL };

		if (!info->running && names_server(words, info))
			return true;
		for (size_t i = 0; i < ARRAY_SIZE(former); i++)
			if (log_words_name(words, former[i]) && !server_has_address(info->server, former[i]) &&
			    !parse_address_is(info->server->view.self.network.gossip_address, former[i]))
				return true;
	}
	return false;
}

/* A line about a connection from elsewhere does not tell why the servers do not work together. */
static bool is_among_servers(const struct diagnosis *diagnosis, const char *words)
{
	FOR_EACH_SERVER (info, diagnosis)
		if (names_server(words, info))
			return true;
	return !strstr(words, "from=");
}

/* The log may have its cause, or Consul's words for it; else NULL. */
static struct finding *if_open(struct finding *finding)
{
	if (!finding || finding_has_class(finding, CLASS_ALWAYS_QUOTES))
		return finding;
	if (!finding_has_class(finding, CLASS_SYMPTOM | CLASS_MAY_QUOTE))
		return NULL;
	return !finding->cause || finding->basis != CAUSE_SEEN || count_quotes(finding) > 0 ? finding : NULL;
}

/* Of a server that logs the line, else of one that it names, else of the whole cluster; NULL: none. */
static struct finding *finding_for(const struct diagnosis *diagnosis, const struct quote *quote)
{
	struct finding *finding = NULL;

	for (size_t i = 0; !finding && i < quote->servers.count; i++)
		finding = if_open(finding_root(diagnosis, finding_of_server(diagnosis, quote->servers.infos[i])));
	FOR_EACH_SERVER (info, diagnosis)
		if (!finding && names_server(quote->latest->words, info))
			finding = if_open(finding_root(diagnosis, finding_of_server(diagnosis, info)));
	FOR_EACH_FINDING (general, diagnosis)
		if (!finding && general->servers.count == 0 &&
		    (general->kind->severity >= SEVERITY_DEGRADED || finding_is(general, FINDING_MESH_NO_AUTHORITY)))
			finding = if_open(finding_root(diagnosis, general));
	return finding;
}

static void explain(struct diagnosis *diagnosis, struct quote *quote, struct finding *finding)
{
	const struct log_group *group = quote->latest;

	if (group->meaning == LOG_CONSEQUENCE && (finding->evidence_count > 0 || finding->cause))
		return;
	if (group->sign && group->sign->cause && count_quotes(finding) == 0 &&
	    is_among_servers(diagnosis, group->words) && finding_has_class(finding, CLASS_SYMPTOM) &&
	    (!finding->cause || finding->basis != CAUSE_SEEN))
		take_sign(diagnosis, group->sign, finding);
	add_quote(diagnosis, quote, finding);
}

/* ------------------------------------------------------------------------------------- findings of their own */

/* One for each known cause, and one for the other lines. */
static struct finding *own_finding(struct diagnosis *diagnosis, const struct log_group *group)
{
	const enum finding_id kind = group->meaning == LOG_OF_CLIENT ? FINDING_CLIENT_ERRORS : FINDING_LOG_ERRORS;
	const char *cause = group->sign ? group->sign->cause : NULL;
	struct finding *added;

	FOR_EACH_FINDING (finding, diagnosis)
		if (finding_is(finding, kind) && str_equal(finding->cause, cause))
			return finding;
	added = diagnosis_add(diagnosis, kind, NULL, "%s",
	                      group->meaning == LOG_OF_CLIENT
	                          ? "requests, connections or health checks of other programs fail again and again"
	                          : "the same warnings or errors are logged again and again");
	remedy_explain(added);
	if (cause)
		take_sign(diagnosis, group->sign, added);
	return added;
}

/* The checks have reported these kinds of errors. They also know better whether a volume is still full. */
static bool is_reported(const struct diagnosis *diagnosis, const struct log_group *group)
{
	if (group->sign && group->sign->log_error == LOG_ERROR_FULL)
		return true;
	FOR_EACH_FINDING (finding, diagnosis)
		if (group->sign && group->sign->log_error != LOG_ERROR_NONE &&
		    finding->log_error == group->sign->log_error)
			return true;
	return false;
}

/* Each layer of Consul logs an error again, after its own words. */
static bool is_quoted(const struct quotes *quotes, const struct quote *quote, const struct finding *finding)
{
	const char *pattern = quote->latest->pattern;
	size_t length = strlen(pattern);

	for (const struct quote *other = quotes->items; length > SAME_END_BYTES && other < quote; other++)
		if (other->finding_id == finding->id &&
		    str_ends_with(other->latest->pattern, pattern + length - SAME_END_BYTES))
			return true;
	return false;
}

void evidence_of_logs(struct diagnosis *diagnosis)
{
	const bool is_broken = diagnosis_has(diagnosis, SEVERITY_DEGRADED);
	struct quotes quotes = { 0 };

	collect(diagnosis, &quotes);
	ARRAY_FOR_EACH (quote, quotes.items, quotes.count) {
		const struct log_group *group = quote->latest;
		bool stands_alone = group->meaning == LOG_OF_CLIENT || (group->sign && group->sign->cure);
		struct finding *finding = stands_alone ? NULL : finding_for(diagnosis, quote);
		bool is_own = !finding && quote->goes_on && !is_reported(diagnosis, group) &&
		              !(is_broken && group->meaning == LOG_CONSEQUENCE);

		if (!stands_alone && names_absent_server(diagnosis, group->words))
			continue;
		finding = is_own ? own_finding(diagnosis, group) : finding;
		if (!finding || is_quoted(&quotes, quote, finding))
			continue;
		if (is_own)
			add_quote(diagnosis, quote, finding);
		else
			explain(diagnosis, quote, finding);
	}
	for (size_t i = 0; i < quotes.count; i++)
		group_release(&quotes.items[i].servers);
	free(quotes.items);
}
