/*
 * util/cidr.h - IPv4 and IPv6 addresses, and ranges of them. Pure.
 */
#ifndef UTIL_CIDR_H
#define UTIL_CIDR_H

#include <stdbool.h>

#include "util/str.h"

/* Returns whether text is an IP address, and not a host name or NULL. */
bool cidr_is_address(const char *text);

/* "10.244.0.0/16", "fd00::/64". A range of all addresses is not valid. */
bool cidr_is_valid(const char *range);

/* False also if either is not valid, or address is NULL. */
bool cidr_contains(const char *range, const char *address);
bool cidr_any_contains(const struct strv *ranges, const char *address);

/* The one spelling of an address, to compare it as text. Other texts are copied. New string; NULL for NULL and "". */
char *cidr_canonical(const char *address) __attribute__((warn_unused_result));

#endif
