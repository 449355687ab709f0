/*
 * Implements `kubectl consul uninstall`, which deletes the objects that `deploy` created. Data and keys are deleted
 * only with --delete-data and --delete-keys.
 */
#include <stdlib.h>

#include "cmd/cmd.h"
#include "cmd/common/change.h"
#include "cmd/common/connect.h"
#include "cmd/common/keep_claims.h"
#include "cmd/common/snapshot_first.h"
#include "consul/backup/schedule.h"
#include "consul/deploy/claim_retention.h"
#include "consul/deploy/record_configmap.h"
#include "consul/health/remedies/snapshot_advice.h"
#include "consul/model/labels.h"
#include "consul/run/poller.h"
#include "kube/objects/delete.h"
#include "kube/rest/batch.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

#define TIMEOUT_MS  ((int64_t)5 * 60 * 1000)
#define INTERVAL_MS ((int64_t)500)

/* Groups the objects by when they are deleted: always, with --delete-data, or with --delete-keys. */
enum part { PART_CLUSTER, PART_DATA, PART_KEYS };

enum how {
	BY_LABEL,    /* Found by the plugin's managed-by label. */
	OF_SERVERS,  /* Created by the StatefulSet without that label. Found by the servers' labels and by name. */
	IF_SERVED,   /* Like BY_LABEL, but some Kubernetes versions do not serve this API version. */
	IF_POSSIBLE, /* Like IF_SERVED, but also skipped if RBAC forbids listing the kind, as an old role may. */
};

/*
 * Lists the kinds in the order of deletion. The servers come first, so that they can leave the cluster while their
 * Service still exists.
 */
static const struct kind {
	enum kube_resource resource;
	const char *shown; /* The kind as kubectl prints it. */
	enum part part;
	enum how how;
} kinds[] = {
	{ KUBE_STATEFULSETS, "statefulset.apps", PART_CLUSTER, BY_LABEL },
	{ KUBE_CRONJOBS, "cronjob.batch", PART_CLUSTER, IF_POSSIBLE },
	{ KUBE_BUDGETS, "poddisruptionbudget.policy", PART_CLUSTER, IF_SERVED },
	{ KUBE_BUDGETS_BETA, "poddisruptionbudget.policy", PART_CLUSTER, IF_SERVED },
	{ KUBE_NETWORK_POLICIES, "networkpolicy.networking.k8s.io", PART_CLUSTER, IF_POSSIBLE },
	{ KUBE_INGRESSES, "ingress.networking.k8s.io", PART_CLUSTER, IF_POSSIBLE },
	{ KUBE_SERVICES, "service", PART_CLUSTER, BY_LABEL },
	{ KUBE_CONFIGMAPS, "configmap", PART_CLUSTER, BY_LABEL },
	{ KUBE_SERVICE_ACCOUNTS, "serviceaccount", PART_CLUSTER, BY_LABEL },
	{ KUBE_CLAIMS, "persistentvolumeclaim", PART_DATA, OF_SERVERS },
	{ KUBE_CLAIMS, "persistentvolumeclaim", PART_DATA, BY_LABEL },
	{ KUBE_CERTIFICATES, "certificate.cert-manager.io", PART_KEYS, IF_POSSIBLE },
	{ KUBE_SECRETS, "secret", PART_KEYS, BY_LABEL },
};

struct uninstall_options {
	bool yes;
	bool data;
	bool keys;
	const char *snapshot_path;
	enum change_dry_run dry_run;
};

static const struct option uninstall_option_table[] = {
	OPTION(struct uninstall_options, data, OPTION_FLAG, "delete-data",
	       .help = "Also delete the servers' data (PersistentVolumeClaims) and the ConfigMap that records their "
	               "settings."),
	OPTION(struct uninstall_options, keys, OPTION_FLAG, "delete-keys",
	       .help = "Also delete the Secrets with the gossip key, certificates and ACL tokens. If you keep the "
	               "data, you need these Secrets to use it again."),
	OPTION(struct uninstall_options, snapshot_path, OPTION_STRING, "snapshot", .value_name = "FILE",
	       .complete = COMPLETE_FILE,
	       .help = "Save a snapshot of Consul's data to this new file before deleting anything. The file contains "
	               "all secrets stored in Consul."),
	OPTION(struct uninstall_options, yes, OPTION_FLAG, "yes", .letter = 'y',
	       .help = "Do not ask for confirmation. Required in scripts."),
	CHANGE_OPTION_DRY_RUN(struct uninstall_options, dry_run),
	{ 0 },
};

