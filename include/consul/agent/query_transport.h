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

#include "consul/agent/query.h"
#include "kube/stream/exec.h"
#include "kube/stream/tunnel.h"

typedef int ask_decode_fn(const char *text, size_t length, struct view *view, struct err *err);

struct ask_question {
	const char *name;          /* one word */
	const char *path;          /* of the agent's HTTP API */
	const char *command[6];    /* of the CLI, NULL-terminated */
	ask_decode_fn *decode_json;
	ask_decode_fn *decode_text;
	bool needs_leader;         /* without a leader Consul answers seconds later; `self` replaces it then */
	size_t err_offset;         /* of the plane's err in struct view */
	size_t known_offset;       /* of the plane's "known" flag there */
};

enum { ASK_MEMBERS, ASK_RAFT, ASK_SELF, ASK_QUESTIONS };
extern const struct ask_question ask_questions[ASK_QUESTIONS];

/* For the leader only, through a tunnel, if its version supports it (ask_has_autopilot). */
extern const struct ask_question ask_autopilot;
bool ask_has_autopilot(const struct view *view);

struct err *ask_question_err(const struct ask_question *question, struct view *view);
bool ask_question_is_known(const struct ask_question *question, const struct view *view);

/* Gives each unknown plane without an err this one, so that a missing answer is never read as an empty one. */
void ask_mark_unanswered(struct view *view, const struct err *reason);

/*
 * Whether the server says that it has no leader, and has told its peers: questions that need a leader can be
 * skipped.
 */
bool ask_knows_no_leader(const struct view *view);

/* Decodes an HTTP answer into view, or sets the plane's err. */
void ask_take_http(const struct ask_question *question, long http_status, const char *body, size_t length,
		   struct view *view);

/* Whether Consul (not Kubernetes) refused to tell about itself. */
bool ask_is_refused(const struct view *view);

/* The same, because it does not know the token. */
bool ask_token_is_unknown(const struct view *view);

/* In both ways token (NULL: none) is secret, and borrowed until the way is freed. */

/* Called once, from loop_run, when all answers are in the view. */
typedef void ask_way_done(void *context);

/* ------------------------------------------------------------------------------------------ tunnel */
struct ask_tunnel;

/* Opens the tunnel. The questions follow after ask_tunnel_go. */
struct ask_tunnel *ask_tunnel_start(struct kube_client *client, const struct ask_target *target, int64_t deadline_ms,
				    ask_way_done *done, void *context);
void ask_tunnel_go(struct ask_tunnel *way, const char *token);
void ask_tunnel_free(struct ask_tunnel *way); /* cancels what is under way. NULL is fine */

/* ------------------------------------------------------------------------------------------ exec */
struct ask_exec;
struct ask_exec *ask_exec_start(struct kube_client *client, const struct ask_target *target, const char *token,
				int64_t deadline_ms, ask_way_done *done, void *context);
void ask_exec_free(struct ask_exec *way); /* cancels what is under way. NULL is fine */

/* --------------------------------------------------------------------------------------------- pure */

/* A tunnel to the endpoint; token may be NULL. TLS is not verified: the tunnel ends at the pod's own loopback. */
struct kube_tunnel_options ask_tunnel_options(const struct kube_pod *pod, struct ask_endpoint endpoint, const char *token);

/*
 * Variables that the consul command needs and the container's environment lacks: "CONSUL_HTTP_ADDR=…"; in most
 * containers none. pod_ip: NULL if unknown.
 */
void ask_cli_environment(const struct agent_settings *agent, const char *pod_ip, struct strv *ret);

/*
 * The shell script for exec: `sh -c SCRIPT BOUNDARY [token] [NAME=VALUE]…`. With "token" it reads the ACL token from
 * the first line of stdin. A new string, always the same: it is part of a URL, and appears in audit logs.
 */
char *ask_exec_script(void) __attribute__((warn_unused_result));

/* Decodes the script's output into view; questions without an answer get an err. */
void ask_exec_take(const char *output, size_t length, const char *boundary, struct view *view);

#endif
