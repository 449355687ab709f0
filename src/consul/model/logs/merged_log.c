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

static void add_line(struct merged_log *lines, const char *line, size_t length, size_t server,
                     const struct merged_line *after)
{
	const char *space = memchr(line, ' ', length);
	_cleanup_free_ char *time = space ? xstrndup(line, (size_t)(space - line)) : NULL, *text = NULL;
	struct merged_line added = { .server = server };

	if (!time || clock_parse_rfc3339(time, &added.second) < 0)
		return;
	added.nanosecond = read_fraction(time);
	if (after && compare_times(&added, after) <= 0)
		return;
	text = xstrndup(space + 1, length - (size_t)(space + 1 - line));
	added.text = str_visible(text, LINE_SHOWN);
	*ARRAY_PUSH(lines->items, lines->count) = added;
}

void merged_log_add(struct merged_log *lines, const char *text, size_t server, const struct merged_line *after)
{
	while (*text) {
		size_t length = strcspn(text, "\n");

		add_line(lines, text, length, server, after);
		text += length + (text[length] == '\n');
	}
}

/* ---------------------------------------------------------------------------------------------- order */

/* Sorts with merge sort, because lines with equal times must keep their order, and qsort is not stable. */
static void sort(struct merged_line *items, struct merged_line *scratch, size_t count)
{
	size_t half = count / 2, left = 0, right = half;

	if (count < 2)
		return;
	sort(items, scratch, half);
	sort(items + half, scratch, count - half);
	for (size_t i = 0; i < count; i++) {
		bool takes_left = right == count || (left < half && compare_times(&items[left], &items[right]) <= 0);

		scratch[i] = takes_left ? items[left++] : items[right++];
	}
	memcpy(items, scratch, count * sizeof(*items));
}

void merged_log_sort(struct merged_log *lines)
{
	_cleanup_free_ struct merged_line *scratch = xcalloc(lines->count + 1, sizeof(*scratch));

	sort(lines->items, scratch, lines->count);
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
