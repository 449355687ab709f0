/* The pure parts of asking: which port, what the script prints, what an answer becomes. */
#include <criterion/criterion.h>

#include "consul/agent/query_transport.h"
#include "util/mem.h"
#include "util/str.h"

#define BOUNDARY "0123456789abcdef"

static const char members_text[] = "Node      Address          Status  Tags\n"
                                   "consul-0  10.244.0.7:8301  alive   role=consul,id=a,build=1.8.7:x,dc=dc1,vsn=2\n";

static const char info_text[] = "build:\n\tversion = 1.8.7\nconsul:\n\tleader = true\n\tserver = true\n"
                                "\tleader_addr = 10.244.0.7:8300\nraft:\n\tstate = Leader\n\tterm = 2\n"
                                "\tlast_log_index = 20\n\tcommit_index = 20\n\tapplied_index = 20\n";

static const char raft_text[] = "Node      ID  Address          State   Voter  RaftProtocol\n"
                                "consul-0  a   10.244.0.7:8300  leader  true   3\n";

static void take(const char *output, struct agent_view *view)
{
	query_exec_take(output, strlen(output), BOUNDARY, view);
}

Test(ask, script_names_every_question_and_no_secret)
{
	_cleanup_free_ char *script = query_exec_script();

	for (size_t i = 0; i < QUERY_QUESTIONS; i++) {
		cr_assert_not_null(strstr(script, query_questions[i].name));
		cr_assert_not_null(strstr(script, query_questions[i].path));
		cr_assert_not_null(strstr(script, query_questions[i].command[1]));
	}
	cr_assert_not_null(strstr(script, "$CONSUL_HTTP_TOKEN"), "the token is the container's own");
}

Test(ask, three_answers_of_the_cli)
{
	_cleanup_free_ char *output = xasprintf("%s\n%s self text 0\n%s\n%s members text 0\n%s\n%s raft text 0\n",
	                                        info_text, BOUNDARY, members_text, BOUNDARY, raft_text, BOUNDARY);
	struct agent_view view = AGENT_VIEW_INIT;

	take(output, &view);
	cr_assert(view.self_known && view.members_known && view.peers_known);
	cr_assert_eq(view.member_count, 1);
	cr_assert_eq(view.peer_count, 1);
	cr_assert(view.peers[0].leader);
	agent_view_release(&view);
}

Test(ask, a_failed_command_does_not_affect_the_others)
{
	_cleanup_free_ char *output = xasprintf("%s\n%s self text 0\nError retrieving members: connection "
	                                        "refused\n\n%s members text 1\n%s\n%s raft text 0\n",
	                                        info_text, BOUNDARY, BOUNDARY, raft_text, BOUNDARY);
	struct agent_view view = AGENT_VIEW_INIT;

	take(output, &view);
	cr_assert(view.self_known && view.peers_known);
	cr_assert_not(view.members_known);
	cr_assert_eq(view.members_err.kind, ERR_UNAVAILABLE);
	cr_assert_not_null(strstr(view.members_err.message, "connection refused"));
	agent_view_release(&view);
}

Test(ask, a_refusal_by_acls_is_recognised)
{
	_cleanup_free_ char *output = xasprintf(
	    "Error getting peers: Unexpected response code: 403 (Permission denied)\n\n%s raft text 1\n", BOUNDARY);
	struct agent_view view = AGENT_VIEW_INIT;

	take(output, &view);
	cr_assert_eq(view.peers_err.kind, ERR_FORBIDDEN);
	agent_view_release(&view);
}

Test(ask, incomplete_output_is_unknown)
{
	_cleanup_free_ char *output =
	    xasprintf("%s\n%s self text 0\n%s\n%s memb", info_text, BOUNDARY, members_text, BOUNDARY);

	for (size_t length = 0; length < strlen(output); length++) {
		struct agent_view view = AGENT_VIEW_INIT;

		query_exec_take(output, length, BOUNDARY, &view);
		cr_assert_not(view.members_known, "with %zu bytes", length);
		cr_assert_not(view.peers_known, "with %zu bytes", length);
		cr_assert(err_is_set(&view.members_err));
		cr_assert(view.self_known || err_is_set(&view.self_err));
		agent_view_release(&view);
	}
}

Test(ask, a_container_without_consul_is_reported)
{
	_cleanup_free_ char *output = xasprintf("sh: consul: not found\n\n%s members text 127\n", BOUNDARY);
	struct agent_view view = AGENT_VIEW_INIT;

	take(output, &view);
	cr_assert_not_null(strstr(view.members_err.message, "no consul command"));
	agent_view_release(&view);
}

