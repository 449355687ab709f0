/*
 * kube/rest/transport.h - what all connections to the API server share: TLS, credentials, error messages.
 *
 * Below kube/rest/client.h and kube/stream/websocket.h.
 */
#ifndef KUBE_TRANSPORT_H
#define KUBE_TRANSPORT_H

#include <stdbool.h>
#include <stdint.h>

#include "kube/config/config.h"
#include "kube/rest/libcurl.h"
#include "util/err.h"
#include "util/loop.h"

struct kube_transport;

/*
 * Loads libcurl, and checks the server's URL and the certificates. ERR_CONFIG: an unreadable certificate, a key that
 * does not fit, an encrypted key (there is no prompt), or credentials for a plain http server. config and command must
 * outlive the transport. Keys are never written to files.
 */
int kube_transport_new(const struct kube_config *config, const char *command, struct kube_transport **ret_transport,
		       struct err *err) __attribute__((warn_unused_result));
void kube_transport_free(struct kube_transport *transport);

/*
 * A new easy handle for this API server: TLS 1.2 or newer, the config's proxy or none, HTTP/1.1, no redirects, the
 * current client certificate. The caller sets the URL.
 */
CURL *kube_transport_easy(struct kube_transport *transport);

/*
 * The headers of one request: Authorization (https only; the token file is read again when a minute old),
 * Impersonate-…, User-Agent, Kubectl-Command, Kubectl-Session. At most KUBE_TRANSPORT_HEADERS_MAX. Appends to *list.
 * The caller frees the secret list with kube_transport_headers_free.
 */
#define KUBE_TRANSPORT_HEADERS_MAX (IMPERSONATION_MAX + 16)
int kube_transport_headers(struct kube_transport *transport, struct curl_slist **list, struct err *err)
	__attribute__((warn_unused_result));
void kube_transport_headers_free(struct curl_slist *list);

/* Whether these headers name another user. */
bool kube_transport_impersonates(const struct kube_transport *transport);

/* ----------------------------------------------------------------------------- credential plugins
 * If config->exec is set, a plugin provides the credentials. It runs when the first request waits for them, once for
 * all that wait, and again when the credentials have expired or the server answers 401 (if they came expired: only
 * then). A user may be logging in: it runs on when a request gives up, until the transport is freed. So a request
 *
 *  1. checks kube_transport_is_ready, and if not, waits (kube_transport_wait) until its own deadline,
 *  2. connects, with a new easy handle, or an old one after kube_transport_identify,
 *  3. remembers the generation of its credentials; after a 401, kube_transport_renew tells whether to start again from
 *     1, once.
 *
 * Without a plugin the credentials are always ready, and a 401 is final.
 */
struct kube_transport_wait {
	/* Called once, from loop_run: send the request; or err: there are no credentials. */
	void (*ready)(void *context, const struct err *err);
	void *context;

	/* internal */
	struct kube_transport_wait *next;
	struct kube_transport_wait **place; /* NULL: not waiting */
};

/* The loop for plugins; set it before the first wait. */
void kube_transport_set_loop(struct kube_transport *transport, struct loop *loop);

bool kube_transport_is_ready(const struct kube_transport *transport);

/* wait must not move until ready is called, or kube_transport_unwait, which does nothing if it is not waiting. */
void kube_transport_wait(struct kube_transport *transport, struct kube_transport_wait *wait);
void kube_transport_unwait(struct kube_transport *transport, struct kube_transport_wait *wait);

/*
 * Blocks until there are credentials. For commands that run long: a login may take more time than one of their requests
 * has. Errors are those of a request.
 */
int kube_transport_log_in(struct kube_transport *transport, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

/* The error for a wait that took too long: "… exec: executable X has not ended within 10.0 s". Returns -1. */
int kube_transport_wait_error(const struct kube_transport *transport, struct err *err);

unsigned kube_transport_generation(const struct kube_transport *transport);
bool kube_transport_renew(struct kube_transport *transport, unsigned generation);

/* Sets the client certificate from the plugin, if any. Connections with another certificate are not reused. */
void kube_transport_identify(struct kube_transport *transport, CURL *easy);

/*
 * The beginning of CURLOPT_URL, without a trailing slash. With tls-server-name it has that name, while the easy handle
 * connects to the configured host. The authority is the configured "host:port", for messages and for the Host header,
 * which must always be set. Borrowed.
 */
const char *kube_transport_url(const struct kube_transport *transport);
const char *kube_transport_authority(const struct kube_transport *transport);

/* "http://HOST:PORT (HTTPS_PROXY)": the proxy, for messages; NULL: none. Borrowed. */
const char *kube_transport_proxy(const struct kube_transport *transport);

/*
 * Sets err for a failed connection, with kubectl's messages: "The connection to the server HOST:PORT was refused - did
 * you specify the right host or port?", "Unable to connect to the server: …" (unknown authority, name mismatch, expired
 * certificate, time-out, DNS …), with a hint. detail is CURLOPT_ERRORBUFFER's text; the easy handle has the system's
 * error. Returns -1.
 */
int kube_transport_easy_error(const struct kube_transport *transport, CURL *easy, CURLcode code, const char *detail,
			      struct err *err);

/* Replaces the hint of a 401 if the client certificate has expired. Returns -1. */
int kube_transport_hint(const struct kube_transport *transport, struct err *err);

#endif
