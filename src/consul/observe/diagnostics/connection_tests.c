/*
 * This file tests the connections and DNS lookups that the servers need in order to reach each other. The tests run
 * inside the servers' containers.
 */
#include "consul/observe/diagnostics/investigation.h"

#include <inttypes.h>

#include "consul/agent/pod_command.h"
#include "consul/model/errors/exec_error.h"
#include "consul/model/parse.h"
#include "consul/model/ports.h"
#include "consul/model/redact.h"
#include "consul/observe/diagnostics/diagnostics.h"
#include "util/mem.h"

#define SERVERS_MAX ((size_t)9) /* The maximum number of servers to test. Each tests all the others in parallel. */
#define NAMES_MAX   ((size_t)9)
/* The number of machines is limited because each test starts a process in the server's container. */
#define MACHINES_MAX ((size_t)16)
/* A server younger than this is not tested, because it is still looking for the other servers. */
#define STARTING_S ((int64_t)10)

#define NAME_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

/* `timeout` exits with 124 in coreutils and with 143 in busybox. getent exits with 2 if it does not find the name. */
enum { EXIT_TIMEOUT = 124, EXIT_TERMINATED = 143, EXIT_NO_SUCH_NAME = 2, EXIT_NO_PROGRAM = 127 };

/*
 * This script tests connections and name lookups. Each test takes three arguments: "connect" or "lookup", a host and a
 * port. For each test, the script prints "NUMBER EXIT_CODE MESSAGE", in any order. The tests leave no trace in Consul's
 * log, because Consul logs nothing for a connection that closes before the first byte.
 *
 * If getent is missing, the script resolves names with busybox's ping, because busybox's nslookup ignores the DNS
 * search list. Alpine's nc supports -z but prints no error message. The script therefore runs nc under `timeout`, whose
 * exit code shows whether the connection timed out.
 */
static const char script[] =
    "has() { command -v \"$1\" >/dev/null; }\n"
    "connect() { if has bash && has timeout; then timeout 3 bash -c ': </dev/tcp/\"$0\"/\"$1\"' \"$1\" \"$2\"\n"
    "elif has timeout && nc -h 2>&1 | grep -q -e '-z'; then timeout 3 nc -z \"$1\" \"$2\"\n"
    "else nc -w 3 \"$1\" \"$2\" </dev/null; fi; }\n"
    "lookup() { if has getent; then timeout 4 getent hosts \"$1\"\n"
    "else timeout 4 ping -c 1 -w 1 \"$1\"; fi; }\n"
    "set -f; n=0; while [ $# -gt 2 ]; do\n"
    "{ w=$(\"$1\" \"$2\" \"$3\" 2>&1 >/dev/null); echo $n $? $w; } & n=$((n + 1)); shift 3; done; wait\n";

/*
 * Holds the tests that one server runs. The server also connects to itself, which shows whether the tools in its
 * container work even if all other servers are unreachable.
 */
struct trial {
	struct connection_test *tests;
	size_t count;
};

static bool can_try(const struct cluster_state *state, const struct server *server)
{
	return diagnostics_can_read(server) && !server->pod.deleting && server->view.members_known &&
	       state->taken_at - server->container->started_at >= STARTING_S;
}

static bool are_apart(const struct cluster_state *state)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		ARRAY_FOR_EACH (other, state->servers, state->server_count)
			if (other != server && can_try(state, server) && can_try(state, other) &&
			    (!server_sees_alive(server, other) ||
			     (server->view.self_known && !server->view.self.leader_address)))
				return true;
	return false;
}

/* --------------------------------------------------------------------------------------------- asking */

static void add_test(struct trial *trial, const struct server *from, const struct server *to, const char *address)
{
	int64_t port;
	char *host = parse_split_address(address, &port);

	if (to ? !parse_is_ip(host) || port <= 0
	       : parse_is_ip(host) || !strchr(NAME_LETTERS, *host) || !*host ||
	             host[strspn(host, NAME_LETTERS ".-_")]) {
		free(host); /* This also skips cloud auto-join entries such as "provider=k8s …". */
		return;
	}
	*ARRAY_PUSH(trial->tests, trial->count) = (struct connection_test){ .from = xstrdup(from->name),
		                                                            .to = to ? xstrdup(to->name) : NULL,
		                                                            .host = host,
		                                                            .port = port > 0 ? port : PORT_SERF_LAN };
}

