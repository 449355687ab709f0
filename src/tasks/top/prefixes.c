#include "tasks/top/prefixes.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "util/buf.h"
#include "util/mem.h"

/* A prefix in the tree has at most this many bytes and this many segments, not counting prefix_tree.base. */
enum { PATH_BYTES_MAX = 1024, DEPTH_MAX = 64 };

/*
 * A node is kept if it holds at least 1/N of all bytes, where N is prefix_tree.parts. PARTS_USUAL is the default value
 * of N, and PARTS_MAX is the largest.
 */
enum { PARTS_USUAL = 1000, PARTS_MAX = 100000 };

/*
 * If more nodes than this remain after pruning, prefix_tree.parts is halved, which doubles the size that a node needs
 * in order to be kept. prefix_tree.parts never drops below PARTS_USUAL.
 */
enum { NODES_WANTED = 60000 };

/* The tree is not pruned while it has fewer nodes than this. */
enum { PRUNE_FROM = 4096 };

/*
 * A node is one segment of a path. Its measure includes all keys below it, even the keys of children that were dropped.
 */
struct node {
	char *name; /* Not NUL-terminated. */
	size_t length;
	bool is_last; /* the segment does not end with a separator, so it has no children */
	bool is_key;  /* the path that ends with this segment is a whole key, not only a prefix */
	struct measure measure;
	struct node *children;
	size_t child_count, child_capacity;
};

/* An open prefix is a prefix of the most recent key, so it can still receive keys. Its node has no name yet. */
struct open_prefix {
	size_t end; /* The offset in the tree's `path` at which the prefix ends. */
	struct node node;
};

struct prefix_tree {
	char *base;
	size_t base_length;
	char path[PATH_BYTES_MAX];              /* the most recent key, without the base */
	struct open_prefix open[DEPTH_MAX + 1]; /* open[0] is the root */
	size_t depth;
	uint64_t bytes;
	uint64_t parts; /* a node is kept if its size is at least bytes / parts */
	size_t kept_since_pruning, prune_after;
	bool is_unsorted;
};

/* This struct holds the part of a key that the tree uses: the text after the base, up to PATH_BYTES_MAX bytes. */
struct key {
	const char *text;
	size_t length;
	bool is_truncated;
};

struct prefix_tree *prefix_tree_new(const char *base)
{
	struct prefix_tree *tree = xcalloc(1, sizeof(*tree));

	tree->base = xstrdup(base);
	tree->base_length = strlen(base);
	tree->parts = PARTS_USUAL;
	tree->prune_after = PRUNE_FROM;
	return tree;
}

void prefix_tree_keep_small(struct prefix_tree *tree)
{
	tree->parts = PARTS_MAX;
}

static void release_node(struct node *node)
{
	ARRAY_FOR_EACH (child, node->children, node->child_count)
		release_node(child);
	free(node->children);
	free(node->name);
}

void prefix_tree_free(struct prefix_tree *tree)
{
	if (!tree)
		return;
	for (size_t depth = 0; depth <= tree->depth; depth++)
		release_node(&tree->open[depth].node);
	free(tree->base);
	free(tree);
}

/* -------------------------------------------------------------------------------------------- segments */

/* Sets *ret_key to the text after the tree's base. Returns false if the key does not start with the base. */
static bool strip_base(const struct prefix_tree *tree, const char *text, size_t length, struct key *ret_key)
{
	if (length < tree->base_length || memcmp(text, tree->base, tree->base_length) != 0)
		return false;
	length -= tree->base_length;
	ret_key->text = text + tree->base_length;
	ret_key->is_truncated = length > PATH_BYTES_MAX;
	ret_key->length = ret_key->is_truncated ? PATH_BYTES_MAX : length;
	return true;
}

static bool is_separator(char character)
{
	return character == '/' || character == ':' || character == '_' || character == '-' || character == '.';
}

/*
 * Returns the end of the segment that begins at the offset `start`. The segment at the maximum depth is the rest of the
 * key.
 */
static size_t segment_end(const struct key *key, size_t start, size_t depth)
{
	if (depth == DEPTH_MAX)
		return key->length;
	while (start < key->length)
		if (is_separator(key->text[start++]))
			break;
	return start;
}

static int compare_nodes(const void *a, const void *b)
{
	const struct node *first = a, *second = b;
	const int order =
	    memcmp(first->name, second->name, first->length < second->length ? first->length : second->length);

	return order != 0 ? order : (int)first->length - (int)second->length;
}

/* -------------------------------------------------------------------------------------------- building */

/* A node can have 100,000 children, so its array doubles instead of growing by one element. */
static void add_child(struct node *parent, const struct node *child)
{
	if (parent->child_count == parent->child_capacity) {
		parent->child_capacity = parent->child_capacity > 0 ? 2 * parent->child_capacity : 1;
		parent->children = xreallocarray(parent->children, parent->child_capacity, sizeof(*child));
	}
	parent->children[parent->child_count++] = *child;
}

