#include "cmd/common/live_progress.h"

#include <errno.h>
#include <signal.h>
#include <unistd.h>

#include "cmd/common/connect.h"
#include "util/clock.h"
#include "util/mem.h"
#include "util/system.h"

static int resize_pipe[2] = { -1, -1 }; /* Created on first use, and open until the process exits. */

static void on_signal(int signal_number)
{
	int saved_errno = errno;
	ssize_t written = write(resize_pipe[1], "", 1); /* If the pipe is full, it is already readable. */

	(void)signal_number;
	(void)written;
	errno = saved_errno;
}

static bool listen_for_resizes(void)
{
	struct sigaction action = { .sa_handler = on_signal, .sa_flags = SA_RESTART };

	if (resize_pipe[0] >= 0)
		return true;
	if (system_pipe(resize_pipe) < 0) {
		resize_pipe[0] = -1;
		return false;
	}
	sigemptyset(&action.sa_mask);
	return sigaction(SIGWINCH, &action, NULL) == 0;
}

int live_resizes(void)
{
	return listen_for_resizes() ? resize_pipe[0] : -1;
}

static void on_resize(void *context, int fd, int events)
{
	char bytes[64];

	(void)events;
	while (read(fd, bytes, sizeof(bytes)) > 0)
		;
	term_live_redraw(context);
}

void live_begin(struct term_live *live, const struct consul_cluster *cluster, FILE *file, const struct term *term)
{
	term_live_init(live, fileno(file), term);
	if (term->is_tty && !term->dumb && listen_for_resizes())
		loop_watch(kube_client_loop(cluster->client), resize_pipe[0], LOOP_READ, on_resize, live);
}

void live_show(struct term_live *live, const char *block, const char *summary)
{
	_cleanup_free_ char *now = clock_time_of_day();

	term_live_show(live, now, block, summary);
}

void live_log(struct term_live *live, const char *line)
{
	_cleanup_free_ char *now = clock_time_of_day();

	term_live_log(live, now, line);
}

static void notify_live(void *live, const char *line)
{
	live_log(live, line);
}

/* Results and messages keep their order if both streams go to one pipe, because the results are flushed. */
static void notify_plain(void *context, const char *line)
{
	const struct cmd_context *command = context;

	fflush(command->output);
	cmd_notify(command, "%s", line);
}

static void print_plain(void *context, const char *line)
{
	const struct cmd_context *command = context;

	cmd_print(command, "%s", line);
	fflush(command->output);
}

static void notify_found(void *context, const struct cluster_state *state)
{
	connect_notify_found(context, state);
}

struct progress live_progress(struct term_live *live, struct consul_cluster *cluster)
{
	return (struct progress){ .notify = notify_live, .context = live, .lease = lease_check_of(cluster) };
}

struct progress plain_progress(const struct cmd_context *context, struct consul_cluster *cluster)
{
	return (struct progress){ .notify = notify_plain,
		                  .print = print_plain,
		                  .found = notify_found,
		                  .context = (void *)(uintptr_t)context,
		                  .lease = lease_check_of(cluster) };
}

void live_end(struct term_live *live, const struct consul_cluster *cluster)
{
	if (resize_pipe[0] >= 0)
		loop_unwatch(kube_client_loop(cluster->client), resize_pipe[0]);
	term_live_release(live);
}
