/* Implements `kubectl consul logs`, which merges the logs of all servers into one stream, sorted by time. */
#include <inttypes.h>
#include <stdlib.h>

#include "cmd/cmd.h"
#include "cmd/common/connect.h"
#include "cmd/common/live_progress.h"
#include "consul/model/logs/log_lines.h"
#include "consul/model/logs/log_patterns.h"
#include "consul/run/log_tail.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/mem.h"
#include "util/str.h"

#define TAIL 20

struct logs_options {
	bool follow;
	int64_t since_ms;
	int64_t tail;
	bool errors;
	bool previous;
};

static const struct option logs_option_table[] = {
	OPTION(struct logs_options, follow, OPTION_FLAG, "follow", .letter = 'f',
	       .help = "Stream new log lines until you press Ctrl-C."),
	OPTION(struct logs_options, since_ms, OPTION_DURATION, "since",
	       .help = "Only print lines newer than a relative duration like 5s, 2m, or 3h."),
	OPTION(struct logs_options, tail, OPTION_INT, "tail", .shown_default = "20", .min = 0, .max = 1000000,
	       .value_name = "N",
	       .help = "Number of recent lines to print for each server. Defaults to 20, unless you pass --since, "
	               "--errors or --previous."),
	OPTION(struct logs_options, errors, OPTION_FLAG, "errors",
	       .help = "Only print warnings and errors. Each message is printed once, with its count and the servers "
	               "that logged it."),
	OPTION(struct logs_options, previous, OPTION_FLAG, "previous", .letter = 'p',
	       .help = "Print the logs of the previous instance of each server's container."),
	{ 0 },
};

/* Groups the lines of all servers that match the same pattern, for --errors. */
struct repeated {
	char *pattern;
	struct merged_line first;
	struct strv pods; /* The pods that logged the message again. */
	int64_t count;    /* The number of repetitions that have not been reported yet. */
	int64_t last_s;
};

struct logs {
	const struct cmd_context *context;
	const struct logs_options *options;
	struct progress progress;
	struct log_tail tail;
	struct repeated *errors;
	size_t error_count;
	struct strv causes; /* The causes that have already been printed. */
};

/* -------------------------------------------------------------------------------------------- showing */

static void print_line(const struct logs *logs, const struct merged_line *line)
{
	static const enum term_style styles[] = { TERM_GREEN, TERM_YELLOW, TERM_BLUE, TERM_MAGENTA, TERM_CYAN };
	const struct term *term = &logs->context->output_term;
	_cleanup_free_ char *text = term_text(term, line->text);

	fprintf(logs->context->output, "%s%s%s %s\n", term_style(term, styles[line->server % ARRAY_SIZE(styles)]),
	        logs->tail.sources[line->server].pod, term_reset(term), text);
}

static void notify_repeats(const struct logs *logs, struct repeated *error)
{
	_cleanup_free_ char *pods = list_names(&error->pods), *last = clock_format_rfc3339(error->last_s);

	if (error->count > 0)
		cmd_print(logs->context, "%s logged this %" PRId64 " more time%s, most recently at %s", pods,
		          error->count, PLURAL(error->count), last);
	error->count = 0;
	strv_release(&error->pods);
}

/* Prints the known cause of a log line. Each cause is printed only once, after the first line that matches it. */
static void notify_cause(struct logs *logs, const struct merged_line *line, int64_t last_s)
{
	const struct log_pattern *pattern = log_pattern_of(line->text);
	const char *cause = pattern && !pattern->cause ? startup_error_text(pattern->startup_error)
	                    : pattern                  ? pattern->cause
	                                               : NULL;

	if (!cause || strv_contains(&logs->causes, cause))
		return;
	ARRAY_FOR_EACH (source, logs->tail.sources, logs->tail.source_count)
		if (pattern->follows_return && last_s >= source->started_at &&
		    last_s <= source->started_at + LOG_RETURN_S)
			return;
	strv_add(&logs->causes, cause);
	fprintf(logs->context->output, "%s %s: %s\n", logs->tail.sources[line->server].pod,
	        pattern->is_guess ? "guess" : "cause", cause);
}

