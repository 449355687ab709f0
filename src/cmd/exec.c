/*
 * Implements `kubectl consul exec`, which runs the consul CLI in a server's container, or a program on the user's
 * machine.
 */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "cmd/cli/interrupt.h"
#include "cmd/cmd.h"
#include "cmd/common/address_format.h"
#include "cmd/common/connect.h"
#include "cmd/common/live_progress.h"
#include "consul/agent/cli.h"
#include "consul/run/forward.h"
#include "tasks/clients/app_token.h"
#include "util/clock.h"
#include "util/file.h"
#include "util/format.h"
#include "util/mem.h"
#include "util/process.h"
#include "util/str.h"
#include "util/system.h"

/*
 * Limits the size of standard input, in bytes. Snapshots can be larger, but this command is not meant for restoring
 * them.
 */
#define INPUT_MAX ((size_t)16 * 1024 * 1024)
#define PIECE     ((size_t)64 * 1024)

struct exec_options {
	const char *pod;
	bool stdin_wanted;
	bool is_local;
	const char *application;
	enum address_format address_format;
};

static const struct option exec_option_table[] = {
	OPTION(struct exec_options, pod, OPTION_STRING, "pod", .value_name = "POD", .complete = COMPLETE_SERVER,
	       .help = "Server pod in which to run the command. Defaults to the leader."),
	OPTION(struct exec_options, stdin_wanted, OPTION_FLAG, "stdin", .letter = 'i',
	       .help = "Pass standard input to the command, until end of file. Implied if an argument is \"-\"."),
	OPTION(struct exec_options, is_local, OPTION_FLAG, "local",
	       .help =
	           "Run the arguments as a program on your machine, such as consul or terraform. The plugin opens a "
	           "tunnel to a server, and sets Consul's environment variables so that the program uses the tunnel."),
	OPTION(struct exec_options, application, OPTION_STRING, "app", .value_name = "[NAMESPACE/]NAME",
	       .help = "With --local, give the program the token that `client app NAME` created, instead of the "
	               "management token. NAMESPACE is the namespace of the application's Secret, and defaults to the "
	               "servers' namespace."),
	ADDRESS_FORMAT_OPTION(struct exec_options, address_format,
	                      "With --local, the format of CONSUL_HTTP_ADDR: \"url\" (the default), or \"host-port\", "
	                      "which python-consul and Patroni require."),
	{ 0 },
};

/* Returns true if an argument refers to standard input, as in "kv put a -" or "acl policy create -rules=-". */
static bool reads_input(const struct strv *arguments)
{
	for (size_t i = 0; i < arguments->count; i++)
		if (str_equal(arguments->items[i], "-") || str_ends_with(arguments->items[i], "=-"))
			return true;
	return false;
}

static int read_input(const struct cmd_context *context, struct buf *input, struct err *err)
{
	_cleanup_free_ char *piece = xmalloc(PIECE);
	size_t count;

	do {
		if (file_read_piece(context->input_fd, context->interrupt_fd, "standard input", piece, PIECE, &count,
		                    err) < 0)
			return -1;
		if (buf_add(input, piece, count) < 0)
			return err_set(err, ERR_TOO_LARGE, "standard input is larger than %zu MiB",
			               INPUT_MAX / 1024 / 1024);
	} while (count > 0);
	mem_wipe(piece, PIECE);
	return 0;
}

/*
 * Writes the command's output. If the reader has closed the pipe, as with `| head`, fails with ERR_INTERRUPTED to stop
 * the command.
 */
static int print_output(void *context, const void *data, size_t length, struct err *err)
{
	FILE *output = context;

	if (fwrite(data, 1, length, output) == length && fflush(output) == 0)
		return 0;
	return err_set(err, errno == EPIPE ? ERR_INTERRUPTED : ERR_FAILED, "cannot write the command's output: %s",
	               strerror(errno));
}

/* Returns the file that an argument names, as in "@rules.hcl", "-rules=@rules.hcl" or "web.json", or NULL. Borrowed. */
static const char *file_of(const char *argument)
{
	const char *equals = argument[0] == '-' ? strchr(argument, '=') : NULL;
	const char *value = equals ? equals + 1 : argument;

	if (value[0] == '@' && value[1])
		return value + 1;
	return file_exists(value) ? value : NULL;
}

/*
 * Prints a hint if the command failed to find a file, because Consul's error does not mention that it looked for the
 * file in the pod.
 */
