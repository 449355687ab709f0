#include "util/loop.h"

#include <assert.h>
#include <errno.h>
#include <poll.h>

#include "util/clock.h"
#include "util/mem.h"

struct watch {
	loop_fd_fn *fn; /* NULL if the descriptor is not watched. */
	void *context;
	int events;
};

struct loop_timer {
	struct loop *loop;
	loop_timer_fn *fn;
	void *context;
	int64_t at_ms;
	uint64_t sequence;       /* The value of loop->sequence when the timer was last set. */
	struct loop_timer *next; /* The next timer in loop->due. */
};

struct loop {
	struct watch *watches; /* Indexed by file descriptor. */
	struct pollfd *polled; /* Indexed by file descriptor. Unused entries have fd -1. */
	size_t fd_capacity;
	size_t watch_count;
	struct loop_timer *due; /* The active timers, sorted by time. */
	size_t timer_count;
	uint64_t sequence;
	int interrupt_fd;
	bool interrupted;
	bool running;
};

struct loop *loop_new(void)
{
	struct loop *loop = xcalloc(1, sizeof(*loop));

	loop->interrupt_fd = -1;
	return loop;
}

void loop_free(struct loop *loop)
{
	if (!loop)
		return;
	loop_set_interrupt(loop, -1);
	assert(!loop->running && loop->watch_count == 0 && loop->timer_count == 0);
	free(loop->watches);
	free(loop->polled);
	free(loop);
}

/* ----------------------------------------------------------------------------------- descriptors */

static short poll_events(int events)
{
	return (short)((events & LOOP_READ ? POLLIN : 0) | (events & LOOP_WRITE ? POLLOUT : 0));
}

static int loop_events(short revents)
{
	if (revents & (POLLERR | POLLHUP | POLLNVAL))
		return LOOP_READ | LOOP_WRITE;
	return (revents & POLLIN ? LOOP_READ : 0) | (revents & POLLOUT ? LOOP_WRITE : 0);
}

static void grow_table(struct loop *loop, size_t need)
{
	size_t capacity = loop->fd_capacity ? loop->fd_capacity : 32;

	if (need <= loop->fd_capacity)
		return;
	while (capacity < need)
		capacity *= 2;
	loop->watches = xreallocarray(loop->watches, capacity, sizeof(*loop->watches));
	loop->polled = xreallocarray(loop->polled, capacity, sizeof(*loop->polled));
	for (size_t fd = loop->fd_capacity; fd < capacity; fd++) {
		loop->watches[fd] = (struct watch){ 0 };
		loop->polled[fd] = (struct pollfd){ .fd = -1 };
	}
	loop->fd_capacity = capacity;
}

/* Replaces the watch, and discards any events that the last poll reported for fd. */
static void change_watch(struct loop *loop, int fd, struct watch watch)
{
	loop->watches[fd] = watch;
	loop->polled[fd] = (struct pollfd){ .fd = watch.events ? fd : -1, .events = poll_events(watch.events) };
}

void loop_watch(struct loop *loop, int fd, int events, loop_fd_fn *fn, void *context)
{
	assert(fd >= 0 && fn && !(events & ~(LOOP_READ | LOOP_WRITE)));
	grow_table(loop, (size_t)fd + 1);
	if (!loop->watches[fd].fn)
		loop->watch_count++;
	change_watch(loop, fd, (struct watch){ .fn = fn, .context = context, .events = events });
}

void loop_unwatch(struct loop *loop, int fd)
{
	if (fd < 0 || (size_t)fd >= loop->fd_capacity || !loop->watches[fd].fn)
		return;
	loop->watch_count--;
	change_watch(loop, fd, (struct watch){ 0 });
}

/*
 * Calls the callbacks of the ready descriptors. A callback may reallocate loop->watches and loop->polled, so no
 * pointers into them are kept.
 */
static void dispatch(struct loop *loop)
{
	for (size_t fd = 0; fd < loop->fd_capacity; fd++) {
		const struct watch watch = loop->watches[fd];
		short revents = loop->polled[fd].revents;

		loop->polled[fd].revents = 0;
		if (revents)
			watch.fn(watch.context, (int)fd, loop_events(revents));
	}
}

