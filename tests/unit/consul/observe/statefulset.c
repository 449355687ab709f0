/* Which StatefulSet is meant: lists as the API server gives them. */
#include <criterion/criterion.h>

#include "consul/observe/discovery/statefulset.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

/* One StatefulSet of a list. */
static cJSON *set_item(const char *name, const char *label_app, const char *image, const char *arg)
{
	return json_object(
	    "metadata",
	    json_object("name", json_string(name), "namespace", json_string("ns"), "uid", json_string("u"), "labels",
	                json_object("app", json_string(label_app), NULL), NULL),
	    "spec",
	    json_object("replicas", json_int(3), "template",
	                json_object("spec",
	                            json_object("containers",
	                                        json_array(json_object(
	                                            "name", json_string("main"), "image", json_string(image), "args",
	                                            json_array(json_string("agent"), json_string(arg)), NULL)),
	                                        NULL),
	                            NULL),
	                NULL),
	    NULL);
}

static cJSON *list_of(cJSON *first, cJSON *second)
{
	return json_object("kind", json_string("StatefulSetList"), "items", json_array(first, second), NULL);
}

Test(discover, the_only_one_that_runs_servers_is_taken)
{
	_cleanup_json_ cJSON *list = list_of(set_item("web", "web", "nginx:1", "-g"),
	                                     set_item("registry", NULL, "hashicorp/consul:1.8.7", "-server"));
	_cleanup_free_ char *name = NULL;
	_cleanup_err_ struct err err = ERR_INIT;

	cr_assert_eq(
	    discover_other(list, NULL, (struct command_target){ NULL, "ns", "consul", false }, false, &name, &err), 0,
	    "%s", err.message);
	cr_assert_str_eq(name, "registry");
}

Test(discover, a_program_that_gets_the_server_flag_may_start_a_server)
{
	cJSON *set = set_item("registry", NULL, "shop/consul:1", "-server");
	cJSON *container = json_at(set, "spec.template.spec.containers")->child;
	_cleanup_json_ cJSON *list = list_of(set, NULL);
	_cleanup_free_ char *name = NULL;
	_cleanup_err_ struct err err = ERR_INIT;

	json_set(container, "command", json_array(json_string("/start")));
	cr_assert_eq(
	    discover_other(list, NULL, (struct command_target){ NULL, "ns", "consul", false }, false, &name, &err), 0,
	    "%s", err.message);
	cr_assert_str_eq(name, "registry");
}

Test(discover, an_explicit_name_is_never_replaced)
{
	_cleanup_json_ cJSON *list = list_of(set_item("registry", NULL, "hashicorp/consul:1.8.7", "-server"), NULL);
	_cleanup_free_ char *name = NULL;
	_cleanup_err_ struct err err = ERR_INIT;

	cr_assert_eq(
	    discover_other(list, NULL, (struct command_target){ NULL, "ns", "mine", false }, true, &name, &err), -1);
	cr_assert_eq(err.kind, ERR_NOT_FOUND);
	cr_assert_not_null(strstr(err.message, "mine"));
	cr_assert_not_null(strstr(err.hint, "registry"));
	cr_assert_null(name);
}

Test(discover, lists_several_candidates)
{
	_cleanup_json_ cJSON *list = list_of(set_item("a", "consul", "x", "y"), set_item("b", "consul", "x", "y"));
	_cleanup_free_ char *name = NULL;
	_cleanup_err_ struct err err = ERR_INIT;

	cr_assert_eq(
	    discover_other(list, NULL, (struct command_target){ NULL, "ns", "consul", false }, false, &name, &err), -1);
	cr_assert_not_null(strstr(err.message, "a and b"));
	cr_assert_not_null(strstr(err.hint, "--name"));
}

Test(discover, a_client_daemon_is_not_a_server)
{
	_cleanup_json_ cJSON *list = list_of(set_item("client", NULL, "hashicorp/consul:1.8.7", "-retry-join=x"), NULL);
	_cleanup_free_ char *name = NULL;
	_cleanup_err_ struct err err = ERR_INIT;

	cr_assert_eq(
	    discover_other(list, NULL, (struct command_target){ NULL, "ns", "consul", false }, false, &name, &err), -1);
	cr_assert_not_null(strstr(err.hint, "client"));
}

Test(discover, an_empty_namespace_points_to_deploy)
{
	_cleanup_json_ cJSON *list = list_of(NULL, NULL);
	_cleanup_free_ char *name = NULL;
	_cleanup_err_ struct err err = ERR_INIT;

	cr_assert_eq(
	    discover_other(list, NULL, (struct command_target){ NULL, "ns", "consul", false }, false, &name, &err), -1);
	cr_assert_not_null(strstr(err.hint, "deploy -n ns"));
}

Test(discover, client_agents_are_not_servers)
{
	_cleanup_json_ cJSON *list = list_of(set_item("vault", NULL, "hashicorp/consul:1.8.7", "-retry-join=x"),
	                                     set_item("off", NULL, "hashicorp/consul:1.8.7", "-server=false"));
	_cleanup_free_ char *name = NULL;
	_cleanup_err_ struct err err = ERR_INIT;

	cr_assert_eq(
	    discover_other(list, NULL, (struct command_target){ NULL, "ns", "consul", false }, false, &name, &err), -1);
	cr_assert(str_starts_with(err.hint, "vault and off run Consul client agents, not servers"), "%s", err.hint);
	cr_assert_null(strstr(err.hint, "deploy"));
}

static cJSON *with_config_map(cJSON *set)
{
	cJSON *spec = cJSON_GetObjectItem(cJSON_GetObjectItem(cJSON_GetObjectItem(set, "spec"), "template"), "spec");
	cJSON *container = cJSON_GetArrayItem(cJSON_GetObjectItem(spec, "containers"), 0);

	cJSON_AddItemToObject(spec, "volumes",
	                      json_array(json_object("name", json_string("c"), "configMap",
	                                             json_object("name", json_string("registry"), NULL), NULL)));
	cJSON_AddItemToObject(
	    container, "volumeMounts",
	    json_array(json_object("name", json_string("c"), "mountPath", json_string("/consul/config"), NULL)));
	return set;
}

Test(discover, a_config_map_shows_whether_it_is_a_server)
{
	_cleanup_json_ cJSON *list = list_of(with_config_map(set_item("a", NULL, "hashicorp/consul:1.8.7", "-ui")),
	                                     set_item("web", "web", "nginx:1", "-g"));
	_cleanup_json_ cJSON *maps =
	    json_array(json_object("metadata", json_object("name", json_string("registry"), NULL), "data",
	                           json_object("s.hcl", json_string("server = false"), NULL), NULL));
	_cleanup_strv_ struct strv missing = STRV_INIT;
	_cleanup_free_ char *name = NULL, *other = NULL;
	_cleanup_err_ struct err err = ERR_INIT;

	cr_assert_eq(discover_missing(list, &missing, &err), 0);
	cr_assert_eq(missing.count, 1);
	cr_assert_str_eq(missing.items[0], "registry");
	cr_assert_eq(
	    discover_other(list, NULL, (struct command_target){ NULL, "ns", "consul", false }, false, &name, &err), 0,
	    "it may be one");
	cr_assert_str_eq(name, "a");
	cr_assert_eq(
	    discover_other(list, maps, (struct command_target){ NULL, "ns", "consul", false }, false, &other, &err), -1,
	    "it is none");
}
