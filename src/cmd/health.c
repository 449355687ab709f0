/*
 * Implements `kubectl consul health`, which observes and assesses the cluster and prints the result. It checks once,
 * repeatedly, or until the cluster is healthy.
 */
#include <stdlib.h>

#include "cmd/cmd.h"
#include "cmd/common/connect.h"
#include "cmd/common/live_progress.h"
#include "cmd/screen/all_namespaces.h"
#include "cmd/health/from.h"
#include "cmd/health/output.h"
#include "cmd/screen/health.h"
#include "tasks/report/check.h"
#include "consul/health/assess.h"
#include "consul/health/output/monitoring.h"
#include "consul/run/agents_rejoin.h"
#include "consul/run/poller.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

/*
 * The diagnostics get this much time in addition to CLUSTER_OBSERVE_MS, so that an unresponsive server cannot use up
 * the time for the other checks. An explicit --timeout is not extended.
 */
#define DIAGNOSTICS_MS ((int64_t)15 * 1000)
/* This is the default value of --timeout when --wait is used. */
#define WAIT_TIMEOUT_MS ((int64_t)300 * 1000)
/*
 * These are the intervals between checks with --watch or --wait. INTERVAL_MS applies to a single cluster, and
 * ALL_INTERVAL_MS applies with --all-namespaces.
 */
#define INTERVAL_MS     1000
#define ALL_INTERVAL_MS 5000
/* This is the default timeout for one check with --all-namespaces. */
#define ALL_TIMEOUT_MS ((int64_t)60 * 1000)

enum fail_on { FAIL_ON_DEGRADED, FAIL_ON_CRITICAL, FAIL_ON_CLIENTS };

static const char *const fail_on_choices[] = { "degraded", "critical", "clients", NULL };

struct health_options {
	bool all;
	bool watch;
	bool wait;
	bool deep;
	bool members;
	bool no_headers;
	bool allow_missing;
	enum fail_on fail_on;
	const char *from;
	const char *output;
	const char *template;
};

static const struct option health_option_table[] = {
	OPTION(
	    struct health_options, all, OPTION_FLAG, "all-namespaces", .letter = 'A',
	    .help =
	        "Check the Consul clusters in all namespaces. Prints one line per cluster, the least healthy first."),
	OPTION(struct health_options, watch, OPTION_FLAG, "watch", .letter = 'w',
	       .help = "After the first check, keep checking and show every change until you press Ctrl-C."),
	OPTION(struct health_options, wait, OPTION_FLAG, "wait",
	       .help = "Wait until the cluster is HEALTHY. Exits with code 124 after --timeout, which defaults to 5m."),
	OPTION(struct health_options, deep, OPTION_FLAG, "deep",
	       .help = "Also check each server's data volume, memory, CPU limit and connections, as well as Consul DNS "
	               "and service instances. Implied by -o wide, -o nagios and -o openmetrics. Even without this "
	               "option, all of these checks except DNS run if the basic checks find a problem."),
	OPTION(struct health_options, from, OPTION_STRING, "from", .value_name = "KIND/NAME",
	       .complete = COMPLETE_WORKLOAD,
	       .help = "Check whether an application, such as deployment/shop, can use Consul. The workload or pod can "
	               "be in any namespace; to specify the namespace, use NAMESPACE/KIND/NAME. Exits with code 3 if a "
	               "step of the check fails."),
	OPTION(struct health_options, members, OPTION_FLAG, "members",
	       .help = "Show the gossip member list, like `consul members`. Also reports the servers whose member list "
	               "differs."),
	OPTION(struct health_options, fail_on, OPTION_CHOICE, "fail-on", .choices = fail_on_choices,
	       .default_text = "degraded",
	       .help = "Which problems cause a non-zero exit code: critical, degraded or clients. With critical, a "
	               "DEGRADED cluster exits with code 0 instead of 3. With clients, the command also exits with "
	               "code 3 if the servers are healthy but client agents, controllers or applications are failing."),
	OPTION(struct health_options, no_headers, OPTION_FLAG, "no-headers",
	       .help = "Print tables without their header line."),
	OPTION(struct health_options, output, OPTION_STRING, "output", .letter = 'o', .choices = health_format_names,
	       .default_text = "table",
	       .help = "Output format. One of: (table, wide, name, json, yaml, jsonpath, nagios, openmetrics). wide "
	               "also shows notes. nagios uses the exit codes of a monitoring plugin: 0 HEALTHY, 1 DEGRADED, 2 "
	               "CRITICAL or no response, 3 the cluster could not be checked completely."),
	OPTION(struct health_options, template, OPTION_STRING, "template", .value_name = "TEMPLATE",
	       .help = "Template string to use with -o=jsonpath. Equivalent to -o=jsonpath=TEMPLATE. The template "
	               "format is the same as in kubectl [https://kubernetes.io/docs/reference/kubectl/jsonpath/]."),
	OPTION(struct health_options, allow_missing, OPTION_FLAG, "allow-missing-template-keys", .default_text = "true",
	       .help = "If true, ignore any errors in templates when a field or map key is missing in the template."),
	{ 0 },
};

