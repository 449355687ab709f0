#include "consul/model/tokens/declaration.h"

#include "consul/model/inventory/client_secrets.h"
#include "util/clock.h"

enum { SHOWN_MAX = 128, LIFETIME_MIN_S = 60 };

/* `key` is the member of "clients", and `kind` starts the client's key. */
static const struct {
	const char *key, *kind;
	bool is_list;
} kinds[DECLARED_KINDS] = {
	[DECLARED_AGENTS] = { "agents", DECLARED_AGENTS_KEY, false },
	[DECLARED_DNS] = { "dns", DECLARED_DNS_KEY, false },
	[DECLARED_PROMETHEUS] = { "prometheus", "prometheus", false },
	[DECLARED_APP] = { "apps", "app", true },
	[DECLARED_TOKEN] = { "tokens", CLIENT_KIND_TOKEN, true },
};

static const char *const grant_keys[GRANT_OPTIONS] = { "read", "write", "lock", "policies" };

void declaration_release(struct declaration *declaration)
{
	ARRAY_FOR_EACH (client, declaration->clients, declaration->count) {
		free(client->key);
		cJSON_Delete(client->settings);
		grants_release(&client->grants);
	}
	free(declaration->clients);
	str_index_release(&declaration->positions);
	*declaration = (struct declaration){ 0 };
}

const struct declared_client *declaration_find(const struct declaration *declaration, const char *key)
{
	size_t position;

	return str_index_find(&declaration->positions, key, &position) ? &declaration->clients[position] : NULL;
}

char *declared_text(const char *key)
{
	_cleanup_free_ char *text = NULL;

	if (str_equal(key, DECLARED_AGENTS_KEY))
		return xstrdup("client agents");
	if (str_equal(key, DECLARED_DNS_KEY))
		return xstrdup("requests without a token");
	text = client_key_text(key);
	return xasprintf("%s%s", str_starts_with(key, CLIENT_KIND_TOKEN ".") ? CLIENT_KIND_TOKEN " " : "", text);
}

/* ------------------------------------------------------------------------------------------- one client */

static int read_permission(enum grant_option option, const char *value, struct grants *ret, struct err *err)
{
	_cleanup_free_ char *shown = str_visible(value, SHOWN_MAX);

	if (option == GRANT_POLICY && !grants_is_policy_name(value))
		return err_set(err, ERR_CONFIG, "policies: \"%s\" must be the name of one ACL policy", shown);
	if (option != GRANT_POLICY && grants_prefix_problem(value))
		return err_set(err, ERR_CONFIG, "%s: \"%s\" %s", grant_keys[option], shown,
		               grants_prefix_problem(value));
	strv_add_once(&ret->of[option], value);
	return 0;
}

static int read_grants(struct declared_client *client, struct err *err)
{
	const char *expires = json_string_at(client->settings, "expires");
	struct grants *grants = &client->grants;

	for (enum grant_option option = 0; option < GRANT_OPTIONS; option++)
		JSON_FOR_EACH (value, json_get(client->settings, grant_keys[option]))
			if (read_permission(option, cJSON_IsString(value) ? value->valuestring : "", grants, err) < 0)
				return -1;
	grants->is_read_only = json_bool_at(client->settings, "readOnly", false);
	grants->lifetime_s = expires ? clock_parse_period_ms(expires) / 1000 : 0;
	if (expires && grants->lifetime_s < LIFETIME_MIN_S)
		return err_set(err, ERR_CONFIG, "expires must be a duration of at least 1m, such as 8h or 30d");
	if (grants->is_read_only && grants_may_write(grants))
		return err_set(
		    err, ERR_CONFIG,
		    "readOnly cannot be combined with write, lock or policies, because they can grant write access");
	if (client->kind == DECLARED_TOKEN && grants_count(grants) == 0)
		return err_set(err, ERR_CONFIG, "a token needs read, write, lock, policies or readOnly");
	return 0;
}

static bool is_namespace(const char *name)
{
	return grants_is_name(name) && !strchr(name, '_');
}

static int read_key(struct declared_client *client, const char *home, struct err *err)
{
	const char *namespace_name = json_string_or(client->settings, "namespace", home);
	const char *name = kinds[client->kind].is_list ? json_string_or(client->settings, "name", "") : NULL;
	_cleanup_free_ char *shown = str_visible(name ? name : "", SHOWN_MAX);

	if (!declared_has_own_token(client)) {
		client->key = xstrdup(kinds[client->kind].kind);
		return 0;
	}
	if (name && !grants_is_name(name))
		return err_set(err, ERR_CONFIG, "the name \"%s\" is invalid: use " GRANTS_NAME_RULE, shown);
	if (client->kind == DECLARED_APP && str_equal(name, "consul"))
		return err_set(err, ERR_CONFIG, "the name \"consul\" is reserved for the servers");
	if (json_get(client->settings, "namespace") && !is_namespace(namespace_name))
		return err_set(err, ERR_CONFIG,
		               "namespace must be the name of a namespace: lower-case letters, digits and -");
	client->key =
	    client_key(kinds[client->kind].kind, name, client->kind == DECLARED_TOKEN ? NULL : namespace_name);
	return 0;
}

