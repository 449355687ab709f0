/* See query_cache.h. The latest list that was decoded replaces the one before. */
#include "query_cache.h"

#include <string.h>

#include "util/bytes.h"
#include "util/mem.h"

void ask_cache_release(struct ask_cache *cache)
{
	view_release(&cache->lists);
	json_items_free(TAKE(cache->members));
	replace_string(&cache->peers, NULL);
}

static void take_members(struct ask_cache *cache, const char *text, size_t length, struct view *view)
{
	if (cache->members && json_items_match(cache->members, text, length)) {
		view_use_members(view, &cache->lists);
		return;
	}
	ask_take_http(&ask_questions[ASK_MEMBERS], 200, text, length, view);
	if (err_is_set(&view->members_err))
		return;
	view_share(view, &cache->lists);
	view_use_members(&cache->lists, view);
	json_items_free(cache->members);
	cache->members = json_items_new(text, length);
}

static void take_peers(struct ask_cache *cache, const char *text, size_t length, struct view *view)
{
	if (cache->peers && cache->peers_length == length && bytes_compare(cache->peers, text, length) == 0) {
		view_use_peers(view, &cache->lists);
		return;
	}
	ask_take_http(&ask_questions[ASK_RAFT], 200, text, length, view);
	if (err_is_set(&view->peers_err))
		return;
	view_share(view, &cache->lists);
	view_use_peers(&cache->lists, view);
	replace_string(&cache->peers, memcpy(xmalloc(length), text, length));
	cache->peers_length = length;
}

void ask_cache_take_http(struct ask_cache *cache, const struct ask_question *question, long http_status,
                         const struct buf *body, struct view *view)
{
	if (http_status == 200 && question == &ask_questions[ASK_MEMBERS])
		take_members(cache, buf_text(body), body->len, view);
	else if (http_status == 200 && question == &ask_questions[ASK_RAFT])
		take_peers(cache, buf_text(body), body->len, view);
	else
		ask_take_http(question, http_status, buf_text(body), body->len, view);
}

void ask_cache_share(struct ask_cache *cache, struct view *view)
{
	if (view->members_known && !cache->lists.members_known)
		view_use_members(&cache->lists, view);
	if (view->peers_known && !cache->lists.peers_known)
		view_use_peers(&cache->lists, view);
	view_share(view, &cache->lists);
}