/* Holds the state of one run of `health`. */
struct health {
	const struct cmd_context *context;
	const struct health_options *options;
	struct health_output output;
	struct consul_cluster *cluster;
};

/* Holds the result of one check. */
struct check {
	struct cluster_state state;
	struct assessment assessment;
	struct health_all all; /* With --all-namespaces, used instead of `state` and `assessment`. */
	enum verdict verdict;
	bool has_client_fault;
};

#define CHECK_INIT                                                                                                     \
	{                                                                                                              \
		.state = CLUSTER_STATE_INIT, .assessment = ASSESSMENT_INIT                                             \
	}

static void check_release(struct check *check)
{
	assessment_release(&check->assessment);
	cluster_state_release(&check->state);
	health_all_release(&check->all);
}

/* The formats for monitoring do not imply the comparison of the settings, because it can query every agent. */
static struct health_depth depth_of(const struct health *health)
{
	const enum health_format format = health->output.format;
	const bool is_wide = health->options->deep || format == HEALTH_WIDE;

	return (struct health_depth){
		.is_deep = is_wide || format == HEALTH_NAGIOS || format == HEALTH_OPENMETRICS,
		.compares_settings = is_wide,
		.is_repeated = health->options->watch || health->options->wait,
	};
}

/*
 * Runs one check. grace_ms limits the observation of the servers, and deadline_ms is the deadline for the whole
 * command.
 */
static int check_cluster(struct health *health, int64_t grace_ms, int64_t deadline_ms, struct check *ret_check,
                         struct err *err)
{
	health->cluster->judges_clients = health->options->fail_on == FAIL_ON_CLIENTS;
	health->cluster->deadline_ms = deadline_ms;
	if (health->cluster->is_polling || health->context->global->timeout_ms == 0)
		health->cluster->deadline_ms =
		    clock_sooner(deadline_ms, health->options->all ? grace_ms : grace_ms + DIAGNOSTICS_MS);
	if (health->options->all) {
		if (health_all_observe(health->cluster, &ret_check->all, err) < 0)
			return -1;
		ret_check->verdict = health_all_verdict(&ret_check->all);
		ret_check->has_client_fault = health_all_has_client_fault(&ret_check->all);
		return 0;
	}
	if (health_check(health->cluster, depth_of(health), grace_ms, &ret_check->state, &ret_check->assessment, err) <
	    0)
		return -1;
	ret_check->verdict = ret_check->assessment.verdict;
	ret_check->has_client_fault = findings_count_client_faults(&ret_check->assessment.findings) > 0;
	return 0;
}

/*
 * Returns the verdict that determines the exit code. With --fail-on=clients, a HEALTHY cluster counts as DEGRADED if a
 * finding reports that its clients are failing.
 */
static enum verdict effective_verdict(const struct health *health, const struct check *check)
{
	if (check->verdict == VERDICT_HEALTHY && check->has_client_fault && health->options->fail_on == FAIL_ON_CLIENTS)
		return VERDICT_DEGRADED;
	return check->verdict;
}

/*
 * Returns true if --wait can stop waiting. With --fail-on=clients, the client pods must also be ready. That needs a
 * separate check, because a pod that is still starting does not affect the verdict.
 */
static bool has_arrived(const struct health *health, const struct check *check)
{
	if (health->options->fail_on == FAIL_ON_CLIENTS && !health_clients_are_ready(&check->state.inventory))
		return false;
	return effective_verdict(health, check) == VERDICT_HEALTHY;
}

static bool may_hide(const struct check *check, enum gap_effect effect)
{
	return check->assessment.hidden >= effect || check->all.hidden >= effect;
}

static int exit_code_of(const struct health *health, const struct check *check)
{
	const enum verdict verdict = effective_verdict(health, check);

	if (health->output.format == HEALTH_NAGIOS)
		return (int)nagios_status_of(verdict);
	if (verdict <= VERDICT_DEGRADED && health->options->fail_on == FAIL_ON_CRITICAL &&
	    !may_hide(check, GAP_HIDES_CRITICAL))
		return CMD_EXIT_FINE;
	return health_exit_code(verdict);
}

