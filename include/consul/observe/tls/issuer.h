/*
 * consul/observe/tls/issuer.h - reads cert-manager's objects: why a certificate is not issued, and when it will be
 * renewed.
 *
 * Each function blocks until deadline_ms at the latest, and fails only when it is interrupted.
 * RBAC, all optional: get on certificates, issuers and clusterissuers; list on certificaterequests.
 * Source: cert-manager's API reference, cert-manager.io/v1.
 */
#ifndef CONSUL_OBSERVE_ISSUER_H
#define CONSUL_OBSERVE_ISSUER_H

#include "consul/model/gaps.h"
#include "consul/model/tls/early_expiry.h"
#include "kube/rest/client.h"
#include "util/str.h"

/* The struct owns its strings. `issuer` and `problems` are safe to print. */
struct issuer_status {
	char *issuer;          /* "Issuer \"company\"" */
	bool is_ready;         /* the issuer was read, and is ready */
	bool is_self_signed;   /* the issuer has the type SelfSigned */
	/*
	 * Whether the newest request was denied or has failed, or the Certificate reports a failure. cert-manager then
	 * retries only after a backoff.
	 */
	bool request_failed;
	struct strv problems;  /* sentences that quote cert-manager, the root cause first */
	struct gaps gaps;
};

void issuer_status_release(struct issuer_status *status);

/* Adds "SUBJECT (REASON)" for each gap. The texts are safe to print. */
void issuer_list_gaps(const struct issuer_status *status, struct strv *texts);

/*
 * Reads only the issuer that `certificate` refers to. `certificate` is the JSON of a Certificate, which does not have
 * to exist in the cluster yet.
 */
int issuer_read(struct kube_client *client, const char *namespace_name, const cJSON *certificate, int64_t deadline_ms,
		struct issuer_status *ret_status, struct err *err) __attribute__((warn_unused_result));

/* Reads the issuer, the live Certificate and its newest CertificateRequest. */
int issuer_read_progress(struct kube_client *client, const char *namespace_name, const cJSON *certificate,
			 int64_t deadline_ms, struct issuer_status *ret_status, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Replaces the assumed renewal time in expiry with the time that cert-manager has scheduled, if that can be read. Sends
 * no request if expiry has no certificate name.
 */
int issuer_read_schedule(struct kube_client *client, const char *namespace_name, int64_t deadline_ms,
			 struct early_expiry *expiry, struct err *err) __attribute__((warn_unused_result));

#endif
