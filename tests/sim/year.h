/*
 * An operator's year: at least ten different commands on one cluster, in a random order, with manual edits and lost
 * volumes between them. Runs are refused, paused and killed, and the operator does not always resume them.
 *
 * The rules of rules.h and deploy_rules.c judge each run. These rules judge the sequence, and know only the truth:
 *   origin     The plugin starts no server on the data of another cluster.
 *   writes     No acknowledged write is lost, except by a disaster, a restore or `uninstall --delete-data`.
 *   requested  A run changes only what was requested, or completes an interrupted run.
 *   loss       `health` proves no loss that did not happen, and is not HEALTHY after a loss that follows a journal entry.
 *   resume     From the state at the end of the year, the printed commands finish every unfinished change.
 *
 * Each year also rotates the gossip key and, with TLS, the certificate and the CA. keys.h has the rules for rotations.
 * The rule "loss" has one exception, which the totals count: see year_rules_evidence.
 *
 * year_access.h and year_backups.h have the rules for tokens and restores.
 *
 * The planners and executors are the plugin's own. The code in src/cmd does not run: prompts, the Lease and the transfer
 * of snapshots are stand-ins. Certificates do not age, and ACLs hide nothing.
 */
#ifndef SIM_YEAR_H
#define SIM_YEAR_H

#include "deploy_state.h"
#include "journal.h"
#include "keys.h"

enum year_command {
	YEAR_DEPLOY, YEAR_ROLLBACK, YEAR_SCALE, YEAR_RESTART, YEAR_REPLACE, YEAR_REAP, YEAR_RECOVER, YEAR_FAILOVER,
	YEAR_HEALTH, YEAR_SAVE, YEAR_RESTORE, YEAR_UNINSTALL,
};

/* What a run can change. Each value is a number below 64. */
enum year_field {
	FIELD_TLS,      /* enum manifest_tls */
	FIELD_ACLS,     /* enum year_acls */
	FIELD_MINOR,
	FIELD_METRICS,
	FIELD_PRIORITY, /* the number in priorityClassName, from the values file or PRIORITY_MANUAL */
	FIELD_HOSTNAME, /* whether the pod template has setHostnameAsFQDN, which only a manual edit adds */
	FIELD_REPLICAS, /* a rollback does not restore this field and the next */
	FIELD_CLASS,
	FIELDS
};

enum year_acls { YEAR_ACLS_OFF, YEAR_ACLS_ALLOW, YEAR_ACLS_DENY };
enum { OMITTED = -1, EVERY_SERVER = -1, PRIORITY_MANUAL = 9 };

struct year_values {
	int of[FIELDS];
};

/* One command line. */
struct year_request {
	enum year_command command;
	struct year_values values; /* of a rollback: OMITTED until its first plan is known */
	bool yes, pause, resets_acls;
	bool deletes[ORDINALS];    /* the PVCs that it asks to delete */
};

enum year_outcome { YEAR_DONE, YEAR_PAUSED, YEAR_REFUSED, YEAR_INTERRUPTED };

/* What earlier runs have left of a change to one field. */
struct year_change {
	int interrupted;  /* the goal of an interrupted run, or OMITTED */
	bool owes_pause;  /* that run had --pause */
	int paused;       /* the goal before which a run has paused, or OMITTED */
	int suspended;    /* the goal of an interrupted run that only this pause holds back, or OMITTED */
	uint64_t earlier; /* a bit for each value to which a rollback may return */
};

/* How the last run has ended. */
struct year_end {
	enum year_outcome outcome;
	bool is_refusal, was_killed;
	char *line, *message, *hint; /* Only year_run_command sets the line. */
};

struct year {
	struct deploy_story deploy; /* first, because it is the context of the deploy's effects */
	struct story *story;
	struct model *model;
	struct sim_journal journal;
	struct year_access *access; /* year_access.h */
	struct tokens *tokens;      /* tokens.h */
	struct year_backups *backups; /* year_backups.h */
	unsigned commands;          /* a bit for each enum year_command that has run */

	struct keys keys;
	unsigned rotations;         /* a bit for each kind of rotation that has started */
	bool may_fail;              /* runs meet random faults, and are killed */
	int kill_after;             /* without such faults, runs are killed after this write; 0: they are not */
	struct year_end last;

	/* The run in progress. */
	struct year_request request;
	struct year_values values;  /* the cluster's, when the rules last checked them */
	int pods[ORDINALS], claims[ORDINALS]; /* the UIDs before the run; 0 for a PVC that was being deleted */
	bool has_changed;           /* a value that a rollback restores */

	/* The past. */
	struct year_change changes[FIELDS];
	bool is_unfinished;         /* the last deploy that changed something was interrupted or has paused */
	int file_priority;          /* in the last values file that was applied */
	bool advises_restore;       /* the last `health` has reported a loss */
	bool is_lost;               /* data was lost, and no restore or acceptance has followed */
	bool is_loss_recorded;      /* the journal has an entry from before that loss */
	int64_t lost_at;
};

#define year_chance(year_, permille_) random_chance(&(year_)->model->random, permille_)
#define year_int(year_, low_, high_)  random_int(&(year_)->model->random, low_, high_)

/* ------------------------------------------------------------------------------------------ story_year.c */

struct year *year_new(struct story *story, bool is_plain);
void year_free(struct year *year);

