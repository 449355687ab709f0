#include "consul/model/settings/applied_once.h"

#include <string.h>

#include "consul/model/settings/agent_command.h"
#include "consul/model/settings/setting_match.h"
#include "consul/model/tls/encryption.h"
#include "util/json.h"

#define MANAGEMENT_POLICY "00000000-0000-0000-0000-000000000001"

/* Consul gives this description to a token from its configuration. The second text was used before version 1.11. */
static const char *const initial_descriptions[] = { "Initial Management Token", "Master Token", NULL };

/*
 * Each row maps the settings whose names start with `prefix` to a question. `key` replaces the prefix in
 * once_question.configured, and `loaded` replaces it in the agent's DebugConfig.
 */
static const struct source {
	enum once_kind kind;
	const char *prefix, *key, *loaded;
} sources[] = {
	{ ONCE_AUTOPILOT, "autopilot.", "", "Autopilot" },
	{ ONCE_MESH_CA, "connect.ca_provider", "ca_provider", "ConnectCAProvider" },
	{ ONCE_MESH_CA, "connect.ca_config.", "ca_config.", "ConnectCAConfig." },
	{ ONCE_GOSSIP_KEY, "encrypt", "secret", NULL },
	{ ONCE_MANAGEMENT_TOKEN, "acl_master_token", "secret", NULL },
	{ ONCE_MANAGEMENT_TOKEN, "acl.tokens.master", "secret", NULL },
	{ ONCE_MANAGEMENT_TOKEN, "acl.tokens.initial_management", "secret", NULL },
};

/* These functions return false if the response has an unexpected form. */
typedef bool comparison(const struct once_question *question, const cJSON *answer, struct once_difference *difference);
static comparison compare_entry, compare_values, compare_keyring, compare_tokens;

static const struct {
	const char *subject, *path, *permission;
	const char *reader; /* The arguments of the consul command that prints what is in force, without secrets. */
	long absent_status; /* This status, with absent_words in the response, means that the subject does not exist. */
	const char *absent_words;
	comparison *compare;
} kinds[] = {
	[ONCE_CONFIG_ENTRY] = { "the config entry", "/v1/config", "read permission for the entry", "config read", 404,
	                        "onfig entry not found", compare_entry },
	[ONCE_AUTOPILOT] = { "autopilot's configuration", "/v1/operator/autopilot/configuration", "operator:read",
	                     "operator autopilot get-config", 0, NULL, compare_values },
	[ONCE_MESH_CA] = { "the mesh CA's configuration", "/v1/connect/ca/configuration", "operator:write", NULL, 0,
	                   NULL, compare_values },
	[ONCE_GOSSIP_KEY] = { "the gossip key", "/v1/operator/keyring?local-only=true", "keyring:read", NULL, 0, NULL,
	                      compare_keyring },
	[ONCE_MANAGEMENT_TOKEN] = { "the initial management token", "/v1/acl/tokens?policy=" MANAGEMENT_POLICY,
	                            "acl:write", NULL, 403, "ACL not found", compare_tokens },
};

/* ------------------------------------------------------------------------------------------- questions */

static bool is_primary(const struct self *self)
{
	return str_is_empty(self->primary_datacenter) || str_equal(self->primary_datacenter, self->datacenter);
}

/* Consul ignores the settings of a feature that is disabled, and logs an error for a request about that feature. */
static bool applies(enum once_kind kind, const struct cluster_state *state, const struct self *self)
{
	switch (kind) {
	case ONCE_CONFIG_ENTRY:
		return is_primary(self);
	case ONCE_MESH_CA:
		return json_bool_at(self->loaded, "ConnectEnabled", false);
	case ONCE_GOSSIP_KEY: /* consul/observe/start/gossip_key.h compares the key of servers from `deploy`. */
		return self->gossip_encrypted && !statefulset_is_ours(&state->set);
	case ONCE_MANAGEMENT_TOKEN:
		return self->acls_enabled == 1 && is_primary(self);
	case ONCE_AUTOPILOT:
		break;
	}
	return true;
}

