/*
 * consul/model/cluster_state.h - the state of a cluster at one moment, in Kubernetes, in gossip and in Raft. Plain
 * data.
 *
 * consul/observe/observe.h fills in the state, and so do the simulation and the tests. The health assessment and the
 * planner read it. consul/health/assess.h determines the leader and whether the cluster is healthy.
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
#include "consul/model/journal/journal.h"
#include "consul/model/open_access.h"
#include "consul/model/owners/owner.h"
#include "consul/model/owners/release.h"
#include "consul/model/start_blocker.h"
#include "consul/model/unfinished.h"
#include "consul/model/logs/startup_error.h"
#include "kube/config/printed_command.h"
#include "kube/objects/objects.h"
#include "util/err.h"
#include "util/fact.h"

/* A server is either an existing pod, or an ordinal below the replica count whose pod does not exist. */
struct server {
	char *name;             /* the pod's name */
	int64_t ordinal;        /* The ordinal in state.set, or -1 if the pod is not named SET-N. */
	const struct kube_statefulset *other; /* The pod's workload in state.others, or NULL if the pod belongs to state.set. */
	bool has_pod;
	struct kube_pod pod;    /* KUBE_POD_INIT if there is no pod. */
	const struct kube_container *container; /* The container that runs Consul, borrowed from pod, or NULL if unknown. */
	struct agent_settings agent; /* The agent's configuration according to the pod spec. */
	struct agent_view view; /* What the server reports. Empty if it was not queried. */
	enum startup_error startup_error; /* Why the container exited, if its log was read (data_dir.h). */
	enum startup_progress progress; /* With PROGRESS_REFUSES, startup_error is about the current run. */
	char *exit_message;     /* The error from the log, or NULL if there is none or the log was not read. */
	bool other_key;         /* The server's gossip keys do not match the cluster's keys (join_failure.h). */
	struct server_diagnostics diagnostics;
	struct registrations registrations; /* Read only when a change is planned (consul/observe/catalog/applications.h). */
};

/* This struct describes a PodDisruptionBudget in the servers' namespace that selects no server. */
struct other_budget {
	struct kube_budget budget;
	struct owner owner;
	bool is_of_chart;      /* It has the label of HashiCorp's chart. */
	int64_t expected_pods; /* The number of pods that it protects according to its status, or 0. */
};

struct pdb_state {
	bool known;            /* The PodDisruptionBudgets could be listed. */
	bool exists;           /* A PodDisruptionBudget selects the servers' pods. */
	bool old_policy;       /* This Kubernetes version has only policy/v1beta1. */
	struct kube_budget budget;
	int64_t others;        /* The number of pods that `budget` selects and that are not servers. */
	int64_t siblings;      /* The number of servers that `budget` selects in the cluster's other workloads. */
	struct strv at_limit;  /* The server pods that several budgets select. Kubernetes refuses to evict them. */
	struct strv rivals;    /* The names of the budgets other than `budget` that select the pods in `at_limit`. */
	bool rival_has_others; /* The first budget in `rivals` also selects pods that are not servers. */
	bool is_unmanaged;     /* No tool such as Helm manages `budget`. */
	struct other_budget *other_budgets;
	size_t other_budget_count;
};

/* The server_stabilization_time that `deploy` configures, and its value during a run (consul/plan/promotion.h). */
#define STABILIZATION_DEFAULT_MS ((int64_t)10000)
#define STABILIZATION_SHORT_MS   ((int64_t)999)

/* This struct holds the autopilot settings that affect adding and removing servers. */
struct autopilot_state {
	bool known;
	bool has_min_quorum;   /* This Consul version has the setting min_quorum, which was added around 1.6.2. */
	int64_t min_quorum;    /* 0 if not set. */
	bool cleans_up;        /* cleanup_dead_servers */
	int64_t stabilization_ms;     /* server_stabilization_time, or 0 or less if it is unknown. */
	bool is_stabilization_chosen; /* The settings that the user gave to `deploy` have a value for it. */
	/*
	 * True if upgrade migration, an autopilot feature of Consul Enterprise, is enabled. Servers with a newer
	 * version then remain non-voters until there are enough of them to replace the current voters.
	 */
	bool migrates;
	struct err err;        /* Why the query failed. Empty if it was not sent. */
};

/*
 * This struct holds the bootstrap_expect value that a server would use if it started now. The value matters only for a
 * server without data. If it is 1, such a server does not wait for other servers, and starts a separate cluster.
 */
