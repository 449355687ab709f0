/*
 * consul/model/inventory/ca_copies.h - the servers' CA, and the Secrets and ConfigMaps from which clients get their CA and
 * their certificates. Plain data, and a part of the inventory. consul/model/inventory/ca_holders.h interprets it.
 */
#ifndef CONSUL_MODEL_CA_COPIES_H
#define CONSUL_MODEL_CA_COPIES_H

#include <stdbool.h>
#include <stdint.h>

#include <cjson/cJSON.h>

#include "kube/objects/pod_sources.h"
#include "util/str.h"

/*
 * An annotation of the ConfigMap NAME-ca, which records when clients first got a CA with a new key. A certificate does not
 * show that: a renewed CA may have kept its key, and the user's own CA may be years old.
 */
#define CA_CHANGE_ANNOTATION "kubectl-consul/ca-change"

/* Returns the value of that annotation, as a new string. */
char *ca_change_text(int64_t changed_at, const char *new_ca_pem) __attribute__((warn_unused_result));

struct ca_copy {
	char *namespace_name;
	struct kube_source source;
	char *pem;          /* the certificates of that key, without any other text */
	int64_t written_at; /* the key has not changed since then; 0 if that is unknown */
};

/* A certificate with the name client.DATACENTER.consul, in a Secret that the agents of a workload mount. */
struct agent_certificate {
	char *namespace_name;
	char *workload;
	char *secret;
	char *pem;
};

struct ca_copies {
	struct strv certificates;  /* what the servers present on their ports, the one for RPC first; empty if unknown */
	char *authorities;         /* the CAs that the servers trust for RPC */
	struct kube_source source; /* of authorities, in the servers' namespace */

	char *new_ca; /* from CA_CHANGE_ANNOTATION, or NULL */
	int64_t changed_at;

	struct ca_copy *items;
	size_t count;
	struct agent_certificate *agents;
	size_t agent_count;
};

/* Reads CA_CHANGE_ANNOTATION. config_map may be NULL, and an invalid value is ignored. */
void ca_copies_read_change(struct ca_copies *copies, const cJSON *config_map);

/* Returns the copy in this key of an object, or NULL if it was not read. */
const struct ca_copy *ca_copies_find(const struct ca_copies *copies, const char *namespace_name,
				     const struct kube_source *source);

/* Adds one key of a Secret or ConfigMap, unless the key is known already or contains no certificate. */
void ca_copies_add(struct ca_copies *copies, const char *namespace_name, const struct kube_source *source,
		   const cJSON *object);

/* Adds the names of the Secrets that the agent of a pod or pod template mounts, if they can contain a certificate. */
void ca_copies_agent_secrets(const cJSON *pod, struct strv *names);

/* Adds the agent certificates that the pod mounts from this Secret. */
void ca_copies_add_agent(struct ca_copies *copies, const char *namespace_name, const char *workload, const cJSON *pod,
			 const cJSON *secret);

void ca_copies_release(struct ca_copies *copies);

#endif
