#include "tasks/failover/kv_probe.h"

#include <inttypes.h>
#include <string.h>

#include <openssl/rand.h>

#include "consul/agent/http.h"
#include "kube/stream/tunnel.h"
#include "util/buf.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

#define KV_PATH "/v1/kv/"
/* After a tunnel has failed, its lane (struct lane) sends no requests for this long. */
#define REST_MS ((int64_t)1000)
/* This is the delay between two attempts at the final lookup and deletion of the keys. */
#define RETRY_MS ((int64_t)100)

enum purpose { PROBE_WRITE, PROBE_READ, PROBE_ORDER };

struct target {
	char *namespace_name, *pod;
	struct agent_endpoint endpoint;
};

/* A lane is one tunnel to a server. It carries at most one request at a time. */
struct lane {
	struct kv_probe *probe;
	struct target *target;
	struct kube_tunnel *tunnel;
	struct kube_tunnel_call call;
	enum purpose purpose;
	uint64_t number; /* The sequence number of the current write. */
	char *path, *body;
	bool is_busy;
	int64_t rests_until_ms;
};

/* A stream holds the lanes for either the writes or the reads. Adjacent lanes connect to different servers. */
struct stream {
	struct lane *lanes;
	size_t turn;
	struct kv_probe_count count;
};

struct kv_probe {
	const struct kube_client *client;
	struct loop *loop;
	struct loop_timer *timer; /* Starts new requests. NULL once the probe is stopping. */
	int64_t next_ms;
	struct target *targets;
	size_t target_count, lane_count; /* lane_count is the number of lanes in each stream. */
	struct stream writes, reads;
	char *prefix; /* The common prefix of this probe's keys. */
	uint64_t last_number, first_acknowledged;
	bool *acknowledged; /* Indexed by the sequence number of the write. */
	size_t acknowledged_capacity;
	size_t busy_count;
	/* The last error before the first success. ERR_FORBIDDEN is permanent, so it is never replaced. */
	struct err start_err;
};

/* ------------------------------------------------------------------------------------------ counts */

void kv_probe_count_end(struct kv_probe_count *count, int64_t now_ms)
{
	if (count->last_served_ms >= 0 && now_ms - count->last_served_ms > count->longest_gap_ms)
		count->longest_gap_ms = now_ms - count->last_served_ms;
}

void kv_probe_count_served(struct kv_probe_count *count, int64_t now_ms)
{
	count->tried++;
	count->served++;
	kv_probe_count_end(count, now_ms);
	count->last_served_ms = now_ms;
}

void kv_probe_count_failed(struct kv_probe_count *count, struct err *err)
{
	count->tried++;
	count->failed++;
	if (err_is_set(&count->first_err))
		err_release(err);
	else
		err_move(&count->first_err, err);
}

void kv_probe_count_release(struct kv_probe_count *count)
{
	err_release(&count->first_err);
	*count = (struct kv_probe_count)KV_PROBE_COUNT_INIT;
}

void kv_probe_result_release(struct kv_probe_result *result)
{
	kv_probe_count_release(&result->writes);
	kv_probe_count_release(&result->reads);
	err_release(&result->check_err);
	free(result->left);
	*result = (struct kv_probe_result)KV_PROBE_RESULT_INIT;
}

/* ---------------------------------------------------------------------------------------- outcomes */

static int refused(const struct lane *lane, struct err *err)
{
	const struct kube_tunnel_call *call = &lane->call;
	_cleanup_free_ char *words = str_one_line(buf_text(&call->body_out), call->body_out.len);
	_cleanup_free_ char *shown = str_visible(words, AGENT_SHOWN_BYTES);
	enum err_kind kind = call->http_status == 403 ? ERR_FORBIDDEN : ERR_UNAVAILABLE;

	err_set(err, kind, "Consul on %s responded to %s %.*s with %ld: %s", lane->target->pod,
	        kube_method_name(call->method), (int)strcspn(call->path, "?"), call->path, call->http_status,
	        *shown ? shown : "no message");
	if (kind != ERR_FORBIDDEN)
		return -1;
	if (access_is_unknown_token(words))
		return err_hint(err, "Consul does not recognize the ACL token; specify another token with --token-file "
		                     "FILE or CONSUL_HTTP_TOKEN");
	return err_hint(
	    err, "the ACL token needs a policy with this rule: key_prefix \"kubectl-consul/\" { policy = \"write\" }");
}

