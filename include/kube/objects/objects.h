/*
 * kube/objects/objects.h - decodes StatefulSets, Pods, PersistentVolumeClaims and PodDisruptionBudgets. Sends no
 * requests.
 *
 * The comment on an optional field gives the value that the field has when it is absent. Times are in seconds since
 * 1970, or 0 if absent.
 *
 * Each decode function fills a struct that the caller has initialized with the matching _INIT macro. On failure, the
 * error is ERR_INVALID and includes the object's name. The caller must release *ret after both success and failure.
 *
 * Source: Kubernetes API reference v1.20 … v1.3x.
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
	char *value;      /* NULL if the value comes from a Secret, a ConfigMap or a field. */
	char *field;      /* The pod field that provides the value, such as "status.podIP", or NULL. */
	char *config_map; /* The ConfigMap that provides the value, or NULL. */
	char *key;        /* The key in that ConfigMap. */
	char *secret;     /* The Secret that provides the value, or NULL. */
	char *secret_key;
};

/* This struct holds an envFrom entry, which turns all keys of a ConfigMap or a Secret into environment variables. */
struct kube_env_from {
	char *config_map;
	char *secret;
	char *prefix; /* The prefix for the variable names, or NULL. */
};

struct kube_port {
	char *name; /* NULL if the port has no name. */
	int64_t number;
};

/* This enum describes what happens to the files on a volume when the pod is deleted. */
enum kube_volume_life {
	KUBE_VOLUME_LASTS,     /* The files are kept, for example on a PVC, hostPath or NFS volume. */
	KUBE_VOLUME_OF_POD,    /* The files are deleted: emptyDir, ephemeral and inline CSI volumes. */
	KUBE_VOLUME_READ_ONLY, /* Kubernetes provides the files: configMap, secret, projected, downwardAPI and image. */
};

/* This struct lists the files that one source provides to a volume. */
struct kube_config_files {
	const char *kind; /* The static string "configmap" or "secret", or "pod" for the downward API. */
	char *name;
	/* keys[i] is mounted as the file paths[i]. If both lists are empty, every key is mounted under its own name. */
	struct strv keys;
	struct strv paths;
};

struct kube_volume {
	char *name;
	enum kube_volume_life life;
	char *claim; /* The PVC name. NULL if the volume is not a PVC or comes from a volumeClaimTemplate. */
	char *host_path; /* The path on the node, or NULL if this is not a hostPath volume. */
	char *secret;    /* The Secret name, or NULL if this is not a secret volume. */
	struct kube_config_files *config_files;
	size_t config_files_count;
};

struct kube_mount {
	char *volume;
	char *path;
	char *sub_path; /* NULL if the whole volume is mounted. */
	char *sub_path_expression; /* subPathExpr (a subPath that contains variables), or NULL. */
	bool read_only;
};

/* This struct holds a container's spec and, if the container belongs to a pod, its status. */
struct kube_container {
	char *name;
	char *image;
	char *memory_request; /* For example "128Mi", or NULL if there is no request. */
	char *memory_limit; /* For example "1Gi", or NULL if there is no limit. */
	char *cpu_limit;    /* For example "100m", or NULL if there is no limit. */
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
	struct strv stop_command; /* The lifecycle.preStop.exec command, which runs before SIGTERM. */
	int64_t user;                /* The container's runAsUser. 0 if it is not set or is root. */
	bool has_user;               /* The container sets runAsUser, which overrides the pod's. */
	bool lacks_setuid;           /* The container drops the capability SETUID or SETGID. */
	bool lacks_chown;            /* The container drops the capability CHOWN. */
	bool has_read_only_root;     /* readOnlyRootFilesystem */
	bool has_readiness_probe;
	bool has_net_admin;          /* The container has the capability NET_ADMIN. */

	bool always; /* True if restartPolicy is Always, which makes an init container a sidecar. */

