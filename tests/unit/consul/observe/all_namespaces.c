/* Which Consul clusters there are, for users with more and with fewer rights.
 * include/consul/observe/discovery/all_namespaces.h. */
#include <criterion/criterion.h>

#include "unit/kube/connected.h"
#include "consul/observe/discovery/all_namespaces.h"

static struct connected world;

static void set_up(void)
{
	connected_start(&world, &(struct apiserver_options){ 0 });
}

static void tear_down(void)
{
	connected_stop(&world);
}

TestSuite(everywhere, .init = set_up, .fini = tear_down, .timeout = SUITE_SECONDS);

#define ITEM(space, name, image, args)                                                                                 \
	"{\"metadata\":{\"name\":\"" name "\",\"namespace\":\"" space "\",\"uid\":\"u\"},\"spec\":{\"selector\":{},"   \
	"\"template\":{\"spec\":{\"containers\":[{\"name\":\"c\",\"image\":\"" image "\",\"args\":[" args "]}]}}}}"
#define SERVERS(space, name) ITEM(space, name, "consul:1.14", "\"agent\",\"-server\"")
#define LIST(kind, items)    "{\"kind\":\"" kind "List\",\"apiVersion\":\"apps/v1\",\"items\":[" items "]}"
#define FORBIDDEN                                                                                                      \
	{                                                                                                              \
		.status = 403,                                                                                         \
		.body = "{\"kind\":\"Status\",\"status\":\"Failure\",\"reason\":\"Forbidden\",\"code\":403,"           \
		        "\"message\":\"you may not list them\"}"                                                       \
	}

static char *find(struct err *err)
{
	struct found_clusters found = FOUND_CLUSTERS_INIT;
	_cleanup_strv_ struct strv words = STRV_INIT;

	if (discover_all(world.client, soon_ms(LONG_MS), &found, err) < 0)
		return NULL;
	for (size_t i = 0; i < found.names.count; i++)
		strv_addf(&words, "%s/%s", found.namespaces.items[i], found.names.items[i]);
	for (size_t i = 0; i < found.gaps.count; i++)
		strv_addf(&words, "!%s", found.gaps.items[i].subject);
	found_clusters_release(&found);
	return strv_join(&words, " ", " ");
}

Test(everywhere, finds_servers_of_every_workload)
{
	static const struct apiserver_route routes[] = {
		{ .path = "/apis/apps/v1/statefulsets",
		  .answer = { .body =
		                  LIST("StatefulSet", SERVERS("a", "consul") "," ITEM(
		                                          "b", "web", "nginx", "") "," SERVERS("c", "registry")) } },
		{ .path = "/apis/apps/v1/deployments", .answer = { .body = LIST("Deployment", SERVERS("d", "old")) } },
		{ .path = "/apis/apps/v1/daemonsets", .answer = FORBIDDEN },
		{ 0 },
	};
	_cleanup_err_ struct err err = ERR_INIT;
	_cleanup_free_ char *found = NULL;

	apiserver_add(world.server, routes, NULL, NULL);
	found = find(&err);
	cr_assert_str_eq(found, "a/consul c/registry d/old");
}

Test(everywhere, searches_each_namespace_that_may_be_read)
{
	static const struct apiserver_route routes[] = {
		{ .path = "/api/v1/namespaces",
		  .answer = { .body =
		                  "{\"items\":[{\"metadata\":{\"name\":\"a\"}},{\"metadata\":{\"name\":\"b\"}}]}" } },
		{ .path = "/apis/apps/v1/namespaces/a/statefulsets",
		  .answer = { .body = LIST("StatefulSet", SERVERS("a", "consul")) } },
		{ .path = "/apis/apps/v1/*", .answer = FORBIDDEN },
		{ 0 },
	};
	_cleanup_err_ struct err err = ERR_INIT;
	_cleanup_free_ char *found = NULL;

	apiserver_add(world.server, routes, NULL, NULL);
	found = find(&err);
	cr_assert_str_eq(found, "a/consul !b");
}

Test(everywhere, says_which_right_is_missing)
{
	static const struct apiserver_route routes[] = { { .path = "*", .answer = FORBIDDEN }, { 0 } };
	_cleanup_err_ struct err err = ERR_INIT;

	apiserver_add(world.server, routes, NULL, NULL);
	cr_assert_null(find(&err));
	cr_assert_eq(err.kind, ERR_FORBIDDEN);
	cr_assert(strstr(err.hint, "list statefulsets (apps) and pods in all namespaces"), "%s", err.hint);
}
