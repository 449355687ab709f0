#include "consul/model/owners/owner.h"

#include <string.h>

#include "consul/model/labels.h"
#include "consul/model/redact.h"
#include "kube/objects/containers.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

#define SERVER_SUFFIX "-server"

static const struct {
	const char *title;
	const char *manager; /* A substring of the name of the tool's field manager. */
} tools[] = {
	[OWNER_HELM] = { "Helm release", "helm" },
	[OWNER_ARGO] = { "Argo CD application", "argocd" },
	[OWNER_FLUX_RELEASE] = { "Flux HelmRelease", "helm-controller" },
	[OWNER_FLUX_KUSTOMIZATION] = { "Flux Kustomization", "kustomize-controller" },
};

/* The first matching row determines the owner. Helm comes last, because Flux and Argo CD may use Helm internally. */
static const struct {
	enum owner_kind kind;
	const char *path;
	bool needs_manager; /* Also require the tool's field manager, because Helm charts set the same label. */
} marks[] = {
	{ OWNER_FLUX_RELEASE, "metadata.labels|helm.toolkit.fluxcd.io/name", false },
	{ OWNER_FLUX_KUSTOMIZATION, "metadata.labels|kustomize.toolkit.fluxcd.io/name", false },
	{ OWNER_ARGO, "metadata.annotations|argocd.argoproj.io/tracking-id", false },
	{ OWNER_ARGO, "metadata.labels|argocd.argoproj.io/instance", false },
	{ OWNER_ARGO, "metadata.labels|app.kubernetes.io/instance", true },
	{ OWNER_HELM, "metadata.annotations|meta.helm.sh/release-name", false },
};

static bool is_manager(enum owner_kind kind, const cJSON *entry)
{
	const char *manager = json_string_at(entry, "manager");

	return kind != OWNER_NONE && manager && strstr(manager, tools[kind].manager);
}

bool owner_is_manager(const struct owner *owner, const cJSON *entry)
{
	return is_manager(owner->kind, entry);
}

bool owner_syncs_render(const struct owner *owner)
{
	return owner->kind == OWNER_ARGO || owner->kind == OWNER_FLUX_KUSTOMIZATION;
}

static bool has_manager(const cJSON *object, enum owner_kind kind)
{
	JSON_FOR_EACH (entry, json_at(object, "metadata.managedFields"))
		if (is_manager(kind, entry))
			return true;
	return false;
}

static void read_marks(const cJSON *object, struct owner *owner)
{
	for (size_t i = 0; i < ARRAY_SIZE(marks); i++) {
		const char *name = json_string_at(object, marks[i].path);

		if (str_is_empty(name) || (marks[i].needs_manager && !has_manager(object, marks[i].kind)))
			continue;
		owner->kind = marks[i].kind;
		/* An Argo CD tracking ID has the form APPLICATION:GROUP/KIND:NAMESPACE/NAME. */
		owner->title = xasprintf("%s %.*s", tools[owner->kind].title, (int)strcspn(name, ":"), name);
		return;
	}
}

static void read_managers(const cJSON *object, struct owner *owner)
{
	JSON_FOR_EACH (entry, json_at(object, "metadata.managedFields")) {
		bool has_replicas = json_at(entry, "fieldsV1.f:spec.f:replicas") != NULL;

		if (owner_is_manager(owner, entry)) {
			owner->applies |= str_equal(json_string_at(entry, "operation"), "Apply");
			owner->has_replicas |= has_replicas;
		} else if (has_replicas) {
			replace_string(&owner->scaled_by, xstrdup_null(json_string_at(entry, "manager")));
		}
	}
}

/*
 * Returns the replica count in the last-applied-configuration annotation, or -1 if it is unknown. Argo CD writes that
 * annotation in the same way as kubectl apply.
 */
static int64_t replicas_last_applied(const cJSON *object)
{
	const char *text =
	    json_string_at(object, "metadata.annotations|kubectl.kubernetes.io/last-applied-configuration");
	_cleanup_json_ cJSON *applied = text ? json_parse_or_null(text, strlen(text)) : NULL;

	return json_int_at(applied, "spec.replicas", -1);
}

