#include "tasks/uninstall/plan.h"

#include "consul/definition/claim_retention.h"
#include "consul/definition/record_configmap.h"
#include "tasks/clients/record.h"
#include "consul/manifest/snapshot_pod.h"
#include "consul/model/labels.h"
#include "consul/model/tls/client_copy.h"
#include "kube/objects/objects.h"
#include "util/buf.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"

const struct uninstall_kind uninstall_kinds[] = {
	{ KUBE_STATEFULSETS, "statefulset.apps", PART_CLUSTER, BY_LABEL },
	{ KUBE_CRONJOBS, "cronjob.batch", PART_CLUSTER, IF_POSSIBLE },
	{ KUBE_BUDGETS, "poddisruptionbudget.policy", PART_CLUSTER, IF_SERVED },
	{ KUBE_BUDGETS_BETA, "poddisruptionbudget.policy", PART_CLUSTER, IF_SERVED },
	{ KUBE_NETWORK_POLICIES, "networkpolicy.networking.k8s.io", PART_CLUSTER, IF_POSSIBLE },
	{ KUBE_INGRESSES, "ingress.networking.k8s.io", PART_CLUSTER, IF_POSSIBLE },
	{ KUBE_SERVICES, "service", PART_CLUSTER, BY_LABEL },
	{ KUBE_CONFIGMAPS, "configmap", PART_CLUSTER, BY_LABEL },
	{ KUBE_SERVICE_ACCOUNTS, "serviceaccount", PART_CLUSTER, BY_LABEL },
	{ KUBE_CLAIMS, "persistentvolumeclaim", PART_DATA, OF_SERVERS },
	{ KUBE_CLAIMS, "persistentvolumeclaim", PART_DATA, BY_LABEL },
	{ KUBE_CERTIFICATES, "certificate.cert-manager.io", PART_KEYS, IF_POSSIBLE },
	{ KUBE_SECRETS, "secret", PART_KEYS, BY_LABEL },
};
const size_t uninstall_kind_count = ARRAY_SIZE(uninstall_kinds);

void uninstall_plan_release(struct uninstall_plan *plan)
{
	for (size_t i = 0; i < plan->count; i++) {
		free(plan->objects[i].name);
		free(plan->objects[i].uid);
		free(plan->objects[i].volume);
	}
	free(plan->objects);
	cJSON_Delete(plan->set);
	cJSON_Delete(plan->record);
	cJSON_Delete(plan->schedule);
	machines_release(&plan->machines);
	strv_release(&plan->doomed);
	strv_release(&plan->retained);
	*plan = (struct uninstall_plan){ .request = plan->request };
}

char *uninstall_list_path(const struct uninstall_request *request, const struct uninstall_kind *kind)
{
	const char *labels = kind->how == OF_SERVERS
	                         ? "app.kubernetes.io/name=consul,app.kubernetes.io/component=server"
	                         : "app.kubernetes.io/managed-by=" MANIFEST_MANAGED_BY;
	_cleanup_free_ char *selector = xasprintf("%s,app.kubernetes.io/instance=%s", labels, request->name);

	return kube_selector_path(kind->resource, request->namespace_name, selector);
}

bool uninstall_deletes(const struct uninstall_request *request, enum uninstall_part part)
{
	switch (part) {
	case PART_CLUSTER:
		return true;
	case PART_DATA:
		return request->deletes_data;
	case PART_BACKUPS:
		return request->deletes_data && !request->keeps_backups;
	case PART_KEYS:
		return request->deletes_keys;
	}
	return false;
}

/* ------------------------------------------------------------------------------------------- the objects */

/*
 * Returns true if the object was already found. Kubernetes 1.21 to 1.24 list a PodDisruptionBudget under both API
 * versions.
 */
static bool is_known(const struct uninstall_plan *plan, const char *uid)
{
	for (size_t i = 0; i < plan->count; i++)
		if (str_equal(plan->objects[i].uid, uid))
			return true;
	return false;
}

/*
 * Returns true if the StatefulSet owns the PVC. Kubernetes sets this owner if
 * persistentVolumeClaimRetentionPolicy.whenDeleted is Delete.
 */