/* ------------------------------------------------------------------------------------------ rendering */

static void render(const struct health *health, const struct check *check, const struct term *term, struct buf *out)
{
	const struct health_options *options = health->options;
	struct health_screen_options screen = {
		.wide = health->output.format == HEALTH_WIDE,
		.no_headers = options->no_headers,
		.shows_past = true,
		.shows_no_backup = true,
		.program = health->context->program->name,
	};

	if (options->all)
		health_all_screen(&check->all, !options->no_headers, term, out);
	else if (options->members)
		health_screen_members(&check->state, &check->assessment, &screen, term, out);
	else
		health_screen(&check->state, &check->assessment, &screen, term, out);
}

static int add_object(const struct health *health, const struct check *check, bool stream, struct buf *out,
                      struct err *err)
{
	const struct term *term = &health->context->output_term;
	_cleanup_json_ cJSON *json = NULL;

	if (!health->options->all)
		return health_output_add(&health->output, &check->state, &check->assessment, stream, term, out, err);
	json = health_all_json(&check->all);
	return health_output_add_object(&health->output, json, stream, term, out, err);
}

/* Prints the result of a check. `stream` is true if the result is one of a series, as with --watch. */
static int print_check(const struct health *health, const struct check *check, bool stream, struct err *err)
{
	const struct cmd_context *context = health->context;
	const struct term *term = &context->output_term;
	_cleanup_buf_ struct buf out = BUF_TEXT;

	if (health_output_is_screen(&health->output))
		render(health, check, term, &out);
	else if (add_object(health, check, stream, &out, err) < 0)
		return -1;
	fputs(buf_text(&out), context->output);
	fflush(context->output);
	return 0;
}

/* ------------------------------------------------------------------------------------ repeated checks */

struct watch_run {
	struct health *health;
	struct term_live live;
	char *last; /* The previous summary line, used to print only changes. */
	bool has_checked;
	bool healthy;
	bool awaits_agents; /* The agents depend on a single server. Their readiness lags behind its restart. */
	int exit_code;
};

/*
 * Returns the verdict line followed by the finding codes, as a new string. --watch detects changes by comparing these
 * lines.
 */
static char *change_line(const struct check *check, const struct term *term)
{
	_cleanup_buf_ struct buf line = BUF_TEXT, codes = BUF_TEXT;
	_cleanup_free_ char *shown = NULL;
	const struct findings *findings = &check->assessment.findings;
	struct term plain = *term;

	plain.color = false;
	plain.width = 0;
	health_screen_verdict(&check->state, &check->assessment, &plain, &line);
	line.data[--line.len] = '\0';
	if (check->assessment.clients)
		buf_addf(&codes, "; %s", check->assessment.clients);
	for (size_t i = 0; i < findings->count; i++)
		if (findings->items[i].kind->severity >= SEVERITY_DEGRADED || findings->items[i].is_denial ||
		    finding_is_client_fault(&findings->items[i]))
			buf_addf(&codes, "; %s %s", findings->items[i].kind->code,
			         findings->items[i].server ? findings->items[i].server : findings->items[i].kind->name);
	shown = str_visible(buf_text(&codes), 0);
	buf_adds(&line, shown);
	return buf_detach(&line);
}

static int show_check(struct watch_run *run, const struct check *check, struct err *err)
{
	const struct health *health = run->health;
	const struct term *term = &health->context->output_term;
	_cleanup_free_ char *now = clock_time_of_day();
	_cleanup_free_ char *line = health->options->all ? health_all_line(&check->all) : change_line(check, term);
	_cleanup_buf_ struct buf screen = BUF_TEXT;
	int status = 0;

	if (health_output_is_screen(&health->output)) {
		term_live_refresh(&run->live);
		render(health, check, &run->live.term, &screen);
		term_live_show(&run->live, now, buf_text(&screen), line);
		return 0;
	}
	if (!health->options->wait && !str_equal(line, run->last))
		status = print_check(health, check, true, err);
	replace_string(&run->last, TAKE(line));
	return status;
}

static void show_failure(struct watch_run *run, const struct err *failure)
{
	const struct cmd_context *context = run->health->context;
	_cleanup_free_ char *now = clock_time_of_day();
	_cleanup_free_ char *text = err_text(failure);
	_cleanup_free_ char *visible = str_visible(text, 0);
	_cleanup_free_ char *line = term_text(&context->messages_term, visible);
	_cleanup_free_ char *block = xasprintf("%s\n", visible);

	if (health_output_is_screen(&run->health->output))
		term_live_show(&run->live, now, block, visible);
	else
		fprintf(context->messages, "%s\n", line);
}

