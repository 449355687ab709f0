/*
 * kube/client: calls over HTTP/2, as real API servers speak it. The scripted API server speaks HTTP/1.1 only; the
 * server here reads no more than the type of each frame, and answers every request with an empty object.
 */
#include <arpa/inet.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/socket.h>
#include <unistd.h>

#include <criterion/criterion.h>

#include "client_calls.h"
#include "support/tls.h"
#include "unit/kube/connected.h"
#include "util/str.h"

#define CONNECTIONS_MAX 16
#define CALLS           5
#define PREFACE_BYTES   24
#define FRAME_MAX       16384

enum { FRAME_DATA = 0, FRAME_HEADERS = 1, FRAME_SETTINGS = 4 };
enum { END_STREAM = 1, ACK = 1, END_HEADERS = 4 };

static struct connected world;

static struct {
	struct pki *pki;
	SSL_CTX *tls;
	int listener;
	pthread_t acceptor;
	pthread_t threads[CONNECTIONS_MAX];
	int fds[CONNECTIONS_MAX];
	atomic_int connections;
	atomic_bool ignores_next_request;
} server;

static bool receive(SSL *ssl, unsigned char *bytes, size_t length)
{
	size_t count;

	for (size_t at = 0; at < length; at += count)
		if (!SSL_read_ex(ssl, bytes + at, length - at, &count))
			return false;
	return true;
}

static void send_frame(SSL *ssl, unsigned char type, unsigned char flags, const unsigned char *stream, const char *text)
{
	unsigned char frame[16] = { 0, 0, (unsigned char)strlen(text), type, flags };

	memcpy(frame + 5, stream, 4);
	memcpy(frame + 9, text, frame[2]);
	SSL_write(ssl, frame, 9 + frame[2]);
}

static void answer_frames(SSL *ssl)
{
	static const unsigned char no_stream[4];
	unsigned char head[9], payload[FRAME_MAX];

	send_frame(ssl, FRAME_SETTINGS, 0, no_stream, "");
	if (!receive(ssl, payload, PREFACE_BYTES))
		return;
	while (receive(ssl, head, sizeof(head))) {
		const size_t length = (size_t)(head[0] << 16 | head[1] << 8 | head[2]);

		if (length > FRAME_MAX || !receive(ssl, payload, length))
			return;
		if (head[3] == FRAME_SETTINGS && !(head[4] & ACK))
			send_frame(ssl, FRAME_SETTINGS, ACK, no_stream, "");
		if (head[3] != FRAME_HEADERS || atomic_exchange(&server.ignores_next_request, false))
			continue;
		send_frame(ssl, FRAME_HEADERS, END_HEADERS, head + 5, "\x88"); /* HPACK for ":status: 200" */
		send_frame(ssl, FRAME_DATA, END_STREAM, head + 5, "{}");
	}
}

static void *serve(void *fd)
{
	SSL *ssl = SSL_new(server.tls);

	if (ssl && SSL_set_fd(ssl, *(int *)fd) == 1 && SSL_accept(ssl) == 1)
		answer_frames(ssl);
	SSL_free(ssl);
	return NULL;
}

static void *accept_all(void *unused)
{
	for (int i = 0; i < CONNECTIONS_MAX && (server.fds[i] = accept(server.listener, NULL, NULL)) >= 0; i++) {
		server.connections++;
		if (pthread_create(&server.threads[i], NULL, serve, &server.fds[i]) != 0)
			abort();
	}
	return unused;
}

static int choose_http2(SSL *ssl, const unsigned char **ret_name, unsigned char *ret_length, const unsigned char *offer,
                        unsigned offer_length, void *context)
{
	(void)ssl, (void)offer, (void)offer_length, (void)context;
	*ret_name = (const unsigned char *)"h2";
	*ret_length = 2;
	return SSL_TLSEXT_ERR_OK;
}

static void set_up(void)
{
	struct sockaddr_in address = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
	socklen_t size = sizeof(address);
	_cleanup_free_ char *url = NULL;

	signal(SIGPIPE, SIG_IGN);
	server.pki = pki_new(NULL);
	server.tls = tls_context_new(server.pki, pki_server(server.pki, PKI_SERVER_GOOD), TLS_CLIENT_IGNORED);
	SSL_CTX_set_alpn_select_cb(server.tls, choose_http2, NULL);
	server.listener = socket(AF_INET, SOCK_STREAM, 0);
	cr_assert_eq(bind(server.listener, (struct sockaddr *)&address, size), 0);
	cr_assert_eq(listen(server.listener, CONNECTIONS_MAX), 0);
	cr_assert_eq(getsockname(server.listener, (struct sockaddr *)&address, &size), 0);
	cr_assert_eq(pthread_create(&server.acceptor, NULL, accept_all, NULL), 0);
	url = xasprintf("https://127.0.0.1:%d", ntohs(address.sin_port));
	world.config.ca_pem = xstrdup(pki_ca(server.pki));
	connected_client(&world, url);
}

static void tear_down(void)
{
	kube_client_free(world.client);
	loop_free(world.loop);
	kube_config_release(&world.config);
	pthread_cancel(server.acceptor);
	pthread_join(server.acceptor, NULL);
	for (int i = 0; i < server.connections; i++) {
		shutdown(server.fds[i], SHUT_RDWR);
		pthread_join(server.threads[i], NULL);
		close(server.fds[i]);
	}
	close(server.listener);
	SSL_CTX_free(server.tls);
	pki_free(server.pki);
}

TestSuite(client_http2, .init = set_up, .fini = tear_down, .timeout = SUITE_SECONDS);

static void expect_answers(void)
{
	struct kube_call calls[CALLS];

	for (size_t i = 0; i < CALLS; i++)
		calls[i] = (struct kube_call){ .path = "/pods" };
	perform(world.client, calls, CALLS);
	for (size_t i = 0; i < CALLS; i++) {
		cr_expect_not_null(calls[i].json, "%s", calls[i].err.message);
		kube_call_release(&calls[i]);
	}
}

Test(client_http2, calls_share_one_connection)
{
	expect_answers();
	cr_expect_eq(server.connections, 1);
}

static void on_done(void *context, struct kube_call *call)
{
	(void)call;
	*(bool *)context = true;
}

static bool has_ignored_a_request(void *context)
{
	(void)context;
	return !server.ignores_next_request;
}

Test(client_http2, a_slow_first_answer_holds_up_no_other_call)
{
	struct kube_call slow = { .path = "/silent" };
	bool is_done = false;

	server.ignores_next_request = true;
	kube_client_start(world.client, &slow, soon_ms(3 * LONG_MS), on_done, &is_done);
	connected_wait(&world, has_ignored_a_request, NULL);
	expect_answers();
	cr_expect_eq(server.connections, 1);
	cr_expect_not(is_done);
	kube_client_cancel(world.client, &slow);
}
