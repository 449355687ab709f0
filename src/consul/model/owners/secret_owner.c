#include "consul/model/owners/secret_owner.h"

#include "consul/model/owners/owner.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

/* These tools do not always set an owner reference, so their labels and annotations also identify them. */
static const struct {
	const char *prefix, *tool;
} marks[] = {
	{ "cert-manager.io/certificate-name", "cert-manager" },
	{ "reconcile.external-secrets.io/", "External Secrets" },
	{ "sealedsecrets.bitnami.com/", "Sealed Secrets" },
	{ "secrets.hashicorp.com/", "Vault Secrets Operator" },
};

static const char *marking_tool(const cJSON *entries)
{
	JSON_FOR_EACH (entry, entries)
		for (size_t i = 0; entry->string && i < ARRAY_SIZE(marks); i++)
			if (str_starts_with(entry->string, marks[i].prefix))
				return marks[i].tool;
	return NULL;
}

/*
 * Returns true for field managers that do not restore what they wrote: a user, this plugin, the chart's jobs, and a
 * restore from a backup. Helm is included for its hooks, because owner_read recognizes the objects of a release.
 */
static bool writes_once(const char *manager)
{
	return str_starts_with(manager, "kubectl") || str_starts_with(manager, "consul-k8s") ||
	       str_is_one_of(manager, WORDS("curl", "helm", "velero-server"));
}

static char *other_writer(const cJSON *secret, const char *key)
{
	_cleanup_free_ char *field = xasprintf("f:%s", key);

	JSON_FOR_EACH (entry, json_at(secret, "metadata.managedFields")) {
		const char *manager = json_string_at(entry, "manager");
		const bool has_key = json_get(json_at(entry, "fieldsV1.f:data"), field) ||
		                     json_get(json_at(entry, "fieldsV1.f:stringData"), field);

		if (manager && has_key && !writes_once(manager))
			return xasprintf("the field manager \"%s\"", manager);
	}
	return NULL;
}

char *secret_owner(const cJSON *secret, const char *key)
{
	const cJSON *reference = json_first(json_at(secret, "metadata.ownerReferences"));
	const char *kind = json_string_at(reference, "kind"), *name = json_string_at(reference, "name");
	const char *managed_by = json_string_at(secret, "metadata.labels|app.kubernetes.io/managed-by");
	const char *tool = marking_tool(json_at(secret, "metadata.annotations"));
	_cleanup_(owner_release) struct owner owner = { 0 };

	if (!tool)
		tool = marking_tool(json_at(secret, "metadata.labels"));
	if (tool)
		return xstrdup(tool);
	if (kind && name)
		return xasprintf("%s %s", kind, name);
	owner_read(secret, &owner);
	if (owner.title)
		return TAKE(owner.title);
	if (!str_is_empty(managed_by) && !str_equal(managed_by, "Helm") && !writes_once(managed_by))
		return xstrdup(managed_by);
	return other_writer(secret, key);
}

bool secret_is_applied(const cJSON *secret)
{
	JSON_FOR_EACH (entry, json_at(secret, "metadata.managedFields")) {
		const char *manager = json_string_at(entry, "manager");

		if (str_equal(manager, "kubectl-client-side-apply") ||
		    (str_equal(manager, "kubectl") && str_equal(json_string_at(entry, "operation"), "Apply")))
			return true;
	}
	return json_at(secret, "metadata.annotations|kubectl.kubernetes.io/last-applied-configuration") != NULL;
}
