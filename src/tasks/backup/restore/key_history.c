#include "tasks/backup/restore/key_history.h"

#include <openssl/sha.h>

#include "tasks/backup/snapshot/key_lookup.h"

/* ----------------------------------------------------------------------------------------- listing */

static void add_versions(struct key_history *history, const struct places *places, const struct stored_snapshot *items,
                         size_t count)
{
	for (size_t i = 0; i < count; i++) {
		struct key_version version = { .item = &items[i] };

		if (i + 1 < count && stored_is_same_file(&items[i], &items[i + 1]))
			version = (struct key_version){ .item = &items[i + 1], .second = &items[i] };
		i += version.second != NULL;
		if (places_is_own(places, version.item))
			*ARRAY_PUSH(history->versions, history->count) = version;
	}
}

/* A job and a restore can save within the same second. The Raft index then shows which was first. */
static int compare_times(const void *a, const void *b)
{
	const struct stored_snapshot *left = ((const struct key_version *)a)->item;
	const struct stored_snapshot *right = ((const struct key_version *)b)->item;

	if (left->saved_at != right->saved_at)
		return left->saved_at < right->saved_at ? -1 : 1;
	if (left->numbers[STORED_INDEX] != right->numbers[STORED_INDEX])
		return left->numbers[STORED_INDEX] < right->numbers[STORED_INDEX] ? -1 : 1;
	return strcmp(left->name, right->name);
}

void key_history_init(struct key_history *history, const struct places *places, const char *key)
{
	*history = (struct key_history){ .key = key };
	add_versions(history, places, places->list.items, places->list.count);
	add_versions(history, places, places->list.copies, places->list.copy_count);
	if (history->count > 1)
		qsort(history->versions, history->count, sizeof(*history->versions), compare_times);
}

/* ----------------------------------------------------------------------------------------- reading */

static int read_file(struct places *places, const struct stored_snapshot *item, const char *key,
                     struct key_version *version, struct err *err)
{
	_cleanup_(key_lookup_release) struct key_lookup lookup = { .name = key };
	const struct snapshot_target target = { .visitor = key_lookup_visitor(&lookup),
		                                .idle_ms = places->cluster->idle_ms };
	struct snapshot_info info;

	if (places_copy(places, item, &target, &info, err) < 0)
		return -1;
	if (key_lookup_finish(&lookup, &info, err) < 0)
		return err_wrap(err, "cannot read %s", item->name);
	version->is_read = true;
	version->has_key = lookup.is_found;
	version->flags = lookup.flags;
	SHA256((const unsigned char *)buf_text(&lookup.value), lookup.value.len, version->sum);
	replace_string(&version->error, NULL);
	return 0;
}

static const struct stored_snapshot *file_in(const struct key_version *version, bool is_remote)
{
	if (version->item->is_remote == is_remote)
		return version->item;
	return is_remote ? version->second : NULL;
}

static int read_place(struct key_history *history, struct places *places, bool is_remote, struct err *err)
{
	for (size_t i = history->count; i-- > 0;) {
		struct key_version *version = &history->versions[i];
		const struct stored_snapshot *item = file_in(version, is_remote);

		if (!item || version->is_read || read_file(places, item, history->key, version, err) == 0)
			continue;
		if (err->kind == ERR_INTERRUPTED || err->kind == ERR_TIMEOUT)
			return -1;
		replace_string(&version->error, xstrdup(err->message));
		err_release(err);
	}
	return 0;
}

/* The locations are read one after the other, in case each needs its own pod. */
int key_history_read(struct key_history *history, struct places *places, struct err *err)
{
	if (read_place(history, places, false, err) < 0)
		return -1;
	return read_place(history, places, true, err);
}

/* --------------------------------------------------------------------------------------- comparing */

/* A remote that is read with --from can hold the snapshots of several schedules. */
static bool is_same_schedule(const struct places *places, const struct stored_snapshot *a,
                             const struct stored_snapshot *b)
{
	if (places->settings.has_claim || places->settings.series)
		return true;
	return str_equal(a->cluster, b->cluster) && str_equal(a->series, b->series);
}

static const struct key_version *find_previous(const struct key_history *history, const struct places *places,
                                               size_t index)
{
	for (size_t i = index; i-- > 0;) {
		const struct key_version *earlier = &history->versions[i];

		if (earlier->is_read && is_same_schedule(places, earlier->item, history->versions[index].item))
			return earlier;
	}
	return NULL;
}

static enum key_change change_of(const struct key_version *version)
{
	const struct key_version *previous = version->previous;

	if (!version->is_read)
		return KEY_CHANGE_UNREAD;
	if (!version->has_key)
		return previous && previous->has_key ? KEY_CHANGE_DELETED : KEY_CHANGE_ABSENT;
	if (!previous)
		return KEY_CHANGE_PRESENT;
	if (!previous->has_key)
		return KEY_CHANGE_CREATED;
	if (version->flags != previous->flags || memcmp(version->sum, previous->sum, sizeof(version->sum)) != 0)
		return KEY_CHANGE_CHANGED;
	return KEY_CHANGE_UNCHANGED;
}

void key_history_compare(struct key_history *history, const struct places *places)
{
	for (size_t i = 0; i < history->count; i++) {
		struct key_version *version = &history->versions[i];

		version->previous = find_previous(history, places, i);
		version->change = change_of(version);
	}
}

/* ----------------------------------------------------------------------------------------- results */

const struct key_version *key_history_find(const struct key_history *history, const struct stored_snapshot *item)
{
	ARRAY_FOR_EACH (version, history->versions, history->count)
		if (version->item == item || version->second == item)
			return version;
	return NULL;
}

const struct key_version *key_history_newest(const struct key_history *history)
{
	for (size_t i = history->count; i-- > 0;)
		if (history->versions[i].is_read)
			return &history->versions[i];
	return NULL;
}

const struct key_version *key_history_last_change(const struct key_history *history)
{
	for (size_t i = history->count; i-- > 0;) {
		const struct key_version *version = &history->versions[i];

		if (version->change == KEY_CHANGE_CHANGED || version->change == KEY_CHANGE_DELETED)
			return version;
	}
	return NULL;
}

size_t key_history_count_unread(const struct key_history *history)
{
	size_t count = 0;

	ARRAY_FOR_EACH (version, history->versions, history->count)
		count += !version->is_read;
	return count;
}

void key_history_release(struct key_history *history)
{
	ARRAY_FOR_EACH (version, history->versions, history->count) {
		free(version->error);
		mem_wipe(version->sum, sizeof(version->sum));
	}
	free(history->versions);
	*history = (struct key_history){ 0 };
}

const char *key_change_name(enum key_change change)
{
	static const char *const names[] = {
		[KEY_CHANGE_UNREAD] = "unread",   [KEY_CHANGE_ABSENT] = "absent",
		[KEY_CHANGE_PRESENT] = "present", [KEY_CHANGE_CREATED] = "created",
		[KEY_CHANGE_CHANGED] = "changed", [KEY_CHANGE_UNCHANGED] = "unchanged",
		[KEY_CHANGE_DELETED] = "deleted",
	};

	return names[change];
}
