/* This file converts connection failures to errors with kubectl's messages. */
#include "transport_state.h"

#include <errno.h>
#include <string.h>

#include "kube/rest/status.h"
#include "util/clock.h"
#include "util/mem.h"
#include "util/str.h"

/* This is the maximum number of bytes of libcurl's message that are shown. */
#define DETAIL_MAX 300

/* This struct holds libcurl's description of a failed connection. */
struct transport_failure {
	CURLcode code;
	const char *detail;
	long os_errno;            /* The errno value. This field and the following fields are 0 if unknown. */
	long connect_status;      /* The HTTP status of the proxy's response to CONNECT. */
	CURLproxycode proxy_code; /* The result code of a SOCKS proxy. */
};

/* This struct maps a substring of a libcurl or OpenSSL message to the equivalent Go message. */
struct wording {
	const char *detail;
	const char *words;
};

__attribute__((format(printf, 2, 3))) static int unable(struct err *err, const char *format, ...)
{
	_cleanup_free_ char *words = FORMAT_ARGUMENTS(format);

	err_set(err, ERR_UNREACHABLE, "%s", words);
	return err_label(err, "Unable to connect to the server");
}

static const struct wording *find_wording(const struct wording *wordings, const char *detail)
{
	for (; wordings->detail; wordings++)
		if (strstr(detail, wordings->detail))
			return wordings;
	return NULL;
}

/* ------------------------------------------------------------------------------------ TCP and names */

static int refused_error(const struct kube_transport *transport, struct err *err)
{
	err_set(err, ERR_UNREACHABLE,
	        "The connection to the server %s was refused - did you specify the right host or port?",
	        transport->address.authority);
	return err_label(err, "%s", "");
}

static int timeout_error(const struct kube_transport *transport, struct err *err)
{
	unable(err, "dial tcp %s: i/o timeout", transport->address.authority);
	return err_hint(err, "%s does not respond: check the address, the VPN and the firewall",
	                transport->address.authority);
}

static int connect_error(const struct kube_transport *transport, long os_errno, struct err *err)
{
	_cleanup_free_ char *reason = err_reason((int)os_errno);

	if (os_errno == 0 || os_errno == ECONNREFUSED)
		return refused_error(transport, err);
	if (os_errno == ETIMEDOUT)
		return timeout_error(transport, err);
	return unable(err, "dial tcp %s: connect: %s", transport->address.authority, reason);
}

static int lookup_error(const struct kube_transport *transport, struct err *err)
{
	unable(err, "dial tcp: lookup %s: no such host", transport->address.host);
	return err_hint(err, "check the API server's host name; if the name resolves only through a VPN, check that "
	                     "the VPN is connected");
}

/* --------------------------------------------------------------------------------------------- TLS */

#define X509_PREFIX       "tls: failed to verify certificate: x509: "
#define UNKNOWN_AUTHORITY "certificate signed by unknown authority"

static int authority_error(const struct kube_transport *transport, struct err *err)
{
	unable(err, X509_PREFIX UNKNOWN_AUTHORITY);
	if (transport->config->ca_pem)
		return err_hint(err,
		                "the kubeconfig's certificate-authority did not sign the certificate of %s: this may "
		                "be the wrong cluster, or the cluster may have been recreated",
		                transport->address.authority);
	return err_hint(err, "specify the cluster's CA with --certificate-authority, or with "
	                     "certificate-authority-data in the kubeconfig");
}

static int server_time_error(struct err *err)
{
	_cleanup_free_ char *now = clock_format_rfc3339(clock_wall_s());

	unable(err, X509_PREFIX "certificate has expired or is not yet valid: current time %s", now);
	return err_hint(err, "renew the API server's certificate, or correct the clock of this machine");
}

static int server_name_error(const struct kube_transport *transport, struct err *err)
{
	const char *wanted = transport->config->tls_server_name;

	if (str_is_empty(wanted))
		wanted = transport->address.host;
	unable(err, X509_PREFIX "certificate is not valid for %s", wanted);
	return err_hint(err,
	                "connect using a name that is in the certificate, or specify that name with --tls-server-name");
}

