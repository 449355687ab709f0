/*
 * consul/model/app/app.h - the observed state of one application and of its connection to Consul. Plain data.
 *
 * consul/observe/app.h fills in the struct, and consul/health/app/report.h evaluates it. A field that is all zeros was
 * not read.
 */
#ifndef CONSUL_MODEL_APP_H
#define CONSUL_MODEL_APP_H

#include "consul/model/app/reference.h"
#include "consul/model/app/route.h"
#include "consul/model/app/settings.h"
#include "consul/model/app/traffic.h"
#include "consul/model/logs/app_log.h"
#include "consul/model/logs/container_log.h"

#define APP_ANONYMOUS_ACCESSOR "00000000-0000-0000-0000-000000000002"
#define APP_INJECT_ANNOTATION "metadata.annotations|consul.hashicorp.com/connect-inject"

/*
 * This is the response of Consul's HTTP API to one request. If neither status nor err is set, the request was not sent.
 */
struct app_response {
	long status;
	cJSON *json; /* The body, if the status is 200 and the body is JSON. May contain secrets. */
	char *words; /* An extract of the body if the status is not 200. Safe to print. */
	struct err err;
};

/*
 * This struct holds the results of probing the port that the application connects to. The probes never send the
 * application's token.
 */
struct app_probe {
	struct app_response leader; /* /v1/status/leader, requested with the application's scheme (HTTP or HTTPS). */
	bool has_other_scheme;      /* the port responds to HTTPS but the application uses HTTP, or the reverse */
	char *chain;                /* the certificates that the port presents, as PEM */
	struct strv listeners;      /* the TCP addresses of the agent's APIs; empty if they are unknown */
	cJSON *ports;               /* the result of listeners_read, or NULL */
};

/* These are the addresses between the application and the agent's listener, in the order in which they are tested. */
enum app_hop_id { HOP_POD, HOP_HOST_PORT, HOP_SERVICE, HOP_NODE_PORT, APP_HOPS };

struct app_hop {
	char *address; /* "10.1.0.3:8500", or NULL if the hop was not tested. */
	char *failure; /* Safe to print, or NULL if the connection succeeded. */
	bool timed_out;
};

/* The hops are tested from a server's pod, because the plugin starts nothing in the application's pods. */
struct app_hops {
	const struct server *from; /* Borrowed from the state. NULL if no test was attempted. */
	struct app_hop of[APP_HOPS];
	struct err err;
};

/* This struct holds the data about a namespace that is needed to evaluate NetworkPolicies. */
struct app_namespace {
	cJSON *object;   /* The Namespace, or NULL if it could not be read. */
	cJSON *policies; /* The list of NetworkPolicies. */
	struct err err;  /* why the policies could not be listed */
};

enum dns_path {
	DNS_NOT_CONSUL, /* None of the pod's resolvers is known to forward queries to Consul. */
	DNS_NAMESERVER, /* The pod has dnsPolicy None. app_dns.route describes its first nameserver. */
	DNS_FORWARDED,  /* The cluster DNS forwards queries for Consul's domain to the address in app_dns.route. */
	DNS_ALL_FORWARDED, /* The cluster DNS forwards all non-Kubernetes names to the address in app_dns.route. */
};

struct app_dns {
	char *name; /* a name in Consul's domain from the pod's address setting, log, spec or ConfigMaps, or NULL */
	bool uses_cluster_dns;
	struct fact is_forwarded; /* Whether the cluster DNS has a rule for Consul's domain. */
	bool has_other_domain;    /* The address ends in a domain that the cluster DNS is not known to serve. */
	/*
	 * The ClusterIP of the Service kube-dns, or NULL if it is unknown. The plugin looks it up only if the pod
	 * specifies a custom nameserver.
	 */
	char *cluster_dns_ip;
	enum dns_path path;
	struct app_route route;
	struct app_namespace destination;

	bool has_answer;
	int code;        /* the DNS response code for `name`, or for the service "consul" if `name` is NULL */
	int consul_code; /* the RCODE for the service "consul", which always exists */
	bool is_empty;   /* The response for `name` has no record. */
	bool has_recursors;
	struct err err;
};

/* This is the result of reading the pod's lists again with the token in its spec, or without a token. */
struct app_lists {
	size_t repeated;
	char *filtered;  /* The path of a list from which ACLs removed items, or NULL. */
	bool is_marked;  /* Consul has marked that list with the header X-Consul-Results-Filtered-By-ACLs. */
	bool has_results; /* Some list was not empty. */
	bool is_emptied; /* ACLs removed all items of that list. */
};

/* This struct describes one pod. The first pod also owns what belongs to the whole workload. */
struct app {
	struct app_reference reference; /* All its fields are set once the workload has been found. */
	cJSON *workload;
	cJSON *pods; /* an array of the workload's pods */
	struct app_watch watch;
	struct app *replicas; /* The other pods that were examined. They borrow reference, workload and pods. */
	size_t replica_count;

