#include "cmd/screen/failover.h"

#include <inttypes.h>
#include <stdlib.h>

#include "cmd/screen/change.h"
#include "util/format.h"
#include "util/mem.h"
#include "util/str.h"
#include "util/table.h"

/* These are the short event names for tables. */
static const char *const events[DRILL_MARKS] = {
	[DRILL_DOWN] = "down",
	[DRILL_LEADER_LOST] = "leader lost",
	[DRILL_NEW_LEADER] = "new leader",
	[DRILL_RESTARTED] = "running again",
	[DRILL_ALIVE] = "seen alive by all",
	[DRILL_VOTER] = "voter on all servers",
	[DRILL_VERDICT] = "ready, verdict as before",
};

static char *seconds(int64_t milliseconds)
{
	return xasprintf("%.1f s", (double)milliseconds / 1000);
}

/* -------------------------------------------------------------------------------------------------- before */

void failover_screen_plan(const struct cluster_state *state, const char *pod, bool named, int64_t rounds,
                          const struct term *term, struct buf *out)
{
	_cleanup_(assessment_release) struct assessment assessment = ASSESSMENT_INIT;
	const struct quorum *quorum = &assessment.quorum;
	_cleanup_buf_ struct buf text = BUF_TEXT;
	bool leads;

	assess(state, &assessment);
	leads = assessment.leader && str_equal(assessment.leader->name, pod);
	change_screen_head(state, &assessment, term, out);
	buf_addf(&text,
	         "%s, %s, will crash: its process will be killed, and Kubernetes will restart it. Until then, %" PRId64
	         " of %" PRId64 " voters remain, and the quorum is %" PRId64,
	         pod, leads ? "the leader" : "a follower", quorum->live_voters - 1, quorum->voters, quorum->quorum);
	if (leads)
		buf_adds(&text, "; writes will fail until they elect a new leader.");
	else
		buf_addf(&text, "; %s remains the leader.",
		         assessment.leader_name ? assessment.leader_name : "the leader");
	if (rounds > 1)
		buf_addf(&text, " Each of the %" PRId64 " rounds waits until the cluster is healthy, then crashes %s.",
		         rounds, named ? pod : "the current leader");
	change_screen_line(out, term, buf_text(&text), "    ");
}

/* --------------------------------------------------------------------------------------------------- during */

char *failover_screen_crashed(const struct drill *drill, int64_t number)
{
	_cleanup_free_ char *round = number > 0 ? xasprintf("round %" PRId64 ": ", number) : xstrdup("");
	_cleanup_free_ char *line =
	    xasprintf("%s%s (%s) %s", round, drill->victim, drill->led ? "the leader" : "a follower",
	              drill->in_doubt ? "may have crashed: the response to the crash request was lost" : "has crashed");

	return str_visible(line, 0);
}

char *failover_screen_mark(const struct drill *drill, enum drill_mark_kind kind)
{
	_cleanup_free_ char *text = drill_mark_text(drill, kind);
	_cleanup_free_ char *visible = str_visible(text, 0);

	return xasprintf("+%5.1f s  %s", (double)drill->marks[kind].at_ms / 1000, visible);
}

void failover_screen_now(const struct drill *drill, const struct term *term, struct buf *out)
{
	_cleanup_free_ char *passed = seconds(drill->since_ms), *list = NULL;
	_cleanup_strv_ struct strv missing = STRV_INIT;

	for (size_t i = 0; i < DRILL_MARKS; i++)
		if (drill->marks[i].expected && !drill->marks[i].happened)
			strv_add(&missing, events[i]);
	list = strv_join(&missing, "; ", "; ");
	change_screen_linef(out, term, "%s since the crash; waiting for: %s", passed, list);
}

/* ---------------------------------------------------------------------------------------------------- after */

/* This struct holds the times of one event across several rounds. */
struct spread {
	int64_t *times;
	size_t count;
};

static int compare_times(const void *a, const void *b)
{
	int64_t left = *(const int64_t *)a, right = *(const int64_t *)b;

	return (left > right) - (left < right);
}

static int64_t median(const struct spread *spread)
{
	size_t middle = spread->count / 2;

	if (spread->count % 2 == 1)
		return spread->times[middle];
	return (spread->times[middle - 1] + spread->times[middle]) / 2;
}

static const struct table_column time_columns[] = { { .title = "EVENT" }, { .title = "AFTER" } };
static const struct table_column spread_columns[] = {
	{ .title = "EVENT" }, { .title = "ROUNDS" }, { .title = "MIN" }, { .title = "MEDIAN" }, { .title = "MAX" },
};

static void add_spread(struct table *table, const char *event, struct spread *spread)
{
	if (spread->count == 0)
		return;
	qsort(spread->times, spread->count, sizeof(*spread->times), compare_times);
	table_add(table, event);
	table_addf(table, "%zu", spread->count);
	table_addf(table, "%.1f s", (double)spread->times[0] / 1000);
	table_addf(table, "%.1f s", (double)median(spread) / 1000);
	table_addf(table, "%.1f s", (double)spread->times[spread->count - 1] / 1000);
}

