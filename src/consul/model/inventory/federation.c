#include "consul/model/inventory/federation.h"

void federation_add_names(const struct cluster_state *state, struct strv *names)
{
	const struct datacenters *datacenters = &state->inventory.datacenters;

	ARRAY_FOR_EACH (name, datacenters->federated.items, datacenters->federated.count)
		strv_addf(names, "datacenter %s", *name);
	if (err_is_set(&datacenters->federated_err))
		strv_add(names, "another datacenter");
}

char *federation_text(const struct cluster_state *state)
{
	_cleanup_strv_ struct strv names = STRV_INIT;

	federation_add_names(state, &names);
	return names.count > 0 ? strv_join(&names, ", ", " and ") : NULL;
}
