#include "util/cidr.h"

#include <arpa/inet.h>
#include <sys/socket.h>

#include "util/str.h"

#define MAPPED "::ffff:"

struct prefix {
	int family;
	unsigned char bytes[16];
	uint64_t bits;
};

static bool read_address(const char *text, struct prefix *ret)
{
	/* An IPv6 socket reports IPv4 addresses with this prefix. */
	if (str_starts_with(text, MAPPED) && strchr(text, '.'))
		text += strlen(MAPPED);
	ret->family = strchr(text, ':') ? AF_INET6 : AF_INET;
	ret->bits = ret->family == AF_INET6 ? 128 : 32;
	return inet_pton(ret->family, text, ret->bytes) == 1;
}

static bool read_range(const char *text, struct prefix *ret)
{
	const size_t length = strcspn(text, "/");
	_cleanup_free_ char *address = xstrndup(text, length);
	uint64_t bits = 0;

	if (!text[length] || !read_address(address, ret) || str_to_uint64(text + length + 1, &bits) < 0 || bits == 0 ||
	    bits > ret->bits)
		return false;
	ret->bits = bits;
	return true;
}

bool cidr_is_address(const char *text)
{
	struct prefix prefix = { 0 };

	return text && read_address(text, &prefix);
}

bool cidr_is_valid(const char *range)
{
	struct prefix prefix = { 0 };

	return read_range(range, &prefix);
}

bool cidr_contains(const char *range, const char *address)
{
	struct prefix all = { 0 }, one = { 0 };

	if (!address || !read_range(range, &all) || !read_address(address, &one) || all.family != one.family)
		return false;
	for (uint64_t bit = 0; bit < all.bits; bit++)
		if ((all.bytes[bit / 8] ^ one.bytes[bit / 8]) & (0x80 >> bit % 8))
			return false;
	return true;
}

bool cidr_any_contains(const struct strv *ranges, const char *address)
{
	for (size_t i = 0; i < ranges->count; i++)
		if (cidr_contains(ranges->items[i], address))
			return true;
	return false;
}

char *cidr_canonical(const char *address)
{
	char text[INET6_ADDRSTRLEN];
	struct prefix one = { 0 };

	if (str_is_empty(address))
		return NULL;
	return xstrdup(read_address(address, &one) && inet_ntop(one.family, one.bytes, text, sizeof(text)) ? text
	                                                                                                   : address);
}