/* Describes one Kubernetes object that belongs to the cluster. */
struct found {
	const struct kind *kind;
	enum part part; /* Usually the kind's part; see take_item for the exceptions. */
	char *name;
	char *uid;
	char *volume; /* The PersistentVolume of a PVC, or NULL. */
};

struct uninstall {
	struct change_run base;
	const struct uninstall_options *options;
	struct found *objects;
	size_t object_count;
	cJSON *set, *record; /* The StatefulSet and the ConfigMap that records its settings, or NULL. */
	cJSON *schedule;     /* The CronJob for snapshots, or NULL. */
	struct machines machines;
	bool is_recorded;     /* Whether the record ConfigMap is known to have the StatefulSet's latest settings. */
	bool owns_claims;     /* Whether deleting the StatefulSet would also delete PVCs. */
	struct strv doomed;   /* Server PVCs that Kubernetes deletes with their pods, regardless of the options. */
	struct strv retained; /* PersistentVolumes that remain after their PVCs are deleted. */
	bool volumes_unread;  /* Whether the reclaim policy of a volume could not be read. */
};

static void forget_objects(struct uninstall *uninstall)
{
	for (size_t i = 0; i < uninstall->object_count; i++) {
		free(uninstall->objects[i].name);
		free(uninstall->objects[i].uid);
		free(uninstall->objects[i].volume);
	}
	free(uninstall->objects);
	cJSON_Delete(uninstall->set);
	cJSON_Delete(uninstall->record);
	cJSON_Delete(uninstall->schedule);
	machines_release(&uninstall->machines);
	strv_release(&uninstall->doomed);
	strv_release(&uninstall->retained);
	*uninstall = (struct uninstall){ .base = uninstall->base, .options = uninstall->options };
}

/* ----------------------------------------------------------------------------------------- what there is */

static char *list_path(const struct uninstall *uninstall, const struct kind *kind)
{
	const char *labels = kind->how == OF_SERVERS
	                         ? "app.kubernetes.io/name=consul,app.kubernetes.io/component=server"
	                         : "app.kubernetes.io/managed-by=" MANIFEST_MANAGED_BY;
	_cleanup_free_ char *selector =
	    xasprintf("%s,app.kubernetes.io/instance=%s", labels, uninstall->base.cluster->name);

	return kube_selector_path(kind->resource, uninstall->base.cluster->namespace_name, selector);
}

/*
 * Returns true if `name` is the name of a server pod (CLUSTER-N) or of its PVC (data-CLUSTER-N). Matching labels are
 * not enough, because Helm charts put the same labels on their own pods and PVCs.
 */
static bool is_of_servers(const struct uninstall *uninstall, const struct kind *kind, const char *name)
{
	_cleanup_free_ char *base =
	    xasprintf("%s%s", kind->part == PART_DATA ? "data-" : "", uninstall->base.cluster->name);

	return kube_ordinal(base, name) >= 0;
}

/*
 * Returns true if the object was already found. Kubernetes 1.21 to 1.24 list a PodDisruptionBudget under both API
 * versions.
 */
static bool is_known(const struct uninstall *uninstall, const char *uid)
{
	for (size_t i = 0; i < uninstall->object_count; i++)
		if (str_equal(uninstall->objects[i].uid, uid))
			return true;
	return false;
}

/*
 * Returns true if the StatefulSet owns the PVC. Kubernetes sets this owner if
 * persistentVolumeClaimRetentionPolicy.whenDeleted is Delete.
 */
static bool is_owned_by_set(const struct uninstall *uninstall, const cJSON *claim)
{
	const cJSON *owner;

	cJSON_ArrayForEach (owner, json_at(claim, "metadata.ownerReferences"))
		if (uninstall->set &&
		    str_equal(json_string_at(owner, "uid"), json_string_at(uninstall->set, "metadata.uid")))
			return true;
	return false;
}

/*
 * Returns true if Kubernetes will delete the object even if `uninstall` does not. This happens if a pod owns the
 * object, as with the PVC retention policy whenScaled: Delete. It also happens if the object is already marked for
 * deletion, and only waits for a pod to terminate.
 */
