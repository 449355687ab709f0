/*
 * consul/model/tls/client_copy.h - where clients get the certificate authority, and the marks of the objects that `client`
 * writes with a copy of it. `rotate ca` and `snapshot restore` find these objects by their labels. Pure.
 */
#ifndef CONSUL_MODEL_CLIENT_COPY_H
#define CONSUL_MODEL_CLIENT_COPY_H

/* The ConfigMap NAME-ca has ca.crt of the Secret NAME-tls, and no private key. */
#define AUTHORITY_CONFIGMAP_SUFFIX "-ca"

/*
 * A copy is a Secret with the key MANIFEST_KEY_AUTHORITY, in any namespace. Its labels name the cluster; it must not have
 * the labels of manifest_labels_of, which are those of the cluster's own objects.
 */
#define CLIENT_LABEL_CLUSTER           "kubectl-consul/cluster"           /* the name of the StatefulSet */
#define CLIENT_LABEL_CLUSTER_NAMESPACE "kubectl-consul/cluster-namespace" /* its namespace */

/* `kubectl consul client KIND [NAME] --to-namespace NS` renews it, where NS is the Secret's namespace. */
#define CLIENT_LABEL_KIND      "kubectl-consul/client-kind" /* "app", "prometheus" */
#define CLIENT_ANNOTATION_NAME "kubectl-consul/client-name" /* missing if the kind takes no NAME */

/* The application was led to the client agent on its node. Without it: to the servers. */
#define CLIENT_ANNOTATION_THROUGH "kubectl-consul/client-through"
#define CLIENT_THROUGH_AGENT      "agent"

/* The pods of `client agent` have this app.kubernetes.io/name, and the cluster's name as their instance. */
#define CLIENT_AGENT_NAME "consul-agent"

/* The ACL policy that `client dns` gives to the anonymous token. */
#define CLIENT_DNS_POLICY "kubectl-consul-dns"

#endif
