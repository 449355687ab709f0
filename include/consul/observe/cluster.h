/*
 * consul/observe/cluster.h - the Consul cluster that a run works on. Every command goes through it: it finds the servers, observes
 * them, keeps their ACL token, holds their Lease, and says how a printed command reaches them. It knows no terminal;
 * cmd/common/connect.h makes it from the user's options.
 *
 * Once the servers are found, the handle stays with their StatefulSet.
 *
 * Only one run changes a cluster at a time: the one that holds the Lease "SET-kubectl-consul" (kube/objects/lease.h). It is
 * renewed whenever the event loop runs, so during every wait and transfer. Call handle_check_lock before each write all the same.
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
#define HANDLE_OBSERVE_MS ((int64_t)15 * 1000)

/* handle.idle_ms, unless the user has given a time. */
#define HANDLE_IDLE_MS ((int64_t)5 * 60 * 1000)

struct handle {
	struct kube_client *client; /* borrowed */
	const char *namespace_name; /* the same */
	char *name;                 /* of the StatefulSet; NULL: the user named none, and it was not found yet */
	struct access access;       /* one for the whole run, so that a token is read once */
	struct kube_lease *lease;   /* NULL: not locked */
	int64_t deadline_ms;        /* of what the run does now, monotonic: nothing here waits longer; 0: none */
	int64_t idle_ms;            /* a transfer of data goes on until it has stood still that long; 0: until its deadline */
	bool is_changing;           /* the run has begun to stop or add servers */
};

/* name may be NULL. Of like, which may be NULL, the way and the user's token count. Sends nothing. */
struct handle handle_make(struct kube_client *client, const char *namespace_name, const char *name,
                          const struct access *like);

/* Gives the Lease back first. */
void handle_release(struct handle *handle);

/* The name of the StatefulSet, or the default while it is not known. Borrowed. */
const char *handle_name(const struct handle *handle);

/* For commands that the user is to run next. */
struct where handle_where(const struct handle *handle);

/* The time that many milliseconds from now, or the handle's deadline if that is earlier. */
int64_t handle_in_ms(const struct handle *handle, int64_t milliseconds);

/* Waits, also for a login (kube_client_sleep), and renews the Lease meanwhile. Fails only when interrupted. */
int handle_sleep(const struct handle *handle, int64_t milliseconds, struct err *err) __attribute__((warn_unused_result));

/* ------------------------------------------------------------------------------------------- observing */

/*
 * observe (consul/observe/observe.h) within patience_ms. wants: of enum observe_wants. What depends on the servers' answers gets
 * some seconds more, since a silent server may use up that time. ERR_TIMEOUT if the handle's deadline cuts the questions
 * short: that says nothing about the servers. The caller releases ret_snapshot (SNAPSHOT_INIT) in either case.
 */
int handle_observe(struct handle *handle, unsigned wants, int64_t patience_ms, struct snapshot *ret_snapshot,
                   struct err *err) __attribute__((warn_unused_result));

/* Adds OBSERVE_DEEP to a snapshot with OBSERVE_SIGNALS, unless it has that already. Fails only when interrupted. */
int handle_deepen(struct handle *handle, struct snapshot *snapshot, struct err *err) __attribute__((warn_unused_result));

/* One of several clusters. */
struct handle_observation {
	struct handle *handle;
	struct snapshot *snapshot;
	struct err err; /* why there is none; owned by the caller */
};

/* The same for clusters of one client, whose servers are all asked at the same time. */
void handle_observe_all(struct handle_observation *observations, size_t count, unsigned wants, int64_t patience_ms);

/* --------------------------------------------------------------------------------------------- locking */

/* "SET-kubectl-consul". New string. */
char *handle_lease_name(const struct handle *handle) __attribute__((warn_unused_result));

/*
 * kube_lease_take, unless the handle has the Lease already. Other users see holder: "alice@workstation (pid 1234, scale 5)".
 * After a failure, too, call handle_unlock: a lost answer may have been a success.
 */
int handle_lock(struct handle *handle, const char *holder, int64_t deadline_ms, kube_lease_waiting *waiting,
                void *context, struct err *err) __attribute__((warn_unused_result));

/* -1: the Lease is lost (kube_lease_keep). 0 also if the handle is not locked. */
int handle_check_lock(const struct handle *handle, struct err *err) __attribute__((warn_unused_result));

/* Gives the Lease back, if any; also after Ctrl-C, so that the next run need not wait. Blocks for 3 s at most. */
void handle_unlock(struct handle *handle);

/* Who holds the Lease, to show it; NULL: no user does, or it cannot be read in 3 s. Fails only when interrupted. */
int handle_holder(const struct handle *handle, char **ret_holder, struct err *err) __attribute__((warn_unused_result));

#endif
