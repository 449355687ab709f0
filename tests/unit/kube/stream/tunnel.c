/* kube/tunnel: HTTP to a pod's port against the scripted API server: answers, lanes, TLS, freeing, many at once. */
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>

#include "tunnel_asked.h"

static struct connected world;

static void make_long(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	const size_t *length = context;
	static const char zeros[64 * 1024];

	(void)request;
	answer->scratch.max = *length + sizeof(zeros);
	while (answer->scratch.len < *length)
		cr_assert_eq(buf_add(&answer->scratch, zeros, sizeof(zeros)), 0);
	answer->body = answer->scratch.data;
	answer->length = *length;
}

static size_t long_length = 5 * 1024 * 1024;

static const struct apiserver_route routes[] = {
	{ .pod = "*-*", .path = "/v1/agent/self", .answer = { .body = "{\"Config\":{}}" } },
	{ .pod = "*-*",
	  .path = "/v1/agent/members",
	  .answer = { .body = "[]", .fault = FAULT_CHUNKED, .fault_bytes = 1 } },
	{ .pod = "*-*", .method = "PUT", .path = "/v1/put", .answer = { .body = "true" } },
	{ .pod = "*-*", .path = "/v1/error", .answer = { .status = 500, .body = "No cluster leader" } },
	{ .pod = "*-*", .path = "/v1/nothing", .answer = { .fault = FAULT_CLOSE } },
	{ .pod = "*-*", .path = "/v1/long", .make = make_long, .context = &long_length },
	{ 0 },
};

static const struct apiserver_port ports[] = {
	{ .pod = "*", .port = 8501, .kind = PORT_HTTPS },
	{ .pod = "*", .port = 1, .kind = PORT_ERROR, .text = "no such thing" },
	{ .pod = "*", .port = 5, .kind = PORT_GARBAGE },
	{ .pod = "pieces-*", .kind = PORT_HTTP, .frame_bytes = 1, .write_bytes = 1 },
	{ 0 },
};

static bool is_told(void *context)
{
	const struct asked *asked = context;

	return asked->is_told;
}

static const struct apiserver_options plain = { .routes = routes, .ports = ports, .tunnel_names = "server.dc1.consul" };

static void set_up(void)
{
	connected_start(&world, &plain);
}

static void set_up_tls(void)
{
	struct apiserver_options options = plain;

	options.tls = true;
	connected_start(&world, &options);
}

static void tear_down(void)
{
	connected_stop(&world);
}

TestSuite(tunnel, .init = set_up, .fini = tear_down, .timeout = SUITE_SECONDS);
TestSuite(tunnel_tls, .init = set_up_tls, .fini = tear_down, .timeout = SUITE_SECONDS);

/* ---------------------------------------------------------------------------------------- answers */

static void check_three(const char *pod)
{
	struct kube_tunnel *tunnel = asked_open(&world, pod, 8500);
	struct asked asked[3];
	size_t left = 0;

	asked_start(tunnel, &asked[0], "/v1/agent/self", LONG_MS, &left);
	asked_start(tunnel, &asked[1], "/v1/agent/members", LONG_MS, &left);
	asked_start(tunnel, &asked[2], "/v1/error", LONG_MS, &left);
	asked_wait(&world, &left);
	asked_expect_answer(&asked[0], 200, "{\"Config\":{}}");
	asked_expect_answer(&asked[1], 200, "[]");
	asked_expect_answer(&asked[2], 500, "No cluster leader");
	cr_assert_eq(apiserver_count(world.server, NULL, "*/portforward"), 1);
	cr_assert_eq(apiserver_connections(world.server), 1);
	kube_tunnel_free(tunnel);
}

Test(tunnel, three_requests_in_one_websocket)
{
	check_three("consul-0");
}

Test(tunnel, answers_in_pieces)
{
	check_three("pieces-0");
}

Test(tunnel_tls, three_requests_in_one_websocket)
{
	check_three("consul-0");
}

static bool is_one_asked(void *context)
{
	(void)context;
	return apiserver_count(world.server, "GET", "/v1/nothing") > 0;
}

static bool are_three_asked(void *context)
{
	(void)context;
	return apiserver_count(world.server, "GET", "/v1/nothing") == 3;
}

