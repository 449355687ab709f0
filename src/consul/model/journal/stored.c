#include "consul/model/journal/stored.h"

#include <stdlib.h>
#include <string.h>

#include "util/buf.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/mem.h"
#include "util/str.h"

#define TIME_LENGTH (sizeof("2026-01-31T030000Z") - 1)

enum { NAMED_SERVERS_MAX = 3, COPY_FIELD = STORED_NUMBERS + 1 };

static bool cut_suffix(char *text, const char *suffix)
{
	if (!str_ends_with(text, suffix))
		return false;
	text[strlen(text) - strlen(suffix)] = '\0';
	return true;
}

/*
 * Parses the counts, the Raft index and the IDs (".k100-s12-...") at the end of `text`, and removes that part. Missing
 * numbers are set to -1.
 */
static void cut_content(char *text, struct stored_snapshot *ret)
{
	char *part = strrchr(text, '.');
	_cleanup_strv_ struct strv fields = STRV_INIT;
	const char *ids, *of_copy;

	if (part && part[1] == 'k' && !strchr(part, 'T')) {
		strv_split(&fields, part + 1, '-');
		*part = '\0';
	}
	for (size_t i = 0; i < STORED_NUMBERS; i++)
		if (i >= fields.count || !*fields.items[i] || str_to_int64(fields.items[i] + 1, &ret->numbers[i]) < 0)
			ret->numbers[i] = -1;
	ids = fields.count > STORED_NUMBERS ? fields.items[STORED_NUMBERS] : "";
	for (size_t at = 1; at + STORED_ID_LENGTH <= strlen(ids); at += STORED_ID_LENGTH)
		strv_take(&ret->servers, xstrndup(ids + at, STORED_ID_LENGTH));
	of_copy = fields.count > COPY_FIELD ? fields.items[COPY_FIELD] : "";
	if (*of_copy != 'n' || str_to_int64(of_copy + 1, &ret->changes) < 0)
		ret->changes = -1;
	if (*of_copy == 'v') {
		const struct strv numbers = { .items = fields.items + COPY_FIELD, .count = fields.count - COPY_FIELD };
		_cleanup_free_ char *joined = strv_join(&numbers, ".", ".");

		ret->version = xstrdup(joined + 1);
	}
}

/*
 * Parses a snapshot's file name from right to left, and returns false if the name is invalid. A valid name contains
 * only the characters of Kubernetes names and timestamps, so it is safe to use as a local file name.
 */
static bool read_name(const char *name, struct stored_snapshot *ret)
{
	_cleanup_free_ char *rest = xstrdup(name), *time = NULL;
	char *part;

	if (name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789.-TZ")] || strchr(".-", *name) ||
	    !cut_suffix(rest, ".snap"))
		return false;
	ret->is_verified = cut_suffix(rest, ".verified");
	ret->is_copy = cut_suffix(rest, ".undo");
	cut_content(rest, ret);
	part = strrchr(rest, '-');
	if (part && strlen(part + 1) == STORED_SERIES_LENGTH) {
		memcpy(ret->series, part + 1, sizeof(ret->series));
		*part = '\0';
	}
	if (strlen(rest) < TIME_LENGTH + 2)
		return false;
	part = rest + strlen(rest) - TIME_LENGTH;
	time = xasprintf("%.13s:%.2s:%s", part, part + 13, part + 15);
	if (part[-1] != '-' || clock_parse_rfc3339(time, &ret->saved_at) < 0)
		return false;
	ret->named_at = ret->saved_at;
	ret->name = xstrdup(name);
	ret->cluster = xstrndup(rest, (size_t)(part - rest) - 1);
	return true;
}

