#include "consul/model/investigation.h"

#include "consul/model/labels.h"
#include "consul/model/redact.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"

#define REQUIRED_ANTI_AFFINITY "spec.affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution"

/*
 * This is one value in a pod template. The original (real) is used for comparison, and the redacted copy (shown) for
 * output. Both are NULL if the template does not have the value.
 */
struct value {
	const cJSON *real, *shown;
};

static void compare(const char *path, struct value before, struct value after, struct template_change *change);

static struct value member_of(struct value object, const char *key)
{
	return (struct value){ json_get(object.real, key), json_get(object.shown, key) };
}

static struct value item_named(struct value list, const char *name)
{
	return (struct value){ json_named(list.real, name), json_named(list.shown, name) };
}

static const cJSON *first_of(struct value value)
{
	return value.real ? value.real->child : NULL;
}

/*
 * Compares two objects member by member. With by_name, compares two lists whose items have names, such as containers.
 */
static void compare_parts(const char *path, struct value before, struct value after, bool by_name,
                          struct template_change *change)
{
	const cJSON *const firsts[] = { first_of(before), first_of(after) };
	_cleanup_strv_ struct strv keys = STRV_INIT;

	for (size_t i = 0; i < ARRAY_SIZE(firsts); i++)
		for (const cJSON *part = firsts[i]; part; part = part->next)
			if (by_name ? json_string_at(part, "name") : part->string)
				strv_add_once(&keys, by_name ? json_string_at(part, "name") : part->string);
	for (size_t i = 0; i < keys.count; i++) {
		const char *key = keys.items[i];
		_cleanup_free_ char *below = xasprintf(by_name ? "%s[%s]" : *path ? "%s.%s" : "%s%s", path, key);

		/* This annotation is ignored, because it only records a `kubectl rollout restart`. */
		if (str_equal(key, "kubectl.kubernetes.io/restartedAt"))
			continue;
		if (by_name)
			compare(below, item_named(before, key), item_named(after, key), change);
		else if (!str_equal(key, "name") || !str_ends_with(path, "]"))
			compare(below, member_of(before, key), member_of(after, key), change);
	}
}

static void add_words(struct value list, struct strv *words)
{
	JSON_FOR_EACH (item, list.shown)
		if (cJSON_IsString(item))
			strv_split(words, item->valuestring, ' ');
}

/*
 * Returns the items of `words` that are not in `others`, in a new string such as " with -a and -b". Returns an empty
 * string if there are none.
 */
static char *only_in(const char *label, const struct strv *words, const struct strv *others)
{
	_cleanup_strv_ struct strv only = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	for (size_t i = 0; i < words->count; i++)
		if (!strv_contains(others, words->items[i]))
			strv_add_once(&only, words->items[i]);
	list = list_names(&only);
	return only.count > 0 ? xasprintf(" %s %s", label, list) : xstrdup("");
}

/* Compares two commands and reports only the added and removed words, because a command can be a long script. */
static void compare_words(const char *path, struct value before, struct value after, struct strv *differences)
{
	_cleanup_strv_ struct strv old = STRV_INIT, new = STRV_INIT;
	_cleanup_free_ char *added = NULL, *removed = NULL;

	add_words(before, &old);
	add_words(after, &new);
	added = only_in("with", &new, &old);
	removed = only_in("without", &old, &new);
	strv_addf(differences, "%s%s%s%s", path, *added || *removed ? added : " changed", *added && *removed ? "," : "",
	          removed);
}

/*
 * Returns the effects of changing the field at path, from the first table row whose word occurs in path. A field that
 * matches no row may affect everything.
 */
