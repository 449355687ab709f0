#include "injector.h"

#include <string.h>

#include "consul/model/owners/injector.h"
#include "consul/model/labels.h"
#include "consul/model/ports.h"
#include "util/json.h"
#include "util/mem.h"

static char *configurations_path(void)
{
	return kube_list_path(KUBE_MUTATING_WEBHOOKS, NULL, NULL);
}

static char *namespace_path(const struct cluster_state *state)
{
	return kube_object_path(KUBE_NAMESPACES, NULL, state->namespace_name);
}

/* The injector needs gRPC. `deploy --mesh` declares the port, and the user's own settings can open one. */
static bool may_serve_grpc(const struct cluster_state *state, const cJSON *set)
{
	const struct kube_container *container = state->agent.container;
	const char *settings = json_string_at(set, "spec.template.metadata.annotations|" MANIFEST_ANNOTATION_SETTINGS);

	for (size_t i = 0; container && i < container->port_count; i++)
		if (container->ports[i].number == PORT_GRPC || container->ports[i].number == PORT_GRPC_TLS)
			return true;
	return settings && strstr(settings, "grpc");
}

void injector_request(struct kube_batch *batch, const struct cluster_state *state, const cJSON *set)
{
	_cleanup_free_ char *path = configurations_path();

	if (!manifest_is_ours(set) || !may_serve_grpc(state, set) || injector_skips(json_at(set, "spec.template")) ||
	    kube_batch_find(batch, path))
		return;
	kube_batch_get(batch, TAKE(path));
	kube_batch_get(batch, namespace_path(state));
}

void injector_take(const struct kube_batch *batch, struct cluster_state *state, const cJSON *set)
{
	_cleanup_free_ char *of_list = configurations_path(), *of_namespace = namespace_path(state);
	const struct kube_call *list = kube_batch_find(batch, of_list), *home = kube_batch_find(batch, of_namespace);
	struct injector_dependency *injector = &state->diagnostics.injector;

	if (!list || !home)
		return;
	if (err_is_set(&list->err) || err_is_set(&home->err)) {
		err_copy(&injector->err, err_is_set(&list->err) ? &list->err : &home->err);
		return;
	}
	JSON_FOR_EACH (configuration, json_get(list->json, "items"))
		JSON_FOR_EACH (webhook, json_get(configuration, "webhooks"))
			if (injector_is_webhook(json_string_at(webhook, "name")) &&
			    kube_webhook_is_required(webhook, json_at(home->json, "metadata.labels"),
			                             json_at(set, "spec.template.metadata.labels")))
				replace_string(&injector->webhook, str_visible(json_string_at(webhook, "name"), 0));
}
