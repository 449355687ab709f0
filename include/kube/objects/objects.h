/*
 * kube/objects/objects.h - decodes Kubernetes objects: StatefulSet, Pod, PersistentVolumeClaim, PodDisruptionBudget.
 * Pure.
 *
 * Optional fields have a documented value for "absent". Times are seconds since 1970, 0 if absent. Every X_decode fills
 * an X_INIT object; ERR_INVALID names the object. The caller releases *ret in either case. Source: Kubernetes API
 * reference v1.20 … v1.3x.
 */
#ifndef KUBE_OBJECTS_H
#define KUBE_OBJECTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <cjson/cJSON.h>

#include "util/err.h"
#include "util/str.h"

struct kube_env {
	char *name;
	char *value;      /* NULL when it comes from a Secret, ConfigMap or field */
	char *field;      /* "status.podIP"; NULL: it does not come from a field */
	char *config_map; /* which has the value; NULL: it does not come from a ConfigMap */
	char *key;        /* in that ConfigMap */
	char *secret;     /* the same for a Secret */
	char *secret_key;
};

/* envFrom: all keys of a ConfigMap are variables. */
struct kube_env_from {
	char *config_map;
	char *prefix; /* NULL: none */
};

struct kube_port {
	char *name; /* NULL: none */
	int64_t number;
};

/* What happens to the files on a volume when the pod is deleted. */
enum kube_volume_life {
	KUBE_VOLUME_LASTS,     /* they stay: a claim, hostPath, NFS, … */
	KUBE_VOLUME_OF_POD,    /* they are deleted: emptyDir, ephemeral, an inline CSI volume */
	KUBE_VOLUME_READ_ONLY, /* Kubernetes writes them: configMap, secret, projected, downwardAPI, image */
};

/* The files that a volume has from one ConfigMap. */
struct kube_config_files {
	char *config_map;
	/* Its keys and their file names, as many of both. None: all keys, under their names. */
	struct strv keys;
	struct strv paths;
};

struct kube_volume {
	char *name;
	enum kube_volume_life life;
	char *claim; /* NULL: no claim, or one that each pod gets from a template */
	char *host_path; /* NULL: another kind of volume */
	char *secret;    /* its name; the same */
	struct kube_config_files *config_files;
	size_t config_files_count;
	bool has_secrets; /* a projected volume that also has files of a Secret */
};

struct kube_mount {
	char *volume;
	char *path;
	char *sub_path; /* NULL: all of the volume */
	char *sub_path_expression; /* in its place, with variables; NULL: none */
	bool read_only;
};

/* A container: its spec and, in a pod, its status. */
struct kube_container {
	char *name;
	char *image;
	char *memory_limit; /* "1Gi"; NULL: none */
	char *cpu_limit;    /* "100m"; NULL: none */
	struct strv command;
	struct strv args;
	struct kube_env *env;
	size_t env_count;
	struct kube_env_from *env_from;
	size_t env_from_count;
	struct kube_port *ports;
	size_t port_count;
	struct kube_mount *mounts;
	size_t mount_count;
	struct strv stop_command; /* lifecycle.preStop.exec: runs before SIGTERM */
	int64_t user;                /* its own runAsUser; 0 if that is not set, or is root */
	bool has_read_only_root;     /* readOnlyRootFilesystem */

	bool always; /* restartPolicy Always: an init container with it is a sidecar */

	/* status, in a pod only */
	bool ready;
	bool started; /* of a sidecar: the containers after it may start */
	bool running;
	int64_t restarts;
	int64_t started_at;
	char *waiting_reason; /* "CrashLoopBackOff", "ErrImagePull", …; NULL: not waiting */
	char *waiting_message;
	char *terminated_reason; /* of the current state if terminated, else NULL */
	bool was_terminated;     /* has lastState.terminated */
	int64_t last_exit_code;
	char *last_reason;
	char *last_message; /* what the container wrote as its termination message */
	int64_t last_finished_at;
};