static int compare(const void *a, const void *b)
{
	const struct stored_snapshot *left = a, *right = b;

	if (left->saved_at != right->saved_at)
		return left->saved_at < right->saved_at ? -1 : 1;
	if (left->is_copy && left->numbers[STORED_INDEX] != right->numbers[STORED_INDEX])
		return left->numbers[STORED_INDEX] < right->numbers[STORED_INDEX] ? -1 : 1;
	return str_equal(left->name, right->name) ? right->is_remote - left->is_remote
	                                          : strcmp(left->name, right->name);
}

static void set_saved_time(struct stored_list *list, const char *name, const char *seconds)
{
	int64_t saved_at;

	if (str_to_int64(seconds, &saved_at) < 0 || saved_at <= 0)
		return;
	for (size_t i = 0; i < list->count; i++)
		if (str_equal(list->items[i].name, name))
			list->items[i].saved_at = saved_at;
}

static void release_item(struct stored_snapshot *item)
{
	free(item->name);
	free(item->cluster);
	strv_release(&item->servers);
	free(item->cluster_id);
	free(item->version);
	free(item->held_because);
	free(item->unheld_loss);
}

void stored_list_add(struct stored_list *list, const char *listing, bool is_remote)
{
	_cleanup_strv_ struct strv lines = STRV_INIT;

	strv_split(&lines, listing, '\n');
	for (size_t i = 0; i < lines.count; i++) {
		struct stored_snapshot item = { .is_remote = is_remote };
		_cleanup_strv_ struct strv words = STRV_INIT;
		const char *held = strstr(lines.items[i], " held "), *unheld = strstr(lines.items[i], " over-limit ");

		strv_split(&words, lines.items[i], ' ');
		if (words.count == 3 && str_equal(words.items[0], "saved"))
			set_saved_time(list, words.items[1], words.items[2]);
		if (words.count < 2 || str_to_uint64(words.items[0], &item.bytes) < 0 ||
		    !read_name(words.items[1], &item)) {
			release_item(&item);
			continue;
		}
		if (words.count > 2 && !str_equal(words.items[2], "-"))
			item.cluster_id = str_visible(words.items[2], 0);
		if (held)
			item.held_because = str_visible(held + strlen(" held "), 0);
		if (unheld)
			item.unheld_loss = str_visible(unheld + strlen(" over-limit "), 0);
		if (item.is_copy)
			*ARRAY_PUSH(list->copies, list->copy_count) = item;
		else
			*ARRAY_PUSH(list->items, list->count) = item;
	}
	if (list->count > 1)
		qsort(list->items, list->count, sizeof(*list->items), compare);
	if (list->copy_count > 1)
		qsort(list->copies, list->copy_count, sizeof(*list->copies), compare);
}

void stored_list_remove_copy(struct stored_list *list, const char *name, bool is_remote)
{
	size_t kept = 0;

	ARRAY_FOR_EACH (copy, list->copies, list->copy_count)
		if (copy->is_remote == is_remote && str_equal(copy->name, name))
			release_item(copy);
		else
			list->copies[kept++] = *copy;
	list->copy_count = kept;
}

void stored_list_release(struct stored_list *list)
{
	ARRAY_FOR_EACH (item, list->items, list->count)
		release_item(item);
	ARRAY_FOR_EACH (copy, list->copies, list->copy_count)
		release_item(copy);
	free(list->items);
	free(list->copies);
	*list = (struct stored_list){ 0 };
}

bool stored_is_same_file(const struct stored_snapshot *a, const struct stored_snapshot *b)
{
	return str_equal(a->name, b->name) && a->bytes == b->bytes;
}

/* Adds only the numbers, because the name becomes a word in a shell command. */
static void add_version(struct buf *name, const char *version)
{
	enum { VERSION_MAX = 16 };
	const size_t length = strspn(version, "0123456789.");

	buf_adds(name, "-v");
	for (size_t i = 0; i < length && i < VERSION_MAX; i++)
		buf_addc(name, version[i] == '.' ? '-' : version[i]);
}

