/*
 * consul/health/diagnosis.h - the working data and helper functions that assess uses while it evaluates a state.
 *
 * First, correlate.c combines the data from Kubernetes, gossip and Raft. It matches every server with its gossip member
 * and its Raft peer, first by IP address, then by node ID, and last by name. Several methods are needed because
 * clusters that the plugin did not deploy can use any node names, and because recreated pods get new addresses. Members
 * and peers are taken from the reference member list and the reference peer set, which come from the leader or, without
 * a leader, from the server with the longest Raft log.
 *
 * Then the checks run in the order of the tables in checks/, with one function for each kind of finding. To add a
 * finding, add an entry to src/manual/reference/findings.md, a function, and a row in its table. The commands that
 * findings suggest are in consul/health/remedies/remedy.h.
 *
 * These rules ensure that each root cause is reported only once:
 *  1. Checks run from causes to effects: pods, queries, gossip, Raft, configuration.
 *  2. A check that finds why a server does not work sets info->explained. Later checks skip that server, so they do
 *     not also report that it failed, left, does not respond, is not ready, is not a voter or is not a Raft peer.
 *  3. "No quorum", "no leader" and "leaders disagree" are always reported. They explain why servers are not ready,
 *     know of no leader or are not voters, but not why servers are not running.
 *  4. Findings that follow only from the number of live voters (no redundancy, an even number) are reported only if
 *     there is no finding of severity degraded or worse.
 *  5. Every other problem is always reported. consul/health/evidence/evidence.h then links consequences to their
 *     causes.
 */
#ifndef CONSUL_DIAGNOSIS_H
#define CONSUL_DIAGNOSIS_H

#include <stdbool.h>
#include <stddef.h>

#include "consul/health/assess.h"
#include "consul/health/cure.h"
#include "consul/model/cluster_state.h"
#include "consul/model/journal/leftover.h"

/* ------------------------------------------------------------------------------------------ limits */

#define RECENT_RESTART_S    ((int64_t)15 * 60)    /* A restart within this time is recent. */
#define STABILIZATION_S     ((int64_t)60)         /* A server is new for this long (autopilot's 10 s plus a margin). */
#define JOIN_S              ((int64_t)45)         /* The time a server may need to join (up to 30 s was measured). */
#define STARTING_S          ((int64_t)60)         /* The time for a new pod to start, or an agent to open its ports. */
#define LAG_MAX_ENTRIES     ((uint64_t)250)       /* The default of autopilot's max_trailing_logs. */
/* After an election, autopilot may report a server as unhealthy for this long. */
#define UNHEALTHY_S         ((int64_t)30)
#define LAST_CONTACT_MAX_MS ((int64_t)10 * 1000)  /* The longest election timeout with Consul's default settings. */

/* One server, matched with its gossip member and its Raft peer. */
struct server_info {
	const struct server *server;
	const struct member *member; /* The entry in the reference member list, or NULL. */
	const struct peer *peer;     /* The entry in the reference peer set, or NULL. */
	bool peer_is_guessed;        /* `peer` is one of several candidates, so use it only to count voters. */
	char *word;                  /* The pod's name, quoted for a shell. */
	bool wanted;                 /* The pod's ordinal is within the desired replicas, or the pod has no ordinal. */
	bool running;                /* The pod and its Consul container are running. */
	bool answered;
	bool live;                   /* The server counts toward the quorum, provided that it is a voter. */
	const char *reserve;         /* Why it is a non-voter by design, such as "a read replica", or NULL. A static string. */
	/*
	 * Autopilot considers this live voter unhealthy. The flag is set only if the leader has known the server for at
	 * least UNHEALTHY_S, because autopilot can briefly report a server as unhealthy after an election.
	 */
	bool unhealthy;
	bool explained;              /* A finding already explains why the server does not work correctly. */
	enum severity worst;
};

struct diagnosis {
	const struct cluster_state *state;
	struct assessment *assessment;
	struct server_info *infos;       /* One entry for each of the state's servers, in the same order. */
	const struct server *members_of; /* The server that provides the reference member list, or NULL if none does. */
	const struct server *peers_of;   /* The source of the reference peer set, or NULL. */
	bool *member_taken;              /* For each entry in the reference member list, whether it was matched with a server. */
	bool *peer_taken;
	const char *leader_address;      /* The address of the leader that all servers agree on, or NULL. */
	bool leaders_disagree;
	size_t answered;                 /* The number of servers that responded. */
	char *set_word;                  /* The StatefulSet's name, quoted for a shell. */
};