static unsigned int effects_of(const char *path)
{
	static const struct {
		const char *word;
		unsigned int effects;
	} fields[] = {
		{ "annotations." MANIFEST_ANNOTATION_PREFIX, AFFECTS_PROGRAM },
		{ "checksum", AFFECTS_PROGRAM },
		/* An annotation can make a webhook inject a proxy into the pod. */
		{ "annotations.", AFFECTS_PROGRAM | AFFECTS_START | AFFECTS_NETWORK },
		{ "initContainers[", AFFECTS_ALL },
		{ "].args", AFFECTS_PROGRAM },
		{ "].command", AFFECTS_PROGRAM },
		{ "Probe.", AFFECTS_PROGRAM },
		{ "].lifecycle", AFFECTS_PROGRAM | AFFECTS_START },
		{ "].env", AFFECTS_PROGRAM | AFFECTS_START },
		{ "].volumeMounts", AFFECTS_PROGRAM | AFFECTS_START },
		{ "securityContext", AFFECTS_PROGRAM | AFFECTS_START },
		{ "].image", AFFECTS_PROGRAM | AFFECTS_START | AFFECTS_IMAGE },
		{ "].resources", AFFECTS_PROGRAM | AFFECTS_START | AFFECTS_PLACE },
		{ "volumes[", AFFECTS_PROGRAM | AFFECTS_START | AFFECTS_PLACE },
		{ "terminationGracePeriodSeconds", 0 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(fields); i++)
		if (strstr(path, fields[i].word))
			return fields[i].effects;
	return AFFECTS_ALL;
}

static char *text_of(struct value value)
{
	if (!value.shown)
		return xstrdup("none");
	return cJSON_IsString(value.shown) ? xstrdup(value.shown->valuestring) : json_text(value.shown);
}

/* Describes an item of a list without its name, which the path already has. */
static char *contents_of(struct value item)
{
	_cleanup_json_ cJSON *rest = cJSON_Duplicate(item.shown, true);

	json_set(rest, "name", NULL);
	if (json_string_at(rest, "value") || json_string_at(rest, "image"))
		return xstrdup(json_string_at(rest, json_get(rest, "value") ? "value" : "image"));
	return json_text(rest);
}

static void compare(const char *path, struct value before, struct value after, struct template_change *change)
{
	const cJSON *any = after.real ? after.real : before.real, *first = first_of(after);
	_cleanup_free_ char *old = NULL, *new = NULL;

	if (!any || cJSON_Compare(before.real, after.real, true))
		return;
	first = first ? first : first_of(before);
	if (str_ends_with(path, "]") && !after.real) {
		strv_addf(&change->differences, "%s removed", path);
	} else if (str_ends_with(path, "]") && !before.real) {
		new = cJSON_IsObject(after.shown) ? contents_of(after) : text_of(after);
		strv_addf(&change->differences, "%s added: %s", path, new);
	} else if (cJSON_IsObject(any) || json_string_at(first, "name")) {
		compare_parts(path, before, after, cJSON_IsArray(any), change);
		return;
	} else if (cJSON_IsString(first)) {
		compare_words(path, before, after, &change->differences);
	} else {
		old = text_of(before);
		new = text_of(after);
		if (str_equal(old, new))
			strv_addf(&change->differences, "%s changed", path);
		else if (first)
			strv_addf(&change->differences, "%s changed to %s", path, new);
		else
			strv_addf(&change->differences, "%s %s -> %s", path, old, new);
	}
	change->effects |= effects_of(path);
}

void template_differences(const cJSON *before, const cJSON *after, struct template_change *change)
{
	_cleanup_json_secret_ cJSON *old = cJSON_Duplicate(before, true), *new = cJSON_Duplicate(after, true);
	const struct value was = { before, old }, is = { after, new };
	struct redactor redactor = { 0 };
	size_t first = change->differences.count;

	if (!old || !new)
		return;
	redact_in_object(&redactor, old);
	redact_in_object(&redactor, new);
	compare("", member_of(was, "spec"), member_of(is, "spec"), change);
	change->is_of_spec = change->differences.count > first;
	change->drops_anti_affinity =
	    json_first(json_at(before, REQUIRED_ANTI_AFFINITY)) &&
	    !cJSON_Compare(json_at(before, REQUIRED_ANTI_AFFINITY), json_at(after, REQUIRED_ANTI_AFFINITY), true);
	compare("", member_of(was, "metadata"), member_of(is, "metadata"), change);
	for (size_t i = first; i < change->differences.count; i++)
		replace_string(&change->differences.items[i], redact_quote(change->differences.items[i]));
	redactor_release(&redactor);
}

char *template_change_text(const struct template_change *change, size_t count)
{
	struct strv shown = change->differences;
	char *text;

	shown.count = shown.count > count ? count : shown.count;
	text = strv_join(&shown, "; ", "; ");
	if (shown.count < change->differences.count)
		replace_string(&text, xasprintf("%s; and %zu more", text, change->differences.count - shown.count));
	return text;
}

const struct object_change *investigation_change_of(const struct investigation *investigation, const char *object)
{
	ARRAY_FOR_EACH (change, investigation->changes, investigation->change_count)
		if (str_equal(change->object, object))
			return change;
	return NULL;
}

bool investigation_has_fatal_probe(const struct investigation *investigation, const char *server, int64_t since)
{
	ARRAY_FOR_EACH (event, investigation->events, investigation->event_count)
		if (str_equal(event->server, server) && event->is_of_consul && event->last_at >= since &&
		    str_equal(event->reason, "Unhealthy") && !str_starts_with(event->message, "Readiness"))
			return true;
	return false;
}

/* ------------------------------------------------------------------------------------------- releasing */

static void object_change_release(struct object_change *change)
{
	free(change->object);
	free(change->manager);
}

void connection_test_release(struct connection_test *test)
{
	free(test->from);
	free(test->to);
	free(test->host);
	free(test->failure);
}

static void events_free(struct server_event *events, size_t count)
{
	ARRAY_FOR_EACH (event, events, count) {
		free(event->server);
		free(event->reason);
		free(event->message);
	}
	free(events);
}

void investigation_release(struct investigation *investigation)
{
	events_free(investigation->events, investigation->event_count);
	events_free(investigation->former_events, investigation->former_event_count);
	free(investigation->template_change.from_image);
	object_change_release(&investigation->template_change.made);
	strv_release(&investigation->template_change.differences);
	for (size_t i = 0; i < investigation->change_count; i++)
		object_change_release(&investigation->changes[i]);
	free(investigation->changes);
	for (size_t i = 0; i < investigation->test_count; i++)
		connection_test_release(&investigation->tests[i]);
	free(investigation->tests);
	err_release(&investigation->tests_err);
	*investigation = (struct investigation){ 0 };
}
