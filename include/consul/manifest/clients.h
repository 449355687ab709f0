/*
 * consul/manifest/clients.h - what clients of a cluster need: client agents, consul-dataplane, HashiCorp's chart. Pure.
 *
 * Each result refers to Secrets, and contains none: NAME-gossip and NAME-tls (ca.crt) of the servers, and those that
 * consul/security/client_credentials.h creates. All of it belongs in the namespace of the servers.
 *
 * Sources: Consul's "Configuration reference"; consul-dataplane's CLI reference; "Helm chart reference" (values.yaml of
 * consul-k8s 1.0 to 2.1) and "Join external servers to Consul on Kubernetes". Client agents were tried on Consul 1.14.11; the
 * other two follow the documentation.
 */
#ifndef CONSUL_MANIFEST_CLIENTS_H
#define CONSUL_MANIFEST_CLIENTS_H

#include <cjson/cJSON.h>

#include "consul/manifest/manifest.h"

/*
 * Of settings these count: namespace_name, name, image, datacenter, names, tls, acls, mesh. With mesh and TLS client agents get
 * their certificates from the servers (auto_encrypt); without mesh from the Secret NAME-agent.
 */

/* Whether client agents need a certificate from the Secret NAME-agent. */
bool clients_have_certificate(const struct manifest_settings *settings);

/*
 * A ConfigMap, a Service and a DaemonSet, all named NAME-agent: one client agent for each node. A JSON array. The pods have the
 * security contexts of the servers' StatefulSet, which the namespace is known to admit.
 */
cJSON *clients_agent(const struct manifest_settings *settings, const cJSON *set) __attribute__((warn_unused_result));

/* The name of a volume that only agents with clients_keep_registrations have. */
#define CLIENTS_SERVICES_VOLUME "services"

/* The directory of each node for the agents' registrations. New string. */
char *clients_host_path(const struct manifest_settings *settings) __attribute__((warn_unused_result));

/*
 * Changes the DaemonSet of clients_agent: services and checks are kept in that directory, which an init container gives to the
 * agent's user, as root. The rest of an agent's data still ends with its pod, since an old gossip key in it would keep the
 * agent out. Returns false without a change if the pods have no runAsUser.
 */
bool clients_keep_registrations(const struct manifest_settings *settings, cJSON *daemon_set);

/* Returns the entry for the HTTP port in the agent container of a DaemonSet, or NULL. daemon_set may be NULL. Borrowed. */
const cJSON *clients_http_port(const cJSON *daemon_set);

/*
 * Changes the DaemonSet of clients_agent so that the HTTP port is also published on this port of the node. Port 0 removes an
 * existing host port, whichever tool added it. host_ip limits the port to one address of the node, or is NULL.
 */
void clients_set_host_port(cJSON *daemon_set, int64_t port, const char *host_ip);

/* The paths of an agent's TLS files. Without a certificate and a key, the agent uses auto_encrypt. Borrowed. */
struct clients_tls_files {
	const char *ca, *certificate, *key;
};

/* Returns the configuration of an agent outside Kubernetes, without secrets. tls is ignored if TLS is disabled. */
cJSON *clients_machine(const struct manifest_settings *settings, const char *name, const struct strv *join_addresses,
		       const struct clients_tls_files *tls) __attribute__((warn_unused_result));

/* Returns the secret part of that configuration, which json_free_secret frees. token may be NULL. */
cJSON *clients_machine_secrets(const char *gossip_key, const char *token) __attribute__((warn_unused_result));

/* A part of a pod template: the environment of the container consul-dataplane, and its volume. Needs mesh. */
cJSON *clients_dataplane(const struct manifest_settings *settings) __attribute__((warn_unused_result));

/*
 * Values for HashiCorp's chart, with the servers as externalServers. Needs mesh. With excludes_namespace, the injector's
 * webhook gets no pod of the servers' namespace (consul/model/owners/injector.h).
 */
cJSON *clients_helm(const struct manifest_settings *settings, bool excludes_namespace) __attribute__((warn_unused_result));

#endif
