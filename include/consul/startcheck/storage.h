/*
 * consul/startcheck/storage.h - the servers' volumes in Kubernetes: whether they can expand, and whether there will be new
 * ones.
 *
 * Sources: Kubernetes' documentation of persistent volumes; its admission plugin PersistentVolumeClaimResize.
 */
#ifndef CONSUL_STARTCHECK_STORAGE_H
#define CONSUL_STARTCHECK_STORAGE_H

#include <stdbool.h>

#include "consul/model/cluster_state.h"
#include "consul/observe/cluster.h"
#include "consul/startcheck/startcheck.h"
#include "util/err.h"
#include "util/str.h"

/* What a claim asks for. Borrowed. */
struct volume_spec {
	const char *size;  /* a quantity */
	const char *class; /* NULL: none is named */
};

struct volume_spec volume_spec_of(const cJSON *claim);

/*
 * Raises the request of the claim; as_test: only asks the API server whether it would. *ret_can is false if the class does not
 * expand volumes. Blocks.
 */
int volumes_expand(const struct consul_cluster *cluster, const char *claim, const char *size, bool as_test, bool *ret_can,
		   struct err *err) __attribute__((warn_unused_result));

enum volume_supply_kind {
	SUPPLY_CREATED,         /* the class creates volumes */
	SUPPLY_FREE,            /* enough manually created volumes are free */
	SUPPLY_TOO_FEW,         /* of those */
	SUPPLY_NO_CLASS,        /* the class does not exist, or there is no default */
	SUPPLY_UNKNOWN_CLASS,   /* the list of classes is unread or cut */
	SUPPLY_UNKNOWN_VOLUMES, /* they are created manually, and their list is unread or cut */
};

/* Where new claims get their volumes. Borrowed. */
struct volume_supply {
	enum volume_supply_kind kind;
	const cJSON *class; /* NULL: there is no such object */
	const char *name;   /* of the class; NULL: none is named, and there is no default */
	size_t defaults;    /* how many classes are the default, if none is named */
	int64_t free_count; /* of manually created volumes */
};

/* For count claims of this class; NULL: the default, "": none. facts has classes and volumes. Pure. */
struct volume_supply startcheck_supply(const struct start_facts *facts, const char *class, int64_t count);

/* What to do about a ResourceQuota without room. A new string. */
char *startcheck_quota_hint(const struct cluster_state *state, const char *quota) __attribute__((warn_unused_result));

/*
 * Rule 8, before these claims (names) are deleted. ERR_REFUSED: it is known that their servers would get no new volume of
 * this kind, or one that is too small for the data, or that their pods may not be deleted. spec NULL: that of the
 * StatefulSet's claim template. Replaces state->blockers: the plan has to show what was not checked (goal.new_volumes).
 * Blocks.
 */
int startcheck_new_volumes(const struct consul_cluster *cluster, struct cluster_state *state,
			   const struct strv *claims, const struct volume_spec *spec, struct err *err)
	__attribute__((warn_unused_result));

#endif
