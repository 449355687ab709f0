/* See include/consul/recover/apply.h. */
#include "consul/recover/apply.h"

#include <stdlib.h>

#include "consul/health/assess.h"
#include "consul/health/diagnosis.h"
#include "consul/observe/not_ready_reason.h"
#include "consul/plan/start_guard.h"
#include "consul/run/poller.h"
#include "planner.h"
#include "util/format.h"
#include "util/mem.h"
#include "util/str.h"

#define INTERVAL_MS ((int64_t)1000)
/* The time for a last observation: one that the deadline cuts short says less than the one before. */
#define OBSERVE_MS ((int64_t)5000)
/* How long servers may need to elect a leader: kubelet restarts a container that ends often only every five minutes. */
#define LEADER_MS ((int64_t)7 * 60 * 1000)

/* One run. */
struct acting {
	const struct world *world;
	const struct recovery_act_options *options;
	struct turns turns;
	struct recovery_look now; /* the last observation */
	bool force;               /* plan it as with --force */

	const struct recovery *agreed; /* what the user has agreed to; NULL: nothing yet */
	int64_t settled_ms;            /* what has not passed by then is final */
	char *undone;                  /* by an earlier order, in the last observation. Owned */
	int64_t mend_ms;               /* if that is still undone then, it is done again */
};

static void tell(const struct acting *acting, const struct act_event *event)
{
	if (acting->options->tell)
		acting->options->tell(acting->options->tell_context, event);
}

static void tell_done(const struct acting *acting, int64_t begun_ms, const char *text)
{
	int64_t took_ms = turns_now(&acting->turns) - begun_ms;

	tell(acting, &(struct act_event){ .kind = ACT_DONE, .number = 1, .took_ms = took_ms, .text = text });
}

/* ------------------------------------------------------------------------------------------- observing */

void recovery_look_release(struct recovery_look *look)
{
	recovery_release(&look->recovery);
	for (size_t i = 0; look->remains && i < look->snapshot.server_count; i++)
		remains_release(&look->remains[i]);
	free(look->remains);
	snapshot_release(&look->snapshot);
	*look = (struct recovery_look)RECOVERY_LOOK_INIT;
}

/* A turns.observe. */
static int observe_cluster(void *context, struct err *err)
{
	struct acting *acting = context;
	const struct world *world = acting->world;
	struct recovery_look *now = &acting->now;

	recovery_look_release(now);
	if (turns_observe(&acting->turns, &now->snapshot, err) < 0)
		return -1;
	now->remains = xcalloc(now->snapshot.server_count + 1, sizeof(*now->remains));
	if (world->inspect(world->context, &now->snapshot, now->remains, err) < 0)
		return -1;
	recovery_take_status(&now->snapshot, now->remains);
	recovery_plan(&now->snapshot, now->remains, &(struct recovery_options){ .force = acting->force },
	              &now->recovery);
	return 0;
}

/* A turns.wait. */
static void on_wait(void *context, const char *text, bool again)
{
	tell(context, &(struct act_event){ .kind = ACT_WAITING, .text = text, .again = again });
}

static int run_turns(struct acting *acting, int (*act_on)(void *context, bool *ret_over, struct err *err),
                     int64_t deadline_ms, int64_t patience_ms, struct err *err)
{
	int status;

	acting->turns = (struct turns){
		.world = acting->world,
		.observe = observe_cluster,
		.act = act_on,
		.wait = on_wait,
		.context = acting,
		.deadline_ms = deadline_ms,
		.interval_ms = INTERVAL_MS,
		.patience_ms = patience_ms,
	};
	status = turns_run(&acting->turns, err);
	turns_release(&acting->turns);
	return status;
}

/* What RECOVERY_TIDY has to do; "": nothing. New string. */
static char *undone_by(const struct recovery *recovery)
{
	struct buf text = BUF_TEXT;

	for (size_t i = 0; recovery->kind == RECOVERY_TIDY && i < recovery->count; i++) {
		const struct recovery_server *row = &recovery->servers[i];

		if (recovery_gets_peers(recovery, row) || recovery_loses_file(recovery, row))
			buf_addf(&text, "%s %s\n", row->name, row->differs ? recovery->peers_json : "");
	}
	return buf_detach(&text);
}

/* From now on the plan has so much time to change by itself. */
static int64_t settled_at(const struct acting *acting)
{
	int64_t settled_ms = acting->world->now_ms(acting->world->context) + RECOVERY_PATIENCE_MS;
	int64_t last_ms = acting->options->deadline_ms - OBSERVE_MS;

	return settled_ms < last_ms ? settled_ms : last_ms;
}

