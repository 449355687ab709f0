/* See include/cmd/deploy/wait.h. */
#include "cmd/deploy/wait.h"

#include <stdlib.h>

#include "cmd/common/live_progress.h"
#include "cmd/screen/health.h"
#include "consul/deploy/deploy.h"
#include "consul/deploy/unjoined.h"
#include "consul/health/assess.h"
#include "consul/health/diagnosis.h"
#include "consul/plan/data_guard.h"
#include "consul/run/ops_kube.h"
#include "consul/security/acl.h"
#include "util/clock.h"
#include "util/mem.h"
#include "util/str.h"

#define INTERVAL_MS 1000
/* Deleting a pod, or telling a server to join. */
#define ORDER_TIMEOUT_MS 15000
/* Bootstrapping ACLs, and making the servers' tokens. */
#define ACL_TIMEOUT_MS 30000
/* How long a server may be stuck (its image cannot be pulled) before deploy gives up. */
#define STUCK_MS 60000
/* How long to wait for HEALTHY when all servers are voting: a member that left may still show. */
#define SETTLE_MS 10000

struct waiting {
	const struct cmd_context *context;
	struct handle *handle;
	const char *name;
	bool acls;         /* still to be set up */
	bool acls_changed; /* since the last observation */
	bool reset_acls;
	bool existed;
	bool answered; /* in one of the observations, a server named the leader */
	int64_t started_ms;
	int64_t deadline_ms;
	int64_t most_steps; /* see note_progress */
	uint64_t least_lag;
	int64_t stuck_since_ms; /* CLOCK_NEVER: not stuck */
	int64_t done_since_ms;  /* CLOCK_NEVER: not done */
	struct term_live live;
	char *summary;       /* of the last observation; NULL: none yet */
	char *by_hand;       /* the command that deletes the old pods that block the update; NULL: none do */
	bool may_not_delete; /* Kubernetes refused it */
	char *lone;          /* the lone servers of the last observation (deploy_lone_key); NULL: none */
};

struct look {
	struct snapshot snapshot;
	struct assessment assessment;
	struct deploy_progress progress;
};

#define LOOK_INIT                                                                                                      \
	{                                                                                                              \
		.snapshot = SNAPSHOT_INIT, .assessment = ASSESSMENT_INIT, .progress = DEPLOY_PROGRESS_INIT             \
	}

static void look_release(struct look *look)
{
	deploy_progress_release(&look->progress);
	assessment_release(&look->assessment);
	snapshot_release(&look->snapshot);
}

static int look_at(struct waiting *waiting, struct look *ret_look, struct err *err)
{
	int64_t deadline_ms = clock_sooner(waiting->deadline_ms, HANDLE_OBSERVE_MS);

	if (handle_observe(waiting->handle, OBSERVE_LOGS | OBSERVE_COMMITS | OBSERVE_SIGNALS,
	                   deadline_ms - clock_monotonic_ms(), &ret_look->snapshot, err) < 0)
		return -1;
	assess(&ret_look->snapshot, &ret_look->assessment);
	deploy_progress(&ret_look->snapshot, &ret_look->assessment, &ret_look->progress);
	return deploy_explain(waiting->handle->client, &ret_look->snapshot, &ret_look->progress, deadline_ms, err);
}

/* ------------------------------------------------------------------------------------------ showing */

static void show(struct waiting *waiting, const char *block, const char *summary)
{
	live_show(&waiting->live, block, summary);
	replace_string(&waiting->summary, xstrdup(summary));
}

static void show_progress(struct waiting *waiting, const struct deploy_progress *progress)
{
	_cleanup_free_ char *passed = clock_format_age((clock_monotonic_ms() - waiting->started_ms) / 1000);
	_cleanup_free_ char *allowed = clock_format_age((waiting->deadline_ms - waiting->started_ms) / 1000);
	_cleanup_buf_ struct buf block = BUF_TEXT;

	buf_addf(&block, "Waiting for statefulset.apps/%s: %lld/%lld servers are ready", waiting->name,
	         (long long)progress->voters, (long long)progress->wanted);
	if (progress->updates)
		buf_addf(&block, ", %lld/%lld are updated", (long long)progress->updated, (long long)progress->wanted);
	if (waiting->handle->idle_ms > 0)
		buf_addf(&block, " (%s)\n", passed);
	else
		buf_addf(&block, " (%s of %s)\n", passed, allowed);
	for (size_t i = 0; i < progress->waiting_count; i++)
		buf_addf(&block, "  %s: %s\n", progress->waiting[i].server, progress->waiting[i].reason);
	show(waiting, buf_text(&block), progress->summary);
}