static int add_client(struct declaration *declaration, enum declared_kind kind, const cJSON *value, const char *home,
                      struct err *err)
{
	struct declared_client *client = ARRAY_PUSH(declaration->clients, declaration->count);
	_cleanup_free_ char *text = NULL;

	*client = (struct declared_client){ .kind = kind };
	client->settings = cJSON_IsObject(value) ? cJSON_Duplicate(value, true) : cJSON_CreateObject();
	if (read_key(client, home, err) < 0 || (kinds[kind].is_list && read_grants(client, err) < 0))
		return -1;
	if (!declaration_find(declaration, client->key)) {
		str_index_set(&declaration->positions, client->key, declaration->count - 1);
		return 0;
	}
	text = declared_text(client->key);
	return err_set(err, ERR_CONFIG, "%s is listed twice", text);
}

/* ------------------------------------------------------------------------------------------ all clients */

static int add_kind(struct declaration *declaration, enum declared_kind kind, const cJSON *value, const char *home,
                    struct err *err)
{
	size_t position = 0;

	if (!kinds[kind].is_list) {
		if (!value || cJSON_IsFalse(value) || add_client(declaration, kind, value, home, err) == 0)
			return 0;
		return err_wrap(err, DECLARATION_KEY ".%s", kinds[kind].key);
	}
	JSON_FOR_EACH (item, value) {
		if (add_client(declaration, kind, item, home, err) < 0)
			return err_wrap(err, DECLARATION_KEY ".%s[%zu]", kinds[kind].key, position);
		position++;
	}
	return 0;
}

/* The name of a Secret cannot contain "_", so two applications can need the same one. */
static int check_secret_names(const struct declaration *declaration, struct err *err)
{
	_cleanup_(str_index_release) struct str_index seen = { 0 };

	for (size_t i = 0; i < declaration->count; i++) {
		const struct declared_client *client = &declaration->clients[i];
		_cleanup_free_ char *secret = client_secret_app_name("", client->key);
		size_t other;

		if (client->kind != DECLARED_APP)
			continue;
		if (str_index_find(&seen, secret, &other))
			return err_set(err, ERR_CONFIG, DECLARATION_KEY ".apps: %s and %s would have the same Secret",
			               json_string_at(declaration->clients[other].settings, "name"),
			               json_string_at(client->settings, "name"));
		str_index_set(&seen, secret, i);
	}
	return 0;
}

int declaration_of_values(const cJSON *clients, const char *namespace_name, struct declaration *ret, struct err *err)
{
	ret->exists = clients != NULL;
	for (enum declared_kind kind = 0; kind < DECLARED_KINDS; kind++)
		if (add_kind(ret, kind, json_get(clients, kinds[kind].key), namespace_name, err) < 0)
			return -1;
	return check_secret_names(ret, err);
}

static void add_value(cJSON *clients, enum declared_kind kind, const cJSON *settings)
{
	const char *key = kinds[kind].key;

	if (!kinds[kind].is_list) {
		json_set(clients, key, json_first(settings) ? cJSON_Duplicate(settings, true) : json_bool(true));
		return;
	}
	if (!json_get(clients, key))
		json_set(clients, key, cJSON_CreateArray());
	cJSON_AddItemToArray(json_member(clients, key), cJSON_Duplicate(settings, true));
}

cJSON *declaration_values(const struct declaration *declaration)
{
	cJSON *clients = declaration->exists ? cJSON_CreateObject() : NULL;

	ARRAY_FOR_EACH (client, declaration->clients, declaration->count)
		add_value(clients, client->kind, client->settings);
	return clients;
}

/* ------------------------------------------------------------------------------------------- the record */

char *declaration_encode(const struct declaration *declaration)
{
	cJSON *json;

	if (!declaration->exists)
		return NULL;
	json = cJSON_CreateObject();
	ARRAY_FOR_EACH (client, declaration->clients, declaration->count)
		cJSON_AddItemToObject(json, client->key, cJSON_Duplicate(client->settings, true));
	return json_text_take(json);
}

static int add_stored(cJSON *clients, const cJSON *settings, struct err *err)
{
	_cleanup_free_ char *word = xstrndup(settings->string, strcspn(settings->string, "."));

	for (enum declared_kind kind = 0; kind < DECLARED_KINDS; kind++)
		if (str_equal(word, kinds[kind].kind) && cJSON_IsObject(settings)) {
			add_value(clients, kind, settings);
			return 0;
		}
	return err_set(err, ERR_CONFIG, "it has an unknown kind of client");
}

int declaration_decode(const cJSON *data, const char *namespace_name, struct declaration *ret, struct err *err)
{
	const char *text = json_string_at(data, TOKEN_RECORD_DECLARED);
	_cleanup_json_ cJSON *stored = text ? json_parse_or_null(text, strlen(text)) : NULL;
	_cleanup_json_ cJSON *clients = cJSON_CreateObject();

	if (!text)
		return 0;
	if (!cJSON_IsObject(stored))
		return err_set(err, ERR_CONFIG, "it is not a JSON object");
	JSON_FOR_EACH (settings, stored)
		if (add_stored(clients, settings, err) < 0)
			return -1;
	return declaration_of_values(clients, namespace_name, ret, err);
}
