/*
 * Implements `kubectl consul uninstall`, which deletes the objects that `deploy` created. Data and keys are deleted
 * only with --delete-data and --delete-keys.
 */

#include "cmd/cmd.h"
#include "cmd/common/change.h"
#include "cmd/common/connect.h"
#include "cmd/common/live_progress.h"
#include "cmd/common/snapshot_first.h"
#include "cmd/screen/uninstall.h"
#include "consul/health/remedies/snapshot_advice.h"
#include "consul/model/labels.h"
#include "tasks/uninstall/ops_kube.h"
#include "tasks/uninstall/read.h"
#include "util/mem.h"
#include "util/str.h"

#define TIMEOUT_MS ((int64_t)5 * 60 * 1000)

struct uninstall_options {
	bool yes;
	bool data;
	bool keys;
	bool keeps_backups;
	const char *snapshot_path;
	enum cmd_format detail;
	enum change_dry_run dry_run;
};

static const struct option uninstall_option_table[] = {
	OPTION(struct uninstall_options, data, OPTION_FLAG, "delete-data",
	       .help = "Also delete the PersistentVolumeClaims with the servers' data and the scheduled backups, and "
	               "the ConfigMap that records the servers' settings."),
	OPTION(struct uninstall_options, keeps_backups, OPTION_FLAG, "keep-backups",
	       .help = "With --delete-data, keep the scheduled backups and the settings of their schedule."),
	OPTION(struct uninstall_options, keys, OPTION_FLAG, "delete-keys",
	       .help = "Also delete the Secrets with the gossip key, certificates and ACL tokens. If you keep the "
	               "data, you need these Secrets to use it again."),
	CMD_OPTION_FILE(struct uninstall_options, snapshot_path, "snapshot",
	                "Save a snapshot of Consul's data to this new file before deleting anything. The file contains "
	                "all secrets stored in Consul."),
	CHANGE_OPTION_YES(struct uninstall_options, yes),
	CMD_OPTION_WIDE(
	    struct uninstall_options, detail,
	    "With \"wide\", print a line for each object. This is the default if the output is not a terminal."),
	CHANGE_OPTION_DRY_RUN(struct uninstall_options, dry_run),
	{ 0 },
};

struct uninstall {
	struct change_run base;
	const struct uninstall_options *options;
	struct uninstall_plan plan;
	bool is_brief;       /* The output must fit on one screen. */
	struct strv deleted; /* The deleted objects that have not been printed, because the output is brief. */
};

/* ------------------------------------------------------------------------------------------- what is done */

static int save(struct uninstall *uninstall, struct err *err)
{
	struct change_run *base = &uninstall->base;
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	const struct server *server;

	if (cluster_observe(base->cluster, OBSERVE_DAMAGE, CLUSTER_OBSERVE_MS, &state, err) < 0)
		return -1;
	server = snapshot_source(&state);
	if (!server) {
		err_set(err, ERR_UNAVAILABLE, "cannot save a snapshot: no server of %s reports any data",
		        state.set.name);
		return printed_hint_command(err, cluster_state_target(&state), "to see why", "health");
	}
	return save_snapshot_of(server, base->cluster, uninstall->options->snapshot_path, base->deadline_ms,
	                        base->context->output, err);
}

static void report_deleted(void *context, const char *kind, const char *name)
{
	struct uninstall *uninstall = context;

	if (uninstall->is_brief)
		strv_addf(&uninstall->deleted, "%s/%s", kind, name);
	else
		fprintf(uninstall->base.context->output, "%s/%s deleted\n", kind, name);
	fflush(uninstall->base.context->output);
}

/* Ends the brief output. The objects are listed only after a failure, because they then differ from the plan. */
static void summarize(const struct uninstall *uninstall, bool is_complete)
{
	if (is_complete && uninstall->deleted.count > 0) {
		cmd_print(uninstall->base.context, "%s/%s uninstalled", uninstall->plan.request.namespace_name,
		          uninstall->plan.request.name);
		return;
	}
	ARRAY_FOR_EACH (object, uninstall->deleted.items, uninstall->deleted.count)
		cmd_print(uninstall->base.context, "%s deleted", *object);
}

/* Deletes the objects, and finally the Lease. The caller must hold the Lease. */
static int delete_with_lease(struct uninstall *uninstall, struct err *err)
{
	struct change_run *base = &uninstall->base;
	struct uninstall_kube kube = { .cluster = base->cluster,
		                       .plan = &uninstall->plan,
		                       .progress = plain_progress(base->context, base->cluster),
		                       .is_brief = uninstall->is_brief,
		                       .deleted = report_deleted,
		                       .context = uninstall };
	const struct uninstall_ops ops = uninstall_ops_kube(&kube);
	int status = uninstall->options->snapshot_path ? save(uninstall, err) : 0;

	change_renew_clock(base, 0);
	if (status == 0)
		status = uninstall_execute(&ops, &uninstall->plan, err);
	change_give_lease_back(base);
	return status < 0 ? -1 : uninstall_delete_lease(&kube, err);
}

/* ------------------------------------------------------------------------------------------------ running */

