#include "consul/health/evidence/log_quotes.h"

#include <inttypes.h>
#include <stdlib.h>

#include "consul/model/parse.h"
#include "util/format.h"

#define QUOTES_MAX     ((size_t)6) /* finding_add_quote adds no more quotes once a finding has this many. */
#define SAME_END_BYTES ((size_t)24)

static struct log_quote *quote_of(struct log_quotes *quotes, const struct log_group *group)
{
	struct log_quote *quote;

	for (size_t i = 0; i < quotes->count; i++)
		if (quotes->items[i].latest->meaning == group->meaning &&
		    str_equal(quotes->items[i].latest->pattern, group->pattern))
			return &quotes->items[i];
	quote = ARRAY_PUSH(quotes->items, quotes->count);
	quote->latest = group;
	return quote;
}

/*
 * Orders quotes by the field `meaning` of their log group, which puts lines about faults before lines about their
 * consequences. Among equals, recognized patterns come first, and then lines that contain the word "error", because
 * those lines usually state the reason.
 */
static int compare_quotes(const void *a, const void *b)
{
	const struct log_group *left = ((const struct log_quote *)a)->latest,
	                       *right = ((const struct log_quote *)b)->latest;
	bool left_has_error = strstr(left->words, "rror"), right_has_error = strstr(right->words, "rror");

	if (left->meaning != right->meaning)
		return left->meaning < right->meaning ? -1 : 1;
	if (!left->sign != !right->sign)
		return left->sign ? -1 : 1;
	if (left_has_error != right_has_error)
		return left_has_error ? -1 : 1;
	return strcmp(left->pattern, right->pattern);
}

void log_quotes_add(struct log_quotes *quotes, const struct diagnosis *diagnosis, const char *pod,
                    const struct recent_log *log)
{
	const int64_t now_s = diagnosis->state->taken_at;

	ARRAY_FOR_EACH (group, log->groups, log->group_count) {
		struct log_quote *quote = log_group_is_recent(group, now_s) ? quote_of(quotes, group) : NULL;

		if (!quote)
			continue;
		strv_add(&quote->pods, pod);
		*ARRAY_PUSH(quote->sources, quote->source_count) = (struct log_source){ log, group };
		log_group_add_senders(group, now_s, &quote->senders);
		quote->count += group->all.count;
		log_times_merge(&quote->settled, &group->settled);
		quote->goes_on |= log_group_goes_on(group, now_s) ||
		                  (group->request.failure != REQUEST_NONE && log_times_go_on(&quote->settled, now_s));
		if (group->all.last_at > quote->latest->all.last_at)
			quote->latest = group;
	}
	if (log->group_count > 0 && quotes->count > 1)
		qsort(quotes->items, quotes->count, sizeof(*quotes->items), compare_quotes);
}

void log_quotes_add_servers(struct log_quotes *quotes, const struct diagnosis *diagnosis)
{
	FOR_EACH_SERVER (info, diagnosis)
		log_quotes_add(quotes, diagnosis, server_name(info), &info->server->diagnostics.log);
}

void log_quotes_release(struct log_quotes *quotes)
{
	ARRAY_FOR_EACH (quote, quotes->items, quotes->count) {
		strv_release(&quote->pods);
		strv_release(&quote->senders);
		free(quote->sources);
	}
	free(quotes->items);
}

struct log_times log_quote_times_of(const struct log_quote *quote, const char *address)
{
	struct log_times times = { 0 };

	ARRAY_FOR_EACH (source, quote->sources, quote->source_count)
		ARRAY_FOR_EACH (sender, source->group->senders, source->group->sender_count)
			if (str_equal(sender->address, address))
				log_times_merge(&times, &sender->settled);
	return times;
}

bool log_quotes_repeat(const struct log_quotes *quotes, const struct log_quote *quote, const struct finding *finding)
{
	const char *pattern = quote->latest->pattern;
	size_t length = strlen(pattern);

	for (const struct log_quote *other = quotes->items; length > SAME_END_BYTES && other < quote; other++)
		if (other->finding_id == finding->id &&
		    str_ends_with(other->latest->pattern, pattern + length - SAME_END_BYTES))
			return true;
	return false;
}

