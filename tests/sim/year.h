/*
 * An operator's year: at least ten different commands on one cluster, in a random order, with manual edits and lost
 * volumes between them. Runs are refused, paused and killed, and the operator does not always resume them.
 *
 * The rules of rules.h and deploy_rules.c judge each run. These rules judge the sequence, and know only the truth:
 *   origin     The plugin starts no server on the data of another cluster.
 *   writes     No acknowledged write is lost, except by a disaster, a restore or `uninstall --delete-data`.
 *   requested  A run changes only what was requested, or completes an interrupted run.
 *   loss       `health` proves no loss that did not happen, and is not HEALTHY after a loss that follows a journal entry.
 *
 * The last rule has one exception, which the totals count: see year_rules_evidence.
 *
 * The planners and executors are the plugin's own. The code in src/cmd does not run: prompts, the Lease, `snapshot save`
 * and `snapshot restore` are stand-ins. Certificates do not age, gossip keys are not rotated, and ACLs hide nothing.
 */
#ifndef SIM_YEAR_H
#define SIM_YEAR_H

#include "deploy_state.h"
#include "journal.h"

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
enum { OMITTED = -1, PRIORITY_MANUAL = 9 };

struct year_values {
	int of[FIELDS];
};

/* One command line. */
struct year_request {
	enum year_command command;
	struct year_values values; /* of a rollback: OMITTED until its first plan is known */
	bool yes, pause;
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

struct year {
	struct deploy_story deploy; /* first, because it is the context of the deploy's operations */
	struct story *story;
	struct model *model;
	struct sim_journal journal;
	unsigned commands;          /* a bit for each enum year_command that has run */

	/* The run in progress. */
	struct year_request request;
	struct year_values values;  /* the cluster's, when the rules last checked them */
	int pods[ORDINALS], claims[ORDINALS]; /* the UIDs before the run; 0 for a PVC that was being deleted */
	bool has_changed;           /* a value that a rollback restores */

	/* The past. */
	struct year_change changes[FIELDS];
	bool is_unfinished;         /* the last deploy that changed something was interrupted or has paused */
	int file_priority;          /* in the last values file that was applied */
	uint64_t snapshot_index;    /* 0: no snapshot was saved */
	bool is_lost;               /* all data was lost, and no restore or acceptance has followed */
	bool is_loss_recorded;      /* the journal has an entry from before that loss */
	int64_t lost_at;
};

#define year_chance(year_, permille_) random_chance(&(year_)->model->random, permille_)
#define year_int(year_, low_, high_)  random_int(&(year_)->model->random, low_, high_)

/* -------------------------------------------------------------------------------------------- year_run.c */

/* Returns a request that names no value. */
struct year_request year_request(enum year_command command);

/* Every run of the plugin lies between these two calls. The second one lets the cluster settle, and checks the rules. */
void year_begin_run(struct year *year, const struct year_request *request);
enum year_outcome year_end_run(struct year *year, int status, bool has_paused, const struct err *err);

/* Returns whether all servers are ready voters, and Kubernetes has nothing left to do. */
bool year_is_settled(const struct year *year);

/* Waits for that state for some minutes, and returns whether it was reached. */
bool year_settle(struct year *year);

/* ----------------------------------------------------------------------------------------- year_deploy.c */

void year_deploy_first(struct year *year);
void year_deploy_change(struct year *year);
void year_deploy_security(struct year *year); /* changes TLS or ACLs, often with --pause, or ends a pause */
void year_deploy_monthly(struct year *year);
void year_roll_back(struct year *year);       /* sometimes as in `deploy || upgrade --rollback` */
void year_reinstall(struct year *year);

/* --------------------------------------------------------------------------------------- year_commands.c */

void year_scale(struct year *year);
void year_restart(struct year *year);
void year_replace(struct year *year);
void year_reap(struct year *year);
void year_recover(struct year *year);
void year_failover(struct year *year);
void year_health(struct year *year);
void year_save(struct year *year);
void year_restore(struct year *year);         /* without a snapshot, accepts the loss instead */

/* -------------------------------------------------------------------------------------- year_incidents.c */

void year_edit_template(struct year *year);
void year_replace_by_hand(struct year *year); /* the volume of every server, one at a time */
void year_lose_one(struct year *year);
void year_lose_majority(struct year *year);
void year_lose_all(struct year *year);
void year_lose_journal(struct year *year);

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