struct expect_state {
	bool known;
	int64_t expect;
	bool can_change; /* The value is in the ConfigMap that deploy created. */
	bool waives_age;    /* That ConfigMap lets a server start after any pause (settings/rejoin_age.h). */
	bool can_waive_age; /* The ConfigMap can be changed, and the image of every pod has that setting. */
	/* The resourceVersion of deploy's ConfigMap. This and `config` are NULL if the value is set elsewhere. */
	char *resource_version;
	cJSON *config;
	char *place;     /* If can_change is false: where the value is set, such as "-bootstrap-expect=1", or NULL. */
	struct err err;  /* Why the value could not be read. Empty if no read was needed or attempted. */
};

/* This struct describes the CronJob that saves snapshots (consul/manifest/cronjob.h). */
struct schedule_state {
	bool exists;        /* Also false if the CronJob was not read or could not be read. */
	bool is_absent;     /* The CronJobs were listed, and the cluster has none. */
	char *cron;         /* "0 3 * * *" */
	bool suspended;
	int64_t created_at;
	/*
	 * When the newest snapshot was saved, or 0 if there is none. The time is taken from the report of the job's
	 * pod. If no pod reports it, the time when the job succeeded is used.
	 */
	int64_t saved_at;
	char *file;         /* "BYTES NAME" of that snapshot (consul/model/journal/stored.h), or NULL if no pod reports it. */
	char *remote;       /* The remote storage to which the jobs copy snapshots, or NULL. */
	bool jobs_known;    /* The Jobs could be listed. */
	int64_t copied_at;  /* When the last job that copies to `remote` succeeded, or 0 if none was found. */

	bool has_old_scripts; /* An earlier release of the plugin created or last changed the CronJob. */
	bool disables_holds;
	bool uses_tls, has_token; /* The jobs mount the servers' CA, and an ACL token. */
	bool uses_ca_config_map;  /* That CA comes from the ConfigMap NAME-ca. */

	bool was_removed;   /* The CronJob does not exist because `uninstall` removed it. */
	struct strv missing; /* The objects that the jobs need and that do not exist, such as "secret/backup". */

	/*
	 * The following fields describe the snapshots that the newest successful job has protected from automatic
	 * deletion ("held") after a suspected data loss. Snapshots that a user has released since that job do not
	 * count.
	 */
	int64_t held_count;
	char *held_because; /* The reason, safe to print, or NULL if no snapshots are held. */
	int64_t held_at;    /* When the pod of the newest successful job was created. Set even if held_count is 0. */

	/* The following fields describe the newest job that has finished or has a problem. */
	char *job;          /* The job's name, or NULL if there is none. */
	int64_t job_at;     /* The job's creation time. */
	bool job_fails;
	char *job_words;    /* Why the job fails, or the warnings of a successful job. Safe to print, or NULL. */
};

/*
 * This enum identifies where the ACL token for the servers comes from (consul/model/access.h). There is either no
 * token, a token that the user has given, or a token that was found in the servers' Secret.
 */
enum token_source { TOKEN_NONE, TOKEN_GIVEN, TOKEN_FOUND };

struct token_state {
	enum token_source source;
	int64_t written_at; /* With TOKEN_FOUND, when the token was last written to its Secret, or 0 if unknown. */
	/* Whether Consul has created a token after the anonymous token, as a bootstrap does (owner_state.h). */
	struct fact has_others;
};

/* The objects that can create Secrets and ConfigMaps (consul/model/owners/producers.h). NULL means "not read". */
struct producers {
	cJSON *jobs;      /* The list of the namespace's Jobs. */
	cJSON *refusals;  /* The list of its FailedCreate events. */
	cJSON *resources; /* An array of the operators' custom resources, with the kind in lowercase. */
};

/*
 * The servers of a cluster may be spread over several StatefulSets, usually one for each zone. The user selects one of
 * them, which is stored in `set`. The commands scale, reap and deploy change only that StatefulSet.
 *
 * The array `servers` also contains the servers of the other StatefulSets. Code that counts voters, finds the leader or
 * waits for healthy servers therefore covers the whole cluster. The servers of the other StatefulSets have the ordinal
 * -1, so code that adds, removes or replaces servers finds only the servers of `set`.
 */
