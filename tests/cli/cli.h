/*
 * cli.h - what the tests of the real program share: one run against a scripted cluster, and what every run must keep
 * to.
 *
 * Whatever happens, the program ends by itself, prints nothing a terminal would obey, and an error is one line on
 * standard error (with a hint below it where there is one): cli_run asserts that.
 */
#ifndef CLI_CLI_H
#define CLI_CLI_H

#include <string.h>

#include <criterion/criterion.h>

#include "support/cluster.h"
#include "support/cluster_changes.h"
#include "support/patience.h"
#include "support/run.h"
#include "util/mem.h"

/* Each attribute releases its variable at the end of the scope. _cleanup_changes_ also stops the changes' cluster. */
DEFINE_POINTER_CLEANUP(struct cluster *, cluster_stop)
void cli_changes_end(struct cluster_changes *changes);
#define _cleanup_cluster_ _cleanup_(cluster_stop_pointer)
#define _cleanup_changes_ _cleanup_(cli_changes_end)
#define _cleanup_result_  _cleanup_(run_result_release)

/* The command lines, metrics and JSON schemas of the commit that counts as released. */
#define CLI_RELEASED "tests/cli/fixtures/9f5d326d/"

/* Runs the program with words against what kubeconfig (text, NULL: none) leads to. */
void cli_run(const char *kubeconfig, const char *const *words, struct run_result *ret_result);

/* The same against a scripted cluster; the API server must have found nothing to complain about. */
void cli_run_on(struct cluster *cluster, const char *const *words, struct run_result *ret_result);

/*
 * Like cli_run, but computing takes no time on the plugin's clock: see tests/tools/idle_clock.h. Use it for recordings,
 * whose requests must not depend on the machine's speed, and for timeouts. For large responses, pass --timeout instead.
 */
enum cli_waits { CLI_WAITS, CLI_SKIPS_WAITS };
void cli_run_untimed(const struct apiserver *api, const char *kubeconfig, enum cli_waits waits, const char *const *words,
                     struct run_result *ret_result);

/* Like run_start, with the same plugin. It replaces the program of `options`, and extends its environment. */
struct running *cli_start_untimed(const struct apiserver *api, enum cli_waits waits, const struct run_options *options);

/* Like cli_run_on, and asserts the exit code and a text. cli_output_on returns standard output as a new string. */
char *cli_output_on(struct cluster *cluster, const char *const *words, int exit_code, const char *text);
void cli_expect_on(struct cluster *cluster, const char *const *words, int exit_code, const char *text);

/* Starts a cluster, runs, stops it. */
void cli_run_with(const struct cluster_options *options, const char *const *words, struct run_result *ret_result);

/* Like run_start and run_program, with the cluster's kubeconfig. They assert nothing. */
struct running *cli_start(const struct cluster *cluster, const struct run_options *options);
void cli_run_program(const struct cluster *cluster, const struct run_options *options, struct run_result *ret_result);

/* Waits for the first confirmation prompt on the terminal, and types keys. */
#define CLI_PROMPT "Do you want to continue? (y/N): "
void cli_reply(struct running *running, const char *keys);

/* Each writes a temporary file, which the caller must remove, and returns its path as a new string. */
char *cli_write_bytes(const void *bytes, size_t length);
#define cli_write_text(text) cli_write_bytes(text, strlen(text))

#define cli_assert_exit(result, code)                                                                                  \
	cr_assert_eq((result)->exit_code, code, "exit code %d:\n%s%s", (result)->exit_code, (result)->output,          \
	             (result)->error_output)

/* Asserts that text contains part exactly. cli_assert_says ignores how lines are wrapped. */
#define cli_assert_contains(text, part) cr_assert(strstr(text, part), "no \"%s\" in:\n%s", part, text)

/*
 * Checks the result of one case of a table: its exit code, and that either output contains each text exactly. The texts
 * end after count, or at the first NULL.
 */
void cli_assert_case(const struct run_result *result, const char *name, int exit_code, const char *const *texts,
                     size_t count);

/* A command line that the plugin rejects without a kubeconfig, and the start of its error line. */
struct cli_rejection {
	const char *words[7];
	const char *error;
};

void cli_assert_rejected(const struct cli_rejection *rejections, size_t count);

/* What cli_run asserts, of a program that was run in another way (no terminal). */
void cli_assert_harmless(const struct run_result *result);

/* Exit code 1 (or the one given), nothing on standard output, and the error line begins with text. */
void cli_assert_error(const struct run_result *result, int exit_code, const char *text);

/* The first word of standard output. */
void cli_assert_verdict(const struct run_result *result, const char *verdict, int exit_code);

/* Asserts that text passes tests/tools/validate with these arguments. Python starts slowly, so join documents if you can. */
void cli_validate(const char *text, const char *kind, const char *const *schemas);
#define cli_assert_valid(result, kind, ...) cli_validate((result)->output, kind, RUN_ARGV(__VA_ARGS__))

/*
 * A value for --timeout, where what is tested comes when time is up, but something else has to happen before. A slow
 * machine does not get as far as that: then it is tried again with more time.
 *
 *     struct cli_timeout timeout = { "1000ms" };
 *
 *     do
 *             cli_run_with(&options, RUN_ARGV("health", "--timeout", timeout.text), &result);
 *     while (cli_was_too_early(&timeout, &result, "1 of 3 servers does not answer"));
 */
struct cli_timeout {
	char text[24]; /* in milliseconds */
};

/* The result does not say text: it is released, and timeout has more now. */
bool cli_was_too_early(struct cli_timeout *timeout, struct run_result *result, const char *text);

/* The result has text on either of both, however its lines are wrapped. */
bool cli_says(const struct run_result *result, const char *text);
#define cli_assert_says(result, text)                                                                                  \
	cr_assert(cli_says(result, text), "\"%s\" is not said:\n%s%s", text, (result)->output, (result)->error_output)

#endif
