#include "cmd/common/connect.h"

#include <unistd.h>

#include "cmd/common/live_progress.h"
#include "cmd/common/resume.h"
#include "util/clock.h"
#include "util/file.h"
#include "util/format.h"
#include "util/mem.h"
#include "util/str.h"

#define HOST_NAME_BYTES 256

/* The size limit for a file with an ACL token, such as the file for --token-file. */
#define TOKEN_FILE_MAX ((size_t)64 * 1024)

/* This struct holds the resources that all cluster handles of a run share. */
struct connection {
	struct kube_config config;
	struct kube_client_options client_options;
	char *options, *as_options, *plugin_options, *helm_options; /* The strings in client_options.connection. */
	char *token;                                                /* The user's ACL token, which is a secret. */
	struct loop *loop;
	struct connection *other;   /* The connection of connect_open_other, which borrows `loop`, or NULL. */
	struct kube_client *client; /* NULL until the connection is opened. */
	struct consul_cluster **clusters;
	size_t cluster_count;
	bool has_told; /* True after connect_notify_found has run. */
	size_t printed_warnings;
};

/* ------------------------------------------------------------------------------------------ the token */

static int read_token(const char *path, char **ret_token, struct err *err)
{
	_cleanup_buf_ struct buf text = { .max = TOKEN_FILE_MAX, .secret = true };

	if (str_equal(path, "-"))
		return err_set(err, ERR_USAGE, "cannot read an ACL token from standard input; specify a file");
	if (file_read_text(path, &text, err) < 0)
		return -1;
	if (access_parse_token(buf_text(&text), text.len, ret_token, err) < 0)
		return err_wrap(err, "%s", path);
	return 0;
}

/* Reads the user's ACL token. --token-file takes precedence over the environment variables. */
static int take_token(const struct cmd_context *context, struct connection *connection, struct err *err)
{
	const char *option = context->global->token_file, *text = context->environment->consul_token;
	const char *file = context->environment->consul_token_file;

	if (option)
		return read_token(option, &connection->token, err) < 0 ? err_wrap(err, "--token-file") : 0;
	if (!str_is_empty(text))
		return access_parse_token(text, strlen(text), &connection->token, err) < 0
		           ? err_wrap(err, "CONSUL_HTTP_TOKEN")
		           : 0;
	if (!str_is_empty(file) && read_token(file, &connection->token, err) < 0)
		return err_wrap(err, "CONSUL_HTTP_TOKEN_FILE");
	return 0;
}

/* ------------------------------------------------------------------------------- for printed commands */

void connect_add_option(struct buf *out, const char *name, const char *value)
{
	_cleanup_free_ char *word = value ? shell_quote(value) : NULL;

	if (word)
		buf_addf(out, " --%s %s", name, word);
}

/* Returns a copy of `url` without the user name and password, or NULL if `url` is NULL. */
static char *without_password(const char *url)
{
	const char *scheme_end = url ? strstr(url, "://") : NULL, *at = url ? strrchr(url, '@') : NULL;
	int kept = scheme_end && scheme_end < at ? (int)(scheme_end - url) + 3 : 0;

	return at ? xasprintf("%.*s%s", kept, url, at + 1) : xstrdup_null(url);
}

/*
 * Returns the options that select the API server and the user, for printed commands. The result excludes --token,
 * --username, --password and the impersonation options.
 */
static char *kubectl_options(const struct global_options *global)
{
	_cleanup_free_ char *server = without_password(global->server);
	struct buf out = BUF_TEXT;

	connect_add_option(&out, "kubeconfig", global->kubeconfig);
	connect_add_option(&out, "context", global->context);
	connect_add_option(&out, "cluster", global->cluster);
	connect_add_option(&out, "user", global->user);
	connect_add_option(&out, "server", server);
	connect_add_option(&out, "certificate-authority", global->certificate_authority);
	connect_add_option(&out, "client-certificate", global->client_certificate);
	connect_add_option(&out, "client-key", global->client_key);
	connect_add_option(&out, "tls-server-name", global->tls_server_name);
	if (global->insecure_skip_tls_verify)
		buf_adds(&out, " --insecure-skip-tls-verify");
	return buf_detach(&out);
}

