#include "consul/model/tokens/own_tokens.h"

#include <openssl/evp.h>

#include "consul/model/access.h"
#include "consul/model/labels.h"
#include "consul/model/tokens/client_key.h"
#include "util/base64.h"

#define PROBE_HEADER "X-Consul-Token:"

/* All Consul versions accept KEY_MASTER, but 1.11 and later log a deprecation warning for it. */
#define KEY_MASTER   "agent_master"
#define KEY_RECOVERY "agent_recovery"

const struct own_token_kind own_token_kinds[OWN_TOKENS] = {
	[OWN_MANAGEMENT] = { "management", "the administrators", "-acl-bootstrap",
	                     "management token" CLIENT_DESCRIPTION_END, NULL, "deploy --reset-acls", true },
	[OWN_RECOVERY] = { "recovery", "the servers' recovery", "-acl", NULL, NULL, "deploy", true },
	[OWN_SERVERS] = { "servers", "the servers", "-acl", "the servers themselves" CLIENT_DESCRIPTION_END,
	                  "kubectl-consul-agent", "deploy --reset-acls", true },
	[OWN_PROBE] = { "probe", "the readiness probe", "-acl", "readiness probe of the servers" CLIENT_DESCRIPTION_END,
	                "kubectl-consul-probe", "deploy --reset-acls", true },
	[OWN_AGENT] = { "agent", "the client agents", "-agent", "client agents" CLIENT_DESCRIPTION_END,
	                "kubectl-consul-client", "client agent", false },
	[OWN_DATAPLANE] = { "dataplane", "consul-dataplane", "-dataplane", "consul-dataplane" CLIENT_DESCRIPTION_END,
	                    "kubectl-consul-dataplane", "client dataplane", false },
	[OWN_SNAPSHOT] = { "snapshot", "the backup jobs", "-snapshot", "scheduled snapshots" CLIENT_DESCRIPTION_END,
	                   "kubectl-consul-snapshot", "snapshot schedule", false },
};

enum own_token own_token_named(const char *name)
{
	enum own_token kind = 0;

	while (kind < OWN_TOKENS && !str_equal(own_token_kinds[kind].name, name))
		kind++;
	return kind;
}

/* ----------------------------------------------------------------------------------------------- Secrets */

static bool is_in_agent_file(enum own_token kind)
{
	return kind == OWN_RECOVERY || kind == OWN_SERVERS || kind == OWN_AGENT;
}

static char *text_of(const cJSON *secret, const char *key)
{
	const char *encoded = cJSON_GetStringValue(json_get(json_get(secret, "data"), key));
	_cleanup_buf_ struct buf bytes = { .max = BUF_TEXT_MAX, .secret = true };
	_cleanup_err_ struct err invalid = ERR_INIT;

	if (!encoded || base64_decode(encoded, &bytes, &invalid) < 0)
		return xstrdup("");
	return xstrdup(buf_text(&bytes));
}

static cJSON *agent_file_of(const cJSON *secret)
{
	_cleanup_secret_ char *text = text_of(secret, MANIFEST_AGENT_FILE);

	return json_parse_or_null(text, strlen(text));
}

static char *usable(const char *text)
{
	_cleanup_err_ struct err invalid = ERR_INIT;
	char *token = NULL;

	return text && access_parse_token(text, strlen(text), &token, &invalid) == 0 ? token : NULL;
}

char *own_token_read_key(const cJSON *secret, const char *key)
{
	_cleanup_secret_ char *text = text_of(secret, key);

	return usable(text);
}

char *own_token_read(enum own_token kind, const cJSON *secret)
{
	_cleanup_json_secret_ cJSON *file = is_in_agent_file(kind) ? agent_file_of(secret) : NULL;
	_cleanup_secret_ char *text = text_of(secret, kind == OWN_PROBE ? MANIFEST_KEY_PROBE : MANIFEST_KEY_TOKEN);

	/* KEY_RECOVERY takes precedence, as it does in Consul. */
	if (kind == OWN_RECOVERY)
		return usable(
		    json_string_or(file, "acl.tokens." KEY_RECOVERY, json_string_at(file, "acl.tokens." KEY_MASTER)));
	if (is_in_agent_file(kind))
		return usable(json_string_at(file, "acl.tokens.agent"));
	if (kind == OWN_PROBE)
		return str_starts_with(text, PROBE_HEADER) ? usable(text + strlen(PROBE_HEADER)) : NULL;
	return usable(text);
}

static cJSON *object_member(cJSON *json, const char *key)
{
	if (!cJSON_IsObject(json_get(json, key)))
		json_set(json, key, cJSON_CreateObject());
	return json_member(json, key);
}

static void add_text(cJSON *texts, const char *key, char *text)
{
	json_set(texts, key, json_string(text));
	free_secret(text);
}

