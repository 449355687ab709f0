/* `kubectl consul snapshot schedule`: a CronJob that saves snapshots to a claim, and keeps the newest. */
#include "cmd/schedule.h"

#include <inttypes.h>
#include <stdlib.h>

#include "cmd/common/choose_server.h"
#include "cmd/common/connect.h"
#include "consul/model/labels.h"
#include "consul/preflight/preflight.h"
#include "consul/security/acl.h"
#include "consul/snapshot/save.h"
#include "kube/objects/delete.h"
#include "kube/objects/quota.h"
#include "kube/rest/resource.h"
#include "util/clock.h"
#include "util/cron.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/random.h"
#include "util/str.h"

#define TIMEOUT_MS ((int64_t)60 * 1000)
/* For the size of a snapshot. */
#define MEASURE_MS ((int64_t)20 * 1000)

const struct option schedule_option_table[] = {
	OPTION(struct schedule_options, cron, OPTION_STRING, "schedule", .key = "schedule", .value_name = "CRON",
	       .help = "When to save a snapshot, in cron's format, most often in UTC. \"" SCHEDULE_CRON
	               "\" unless given: each day at 3:00."),
	OPTION(struct schedule_options, keep, OPTION_INT, "keep", .key = "keep", .min = 1, .max = SCHEDULE_KEEP_MAX,
	       .help = "How many snapshots to keep. 7 unless given."),
	OPTION(struct schedule_options, storage_size, OPTION_STRING, "storage-size", .key = "storageSize",
	       .value_name = "SIZE",
	       .help =
	           "Size of the claim, which must have room for one snapshot more than are kept. " SCHEDULE_STORAGE_SIZE
	           " unless given."),
	OPTION(struct schedule_options, storage_class, OPTION_STRING, "storage-class", .key = "storageClass",
	       .value_name = "CLASS", .complete = COMPLETE_STORAGE_CLASS,
	       .help = "StorageClass of the claim. The default class of the Kubernetes cluster unless given."),
	OPTION(struct schedule_options, show, OPTION_FLAG, "show",
	       .help = "Show the present schedule, and change nothing."),
	OPTION(struct schedule_options, remove, OPTION_FLAG, "remove", .key = "remove",
	       .help = "Remove the schedule. The saved snapshots stay."),
	CMD_OPTION_DRY_RUN(struct schedule_options, dry_run),
	{ 0 },
};

struct schedule_run {
	const struct cmd_context *context;
	const struct schedule_options *options;
	struct consul_cluster *cluster;
	struct cluster_state state;
	const struct server *server;
	cJSON *live; /* the CronJob; NULL: there is none */
	cJSON *set;  /* the StatefulSet */
	bool https;
	int64_t deadline_ms;
};

/* ----------------------------------------------------------------------------------------- what there is */

static char *path_of(const struct consul_cluster *cluster, enum kube_resource resource, const char *suffix)
{
	_cleanup_free_ char *name = xasprintf("%s%s", cluster->name, suffix);

	return kube_object_path(resource, cluster->namespace_name, name);
}

/* *ret_json is NULL if there is no such object. */
static int read_object(const struct consul_cluster *cluster, const char *path, int64_t deadline_ms, cJSON **ret_json,
                       struct err *err)
{
	_cleanup_err_ struct err failure = ERR_INIT;

	*ret_json = NULL;
	if (kube_client_get(cluster->client, path, deadline_ms, ret_json, &failure) == 0 ||
	    failure.kind == ERR_NOT_FOUND)
		return 0;
	return err_move(err, &failure);
}

static int read_cron_job(struct schedule_run *run, struct err *err)
{
	_cleanup_free_ char *path = path_of(run->cluster, KUBE_CRONJOBS, "-snapshot");

	return read_object(run->cluster, path, run->deadline_ms, &run->live, err);
}

static int read_set(struct schedule_run *run, struct err *err)
{
	_cleanup_free_ char *path = path_of(run->cluster, KUBE_STATEFULSETS, "");

	return kube_client_get(run->cluster->client, path, run->deadline_ms, &run->set, err);
}

