/* What `health` says of the schedule for snapshots. */
#include <criterion/criterion.h>

#include "unit/consul/sample.h"
#include "util/json.h"
#include "util/mem.h"
#include "consul/observe/cronjob.h"

#define HOUR ((int64_t)3600)

/* SAMPLE_NOW is 22:13:20 UTC. */
static void expect(const char *cron, int64_t created_h, int64_t saved_h, const char *judgement)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	snapshot.schedule = (struct schedule_state){ .exists = true,
		                                     .cron = xstrdup_null(cron),
		                                     .created_at = SAMPLE_NOW - created_h * HOUR,
		                                     .saved_at = saved_h < 0 ? 0 : SAMPLE_NOW - saved_h * HOUR };
	sample_expect(&snapshot, judgement);
}

Test(check_schedule, warns_when_two_snapshots_are_missing)
{
	expect("0 3 * * *", 1000, 19, "HEALTHY snapshots-scheduled");
	expect("0 3 * * *", 1000, 43, "HEALTHY snapshots-scheduled"); /* one is missing */
	expect("0 3 * * *", 1000, 44, "HEALTHY snapshots-overdue");
	expect("0 * * * *", 1000, 1, "HEALTHY snapshots-scheduled");
	expect("0 * * * *", 1000, 3, "HEALTHY snapshots-overdue");
	expect("0 3 * * *", 1, -1, "HEALTHY snapshots-scheduled");
	expect("0 3 * * *", 100, -1, "HEALTHY snapshots-overdue");
	/* without a schedule that can be read, only the age is told */
	expect("@every 1h", 1000, 500, "HEALTHY snapshots-scheduled");
	expect(NULL, 1000, 500, "HEALTHY snapshots-scheduled");
}

Test(check_schedule, reads_the_cron_job_of_the_cluster)
{
	_cleanup_json_ cJSON *list = cJSON_Parse(
	    "{\"items\":[{\"metadata\":{\"name\":\"other-snapshot\"}},{\"metadata\":{\"name\":\"consul-snapshot\","
	    "\"creationTimestamp\":\"2023-11-14T00:00:00Z\"},\"spec\":{\"schedule\":\"0 3 * * *\",\"suspend\":true},"
	    "\"status\":{\"lastSuccessfulTime\":\"2023-11-14T03:00:09Z\"}}]}");
	struct schedule_state state = { 0 }, none = { 0 };

	cronjob_read(list, "consul", &state);
	cr_expect(state.exists && state.suspended);
	cr_expect_str_eq(state.cron, "0 3 * * *");
	cr_expect_eq(state.created_at, 1699920000);
	cr_expect_eq(state.saved_at, 1699930809);
	cronjob_read(list, "consul-b", &none);
	cr_expect_not(none.exists);
	cronjob_read(NULL, "consul", &none);
	cr_expect_not(none.exists);
	free(state.cron);
}
