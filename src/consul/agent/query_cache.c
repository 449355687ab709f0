/* The latest list that was decoded replaces the one before. */
#include "query_cache.h"

#include <string.h>

#include "util/bytes.h"
#include "util/mem.h"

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
