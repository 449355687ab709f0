/* `kubectl consul snapshot schedule`: a CronJob that saves snapshots to a claim or a remote, and keeps the newest. */
#include "cmd/schedule.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

#include "cmd/common/choose_server.h"
#include "cmd/common/connect.h"
#include "consul/model/encryption.h"
#include "consul/model/labels.h"
#include "consul/preflight/preflight.h"
#include "consul/security/acl.h"
#include "consul/security/client_secret.h"
#include "consul/backup/job_access.h"
#include "consul/snapshot/save.h"
#include "kube/objects/delete.h"
#include "kube/objects/quota.h"
#include "kube/rest/resource.h"
#include "util/clock.h"
#include "util/cron.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

#define TIMEOUT_MS ((int64_t)60 * 1000)
/* For the size of a snapshot. */
#define MEASURE_MS ((int64_t)20 * 1000)

const struct option schedule_option_table[] = {
	OPTION(struct schedule_options, request.cron, OPTION_STRING, "schedule", .key = "schedule",
	       .value_name = "CRON",
	       .help = "When to save a snapshot, in cron's format, most often in UTC. \"" SCHEDULE_CRON
	               "\" unless given: each day at 3:00."),
	OPTION(struct schedule_options, request.keep, OPTION_INT, "keep", .key = "keep", .min = 1,
	       .max = SCHEDULE_KEEP_MAX, .help = "How many snapshots to keep. 7 unless given."),
	OPTION(struct schedule_options, request.to.path, OPTION_STRING, "to", .key = "to", .value_name = "REMOTE",
	       .help = "Copy each snapshot to this remote of rclone, such as s3:bucket/folder. '' ends that."),
	SCHEDULE_REMOTE_OPTIONS(struct schedule_options, request.to),
	OPTION(struct schedule_options, request.verifies, OPTION_FLAG, "verify", .key = "verify",
	       .help =
	           "Each job restores its snapshot into a throwaway server first. On unless --verify=false: it needs "
	           "as much memory as a server."),
	OPTION(struct schedule_options, request.storage_size, OPTION_STRING, "storage-size", .key = "storageSize",
	       .value_name = "SIZE",
	       .help =
	           "Size of the claim, which must have room for one snapshot more than are kept. " SCHEDULE_STORAGE_SIZE
	           " unless given. A new schedule with --to has no claim unless given; 0 ends the use of one."),
	OPTION(struct schedule_options, request.storage_class, OPTION_STRING, "storage-class", .key = "storageClass",
	       .value_name = "CLASS", .complete = COMPLETE_STORAGE_CLASS,
	       .help = "StorageClass of the claim. The default class of the Kubernetes cluster unless given."),
	OPTION(struct schedule_options, show, OPTION_FLAG, "show",
	       .help = "Show the present schedule, and change nothing."),
	OPTION(struct schedule_options, remove, OPTION_FLAG, "remove", .key = "remove",
	       .help = "Remove the schedule. The saved snapshots stay."),
	OPTION(struct schedule_options, skips_try, OPTION_FLAG, "skip-preflight",
	       .help = "Do not try the servers and the remote from a pod first."),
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
	cJSON *set;  /* the servers' workload */
	struct job_access access;
	int64_t deadline_ms;
};

/* ----------------------------------------------------------------------------------------- what there is */

static bool has_acls(const struct schedule_run *run)
{
	return access_is_secured(&run->state.set) ||
	       (!statefulset_is_ours(&run->state.set) && run->server->view.self.acls_enabled > 0);
}

