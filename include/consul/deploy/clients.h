/*
 * consul/deploy/clients.h - `client agent|dataplane|helm`: what these clients of a running cluster need, as text.
 */
#ifndef CONSUL_DEPLOY_CLIENTS_H
#define CONSUL_DEPLOY_CLIENTS_H

#include <stdint.h>

#include "consul/agent/access.h"
#include "consul/deploy/agents_manifest.h"
#include "consul/deploy/request.h"
#include "consul/model/cluster_state.h"
#include "consul/run/progress.h"
#include "kube/rest/client.h"
#include "util/err.h"

enum clients_kind { CLIENTS_AGENT, CLIENTS_DATAPLANE, CLIENTS_HELM };

/*
 * The YAML of this kind for the cluster of request (consul/manifest/clients.h), without secrets. Creates the Secret that it
 * refers to (consul/security/client_credentials.h), and changes no server. Of request these count: namespace_name, name,
 * authority (where the user keeps the key), now_s. ERR_NOT_FOUND: there is no such cluster. ERR_REFUSED: deploy did not
 * make it, the mesh is off, or the authority's key is missing. A dry run (progress->would_write) only says whether a Secret
 * is needed. Client agents that run load a renewed certificate (consul/security/client_agents.h). Blocks.
 */
int clients_text(struct kube_client *client, const struct deploy_request *request, enum clients_kind kind,
		 struct agent_choices choices, const struct cluster_state *state, struct access *access,
		 const struct progress *progress, int64_t deadline_ms, char **ret_text, struct err *err)
	__attribute__((warn_unused_result));

/* Gives the client agents a new certificate if theirs is due or from a former CA, and lets them load it. Blocks. */
int clients_renew_agents(struct kube_client *client, const struct deploy_request *request, const struct cluster_state *state,
			 const struct progress *progress, int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

#endif
