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

/* As memcmp, but by words: that of musl, the C library of a release, takes one byte at a time. */
int bytes_compare(const char *left, const char *right, size_t length);

/*
 * Whether two JSON arrays have the same objects in any order, without parsing them. Objects are compared byte for byte, and the
 * arrays must be compact, as Go writes them. So a match proves that the arrays have the same objects; no match proves nothing.
 */
struct json_items;

/* Copies text, which must be a valid JSON array of objects. */
struct json_items *json_items_new(const char *text, size_t length);
void json_items_free(struct json_items *items); /* NULL is fine */

/* Whether text, which may be any bytes, is an array that has each of the objects once, and no other value. */
bool json_items_match(const struct json_items *items, const char *text, size_t length);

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
