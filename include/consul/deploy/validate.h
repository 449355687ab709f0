/*
 * consul/deploy/validate.h - Consul itself checks the servers' settings and their image, before the first change.
 *
 * `consul validate` reads the configuration that the servers will get: in a running server if the image stays, otherwise in
 * a pod of the new image that exists only for this. The pod has the security settings, node selection and pull secrets of
 * the servers, so it also shows whether a node can pull the image. It starts Consul by the shell that the servers' probes and
 * hooks use: without it no server would become ready.
 *
 * RBAC: get (and create) on pods/exec for a server; create, get, list and delete on pods for a pod.
 */
#ifndef CONSUL_VALIDATE_H
#define CONSUL_VALIDATE_H

#include <stdbool.h>
#include <stdint.h>

#include <cjson/cJSON.h>

#include "consul/model/cluster_state.h"
#include "consul/run/progress.h"
#include "kube/rest/client.h"
#include "util/err.h"

enum validate_outcome {
	VALIDATE_RUNNING,  /* no result yet */
	VALIDATE_ACCEPTED,
	VALIDATE_REFUSED,  /* Consul refuses the settings */
	VALIDATE_NO_IMAGE, /* the node cannot pull the image, or the image cannot run Consul */
	VALIDATE_UNFIT,    /* the image lacks a program that the servers' probes or hooks run */
	VALIDATE_UNKNOWN,  /* Consul could not be asked */
};

struct validation {
	enum validate_outcome outcome;
	char *words; /* the reason, on one line and escaped; of a refusal in Consul's words. NULL: none. Owned */
};

#define VALIDATION_INIT { 0 }
void validation_release(struct validation *validation);

/*
 * Whether the planned StatefulSet has an image or settings of the user that the servers do not have yet. live is NULL for a
 * new cluster. Pure.
 */
bool validate_is_needed(const cJSON *set, const cJSON *live);

/* Asks a running server. Fails only when interrupted. */
int validate_in_server(struct kube_client *client, const struct server *server, const cJSON *set, int64_t deadline_ms,
                       struct validation *ret_validation, struct err *err) __attribute__((warn_unused_result));

struct validate_pod_options {
	const char *namespace_name;
	const char *set_name;
	const cJSON *set;     /* the planned StatefulSet */
	bool has_account;     /* its ServiceAccount exists */
	int64_t deadline_ms;
	struct lease_check lease;
	void (*waiting)(void *context); /* called before each look at the pod */
	void *context;
};

/*
 * Asks in a pod of the new image. Blocks until it has ended or cannot start; ERR_TIMEOUT. The caller deletes the pod in any
 * case, also after an interrupt: *ret_path, a new string, or NULL if there is none.
 */
int validate_in_pod(struct kube_client *client, const struct validate_pod_options *options, char **ret_path,
                    struct validation *ret_validation, struct err *err) __attribute__((warn_unused_result));

/* Deletes that pod. Without success, it ends after ten minutes, and the next check deletes it. path may be NULL. */
void validate_delete_pod(struct kube_client *client, const char *path, int64_t deadline_ms);

/* ------------------------------------------------------------------------------------------ pure */

/* The configuration of a StatefulSet's servers, as the files that Consul is to check. */
struct validate_files {
	char *server;           /* what deploy sets: JSON on one line */
	char *extra;            /* what the user adds */
	const char *extra_name; /* static */
};

/* -1: the template has no configuration. */
int validate_files(const cJSON *set, struct validate_files *ret) __attribute__((warn_unused_result));
void validate_files_release(struct validate_files *files);

/* The pod. Owned by the caller. */
cJSON *validate_pod(const struct validate_pod_options *options, const char *name) __attribute__((warn_unused_result));

/* What the pod's status says. A pod that waits for a node is VALIDATE_RUNNING with words. */
void validate_read_pod(const cJSON *pod, struct validation *ret_validation);

/* What `consul validate` has printed when it failed: "invalid config key log_levle". New string. */
char *validate_message(const char *text) __attribute__((warn_unused_result));

#endif