static bool is_owned_by_set(const struct uninstall_plan *plan, const cJSON *claim)
{
	JSON_FOR_EACH (owner, json_at(claim, "metadata.ownerReferences"))
		if (plan->set && str_equal(json_string_at(owner, "uid"), json_string_at(plan->set, "metadata.uid")))
			return true;
	return false;
}

/*
 * Returns true if Kubernetes will delete the object even if `uninstall` does not. This happens if a pod owns the
 * object, as with the PVC retention policy whenScaled: Delete. It also happens if the object is already marked for
 * deletion, and only waits for a pod to terminate.
 */
static bool goes_anyway(const cJSON *item)
{
	JSON_FOR_EACH (owner, json_at(item, "metadata.ownerReferences"))
		if (str_equal(json_string_at(owner, "kind"), "Pod"))
			return true;
	return json_at(item, "metadata.deletionTimestamp") != NULL;
}

/*
 * Returns N for the PVC data-CLUSTER-N, and -1 for any other name. Matching labels do not identify a server's PVC,
 * because Helm charts put the same labels on their own PVCs.
 */
static int64_t claim_ordinal(const struct uninstall_plan *plan, const char *claim)
{
	_cleanup_free_ char *base = xasprintf("data-%s", plan->request.name);

	return kube_ordinal(base, claim);
}

static bool is_scaled_away(const struct uninstall_plan *plan, const char *claim)
{
	return plan->set && claim_ordinal(plan, claim) >= json_int_at(plan->set, "spec.ordinals.start", 0) +
	                                                      json_int_at(plan->set, "spec.replicas", 1);
}

/* Returns whether the object is of this kind, and has the cluster's name followed by the suffix. */
static bool is_named(const struct uninstall_plan *plan, const struct uninstall_object *object,
                     enum kube_resource resource, const char *suffix)
{
	_cleanup_free_ char *name = xasprintf("%s%s", plan->request.name, suffix);

	return object->kind->resource == resource && str_equal(object->name, name);
}

/* An object that is needed to use the data or the backups again stays as long as they do. */
static enum uninstall_part part_of(const struct uninstall_plan *plan, const struct uninstall_object *object)
{
	/* The pods of clients, which stay, cannot start without the CA. */
	if (is_named(plan, object, KUBE_CONFIGMAPS, CLIENTS_SUFFIX) ||
	    is_named(plan, object, KUBE_CONFIGMAPS, AUTHORITY_CONFIGMAP_SUFFIX))
		return PART_KEYS;
	if (is_named(plan, object, KUBE_CONFIGMAPS, RECORD_SUFFIX) ||
	    is_named(plan, object, KUBE_CONFIGMAPS, MACHINES_SUFFIX))
		return PART_DATA;
	if (is_named(plan, object, KUBE_CLAIMS, "-snapshots") || is_named(plan, object, KUBE_CONFIGMAPS, "-snapshot") ||
	    is_named(plan, object, KUBE_CONFIGMAPS, SERIES_SUFFIX) ||
	    is_named(plan, object, KUBE_NETWORK_POLICIES, "-snapshot"))
		return PART_BACKUPS;
	return object->kind->part;
}

static void take_contents(struct uninstall_plan *plan, const struct uninstall_object *object, const cJSON *item)
{
	_cleanup_free_ char *cron_job = schedule_cron_job_name(plan->request.name);

	if (is_named(plan, object, KUBE_STATEFULSETS, "")) {
		plan->set = cJSON_Duplicate(item, true);
		plan->owns_claims = claim_retention_is_at_risk(item);
	}
	if (object->kind->resource == KUBE_CRONJOBS && str_equal(object->name, cron_job))
		plan->schedule = cJSON_Duplicate(item, true);
	if (is_named(plan, object, KUBE_CONFIGMAPS, MACHINES_SUFFIX))
		machines_decode(item, &plan->machines);
	if (is_named(plan, object, KUBE_CONFIGMAPS, RECORD_SUFFIX))
		plan->record = cJSON_Duplicate(item, true);
	plan->owns_claims |= object->kind->resource == KUBE_CLAIMS && is_owned_by_set(plan, item);
	if (object->kind->how == OF_SERVERS && goes_anyway(item) && !is_scaled_away(plan, object->name))
		strv_add(&plan->doomed, object->name);
}

