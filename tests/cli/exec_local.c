/* `exec --local`: what the program on the user's machine gets, and its signals and exit code. */
#include "cli.h"

#include <signal.h>
#include <string.h>

#include "plugin.h"
#include "scripted.h"
#include "util/mem.h"

#define TOKEN          "8a3c0f6e-1111-2222-3333-444455556666"
#define LOCAL(script_) RUN_ARGV("exec", "--local", "--", "sh", "-c", (script_))

#define ASK                                                                                                            \
	"python3 -c 'import sys, urllib.request as r; r.urlopen(sys.argv[1])' \"$CONSUL_HTTP_ADDR/v1/status/leader\" " \
	"&& echo answered"

static void run_local(const struct cluster_options *options, struct run_options run, struct run_result *ret_result)
{
	_cleanup_cluster_ struct cluster *cluster = cluster_start(options);

	cli_run_program(cluster, &run, ret_result);
}

Test(exec_local, input_output_and_exit_code_are_those_of_the_program)
{
	_cleanup_result_ struct run_result result = { 0 };

	run_local(&(struct cluster_options){ .count = 3 },
	          (struct run_options){ .argv = LOCAL("cat; " ASK "; echo to stderr >&2; exit 42"), .input = "in\n" },
	          &result);
	cr_expect_eq(result.exit_code, 42);
	cr_expect_str_eq(result.output, "in\nanswered\n");
	cr_expect_str_eq(result.error_output, "to stderr\n");
}

Test(exec_local, variables_for_another_cluster_are_replaced)
{
	_cleanup_result_ struct run_result result = { 0 };

	run_local(
	    &(struct cluster_options){ .count = 3, .acl_token = TOKEN, .secret = TOKEN },
	    (struct run_options){
	        .argv = LOCAL("echo \"${CONSUL_HTTP_ADDR%:*} $CONSUL_HTTP_SSL $CONSUL_HTTP_TOKEN $OWN\"; find "
	                      "\"$HOME\" -type f -exec grep -l \"$CONSUL_HTTP_TOKEN\" {} +"),
	        .environment = RUN_ARGV("CONSUL_HTTP_ADDR=https://127.0.0.1:1", "CONSUL_HTTP_SSL=true", "OWN=kept") },
	    &result);
	cr_expect_str_eq(result.output, "http://127.0.0.1 false " TOKEN " kept\n", "%s%s", result.output,
	                 result.error_output);
}

Test(exec_local, servers_with_only_https)
{
	_cleanup_result_ struct run_result result = { 0 };

	run_local(&(struct cluster_options){ .count = 3, .https = true },
	          (struct run_options){
	              .argv = LOCAL("echo \"${CONSUL_HTTP_ADDR%:*} $CONSUL_HTTP_SSL $CONSUL_HTTP_SSL_VERIFY\"") },
	          &result);
	cr_expect_str_eq(result.output, "https://127.0.0.1 true false\n");
}

Test(exec_local, the_address_can_omit_its_scheme)
{
	_cleanup_result_ struct run_result result = { 0 };

	run_local(&(struct cluster_options){ .count = 3, .https = true },
	          (struct run_options){ .argv = RUN_ARGV("exec", "--local", "--address-format", "host-port", "--", "sh",
	                                                 "-c", "echo \"${CONSUL_HTTP_ADDR%:*} $CONSUL_HTTP_SSL\"") },
	          &result);
	cr_expect_str_eq(result.output, "127.0.0.1 true\n");
}

Test(exec_local, a_program_that_does_not_exist)
{
	_cleanup_result_ struct run_result result = { 0 };

	cli_run_with(&(struct cluster_options){ .count = 3 }, RUN_ARGV("exec", "--local", "no-such-program"), &result);
	cli_assert_error(&result, 1, "error: cannot run \"no-such-program\": no such file");
}

Test(exec_local, a_signal_reaches_the_program_which_still_has_the_tunnel)
{
	static const struct {
		int signal;
		const char *keys;
	} rows[] = { { SIGTERM, NULL }, { SIGINT, NULL }, { SIGHUP, NULL }, { 0, "\x03" }, { 0, "\x1c" } };
	_cleanup_cluster_ struct cluster *cluster = cluster_start(&(struct cluster_options){ .count = 3 });
	_cleanup_free_ char *kubeconfig = cluster_kubeconfig(cluster);

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct running *running = run_start(&(struct run_options){
		    .argv = LOCAL("ulimit -c 0; n=0; trap 'n=$((n + 1))' INT TERM HUP QUIT; echo ready; "
		                  "while [ $n = 0 ]; do sleep 0.1; done; " ASK "; exit $((10 + n))"),
		    .kubeconfig = kubeconfig,
		    .terminal = true });
		_cleanup_result_ struct run_result result = { 0 };

		cr_assert(run_wait_output(running, "ready", 1, PATIENCE_LONG_MS));
		if (rows[i].keys)
			run_type(running, rows[i].keys);
		else
			run_signal(running, rows[i].signal);
		run_finish(running, &result);
		cr_expect_eq(result.exit_code, 11, "row %zu: %d: %s", i, result.exit_code, result.output);
		cr_expect(strstr(result.output, "answered"), "row %zu: %s", i, result.output);
	}
}