static void count_error(struct logs *logs, const struct merged_line *line)
{
	_cleanup_free_ char *words = log_line_words(line->text), *pattern = words ? log_words_pattern(words) : NULL;

	for (size_t i = 0; pattern && i < logs->error_count; i++) {
		struct repeated *error = &logs->errors[i];

		if (!str_equal(error->pattern, pattern))
			continue;
		strv_add_once(&error->pods, logs->tail.sources[line->server].pod);
		strv_sort(&error->pods);
		error->count++;
		error->last_s = line->second;
		return;
	}
	if (pattern)
		*ARRAY_PUSH(logs->errors, logs->error_count) = (struct repeated){ .pattern = TAKE(pattern),
			                                                          .first = merged_line_copy(line),
			                                                          .last_s = line->second };
}

/*
 * Prints the errors, starting at index `first`. If only_repeated is true, prints only the errors that occurred again
 * after they were shown.
 */
static void show_errors(struct logs *logs, size_t first, bool only_repeated)
{
	for (size_t i = first; i < logs->error_count; i++) {
		if (only_repeated && logs->errors[i].count == 0)
			continue;
		print_line(logs, &logs->errors[i].first);
		notify_repeats(logs, &logs->errors[i]);
		notify_cause(logs, &logs->errors[i].first, logs->errors[i].last_s);
	}
}

/* An error is printed only if no line of that server has been read yet. */
static void notify_unread(const struct logs *logs)
{
	ARRAY_FOR_EACH (source, logs->tail.sources, logs->tail.source_count) {
		_cleanup_free_ char *message = NULL;

		if (!err_is_set(&source->err) || source->last.text)
			continue;
		message = term_text(&logs->context->messages_term, source->err.message);
		fprintf(logs->context->messages, "%s: %s\n", source->pod, message);
	}
}

static void show(struct logs *logs, const struct merged_log *lines)
{
	const size_t shown = logs->error_count;

	notify_unread(logs);
	ARRAY_FOR_EACH (line, lines->items, lines->count) {
		if (logs->options->errors)
			count_error(logs, line);
		else
			print_line(logs, line);
	}
	show_errors(logs, shown, false);
	fflush(logs->context->output);
}

/* ------------------------------------------------------------------------------------------------ running */

static struct log_tail tail_of(const struct cmd_context *context)
{
	const struct logs_options *options = context->options;
	struct log_tail tail = { .pods = &context->words->operands,
		                 .since_ms = options->since_ms,
		                 .is_previous = options->previous,
		                 .unfolds = options->errors,
		                 .follows = options->follow };

	if (option_was_given(context->words, "tail")) {
		tail.line_count = options->tail;
		tail.skips_past = options->tail == 0;
	} else if (options->since_ms <= 0 && !options->errors && !options->previous) {
		tail.line_count = TAIL;
	}
	return tail;
}

static int run(struct logs *logs, struct err *err)
{
	if (connect_open(logs->context, &logs->tail.cluster, err) < 0)
		return -1;
	logs->progress = plain_progress(logs->context, logs->tail.cluster);
	logs->tail.progress = &logs->progress;
	do {
		_cleanup_(merged_log_release) struct merged_log lines = MERGED_LOG_INIT;

		if (log_tail_read(&logs->tail, &lines, err) < 0)
			return -1;
		show(logs, &lines);
	} while (logs->options->follow && !ferror(logs->context->output));
	return 0;
}

static void release(struct logs *logs)
{
	log_tail_release(&logs->tail);
	strv_release(&logs->causes);
	for (size_t i = 0; i < logs->error_count; i++) {
		free(logs->errors[i].pattern);
		free(logs->errors[i].first.text);
		strv_release(&logs->errors[i].pods);
	}
	free(logs->errors);
}

static int run_logs(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	struct logs logs = { .context = context, .options = context->options, .tail = tail_of(context) };
	int status;

	if (logs.options->follow && logs.options->previous)
		return err_set(err, ERR_USAGE, "--follow and --previous cannot be combined");
	status = run(&logs, err);
	show_errors(&logs, 0, true);
	/* Ctrl-C is the normal way to stop --follow, so no error is printed. */
	if (logs.options->follow && err->kind == ERR_INTERRUPTED) {
		*ret_exit_code = err_exit_code(err);
		err_release(err);
		status = 0;
	}
	release(&logs);
	return status;
}

const struct command cmd_logs = {
	.name = "logs",
	.is_diagnostic = true,
	.group = "Access, Debugging and Backup Commands",
	.summary = "Print the logs of all servers in one stream",
	.operands = "[POD...]",
	.operands_max = OBSERVE_SERVERS_MAX,
	.operand = COMPLETE_SERVER,
	.also = "log tail monitor stern",
	.options = logs_option_table,
	.options_size = sizeof(struct logs_options),
	.run = run_logs,
};
