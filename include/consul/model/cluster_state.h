/*
 * consul/model/cluster_state.h - the state of a cluster at one moment, on three planes: Kubernetes, gossip, raft. Plain data.
 *
 * consul/observe/observe.h fills it (or the simulation and the tests), and assess and plan read it. Who is the leader, and
 * whether the cluster is healthy: see consul/health/assess.h.
 */
#ifndef CONSUL_MODEL_CLUSTER_STATE_H
#define CONSUL_MODEL_CLUSTER_STATE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "consul/model/settings/agent_settings.h"
#include "consul/model/agent_view.h"
#include "consul/model/applications.h"
#include "consul/model/diagnostics.h"
#include "consul/model/inventory/inventory.h"
#include "consul/model/owners/owner.h"
#include "consul/model/start_blocker.h"
#include "consul/model/logs/startup_error.h"
#include "kube/config/printed_command.h"
#include "kube/objects/objects.h"
#include "util/err.h"

/* A server: a pod that exists, or an ordinal below the replica count that has no pod. */
struct server {
	char *name;             /* the pod's name */
	int64_t ordinal;        /* in state.set; -1 for a pod that is not named SET-N */
	const struct kube_statefulset *other; /* the other StatefulSet of its pod, in state.others; NULL: state.set */
	bool has_pod;
	struct kube_pod pod;    /* KUBE_POD_INIT when it has none */
	const struct kube_container *container; /* the one that runs Consul; borrowed from pod; NULL: not known */
	struct agent_settings agent; /* what the pod says of its agent */
	struct agent_view view; /* what the server reports; empty if it was not asked */
	enum startup_error startup_error; /* why the container ended, if its log was read (consul/observe/data_dir.h) */
	char *exit_message;     /* the line of that log with the reason; NULL: none, or it was not read */
	bool other_key;         /* it has none of the cluster's gossip keys, if that was checked (consul/observe/join_failure.h) */
	struct server_diagnostics diagnostics;
	struct registrations registrations; /* only for a plan (consul/observe/applications.h) */
};

struct pdb_state {
	bool known;            /* could be listed */
	bool exists;           /* one selects the servers' pods */
	bool old_policy;       /* this Kubernetes has only policy/v1beta1 */
	struct kube_budget budget;
	int64_t others;        /* pods that it selects and that are not servers */
	struct strv at_limit;  /* servers' pods that several budgets select: Kubernetes does not evict them */
	struct strv rivals;    /* the other budgets that select them */
	bool rival_has_others; /* the first of them selects other pods as well */
	struct err err;        /* why not known */
};

/* Autopilot's settings for servers that come and go. */
struct autopilot_state {
	bool known;
	bool has_min_quorum;   /* this Consul has the setting (about 1.6.2) */
	int64_t min_quorum;    /* 0: not set */
	bool cleans_up;        /* cleanup_dead_servers */
	bool migrates;         /* Enterprise: servers with a newer version do not vote until there are enough of them */
	struct err err;        /* why not known; empty if it was not asked */
};

/*
 * bootstrap_expect of a server that starts now. It matters only without data: with 1, such a server does not wait for others,
 * and starts a separate cluster.
 */
struct expect_state {
	bool known;
	int64_t expect;
	bool can_change; /* it is in the ConfigMap that deploy made */
	char *resource_version; /* of that ConfigMap, and the configuration in it; NULL: it is set elsewhere */
	cJSON *config;
	char *place;     /* where it is set, if it cannot be changed: "-bootstrap-expect=1"; NULL: not known */
	struct err err;  /* why it could not be read; empty if there is nothing to read, or it was not asked */
};

/* The CronJob that saves snapshots (consul/manifest/cronjob.h). */
struct schedule_state {
	bool exists;        /* false also if it could not be read, or was not asked for */
	char *cron;         /* "0 3 * * *" */
	bool suspended;
	int64_t created_at;
	int64_t saved_at;   /* of the newest snapshot or, if no pod reports that, when its job succeeded; 0: none has yet */
	char *remote;       /* to which the jobs copy; NULL: none */
	bool jobs_known;    /* they could be listed */
	int64_t copied_at;  /* when the last job for that remote succeeded; 0: none is seen */

