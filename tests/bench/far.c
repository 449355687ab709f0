/*
 * Runs a command for which the API server at ADDRESS:PORT is far away (tests/support/far.h):
 *
 *     far count|delay MS ADDRESS PORT COMMAND [ARG…]
 *
 * The command finds the server's URL in $FAR_SERVER. With count, the last line of the output has the round trips.
 */
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>

#include "support/far.h"
#include "util/mem.h"
#include "util/str.h"

extern char **environ; /* NOLINT(readability-redundant-declaration): macOS does not declare it */

enum { MODE = 1, MS, ADDRESS, PORT, COMMAND };

/* Its exit code; 1 if it has none. */
static int run(char **words, uint16_t port)
{
	_cleanup_free_ char *url = xasprintf("https://127.0.0.1:%u", port);
	int status;
	pid_t pid;

	if (setenv("FAR_SERVER", url, 1) < 0 || posix_spawnp(&pid, words[0], NULL, NULL, words, environ) != 0 ||
	    waitpid(pid, &status, 0) < 0)
		return 1;
	return WIFEXITED(status) ? WEXITSTATUS(status) : 1;
}

int main(int argc, char **argv)
{
	struct far_options options = { 0 };
	struct far *far;
	unsigned trips;
	int64_t port;
	int code;

	if (argc <= COMMAND || str_to_int64(argv[MS], &options.ms) < 0 || str_to_int64(argv[PORT], &port) < 0) {
		fprintf(stderr, "usage: %s count|delay MS ADDRESS PORT COMMAND [ARG...]\n", argv[0]);
		return 2;
	}
	options.counts = str_equal(argv[MODE], "count");
	options.address = argv[ADDRESS];
	options.port = (uint16_t)port;
	far = far_start(&options);
	code = run(argv + COMMAND, far_port(far));
	trips = far_stop(far);
	if (options.counts)
		printf("%u\n", trips);
	return code;
}
