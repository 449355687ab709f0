#include "tasks/top/writes.h"

#include <string.h>

#include "consul/model/api_path.h"
#include "consul/model/parse.h"
#include "util/json.h"

enum { KEYS_MAX = 200000, CHECKS_MAX = 1000 };

/*
 * Below this many Raft entries per second, a cluster counts as idle. Even an idle cluster writes some entries. For
 * example, it stores the agents' network coordinates every few seconds.
 */
#define NOTICEABLE_PER_S 2.0

#define TXN_PATH "/v1/txn"

/*
 * Write requests to these paths become Raft entries. Session renewals and updates of TTL checks are omitted, because
 * they usually create no Raft entry.
 */
static const char *const write_paths[] = {
	API_KV_PATH,
	TXN_PATH,
	"/v1/catalog/register",
	"/v1/catalog/deregister",
	"/v1/agent/service/",
	"/v1/agent/check/register",
	"/v1/agent/check/deregister",
	"/v1/session/create",
	"/v1/session/destroy",
	"/v1/acl/",
	"/v1/config",
	"/v1/connect/intentions",
	"/v1/query",
};

/* Each server times the Raft entries that it applies, in metrics named PREFIX.fsm.NAME. */
static const struct {
	const char *metric;
	const char *kind;
} metric_kinds[] = {
	{ "kvs", "keys" },
	{ "txn", "transactions" },
	{ "register", "catalog" },
	{ "deregister", "catalog" },
	{ "session", "sessions" },
	{ "acl", "acls" },
	{ "config_entry", "configEntries" },
	{ "coordinate", "coordinates" },
};

/* ------------------------------------------------------------------------------------------------ logs */

static bool is_write(const char *method, const char *url)
{
	static const char *const methods[] = { "PUT", "POST", "DELETE", NULL };

	if (!str_is_one_of(method, methods))
		return false;
	for (size_t i = 0; i < ARRAY_SIZE(write_paths); i++)
		if (str_starts_with(url, write_paths[i]))
			return true;
	return false;
}

static void take_request(struct writes *writes, struct sampled_agent agent, const cJSON *entry)
{
	const char *url = json_string_at(entry, "url"), *from = json_string_at(entry, "from");
	const char *method = json_string_at(entry, "method");
	int64_t unused_port;
	_cleanup_free_ char *address = from ? parse_split_address(from, &unused_port) : NULL;

	if (!address || !url || !method)
		return;
	if (str_equal(method, "GET"))
		reads_take_http(&writes->reads, agent, address, url);
	if (!is_write(method, url))
		return;
	sender_list_count(&writes->senders, agent, address, NULL, NULL);
	if (str_starts_with(url, API_KV_PATH) && writes->keys.count < KEYS_MAX)
		strv_take(&writes->keys, api_path_name(url + strlen(API_KV_PATH)));
	writes->key_requests += str_starts_with(url, API_KV_PATH);
	writes->transactions += str_starts_with(url, TXN_PATH);
}

void writes_take_log_line(struct writes *writes, struct sampled_agent agent, const char *line, size_t length)
{
	_cleanup_json_ cJSON *entry = json_parse_or_null(line, length);
	const char *message = json_string_at(entry, "@message"), *check = json_string_at(entry, "check");

	if (str_equal(message, "Request finished")) {
		take_request(writes, agent, entry);
	} else if (str_equal(message, "Synced check") && check) {
		_cleanup_free_ char *name = xasprintf("%s/%s", agent.name, check);

		tally_add(&writes->checks, name, (struct amount){ 1, 1 });
		sender_list_count(&writes->senders, agent, NULL, NULL, NULL);
	} else if (str_equal(message, "Synced service")) {
		sender_list_count(&writes->senders, agent, NULL, NULL, NULL);
	}
}

/* ---------------------------------------------------------------------------------- metrics and checks */

void writes_take_metrics(struct writes *writes, const cJSON *metrics)
{
	JSON_FOR_EACH (sample, json_get(metrics, "Samples")) {
		const char *name = json_string_at(sample, "Name"), *fsm = name ? strstr(name, "fsm.") : NULL;
		const int64_t count = json_int_at(sample, "Count", 0);

		for (size_t i = 0; fsm && count > 0 && i < ARRAY_SIZE(metric_kinds); i++)
			if (str_starts_with(fsm + strlen("fsm."), metric_kinds[i].metric))
				tally_add(&writes->kinds, metric_kinds[i].kind,
				          (struct amount){ (uint64_t)count, (uint64_t)count });
	}
}

