/*
 * Replays the faults of tests/e2e/states/faults: `health` gets the responses that it once got from a real cluster.
 * tests/e2e/states/states.sh describes what a state's file expects. REPLAY_STATE=NAME selects one state.
 * The cure is replayed only if the fault leaves the exit code 0. Only states.sh checks the other cures.
 * REPLAY_PARTS=fault omits the cure, for a recording that is still being made.
 * REPLAY_REQUESTS=all withholds each request of a state in turn, instead of one.
 */
#include <glob.h>
#include <regex.h>
#include <stdio.h>
#include <stdlib.h>

#include <criterion/criterion.h>
#include <criterion/parameterized.h>
#include <zlib.h>

#include "cli.h"
#include "consul/health/finding.h"
#include "support/replay.h"
#include "util/file.h"
#include "util/json.h"
#include "util/yaml.h"

#define STATES       "tests/e2e/states/faults/"
#define RECORDINGS   "tests/cli/fixtures/states/"
#define RECORD_AGAIN "To record the state again, run: make record STATES=%s"
#define STATES_MAX   200
#define SCREEN_LINES 24

struct state_name {
	char text[80];
};

struct state {
	const char *name;
	cJSON *recording;
	struct strv cause, says, options, above;
};

static void state_release(struct state *state)
{
	cJSON_Delete(state->recording);
	strv_release(&state->cause);
	strv_release(&state->says);
	strv_release(&state->options);
	strv_release(&state->above);
}

static void read_state(const char *name, struct state *ret_state)
{
	static const char script[] = "source $0 && IFS=$'\\t' && printf '%s\\n' \"$cause\" \"${says[*]}\" "
	                             "\"${options[*]}\" \"${above// /$IFS}\"";
	_cleanup_free_ char *file = xasprintf(STATES "*/%s.sh", name), *path = xasprintf(RECORDINGS "%s.yaml", name);
	_cleanup_(run_result_release) struct run_result result;
	_cleanup_buf_ struct buf text = BUF_TEXT;
	_cleanup_err_ struct err err = ERR_INIT;
	struct strv *const lists[] = { &ret_state->cause, &ret_state->says, &ret_state->options, &ret_state->above };
	const char *rest;

	*ret_state = (struct state){ .name = name };
	cr_assert(file_read(path, &text, &err) == 0 &&
	              yaml_parse_first(buf_text(&text), text.len, &ret_state->recording, &err) == 0,
	          "%s: %s\n" RECORD_AGAIN, path, err.message, name);
	run_program(&(struct run_options){ .program = "/usr/bin/env", .argv = RUN_ARGV("bash", "-c", script, file) },
	            &result);
	cr_assert_eq(result.exit_code, 0, "%s: %s", file, result.error_output);
	rest = result.output;
	for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
		_cleanup_free_ char *line = str_next_line(&rest);

		if (!str_is_empty(line))
			strv_split(lists[i], line, '\t');
	}
	cr_assert(ret_state->cause.count == 1 && ret_state->says.count > 1, "%s must set cause and says", file);
}

static void run_on_replay(const struct state *state, struct replay *replay, enum cli_waits waits, const char *output,
                          struct run_result *ret_result)
{
	_cleanup_free_ char *kubeconfig =
	    kubeconfig_text(&(struct kubeconfig){ .server = apiserver_url(replay_api(replay)) });
	const char *words[16] = { "health", "-n", json_string_at(state->recording, "namespace"), "-o", output };

	for (size_t i = 0; i < state->options.count; i++)
		words[5 + i] = state->options.items[i];
	cli_run_untimed(replay_api(replay), kubeconfig, waits, words, ret_result);
}

/* Runs `health` against one part of the recording. Returns the result of replay_stop. */
static char *replay_health(const struct state *state, const char *part, const char *output,
                           struct run_result *ret_result)
{
	struct replay *replay = replay_start(state->recording, part);

	run_on_replay(state, replay, CLI_WAITS, output, ret_result);
	return replay_stop(replay);
}

