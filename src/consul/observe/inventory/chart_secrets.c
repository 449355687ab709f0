#include "consul/observe/inventory/chart_secrets.h"

#include "kube/objects/secret.h"
#include "kube/rest/resource.h"

int chart_secrets_read(struct kube_client *client, const struct cluster_state *state, int64_t deadline_ms,
                       struct chart_secrets *ret_secrets, struct err *err)
{
	struct chart_secret *const wanted[] = { &ret_secrets->gossip_key, &ret_secrets->certificate, &ret_secrets->ca,
		                                &ret_secrets->ca_key };
	_cleanup_free_ char *path = kube_object_path(KUBE_STATEFULSETS, state->namespace_name, state->set.name);
	_cleanup_json_ cJSON *set = NULL;

	if (kube_client_get(client, path, deadline_ms, &set, err) < 0)
		return err_wrap(err, "cannot read statefulset.apps/%s", state->set.name);
	chart_secrets_locate(state, json_at(set, "spec.template"), ret_secrets);
	for (size_t i = 0; i < ARRAY_SIZE(wanted); i++) {
		struct chart_secret *secret = wanted[i];
		struct err *failure = &secret->unavailable;
		_cleanup_json_secret_ cJSON *object = NULL;

		if (!secret->source.name)
			continue;
		if (secret_read(client, state->namespace_name, secret->source.name, deadline_ms, &object, failure) == 0)
			chart_secrets_take(ret_secrets, secret, object);
		else if (failure->kind != ERR_NOT_FOUND && failure->kind != ERR_FORBIDDEN)
			return err_move(err, failure);
		if (secret == &ret_secrets->ca_key &&
		    secret_text(object, CHART_CA_NEXT ".crt", &ret_secrets->next_ca, err) < 0)
			return -1;
	}
	return 0;
}
