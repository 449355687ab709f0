/*
 * consul/model/logs/controller_log.h - finds lines that repeat in the log of the connect injector or of catalog sync.
 * Pure.
 *
 * The controllers use several log formats, and log errors even during normal operation. A line is therefore reported
 * only if it repeats.
 */
#ifndef CONSUL_MODEL_CONTROLLER_LOG_H
#define CONSUL_MODEL_CONTROLLER_LOG_H

#include "consul/model/logs/log_groups.h"

struct repeated_line {
	char *words; /* The text of the last occurrence, safe to print, or NULL if no line repeats. */
	int64_t count;
	int64_t last_at;
};

struct controller_log {
	struct repeated_line rejection; /* Consul or Kubernetes denies the controller's requests, or TLS fails */
	/* Any other error. To be reported, it must repeat more often than a rejection. */
	struct repeated_line error;
	/* A line that repeats because the controller keeps deregistering the same service. */
	struct repeated_line removal;
	bool known;
};

/*
 * Parses a controller's log into ret_log, which must be zeroed. Each line of text must begin with the timestamp that
 * Kubernetes adds.
 */
void controller_log_read(const char *text, int64_t now_s, struct controller_log *ret_log);
void controller_log_release(struct controller_log *log);

#endif
