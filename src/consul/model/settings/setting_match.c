#include "consul/model/settings/setting_match.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "consul/model/parse.h"
#include "consul/model/redact.h"
#include "util/json.h"

#define NS_PER_MS 1e6
#define ROUNDING  0.011 /* Consul rounds the weights of a service-splitter to hundredths. */

static const struct {
	const char *configured, *actual;
} aliases[] = { { "ca_provider", "Provider" }, { "ca_config", "Config" }, { "peer_name", "Peer" } };

static bool is_same_name(const char *a, const char *b)
{
	for (;; a++, b++) {
		a += strspn(a, "_");
		b += strspn(b, "_");
		if (!*a || tolower((unsigned char)*a) != tolower((unsigned char)*b))
			return !*a && !*b;
	}
}

/* HCL turns a block into a list of one object, and Consul accepts a single value in place of a list. */
static const cJSON *unwrapped(const cJSON *value)
{
	return cJSON_IsArray(value) && cJSON_GetArraySize(value) == 1 ? value->child : value;
}

const cJSON *setting_find(const cJSON *object, const char *name)
{
	object = unwrapped(object);
	if (!cJSON_IsObject(object))
		return NULL;
	if (json_get(object, name))
		return json_get(object, name);
	JSON_FOR_EACH (member, object)
		if (is_same_name(member->string, name))
			return member;
	ARRAY_FOR_EACH (alias, aliases, ARRAY_SIZE(aliases))
		if (is_same_name(alias->configured, name))
			return json_get(object, alias->actual);
	return NULL;
}

/* Converts a number, a boolean, or a string that holds one of them or a duration. Durations are in nanoseconds. */
static bool to_number(const cJSON *value, double *ret_number)
{
	const char *text = cJSON_GetStringValue(value);
	char *end = NULL;

	if (cJSON_IsNumber(value))
		*ret_number = value->valuedouble;
	else if (cJSON_IsTrue(value) || str_equal_nocase(text, "true"))
		*ret_number = 1;
	else if (!value || cJSON_IsNull(value) || cJSON_IsFalse(value) || str_equal_nocase(text, "false"))
		*ret_number = 0;
	else if (text && parse_duration_ms(text) >= 0)
		*ret_number = (double)parse_duration_ms(text) * NS_PER_MS;
	else if (text)
		*ret_number = strtod(text, &end);
	else
		return false;
	return !end || !*end;
}

/* Returns whether the text leaves the value to Consul, or has a placeholder that is replaced when the pod starts. */
static bool is_open(const char *text)
{
	return !*text || str_has_any(text, WORDS("$", "HOST_IP", "POD_IP", "HOSTNAME"));
}

static bool scalar_matches(const cJSON *configured, const cJSON *actual)
{
	const char *text = cJSON_GetStringValue(configured);
	double a, b;

	if (cJSON_IsNull(configured) || (text && is_open(text)))
		return true;
	if (text && str_equal_nocase(text, cJSON_GetStringValue(actual)))
		return true;
	/* The Community Edition omits the default namespace and partition. */
	if (!actual && str_equal(text, "default"))
		return true;
	return to_number(configured, &a) && to_number(actual, &b) && a - b < ROUNDING && b - a < ROUNDING;
}

static bool has_match(const cJSON *configured, const cJSON *list)
{
	JSON_FOR_EACH (item, list)
		if (setting_matches(configured, item))
			return true;
	return false;
}

/* Several HCL blocks with the same name form a list, which Consul merges if it expects a map. */
static bool list_matches(const cJSON *configured, const cJSON *actual)
{
	const bool is_list = cJSON_IsArray(actual);

	if (is_list && cJSON_GetArraySize(configured) != cJSON_GetArraySize(actual))
		return false;
	JSON_FOR_EACH (item, configured)
		if (is_list ? !has_match(item, actual) : !setting_matches(item, actual))
			return false;
	return true;
}

bool setting_matches(const cJSON *configured, const cJSON *actual)
{
	configured = unwrapped(configured);
	if (cJSON_IsArray(configured))
		return list_matches(configured, actual);
	if (!cJSON_IsObject(configured))
		return scalar_matches(configured, unwrapped(actual));
	JSON_FOR_EACH (member, configured)
		if (!setting_matches(member, setting_find(actual, member->string)))
			return false;
	return true;
}

/* Returns whether the value is one of the words that Consul defines for the key, or a duration. */
static bool is_keyword(const char *key, const char *text)
{
	static const char *const keys[] = { "protocol", "mode", "action", "ca_provider", "private_key_type", NULL };

	if (!text)
		return false;
	for (const char *const *name = keys; *name; name++)
		if (is_same_name(key, *name))
			return true;
	return parse_duration_ms(text) > 0;
}

static char *value_text(const char *key, const cJSON *value)
{
	if (!value || cJSON_IsNull(value))
		return xstrdup("not set");
	if (is_keyword(key, cJSON_GetStringValue(value)))
		return json_text(value);
	if (cJSON_IsArray(value))
		return xasprintf("a list of %d", cJSON_GetArraySize(value));
	return redact_setting(key, value);
}

static void describe_value(const char *name, const char *key, const cJSON *configured, const cJSON *actual,
                           bool hides_values, struct strv *sentences)
{
	_cleanup_free_ char *wanted = value_text(key, configured), *found = value_text(key, actual);
	_cleanup_free_ char *sentence = NULL;

	if (hides_values || str_equal(wanted, found))
		sentence = xasprintf("%s has another value in force", name);
	else
		sentence = xasprintf("%s is %s in the configuration, but %s in force", name, wanted, found);
	strv_take(sentences, redact_quote(sentence));
}

static void describe_members(const char *prefix, const cJSON *configured, const cJSON *actual, bool hides_values,
                             struct strv *sentences)
{
	JSON_FOR_EACH (member, configured) {
		const cJSON *value = unwrapped(member), *other = setting_find(actual, member->string);
		_cleanup_free_ char *name = xasprintf("%s%s", prefix, member->string), *inner = xasprintf("%s.", name);
		const bool is_long_list = cJSON_IsArray(other) && other->child && other->child->next;

		if (setting_matches(value, other))
			continue;
		if (cJSON_IsObject(value) && !is_long_list)
			describe_members(inner, value, other, hides_values, sentences);
		else if (cJSON_IsObject(value) && !hides_values)
			strv_take(sentences, xasprintf("%s has 1 item in the configuration, but %d in force", name,
			                               cJSON_GetArraySize(other)));
		else
			describe_value(name, member->string, value, other, hides_values, sentences);
	}
}

void setting_describe_differences(const cJSON *configured, const cJSON *actual, bool hides_values,
                                  struct strv *sentences)
{
	describe_members("", configured, actual, hides_values, sentences);
	ARRAY_FOR_EACH (sentence, sentences->items, sentences->count)
		replace_string(sentence, str_visible(*sentence, 0));
}
