/* rotate_tokens.h - prints the plan and the result of `kubectl consul rotate tokens`. */
#ifndef CMD_ROTATE_TOKENS_H
#define CMD_ROTATE_TOKENS_H

#include "cmd/cmd.h"
#include "tasks/rotate/tokens.h"

void rotate_tokens_print_plan(const struct cmd_context *context, const struct token_round *round);

/* Prints what a run that has finished or paused has done, and what is left for the user. */
void rotate_tokens_print_result(const struct cmd_context *context, const struct token_round *round,
				const struct access *access);

#endif
