/*
 * This file queries a server through a tunnel to the agent's HTTP API.
 *
 * Clients use the HTTPS port, whose certificate can expire. If the queries use plain HTTP, a separate TLS handshake
 * runs in parallel to fetch that certificate. Plain HTTP with a parallel handshake takes one round trip less than
 * HTTPS. For that reason, an HTTPS server that also has a plain port on its loopback address is queried through the
 * plain port. The code calls this the "shortcut".
 */
#include "consul/agent/query_transport.h"

#include "consul/model/tls/certificate.h"
#include "query_cache.h"
#include "util/clock.h"
#include "util/loop.h"
#include "util/mem.h"

/*
 * This is how long to wait for the certificate, or for a response that needs a leader, after all other responses have
 * arrived. A server that has not yet noticed the loss of its leader blocks such a query for about 7 s, and still
 * reports the old leader.
 */
#define HELD_MS ((int64_t)2000)

struct question_call {
	struct query_tunnel *query;
	const struct query_question *question; /* NULL if the query was not sent. */
	struct kube_tunnel_call call;
	bool answered; /* The query has finished or was abandoned. */
};

struct query_tunnel {
	struct kube_client *client;
	const struct query_target *target;
	const char *token;
	int64_t deadline_ms;
	query_done *done;
	void *context;

	struct agent_endpoint endpoint;
	bool is_shortcut;
	bool has_spoken; /* Whether the endpoint has returned an HTTP response. */
	bool are_members_filtered;
	struct kube_tunnel *tunnel;
	struct question_call calls[QUERY_QUESTIONS];
	struct question_call follow_ups[QUERY_FOLLOW_UPS];
	struct kube_tunnel_call handshake;
	bool is_shaking;
	/* A second tunnel, to fetch the certificate if the server reports an HTTPS port other than the expected one. */
	struct kube_tunnel *beside;
	struct kube_tunnel_call beside_handshake;
	struct loop_timer *held; /* The timer for HELD_MS. */
	bool is_held;
};

static void on_answer(void *context, struct kube_tunnel_call *call);
static void on_handshake(void *context, struct kube_tunnel_call *call);

/* ---------------------------------------------------------------------------------------------- asking */

static void ask(struct query_tunnel *query, const struct query_question *question, struct question_call *asked)
{
	*asked = (struct question_call){ .query = query, .question = question, .call = KUBE_TUNNEL_CALL_INIT };
	asked->call.method = KUBE_GET;
	asked->call.path = question->path;
	asked->call.wants_certificate = query->endpoint.https;
	kube_tunnel_start(query->tunnel, &asked->call, query->deadline_ms, on_answer, asked);
}

static void ask_those(struct query_tunnel *query, bool needing_a_leader)
{
	for (size_t i = 0; i < QUERY_QUESTIONS; i++)
		if (query_questions[i].needs_leader == needing_a_leader)
			ask(query, &query_questions[i], &query->calls[i]);
}

static void shake_hands(struct query_tunnel *query, struct kube_tunnel *tunnel, int64_t port,
                        struct kube_tunnel_call *call)
{
	*call = (struct kube_tunnel_call){ .path = "/", .handshake_port = (uint16_t)port };
	query->is_shaking = true;
	kube_tunnel_start(tunnel, call, query->deadline_ms, on_handshake, query);
}

/*
 * Opens the tunnel and queues the queries. Queries that need a leader come last, because a server may block on them,
 * which also blocks all later requests on the connection.
 */
static void open_tunnel(struct query_tunnel *query, struct agent_endpoint endpoint)
{
	const struct query_target *target = query->target;
	struct kube_tunnel_options options = agent_tunnel_options(target->pod, endpoint, query->token);

	options.all_at_once = target->in_one_trip;
	options.in_turn = query->is_shortcut && !kube_tunnel_is_far(query->client);
	query->endpoint = endpoint;
	query->tunnel = kube_tunnel_open(query->client, &options);
	ask_those(query, false);
	ask_those(query, true);
	for (size_t i = 0; target->in_one_trip && i < QUERY_FOLLOW_UPS; i++)
		if (query_follow_ups[i].is_expected(target))
			ask(query, &query_follow_ups[i].question, &query->follow_ups[i]);
	if (!endpoint.https && target->agent->https_port > 0)
		shake_hands(query, query->tunnel, target->agent->https_port, &query->handshake);
}

