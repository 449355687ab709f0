/* `ui`: the local port, who may log in how, and servers that go away while it runs. */
#include "cli.h"

#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "scripted.h"
#include "support/descriptors.h"
#include "util/mem.h"

#define TOKEN "8a3c0f6e-1111-2222-3333-444455556666"

static const struct apiserver_route page[] = { { .pod = "*", .path = "/ui/", .answer.body = "Consul" }, { 0 } };

static struct sockaddr_in local(uint16_t port)
{
	return (struct sockaddr_in){ .sin_family = AF_INET,
		                     .sin_port = htons(port),
		                     .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
}

/* Asks for the page, as a browser does. False: the connection ended without an answer. */
static bool load_page(uint16_t port)
{
	static const char request[] = "GET /ui/ HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n\r\n";
	struct sockaddr_in address = local(port);
	int fd = descriptor_socket();
	char byte;
	bool answered;

	cr_assert_eq(connect(fd, (const struct sockaddr *)&address, sizeof(address)), 0);
	cr_assert_eq(send(fd, request, strlen(request), MSG_NOSIGNAL), (ssize_t)strlen(request));
	answered = recv(fd, &byte, 1, 0) == 1;
	close(fd);
	return answered;
}

static struct running *open_ui(struct cluster *cluster, const char *const *words)
{
	return cli_start(cluster, &(struct run_options){ .argv = words, .terminal = true });
}

static uint16_t port_of(const struct running *running)
{
	const char *address = strstr(run_output(running), "://127.0.0.1:");

	cr_assert_not_null(address);
	return (uint16_t)atoi(address + strlen("://127.0.0.1:"));
}

static void interrupt(struct running *running, struct run_result *ret_result)
{
	run_type(running, "\x03");
	run_finish(running, ret_result);
	cr_assert_eq(ret_result->exit_code, 130, "%s", ret_result->output);
}

Test(ui, another_server_is_used_when_one_goes)
{
	_cleanup_cluster_ struct cluster *cluster =
	    cluster_start(&(struct cluster_options){ .count = 3, .api.routes = page });
	struct running *running = open_ui(cluster, RUN_ARGV("ui"));
	_cleanup_result_ struct run_result result = { 0 };
	uint16_t port;

	cr_assert(run_wait_output(running, "Connected to consul-0. Press Ctrl-C to stop.", 1, PATIENCE_LONG_MS));
	port = port_of(running);
	cr_assert(load_page(port));
	for (size_t i = 0; i < 3; i++)
		cluster_set_server(cluster, i, &down);
	cr_assert_not(load_page(port));
	cr_assert(run_wait_output(running, "connection refused", 1, PATIENCE_LONG_MS));
	cr_assert_not(load_page(port));
	cluster_set_server(cluster, 1, &well);
	cr_assert(run_wait_output(running, "Connected to consul-1.", 1, PATIENCE_LONG_MS));
	cr_assert(load_page(port));
	interrupt(running, &result);
	cr_assert_null(strstr(strstr(result.output, "refused") + 1, "refused"), "told once: %s", result.output);
}

Test(ui, a_user_without_the_secret_logs_in_with_another_token)
{
	_cleanup_cluster_ struct cluster *cluster = cluster_start(&(struct cluster_options){
	    .count = 3, .api.routes = page, .acl_token = TOKEN, .secret = TOKEN, .secret_is_barred = true });
	struct running *running = open_ui(cluster, RUN_ARGV("ui"));
	_cleanup_result_ struct run_result result = { 0 };

	cr_assert(run_wait_output(running, "Press Ctrl-C to stop.", 1, PATIENCE_LONG_MS));
	interrupt(running, &result);
	cli_assert_contains(result.output, "Log in with your own ACL token");
	cr_assert_null(strstr(result.output, TOKEN));
}

/* It needs our token, not one that is typed into a browser. */
Test(ui, a_snapshot_without_a_token_is_refused)
{
	struct cluster_options options = { .count = 3, .acl_token = TOKEN, .secret = TOKEN, .secret_is_barred = true };
	_cleanup_result_ struct run_result result = { 0 };

	cli_run_with(&options, RUN_ARGV("snapshot", "save", "-"), &result);
	cli_assert_error(&result, 1, "error: no Consul server of consul in namespace consul responds: Consul denied");
}

Test(ui, the_warning_of_the_browser_is_foretold)
{
	_cleanup_cluster_ struct cluster *cluster =
	    cluster_start(&(struct cluster_options){ .count = 3, .api.routes = page, .https = true });
	struct running *running = open_ui(cluster, RUN_ARGV("ui"));
	_cleanup_result_ struct run_result result = { 0 };

	cr_assert(run_wait_output(running, "Press Ctrl-C to stop.", 1, PATIENCE_LONG_MS));
	interrupt(running, &result);
	cli_assert_contains(result.output, "https://127.0.0.1:");
	cli_assert_contains(result.output, "The browser will show a warning");
}

Test(ui, a_port_that_is_taken_is_an_error)
{
	struct cluster_options options = { .count = 3, .api.routes = page };
	struct sockaddr_in address = local(0);
	socklen_t size = sizeof(address);
	int fd = descriptor_socket();
	_cleanup_free_ char *port = NULL;
	_cleanup_result_ struct run_result result = { 0 };

	cr_assert_eq(bind(fd, (const struct sockaddr *)&address, size), 0);
	cr_assert_eq(listen(fd, 1), 0);
	cr_assert_eq(getsockname(fd, (struct sockaddr *)&address, &size), 0);
	port = xasprintf("%u", ntohs(address.sin_port));
	cli_run_with(&options, RUN_ARGV("ui", "--port", port), &result);
	cli_assert_error(&result, 1, "error: cannot listen on 127.0.0.1:");
	cli_assert_says(&result, "hint: omit --port to let the plugin choose a free port");
	close(fd);
}
