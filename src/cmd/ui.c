/* `kubectl consul ui`: Consul's web interface in the browser, by a local port. */

#include "cmd/cmd.h"
#include "cmd/common/choose_server.h"
#include "cmd/common/connect.h"
#include "consul/agent/http.h"
#include "consul/model/permission_error.h"
#include "consul/model/ports.h"
#include "kube/stream/local_port.h"
#include "util/clock.h"
#include "util/mem.h"
#include "util/process.h"
#include "util/str.h"

#define ASK_TIMEOUT_MS ((int64_t)10 * 1000)
/* Between two attempts to find another server, when the one that is used has gone. */
#define RETRY_MS       ((int64_t)2000)
#define BROWSER_OUTPUT ((size_t)64 * 1024)

#ifdef __APPLE__
#define BROWSER "open"
#else
#define BROWSER "xdg-open"
#endif

struct ui_options {
	int64_t port;
	bool no_browser;
	const char *pod;
};

struct ui {
	const struct cmd_context *context;
	const struct ui_options *options;
	struct consul_cluster *cluster;
	struct agent_endpoint endpoint;
	struct kube_local_port *forward;
	struct process *browser;
	bool has_failed; /* a connection has: the server may have gone */
};

static const struct option ui_option_table[] = {
	OPTION(struct ui_options, port, OPTION_INT, "port", .max = 65535, .value_name = "PORT",
	       .help = "The local port, at 127.0.0.1. Any free port unless given."),
	OPTION(struct ui_options, no_browser, OPTION_FLAG, "no-browser", .help = "Only print the address."),
	OPTION(struct ui_options, pod, OPTION_STRING, "pod", .value_name = "POD", .complete = COMPLETE_SERVER,
	       .help = "Use the web interface of this server. The leader's unless given."),
	{ 0 },
};

/* ------------------------------------------------------------------------------------- before it opens */

/* Whether the server answers at ui->endpoint. */
static int ask_interface(struct ui *ui, const struct server *server, struct agent_call *call, struct err *err)
{
	call->endpoint = ui->endpoint;
	return agent_call(ui->cluster->client, server, NULL, call, clock_monotonic_ms() + ASK_TIMEOUT_MS, err);
}

/*
 * No browser knows the cluster's certificate authority. So plain HTTP comes first, where the agent has it inside the
 * pod: the way there is encrypted by the connection to the API server.
 */
static int choose_endpoint(struct ui *ui, const struct server *server, struct err *err)
{
	_cleanup_agent_call_ struct agent_call call = { .path = "/ui/" };
	struct agent_settings plain = server->agent;
	_cleanup_err_ struct err no_plain = ERR_INIT;

	plain.prefers_https = false;
	plain.http_port = plain.http_port > 0 ? plain.http_port : PORT_HTTP;
	ui->endpoint = agent_endpoint_of(&plain);
	if (ask_interface(ui, server, &call, &no_plain) < 0) {
		if (no_plain.kind == ERR_INTERRUPTED || no_plain.kind == ERR_FORBIDDEN)
			return err_move(err, &no_plain);
		ui->endpoint = agent_endpoint_of(&server->agent);
		if (ask_interface(ui, server, &call, err) < 0)
			return -1;
	}
	if (call.http_status != 404)
		return 0;
	err_set(err, ERR_CONFIG, "the web interface of %s is switched off", server->name);
	return printed_hint(
	    err, cluster_target(ui->cluster),
	    "Consul's setting \"ui_config\": {\"enabled\": true} switches it on: in HashiCorp's chart the "
	    "value ui.enabled\nif deploy made the cluster, `kubectl consul deploy --set-config FILE {set}` "
	    "sets it, one restart at a time");
}

static void on_failure(void *context, const struct err *err)
{
	struct ui *ui = context;
	_cleanup_free_ char *text = term_text(&ui->context->messages_term, err->message);

	if (!ui->has_failed)
		fprintf(ui->context->messages, "%s\n", text);
	ui->has_failed = true;
}

static int open_port(struct ui *ui, const struct server *server, struct err *err)
{
	struct kube_local_port_options options = {
		.namespace_name = ui->cluster->namespace_name,
		.pod = server->name,
		.port = ui->endpoint.port,
		.local_port = (uint16_t)ui->options->port,
		.on_failure = on_failure,
		.context = ui,
	};

	if (kube_local_port_open(ui->cluster->client, &options, &ui->forward, err) == 0)
		return 0;
	return ui->options->port > 0 ? err_hint(err, "without --port, a free port is used") : -1;
}

/* ---------------------------------------------------------------------------------------- what it says */

