/* observer.h - the parts of app_observe. Each part records its failures in the app, and fails only when interrupted. */
#ifndef CONSUL_OBSERVE_APP_OBSERVER_H
#define CONSUL_OBSERVE_APP_OBSERVER_H

#include "consul/observe/app.h"
#include "consul/observe/sampler.h"
#include "consul/observe/store.h"
#include "kube/rest/batch.h"

#define APP_BATCH(cluster_) KUBE_BATCH((cluster_)->client, cluster_deadline(cluster_, REQUEST_VERDICT))
#define APP_STORE(cluster_) store_new((cluster_)->client, cluster_deadline(cluster_, REQUEST_VERDICT))

struct app_observer {
	const struct consul_cluster *cluster;
	const struct cluster_state *state;
	struct app *app;
	const struct app *first; /* The workload's first pod, whose results a replica can reuse. */
};

/* These functions in pod.c read the newest warning event and the log lines about Consul. */
int app_read_event(const struct app_observer *observer, struct err *err) __attribute__((warn_unused_result));
int app_read_agent_logs(const struct app_observer *observer, struct err *err) __attribute__((warn_unused_result));
int app_read_log(const struct app_observer *observer, struct err *err) __attribute__((warn_unused_result));

/* Reads the pod again, and sets app->has_stopped. Defined in pod.c. */
int app_recheck_pod(const struct app_observer *observer, struct err *err) __attribute__((warn_unused_result));

/*
 * Returns labels as a selector, such as "app=web", or NULL if there are no labels. The caller frees the string. Defined
 * in network.c.
 */
char *app_selector_text(const cJSON *labels) __attribute__((warn_unused_result));

/*
 * The following functions are defined in network.c. app_read_services lists the Services. app_follow_route finds the
 * pod that `route` leads to, and requires the route's host and port to be set. app_read_namespace reads a namespace and
 * its NetworkPolicies.
 */
int app_read_services(const struct app_observer *observer, struct err *err) __attribute__((warn_unused_result));
int app_follow_route(const struct app_observer *observer, struct app_route *route, struct err *err)
	__attribute__((warn_unused_result));
int app_read_namespace(const struct app_observer *observer, const char *name, struct app_namespace *ret_namespace,
		       struct err *err) __attribute__((warn_unused_result));

/* Copies a pod into the app, and reads its settings. Fails if the pod is invalid. Defined in find.c. */
int app_take_pod(const struct consul_cluster *cluster, struct app *app, const cJSON *pod, struct err *err)
	__attribute__((warn_unused_result));

/* Reads app->objects, starting at the index `first`. Defined in find.c. */
int app_read_objects(const struct consul_cluster *cluster, struct app *app, size_t first, struct err *err)
	__attribute__((warn_unused_result));

/* Replaces the token in app->settings if the pod has exactly one of Consul's tokens. Defined in token_search.c. */
int app_search_token(const struct app_observer *observer, struct err *err) __attribute__((warn_unused_result));

/* These functions in watch.c fill app->watch. Other requests can be sent between the two calls. */
int app_start_watch(const struct app_observer *observer, struct sampler *sampler, struct err *err) __attribute__((warn_unused_result));
int app_finish_watch(const struct app_observer *observer, struct sampler *sampler, struct err *err) __attribute__((warn_unused_result));

/* Copies the pod's entry in the watch, and adds its failed requests to app->log. Defined in pod.c. */
void app_take_traffic(struct app *app, const struct app_watch *watch);

/* Fails and sets reason if the user has disabled tunnels with --via exec. Defined in agent.c. */
int app_check_tunnels(const struct app_observer *observer, struct err *reason) __attribute__((warn_unused_result));

/*
 * These functions send queries to the servers, or to the agent at the application's Consul address. They are defined in
 * agent.c.
 */
int app_probe_agent(const struct app_observer *observer, struct err *err) __attribute__((warn_unused_result));
int app_read_mesh_roots(const struct app_observer *observer, struct err *err) __attribute__((warn_unused_result));
int app_read_upstreams(const struct app_observer *observer, struct err *err) __attribute__((warn_unused_result));
int app_read_instances(const struct app_observer *observer, struct err *err) __attribute__((warn_unused_result));

/* These functions in agent.c send a request to a server. If it has no token, the user's token is sent. */
int app_call_server(const struct app_observer *observer, struct agent_call *call, struct app_response *response,
		    struct err *err) __attribute__((warn_unused_result));
int app_ask_server(const struct app_observer *observer, const char *path, const char *token,
		   struct app_response *response, struct err *err) __attribute__((warn_unused_result));

/* These functions in token.c look up the application's token, and then fill app->lists. */
int app_read_token(const struct app_observer *observer, struct err *err) __attribute__((warn_unused_result));
int app_read_lists(const struct app_observer *observer, struct err *err) __attribute__((warn_unused_result));

/* Tests each address on the way to the agent, unless the pod is known to reach it. Defined in hops.c. */
int app_test_hops(const struct app_observer *observer, struct err *err) __attribute__((warn_unused_result));

/* Fills app->watch.content from the requests that have been watched so far. Defined in content.c. */
int app_read_content(const struct app_observer *observer, const struct sampler *sampler, struct err *err)
	__attribute__((warn_unused_result));

/* Determines whether and how the pod's DNS queries reach Consul. Defined in dns.c. */
int app_read_dns(const struct app_observer *observer, struct err *err) __attribute__((warn_unused_result));

#endif