static char *as_options(const struct global_options *global)
{
	struct buf out = BUF_TEXT;

	connect_add_option(&out, "as", global->as);
	connect_add_option(&out, "as-uid", global->as_uid);
	for (size_t i = 0; i < global->as_groups.count; i++)
		connect_add_option(&out, "as-group", global->as_groups.items[i]);
	for (size_t i = 0; i < global->as_user_extra.count; i++)
		connect_add_option(&out, "as-user-extra", global->as_user_extra.items[i]);
	return buf_detach(&out);
}

/*
 * Returns the connection options in Helm's syntax. Helm has no equivalent of --cluster, --user or the client
 * certificate options.
 */
static char *helm_options(const struct global_options *global)
{
	_cleanup_free_ char *server = without_password(global->server);
	struct buf out = BUF_TEXT;

	connect_add_option(&out, "kubeconfig", global->kubeconfig);
	connect_add_option(&out, "kube-context", global->context);
	connect_add_option(&out, "kube-apiserver", server);
	connect_add_option(&out, "kube-ca-file", global->certificate_authority);
	connect_add_option(&out, "kube-tls-server-name", global->tls_server_name);
	if (global->insecure_skip_tls_verify)
		buf_adds(&out, " --kube-insecure-skip-tls-verify");
	connect_add_option(&out, "kube-as-user", global->as);
	for (size_t i = 0; i < global->as_groups.count; i++)
		connect_add_option(&out, "kube-as-group", global->as_groups.items[i]);
	return buf_detach(&out);
}

static char *plugin_options(const struct global_options *global)
{
	struct buf out = BUF_TEXT;

	connect_add_option(&out, "token-file", global->token_file);
	connect_add_option(&out, "via", global->via == VIA_NONE ? NULL : agent_via_name(global->via));
	return buf_detach(&out);
}

/* ------------------------------------------------------------------------------------------- clusters */

static int open_client(const struct cmd_context *context, struct connection *connection, struct err *err)
{
	const struct global_options *global = context->global;
	struct kube_config_inputs inputs;

	global_config_inputs(global, context->environment, &inputs);
	inputs.stdin_is_terminal = cmd_environment_term(context->environment, context->input_fd).is_tty;
	if (kube_config_load(&inputs, &connection->config, err) < 0)
		return -1;
	connection->options = kubectl_options(global);
	connection->as_options = as_options(global);
	connection->plugin_options = plugin_options(global);
	connection->helm_options = helm_options(global);
	connection->client_options = (struct kube_client_options){
		.command = context->title,
		.request_timeout_ms = global->request_timeout_ms,
		.timeout_ms = global->timeout_ms,
		.disable_compression = global->disable_compression,
		.is_patient = context->command && !context->command->is_diagnostic,
		.verbosity = (int)global->verbosity,
		.connection = { context->program->name, connection->options, connection->as_options,
		                connection->plugin_options, connection->helm_options,
		                global->cluster || global->user || global->client_certificate },
	};
	if (!connection->loop)
		connection->loop = loop_new();
	loop_set_interrupt(connection->loop, context->interrupt_fd);
	return kube_client_new(connection->loop, &connection->config, &connection->client_options, &connection->client,
	                       err);
}

static struct consul_cluster *add_handle(const struct cmd_context *context, const char *set_name)
{
	struct connection *connection = context->connection;
	const struct access like = { .via = context->global->via, .given = connection->token };
	struct consul_cluster *cluster = xcalloc(1, sizeof(*cluster));

	*cluster = cluster_make(connection->client, connection->config.namespace_name, set_name, &like);
	/* Shell completion has no command. */
	if (context->command && context->command->changes)
		cluster->will_change = context->command->changes(context);
	cluster->idle_ms = context->global->timeout_ms > 0 ? 0 : CLUSTER_IDLE_MS;
	*ARRAY_PUSH(connection->clusters, connection->cluster_count) = cluster;
	return cluster;
}

