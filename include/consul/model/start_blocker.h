/*
 * consul/model/start_blocker.h - what would keep a server from starting again, or a new one from starting. Plain data.
 *
 * consul/startcheck/startcheck.h finds them; the planner refuses by them (rule 8), and `health` reports missing objects.
 */
#ifndef CONSUL_MODEL_START_BLOCKER_H
#define CONSUL_MODEL_START_BLOCKER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "util/str.h"

enum start_blocker_kind {
	BLOCKER_CONTAINER,  /* no container starts, not even in a pod that exists */
	BLOCKER_POD,        /* no new pod starts */
	BLOCKER_SERVER,     /* the next pod of one server does not start */
	BLOCKER_GROWTH,     /* there is no room for more than some servers */
	BLOCKER_EMPTY,      /* a server that starts without data cannot join */
	BLOCKER_VOLUME,     /* a server whose claim is deleted gets no new volume that fits */
	BLOCKER_NETWORK,    /* NetworkPolicies deny the connections of a server that starts */
};

/* Owns its strings. */
struct start_blocker {
	enum start_blocker_kind kind;
	char *server;      /* BLOCKER_SERVER: its pod */
	int64_t room;      /* BLOCKER_GROWTH: the most replicas that fit */
	char *object;      /* "secret/consul-gossip", if the blocker is that it does not exist; else NULL */
	bool is_of_volume; /* BLOCKER_SERVER: with a new volume another node could run it */
	bool is_transient; /* no reason to refuse: an autoscaler may add a node, or the policies may not matter */
	char *text;        /* "secret/consul-gossip does not exist" */
	char *hint;        /* what to do */
};

/* The result of a check: what it has found, and what it could not check. The user is shown both. */
struct start_blockers {
	struct start_blocker *items;
	size_t count;
	struct strv not_allowed; /* what could not be checked for lack of a permission: "list nodes" */
	struct strv failed;      /* the same for other reasons: the errors */
	bool is_key_unchecked;   /* the gossip key in the Secret could not be compared with those in use */
};

/* Adds a blocker with this text; the caller sets the rest. Valid until the next one is added. */
struct start_blocker *start_blockers_add(struct start_blockers *blockers, enum start_blocker_kind kind, const char *format,
					 ...) __attribute__((format(printf, 3, 4)));

/* Adds what could not be checked, as lines for the user. more: another check of the same pods, or NULL. */
void start_blockers_unchecked(const struct start_blockers *blockers, const struct start_blockers *more, struct strv *lines);

void start_blockers_release(struct start_blockers *blockers);

#endif
