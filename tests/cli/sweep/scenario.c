/* See scenario.h. */
#include "scenario.h"

#include <ftw.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "outcome.h"
#include "support/script.h"
#include "util/clock.h"
#include "util/file.h"
#include "util/json.h"
#include "util/yaml.h"

/* On the idle clock, the time limits only how long a run repeats a request that always fails. */
#define TIMEOUT "--timeout=60s"

enum { AGE_S = 3600, FTW_FILES = 8 };

struct criterion_test_params scenario_parameters(void)
{
	static size_t indexes[100];
	size_t count = 0;

	for (size_t i = 0; i < scenario_count && count < ARRAY_SIZE(indexes); i++)
		if (match_pattern(getenv("SWEEP_SCENARIO"), scenarios[i].name))
			indexes[count++] = i;
	return cr_make_param_array(size_t, indexes, count);
}

/* ------------------------------------------------------------------------------------------------- runs */

/* "OUT/" stands for a directory that is empty before each run. */
static void add_words(const struct stage *stage, const char *line, struct strv *words)
{
	_cleanup_strv_ struct strv typed = STRV_INIT;

	if (str_is_empty(line))
		return;
	strv_split(&typed, line, ' ');
	ARRAY_FOR_EACH (word, typed.items, typed.count) {
		if (str_starts_with(*word, "DIR/"))
			strv_addf(words, "%s/%s", stage->directory, *word + strlen("DIR/"));
		else if (str_starts_with(*word, "OUT/"))
			strv_addf(words, "%s/out/%s", stage->directory, *word + strlen("OUT/"));
		else
			strv_add(words, *word);
	}
}

struct hook {
	const struct trial_options *options;
	struct trial *trial;
};

static void call_hook(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	const struct hook *hook = context;

	if (hook->options->on_request)
		hook->options->on_request(hook->options->context, hook->trial, request, answer);
}

static void start(const struct stage *stage, const char *command, const struct trial_options *options,
                  const char *temporary, struct trial *trial)
{
	_cleanup_free_ char *variable = xasprintf("TMPDIR=%s", temporary);
	_cleanup_strv_ struct strv words = STRV_INIT;
	struct run_options program = { .kubeconfig = trial->live->kubeconfig,
		                       .environment = RUN_ARGV(variable),
		                       .terminal = options->is_on_terminal,
		                       .columns = options->columns };

	add_words(stage, command, &words);
	add_words(stage, options->options, &words);
	strv_add(&words, TIMEOUT);
	program.argv = (const char *const *)words.items;
	apiserver_lock(trial->live->api);
	if (options->has_real_clock)
		trial->running = run_start(&program);
	else
		trial->running = cli_start_untimed(trial->live->api, CLI_SKIPS_WAITS, &program);
	apiserver_unlock(trial->live->api);
}

static void answer_questions(const struct trial_options *options, struct trial *trial)
{
	while (run_wait_output(trial->running, CLI_PROMPT, trial->questions + 1, RUN_TIMEOUT_MS)) {
		if (options->on_question)
			options->on_question(options->context, trial);
		run_type(trial->running, "y\n");
		trial->questions++;
	}
}

static void run(const struct stage *stage, const char *command, struct trial_options options, struct trial *trial)
{
	_cleanup_free_ char *temporary = file_join(stage->directory, "tmp");

	cr_assert_eq(mkdir(temporary, 0700), 0);
	trial->live = live_copy(stage->live);
	trial->live->on_request = call_hook;
	trial->live->on_request_context = &(struct hook){ &options, trial };
	live_serve(trial->live, stage->directory, options.first);
	start(stage, command, &options, temporary, trial);
	if (options.is_on_terminal)
		answer_questions(&options, trial);
	run_finish(trial->running, &trial->result);
	/* The server finishes the requests that it has already received. */
	apiserver_refuse_connections(trial->live->api);
	apiserver_lock(trial->live->api);
	trial->live->on_request = NULL;
	apiserver_unlock(trial->live->api);
	cr_expect_eq(rmdir(temporary), 0, "%s leaves a temporary file", command);
	if (!options.is_on_terminal && trial->result.exit_code != 128 + SIGKILL)
		cli_assert_harmless(&trial->result);
}

static int remove_entry(const char *path, const struct stat *status, int type, struct FTW *ftw)
{
	(void)status;
	(void)type;
	(void)ftw;
	return remove(path);
}

static void remove_tree(const char *path)
{
	nftw(path, remove_entry, FTW_FILES, FTW_DEPTH | FTW_PHYS);
}

struct trial trial_run(const struct stage *stage, const struct scenario *scenario, struct trial_options options)
{
	_cleanup_free_ char *out = file_join(stage->directory, "out");
	_cleanup_strv_ struct strv files = STRV_INIT;
	_cleanup_err_ struct err err = ERR_INIT;
	struct trial trial = { 0 };