static void read_replicas(const cJSON *object, struct owner *owner)
{
	int64_t replicas = -1;

	if (owner->has_replicas)
		replicas = json_int_at(object, "spec.replicas", -1);
	else if (owner->kind == OWNER_ARGO)
		replicas = replicas_last_applied(object);
	owner->replicas_known = replicas >= 0;
	owner->replicas = owner->replicas_known ? replicas : 0;
}

/*
 * Detects HashiCorp's chart and finds the Secret with the management token. If the servers' variable
 * ACL_BOOTSTRAP_TOKEN refers to a Secret, that Secret is used. Otherwise, the token is in the Secret that the chart's
 * job creates.
 */
static void read_chart(const cJSON *object, struct owner *owner)
{
	const char *name = json_string_at(object, "metadata.name");
	const cJSON *container = kube_named_container(json_at(object, "spec.template"), "consul");
	const cJSON *own =
	    json_at(json_named(json_get(container, "env"), "ACL_BOOTSTRAP_TOKEN"), "valueFrom.secretKeyRef");

	owner->is_chart = str_equal(json_string_at(object, "metadata.labels.chart"), "consul-helm") && name &&
	                  str_ends_with(name, SERVER_SUFFIX);
	if (!owner->is_chart)
		return;
	if (json_string_at(own, "name") && json_string_at(own, "key")) {
		owner->token_secret = xstrdup(json_string_at(own, "name"));
		owner->token_key = xstrdup(json_string_at(own, "key"));
		return;
	}
	owner->token_secret = xasprintf("%.*s-bootstrap-acl-token", (int)(strlen(name) - strlen(SERVER_SUFFIX)), name);
	owner->token_key = xstrdup("token");
}

const cJSON *owner_last_writer(const cJSON *object, const char *path)
{
	const cJSON *entries = json_at(object, "metadata.managedFields"), *last = NULL;

	JSON_FOR_EACH (entry, entries)
		if (json_at(entry, path) && json_time_at(entry, "time") > json_time_at(last, "time"))
			last = entry;
	return last;
}

static void read_change(const cJSON *object, struct owner *owner)
{
	const cJSON *writer = owner_last_writer(object, "fieldsV1.f:spec.f:template");
	const char *manager = json_string_at(writer, "manager");

	if (!manager || json_int_at(object, "metadata.generation", 0) < 2 ||
	    json_time_at(writer, "time") <= json_time_at(object, "metadata.creationTimestamp"))
		return;
	owner->changed_at = json_time_at(writer, "time");
	if (owner_is_manager(owner, writer))
		owner->changed_by =
		    xasprintf("%s%s", owner->kind == OWNER_HELM ? "an upgrade or rollback of " : "", owner->title);
	else
		owner->changed_by = redact_quote(manager);
}

/* Only a tool that writes the whole object manages its selector. */
static bool is_applied_by_other(const cJSON *object)
{
	bool has_other = false;

	JSON_FOR_EACH (entry, json_at(object, "metadata.managedFields")) {
		if (!json_at(entry, "fieldsV1.f:spec.f:selector"))
			continue;
		if (str_equal(json_string_at(entry, "manager"), MANIFEST_MANAGED_BY))
			return false;
		has_other = true;
	}
	return has_other;
}

void owner_read(const cJSON *object, struct owner *ret_owner)
{
	ret_owner->is_applied_by_other = is_applied_by_other(object);
	read_marks(object, ret_owner);
	read_change(object, ret_owner);
	read_chart(object, ret_owner);
	if (ret_owner->kind == OWNER_NONE)
		return;
	ret_owner->release = xstrdup_null(json_string_at(object, "metadata.annotations|meta.helm.sh/release-name"));
	ret_owner->release_namespace =
	    xstrdup_null(json_string_at(object, "metadata.annotations|meta.helm.sh/release-namespace"));
	ret_owner->flux_namespace =
	    xstrdup_null(json_string_at(object, "metadata.labels|helm.toolkit.fluxcd.io/namespace"));
	read_managers(object, ret_owner);
	read_replicas(object, ret_owner);
}

void owner_release(struct owner *owner)
{
	free(owner->title);
	free(owner->changed_by);
	free(owner->release);
	free(owner->release_namespace);
	free(owner->flux_namespace);
	free(owner->scaled_by);
	free(owner->token_secret);
	free(owner->token_key);
	free(owner->chart_version);
	free(owner->ca_key_secret);
	free(owner->ca_key_entry);
	cJSON_Delete(owner->spec);
	*owner = (struct owner){ 0 };
}
