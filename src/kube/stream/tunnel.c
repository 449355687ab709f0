/* See tunnel_connection.h for an overview of the tunnel code. */
#include "kube/stream/tunnel.h"

#include <assert.h>
#include <string.h>

#include "kube/rest/resource.h"
#include "tunnel_connection.h"
#include "util/clock.h"
#include "util/mem.h"
#include "util/str.h"

/* This is the maximum number of bytes of the kubelet's text in an error. */
#define SHOWN_MAX 500

/*
 * This is the maximum number of connections to the pod for plain HTTP requests. The tunnel options all_at_once and
 * in_turn override it.
 */
#define PLAIN_LANES 3

/* Adds a prefix such as "pod consul-0 port 8500: " to the error, unless the message already contains the pod name. */
static void wrap(const struct tunnel_request *request, struct err *err)
{
	const struct kube_tunnel_options *options = &request->tunnel->options;
	const uint16_t other_port = request->call->handshake_port;

	if (!strstr(err->message, options->pod))
		err_wrap(err, "pod %s port %u", options->pod, other_port ? other_port : options->port);
}

/* -------------------------------------------------------------------------------- ends of requests */

static void append(struct tunnel_request **list, struct tunnel_request *request)
{
	while (*list)
		list = &(*list)->next;
	request->next = NULL;
	*list = request;
}

static void detach(struct tunnel_request **list, const struct tunnel_request *request)
{
	while (*list && *list != request)
		list = &(*list)->next;
	if (*list)
		*list = request->next;
}

static void act_soon(struct kube_tunnel *tunnel)
{
	loop_timer_set(tunnel->soon, clock_monotonic_ms());
}

/*
 * The request's `done` callback is not called here. The timer callback on_soon calls it later from the event loop,
 * where `done` can safely free the tunnel.
 */
void tunnel_end_request(struct tunnel_request *request, struct err *err)
{
	struct kube_tunnel *tunnel = request->tunnel;

	tunnel_request_stop(request);
	detach(&tunnel->waiting, request);
	loop_timer_set(request->timer, CLOCK_NEVER);
	if (err_is_set(&request->sink_err)) {
		/* The sink's error takes precedence. It is unrelated to the pod, so the pod name is not added. */
		err_release(err);
		err_move(&request->call->err, &request->sink_err);
	} else if (err_is_set(err)) {
		wrap(request, err);
		err_move(&request->call->err, err);
	}
	append(&tunnel->ended, request);
	act_soon(tunnel);
}

void tunnel_put_back(struct tunnel_request *request)
{
	struct kube_tunnel *tunnel = request->tunnel;

	tunnel_request_stop(request);
	request->was_put_back = true;
	request->next = tunnel->waiting;
	tunnel->waiting = request;
	act_soon(tunnel);
}

void tunnel_repeat(struct tunnel_request *request, int64_t delay_ms)
{
	struct kube_tunnel_call *call = request->call;

	/* The server may have responded before it had read the whole file. */
	if (call->file_size > 0)
		lane_spend(request->lane);
	tunnel_request_stop(request);
	buf_clear(&call->body_out);
	call->http_status = 0;
	request->is_whole_when_quiet = request->was_put_back = false;
	request->is_delayed = true;
	append(&request->tunnel->delayed, request);
	loop_timer_set(request->timer, clock_monotonic_ms() + delay_ms);
	act_soon(request->tunnel);
}

static void end_delay(struct tunnel_request *request)
{
	request->is_delayed = false;
	detach(&request->tunnel->delayed, request);
	append(&request->tunnel->waiting, request);
	loop_timer_set(request->timer, request->deadline_ms);
	act_soon(request->tunnel);
}

static void end_with_copy(struct tunnel_request *request, const struct err *err)
{
	struct err copy = ERR_INIT;

	err_copy(&copy, err);
	tunnel_end_request(request, &copy);
}

/*
 * Ends a request that performs only a TLS handshake. The request finishes only after the last handshake message has
 * been sent, because the server in the pod logs an error if the client disconnects earlier.
 */
void tunnel_end_handshake(struct tunnel_request *request)
{
	struct kube_websocket *websocket = request->tunnel->websocket;
	struct lane *lane = request->lane;
	struct err err = ERR_INIT;

	if (websocket && !lane->is_spent && lane_read(lane, &err) == 0)
		request->is_draining = true;
	lane_spend(lane);
	if (!request->is_draining || kube_websocket_queued(websocket) == 0)
		tunnel_end_request(request, &err);
}

static void end_drained(struct kube_tunnel *tunnel)
{
	for (size_t i = 0; i < tunnel->lane_count; i++) {
		struct tunnel_request *request = tunnel->lanes[i]->request;
		struct err none = ERR_INIT;

		if (request && request->is_draining)
			tunnel_end_request(request, &none);
	}
}

