#include "consul/model/tokens/client_key.h"

#include <assert.h>
#include <zlib.h>

#include "consul/model/inventory/client_secrets.h"
#include "consul/model/inventory/machines.h"
#include "consul/model/tokens/own_tokens.h"

#define KEY_LETTERS "abcdefghijklmnopqrstuvwxyz0123456789-_."

/* A marked accessor ID has 16 random digits, then MARK, and then the installation's checksum. */
#define MARK "-8c05-ac1e"
enum { UUID_LENGTH = 36, MARK_AT = 18, KEY_LENGTH_MAX = 253 };

char *client_key(const char *kind, const char *name, const char *namespace_name)
{
	return xasprintf("%s.%s%s%s", kind, name ? name : "", namespace_name ? "." : "",
	                 namespace_name ? namespace_name : "");
}

struct client_parts client_key_split(const char *key)
{
	struct client_parts parts = { 0 };

	strv_split(&parts.words, key, '.');
	if (parts.words.count != 2 && parts.words.count != 3)
		return parts;
	parts.kind = parts.words.items[0];
	parts.name = *parts.words.items[1] ? parts.words.items[1] : NULL;
	parts.namespace_name = str_is_empty(parts.words.items[2]) ? NULL : parts.words.items[2];
	return parts;
}

void client_parts_release(struct client_parts *parts)
{
	strv_release(&parts->words);
}

bool client_key_is_own(const char *key)
{
	return str_starts_with(key, OWN_TOKEN_KIND ".");
}

/* Returns NULL unless the key stands for an own token. */
static const struct own_token_kind *own_kind_of(const char *key)
{
	const enum own_token own =
	    client_key_is_own(key) ? own_token_named(key + strlen(OWN_TOKEN_KIND ".")) : OWN_TOKENS;

	return own == OWN_TOKENS ? NULL : &own_token_kinds[own];
}

bool client_key_is_valid(const char *key)
{
	_cleanup_(client_parts_release) struct client_parts parts = client_key_split(key);

	if (!parts.kind || key[strspn(key, KEY_LETTERS)] || strlen(key) > KEY_LENGTH_MAX)
		return false;
	if (own_kind_of(key))
		return true;
	if (str_is_one_of(parts.kind, WORDS("machine", CLIENT_KIND_TOKEN)))
		return parts.name && parts.words.count == 2;
	if (str_is_one_of(parts.kind, WORDS("prometheus", CLIENT_KIND_UI)))
		return !parts.name && parts.namespace_name;
	return str_equal(parts.kind, "app") && parts.name && parts.namespace_name;
}

bool client_key_has_secret(const char *key)
{
	return strchr(key, '.') != strrchr(key, '.');
}

bool client_key_has_options(const char *key)
{
	return str_starts_with(key, "app.") || str_starts_with(key, CLIENT_KIND_TOKEN ".");
}

bool client_key_is_ui(const char *key)
{
	return str_starts_with(key, CLIENT_KIND_UI ".");
}

char *client_key_text(const char *key)
{
	const struct own_token_kind *own = own_kind_of(key);
	_cleanup_(client_parts_release) struct client_parts parts = client_key_split(key);

	assert(parts.kind && (parts.name || parts.namespace_name));
	if (own)
		return xstrdup(own->holder);
	if (parts.name && str_equal(parts.kind, CLIENT_KIND_TOKEN))
		return xstrdup(parts.name);
	if (!parts.namespace_name)
		return xasprintf("%s %s", parts.kind, parts.name);
	if (!parts.name)
		return xasprintf("%s in namespace %s", parts.kind, parts.namespace_name);
	return xasprintf("%s %s in namespace %s", parts.kind, parts.name, parts.namespace_name);
}

char *client_key_description(const char *key)
{
	const struct own_token_kind *own = own_kind_of(key);
	_cleanup_free_ char *text = client_key_text(key);

	if (own)
		return xstrdup(own->description ? own->description : "");
	return xasprintf("%s%s" CLIENT_DESCRIPTION_END,
	                 str_starts_with(key, CLIENT_KIND_TOKEN ".") ? CLIENT_KIND_TOKEN " " : "", text);
}

char *client_key_described(const char *description)
{
	_cleanup_strv_ struct strv words = STRV_INIT;
	_cleanup_free_ char *text = NULL, *key = NULL;

	if (!description || !str_ends_with(description, CLIENT_DESCRIPTION_END))
		return NULL;
	text = xstrndup(description, strlen(description) - strlen(CLIENT_DESCRIPTION_END));
	strv_split(&words, text, ' ');
	if (words.count == 2)
		key = client_key(words.items[0], words.items[1], NULL);
	else if (words.count == 4)
		key = client_key(words.items[0], NULL, words.items[3]);
	else if (words.count == 5)
		key = client_key(words.items[0], words.items[1], words.items[4]);
	return key && client_key_is_valid(key) && !client_key_is_own(key) ? TAKE(key) : NULL;
}

char *client_key_command(const char *key, struct command_target target)
{
	_cleanup_(client_parts_release) struct client_parts parts = client_key_split(key);
	const struct own_token_kind *own = own_kind_of(key);

	if (own)
		return printed_command(target, own->repair);
	if (str_equal(parts.kind, "machine"))
		return machine_renew_command(&(struct machine){ .name = parts.words.items[1] }, target);
	if (str_equal(parts.kind, CLIENT_KIND_UI))
		return printed_command(target, "ui --create-token");
	if (!parts.name)
		return printed_text(target, "kubectl consul client prometheus --to-namespace %s {set}",
		                    parts.namespace_name);
	if (!parts.namespace_name)
		return printed_text(target, "kubectl consul client token %s {set}", parts.name);
	return printed_text(target, "kubectl consul client app %s --to-namespace %s {set}", parts.name,
	                    parts.namespace_name);
}

static char *mark_of(const char *installation)
{
	const char *uid = installation ? installation : "";

	return xasprintf(MARK "%08lx", crc32_z(0, (const Bytef *)uid, strlen(uid)));
}

void client_accessor_mark(char *uuid, const char *installation)
{
	_cleanup_free_ char *mark = mark_of(installation);

	assert(strlen(uuid) == UUID_LENGTH);
	memcpy(uuid + MARK_AT, mark, UUID_LENGTH - MARK_AT + 1);
}

bool client_accessor_is_marked(const char *accessor)
{
	return strlen(accessor) == UUID_LENGTH && str_starts_with(accessor + MARK_AT, MARK);
}

bool client_accessor_is_of(const char *accessor, const char *installation)
{
	_cleanup_free_ char *mark = mark_of(installation);

	return client_accessor_is_marked(accessor) && str_ends_with(accessor, mark);
}