static void on_browser_end(void *context, const struct process_end *end)
{
	(void)context;
	(void)end;
}

/* One that cannot be started is no failure: the address is on the screen. */
static void open_browser(struct ui *ui, const char *address)
{
	const char *const argv[] = { BROWSER, address, NULL };
	struct process_options options = { .argv = argv, .output_max = BROWSER_OUTPUT };
	_cleanup_err_ struct err ignored = ERR_INIT;
	bool has_desktop = ui->context->environment->display || str_equal(BROWSER, "open");

	if (ui->options->no_browser || !has_desktop || !ui->context->messages_term.is_tty)
		return;
	if (process_start(kube_client_loop(ui->cluster->client), &options, on_browser_end, NULL, &ui->browser,
	                  &ignored) < 0)
		ui->browser = NULL;
}

/* The token of the Secret, to be pasted into "Log in". Never into a pipe or a file. */
static void print_token(const struct ui *ui, const struct cluster_state *state, const struct server *server)
{
	const struct cmd_context *context = ui->context;
	const char *token = ui->cluster->access.found;
	_cleanup_free_ char *secret = access_secret(&state->set, &state->owner);

	if (state->token.source == TOKEN_NONE && permission_error_first(&server->view))
		fprintf(context->output, "Log in with your own ACL token: no Secret that you can read has one\n");
	if (state->token.source != TOKEN_FOUND || !token)
		return;
	if (context->output_term.is_tty)
		fprintf(context->output, "Log in with the token %s\n", token);
	else
		fprintf(context->output, "Log in with the token in secret/%s\n", secret);
}

static void print_address(struct ui *ui, const struct cluster_state *state, const struct server *server)
{
	_cleanup_free_ char *address = xasprintf("%s://127.0.0.1:%u/ui/", ui->endpoint.https ? "https" : "http",
	                                         kube_local_port_number(ui->forward));

	fprintf(ui->context->output, "%s\n", address);
	print_token(ui, state, server);
	fflush(ui->context->output);
	if (ui->endpoint.https)
		fprintf(ui->context->messages, "The browser will warn you, because it does not know the cluster's "
		                               "certificate authority.\n");
	fprintf(ui->context->messages, "Connected to %s. Ctrl-C ends it.\n", server->name);
	open_browser(ui, address);
}

/* ------------------------------------------------------------------------------------------ while it runs */

static bool has_failed(void *context)
{
	const struct ui *ui = context;

	return ui->has_failed;
}

/* The server may have restarted, or be gone for good: another one serves the same interface. If none answers,
 * has_failed stays. */
static int find_another(struct ui *ui, struct err *err)
{
	struct cluster_state state = CLUSTER_STATE_INIT;
	const struct server *server;
	_cleanup_err_ struct err problem = ERR_INIT;
	int status = choose_server_for_user(ui->context, ui->options->pod, &state, &server, &problem);

	if (status == 0) {
		fprintf(ui->context->messages, "Connected to %s.\n", server->name);
		kube_local_port_aim(ui->forward, server->name);
		ui->has_failed = false;
	}
	cluster_state_release(&state);
	if (problem.kind == ERR_INTERRUPTED)
		return err_move(err, &problem);
	return cluster_sleep(ui->cluster, RETRY_MS, err);
}

static int serve(struct ui *ui, struct err *err)
{
	while (loop_run(kube_client_loop(ui->cluster->client), has_failed, ui, CLOCK_NEVER, err) == 0 &&
	       find_another(ui, err) == 0)
		;
	return -1;
}

static int run(struct ui *ui, struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	const struct server *server;

	if (connect_open(ui->context, &ui->cluster, err) < 0 ||
	    choose_server_for_user(ui->context, ui->options->pod, &state, &server, err) < 0 ||
	    choose_endpoint(ui, server, err) < 0 || open_port(ui, server, err) < 0)
		return -1;
	print_address(ui, &state, server);
	return serve(ui, err);
}

static int run_ui(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	struct ui ui = { .context = context, .options = context->options };
	int status = run(&ui, err);

	/* Ctrl-C is how it ends: nothing has failed. */
	if (err->kind == ERR_INTERRUPTED && ui.forward) {
		cmd_end_line(context, err);
		*ret_exit_code = err_exit_code(err);
		err_release(err);
		status = 0;
	}
	process_free(ui.browser);
	kube_local_port_free(ui.forward);
	return status;
}

const struct command cmd_ui = {
	.name = "ui",
	.group = "Consul",
	.summary = "Open Consul's web interface in the browser",
	.also = "web browser dashboard port-forward",
	.options = ui_option_table,
	.options_size = sizeof(struct ui_options),
	.run = run_ui,
};
