/*
 * This file quotes the servers' log lines as evidence. A line is added to the finding that it might explain. Other
 * warnings and errors can get a "log-errors" finding if they keep appearing.
 */
#include "consul/health/evidence/evidence.h"

#include "consul/health/evidence/acl_denial.h"
#include "consul/health/evidence/log_quotes.h"
#include "consul/health/remedies/remedy.h"
#include "consul/model/tls/encryption.h"
#include "consul/model/logs/log_lines.h"
#include "consul/model/logs/log_patterns.h"
#include "consul/model/owners/owner_advice.h"
#include "consul/model/parse.h"
#include "util/mem.h"

static void take_sign(const struct diagnosis *diagnosis, const struct log_pattern *sign, struct finding *finding)
{
	const struct cluster_state *state = diagnosis->state;
	/* A pattern with a fix is about the server's token, which the chart's ACL job sets at partition 0. */
	const bool has_job = state->token.source == TOKEN_FOUND && state->set.partition == 0;
	_cleanup_free_ char *upgrade = sign->command && has_job ? owner_advice_reapply(state) : NULL;

	if (sign->is_guess && finding->basis == CAUSE_GUESS_PROXY)
		return;
	finding_put_cause(finding, sign->is_guess ? CAUSE_GUESS : CAUSE_SEEN, sign->cure, "%s", sign->cause);
	if (sign->command && statefulset_is_ours(&diagnosis->state->set))
		remedy_plugin(diagnosis, sign->command, finding);
	else if (upgrade)
		finding_set_command(finding, "%s", upgrade);
	else
		remedy_errors(finding);
}

/* ------------------------------------------------------------------------------------ for other findings */

static bool names_server(const char *words, const struct server_info *info)
{
	return log_words_name(words, server_name(info)) || log_words_name(words, server_address(info->server));
}

/*
 * Returns whether a log line mentions a server that is not running or has no pod, or the address of a server's previous
 * pod.
 */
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

/*
 * Returns false for a log line about a connection from a host that is not a server. Such a line does not explain why
 * the servers do not work together.
 */
static bool is_among_servers(const struct diagnosis *diagnosis, const char *words)
{
	FOR_EACH_SERVER (info, diagnosis)
		if (names_server(words, info))
			return true;
	return !strstr(words, "from=");
}

/*
 * Returns the finding if log lines can be added to it as evidence, and NULL otherwise. A finding with
 * CLASS_ALWAYS_QUOTES always accepts log lines. A finding with CLASS_SYMPTOM or CLASS_MAY_QUOTE accepts them if its
 * cause has not been observed (CAUSE_SEEN), or if it already quotes a log line.
 */
static struct finding *if_open(struct finding *finding)
{
	if (!finding || finding_has_class(finding, CLASS_ALWAYS_QUOTES))
		return finding;
	if (!finding_has_class(finding, CLASS_SYMPTOM | CLASS_MAY_QUOTE))
		return NULL;
	return !finding->cause || finding->basis != CAUSE_SEEN || finding_count_quotes(finding) > 0 ? finding : NULL;
}

/*
 * Returns the finding to which a quoted log line is added as evidence, or NULL. The first choice is the finding of a
 * server that logged the line. The second choice is the finding of a server that the line mentions. The last choice is
 * a finding about the whole cluster.
 */
static struct finding *finding_for(const struct diagnosis *diagnosis, const struct log_quote *quote)
{
	struct finding *finding = NULL;

	FOR_EACH_SERVER (info, diagnosis)
		if (!finding && strv_contains(&quote->pods, server_name(info)))
			finding = if_open(finding_root(diagnosis, finding_of_server(diagnosis, info)));
	FOR_EACH_SERVER (info, diagnosis)
		if (!finding && names_server(quote->latest->words, info))
			finding = if_open(finding_root(diagnosis, finding_of_server(diagnosis, info)));
	FOR_EACH_FINDING (general, diagnosis)
		if (!finding && general->servers.count == 0 &&
		    (general->kind->severity >= SEVERITY_DEGRADED || finding_is(general, FINDING_MESH_NO_AUTHORITY)))
			finding = if_open(finding_root(diagnosis, general));
	return finding;
}

