/*
 * See include/consul/agent/query_transport.h: asks by tunnel, through the agent's HTTP API.
 *
 * Clients use the HTTPS port, whose certificate expires. If the questions use plain HTTP, a handshake beside them shows
 * it. That saves a round trip, so it is also the shortcut for HTTPS servers with a plain port on their loopback
 * address.
 */
#include "consul/agent/query_transport.h"

#include "consul/model/certificate.h"
#include "query_cache.h"
#include "util/clock.h"
#include "util/loop.h"
#include "util/mem.h"

/*
 * How long to wait for the certificate, or for an answer that needs a leader, when all others are there. A server that
 * has not yet noticed the loss of its leader holds such a question for some 7 s, and still names the old leader.
 */
#define HELD_MS ((int64_t)2000)

struct question_call {
	struct ask_tunnel *way;
	const struct ask_question *question; /* NULL: not asked */
	struct kube_tunnel_call call;
	bool answered; /* or given up */
};

struct ask_tunnel {
	struct kube_client *client;
	const struct ask_target *target;
	const char *token;
	int64_t deadline_ms;
	ask_way_done *done;
	void *context;

	struct ask_endpoint endpoint;
	bool is_shortcut;
	bool has_spoken; /* the endpoint has answered with HTTP */
	struct kube_tunnel *tunnel;
	struct question_call calls[ASK_QUESTIONS];
	struct question_call autopilot; /* counts if the server is the leader */
	struct kube_tunnel_call handshake;
	bool is_shaking;
	struct kube_tunnel *beside; /* for the handshake with a port that only the server itself has named */
	struct kube_tunnel_call beside_handshake;
	struct loop_timer *held; /* of HELD_MS */
	bool is_held;
};

static void on_answer(void *context, struct kube_tunnel_call *call);
static void on_handshake(void *context, struct kube_tunnel_call *call);

/* ---------------------------------------------------------------------------------------------- asking */

static void ask(struct ask_tunnel *way, const struct ask_question *question, struct question_call *asked)
{
	*asked = (struct question_call){ .way = way, .question = question, .call = KUBE_TUNNEL_CALL_INIT };
	asked->call.method = KUBE_GET;
	asked->call.path = question->path;
	asked->call.wants_certificate = way->endpoint.https;
	kube_tunnel_start(way->tunnel, &asked->call, way->deadline_ms, on_answer, asked);
}

static void ask_those(struct ask_tunnel *way, bool needing_a_leader)
{
	for (size_t i = 0; i < ASK_QUESTIONS; i++)
		if (ask_questions[i].needs_leader == needing_a_leader)
			ask(way, &ask_questions[i], &way->calls[i]);
}

static void shake_hands(struct ask_tunnel *way, struct kube_tunnel *tunnel, int64_t port, struct kube_tunnel_call *call)
{
	*call = (struct kube_tunnel_call){ .path = "/", .handshake_port = (uint16_t)port };
	way->is_shaking = true;
	kube_tunnel_start(tunnel, call, way->deadline_ms, on_handshake, way);
}

/* Questions that need a leader come last: a server may hold them, and with them all that follow on the connection. */
static void open_tunnel(struct ask_tunnel *way, struct ask_endpoint endpoint)
{
	const struct ask_target *target = way->target;
	struct kube_tunnel_options options = ask_tunnel_options(target->pod, endpoint, way->token);

	options.all_at_once = target->in_one_trip;
	way->endpoint = endpoint;
	way->tunnel = kube_tunnel_open(way->client, &options);
	ask_those(way, false);
	ask_those(way, true);
	if (target->in_one_trip)
		ask(way, &ask_autopilot, &way->autopilot);
	if (!endpoint.https && target->agent->https_port > 0)
		shake_hands(way, way->tunnel, target->agent->https_port, &way->handshake);
}

static void close_tunnel(struct ask_tunnel *way)
{
	kube_tunnel_free(TAKE(way->tunnel));
	kube_tunnel_free(TAKE(way->beside));
	for (size_t i = 0; i < ASK_QUESTIONS; i++)
		kube_tunnel_call_release(&way->calls[i].call);
	kube_tunnel_call_release(&way->autopilot.call);
	kube_tunnel_call_release(&way->handshake);
	kube_tunnel_call_release(&way->beside_handshake);
	loop_timer_set(way->held, CLOCK_NEVER);
	way->autopilot.question = NULL;
	way->is_shaking = way->is_held = false;
}

/* What depends on the server's own state. */
static void ask_more(struct ask_tunnel *way)
{
	const struct view *view = way->target->view;
	const int64_t port = view->self.https_port;

	if (!way->autopilot.question && ask_has_autopilot(view))
		ask(way, &ask_autopilot, &way->autopilot);
	if (!way->endpoint.https && !way->beside && view->self_known && port > 0 &&
	    port != way->handshake.handshake_port) {
		const struct kube_tunnel_options options = ask_tunnel_options(way->target->pod, way->endpoint, NULL);

		way->beside = kube_tunnel_open(way->client, &options);
		shake_hands(way, way->beside, port, &way->beside_handshake);
	}
}

/* ---------------------------------------------------------------------------------------------- ending */