static void show_failure(struct waiting *waiting, const struct err *failure)
{
	_cleanup_free_ char *text = err_text(failure);
	_cleanup_free_ char *line = str_visible(text, 0);
	_cleanup_free_ char *block = xasprintf("%s\n", line);

	show(waiting, block, line);
}

static void print_health(struct waiting *waiting, const struct look *look)
{
	const struct cmd_context *context = waiting->context;
	struct health_screen_options options = { .program = context->program->name };
	_cleanup_buf_ struct buf out = BUF_TEXT;

	term_live_clear(&waiting->live);
	health_screen(&look->snapshot, &look->assessment, &options, &context->output_term, &out);
	fprintf(context->output, "\n%s", buf_text(&out));
}

/* ------------------------------------------------------------------------------------------ judging */

static int hint_by_hand(const struct waiting *waiting, struct err *err)
{
	return err_hint(err, "Kubernetes does not replace these pods by itself; to have them recreated: %s",
	                waiting->by_hand);
}

static int give_up(struct waiting *waiting, const struct deploy_progress *progress, struct err *err)
{
	const char *server = waiting->name;

	for (size_t i = 0; i < progress->waiting_count; i++)
		if (progress->waiting[i].stuck)
			server = progress->waiting[i].server;
	err_set(err, ERR_FAILED, "the servers of statefulset.apps/%s do not start: %s", waiting->name,
	        progress->summary);
	if (waiting->by_hand && !progress->moving)
		return hint_by_hand(waiting, err);
	return where_hint(err, handle_where(waiting->handle),
	                  "fix the cause, then deploy again; for details: kubectl describe %s %s {namespace}",
	                  server == waiting->name ? "statefulset" : "pod", server);
}

/* ------------------------------------------------------------------------------------------ mending */

/* For the user: old pods that will not run again, and those that deploy may not delete. */
static void note_by_hand(struct waiting *waiting, const struct look *look, const struct deploy_never_ran *never_ran)
{
	_cleanup_strv_ struct strv pods = STRV_INIT;
	_cleanup_free_ char *names = NULL;

	for (size_t i = 0; i < never_ran->count; i++)
		strv_add(&pods, never_ran->servers[i]->name);
	for (size_t i = 0; i < look->progress.waiting_count; i++) {
		const struct deploy_waiting *server = &look->progress.waiting[i];

		if (server->old && server->broken && !strv_contains(&pods, server->server))
			strv_add(&pods, server->server);
	}
	names = strv_join(&pods, " ", " ");
	replace_string(&waiting->by_hand, pods.count == 0 ? NULL
	                                                  : where_text(handle_where(waiting->handle),
	                                                               "kubectl delete pod %s {namespace}", names));
}

static void tell_refusal(struct waiting *waiting, const struct server *server, const struct err *refusal)
{
	_cleanup_free_ char *text = err_text(refusal), *shown = str_visible(text, 0);
	_cleanup_free_ char *line =
	    xasprintf("pod/%s never ran and blocks the update, but cannot be deleted: %s; to delete it: %s",
	              server->name, shown, waiting->by_hand);

	live_log(&waiting->live, line);
}

/* One pod at a time: the next observation shows the result. */
static int delete_first(struct waiting *waiting, const struct look *look, const struct deploy_never_ran *never_ran,
                        struct err *err)
{
	const struct server *server = never_ran->servers[0];
	struct err failure = ERR_INIT;
	bool deleted = false;

	if (data_guard_pod(&look->snapshot, server, err) < 0)
		return -1;
	if (world_kube_delete_pod(waiting->handle->client, &look->snapshot, server,
	                          clock_monotonic_ms() + ORDER_TIMEOUT_MS, &deleted, &failure) < 0) {
		if (failure.kind != ERR_FORBIDDEN)
			return err_move(err, &failure);
		waiting->may_not_delete = true;
		tell_refusal(waiting, server, &failure);
		err_release(&failure);
	}
	if (deleted) {
		_cleanup_free_ char *line =
		    xasprintf("pod/%s deleted (it never ran, and is recreated from the new template)", server->name);

		live_log(&waiting->live, line);
	}
	return 0;
}

static int join(struct waiting *waiting, const struct deploy_lone *lone, size_t index, struct err *err)
{
	const char *server = lone->servers[index]->name, *target = lone->target->name;
	_cleanup_err_ struct err failure = ERR_INIT;
	_cleanup_free_ char *line = NULL, *shown = NULL;

	if (deploy_join(waiting->handle->client, lone->servers[index], lone->target, &waiting->handle->access,
	                clock_monotonic_ms() + ORDER_TIMEOUT_MS, &failure) == 0) {
		line = xasprintf("%s joined to %s (they had not found each other)", server, target);
	} else if (failure.kind == ERR_INTERRUPTED) {
		return err_move(err, &failure);
	} else {
		shown = str_visible(failure.message, 0);
		line = xasprintf("%s cannot be joined to %s: %s", server, target, shown);
	}
	live_log(&waiting->live, line);
	return 0;
}

