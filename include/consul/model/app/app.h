/*
 * consul/model/app/app.h - what was observed about one application and its path to Consul. Plain data.
 *
 * consul/observe/app.h fills it, and consul/health/app/report.h judges it. All zeros means "not read".
 */
#ifndef CONSUL_MODEL_APP_H
#define CONSUL_MODEL_APP_H

#include "consul/model/app/reference.h"
#include "consul/model/app/route.h"
#include "consul/model/app/settings.h"
#include "consul/model/logs/container_log.h"

/* The response of Consul's HTTP API to one request. It was not sent if it has neither a status nor an err. */
struct app_response {
	long status;
	cJSON *json; /* secret; the body, if the status is 200 and the body is JSON */
	char *words; /* otherwise the body, safe to print */
	struct err err;
};

/* What the port at the end of the route showed. No request to it has the application's token. */
struct app_probe {
	struct app_response leader; /* /v1/status/leader, with the application's scheme */
	bool has_other_scheme;      /* the port responds only to the scheme that the application does not use */
	char *chain;                /* the certificates that the port presents, as PEM */
	struct strv listeners;      /* the TCP addresses of the agent's APIs; empty if they are unknown */
};

/* What NetworkPolicies need to know about a namespace. */
struct app_namespace {
	cJSON *object;   /* NULL if it could not be read */
	cJSON *policies; /* a list */
	struct err err;  /* why the policies could not be listed */
};

enum dns_path {
	DNS_NOT_CONSUL, /* no resolver of the pod is known to forward queries */
	DNS_NAMESERVER, /* route is the pod's first nameserver */
	DNS_FORWARDED,  /* the cluster DNS forwards Consul's domain to route */
	DNS_ALL_FORWARDED, /* the cluster DNS forwards all names that are not Kubernetes' to route */
};

struct app_dns {
	char *name; /* a name in Consul's domain that the pod's spec or log contains, or NULL */
	bool uses_cluster_dns;
	bool knows_cluster_dns; /* a configuration of the cluster DNS was read */
	char *cluster_dns_ip;   /* read only for a pod that has its own nameserver; NULL if it is unknown */
	enum dns_path path;
	struct app_route route;
	struct app_namespace destination;

	bool has_answer;
	int code;        /* the RCODE for name, or for the service "consul" if there is no name */
	int consul_code; /* the RCODE for the service "consul", which always exists */
	bool has_recursors;
	struct err err;
};

struct app {
	struct app_reference reference; /* complete, once the workload has been found */
	cJSON *workload;
	cJSON *pods; /* an array of the workload's pods */
	cJSON *pod;  /* the pod that is checked, or the workload's template if has_pod is false */
	bool has_pod;
	struct kube_pod status; /* pod, decoded */
	struct inventory_event event;

	struct app_objects objects;
	struct app_settings settings;
	bool has_address_from_log; /* the spec does not reveal the address, but the log does */
	bool has_named_servers;    /* the user has selected the servers' namespace with -n */

	char *log_container;
	struct strv log; /* its recent lines about Consul, the oldest first; redacted and safe to print */
	struct err log_err;
	struct container_quote last_words; /* of the container that has stopped or holds up the pod */

	cJSON *services;         /* an array of the Services in the namespaces that matter */
	struct err services_err; /* why some of them could not be listed */
	struct app_route route;
	cJSON *server_pod; /* read only if the address names a Service that does not exist */
	struct app_probe probe;
	struct app_response mesh_roots; /* read only if a client agent has presented a certificate */
	struct app_namespace source, destination;

	struct app_response token; /* the application's token, or the anonymous token if the application has none */
	struct app_response auth_method, binding_rules;

	struct strv service_names; /* under which the pod might be registered, the most likely first */
	cJSON *instances;          /* an array of their entries in /v1/health/service */
	struct err instances_err;

	struct app_dns dns;
};

/* Returns the Secret of `client app` from which a value comes, or NULL. Borrowed. */
const cJSON *app_client_secret(const struct app *app, const struct app_value *value);

/* Returns the status of the container that has the application's settings, or NULL. */
const struct kube_container *app_container_status(const struct app *app);

/* Returns whether the workload's controller has not been able to create all its pods. */
bool app_lacks_pods(const struct app *app);

/* Returns whether a Kubernetes Service selects the application's pod. */
bool app_is_selected_by(const struct app *app, const cJSON *service);

/* Returns whether the injector has added its containers to the pod. */
bool app_is_in_mesh(const struct app *app);

/* Returns whether the agent at the application's address has named a leader that is not one of these servers. */
bool app_uses_other_cluster(const struct app *app, const struct cluster_state *state);

/* Returns whether the address leads, or might lead, to something other than an agent of this cluster. */
bool app_may_use_other_cluster(const struct app *app, const struct cluster_state *state);

/* Returns whether the route, the token's Secret or the user has identified these servers as the application's. */
bool app_may_send_token(const struct app *app, const struct cluster_state *state);

/* Returns the container that keeps the pod from being ready because it has stopped or has not completed, or NULL. */
const struct kube_container *app_failing_container(const struct app *app);

/* Returns the leader, or else any server that has responded, or NULL. */
const struct server *app_server_to_ask(const struct cluster_state *state);

void app_response_release(struct app_response *response);
void app_release(struct app *app);

#endif
