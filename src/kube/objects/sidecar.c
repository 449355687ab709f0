#include "kube/objects/sidecar.h"

#include "util/json.h"
#include "util/mem.h"

static const struct {
	const char *where, *key, *value;
} marks[] = {
	{ "labels", "sidecar.istio.io/inject", "false" },
	{ "labels", "kuma.io/sidecar-injection", "disabled" },
	{ "annotations", "linkerd.io/inject", "disabled" },
	{ "annotations", "consul.hashicorp.com/connect-inject", "false" },
};

cJSON *kube_without_sidecars(cJSON *metadata)
{
	for (size_t i = 0; i < ARRAY_SIZE(marks); i++) {
		cJSON *entries = json_member(metadata, marks[i].where);

		if (!entries)
			entries = cJSON_AddObjectToObject(metadata, marks[i].where);
		json_set(entries, marks[i].key, json_string(marks[i].value));
	}
	return metadata;
}