static int explain(const struct lane *lane, struct err *err)
{
	if (err->kind != ERR_FORBIDDEN)
		return -1;
	return printed_hint(err, kube_client_target(lane->probe->client, lane->target->namespace_name, NULL),
	                    "the probe needs a Role that allows \"create\" and \"get\" on \"pods/portforward\"; check: "
	                    "kubectl auth can-i create pods --subresource=portforward {namespace}");
}

/*
 * Returns 0 if the lane's request succeeded, and sets err otherwise. Consul responds with "true" to a successful write.
 */
static int take_outcome(struct lane *lane, struct err *err)
{
	struct kube_tunnel_call *call = &lane->call;

	if (err_move(err, &call->err) < 0) {
		lane->rests_until_ms = clock_monotonic_ms() + REST_MS;
		return explain(lane, err);
	}
	if (call->http_status != 200)
		return refused(lane, err);
	if (call->method != KUBE_GET && !str_starts_with(buf_text(&call->body_out), "true"))
		return refused(lane, err);
	return 0;
}

static bool has_served(const struct kv_probe *probe)
{
	return probe->writes.count.served > 0 && probe->reads.count.served > 0;
}

static void note_start_err(struct kv_probe *probe, const struct err *err)
{
	if (has_served(probe) || probe->start_err.kind == ERR_FORBIDDEN)
		return;
	err_release(&probe->start_err);
	err_copy(&probe->start_err, err);
}

static void on_done(void *context, struct kube_tunnel_call *call)
{
	struct lane *lane = context;
	struct kv_probe *probe = lane->probe;
	struct stream *stream = lane->purpose == PROBE_WRITE ? &probe->writes : &probe->reads;
	struct err err = ERR_INIT;

	lane->is_busy = false;
	probe->busy_count--;
	if (lane->purpose == PROBE_ORDER)
		return;
	if (take_outcome(lane, &err) < 0) {
		note_start_err(probe, &err);
		kv_probe_count_failed(&stream->count, &err);
	} else {
		kv_probe_count_served(&stream->count, clock_monotonic_ms());
		if (lane->purpose == PROBE_WRITE) {
			probe->acknowledged[lane->number] = true;
			if (!probe->first_acknowledged)
				probe->first_acknowledged = lane->number;
		}
	}
	kube_tunnel_call_release(call);
}

/* ---------------------------------------------------------------------------------------- requests */

/* Returns the next lane that can take a request, or NULL if every lane is busy or is pausing after a failed request. */
static struct lane *next_lane(const struct kv_probe *probe, struct stream *stream)
{
	int64_t now = clock_monotonic_ms();

	for (size_t i = 0; i < probe->lane_count; i++) {
		struct lane *lane = &stream->lanes[stream->turn++ % probe->lane_count];

		if (!lane->is_busy && lane->rests_until_ms <= now)
			return lane;
	}
	return NULL;
}

/* Starts a request on the lane. Takes ownership of path and of body, which may be NULL. */
static void send_request(struct lane *lane, enum purpose purpose, enum kube_method method, char *path, char *body,
                         int64_t deadline_ms)
{
	kube_tunnel_call_release(&lane->call);
	replace_string(&lane->path, path);
	replace_string(&lane->body, body);
	lane->purpose = purpose;
	lane->call = (struct kube_tunnel_call)KUBE_TUNNEL_CALL_INIT;
	lane->call.method = method;
	lane->call.path = lane->path;
	lane->call.body = lane->body;
	lane->is_busy = true;
	lane->probe->busy_count++;
	lane->call.is_measured = purpose != PROBE_ORDER;
	kube_tunnel_start(lane->tunnel, &lane->call, deadline_ms, on_done, lane);
}

