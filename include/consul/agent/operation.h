/*
 * consul/agent/operation.h - tells one Consul server to change something, by tunnel or by exec.
 *
 * The tunnel uses the agent's HTTP API, exec the consul CLI. With ACLs, join and leave need agent:write, all others
 * operator:write.
 *
 * Sources: Consul's api-docs (agent, operator/raft, operator/autopilot); transfer-leader from 1.15.0, -prune from 1.6.2.
 */
#ifndef CONSUL_AGENT_OPERATION_H
#define CONSUL_AGENT_OPERATION_H

#include <stdint.h>

#include "consul/agent/access.h"
#include "consul/model/cluster_state.h"
#include "kube/rest/client.h"
#include "util/err.h"

enum operation_kind {
	OPERATION_JOIN,                /* argument: an address to join */
	OPERATION_LEAVE,               /* none: the server leaves, and its process ends some 10 s later */
	OPERATION_FORCE_LEAVE,         /* a node name: failed becomes left */
	OPERATION_PRUNE,               /* a node name: removed from the member list, failed or left */
	OPERATION_REMOVE_PEER_ID,      /* a raft peer's id */
	OPERATION_REMOVE_PEER_ADDRESS, /* a raft peer's HOST:PORT */
	OPERATION_TRANSFER_LEADER,     /* the id of the next leader, or "": any other server; told to the leader */
	OPERATION_MIN_QUORUM,          /* a decimal number: autopilot's min_quorum; its other settings stay */
	OPERATION_STOP_MIGRATION,      /* "1" or "0": autopilot's DisableUpgradeMigration (Enterprise) */
	OPERATION_RELOAD,              /* none: the agent reads its configuration and its registrations again */
};

struct operation {
	enum operation_kind kind;
	const char *argument; /* borrowed; "" if there is none. May be any text: it is escaped */
};

/* With less time than this an operation is not sent. */
#define OPERATION_SEND_MS 200

/* The first Consul that has OPERATION_TRANSFER_LEADER: 1.M. */
#define OPERATION_TRANSFER_MINOR 15

/*
 * Tells server, by the way that access names, else by the way it answered last (server->view.way), and with the token
 * of access (may be NULL). If neither was forced and the first way failed without effect, the other is tried. Blocks
 * until done, until deadline_ms at most.
 *
 * Nothing was changed after: ERR_NOT_FOUND: Consul knows no such node or peer, or its version does not support this.
 * ERR_FORBIDDEN: RBAC or ACLs; the message names the permission. ERR_FAILED: Consul refused, with its reason.
 * ERR_CONFLICT: another user changed autopilot's settings at the same time. ERR_INVALID: the argument cannot be sent,
 * or the settings cannot be read.
 *
 * The outcome is unknown, so check the cluster, after: ERR_TIMEOUT: no answer in time. ERR_UNREACHABLE: it was not
 * sent, or the connection ended before the answer. ERR_PROTOCOL: the answer cannot be read. ERR_UNAVAILABLE: there is
 * no leader (Consul answers that after about 7 s), or the leader has just stepped down.
 *
 * OPERATION_LEAVE is answered 10 to 15 s later, when the agent has left: with a shorter deadline, ERR_TIMEOUT means success.
 * OPERATION_FORCE_LEAVE and OPERATION_PRUNE take up to 3 s.
 */
int operation_send(struct kube_client *client, const struct server *server, const struct operation *order,
		   const struct access *access, int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/*
 * Reads autopilot's settings, which are the same for the whole cluster. If that fails, ret_autopilot->err says why;
 * returns -1 only when interrupted.
 */
int autopilot_read(struct kube_client *client, const struct server *server, const struct access *access,
		   int64_t deadline_ms, struct autopilot_state *ret_autopilot, struct err *err)
	__attribute__((warn_unused_result));

/* --------------------------------------------------------------------------------------------- pure */

/* /v1/operator/autopilot/configuration, and the output of `consul operator autopilot get-config`. */
int autopilot_decode_json(const char *text, size_t length, struct autopilot_state *ret, struct err *err)
	__attribute__((warn_unused_result));
int autopilot_decode_text(const char *text, size_t length, struct autopilot_state *ret, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Autopilot's settings with another min_quorum, and their index. *ret_body (a new string) is NULL if nothing changes.
 * ERR_NOT_FOUND: there is no such setting.
 */
int operation_edit_min_quorum(const char *text, size_t length, const char *argument, char **ret_body, int64_t *ret_index,
			      struct err *err) __attribute__((warn_unused_result));

/* The same for DisableUpgradeMigration: "1" or "0". */
int operation_edit_migration(const char *text, size_t length, const char *argument, char **ret_body, int64_t *ret_index,
			     struct err *err) __attribute__((warn_unused_result));

/* Reads the answer to a change with ?cas. "false": another user was faster (ERR_CONFLICT). */
int operation_check_changed(const char *text, size_t length, struct err *err) __attribute__((warn_unused_result));

/* Reads the answer to a transfer of leadership: {"Success":false}. */
int operation_check_transferred(const char *text, size_t length, struct err *err) __attribute__((warn_unused_result));

#endif
