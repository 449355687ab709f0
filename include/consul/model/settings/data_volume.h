/*
 * consul/model/settings/data_volume.h - finds the volume that contains a server's data, and determines whether the data
 * survives a container restart and the deletion of the pod. Pure.
 *
 * The data is in the subdirectory raft/ of the server's data directory (data_volume_path). That subdirectory can be a
 * separate mount point. An emptyDir belongs to the pod, so its files survive a container restart but not the
 * replacement of the pod. A VOLUME that the image declares belongs to the container, so its files survive neither.
 *
 * Sources: the Kubernetes documentation on volumes, and containerd.
 */
#ifndef CONSUL_MODEL_DATA_VOLUME_H
#define CONSUL_MODEL_DATA_VOLUME_H

#include <stdbool.h>

#include "consul/model/cluster_state.h"

/*
 * Returns the server's data directory as a new string. The directory that the server reports is preferred, then the
 * directory in its configuration, and finally /consul/data.
 */
char *data_volume_path(const struct server *server) __attribute__((warn_unused_result));

/* The kinds are ordered from the least to the most durable. */
enum data_volume_kind {
	DATA_VOLUME_UNKNOWN,   /* Treated as if the data does not survive any restart. */
	DATA_VOLUME_CONTAINER, /* In memory or not on a volume. The data is lost when the container exits. */
	DATA_VOLUME_POD,       /* On an emptyDir or another pod-scoped volume. The data is lost with the pod. */
	DATA_VOLUME_VOLUME,    /* On a volume that outlives the pod. */
};

/* This struct describes where a server's data is stored. It borrows its strings from the server and the state. */
struct data_volume {
	enum data_volume_kind kind;
	const char *volume; /* The volume's name in the pod spec, or NULL. */
	const char *claim;  /* The name of the PVC, or NULL for any other kind of volume. */
	bool claim_deleting; /* The PVC is marked for deletion, so its data is lost when the pod is deleted. */
};

/* Returns the volume that contains the server's data. The kind is DATA_VOLUME_UNKNOWN if the server has no pod. */
struct data_volume data_volume_of(const struct cluster_state *state, const struct server *server);

/*
 * Returns a new string that identifies the server's data directory, such as "/consul/data on PersistentVolumeClaim
 * data". Two servers with the same string share a directory. Returns NULL if the directory is unknown, or is on neither
 * a PVC nor a hostPath.
 */
char *data_volume_place(const struct server *server) __attribute__((warn_unused_result));

/*
 * Returns the PVC that contains the server's data, or NULL if none is known. For a server without a pod, returns the
 * PVC that its next pod will mount.
 */
const struct kube_claim *data_volume_claim(const struct cluster_state *state, const struct server *server);

/* Returns true if the data survives a restart of the container. */
bool data_volume_outlives_container(const struct data_volume *home);

/* Returns true if the data survives the replacement of the pod. */
bool data_volume_outlives_pod(const struct data_volume *home);

/*
 * Returns the warning to show before a restart if PVCs with server data are being deleted. The result is a new string,
 * or NULL if there are no such PVCs.
 */
char *data_volume_warning(const struct cluster_state *state) __attribute__((warn_unused_result));

#endif
