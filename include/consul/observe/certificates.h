/*
 * certificates.h - which files with certificates a server uses, and their content in Secrets and ConfigMaps. The requests
 * run beside the questions to the servers, and so cost no round trip. The tls_files functions are pure.
 *
 * RBAC, optional: get on these Secrets and ConfigMaps.
 */
#ifndef CONSUL_OBSERVE_CERTIFICATES_H
#define CONSUL_OBSERVE_CERTIFICATES_H

#include "consul/model/cluster_state.h"
#include "kube/rest/batch.h"

/* Paths in the container, borrowed; one of them may be NULL. */
struct tls_pair {
	const char *leaf;
	const char *authorities; /* a file or a directory */
	unsigned int uses;       /* as in struct cert_in_use */
};

/* As the server reports them, else as its configuration has them; each pair once. Returns how many there are. */
size_t tls_files_of(const struct server *server, struct tls_pair ret_pairs[static TLS_PORTS]);

/* Sets cert_untrusted of the servers of the state's own set, by the present content of the pair's files. */
void tls_files_find_untrusted(struct cluster_state *state, const struct tls_pair *pair, const char *leaf_pem,
			      const char *authorities_pem);

/* A key of a Secret or ConfigMap. Borrowed. */
struct tls_source {
	bool is_secret;
	const char *name;
	const char *key;
};

#define TLS_SOURCES_MAX 8

/*
 * The objects from which Kubernetes may have made the file at path: several for a projected volume. volumes: the JSON of the
 * pod's. Returns how many there are; 0: the file is on another kind of volume, or on none.
 */
size_t tls_files_sources(const struct kube_container *container, const cJSON *volumes, const char *path,
                         struct tls_source ret_sources[static TLS_SOURCES_MAX]);

/*
 * Requests the objects that the batch does not have yet: some files are named only by the servers' answers. set is the JSON
 * of the StatefulSet. Never blocks.
 */
void certificates_request(struct kube_batch *batch, const struct cluster_state *state, const cJSON *set);

/* After the batch has ended: fills the state's diagnostics.certs, and the servers' part of inventory.ca. */
void certificates_take(struct kube_batch *batch, struct cluster_state *state, const cJSON *set);

/*
 * After the batch has ended: ERR_INVALID says why a server that starts with these files would fail, or get no vote. What could
 * not be read passes.
 */
int certificates_check(struct kube_batch *batch, const struct cluster_state *state, const cJSON *set, struct err *err)
	__attribute__((warn_unused_result));

#endif
