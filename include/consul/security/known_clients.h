/*
 * consul/security/known_clients.h - the Secrets that `client app` and `client prometheus` have made for a cluster, in all
 * namespaces, and the workloads that trust its authority.
 *
 * Any user who may write a Secret can give it these labels: they entitle to nothing but the public authority.
 * Functions block. RBAC, optional: list on secrets in all namespaces; patch on these Secrets, and list on pods beside them.
 */
#ifndef CONSUL_SECURITY_KNOWN_CLIENTS_H
#define CONSUL_SECURITY_KNOWN_CLIENTS_H

#include "consul/run/progress.h"

struct known_clients {
	cJSON *secrets;        /* secret; an array */
	struct strv unchecked; /* a sentence for each thing that could not be listed */
};

/* Without the permission for all namespaces, it has those beside the servers. Fails only with an error that may pass. */
int known_clients_read(struct kube_client *client, const struct cluster_state *state, struct known_clients *ret_clients,
		       struct err *err) __attribute__((warn_unused_result));
void known_clients_release(struct known_clients *clients);

/* "secret/consul-app-web in namespace shop"; and the command that renews it. New strings. Pure. */
char *known_client_name(const cJSON *secret) __attribute__((warn_unused_result));
char *known_client_command(const struct cluster_state *state, const cJSON *secret) __attribute__((warn_unused_result));

/* Whether it has a copy of the authority, and its address does not lead to a client agent. Pure. */
bool known_client_trusts(const cJSON *secret);

/*
 * Writes bundle to each Secret that has a copy of the authority. One that the user has edited keeps all its certificates. A
 * Secret that may not be changed is a warning to progress.
 */
int known_clients_publish(struct kube_client *client, const struct cluster_state *state, const char *bundle,
			  const struct progress *progress, struct err *err) __attribute__((warn_unused_result));

/*
 * Adds a line for each workload whose pods have the authority from such a Secret or from the servers' own objects: the command
 * that restarts it, else its name. Servers, client agents and jobs are left out. Fails only when interrupted.
 */
int known_clients_workloads(struct kube_client *client, const struct cluster_state *state, struct known_clients *clients,
			    struct strv *lines, struct err *err) __attribute__((warn_unused_result));

#endif
