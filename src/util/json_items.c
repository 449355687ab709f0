#include "util/json_items.h"

#include <stdlib.h>
#include <string.h>

#include "util/bytes.h"
#include "util/mem.h"

struct span {
	const char *text;
	size_t length;
};

struct json_items {
	char *text;
	struct span *objects; /* in text; sorted */
	size_t count;
};

/* No object is the beginning of another. So an object is equal only to a text that begins with it, or is cut off in it.
 */
static int compare_spans(const void *a, const void *b)
{
	const struct span *left = a, *right = b;

	return bytes_compare(left->text, right->text, left->length < right->length ? left->length : right->length);
}

/* Counts the outermost objects, and stores them unless ret_objects is NULL. */
static size_t find_objects(const char *text, size_t length, struct span *ret_objects)
{
	size_t count = 0, depth = 0, begin = 0;

	for (size_t i = 0; i < length; i++) {
		if (text[i] == '"') {
			for (i++; i < length && text[i] != '"'; i++)
				i += text[i] == '\\';
		} else if (text[i] == '{' && depth++ == 0) {
			begin = i;
		} else if (text[i] == '}' && --depth == 0) {
			if (ret_objects)
				ret_objects[count] = (struct span){ text + begin, i + 1 - begin };
			count++;
		}
	}
	return count;
}

struct json_items *json_items_new(const char *text, size_t length)
{
	struct json_items *items = xcalloc(1, sizeof(*items));

	items->text = memcpy(xmalloc(length), text, length);
	items->objects = xcalloc(find_objects(text, length, NULL), sizeof(*items->objects));
	items->count = find_objects(items->text, length, items->objects);
	qsort(items->objects, items->count, sizeof(*items->objects), compare_spans);
	return items;
}

void json_items_free(struct json_items *items)
{
	if (!items)
		return;
	free(items->objects);
	free(items->text);
	free(items);
}

static void advance(struct span *rest, size_t count)
{
	rest->text += count;
	rest->length -= count;
}

static bool skip(struct span *rest, char character)
{
	if (rest->length == 0 || *rest->text != character)
		return false;
	advance(rest, 1);
	return true;
}

bool json_items_match(const struct json_items *items, const char *text, size_t length)
{
	_cleanup_free_ bool *seen = xcalloc(items->count, sizeof(*seen));
	struct span rest = { text, length };

	if (!skip(&rest, '['))
		return false;
	for (size_t i = 0; i < items->count; i++) {
		const struct span *object;

		if (i > 0 && !skip(&rest, ','))
			return false;
		object = bsearch(&rest, items->objects, items->count, sizeof(*items->objects), compare_spans);
		if (!object || object->length > rest.length || seen[object - items->objects])
			return false;
		seen[object - items->objects] = true;
		advance(&rest, object->length);
	}
	return skip(&rest, ']') && (rest.length == 0 || (rest.length == 1 && *rest.text == '\n'));
}