struct cluster_state {
	char *namespace_name;
	const struct connection_flags *connection; /* The connection flags of the current command. Borrowed, and may be NULL. */
	struct kube_statefulset set;
	struct agent_settings agent; /* The agent's configuration according to the pod template of `set`. */
	struct owner owner;          /* The tool that manages the StatefulSet `set`. */
	struct release_state release; /* The owner's newest Helm revision. Read with OBSERVE_OWNER. */
	struct producers producers;   /* Read only if an object is missing, or the release is unfinished. */
	/* The cluster's other workloads, sorted by name (consul/observe/discovery/sibling_workloads.h). */
	struct kube_statefulset *others;
	size_t other_count;
	struct strv other_installations; /* The names of the namespace's remaining workloads whose pods run Consul servers. */
	/* Sorted by ordinal, followed by pods without an ordinal, and then by the servers of `others`. */
	struct server *servers;
	size_t server_count;
	/* The PVCs from the volumeClaimTemplates of `set` and `others`, including PVCs of removed servers. */
	struct kube_claim *claims;
	size_t claim_count;
	struct kube_claim *unused_claims;          /* Other PVCs that no pod mounts and whose names suggest a Consul server. */
	size_t unused_claim_count;
	/* The PVCs were listed. With the gap GAP_KEY_ALL_PODS, a PVC that seems unused may still be mounted. */
	bool claims_known;
	struct pdb_state budget;
	struct autopilot_state autopilot; /* Read with OBSERVE_AUTOPILOT, and in some cases with OBSERVE_OWNER. */
	struct expect_state expect;       /* Read only with OBSERVE_AUTOPILOT. */
	struct schedule_state schedule;   /* Read only with OBSERVE_SCHEDULE. */
	/*
	 * These problems would prevent a server from starting. OBSERVE_NEEDS finds only missing objects, and
	 * consul/run/start_check.h finds all kinds.
	 */
	struct start_blockers blockers;
	struct unfinished_changes unfinished;
	int64_t format; /* The number on `set` (consul/model/stored_format.h). */
	struct open_access open_access;
	int64_t certificate_days; /* From the stored values (consul/model/tls/lifetime.h). */
	/*
	 * True if the servers have the label app=consul, and the other pods that the plugin creates for the cluster
	 * should get it too (see injector_shares_label). The label exempts a pod from the mesh injector's webhook.
	 */
	bool shares_injector_label;
	struct lineage lineage; /* Includes this observation. Known with OBSERVE_JOURNAL, and after cluster_lock. */
	struct journal_runs runs;               /* This and the next three members are read with OBSERVE_JOURNAL. */
	int64_t lease_renewed_at;
	int64_t recorded_outage_at; /* See journal_last_outage. */
	int64_t recorded_term, recorded_term_at; /* The Raft term that a run last saw, or 0. */
	struct gaps gaps; /* What could not be read. */
	struct token_state token;
	struct diagnostics diagnostics;
	struct inventory inventory; /* Read with OBSERVE_INVENTORY or OBSERVE_HOLDERS. */
	struct proxies proxies;   /* Read with OBSERVE_PROXIES, or by calling applications_read_proxies. */
	bool hides_unready;       /* A check found that the Service of `set` has no DNS names for pods that are not ready. */
	int64_t taken_at;         /* The observation time in seconds, by the API server's clock, or else the local clock. */
};

#define CLUSTER_STATE_INIT { .set = KUBE_STATEFULSET_INIT, .agent = AGENT_SETTINGS_INIT }

/*
 * Returns the connection options, namespace and name that a command printed for the user needs to select this cluster.
 */
struct command_target cluster_state_target(const struct cluster_state *state);

/* Calls stored_format_check for the state. */
int cluster_state_check_format(const struct cluster_state *state, struct err *err) __attribute__((warn_unused_result));

/* Returns why the PVCs could not be listed, for a message. Never returns NULL. */
const char *cluster_state_why_no_claims(const struct cluster_state *state);

/* Returns the server with this pod name, or NULL if there is none. */
const struct server *cluster_state_server_by_name(const struct cluster_state *state, const char *pod_name);

/*
 * Returns the first server that reports itself as the leader, even if the other servers disagree. Returns NULL if there
 * is none.
 */
const struct server *cluster_state_claimed_leader(const struct cluster_state *state);

/* Returns true if the Consul container is running and its pod is not being deleted. */
bool server_is_running(const struct server *server);

/*
 * Use the following four functions to find a server in Consul's member and peer lists. Comparing pod addresses is not
 * enough: a server may advertise another address, such as its node's address, and a client agent may have that address
 * too.
 */

/*
 * Returns the address that the server advertises, without a port. If the server does not report its address, returns
 * the address that its pod is configured to advertise. Returns NULL if there is no address.
 */
const char *server_address(const struct server *server);

/*
 * Returns true if address, with or without a port, is the address that the server advertises. If the server does not
 * report its address, the addresses of its pod and its node are compared instead.
 */
bool server_has_address(const struct server *server, const char *address);