static char *key_path(const struct kv_probe *probe, uint64_t number)
{
	return xasprintf(KV_PATH "%s%" PRIu64, probe->prefix, number);
}

static void begin_write(struct kv_probe *probe, int64_t now)
{
	struct lane *lane = next_lane(probe, &probe->writes);

	if (!lane)
		return;
	lane->number = ++probe->last_number;
	if (lane->number >= probe->acknowledged_capacity) {
		size_t capacity = probe->acknowledged_capacity * 2 + 1024;

		probe->acknowledged = xreallocarray(probe->acknowledged, capacity, sizeof(*probe->acknowledged));
		memset(probe->acknowledged + probe->acknowledged_capacity, 0,
		       (capacity - probe->acknowledged_capacity) * sizeof(*probe->acknowledged));
		probe->acknowledged_capacity = capacity;
	}
	send_request(lane, PROBE_WRITE, KUBE_PUT, key_path(probe, lane->number), xasprintf("%" PRIu64, lane->number),
	             now + KV_PROBE_TIMEOUT_MS);
}

static void begin_read(struct kv_probe *probe, int64_t now)
{
	struct lane *lane = probe->first_acknowledged ? next_lane(probe, &probe->reads) : NULL;

	if (lane)
		send_request(lane, PROBE_READ, KUBE_GET, key_path(probe, probe->first_acknowledged), NULL,
		             now + KV_PROBE_TIMEOUT_MS);
}

/*
 * Starts one write and one read at a fixed interval. If the timer fires late on a busy machine, the missed requests are
 * skipped.
 */
static void on_timer(void *context)
{
	struct kv_probe *probe = context;
	int64_t now = clock_monotonic_ms();

	probe->next_ms += KV_PROBE_INTERVAL_MS;
	if (probe->next_ms < now)
		probe->next_ms = now;
	loop_timer_set(probe->timer, probe->next_ms);
	begin_write(probe, now);
	begin_read(probe, now);
}

/* ------------------------------------------------------------------------------------- start, free */

/*
 * Opens the lane's tunnel with a request that is not counted. On a distant or busy cluster, opening can take longer
 * than KV_PROBE_TIMEOUT_MS, and a request that times out closes its tunnel again.
 */
static void open_lane(struct lane *lane)
{
	send_request(lane, PROBE_ORDER, KUBE_GET, xstrdup("/v1/status/leader"), NULL,
	             kube_deadline(lane->probe->client, REQUEST_LEASED, CLOCK_NEVER));
}

static void stream_init(struct kv_probe *probe, struct stream *stream, struct kube_client *client, const char *token)
{
	stream->count = (struct kv_probe_count)KV_PROBE_COUNT_INIT;
	stream->lanes = xcalloc(probe->lane_count, sizeof(*stream->lanes));
	for (size_t i = 0; i < probe->lane_count; i++) {
		struct target *target = &probe->targets[i % probe->target_count];
		struct kube_tunnel_options options = {
			.namespace_name = target->namespace_name,
			.pod = target->pod,
			.port = target->endpoint.port,
			.https = target->endpoint.https,
			.token = token,
		};

		stream->lanes[i] = (struct lane){ .probe = probe, .target = target, .call = KUBE_TUNNEL_CALL_INIT };
		stream->lanes[i].tunnel = kube_tunnel_open(client, &options);
		open_lane(&stream->lanes[i]);
	}
}

static void stream_release(const struct kv_probe *probe, struct stream *stream)
{
	ARRAY_FOR_EACH (lane, stream->lanes, stream->lanes ? probe->lane_count : 0) {
		kube_tunnel_free(lane->tunnel);
		kube_tunnel_call_release(&lane->call);
		free(lane->path);
		free(lane->body);
	}
	free(stream->lanes);
	kv_probe_count_release(&stream->count);
}

