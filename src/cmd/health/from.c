#include "cmd/health/from.h"

#include "cmd/common/connect.h"
#include "cmd/common/examine.h"
#include "cmd/screen/app.h"
#include "consul/observe/discovery/all_namespaces.h"
#include "consul/observe/app.h"
#include "util/json.h"

/* This is the default of --timeout. */
#define TIMEOUT_MS ((int64_t)90 * 1000)

/* The verdict takes every finding of `health --deep` into account. */
#define WANTS (OBSERVE_FOR_HEALTH | OBSERVE_DEEP | OBSERVE_HOLDERS)

enum { CHOICES_MAX = 8 };

static int check_options(const struct cmd_context *context, const struct health_output *output, struct err *err)
{
	static const char *const others[] = { "watch", "wait", "deep", "members", "fail-on" };

	if (option_was_given(context->words, "all-namespaces")) {
		err_set(err, ERR_USAGE, "--from and --all-namespaces cannot be combined");
		return err_hint(err, "--from already searches all namespaces for the application");
	}
	ARRAY_FOR_EACH (name, others, ARRAY_SIZE(others))
		if (option_was_given(context->words, *name))
			return err_set(err, ERR_USAGE, "--from and --%s cannot be combined", *name);
	if (!health_output_is_screen(output) && !health_output_is_object(output))
		return err_set(err, ERR_USAGE,
		               "--from supports only the output formats table, wide, json, yaml and jsonpath");
	return 0;
}

/*
 * Chooses the Consul cluster that the application most likely uses, and returns its index in `found`. If there are
 * several clusters, looks for one in the namespace that appears in the application's Consul address. If the address
 * contains no namespace, looks in the application's own namespace. Returns -1 unless exactly one cluster matches.
 */
static ptrdiff_t choose_cluster(const struct found_clusters *found, const struct app *app)
{
	_cleanup_free_ char *named = app->settings.host ? route_namespace_of(app->settings.host) : NULL;
	ptrdiff_t chosen = -1;

	if (found->names.count == 1)
		return 0;
	for (size_t i = 0; i < found->names.count; i++) {
		if (!str_equal(found->namespaces.items[i], named ? named : app->reference.namespace_name))
			continue;
		if (chosen >= 0)
			return -1;
		chosen = (ptrdiff_t)i;
	}
	return chosen;
}

/*
 * Adds a hint with example commands to err, which is the error from the search for servers. `chosen` is the index of
 * the only cluster to suggest, or -1 to suggest several.
 */
static int suggest_clusters(const struct consul_cluster *cluster, const struct found_clusters *found, ptrdiff_t chosen,
                            const struct app_reference *reference, struct err *err)
{
	_cleanup_buf_ struct buf hint = BUF_TEXT;
	struct command_target target = cluster_target(cluster);
	_cleanup_free_ char *words =
	    xasprintf("health --from %s/%s/%s", reference->namespace_name, reference->kind->word, reference->name);

	buf_adds(&hint,
	         "-n selects the namespace of the Consul servers. Specify the application's namespace in --from:");
	for (size_t i = 0; i < CHOICES_MAX && (i == 0 || i < found->names.count); i++) {
		_cleanup_free_ char *command = NULL;
		const size_t index = chosen >= 0 ? (size_t)chosen : i;

		target.namespace_name = found->names.count > 0 ? found->namespaces.items[index] : "NAMESPACE";
		target.set_name = found->names.count > 0 ? found->names.items[index] : NULL;
		command = printed_command(target, words);
		buf_addf(&hint, "\n%s", command);
		if (chosen >= 0)
			break;
	}
	replace_string(&err->hint, buf_detach(&hint));
	return -1;
}

/*
 * Finds and observes the servers. If the selected namespace has no servers, searches all namespaces, because users
 * often omit -n or pass the application's namespace. If that search finds a cluster and the user has supplied an ACL
 * token, the function fails and only suggests the cluster. This keeps the token from being sent to a cluster that the
 * user did not select.
 */
