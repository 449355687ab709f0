/*
 * kube/config/printed_command.h - builds commands that the user can copy and paste. Each command targets the same
 * cluster, namespace and StatefulSet as the run that prints it. Sends no requests.
 *
 * Every text that contains such a command is built here from a printf format. Each command in the format contains a
 * placeholder, which expands to options:
 *
 *     "kubectl consul scale 5 {set}"          -n prod --name vault-consul --context paris --via exec
 *     "kubectl logs %s {namespace}"           -n prod --context paris
 *     "kubectl uncordon %s {context}"         --context paris
 *     "kubectl apply -f - {admin}"            --context paris
 *     "helm status m {helm}"                  -n prod --kube-context paris
 *
 * If a placeholder expands to nothing, the space before it is also removed. {admin} is like {context} but omits --as.
 * It is used for commands with which an administrator grants missing permissions to the impersonated user.
 *
 * Placeholders are expanded only in the format. The arguments are inserted unchanged, so the caller must quote them
 * (shell_quote). tests/printed runs every printed command, and fails if a command reaches a different cluster.
 */
#ifndef KUBE_CONFIG_PRINTED_COMMAND_H
#define KUBE_CONFIG_PRINTED_COMMAND_H

#include <stdarg.h>

#include "util/err.h"

/* This is the default StatefulSet name, for which --name is omitted unless command_target.needs_name is set. */
#define PRINTED_DEFAULT_SET "consul"

/*
 * This struct holds the connection options that the user typed, without secrets. Each option is quoted for a shell and
 * preceded by a space.
 */
struct connection_flags {
	const char *program;        /* The text that replaces "kubectl consul", or NULL to keep it. */
	const char *options;        /* kubectl's options, such as " --context paris", or NULL. */
	const char *as_options;     /* The impersonation options, such as " --as alice", or NULL. */
	const char *plugin_options; /* The plugin's own options, such as " --via exec", or NULL. */
	const char *helm_options;   /* The equivalent Helm options, such as " --kube-context paris", or NULL. */
	bool is_beyond_helm;        /* If true, Helm has no equivalent options, so do not print {helm} commands. */
};

/* This struct identifies the target of a printed command. All pointers are borrowed. */
struct command_target {
	const struct connection_flags *connection; /* NULL if there are no connection options. */
	const char *namespace_name;                /* NULL means "default". */
	const char *set_name;                      /* NULL means PRINTED_DEFAULT_SET. */
	/* The servers are not in a StatefulSet. Without --name, a command would prefer any StatefulSet with servers. */
	bool needs_name;
};

/* Expands the placeholders in `format`, and returns the formatted text as a new string. */
char *printed_text(struct command_target target, const char *format, ...)
	__attribute__((format(printf, 2, 3), warn_unused_result));
char *printed_vtext(struct command_target target, const char *format, va_list arguments)
	__attribute__((format(printf, 2, 0), warn_unused_result));

/*
 * Calls printed_vtext from a function whose last parameters are `format, ...`. It works like FORMAT_ARGUMENTS in
 * util/mem.h.
 */
#define PRINTED_ARGUMENTS(target, format)                                                          \
	__extension__({                                                                            \
		va_list arguments_;                                                                \
		va_start(arguments_, format);                                                      \
		char *text_ = printed_vtext(target, format, arguments_);                           \
		va_end(arguments_);                                                                \
		text_;                                                                             \
	})

/*
 * Returns the command "kubectl consul WORDS" as a new string, followed by the options that the placeholder {set}
 * expands to. If `words` contains the separator "--", those options are inserted before the separator. `words` must
 * already be quoted for a shell, as in "scale 5 --force".
 */
char *printed_command(struct command_target target, const char *words) __attribute__((warn_unused_result));

/* Sets a hint like err_hint, but also expands the placeholders in `format`. Returns -1. */
int printed_hint(struct err *err, struct command_target target, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/* Builds a command with printed_command, and adds it to the error with err_add_hint. Returns -1. */
int printed_hint_command(struct err *err, struct command_target target, const char *label, const char *words);

#ifdef __clang_analyzer__ /* See the explanation in util/err.h. */
#define printed_hint(err_, ...)         err_failed(err_, __VA_ARGS__)
#define printed_hint_command(err_, ...) err_failed(err_, __VA_ARGS__)
#endif

#endif
