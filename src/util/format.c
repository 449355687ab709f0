#include "util/format.h"

#include <inttypes.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "util/buf.h"
#include "util/mem.h"

#define NAMES_SHOWN 8  /* list_names shortens a list that has more names than this. */
#define WORD_MAX    64 /* format_edit_distance does not compare longer words. */
#define NEAR_ENOUGH 3  /* The largest edit distance for format_nearest, unless one word contains the other. */

char *list_first(const struct strv *texts, size_t max, const char *separator, const char *last_separator)
{
	_cleanup_strv_ struct strv shown = STRV_INIT;

	for (size_t i = 0; i < texts->count && i < max; i++)
		strv_add(&shown, texts->items[i]);
	if (texts->count > max)
		strv_addf(&shown, "%zu more", texts->count - max);
	return strv_join(&shown, separator, last_separator);
}

char *list_names(const struct strv *names)
{
	return list_first(names, names->count <= NAMES_SHOWN ? NAMES_SHOWN : NAMES_SHOWN - 1, ", ", " and ");
}

char *format_url(const char *prefix, const char *name, const char *suffix)
{
	struct buf url = BUF_TEXT;

	buf_adds(&url, prefix);
	buf_add_url(&url, name);
	buf_adds(&url, suffix);
	return buf_detach(&url);
}

char *shell_quote(const char *text)
{
	static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._/:=,@";
	struct buf word = BUF_TEXT;

	if (*text && *text != '-' && !text[strspn(text, plain)])
		return xstrdup(text);
	buf_addc(&word, '\'');
	for (const char *at = text; *at; at++) {
		if (*at == '\'')
			buf_adds(&word, "'\\''");
		else
			buf_addc(&word, *at);
	}
	buf_addc(&word, '\'');
	return buf_detach(&word);
}

char *size_text(uint64_t bytes)
{
	static const char *const units[] = { "B", "KiB", "MiB", "GiB", "TiB" };
	double size = (double)bytes;
	size_t unit = 0;

	while (size >= 1024 && unit + 1 < ARRAY_SIZE(units)) {
		size /= 1024;
		unit++;
	}
	return unit == 0 ? xasprintf("%" PRIu64 " B", bytes) : xasprintf("%.1f %s", size, units[unit]);
}

/* ---------------------------------------------------------------------------------------- distance */

static size_t smallest(size_t a, size_t b, size_t c)
{
	size_t least = a < b ? a : b;

	return least < c ? least : c;
}

static bool same_letter(char a, char b)
{
	char pair[2][2] = { { a, '\0' }, { b, '\0' } };

	return str_equal_nocase(pair[0], pair[1]);
}

size_t format_edit_distance(const char *a, const char *b)
{
	size_t rows[3][WORD_MAX + 1];
	size_t *two_above = rows[0], *above = rows[1], *row = rows[2], *spare;
	size_t a_length = strlen(a), b_length = strlen(b);

	if (a_length > WORD_MAX || b_length > WORD_MAX)
		return SIZE_MAX;
	for (size_t j = 0; j <= b_length; j++)
		two_above[j] = above[j] = j;
	for (size_t i = 1; i <= a_length; i++) {
		row[0] = i;
		for (size_t j = 1; j <= b_length; j++) {
			size_t change = same_letter(a[i - 1], b[j - 1]) ? 0 : 1;

			row[j] = smallest(above[j] + 1, row[j - 1] + 1, above[j - 1] + change);
			if (i > 1 && j > 1 && same_letter(a[i - 1], b[j - 2]) && same_letter(a[i - 2], b[j - 1]) &&
			    two_above[j - 2] + 1 < row[j])
				row[j] = two_above[j - 2] + 1;
		}
		spare = two_above;
		two_above = above;
		above = row;
		row = spare;
	}
	return above[b_length];
}

/* Returns true if `other` contains the non-empty string `one`, ignoring case. */
static bool is_inside(const char *one, const char *other)
{
	return *one && strcasestr(other, one);
}

const char *format_nearest(const char *word, const struct strv *candidates)
{
	const char *nearest = NULL;
	size_t least = SIZE_MAX;

	for (size_t i = 0; i < candidates->count; i++) {
		const char *candidate = candidates->items[i];
		size_t distance = format_edit_distance(word, candidate);

		/*
		 * Two words are similar if one contains the other, such as "extraVolumes" and "volumes". Other words
		 * are similar only if their edit distance is small, because long words can share many letters by
		 * chance.
		 */
		if (distance > NEAR_ENOUGH && (is_inside(candidate, word) || is_inside(word, candidate)))
			distance = NEAR_ENOUGH;
		else if (distance > NEAR_ENOUGH || 2 * distance > strlen(word))
			continue;
		if (distance < least) {
			nearest = candidate;
			least = distance;
		}
	}
	return nearest;
}

char *shell_quote_all(const struct strv *texts)
{
	struct buf out = BUF_TEXT;

	for (size_t i = 0; i < texts->count; i++) {
		_cleanup_free_ char *word = shell_quote(texts->items[i]);

		buf_addf(&out, " %s", word);
	}
	return buf_detach(&out);
}