/* `source` is a member of setting_list.settings or of setting_list.config_entries. */
static char *place_of(const cJSON *source)
{
	_cleanup_free_ char *place = NULL;

	if (json_get(source, "object"))
		place = xasprintf("%s in %s", json_string_or(source, "file", ""), json_string_or(source, "object", ""));
	else if (json_get(source, "variable"))
		place = xasprintf("the variable %s", json_string_or(source, "variable", ""));
	else
		place = xasprintf("the flag %s", json_string_or(source, "flag", ""));
	return str_visible(place, 0);
}

/* Returns the question that has this path, after adding it if necessary. */
static struct once_question *question_for(struct once_questions *questions, enum once_kind kind, const char *path,
                                          const cJSON *source)
{
	struct once_question *added;

	ARRAY_FOR_EACH (question, questions->items, questions->count)
		if (str_equal(question->path, path))
			return question;
	added = ARRAY_PUSH(questions->items, questions->count);
	*added = (struct once_question){ .kind = kind, .path = xstrdup(path), .place = place_of(source) };
	added->subject = xstrdup(kinds[kind].subject);
	return added;
}

/* If several files have an entry of the same kind and name, Consul applies the first. */
static void add_entry(struct once_questions *questions, const cJSON *source)
{
	const cJSON *entry = json_get(source, "value");
	const char *kind = cJSON_GetStringValue(setting_find(entry, "kind"));
	const char *name = cJSON_GetStringValue(setting_find(entry, "name"));
	const char *partition = cJSON_GetStringValue(setting_find(entry, "partition"));
	const char *space = cJSON_GetStringValue(setting_find(entry, "namespace"));
	_cleanup_buf_ struct buf path = BUF_TEXT;
	_cleanup_free_ char *subject = NULL;
	struct once_question *question;

	/* These kinds have a single entry, whose name Consul sets itself. */
	if (str_equal(kind, "mesh"))
		name = "mesh";
	else if (str_equal(kind, "proxy-defaults"))
		name = "global";
	if (str_is_empty(kind) || str_is_empty(name) || strchr(name, '$'))
		return;
	if ((!str_is_empty(partition) && !str_equal(partition, "default")) ||
	    (!str_is_empty(space) && !str_equal(space, "default")))
		return;
	buf_addf(&path, "%s/", kinds[ONCE_CONFIG_ENTRY].path);
	buf_add_url(&path, kind);
	buf_addc(&path, '/');
	buf_add_url(&path, name);
	question = question_for(questions, ONCE_CONFIG_ENTRY, buf_text(&path), source);
	if (question->configured)
		return;
	subject = xasprintf("%s %s/%s", question->subject, kind, name);
	replace_string(&question->subject, str_visible(subject, 0));
	question->configured = cJSON_Duplicate(entry, true);
	question->is_from_secret = json_bool_at(source, "isSecret", false);
}

static const cJSON *find_path(const cJSON *json, const char *path)
{
	_cleanup_strv_ struct strv keys = STRV_INIT;

	strv_split(&keys, path, '.');
	ARRAY_FOR_EACH (key, keys.items, keys.count)
		json = setting_find(json, *key);
	return json;
}

static void set_path(cJSON *object, const char *path, const cJSON *value)
{
	_cleanup_strv_ struct strv keys = STRV_INIT;

	strv_split(&keys, path, '.');
	for (size_t i = 0; i + 1 < keys.count; i++) {
		if (!cJSON_IsObject(json_get(object, keys.items[i])))
			json_set(object, keys.items[i], cJSON_CreateObject());
		object = json_member(object, keys.items[i]);
	}
	if (keys.count > 0)
		json_set(object, keys.items[keys.count - 1], cJSON_Duplicate(value, true));
}