/* Reports that there is nothing to delete. If the namespace has other Consul servers, the hint names them. */
static int fail_without_objects(const struct uninstall *uninstall, struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_err_ struct err none = ERR_INIT;
	const struct consul_cluster *named = uninstall->base.cluster;
	struct consul_cluster *any = NULL;

	err_set(err, ERR_NOT_FOUND,
	        "nothing to delete: found no objects that `deploy` created for cluster \"%s\" in namespace %s",
	        named->name, named->namespace_name);
	if (connect_open(uninstall->base.context, &any, &none) < 0 ||
	    cluster_observe(any, OBSERVE_ANY_WORKLOAD, CLUSTER_OBSERVE_MS, &state, &none) < 0)
		return err_hint(err, "%s, or use `helm uninstall` for a cluster installed with Helm",
		                option_was_given(uninstall->base.context->words, "name")
		                    ? "check the name and the namespace"
		                    : "use --name to select another cluster");
	if (str_equal(state.set.managed_by, MANIFEST_MANAGED_BY))
		return printed_hint(err, cluster_target(any),
		                    "to delete the cluster \"%s\": kubectl consul uninstall {set}", state.set.name);
	return err_hint(err,
	                "%s \"%s\" runs Consul servers, but another tool created it; for a cluster installed with "
	                "Helm, use `helm uninstall`",
	                kube_workload_kind(state.set.workload), state.set.name);
}

static int make_plan(void *context, struct promises *ret, struct err *err)
{
	struct uninstall *uninstall = context;

	uninstall_plan_release(&uninstall->plan);
	if (cluster_check_format(uninstall->base.cluster, err) < 0)
		return -1;
	if (uninstall_read_objects(uninstall->base.cluster, &uninstall->plan, err) < 0)
		return -1;
	if (uninstall_plan_is_empty(&uninstall->plan))
		return fail_without_objects(uninstall, err);
	if (uninstall_plan_check(&uninstall->plan, err) < 0)
		return -1;
	if (uninstall_read_volumes(uninstall->base.cluster, &uninstall->plan, err) < 0)
		return -1;
	uninstall_plan_promises(&uninstall->plan, ret);
	return 0;
}

/* Looks for the clients, and prints the plan. */
static int show_plan(void *context, const struct cmd_context *screen, bool asks, struct err *err)
{
	const struct uninstall *uninstall = context;
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_buf_ struct buf out = BUF_TEXT;

	(void)asks;
	if (uninstall_read_clients(uninstall->base.cluster, &uninstall->plan, &state, err) < 0)
		return -1;
	uninstall_screen(&uninstall->plan, &state.inventory, uninstall->is_brief, &screen->output_term, &out);
	fputs(buf_text(&out), screen->output);
	return 0;
}

static int run(struct uninstall *uninstall, struct err *err)
{
	const struct uninstall_options *options = uninstall->options;
	const struct change_planner planner = { .context = uninstall, .plan = make_plan, .show = show_plan };
	struct change_run *base = &uninstall->base;

	if (save_check_path(options->snapshot_path, err) < 0)
		return -1;
	if (change_begin(base, err) < 0)
		return -1;
	/*
	 * Use only the named cluster, without discovery. Otherwise, repeating `uninstall` after this cluster is gone
	 * could find and delete another cluster in the namespace.
	 */
	base->cluster = connect_set(base->context, base->context->global->name);
	base->cluster->records_damage = !base->change->dry_run;
	uninstall->plan.request = (struct uninstall_request){
		.connection = cluster_target(base->cluster).connection,
		.namespace_name = base->cluster->namespace_name,
		.name = base->cluster->name,
		.deletes_data = options->data,
		.deletes_keys = options->keys,
		.keeps_backups = options->keeps_backups,
		.saves_snapshot = options->snapshot_path != NULL,
	};
	change_begin_clock(base);
	if (change_approve(base, &planner, err) < 0)
		return -1;
	if (base->may_run)
		return delete_with_lease(uninstall, err);
	fputs("dry run: nothing was changed\n", base->context->output);
	return 0;
}

static int run_uninstall(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct uninstall_options *options = context->options;
	const struct change change = { .label = "uninstall",
		                       .yes = options->yes,
		                       .dry_run = options->dry_run != CHANGE_DRY_RUN_NONE,
		                       .timeout_ms = global_timeout_ms(context->global, TIMEOUT_MS) };
	struct uninstall uninstall = { .base = CHANGE_RUN_INIT(context, &change), .options = options };
	int status;

	(void)ret_exit_code;
	uninstall.is_brief = context->output_term.is_tty && options->detail == CMD_BRIEF;
	status = run(&uninstall, err);
	summarize(&uninstall, status == 0);
	strv_release(&uninstall.deleted);
	change_give_lease_back(&uninstall.base);
	uninstall_plan_release(&uninstall.plan);
	change_end(&uninstall.base);
	return status;
}

const struct command cmd_uninstall = {
	.name = "uninstall",
	.group = "Cluster Management Commands",
	.summary = "Delete a cluster created by deploy",
	.also = "delete destroy undeploy",
	.is_disruptive = true,
	.options = uninstall_option_table,
	.options_size = sizeof(struct uninstall_options),
	.changes = cmd_always,
	.run = run_uninstall,
};
