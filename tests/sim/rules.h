/*
 * The rules that must hold, checked against the truth: after every tick, and at each order of the tool. They know only
 * the model, not what plan and assess conclude.
 *
 * An order is judged by the tool's last observation: what happened since is not its fault. A server that did not answer
 * then counts as dead.
 */
#ifndef SIM_RULES_H
#define SIM_RULES_H

#include "model.h"

#define SHAKEN_MS SECONDS(45) /* a fault may show for so long */

/* The truth during the last observation. */
struct seen_server {
	bool pod_exists, pod_deleting, pod_running;
	bool pod_stuck;           /* it will not run: no image, or it has crashed again and again */
	bool outdated;            /* of an old template, or on a claim that shall go */
	int uid;
	int restarts;
	int64_t running_ms;       /* of the container */
	bool claim_exists, claim_deleting;
	int64_t claim_used_at;
	int claim_uid;
	bool asked;               /* and answered */
	bool half;                /* but not everything */
	bool is_leader;
	bool sealed;
	bool stores;              /* at the end of the observation */
	uint64_t last, commit;    /* indexes, as it told */
	int id;
	int leader_ip, ip;
	int cluster;
	struct raft_config config; /* as it has learnt */

	/* also if it was not asked */
	int pod_ip;
	bool has_data;            /* raft's, on its claim; can be read */
	bool other_cluster;       /* of the one that it has bootstrapped, or of a lost one */
	struct raft_log log;
	bool peers_waiting;
	enum status members[ORDINALS]; /* of those at their present addresses */
	enum status listed[ORDINALS];  /* at whatever address */
};

struct seen {
	bool any;
	int replicas;
	bool observed;            /* the controller has seen the last change */
	bool claims_listed;
	int64_t barred_until;
	bool on_delete;
	struct seen_server servers[ORDINALS];
	int ids[ORDINALS];        /* on the disks */
	struct raft_config committed;
	int min_quorum;
	int expect;
	bool led;                 /* from the beginning of the observation to its end */
	uint64_t term;            /* the leader's */
	struct raft_log acknowledged;
};

enum order { ORDER_NONE, ORDER_REPLICAS, ORDER_LEAVE, ORDER_FORCE_LEAVE, ORDER_PRUNE, ORDER_REMOVE_PEER, ORDER_TRANSFER,
	     ORDER_MIN_QUORUM, ORDER_DELETE_CLAIM, ORDER_EXPECT, ORDER_RESTART, ORDER_CRASH, ORDER_JOIN };

/* What the tool reports of a drill. */
enum told { TOLD_DOWN, TOLD_LEADER_LOST, TOLD_NEW_LEADER, TOLD_RESTARTED, TOLD_ALIVE, TOLD_VOTER, TOLD_VERDICT };

/* What the tool was asked to do, as far as the rules need it. */
struct wish {
	bool scale, rollout;      /* else: reap */
	bool replace;             /* rollout: of volumes, not of a template */
	bool sealed;              /* rollout: of servers whose write-ahead log is sealed */
	int64_t created_before;   /* rollout: also of older pods, or only of the named ones; 0: not */
	int old_claims[ORDINALS]; /* replace: the UIDs of the claims that shall go; 0: it stays */
	int old_ids[ORDINALS];    /* replace: the node ids on them */
	bool flawed;              /* rollout: what can never be reached */
	int replicas;
	bool force, delete_claims, prune;
	bool strangers_stay;      /* leftovers cannot be told from servers elsewhere: other names, other runs */
	bool named[ORDINALS];     /* reap, restart: these */
	bool any_named;
	bool recover;             /* the remaining servers shall continue without the others */
	bool forced;              /* recover: although some of them may return */
	bool told[ORDINALS];      /* recover: the user knows that this server's data may be lost */
	bool told_some;           /* recover: or that some server's may be */
	bool confirmed[ORDINALS]; /* recover: the user has confirmed a peers.json for these */
	bool drill;               /* one server shall crash */
	bool unblock;             /* what deploy does while Kubernetes replaces the pods */
};

/* What happened since a server was crashed by order; times are 0 before. */
struct drill_truth {
	bool on;
	int victim, uid;
	bool led;
	int64_t crashed_at, down_at, restarted_at;
	int64_t led_at;           /* by any server, in a later term */
	uint64_t term;            /* before */
};

struct rules {
	struct model *model;
	struct seen seen, looking; /* looking: the present observation */
	bool blind;                /* the last observation has failed */
	struct wish wish;
	int orders;
	int violations;
	bool lost_told;

	/* Since rules_count_anew. */
	int elections;
	int64_t leaderless_ms;
	int restarts;
	int restarted_uid[ORDINALS]; /* of the pod that was ordered to go */

	/* Of a recovery: what the best server that got a peers.json had of all that was acknowledged. */
	uint64_t kept;
	bool written_off[IDS_MAX];   /* by id: whatever data these have, a recovery went on without it */

	struct drill_truth drill;
};

/* What order is about: an ordinal, a number of replicas or of the quorum, or the id of a peer. */
void rules_order(struct rules *rules, enum order order, int subject);

/* Rule 8: the tool begins a step with this order. */
void rules_step_begins(struct rules *rules, enum order order, int subject);

/* The tool says that this order has had its effect. */
void rules_effect(struct rules *rules, enum order order, int subject);

void rules_look_begins(struct rules *rules);
void rules_look_asked(struct rules *rules, int ordinal, bool answered, bool half);
void rules_look_ends(struct rules *rules, bool whole);

void rules_tick(struct rules *rules);
void rules_count_anew(struct rules *rules);
void rules_bootstrapped(struct rules *rules, int ordinal);
void rules_elected(struct rules *rules, int leader);