/* Returns whether the leader has started with this value, so that no other file or flag overrides it. */
static bool is_effective(const struct source *source, const cJSON *setting, const struct self *self)
{
	const cJSON *value = json_get(setting, "value"), *loaded = NULL;
	_cleanup_free_ char *path = NULL;

	if (source->loaded) {
		path = xasprintf("%s%s", source->loaded, setting->string + strlen(source->prefix));
		loaded = find_path(self->loaded, path);
	} else if (str_is_empty(cJSON_GetStringValue(value)) || agent_command_is_open(value->valuestring)) {
		return false;
	}
	if (loaded && !str_equal(cJSON_GetStringValue(loaded), "hidden"))
		return value && setting_matches(value, loaded);
	return value && !json_bool_at(setting, "mayBeOverridden", false);
}

/*
 * Returns whether the value is not the user's choice. `deploy` writes autopilot's defaults into every configuration.
 * The number of servers determines min_quorum, which `scale` sets and the finding min-quorum checks.
 */
static bool is_implied(const struct cluster_state *state, const cJSON *setting)
{
	_cleanup_json_ cJSON *defaults =
	    json_object("autopilot.cleanup_dead_servers", json_bool(true), "autopilot.last_contact_threshold",
	                json_string("200ms"), "autopilot.max_trailing_logs", json_int(250),
	                "autopilot.server_stabilization_time", json_string("10s"), NULL);
	const bool is_ours = statefulset_is_ours(&state->set);

	if (str_equal(setting->string, "autopilot.min_quorum"))
		return is_ours || state->owner.kind != OWNER_NONE ||
		       json_int_at(setting, "value", 0) != cluster_state_size(state) / 2 + 1;
	return is_ours && json_equal(json_get(setting, "value"), json_get(defaults, setting->string));
}

static void add_setting(struct once_questions *questions, const struct source *source, const cJSON *setting)
{
	struct once_question *question = question_for(questions, source->kind, kinds[source->kind].path, setting);
	_cleanup_free_ char *key = xasprintf("%s%s", source->key, setting->string + strlen(source->prefix));

	if (!question->configured)
		question->configured = cJSON_CreateObject();
	set_path(question->configured, key, json_get(setting, "value"));
	question->is_from_secret |= json_bool_at(setting, "isSecret", false);
	if (source->kind == ONCE_MANAGEMENT_TOKEN)
		question->token = json_string_at(question->configured, "secret");
}

static bool is_of_source(const struct source *source, const char *name)
{
	return str_ends_with(source->prefix, ".") ? str_starts_with(name, source->prefix)
	                                          : str_equal(name, source->prefix);
}

struct once_questions applied_once_questions(const struct cluster_state *state, const struct server *leader,
                                             const struct setting_list *list)
{
	const struct self *self = &leader->view.self;
	struct once_questions questions = { 0 };

	ARRAY_FOR_EACH (source, sources, ARRAY_SIZE(sources))
		JSON_FOR_EACH (setting, list->settings)
			if (is_of_source(source, setting->string) && applies(source->kind, state, self) &&
			    is_effective(source, setting, self) && !is_implied(state, setting))
				add_setting(&questions, source, setting);
	JSON_FOR_EACH (entry, list->config_entries)
		if (applies(ONCE_CONFIG_ENTRY, state, self))
			add_entry(&questions, entry);
	return questions;
}

const char *applied_once_permission(enum once_kind kind)
{
	return kinds[kind].permission;
}

void once_questions_release(struct once_questions *questions)
{
	ARRAY_FOR_EACH (question, questions->items, questions->count) {
		free(question->path);
		free(question->subject);
		free(question->place);
		json_free_secret(question->configured);
	}
	free(questions->items);
	*questions = (struct once_questions){ 0 };
}

/* --------------------------------------------------------------------------------------------- answers */

static bool compare_values(const struct once_question *question, const cJSON *answer,
                           struct once_difference *difference)
{
	if (!cJSON_IsObject(answer))
		return false;
	setting_describe_differences(question->configured, answer, question->is_from_secret, &difference->values);
	return true;
}

