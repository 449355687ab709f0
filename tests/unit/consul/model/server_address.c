/* Servers that advertise the address of their node, as with server.exposeGossipAndRPCPorts of HashiCorp's chart. */
#include <criterion/criterion.h>

#include "consul/observe/diagnostics.h"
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
