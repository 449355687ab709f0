/* util/cidr.h - parses IPv4 and IPv6 addresses and CIDR ranges. Performs no I/O. */
#ifndef UTIL_CIDR_H
#define UTIL_CIDR_H

#include <stdbool.h>

#include "util/str.h"

/* Returns true if text is an IP address. Returns false for a host name or NULL. */
bool cidr_is_address(const char *text);

/*
 * Returns true for a valid CIDR range such as "10.244.0.0/16" or "fd00::/64". A range with the prefix length 0 is not
 * valid.
 */
bool cidr_is_valid(const char *range);

/* Returns true if the range contains the address. Returns false if either is invalid, or if address is NULL. */
bool cidr_contains(const char *range, const char *address);
bool cidr_any_contains(const struct strv *ranges, const char *address);

/*
 * Returns the canonical form of an IP address as a new string, so that addresses can be compared as text. Text that is
 * not an address is copied unchanged. Returns NULL for NULL and "".
 */
char *cidr_canonical(const char *address) __attribute__((warn_unused_result));

#endif
