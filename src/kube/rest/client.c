/*
 * This file has two layers. struct kube_client starts and cancels calls. Each running call has a struct kube_request,
 * which sends it, receives the response and retries if necessary.
 */
#include "kube/rest/client.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "kube/rest/multi.h"
#include "kube/rest/status.h"
#include "kube/rest/transport.h"
#include "util/buf.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"
#include "warning.h"

/* This is the maximum number of idle requests that are kept for reuse. Each has a libcurl easy handle of a few KiB. */
#define SPARE_MAX 16

#define READ_BUFFER_BYTES 65536L
#define EXCERPT_MAX       120
#define EXCERPT_READ      1024
#define LOG_VERBOSITY     6
/* This is the value of CURLE_TOO_LARGE, which is defined only in libcurl 8.6 and later. */
#define LIBCURL_TOO_LARGE 100

#define FAILURE_KEPT_MS ((int64_t)60 * 1000)

struct lasting_failure {
	char *request;
	int64_t at_ms;
};

struct kube_client {
	struct loop *loop;
	const struct kube_config *config;
	const struct kube_client_options *options;
	struct kube_transport *transport;
	struct kube_multi *multi;
	struct kube_request *active; /* A doubly linked list of the requests in progress. */
	struct kube_request *spare;  /* A singly linked list of idle requests, kept for their easy handles. */
	size_t spare_count;
	struct kube_websocket_pool *pool;
	void (*release_pool)(struct kube_websocket_pool *pool);
	struct strv warnings;
	struct lasting_failure *failure;
};

enum request_state {
	REQUEST_RUNNING,      /* libcurl is running the request. The timer is set to the deadline. */
	REQUEST_WAITING,      /* The request is waiting to be retried. */
	REQUEST_UNIDENTIFIED, /* The request is waiting for credentials. The timer is set to the deadline. */
	REQUEST_ENDED,        /* The result is stored in the call. `done` is called when the timer fires. */
};

struct kube_request {
	struct kube_client *client;
	struct kube_request *next;
	struct kube_request *previous;
	struct kube_call *call;
	kube_call_done *done;
	void *context;
	enum request_state state;
	int64_t deadline_ms;
	int64_t sent_ms; /* When the current attempt was sent. */
	struct loop_timer *timer;
	CURL *easy;
	struct curl_slist *headers;
	struct kube_transport_wait credentials;
	unsigned generation; /* The generation of the credentials that were sent. */
	bool was_renewed;    /* True after the single retry with new credentials. */
	struct buf body;     /* The response body. */
	size_t header_bytes;
	struct retry_response response;
	bool is_too_large;
	bool has_streamed; /* The sink has received data, which a retry would repeat. */
	char detail[CURL_ERROR_SIZE];
};

static void request_send(struct kube_request *request);

/* ------------------------------------------------------------------------------ the end of a request */

static void request_free(struct kube_request *request)
{
	loop_timer_free(request->timer);
	curl->easy_cleanup(request->easy);
	free(request);
}

/* Cancels the current attempt, and resets the request for another attempt. */
static void request_abandon(struct kube_request *request)
{
	kube_transport_unwait(request->client->transport, &request->credentials);
	kube_multi_remove(request->client->multi, request->easy);
	curl->easy_setopt(request->easy, CURLOPT_HTTPHEADER, NULL);
	kube_transport_headers_free(request->headers);
	request->headers = NULL;
	buf_release(&request->body);
	request->header_bytes = 0;
	request->response = (struct retry_response){ 0 };
	request->is_too_large = request->has_streamed = false;
	request->detail[0] = '\0';
}

/* Moves a request to the list of idle requests, or frees it if that list is full. */
static void put_back(struct kube_request *request)
{
	struct kube_client *client = request->client;

	if (request->previous)
		request->previous->next = request->next;
	else
		client->active = request->next;
	if (request->next)
		request->next->previous = request->previous;
	loop_timer_set(request->timer, CLOCK_NEVER);
	request->call = NULL;
	if (client->spare_count == SPARE_MAX) {
		request_free(request);
		return;
	}
	request->next = client->spare;
	client->spare = request;
	client->spare_count++;
}