/*
 * Adds tests for the RPC and gossip ports of `to`. If that server was queried through exec, only its gossip address is
 * known.
 */
static void add_connections(struct trial *trial, const struct server *from, const struct server *to)
{
	const struct agent_network *network = &to->view.self.network;
	const struct member *own = server_member_in(&to->view, to);
	_cleanup_free_ char *gossip = own ? xasprintf("[%s]:%" PRId64, own->address, own->port) : NULL;

	if (network->rpc_address)
		add_test(trial, from, to, network->rpc_address);
	if (network->gossip_address || gossip)
		add_test(trial, from, to, network->gossip_address ? network->gossip_address : gossip);
}

static struct pod_command command_for(const struct server *server, const struct trial *trial)
{
	struct pod_command command = pod_script(server, script, NULL);

	ARRAY_FOR_EACH (test, trial->tests, trial->count) {
		strv_add(&command.words, test->to ? "connect" : "lookup");
		strv_add(&command.words, test->host);
		strv_addf(&command.words, "%" PRId64, test->port);
	}
	return command;
}

static struct pod_command prepare(const struct cluster_state *state, const struct server *server, struct trial *trial)
{
	const struct strv *names = &server->view.self.network.retry_join;

	for (size_t i = 0; i < state->server_count && i < SERVERS_MAX; i++)
		if (can_try(state, &state->servers[i]))
			add_connections(trial, server, &state->servers[i]);
	for (size_t i = 0; i < names->count && i < NAMES_MAX; i++)
		add_test(trial, server, NULL, names->items[i]);
	return command_for(server, trial);
}

/* -------------------------------------------------------------------------------------------- results */

/* Stores the result in test. Returns false if the test could not run. */
static bool take_result(int64_t code, const char *words, struct connection_test *test)
{
	const char *reason = strrchr(words, ':');
	bool is_late = code == EXIT_TIMEOUT || code == EXIT_TERMINATED;

	if (code == EXIT_NO_PROGRAM)
		return false;
	if (test->to && code != 0) {
		reason = is_late ? "timed out" : reason ? reason + 1 : "refused or unreachable";
		test->failure = redact_quote(reason);
		test->timed_out = is_late || strstr(words, "timed out");
	} else if (!test->to && (is_late || (code == EXIT_NO_SUCH_NAME && !*words) || strstr(words, "bad address"))) {
		test->failure = xstrdup(is_late ? "no response within 4 s" : "no address");
		test->is_silent = is_late;
	}
	return true;
}

static bool find_result(const struct strv *lines, size_t number, struct connection_test *test)
{
	_cleanup_free_ char *prefix = xasprintf("%zu ", number);

	for (size_t i = 0; i < lines->count; i++) {
		const char *rest = str_starts_with(lines->items[i], prefix) ? lines->items[i] + strlen(prefix) : "";
		_cleanup_free_ char *digits = xstrndup(rest, strcspn(rest, " "));
		int64_t code;

		if (str_to_int64(digits, &code) == 0)
			return take_result(code, rest + strlen(digits), test);
	}
	return false;
}

static void take(struct trial *trial, struct pod_command *command, struct investigation *investigation)
{
	_cleanup_free_ bool *is_known = xcalloc(trial->count + 1, sizeof(*is_known));
	_cleanup_strv_ struct strv lines = STRV_INIT;
	bool works = false;

	strv_split(&lines, buf_text(&command->output), '\n');
	for (size_t i = 0; i < trial->count; i++) {
		struct connection_test *test = &trial->tests[i];

		is_known[i] = find_result(&lines, i, test);
		works |= is_known[i] && test->to && !test->failure;
	}
	for (size_t i = 0; i < trial->count; i++) {
		struct connection_test *test = &trial->tests[i];

		if (works && is_known[i] && !str_equal(test->from, test->to))
			*ARRAY_PUSH(investigation->tests, investigation->test_count) = *test;
		else
			connection_test_release(test);
	}
	if (works || err_is_set(&investigation->tests_err))
		return;
	if (err_is_set(&command->err) && !exec_error_is_no_shell(&command->err))
		err_move(&investigation->tests_err, &command->err);
	else
		err_set(
		    &investigation->tests_err, ERR_FAILED,
		    "cannot open any connection from %s; the test requires sh and either bash or nc in the container",
		    command->server->name);
}

