/*
 * cmd/common/change.h - the options and the output of a command that changes a cluster.
 *
 * A command with a goal, such as `scale`, calls change_run, which displays consul/run/goal_run.h. The plan and the
 * result go to context->output. If that output is redirected and a prompt follows, the plan goes to context->messages
 * instead, as the progress always does. A command with its own planner calls change_approve.
 */
#ifndef CMD_COMMON_CHANGE_H
#define CMD_COMMON_CHANGE_H

#include <stdbool.h>
#include <stdint.h>

#include "cmd/cmd.h"
#include "cmd/common/connect.h"
#include "consul/plan/applications.h"
#include "consul/run/goal_run.h"
#include "consul/run/ops_kube.h"
#include "util/err.h"
#include "util/term.h"

/* This struct describes a change and its options. All pointers are borrowed. */
struct change {
	struct goal goal;
	const char *label;         /* For example "scale 5". Other users see it in the Lease. */
	int64_t older_than_s;      /* The --older-than time in the resume command, or 0 for none. */
	const char *snapshot_path; /* The file for the snapshot, or NULL to save no snapshot. */
	bool yes;                  /* Do not ask for confirmation. */
	bool dry_run;
	/*
	 * The timeout of the change. The timer restarts after the confirmation prompt. Unless the user specified
	 * --timeout, the deadline is extended whenever the change makes progress.
	 */
	int64_t timeout_ms;

	/* This callback repeats the command's own checks after the Lease has been acquired. It may be NULL. */
	int (*check)(void *context, struct err *err);
	void *check_context;

	/*
	 * Set this if the command might already have changed the cluster. An error message then says "nothing more was
	 * changed" instead of "nothing was changed".
	 */
	bool continues;
	bool follows_step;              /* See struct reconcile_options. */
	/* Omit step numbers in progress lines: they would differ from the plan shown. */
	bool omits_step_numbers;
	struct consul_cluster *cluster; /* The caller's handle, or NULL to call connect_open. */
};

/* Calls goal_run. After a failure, also prints the finished and started steps, and adds the command to resume. */
int change_run(const struct cmd_context *context, const struct change *change, struct err *err)
	__attribute__((warn_unused_result));

/* ------------------------------------------------------------------------------- commands with their own planner */

/* This struct holds the state of a command with its own planner, such as `recover`, `failover` or `uninstall`. */
struct change_run {
	const struct cmd_context *context;
	const struct change *change;
	struct consul_cluster *cluster;
	bool is_confirmed;      /* The user has approved the last plan. A later failure is not a refusal to start. */
	bool may_run;           /* The result of change_approve. */
	bool has_locked;        /* This run, rather than its caller, acquired the Lease. */
	struct cluster_ops ops;
	struct term_live live;  /* The progress display on context->messages. */
	char *title;            /* The display's first line: "scale 5 in namespace consul". */
	int64_t planned_steps;  /* The number of steps in the last plan, or 0 if unknown. */
	int64_t started_ms;     /* The time of the last call to change_begin_clock. */
	int64_t deadline_ms;
};

#define CHANGE_RUN_INIT(context_, change_) { .context = (context_), .change = (change_) }

/*
 * Sets up the run's cluster handle, operations and progress display. Sends no requests. Always call change_end
 * afterward.
 */
int change_begin(struct change_run *run, struct err *err) __attribute__((warn_unused_result));
void change_end(struct change_run *run);

/* Starts the run's timeout. Call it before the first request. change_approve calls it again after the confirmation. */
void change_begin_clock(struct change_run *run);

/* Returns whether the user specified --timeout. If so, progress does not extend the run's deadline. */
bool change_has_timeout(const struct change_run *run);

/*
 * Restarts the default timeout and extends it by `more_ms`. Does nothing if the user specified --timeout. Call this
 * function for each phase whose duration depends on the amount of data.
 */
void change_renew_clock(struct change_run *run, int64_t more_ms);

