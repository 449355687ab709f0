#include "kube/stream/terminal.h"

#include <errno.h>
#include <stdbool.h>
#include <string.h>
#include <termios.h>
#include <unistd.h>

#include "channel.h"
#include "kube/rest/resource.h"
#include "kube/stream/websocket.h"
#include "util/clock.h"
#include "util/file.h"
#include "util/mem.h"
#include "util/term.h"

/* This is the maximum size of one read from the terminal. */
#define PIECE 4096

#define CHANNEL_RESIZE 4

struct session {
	const struct kube_terminal_options *options;
	struct loop *loop;
	struct kube_websocket *websocket;
	bool has_ended;
	int exit_code;
	struct err err;
};

static bool has_ended(void *context)
{
	const struct session *session = context;

	return session->has_ended || err_is_set(&session->err);
}

/* --------------------------------------------------------------------------------------- to the command */

static void send_size(struct session *session)
{
	_cleanup_free_ char *text = NULL;
	int columns = 0, rows = 0;

	term_window(session->options->fd, &columns, &rows);
	if (columns <= 0 || rows <= 0)
		return;
	text = xasprintf("{\"Width\":%d,\"Height\":%d}", columns, rows);
	if (kube_websocket_send(session->websocket, CHANNEL_RESIZE, text, strlen(text), &session->err) < 0)
		session->has_ended = true;
}

static void on_resized(void *context, int fd, int events)
{
	char bytes[64];

	(void)events;
	while (read(fd, bytes, sizeof(bytes)) > 0)
		;
	send_size(context);
}

static void on_typed(void *context, int fd, int events)
{
	struct session *session = context;
	char bytes[PIECE];
	ssize_t count = read(fd, bytes, sizeof(bytes));

	(void)events;
	if (count < 0 && (errno == EINTR || errno == EAGAIN))
		return;
	if (count <= 0)
		err_set(&session->err, ERR_FAILED, "the terminal was closed");
	else if (kube_websocket_send(session->websocket, CHANNEL_STDIN, bytes, (size_t)count, &session->err) < 0)
		session->has_ended = true;
}

/* -------------------------------------------------------------------------------------- from the command */

static void on_open(void *context)
{
	send_size(context);
}

static void on_message(void *context, const unsigned char *data, size_t length)
{
	struct session *session = context;
	struct channel_event event;

	if (channel_decode(data, length, &event, &session->err) < 0)
		return;
	if (event.kind == CHANNEL_EXIT) {
		session->exit_code = event.exit_code;
		session->has_ended = true;
	} else if (event.kind != CHANNEL_NOTHING &&
	           file_write_all(session->options->fd, event.data, event.length) < 0) {
		err_set(&session->err, ERR_FAILED, "cannot write to the terminal: %s", strerror(errno));
	}
}

static void on_end(void *context, const struct err *cause)
{
	struct session *session = context;

	if (has_ended(session))
		return;
	if (cause)
		err_copy(&session->err, cause);
	else
		err_set(&session->err, ERR_PROTOCOL, "the connection ended");
}

/* ------------------------------------------------------------------------------------------------ running */

/* Switches the terminal to raw mode, so that the remote command receives and echoes each keystroke. */
static int make_raw(int fd, struct termios *ret_before, struct err *err)
{
	struct termios raw;

	if (tcgetattr(fd, ret_before) < 0)
		return err_set(err, ERR_FAILED, "cannot read the terminal settings: %s", strerror(errno));
	raw = *ret_before;
	cfmakeraw(&raw);
	if (tcsetattr(fd, TCSADRAIN, &raw) < 0)
		return err_set(err, ERR_FAILED, "cannot change the terminal settings: %s", strerror(errno));
	return 0;
}

static int pump(struct kube_client *client, struct session *session, struct err *err)
{
	static const char *const protocols[] = { "v4.channel.k8s.io", "v5.channel.k8s.io", NULL };
	static const struct kube_websocket_events events = { .on_open = on_open,
		                                             .on_message = on_message,
		                                             .on_end = on_end };
	const struct kube_terminal_options *options = session->options;
	_cleanup_free_ char *pod = kube_object_path(KUBE_PODS, options->namespace_name, options->pod);
	_cleanup_free_ char *path =
	    channel_path(pod, options->container, options->argv, "stdin=true&stdout=true&tty=true");
	int status;

	session->websocket = kube_websocket_open(client, path, protocols, &events, session);
	loop_watch(session->loop, options->fd, LOOP_READ, on_typed, session);
	if (options->resized_fd >= 0)
		loop_watch(session->loop, options->resized_fd, LOOP_READ, on_resized, session);
	status = loop_run(session->loop, has_ended, session, CLOCK_NEVER, err);
	loop_unwatch(session->loop, options->fd);
	loop_unwatch(session->loop, options->resized_fd);
	kube_websocket_free(session->websocket);
	return status;
}

int kube_terminal_run(struct kube_client *client, const struct kube_terminal_options *options, int *ret_exit_code,
                      struct err *err)
{
	struct session session = { .options = options, .loop = kube_client_loop(client), .err = ERR_INIT };
	struct termios before;
	int status;

	if (make_raw(options->fd, &before, err) < 0)
		return -1;
	status = pump(client, &session, err);
	tcsetattr(options->fd, TCSADRAIN, &before);
	if (status == 0)
		status = err_move(err, &session.err);
	err_release(&session.err);
	*ret_exit_code = session.exit_code;
	return status;
}
