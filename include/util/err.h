/*
 * util/err.h - the error of a function that can fail.
 *
 * Such a function has the last parameter `struct err *err`, and returns 0 or -1. Where the error occurs, err_set fills
 * it; callers add the name of the object (err_wrap); main prints it. Most functions here return -1, so that you can
 * write `return err_set(err, …);`.
 *
 * Arguments may be any text from outside: control characters are made visible (str_visible), except in hints, which may
 * have several lines.
 *
 * A successful call does not change err. err must not be NULL, and must be empty when it is set (asserted): to continue
 * after an error, release it or move it first.
 */
#ifndef UTIL_ERR_H
#define UTIL_ERR_H

#include <stdbool.h>

/* The kinds that callers distinguish. err_exit_code derives the exit code from them. */
enum err_kind {
	ERR_NONE,
	ERR_FAILED,       /* all others */
	ERR_USAGE,        /* the command line is wrong */
	ERR_CONFIG,       /* the kubeconfig, credentials or another file of the user is invalid */
	ERR_UNREACHABLE,  /* no connection: refused, DNS, TLS, proxy */
	ERR_UNAUTHORIZED, /* 401 */
	ERR_FORBIDDEN,    /* 403 */
	ERR_NOT_FOUND,    /* 404 */
	ERR_CONFLICT,     /* 409: it was changed in the meantime, exists already, or has another field manager */
	ERR_INVALID,      /* 422, or an answer or file with invalid content */
	ERR_UNAVAILABLE,  /* 429, 5xx: the server is not able to answer now */
	ERR_PROTOCOL,     /* the peer does not follow the protocol */
	ERR_TOO_LARGE,    /* a limit was exceeded */
	ERR_TIMEOUT,      /* a deadline passed */
	ERR_REFUSED,      /* a safety rule forbids it */
	ERR_INTERRUPTED,  /* the user pressed Ctrl-C */
};

/* What callers need to know beyond the kind. They never search the message for this program's own words. */
enum err_cause {
	ERR_CAUSE_OTHER,
	ERR_CAUSE_NO_KUBECONFIG,
	ERR_CAUSE_PROXY,             /* a proxy has answered in place of the API server; the detail says what */
	ERR_CAUSE_UPGRADE_CLOSED,    /* the connection was closed in place of an answer to a WebSocket upgrade */
	ERR_CAUSE_PORT_CLOSED,       /* nothing listens on the pod's port; the detail is its number */
	ERR_CAUSE_NOT_STARTED,       /* the time for an exec ended before its command was started */
	ERR_CAUSE_NO_CLI,            /* the container has no consul command */
	ERR_CAUSE_UNKNOWN_CONTAINER, /* it is not known which container runs Consul */
	ERR_CAUSE_ACL,               /* Consul's HTTP API has answered 403, or has hidden what was asked for */
	ERR_CAUSE_TOO_MANY,          /* it has answered 429 */
	ERR_CAUSE_AGENT_FAILED,      /* an agent has failed at an operation, or at its start */
	ERR_CAUSE_OPTION,            /* an option's value cannot be used; the detail is the option's name without dashes */
	ERR_CAUSE_NO_SUCH_OBJECT,    /* the API server's NotFound names an object; the detail is "pods/NAME" */
	ERR_CAUSE_REVERTED,          /* another tool has changed what this run had set in the StatefulSet */
};

struct err {
	enum err_kind kind;
	char *label;   /* the text before the first colon; NULL: "error"; "": none, and no colon */
	char *message; /* one line, without a trailing newline */
	char *hint;    /* what the user can do, or NULL */
	enum err_cause cause;
	char *detail;      /* of the cause, or NULL */
	struct err *parts; /* the two errors that err_join has made this one of, or NULL */
};

#define ERR_INIT { 0 }

#define _cleanup_err_ __attribute__((cleanup(err_release)))

/* Fills an empty err. Returns -1. */
int err_set(struct err *err, enum err_kind kind, const char *format, ...)
	__attribute__((nonnull, format(printf, 3, 4)));

/* Adds "FORMAT: " before the message. Returns -1. */
int err_wrap(struct err *err, const char *format, ...) __attribute__((nonnull, format(printf, 2, 3)));

/* Sets the hint, unless there is one already. Returns -1. */
int err_hint(struct err *err, const char *format, ...) __attribute__((nonnull, format(printf, 2, 3)));

/* Adds the line "LABEL: TEXT" to the hint, unless the hint has the text. Returns -1. */
int err_add_hint(struct err *err, const char *label, const char *text) __attribute__((nonnull));

/* Sets the label, e.g. "Error from server (NotFound)". Returns -1. */
int err_label(struct err *err, const char *format, ...) __attribute__((nonnull, format(printf, 2, 3)));

/* Sets the cause; detail may be NULL. Returns -1. */
int err_set_cause(struct err *err, enum err_cause cause, const char *detail);

/* err or the first of its parts that has this cause; NULL: none has. */
const struct err *err_with_cause(const struct err *err, enum err_cause cause) __attribute__((nonnull));

/* Gives err this message, and copies of two errors as its parts. err may be one of them. Returns -1. */
int err_join(struct err *err, const struct err *first, const struct err *second, const char *message)
	__attribute__((nonnull));

/* Moves from to the empty err to. Returns -1 if from is an error, else 0. */
int err_move(struct err *to, struct err *from) __attribute__((nonnull));

/* Copies from to the empty err to. */
void err_copy(struct err *to, const struct err *from) __attribute__((nonnull));

/* Tells the static analyser, which reads one file at a time, what they return. */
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
 * Whether the request may have been carried out: there was no answer, or none in time, or an unreadable one. It may
 * be tried again.
 */
bool err_is_transient(const struct err *err) __attribute__((nonnull));

/* 0: no error, 4: refused, 124: timeout, 130: interrupted, 1: all others. */
int err_exit_code(const struct err *err) __attribute__((nonnull));

/* "LABEL: MESSAGE", or only the message if the label is ""; a new string. */
char *err_text(const struct err *err) __attribute__((nonnull, warn_unused_result));

/* The text of an errno as Go has it: "permission denied"; a new string. */
char *err_reason(int number) __attribute__((warn_unused_result));

/* Empties err, which may be empty already. */
void err_release(struct err *err) __attribute__((nonnull));

#endif