static bool goes_anyway(const cJSON *item)
{
	const cJSON *owner;

	cJSON_ArrayForEach (owner, json_at(item, "metadata.ownerReferences"))
		if (str_equal(json_string_at(owner, "kind"), "Pod"))
			return true;
	return json_at(item, "metadata.deletionTimestamp") != NULL;
}

static bool is_scaled_away(const struct uninstall *uninstall, const char *claim)
{
	_cleanup_free_ char *base = xasprintf("data-%s", uninstall->base.cluster->name);

	return uninstall->set && kube_ordinal(base, claim) >= json_int_at(uninstall->set, "spec.ordinals.start", 0) +
	                                                          json_int_at(uninstall->set, "spec.replicas", 1);
}

static void take_item(struct uninstall *uninstall, const struct kind *kind, const cJSON *item, const char *name)
{
	const char *set_name = uninstall->base.cluster->name;
	_cleanup_free_ char *record_name = xasprintf("%s" RECORD_SUFFIX, set_name);
	bool is_record = kind->resource == KUBE_CONFIGMAPS && str_equal(name, record_name);
	_cleanup_free_ char *schedule_name = xasprintf("%s-snapshot", set_name);
	_cleanup_free_ char *cron_job_name = schedule_cron_job_name(set_name);
	_cleanup_free_ char *machines_name = xasprintf("%s" MACHINES_SUFFIX, set_name);
	bool is_of_machines = kind->resource == KUBE_CONFIGMAPS && str_equal(name, machines_name);
	bool stays_with_data = is_record || is_of_machines ||
	                       ((kind->resource == KUBE_CONFIGMAPS || kind->resource == KUBE_NETWORK_POLICIES) &&
	                        str_equal(name, schedule_name));

	if (kind == &kinds[0] && str_equal(name, set_name)) {
		uninstall->set = cJSON_Duplicate(item, true);
		uninstall->owns_claims = claim_retention_is_at_risk(item);
	}
	if (kind->resource == KUBE_CRONJOBS && str_equal(name, cron_job_name))
		uninstall->schedule = cJSON_Duplicate(item, true);
	if (is_of_machines)
		machines_decode(item, &uninstall->machines);
	if (is_record)
		uninstall->record = cJSON_Duplicate(item, true);
	uninstall->owns_claims |= kind->part == PART_DATA && is_owned_by_set(uninstall, item);
	if (kind->how == OF_SERVERS && goes_anyway(item) && !is_scaled_away(uninstall, name))
		strv_add(&uninstall->doomed, name);
	*ARRAY_PUSH(uninstall->objects, uninstall->object_count) = (struct found){
		.kind = kind,
		.part = goes_anyway(item) ? PART_CLUSTER
		        : stays_with_data ? PART_DATA
		                          : kind->part,
		.name = xstrdup(name),
		.uid = xstrdup(json_string_at(item, "metadata.uid")),
		.volume = xstrdup_null(json_string_at(item, "spec.volumeName")),
	};
}

static void take_list(struct uninstall *uninstall, const struct kind *kind, const cJSON *list)
{
	const cJSON *item;

	cJSON_ArrayForEach (item, json_get(list, "items")) {
		const char *name = json_string_at(item, "metadata.name"), *uid = json_string_at(item, "metadata.uid");

		if (!name || !uid || is_known(uninstall, uid) ||
		    (kind->how == OF_SERVERS && !is_of_servers(uninstall, kind, name)))
			continue;
		take_item(uninstall, kind, item, name);
	}
}

/* Returns true if the error from listing this kind can be treated as an empty list. */
static bool may_fail(const struct kind *kind, const struct err *err)
{
	return (err->kind == ERR_NOT_FOUND && kind->how >= IF_SERVED) ||
	       (err->kind == ERR_FORBIDDEN && kind->how == IF_POSSIBLE);
}

/* Lists the cluster's objects. For Secrets, only the metadata is requested. */
static int find_objects(struct uninstall *uninstall, struct err *err)
{
	_cleanup_batch_ struct kube_batch batch =
	    KUBE_BATCH(uninstall->base.cluster->client, uninstall->base.deadline_ms);

	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
		kube_batch_add(&batch, list_path(uninstall, &kinds[i]),
		               (struct kube_call){ .wants_metadata = kinds[i].part == PART_KEYS });
	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
		if (!may_fail(&kinds[i], &batch.calls[i]->err) && err_move(err, &batch.calls[i]->err) < 0)
			return -1;
		take_list(uninstall, &kinds[i], batch.calls[i]->json);
	}
	return 0;
}

