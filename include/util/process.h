/*
 * util/process.h - runs a program, and reads its standard output on the event loop.
 *
 * The program shares our standard error and our process group, so that Ctrl-C at a terminal reaches it, too. It does
 * not ignore SIGPIPE as we do. We must not ignore SIGCHLD, or its exit code is unknown.
 */
#ifndef UTIL_PROCESS_H
#define UTIL_PROCESS_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#include "util/err.h"
#include "util/loop.h"

struct process;

/* Borrowed for the call of process_start. */
struct process_options {
	const char *const *argv;        /* ended by NULL; the first is a path if it contains a '/', else a program in PATH */
	const char *const *environment; /* "NAME=value", ended by NULL: added to ours; NULL: none */
	bool takes_input;               /* it can read our standard input; else it gets an empty one */
	bool shares_output;             /* its output goes to our standard output; we do not read it */
	size_t output_max;              /* it is killed if it writes more */
};

/* How it ended, borrowed for the callback. */
struct process_end {
	int exit_code;       /* -1: a signal killed it */
	int signal;          /* 0: none */
	bool is_too_large;   /* it was killed because it wrote more than output_max */
	const char *output;  /* ends with a NUL; wiped after the callback */
	size_t output_length;
};

/* Called once, from loop_run, when the program has ended and closed its output. It may call process_free. */
typedef void process_done(void *context, const struct process_end *end);

/*
 * Starts the program. ERR_NOT_FOUND: there is no such program, or only one in a relative directory of PATH, which is
 * never run; ERR_FAILED with the system's reason ("permission denied").
 *
 * PATH is read as by Go's os/exec, LookPath.
 */
int process_start(struct loop *loop, const struct process_options *options, process_done *done, void *context,
		  struct process **ret_process, struct err *err) __attribute__((warn_unused_result));

pid_t process_id(const struct process *process); /* -1: it has ended */

/* The path that process_start would run for a name without a '/'; a new string. Errors as there. */
int process_find(const char *name, char **ret_path, struct err *err) __attribute__((warn_unused_result));

/*
 * Ends the program if it still runs: by SIGTERM, and by SIGKILL after PROCESS_GRACE_MS. Blocks until then. process
 * may be NULL.
 */
#define PROCESS_GRACE_MS 200
void process_free(struct process *process);

#endif