	/* The following status fields are set only for the containers of a pod. */
	bool ready;
	bool started; /* True once the container has started. Later containers wait for a sidecar to start. */
	bool running;
	int64_t restarts;
	int64_t started_at;
	char *waiting_reason; /* For example "CrashLoopBackOff", or NULL if the container is not waiting. */
	char *waiting_message;
	char *terminated_reason; /* The reason if the container is currently terminated, otherwise NULL. */
	char *terminated_message;
	int64_t terminated_code, terminated_at;
	bool was_terminated;     /* True if the status has lastState.terminated. */
	int64_t last_exit_code;
	char *last_reason;
	char *last_message; /* The termination message of the container's previous run. */
	int64_t last_started_at;
	int64_t last_finished_at;
};

struct kube_pod {
	char *name;
	char *namespace_name;
	char *uid;
	char *resource_version;
	char *phase;      /* For example "Running" or "Pending". NULL if absent. */
	char *node;       /* The node name, or NULL if the pod is not scheduled. */
	char *ip;         /* The pod's IP address, or NULL if it has none yet. */
	char *host_ip; /* The node's IP address, or NULL if it is not known yet. */
	char *owner_kind; /* The kind of the pod's controller, or NULL if the pod has no controller. */
	char *owner_name;
	char *owner_uid;
	char *revision; /* The value of the label controller-revision-hash. */
	int64_t created_at;
	bool deleting; /* True if metadata.deletionTimestamp is set. */
	bool ready;    /* True if the Ready condition is True. */
	bool was_ready; /* True if the Ready condition is True, or has changed since the kubelet accepted the pod. */
	char *damage;   /* The recorded damage of the data in the pod, or NULL. The decoder's caller sets this field. */
	int64_t unready_since; /* When the pod became unready or unschedulable. 0 if it is ready or the time is unknown. */
	/*
	 * node_lost is true if the pod's node appears to be NotReady, in which case the rest of the pod's status is
	 * outdated. There are two signs of this. One is that status.reason is "NodeLost". The other is that the pod is
	 * not ready, although the kubelet last reported all containers as ready and the pod has no readiness gates.
	 */
	bool node_lost;
	char *unscheduled_message; /* The message of the condition PodScheduled=False, or NULL. */
	char *status_reason;       /* status.reason, e.g. "Evicted" */
	struct kube_container *containers;
	size_t container_count;
	struct kube_container *init_containers;
	size_t init_count;
	struct strv claims; /* The names of the PVCs that the pod mounts. */
	struct kube_volume *volumes;
	size_t volume_count;
	char *service_account;
	int64_t user, group; /* The pod's runAsUser and runAsGroup. 0 if not set or root. */
	int64_t fs_group;    /* The pod's fsGroup, or 0 if it is not set. */
	char *default_container; /* The annotation kubectl.kubernetes.io/default-container, or NULL. */
	/* The ports that the annotations of Istio, Linkerd or Kuma exclude from the pod's proxy. */
	struct strv direct_inbound, direct_outbound;
};

/* This enum lists the supported kinds of workload. */
enum kube_workload { KUBE_STATEFULSET, KUBE_DEPLOYMENT, KUBE_DAEMONSET };

struct kube_statefulset {
	enum kube_workload workload; /* Only a StatefulSet has ordinals and PVCs (see kube_workload_decode). */
	char *name;
	char *namespace_name;
	char *uid;
	char *resource_version;
	char *service_name;
	char *pod_management;  /* "OrderedReady" or "Parallel" */
	char *update_strategy; /* "RollingUpdate", "OnDelete", or "Recreate" (Kubernetes 1.37 and later). */
	char *max_unavailable; /* A number or percentage for rolling updates (used since 1.37). NULL means 1. */
	char *current_revision;
	char *update_revision;
	char *managed_by;      /* The value of the label app.kubernetes.io/managed-by. */
	char *label_app;       /* The value of the label "app". */
	char *label_name;      /* The value of the label app.kubernetes.io/name. */
	char *label_component; /* The value of the label "component". */
	char *selector;        /* spec.selector.matchLabels as a selector string, such as "a=b,c=d". */
	bool selector_exact;   /* False if spec.selector also has matchExpressions, which `selector` omits. */
	bool claims_go;        /* True if persistentVolumeClaimRetentionPolicy.whenScaled is Delete (since 1.23). */
	bool owns_claims;      /* True if persistentVolumeClaimRetentionPolicy.whenDeleted is Delete. */
	int64_t created_at;
	int64_t generation;
	int64_t observed_generation;
	int64_t replicas;      /* spec.replicas, or 1 if absent. */
	int64_t ordinal_start; /* spec.ordinals.start, or 0 if absent. */
	int64_t partition;
	int64_t status_replicas;
	int64_t ready_replicas;
	int64_t updated_replicas;
	int64_t grace_seconds;             /* The pod template's termination grace period, or 30 if absent. */
	struct kube_container *containers; /* The containers of the pod template. */
	size_t container_count;
	struct kube_volume *volumes; /* The pod template's volumes, plus one for each volumeClaimTemplate. */
	size_t volume_count;
	struct strv claim_templates; /* The names of the spec.volumeClaimTemplates. */
	struct strv secrets;         /* The Secrets in the pod template's volumes, including projected volumes. */
};

