/* This file contains the preflight checks for whether the pods can start, which cover volumes, admission and nodes. */
#include <inttypes.h>
#include <stdlib.h>

#include "consul/manifest/merge.h"
#include "consul/manifest/values.h"
#include "consul/model/owners/injector.h"
#include "consul/model/labels.h"
#include "consul/observe/template/pod_references.h"
#include "consul/observe/start/storage.h"
#include "input.h"
#include "kube/objects/dry_run_pod.h"
#include "kube/objects/host_ports.h"
#include "kube/objects/scheduling.h"
#include "kube/objects/storage.h"
#include "kube/objects/template.h"
#include "util/format.h"
#include "util/json.h"

#define REFUSES_PODS       "the namespace refuses the pods of %s: %s"
#define POD_SECURITY_LABEL "pod-security.kubernetes.io/enforce"

/* Reports that the check is incomplete, because a list that it depends on could not be read or was truncated. */
static void say_unread(const struct preflight_input *input, enum start_fact fact, const char *what,
                       struct preflight_check *check)
{
	const struct err *err = start_facts_list(&input->facts, fact).err;

	start_facts_require(&input->facts, fact, input->start);
	if (err)
		check_unknown(check, what, err);
	else
		check_say(check, PREFLIGHT_UNKNOWN, "too many %s to check them all", what);
}

/* ------------------------------------------------------------------------------------- storage class */

/*
 * Starting with this minor version (1.26), Kubernetes uses the newest StorageClass if several are marked as the
 * default. Older versions use none of them.
 */
enum { MINOR_NEWEST_DEFAULT = 26 };

/*
 * This struct describes the PVCs that one PVC template of a StatefulSet creates. It can also describe a standalone PVC,
 * in which case `set` points to that PVC instead of a StatefulSet.
 */
struct wanted {
	const struct apply_object *set;
	const cJSON *template;
	const char *name;
	const char *class; /* NULL for the default class, or "" for manually created volumes. */
	int64_t count;     /* How many of the PVCs are not bound yet. */
};

static int64_t count_unbound(const struct preflight_input *input, const struct wanted *wanted)
{
	const cJSON *claims = start_facts_list(&input->facts, START_CLAIMS).items;
	struct ordinals ordinals = preflight_ordinals(wanted->set);
	int64_t unbound = 0;

	for (int64_t i = ordinals.start; i < ordinals.start + ordinals.count; i++) {
		_cleanup_free_ char *name = preflight_claim_name(wanted->set, wanted->template, i);

		unbound += !str_equal(json_string_at(kube_find_named(claims, name), "status.phase"), "Bound");
	}
	return unbound;
}

/* Returns the names of the StorageClasses as a new string, for example "fast, slow" or "none". */
static char *class_names(const cJSON *classes, bool defaults_only)
{
	_cleanup_strv_ struct strv names = STRV_INIT;

	JSON_FOR_EACH (class, classes) {
		const char *name = json_string_at(class, "metadata.name");

		if (name && (!defaults_only || kube_class_is_default(class)))
			strv_add(&names, name);
	}
	return names.count > 0 ? strv_join(&names, ", ", ", ") : xstrdup("none");
}

static void say_class(const struct preflight_input *input, const struct wanted *wanted,
                      const struct volume_supply *supply, struct preflight_check *check)
{
	const char *which = wanted->class ? "" : " (the default class)";

	if (supply->kind == SUPPLY_TOO_FEW) {
		check_say(check, PREFLIGHT_NOTE,
		          "%s: \"%s\"%s does not create volumes, and there are too few PersistentVolumes (%" PRId64
		          " available, %" PRId64 " required)",
		          wanted->name, supply->name, which, supply->free_count, wanted->count);
	} else if (!str_equal(json_string_at(supply->class, "volumeBindingMode"), "WaitForFirstConsumer") &&
	           cJSON_GetArraySize(start_facts_list(&input->facts, START_NODES).items) > 1) {
		check_say(
		    check, PREFLIGHT_NOTE,
		    "%s: \"%s\"%s creates volumes before the servers' nodes are chosen (volumeBindingMode Immediate)",
		    wanted->name, supply->name, which);
		check_hint(check, PREFLIGHT_NOTE,
		           "if each volume is tied to a zone, all volumes may be created in the same zone, or in a "
		           "zone that a server's node cannot reach; to avoid this, use a StorageClass with "
		           "volumeBindingMode WaitForFirstConsumer");
	} else {
		check_say(check, PREFLIGHT_FINE, "%s: \"%s\"%s", wanted->name, supply->name, which);
	}
}

