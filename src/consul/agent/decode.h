/*
 * consul/agent/decode.h - decodes a server's answers into a view (consul/model/agent_view.h). Pure.
 *
 * Every answer has two forms: the JSON of the HTTP API (tunnel) and the text of the CLI (exec). Sources: Consul's
 * command/members, command/operator/raft, command/info, agent/agent_endpoint.go, by version.
 *
 * Each function fills its plane of view and marks it as known, or returns -1 (ERR_INVALID) and leaves it unknown. A
 * known plane is replaced, except peers that came from `self`: they stay if the raft endpoint's answer cannot be read.
 * Strings are kept as they are, and made printable where they are printed. Lists above the limits are ERR_TOO_LARGE. A
 * member list without members is ERR_FORBIDDEN: an agent lists at least itself, so the ACL token lacks node:read.
 */
#ifndef CONSUL_DECODE_H
#define CONSUL_DECODE_H

#include <stddef.h>
#include <stdint.h>

#include "consul/model/agent_view.h"
#include "util/err.h"

#define DECODE_MEMBERS_MAX ((size_t)16384) /* clients are members, too */
#define DECODE_PEERS_MAX   ((size_t)1024)

/* ERR_FORBIDDEN: an agent always lists itself, unless ACLs hide it. */
int decode_fail_no_members(struct err *err);

/* A positive integer, else 0. */
int64_t decode_number(const char *text);

/* JSON of the HTTP API. */
int decode_members_json(const char *text, size_t length, struct agent_view *view, struct err *err);   /* /v1/agent/members */
int decode_raft_json(const char *text, size_t length, struct agent_view *view, struct err *err);      /* /v1/operator/raft/… */
int decode_self_json(const char *text, size_t length, struct agent_view *view, struct err *err);      /* /v1/agent/self */
int decode_autopilot_json(const char *text, size_t length, struct agent_view *view, struct err *err); /* …/autopilot/state */

/* Text of the CLI. */
int decode_members_text(const char *text, size_t length, struct agent_view *view, struct err *err); /* consul members [-detailed] */
int decode_raft_text(const char *text, size_t length, struct agent_view *view, struct err *err);    /* … raft list-peers */
int decode_info_text(const char *text, size_t length, struct agent_view *view, struct err *err);    /* consul info */

/*
 * Decodes raft's latest_configuration as `info` and `self` print it:
 *   [{Suffrage:Voter ID:… Address:10.244.0.43:8300} {Suffrage:Nonvoter …}]
 * Fills the peers of view (source PEERS_SELF) unless they are known. The leader flag comes from
 * view->self.leader_address, so decode self first: decode_self_json and decode_info_text do, and ignore an error here.
 * "[]" means that the server has no raft configuration yet: known, without peers.
 */
int decode_latest_configuration(const char *text, struct agent_view *view, struct err *err);

#endif
