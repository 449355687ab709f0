#include "kube/objects/selector.h"

#include "util/json.h"
#include "util/str.h"

int kube_selector_check(const cJSON *selector, struct err *err)
{
	const cJSON *labels = json_get(selector, "matchLabels"), *expressions = json_get(selector, "matchExpressions");

	if (selector && !cJSON_IsNull(selector) && !cJSON_IsObject(selector))
		return err_set(err, ERR_INVALID, "the selector is not an object");
	if (labels && !cJSON_IsNull(labels) && !cJSON_IsObject(labels))
		return err_set(err, ERR_INVALID, "matchLabels of the selector is not an object");
	if (expressions && !cJSON_IsNull(expressions) && !cJSON_IsArray(expressions))
		return err_set(err, ERR_INVALID, "matchExpressions of the selector is not a list");
	return 0;
}

/* Returns the value of a label, or NULL if the label does not exist. */
static const char *value_of(const cJSON *labels, const char *key)
{
	return key ? cJSON_GetStringValue(json_get(labels, key)) : NULL;
}

static bool is_among(const cJSON *values, const char *value)
{
	JSON_FOR_EACH (item, values)
		if (str_equal(cJSON_GetStringValue(item), value))
			return true;
	return false;
}

/* Evaluates one match expression. An unknown operator matches nothing, because the API server would reject it. */
static bool expression_matches(const cJSON *expression, const cJSON *labels)
{
	const char *relation = json_string_at(expression, "operator");
	const char *value = value_of(labels, json_string_at(expression, "key"));
	const cJSON *values = json_get(expression, "values");
	bool is_in = value && is_among(values, value);
	int64_t left, right;

	if (str_equal(relation, "In"))
		return is_in;
	if (str_equal(relation, "NotIn"))
		return !is_in;
	if (str_equal(relation, "Exists"))
		return value != NULL;
	if (str_equal(relation, "DoesNotExist"))
		return !value;
	if (str_to_int64(value, &left) < 0 ||
	    str_to_int64(cJSON_GetStringValue(cJSON_GetArrayItem(values, 0)), &right) < 0)
		return false;
	return (str_equal(relation, "Gt") && left > right) || (str_equal(relation, "Lt") && left < right);
}

bool kube_labels_match(const cJSON *wanted, const cJSON *labels)
{
	JSON_FOR_EACH (item, wanted) {
		const char *value = value_of(labels, item->string);

		if (!cJSON_IsString(item) || !value || !str_equal(value, item->valuestring))
			return false;
	}
	return true;
}

bool kube_expressions_match(const cJSON *expressions, const cJSON *labels)
{
	JSON_FOR_EACH (item, expressions)
		if (!expression_matches(item, labels))
			return false;
	return true;
}

bool kube_selector_matches(const cJSON *selector, const cJSON *labels)
{
	return cJSON_IsObject(selector) && kube_labels_match(json_get(selector, "matchLabels"), labels) &&
	       kube_expressions_match(json_get(selector, "matchExpressions"), labels);
}
