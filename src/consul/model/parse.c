#include "consul/model/parse.h"

#include <arpa/inet.h>
#include <string.h>

#include "util/mem.h"
#include "util/str.h"

#define NS_PER_MS 1000000.0

/*
 * This table lists Go's duration units in nanoseconds. "ms" must come before "m", because units are matched by prefix.
 */
static const struct {
	const char *name;
	double ns;
} units[] = {
	{ "ns", 1 },   { "us", 1e3 }, { "\xc2\xb5s", 1e3 }, { "\xce\xbcs", 1e3 },
	{ "ms", 1e6 }, { "s", 1e9 },  { "m", 6e10 },        { "h", 3.6e12 },
};

/*
 * Parses a number such as "34.5" and advances *text. Returns false if the text does not start with a digit. strtod is
 * not used, because it also accepts hexadecimal numbers and "inf", and depends on the locale.
 */
static bool read_number(const char **text, double *ret_number)
{
	double number = 0, scale = 1;
	const char *at = *text;

	if (*at < '0' || *at > '9')
		return false;
	for (; *at >= '0' && *at <= '9'; at++)
		number = number * 10 + (*at - '0');
	if (*at == '.')
		for (at++; *at >= '0' && *at <= '9'; at++)
			number += (*at - '0') * (scale /= 10);
	*text = at;
	*ret_number = number;
	return true;
}

static bool read_unit(const char **text, double *ret_ns)
{
	for (size_t i = 0; i < ARRAY_SIZE(units); i++)
		if (str_starts_with(*text, units[i].name)) {
			*text += strlen(units[i].name);
			*ret_ns = units[i].ns;
			return true;
		}
	return false;
}

int64_t parse_duration_ms(const char *text)
{
	double total_ns = 0, number, unit_ns;

	if (str_is_empty(text))
		return -1;
	if (str_equal(text, "0"))
		return 0;
	while (*text) {
		if (!read_number(&text, &number) || !read_unit(&text, &unit_ns))
			return -1;
		total_ns += number * unit_ns;
	}
	return total_ns / NS_PER_MS >= 9e18 ? INT64_MAX : (int64_t)(total_ns / NS_PER_MS);
}

/*
 * Returns the length of the host in the address *host, and advances *host past an opening bracket. Sets *port to the
 * text after the colon, or to "".
 */
static size_t host_length(const char **host, const char **port)
{
	const char *address = *host, *colon = strchr(address, ':');
	const char *close = *address == '[' ? strchr(address, ']') : NULL;

	*port = "";
	if (close) {
		*host = address + 1;
		if (close[1] == ':')
			*port = close + 2;
		return (size_t)(close - address - 1);
	}
	if (!colon || strchr(colon + 1, ':')) /* no port, or IPv6 without brackets */
		return strlen(address);
	*port = colon + 1;
	return (size_t)(colon - address);
}

char *parse_split_address(const char *address, int64_t *ret_port)
{
	const char *port;
	size_t length = host_length(&address, &port);

	if (str_to_int64(port, ret_port) < 0 || *ret_port < 0 || *ret_port > 65535)
		*ret_port = 0;
	return xstrndup(address, length < PARSE_MAX ? length : PARSE_MAX);
}

bool parse_address_is(const char *address, const char *host)
{
	const char *port;
	size_t length;

	if (str_is_empty(address) || str_is_empty(host))
		return false;
	length = host_length(&address, &port);
	return strlen(host) == length && memcmp(address, host, length) == 0;
}

bool parse_address_is_loopback(const char *address)
{
	return str_starts_with(address, "127.") || parse_address_is(address, "::1");
}

bool parse_address_is_any(const char *address)
{
	return parse_address_is(address, "0.0.0.0") || parse_address_is(address, "::");
}

bool parse_is_ip(const char *host)
{
	struct in6_addr ignored;

	return inet_pton(AF_INET, host, &ignored) == 1 || inet_pton(AF_INET6, host, &ignored) == 1;
}

char *parse_version(const char *text)
{
	size_t length;

	if (text && *text == 'v')
		text++;
	if (str_is_empty(text) || *text == ':')
		return NULL;
	length = strcspn(text, ":");
	return xstrndup(text, length < PARSE_MAX ? length : PARSE_MAX);
}

char *parse_image_version(const char *image)
{
	_cleanup_free_ char *name = image ? xstrndup(image, strcspn(image, "@")) : NULL;
	const char *colon = name ? strrchr(name, ':') : NULL;

	if (!colon || strchr(colon, '/'))
		return NULL;
	return xstrdup(colon + 1 + (colon[1] == 'v'));
}

int64_t parse_version_minor(const char *version)
{
	_cleanup_free_ char *major_text = xstrndup(version, strcspn(version, "."));
	const char *rest = version + strlen(major_text);
	_cleanup_free_ char *minor_text = xstrndup(rest + (*rest == '.'), strspn(rest + (*rest == '.'), "0123456789"));
	int64_t major, minor;

	if (str_to_int64(major_text, &major) < 0 || str_to_int64(minor_text, &minor) < 0)
		return -1;
	if (major != 1)
		return major > 1 ? INT64_MAX : 0;
	return minor;
}

enum member_status parse_member_status(const char *text)
{
	for (int status = MEMBER_ALIVE; status <= MEMBER_FAILED; status++)
		if (str_equal(text, member_status_name((enum member_status)status)))
			return (enum member_status)status;
	return MEMBER_UNKNOWN;
}

enum member_status parse_member_status_number(int64_t number)
{
	return number >= 1 && number <= 4 ? (enum member_status)number : MEMBER_UNKNOWN;
}

enum raft_role parse_raft_role(const char *text)
{
	for (int role = RAFT_LEADER; role <= RAFT_SHUTDOWN; role++)
		if (str_equal_nocase(text, raft_role_name((enum raft_role)role)))
			return (enum raft_role)role;
	return RAFT_UNKNOWN;
}

char *parse_text(const char *text)
{
	return xstrndup(text, PARSE_MAX);
}

char *parse_text_or_null(const char *text)
{
	if (str_is_empty(text) || str_equal(text, "(unknown)"))
		return NULL;
	return parse_text(text);
}

enum listening parse_listening(const struct strv *addresses, int64_t wanted_port)
{
	enum listening found = addresses->count > 0 ? LISTENS_NOT : LISTENS_UNKNOWN;

	for (size_t i = 0; i < addresses->count && found != LISTENS_FOR_PODS; i++) {
		int64_t port;

		free(parse_split_address(addresses->items[i], &port));
		if (port == wanted_port)
			found = parse_address_is_loopback(addresses->items[i]) ? LISTENS_ON_LOOPBACK : LISTENS_FOR_PODS;
	}
	return found;
}
