/*
 * consul/agent/decode.h - decodes a server's responses into a view (consul/model/agent_view.h). This module sends no
 * requests.
 *
 * Every response has two formats: the JSON of the HTTP API (through the tunnel) and the text of the CLI (through exec).
 * The exception is autopilot's state, which is read only as JSON. Sources: command/members, command/operator/raft,
 * command/info and agent/agent_endpoint.go in each version of Consul.
 *
 * Each function fills one part of the view (members, peers, self or autopilot) and marks that part as known. On
 * failure, it returns -1 (ERR_INVALID) and leaves the part unknown. A part that is already known is replaced. The
 * exception is peers that came from `self`, which are kept if the response of the Raft endpoint cannot be decoded.
 * Strings are not escaped until they are printed, but most are truncated to PARSE_MAX bytes. A list that exceeds the
 * limits below causes ERR_TOO_LARGE. An empty member list causes ERR_FORBIDDEN: an agent always lists itself, so the
 * ACL token must be missing node:read.
 */
#ifndef CONSUL_DECODE_H
#define CONSUL_DECODE_H

#include <stddef.h>
#include <stdint.h>

#include "consul/model/agent_view.h"
#include "util/err.h"

#define DECODE_MEMBERS_MAX ((size_t)16384) /* The member list includes client agents. */
#define DECODE_PEERS_MAX   ((size_t)1024)

/* Sets ERR_FORBIDDEN for an empty member list. An agent always lists itself unless ACLs hide it. */
int decode_fail_no_members(struct err *err);

/* Returns the positive integer in text, or 0 if text is not a positive integer. */
int64_t decode_number(const char *text);

/* Fills `self` from the agent's statistics, which are "Stats" in /v1/agent/self and the sections of `consul info`. */
void decode_stats(const cJSON *stats, struct self *self);

/* These functions decode the JSON of the HTTP API. */
int decode_members_json(const char *text, size_t length, struct agent_view *view, struct err *err);   /* /v1/agent/members */
int decode_raft_json(const char *text, size_t length, struct agent_view *view, struct err *err);      /* /v1/operator/raft/… */
int decode_self_json(const char *text, size_t length, struct agent_view *view, struct err *err);      /* /v1/agent/self */
int decode_autopilot_json(const char *text, size_t length, struct agent_view *view, struct err *err); /* …/autopilot/state */

/* These functions decode the text output of the CLI. */
int decode_members_text(const char *text, size_t length, struct agent_view *view, struct err *err); /* consul members [-detailed] */
int decode_raft_text(const char *text, size_t length, struct agent_view *view, struct err *err);    /* … raft list-peers */
int decode_info_text(const char *text, size_t length, struct agent_view *view, struct err *err);    /* consul info */

/*
 * Decodes Raft's latest_configuration in the format that `info` and `self` print:
 *   [{Suffrage:Voter ID:… Address:10.244.0.43:8300} {Suffrage:Nonvoter …}]
 * Fills the peers of view (source PEERS_SELF) unless they are already known. The leader flag comes from
 * view->self.leader_address, so self must be decoded first. decode_self_json and decode_info_text call this function in
 * that order, and ignore its errors. "[]" means that the server has no Raft configuration yet. In that case, the peers
 * are known and the list is empty.
 */
int decode_latest_configuration(const char *text, struct agent_view *view, struct err *err);

#endif
