#include "consul/security/rotate_chart.h"

#include "consul/model/owners/rotation_steps.h"
#include "util/mem.h"

static int refuse(const char *what, const struct strv *steps, struct err *err)
{
	_cleanup_free_ char *hint = strv_join(steps, "\n", "\n");

	err_wrap(err, "cannot rotate %s", what);
	err_hint(err, "%s", hint);
	return err_label(err, "refused");
}

/* Consul changes the keyring in all federated datacenters, whose Secrets would keep the old key. */
static int check_one_datacenter(const struct cluster_state *state, struct err *err)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (server->view.self_known && server->view.self.datacenters > 1)
			return err_set(err, ERR_REFUSED,
			               "other datacenters share the key, and the plugin cannot update their copies");
	return 0;
}

int rotate_chart_check_gossip_key(const struct cluster_state *state, const struct chart_secrets *secrets,
                                  struct err *err)
{
	_cleanup_strv_ struct strv steps = STRV_INIT;

	if (secrets->lacks_gossip_key)
		return err_set(err, ERR_REFUSED,
		               "statefulset.apps/%s does not encrypt gossip: there is no key to change",
		               state->set.name);
	if (chart_secret_check_writable(&secrets->gossip_key, err) == 0 && check_one_datacenter(state, err) == 0)
		return 0;
	rotation_steps_gossip_key(state, secrets, &steps);
	return refuse("the gossip key", &steps, err);
}

static int check_issuing(const struct chart_secrets *secrets, bool has_key, struct err *err)
{
	if (chart_secret_check_writable(&secrets->certificate, err) < 0)
		return -1;
	if (!secrets->ca.text)
		return err_set(err, ERR_REFUSED, "the CA is unavailable: %s", secrets->ca.unavailable.message);
	if (!secrets->ca_key.text && !has_key)
		return err_set(err, ERR_REFUSED, "the CA's key is unavailable: %s",
		               secrets->ca_key.unavailable.message);
	return 0;
}

/* Returns true if a server presents a different certificate from the one in the Secret. */
static bool awaits_reload(const struct cluster_state *state, const struct chart_secrets *secrets)
{
	_cleanup_err_ struct err invalid = ERR_INIT;
	_cleanup_free_ char *stored = NULL;

	if (!secrets->certificate.text || !secrets->ca.text ||
	    certificate_fingerprint(secrets->certificate.text, &stored, &invalid) < 0)
		return false;
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (!server->other && server->view.certificate.known &&
		    !str_equal(server->view.certificate.fingerprint, stored))
			return true;
	/* An interrupted run may have reloaded all servers without removing its annotation. */
	return state->rotates_certs;
}

int rotate_chart_check_certificate(const struct cluster_state *state, const struct chart_secrets *secrets, bool has_key,
                                   bool *ret_only_loads, struct err *err)
{
	_cleanup_strv_ struct strv steps = STRV_INIT;

	*ret_only_loads = false;
	if (check_issuing(secrets, has_key, err) == 0)
		return 0;
	if (awaits_reload(state, secrets)) {
		err_release(err);
		*ret_only_loads = true;
		return 0;
	}
	rotation_steps_certificate(state, secrets, &steps);
	return refuse("the certificate", &steps, err);
}
