#include "kube/objects/revisions.h"

#include "util/json.h"
#include "util/str.h"

static bool belongs(const cJSON *revision, const cJSON *set)
{
	const char *uid = json_string_at(set, "metadata.uid");

	JSON_FOR_EACH (owner, json_at(revision, "metadata.ownerReferences"))
		if (uid && str_equal(json_string_at(owner, "uid"), uid))
			return cJSON_IsObject(json_at(revision, "data.spec.template")) &&
			       json_string_at(revision, "metadata.name");
	return false;
}

static int64_t number_of(const cJSON *revision)
{
	return json_int_at(revision, "revision", -1);
}

const cJSON *kube_revision_named(const cJSON *list, const cJSON *set, const char *name)
{
	JSON_FOR_EACH (revision, json_get(list, "items"))
		if (belongs(revision, set) && str_equal(json_string_at(revision, "metadata.name"), name))
			return revision;
	return NULL;
}

const cJSON *kube_revision_before(const cJSON *list, const cJSON *set, const cJSON *later)
{
	const cJSON *found = NULL;

	JSON_FOR_EACH (revision, json_get(list, "items"))
		if (belongs(revision, set) && number_of(revision) < number_of(later) &&
		    number_of(revision) > number_of(found))
			found = revision;
	return found;
}

const cJSON *kube_revision_previous(const cJSON *list, const cJSON *set)
{
	const cJSON *status = json_get(set, "status");
	const cJSON *newest = kube_revision_named(list, set, json_string_at(status, "updateRevision"));
	const cJSON *current = kube_revision_named(list, set, json_string_at(status, "currentRevision"));

	if (newest == current && json_int_at(status, "updatedReplicas", 0) < json_int_at(status, "replicas", 0))
		return newest;
	if (current && current != newest && json_int_at(status, "currentReplicas", 0) > 0)
		return current;
	return kube_revision_before(list, set, newest);
}

cJSON *kube_revision_set(const cJSON *revision)
{
	cJSON *annotations = cJSON_Duplicate(json_at(revision, "metadata.annotations"), true);
	cJSON *template = cJSON_Duplicate(json_at(revision, "data.spec.template"), true);
	cJSON *metadata = json_member(template, "metadata");

	/*
	 * Removes the "$patch" directive that a ControllerRevision stores with the template, and the null
	 * creationTimestamp that the API server adds.
	 */
	json_set(template, "$patch", NULL);
	if (cJSON_IsNull(json_get(metadata, "creationTimestamp")))
		json_set(metadata, "creationTimestamp", NULL);
	return json_object("metadata", json_object("annotations", annotations, NULL), "spec",
	                   json_object("template", template, NULL), NULL);
}
