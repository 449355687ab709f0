/* Which nodes of the catalog keep agents from registering: include/tasks/backup/restore/catalog_repair.h. */
#include <criterion/criterion.h>

#include <string.h>

#include "tasks/backup/restore/catalog_repair.h"
#include "util/json.h"
#include "util/mem.h"

TestSuite(catalog_repair, .timeout = 300);

static struct member members[] = {
	{ .name = (char[]){ "consul-0" }, .id = (char[]){ "aaaa" }, .status = MEMBER_ALIVE, .is_server = true },
	{ .name = (char[]){ "consul-1" }, .id = (char[]){ "bbbb" }, .status = MEMBER_ALIVE, .is_server = true },
	{ .name = (char[]){ "consul-2" }, .id = (char[]){ "cccc" }, .status = MEMBER_FAILED, .is_server = true },
	{ .name = (char[]){ "consul-3" }, .status = MEMBER_ALIVE, .is_server = true },
	{ .name = (char[]){ "client" }, .id = (char[]){ "dddd" }, .status = MEMBER_ALIVE },
};

static struct inventory_pod agent_pods[] = {
	{ .member_name = (char[]){ "client" }, .ip = (char[]){ "10.0.0.1" } },
	{ .member_name = (char[]){ "joining" }, .ip = (char[]){ "10.0.0.2" }, .host_ip = (char[]){ "10.1.0.2" } },
	{ .member_name = (char[]){ "pending" } },
};
static struct inventory_workload agents = { .component = COMPONENT_AGENT,
	                                    .uses_servers.answer = FACT_YES,
	                                    .pods = agent_pods,
	                                    .pod_count = ARRAY_SIZE(agent_pods) };
static const struct inventory inventory = { .workloads = &agents, .count = 1 };

static char *taken(const char *nodes)
{
	struct agent_view view = AGENT_VIEW_INIT;
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_err_ struct err err = ERR_INIT;

	view.members_known = true;
	view.members = members;
	view.member_count = ARRAY_SIZE(members);
	if (catalog_repair_find_taken(nodes, strlen(nodes), &view, &inventory, &names, &err) < 0)
		return xstrdup(err.message);
	return strv_join(&names, " ", " ");
}

static bool is_taken(const char *name, const char *id, const char *address)
{
	_cleanup_free_ char *nodes =
	    xasprintf("[{\"Node\":\"%s\",\"ID\":\"%s\",\"Address\":\"%s\"}]", name, id, address);
	_cleanup_free_ char *names = taken(nodes);

	return str_equal(names, name);
}

Test(catalog_repair, frees_the_name_of_an_agent_that_has_not_joined_yet)
{
	cr_expect(is_taken("joining", "eeee", "10.0.0.9"));
	cr_expect_not(is_taken("joining", "eeee", "10.0.0.2"), "the node has the pod's address");
	cr_expect_not(is_taken("joining", "eeee", "10.1.0.2"), "the node has the host's address");
	cr_expect_not(is_taken("joining", "", "10.0.0.9"), "a node without an ID reserves no name");
	cr_expect_not(is_taken("pending", "eeee", "10.0.0.9"), "the pod has no address");
	cr_expect_not(is_taken("machine", "eeee", "10.0.0.9"), "no pod has the name");
	cr_expect_not(is_taken("client", "dddd", "10.0.0.9"), "the member has the node's ID");
	agents.uses_servers.answer = FACT_NO;
	cr_expect_not(is_taken("joining", "eeee", "10.0.0.9"), "the agent joins other servers");
}

Test(catalog_repair, finds_names_that_other_nodes_have)
{
	static const struct {
		const char *nodes, *names;
	} cases[] = {
		{ "[]", "" },
		{ "[{\"Node\":\"consul-0\",\"ID\":\"AAAA\"}]", "" },
		{ "[{\"Node\":\"consul-0\",\"ID\":\"old\"},{\"Node\":\"consul-1\",\"ID\":\"bbbb\"}]", "consul-0" },
		{ "[{\"Node\":\"client\",\"ID\":\"old\"},{\"Node\":\"consul-1\",\"ID\":\"x\"}]", "client consul-1" },
		/* a server that has failed, one without an id, an external node */
		{ "[{\"Node\":\"consul-2\",\"ID\":\"old\"},{\"Node\":\"consul-3\",\"ID\":\"old\"}]", "" },
		{ "[{\"Node\":\"consul-0\",\"ID\":\"\"},{\"Node\":\"other\",\"ID\":\"x\"},{}]", "" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		_cleanup_free_ char *names = taken(cases[i].nodes);

		cr_expect_str_eq(names, cases[i].names, "%zu: %s", i, names);
	}
}

Test(catalog_repair, refuses_what_is_no_list)
{
	_cleanup_free_ char *message = taken("<html>");

	cr_expect(strstr(message, "the list of nodes in Consul's catalog"), "%s", message);
}

Test(catalog_repair, registers_the_live_members_without_a_passing_serf_check)
{
	struct agent_view view = { .members = members, .member_count = ARRAY_SIZE(members) };
	_cleanup_json_ cJSON *checks = cJSON_Parse("[{\"Node\":\"consul-0\",\"CheckID\":\"serfHealth\"},"
	                                           "{\"Node\":\"client\",\"CheckID\":\"disk\"},{}]");
	_cleanup_json_ cJSON *requests = catalog_repair_registrations(checks, &view, 8300);
	const cJSON *server = cJSON_GetArrayItem(requests, 0), *client = cJSON_GetArrayItem(requests, 1);

	cr_assert_eq(cJSON_GetArraySize(requests), 2);
	cr_expect_str_eq(json_string_at(server, "ID"), "bbbb");
	cr_expect_eq(json_int_at(server, "Service.Port", 0), 8300);
	cr_expect_str_eq(json_string_at(client, "Node"), "client");
	cr_expect_str_eq(json_string_at(client, "Check.CheckID"), "serfHealth");
	cr_expect_null(json_get(client, "Service"));
}
