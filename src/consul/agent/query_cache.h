/*
 * consul/agent/query_cache.h - lists that several servers report are decoded once, and kept in memory once. Pure.
 *
 * Every server lists all members, client agents included, each time in another order, and all raft peers. Mostly the lists are
 * equal. A cache serves one round of questions to one cluster. It never stands in for an answer: a server gets a cached list
 * only if it has reported the same.
 */
#ifndef CONSUL_AGENT_QUERY_CACHE_H
#define CONSUL_AGENT_QUERY_CACHE_H

#include "consul/agent/query_transport.h"
#include "util/json_items.h"

/* Empty when zeroed. */
struct query_cache {
	struct agent_view lists;    /* only members and peers */
	struct json_items *members; /* the answer that lists.members came from; NULL: not known */
	char *peers;                /* the same for lists.peers */
	size_t peers_length;
};

void query_cache_release(struct query_cache *cache);

/* As query_take_http, with the same result in view, except that members are sorted. */
void query_cache_take_http(struct query_cache *cache, const struct query_question *question, long http_status,
			   const struct buf *body, struct agent_view *view);

/* For a view that was decoded in another way: its lists share their memory with equal ones. */
void query_cache_share(struct query_cache *cache, struct agent_view *view);

#endif
