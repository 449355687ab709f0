/*
 * consul/health/diagnosis.h - what assess works with while it judges a state.
 *
 * First correlate.c joins the three planes: every server gets its gossip member and its raft peer, by IP address first, by node
 * id second, by name last, because foreign clusters name nodes as they like, and pods return with other addresses.
 * Then the checks run, one function for each kind of finding, in the order of the tables in checks/. A new finding is an
 * entry in src/manual/reference/findings.md, a function, and a row in its table. The commands that findings print are in
 * consul/health/remedies/remedy.h.
 *
 * Each root cause is reported once:
 *  1. Checks run from causes to effects: pods, asking, gossip, raft, set-up.
 *  2. A check that finds out why a server does not work sets info->explained. Checks of effects skip such a server: that
 *     it failed, left, does not answer, is not ready, does not vote, is not in raft.
 *  3. "No quorum", "no leader" and "leaders disagree" are always reported. They explain why servers are not ready, know no
 *     leader, or do not vote, but not why servers do not run.
 *  4. What only follows from the number of live voters (no redundancy, an even number) is reported when no finding of
 *     severity degraded or worse explains it.
 *  5. Every other problem is always reported. consul/health/evidence/evidence.h then puts consequences under their causes.
 */
#ifndef CONSUL_DIAGNOSIS_H
#define CONSUL_DIAGNOSIS_H

#include <stdbool.h>
#include <stddef.h>

#include "consul/health/assess.h"
#include "consul/model/cluster_state.h"

/* ------------------------------------------------------------------------------------------ limits */

#define RECENT_RESTART_S    ((int64_t)15 * 60)    /* a restart is recent */
#define STABILIZATION_S     ((int64_t)60)         /* a non-voter is new: autopilot's 10 s, and some slack */
#define JOIN_S              ((int64_t)45)         /* a server that started may still join: measured up to 30 s */
#define STARTING_S          ((int64_t)60)         /* a new pod may still start, and a new agent may not listen yet */
#define LAG_MAX_ENTRIES     ((uint64_t)250)       /* autopilot's max_trailing_logs by default */
#define UNHEALTHY_S         ((int64_t)30)         /* autopilot finds servers unhealthy for a while after an election */
#define LAST_CONTACT_MAX_MS ((int64_t)10 * 1000)  /* the longest election timeout of a Consul with defaults */
#define REJOIN_AGE_MAX_S    ((int64_t)168 * 3600) /* server_rejoin_age_max by default */

/* One server with its planes joined. */
struct server_info {
	const struct server *server;
	const struct member *member; /* in the member list that counts; NULL: not in it */
	const struct peer *peer;     /* in the peer set that counts; NULL: not in it */
	bool peer_is_guessed;        /* several peers may be this server: good for counting only */
	char *word;                  /* the pod's name, quoted for a shell */
	bool wanted;                 /* the replicas include its ordinal, or it has none */
	bool running;                /* the pod and Consul's container run */
	bool answered;
	bool live;                   /* counts as alive for the quorum, if it votes */
	const char *reserve;         /* why it does not vote on purpose: "a read replica"; NULL: it should vote. Static */
	bool unhealthy;              /* autopilot finds this live voter unhealthy, and has watched it for UNHEALTHY_S */
	bool explained;              /* a finding explains why it does not work as it should */
	enum severity worst;
};

struct diagnosis {
	const struct cluster_state *state;
	struct assessment *assessment;
	struct server_info *infos;       /* as many as servers, in the same order */
	const struct server *members_of; /* the server whose member list counts; NULL: no server has one */
	const struct server *peers_of;   /* the server whose peer set counts */
	bool *member_taken;              /* for each member of that list: it is one of our servers */
	bool *peer_taken;
	const char *leader_address;      /* of the leader that all servers agree on; NULL: none */
	bool leaders_disagree;
	size_t answered;                 /* how many servers answered */
	char *set_word;                  /* quoted for a shell */
};

#define FOR_EACH_SERVER(info_, diagnosis_) \
	ARRAY_FOR_EACH (info_, (diagnosis_)->infos, (diagnosis_)->state->server_count)

