/*
 * cmd/common/confirm.h - the question before the first change.
 */
#ifndef CMD_COMMON_CONFIRM_H
#define CMD_COMMON_CONFIRM_H

#include <stdbool.h>
#include <stdint.h>

#include "cmd/cmd.h"
#include "util/err.h"

/* Whether the user can be asked: context->input_fd and context->messages are terminals. */
bool confirm_is_possible(const struct cmd_context *context);

/*
 * Asks on context->messages whether to continue, in kubectl's words, and reads one line. 0: the answer is y or yes, in upper or
 * lower case. Any other answer and the end of input are ERR_FAILED without a label ("nothing was changed"); without a
 * terminal it is ERR_FAILED with a hint to --yes. Also ERR_INTERRUPTED, and ERR_TIMEOUT at deadline_ms.
 */
int confirm(const struct cmd_context *context, int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

#endif
