#include "kube/objects/revisions.h"

#include <stdbool.h>

#include "kube/objects/objects.h"
#include "kube/rest/resource.h"
#include "util/buf.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

/* ------------------------------------------------------------------------------------------ listing */

static bool is_owned(const cJSON *revision, const char *uid)
{
	JSON_FOR_EACH (owner, json_at(revision, "metadata.ownerReferences"))
		if (uid && str_equal(json_string_at(owner, "uid"), uid))
			return true;
	return false;
}

/*
 * Moves the revisions that the StatefulSet owns from `list` to `revisions`. The list can also contain revisions of
 * another StatefulSet with the same labels.
 */
static void take_items(cJSON *list, const char *uid, cJSON *revisions)
{
	cJSON *items = list ? json_member(list, "items") : NULL, *next;

	for (cJSON *item = items ? items->child : NULL; item; item = next) {
		next = item->next;
		if (is_owned(item, uid) && cJSON_IsObject(json_at(item, "data.spec.template")))
			cJSON_AddItemToArray(revisions, cJSON_DetachItemViaPointer(items, item));
	}
}

static char *page_path(const struct kube_statefulset *set, const char *token)
{
	_cleanup_free_ char *list = kube_list_path(KUBE_REVISIONS, set->namespace_name, NULL);
	struct buf path = BUF_TEXT;

	buf_addf(&path, "%s?limit=%d", list, KUBE_REVISIONS_PAGE);
	buf_add_query(&path, "labelSelector", str_is_empty(set->selector) ? NULL : set->selector);
	buf_add_query(&path, "continue", token);
	return buf_detach(&path);
}

/* Reads one page of revisions. Sets *token to the continue token for the next page, or to NULL after the last page. */
static int list_page(struct kube_client *client, const struct kube_statefulset *set, char **token, int64_t deadline_ms,
                     cJSON *revisions, struct err *err)
{
	_cleanup_free_ char *path = page_path(set, *token);
	_cleanup_json_ cJSON *list = NULL;
	const char *next;

	if (kube_client_get(client, path, deadline_ms, &list, err) < 0)
		return -1;
	if (!cJSON_IsArray(json_get(list, "items")))
		return err_set(err, ERR_PROTOCOL, "the response is not a list");
	next = json_string_at(list, "metadata.continue");
	replace_string(token, str_is_empty(next) ? NULL : xstrdup(next));
	take_items(list, set->uid, revisions);
	return 0;
}

static int list_all(struct kube_client *client, const struct kube_statefulset *set, int64_t deadline_ms,
                    cJSON *revisions, struct err *err)
{
	static const char failed[] = "cannot list controllerrevisions of statefulset \"%s\"";
	_cleanup_free_ char *token = NULL;

	for (int page = 0; page < KUBE_REVISIONS_PAGES; page++) {
		if (list_page(client, set, &token, deadline_ms, revisions, err) < 0)
			return err_wrap(err, failed, set->name);
		if (!token)
			return 0;
	}
	err_set(err, ERR_UNAVAILABLE, "more than %d revisions match the StatefulSet's selector",
	        KUBE_REVISIONS_PAGE * KUBE_REVISIONS_PAGES);
	return err_wrap(err, failed, set->name);
}

/* ----------------------------------------------------------------------------------------- choosing */

static int64_t number_of(const cJSON *revision)
{
	return json_int_at(revision, "revision", -1);
}

static const cJSON *find_before(const cJSON *revisions, const cJSON *newest)
{
	const cJSON *found = NULL;

	JSON_FOR_EACH (revision, revisions)
		if (newest && number_of(revision) < number_of(newest) &&
		    (!found || number_of(revision) > number_of(found)))
			found = revision;
	return found;
}

/*
 * Returns the previous revision as described for kube_revision_previous, or NULL. of_current is the number of pods that
 * use status.currentRevision.
 */
static const cJSON *choose(const cJSON *revisions, const struct kube_statefulset *set, int64_t of_current)
{
	const cJSON *newest = kube_find_named(revisions, set->update_revision);
	const cJSON *current = kube_find_named(revisions, set->current_revision);

	if (newest && newest == current && set->updated_replicas < set->status_replicas)
		return newest;
	if (current && current != newest && of_current > 0)
		return current;
	return find_before(revisions, newest);
}

static cJSON *template_of(const cJSON *revision)
{
	cJSON *template = cJSON_Duplicate(json_at(revision, "data.spec.template"), true);
	cJSON *metadata = json_member(template, "metadata");

	/*
	 * Removes the "$patch" directive that a ControllerRevision stores with the template, and the null
	 * creationTimestamp that the API server adds.
	 */
	json_set(template, "$patch", NULL);
	if (cJSON_IsNull(json_get(metadata, "creationTimestamp")))
		json_set(metadata, "creationTimestamp", NULL);
	return template;
}

static void take_revision(const cJSON *revision, cJSON **ret_template, cJSON **ret_annotations)
{
	const cJSON *annotations = json_at(revision, "metadata.annotations");

	*ret_template = template_of(revision);
	*ret_annotations = annotations ? cJSON_Duplicate(annotations, true) : NULL;
}

static int decode_set(const cJSON *set, struct kube_statefulset *ret, struct err *err)
{
	if (kube_statefulset_decode(set, ret, err) < 0)
		return -1;
	if (str_is_empty(ret->namespace_name))
		return err_set(err, ERR_INVALID, "statefulset \"%s\": metadata.namespace is missing", ret->name);
	return 0;
}

int kube_revision_previous(struct kube_client *client, const cJSON *set, int64_t deadline_ms, cJSON **ret_template,
                           cJSON **ret_annotations, char **ret_name, struct err *err)
{
	_cleanup_(kube_statefulset_release) struct kube_statefulset decoded = KUBE_STATEFULSET_INIT;
	_cleanup_json_ cJSON *revisions = cJSON_CreateArray();
	const cJSON *revision;

	if (decode_set(set, &decoded, err) < 0)
		return -1;
	if (decoded.observed_generation < decoded.generation) {
		err_set(err, ERR_UNAVAILABLE, "Kubernetes has not yet processed the last change to statefulset \"%s\"",
		        decoded.name);
		return err_hint(err, "try again in a moment; if the problem persists, check kube-controller-manager");
	}
	if (list_all(client, &decoded, deadline_ms, revisions, err) < 0)
		return -1;
	revision = choose(revisions, &decoded, json_int_at(set, "status.currentReplicas", 0));
	if (!revision)
		return err_set(err, ERR_NOT_FOUND, "statefulset \"%s\" has no earlier revision", decoded.name);
	take_revision(revision, ret_template, ret_annotations);
	*ret_name = xstrdup(json_string_at(revision, "metadata.name"));
	return 0;
}

int kube_revision_named(struct kube_client *client, const cJSON *set, const char *name, int64_t deadline_ms,
                        cJSON **ret_template, cJSON **ret_annotations, struct err *err)
{
	_cleanup_(kube_statefulset_release) struct kube_statefulset decoded = KUBE_STATEFULSET_INIT;
	_cleanup_json_ cJSON *revisions = cJSON_CreateArray();
	const cJSON *revision;

	if (decode_set(set, &decoded, err) < 0 || list_all(client, &decoded, deadline_ms, revisions, err) < 0)
		return -1;
	revision = kube_find_named(revisions, name);
	if (!revision)
		return err_set(err, ERR_NOT_FOUND, "statefulset \"%s\" has no revision \"%s\"", decoded.name, name);
	take_revision(revision, ret_template, ret_annotations);
	return 0;
}