static bool is_worth_keeping(const struct prefix_tree *tree, const struct node *node)
{
	return node->measure.now.bytes * tree->parts >= tree->bytes;
}

/*
 * Drops the descendants whose share of the bytes has become too small as more keys were added. Returns how many
 * descendants remain.
 */
static size_t prune(const struct prefix_tree *tree, struct node *node)
{
	size_t kept = 0, descendants = 0;

	for (size_t i = 0; i < node->child_count; i++) {
		if (!is_worth_keeping(tree, &node->children[i])) {
			release_node(&node->children[i]);
			continue;
		}
		descendants += 1 + prune(tree, &node->children[i]);
		node->children[kept++] = node->children[i];
	}
	node->child_count = kept;
	return descendants;
}

static void prune_when_due(struct prefix_tree *tree)
{
	if (tree->kept_since_pruning < tree->prune_after)
		return;
	tree->kept_since_pruning = 0;
	tree->prune_after = PRUNE_FROM;
	for (size_t depth = 0; depth <= tree->depth; depth++)
		tree->prune_after += prune(tree, &tree->open[depth].node);
	if (tree->prune_after > NODES_WANTED && tree->parts > PARTS_USUAL) {
		tree->parts = tree->parts / 2 > PARTS_USUAL ? tree->parts / 2 : PARTS_USUAL;
		tree->prune_after = PRUNE_FROM;
	}
}

static void close_deepest(struct prefix_tree *tree)
{
	struct open_prefix *closed = &tree->open[tree->depth--], *parent = &tree->open[tree->depth];

	amount_add(&parent->node.measure.now, closed->node.measure.now);
	if (!is_worth_keeping(tree, &closed->node)) {
		release_node(&closed->node);
		return;
	}
	closed->node.length = closed->end - parent->end;
	closed->node.name = memcpy(xmalloc(closed->node.length), tree->path + parent->end, closed->node.length);
	add_child(&parent->node, &closed->node);
	tree->kept_since_pruning++;
}

/* Closes the open prefixes to which the key does not belong. */
static void close_other_prefixes(struct prefix_tree *tree, const struct key *key)
{
	const size_t previous_length = tree->open[tree->depth].end;
	size_t common = 0;

	while (common < key->length && common < previous_length && key->text[common] == tree->path[common])
		common++;
	if (common == key->length && common == previous_length)
		return;
	if (common < previous_length &&
	    (common == key->length || (unsigned char)key->text[common] < (unsigned char)tree->path[common]))
		tree->is_unsorted = true;
	while (tree->open[tree->depth].end > common || tree->open[tree->depth].node.is_last)
		close_deepest(tree);
}

void prefix_tree_add(struct prefix_tree *tree, const void *text, size_t length, uint64_t bytes)
{
	struct key key;

	if (!strip_base(tree, text, length, &key))
		return;
	close_other_prefixes(tree, &key);
	prune_when_due(tree);
	memcpy(tree->path, key.text, key.length);
	while (tree->open[tree->depth].end < key.length) {
		const size_t end = segment_end(&key, tree->open[tree->depth].end, tree->depth + 1);
		const bool is_last = ++tree->depth == DEPTH_MAX || !is_separator(key.text[end - 1]);

		tree->open[tree->depth] =
		    (struct open_prefix){ end, { .is_last = is_last, .is_key = is_last && !key.is_truncated } };
	}
	amount_add(&tree->open[tree->depth].node.measure.now, (struct amount){ 1, bytes });
	tree->bytes += bytes;
}

/*
 * Sorts the children by name, and merges children with the same name. Such duplicates occur only if the keys did not
 * arrive in sorted order.
 */
static void sort_children(struct node *node)
{
	size_t last = 0;

	if (node->child_count == 0)
		return;
	qsort(node->children, node->child_count, sizeof(*node->children), compare_nodes);
	for (size_t i = 1; i < node->child_count; i++) {
		struct node child = node->children[i], *kept = &node->children[last];

		if (compare_nodes(kept, &child) != 0) {
			node->children[++last] = child;
			continue;
		}
		measure_add(&kept->measure, &child.measure);
		while (child.child_count > 0)
			add_child(kept, &child.children[--child.child_count]);
		release_node(&child);
	}
	node->child_count = last + 1;
	ARRAY_FOR_EACH (child, node->children, node->child_count)
		sort_children(child);
}

void prefix_tree_finish(struct prefix_tree *tree)
{
	while (tree->depth > 0)
		close_deepest(tree);
	sort_children(&tree->open[0].node);
}