static int observe_servers(const struct cmd_context *context, struct consul_cluster *cluster, const struct app *app,
                           struct found_clusters *found, struct consul_cluster *other, struct cluster_state *state,
                           struct err *err)
{
	_cleanup_err_ struct err unread = ERR_INIT;
	ptrdiff_t chosen;

	if (cluster_observe(cluster, WANTS, CLUSTER_OBSERVE_MS, state, err) == 0)
		return 0;
	if (err->kind != ERR_NOT_FOUND || option_was_given(context->words, "name"))
		return -1;
	if (discover_all(cluster->client, cluster_deadline(cluster, REQUEST_VERDICT), found, &unread) < 0 &&
	    unread.kind == ERR_INTERRUPTED) {
		err_release(err);
		return err_move(err, &unread);
	}
	chosen = choose_cluster(found, app);
	if (chosen < 0 || cluster->access.given)
		return suggest_clusters(cluster, found, chosen, &app->reference, err);
	err_release(err);
	cluster_state_release(state);
	*state = (struct cluster_state)CLUSTER_STATE_INIT;
	*other = cluster_make_like(cluster, found->namespaces.items[chosen], found->names.items[chosen]);
	return cluster_observe(other, WANTS, CLUSTER_OBSERVE_MS, state, err);
}

static int print_report(const struct cmd_context *context, const struct health_output *output, const struct app *app,
                        const struct cluster_state *state, const struct assessment *assessment, int *ret_exit_code,
                        struct err *err)
{
	static const int codes[] = { [APP_VERDICT_OK] = CMD_EXIT_FINE,
		                     [APP_VERDICT_FAILED] = CMD_EXIT_DEGRADED,
		                     [APP_VERDICT_UNKNOWN] = CMD_EXIT_CRITICAL };
	_cleanup_(app_report_release) struct app_report report = { 0 };
	_cleanup_buf_ struct buf out = BUF_TEXT;
	_cleanup_json_ cJSON *json = NULL;

	app_judge(app, state, assessment, &report);
	if (health_output_is_screen(output)) {
		app_screen(&report, output->format == HEALTH_WIDE, !option_was_given(context->words, "no-headers"),
		           &context->output_term, &out);
	} else {
		json = app_report_json(&report, app, state);
		if (health_output_add_object(output, json, false, &context->output_term, &out, err) < 0)
			return -1;
	}
	fputs(buf_text(&out), context->output);
	*ret_exit_code = codes[report.verdict];
	return 0;
}

int health_from(const struct cmd_context *context, const char *workload, const struct health_output *output,
                int *ret_exit_code, struct err *err)
{
	_cleanup_(found_clusters_release) struct found_clusters found = FOUND_CLUSTERS_INIT;
	_cleanup_(cluster_release) struct consul_cluster other = { 0 };
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_(assessment_release) struct assessment assessment = ASSESSMENT_INIT;
	_cleanup_(app_release) struct app app = { 0 };
	struct consul_cluster *cluster;

	if (check_options(context, output, err) < 0)
		return -1;
	if (app_reference_parse(workload, &app.reference, err) < 0)
		return err_wrap(err, "--from");
	if (connect_open(context, &cluster, err) < 0)
		return -1;
	cluster->deadline_ms = cmd_deadline_ms(context, TIMEOUT_MS);
	if (app_find(cluster, &app, err) < 0 ||
	    observe_servers(context, cluster, &app, &found, &other, &state, err) < 0)
		return -1;
	app.has_named_servers = !other.client && option_was_given(context->words, "namespace");
	connect_notify_found(context, &state);
	if (other.client)
		cluster = &other;
	if (context->messages_term.is_tty && health_output_is_screen(output))
		cmd_notify(context, "Watching the application for a few seconds...");
	if (examine(cluster, &state, &assessment, err) < 0 || app_observe(cluster, &state, &app, err) < 0)
		return -1;
	return print_report(context, output, &app, &state, &assessment, ret_exit_code, err);
}
