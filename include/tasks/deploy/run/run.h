/*
 * tasks/deploy/run/run.h - holds the state that one run of `deploy`, `diff` or `upgrade` keeps from one plan to the
 * next.
 */
#ifndef TASKS_DEPLOY_RUN_RUN_H
#define TASKS_DEPLOY_RUN_RUN_H

#include "consul/model/tokens/declaration.h"
#include "consul/run/poller.h"
#include "tasks/backup/schedule/schedule.h"
#include "tasks/deploy/run/effects.h"
#include "tasks/deploy/run/user.h"
#include "util/clock.h"

/* This is the timeout for a stage, such as replacing or scaling servers, unless --timeout is set. */
#define DEPLOY_ROLL_TIMEOUT_MS ((int64_t)15 * 60 * 1000)

/* Lists the values of --secrets. */
enum deploy_secrets_part {
	DEPLOY_SECRETS_ALL,
	DEPLOY_SECRETS_NONE,
	DEPLOY_SECRETS_ONLY,
	DEPLOY_SECRETS_OMITTED, /* The default of -o yaml and -o json. Unlike "none", it reads the cluster. */
};

/* Selects what a run does. Only DEPLOY_APPLY changes servers. */
enum deploy_mode {
	DEPLOY_APPLY,
	DEPLOY_PREFLIGHT,
	DEPLOY_DIFF,
	DEPLOY_PRINT, /* Print the objects (-o). */
	DEPLOY_SHOW_VALUES,
	DEPLOY_SCHEMA,
};

/*
 * A round holds one observation of the cluster and the plan computed from it. The struct must be zero-initialized, and
 * must not be moved.
 */
struct deploy_round {
	struct deploy_observed observed;
	struct deploy_wanted wanted;
	struct deploy_plan plan;
};

void deploy_round_release(struct deploy_round *round);

struct deploy_run {
	/* The caller sets the members of this group, and initializes the others to zero. */
	struct consul_cluster *cluster; /* Borrowed. It has no client if the run only renders the objects offline. */
	struct deploy_request request;
	enum deploy_mode mode;
	enum apply_mode apply_mode; /* --dry-run */
	enum deploy_secrets_part secrets;
	bool waits;                       /* --wait */
	const char *label;                /* For example "upgrade". Other users see it in the Lease. */
	struct strv paths;                /* The arguments of -f. Borrowed. */
	struct schedule_request schedule; /* The schedule in the values file, if request.has_schedule is set. */
	bool removes_schedule;
	struct declaration clients; /* What the values file declares. */
	struct deploy_user user;
	const struct deploy_effects *effects;
	void *world;            /* For the effects. */
	struct cluster_ops ops; /* The clock and the Lease check of the run's polling loops. */

	/* These members are results. */
	enum verdict verdict;     /* The worst verdict of the last wait for the servers. */
	struct strv access_steps; /* What the user must do for the declared clients. */
	struct strv unchecked;    /* Warnings about skipped checks that are not among the plan's warnings. */
	bool is_predicted;        /* Part of the diff was predicted locally, because RBAC forbade a dry run. */

	struct deploy_history history;
	struct apply_list files;    /* The objects from -f. */
	struct strv sets;           /* The StatefulSets of Consul servers that the run applies. */
	struct strv said;           /* The keys that identify already printed messages; see deploy_is_news. */
	struct strv validated;      /* Images and settings that Consul accepted, or whose validation could not run. */
	struct strv saved_sets;     /* The StatefulSets whose data the run has saved, to a file or as an undo copy. */
	bool has_applied;           /* The run has applied its objects at least once. */
	bool is_staged;             /* The run has started the first of several stages that change the cluster. */
	bool has_irreversible_step; /* The run has saved a copy, and a change of the minor version has yet to start. */
	bool has_tried_lock;        /* The run has tried to take the Lease. An optional Lease is tried only once. */
	bool has_renewed;           /* The run has renewed the server certificate, or made the servers load it. */
	/* The CA in the ConfigMap NAME-ca had expired, or did not have the servers' CA key. */
	bool has_new_ca;
	bool overwrites_schedule;   /* Applying the snapshot schedule overwrites changes by other users or tools. */
	char *asked_secret;         /* If this run created a cert-manager Certificate, the name of its Secret. */

	/* The following members record the changes that the run has made to an existing StatefulSet. */
	cJSON *sent_set;       /* The API server's response to the last apply of the StatefulSet, or NULL. */
	int64_t sent_replicas; /* The number of replicas that the run has set, or 0 if it has not scaled. */
};

void deploy_run_release(struct deploy_run *run);

/* Returns whether the run changes nothing. */
bool deploy_only_shows(const struct deploy_run *run);

/* ------------------------------------------------------------------------------------------------------ the user */

void deploy_show(const struct deploy_run *run, struct deploy_event event);

/*
 * Returns true only on the first call with this key. A run computes its plan repeatedly, and each plan produces the
 * same messages, so the run uses this function to print each message once.
 */
bool deploy_is_news(struct deploy_run *run, const char *key);

/* Prints each line as a warning, unless the run has already printed it. */
void deploy_warn(struct deploy_run *run, const struct strv *lines);

/*
 * Lists the user's settings that the deploy would remove or overwrite. Prints the whole list again whenever it contains
 * an entry that has not been printed before.
 */
void deploy_warn_of_losses(struct deploy_run *run, const struct strv *losses);

/*
 * Returns the arguments of the command that resumes the run, as a new string, without the option `omitted`, which may
 * be NULL. If the run has saved a file and a step that cannot be reversed remains, the command names a new file.
 */
char *deploy_resume_arguments(const struct deploy_run *run, const char *omitted) __attribute__((warn_unused_result));

/* --------------------------------------------------------------------------------------------------- the cluster */

/* Returns the cluster handle for set_name, which is one of the StatefulSets in run->sets. */
struct consul_cluster *deploy_cluster(const struct deploy_run *run, const char *set_name);

/* Observes the servers of the StatefulSet set_name. The caller releases ret_state even after a failure. */
int deploy_observe(const struct deploy_run *run, const char *set_name, struct cluster_state *ret_state, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Returns the deadline for one group of requests that starts now. The time allowed is --timeout if it is set.
 * Otherwise, it is one minute, plus some time for each object from -f.
 */
int64_t deploy_deadline_ms(const struct deploy_run *run);

/* Returns a poller that uses the run's clock, checks its Lease, and ends after timeout_ms. */
struct poller deploy_poller(const struct deploy_run *run, int64_t interval_ms, int64_t timeout_ms);

/*
 * Takes the Lease. If is_optional is true, a missing permission only causes a warning. Unless ret_is_new is NULL, it
 * says whether the run did not already have the Lease.
 */
int deploy_lock(const struct deploy_run *run, struct consul_cluster *cluster, bool is_optional, bool *ret_is_new,
		struct err *err) __attribute__((warn_unused_result));

/* These functions check and release the Lease of run->cluster. */
int deploy_check_lease(const struct deploy_run *run, struct err *err) __attribute__((warn_unused_result));
void deploy_unlock(const struct deploy_run *run);

#endif