#define FOR_EACH_SERVER(info_, diagnosis_) \
	ARRAY_FOR_EACH (info_, (diagnosis_)->infos, (diagnosis_)->state->server_count)

/* Iterates over the findings in the order in which they were added. The loop must not add findings. */
#define FOR_EACH_FINDING(finding_, diagnosis_) \
	ARRAY_FOR_EACH (finding_, (diagnosis_)->assessment->findings.items, (diagnosis_)->assessment->findings.count)

/* ------------------------------------------------------------------------------------------ checks */

/*
 * A check sets exactly one of the two functions. The function `cluster` runs once. The function `server` runs for each
 * server that has server_info.wanted set and that no finding explains yet. It returns true if it added a finding that
 * explains the server.
 */
struct diagnosis_check {
	void (*cluster)(struct diagnosis *diagnosis);
	bool (*server)(struct diagnosis *diagnosis, struct server_info *info);
};

/* Each table ends with an empty row. */
extern const struct diagnosis_check pod_checks[];
extern const struct diagnosis_check sidecar_checks[];
extern const struct diagnosis_check data_checks[];
extern const struct diagnosis_check lost_data_checks[];
extern const struct diagnosis_check capacity_checks[];
extern const struct diagnosis_check commit_checks[];
extern const struct diagnosis_check datacenter_checks[];
extern const struct diagnosis_check certificate_checks[];
extern const struct diagnosis_check ca_holder_checks[];
extern const struct diagnosis_check agent_certificate_checks[];
extern const struct diagnosis_check client_mode_checks[];
extern const struct diagnosis_check job_checks[]; /* These checks depend on all findings about clients. */
extern const struct diagnosis_check agent_api_checks[];
extern const struct diagnosis_check not_read_checks[];
extern const struct diagnosis_check join_checks[];
extern const struct diagnosis_check namesake_checks[];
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
extern const struct diagnosis_check anonymous_checks[];
extern const struct diagnosis_check member_checks[];
extern const struct diagnosis_check leader_checks[];
extern const struct diagnosis_check raft_checks[];
extern const struct diagnosis_check setup_checks[];
extern const struct diagnosis_check budget_checks[];
extern const struct diagnosis_check snapshot_checks[];
extern const struct diagnosis_check update_checks[];
extern const struct diagnosis_check owner_checks[];
extern const struct diagnosis_check release_checks[]; /* These checks depend on all findings about the servers. */
extern const struct diagnosis_check workload_checks[];
extern const struct diagnosis_check encryption_checks[];
extern const struct diagnosis_check restart_risk_checks[];
extern const struct diagnosis_check running_config_checks[];
extern const struct diagnosis_check applied_once_checks[];

/*
 * Correlates the data from Kubernetes, gossip and Raft. In assessment, sets the quorum figures, the leader, members_of,
 * peers_of and the servers' statuses. The caller sets the other fields, and each status's seen_alive_by, asked and
 * worst.
 */
void diagnosis_begin(struct diagnosis *diagnosis, const struct cluster_state *state, struct assessment *assessment);
void diagnosis_release(struct diagnosis *diagnosis);

/*
 * Corrects the number of live voters, using the leader's view of the voters that could not be queried. Does nothing
 * without a working leader. Call this before the checks.
 *
 * A voter that the leader reports as healthy is counted as follows:
 *  - If it runs outside the cluster's workloads, it always counts as live.
 *  - If it belongs to these workloads, it may have stopped without the leader noticing yet. Such voters count only if
 *    they complete a quorum, and the number is then raised only to the quorum size.
 */
void diagnosis_infer_from_leader(struct diagnosis *diagnosis);

/*
 * Returns whether the only information about Raft comes from the status queries, which need no token (view.status).
 * This means that at least one server responded to those queries, and no server reported its own state or its peers.
 */
bool diagnosis_has_only_status(const struct diagnosis *diagnosis);

/*
 * If diagnosis_has_only_status is true, takes the leader and the voters from the status responses. If the responses do
 * not agree on a leader, adds the finding no-leader, quorum-lost or leaders-disagree. Call this after the checks.
 */
void diagnosis_infer_from_status(struct diagnosis *diagnosis);

