/*
 * cmd/cmd.h - defines a subcommand and its context, and finds and runs subcommands.
 *
 * Each subcommand is a file src/cmd/NAME.c that defines one constant, `const struct command cmd_NAME`, and has an entry
 * in the table in src/cmd/cli/commands.c. The help, the overview, the man page and shell completion are generated from
 * that constant and from the command's entry in src/manual/reference/commands.md. A command only translates its options
 * into a call to the lower layers, and prints the result. Logic that needs unit tests belongs in the lower layers.
 *
 * A command that accesses a cluster calls connect_open (cmd/common/connect.h), which applies the global options such as
 * -n and --name. connect_server also returns a server that responds. A command that changes a cluster uses
 * cmd/common/change.h.
 *
 * Results go to context->output (standard output). Progress and warnings go to context->messages (standard error).
 * Commands return errors, and only main prints them.
 */
#ifndef CMD_CMD_H
#define CMD_CMD_H

#include <stddef.h>
#include <stdio.h>

#include "cmd/cli/environment.h"
#include "cmd/cli/global_options.h"
#include "util/err.h"
#include "util/json.h"
#include "util/option.h"
#include "util/term.h"

/* Selects how the shell completes an operand or an option's value (see cmd/cli/complete.h). */
enum complete {
	COMPLETE_NOTHING,
	COMPLETE_FILE,
	COMPLETE_DIRECTORY,
	COMPLETE_CONTEXT, /* This and the next two kinds come from the kubeconfig. */
	COMPLETE_CLUSTER,
	COMPLETE_USER,
	COMPLETE_NAMESPACE,     /* The namespaces in the Kubernetes cluster. */
	COMPLETE_STORAGE_CLASS, /* The StorageClasses in the Kubernetes cluster. */
	COMPLETE_SET,           /* StatefulSets in the namespace that run Consul servers */
	COMPLETE_SERVER,        /* The pods of the Consul servers. */
	COMPLETE_REMAINS,       /* Deleted servers that `reap --prune` can still clean up. */
	COMPLETE_WORKLOAD,      /* [NAMESPACE/]KIND/NAME, in any namespace */
	COMPLETE_SIZE,          /* A recommended number of servers. */
	COMPLETE_TOPIC, /* A topic of `explain`. */
	COMPLETE_COMMAND,
};

/*
 * Lists the exit codes for results that are not errors. The exit codes for errors come from err_exit_code: 1 for a
 * general error, 4 for a refusal by a safety rule, 124 for a timeout, and 130 for an interruption.
 */
enum cmd_exit {
	CMD_EXIT_FINE = 0,
	CMD_EXIT_CRITICAL = 2,
	CMD_EXIT_DEGRADED = 3,
	CMD_EXIT_DIFFERS = 1, /* `diff` found differences, as in `kubectl diff`. */
	CMD_EXIT_DIFF_FAILED = 2,
};

/*
 * Holds everything that a command needs in order to run. All pointers are borrowed, and remain valid until the command
 * returns.
 */
struct cmd_context {
	const struct program *program;
	const struct command *command;
	/* The full command, such as "kubectl consul health", for messages and the Kubectl-Command header. */
	const char *title;
	const struct global_options *global; /* The parsed global options. */
	const void *options;                 /* The command's own parsed options (command->options_size bytes). */
	const struct option_words *words;    /* The operands, and which options the user passed. */
	const struct cmd_environment *environment;
	struct connection *connection;       /* The connection state, used by cmd/common/connect.h. */
	FILE *output;
	FILE *messages;
	int input_fd;                        /* Standard input, from which confirmations are read. */
	struct term output_term;
	struct term messages_term;
	int interrupt_fd;                    /* Becomes readable after Ctrl-C or SIGTERM; see loop_set_interrupt. */
};

enum cmd_format { CMD_BRIEF, CMD_WIDE, CMD_JSON };
extern const char *const cmd_wide_choices[], *const cmd_wide_or_json_choices[];

/* Defines -o for a command whose only additional format is "wide". The member is an enum cmd_format. */
#define CMD_OPTION_WIDE(type_, member_, help_)                                                                         \
	OPTION(type_, member_, OPTION_CHOICE, "output", .letter = 'o', .choices = cmd_wide_choices,                    \
	       .first_choice = CMD_WIDE, .wrong_choice = CMD_WRONG_OUTPUT("wide"), .help = (help_))

/* Defines -o for a command that also has the format "json". */
#define CMD_OPTION_WIDE_OR_JSON(type_, member_, help_)                                                      \
	OPTION(type_, member_, OPTION_CHOICE, "output", .letter = 'o', .choices = cmd_wide_or_json_choices, \
	       .default_text = "", .value_name = "json|wide", .wrong_choice = CMD_WRONG_OUTPUT("json,wide"), .help = (help_))

/* Defines an option whose value is the path of a file. */
#define CMD_OPTION_FILE(type_, member_, name_, help_) \
	OPTION(type_, member_, OPTION_STRING, name_, .value_name = "FILE", .complete = COMPLETE_FILE, .help = (help_))

