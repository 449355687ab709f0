/* consul/observe/tls_files.h - which files with certificates a server uses, and which object has them. Pure. */
#ifndef CONSUL_OBSERVE_TLS_FILES_H
#define CONSUL_OBSERVE_TLS_FILES_H

#include "consul/model/cluster_state.h"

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

#endif