void kv_probe_free(struct kv_probe *probe)
{
	if (!probe)
		return;
	loop_timer_free(probe->timer);
	stream_release(probe, &probe->writes);
	stream_release(probe, &probe->reads);
	for (size_t i = 0; i < probe->target_count; i++) {
		free(probe->targets[i].namespace_name);
		free(probe->targets[i].pod);
	}
	free(probe->targets);
	free(probe->prefix);
	free(probe->acknowledged);
	err_release(&probe->start_err);
	free(probe);
}

static void take_targets(struct kv_probe *probe, const struct cluster_state *state, const char *victim)
{
	probe->targets = xcalloc(state->server_count, sizeof(*probe->targets));
	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		struct target *target = &probe->targets[probe->target_count];

		if (!server->has_pod || !server->container || (victim && str_equal(server->name, victim)))
			continue;
		target->namespace_name = xstrdup(server->pod.namespace_name);
		target->pod = xstrdup(server->pod.name);
		target->endpoint = agent_endpoint_of(&server->agent);
		probe->target_count++;
	}
	probe->lane_count = probe->target_count * KV_PROBE_LANES;
}

static char *new_prefix(void)
{
	uint64_t number;

	if (RAND_bytes((unsigned char *)&number, sizeof(number)) != 1)
		number = (uint64_t)clock_monotonic_ms();
	return xasprintf(KV_PROBE_PREFIX "%016" PRIx64 "/", number);
}

/* Returns true if one write and one read have succeeded, or if a missing permission makes that impossible. */
static bool is_decided(void *context)
{
	const struct kv_probe *probe = context;

	return has_served(probe) || probe->start_err.kind == ERR_FORBIDDEN;
}

static int wait_until_served(struct kv_probe *probe, int64_t deadline_ms, struct err *err)
{
	int status = loop_run(probe->loop, is_decided, probe, deadline_ms, err);

	if (status == 0 && has_served(probe))
		return 0;
	if (status < 0 && err_ignore(err, ERR_TIMEOUT) < 0)
		return -1;
	if (err_move(err, &probe->start_err) < 0)
		return -1;
	return err_set(err, ERR_TIMEOUT, "timed out waiting for Consul to respond to the first write and read");
}

int kv_probe_start(struct kube_client *client, const struct cluster_state *state, const struct access *access,
                   const char *victim, int64_t deadline_ms, struct kv_probe **ret_probe, struct err *err)
{
	struct kv_probe *probe = xcalloc(1, sizeof(*probe));

	probe->client = client;
	probe->loop = kube_client_loop(client);
	probe->prefix = new_prefix();
	take_targets(probe, state, victim);
	if (probe->target_count == 0) {
		kv_probe_free(probe);
		return err_set(err, ERR_UNREACHABLE, "no server%s%s can be reached", victim ? " other than " : "",
		               victim ? victim : "");
	}
	stream_init(probe, &probe->writes, client, access_token(access));
	stream_init(probe, &probe->reads, client, access_token(access));
	probe->timer = loop_timer_new(probe->loop, on_timer, probe);
	probe->next_ms = clock_monotonic_ms();
	loop_timer_set(probe->timer, probe->next_ms);
	if (wait_until_served(probe, deadline_ms, err) < 0) {
		kv_probe_free(probe);
		return -1;
	}
	*ret_probe = probe;
	return 0;
}

/* -------------------------------------------------------------------------------------------- stop */

static bool is_quiet(void *context)
{
	return ((const struct kv_probe *)context)->busy_count == 0;
}

/*
 * Sends a request for the probe's key prefix to each server in turn, until one attempt succeeds or deadline_ms is
 * reached. *ret_lane contains the response. Status 404 (no such key) is treated as success.
 */
static int order(struct kv_probe *probe, enum kube_method method, const char *query, int64_t deadline_ms,
                 struct lane **ret_lane, struct err *err)
{
	_cleanup_err_ struct err last = ERR_INIT;

