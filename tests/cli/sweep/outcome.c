/* See outcome.h. */
#include "outcome.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "util/base64.h"
#include "util/json.h"

#define HEX    "0123456789abcdef"
#define DIGITS "0123456789"
#define BASE64 "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"

enum { GOSSIP_KEY_CHARACTERS = 43, HASH_CHARACTERS_MIN = 16, EPOCH_DIGITS = 10 };

/* ------------------------------------------------------------------------------------------- scrubbing */

/* In a shape, "9" stands for a digit and "f" for a hexadecimal digit. */
static bool has_shape(const char *text, const char *shape)
{
	for (; *shape; shape++, text++) {
		const char *allowed = *shape == '9' ? DIGITS : HEX;

		if (*text != *shape && (!*text || !strchr("9f", *shape) || !strchr(allowed, *text)))
			return false;
	}
	return true;
}

static size_t length_of_time(const char *text)
{
	if (has_shape(text, "9999-99-99T99") || has_shape(text, "99999999T99") || has_shape(text, "99999999-999999"))
		return strspn(text, DIGITS "-T:Z");
	if (has_shape(text, "99:99:99"))
		return strlen("99:99:99");
	return strspn(text, DIGITS) >= EPOCH_DIGITS && strspn(text, HEX) < HASH_CHARACTERS_MIN ? strspn(text, DIGITS)
	                                                                                       : 0;
}

static size_t length_of_random(const char *text)
{
	static const char uuid[] = "ffffffff-ffff-ffff-ffff-ffffffffffff";
	const char *end = str_starts_with(text, "-----BEGIN") ? strstr(text, "-----END") : NULL;

	if (end)
		return (size_t)(end - text) + strlen("-----END");
	if (has_shape(text, uuid))
		return strlen(uuid);
	if (has_shape(text, "revffffffff"))
		return strlen("revffffffff");
	if (strspn(text, BASE64) == GOSSIP_KEY_CHARACTERS && text[GOSSIP_KEY_CHARACTERS] == '=')
		return GOSSIP_KEY_CHARACTERS;
	return strspn(text, HEX) >= HASH_CHARACTERS_MIN ? strspn(text, HEX) : 0;
}

static void add_random(struct buf *out, const char *text, size_t length, const char *known)
{
	_cleanup_free_ char *value = xstrndup(text, length);

	if (!strstr(known, value))
		buf_adds(out, "<new>");
	else
		buf_addf(out, "<%.12s>", str_starts_with(value, "-----") ? value + length - 40 : value + length - 11);
}

