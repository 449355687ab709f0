/* See cli.h. */
#include "cli.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "util/mem.h"
#include "util/str.h"

/* How much of an output a failed assertion shows. */
#define SHOWN 2000

/* The plugin with the clock of tests/tools/idle_clock.h. tests.mk sets the path for each variant. */
#ifndef UNTIMED_PLUGIN
#define UNTIMED_PLUGIN "build/release/untimed/kubectl-consul"
#endif

/* Nothing but text: no control character, be it of two bytes, nothing that turns the direction, no byte that is not
 * UTF-8.
 */
static void assert_printable(const char *what, const char *text, size_t length)
{
	_cleanup_strv_ struct strv lines = STRV_INIT;

	cr_assert_eq(strlen(text), length, "a NUL on %s", what);
	strv_split(&lines, text, '\n');
	for (size_t i = 0; i < lines.count; i++) {
		_cleanup_free_ char *visible = NULL;

		for (char *tab = lines.items[i]; (tab = strchr(tab, '\t')); tab++)
			*tab = ' ';
		visible = str_visible(lines.items[i], 0);
		cr_assert(str_equal(visible, lines.items[i]) || strlen(lines.items[i]) > STR_VISIBLE_MAX, "on %s: %.*s",
		          what, SHOWN, visible);
	}
}

/* Of standard error: no sanitizer, no assertion, no usage text. */
static void assert_sane(const struct run_result *result)
{
	static const char *const never[] = { "AddressSanitizer", "LeakSanitizer", "runtime error:", "Assertion" };

	for (size_t i = 0; i < ARRAY_SIZE(never); i++)
		cr_assert_not(strstr(result->error_output, never[i]), "%.*s", SHOWN, result->error_output);
	cr_assert_lt(result->exit_code, 131, "ended by signal %d", result->exit_code - 128);
}

void cli_assert_harmless(const struct run_result *result)
{
	assert_sane(result);
	assert_printable("standard output", result->output, result->output_length);
	assert_printable("standard error", result->error_output, result->error_length);
}

void cli_run(const char *kubeconfig, const char *const *words, struct run_result *ret_result)
{
	run_program(&(struct run_options){ .argv = words, .kubeconfig = kubeconfig }, ret_result);
	cli_assert_harmless(ret_result);
}

static void assert_no_complaints(struct cluster *cluster)
{
	_cleanup_free_ char *complaints = apiserver_complaints(cluster_api(cluster));

	cr_assert_str_empty(complaints, "%s", complaints);
}

void cli_run_on(struct cluster *cluster, const char *const *words, struct run_result *ret_result)
{
	_cleanup_free_ char *kubeconfig = cluster_kubeconfig(cluster);

	cli_run(kubeconfig, words, ret_result);
	assert_no_complaints(cluster);
}

struct running *cli_start_untimed(const struct apiserver *api, enum cli_waits waits, const struct run_options *options)
{
	_cleanup_strv_ struct strv environment = STRV_INIT;
	struct run_options untimed = *options;

	strv_addf(&environment, "APISERVER_PORT=%u", apiserver_port(api));
	if (waits == CLI_SKIPS_WAITS)
		strv_add(&environment, "IDLE_CLOCK_SKIPS=1");
	for (const char *const *variable = options->environment; variable && *variable; variable++)
		strv_add(&environment, *variable);
	untimed.program = UNTIMED_PLUGIN;
	untimed.environment = (const char *const *)environment.items;
	return run_start(&untimed);
}

void cli_run_untimed(const struct apiserver *api, const char *kubeconfig, enum cli_waits waits,
                     const char *const *words, struct run_result *ret_result)
{
	const struct run_options options = { .argv = words, .kubeconfig = kubeconfig };

	run_finish(cli_start_untimed(api, waits, &options), ret_result);
	cli_assert_harmless(ret_result);
}

char *cli_output_on(struct cluster *cluster, const char *const *words, int exit_code, const char *text)
{
	_cleanup_result_ struct run_result result = { 0 };

	cli_run_on(cluster, words, &result);
	cli_assert_exit(&result, exit_code);
	cli_assert_says(&result, text);
	return TAKE(result.output);
}

void cli_expect_on(struct cluster *cluster, const char *const *words, int exit_code, const char *text)
{
	free(cli_output_on(cluster, words, exit_code, text));
}

void cli_run_with(const struct cluster_options *options, const char *const *words, struct run_result *ret_result)
{
	struct cluster *cluster = cluster_start(options);

	cli_run_on(cluster, words, ret_result);
	cluster_stop(cluster);
}

struct running *cli_start(const struct cluster *cluster, const struct run_options *options)
{
	_cleanup_free_ char *kubeconfig = cluster_kubeconfig(cluster);
	struct run_options on_cluster = *options;

	on_cluster.kubeconfig = kubeconfig;
	return run_start(&on_cluster);
}

void cli_run_program(const struct cluster *cluster, const struct run_options *options, struct run_result *ret_result)
{
	run_finish(cli_start(cluster, options), ret_result);
}

