#include "tasks/top/tally.h"

#include <stdlib.h>
#include <string.h>

#include "util/mem.h"

void amount_add(struct amount *sum, struct amount amount)
{
	sum->count += amount.count;
	sum->bytes += amount.bytes;
}

void measure_add(struct measure *sum, const struct measure *measure)
{
	amount_add(&sum->now, measure->now);
	amount_add(&sum->before, measure->before);
}

int64_t measure_growth(const struct measure *measure)
{
	return (int64_t)measure->now.bytes - (int64_t)measure->before.bytes;
}

static int compare_names(const void *a, const void *b)
{
	const struct tally_entry *first = a, *second = b;

	return strcmp(first->name, second->name);
}

static int compare_growth(const void *a, const void *b)
{
	const struct tally_entry *first = a, *second = b;
	const int64_t difference = measure_growth(&second->measure) - measure_growth(&first->measure);

	if (difference == 0)
		return compare_names(a, b);
	return difference < 0 ? -1 : 1;
}

void tally_finish(struct tally *tally)
{
	size_t last = 0;

	if (tally->count == 0)
		return;
	qsort(tally->entries, tally->count, sizeof(*tally->entries), compare_names);
	for (size_t i = 1; i < tally->count; i++) {
		const struct tally_entry entry = tally->entries[i];

		if (strcmp(tally->entries[last].name, entry.name) != 0) {
			tally->entries[++last] = entry;
			continue;
		}
		measure_add(&tally->entries[last].measure, &entry.measure);
		free(entry.name);
	}
	tally->count = last + 1;
}

void tally_rank(struct tally *tally)
{
	tally_finish(tally);
	if (tally->count > 0)
		qsort(tally->entries, tally->count, sizeof(*tally->entries), compare_growth);
}

void tally_add(struct tally *tally, const char *name, struct amount amount)
{
	if (!tally->entries)
		tally->entries = xreallocarray(NULL, 2 * TALLY_KEPT, sizeof(*tally->entries));
	if (tally->count == 2 * TALLY_KEPT) {
		tally_rank(tally);
		while (tally->count > TALLY_KEPT)
			free(tally->entries[--tally->count].name);
	}
	tally->entries[tally->count++] =
	    (struct tally_entry){ .name = xstrndup(name, strnlen(name, TALLY_NAME_MAX)), .measure.now = amount };
}

void tally_add_before(struct tally *tally, const char *name, struct amount amount)
{
	_cleanup_free_ char *truncated = xstrndup(name, strnlen(name, TALLY_NAME_MAX));
	const struct tally_entry wanted = { .name = truncated };
	struct tally_entry *entry =
	    tally->count > 0 ? bsearch(&wanted, tally->entries, tally->count, sizeof(wanted), compare_names) : NULL;

	if (entry)
		amount_add(&entry->measure.before, amount);
}

void tally_release(struct tally *tally)
{
	ARRAY_FOR_EACH (entry, tally->entries, tally->count)
		free(entry->name);
	free(tally->entries);
	*tally = (struct tally){ 0 };
}
