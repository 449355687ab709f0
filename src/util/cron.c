#include "util/cron.h"

#include <string.h>
#include <time.h>

#include "util/mem.h"
#include "util/str.h"

#define DAY_S    ((int64_t)24 * 3600)
#define DAYS_MAX (8 * 366 + 1) /* cron_previous looks back this far. Leap days can be eight years apart. */

static const char *const month_names[] = { "JAN", "FEB", "MAR", "APR", "MAY", "JUN",
	                                   "JUL", "AUG", "SEP", "OCT", "NOV", "DEC" };
static const char *const day_names[] = { "SUN", "MON", "TUE", "WED", "THU", "FRI", "SAT" };

static const struct field {
	const char *what;
	int64_t first, last;
	const char *const *names; /* The names of the values, starting at `first`, or NULL. */
	size_t name_count;
} fields[] = {
	{ "minute", 0, 59, NULL, 0 },
	{ "hour", 0, 23, NULL, 0 },
	{ "day of the month", 1, 31, NULL, 0 },
	{ "month", 1, 12, month_names, ARRAY_SIZE(month_names) },
	{ "day of the week", 0, 6, day_names, ARRAY_SIZE(day_names) },
};

static const struct {
	const char *name, *text;
} macros[] = {
	{ "@hourly", "0 * * * *" },   { "@daily", "0 0 * * *" },   { "@midnight", "0 0 * * *" },
	{ "@weekly", "0 0 * * 0" },   { "@monthly", "0 0 1 * *" }, { "@yearly", "0 0 1 1 *" },
	{ "@annually", "0 0 1 1 *" },
};

static bool read_value(const struct field *field, const char *text, int64_t *ret_value)
{
	for (size_t i = 0; i < field->name_count; i++)
		if (str_equal_nocase(text, field->names[i])) {
			*ret_value = field->first + (int64_t)i;
			return true;
		}
	return str_to_int64(text, ret_value) == 0 && *ret_value >= field->first && *ret_value <= field->last;
}

/*
 * Parses one list element: "*", "5" or "1-5", optionally followed by a step such as "/2". Sets *is_any if the element
 * makes the field unrestricted, which "*" and "?" do without a step or with a step of 1.
 */
static bool read_part(const struct field *field, const char *text, uint64_t *bits, bool *is_any)
{
	const char *slash = strchr(text, '/');
	_cleanup_free_ char *range = xstrndup(text, slash ? (size_t)(slash - text) : strlen(text));
	char *dash = strchr(range, '-');
	int64_t first = field->first, last = field->last, step = 1;

	if (slash && (str_to_int64(slash + 1, &step) < 0 || step < 1))
		return false;
	if (dash)
		*dash = '\0';
	if (!str_equal(range, "*") && !str_equal(range, "?")) {
		if (!read_value(field, range, &first))
			return false;
		last = slash ? field->last : first;
	} else if (dash) {
		return false;
	} else if (step == 1) {
		*is_any = true;
	}
	if (dash && !read_value(field, dash + 1, &last))
		return false;
	/*
	 * A step larger than the field's maximum selects only the first value, so it can be capped. The cap prevents an
	 * overflow in the loop.
	 */
	step = step > field->last ? field->last + 1 : step;
	for (int64_t value = first; value <= last; value += step)
		*bits |= (uint64_t)1 << value;
	return first <= last;
}

static int read_field(const struct field *field, const char *text, uint64_t *ret_bits, bool *is_any, struct err *err)
{
	_cleanup_strv_ struct strv parts = STRV_INIT;

	*ret_bits = 0;
	strv_split(&parts, text, ',');
	for (size_t i = 0; i < parts.count; i++)
		if (!read_part(field, parts.items[i], ret_bits, is_any))
			return err_set(err, ERR_INVALID, "\"%s\" is not a valid %s%s", text, field->what,
			               field->names == day_names ? ": use 0 (Sunday) to 6, or SUN to SAT" : "");
	return 0;
}

int cron_parse(const char *text, struct cron *ret_cron, struct err *err)
{
	struct cron cron = { 0 };
	uint64_t *const bits[] = { &cron.minutes, &cron.hours, &cron.days, &cron.months, &cron.weekdays };
	bool is_any[ARRAY_SIZE(fields)] = { 0 };
	_cleanup_free_ char *line = str_one_line(text, strlen(text));
	_cleanup_strv_ struct strv words = STRV_INIT;

	for (size_t i = 0; i < ARRAY_SIZE(macros); i++)
		if (str_equal(line, macros[i].name))
			replace_string(&line, xstrdup(macros[i].text));
	strv_split(&words, line, ' ');
	if (words.count != ARRAY_SIZE(fields))
		return err_set(err, ERR_INVALID,
		               "a schedule must have five fields, such as \"0 3 * * *\" (each day at 3:00)");
	for (size_t i = 0; i < ARRAY_SIZE(fields); i++)
		if (read_field(&fields[i], words.items[i], bits[i], &is_any[i], err) < 0)
			return -1;
	cron.any_day = is_any[2];
	cron.any_weekday = is_any[4];
	*ret_cron = cron;
	return 0;
}

/* ------------------------------------------------------------------------------------------- times */

static bool has(uint64_t bits, int value)
{
	return bits >> value & 1;
}

static bool is_on(const struct cron *cron, int64_t day_s)
{
	time_t when = (time_t)day_s;
	struct tm utc = { 0 };
	bool day, weekday;

	if (!gmtime_r(&when, &utc) || !has(cron->months, utc.tm_mon + 1))
		return false;
	day = has(cron->days, utc.tm_mday);
	weekday = has(cron->weekdays, utc.tm_wday);
	return cron->any_day || cron->any_weekday ? day && weekday : day || weekday;
}

/* Returns the last minute of the day, up to `latest`, at which the schedule is due, or -1. */
static int last_minute(const struct cron *cron, int latest)
{
	for (int minute = latest; minute >= 0; minute--)
		if (has(cron->hours, minute / 60) && has(cron->minutes, minute % 60))
			return minute;
	return -1;
}

int64_t cron_previous(const struct cron *cron, int64_t before_s)
{
	int64_t day_s = (before_s - 1) / DAY_S * DAY_S;
	int latest = (int)((before_s - 1 - day_s) / 60);

	for (int i = 0; i < DAYS_MAX && day_s >= 0; i++) {
		int minute = is_on(cron, day_s) ? last_minute(cron, latest) : -1;

		if (minute >= 0)
			return day_s + (int64_t)minute * 60;
		latest = 24 * 60 - 1;
		day_s -= DAY_S;
	}
	return -1;
}