static void explain_missing_file(const struct cmd_context *context, const struct server *server,
                                 const char *error_output)
{
	const struct strv *arguments = &context->words->operands;

	if (!strstr(error_output, "no such file or directory"))
		return;
	for (size_t i = 0; i < arguments->count; i++) {
		const char *file = file_of(arguments->items[i]);
		_cleanup_free_ char *quoted = file ? shell_quote(file) : NULL;

		if (!file || !strstr(error_output, file))
			continue;
		cmd_notify(context, "hint: consul ran in pod %s, and looked for %s there, not on your machine.",
		           server->name, quoted);
		if (file > arguments->items[i] && file[-1] == '@')
			cmd_notify(context, "To send your file, replace @%s with - and end the command with: < %s",
			           quoted, quoted);
		else
			cmd_notify(context, "To use your local file, install the consul CLI on your machine. Then run "
			                    "this command again with \"--local -- consul\" in place of \"--\".");
		return;
	}
}

/* Returns consul's arguments. Users of `kubectl exec` start them with "consul", which is skipped. */
static const char *const *consul_arguments(const struct cmd_context *context)
{
	const char *const *arguments = (const char *const *)context->words->operands.items;

	return str_equal(arguments[0], "consul") ? arguments + 1 : arguments;
}

/* Returns a hint as a new string if one of consul's arguments looks like an option that selects the cluster, or NULL.
 * The argument is still passed to consul, because it can be a value, and `consul lock` has its own -n. */
static char *misplaced_option_hint(const struct cmd_context *context)
{
	static const char *const selectors[] = { "-n", "--namespace", "--context", "--kubeconfig", NULL };

	for (const char *const *argument = consul_arguments(context); *argument; argument++) {
		_cleanup_free_ char *name = xstrndup(*argument, strcspn(*argument, "="));

		if (str_is_one_of(name, selectors) &&
		    !option_was_given(context->words, str_equal(name, "-n") ? "namespace" : name + strlen("--")))
			return xasprintf("%s was treated as an argument of consul; to select the cluster, put %s and "
			                 "its value directly after \"exec\"",
			                 name, name);
	}
	return NULL;
}

static int run_in(const struct cmd_context *context, struct consul_cluster *cluster, const struct server *server,
                  const struct buf *input, int *ret_exit_code, struct err *err)
{
	_cleanup_free_ char *misplaced = misplaced_option_hint(context);
	_cleanup_pod_command_ struct pod_command command =
	    cli_command(server, access_token(&cluster->access), consul_arguments(context), input);
	int64_t timeout_ms = global_timeout_ms(context->global, 0);
	int status;

	command.sink = print_output;
	command.sink_context = context->output;
	status =
	    pod_run(cluster->client, &command, timeout_ms > 0 ? clock_monotonic_ms() + timeout_ms : CLOCK_NEVER, err);
	fwrite(buf_text(&command.error_output), 1, command.error_output.len, context->messages);
	*ret_exit_code = command.exit_code < 0 ? 0 : command.exit_code;
	if (command.exit_code > 0)
		explain_missing_file(context, server, buf_text(&command.error_output));
	if (command.exit_code > 0 && misplaced)
		cmd_notify(context, "hint: %s", misplaced);
	/* If the output was closed, main detects that and exits as other programs do on a broken pipe. */
	if (status < 0 && ferror(context->output) && err->kind == ERR_INTERRUPTED) {
		err_release(err);
		return 0;
	}
	return status;
}

/* ------------------------------------------------------------------------------------------ --local */

struct local {
	int ended[2]; /* A pipe. Closing its write end interrupts any wait on the event loop. */
	bool has_ended;
	int exit_code;
};

static void on_end(void *context, const struct process_end *end)
{
	struct local *local = context;

	interrupt_pass_on(-1);
	local->has_ended = true;
	local->exit_code = end->signal ? 128 + end->signal : end->exit_code;
	close(local->ended[1]);
}

/*
 * Adds Consul's environment variables, which override any values that the user has set for other clusters. To unset a
 * variable, it is set to an empty string, which Consul treats as unset.
 */
static void add_variables(const struct exec_options *options, const struct forward *forward, const char *token,
                          struct strv *variables)
{
	_cleanup_free_ char *address = forward_address(forward);

