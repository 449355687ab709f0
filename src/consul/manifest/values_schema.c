/* This file generates the JSON schema of the values file. */
#include "consul/manifest/values.h"

#include "util/json.h"
#include "util/mem.h"

static cJSON *schema_of_fields(const struct values_field *fields, bool with_null);

static cJSON *type(const char *name)
{
	return json_object("type", json_string(name), NULL);
}

static cJSON *quantity(void)
{
	return json_object("type", json_array(json_string("string"), json_string("number")), NULL);
}

static cJSON *choices(const struct values_field *field)
{
	cJSON *list = cJSON_CreateArray();

	for (size_t i = 0; field->choices[i]; i++)
		cJSON_AddItemToArray(list, json_string(field->choices[i]));
	return json_object("enum", list, NULL);
}

static cJSON *range(int64_t min, int64_t max)
{
	return json_object("type", json_string("integer"), "minimum", json_int(min), "maximum", json_int(max), NULL);
}

static cJSON *schema_of_option(const struct option *option)
{
	if (option->kind == OPTION_INT)
		return range(option->min, option->max);
	if (option->choices)
		return choices(&(struct values_field){ .choices = option->choices });
	return type(option->kind == OPTION_FLAG ? "boolean" : "string");
}

static cJSON *schema_of_value(const struct values_field *field)
{
	switch (field->kind) {
	case VALUES_OPTION:
		return schema_of_option(field->option);
	case VALUES_TEXT:
		return field->choices ? choices(field) : type("string");
	case VALUES_NUMBER:
		return field->max != 0 ? range(field->min, field->max) : type("number");
	case VALUES_FLAG:
		return type("boolean");
	case VALUES_PORT:
		return json_object("type", json_array(json_string("integer"), json_string("string")), NULL);
	case VALUES_QUANTITY:
		return quantity();
	case VALUES_TEXTS:
		return json_object("type", json_string("object"), "additionalProperties", type("string"), NULL);
	case VALUES_QUANTITIES:
		return json_object("type", json_string("object"), "additionalProperties", quantity(), NULL);
	case VALUES_OBJECT:
		if (field->is_switch)
			return json_object("anyOf", json_array(type("boolean"), schema_of_fields(field->fields, false)),
			                   NULL);
		return schema_of_fields(field->fields, field->keeps_null);
	case VALUES_SETTINGS:
		return json_object("type", json_array(json_string("object"), json_string("string")), NULL);
	case VALUES_FREE:
		break;
	}
	return type("object");
}

static cJSON *schema_of_fields(const struct values_field *fields, bool with_null)
{
	cJSON *properties = cJSON_CreateObject(), *required = cJSON_CreateArray();
	cJSON *schema = json_object("type", json_string("object"), "additionalProperties", json_bool(false),
	                            "properties", properties, NULL);

	for (const struct values_field *field = fields; field->name; field++) {
		cJSON *value = schema_of_value(field);

		if (field->is_list)
			value = json_object("type", json_string("array"), "items", value, NULL);
		if (with_null)
			value = json_object("anyOf", json_array(value, type("null")), NULL);
		json_set(value, "description", json_string(field->option ? field->option->help : field->help));
		json_set(properties, field->name, value);
		if (field->is_required)
			cJSON_AddItemToArray(required, json_string(field->name));
	}
	if (required->child)
		json_set(schema, "required", required);
	else
		cJSON_Delete(required);
	return schema;
}

char *values_schema(const struct values_options *options)
{
	_cleanup_free_ struct values_field *fields = values_all_fields(options);
	_cleanup_json_ cJSON *schema = schema_of_fields(fields, false);

	json_set(schema, "$schema", json_string("http://json-schema.org/draft-07/schema#"));
	json_set(schema, "title", json_string("Values of kubectl consul deploy"));
	return json_text_pretty(schema);
}