int connect_open(const struct cmd_context *context, struct consul_cluster **ret_cluster, struct err *err)
{
	struct connection *connection = context->connection;

	if (connection->cluster_count == 0) {
		if (take_token(context, connection, err) < 0 || open_client(context, connection, err) < 0)
			return -1;
		add_handle(context, option_was_given(context->words, "name") ? context->global->name : NULL);
	}
	*ret_cluster = connection->clusters[0];
	return 0;
}

struct consul_cluster *connect_set(const struct cmd_context *context, const char *set_name)
{
	const struct connection *connection = context->connection;

	for (size_t i = 0; i < connection->cluster_count; i++)
		if (str_equal(connection->clusters[i]->name, set_name))
			return connection->clusters[i];
	return add_handle(context, set_name);
}

int connect_open_other(const struct cmd_context *context, struct connect_other *other, struct err *err)
{
	struct connection *own = context->connection;
	const struct global_options *given = context->global;
	struct global_options global = {
		.kubeconfig = given->kubeconfig,
		.context = other->context,
		.disable_compression = given->disable_compression,
		.request_timeout_ms = given->request_timeout_ms,
		.verbosity = given->verbosity,
		.via = given->via,
		.timeout_ms = given->timeout_ms,
	};
	struct cmd_context second = *context;

	other->own_context = own->config.context;
	if (!other->context || str_equal(other->context, other->own_context)) {
		other->context = other->own_context;
		global = *given;
		global.token_file = NULL;
	}
	global.namespace_name = other->namespace_name ? other->namespace_name : own->config.namespace_name;
	second.global = &global;
	second.connection = own->other = connect_new();
	own->other->loop = own->loop;
	if (open_client(&second, own->other, err) < 0)
		return -1;
	other->cluster = add_handle(&second, NULL);
	other->shares_api_server = str_equal(own->config.server, own->other->config.server);
	return 0;
}

static void notify_workload(const struct cmd_context *context, const struct cluster_state *state)
{
	const struct kube_statefulset *set = &state->set;
	const char *name = set->name;
	_cleanup_free_ char *others = list_names(&state->other_installations);
	const bool has_name = option_was_given(context->words, "name");

	if (state->other_installations.count > 0) {
		cmd_notify(context, "Using %s \"%s\". Namespace \"%s\" also has Consul servers in %s%s.",
		           kube_workload_kind(set->workload), name, state->namespace_name, others,
		           has_name ? "" : "; use --name to select those instead");
		return;
	}
	if (has_name)
		return;
	if (state->other_count > 0 || set->workload != KUBE_STATEFULSET)
		cmd_notify(context, "Using %s \"%s\"%s.", kube_workload_kind(set->workload), name,
		           state->other_count > 0 ? " and the other workloads that run servers of the same cluster"
		                                  : "");
	else if (!str_equal(name, OBSERVE_DEFAULT_NAME))
		cmd_notify(context,
		           "Using StatefulSet \"%s\", the only one in namespace \"%s\" that runs Consul servers.", name,
		           state->namespace_name);
}

void connect_notify_found(const struct cmd_context *context, const struct cluster_state *state)
{
	struct connection *connection = context->connection;

	if (connection->has_told)
		return;
	connection->has_told = true;
	notify_workload(context, state);
	if (state->token.source == TOKEN_FOUND && state->owner.token_secret)
		cmd_notify(context, "Using the ACL token in secret/%s.", state->owner.token_secret);
}

int connect_server(const struct cmd_context *context, struct server_choice choice, struct cluster_state *ret_state,
                   const struct server **ret_server, struct err *err)
{
	struct consul_cluster *cluster = NULL;
	struct progress progress;

	if (connect_open(context, &cluster, err) < 0)
		return -1;
	progress = plain_progress(context, cluster);
	return server_choose(cluster, choice, &progress, ret_state, ret_server, err);
}

struct connection *connect_new(void)
{
	return xcalloc(1, sizeof(struct connection));
}

