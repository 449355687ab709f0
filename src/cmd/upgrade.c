/*
 * Implements `kubectl consul upgrade`, which changes the Consul version of an existing cluster. It uses the same code
 * as `deploy` (cmd/deploy.h).
 */
#include "cmd/common/connect.h"
#include "cmd/common/live_progress.h"
#include "cmd/common/owner_notes.h"
#include "cmd/deploy.h"
#include "consul/model/image_reference.h"
#include "consul/model/tls/encryption.h"
#include "consul/plan/upgrade_path.h"
#include "tasks/deploy/owners.h"
#include "tasks/deploy/run/upgrade_hints.h"
#include "util/mem.h"

#define UPGRADE(member_, kind_, name_, ...) OPTION(struct deploy_options, member_, kind_, name_, __VA_ARGS__)

static const struct option upgrade_option_table[] = {
	UPGRADE(via_versions, OPTION_FLAG, "via-versions",
	        .help = "Upgrade through intermediate versions if Consul cannot be upgraded to VERSION directly. "
	                "--timeout applies to each rolling upgrade separately."),
	UPGRADE(rollback, OPTION_FLAG, "rollback",
	        .help = "Return to the values from before the last deploy or upgrade. The number of servers, their "
	                "volumes and the snapshot schedule do not change."),
	CMD_OPTION_FILE(
	    struct deploy_options, undo.file, "snapshot",
	    "Save Consul's data to this new file first, instead of beside the scheduled snapshots. The file "
	    "contains all secrets stored in Consul."),
	DEPLOY_OPTION_NO_UNDO,
	UPGRADE(force, OPTION_FLAG, "force",
	        .help = "Proceed even if Consul does not support this upgrade or downgrade."),
	UPGRADE(diff, OPTION_FLAG, "diff", .help = "Only show what would change, and which servers would be replaced."),
	CMD_OPTION_DRY_RUN(struct deploy_options, dry_run),
	UPGRADE(preflight, OPTION_FLAG, "preflight",
	        .help = "Only run the preflight checks. The image is tested in a temporary pod."),
	UPGRADE(skip_preflight, OPTION_FLAG, "skip-preflight", .help = "Skip the preflight checks."),
	UPGRADE(force_conflicts, OPTION_FLAG, "force-conflicts",
	        .help = "Overwrite fields that another tool has set to other values."),
	DEPLOY_OPTION_PAUSE,
	UPGRADE(yes, OPTION_FLAG, "yes", .letter = 'y',
	        .help =
	            "Do not ask for confirmation. Otherwise, the command asks before it removes settings made by users "
	            "or other tools, and before an upgrade step that requires updated proxies or a new license."),
	{ 0 },
};

/*
 * Returns the servers' versions, such as "1.8.7 and 1.10.12", or NULL if no server reports a version. The caller frees
 * the result.
 */
static char *versions_of(const struct cluster_state *state)
{
	_cleanup_strv_ struct strv versions = STRV_INIT;

	for (size_t i = 0; i < state->server_count; i++)
		if (state->servers[i].view.self.version)
			strv_add_once(&versions, state->servers[i].view.self.version);
	return versions.count > 0 ? strv_join(&versions, ", ", " and ") : NULL;
}

static void print_owners_way(const struct cmd_context *context, const struct cluster_state *state,
                             const struct upgrade *upgrade)
{
	_cleanup_strv_ struct strv lines = STRV_INIT;
	_cleanup_buf_ struct buf out = BUF_TEXT;

	strv_addf(&lines, "The servers are managed by %s. To upgrade them:", state->owner.title);
	deploy_list_owners_way(state, upgrade, &lines);
	for (size_t i = 0; i < lines.count; i++)
		cmd_add_line(&out, &context->output_term, lines.items[i], "   ");
	fprintf(context->output, "\n%s", buf_text(&out));
}

/* Prints the current version, and the upgrade path to the plugin's default version. */
static int show(const struct cmd_context *context, struct consul_cluster *cluster, const struct cluster_state *state,
                struct err *err)
{
	const struct deploy_run plain = { .cluster = cluster };
	const struct progress progress = plain_progress(context, cluster);
	_cleanup_(upgrade_release) struct upgrade upgrade = UPGRADE_INIT;
	_cleanup_free_ char *versions = versions_of(state), *wanted = image_reference_tag(MANIFEST_IMAGE);
	_cleanup_free_ char *image = NULL, *way = NULL, *next = NULL;
	const char *present = deploy_present_image(state);