/* Returns the length of the name at the start of text, or 0 if the plugin has not generated it. */
static size_t add_generated_name(struct buf *out, const char *text)
{
	static const struct {
		const char *shape, *replacement;
	} names[] = {
		{ "snapshot-tmp-fffff", OUTCOME_TEMPORARY },
		{ "check-ffffffff", OUTCOME_TEMPORARY },
		{ "snapshot-fffff", "<job>" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		if (!has_shape(text, names[i].shape))
			continue;
		buf_adds(out, names[i].replacement);
		return strlen(names[i].shape);
	}
	return 0;
}

char *outcome_scrub(const char *text, const char *known)
{
	struct buf out = BUF_TEXT;

	while (*text) {
		size_t length = length_of_random(text);

		if (length > 0) {
			add_random(&out, text, length, known);
		} else if ((length = length_of_time(text)) > 0) {
			buf_adds(&out, "<time>");
		} else if ((length = add_generated_name(&out, text)) == 0) {
			length = 1;
			buf_addn(&out, text, length);
			while (isalnum((unsigned char)*text) && isalnum((unsigned char)text[length]))
				buf_addc(&out, text[length++]);
		}
		text += length;
	}
	return buf_detach(&out);
}

/* -------------------------------------------------------------------------------------------- the state */

static void flatten(const cJSON *value, const char *place, struct strv *lines)
{
	static const char *const counters[] = { "resourceVersion", "generation", "observedGeneration", "ModifyIndex",
		                                NULL };
	_cleanup_buf_ struct buf decoded = BUF_TEXT;
	_cleanup_err_ struct err err = ERR_INIT;

	if (str_is_one_of(value->string, counters))
		return;
	if (cJSON_IsString(value) && strstr(place, "/secrets/") && strstr(place, " data ") &&
	    base64_decode(value->valuestring, &decoded, &err) == 0)
		strv_addf(lines, "%s %s", place, buf_text(&decoded));
	else if (cJSON_IsString(value))
		strv_addf(lines, "%s %s", place, value->valuestring);
	else if (cJSON_IsNumber(value) || cJSON_IsBool(value))
		strv_addf(lines, "%s %g", place, cJSON_IsBool(value) ? cJSON_IsTrue(value) : value->valuedouble);
	JSON_FOR_EACH (item, value) {
		_cleanup_free_ char *inner = xasprintf("%s %s", place, cJSON_IsObject(value) ? item->string : "-");

		flatten(item, inner, lines);
	}
}

static void list_state(const struct live *live, struct strv *lines)
{
	JSON_FOR_EACH (object, live->objects)
		if (!strstr(object->string, "/leases/"))
			flatten(object, object->string, lines);
	flatten(live->data, "consul", lines);
	JSON_FOR_EACH (part, live->runtime)
		if (!str_equal(part->string, "copies"))
			flatten(part, part->string, lines);
	strv_addf(lines, "stored copies %d", cJSON_GetArraySize(json_get(live->runtime, "copies")));
	strv_addf(lines, "autopilot MinQuorum %lld", (long long)live->state.min_quorum);
	for (size_t i = 0; i < LIVE_SERVERS; i++)
		strv_addf(lines, "server %s member %c peer %c", live->names[i],
		          cluster_member_letter(&live->state, 0, i), cluster_peer_letter(&live->state, 0, i));
	strv_sort(lines);
}

void outcome_subtract(const struct strv *list, const struct strv *other, const char *prefix, struct strv *rest)
{
	size_t at = 0;

	ARRAY_FOR_EACH (line, list->items, list->count) {
		while (at < other->count && strcmp(other->items[at], *line) < 0)
			at++;
		if (at < other->count && str_equal(other->items[at], *line))
			at++;
		else
			strv_addf(rest, "%s%s", prefix, *line);
	}
}

static void scrub_rest(const struct strv *list, const struct strv *other, const char *known, struct strv *scrubbed)
{
	_cleanup_strv_ struct strv rest = STRV_INIT;

	outcome_subtract(list, other, "", &rest);
	ARRAY_FOR_EACH (line, rest.items, rest.count)
		strv_take(scrubbed, outcome_scrub(*line, known));
	strv_sort(scrubbed);
}

void outcome_list_changes(const struct live *before, const struct live *after, struct strv *changes)
{
	_cleanup_strv_ struct strv old = STRV_INIT, new = STRV_INIT, added = STRV_INIT, removed = STRV_INIT;
	_cleanup_free_ char *known = NULL;

	list_state(before, &old);
	list_state(after, &new);
	known = strv_join(&old, "\n", "\n");
	scrub_rest(&new, &old, known, &added);
	scrub_rest(&old, &new, known, &removed);
	outcome_subtract(&added, &removed, "+ ", changes);
	outcome_subtract(&removed, &added, "- ", changes);
}

void outcome_list_steps(const struct live *after, struct strv *steps)
{
	const char *saved = "";

	ARRAY_FOR_EACH (event, after->events.items, after->events.count) {
		_cleanup_free_ char *step = outcome_scrub(*event, "");

		if (str_equal(step, "stored a copy"))
			saved = OUTCOME_AFTER_COPY;
		else if (str_equal(step, "sent a snapshot"))
			saved = *saved ? saved : OUTCOME_AFTER_DOWNLOAD;
		else if (!strstr(step, OUTCOME_TEMPORARY))
			strv_addf(steps, "%s%s", step, saved);
	}
	strv_sort(steps);
}
