/*
 * util/loop.h - the event loop: one thread, many descriptors and timers.
 *
 * Callbacks are called only by loop_run. They may add, change and remove any watch or timer, including their own; a
 * removed one is not called again.
 */
#ifndef UTIL_LOOP_H
#define UTIL_LOOP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "util/err.h"

enum { LOOP_READ = 1, LOOP_WRITE = 2 }; /* errors and hang-ups are reported as both */

struct loop;
struct loop_timer;

typedef void loop_fd_fn(void *context, int fd, int events);
typedef void loop_timer_fn(void *context);

struct loop *loop_new(void);
void loop_free(struct loop *loop); /* all watches and timers must have been removed (asserted), except the interrupt's */

/* Watches fd for events (LOOP_*; 0: none for now). Replaces an earlier watch of fd. */
void loop_watch(struct loop *loop, int fd, int events, loop_fd_fn *fn, void *context);
void loop_unwatch(struct loop *loop, int fd); /* does nothing if fd is not watched */

/* A timer does nothing until it is set, and fires once for each time. The timer to free may be NULL. */
struct loop_timer *loop_timer_new(struct loop *loop, loop_timer_fn *fn, void *context);
void loop_timer_set(struct loop_timer *timer, int64_t at_ms); /* CLOCK_NEVER: stops it */
void loop_timer_free(struct loop_timer *timer);

/*
 * While fd is readable, which is after a SIGINT, loop_run fails with ERR_INTERRUPTED. -1 removes the interrupt, for the
 * work that must still be done after it. Returns the one before.
 */
int loop_set_interrupt(struct loop *loop, int fd);

/*
 * Runs until is_done(context) is true, which is checked first and after each round of callbacks. ERR_TIMEOUT after
 * deadline_ms; ERR_INTERRUPTED.
 */
int loop_run(struct loop *loop, bool (*is_done)(void *context), void *context, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

/* Runs until *left is 0, for requests that decrement it and have their own deadlines. Fails only when interrupted. */
int loop_run_all(struct loop *loop, size_t *left, struct err *err) __attribute__((warn_unused_result));

/* Runs for that long. Fails only when interrupted. */
int loop_sleep(struct loop *loop, int64_t milliseconds, struct err *err) __attribute__((warn_unused_result));

#endif