Test(ask, http_answers)
{
	static const char denied[] = "Permission denied\nrpc error";
	struct agent_view view = AGENT_VIEW_INIT;

	query_take_http(&query_questions[0], 403, denied, strlen(denied), &view);
	cr_assert_eq(view.members_err.kind, ERR_FORBIDDEN);
	cr_assert_null(strchr(view.members_err.message, '\n'));
	query_take_http(&query_questions[1], 500, "No cluster leader", 17, &view);
	cr_assert_eq(view.peers_err.kind, ERR_UNAVAILABLE);
	cr_assert_not_null(strstr(view.peers_err.message, "No cluster leader"));
	query_take_http(&query_questions[2], 200, "<html>", 6, &view);
	cr_assert_not(view.self_known);
	cr_assert(err_is_set(&view.self_err));
	agent_view_release(&view);
}

Test(ask, errors_are_printable)
{
	_cleanup_free_ char *output = xasprintf("\033[2J\033]0;x\007 failed\n\n%s members text 1\n", BOUNDARY);
	struct agent_view view = AGENT_VIEW_INIT;

	take(output, &view);
	cr_assert_null(strchr(view.members_err.message, '\033'));
	agent_view_release(&view);
}

static struct agent_endpoint endpoint_with(const char *name, const char *value, int64_t port)
{
	struct kube_env env = { .name = xstrdup(name), .value = xstrdup_null(value) };
	struct kube_port ports = { .number = port };
	struct kube_container container = {
		.name = (char[]){ "consul" }, .env = &env, .env_count = 1, .ports = &ports, .port_count = port ? 1 : 0
	};
	const struct kube_pod pod = { .containers = &container, .container_count = 1 };
	_cleanup_agent_settings_ struct agent_settings agent = AGENT_SETTINGS_INIT;
	struct agent_endpoint endpoint;

	agent_settings_of_pod(&pod, NULL, &agent);
	endpoint = agent_endpoint_of(&agent);
	free(env.name);
	free(env.value);
	return endpoint;
}

Test(ask, the_endpoint_of_a_pod)
{
	static const struct {
		const char *name, *value;
		int64_t port;
		uint16_t expected_port;
		bool https;
	} cases[] = {
		{ "OTHER", "x", 0, 8500, false },
		{ "OTHER", "x", 8501, 8501, true },
		{ "OTHER", "x", 8500, 8500, false },
		{ "CONSUL_HTTP_ADDR", "https://localhost:8501", 8500, 8501, true },
		{ "CONSUL_HTTP_ADDR", "127.0.0.1:7500", 0, 7500, false },
		{ "CONSUL_HTTP_ADDR", "https://localhost", 0, 8501, true },
		{ "CONSUL_HTTP_ADDR", "localhost:99999", 0, 8500, false },
		{ "CONSUL_HTTP_ADDR", NULL, 0, 8500, false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct agent_endpoint endpoint = endpoint_with(cases[i].name, cases[i].value, cases[i].port);

		cr_assert_eq(endpoint.port, cases[i].expected_port, "case %zu: %u", i, endpoint.port);
		cr_assert_eq(endpoint.https, cases[i].https, "case %zu", i);
	}
}

Test(ask, the_command_gets_missing_variables)
{
	struct agent_settings agent = { .cli_needs_address = true, .http_port = 18500 };
	_cleanup_strv_ struct strv plain = STRV_INIT, pod = STRV_INIT, tls = STRV_INIT, none = STRV_INIT;
	_cleanup_free_ char *text = NULL, *pod_text = NULL, *tls_text = NULL;

	agent_cli_environment(&agent, "10.0.0.1", &plain);
	text = strv_join(&plain, " ", " ");
	cr_expect_str_eq(text, "CONSUL_HTTP_ADDR=127.0.0.1:18500 CONSUL_HTTP_SSL=false");
	agent.on_pod_address = true;
	agent_cli_environment(&agent, "fd00::1", &pod);
	pod_text = strv_join(&pod, " ", " ");
	cr_expect_str_eq(pod_text, "CONSUL_HTTP_ADDR=[fd00::1]:18500 CONSUL_HTTP_SSL=false");
	agent = (struct agent_settings){ .cli_needs_address = true,
		                         .https_port = 8501,
		                         .wants_certificate = true,
		                         .cert_file = (char[]){ "/c" },
		                         .key_file = (char[]){ "/k" } };
	agent_cli_environment(&agent, "10.0.0.1", &tls);
	tls_text = strv_join(&tls, " ", " ");
	cr_expect_str_eq(tls_text, "CONSUL_HTTP_ADDR=127.0.0.1:8501 CONSUL_HTTP_SSL=true CONSUL_HTTP_SSL_VERIFY=false "
	                           "CONSUL_CLIENT_CERT=/c CONSUL_CLIENT_KEY=/k");
	agent = (struct agent_settings){ .http_port = 8500 };
	agent_cli_environment(&agent, "10.0.0.1", &none);
	cr_expect_eq(none.count, 0);
}
