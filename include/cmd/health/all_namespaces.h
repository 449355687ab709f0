/*
 * cmd/health/all_namespaces.h - `health -A`: every Consul cluster that the user may see, the worst first.
 */
#ifndef CMD_HEALTH_ALL_NAMESPACES_H
#define CMD_HEALTH_ALL_NAMESPACES_H

#include <stdbool.h>
#include <stddef.h>

#include <cjson/cJSON.h>

#include "cmd/common/connect.h"
#include "consul/health/assess.h"
#include "consul/model/cluster_state.h"
#include "util/buf.h"
#include "util/err.h"
#include "util/str.h"
#include "util/term.h"

/* One cluster. */
struct health_one {
	struct cluster_state state; /* at least with the names */
	struct assessment assessment;
	char *failure;              /* why it could not be checked; NULL: it was */
};

struct health_all {
	struct health_one **items; /* the worst first, then by namespace and name */
	size_t count;
	struct strv unread;        /* namespaces that the user may not read */
};

#define HEALTH_ALL_INIT { 0 }
void health_all_release(struct health_all *all);

/*
 * Finds and checks them, all at the same time. Fails if they cannot be searched for, not if one cannot be checked. A cluster in
 * a namespace that the user may not read is left out. like: for its client, access and deadline.
 */
int health_all_observe(const struct consul_cluster *like, struct health_all *ret_all, struct err *err)
	__attribute__((warn_unused_result));

/* The worst verdict; HEALTHY if there is no cluster. */
enum verdict health_all_verdict(const struct health_all *all);

bool health_all_has_client_fault(const struct health_all *all);

/* A line for each cluster. */
void health_all_screen(const struct health_all *all, bool with_header, const struct term *term, struct buf *out);

/* "2 clusters: 1 DEGRADED, 1 HEALTHY; DEGRADED a/consul CON107". New string. */
char *health_all_line(const struct health_all *all) __attribute__((warn_unused_result));

/*
 * apiVersion, kind "HealthList", items: an object as of consul/health/output/json.h for each cluster that was checked;
 * failures: .namespace .name .message of the others; unreadNamespaces. Owned by the caller.
 */
cJSON *health_all_json(const struct health_all *all) __attribute__((warn_unused_result));

#endif