void connect_print_warnings(const struct cmd_context *context, struct connection *connection)
{
	const struct strv *warnings = connection->client ? kube_client_warnings(connection->client) : NULL;

	while (warnings && connection->printed_warnings < warnings->count)
		cmd_notify(context, "Warning: %s", warnings->items[connection->printed_warnings++]);
}

void connect_name_failure(const struct connection *connection, struct err *err)
{
	const char *request = connection->client ? kube_client_lasting_failure(connection->client) : NULL;

	if (request && err->kind != ERR_INTERRUPTED && !strstr(err->message, request))
		err_add_hint(err, "this request failed repeatedly, and may be the cause", request);
}

/* Frees everything except the event loop. */
static void free_connection(const struct cmd_context *context, struct connection *connection, enum err_kind failure)
{
	for (size_t i = 0; i < connection->cluster_count; i++) {
		cluster_close_journal(connection->clusters[i], failure);
		cluster_release(connection->clusters[i]);
		free(connection->clusters[i]);
	}
	connect_print_warnings(context, connection);
	kube_client_free(connection->client);
	kube_config_release(&connection->config);
	free_secret(connection->token);
	free(connection->options);
	free(connection->as_options);
	free(connection->plugin_options);
	free(connection->helm_options);
	free(connection->clusters);
	free(connection);
}

void connect_free(const struct cmd_context *context, struct connection *connection, enum err_kind failure)
{
	struct loop *loop = connection->loop;

	if (connection->other)
		free_connection(context, connection->other, failure);
	free_connection(context, connection, failure);
	loop_free(loop);
}

/* ------------------------------------------------------------------------------------------ the Lease */

char *connect_user(const struct cmd_context *context)
{
	const struct cmd_environment *environment = context->environment;
	_cleanup_free_ char *user =
	    environment->user ? xstrdup(environment->user) : xasprintf("uid %ld", (long)getuid());
	char host[HOST_NAME_BYTES] = "";

	if (gethostname(host, sizeof(host) - 1) < 0)
		host[0] = '\0';
	return xasprintf("%s%s%s", user, *host ? "@" : "", host);
}

static const struct journal_run *describe_run(const struct cmd_context *context, struct consul_cluster *cluster)
{
	struct journal_run *run = &cluster->journal.run;

	if (!run->id) {
		run->id = xasprintf("%lx-%llx", (unsigned long)getpid(), (unsigned long long)clock_monotonic_ms());
		run->user = connect_user(context);
		run->command = resume_arguments_for_journal(context);
		run->began_at = clock_wall_s();
	}
	return run;
}

void connect_open_journal(const struct cmd_context *context, struct consul_cluster *cluster)
{
	describe_run(context, cluster);
	cluster_open_journal(cluster);
}

static void show_holder(void *context, const char *who, int64_t quiet_ms, int64_t left_ms)
{
	struct term_live *live = context;
	_cleanup_free_ char *name = str_visible(who, 0);
	_cleanup_free_ char *quiet = clock_format_age(quiet_ms / 1000);
	_cleanup_free_ char *left = clock_format_age((left_ms + 999) / 1000);
	_cleanup_free_ char *line = xasprintf("waiting: the cluster is being changed by %s", name);
	_cleanup_free_ char *block = xasprintf(
	    "%s\n  its Lease has not been renewed for %s; taking over in %s unless it is renewed\n", line, quiet, left);

	live_show(live, block, line);
}

int connect_lock(const struct cmd_context *context, struct consul_cluster *cluster, const char *label,
                 struct term_live *live, int64_t deadline_ms, struct err *err)
{
	_cleanup_free_ char *who =
	    xasprintf("%s (pid %ld, %s)", describe_run(context, cluster)->user, (long)getpid(), label);
	struct term_live own = { 0 }, *shown = live ? live : &own;
	int status;

	if (!live)
		live_begin(&own, cluster, context->messages, &context->messages_term);
	status = cluster_lock(cluster, who, deadline_ms, show_holder, shown, err);
	if (status == 0)
		term_live_clear(shown);
	if (!live)
		live_end(&own, cluster);
	return status;
}
