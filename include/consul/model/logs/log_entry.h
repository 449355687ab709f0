/*
 * consul/model/logs/log_entry.h - locates Consul's log entry in a line, without allocating memory. Pure.
 *
 * The entry can be in Consul's text or JSON format (1.8 and later). It can follow any prefix, or be quoted inside the
 * JSON or CSV record of a log store.
 */
#ifndef CONSUL_MODEL_LOG_ENTRY_H
#define CONSUL_MODEL_LOG_ENTRY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The pointers point into the line, so each text continues to the end of the line. */
struct log_entry {
	const char *start;   /* The end of the prefix. */
	const char *module;  /* "agent.server.raft: …", or "" */
	const char *message; /* "election won: term=3 …" */
	int64_t at_ms;       /* Consul's own time in milliseconds since 1970, or 0 if the entry has none. */
	bool is_problem;     /* The entry is a warning or an error. */
	bool is_json;
};

/* Returns false if the line contains no entry of Consul. */
bool log_entry_parse(const char *line, struct log_entry *ret);

/* Returns true if the line contains entries of different times. A record can have one entry in several fields. */
bool log_has_several_entries(const char *line);

/* Returns true if the entry is about the WAN gossip pool, which includes the servers of other datacenters. */
bool log_entry_is_of_wan(const struct log_entry *entry);

/* Returns the first character of the value of key=value or "key":"value" in the text, or "" if there is no such key. */
const char *log_find_value(const char *text, const char *key);

/* Returns the name, address or number at the start of the text as a new string, or NULL if there is none. */
char *log_copy_word(const char *text) __attribute__((warn_unused_result));

#endif
