/*
 * tasks/rotate/certificate_steps.h - derives the next step of a renewal of the certificates, or of a CA change. Pure.
 *
 * The plugin updates the Secret, and the kubelet updates the files in the pods within two minutes. Each server is then
 * told to reload until its HTTPS port presents the new certificate.
 *
 * ca.crt, tls.crt and tls.key are in one Secret, NAME-tls, so a server that presents the new certificate has also
 * loaded the new ca.crt. Changing the CA takes three steps, each with a new server certificate:
 *   1. The bundle has both CAs, and the old CA signs the certificate. Afterward, all servers trust both CAs.
 *   2. The bundle has both CAs, and the new CA signs the certificate.
 *   3. The bundle has only the new CA, which signs the certificate. Afterward, no server trusts the old CA.
 * If the old CA has expired, only step 3 is performed.
 *
 * The Secret NAME-ca holds the current CA (tls.crt, tls.key), and during a change also the next CA (next.crt,
 * next.key). The two Secrets record the progress of a change, so the next run continues after an interruption. Before
 * each step, ca.crt is copied to the ConfigMap NAME-ca and to the Secrets described in consul/security/client_copies.h.
 * When all servers trust the new CA, client agents get ca.crt and a certificate signed by the new CA.
 *
 * If the CA stays, client agents get a new certificate after all servers present theirs.
 *
 * A Secret that another tool renews is not written. In that case, the servers only load its certificate.
 *
 * With HashiCorp's chart, the same steps write the chart's Secrets, and the certificate keeps its names. It
 * also keeps the chart's lifetime, because each Helm upgrade issues such a certificate anyway.
 *
 * A certificate is stored or loaded only after the bundle has verified it.
 */
#ifndef TASKS_ROTATE_CERTIFICATE_STEPS_H
#define TASKS_ROTATE_CERTIFICATE_STEPS_H

#include <stdbool.h>
#include <stdint.h>

#include "consul/model/owners/chart_secrets.h"
#include "consul/security/ca.h"
#include "util/err.h"

struct renew_request {
	const struct chart_secrets *chart; /* NULL unless the servers come from HashiCorp's chart */
	const char *datacenter;
	/* the new cluster domain, or NULL to keep it; other names are not affected */
	const char *cluster_domain;
	const struct key_pair *authority;   /* the user's CA, with its key; NULL uses the CA in the Secret, or a new CA */
	const char *key_in_use;             /* the private key of the current CA, if the Secret does not contain it */
	bool new_authority;                 /* replaces the current CA with `authority`, or with a new CA if that is NULL */
	const struct strv *added, *dropped; /* names and addresses to add and to remove; both NULL if there are none */
	int64_t days;                       /* the lifetime of new certificates (consul/model/tls/lifetime.h) */
	bool renews_agents;                 /* the agents of `client agent` get a new certificate even if the CA stays */
	bool only_loads;                    /* issues no certificate; the servers only load the certificate in the Secret */
	bool overwrites;                    /* writes the Secret even if another tool has taken it over */
	bool pauses;                        /* stops a CA change once all servers trust both CAs (step 1) */
	/* like `pauses`, but has no effect once the new CA has signed the certificate */
	bool prefers_pause;
	bool has_begun; /* an interrupted run has already replaced the CA */
};

/* What a run does with the CA. */
enum renew_course { RENEW_KEEPS_CA, RENEW_STARTS_CHANGE, RENEW_CONTINUES_CHANGE, RENEW_REPLACES_EXPIRED };

/* This struct holds the contents of the Secrets NAME-tls and NAME-ca. */
struct renew_state {
	char *bundle, *certificate; /* ca.crt and tls.crt from NAME-tls */
	struct err unusable;        /* if set, the reason why a server could not use NAME-tls */
	const char *renewer;        /* the other tool that renews NAME-tls (a static string), or NULL */
	struct key_pair authority;  /* tls.crt and tls.key from NAME-ca; the key is NULL if the user keeps it */
	struct key_pair next;       /* next.crt and next.key; the certificate is NULL unless the CA is being changed */
	bool needs_handover;        /* the chart does not issue its own certificates from the next CA yet */
};