static void say_unread_volumes(const struct preflight_input *input, const struct wanted *wanted,
                               struct preflight_check *check)
{
	const struct err *err = start_facts_list(&input->facts, START_VOLUMES).err;

	if (!err || err->kind != ERR_FORBIDDEN) {
		say_unread(input, START_VOLUMES, "PersistentVolumes", check);
		return;
	}
	start_facts_require(&input->facts, START_VOLUMES, input->start);
	check_say(check, PREFLIGHT_UNKNOWN,
	          "%s: the PersistentVolumes must be created manually, and you have no permission to check whether "
	          "enough exist",
	          wanted->name);
}

static void say_no_class(const struct wanted *wanted, const cJSON *classes, struct preflight_check *check)
{
	_cleanup_free_ char *names = class_names(classes, false);

	if (wanted->class)
		check_say(check, PREFLIGHT_PROBLEM, "%s: StorageClass \"%s\" does not exist (existing: %s)",
		          wanted->name, wanted->class, names);
	else
		check_say(check, PREFLIGHT_PROBLEM, "%s: there is no default StorageClass (existing: %s)", wanted->name,
		          names);
	if (wanted->set->source)
		check_hint(check, PREFLIGHT_PROBLEM,
		           "set the StorageClass in spec.volumeClaimTemplates in %s; `kubectl get storageclass "
		           "{context}` lists the StorageClasses",
		           wanted->set->source);
	else
		check_hint(
		    check, PREFLIGHT_PROBLEM, "choose one with %s; `kubectl get storageclass {context}` lists them",
		    apply_is_kind(wanted->set, "StatefulSet") ? "--storage-class" : "snapshotSchedule.storageClass");
}

static void judge_class(const struct preflight_input *input, const struct wanted *wanted, struct preflight_check *check)
{
	struct volume_supply supply = startcheck_supply(&input->facts, wanted->class, wanted->count);
	const cJSON *classes = start_facts_list(&input->facts, START_CLASSES).items;

	if (supply.kind == SUPPLY_UNKNOWN_CLASS)
		say_unread(input, START_CLASSES, "StorageClasses", check);
	else if (supply.kind == SUPPLY_UNKNOWN_VOLUMES)
		say_unread_volumes(input, wanted, check);
	else if (supply.kind == SUPPLY_NO_CLASS)
		say_no_class(wanted, classes, check);
	else if (supply.class)
		say_class(input, wanted, &supply, check);
	else if (supply.kind == SUPPLY_FREE)
		check_say(check, PREFLIGHT_FINE, "%s: %" PRId64 " manually created volume%s free", wanted->name,
		          supply.free_count, supply.free_count == 1 ? " is" : "s are");
	else
		check_say(check, PREFLIGHT_NOTE,
		          "%s: volumes are created manually, and there are too few (%" PRId64 " available, %" PRId64
		          " required)",
		          wanted->name, supply.free_count, wanted->count);
	if (supply.kind == SUPPLY_TOO_FEW)
		check_hint(check, PREFLIGHT_NOTE, "servers without a volume wait until you create one");
	if (supply.defaults > 1) {
		bool newest = input->minor == 0 || input->minor >= MINOR_NEWEST_DEFAULT;
		enum preflight_outcome outcome = newest ? PREFLIGHT_NOTE : PREFLIGHT_PROBLEM;
		_cleanup_free_ char *names = class_names(classes, true);

		check_say(check, outcome, "%s: several StorageClasses are marked as the default: %s%s", wanted->name,
		          names,
		          newest ? "; the newest is used"
		                 : "; with several defaults, this version of Kubernetes uses none of them");
		check_hint(check, outcome, "choose one with --storage-class");
	}
}

