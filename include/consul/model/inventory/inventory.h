/*
 * consul/model/inventory/inventory.h - everything that belongs to a Consul installation besides its servers: client agents,
 * the controllers of HashiCorp's chart and their webhook, mesh pods, applications, and machines. Plain data, and a part of the
 * cluster state. consul/observe/inventory.h fills it, and `health` and the plans read it. All zeros means "not read".
 */
#ifndef CONSUL_MODEL_INVENTORY_H
#define CONSUL_MODEL_INVENTORY_H

#include <stdbool.h>
#include <stdint.h>

#include <cjson/cJSON.h>

#include "consul/model/agent_view.h"
#include "consul/model/inventory/ca_copies.h"
#include "consul/model/inventory/client_pods.h"
#include "consul/model/inventory/client_spec.h"
#include "consul/model/inventory/credentials.h"
#include "consul/model/inventory/machines.h"
#include "kube/config/printed_command.h"
#include "util/err.h"
#include "util/str.h"

/* What a workload does. A component can depend on the components before it, so this is also the order of restarts. */
enum component {
	COMPONENT_AGENT,       /* runs a client agent, alone or beside an application */
	COMPONENT_INJECTOR,    /* the chart's connect injector */
	COMPONENT_SYNC,        /* the chart's catalog sync */
	COMPONENT_CONTROLLER,  /* any other part of the chart, except for gateways */
	COMPONENT_GATEWAY,     /* a gateway of the chart */
	COMPONENT_MESH,        /* an application with an injected sidecar */
	COMPONENT_APPLICATION, /* any other workload that uses a Secret of `client` or the servers' CA */
	COMPONENTS,
};

/* Returns "agent", "injector", "sync", "controller", "gateway", "mesh" or "application". */
const char *component_name(enum component component);

/* The few facts that are kept of every pod, because there can be thousands. Pods that have ended are omitted. */
struct inventory_pod {
	char *name;
	char *uid;
	char *node;         /* NULL if the pod is not scheduled */
	char *ip, *host_ip; /* NULL if the pod has none yet */
	char *member_name;  /* the Consul node name of its client agent; NULL if it has none, or the spec does not say */
	char *problem;      /* why it is not scheduled or a container is waiting, from its status; safe to print; or NULL */
	const char *ca_pem; /* the CA that is copied into its spec, borrowed from inventory.copied_cas; or NULL */
	int64_t created_at;
	int64_t started_at;     /* when its oldest running container started; 0 if no container runs */
	int64_t ready_since_at; /* when ready last changed */
	int64_t restarts;       /* of all its containers */
	bool ready;
	bool is_initializing; /* it waits for one of the init containers that the injector adds */
	bool deleting;
	bool node_lost;
	bool has_node_address; /* with hostNetwork or a host port, its agent can advertise the node's address */
};

/* The newest warning event about a workload, its ReplicaSets, or one of its pods that is not ready. */
struct inventory_event {
	char *object; /* "pod/shop-x7k2p"; NULL if no event was found */
	char *reason;
	char *message; /* safe to print */
	int64_t last_at;
};

struct inventory_workload {
	enum component component;
	char *namespace_name;
	char *name;    /* as kubectl takes it: "deployment/shop", or "pod/shop" for a pod without a controller */
	char *release; /* the Helm release of a part of HashiCorp's chart; otherwise NULL */
	bool is_ours;  /* `client agent` printed it */
	enum address_match servers; /* whether the server addresses in its spec lead to this cluster */

	/* If the controller was not read, the counts come from the pods, and the next four fields are NULL or 0. */
	int64_t desired, ready;
	char *uid;
	char *selector;
	char *failure; /* why the controller cannot create pods, from its status; safe to print */
	int64_t created_at;

	cJSON *template; /* "metadata.labels" and "spec" of the pod template, or else of the first pod */
	struct held_credentials credentials;

	bool pods_known;
	struct inventory_pod *pods;
	size_t pod_count;

	struct inventory_event event; /* only after inventory_investigate */
};

/* The admission webhook of the connect injector. */
struct inventory_webhook {
	char *configuration; /* the name of its MutatingWebhookConfiguration */
	char *name;
	char *injector_namespace; /* of the Service that it calls; NULL if it calls a URL */
	bool fails_closed;        /* new pods are rejected while the webhook is unreachable */
	bool blocks_servers;      /* that includes the servers' pods; evaluated only for servers that deploy created */
	bool lacks_injector;      /* no pod serves it, and the servers' namespace has no Deployment of the injector */

	/* Only after inventory_investigate: the workloads whose pods it rejected recently, and the newest such event. */
	struct strv rejected;
	struct inventory_event event;
	char *event_namespace;
};

/* The newest pod of a Job of the chart that has failed, or has run for minutes without succeeding. */
struct chart_job {
	char *name; /* "job/consul-server-acl-init"; NULL if there is no such Job */
	char *pod;
	struct container_quote quote; /* of its first container; the words are read by inventory_investigate */
};