/* Finishes a request whose result is already stored in the call. The `done` callback may free the client. */
static void request_end(struct kube_request *request)
{
	struct kube_call *call = request->call;
	kube_call_done *done = request->done;
	void *context = request->context;

	put_back(request);
	done(context, call);
}

/* ----------------------------------------------------------------------------------------- results */

/* Schedules the request to finish from the event loop, because kube_client_start must not call `done` directly. */
static void end_soon(struct kube_request *request)
{
	request->state = REQUEST_ENDED;
	loop_timer_set(request->timer, clock_monotonic_ms());
}

static bool is_blank(const struct buf *body)
{
	return strspn(buf_text(body), " \t\r\n") == body->len;
}

static int decode(struct kube_request *request, struct err *err)
{
	struct kube_call *call = request->call;
	_cleanup_err_ struct err problem = ERR_INIT;
	_cleanup_free_ char *line = NULL, *excerpt = NULL;

	if (call->wants_text) {
		call->json = cJSON_CreateString(buf_text(&request->body));
		return 0;
	}
	if (is_blank(&request->body))
		return 0;
	if (json_parse(buf_text(&request->body), request->body.len, &call->json, &problem) == 0)
		return 0;
	line = str_one_line(buf_text(&request->body), EXCERPT_READ);
	excerpt = str_visible(line, EXCERPT_MAX);
	err_set(err, ERR_PROTOCOL, "%s %s: the response is not JSON: %s", kube_method_name(call->method), call->path,
	        excerpt);
	return err_hint(err, "check that %s is a Kubernetes API server, not a proxy or a login page",
	                kube_transport_authority(request->client->transport));
}

static int refusal(struct kube_request *request, struct err *err)
{
	struct kube_transport *transport = request->client->transport;

	kube_status_error(&request->client->options->connection, request->call->http_status, buf_text(&request->body),
	                  request->body.len, err);
	kube_status_name_request(err, &request->call->retry, &request->response);
	if (request->call->http_status == 401)
		kube_transport_hint(transport, err);
	if (strstr(buf_text(&request->body), "HTTP request to an HTTPS server"))
		err_hint(err, "%s expects HTTPS: use https:// in the API server's address",
		         kube_transport_authority(transport));
	return -1;
}

static int outcome(struct kube_request *request, CURLcode code, struct err *err)
{
	const long status = request->call->http_status;

	/*
	 * libcurl returns CURLE_OUT_OF_MEMORY in two cases: when memory runs out, and when a header line is too large.
	 * Headers come after the status line, so if there is no HTTP status yet, memory has really run out.
	 */
	if (code == CURLE_OUT_OF_MEMORY && status == 0)
		return err_set(err, ERR_FAILED, "%s %s: kubectl-consul ran out of memory",
		               kube_method_name(request->call->method), request->call->path);
	if (request->is_too_large || code == CURLE_OUT_OF_MEMORY || (int)code == LIBCURL_TOO_LARGE)
		return err_set(err, ERR_TOO_LARGE,
		               "%s %s: the response is larger than %zu MiB, or its headers are larger than %zu KiB",
		               kube_method_name(request->call->method), request->call->path,
		               KUBE_BODY_MAX / 1024 / 1024, KUBE_HEADER_MAX / 1024);
	if (code != CURLE_OK)
		return kube_transport_easy_error(request->client->transport, request->easy, code, request->detail, err);
	return status >= 200 && status < 300 ? decode(request, err) : refusal(request, err);
}

/* ----------------------------------------------------------------------------------------- retries */

/*
 * Returns true if an established connection was lost, for example because the server restarted. A refused connection
 * does not count.
 */
static bool is_broken(CURLcode code, const char *detail)
{
	const bool is_transfer = code == CURLE_RECV_ERROR || code == CURLE_SEND_ERROR || code == CURLE_GOT_NOTHING ||
	                         code == CURLE_PARTIAL_FILE || code == CURLE_HTTP2 || code == CURLE_HTTP2_STREAM;
	const bool is_handshake =
	    code == CURLE_SSL_CONNECT_ERROR && (strstr(detail, "SSL_ERROR_SYSCALL") || strstr(detail, "reset by peer"));

	/* If a proxy refused the connection, it would also refuse a retry. */
	if (strstr(detail, "CONNECT"))
		return false;
	return (is_transfer || is_handshake) && !strstr(detail, "alert") && !strstr(detail, "certificate required");
}

