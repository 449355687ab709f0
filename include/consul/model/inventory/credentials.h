/*
 * consul/model/inventory/credentials.h - which CA and which ACL token a client holds, according to the spec of its pod. Pure.
 *
 * This module recognizes the variables and flags of the Consul CLI, consul-dataplane, consul-k8s 1.0.9 and Patroni.
 */
#ifndef CONSUL_MODEL_CREDENTIALS_H
#define CONSUL_MODEL_CREDENTIALS_H

#include <stdbool.h>

#include <cjson/cJSON.h>

#include "kube/objects/pod_sources.h"
#include "util/str.h"

enum credential_kind {
	CREDENTIAL_UNKNOWN, /* the spec shows none; the pod may still have one, for example in its image */
	CREDENTIAL_OBJECT,  /* it comes from a Secret or a ConfigMap */
	CREDENTIAL_COPIED,  /* it is a literal value in the spec, so only a new pod can get another one */
	CREDENTIAL_LOGIN,   /* the pod gets its token from an auth method when it starts */
};

struct credential {
	enum credential_kind kind;
	struct kube_source source; /* for CREDENTIAL_OBJECT */
	char *auth_method;         /* for CREDENTIAL_LOGIN */
};

struct held_credentials {
	struct credential ca;
	struct credential token;
};

/* One key of an object that is known to contain the cluster's CA or one of its tokens. */
struct known_source {
	char *namespace_name;
	struct kube_source source;
	bool is_token;
};

struct known_sources {
	struct known_source *items;
	size_t count;
};

/* kind is "secret" or "configmap", and must be static. */
void known_sources_add(struct known_sources *known, const char *namespace_name, const char *kind, const char *name,
		       const char *key, bool is_token);
void known_sources_release(struct known_sources *known);

/*
 * Reads a pod spec, including its init containers. If no variable or flag names a credential, the pod holds the known source
 * whose object it uses in any way. The caller releases the result.
 */
struct held_credentials credentials_read(const cJSON *spec, const char *namespace_name, const struct known_sources *known)
	__attribute__((warn_unused_result));

/* Returns whether either credential comes from one of the known sources. */
bool credentials_are_known(const struct held_credentials *credentials, const char *namespace_name,
			   const struct known_sources *known);

void credentials_release(struct held_credentials *credentials);

/* Returns the PEM text that the injector has copied into a pod spec, or NULL. Borrowed. */
const char *credentials_copied_ca(const cJSON *spec);

/* Returns "secret/consul-tls", "pod spec" or "login", or NULL if the kind is unknown. A new string. */
char *credential_text(const struct credential *credential) __attribute__((warn_unused_result));

#endif
