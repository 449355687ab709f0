/*
 * cmd/common/resume.h - builds the command that resumes a run from the run's parsed command line. This module sends no
 * requests.
 *
 * The options come from the command's own table, so a new option needs no code here. Because the options are printed, a
 * command's own options must refer to a file or a Secret instead of accepting a secret value. Global options, which
 * include --token and --password, are never returned. printed_command (kube/config/printed_command.h) adds the global
 * options that select the cluster.
 */
#ifndef CMD_COMMON_RESUME_H
#define CMD_COMMON_RESUME_H

#include "cmd/cmd.h"

/*
 * Returns the current command's arguments as a new string, for example "scale 5 --force --yes". The string is quoted
 * for a shell, and can be passed to printed_command. It contains the command's name, its operands, and its options in
 * the order of the command line. If an operand begins with a dash, the operands come last, after "--". `omitted` is a
 * NULL-terminated list of option names to omit, or NULL.
 */
char *resume_arguments(const struct cmd_context *context, const char *const *omitted) __attribute__((warn_unused_result));

/* Works like resume_arguments, and appends the options in `added`, which is already quoted for a shell, or is NULL. */
char *resume_arguments_with(const struct cmd_context *context, const char *const *omitted, const char *added)
	__attribute__((warn_unused_result));

/* Works like resume_arguments, but replaces the free text of options with "...", because it could contain a secret. */
char *resume_arguments_for_journal(const struct cmd_context *context) __attribute__((warn_unused_result));

#endif
