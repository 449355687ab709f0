/*
 * tasks/deploy/want/exposure.h - determines how a cluster is reachable from outside Kubernetes, either through the
 * Service NAME-client or through the Service and the Ingress NAME-ui. The functions send no requests.
 */
#ifndef TASKS_DEPLOY_WANT_EXPOSURE_H
#define TASKS_DEPLOY_WANT_EXPOSURE_H

#include "tasks/deploy/want/wanted.h"
#include "consul/model/cluster_state.h"

/*
 * Adds a warning if the cluster's own NetworkPolicy would block the connections through the node port or the Ingress,
 * or if tokens pass through an Ingress without TLS.
 */
void exposure_warn(const struct manifest_settings *settings, struct strv *warnings);

/* Adds a warning if the servers are or will be exposed while they accept writes without a token. */
void exposure_warn_of_acls(const struct manifest_settings *settings, const struct deploy_existing *existing,
			   struct strv *warnings);

/*
 * Returns whether the settings add a node port, an Ingress or a load balancer to servers that accept writes without a
 * token, or whether servers that are exposed in this way begin to accept such writes.
 */
bool exposure_opens_access(const struct manifest_settings *settings, const struct deploy_existing *existing);

/* Fails with ERR_REFUSED if exposure_opens_access is true. The hint says that --yes overrides the refusal. */
int exposure_check(const struct deploy_wanted *wanted, const struct deploy_existing *existing, struct err *err)
	__attribute__((warn_unused_result));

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

/*
 * Returns the change that can take the gRPC TLS port away from a peer, as a static string such as "the NetworkPolicy".
 * Returns NULL if there is none.
 */
const char *exposure_find_threat_to_peers(const struct deploy_wanted *wanted, const struct deploy_existing *existing);

#endif