static int verify_error(const struct kube_transport *transport, const char *detail, struct err *err)
{
	_cleanup_free_ char *shown = str_visible(detail, DETAIL_MAX);

	if (strstr(detail, "certificate has expired") || strstr(detail, "not yet valid"))
		return server_time_error(err);
	if (strstr(detail, "subject name") || strstr(detail, "common name"))
		return server_name_error(transport, err);
	if (strstr(detail, "self-signed") || strstr(detail, "self signed") || strstr(detail, "issuer certificate") ||
	    strstr(detail, "signature failure") || strstr(detail, "verify the first certificate"))
		return authority_error(transport, err);
	return unable(err, "tls: failed to verify certificate: %s", shown);
}

static const struct wording alerts[] = {
	{ "alert certificate expired", "remote error: tls: expired certificate" },
	{ "alert bad certificate", "remote error: tls: bad certificate" },
	{ "alert certificate unknown", "remote error: tls: unknown certificate" },
	{ "alert certificate revoked", "remote error: tls: revoked certificate" },
	{ "alert unsupported certificate", "remote error: tls: unsupported certificate" },
	{ "alert unknown ca", "remote error: tls: unknown certificate authority" },
	{ "certificate required", "remote error: tls: certificate required" },
	{ "alert handshake failure", "remote error: tls: handshake failure" },
	{ "alert protocol version", "remote error: tls: protocol version not supported" },
	{ "alert access denied", "remote error: tls: access denied" },
	{ "alert internal error", "remote error: tls: internal error" },
	{ NULL, NULL },
};

int kube_transport_hint(const struct kube_transport *transport, struct err *err)
{
	const struct kube_config *config = transport->config;
	const int64_t not_after_s = transport_tls_not_after_s(&transport->tls);
	_cleanup_free_ char *since = NULL;

	if (not_after_s >= clock_wall_s())
		return -1;
	since = clock_format_rfc3339(not_after_s);
	replace_string(&err->hint, xasprintf("the client certificate of user \"%s\" expired at %s: get a new one",
	                                     config->user ? config->user : "", since));
	return -1;
}

static int alert_error(const struct kube_transport *transport, const struct wording *alert, struct err *err)
{
	unable(err, "%s", alert->words);
	kube_transport_hint(transport, err);
	if (strstr(alert->words, "certificate") && transport->config->client_cert_pem)
		err_hint(err, "the API server does not accept the client certificate of kubeconfig user \"%s\"",
		         transport->config->user ? transport->config->user : "");
	else if (strstr(alert->words, "certificate"))
		err_hint(err, "the server requires a client certificate, but the kubeconfig user has none");
	return -1;
}

static const struct wording broken_connections[] = {
	{ "Connection reset by peer", "read: connection reset by peer" },
	{ "reset", "read: connection reset by peer" },
	{ "Broken pipe", "write: broken pipe" },
	{ "SSL_ERROR_SYSCALL", "EOF" },
	{ "unexpected eof", "unexpected EOF" },
	{ "GOAWAY", "http2: server sent GOAWAY and closed the connection" },
	{ "HTTP/0.9", "malformed HTTP response" },
	{ NULL, NULL },
};

static int other_error(const struct kube_transport *transport, const char *detail, struct err *err)
{
	_cleanup_free_ char *shown = str_visible(detail, DETAIL_MAX);
	const struct wording *found = find_wording(alerts, detail);

	if (found)
		return alert_error(transport, found, err);
	if (str_has_any(detail, WORDS("wrong version number", "packet length too long", "unknown protocol"))) {
		unable(err, "http: server gave HTTP response to HTTPS client");
		return err_hint(err, "%s does not use TLS: check the port", transport->address.authority);
	}
	found = find_wording(broken_connections, detail);
	return unable(err, "%s", found ? found->words : shown);
}

static int no_authorities_error(const char *detail, struct err *err)
{
	_cleanup_free_ char *shown = str_visible(detail, DETAIL_MAX);

	unable(err, "%s", shown);
	return err_hint(
	    err, "this machine has no CA certificates: install ca-certificates, or use --certificate-authority FILE");
}

