/*
 * consul/run/start_check.h - checks that the servers of an existing cluster can start in new pods or with new volumes,
 * before a command stops or adds a server (rule 8 in src/manual/safety.md). The functions change nothing, and block.
 *
 * Each function chooses the topics, reads the facts (consul/observe/start/read.h), and replaces state->blockers with
 * the result of start_judge (consul/plan/start/judge.h). It fails if the API server does not respond.
 */
#ifndef CONSUL_RUN_START_CHECK_H
#define CONSUL_RUN_START_CHECK_H

#include <stdint.h>

#include "consul/model/cluster_state.h"
#include "consul/model/volume_spec.h"
#include "consul/observe/cluster.h"
#include "kube/apply/apply.h"
#include "kube/rest/client.h"
#include "util/err.h"
#include "util/str.h"

/* This struct describes what a deploy is about to apply. All pointers are borrowed. */
struct start_check_plan {
	const cJSON *template;      /* The pod template. */
	const struct strv *objects; /* The objects that the deploy creates or updates, such as "secret/consul-tls". */
	const struct apply_list *applied, *removed;
};

/*
 * Checks the servers' next pods. If plan is NULL, checks the StatefulSet's current template. Set adds_servers if the
 * change may add servers. The function then also checks that enough nodes have the host ports free for the new servers.
 * It waits for three rounds of requests to the API server, but not beyond deadline_ms.
 */
int start_check_servers(struct kube_client *client, const struct start_check_plan *plan, bool adds_servers,
			int64_t deadline_ms, struct cluster_state *state, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Checks that the servers can get new volumes before the PVCs named in claims are deleted. spec describes the new PVCs.
 * If it is NULL, the StatefulSet's PVC template is used. The function fails with ERR_REFUSED in these cases:
 * - The servers would get no new volume that matches spec.
 * - A ResourceQuota does not allow the new PVCs.
 * - A new PVC would be smaller than the old one.
 * - The user does not have permission to delete the servers' pods.
 *
 * After success, state->blockers records the checks that had to be skipped. Pass it as goal.new_volumes, so that the
 * plan shows them.
 */
int start_check_new_volumes(const struct consul_cluster *cluster, struct cluster_state *state,
			    const struct strv *claims, const struct volume_spec *spec, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Observes the cluster again, and calls start_check_new_volumes for each listed PVC that still exists.
 */
int start_check_new_volumes_again(struct consul_cluster *cluster, const struct strv *uids, struct err *err)
	__attribute__((warn_unused_result));

/* Returns the NetworkPolicies in the list, which may be NULL, as a new array for a struct start_question. */
cJSON *start_check_policies_in(const struct apply_list *list) __attribute__((warn_unused_result));

#endif
