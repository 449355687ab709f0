/*
 * What story.c and the stories of single commands share.
 */
#ifndef SIM_STORY_STATE_H
#define SIM_STORY_STATE_H

#include "rules.h"
#include "story.h"
#include "util/str.h"
#include "world.h"

struct story {
	struct model model;
	struct rules rules;
	struct sim_world sim;
	struct cluster_ops world;
	struct totals *totals;
	struct strv names; /* of the servers to reap */
	int64_t deadline_ms; /* of the run */
	int victim;        /* of a drill; -1: whoever leads */
	struct deploy_story *deploy;
	bool keeps_volumes; /* no further volume is lost during a recovery */
	bool has_damage;   /* no further Raft log is damaged */
	int delays;        /* of a recovery, by a rolling update */
};

/* How a goal is pursued. */
struct pursuit {
	/* One run of the tool, between story_begin_run and story_end_run. */
	int (*run)(struct story *story, const struct goal *goal, struct err *err);

	/* Whether the truth justifies this refusal or timeout. */
	bool (*is_right)(const struct story *story, const struct err *err);
};

/* Those of scale, reap and rollout. */
extern const struct pursuit story_act;

/* Those of `recover` and `failover`, which take no goal. */
extern const struct pursuit story_recovering, story_drilling;

/* Runs the tool, with faults, until the goal is reached or rightly refused. */
void story_pursue(struct story *story, const struct goal *goal, const struct pursuit *pursuit);

void story_begin_run(struct story *story);
void story_end_run(struct story *story, int status, const struct err *err);

/* act, and what must be so when it says that it is done; within a run. */
int story_run_act(struct story *story, const struct goal *goal, reconcile_notify *notify, void *context, struct err *err);

bool story_is_calm(const struct story *story); /* the last fault has no effect any more */

/* Another template, brought to all servers; or a bad one, and back. */
void story_rollout(struct story *story);

/* New volumes for some servers, of which one may be damaged, or for all: `replace`. */
void story_replace(struct story *story);

/* Some write-ahead logs, or all, have met a full volume; now there is room. */
void story_sealed(struct story *story);

/* Some Raft logs are damaged. Other changes are tried, and then the replacement. No goal may follow. */
void story_damage(struct story *story);

/* `deploy` with other values, on a cluster of model_init_deployed. No goal may follow. */
void story_deploy(struct story *story);

/* deploy waits while Kubernetes replaces the pods of a bad template, or for servers that start apart. No goal may follow. */
void story_unblock(struct story *story);

/* A disaster, and the recovery from it. */
void story_recover(struct story *story);

/* An operator's year (year.h), on a cluster of model_init_deployed. No goal may follow. */
void story_year(struct story *story);

/* A year without rotations, in which no server needs a token to become ready. The seeds of tests/sim/rare use it. */
void story_plain_year(struct story *story);

/* All servers and all tokens are replaced between a snapshot and its restore, and no data is lost. */
void story_renewal(struct story *story);

/* Only the rotations of a year, on the stand-in for HashiCorp's chart in keys.h. */
void story_chart(struct story *story);

/* One row of the matrix of unfinished changes, on so many servers. */
void story_matrix(struct story *story);
int story_matrix_servers(uint64_t seed);

/* Faults, and then an operator who does what `health` recommends. No goal may follow. */
void story_operator(struct story *story);

/* A user scales down with kubectl, and may wait for up to so many seconds. */
void story_scale_down_bare(struct story *story, int seconds);

/* A drill. */
void story_drill(struct story *story);

#endif
