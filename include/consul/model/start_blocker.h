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

enum obstacle_kind {
	OBSTACLE_CONTAINER, /* no container starts, not even in a pod that exists */
	OBSTACLE_POD,       /* no new pod starts */
	OBSTACLE_SERVER,    /* the next pod of one server does not start */
	OBSTACLE_GROWTH,    /* there is no room for more than some servers */
};

/* Owns its strings. */
struct obstacle {
	enum obstacle_kind kind;
	char *server;   /* OBSTACLE_SERVER: its pod */
	int64_t room;   /* OBSTACLE_GROWTH: the most replicas that fit */
	char *object;   /* "secret/consul-gossip", if the obstacle is that it does not exist; else NULL */
	bool is_of_volume; /* OBSTACLE_SERVER: with a new volume another node could run it */
	bool may_pass;  /* an autoscaler may add a node: no reason to refuse */
	char *text;     /* "secret/consul-gossip does not exist" */
	char *hint;     /* what to do */
};

struct obstacles {
	struct obstacle *items;
	size_t count;
	struct strv not_allowed; /* what could not be checked for lack of a permission: "list nodes" */
	struct strv failed;      /* the same for other reasons: the errors */
};

/* Adds an obstacle with this text; the caller sets the rest. Valid until the next one is added. */
struct obstacle *obstacles_add(struct obstacles *obstacles, enum obstacle_kind kind, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

void obstacles_release(struct obstacles *obstacles);

#endif