void check_storage_class(const struct preflight_input *input, struct preflight_check *check)
{
	const struct apply_list *objects = input->request->objects;

	ARRAY_FOR_EACH (object, objects->items, objects->count) {
		if (apply_is_kind(object, "PersistentVolumeClaim") && !object->live && !object->source)
			judge_class(input,
			            &(struct wanted){ object, object->json, preflight_name(object),
			                              json_string_at(object->json, "spec.storageClassName"), 1 },
			            check);
		if (!apply_is_kind(object, "StatefulSet"))
			continue;
		JSON_FOR_EACH (template, json_at(object->json, "spec.volumeClaimTemplates")) {
			const char *name = json_string_at(template, "metadata.name");
			struct wanted wanted = { .set = object,
				                 .template = template,
				                 .name = name ? name : "",
				                 .class = json_string_at(template, "spec.storageClassName") };

			wanted.count = count_unbound(input, &wanted);
			if (wanted.count == 0)
				check_say(check, PREFLIGHT_FINE, "%s: all servers have their volumes", wanted.name);
			else
				judge_class(input, &wanted, check);
		}
	}
	if (!check->text)
		check_say(check, PREFLIGHT_FINE, "no PVCs are used");
}

/* -------------------------------------------------------------------------------------- pod security */

/* A trial is the server-side dry run of a pod that was built from an object's pod template. */
struct trial {
	const struct apply_object *object;
	/*
	 * The pod's ServiceAccount if it does not exist yet, or else NULL. The dry run omits this account from the pod.
	 */
	const char *new_account;
	struct kube_pod_test test;
};

/*
 * Returns the name of the pods' ServiceAccount if it is among the objects and does not exist yet. Otherwise, returns
 * NULL. The result is borrowed.
 */
static const char *new_account(const struct apply_list *objects, const struct apply_object *object)
{
	const char *name = json_string_at(preflight_template(object), "spec.serviceAccountName");

	if (!name)
		name = json_string_at(preflight_template(object), "spec.serviceAccount");
	for (size_t i = 0; i < objects->count; i++)
		if (apply_is_kind(&objects->items[i], "ServiceAccount") && !objects->items[i].live &&
		    str_equal(preflight_name(&objects->items[i]), name))
			return name;
	return NULL;
}

/*
 * Adds the labels of the live pod template to the test pod, so that the same webhooks select the test pod and the real
 * pods. The real pods will have these labels because an apply keeps the labels that other field managers have added.
 */
static void add_live_labels(const struct apply_object *object, cJSON *pod)
{
	_cleanup_json_ cJSON *applied = merge_predict(object->json, object->live);
	const cJSON *template = preflight_template(&(struct apply_object){ .json = applied });
	cJSON *labels = json_member(json_member(pod, "metadata"), "labels");

	JSON_FOR_EACH (label, json_at(template, "metadata.labels"))
		if (label->string && !json_get(labels, label->string))
			json_set(labels, label->string, cJSON_Duplicate(label, true));
}

static cJSON *pod_of(const struct trial *trial)
{
	const struct apply_object *object = trial->object;
	/*
	 * If deploy will update the live object, the test pod uses the PVC templates of that object. A live object that
	 * deploy will not update belongs to another tool. Its PVC templates would not match the test pod, so the
	 * templates of the new object are used.
	 */
	bool changes_live = object->live && (object->source || manifest_is_ours(object->live));
	cJSON *pod = kube_template_pod(preflight_template(object), changes_live ? object->live : object->json,
	                               "kubectl-consul-preflight");
	cJSON *spec = json_member(pod, "spec");

	if (changes_live)
		add_live_labels(object, pod);
	if (trial->new_account) {
		json_set(spec, "serviceAccountName", NULL);
		json_set(spec, "serviceAccount", NULL);
	}
	return pod;
}

int trials_run(struct kube_batch *batch, const char *namespace_name, const struct apply_list *objects,
               struct trials *trials, struct err *err)
{
	struct kube_dry_run run = { .batch = batch, .namespace_name = namespace_name };

