/*
 * consul/observe/cluster.h - the handle for the Consul cluster that a command works on. Every command uses this handle
 * to find and observe the servers. The handle stores the ACL token and the Lease. It also provides the options, such as
 * the namespace, for commands that the plugin suggests to the user. The module does not use the terminal.
 * cmd/common/connect.h creates the handle from the user's options.
 *
 * After the servers have been found, the handle always refers to their StatefulSet.
 *
 * A command must hold the Lease "SET-kubectl-consul" (kube/objects/lease.h) to change a cluster. SET is the name of the
 * StatefulSet. The Lease is renewed whenever the event loop runs, which includes every wait and transfer. The Lease can
 * still be lost, so call cluster_check_lease before each write.
 */
#ifndef CONSUL_OBSERVE_CLUSTER_H
#define CONSUL_OBSERVE_CLUSTER_H

#include <stdint.h>

#include "consul/agent/access.h"
#include "consul/model/cluster_state.h"
#include "consul/model/journal/journal.h"
#include "consul/observe/observe.h"
#include "kube/config/printed_command.h"
#include "kube/objects/lease.h"
#include "kube/rest/client.h"

/* A server that has not responded after this time counts as down. */
#define CLUSTER_OBSERVE_MS ((int64_t)15 * 1000)

/* This is the value of cluster.idle_ms unless the user has specified a timeout. */
#define CLUSTER_IDLE_MS ((int64_t)5 * 60 * 1000)

struct consul_cluster {
	struct kube_client *client; /* Borrowed. */
	const char *namespace_name; /* Borrowed. */
	char *name;                 /* The StatefulSet's name, or NULL if it was not specified and not found yet. */
	enum kube_workload workload; /* The kind of workload that `name` referred to in the last observation. */
	struct access access;       /* Shared by the whole command, so that the token is read only once. */
	struct kube_lease *lease;   /* NULL if the cluster is not locked. */
	struct store *store;        /* See cluster_store. */
	int64_t deadline_ms;        /* The monotonic deadline of the current activity, which limits all waits. 0 for none. */
	/* How long a transfer or a wait in deploy may go without progress. 0 for no limit. */
	int64_t idle_ms;
	bool is_polling;            /* Whether the command repeats its observation, and can give up on a stuck request. */
	bool will_change;           /* Whether the command changes the cluster, or is a dry run. See cluster_check_format. */
	bool judges_clients;        /* Whether the state of the clients affects the command's exit code. */
	bool is_changing;           /* Whether the command has attempted a change through struct cluster_ops. */
	bool is_watch_forbidden;    /* Whether the API server has denied a watch of a pod (consul/observe/pod_wait.h). */
	bool records_damage;        /* Whether observations record damage. Never set in a dry run or a read-only command. */
	int64_t logs_clean_ms;      /* When the servers' logs last showed no damage (monotonic), or 0. */
	bool adds_servers;          /* Whether the command scales the cluster, and therefore may add servers. */
	/*
	 * Whether a voter failed to store Raft entries in the last observation made through struct cluster_ops. If so,
	 * the next observation includes the deep checks. deploy also sets this flag before it replaces servers whose
	 * write-ahead log rejects all entries.
	 */
	bool has_failing_store;
	/*
	 * Copies of the files in which the agents store their services and checks (consul/run/registration_files.h), or
	 * NULL. The copies can contain ACL tokens.
	 */
	cJSON *registrations;
	/* Every write of the Lease also writes the journal, so a run that is killed leaves what it has observed. */
	struct {
		struct journal_run run; /* The caller describes the run before cluster_lock. */
		struct lineage lineage;
		cJSON *past;       /* The summary from history_save while the Lease is held, or NULL. */
		char *surplus;     /* The new argument of journal_write_surplus while the Lease is held, or NULL. */
		bool is_open;      /* Each observation updates `lineage`. */
		bool has_locked;   /* The run has held the Lease. */
		bool has_observed; /* `lineage` is newer than the one that the run has read. */
		bool is_paused;    /* The run has stopped so that the user can update the clients. */
	} journal;
};

