/* consul/model/logs/container_log.h - the line to quote from the log of any container, in any format. Pure. */
#ifndef CONSUL_MODEL_CONTAINER_LOG_H
#define CONSUL_MODEL_CONTAINER_LOG_H

#include <stdbool.h>

/* Owns its strings. */
struct container_quote {
	char *container;
	char *words;       /* fit to be shown; NULL: the log is empty */
	bool states_error; /* else they are only the last lines */
	bool is_previous;  /* they are of the container's run before this one */
};

/*
 * Sets words and states_error: Go's message before its traces; else the signal that Consul has caught; else the last line that
 * states an error, outside a stack trace or a usage text; else the last two lines. text has no timestamps of Kubernetes.
 */
void container_quote_read(const char *text, struct container_quote *quote);
void container_quote_release(struct container_quote *quote);

#endif
