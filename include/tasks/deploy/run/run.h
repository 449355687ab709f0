/* This module holds the state that one run of `deploy`, `diff` or `upgrade` keeps from one plan to the next. */
#ifndef CMD_DEPLOY_RUN_H
#define CMD_DEPLOY_RUN_H

#include "cmd/common/connect.h"
#include "cmd/deploy.h"
#include "tasks/deploy/execute.h"
#include "consul/model/tokens/declaration.h"
#include "util/clock.h"

/* This is the timeout for a stage, such as replacing or scaling servers, unless --timeout is set. */
#define DEPLOY_ROLL_TIMEOUT_MS ((int64_t)15 * 60 * 1000)

struct deploy_run {
	const struct cmd_context *context;
	const struct deploy_options *options;
	struct consul_cluster *cluster;
	struct deploy_request request;
	struct apply_list files; /* The objects from -f. */
	struct strv sets;        /* The StatefulSets of Consul servers that the run applies. */
	struct owner owner;      /* The tool that manages the StatefulSet, if the command must warn about it. */
	struct deploy_history history;
	struct declaration clients; /* What the values file declares. */
	struct strv access_steps;   /* What the user must do for those clients. */
	int exit_code;

	struct strv said;      /* The keys that identify already printed messages; see deploy_is_news. */
	struct strv validated; /* Images and settings that Consul accepted, or whose validation could not run. */
	struct strv unchecked; /* Warnings about skipped checks that are not among the plan's warnings. */
	struct strv written;   /* The objects that any stage writes. They are never reported as unchanged. */
	struct strv saved_sets; /* The StatefulSets whose data the run has saved, to a file or as an undo copy. */
	struct strv client_steps; /* From the last plan that has observed the clients. */
	size_t stage_count;    /* The number of stages shown to the user, or 0 if no list was shown. */
	size_t created, unchanged; /* The counts of objects for the next summary line on a terminal. */
	bool is_predicted;        /* Part of the diff was predicted locally, because RBAC forbade a dry run. */
	bool has_applied;         /* Whether objects were applied. Later applies do not list unchanged objects. */
	bool is_staged;           /* The run has started the first of several stages that change the cluster. */
	bool replaces_pods; /* The current stage changes the pod template. */
	bool has_irreversible_step; /* The run has saved a copy, and a change of the minor version has yet to start. */
	bool sets_last_image;       /* The current stage applies the requested image, and not an intermediate one. */
	bool has_tried_lock;      /* The run has tried to take the Lease. An optional Lease is tried only once. */
	bool has_renewed;         /* The run has renewed the server certificate, or made the servers load it. */
	/* The CA in the ConfigMap NAME-ca had expired, or its key was not the servers' CA key. */
	bool has_new_ca;
	/* Whether applying the snapshot schedule overwrites changes by other users or tools. */
	bool overwrites_schedule;
	char *asked_secret;       /* If this run created a cert-manager Certificate, the name of its Secret. */

	/* The following members record the changes that the run has made to an existing StatefulSet. */
	cJSON *sent_set;       /* The API server's response to the last apply of the StatefulSet, or NULL. */
	int64_t sent_replicas; /* The number of replicas that the run has set, or 0 if it has not scaled. */
};

/*
 * Returns true only on the first call with this key. A run computes its plan repeatedly, and each plan produces the
 * same messages, so the run uses this function to print each message once.
 */
bool deploy_is_news(struct deploy_run *run, const char *key);

/* Prints each line as a warning, unless the run has already printed it. */
void deploy_warn(struct deploy_run *run, const struct strv *lines);

bool deploy_only_shows(const struct deploy_options *options);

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

/* Takes the Lease. If is_optional is true, a missing permission only causes a warning. */
int deploy_lock(const struct deploy_run *run, struct consul_cluster *cluster, bool is_optional, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Returns the arguments of the command that resumes the run, as a new string, without the option `omitted`, which may be
 * NULL. If the run has saved a file and a step that cannot be reversed remains, the command names a new file.
 */
char *deploy_resume_arguments(const struct deploy_run *run, const char *omitted) __attribute__((warn_unused_result));

#endif
