#include "cmd/screen/catalog.h"

#include <stdlib.h>

#include "cmd/screen/change.h"
#include "util/format.h"
#include "util/json.h"
#include "util/table.h"

enum { ROWS_MAX = 8 };

static const struct {
	const char *name, *noun;
} kinds[ENTRY_KINDS] = {
	{ "instance", "service instance" },
	{ "node", "virtual node" },
	{ "agent", "failed agent" },
	{ "token", "login token" },
};

static char *counts_text(const size_t counts[ENTRY_KINDS])
{
	_cleanup_strv_ struct strv parts = STRV_INIT;

	for (size_t kind = 0; kind < ENTRY_KINDS; kind++)
		if (counts[kind] > 0)
			strv_addf(&parts, "%zu %s%s", counts[kind], kinds[kind].noun, PLURAL(counts[kind]));
	return strv_join(&parts, ", ", " and ");
}

char *catalog_screen_counts(const struct entry_list *list, enum entry_outcome outcome)
{
	size_t counts[ENTRY_KINDS] = { 0 };

	for (size_t i = 0; i < list->count; i++)
		counts[list->items[i]->kind] += list->items[i]->outcome == outcome;
	return counts_text(counts);
}

/* ---------------------------------------------------------------------------------------------- groups */

struct row {
	const struct catalog_entry *first;
	size_t of[ENTRY_VERDICTS];
	size_t passing; /* The number of dead instances that are not marked critical. */
};

static int compare_groups(const void *a, const void *b)
{
	const struct catalog_entry *left = ((const struct row *)a)->first, *right = ((const struct row *)b)->first;

	return left->kind != right->kind ? (int)left->kind - (int)right->kind : strcmp(left->group, right->group);
}

/*
 * Orders the most harmful rows first: by the number of dead instances that still pass their checks, then by the number
 * of dead entries.
 */
static int compare_rows(const void *a, const void *b)
{
	const struct row *left = a, *right = b;

	if (left->passing != right->passing)
		return left->passing > right->passing ? -1 : 1;
	if (left->of[ENTRY_DEAD] != right->of[ENTRY_DEAD])
		return left->of[ENTRY_DEAD] > right->of[ENTRY_DEAD] ? -1 : 1;
	return compare_groups(a, b);
}

static void add_up(struct row *sum, const struct row *row)
{
	for (size_t verdict = 0; verdict < ENTRY_VERDICTS; verdict++)
		sum->of[verdict] += row->of[verdict];
	sum->passing += row->passing;
}

/*
 * Fills `rows` with one row for each group that has dead or unknown entries, and returns the number of rows. `rows`
 * must be zero-initialized and have one element for each entry.
 */
static size_t make_rows(const struct entry_list *list, struct row *rows)
{
	size_t count = 0;

	for (size_t i = 0; i < list->count; i++) {
		const struct catalog_entry *entry = rows[i].first = list->items[i];

		rows[i].of[entry_verdict(entry)] = 1;
		rows[i].passing =
		    entry->kind == ENTRY_INSTANCE && entry_verdict(entry) == ENTRY_DEAD && !entry->is_critical;
	}
	qsort(rows, list->count, sizeof(*rows), compare_groups);
	for (size_t i = 0; i < list->count;) {
		struct row sum = { .first = rows[i].first };

		while (i < list->count && compare_groups(&sum, &rows[i]) == 0)
			add_up(&sum, &rows[i++]);
		if (sum.of[ENTRY_DEAD] + sum.of[ENTRY_UNKNOWN] > 0)
			rows[count++] = sum;
	}
	qsort(rows, count, sizeof(*rows), compare_rows);
	return count;
}

static void add_numbers(struct table *table, const struct row *row)
{
	if (row->passing > 0)
		table_addf(table, "%zu (%zu passing)", row->of[ENTRY_DEAD], row->passing);
	else
		table_addf(table, "%zu", row->of[ENTRY_DEAD]);
	table_addf(table, "%zu", row->of[ENTRY_UNKNOWN]);
	table_addf(table, "%zu", row->of[ENTRY_ALIVE]);
}

static void add_groups(const struct entry_list *list, const struct term *term, struct buf *out)
{
	static const struct table_column columns[] = { { .title = "ENTRIES", .shortest = 20 },
		                                       { .title = "DEAD" },
		                                       { .title = "UNKNOWN" },
		                                       { .title = "ALIVE" } };
	static const char *const labels[ENTRY_KINDS] = { "service ", "virtual nodes", "failed agents", "tokens of " };
	_cleanup_table_ struct table *table = table_new(columns, ARRAY_SIZE(columns));
	_cleanup_free_ struct row *rows = xcalloc(list->count + 1, sizeof(*rows));
	const size_t count = make_rows(list, rows), shown = count > ROWS_MAX ? ROWS_MAX - 1 : count;
	struct row rest = { 0 };

	for (size_t i = 0; i < shown; i++) {
		table_addf(table, "%s%s", labels[rows[i].first->kind], rows[i].first->group);
		add_numbers(table, &rows[i]);
	}
	for (size_t i = shown; i < count; i++)
		add_up(&rest, &rows[i]);
	if (count > shown) {
		table_addf(table, "%zu more, see -o wide", count - shown);
		add_numbers(table, &rest);
	}
	if (count > 0)
		table_render(table, term, true, out);
}

/* --------------------------------------------------------------------------------------------- entries */