/* The jobs use the Service of clients, and the authority in the Secret. */
static int read_service(struct schedule_run *run, struct err *err)
{
	_cleanup_free_ char *path = path_of(run->cluster, KUBE_SERVICES, "-client");
	_cleanup_json_ cJSON *service = NULL;
	const cJSON *port;

	if (read_object(run->cluster, path, run->deadline_ms, &service, err) < 0)
		return -1;
	if (!str_equal(run->state.set.managed_by, MANIFEST_MANAGED_BY) || !manifest_is_ours(service)) {
		err_set(err, ERR_REFUSED, "only clusters that `deploy` made can have a schedule, and %s/%s is none",
		        run->state.namespace_name, run->state.set.name);
		return printed_hint_command(err, cluster_target(run->cluster), "let your own scheduler run",
		                            "snapshot save");
	}
	cJSON_ArrayForEach (port, json_at(service, "spec.ports"))
		run->https |= str_equal(json_string_at(port, "name"), "https");
	return 0;
}

/* ------------------------------------------------------------------------------------------------ --show */

static void print_age(FILE *output, int64_t now_s, const char *time)
{
	int64_t saved_s = 0;
	_cleanup_free_ char *age = NULL;

	if (!time || clock_parse_rfc3339(time, &saved_s) < 0) {
		fputs("last saved   no job has completed yet\n", output);
		return;
	}
	age = clock_format_age(now_s - saved_s);
	fprintf(output, "last saved   %s (%s ago)\n", time, age);
}

static int show(struct schedule_run *run, struct err *err)
{
	const cJSON *live = run->live;
	const char *cron = json_string_at(live, "spec.schedule"), *set = run->state.set.name;
	FILE *output = run->context->output;
	_cleanup_free_ char *shown = str_visible(cron ? cron : "", 0);

	if (!live) {
		err_set(err, ERR_NOT_FOUND, "%s/%s has no schedule for snapshots", run->state.namespace_name, set);
		return printed_hint_command(err, cluster_target(run->cluster), "to make one", "snapshot schedule");
	}
	fprintf(output, "schedule     %s%s\n", shown, json_bool_at(live, "spec.suspend", false) ? " (suspended)" : "");
	fprintf(output, "keeps        %" PRId64 " in persistentvolumeclaim/%s-snapshots\n", schedule_keep_of(live),
	        set);
	print_age(output, run->state.taken_at, json_string_at(live, "status.lastSuccessfulTime"));
	return 0;
}

/* ---------------------------------------------------------------------------------------------- --remove */

static int delete_object(struct schedule_run *run, enum kube_resource resource, const char *suffix, const char *shown,
                         struct err *err)
{
	_cleanup_free_ char *path = path_of(run->cluster, resource, suffix);
	_cleanup_json_secret_ cJSON *live = NULL;
	bool deleted = false;

	if (read_object(run->cluster, path, run->deadline_ms, &live, err) < 0)
		return -1;
	if (!live)
		return 0;
	if (kube_delete_as_seen(run->cluster->client, path, json_string_at(live, "metadata.uid"), NULL,
	                        run->deadline_ms, &deleted, err) < 0)
		return err_wrap(err, "cannot delete %s/%s%s", shown, run->state.set.name, suffix);
	fprintf(run->context->output, "%s/%s%s deleted\n", shown, run->state.set.name, suffix);
	return 0;
}

/* The token first: without its Secret it would stay in Consul. */
static int remove_schedule(struct schedule_run *run, struct err *err)
{
	struct consul_cluster *cluster = run->cluster;

	if (!run->live)
		return run->options->is_of_file ? 0 : show(run, err);
	if (access_is_secured(&run->state.set) && snapshot_token_remove(cluster->client, &run->state, run->server,
	                                                                &cluster->access, run->deadline_ms, err) < 0)
		return -1;
	if (delete_object(run, KUBE_CRONJOBS, "-snapshot", "cronjob.batch", err) < 0 ||
	    delete_object(run, KUBE_SECRETS, "-snapshot", "secret", err) < 0)
		return -1;
	fprintf(run->context->output, "The saved snapshots stay in persistentvolumeclaim/%s-snapshots.\n",
	        run->state.set.name);
	return 0;
}

/* ------------------------------------------------------------------------------------------------ making */

int schedule_read(const struct consul_cluster *cluster, int64_t deadline_ms, cJSON **ret_keys, struct err *err)
{
	_cleanup_free_ char *job_path = path_of(cluster, KUBE_CRONJOBS, "-snapshot");
	_cleanup_free_ char *claim_path = path_of(cluster, KUBE_CLAIMS, "-snapshots");
	_cleanup_json_ cJSON *job = NULL, *claim = NULL;

	if (cluster->client && read_object(cluster, job_path, deadline_ms, &job, err) < 0)
		return -1;
	if (!job)
		return 0;
	if (read_object(cluster, claim_path, deadline_ms, &claim, err) < 0)
		return -1;
	/* clang-format off */
	*ret_keys = json_object(
		"schedule", json_string(json_string_at(job, "spec.schedule")),
		"keep", schedule_keep_of(job) > 0 ? json_int(schedule_keep_of(job)) : NULL,
		"storageSize", json_string(json_string_at(claim, "spec.resources.requests.storage")),
		"storageClass", json_string(json_string_at(claim, "spec.storageClassName")),
		NULL);
	/* clang-format on */
	return 0;
}

