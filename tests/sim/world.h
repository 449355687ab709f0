/*
 * The simulated cluster as a world (consul/run/ops.h), with the faults between the tool and the cluster: calls fail,
 * answers are lost, and the tool is killed.
 */
#ifndef SIM_WORLD_H
#define SIM_WORLD_H

#include "consul/run/reconcile.h"
#include "journal.h"
#include "model.h"
#include "rules.h"

/* A story adds what it knows to each observation, and to each start check. */
struct sim_amendment {
	void *context;
	void (*observe)(void *context, struct cluster_state *state);
	void (*check_start)(void *context, struct cluster_state *state);
};

struct sim_world {
	struct model *model;
	struct rules *rules;
	bool killed;          /* every call of this run is refused */
	bool may_kill;
	bool has_acls;        /* some servers refuse the token */
	bool hides_claims;    /* they cannot be listed */
	int64_t min_sleep_ms; /* the tool observes less often than it asks to, which saves CPU time */
	struct sim_journal *journal; /* NULL: the cluster has none */
	struct sim_amendment amend;
	int64_t calls;
	int writes;           /* that have had their effect in this run */
	int last_write;       /* the tool is killed after this write; 0: it is not */
	int64_t idle_calls;   /* in a row that took no time */
	bool kept;            /* the Lease was renewed since the last observation or change */
	struct forecast *forecast; /* of the steps; NULL: there is none */
};

void sim_world(struct sim_world *sim, struct model *model, struct rules *rules, struct cluster_ops *ret_world);

/*
 * The steps that a dry run shows. Without faults the tool must then do the same. (Except for leftovers: Consul may
 * remove them itself.)
 */
struct forecast {
	struct steps steps;
	size_t next;
	int peers;            /* in Raft at that time */
	bool min_quorum_open; /* it could not be read: the dry run says that it may be changed */
	bool down[ORDINALS]; /* the container did not run then: Kubernetes restarts it at any time */
};

/* Makes one from an observation; false: the plan does not end in done. */
bool forecast_make(struct sim_world *sim, const struct cluster_ops *world, const struct goal *goal, struct forecast *ret);
void forecast_check(struct sim_world *sim, const struct step *step);
void forecast_end(struct sim_world *sim);

/* Adds why containers have exited, as OBSERVE_LOGS does. */
void sim_read_exits(const struct model *model, struct cluster_state *state);

/* Events of act, for the trace. */
void sim_tell(void *context, const struct reconcile_event *event);

#endif
