/*
 * tasks/deploy/stages/certificate.h - waits for an external issuer, updates the DNS names in the certificates, and
 * renews them (STAGE_ISSUER, STAGE_CERTIFICATE and STAGE_RENEWAL).
 */
#ifndef TASKS_DEPLOY_STAGES_CERTIFICATE_H
#define TASKS_DEPLOY_STAGES_CERTIFICATE_H

#include "tasks/deploy/run/run.h"

/*
 * Adds a warning to `wanted` if the CA will expire before the external issuer is due to renew the server certificate.
 * Fails only when interrupted.
 */
int deploy_warn_of_early_expiry(const struct deploy_run *run, struct deploy_wanted *wanted, struct err *err)
	__attribute__((warn_unused_result));

/* Applies only the cert-manager Certificate, and waits until the issuer has written the certificate to its Secret. */
int deploy_await_issuer(struct deploy_run *run, const struct deploy_round *round, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Deletes the Certificate that this run created, and its Secret, after the deploy was refused. Does nothing if the run
 * has already made other changes to the cluster.
 */
void deploy_withdraw_certificate(const struct deploy_run *run);

/*
 * deploy_renew_certificate renews the server certificate before the apply, if its DNS names change or it expires soon.
 * With --wait=false, it also changes the lifetime.
 * deploy_change_names only changes the names. With is_test, it runs the checks, but stops before the first write.
 */
int deploy_renew_certificate(struct deploy_run *run, const struct deploy_round *round, struct err *err)
	__attribute__((warn_unused_result));
int deploy_change_names(struct deploy_run *run, const struct deploy_wanted *wanted, bool is_test, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Renews the remaining certificates once the servers are running, and updates round->wanted. If the Secret has a
 * newer certificate than the servers use, makes the servers load it.
 *
 * A failed renewal normally causes only a warning. However, if a certificate expires in less than CERTIFICATE_WARN_S,
 * the function fails if the renewal has failed or if the certificate's CA also expires. A failure to change the DNS
 * names in the certificate is always an error.
 */
int deploy_finish_certificates(struct deploy_run *run, struct deploy_round *round, struct err *err)
	__attribute__((warn_unused_result));

#endif
