/*
 * consul/model/client_copy.h - where clients get the certificate authority, and the marks of the objects that `client`
 * writes with a copy of it. `rotate ca` finds these objects by the label, and prints the command that renews each. Pure.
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

#endif