/* Returns whether the request changes nothing, so that it can be repeated even if the server may have received it. */
static bool is_read_only(const struct kube_call *call)
{
	const char *query = strchr(call->path, '?');

	return call->method == KUBE_GET || str_equal(call->path, KUBE_ACCESS_REVIEWS_PATH) ||
	       (query && (strstr(query, "?dryRun=All") || strstr(query, "&dryRun=All")));
}

static bool is_repeatable(const struct kube_call *call)
{
	if (call->is_repeatable || is_read_only(call))
		return true;
	if (call->method == KUBE_DELETE)
		return call->body && strstr(call->body, "\"uid\":");
	return call->method != KUBE_POST;
}

int64_t kube_client_retry(const struct kube_client *client, struct retry *retry, const struct retry_response *response)
{
	const int64_t delay_ms = retry_next(retry, response, client->options->is_patient, clock_monotonic_ms());

	if (delay_ms >= 0 && client->options->verbosity > 0) {
		_cleanup_free_ char *name = kube_status_request_name(response);

		fprintf(stderr, "%s failed with status %ld; attempt %u follows in %lld milliseconds\n", name,
		        response->http_status, retry->count + 1, (long long)delay_ms);
	}
	if (delay_ms < 0 && retry->count > 0 && (response->http_status == 429 || response->http_status >= 500)) {
		replace_string(&client->failure->request, kube_status_request_name(response));
		client->failure->at_ms = clock_monotonic_ms();
	}
	return delay_ms;
}

bool kube_client_is_patient(const struct kube_client *client)
{
	return client->options->is_patient;
}

const char *kube_client_lasting_failure(const struct kube_client *client)
{
	return clock_monotonic_ms() - client->failure->at_ms < FAILURE_KEPT_MS ? client->failure->request : NULL;
}

/* Returns the delay before the next attempt, or -1 if the request must not be retried. */
static int64_t retry_delay_ms(struct kube_request *request, CURLcode code)
{
	struct kube_call *call = request->call;
	struct retry_response *response = &request->response;

	if (request->is_too_large || request->has_streamed)
		return -1;
	if (code != CURLE_OK) {
		if (!is_read_only(call) || !is_broken(code, request->detail))
			return -1;
		return retry_after_break(&call->retry, clock_monotonic_ms());
	}
	response->method = kube_method_name(call->method);
	response->path = call->path;
	response->is_repeatable = is_repeatable(call);
	response->http_status = call->http_status;
	response->text = buf_text(&request->body);
	return kube_client_retry(request->client, &call->retry, response);
}

/* ----------------------------------------------------------------------------------------- the log */

/* Logs the request, its status and its duration, like `kubectl -v 6`. Headers and bodies are never logged. */
static void log_attempt(const struct kube_request *request)
{
	const struct kube_call *call = request->call;
	const long long took_ms = (long long)(clock_monotonic_ms() - request->sent_ms);
	_cleanup_free_ char *path = NULL;
	const char *text;

	if (request->client->options->verbosity < LOG_VERBOSITY)
		return;
	path = str_visible(call->path, 0);
	text = kube_status_text(call->http_status);
	fprintf(stderr, "%s %s%s ", kube_method_name(call->method), request->client->config->server, path);
	if (call->http_status != 0)
		fprintf(stderr, "%ld%s%s", call->http_status, text ? " " : "", text ? text : "");
	fprintf(stderr, " in %lld milliseconds\n", took_ms);
}

/* ------------------------------------------------------------------------------ the answer arrives */

static size_t on_body(char *bytes, size_t size, size_t count, void *context)
{
	struct kube_request *request = context;
	struct kube_call *call = request->call;
	long status = 0;

	if (call->sink)
		curl->easy_getinfo(request->easy, CURLINFO_RESPONSE_CODE, &status);
	if (call->sink && status == 200) {
		request->has_streamed = true;
		return call->sink(call->sink_context, bytes, size * count, &call->err) == 0 ? size * count : 0;
	}
	if (buf_add(&request->body, bytes, size * count) == 0)
		return size * count;
	request->is_too_large = true;
	return 0;
}

