/*
 * Implements `kubectl consul snapshot verify`, which restores a snapshot into a temporary server, and compares the
 * server's data with the file.
 */
#include <inttypes.h>

#include "cmd/common/connect.h"
#include "consul/manifest/manifest.h"
#include "consul/run/reconcile.h"
#include "tasks/backup/storage/places.h"
#include "tasks/backup/restore/rehearsal.h"
#include "source.h"
#include "util/format.h"
#include "util/json.h"
#include "util/table.h"

#define TIMEOUT_MS ((int64_t)15 * 60 * 1000)

struct verify_options {
	const char *image;
};

static const struct option verify_option_table[] = {
	OPTION(struct verify_options, image, OPTION_STRING, "image", .value_name = "IMAGE",
	       .help = "Container image of the temporary server, for example the version that you plan to upgrade to. "
	               "Defaults to the servers' image."),
	{ 0 },
};

/*
 * Only these kinds of data are compared. The counts of other kinds can change even if nothing was lost. For example,
 * the temporary server registers its own node and converts intentions when it becomes the leader.
 */
static const enum snapshot_kind compared[] = { SNAPSHOT_KEYS, SNAPSHOT_SERVICES, SNAPSHOT_TOKENS };

/*
 * Reads the servers' workload, on which the temporary pod is modeled. With --image, the servers do not need to exist.
 */
static int read_servers(const struct cmd_context *context, struct consul_cluster *cluster, cJSON **ret_set,
                        struct err *err)
{
	const struct verify_options *options = context->options;
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;

	if (cluster_observe(cluster, OBSERVE_ANY_WORKLOAD, CLUSTER_OBSERVE_MS, &state, err) == 0) {
		connect_notify_found(context, &state);
		return cluster_read_workload(cluster, &state, cluster_deadline(cluster, REQUEST_REQUIRED), ret_set,
		                             err);
	}
	if (err->kind != ERR_NOT_FOUND)
		return -1;
	if (!options->image)
		return err_add_hint(err, "if there are no servers, specify the image",
		                    "--image docker.io/hashicorp/consul:VERSION");
	err_release(err);
	return 0;
}

static int rehearse(const struct cmd_context *context, const struct snapshot_file *file, struct rehearsal *ret,
                    struct err *err)
{
	const struct verify_options *options = context->options;
	_cleanup_temporary_pod_ struct temporary_pod pod = { 0 };
	_cleanup_json_ cJSON *set = NULL, *template = NULL, *resources = NULL;
	struct schedule_settings settings;

	if (connect_open(context, &pod.cluster, err) < 0 || read_servers(context, pod.cluster, &set, err) < 0 ||
	    schedule_read_resources(pod.cluster, set, &resources, err) < 0)
		return -1;
	settings = (struct schedule_settings){
		.namespace_name = pod.cluster->namespace_name,
		.name = cluster_name(pod.cluster),
		.set = set,
		.resources = resources,
		.assigns_ids = !set && places_assigns_ids(pod.cluster),
		.image = options->image ? options->image : json_string_at(manifest_consul_container(set), "image"),
		.environment = &(cJSON){ .type = cJSON_Array },
	};
	if (!settings.image)
		return err_set(err, ERR_USAGE, "cannot determine which container of %s runs Consul; specify --image",
		               settings.name);
	template = snapshot_pod_template(&settings);
	json_set(json_member(template, "spec"), "tolerations",
	         cJSON_Duplicate(json_at(set, "spec.template.spec.tolerations"), true));
	cmd_notify(context, "Restoring %s into a temporary server that runs %s.", file->shown, settings.image);
	pod.deadline_ms = cmd_deadline_ms(context, TIMEOUT_MS + RECONCILE_LOAD_MS(file->info.bytes));
	if (temporary_pod_open(&pod, template, SNAPSHOT_POD_REHEARSAL, err) == 0 &&
	    rehearsal_run(&pod, file->fd, file->info.bytes, ret, err) == 0)
		return 0;
	if (err->kind == ERR_INVALID && ret->version)
		return err_wrap(err, "%s cannot restore %s", ret->version, file->shown);
	return err_wrap(err, "%s was not verified", file->shown);
}