	struct app_traffic traffic; /* A shallow copy of this pod's entry in the watch. */
	cJSON *pod;  /* the pod that is checked, or the workload's template if has_pod is false */
	bool has_pod;
	struct kube_pod status; /* The decoded form of pod. */
	struct inventory_event event;

	struct kube_contents objects;
	struct app_settings settings;
	bool has_address_from_log; /* The address was found in the log, because the pod spec does not contain it. */
	bool has_named_servers;    /* the user has selected the servers' namespace with -n */

	char *log_container;
	struct app_log log;
	struct err log_err, agent_log_err; /* Why a log of the pod, or of an agent, could not be used. */
	struct container_quote last_words; /* A log excerpt from the container that keeps the pod unready. */

	/* The Services in the namespaces of the servers, the application and its Consul address. */
	cJSON *services;
	struct err services_err; /* Why some Services could not be listed. */
	struct app_route route;
	struct app_probe probe;
	struct app_hops hops;
	/*
	 * The root CAs of the service mesh. They are read only if the application connects to a client agent whose
	 * certificate it might reject. These CAs can explain the rejection.
	 */
	struct app_response mesh_roots;
	struct app_namespace source, destination;

	struct app_response token; /* the application's token, or the anonymous token if the application has none */
	char *token_text;          /* The secret of the token in the spec, if it is known and well-formed. */
	char *permissions;         /* What that token can do, in words, or NULL. */
	cJSON *policies;           /* An array of its policies with their rules, or NULL. */
	struct app_lists lists;
	struct app_response auth_method, binding_rules;
	struct fact has_permission; /* Whether the token now has the permission that the log reports as missing. */
	struct strv denied_upstreams;
	struct gaps upstream_gaps; /* The subjects are the upstreams whose intentions were not checked. */

	struct strv service_names; /* The names under which the pod might be registered, most likely first. */
	cJSON *instances;          /* An array of the entries for these names in /v1/health/service. */
	struct err instances_err;
	bool has_stopped; /* The pod was active at first, but no longer after the instances were read. */

	struct app_dns dns;
};

/*
 * Returns the Secret from which `value` is read, provided that it is one of the plugin's client Secrets (see
 * client_secret_is_well_formed). Otherwise returns NULL. The result is borrowed.
 */
const cJSON *app_client_secret(const struct app *app, const struct kube_value *value);

/* Returns the status of the container in which the application's Consul settings were found, or NULL. */
const struct kube_container *app_container_status(const struct app *app);

/* Returns whether a Kubernetes Service selects the application's pod. */
bool app_is_selected_by(const struct app *app, const cJSON *service);

/* Returns whether the service mesh injector has added its containers to the pod, or is asked to by the template. */
bool app_is_in_mesh(const struct app *app);

/*
 * Returns whether the agent at the application's address reports a leader that is not one of the servers in state.
 * Returns false if the route leads to a member of this cluster.
 */
bool app_uses_other_cluster(const struct app *app, const struct cluster_state *state);

/* Returns whether the address leads, or might lead, to something other than an agent of this cluster. */
bool app_may_use_other_cluster(const struct app *app, const struct cluster_state *state);

/*
 * Returns whether the application's token may be sent to the servers in state. Returns false if the application may use
 * another cluster. Otherwise, one of these facts must confirm that the application uses these servers:
 * - The route leads to a member of this cluster.
 * - The spec has no address, and the pod was seen at an agent of this cluster.
 * - The application's agent reports one of these servers as the leader.
 * - The token comes from a client Secret of this cluster, or is in this cluster's list of tokens.
 * - The user has selected the servers' namespace with -n, and the address does not lead to an unknown place.
 */
bool app_may_send_token(const struct app *app, const struct cluster_state *state);

/* Returns the container that keeps the pod from being ready because it has stopped or has not completed, or NULL. */
const struct kube_container *app_failing_container(const struct app *app);

/* Returns whether the application has logged a failed connection to Consul that is not known to have ended. */
bool app_logs_connection_error(const struct app *app, int64_t now_s);

/* Returns the leader, or else any server that has responded, or NULL. */
const struct server *app_server_to_ask(const struct cluster_state *state);

bool app_has_acls(const struct cluster_state *state); /* Also true if that is unknown. */
bool app_has_node_address(const struct app *app);     /* The pod has hostNetwork. */
bool app_is_server(const struct app *app, const struct cluster_state *state);

/* Returns the name of a mesh pod's service, or NULL if the pod has none or several. */
const char *app_mesh_service(const struct app *app);

/* Returns whether an entry of /v1/health/service has the pod's name in its metadata, or else the pod's address. */
bool app_instance_is_of(const cJSON *instance, const cJSON *pod);

/* Returns the first entry of app->instances that belongs to a running pod of the workload, or NULL. */
const cJSON *app_instance_of(const struct app *app, const cJSON *pod);

void app_response_release(struct app_response *response);
void app_release(struct app *app);

#endif
