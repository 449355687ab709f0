/* cmd/common/confirm.h - the confirmation prompt before the first change. */
#ifndef CMD_COMMON_CONFIRM_H
#define CMD_COMMON_CONFIRM_H

#include <stdbool.h>
#include <stdint.h>

#include "cmd/cmd.h"
#include "util/err.h"

/*
 * Returns whether the user can be prompted, which requires that context->input_fd and context->messages are terminals.
 */
bool confirm_is_possible(const struct cmd_context *context);

/*
 * Prints kubectl's confirmation prompt on context->messages, and reads one line. Returns 0 if the answer is "y" or
 * "yes", ignoring case. After any other answer or the end of input, fails with ERR_FAILED and the message "nothing was
 * changed", which is printed without the prefix "error:". Without a terminal, fails with ERR_FAILED and a hint to use
 * --yes. Can also fail with ERR_INTERRUPTED, or with ERR_TIMEOUT at `deadline_ms`.
 */
int confirm(const struct cmd_context *context, int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

#endif
