/*
 * tasks/clients/manifests.h - generates the manifests and Helm values that `client agent|dataplane|helm` prints for the
 * clients of a running cluster.
 */
#ifndef TASKS_CLIENTS_MANIFESTS_H
#define TASKS_CLIENTS_MANIFESTS_H

#include <stdint.h>

#include "consul/agent/access.h"
#include "tasks/clients/agents_manifest.h"
#include "tasks/clients/cluster.h"
#include "consul/model/cluster_state.h"
#include "consul/run/progress.h"
#include "kube/rest/client.h"
#include "util/err.h"

enum clients_kind { CLIENTS_AGENT, CLIENTS_DATAPLANE, CLIENTS_HELM };

/*
 * Produces the YAML for this kind of client (consul/manifest/clients.h) in *ret_text. The YAML contains no secrets. The
 * function creates the Secret that the YAML refers to (consul/security/client_credentials.h), and makes running client
 * agents load a renewed certificate (consul/security/client_agents.h). It blocks, and changes no server. A dry run
 * writes nothing, and sets *progress->would_write if a Secret is needed.
 *
 * Fails with ERR_NOT_FOUND if the cluster does not exist. Fails with ERR_REFUSED if deploy did not create the cluster,
 * or if the cluster is missing something that the client needs: the service mesh or the CA's key.
 */
int clients_text(struct kube_client *client, const struct clients_request *request, enum clients_kind kind,
		 struct agent_choices choices, const struct cluster_state *state, struct access *access,
		 const struct progress *progress, int64_t deadline_ms, char **ret_text, struct err *err)
	__attribute__((warn_unused_result));

/* Creates the agents' Secret, certificate and token, but no manifest. `token`, if set, replaces the present one. */
int clients_make_agent_credentials(struct kube_client *client, const struct clients_request *request, const char *token,
				   const struct cluster_state *state, struct access *access, const struct progress *progress,
				   int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/*
 * Issues a new certificate for the client agents if their certificate is due for renewal, was signed by a former CA or
 * does not have the lifetime `days` (consul/model/tls/lifetime.h), and makes the agents load it. This function blocks.
 */
int clients_renew_agents(struct kube_client *client, const struct clients_request *request, const struct cluster_state *state,
			 int64_t days, const struct progress *progress, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

#endif
