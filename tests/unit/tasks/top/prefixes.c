/* Tests the summary of key prefixes, with examples and with random key sets. */
#include <criterion/criterion.h>

#include <string.h>

#include "tasks/top/prefixes.h"
#include "util/buf.h"
#include "util/str.h"

TestSuite(top_prefixes, .timeout = 300);

#define SEPARATORS "/:_-."

static uint64_t next_random(uint64_t *state)
{
	*state = *state * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
	return *state >> 33;
}

/* The size depends only on the key. A few keys are much larger than the others. */
static uint64_t size_of(const char *key)
{
	uint64_t state = 0;

	for (; *key; key++)
		state = state * 131 + (unsigned char)*key;
	return next_random(&state) % 500 == 0 ? 200000 : 50 + next_random(&state) % 200;
}

static void add_random_segment(struct buf *key, uint64_t *state, uint64_t choices)
{
	static const char *const words[] = { "app", "vault", "sys", "a", "", "ü", "jobs", "20", "beef1" };
	const uint64_t choice = next_random(state) % (1 + next_random(state) % choices);

	if (choice < ARRAY_SIZE(words))
		buf_adds(key, words[choice]);
	else
		buf_addf(key, "%08x", (unsigned int)(choice * 2654435761u));
}

/*
 * Allocates the whole list at once. strv_add reallocates for each item, and AddressSanitizer copies the list on every
 * reallocation, which takes minutes for 100,000 keys.
 */
static void allocate_keys(struct strv *keys, size_t count)
{
	keys->items = xcalloc(count + 1, sizeof(*keys->items));
	keys->count = count;
}

static void make_keys(uint64_t seed, struct strv *keys)
{
	uint64_t state = seed;
	const uint64_t count = next_random(&state) % (seed % 20 == 0 ? 20000 : 600), depth_max = 1 + seed % 7;

	allocate_keys(keys, count);
	for (uint64_t i = 0; i < count; i++) {
		const uint64_t depth = 1 + next_random(&state) % depth_max;
		struct buf key = BUF_TEXT;

		for (uint64_t level = 0; level < depth; level++) {
			add_random_segment(&key, &state, level + 1 == depth ? 5000 : 2 + seed % 30);
			if (level + 1 < depth || next_random(&state) % 50 == 0)
				buf_addc(&key, next_random(&state) % 8 ? '/' : SEPARATORS[next_random(&state) % 5]);
		}
		keys->items[i] = buf_detach(&key);
	}
	strv_sort(keys);
}

static void compare_with(struct prefix_tree *tree, const struct strv *keys, const struct strv *earlier,
                         const char *base)
{
	struct prefix_tree *old_tree = prefix_tree_new(base);

	ARRAY_FOR_EACH (key, earlier->items, earlier->count) {
		prefix_tree_add_before(tree, *key, strlen(*key), size_of(*key));
		prefix_tree_add(old_tree, *key, strlen(*key), size_of(*key));
	}
	prefix_tree_finish(old_tree);
	if (prefix_tree_adopt(tree, old_tree))
		ARRAY_FOR_EACH (key, keys->items, keys->count)
			prefix_tree_recount(tree, *key, strlen(*key), size_of(*key));
	prefix_tree_free(old_tree);
}

static struct prefix_rows summarize(const struct strv *keys, const struct strv *earlier, const char *base,
                                    size_t wanted)
{
	struct prefix_tree *tree = prefix_tree_new(base);
	struct prefix_rows rows;

	for (size_t i = 0; i < keys->count; i++)
		prefix_tree_add(tree, keys->items[i], strlen(keys->items[i]), size_of(keys->items[i]));
	prefix_tree_finish(tree);
	if (earlier)
		compare_with(tree, keys, earlier, base);
	cr_assert(prefix_tree_is_exact(tree));
	prefix_tree_rows(tree, wanted, &rows);
	prefix_tree_free(tree);
	return rows;
}

/* Assigns each key to the longest matching row, and compares the sums with the rows. */
static void assert_rows_add_up(const struct strv *keys, const struct prefix_rows *rows, bool is_earlier, uint64_t seed)
{
	_cleanup_free_ struct amount *sums = xcalloc(rows->count + 1, sizeof(*sums));

	for (size_t i = 0; i < keys->count; i++) {
		const struct prefix_row *longest = NULL;

		ARRAY_FOR_EACH (row, rows->items, rows->count)
			if ((row->is_key ? str_equal(keys->items[i], row->path)
			                 : str_starts_with(keys->items[i], row->path)) &&
			    (!longest || strlen(row->path) > strlen(longest->path)))
				longest = row;
		if (!longest)
			cr_assert_fail("seed %d: no row has %s", (int)seed, keys->items[i]);
		else
			amount_add(&sums[longest - rows->items], (struct amount){ 1, size_of(keys->items[i]) });
	}
	for (size_t i = 0; i < rows->count; i++) {
		const struct amount shown = is_earlier ? rows->items[i].measure.before : rows->items[i].measure.now;

		cr_assert(shown.count == sums[i].count && shown.bytes == sums[i].bytes, "seed %d: row %s", (int)seed,
		          rows->items[i].path);
	}
}

static bool starts_a_row(const struct prefix_rows *rows, const char *prefix, size_t length)
{
	ARRAY_FOR_EACH (row, rows->items, rows->count)
		if (strncmp(row->path, prefix, length) == 0)
			return true;
	return false;
}

