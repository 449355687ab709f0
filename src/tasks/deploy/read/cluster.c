#include "tasks/deploy/read/cluster.h"

#include "consul/definition/definition.h"
#include "tasks/deploy/read/last_run.h"
#include "consul/manifest/host_ports.h"
#include "consul/manifest/network_policy.h"
#include "consul/manifest/ui_service.h"
#include "consul/manifest/values.h"
#include "consul/model/stored_format.h"
#include "kube/rest/resource.h"
#include "recreate.h"
#include "rollback.h"

/* Renders every object that any stage may apply. Only their kinds and names matter. */
static cJSON *render_candidates(const struct deploy_request *request, const struct deploy_existing *existing)
{
	struct manifest_settings settings = deploy_resolve(request, existing);
	char nothing[] = "";
	const struct key_pair pair = { .certificate = nothing };
	const struct manifest_tokens tokens = { nothing, nothing, nothing, nothing };

	if (request->values)
		settings.values = request->values;
	if (manifest_tls_of(existing->config) != MANIFEST_TLS_OFF)
		settings.tls = MANIFEST_TLS_ON;
	settings.acls = MANIFEST_ACLS_DENY;
	settings.bundle = existing->unpublished ? NULL : nothing;
	settings.secrets = (struct manifest_secrets){
		.authority = &pair, .server = &pair, .tokens = &tokens, .license = request->license ? nothing : NULL
	};
	return manifest_render(&settings);
}

/*
 * Moves the objects in the array `rendered` to `list`, except for those that are already in `known`. Takes ownership of
 * `rendered`.
 */
static void add_unknown(cJSON *rendered, const struct apply_list *known, struct apply_list *list)
{
	_cleanup_json_ cJSON *array = rendered;

	while (json_first(array)) {
		_cleanup_json_ cJSON *json = cJSON_DetachItemFromArray(array, 0);

		if (!apply_list_find(known, json_string_at(json, "kind"), json_string_at(json, "metadata.name")))
			apply_list_add(list, TAKE(json));
	}
}

/*
 * Fills existing->objects, and determines their API paths. Objects that only the previous values needed get their paths
 * without API discovery. Such an object can be a Certificate, and discovery would fail for it if cert-manager has been
 * uninstalled.
 */
static int locate_objects(const struct deploy_source *source, const struct deploy_request *request,
                          struct deploy_existing *existing, struct err *err)
{
	_cleanup_(apply_list_release) struct apply_list former = APPLY_LIST_INIT;
	struct apply_list *objects = &existing->objects;

	add_unknown(render_candidates(request, existing), objects, objects);
	if (apply_locate(source->client, MANIFEST_MANAGED_BY, objects, request->namespace_name, source->deadline_ms,
	                 err) < 0)
		return err->kind == ERR_INVALID && apply_list_find(objects, "Certificate", NULL)
		           ? err_hint(err, VALUES_ISSUER " needs cert-manager: install it first")
		           : -1;
	if (json_get(existing->values, VALUES_ISSUER) || json_get(existing->values, VALUES_NETWORK_POLICY) ||
	    json_get(existing->values, VALUES_UI))
		add_unknown(deploy_render_present(request, existing), objects, &former);
	if (apply_locate(NULL, MANIFEST_MANAGED_BY, &former, request->namespace_name, source->deadline_ms, err) < 0)
		return -1;
	apply_list_move(objects, &former);
	return 0;
}

static bool may_add_labels(const struct deploy_request *request, const struct deploy_existing *existing)
{
	if (existing->is_blind)
		return false;
	return !deploy_has_servers(existing) || request->values || request->rollback;
}

/* The list is not found if the namespace does not exist. */
static void take_services(struct kube_call *call, struct deploy_existing *existing)
{
	existing->services = TAKE(call->json);
	if (call->err.kind != ERR_NOT_FOUND)
		(void)err_move(&existing->services_err, &call->err);
}