int connection_tests_run(struct kube_client *client, const struct access *access, struct cluster_state *state,
                         int64_t deadline_ms, struct err *err)
{
	struct investigation *investigation = &state->diagnostics.investigation;
	struct pod_command commands[SERVERS_MAX] = { 0 };
	struct trial trials[SERVERS_MAX] = { 0 };
	int status;

	if (!are_apart(state))
		return 0;
	if (access->via == VIA_TUNNEL) {
		err_set(&investigation->tests_err, ERR_FAILED, "this requires exec, which --via tunnel disables");
		return 0;
	}
	for (size_t i = 0; i < state->server_count && i < SERVERS_MAX; i++)
		if (can_try(state, &state->servers[i]))
			commands[i] = prepare(state, &state->servers[i], &trials[i]);
	status = pod_run_all(client, commands, SERVERS_MAX, deadline_ms, err);
	for (size_t i = 0; i < SERVERS_MAX; i++) {
		if (commands[i].server)
			take(&trials[i], &commands[i], investigation);
		free(trials[i].tests);
		pod_command_release(&commands[i]);
	}
	return status;
}

/* Adds the server's connections to itself as a control, runs the trial, and releases it. */
static int run_trial(struct kube_client *client, const struct server *from, struct trial *trial, int64_t deadline_ms,
                     struct investigation *results, struct err *err)
{
	_cleanup_pod_command_ struct pod_command command = { 0 };
	int status;

	add_connections(trial, from, from);
	command = command_for(from, trial);
	status = pod_run_all(client, &command, 1, deadline_ms, err);
	take(trial, &command, results);
	free(trial->tests);
	return status;
}

int connection_tests_run_from(struct kube_client *client, const struct server *from,
                              const struct connection_test *wanted, size_t count, int64_t deadline_ms,
                              struct investigation *ret_results, struct err *err)
{
	struct trial trial = { 0 };

	ARRAY_FOR_EACH (test, wanted, count)
		*ARRAY_PUSH(trial.tests, trial.count) = (struct connection_test){ .from = xstrdup(from->name),
			                                                          .to = xstrdup(test->to),
			                                                          .host = xstrdup(test->host),
			                                                          .port = test->port };
	return run_trial(client, from, &trial, deadline_ms, ret_results, err);
}

/* ------------------------------------------------------------------------------------------- machines */

static void add_machine_test(struct trial *trial, const struct server *from, const struct machine *machine)
{
	const struct member *member = machine_member(machine, &from->view);

	if (member && member->address && parse_is_ip(member->address) && member->port > 0)
		*ARRAY_PUSH(trial->tests, trial->count) = (struct connection_test){ .from = xstrdup(from->name),
			                                                            .to = xstrdup(machine->name),
			                                                            .host = xstrdup(member->address),
			                                                            .port = member->port };
}

static void take_machine_test(const struct connection_test *test, struct machine *machine)
{
	if (!test->failure)
		machine->connection = MACHINE_CONNECTS;
	else
		machine->connection = test->timed_out ? MACHINE_TIMES_OUT : MACHINE_FAILS;
	replace_string(&machine->connection_text,
	               xasprintf("TCP connection from %s to %s port %" PRId64 ": %s", test->from, test->host,
	                         test->port, test->failure ? test->failure : "succeeded"));
}

int connection_tests_run_machines(struct kube_client *client, const struct access *access, const struct strv *names,
                                  struct cluster_state *state, int64_t deadline_ms, struct err *err)
{
	const struct server *leader = cluster_state_claimed_leader(state);
	struct machines *machines = &state->inventory.machines;
	_cleanup_(investigation_release) struct investigation results = { 0 };
	struct trial trial = { 0 };
	int status;

	if (names->count == 0 || !leader || !can_try(state, leader) || access->via == VIA_TUNNEL)
		return 0;
	ARRAY_FOR_EACH (machine, machines->items, machines->count)
		if (trial.count < MACHINES_MAX && strv_contains(names, machine->name))
			add_machine_test(&trial, leader, machine);
	status = run_trial(client, leader, &trial, deadline_ms, &results, err);
	ARRAY_FOR_EACH (test, results.tests, results.test_count)
		ARRAY_FOR_EACH (machine, machines->items, machines->count)
			if (str_equal(test->to, machine->name))
				take_machine_test(test, machine);
	return status;
}
