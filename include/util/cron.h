/*
 * util/cron.h - parses crontab schedules as Kubernetes CronJobs do, and computes when a schedule was last due. Performs
 * no I/O.
 *
 * A schedule has five fields: minute, hour, day of the month, month and day of the week. A field may contain numbers,
 * names (JAN, MON), "*", "?", ranges, steps and lists. The macros @hourly, @daily, @weekly, @monthly and @yearly are
 * also accepted. If both day fields are restricted, a day only has to match one of them.
 *
 * Source: github.com/robfig/cron, ParseStandard.
 */
#ifndef UTIL_CRON_H
#define UTIL_CRON_H

#include <stdbool.h>
#include <stdint.h>

#include "util/err.h"

/* Each field is a bit set with one bit for each value that matches. */
struct cron {
	uint64_t minutes, hours, days, months, weekdays;
	bool any_day, any_weekday; /* True if the field is unrestricted: it has "*" or "?" without a step. */
};

/* Parses a schedule. Fails with ERR_INVALID and a message that identifies the invalid field. */
int cron_parse(const char *text, struct cron *ret_cron, struct err *err) __attribute__((warn_unused_result));

/*
 * Returns the last time before before_s at which the schedule was due, in seconds since 1970. The schedule is
 * interpreted in UTC. Returns -1 if it was not due within eight years.
 */
int64_t cron_previous(const struct cron *cron, int64_t before_s);

#endif
