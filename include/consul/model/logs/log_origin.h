/*
 * consul/model/logs/log_origin.h - interprets what kubectl, journald and log stores add to the lines of a log. Pure.
 */
#ifndef CONSUL_MODEL_LOG_ORIGIN_H
#define CONSUL_MODEL_LOG_ORIGIN_H

#include "consul/model/logs/log_entry.h"

/* The column of a table, such as a CSV file, that names the pod or host. A zeroed struct means that there is none. */
struct log_column {
	char delimiter;
	size_t index;
};

/* Returns true, and sets *ret, if the line is a table's header that has such a column. */
bool log_read_header(const char *line, struct log_column *ret);

/* Returns the name of the pod or host that wrote the line, as a pointer into the line. Its length is 0 if there is none. */
const char *log_origin(const char *line, const struct log_entry *entry, struct log_column column, size_t *ret_length);

/* Returns true if a line without an entry is empty, belongs to Consul's banner, or continues the previous entry. */
bool log_is_continuation(const char *line);

#endif