/* If the line is the header `name` (for example "date:"), returns its value as a new string. Otherwise returns NULL. */
static char *header_value(const char *line, size_t length, const char *name)
{
	const size_t name_length = strlen(name);

	if (length <= name_length || strncasecmp(line, name, name_length) != 0)
		return NULL;
	return str_trim(line + name_length, length - name_length);
}

static size_t on_header(char *bytes, size_t size, size_t count, void *context)
{
	_cleanup_free_ char *retry_after = NULL, *date = NULL, *warning = NULL;
	struct kube_request *request = context;
	const size_t length = size * count;

	request->header_bytes += length;
	if (request->header_bytes > KUBE_HEADER_MAX) {
		request->is_too_large = true;
		return 0;
	}
	retry_after = header_value(bytes, length, "retry-after:");
	if (retry_after)
		retry_read_header(&request->response, retry_after);
	warning = header_value(bytes, length, "warning:");
	if (warning)
		kube_warning_parse(warning, &request->client->warnings);
	date = header_value(bytes, length, "date:");
	if (date)
		request->call->answered_at = libcurl_date(date);
	return length;
}

/* Returns true if the server rejected the credentials and a credential plugin may be able to provide new ones. */
static bool is_worth_new_credentials(const struct kube_request *request, CURLcode code)
{
	return code == CURLE_OK && request->call->http_status == 401 && !request->was_renewed &&
	       kube_transport_renew(request->client->transport, request->generation);
}

static void on_transfer_done(void *context, CURL *easy, CURLcode code)
{
	struct kube_request *request = context;
	struct kube_call *call = request->call;
	int64_t delay_ms, now_ms = clock_monotonic_ms();

	curl->easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &call->http_status);
	log_attempt(request);
	if (is_worth_new_credentials(request, code)) {
		request->was_renewed = true;
		request_abandon(request);
		request_send(request);
		return;
	}
	delay_ms = retry_delay_ms(request, code);
	if (delay_ms >= 0) {
		request_abandon(request);
		request->state = REQUEST_WAITING;
		loop_timer_set(request->timer, now_ms + delay_ms);
		return;
	}
	if (!err_is_set(&call->err))
		outcome(request, code, &call->err);
	request_abandon(request);
	request_end(request);
}

static const char *accept_header(const struct kube_call *call)
{
	if (call->wants_metadata)
		return "Accept: application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1";
	if (call->wants_own_metadata)
		return "Accept: application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1";
	return "Accept: application/json";
}

/* -------------------------------------------------------------------------------------- sending */

static int make_headers(struct kube_request *request, struct err *err)
{
	const struct kube_call *call = request->call;
	struct kube_transport *transport = request->client->transport;
	_cleanup_free_ char *host = xasprintf("Host: %s", kube_transport_authority(transport));

	libcurl_append(&request->headers, host);
	libcurl_append(&request->headers, accept_header(call));
	if (call->body) {
		_cleanup_free_ char *type =
		    xasprintf("Content-Type: %s", call->content_type ? call->content_type : "application/json");

		libcurl_append(&request->headers, type);
		libcurl_append(&request->headers, "Expect:");
	}
	if (call->as_user && !kube_transport_impersonates(transport)) {
		_cleanup_free_ char *user = xasprintf("Impersonate-User: %s", call->as_user);

		libcurl_append(&request->headers, user);
	}
	return kube_transport_headers(transport, &request->headers, err);
}

static void set_method(CURL *easy, const struct kube_call *call)
{
	if (call->body || call->method == KUBE_POST || call->method == KUBE_PUT || call->method == KUBE_PATCH) {
		const char *body = call->body ? call->body : "";

		curl->easy_setopt(easy, CURLOPT_POST, 1L);
		curl->easy_setopt(easy, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)strlen(body));
		curl->easy_setopt(easy, CURLOPT_POSTFIELDS, body);
	} else {
		curl->easy_setopt(easy, CURLOPT_HTTPGET, 1L);
	}
	curl->easy_setopt(easy, CURLOPT_CUSTOMREQUEST, kube_method_name(call->method));
}

