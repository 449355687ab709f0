/*
 * consul/model/tls/early_expiry.h - detects a CA that expires before another tool renews the servers' certificate.
 * Pure.
 *
 * cert-manager's CA issuer signs certificates that outlive the CA, and does not reissue them when the CA is renewed.
 * The Secret then keeps the old CA. From the CA's expiry until the certificate's renewal, every new connection fails
 * verification.
 *
 * Source: cert-manager 1.21, internal/controller/certificates/policies.
 */
#ifndef CONSUL_MODEL_EARLY_EXPIRY_H
#define CONSUL_MODEL_EARLY_EXPIRY_H

#include <cjson/cJSON.h>

#include "consul/model/tls/certificate.h"
#include "kube/config/printed_command.h"

/*
 * This struct describes a CA that expires before the certificate that it signed. All fields are zero if the chain has
 * no such CA. The struct owns its strings.
 */
struct early_expiry {
	struct certificate authority; /* the root or intermediate CA that expires first */
	int64_t leaf_expires_s;
	int64_t renewal_s;
	/*
	 * This flag is true if renewal_s comes from cert-manager. Otherwise renewal_s is an estimate: two thirds of the
	 * certificate's lifetime, or its expiry if renewal is disabled.
	 */
	bool is_scheduled;
	char *secret_name;
	char *certificate_name; /* cert-manager's Certificate; NULL if another tool writes the Secret */
};

void early_expiry_release(struct early_expiry *expiry);

/*
 * Fills in expiry from the Secret that contains leaf_pem. If a certificate is missing or invalid, expiry remains empty.
 */
void early_expiry_find(struct early_expiry *expiry, const cJSON *secret, const char *leaf_pem, const char *bundle_pem);

/*
 * Reads the renewal time from cert-manager's Certificate object, if its status describes the same certificate.
 * certificate may be NULL.
 */
void early_expiry_take_schedule(struct early_expiry *expiry, const cJSON *certificate);

/*
 * Returns whether the CA expires before the certificate is renewed. Call the functions below only if this function
 * returns true.
 */
bool early_expiry_precedes_renewal(const struct early_expiry *expiry);

/* Returns a new string with one sentence that states the CA, its expiry date and the renewal date. */
char *early_expiry_text(const struct early_expiry *expiry, int64_t now_s) __attribute__((warn_unused_result));

/* This text tells the user what to do. early_expiry_command returns the corresponding command. */
#define EARLY_EXPIRY_FIX "after the issuer's CA has been renewed, reissue the certificate"

/* Returns the command that makes cert-manager reissue the certificate, as a new string, or NULL for another tool. */
char *early_expiry_command(const struct early_expiry *expiry, struct command_target target)
	__attribute__((warn_unused_result));

#endif