	ARRAY_FOR_EACH (object, objects->items, objects->count) {
		struct trial trial = { .object = object, .new_account = new_account(objects, object) };

		if (!cJSON_IsObject(json_get(preflight_template(object), "spec")))
			continue;
		if (kube_dry_run_pod(&run, json_string_at(object->json, "kind"), pod_of(&trial), &trial.test, err) < 0)
			return -1;
		*ARRAY_PUSH(trials->items, trials->count) = trial;
	}
	return 0;
}

/*
 * Returns whether the dry run shows a real problem. A missing default ServiceAccount is not a problem, because
 * Kubernetes might not have created it yet in a new namespace. An exhausted quota is not a problem if the workload
 * already exists, because each old pod frees its part of the quota before it is replaced
 * (consul/observe/start/startcheck.h).
 */
static bool is_refused(const struct trial *trial)
{
	if (trial->test.admission == KUBE_ADMISSION_NO_ROOM)
		return !trial->object->live;
	/* If the user's file contains only some fields of the object, a pod built from it may be invalid. */
	if (trial->object->is_part && trial->test.call->http_status == 422)
		return false;
	return trial->test.admission == KUBE_ADMISSION_REFUSED;
}

int preflight_pods(struct kube_client *client, const char *namespace_name, const struct apply_list *objects,
                   int64_t deadline_ms, struct err *err)
{
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(client, deadline_ms);
	struct trials trials = { 0 };
	int status = trials_run(&batch, namespace_name, objects, &trials, err);

	for (size_t i = 0; status == 0 && i < trials.count; i++) {
		const struct trial *trial = &trials.items[i];

		/* An exhausted quota is ignored, because it may have capacity again by the time the pod is created. */
		if (is_refused(trial) && trial->test.admission != KUBE_ADMISSION_NO_ROOM)
			status = err_set(err, ERR_REFUSED, REFUSES_PODS, trial->object->resource, trial->test.reason);
	}
	free(trials.items);
	return status;
}

/* Adds a hint if an admission webhook has rejected the pod. Returns whether a hint was added. */
static bool hint_webhook(const struct trial *trial, struct preflight_check *check)
{
	const struct apply_object *object = trial->object;
	_cleanup_rejection_ struct kube_webhook_rejection rejection = kube_webhook_rejection_of(trial->test.reason);
	_cleanup_(webhook_advice_release) struct webhook_advice advice = { 0 };

	if (!rejection.name)
		return false;
	advice = webhook_advice_for(&rejection, check->target,
	                            !object->source && apply_is_kind(object, "StatefulSet") &&
	                                manifest_is_ours(object->live));
	check_hint(check, PREFLIGHT_PROBLEM, "%s:", advice.text);
	if (!check->paste || !strstr(check->paste, advice.command))
		check_paste(check, PREFLIGHT_PROBLEM, "%s", advice.command);
	return true;
}

static void hint_host_ports(const struct preflight_input *input, struct preflight_check *check)
{
	check_hint(check, PREFLIGHT_PROBLEM,
	           "host ports require the Pod Security level \"privileged\"; to set this level for all pods in the "
	           "namespace:");
	check_paste(check, PREFLIGHT_PROBLEM,
	            "kubectl label namespace %s " POD_SECURITY_LABEL "=privileged --overwrite {context}",
	            input->request->namespace_name);
}

/*
 * Returns the Pod Security level that the namespace's label enforces, if that level forbids the pod's host ports.
 * Otherwise, returns NULL.
 */
static const char *level_against_host_ports(const struct preflight_input *input, const struct trial *trial)
{
	static const char *const forbidding[] = { "baseline", "restricted", NULL };
	const char *level = json_string_at(input->namespace_call->json, "metadata.labels|" POD_SECURITY_LABEL);

	return str_is_one_of(level, forbidding) && kube_has_host_ports(preflight_template(trial->object)) ? level
	                                                                                                  : NULL;
}

/*
 * Adds the hints for a rejected pod. The hints mention user IDs and the ServiceAccount, because platforms such as
 * OpenShift use these to decide whether to admit a pod.
 */