static bool goes(const struct uninstall *uninstall, const struct found *object)
{
	switch (object->part) {
	case PART_CLUSTER:
		return true;
	case PART_DATA:
		return uninstall->options->data;
	case PART_KEYS:
		return uninstall->options->keys;
	}
	return false;
}

/*
 * Finds the PersistentVolumes with the reclaim policy Retain. A failed request is not an error, because few users are
 * allowed to read PersistentVolumes.
 */
static int read_volumes(struct uninstall *uninstall, struct err *err)
{
	_cleanup_batch_ struct kube_batch batch =
	    KUBE_BATCH(uninstall->base.cluster->client, uninstall->base.deadline_ms);

	for (size_t i = 0; i < uninstall->object_count; i++)
		if (uninstall->objects[i].volume && goes(uninstall, &uninstall->objects[i]))
			kube_batch_get(&batch, kube_object_path(KUBE_VOLUMES, NULL, uninstall->objects[i].volume));
	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	for (size_t i = 0; i < batch.count; i++) {
		const char *name = json_string_at(batch.calls[i]->json, "metadata.name");

		uninstall->volumes_unread |= !name;
		if (name &&
		    str_equal(json_string_at(batch.calls[i]->json, "spec.persistentVolumeReclaimPolicy"), "Retain"))
			strv_add(&uninstall->retained, name);
	}
	return 0;
}

static bool has_claims(const struct uninstall *uninstall)
{
	for (size_t i = 0; i < uninstall->object_count; i++)
		if (uninstall->objects[i].kind->part == PART_DATA)
			return true;
	return false;
}

static bool has_anything_to_do(const struct uninstall *uninstall)
{
	for (size_t i = 0; i < uninstall->object_count; i++)
		if (goes(uninstall, &uninstall->objects[i]))
			return true;
	return false;
}

/* -------------------------------------------------------------------------------------- what is shown */

static void print_objects(const struct uninstall *uninstall, bool going, const char *heading)
{
	FILE *output = uninstall->base.context->output;
	bool is_first = true;

	for (size_t i = 0; i < uninstall->object_count; i++) {
		const struct found *object = &uninstall->objects[i];

		if (goes(uninstall, object) != going)
			continue;
		if (is_first)
			fprintf(output, "%s\n", heading);
		is_first = false;
		fprintf(output, "  %s/%s\n", object->kind->shown, object->name);
	}
}

static void print_fate_of_data(const struct uninstall *uninstall)
{
	const struct cmd_context *context = uninstall->base.context;
	const struct strv *retained = &uninstall->retained;
	_cleanup_free_ char *names = strv_join(retained, ", ", " and "), *line = NULL;
	_cleanup_buf_ struct buf out = BUF_TEXT;

	if (retained->count > 0)
		line = xasprintf("The data remains on PersistentVolume%s %s (reclaim policy Retain) until you delete "
		                 "it. The next deploy will not use this data.",
		                 PLURAL(retained->count), names);
	else if (uninstall->options->data && !uninstall->options->snapshot_path && has_claims(uninstall))
		line = xasprintf("The data will be lost%s. To save a copy first, add --snapshot FILE.",
		                 uninstall->volumes_unread
		                     ? ", unless its volumes have the reclaim policy Retain (not checked)"
		                     : "");
	if (line)
		cmd_add_line(&out, &context->output_term, line, "");
	fputs(buf_text(&out), context->output);
}

static void print_machines(const struct uninstall *uninstall)
{
	const struct cmd_context *context = uninstall->base.context;
	const bool keeps_all = !uninstall->options->data && !uninstall->options->keys;
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_buf_ struct buf out = BUF_TEXT;
	_cleanup_free_ char *list = NULL;

	machines_add_names(&uninstall->machines, &names);
	if (names.count == 0)
		return;
	list = list_names(&names);
	cmd_add_linef(
	    &out, &context->output_term, "", "These agents outside Kubernetes will lose their servers: %s. %s", list,
	    keeps_all ? "After the next deploy, restart these agents."
	              : "To join a new cluster, each agent needs new configuration files from `client machine`.");
	fputs(buf_text(&out), context->output);
}

