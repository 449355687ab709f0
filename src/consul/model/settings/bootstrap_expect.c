#include "consul/model/settings/bootstrap_expect.h"

#include <string.h>

#include "consul/model/labels.h"
#include "consul/model/settings/rejoin_age.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

#define KEY_EXPECT "bootstrap_expect"
#define KEY_ALONE  "bootstrap"

/* ----------------------------------------------------------------------------------- configuration */

/* Returns the bootstrap_expect value of a configuration, or 0 if it has none. */
static int64_t number_in(const cJSON *config)
{
	int64_t number = json_int_at(config, KEY_EXPECT, 0);

	if (number > 0)
		return number;
	return json_bool_at(config, KEY_ALONE, false) ? 1 : 0;
}

int expect_config(const cJSON *config_map, cJSON **ret_config, struct err *err)
{
	const cJSON *text = json_get(json_get(config_map, "data"), MANIFEST_SERVER_FILE);

	if (!cJSON_IsString(text))
		return 0;
	return json_parse(text->valuestring, strlen(text->valuestring), ret_config, err);
}

/*
 * Reads bootstrap_expect from the ConfigMap into `expect`. Returns false if the setting is missing or the configuration
 * cannot be parsed. A parse error is stored in expect->err.
 */
static bool read_config_map(const cJSON *config_map, struct expect_state *expect)
{
	_cleanup_json_ cJSON *config = NULL;

	if (expect_config(config_map, &config, &expect->err) < 0)
		return false;
	expect->expect = number_in(config);
	if (expect->expect == 0)
		return false;
	expect->resource_version = xstrdup_null(json_string_at(config_map, "metadata.resourceVersion"));
	expect->can_change = expect->resource_version && manifest_is_ours(config_map);
	expect->waives_age = rejoin_age_is_waived(config);
	expect->config = TAKE(config);
	return true;
}

char *expect_apply(const struct cluster_state *seen, int64_t expect, bool waives_age)
{
	const struct expect_state *current = &seen->expect;
	cJSON *metadata = manifest_metadata_of(seen->namespace_name, seen->set.name, "-server");
	_cleanup_json_ cJSON *config = cJSON_Duplicate(current->config, true), *object = NULL;
	_cleanup_free_ char *text = NULL;

	/* The key keeps its position, so that the text is identical to the text that deploy renders. */
	if (json_get(config, KEY_EXPECT))
		cJSON_ReplaceItemInObjectCaseSensitive(config, KEY_EXPECT, json_int(expect));
	else
		json_set(config, KEY_EXPECT, json_int(expect));
	json_set(config, KEY_ALONE, NULL);
	rejoin_age_set_waived(config, waives_age);
	json_set(metadata, "resourceVersion", json_string(current->resource_version));
	text = json_text_pretty(config);
	object = json_object("apiVersion", json_string("v1"), "kind", json_string("ConfigMap"), "metadata", metadata,
	                     "data", json_object(MANIFEST_SERVER_FILE, json_string(text), NULL), NULL);
	return json_text(object);
}

/* --------------------------------------------------------------------------------------- pod template */

/*
 * Returns where the value is set, such as "-bootstrap-expect=1 of container consul in statefulset/registry" or
 * "server.json in configmap/registry".
 */
static char *place_of(const struct cluster_state *state)
{
	const struct agent_settings *agent = &state->agent;

	if (!agent->expect_place || strstr(agent->expect_place, " in configmap/") || !agent->container)
		return xstrdup_null(agent->expect_place);
	return xasprintf("%s of container %s in statefulset/%s", agent->expect_place, agent->container->name,
	                 state->set.name);
}

/* Reads the value from the pod template, which a new pod would use. Returns false if the value is unset or unknown. */
static bool read_template(const struct cluster_state *state, struct expect_state *expect)
{
	replace_string(&expect->place, place_of(state));
	if (state->agent.expect <= 0)
		return false;
	expect->expect = state->agent.expect;
	return true;
}

/* ------------------------------------------------------------------------------------ running servers */

static bool read_tags(const struct server *leader, struct expect_state *expect)
{
	if (!leader)
		return false;
	ARRAY_FOR_EACH (member, leader->view.members, leader->view.member_count)
		if (member->is_server && member->status == MEMBER_ALIVE && member->expect == 1) {
			expect->expect = 1;
			return true;
		}
	return false;
}

/*
 * Reads bootstrap_expect from the ConfigMap of a cluster that deploy created. Returns true if the result is final,
 * which can also be an error. Returns false if the caller should try the pod template and the gossip tags next.
 */
static bool read_ours(const cJSON *config_map, const struct err *unread, struct expect_state *expect)
{
	if (err_is_set(unread)) {
		if (unread->kind == ERR_NOT_FOUND)
			return false;
		err_copy(&expect->err, unread);
		return unread->kind != ERR_FORBIDDEN;
	}
	expect->known = read_config_map(config_map, expect);
	return expect->known || err_is_set(&expect->err);
}

static bool can_waive_age(const struct cluster_state *state, const struct expect_state *expect)
{
	if (!expect->can_change || (json_get(expect->config, REJOIN_AGE_SETTING) && !expect->waives_age))
		return false;
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (server->container && !rejoin_age_is_supported(server->container->image))
			return false;
	return state->agent.container && rejoin_age_is_supported(state->agent.container->image);
}

void expect_read(const struct cluster_state *state, const cJSON *config_map, const struct err *unread,
                 const struct server *leader, struct expect_state *ret_state)
{
	if (str_equal(state->set.managed_by, MANIFEST_MANAGED_BY) && read_ours(config_map, unread, ret_state)) {
		ret_state->can_waive_age = can_waive_age(state, ret_state);
		return;
	}
	ret_state->known = read_template(state, ret_state) || read_tags(leader, ret_state);
}
