/*
 * consul/observe/cluster.h - the Consul cluster that a run works on. Every command goes through it: it finds the servers,
 * observes them, keeps their ACL token, holds their Lease, and says how a printed command reaches them. It knows no
 * terminal; cmd/common/connect.h makes it from the user's options.
 *
 * Once the servers are found, the cluster stays with their StatefulSet.
 *
 * Only one run changes a cluster at a time: the one that holds the Lease "SET-kubectl-consul" (kube/objects/lease.h). It is
 * renewed whenever the event loop runs, so during every wait and transfer. Call cluster_check_lease before each write all
 * the same.
 */
#ifndef CONSUL_OBSERVE_CLUSTER_H
#define CONSUL_OBSERVE_CLUSTER_H

#include <stdint.h>

#include "consul/agent/access.h"
#include "consul/model/cluster_state.h"
#include "consul/observe/observe.h"
#include "kube/config/printed_command.h"
#include "kube/objects/lease.h"
#include "kube/rest/client.h"

/* One observation, unless the caller has a reason for another time. */
#define CLUSTER_OBSERVE_MS ((int64_t)15 * 1000)

/* cluster.idle_ms, unless the user has given a time. */
#define CLUSTER_IDLE_MS ((int64_t)5 * 60 * 1000)

struct consul_cluster {
	struct kube_client *client; /* borrowed */
	const char *namespace_name; /* the same */
	char *name;                 /* of the StatefulSet; NULL: the user named none, and it was not found yet */
	struct access access;       /* one for the whole run, so that a token is read once */
	struct kube_lease *lease;   /* NULL: not locked */
	int64_t deadline_ms;        /* of what the run does now, monotonic: nothing here waits longer; 0: none */
	int64_t idle_ms;            /* a transfer of data goes on until it has stood still that long; 0: until its deadline */
	bool is_changing;           /* the run has begun to stop or add servers */
	bool adds_servers;          /* the run's goal is a number of servers, which may be higher than the present one */
	bool has_failing_store;     /* in the run's last observation a voter stored nothing */
	cJSON *registrations;       /* secret; the copies of consul/run/registration_files.h; NULL: none */
};

/* name may be NULL. Of like, which may be NULL, the way and the user's token count. Sends nothing. */
struct consul_cluster cluster_make(struct kube_client *client, const char *namespace_name, const char *name,
				   const struct access *like);

/* Gives the Lease back first. */
void cluster_release(struct consul_cluster *cluster);

/* The name of the StatefulSet, or the default while it is not known. Borrowed. */
const char *cluster_name(const struct consul_cluster *cluster);

/* For commands that the user is to run next. */
struct command_target cluster_target(const struct consul_cluster *cluster);

/* The time that many milliseconds from now, or the cluster's deadline if that is earlier. */
int64_t cluster_deadline(const struct consul_cluster *cluster, int64_t milliseconds);

/* Waits, also for a login (kube_client_sleep), and renews the Lease meanwhile. Fails only when interrupted. */
int cluster_sleep(const struct consul_cluster *cluster, int64_t milliseconds, struct err *err)
	__attribute__((warn_unused_result));

/* ------------------------------------------------------------------------------------------- observing */

/*
 * observe (consul/observe/observe.h) within timeout_ms. wants: of enum observe_wants. What depends on the servers' answers gets
 * some seconds more, since a silent server may use up that time. ERR_TIMEOUT if the cluster's deadline cuts the questions
 * short: that says nothing about the servers. The caller releases ret_state (CLUSTER_STATE_INIT) in either case.
 */
int cluster_observe(struct consul_cluster *cluster, unsigned wants, int64_t timeout_ms, struct cluster_state *ret_state,
		    struct err *err) __attribute__((warn_unused_result));

/*
 * For a state with OBSERVE_DIAGNOSTICS in which something is wrong: adds consul/observe/investigation.h, and the room in the
 * containers. Starts processes there. Fails only when interrupted.
 */
int cluster_investigate(struct consul_cluster *cluster, struct cluster_state *state, struct err *err)
	__attribute__((warn_unused_result));

/* What would tell more about a fault of clients. */
struct client_questions {
	struct strv addresses; /* which pods have them */
	struct strv machines;  /* whether a server can connect to these machines */
	bool workloads;        /* why workloads are not ready, and whether the webhook rejects pods */
	bool instances;        /* how many service instances are dead */
	bool checks;           /* which services have no healthy instance */
};

/* Adds the answers to such a state. Fails only when interrupted. */
int cluster_investigate_clients(struct consul_cluster *cluster, const struct client_questions *questions,
				struct cluster_state *state, struct err *err) __attribute__((warn_unused_result));

/* The object of the state's StatefulSet, Deployment or DaemonSet, as it is now; owned by the caller. */
int cluster_read_workload(const struct consul_cluster *cluster, const struct cluster_state *state, int64_t deadline_ms,
			  cJSON **ret_json, struct err *err) __attribute__((warn_unused_result));

/* One of several clusters. */
struct cluster_observation {
	struct consul_cluster *cluster;
	struct cluster_state *state;
	struct err err; /* why there is none; owned by the caller */
};

/* The same for clusters of one client, whose servers are all asked at the same time. */
void cluster_observe_all(struct cluster_observation *observations, size_t count, unsigned wants, int64_t timeout_ms);

/* --------------------------------------------------------------------------------------------- locking */

/* "SET-kubectl-consul". New string. */
char *cluster_lease_name(const struct consul_cluster *cluster) __attribute__((warn_unused_result));

/*
 * kube_lease_take, unless the cluster has the Lease already. Other users see holder: "alice@workstation (pid 1234, scale 5)".
 * After a failure, too, call cluster_unlock: a lost answer may have been a success.
 */
int cluster_lock(struct consul_cluster *cluster, const char *holder, int64_t deadline_ms, kube_lease_waiting *waiting,
		 void *context, struct err *err) __attribute__((warn_unused_result));

/* -1: the Lease is lost (kube_lease_keep). 0 also if the cluster is not locked. */
int cluster_check_lease(const struct consul_cluster *cluster, struct err *err) __attribute__((warn_unused_result));

/* Gives the Lease back, if any; also after Ctrl-C, so that the next run need not wait. Blocks for 3 s at most. */
void cluster_unlock(struct consul_cluster *cluster);

/* Who holds the Lease, to show it; NULL: no user does, or it cannot be read in 3 s. Fails only when interrupted. */
int cluster_lease_holder(const struct consul_cluster *cluster, char **ret_holder, struct err *err)
	__attribute__((warn_unused_result));

#endif