/* Runs and shows one check. If the check fails with an error that may be temporary, shows the error and returns 0. */
static int watch_once(struct watch_run *run, int64_t deadline_ms, struct err *err)
{
	struct health *health = run->health;
	_cleanup_(check_release) struct check check = CHECK_INIT;
	_cleanup_err_ struct err failure = ERR_INIT;
	int64_t timeout_ms = health->options->all ? ALL_TIMEOUT_MS : CLUSTER_OBSERVE_MS;
	int status = check_cluster(health, timeout_ms, deadline_ms, &check, &failure);

	/* A stuck request is abandoned once. The next check gets the time that --timeout allows. */
	health->cluster->is_polling = failure.kind != ERR_TIMEOUT && !may_hide(&check, GAP_HIDES_CLIENTS);
	/* If the deadline cut this check short, keep the result of the previous check, which is more informative. */
	if (run->has_checked && clock_monotonic_ms() >= deadline_ms - INTERVAL_MS / 10 &&
	    (status == 0 ? check.verdict != VERDICT_HEALTHY : failure.kind == ERR_TIMEOUT))
		return 0;
	if (status == 0) {
		run->has_checked = true;
		run->exit_code = exit_code_of(health, &check);
		run->healthy = has_arrived(health, &check);
		run->awaits_agents =
		    cluster_state_size(&check.state) == 1 && inventory_first(&check.state.inventory, COMPONENT_AGENT);
		return show_check(run, &check, err);
	}
	if (err_is_transient(&failure) || (failure.kind == ERR_NOT_FOUND && health->options->wait)) {
		show_failure(run, &failure);
		return 0;
	}
	return err_move(err, &failure);
}

static int watch(struct health *health, int64_t deadline_ms, int *ret_exit_code, struct err *err)
{
	const struct cmd_context *context = health->context;
	struct poller poller =
	    poller_on(health->cluster, health->options->all ? ALL_INTERVAL_MS : INTERVAL_MS, deadline_ms - INTERVAL_MS);
	const struct progress progress = plain_progress(context, health->cluster);
	struct watch_run run = { .health = health };

	health->cluster->is_polling = true;
	live_begin(&run.live, health->cluster, context->output, &context->output_term);
	while (poller_next(&poller, err) && watch_once(&run, deadline_ms, err) == 0) {
		if ((health->options->wait && run.healthy) || ferror(context->output) || run.live.failed)
			break;
		if (poller_is_late(&poller)) {
			err_set(err, ERR_TIMEOUT, "timed out waiting for the cluster to be HEALTHY%s",
			        health->options->fail_on == FAIL_ON_CLIENTS ? " and its clients to be ready" : "");
			printed_hint(err, cluster_target(health->cluster),
			             "to see the current problems, run: kubectl consul health {set}");
			break;
		}
	}
	health->cluster->is_polling = false;
	live_end(&run.live, health->cluster);
	free(run.last);
	*ret_exit_code = run.exit_code;
	if (err_is_set(err))
		return -1;
	if (!health->options->wait || !run.healthy || !run.awaits_agents)
		return 0;
	health->cluster->deadline_ms = deadline_ms;
	return agents_await(health->cluster, health->options->fail_on == FAIL_ON_CLIENTS, deadline_ms, &progress, err);
}

static int check_once(struct health *health, int *ret_exit_code, struct err *err)
{
	const struct cmd_context *context = health->context;
	int64_t timeout_ms =
	    global_timeout_ms(context->global, health->options->all ? ALL_TIMEOUT_MS : CLUSTER_OBSERVE_MS);
	int64_t deadline_ms = cmd_deadline_ms(context, timeout_ms + DIAGNOSTICS_MS);
	_cleanup_(check_release) struct check check = CHECK_INIT;

	if (check_cluster(health, timeout_ms, deadline_ms, &check, err) < 0)
		return -1;
	if (!health->options->all)
		connect_notify_found(context, &check.state);
	*ret_exit_code = exit_code_of(health, &check);
	return print_check(health, &check, false, err);
}

