/*
 * replay_clock.h - the clock of the plugin that tests/cli/states.c runs. tests.mk compiles util/clock.c and util/loop.c
 * again with this header, and links them with the plugin's other objects.
 *
 * Time passes only while the plugin waits and the replay has nothing more to send. A timeout therefore expires for a
 * response that the recording withholds, but not because the machine is slow. With the real clock, a pause of 25 ms
 * while connecting also looks like a distant API server, to which the plugin sends additional requests.
 * $REPLAY_PORT is the port of the replay on the loopback address.
 */
#ifndef TOOLS_REPLAY_CLOCK_H
#define TOOLS_REPLAY_CLOCK_H

#include <poll.h>
#include <time.h>

int replay_clock_gettime(clockid_t clock, struct timespec *ret_now);
int replay_poll(struct pollfd *fds, nfds_t count, int timeout_ms);

#define clock_gettime replay_clock_gettime
#define poll          replay_poll

#endif
