/* This file defines the queries, how long to wait for each server, and which token is sent to it. */
#include "consul/agent/query.h"

#include <assert.h>
#include <string.h>

#include "consul/agent/query_transport.h"
#include "consul/model/node_addresses.h"
#include "decode.h"
#include "query_cache.h"
#include "util/clock.h"
#include "util/loop.h"
#include "util/mem.h"
#include "util/str.h"

#define SHOWN_BYTES 200 /* The maximum length of an agent's error quoted in an err. */

/*
 * The `raft` query comes before the `self` query. Both responses list the Raft peers, and the list in `self` is decoded
 * only if the peers are still unknown.
 */
const struct query_question query_questions[QUERY_QUESTIONS] = {
	[QUERY_MEMBERS] = {
	    .name = "members",
	    .path = "/v1/agent/members",
	    .command = { "consul", "members", "-detailed" },
	    .decode_json = decode_members_json,
	    .decode_text = decode_members_text,
	    .err_offset = offsetof(struct agent_view, members_err),
	    .known_offset = offsetof(struct agent_view, members_known),
	},
	[QUERY_RAFT] = {
	    .name = "raft",
	    .path = "/v1/operator/raft/configuration?stale",
	    .command = { "consul", "operator", "raft", "list-peers", "-stale=true" },
	    .decode_json = decode_raft_json,
	    .decode_text = decode_raft_text,
	    .needs_leader = true,
	    .err_offset = offsetof(struct agent_view, peers_err),
	    .known_offset = offsetof(struct agent_view, peers_known),
	},
	[QUERY_SELF] = {
	    .name = "self",
	    .path = "/v1/agent/self",
	    .command = { "consul", "info" },
	    .decode_json = decode_self_json,
	    .decode_text = decode_info_text,
	    .err_offset = offsetof(struct agent_view, self_err),
	    .known_offset = offsetof(struct agent_view, self_known),
	},
};

struct err *query_question_err(const struct query_question *question, struct agent_view *view)
{
	return (struct err *)(void *)((char *)view + question->err_offset);
}

bool query_question_is_known(const struct query_question *question, const struct agent_view *view)
{
	return *(const bool *)((const char *)view + question->known_offset);
}

void query_mark_unanswered(struct agent_view *view, const struct err *reason)
{
	for (size_t i = 0; i < QUERY_QUESTIONS; i++) {
		struct err *err = query_question_err(&query_questions[i], view);

		if (!query_question_is_known(&query_questions[i], view) && !err_is_set(err))
			err_copy(err, reason);
	}
}

bool query_knows_no_leader(const struct agent_view *view)
{
	return view->self_known && !view->self.leader_address && view->peers_known;
}

void query_take_http(const struct query_question *question, long http_status, const char *body, size_t length,
                     struct agent_view *view)
{
	struct err *err = query_question_err(question, view);
	_cleanup_free_ char *text = NULL, *shown = NULL;

	if (http_status == 200) {
		if (question->decode_json(body, length, view, err) < 0)
			err_wrap(err, "%s", question->path);
		return;
	}
	text = xstrndup(body, length);
	text[strcspn(text, "\r\n")] = '\0';
	shown = str_visible(text, SHOWN_BYTES);
	if (http_status == 403)
		err_set(err, ERR_FORBIDDEN, "Consul denied access to %s: %s", question->path, *shown ? shown : "403");
	else
		err_set(err, http_status == 404 ? ERR_FAILED : ERR_UNAVAILABLE,
		        "Consul responded to %s with HTTP %ld: %s", question->path, http_status, shown);
	err->cause = agent_status_cause(http_status);
}

/* ----------------------------------------------------------- querying all servers once, in parallel */

/*
 * The servers are queried in parallel. A query normally has until the deadline, but it is abandoned earlier if the
 * server is probably down:
 *  - after LOST_TICKS, if Kubernetes reports the server's node as NotReady;
 *  - after FAILED_TICKS, if most other servers report the server as failed.
 * Both timeouts are extended if the other servers respond slowly.
 *
 * If one server takes a long time, it may have failed after the others responded. The others are then queried again, so
 * that their responses are current.
 *
 * To limit the use of memory and file descriptors, at most AT_ONCE queries run at the same time. A query that has run
 * for more than ROOM_TICKS no longer counts toward this limit.
 *
 * To save time, the tunnels to the servers are opened while the ACL token is still being read.
 */

/*
 * The waits below are counted in timer ticks of this length, and not by the clock. No ticks occur while the plugin is
 * suspended. After it resumes, the plugin therefore reads the responses that have arrived before it gives up on a
 * server.
 */
