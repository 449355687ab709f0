/* See include/consul/agent/ask_way.h: asks by tunnel, through the agent's HTTP API. */
#include "consul/agent/ask_way.h"

#include "ask_cache.h"
#include "consul/model/certificate.h"
#include "util/clock.h"
#include "util/loop.h"
#include "util/mem.h"

/*
 * How long to wait for an answer that needs a leader when all others are there. A server that has not yet noticed the
 * loss of its leader holds such a question for some 7 s, and still names the old leader.
 */
#define HELD_MS ((int64_t)2000)

/* Any request shows the certificate. */
#define ANY_PATH "/v1/status/leader"

struct question_call {
	struct ask_tunnel *way;
	const struct ask_question *question;
	struct kube_tunnel_call call;
	bool answered;
};

struct ask_tunnel {
	const struct ask_target *target;
	struct kube_tunnel *tunnel;
	struct question_call calls[ASK_QUESTIONS];
	struct question_call autopilot; /* asked if the server is the leader */
	struct kube_client *client;
	struct kube_tunnel *beside; /* for the certificate: to the HTTPS port, if questions use plain HTTP */
	struct kube_tunnel_call beside_call;
	int64_t deadline_ms;
	bool wants_certificate;
	size_t left;
	struct loop_timer *held; /* runs while only questions that need a leader are open */
	ask_way_done *done;
	void *context;
};

static bool lacks_only_what_needs_a_leader(const struct ask_tunnel *way)
{
	for (size_t i = 0; i < ASK_QUESTIONS; i++)
		if (!way->calls[i].answered && !way->calls[i].question->needs_leader)
			return false;
	return true;
}

/* The other answers have to suffice. */
static void give_up_the_rest(struct ask_tunnel *way, const char *why)
{
	for (size_t i = 0; i < ASK_QUESTIONS; i++)
		if (!way->calls[i].answered)
			err_set(ask_question_err(way->calls[i].question, way->target->view), ERR_UNAVAILABLE,
			        "Consul does not answer %s %s", way->calls[i].question->path, why);
	way->left = 0;
}

static void wait_for_the_rest(struct ask_tunnel *way)
{
	const struct view *view = way->target->view;

	if (!lacks_only_what_needs_a_leader(way))
		return;
	if (ask_knows_no_leader(view))
		give_up_the_rest(way, "without a leader");
	else if (ask_token_is_unknown(view))
		give_up_the_rest(way, "for an unknown token");
	else if ((view->self_known && view->peers_known) || view->self_err.kind == ERR_FORBIDDEN)
		loop_timer_set(way->held, clock_monotonic_ms() + HELD_MS);
}

static void finish(struct ask_tunnel *way)
{
	kube_tunnel_free(TAKE(way->tunnel)); /* closes the connection now, not when the last server has answered */
	kube_tunnel_free(TAKE(way->beside));
	loop_timer_free(TAKE(way->held));
	way->done(way->context);
}

static void on_held(void *context)
{
	struct ask_tunnel *way = context;

	give_up_the_rest(way, "within 2 s");
	finish(way);
}

/* The same for all connections to one server; unknown if it cannot be read. */
static void take_certificate(struct view *view, const char *pem)
{
	_cleanup_err_ struct err unreadable = ERR_INIT;

	if (pem && !view->certificate.known && certificate_read(pem, &view->certificate, &unreadable) < 0)
		certificate_release(&view->certificate);
}

/* A missing certificate is not an error of the server. */
static void on_beside(void *context, struct kube_tunnel_call *call)
{
	struct ask_tunnel *way = context;
	struct view *view = way->target->view;

	take_certificate(view, call->certificate);
	view->certificate_beside = view->certificate.known;
	kube_tunnel_call_release(call);
	if (--way->left == 0)
		finish(way);
}

