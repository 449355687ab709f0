#include "cronjob.h"

#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"

static int64_t time_at(const cJSON *json, const char *path)
{
	const char *text = json_string_at(json, path);
	int64_t time = 0;

	return text && clock_parse_rfc3339(text, &time) == 0 ? time : 0;
}

void cronjob_read(const cJSON *list, const char *set_name, struct schedule_state *ret_schedule)
{
	_cleanup_free_ char *name = xasprintf("%s-snapshot", set_name);
	const cJSON *item;

	cJSON_ArrayForEach (item, json_get(list, "items"))
		if (str_equal(json_string_at(item, "metadata.name"), name) && !ret_schedule->exists)
			*ret_schedule = (struct schedule_state){
				.exists = true,
				.cron = xstrdup_null(json_string_at(item, "spec.schedule")),
				.suspended = json_bool_at(item, "spec.suspend", false),
				.created_at = time_at(item, "metadata.creationTimestamp"),
				.saved_at = time_at(item, "status.lastSuccessfulTime"),
			};
}