static void print_plan(const struct uninstall *uninstall)
{
	const struct uninstall_options *options = uninstall->options;
	FILE *output = uninstall->base.context->output;

	print_objects(uninstall, true, "To be deleted:");
	print_objects(uninstall, false, "Kept, for the next deploy:");
	if (uninstall->set)
		fputs("Applications will lose their locks, and their access to services and keys.\n", output);
	if (claim_retention_deletes(uninstall->set) && !options->data)
		fputs("To keep the PVCs, their retention policy will be changed to Retain.\n"
		      "The next deploy will restore the policy whenDeleted: Delete.\n",
		      output);
	if (uninstall->schedule)
		fputs("The snapshot schedule will be removed.\n"
		      "To recreate it after the next deploy, run `snapshot schedule`.\n",
		      output);
	print_machines(uninstall);
	print_fate_of_data(uninstall);
	if (options->keys && !options->data && has_claims(uninstall))
		fprintf(output, "The data is kept, but it will be difficult to reuse without the Secrets.\n");
	fflush(output);
}

/*
 * Returns a fingerprint of the plan as a new string. The fingerprint changes if the plan or the StatefulSet's spec
 * changes.
 */
static char *plan_key(const struct uninstall *uninstall)
{
	struct buf key = BUF_TEXT;

	buf_addf(&key, "%lld %zu", (long long)json_int_at(uninstall->set, "metadata.generation", 0),
	         uninstall->retained.count);
	for (size_t i = 0; i < uninstall->object_count; i++)
		buf_addf(&key, " %s %d", uninstall->objects[i].uid, goes(uninstall, &uninstall->objects[i]));
	return buf_detach(&key);
}

/* ------------------------------------------------------------------------------------------- what is done */