static void add_entries(const struct entry_list *list, const struct term *term, struct buf *out)
{
	static const struct table_column columns[] = {
		{ .title = "KIND" }, { .title = "NAME" },  { .title = "OF" },     { .title = "ADDRESS" },
		{ .title = "POD" },  { .title = "STATE" }, { .title = "REASON" },
	};
	_cleanup_table_ struct table *table = table_new(columns, ARRAY_SIZE(columns));

	table_set_wide(table, true);
	for (size_t i = 0; i < list->count; i++) {
		const struct catalog_entry *entry = list->items[i];
		_cleanup_free_ char *pod = entry->namespace_name
		                               ? xasprintf("%s/%s", entry->namespace_name, entry->pod ? entry->pod : "")
		                               : NULL;

		table_add(table, kinds[entry->kind].name);
		if (entry->kind == ENTRY_INSTANCE)
			table_addf(table, "%s/%s", entry->node->name, entry->id);
		else
			table_add(table, entry->id);
		table_add(table, entry->group);
		table_add(table, entry->address);
		table_add(table, pod);
		table_add(table, entry_verdict_name(entry_verdict(entry)));
		table_add(table, entry_reason(entry->reason)->text);
	}
	if (list->count > 0)
		table_render(table, term, true, out);
}

static void add_verdict(const size_t counts[REASONS], enum entry_verdict verdict, const struct term *term,
                        struct buf *out)
{
	_cleanup_strv_ struct strv parts = STRV_INIT;
	_cleanup_free_ char *text = NULL;

	for (enum entry_reason reason = 0; reason < REASONS; reason++)
		if (counts[reason] > 0 && entry_reason(reason)->verdict == verdict)
			strv_addf(&parts, "%s (%zu)", entry_reason(reason)->text, counts[reason]);
	text = strv_join(&parts, ", ", ", ");
	if (parts.count > 0)
		change_screen_linef(out, term, "%s: %s", entry_verdict_name(verdict), text);
}

static void add_reasons(const struct entry_list *list, const struct term *term, struct buf *out)
{
	size_t counts[REASONS] = { 0 };

	for (size_t i = 0; i < list->count; i++)
		counts[list->items[i]->reason]++;
	for (enum entry_reason reason = 0; reason < REASONS; reason++) {
		const struct reason_row *row = entry_reason(reason);

		if (counts[reason] == 0 || row->verdict != ENTRY_UNKNOWN)
			continue;
		change_screen_linef(out, term, "%zu unknown: %s", counts[reason], row->text);
		if (row->advice)
			buf_addf(out, "    if you are sure: %s\n", row->advice);
	}
	add_verdict(counts, ENTRY_ALIVE, term, out);
	add_verdict(counts, ENTRY_DEAD, term, out);
}

void catalog_screen_plan(const struct entry_list *list, bool is_wide, const struct term *term, struct buf *out)
{
	if (is_wide)
		add_entries(list, term, out);
	else
		add_groups(list, term, out);
	add_reasons(list, term, out);
}

static void add_outcome(const struct entry_list *list, enum entry_outcome outcome, const char *label,
                        const struct term *term, struct buf *out)
{
	_cleanup_free_ char *counts = catalog_screen_counts(list, outcome);

	if (*counts)
		change_screen_linef(out, term, "%s: %s", label, counts);
}

static void add_skipped(const struct entry_list *list, const char *change, const struct term *term, struct buf *out)
{
	_cleanup_free_ char *text = NULL;
	size_t counts[ENTRY_KINDS] = { 0 };

	for (size_t i = 0; i < list->count; i++)
		if (list->items[i]->outcome == OUTCOME_CHANGED && str_equal(list->items[i]->change, change))
			counts[list->items[i]->kind]++;
	text = counts_text(counts);
	change_screen_linef(out, term, "skipped (%s): %s", change, text);
}

void catalog_screen_result(const struct entry_list *list, const struct term *term, struct buf *out)
{
	_cleanup_strv_ struct strv changes = STRV_INIT;

	for (size_t i = 0; i < list->count; i++)
		if (list->items[i]->outcome == OUTCOME_CHANGED)
			strv_add_once(&changes, list->items[i]->change);
	add_outcome(list, OUTCOME_REMOVED, "removed", term, out);
	ARRAY_FOR_EACH (change, changes.items, changes.count)
		add_skipped(list, *change, term, out);
	add_outcome(list, OUTCOME_FAILED, "failed", term, out);
	add_outcome(list, OUTCOME_PLANNED, "removal not confirmed", term, out);
}

cJSON *catalog_screen_json(const struct catalog_entry *entry)
{
	static const char *const outcomes[OUTCOMES] = { "kept", "planned", "removed", "changed", "failed" };
	const bool is_instance = entry->kind == ENTRY_INSTANCE;

	/* clang-format off */
	return json_object("kind", json_string(kinds[entry->kind].name),
			   "id", json_string(entry->id),
			   "node", is_instance ? json_string(entry->node->name) : NULL,
			   is_instance ? "service" : "authMethod", *entry->group ? json_string(entry->group) : NULL,
			   "address", json_string(entry->address),
			   "namespace", json_string(entry->namespace_name),
			   "pod", json_string(entry->pod),
			   "passing", is_instance ? json_bool(!entry->is_critical) : NULL,
			   "state", json_string(entry_verdict_name(entry_verdict(entry))),
			   "reason", json_string(entry_reason(entry->reason)->name),
			   "outcome", json_string(outcomes[entry->outcome]),
			   "change", entry->outcome == OUTCOME_CHANGED ? json_string(entry->change) : NULL,
			   NULL);
	/* clang-format on */
}
