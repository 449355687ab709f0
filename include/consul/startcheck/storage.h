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

/*
 * Rule 8, before these claims (names) are deleted. ERR_REFUSED: it is known that their servers would get no new volume of
 * this kind, or one that is too small for the data, or that their pods may not be deleted. spec NULL: that of the
 * StatefulSet's claim template. What may not be read is not checked. Blocks.
 */
int startcheck_new_volumes(const struct consul_cluster *cluster, const struct cluster_state *state,
			   const struct strv *claims, const struct volume_spec *spec, struct err *err)
	__attribute__((warn_unused_result));

#endif