static int check_repeatedly(struct health *health, int *ret_exit_code, struct err *err)
{
	const struct cmd_context *context = health->context;
	const struct health_options *options = health->options;
	int64_t deadline_ms = CLOCK_NEVER;

	if (options->wait)
		deadline_ms = cmd_deadline_ms(context, WAIT_TIMEOUT_MS);
	if (watch(health, deadline_ms, ret_exit_code, err) == 0) {
		/*
		 * With --wait, machine-readable output is printed only once, so run a final check after the wait has
		 * ended.
		 */
		if (options->wait && !health_output_is_screen(&health->output))
			return check_once(health, ret_exit_code, err);
		return 0;
	}
	if (!options->watch || err->kind != ERR_INTERRUPTED)
		return -1;
	/* Ctrl-C is the normal way to stop --watch, so no error is printed. */
	cmd_end_line(context, err);
	*ret_exit_code = err_exit_code(err);
	err_release(err);
	return 0;
}

static int read_output(const struct cmd_context *context, struct health_output *ret_output, struct err *err)
{
	const struct health_options *options = context->options;

	ret_output->allow_missing = options->allow_missing;
	ret_output->fails_on_clients = options->fail_on == FAIL_ON_CLIENTS;
	if (health_output_parse(options->output, options->template, ret_output, err) < 0)
		return -1;
	if (options->watch && !health_output_can_watch(ret_output))
		return err_set(err, ERR_USAGE, "--watch and --output=%s cannot be combined", options->output);
	if (options->all && !health_output_is_screen(ret_output) && !health_output_is_object(ret_output))
		return err_set(err, ERR_USAGE, "--all-namespaces and --output=%s cannot be combined", options->output);
	if (options->all && (options->members || option_was_given(context->words, "name")))
		return err_set(err, ERR_USAGE, "--all-namespaces and --%s cannot be combined",
		               options->members ? "members" : "name");
	if (ret_output->format == HEALTH_NAGIOS && option_was_given(context->words, "fail-on") &&
	    !ret_output->fails_on_clients)
		return err_set(err, ERR_USAGE,
		               "--fail-on and --output=nagios cannot be combined, except for --fail-on=clients");
	return 0;
}

static int run_health(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct health_options *options = context->options;
	struct health health = { .context = context, .options = options, .output = HEALTH_OUTPUT_INIT };
	int status = -1;

	if (read_output(context, &health.output, err) < 0)
		status = -1;
	else if (options->from)
		status = health_from(context, options->from, &health.output, ret_exit_code, err);
	else if (connect_open(context, &health.cluster, err) == 0)
		status = options->watch || options->wait ? check_repeatedly(&health, ret_exit_code, err)
		                                         : check_once(&health, ret_exit_code, err);
	health_output_release(&health.output);
	return status;
}

/* Returns true if the last -o option in `words` selects the nagios format. */
static bool asks_for_nagios(char *const *words)
{
	const struct option_set sets[] = { { health_option_table, NULL }, { global_option_table, NULL } };
	const char *output = NULL;

	for (; *words && !str_equal(*words, "--"); words++) {
		const struct option *option = option_wants_next(sets, ARRAY_SIZE(sets), *words);

		if (str_starts_with(*words, "--output="))
			output = *words + strlen("--output=");
		else if (option && !*++words)
			break;
		else if (option && str_equal(option->name, "output"))
			output = *words;
		else if (!option && str_starts_with(*words, "-o"))
			output = *words + 2 + ((*words)[2] == '=');
	}
	return str_equal(output, health_format_names[HEALTH_NAGIOS]);
}

/*
 * Reports an error in the nagios format. The usual error report does not work here, because a monitoring system reads
 * one line from standard output even after an error, and would interpret exit code 1 as a warning.
 */
static int fail_health(const struct cmd_context *context, char *const *words, int *ret_exit_code, struct err *err)
{
	_cleanup_free_ char *line = NULL, *shown = NULL;

	if (!asks_for_nagios(words))
		return -1;
	line = health_nagios_unknown(err->message);
	shown = term_text(&context->output_term, line);
	fprintf(context->output, "%s\n", shown);
	*ret_exit_code = NAGIOS_UNKNOWN;
	err_release(err);
	return 0;
}

static const struct option_group option_groups[] = {
	{ "Common options", "all-namespaces from watch output" },
	{ "Additional checks", "deep members" },
	{ "Options for scripts", "wait fail-on no-headers template allow-missing-template-keys" },
	{ 0 },
};

const struct command cmd_health = {
	.name = "health",
	.is_diagnostic = true,
	.alias = "status",
	.group = "Basic Commands",
	.summary = "Check every server, and report problems and their fixes",
	.also = "members list get check info repair",
	.options = health_option_table,
	.option_groups = option_groups,
	.options_size = sizeof(struct health_options),
	.run = run_health,
	.fail = fail_health,
};
