/*
 * util/clock.h - the system's two clocks, and conversions of times.
 *
 * Names end in _ms for milliseconds, in _s for seconds. Deadlines are times of clock_monotonic_ms.
 */
#ifndef UTIL_CLOCK_H
#define UTIL_CLOCK_H

#include <stdint.h>

#include "util/err.h"

#define CLOCK_NEVER INT64_MAX

/* Milliseconds since an arbitrary point; never goes back. */
int64_t clock_monotonic_ms(void);

/* The earlier of deadline_ms and the time in that many milliseconds. */
int64_t clock_sooner(int64_t deadline_ms, int64_t milliseconds);

/* The later of the two: for work that has made progress. With 0 milliseconds it is deadline_ms, even if that has passed. */
int64_t clock_later(int64_t deadline_ms, int64_t milliseconds);

/* Seconds since 1970, UTC. */
int64_t clock_wall_s(void);

/* The local time, "12:01:03"; a new string. */
char *clock_time_of_day(void) __attribute__((warn_unused_result));

/* ------------------------------------------------------------------------------------ pure */

/* Milliseconds from now to the deadline, from 0 to INT32_MAX (also for CLOCK_NEVER). */
int clock_left_ms(int64_t deadline_ms, int64_t now_ms);

/* Converts "2024-05-01T10:00:00Z", also with a fraction or an offset, to seconds since 1970. -1: not such a time. */
int clock_parse_rfc3339(const char *text, int64_t *ret_wall_s) __attribute__((warn_unused_result));

/* The same for "Wed, 01 May 2024 10:00:00 GMT", the Date of HTTP (RFC 9110, 5.6.7). */
int clock_parse_http_date(const char *text, int64_t *ret_wall_s) __attribute__((warn_unused_result));

/* Seconds since 1970 as "2024-05-01T10:00:00Z"; a new string. */
char *clock_format_rfc3339(int64_t wall_s) __attribute__((warn_unused_result));

/* kubectl's timeouts: seconds, or numbers with units (500ms, 1s, 2m, 3h, 1m30s). The error is kubectl's. */
int clock_parse_timeout(const char *text, int64_t *ret_ms, struct err *err) __attribute__((warn_unused_result));

/*
 * kubectl's ages (duration.HumanDuration): "45s", "3m12s", "5h", "12d", "2y40d"; from eight years only years. One
 * second in the future is "0s" because clocks differ, more is "<invalid>". A new string.
 */
char *clock_format_age(int64_t seconds) __attribute__((warn_unused_result));

#endif
