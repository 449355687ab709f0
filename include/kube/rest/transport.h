/*
 * kube/rest/transport.h - provides the TLS settings, credentials and error messages that all connections to the API
 * server share.
 *
 * kube/rest/client.h and kube/stream/websocket.h are built on this module.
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
 * Loads libcurl, and validates the server URL and the certificates. Fails with ERR_CONFIG if a certificate is
 * unreadable, if the key does not match the certificate, if the key is encrypted (there is no password prompt), or if
 * credentials are configured for a plain HTTP server. Credential plugins run on `loop`. All arguments must outlive the
 * transport. Keys are never written to files.
 */
int kube_transport_new(struct loop *loop, const struct kube_config *config, const char *command,
		       struct kube_transport **ret_transport, struct err *err) __attribute__((warn_unused_result));
void kube_transport_free(struct kube_transport *transport);

/*
 * Returns a new easy handle for this API server. The handle uses TLS 1.2 or newer, HTTP/1.1, the configured proxy (if
 * any) and the current client certificate, and does not follow redirects. The caller sets the URL.
 */
CURL *kube_transport_easy(struct kube_transport *transport);

/*
 * kube_transport_headers appends the headers for one request to *list: Authorization (only over HTTPS), Impersonate-…,
 * User-Agent, Kubectl-Command and Kubectl-Session. It appends at most KUBE_TRANSPORT_HEADERS_MAX headers. If the
 * kubeconfig specifies a tokenFile, the function rereads that file at most once a minute. The list contains secrets, so
 * the caller must free it with kube_transport_headers_free.
 */
#define KUBE_TRANSPORT_HEADERS_MAX (IMPERSONATION_MAX + 16)
int kube_transport_headers(struct kube_transport *transport, struct curl_slist **list, struct err *err)
	__attribute__((warn_unused_result));
void kube_transport_headers_free(struct curl_slist *list);

/* Returns true if the configuration impersonates another user. */
bool kube_transport_impersonates(const struct kube_transport *transport);

/* ----------------------------------------------------------------------------- credential plugins
 * If config->exec is set, a credential plugin provides the credentials. It runs when the first request needs
 * credentials, and one run serves all waiting requests. It runs again when the credentials expire or the server
 * responds with 401. Credentials that were already expired on arrival are replaced only after a 401. Because the user
 * may be in the middle of logging in, the credential plugin keeps running after a request times out, until the
 * transport is freed.
 *
 * Each request must follow these steps:
 *
 *  1. Call kube_transport_is_ready. If it returns false, call kube_transport_wait, and wait until the request's own
 *     deadline at the latest.
 *  2. Connect, using either a new easy handle or an old handle that was updated with kube_transport_identify.
 *  3. Remember the generation of the credentials. After a 401, call kube_transport_renew. If it returns true, start
 *     again from step 1, but only once.
 *
 * Without a credential plugin, the credentials are always ready, and a 401 is not retried.
 */
struct kube_transport_wait {
	/*
	 * loop_run calls this function once. If err is NULL, the request can be sent. Otherwise err explains why there
	 * are no credentials.
	 */
	void (*ready)(void *context, const struct err *err);
	void *context;

	/* The following fields are private. */
	struct kube_transport_wait *next;
	struct kube_transport_wait **place; /* NULL if the request is not waiting. */
};

bool kube_transport_is_ready(const struct kube_transport *transport);

/*
 * kube_transport_wait registers a request that is waiting for credentials, and starts the credential plugin if it is
 * not running. `wait` must not be moved in memory until its `ready` callback is called or the wait is canceled.
 *
 * kube_transport_unwait cancels the wait. It does nothing if the request is not waiting.
 */
void kube_transport_wait(struct kube_transport *transport, struct kube_transport_wait *wait);
void kube_transport_unwait(struct kube_transport *transport, struct kube_transport_wait *wait);

/*
 * Blocks until credentials are available. Long-running commands use this function, because a login may take longer than
 * the timeout of a single request. Fails with the same errors as a request.
 */
int kube_transport_log_in(struct kube_transport *transport, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

/* Sets the error for a request that timed out while waiting for the credential plugin. Returns -1. */
int kube_transport_wait_error(const struct kube_transport *transport, struct err *err);

unsigned kube_transport_generation(const struct kube_transport *transport);
bool kube_transport_renew(struct kube_transport *transport, unsigned generation);

/*
 * Sets the credential plugin's client certificate, if any, on the easy handle. Connections that used a different
 * certificate are not reused.
 */
void kube_transport_identify(struct kube_transport *transport, CURL *easy);

/*
 * kube_transport_url returns the prefix for CURLOPT_URL, without a trailing slash. If tls-server-name is set, the URL
 * contains that name, but the easy handle still connects to the configured host.
 *
 * kube_transport_authority returns the configured "host:port". It is used in messages and in the Host header, which the
 * caller must always set. Both strings are borrowed.
 */
const char *kube_transport_url(const struct kube_transport *transport);
const char *kube_transport_authority(const struct kube_transport *transport);

/*
 * Returns a borrowed description of the proxy for messages, such as "http://HOST:PORT (HTTPS_PROXY)", or NULL if no
 * proxy is used.
 */
const char *kube_transport_proxy(const struct kube_transport *transport);

/*
 * Sets err and a hint for a failed connection, and returns -1. The messages follow kubectl: "The connection to the
 * server HOST:PORT was refused - did you specify the right host or port?", or "Unable to connect to the server: …" for
 * an unknown CA, a name mismatch, an expired certificate, a timeout, a DNS failure and so on. `detail` is the text of
 * CURLOPT_ERRORBUFFER. The operating system's error is read from the easy handle.
 */
int kube_transport_easy_error(const struct kube_transport *transport, CURL *easy, CURLcode code, const char *detail,
			      struct err *err);

/*
 * If the client certificate has expired, replaces the hint in err with one that says so. Use this function for a 401
 * response or a TLS alert. Returns -1.
 */
int kube_transport_hint(const struct kube_transport *transport, struct err *err);

#endif
