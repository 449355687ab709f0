/*
 * util/err.h - defines the error that a function reports when it fails.
 *
 * A function that can fail takes `struct err *err` as its last parameter, and returns 0 or -1. The code that detects
 * the error calls err_set. Its callers add context, such as the object's name, with err_wrap, and main prints the
 * result. Most functions in this module return -1, so that you can write `return err_set(err, …);`.
 *
 * Format arguments may contain untrusted text, because control characters are escaped (str_visible). Hints are the
 * exception, because they may have several lines.
 *
 * A successful call does not modify err. err must not be NULL, and must be empty when it is set (this is asserted). To
 * continue after an error, first release or move the error.
 */
#ifndef UTIL_ERR_H
#define UTIL_ERR_H

#include <stdbool.h>

/* These are the kinds of error that callers distinguish. err_exit_code derives the exit code from the kind. */
enum err_kind {
	ERR_NONE,
	ERR_FAILED,       /* Any other failure. */
	ERR_USAGE,        /* The command line is invalid. */
	ERR_CONFIG,       /* The kubeconfig, the credentials or another user-supplied file is invalid. */
	ERR_UNREACHABLE,  /* The connection was refused, or failed because of DNS, TLS or a proxy. */
	ERR_UNAUTHORIZED, /* 401 */
	ERR_FORBIDDEN,    /* 403 */
	ERR_NOT_FOUND,    /* 404 */
	ERR_CONFLICT,     /* 409: the object was modified, already exists, or has another field manager. */
	ERR_INVALID,      /* 422, or a response or file with invalid content. */
	ERR_UNAVAILABLE,  /* 429 or 5xx: the server is temporarily unable to handle the request. */
	ERR_PROTOCOL,     /* The peer violated the protocol. */
	ERR_TOO_LARGE,    /* A size or count limit was exceeded. */
	ERR_TIMEOUT,      /* A deadline has passed. */
	ERR_REFUSED,      /* A safety rule forbids the operation. */
	ERR_INTERRUPTED,  /* The plugin received SIGINT (Ctrl-C), SIGTERM or SIGHUP. */
};

/*
 * A cause identifies an error more precisely than its kind does. Callers can test the cause to recognize a specific
 * failure, and never have to search the text of the plugin's own messages.
 */
enum err_cause {
	ERR_CAUSE_OTHER,
	ERR_CAUSE_NO_KUBECONFIG,
	ERR_CAUSE_PROXY,             /* A proxy responded instead of the API server. `detail` describes the response. */
	ERR_CAUSE_UPGRADE_CLOSED,    /* The connection was closed without a response to a WebSocket upgrade. */
	ERR_CAUSE_PORT_CLOSED,       /* Nothing is listening on the pod's port. `detail` is the port number. */
	ERR_CAUSE_NOT_STARTED,       /* An exec timed out before its command was started. */
	ERR_CAUSE_NO_CLI,            /* The container has no `consul` executable. */
	ERR_CAUSE_UNKNOWN_CONTAINER, /* The container that runs Consul could not be identified. */
	ERR_CAUSE_ACL,               /* Consul's HTTP API responded with 403, or hid the requested data. */
	ERR_CAUSE_TOO_MANY,          /* Consul's HTTP API responded with 429. */
	ERR_CAUSE_AGENT_FAILED,      /* A Consul agent failed to perform an operation, or failed to start. */
	ERR_CAUSE_OPTION,            /* An option has an unusable value. `detail` is the option name without dashes. */
	ERR_CAUSE_NO_SUCH_OBJECT,    /* The API server reported NotFound for an object. `detail` is like "pods/NAME". */
	ERR_CAUSE_REVERTED,          /* Another user or tool overwrote the plugin's change to the StatefulSet. */
};

struct err {
	enum err_kind kind;
	char *label;   /* The prefix before the colon. NULL means "error", and "" means no prefix or colon. */
	char *message; /* A single line, without a trailing newline. */
	char *hint;    /* Advice for the user, or NULL. */
	enum err_cause cause;
	char *detail;      /* Additional information about the cause, or NULL. */
	struct err *parts; /* The two errors that err_join combined into this error, or NULL. */
};