/*
 * A turns.act: over when the plan does not change by itself any more, or the user has agreed to it already. A change of
 * the peers needs a moment to reach all servers: the time starts again when other servers lack it.
 */
static int settle(void *context, bool *ret_over, struct err *err)
{
	struct acting *acting = context;
	const struct recovery *recovery = &acting->now.recovery;
	_cleanup_free_ char *undone = undone_by(recovery);

	(void)err;
	if (*undone && !str_equal(undone, acting->undone))
		acting->settled_ms = settled_at(acting);
	replace_string(&acting->undone, TAKE(undone));
	*ret_over = !recovery->may_pass || turns_now(&acting->turns) >= acting->settled_ms ||
	            (acting->agreed && recovery_equal(acting->agreed, recovery));
	if (!*ret_over)
		turns_wait(&acting->turns, recovery->text              ? recovery->text
		                           : recovery->notes.count > 0 ? recovery->notes.items[0]
		                                                       : "the cluster is still changing");
	return 0;
}

static int observe_settled(struct acting *acting, struct err *err)
{
	int status;

	acting->force = acting->options->recovery.force;
	acting->settled_ms = settled_at(acting);
	status = run_turns(acting, settle, acting->options->deadline_ms, RECOVERY_PATIENCE_MS, err);
	replace_string(&acting->undone, NULL);
	return status;
}

/* Rule 8: the servers that get peers.json are killed, and they have the only data that is left. */
static int check_comeback(const struct world *world, struct recovery_look *look, struct err *err)
{
	struct recovery *recovery = &look->recovery;
	_cleanup_err_ struct err failure = ERR_INIT;

	if (!world->foresee || recovery->kind == RECOVERY_REFUSED || !recovery->peers_json)
		return 0;
	/* The cluster is down: only what is known stops its recovery. */
	if (world->foresee(world->context, &look->snapshot, &failure) < 0 && failure.kind == ERR_INTERRUPTED)
		return err_move(err, &failure);
	if (err_is_set(&failure))
		strv_add(&recovery->notes, failure.message);
	for (size_t i = 0; i < recovery->count; i++)
		if (recovery_gets_peers(recovery, &recovery->servers[i]) &&
		    comeback_guard_crash(&look->snapshot, recovery->servers[i].server, err) < 0)
			return -1;
	comeback_crash_notes(&look->snapshot, &recovery->notes);
	return 0;
}

int recovery_look(const struct world *world, const struct recovery_act_options *options, struct recovery_look *ret_look,
                  struct err *err)
{
	struct acting acting = { .world = world, .options = options, .now = RECOVERY_LOOK_INIT };
	int status = observe_settled(&acting, err);

	if (status == 0)
		status = check_comeback(world, &acting.now, err);
	*ret_look = acting.now;
	return status;
}

/* ---------------------------------------------------------------------------------------------- doing */

static char *list_of(const struct crash_order *orders, size_t count)
{
	_cleanup_strv_ struct strv names = STRV_INIT;

	for (size_t i = 0; i < count; i++)
		strv_add(&names, orders[i].pod);
	return list_names(&names);
}

/* The orders for the servers that get peers.json, or (removing) lose it: best first. Returns how many. */
static size_t make_orders(const struct recovery *recovery, bool removing, struct crash_order *orders)
{
	size_t count = 0;

	for (size_t i = 0; i < recovery->count; i++) {
		const struct recovery_server *row = &recovery->servers[i];

		if (removing ? recovery_loses_file(recovery, row) : recovery_gets_peers(recovery, row))
			orders[count++] = (struct crash_order){ .pod = row->server->name,
				                                .data_dir = row->remains->data_dir,
				                                .peers_json = removing ? NULL : recovery->peers_json };
	}
	return count;
}

/* Tells the user which servers were not reached. Only the best one is needed. */
static int check_orders(const struct acting *acting, const struct recovery *recovery, struct crash_order *orders,
                        size_t count, struct err *err)
{
	int status = 0;

	for (size_t i = 0; i < count; i++) {
		_cleanup_free_ char *text = NULL;

		if (!err_is_set(&orders[i].err))
			continue;
		text = xasprintf("%s: %s", orders[i].pod, orders[i].err.message);
		tell(acting, &(struct act_event){ .kind = ACT_NOTE, .text = text });
		if (recovery->best && orders[i].pod == recovery->best->server->name && !err_leaves_open(&orders[i].err))
			status = err_move(err, &orders[i].err);
	}
	return status;
}

