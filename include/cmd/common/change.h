/*
 * cmd/common/change.h - how `scale`, `reap` and `deploy` change a cluster: observe, plan, ask, lock, carry out, report.
 *
 * Each step only if the one before succeeded:
 *
 *  1. observe the cluster and make the whole plan (consul/plan/plan.h); print it on context->output
 *  2. stop here if the plan is refused or empty, and with --dry-run
 *  3. ask for confirmation (cmd/common/confirm.h), unless --yes was given
 *  4. save a snapshot of Consul's data, if --snapshot was given
 *  5. take the Lease "SET-kubectl-consul", so that no other run changes the cluster
 *  6. observe again: change nothing if the plan has other steps than the user agreed to. (Who agrees to a plan that ends in
 *     a wait agrees to the steps after it.)
 *  7. carry the plan out (consul/run/reconcile.h), with progress on context->messages; give the Lease back
 *  8. report the state of the cluster; after a failure also the steps that were done or started, and the command to continue
 */
#ifndef CMD_COMMON_CHANGE_H
#define CMD_COMMON_CHANGE_H

#include <stdbool.h>
#include <stdint.h>

#include "cmd/cmd.h"
#include "cmd/common/connect.h"
#include "consul/plan/applications.h"
#include "consul/run/ops_kube.h"
#include "consul/run/reconcile.h"
#include "util/err.h"
#include "util/term.h"

/* What to do, and how. Borrowed. */
struct change {
	struct goal goal;
	const char *label;         /* "scale 5": other users see it as the reason for the Lease */
	const char *again;         /* all words of the command that resumes; NULL: use cmd/common/resume.h */
	int64_t older_than_s;      /* the --older-than of that command, so that it skips finished servers; 0: none */
	const char *snapshot_path; /* for the snapshot; NULL: none */
	bool yes;                  /* do not ask */
	bool dry_run;
	int64_t timeout_ms;        /* for the question, and once more for everything after it */

	/* With the Lease held, repeats the checks that the command has made itself. May be NULL. */
	int (*check)(void *context, struct err *err);
	void *check_context;

	bool continues;                 /* the command may have changed something before this */
	bool brief;                     /* the caller shows the health afterwards: no verdict at the end */
	struct consul_cluster *cluster; /* whose Lease the caller may hold; NULL: that of connect_open */
};

/*
 * 0: the goal is reached, there was nothing to do, or it was a dry run. Errors of consul/run/reconcile.h and
 * cmd/common/confirm.h.
 */
int change_run(const struct cmd_context *context, const struct change *change, struct err *err)
	__attribute__((warn_unused_result));

/* ---------------------------------------------------------------------------------------------- parts, for `recover` */

/* One run of change_run, `recover`, `failover` or `uninstall`. */
struct change_run {
	const struct cmd_context *context;
	const struct change *change;
	struct consul_cluster *cluster;
	bool is_confirmed;      /* the user agreed to the current plan, or gave --yes */
	bool has_locked;        /* this run took the Lease, not its caller */
	struct cluster_ops ops;
	struct term_live live;  /* on context->messages */
	char *title;            /* "scale 5 in namespace consul": first line of the live block */
	bool saved;             /* change->snapshot_path was written */
	bool has_changed;       /* the plan that the user has agreed to no longer holds: it is shown again */
	int64_t replicas;       /* before the first step; 0: not known */
	struct strv copied;     /* servers whose registrations the plan copies */
	struct strv services;   /* that return, by the plan (consul/plan/applications.h) */
	int64_t started_ms;     /* of the current part: before or after the question */
	int64_t deadline_ms;
};

#define CHANGE_RUN_INIT(context_, change_) { .context = (context_), .change = (change_) }

/* Prepares what a run needs: cluster, ops and live lines. Sends no request. Always call change_end afterwards. */
int change_begin(struct change_run *run, struct err *err) __attribute__((warn_unused_result));
void change_end(struct change_run *run);

/* Starts the time limit, once before the question and once after it. */
void change_begin_clock(struct change_run *run);

/* Whether the user has given --timeout: then that is the only limit. */
bool change_has_timeout(const struct change_run *run);

/* Without --timeout: the default limit begins again, with more_ms on top. For each part whose time grows with the data. */
void change_renew_clock(struct change_run *run, int64_t more_ms);

