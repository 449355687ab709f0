/* See far.h. */
#include "far.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "util/clock.h"
#include "util/loop.h"
#include "util/mem.h"
#include "util/system.h"

enum { CHUNK_BYTES = 65536, BACKLOG = 128 };

struct link {
	struct far *far;
	int client;   /* -1: the link has ended */
	int server;   /* -1: not connected yet */
	bool is_free; /* its handshake is not held */
	struct link *next;
};

enum held_kind { HELD_CONNECTION, HELD_BYTES, HELD_END };

/* On its way to the client. */
struct held {
	struct link *link;
	enum held_kind kind;
	int64_t due_ms;
	struct held *next;
	size_t length;
	char bytes[];
};

struct far {
	struct far_options options;
	struct sockaddr_in server;
	struct sockaddr_in own;
	int listener;
	int stop[2];
	pthread_t thread;
	struct loop *loop;
	struct loop_timer *timer;
	struct link *links;
	struct held *held; /* the oldest first */
	bool has_http2;
	unsigned trips;
};

static void require(bool condition, const char *what)
{
	if (condition)
		return;
	perror(what);
	abort();
}

static void end_link(struct link *link)
{
	const int fds[] = { link->client, link->server };

	for (size_t i = 0; i < ARRAY_SIZE(fds); i++) {
		if (fds[i] < 0)
			continue;
		loop_unwatch(link->far->loop, fds[i]);
		close(fds[i]);
	}
	link->client = link->server = -1;
}

static void send_all(struct link *link, int fd, const char *bytes, size_t length)
{
	while (length > 0) {
		struct pollfd room = { .fd = fd, .events = POLLOUT };
		ssize_t sent = poll(&room, 1, -1) < 0 ? -1 : system_send(fd, bytes, length);

		if (sent < 0 && errno != EAGAIN && errno != EINTR) {
			end_link(link);
			return;
		}
		bytes += sent > 0 ? sent : 0;
		length -= sent > 0 ? (size_t)sent : 0;
	}
}

static void set_timer(struct far *far)
{
	if (!far->held)
		loop_timer_set(far->timer, CLOCK_NEVER);
	else
		loop_timer_set(far->timer,
		               far->options.counts ? clock_monotonic_ms() + far->options.ms : far->held->due_ms);
}

static void hold(struct link *link, enum held_kind kind, const char *bytes, size_t length)
{
	struct far *far = link->far;
	struct held *held = xcalloc(1, sizeof(*held) + length), **last = &far->held;

	held->link = link;
	held->kind = kind;
	held->due_ms = clock_monotonic_ms() + far->options.ms;
	held->length = length;
	memcpy(held->bytes, bytes, length);
	while (*last)
		last = &(*last)->next;
	*last = held;
}