/*
 * Reads the live version of each object, and the Services that might select new pods. A Secret that the user lacks
 * permission to read is treated as missing. If the cluster is assumed to be new, any unreadable object is treated as
 * missing.
 */
static int read_objects(const struct deploy_source *source, const struct deploy_request *request,
                        struct deploy_existing *existing, struct err *err)
{
	_cleanup_(deploy_reads_release) struct deploy_reads reads = { 0 };
	const bool lists_services = may_add_labels(request, existing);

	ARRAY_FOR_EACH (object, existing->objects.items, existing->objects.count)
		strv_add(&reads.paths, object->path);
	if (lists_services)
		strv_take(&reads.paths, kube_list_path(KUBE_SERVICES, request->namespace_name, NULL));
	if (deploy_reads_send(&reads, source, err) < 0)
		return -1;
	if (lists_services)
		take_services(&reads.calls[existing->objects.count], existing);
	for (size_t i = 0; i < existing->objects.count; i++) {
		struct apply_object *object = &existing->objects.items[i];
		struct kube_call *call = &reads.calls[i];
		const bool may_fail =
		    existing->is_blind || (call->err.kind == ERR_FORBIDDEN && apply_is_kind(object, "Secret"));

		if (!may_fail && call->err.kind != ERR_NOT_FOUND && err_move(err, &call->err) < 0)
			return err_wrap(err, "%s", object->resource);
		object->live = TAKE(call->json);
		/* The apply stores the number, but a missing number alone is not a difference. */
		if (apply_is_kind(object, "StatefulSet") && stored_format_of(object->live) == STORED_FORMAT_NONE)
			stored_format_set(object->live);
	}
	return 0;
}

/* Lists the PVCs of a live cluster. They are used only for a warning, so the list may fail. */
static int read_claims(const struct deploy_source *source, const struct deploy_request *request,
                       struct deploy_existing *existing, struct err *err)
{
	_cleanup_(deploy_reads_release) struct deploy_reads reads = { 0 };

	if (existing->state != DEPLOY_LIVE)
		return 0;
	strv_take(&reads.paths, kube_list_path(KUBE_CLAIMS, request->namespace_name, NULL));
	if (deploy_reads_send(&reads, source, err) < 0)
		return -1;
	existing->data.claims = TAKE(reads.calls[0].json);
	return 0;
}

static bool involves_host_ports(const struct deploy_request *request, const struct deploy_existing *existing)
{
	return existing->former_ports || json_get(existing->values, VALUES_NODE_ADDRESSES) ||
	       json_get(request->values, VALUES_NODE_ADDRESSES);
}

/*
 * Reads the cluster's pods into existing->pods, but only if the cluster has host ports, is about to get them, or still
 * has ports from before a change.
 */
static int read_members(const struct deploy_source *source, const struct deploy_request *request,
                        struct deploy_existing *existing, struct err *err)
{
	_cleanup_(deploy_reads_release) struct deploy_reads reads = { 0 };
	_cleanup_free_ char *selector = NULL;

	if (!existing->set || !involves_host_ports(request, existing))
		return 0;
	selector = xasprintf("app.kubernetes.io/instance=%s", request->name);
	strv_take(&reads.paths, kube_selector_path(KUBE_PODS, request->namespace_name, selector));
	if (deploy_reads_send(&reads, source, err) < 0)
		return -1;
	if (err_move(err, &reads.calls[0].err) < 0)
		return err_wrap(err, "cannot check which ports the pods of cluster \"%s\" use", request->name);
	existing->pods = TAKE(reads.calls[0].json);
	return 0;
}

