/*
 * consul/report/archive.h - the archive of `report`: what helps to find a fault, without secrets (consul/report/redact.h).
 *
 * Collect everything first: a secret that one file shows is hidden in all others, too. Collecting fails only when
 * interrupted; what cannot be read is in bundle->missing.
 */
#ifndef CONSUL_REPORT_ARCHIVE_H
#define CONSUL_REPORT_ARCHIVE_H

#include <stdint.h>

#include <cjson/cJSON.h>

#include "consul/observe/cluster.h"
#include "consul/report/redact.h"
#include "kube/rest/sink.h"

struct bundle_file {
	char *directory; /* "/servers/consul-0"; "": the top */
	char *name;      /* ends in .json or .yaml, unless content is a string */
	cJSON *content;
};

/* Empty when zeroed. */
struct bundle {
	struct bundle_file *files;
	size_t file_count;
	struct strv missing; /* one line each: what, and why */
	struct hider hider;
};

void bundle_release(struct bundle *bundle);

/* Takes content over. server: whose directory it is in; NULL: none. Any names are safe. */
void bundle_add(struct bundle *bundle, const char *server, const char *name, cJSON *content);

/* Notes what could not be read. */
void bundle_miss(struct bundle *bundle, const struct err *why, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* The objects of the cluster, and their events. The snapshot may have no more than the namespace. */
int bundle_collect_objects(struct bundle *bundle, const struct handle *handle, const struct snapshot *snapshot,
                           struct err *err) __attribute__((warn_unused_result));

/* Each server's answers, and that many last lines of the logs of its containers. */
int bundle_collect_servers(struct bundle *bundle, const struct handle *handle, const struct snapshot *snapshot,
                           int64_t log_lines, struct err *err) __attribute__((warn_unused_result));

/* Hides the secrets in all files and in missing, and writes the files as a tar.gz, below the directory top. */
int bundle_write(struct bundle *bundle, const char *top, int64_t time_s, kube_sink *sink, void *context, struct err *err)
    __attribute__((warn_unused_result));

#endif
