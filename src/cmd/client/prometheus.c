/*
 * Implements `kubectl consul client prometheus`, which creates a token for metrics, and prints the scrape configuration
 * and the alerting rules.
 */
#include <inttypes.h>

#include "consul/model/tls/encryption.h"
#include "consul/model/labels.h"
#include "consul/model/parse.h"
#include "run.h"
#include "util/json.h"

enum format { FORMAT_OPERATOR, FORMAT_SCRAPE_CONFIG, FORMAT_RULES };
static const char *const format_choices[] = { "operator", "scrape-config", "rules", NULL };

/*
 * Consul 1.RULES_MINOR is the oldest version that is known to have all metrics that the rules use. TOLERANT_SIZE is the
 * smallest number of servers that tolerates a failure.
 */
enum { RULES_MINOR = 14, TOLERANT_SIZE = 3 };

static const struct option prometheus_option_table[] = {
	CLIENT_OPTION(
	    namespace_name, OPTION_STRING, "to-namespace", .value_name = "NAMESPACE", .complete = COMPLETE_NAMESPACE,
	    .help = "Namespace for the Secret, the PodMonitor and the PrometheusRule. If you do not use the Prometheus "
	            "Operator, specify the namespace in which Prometheus runs. Defaults to the servers' namespace."),
	CLIENT_OPTION(format, OPTION_CHOICE, "format", .choices = format_choices, .default_text = "operator",
	              .help =
	                  "What to print. \"operator\" prints a PodMonitor and a PrometheusRule. \"scrape-config\" "
	                  "prints a section of prometheus.yml. \"rules\" prints a rules file, which needs no Secret."),
	CLIENT_OPTION(remove, OPTION_FLAG, "remove",
	              .help = "Revoke the tokens created for Prometheus and delete the Secret."),
	CLIENT_OPTION_DRY_RUN,
	{ 0 },
};

static int check_servers(const struct client_run *run, struct err *err)
{
	if (!run->session.self->has_metrics) {
		err_set(
		    err, ERR_REFUSED,
		    "%s does not expose the metrics that the alerting rules need: its telemetry settings must have "
		    "prometheus_retention_time set, disable_hostname set to true, and metrics_prefix set to \"consul\"",
		    run->session.caller.server->name);
		if (statefulset_is_ours(&run->session.state.set))
			return printed_hint_command(err, cluster_target(run->session.cluster),
			                            "to apply these settings (all servers restart, one at a time; your "
			                            "own telemetry settings take precedence)",
			                            "deploy --metrics");
		return err_hint(err,
		                "add this to the servers' configuration (server.extraConfig in HashiCorp's chart): "
		                "{\"telemetry\":{\"prometheus_retention_time\":\"5m\",\"disable_hostname\":true}}");
	}
	if (parse_version_minor(run->session.self->version) < RULES_MINOR)
		cmd_notify(run->context,
		           "Warning: the alerting rules are written for Consul 1.%d and newer. With these servers, "
		           "alerts may fire incorrectly or not at all.",
		           RULES_MINOR);
	/* The missing metrics are reported in hashicorp/consul, issue 23812. */
	if (str_starts_with(run->session.self->version, "2.0."))
		cmd_notify(
		    run->context,
		    "Warning: the official build of Consul 2.0.3 exposes no Raft metrics, and other 2.0 releases may "
		    "also be affected. Without these metrics, ConsulRepeatedElections and ConsulSlowCommits never "
		    "fire. Check that Prometheus has the metric consul_raft_commitTime_count.");
	if (run->session.state.other_count > 0)
		cmd_notify(run->context,
		           "Warning: only the servers of %s are scraped, and the alerting rules treat them as the "
		           "whole cluster.",
		           run->session.state.set.name);
	return 0;
}

/* Adds the selector of the pods to scrape, and the name of their port, to run->values. */
static int add_targets(struct client_run *run, struct err *err)
{
	const struct kube_container *container = run->session.caller.server->container;
	const char *selector = run->session.state.set.selector;
	_cleanup_strv_ struct strv pairs = STRV_INIT;
	cJSON *labels = cJSON_AddObjectToObject(run->values, "labels");

	for (size_t i = 0; i < container->port_count; i++)
		if (container->ports[i].number == run->session.endpoint.port)
			json_set(run->values, "port", json_string(container->ports[i].name));
	if (!json_get(run->values, "port") || str_is_empty(selector) || !run->session.state.set.selector_exact)
		return err_set(err, ERR_REFUSED,
		               "cannot configure scraping: in %s, container port %" PRId64
		               " must have a name, and the selector must use only matchLabels",
		               run->session.state.set.name, run->session.endpoint.port);
	json_set(run->values, "selector", json_string(selector));
	strv_split(&pairs, selector, ',');
	for (size_t i = 0; i < pairs.count; i++) {
		size_t length = strcspn(pairs.items[i], "=");
		_cleanup_free_ char *key = xstrndup(pairs.items[i], length);

		json_set(labels, key, json_string(pairs.items[i] + length + (pairs.items[i][length] == '=')));
	}
	return 0;
}

