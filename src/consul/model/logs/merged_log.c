#include "consul/model/logs/merged_log.h"

#include <stdlib.h>
#include <string.h>

#include "util/clock.h"
#include "util/mem.h"
#include "util/str.h"

#define FRACTION_DIGITS 9
/* Longer lines are truncated. Consul's log lines, including those in a panic, are shorter than this limit. */
#define LINE_SHOWN ((size_t)16 * 1024)

/*
 * Returns the fractional seconds of a timestamp, converted to nanoseconds. Returns 0 if the timestamp has no fraction.
 */
static int32_t read_fraction(const char *time)
{
	const char *at = strchr(time, '.');
	int32_t number = 0;

	for (int i = 0; i < FRACTION_DIGITS; i++) {
		bool has_digit = at && at[1] >= '0' && at[1] <= '9';

		number = number * 10 + (has_digit ? at[1] - '0' : 0);
		at = has_digit ? at + 1 : NULL;
	}
	return number;
}

static int compare_times(const struct merged_line *a, const struct merged_line *b)
{
	if (a->second != b->second)
		return a->second < b->second ? -1 : 1;
	return (a->nanosecond > b->nanosecond) - (a->nanosecond < b->nanosecond);
}

static void add_line(struct merged_log *lines, const char *line, size_t server, const struct merged_line *after)
{
	const char *space = strchr(line, ' ');
	_cleanup_free_ char *time = space ? xstrndup(line, (size_t)(space - line)) : NULL;
	struct merged_line added = { .server = server };

	if (!time || clock_parse_rfc3339(time, &added.second) < 0)
		return;
	added.nanosecond = read_fraction(time);
	if (after && compare_times(&added, after) <= 0)
		return;
	added.text = str_visible(space + 1, LINE_SHOWN);
	*ARRAY_PUSH(lines->items, lines->count) = added;
}

void merged_log_add(struct merged_log *lines, const char *text, size_t server, const struct merged_line *after)
{
	while (*text) {
		_cleanup_free_ char *line = str_next_line(&text);

		add_line(lines, line, server, after);
	}
}

/* ---------------------------------------------------------------------------------------------- order */

/* Lines with equal times are compared by their position, because qsort is not stable. */
static int compare_lines(const void *left, const void *right)
{
	const struct merged_line *a = left, *b = right;
	const int order = compare_times(a, b);

	return order != 0 ? order : (a->position > b->position) - (a->position < b->position);
}

void merged_log_sort(struct merged_log *lines)
{
	for (size_t i = 0; i < lines->count; i++)
		lines->items[i].position = i;
	if (lines->count > 1)
		qsort(lines->items, lines->count, sizeof(*lines->items), compare_lines);
}

struct merged_line merged_line_copy(const struct merged_line *line)
{
	struct merged_line copy = *line;

	copy.text = xstrdup(line->text);
	return copy;
}

void merged_log_release(struct merged_log *lines)
{
	for (size_t i = 0; i < lines->count; i++)
		free(lines->items[i].text);
	free(lines->items);
	*lines = (struct merged_log)MERGED_LOG_INIT;
}
