/* This file decodes and edits autopilot's settings, and checks the responses to operations. */
#include <string.h>

#include "consul/agent/operation.h"
#include "consul/model/parse.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

#define KEY_MIGRATION     "DisableUpgradeMigration"
#define KEY_STABILIZATION "ServerStabilizationTime"
#define NO_SETTINGS       "the autopilot configuration has no valid CleanupDeadServers setting"

/* -------------------------------------------------------------------------------------------- reading */

static int read_json(const cJSON *json, struct autopilot_state *ret, struct err *err)
{
	const cJSON *cleans_up = json_get(json, "CleanupDeadServers"), *min_quorum = json_get(json, "MinQuorum");
	int64_t number = json_int_at(json, "MinQuorum", -1);

	if (!cJSON_IsBool(cleans_up))
		return err_set(err, ERR_INVALID, NO_SETTINGS);
	if (min_quorum && number < 0)
		return err_set(err, ERR_INVALID, "MinQuorum is not a number");
	ret->cleans_up = cJSON_IsTrue(cleans_up);
	ret->has_min_quorum = min_quorum != NULL;
	ret->min_quorum = min_quorum ? number : 0;
	ret->migrates = cJSON_IsFalse(json_get(json, KEY_MIGRATION));
	ret->stabilization_ms = parse_duration_ms(json_string_or(json, KEY_STABILIZATION, ""));
	ret->known = true;
	return 0;
}

int autopilot_decode_json(const char *text, size_t length, struct autopilot_state *ret, struct err *err)
{
	_cleanup_json_ cJSON *json = NULL;

	if (json_parse(text, length, &json, err) < 0)
		return -1;
	return read_json(json, ret, err);
}

/* Parses a line such as "CleanupDeadServers = true". Lines in other formats are skipped. */
static int read_line(char *line, struct autopilot_state *settings, struct err *err)
{
	char *equals = strstr(line, " = ");
	const char *value;

	if (!equals)
		return 0;
	*equals = '\0';
	value = equals + strlen(" = ");
	if (str_equal(line, "CleanupDeadServers")) {
		if (!str_equal(value, "true") && !str_equal(value, "false"))
			return err_set(err, ERR_INVALID, "CleanupDeadServers is neither true nor false");
		settings->known = true;
		settings->cleans_up = str_equal(value, "true");
	} else if (str_equal(line, "MinQuorum")) {
		if (str_to_int64(value, &settings->min_quorum) < 0 || settings->min_quorum < 0)
			return err_set(err, ERR_INVALID, "MinQuorum is not a number");
		settings->has_min_quorum = true;
	} else if (str_equal(line, KEY_STABILIZATION)) {
		settings->stabilization_ms = parse_duration_ms(value);
	} else if (str_equal(line, KEY_MIGRATION)) {
		settings->migrates = str_equal(value, "false");
	}
	return 0;
}

int autopilot_decode_text(const char *text, size_t length, struct autopilot_state *ret, struct err *err)
{
	_cleanup_free_ char *copy = xstrndup(text, length);
	struct autopilot_state settings = { 0 };
	char *line, *state = NULL;

	for (line = strtok_r(copy, "\r\n", &state); line; line = strtok_r(NULL, "\r\n", &state))
		if (read_line(line, &settings, err) < 0)
			return -1;
	if (!settings.known)
		return err_set(err, ERR_INVALID, NO_SETTINGS);
	settings.err = ret->err;
	*ret = settings;
	return 0;
}

/* ------------------------------------------------------------------------------------------- changing */

/*
 * Parses the autopilot configuration in `text`, and sets `key` to `value`. *ret_body receives the edited JSON, or NULL
 * if `key` already has that value. *ret_index receives the ModifyIndex. Takes ownership of `value`.
 */
static int edit(const char *text, size_t length, const char *key, cJSON *value, char **ret_body, int64_t *ret_index,
                struct err *err)
{
	_cleanup_json_ cJSON *json = NULL, *wanted = value;
	struct autopilot_state now = { 0 };
	int64_t index;
	bool is_so;

	if (json_parse(text, length, &json, err) < 0 || read_json(json, &now, err) < 0)
		return -1;
	if (!json_get(json, key))
		return err_set(err, ERR_NOT_FOUND, "the autopilot configuration has no %s", key);
	index = json_int_at(json, "ModifyIndex", -1);
	if (index < 0)
		return err_set(err, ERR_INVALID, "the autopilot configuration has no ModifyIndex");
	is_so = cJSON_Compare(json_get(json, key), wanted, true);
	while (json_get(json, key)) /* The key may occur more than once. */
		json_set(json, key, NULL);
	json_set(json, key, TAKE(wanted));
	*ret_index = index;
	*ret_body = is_so ? NULL : json_text(json);
	return 0;
}

int operation_edit_min_quorum(const char *text, size_t length, const char *argument, char **ret_body,
                              int64_t *ret_index, struct err *err)
{
	int64_t wanted;

	if (str_to_int64(argument, &wanted) < 0)
		return err_set(err, ERR_INVALID, "\"%s\" is not a number", argument);
	return edit(text, length, "MinQuorum", json_int(wanted), ret_body, ret_index, err);
}

int operation_edit_stabilization(const char *text, size_t length, const char *argument, char **ret_body,
                                 int64_t *ret_index, struct err *err)
{
	struct autopilot_state now = { 0 };

	if (autopilot_decode_json(text, length, &now, err) < 0)
		return -1;
	/* The user may have chosen a value since the last observation. */
	if (now.stabilization_ms != STABILIZATION_DEFAULT_MS && now.stabilization_ms != STABILIZATION_SHORT_MS) {
		*ret_body = NULL;
		return 0;
	}
	return edit(text, length, KEY_STABILIZATION, json_string(argument), ret_body, ret_index, err);
}

int operation_edit_migration(const char *text, size_t length, const char *argument, char **ret_body, int64_t *ret_index,
                             struct err *err)
{
	return edit(text, length, KEY_MIGRATION, json_bool(str_equal(argument, "1")), ret_body, ret_index, err);
}

/* -------------------------------------------------------------------------------------------- answers */

/*
 * Parses the response to an operation. Invalid JSON causes ERR_PROTOCOL, because the operation was already sent, and
 * its outcome is therefore unknown.
 */
static int parse_answer(const char *text, size_t length, cJSON **ret_json, struct err *err)
{
	if (json_parse(text, length, ret_json, err) == 0)
		return 0;
	err->kind = ERR_PROTOCOL;
	return -1;
}

int operation_check_changed(const char *text, size_t length, struct err *err)
{
	_cleanup_json_ cJSON *json = NULL;

	if (parse_answer(text, length, &json, err) < 0)
		return -1;
	if (cJSON_IsTrue(json))
		return 0;
	if (cJSON_IsFalse(json))
		return err_set(err, ERR_CONFLICT, "another user changed the settings at the same time");
	return err_set(
	    err, ERR_PROTOCOL,
	    "cannot tell whether the change was applied: Consul's response is neither \"true\" nor \"false\"");
}

int operation_check_transferred(const char *text, size_t length, struct err *err)
{
	_cleanup_json_ cJSON *json = NULL;

	if (parse_answer(text, length, &json, err) < 0)
		return -1;
	if (!json_bool_at(json, "Success", false))
		return err_set(err, ERR_FAILED, "the leader did not confirm the transfer");
	return 0;
}
