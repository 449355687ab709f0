/*
 * consul/model/logs/container_log.h - chooses the line to quote from the log of any container, in any log format. Pure.
 */
#ifndef CONSUL_MODEL_CONTAINER_LOG_H
#define CONSUL_MODEL_CONTAINER_LOG_H

#include <stdbool.h>
#include <stdint.h>

/* This is an excerpt from a container's log. The struct owns its strings. */
struct container_quote {
	char *container;
	char *words;       /* The excerpt, safe to print, or NULL if the log is empty. */
	bool states_error; /* True if the excerpt is an error message rather than just the last lines. */
	bool has_consul;   /* The log has output of Consul, so the image's entry point has succeeded. */
	bool is_previous;  /* The excerpt is from the container's previous run. */
	int64_t ended_at;  /* When that run ended, or 0. Consul's entries from long before that time are not quoted. */
	char *origin;      /* A sentence about the source of the setting that Consul rejected, or NULL. */
	char *origin_object; /* "secret/gossip", or NULL if the pod's spec contains that setting. */
};

/*
 * Chooses an excerpt from the log text, and sets quote->words and quote->states_error. text must not contain Kubernetes
 * timestamps. The excerpt is the first of the following that exists:
 * - the message of a Go crash, which precedes the stack traces
 * - the signal that Consul caught
 * - the last of the lines that report an error most clearly, outside a stack trace or a usage text
 * - the last two lines
 */
void container_quote_read(const char *text, struct container_quote *quote);
void container_quote_release(struct container_quote *quote);

bool container_line_is_error(const char *line);

#endif
