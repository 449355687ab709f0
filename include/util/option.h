/*
 * util/option.h - command line options, with one table for parsing and help. Pure.
 *
 * Each row describes an option and the struct member that gets its value. The last row is { 0 }:
 *
 *     static const struct option health_option_table[] = {
 *         OPTION(struct health_options, watch, OPTION_FLAG, "watch", .letter = 'w',
 *                .help = "Show the health again whenever it changes."),
 *         OPTION(struct health_options, output, OPTION_CHOICE, "output", .choices = output_choices, .help = "…"),
 *         { 0 },
 *     };
 *
 * The syntax and the errors are kubectl's (github.com/spf13/pflag): --flag=value, --flag value, -nvalue, -n value,
 * -n=value, bundled letters (-wn value), "--" ends the options, options and operands in any order. An option that does
 * not need a value (a flag, or one with bare_text) can have one only after "=". If an option other than an
 * OPTION_LIST is repeated, its last value is used.
 */
#ifndef UTIL_OPTION_H
#define UTIL_OPTION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "util/buf.h"
#include "util/err.h"
#include "util/str.h"

/* The member of a flag whose omission differs from false. */
enum tristate { TRISTATE_UNSET, TRISTATE_YES, TRISTATE_NO };

static inline enum tristate tristate_of(bool value)
{
	return value ? TRISTATE_YES : TRISTATE_NO;
}

/* The kinds, and the types of the members. */
enum option_kind {
	OPTION_FLAG,     /* bool or enum tristate: --flag, --flag=true, --flag=false */
	OPTION_STRING,   /* const char *, borrowed from argv; NULL: not given, and no default */
	OPTION_INT,      /* int64_t, from min to max */
	OPTION_DURATION, /* int64_t, milliseconds, as clock_parse_timeout reads them */
	OPTION_CHOICE,   /* an enum (or int): first_choice plus the index into choices */
	OPTION_LIST,     /* struct strv: each use adds one value */
};

struct option {
	const char *name; /* without the dashes; NULL ends the table */
	char letter;      /* 0: none */
	enum option_kind kind;
	size_t offset;             /* OPTION_AT fills both */
	size_t size;               /* of the member, to check the kind */
	const char *value_name;    /* "FILE", "NAME": for the man page and completion; NULL: that of the kind */
	const char *default_text;  /* NULL: the member is not changed */
	const char *bare_text;     /* the value of --name without one; NULL: a value is required (flags: "true") */
	const char *const *choices; /* of OPTION_CHOICE, ended by NULL; of OPTION_STRING: suggestions, or NULL */
	int first_choice;          /* of OPTION_CHOICE: 1 if 0 means that the option was omitted */
	const char *wrong_choice;  /* error for another value, which replaces '$'; NULL: a general one */
	int64_t min, max;          /* of OPTION_INT; both 0: no limits */
	int complete;              /* for completion: what a value is, in the enum of the table's owner; 0: unknown */
	bool hidden;               /* not in help and completion; it needs no text */
	const char *heading;       /* in help, above this row and those after it; NULL: no other one */
	const char *key;           /* the same setting in a file; NULL: there is none */
	const char *help;          /* one paragraph */
};

/* In a row: the member that gets the value. */
#define OPTION_AT(type_, member_) .offset = offsetof(type_, member_), .size = sizeof(((type_ *)0)->member_)

/* A row: OPTION(struct x, member, OPTION_STRING, "name", .help = "…") */
#define OPTION(type_, member_, kind_, name_, ...)                                                                      \
	{ .name = (name_), .kind = (kind_), OPTION_AT(type_, member_), __VA_ARGS__ }

/* A table, and the struct that gets the values. */
struct option_set {
	const struct option *options;
	void *target;
};

/* The rest of the command line. */
struct option_words {
	struct strv operands; /* in order */
	struct strv given;    /* names of the options */
	struct strv repeated; /* names of the options whose value was replaced by a later one */
};

#define OPTION_WORDS_INIT { 0 }

/*
 * Sets the defaults in all targets, then parses words (argv without the program, ended by NULL). If two sets have the
 * same option, the first counts. ERR_USAGE with kubectl's message; the targets are then partly filled, and must be
 * released as usual. A table with an invalid default is a programming error (asserted).
 */
int option_parse(const struct option_set *sets, size_t set_count, char *const *words, struct option_words *ret_words,
		 struct err *err) __attribute__((warn_unused_result));

/* Stores the value in the option's member of target. value is borrowed. */
int option_store(const struct option *option, void *target, const char *value, struct err *err);

/* As if the option had been on the command line. value is borrowed. */
int option_give(const struct option *option, void *target, const char *value, struct option_words *words, struct err *err)
	__attribute__((warn_unused_result));

/* Index of the first operand; -1: none. Unknown options are expected to have no value. */
int option_first_operand(const struct option_set *sets, size_t set_count, char *const *words);

/* The option in word ("--name", "-wn") that needs the next argument as its value; NULL: none. */
const struct option *option_wants_next(const struct option_set *sets, size_t set_count, const char *word);

/* Whether --name was on the command line. */
bool option_was_given(const struct option_words *words, const char *name);

void option_words_release(struct option_words *words);

/* Releases the lists in the targets. */
void option_sets_release(const struct option_set *sets, size_t set_count);

/* The row with this name, or if name is NULL with this letter; NULL: none. */
const struct option *option_find(const struct option *options, const char *name, char letter);

/* Whether it does not need a value. */
bool option_is_bare(const struct option *option);

/* The value's name in --help: "FILE", "client|server|none", "DURATION"; a new string. NULL for flags. */
char *option_value_text(const struct option *option) __attribute__((warn_unused_result));

/*
 * Adds the help for the table in kubectl's format, with an empty line between options:
 *
 *     -n, --namespace='':
 * 	If present, the namespace scope for this CLI request
 *
 * Help is wrapped at width columns (0: not wrapped).
 */
void option_help(const struct option *options, size_t width, struct buf *out);

#endif
