/* This file checks whether the cert-manager issuer of the servers' Certificate can issue a usable certificate. */
#include "consul/model/tls/tls_secret.h"
#include "input.h"
#include "util/json.h"

const struct apply_object *preflight_certificate(const struct preflight_request *request)
{
	ARRAY_FOR_EACH (object, request->objects->items, request->objects->count)
		if (!object->source && apply_is_kind(object, "Certificate"))
			return object;
	return NULL;
}

static bool keeps_issuer(const struct apply_object *certificate)
{
	return certificate->live && cJSON_Compare(json_at(certificate->live, "spec.issuerRef"),
	                                          json_at(certificate->json, "spec.issuerRef"), true);
}

/*
 * An issuer that is not ready may become ready within seconds, so a real deploy only prints a warning, and then waits.
 */
void check_issuer(const struct preflight_input *input, struct preflight_check *check)
{
	const struct apply_object *certificate = preflight_certificate(input->request);
	const struct issuer_status *status = &input->issuer;

	if (!certificate)
		return;
	if (status->is_self_signed) {
		check_say(check, keeps_issuer(certificate) ? PREFLIGHT_NOTE : PREFLIGHT_PROBLEM,
		          "%s issues self-signed certificates, so " TLS_SECRET_OWN_CA_EFFECT, status->issuer);
		check_hint(check, check->outcome, TLS_SECRET_OWN_CA_FIX ": kubectl consul explain certificates");
	} else if (status->problems.count > 0) {
		check_say(check, input->request->needs_ready_issuer ? PREFLIGHT_PROBLEM : PREFLIGHT_NOTE, "%s",
		          status->problems.items[0]);
		check_hint(check, check->outcome,
		           "no certificate can be issued or renewed; fix the issuer, or correct certificateIssuer in "
		           "the values file");
		check->is_warning = check->outcome == PREFLIGHT_NOTE;
	} else if (status->is_ready) {
		check_say(check, PREFLIGHT_FINE, "%s is ready", status->issuer);
	} else {
		_cleanup_strv_ struct strv unread = STRV_INIT;

		issuer_list_gaps(status, &unread);
		check_say(check, PREFLIGHT_UNKNOWN, "not checked: %s", unread.items[0]);
	}
}