/* Describes how a command plans. The members have the same meaning as in struct approval. */
struct change_planner {
	void *context;
	int (*plan)(void *context, struct promises *ret, struct err *err);
	/* Prints the plan on screen->output, which the user can see if a prompt follows. */
	int (*show)(void *context, const struct cmd_context *screen, bool asks, struct err *err);
	bool is_final;
};

/*
 * Runs approval_obtain with this run's user, Lease and timeout, and sets run->may_run. The timeout restarts after a
 * prompt. The caller releases the Lease, even after a failure.
 */
int change_approve(struct change_run *run, const struct change_planner *planner, struct err *err)
	__attribute__((warn_unused_result));

/* Releases the Lease, unless the run's caller already had it. */
void change_give_lease_back(struct change_run *run);

/* Adds a hint to run `health` if `err` is a timeout. Use it for failures before the first change. Always returns -1. */
int change_hint_health(const struct change_run *run, struct err *err);

/*
 * Reads the servers' service registrations into `state`, and adds notes and risks for what applications will lose.
 * `fate` specifies what happens to the agents in `pods`, such as a crash. If `pods` is NULL, `fate` applies to all
 * servers. This function is for commands that do not describe their change with a struct goal.
 */
int change_note_applications(const struct change_run *run, struct cluster_state *state, const struct strv *pods,
			     enum agent_fate fate, struct strv *notes, struct promises *risks, struct err *err)
	__attribute__((warn_unused_result));

/* This struct holds the text of the progress display. */
struct change_output {
	struct change_run *run;
	char *step; /* The line that describes the current step. */
	char *waiting;
};

/*
 * Displays a progress event. This is a reconcile_notify callback whose context is a struct change_output. On a
 * terminal, the current step is redrawn in place, and each finished step leaves one line. Otherwise, each event is
 * printed as a line, except for an event that repeats the previous waiting message (event->again).
 */
void change_notify(void *context, const struct reconcile_event *event);

/* Shows "checking all servers". Call it before the first observation, which takes several seconds if a server hangs. */
void change_notify_observing(struct change_output *output);
void change_output_release(struct change_output *output);

/* This struct holds what the display of a goal_run remembers. One display can show several runs in turn. */
struct change_display {
	struct change_run run;
	struct change stage; /* Describes a run that has no struct change. */
	struct change_output output;
	struct buf head; /* The cluster's state, which precedes the steps. */
};

/* `change_` may be NULL. The display needs no release. */
#define CHANGE_DISPLAY_INIT(context_, change_) { .run = CHANGE_RUN_INIT(context_, change_) }

/* Returns the user for consul/run/goal_run.h. The result borrows the display. */
struct goal_user change_user(struct change_display *display, struct consul_cluster *cluster, bool yes);

/*
 * Prints the verdict on context->output, in the format of `health`. Also prints the findings unless the verdict is
 * HEALTHY.
 */
void change_print_outcome(const struct cmd_context *context, const struct cluster_state *state);

/* ---------------------------------------------------------------------------------------------------------- options */

/*
 * Parses the value of --older-than, which is a timestamp or an age, into a cutoff time in Unix seconds. If `text` is
 * NULL, every object that exists at `now_s` is older than the cutoff. Fails with ERR_USAGE if the value is invalid or
 * in the future.
 */
int change_read_older_than(const char *text, int64_t now_s, int64_t *ret_before_s, struct err *err)
	__attribute__((warn_unused_result));

/*
 * These macros define the rows of shared options. The member for --yes is a bool, and the member for --dry-run is an
 * enum change_dry_run.
 */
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
	  .help = "Skip the check that new pods can start. Use this option if, for example, you will add nodes later." }

#define CHANGE_OPTION_DRY_RUN(type_, member_)                                                                          \
	{ .name = "dry-run", .kind = OPTION_CHOICE, OPTION_AT(type_, member_), .choices = change_dry_run_choices,      \
	  .default_text = "none", .bare_text = "client",                                                               \
	  .wrong_choice = "Invalid dry-run value ($). Must be \"none\" or \"client\": the API server cannot test "     \
	                  "what Consul will do.",                                                                      \
	  .help = "Must be \"none\" or \"client\". With client (or no value), only show the plan and change nothing." }

#endif