Test(tunnel, requests_in_turn_share_one_connection)
{
	const struct kube_tunnel_options options = {
		.namespace_name = "ns", .pod = "consul-0", .port = 8500, .in_turn = true
	};
	struct kube_tunnel *tunnel = kube_tunnel_open(world.client, &options);
	struct asked asked[3];
	size_t left = 0;

	for (size_t i = 0; i < 3; i++)
		asked_start(tunnel, &asked[i], "/v1/nothing", 2 * LONG_MS, &left);
	connected_wait(&world, is_one_asked, NULL);
	cr_assert_str_eq(apiserver_find(world.server, "GET", "*/portforward", 0)->query, "ports=8500");
	kube_tunnel_free(tunnel);
	for (size_t i = 0; i < 3; i++)
		kube_tunnel_call_release(&asked[i].call);
}

/* All are there although none is answered. */
Test(tunnel, requests_queued_together_run_together)
{
	struct kube_tunnel *tunnel = asked_open(&world, "consul-0", 8500);
	struct asked asked[3];
	size_t left = 0;

	for (size_t i = 0; i < 3; i++)
		asked_start(tunnel, &asked[i], "/v1/nothing", 2 * LONG_MS, &left);
	connected_wait(&world, are_three_asked, NULL);
	cr_assert_eq(left, 3);
	cr_assert_str_eq(apiserver_find(world.server, "GET", "*/portforward", 0)->query,
	                 "ports=8500&ports=8500&ports=8500");
	kube_tunnel_free(tunnel);
	for (size_t i = 0; i < 3; i++)
		kube_tunnel_call_release(&asked[i].call);
}

Test(tunnel, later_requests_use_the_same_websocket)
{
	struct kube_tunnel *tunnel = asked_open(&world, "consul-0", 8500);
	struct asked asked[7];
	size_t left = 0;

	for (size_t i = 0; i < 5; i++)
		asked_start(tunnel, &asked[i], "/v1/agent/self", LONG_MS, &left);
	asked_wait(&world, &left);
	for (size_t i = 5; i < 7; i++) {
		asked_start(tunnel, &asked[i], "/v1/agent/self", LONG_MS, &left);
		asked_wait(&world, &left);
	}
	for (size_t i = 0; i < 7; i++)
		asked_expect_answer(&asked[i], 200, "{\"Config\":{}}");
	cr_assert_eq(apiserver_count(world.server, NULL, "*/portforward"), 1);
	kube_tunnel_free(tunnel);
}

Test(tunnel, keeps_pods_apart)
{
	struct kube_tunnel *tunnels[20];
	struct asked asked[20];
	char pods[20][16];
	size_t left = 0;

	for (size_t round = 0; round < 2; round++) {
		for (size_t i = 0; i < 20; i++) {
			if (round == 0) {
				snprintf(pods[i], sizeof(pods[i]), "consul-%zu", i);
				tunnels[i] = asked_open(&world, pods[i], 8500);
			}
			asked_start(tunnels[i], &asked[i], "/v1/agent/self", LONG_MS, &left);
		}
		asked_wait(&world, &left);
		for (size_t i = 0; i < 20; i++)
			asked_expect_answer(&asked[i], 200, "{\"Config\":{}}");
	}
	for (size_t i = 0; i < 40; i++) {
		const struct apiserver_request *request = apiserver_find(world.server, "GET", "/v1/agent/self", i);
		size_t seen = 0;

		for (size_t j = 0; j < 40; j++)
			if (strcmp(apiserver_find(world.server, "GET", "/v1/agent/self", j)->pod, request->pod) == 0)
				seen++;
		cr_assert_eq(seen, 2, "%s was asked %zu times", request->pod, seen);
	}
	for (size_t i = 0; i < 20; i++)
		kube_tunnel_free(tunnels[i]);
}