/* Appends the table that compares the counts. Returns true if the restored server has less data than the file. */
static bool add_counts(const struct cmd_context *context, const struct snapshot_info *saved,
                       const struct snapshot_info *restored, struct buf *out)
{
	static const struct table_column columns[] = { { .title = "DATA" },
		                                       { .title = "FILE" },
		                                       { .title = "RESTORED" } };
	_cleanup_table_ struct table *table = table_new(columns, ARRAY_SIZE(columns));
	bool lacks = false;

	for (size_t i = 0; i < ARRAY_SIZE(compared); i++) {
		table_add(table, snapshot_kind_name(compared[i]));
		table_addf(table, "%" PRIu64, saved->counts[compared[i]]);
		table_addf(table, "%" PRIu64, restored->counts[compared[i]]);
		lacks |= restored->counts[compared[i]] < saved->counts[compared[i]];
	}
	table_render(table, &context->output_term, true, out);
	return lacks;
}

static int report(const struct cmd_context *context, const struct snapshot_file *file,
                  const struct rehearsal *rehearsal, struct err *err)
{
	const struct snapshot_info *saved = &file->info, *restored = &rehearsal->restored;
	const bool is_counted = saved->counted && restored->counted;
	_cleanup_free_ char *memory = rehearsal->peak_bytes > 0 ? size_text(rehearsal->peak_bytes) : xstrdup("?");
	_cleanup_free_ char *version = str_visible(rehearsal->version ? rehearsal->version : "Consul", 0);
	_cleanup_buf_ struct buf table = BUF_TEXT;
	const bool lacks = is_counted && add_counts(context, saved, restored, &table);
	/*
	 * The temporary server cannot reach the nodes in the snapshot, so it removes them from the catalog. Removing a
	 * node deletes its services, and can delete keys that its sessions hold. It never deletes tokens. The removal
	 * therefore explains missing data only if no token is missing, and if either no key is missing or the snapshot
	 * has sessions.
	 */
	const bool is_explained =
	    rehearsal->has_removed_nodes && restored->counts[SNAPSHOT_TOKENS] >= saved->counts[SNAPSHOT_TOKENS] &&
	    (restored->counts[SNAPSHOT_KEYS] >= saved->counts[SNAPSHOT_KEYS] || saved->counts[SNAPSHOT_SESSIONS] > 0);

	fprintf(context->output, "%s restored %s\n\ntime     %.1f s, including the transfer\nmemory   %s\n\n%s",
	        version, file->shown, (double)rehearsal->restore_ms / 1000, memory, buf_text(&table));
	fflush(context->output);
	if (lacks && !is_explained)
		return err_set(err, ERR_INVALID, "the restored server has less data than %s", file->shown);
	if (lacks)
		cmd_notify(context,
		           "Warning: the restored server has less data than the file. The temporary server cannot "
		           "reach the nodes listed in the snapshot, so it started to remove them before the data was "
		           "counted. Removing a node also deletes its services and ephemeral keys. The plugin did not "
		           "check whether this explains all of the missing data.");
	else if (restored->counts[SNAPSHOT_SERVICES] == saved->counts[SNAPSHOT_SERVICES] + 1)
		cmd_notify(context, "The additional service instance is the temporary server, which registers itself.");
	else if (!is_counted)
		cmd_notify(context, "Warning: the data was not compared, because the plugin cannot parse some of it.");
	return 0;
}

static int run_verify(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	_cleanup_(snapshot_file_release) struct snapshot_file file = SNAPSHOT_FILE_INIT;
	_cleanup_(rehearsal_release) struct rehearsal rehearsal = { 0 };

	(void)ret_exit_code;
	if (source_read(context, true, &file, err) < 0 || rehearse(context, &file, &rehearsal, err) < 0)
		return -1;
	return report(context, &file, &rehearsal, err);
}

const struct command cmd_snapshot_verify = {
	.name = "snapshot verify",
	.summary = "Test a restore in a temporary server",
	.operands = SOURCE_OPERANDS,
	.operands_min = 1,
	.operands_max = 1,
	.operand = COMPLETE_FILE,
	.operand_choices = WORDS(SOURCE_LATEST),
	.options = verify_option_table,
	.options_size = sizeof(struct verify_options),
	.run = run_verify,
};
