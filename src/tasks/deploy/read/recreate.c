/*
 * This file handles a cluster whose StatefulSet was deleted. It uses the remaining objects to reconstruct the cluster.
 */
#include "recreate.h"

#include "tasks/deploy/read/cluster.h"
#include "consul/definition/record_configmap.h"
#include "consul/manifest/manifest.h"
#include "consul/model/labels.h"
#include "kube/objects/containers.h"
#include "kube/objects/objects.h"
#include "kube/rest/resource.h"
#include "util/json.h"
#include "util/mem.h"

/*
 * This struct holds the remaining objects of the cluster. The pointers are borrowed from the API responses, and are
 * NULL if there is no such object.
 */
struct left {
	const cJSON *record;
	const cJSON *revision; /* The newest ControllerRevision. */
	const cJSON *pod;      /* The pod with the highest ordinal, which a rolling update replaces first. */
	int64_t pod_ordinal;
	const cJSON *pods; /* The list of all server pods. */
};

/* ------------------------------------------------------------------------------------ what is left */

static int64_t ordinal_of(const char *base, const cJSON *object)
{
	const char *name = json_string_at(object, "metadata.name");

	return name && !json_at(object, "metadata.deletionTimestamp") ? kube_ordinal(base, name) : -1;
}

/*
 * Returns whether the PVC may contain data. A PVC that is created from a volume snapshot may be Pending until a pod
 * uses it.
 */
static bool has_data(const cJSON *claim)
{
	return !str_equal(json_string_at(claim, "status.phase"), "Pending") || json_at(claim, "spec.volumeName") ||
	       json_at(claim, "spec.dataSource") || json_at(claim, "spec.dataSourceRef");
}

/*
 * Finds the servers' PVCs by name, because PVCs that users have recreated from a copy of the data may have no labels.
 */
static void take_claims(const cJSON *claims, const char *name, struct deploy_data *data)
{
	_cleanup_free_ char *base = xasprintf("data-%s", name);

	JSON_FOR_EACH (claim, json_get(claims, "items")) {
		int64_t ordinal = ordinal_of(base, claim);

		if (ordinal < data->servers || ordinal >= MANIFEST_REPLICAS_MAX || !has_data(claim))
			continue;
		data->servers = ordinal + 1;
		data->labelled = str_equal(json_string_at(claim, "metadata.labels|app.kubernetes.io/instance"), name);
		replace_string(&data->size, xstrdup_null(json_string_at(claim, "spec.resources.requests.storage")));
		replace_string(&data->class, xstrdup_null(json_string_at(claim, "spec.storageClassName")));
	}
}

/*
 * Returns the ordinal of an orphaned pod, or -1. A pod that still has an owner reference is not an orphan, because
 * Kubernetes is about to delete it.
 */
static int64_t orphan_ordinal(const char *name, const cJSON *pod)
{
	return json_at(pod, "metadata.ownerReferences") ? -1 : ordinal_of(name, pod);
}

static struct left find_left(const cJSON *record, const cJSON *pods, const cJSON *revisions, const char *name)
{
	struct left left = { .record = record, .pods = pods, .pod_ordinal = -1 };

	JSON_FOR_EACH (item, json_get(left.pods, "items"))
		if (orphan_ordinal(name, item) > left.pod_ordinal) {
			left.pod = item;
			left.pod_ordinal = orphan_ordinal(name, item);
		}
	JSON_FOR_EACH (item, json_get(revisions, "items"))
		if (cJSON_IsObject(json_at(item, "data.spec.template.metadata")) &&
		    json_int_at(item, "revision", 0) > json_int_at(left.revision, "revision", 0))
			left.revision = item;
	return left;
}

