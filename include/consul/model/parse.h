/*
 * consul/model/parse.h - single values as Consul prints them, in JSON and in its CLI's tables. Pure.
 *
 * Sources: hashicorp/raft Stats() (durations, states, latest_configuration), hashicorp/serf MemberStatus,
 * Consul's agent/metadata (the build tag), Go's net.JoinHostPort and time.Duration.String.
 */
#ifndef CONSUL_MODEL_PARSE_H
#define CONSUL_MODEL_PARSE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "consul/model/agent_view.h"

/* Most bytes of a name, an address, an id or a version. The functions below cut longer strings; Consul's are much shorter. */
#define PARSE_MAX ((size_t)512)

/*
 * A Go duration ("34.5ms", "1.2s", "1m15.44s", "25.1µs", "0", "0s") in whole milliseconds; -1 when it is none,
 * "never" and negative ones included. At most INT64_MAX.
 */
int64_t parse_duration_ms(const char *text);

/*
 * The host of "10.0.0.7:8300", "[fd00::7]:8300", "fd00::7" or "10.0.0.7", without brackets; a new string. ret_port is 0
 * when there is no port, or no number in its place.
 */
char *parse_split_address(const char *address, int64_t *ret_port);

/* True when address ("HOST:PORT" or "HOST") has this host; false when either is NULL or empty. */
bool parse_address_is(const char *address, const char *host);

/* The host of such an address is 127.0.0.0/8 or ::1; or it stands for all addresses. */
bool parse_address_is_loopback(const char *address);
bool parse_address_is_any(const char *address);

/* An IPv4 or IPv6 address, without brackets and port. */
bool parse_is_ip(const char *host);

/*
 * "1.8.7" of "1.8.7", "v1.8.7" and "1.8.7:48d287ef" (the build tag), "1.18.0+ent" of "1.18.0+ent:48d287ef"; NULL when
 * empty. New string.
 */
char *parse_version(const char *text);

/* The M of a version 1.M…; INT64_MAX for a later major version, 0 for an earlier one, -1 if it is no version. */
int64_t parse_version_minor(const char *version);

/* Serf's words; MEMBER_UNKNOWN for everything else, "none" included. */
enum member_status parse_member_status(const char *text);

/* Serf's numbers in /v1/agent/members: 0 none, 1 alive, 2 leaving, 3 left, 4 failed. */
enum member_status parse_member_status_number(int64_t number);

/* raft's words, any case. */
enum raft_role parse_raft_role(const char *text);

/* A new string. */
char *parse_text(const char *text);

/* "" and "(unknown)" are no value: NULL; else a new string. */
char *parse_text_or_null(const char *text);

#endif
