/*
 * tasks/report/archive.h - builds the archive for `report`, which contains diagnostic data without secrets (see
 * consul/model/redact.h).
 *
 * Collect all files before writing the archive, because a secret that is found in one file is also redacted in all
 * other files. The collect functions fail only when interrupted. They list anything that cannot be read in
 * archive->missing.
 */
#ifndef TASKS_REPORT_ARCHIVE_H
#define TASKS_REPORT_ARCHIVE_H

#include <stdint.h>

#include <cjson/cJSON.h>

#include "consul/observe/cluster.h"
#include "consul/model/redact.h"
#include "kube/rest/sink.h"

struct report_file {
	char *directory; /* For example "/servers/consul-0", or "" for the top directory. */
	char *name;      /* Ends in .json or .yaml, unless `content` is a string. */
	cJSON *content;
};

/* Holds the collected files. A zero-initialized struct is an empty archive. */
struct report_archive {
	struct report_file *files;
	size_t file_count;
	struct strv missing; /* One line for each item that could not be read, with the reason. */
	struct redactor redactor;
};

void report_release(struct report_archive *archive);

/*
 * Adds a file, and takes ownership of `content`. The file goes into the directory of `server`, or into the top
 * directory if `server` is NULL. Unsafe characters in both names are replaced.
 */
void report_add(struct report_archive *archive, const char *server, const char *name, cJSON *content);

/* Records that the item described by `format` could not be read, and why. */
void report_miss(struct report_archive *archive, const struct err *why, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/*
 * Collects the cluster's Kubernetes objects and their events. The function also works with an incomplete `state`, even
 * one that contains only the namespace.
 */
int report_collect_objects(struct report_archive *archive, const struct consul_cluster *cluster,
			   const struct cluster_state *state, struct err *err) __attribute__((warn_unused_result));

/* Collects each server's responses to diagnostic queries, and the last `log_lines` lines of each container's log. */
int report_collect_servers(struct report_archive *archive, const struct consul_cluster *cluster,
			   const struct cluster_state *state, int64_t log_lines, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Redacts the secrets in all files and in archive->missing, and writes a tar.gz archive with the files under the
 * directory `top`.
 */
int report_write(struct report_archive *archive, const char *top, int64_t time_s, kube_sink *sink, void *context,
		 struct err *err) __attribute__((warn_unused_result));

#endif
