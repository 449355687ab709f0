#include "tasks/top/reads.h"

#include <string.h>

#include "util/mem.h"
#include "util/str.h"

enum { PATH_BYTES_MAX = 256 };

/* The first matching row says how many segments of a path name the endpoint, and whether the rest may be shown. */
static const struct route {
	const char *prefix;
	int segments;
	bool is_secret;
} routes[] = {
	{ "/v1/kv/", 2, false },     { "/v1/query/", 2, true }, { "/v1/acl/", 3, true },
	{ "/v1/session/", 3, true }, { "", 3, false },
};

void reads_take_http(struct reads *reads, struct sampled_agent agent, const char *address, const char *url)
{
	_cleanup_free_ char *path = xstrndup(url, strnlen(url, PATH_BYTES_MAX)), *endpoint = NULL;
	const struct route *route = routes;
	size_t end = 0;

	path[strcspn(path, "?")] = '\0';
	while (!str_starts_with(path, route->prefix))
		route++;
	for (int i = 0; i < route->segments && path[end]; i++)
		end += 1 + strcspn(path + end + 1, "/");
	endpoint = xstrndup(path, end);
	reads->total++;
	tally_add(&reads->receivers, agent.name, (struct amount){ 1, 1 });
	sender_list_count(&reads->senders, agent, address, endpoint, route->is_secret && path[end] ? "/*" : path + end);
}

void reads_release(struct reads *reads)
{
	tally_release(&reads->receivers);
	sender_list_release(&reads->senders);
	*reads = (struct reads){ 0 };
}