/* Returns whether any remaining pod may have an outdated revision, in which case Kubernetes would replace it. */
static bool has_old_pods(const struct left *left, const char *name)
{
	const char *newest = json_string_at(left->revision, "metadata.name");

	JSON_FOR_EACH (pod, json_get(left->pods, "items"))
		if (orphan_ordinal(name, pod) >= 0 &&
		    (!newest || !str_equal(json_string_at(pod, "metadata.labels|controller-revision-hash"), newest)))
			return true;
	return false;
}

/* --------------------------------------------------------------------------- the former StatefulSet */

/*
 * Returns a default StatefulSet for a cluster whose settings are not recorded in a ConfigMap. The caller then fills in
 * the pod template from a ControllerRevision or a pod.
 */
static cJSON *plain_set(const struct deploy_request *request, const struct deploy_data *data, const cJSON *pod)
{
	const struct manifest_settings settings = {
		.namespace_name = request->namespace_name,
		.name = request->name,
		.image = MANIFEST_IMAGE,
		.datacenter = MANIFEST_DATACENTER,
		.storage_size = data->size ? data->size : MANIFEST_STORAGE_SIZE,
		.storage_class = data->class,
		.migrations = migrations_of_pod(pod),
	};
	cJSON *set = manifest_statefulset(&settings);

	/* Without this annotation, the TLS mode is read from the configuration. */
	json_set(json_member(json_member(set, "metadata"), "annotations"), MANIFEST_ANNOTATION_TLS, NULL);
	return set;
}

/*
 * Restores the StatefulSet's metadata from a ControllerRevision. The revision has the annotations but not the labels,
 * so the labels are restored from the values that deploy stored in an annotation. Without the labels, deploy would
 * conclude that a user had removed them.
 */
static void take_metadata(cJSON *metadata, const cJSON *revision)
{
	const cJSON *annotations = json_at(revision, "metadata.annotations");
	const char *text = cJSON_GetStringValue(json_get(annotations, MANIFEST_ANNOTATION_VALUES));
	_cleanup_json_ cJSON *values = text ? cJSON_Parse(text) : NULL;

	json_set(metadata, "annotations", cJSON_Duplicate(annotations, true));
	/* The first revision has this annotation even after the schedule was created. */
	if (annotations)
		json_set(json_member(metadata, "annotations"), MANIFEST_ANNOTATION_AWAITS_SCHEDULE, NULL);
	JSON_FOR_EACH (label, json_get(values, "labels"))
		if (label->string)
			json_set(json_member(metadata, "labels"), label->string, cJSON_Duplicate(label, true));
}

/*
 * Replaces the pod template of `set` with the template from the ControllerRevision. The revision is more reliable than
 * the record ConfigMap, because another tool may have changed the template after the record was written.
 */
static void take_revision(cJSON *set, const cJSON *revision, bool is_recorded)
{
	cJSON *template = json_copy_at(revision, "data.spec.template");
	cJSON *metadata = json_member(set, "metadata");

	json_set(template, "$patch", NULL);
	if (!is_recorded)
		take_metadata(metadata, revision);
	/*
	 * If the revision's pod template differs from the one in `set`, it is unknown which field manager set which
	 * field. Replace managedFields with one entry that owns all fields. The deploy then treats the fields as
	 * explicitly set, and keeps them.
	 */
	if (!json_equal(template, json_at(set, "spec.template")))
		json_set(metadata, "managedFields",
		         cJSON_Parse("[{\"manager\":\"" MANIFEST_MANAGED_BY "\",\"operation\":\"Apply\",\"fieldsV1\":"
		                     "{\"f:metadata\":{\"f:labels\":{},\"f:annotations\":{}},\"f:spec\":{}}}]"));
	json_set(json_member(set, "spec"), "template", template);
}

/*
 * Copies the image and Consul's configuration from a pod. The whole pod cannot serve as a template, because its
 * original fields cannot be told apart from those that Kubernetes and injectors have added.
 */
