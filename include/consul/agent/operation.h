/*
 * consul/agent/operation.h - sends an operation that changes something to one Consul server, through a tunnel or exec.
 *
 * The tunnel uses the agent's HTTP API, and exec uses the consul CLI. With ACLs, join, leave and reload require
 * agent:write, and all other operations require operator:write.
 *
 * Sources: Consul's api-docs (agent, operator/raft, operator/autopilot). transfer-leader exists since Consul 1.15.0,
 * and -prune since 1.6.2.
 */
#ifndef CONSUL_AGENT_OPERATION_H
#define CONSUL_AGENT_OPERATION_H

#include <stdint.h>

#include "consul/agent/access.h"
#include "consul/model/cluster_state.h"
#include "kube/rest/client.h"
#include "util/err.h"

enum operation_kind {
	OPERATION_JOIN,                /* Argument: the address to join. */
	OPERATION_LEAVE,               /* No argument. The server leaves, and exits about 10 s later. */
	OPERATION_FORCE_LEAVE,         /* Argument: a node name. Changes the status from failed to left. */
	OPERATION_PRUNE,               /* Argument: a node name. Removes a failed or left member from the list. */
	OPERATION_REMOVE_PEER_ID,      /* Argument: the ID of a Raft peer. */
	OPERATION_REMOVE_PEER_ADDRESS, /* Argument: the HOST:PORT of a Raft peer. */
	OPERATION_TRANSFER_LEADER,     /* Sent to the leader. Argument: the new leader's ID, or "" for any server. */
	OPERATION_MIN_QUORUM,          /* Argument: autopilot's min_quorum, in decimal. Other settings are kept. */
	OPERATION_STABILIZATION,       /* Argument: autopilot's server_stabilization_time, such as "10000ms". */
	OPERATION_STOP_MIGRATION,      /* Argument: "1" or "0" for autopilot's DisableUpgradeMigration (Enterprise). */
	OPERATION_RELOAD,              /* No argument. The agent reloads its configuration and registrations. */
};

struct operation {
	enum operation_kind kind;
	const char *argument; /* Borrowed, or "" if there is no argument. Any text is allowed, because it is escaped. */
};

/*
 * An operation is sent through the tunnel only if at least this much time remains before the deadline. The same minimum
 * applies to trying the other transport after a failure. It does not apply to a first attempt through exec.
 */
#define OPERATION_SEND_MS 200

/* OPERATION_TRANSFER_LEADER is supported since this minor version of Consul 1.x. */
#define OPERATION_TRANSFER_MINOR 15

/*
 * Sends the operation to server, with the token in access (access may be NULL). Uses the transport (tunnel or exec)
 * that access specifies, or else the transport through which the server last responded (server->view.via). If access
 * does not specify a transport and the first attempt failed without any effect, the other transport is tried. Blocks
 * until the operation has finished, or until deadline_ms.
 *
 * After these errors, nothing was changed:
 * - ERR_NOT_FOUND: Consul knows no such node or peer, or its version does not support the operation.
 * - ERR_FORBIDDEN: RBAC or ACLs denied the operation. The message contains the required permission.
 * - ERR_FAILED: Consul refused the operation. The message contains Consul's reason.
 * - ERR_CONFLICT: another user changed autopilot's settings at the same time.
 * - ERR_INVALID: the argument cannot be sent, or the settings cannot be parsed.
 *
 * After these errors, the outcome is unknown, so the caller must check the cluster:
 * - ERR_TIMEOUT: no response arrived in time.
 * - ERR_UNREACHABLE: the operation was not sent, or the connection closed before the response.
 * - ERR_PROTOCOL: the response cannot be parsed.
 * - ERR_UNAVAILABLE: there is no leader (Consul reports this after about 7 s), or the leader just stepped down.
 *
 * Consul responds to OPERATION_LEAVE after 10 to 15 s, when the agent has left. With a shorter deadline, ERR_TIMEOUT
 * therefore means success. OPERATION_FORCE_LEAVE and OPERATION_PRUNE take up to 3 s.
 */
int operation_send(struct kube_client *client, const struct server *server, const struct operation *order,
		   const struct access *access, int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/*
 * Reads autopilot's settings, which apply to the whole cluster. If they cannot be read, ret_autopilot->err contains the
 * reason. Returns -1 only when interrupted.
 */
int autopilot_read(struct kube_client *client, const struct server *server, const struct access *access,
		   int64_t deadline_ms, struct autopilot_state *ret_autopilot, struct err *err)
	__attribute__((warn_unused_result));

/* --------------------------------------------------------------------------------------------- pure */

/*
 * These functions decode the response to /v1/operator/autopilot/configuration and the output of `consul operator
 * autopilot get-config`, respectively.
 */
int autopilot_decode_json(const char *text, size_t length, struct autopilot_state *ret, struct err *err)
	__attribute__((warn_unused_result));
int autopilot_decode_text(const char *text, size_t length, struct autopilot_state *ret, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Changes min_quorum in the autopilot settings in text. Returns the new settings in *ret_body, which the caller frees,
 * and their ModifyIndex in *ret_index. *ret_body is NULL if nothing changes. Fails with ERR_NOT_FOUND if the settings
 * have no min_quorum.
 */
int operation_edit_min_quorum(const char *text, size_t length, const char *argument, char **ret_body, int64_t *ret_index,
			      struct err *err) __attribute__((warn_unused_result));

/*
 * Works like operation_edit_min_quorum, but changes ServerStabilizationTime. A value that is neither the default nor the
 * plugin's shortened time is kept.
 */
int operation_edit_stabilization(const char *text, size_t length, const char *argument, char **ret_body,
				 int64_t *ret_index, struct err *err) __attribute__((warn_unused_result));

/* Works like operation_edit_min_quorum, but changes DisableUpgradeMigration. argument is "1" or "0". */
int operation_edit_migration(const char *text, size_t length, const char *argument, char **ret_body, int64_t *ret_index,
			     struct err *err) __attribute__((warn_unused_result));

/*
 * Checks the response to a check-and-set (?cas) update. The response "false" means that another user changed the
 * settings first (ERR_CONFLICT).
 */
int operation_check_changed(const char *text, size_t length, struct err *err) __attribute__((warn_unused_result));

/* Checks the response to a leadership transfer. Fails unless the response is {"Success":true}. */
int operation_check_transferred(const char *text, size_t length, struct err *err) __attribute__((warn_unused_result));

#endif
