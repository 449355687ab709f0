/* What the redactor remembers, and step two. Each rule marks bytes of the text. */
#include "consul/report/redact.h"

#include <string.h>

#include "secret_names.h"
#include "util/buf.h"
#include "util/json.h"

#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
#define SPACES  " \t\r\n"

/* IDs of Consul's anonymous token and built-in policy. */
#define WELL_KNOWN_ID "00000000-0000-0000-0000-00000000000"

enum {
	SECRET_MIN = 6,
	BEGINNING_MIN = 12, /* of a secret in a text that was cut */
	UUID_LENGTH = 36,
	UNKNOWN_MAX = 1000, /* further UUIDs get no number */
};

void redactor_release(struct redactor *redactor)
{
	strv_release_secret(&redactor->secrets);
	strv_release_secret(&redactor->unknown);
	strv_release(&redactor->names);
	strv_release(&redactor->ids);
}

void redactor_add_secret(struct redactor *redactor, const char *secret)
{
	if (secret && strlen(secret) >= SECRET_MIN)
		strv_add_once(&redactor->secrets, secret);
}

void redactor_add_name(struct redactor *redactor, const char *name)
{
	if (name)
		strv_add_once(&redactor->names, name);
}

void redactor_add_id(struct redactor *redactor, const char *id)
{
	if (id)
		strv_add_once(&redactor->ids, id);
}

/* ----------------------------------------------------------------------------------------------- rules */

struct marking {
	const char *text;
	char *marks; /* one for each byte; not 0: hidden */
};

static void mark(const struct marking *marking, const char *at, size_t length)
{
	memset(marking->marks + (at - marking->text), 1, length);
}

static bool is_public(const struct redactor *redactor, const char *text)
{
	for (size_t i = 0; i < redactor->names.count; i++)
		if (strstr(redactor->names.items[i], text))
			return true;
	return strv_contains(&redactor->ids, text);
}

/* Also its beginning, where a message was cut. */
static void mark_secret(const struct redactor *redactor, const struct marking *marking, const char *secret)
{
	_cleanup_secret_ char *beginning = xstrndup(secret, strnlen(secret, BEGINNING_MIN));
	const char *at = strstr(marking->text, beginning);

	if (at && is_public(redactor, secret))
		return;
	for (; at; at = strstr(at + 1, beginning)) {
		size_t same = 0;

		while (secret[same] && at[same] == secret[same])
			same++;
		if (!secret[same] || str_starts_with(at + same, "..."))
			mark(marking, at, same);
	}
}

static void mark_private_keys(const struct marking *marking)
{
	static const char title[] = "PRIVATE KEY-----";
	const char *at = marking->text;

	while ((at = strstr(at, title))) {
		const char *body = at + strlen(title), *end = strstr(body, "-----END");
		size_t length = end ? (size_t)(end - body) : strlen(body);

		mark(marking, body, length);
		at = end ? end + strcspn(end, "\n") : body + length;
	}
}

/* "://USER:PASSWORD@". */
static void mark_url_users(const struct marking *marking)
{
	for (const char *at = marking->text; (at = strstr(at, "://"));) {
		const char *end;

		at += strlen("://");
		end = str_last(at, strcspn(at, SPACES "/\""), '@');
		if (end)
			mark(marking, at, (size_t)(end - at));
	}
}

static void mark_random_words(const struct marking *marking)
{
	for (const char *at = marking->text; *at;) {
		size_t length = strspn(at, LETTERS "+/_-");

		if (length == 0) {
			at++;
			continue;
		}
		length += strspn(at + length, "=");
		if (word_is_random(at, length))
			mark(marking, at, length);
		at += length;
	}
}

/* The value in `=x`, `": "x y"` or `\":\"x\"` after a name; in ` x` after an option or a scheme. NULL: there is none.
 */