static void run_health(const struct state *state, const char *part, const char *output, struct run_result *ret_result)
{
	_cleanup_free_ char *mismatches = replay_health(state, part, output, ret_result);

	cr_assert_str_empty(mismatches, "%s (%s): the recording is out of date:\n%s\n" RECORD_AGAIN, state->name, part,
	                    mismatches, state->name);
}

static bool only_displays(const char *command)
{
	static const char *const starts[] = { "kubectl describe ", "kubectl get ", "kubectl logs ",
		                              "kubectl consul logs ", "kubectl consul explain " };

	for (size_t i = 0; i < ARRAY_SIZE(starts); i++)
		if (str_starts_with(command, starts[i]))
			return !strchr(command, '|');
	return false;
}

/* A cause needs a command that does more than display something, or a text that is about that cause. */
static void expect_no_dead_end(const struct state *state, const cJSON *finding)
{
	const char *cause = json_string_at(finding, "cause"), *command = json_string_at(finding, "command");
	const struct finding_kind *kind = finding_kind_find(json_string_at(finding, "code"));

	if (!cause || json_get(finding, "consequenceOf") || json_get(finding, "obstacle"))
		return;
	if (json_get(finding, "cureTopic") || (kind->classes & CLASS_ONE_CURE))
		return;
	cr_expect(command && !only_displays(command), "%s: %s has no cure for this cause: %s", state->name, kind->code,
	          cause);
}

/* The findings must be the same as on the real cluster, and in the same order. */
static void assert_findings(const struct state *state, const char *part, int exit_code)
{
	const char *recorded = json_string_at(json_get(state->recording, part), "findings");
	_cleanup_(run_result_release) struct run_result result;
	_cleanup_strv_ struct strv codes = STRV_INIT;
	_cleanup_json_ cJSON *report = NULL;
	_cleanup_free_ char *found = NULL;

	cr_assert_not_null(recorded, "%s: the recording has no part \"%s\"\n" RECORD_AGAIN, state->name, part,
	                   state->name);
	run_health(state, part, "json", &result);
	report = cJSON_Parse(result.output);
	JSON_FOR_EACH (finding, json_get(report, "findings")) {
		strv_add(&codes, json_string_at(finding, "code"));
		expect_no_dead_end(state, finding);
	}
	found = strv_join(&codes, " ", " ");
	cr_assert_str_eq(found, recorded,
	                 "%s (%s): the findings are \"%s\", not \"%s\". If that is intended, edit " RECORDINGS
	                 "%s.yaml\n%s",
	                 state->name, part, found, recorded, state->name, result.error_output);
	cr_assert_eq(result.exit_code, exit_code, "%s (%s): exit code %d", state->name, part, result.exit_code);
}

static bool matches(const char *text, const char *pattern)
{
	regex_t regex;
	bool found;

	cr_assert_eq(regcomp(&regex, pattern, REG_EXTENDED | REG_NOSUB), 0, "invalid pattern: %s", pattern);
	found = regexec(&regex, text, 0, NULL, 0) == 0;
	regfree(&regex);
	return found;
}

/*
 * Returns the first finding, as far as it is within the first SCREEN_LINES lines. The notes count as one finding. The
 * findings in `above` and their lines are not counted.
 */
static char *first_finding(const struct state *state, const char *screen)
{
	_cleanup_buf_ struct buf finding = BUF_TEXT;
	bool is_skipped = false;

	for (size_t count = 0; count < SCREEN_LINES && *screen; count += !is_skipped) {
		_cleanup_free_ char *line = str_next_line(&screen);
		char code[8];

		if (line[0] != ' ' && finding.len > 0)
			break;
		if (line[0] != ' ')
			is_skipped = sscanf(line, "%*s %7s", code) == 1 && strv_contains(&state->above, code);
		if (!is_skipped && (finding.len > 0 || matches(line, "^([a-z]+ CON[0-9]+ |[0-9]+ notes?: )")))
			buf_addf(&finding, "%s\n", line);
	}
	return xstrdup(buf_text(&finding));
}

