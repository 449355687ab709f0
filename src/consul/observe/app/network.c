/*
 * This file reads the Kubernetes objects between an application and an agent: Services, pods, namespaces and
 * NetworkPolicies.
 */
#include "observer.h"
#include "util/format.h"
#include "util/json.h"

char *app_selector_text(const cJSON *labels)
{
	_cleanup_strv_ struct strv pairs = STRV_INIT;

	JSON_FOR_EACH (label, labels)
		if (label->string && cJSON_IsString(label))
			strv_addf(&pairs, "%s=%s", label->string, label->valuestring);
	return pairs.count > 0 ? strv_join(&pairs, ",", ",") : NULL;
}

static void move_items(cJSON *list, cJSON *array)
{
	cJSON *items = json_member(list, "items");

	while (cJSON_IsArray(items) && items->child)
		cJSON_AddItemToArray(array, cJSON_DetachItemFromArray(items, 0));
}

int app_read_services(const struct app_observer *observer, struct err *err)
{
	struct app *app = observer->app;
	_cleanup_free_ char *named = app->settings.host ? route_namespace_of(app->settings.host) : NULL;
	_cleanup_batch_ struct kube_batch batch = APP_BATCH(observer->cluster);
	_cleanup_strv_ struct strv namespaces = STRV_INIT;

	strv_add(&namespaces, observer->state->namespace_name);
	strv_add_once(&namespaces, app->reference.namespace_name);
	if (named)
		strv_add_once(&namespaces, named);
	ARRAY_FOR_EACH (name, namespaces.items, namespaces.count)
		kube_batch_get(&batch, kube_list_path(KUBE_SERVICES, *name, NULL));
	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	cJSON_Delete(app->services);
	app->services = cJSON_CreateArray();
	ARRAY_FOR_EACH (call, batch.calls, batch.count) {
		move_items((*call)->json, app->services);
		if (!err_is_set(&app->services_err))
			err_move(&app->services_err, &(*call)->err);
	}
	return 0;
}

/* Returns the API path that lists the pods to which the application's Consul address might lead, or NULL. */
static char *pods_path(const struct app *app, const struct app_route *route)
{
	_cleanup_free_ char *selector = app_selector_text(json_at(route->service, "spec.selector"));
	_cleanup_free_ char *query = NULL;

	if (route->kind == ROUTE_SERVICE)
		return selector ? kube_selector_path(KUBE_PODS, route->namespace_name, selector) : NULL;
	if (route->kind == ROUTE_POD) {
		query = format_url("fieldSelector=metadata.name%3D", route->pod_name, "");
		return kube_list_path(KUBE_PODS, route->namespace_name, query);
	}
	if (route->kind != ROUTE_NODE || !app->status.node)
		return NULL;
	query = format_url("fieldSelector=spec.nodeName%3D", app->status.node, "");
	return kube_list_path(KUBE_PODS, NULL, query);
}

int app_follow_route(const struct app_observer *observer, struct app_route *route, struct err *err)
{
	const struct app *app = observer->app;
	_cleanup_batch_ struct kube_batch batch = APP_BATCH(observer->cluster);
	struct kube_call *call = NULL;
	char *path;

	route_resolve(route, app->pod, app->services, observer->state);
	route->pods = cJSON_CreateArray();
	if (route->kind == ROUTE_OWN_POD)
		cJSON_AddItemToArray(route->pods, cJSON_Duplicate(app->pod, true));
	path = pods_path(app, route);
	if (path)
		call = kube_batch_get(&batch, path);
	/*
	 * Also list the pods in the servers' namespace, where the agents usually run. This request can succeed even if
	 * the user is not allowed to list the pods of all namespaces.
	 */
	if (path && route->kind == ROUTE_NODE)
		kube_batch_get(&batch, kube_list_path(KUBE_PODS, observer->state->namespace_name, NULL));
	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	for (size_t i = 0; i < batch.count; i++)
		move_items(batch.calls[i]->json, route->pods);
	if (call)
		err_move(&route->err, &call->err);
	route_choose(route, app->pod, observer->state);
	return 0;
}

int app_read_namespace(const struct app_observer *observer, const char *name, struct app_namespace *ret_namespace,
                       struct err *err)
{
	_cleanup_batch_ struct kube_batch batch = APP_BATCH(observer->cluster);
	struct kube_call *object = kube_batch_get(&batch, kube_object_path(KUBE_NAMESPACES, NULL, name));
	struct kube_call *policies = kube_batch_get(&batch, kube_list_path(KUBE_NETWORK_POLICIES, name, NULL));

	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	ret_namespace->object = TAKE(object->json);
	ret_namespace->policies = TAKE(policies->json);
	err_move(&ret_namespace->err, &policies->err);
	return 0;
}
