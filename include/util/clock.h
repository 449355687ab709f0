/*
 * util/clock.h - reads the monotonic clock and the wall clock, and parses and formats times.
 *
 * Names that end in _ms are in milliseconds, and names that end in _s are in seconds. Deadlines are values of
 * clock_monotonic_ms.
 */
#ifndef UTIL_CLOCK_H
#define UTIL_CLOCK_H

#include <stdint.h>

#include "util/err.h"

#define CLOCK_NEVER INT64_MAX

/* Returns the milliseconds since an arbitrary point in time. The value never decreases. */
int64_t clock_monotonic_ms(void);

/* Returns deadline_ms or the current time plus `milliseconds`, whichever is earlier. */
int64_t clock_sooner(int64_t deadline_ms, int64_t milliseconds);

/*
 * Returns deadline_ms or the current time plus `milliseconds`, whichever is later. Use it to extend a deadline after
 * progress. If milliseconds is 0, returns deadline_ms, even if the deadline has passed.
 */
int64_t clock_later(int64_t deadline_ms, int64_t milliseconds);

/* Returns the current time in seconds since 1970 (UTC). */
int64_t clock_wall_s(void);

/* Returns a part of the local time as a new string: "12:01:03", "2024-05-01" or "CEST". */
enum clock_part { CLOCK_TIME, CLOCK_DATE, CLOCK_ZONE };
char *clock_format_local(int64_t wall_s, enum clock_part part) __attribute__((warn_unused_result));

/* Returns the local time of day as a new string, such as "12:01:03". */
char *clock_time_of_day(void) __attribute__((warn_unused_result));

/* ------------------------------------------------------------------------------------ pure */

/*
 * Returns the milliseconds from now_ms until the deadline, clamped to the range from 0 to INT32_MAX. CLOCK_NEVER is
 * allowed.
 */
int clock_left_ms(int64_t deadline_ms, int64_t now_ms);

/*
 * Converts a timestamp such as "2024-05-01T10:00:00Z" to seconds since 1970. Fractional seconds and UTC offsets are
 * accepted. Returns -1 if the text is invalid.
 */
int clock_parse_rfc3339(const char *text, int64_t *ret_wall_s) __attribute__((warn_unused_result));

/*
 * Reads such a timestamp at the start of the text, in milliseconds, and also accepts an offset without a colon. Returns
 * the rest of the text, or NULL if the timestamp is invalid.
 */
const char *clock_scan_ms(const char *text, int64_t *ret_wall_ms) __attribute__((warn_unused_result));

#define DATE_LENGTH 10 /* The length of the date in an RFC 3339 timestamp. */

/* Formats seconds since 1970 as a new string, such as "2024-05-01T10:00:00Z". */
char *clock_format_rfc3339(int64_t wall_s) __attribute__((warn_unused_result));

/*
 * Parses a timeout in kubectl's format, which is either a number of seconds or numbers with units (500ms, 1s, 2m, 3h,
 * 1m30s). Fails with kubectl's error message.
 */
int clock_parse_timeout(const char *text, int64_t *ret_ms, struct err *err) __attribute__((warn_unused_result));

/* Parses such a timeout or whole days, such as "7d". Returns 0 if the text is invalid. */
int64_t clock_parse_period_ms(const char *text);

/*
 * Formats an age as kubectl does (duration.HumanDuration), for example "45s", "3m12s", "5h", "12d" or "2y40d". Ages of
 * eight years or more show only years. An age of -1 second is shown as "0s" to allow for clock skew, and any smaller
 * age as "<invalid>". Returns a new string.
 */
char *clock_format_age(int64_t seconds) __attribute__((warn_unused_result));

/* Returns a new string such as "2024-05-01T10:00:00Z (3m ago)". A time after now_s has the age zero. */
char *clock_format_time_and_age(int64_t wall_s, int64_t now_s) __attribute__((warn_unused_result));

#endif
