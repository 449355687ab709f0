/*
 * tls_secrets.h - reads the Secrets with the certificates, and writes the steps of certificate_steps.h to them. The
 * functions block.
 *
 * On servers of `deploy`, each step writes one Secret: NAME-tls or NAME-ca.
 *
 * HashiCorp's chart has up to three Secrets: one each for the server certificate, the CA bundle and the CA's key. Its
 * hook job and its client agents issue certificates themselves, using that key and the first certificate of the bundle.
 * During a CA change, the key's Secret also holds both CAs with their keys (CHART_CA_NEXT and CHART_CA_PREVIOUS). The
 * previous CA stays there afterward, because the user may have no other copy of its key. A step can write two of these
 * Secrets. If a run is interrupted between them, the servers can still restart, and the next run continues.
 *
 * Source: consul-k8s 2.0.3, subcommand/tls-init and templates/client-daemonset.yaml.
 */
#ifndef CONSUL_ROTATION_TLS_SECRETS_H
#define CONSUL_ROTATION_TLS_SECRETS_H

#include "tasks/rotate/certificate_steps.h"
#include "tasks/rotate/ops.h"

struct tls_secrets {
	const struct rotation_ops *ops;
	cJSON *certificate, *ca, *ca_key; /* The Secrets as they were last read. A shared Secret is stored only once. */
	bool has_written;
};

void tls_secrets_release(struct tls_secrets *secrets);

/* The caller releases ret_state even after a failure. */
int tls_secrets_read(struct tls_secrets *secrets, const struct renew_order *order, struct renew_state *ret_state,
		     struct err *err) __attribute__((warn_unused_result));

/* Fails with ERR_CONFLICT if a Secret has changed since tls_secrets_read. */
int tls_secrets_write(struct tls_secrets *secrets, const struct renew_order *order, const struct renew_step *step,
		      struct err *err) __attribute__((warn_unused_result));

#endif