	cr_assert_eq(mkdir(out, 0700), 0);
	run(stage, scenario->command, options, &trial);
	outcome_list_changes(stage->live, trial.live, &trial.changes);
	outcome_list_steps(trial.live, &trial.steps);
	cr_assert(file_list(out, &files, &err) == 0 && file_list_directories(out, &files, &err) == 0, "%s",
	          err.message);
	ARRAY_FOR_EACH (file, files.items, files.count)
		strv_addf(&trial.changes, "+ file %s", *file);
	ARRAY_FOR_EACH (step, trial.steps.items, trial.steps.count)
		strv_addf(&trial.changes, "+ step %s", *step);
	strv_sort(&trial.changes);
	remove_tree(out);
	return trial;
}

bool trial_has_restored(const struct trial *trial)
{
	return strv_contains(&trial->live->events, "replaced the data");
}

void trial_assert_expected(const struct trial *trial, const struct scenario *scenario)
{
	const struct strv *unscripted = &trial->live->unscripted;
	bool is_expected = scenario->is_refused && cli_says(&trial->result, scenario->changes);

	ARRAY_FOR_EACH (line, trial->changes.items, trial->changes.count)
		is_expected |= !scenario->is_refused && match_pattern(scenario->changes, *line);
	cr_assert(is_expected && (trial->result.exit_code != 0) == scenario->is_refused,
	          "%s: exit code %d, or no \"%s\":\n%s%s", scenario->name, trial->result.exit_code, scenario->changes,
	          trial->result.output, trial->result.error_output);
	cr_assert_eq(unscripted->count, 0, "%s: support/live.h does not know: %s", scenario->name,
	             unscripted->count > 0 ? unscripted->items[0] : "");
}

void trial_release(struct trial *trial)
{
	live_free(trial->live);
	run_result_release(&trial->result);
	strv_release(&trial->changes);
	strv_release(&trial->steps);
}

/* ----------------------------------------------------------------------------------------------- stages */

/* Moves the objects' times into the past, so that no result depends on the second in which a run starts. */
static void age(cJSON *value)
{
	cJSON *item;
	int64_t time;

	if (str_is_one_of(value->string, WORDS("creationTimestamp", "startedAt", "startTime", "lastTransitionTime")) &&
	    clock_parse_rfc3339(cJSON_GetStringValue(value), &time) == 0) {
		_cleanup_free_ char *earlier = clock_format_rfc3339(time - AGE_S);

		cJSON_SetValuestring(value, earlier);
	}
	cJSON_ArrayForEach (item, value)
		age(item);
}

struct trial stage_advance(struct stage *stage, const char *command, struct trial_options options)
{
	struct trial trial = { 0 };

	run(stage, command, options, &trial);
	live_free(stage->live);
	stage->live = live_copy(trial.live);
	age(stage->live->objects);
	return trial;
}

/* Returns the command's standard output as a new string. */
static char *prepare_with(struct stage *stage, const char *command)
{
	_cleanup_trial_ struct trial trial = stage_advance(stage, command, (struct trial_options){ 0 });

	cr_assert_eq(trial.result.exit_code, 0, "%s:\n%s%s", command, trial.result.output, trial.result.error_output);
	return TAKE(trial.result.output);
}

void stage_run(struct stage *stage, const char *command)
{
	free(prepare_with(stage, command));
}

void stage_write(const struct stage *stage, const char *name, const char *text)
{
	_cleanup_free_ char *path = file_join(stage->directory, name);
	FILE *file = fopen(path, "we");

	cr_assert(file && fputs(text, file) >= 0 && fclose(file) == 0, "cannot write %s", path);
}

void stage_apply(struct stage *stage, const char *command)
{
	_cleanup_free_ char *output = prepare_with(stage, command);
	_cleanup_err_ struct err err = ERR_INIT;
	_cleanup_json_ cJSON *documents = NULL;

	cr_assert_eq(yaml_parse(output, strlen(output), &documents, &err), 0, "%s", err.message);
	JSON_FOR_EACH (object, documents)
		live_put(stage->live, cJSON_Duplicate(object, true));
}

struct stage stage_of(const struct scenario *scenario)
{
	const char *parent = getenv("TMPDIR");
	struct stage stage = { live_new(), xasprintf("%s/sweep-XXXXXX", parent ? parent : "/tmp") };

	cr_assert(mkdtemp(stage.directory));
	if (scenario->prepare)
		scenario->prepare(&stage);
	age(stage.live->objects);
	return stage;
}

struct stage stage_named(const char *name)
{
	ARRAY_FOR_EACH (scenario, scenarios, scenario_count)
		if (str_equal(scenario->name, name))
			return stage_of(scenario);
	abort();
}

void stage_release(struct stage *stage)
{
	live_free(stage->live);
	remove_tree(stage->directory);
	free(stage->directory);
}
