#include "consul/model/volume_spec.h"

#include "util/json.h"

struct volume_spec volume_spec_of(const cJSON *claim)
{
	return (struct volume_spec){ json_string_at(claim, "spec.resources.requests.storage"),
		                     json_string_at(claim, "spec.storageClassName") };
}

cJSON *volume_spec_claim(struct volume_spec spec)
{
	cJSON *resources = json_object("requests", json_object("storage", json_string(spec.size), NULL), NULL);

	return json_object(
	    "spec", json_object("resources", resources, "storageClassName", json_string(spec.class), NULL), NULL);
}
