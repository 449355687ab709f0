/*
 * consul/model/inventory/credentials.h - determines from a client's pod spec which CA and which ACL token the client
 * holds. Pure.
 *
 * This module recognizes the variables and flags of the Consul CLI, consul-dataplane, consul-k8s 1.0.9 and Patroni.
 */
#ifndef CONSUL_MODEL_CREDENTIALS_H
#define CONSUL_MODEL_CREDENTIALS_H

#include <stdbool.h>

#include <cjson/cJSON.h>

#include "kube/objects/pod_spec.h"

/* The injector copies the CA into this variable of an init container. */
#define COPIED_CA_VARIABLE "CONSUL_CACERT_PEM"

enum credential_kind {
	CREDENTIAL_UNKNOWN, /* The spec shows no credential, but the pod may still have one, for example in its image. */
	CREDENTIAL_OBJECT,  /* The credential comes from a Secret or a ConfigMap. */
	CREDENTIAL_COPIED,  /* The credential is a literal value in the spec, so only a new pod can get a new value. */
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

/* This is one key of a Secret or ConfigMap that is known to contain the cluster's CA or one of its tokens. */
struct known_source {
	char *namespace_name;
	struct kube_source source;
	bool is_token;
};

struct known_sources {
	struct known_source *items;
	size_t count;
};

/*
 * Records in `known` that a key of a Secret or ConfigMap holds a token (if is_token is true) or a CA. kind must be the
 * static string "secret" or "configmap".
 */
void known_sources_add(struct known_sources *known, const char *namespace_name, const char *kind, const char *name,
		       const char *key, bool is_token);
void known_sources_release(struct known_sources *known);

/*
 * Returns where a pod gets its CA and its token, according to the variables and flags of all its containers, including
 * init containers. If these do not specify a credential, any Secret or ConfigMap in `known` that the pod references is
 * assumed to be its source. The caller releases the result.
 */
struct held_credentials credentials_read(const cJSON *pod, const char *namespace_name, const struct known_sources *known)
	__attribute__((warn_unused_result));

/* Returns whether either credential comes from one of the known sources. */
bool credentials_are_known(const struct held_credentials *credentials, const char *namespace_name,
			   const struct known_sources *known);

void credentials_release(struct held_credentials *credentials);

/* Returns the auth method with which the pod logs in as a new string, or NULL. An unknown name contains "$". */
char *credentials_auth_method(const struct kube_spec *spec) __attribute__((warn_unused_result));

/*
 * Returns a new string that describes the credential's source, such as "secret/consul-tls", "pod spec" or "login".
 * Returns NULL if the source is unknown.
 */
char *credential_text(const struct credential *credential) __attribute__((warn_unused_result));

#endif
