#include "consul/definition/agents_ca.h"

#include "consul/manifest/values.h"
#include "consul/model/tls/lifetime.h"

static int refuse_without_key(struct command_target target, const struct deploy_existing *existing, struct err *err)
{
	if (existing->renewer)
		err_set(err, ERR_REFUSED,
		        "the plugin needs the CA's key to sign the client agents' certificate, but does not have that "
		        "key, because %s issues the servers' certificate",
		        existing->renewer);
	else
		err_set(err, ERR_REFUSED,
		        "secret/%s-ca does not contain the CA's key, which is needed to sign the client agents' "
		        "certificate",
		        target.set_name);
	return err_hint(err, "specify your CA with --tls-ca-cert and --tls-ca-key, or enable the service mesh (deploy "
	                     "--mesh) so that the servers issue certificates to client agents");
}

int deploy_find_agents_authority(struct command_target target, const struct key_pair *own,
                                 const struct deploy_existing *existing, struct client_credentials_request *keys,
                                 struct err *err)
{
	_cleanup_free_ char *secret = values_tls_secret(existing->values, target.set_name);

	keys->authority = own ? own : &existing->authority_pair;
	keys->bundle = existing->bundle;
	keys->days = lifetime_days(existing->values);
	keys->servers_chain = existing->certificate;
	if (!keys->authority->certificate || !keys->authority->key)
		return refuse_without_key(target, existing, err);
	if (keys->bundle)
		return client_credentials_check_authority(keys, err);
	err_set(err, ERR_REFUSED, "cannot read " MANIFEST_KEY_AUTHORITY " of secret/%s, which client agents need",
	        secret);
	return printed_hint(err, target, "check the Secret: kubectl describe secret %s {namespace}", secret);
}
