/* This file uses libcurl to run one HTTP request through a tunnel. */
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "tunnel_connection.h"
#include "util/clock.h"
#include "util/mem.h"
#include "util/str.h"

/* This is the maximum number of bytes of libcurl's message that are shown. */
#define DETAIL_MAX 300
/* These are the sizes of libcurl's buffers for one request. */
#define BUFFER_SIZE        65536L
#define UPLOAD_BUFFER_SIZE 16384L
/*
 * Some error responses, such as Go's "Client sent an HTTP request to an HTTPS server.", have no length and end when the
 * connection closes. The tunnel cannot detect the close, so such a response is considered complete after this period of
 * silence.
 */
#define QUIET_MS 300

/* ------------------------------------------------------------------------------ libcurl's callbacks */

static bool is_header(const char *line, size_t length, const char *name)
{
	size_t name_length = strlen(name);

	return length > name_length && line[name_length] == ':' && strncasecmp(line, name, name_length) == 0;
}

static void read_retry_after(struct tunnel_request *request, const char *line, size_t length)
{
	_cleanup_free_ char *text = str_trim(line + strlen("Retry-After:"), length - strlen("Retry-After:"));

	retry_read_header(&request->response, text);
}

static int64_t date_in(const char *line, size_t length)
{
	_cleanup_free_ char *text = str_trim(line + strlen("Date:"), length - strlen("Date:"));

	return libcurl_date(text);
}

static int64_t index_in(const char *line, size_t length)
{
	_cleanup_free_ char *text = str_trim(line + strlen("X-Consul-Index:"), length - strlen("X-Consul-Index:"));
	int64_t index;

	return str_to_int64(text, &index) == 0 ? index : 0;
}

static size_t on_header(char *line, size_t size, size_t count, void *context)
{
	struct tunnel_request *request = context;
	size_t length = size * count;

	request->header_bytes += length;
	if (request->header_bytes > TUNNEL_HEADER_MAX) {
		request->is_too_large = true;
		return 0;
	}
	if (length > 5 && strncmp(line, "HTTP/", 5) == 0)
		request->has_length = false;
	else if (is_header(line, length, "Content-Length") || is_header(line, length, "Transfer-Encoding"))
		request->has_length = true;
	else if (is_header(line, length, "X-Consul-Results-Filtered-By-ACLs"))
		request->call->is_filtered = true;
	else if (is_header(line, length, "X-Consul-Reason"))
		replace_string(&request->call->reason,
		               str_trim(line + strlen("X-Consul-Reason:"), length - strlen("X-Consul-Reason:")));
	else if (is_header(line, length, "X-Consul-Index"))
		request->call->index = index_in(line, length);
	else if (is_header(line, length, "Date"))
		request->call->answered_at = date_in(line, length);
	else if (is_header(line, length, "Retry-After"))
		read_retry_after(request, line, length);
	return length;
}

static void note_progress(struct tunnel_request *request)
{
	request->deadline_ms = clock_later(request->deadline_ms, request->call->idle_ms);
	if (!request->is_whole_when_quiet)
		loop_timer_set(request->timer, request->deadline_ms);
}

static size_t pour(struct tunnel_request *request, const char *bytes, size_t length)
{
	struct kube_tunnel_call *call = request->call;

	if (call->sink(call->sink_context, bytes, length, &request->sink_err) < 0)
		return 0;
	note_progress(request);
	return length;
}

static size_t on_body(char *bytes, size_t size, size_t count, void *context)
{
	struct tunnel_request *request = context;
	size_t length = size * count;
	long status = 0;

	curl->easy_getinfo(request->easy, CURLINFO_RESPONSE_CODE, &status);
	if (request->call->sink && status == 200)
		return pour(request, bytes, length);
	if (buf_add(&request->call->body_out, bytes, length) < 0) {
		request->is_too_large = true;
		return 0;
	}
	if (!request->has_length && status >= 400) {
		request->is_whole_when_quiet = true;
		loop_timer_set(request->timer, clock_sooner(request->deadline_ms, QUIET_MS));
	}
	return length;
}

/* Supplies libcurl with the next bytes of call->file. Aborts the request if the file has become shorter. */
static size_t on_upload(char *bytes, size_t size, size_t count, void *context)
{
	struct tunnel_request *request = context;
	const struct kube_tunnel_call *call = request->call;
	uint64_t left = call->file_size - request->uploaded;
	size_t wanted = left < size * count ? (size_t)left : size * count;
	ssize_t got = wanted > 0 ? pread(call->file, bytes, wanted, (off_t)request->uploaded) : 0;

	if (got < 0 || (got == 0 && wanted > 0))
		return CURL_READFUNC_ABORT;
	request->uploaded += (uint64_t)got;
	note_progress(request);
	return (size_t)got;
}

/* ------------------------------------------------------------------------------------------ ending */