/* ------------------------------------------------------------------------------------------- proxies */

/* Go's message starts with this prefix if the proxy is unreachable. */
#define PROXY_PREFIX "proxyconnect tcp: "

static int proxy_connect_error(const struct kube_proxy *proxy, long os_errno, struct err *err)
{
	_cleanup_free_ char *reason = err_reason(os_errno ? (int)os_errno : ECONNREFUSED);

	if (os_errno == ETIMEDOUT)
		return unable(err, PROXY_PREFIX "dial tcp %s: i/o timeout", proxy->address);
	return unable(err, PROXY_PREFIX "dial tcp %s: connect: %s", proxy->address, reason);
}

/* Sets the error for a proxy that responded to CONNECT with a status other than 2xx. */
static int proxy_answer_error(const struct kube_proxy *proxy, long status, struct err *err)
{
	_cleanup_free_ char *number = xasprintf("unknown status code %ld", status);
	const char *text = kube_status_text(status);

	unable(err, "%s", text ? text : number);
	if (status != 407)
		return err_hint(err, "the proxy %s refuses this connection", proxy->shown);
	return err_hint(
	    err,
	    proxy->user
	        ? "the proxy %s does not accept the user and password in its URL"
	        : "the proxy %s requires a user and password: add them to its URL in the form USER:PASSWORD@HOST",
	    proxy->shown);
}