/* The other settings in the file are kept. */
static void add_agent_files(cJSON *texts, enum own_token kind, const cJSON *secret, const char *token)
{
	_cleanup_json_secret_ cJSON *file = agent_file_of(secret);
	cJSON *tokens, *master;

	if (!cJSON_IsObject(file)) {
		json_free_secret(file);
		file = cJSON_CreateObject();
	}
	tokens = object_member(object_member(file, "acl"), "tokens");
	if (kind == OWN_RECOVERY)
		json_free_secret(cJSON_DetachItemFromObjectCaseSensitive(tokens, KEY_RECOVERY));
	json_set(tokens, kind == OWN_RECOVERY ? KEY_MASTER : "agent", json_string(token));
	add_text(texts, MANIFEST_AGENT_FILE, json_text(file));
	if (kind == OWN_AGENT)
		return;
	master = cJSON_DetachItemFromObjectCaseSensitive(tokens, KEY_MASTER);
	if (master && !json_get(tokens, KEY_RECOVERY))
		json_set(tokens, KEY_RECOVERY, TAKE(master));
	json_free_secret(master);
	add_text(texts, MANIFEST_AGENT_FILE_1_11, json_text(file));
}

cJSON *own_token_texts(enum own_token kind, const cJSON *secret, const char *token)
{
	cJSON *texts = cJSON_CreateObject();

	if (is_in_agent_file(kind))
		add_agent_files(texts, kind, secret, token);
	else if (kind == OWN_PROBE)
		add_text(texts, MANIFEST_KEY_PROBE, xasprintf(PROBE_HEADER " %s", token));
	else
		json_set(texts, MANIFEST_KEY_TOKEN, json_string(token));
	return texts;
}

/* ---------------------------------------------------------------------------------------- retired secrets */

char *token_fingerprint(const char *text)
{
	unsigned char digest[EVP_MAX_MD_SIZE];
	struct buf digits = BUF_TEXT;

	/* The digest fails only if the memory is exhausted. */
	if (EVP_Digest(text, strlen(text), digest, NULL, EVP_sha256(), NULL) != 1)
		abort();
	for (size_t i = 0; i < TOKEN_FINGERPRINT_LENGTH / 2; i++)
		buf_addf(&digits, "%02x", digest[i]);
	return buf_detach(&digits);
}

void retired_secrets_release(struct retired_secrets *retired)
{
	strv_release(&retired->entries);
	str_index_release(&retired->kinds);
}

/* An entry with an unknown kind comes from a later release. Like a recovery token, it selects no token for deletion. */
static void add_entry(struct retired_secrets *retired, const char *entry)
{
	const size_t length = strcspn(entry, ":");
	_cleanup_free_ char *name = xstrndup(entry, length);
	const enum own_token kind = own_token_named(name);

	if (!entry[length])
		return;
	strv_add(&retired->entries, entry);
	str_index_set(&retired->kinds, entry + length + 1, kind == OWN_TOKENS ? OWN_RECOVERY : kind);
}

void retired_secrets_decode(const cJSON *data, struct retired_secrets *ret)
{
	const char *text = json_string_or(data, TOKEN_RECORD_RETIRED, "");
	_cleanup_json_ cJSON *list = json_parse_or_null(text, strlen(text));

	retired_secrets_release(ret);
	JSON_FOR_EACH (entry, list)
		if (cJSON_IsString(entry))
			add_entry(ret, entry->valuestring);
}

void retired_secrets_encode(const struct retired_secrets *retired, cJSON *data)
{
	const size_t count = retired->entries.count;
	const size_t first = count > RETIRED_SECRETS_MAX ? count - RETIRED_SECRETS_MAX : 0;

	if (count > 0)
		add_text(data, TOKEN_RECORD_RETIRED,
		         json_text_take(json_strings(&(struct strv){ retired->entries.items + first, count - first })));
}

enum own_token retired_secrets_find(const struct retired_secrets *retired, const char *secret)
{
	_cleanup_free_ char *fingerprint = NULL;
	size_t kind;

	if (str_is_empty(secret) || retired->entries.count == 0)
		return OWN_TOKENS;
	fingerprint = token_fingerprint(secret);
	return str_index_find(&retired->kinds, fingerprint, &kind) ? (enum own_token)kind : OWN_TOKENS;
}

void retired_secrets_add(struct retired_secrets *retired, enum own_token kind, const char *secret)
{
	_cleanup_free_ char *fingerprint = NULL, *entry = NULL;

	if (str_is_empty(secret) || retired_secrets_have(retired, secret))
		return;
	fingerprint = token_fingerprint(secret);
	entry = xasprintf("%s:%s", own_token_kinds[kind].name, fingerprint);
	add_entry(retired, entry);
}