Test(tunnel, sends_method_body_and_token)
{
	struct kube_tunnel_options options = {
		.namespace_name = "ns", .pod = "consul-0", .port = 8500, .token = "secret-token"
	};
	struct kube_tunnel *tunnel = kube_tunnel_open(world.client, &options);
	struct asked asked[2] = { { .call = KUBE_TUNNEL_CALL_INIT }, { .call = KUBE_TUNNEL_CALL_INIT } };
	const struct apiserver_request *request;

	for (size_t i = 0; i < 2; i++) {
		_cleanup_free_ char *token = NULL, *length = NULL;
		size_t left = 1;

		asked[i].left = &left;
		asked[i].call.method = KUBE_PUT;
		asked[i].call.path = "/v1/put";
		asked[i].call.body = i ? "{\"a\":1}" : NULL;
		kube_tunnel_start(tunnel, &asked[i].call, soon_ms(LONG_MS), asked_on_done, &asked[i]);
		asked_wait(&world, &left);
		asked_expect_answer(&asked[i], 200, "true");
		request = apiserver_find(world.server, "PUT", "/v1/put", i);
		cr_assert_str_eq(request->body, i ? "{\"a\":1}" : "");
		token = apiserver_request_header(request, "X-Consul-Token");
		length = apiserver_request_header(request, "Content-Length");
		cr_assert_str_eq(token, "secret-token");
		cr_assert_str_eq(length, i ? "7" : "0");
	}
	kube_tunnel_free(tunnel);
}

Test(tunnel, gives_long_answers)
{
	struct kube_tunnel *tunnel = asked_open(&world, "consul-0", 8500);
	struct asked asked[3];
	size_t left = 0;

	for (size_t i = 0; i < 3; i++)
		asked_start(tunnel, &asked[i], "/v1/long", LONG_MS, &left);
	asked_wait(&world, &left);
	for (size_t i = 0; i < 3; i++) {
		cr_assert_not(err_is_set(&asked[i].call.err), "%s", asked[i].call.err.message);
		cr_assert_eq(asked[i].call.body_out.len, long_length);
		kube_tunnel_call_release(&asked[i].call);
	}
	kube_tunnel_free(tunnel);
}

static void check_long_body(void)
{
	struct kube_tunnel *tunnel = asked_open(&world, "consul-0", 8500);
	_cleanup_buf_ struct buf body = BUF_TEXT;
	struct asked asked = { .call = KUBE_TUNNEL_CALL_INIT };
	size_t left = 1;

	while (body.len < 3 * 1024 * 1024)
		buf_addf(&body, "%08zu", body.len);
	asked.left = &left;
	asked.call.method = KUBE_PUT;
	asked.call.path = "/v1/put";
	asked.call.body = body.data;
	kube_tunnel_start(tunnel, &asked.call, soon_ms(LONG_MS), asked_on_done, &asked);
	asked_wait(&world, &left);
	asked_expect_answer(&asked, 200, "true");
	cr_assert_str_eq(apiserver_find(world.server, "PUT", "/v1/put", 0)->body, body.data);
	kube_tunnel_free(tunnel);
}

Test(tunnel, sends_files)
{
	struct kube_tunnel *tunnel = asked_open(&world, "consul-0", 8500);
	struct asked asked = { .call = KUBE_TUNNEL_CALL_INIT };
	_cleanup_buf_ struct buf body = BUF_TEXT;
	FILE *file = tmpfile();
	size_t left = 1;

	cr_assert_not_null(file);
	while (body.len < 3 * 1024 * 1024)
		buf_addf(&body, "%08zu", body.len);
	cr_assert_eq(fwrite(body.data, 1, body.len, file), body.len);
	cr_assert_eq(fflush(file), 0);
	asked.left = &left;
	asked.call.method = KUBE_PUT;
	asked.call.path = "/v1/put";
	asked.call.file = fileno(file);
	asked.call.file_size = body.len;
	kube_tunnel_start(tunnel, &asked.call, soon_ms(LONG_MS), asked_on_done, &asked);
	asked_wait(&world, &left);
	asked_expect_answer(&asked, 200, "true");
	cr_assert_str_eq(apiserver_find(world.server, "PUT", "/v1/put", 0)->body, body.data);
	kube_tunnel_free(tunnel);
	fclose(file);
}

Test(tunnel, sends_long_bodies)
{
	check_long_body();
}

Test(tunnel_tls, sends_long_bodies)
{
	check_long_body();
}

/* --------------------------------------------------------------------------------- TLS in the tunnel */