static int crash_all(const struct acting *acting, const struct recovery_look *seen, bool *ret_begun, struct err *err)
{
	const struct world *world = acting->world;
	struct crash_order *orders = xcalloc(seen->recovery.count + 1, sizeof(*orders));
	size_t count = make_orders(&seen->recovery, false, orders);
	_cleanup_free_ char *names = list_of(orders, count);
	_cleanup_free_ char *text = xasprintf("write raft/peers.json on %s, and kill %s process%s", names,
	                                      count == 1 ? "its" : "their", count == 1 ? "" : "es");
	_cleanup_err_ struct err failure = ERR_INIT;
	int status = world->keep(world->context, err);

	if (status == 0) {
		tell(acting, &(struct act_event){ .kind = ACT_STEP, .number = 1, .text = text });
		*ret_begun = true;
		status = act_crash(world, &seen->snapshot, orders, count, &failure);
		if (status < 0 && (failure.kind == ERR_INTERRUPTED || failure.kind == ERR_REFUSED))
			err_move(err, &failure);
		else
			status = check_orders(acting, &seen->recovery, orders, count, err);
	}
	for (size_t i = 0; i < count; i++)
		err_release(&orders[i].err);
	free(orders);
	return status;
}

static int remove_files(const struct acting *acting, const struct recovery_look *seen, bool *ret_begun, struct err *err)
{
	const struct world *world = acting->world;
	struct crash_order *orders = xcalloc(seen->recovery.count + 1, sizeof(*orders));
	size_t count = make_orders(&seen->recovery, true, orders);
	_cleanup_free_ char *names = list_of(orders, count);
	_cleanup_free_ char *text = xasprintf("remove the raft/peers.json that waits on %s", names);
	int64_t begun_ms = turns_now(&acting->turns);
	int status = 0;

	if (count > 0)
		tell(acting, &(struct act_event){ .kind = ACT_STEP, .number = 1, .text = text });
	for (size_t i = 0; status == 0 && i < count; i++) {
		status = world->keep(world->context, err);
		if (status < 0)
			break;
		*ret_begun = true;
		status = world->remove_peers(world->context, &seen->snapshot, &orders[i], err);
		if (status < 0)
			err_wrap(err, "%s", orders[i].pod);
	}
	for (size_t i = 0; i < count; i++)
		err_release(&orders[i].err);
	free(orders);
	if (status == 0 && count > 0)
		tell_done(acting, begun_ms, text);
	return status;
}

/* An earlier order was lost, or carried out in part: repeats what is still missing. */
static int mend(const struct acting *acting, const struct recovery_look *seen, struct err *err)
{
	_cleanup_err_ struct err failure = ERR_INIT;
	bool begun;

	if (remove_files(acting, seen, &begun, &failure) < 0 && !err_leaves_open(&failure))
		return err_move(err, &failure);
	return seen->recovery.peers_json ? crash_all(acting, seen, &begun, err) : 0;
}

/* ------------------------------------------------------------------------------------------- the leader */

/* What this server still lacks. New string; NULL: nothing. */
static char *missing_of(const struct recovery_server *row, const struct snapshot *now, const struct remains *remains,
                        const struct assessment *assessment)
{
	const struct server *server = snapshot_server_by_name(now, row->name);
	const struct view *view = server ? &server->view : NULL;
	const struct view *peers = assessment->peers_of ? &assessment->peers_of->view : NULL;
	const char *leader = assessment->leader_name;

	if (!recovery_peer(peers, row->id))
		return xasprintf("%s is not a raft peer of %s yet", row->name, leader);
	if (!view || (!view->peers_known && row->server->view.peers_known))
		return xasprintf("%s has not reported its raft peers yet", row->name);
	if (view->peers_known && !(recovery_has_ids(view, peers) && recovery_has_ids(peers, view)))
		return xasprintf("%s does not have the raft peers of %s yet", row->name, leader);
	remains += server - now->servers;
	if (!remains->known)
		return xasprintf("cannot tell whether a raft/peers.json waits on %s: %s", row->name,
		                 remains->err.message ? remains->err.message : "unknown reason");
	return remains->peers_waiting ? xasprintf("a raft/peers.json waits on %s", row->name) : NULL;
}

