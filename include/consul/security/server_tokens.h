/*
 * consul/security/server_tokens.h - makes the running servers load the tokens in the Secret NAME-acl.
 *
 * A token that is set through Consul's API is lost with the next reload or restart, so the servers reload their files
 * instead. Source: Consul's agent/token/persistence.go. Required RBAC permission: pods/exec. Permission to patch pods is
 * optional.
 */
#ifndef CONSUL_SECURITY_SERVER_TOKENS_H
#define CONSUL_SECURITY_SERVER_TOKENS_H

#include "consul/security/acl_token.h"

/* This shell function exits with TOKEN_FILE_IS_OLD unless the file $1 contains the next line of stdin. */
#define TOKEN_FILE_FUNCTION                                                                                            \
	"has_token() { read -r token || exit 1; case $(cat \"$1\") in *\"$token\"*) ;; *) exit 3 ;; esac; }\n"
enum { TOKEN_FILE_IS_OLD = 3 };

/* All tokens are borrowed and secret, and may be NULL. */
struct server_tokens {
	const char *agent, *probe, *recovery;
	const char *old_recovery; /* The recovery token that the servers must refuse afterward. */
};

/*
 * Waits until the kubelet has updated each running server's files, reloads that server, and tries the recovery tokens
 * on it. A server that does not run reads the files when it starts. caller->server is not used. Blocks.
 */
int server_tokens_load(const struct acl_caller *caller, const struct cluster_state *state, const struct server_tokens *tokens,
		       const struct progress *progress, struct err *err) __attribute__((warn_unused_result));

#endif