static void on_timer(void *context)
{
	struct tunnel_request *request = context;
	const struct kube_tunnel *tunnel = request->tunnel;
	struct err err = ERR_INIT;

	if (request->is_delayed) {
		end_delay(request);
		return;
	}
	if (request->lane)
		lane_spend(request->lane);
	if (request->is_whole_when_quiet)
		curl->easy_getinfo(request->easy, CURLINFO_RESPONSE_CODE, &request->call->http_status);
	else if (tunnel->is_open)
		err_set(&err, ERR_TIMEOUT, "timed out waiting for the response to %s", request->call->path);
	else
		err_set(&err, ERR_TIMEOUT, "timed out waiting for the API server to open the tunnel");
	tunnel_end_request(request, &err);
}

/* ------------------------------------------------------------------------------------- WebSocket */

static void free_lanes(struct kube_tunnel *tunnel)
{
	while (tunnel->lane_count > 0)
		lane_free(tunnel->lanes[--tunnel->lane_count]);
}

static void close_websocket(struct kube_tunnel *tunnel)
{
	kube_websocket_free(TAKE(tunnel->websocket));
	tunnel->is_open = false;
}

/* Returns the first waiting request for this lane's port, or NULL. */
static struct tunnel_request *waiting_for(const struct lane *lane)
{
	struct tunnel_request *request = lane->tunnel->waiting;

	while (request && request->call->handshake_port != lane->handshake_port)
		request = request->next;
	return request;
}

static void fail_waiting(struct kube_tunnel *tunnel, const struct err *err)
{
	while (tunnel->waiting)
		end_with_copy(tunnel->waiting, err);
}

void tunnel_fail(struct kube_tunnel *tunnel, const struct err *err)
{
	close_websocket(tunnel);
	for (size_t i = 0; i < tunnel->lane_count; i++) {
		struct lane *lane = tunnel->lanes[i];

		lane_spend(lane);
		if (lane->request)
			end_with_copy(lane->request, err);
	}
	fail_waiting(tunnel, err);
}

void tunnel_update_pause(struct kube_tunnel *tunnel)
{
	bool is_full = false;

	for (size_t i = 0; i < tunnel->lane_count; i++)
		is_full = is_full || tunnel->lanes[i]->pending.len > 0;
	if (tunnel->websocket)
		kube_websocket_pause(tunnel->websocket, is_full);
}

/* ------------------------------------------------------------------------------------- its events */

static void on_open(void *context)
{
	struct kube_tunnel *tunnel = context;

	tunnel->is_open = true;
	act_soon(tunnel);
}

static void watch_lanes(struct kube_tunnel *tunnel)
{
	for (size_t i = 0; i < tunnel->lane_count; i++)
		lane_watch(tunnel->lanes[i]);
}

static void on_drained(void *context)
{
	end_drained(context);
	watch_lanes(context);
}

/*
 * Converts the kubelet's error text to an error. Only the end of the text is kept, because it contains the cause. An
 * example is "error forwarding port 8500 to pod …, uid : failed to … "/var/run/netns/…": failed to connect to
 * localhost:8500 …: dial tcp4 127.0.0.1:8500: connect: connection refused …".
 */
static void set_port_error(const struct portforward_event *event, uint16_t port, struct err *err)
{
	_cleanup_free_ char *number = xasprintf("%u", port);
	_cleanup_free_ char *text = xstrndup((const char *)event->data, event->length);
	const char *cause = strstr(text, "dial ");
	_cleanup_free_ char *shown = NULL;
	size_t length = strlen(text);

	while (length > 0 && text[length - 1] == '\n')
		text[--length] = '\0';
	shown = str_visible(cause ? cause : text, SHOWN_MAX);
	if (!strstr(text, "onnection refused")) {
		err_set(err, ERR_UNREACHABLE, "%s", shown);
		return;
	}
	err_set(err, ERR_UNREACHABLE, "nothing listens on that port (connection refused)");
	err_set_cause(err, ERR_CAUSE_PORT_CLOSED, number);
}

/*
 * Handles the kubelet's report that a lane's connection to the port has failed. The waiting requests for the same port
 * are also ended, because they would fail in the same way.
 */
static void on_port_error(struct kube_tunnel *tunnel, struct lane *lane, const struct portforward_event *event)
{
	_cleanup_err_ struct err err = ERR_INIT;

	if (lane->is_spent)
		return;
	set_port_error(event, lane->handshake_port ? lane->handshake_port : tunnel->options.port, &err);
	lane_spend(lane);
	if (lane->request)
		end_with_copy(lane->request, &err);
	else if (!tunnel->is_held)
		return;
	while (waiting_for(lane))
		end_with_copy(waiting_for(lane), &err);
}

