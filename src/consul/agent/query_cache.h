/*
 * consul/agent/query_cache.h - ensures that a list that several servers report is decoded only once and stored only
 * once. This module sends no requests.
 *
 * Every server lists all Raft peers and all members, including client agents. The order of the members differs in each
 * response, but the lists are usually equal. A cache is used for one round of queries to one cluster. It never replaces
 * a response: a server's view gets a cached list only if that server reported an equal list.
 */
#ifndef CONSUL_AGENT_QUERY_CACHE_H
#define CONSUL_AGENT_QUERY_CACHE_H

#include "consul/agent/query_transport.h"

/*
 * Works like memcmp, but compares a word at a time. Releases use the C library musl, whose memcmp compares one byte at
 * a time.
 */
int bytes_compare(const char *left, const char *right, size_t length);

/*
 * struct json_items checks whether two JSON arrays contain the same objects in any order, without parsing the arrays.
 * Objects are compared byte for byte, and the arrays must be compact, as Go writes them. A match therefore proves that
 * the arrays contain the same objects, but a mismatch proves nothing.
 */
struct json_items;

/* Copies text, which must be a valid JSON array of objects. */
struct json_items *json_items_new(const char *text, size_t length);
void json_items_free(struct json_items *items); /* Accepts NULL. */

/*
 * Returns whether text is an array that contains each object in items exactly once, and nothing else. text may contain
 * any bytes.
 */
bool json_items_match(const struct json_items *items, const char *text, size_t length);

/* A zero-initialized cache is empty. */
struct query_cache {
	struct agent_view lists;    /* Only the members and peers are used. */
	struct json_items *members; /* The response that lists.members was decoded from, or NULL if unknown. */
	char *peers;                /* The response that lists.peers was decoded from, or NULL if unknown. */
	size_t peers_length;
};

void query_cache_release(struct query_cache *cache);

/* Works like query_take_http and stores the same result in view, except that the members are sorted. */
void query_cache_take_http(struct query_cache *cache, const struct query_question *question, long http_status,
			   const struct buf *body, struct agent_view *view);

/*
 * Makes the lists in view share their memory with equal lists in the cache. Use this for a view that
 * query_cache_take_http did not decode.
 */
void query_cache_share(struct query_cache *cache, struct agent_view *view);

#endif
