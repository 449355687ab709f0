/*
 * tasks/deploy/validate.h - has Consul validate the servers' settings and image before the first change.
 *
 * `consul validate` reads the configuration that the servers will get. It runs in an existing server if the image is
 * unchanged, and otherwise in a temporary pod with the new image. That pod has the security settings, node selection
 * and pull secrets of the servers, so it also shows whether a node can pull the image. The pod starts Consul through
 * the shell that the servers' probes and hooks use, because no server would become ready without that shell.
 *
 * The check in a server needs the RBAC permissions get (and create) on pods/exec. The check in a pod needs create, get,
 * list and delete on pods.
 */
#ifndef TASKS_DEPLOY_VALIDATE_H
#define TASKS_DEPLOY_VALIDATE_H

#include <stdbool.h>
#include <stdint.h>

#include <cjson/cJSON.h>

#include "consul/model/cluster_state.h"
#include "consul/run/progress.h"
#include "kube/rest/client.h"
#include "util/err.h"

enum validate_outcome {
	VALIDATE_RUNNING,  /* No result yet. */
	VALIDATE_ACCEPTED,
	VALIDATE_REFUSED,  /* Consul rejects the settings. */
	VALIDATE_NO_IMAGE, /* The node cannot pull the image, or the image cannot run Consul. */
	VALIDATE_UNFIT,    /* The image is missing a program that the servers' probes or hooks run. */
	VALIDATE_UNKNOWN,  /* The check could not be performed. */
};

struct validation {
	enum validate_outcome outcome;
	char *words; /* The reason as one escaped line (owned), or NULL. For VALIDATE_REFUSED, it is Consul's error. */
};

#define VALIDATION_INIT { 0 }
void validation_release(struct validation *validation);

/*
 * Returns whether the planned StatefulSet has an image or user settings that the servers do not have yet. live is NULL
 * for a new cluster.
 */
bool validate_is_needed(const cJSON *set, const cJSON *live);

/* Runs `consul validate` in a running server. Fails only when interrupted. */
int validate_in_server(struct kube_client *client, const struct server *server, const cJSON *set, int64_t deadline_ms,
                       struct validation *ret_validation, struct err *err) __attribute__((warn_unused_result));

struct validate_pod_options {
	const char *namespace_name;
	const char *set_name;
	const cJSON *set;     /* The planned StatefulSet. */
	bool has_account;     /* Its ServiceAccount exists. */
	int64_t deadline_ms;
	struct lease_check lease;
	void (*waiting)(void *context); /* Called before each poll of the pod. */
	void *context;
};

/*
 * Runs the check in a temporary pod with the new image. Blocks until the pod has finished or cannot start, and fails
 * with ERR_TIMEOUT at the deadline. *ret_path receives the pod's API path as a new string, or is NULL if no pod was
 * created. The caller must delete the pod, even after a failure or an interrupt.
 */
int validate_in_pod(struct kube_client *client, const struct validate_pod_options *options, char **ret_path,
                    struct validation *ret_validation, struct err *err) __attribute__((warn_unused_result));

/*
 * Deletes the temporary pod. path may be NULL. If the deletion fails, the pod stops after ten minutes, and the next
 * check deletes it.
 */
void validate_delete_pod(struct kube_client *client, const char *path, int64_t deadline_ms);

/* ------------------------------------------------------------------------------------------ pure */

/* This struct holds the configuration files of a StatefulSet's servers, for Consul to validate. */
struct validate_files {
	char *server;           /* The configuration that deploy generates, as JSON on one line. */
	char *extra;            /* The settings that the user adds. */
	const char *extra_name; /* The file name for extra (static). */
};

/* Extracts the configuration files from the pod template. Returns -1 if the template contains no configuration. */
int validate_files(const cJSON *set, struct validate_files *ret) __attribute__((warn_unused_result));
void validate_files_release(struct validate_files *files);

/* Returns the manifest of the temporary pod. The caller owns the result. */
cJSON *validate_pod(const struct validate_pod_options *options, const char *name) __attribute__((warn_unused_result));

/*
 * Derives the result from the pod's status. For a pod that has not been scheduled yet, the outcome is VALIDATE_RUNNING,
 * and words contains the scheduler's message.
 */
void validate_read_pod(const cJSON *pod, struct validation *ret_validation);

/*
 * Extracts the errors from the output of a failed `consul validate`, as a new string, for example "invalid config key
 * log_levle".
 */
char *validate_message(const char *text) __attribute__((warn_unused_result));

#endif
