/*
 * declared_parts.h - declares what the files declared*.c share.
 *
 *     declared.c          reads the cluster, and runs the parts in their order
 *     declared_secrets.c  the Secrets of applications and of Prometheus, and the workloads that use them
 *     declared_agents.c   the client agents
 */
#ifndef CONSUL_CLIENTS_DECLARED_PARTS_H
#define CONSUL_CLIENTS_DECLARED_PARTS_H

#include "access_run.h"
#include "tasks/clients/declared.h"
#include "tasks/clients/secret_texts.h"

struct declared_agents {
	struct apply_list objects; /* Empty unless the agents are declared, and the servers exist. */
	bool needs_apply, needs_credentials;
	bool restarts;
	bool are_unchecked; /* The API server has refused a dry run for a comparison. */
	bool are_ready; /* Undeclared agents are running, and stay. */
	bool are_gone;  /* The agents leave, or their DaemonSet does not exist. */
};

struct declared {
	struct declared_request request;
	struct declaration stored;
	struct access_facts facts;
	struct access_plan plan;
	struct err unread;

	struct cluster_state state; /* Has only the names if the servers were not observed. */
	struct acl_caller caller;
	struct client_secret cluster; /* The members that all clients share. */
	struct access_run run;        /* Its targets belong to this struct. */
	struct client_endpoint endpoint;
	cJSON *texts;                    /* An array that owns the targets' texts. */
	struct strv names;               /* Owns the targets' names. */
	struct str_index unread_secrets; /* The clients whose Secrets a comparison may not read. */
	struct cluster_state holders;
	struct strv steps;
	struct declared_agents agents;
};

/* Fails if the namespace of a new Secret is missing, or if another owner has a Secret of that name. */
int declared_secrets_check(struct declared *declared, struct err *err) __attribute__((warn_unused_result));

/* Sets a target for each of the plan's clients, and adds the changes to the Secrets. */
int declared_secrets_plan(struct declared *declared, struct err *err) __attribute__((warn_unused_result));

/* Adds a change for each leaving client that names the workloads that depend on it. */
int declared_secrets_name_users(struct declared *declared, struct err *err) __attribute__((warn_unused_result));
int declared_secrets_remove(struct declared *declared, struct err *err) __attribute__((warn_unused_result));

/* Returns the agents' entry in the last read, or NULL. */
const struct client_entry *declared_agents_entry(const struct declared *declared);

int declared_agents_plan(struct declared *declared, struct err *err) __attribute__((warn_unused_result));

/* declared_agents_apply restarts no pod. declared_agents_finish does that, and waits until the agents are ready. */
int declared_agents_apply(struct declared *declared, struct err *err) __attribute__((warn_unused_result));
int declared_agents_finish(struct declared *declared, struct err *err) __attribute__((warn_unused_result));
int declared_agents_remove(struct declared *declared, struct err *err) __attribute__((warn_unused_result));

#endif