/* Returns how many prefixes have more than 5% of the bytes, and asserts that each of them is visible. */
static size_t assert_large_prefixes_are_shown(const struct strv *keys, const struct prefix_rows *rows, uint64_t seed)
{
	uint64_t total = 0;
	size_t found = 0;

	for (size_t i = 0; i < keys->count; i++)
		total += size_of(keys->items[i]);
	for (size_t i = 0; i < keys->count; i++) {
		const char *key = keys->items[i];

		for (const char *end = strpbrk(key, SEPARATORS); end; end = strpbrk(end + 1, SEPARATORS)) {
			const size_t length = (size_t)(end - key) + 1;
			uint64_t bytes = 0;

			if (i > 0 && strncmp(keys->items[i - 1], key, length) == 0)
				continue;
			for (size_t j = i; j < keys->count && strncmp(keys->items[j], key, length) == 0; j++)
				bytes += size_of(keys->items[j]);
			if (100 * bytes <= 5 * total)
				continue;
			cr_assert(starts_a_row(rows, key, length), "seed %d: %.*s is hidden", (int)seed, (int)length,
			          key);
			found++;
		}
	}
	return found;
}

Test(top_prefixes, totals_add_up_and_no_prefix_above_5_percent_is_hidden)
{
	size_t large = 0;

	for (uint64_t seed = 1; seed <= 400; seed++) {
		_cleanup_strv_ struct strv keys = STRV_INIT;
		_cleanup_(prefix_rows_release) struct prefix_rows rows = { 0 };

		make_keys(seed, &keys);
		rows = summarize(&keys, NULL, "", seed % 3 ? seed % 8 : SIZE_MAX);
		assert_rows_add_up(&keys, &rows, false, seed);
		large += assert_large_prefixes_are_shown(&keys, &rows, seed);
	}
	cr_assert_gt(large, 400);
}

Test(top_prefixes, both_sides_of_a_comparison_add_up)
{
	for (uint64_t seed = 1; seed <= 100; seed++) {
		_cleanup_strv_ struct strv keys = STRV_INIT, earlier = STRV_INIT;
		_cleanup_(prefix_rows_release) struct prefix_rows rows = { 0 };

		make_keys(seed, &keys);
		make_keys(seed + 210, &earlier);
		rows = summarize(&keys, &earlier, "", 6);
		assert_rows_add_up(&keys, &rows, false, seed);
		assert_rows_add_up(&earlier, &rows, true, seed);
	}
}

static char *paths_of(const struct strv *keys, const char *base)
{
	_cleanup_(prefix_rows_release) struct prefix_rows rows = summarize(keys, NULL, base, SIZE_MAX);
	_cleanup_strv_ struct strv paths = STRV_INIT;

	ARRAY_FOR_EACH (row, rows.items, rows.count)
		strv_add(&paths, row->path);
	return strv_join(&paths, " ", " ");
}

Test(top_prefixes, generated_names_become_one_row)
{
	_cleanup_strv_ struct strv keys = STRV_INIT;
	_cleanup_free_ char *all = NULL, *inside = NULL, *none = NULL;

	allocate_keys(&keys, 60000 + 40000);
	for (unsigned int i = 0; i < 60000; i++)
		keys.items[i] = xasprintf("vault/sys/expire/id/login/h%08x", i * 2654435761u);
	for (unsigned int i = 0; i < 40000; i++)
		keys.items[60000 + i] = xasprintf("runs/%08x-1f0c/log/%u", 1 + i % 20, i);
	strv_sort(&keys);
	all = paths_of(&keys, "");
	inside = paths_of(&keys, "vault/s");
	none = paths_of(&keys, "other");
	cr_expect_str_eq(all, "vault/sys/expire/id/login/ runs/");
	cr_expect_str_eq(inside, "vault/sys/expire/id/login/");
	cr_expect_str_eq(none, "");
}

Test(top_prefixes, unsorted_long_and_binary_keys_are_all_counted)
{
	struct prefix_tree *tree = prefix_tree_new("");
	_cleanup_(prefix_rows_release) struct prefix_rows rows = { 0 };
	char slashes[5000];

	memset(slashes, '/', sizeof(slashes));
	prefix_tree_add(tree, "b/x", 3, 400);
	prefix_tree_add(tree, "a\0b", 3, 300);
	prefix_tree_add(tree, "b/x", 3, 400);
	prefix_tree_add(tree, slashes, sizeof(slashes), 200);
	prefix_tree_add(tree, "", 0, 100);
	prefix_tree_finish(tree);
	prefix_tree_rows(tree, SIZE_MAX, &rows);
	cr_expect_not(prefix_tree_is_exact(tree));
	prefix_tree_free(tree);
	cr_assert_eq(rows.count, 4);
	cr_expect_eq(rows.items[0].measure.now.bytes, 800);
	cr_expect_str_eq(rows.items[1].path, "a\\0b");
	cr_expect(!rows.items[2].is_key && rows.items[2].measure.now.bytes == 200);
	cr_expect(rows.items[3].is_rest && rows.items[3].measure.now.bytes == 100);
}

Test(top_prefixes, a_tally_keeps_the_largest_of_too_many_names)
{
	_cleanup_(tally_release) struct tally tally = { 0 };

	for (size_t i = 0; i < 5 * TALLY_KEPT; i++) {
		_cleanup_free_ char *name = xasprintf("%zu", i);

		tally_add(&tally, i % 100 ? name : "frequent", (struct amount){ 1, 10 });
	}
	tally_rank(&tally);
	cr_expect_leq(tally.count, 2 * TALLY_KEPT);
	cr_expect_str_eq(tally.entries[0].name, "frequent");
	cr_expect_eq(tally.entries[0].measure.now.count, 5 * TALLY_KEPT / 100 + 1);
}