/* Clients use the HTTPS port, whose certificate expires, even if questions use plain HTTP. */
static void look_beside(struct ask_tunnel *way)
{
	const struct ask_endpoint endpoint = { .port = (uint16_t)way->target->view->self.https_port, .https = true };
	const struct kube_tunnel_options options = ask_tunnel_options(way->target->pod, endpoint, NULL);

	way->beside = kube_tunnel_open(way->client, &options);
	way->beside_call = (struct kube_tunnel_call)KUBE_TUNNEL_CALL_INIT;
	way->beside_call.method = KUBE_GET;
	way->beside_call.path = ANY_PATH;
	way->beside_call.wants_certificate = true;
	way->left++;
	kube_tunnel_start(way->beside, &way->beside_call, clock_sooner(way->deadline_ms, HELD_MS), on_beside, way);
}

static bool is_all_answered(const struct ask_tunnel *way)
{
	for (size_t i = 0; i < ASK_QUESTIONS; i++)
		if (!way->calls[i].answered)
			return false;
	return true;
}

static void on_answer(void *context, struct kube_tunnel_call *call);

static void ask(struct ask_tunnel *way, const struct ask_question *question, struct question_call *asked)
{
	*asked = (struct question_call){ .way = way, .question = question, .call = KUBE_TUNNEL_CALL_INIT };
	asked->call.method = KUBE_GET;
	asked->call.path = question->path;
	asked->call.wants_certificate = way->wants_certificate;
	way->left++;
	kube_tunnel_start(way->tunnel, &asked->call, way->deadline_ms, on_answer, asked);
}

/* Takes one answer. A plane stays known if the question for another one fails. */
static void on_answer(void *context, struct kube_tunnel_call *call)
{
	struct question_call *asked = context;
	struct ask_tunnel *way = asked->way;
	struct view *view = way->target->view;

	if (err_is_set(&call->err))
		err_move(ask_question_err(asked->question, view), &call->err);
	else
		ask_cache_take_http(way->target->cache, asked->question, call->http_status, &call->body_out, view);
	take_certificate(view, call->certificate);
	kube_tunnel_call_release(call);
	asked->answered = true;
	way->left--;
	if (!way->autopilot.question && ask_has_autopilot(view))
		ask(way, &ask_autopilot, &way->autopilot);
	if (!way->beside && !way->wants_certificate && view->self_known && view->self.https_port > 0)
		look_beside(way);
	if (way->left > 0 && !is_all_answered(way))
		wait_for_the_rest(way);
	if (way->left == 0)
		finish(way);
}

/* Questions that need a leader come last: a server may hold them, and with them all that follow on the connection. */
static void start(struct ask_tunnel *way, bool needing_a_leader)
{
	for (size_t i = 0; i < ASK_QUESTIONS; i++)
		if (ask_questions[i].needs_leader == needing_a_leader)
			ask(way, &ask_questions[i], &way->calls[i]);
}

struct ask_tunnel *ask_tunnel_start(struct kube_client *client, const struct ask_target *target, const char *token,
                                    int64_t deadline_ms, ask_way_done *done, void *context)
{
	struct ask_endpoint endpoint = ask_endpoint_of(target->agent);
	const struct kube_tunnel_options options = ask_tunnel_options(target->pod, endpoint, token);
	struct ask_tunnel *way = xcalloc(1, sizeof(*way));

	way->client = client;
	way->target = target;
	way->deadline_ms = deadline_ms;
	way->wants_certificate = endpoint.https;
	way->done = done;
	way->context = context;
	way->held = loop_timer_new(kube_client_loop(client), on_held, way);
	way->tunnel = kube_tunnel_open(client, &options);
	start(way, false);
	start(way, true);
	return way;
}

void ask_tunnel_free(struct ask_tunnel *way)
{
	if (!way)
		return;
	kube_tunnel_free(way->tunnel);
	kube_tunnel_free(way->beside);
	kube_tunnel_call_release(&way->beside_call);
	loop_timer_free(way->held);
	for (size_t i = 0; i < ASK_QUESTIONS; i++)
		kube_tunnel_call_release(&way->calls[i].call);
	kube_tunnel_call_release(&way->autopilot.call);
	free(way);
}
