/*
 * util/system.h - wraps the system calls that differ between Linux and macOS, for sockets, pipes and the monotonic
 * clock.
 *
 * Platform-specific calls may appear only in src/util/system.c, which `tests/tools/lint portable` checks. All returned
 * descriptors are close-on-exec and non-blocking. Functions that return -1 set errno.
 */
#ifndef UTIL_SYSTEM_H
#define UTIL_SYSTEM_H

#include <stddef.h>
#include <sys/socket.h>
#include <sys/types.h>
#include <time.h>

/* Creates a TCP socket for the given address family, such as AF_INET. */
int system_socket(int family) __attribute__((warn_unused_result));

/* Works like accept(2). Fails with EAGAIN if no connection is waiting. */
int system_accept(int listener, struct sockaddr *ret_peer, socklen_t *size) __attribute__((warn_unused_result));

/* Works like send(2), for sockets from this module. Never blocks, and never raises SIGPIPE. */
ssize_t system_send(int socket, const void *bytes, size_t count) __attribute__((warn_unused_result));

/* Works like pipe(2). */
int system_pipe(int ends[2]) __attribute__((warn_unused_result));

/*
 * Returns the ID of a monotonic clock. If the system has a clock that keeps running while the machine is suspended,
 * that clock is used.
 */
clockid_t system_steady_clock(void);

#endif
