/* Checks of the objects: owner and image. */
#include "consul/manifest/image_reference.h"
#include "consul/manifest/manifest.h"
#include "consul/model/labels.h"
#include "input.h"
#include "util/json.h"
#include "util/mem.h"

/* ------------------------------------------------------------------------------------------- owner */

/* Labels and annotations that tools add to the objects they manage. */
static const struct {
	const char *where;
	const char *key;
	const char *words; /* %s: the value */
} marks[] = {
	{ "metadata.annotations", "meta.helm.sh/release-name", "Helm release \"%s\"" },
	{ "metadata.labels", "helm.sh/chart", "Helm chart \"%s\"" },
	{ "metadata.labels", "helm.toolkit.fluxcd.io/name", "Flux's HelmRelease \"%s\"" },
	{ "metadata.labels", "kustomize.toolkit.fluxcd.io/name", "Flux's Kustomization \"%s\"" },
	{ "metadata.annotations", "argocd.argoproj.io/tracking-id", "Argo CD (\"%s\")" },
	{ "metadata.labels", "argocd.argoproj.io/instance", "Argo CD application \"%s\"" },
	{ "metadata.labels", "app.kubernetes.io/managed-by", "managed-by \"%s\"" },
};

/* The tool that manages an object; NULL: unknown. New string. */
static char *manager_of(const cJSON *live)
{
	const cJSON *owner;

	cJSON_ArrayForEach (owner, json_at(live, "metadata.ownerReferences")) {
		const char *kind = json_string_at(owner, "kind"), *name = json_string_at(owner, "name");

		if (json_bool_at(owner, "controller", false) && kind && name)
			return xasprintf("%s \"%s\"", kind, name);
	}
	for (size_t i = 0; i < ARRAY_SIZE(marks); i++) {
		const char *value = cJSON_GetStringValue(json_get(json_at(live, marks[i].where), marks[i].key));
		const char *rest = strstr(marks[i].words, "%s") + strlen("%s");

		if (!str_is_empty(value) && !str_equal(value, MANIFEST_MANAGED_BY))
			return xasprintf("%.*s%s%s", (int)(rest - strlen("%s") - marks[i].words), marks[i].words, value,
			                 rest);
	}
	return NULL;
}

/* Other field managers of the pod template. (The annotation of `kubectl rollout restart` does no harm.) */
static void add_managers(const cJSON *live, struct strv *managers)
{
	static const char *const expected[] = { MANIFEST_MANAGED_BY, "kubectl-rollout", "kube-controller-manager" };
	const cJSON *entry;

	cJSON_ArrayForEach (entry, json_at(live, "metadata.managedFields")) {
		const char *manager = json_string_at(entry, "manager");
		bool is_expected = !manager || strv_contains(managers, manager);

		for (size_t i = 0; i < ARRAY_SIZE(expected); i++)
			is_expected = is_expected || str_equal(manager, expected[i]);
		if (!is_expected && json_at(entry, "fieldsV1.f:spec.f:template"))
			strv_add(managers, manager);
	}
}

/* Other tools may create the ServiceAccount; Secrets are checked by deploy_read_existing. */
static bool must_be_ours(const struct apply_object *object)
{
	return !object->source && !preflight_is_kind(object, "ServiceAccount") && !preflight_is_kind(object, "Secret");
}