/* Joins servers that are lone in two observations in a row; then waits for two more. */
static int join_lone(struct waiting *waiting, const struct look *look, struct err *err)
{
	struct deploy_lone lone = DEPLOY_LONE_INIT;
	char *key;
	bool again;
	int status = 0;

	deploy_lone(&look->snapshot, &lone);
	key = deploy_lone_key(&lone);
	again = key && str_equal(key, waiting->lone);
	for (size_t i = 0; again && status == 0 && i < lone.count; i++)
		status = join(waiting, &lone, i, err);
	if (again)
		replace_string(&key, NULL);
	replace_string(&waiting->lone, key);
	deploy_lone_release(&lone);
	return status;
}

static void tell_line(void *context, const char *line)
{
	struct waiting *waiting = context;

	waiting->acls_changed = true;
	live_log(&waiting->live, line);
}

static void tell_acl_failure(struct waiting *waiting, const struct err *failure)
{
	_cleanup_free_ char *text = err_text(failure), *shown = str_visible(text, 0);
	_cleanup_free_ char *line = xasprintf("ACLs are not changed: %s%s%s", shown, failure->hint ? "; " : "",
	                                      failure->hint ? failure->hint : "");

	live_log(&waiting->live, line);
}

/* When there is a leader: no server is ready before its probe has a token. */
static int set_up_acls(struct waiting *waiting, const struct look *look, struct err *err)
{
	struct err failure = ERR_INIT;

	if (!waiting->acls)
		return 0;
	if (acl_setup(waiting->handle->client, &look->snapshot, &waiting->handle->access, &waiting->reset_acls,
	              tell_line, waiting, clock_monotonic_ms() + ACL_TIMEOUT_MS, &failure) == 0) {
		waiting->acls = false;
		return 0;
	}
	if (failure.kind == ERR_INTERRUPTED)
		return err_move(err, &failure);
	if (failure.kind != ERR_UNAVAILABLE && failure.kind != ERR_UNREACHABLE && failure.kind != ERR_TIMEOUT) {
		/* If the servers are ready, they have their tokens: this is only a warning. */
		if (!waiting->existed || !look->progress.done || waiting->reset_acls)
			return err_move(err, &failure);
		tell_acl_failure(waiting, &failure);
		waiting->acls = false;
	}
	err_release(&failure);
	return 0;
}

static int mend(struct waiting *waiting, const struct look *look, struct err *err)
{
	struct deploy_never_ran never_ran = DEPLOY_NEVER_RAN_INIT;
	int status = 0;

	deploy_never_ran(&look->snapshot, &never_ran);
	note_by_hand(waiting, look, &never_ran);
	if (never_ran.count > 0 && !waiting->may_not_delete)
		status = delete_first(waiting, look, &never_ran, err);
	deploy_never_ran_release(&never_ran);
	return status < 0 ? -1 : join_lone(waiting, look, err);
}

/* ---------------------------------------------------------------------------------- observations */

static int64_t since(int64_t since_ms, bool holds)
{
	if (!holds)
		return CLOCK_NEVER;
	return since_ms == CLOCK_NEVER ? clock_monotonic_ms() : since_ms;
}

static bool lasted(int64_t since_ms, int64_t milliseconds)
{
	return since_ms != CLOCK_NEVER && clock_monotonic_ms() - since_ms >= milliseconds;
}

/* Only a new best counts: a server that crashes again and again makes no progress. */
static void note_progress(struct waiting *waiting, const struct look *look)
{
	const struct server *leader = look->assessment.leader;
	uint64_t newest = leader ? leader->view.self.commit_index : 0, lag = 0;
	int64_t steps = look->progress.voters + look->progress.updated;

	for (size_t i = 0; i < look->snapshot.server_count; i++) {
		const struct view *view = &look->snapshot.servers[i].view;

		steps += view->self_known;
		if (view->self.applied_index + LAG_MAX_ENTRIES < newest)
			lag += newest - view->self.applied_index;
	}
	if (steps > waiting->most_steps) {
		waiting->most_steps = steps;
		waiting->least_lag = UINT64_MAX;
	} else if (newest > 0 && lag < waiting->least_lag) {
		waiting->least_lag = lag;
	} else {
		return;
	}
	waiting->deadline_ms = clock_later(waiting->deadline_ms, waiting->handle->idle_ms);
}