/* "no leader yet", and why a server that is needed does not run. New string. */
static char *no_leader(const struct recovery *recovery, const struct snapshot *now, const char *summary)
{
	for (size_t i = 0; i < recovery->count; i++) {
		const struct server *server = snapshot_server_by_name(now, recovery->servers[i].name);
		struct waiting waiting = WAITING_INIT;
		char *text;

		if (!recovery_gets_peers(recovery, &recovery->servers[i]) || !server ||
		    (server->container && server->container->running))
			continue;
		waiting_explain(server, true, true, &waiting);
		text = xasprintf("no leader yet; %s: %s", server->name, waiting.reason);
		waiting_release(&waiting);
		return text;
	}
	return xasprintf("no leader yet: %s", summary);
}

/* What is missing; NULL: nothing. New string. */
static char *missing(const struct recovery *recovery, const struct recovery_look *now)
{
	struct assessment assessment = ASSESSMENT_INIT;
	char *text = NULL;

	assess(&now->snapshot, &assessment);
	if (!assessment.leader)
		text = no_leader(recovery, &now->snapshot, assessment.summary);
	for (size_t i = 0; !text && i < recovery->count; i++)
		if (recovery_gets_peers(recovery, &recovery->servers[i]))
			text = missing_of(&recovery->servers[i], &now->snapshot, now->remains, &assessment);
	assessment_release(&assessment);
	return text;
}

/* A turns.act: over when nothing is missing. Only what stays undone for a while is done again. */
static int wait_for_leader(void *context, bool *ret_over, struct err *err)
{
	struct acting *acting = context;
	int64_t now_ms = turns_now(&acting->turns);
	_cleanup_free_ char *text = missing(acting->agreed, &acting->now);
	_cleanup_free_ char *undone = undone_by(&acting->now.recovery);
	bool lasts = str_equal(undone, acting->undone);

	*ret_over = !text;
	if (!text)
		return 0;
	if (lasts && *undone && now_ms >= acting->mend_ms && mend(acting, &acting->now, err) < 0)
		return -1;
	if (!lasts || now_ms >= acting->mend_ms)
		acting->mend_ms = now_ms + RECOVERY_PATIENCE_MS;
	replace_string(&acting->undone, TAKE(undone));
	turns_wait(&acting->turns, text);
	return 0;
}

/* -------------------------------------------------------------------------------------------------- all */

static int recover(struct acting *acting, const struct recovery_look *seen, bool *ret_begun, struct err *err)
{
	const struct recovery_server *best = seen->recovery.best;
	int64_t begun_ms = turns_now(&acting->turns);
	int64_t until_ms = begun_ms + LEADER_MS + (best && best->remains ? ACT_LOAD_MS(best->remains->raft_bytes) : 0);

	if (acting->options->has_timeout || acting->options->deadline_ms < until_ms)
		until_ms = acting->options->deadline_ms;
	acting->agreed = &seen->recovery;
	acting->force = acting->force || seen->recovery.kind == RECOVERY_GO;
	if (crash_all(acting, seen, ret_begun, err) < 0 ||
	    run_turns(acting, wait_for_leader, until_ms, LEADER_MS, err) < 0)
		return -1;
	tell_done(acting, begun_ms, "the cluster has a leader");
	return 0;
}

static int carry_out(struct acting *acting, const struct recovery_look *seen, bool *ret_begun, struct err *err)
{
	const struct recovery *recovery = &seen->recovery;

	if (recovery->kind == RECOVERY_TIDY && remove_files(acting, seen, ret_begun, err) < 0)
		return -1;
	return recovery->peers_json ? recover(acting, seen, ret_begun, err) : 0;
}

/* The user has agreed to the plan that was shown, and to no other. */
static int check_agreed(const struct recovery *agreed, const struct recovery *now, struct err *err)
{
	if (recovery_equal(agreed, now))
		return 0;
	err_set(err, ERR_CONFLICT, "the cluster has changed since the plan was shown%s%s", now->text ? ": " : "",
	        now->text ? now->text : "");
	return err_hint(err, "check the new plan first: run the same command without --yes");
}

int recovery_act(const struct world *world, const struct recovery_act_options *options, const struct recovery *agreed,
                 bool *ret_begun, struct err *err)
{
	struct acting acting = { .world = world, .options = options, .now = RECOVERY_LOOK_INIT, .agreed = agreed };
	int status = observe_settled(&acting, err);
	struct recovery_look seen = acting.now;

	*ret_begun = false;
	acting.now = (struct recovery_look)RECOVERY_LOOK_INIT;
	if (status == 0)
		status = check_agreed(agreed, &seen.recovery, err);
	if (status == 0)
		status = check_comeback(world, &seen, err);
	if (status == 0)
		status = carry_out(&acting, &seen, ret_begun, err);
	free(acting.undone);
	recovery_look_release(&acting.now);
	recovery_look_release(&seen);
	return status;
}