	strv_addf(variables, "CONSUL_HTTP_ADDR=%s",
	          options->address_format == ADDRESS_FORMAT_HOST_PORT ? address_without_scheme(address) : address);
	strv_addf(variables, "CONSUL_HTTP_SSL=%s", forward->endpoint.https ? "true" : "false");
	/*
	 * As in the plugin's own tunnels, the certificate is not verified, because the tunnel leads through the API
	 * server directly to the pod's loopback address.
	 */
	if (forward->endpoint.https)
		strv_add(variables, "CONSUL_HTTP_SSL_VERIFY=false");
	if (token) {
		strv_addf(variables, "CONSUL_HTTP_TOKEN=%s", token);
		strv_add(variables, "CONSUL_HTTP_TOKEN_FILE=");
	}
}

/*
 * Serves the tunnel until the local program exits. If the user presses Ctrl-C during a login to Kubernetes,
 * forward_serve returns early. The loop then calls it again, because the local program may still need the tunnel to
 * save its work.
 */
static void serve_until_end(struct forward *forward, const struct local *local)
{
	struct loop *loop = kube_client_loop(forward->cluster->client);

	loop_set_interrupt(loop, local->ended[0]);
	while (!local->has_ended) {
		_cleanup_err_ struct err interruption = ERR_INIT;

		forward_serve(forward, &interruption);
	}
	loop_set_interrupt(loop, -1);
}

static int run_program(const struct cmd_context *context, struct forward *forward, const char *token,
                       int *ret_exit_code, struct err *err)
{
	_cleanup_(strv_release_secret) struct strv variables = STRV_INIT;
	struct process_options options = { .argv = (const char *const *)context->words->operands.items,
		                           .takes_input = true,
		                           .shares_output = true };
	struct loop *loop = kube_client_loop(forward->cluster->client);
	struct process *process = NULL;
	struct local local = { 0 };
	int status;

	add_variables(context->options, forward, token, &variables);
	options.environment = (const char *const *)variables.items;
	if (system_pipe(local.ended) < 0)
		return err_set(err, ERR_FAILED, "cannot create a pipe: %s", strerror(errno));
	interrupt_hold();
	status = process_start(loop, &options, on_end, &local, &process, err);
	interrupt_pass_on(process ? process_id(process) : -1);
	if (status == 0)
		serve_until_end(forward, &local);
	else
		close(local.ended[1]);
	process_free(process);
	close(local.ended[0]);
	*ret_exit_code = local.exit_code;
	return status < 0 ? err_wrap(err, "cannot run \"%s\"", options.argv[0]) : 0;
}

static int run_local(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct exec_options *options = context->options;
	_cleanup_(forward_release) struct forward forward = { .pod = options->pod };
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_agent_call_ struct agent_call call = { .path = AGENT_ANY_PATH };
	_cleanup_secret_ char *token = NULL;
	const struct server *server;

	if (connect_open(context, &forward.cluster, err) < 0)
		return -1;
	forward.progress = plain_progress(context, forward.cluster);
	if (forward_choose(&forward, &call, &state, &server, err) < 0)
		return -1;
	if (options->application && app_token_read(forward.cluster, server, options->application, &token, err) < 0)
		return -1;
	if (forward_open(&forward, 0, err) < 0)
		return -1;
	return run_program(context, &forward, token ? token : access_token(&forward.cluster->access), ret_exit_code,
	                   err);
}

static int run_exec(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct exec_options *options = context->options;
	struct consul_cluster *cluster = NULL;
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_buf_ struct buf input = { .max = INPUT_MAX, .secret = true };
	bool has_input = options->stdin_wanted || reads_input(&context->words->operands);
	const struct server *server;

	if (options->is_local)
		return run_local(context, ret_exit_code, err);
	if (options->application || options->address_format)
		return err_set(err, ERR_USAGE, "%s requires --local",
		               options->application ? "--app" : "--address-format");
	if ((has_input && read_input(context, &input, err) < 0) || connect_open(context, &cluster, err) < 0 ||
	    connect_server(context, SERVER_FOR_USER(options->pod), &state, &server, err) < 0) {
		_cleanup_free_ char *misplaced = misplaced_option_hint(context);

		if (misplaced && err->kind != ERR_INTERRUPTED)
			replace_string(&err->hint, TAKE(misplaced));
		return -1;
	}
	return run_in(context, cluster, server, has_input ? &input : NULL, ret_exit_code, err);
}

const struct command cmd_exec = {
	.name = "exec",
	.group = "Access, Debugging and Backup Commands",
	.summary = "Run a consul CLI command in a server pod, or run a local program",
	.also = "kv cli consul run terraform",
	.operands = "[--] ARGUMENT...",
	.passes_operands = true,
	.operands_min = 1,
	.operands_max = 1000,
	.options = exec_option_table,
	.options_size = sizeof(struct exec_options),
	.run = run_exec,
};
