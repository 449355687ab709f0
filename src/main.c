/*
 * This is the entry point. It runs a command, prints the command's error, and sets the exit code.
 *
 * When the binary is invoked through a link named kubectl_complete-consul, it provides kubectl's shell completion for
 * this plugin instead (cmd/cli/complete.h).
 *
 * The exit codes are 0 (success), 1 (error), 2 (critical), 3 (degraded), 4 (refused by a safety rule), 124 (timeout)
 * and 130 (interrupted).
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "cmd/cli/complete.h"
#include "cmd/cli/interrupt.h"
#include "cmd/cmd.h"
#include "util/mem.h"
#include "util/str.h"

/*
 * Opens /dev/null for any standard descriptor that is closed, so that a file opened later does not become standard
 * output.
 */
static void open_standard_descriptors(void)
{
	int fd;

	do
		fd = open("/dev/null", O_RDWR);
	while (fd >= 0 && fd <= STDERR_FILENO);
	if (fd > STDERR_FILENO)
		close(fd);
}

static void print_error(const struct cmd_context *context, const struct err *err)
{
	_cleanup_buf_ struct buf text = BUF_TEXT;

	fflush(context->output); /* Flush first, so that the results appear above the error. */
	cmd_error_text(err, &context->messages_term, &text);
	fputs(buf_text(&text), context->messages);
}

/* Returns true if fd is a pipe whose reader has closed it. */
static bool reader_is_gone(int fd)
{
	struct pollfd pipe_end = { .fd = fd, .events = POLLOUT };

	return poll(&pipe_end, 1, 0) == 1 && (pipe_end.revents & POLLERR);
}

/*
 * Flushes standard output, and reports any write error that has occurred. A reader that closes the pipe early (`health
 * | head -1`) is not an error, so the command's exit code is kept.
 */
static int finish_output(FILE *output, struct err *err)
{
	bool failed = ferror(output) != 0;

	errno = 0;
	if (fflush(output) == 0 && !failed)
		return 0;
	if (errno == EPIPE || reader_is_gone(fileno(output)))
		return 0;
	if (errno == 0) /* An earlier write failed, and its errno is lost. */
		return err_set(err, ERR_FAILED, "cannot write to standard output");
	return err_set(err, ERR_FAILED, "cannot write to standard output: %s", strerror(errno));
}

/*
 * Raises the limit on open files, because each tunnel needs up to five descriptors. This is safe, because the usual
 * soft limit of 1024 only protects programs that use select(), and the plugin uses poll().
 */
static void allow_many_descriptors(void)
{
	struct rlimit limit;

	if (getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur < limit.rlim_max) {
		limit.rlim_cur = limit.rlim_max;
		setrlimit(RLIMIT_NOFILE, &limit);
	}
}

static int exit_code_of(const struct cmd_context *context, const struct err *err)
{
	const int code = err_exit_code(err);

	return code == 1 && context->command && context->command->failure_code ? context->command->failure_code : code;
}

int main(int argc, char **argv)
{
	_cleanup_free_ char *name = cmd_program_name(argc > 0 ? argv[0] : NULL);
	const struct program program = { .name = name,
		                         .path = argc > 0 ? argv[0] : NULL,
		                         .description = cmd_description,
		                         .commands = cmd_commands,
		                         .help_texts = cmd_help_texts };
	_cleanup_err_ struct err err = ERR_INIT, output_err = ERR_INIT;
	struct cmd_environment environment;
	struct cmd_context context = {
		.program = &program,
		.environment = &environment,
		.output = stdout,
		.input_fd = STDIN_FILENO,
		.messages = stderr,
	};
	char *no_words[] = { NULL };
	int exit_code = CMD_EXIT_FINE;

	open_standard_descriptors();
	signal(SIGPIPE, SIG_IGN);
	signal(SIGCHLD, SIG_DFL); /* waitpid would fail if SIG_IGN were inherited from the parent. */
	allow_many_descriptors();
	cmd_environment_read(&environment);
	term_wrap_set_program(name);
	context.output_term = cmd_environment_term(&environment, STDOUT_FILENO);
	context.messages_term = cmd_environment_term(&environment, STDERR_FILENO);
	if (str_equal(name, COMPLETE_FILE_NAME))
		return complete_main(&context, argv + 1);
	if (interrupt_install(&context.interrupt_fd, &err) < 0 ||
	    cmd_dispatch(&context, argc > 0 ? argv + 1 : no_words, &exit_code, &err) < 0) {
		print_error(&context, &err);
		exit_code = exit_code_of(&context, &err);
	}
	if (finish_output(stdout, &output_err) < 0) {
		print_error(&context, &output_err);
		exit_code = exit_code_of(&context, &output_err);
	}
	return exit_code;
}
