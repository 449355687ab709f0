/* kube/config/server_address.h - parses the URL of an API server. Sends no requests. */
#ifndef KUBE_SERVER_ADDRESS_H
#define KUBE_SERVER_ADDRESS_H

#include <stdbool.h>
#include <stdint.h>

#include "util/err.h"

struct server_address {
	bool https;
	char *host;      /* The host. An IPv6 address has no brackets. */
	char *authority; /* The host and port as written in the URL: "host", "host:port" or "[::1]:6443". */
	char *path;      /* "" or "/prefix", without a trailing slash */
	uint16_t port;   /* The port in the URL, or the scheme's default port. */
	bool is_loopback;
};

/* Splits the URL into its parts. Fails with ERR_CONFIG if it is not a valid HTTP or HTTPS server URL. */
int server_address_parse(const char *server, struct server_address *ret_address, struct err *err)
    __attribute__((warn_unused_result));
void server_address_release(struct server_address *address);

#endif