struct kube_pod {
	char *name;
	char *namespace_name;
	char *uid;
	char *resource_version;
	char *phase;      /* "Running", "Pending", …; NULL when absent */
	char *node;       /* NULL: not scheduled */
	char *ip;         /* NULL: none yet */
	char *host_ip; /* of its node; NULL: none yet */
	char *owner_kind; /* of the controlling owner; NULL: none */
	char *owner_name;
	char *owner_uid;
	char *revision; /* label controller-revision-hash */
	int64_t created_at;
	bool deleting; /* metadata.deletionTimestamp is set */
	bool ready;    /* condition Ready */
	int64_t unready_since; /* when the pod became unready or unschedulable; 0 if it is ready, or that is not known */
	/*
	 * The node is NotReady, so the rest of the status is outdated. The node controller has set Ready to False,
	 * while the kubelet's last status still says that all containers are ready.
	 */
	bool node_lost;
	char *unscheduled_message; /* of condition PodScheduled=False, else NULL */
	char *status_reason;       /* status.reason, e.g. "Evicted" */
	struct kube_container *containers;
	size_t container_count;
	struct kube_container *init_containers;
	size_t init_count;
	struct strv claims; /* names of the claims that it mounts */
	struct kube_volume *volumes;
	size_t volume_count;
	char *service_account;
	int64_t user, group; /* runAsUser and runAsGroup of the pod; 0: not set, or root */
	int64_t fs_group;    /* 0 if it is not set */
	char *default_container; /* annotation kubectl.kubernetes.io/default-container; NULL: none */
};

/* Controllers of pods. */
enum kube_workload { KUBE_STATEFULSET, KUBE_DEPLOYMENT, KUBE_DAEMONSET };

struct kube_statefulset {
	enum kube_workload workload; /* others have no ordinals and claims (kube_workload_decode) */
	char *name;
	char *namespace_name;
	char *uid;
	char *resource_version;
	char *service_name;
	char *pod_management;  /* "OrderedReady" or "Parallel" */
	char *update_strategy; /* "RollingUpdate", "OnDelete", or "Recreate" (from 1.37) */
	char *max_unavailable; /* of a rolling update: a number or percentage; NULL: 1. Used from 1.37 on */
	char *current_revision;
	char *update_revision;
	char *managed_by;      /* label app.kubernetes.io/managed-by */
	char *label_app;       /* label app */
	char *label_name;      /* label app.kubernetes.io/name */
	char *label_component; /* label component */
	char *selector;        /* spec.selector as a label selector string ("a=b,c=d"), matchLabels only */
	bool selector_exact;   /* false when matchExpressions were left out of selector */
	bool claims_go;        /* persistentVolumeClaimRetentionPolicy.whenScaled is Delete (from 1.23) */
	int64_t created_at;
	int64_t generation;
	int64_t observed_generation;
	int64_t replicas;      /* spec; 1 when absent */
	int64_t ordinal_start; /* spec.ordinals.start; 0 when absent */
	int64_t partition;
	int64_t status_replicas;
	int64_t ready_replicas;
	int64_t updated_replicas;
	int64_t grace_seconds;             /* of the pod template; 30 when absent */
	struct kube_container *containers; /* of the pod template */
	size_t container_count;
	struct kube_volume *volumes; /* of the pod template, and one for each claim template */
	size_t volume_count;
	struct strv claim_templates; /* names of spec.volumeClaimTemplates */
	struct strv secrets;         /* names of the Secrets in the template's volumes, projected ones included */
};

/* The node of a claim's volume. */
enum kube_node_state { KUBE_NODE_UNKNOWN, KUBE_NODE_THERE, KUBE_NODE_CORDONED, KUBE_NODE_GONE };

struct kube_claim {
	char *name;
	char *uid;
	char *resource_version;
	char *phase;                     /* "Bound", "Pending", "Lost" */
	char *storage_class;             /* NULL: none named */
	char *requested;                 /* "1Gi" */
	char *capacity;                  /* of its volume; NULL: not known */
	char *growth;                    /* "NodeResizePending", "ControllerResizeInfeasible" (from 1.31); NULL: none */
	char *volume;                    /* NULL: not bound */
	char *node;                      /* the node of the volume; NULL: unknown */
	enum kube_node_state node_state; /* not decoded: see consul/observe/pv_node.h */
	char *mounted_by;                /* not decoded: a pod that uses it, if the caller sets it; NULL */
	char *finalizer;                 /* the first that is not Kubernetes' protection for pods; NULL: none */
	int64_t created_at;
	bool deleting;
	bool has_old_key;                /* not decoded: `rotate` has changed the gossip key while no server used it */
};

struct kube_budget {
	char *name;
	char *min_available; /* number or percentage as text; NULL: not set */
	char *max_unavailable;
	cJSON *selector; /* owned; NULL: it selects nothing */
};

#define KUBE_POD_INIT                                                                                                  \
	{                                                                                                              \
		0                                                                                                      \
	}
#define KUBE_STATEFULSET_INIT                                                                                          \
	{                                                                                                              \
		.replicas = 1, .grace_seconds = 30                                                                     \
	}
