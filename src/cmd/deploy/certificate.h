/* The certificates during a deploy: other names, renewals, and the wait for an issuer. */
#ifndef CMD_DEPLOY_CERTIFICATE_H
#define CMD_DEPLOY_CERTIFICATE_H

#include "run.h"

/* Adds a warning to wanted if a CA expires before another tool renews the certificate. Fails only when interrupted. */
int deploy_warn_of_early_expiry(const struct deploy_run *run, struct deploy_wanted *wanted, struct err *err)
	__attribute__((warn_unused_result));

/* Applies only the Certificate, and waits for its Secret. */
int deploy_await_issuer(struct deploy_run *run, const struct deploy_round *round, struct err *err) __attribute__((warn_unused_result));

/* After a refusal, deletes a Certificate that this run has created, and its Secret, unless the run has changed more. */
void deploy_withdraw_certificate(const struct deploy_run *run);

/* Renews the servers' certificate before the apply, if it is due. The test stops at the first write. */
int deploy_renew_certificate(struct deploy_run *run, const struct deploy_round *round, struct err *err) __attribute__((warn_unused_result));
int deploy_test_renewal(struct deploy_run *run, const struct deploy_wanted *wanted, struct err *err) __attribute__((warn_unused_result));

/*
 * When the servers run, renews what is left, lets them load a newer certificate, and updates wanted->renewal. A failure is a
 * warning, unless a certificate has less than CERTIFICATE_WARN_S left. The same holds for a CA that expires soon.
 */
int deploy_finish_certificates(struct deploy_run *run, struct deploy_wanted *wanted, struct err *err) __attribute__((warn_unused_result));

/* Prints the line that says when the next deploy is due. */
void deploy_print_renewal(const struct deploy_run *run, const struct deploy_renewal *renewal);

#endif
