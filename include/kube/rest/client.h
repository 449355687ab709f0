/*
 * kube/rest/client.h - REST requests to one API server, several at the same time over one HTTP/2 connection.
 *
 * GETs are retried after a connection reset, all requests after a 429 or 5xx with an integer Retry-After, until the
 * call's deadline. Credentials are sent over https only.
 */
#ifndef KUBE_CLIENT_H
#define KUBE_CLIENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <cjson/cJSON.h>

#include "kube/config/config.h"
#include "kube/config/printed_command.h"
#include "util/err.h"
#include "util/loop.h"
#include "util/str.h"

/* Most bytes of one answer's body; a list of 5,000 large pods has less. */
#define KUBE_BODY_MAX ((size_t)64 * 1024 * 1024)
/* Most bytes of one answer's header lines, all together. */
#define KUBE_HEADER_MAX ((size_t)64 * 1024)

struct kube_client;

/* Borrowed for the client's life. */
struct kube_client_options {
	const char *command;                /* "kubectl consul health", for the header Kubectl-Command (audit logs); NULL: none */
	int64_t request_timeout_ms;         /* --request-timeout; 0: only the call's deadline */
	bool disable_compression;           /* else answers may be compressed by gzip */
	int verbosity;                      /* -v: 6 and above logs method, URL, status and milliseconds to stderr */
	struct connection_flags connection; /* for commands in hints */
};

/* config and loop must outlive the client. Fails if libcurl cannot be loaded, or the certificates are invalid. */
int kube_client_new(struct loop *loop, const struct kube_config *config, const struct kube_client_options *options,
		    struct kube_client **ret_client, struct err *err) __attribute__((warn_unused_result));
void kube_client_free(struct kube_client *client);

enum kube_method { KUBE_GET, KUBE_POST, KUBE_PUT, KUBE_PATCH, KUBE_DELETE };

const char *kube_method_name(enum kube_method method); /* "GET" */

/* One request and its result. Initialise with KUBE_CALL_INIT, release after use. */
struct kube_call {
	/* in; borrowed until done */
	enum kube_method method;
	const char *path;          /* "/api/v1/…?query", already escaped */
	const char *content_type;  /* NULL: application/json */
	const char *body;          /* NUL-terminated JSON or YAML, or NULL */
	const char *as_user;       /* impersonates this user, unless the config impersonates one; NULL: none */
	bool wants_metadata;       /* of a list: only the metadata of its objects, not the content of Secrets */
	bool wants_own_metadata;   /* the same of one object */
	bool wants_text;           /* the answer is plain text (a log): json is a string, up to the first NUL */

	/* out */
	long http_status;          /* 0: no answer */
	int64_t answered_at;       /* by the server's clock, seconds since 1970; 0: unknown */
	cJSON *json;               /* the decoded body of a 2xx answer; NULL: it was empty */
	struct err err;            /* empty: success */
	size_t retries;            /* how often it was repeated */
};

#define KUBE_CALL_INIT { 0 }
void kube_call_release(struct kube_call *call); /* wipes the answer, which may be a Secret */

/*
 * Starts the call; done is called once, from loop_run. call must not move until then. deadline_ms is monotonic
 * (util/clock.h).
 */
typedef void kube_call_done(void *context, struct kube_call *call);
void kube_client_start(struct kube_client *client, struct kube_call *call, int64_t deadline_ms, kube_call_done *done,
		       void *context);

/* Cancels a started call: done is not called. Does nothing if it is done. */
void kube_client_cancel(struct kube_client *client, struct kube_call *call);

/*
 * Sends the call, and blocks until it is done; kube/rest/batch.h sends several. The result is in the call: the function fails
 * only when interrupted, and then the call has that error, too.
 */
int kube_client_try(struct kube_client *client, struct kube_call *call, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

/* The same, but the call's failure moves to err. */
int kube_client_do(struct kube_client *client, struct kube_call *call, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

/* One GET; the caller owns *ret_json. */
int kube_client_get(struct kube_client *client, const char *path, int64_t deadline_ms, cJSON **ret_json, struct err *err)
	__attribute__((warn_unused_result));

/*
 * GETs the object at path; *ret_json is NULL if that fails for any reason. Blocks until deadline_ms at the latest; fails
 * only when interrupted.
 */
int kube_get_optional(struct kube_client *client, const char *path, int64_t deadline_ms, cJSON **ret_json,
		      struct err *err) __attribute__((warn_unused_result));

/*
 * The pause of a loop that asks again and again. If the user's credentials have expired, it also waits for the login, which
 * may take longer than a request: until deadline_ms, or for KUBE_LOGIN_MS. Fails only when interrupted.
 */
#define KUBE_LOGIN_MS ((int64_t)5 * 60 * 1000)
int kube_client_sleep(struct kube_client *client, int64_t milliseconds, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

/* The API server's warnings so far (kube/rest/warning.h), each text once, printable. Borrowed. */
const struct strv *kube_client_warnings(const struct kube_client *client);

/* For commands that lead to this API server again. The names are borrowed, and may be NULL. */
struct command_target kube_client_target(const struct kube_client *client, const char *namespace_name,
					 const char *set_name);

/* The loop it runs on. Borrowed. */
struct loop *kube_client_loop(struct kube_client *client);

/* For kube/stream/websocket.h, which shares TLS and credentials. Borrowed. */
struct kube_transport *kube_client_transport(struct kube_client *client);

/* State of the WebSocket layer for this client; release is called by kube_client_free. */
struct kube_websocket_pool;
struct kube_websocket_pool **kube_client_pool(struct kube_client *client);
void kube_client_set_pool_release(struct kube_client *client, void (*release)(struct kube_websocket_pool *pool));

#endif