static int curl_error(struct tunnel_request *request, CURLcode code, struct err *err)
{
	const char *detail = *request->detail ? request->detail : curl->easy_strerror(code);
	_cleanup_free_ char *shown = str_visible(detail, DETAIL_MAX);

	if (request->is_too_large)
		return err_set(err, ERR_TOO_LARGE,
		               "the response to %s is larger than %zu bytes, or its headers are larger than %zu bytes",
		               request->call->path, request->call->body_out.max, TUNNEL_HEADER_MAX);
	if (code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CONNECT_ERROR ||
	    code == CURLE_SSL_CACERT_BADFILE)
		return err_set(err, ERR_UNREACHABLE, "TLS: %s", shown);
	if (code == CURLE_WEIRD_SERVER_REPLY || code == CURLE_UNSUPPORTED_PROTOCOL)
		return err_set(err, ERR_PROTOCOL, "the response is not HTTP: %s", shown);
	if (code == CURLE_GOT_NOTHING || code == CURLE_PARTIAL_FILE || code == CURLE_RECV_ERROR ||
	    code == CURLE_SEND_ERROR || code == CURLE_COULDNT_CONNECT)
		return err_set(err, ERR_UNREACHABLE, "the connection ended before the response to %s was complete: %s",
		               request->call->path, shown);
	return err_set(err, ERR_FAILED, "%s", shown);
}

/*
 * Returns true if the request failed before any of it was sent, so that it can be retried once. This happens if libcurl
 * finds that its socket is closed. It also happens if libcurl tries to reconnect, which fails because a lane accepts
 * only one connection.
 */
static bool was_not_sent(const struct tunnel_request *request, CURLcode code)
{
	return (code == CURLE_COULDNT_CONNECT || code == CURLE_SEND_ERROR) && request->lane->taken == 0 &&
	       !request->was_put_back && !request->lane->ends;
}

/*
 * Returns the server's certificate, or its whole chain, as a new PEM string, or NULL. libcurl provides one list for
 * each certificate, starting with the leaf. The entry with the prefix "Cert:" contains the PEM text.
 */
static char *presented_certificate(CURL *easy, bool wants_chain)
{
	static const char name[] = "Cert:";
	struct curl_certinfo *chain = NULL;
	_cleanup_buf_ struct buf pem = BUF_TEXT;

	if (curl->easy_getinfo(easy, CURLINFO_CERTINFO, &chain) != CURLE_OK || !chain)
		return NULL;
	for (int i = 0; i < chain->num_of_certs && (i == 0 || wants_chain); i++)
		for (const struct curl_slist *entry = chain->certinfo[i]; entry; entry = entry->next)
			if (str_starts_with(entry->data, name))
				buf_adds(&pem, entry->data + strlen(name));
	return pem.len > 0 ? buf_detach(&pem) : NULL;
}

/* Schedules the request again after a transient failure. Returns false if the response is final. */
static bool try_later(struct tunnel_request *request)
{
	struct kube_tunnel_call *call = request->call;
	struct retry_response *response = &request->response;
	int64_t delay_ms;

	if (call->is_measured)
		return false;
	response->method = kube_method_name(call->method);
	response->path = call->path;
	response->is_repeatable = retry_is_safe_in_consul(response->method, call->path);
	response->is_from_consul = true;
	response->http_status = call->http_status;
	response->text = buf_text(&call->body_out);
	delay_ms = kube_client_retry(request->tunnel->client, &call->retry, response);
	if (delay_ms >= 0)
		tunnel_repeat(request, delay_ms);
	return delay_ms >= 0;
}

static void on_done(void *context, CURL *easy, CURLcode code)
{
	struct tunnel_request *request = context;
	struct err err = ERR_INIT;

	if (code == CURLE_OK && request->call->handshake_port) {
		request->call->certificate = presented_certificate(easy, request->call->wants_chain);
		tunnel_end_handshake(request);
		return;
	}
	if (code == CURLE_OK) {
		curl->easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &request->call->http_status);
		if (request->call->wants_certificate && !request->call->certificate)
			request->call->certificate = presented_certificate(easy, request->call->wants_chain);
		if (try_later(request))
			return;
	} else if (was_not_sent(request, code)) {
		lane_spend(request->lane);
		tunnel_put_back(request);
		return;
	} else {
		lane_spend(request->lane);
		curl_error(request, code, &err);
	}
	tunnel_end_request(request, &err);
}

/* --------------------------------------------------------------------------------------- beginning */

static void set_headers(struct tunnel_request *request)
{
	const char *token = request->call->token ? request->call->token : request->tunnel->options.token;

	/* Disable "Expect: 100-continue", which would cost a round trip. */
	libcurl_append(&request->headers, "Expect:");
	if (request->call->body)
		libcurl_append(&request->headers, "Content-Type: application/json");
	if (!str_is_empty(token)) {
		_cleanup_buf_ struct buf line = { .max = BUF_TEXT_MAX, .secret = true };

		buf_adds(&line, "X-Consul-Token: ");
		buf_adds(&line, token);
		libcurl_append(&request->headers, buf_text(&line));
	}
	curl->easy_setopt(request->easy, CURLOPT_HTTPHEADER, request->headers);
}