#define ERR_INIT { 0 }

#define _cleanup_err_ __attribute__((cleanup(err_release)))

/* Sets the kind and message of an empty error. Returns -1. */
int err_set(struct err *err, enum err_kind kind, const char *format, ...)
	__attribute__((nonnull, format(printf, 3, 4)));

/* Adds "FORMAT: " before the message. Returns -1. */
int err_wrap(struct err *err, const char *format, ...) __attribute__((nonnull, format(printf, 2, 3)));

/* Sets the hint, unless the error already has a hint. Returns -1. */
int err_hint(struct err *err, const char *format, ...) __attribute__((nonnull, format(printf, 2, 3)));

/* Appends the line "LABEL: TEXT" to the hint, unless the hint already contains the text. Returns -1. */
int err_add_hint(struct err *err, const char *label, const char *text) __attribute__((nonnull));

/* Sets the label, e.g. "Error from server (NotFound)". Returns -1. */
int err_label(struct err *err, const char *format, ...) __attribute__((nonnull, format(printf, 2, 3)));

/* Sets the cause; detail may be NULL. Returns -1. */
int err_set_cause(struct err *err, enum err_cause cause, const char *detail);

/*
 * Returns the error that has this cause, or NULL if there is none. If err_join combined two errors into err, those two
 * are searched first, and err itself is checked last.
 */
const struct err *err_with_cause(const struct err *err, enum err_cause cause) __attribute__((nonnull));

/*
 * Combines two errors into err. Replaces the message of err, resets its cause, and stores copies of `first` and
 * `second` in err->parts. `first` or `second` may be err itself. Returns -1.
 */
int err_join(struct err *err, const struct err *first, const struct err *second, const char *message)
	__attribute__((nonnull));

/* Moves the error `from` to `to`, which must be empty. Returns -1 if an error was moved, and 0 if `from` was empty. */
int err_move(struct err *to, struct err *from) __attribute__((nonnull));

/* Releases the error and returns 0 if it is of this kind. Otherwise, keeps the error and returns -1. */
int err_ignore(struct err *err, enum err_kind kind) __attribute__((nonnull, warn_unused_result));

/* Copies the error `from` to `to`, which must be empty. */
void err_copy(struct err *to, const struct err *from) __attribute__((nonnull));

/*
 * The static analyzer reads one file at a time, so it cannot see that err_set and the similar functions always return
 * -1. These definitions make that visible.
 */
#ifdef __clang_analyzer__
void err_change(struct err *err);
static inline int err_failed(struct err *err, ...)
{
	err_change(err);
	return -1;
}
#define err_set(...)   err_failed(__VA_ARGS__)
#define err_wrap(...)  err_failed(__VA_ARGS__)
#define err_hint(...)  err_failed(__VA_ARGS__)
#define err_label(...) err_failed(__VA_ARGS__)
#define err_set_cause(...) err_failed(__VA_ARGS__)
#endif

static inline bool err_is_set(const struct err *err)
{
	return err->kind != ERR_NONE;
}

/*
 * Returns true if the request can be retried, because the server was unreachable or unavailable, or its response was
 * late or unreadable. The failed request may still have been carried out.
 */
bool err_is_transient(const struct err *err) __attribute__((nonnull));

/*
 * Returns the exit code for the error: 0 for no error, 4 for a refusal, 124 for a timeout, 130 for an interrupt, and 1
 * for anything else.
 */
int err_exit_code(const struct err *err) __attribute__((nonnull));

/* Returns "LABEL: MESSAGE" as a new string, or only the message if the label is "". */
char *err_text(const struct err *err) __attribute__((nonnull, warn_unused_result));

/* Returns the text for an errno value as a new string, in Go's lowercase form, such as "permission denied". */
char *err_reason(int number) __attribute__((warn_unused_result));

/* Frees the error's contents and leaves it empty. The error may already be empty. */
void err_release(struct err *err) __attribute__((nonnull));

#endif