/* This enum describes the state of the node that holds a PVC's volume. */
enum kube_node_state { KUBE_NODE_UNKNOWN, KUBE_NODE_THERE, KUBE_NODE_CORDONED, KUBE_NODE_GONE };

struct kube_claim {
	char *name;
	char *uid;
	char *resource_version;
	char *phase;                     /* "Bound", "Pending", "Lost" */
	char *storage_class;             /* NULL if the PVC does not specify a StorageClass. */
	char *requested;                 /* The requested size, such as "1Gi". */
	char *capacity;                  /* The size of the bound volume, or NULL if it is unknown. */
	char *growth;                    /* The resize status (since 1.31), such as "NodeResizePending", or NULL. */
	char *volume;                    /* The PersistentVolume name, or NULL if the PVC is not bound. */
	char *node;                      /* The node that holds the volume, or NULL if it is unknown. */
	enum kube_node_state node_state; /* The state of `node`. pv_node.h sets it, not the decoder. */
	char *mounted_by;                /* A pod that uses the PVC, or NULL. The decoder's caller sets this field. */
	char *finalizer;                 /* The first finalizer other than kubernetes.io/pvc-protection, or NULL. */
	int64_t created_at;
	bool deleting;
	/*
	 * has_old_key is true if the `rotate` command changed the gossip key while no server was using this PVC, so
	 * that the PVC still holds the old key. The decoder does not set this field; its caller does.
	 */
	bool has_old_key;
	char *damage; /* The recorded damage of the data on the PVC, or NULL. The caller sets this field too. */
};