static void close_tunnel(struct query_tunnel *query)
{
	kube_tunnel_free(TAKE(query->tunnel));
	kube_tunnel_free(TAKE(query->beside));
	for (size_t i = 0; i < QUERY_QUESTIONS; i++)
		kube_tunnel_call_release(&query->calls[i].call);
	ARRAY_FOR_EACH (asked, query->follow_ups, QUERY_FOLLOW_UPS) {
		kube_tunnel_call_release(&asked->call);
		asked->question = NULL;
	}
	kube_tunnel_call_release(&query->handshake);
	kube_tunnel_call_release(&query->beside_handshake);
	loop_timer_set(query->held, CLOCK_NEVER);
	query->is_shaking = query->is_held = false;
}

/* Sends the queries that depend on the state that the server has reported. */
static void ask_more(struct query_tunnel *query)
{
	const struct agent_view *view = query->target->view;
	const int64_t port = view->self.https_port;

	for (size_t i = 0; i < QUERY_FOLLOW_UPS; i++)
		if (!query->follow_ups[i].question && query_follow_ups[i].applies(query->target))
			ask(query, &query_follow_ups[i].question, &query->follow_ups[i]);
	if (!query->endpoint.https && !query->beside && view->self_known && port > 0 &&
	    port != query->handshake.handshake_port) {
		const struct kube_tunnel_options options =
		    agent_tunnel_options(query->target->pod, query->endpoint, NULL);

		query->beside = kube_tunnel_open(query->client, &options);
		shake_hands(query, query->beside, port, &query->beside_handshake);
	}
}

/* ---------------------------------------------------------------------------------------------- ending */

/*
 * Returns whether the queries must be repeated over HTTPS. As a shortcut, the queries to a server with both ports use
 * plain HTTP, and the HTTPS port gets only a TLS handshake. If only one of the two ports worked, the result might
 * differ from what HTTPS clients see. Returns false after the deadline.
 */
static bool has_shortcut_failed(const struct query_tunnel *query)
{
	return query->is_shortcut && query->has_spoken != query->target->view->certificate.known &&
	       clock_monotonic_ms() < query->deadline_ms;
}

/* Drops a member list from which ACLs may have removed a server, because that server would seem to be missing. */
static void drop_filtered_members(struct agent_view *view)
{
	size_t servers = 0;

	ARRAY_FOR_EACH (member, view->members, view->member_count)
		servers += member->is_server;
	if (!view->members_known || (view->peers_known && servers >= view->peer_count))
		return;
	agent_view_clear_members(view);
	err_set(&view->members_err, ERR_FORBIDDEN, "Permission denied: ACLs hide some members from the token");
}

static void finish(struct query_tunnel *query)
{
	struct agent_view *view = query->target->view;

	close_tunnel(query); /* Close this server's tunnel now, instead of when all servers have finished. */
	if (has_shortcut_failed(query)) {
		agent_view_release(view);
		view->via = VIA_TUNNEL;
		query->is_shortcut = false;
		open_tunnel(query, agent_endpoint_of(query->target->agent));
		return;
	}
	if (!query_has_autopilot(view))
		autopilot_view_release(&view->autopilot);
	if (query->are_members_filtered)
		drop_filtered_members(view);
	query->done(query->context);
}

/* Abandons the queries that have no response yet, and sets an error for each of them. */
static void give_up_the_rest(struct query_tunnel *query, const char *why)
{
	ARRAY_FOR_EACH (asked, query->calls, QUERY_QUESTIONS) {
		if (!asked->answered)
			err_set(query_question_err(asked->question, query->target->view), ERR_UNAVAILABLE,
			        "Consul did not respond to %s %s", asked->question->path, why);
		asked->answered = true;
	}
}

static bool awaits_follow_ups(const struct query_tunnel *query)
{
	for (size_t i = 0; i < QUERY_FOLLOW_UPS; i++)
		if (query_follow_ups[i].applies(query->target) && !query->follow_ups[i].answered)
			return true;
	return false;
}

static void on_held(void *context)
{
	struct query_tunnel *query = context;
	const bool is_leader = query->target->view->self.role == RAFT_LEADER;

	/* The verdict depends on the leader's remaining responses, so a diagnosis waits for them until the deadline. */
	if (query->target->is_diagnosis && is_leader && awaits_follow_ups(query) && !query->is_shaking)
		return;
	give_up_the_rest(query, "within 2 s");
	finish(query);
}

