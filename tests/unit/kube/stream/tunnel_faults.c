/* kube/tunnel: answers that are cut off, too long or no HTTP, ports that are no use, and an API server that refuses. */
#include <string.h>

#include "tunnel_asked.h"

static struct connected world;

static void make_too_long(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	static const char zeros[64 * 1024];

	(void)context;
	(void)request;
	answer->scratch.max = KUBE_TUNNEL_BODY_MAX + sizeof(zeros);
	while (answer->scratch.len <= KUBE_TUNNEL_BODY_MAX)
		cr_assert_eq(buf_add(&answer->scratch, zeros, sizeof(zeros)), 0);
	answer->body = answer->scratch.data;
	answer->length = KUBE_TUNNEL_BODY_MAX + 1;
}

static void make_headers(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	(void)context;
	(void)request;
	answer->scratch.max = BUF_TEXT_MAX;
	while (answer->scratch.len < 100 * 1024)
		buf_addf(&answer->scratch, "X-%zu: %01000d\r\n", answer->scratch.len, 0);
	answer->headers = answer->scratch.data;
}

#define PLAIN_TEXT "Client sent an HTTP request to an HTTPS server.\n"

static const struct apiserver_route routes[] = {
	{ .pod = "*-*", .path = "/v1/agent/self", .answer = { .body = "{\"Config\":{}}" } },
	{ .pod = "*-*",
	  .path = "/v1/plain",
	  .answer = { .status = 400, .body = PLAIN_TEXT, .fault = FAULT_NO_LENGTH } },
	{ .pod = "*-*", .path = "/v1/close", .answer = { .headers = "Connection: close\r\n", .body = "bye" } },
	{ .pod = "*-*", .path = "/v1/nothing", .answer = { .fault = FAULT_CLOSE } },
	{ .pod = "*-*", .path = "/v1/half", .answer = { .body = "{}", .fault = FAULT_SILENCE, .fault_bytes = 30 } },
	{ .pod = "*-*", .path = "/v1/headers", .make = make_headers },
	{ .pod = "*-*", .path = "/v1/garbage", .answer = { .fault = FAULT_GARBAGE } },
	{ .pod = "*-*", .path = "/v1/too-long", .make = make_too_long },
	{ 0 },
};

static const struct apiserver_port ports[] = {
	{ .pod = "*", .port = 1, .kind = PORT_ERROR, .text = "no such \x1b[2Jthing\n" },
	{ .pod = "*", .port = 2, .kind = PORT_ERROR_LATE, .text = "it broke" },
	{ .pod = "*", .port = 3, .kind = PORT_SILENT },
	{ .pod = "*", .port = 4, .kind = PORT_UNOPENED },
	{ .pod = "*", .port = 5, .kind = PORT_GARBAGE },
	{ .pod = "*", .port = 6, .kind = PORT_HALF_FRAME },
	{ .pod = "*", .port = 7, .kind = PORT_CLOSE },
	{ .pod = "*", .port = 8, .kind = PORT_DROP },
	{ 0 },
};

static void set_up(void)
{
	connected_start(&world, &(struct apiserver_options){ .routes = routes, .ports = ports });
}

static void tear_down(void)
{
	connected_stop(&world);
}

TestSuite(tunnel_faults, .init = set_up, .fini = tear_down, .timeout = SUITE_SECONDS);

Test(tunnel_faults, an_error_text_without_length_ends_after_a_pause)
{
	struct kube_tunnel *tunnel = asked_open(&world, "consul-0", 8500);
	struct asked asked;
	size_t left = 0;

	asked_start(tunnel, &asked, "/v1/plain", LONG_MS, &left);
	asked_wait(&world, &left);
	asked_expect_answer(&asked, 400, PLAIN_TEXT);
	kube_tunnel_free(tunnel);
}

Test(tunnel_faults, reconnects_when_the_agent_closes)
{
	struct kube_tunnel *tunnel = asked_open(&world, "consul-0", 8500);
	struct asked asked;

	for (size_t i = 0; i < 3; i++) {
		size_t left = 0;

		asked_start(tunnel, &asked, "/v1/close", LONG_MS, &left);
		asked_wait(&world, &left);
		asked_expect_answer(&asked, 200, "bye");
	}
	cr_assert_eq(apiserver_count(world.server, NULL, "*/portforward"), 3);
	kube_tunnel_free(tunnel);
}

/* Time was over before it came to what the test is about. */
static bool was_too_early(const struct asked *asked, const char *part)
{
	return asked->call.err.kind == ERR_TIMEOUT && !strstr(asked->call.err.message, part);
}

