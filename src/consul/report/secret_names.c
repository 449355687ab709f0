#include "secret_names.h"

#include <arpa/inet.h>
#include <string.h>

#include "util/str.h"

#define DIGITS "0123456789"
#define LOWER  "abcdefghijklmnopqrstuvwxyz"
#define UPPER  "ABCDEFGHIJKLMNOPQRSTUVWXYZ"

enum {
	NAME_BYTES = 256, /* of a longer name its end counts */
	NUMBER_MAX = 12,  /* characters, with the unit */
	RANDOM_MIN = 20,
};

static const char *const secret_words[] = {
	"token",      "tokens",      "secret",  "secretid",      "password", "passwd", "pass",    "passphrase", "pwd",
	"credential", "credentials", "license", "authorization", "bearer",   "key",    "encrypt", NULL,
};

/* Ends of the names of settings whose values help to find a fault. */
static const char *const harmless_words[] = {
	"datacenter", "domain",   "node",     "nodename",    "nodeid",        "servername", "policy",
	"version",    "level",    "addr",     "addrs",       "address",       "join",       "joinlan",
	"joinwan",    "strategy", "provider", "provisioner", "provisionedby", NULL,
};

static const char *const path_words[] = { "file", "path", "dir", NULL };

static const char *const booleans[] = { "true", "false", "on", "off", "yes", "no", "null", "hidden", NULL };

static void fold(const char *name, size_t length, char ret[NAME_BYTES])
{
	size_t count = 0;

	for (size_t i = length < NAME_BYTES ? 0 : length - NAME_BYTES + 1; i < length; i++)
		if (name[i] != '_' && name[i] != '-')
			ret[count++] = name[i] >= 'A' && name[i] <= 'Z' ? LOWER[name[i] - 'A'] : name[i];
	ret[count] = '\0';
}

static bool ends_in(const char *name, size_t length, const char *const *words)
{
	char folded[NAME_BYTES];

	fold(name, length, folded);
	for (; *words; words++)
		if (str_ends_with(folded, *words))
			return true;
	return false;
}

bool name_ends_in_secret(const char *name, size_t length)
{
	return ends_in(name, length, secret_words);
}

bool name_has_secret(const char *name)
{
	char folded[NAME_BYTES];

	fold(name, strlen(name), folded);
	for (const char *const *word = secret_words; *word; word++)
		if (strstr(folded, *word))
			return true;
	return false;
}

/* ---------------------------------------------------------------------------------------------- values */

static bool is_made_of(const char *text, const char *characters)
{
	return text[strspn(text, characters)] == '\0';
}

/* "3", "-1", "1m30s", "128Mi". */
static bool is_number(const char *value)
{
	const char *digits = value + (*value == '-');

	return strlen(value) <= NUMBER_MAX && strspn(digits, DIGITS) > 0 && is_made_of(digits, DIGITS ".hmsKMGiB%");
}

static bool is_duration(const char *value)
{
	return is_number(value) && str_ends_with(value, "s");
}

/* "tcp://10.0.0.1:8500", "[::1]:8500", "::". */
static bool is_address(const char *value)
{
	const char *scheme_end = value + strspn(value, LOWER);
	const char *host = str_starts_with(scheme_end, "://") ? scheme_end + strlen("://") : value;
	bool has_brackets = *host == '[';
	size_t length = strcspn(host, has_brackets ? "]" : ":");
	const char *port = host + length + (has_brackets && host[length]);
	_cleanup_free_ char *ip = xstrndup(host + has_brackets, length - has_brackets);
	struct in6_addr ignored;

	if (inet_pton(AF_INET6, host, &ignored) == 1)
		return true;
	return inet_pton(has_brackets ? AF_INET6 : AF_INET, ip, &ignored) == 1 &&
	       (!*port || (*port == ':' && is_number(port + 1)));
}

static bool is_path(const char *value)
{
	return *value == '/' && is_made_of(value, LOWER DIGITS "/._-");
}

static bool is_reference(const char *value)
{
	if (!str_starts_with(value, "$(") && !str_starts_with(value, "${"))
		return false;
	return str_equal(value + 2 + strspn(value + 2, UPPER DIGITS "_"), value[1] == '(' ? ")" : "}");
}

bool value_is_plain(const char *value)
{
	while (*value) {
		_cleanup_secret_ char *word = xstrndup(value, strcspn(value, " "));

		if (!str_is_one_of(word, booleans) && !is_number(word) && !is_address(word) && !is_path(word) &&
		    !is_reference(word))
			return false;
		value += strlen(word);
		value += strspn(value, " ");
	}
	return true;
}

bool value_is_harmless(const char *name, const char *value)
{
	if (name_has_secret(name))
		return !*value || str_is_one_of(value, booleans) || is_reference(value) || is_duration(value) ||
		       (is_path(value) && ends_in(name, strlen(name), path_words));
	if (value_is_plain(value))
		return true;
	/* Not "provider=aws secret_access_key=…", and no URL with a user or a query. */
	return ends_in(name, strlen(name), harmless_words) && is_made_of(value, LOWER UPPER DIGITS ".:/_-$(){}[]");
}

/* ------------------------------------------------------------------------------------------------ keys */

enum { KIND_OTHER = 1, KIND_LOWER = 2, KIND_UPPER = 4, KIND_DIGIT = 8 };

static unsigned kind_of(char character)
{
	if (character >= 'a' && character <= 'z')
		return KIND_LOWER;
	if (character >= 'A' && character <= 'Z')
		return KIND_UPPER;
	return character >= '0' && character <= '9' ? KIND_DIGIT : KIND_OTHER;
}

/*
 * In base64 two of three characters are of another kind than the one before, in most names one of three. Its padding
 * shows a key of 16 or 32 bytes.
 */
bool word_is_random(const char *word, size_t length)
{
	const unsigned mixed = KIND_LOWER | KIND_UPPER | KIND_DIGIT;
	unsigned kinds = 0;
	size_t changes = 0;

	if (length < RANDOM_MIN)
		return false;
	if ((length == 24 && word[22] == '=') || (length == 44 && word[43] == '='))
		return true;
	for (size_t i = 0; i < length; i++) {
		kinds |= kind_of(word[i]);
		changes += i > 0 && kind_of(word[i]) != kind_of(word[i - 1]);
	}
	return (kinds & mixed) == mixed && 5 * changes >= 2 * length;
}
