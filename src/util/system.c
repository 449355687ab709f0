#include "util/system.h"

#include <fcntl.h>
#include <unistd.h>

/* Makes fd, which may be -1, close-on-exec and non-blocking. */
static int set_up(int fd)
{
	if (fd >= 0) {
		fcntl(fd, F_SETFD, FD_CLOEXEC);
		fcntl(fd, F_SETFL, O_NONBLOCK);
	}
	return fd;
}

#ifdef SO_NOSIGPIPE /* macOS */
#define SEND_FLAGS MSG_DONTWAIT

static int set_up_socket(int fd)
{
	int on = 1;

	if (fd >= 0)
		setsockopt(fd, SOL_SOCKET, SO_NOSIGPIPE, &on, sizeof(on));
	return set_up(fd);
}
#else
#define SEND_FLAGS    (MSG_DONTWAIT | MSG_NOSIGNAL)
#define set_up_socket set_up
#endif

int system_socket(int family)
{
	return set_up_socket(socket(family, SOCK_STREAM, 0));
}

int system_accept(int listener, struct sockaddr *ret_peer, socklen_t *size)
{
	return set_up_socket(accept(listener, ret_peer, size));
}

ssize_t system_send(int socket, const void *bytes, size_t count)
{
	return send(socket, bytes, count, SEND_FLAGS);
}

int system_pipe(int ends[2])
{
	if (pipe(ends) < 0)
		return -1;
	set_up(ends[0]);
	set_up(ends[1]);
	return 0;
}

clockid_t system_steady_clock(void)
{
#ifdef CLOCK_BOOTTIME
	return CLOCK_BOOTTIME;
#else
	return CLOCK_MONOTONIC; /* On macOS, this clock keeps running during suspend. */
#endif
}
