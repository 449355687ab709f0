/* This file implements a lane, which relays one connection between the tunnel's WebSocket and a local socket. */
#include <assert.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tunnel_connection.h"
#include "util/mem.h"
#include "util/system.h"

/*
 * This is the maximum number of bytes that are buffered for libcurl. The buffer holds data that arrived before
 * kube_websocket_pause took effect.
 */
#define PENDING_MAX (2 * KUBE_WEBSOCKET_MESSAGE_MAX)
/* Reading from libcurl pauses while at least this many bytes are in the WebSocket's send queue. */
#define QUEUED_ENOUGH ((size_t)128 * 1024)

/* --------------------------------------------------------------------------------------- new, free */

/*
 * Returns a CURLOPT_CONNECT_TO list with a unique placeholder address for a lane (one connection to the pod). libcurl
 * keeps the connections of all tunnels in one cache, and reuses them by address. The unique address prevents it from
 * sending a request over another lane. lane_open_socket substitutes the real address.
 */
static struct curl_slist *own_address(struct kube_tunnel *tunnel)
{
	uint32_t number = ++tunnel->pool->lane_count;
	_cleanup_free_ char *rule = xasprintf("::127.%u.%u.%u:%u", number >> 16 & 0xff, number >> 8 & 0xff,
	                                      number & 0xff, tunnel->options.port);
	struct curl_slist *list = NULL;

	libcurl_append(&list, rule);
	return list;
}

static int fail_by_errno(const char *what, struct err *err)
{
	int number = errno;

	err_set(err, ERR_FAILED, "cannot %s: %s", what, strerror(number));
	return number == EMFILE ? err_hint(err, "raise the limit of open files (ulimit -n)") : -1;
}

/* Creates a TCP socket on a free port of 127.0.0.1, and returns the socket and its address. */
static int bind_to_loopback(int *ret_fd, struct sockaddr_in *ret_address, struct err *err)
{
	struct sockaddr_in address = { .sin_family = AF_INET };
	socklen_t size = sizeof(address);
	int fd = system_socket(AF_INET);

	if (fd < 0)
		return fail_by_errno("create a socket", err);
	address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
	if (bind(fd, (const struct sockaddr *)&address, size) < 0 ||
	    getsockname(fd, (struct sockaddr *)&address, &size) < 0) {
		fail_by_errno("bind a socket to 127.0.0.1", err);
		close(fd);
		return -1;
	}
	*ret_fd = fd;
	*ret_address = address;
	return 0;
}

static void close_descriptor(int *fd)
{
	if (*fd >= 0)
		close(*fd);
	*fd = -1;
}

static void stop_listening(struct lane *lane)
{
	loop_unwatch(lane->tunnel->pool->loop, lane->listener);
	close_descriptor(&lane->listener);
}

/* Accepts only the connection from libcurl's socket, because other programs on this machine could also connect. */
static void on_connection(void *context, int listener, int events)
{
	struct lane *lane = context;
	struct sockaddr_in peer = { 0 };
	socklen_t size = sizeof(peer);
	int fd = system_accept(listener, (struct sockaddr *)&peer, &size);
	_cleanup_err_ struct err err = ERR_INIT;
	int on = 1;

	(void)events;
	if (fd < 0) {
		if (errno == EMFILE || errno == ENFILE) {
			fail_by_errno("accept a connection", &err);
			tunnel_fail(lane->tunnel, &err);
		}
		return;
	}
	if (peer.sin_port != lane->comes_from.sin_port || peer.sin_addr.s_addr != lane->comes_from.sin_addr.s_addr) {
		close(fd);
		return;
	}
	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
	stop_listening(lane);
	lane->fd = fd;
	lane_watch(lane);
}

static int open_sockets(struct lane *lane, struct err *err)
{
	if (bind_to_loopback(&lane->listener, &lane->listens_at, err) < 0 ||
	    bind_to_loopback(&lane->curl_fd, &lane->comes_from, err) < 0)
		return -1;
	if (listen(lane->listener, 8) < 0)
		return fail_by_errno("listen on 127.0.0.1", err);
	loop_watch(lane->tunnel->pool->loop, lane->listener, LOOP_READ, on_connection, lane);
	return 0;
}

int lane_new(struct kube_tunnel *tunnel, size_t index, struct lane **ret_lane, struct err *err)
{
	struct lane *lane = xcalloc(1, sizeof(*lane));

	lane->tunnel = tunnel;
	lane->index = index;
	lane->listener = lane->curl_fd = lane->fd = -1;
	lane->pending = (struct buf)BUF_INIT(PENDING_MAX);
	lane->connect_to = own_address(tunnel);
	if (open_sockets(lane, err) < 0) {
		lane_free(lane);
		return -1;
	}
	*ret_lane = lane;
	return 0;
}

void lane_free(struct lane *lane)
{
	if (!lane)
		return;
	assert(!lane->request);
	lane_spend(lane);
	curl->slist_free_all(lane->connect_to);
	free(lane);
}

/*
 * Configures the socket so that close() resets the connection. This avoids the TIME_WAIT state, which would occupy the
 * port for a minute. Does nothing if the lane is ending normally (lane->ends), because a reset could discard data that
 * libcurl has not read yet.
 */