/* In the order in which they were added. The loop must add none. */
#define FOR_EACH_FINDING(finding_, diagnosis_) \
	ARRAY_FOR_EACH (finding_, (diagnosis_)->assessment->findings.items, (diagnosis_)->assessment->findings.count)

/* ------------------------------------------------------------------------------------------ checks */

/*
 * One of the two functions. cluster runs once. server runs for each wanted server that no finding explains yet, and returns
 * whether its finding does.
 */
struct diagnosis_check {
	void (*cluster)(struct diagnosis *diagnosis);
	bool (*server)(struct diagnosis *diagnosis, struct server_info *info);
};

/* Each ends with an empty row. */
extern const struct diagnosis_check pod_checks[];
extern const struct diagnosis_check data_checks[];
extern const struct diagnosis_check capacity_checks[];
extern const struct diagnosis_check commit_checks[];
extern const struct diagnosis_check certificate_checks[];
extern const struct diagnosis_check ca_holder_checks[];
extern const struct diagnosis_check agent_api_checks[];
extern const struct diagnosis_check join_checks[];
extern const struct diagnosis_check network_checks[];
extern const struct diagnosis_check policy_checks[];
extern const struct diagnosis_check client_checks[];
extern const struct diagnosis_check installation_checks[];
extern const struct diagnosis_check controller_checks[];
extern const struct diagnosis_check client_agent_checks[];
extern const struct diagnosis_check machine_checks[];
extern const struct diagnosis_check request_checks[];
extern const struct diagnosis_check manifest_checks[];
extern const struct diagnosis_check credential_checks[];
extern const struct diagnosis_check member_checks[];
extern const struct diagnosis_check leader_checks[];
extern const struct diagnosis_check raft_checks[];
extern const struct diagnosis_check setup_checks[];
extern const struct diagnosis_check budget_checks[];
extern const struct diagnosis_check snapshot_checks[];
extern const struct diagnosis_check update_checks[];
extern const struct diagnosis_check owner_checks[];
extern const struct diagnosis_check workload_checks[];
extern const struct diagnosis_check encryption_checks[];
extern const struct diagnosis_check restart_risk_checks[];

/* Joins the planes, and fills everything in assessment but findings, verdict and summary. */
void diagnosis_begin(struct diagnosis *diagnosis, const struct cluster_state *state, struct assessment *assessment);
void diagnosis_release(struct diagnosis *diagnosis);

/* Before the checks: counts the voters as alive that could not be asked, and that a working leader vouches for. */
void diagnosis_infer_from_leader(struct diagnosis *diagnosis);

/* No server tells its state or its peers, but some tell what needs no token (view.status). */
bool diagnosis_has_only_status(const struct diagnosis *diagnosis);

/* After the checks, in that case: takes leader and voters from there, or adds the finding that there is no leader. */
void diagnosis_infer_from_status(struct diagnosis *diagnosis);

/*
 * Adds a finding about a server, or about the cluster if info is NULL. The caller may add a cause and a command.
 * The result is valid until the next finding is added.
 */
struct finding *diagnosis_add(struct diagnosis *diagnosis, enum finding_id kind, struct server_info *info, const char *format,
			      ...) __attribute__((format(printf, 4, 5)));

