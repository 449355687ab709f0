/*
 * idle_clock.h - the clock of the plugin that cli_run_untimed runs. tests.mk compiles util/clock.c and util/loop.c
 * again with this header, and links them with the plugin's other objects.
 *
 * Time passes only while the plugin waits and the scripted API server has nothing more to send. A timeout therefore
 * expires for a response that the server withholds, but not because the machine is slow. With the real clock, a pause
 * of 25 ms while connecting also looks like a distant API server, to which the plugin sends additional requests.
 * $APISERVER_PORT is the port of the server on the loopback address.
 *
 * If $IDLE_CLOCK_SKIPS is set, waiting takes no real time, so the server must not delay a response by a timer. The
 * plugin then prints the time that has passed on this clock to standard error when it exits: "idle clock: 15 s".
 */
#ifndef TOOLS_IDLE_CLOCK_H
#define TOOLS_IDLE_CLOCK_H

#include <poll.h>
#include <time.h>

int idle_clock_gettime(clockid_t clock, struct timespec *ret_now);
int idle_poll(struct pollfd *fds, nfds_t count, int timeout_ms);

#define clock_gettime idle_clock_gettime
#define poll          idle_poll

#endif
