/* Implements `kubectl consul ui`, which opens Consul's web interface in the browser through a local port. */

#include "client/ui_token.h"
#include "cmd/cmd.h"
#include "cmd/common/connect.h"
#include "cmd/common/live_progress.h"
#include "consul/model/errors/permission_error.h"
#include "consul/run/forward.h"
#include "util/mem.h"
#include "util/process.h"
#include "util/str.h"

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
	bool creates_token, revokes_token;
};

struct ui {
	const struct cmd_context *context;
	const struct ui_options *options;
	struct forward forward;
	struct process *browser;
};

static const struct option ui_option_table[] = {
	OPTION(struct ui_options, port, OPTION_INT, "port", .max = 65535, .value_name = "PORT",
	       .help = "Local port to listen on at 127.0.0.1. Defaults to any free port."),
	OPTION(struct ui_options, no_browser, OPTION_FLAG, "no-browser",
	       .help = "Only print the address, without opening a browser."),
	OPTION(struct ui_options, pod, OPTION_STRING, "pod", .value_name = "POD", .complete = COMPLETE_SERVER,
	       .help = "Open the web interface of this server pod. Defaults to the leader."),
	OPTION(struct ui_options, creates_token, OPTION_FLAG, "create-token",
	       .help =
	           "Create a read-only ACL token for the web interface that expires after 24 hours, store it in the "
	           "Secret NAME-ui-token, and exit. Repeat the command to renew the token."),
	OPTION(struct ui_options, revokes_token, OPTION_FLAG, "revoke-token",
	       .help = "Revoke the read-only tokens, delete their Secret, and exit."),
	{ 0 },
};

static int fail_switched_off(const struct server *server, struct err *err)
{
	err_set(err, ERR_CONFIG, "the web interface of %s is disabled", server->name);
	return err_hint(err, "to enable it, set \"ui_config\": {\"enabled\": true} in Consul's configuration "
	                     "(ui.enabled in HashiCorp's chart)");
}

static void on_browser_end(void *context, const struct process_end *end)
{
	(void)context;
	(void)end;
}

/*
 * Opens the address in a browser. It is not an error if the browser cannot be started, because the address has already
 * been printed.
 */
static void open_browser(struct ui *ui, const char *address)
{
	const char *const argv[] = { BROWSER, address, NULL };
	struct process_options options = { .argv = argv, .output_max = BROWSER_OUTPUT };
	_cleanup_err_ struct err ignored = ERR_INIT;
	bool has_desktop = ui->context->environment->display || str_equal(BROWSER, "open");

	if (ui->options->no_browser || !has_desktop || !ui->context->messages_term.is_tty)
		return;
	if (process_start(kube_client_loop(ui->forward.cluster->client), &options, on_browser_end, NULL, &ui->browser,
	                  &ignored) < 0)
		ui->browser = NULL;
}

static bool is_token_unknown(const struct server *server)
{
	const struct err *denial = permission_error_first(&server->view);

	return denial && access_is_unknown_token(denial->message);
}

static void print_renewal(const struct ui *ui)
{
	_cleanup_free_ char *command = printed_command(cluster_target(ui->forward.cluster), "ui --create-token");

	cmd_print(ui->context, "Consul does not recognize your ACL token, which may have expired. A user with the "
	                       "management token can create a new one:");
	cmd_print(ui->context, "  %s", command);
}

/*
 * Prints the token from the cluster's Secret, for the "Log in" form. The token itself is printed only to a terminal,
 * never to a pipe or a file.
 */
static void print_token(const struct ui *ui, const struct cluster_state *state, const struct server *server)
{
	const struct cmd_context *context = ui->context;
	const char *token = ui->forward.cluster->access.found;
	_cleanup_free_ char *secret = access_secret(&state->set, &state->owner);

	if (state->token.source == TOKEN_NONE && permission_error_first(&server->view))
		fprintf(context->output,
		        "Log in with your own ACL token: none was found in a Secret that you can read\n");
	if (state->token.source == TOKEN_GIVEN && is_token_unknown(server))
		print_renewal(ui);
	if (state->token.source != TOKEN_FOUND || !token)
		return;
	if (context->output_term.is_tty)
		fprintf(context->output, "Log in with the token %s\n", token);
	else
		fprintf(context->output, "Log in with the token in secret/%s\n", secret);
}

static void print_address(struct ui *ui, const struct cluster_state *state, const struct server *server)
{
	_cleanup_free_ char *origin = forward_address(&ui->forward), *address = xasprintf("%s/ui/", origin);

	fprintf(ui->context->output, "%s\n", address);
	print_token(ui, state, server);
	fflush(ui->context->output);
	if (ui->forward.endpoint.https)
		fprintf(ui->context->messages,
		        "The browser will show a warning, because it does not trust the cluster's CA.\n");
	fprintf(ui->context->messages, "Connected to %s. Press Ctrl-C to stop.\n", server->name);
	open_browser(ui, address);
}

static int run(struct ui *ui, struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_agent_call_ struct agent_call call = { .path = "/ui/" };
	const struct server *server;

	if (connect_open(ui->context, &ui->forward.cluster, err) < 0)
		return -1;
	ui->forward.progress = plain_progress(ui->context, ui->forward.cluster);
	if (forward_choose(&ui->forward, &call, &state, &server, err) < 0)
		return -1;
	if (call.http_status == 404)
		return fail_switched_off(server, err);
	if (forward_open(&ui->forward, (uint16_t)ui->options->port, err) < 0)
		return ui->options->port > 0 ? err_hint(err, "omit --port to let the plugin choose a free port") : -1;
	print_address(ui, &state, server);
	forward_serve(&ui->forward, err);
	return -1;
}

static int serve(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct ui_options *options = context->options;
	struct ui ui = { .context = context, .options = options, .forward = { .pod = options->pod } };
	int status = run(&ui, err);

	/* Ctrl-C is the normal way to stop the command, so no error is printed. */
	if (err->kind == ERR_INTERRUPTED && ui.forward.port) {
		cmd_end_line(context, err);
		*ret_exit_code = err_exit_code(err);
		err_release(err);
		status = 0;
	}
	process_free(ui.browser);
	forward_release(&ui.forward);
	return status;
}

static int run_ui(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct ui_options *options = context->options;

	if (!options->creates_token && !options->revokes_token)
		return serve(context, ret_exit_code, err);
	if (options->creates_token && options->revokes_token)
		return err_set(err, ERR_USAGE, "--create-token and --revoke-token cannot be combined");
	if (options->port > 0 || options->pod)
		return err_set(
		    err, ERR_USAGE,
		    "--%s-token does not open the web interface, so it cannot be combined with --port or --pod",
		    options->creates_token ? "create" : "revoke");
	return options->creates_token ? ui_token_create(context, err) : ui_token_revoke(context, err);
}

static bool changes_token(const struct cmd_context *context)
{
	const struct ui_options *options = context->options;

	return options->creates_token || options->revokes_token;
}

const struct command cmd_ui = {
	.name = "ui",
	.group = "Access, Debugging and Backup Commands",
	.summary = "Open Consul's web interface in the browser",
	.also = "web browser dashboard port-forward",
	.options = ui_option_table,
	.options_size = sizeof(struct ui_options),
	.changes = changes_token,
	.run = run_ui,
};