static void explain(struct diagnosis *diagnosis, struct log_quote *quote, struct finding *finding)
{
	const struct log_group *group = quote->latest;

	if (group->meaning == LOG_CONSEQUENCE && (finding->evidence_count > 0 || finding->cause))
		return;
	/* Raft works only within one datacenter, so its log lines do not explain problems between datacenters. */
	if (str_starts_with(group->words, "agent.server.raft") && !quote->goes_on &&
	    (finding_is(finding, FINDING_DATACENTER_LOST) || finding_is(finding, FINDING_ACL_REPLICATION)))
		return;
	if (group->sign && group->sign->cause && finding_count_quotes(finding) == 0 &&
	    is_among_servers(diagnosis, group->words) && finding_has_class(finding, CLASS_SYMPTOM) &&
	    (!finding->cause || finding->basis != CAUSE_SEEN))
		take_sign(diagnosis, group->sign, finding);
	finding_add_quote(finding, diagnosis, quote);
}

/* ------------------------------------------------------------------------------------- findings of their own */

/*
 * Returns the finding for log lines that belong to no other finding, and creates it if necessary. There is one such
 * finding for each known cause, and one for all other lines.
 */
static struct finding *own_finding(struct diagnosis *diagnosis, const struct log_group *group)
{
	const char *cause = group->sign ? group->sign->cause : NULL;
	struct finding *added;

	FOR_EACH_FINDING (finding, diagnosis)
		if (finding_is(finding, FINDING_LOG_ERRORS) && str_equal(finding->cause, cause))
			return finding;
	added = diagnosis_add(diagnosis, FINDING_LOG_ERRORS, NULL, "the same warnings or errors are logged repeatedly");
	remedy_errors(added);
	if (cause)
		take_sign(diagnosis, group->sign, added);
	return added;
}

/*
 * Returns whether a check has already reported this kind of error. Errors about a full volume are always left to the
 * checks, which can determine whether the volume is still full.
 */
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

/* Returns whether the line is a known consequence of a fault that another finding reports. */
static bool is_explained(const struct diagnosis *diagnosis, const struct log_quotes *quotes, const char *words)
{
	if (strstr(words, "ACL not found") && acl_denial_is_half_enabled(diagnosis))
		return true;
	FOR_EACH_FINDING (finding, diagnosis)
		if ((finding_is(finding, FINDING_QUORUM_LOST) && strstr(words, "failed to make requestVote")) ||
		    (finding_is(finding, FINDING_NAME_CONFLICT) && strstr(words, "onflict")) ||
		    (finding_is(finding, FINDING_BOOTSTRAP_MODE) && strstr(words, "bootstrap mode")))
			return true;
	ARRAY_FOR_EACH (quote, quotes->items, quotes->count) {
		const struct failed_request *request = &quote->latest->request;
		_cleanup_free_ char *start =
		    request->error ? xstrndup(request->error, strcspn(request->error, ":")) : NULL;

		if (start && request->failure == REQUEST_AGENT_FAULT && quote->goes_on && strstr(words, start) &&
		    strstr(words, "agent.server.rpc"))
			return true;
	}
	return false;
}

static void add_own_quote(const struct diagnosis *diagnosis, struct log_quote *quote, struct finding *finding)
{
	finding_add_quote(finding, diagnosis, quote);
	if (finding->evidence_count == 1)
		finding_add_senders(finding, diagnosis, &quote->senders, quote->latest->all.last_at);
}

void evidence_of_logs(struct diagnosis *diagnosis)
{
	const bool is_broken = diagnosis_has(diagnosis, SEVERITY_DEGRADED);
	_cleanup_(log_quotes_release) struct log_quotes quotes = { 0 };

	log_quotes_add_servers(&quotes, diagnosis);
	ARRAY_FOR_EACH (quote, quotes.items, quotes.count) {
		const struct log_group *group = quote->latest;
		bool stands_alone = group->sign && group->sign->command;
		struct finding *finding = stands_alone ? NULL : finding_for(diagnosis, quote);
		bool is_own = !finding && quote->goes_on && !is_reported(diagnosis, group) &&
		              !is_explained(diagnosis, &quotes, group->words) &&
		              !(is_broken && group->meaning == LOG_CONSEQUENCE);

		if (group->meaning == LOG_OF_CLIENT || log_pattern_stops_clients(group->sign) ||
		    (!stands_alone && names_absent_server(diagnosis, group->words)))
			continue;
		finding = is_own ? own_finding(diagnosis, group) : finding;
		if (!finding || log_quotes_repeat(&quotes, quote, finding))
			continue;
		if (is_own)
			add_own_quote(diagnosis, quote, finding);
		else
			explain(diagnosis, quote, finding);
	}
}