static void transmit(struct kube_request *request)
{
	struct kube_call *call = request->call;
	_cleanup_free_ char *url = xasprintf("%s%s", kube_transport_url(request->client->transport), call->path);

	request->sent_ms = clock_monotonic_ms();
	request->generation = kube_transport_generation(request->client->transport);
	if (make_headers(request, &call->err) < 0) {
		request_abandon(request);
		end_soon(request);
		return;
	}
	curl->easy_setopt(request->easy, CURLOPT_URL, url);
	curl->easy_setopt(request->easy, CURLOPT_HTTPHEADER, request->headers);
	set_method(request->easy, call);
	kube_transport_identify(request->client->transport, request->easy);
	request->state = REQUEST_RUNNING;
	loop_timer_set(request->timer, request->deadline_ms);
	kube_multi_add(request->client->multi, request->easy, on_transfer_done, request);
}

static void on_credentials(void *context, const struct err *err)
{
	struct kube_request *request = context;

	if (!err) {
		transmit(request);
		return;
	}
	err_copy(&request->call->err, err);
	request_end(request);
}

/* Starts an attempt. Even an immediate error is reported later, from the event loop. */
static void request_send(struct kube_request *request)
{
	struct kube_transport *transport = request->client->transport;

	request->call->http_status = 0;
	request->call->answered_at = 0;
	if (kube_transport_is_ready(transport)) {
		transmit(request);
		return;
	}
	request->state = REQUEST_UNIDENTIFIED;
	loop_timer_set(request->timer, request->deadline_ms);
	kube_transport_wait(transport, &request->credentials);
}

/* Sets the timeout error. If no connection was established, adds a hint about that. */
static int timed_out(struct kube_request *request, struct err *err)
{
	const struct kube_call *call = request->call;
	const long long tenths = (long long)(clock_monotonic_ms() - call->retry.begun_ms + 50) / 100;
	curl_off_t ready_us = 0;

	if (tenths == 0)
		return err_set(err, ERR_TIMEOUT, "%s %s: the timeout expired before the server had time to respond",
		               kube_method_name(call->method), call->path);
	curl->easy_getinfo(request->easy, CURLINFO_PRETRANSFER_TIME_T, &ready_us);
	err_set(err, ERR_TIMEOUT, "%s %s: no response within %lld.%lld s", kube_method_name(call->method), call->path,
	        tenths / 10, tenths % 10);
	if (ready_us == 0 && kube_transport_proxy(request->client->transport))
		err_hint(err, "no connection to %s through the proxy %s: check that this is the correct proxy",
		         kube_transport_authority(request->client->transport),
		         kube_transport_proxy(request->client->transport));
	else if (ready_us == 0)
		err_hint(err, "no connection to %s: check the address, the VPN and the firewall",
		         kube_transport_authority(request->client->transport));
	return -1;
}

static void on_timer(void *context)
{
	struct kube_request *request = context;

	switch (request->state) {
	case REQUEST_WAITING:
		request_send(request);
		return;
	case REQUEST_UNIDENTIFIED:
		kube_transport_wait_error(request->client->transport, &request->call->err);
		request_abandon(request);
		break;
	case REQUEST_RUNNING:
		timed_out(request, &request->call->err);
		log_attempt(request);
		request_abandon(request);
		break;
	case REQUEST_ENDED:
		break;
	}
	request_end(request);
}

/* Returns a new idle request with a configured easy handle. */
static struct kube_request *request_new(struct kube_client *client)
{
	struct kube_request *request = xcalloc(1, sizeof(*request));
	CURL *easy = kube_transport_easy(client->transport);