static int save(struct uninstall *uninstall, struct err *err)
{
	struct change_run *base = &uninstall->base;
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	const struct server *server;

	if (cluster_observe(base->cluster, 0, CLUSTER_OBSERVE_MS, &state, err) < 0)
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

/*
 * Saves the cluster's settings in the record ConfigMap. A user with an outdated RBAC role may not be allowed to write
 * it. In that case, the previous record is deleted, so that the next deploy does not rely on it.
 */
static int save_record(struct uninstall *uninstall, struct err *err)
{
	const struct change_run *base = &uninstall->base;
	_cleanup_err_ struct err failure = ERR_INIT;

	if (!uninstall->set || uninstall->options->data)
		return 0;
	uninstall->is_recorded = record_is_current(uninstall->record, uninstall->set) ||
	                         record_save(base->cluster->client, base->cluster->namespace_name, base->cluster->name,
	                                     base->deadline_ms, NULL, &failure) == 0;
	if (uninstall->is_recorded)
		return 0;
	if (failure.kind != ERR_FORBIDDEN && failure.kind != ERR_REFUSED && failure.kind != ERR_INVALID)
		return err_move(err, &failure);
	cmd_notify(base->context,
	           "Warning: the cluster's settings were not recorded, so you must pass them to the next deploy: %s",
	           failure.message);
	for (size_t i = 0; i < uninstall->object_count; i++)
		if (uninstall->objects[i].kind->resource == KUBE_CONFIGMAPS &&
		    !str_ends_with(uninstall->objects[i].name, MACHINES_SUFFIX))
			uninstall->objects[i].part = PART_CLUSTER;
	return 0;
}

static int save_schedule(const struct uninstall *uninstall, struct err *err)
{
	const struct change_run *base = &uninstall->base;
	_cleanup_err_ struct err failure = ERR_INIT;

	if (!uninstall->schedule || uninstall->options->data ||
	    schedule_keep_copy(base->cluster, uninstall->schedule, base->deadline_ms, &failure) == 0)
		return 0;
	if (failure.kind == ERR_INTERRUPTED)
		return err_move(err, &failure);
	cmd_notify(base->context,
	           "Warning: the schedule's settings were not recorded, so you must pass them to the next `snapshot "
	           "schedule`: %s",
	           failure.message);
	return 0;
}

static int delete_object(struct uninstall *uninstall, const struct found *object, struct err *err)
{
	_cleanup_free_ char *path =
	    kube_object_path(object->kind->resource, uninstall->base.cluster->namespace_name, object->name);
	bool deleted = false;
	int status;

	/* A normal deletion of the StatefulSet would also delete the PVCs that it owns. */
	if (object->kind == &kinds[0] && uninstall->owns_claims && !uninstall->options->data)
		status = kube_start_deleting_alone(uninstall->base.cluster->client, path, object->uid,
		                                   uninstall->base.deadline_ms, err);
	else
		status = kube_delete_as_seen(uninstall->base.cluster->client, path, object->uid, NULL,
		                             uninstall->base.deadline_ms, &deleted, err);
	if (status < 0)
		return err_wrap(err, "cannot delete %s/%s", object->kind->shown, object->name);
	fprintf(uninstall->base.context->output, "%s/%s deleted\n", object->kind->shown, object->name);
	fflush(uninstall->base.context->output);
	return 0;
}

/*
 * Deletes a pod or ControllerRevision that the plugin created and that no longer has an owner. Other objects are left
 * alone.
 */
static int delete_orphan(struct uninstall *uninstall, const struct kind *kind, const cJSON *item, struct err *err)
{
	const char *name = json_string_at(item, "metadata.name"), *uid = json_string_at(item, "metadata.uid");
	_cleanup_free_ char *path = NULL;
	bool deleted = false;

	if (!name || !uid || !manifest_is_ours(item) || json_at(item, "metadata.ownerReferences") ||
	    json_at(item, "metadata.deletionTimestamp"))
		return 0;
	path = kube_object_path(kind->resource, uninstall->base.cluster->namespace_name, name);
	if (kube_delete_as_seen(uninstall->base.cluster->client, path, uid, NULL, uninstall->base.deadline_ms, &deleted,
	                        err) < 0)
		return err_wrap(err, "cannot delete %s/%s, whose StatefulSet no longer exists", kind->shown, name);
	return 0;
}

/*
 * Deletes the orphaned ControllerRevisions, because a later cluster with the same name would adopt them as its own
 * history. It is not an error if the user's RBAC role does not allow deleting them.
 *
 * The caller skips this step if the data is kept but the record ConfigMap is not known to be current. The revisions
 * may then be the best remaining description of the cluster's settings.
 */
static int delete_revisions(struct uninstall *uninstall, struct err *err)
{
	const struct kind revisions = { KUBE_REVISIONS, "controllerrevision.apps", PART_CLUSTER, IF_POSSIBLE };
	_cleanup_free_ char *path = list_path(uninstall, &revisions);
	_cleanup_json_ cJSON *list = NULL;
	_cleanup_err_ struct err failure = ERR_INIT;
	const cJSON *item;

	if (kube_get_optional(uninstall->base.cluster->client, path, uninstall->base.deadline_ms, &list, err) < 0)
		return -1;
	cJSON_ArrayForEach (item, json_get(list, "items"))
		if (delete_orphan(uninstall, &revisions, item, &failure) < 0)
			return may_fail(&revisions, &failure) ? 0 : err_move(err, &failure);
	return 0;
}

/* Counts the remaining server pods, and deletes the orphaned pods that Kubernetes would not delete. */
static int count_pods(struct uninstall *uninstall, int *ret_count, struct err *err)
{
	const struct kind pods = { KUBE_PODS, "pod", PART_CLUSTER, OF_SERVERS };
	_cleanup_free_ char *path = list_path(uninstall, &pods);
	_cleanup_(kube_call_release) struct kube_call call = { .path = path, .wants_metadata = true };

	const cJSON *item;

	if (kube_client_do(uninstall->base.cluster->client, &call, uninstall->base.deadline_ms, err) < 0)
		return -1;
	*ret_count = 0;
	cJSON_ArrayForEach (item, json_get(call.json, "items")) {
		const char *name = json_string_at(item, "metadata.name");

		if (!name || !is_of_servers(uninstall, &pods, name))
			continue;
		++*ret_count;
		if (delete_orphan(uninstall, &pods, item, err) < 0)
			return -1;
	}
	return 0;
}

static int fail_with_pods(const struct uninstall *uninstall, int count, struct err *err)
{
	err_set(err, ERR_TIMEOUT, "%d pod%s of cluster %s %s still running", count, PLURAL(count),
	        uninstall->base.cluster->name, count == 1 ? "is" : "are");
	return printed_hint(err, cluster_target(uninstall->base.cluster),
	                    "if another tool created these pods, first delete the cluster with that tool; to list the "
	                    "pods: kubectl get pods {namespace}");
}

/*
 * Waits until the server pods have terminated. The servers need time to leave the cluster and write their data, and
 * Kubernetes would not remove a PVC before its pod anyway.
 */
static int wait_for_pods(struct uninstall *uninstall, struct err *err)
{
	struct change_run *base = &uninstall->base;
	_cleanup_(poller_release) struct poller poller =
	    poller_on(base->cluster, INTERVAL_MS, base->deadline_ms - INTERVAL_MS);
	int count = 0;

	while (poller_next(&poller, err) && count_pods(uninstall, &count, err) == 0) {
		_cleanup_free_ char *line = xasprintf("Waiting for %d pod%s to terminate", count, PLURAL(count));

		if (count == 0)
			return uninstall->is_recorded || uninstall->options->data ? delete_revisions(uninstall, err)
			                                                          : 0;
		if (poller_wait(&poller, line))
			fprintf(base->context->messages, "%s\n", line);
		if (poller_is_last(&poller))
			return fail_with_pods(uninstall, count, err);
	}
	return -1;
}

static int delete_all(struct uninstall *uninstall, struct err *err)
{
	bool has_waited = false;

	for (size_t i = 0; i < uninstall->object_count; i++) {
		const struct found *object = &uninstall->objects[i];

		if (!goes(uninstall, object))
			continue;
		/*
		 * The StatefulSet is deleted first. Wait for its pods to terminate before deleting anything else. The
		 * wait also protects PVCs that are used by pods that `deploy` did not create: those pods keep running,
		 * so the wait times out before any PVC is deleted.
		 */
		if (!has_waited && object->kind != &kinds[0]) {
			if (wait_for_pods(uninstall, err) < 0)
				return -1;
			has_waited = true;
		}
		if (delete_object(uninstall, object, err) < 0)
			return -1;
	}
	return has_waited ? 0 : wait_for_pods(uninstall, err);
}

/*
 * Records the time at which the servers stopped. The next deploy also works without this time, so the function fails
 * only when interrupted.
 */
static int record_stop(const struct uninstall *uninstall, struct err *err)
{
	const struct consul_cluster *cluster = uninstall->base.cluster;
	_cleanup_err_ struct err failure = ERR_INIT;

	if (!uninstall->is_recorded || record_save_stopped(cluster->client, cluster->namespace_name, cluster->name,
	                                                   uninstall->set, uninstall->base.deadline_ms, &failure) == 0)
		return 0;
	return failure.kind == ERR_INTERRUPTED ? err_move(err, &failure) : 0;
}

/* Deletes the objects, and finally the Lease. The caller must hold the Lease. */
static int delete_with_lease(struct uninstall *uninstall, struct err *err)
{
	struct change_run *base = &uninstall->base;
	_cleanup_free_ char *name = cluster_lease_name(base->cluster);
	_cleanup_free_ char *path = kube_object_path(KUBE_LEASES, base->cluster->namespace_name, name);
	_cleanup_(kube_call_release) struct kube_call call = { .method = KUBE_DELETE, .path = path };
	int status = uninstall->options->snapshot_path ? save(uninstall, err) : 0;

	change_renew_clock(base, 0);
	if (status == 0)
		status = save_record(uninstall, err);
	if (status == 0)
		status = save_schedule(uninstall, err);
	if (status == 0 && uninstall->owns_claims && !uninstall->options->data)
		status = keep_claims(base->context, base->cluster, uninstall->set, base->deadline_ms, err);
	if (status == 0)
		status = delete_all(uninstall, err);
	if (status == 0)
		status = record_stop(uninstall, err);
	change_give_lease_back(base);
	if (status < 0 || kube_client_try(base->cluster->client, &call, base->deadline_ms, err) < 0)
		return -1;
	if (call.err.kind != ERR_NOT_FOUND && err_move(err, &call.err) < 0)
		return -1;
	fprintf(base->context->output, "lease.coordination.k8s.io/%s deleted\n", name);
	return 0;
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
		return err_hint(
		    err, "use --name to select another cluster, or `helm uninstall` for a cluster installed with Helm");
	if (str_equal(state.set.managed_by, MANIFEST_MANAGED_BY))
		return printed_hint(err, cluster_target(any),
		                    "to delete the cluster \"%s\": kubectl consul uninstall {set}", state.set.name);
	return err_hint(err,
	                "%s \"%s\" runs Consul servers, but another tool created it; for a cluster installed with "
	                "Helm, use `helm uninstall`",
	                kube_workload_kind(state.set.workload), state.set.name);
}

static int refuse_doomed(const struct uninstall *uninstall, struct err *err)
{
	_cleanup_free_ char *names = list_names(&uninstall->doomed);
	const bool is_one = uninstall->doomed.count == 1;
	const bool are_all = (int64_t)uninstall->doomed.count >= json_int_at(uninstall->set, "spec.replicas", 1);

	err_set(err, ERR_REFUSED,
	        "%s would be lost: PVC%s %s %s being deleted, and Kubernetes will remove %s together with the pod%s",
	        are_all ? "the data" : "some copies of the data", is_one ? "" : "s", names, is_one ? "is" : "are",
	        is_one ? "it" : "them", is_one ? "" : "s");
	if (are_all)
		err_hint(err, "add --snapshot FILE to save the data first, or --delete-data if you do not need it");
	else
		printed_hint(err, cluster_target(uninstall->base.cluster),
		             "add --snapshot FILE to save the data, or first give the server a new PVC: kubectl consul "
		             "replace %s {set}",
		             uninstall->doomed.items[0] + strlen("data-"));
	return err_label(err, "refused");
}

static int make_plan(struct uninstall *uninstall, struct err *err)
{
	const struct uninstall_options *options = uninstall->options;

	forget_objects(uninstall);
	if (find_objects(uninstall, err) < 0)
		return -1;
	if (!has_anything_to_do(uninstall))
		return fail_without_objects(uninstall, err);
	if (uninstall->doomed.count > 0 && !options->data && !options->snapshot_path)
		return refuse_doomed(uninstall, err);
	return read_volumes(uninstall, err);
}

static int read_again(struct change_run *base, void *context, struct err *err)
{
	_cleanup_free_ char *shown = plan_key(context), *now = NULL;

	if (make_plan(context, err) < 0)
		return -1;
	now = plan_key(context);
	base->has_changed = !str_equal(shown, now);
	return 0;
}

static int run(struct uninstall *uninstall, struct err *err)
{
	const struct uninstall_options *options = uninstall->options;
	struct change_run *base = &uninstall->base;

	if (options->snapshot_path && save_check_path(options->snapshot_path, err) < 0)
		return -1;
	if (change_begin(base, err) < 0)
		return -1;
	/*
	 * Use only the named cluster, without discovery. Otherwise, repeating `uninstall` after this cluster is gone
	 * could find and delete another cluster in the namespace.
	 */
	base->cluster = connect_set(base->context, base->context->global->name);
	change_begin_clock(base);
	if (make_plan(uninstall, err) < 0)
		return -1;
	do {
		print_plan(uninstall);
		if (options->dry_run != CHANGE_DRY_RUN_NONE) {
			fputs("dry run: nothing was changed\n", base->context->output);
			return 0;
		}
		if (change_approve(base, read_again, uninstall, err) < 0)
			return -1;
	} while (base->has_changed);
	return delete_with_lease(uninstall, err);
}

static int run_uninstall(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct uninstall_options *options = context->options;
	const struct change change = { .label = "uninstall",
		                       .yes = options->yes,
		                       .timeout_ms = global_timeout_ms(context->global, TIMEOUT_MS) };
	struct uninstall uninstall = { .base = CHANGE_RUN_INIT(context, &change), .options = options };
	int status;

	(void)ret_exit_code;
	status = run(&uninstall, err);
	change_give_lease_back(&uninstall.base);
	forget_objects(&uninstall);
	change_end(&uninstall.base);
	return status;
}

const struct command cmd_uninstall = {
	.name = "uninstall",
	.group = "Cluster Management Commands",
	.summary = "Delete a cluster created by deploy",
	.also = "delete remove destroy undeploy",
	.options = uninstall_option_table,
	.options_size = sizeof(struct uninstall_options),
	.run = run_uninstall,
};