static void forget_quickly(const struct lane *lane)
{
	struct linger linger = { .l_onoff = 1, .l_linger = 0 };

	if (lane->fd >= 0 && !lane->ends)
		setsockopt(lane->fd, SOL_SOCKET, SO_LINGER, &linger, sizeof(linger));
}

void lane_spend(struct lane *lane)
{
	stop_listening(lane);
	close_descriptor(&lane->curl_fd);
	loop_unwatch(lane->tunnel->pool->loop, lane->fd);
	lane->watched = 0;
	forget_quickly(lane);
	close_descriptor(&lane->fd);
	lane->is_spent = true;
	buf_release(&lane->pending);
	lane->written = 0;
	tunnel_update_pause(lane->tunnel);
}

/*
 * Gives libcurl the lane's socket, and replaces libcurl's destination with the address on which the lane listens.
 * libcurl documents that this callback may change the address.
 *
 * A socket pair with CURL_SOCKOPT_ALREADY_CONNECTED would be simpler. However, libcurl 7.88 tries to connect such a
 * socket anyway, and does not reuse connections to unnamed or abstract Unix sockets.
 */
curl_socket_t lane_open_socket(void *context, curlsocktype purpose, struct curl_sockaddr *address)
{
	struct lane *lane = context;
	curl_socket_t fd = lane->curl_fd;

	(void)purpose;
	if (fd < 0 || address->addrlen < sizeof(lane->listens_at))
		return CURL_SOCKET_BAD;
	memcpy(&address->addr, &lane->listens_at, sizeof(lane->listens_at));
	address->addrlen = sizeof(lane->listens_at);
	lane->curl_fd = -1;
	return fd;
}

/* --------------------------------------------------------------------------------- pod to libcurl */

/* Writes as many bytes as the socket accepts. Returns -1 if libcurl has closed the socket. */
static int write_some(struct lane *lane, const char *bytes, size_t count, size_t *ret_written)
{
	ssize_t written = system_send(lane->fd, bytes, count);

	*ret_written = written > 0 ? (size_t)written : 0;
	return written < 0 && errno != EAGAIN && errno != EINTR ? -1 : 0;
}

static void write_pending(struct lane *lane)
{
	size_t written;

	if (lane->pending.len == 0)
		return;
	if (write_some(lane, lane->pending.data + lane->written, lane->pending.len - lane->written, &written) < 0) {
		lane_spend(lane);
		return;
	}
	lane->written += written;
	if (lane->written < lane->pending.len)
		return;
	buf_release(&lane->pending);
	lane->written = 0;
	tunnel_update_pause(lane->tunnel);
	if (lane->ends)
		lane_spend(lane);
}

int lane_write(struct lane *lane, const void *bytes, size_t count, struct err *err)
{
	size_t written = 0;

	if (lane->is_spent || lane->ends)
		return 0;
	if (lane->fd >= 0 && lane->pending.len == 0 && write_some(lane, bytes, count, &written) < 0) {
		lane_spend(lane);
		return 0;
	}
	if (written == count)
		return 0;
	if (buf_add(&lane->pending, (const char *)bytes + written, count - written) < 0)
		return err_set(err, ERR_TOO_LARGE,
		               "more than %zu bytes received through the port-forward tunnel have not been read yet",
		               lane->pending.max);
	tunnel_update_pause(lane->tunnel);
	lane_watch(lane);
	return 0;
}

void lane_end(struct lane *lane)
{
	lane->ends = true;
	if (lane->pending.len == 0)
		lane_spend(lane);
	else
		lane_watch(lane);
}

/* --------------------------------------------------------------------------------- libcurl to pod */

int lane_read(struct lane *lane, struct err *err)
{
	struct kube_tunnel *tunnel = lane->tunnel;
	char *scratch = tunnel->pool->scratch;
	ssize_t count = recv(lane->fd, scratch, sizeof(tunnel->pool->scratch), MSG_DONTWAIT);

	if (count < 0 && (errno == EAGAIN || errno == EINTR))
		return 0;
	if (count <= 0) {
		lane_spend(lane);
		return 0;
	}
	lane->taken += (size_t)count;
	return kube_websocket_send(tunnel->websocket, portforward_channel(lane->index), scratch, (size_t)count, err);
}

static void on_io(void *context, int fd, int events)
{
	struct lane *lane = context;
	_cleanup_err_ struct err err = ERR_INIT;

	(void)fd;
	if (events & LOOP_WRITE)
		write_pending(lane);
	if (!lane->is_spent && (events & lane->watched & LOOP_READ) && lane_read(lane, &err) < 0)
		tunnel_fail(lane->tunnel, &err);
	lane_watch(lane);
}

void lane_watch(struct lane *lane)
{
	struct kube_tunnel *tunnel = lane->tunnel;
	int events = 0;

	if (lane->fd < 0)
		return;
	if (tunnel->websocket && !lane->ends && kube_websocket_queued(tunnel->websocket) < QUEUED_ENOUGH)
		events |= LOOP_READ;
	if (lane->pending.len > 0)
		events |= LOOP_WRITE;
	if (events == lane->watched)
		return;
	loop_watch(tunnel->pool->loop, lane->fd, events, on_io, lane);
	lane->watched = events;
}