	bool has_old_scripts; /* an earlier release created or last changed it */
	bool disables_holds;

	bool was_removed;   /* it does not exist, because `uninstall` has removed it */

	/* What the newest job that has succeeded holds, unless a user has released that since. */
	int64_t held_count;
	char *held_because; /* fit to be shown; NULL: none are held */
	int64_t held_at;    /* when that job was created */

	/* The newest job that has ended or is in trouble. */
	char *job;          /* NULL: none */
	int64_t job_at;     /* when it was created */
	bool job_fails;
	char *job_words;    /* why; or the warnings of one that has succeeded. Fit to be shown; NULL: none are seen */
};

/* The ACL token for the questions to servers (consul/agent/access.h): none, the user's, or that of the Secret. */
enum token_source { TOKEN_NONE, TOKEN_GIVEN, TOKEN_FOUND };

struct token_state {
	enum token_source source;
	struct err err; /* why the Secret's token could not be read; empty if it was read or not needed, or there is no Secret */
};

/*
 * A cluster may have its servers in several StatefulSets, most often one for each zone. The user chooses one of them: set,
 * which scale, reap and deploy change. servers also has the servers of the others, so that code that counts voters, finds the
 * leader, or waits for healthy servers does that for the whole cluster. They have no ordinal (-1), so that code that adds,
 * removes or replaces servers finds only those of set.
 */
struct cluster_state {
	char *namespace_name;
	const struct connection_flags *connection; /* of the run that took it; borrowed; NULL: none */
	struct kube_statefulset set;
	struct agent_settings agent; /* what the set's pod template says of the agent */
	struct owner owner;          /* of set */
	struct kube_statefulset *others; /* the other StatefulSets of the same cluster (consul/discovery/sibling_workloads.h), by name */
	size_t other_count;
	struct server *servers;   /* by ordinal, ascending; then pods without an ordinal; then those of others */
	size_t server_count;
	struct kube_claim *claims;                 /* of the claim templates of set and others, also those of removed servers */
	size_t claim_count;
	struct kube_claim *unused_claims;          /* others that no pod mounts, and that are named like a Consul server's */
	size_t unused_claim_count;
	bool claims_known;
	struct err claims_err;
	bool mounts_unknown;      /* there are more pods than were listed: another pod may mount a claim */
	struct pdb_state budget;
	struct autopilot_state autopilot; /* only with OBSERVE_AUTOPILOT */
	struct expect_state expect;       /* the same */
	struct schedule_state schedule;   /* only with OBSERVE_SCHEDULE */
	struct start_blockers blockers;       /* missing objects with OBSERVE_NEEDS; all after foresee (consul/startcheck/startcheck.h) */
	bool rotates_certs;               /* `rotate` has begun that and not finished it: a mark on the StatefulSet */
	bool pauses_authority;            /* that is `rotate ca --pause` */
	bool rotates_gossip_key;
	bool shares_injector_label;       /* injector_shares_label of the StatefulSet (consul/model/owners/injector.h) */
	struct token_state token;
	struct diagnostics diagnostics;
	struct inventory inventory; /* only with OBSERVE_INVENTORY */
	struct proxies proxies;   /* only with OBSERVE_PROXIES */
	bool hides_unready;       /* the set's Service has no names for pods that are not ready, if that was checked */
	int64_t taken_at;         /* seconds, by the API server's clock; if not known, by this machine's */
};

#define CLUSTER_STATE_INIT { .set = KUBE_STATEFULSET_INIT, .agent = AGENT_SETTINGS_INIT }

/* For commands that lead to this cluster. */
struct command_target cluster_state_target(const struct cluster_state *state);

/* The server of this name; NULL when there is none. */
const struct server *cluster_state_server_by_name(const struct cluster_state *state, const char *pod_name);