/* The program has left our process group, so it could get Ctrl-C only from us. SIGTERM comes after that. */
Test(exec_local, ctrl_c_is_not_sent_a_second_time)
{
	static const char program[] = "import os, signal as s; s.signal(s.SIGINT, s.SIG_DFL); os.setsid(); "
	                              "print('ready', flush=True); s.pause()";
	_cleanup_cluster_ struct cluster *cluster = cluster_start(&(struct cluster_options){ .count = 3 });
	struct running *running = cli_start(
	    cluster, &(struct run_options){ .argv = RUN_ARGV("exec", "--local", "--", "python3", "-c", program),
	                                    .terminal = true });
	_cleanup_result_ struct run_result result = { 0 };

	cr_assert(run_wait_output(running, "ready", 1, PATIENCE_LONG_MS));
	run_type(running, "\x03");
	cr_assert(run_wait_output(running, "^C", 1, PATIENCE_LONG_MS));
	run_signal(running, SIGTERM);
	run_finish(running, &result);
	cr_expect_eq(result.exit_code, 128 + SIGTERM, "%d: %s", result.exit_code, result.output);
}

/*
 * The token is revoked while the program runs, and each new login ends as after Ctrl-C. The program waits for more
 * logins than the search for another server makes.
 */
Test(exec_local, an_interrupted_login_does_not_end_the_program)
{
	static const struct apiserver_route revoked[] = {
		{ .path = "*", .answer = UNAUTHORIZED },
		{ 0 },
	};
	_cleanup_cluster_ struct cluster *cluster = plugin_cluster(NULL);
	_cleanup_free_ char *user = plugin_user(
	    &(struct plugin){ .script = "if [ -e ~/logins ]; then echo >>~/logins; kill -INT $$; fi; " PLUGIN_GIVE });
	_cleanup_free_ char *kubeconfig = plugin_kubeconfig(cluster, user);
	struct running *running = run_start(&(struct run_options){
	    .argv = LOCAL(": >~/logins; echo ready; read -r line; while " ASK "; do :; done; : >~/logins; "
	                  "while [ $(wc -l <~/logins) -lt 6 ]; do sleep 0.1; done; exit 7"),
	    .kubeconfig = kubeconfig,
	    .terminal = true });
	_cleanup_result_ struct run_result result = { 0 };

	cr_assert(run_wait_output(running, "ready", 1, PATIENCE_LONG_MS));
	apiserver_add(cluster_api(cluster), revoked, NULL, NULL);
	run_type(running, "\n");
	run_finish(running, &result);
	cr_expect_eq(result.exit_code, 7, "%d: %s", result.exit_code, result.output);
}

Test(exec_local, a_program_that_a_signal_ends)
{
	_cleanup_result_ struct run_result result = { 0 };

	run_local(&(struct cluster_options){ .count = 3 }, (struct run_options){ .argv = LOCAL("kill -USR1 $$") },
	          &result);
	cr_expect_eq(result.exit_code, 128 + SIGUSR1);
}

Test(exec_local, a_server_is_left_before_it_stops)
{
	_cleanup_cluster_ struct cluster *cluster = cluster_start(&(struct cluster_options){ .count = 3 });
	_cleanup_free_ char *kubeconfig = cluster_kubeconfig(cluster);
	struct running *running = run_start(&(struct run_options){
	    .argv = LOCAL("echo ready; read -r line; " ASK), .kubeconfig = kubeconfig, .terminal = true });
	_cleanup_result_ struct run_result result = { 0 };

	cr_assert(run_wait_output(running, "ready", 1, PATIENCE_LONG_MS));
	cluster_set_server(cluster, 0, &(struct cluster_server){ .deleting = true });
	cr_assert(run_wait_output(running, "Connected to consul-1.", 1, PATIENCE_LONG_MS));
	cluster_set_server(cluster, 0, &(struct cluster_server){ .agent = AGENT_DOWN });
	run_type(running, "\n");
	run_finish(running, &result);
	cr_expect_eq(result.exit_code, 0, "%s", result.output);
}
