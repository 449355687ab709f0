/*
 * consul/model/parse.h - parses single values as Consul prints them in JSON and in the tables of its CLI. This module
 * sends no requests.
 *
 * Sources: hashicorp/raft Stats() (durations, states, latest_configuration), hashicorp/serf MemberStatus, Consul's
 * agent/metadata (the build tag), and Go's net.JoinHostPort and time.Duration.String.
 */
#ifndef CONSUL_MODEL_PARSE_H
#define CONSUL_MODEL_PARSE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "consul/model/agent_view.h"

/*
 * This is the maximum length in bytes of a name, address, ID or version. The functions below truncate longer strings.
 * Real values from Consul are much shorter.
 */
#define PARSE_MAX ((size_t)512)

/*
 * Converts a Go duration ("34.5ms", "1.2s", "1m15.44s", "25.1µs", "0", "0s") to whole milliseconds, up to INT64_MAX.
 * Returns -1 for any other text, including "never" and negative durations.
 */
int64_t parse_duration_ms(const char *text);

/*
 * Returns the host of an address such as "10.0.0.7:8300", "[fd00::7]:8300", "fd00::7" or "10.0.0.7" as a new string,
 * without brackets. Sets *ret_port to the port, or to 0 if the port is missing or invalid.
 */
char *parse_split_address(const char *address, int64_t *ret_port);

/* Returns true if address ("HOST:PORT" or "HOST") has this host. Returns false if either argument is NULL or empty. */
bool parse_address_is(const char *address, const char *host);

/*
 * These functions test whether the host of an address is a loopback address (127.0.0.0/8 or ::1), and whether it is a
 * wildcard address (0.0.0.0 or ::).
 */
bool parse_address_is_loopback(const char *address);
bool parse_address_is_any(const char *address);

/* Returns true if host is an IPv4 or IPv6 address without brackets and without a port. */
bool parse_is_ip(const char *host);

/*
 * Returns the version without a leading "v" or a build tag, as a new string, or NULL if it is empty. For example,
 * "v1.8.7" and "1.8.7:48d287ef" become "1.8.7", and "1.18.0+ent:48d287ef" becomes "1.18.0+ent".
 */
char *parse_version(const char *text);

/* Returns the tag of an image without a leading "v", as a new string. Returns NULL if `image` is NULL or has no tag. */
char *parse_image_version(const char *image);

/*
 * Returns the minor number M of a version 1.M. Returns INT64_MAX for a later major version, 0 for an earlier major
 * version, and -1 if the text is not a version.
 */
int64_t parse_version_minor(const char *version);

/* Parses the name of a Serf member status. Returns MEMBER_UNKNOWN for any other text, including "none". */
enum member_status parse_member_status(const char *text);

/* Converts a Serf status number from /v1/agent/members: 0 is none, 1 alive, 2 leaving, 3 left and 4 failed. */
enum member_status parse_member_status_number(int64_t number);

/* Parses the name of a Raft state, ignoring case. */
enum raft_role parse_raft_role(const char *text);

/* Returns a copy of text, truncated to PARSE_MAX bytes. */
char *parse_text(const char *text);

/* Returns a copy of text like parse_text, or NULL if text is empty or "(unknown)". */
char *parse_text_or_null(const char *text);

/* Returns whether the addresses on which an agent listens include the port. An empty list is unknown. */
enum listening { LISTENS_UNKNOWN, LISTENS_NOT, LISTENS_ON_LOOPBACK, LISTENS_FOR_PODS };
enum listening parse_listening(const struct strv *addresses, int64_t wanted_port);

#endif