/* Counts a key in the prefixes that the finished tree already has. */
static void count_key(struct prefix_tree *tree, const void *text, size_t length, uint64_t bytes, bool is_before)
{
	struct node *node = &tree->open[0].node;
	char segment[PATH_BYTES_MAX];
	struct key key;

	if (!strip_base(tree, text, length, &key))
		return;
	for (size_t start = 0, depth = 1; node; depth++) {
		const struct node wanted = { .name = segment, .length = segment_end(&key, start, depth) - start };

		amount_add(is_before ? &node->measure.before : &node->measure.now, (struct amount){ 1, bytes });
		if (node->child_count == 0)
			return;
		memcpy(segment, key.text + start, wanted.length);
		node = bsearch(&wanted, node->children, node->child_count, sizeof(wanted), compare_nodes);
		start += wanted.length;
	}
}

void prefix_tree_add_before(struct prefix_tree *tree, const void *key, size_t length, uint64_t bytes)
{
	count_key(tree, key, length, bytes, true);
}

void prefix_tree_recount(struct prefix_tree *tree, const void *key, size_t length, uint64_t bytes)
{
	count_key(tree, key, length, bytes, false);
}

static void clear_now(struct node *node, bool moves_to_before)
{
	node->measure = (struct measure){ .before = moves_to_before ? node->measure.now : node->measure.before };
	ARRAY_FOR_EACH (child, node->children, node->child_count)
		clear_now(child, moves_to_before);
}

static bool adopt_children(struct node *node, struct node *earlier)
{
	const size_t sorted = node->child_count;
	bool has_adopted = false;

	ARRAY_FOR_EACH (child, earlier->children, earlier->child_count) {
		struct node *same =
		    sorted > 0 ? bsearch(child, node->children, sorted, sizeof(*child), compare_nodes) : NULL;

		if (same) {
			has_adopted |= adopt_children(same, child);
			continue;
		}
		clear_now(child, true);
		add_child(node, child);
		*child = (struct node){ 0 };
		has_adopted = true;
	}
	return has_adopted;
}

bool prefix_tree_adopt(struct prefix_tree *tree, struct prefix_tree *earlier)
{
	struct node *root = &tree->open[0].node;

	tree->is_unsorted |= earlier->is_unsorted;
	prune(earlier, &earlier->open[0].node);
	if (!adopt_children(root, &earlier->open[0].node))
		return false;
	sort_children(root);
	clear_now(root, false);
	return true;
}

bool prefix_tree_is_exact(const struct prefix_tree *tree)
{
	return !tree->is_unsorted;
}

/* ------------------------------------------------------------------------------------------------ rows */

/* Returns whether a segment looks like a number, a hash, a part of a UUID, or a random token. */
static bool looks_generated(const struct node *node)
{
	enum { HEX_MIN = 4, TOKEN_MIN = 16 };
	const size_t length = node->length - !node->is_last;
	size_t digits = 0, hex_digits = 0;

	for (size_t i = 0; i < length; i++) {
		digits += isdigit((unsigned char)node->name[i]) != 0;
		hex_digits += isxdigit((unsigned char)node->name[i]) != 0;
	}
	if (digits == 0)
		return false;
	return digits == length || (hex_digits == length && length >= HEX_MIN) || length >= TOKEN_MIN;
}

static int64_t largest_growth(const struct node *node)
{
	int64_t largest = measure_growth(&node->measure);

	ARRAY_FOR_EACH (child, node->children, node->child_count) {
		const int64_t growth = largest_growth(child);

		largest = growth > largest ? growth : largest;
	}
	return largest;
}

/* Returns the bytes that were lost below a node. The growth of one prefix does not cancel the loss of another. */
static int64_t total_loss(const struct node *node)
{
	const int64_t own = -measure_growth(&node->measure);
	int64_t of_children = 0;

	ARRAY_FOR_EACH (child, node->children, node->child_count)
		of_children += total_loss(child);
	return own > of_children ? own : of_children;
}

/* Both limits are numbers of bytes. */
struct limits {
	int64_t growth, loss;
};

struct selection {
	/*
	 * A prefix gets its own row if its keys exceed one of these limits. Keys that are already counted in the row of
	 * a longer prefix are excluded.
	 */
	struct limits row;
	/* A key segment that looks generated, such as a UUID, appears in a row only if it exceeds one of these limits.
	 */
	struct limits generated;
	struct buf path;
	struct prefix_rows *rows;
};

static bool exceeds(const struct measure *measure, struct limits limits)
{
	return measure_growth(measure) > limits.growth || -measure_growth(measure) > limits.loss;
}

static bool may_have_rows(const struct selection *selection, const struct node *parent, const struct node *child)
{
	/* A prefix that disappeared is not divided into several rows. */
	if (parent->name && parent->measure.now.count == 0)
		return child->measure.before.count == parent->measure.before.count;
	return !looks_generated(child) || largest_growth(child) > selection->generated.growth ||
	       total_loss(child) > selection->generated.loss;
}

