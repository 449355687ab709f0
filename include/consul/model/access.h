/*
 * consul/model/access.h - how to reach the servers of one cluster: by tunnel or by exec, and with which ACL token.
 *
 * The token is the first of: the user's own (--token-file, CONSUL_HTTP_TOKEN, CONSUL_HTTP_TOKEN_FILE); the one in the
 * servers' Secret (access_secret), if RBAC allows reading it; none. A tunnel sends it as a header, exec over stdin: it is
 * never in a URL, in argv, in a log, or in an error.
 *
 * A server that has had no leader since it started knows no token except its own recovery token
 * (consul/security/acl.h), which is in the same Secret. The recovery token is used for such servers only.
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
	enum agent_via via; /* VIA_NONE: tunnel, else exec */
	const char *given;  /* the user's token; secret, borrowed; NULL: none */

	/* What observe found; owned. */
	char *found;       /* the Secret's token; secret; NULL: none */
	char *recovery;    /* the servers' recovery token, of the same Secret; secret; NULL: none */
	bool looked; /* the Secret was read, or cannot be: do not read it again */
	struct err err;    /* why the Secret could not be read; empty: it was read, or deploy did not create it */
};

#define ACCESS_INIT { 0 }

/*
 * Tunnel or exec (VIA_NONE: auto), and the token to send, borrowed (NULL: none). access may be NULL: auto, without
 * a token.
 */
enum agent_via access_via(const struct access *access);
const char *access_token(const struct access *access);

/* Sets the token that was found, or the recovery token. Takes ownership; secret. */
void access_take(struct access *access, char *token);
void access_take_recovery(struct access *access, char *token);

/*
 * The token for a server that does not know the other one; borrowed. NULL: none, or the user gave a token. access
 * may be NULL.
 */
const char *access_recovery(const struct access *access);

/* Whether the pods of set mount the Secret NAME-acl: deploy made the cluster, with ACLs. */
bool access_is_secured(const struct kube_statefulset *set);

/* The Secret with the token, if there is one: that of HashiCorp's chart, else deploy's NAME-acl-bootstrap. New string. */
char *access_secret(const struct kube_statefulset *set, const struct owner *owner) __attribute__((warn_unused_result));

/* Wipes what is owned. */
void access_release(struct access *access);

/*
 * Reads the token in the text of a file or Secret: its first line without surrounding white space. A new string,
 * secret. ERR_INVALID as access_check_token.
 */
int access_parse_token(const char *text, size_t length, char **ret_token, struct err *err)
    __attribute__((warn_unused_result));

/* Whether Consul's answer says that it does not know the token ("ACL not found"). */
bool access_is_unknown_token(const char *words);

/*
 * Whether text may be sent as a token: 1 to 512 printable ASCII characters, no space. ERR_INVALID otherwise; the text is
 * not quoted.
 */
int access_check_token(const char *text, struct err *err) __attribute__((warn_unused_result));

#endif
