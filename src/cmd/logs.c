/* Implements `kubectl consul logs`, which merges the logs of all servers into one stream, sorted by time. */
#include <inttypes.h>
#include <stdlib.h>

#include "cmd/cmd.h"
#include "cmd/common/connect.h"
#include "consul/model/logs/merged_log.h"
#include "consul/model/logs/log_lines.h"
#include "consul/model/logs/log_patterns.h"
#include "kube/rest/batch.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/mem.h"
#include "util/str.h"

#define TIMEOUT_MS  ((int64_t)30 * 1000)
#define INTERVAL_MS ((int64_t)1000)
/* With --follow, the command checks for new servers every ROUNDS_PER_OBSERVATION polls. */
#define ROUNDS_PER_OBSERVATION 10
#define TAIL                   20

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

/* Describes one server whose log is read. */
struct source {
	char *pod;
	char *container;
	int64_t started_at;
	struct merged_line last; /* The last line that was shown or skipped. Its text is NULL if there is none. */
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
	struct consul_cluster *cluster;
	struct source *sources;
	size_t source_count;
	int64_t begun_s;   /* The start time of the command, by the API server's clock. */
	bool is_following; /* Whether the first poll has finished. */
	struct repeated *errors;
	size_t error_count;
	struct strv causes; /* The causes that have already been printed. */
};

/* --------------------------------------------------------------------------------------------- servers */

static struct source *find_source(struct logs *logs, const char *pod)
{
	for (size_t i = 0; i < logs->source_count; i++)
		if (str_equal(logs->sources[i].pod, pod))
			return &logs->sources[i];
	return NULL;
}

static void add_sources(struct logs *logs, const struct cluster_state *state)
{
	const struct strv *pods = &logs->context->words->operands;

	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		struct source *source = find_source(logs, server->name);

		if (!server->container || (pods->count > 0 && !strv_contains(pods, server->name)))
			continue;
		if (!source) {
			source = ARRAY_PUSH(logs->sources, logs->source_count);
			source->pod = xstrdup(server->name);
			source->container = xstrdup(server->container->name);
		}
		source->started_at = server->container->started_at;
	}
}

static int check_pods(const struct strv *pods, const struct cluster_state *state, struct err *err)
{
	ARRAY_FOR_EACH (pod, pods->items, pods->count)
		if (!cluster_state_server_by_name(state, *pod)) {
			err_set(err, ERR_NOT_FOUND, "no server is named %s", *pod);
			return server_hint_names(state, err);
		}
	return 0;
}

static int find_servers(struct logs *logs, bool first, struct err *err)
{
	const struct cmd_context *context = logs->context;
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;

	if (cluster_observe(logs->cluster, OBSERVE_ANY_WORKLOAD, global_timeout_ms(context->global, TIMEOUT_MS), &state,
	                    err) < 0)
		return -1;
	if (first) {
		connect_notify_found(context, &state);
		logs->begun_s = state.taken_at;
		if (check_pods(&context->words->operands, &state, err) < 0)
			return -1;
	}
	add_sources(logs, &state);
	if (logs->source_count == 0)
		return err_set(err, ERR_NOT_FOUND, "cannot read logs: %s in namespace %s has no server containers",
		               state.set.name, state.namespace_name);
	return 0;
}

/* -------------------------------------------------------------------------------------------- reading */

/*
 * Returns true during the first poll with --tail 0. That poll reads each server's last line without showing it, so that
 * later polls can tell which lines are new.
 */
static bool is_skipping(const struct logs *logs)
{
	return !logs->is_following && logs->options->tail == 0 && option_was_given(logs->context->words, "tail");
}

static char *log_path(const struct logs *logs, const struct source *source)
{
	const struct logs_options *options = logs->options;
	bool tail_given = option_was_given(logs->context->words, "tail");
	bool all = options->since_ms > 0 || options->errors || options->previous;
	struct kube_log_query query = { .container = source->container,
		                        .previous = options->previous,
		                        .timestamps = true };

	if (logs->is_following) {
		/*
		 * sinceTime has a resolution of one second, so lines that were already shown are returned again.
		 * take_log filters them out.
		 */
		query.since_time = source->last.text ? source->last.second : logs->begun_s;
	} else {
		query.since_s = (options->since_ms + 999) / 1000;
		if (is_skipping(logs))
			query.tail_lines = 1;
		else if (tail_given || !all)
			query.tail_lines = tail_given ? options->tail : TAIL;
	}
	return kube_log_path(logs->cluster->namespace_name, source->pod, &query);
}

/*
 * Adds the new lines of one server to `lines`. A failed request does not stop the command, so the logs of the other
 * servers are still shown. The error is printed only if no line of this server has been read yet.
 */
static void take_log(struct logs *logs, size_t index, const struct kube_call *call, struct merged_log *lines)
{
	struct source *source = &logs->sources[index];
	const struct merged_line *after = source->last.text ? &source->last : NULL;
	const char *text = cJSON_IsString(call->json) ? call->json->valuestring : "";
	_cleanup_free_ char *unfolded = NULL;

	if (err_is_set(&call->err)) {
		_cleanup_free_ char *message = term_text(&logs->context->messages_term, call->err.message);

		if (!after)
			fprintf(logs->context->messages, "%s: %s\n", source->pod, message);
		return;
	}
	unfolded = logs->options->errors ? log_unfold(text) : NULL;
	merged_log_add(lines, unfolded ? unfolded : text, index, after);
}