static void hint_refused(const struct trial *trial, struct preflight_check *check)
{
	_cleanup_free_ char *account = trial->new_account ? shell_quote(trial->new_account) : NULL;

	if (trial->test.admission == KUBE_ADMISSION_NO_ROOM) {
		check_hint(check, PREFLIGHT_PROBLEM, "raise the quota, or choose another namespace with -n");
		return;
	}
	check_hint(check, PREFLIGHT_PROBLEM, "%s, or choose another namespace with -n",
	           trial->object->source ? "change the pod template"
	                                 : "use a --values file to set the fields that the namespace requires (such as "
	                                   "securityContext.runAsUser and securityContext.fsGroup)");
	if (!account)
		return;
	check_hint(check, PREFLIGHT_PROBLEM,
	           "the pods were tested without their ServiceAccount, which does not exist yet; if that "
	           "ServiceAccount is exempt from the rule that rejected the pods, create it first:");
	check_paste(check, PREFLIGHT_PROBLEM, "kubectl create serviceaccount %s {namespace}", account);
}

/*
 * Returns whether the object's pods might violate a Pod Security level. The pods that deploy renders itself meet the
 * strictest level, unless the values change a field that Pod Security checks.
 */
static bool may_be_unfit(const struct apply_object *object)
{
	_cleanup_err_ struct err unreadable = ERR_INIT;
	_cleanup_json_ cJSON *values = NULL;

	return object->source || kube_has_host_ports(preflight_template(object)) ||
	       values_stored(json_at(object->json, "metadata.annotations"), &values, &unreadable) < 0 ||
	       json_get(values, "securityContext") || json_get(values, "containerSecurityContext") ||
	       json_get(values, "volumes");
}

void check_pod_security(const struct preflight_input *input, struct preflight_check *check)
{
	const struct err *untested = NULL;
	bool all_answered = true;

	ARRAY_FOR_EACH (trial, input->trials.items, input->trials.count) {
		const struct err *err = &trial->test.call->err;
		const char *level = level_against_host_ports(input, trial);

		all_answered &= !err_is_set(err);
		if (trial->test.admission == KUBE_ADMISSION_UNKNOWN) {
			untested = err;
			pod_references_note_unchecked(input->start, "create pods", err);
		}
		if (is_refused(trial)) {
			check_say(check, PREFLIGHT_PROBLEM, REFUSES_PODS, trial->object->resource, trial->test.reason);
			if (strstr(trial->test.reason, "violates PodSecurity") &&
			    strstr(trial->test.reason, "hostPort"))
				hint_host_ports(input, check);
			else if (!hint_webhook(trial, check))
				hint_refused(trial, check);
		} else if (err_is_set(err) && level && !trial->object->source) {
			check_say(
			    check, PREFLIGHT_PROBLEM,
			    "the namespace enforces the Pod Security level %s, which forbids the host ports of %s",
			    level, trial->object->resource);
			hint_host_ports(input, check);
		} else if (err_is_set(err) && may_be_unfit(trial->object)) {
			check_say(check, PREFLIGHT_UNKNOWN,
			          "could not check whether the API server would accept the pods of %s: %s",
			          trial->object->resource, err->message);
		}
	}
	if (check->text)
		return;
	check_say(check, PREFLIGHT_FINE,
	          all_answered ? "the API server accepts the pods"
	                       : "the pods meet the \"restricted\" Pod Security level");
	if (untested)
		check_say(check, PREFLIGHT_FINE, "the pods could not be tested with a dry run on the API server: %s",
		          untested->message);
}

/* --------------------------------------------------------------------------------------------- nodes */

void check_node_shortage(const struct preflight_input *input, const char *shortage, const char *remedy,
                         struct preflight_check *check)
{
	if (!kube_nodes_may_grow(start_facts_list(&input->facts, START_NODES).items)) {
		check_say(check, PREFLIGHT_PROBLEM, "%s", shortage);
		check_hint(check, PREFLIGHT_PROBLEM, "%s", remedy);
		check_hint(check, PREFLIGHT_PROBLEM, "if an autoscaler will add suitable nodes, add --skip-preflight");
		return;
	}
	check_say(check, PREFLIGHT_NOTE, "%s", shortage);
	check_hint(check, PREFLIGHT_NOTE, "a pod stays Pending unless an autoscaler adds a node");
	/* For an existing cluster, the plan has the same note. */
	check->is_warning = !input->request->exists;
}