	if (!versions || !present) {
		err_set(err, ERR_UNAVAILABLE, "no server of statefulset.apps/%s reports its version", state->set.name);
		return printed_hint_command(err, cluster_state_target(state), "to see why", "health");
	}
	cmd_print_field(context, "version", "%s", versions);
	cmd_print_field(context, "image", "%s", present);
	cmd_print_field(context, "default", "%s", wanted);
	image = upgrade_image_for(wanted, present);
	upgrade_judge(state, image, &upgrade);
	way = str_equal(upgrade.from, wanted) ? NULL : upgrade_way(&upgrade);
	if (way)
		cmd_print_field(context, "path", "%s", way);
	deploy_warn_of_upgrade(&progress, &upgrade);
	if (way && owner_is_other(state))
		print_owners_way(context, state, &upgrade);
	if (way && statefulset_is_ours(&state->set)) {
		next = deploy_next_versions(&plain, &upgrade);
		fputc('\n', context->output);
		for (const char *rest = next; *rest;) {
			_cleanup_free_ char *line = str_next_line(&rest);

			cmd_print(context, "%s", line);
		}
	}
	return 0;
}

static int read_options(const struct cmd_context *context, struct deploy_options *ret_options, struct err *err)
{
	const struct strv *operands = &context->words->operands;
	const struct deploy_options *given = context->options;

	if (operands->count > 0 && given->rollback)
		return err_set(err, ERR_USAGE, "VERSION and --rollback cannot be combined");
	for (const struct option *option = upgrade_option_table; option->name; option++)
		if (operands->count == 0 && !given->rollback && option_was_given(context->words, option->name))
			return err_set(err, ERR_USAGE, "--%s requires a VERSION", option->name);
	if (deploy_options_read(context, ret_options, err) < 0)
		return -1;
	ret_options->is_upgrade = true;
	ret_options->given.image = operands->count > 0 ? operands->items[0] : NULL;
	return 0;
}

static int refuse_owned(const struct cmd_context *context, struct consul_cluster *cluster,
                        const struct cluster_state *state, const struct deploy_options *options, struct err *err)
{
	const struct deploy_request request = { .given = options->given,
		                                .rollback = options->rollback,
		                                .forces_image = options->force };
	const struct progress progress = plain_progress(context, cluster);

	return deploy_refuse_owned(cluster, state, &request, &progress, err);
}

static int run_upgrade(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	struct deploy_options options = { 0 };
	struct consul_cluster *cluster = NULL;

	if (read_options(context, &options, err) < 0 || connect_open(context, &cluster, err) < 0 ||
	    cluster_observe(cluster, OBSERVE_RELEASE | OBSERVE_FOR_UPGRADE, CLUSTER_OBSERVE_MS, &state, err) < 0)
		return -1;
	connect_notify_found(context, &state);
	if (!options.given.image && !options.rollback)
		return show(context, cluster, &state, err);
	if (owner_is_other(&state))
		return refuse_owned(context, cluster, &state, &options, err);
	owner_warn(context, &state.owner);
	if (deploy_run(context, &options, cluster->name, ret_exit_code, err) < 0)
		return -1;
	owner_warn(context, &state.owner);
	return 0;
}

static bool changes_cluster(const struct cmd_context *context)
{
	const struct deploy_options *options = context->options;

	return options->rollback || context->words->operands.count > 0;
}

const struct command cmd_upgrade = {
	.name = "upgrade",
	.group = "Cluster Management Commands",
	.summary = "Upgrade Consul to another version, or roll back",
	.also = "update rollback downgrade",
	.operands = "[VERSION]",
	.operands_max = 1,
	.is_disruptive = true,
	.options = upgrade_option_table,
	.option_groups = CMD_COMMON_OPTIONS("dry-run snapshot via-versions rollback"),
	.options_size = sizeof(struct deploy_options),
	.changes = changes_cluster,
	.run = run_upgrade,
};
