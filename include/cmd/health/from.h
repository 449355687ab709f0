/* cmd/health/from.h - `health --from`: checks whether one application can use Consul. */
#ifndef CMD_HEALTH_FROM_H
#define CMD_HEALTH_FROM_H

#include "cmd/cmd.h"
#include "cmd/health/output.h"

/*
 * Checks whether `workload`, which is the value of --from, can use Consul, and prints the report. The exit code is
 * CMD_EXIT_DEGRADED if a step of the check has failed, and CMD_EXIT_CRITICAL if the result is unknown. Fails with
 * ERR_USAGE for options that cannot be used with --from.
 */
int health_from(const struct cmd_context *context, const char *workload, const struct health_output *output,
		int *ret_exit_code, struct err *err) __attribute__((warn_unused_result));

#endif