	request->client = client;
	request->easy = easy;
	request->timer = loop_timer_new(client->loop, on_timer, request);
	request->body = (struct buf){ .max = KUBE_BODY_MAX, .secret = true };
	request->credentials = (struct kube_transport_wait){ .ready = on_credentials, .context = request };
	curl->easy_setopt(easy, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_2TLS);
	/*
	 * PIPEWAIT is disabled for plain HTTP, because all requests would wait for the first response only to find that
	 * the server does not use HTTP/2.
	 */
	curl->easy_setopt(easy, CURLOPT_PIPEWAIT, str_starts_with(client->config->server, "https://") ? 1L : 0L);
	/*
	 * Request a compressed response, which libcurl can decompress only if it was built with zlib. The limit
	 * KUBE_BODY_MAX applies to the decompressed size.
	 */
	if (!client->options->disable_compression)
		curl->easy_setopt(easy, CURLOPT_ACCEPT_ENCODING, "gzip");
	curl->easy_setopt(easy, CURLOPT_BUFFERSIZE, READ_BUFFER_BYTES);
	curl->easy_setopt(easy, CURLOPT_ERRORBUFFER, request->detail);
	curl->easy_setopt(easy, CURLOPT_WRITEFUNCTION, on_body);
	curl->easy_setopt(easy, CURLOPT_WRITEDATA, request);
	curl->easy_setopt(easy, CURLOPT_HEADERFUNCTION, on_header);
	curl->easy_setopt(easy, CURLOPT_HEADERDATA, request);
	return request;
}

/* ---------------------------------------------------------------------------------------- the client */

int kube_client_new(struct loop *loop, const struct kube_config *config, const struct kube_client_options *options,
                    struct kube_client **ret_client, struct err *err)
{
	struct kube_transport *transport = NULL;
	struct kube_client *client;

	if (kube_transport_new(loop, config, options->command, &transport, err) < 0)
		return -1;
	client = xcalloc(1, sizeof(*client));
	client->failure = xcalloc(1, sizeof(*client->failure));
	client->loop = loop;
	client->config = config;
	client->options = options;
	client->transport = transport;
	client->multi = kube_multi_new(loop);
	curl->multi_setopt(kube_multi_handle(client->multi), CURLMOPT_PIPELINING, (long)CURLPIPE_MULTIPLEX);
	*ret_client = client;
	return 0;
}

void kube_client_free(struct kube_client *client)
{
	if (!client)
		return;
	if (client->pool)
		client->release_pool(client->pool);
	while (client->active)
		kube_client_cancel(client, client->active->call);
	while (client->spare) {
		struct kube_request *request = client->spare;

		client->spare = request->next;
		request_free(request);
	}
	kube_multi_free(client->multi);
	kube_transport_free(client->transport);
	strv_release(&client->warnings);
	free(client->failure->request);
	free(client->failure);
	free(client);
}

const struct strv *kube_client_warnings(const struct kube_client *client)
{
	return &client->warnings;
}

struct command_target kube_client_target(const struct kube_client *client, const char *namespace_name,
                                         const char *set_name)
{
	/* A command that only renders objects has no client. */
	return (struct command_target){ client ? &client->options->connection : NULL, namespace_name, set_name, false };
}

int64_t kube_client_timeout_ms(const struct kube_client *client)
{
	return client ? client->options->timeout_ms : 0; /* A command that only renders objects has no client. */
}

struct loop *kube_client_loop(struct kube_client *client)
{
	return client->loop;
}

struct kube_transport *kube_client_transport(struct kube_client *client)
{
	return client->transport;
}

struct kube_websocket_pool **kube_client_pool(struct kube_client *client)
{
	return &client->pool;
}

void kube_client_set_pool_release(struct kube_client *client, void (*release)(struct kube_websocket_pool *pool))
{
	client->release_pool = release;
}

/* ----------------------------------------------------------------------------------------- requests */

const char *kube_method_name(enum kube_method method)
{
	static const char *const names[] = {
		[KUBE_GET] = "GET",     [KUBE_POST] = "POST",     [KUBE_PUT] = "PUT",
		[KUBE_PATCH] = "PATCH", [KUBE_DELETE] = "DELETE",
	};

	return names[method];
}

static struct kube_request *take_request(struct kube_client *client)
{
	struct kube_request *request = client->spare;

	if (!request) {
		request = request_new(client);
	} else {
		client->spare = request->next;
		client->spare_count--;
	}
	request->previous = NULL;
	request->next = client->active;
	if (request->next)
		request->next->previous = request;
	client->active = request;
	return request;
}

