/*
 * consul/model/logs/controller_log.h - finds lines that repeat in the log of the connect injector or of catalog sync. Pure.
 *
 * The controllers use several log formats, and log errors during normal operation. Therefore a line counts only if it
 * repeats.
 */
#ifndef CONSUL_MODEL_CONTROLLER_LOG_H
#define CONSUL_MODEL_CONTROLLER_LOG_H

#include "consul/model/logs/log_groups.h"

struct repeated_line {
	char *words; /* of the last occurrence, safe to print; NULL if no line repeats */
	int64_t count;
	int64_t last_at;
};

struct controller_log {
	struct repeated_line rejection; /* Consul or Kubernetes denies the controller's requests, or TLS fails */
	struct repeated_line error;     /* any other error, which must repeat more often */
	struct repeated_line removal;   /* the same line, and therefore the same service, is removed several times */
	bool known;
};

/* Fills a controller_log of zeros. Each line of text begins with the timestamp that Kubernetes adds. */
void controller_log_read(const char *text, int64_t now_s, struct controller_log *ret_log);
void controller_log_release(struct controller_log *log);

#endif