static const char *first_of(const char *given, const cJSON *present, const char *key, const char *otherwise)
{
	const char *live = json_string_at(present, key);

	return given ? given : live ? live : otherwise;
}

/* A Secret that exists keeps its token; a claim only changes if that is asked for. */
int schedule_plan(const struct consul_cluster *cluster, const struct schedule_options *options, const cJSON *present,
                  struct schedule_settings servers, int64_t deadline_ms, struct apply_list *ret_objects,
                  struct err *err)
{
	struct schedule_settings settings = servers;
	_cleanup_json_secret_ cJSON *objects = NULL;
	_cleanup_secret_ char *token = NULL;

	if (settings.acls && random_uuid(&token, err) < 0)
		return -1;
	settings.namespace_name = cluster->namespace_name;
	settings.name = cluster->name;
	settings.token = token;
	settings.cron = first_of(options->cron, present, "schedule", SCHEDULE_CRON);
	settings.keep = options->keep > 0 ? options->keep : json_int_at(present, "keep", SCHEDULE_KEEP);
	settings.storage_size = first_of(options->storage_size, present, "storageSize", SCHEDULE_STORAGE_SIZE);
	settings.storage_class = first_of(options->storage_class, present, "storageClass", NULL);
	objects = schedule_render(&settings);
	while (objects->child) {
		cJSON *json = cJSON_DetachItemFromArray(objects, 0);
		const char *kind = json_string_at(json, "kind");

		apply_list_add(ret_objects, json)->create_only =
		    str_equal(kind, "Secret") || (str_equal(kind, "PersistentVolumeClaim") && !options->storage_size &&
		                                  !(present && options->storage_class));
	}
	if (apply_locate(cluster->client, MANIFEST_MANAGED_BY, ret_objects, cluster->namespace_name, deadline_ms, err) <
	    0)
		return -1;
	return cluster->client ? apply_read(cluster->client, ret_objects, deadline_ms, err) : 0;
}

static int apply(struct schedule_run *run, struct apply_list *list, struct err *err)
{
	static const enum apply_mode modes[] = { [CMD_DRY_RUN_NONE] = APPLY_FOR_REAL,
		                                 [CMD_DRY_RUN_CLIENT] = APPLY_ON_CLIENT,
		                                 [CMD_DRY_RUN_SERVER] = APPLY_ON_SERVER };
	enum cmd_dry_run dry_run = run->options->dry_run;
	const struct apply_options options = { .mode = modes[dry_run],
		                               .force_conflicts = run->options->overwrites,
		                               .deadline_ms = run->deadline_ms };
	struct kube_client *client = run->cluster->client;

	if (dry_run != CMD_DRY_RUN_CLIENT &&
	    (apply_try_new(client, list, run->deadline_ms, err) < 0 ||
	     preflight_pods(client, run->state.namespace_name, list, run->deadline_ms, err) < 0))
		return -1;
	for (size_t i = 0; i < list->count; i++) {
		if (apply_send(client, &list->items[i], &options, err) < 0)
			return -1;
		fprintf(run->context->output, "%s %s%s\n", list->items[i].resource,
		        apply_change_name(list->items[i].change), dry_run == CMD_DRY_RUN_NONE ? "" : " (dry run)");
	}
	return 0;
}

/* The bytes that the claim has, or will have; negative: not known. */
static double claim_bytes(const struct apply_list *list)
{
	for (const struct apply_object *object = list->items; object < list->items + list->count; object++)
		if (str_equal(json_string_at(object->json, "kind"), "PersistentVolumeClaim")) {
			const cJSON *claim = object->create_only && object->live ? object->live : object->json;
			double requested = kube_quantity(json_string_at(claim, "spec.resources.requests.storage"));
			double capacity = kube_quantity(json_string_at(object->live, "status.capacity.storage"));

			return capacity > requested ? capacity : requested;
		}
	return -1;
}