/* The tool says that it is done: checked against its last observation. */
void rules_done(struct rules *rules);
void rules_settled(struct rules *rules);

/* NULL: the wish has come true; else what is missing. */
const char *rules_missing(const struct rules *rules);

/* Another cluster runs beside this one. */
bool rules_is_split(const struct rules *rules);

/*
 * Two running servers with data have no peer in common. One may have a claim from before a recovery, or from before all others
 * lost their data: the tool cannot tell that from two clusters.
 */
bool rules_look_split(const struct model *model);

/* No leader, and too few voters that can return by themselves. */
bool rules_is_lost(const struct rules *rules);

/* --------------------------------------------------------------------------------------- rules_data.c */

/* The order ends the containers of these servers; pods: deletes their pods as well. */
void rules_check_data(struct rules *rules, enum order order, const bool *servers, bool pods);

/* The same of an order by its subject, as rules_order has it. */
void rules_check_data_of(struct rules *rules, enum order order, int subject);

/* Returns whether all of so many servers would lose their data with their pods, while another server would not. */
bool rules_keep_no_lasting_copy(const struct rules *rules, int replicas);

/* The same, if a PVC without a pod would stay. The plugin cannot see whether such a PVC is empty. */
bool rules_leftover_may_be_last_copy(const struct rules *rules, int replicas);

/* NULL: servers can be replaced one by one; else why their data does not allow it. */
const char *rules_against_replacing(const struct rules *rules);

/* ------------------------------------------------------------------------------------ rules_rollout.c */

/* Of a rollout: a pod is deleted, its server told to leave before that, or leadership handed over. */
void rules_restart(struct rules *rules, int ordinal, const struct raft_config *config);

/* The same of a pod in which nothing runs: that needs no agreement. config NULL: there is no leader. */
void rules_restart_dead(struct rules *rules, int ordinal, const struct raft_config *config);
void rules_restart_sealed(struct rules *rules, int ordinal);
void rules_restart_leave(struct rules *rules, int ordinal, const struct raft_config *config);
void rules_restart_transfer(struct rules *rules, int ordinal, const struct raft_config *config);

/* The claim of a wanted server is deleted. */
void rules_replace(struct rules *rules, int ordinal, const struct raft_config *config);

/* The wish is not yet true of this server's pod. */
bool rules_is_outdated(const struct rules *rules, int ordinal);

/* NULL: all pods are of the newest template, or on new claims. */
const char *rules_missing_rollout(const struct rules *rules);

/* ---------------------------------------------------------------------------------- rules_promotion.c */

/* The tool shortens or restores autopilot's stabilization time. */
void rules_stabilization(struct rules *rules, bool is_short);

/* The tool begins a step with this order, or ends with ORDER_NONE. Its servers must have run for long enough. */
void rules_check_proven(struct rules *rules, enum order order, int subject);

/* ----------------------------------------------------------------------------------- rules_recovery.c */

/* These servers are crashed by order, each with these peers. */
void rules_recover(struct rules *rules, const bool *servers, const struct raft_config *peers);

/* Before that: this id is written to the server's node-id file. */
void rules_recover_id(struct rules *rules, int ordinal, int id);
void rules_tidy(struct rules *rules, int ordinal);

/* A process has taken its peers.json. */
void rules_recovered(struct rules *rules, int ordinal);

/* The tool says that the recovery is done; the servers of the replicas may still be on their way. */
void rules_recovery_done(struct rules *rules);

/* NULL: to refuse would be wrong; else what speaks against a recovery, which force would pass over or not. */
const char *rules_against_recovery(const struct rules *rules, bool force);

/* Returns whether a recovery is needed, but could lose data, or cannot be shown not to. */
bool rules_against_unforced(const struct rules *rules);

/* Returns whether a repair is needed that no command of the plugin can make. */
bool rules_need_hands(const struct model *model);

/* -------------------------------------------------------------------------------------- rules_drill.c */

void rules_drill_crash(struct rules *rules, const bool *servers);
void rules_drill_tick(struct rules *rules);

/* The tool reports an event for the first time. who: the new leader; unseen: it happened between two observations. */
void rules_drill_told(struct rules *rules, enum told told, int who, bool unseen, int64_t since_ms);

/* NULL: to refuse would be wrong; else what speaks against the crash of this server; -1: of the leader. */
const char *rules_against_drill(const struct rules *rules, int ordinal);

/* --------------------------------------------------------------------------------------- rules_order.c */

const char *rules_order_name(enum order order);
bool rules_seen_wanted(const struct rules *rules, int ordinal, int replicas);
bool rules_seen_live(const struct seen_server *server);

/* False: there is no leader, which is a violation, or the other rules do not apply. */
bool rules_check_agreement(struct rules *rules, enum order order, bool peers_too);

bool rules_same_peers(const struct raft_config *a, const struct raft_config *b);

/* It runs, and all live servers have it as a voter. */
bool rules_seen_voter(const struct rules *rules, int ordinal);

/* Each of these servers votes, and all others of them know it. */
void rules_check_settled(struct rules *rules, enum order order, const bool *servers);

/* Whether enough others are alive when it leaves the peer set, or when these die at once. */
void rules_check_without(struct rules *rules, enum order order, const struct raft_config *config, int id);
void rules_check_sudden(struct rules *rules, enum order order, const bool *without);

/* A quorum of its voters was alive, at the addresses in it. */
bool rules_seen_quorum(const struct rules *rules, const struct raft_config *config);

void rules_violation(struct rules *rules, const char *rule, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* An order of GOAL_UNBLOCK (story_unblock.c). */
void rules_unblock(struct rules *rules, enum order order, int ordinal);

#endif