char *stored_copy_name(const char *cluster, const char *series, int64_t saved_at, const int64_t *numbers,
                       const struct strv *servers, const char *version, int64_t changes)
{
	static const char *const prefixes[STORED_NUMBERS] = { ".k", "-s", "-t", "-i" };
	_cleanup_free_ char *time = clock_format_rfc3339(saved_at);
	struct buf name = BUF_TEXT;

	buf_addf(&name, "%s-%.13s%.2s%s", cluster, time, time + 14, time + 17);
	if (series)
		buf_addf(&name, "-%s", series);
	for (size_t i = 0; i < STORED_NUMBERS; i++) {
		buf_adds(&name, prefixes[i]);
		if (numbers[i] >= 0)
			buf_addf(&name, "%lld", (long long)numbers[i]);
	}
	buf_adds(&name, "-c");
	for (size_t i = 0; i < servers->count && i < NAMED_SERVERS_MAX; i++)
		if (strspn(servers->items[i], "0123456789abcdef") >= STORED_ID_LENGTH)
			buf_addf(&name, "%.*s", STORED_ID_LENGTH, servers->items[i]);
	if (version)
		add_version(&name, version);
	else if (changes >= 0)
		buf_addf(&name, "-n%lld", (long long)changes);
	buf_adds(&name, ".undo.snap");
	return buf_detach(&name);
}

bool stored_shares_server(const struct strv *servers, const struct strv *others)
{
	ARRAY_FOR_EACH (server, servers->items, servers->count)
		ARRAY_FOR_EACH (other, others->items, others->count)
			if (str_starts_with(*server, *other) || str_starts_with(*other, *server))
				return true;
	return false;
}

bool stored_is_within_loss(const struct stored_snapshot *earlier, const struct stored_snapshot *later)
{
	if (!earlier->held_because || !str_equal(earlier->held_because, later->held_because))
		return false;
	for (enum stored_number which = 0; which < STORED_INDEX; which++)
		if (later->numbers[which] >= 0 && (double)later->numbers[which] < (double)earlier->numbers[which] * 0.9)
			return true;
	return false;
}

bool stored_has_less_data(const struct stored_snapshot *later, const struct stored_snapshot *earlier)
{
	for (enum stored_number which = 0; which < STORED_INDEX; which++) {
		const int64_t before = earlier->numbers[which], after = later->numbers[which];

		if (after < 0 || after >= before)
			continue;
		if (which == STORED_KEYS ? after <= before / 2 && (before - after >= 5 || after == 0)
		                         : after <= before / 4 && before - after >= 10)
			return true;
	}
	if (earlier->numbers[STORED_KEYS] < 0 || later->numbers[STORED_KEYS] < 0)
		return later->bytes < earlier->bytes - earlier->bytes / 10;
	return later->bytes <= earlier->bytes / 4 && earlier->bytes - later->bytes >= 65536;
}

bool stored_has_more_data(const struct stored_snapshot *item, const struct stored_snapshot *other)
{
	const int64_t keys = item->numbers[STORED_KEYS], other_keys = other->numbers[STORED_KEYS];

	if (other_keys >= 0 && keys > other_keys)
		return true;
	if (keys > 0 && keys == other_keys && item->numbers[STORED_INDEX] > other->numbers[STORED_INDEX])
		return true;
	return stored_has_less_data(other, item);
}

char *stored_describe(const struct stored_snapshot *item)
{
	const long long keys = item->numbers[STORED_KEYS];
	const char *result = item->is_verified ? "test restore passed" : "not verified by a test restore";
	_cleanup_free_ char *size = size_text(item->bytes), *with_version = NULL;

	if (item->is_copy)
		result = item->version ? "saved before a version change" : "saved before a restore";
	if (!str_is_empty(item->version)) {
		with_version = xasprintf("saved by Consul %s before a version change", item->version);
		result = with_version;
	}
	if (keys < 0)
		return xasprintf("%s, keys not counted, %s", size, result);
	return xasprintf("%s, %lld key%s, %s", size, keys, PLURAL(keys), result);
}
