/*
 * tasks/report/all_namespaces.h - checks every Consul cluster that the user can read, for `health -A`, and lists the
 * least healthy first.
 */
#ifndef TASKS_REPORT_ALL_NAMESPACES_H
#define TASKS_REPORT_ALL_NAMESPACES_H

#include <stdbool.h>
#include <stddef.h>

#include <cjson/cJSON.h>

#include "consul/health/assess.h"
#include "consul/model/cluster_state.h"
#include "consul/observe/cluster.h"
#include "util/err.h"
#include "util/str.h"

/* Holds the result for one cluster. */
struct health_one {
	struct cluster_state state; /* Contains at least the namespace and the name, even after a failure. */
	struct assessment assessment;
	char *failure;              /* The reason why the cluster could not be checked, or NULL. */
};

/* Returns UNKNOWN for a cluster that could not be checked. */
enum verdict health_one_verdict(const struct health_one *one);

struct health_all {
	struct health_one **items; /* Sorted by verdict (worst first), then by namespace and name. */
	size_t count;
	struct gaps gaps;          /* The subjects are the namespaces that the user has no permission to read. */
	enum gap_effect hidden;    /* The worst value of assessment.hidden. */
};

#define HEALTH_ALL_INIT { 0 }
void health_all_release(struct health_all *all);

/*
 * Finds all clusters and checks them in parallel. Fails if the search for clusters fails, but not if a single cluster
 * cannot be checked. Clusters in namespaces that the user cannot read are omitted. `like` supplies the API client, the
 * access settings and the deadline.
 */
int health_all_observe(const struct consul_cluster *like, struct health_all *ret_all, struct err *err)
	__attribute__((warn_unused_result));

/* Returns the worst verdict, or HEALTHY if there are no clusters. */
enum verdict health_all_verdict(const struct health_all *all);

bool health_all_has_client_fault(const struct health_all *all);

/*
 * Returns a JSON object of kind "HealthList", which the caller owns. "items" has an object for each cluster that was
 * checked, as described in consul/health/output/json.h. "failures" has the namespace, name and error message of each
 * other cluster. "unreadNamespaces" lists the namespaces that could not be read.
 */
cJSON *health_all_json(const struct health_all *all) __attribute__((warn_unused_result));

#endif