/* A cause is something that was seen, or follows from it for certain. All else is a guess. */
void finding_put_cause(struct finding *finding, enum cause_basis basis, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
#define finding_set_cause(finding, ...) finding_put_cause(finding, CAUSE_SEEN, __VA_ARGS__)
#define finding_guess(finding, ...)     finding_put_cause(finding, CAUSE_GUESS, __VA_ARGS__)
/* A guess that blames the network between the servers: it goes if their connections succeed. */
#define finding_guess_network(finding, ...) finding_put_cause(finding, CAUSE_GUESS_NETWORK, __VA_ARGS__)
void finding_drop_guess(struct finding *finding);

void finding_add_evidence(struct finding *finding, enum evidence_source source, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
/* Makes the last evidence the cause. False: the finding has one that was seen. */
bool finding_take_as_cause(struct finding *finding);

/* With the marks of kube/config/printed_command.h. A lookup is not known to cure: better advice replaces it. */
void finding_put_command(struct finding *finding, bool is_lookup, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
#define finding_set_command(finding, ...) finding_put_command(finding, false, __VA_ARGS__)
#define finding_set_lookup(finding, ...)  finding_put_command(finding, true, __VA_ARGS__)
bool finding_has_cure(const struct finding *finding);

/* "40s" since then. New string. */
char *diagnosis_age(const struct diagnosis *diagnosis, int64_t at) __attribute__((warn_unused_result));

/* True when there is a finding of at least this severity. */
bool diagnosis_has(const struct diagnosis *diagnosis, enum severity severity);

/* Servers that one finding is about. */
struct group {
	struct server_info **infos;
	size_t count;
	char *names; /* of group_names */
};

#define GROUP_INIT { 0 }

void group_add(struct group *group, struct server_info *info);

/* "consul-0 and consul-2". Owned by the group, which is complete then. */
const char *group_names(struct group *group);

/* The server that the finding is about, if it is a single one; else NULL: the cluster. */
struct server_info *group_single(const struct group *group);

/* Marks the rows; explain: the finding explains why these servers do not work. */
void group_mark(const struct group *group, struct finding *finding, bool explain);
void group_release(struct group *group);

#define _cleanup_group_ __attribute__((cleanup(group_release)))

/* ------------------------------------------------------------------------------------- about servers */

/* The pod's name. */
const char *server_name(const struct server_info *info);

/* It runs and answers, and raft has nothing in it: the server lost its data, or never had any. */
bool server_is_empty(const struct server_info *info);

/* The kernel has killed its container for lack of memory. */
bool server_is_out_of_memory(const struct server_info *info);

/* The member entry of this server has the address of an earlier pod. */
bool server_has_former_entry(const struct server_info *info);

/*
 * The server whose member list has this running server as leaving or left, although it did not leave. This happens when
 * autopilot or a user forced its predecessor to leave, and gossip gives that message the later Lamport time. It lasts until
 * the server joins once more; if the leader has such a list, the server never becomes a voter. NULL: no server has one.
 * Observed with Consul 1.8.7. A server that has lost contact to the other one is no such case: it was cut off, and joins
 * again by itself.
 */
const struct server *server_seen_left_by(const struct diagnosis *diagnosis, const struct server_info *info);

/* This server has the other one as failed. Consul's servers try to reach failed ones every 30 s. */
bool server_has_lost(const struct server_info *info, const struct server *other);

/* It started long enough ago: what it has not told the other servers yet, it will not tell by itself. */
bool server_has_settled(const struct diagnosis *diagnosis, const struct server_info *info);

/* With OrderedReady Kubernetes creates a pod only when all before it are ready: the first that is not, or NULL. */
struct server_info *server_waits_for(const struct diagnosis *diagnosis, const struct server_info *info);

/*
 * Pods reuse addresses, and a server that lost its data has a new id: two different ids are two servers. False if an id is
 * not known, and with raft protocol 2, where the address is the id.
 */
bool peer_has_other_id(const struct peer *peer, const char *id);

/* The raft peer, in the set that counts, of a member: by id, else by address; NULL when it has none. */
const struct peer *diagnosis_peer_of_member(const struct diagnosis *diagnosis, const struct member *member);

/* The member that has this peer, or NULL. Clients do not count: one may have got the address of a former server. */
const struct member *diagnosis_member_of_peer(const struct diagnosis *diagnosis, const struct peer *peer);

/* The member with this status, in the list that counts, that the pod's agent can be; NULL: there is none. */
const struct member *diagnosis_member_of_client(const struct diagnosis *diagnosis, const struct client_pod *pod,
						enum member_status status);

/* False when fewer voters are alive than needed; true when the voters are not known. */
bool diagnosis_has_quorum(const struct diagnosis *diagnosis);

/* The leader that all agree on commits no writes. */
bool diagnosis_is_stalled(const struct diagnosis *diagnosis);

/* There is a quorum and one leader. Without them, what single servers lack is only a consequence. */
bool diagnosis_works(const struct diagnosis *diagnosis);

/* Its raft peers have nothing in common with those that count: it belongs to another cluster. */
bool diagnosis_is_stranger(const struct diagnosis *diagnosis, const struct server_info *info);

/* The first such server; NULL: there is none. */
const struct server_info *diagnosis_find_stranger(const struct diagnosis *diagnosis);

#endif