static void set_method(struct tunnel_request *request)
{
	const struct kube_tunnel_call *call = request->call;

	if (call->file_size > 0) {
		request->uploaded = 0;
		curl->easy_setopt(request->easy, CURLOPT_UPLOAD, 1L);
		curl->easy_setopt(request->easy, CURLOPT_READFUNCTION, on_upload);
		curl->easy_setopt(request->easy, CURLOPT_READDATA, request);
		curl->easy_setopt(request->easy, CURLOPT_INFILESIZE_LARGE, (curl_off_t)call->file_size);
		curl->easy_setopt(request->easy, CURLOPT_CUSTOMREQUEST, kube_method_name(call->method));
		return;
	}
	if (call->method == KUBE_GET && !call->body)
		return;
	if (call->body_length > 0)
		curl->easy_setopt(request->easy, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)call->body_length);
	/* Set the body even if it is empty, so that a PUT is sent with Content-Length: 0. */
	if (call->method != KUBE_DELETE || call->body)
		curl->easy_setopt(request->easy, CURLOPT_POSTFIELDS, call->body ? call->body : "");
	curl->easy_setopt(request->easy, CURLOPT_CUSTOMREQUEST, kube_method_name(call->method));
}

static void set_tls(const struct tunnel_request *request)
{
	const struct kube_tunnel_call *call = request->call;
	CURL *easy = request->easy;

	curl->easy_setopt(easy, CURLOPT_SSL_VERIFYPEER, 0L);
	curl->easy_setopt(easy, CURLOPT_SSL_VERIFYHOST, 0L);
	curl->easy_setopt(easy, CURLOPT_SSL_SESSIONID_CACHE, 0L);
	curl->easy_setopt(easy, CURLOPT_CERTINFO, call->wants_certificate || call->handshake_port ? 1L : 0L);
	curl->easy_setopt(easy, CURLOPT_CONNECT_ONLY, call->handshake_port ? 1L : 0L);
}

static bool has_tls(const struct tunnel_request *request)
{
	return request->tunnel->options.https || request->call->handshake_port;
}

static void set_url(struct tunnel_request *request)
{
	_cleanup_free_ char *url = xasprintf("%s://127.0.0.1:%u%s", has_tls(request) ? "https" : "http",
	                                     request->tunnel->options.port, request->call->path);

	curl->easy_setopt(request->easy, CURLOPT_URL, url);
	curl->easy_setopt(request->easy, CURLOPT_PATH_AS_IS, 1L);
	curl->easy_setopt(request->easy, CURLOPT_CONNECT_TO, request->lane->connect_to);
	curl->easy_setopt(request->easy, CURLOPT_DNS_CACHE_TIMEOUT, 0L); /* No cache: lanes never reuse an address. */
	curl->easy_setopt(request->easy, CURLOPT_OPENSOCKETFUNCTION, lane_open_socket);
	curl->easy_setopt(request->easy, CURLOPT_OPENSOCKETDATA, request->lane);
	curl->easy_setopt(request->easy, CURLOPT_PROXY, "");
	curl->easy_setopt(request->easy, CURLOPT_NOPROXY, "*");
}

static void set_callbacks(struct tunnel_request *request)
{
	CURL *easy = request->easy;

	curl->easy_setopt(easy, CURLOPT_HEADERFUNCTION, on_header);
	curl->easy_setopt(easy, CURLOPT_HEADERDATA, request);
	curl->easy_setopt(easy, CURLOPT_WRITEFUNCTION, on_body);
	curl->easy_setopt(easy, CURLOPT_WRITEDATA, request);
	curl->easy_setopt(easy, CURLOPT_ERRORBUFFER, request->detail);
}

void tunnel_request_begin(struct tunnel_request *request, struct lane *lane)
{
	CURL *easy = curl->easy_init();

	if (!easy)
		abort();
	request->lane = lane;
	request->easy = easy;
	request->header_bytes = 0;
	request->response = (struct retry_response){ 0 };
	if (request->call->retry.count == 0)
		request->call->retry.begun_ms = clock_monotonic_ms();
	lane->request = request;
	lane->taken = 0;
	curl->easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
	curl->easy_setopt(easy, CURLOPT_PROTOCOLS_STR, "http,https");
	curl->easy_setopt(easy, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
	curl->easy_setopt(easy, CURLOPT_BUFFERSIZE, BUFFER_SIZE);
	curl->easy_setopt(easy, CURLOPT_UPLOAD_BUFFERSIZE, UPLOAD_BUFFER_SIZE);
	set_url(request);
	set_callbacks(request);
	set_headers(request);
	set_method(request);
	if (has_tls(request))
		set_tls(request);
	kube_multi_add(websocket_pool_tunnel_multi(request->tunnel->pool), easy, on_done, request);
}

void tunnel_request_stop(struct tunnel_request *request)
{
	if (!request->lane)
		return;
	kube_multi_remove(websocket_pool_tunnel_multi(request->tunnel->pool), request->easy);
	curl->easy_cleanup(TAKE(request->easy));
	kube_transport_headers_free(TAKE(request->headers));
	request->lane->request = NULL;
	request->lane = NULL;
}

void tunnel_request_free(struct tunnel_request *request)
{
	tunnel_request_stop(request);
	loop_timer_free(request->timer);
	err_release(&request->sink_err);
	free(request);
}