/*
 * Returns a new handle, without sending any request. name may be NULL. The transport (tunnel or exec) and the user's
 * token are copied from `like`, which may also be NULL.
 */
struct consul_cluster cluster_make(struct kube_client *client, const char *namespace_name, const char *name,
				   const struct access *like);

/* Returns a handle for another cluster, with the transport, the user's token and the time limits of `like`. */
struct consul_cluster cluster_make_like(const struct consul_cluster *like, const char *namespace_name, const char *name);

/* Releases the Lease, and then frees the handle's contents. */
void cluster_release(struct consul_cluster *cluster);

/* Returns the name of the StatefulSet, or the default name if it is not known yet. The string is borrowed. */
const char *cluster_name(const struct consul_cluster *cluster);

/* Returns the connection options, namespace and StatefulSet name that select this cluster in printed commands. */
struct command_target cluster_target(const struct consul_cluster *cluster);

/*
 * Returns the kube_deadline for a request, within the cluster's deadline. While the command holds the Lease or polls,
 * it needs current data, so REQUEST_VERDICT counts as REQUEST_LEASED.
 */
int64_t cluster_deadline(const struct consul_cluster *cluster, enum request_class request);

/* Returns the end of a wait of `milliseconds` from now, or the cluster's deadline if that is earlier. */
int64_t cluster_wait_end(const struct consul_cluster *cluster, int64_t milliseconds);

/* Returns the user's --timeout, or default_ms if the user has not specified one. */
int64_t cluster_timeout_ms(const struct consul_cluster *cluster, int64_t default_ms);

/* Returns the deadline for work that starts now and may take cluster_timeout_ms. */
int64_t cluster_timeout_end(const struct consul_cluster *cluster, int64_t default_ms);

/*
 * Sleeps, and renews the Lease in the meantime. If the user's Kubernetes credentials have expired, also waits until the
 * user has logged in again (see kube_client_sleep). Fails only when interrupted.
 */
int cluster_sleep(const struct consul_cluster *cluster, int64_t milliseconds, struct err *err)
	__attribute__((warn_unused_result));

/* ------------------------------------------------------------------------------------------- observing */

/*
 * Observes the cluster (consul/observe/observe.h) within timeout_ms. `wants` is a combination of enum observe_wants.
 * An explicit --timeout extends that time for the Kubernetes API, unless the command holds the Lease or polls. It does not
 * extend the time for the servers. Follow-up requests that need the servers' responses have their own deadlines.
 *
 * Fails with ERR_TIMEOUT if the overall deadline in `cluster` ends the queries early, because a missing response would
 * then not mean that a server is down. ret_state must be initialized with CLUSTER_STATE_INIT, and the caller releases
 * it even after a failure.
 */
int cluster_observe(struct consul_cluster *cluster, unsigned wants, int64_t timeout_ms, struct cluster_state *ret_state,
		    struct err *err) __attribute__((warn_unused_result));

/*
 * Returns the store for investigating the state that was observed last, and sets its deadline. The store is borrowed
 * until the next observation. After OBSERVE_FOR_HEALTH, it has what that observation has read, and otherwise it is new.
 */
struct store *cluster_store(struct consul_cluster *cluster, int64_t deadline_ms) __attribute__((returns_nonnull));

/*
 * Investigates a state that was read with OBSERVE_DIAGNOSTICS and shows a problem. Adds the data described in
 * consul/observe/diagnostics/investigation.h, and the resource usage in the containers. Starts processes in the
 * containers. Fails only when interrupted.
 */
int cluster_investigate(struct consul_cluster *cluster, struct cluster_state *state, struct err *err)
	__attribute__((warn_unused_result));

/* Selects the additional checks that could explain a problem with clients. */
struct client_questions {
	struct strv addresses; /* Find the pods that have these addresses. */
	struct strv machines;  /* Test whether a server can connect to these machines. */
	bool workloads;        /* Find why workloads are not ready, and whether the webhook rejects pods. */
	bool instances;        /* Count the dead service instances. */
	bool checks;           /* Find the services that have no healthy instance, and count the instances if there are any. */
};

