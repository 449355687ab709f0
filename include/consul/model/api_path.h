/* consul/model/api_path.h - interprets the path and query of a request to Consul's HTTP API. Pure. */
#ifndef CONSUL_MODEL_API_PATH_H
#define CONSUL_MODEL_API_PATH_H

#include <stdbool.h>

#define API_KV_PATH      "/v1/kv/"
#define API_METRICS_PATH "/v1/agent/metrics"

/* Returns whether the text contains a path of Consul's API. Other programs, such as Vault, use some of them too. */
bool api_path_is_in(const char *text);

/*
 * Decodes the name of a key or a service, and returns it as a new string. `text` is the end of a URL. The query is
 * dropped, because it can contain a session or a token.
 */
char *api_path_name(const char *text) __attribute__((warn_unused_result));

/*
 * ACLs do not deny the read of a list, but remove items from its result. If a GET of `url` reads a list of keys or a
 * list from the catalog, returns a new path that reads the list again. That read does not block, and returns no value
 * of a key. Otherwise, returns NULL.
 */
char *api_path_of_list(const char *url) __attribute__((warn_unused_result));

/* If `url` is about one key in the local datacenter, returns a new path that reads the key. Otherwise, returns NULL. */
char *api_path_of_key(const char *url) __attribute__((warn_unused_result));

#endif
