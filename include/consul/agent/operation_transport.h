/*
 * consul/agent/operation_transport.h - the orders to a server, and the two ways to give them: tunnel and exec.
 *
 * An order is one row: method and path of the HTTP API, the CLI command, and the ACL permission that it needs.
 */
#ifndef CONSUL_AGENT_OPERATION_TRANSPORT_H
#define CONSUL_AGENT_OPERATION_TRANSPORT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "consul/agent/operation.h"
#include "util/buf.h"

/* How much of an answer, and of an argument, an err quotes. */
#define OPERATION_SHOWN_BYTES 300
/* With less time than this an order is not sent. */
#define OPERATION_SEND_MS 200

struct operation_row {
	const char *what;       /* a verb, as after "refuses to": "force-leave" */
	const char *any_server;    /* what an empty argument means; NULL: it must not be empty */
	const char *right;      /* the ACL permission */

	enum kube_method method;
	const char *path;
	const char *before;     /* before the argument in the URL: "?id="; NULL: the URL has no argument */
	const char *after;      /* after the argument; NULL: nothing */

	const char *command[6]; /* of the CLI, NULL-terminated */
	const char *flag;       /* directly before the argument: "-id="; "": nothing; NULL: no argument */

	/* Without an argument in the URL: changes what GET answered, to be sent back with ?cas. */
	int (*edit)(const char *text, size_t length, const char *argument, char **ret_body, int64_t *ret_index,
		    struct err *err);
	/* Checks an answer of status 200; ERR_PROTOCOL: the outcome is unknown. NULL: it means success. */
	int (*check)(const char *text, size_t length, struct err *err);
};

/* One attempt to give an order. */
struct operation_try {
	/* in, borrowed */
	struct kube_client *client;
	const struct server *server;
	const char *token; /* secret; NULL: none */
	const struct operation_row *row;
	const char *argument;
	int64_t deadline_ms;
	/* out */
	struct buf answer; /* the body, or what the CLI printed */
	bool untouched;    /* it failed without effect: the other way may be tried */
};

/* ERR_UNREACHABLE if the server has no pod, or Consul's container is not known. */
int operation_check_server(const struct server *server, struct err *err) __attribute__((warn_unused_result));

/* Both block. ERR_NOT_FOUND comes from Consul only: if the pod is gone, or no time was left, it is ERR_UNREACHABLE. */
int operation_by_tunnel(struct operation_try *attempt, struct err *err) __attribute__((warn_unused_result));
int operation_by_exec(struct operation_try *attempt, struct err *err) __attribute__((warn_unused_result));

/* "force-leave consul-7", printable. A new string. */
char *operation_text(const struct operation_try *attempt) __attribute__((warn_unused_result));

/*
 * Marks an attempt that failed before the order was sent: untouched, and with a kind that no outcome has. Returns
 * -1.
 */
int operation_not_sent(struct operation_try *attempt, struct err *err);

/* Sets err: Consul refused, with these words (one line; may be "") and this status (0: unknown). Returns -1. */
int operation_refused(struct operation_try *attempt, long http_status, const char *words, struct err *err);

/* Sets err: this version of Consul does not support the order. Returns -1. */
int operation_unknown(const struct operation_try *attempt, struct err *err);

/* --------------------------------------------------------------------------------------------- pure */

/*
 * Autopilot's settings with another min_quorum, and their index. *ret_body (a new string) is NULL if nothing changes.
 * ERR_NOT_FOUND: there is no such setting.
 */
int operation_edit_min_quorum(const char *text, size_t length, const char *argument, char **ret_body, int64_t *ret_index,
			      struct err *err) __attribute__((warn_unused_result));

/* The same for DisableUpgradeMigration: "1" or "0". */
int operation_edit_migration(const char *text, size_t length, const char *argument, char **ret_body, int64_t *ret_index,
			     struct err *err) __attribute__((warn_unused_result));

/* Reads the answer to a change with ?cas. "false": another user was faster (ERR_CONFLICT). */
int operation_check_changed(const char *text, size_t length, struct err *err) __attribute__((warn_unused_result));

/* Reads the answer to a transfer of leadership: {"Success":false}. */
int operation_check_transferred(const char *text, size_t length, struct err *err) __attribute__((warn_unused_result));

#endif