/*
 * Returns the server's entry in the member list of `view`, or NULL. The entry must have the server's current address,
 * and its node ID if both IDs are known, so an entry that a previous pod left at another address does not match.
 */
const struct member *server_member_in(const struct agent_view *view, const struct server *server);

/* Returns the node ID that the server reports, or NULL if it is unknown. */
const char *server_node_id(const struct server *server);

/*
 * Returns the server's entry in the Raft peer list of `view`, or NULL. Peers are matched by node ID, or by address if
 * an ID is unknown.
 */
const struct peer *server_peer_in(const struct agent_view *view, const struct server *server);

/*
 * Returns true if the member list of the server `viewer` shows `server` as alive. The function does not check whether
 * the container of `server` is running.
 */
bool server_sees_alive(const struct server *viewer, const struct server *server);

/* Returns the PVC with this name, or NULL if there is none. name may be NULL. */
const struct kube_claim *cluster_state_claim_by_name(const struct cluster_state *state, const char *name);

/* Returns true if the Raft peer list of `view` contains this server, matched by ID, address or name. */
bool cluster_state_is_peer(const struct agent_view *view, const struct server *server);

/* Returns the StatefulSet to which the server's pod belongs, which is either state->set or one of state->others. */
const struct kube_statefulset *cluster_state_set_of(const struct cluster_state *state, const struct server *server);

/*
 * Returns the StatefulSet to which a pod with this name would belong, whether or not the pod exists. Returns NULL if
 * the name matches no StatefulSet of the cluster.
 */
const struct kube_statefulset *cluster_state_set_of_name(const struct cluster_state *state, const char *pod_name);

/* Returns the number of servers in all StatefulSets, assuming that state->set has the given number of replicas. */
int64_t cluster_state_size_with(const struct cluster_state *state, int64_t replicas);

/* Returns the current number of replicas of all StatefulSets together. */
int64_t cluster_state_size(const struct cluster_state *state);

/*
 * Returns the ordinal of the pod that a PVC belongs to, such as 2 for "data-consul-2". Returns -1 if the name matches
 * no PVC template of state->set.
 */
int64_t cluster_state_claim_ordinal(const struct cluster_state *state, const char *claim_name);

/*
 * Returns the name of the pod that a PVC belongs to, such as "consul-2" for "data-consul-2". The result points into
 * claim_name. Returns NULL if the name matches no PVC template of the cluster's StatefulSets.
 */
const char *cluster_state_claim_pod(const struct cluster_state *state, const char *claim_name);

/*
 * Adds to ret_pods the names of the pods whose StatefulSet is scaled to 0 but whose PVCs still exist, are not being
 * deleted, and are not left from a lost cluster.
 */
void cluster_state_asleep(const struct cluster_state *state, struct strv *ret_pods);

/*
 * Returns true if the server is within the replica count of its StatefulSet. Also returns true for a pod that is not
 * named SET-N.
 */
bool cluster_state_wants(const struct cluster_state *state, const struct server *server);

/*
 * Returns true if a pod with this name is within the replica count of its StatefulSet. Returns false if the name
 * matches no StatefulSet of the cluster.
 */
bool cluster_state_wants_name(const struct cluster_state *state, const char *pod_name);

/* Returns true if the ordinal is within the replica count of state->set. Returns false for -1. */
bool cluster_state_wants_ordinal(const struct cluster_state *state, int64_t ordinal);

/* Returns true if state->set would have a pod with this ordinal at the given number of replicas. */
bool cluster_state_would_want(const struct cluster_state *state, int64_t ordinal, int64_t replicas);

/* Returns true if the server's pod exists and does not have the StatefulSet's latest revision. */
bool cluster_state_has_old_pod(const struct cluster_state *state, const struct server *server);

/*
 * Returns true if the StatefulSet's rolling update partition excludes the server from updates. Even a recreated pod
 * then gets the old template. Always returns false for the servers of state->others.
 */
bool cluster_state_is_held(const struct cluster_state *state, const struct server *server);

/*
 * Returns true if the StatefulSet's rolling update partition keeps a server in state->set on an old revision. Also
 * returns true if an unfinished `restart` has temporarily overridden that partition with the OnDelete strategy.
 */
bool cluster_state_has_held_update(const struct cluster_state *state);

/* Returns true if Kubernetes itself is replacing the pods of state->set in a rolling update. */
bool cluster_state_is_rolling(const struct cluster_state *state);

void cluster_state_server_release(struct server *server);
void producers_release(struct producers *producers);
void expect_release(struct expect_state *state);
void cluster_state_release(struct cluster_state *state);

#endif
