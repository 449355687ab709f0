/* Servers that advertise the address of their node, as with server.exposeGossipAndRPCPorts of HashiCorp's chart. */
#include <criterion/criterion.h>

#include "consul/model/node_addresses.h"
#include "consul/observe/diagnostics/diagnostics.h"
#include "unit/consul/sample.h"

static struct cluster_state state;

static void begin(void)
{
	sample_init(&state, 3);
	ARRAY_FOR_EACH (server, state.servers, state.server_count) {
		server->pod.host_ip = server->pod.ip;
		server->pod.ip = xasprintf("192.0.2.%d", (int)server->ordinal);
		server->view.self.commit_index = server->view.self.last_log_index = 100;
		server->view.self.last_log_term = server->view.self.term;
	}
}

static void end(void)
{
	cluster_state_release(&state);
}

TestSuite(server_address, .init = begin, .fini = end);

Test(server_address, a_voter_that_lacks_entries_is_behind)
{
	state.servers[0].view.self.commit_index = state.servers[0].view.self.last_log_index = 120;
	cr_expect(diagnostics_is_behind(&state, &state.servers[1]));
}

Test(server_address, an_entry_that_most_have_stored_is_no_stall)
{
	state.servers[0].view.self.last_log_index = 101;
	cr_expect(diagnostics_may_stall(&state));
	state.servers[1].view.self.last_log_index = 101;
	cr_expect_not(diagnostics_may_stall(&state));
}

Test(server_address, neither_a_client_agent_nor_a_former_id_at_that_address_is_the_server)
{
	const struct server *viewer = &state.servers[0], *server = &state.servers[1];

	cr_expect(server_sees_alive(viewer, server));
	replace_string(&state.servers[1].view.self.id, xstrdup("another"));
	sample_add_member(&state, "node-1", server->pod.host_ip, MEMBER_ALIVE, false);
	cr_expect_not(server_sees_alive(viewer, server));
	cr_expect_null(server_peer_in(&viewer->view, server));
}

Test(server_address, a_silent_server_may_have_the_address_of_its_node)
{
	sample_silence(&state, 1, ERR_TIMEOUT, "no answer");
	cr_expect(server_sees_alive(&state.servers[0], &state.servers[1]));
	cr_expect_not(server_has_address(&state.servers[1], state.servers[2].pod.host_ip));
}

/* Gives a server the command line of deploy. field is the pod's field that the server advertises. */
static void advertise(size_t index, const char *field)
{
	struct kube_container *container = &state.servers[index].pod.containers[0];

	cr_assert_eq(state.servers[index].container, container);
	strv_release(&container->command);
	strv_release(&container->args);
	strv_split(&container->command, "consul agent -server -advertise=$(ADDRESS)", ' ');
	*ARRAY_PUSH(container->env, container->env_count) =
	    (struct kube_env){ .name = xstrdup("ADDRESS"), .field = xstrdup(field) };
}

Test(server_address, the_pod_specification_gives_the_address_of_a_silent_server)
{
	const struct server *at_node = &state.servers[1], *at_pod = &state.servers[2];

	advertise(1, "status.hostIP");
	advertise(2, "status.podIP");
	sample_silence(&state, 1, ERR_TIMEOUT, "no answer");
	sample_silence(&state, 2, ERR_TIMEOUT, "no answer");
	cr_expect_str_eq(server_address(at_node), at_node->pod.host_ip);
	cr_expect_str_eq(server_address(at_pod), at_pod->pod.ip);
	cr_expect_not(server_has_address(at_pod, at_pod->pod.host_ip));
}

Test(server_address, the_alive_server_is_found_among_other_members_at_its_address)
{
	const struct agent_view *view = &state.servers[0].view;

	sample_add_member(&state, "agent", "198.51.100.1", MEMBER_ALIVE, false);
	cr_expect_null(agent_view_server_by_address(view, "198.51.100.1"));
	sample_add_member(&state, "moved-away", "198.51.100.1", MEMBER_FAILED, true);
	sample_add_member(&state, "moved-here", "198.51.100.1", MEMBER_ALIVE, true);
	cr_expect_str_eq(agent_view_server_by_address(view, "198.51.100.1")->name, "moved-here");
}

Test(server_address, a_join_names_the_port_only_if_it_differs)
{
	_cleanup_free_ char *same = node_addresses_join_argument(&state.servers[0], "fd00::7", 8301);
	_cleanup_free_ char *other = node_addresses_join_argument(&state.servers[0], "fd00::7", 8311);

	cr_expect_str_eq(same, "fd00::7");
	cr_expect_str_eq(other, "[fd00::7]:8311");
}