/* Returns whether more than one of the cluster's Services has the StatefulSet's selector, as in earlier releases. */
static bool services_share_selector(const struct deploy_request *request, const struct deploy_existing *existing)
{
	_cleanup_json_ cJSON *shared = manifest_selector_of(request->name);

	ARRAY_FOR_EACH (object, existing->objects.items, existing->objects.count)
		if (apply_is_kind(object, "Service") && json_equal(json_at(object->live, "spec.selector"), shared) &&
		    !json_equal(json_at(object->json, "spec.selector"), shared))
			return true;
	return false;
}

/* Lists the pods that a Service would have to keep with a new selector. If the list fails, the selector stays. */
static int read_selected(const struct deploy_source *source, const struct deploy_request *request,
                         struct deploy_existing *existing, struct err *err)
{
	_cleanup_(deploy_reads_release) struct deploy_reads reads = { 0 };
	_cleanup_free_ char *selector = NULL;

	if (!deploy_has_servers(existing) || !services_share_selector(request, existing))
		return 0;
	selector = xasprintf("app.kubernetes.io/component=server,app.kubernetes.io/instance=%s", request->name);
	strv_take(&reads.paths, kube_selector_path(KUBE_PODS, request->namespace_name, selector));
	if (deploy_reads_send(&reads, source, err) < 0)
		return -1;
	existing->selected_pods = TAKE(reads.calls[0].json);
	return 0;
}

/* Reads what depends on the requested values. */
static int read_requested(const struct deploy_source *source, const struct deploy_request *request,
                          struct deploy_existing *existing, struct err *err)
{
	if (deploy_read_named_tls(source, request, existing, err) < 0 ||
	    read_claims(source, request, existing, err) < 0 || read_members(source, request, existing, err) < 0 ||
	    locate_objects(source, request, existing, err) < 0 || read_objects(source, request, existing, err) < 0)
		return -1;
	return read_selected(source, request, existing, err);
}

/* An unknown format is reported before any other error, because it can be the cause of that error. */
static int read_known_format(const struct deploy_source *source, const struct deploy_request *request,
                             struct deploy_existing *existing, struct err *err)
{
	_cleanup_err_ struct err failure = ERR_INIT;
	const int status = deploy_read_named(source, request, existing, &failure);

	if (stored_format_check_objects(existing->set, existing->record, deploy_target(request), err) < 0)
		return -1;
	return status < 0 ? err_move(err, &failure) : 0;
}

int deploy_read_cluster(const struct deploy_source *source, const struct deploy_request *request,
                        struct deploy_existing *ret, struct err *err)
{
	struct deploy_request complete = *request;

	if (read_known_format(source, request, ret, err) < 0)
		return -1;
	if (!ret->set && request->rollback) {
		err_set(err, ERR_NOT_FOUND, "statefulset.apps/%s does not exist, so there is nothing to roll back",
		        request->name);
		return printed_hint_command(err, deploy_target(request),
		                            "if an interrupted change of the volumes has removed it, re-create it",
		                            "deploy");
	}
	if (!ret->set && deploy_read_former(source, request, ret, err) < 0)
		return -1;
	/* Nothing more is read for a StatefulSet of another tool, because deploy_want refuses it. */
	if (ret->set && !manifest_is_ours(ret->set))
		return 0;
	if (request->rollback) {
		if (deploy_read_earlier(source, request, ret, err) < 0)
			return -1;
		run_values_request(ret->earlier.values, &complete);
	}
	return read_requested(source, &complete, ret, err);
}

int deploy_assume_new(struct kube_client *client, const struct deploy_request *request, int64_t deadline_ms,
                      struct deploy_existing *ret, struct err *err)
{
	const struct deploy_source source = deploy_source_kube(client, deadline_ms);

	ret->is_blind = true;
	ret->gossip = ret->authority = ret->tls = ret->acl = ret->bootstrap = (struct deploy_secret){ .known = true };
	ret->cluster_domain = xstrdup_null(request->given.cluster_domain);
	if (locate_objects(&source, request, ret, err) < 0)
		return -1;
	return client ? read_objects(&source, request, ret, err) : 0;
}
