/* This file runs the user's credential plugin, and notifies the requests that are waiting for credentials. */
#include <assert.h>
#include <signal.h>
#include <string.h>

#include "transport_state.h"
#include "util/clock.h"
#include "util/mem.h"
#include "util/str.h"

/* This is the maximum length, in bytes, of a command name in a message. */
#define COMMAND_SHOWN ((size_t)200)

#define DOCUMENTATION                                                                                                  \
	"https://kubernetes.io/docs/reference/access-authn-authz/authentication/#client-go-credential-plugins"

/* ------------------------------------------------------------------------------------------ wording */

/* Prefixes the error with kubectl's text for a failure to get credentials. Returns -1. */
static int label(struct err *err)
{
	err_wrap(err, "getting credentials");
	return err_label(err, "Unable to connect to the server");
}

static int hint_install(const struct exec_plugin *plugin, const struct err *reason, struct err *err)
{
	if (reason->hint)
		return err_hint(err, "%s", reason->hint);
	if (plugin->install_hint)
		return err_hint(err, "%s", plugin->install_hint);
	return err_hint(err, "install the credential plugin that the kubeconfig specifies; see " DOCUMENTATION);
}

/*
 * Sets the error for a credential plugin that could not be started. Like kubectl, it uses different messages for a path
 * and for a name that is looked up in PATH.
 */
static int start_error(const struct exec_plugin *plugin, const struct err *reason, struct err *err)
{
	_cleanup_free_ char *shown = str_visible(plugin->command, COMMAND_SHOWN);

	if (!strchr(plugin->command, '/') && reason->kind == ERR_NOT_FOUND)
		err_set(err, ERR_CONFIG, "exec: executable %s not found", shown);
	else if (!strchr(plugin->command, '/'))
		err_set(err, ERR_CONFIG, "exec: %s: %s", shown, reason->message);
	else
		err_set(err, ERR_CONFIG, "exec: fork/exec %s: %s", shown, reason->message);
	if (reason->kind == ERR_NOT_FOUND)
		hint_install(plugin, reason, err);
	return label(err);
}

static int end_error(const struct exec_plugin *plugin, const struct process_end *end, struct err *err)
{
	_cleanup_free_ char *shown = str_visible(plugin->command, COMMAND_SHOWN);

	/*
	 * Ctrl-C also sends SIGINT to the credential plugin, so its death by SIGINT counts as an interruption by the
	 * user.
	 */
	if (end->signal == SIGINT)
		return err_set(err, ERR_INTERRUPTED, "interrupted");
	if (end->is_too_large)
		err_set(err, ERR_CONFIG, "exec: executable %s wrote more than %zu bytes", shown, EXEC_CREDENTIAL_MAX);
	else if (end->signal)
		err_set(err, ERR_CONFIG, "exec: executable %s was terminated by signal %d", shown, end->signal);
	else
		err_set(err, ERR_CONFIG, "exec: executable %s failed with exit code %d", shown, end->exit_code);
	return label(err);
}

int kube_transport_wait_error(const struct kube_transport *transport, struct err *err)
{
	const long long tenths = (long long)(clock_monotonic_ms() - transport->plugin.started_ms + 50) / 100;

	err_set(err, ERR_TIMEOUT, "exec: executable %s did not finish within %lld.%lld s",
	        transport->config->exec->command, tenths / 10, tenths % 10);
	err_hint(err, "if the credential plugin is waiting for you to log in, allow more time: --timeout 5m");
	return label(err);
}

/* ------------------------------------------------------------------------------------------ waiting */

static void enlist(struct kube_transport_wait **list, struct kube_transport_wait *wait)
{
	while (*list)
		list = &(*list)->next;
	*list = wait;
	wait->place = list;
	wait->next = NULL;
}

static void unlist(struct kube_transport_wait *wait)
{
	*wait->place = wait->next;
	if (wait->next)
		wait->next->place = wait->place;
	wait->next = NULL;
	wait->place = NULL;
}

/*
 * Calls the `ready` callback of every waiting request. The list is detached from the transport first, because a
 * callback may cancel other waits, start a new wait, or free the transport.
 */
static void notify_all(struct transport_plugin *plugin, const struct err *err)
{
	struct kube_transport_wait *told = TAKE(plugin->waits);

	if (told)
		told->place = &told;
	while (told) {
		struct kube_transport_wait *wait = told;

		unlist(wait);
		wait->ready(wait->context, err);
	}
}

/* ------------------------------------------------------------------------------------------ the run */

static int take_answer(struct kube_transport *transport, const struct process_end *end, struct err *err)
{
	const struct exec_plugin *exec = transport->config->exec;
	struct transport_plugin *plugin = &transport->plugin;
	struct exec_credential credential = EXEC_CREDENTIAL_NONE;

	if (end->exit_code != 0 || end->is_too_large)
		return end_error(exec, end, err);
	if (exec_credential_decode(exec, end->output, end->output_length, &credential, err) < 0)
		return label(err);
	if (credential.certificate_pem &&
	    transport_tls_check(credential.certificate_pem, credential.key_pem, err) < 0) {
		exec_credential_release(&credential);
		err_wrap(err, "failed parsing client key/certificate");
		return label(err);
	}
	/*
	 * The credential plugin may return credentials that already appear expired, possibly because of clock skew.
	 * Ignore their expiry time, and use them until the server responds with 401. Honoring the expiry time would run
	 * the credential plugin again for every request.
	 */
	if (credential.expires_at_s <= clock_wall_s())
		credential.expires_at_s = INT64_MAX;
	exec_credential_release(&plugin->credential);
	plugin->credential = credential;
	plugin->is_there = true;
	plugin->generation++;
	return 0;
}

