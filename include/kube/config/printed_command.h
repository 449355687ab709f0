/*
 * kube/config/printed_command.h - commands for the user to paste. They lead to the cluster, namespace and StatefulSet of
 * the run that prints them. Pure.
 *
 * Every text with such a command is built here, from a printf format with a mark in each command:
 *
 *     "kubectl consul scale 5 {set}"          -n prod --name vault-consul --context paris --via exec
 *     "kubectl logs %s {namespace}"           -n prod --context paris
 *     "kubectl uncordon %s {context}"         --context paris; or nothing, and no space before it
 *     "kubectl apply -f - {admin}"            the same without --as: for an administrator, who grants what that user lacks
 *     "helm status m {helm}"                  -n prod --kube-context paris
 *
 * Only the format has marks: the arguments stay as they are, and the caller quotes them (shell_quote). tests/printed runs every
 * such command, and fails if one reaches another cluster.
 */
#ifndef KUBE_CONFIG_PRINTED_COMMAND_H
#define KUBE_CONFIG_PRINTED_COMMAND_H

#include <stdarg.h>

#include "util/err.h"

/* The StatefulSet that needs no --name. */
#define PRINTED_DEFAULT_SET "consul"

/* What the user typed to reach the cluster, without secrets. Options are quoted for a shell, each after a space. */
struct connection_flags {
	const char *program;        /* in the place of "kubectl consul"; NULL: that */
	const char *options;        /* kubectl's: " --context paris"; NULL: none */
	const char *as_options;     /* those that impersonate: " --as alice"; NULL: none */
	const char *plugin_options; /* " --via exec"; NULL: none */
	const char *helm_options;   /* options in Helm's words: " --kube-context paris"; NULL: none */
	bool is_beyond_helm;        /* Helm has no such options: print no command with {helm} */
};

/* Borrowed. */
struct command_target {
	const struct connection_flags *connection; /* NULL: no options */
	const char *namespace_name;                /* NULL: "default" */
	const char *set_name;                      /* NULL: PRINTED_DEFAULT_SET */
};

/* A new string. */
char *printed_text(struct command_target target, const char *format, ...)
	__attribute__((format(printf, 2, 3), warn_unused_result));
char *printed_vtext(struct command_target target, const char *format, va_list arguments)
	__attribute__((format(printf, 2, 0), warn_unused_result));

/* printed_text in a function whose parameters end with `format, ...`, as FORMAT_ARGUMENTS (util/mem.h). */
#define PRINTED_ARGUMENTS(target, format)                                                          \
	__extension__({                                                                            \
		va_list arguments_;                                                                \
		va_start(arguments_, format);                                                      \
		char *text_ = printed_vtext(target, format, arguments_);                           \
		va_end(arguments_);                                                                \
		text_;                                                                             \
	})

/*
 * Returns "kubectl consul WORDS {set}" as a new string. words are already quoted: "scale 5 --force". If words contain the
 * separator "--", the options for {set} are inserted before the separator.
 */
char *printed_command(struct command_target target, const char *words) __attribute__((warn_unused_result));

/* err_hint with marks. Returns -1. */
int printed_hint(struct err *err, struct command_target target, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/* err_add_hint with printed_command. Returns -1. */
int printed_hint_command(struct err *err, struct command_target target, const char *label, const char *words);

#ifdef __clang_analyzer__ /* as in util/err.h */
#define printed_hint(err_, ...)         err_failed(err_, __VA_ARGS__)
#define printed_hint_command(err_, ...) err_failed(err_, __VA_ARGS__)
#endif

#endif