/* Consul adds no defaults to the free-form map Config, so an additional key in that map is a difference too. */
static bool compare_entry(const struct once_question *question, const cJSON *answer, struct once_difference *difference)
{
	const cJSON *config = json_get(answer, "Config"), *configured = setting_find(question->configured, "config");

	if (!json_string_at(answer, "Kind") || !compare_values(question, answer, difference))
		return false;
	JSON_FOR_EACH (member, cJSON_IsObject(config) ? config : NULL) {
		_cleanup_free_ char *key = str_visible(member->string, 0);

		if (!setting_find(configured, member->string))
			strv_addf(&difference->values, "config.%s is in force, but not in the configuration", key);
	}
	difference->is_of_controller = str_equal(json_string_at(answer, "Meta|external-source"), "kubernetes");
	strv_add(&difference->reader, "-kind");
	strv_add(&difference->reader, json_string_at(answer, "Kind"));
	strv_add(&difference->reader, "-name");
	strv_add(&difference->reader, json_string_or(answer, "Name", json_string_at(answer, "Kind")));
	return true;
}

static bool compare_keyring(const struct once_question *question, const cJSON *answer,
                            struct once_difference *difference)
{
	const char *key = json_string_or(question->configured, "secret", "");
	bool has_keys = false;

	JSON_FOR_EACH (ring, answer) {
		if (json_get(json_get(ring, "Keys"), key))
			return true;
		has_keys |= json_first(json_get(ring, "Keys")) != NULL;
	}
	strv_add(&difference->values, "the configured key is not in Consul's keyring, so a server that starts without "
	                              "data cannot join");
	return has_keys;
}

/* The request was sent with the configured token, so the list shows the secrets. */
static bool compare_tokens(const struct once_question *question, const cJSON *answer,
                           struct once_difference *difference)
{
	if (!cJSON_IsArray(answer) || !json_find(answer, "SecretID", question->token))
		return false;
	JSON_FOR_EACH (token, answer) {
		_cleanup_free_ char *accessor = str_visible(json_string_or(token, "AccessorID", ""), 0);

		if (str_is_one_of(json_string_at(token, "Description"), initial_descriptions) &&
		    !str_equal(json_string_at(token, "SecretID"), question->token))
			strv_addf(&difference->values,
			          "a token from an earlier configuration is still valid; its accessor ID is %s",
			          accessor);
	}
	return true;
}

static void difference_release(struct once_difference *difference)
{
	free(difference->subject);
	free(difference->place);
	strv_release(&difference->values);
	strv_release(&difference->reader);
}

bool applied_once_compare(const struct once_question *question, long http_status, const char *text,
                          struct cluster_state *state)
{
	struct once_differences *differences = &state->diagnostics.applied_once;
	_cleanup_json_secret_ cJSON *answer = http_status == 200 ? json_parse_or_null(text, strlen(text)) : NULL;
	const char *absent_words = kinds[question->kind].absent_words, *reader = kinds[question->kind].reader;
	struct once_difference difference = { .kind = question->kind };
	bool is_known = true;

	difference.is_absent =
	    absent_words && http_status == kinds[question->kind].absent_status && strstr(text, absent_words);
	if (reader && !difference.is_absent)
		strv_split(&difference.reader, reader, ' ');
	if (!difference.is_absent)
		is_known = kinds[question->kind].compare(question, answer, &difference);
	if (!is_known || (!difference.is_absent && difference.values.count == 0)) {
		difference_release(&difference);
		return is_known;
	}
	difference.subject = xstrdup(question->subject);
	difference.place = xstrdup(question->place);
	*ARRAY_PUSH(differences->items, differences->count) = difference;
	return true;
}

void once_differences_release(struct once_differences *differences)
{
	ARRAY_FOR_EACH (difference, differences->items, differences->count)
		difference_release(difference);
	free(differences->items);
	*differences = (struct once_differences){ 0 };
}