/*
 * Runs the selected checks, and adds the results to a state that was read with OBSERVE_DIAGNOSTICS. Fails only when
 * interrupted.
 */
int cluster_investigate_clients(struct consul_cluster *cluster, const struct client_questions *questions,
				struct cluster_state *state, struct err *err) __attribute__((warn_unused_result));

/* Reads the current StatefulSet, Deployment or DaemonSet that runs the servers in state. The caller owns *ret_json. */
int cluster_read_workload(const struct consul_cluster *cluster, const struct cluster_state *state, int64_t deadline_ms,
			  cJSON **ret_json, struct err *err) __attribute__((warn_unused_result));

/*
 * If will_change is set, fails if the StatefulSet or the record has a format that this plugin does not know
 * (consul/model/stored_format.h). Every observation checks the StatefulSet, so only a command that can write without
 * observing the servers needs this function. A record that the user has no permission to read is not checked.
 */
int cluster_check_format(const struct consul_cluster *cluster, struct err *err) __attribute__((warn_unused_result));

/* Holds one cluster and its result for cluster_observe_all. */
struct cluster_observation {
	struct consul_cluster *cluster;
	struct cluster_state *state;
	struct err err; /* Why the observation failed. The caller owns the error. */
};

/*
 * Works like cluster_observe for several clusters that share one Kubernetes client. All servers are queried in
 * parallel.
 */
void cluster_observe_all(struct cluster_observation *observations, size_t count, unsigned wants, int64_t timeout_ms);

/* --------------------------------------------------------------------------------------------- locking */

/* Returns the name of the Lease, "SET-kubectl-consul". The caller frees the string. */
char *cluster_lease_name(const struct consul_cluster *cluster) __attribute__((warn_unused_result));

/*
 * Acquires the Lease with kube_lease_take, unless the handle already has it. Other users see the text in holder, such
 * as "alice@workstation (pid 1234, scale 5)". Call cluster_unlock even after a failure, because the request may have
 * succeeded although its response was lost.
 */
int cluster_lock(struct consul_cluster *cluster, const char *holder, int64_t deadline_ms, kube_lease_waiting *waiting,
		 void *context, struct err *err) __attribute__((warn_unused_result));

/*
 * Returns -1 if the Lease was lost (kube_lease_keep). Returns 0 if the Lease is still held, or if the cluster is not
 * locked.
 */
int cluster_check_lease(const struct consul_cluster *cluster, struct err *err) __attribute__((warn_unused_result));

/*
 * Releases the Lease, if it is held. This also works after Ctrl-C, so that the next command does not have to wait.
 * Blocks for at most 3 s.
 */
void cluster_unlock(struct consul_cluster *cluster);

/* Reads who holds the Lease, or NULL, into *ret_holder. Fails if the Lease cannot be read. */
int cluster_peek_lease(const struct consul_cluster *cluster, enum request_class request, char **ret_holder, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Reads who holds the Lease, for display. *ret_holder is NULL if the Lease is not held, or if it cannot be read within
 * 3 s. Fails only when interrupted.
 */
int cluster_lease_holder(const struct consul_cluster *cluster, char **ret_holder, struct err *err)
	__attribute__((warn_unused_result));

/* --------------------------------------------------------------------------------------------- journal */

/* Opens the journal for a run that creates the cluster without the Lease. The run gets an entry if it sees a leader. */
void cluster_open_journal(struct consul_cluster *cluster);

/* Writes the run's entry now, instead of with the next renewal. The Lease must be held. */
int cluster_write_journal(struct consul_cluster *cluster, struct err *err) __attribute__((warn_unused_result));

/*
 * Records that the data in the last observation replaces any lost data (lineage_accept), and ends an unfinished restore.
 * The Lease must be held.
 */
int cluster_accept_data(struct consul_cluster *cluster, struct err *err) __attribute__((warn_unused_result));

/*
 * Releases the Lease, and records the run's result if it has an entry. `failure` is ERR_NONE after a success. Like
 * cluster_unlock, it works after Ctrl-C, and ignores errors.
 */
void cluster_close_journal(struct consul_cluster *cluster, enum err_kind failure);

#endif
