/*
 * consul/model/tls/client_copy.h - the names of the objects from which clients get the CA, and the labels and
 * annotations of the objects in which `client` stores a copy of the CA. `rotate ca` and `snapshot restore` find these
 * objects by their labels. Pure.
 */
#ifndef CONSUL_MODEL_CLIENT_COPY_H
#define CONSUL_MODEL_CLIENT_COPY_H

/* The ConfigMap NAME-ca contains ca.crt from the Secret NAME-tls, but no private key. */
#define AUTHORITY_CONFIGMAP_SUFFIX "-ca"

/*
 * A Secret in any namespace can hold a copy of the CA, under the key MANIFEST_KEY_AUTHORITY. The following labels
 * identify the Consul cluster that the CA belongs to. Such a Secret must not have the labels from manifest_labels_of,
 * because those labels mark the cluster's own objects.
 */
#define CLIENT_LABEL_CLUSTER           "kubectl-consul/cluster"           /* the name of the StatefulSet */
#define CLIENT_LABEL_CLUSTER_NAMESPACE "kubectl-consul/cluster-namespace" /* the namespace of the StatefulSet */

/*
 * These record the arguments of the command that renews the Secret: `kubectl consul client KIND [NAME] --to-namespace
 * NS`, where NS is the Secret's namespace.
 */
#define CLIENT_LABEL_KIND      "kubectl-consul/client-kind" /* "app", "prometheus" */
#define CLIENT_ANNOTATION_NAME "kubectl-consul/client-name" /* missing if the kind takes no NAME */

/*
 * This annotation records that the application connects through the client agent on its node. Without it, the
 * application connects to the servers.
 */
#define CLIENT_ANNOTATION_THROUGH "kubectl-consul/client-through"
#define CLIENT_THROUGH_AGENT      "agent"

/* This annotation records the --format of `client prometheus`. Without it, the format is unknown. */
#define CLIENT_ANNOTATION_FORMAT "kubectl-consul/client-format"
#define CLIENT_FORMAT_OPERATOR   "operator"
#define CLIENT_FORMAT_SCRAPE     "scrape-config"

/*
 * The pods created by `client agent` have this value in the label app.kubernetes.io/name, and the cluster's name in
 * app.kubernetes.io/instance.
 */
#define CLIENT_AGENT_NAME "consul-agent"

/* `client dns` attaches this ACL policy to the anonymous token. */
#define CLIENT_DNS_POLICY "kubectl-consul-dns"

#endif
