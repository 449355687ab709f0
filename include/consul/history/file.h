/* consul/history/file.h - reads exported logs into a history. */
#ifndef CONSUL_HISTORY_FILE_H
#define CONSUL_HISTORY_FILE_H

#include "consul/history/history.h"

/*
 * Reads logs, folders, and the archives and compressed files of util/unpack.h. The path "-" stands for input_fd. Keeps
 * the lines before any damage. Fails on a read error, if no file has a line of Consul, or when interrupt_fd is
 * readable.
 */
int history_read_files(struct history *history, const struct strv *paths, int input_fd, int interrupt_fd,
		       struct err *err) __attribute__((warn_unused_result));

#endif