/* A part of the installation that could not be read. */
struct inventory_gap {
	char *subject; /* "mesh pods" */
	struct err err;
	char *command; /* with which an administrator can list them; or NULL */
};

struct inventory {
	bool is_read;                         /* the observation had OBSERVE_INVENTORY */
	struct inventory_workload *workloads; /* sorted by component, namespace and name */
	size_t count;
	struct inventory_webhook *webhooks;
	size_t webhook_count;         /* including the webhooks of other installations */
	struct chart_job unfinished_job;
	char *release;                /* the Helm release of the servers, or NULL */
	struct strv neighbors;        /* the Helm releases and Services of other Consul servers in the namespace */
	struct client_pods inspected; /* a few pods in detail, with their logs */
	struct machines machines;     /* those of `client machine` */

	/*
	 * Whether inventory_read_holders has run. Without it, the only mesh pods are those in the list of the
	 * servers' namespace, and there are no applications or Secrets.
	 */
	bool has_holders;
	bool misses_mesh_pods;  /* their list could not be read to its end */
	cJSON *secrets;         /* those that `client app` and `client prometheus` wrote: an array, secret */
	struct strv copied_cas; /* each PEM text once */

	struct ca_copies ca; /* only with OBSERVE_DIAGNOSTICS */

	struct inventory_gap *gaps;
	size_t gap_count;
};

/* Returns the workload of this name, such as "deployment/shop", or NULL. */
struct inventory_workload *inventory_find(const struct inventory *inventory, const char *namespace_name, const char *name);

/* Returns the first workload of a component, or NULL. */
const struct inventory_workload *inventory_first(const struct inventory *inventory, enum component component);

/* Returns the workload that has a pod with this IP address, or NULL. Pods with hostNetwork do not count. */
const struct inventory_workload *inventory_at(const struct inventory *inventory, const char *address);

/* Returns the webhook of this installation's injector, or one that calls a Service in the namespace home; or NULL. */
struct inventory_webhook *inventory_own_webhook(const struct inventory *inventory, const char *home);

/* Returns how many pods the controller has not created; 0 if its pods are unknown. */
int64_t inventory_missing_pods(const struct inventory_workload *workload);

/* Returns the oldest pod that is not ready, or NULL. Pods that are being deleted or whose node is lost do not count. */
const struct inventory_pod *inventory_unready_pod(const struct inventory_workload *workload);

/*
 * Returns whether a workload is not fully ready in a way that may involve Consul. An application can be unready for its own
 * reasons, so it counts only while it waits for the injector's init container.
 */
bool inventory_is_unready(const struct inventory_workload *workload);

/* Return whether a client member has the address of the agent in this pod, and whether it has the agent's name. */
typedef bool inventory_member_test(const struct inventory_pod *pod, const struct member *member);
inventory_member_test inventory_pod_is_member, inventory_pod_has_name;

/* Returns an agent pod on a working node that matches the member and is not being deleted, or NULL. ret_workload is optional. */
const struct inventory_pod *inventory_find_agent(const struct inventory *inventory, const struct member *member,
						 inventory_member_test *matches,
						 const struct inventory_workload **ret_workload);

/* Returns whether the pods of every agent workload were read. If not, a member may have a pod that the inventory omits. */
bool inventory_knows_agent_pods(const struct inventory *inventory);

/* Adds the names of the alive client members that are neither known pods nor recorded machines. */
void inventory_members_without_pod(const struct inventory *inventory, const struct agent_view *view, struct strv *names);

/* Returns "deployment/shop", followed by " in namespace web" unless the namespace is home. A new string. */
char *inventory_workload_text(const struct inventory_workload *workload, const char *home) __attribute__((warn_unused_result));

/*
 * Returns the command that replaces the workload's pods, or the workload's name if no such command exists, as for a pod
 * without a controller. target is the cluster's. A new string.
 */
char *inventory_restart_command(const struct inventory_workload *workload, struct command_target target)
	__attribute__((warn_unused_result));

/* Returns whether `kubectl rollout restart` accepts the workload. */
bool inventory_can_restart(const struct inventory_workload *workload);

/* Records that subject could not be read. Returns the new gap, or NULL if reason is not set or the subject has a gap. */
struct inventory_gap *inventory_add_gap(struct inventory *inventory, const char *subject, const struct err *reason);

/* Returns the reason in a few words. Borrowed. */
const char *inventory_gap_reason(const struct inventory_gap *gap);

/* Adds a sentence for each gap, which begins with "not checked: ". */
void inventory_describe_gaps(const struct inventory *inventory, struct strv *sentences);

void inventory_event_release(struct inventory_event *event);
void inventory_release(struct inventory *inventory);

#endif
