/*
 * consul/agent/query_transport.h - the questions to a server, and the two ways to ask them: tunnel and exec.
 *
 * A question is one row: the HTTP path, the CLI command, a decoder for each, and where its error goes.
 */
#ifndef CONSUL_AGENT_QUERY_TRANSPORT_H
#define CONSUL_AGENT_QUERY_TRANSPORT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "consul/agent/http.h"
#include "consul/agent/query.h"
#include "kube/stream/exec.h"
#include "kube/stream/tunnel.h"

typedef int query_decode_fn(const char *text, size_t length, struct agent_view *view, struct err *err);

struct query_question {
	const char *name;          /* one word */
	const char *path;          /* of the agent's HTTP API */
	const char *command[6];    /* of the CLI, NULL-terminated */
	query_decode_fn *decode_json;
	query_decode_fn *decode_text;
	bool needs_leader;         /* without a leader Consul answers seconds later; `self` replaces it then */
	size_t err_offset;         /* of the plane's err in struct agent_view */
	size_t known_offset;       /* of the plane's "known" flag there */
};

enum { QUERY_MEMBERS, QUERY_RAFT, QUERY_SELF, QUERY_QUESTIONS };
extern const struct query_question query_questions[QUERY_QUESTIONS];

/* For the leader only, through a tunnel, if its version supports it (query_has_autopilot). */
extern const struct query_question query_autopilot;
bool query_has_autopilot(const struct agent_view *view);

/* The same for a leader with the service mesh. Without the mesh the question makes Consul log an error. */
extern const struct query_question query_mesh;
bool query_has_mesh(const struct agent_view *view);

struct err *query_question_err(const struct query_question *question, struct agent_view *view);
bool query_question_is_known(const struct query_question *question, const struct agent_view *view);

/* Gives each unknown plane without an err this one, so that a missing answer is never read as an empty one. */
void query_mark_unanswered(struct agent_view *view, const struct err *reason);

/*
 * Whether the server says that it has no leader, and has told its peers: questions that need a leader can be
 * skipped.
 */
bool query_knows_no_leader(const struct agent_view *view);

/* Decodes an HTTP answer into view, or sets the plane's err. */
void query_take_http(const struct query_question *question, long http_status, const char *body, size_t length,
		     struct agent_view *view);

/* Whether Consul (not Kubernetes) refused to tell about itself. */
bool query_is_refused(const struct agent_view *view);

/* The same, because it does not know the token. */
bool query_token_is_unknown(const struct agent_view *view);

/* In both ways token (NULL: none) is secret, and borrowed until the way is freed. */

/* Called once, from loop_run, when all answers are in the view. */
typedef void query_done(void *context);

/* ------------------------------------------------------------------------------------------ tunnel */
struct query_tunnel;

/* Opens the tunnel. The questions follow after query_tunnel_go. */
struct query_tunnel *query_tunnel_start(struct kube_client *client, const struct query_target *target, int64_t deadline_ms,
					query_done *done, void *context);
void query_tunnel_go(struct query_tunnel *query, const char *token);
void query_tunnel_free(struct query_tunnel *query); /* cancels what is under way. NULL is fine */

/* ------------------------------------------------------------------------------------------ exec */
struct query_exec;
struct query_exec *query_exec_start(struct kube_client *client, const struct query_target *target, const char *token,
				    int64_t deadline_ms, query_done *done, void *context);
void query_exec_free(struct query_exec *query); /* cancels what is under way. NULL is fine */

/* --------------------------------------------------------------------------------------------- pure */

/*
 * The shell script for exec: `sh -c SCRIPT BOUNDARY [token] [NAME=VALUE]…`. With "token" it reads the ACL token from
 * the first line of stdin. A new string, always the same: it is part of a URL, and appears in audit logs.
 */
char *query_exec_script(void) __attribute__((warn_unused_result));

/* Decodes the script's output into view; questions without an answer get an err. */
void query_exec_take(const char *output, size_t length, const char *boundary, struct agent_view *view);

#endif