/* Both do nothing if the caller holds the Lease. */
int change_take_lease(struct change_run *run, struct err *err) __attribute__((warn_unused_result));
void change_give_lease_back(struct change_run *run);

/* Reads the cluster again with the Lease held, and sets run->has_changed if the plan that was shown is out of date. */
typedef int change_read_again(struct change_run *run, void *context, struct err *err);

/*
 * Call this function after showing a plan. It asks for confirmation unless change->yes is set, restarts the time limit, takes the
 * Lease, and calls read_again, which is NULL if the command checks each step itself. If run->has_changed is set afterwards, the
 * Lease was given back, and the caller shows the new plan and calls this function again. Otherwise the caller gives the Lease
 * back, even after a failure. run->is_confirmed distinguishes a failure of the confirmation from a later failure.
 */
int change_approve(struct change_run *run, change_read_again *read_again, void *context, struct err *err)
	__attribute__((warn_unused_result));

/* If the time was up before anything could begin, the hint is to look at the cluster's health. Returns -1. */
int change_hint_health(const struct change_run *run, struct err *err);

/* For a command that has no goal: reads the registrations of state, and adds what fate costs for these pods (NULL: all). */
int change_note_applications(const struct change_run *run, struct cluster_state *state, const struct strv *pods,
			     enum agent_fate fate, struct strv *notes, struct err *err) __attribute__((warn_unused_result));

/* What the live block shows. */
struct change_output {
	struct change_run *run;
	char *step; /* the line of the current step */
	char *waiting;
};

/*
 * An reconcile_notify whose context is a struct change_output. A terminal shows the current step in a block, and keeps a
 * line for each step that is done; elsewhere each event is a line.
 */
void change_notify(void *context, const struct reconcile_event *event);

/* Before the first observation, which takes seconds if a server hangs. */
void change_notify_observing(struct change_output *output);
void change_output_release(struct change_output *output);

/* The verdict, and the findings if it is not HEALTHY, as `health` prints them. On context->output. */
void change_print_outcome(const struct cmd_context *context, const struct cluster_state *state);

/* Carries the plan out with the Lease held. After a failure prints the steps that were done or started. */
int change_reconcile(struct change_run *run, struct err *err) __attribute__((warn_unused_result));

/* ------------------------------------------------------------------------------------------------------------ options */

/* The value of --older-than, a time or an age, in seconds; text NULL: all that exists at now_s is older. ERR_USAGE. */
int change_read_older_than(const char *text, int64_t now_s, int64_t *ret_before_s, struct err *err)
	__attribute__((warn_unused_result));

/* Rows for --yes and --dry-run; the members are a bool and an enum change_dry_run. */
enum change_dry_run { CHANGE_DRY_RUN_NONE, CHANGE_DRY_RUN_CLIENT };
extern const char *const change_dry_run_choices[]; /* "none", "client" */

#define CHANGE_OPTION_YES(type_, member_)                                                                              \
	{ .name = "yes", .letter = 'y', .kind = OPTION_FLAG, OPTION_AT(type_, member_),                                \
	  .help = "Do not ask for confirmation. Required in scripts." }

#define CHANGE_OPTION_SNAPSHOT(type_, member_)                                                                         \
	{ .name = "snapshot", .kind = OPTION_STRING, OPTION_AT(type_, member_), .value_name = "FILE",                  \
	  .complete = COMPLETE_FILE,                                                                                   \
	  .help = "Save a snapshot of Consul's data to this new file before the first change. The file contains "      \
	          "all secrets stored in Consul." }

#define CHANGE_OPTION_SKIP_PREFLIGHT(type_, member_)                                                                   \
	{ .name = "skip-preflight", .kind = OPTION_FLAG, OPTION_AT(type_, member_),                                    \
	  .help = "Do not check whether new pods can start, for example if nodes will be added later." }

#define CHANGE_OPTION_DRY_RUN(type_, member_)                                                                          \
	{ .name = "dry-run", .kind = OPTION_CHOICE, OPTION_AT(type_, member_), .choices = change_dry_run_choices,      \
	  .default_text = "none", .bare_text = "client",                                                               \
	  .wrong_choice = "Invalid dry-run value ($). Must be \"none\" or \"client\": the API server cannot test "     \
	                  "what Consul will do.",                                                                      \
	  .help = "Must be \"none\" or \"client\". With client (or no value), only show the plan and change nothing." }

#endif
