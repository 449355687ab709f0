/* Implements `kubectl consul scale N`, which changes the number of servers. */
#include <inttypes.h>

#include "cmd/cmd.h"
#include "cmd/common/change.h"
#include "cmd/common/snapshot_first.h"
#include "consul/manifest/manifest.h"
#include "util/mem.h"
#include "util/str.h"

#define TIMEOUT_MS ((int64_t)15 * 60 * 1000)

struct scale_options {
	int64_t replicas;
	bool yes;
	bool force;
	bool skip_preflight;
	const char *snapshot_path;
	bool delete_claims;
	enum change_dry_run dry_run;
};

static const struct option scale_option_table[] = {
	CHANGE_OPTION_YES(struct scale_options, yes),
	CHANGE_OPTION_DRY_RUN(struct scale_options, dry_run),
	CHANGE_OPTION_SNAPSHOT(struct scale_options, snapshot_path),
	OPTION(struct scale_options, delete_claims, OPTION_FLAG, "delete-claims",
	       .help = "Delete the PersistentVolumeClaims (PVCs) of removed servers. When scaling up, delete old PVCs "
	               "that the new servers would otherwise use. By default, PVCs are kept and reused."),
	OPTION(struct scale_options, force, OPTION_FLAG, "force",
	       .help = "Allow an even number of servers, or fewer than 3. Also allow new servers to reuse data older "
	               "than 7 days, which Consul rejects by default. All other safety rules still apply."),
	CHANGE_OPTION_SKIP_PREFLIGHT(struct scale_options, skip_preflight),
	OPTION(struct scale_options, replicas, OPTION_INT, "replicas", .shown_default = OPTION_VARIES, .min = 1,
	       .max = MANIFEST_REPLICAS_MAX, .value_name = "N", .complete = COMPLETE_SIZE,
	       .help = "Number of servers. An alternative to the argument N, as in `kubectl scale`."),
	{ 0 },
};

/* Reads the number of servers from the operand N or from --replicas=N. */
static int read_number(const struct cmd_context *context, int64_t *ret_number, struct err *err)
{
	const struct scale_options *options = context->options;
	const struct strv *operands = &context->words->operands;
	bool has_option = option_was_given(context->words, "replicas");
	int64_t number = options->replicas;

	if (operands->count == 0 && !has_option)
		return err_set(err, ERR_USAGE, "the number of servers is required: %s N", context->title);
	if (operands->count > 0 &&
	    (str_to_int64(operands->items[0], &number) < 0 || number < 1 || number > MANIFEST_REPLICAS_MAX))
		return err_set(err, ERR_USAGE, "invalid number of servers \"%s\": must be a whole number from 1 to %d",
		               operands->items[0], MANIFEST_REPLICAS_MAX);
	if (has_option && number != options->replicas)
		return err_set(err, ERR_USAGE, "%" PRId64 " and --replicas=%" PRId64 " cannot be combined", number,
		               options->replicas);
	*ret_number = number;
	return 0;
}

static int run_scale(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct scale_options *options = context->options;
	_cleanup_free_ char *label = NULL;
	struct change change = {
		.goal = { .kind = GOAL_SCALE,
		          .unchecked = options->skip_preflight,
		          .force = options->force,
		          .delete_claims = options->delete_claims },
		.snapshot_path = options->snapshot_path,
		.yes = options->yes,
		.dry_run = options->dry_run != CHANGE_DRY_RUN_NONE,
		.timeout_ms = global_timeout_ms(context->global, TIMEOUT_MS),
	};

	(void)ret_exit_code;
	if (read_number(context, &change.goal.replicas, err) < 0)
		return -1;
	if (save_check_path(options->snapshot_path, err) < 0)
		return -1;
	label = xasprintf("scale %" PRId64, change.goal.replicas);
	change.label = label;
	return change_run(context, &change, err);
}

const struct command cmd_scale = {
	.name = "scale",
	.group = "Basic Commands",
	.summary = "Change the number of servers without losing the quorum",
	.also = "resize replicas",
	.operands = "N",
	.operands_max = 1,
	.operand = COMPLETE_SIZE,
	.is_disruptive = true,
	.options = scale_option_table,
	.option_groups = CMD_COMMON_OPTIONS("dry-run yes delete-claims"),
	.options_size = sizeof(struct scale_options),
	.changes = cmd_always,
	.run = run_scale,
};
