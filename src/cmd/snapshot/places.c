#include "places.h"

#include "cmd/common/connect.h"
#include "consul/backup/remote_name.h"
#include "consul/manifest/manifest.h"
#include "consul/manifest/pod.h"
#include "kube/rest/resource.h"
#include "util/clock.h"
#include "util/json.h"

#define TIMEOUT_MS ((int64_t)5 * 60 * 1000)

bool places_assigns_ids(const struct consul_cluster *cluster)
{
	_cleanup_free_ char *path = kube_object_path(KUBE_NAMESPACES, NULL, cluster->namespace_name);
	_cleanup_err_ struct err ignored = ERR_INIT;
	_cleanup_json_ cJSON *json = NULL;

	return kube_get_optional(cluster->client, path, clock_monotonic_ms() + CLUSTER_OBSERVE_MS, &json, &ignored) ==
	           0 &&
	       pod_ids_are_assigned(json);
}

static int read_object(const struct places *places, enum kube_resource resource, const char *suffix, cJSON **ret_json,
                       struct err *err)
{
	_cleanup_free_ char *name = xasprintf("%s%s", cluster_name(places->cluster), suffix);
	_cleanup_free_ char *path = kube_object_path(resource, places->cluster->namespace_name, name);

	return kube_get_optional(places->cluster->client, path, clock_monotonic_ms() + CLUSTER_OBSERVE_MS, ret_json,
	                         err);
}

/*
 * Builds the template for a temporary pod that reads snapshots, for use when there is no snapshot schedule to take it
 * from. The pod reads the remote storage `from`, or the snapshot PVC if `from` is NULL. A pod that reads the PVC takes
 * its settings from the StatefulSet, because the files in the PVC belong to the user that the servers run as.
 */
static int make_template(const struct snapshot_remote *from, struct places *places, struct err *err)
{
	_cleanup_json_ cJSON *set = NULL, *resources = NULL;
	struct schedule_settings settings = { .namespace_name = places->cluster->namespace_name,
		                              .name = cluster_name(places->cluster),
		                              .assigns_ids = places_assigns_ids(places->cluster),
		                              .max_holds = SCHEDULE_HOLDS_UNLIMITED,
		                              .has_claim = !from };

	if (read_object(places, KUBE_STATEFULSETS, "", &set, err) < 0 ||
	    schedule_read_resources(places->cluster, set, &resources, err) < 0)
		return -1;
	settings.set = !from || manifest_is_ours(set) ? set : NULL;
	settings.resources = resources;
	settings.image = json_string_at(manifest_consul_container(set), "image");
	if (!settings.image)
		settings.image = RCLONE_IMAGE;
	if (from)
		settings.remote = *from;
	places->template = snapshot_pod_template(&settings);
	return 0;
}

/*
 * Adapts the schedule's pod template to the current state of the namespace. The servers' ServiceAccount may have been
 * deleted with their Helm release, and a quota may have been added after the CronJob was created.
 */
static int fit_to_namespace(struct places *places, struct err *err)
{
	static const char *const lists[] = { "initContainers", "containers" };
	const struct consul_cluster *cluster = places->cluster;
	cJSON *spec = json_member(places->template, "spec"), *container;
	const char *account = json_string_at(spec, "serviceAccountName");
	_cleanup_free_ char *path =
	    account ? kube_object_path(KUBE_SERVICE_ACCOUNTS, cluster->namespace_name, account) : NULL;
	_cleanup_json_ cJSON *found = NULL, *resources = NULL;
	_cleanup_err_ struct err unread = ERR_INIT;

	if (path &&
	    schedule_read_object(cluster, path, clock_monotonic_ms() + CLUSTER_OBSERVE_MS, &found, &unread) == 0 &&
	    !found) {
		json_set(spec, "serviceAccountName", NULL);
		json_set(spec, "serviceAccount", NULL);
	}
	if (schedule_read_resources(cluster, NULL, &resources, err) < 0)
		return -1;
	for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
		cJSON_ArrayForEach (container, json_member(spec, lists[i]))
			if (!json_first(json_get(container, "resources")))
				json_set(container, "resources", cJSON_Duplicate(resources, true));
	return 0;
}

static int use_schedule(const struct cmd_context *context, struct places *places, struct err *err)
{
	struct consul_cluster *cluster = places->cluster;
	_cleanup_json_ cJSON *last = NULL, *claim = NULL;

	if (schedule_find(context, cluster, &last, err) < 0)
		return -1;
	if (snapshot_pod_settings(json_at(last, SCHEDULE_TEMPLATE)).image) {
		places->template = cJSON_Duplicate(json_at(last, SCHEDULE_TEMPLATE), true);
		places->has_cron_job = !schedule_is_removed(last);
		return fit_to_namespace(places, err);
	}
	if (read_object(places, KUBE_CLAIMS, "-snapshots", &claim, err) < 0)
		return -1;
	if (claim) {
		cmd_notify(context, "No snapshot schedule exists, so only persistentvolumeclaim/%s-snapshots is read.",
		           cluster_name(cluster));
		return make_template(NULL, places, err);
	}
	err_set(err, ERR_NOT_FOUND, "%s/%s has no snapshot schedule", cluster->namespace_name, cluster_name(cluster));
	return err_hint(err, "to read snapshots from an rclone remote, add --from REMOTE and --remote-secret NAME");
}