static void say_no_node(const struct preflight_input *input, const struct apply_object *set, const cJSON *nodes,
                        struct preflight_check *check)
{
	_cleanup_free_ char *shortage = xasprintf("no node can run a server of %s (nodes checked: %d)",
	                                          preflight_name(set), cJSON_GetArraySize(nodes));
	_cleanup_free_ char *remedy = printed_text(
	    check->target, "the nodes are cordoned, are too small, have taints that the pods do not tolerate, or do "
	                   "not match the pods' nodeSelector and nodeAffinity: see `kubectl describe nodes {context}`");

	check_node_shortage(input, shortage, remedy, check);
}

static void say_too_few(const struct preflight_input *input, const struct kube_capacity *capacity, int64_t pods,
                        struct preflight_check *check)
{
	_cleanup_free_ char *shortage =
	    xasprintf("%s: %" PRId64 " servers need one %s each, and only %" PRId64 " can be used", capacity->rule,
	              pods, capacity->place, capacity->places);
	_cleanup_free_ char *remedy = xasprintf(
	    "use fewer servers, %s; cordoned nodes and nodes with taints that the pods do not tolerate cannot be used",
	    str_equal(capacity->rule, KUBE_RULE_HOST_PORTS)
	        ? "or add nodes"
	        : "add nodes, or change this scheduling rule from required to preferred");

	check_node_shortage(input, shortage, remedy, check);
}

/* Reports how many servers would share a node when no scheduling rule separates them. */
static void say_shared(int64_t pods, int64_t nodes, struct preflight_check *check)
{
	int64_t together = (pods + nodes - 1) / nodes;

	if (pods <= nodes) {
		check_say(check, PREFLIGHT_FINE, "%" PRId64 " can run the servers", nodes);
		return;
	}
	if (nodes == 1)
		check_say(check, PREFLIGHT_NOTE, "all %" PRId64 " servers will run on the same node", pods);
	else
		check_say(check, PREFLIGHT_NOTE,
		          "%" PRId64 " servers will run on %" PRId64 " nodes: at least %" PRId64
		          " of them share a node",
		          pods, nodes, together);
	check_hint(check, PREFLIGHT_NOTE,
	           together > (pods - 1) / 2 ? "if that node fails, the quorum is lost: add nodes"
	                                     : "if that node fails, several servers are lost: add nodes");
}

static void judge_set(const struct preflight_input *input, const struct apply_object *set, const cJSON *nodes,
                      struct preflight_check *check)
{
	struct kube_capacity capacity = kube_capacity_for(nodes, preflight_template(set), NULL);
	int64_t pods = preflight_ordinals(set).count, places = capacity.nodes;

	if (start_facts_list(&input->facts, START_NODES).is_cut && (places < pods || capacity.pods < pods)) {
		say_unread(input, START_NODES, "nodes", check);
	} else if (pods == 0) {
		check_say(check, PREFLIGHT_FINE, "no servers are requested");
	} else if (places == 0) {
		say_no_node(input, set, nodes, check);
	} else if (capacity.pods < pods) {
		say_too_few(input, &capacity, pods, check);
	} else if (capacity.apart) {
		check_say(check, PREFLIGHT_FINE,
		          "%" PRId64 " suitable for the servers, with at most one server per node", places);
	} else {
		say_shared(pods, places, check);
	}
}

void check_nodes(const struct preflight_input *input, struct preflight_check *check)
{
	const struct apply_list *objects = input->request->objects;
	const cJSON *nodes = start_facts_list(&input->facts, START_NODES).items;

	if (!nodes) {
		say_unread(input, START_NODES, "nodes", check);
		return;
	}
	for (size_t i = 0; i < objects->count; i++)
		if (apply_is_kind(&objects->items[i], "StatefulSet"))
			judge_set(input, &objects->items[i], nodes, check);
	if (!check->text)
		check_say(check, PREFLIGHT_FINE, "no servers are deployed");
}
