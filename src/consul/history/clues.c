/* This file stores the witnesses and their clues, and prepares the clues for the other steps. */
#include "derive.h"

#include "consul/model/parse.h"

/* A clue takes about 350 bytes. */
#define CLUES_MAX     ((size_t)24 * 1024)
#define CLUES_FEW     ((size_t)64)
#define ADDRESSES_MAX 1024

struct witness *history_witness(const struct history *history, const char *name)
{
	ARRAY_FOR_EACH (witness, history->witnesses, history->witness_count)
		if (str_equal((*witness)->name, name))
			return *witness;
	return NULL;
}

struct witness *history_add_witness(struct history *history, const char *name)
{
	struct witness *witness = xcalloc(1, sizeof(*witness));

	witness->name = str_visible(name, 0);
	witness->origin = xstrdup(witness->name);
	*ARRAY_PUSH(history->witnesses, history->witness_count) = witness;
	return witness;
}

static void witness_free(struct witness *witness)
{
	spans_release(&witness->covered);
	free(witness->name);
	free(witness->origin);
	free(witness);
}

static void clue_release(struct clue *clue)
{
	free(clue->subject);
	free(clue->place);
	free(clue->text);
	free(clue->detail);
}

void clues_release(struct history *history)
{
	ARRAY_FOR_EACH (clue, history->clues, history->clue_count)
		clue_release(clue);
	ARRAY_FOR_EACH (witness, history->witnesses, history->witness_count)
		witness_free(*witness);
	free(history->clues);
	free(history->witnesses);
}

static int compare_clues(const void *left, const void *right)
{
	const struct clue *a = left, *b = right;

	if (a->at != b->at)
		return compare_times(a->at, b->at);
	if (a->pod_event != b->pod_event)
		return (int)a->pod_event - (int)b->pod_event;
	return (a->order > b->order) - (a->order < b->order);
}

static void sort_clues(struct history *history)
{
	if (history->clue_count > 0)
		qsort(history->clues, history->clue_count, sizeof(*history->clues), compare_clues);
}

static bool is_about_agent(const struct history *history, const struct clue *clue)
{
	return clue->witness && (clue->place || clue->event == LOG_EVENT_SILENT) &&
	       !strv_contains(&history->servers, clue->subject) && !history_witness(history, clue->subject);
}

/* Client agents that come and go must not displace an outage. */
static void drop_oldest(struct history *history)
{
	size_t left = CLUES_MAX / 3, of_agents = 0;
	bool spares_servers;

	sort_clues(history);
	authors_learn(history);
	ARRAY_FOR_EACH (clue, history->clues, CLUES_MAX)
		of_agents += is_about_agent(history, clue);
	spares_servers = of_agents >= left;
	history->clue_count = 0;
	ARRAY_FOR_EACH (clue, history->clues, CLUES_MAX) {
		if (left == 0 || (spares_servers && !is_about_agent(history, clue))) {
			history->clues[history->clue_count++] = *clue;
			continue;
		}
		history->agents_horizon = later(history->agents_horizon, clue->at);
		if (!spares_servers)
			history->horizon = clue->at;
		clue_release(clue);
		left--;
	}
}

void history_add_clue(struct history *history, struct clue clue)
{
	if (clue.at <= history->horizon) {
		clue_release(&clue);
		return;
	}
	if (history->clue_count == CLUES_MAX)
		drop_oldest(history);
	if (history->clue_count == 0 || history->clue_count == CLUES_FEW)
		history->clues =
		    xreallocarray(history->clues, history->clue_count ? CLUES_MAX : CLUES_FEW, sizeof(clue));
	clue.last_at = clue.at;
	history->clues[history->clue_count++] = clue;
}