/* Describes a section of a command's help. */
struct option_group {
	const char *heading; /* NULL marks the end of a table. */
	const char *names;   /* Space-separated names of options. Options that the command does not have are skipped. */
};

/* Use this macro for the groups of a command that only lists its common options before the others. */
#define CMD_COMMON_OPTIONS(names_) ((const struct option_group[]){ { "Common options", (names_) }, { 0 } })

struct command {
	const char *name;     /* For example "health", or "snapshot save" in the group "snapshot". */
	const char *alias;    /* Another name for the command, hidden from help and completion, or NULL. */
	bool is_group;        /* True for a group such as `snapshot`. Without a subcommand, `run` prints the help. */
	const char *group;    /* The heading under which the overview lists the command, or NULL to leave it unlisted. */
	const char *summary;  /* A one-line description without a final period. */
	const char *also;     /* Space-separated synonyms, or NULL. A user who types one gets this command as a suggestion. */
	bool is_disruptive;   /* The command stops servers or removes something, so a vaguely similar word does not suggest it. */
	bool is_diagnostic;   /* The command reports what is broken, so it repeats a failed request only briefly. */
	/*
	 * Returns whether these options change the cluster, or would without --dry-run. Such a run refuses a cluster in an
	 * unknown format. NULL if the command only reads.
	 */
	bool (*changes)(const struct cmd_context *context);
	const char *operands; /* The operands in the usage line, such as "CODE...", or NULL if there are none. */
	/* With too few or too many operands, a usage error is reported instead of calling `run`. */
	size_t operands_min;
	size_t operands_max;
	bool passes_operands;                 /* If true, all words after the first operand are passed to another program. */
	enum complete operand;                /* How the shell completes the operands. */
	const char *const *operand_choices;   /* The NULL-terminated list of valid operands, or NULL. */
	const char *later_operand_hint;       /* If set, only the first operand is completed, and later ones get this hint. */
	const struct option *options; /* The command's option table, or NULL if it has no options. */
	size_t options_size;          /* The size of the zero-initialized struct that the option table fills. */
	/* The sections of the help, with the common options first, or NULL. Options in no group are listed last. */
	const struct option_group *option_groups;
	int failure_code;             /* If not 0, the exit code for errors that would otherwise exit with 1. */

	/*
	 * Runs the command. Returns -1 and sets err on failure. Otherwise returns 0, and *ret_exit_code, which is 0 on
	 * entry, becomes the exit code of the process.
	 *
	 * main checks once, at the end, whether writing the output succeeded. A long-running command must stop when
	 * ferror(context->output) shows that the reader has closed the pipe.
	 */
	int (*run)(const struct cmd_context *context, int *ret_exit_code, struct err *err);

	/*
	 * Reports an error in an output format that has its own way of showing failures, such as nagios. `words` holds
	 * the arguments without the command's name, and may be invalid. If the arguments request such a format, the
	 * function prints the error and returns 0. Otherwise, it returns -1 and leaves err unchanged. If this pointer
	 * is NULL, main prints the error.
	 */
	int (*fail)(const struct cmd_context *context, char *const *words, int *ret_exit_code, struct err *err);
};

/* Returns true. This is `changes` for a command that always changes the cluster. */
bool cmd_always(const struct cmd_context *context);

/* Holds the long help text of a command. */
struct command_help {
	const char *name;        /* The command's name. NULL marks the end of a table. */
	const char *description; /* Paragraphs of text, or NULL to use the summary. */
	const char *examples;    /* Examples separated by empty lines, each with a "# comment" line and a command, or NULL. */
};

struct program {
	const char *name;                     /* The name as the user typed it, such as "kubectl consul". */
	const char *path;                     /* argv[0], or NULL if it is unknown. */
	const char *description;              /* The first lines of the overview. */
	const struct command *const *commands; /* A NULL-terminated list, in the order of the overview. */
	const struct command_help *help_texts; /* The table of long help texts, or NULL. */
};

/*
 * cmd_commands lists all commands in the order of the overview, and is NULL-terminated. cmd_description is the text at
 * the top of the overview.
 */
extern const struct command *const cmd_commands[];
extern const char cmd_description[];

/* This table is generated from src/manual/reference/commands.md. */
extern const struct command_help cmd_help_texts[];

/* This table defines --help, which every command accepts. */
extern const struct option cmd_help_option_table[];

/*
 * Finds the command in `words`, parses its options, and runs it. `words` is the NULL-terminated argv without the
 * program name. The caller sets the program, environment, output, messages, input_fd, both terminals and interrupt_fd
 * in `context`, and this function sets the other members. Prints help if no command is specified, or for --help. The
 * return value is the same as for command->run.
 */
int cmd_dispatch(struct cmd_context *context, char *const *words, int *ret_exit_code, struct err *err)
	__attribute__((warn_unused_result));

/* Serves as the `run` function of every command group. */
int cmd_run_group(const struct cmd_context *context, int *ret_exit_code, struct err *err);