static struct kube_request *find_request(struct kube_client *client, const struct kube_call *call)
{
	struct kube_request *request = client->active;

	while (request && request->call != call)
		request = request->next;
	return request;
}

void kube_client_start(struct kube_client *client, struct kube_call *call, int64_t deadline_ms, kube_call_done *done,
                       void *context)
{
	struct kube_request *request = take_request(client);
	const int64_t timeout_ms = client->options->request_timeout_ms, now_ms = clock_monotonic_ms();

	assert(!err_is_set(&call->err) && !call->json && call->path && *call->path == '/');
	request->call = call;
	request->done = done;
	request->context = context;
	request->deadline_ms = deadline_ms;
	if (timeout_ms > 0 && timeout_ms < deadline_ms - now_ms)
		request->deadline_ms = now_ms + timeout_ms;
	request->was_renewed = false;
	call->retry = (struct retry){ .begun_ms = now_ms, .deadline_ms = request->deadline_ms };
	request_send(request);
}

void kube_client_cancel(struct kube_client *client, struct kube_call *call)
{
	struct kube_request *request = find_request(client, call);

	if (!request)
		return;
	request_abandon(request);
	put_back(request);
}

/* ----------------------------------------------------------------------------------------- blocking */

static void count_down(void *context, struct kube_call *call)
{
	size_t *left = context;

	(void)call;
	(*left)--;
}

int kube_client_try(struct kube_client *client, struct kube_call *call, int64_t deadline_ms, struct err *err)
{
	size_t left = 1;

	kube_client_start(client, call, deadline_ms, count_down, &left);
	if (loop_run_all(client->loop, &left, err) == 0)
		return 0;
	kube_client_cancel(client, call);
	if (left > 0 && !err_is_set(&call->err))
		err_copy(&call->err, err);
	return -1;
}

int kube_client_do(struct kube_client *client, struct kube_call *call, int64_t deadline_ms, struct err *err)
{
	return kube_client_try(client, call, deadline_ms, err) < 0 ? -1 : err_move(err, &call->err);
}

int kube_client_get(struct kube_client *client, const char *path, int64_t deadline_ms, cJSON **ret_json,
                    struct err *err)
{
	_cleanup_(kube_call_release) struct kube_call call = { .method = KUBE_GET, .path = path };

	if (kube_client_do(client, &call, deadline_ms, err) < 0)
		return -1;
	*ret_json = TAKE(call.json);
	return 0;
}

int kube_get_optional(struct kube_client *client, const char *path, int64_t deadline_ms, cJSON **ret_json,
                      struct err *err)
{
	_cleanup_(kube_call_release) struct kube_call call = { .method = KUBE_GET, .path = path };
	int status = kube_client_try(client, &call, deadline_ms, err);

	*ret_json = TAKE(call.json);
	return status;
}

int kube_get_visible(struct kube_client *client, const char *path, int64_t deadline_ms, cJSON **ret_json,
                     struct err *err)
{
	_cleanup_(kube_call_release) struct kube_call call = { .method = KUBE_GET, .path = path };
	int status = kube_client_try(client, &call, deadline_ms, err);

	*ret_json = TAKE(call.json);
	return status == 0 && err_is_transient(&call.err) ? err_move(err, &call.err) : status;
}

/* A failed login is ignored here, because the next request reports it. */
int kube_client_sleep(struct kube_client *client, int64_t milliseconds, int64_t deadline_ms, struct err *err)
{
	_cleanup_err_ struct err failure = ERR_INIT;

	if (loop_sleep(client->loop, milliseconds, err) < 0)
		return -1;
	if (kube_transport_log_in(client->transport, clock_sooner(deadline_ms, KUBE_LOGIN_MS), &failure) < 0 &&
	    failure.kind == ERR_INTERRUPTED)
		return err_move(err, &failure);
	return 0;
}

void kube_call_release(struct kube_call *call)
{
	json_free_secret(TAKE(call->json));
	call->http_status = 0;
	call->retry = (struct retry){ 0 };
	err_release(&call->err);
}
