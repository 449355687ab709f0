/*
 * consul/model/settings/data_volume.h - which volume has a server's data, and whether the data survives the container and the pod. Pure.
 *
 * The data is raft/ in the server's data directory (data_volume_path), which may be a mount itself. An emptyDir belongs to the
 * pod: a new container has its files again, a new pod does not. A VOLUME of the image belongs to the container. Sources:
 * Kubernetes' documentation of volumes; containerd.
 */
#ifndef CONSUL_MODEL_DATA_VOLUME_H
#define CONSUL_MODEL_DATA_VOLUME_H

#include <stdbool.h>

#include "consul/model/cluster_state.h"

/* The server's data directory: as it reports it, else as its configuration has it, else /consul/data. New string. */
char *data_volume_path(const struct server *server) __attribute__((warn_unused_result));

/* In this order, data survives more. */
enum data_volume_kind {
	DATA_VOLUME_UNKNOWN,   /* treat it as if the data survives nothing */
	DATA_VOLUME_CONTAINER, /* on no volume, or in memory: erased when the container ends */
	DATA_VOLUME_POD,       /* an emptyDir, or another volume that belongs to the pod: erased when the pod ends */
	DATA_VOLUME_VOLUME,    /* survives the pod */
};

/* Borrows its strings from the server and the state. */
struct data_volume {
	enum data_volume_kind kind;
	const char *volume; /* the pod's name for it; NULL: none */
	const char *claim;  /* of DATA_VOLUME_VOLUME: the PersistentVolumeClaim; NULL: another kind of volume */
	bool claim_deleting; /* Kubernetes deletes the claim, and the data on it, when the pod has ended */
};

/* DATA_VOLUME_UNKNOWN for a server that has no pod. */
struct data_volume data_volume_of(const struct cluster_state *state, const struct server *server);

/*
 * "/consul/data on PersistentVolumeClaim data": two servers with the same text have the same directory. New string; NULL: it is
 * not known, or on no claim or hostPath.
 */
char *data_volume_place(const struct server *server) __attribute__((warn_unused_result));

/* The claim with the server's data; for a server without a pod, the claim that its next pod will mount. NULL: none is known. */
const struct kube_claim *data_volume_claim(const struct cluster_state *state, const struct server *server);

/* The next container of the same pod still has the data. */
bool data_volume_outlives_container(const struct data_volume *home);

/* The next pod still has it. */
bool data_volume_outlives_pod(const struct data_volume *home);

/* A warning before a server is restarted: claims with servers' data are being deleted. New string; NULL: none is. */
char *data_volume_warning(const struct cluster_state *state) __attribute__((warn_unused_result));

#endif