static void on_message(void *context, const unsigned char *data, size_t length)
{
	struct kube_tunnel *tunnel = context;
	struct portforward_event event;
	_cleanup_err_ struct err err = ERR_INIT;
	int status = portforward_decode(&tunnel->forward, data, length, &event, &err);

	if (status == 0 && event.kind == PORTFORWARD_DATA)
		status = lane_write(tunnel->lanes[event.lane], event.data, event.length, &err);
	else if (status == 0 && event.kind == PORTFORWARD_ERROR)
		on_port_error(tunnel, tunnel->lanes[event.lane], &event);
	if (status < 0)
		tunnel_fail(tunnel, &err);
}

/*
 * Handles the end of the WebSocket. An error fails all requests. After a normal close, each lane passes the end of the
 * stream on to libcurl, which decides whether its response is complete.
 */
static void on_end(void *context, const struct err *err)
{
	struct kube_tunnel *tunnel = context;

	if (err) {
		tunnel_fail(tunnel, err);
		return;
	}
	close_websocket(tunnel);
	end_drained(tunnel);
	for (size_t i = 0; i < tunnel->lane_count; i++)
		lane_end(tunnel->lanes[i]);
	act_soon(tunnel);
}

static char *render_path(const struct kube_tunnel *tunnel)
{
	const struct kube_tunnel_options *options = &tunnel->options;
	_cleanup_free_ char *pod = kube_object_path(KUBE_PODS, options->namespace_name, options->pod);
	struct buf path = BUF_TEXT;

	buf_addf(&path, "%s/portforward", pod);
	for (size_t i = 0; i < tunnel->lane_count; i++)
		buf_addf(&path, "%cports=%u", i ? '&' : '?', tunnel->forward.ports[i]);
	return buf_detach(&path);
}

static int add_lane(struct kube_tunnel *tunnel, uint16_t handshake_port, struct err *err)
{
	if (lane_new(tunnel, tunnel->lane_count, &tunnel->lanes[tunnel->lane_count], err) < 0)
		return -1;
	tunnel->lanes[tunnel->lane_count++]->handshake_port = handshake_port;
	portforward_add(&tunnel->forward, handshake_port ? handshake_port : tunnel->options.port);
	return 0;
}

/* Creates the lanes (connections) for the waiting requests, plus at most one lane for a TLS handshake. */
static int add_lanes(struct kube_tunnel *tunnel, struct err *err)
{
	const struct kube_tunnel_options *options = &tunnel->options;
	const bool has_one = options->https || options->in_turn;
	const size_t most = options->all_at_once ? TUNNEL_LANES_MAX - 1 : has_one ? 1 : PLAIN_LANES;
	uint16_t handshake_port = 0;

	portforward_init(&tunnel->forward, options->port, 0);
	for (const struct tunnel_request *request = tunnel->waiting; request; request = request->next) {
		if (request->call->handshake_port)
			handshake_port = request->call->handshake_port;
		else if (tunnel->lane_count < most && add_lane(tunnel, 0, err) < 0)
			return -1;
	}
	return handshake_port ? add_lane(tunnel, handshake_port, err) : 0;
}

static void open_websocket(struct kube_tunnel *tunnel)
{
	static const char *const protocols[] = { "v4.channel.k8s.io", NULL };
	static const struct kube_websocket_events events = {
		.on_open = on_open, .on_message = on_message, .on_drained = on_drained, .on_end = on_end
	};
	_cleanup_err_ struct err err = ERR_INIT;
	_cleanup_free_ char *path = NULL;

	close_websocket(tunnel);
	free_lanes(tunnel);
	if (add_lanes(tunnel, &err) < 0) {
		fail_waiting(tunnel, &err);
		return;
	}
	path = render_path(tunnel);
	tunnel->websocket = kube_websocket_open(tunnel->client, path, protocols, &events, tunnel);
	kube_websocket_set_retry(tunnel->websocket, tunnel->waiting->deadline_ms, true);
	watch_lanes(tunnel);
}

/* ------------------------------------------------------------------------------------------- turns */

/* Calls the `done` callbacks of the finished requests. Returns false if a callback freed the tunnel. */
static bool notify(struct kube_tunnel *tunnel)
{
	tunnel->is_telling = true;
	while (!tunnel->doomed && !tunnel->is_held && tunnel->ended) {
		struct tunnel_request *request = tunnel->ended;
		struct kube_tunnel_call *call = request->call;
		kube_tunnel_done *done = request->done;
		void *context = request->context;

		tunnel->ended = request->next;
		tunnel_request_free(request);
		done(context, call);
	}
	tunnel->is_telling = false;
	if (!tunnel->doomed)
		return true;
	free(tunnel);
	return false;
}

