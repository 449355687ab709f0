#include "tasks/backup/snapshot/live_counts.h"

#include "consul/agent/http.h"
#include "util/json.h"
#include "util/mem.h"

/*
 * These are the lists whose items are counted. The ACL tokens must come first, because live_counts_read uses the first
 * response to check the caller's permissions. The longest lists come last.
 */
static const struct {
	enum snapshot_kind kind;
	const char *path;
} lists[] = {
	{ SNAPSHOT_TOKENS, "/v1/acl/tokens" },
	{ SNAPSHOT_POLICIES, "/v1/acl/policies" },
	{ SNAPSHOT_ROLES, "/v1/acl/roles" },
	{ SNAPSHOT_QUERIES, "/v1/query" },
	{ SNAPSHOT_SESSIONS, "/v1/session/list" },
	{ SNAPSHOT_NODES, "/v1/catalog/nodes" },
	{ SNAPSHOT_SERVICES, "/v1/internal/ui/services" }, /* One item per service name, with its InstanceCount. */
	{ SNAPSHOT_KEYS, "/v1/kv/?keys" },
	{ SNAPSHOT_CHECKS, "/v1/health/state/any" },
};

/* Counts the items of a JSON array of strings or objects while the array is received in chunks. */
struct counter {
	uint64_t items;
	int64_t depth;
	bool in_string, escaped;
};

/* Implements a kube_sink that feeds a struct counter. */
static int count_items(void *context, const void *data, size_t length, struct err *err)
{
	struct counter *counter = context;
	const char *bytes = data;

	(void)err;
	for (size_t i = 0; i < length; i++) {
		char byte = bytes[i];

		if (counter->in_string) {
			counter->in_string = counter->escaped || byte != '"';
			counter->escaped = !counter->escaped && byte == '\\';
			continue;
		}
		counter->items += counter->depth == 1 && (byte == '"' || byte == '{');
		counter->depth += (byte == '[' || byte == '{') - (byte == ']' || byte == '}');
		counter->in_string = byte == '"';
	}
	return 0;
}

static bool count_instances(const struct buf *body, uint64_t *ret_count)
{
	_cleanup_json_ cJSON *services = json_parse_or_null(buf_text(body), body->len);

	if (!services)
		return false;
	JSON_FOR_EACH (service, services) {
		int64_t instances = json_int_at(service, "InstanceCount", -1);

		if (instances < 0)
			return false;
		*ret_count += (uint64_t)instances;
	}
	return true;
}

static void take_count(enum snapshot_kind kind, const struct agent_call *call, const struct counter *counter,
                       struct live_counts *counts)
{
	/* Consul responds with 404 if there are no keys, and with 401 if ACLs are disabled. */
	bool has_none = kind == SNAPSHOT_KEYS ? call->http_status == 404 : call->http_status == 401;

	counts->counts[kind] = call->http_status == 200 ? counter->items : 0;
	counts->known[kind] = has_none || call->http_status == 200;
	if (kind == SNAPSHOT_SERVICES && call->http_status == 200)
		counts->known[kind] = count_instances(&call->answer, &counts->counts[kind]);
}

static int check_access(struct agent_call *tokens, bool *ret_token_unknown, struct err *err)
{
	*ret_token_unknown = tokens->http_status != 200 && access_is_unknown_token(buf_text(&tokens->answer));
	if (tokens->http_status == 403 || *ret_token_unknown)
		return agent_refused(tokens, tokens->server, "list its ACL tokens", "acl = \"write\"", err);
	if (tokens->err.kind == ERR_TIMEOUT || err_move(err, &tokens->err) == 0)
		return 0;
	return err_wrap(err, "a restore requires a tunnel (pods/portforward), even with --via exec");
}

int live_counts_read(struct kube_client *client, const struct server *server, const struct access *access,
                     int64_t deadline_ms, struct live_counts *ret_counts, bool *ret_token_unknown, struct err *err)
{
	struct agent_call calls[ARRAY_SIZE(lists)];
	struct counter counters[ARRAY_SIZE(lists)] = { 0 };
	int status;

	*ret_counts = (struct live_counts){ 0 };
	*ret_token_unknown = false;
	for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
		calls[i] = (struct agent_call){ .server = server,
			                        .path = lists[i].path,
			                        .sink = lists[i].kind == SNAPSHOT_SERVICES ? NULL : count_items,
			                        .sink_context = &counters[i] };
	status = agent_call_all(client, access, calls, ARRAY_SIZE(calls),
	                        kube_deadline(client, REQUEST_VERDICT, deadline_ms), err);
	/* Check the permissions first, because Consul filters the lists for a token that cannot read everything. */
	if (status == 0)
		status = check_access(&calls[0], ret_token_unknown, err);
	for (size_t i = 0; status == 0 && i < ARRAY_SIZE(lists); i++)
		take_count(lists[i].kind, &calls[i], &counters[i], ret_counts);
	agent_calls_release(calls, ARRAY_SIZE(calls));
	return status;
}

struct live_counts live_counts_of_snapshot(const struct snapshot_info *snapshot)
{
	struct live_counts counts;

	for (enum snapshot_kind kind = 0; kind < SNAPSHOT_KINDS; kind++) {
		counts.known[kind] = snapshot->counted;
		counts.counts[kind] = snapshot->counts[kind];
	}
	return counts;
}

struct stored_snapshot live_counts_as_stored(const struct live_counts *counts, int64_t index)
{
	static const enum snapshot_kind kinds[] = {
		[STORED_KEYS] = SNAPSHOT_KEYS, [STORED_SERVICES] = SNAPSHOT_SERVICES, [STORED_TOKENS] = SNAPSHOT_TOKENS
	};
	struct stored_snapshot stored = { .numbers = { [STORED_INDEX] = index } };

	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
		stored.numbers[i] = counts->known[kinds[i]] ? (int64_t)counts->counts[kinds[i]] : -1;
	return stored;
}