/* The first server that reports itself as leader, whether the others agree or not; NULL: none does. */
const struct server *cluster_state_claimed_leader(const struct cluster_state *state);

/* Consul's container runs, and its pod is not being deleted. */
bool server_is_running(const struct server *server);

/*
 * A server may advertise another address than its pod's, such as its node's, where a client agent may have the same one.
 * These four are the way to find it in Consul's lists.
 */

/* What it advertises, without a port; the address that its pod is configured with if it does not tell. NULL: it has none. */
const char *server_address(const struct server *server);

/* Whether address, with or without a port, is that one; if the server does not tell: that of its pod or node. */
bool server_has_address(const struct server *server, const char *address);

/* The entry of the running server: with its node id, and not at the address of a former pod. NULL: view has none. */
const struct member *server_member_in(const struct agent_view *view, const struct server *server);

/* Its raft peer: by node id, or by address where an id is not known. NULL: view has none. */
const struct peer *server_peer_in(const struct agent_view *view, const struct server *server);

/* viewer lists the running server as an alive member. */
bool server_sees_alive(const struct server *viewer, const struct server *server);

/* The claim of this name, which may be NULL; NULL when there is none. */
const struct kube_claim *cluster_state_claim_by_name(const struct cluster_state *state, const char *name);

/* Whether the raft peers of view have this server, by its id, address or name. */
bool cluster_state_is_peer(const struct agent_view *view, const struct server *server);

/* The StatefulSet of a server's pod: set, or one of others. */
const struct kube_statefulset *cluster_state_set_of(const struct cluster_state *state, const struct server *server);

/* The same by the pod's name, whether the pod exists or not; NULL: no StatefulSet of the cluster has such a pod. */
const struct kube_statefulset *cluster_state_set_of_name(const struct cluster_state *state, const char *pod_name);

/* The number of servers in all StatefulSets, if set has this number of replicas. */
int64_t cluster_state_size_with(const struct cluster_state *state, int64_t replicas);

/* The same with its present replicas. */
int64_t cluster_state_size(const struct cluster_state *state);

/* The N of a claim named TEMPLATE-SET-N of set; -1: it has another name. */
int64_t cluster_state_claim_ordinal(const struct cluster_state *state, const char *claim_name);

/* The SET-N in a claim's name TEMPLATE-SET-N, of any StatefulSet of the cluster: its pod. NULL: it has another name. */
const char *cluster_state_claim_pod(const struct cluster_state *state, const char *claim_name);

/* Adds the pods of StatefulSets that are scaled to 0, whose claims still exist. */
void cluster_state_asleep(const struct cluster_state *state, struct strv *ret_pods);

/* Whether the replicas of its StatefulSet include the server; true for a pod that is not named SET-N. */
bool cluster_state_wants(const struct cluster_state *state, const struct server *server);

/* The same by the pod's name; false if no StatefulSet of the cluster has such a pod. */
bool cluster_state_wants_name(const struct cluster_state *state, const char *pod_name);

/* Whether the replicas of set include this ordinal; false for -1. */
bool cluster_state_wants_ordinal(const struct cluster_state *state, int64_t ordinal);

/* The same with this number of replicas. */
bool cluster_state_would_want(const struct cluster_state *state, int64_t ordinal, int64_t replicas);

/* Whether the server's pod exists, and has an older revision than the newest. */
bool cluster_state_has_old_pod(const struct cluster_state *state, const struct server *server);

/* Whether the partition of its StatefulSet keeps updates from the server: a new pod gets the old template, too. */
bool cluster_state_is_held(const struct cluster_state *state, const struct server *server);

/* Whether an update waits for a server of set that is held; or did so, until a `restart` that has not ended. */
bool cluster_state_has_held_update(const struct cluster_state *state);

/* Whether Kubernetes itself is replacing the pods of set. */
bool cluster_state_is_rolling(const struct cluster_state *state);

void cluster_state_server_release(struct server *server);
void expect_release(struct expect_state *state);
void cluster_state_release(struct cluster_state *state);

#endif