/* ---------------------------------------------------------------------------------------- timers */

struct loop_timer *loop_timer_new(struct loop *loop, loop_timer_fn *fn, void *context)
{
	struct loop_timer *timer = xcalloc(1, sizeof(*timer));

	assert(fn);
	timer->loop = loop;
	timer->fn = fn;
	timer->context = context;
	loop->timer_count++;
	return timer;
}

void loop_timer_set(struct loop_timer *timer, int64_t at_ms)
{
	struct loop_timer **place = &timer->loop->due;

	while (*place && *place != timer)
		place = &(*place)->next;
	if (*place)
		*place = timer->next;
	if (at_ms == CLOCK_NEVER)
		return;
	timer->at_ms = at_ms;
	timer->sequence = ++timer->loop->sequence;
	for (place = &timer->loop->due; *place && (*place)->at_ms <= at_ms;)
		place = &(*place)->next;
	timer->next = *place;
	*place = timer;
}

void loop_timer_free(struct loop_timer *timer)
{
	if (!timer)
		return;
	loop_timer_set(timer, CLOCK_NEVER);
	timer->loop->timer_count--;
	free(timer);
}

/*
 * Fires the timers that are due. Timers that these callbacks set are deferred to the next round, so that they cannot
 * starve the descriptors.
 */
static void fire_timers(struct loop *loop)
{
	const int64_t now_ms = clock_monotonic_ms();
	const uint64_t last = loop->sequence;

	while (loop->due && loop->due->at_ms <= now_ms && loop->due->sequence <= last) {
		struct loop_timer *timer = loop->due;

		loop->due = timer->next;
		timer->fn(timer->context);
	}
}

/* ------------------------------------------------------------------------------------------- run */

static void on_interrupt(void *context, int fd, int events)
{
	struct loop *loop = context;

	(void)fd;
	(void)events;
	loop->interrupted = true;
}

int loop_set_interrupt(struct loop *loop, int fd)
{
	int before = loop->interrupt_fd;

	loop_unwatch(loop, before);
	loop->interrupt_fd = fd;
	if (fd >= 0)
		loop_watch(loop, fd, LOOP_READ, on_interrupt, loop);
	return before;
}

static void run_once(struct loop *loop, int64_t until_ms)
{
	int wait_ms, count;

	if (loop->due && loop->due->at_ms < until_ms)
		until_ms = loop->due->at_ms;
	wait_ms = until_ms == CLOCK_NEVER ? -1 : clock_left_ms(until_ms, clock_monotonic_ms());
	count = poll(loop->polled, (nfds_t)loop->fd_capacity, wait_ms);
	assert(count >= 0 || errno == EINTR);
	if (count > 0)
		dispatch(loop);
	fire_timers(loop);
}

int loop_run(struct loop *loop, bool (*is_done)(void *context), void *context, int64_t deadline_ms, struct err *err)
{
	int status = 0;

	assert(!loop->running);
	loop->running = true;
	loop->interrupted = false;
	while (!is_done(context) && status == 0) {
		if (loop->interrupted)
			status = err_set(err, ERR_INTERRUPTED, "interrupted");
		else if (deadline_ms != CLOCK_NEVER && clock_monotonic_ms() >= deadline_ms)
			status = err_set(err, ERR_TIMEOUT, "timed out waiting for the condition");
		else
			run_once(loop, deadline_ms);
	}
	loop->running = false;
	return status;
}

static bool is_zero(void *context)
{
	const size_t *left = context;

	return *left == 0;
}

int loop_run_all(struct loop *loop, size_t *left, struct err *err)
{
	return loop_run(loop, is_zero, left, CLOCK_NEVER, err);
}

static bool never(void *context)
{
	(void)context;
	return false;
}

int loop_sleep(struct loop *loop, int64_t milliseconds, struct err *err)
{
	_cleanup_err_ struct err ended = ERR_INIT;

	if (loop_run(loop, never, NULL, clock_monotonic_ms() + milliseconds, &ended) < 0 && ended.kind != ERR_TIMEOUT)
		return err_move(err, &ended);
	return 0;
}