/* Makes the result incomplete if a finding is a denial (finding.is_denial). Call this after all findings were added. */
void diagnosis_add_denied_gaps(struct diagnosis *diagnosis);

/*
 * Adds a finding about a server, or about the cluster if info is NULL. The caller may add a cause and a command.
 * The result is valid until the next finding is added.
 */
struct finding *diagnosis_add(struct diagnosis *diagnosis, enum finding_id kind, struct server_info *info, const char *format,
			      ...) __attribute__((format(printf, 4, 5)));

/*
 * Sets the finding's cause. Use finding_set_cause only for a cause that was observed, or that follows with certainty
 * from an observation. Use finding_guess for everything else. A guess never replaces an observed cause.
 *
 * Use these two only if a command of the finding fixes the cause, or if the finding has CLASS_ONE_CURE. Otherwise, use
 * finding_explain or finding_suspect, which also name a cure (consul/health/cure.h).
 */
void finding_put_cause(struct finding *finding, enum cause_basis basis, enum cure_id cure, const char *format, ...)
	__attribute__((format(printf, 4, 5)));
#define finding_set_cause(finding, ...) finding_put_cause(finding, CAUSE_SEEN, CURE_NONE, __VA_ARGS__)
#define finding_guess(finding, ...)     finding_put_cause(finding, CAUSE_GUESS, CURE_NONE, __VA_ARGS__)
#define finding_explain(finding, ...)   finding_put_cause(finding, CAUSE_SEEN, __VA_ARGS__)
#define finding_suspect(finding, ...)   finding_put_cause(finding, CAUSE_GUESS, __VA_ARGS__)
/* Sets a guess that blames the network between the servers. The guess is removed if the connection tests succeed. */
#define finding_suspect_network(finding, ...) finding_put_cause(finding, CAUSE_GUESS_NETWORK, __VA_ARGS__)
void finding_drop_guess(struct finding *finding);

