#include "consul/run/partition_override.h"

#include <string.h>

#include "consul/model/labels.h"
#include "kube/rest/patch.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

/*
 * This limits the attempts to patch the StatefulSet. Restoring the partition takes two patches. The limit is higher
 * because a patch can conflict with a status update by Kubernetes, and must then be repeated.
 */
#define PATCHES_MAX 10

#define STRATEGY "f:updateStrategy"
#define REPLICAS "f:replicas"

/* ------------------------------------------------------------------------------------- managedFields */

/*
 * Returns the key of a managedFields entry as a new string, for example "helm/Apply". The operation is included because
 * Helm 3 and Helm 4 have separate entries.
 */
static char *key_of(const cJSON *entry)
{
	return xasprintf("%s/%s", json_string_or(entry, "manager", ""), json_string_or(entry, "operation", ""));
}

/*
 * Returns whether the key (see key_of) identifies one of the plugin's own managedFields entries. The plugin overrides
 * the partition as the field manager MANIFEST_STATE_MANAGER. MANIFEST_MANAGED_BY also matches, because earlier releases
 * used that field manager.
 */
static bool is_our_key(const char *key)
{
	return str_equal(key, MANIFEST_STATE_MANAGER "/Update") || str_equal(key, MANIFEST_MANAGED_BY "/Update");
}

/*
 * Sets `field` under "f:spec" in a managedFields entry, or removes it if `value` is NULL. An empty "f:spec" is removed
 * too, so that Kubernetes drops the entry if it owns no other fields.
 */
static void set_field(cJSON *entry, const char *field, cJSON *value)
{
	cJSON *fields = json_member(entry, "fieldsV1");
	cJSON *spec = json_member(fields, "f:spec");

	if (!cJSON_IsObject(spec)) {
		cJSON_Delete(value);
		return;
	}
	json_set(spec, field, value);
	if (!spec->child)
		json_set(fields, "f:spec", NULL);
}

/*
 * Returns whether the operation of the managedFields entry is Update. give_replicas removes the replicas field only
 * from such entries. It does not remove the field from an Apply entry, because that entry lists the fields in the
 * configuration that its manager applied.
 */
static bool is_update(const cJSON *entry)
{
	return str_equal(json_string_at(entry, "operation"), "Update");
}

static void give_replicas(cJSON *entries, const struct owner *owner)
{
	cJSON *entry, *last = NULL;

	cJSON_ArrayForEach (entry, entries) {
		if (owner_is_manager(owner, entry) && json_at(entry, "fieldsV1.f:spec") && (!last || is_update(last)))
			last = entry;
		else if (!owner_is_manager(owner, entry) && is_update(entry))
			set_field(entry, REPLICAS, NULL);
	}
	if (last && !owner->has_replicas)
		set_field(last, REPLICAS, cJSON_CreateObject());
}

/*
 * Edits the managedFields `entries` to return the ownership of updateStrategy from the plugin to the earlier field
 * managers. `managers` lists those managers, and comes from the annotation OWNER_ANNOTATION_HELD. It is NULL if a user
 * or tool has set a different partition since the annotation was written. In that case, only the plugin's ownership is
 * removed.
 */
static void give_strategy(cJSON *entries, const cJSON *managers)
{
	cJSON *entry;

	cJSON_ArrayForEach (entry, entries) {
		_cleanup_free_ char *key = key_of(entry);
		const cJSON *fields = json_get(managers, key);

		if (fields || is_our_key(key))
			set_field(entry, STRATEGY, cJSON_Duplicate(fields, true));
	}
}

/* ------------------------------------------------------------------------------------------- patches */

static bool is_lifted(const cJSON *set)
{
	return str_equal(json_string_at(set, "spec.updateStrategy.type"), "OnDelete");
}

static int64_t partition_of(const cJSON *spec)
{
	return json_int_at(spec, "updateStrategy.rollingUpdate.partition", 0);
}

/*
 * Returns a merge patch that sets the annotation to `note`, managedFields to `entries`, and updateStrategy to
 * `strategy`. A NULL argument leaves its field unchanged. Takes ownership of these three arguments.
 */
static cJSON *patch_of(const cJSON *set, cJSON *note, cJSON *entries, cJSON *strategy)
{
	/* clang-format off */
	return json_object(
		"metadata", json_object(
			"resourceVersion", json_string(json_string_at(set, "metadata.resourceVersion")),
			"annotations", note ? json_object(OWNER_ANNOTATION_HELD, note, NULL) : NULL,
			"managedFields", entries,
			NULL),
		"spec", strategy ? json_object("updateStrategy", strategy, NULL) : NULL,
		NULL);
	/* clang-format on */
}

cJSON *partition_override_patch(const cJSON *set)
{
	_cleanup_free_ char *note = NULL;
	cJSON *managers;

	if (is_lifted(set))
		return NULL;
	managers = cJSON_CreateObject();
	JSON_FOR_EACH (entry, json_at(set, "metadata.managedFields")) {
		_cleanup_free_ char *key = key_of(entry);
		const cJSON *fields = json_at(entry, "fieldsV1.f:spec." STRATEGY);

		if (fields && !is_our_key(key))
			json_set(managers, key, cJSON_Duplicate(fields, true));
	}
	note = json_text_take(json_object("updateStrategy", cJSON_Duplicate(json_at(set, "spec.updateStrategy"), true),
	                                  "managers", managers, NULL));
	return patch_of(set, json_string(note), NULL,
	                json_object("type", json_string("OnDelete"), "rollingUpdate", cJSON_CreateNull(), NULL));
}

