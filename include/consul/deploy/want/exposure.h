/*
 * consul/deploy/want/exposure.h - determines how a cluster is reachable from outside Kubernetes, either through the Service
 * NAME-client or through the Service and the Ingress NAME-ui. The functions send no requests.
 */
#ifndef CONSUL_DEPLOY_EXPOSURE_H
#define CONSUL_DEPLOY_EXPOSURE_H

#include "consul/deploy/want/wanted.h"
#include "consul/model/cluster_state.h"

/*
 * Adds a warning if the settings expose the servers through a node port, an Ingress or service.type, and the servers
 * accept requests without a token. Also adds a warning if the cluster's own NetworkPolicy would block the connections
 * through the node port or the Ingress, or if tokens pass through an Ingress without TLS.
 */
void exposure_warn(const struct manifest_settings *settings, const struct deploy_existing *existing, struct strv *warnings);

/*
 * Returns whether the key "ui" of the values file adds a node port or an Ingress to servers that accept requests
 * without a token, or whether servers that are exposed in this way begin to accept such requests.
 */
bool exposure_opens_access(const struct manifest_settings *settings, const struct deploy_existing *existing);

/* This struct holds the live objects after a deploy. All pointers are borrowed, and each can be NULL. */
struct exposure_observed {
	const cJSON *client_service, *ui_service, *ingress;
	bool lacks_ingress_secret;   /* The Secret with the certificate for the Ingress does not exist. */
	const struct server *server; /* A ready server. Its node's address is shown as an example. */
};

/*
 * Adds a line to addresses for each address, such as "https://10.0.0.4:30501 (service/consul-ui, on any node)". Adds a
 * sentence to notes for each problem found, and for the checks that were not made.
 */
void exposure_describe(const struct manifest_settings *settings, const struct exposure_observed *observed,
		       struct strv *addresses, struct strv *notes);

/* Returns whether the values make the Service NAME-client reachable from outside Kubernetes. */
bool exposure_includes_client_service(const cJSON *values);

#endif