static int find_other_way(struct schedule_run *run, struct schedule_settings *servers, struct err *err)
{
	const struct acl_caller caller = {
		run->cluster->client, run->server, &run->cluster->access, run->deadline_ms, { 0 }
	};
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_free_ char *authority = NULL;

	if (run->server->view.self.acls_enabled < 0 || !run->server->view.self.datacenter) {
		err_set(err, ERR_REFUSED, "%s has not told its settings", run->server->name);
		return err_hint(err, "this command needs pods/portforward, and with ACLs a management token");
	}
	if (cluster_observe(run->cluster, OBSERVE_ANY_WORKLOAD | OBSERVE_CLIENTS, CLUSTER_OBSERVE_MS, &state, err) <
	        0 ||
	    job_access_find(&state, run->server, run->set, &run->access, err) < 0 ||
	    (run->access.lacks_authority && client_read_authority(&caller, &state, &authority, err) < 0))
		return -1;
	if (authority) {
		job_access_add_authority(&run->access, authority);
		cmd_notify(run->context,
		           "The jobs get a copy of the servers' authority: run this again when that changes.");
	}
	servers->environment = run->access.environment;
	servers->files = run->access.files;
	return 0;
}

/* To servers of `deploy`, the jobs use the Service of clients, and the authority in the Secret. */
static int find_way(struct schedule_run *run, struct schedule_settings *servers, struct err *err)
{
	_cleanup_free_ char *path = schedule_object_path(run->cluster, KUBE_SERVICES, "-client");
	_cleanup_json_ cJSON *service = NULL;

	if (cluster_read_workload(run->cluster, &run->state, run->deadline_ms, &run->set, err) < 0 ||
	    (manifest_is_ours(run->set) &&
	     schedule_read_object(run->cluster, path, run->deadline_ms, &service, err) < 0))
		return -1;
	*servers = (struct schedule_settings){ .set = run->set,
		                               .image = run->server->container->image,
		                               .acls = has_acls(run) };
	if (!manifest_is_ours(service))
		return find_other_way(run, servers, err);
	servers->https = json_named(json_at(service, "spec.ports"), "https");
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
	const struct schedule_settings settings = snapshot_pod_settings(json_at(live, SCHEDULE_TEMPLATE));
	_cleanup_free_ char *shown = str_visible(cron ? cron : "", 0);
	_cleanup_free_ char *remote = settings.remote.path ? str_visible(settings.remote.path, 0) : NULL;

	if (!live) {
		err_set(err, ERR_NOT_FOUND, "%s/%s has no schedule for snapshots", run->state.namespace_name, set);
		return printed_hint_command(err, cluster_target(run->cluster), "to make one", "snapshot schedule");
	}
	fprintf(output, "schedule     %s%s\n", shown, json_bool_at(live, "spec.suspend", false) ? " (suspended)" : "");
	if (settings.has_claim)
		fprintf(output, "keeps        %" PRId64 " in persistentvolumeclaim/%s-snapshots\n", settings.keep, set);
	if (remote)
		fprintf(output, "keeps        %" PRId64 " in %s\n", settings.keep, remote);
	fprintf(output, "verifies     %s\n", settings.verifies ? "yes" : "no");
	print_age(output, run->state.taken_at, json_string_at(live, "status.lastSuccessfulTime"));
	return 0;
}

/* ---------------------------------------------------------------------------------------------- --remove */

static int delete_object(struct schedule_run *run, enum kube_resource resource, const char *suffix, const char *shown,
                         struct err *err)
{
	_cleanup_free_ char *path = schedule_object_path(run->cluster, resource, suffix);
	_cleanup_json_secret_ cJSON *live = NULL;
	const bool is_real = run->options->dry_run == CMD_DRY_RUN_NONE;
	bool deleted = false;

	if (schedule_read_object(run->cluster, path, run->deadline_ms, &live, err) < 0)
		return -1;
	if (!manifest_is_ours(live))
		return 0;
	if (is_real && kube_delete_as_seen(run->cluster->client, path, json_string_at(live, "metadata.uid"), NULL,
	                                   run->deadline_ms, &deleted, err) < 0)
		return err_wrap(err, "cannot delete %s/%s%s", shown, run->state.set.name, suffix);
	fprintf(run->context->output, "%s/%s%s deleted%s\n", shown, run->state.set.name, suffix,
	        is_real ? "" : " (dry run)");
	return 0;
}

