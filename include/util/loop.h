/*
 * util/loop.h - implements a single-threaded event loop for file descriptors and timers.
 *
 * Callbacks run only inside loop_run. A callback may add, change and remove any watch or timer, including its own. A
 * removed watch or timer is never called again.
 */
#ifndef UTIL_LOOP_H
#define UTIL_LOOP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "util/err.h"

enum { LOOP_READ = 1, LOOP_WRITE = 2 }; /* Errors and hang-ups set both flags. */

struct loop;
struct loop_timer;

typedef void loop_fd_fn(void *context, int fd, int events);
typedef void loop_timer_fn(void *context);

struct loop *loop_new(void);
void loop_free(struct loop *loop); /* Asserts that no timer or watch is left, apart from loop_set_interrupt's. */

/*
 * Watches fd for a combination of LOOP_READ and LOOP_WRITE. If events is 0, the watch is inactive. Replaces any earlier
 * watch on fd.
 */
void loop_watch(struct loop *loop, int fd, int events, loop_fd_fn *fn, void *context);
void loop_unwatch(struct loop *loop, int fd); /* Does nothing if fd is not watched. */

/*
 * Creates an inactive timer. The timer fires once after each call to loop_timer_set. Free it with loop_timer_free,
 * which accepts NULL.
 */
struct loop_timer *loop_timer_new(struct loop *loop, loop_timer_fn *fn, void *context);
void loop_timer_set(struct loop_timer *timer, int64_t at_ms); /* CLOCK_NEVER stops the timer. */
void loop_timer_free(struct loop_timer *timer);

/*
 * Sets the descriptor that becomes readable after an interrupt, such as SIGINT. While it is readable, loop_run fails
 * with ERR_INTERRUPTED. Pass -1 to disable interruption, for cleanup work that must run after an interrupt. Returns the
 * previous descriptor.
 */
int loop_set_interrupt(struct loop *loop, int fd);

/*
 * Runs the loop until is_done(context) returns true. The condition is checked at the start and after each round of
 * callbacks. Fails with ERR_TIMEOUT at deadline_ms, or with ERR_INTERRUPTED.
 */
int loop_run(struct loop *loop, bool (*is_done)(void *context), void *context, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Runs the loop until *left is 0. Use it for requests that have their own deadlines and decrement *left when they
 * finish. Fails only if it is interrupted.
 */
int loop_run_all(struct loop *loop, size_t *left, struct err *err) __attribute__((warn_unused_result));

/* Runs the loop for the given time. Fails only if it is interrupted. */
int loop_sleep(struct loop *loop, int64_t milliseconds, struct err *err) __attribute__((warn_unused_result));

#endif
