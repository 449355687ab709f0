/*
 * consul/agent/query_transport.h - defines the queries to a server, and the two transports that send them: tunnel and
 * exec.
 *
 * Each query is a table row with the HTTP path, the CLI command, a decoder for each of the two, and the location of the
 * query's error in the view.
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
	const char *name;          /* A single word. */
	const char *path;          /* The path in the agent's HTTP API. */
	const char *command[6];    /* The CLI command, NULL-terminated. */
	query_decode_fn *decode_json;
	query_decode_fn *decode_text;
	/*
	 * Whether the query needs a leader. Without a leader, such a query blocks for several seconds. The plugin
	 * therefore stops waiting for it as soon as the server's response to /v1/agent/self shows that there is no
	 * leader.
	 */
	bool needs_leader;
	size_t err_offset;         /* The offset of the query's err in struct agent_view. */
	size_t known_offset;       /* The offset of the query's "known" flag in struct agent_view. */
};

enum { QUERY_MEMBERS, QUERY_RAFT, QUERY_SELF, QUERY_QUESTIONS };
extern const struct query_question query_questions[QUERY_QUESTIONS];

/*
 * A follow-up is a query that applies only to some servers, such as the leader, and that can be sent only through a
 * tunnel. It is normally sent after the server has reported its own state. If the target has `in_one_trip` set, it may be
 * sent to every server at once, which saves a round trip. Consul logs an error if it is asked about a disabled feature,
 * so such a query is sent early only if the feature is expected.
 */
struct query_follow_up {
	struct query_question question;
	bool (*applies)(const struct query_target *target); /* According to the server's own state. */
	bool (*is_expected)(const struct query_target *target);
};

enum { QUERY_AUTOPILOT, QUERY_MESH, QUERY_PEERINGS, QUERY_WAN, QUERY_FOLLOW_UPS };
extern const struct query_follow_up query_follow_ups[QUERY_FOLLOW_UPS];

/* These functions return whether the server is the leader, and has the feature. */
bool query_has_autopilot(const struct agent_view *view);
bool query_has_mesh(const struct agent_view *view);

/* Returns whether the server reports that its datacenter is federated. */
bool query_is_federated(const struct agent_view *view);

struct err *query_question_err(const struct query_question *question, struct agent_view *view);
bool query_question_is_known(const struct query_question *question, const struct agent_view *view);

/*
 * Copies reason to each part of the view that is unknown and has no err, so that a missing response is never mistaken
 * for an empty one.
 */
void query_mark_unanswered(struct agent_view *view, const struct err *reason);

/*
 * Returns whether the server reports that it has no leader, and has already reported its peers. In that case, the
 * queries that need a leader can be skipped.
 */
bool query_knows_no_leader(const struct agent_view *view);

/* Decodes an HTTP response into view, or sets the query's err in view. */
void query_take_http(const struct query_question *question, long http_status, const char *body, size_t length,
		     struct agent_view *view);

/* Returns whether Consul denied the query for the server's own state because it does not know the token. */
bool query_token_is_unknown(const struct agent_view *view);

/* For both transports, token is secret and may be NULL. It is borrowed until the query is freed. */

/* This callback is called once, from loop_run, when all responses are stored in the view. */
typedef void query_done(void *context);

/* ------------------------------------------------------------------------------------------ tunnel */
struct query_tunnel;

/* Opens the tunnel. The queries are sent after query_tunnel_go is called. */
struct query_tunnel *query_tunnel_start(struct kube_client *client, const struct query_target *target, int64_t deadline_ms,
					query_done *done, void *context);
void query_tunnel_go(struct query_tunnel *query, const char *token);
void query_tunnel_free(struct query_tunnel *query); /* Cancels pending requests. Accepts NULL. */

/* ------------------------------------------------------------------------------------------ exec */
struct query_exec;
struct query_exec *query_exec_start(struct kube_client *client, const struct query_target *target, const char *token,
				    int64_t deadline_ms, query_done *done, void *context);
void query_exec_free(struct query_exec *query); /* Cancels running commands. Accepts NULL. */

/* --------------------------------------------------------------------------------------------- pure */

/*
 * Returns the shell script for exec, which is run as `sh -c SCRIPT BOUNDARY [token] [NAME=VALUE]…`. With the argument
 * "token", the script reads the ACL token from the first line of stdin. The script's text never varies, because it is
 * part of a URL and appears in audit logs. The caller frees the string.
 */
char *query_exec_script(void) __attribute__((warn_unused_result));

/* Decodes the script's output into view. Sets an err for each query that has no response. */
void query_exec_take(const char *output, size_t length, const char *boundary, struct agent_view *view);

#endif
