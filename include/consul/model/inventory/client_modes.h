/*
 * consul/model/inventory/client_modes.h - determines which clients use TLS and have an ACL token, and how to update the
 * clients that the servers reject. Pure.
 *
 * The plugin knows the configuration only of the clients that it has set up. For all other clients, it is unknown.
 */
#ifndef CONSUL_MODEL_INVENTORY_CLIENT_MODES_H
#define CONSUL_MODEL_INVENTORY_CLIENT_MODES_H

#include "consul/model/cluster_state.h"
#include "util/option.h"

/* This struct describes what the servers require of their clients. If all members are zero, every client works. */
struct client_requirements {
	enum tristate tls; /* Whether clients must use TLS, must not use it, or may do either. */
	bool has_acls;     /* Saving a snapshot needs a token, even with the default policy "allow". */
	bool denies;       /* The default policy is "deny". */
};

/* Clients are updated in this order. */
enum client_kind {
	CLIENT_AGENTS,      /* The DaemonSet of `client agent`. */
	CLIENT_SECRET,      /* A Secret of `client app`. */
	CLIENT_APPLICATION, /* A workload that uses such a Secret. */
	CLIENT_PROMETHEUS,  /* A Secret of `client prometheus`, or a workload that uses it. */
	CLIENT_SCHEDULE,
	CLIENT_MACHINE,
	CLIENT_OTHER,
	CLIENT_KINDS,
};

struct client_mode {
	enum client_kind kind;
	char *name;    /* "daemonset/consul-agent" */
	char *command; /* The command that updates the client, or NULL if it has no single command. */
	const char *note; /* What the user must do besides running the command. Static, or NULL. */
	const struct inventory_workload *workload; /* Borrowed from the state, or NULL. */
	struct fact uses_tls, has_token;
	bool uses_agent;                           /* The servers' TLS mode does not matter to this client. */
};

struct client_modes {
	struct client_mode *items;
	size_t count;
};

/* Returns the clients in the state's inventory, and its snapshot schedule. The result borrows from the state. */
struct client_modes client_modes_of(const struct cluster_state *state) __attribute__((warn_unused_result));
void client_modes_release(struct client_modes *clients);

/* Returns the command that renews the Secret and manifest of `client agent` and restarts the agents, as a new string. */
char *client_agents_reset_command(struct command_target target) __attribute__((warn_unused_result));

/* Returns a static phrase such as "does not use TLS" if the client is known to miss a requirement, or else NULL. */
const char *client_mode_fault(const struct client_mode *client, const struct client_requirements *required);

/* Returns whether the client is known to meet the requirements. */
bool client_mode_meets(const struct client_mode *client, const struct client_requirements *required);

#endif
