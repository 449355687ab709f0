#include "consul/observe/events.h"

static const char *const queries[] = {
	[EVENTS_WARNINGS] = "fieldSelector=type%3DWarning&limit=500",
	[EVENTS_ALL_WARNINGS] = "fieldSelector=type%3DWarning",
	[EVENTS_FAILED_CREATES] = "fieldSelector=reason%3DFailedCreate&limit=500",
	[EVENTS_WAITING_CLAIMS] = "fieldSelector=type%3DNormal%2CinvolvedObject.kind%3DPersistentVolumeClaim&limit=500",
	[EVENTS_POD_HISTORY] =
	    ("fieldSelector=involvedObject.kind=Pod,reason!=Scheduled,reason!=Pulling,reason!=Pulled,"
	     "reason!=Created,reason!=Unhealthy&limit=2000"),
	[EVENTS_NODE_HISTORY] = "fieldSelector=involvedObject.kind=Node&limit=2000",
};

struct store_entry *events_request(struct store *store, const char *namespace_name, enum event_filter filter)
{
	return store_list(store, KUBE_EVENTS, namespace_name, queries[filter]);
}

struct store_entry *events_request_about(struct store *store, const char *namespace_name, const char *name)
{
	_cleanup_free_ char *query = xasprintf("fieldSelector=type%%3DWarning%%2CinvolvedObject.name%%3D%s", name);

	return store_list(store, KUBE_EVENTS, namespace_name, query);
}
