#include "kube/objects/sync_marks.h"

#include <string.h>

#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

#define ARGO "argocd.argoproj.io/"
#define FLUX "kustomize.toolkit.fluxcd.io/"

/*
 * The annotation "ssa: Merge" keeps Flux from removing the other annotations if a user enables reconciliation again.
 * Without it, Flux takes over the fields of every field manager whose name begins with "kubectl", and then removes the
 * fields that are not in Git.
 */
cJSON *sync_marks_protect(void)
{
	/* clang-format off */
	return json_object(ARGO "sync-options", json_string("Prune=false,Delete=false"),
			   ARGO "compare-options", json_string("IgnoreExtraneous"),
			   FLUX "prune", json_string("disabled"),
			   FLUX "reconcile", json_string("disabled"),
			   FLUX "ssa", json_string("Merge"),
			   NULL);
	/* clang-format on */
}

cJSON *sync_marks_protect_from_flux(const cJSON *live)
{
	return json_at(live, "metadata.labels|" FLUX "name") ? sync_marks_protect() : NULL;
}

/*
 * Adds the annotation that disables Flux's variable substitution, but only if the object contains "${" or "$$". Flux
 * would replace "${NAME}" with a variable's value, and would treat "$$" as an escaped dollar sign.
 */
void sync_marks_disable_substitution(cJSON *object)
{
	_cleanup_secret_ char *text = json_text(object);
	cJSON *metadata = json_member(object, "metadata");

	if ((!strstr(text, "${") && !strstr(text, "$$")) || json_at(metadata, "annotations|" FLUX "substitute"))
		return;
	if (!json_member(metadata, "annotations"))
		json_set(metadata, "annotations", cJSON_CreateObject());
	json_set(json_member(metadata, "annotations"), FLUX "substitute", json_string("disabled"));
}

bool sync_marks_is_mark(const char *name)
{
	return name && (str_starts_with(name, ARGO) || str_starts_with(name, FLUX) ||
	                str_starts_with(name, "helm.toolkit.fluxcd.io/"));
}
