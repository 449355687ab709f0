/*
 * The simulation of `deploy`. It runs the plugin's own reader, renderer, planner and stages (tasks/deploy/execute.h).
 * deploy_effects.c replaces their effects on the world, and deploy_user.c their user. A deploy can be followed by a
 * rollback, and by `uninstall`. Issuers, the renewal of certificates and the snapshot schedule are not simulated.
 */
#ifndef SIM_DEPLOY_STATE_H
#define SIM_DEPLOY_STATE_H

#include "tasks/deploy/execute.h"
#include "tasks/deploy/prepare.h"
#include "tasks/deploy/read/cluster.h"
#include "deploy_api.h"
#include "story_state.h"

/* The settings of a cluster, in the terms of the model. */
struct deploy_values {
	int replicas, minor;
	bool tls, mesh, metrics;
	enum manifest_acls acls;
	struct volume_kind volume;
	int priority; /* the number in priorityClassName, a key without an option */
	bool has_policy; /* networkPolicy, a key that does not change the pods */
};

enum sim_client_kind { SIM_AGENTS, SIM_SECRET, SIM_SCHEDULE, SIM_MACHINE, SIM_CLIENTS };

/* How a client is set up. Clients take no part in the model's gossip. */
struct sim_client {
	bool exists, uses_tls, has_token;
};

/* What one run has done so far. */
struct deploy_trail {
	bool is_locked;
	bool has_checked_lease;   /* since the last write to Kubernetes */
	bool awaits_controller;   /* a rollout was tested, and its first step has not been planned */
	bool has_last_plan;       /* the final stages have begun, or a rollout has failed */
	bool has_retained_claims;
	bool has_waited; /* for the Lease or a response, since the cluster was last read */
	bool has_snapshot, has_marked_pause;
	bool defers_snapshot; /* the running stage finishes an earlier step of --via-versions */
	int questions;         /* how often the user was asked */
	struct strv agreed;    /* the UIDs of the PVCs whose deletion the user has seen */
	const struct deploy_stage *stage; /* that is running */
	struct strv listed, written; /* the objects of the first plan, and of the run */
	bool is_unchecked;           /* the plan has said that it could not check the clients */
	size_t listed_restarts, listed_stages, announced_stages;
	bool is_midway; /* a restart has begun, or old pods cannot be observed: that plan may list too much */
};

struct deploy_story {
	struct story *story;
	struct api api;
	struct deploy_values old, new;
	struct deploy_request request;
	const char *obstacle; /* why the request must be refused; NULL: there is no such reason */
	bool expands;         /* the StorageClass allows that */
	unsigned denied;      /* the permissions that the user does not have: a set of enum preflight_need */
	bool lacks_storage;   /* for an undo copy */
	bool declines;        /* the user responds "no" */
	bool has_tokens;      /* Consul knows the servers' tokens */
	int data_minor;       /* the newest version that was ever applied */
	int kills;            /* how many more runs are killed after a write */
	bool must_repeat;     /* a plan has said that the next deploy changes a PVC */
	bool is_done;
	bool has_applied_set; /* since the user chose the request */
	struct sim_client clients[SIM_CLIENTS];
	struct deploy_trail trail;
};

/* deploy_effects.c. The run's `world` is the struct deploy_story. */
extern const struct deploy_effects deploy_sim_effects;

/* deploy_effects.c. Returns the clock and the Lease check for a run's polling loops. */
struct cluster_ops deploy_sim_polling(struct deploy_story *deploy);

/* deploy_effects.c. Lets time pass while the run waits for the Lease or for the user. */
void deploy_take_time(struct deploy_story *deploy);

/* One run of the plugin. It must not be moved. */
struct deploy_sim_run {
	struct consul_cluster cluster;
	struct deploy_run run;
};

/* deploy_user.c. Prepares a run whose user is at a terminal. */
void deploy_begin_run(struct deploy_story *deploy, const struct deploy_request *request, struct deploy_sim_run *ret);
void deploy_sim_run_release(struct deploy_sim_run *run);

/* deploy_user.c. Receives the events of a run. `context` is the struct deploy_story. */
void deploy_sim_show(void *context, const struct deploy_event *event);

/* deploy_effects.c. Creates or deletes all tokens in Consul. */
void deploy_set_tokens(struct deploy_story *deploy, bool exist);

/* story_uninstall.c. Runs `uninstall` with random options until it ends. */
void deploy_uninstall(struct deploy_story *deploy);

/* Runs `uninstall` with all permissions, and applies the result to the model, so that another deploy can follow. */
void deploy_uninstall_servers(struct deploy_story *deploy, bool deletes_data);

/* ---------------------------------------------------------------------------------------- story_deploy.c */

/* What a request borrows. */
struct request_memory {
	char *image;
	cJSON *values;
};

void request_memory_release(struct request_memory *memory);

/* Returns a request that names all these values. */
struct deploy_request deploy_request_for(const struct deploy_values *values, struct request_memory *ret);

/* Stores the objects of a first deploy of deploy->old for the model's servers, which already run. */
void deploy_create_cluster(struct deploy_story *deploy);

void deploy_end_trail(struct deploy_story *deploy);

/* -------------------------------------------------------------------------------------- deploy_clients.c */

void deploy_clients_choose(struct deploy_story *deploy);

/* Adds the clients that an observation with these wants would find. */
void deploy_clients_view(const struct deploy_story *deploy, unsigned wants, struct cluster_state *state);

/* Runs the commands that a plan has printed. */
void deploy_clients_follow(struct deploy_story *deploy, const struct strv *lines);

/* Checks that the change of the pod template cuts off no client that the running stage has not named. */
void deploy_clients_check(struct deploy_story *deploy, const struct api_revision *from, const struct api_revision *to);

/* ---------------------------------------------------------------------------------------- deploy_rules.c */

/* Checks a write before it is sent. resource is NULL for pods and for Consul. need is a set of enum preflight_need. */
void deploy_rules_write(struct deploy_story *deploy, const char *resource, unsigned need);

/* Checks the pod template that was just applied. previous is the revision that it has replaced. */
void deploy_rules_template(struct deploy_story *deploy, int previous);

void deploy_rules_run(struct deploy_story *deploy, int status, const struct err *err);

/* Checks that the cluster has the new values, and that `diff` would be empty. */
void deploy_rules_result(struct deploy_story *deploy);

/* Returns whether the server's PVC cannot get the new size or class by an expansion. */
bool deploy_claim_must_go(const struct deploy_story *deploy, int ordinal);

#endif
