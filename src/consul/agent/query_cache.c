#include "query_cache.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "util/mem.h"

static uint64_t word_at(const char *bytes)
{
	uint64_t word;

	memcpy(&word, bytes, sizeof(word));
	return word;
}

int bytes_compare(const char *left, const char *right, size_t length)
{
	size_t same = 0;

	while (length - same >= sizeof(uint64_t) && word_at(left + same) == word_at(right + same))
		same += sizeof(uint64_t);
	return memcmp(left + same, right + same, length - same);
}

struct span {
	const char *text;
	size_t length;
};

struct json_items {
	char *text;
	struct span *objects; /* Sorted. The spans point into text. */
	size_t count;
};

/*
 * Compares two spans up to the length of the shorter one. This lets bsearch take the unparsed rest of a response as its
 * key, and find the cached JSON object at the start of that text. The match is unique, because no JSON object is a
 * prefix of another. A text that ends in the middle of a cached object also matches, so the caller must check the
 * length.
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

/* ------------------------------------------ caching the most recently decoded member and peer lists */

void query_cache_release(struct query_cache *cache)
{
	agent_view_release(&cache->lists);
	json_items_free(TAKE(cache->members));
	replace_string(&cache->peers, NULL);
}

static void take_members(struct query_cache *cache, const char *text, size_t length, struct agent_view *view)
{
	if (cache->members && json_items_match(cache->members, text, length)) {
		agent_view_use_members(view, &cache->lists);
		return;
	}
	query_take_http(&query_questions[QUERY_MEMBERS], 200, text, length, view);
	if (err_is_set(&view->members_err))
		return;
	agent_view_share(view, &cache->lists);
	agent_view_use_members(&cache->lists, view);
	json_items_free(cache->members);
	cache->members = json_items_new(text, length);
}

static void take_peers(struct query_cache *cache, const char *text, size_t length, struct agent_view *view)
{
	if (cache->peers && cache->peers_length == length && bytes_compare(cache->peers, text, length) == 0) {
		agent_view_use_peers(view, &cache->lists);
		return;
	}
	query_take_http(&query_questions[QUERY_RAFT], 200, text, length, view);
	if (err_is_set(&view->peers_err))
		return;
	agent_view_share(view, &cache->lists);
	agent_view_use_peers(&cache->lists, view);
	replace_string(&cache->peers, memcpy(xmalloc(length), text, length));
	cache->peers_length = length;
}

void query_cache_take_http(struct query_cache *cache, const struct query_question *question, long http_status,
                           const struct buf *body, struct agent_view *view)
{
	if (http_status == 200 && question == &query_questions[QUERY_MEMBERS])
		take_members(cache, buf_text(body), body->len, view);
	else if (http_status == 200 && question == &query_questions[QUERY_RAFT])
		take_peers(cache, buf_text(body), body->len, view);
	else
		query_take_http(question, http_status, buf_text(body), body->len, view);
}

void query_cache_share(struct query_cache *cache, struct agent_view *view)
{
	if (view->members_known && !cache->lists.members_known)
		agent_view_use_members(&cache->lists, view);
	if (view->peers_known && !cache->lists.peers_known)
		agent_view_use_peers(&cache->lists, view);
	agent_view_share(view, &cache->lists);
}