#define TICK_MS ((int64_t)100)

enum {
	/*
	 * The time to wait for a server on a NotReady node. It is not 0, because Kubernetes is slow to notice that a
	 * node has recovered.
	 */
	LOST_TICKS = 5,
	ALL_LOST_TICKS = 30, /* Used instead of LOST_TICKS until a server responds, because NotReady may be wrong. */
	FAILED_TICKS = 15,   /* The wait for a server that most other servers report as failed. */
	OLD_TICKS = 20,      /* After this long without a new response, repeat the finished queries. */
	/* Each wait above is extended to at least SLOW_TIMES times the slowest response time. */
	SLOW_TIMES = 4,
	ROOM_TICKS = 10,
	AT_ONCE = 64,
	/*
	 * Sending all queries in one round trip adds load to each server, so it is done only for up to this many
	 * servers.
	 */
	FEW = 9,
};

enum asking_state { IS_WAITING, IS_ASKED, IS_DONE };

struct query_run {
	struct round *round;
	struct query_target *target;
	struct query_tunnel *tunnel;
	struct query_exec *exec;
	struct agent_view tunnel_view; /* The tunnel's result, kept while exec is tried. */
	struct agent_view old_view;    /* The first response, kept while the server is queried again. */
	bool is_again;
	enum asking_state state;
	int started; /* The tick at which the query started. */
};

/* Holds the state of the queries to one cluster. */
struct round {
	struct rounds *all;
	struct kube_client *client;
	enum agent_via via;
	bool has_token; /* Whether the token lookup has finished, even if it found no token. */
	const char *token;
	int64_t deadline_ms;
	struct query_run *askings;
	size_t count;
	struct query_cache cache;
	int ticks;
	int last_done; /* The tick at which a query last finished. */
	int slowest;   /* The slowest response time, in ticks. */
};

struct rounds {
	struct round *items;
	size_t count;
	size_t left; /* The number of unfinished servers in all clusters. */
	struct loop_timer *timer;
};

/*
 * If a server was queried again and that query timed out, keeps the server's first response instead. The timeout may
 * mean only that the server is slow.
 */
static void take_old_back(struct query_run *run)
{
	struct agent_view *view = run->target->view;
	const struct err *err = agent_view_first_err(view);

	if (run->is_again && err && err->kind == ERR_TIMEOUT) {
		agent_view_release(view);
		*view = run->old_view;
		run->old_view = (struct agent_view)AGENT_VIEW_INIT;
	}
	agent_view_release(&run->old_view);
}

static void start_waiting(struct rounds *all);

static void finish(struct query_run *run)
{
	struct round *round = run->round;
	int took = round->ticks - run->started;

	assert(run->state == IS_ASKED);
	take_old_back(run);
	run->state = IS_DONE;
	round->all->left--;
	round->last_done = round->ticks;
	if (agent_view_answered(run->target->view) && took > round->slowest)
		round->slowest = took;
	query_cache_share(&round->cache, run->target->view);
	start_waiting(round->all);
}

/*
 * Discards the responses if they came from a client agent instead of the server. This happens if a client agent runs in
 * the same pod, or if the container's environment points to a client agent.
 */
static void drop_client(const struct query_target *target)
{
	struct agent_view *view = target->view;
	enum agent_via via = view->via;
	_cleanup_err_ struct err reason = ERR_INIT;

	if (!view->self_known || view->self.is_server || target->agent->kind == AGENT_CLIENT)
		return;
	err_set(&reason, ERR_UNREACHABLE, "a client agent%s%s responded in pod %s instead of the server",
	        view->self.name ? " named " : "", view->self.name ? view->self.name : "", target->pod->name);
	agent_view_release(view);
	view->via = via;
	view->is_other_agent = true;
	query_mark_unanswered(view, &reason);
}

/*
 * Returns whether exec is worth trying after the tunnel failed. After a timeout, no time is left for exec, and the pod
 * would hang again. If Consul refused the plugin's token, it would also refuse that token through exec. If the plugin
 * has no token, exec may succeed because the container may have its own token.
 */
static bool exec_may_do_better(const struct agent_view *view, const char *token)
{
	if (agent_view_answered(view) || (token && view->self_err.cause == ERR_CAUSE_ACL))
		return false;
	return view->self_err.kind != ERR_TIMEOUT && view->self_err.kind != ERR_NOT_FOUND &&
	       view->self_err.kind != ERR_INTERRUPTED;
}