/* They shake hands once. */
Test(tunnel_tls, https_requests_share_a_connection)
{
	struct kube_tunnel_options options = { .namespace_name = "ns", .pod = "consul-0", .port = 8501, .https = true };
	struct kube_tunnel *tunnel = kube_tunnel_open(world.client, &options);
	struct asked asked[3];
	size_t left = 0;

	for (size_t i = 0; i < ARRAY_SIZE(asked); i++)
		asked_start(tunnel, &asked[i], "/v1/agent/self", LONG_MS, &left);
	asked_wait(&world, &left);
	for (size_t i = 0; i < ARRAY_SIZE(asked); i++)
		asked_expect_answer(&asked[i], 200, "{\"Config\":{}}");
	cr_expect_str_eq(
	    apiserver_find(world.server, "GET", "/api/v1/namespaces/ns/pods/consul-0/portforward", 0)->query,
	    "ports=8501");
	kube_tunnel_free(tunnel);
}

Test(tunnel_tls, https_to_a_port_without_tls)
{
	struct kube_tunnel_options options = { .namespace_name = "ns", .pod = "consul-0", .port = 5, .https = true };
	struct kube_tunnel *tunnel = kube_tunnel_open(world.client, &options);
	struct asked asked;
	size_t left = 0;

	asked_start(tunnel, &asked, "/v1/agent/self", LONG_MS, &left);
	asked_wait(&world, &left);
	asked_expect_error(&asked, ERR_UNREACHABLE, "TLS: ");
	kube_tunnel_free(tunnel);
}

/* ----------------------------------------------------------------------------------------- freeing */

Test(tunnel, can_be_freed_in_its_callback)
{
	for (size_t which = 0; which < 3; which++) {
		struct kube_tunnel *tunnel = asked_open(&world, "consul-0", which == 2 ? 1 : 8500);
		struct asked asked[3];
		size_t left = 0, left_when_freed;

		for (size_t i = 0; i < 3; i++)
			asked_start(tunnel, &asked[i], "/v1/agent/self", LONG_MS, &left);
		asked[which].frees = tunnel;
		connected_wait(&world, is_told, &asked[which]);
		left_when_freed = left;
		connected_wait_closed(&world);
		cr_assert_eq(left, left_when_freed, "told after being freed");
		for (size_t i = 0; i < 3; i++)
			kube_tunnel_call_release(&asked[i].call);
	}
}

Test(tunnel, can_be_freed_at_any_time)
{
	size_t rounds = 0, left = 1;

	/* After each step of its life, up to the one that brings the last answer. */
	while (left > 0) {
		struct kube_tunnel *tunnel = asked_open(&world, "consul-0", 8500);
		struct asked asked[4];
		size_t left_when_freed;

		left = 0;
		for (size_t i = 0; i < 4; i++)
			asked_start(tunnel, &asked[i], "/v1/agent/self", LONG_MS, &left);
		connected_step(&world, rounds++, asked_is_zero, &left);
		left_when_freed = left;
		kube_tunnel_free(tunnel);
		connected_wait_closed(&world);
		cr_assert_eq(left, left_when_freed, "told after being freed");
		for (size_t i = 0; i < 4; i++)
			kube_tunnel_call_release(&asked[i].call);
	}
	cr_assert_gt(rounds, 2);
}

/* -------------------------------------------------------------------------------------------- many */

Test(tunnel_tls, five_hundred_at_the_same_time)
{
	enum { COUNT = 500 };
	static struct asked asked[COUNT];
	static struct kube_tunnel *tunnels[COUNT];
	struct rlimit limit;
	size_t left = 0;

	/* Three descriptors each on this side, one on the server's. */
	cr_assert_eq(getrlimit(RLIMIT_NOFILE, &limit), 0);
	if (limit.rlim_max < 8 * COUNT) {
		fputs("# skipped: many tunnels at once, because the hard limit of open files is too low\n", stderr);
		cr_skip_test();
	}
	limit.rlim_cur = limit.rlim_max;
	cr_assert_eq(setrlimit(RLIMIT_NOFILE, &limit), 0);
	for (size_t i = 0; i < COUNT; i++) {
		tunnels[i] = asked_open(&world, "consul-0", 8500);
		asked_start(tunnels[i], &asked[i], "/v1/agent/self", 2 * LONG_MS, &left);
	}
	cr_assert_eq(loop_run(world.loop, asked_is_zero, &left, soon_ms(2 * LONG_MS), &world.err), 0);
	for (size_t i = 0; i < COUNT; i++) {
		asked_expect_answer(&asked[i], 200, "{\"Config\":{}}");
		kube_tunnel_free(tunnels[i]);
	}
}