static void assert_screen(const struct state *state)
{
	_cleanup_(run_result_release) struct run_result result;
	_cleanup_free_ char *screen = NULL, *first = NULL, *joined = NULL;
	_cleanup_free_ char *own =
	    xasprintf("^[a-z]+ %s .*\n    (cause|seen|guess) |^[0-9]+ note", state->cause.items[0]);

	run_health(state, "fault", "table", &result);
	screen = str_one_line(result.output, result.output_length);
	for (size_t i = 1; i < state->says.count; i++)
		cr_assert(matches(screen, state->says.items[i]), "%s: no \"%s\" in:\n%s", state->name,
		          state->says.items[i], result.output);
	first = first_finding(state, result.output);
	joined = str_one_line(first, strlen(first));
	cr_assert(matches(first, own) && matches(joined, state->says.items[1]),
	          "%s: the first finding must be %s, and show \"%s\" and its evidence within %d lines:\n%s",
	          state->name, state->cause.items[0], state->says.items[1], SCREEN_LINES, result.output);
}

/* Returns the items of all recorded lists of this kind. */
static cJSON *recorded_items(const struct state *state, const char *kind)
{
	cJSON *items = cJSON_CreateArray();

	JSON_FOR_EACH (answer, json_at(state->recording, "fault.answers"))
		if (str_equal(json_string_at(answer, "json.kind"), kind))
			JSON_FOR_EACH (item, json_at(answer, "json.items"))
				cJSON_AddItemToArray(items, cJSON_Duplicate(item, true));
	return items;
}

static void add_container_facts(const char *pod, const cJSON *status, struct strv *facts)
{
	const cJSON *const exits[] = { json_at(status, "state.terminated"), json_at(status, "lastState.terminated") };
	const char *name = json_string_at(status, "name"), *waiting = json_string_at(status, "state.waiting.reason");

	if (waiting)
		strv_addf(facts, "%s: container %s is waiting in %s", pod, name, waiting);
	ARRAY_FOR_EACH (exit, exits, ARRAY_SIZE(exits)) {
		const int code = (int)json_int_at(*exit, "exitCode", 0);
		const bool is_killed = str_equal(json_string_at(*exit, "reason"), "OOMKilled");

		if (code != 0)
			strv_addf(facts, "%s: container %s ended with exit code %d%s", pod, name, code,
			          is_killed ? ", OOMKilled" : "");
	}
}

/* Adds what `kubectl describe` shows about a pod that is not ready. */
static void add_pod_facts(const cJSON *pod, const cJSON *events, struct strv *facts)
{
	const char *name = json_string_at(pod, "metadata.name");

	JSON_FOR_EACH (condition, json_at(pod, "status.conditions"))
		if (str_equal(json_string_at(condition, "type"), "Ready") &&
		    str_equal(json_string_at(condition, "status"), "True"))
			return;
	JSON_FOR_EACH (status, json_at(pod, "status.initContainerStatuses"))
		add_container_facts(name, status, facts);
	JSON_FOR_EACH (status, json_at(pod, "status.containerStatuses"))
		add_container_facts(name, status, facts);
	JSON_FOR_EACH (event, events)
		if (str_equal(json_string_at(event, "involvedObject.uid"), json_string_at(pod, "metadata.uid")))
			strv_addf(facts, "%s: event %s: %.12s", name, json_string_at(event, "reason"),
			          json_string_at(event, "message"));
}

static void assert_pod_facts(const struct state *state)
{
	_cleanup_json_ cJSON *pods = recorded_items(state, "PodList"), *events = recorded_items(state, "EventList");
	_cleanup_(run_result_release) struct run_result result = { 0 };
	_cleanup_strv_ struct strv facts = STRV_INIT;
	_cleanup_free_ char *screen = NULL;

	JSON_FOR_EACH (pod, pods)
		add_pod_facts(pod, events, &facts);
	if (facts.count == 0)
		return;
	/* -o wide also sends the requests of --deep, which most recordings do not answer. */
	free(replay_health(state, "fault", "wide", &result));
	screen = str_one_line(result.output, result.output_length);
	ARRAY_FOR_EACH (fact, facts.items, facts.count)
		cr_expect(strstr(screen, *fact), "%s: no \"%s\" in:\n%s", state->name, *fact, result.output);
}