/*
 * Combines the errors after both the tunnel and exec failed. Each resulting error has both messages, and the kind of
 * the tunnel's error.
 */
static void join_errors(struct agent_view *view, struct agent_view *tunnel_view)
{
	for (size_t i = 0; i < QUERY_QUESTIONS; i++) {
		struct err *err = query_question_err(&query_questions[i], view);
		struct err *tunnel_err = query_question_err(&query_questions[i], tunnel_view);

		if (err_is_set(err) && err_is_set(tunnel_err))
			agent_errors_join_after_tunnel(err, tunnel_err);
	}
}

static void on_exec_done(void *context)
{
	struct query_run *run = context;

	drop_client(run->target);
	if (!agent_view_answered(run->target->view))
		join_errors(run->target->view, &run->tunnel_view);
	finish(run);
}

static void start_exec(struct query_run *run)
{
	run->target->view->via = VIA_EXEC;
	run->exec = query_exec_start(run->round->client, run->target, run->round->token, run->round->deadline_ms,
	                             on_exec_done, run);
}

static void on_tunnel_done(void *context)
{
	struct query_run *run = context;
	struct agent_view *view = run->target->view;

	drop_client(run->target);
	if (run->round->via == VIA_NONE && exec_may_do_better(view, run->round->token)) {
		run->tunnel_view = *view;
		*view = (struct agent_view)AGENT_VIEW_INIT;
		start_exec(run);
		return;
	}
	finish(run);
}

static void start(struct query_run *run)
{
	run->state = IS_ASKED;
	run->started = run->round->ticks;
	if (run->round->via == VIA_EXEC) {
		start_exec(run);
		return;
	}
	run->target->view->via = VIA_TUNNEL;
	run->tunnel = query_tunnel_start(run->round->client, run->target, run->round->deadline_ms, on_tunnel_done, run);
	if (run->round->has_token)
		query_tunnel_go(run->tunnel, run->round->token);
}

static size_t count_busy(const struct round *round)
{
	size_t busy = 0;

	for (size_t i = 0; i < round->count; i++)
		busy += round->askings[i].state == IS_ASKED && round->ticks - round->askings[i].started < ROOM_TICKS;
	return busy;
}

static void start_waiting(struct rounds *all)
{
	size_t busy = 0;

	for (size_t i = 0; i < all->count; i++)
		busy += count_busy(&all->items[i]);
	ARRAY_FOR_EACH (round, all->items, all->count)
		for (size_t i = 0; i < round->count && busy < AT_ONCE; i++) {
			if (round->askings[i].state != IS_WAITING || (round->via == VIA_EXEC && !round->has_token))
				continue;
			start(&round->askings[i]);
			busy++;
		}
}

/* ------------------------------------------------------------------------------------- when to stop waiting */

static bool is_over(const struct round *round, int since, int ticks)
{
	int slow = SLOW_TIMES * round->slowest;

	return round->ticks - since >= (slow > ticks ? slow : ticks);
}

static bool waits_for_sound_node(const struct round *round)
{
	for (size_t i = 0; i < round->count; i++)
		if (round->askings[i].state != IS_DONE && !round->askings[i].target->pod->node_lost)
			return true;
	return false;
}

static size_t count_answers(const struct round *round)
{
	size_t count = 0;

	for (size_t i = 0; i < round->count; i++)
		count += round->askings[i].state == IS_DONE && agent_view_answered(round->askings[i].target->view);
	return count;
}

/*
 * Returns true if more than half of the servers have returned a member list, and every returned list shows this server
 * as failed or left.
 */
static bool is_failed_for_most(const struct query_run *run)
{
	const struct round *round = run->round;
	const char *address = node_addresses_expected(run->target->pod, run->target->container);
	size_t saying = 0;

	ARRAY_FOR_EACH (other, round->askings, round->count) {
		const struct member *member;

		if (other->state != IS_DONE || !other->target->view->members_known)
			continue;
		member = agent_view_server_by_address(other->target->view, address);
		if (!member || (member->status != MEMBER_FAILED && member->status != MEMBER_LEFT))
			return false;
		saying++;
	}
	return saying > round->count / 2;
}

/* Returns the reason to stop waiting for the server, or NULL to keep waiting. */
static const char *why_given_up(const struct query_run *run)
{
	const struct round *round = run->round;

	if (run->target->pod->node_lost && !waits_for_sound_node(round) &&
	    is_over(round, run->started, count_answers(round) > 0 ? LOST_TICKS : ALL_LOST_TICKS))
		return "Kubernetes reports its node as NotReady";
	if (is_over(round, run->started, FAILED_TICKS) && is_failed_for_most(run))
		return "the other servers report it as failed";
	return NULL;
}