void renew_state_release(struct renew_state *state);

enum renew_kind {
	RENEW_DONE,
	RENEW_SETTLE,      /* wait until every server presents the certificate in NAME-tls */
	RENEW_CERTIFICATE, /* issue a new certificate from the same CA */
	RENEW_PREPARE,     /* write the next CA to NAME-ca */
	RENEW_TRUST_BOTH,  /* CA change, step 1: trust both CAs; the old CA signs the certificate */
	RENEW_HAND_OVER,   /* make the chart issue certificates from the next CA, which all servers trust by now */
	RENEW_USE_NEW,     /* step 2 of a CA change */
	RENEW_TRUST_NEW,   /* CA change, step 3: trust only the new CA, which signs the certificate */
	RENEW_REPLACE,     /* the only step of a CA change if the current CA has expired */
	RENEW_ADOPT,       /* in the Secret NAME-ca, replace the current CA with the next CA */
};

/*
 * This struct holds the next step, and owns the values that the step writes to a Secret. Values that the step does not
 * write are NULL.
 */
struct renew_step {
	enum renew_kind kind;
	enum renew_course course;
	char *bundle;              /* written to NAME-tls, together with `server` */
	struct key_pair server;
	struct key_pair authority; /* written to NAME-ca by RENEW_ADOPT */
	struct key_pair next;      /* written by RENEW_PREPARE; RENEW_HAND_OVER and RENEW_REPLACE give its key to the chart */
};

#define RENEW_STEP_INIT { 0 }
void renew_step_release(struct renew_step *step);

/* This struct describes the cluster and the user's request. All pointers are borrowed. */
struct renew_order {
	const struct renew_request *request;
	const char *name;
	const char *secret; /* the Secret with the server certificate, or NULL for NAME-tls */
	const char *namespace_name;
	const struct connection_flags *connection; /* used for the commands in hints; may be NULL */
	int64_t now_s;
	bool settled; /* every server presents the certificate in NAME-tls */
	bool begun;   /* the requested change is already in progress or done, so it must not start again */
};

/* The caller sets the members now_s, settled and begun of the result. */
struct renew_order renew_order_of(const struct renew_request *request, const struct cluster_state *state);

/* Refuses unless all servers respond. A server that is down would return with an old certificate, or an old bundle. */
int renew_check_servers(const struct cluster_state *state, struct err *err) __attribute__((warn_unused_result));

/*
 * Computes the next step. Fails with ERR_REFUSED if the two Secrets do not match, or if a new certificate is needed but
 * another tool manages the certificate, or the signing CA's key is missing. Fails with ERR_INVALID if a certificate or
 * a key is invalid.
 */
int renew_next(const struct renew_state *state, const struct renew_order *order, struct renew_step *ret_step,
               struct err *err) __attribute__((warn_unused_result));

/* Returns whether the next CA has signed the server certificate, or the current CA has expired. */
bool renew_is_past_pause(const struct renew_state *state, int64_t now_s);

/* Returns whether clients need the next CA. They do not if it has the key of the current CA, which is still valid. */
bool renew_has_new_key(const struct renew_state *state, int64_t now_s);

/* These functions return new strings. renew_describe_step returns the line that reports a step, or NULL. */
char *renew_describe_step(const struct renew_order *order, enum renew_kind kind) __attribute__((warn_unused_result));
char *renew_secret_name(const struct renew_order *order) __attribute__((warn_unused_result));
char *renew_ca_secret_name(const struct renew_order *order) __attribute__((warn_unused_result));
char *renew_server_name(const struct renew_request *request) __attribute__((warn_unused_result)); /* "server.dc1.consul" */

#endif
