/*
 * consul/security/rotate_certs.h - renews the certificates of a running cluster, without restarts: it changes the Secret, the
 * kubelet updates the files in the pods (within two minutes), and each server is told to reload until its HTTPS port
 * presents the new certificate.
 *
 * ca.crt, tls.crt and tls.key are in one Secret, NAME-tls: a server that presents the new certificate has also loaded
 * the new ca.crt. So a new authority takes three turns, each with another certificate:
 *   1. bundle old+new, certificate by the old one      all servers trust both
 *   2. bundle old+new, certificate by the new one
 *   3. bundle new,     certificate by the new one      no server trusts the old one
 * An authority that has expired gets only turn 3.
 * Secret NAME-ca has the authority in use (tls.crt, tls.key), and the next one during such a change (next.crt,
 * next.key). The two Secrets show the state of a change: after an interruption the next run continues.
 * The ConfigMap NAME-ca and the Secrets of consul/security/client_copies.h get ca.crt before the next step. Client agents get
 * it, and a certificate by the new authority, when all servers trust that.
 *
 * A Secret that another tool renews is not written: the servers only load its certificate.
 *
 * ACL: agent:write (reload). Servers reload one at a time; if one does not present the new certificate, the run stops.
 */
#ifndef CONSUL_SECURITY_ROTATE_CERTS_H
#define CONSUL_SECURITY_ROTATE_CERTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "consul/agent/access.h"
#include "consul/model/cluster_state.h"
#include "consul/run/poller.h"
#include "consul/run/progress.h"
#include "consul/security/ca.h"
#include "kube/rest/client.h"
#include "util/err.h"

struct renew_request {
	const char *datacenter;
	const char *cluster_domain;         /* NULL: as in the certificate in use, whose other names always stay */
	const struct key_pair *authority;   /* the user's, with key; NULL: that of the Secret, or a new one */
	const char *key_in_use;             /* secret; of the authority in use, if its Secret has no key */
	bool new_authority;                 /* replace the authority in use by authority, or (NULL) by a new one */
	const struct strv *added, *dropped; /* names and addresses that change; both NULL: none */
	bool only_loads;                    /* no new certificate: the servers load that of the Secret */
	bool overwrites;                    /* also a Secret that another tool has taken over */
	bool pauses;                        /* stop when all servers have finished turn 1 */
	bool prefers_pause;                 /* the same, but no refusal if the change cannot stop there */
};

struct renew_result {
	char *bundle;   /* owned: ca.crt at the end, if the run has worked on a change of the authority; else NULL */
	bool is_paused; /* that change has not ended */
};

/*
 * Renews the certificates. state must be recent. ERR_REFUSED: a server is missing, TLS is off, deploy did not create
 * the Secret, or the key of the authority in use is missing (the user keeps it) and was not given. ERR_TIMEOUT: a
 * server still presents the old certificate; run it again to continue. Errors of progress are passed on.
 * ret_result may be NULL.
 */
int rotate_certs(struct kube_client *client, const struct cluster_state *state, const struct access *access,
		 const struct renew_request *request, const struct progress *progress, int64_t deadline_ms,
		 struct renew_result *ret_result, struct err *err) __attribute__((warn_unused_result));

/* ---------------------------------------------------------------------------------------------- next */

/* The content of the two Secrets. */
struct renew_state {
	char *bundle, *certificate; /* NAME-tls: ca.crt, tls.crt */
	struct err unusable;        /* why a server could not use them */
	const char *renewer;        /* static: the other tool that renews them; NULL: none */
	struct key_pair authority;  /* NAME-ca: tls.crt, tls.key (NULL: the user keeps it) */
	struct key_pair next;       /* next.crt, next.key; without a certificate the authority is not being changed */
};

void renew_state_release(struct renew_state *state);

enum renew_kind {
	RENEW_DONE,
	RENEW_SETTLE,      /* wait until every server presents the certificate of NAME-tls */
	RENEW_CERTIFICATE, /* a new certificate by the same authority */
	RENEW_PREPARE,     /* write the next authority to NAME-ca */
	RENEW_TRUST_BOTH,  /* turn 1 */
	RENEW_USE_NEW,     /* turn 2 */
	RENEW_TRUST_NEW,   /* turn 3 */
	RENEW_REPLACE,     /* the only turn, if the authority in use has expired */
	RENEW_ADOPT,       /* make the next authority the one in use, in NAME-ca */
};

/* The next step, and the values that it writes to a Secret (NULL: not changed). Owned. */
struct renew_step {
	enum renew_kind kind;
	char *bundle;              /* of NAME-tls, with */
	struct key_pair server;
	struct key_pair authority; /* of NAME-ca: after RENEW_ADOPT */
	struct key_pair next;      /* of NAME-ca: after RENEW_PREPARE */
};

#define RENEW_STEP_INIT { 0 }
void renew_step_release(struct renew_step *step);

/* The cluster and the user's request. Borrowed. */
struct renew_order {
	const struct renew_request *request;
	const char *name;
	const char *secret; /* NULL: NAME-tls */
	const char *namespace_name;
	const struct connection_flags *connection; /* for hints; NULL: none */
	int64_t now_s;
	bool settled; /* every server presents the certificate of NAME-tls */
	bool begun;   /* the requested change has begun, in this run or an earlier one: do not begin another */
};

/* ERR_REFUSED as in consul/security/rotate_certs.h; ERR_INVALID: the Secrets do not match. */
int renew_next(const struct renew_state *state, const struct renew_order *order, struct renew_step *ret_step,
               struct err *err) __attribute__((warn_unused_result));

/* --------------------------------------------------------------------------------------------- doing */

/* What the loop needs of the outside. Each function has its own time limit. */
struct renew_ops {
	void *context;
	size_t count; /* of servers */
	const char *(*server_name)(void *context, size_t server);

	int (*read)(void *context, struct renew_state *ret_state, struct err *err);

	/* Changes a Secret. ERR_CONFLICT: another user changed it since it was read. */
	int (*write)(void *context, const struct renew_step *step, struct err *err);

	/* Gives clients the authorities. May be NULL. */
	int (*publish)(void *context, const char *bundle, struct err *err);

	/* The certificate that the server presents; NULL: it has no HTTPS. */
	int (*present)(void *context, size_t server, char **ret_pem, struct err *err);

	/* Tells the server to read its files again. */
	int (*reload)(void *context, size_t server, struct err *err);

	/* Makes the kubelet update the pod's files now. A missing permission is not an error. */
	int (*hurry)(void *context, size_t server, const char *fingerprint, struct err *err);

	int64_t (*now_s)(void *context);
	struct poller_clock clock;
};

/* Sets order's now_s, settled and begun itself. */
int renew_run(const struct renew_ops *ops, struct renew_order *order, const struct progress *progress, int64_t deadline_ms,
	      struct err *err) __attribute__((warn_unused_result));

#endif