static void take_pod(cJSON *set, const cJSON *pod, bool is_recorded)
{
	static const char *const keys[] = { MANIFEST_ANNOTATION_SERVER, MANIFEST_ANNOTATION_SETTINGS };
	cJSON *template = json_member(json_member(set, "spec"), "template"),
	      *annotations = json_member(json_member(template, "metadata"), "annotations");
	const char *image = json_string_at(kube_named_container(pod, "consul"), "image");

	for (size_t i = 0; annotations && i < ARRAY_SIZE(keys); i++)
		json_set(annotations, keys[i],
		         cJSON_Duplicate(json_get(json_at(pod, "metadata.annotations"), keys[i]), true));
	if (image)
		manifest_set_image(set, image);
	/*
	 * If the record ConfigMap has no saved StatefulSet, also copy the pod's volumes, because they contain the name
	 * of the license Secret.
	 */
	if (!is_recorded)
		json_set(json_member(template, "spec"), "volumes", json_copy_at(pod, "spec.volumes"));
}

/*
 * Returns the number of replicas for the recreated StatefulSet. The number is never lower than the number of remaining
 * pods, because Kubernetes would delete the extra pods.
 */
static int64_t former_replicas(const cJSON *set, const struct left *left, const struct deploy_existing *existing)
{
	int64_t start = json_int_at(set, "spec.ordinals.start", 0), recorded = json_int_at(set, "spec.replicas", 0);
	int64_t pods = left->pod_ordinal + 1 - start, claims = existing->data.servers - start;

	if (recorded > 0)
		return recorded > pods ? recorded : pods;
	if (pods <= 0)
		return claims > 0 ? claims : MANIFEST_REPLICAS;
	/*
	 * A cluster normally has an odd number of servers. An even number of pods can mean that the pod with the
	 * highest ordinal was just deleted to get a new volume. In that case, add one replica if the PVCs or
	 * bootstrap_expect indicate more servers than there are pods.
	 */
	return pods + (pods % 2 == 0 && (claims > pods || json_int_at(existing->shared, "bootstrap_expect", 0) > pods));
}

/*
 * Applies the requested size and class to the PVC template, which can be changed only when the StatefulSet is
 * recreated.
 */
static void take_volumes(cJSON *set, const struct deploy_request *request)
{
	cJSON *spec =
	    json_member(cJSON_GetArrayItem(json_member(json_member(set, "spec"), "volumeClaimTemplates"), 0), "spec");
	cJSON *requests = json_member(json_member(spec, "resources"), "requests");

	if (requests && request->given.storage_size)
		json_set(requests, "storage", json_string(request->given.storage_size));
	if (spec && request->given.storage_class)
		json_set(spec, "storageClassName", json_string(request->given.storage_class));
}

static void take_left(const struct left *left, const struct deploy_request *request, struct deploy_existing *existing)
{
	cJSON *set;
	bool is_recorded;

	/* If no pods remain and the user has deleted the data, this is a new cluster. */
	if (!left->pod && existing->data.known && existing->data.servers == 0)
		return;
	set = record_read(left->record);
	is_recorded = set != NULL;
	if (!set && !left->revision && !left->pod)
		return;
	if (!set)
		set = plain_set(request, &existing->data, left->pod);
	if (left->revision)
		take_revision(set, left->revision, is_recorded);
	else if (left->pod)
		take_pod(set, left->pod, is_recorded);
	json_set(json_member(set, "metadata"), "namespace", json_string(request->namespace_name));
	json_set(json_member(set, "spec"), "replicas", json_int(former_replicas(set, left, existing)));
	existing->former_claim = cJSON_Duplicate(deploy_live_claim(set), true);
	take_volumes(set, request);
	existing->set = set;
	existing->state = left->pod ? DEPLOY_ORPHANED : DEPLOY_STOPPED;
	existing->stopped_s = is_recorded && !left->pod && !left->revision ? record_stopped_s(left->record) : 0;
	existing->has_old_pods = has_old_pods(left, request->name);
	existing->known_by_pod = !is_recorded && !left->revision;
}

