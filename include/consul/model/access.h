/*
 * consul/model/access.h - the transport (tunnel or exec) and the ACL token that are used to query the servers of one
 * cluster.
 *
 * The plugin prefers the user's own token (--token-file, CONSUL_HTTP_TOKEN or CONSUL_HTTP_TOKEN_FILE). Otherwise it
 * uses the token in the servers' Secret (access_secret) if RBAC allows reading that Secret, or else no token. A tunnel
 * sends the token in a header, and exec passes it on stdin. The token never appears in a URL, in argv, in a log or in
 * an error.
 *
 * A server that has had no leader since it started accepts only its own recovery token (consul/security/acl.h), which
 * is stored in the same Secret. The recovery token is used only for such servers.
 */
#ifndef CONSUL_MODEL_ACCESS_H
#define CONSUL_MODEL_ACCESS_H

#include <stdbool.h>
#include <stddef.h>

#include "consul/model/agent_view.h"
#include "consul/model/owners/owner.h"
#include "kube/objects/objects.h"
#include "util/err.h"

struct access {
	enum agent_via via; /* VIA_NONE means: try a tunnel, and fall back to exec. */
	const char *given;  /* The token that the user specified, or NULL. It is borrowed, and must be kept secret. */

	/* The following fields are set when the servers' Secret is read or created. The struct owns them. */
	char *found;       /* The token from the Secret, or NULL. Must be kept secret. */
	int64_t written_at; /* When `found` was last written to the Secret, or 0 if unknown. */
	char *recovery;    /* The recovery token from that Secret, or NULL. Must be kept secret. */
	/*
	 * True if the Secret does not need to be read again, because the read succeeded or failed permanently. Stays
	 * false after a failure that may be temporary.
	 */
	bool looked;
	struct err err;    /* Why the Secret provided no token. Empty if it did, or if it was not requested. */
};

#define ACCESS_INIT { 0 }

/*
 * access_via returns the transport to use. VIA_NONE means that the transport is chosen automatically. access_token
 * returns the borrowed token to send, or NULL if there is none. If access is NULL, access_via returns VIA_NONE, and
 * access_token returns NULL.
 */
enum agent_via access_via(const struct access *access);
const char *access_token(const struct access *access);

/*
 * access_take sets the token from the Secret, and access_take_recovery sets the recovery token. Both take ownership of
 * token, which is wiped when it is freed.
 */
void access_take(struct access *access, char *token);
void access_take_recovery(struct access *access, char *token);

/*
 * Returns the borrowed recovery token, for a server that does not recognize the regular token. Returns NULL if there is
 * no recovery token, if the user specified a token, or if access is NULL.
 */
const char *access_recovery(const struct access *access);

/*
 * Returns true if the pods of set mount the Secret NAME-acl, which means that deploy created the cluster with ACLs
 * enabled.
 */
bool access_is_secured(const struct kube_statefulset *set);

/*
 * Returns the name of the Secret that would contain the token, as a new string. This is the Secret of HashiCorp's chart
 * if there is one, and otherwise NAME-acl-bootstrap, which deploy creates.
 */
char *access_secret(const struct kube_statefulset *set, const struct owner *owner) __attribute__((warn_unused_result));

/* Wipes and frees the tokens that access owns. */
void access_release(struct access *access);

/*
 * Extracts a token from the contents of a file or Secret. The token is the first line, without surrounding whitespace.
 * *ret_token is a new string that must be kept secret. Fails with ERR_INVALID in the same cases as access_check_token.
 */
int access_parse_token(const char *text, size_t length, char **ret_token, struct err *err)
    __attribute__((warn_unused_result));

/* Returns true if Consul's response text means that Consul does not recognize the token ("ACL not found"). */
bool access_is_unknown_token(const char *words);

/*
 * Checks that text can be sent as a token: it must have 1 to 512 printable ASCII characters and no spaces. Otherwise
 * fails with ERR_INVALID. The error message never contains the text.
 */
int access_check_token(const char *text, struct err *err) __attribute__((warn_unused_result));

#endif