static const char *find_value(const char *name, size_t name_length, size_t *ret_length)
{
	const bool takes_space = *name == '-' || strncmp(name, "Bearer ", strlen("Bearer ")) == 0;
	const char *at = name + name_length;
	char quote[] = "?\n";

	at += strspn(at, "\\\"'");
	if (at[strspn(at, " ")] == '=' || *at == ':')
		at += strspn(at, " ") + 1;
	else if (*at != ' ' || !takes_space)
		return NULL;
	at += strspn(at, " [\\");
	if (*at == '{')
		return NULL; /* its members have names of their own */
	if (*at == '"' || *at == '\'') {
		quote[0] = *at++;
		*ret_length = strcspn(at, quote);
		return at;
	}
	if (str_starts_with(at, "Bearer ") || str_starts_with(at, "Basic "))
		at = strchr(at, ' ') + 1;
	*ret_length = strcspn(at, SPACES "\"',;&");
	return at;
}

static bool is_no_secret(const char *value, size_t length)
{
	_cleanup_secret_ char *copy = xstrndup(value, length);

	return value_is_harmless("secret", copy);
}

static void mark_named_values(const struct marking *marking)
{
	for (const char *at = marking->text; *at;) {
		size_t length = strspn(at, LETTERS "_-"), value_length = 0;
		const char *value = NULL;

		if (length > 0 && name_ends_in_secret(at, length))
			value = find_value(at, length, &value_length);
		if (value && !is_no_secret(value, value_length)) {
			mark(marking, value, value_length);
			at = value + value_length;
		} else {
			at += length ? length : 1;
		}
	}
}

/* ----------------------------------------------------------------------------------------------- UUIDs */

static bool is_uuid(const char *at)
{
	static const char form[] = "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";

	for (size_t i = 0; i < UUID_LENGTH; i++)
		if (!at[i] || !strchr(form[i] == '-' ? "-" : "0123456789abcdefABCDEF", at[i]))
			return false;
	return true;
}

/* Equal IDs get equal numbers, so that a reader can follow a server that is gone. */
static void add_uuid(struct redactor *redactor, const char *at, struct buf *out)
{
	_cleanup_secret_ char *id = xstrndup(at, UUID_LENGTH);
	size_t place = 0;

	if (strv_contains(&redactor->ids, id) || str_starts_with(id, WELL_KNOWN_ID)) {
		buf_adds(out, id);
		return;
	}
	while (place < redactor->unknown.count && !str_equal(redactor->unknown.items[place], id))
		place++;
	if (place == UNKNOWN_MAX) {
		buf_adds(out, HIDDEN);
		return;
	}
	strv_add_once(&redactor->unknown, id);
	buf_addf(out, "<id-%zu>", place + 1);
}

/* ---------------------------------------------------------------------------------------- all together */

char *redact_in_text(struct redactor *redactor, const char *text)
{
	const size_t length = strlen(text);
	_cleanup_free_ char *marks = xcalloc(length + 1, 1);
	const struct marking marking = { text, marks };
	struct buf out = BUF_INIT(3 * length + sizeof(HIDDEN));

	for (size_t i = 0; i < redactor->secrets.count; i++)
		mark_secret(redactor, &marking, redactor->secrets.items[i]);
	mark_private_keys(&marking);
	mark_url_users(&marking);
	mark_random_words(&marking);
	mark_named_values(&marking);
	for (size_t i = 0; i < length; i++) {
		if (!marks[i] && is_uuid(text + i) && !memchr(marks + i, 1, UUID_LENGTH)) {
			add_uuid(redactor, text + i, &out);
			i += UUID_LENGTH - 1;
		} else if (!marks[i]) {
			buf_addc(&out, text[i]);
		} else if (!marks[i + 1]) {
			buf_adds(&out, HIDDEN);
		}
	}
	return buf_detach(&out);
}

static void redact_in_string(struct redactor *redactor, char **string)
{
	char *text = *string;

	if (!text)
		return;
	*string = redact_in_text(redactor, text);
	free_secret(text);
}

void redact_in_strings(struct redactor *redactor, cJSON *json)
{
	redact_in_string(redactor, &json->string);
	if (cJSON_IsString(json))
		redact_in_string(redactor, &json->valuestring);
	for (cJSON *item = json->child; item; item = item->next)
		redact_in_strings(redactor, item);
}