#define KUBE_CLAIM_INIT                                                                                                \
	{                                                                                                              \
		0                                                                                                      \
	}
#define KUBE_BUDGET_INIT                                                                                               \
	{                                                                                                              \
		0                                                                                                      \
	}

int kube_pod_decode(const cJSON *json, struct kube_pod *ret, struct err *err) __attribute__((warn_unused_result));
int kube_statefulset_decode(const cJSON *json, struct kube_statefulset *ret, struct err *err)
    __attribute__((warn_unused_result));
/*
 * The same for Deployments and DaemonSets; fields that they lack have the value for "absent". replicas of a DaemonSet
 * is the number of nodes that need a pod.
 */
int kube_workload_decode(const cJSON *json, enum kube_workload workload, struct kube_statefulset *ret, struct err *err)
    __attribute__((warn_unused_result));
int kube_claim_decode(const cJSON *json, struct kube_claim *ret, struct err *err) __attribute__((warn_unused_result));
int kube_budget_decode(const cJSON *json, struct kube_budget *ret, struct err *err) __attribute__((warn_unused_result));

void kube_pod_release(struct kube_pod *pod);
void kube_statefulset_release(struct kube_statefulset *set);
void kube_claim_release(struct kube_claim *claim);
void kube_budget_release(struct kube_budget *budget);

/* "StatefulSet", and "statefulset" as kubectl takes it. */
const char *kube_workload_kind(enum kube_workload workload);
const char *kube_workload_word(enum kube_workload workload);

/* The name of the controller that created the pod, a new string; NULL: another kind, or none. json is the pod. */
char *kube_pod_workload(const cJSON *json, enum kube_workload *ret_workload);

/* Whether the set created the pod. */
bool kube_workload_owns(const struct kube_statefulset *set, const struct kube_pod *pod);

/*
 * How many pods a rolling update stops at the same time: 0 with OnDelete, all with Recreate, else maxUnavailable (1 if
 * it is not set).
 */
int64_t kube_statefulset_at_once(const struct kube_statefulset *set);

/* Whether Kubernetes updates all pods to the newest template. */
bool kube_statefulset_updates_all(const struct kube_statefulset *set);

/* Whether the pod has the newest revision, or Kubernetes will not update it. */
bool kube_statefulset_is_newest(const struct kube_statefulset *set, const struct kube_pod *pod);

/* "2" or "34%" of total (rounded up or down) as a number; -1: invalid. */
int64_t kube_scaled_value(const char *text, int64_t total, bool round_up);

/* The items of a List; an error if it is not a List. Borrowed. */
int kube_list_items(const cJSON *list, const cJSON **ret_items, struct err *err) __attribute__((warn_unused_result));

/* The container of that name, or NULL. */
const struct kube_container *kube_container_find(const struct kube_container *containers, size_t count,
                                                 const char *name);

/* Returns the pod's container or init container of that name, or NULL. */
const struct kube_container *kube_pod_container(const struct kube_pod *pod, const char *name);

/* The value of a container's environment variable; NULL if it is missing or comes from elsewhere. */
const char *kube_container_env(const struct kube_container *container, const char *name);

/*
 * The mount that contains path: the one with the longest matching mount path. NULL: path is in the container's own file
 * system, which is deleted with the container.
 */
const struct kube_mount *kube_container_mount(const struct kube_container *container, const char *path);

/* The volume of that name, or NULL. */
const struct kube_volume *kube_volume_find(const struct kube_volume *volumes, size_t count, const char *name);

/* Whether the pod cannot be scheduled because of the node of its volume. */
bool kube_pod_is_tied_by_volume(const struct kube_pod *pod);

/* The ordinal N if pod_name is "SET_NAME-N", else -1. */
int64_t kube_ordinal(const char *set_name, const char *pod_name);

/*
 * The init container that the pod waits for: the first that has not completed or, if it is a sidecar, not started.
 * NULL: none.
 */
const struct kube_container *kube_pod_blocker(const struct kube_pod *pod);

/* That one; else the first sidecar or container that is not ready, except one, which may be NULL. NULL: there is none. */
const struct kube_container *kube_pod_unready_container(const struct kube_pod *pod, const struct kube_container *except);

/* It runs, or has ended at least once: it has a log. */
bool kube_container_has_run(const struct kube_container *container);

/* Whether one of its init containers goes on running. */
bool kube_pod_has_sidecar(const struct kube_pod *pod);

/* The item with this metadata.name; NULL: there is none. */
const cJSON *kube_find_named(const cJSON *items, const char *name);

#endif
