/* observer.h - the parts of app_observe. Each part records its failures in the app, and fails only when interrupted. */
#ifndef CONSUL_OBSERVE_APP_OBSERVER_H
#define CONSUL_OBSERVE_APP_OBSERVER_H

#include "consul/observe/app.h"
#include "kube/rest/batch.h"
#include "util/buf.h"

/* The time for one round of requests, so that a silent pod leaves time for the other steps. */
#define APP_ROUND_MS ((int64_t)15 * 1000)

#define APP_BATCH(cluster_) KUBE_BATCH((cluster_)->client, cluster_deadline(cluster_, APP_ROUND_MS))

struct app_observer {
	const struct consul_cluster *cluster;
	const struct cluster_state *state;
	struct app *app;
};

/* pod.c: reads the newest warning event, and the log's lines about Consul. */
int app_read_event(const struct app_observer *observer, struct err *err) __attribute__((warn_unused_result));
int app_read_log(const struct app_observer *observer, struct err *err) __attribute__((warn_unused_result));

/* network.c: returns labels as a selector, such as "app=web", or NULL if there are none. A new string. */
char *app_selector_text(const cJSON *labels) __attribute__((warn_unused_result));

/* network.c: lists the Services; follows a route whose host and port are set; reads a namespace and its policies. */
int app_read_services(const struct app_observer *observer, struct err *err) __attribute__((warn_unused_result));
int app_follow_route(const struct app_observer *observer, struct app_route *route, struct err *err)
	__attribute__((warn_unused_result));
int app_read_namespace(const struct app_observer *observer, const char *name, struct app_namespace *ret_namespace,
		       struct err *err) __attribute__((warn_unused_result));

/* network.c: reads the pod of one server, whose labels show which Services lead to the servers. */
int app_read_server_pod(const struct app_observer *observer, struct err *err) __attribute__((warn_unused_result));

/* agent.c: fails with a reason if the user has ruled out tunnels. */
int app_check_tunnels(const struct app_observer *observer, struct err *reason) __attribute__((warn_unused_result));

/* agent.c: queries the agent at the end of the route, and the servers. */
int app_probe_agent(const struct app_observer *observer, struct err *err) __attribute__((warn_unused_result));
int app_read_mesh_roots(const struct app_observer *observer, struct err *err) __attribute__((warn_unused_result));
int app_read_token(const struct app_observer *observer, struct err *err) __attribute__((warn_unused_result));
int app_read_instances(const struct app_observer *observer, struct err *err) __attribute__((warn_unused_result));

/* dns.c: follows the pod's DNS queries to Consul. */
int app_read_dns(const struct app_observer *observer, struct err *err) __attribute__((warn_unused_result));

#endif
