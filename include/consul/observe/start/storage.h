/*
 * consul/observe/start/storage.h - checks whether the servers' volumes can be expanded, and whether Kubernetes can
 * provide new volumes.
 *
 * The checks are based on the Kubernetes documentation of persistent volumes, and on the admission plugin
 * PersistentVolumeClaimResize.
 */
#ifndef CONSUL_OBSERVE_START_STORAGE_H
#define CONSUL_OBSERVE_START_STORAGE_H

#include <stdbool.h>

#include "consul/model/cluster_state.h"
#include "consul/observe/cluster.h"
#include "consul/observe/start/startcheck.h"
#include "util/err.h"
#include "util/str.h"

/* This struct holds the size and class that a PVC requests. The pointers are borrowed. */
struct volume_spec {
	const char *size;  /* A Kubernetes quantity, such as "10Gi". */
	const char *class; /* NULL if no StorageClass is specified. */
};

struct volume_spec volume_spec_of(const cJSON *claim);

/*
 * Increases the storage request of the PVC to size. If as_test is true, only sends a server-side dry run, and sets
 * *ret_can to false instead of failing if the StorageClass does not support expansion. This function blocks.
 */
int volumes_expand(const struct consul_cluster *cluster, const char *claim, const char *size, bool as_test, bool *ret_can,
		   struct err *err) __attribute__((warn_unused_result));

enum volume_supply_kind {
	SUPPLY_CREATED,         /* The class creates volumes. */
	SUPPLY_FREE,            /* Enough manually created volumes are free. */
	SUPPLY_TOO_FEW,         /* Too few manually created volumes are free. */
	SUPPLY_NO_CLASS,        /* The class does not exist, or there is no default. */
	SUPPLY_UNKNOWN_CLASS,   /* The list of StorageClasses is unreadable or truncated. */
	SUPPLY_UNKNOWN_VOLUMES, /* Volumes are created manually, and their list is unreadable or truncated. */
};

/* This struct describes where new PVCs get their volumes from. The pointers are borrowed. */
struct volume_supply {
	enum volume_supply_kind kind;
	const cJSON *class; /* The StorageClass object, or NULL if it does not exist. */
	const char *name;   /* The class name, or NULL if none is specified and there is no default. */
	size_t defaults;    /* The number of default classes, if no class is specified. */
	int64_t free_count; /* The number of free, manually created volumes. */
};

/*
 * Determines how `count` new PVCs of this class would get volumes. `class` is NULL for the default StorageClass, and ""
 * for no class. `facts` must contain the lists of StorageClasses and PersistentVolumes. The function sends no requests.
 */
struct volume_supply startcheck_supply(const struct start_facts *facts, const char *class, int64_t count);

/* Returns the hint for an exhausted ResourceQuota, as a new string. */
char *startcheck_quota_hint(const struct cluster_state *state, const char *quota) __attribute__((warn_unused_result));

/*
 * Checks that the servers can get new volumes before the PVCs named in claims are deleted (rule 8 in
 * src/manual/safety.md). spec describes the new PVCs. If it is NULL, the StatefulSet's PVC template is used. The
 * function blocks, and fails with ERR_REFUSED in these cases:
 * - The servers would get no new volume that matches spec.
 * - A ResourceQuota does not allow the new PVCs.
 * - A new PVC would be smaller than the old one.
 * - The user does not have permission to delete the servers' pods.
 *
 * The function replaces state->blockers. After success, state->blockers records the checks that had to be skipped. Pass
 * it as goal.new_volumes, so that the plan shows them.
 */
int startcheck_new_volumes(const struct consul_cluster *cluster, struct cluster_state *state,
			   const struct strv *claims, const struct volume_spec *spec, struct err *err)
	__attribute__((warn_unused_result));

#endif
