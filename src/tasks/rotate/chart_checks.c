#include "chart_checks.h"

#include "consul/model/inventory/federation.h"
#include "consul/model/owners/rotation_steps.h"
#include "util/mem.h"

static int refuse(const char *what, const struct strv *steps, struct err *err)
{
	_cleanup_free_ char *hint = strv_join(steps, "\n", "\n");

	err_wrap(err, "cannot rotate %s", what);
	err_hint(err, "%s", hint);
	return err_label(err, "refused");
}

/* Federated datacenters share the keyring and the CA, but each has its own Secrets. */
int rotation_check_one_datacenter(const struct cluster_state *state, const char *what, struct err *err)
{
	_cleanup_free_ char *names = federation_text(state);

	if (!names)
		return 0;
	return err_set(err, ERR_REFUSED, "%s is shared with %s, and the plugin cannot update the copies there", what,
	               names);
}

int chart_check_gossip_key(const struct cluster_state *state, const struct chart_secrets *secrets, struct err *err)
{
	_cleanup_strv_ struct strv steps = STRV_INIT;

	if (secrets->lacks_gossip_key)
		return err_set(err, ERR_REFUSED,
		               "statefulset.apps/%s does not encrypt gossip: there is no key to change",
		               state->set.name);
	if (chart_secret_check_writable(&secrets->gossip_key, err) == 0 &&
	    rotation_check_one_datacenter(state, "the key", err) == 0)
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
	return unfinished_has(&state->unfinished, UNFINISHED_CERTIFICATE);
}

bool chart_only_loads(const struct cluster_state *state, const struct chart_secrets *secrets, bool has_key)
{
	_cleanup_err_ struct err reason = ERR_INIT;

	return check_issuing(secrets, has_key, &reason) < 0 && awaits_reload(state, secrets);
}

int chart_check_certificate(const struct cluster_state *state, const struct chart_secrets *secrets, bool has_key,
                            struct err *err)
{
	_cleanup_strv_ struct strv steps = STRV_INIT;

	if (chart_only_loads(state, secrets, has_key) || check_issuing(secrets, has_key, err) == 0)
		return 0;
	rotation_steps_certificate(state, secrets, &steps);
	return refuse("the certificate", &steps, err);
}

/* -------------------------------------------------------------------------------------------------- CA */

static int check_ca_secrets(const struct chart_secrets *secrets, struct err *err)
{
	if (chart_secret_check_writable(&secrets->ca, err) < 0 ||
	    chart_secret_check_writable(&secrets->certificate, err) < 0)
		return -1;
	if (secrets->ca.source.is_fixed)
		return err_set(err, ERR_REFUSED, "the servers mount their CA with subPath, so they cannot reload it");
	/* An interrupted run can leave a key that does not match the CA yet. */
	if (secrets->next_ca && !secrets->ca_key.owner)
		return 0;
	return chart_secret_check_writable(&secrets->ca_key, err) < 0 ? err_wrap(err, "its private key") : 0;
}

int chart_check_ca(const struct cluster_state *state, const struct chart_secrets *secrets, struct err *err)
{
	_cleanup_strv_ struct strv steps = STRV_INIT;

	if (check_ca_secrets(secrets, err) == 0 && rotation_check_one_datacenter(state, "the CA", err) == 0)
		return 0;
	strv_add(&steps, ROTATION_CA_ADVICE);
	return refuse("the CA", &steps, err);
}

int chart_check_agents(const struct ca_holders *holders, struct err *err)
{
	const struct cluster_state *state = holders->state;

	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count) {
		if (!ca_holder_is_chart_agent(state, workload) || !ca_holder_of(holders, workload)->has_old_process)
			continue;
		err_set(err, ERR_REFUSED,
		        "%s has pods from before the new CA; if the rotation finished now, these agents could not "
		        "reconnect to the servers",
		        workload->name);
		return printed_hint(err, cluster_state_target(state),
		                    "when their applications have both CAs, restart the agents: kubectl consul restart "
		                    "--agents {set}\nto finish the rotation anyway, add --pause=false");
	}
	return 0;
}
