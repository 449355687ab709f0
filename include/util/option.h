/*
 * util/option.h - parses command-line options and generates their help from a single table. Performs no I/O.
 *
 * Each row describes an option and the struct member that receives its value. The last row is { 0 }:
 *
 *     static const struct option health_option_table[] = {
 *         OPTION(struct health_options, watch, OPTION_FLAG, "watch", .letter = 'w',
 *                .help = "Show the health again whenever it changes."),
 *         OPTION(struct health_options, output, OPTION_CHOICE, "output", .choices = output_choices, .help = "…"),
 *         { 0 },
 *     };
 *
 * The syntax and the error messages follow kubectl (github.com/spf13/pflag). The accepted forms are --flag=value,
 * --flag value, -nvalue, -n value, -n=value and combined letters (-wn value). Options and operands may appear in any
 * order, and "--" ends the options. An option that does not require a value (a flag, or an option with bare_text)
 * accepts a value only after "=". If an option other than an OPTION_LIST is repeated, its last value is used.
 */
#ifndef UTIL_OPTION_H
#define UTIL_OPTION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "util/buf.h"
#include "util/err.h"
#include "util/str.h"

/* Use this type for a flag if omitting the flag has a different meaning than setting it to false. */
enum tristate { TRISTATE_UNSET, TRISTATE_YES, TRISTATE_NO };

static inline enum tristate tristate_of(bool value)
{
	return value ? TRISTATE_YES : TRISTATE_NO;
}

/* The comment on each kind of option gives the type of the struct member that receives the value. */
enum option_kind {
	OPTION_FLAG,     /* bool or enum tristate: --flag, --flag=true, --flag=false */
	OPTION_STRING,   /* const char *, borrowed from argv. NULL if omitted without a default. */
	OPTION_INT,      /* int64_t, from min to max */
	OPTION_DURATION, /* int64_t, in milliseconds, parsed by clock_parse_timeout */
	OPTION_CHOICE,   /* an enum or int, set to first_choice plus the index in `choices` */
	OPTION_LIST,     /* struct strv, with one element for each use of the option */
};

struct option {
	const char *name; /* The name without dashes. NULL marks the end of the table. */
	char letter;      /* The short option, or 0. */
	enum option_kind kind;
	size_t offset;             /* The member's offset. OPTION_AT sets offset and size. */
	size_t size;               /* The struct member's size, which must match the type that `kind` requires. */
	const char *value_name;    /* A name such as "FILE" for the man page and the help. NULL uses a default. */
	const char *default_text;  /* The default value. If NULL, the member keeps its value. */
	const char *shown_default; /* A default that the help shows but that is not stored, or OPTION_VARIES. */
	/* The value used if --name has no "=VALUE". If NULL, non-flag options need a value. */
	const char *bare_text;
	/*
	 * `choices` is NULL-terminated. It lists the values of an OPTION_CHOICE, or optional suggestions for an
	 * OPTION_STRING.
	 */
	const char *const *choices;
	int first_choice;          /* The number stored for choices[0]. Use 1 to reserve 0 for "omitted". */
	const char *wrong_choice;  /* The error text for an invalid choice ('$' is the value). NULL uses a default. */
	int64_t min, max;          /* The range of an OPTION_INT. If both are 0, there is no limit. */
	int complete;              /* What the shell completes as the value, such as COMPLETE_FILE, or 0. */
	bool hidden;               /* If true, the option is omitted from help and completion, and needs no help text. */
	const char *key;           /* The option's key in a settings file, such as "keepDaily", or NULL. */
	const char *help;          /* The help text, as one paragraph. */
};

/* Use this macro in a table row to specify the struct member that receives the value. */
#define OPTION_AT(type_, member_) .offset = offsetof(type_, member_), .size = sizeof(((type_ *)0)->member_)

/* Use this value as shown_default if the option has no default, or if its default depends on the cluster. */
#define OPTION_VARIES ""

/* Defines a table row, as in OPTION(struct x, member, OPTION_STRING, "name", .help = "…"). */
#define OPTION(type_, member_, kind_, name_, ...)                                                                      \
	{ .name = (name_), .kind = (kind_), OPTION_AT(type_, member_), __VA_ARGS__ }

/* An option set pairs a table of options with the struct that receives their values. */
struct option_set {
	const struct option *options;
	void *target;
};

/* This struct holds the operands of a command line, and records which options were used. */
struct option_words {
	struct strv operands; /* The operands, in order. */
	struct strv given;    /* The names of the options that were specified. */
	struct strv repeated; /* The names of the options whose value was overridden by a later use. */
	char *unknown;        /* The name of the unknown option at which parsing failed, or NULL. */
};

#define OPTION_WORDS_INIT { 0 }

/*
 * Stores the defaults in all targets, and then parses `words`, which is a NULL-terminated argv without the program
 * name. If two sets define the same option, the first set takes precedence. Fails with ERR_USAGE and kubectl's message.
 * After a failure, the targets are partly filled and must still be released. An invalid default in a table is a
 * programming error, which triggers an assertion.
 */
int option_parse(const struct option_set *sets, size_t set_count, char *const *words, struct option_words *ret_words,
		 struct err *err) __attribute__((warn_unused_result));

/* Parses the value, and stores it in the member of `target` that belongs to the option. `value` is borrowed. */
int option_store(const struct option *option, void *target, const char *value, struct err *err);

/*
 * Stores the value and records the option in `words`, as if the option had been on the command line. `value` is
 * borrowed.
 */
int option_give(const struct option *option, void *target, const char *value, struct option_words *words, struct err *err)
	__attribute__((warn_unused_result));

/* Returns the index of the first operand, or -1. Unknown options are assumed to take no value. */
int option_first_operand(const struct option_set *sets, size_t set_count, char *const *words);

/*
 * Returns the option that takes the next argument as its value, or NULL if the argument `word` has no such option. For
 * example, returns the option -n for "-wn", and NULL for "-nshop".
 */
const struct option *option_wants_next(const struct option_set *sets, size_t set_count, const char *word);

/* Returns true if the option called `name` (without dashes) was specified on the command line. */
bool option_was_given(const struct option_words *words, const char *name);

void option_words_release(struct option_words *words);

/* Frees the OPTION_LIST members of all targets. */
void option_sets_release(const struct option_set *sets, size_t set_count);

/*
 * Returns the row with the given name, or with the given letter if name is NULL. Returns NULL if there is no such row.
 */
const struct option *option_find(const struct option *options, const char *name, char letter);

/* Returns true if the option can be used without a value. */
bool option_is_bare(const struct option *option);

/*
 * Returns the placeholder for the option's value in the man page and in --help as a new string, such as "FILE",
 * "client|server|none" or "DURATION". Returns NULL for a flag.
 */
char *option_value_text(const struct option *option) __attribute__((warn_unused_result));

/*
 * Appends the help for the table in kubectl's format:
 *
 *     -n, --namespace='':
 * 	If present, the namespace scope for this CLI request
 *
 * The help text is wrapped at `width` columns. If width is 0, the text is not wrapped.
 */
void option_help(const struct option *options, size_t width, struct buf *out);

#endif