static void stop(struct query_run *run)
{
	query_tunnel_free(TAKE(run->tunnel));
	query_exec_free(TAKE(run->exec));
	agent_view_release(&run->tunnel_view);
}

/*
 * Stops waiting for the server. Any responses received so far are discarded, because the server has probably failed
 * since it sent them.
 */
static void give_up(struct query_run *run, const char *why)
{
	struct agent_view *view = run->target->view;
	enum agent_via via = view->via;
	_cleanup_err_ struct err reason = ERR_INIT;

	err_set(&reason, ERR_TIMEOUT, "%s", why);
	stop(run);
	agent_view_release(view);
	view->via = via;
	query_mark_unanswered(view, &reason);
	run->is_again = false;
	finish(run);
}

static void start_again(struct query_run *run)
{
	stop(run);
	run->old_view = *run->target->view;
	*run->target->view = (struct agent_view)AGENT_VIEW_INIT;
	run->is_again = true;
	run->state = IS_WAITING;
	run->round->all->left++;
}

/*
 * Returns whether the responses received so far might be outdated because of the wait for a slow server. That is the
 * case if a server has not responded to its first query, and no query has finished for OLD_TICKS. The caller then
 * repeats the queries to the servers that did respond.
 */
static bool are_answers_old(const struct round *round)
{
	if (!is_over(round, round->last_done, OLD_TICKS))
		return false;
	for (size_t i = 0; i < round->count; i++)
		if (round->askings[i].state == IS_ASKED && !round->askings[i].is_again)
			return true;
	return false;
}

static void tick(struct round *round)
{
	round->ticks++;
	ARRAY_FOR_EACH (run, round->askings, round->count) {
		const char *why = run->state == IS_ASKED ? why_given_up(run) : NULL;

		if (why)
			give_up(run, why);
	}
	if (are_answers_old(round))
		for (size_t i = 0; i < round->count; i++)
			if (round->askings[i].state == IS_DONE && agent_view_answered(round->askings[i].target->view))
				start_again(&round->askings[i]);
}

static void on_tick(void *context)
{
	struct rounds *all = context;

	for (size_t i = 0; i < all->count; i++)
		tick(&all->items[i]);
	start_waiting(all);
	loop_timer_set(all->timer, clock_monotonic_ms() + TICK_MS);
}

/* ------------------------------------------------------------------------------------------- all together */

static void begin_round(struct rounds *all, struct round *round, struct kube_client *client,
                        const struct query_group *group)
{
	*round = (struct round){
		.all = all,
		.client = client,
		.via = access_via(group->access),
		.deadline_ms = group->deadline_ms,
		.askings = xcalloc(group->count, sizeof(*round->askings)),
		.count = group->count,
	};
	for (size_t i = 0; i < group->count; i++) {
		round->askings[i].round = round;
		round->askings[i].target = &group->targets[i];
		group->targets[i].cache = &round->cache;
		group->targets[i].in_one_trip = group->count <= FEW && kube_tunnel_is_far(client);
	}
	all->left += group->count;
}

static int give_token(struct round *round, const struct query_group *group, struct err *err)
{
	if (group->find_token && group->find_token(group->context, err) < 0)
		return -1;
	round->token = access_token(group->access);
	round->has_token = true;
	for (size_t i = 0; i < round->count; i++)
		if (round->askings[i].tunnel)
			query_tunnel_go(round->askings[i].tunnel, round->token);
	start_waiting(round->all);
	return 0;
}

/* Releases the round. interrupted is the error for the unfinished servers, or NULL if all servers have finished. */
static void end_round(struct round *round, const struct err *interrupted)
{
	ARRAY_FOR_EACH (run, round->askings, round->count) {
		stop(run);
		agent_view_release(&run->old_view);
		if (interrupted && run->state != IS_DONE)
			query_mark_unanswered(run->target->view, interrupted);
	}
	query_cache_release(&round->cache);
	free(round->askings);
}

/*
 * Works like query_groups, but does not retry with other tokens. Each server is queried only with the token in its
 * group's `access`. If the group has a find_token callback, the callback runs first to provide that token.
 */