static void add_spreads(struct table *table, const struct drill_round *rounds, size_t count)
{
	struct spread spread = { .times = xcalloc(count, sizeof(*spread.times)) };

	for (size_t kind = 0; kind < DRILL_MARKS; kind++) {
		spread.count = 0;
		for (size_t i = 0; i < count; i++)
			if (rounds[i].drill.marks[kind].happened)
				spread.times[spread.count++] = rounds[i].drill.marks[kind].at_ms;
		add_spread(table, events[kind], &spread);
	}
	for (int reads = 0; reads < 2; reads++) {
		spread.count = 0;
		for (size_t i = 0; i < count; i++)
			if (rounds[i].probed)
				spread.times[spread.count++] = reads ? rounds[i].probe.reads.longest_gap_ms
				                                     : rounds[i].probe.writes.longest_gap_ms;
		add_spread(table, reads ? "no read for" : "no write for", &spread);
	}
	free(spread.times);
}

/*
 * Adds the event times of a single round. A "<" marks an upper bound: the event was not observed directly, but was
 * inferred from a later observation.
 */
static void add_times(struct table *table, const struct drill *drill)
{
	for (size_t i = 0; i < DRILL_MARKS; i++) {
		const struct drill_mark *mark = &drill->marks[i];

		if (!mark->expected)
			continue;
		if (i == DRILL_NEW_LEADER && mark->who)
			table_addf(table, "%s %s", events[i], mark->who);
		else
			table_add(table, events[i]);
		if (mark->happened)
			table_addf(table, "%s%.1f s", mark->unseen ? "<" : "", (double)mark->at_ms / 1000);
		else
			table_add(table, "-");
	}
}

/* Adds a line that reports the accuracy of the times. */
static void add_resolution(const struct drill_round *rounds, size_t count, const struct term *term, struct buf *out)
{
	int64_t observations = 0, longest_ms = 0;

	for (size_t i = 0; i < count; i++) {
		observations += rounds[i].drill.observations;
		if (rounds[i].drill.longest_interval_ms > longest_ms)
			longest_ms = rounds[i].drill.longest_interval_ms;
	}
	change_screen_linef(out, term, "times are accurate to %.1f s (%" PRId64 " observation%s)",
	                    (double)longest_ms / 1000, observations, PLURAL(observations));
}

char *failover_screen_probe(const struct kv_probe_result *probe)
{
	const struct kv_probe_count *writes = &probe->writes, *reads = &probe->reads;
	_cleanup_free_ char *no_write = seconds(writes->longest_gap_ms), *no_read = seconds(reads->longest_gap_ms);
	struct buf out = BUF_TEXT;

	buf_addf(&out,
	         "the longest gap between successful writes was %s (%" PRId64 " of %" PRId64
	         " writes failed), and between successful reads %s (%" PRId64 " of %" PRId64 " reads failed); ",
	         no_write, writes->failed, writes->tried, no_read, reads->failed, reads->tried);
	if (!probe->checked)
		buf_addf(&out, "could not check whether any of the %" PRId64 " acknowledged writes is lost%s%s",
		         writes->served, err_is_set(&probe->check_err) ? ": " : "",
		         err_is_set(&probe->check_err) ? probe->check_err.message : "");
	else if (probe->lost > 0)
		buf_addf(&out, "LOST: %" PRId64 " of %" PRId64 " acknowledged writes", probe->lost, writes->served);
	else
		buf_addf(&out, "none of the %" PRId64 " acknowledged writes were lost", writes->served);
	if (probe->left)
		buf_addf(&out, "; some test keys with the prefix %s could not be deleted", probe->left);
	return buf_detach(&out);
}

void failover_screen_times(const struct drill_round *rounds, size_t count, bool was_told, const struct term *term,
                           struct buf *out)
{
	bool many = count > 1;
	_cleanup_table_ struct table *table = many ? table_new(spread_columns, ARRAY_SIZE(spread_columns))
	                                           : table_new(time_columns, ARRAY_SIZE(time_columns));

	if (count == 0)
		return;
	if (many)
		add_spreads(table, rounds, count);
	else
		add_times(table, &rounds[0].drill);
	if (many || !was_told)
		table_render(table, term, true, out);
	add_resolution(rounds, count, term, out);
	for (size_t i = 0; i < count; i++) {
		_cleanup_free_ char *text = rounds[i].probed ? failover_screen_probe(&rounds[i].probe) : NULL;

		if (text && many)
			change_screen_linef(out, term, "round %zu: %s", i + 1, text);
		else if (text)
			change_screen_linef(out, term, "%s", text);
	}
}

void failover_screen_left(const struct drill *drill, const struct term *term, struct buf *out)
{
	_cleanup_free_ char *missing = NULL, *ago = seconds(drill->since_ms);
	_cleanup_strv_ struct strv marks = STRV_INIT;

	if (!drill->victim)
		return;
	drill_list_missing(drill, &marks);
	missing = strv_join(&marks, "; ", "; ");
	if (drill->observations == 0)
		change_screen_linef(out, term,
		                    "%s may have crashed: the run ended before the cluster was checked again",
		                    drill->victim);
	else if (drill->in_doubt)
		change_screen_linef(out, term,
		                    "%s may have crashed: the response to the crash request was lost, and Kubernetes "
		                    "has not reported a crash",
		                    drill->victim);
	else if (!drill_is_over(drill))
		change_screen_linef(
		    out, term,
		    "%s crashed %s before the cluster was last checked; these events had not been observed yet: %s",
		    drill->victim, ago, missing);
}