void finding_add_evidence(struct finding *finding, enum evidence_source source, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
/*
 * Makes the most recently added evidence the finding's cause. Returns false, and changes nothing, if the finding
 * already has an observed cause.
 */
bool finding_take_as_cause(struct finding *finding, enum cure_id cure);

/*
 * Sets the finding's suggested command. The format can contain the placeholders of kube/config/printed_command.h. A
 * "lookup" is a command that is not known to fix the problem, so better advice may replace it.
 */
void finding_put_command(struct finding *finding, bool is_lookup, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
#define finding_set_command(finding, ...) finding_put_command(finding, false, __VA_ARGS__)
#define finding_set_lookup(finding, ...)  finding_put_command(finding, true, __VA_ARGS__)
bool finding_has_cure(const struct finding *finding);

/*
 * Describes the lasting remedy of a finding whose command helps only temporarily. The format can contain placeholders.
 * The caller may also set finding->permanent_command.
 */
void finding_set_permanent(struct finding *finding, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Records the typed form of the command that the caller has just set. Copies the servers. */
void finding_set_advice(struct finding *finding, struct advice advice);
void finding_copy_command(struct finding *finding, const struct finding *from);

/* Returns how long ago the given time was, for example "40s". The caller frees the string. */
char *diagnosis_age(const struct diagnosis *diagnosis, int64_t at) __attribute__((warn_unused_result));

/* Returns whether there is a finding of at least this severity. */
bool diagnosis_has(const struct diagnosis *diagnosis, enum severity severity);
bool diagnosis_has_denial(const struct diagnosis *diagnosis);

/* The servers that one finding is about. */
struct group {
	struct server_info **infos;
	size_t count;
	char *names; /* The last result of group_names. */
};

#define GROUP_INIT { 0 }

void group_add(struct group *group, struct server_info *info);

/* Adds the wanted servers of the main StatefulSet whose pods are older than its template. */
void group_add_old_pods(struct group *group, const struct diagnosis *diagnosis);

/*
 * Returns the servers' names, for example "consul-0 and consul-2". The group owns the string. Call this after all
 * servers have been added.
 */
const char *group_names(struct group *group);

/*
 * Returns the group's server if it has exactly one. Otherwise returns NULL, which diagnosis_add treats as the whole
 * cluster.
 */
struct server_info *group_single(const struct group *group);

/*
 * Records the group's servers in the finding. Raises each server's `worst` to the finding's severity if that is higher.
 * If explain is true, also sets each server's `explained`.
 */
void group_mark(const struct group *group, struct finding *finding, bool explain);
void group_release(struct group *group);

#define _cleanup_group_ __attribute__((cleanup(group_release)))

/* ------------------------------------------------------------------------------------- about servers */

/* Returns the name of the server's pod. */
const char *server_name(const struct server_info *info);

/* Returns whether the server responds but has no Raft data, because it lost its data or never had any. */
bool server_is_empty(const struct server_info *info);

/* Returns whether the kernel has killed the server's container for lack of memory. */
bool server_is_out_of_memory(const struct server_info *info);

/* Returns whether the server's member entry still has the address of a previous pod. */
bool server_has_former_entry(const struct server_info *info);

/*
 * Returns another server whose member list wrongly shows the running server `info` as leaving or left. Returns NULL if
 * there is none.
 *
 * This happens after autopilot or a user has forced an earlier server with the same name to leave. If the leave message
 * has a later Lamport time than the new server's join message, gossip treats the leave as the newer event. The wrong
 * status remains until the new server joins again. If the leader's member list has the wrong status, the new server
 * never becomes a voter. This was observed with Consul 1.8.7.
 *
 * The function ignores the member lists of servers that `info` lists as failed. `info` has only lost its connection to
 * those servers, and rejoins them by itself.
 */
const struct server *server_seen_left_by(const struct diagnosis *diagnosis, const struct server_info *info);

/*
 * Returns whether the server `info` lists the server `other` as failed. Consul servers try to reach failed servers
 * every 30 s.
 */
bool server_has_lost(const struct server_info *info, const struct server *other);

/*
 * Returns whether the server started at least JOIN_S ago. If it has not joined the other servers by then, waiting
 * longer is unlikely to help.
 */
bool server_has_settled(const struct diagnosis *diagnosis, const struct server_info *info);

/*
 * Returns the first earlier server in the same StatefulSet whose pod is missing or not ready. With OrderedReady,
 * Kubernetes creates a pod only when all earlier pods are ready. Returns NULL if there is no such server, or if the
 * podManagementPolicy is Parallel.
 */
struct server_info *server_waits_for(const struct diagnosis *diagnosis, const struct server_info *info);

/*
 * Returns whether the peer's ID differs from id. Different IDs mean different servers even at the same address, because
 * pods reuse addresses and a server that lost its data gets a new ID. Returns false if an ID is unknown, and with Raft
 * protocol 2, where the ID is the address.
 */
bool peer_has_other_id(const struct peer *peer, const char *id);

/*
 * Returns the member's entry in the reference peer set, matched by ID or else by address. Returns NULL if there is
 * none.
 */
const struct peer *diagnosis_peer_of_member(const struct diagnosis *diagnosis, const struct member *member);

/*
 * Returns the server member that corresponds to the peer, or NULL. Client agents are ignored, because a client may have
 * reused the address of a former server.
 */
const struct member *diagnosis_member_of_peer(const struct diagnosis *diagnosis, const struct peer *peer);

/*
 * Looks in the reference member list (diagnosis->members_of) for a member that has this status and could be the pod's
 * agent. Returns NULL if there is none.
 */
const struct member *diagnosis_member_of_client(const struct diagnosis *diagnosis, const struct client_pod *pod,
						enum member_status status);

/*
 * Returns false if fewer voters are alive than the quorum requires. Returns true otherwise, including when the voters
 * are unknown.
 */
bool diagnosis_has_quorum(const struct diagnosis *diagnosis);

/* Returns whether there is an agreed leader that commits no writes. */
bool diagnosis_is_stalled(const struct diagnosis *diagnosis);

/*
 * Returns whether the cluster has a quorum and an agreed leader. If either is missing, the problems of individual
 * servers are treated as consequences of the outage.
 */
bool diagnosis_works(const struct diagnosis *diagnosis);

/*
 * Returns whether the server belongs to another cluster, because it has no Raft peer in common with the reference peer
 * set. Returns false for a server that has no peers, or that follows the agreed leader and is still catching up.
 */
bool diagnosis_is_stranger(const struct diagnosis *diagnosis, const struct server_info *info);

/* Returns the first server for which diagnosis_is_stranger is true, or NULL. */
const struct server_info *diagnosis_find_stranger(const struct diagnosis *diagnosis);

#endif