void uninstall_plan_add(struct uninstall_plan *plan, const struct uninstall_kind *kind, const cJSON *list)
{
	JSON_FOR_EACH (item, json_get(list, "items")) {
		const char *name = json_string_at(item, "metadata.name"), *uid = json_string_at(item, "metadata.uid");
		struct uninstall_object *object;

		if (!name || !uid || is_known(plan, uid) || (kind->how == OF_SERVERS && claim_ordinal(plan, name) < 0))
			continue;
		object = ARRAY_PUSH(plan->objects, plan->count);
		*object = (struct uninstall_object){
			.kind = kind,
			.name = xstrdup(name),
			.uid = xstrdup(uid),
			.volume = xstrdup_null(json_string_at(item, "spec.volumeName")),
		};
		object->part = part_of(plan, object);
		object->is_deleted = goes_anyway(item) || uninstall_deletes(&plan->request, object->part);
		object->is_outdated = !object->is_deleted && plan->set &&
		                      is_named(plan, object, KUBE_CONFIGMAPS, RECORD_SUFFIX) &&
		                      !record_is_current(item, plan->set);
		take_contents(plan, object, item);
	}
}

/* ---------------------------------------------------------------------------------------------- the plan */

static int refuse_doomed(const struct uninstall_plan *plan, struct err *err)
{
	const struct uninstall_request *request = &plan->request;
	_cleanup_free_ char *names = list_names(&plan->doomed);
	const bool is_one = plan->doomed.count == 1;
	const bool are_all = (int64_t)plan->doomed.count >= json_int_at(plan->set, "spec.replicas", 1);

	err_set(err, ERR_REFUSED,
	        "%s would be lost: PVC%s %s %s being deleted, and Kubernetes will remove %s together with the pod%s",
	        are_all ? "the data" : "some copies of the data", is_one ? "" : "s", names, is_one ? "is" : "are",
	        is_one ? "it" : "them", is_one ? "" : "s");
	if (are_all)
		err_hint(err, "add --snapshot FILE to save the data first, or --delete-data --keep-backups if you do "
		              "not need it");
	else
		printed_hint(
		    err, (struct command_target){ request->connection, request->namespace_name, request->name, false },
		    "add --snapshot FILE to save the data, or first give the server a new PVC: kubectl consul "
		    "replace %s {set}",
		    plan->doomed.items[0] + strlen("data-"));
	return err_label(err, "refused");
}

int uninstall_plan_check(const struct uninstall_plan *plan, struct err *err)
{
	if (plan->doomed.count > 0 && !plan->request.deletes_data && !plan->request.saves_snapshot)
		return refuse_doomed(plan, err);
	return 0;
}

bool uninstall_plan_is_empty(const struct uninstall_plan *plan)
{
	ARRAY_FOR_EACH (object, plan->objects, plan->count)
		if (object->is_deleted)
			return false;
	return true;
}

const struct uninstall_object *uninstall_plan_claim(const struct uninstall_plan *plan, enum uninstall_part part)
{
	ARRAY_FOR_EACH (object, plan->objects, plan->count)
		if (object->kind->resource == KUBE_CLAIMS && object->part == part)
			return object;
	return NULL;
}

void uninstall_plan_promises(const struct uninstall_plan *plan, struct promises *ret)
{
	_cleanup_free_ char *generation =
	    xasprintf("%lld", (long long)json_int_at(plan->set, "metadata.generation", 0));

	promises_add(ret, PROMISE_TARGET, generation, "the StatefulSet is unchanged");
	ARRAY_FOR_EACH (object, plan->objects, plan->count) {
		if (object->is_deleted)
			promises_add(ret, RISK_DELETES, object->uid, "%s/%s is deleted", object->kind->shown,
			             object->name);
		else
			promises_add(ret, PROMISE_KEEPS, object->uid, "%s/%s is kept", object->kind->shown,
			             object->name);
	}
	ARRAY_FOR_EACH (claim, plan->doomed.items, plan->doomed.count)
		promises_add(ret, RISK_DELETES, *claim, "Kubernetes deletes PVC %s", *claim);
	ARRAY_FOR_EACH (volume, plan->retained.items, plan->retained.count)
		promises_add(ret, PROMISE_KEEPS, *volume, "persistentvolume/%s is kept", *volume);
}