	err_set(&last, ERR_TIMEOUT, "no server responded in time");
	do {
		struct lane *lane = next_lane(probe, &probe->writes);

		if (lane) {
			send_request(lane, PROBE_ORDER, method, xasprintf(KV_PATH "%s%s", probe->prefix, query), NULL,
			             kube_deadline(probe->client, REQUEST_LEASED, deadline_ms));
			/* No deadline is needed here, because the request has its own deadline. */
			if (loop_run(probe->loop, is_quiet, probe, CLOCK_NEVER, err) < 0)
				return -1;
			*ret_lane = lane;
			err_release(&last);
			if (lane->call.http_status == 404 || take_outcome(lane, &last) == 0)
				return 0;
		}
		if (loop_sleep(probe->loop, RETRY_MS, err) < 0)
			return -1;
	} while (clock_monotonic_ms() < deadline_ms);
	err_move(err, &last);
	return -1;
}

/*
 * Stores the number of acknowledged writes that are missing in *ret_lost. text is a JSON array of the keys that exist.
 */
static int count_lost(const struct kv_probe *probe, const char *text, size_t length, int64_t *ret_lost, struct err *err)
{
	_cleanup_json_ cJSON *keys = NULL;
	size_t prefix_length = strlen(probe->prefix);
	int64_t found = 0;
	uint64_t number;

	if (json_parse(text, length, &keys, err) < 0)
		return err_wrap(err, "list of keys");
	JSON_FOR_EACH (key, keys)
		if (cJSON_IsString(key) && str_starts_with(key->valuestring, probe->prefix) &&
		    str_to_uint64(key->valuestring + prefix_length, &number) == 0 && number <= probe->last_number)
			found += probe->acknowledged[number];
	*ret_lost = probe->writes.count.served - found;
	return 0;
}

/*
 * Looks up the acknowledged writes, and counts the missing ones in result->lost. Fails only if it is interrupted. Other
 * errors are stored in result->check_err.
 */
static int check(struct kv_probe *probe, int64_t deadline_ms, struct kv_probe_result *result, struct err *err)
{
	struct err *why = &result->check_err;
	struct lane *lane;

	if (order(probe, KUBE_GET, "?keys&consistent", deadline_ms, &lane, why) < 0)
		return why->kind == ERR_INTERRUPTED ? err_move(err, why) : 0;
	if (lane->call.http_status == 404)
		result->lost = probe->writes.count.served;
	else if (count_lost(probe, buf_text(&lane->call.body_out), lane->call.body_out.len, &result->lost, why) < 0)
		return 0;
	result->checked = true;
	return 0;
}

/*
 * Deletes the probe's keys. On success, clears result->left, which is the prefix of the keys that remain in Consul.
 * Fails only if it is interrupted.
 */
static int clean_up(struct kv_probe *probe, int64_t deadline_ms, struct kv_probe_result *result, struct err *err)
{
	_cleanup_err_ struct err why = ERR_INIT;
	struct lane *lane;

	if (order(probe, KUBE_DELETE, "?recurse", deadline_ms, &lane, &why) < 0)
		return why.kind == ERR_INTERRUPTED ? err_move(err, &why) : 0;
	replace_string(&result->left, NULL);
	return 0;
}

static void take_count(struct kv_probe_count *to, struct kv_probe_count *from)
{
	*to = *from;
	*from = (struct kv_probe_count)KV_PROBE_COUNT_INIT;
}

int kv_probe_stop(struct kv_probe *probe, int64_t deadline_ms, struct kv_probe_result *ret_result, struct err *err)
{
	int64_t now = clock_monotonic_ms();
	int status;

	loop_timer_free(TAKE(probe->timer));
	kv_probe_count_end(&probe->writes.count, now);
	kv_probe_count_end(&probe->reads.count, now);
	replace_string(&ret_result->left, xstrdup(probe->prefix));
	status = loop_run(probe->loop, is_quiet, probe, deadline_ms, err);
	if (status < 0)
		status = err_ignore(err, ERR_TIMEOUT);
	if (status == 0)
		status = check(probe, deadline_ms, ret_result, err);
	if (status == 0)
		status = clean_up(probe, deadline_ms, ret_result, err);
	take_count(&ret_result->writes, &probe->writes.count);
	take_count(&ret_result->reads, &probe->reads.count);
	return status;
}