/*
 * Returns true if the command should give up because no server's log has been readable. With --follow, the next poll
 * may succeed, so the function returns true only if permission was denied for every log.
 */
static bool is_hopeless(const struct logs *logs, struct kube_call *const *calls)
{
	for (size_t i = 0; i < logs->source_count; i++)
		if (!err_is_set(&calls[i]->err) || logs->sources[i].last.text ||
		    (logs->options->follow && calls[i]->err.kind != ERR_FORBIDDEN))
			return false;
	return true;
}

static int read_logs(struct logs *logs, struct merged_log *lines, struct err *err)
{
	int64_t deadline_ms = cmd_deadline_ms(logs->context, TIMEOUT_MS);
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(logs->cluster->client, deadline_ms);

	for (size_t i = 0; i < logs->source_count; i++)
		kube_batch_add(&batch, log_path(logs, &logs->sources[i]), (struct kube_call){ .wants_text = true });
	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	if (is_hopeless(logs, batch.calls))
		return err_move(err, &batch.calls[0]->err);
	for (size_t i = 0; i < logs->source_count; i++)
		take_log(logs, i, batch.calls[i], lines);
	merged_log_sort(lines);
	return 0;
}

/* -------------------------------------------------------------------------------------------- showing */

static void print_line(const struct logs *logs, const struct merged_line *line)
{
	static const enum term_style styles[] = { TERM_GREEN, TERM_YELLOW, TERM_BLUE, TERM_MAGENTA, TERM_CYAN };
	const struct term *term = &logs->context->output_term;
	_cleanup_free_ char *text = term_text(term, line->text);

	fprintf(logs->context->output, "%s%s%s %s\n", term_style(term, styles[line->server % ARRAY_SIZE(styles)]),
	        logs->sources[line->server].pod, term_reset(term), text);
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
	ARRAY_FOR_EACH (source, logs->sources, logs->source_count)
		if (pattern->follows_return && last_s >= source->started_at &&
		    last_s <= source->started_at + LOG_RETURN_S)
			return;
	strv_add(&logs->causes, cause);
	fprintf(logs->context->output, "%s %s: %s\n", logs->sources[line->server].pod,
	        pattern->is_guess ? "guess" : "cause", cause);
}

static void count_error(struct logs *logs, const struct merged_line *line)
{
	_cleanup_free_ char *words = log_line_words(line->text), *pattern = words ? log_words_pattern(words) : NULL;

	for (size_t i = 0; pattern && i < logs->error_count; i++) {
		struct repeated *error = &logs->errors[i];

		if (!str_equal(error->pattern, pattern))
			continue;
		strv_add_once(&error->pods, logs->sources[line->server].pod);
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

static void show(struct logs *logs, const struct merged_log *lines)
{
	const bool skips = is_skipping(logs);
	const size_t shown = logs->error_count;

	for (size_t i = 0; i < lines->count; i++) {
		struct merged_line *last = &logs->sources[lines->items[i].server].last;

		if (!skips && logs->options->errors)
			count_error(logs, &lines->items[i]);
		else if (!skips)
			print_line(logs, &lines->items[i]);
		free(last->text);
		*last = merged_line_copy(&lines->items[i]);
	}
	show_errors(logs, shown, false);
	fflush(logs->context->output);
}

/* ------------------------------------------------------------------------------------------------ running */

static int run(struct logs *logs, struct err *err)
{
	if (connect_open(logs->context, &logs->cluster, err) < 0 || find_servers(logs, true, err) < 0)
		return -1;
	for (int64_t round = 1;; round++) {
		_cleanup_(merged_log_release) struct merged_log lines = MERGED_LOG_INIT;

		if (read_logs(logs, &lines, err) < 0)
			return -1;
		show(logs, &lines);
		if (!logs->options->follow || ferror(logs->context->output))
			return 0;
		logs->is_following = true;
		if (cluster_sleep(logs->cluster, INTERVAL_MS, err) < 0)
			return -1;
		if (round % ROUNDS_PER_OBSERVATION == 0 && find_servers(logs, false, err) < 0 &&
		    err->kind == ERR_INTERRUPTED)
			return -1;
		err_release(err);
	}
}

static void release(struct logs *logs)
{
	for (size_t i = 0; i < logs->source_count; i++) {
		free(logs->sources[i].pod);
		free(logs->sources[i].container);
		free(logs->sources[i].last.text);
	}
	strv_release(&logs->causes);
	free(logs->sources);
	for (size_t i = 0; i < logs->error_count; i++) {
		free(logs->errors[i].pattern);
		free(logs->errors[i].first.text);
		strv_release(&logs->errors[i].pods);
	}
	free(logs->errors);
}

static int run_logs(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	struct logs logs = { .context = context, .options = context->options };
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