static int query_all(struct kube_client *client, const struct query_group *groups, size_t count, struct err *err)
{
	struct loop *loop = kube_client_loop(client);
	struct rounds all = { .items = xcalloc(count, sizeof(*all.items)), .count = count };
	int status = 0;

	for (size_t i = 0; i < count; i++)
		begin_round(&all, &all.items[i], client, &groups[i]);
	all.timer = loop_timer_new(loop, on_tick, &all);
	start_waiting(&all);
	for (size_t i = 0; i < count && status == 0; i++)
		status = give_token(&all.items[i], &groups[i], err);
	loop_timer_set(all.timer, clock_monotonic_ms() + TICK_MS);
	if (status == 0)
		status = loop_run_all(loop, &all.left, err);
	for (size_t i = 0; i < count; i++)
		end_round(&all.items[i], status < 0 ? err : NULL);
	loop_timer_free(all.timer);
	free(all.items);
	return status;
}

/* --------------------------------------------------------------- a token that a server does not know (yet) */

bool query_token_is_unknown(const struct agent_view *view)
{
	return view->self_err.kind == ERR_FORBIDDEN && access_is_unknown_token(view->self_err.message);
}

/*
 * Replaces `view` with `second`, the result of a retry with the recovery token or without a token. Keeps `view` if the
 * server did not respond to the retry.
 *
 * The retry may have been unable to read the Raft configuration (PEERS_SELF). The underlying reason is that the server
 * does not know the original token, so the new view reports that error in peers_err.
 */
static void take_second(struct agent_view *view, struct agent_view *second)
{
	struct agent_view worse;

	if (!agent_view_answered(second)) {
		agent_view_release(second);
		return;
	}
	if (second->peers_source == PEERS_SELF) {
		err_release(&second->peers_err);
		err_move(&second->peers_err, &view->self_err);
	}
	worse = *view;
	*view = *second;
	agent_view_release(&worse);
}

/*
 * Queries again those servers that did not recognize the ACL token in group->access. The new queries use `token`, or no
 * token if `token` is NULL.
 */
static int ask_again(struct kube_client *client, const struct query_group *group, const char *token, struct err *err)
{
	struct query_target *targets = group->targets;
	const struct access access = { .via = access_via(group->access), .given = token };
	struct query_group again = { .access = &access, .deadline_ms = group->again_ms };
	_cleanup_free_ struct agent_view *views = xcalloc(group->count, sizeof(*views));
	int status;

	again.targets = xcalloc(group->count, sizeof(*again.targets));
	for (size_t i = 0; i < group->count; i++) {
		if (agent_view_answered(targets[i].view) || !query_token_is_unknown(targets[i].view))
			continue;
		again.targets[again.count] = targets[i];
		views[again.count] = (struct agent_view)AGENT_VIEW_INIT;
		again.targets[again.count].view = &views[again.count];
		again.count++;
	}
	status = again.count > 0 ? query_all(client, &again, 1, err) : 0;
	for (size_t i = 0, done = 0; i < group->count && done < again.count; i++)
		if (targets[i].pod == again.targets[done].pod)
			take_second(targets[i].view, &views[done++]);
	free(again.targets);
	return status;
}

/*
 * Repeats the queries to the servers that do not recognize the ACL token from the Secret. It tries the recovery token
 * first, and then no token.
 *
 * The token can be unknown because `deploy` creates the Secret before it creates the token in Consul
 * (consul/security/acl.h). Also, a server that has had no leader since it started recognizes only its recovery token.
 * That token allows all queries except the one for the Raft configuration. Sending no token can help because Consul
 * rejects an unknown token even if the ACLs allow requests without a token.
 */
static int ask_doubtful(struct kube_client *client, const struct query_group *group, struct err *err)
{
	const char *recovery = access_recovery(group->access);

	if (!access_token(group->access) || group->access->given)
		return 0;
	if (recovery && ask_again(client, group, recovery, err) < 0)
		return -1;
	return ask_again(client, group, NULL, err);
}

int query_groups(struct kube_client *client, const struct query_group *groups, size_t count, struct err *err)
{
	int status = query_all(client, groups, count, err);

	for (size_t i = 0; i < count && status == 0; i++)
		status = ask_doubtful(client, &groups[i], err);
	return status;
}

int query_servers(struct kube_client *client, struct query_target *targets, size_t count, const struct access *access,
                  int64_t deadline_ms, struct err *err)
{
	const struct query_group group = { .targets = targets,
		                           .count = count,
		                           .access = access,
		                           .deadline_ms = deadline_ms,
		                           .again_ms = deadline_ms };

	return query_groups(client, &group, 1, err);
}