/* Acts on one observation. *ret_over: the wait is over. */
static int judge(struct waiting *waiting, const struct look *look, bool *ret_over, int *ret_exit_code, struct err *err)
{
	const struct deploy_progress *progress = &look->progress;
	bool is_unknown = look->assessment.verdict == VERDICT_UNKNOWN;

	note_progress(waiting, look);
	waiting->stuck_since_ms = since(waiting->stuck_since_ms, progress->stuck);
	/* Servers that can be asked are not judged by an observation in which none of them answers. */
	waiting->answered |= look->assessment.leader_name != NULL;
	waiting->done_since_ms = since(waiting->done_since_ms, progress->done && !(is_unknown && waiting->answered));
	waiting->acls_changed = false;
	if (set_up_acls(waiting, look, err) < 0)
		return -1;
	/* What the servers answered before that is out of date. */
	if (progress->done && !waiting->acls && !waiting->acls_changed &&
	    (look->assessment.verdict == VERDICT_HEALTHY || lasted(waiting->done_since_ms, SETTLE_MS))) {
		print_health(waiting, look);
		*ret_exit_code = health_exit_code(look->assessment.verdict);
		*ret_over = true;
		return 0;
	}
	show_progress(waiting, progress);
	if (mend(waiting, look, err) < 0)
		return -1;
	return lasted(waiting->stuck_since_ms, STUCK_MS) ? give_up(waiting, progress, err) : 0;
}

/* A temporary failure is shown, and the observation repeated. */
static int look_once(struct waiting *waiting, bool *ret_over, int *ret_exit_code, struct err *err)
{
	struct look look = LOOK_INIT;
	struct err failure = ERR_INIT;

	if (look_at(waiting, &look, &failure) == 0 && judge(waiting, &look, ret_over, ret_exit_code, &failure) < 0) {
		look_release(&look);
		return err_move(err, &failure);
	}
	look_release(&look);
	if (failure.kind == ERR_UNAVAILABLE || failure.kind == ERR_UNREACHABLE || failure.kind == ERR_TIMEOUT) {
		show_failure(waiting, &failure);
		err_release(&failure);
	}
	return err_move(err, &failure);
}

static int time_is_up(struct waiting *waiting, struct err *err)
{
	_cleanup_free_ char *health = where_command(handle_where(waiting->handle), "health");

	err_set(err, ERR_TIMEOUT, "timed out waiting for statefulset.apps/%s%s%s", waiting->name,
	        waiting->summary ? ": " : "", waiting->summary ? waiting->summary : "");
	if (waiting->by_hand)
		return hint_by_hand(waiting, err);
	return err_hint(err, "what was applied stays, and Kubernetes continues; to see what is wrong: %s", health);
}

static int wait_for_set(struct waiting *waiting, int *ret_exit_code, struct err *err)
{
	bool over = false;

	for (;;) {
		if (look_once(waiting, &over, ret_exit_code, err) < 0)
			return -1;
		if (over)
			return 0;
		if (clock_monotonic_ms() + INTERVAL_MS >= waiting->deadline_ms)
			return time_is_up(waiting, err);
		if (handle_sleep(waiting->handle, INTERVAL_MS, err) < 0)
			return -1;
	}
}

/* Without ACLs no server becomes ready, and only deploy sets them up. */
static void hint_to_go_on(const struct waiting *waiting, struct err *err)
{
	const struct cmd_context *context = waiting->context;
	const char *command = waiting->reset_acls ? "deploy --reset-acls" : "deploy";
	_cleanup_free_ char *again =
	    where_command(handle_where(waiting->handle), waiting->acls ? command : "health --wait");

	if (context->messages_term.is_tty)
		fputc('\n', context->messages); /* after the ^C on the terminal */
	err_hint(err, "what was applied stays, and Kubernetes continues; to go on from here: %s", again);
}

int deploy_wait(const struct cmd_context *context, struct handle *handle, const struct deploy_wait_options *options,
                int *ret_exit_code, struct err *err)
{
	struct waiting waiting = {
		.context = context,
		.handle = handle,
		.name = handle->name,
		.acls = options->acls,
		.reset_acls = options->reset_acls,
		.existed = options->exists,
		.started_ms = clock_monotonic_ms(),
		.deadline_ms = clock_later(options->deadline_ms, handle->idle_ms),
		.stuck_since_ms = CLOCK_NEVER,
		.done_since_ms = CLOCK_NEVER,
	};
	int status;

	live_begin(&waiting.live, handle, context->messages, &context->messages_term);
	status = wait_for_set(&waiting, ret_exit_code, err);
	if (status < 0 && err->kind == ERR_INTERRUPTED)
		hint_to_go_on(&waiting, err);
	live_end(&waiting.live, handle);
	free(waiting.summary);
	free(waiting.by_hand);
	free(waiting.lone);
	return status;
}