size_t finding_count_quotes(const struct finding *finding)
{
	size_t count = 0;

	for (size_t i = 0; i < finding->evidence_count; i++)
		count += finding->evidence[i].source == EVIDENCE_LOG;
	return count;
}

static bool is_of_all_servers(const struct cluster_state *state, const struct log_quote *quote)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (!strv_contains(&quote->pods, server->name))
			return false;
	return quote->pods.count == state->server_count && quote->pods.count > 2;
}

void finding_add_quote(struct finding *finding, const struct diagnosis *diagnosis, struct log_quote *quote)
{
	_cleanup_free_ char *age = diagnosis_age(diagnosis, quote->latest->all.last_at),
	                    *pods = list_names(&quote->pods);

	quote->finding_id = finding->id;
	if (finding_count_quotes(finding) < QUOTES_MAX)
		finding_add_evidence(finding, EVIDENCE_LOG, "%s log%s (%" PRId64 " time%s, last %s ago): %s",
		                     is_of_all_servers(diagnosis->state, quote) ? "all servers" : pods,
		                     quote->pods.count == 1 ? "s" : "", quote->count, PLURAL(quote->count), age,
		                     quote->latest->words);
}

void finding_add_container_quote(struct finding *finding, const struct container_quote *quote)
{
	if (quote->states_error)
		finding_add_evidence(finding, EVIDENCE_LOG, "container %s reports: %s", quote->container, quote->words);
	else
		finding_add_evidence(finding, EVIDENCE_LOG, "the last log lines of container %s: %s", quote->container,
		                     quote->words);
}

/* -------------------------------------------------------------------------------------------- senders */

/*
 * Returns the pod's workload, such as "deployment/shop", followed by " in namespace web" if the pod is outside the
 * servers' namespace. The caller frees the string.
 */
static char *client_workload_text(const struct diagnosis *diagnosis, const struct client_pod *pod)
{
	if (str_equal(pod->pod.namespace_name, diagnosis->state->namespace_name))
		return xstrdup(pod->workload);
	return xasprintf("%s in namespace %s", pod->workload, pod->pod.namespace_name);
}

static char *name_sender(struct finding *finding, const struct diagnosis *diagnosis, const char *address, int64_t at)
{
	const struct client_pods *pods = &diagnosis->state->inventory.inspected;
	const struct client_pod *pod = client_pods_at(pods, address);

	if (parse_address_is_loopback(address))
		return xstrdup("the agent's own pod or a port-forward");
	FOR_EACH_SERVER (info, diagnosis)
		if (str_equal(info->server->pod.host_ip, address) && info->server->pod.node)
			return xasprintf("the address of node %s", info->server->pod.node);
		else if (str_equal(info->server->pod.ip, address))
			return xstrdup(server_name(info));
	strv_add_once(&finding->addresses, address);
	if (pod && pod->has_node_address)
		return xasprintf("the address of node %s", pod->pod.node);
	if (pod && pod->pod.created_at <= at) {
		finding_add_client(finding, pod->pod.namespace_name, pod->workload);
		return client_workload_text(diagnosis, pod);
	}
	return xasprintf("%s%s", address, !pod && strv_contains(&pods->searched, address) ? " (no running pod)" : "");
}

char *finding_name_senders(struct finding *finding, const struct diagnosis *diagnosis, const struct strv *addresses,
                           int64_t at)
{
	_cleanup_strv_ struct strv names = STRV_INIT;

	for (size_t i = 0; i < addresses->count; i++) {
		_cleanup_free_ char *name = name_sender(finding, diagnosis, addresses->items[i], at);

		strv_add_once(&names, name);
	}
	return names.count > 0 ? list_names(&names) : xstrdup("an unknown address");
}

void finding_add_senders(struct finding *finding, const struct diagnosis *diagnosis, const struct strv *addresses,
                         int64_t at)
{
	_cleanup_free_ char *names = finding_name_senders(finding, diagnosis, addresses, at);

	if (addresses->count > 0)
		finding_add_evidence(finding, EVIDENCE_STATE, "sent from %s", names);
}
