/* For each scenario, a terminal, a script and a dry run agree about what the command changes. */
#include "scenario.h"

#include "cmd/cmd.h"
#include "outcome.h"

/* Returns whether the request can change something. The Lease, which carries the journal, does not count. */
static bool is_write(const struct apiserver_request *request)
{
	return !str_is_one_of(request->method, WORDS("GET", "STDIN")) && !strstr(request->query, "dryRun=All") &&
	       !str_has_any(request->path, WORDS("/selfsubject", "/acl/authorize", "/leases"));
}

/* Lists the writes in sorted order, except writes to temporary objects. */
static void list_writes(const struct trial *trial, struct strv *writes)
{
	for (size_t i = 0; i < apiserver_request_total(trial->live->api); i++) {
		const struct apiserver_request *request = apiserver_request_at(trial->live->api, i);
		_cleanup_free_ char *line = xasprintf("%s %s", request->method, request->path);
		_cleanup_free_ char *write = outcome_scrub(line, ""), *body = outcome_scrub(request->body, "");
		const bool tests_a_pod = str_ends_with(write, "/pods") && strstr(body, OUTCOME_TEMPORARY);

		if (is_write(request) && !strstr(write, OUTCOME_TEMPORARY) && !tests_a_pod)
			strv_add(writes, write);
	}
	strv_sort(writes);
}

static void expect_equal(const char *name, const struct strv *on_terminal, const struct strv *in_script)
{
	_cleanup_strv_ struct strv differences = STRV_INIT;
	_cleanup_free_ char *text = NULL;

	outcome_subtract(on_terminal, in_script, "only on a terminal: ", &differences);
	outcome_subtract(in_script, on_terminal, "only in a script: ", &differences);
	text = strv_join(&differences, "\n", "\n");
	cr_expect_eq(differences.count, 0, "%s:\n%.2000s", name, text);
}

static void expect_no_writes(const struct scenario *scenario, const struct trial *trial, const char *how)
{
	_cleanup_strv_ struct strv writes = STRV_INIT;

	list_writes(trial, &writes);
	cr_expect_eq(writes.count, 0, "%s, %s: %s", scenario->name, how, writes.count > 0 ? writes.items[0] : "");
	cr_expect_eq(trial->changes.count, 0, "%s, %s: %s", scenario->name, how,
	             trial->changes.count > 0 ? trial->changes.items[0] : "");
}

static void check_terminal(const struct stage *stage, const struct scenario *scenario, const struct trial *script)
{
	_cleanup_trial_ struct trial terminal =
	    trial_run(stage, scenario, (struct trial_options){ .is_on_terminal = true });
	_cleanup_strv_ struct strv typed = STRV_INIT, scripted = STRV_INIT;
	const size_t questions = str_equal(scenario->in_script, "--yes") && !scenario->is_refused;

	cr_expect_eq(terminal.questions, questions, "%s asks %zu times:\n%s", scenario->name, terminal.questions,
	             terminal.result.output);
	cr_expect_eq(terminal.result.exit_code, script->result.exit_code, "%s:\n%s", scenario->name,
	             terminal.result.output);
	list_writes(&terminal, &typed);
	list_writes(script, &scripted);
	expect_equal(scenario->name, &typed, &scripted);
	expect_equal(scenario->name, &terminal.changes, &script->changes);
}

static void check_script_without_option(const struct stage *stage, const struct scenario *scenario)
{
	_cleanup_trial_ struct trial trial = trial_run(stage, scenario, (struct trial_options){ 0 });

	cr_expect(trial.result.exit_code != 0 && cli_says(&trial.result, scenario->in_script),
	          "%s does not require %s:\n%s", scenario->name, scenario->in_script, trial.result.error_output);
	expect_no_writes(scenario, &trial, "without its option");
}

static void check_dry_run(const struct stage *stage, const struct scenario *scenario, const struct trial *script)
{
	_cleanup_trial_ struct trial trial =
	    trial_run(stage, scenario, (struct trial_options){ .options = "--dry-run" });

	cr_expect_eq(trial.result.exit_code != 0, scenario->is_refused, "%s, dry run:\n%s", scenario->name,
	             trial.result.error_output);
	expect_no_writes(scenario, &trial, "dry run");
	if (trial.result.exit_code != 0)
		expect_no_writes(scenario, script, "after a refused dry run");
}

ParameterizedTestParameters(scenarios, a_terminal_and_a_script_make_the_same_writes)
{
	return scenario_parameters();
}

ParameterizedTest(const size_t *index, scenarios, a_terminal_and_a_script_make_the_same_writes)
{
	const struct scenario *scenario = &scenarios[*index];
	_cleanup_stage_ struct stage stage = stage_of(scenario);
	_cleanup_trial_ struct trial script =
	    trial_run(&stage, scenario, (struct trial_options){ .options = scenario->in_script });

	trial_assert_expected(&script, scenario);
	check_terminal(&stage, scenario, &script);
	if (scenario->in_script && !scenario->is_refused)
		check_script_without_option(&stage, scenario);
	if (!scenario->has_no_dry_run)
		check_dry_run(&stage, scenario, &script);
}

static bool has_scenario(const struct command *command)
{
	ARRAY_FOR_EACH (scenario, scenarios, scenario_count)
		if (!scenario->is_refused && str_starts_with(scenario->command, command->name) &&
		    strchr(" ", scenario->command[strlen(command->name)]))
			return true;
	return false;
}

/*
 * `exec` and `shell` run what the user types, and the pods of the commands for stored snapshots are temporary. `client
 * peer` needs two clusters, so tests/cli/peer.c covers its approval and its interruptions.
 */
Test(scenarios, every_command_has_a_scenario_or_only_reads)
{
	const char *const *readers =
	    WORDS("health", "diff", "top", "client", "client list", "client helm", "exec", "shell", "logs", "history",
	          "report", "snapshot", "snapshot save", "snapshot inspect", "snapshot verify", "snapshot list",
	          "snapshot fetch", "snapshot get", "explain", "version", "completion", "options", "help");

	for (const struct command *const *command = cmd_commands; *command; command++)
		cr_expect(str_is_one_of((*command)->name, readers) || has_scenario(*command) ||
		              str_equal((*command)->name, "client peer"),
		          "add a scenario for \"%s\" to scenarios.c", (*command)->name);
}