static struct amount amount_without(struct amount whole, struct amount part)
{
	return (struct amount){ whole.count - part.count, whole.bytes - part.bytes };
}

/*
 * Adds the rows for a node of the prefix tree and its descendants, children before their parent. Returns the total
 * number and size of the keys that the added rows cover.
 */
static struct measure select_rows(struct selection *selection, const struct node *node)
{
	const size_t parent_length = selection->path.len, rows_before = selection->rows->count;
	const bool is_root = !node->name;
	struct measure in_rows = { 0 }, rest;

	for (size_t i = 0; !is_root && i < node->length; i++)
		buf_addn(&selection->path, node->name[i] ? &node->name[i] : "\\0", node->name[i] ? 1 : 2);
	ARRAY_FOR_EACH (child, node->children, node->child_count)
		if (may_have_rows(selection, node, child)) {
			const struct measure of_child = select_rows(selection, child);

			measure_add(&in_rows, &of_child);
		}
	rest = (struct measure){ amount_without(node->measure.now, in_rows.now),
		                 amount_without(node->measure.before, in_rows.before) };
	if (is_root ? rest.now.count + rest.before.count > 0 : exceeds(&rest, selection->row)) {
		const struct prefix_row row = { .path = xstrndup(buf_text(&selection->path), selection->path.len),
			                        .is_key = node->is_key,
			                        .is_rest = selection->rows->count > rows_before,
			                        .measure = rest };

		*ARRAY_PUSH(selection->rows->items, selection->rows->count) = row;
		in_rows = node->measure;
	}
	buf_truncate(&selection->path, parent_length);
	return in_rows;
}

/* Replaces *rows with the rows for these limits, unless there would be more than `most`. Returns whether it did. */
static bool try_limits(const struct prefix_tree *tree, struct limits row, struct limits generated, size_t most,
                       struct prefix_rows *rows)
{
	struct prefix_rows selected = { 0 };
	struct selection selection = { .row = row, .generated = generated, .path = BUF_TEXT, .rows = &selected };

	buf_adds(&selection.path, tree->base);
	select_rows(&selection, &tree->open[0].node);
	buf_release(&selection.path);
	if (selected.count > most) {
		prefix_rows_release(&selected);
		return false;
	}
	prefix_rows_release(rows);
	*rows = selected;
	return true;
}

/* Adds rows for ever smaller losses, because even a small prefix matters if it was deleted by mistake. */
static void add_losses(const struct prefix_tree *tree, struct limits row, struct limits generated, size_t wanted,
                       struct prefix_rows *rows)
{
	enum { LOSS_ROWS_MAX = 100 };
	const size_t most = rows->count + (wanted < LOSS_ROWS_MAX ? wanted : LOSS_ROWS_MAX);

	row.loss = generated.loss = total_loss(&tree->open[0].node) * PREFIX_ALWAYS_PERCENT / 100;
	try_limits(tree, row, generated, SIZE_MAX, rows);
	while (row.loss > 0) {
		row.loss /= 2;
		if (!try_limits(tree, row, generated, most, rows))
			break;
	}
}

static int compare_rows(const void *a, const void *b)
{
	const struct prefix_row *first = a, *second = b;
	const int64_t difference = measure_growth(&second->measure) - measure_growth(&first->measure);

	if (difference == 0)
		return strcmp(first->path, second->path);
	return difference < 0 ? -1 : 1;
}

void prefix_tree_rows(const struct prefix_tree *tree, size_t wanted, struct prefix_rows *ret_rows)
{
	static const int64_t lower_per_mille[] = { 40, 30, 25, 20, 15, 10 };
	const int64_t largest = largest_growth(&tree->open[0].node), whole = largest > 0 ? largest : 0;
	const struct limits always = { whole * PREFIX_ALWAYS_PERCENT / 100, INT64_MAX };
	struct limits chosen = always;
	struct prefix_rows rows = { 0 };

	try_limits(tree, chosen, always, SIZE_MAX, &rows);
	for (size_t i = 0; i < ARRAY_SIZE(lower_per_mille); i++) {
		const struct limits lower = { whole * lower_per_mille[i] / 1000, INT64_MAX };

		if (!try_limits(tree, lower, always, wanted, &rows))
			break;
		chosen = lower;
	}
	add_losses(tree, chosen, always, wanted, &rows);
	if (rows.count > 0)
		qsort(rows.items, rows.count, sizeof(*rows.items), compare_rows);
	*ret_rows = rows;
}

void prefix_rows_release(struct prefix_rows *rows)
{
	ARRAY_FOR_EACH (row, rows->items, rows->count)
		free(row->path);
	free(rows->items);
	*rows = (struct prefix_rows){ 0 };
}