/*
 * Returns how many days before the certificate expires `health` starts to warn. The result is a whole number, or is
 * rounded down to two decimals if it is less than one day.
 */
static double warning_days(const struct certificate *certificate)
{
	const int64_t warning_s = certificate->known ? certificate_warning_s(certificate) : CERTIFICATE_WARN_S;
	const int64_t days = warning_s / CERTIFICATE_DAY_S, hundredths = warning_s * 100 / CERTIFICATE_DAY_S;

	return days > 0 ? (double)days : (double)hundredths / 100;
}

static int connect_prometheus(struct client_run *run, struct err *err)
{
	const struct command_target plain = { NULL, run->session.state.namespace_name, run->session.state.set.name,
		                              false };
	_cleanup_free_ char *health = printed_command(plain, "health");
	_cleanup_free_ char *cron_job = schedule_cron_job_name(run->session.state.set.name);
	_cleanup_json_ cJSON *texts = cJSON_CreateObject();
	struct acl_right right = { "agent", "", "read", false };

	json_set(run->values, "job",
	         json_stringf("%s/%s", run->session.state.namespace_name, run->session.state.set.name));
	json_set(run->values, "set", json_string(run->session.state.set.name));
	json_set(run->values, "cronjob", json_string(cron_job));
	json_set(run->values, "health", json_string(health));
	json_set(run->values, "tolerant",
	         cluster_state_size(&run->session.state) >= TOLERANT_SIZE ? json_bool(true) : NULL);
	json_set(run->values, "days", cJSON_CreateNumber(warning_days(&run->session.caller.server->view.certificate)));
	json_set(run->values, "secret", json_string(run->session.secret.name));
	if (check_servers(run, err) < 0)
		return -1;
	if (run->options->format != FORMAT_RULES) {
		if (add_targets(run, err) < 0 ||
		    client_endpoint_read_ca(&run->session.endpoint, &run->session.caller, &run->session.state, err) < 0)
			return -1;
		client_add_tls_values(run);
		json_set(texts, MANIFEST_KEY_AUTHORITY, json_string(run->session.endpoint.bundle));
		if (client_give(run, NULL, texts, NULL, err) < 0 ||
		    client_check_rights(&run->session,
		                        "The token can read the agents' metrics, settings and logs, because Consul has "
		                        "no permission for metrics alone.",
		                        &right, 1, err) < 0)
			return -1;
	}
	manual_print_text(run->context->output, format_choices[run->options->format], run->values, "");
	if (run->options->format == FORMAT_OPERATOR)
		manual_print_text(run->context->output, format_choices[FORMAT_RULES], run->values, "  ");
	return 0;
}

static int run_prometheus(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct client_options *options = context->options;
	_cleanup_(client_release) struct client_run run = { .context = context,
		                                            .session.may_lack_servers = options->remove };

	(void)ret_exit_code;
	if (client_open(&run, err) < 0)
		return -1;
	run.session.secret.kind = "prometheus";
	run.session.secret.name = run.session.secret_name =
	    client_secret_name(cluster_state_target(&run.session.state), "prometheus", NULL);
	run.session.secret.format = format_choices[run.options->format];
	run.session.secret.token_key = MANIFEST_KEY_TOKEN;
	return options->remove ? client_access_revoke(&run.session.secret, !options->namespace_name, err)
	                       : connect_prometheus(&run, err);
}

static bool changes_access(const struct cmd_context *context)
{
	const struct client_options *options = context->options;

	return options->remove || options->format != FORMAT_RULES;
}

const struct command cmd_client_prometheus = {
	.name = "client prometheus",
	.summary = "Let Prometheus scrape the servers, and print alerting rules",
	.options = prometheus_option_table,
	.options_size = sizeof(struct client_options),
	.changes = changes_access,
	.run = run_prometheus,
};
