/*
 * consul/report/archive.h - the archive of `report`: what helps to find a fault, without secrets (consul/model/redact.h).
 *
 * Collect everything first: a secret that one file shows is hidden in all others, too. Collecting fails only when
 * interrupted; what cannot be read is in archive->missing.
 */
#ifndef CONSUL_REPORT_ARCHIVE_H
#define CONSUL_REPORT_ARCHIVE_H

#include <stdint.h>

#include <cjson/cJSON.h>

#include "consul/observe/cluster.h"
#include "consul/model/redact.h"
#include "kube/rest/sink.h"

struct report_file {
	char *directory; /* "/servers/consul-0"; "": the top */
	char *name;      /* ends in .json or .yaml, unless content is a string */
	cJSON *content;
};

/* Empty when zeroed. */
struct report_archive {
	struct report_file *files;
	size_t file_count;
	struct strv missing; /* one line each: what, and why */
	struct redactor redactor;
};

void report_release(struct report_archive *archive);

/* Takes content over. server: whose directory it is in; NULL: none. Any names are safe. */
void report_add(struct report_archive *archive, const char *server, const char *name, cJSON *content);

/* Notes what could not be read. */
void report_miss(struct report_archive *archive, const struct err *why, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/* The objects of the cluster, and their events. The state may have no more than the namespace. */
int report_collect_objects(struct report_archive *archive, const struct consul_cluster *cluster,
			   const struct cluster_state *state, struct err *err) __attribute__((warn_unused_result));

/* Each server's answers, and that many last lines of the logs of its containers. */
int report_collect_servers(struct report_archive *archive, const struct consul_cluster *cluster,
			   const struct cluster_state *state, int64_t log_lines, struct err *err)
	__attribute__((warn_unused_result));

/* Hides the secrets in all files and in missing, and writes the files as a tar.gz, below the directory top. */
int report_write(struct report_archive *archive, const char *top, int64_t time_s, kube_sink *sink, void *context,
		 struct err *err) __attribute__((warn_unused_result));

#endif