static void replay_command(const struct state *state, const char *const *words, struct run_result *ret_result)
{
	struct replay *replay = replay_start(state->recording, "fault");
	_cleanup_free_ char *kubeconfig =
	    kubeconfig_text(&(struct kubeconfig){ .server = apiserver_url(replay_api(replay)) });

	cli_run_untimed(replay_api(replay), kubeconfig, CLI_WAITS, words, ret_result);
	free(replay_stop(replay));
}

/* The planners of `deploy`, `rotate` and `reap --services` need objects that `health` does not read. states.sh runs
 * them. */
static bool can_be_replayed(const struct strv *words)
{
	return words->count > 2 && str_equal(words->items[1], "consul") && !strv_contains(words, "--services") &&
	       !strv_contains(words, "--agents") &&
	       str_is_one_of(words->items[2], WORDS("scale", "reap", "restart", "replace", "recover"));
}

/*
 * Runs the whole plan of each recommended command as a dry run, and returns how many it has run. Requests that only the
 * command sends get the response 404.
 */
static size_t assert_advice_is_accepted(const struct state *state)
{
	_cleanup_(run_result_release) struct run_result health;
	size_t count = 0;

	run_health(state, "fault", "jsonpath={range .findings[*]}{.command}{\"\\n\"}{end}", &health);
	for (const char *rest = health.output; *rest;) {
		_cleanup_(run_result_release) struct run_result result = { 0 };
		_cleanup_free_ char *command = str_next_line(&rest);
		_cleanup_strv_ struct strv words = STRV_INIT;

		strv_split(&words, command, ' ');
		if (!can_be_replayed(&words))
			continue;
		if (!str_equal(words.items[2], "recover"))
			strv_add(&words, "--dry-run");
		if (!str_is_one_of(words.items[2], WORDS("recover", "reap")))
			strv_add(&words, "--skip-preflight");
		replay_command(state, (const char *const *)words.items + 2, &result);
		cr_assert(result.exit_code == 0 && strstr(result.output, "dry run: nothing was changed"),
		          "%s: %s:\n%s%s", state->name, command, result.output, result.error_output);
		count++;
	}
	return count;
}

static struct criterion_test_params list_states(void)
{
	static struct state_name names[STATES_MAX];
	_cleanup_free_ char *pattern =
	    xasprintf(STATES "*/%s.sh", getenv("REPLAY_STATE") ? getenv("REPLAY_STATE") : "*");
	glob_t files;
	size_t count;

	if (glob(pattern, GLOB_NOCHECK, NULL, &files) != 0 || files.gl_pathc > STATES_MAX)
		abort();
	for (count = 0; count < files.gl_pathc; count++) {
		const char *name = strrchr(files.gl_pathv[count], '/') + 1;

		snprintf(names[count].text, sizeof(names[count].text), "%.*s", (int)strcspn(name, "."), name);
	}
	globfree(&files);
	return cr_make_param_array(struct state_name, names, count);
}

ParameterizedTestParameters(states, health_names_the_cause_first)
{
	return list_states();
}

ParameterizedTest(const struct state_name *name, states, health_names_the_cause_first)
{
	_cleanup_(state_release) struct state state;

	read_state(name->text, &state);
	assert_findings(&state, "fault", (int)strtol(state.says.items[0], NULL, 10));
	assert_screen(&state);
	assert_pod_facts(&state);
	assert_advice_is_accepted(&state);
	/* If the servers are HEALTHY, the evidence is mostly in logs, where it remains after a repair. */
	if (str_equal(state.says.items[0], "0") && !str_equal(getenv("REPLAY_PARTS"), "fault"))
		assert_findings(&state, "cured", 0);
}

/*
 * Asserts that the run does not report success. With --fail-on=clients, the servers may be HEALTHY, but only next to
 * the clients' fault. Returns whether `health` has sent the request.
 */