size_t clues_find(const struct history *history, int64_t at)
{
	size_t low = 0, high = history->clue_count;

	while (low < high) {
		const size_t middle = (low + high) / 2;

		if (history->clues[middle].at < at)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

void clue_quote(const struct clue *clue, struct incident *incident)
{
	if (clue)
		incident_quote(incident, clue->at, clue->witness ? clue->witness->name : "Kubernetes", clue->text);
}

/* ------------------------------------------------------------------------------------------ preparing */

/* An agent has several logs if its container has restarted, or if its file was rotated. */
static void merge_witnesses(struct history *history)
{
	ARRAY_FOR_EACH (named, history->witnesses, history->witness_count)
		ARRAY_FOR_EACH (other, history->witnesses, history->witness_count)
			if (str_equal((*other)->name, (*named)->origin) && str_equal((*other)->name, (*other)->origin))
				replace_string(&(*other)->name, xstrdup((*named)->name));
	for (size_t i = history->witness_count; i-- > 0;) {
		struct witness *witness = history->witnesses[i], *first = history_witness(history, witness->name);

		if (!first || first == witness)
			continue;
		ARRAY_FOR_EACH (clue, history->clues, history->clue_count)
			if (clue->witness == witness)
				clue->witness = first;
		spans_add_all(&first->covered, &witness->covered);
		first->is_server |= witness->is_server;
		first->lines += witness->lines;
		witness_free(witness);
		history->witnesses[i] = history->witnesses[--history->witness_count];
	}
}

/* Exports can overlap, and a log shipper can deliver a line twice. The clues must be sorted. */
static void drop_repeated(struct history *history)
{
	size_t count = 0;

	ARRAY_FOR_EACH (clue, history->clues, history->clue_count) {
		bool is_repeated = false;

		for (size_t i = count; i-- > 0 && count - i <= LOOKBACK_MAX && history->clues[i].at == clue->at;)
			is_repeated |= history->clues[i].witness == clue->witness &&
			               history->clues[i].last_at >= clue->last_at &&
			               str_equal(history->clues[i].text, clue->text);
		if (is_repeated)
			clue_release(clue);
		else
			history->clues[count++] = *clue;
	}
	history->clue_count = count;
}

static void correct_clock(struct history *history, struct witness *witness)
{
	ARRAY_FOR_EACH (clue, history->clues, history->clue_count) {
		/* The kubelet shares the agent's clock, but the API server sets a pod's creation time. */
		const bool is_of_kubelet = !clue->witness && clue->pod_event != POD_CREATED;

		if (clue->witness == witness || (is_of_kubelet && str_equal(clue->subject, witness->name))) {
			clue->at -= witness->clock_ms;
			clue->last_at -= witness->clock_ms;
		}
	}
	ARRAY_FOR_EACH (span, witness->covered.items, witness->covered.count) {
		span->from -= witness->clock_ms;
		if (!history->is_live || span->to != history->to)
			span->to -= witness->clock_ms;
	}
}

/* For a line that has the leader's address, `number` becomes 1, and `subject` the leader's name or NULL. */
static void name_leader(struct clue *clue, const struct clue **with_address, size_t count)
{
	int64_t port;
	_cleanup_free_ char *ip = parse_split_address(clue->subject, &port);
	const struct clue *nearest = NULL;

	/* Kubernetes reuses addresses, so the nearest clue decides. */
	ARRAY_FOR_EACH (other, with_address, count)
		if ((!nearest || llabs((*other)->at - clue->at) < llabs(nearest->at - clue->at)) &&
		    str_equal((*other)->place, ip))
			nearest = *other;
	clue->number = 1;
	replace_string(&clue->subject, nearest ? xstrdup(nearest->subject) : NULL);
}

static void name_subjects(struct history *history)
{
	const struct clue *with_address[ADDRESSES_MAX];
	size_t count = 0;

	for (size_t i = history->clue_count; i-- > 0 && count < ADDRESSES_MAX;)
		if (history->clues[i].place && strv_contains(&history->servers, history->clues[i].subject))
			with_address[count++] = &history->clues[i];
	ARRAY_FOR_EACH (clue, history->clues, history->clue_count)
		if (clue->event == LOG_EVENT_STARTED || clue->event == LOG_EVENT_START_FAILED ||
		    clue->event == LOG_EVENT_STOPPING || clue->event == LOG_EVENT_EXITED)
			replace_string(&clue->subject, history->is_mixed ? NULL : xstrdup(clue->witness->name));
		else if (clue->subject && (clue->event == LOG_EVENT_TIMED_OUT || clue->event == LOG_EVENT_FOLLOWS))
			name_leader(clue, with_address, count);
}

/* A log need not name every server. But a server that starts, meets no other server and wins is the only one. */
static int64_t size_in_logs(const struct history *history)
{
	bool has_started = false;

	ARRAY_FOR_EACH (clue, history->clues, history->clue_count) {
		has_started |= clue->event == LOG_EVENT_STARTED;
		if (has_started && clue->event == LOG_EVENT_WON && history->servers.count == 1)
			return 1;
	}
	return history->servers.count > 3 ? (int64_t)history->servers.count : 3;
}

/* The index belongs to Raft's configuration. An only server writes its first configuration before Raft starts. */
static bool had_data(const struct history *history, const struct clue *start)
{
	const struct spans *covered = &start->witness->covered;

	if (start->number != 1)
		return start->number > 1;
	return history->size > 1 || (covered->count > 0 && covered->items[0].to < start->at);
}

static int compare_witnesses(const void *left, const void *right)
{
	const struct witness *const *a = left, *const *b = right;

	return str_compare_natural((*a)->name, (*b)->name);
}

void clues_prepare(struct history *history)
{
	sort_clues(history);
	authors_learn(history);
	merge_witnesses(history);
	if (!history->is_live) {
		drop_repeated(history);
		authors_check(history);
		merge_witnesses(history);
	}
	if (history->witness_count > 0)
		qsort(history->witnesses, history->witness_count, sizeof(struct witness *), compare_witnesses);
	clocks_compare(history);
	ARRAY_FOR_EACH (witness, history->witnesses, history->witness_count) {
		if ((*witness)->clock_ms != 0)
			correct_clock(history, *witness);
		if ((*witness)->is_server && !history->is_mixed)
			strv_add_once(&history->servers, (*witness)->name);
		spans_remove(&(*witness)->covered, 0, history->horizon);
	}
	if (history->size == 0)
		history->size = size_in_logs(history);
	sort_clues(history);
	name_subjects(history);
	ARRAY_FOR_EACH (clue, history->clues, history->clue_count)
		clue->is_restart |= clue->event == LOG_EVENT_STARTED && had_data(history, clue);
}