static void on_readable(void *context, int fd, int events)
{
	struct link *link = context;
	char bytes[CHUNK_BYTES];
	ssize_t count = recv(fd, bytes, sizeof(bytes), MSG_DONTWAIT);

	(void)events;
	if (count < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (fd == link->client && count > 0) {
		link->is_free = false;
		send_all(link, link->server, bytes, (size_t)count);
	} else if (fd == link->client) {
		end_link(link);
	} else if (count > 0 && link->is_free) {
		send_all(link, link->client, bytes, (size_t)count);
	} else if (count > 0) {
		hold(link, HELD_BYTES, bytes, (size_t)count);
	} else {
		loop_unwatch(link->far->loop, fd);
		hold(link, HELD_END, "", 0);
	}
	set_timer(link->far);
}

static void connect_link(struct link *link, const char *hello, size_t length)
{
	struct far *far = link->far;
	const int on = 1;

	link->server = system_socket(AF_INET);
	require(link->server >= 0, "socket");
	require(connect(link->server, (struct sockaddr *)&far->server, sizeof(far->server)) == 0 ||
	            errno == EINPROGRESS,
	        "connect");
	setsockopt(link->client, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
	setsockopt(link->server, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
	loop_watch(far->loop, link->client, LOOP_READ, on_readable, link);
	loop_watch(far->loop, link->server, LOOP_READ, on_readable, link);
	send_all(link, link->server, hello, length);
}

static void deliver(const struct held *held)
{
	if (held->kind == HELD_CONNECTION)
		connect_link(held->link, held->bytes, held->length);
	else if (held->kind == HELD_BYTES)
		send_all(held->link, held->link->client, held->bytes, held->length);
	else
		end_link(held->link);
}

static void on_due(void *context)
{
	struct far *far = context;
	bool has_delivered = false;

	while (far->held && (far->options.counts || far->held->due_ms <= clock_monotonic_ms())) {
		struct held *held = far->held;

		far->held = held->next;
		if (held->link->client >= 0) {
			has_delivered = true;
			deliver(held);
		}
		free(held);
	}
	far->trips += far->options.counts && has_delivered;
	set_timer(far);
}

/* The client's first bytes. */
static void on_hello(void *context, int fd, int events)
{
	static const char http2[] = "\002h2\010http/1.1"; /* in TLS's list of protocols */
	struct link *link = context;
	struct far *far = link->far;
	char bytes[CHUNK_BYTES];
	ssize_t count = recv(fd, bytes, sizeof(bytes), MSG_DONTWAIT);

	(void)events;
	if (count <= 0) {
		end_link(link);
		return;
	}
	loop_unwatch(far->loop, fd);
	if (far->options.as_http2 && memmem(bytes, (size_t)count, http2, strlen(http2))) {
		link->is_free = far->has_http2;
		far->has_http2 = true;
	}
	if (link->is_free)
		connect_link(link, bytes, (size_t)count);
	else
		hold(link, HELD_CONNECTION, bytes, (size_t)count);
	set_timer(far);
}

static void on_connection(void *context, int listener, int events)
{
	struct far *far = context;
	int fd = system_accept(listener, NULL, NULL);
	struct link *link;

	(void)events;
	if (fd < 0)
		return;
	link = xcalloc(1, sizeof(*link));
	*link = (struct link){ .far = far, .client = fd, .server = -1, .next = far->links };
	far->links = link;
	loop_watch(far->loop, fd, LOOP_READ, on_hello, link);
}

static void *serve(void *context)
{
	struct far *far = context;
	_cleanup_err_ struct err stopped = ERR_INIT;
	size_t forever = 1;

	loop_set_interrupt(far->loop, far->stop[0]);
	require(loop_run_all(far->loop, &forever, &stopped) < 0, "loop");
	return NULL;
}

struct far *far_start(const struct far_options *options)
{
	struct far *far = xcalloc(1, sizeof(*far));
	socklen_t size = sizeof(far->own);

	far->options = *options;
	far->own = (struct sockaddr_in){ .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
	far->server = far->own;
	far->server.sin_port = htons(options->port);
	require(!options->address || inet_pton(AF_INET, options->address, &far->server.sin_addr) == 1, "IPv4 address");
	far->listener = system_socket(AF_INET);
	require(far->listener >= 0 && system_pipe(far->stop) == 0, "socket");
	require(bind(far->listener, (struct sockaddr *)&far->own, size) == 0, "bind");
	require(listen(far->listener, BACKLOG) == 0, "listen");
	require(getsockname(far->listener, (struct sockaddr *)&far->own, &size) == 0, "getsockname");
	far->loop = loop_new();
	far->timer = loop_timer_new(far->loop, on_due, far);
	loop_watch(far->loop, far->listener, LOOP_READ, on_connection, far);
	errno = pthread_create(&far->thread, NULL, serve, far);
	require(errno == 0, "pthread_create");
	return far;
}

uint16_t far_port(const struct far *far)
{
	return ntohs(far->own.sin_port);
}

unsigned far_stop(struct far *far)
{
	unsigned trips;

	require(write(far->stop[1], "", 1) == 1, "write");
	pthread_join(far->thread, NULL);
	while (far->held) {
		struct held *held = far->held;

		far->held = held->next;
		free(held);
	}
	while (far->links) {
		struct link *link = far->links;

		far->links = link->next;
		end_link(link);
		free(link);
	}
	loop_unwatch(far->loop, far->listener);
	loop_timer_free(far->timer);
	loop_free(far->loop);
	close(far->listener);
	close(far->stop[0]);
	close(far->stop[1]);
	trips = far->trips;
	free(far);
	return trips;
}
