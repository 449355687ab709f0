#include "consul/run/log_tail.h"

#include <stdlib.h>

#include "consul/model/logs/log_lines.h"
#include "consul/observe/store.h"
#include "consul/run/server_choice.h"
#include "util/mem.h"

#define TIMEOUT_MS  ((int64_t)30 * 1000)
#define INTERVAL_MS ((int64_t)1000)
/* With --follow, the command checks for new servers every ROUNDS_PER_OBSERVATION polls. */
#define ROUNDS_PER_OBSERVATION 10

static struct log_source *find_source(struct log_tail *tail, const char *pod)
{
	for (size_t i = 0; i < tail->source_count; i++)
		if (str_equal(tail->sources[i].pod, pod))
			return &tail->sources[i];
	return NULL;
}

static void add_sources(struct log_tail *tail, const struct cluster_state *state)
{
	const struct strv *pods = tail->pods;

	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		struct log_source *source = find_source(tail, server->name);

		if (!server->container || (pods->count > 0 && !strv_contains(pods, server->name)))
			continue;
		if (!source) {
			source = ARRAY_PUSH(tail->sources, tail->source_count);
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

static int find_servers(struct log_tail *tail, bool first, struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;

	if (cluster_observe(tail->cluster, OBSERVE_ANY_WORKLOAD, cluster_timeout_ms(tail->cluster, TIMEOUT_MS), &state,
	                    err) < 0)
		return -1;
	if (first) {
		progress_found(tail->progress, &state);
		tail->begun_s = state.taken_at;
		if (check_pods(tail->pods, &state, err) < 0)
			return -1;
	}
	add_sources(tail, &state);
	if (tail->source_count == 0)
		return err_set(err, ERR_NOT_FOUND, "cannot read logs: %s in namespace %s has no server containers",
		               state.set.name, state.namespace_name);
	return 0;
}

static const struct store_entry *request_log(struct store *store, const struct log_tail *tail,
                                             const struct log_source *source)
{
	struct kube_log_query query = { .container = source->container,
		                        .previous = tail->is_previous,
		                        .timestamps = true };

	if (tail->reads > 0) {
		/* sinceTime has a resolution of one second, so known lines are returned again. take_log drops them. */
		query.since_time = source->last.text ? source->last.second : tail->begun_s;
	} else {
		query.since_s = (tail->since_ms + 999) / 1000;
		query.tail_lines = tail->skips_past ? 1 : tail->line_count;
	}
	return store_log(store, tail->cluster->namespace_name, source->pod, &query);
}

/* Adds the new lines of one server to `lines`. */
static void take_log(struct log_tail *tail, size_t index, const struct store_entry *entry, struct merged_log *lines)
{
	struct log_source *source = &tail->sources[index];
	const char *text = store_peek_text(entry);
	_cleanup_free_ char *unfolded = NULL;

	err_release(&source->err);
	err_copy(&source->err, store_error(entry));
	if (!text)
		return;
	unfolded = tail->unfolds ? log_unfold(text) : NULL;
	merged_log_add(lines, unfolded ? unfolded : text, index, source->last.text ? &source->last : NULL);
}

/*
 * Returns true if the command should give up because no server's log has been readable. With --follow, the next poll
 * may succeed, so the function returns true only if permission was denied for every log.
 */
static bool is_hopeless(const struct log_tail *tail, const struct store_entry *const *entries)
{
	for (size_t i = 0; i < tail->source_count; i++) {
		const struct err *failure = store_error(entries[i]);

		if (!err_is_set(failure) || tail->sources[i].last.text)
			return false;
		if (tail->follows && failure->kind != ERR_FORBIDDEN)
			return false;
	}
	return true;
}

static void remember_last_lines(struct log_tail *tail, const struct merged_log *lines)
{
	ARRAY_FOR_EACH (line, lines->items, lines->count) {
		struct merged_line *last = &tail->sources[line->server].last;

		free(last->text);
		*last = merged_line_copy(line);
	}
}

static int read_logs(struct log_tail *tail, struct merged_log *lines, struct err *err)
{
	_cleanup_store_ struct store *store =
	    store_new(tail->cluster->client, cluster_timeout_end(tail->cluster, TIMEOUT_MS));
	_cleanup_free_ const struct store_entry **entries = xcalloc(tail->source_count, sizeof(*entries));

	for (size_t i = 0; i < tail->source_count; i++)
		entries[i] = request_log(store, tail, &tail->sources[i]);
	if (store_wait(store, err) < 0)
		return -1;
	if (is_hopeless(tail, entries)) {
		err_copy(err, store_error(entries[0]));
		return -1;
	}
	for (size_t i = 0; i < tail->source_count; i++)
		take_log(tail, i, entries[i], lines);
	merged_log_sort(lines);
	remember_last_lines(tail, lines);
	return 0;
}

/* The known servers are still followed if the search for new servers fails. */
static int await_next_read(struct log_tail *tail, struct err *err)
{
	if (cluster_sleep(tail->cluster, INTERVAL_MS, err) < 0)
		return -1;
	if (tail->reads % ROUNDS_PER_OBSERVATION != 0 || find_servers(tail, false, err) == 0)
		return 0;
	if (err->kind == ERR_INTERRUPTED)
		return -1;
	err_release(err);
	return 0;
}

int log_tail_read(struct log_tail *tail, struct merged_log *ret_lines, struct err *err)
{
	const bool is_first = tail->reads == 0;
	_cleanup_(merged_log_release) struct merged_log skipped = MERGED_LOG_INIT;

	if (is_first && find_servers(tail, true, err) < 0)
		return -1;
	if (!is_first && await_next_read(tail, err) < 0)
		return -1;
	/* Each server's last line is read even if it is skipped, so that later reads can tell which lines are new. */
	if (read_logs(tail, is_first && tail->skips_past ? &skipped : ret_lines, err) < 0)
		return -1;
	tail->reads++;
	return 0;
}

void log_tail_release(struct log_tail *tail)
{
	ARRAY_FOR_EACH (source, tail->sources, tail->source_count) {
		free(source->pod);
		free(source->container);
		free(source->last.text);
		err_release(&source->err);
	}
	free(tail->sources);
}