/* Returns the parsed annotation, NULL if there is none, or an empty object if the annotation is not valid JSON. */
static cJSON *read_note(const cJSON *set)
{
	const char *text = json_string_at(set, "metadata.annotations|" OWNER_ANNOTATION_HELD);
	cJSON *note = text ? json_parse_or_null(text, strlen(text)) : NULL;

	return text && !note ? cJSON_CreateObject() : note;
}

/*
 * Returns the strategy to restore. This is normally `note`, the strategy that was saved in the annotation. If the Helm
 * release now specifies a different partition, the release's strategy is used instead. The two can differ because a
 * Helm upgrade that sets no partition changes the release, but leaves OnDelete on the StatefulSet.
 */
static cJSON *strategy_to_restore(const cJSON *note, const struct owner *known)
{
	const cJSON *spec = known->spec && partition_of(known->spec) != partition_of(note) ? known->spec : note;
	const cJSON *rolling = json_at(spec, "updateStrategy.rollingUpdate");

	return json_object("type", json_string("RollingUpdate"), "rollingUpdate",
	                   rolling ? cJSON_Duplicate(rolling, true) : json_object("partition", json_int(0), NULL),
	                   NULL);
}

/*
 * Restoring takes two patches. The first restores the update strategy, which makes the plugin the field manager of the
 * changed fields. The second edits managedFields to return those fields to their original managers.
 */
cJSON *partition_restore_patch(const cJSON *set, const struct owner *known, bool with_strategy)
{
	_cleanup_(owner_release) struct owner owner = { 0 };
	_cleanup_json_ cJSON *note = with_strategy ? read_note(set) : NULL;
	const cJSON *before = json_at(set, "metadata.managedFields");
	_cleanup_json_ cJSON *entries = cJSON_Duplicate(before, true);
	bool is_same = partition_of(json_get(set, "spec")) == partition_of(note);

	if (note && is_lifted(set))
		return patch_of(set, NULL, NULL, strategy_to_restore(note, known));
	owner_read(set, &owner);
	if (note)
		give_strategy(entries, is_same ? json_get(note, "managers") : NULL);
	if (known->replicas_known && known->replicas == json_int_at(set, "spec.replicas", -1))
		give_replicas(entries, &owner);
	if (!note && (!entries || cJSON_Compare(entries, before, true)))
		return NULL;
	return patch_of(set, note ? cJSON_CreateNull() : NULL, TAKE(entries), NULL);
}

/* ------------------------------------------------------------------------------------------ requests */

static char *path_of(const struct consul_cluster *cluster)
{
	return kube_object_path(KUBE_STATEFULSETS, cluster->namespace_name, cluster_name(cluster));
}

static int get_set(const struct consul_cluster *cluster, cJSON **ret_set, struct err *err)
{
	_cleanup_free_ char *path = path_of(cluster);

	return kube_client_get(cluster->client, path, cluster_deadline(cluster, REQUEST_LEASED), ret_set, err);
}

/*
 * Sends a patch, and takes ownership of `body`. A conflict is not a failure, because the caller reads the object again.
 */
static int send_patch(const struct consul_cluster *cluster, cJSON *body, struct err *err)
{
	_cleanup_free_ char *path = path_of(cluster);
	struct kube_patch patch = { .path = path, .manager = MANIFEST_STATE_MANAGER };
	_cleanup_json_ cJSON *unsent = body;

	if (cluster_check_lease(cluster, err) < 0)
		return -1;
	patch.deadline_ms = cluster_deadline(cluster, REQUEST_LEASED);
	if (kube_patch(cluster->client, &patch, TAKE(unsent), NULL, err) == 0)
		return 0;
	if (err->kind == ERR_FORBIDDEN)
		printed_hint(
		    err, cluster_target(cluster),
		    "a Role must allow \"patch\" on \"statefulsets\" of API group \"apps\"; check: kubectl auth "
		    "can-i patch statefulsets.apps {namespace}");
	if (err->kind != ERR_CONFLICT)
		return -1;
	err_release(err);
	return 0;
}

static int fail_restless(const struct consul_cluster *cluster, struct err *err)
{
	return err_set(err, ERR_CONFLICT, "another user or program keeps changing statefulset.apps/%s",
	               cluster_name(cluster));
}

int partition_override(const struct consul_cluster *cluster, const char *revision, struct err *err)
{
	for (int i = 0; i < PATCHES_MAX; i++) {
		_cleanup_json_ cJSON *set = NULL;
		cJSON *patch;

		if (get_set(cluster, &set, err) < 0)
			return -1;
		if (!str_equal(json_string_at(set, "status.updateRevision"), revision))
			return err_set(err, ERR_CONFLICT, "the pod template has changed since the plan was shown");
		patch = partition_override_patch(set);
		if (!patch)
			return 0;
		if (send_patch(cluster, patch, err) < 0)
			return err_wrap(err, "cannot override the partition of statefulset.apps/%s",
			                cluster_name(cluster));
	}
	return fail_restless(cluster, err);
}

int partition_restore(const struct consul_cluster *cluster, const struct owner *known, bool with_strategy,
                      struct err *err)
{
	for (int i = 0; i < PATCHES_MAX; i++) {
		_cleanup_json_ cJSON *set = NULL;
		cJSON *patch;

		if (get_set(cluster, &set, err) < 0)
			return -1;
		patch = partition_restore_patch(set, known, with_strategy);
		if (!patch)
			return 0;
		if (send_patch(cluster, patch, err) < 0)
			return -1;
	}
	return fail_restless(cluster, err);
}
