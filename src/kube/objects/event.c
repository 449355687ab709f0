#include "kube/objects/event.h"

#include "util/json.h"
#include "util/mem.h"

static int64_t last_time(const cJSON *json)
{
	static const char *const paths[] = { "series.lastObservedTime", "lastTimestamp", "eventTime" };

	ARRAY_FOR_EACH (path, paths, ARRAY_SIZE(paths)) {
		const int64_t at = json_time_at(json, *path);

		if (at != 0)
			return at;
	}
	return 0;
}

static int64_t first_time(const cJSON *json)
{
	const int64_t stamped = json_time_at(json, "firstTimestamp"), observed = json_time_at(json, "eventTime");

	return stamped > observed ? stamped : observed;
}

struct kube_event kube_event_of(const cJSON *json)
{
	const cJSON *object = json_get(json, "involvedObject");

	return (struct kube_event){
		.type = json_string_at(json, "type"),
		.reason = json_string_at(json, "reason"),
		.message = json_string_at(json, "message"),
		.node = json_string_at(json, "source.host"),
		.object.kind = json_string_at(object, "kind"),
		.object.namespace_name = json_string_at(object, "namespace"),
		.object.name = json_string_at(object, "name"),
		.object.uid = json_string_at(object, "uid"),
		.object.field_path = json_string_at(object, "fieldPath"),
		.count = json_int_at(json, "count", json_int_at(json, "series.count", 1)),
		.created_at = json_time_at(json, "metadata.creationTimestamp"),
		.first_at = first_time(json),
		.last_at = last_time(json),
	};
}