static bool is_idle(const struct lane *lane)
{
	return !lane->is_spent && !lane->ends && !lane->request;
}

/*
 * Returns true if the lanes are of no further use: no lane is running a request, and no lane can take a waiting
 * request. After the WebSocket has closed, no lane can take a request.
 */
static bool is_used_up(const struct kube_tunnel *tunnel)
{
	for (size_t i = 0; i < tunnel->lane_count; i++) {
		const struct lane *lane = tunnel->lanes[i];

		if (lane->request || (tunnel->websocket && !lane->is_spent && waiting_for(lane)))
			return false;
	}
	return true;
}

static void dispatch(struct kube_tunnel *tunnel)
{
	if (tunnel->waiting && (tunnel->is_held ? tunnel->lane_count == 0 : is_used_up(tunnel)))
		open_websocket(tunnel);
	for (size_t i = 0; i < tunnel->lane_count && !tunnel->is_held; i++) {
		struct lane *lane = tunnel->lanes[i];
		struct tunnel_request *request = waiting_for(lane);

		if (!request || !is_idle(lane))
			continue;
		detach(&tunnel->waiting, request);
		request->next = NULL;
		tunnel_request_begin(request, lane);
	}
}

static void on_soon(void *context)
{
	struct kube_tunnel *tunnel = context;

	/* Start the next requests first. Dispatch again afterwards, because the `done` callbacks may add requests. */
	dispatch(tunnel);
	if (notify(tunnel))
		dispatch(tunnel);
}

/* ---------------------------------------------------------------------------------------- exported */

struct kube_tunnel *kube_tunnel_open(struct kube_client *client, const struct kube_tunnel_options *options)
{
	struct kube_tunnel *tunnel = xcalloc(1, sizeof(*tunnel));

	tunnel->client = client;
	tunnel->pool = websocket_pool(client);
	tunnel->options = *options;
	tunnel->soon = loop_timer_new(tunnel->pool->loop, on_soon, tunnel);
	return tunnel;
}

bool kube_tunnel_is_far(struct kube_client *client)
{
	return websocket_pool(client)->is_far;
}

void kube_tunnel_hold(struct kube_tunnel *tunnel)
{
	tunnel->is_held = true;
}

void kube_tunnel_go(struct kube_tunnel *tunnel, const char *token)
{
	tunnel->options.token = token;
	tunnel->is_held = false;
	act_soon(tunnel);
}

static void free_requests(struct tunnel_request **list)
{
	while (*list) {
		struct tunnel_request *request = *list;

		*list = request->next;
		tunnel_request_free(request);
	}
}

void kube_tunnel_free(struct kube_tunnel *tunnel)
{
	if (!tunnel)
		return;
	for (size_t i = 0; i < tunnel->lane_count; i++)
		if (tunnel->lanes[i]->request)
			tunnel_request_free(tunnel->lanes[i]->request);
	free_requests(&tunnel->waiting);
	free_requests(&tunnel->delayed);
	free_requests(&tunnel->ended);
	close_websocket(tunnel);
	free_lanes(tunnel);
	loop_timer_free(tunnel->soon);
	tunnel->doomed = true;
	if (!tunnel->is_telling)
		free(tunnel);
}

void kube_tunnel_start(struct kube_tunnel *tunnel, struct kube_tunnel_call *call, int64_t deadline_ms,
                       kube_tunnel_done *done, void *context)
{
	struct tunnel_request *request = xcalloc(1, sizeof(*request));

	assert(!err_is_set(&call->err) && call->path && *call->path == '/');
	request->tunnel = tunnel;
	request->call = call;
	request->done = done;
	request->context = context;
	request->deadline_ms = deadline_ms;
	call->retry = (struct retry){ .deadline_ms = deadline_ms };
	request->timer = loop_timer_new(tunnel->pool->loop, on_timer, request);
	loop_timer_set(request->timer, deadline_ms);
	append(&tunnel->waiting, request);
	act_soon(tunnel);
}

void kube_tunnel_count_down(void *context, struct kube_tunnel_call *call)
{
	size_t *left = context;

	(void)call;
	(*left)--;
}

int kube_tunnel_perform(struct kube_tunnel *tunnel, struct kube_tunnel_call *call, int64_t deadline_ms, struct err *err)
{
	size_t left = 1;

	kube_tunnel_start(tunnel, call, deadline_ms, kube_tunnel_count_down, &left);
	if (loop_run_all(tunnel->pool->loop, &left, err) < 0)
		return -1;
	return err_move(err, &call->err);
}

void kube_tunnel_call_release(struct kube_tunnel_call *call)
{
	buf_release(&call->body_out);
	err_release(&call->err);
	replace_string(&call->certificate, NULL);
	replace_string(&call->reason, NULL);
	call->http_status = 0;
}