/*
 * Refuses to restart a stopped cluster without ACLs if the ACL Secret exists, unless the user has passed an ACL option.
 * The saved settings can be out of date: an earlier release of the plugin might have enabled ACLs without updating the
 * record ConfigMap.
 */
static int check_acls(const struct deploy_request *request, const struct deploy_existing *existing, struct err *err)
{
	if (existing->state != DEPLOY_STOPPED || !existing->acl.there || deploy_names_acls(request) ||
	    manifest_acls_of(existing->config) != MANIFEST_ACLS_OFF)
		return 0;
	err_set(err, ERR_REFUSED,
	        "the recorded settings of cluster \"%s\" have ACLs disabled, but secret/%s-acl exists, so the data may "
	        "require ACLs",
	        request->name, request->name);
	return err_hint(err, "specify --acls to enable ACLs; if that Secret is not in use, specify --no-acls");
}

static int read_left(const struct deploy_source *source, const struct deploy_request *request,
                     struct deploy_existing *existing, struct err *err)
{
	enum { CLAIMS, PODS, REVISIONS };
	_cleanup_free_ char *selector = xasprintf(SERVER_SELECTOR "%s", request->name);
	_cleanup_(deploy_reads_release) struct deploy_reads reads = { 0 };
	struct left left;

	strv_take(&reads.paths, kube_list_path(KUBE_CLAIMS, request->namespace_name, NULL));
	strv_take(&reads.paths, kube_selector_path(KUBE_PODS, request->namespace_name, selector));
	strv_take(&reads.paths, kube_selector_path(KUBE_REVISIONS, request->namespace_name, selector));
	if (deploy_reads_send(&reads, source, err) < 0)
		return -1;
	ARRAY_FOR_EACH (call, reads.calls, reads.paths.count)
		if (call->err.kind != ERR_NOT_FOUND && call->err.kind != ERR_FORBIDDEN && err_move(err, &call->err) < 0)
			return err_wrap(err, "cannot check for pods and PVCs left by an earlier cluster named \"%s\"",
			                request->name);
	left = find_left(existing->record, reads.calls[PODS].json, reads.calls[REVISIONS].json, request->name);
	existing->data.known = reads.calls[CLAIMS].err.kind != ERR_FORBIDDEN;
	existing->data.claims = TAKE(reads.calls[CLAIMS].json);
	take_claims(existing->data.claims, request->name, &existing->data);
	take_left(&left, request, existing);
	return 0;
}

int deploy_read_former(const struct deploy_source *source, const struct deploy_request *request,
                       struct deploy_existing *existing, struct err *err)
{
	if (read_left(source, request, existing, err) < 0)
		return -1;
	if (!existing->set)
		return 0;
	return deploy_take_set(request, existing, err) < 0 ? -1 : check_acls(request, existing, err);
}

int deploy_read_former_image(const struct deploy_source *source, const struct deploy_request *request, char **ret_image,
                             struct err *err)
{
	_cleanup_(deploy_existing_release) struct deploy_existing existing = { 0 };
	_cleanup_(deploy_reads_release) struct deploy_reads reads = { 0 };
	_cleanup_free_ char *name = xasprintf("%s" RECORD_SUFFIX, request->name);

	strv_take(&reads.paths, kube_object_path(KUBE_CONFIGMAPS, request->namespace_name, name));
	if (deploy_reads_send(&reads, source, err) < 0)
		return -1;
	if (reads.calls[0].err.kind != ERR_NOT_FOUND && err_move(err, &reads.calls[0].err) < 0)
		return err_wrap(err, "cannot check for data left by an earlier cluster named \"%s\"", request->name);
	existing.record = TAKE(reads.calls[0].json);
	if (read_left(source, request, &existing, err) < 0)
		return -1;
	*ret_image = xstrdup_null(json_string_at(manifest_consul_container(existing.set), "image"));
	return 0;
}