struct kube_budget {
	char *name;
	char *min_available; /* A number or percentage as text, or NULL if it is not set. */
	char *max_unavailable;
	cJSON *selector; /* Owned by this struct. NULL means that the budget selects no pods. */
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
 * Decodes a StatefulSet, Deployment or DaemonSet into a struct kube_statefulset. Fields that the workload does not have
 * keep their default values, except that pod_management is "Parallel" for a Deployment or DaemonSet. For a DaemonSet,
 * replicas is the number of nodes that should run a pod.
 */
int kube_workload_decode(const cJSON *json, enum kube_workload workload, struct kube_statefulset *ret, struct err *err)
    __attribute__((warn_unused_result));
int kube_claim_decode(const cJSON *json, struct kube_claim *ret, struct err *err) __attribute__((warn_unused_result));
int kube_budget_decode(const cJSON *json, struct kube_budget *ret, struct err *err) __attribute__((warn_unused_result));

/* Decodes only the command, the arguments and the environment of a container. */
int kube_container_decode_process(const cJSON *json, struct kube_container *ret, struct err *err)
    __attribute__((warn_unused_result));

void kube_container_release(struct kube_container *container);
void kube_pod_release(struct kube_pod *pod);
void kube_statefulset_release(struct kube_statefulset *set);
void kube_claim_release(struct kube_claim *claim);
void kube_budget_release(struct kube_budget *budget);

/* These functions return the workload's kind ("StatefulSet") and its resource name for kubectl ("statefulset"). */
const char *kube_workload_kind(enum kube_workload workload);
const char *kube_workload_word(enum kube_workload workload);

/*
 * Returns the name of the workload that created the pod `json`, as a new string. Returns NULL if the pod has no
 * controller, or if the controller is not a StatefulSet, Deployment or DaemonSet.
 */
char *kube_pod_workload(const cJSON *json, enum kube_workload *ret_workload);

/* Returns true if the pod belongs to this workload. */
bool kube_workload_owns(const struct kube_statefulset *set, const struct kube_pod *pod);

/*
 * Returns how many pods Kubernetes stops at the same time during an update. The result is 0 for OnDelete, all pods for
 * Recreate, and otherwise maxUnavailable, which defaults to 1.
 */
int64_t kube_statefulset_at_once(const struct kube_statefulset *set);

/* Returns true if Kubernetes automatically updates all pods to the newest template. */
bool kube_statefulset_updates_all(const struct kube_statefulset *set);

/*
 * Returns false if Kubernetes will replace the pod because the pod has an old revision. Returns true if the pod's or
 * the StatefulSet's revision is unknown. With OnDelete or a partition, returns true even for an old pod, because
 * Kubernetes then does not update all pods automatically.
 */
bool kube_statefulset_is_newest(const struct kube_statefulset *set, const struct kube_pod *pod);

/*
 * Converts a number ("2") or a percentage of `total` ("34%") to an integer, rounding as specified. Returns -1 if the
 * text is invalid.
 */
int64_t kube_scaled_value(const char *text, int64_t total, bool round_up);

/* Sets *ret_items to a borrowed pointer to the items of a List object. Fails if the object is not a List. */
int kube_list_items(const cJSON *list, const cJSON **ret_items, struct err *err) __attribute__((warn_unused_result));

/* Returns the container with the given name, or NULL. */
const struct kube_container *kube_container_find(const struct kube_container *containers, size_t count,
                                                 const char *name);

/* Returns the pod's container or init container with the given name, or NULL. */
const struct kube_container *kube_pod_container(const struct kube_pod *pod, const char *name);

/* Returns the regular containers first, then the init containers, and then NULL. */
const struct kube_container *kube_pod_container_at(const struct kube_pod *pod, size_t index);

/*
 * Returns the literal value of a container's environment variable. Returns NULL if the variable is missing or uses
 * valueFrom.
 */
const char *kube_container_env(const struct kube_container *container, const char *name);

/*
 * Returns the volume mount that contains `path`. If several mounts match, the longest mount path wins. Returns NULL if
 * the path is in the container's own file system, which is deleted with the container.
 */
const struct kube_mount *kube_container_mount(const struct kube_container *container, const char *path);

/* Returns the volume with the given name, or NULL. */
const struct kube_volume *kube_volume_find(const struct kube_volume *volumes, size_t count, const char *name);

/* Returns true if the pod cannot be scheduled because of its volume's node affinity. */
bool kube_pod_is_tied_by_volume(const struct kube_pod *pod);

/* Returns the ordinal N if pod_name is "SET_NAME-N", and -1 otherwise. */
int64_t kube_ordinal(const char *set_name, const char *pod_name);

/*
 * Returns the init container that the pod is waiting for, or NULL. This is the first init container that has not
 * completed or, in the case of a sidecar, has not started.
 */
const struct kube_container *kube_pod_blocker(const struct kube_pod *pod);

/*
 * Returns the container that keeps the pod from being ready, or NULL if there is none. If the pod is waiting for an
 * init container (kube_pod_blocker), that container is returned. Otherwise the result is the first sidecar or regular
 * container that is not ready. `except` is a regular container to skip, or NULL.
 */
const struct kube_container *kube_pod_unready_container(const struct kube_pod *pod, const struct kube_container *except);

/* Returns true if the container is running or has terminated at least once, which means that it has a log. */
bool kube_container_has_run(const struct kube_container *container);

/* Returns whether a running container has restarted several times, and has not clearly outlived its previous run. */
bool kube_container_keeps_restarting(const struct kube_container *container, int64_t now_s);

/* Returns true if the pod has a sidecar, which is an init container that keeps running. */
bool kube_pod_has_sidecar(const struct kube_pod *pod);

/* Returns the item with the given metadata.name, or NULL. */
const cJSON *kube_find_named(const cJSON *items, const char *name);

#endif