/* One of the two ports does not work. Only asking on the port of the clients shows what that means for them. */
static bool has_shortcut_failed(const struct ask_tunnel *way)
{
	return way->is_shortcut && way->has_spoken != way->target->view->certificate.known &&
	       clock_monotonic_ms() < way->deadline_ms;
}

static void finish(struct ask_tunnel *way)
{
	struct view *view = way->target->view;

	close_tunnel(way); /* now, not when the last server has answered */
	if (has_shortcut_failed(way)) {
		view_release(view);
		view->way = ASK_TUNNEL;
		way->is_shortcut = false;
		open_tunnel(way, ask_endpoint_of(way->target->agent));
		return;
	}
	if (!ask_has_autopilot(view))
		autopilot_view_release(&view->autopilot);
	way->done(way->context);
}

/* The other answers have to suffice. */
static void give_up_the_rest(struct ask_tunnel *way, const char *why)
{
	for (struct question_call *asked = way->calls; asked < way->calls + ASK_QUESTIONS; asked++) {
		if (!asked->answered)
			err_set(ask_question_err(asked->question, way->target->view), ERR_UNAVAILABLE,
			        "Consul does not answer %s %s", asked->question->path, why);
		asked->answered = true;
	}
}

static void on_held(void *context)
{
	struct ask_tunnel *way = context;

	give_up_the_rest(way, "within 2 s");
	finish(way);
}

static bool is_answered(const struct ask_tunnel *way, bool needing_a_leader)
{
	for (size_t i = 0; i < ASK_QUESTIONS; i++)
		if (ask_questions[i].needs_leader == needing_a_leader && !way->calls[i].answered)
			return false;
	return true;
}

/* After each answer: asks more, goes on waiting, or ends. */
static void proceed(struct ask_tunnel *way)
{
	const struct view *view = way->target->view;
	bool suffices = (view->self_known && view->peers_known) || view->self_err.kind == ERR_FORBIDDEN;

	ask_more(way);
	if (!is_answered(way, false))
		return;
	if (ask_knows_no_leader(view))
		give_up_the_rest(way, "without a leader");
	else if (ask_token_is_unknown(view))
		give_up_the_rest(way, "for an unknown token");
	if (is_answered(way, true) && !way->is_shaking && (!ask_has_autopilot(view) || way->autopilot.answered)) {
		finish(way);
	} else if (!way->is_held && (suffices || is_answered(way, true))) {
		way->is_held = true;
		loop_timer_set(way->held, clock_monotonic_ms() + HELD_MS);
	}
}

/* --------------------------------------------------------------------------------------------- answers */

/* The same for all connections to one server; unknown if it cannot be read. */
static void take_certificate(struct view *view, const char *pem)
{
	_cleanup_err_ struct err unreadable = ERR_INIT;

	if (pem && !view->certificate.known && certificate_read(pem, &view->certificate, &unreadable) < 0)
		certificate_release(&view->certificate);
}

/* A missing certificate is not an error of the server. */
static void on_handshake(void *context, struct kube_tunnel_call *call)
{
	struct ask_tunnel *way = context;
	struct view *view = way->target->view;

	if (way->beside && call == &way->handshake)
		return; /* the server has named another port */
	take_certificate(view, call->certificate);
	view->certificate_beside = view->certificate.known;
	way->is_shaking = false;
	proceed(way);
}

/* A plane stays known if the question for another one fails. */
static void on_answer(void *context, struct kube_tunnel_call *call)
{
	struct question_call *asked = context;
	struct ask_tunnel *way = asked->way;
	struct view *view = way->target->view;

	if (asked->answered)
		return;
	asked->answered = true;
	way->has_spoken |= call->http_status != 0;
	if (err_is_set(&call->err))
		err_move(ask_question_err(asked->question, view), &call->err);
	else
		ask_cache_take_http(way->target->cache, asked->question, call->http_status, &call->body_out, view);
	take_certificate(view, call->certificate);
	kube_tunnel_call_release(call);
	proceed(way);
}

/* -------------------------------------------------------------------------------------------- exported */

struct ask_tunnel *ask_tunnel_start(struct kube_client *client, const struct ask_target *target, int64_t deadline_ms,
                                    ask_way_done *done, void *context)
{
	const struct ask_endpoint endpoint = ask_endpoint_of(target->agent), plain = { .port = target->plain_port };
	struct ask_tunnel *way = xcalloc(1, sizeof(*way));

	way->client = client;
	way->target = target;
	way->deadline_ms = deadline_ms;
	way->done = done;
	way->context = context;
	way->held = loop_timer_new(kube_client_loop(client), on_held, way);
	way->is_shortcut = endpoint.https && target->plain_port > 0;
	open_tunnel(way, way->is_shortcut ? plain : endpoint);
	kube_tunnel_hold(way->tunnel);
	return way;
}

void ask_tunnel_go(struct ask_tunnel *way, const char *token)
{
	way->token = token;
	kube_tunnel_go(way->tunnel, token);
}

void ask_tunnel_free(struct ask_tunnel *way)
{
	if (!way)
		return;
	close_tunnel(way);
	loop_timer_free(way->held);
	free(way);
}