void places_close(struct places *places)
{
	temporary_pod_close(&places->pod);
}

int places_open(const struct cmd_context *context, struct places *places, bool is_remote, struct err *err)
{
	struct temporary_pod *pod = &places->pod;

	if (pod->path && places->pod_reads_remote == is_remote)
		return 0;
	places_close(places);
	places->pod_reads_remote = is_remote;
	pod->cluster = places->cluster;
	pod->deadline_ms = clock_monotonic_ms() + global_timeout_ms(context->global, TIMEOUT_MS);
	return temporary_pod_open(pod, places->template, is_remote ? SNAPSHOT_POD_REMOTE : SNAPSHOT_POD_CLAIM, err);
}

static int list_place(const struct cmd_context *context, struct places *places, bool is_remote, struct err *err)
{
	_cleanup_free_ char *listing = NULL;

	if (places_open(context, places, is_remote, err) == 0 &&
	    temporary_pod_run(&places->pod, is_remote ? "list_remote" : "list_claim", &listing, err) == 0) {
		schedule_print_warnings(context, listing);
		stored_list_add(&places->list, listing, is_remote);
		return 0;
	}
	if (is_remote)
		return err_wrap(err, "cannot read %s", places->settings.remote.path);
	return err_wrap(err, "cannot read persistentvolumeclaim/%s-snapshots", cluster_name(places->cluster));
}

int places_read_remote_time(const struct cmd_context *context, struct places *places, const char *name, struct err *err)
{
	/* The file names in a stored_list contain no characters that need shell quoting. */
	_cleanup_free_ char *line = xasprintf("read_remote_time %s", name), *output = NULL;

	if (places_open(context, places, true, err) < 0 || temporary_pod_run(&places->pod, line, &output, err) < 0)
		return err_wrap(err, "cannot read %s", places->settings.remote.path);
	stored_list_add(&places->list, output, true);
	return 0;
}

bool places_is_own(const struct places *places, const struct stored_snapshot *item)
{
	return !item->is_remote || !places->settings.series || str_equal(item->series, places->settings.series);
}

int places_read(const struct cmd_context *context, const struct snapshot_remote *from, struct places *ret,
                struct err *err)
{
	const bool is_given = !str_is_empty(from->path);

	if (!is_given && (from->secret || from->account || from->image))
		return err_set(err, ERR_USAGE, "--remote-secret, --service-account and --rclone-image require --from");
	if (remote_name_check(from->path, "--from", err) < 0 || connect_open(context, &ret->cluster, err) < 0)
		return -1;
	if ((is_given ? make_template(from, ret, err) : use_schedule(context, ret, err)) < 0)
		return -1;
	ret->settings = snapshot_pod_settings(ret->template);
	if (!ret->settings.has_claim && !ret->settings.remote.path)
		return err_set(err, ERR_INVALID,
		               "the CronJob of cluster \"%s\" has neither a PVC nor remote storage for its snapshots",
		               cluster_name(ret->cluster));
	if (!ret->settings.has_claim || !ret->settings.remote.path)
		return list_place(context, ret, !ret->settings.has_claim, err);
	/*
	 * Only one temporary pod exists at a time, and the last one keeps running. The PVC is read last, so that
	 * `fetch`, which prefers the PVC, can reuse that pod.
	 */
	for (int is_remote = 1; is_remote >= 0; is_remote--) {
		if (list_place(context, ret, is_remote, err) == 0)
			continue;
		if (ret->is_partial || err->kind == ERR_INTERRUPTED)
			return -1;
		cmd_notify(context, "Warning: %s", err->message);
		err_release(err);
		ret->is_partial = true;
	}
	return 0;
}

void places_release(struct places *places)
{
	places_close(places);
	stored_list_release(&places->list);
	cJSON_Delete(places->template);
}

char *places_command(const char *command, const struct snapshot_remote *from)
{
	struct buf words = BUF_TEXT;

	buf_addf(&words, "snapshot %s", command);
	connect_add_option(&words, "from", from->path);
	connect_add_option(&words, "remote-secret", from->secret);
	connect_add_option(&words, "service-account", from->account);
	connect_add_option(&words, "rclone-image", from->image);
	return buf_detach(&words);
}