/* The token first: without its Secret it would stay in Consul. */
static int remove_schedule(struct schedule_run *run, struct err *err)
{
	const struct schedule_settings settings = snapshot_pod_settings(json_at(run->live, SCHEDULE_TEMPLATE));
	struct consul_cluster *cluster = run->cluster;
	_cleanup_free_ char *remote = settings.remote.path ? str_visible(settings.remote.path, 0) : NULL;

	if (!run->live)
		return run->options->request.is_of_file ? 0 : show(run, err);
	if (run->options->dry_run == CMD_DRY_RUN_NONE && settings.acls &&
	    snapshot_token_remove(cluster->client, &run->state, run->server, &cluster->access, run->deadline_ms, err) <
	        0)
		return -1;
	if (delete_object(run, KUBE_CRONJOBS, "-snapshot", "cronjob.batch", err) < 0 ||
	    delete_object(run, KUBE_SECRETS, "-snapshot", "secret", err) < 0)
		return -1;
	if (settings.has_claim)
		fprintf(run->context->output, "The saved snapshots stay in persistentvolumeclaim/%s-snapshots.\n",
		        run->state.set.name);
	if (remote)
		fprintf(run->context->output, "The copied snapshots stay in %s.\n", remote);
	return 0;
}

/* ------------------------------------------------------------------------------------------------ making */

static const struct apply_object *object_of(const struct apply_list *list, const char *kind)
{
	for (size_t i = 0; i < list->count; i++)
		if (str_equal(json_string_at(list->items[i].json, "kind"), kind))
			return &list->items[i];
	return NULL;
}

static const struct apply_object *cron_job_of(const struct apply_list *list)
{
	const struct apply_object *job = object_of(list, "CronJob");

	assert(job);
	return job;
}

/* Before the first change. A file that is deployed again and again has its jobs tried only when they change. */
static int check(struct schedule_run *run, struct apply_list *list, struct err *err)
{
	const struct schedule_options *options = run->options;
	const struct apply_object *job = cron_job_of(list);
	const cJSON *template = json_at(job->json, SCHEDULE_TEMPLATE);
	struct kube_client *client = run->cluster->client;

	/* Beside servers of `deploy`, users may have made the claim themselves, for a volume of their choice. */
	ARRAY_FOR_EACH (object, list->items, list->count)
		if (object->live && !manifest_is_ours(object->live) && (object == job || !manifest_is_ours(run->set))) {
			err_set(err, ERR_REFUSED, "%s exists, and `snapshot schedule` has not made it",
			        object->resource);
			return err_hint(err, "a schedule needs that name: give that object another one, or delete it");
		}
	if (options->dry_run != CMD_DRY_RUN_CLIENT &&
	    (apply_try_new(client, list, run->deadline_ms, err) < 0 ||
	     preflight_pods(client, run->state.namespace_name, list, run->deadline_ms, err) < 0))
		return -1;
	if (options->dry_run != CMD_DRY_RUN_NONE && snapshot_pod_settings(template).remote.path)
		cmd_notify(run->context, "A dry run does not try the remote.");
	if (options->dry_run != CMD_DRY_RUN_NONE || options->skips_try ||
	    (options->request.is_of_file && apply_is_part(template, json_at(job->live, SCHEDULE_TEMPLATE))))
		return 0;
	if (schedule_try(run->context, run->cluster, template, err) < 0)
		return -1;
	run->deadline_ms = clock_monotonic_ms() + global_timeout_ms(run->context->global, TIMEOUT_MS);
	return 0;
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

	for (size_t i = 0; i < list->count; i++) {
		if (apply_send(run->cluster->client, &list->items[i], &options, err) < 0)
			return -1;
		fprintf(run->context->output, "%s %s%s\n", list->items[i].resource,
		        apply_change_name(list->items[i].change), dry_run == CMD_DRY_RUN_NONE ? "" : " (dry run)");
	}
	return 0;
}

