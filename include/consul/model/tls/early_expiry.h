/*
 * consul/model/tls/early_expiry.h - detects a CA that expires before another tool renews the servers' certificate. Pure.
 *
 * cert-manager's CA issuer signs certificates that outlive the CA, and does not reissue them when the CA is renewed. The Secret
 * then keeps the old CA, and no new connection verifies between the CA's expiry and the certificate's renewal.
 *
 * Source: cert-manager 1.21, internal/controller/certificates/policies.
 */
#ifndef CONSUL_MODEL_EARLY_EXPIRY_H
#define CONSUL_MODEL_EARLY_EXPIRY_H

#include <cjson/cJSON.h>

#include "consul/model/tls/certificate.h"
#include "kube/config/printed_command.h"

/* Owns its strings. All fields are zero if no CA of the chain expires before the certificate does. */
struct early_expiry {
	struct certificate authority; /* the root or intermediate CA that expires first */
	int64_t leaf_expires_s;
	int64_t renewal_s;
	bool is_scheduled;      /* renewal_s is from cert-manager; otherwise it is assumed at two thirds of the lifetime */
	char *secret_name;
	char *certificate_name; /* cert-manager's Certificate; NULL if another tool writes the Secret */
};

void early_expiry_release(struct early_expiry *expiry);

/* Fills expiry from the Secret that contains leaf_pem. Missing or invalid certificates leave it empty. */
void early_expiry_find(struct early_expiry *expiry, const cJSON *secret, const char *leaf_pem, const char *bundle_pem);

/* Takes the renewal time from cert-manager's Certificate (may be NULL), if its status describes the same certificate. */
void early_expiry_take_schedule(struct early_expiry *expiry, const cJSON *certificate);

/* Returns whether the CA expires before the renewal. The functions below require that. */
bool early_expiry_precedes_renewal(const struct early_expiry *expiry);

/* Returns one sentence with the CA and both dates, as a new string. */
char *early_expiry_text(const struct early_expiry *expiry, int64_t now_s) __attribute__((warn_unused_result));

/* What the user must do. early_expiry_command returns the command for it. */
#define EARLY_EXPIRY_FIX "once the issuer has a renewed CA, issue the certificate again"

/* Returns the command that makes cert-manager reissue the certificate, as a new string, or NULL for another tool. */
char *early_expiry_command(const struct early_expiry *expiry, struct command_target target)
	__attribute__((warn_unused_result));

#endif
