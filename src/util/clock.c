#include "util/clock.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "util/mem.h"
#include "util/str.h"
#include "util/system.h"

int64_t clock_monotonic_ms(void)
{
	struct timespec now;

	clock_gettime(system_steady_clock(), &now);
	return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

int64_t clock_later(int64_t deadline_ms, int64_t milliseconds)
{
	int64_t end_ms = clock_monotonic_ms() + milliseconds;

	return milliseconds > 0 && end_ms > deadline_ms ? end_ms : deadline_ms;
}

int64_t clock_sooner(int64_t deadline_ms, int64_t milliseconds)
{
	int64_t end_ms = clock_monotonic_ms() + milliseconds;

	return end_ms < deadline_ms ? end_ms : deadline_ms;
}

int64_t clock_wall_s(void)
{
	return (int64_t)time(NULL);
}

char *clock_format_local(int64_t wall_s, enum clock_part part)
{
	const time_t moment = (time_t)wall_s;
	struct tm local;
	char text[32];
	size_t length;

	if (!localtime_r(&moment, &local))
		return xstrdup("?");
	if (part == CLOCK_TIME)
		length = strftime(text, sizeof(text), "%H:%M:%S", &local);
	else if (part == CLOCK_DATE)
		length = strftime(text, sizeof(text), "%Y-%m-%d", &local);
	else
		length = strftime(text, sizeof(text), "%Z", &local);
	return xstrndup(text, length);
}

char *clock_time_of_day(void)
{
	return clock_format_local(clock_wall_s(), CLOCK_TIME);
}

int clock_left_ms(int64_t deadline_ms, int64_t now_ms)
{
	if (deadline_ms <= now_ms)
		return 0;
	if (deadline_ms - now_ms > INT32_MAX)
		return INT32_MAX;
	return (int)(deadline_ms - now_ms);
}

/* Returns the number of days from 1970-01-01 to a date in the Gregorian calendar. */
static int64_t days_from_civil(int64_t year, int month, int day)
{
	int64_t era, year_of_era, day_of_year;

	year -= month <= 2;
	era = (year >= 0 ? year : year - 399) / 400;
	year_of_era = year - era * 400;
	day_of_year = (153 * (month + (month > 2 ? -3 : 9)) + 2) / 5 + day - 1;
	return era * 146097 + year_of_era * 365 + year_of_era / 4 - year_of_era / 100 + day_of_year - 719468;
}

/* Returns true if the text begins with the pattern, in which '0' matches any digit. */
static inline bool has_form(const char *text, const char *pattern)
{
#pragma GCC unroll 19 /* This runs for every line of a log. */
	for (size_t left = strlen(pattern); left > 0; left--, pattern++, text++)
		if (*pattern == '0' ? *text < '0' || *text > '9' : *text != *pattern)
			return false;
	return true;
}

static int two_digits(const char *text)
{
	return (text[0] - '0') * 10 + text[1] - '0';
}

/* Converts "Z", "+02:00" or "-0930" to seconds east of UTC. Returns the rest of the text, or NULL. */
static const char *scan_offset(const char *text, int *ret_seconds)
{
	const char *minutes;

	*ret_seconds = 0;
	if (*text == 'Z')
		return text + 1;
	if ((*text != '+' && *text != '-') || !has_form(text + 1, "00"))
		return NULL;
	minutes = text + 3 + (text[3] == ':');
	if (!has_form(minutes, "00") || two_digits(text + 1) > 23 || two_digits(minutes) > 59)
		return NULL;
	*ret_seconds = (*text == '-' ? -1 : 1) * (two_digits(text + 1) * 3600 + two_digits(minutes) * 60);
	return minutes + 2;
}

static int days_of_month(int year, int month)
{
	static const int days[] = { 31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31 };
	bool is_leap_year = (year % 4 == 0 && year % 100 != 0) || year % 400 == 0;

	return month == 2 && is_leap_year ? 29 : days[month - 1];
}

const char *clock_scan_ms(const char *text, int64_t *ret_wall_ms)
{
	static const char form[] = "0000-00-00T00:00:00";
	int year, month, day, hour, minute, second, offset, fraction_ms = 0;

	if (!has_form(text, form))
		return NULL;
	year = two_digits(text) * 100 + two_digits(text + 2);
	month = two_digits(text + 5);
	day = two_digits(text + 8);
	hour = two_digits(text + 11);
	minute = two_digits(text + 14);
	second = two_digits(text + 17);
	text += strlen(form);
	if (has_form(text, ".0"))
		for (int unit_ms = 100; has_form(++text, "0"); unit_ms /= 10)
			fraction_ms += (*text - '0') * unit_ms;
	text = scan_offset(text, &offset);
	if (!text || month < 1 || month > 12 || day < 1 || day > days_of_month(year, month) || hour > 23 ||
	    minute > 59 || second > 60)
		return NULL;
	second += hour * 3600 + minute * 60 - offset;
	*ret_wall_ms = (days_from_civil(year, month, day) * 86400 + second) * 1000 + fraction_ms;
	return text;
}

int clock_parse_rfc3339(const char *text, int64_t *ret_wall_s)
{
	int64_t wall_ms;
	const char *end = text ? clock_scan_ms(text, &wall_ms) : NULL;

	if (!end || *end || (end[-1] != 'Z' && end[-3] != ':'))
		return -1;
	*ret_wall_s = wall_ms / 1000 - (wall_ms % 1000 < 0);
	return 0;
}

char *clock_format_rfc3339(int64_t wall_s)
{
	time_t when = (time_t)wall_s;
	struct tm utc;
	char text[64];

	if (!gmtime_r(&when, &utc) || !strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%SZ", &utc))
		return xstrdup("<invalid>");
	return xstrdup(text);
}

static int unit_ms(const char **text, int64_t *ret_ms)
{
	static const struct {
		const char *name;
		int64_t ms;
	} units[] = { { "ms", 1 }, { "s", 1000 }, { "m", 60000 }, { "h", 3600000 } };

	for (size_t i = 0; i < ARRAY_SIZE(units); i++) {
		if (!str_starts_with(*text, units[i].name))
			continue;
		*text += strlen(units[i].name);
		*ret_ms = units[i].ms;
		return 0;
	}
	return -1;
}

/* Timeouts are limited to one year, so that adding a timeout to a time cannot overflow. */
#define TIMEOUT_MAX_MS ((int64_t)365 * 86400 * 1000)

/* Parses one number with its unit, such as "1.5m", and advances *text past it. */
static int parse_part(const char **text, int64_t *ret_ms)
{
	size_t digits = strspn(*text, "0123456789"), decimals = 0;
	_cleanup_free_ char *whole = digits ? xstrndup(*text, digits) : xstrdup("0");
	const char *fraction = *text + digits;
	int64_t number, unit;

	if (*fraction == '.')
		decimals = strspn(++fraction, "0123456789");
	*text = fraction + decimals;
	if (digits + decimals == 0 || str_to_int64(whole, &number) < 0 || number > TIMEOUT_MAX_MS ||
	    unit_ms(text, &unit) < 0 || number > TIMEOUT_MAX_MS / unit)
		return -1;
	*ret_ms = number * unit;
	for (size_t i = 0; i < decimals && unit >= 10; i++) {
		unit /= 10;
		*ret_ms += (fraction[i] - '0') * unit;
	}
	return 0;
}

static int parse_timeout(const char *text, int64_t *ret_ms)
{
	int64_t total = 0, number;

	if (str_to_int64(text, &number) == 0) {
		if (number < 0 || number > TIMEOUT_MAX_MS / 1000)
			return -1;
		*ret_ms = number * 1000;
		return 0;
	}
	if (!*text)
		return -1;
	while (*text) {
		if (parse_part(&text, &number) < 0 || number > TIMEOUT_MAX_MS - total)
			return -1;
		total += number;
	}
	*ret_ms = total;
	return 0;
}

int clock_parse_timeout(const char *text, int64_t *ret_ms, struct err *err)
{
	if (parse_timeout(text, ret_ms) < 0)
		return err_set(err, ERR_USAGE,
		               "Invalid timeout value. Timeout must be a single integer in seconds, or an integer "
		               "followed by a corresponding time unit (e.g. 1s | 2m | 3h)");
	return 0;
}

int64_t clock_parse_period_ms(const char *text)
{
	const size_t digits = strspn(text, "0123456789");
	int64_t period_ms = 0;

	if (digits <= 4 && strcmp(text + digits, "d") == 0)
		return strtoll(text, NULL, 10) * 24 * 60 * 60 * 1000;
	return parse_timeout(text, &period_ms) < 0 ? 0 : period_ms;
}

char *clock_format_age(int64_t seconds)
{
	long long s = (long long)seconds;

	if (s < -1)
		return xstrdup("<invalid>");
	if (s < 0)
		return xstrdup("0s");
	if (s < 120)
		return xasprintf("%llds", s);
	if (s < 600 && s % 60)
		return xasprintf("%lldm%llds", s / 60, s % 60);
	if (s < 10800)
		return xasprintf("%lldm", s / 60);
	if (s < 28800 && s / 60 % 60)
		return xasprintf("%lldh%lldm", s / 3600, s / 60 % 60);
	if (s < 172800)
		return xasprintf("%lldh", s / 3600);
	if (s < 691200 && s / 3600 % 24)
		return xasprintf("%lldd%lldh", s / 86400, s / 3600 % 24);
	if (s < 63072000)
		return xasprintf("%lldd", s / 86400);
	if (s < 252288000 && s / 86400 % 365)
		return xasprintf("%lldy%lldd", s / 31536000, s / 86400 % 365);
	return xasprintf("%lldy", s / 31536000);
}

char *clock_format_time_and_age(int64_t wall_s, int64_t now_s)
{
	_cleanup_free_ char *time = clock_format_rfc3339(wall_s);
	_cleanup_free_ char *age = clock_format_age(now_s > wall_s ? now_s - wall_s : 0);

	return xasprintf("%s (%s ago)", time, age);
}