/* The bytes that the claim has, or will have; negative: not known. */
static double claim_bytes(const struct apply_object *object)
{
	const cJSON *claim = object->create_only && object->live ? object->live : object->json;
	double requested = kube_quantity(json_string_at(claim, "spec.resources.requests.storage"));
	double capacity = kube_quantity(json_string_at(object->live, "status.capacity.storage"));

	return capacity > requested ? capacity : requested;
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
	const bool is_real = options->dry_run == CMD_DRY_RUN_NONE;
	_cleanup_(apply_list_release) struct apply_list list = APPLY_LIST_INIT;
	struct schedule_settings servers;
	const struct apply_object *claim;

	if (find_way(run, &servers, err) < 0 ||
	    schedule_plan(cluster, &options->request, servers, run->deadline_ms, &list, err) < 0 ||
	    check(run, &list, err) < 0 || apply(run, &list, err) < 0)
		return -1;
	if (servers.acls && is_real &&
	    snapshot_token_add(cluster->client, &run->state, run->server, &cluster->access, &(struct lease_check){ 0 },
	                       run->deadline_ms, err) < 0)
		return err_wrap(err, "the schedule exists, but its jobs have no ACL token yet");
	claim = object_of(&list, "PersistentVolumeClaim");
	if (!is_real || !claim || (options->request.is_of_file && !has_changed(&list)))
		return 0;
	return warn_of_size(run, snapshot_pod_settings(json_at(cron_job_of(&list)->json, SCHEDULE_TEMPLATE)).keep,
	                    claim_bytes(claim), err);
}

/* ------------------------------------------------------------------------------------------------ running */

/* A remote is "NAME:PATH", or a connection string such as ":s3,env_auth:PATH". All who may list pods can read it. */
int schedule_check_remote(const char *path, const char *option, struct err *err)
{
	static const char *const secrets[] = { "secret_access_key=", "pass=",    "password=", "token=",       ",key=",
		                               "key_pem=",           "sas_url=", "secret=",   "credentials=", NULL };

	if (str_is_empty(path))
		return 0;
	if (str_has_any_nocase(path, secrets))
		return err_set(err, ERR_USAGE, "%s: keep keys and passwords in the Secret of --remote-secret", option);
	if (strchr("-/.", *path) || !strchr(path + 1, ':') || strchr(path, '$') || str_has_control(path) ||
	    strstr(path, "://") == strchr(path, ':'))
		return err_set(err, ERR_USAGE,
		               "%s: \"%s\" is not a remote of rclone without \"$\", such as s3:bucket/folder", option,
		               path);
	return 0;
}

int schedule_check_options(const struct schedule_options *options, struct err *err)
{
	struct cron cron;

	if (options->show && options->remove)
		return err_set(err, ERR_USAGE, "--show and --remove cannot be combined");
	if (options->request.cron && cron_parse(options->request.cron, &cron, err) < 0) {
		err->kind = ERR_USAGE;
		return err_wrap(err, "--schedule");
	}
	return schedule_check_remote(options->request.to.path, "--to", err);
}

static int run_steps(struct schedule_run *run, struct err *err)
{
	const struct schedule_options *options = run->options;

	if (schedule_check_options(options, err) < 0)
		return -1;
	run->deadline_ms = clock_monotonic_ms() + global_timeout_ms(run->context->global, TIMEOUT_MS);
	if (connect_open(run->context, &run->cluster, err) < 0 ||
	    choose_server(run->context, NULL, &run->state, &run->server, err) < 0 ||
	    schedule_read_cron_job(run->cluster, run->deadline_ms, &run->live, err) < 0)
		return -1;
	if (options->show)
		return show(run, err);
	return options->remove ? remove_schedule(run, err) : make(run, err);
}

int schedule_run(const struct cmd_context *context, const struct schedule_options *options, struct err *err)
{
	struct schedule_run run = { .context = context, .options = options, .state = CLUSTER_STATE_INIT };
	int status = run_steps(&run, err);

	cJSON_Delete(run.live);
	cJSON_Delete(run.set);
	job_access_release(&run.access);
	cluster_state_release(&run.state);
	return status;
}

static int run_schedule(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	struct schedule_options options = *(const struct schedule_options *)context->options;

	(void)ret_exit_code;
	options.request.says_verifies = option_was_given(context->words, "verify");
	return schedule_run(context, &options, err);
}

const struct command cmd_snapshot_schedule = {
	.name = "snapshot schedule",
	.summary = "Save snapshots regularly, to a claim or an object store",
	.options = schedule_option_table,
	.options_size = sizeof(struct schedule_options),
	.run = run_schedule,
};
