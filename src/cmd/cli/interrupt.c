#include "cmd/cli/interrupt.h"

#include <errno.h>
#include <signal.h>
#include <stdbool.h>
#include <string.h>
#include <unistd.h>

#include "util/mem.h"
#include "util/system.h"

static const int signals[] = { SIGINT, SIGTERM, SIGHUP };
static bool is_handled[ARRAY_SIZE(signals)]; /* False if the signal was ignored at startup. */
static int write_end = -1;
static const int passed_on[] = { SIGINT, SIGTERM, SIGHUP, SIGQUIT };
static volatile sig_atomic_t receiver;

/*
 * Handles the first signal, and restores the default actions so that a second signal terminates the process. SIGHUP
 * keeps this handler, because it arrives twice when a terminal closes: once from the shell and once from the kernel.
 */
static void on_signal(int signal_number)
{
	int saved_errno = errno;
	ssize_t written;

	(void)signal_number;
	for (size_t i = 0; i < ARRAY_SIZE(signals); i++)
		if (is_handled[i] && signals[i] != SIGHUP)
			signal(signals[i], SIG_DFL);
	written = write(write_end, "", 1);
	(void)written;
	errno = saved_errno;
}

int interrupt_install(int *ret_fd, struct err *err)
{
	struct sigaction action = { .sa_handler = on_signal, .sa_flags = SA_RESTART };
	int ends[2];

	if (system_pipe(ends) < 0)
		return err_set(err, ERR_FAILED, "cannot create a pipe: %s", strerror(errno));
	write_end = ends[1];
	sigemptyset(&action.sa_mask);
	for (size_t i = 0; i < ARRAY_SIZE(signals); i++)
		sigaddset(&action.sa_mask, signals[i]);
	for (size_t i = 0; i < ARRAY_SIZE(signals); i++) {
		struct sigaction before;

		is_handled[i] = sigaction(signals[i], NULL, &before) == 0 && before.sa_handler != SIG_IGN;
	}
	for (size_t i = 0; i < ARRAY_SIZE(signals); i++)
		if (is_handled[i])
			(void)sigaction(signals[i], &action, NULL);
	*ret_fd = ends[0];
	return 0;
}

/*
 * Forwards a signal to the child, unless the signal came from the keyboard. The terminal sends keyboard signals to the
 * child directly, so forwarding would deliver them twice. A child such as Terraform reacts to a second SIGINT by
 * stopping without saving its state.
 */
static void pass_on(int signal_number, siginfo_t *info, void *unused)
{
	const bool is_of_key =
	    (signal_number == SIGINT || signal_number == SIGQUIT) && info->si_pid == 0 && info->si_code != SI_USER;
	int saved_errno = errno;

	(void)unused;
	if (receiver > 0 && !is_of_key)
		kill(receiver, signal_number);
	errno = saved_errno;
}

static void mask(int how)
{
	sigset_t set;

	sigemptyset(&set);
	for (size_t i = 0; i < ARRAY_SIZE(passed_on); i++)
		sigaddset(&set, passed_on[i]);
	sigprocmask(how, &set, NULL);
}

void interrupt_hold(void)
{
	mask(SIG_BLOCK);
}

void interrupt_pass_on(pid_t pid)
{
	struct sigaction action = { .sa_sigaction = pass_on, .sa_flags = SA_RESTART | SA_SIGINFO }, before;

	receiver = pid;
	sigemptyset(&action.sa_mask);
	for (size_t i = 0; i < ARRAY_SIZE(passed_on); i++)
		if (sigaction(passed_on[i], NULL, &before) == 0 && before.sa_handler != SIG_IGN)
			(void)sigaction(passed_on[i], &action, NULL);
	mask(SIG_UNBLOCK);
}