static void add_check(struct writes *writes, struct strv *checks, const char *node, const char *id)
{
	if (!node || !id)
		return;
	if (checks->count < CHECKS_MAX)
		strv_addf(checks, "%s/%s", node, id);
	else
		writes->has_more_checks = true;
}

void writes_take_agent_checks(struct writes *writes, struct sampled_agent agent, const cJSON *before,
                              const cJSON *after)
{
	JSON_FOR_EACH (check, cJSON_IsObject(after) ? after : NULL) {
		const cJSON *earlier = json_get(before, check->string);

		if (earlier && !str_equal(json_string_at(earlier, "Output"), json_string_at(check, "Output")))
			add_check(writes, &writes->changing_checks, agent.name, check->string);
	}
}

void writes_take_catalog_check(struct writes *writes, const cJSON *check, uint64_t start_index)
{
	const int64_t index = json_int_at(check, "ModifyIndex", 0);

	if (index > 0 && (uint64_t)index > start_index)
		add_check(writes, &writes->modified_checks, json_string_at(check, "Node"),
		          json_string_at(check, "CheckID"));
}

/* --------------------------------------------------------------------------------------------- results */

/* Removes from `checks` the names that are already in `listed`, and adds the remaining names to `listed`. */
static void keep_unlisted(struct strv *checks, struct strv *listed)
{
	struct strv kept = STRV_INIT;

	strv_add_except(&kept, checks, listed);
	strv_sort(&kept);
	strv_add_all(listed, &kept);
	strv_release(checks);
	*checks = kept;
}

void writes_rank(struct writes *writes)
{
	_cleanup_strv_ struct strv listed = STRV_INIT;

	tally_rank(&writes->kinds);
	tally_rank(&writes->checks);
	strv_sort(&writes->keys);
	sender_list_rank(&writes->senders);
	tally_rank(&writes->reads.receivers);
	sender_list_rank(&writes->reads.senders);
	ARRAY_FOR_EACH (check, writes->checks.entries, writes->checks.count)
		strv_add(&listed, check->name);
	keep_unlisted(&writes->modified_checks, &listed);
	keep_unlisted(&writes->changing_checks, &listed);
}

void writes_add_gaps(const struct writes *writes, struct gaps *gaps)
{
	_cleanup_free_ char *limit = xasprintf("only the first %d senders in the sample are counted", SENDERS_MAX);

	if (writes->senders.has_more)
		gaps_skip(gaps, GAP_USAGE, limit, "the remaining senders of writes");
	if (writes->reads.senders.has_more)
		gaps_skip(gaps, GAP_USAGE, limit, "the remaining senders of reads");
	if (writes->has_more_checks)
		gaps_skip(gaps, GAP_USAGE, NULL,
		          "additional health checks that changed during the sample (only the first %d are listed)",
		          CHECKS_MAX);
}

void writes_prefix_rows(const struct writes *writes, const char *prefix, size_t wanted, struct prefix_rows *ret_rows)
{
	struct prefix_tree *tree = prefix_tree_new(prefix);

	for (size_t i = 0; i < writes->keys.count; i++)
		prefix_tree_add(tree, writes->keys.items[i], strlen(writes->keys.items[i]), 1);
	prefix_tree_finish(tree);
	prefix_tree_rows(tree, wanted, ret_rows);
	prefix_tree_free(tree);
	if (writes->keys.count == 0)
		return;
	/* If not all written keys were stored, scale the counts up to the total number of requests. */
	ARRAY_FOR_EACH (row, ret_rows->items, ret_rows->count)
		row->measure.now.count = row->measure.now.count * writes->key_requests / writes->keys.count;
}

double writes_per_second(const struct writes *writes, uint64_t count)
{
	return 1000.0 * (double)count / (double)writes->sample_ms;
}

bool writes_are_mostly_untraced(const struct writes *writes)
{
	uint64_t requests = 0;

	ARRAY_FOR_EACH (sender, writes->senders.items, writes->senders.count)
		requests += sender->requests;
	return writes->entries_per_s >= NOTICEABLE_PER_S &&
	       2 * writes_per_second(writes, requests) < writes->entries_per_s;
}

void writes_release(struct writes *writes)
{
	tally_release(&writes->kinds);
	tally_release(&writes->checks);
	strv_release(&writes->keys);
	strv_release(&writes->modified_checks);
	strv_release(&writes->changing_checks);
	sender_list_release(&writes->senders);
	reads_release(&writes->reads);
	*writes = (struct writes){ 0 };
}