static void on_end(void *context, const struct process_end *end)
{
	struct kube_transport *transport = context;
	_cleanup_err_ struct err err = ERR_INIT;
	const int status = take_answer(transport, end, &err);

	process_free(TAKE(transport->plugin.process));
	notify_all(&transport->plugin, status == 0 ? NULL : &err);
}

static int run(struct kube_transport *transport, struct err *err)
{
	const struct kube_config *config = transport->config;
	const struct exec_plugin *exec = config->exec;
	const bool interactive = exec->interactive != EXEC_NEVER && config->stdin_is_terminal;
	_cleanup_free_ char *info = exec_credential_info(config, interactive);
	_cleanup_(strv_release_secret) struct strv environment = STRV_INIT;
	_cleanup_strv_ struct strv argv = STRV_INIT;
	_cleanup_err_ struct err reason = ERR_INIT;
	struct process_options options = { .takes_input = interactive, .output_max = EXEC_CREDENTIAL_MAX };

	if (exec->interactive == EXEC_ALWAYS && !interactive) {
		err_set(err, ERR_CONFIG,
		        "exec plugin cannot support interactive mode: standard input is not a terminal");
		return label(err);
	}
	strv_add(&argv, exec->command);
	strv_add_all(&argv, &exec->arguments);
	strv_add_all(&environment, &exec->environment);
	strv_addf(&environment, EXEC_CREDENTIAL_INFO "=%s", info);
	options.argv = (const char *const *)argv.items;
	options.environment = (const char *const *)environment.items;
	if (process_start(transport->plugin.loop, &options, on_end, transport, &transport->plugin.process, &reason) < 0)
		return start_error(exec, &reason, err);
	return 0;
}

static void on_timer(void *context)
{
	struct kube_transport *transport = context;
	_cleanup_err_ struct err err = ERR_INIT;

	if (run(transport, &err) < 0)
		notify_all(&transport->plugin, &err);
}

/* ---------------------------------------------------------------------------------------- exported */

bool kube_transport_is_ready(const struct kube_transport *transport)
{
	const struct transport_plugin *plugin = &transport->plugin;

	return !transport->config->exec || (plugin->is_there && clock_wall_s() < plugin->credential.expires_at_s);
}

void kube_transport_wait(struct kube_transport *transport, struct kube_transport_wait *wait)
{
	assert(transport->config->exec && transport->plugin.loop && !wait->place);
	enlist(&transport->plugin.waits, wait);
	if (transport->plugin.process)
		return;
	if (!transport->plugin.timer)
		transport->plugin.timer = loop_timer_new(transport->plugin.loop, on_timer, transport);
	transport->plugin.started_ms = clock_monotonic_ms();
	loop_timer_set(transport->plugin.timer, transport->plugin.started_ms);
}

void kube_transport_unwait(struct kube_transport *transport, struct kube_transport_wait *wait)
{
	if (!wait->place)
		return;
	unlist(wait);
	if (!transport->plugin.waits)
		loop_timer_set(transport->plugin.timer, CLOCK_NEVER);
}

struct login {
	bool is_over;
	struct err err;
};

static void on_login(void *context, const struct err *err)
{
	struct login *login = context;

	login->is_over = true;
	if (err)
		err_copy(&login->err, err);
}

static bool is_logged_in(void *context)
{
	return ((const struct login *)context)->is_over;
}

int kube_transport_log_in(struct kube_transport *transport, int64_t deadline_ms, struct err *err)
{
	struct login login = { 0 };
	struct kube_transport_wait wait = { .ready = on_login, .context = &login };
	int status;

	if (kube_transport_is_ready(transport))
		return 0;
	kube_transport_wait(transport, &wait);
	status = loop_run(transport->plugin.loop, is_logged_in, &login, deadline_ms, err);
	kube_transport_unwait(transport, &wait);
	if (status == 0)
		return err_move(err, &login.err);
	err_release(&login.err);
	if (err->kind != ERR_TIMEOUT)
		return -1;
	err_release(err);
	return kube_transport_wait_error(transport, err);
}

unsigned kube_transport_generation(const struct kube_transport *transport)
{
	return transport->plugin.generation;
}

bool kube_transport_renew(struct kube_transport *transport, unsigned generation)
{
	if (!transport->config->exec)
		return false;
	if (generation == transport->plugin.generation)
		transport->plugin.is_there = false;
	return true;
}

void kube_transport_identify(struct kube_transport *transport, CURL *easy)
{
	const struct exec_credential *credential = &transport->plugin.credential;

	if (credential->certificate_pem)
		transport_tls_apply_client(credential->certificate_pem, credential->key_pem, easy);
}

void transport_plugin_release(struct transport_plugin *plugin)
{
	assert(!plugin->waits);
	loop_timer_free(plugin->timer);
	process_free(plugin->process);
	exec_credential_release(&plugin->credential);
}