/* Returns the command with this name or alias, or NULL. */
const struct command *cmd_find(const struct program *program, const char *name);

/*
 * Returns the subcommand of `group` that is named `word`, or NULL. If `group` is NULL, searches the top-level commands.
 */
const struct command *cmd_find_in(const struct program *program, const struct command *group, const char *word);

/*
 * Returns the last word of the command's name, such as "save" for "snapshot save", or NULL if the command does not
 * belong to `group`. A NULL group stands for the top level. The result is borrowed.
 */
const char *cmd_word_in(const struct command *group, const struct command *command);

/*
 * Returns "kubectl consul" if the path ends in kubectl-consul, and otherwise the last component of the path. The caller
 * frees the result.
 */
char *cmd_program_name(const char *argv0) __attribute__((warn_unused_result));

/* Returns the command's long help. All members are NULL if the command has no long help. */
struct command_help cmd_find_help(const struct program *program, const struct command *command);

/* Returns the deadline for work that starts now: after --timeout if it is set, and otherwise after default_ms. */
int64_t cmd_deadline_ms(const struct cmd_context *context, int64_t default_ms);

/* Prints the overview, or one command's help. */
void cmd_print_overview(const struct cmd_context *context);
void cmd_print_help(const struct cmd_context *context, const struct command *command);

/* Returns the version line for `version`, --version and `report` as a new string. */
char *cmd_version_line(const struct program *program) __attribute__((warn_unused_result));
void cmd_print_version(const struct cmd_context *context);

/*
 * Formats an error for the user: the result of err_text, followed by "hint: ...". For usage errors, the hint has no
 * "hint:" prefix, as in kubectl. Control characters are escaped. On a terminal, lines are wrapped with
 * term_add_wrapped.
 */
void cmd_error_text(const struct err *err, const struct term *term, struct buf *out);

/* Appends a line to `out`, wrapped as in cmd_error_text. Continuation lines start with `indent`. */
void cmd_add_line(struct buf *out, const struct term *term, const char *text, const char *indent);
void cmd_add_linef(struct buf *out, const struct term *term, const char *indent, const char *format, ...)
	__attribute__((format(printf, 4, 5)));

/* Prints a line to context->messages. On a terminal, the line is wrapped as in cmd_error_text. */
void cmd_notify(const struct cmd_context *context, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Works like cmd_notify, but prints on context->output. */
void cmd_print(const struct cmd_context *context, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Prints `json` on context->output in the format of `kubectl -o json`, and frees it. */
void cmd_print_json(const struct cmd_context *context, cJSON *json);

/* Returns a copy of the context. If is_diverted is true, the copy's output goes to standard error. */
struct cmd_context cmd_divert_output(const struct cmd_context *context, bool is_diverted);

/* Prints a label that is padded to 8 columns, followed by a value on context->output. Only the value is wrapped. */
void cmd_print_field(const struct cmd_context *context, const char *label, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/* If err is an interruption, prints a newline after the ^C that the terminal has echoed. */
void cmd_end_line(const struct cmd_context *context, const struct err *err);

/*
 * Adds the candidates that are most similar to `word` to `list`. Adds nothing if no candidate is similar. `candidates`
 * is NULL-terminated.
 */
void cmd_suggest(const char *word, const char *const *candidates, struct strv *list);

/*
 * Sets an ERR_USAGE error with `message`. If there are suggestions, appends them after "Did you mean this?". Returns
 * -1.
 */
int cmd_unknown(struct err *err, const char *message, const struct strv *suggestions);

/* Adds a hint to `err` if options in `sets` are similar to `name`, which has no dashes. */
void cmd_suggest_option(const char *name, const struct option_set *sets, size_t set_count, struct err *err);

/* Calls cmd_unknown for a word that is not a subcommand of `group`, or not a top-level command if `group` is NULL. */
int cmd_unknown_command(const struct program *program, const struct command *group, const char *word, struct err *err);

/* Lists the values of --dry-run. */
enum cmd_dry_run { CMD_DRY_RUN_NONE, CMD_DRY_RUN_CLIENT, CMD_DRY_RUN_SERVER };
extern const char *const cmd_dry_run_choices[]; /* "none", "client", "server" */

/* Defines an option that several commands share. member_ is the enum member in the command's options struct. */
#define CMD_OPTION_DRY_RUN(type_, member_)                                                                             \
	OPTION(type_, member_, OPTION_CHOICE, "dry-run", .choices = cmd_dry_run_choices,                               \
	       .default_text = "none", .bare_text = "client",                                                          \
	       .wrong_choice = "Invalid dry-run value ($). Must be \"none\", \"server\", or \"client\".",              \
	       .help = "Must be \"none\", \"server\", or \"client\". With client (or no value), only show what "       \
	               "would change. With server, the API server also validates the changes without saving them.")

#define CMD_WRONG_OUTPUT(formats_)                                                                                     \
	"unable to match a printer suitable for the output format \"$\", allowed formats are: " formats_

#endif
