/*
 * cmd/cli/complete.h - shell completion. The candidates are derived from the tables of commands and options.
 *
 * kubectl (1.26 and newer) runs `kubectl_complete-consul WORD…` with the words that follow "consul". The last word is
 * the one under the cursor, and can be empty. The output has one candidate per line, as "value<TAB>description". Hints
 * for the user are printed as "_activeHelp_ TEXT", and the last line is ":DIRECTIVE". The output never contains control
 * characters other than these separators, because the shell reads it.
 *
 * Source: kubectl pkg/cmd/plugin/plugin_completion.go; cobra's ShellCompDirective.
 */
#ifndef CMD_CLI_COMPLETE_H
#define CMD_CLI_COMPLETE_H

#include <stddef.h>

#include "cmd/cmd.h"
#include "util/str.h"

/* The directive is the last line of the output. It tells the shell whether to also complete file or directory names. */
enum complete_directive {
	COMPLETE_SHELL_FILES = 0,
	COMPLETE_SHELL_NOTHING = 4,
	COMPLETE_SHELL_DIRECTORIES = 16,
};

/* At most this many candidates are printed. */
#define COMPLETE_CANDIDATES_MAX ((size_t)1000)

/* This struct holds the result of one completion request, and the kind of candidates that must still be looked up. */
struct completion {
	enum complete kind;            /* The kind that complete_lookup.c must look up, or COMPLETE_NOTHING. */
	const struct command *command; /* Borrowed. NULL if no command name precedes the cursor. */
	char *typed;                   /* The part of the candidate that the user has already typed. */
	struct strv before;            /* The words before the cursor, except the command name. */
	struct strv used;              /* The operands already typed, which are not offered again. */
	struct strv values;            /* The candidates. */
	struct strv descriptions;      /* One description for each candidate, or "" if it has none. */
	struct strv hints;
	enum complete_directive directive;
};

#define COMPLETION_INIT { .directive = COMPLETE_SHELL_NOTHING }

/*
 * Fills an initialized completion with the candidates that need no lookup in the kubeconfig or the cluster. `words` is
 * a NULL-terminated array. This function sends no requests.
 */
void complete_words(const struct program *program, char *const *words, struct completion *ret_completion);

/*
 * Adds a candidate if it starts with the typed text, is not already on the command line, and contains only printable
 * characters. `description` may be NULL. Control characters in the description are replaced, so that it stays on one
 * line.
 */
void complete_add(struct completion *completion, const char *value, const char *description);
void complete_hint(struct completion *completion, const char *text);

/* Appends the completion to `out` in the format that kubectl reads. */
void complete_render(const struct completion *completion, struct buf *out);

void completion_release(struct completion *completion);

/*
 * Completion waits at most this long for the API server. The limit cannot stop a blocking call; COMPLETE_GIVE_UP_MS
 * covers that case.
 */
#define COMPLETE_LOOKUP_MS 800

/*
 * complete_main is the entry point when the plugin is invoked under the name COMPLETE_FILE_NAME. `context` is set up as
 * for cmd_dispatch. The function always returns 0, because kubectl discards the output after any other exit code.
 *
 * The process detaches from its terminal, and exits if it runs longer than COMPLETE_GIVE_UP_MS. It also terminates any
 * processes that credential plugins left running.
 */
#define COMPLETE_FILE_NAME  "kubectl_complete-consul"
#define COMPLETE_GIVE_UP_MS 950
int complete_main(struct cmd_context *context, char *const *words);

#endif
