#include "places.h"

#include "cmd/common/connect.h"
#include "consul/manifest/pod.h"
#include "kube/rest/resource.h"
#include "util/clock.h"
#include "util/json.h"

#define TIMEOUT_MS ((int64_t)5 * 60 * 1000)

/* Without --name. False: no servers have another name than the default. */
static bool finds_servers(const struct cmd_context *context, struct consul_cluster *cluster)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_err_ struct err none = ERR_INIT;

	if (cluster->name || cluster_observe(cluster, OBSERVE_ANY_WORKLOAD, CLUSTER_OBSERVE_MS, &state, &none) < 0)
		return false;
	connect_notify_found(context, &state);
	return !str_equal(state.set.name, OBSERVE_DEFAULT_NAME);
}

/* The CronJob comes first: it may be all that is left of a cluster. */
static int find_cron_job(const struct cmd_context *context, struct consul_cluster *cluster, cJSON **ret_json,
                         struct err *err)
{
	if (schedule_read_cron_job(cluster, clock_monotonic_ms() + TIMEOUT_MS, ret_json, err) < 0)
		return -1;
	if (*ret_json || !finds_servers(context, cluster))
		return 0;
	return schedule_read_cron_job(cluster, clock_monotonic_ms() + TIMEOUT_MS, ret_json, err);
}

static int use_schedule(const struct cmd_context *context, struct places *places, struct err *err)
{
	struct consul_cluster *cluster = places->cluster;
	_cleanup_json_ cJSON *cron_job = NULL;

	if (find_cron_job(context, cluster, &cron_job, err) < 0)
		return -1;
	places->template = cJSON_Duplicate(json_at(cron_job, SCHEDULE_TEMPLATE), true);
	places->settings = snapshot_pod_settings(places->template);
	if (places->settings.image && (places->settings.has_claim || places->settings.remote.path))
		return 0;
	err_set(err, ERR_NOT_FOUND, "%s/%s has no schedule for snapshots", cluster->namespace_name,
	        cluster_name(cluster));
	err_hint(err, "to read a remote, add --from REMOTE and --remote-secret NAME");
	return printed_hint_command(err, cluster_target(cluster),
	                            "if its claim still exists, make the schedule again, which uses the same claim",
	                            "snapshot schedule");
}

bool places_assigns_ids(const struct consul_cluster *cluster)
{
	_cleanup_free_ char *path = kube_object_path(KUBE_NAMESPACES, NULL, cluster->namespace_name);
	_cleanup_err_ struct err ignored = ERR_INIT;
	_cleanup_json_ cJSON *json = NULL;

	return kube_get_optional(cluster->client, path, clock_monotonic_ms() + CLUSTER_OBSERVE_MS, &json, &ignored) ==
	           0 &&
	       pod_ids_are_assigned(json);
}

static void use_remote(const struct snapshot_remote *from, struct places *places)
{
	places->settings = (struct schedule_settings){ .namespace_name = places->cluster->namespace_name,
		                                       .name = cluster_name(places->cluster),
		                                       .assigns_ids = places_assigns_ids(places->cluster),
		                                       .remote = *from };
	places->template = snapshot_pod_template(&places->settings);
}

static int list_place(const struct cmd_context *context, struct places *places, bool is_remote, struct err *err)
{
	struct temporary_pod *pod = is_remote ? &places->remote : &places->claim;
	_cleanup_free_ char *listing = NULL;

	pod->cluster = places->cluster;
	pod->deadline_ms = clock_monotonic_ms() + global_timeout_ms(context->global, TIMEOUT_MS);
	if (temporary_pod_open(pod, places->template, is_remote ? SNAPSHOT_POD_REMOTE : SNAPSHOT_POD_CLAIM, err) == 0 &&
	    temporary_pod_run(pod, is_remote ? "list_remote" : "list_claim", &listing, err) == 0) {
		stored_list_add(&places->list, listing, is_remote);
		return 0;
	}
	if (is_remote)
		return err_wrap(err, "cannot read %s", places->settings.remote.path);
	return err_wrap(err, "cannot read persistentvolumeclaim/%s-snapshots", cluster_name(places->cluster));
}

int places_read(const struct cmd_context *context, const struct snapshot_remote *from, struct places *ret,
                struct err *err)
{
	const bool is_given = !str_is_empty(from->path);

	if (!is_given && (from->secret || from->account || from->image))
		return err_set(err, ERR_USAGE, "--remote-secret, --service-account and --rclone-image need --from");
	if (schedule_check_remote(from->path, "--from", err) < 0 || connect_open(context, &ret->cluster, err) < 0)
		return -1;
	if (is_given)
		use_remote(from, ret);
	else if (use_schedule(context, ret, err) < 0)
		return -1;
	if (!ret->settings.has_claim || !ret->settings.remote.path)
		return list_place(context, ret, !ret->settings.has_claim, err);
	for (int is_remote = 0; is_remote <= 1; is_remote++) {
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
	temporary_pod_close(&places->claim);
	temporary_pod_close(&places->remote);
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