/* Takes a snapshot only to count its bytes. If that fails, the jobs still warn. Fails only when interrupted. */
static int warn_of_size(const struct schedule_run *run, int64_t keep, double room, struct err *err)
{
	struct consul_cluster *cluster = run->cluster;
	_cleanup_err_ struct err failure = ERR_INIT;
	_cleanup_free_ char *size = NULL, *has = NULL, *needed = NULL;
	struct snapshot_info info = { 0 };

	fflush(run->context->output);
	if (snapshot_download(cluster->client, run->server, &cluster->access, &(struct snapshot_target){ 0 },
	                      clock_sooner(run->deadline_ms, MEASURE_MS), &info, &failure) < 0)
		return failure.kind == ERR_INTERRUPTED ? err_move(err, &failure) : 0;
	if (room < 0 || (double)info.bytes * (double)(keep + 1) <= room)
		return 0;
	size = size_text(info.bytes);
	has = size_text((uint64_t)room);
	needed = size_text(info.bytes * (uint64_t)(keep + 1));
	cmd_notify(run->context,
	           "Warning: the claim has %s, but %" PRId64 " snapshots of today's %s and the next one need %s. "
	           "If it is full, the jobs remove the oldest. Give a larger --storage-size or a lower --keep.",
	           has, keep, size, needed);
	return 0;
}

static bool has_changed(const struct apply_list *list)
{
	for (size_t i = 0; i < list->count; i++)
		if (list->items[i].change != APPLY_UNCHANGED)
			return true;
	return false;
}

static int make(struct schedule_run *run, struct err *err)
{
	struct consul_cluster *cluster = run->cluster;
	const struct schedule_options *options = run->options;
	const struct schedule_settings servers = { .set = run->set,
		                                   .image = run->server->container->image,
		                                   .https = run->https,
		                                   .acls = access_is_secured(&run->state.set) };
	const bool is_real = options->dry_run == CMD_DRY_RUN_NONE;
	_cleanup_(apply_list_release) struct apply_list list = APPLY_LIST_INIT;
	_cleanup_json_ cJSON *present = NULL;

	if (schedule_read(cluster, run->deadline_ms, &present, err) < 0 ||
	    schedule_plan(cluster, options, present, servers, run->deadline_ms, &list, err) < 0 ||
	    apply(run, &list, err) < 0)
		return -1;
	if (servers.acls && is_real &&
	    snapshot_token_add(cluster->client, &run->state, run->server, &cluster->access, &(struct lease_check){ 0 },
	                       run->deadline_ms, err) < 0)
		return -1;
	if (!is_real || (options->is_of_file && !has_changed(&list)))
		return 0;
	return warn_of_size(run, options->keep > 0 ? options->keep : json_int_at(present, "keep", SCHEDULE_KEEP),
	                    claim_bytes(&list), err);
}

/* ------------------------------------------------------------------------------------------------ running */

int schedule_check_options(const struct schedule_options *options, struct err *err)
{
	struct cron cron;

	if (options->show && options->remove)
		return err_set(err, ERR_USAGE, "--show and --remove cannot be combined");
	if (options->cron && cron_parse(options->cron, &cron, err) < 0) {
		err->kind = ERR_USAGE;
		return err_wrap(err, "--schedule");
	}
	return 0;
}

static int run_steps(struct schedule_run *run, struct err *err)
{
	const struct schedule_options *options = run->options;

	if (schedule_check_options(options, err) < 0)
		return -1;
	run->deadline_ms = clock_monotonic_ms() + global_timeout_ms(run->context->global, TIMEOUT_MS);
	if (connect_open(run->context, &run->cluster, err) < 0 ||
	    choose_server(run->context, NULL, &run->state, &run->server, err) < 0 || read_cron_job(run, err) < 0)
		return -1;
	if (options->show)
		return show(run, err);
	if (options->remove)
		return remove_schedule(run, err);
	return read_service(run, err) < 0 || read_set(run, err) < 0 ? -1 : make(run, err);
}

int schedule_run(const struct cmd_context *context, const struct schedule_options *options, struct err *err)
{
	struct schedule_run run = { .context = context, .options = options, .state = CLUSTER_STATE_INIT };
	int status = run_steps(&run, err);

	cJSON_Delete(run.live);
	cJSON_Delete(run.set);
	cluster_state_release(&run.state);
	return status;
}

static int run_schedule(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	(void)ret_exit_code;
	return schedule_run(context, context->options, err);
}

const struct command cmd_snapshot_schedule = {
	.name = "snapshot schedule",
	.summary = "Save snapshots regularly, to a claim",
	.options = schedule_option_table,
	.options_size = sizeof(struct schedule_options),
	.run = run_schedule,
};