Test(tunnel_faults, bad_answers)
{
	static const struct {
		const char *path;
		int64_t ms;
		enum err_kind kind;
		const char *part;
	} rows[] = {
		{ "/v1/nothing", SHORT_MS, ERR_TIMEOUT, "timed out waiting for the response to /v1/nothing" },
		{ "/v1/half", SHORT_MS, ERR_TIMEOUT, "timed out waiting for the response to /v1/half" },
		{ "/v1/garbage", LONG_MS, ERR_PROTOCOL, "not HTTP" },
		{ "/v1/too-long", LONG_MS, ERR_TOO_LARGE, "the response to /v1/too-long is larger than" },
		{ "/v1/headers", LONG_MS, ERR_TOO_LARGE, "the response to /v1/headers is larger than" },
	};
	struct kube_tunnel *tunnel = asked_open(&world, "consul-0", 8500);

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct asked asked = { .call = KUBE_TUNNEL_CALL_INIT }, good;
		int64_t ms = rows[i].ms;
		size_t left = 0;

		for (;; ms = patience_more(ms)) {
			kube_tunnel_call_release(&asked.call);
			asked_start(tunnel, &asked, rows[i].path, ms, &left);
			asked_start(tunnel, &good, "/v1/agent/self", LONG_MS, &left);
			asked_wait(&world, &left);
			asked_expect_answer(&good, 200, "{\"Config\":{}}");
			if (!was_too_early(&asked, rows[i].part))
				break;
		}
		asked_expect_error(&asked, rows[i].kind, rows[i].part);
	}
	kube_tunnel_free(tunnel);
}

/* Five requests to a port; how many ran out of time too early. */
static size_t ask_port(uint16_t port, int64_t ms, const char *part, struct asked *asked)
{
	struct kube_tunnel *tunnel = asked_open(&world, "consul-0", port);
	size_t left = 0, early = 0;

	for (size_t i = 0; i < 5; i++)
		asked_start(tunnel, &asked[i], "/v1/agent/self", ms, &left);
	asked_wait(&world, &left);
	for (size_t i = 0; i < 5; i++)
		early += was_too_early(&asked[i], part);
	kube_tunnel_free(tunnel);
	return early;
}

Test(tunnel_faults, bad_ports)
{
	static const struct {
		uint16_t port;
		int64_t ms;
		enum err_kind kind;
		const char *part;
	} rows[] = {
		{ 1, LONG_MS, ERR_UNREACHABLE, "pod consul-0 port 1: no such ^[[2Jthing" },
		{ 2, LONG_MS, ERR_UNREACHABLE, "pod consul-0 port 2: it broke" },
		{ 3, SHORT_MS, ERR_TIMEOUT, "port 3: timed out waiting for the response to /v1/agent/self" },
		{ 4, SHORT_MS, ERR_TIMEOUT, "port 4: timed out waiting for" },
		{ 5, LONG_MS, ERR_PROTOCOL, "port 5: the response is not HTTP" },
		{ 6, SHORT_MS, ERR_TIMEOUT, "port 6: timed out" },
		{ 7, LONG_MS, ERR_UNREACHABLE, "port 7: the connection ended before the response" },
		{ 8, LONG_MS, ERR_PROTOCOL, "port 8: the connection was cut off" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		int64_t ms = rows[i].ms;
		struct asked asked[5];

		for (; ask_port(rows[i].port, ms, rows[i].part, asked) > 0; ms = patience_more(ms))
			for (size_t j = 0; j < 5; j++)
				kube_tunnel_call_release(&asked[j].call);
		for (size_t j = 0; j < 5; j++)
			asked_expect_error(&asked[j], rows[i].kind, rows[i].part);
	}
}

Test(tunnel_faults, nothing_listens)
{
	struct kube_tunnel *tunnel = asked_open(&world, "consul0", 8500);
	struct asked asked;
	size_t left = 0;

	asked_start(tunnel, &asked, "/v1/agent/self", LONG_MS, &left);
	asked_wait(&world, &left);
	cr_assert_eq(asked.call.err.kind, ERR_UNREACHABLE);
	cr_assert(
	    strstr(asked.call.err.message, "pod consul0 port 8500: nothing listens on that port (connection refused)"),
	    "%s", asked.call.err.message);
	kube_tunnel_call_release(&asked.call);
	kube_tunnel_free(tunnel);
}

Test(tunnel_faults, refused_upgrades)
{
	static const struct apiserver_route refusal[] = {
		{ .path = "*/portforward",
		  .answer = { .status = 403,
		              .body = STATUS_FAILURE(403, "Forbidden", "pods \\\"consul-0\\\" is forbidden") } },
		{ 0 },
	};
	struct kube_tunnel *tunnel = asked_open(&world, "consul-0", 8500);
	struct asked asked[5];
	size_t left = 0;

	apiserver_add(world.server, refusal, NULL, NULL);
	for (size_t i = 0; i < 5; i++)
		asked_start(tunnel, &asked[i], "/v1/agent/self", LONG_MS, &left);
	asked_wait(&world, &left);
	for (size_t i = 0; i < 5; i++)
		asked_expect_error(&asked[i], ERR_FORBIDDEN, "is forbidden");
	cr_assert_eq(apiserver_connections(world.server), 1);
	kube_tunnel_free(tunnel);
}

Test(tunnel_faults, no_server)
{
	struct kube_tunnel *tunnel = asked_open(&world, "consul-0", 8500);
	struct asked asked;
	size_t left = 0;

	apiserver_refuse_connections(world.server);
	asked_start(tunnel, &asked, "/v1/agent/self", LONG_MS, &left);
	asked_wait(&world, &left);
	asked_expect_error(&asked, ERR_UNREACHABLE, "");
	kube_tunnel_free(tunnel);
}