/* Waits until the faults have ended. No later run meets a fault. */
void year_stop_faults(struct year *year);

/* -------------------------------------------------------------------------------------------- year_run.c */

/* Returns a request that names no value. */
struct year_request year_request(enum year_command command);

/* Every run of the plugin lies between these two calls. The second one lets the cluster settle, and checks the rules. */
void year_begin_run(struct year *year, const struct year_request *request);
enum year_outcome year_end_run(struct year *year, int status, bool has_paused, const struct err *err);

/* Sets year->last, except for the outcome. */
void year_note_end(struct year *year, const struct err *err, bool was_killed);

/* Returns whether all servers are ready voters, and Kubernetes has nothing left to do. */
bool year_is_settled(const struct year *year);

/* Waits for that state for some minutes, and returns whether it was reached. */
bool year_settle(struct year *year);

/* ----------------------------------------------------------------------------------------- year_deploy.c */

void year_deploy_first(struct year *year);
void year_deploy_with(struct year *year, bool has_tls, enum year_acls acls); /* the first one, with these settings */
enum year_outcome year_deploy_once(struct year *year, const struct year_request *request);
void year_uninstall(struct year *year, bool deletes_data);
void year_deploy_change(struct year *year);
void year_deploy_security(struct year *year); /* changes TLS or ACLs, often with --pause, or ends a pause */
void year_deploy_monthly(struct year *year);
void year_roll_back(struct year *year);       /* sometimes as in `deploy || upgrade --rollback` */
void year_reinstall(struct year *year);

/* --------------------------------------------------------------------------------------- year_commands.c */

enum year_outcome year_scale_to(struct year *year, const struct goal *goal);
enum year_outcome year_restart_server(struct year *year, int ordinal); /* or EVERY_SERVER */
enum year_outcome year_replace_server(struct year *year, int ordinal); /* or EVERY_SERVER */

void year_scale(struct year *year);
void year_restart(struct year *year);
void year_replace(struct year *year);
void year_reap(struct year *year);
void year_recover(struct year *year);
void year_failover(struct year *year);
void year_health(struct year *year);
void year_observe_with_lease(struct year *year); /* a changing command that has nothing to do */
void year_save(struct year *year);
void year_restore(struct year *year);         /* one run; without a snapshot, accepts the loss instead */

/* -------------------------------------------------------------------------------------- year_incidents.c */

void year_lose_volume(struct model *model, int ordinal);
void year_edit_template(struct year *year);
void year_replace_by_hand(struct year *year); /* the volume of every server, one at a time */
void year_lose_one(struct year *year);
void year_lose_majority(struct year *year);
void year_lose_all(struct year *year);
void year_lose_data(struct year *year);       /* the same, without the user's reaction */
void year_lose_journal(struct year *year);

/* -------------------------------------------------------------------------------------- year_rotations.c */

void year_keys_begin(struct year *year, bool is_chart, bool has_all_clients);

/* These functions complete an observation and a start check of the other commands. The context is the year. */
void year_keys_view(void *context, struct cluster_state *state);
void year_keys_check_start(void *context, struct cluster_state *state);

enum year_outcome year_rotate(struct year *year, const struct rotation_request *request);
enum year_outcome year_upgrade_chart(struct year *year); /* if the plugin advises that */
enum year_outcome year_restart_agents(struct year *year);

/* Replaces the record of a rotation by the one that 11991bd8 writes, which lacks the intent. */
void year_forget_intent(struct year *year);

/* May start a kind of rotation that has not run yet, or continue or disturb an unfinished one. */
void year_rotate_sometimes(struct year *year, int events_left);

/* ---------------------------------------------------------------------------------------- year_printed.c */

/* Runs the plugin's arguments, as a user who confirms. year_follow also runs the commands that refusals print. */
enum year_outcome year_run_command(struct year *year, const char *line);
enum year_outcome year_follow(struct year *year, const char *line);

/* Returns the arguments of the command that the last run's error has printed, as a new string, or NULL. */
char *year_hinted_command(const struct year *year);

/* Runs the command that `health` prints for an unfinished rotation, once. */
void year_resume_rotation(struct year *year);

/* Checks the rule "resume". The faults must have stopped. */
void year_finish_changes(struct year *year);

/* ---------------------------------------------------------------------------------- year_rules_requested.c */

struct year_values year_values_of(const struct year *year, const cJSON *template);
struct year_values year_present_values(struct year *year);

/* Returns the value that the run may move the field toward. That is the present value if it may not change it. */
int year_goal(const struct year *year, enum year_field field);

/* Checks the goal that a rollback has chosen, which then counts as requested. */
void year_rules_rollback(struct year *year, const struct year_values *goal);

/* Checks what has changed since the last call, or since the run began. */
void year_rules_changes(struct year *year);

/* Checks the result of the run, and notes what it leaves unfinished. */
void year_rules_outcome(struct year *year, enum year_outcome outcome);

/* ------------------------------------------------------------------------------------- year_rules_data.c */

/* Checks the rules "origin" and "writes" after a run. */
void year_rules_data(struct year *year);

/* Before a run: stops requiring the report of a loss whose evidence has disappeared before any run could record it. */
void year_rules_evidence(struct year *year);

void year_rules_health(struct year *year, const struct cluster_state *state, const struct assessment *assessment);

#endif
