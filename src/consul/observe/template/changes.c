#include "changes.h"

#include <stdlib.h>

#include "consul/model/redact.h"
#include "kube/objects/containers.h"
#include "util/json.h"
#include "util/mem.h"

/* The StatefulSet controller creates a revision within this time after a change. */
#define REVISION_S 5

static char *manager_of(const cJSON *entry)
{
	const char *manager = json_string_at(entry, "manager");

	return manager ? redact_quote(manager) : NULL;
}

void changes_take_object(const char *kind, const cJSON *object, struct investigation *investigation)
{
	const cJSON *writer = owner_last_writer(object, "fieldsV1.f:data");
	const char *name = json_string_at(object, "metadata.name");
	int64_t at = writer ? json_time_at(writer, "time") : json_time_at(object, "metadata.creationTimestamp");

	if (name && at > 0)
		*ARRAY_PUSH(investigation->changes, investigation->change_count) = (struct object_change){
			.object = xasprintf("%s/%s", kind, name), .at = at, .manager = manager_of(writer)
		};
}

/*
 * Returns whether the revision belongs to the StatefulSet `set`. The list also contains the revisions of other
 * StatefulSets with the same labels.
 */
static bool is_of_set(const cJSON *revision, const struct kube_statefulset *set)
{
	const cJSON *owners = json_at(revision, "metadata.ownerReferences");

	return owners && set->uid && str_equal(json_string_at(owners->child, "uid"), set->uid);
}

static const cJSON *revision_before(const cJSON *items, const cJSON *newest, const struct cluster_state *state)
{
	const cJSON *before = NULL;

	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (!server->other && cluster_state_has_old_pod(state, server))
			return kube_find_named(items, server->pod.revision);
	JSON_FOR_EACH (item, items)
		if (item != newest && is_of_set(item, &state->set) &&
		    json_int_at(item, "revision", 0) > json_int_at(before, "revision", 0))
			before = item;
	return before;
}

/*
 * Returns when the newest pod template was applied, or 0 if that is unknown. The time is the creation time of the
 * template's ControllerRevision. If an earlier template is applied again, Kubernetes reuses its ControllerRevision,
 * which keeps its original creation time. The result is then 0.
 */
static int64_t applied_at(const cJSON *items, const cJSON *newest, const struct kube_statefulset *set)
{
	int64_t at = json_time_at(newest, "metadata.creationTimestamp");

	JSON_FOR_EACH (item, items)
		if (is_of_set(item, set) && json_time_at(item, "metadata.creationTimestamp") > at)
			return 0;
	return at;
}

/* Returns the creation time of the oldest revision after revision from_number. */
static int64_t first_change_at(const cJSON *items, int64_t from_number, const struct kube_statefulset *set)
{
	int64_t first = 0;

	JSON_FOR_EACH (item, items) {
		const int64_t at = json_time_at(item, "metadata.creationTimestamp");

		if (is_of_set(item, set) && json_int_at(item, "revision", 0) > from_number &&
		    (first == 0 || at < first))
			first = at;
	}
	return first;
}

static char *former_image(const cJSON *revision, const struct kube_container *present)
{
	JSON_FOR_EACH (container, kube_containers(json_at(revision, "data.spec.template"))) {
		const char *image = json_string_at(container, "image");

		if (present && str_equal(json_string_at(container, "name"), present->name) &&
		    !str_equal(image, present->image))
			return xstrdup_null(image);
	}
	return NULL;
}

void changes_take_template(const cJSON *set, const cJSON *revisions, struct cluster_state *state)
{
	struct template_change *change = &state->diagnostics.investigation.template_change;
	const cJSON *items = json_get(revisions, "items"), *newest = kube_find_named(items, state->set.update_revision);
	const cJSON *before = newest ? revision_before(items, newest, state) : NULL;
	const cJSON *writer = owner_last_writer(set, "fieldsV1.f:spec.f:template");

	if (!before)
		return;
	change->from_number = json_int_at(before, "revision", 0);
	replace_string(&change->from_image, former_image(before, state->agent.container));
	change->made.at = applied_at(items, newest, &state->set);
	change->first_at = first_change_at(items, change->from_number, &state->set);
	/*
	 * `writer` is the newest managedFields entry for the pod template, but its manager did not necessarily make
	 * this change. An entry's time is that of the manager's last change to any field, and a manager that only
	 * removes fields has no entry at all. The manager is therefore reported as the author only if the entry's time
	 * matches the time when the revision was created.
	 */
	if (change->made.at > 0 && llabs(change->made.at - json_time_at(writer, "time")) <= REVISION_S)
		change->made.manager = manager_of(writer);
	template_differences(json_at(before, "data.spec.template"), json_at(newest, "data.spec.template"), change);
}