/* Returns Go's message for a SOCKS error, or NULL if there is no equivalent. */
static const char *socks_words(CURLproxycode code)
{
	static const struct {
		CURLproxycode code;
		const char *words;
	} rows[] = {
		{ CURLPX_NO_AUTH, "no acceptable authentication methods" },
		{ CURLPX_USER_REJECTED, "username/password authentication failed" },
		{ CURLPX_REPLY_GENERAL_SERVER_FAILURE, "unknown error general SOCKS server failure" },
		{ CURLPX_REPLY_NOT_ALLOWED, "unknown error connection not allowed by ruleset" },
		{ CURLPX_REPLY_NETWORK_UNREACHABLE, "unknown error network unreachable" },
		{ CURLPX_REPLY_HOST_UNREACHABLE, "unknown error host unreachable" },
		{ CURLPX_REPLY_CONNECTION_REFUSED, "unknown error connection refused" },
		{ CURLPX_REPLY_TTL_EXPIRED, "unknown error TTL expired" },
		{ CURLPX_REPLY_COMMAND_NOT_SUPPORTED, "unknown error command not supported" },
		{ CURLPX_REPLY_ADDRESS_TYPE_NOT_SUPPORTED, "unknown error address type not supported" },
		{ CURLPX_BAD_VERSION, "unexpected protocol version" },
		{ CURLPX_CLOSED, "EOF" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		if (rows[i].code == code)
			return rows[i].words;
	return NULL;
}

static int socks_error(const struct kube_transport *transport, CURLproxycode code, const char *detail, struct err *err)
{
	_cleanup_free_ char *shown = str_visible(detail, DETAIL_MAX);
	const char *words = socks_words(code);

	return unable(err, "socks connect tcp %s->%s:%u: %s", transport->config->proxy.address, transport->address.host,
	              (unsigned)transport->address.port, words ? words : shown);
}

static int proxy_tls_error(const struct kube_proxy *proxy, const char *detail, struct err *err)
{
	_cleanup_free_ char *shown = str_visible(detail, DETAIL_MAX);

	if (strstr(detail, "wrong version number") || strstr(detail, "packet length too long")) {
		unable(err, PROXY_PREFIX "tls: first record does not look like a TLS handshake");
		return err_hint(err, "the proxy %s does not use TLS: use http:// in its URL", proxy->shown);
	}
	if (strstr(detail, "subject name") || strstr(detail, "common name"))
		unable(err, PROXY_PREFIX X509_PREFIX "certificate is not valid for %s", proxy->host);
	else if (strstr(detail, "self-signed") || strstr(detail, "self signed") || strstr(detail, "issuer"))
		unable(err, PROXY_PREFIX X509_PREFIX UNKNOWN_AUTHORITY);
	else
		unable(err, PROXY_PREFIX "tls: %s", shown);
	return err_hint(err,
	                "the certificate of the proxy %s must be signed by a CA that this machine trusts "
	                "(SSL_CERT_FILE) or by the cluster's CA (certificate-authority)",
	                proxy->shown);
}

static bool is_tls(CURLcode code)
{
	return code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CONNECT_ERROR ||
	       code == CURLE_SSL_CACERT_BADFILE;
}

static int explain_proxy_failure(const struct kube_transport *transport, const struct transport_failure *failure,
                                 struct err *err)
{
	const struct kube_proxy *proxy = &transport->config->proxy;

	if (failure->connect_status != 0 && failure->connect_status / 100 != 2)
		return proxy_answer_error(proxy, failure->connect_status, err);
	if (failure->code == CURLE_COULDNT_RESOLVE_PROXY)
		return unable(err, PROXY_PREFIX "dial tcp: lookup %s: no such host", proxy->host);
	if (failure->code == CURLE_COULDNT_CONNECT)
		return proxy_connect_error(proxy, failure->os_errno, err);
	if (failure->code == CURLE_PROXY)
		return socks_error(transport, failure->proxy_code, failure->detail, err);
	if (proxy->kind == KUBE_PROXY_HTTPS && failure->connect_status == 0 && is_tls(failure->code))
		return proxy_tls_error(proxy, failure->detail, err);
	if (failure->code == CURLE_OPERATION_TIMEDOUT && failure->connect_status == 0)
		return proxy_connect_error(proxy, ETIMEDOUT, err);
	if (strstr(failure->detail, "CONNECT aborted"))
		return unable(err, PROXY_PREFIX "EOF");
	return 0;
}

/* If the proxy or the connection to the proxy failed, sets err and returns -1. Otherwise returns 0. */
static int proxy_error(const struct kube_transport *transport, const struct transport_failure *failure, struct err *err)
{
	const struct kube_proxy *proxy = &transport->config->proxy;

	if (proxy->kind == KUBE_PROXY_NONE || explain_proxy_failure(transport, failure, err) == 0)
		return 0;
	return err_hint(err, "check that the proxy %s is reachable and is the right one for this cluster",
	                proxy->shown);
}

/* ----------------------------------------------------------------------------------------- exported */

static int fail(const struct kube_transport *transport, const struct transport_failure *failure, struct err *err)
{
	const char *detail = failure->detail;

	if (proxy_error(transport, failure, err) < 0)
		return -1;
	if (failure->code == CURLE_COULDNT_CONNECT)
		return connect_error(transport, failure->os_errno, err);
	if (failure->code == CURLE_COULDNT_RESOLVE_HOST)
		return lookup_error(transport, err);
	if (failure->code == CURLE_OPERATION_TIMEDOUT)
		return timeout_error(transport, err);
	if (failure->code == CURLE_PEER_FAILED_VERIFICATION)
		return verify_error(transport, detail, err);
	if (failure->code == CURLE_SSL_CACERT_BADFILE)
		return no_authorities_error(detail, err);
	if (failure->code == CURLE_GOT_NOTHING)
		return unable(err, "EOF");
	if (failure->code == CURLE_PARTIAL_FILE)
		return unable(err, "unexpected EOF");
	return other_error(transport, detail, err);
}

int kube_transport_easy_error(const struct kube_transport *transport, CURL *easy, CURLcode code, const char *detail,
                              struct err *err)
{
	struct transport_failure failure = {
		.code = code,
		.detail = str_is_empty(detail) ? curl->easy_strerror(code) : detail,
	};
	long proxy_code = 0;

	curl->easy_getinfo(easy, CURLINFO_OS_ERRNO, &failure.os_errno);
	curl->easy_getinfo(easy, CURLINFO_HTTP_CONNECTCODE, &failure.connect_status);
	curl->easy_getinfo(easy, CURLINFO_PROXY_ERROR, &proxy_code);
	failure.proxy_code = (CURLproxycode)proxy_code;
	return fail(transport, &failure, err);
}