void cli_reply(struct running *running, const char *keys)
{
	cr_assert(run_wait_output(running, CLI_PROMPT, 1, PATIENCE_LONG_MS), "%s", run_output(running));
	run_type(running, keys);
}

void cli_changes_end(struct cluster_changes *changes)
{
	cluster_stop(changes->cluster);
	cluster_changes_end(changes);
}

char *cli_write_bytes(const void *bytes, size_t length)
{
	char *path = xstrdup("/tmp/cli-file-XXXXXX");
	int fd = mkstemp(path);

	cr_assert_geq(fd, 0);
	cr_assert_eq(write(fd, bytes, length), (ssize_t)length);
	close(fd);
	return path;
}

/* Lines of text that do not begin with "hint:" or white space (further lines of a hint), or name where help is. */
static size_t count_error_lines(const char *text)
{
	size_t count = 0;

	while (*text) {
		size_t length = strcspn(text, "\n");

		count += length && !isspace((unsigned char)*text) && !str_starts_with(text, "hint:") &&
		         !str_starts_with(text, "See '") && !str_starts_with(text, "Did you mean");
		text += length;
		text += *text == '\n';
	}
	return count;
}

void cli_assert_error(const struct run_result *result, int exit_code, const char *text)
{
	cr_assert_eq(result->exit_code, exit_code, "exit code %d: %.*s%.*s", result->exit_code, SHOWN, result->output,
	             SHOWN, result->error_output);
	cr_assert_str_empty(result->output, "on standard output: %.*s", SHOWN, result->output);
	cr_assert(str_starts_with(result->error_output, text), "not \"%s\" but: %.*s", text, SHOWN,
	          result->error_output);
	cr_assert_eq(count_error_lines(result->error_output), 1, "more than one line: %.*s", SHOWN,
	             result->error_output);
	cr_assert(str_ends_with(result->error_output, "\n"));
}

void cli_assert_verdict(const struct run_result *result, const char *verdict, int exit_code)
{
	size_t length = strcspn(result->output, " \n");

	cr_assert(strlen(verdict) == length && strncmp(result->output, verdict, length) == 0, "not %s:\n%.*s%.*s",
	          verdict, SHOWN, result->output, SHOWN, result->error_output);
	cr_assert_eq(result->exit_code, exit_code, "exit code %d:\n%.*s%.*s", result->exit_code, SHOWN, result->output,
	             SHOWN, result->error_output);
}

void cli_assert_case(const struct run_result *result, const char *name, int exit_code, const char *const *texts,
                     size_t count)
{
	cr_assert_eq(result->exit_code, exit_code, "%s: %d\n%s%s", name, result->exit_code, result->output,
	             result->error_output);
	for (size_t i = 0; i < count && texts[i]; i++)
		cr_assert(strstr(result->output, texts[i]) || strstr(result->error_output, texts[i]),
		          "%s: no \"%s\" in\n%s%s", name, texts[i], result->output, result->error_output);
}

void cli_assert_rejected(const struct cli_rejection *rejections, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		_cleanup_result_ struct run_result result = { 0 };

		cli_run(NULL, rejections[i].words, &result);
		cli_assert_error(&result, 1, rejections[i].error);
	}
}

void cli_validate(const char *text, const char *kind, const char *const *schemas)
{
	_cleanup_strv_ struct strv words = STRV_INIT;
	_cleanup_result_ struct run_result verdict = { 0 };

	strv_add(&words, "tests/tools/validate");
	strv_add(&words, kind);
	for (; *schemas; schemas++)
		strv_add(&words, *schemas);
	run_program(&(struct run_options){ .program = "tests/tools/python",
	                                   .argv = (const char *const *)words.items,
	                                   .input = text },
	            &verdict);
	cr_assert_eq(verdict.exit_code, 0, "%.*s\n%.*s", SHOWN, verdict.error_output, SHOWN, text);
}

/* Text with each run of white space as one space: screens wrap their lines. */
static char *unwrapped(const char *text)
{
	char *copy = xstrdup(text), *out = copy;

	for (const char *in = copy; *in; in++) {
		bool space =
		    isspace((unsigned char)*in) || str_starts_with(in, "\\\n") || str_starts_with(in, "\\\r\n");

		if (!space)
			*out++ = *in;
		else if (out > copy && out[-1] != ' ')
			*out++ = ' ';
	}
	*out = '\0';
	return copy;
}

bool cli_says(const struct run_result *result, const char *text)
{
	_cleanup_free_ char *output = unwrapped(result->output);
	_cleanup_free_ char *errors = unwrapped(result->error_output);

	return strstr(output, text) || strstr(errors, text);
}

bool cli_was_too_early(struct cli_timeout *timeout, struct run_result *result, const char *text)
{
	int64_t ms = strtoll(timeout->text, NULL, 10);

	if (cli_says(result, text))
		return false;
	cr_assert_lt(ms, PATIENCE_LONG_MS, "\"%s\" is not said:\n%.*s%.*s", text, SHOWN, result->output, SHOWN,
	             result->error_output);
	snprintf(timeout->text, sizeof(timeout->text), "%lldms", (long long)patience_more(ms));
	run_result_release(result);
	return true;
}