static bool is_answered(const struct query_tunnel *query, bool needing_a_leader)
{
	for (size_t i = 0; i < QUERY_QUESTIONS; i++)
		if (query_questions[i].needs_leader == needing_a_leader && !query->calls[i].answered)
			return false;
	return true;
}

/* Runs after each response, and decides whether to send more queries, keep waiting, or finish. */
static void proceed(struct query_tunnel *query)
{
	const struct agent_view *view = query->target->view;
	bool suffices = (view->self_known && view->peers_known) || view->self_err.kind == ERR_FORBIDDEN;

	ask_more(query);
	if (!is_answered(query, false))
		return;
	if (query_knows_no_leader(view))
		give_up_the_rest(query, "because it has no leader");
	else if (query_token_is_unknown(view))
		give_up_the_rest(query, "because it does not recognize the ACL token");
	if (is_answered(query, true) && !query->is_shaking && !awaits_follow_ups(query)) {
		finish(query);
	} else if (!query->is_held && (suffices || is_answered(query, true))) {
		query->is_held = true;
		loop_timer_set(query->held, clock_monotonic_ms() + HELD_MS);
	}
}

/* --------------------------------------------------------------------------------------------- answers */

/*
 * Stores the certificate, which is identical for all connections to one server. It remains unknown if it cannot be
 * parsed.
 */
static void take_certificate(struct agent_view *view, const char *pem)
{
	_cleanup_err_ struct err unreadable = ERR_INIT;

	if (pem && !view->certificate.known && certificate_read(pem, &view->certificate, &unreadable) < 0)
		certificate_release(&view->certificate);
}

/* Handles the result of the TLS handshake. A missing certificate is not recorded as an error of the server. */
static void on_handshake(void *context, struct kube_tunnel_call *call)
{
	struct query_tunnel *query = context;
	struct agent_view *view = query->target->view;

	if (query->beside && call == &query->handshake)
		/*
		 * Ignore this handshake, because the server has reported a different HTTPS port. The second tunnel,
		 * `beside`, fetches the certificate from that port.
		 */
		return;
	take_certificate(view, call->certificate);
	view->certificate_beside = view->certificate.known;
	query->is_shaking = false;
	proceed(query);
}

/* Handles the response to one query. If that query failed, the results of the other queries remain valid. */
static void on_answer(void *context, struct kube_tunnel_call *call)
{
	struct question_call *asked = context;
	struct query_tunnel *query = asked->query;
	struct agent_view *view = query->target->view;

	if (asked->answered)
		return;
	asked->answered = true;
	query->has_spoken |= call->http_status != 0;
	if (query_question_err(asked->question, view) == &view->members_err)
		query->are_members_filtered = call->is_filtered;
	if (err_is_set(&call->err))
		err_move(query_question_err(asked->question, view), &call->err);
	else
		query_cache_take_http(query->target->cache, asked->question, call->http_status, &call->body_out, view);
	take_certificate(view, call->certificate);
	kube_tunnel_call_release(call);
	proceed(query);
}

/* -------------------------------------------------------------------------------------------- exported */

struct query_tunnel *query_tunnel_start(struct kube_client *client, const struct query_target *target,
                                        int64_t deadline_ms, query_done *done, void *context)
{
	const struct agent_endpoint endpoint = agent_endpoint_of(target->agent), plain = { .port = target->plain_port };
	struct query_tunnel *query = xcalloc(1, sizeof(*query));

	query->client = client;
	query->target = target;
	query->deadline_ms = deadline_ms;
	query->done = done;
	query->context = context;
	query->held = loop_timer_new(kube_client_loop(client), on_held, query);
	query->is_shortcut = endpoint.https && target->plain_port > 0;
	open_tunnel(query, query->is_shortcut ? plain : endpoint);
	kube_tunnel_hold(query->tunnel);
	return query;
}

void query_tunnel_go(struct query_tunnel *query, const char *token)
{
	query->token = token;
	kube_tunnel_go(query->tunnel, token);
}

void query_tunnel_free(struct query_tunnel *query)
{
	if (!query)
		return;
	close_tunnel(query);
	loop_timer_free(query->held);
	free(query);
}
