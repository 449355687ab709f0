/* With SHUFFLE=SEED in the environment, Criterion runs the suites, and the tests of each, in a random order. */
#include <stdlib.h>

#include <criterion/criterion.h>
#include <criterion/hooks.h>
#include <criterion/internal/ordered-set.h>

/* Inserts each node at a random place of a new list. */
static void shuffle(struct criterion_ordered_set *set)
{
	struct criterion_ordered_set_node *rest = set->first;

	set->first = NULL;
	for (long places = 1; rest; places++) {
		struct criterion_ordered_set_node *node = rest, **place = &set->first;

		rest = node->next;
		for (long skip = random() % places; skip > 0 && *place; skip--)
			place = &(*place)->next;
		node->next = *place;
		*place = node;
	}
}

ReportHook(PRE_ALL)(struct criterion_test_set *all)
{
	const char *seed = getenv("SHUFFLE");

	if (!seed || !*seed)
		return;
	srandom((unsigned)strtoul(seed, NULL, 10));
	shuffle(all->suites);
	for (struct criterion_ordered_set_node *node = all->suites->first; node; node = node->next) {
		const struct criterion_suite_set *suite = (const void *)(node + 1);

		if (suite->tests)
			shuffle(suite->tests);
	}
}