static bool assert_unhealthy_without(const struct state *state, size_t index, enum replay_fault fault)
{
	struct replay *replay = replay_start(state->recording, "fault");
	_cleanup_free_ char *request = replay_withhold(replay, index, fault);
	_cleanup_(run_result_release) struct run_result result;
	bool was_sent, is_qualified;

	run_on_replay(state, replay, CLI_SKIPS_WAITS, "table", &result);
	was_sent = replay_has_withheld(replay);
	free(replay_stop(replay));
	is_qualified = strv_contains(&state->options, "--fail-on=clients") && strstr(result.output, "\nfault CON");
	cr_expect(result.exit_code > 0 && (!str_starts_with(result.output, "HEALTHY") || is_qualified),
	          "%s: exit code %d after %s of %s:\n%s%s", state->name, result.exit_code,
	          fault == REPLAY_DELAYS ? "a delay" : "a failure", request, result.output, result.error_output);
	return was_sent;
}

ParameterizedTestParameters(states, a_withheld_response_never_makes_a_fault_healthy)
{
	return list_states();
}

ParameterizedTest(const struct state_name *name, states, a_withheld_response_never_makes_a_fault_healthy)
{
	const bool is_complete = str_equal(getenv("REPLAY_REQUESTS"), "all");
	const size_t chosen = crc32(0, (const Bytef *)name->text, (uInt)strlen(name->text));
	_cleanup_(state_release) struct state state;
	size_t count, runs = 0;

	read_state(name->text, &state);
	if (str_equal(state.says.items[0], "0"))
		return;
	count = (size_t)cJSON_GetArraySize(json_at(state.recording, "fault.answers"));
	for (size_t i = 0; i < count; i++) {
		if (!is_complete && i != chosen % count)
			continue;
		runs += assert_unhealthy_without(&state, i, REPLAY_DELAYS);
		runs += assert_unhealthy_without(&state, i, REPLAY_FAILS);
	}
	if (!is_complete)
		return;
	cr_assert_geq(runs, count, "%s: most requests were not sent", state.name);
	fprintf(stderr, "# %s: %zu runs with a withheld response\n", state.name, runs);
}

static cJSON *answer_to(struct state *state, const char *request_start)
{
	cJSON *answer = json_member(json_member(state->recording, "fault"), "answers")->child;

	while (answer && !str_starts_with(answer->string, request_start))
		answer = answer->next;
	cr_assert_not_null(answer, "%s has no request %s", state->name, request_start);
	return answer;
}

Test(states, a_replay_rejects_a_script_that_differs_after_its_first_line)
{
	_cleanup_(state_release) struct state state;
	_cleanup_(run_result_release) struct run_result result;
	_cleanup_free_ char *mismatches = NULL;
	static const char former[] = "b=$0 k=$1\necho former\n";

	read_state("primary-datacenter-is-unknown", &state);
	json_set(answer_to(&state, "consul-0 exec sh -c b="), "script",
	         json_stringf("crc32:%08lx", crc32(0, (const Bytef *)former, sizeof(former) - 1)));
	mismatches = replay_health(&state, "fault", "table", &result);
	cr_assert_str_eq(mismatches, "the script has changed since its output was recorded: "
	                             "consul-0 exec sh -c b=$0 k=$1 <boundary>");
}

Test(states, a_recommended_command_is_run_against_the_recording)
{
	_cleanup_(state_release) struct state state;

	read_state("node-id-file-is-empty", &state);
	cr_assert_eq(assert_advice_is_accepted(&state), 1);
}

/* With the real clock, `health` would time out. */
Test(states, a_replay_that_stalls_gives_the_same_diagnosis)
{
	_cleanup_(state_release) struct state state;

	read_state("primary-datacenter-is-unknown", &state);
	strv_add(&state.options, "--timeout=1s");
	json_set(answer_to(&state, "consul-0:8500 GET /v1/agent/members"), "stall_ms", json_int(1500));
	assert_screen(&state);
}
