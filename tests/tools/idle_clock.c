/* See idle_clock.h. */
#include "idle_clock.h"

#include <arpa/inet.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#undef clock_gettime
#undef poll

/* The server has one thread, which works in rounds. It needs up to one round each to accept, read and write. */
#define ROUNDS 3

/* A tunnel needs more rounds. They are worth their cost before the clock makes a large step. */
#define LONG_ROUNDS  12
#define LONG_WAIT_MS 200

#define START_MS 1000000

static int64_t now_ms = START_MS;

static void __attribute__((destructor)) report_elapsed_time(void)
{
	if (getenv("IDLE_CLOCK_SKIPS"))
		fprintf(stderr, "idle clock: %ld s\n", (long)((now_ms - START_MS) / 1000));
}

int idle_clock_gettime(clockid_t clock, struct timespec *ret_now)
{
	if (clock == CLOCK_REALTIME)
		return clock_gettime(clock, ret_now);
	*ret_now = (struct timespec){ .tv_sec = now_ms / 1000, .tv_nsec = now_ms % 1000 * 1000000 };
	return 0;
}

/* Returns when the server has completed at least one more round, in which it closes an empty connection. */
static void wait_for_round(void)
{
	const char *port = getenv("APISERVER_PORT");
	struct sockaddr_in address = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
	const int fd = socket(AF_INET, SOCK_STREAM, 0);
	char byte;

	if (port)
		address.sin_port = htons((uint16_t)strtol(port, NULL, 10));
	if (!port || fd < 0 || connect(fd, (struct sockaddr *)&address, sizeof(address)) < 0 ||
	    shutdown(fd, SHUT_WR) < 0 || read(fd, &byte, 1) != 0) {
		perror("cannot reach the API server on $APISERVER_PORT");
		abort();
	}
	close(fd);
}

int idle_poll(struct pollfd *fds, nfds_t count, int timeout_ms)
{
	const bool skips = getenv("IDLE_CLOCK_SKIPS") != NULL;
	const int rounds = skips && timeout_ms > LONG_WAIT_MS ? LONG_ROUNDS : ROUNDS;
	int ready = poll(fds, count, skips ? 0 : timeout_ms);

	for (int i = 0; i < rounds && ready == 0 && timeout_ms > 0; i++) {
		wait_for_round();
		ready = poll(fds, count, 0);
	}
	if (ready == 0)
		now_ms += timeout_ms;
	return ready;
}