static void judge_owner(const struct apply_object *object, struct preflight_check *check)
{
	_cleanup_free_ char *manager = manager_of(object->live);
	_cleanup_strv_ struct strv managers = STRV_INIT;
	_cleanup_free_ char *joined = NULL;

	if (must_be_ours(object) && !manifest_is_ours(object->live)) {
		check_say(check, PREFLIGHT_PROBLEM, "%s exists and was not created by kubectl consul%s%s%s",
		          object->resource, manager ? " (" : "", manager ? manager : "", manager ? ")" : "");
		check_hint(check, PREFLIGHT_PROBLEM,
		           "choose another name with --name, or apply your own files with -f");
		return;
	}
	if (manager) {
		check_say(check, PREFLIGHT_NOTE, "%s is managed by %s", object->resource, manager);
		check_hint(check, PREFLIGHT_NOTE, "it may undo changes that are made here: make them there, too");
	}
	if (preflight_template(object))
		add_managers(object->live, &managers);
	if (managers.count == 0)
		return;
	joined = strv_join(&managers, ", ", " and ");
	check_say(check, PREFLIGHT_NOTE, "%s: parts of the pod template were set by %s", object->resource, joined);
	check_hint(check, PREFLIGHT_NOTE,
	           "their settings stay; if deploy needs other values, it stops: --force-conflicts overwrites them");
}

/* Whether the user may not read it. For objects that are created only once this does not matter. */
static bool is_hidden(const struct preflight_input *input, const struct apply_object *object)
{
	const char *plural = strrchr(object->collection, '/');

	return !object->live && !object->create_only && plural &&
	       rights_get_is_missing(input, plural + 1, preflight_name(object));
}

void check_owner(const struct preflight_input *input, struct preflight_check *check)
{
	const struct apply_list *objects = input->request->objects;
	_cleanup_strv_ struct strv hidden = STRV_INIT;
	_cleanup_free_ char *joined = NULL;
	size_t live = 0;

	for (size_t i = 0; i < objects->count; i++) {
		if (is_hidden(input, &objects->items[i]))
			strv_add(&hidden, objects->items[i].resource);
		live += objects->items[i].live != NULL;
		if (objects->items[i].live)
			judge_owner(&objects->items[i], check);
	}
	if (hidden.count > 0) {
		joined = strv_join(&hidden, ", ", " and ");
		check_say(check, PREFLIGHT_UNKNOWN, "no permission to read %s", joined);
	}
	if (!check->text && live == 0)
		check_say(check, PREFLIGHT_FINE, "no object with these names exists yet");
	else if (!check->text)
		check_say(check, PREFLIGHT_FINE, "no ownership conflicts");
}

/* -------------------------------------------------------------------------------------------- image */

static void judge_image(const char *container, const char *image, struct preflight_check *check)
{
	struct err problem = ERR_INIT;

	if (image_reference_check(image, &problem) < 0) {
		check_say(check, PREFLIGHT_PROBLEM, "container \"%s\": \"%s\" is not an image name", container,
		          image ? image : "");
		check_hint(check, PREFLIGHT_PROBLEM, "%s, such as " MANIFEST_IMAGE, problem.message);
		err_release(&problem);
		return;
	}
	if (image_reference_floats(image)) {
		check_say(check, PREFLIGHT_NOTE, "\"%s\" does not name a version", image);
		check_hint(check, PREFLIGHT_NOTE,
		           "servers may run different versions after a restart: use a tag with the full version");
		return;
	}
	check_say(check, PREFLIGHT_FINE, "%s", image);
}

void check_image(const struct preflight_input *input, struct preflight_check *check)
{
	static const char *const lists[] = { "initContainers", "containers" };
	const struct apply_list *objects = input->request->objects;
	const cJSON *container;

	for (size_t i = 0; i < objects->count; i++)
		for (size_t k = 0; k < ARRAY_SIZE(lists); k++)
			cJSON_ArrayForEach (
			    container, json_get(json_get(preflight_template(&objects->items[i]), "spec"), lists[k])) {
				const char *name = json_string_at(container, "name");

				judge_image(name ? name : "", json_string_at(container, "image"), check);
			}
	if (!check->text)
		check_say(check, PREFLIGHT_FINE, "no pods are created");
	if (input->request->refusal) {
		check_say(check, PREFLIGHT_PROBLEM, "%s", input->request->refusal);
		check_paste(check, PREFLIGHT_PROBLEM, input->request->refusal_paste);
	} else if (input->request->way) {
		check_say(check, PREFLIGHT_FINE, "%s", input->request->way);
	}
}
