/*
 * certificates.h - determines which certificate files a server uses, and reads their content from Secrets and
 * ConfigMaps. The requests run in parallel with the queries to the servers, so they add no round trip. The tls_files
 * functions send no requests.
 *
 * Optional RBAC: get on these Secrets and ConfigMaps.
 */
#ifndef CONSUL_OBSERVE_CERTIFICATES_H
#define CONSUL_OBSERVE_CERTIFICATES_H

#include "consul/model/cluster_state.h"
#include "consul/observe/store.h"

/* Holds the container paths of a certificate and its CAs. The paths are borrowed, and one of the two may be NULL. */
struct tls_pair {
	const char *leaf;
	const char *authorities; /* A CA file or a directory of CAs. */
	unsigned int uses;       /* The uses of these files, as a mask of 1 << enum cert_use. */
};

/*
 * Stores the server's distinct pairs of files in ret_pairs, and returns their number. Uses the paths that the server
 * reports, or else the paths in its configuration.
 */
size_t tls_files_of(const struct server *server, struct tls_pair ret_pairs[static TLS_PORTS]);

/*
 * Sets cert_untrusted for each server of the state's own StatefulSet whose loaded certificate is not trusted by the
 * current CAs. leaf_pem and authorities_pem are the current content of the pair's files.
 */
void tls_files_find_untrusted(struct cluster_state *state, const struct tls_pair *pair, const char *leaf_pem,
			      const char *authorities_pem);

/* Identifies a key in a Secret or ConfigMap. The strings are borrowed. */
struct tls_source {
	bool is_secret;
	const char *name;
	const char *key;
};

#define TLS_SOURCES_MAX 8

/*
 * Finds the objects from which Kubernetes may have created the file at path. A projected volume can have several such
 * objects. volumes is the JSON of the pod's volumes. Returns the number of objects, which is 0 if the file is on
 * another kind of volume or not on a volume.
 */
size_t tls_files_sources(const struct kube_container *container, const cJSON *volumes, const char *path,
                         struct tls_source ret_sources[static TLS_SOURCES_MAX]);

/*
 * Requests the Secrets and ConfigMaps that hold the servers' TLS files. Call this again after the servers have
 * responded, because some file paths are known only then. set is the JSON of the StatefulSet. Never blocks.
 */
void certificates_request(struct store *store, const struct cluster_state *state, const cJSON *set);

/*
 * Fills state->diagnostics.certs. Also stores the servers' certificates and CAs in state->inventory.ca, for comparison
 * with the clients' copies of the CA. Call this after the requests have ended.
 */
void certificates_take(struct store *store, struct cluster_state *state, const cJSON *set);

/*
 * Fails with ERR_INVALID if a server that starts with these files would fail or would not become a voter. Files that
 * could not be read pass the check. Call this after the requests have ended.
 */
int certificates_check(struct store *store, const struct cluster_state *state, const cJSON *set, struct err *err)
	__attribute__((warn_unused_result));

#endif
