/* `kubectl consul diff`: what `deploy` would change. The core is deploy's: cmd/deploy.h. */
#include "cmd/deploy.h"
#include "consul/manifest/manifest.h"

#define DIFF_OPTION(...) OPTION(struct deploy_options, __VA_ARGS__)

static const struct option diff_option_table[] = {
	DIFF_OPTION(values_path, OPTION_STRING, "values", .value_name = "FILE", .complete = COMPLETE_FILE,
	            .help = "Values file (YAML or JSON) that describes the cluster, or - for standard input."),
	DIFF_OPTION(replicas, OPTION_INT, "replicas", .min = 1, .max = MANIFEST_REPLICAS_MAX, .value_name = "N",
	            .complete = COMPLETE_SIZE, .help = "Number of servers. Overrides the values file."),
	DIFF_OPTION(image, OPTION_STRING, "image", .value_name = "IMAGE",
	            .help = "Container image of the servers. Overrides the values file."),
	DIFF_OPTION(via_versions, OPTION_FLAG, "via-versions",
	            .help =
	                "Show an upgrade through intermediate versions, as `upgrade --via-versions` would perform it."),
	DIFF_OPTION(force_conflicts, OPTION_FLAG, "force-conflicts",
	            .help = "Show what `deploy --force-conflicts` would overwrite."),
	DIFF_OPTION(skip_preflight, OPTION_FLAG, "skip-preflight", .help = "Skip the preflight checks."),
	{ 0 },
};

static int run_diff(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	struct deploy_options options;
	int status = deploy_options_read(context, &options, err);

	options.mode = DEPLOY_DIFF;
	options.is_diff = true;
	if (status == 0)
		status = deploy_run(context, &options, context->global->name, ret_exit_code, err);
	values_file_release(&options.file);
	return status;
}

const struct command cmd_diff = {
	.name = "diff",
	.group = "Cluster Management Commands",
	.summary = "Show what deploy would change",
	.also = "plan drift",
	.options = diff_option_table,
	.options_size = sizeof(struct deploy_options),
	.failure_code = CMD_EXIT_DIFF_FAILED,
	.run = run_diff,
};
