/* This file sends all requests of the preflight in one batch, and runs the checks on the responses. */
#include "tasks/deploy/preflight/preflight.h"

#include <inttypes.h>
#include <stdlib.h>

#include "consul/model/image_reference.h"
#include "consul/manifest/manifest.h"
#include "consul/model/labels.h"
#include "consul/observe/observe.h"
#include "consul/run/start_check.h"
#include "input.h"
#include "kube/objects/version.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"

/* The checks are listed in the order in which they are shown. */
static const struct {
	const char *name;
	check_facts *look;
} checks[] = {
	{ "namespace", check_namespace },
	{ "permissions", check_rights },
	{ "storage class", check_storage_class },
	{ "leftover claims", check_leftover_claims },
	{ "owner", check_owner },
	{ "pod security", check_pod_security },
	{ "nodes", check_nodes },
	{ "host ports", check_host_ports },
	{ "network", check_network },
	{ "image", check_image },
	{ "issuer", check_issuer },
};

/* The lists of the namespace's PVCs and pods are truncated, because more items would rarely change the result. */
#define NAMESPACE_LIMIT "limit=5000"

static bool is_answered(const struct kube_batch *batch)
{
	for (size_t i = 0; i < batch->count; i++)
		if (batch->calls[i]->http_status > 0 && batch->calls[i]->err.kind != ERR_UNAUTHORIZED)
			return true;
	return false;
}

/* Reads the facts that the questions about all objects share, and waits for the whole batch. */
static int read_start_facts(struct preflight_input *input, struct err *err)
{
	struct kube_dry_run run = { .batch = input->batch, .namespace_name = input->request->namespace_name };
	struct start_question question = { .topics = START_NAMESPACE | START_NODES | START_NETWORK | START_VOLUMES };

	if (preflight_new_host_ports(input->request))
		question.topics |= START_HOST_PORTS;
	return start_facts_read(&run, &question, &input->facts, err);
}

static int read_input(struct preflight_input *input, struct err *err)
{
	static const char who[] = "{\"apiVersion\":\"authentication.k8s.io/v1\",\"kind\":\"SelfSubjectReview\"}";
	const struct preflight_request *request = input->request;
	const struct apply_object *certificate = preflight_certificate(request);
	struct kube_batch *batch = input->batch;
	struct kube_call *version = kube_batch_get(batch, xstrdup("/version"));
	const struct kube_call *claims, *pods;

	input->user_call =
	    kube_batch_add(batch, xstrdup("/apis/authentication.k8s.io/v1/selfsubjectreviews"),
	                   (struct kube_call){ .method = KUBE_POST, .body = who, .is_repeatable = true });
	input->namespace_call = kube_batch_get(batch, kube_object_path(KUBE_NAMESPACES, NULL, request->namespace_name));
	claims = kube_batch_get(batch, kube_list_path(KUBE_CLAIMS, request->namespace_name, NAMESPACE_LIMIT));
	pods = kube_batch_get(batch, kube_list_path(KUBE_PODS, request->namespace_name, NAMESPACE_LIMIT));
	rights_request(input);
	if (read_start_facts(input, err) < 0)
		return -1;
	if (!is_answered(batch)) {
		err_move(err, &version->err);
		return err_wrap(err, "preflight");
	}
	input->minor = kube_minor_version(version->json);
	input->claims = start_facts_take_list(&input->facts, claims, "list persistentvolumeclaims");
	input->pods = start_facts_take_list(&input->facts, pods, "list pods");
	if (certificate && issuer_read(batch->client, request->namespace_name, certificate->json, batch->deadline_ms,
	                               &input->issuer, err) < 0)
		return -1;
	return trials_run(input, err);
}

void preflight_input_init(struct preflight_input *input, struct kube_batch *batch,
                          const struct preflight_request *request)
{
	*input = (struct preflight_input){
		.request = request,
		.batch = batch,
		.target = kube_client_target(batch->client, request->namespace_name, request->name),
		.now_s = clock_wall_s(),
		.applied_policies = start_check_policies_in(request->objects),
		.removed_policies = start_check_policies_in(request->removed),
	};
	ARRAY_FOR_EACH (object, request->objects->items, request->objects->count)
		strv_add(&input->provided, object->resource);
}

void preflight_input_release(struct preflight_input *input)
{
	free(input->rights.items);
	strv_release(&input->rights.strings);
	trials_release(&input->trials);
	issuer_status_release(&input->issuer);
	start_facts_release(&input->facts);
	strv_release(&input->provided);
	cJSON_Delete(input->applied_policies);
	cJSON_Delete(input->removed_policies);
}

struct start_question preflight_start_question(const struct preflight_input *input, const struct apply_object *object,
                                               unsigned topics)
{
	return (struct start_question){ .topics = topics,
		                        .target = input->target,
		                        .change = object->live ? START_NEW_TEMPLATE : START_NEW_WORKLOAD,
		                        .kind = json_string_at(object->json, "kind"),
		                        .workload = object->json,
		                        .template = preflight_template(object),
		                        .is_partial = object->is_part,
		                        .replicas = preflight_ordinals(object).count,
		                        .provided = &input->provided,
		                        .applied_policies = input->applied_policies,
		                        .removed_policies = input->removed_policies };
}

int preflight(struct kube_client *client, const struct preflight_request *request, int64_t deadline_ms,
              struct preflight *ret, struct err *err)
{
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(client, deadline_ms);
	_cleanup_(preflight_input_release) struct preflight_input input = { 0 };

	preflight_input_init(&input, &batch, request);
	input.start = &ret->start;
	if (read_input(&input, err) < 0)
		return -1;
	for (size_t i = 0; i < ARRAY_SIZE(checks); i++) {
		struct preflight_check check = { .name = checks[i].name, .target = input.target };

		checks[i].look(&input, &check);
		if (check.text)
			*ARRAY_PUSH(ret->items, ret->count) = check;
	}
	return 0;
}

size_t preflight_problems(const struct preflight *preflight)
{
	size_t problems = 0;

	for (size_t i = 0; i < preflight->count; i++)
		problems += preflight->items[i].outcome == PREFLIGHT_PROBLEM;
	return problems;
}

void preflight_release(struct preflight *preflight)
{
	for (size_t i = 0; i < preflight->count; i++) {
		free(preflight->items[i].text);
		free(preflight->items[i].hint);
		free(preflight->items[i].paste);
	}
	free(preflight->items);
	start_blockers_release(&preflight->start);
	*preflight = (struct preflight)PREFLIGHT_INIT;
}

const char *preflight_outcome_name(enum preflight_outcome outcome)
{
	static const char *const names[] = { [PREFLIGHT_FINE] = "ok",
		                             [PREFLIGHT_NOTE] = "note",
		                             [PREFLIGHT_UNKNOWN] = "unknown",
		                             [PREFLIGHT_PROBLEM] = "PROBLEM" };

	return names[outcome];
}

/* -------------------------------------------------------------------------------------------- saying */

static void join(char **target, const char *separator, char *text)
{
	char *joined = *target ? xasprintf("%s%s%s", *target, separator, text) : xstrdup(text);

	free(text);
	replace_string(target, joined);
}

void check_say(struct preflight_check *check, enum preflight_outcome outcome, const char *format, ...)
{
	if (outcome < check->outcome)
		return;
	if (outcome > check->outcome) {
		replace_string(&check->text, NULL);
		replace_string(&check->hint, NULL);
		replace_string(&check->paste, NULL);
		check->outcome = outcome;
	}
	join(&check->text, "; ", FORMAT_ARGUMENTS(format));
}

void check_hint(struct preflight_check *check, enum preflight_outcome outcome, const char *format, ...)
{
	_cleanup_free_ char *hint = PRINTED_ARGUMENTS(check->target, format);

	if (outcome == check->outcome && !(check->hint && strstr(check->hint, hint)))
		join(&check->hint, "\n", TAKE(hint));
}

void check_paste(struct preflight_check *check, enum preflight_outcome outcome, const char *format, ...)
{
	if (outcome == check->outcome)
		join(&check->paste, "\n", PRINTED_ARGUMENTS(check->target, format));
}

void check_unknown(struct preflight_check *check, const char *what, const struct err *err)
{
	if (err->kind == ERR_FORBIDDEN)
		check_say(check, PREFLIGHT_UNKNOWN, "no permission to read %s", what);
	else
		check_say(check, PREFLIGHT_UNKNOWN, "cannot read %s: %s", what,
		          err->message ? err->message : "unknown reason");
}

void check_unread(const struct preflight_input *input, const struct start_fact *fact, const char *what,
                  struct preflight_check *check)
{
	if (fact->state == START_FACT_TRUNCATED)
		check_say(check, PREFLIGHT_UNKNOWN, "too many %s to check them all", what);
	else
		check_unknown(check, what, &start_facts_gap(&input->facts, fact)->err);
}

/* ------------------------------------------------------------------------------------------- objects */

const cJSON *preflight_template(const struct apply_object *object)
{
	const cJSON *of_cron_job = json_at(object->json, "spec.jobTemplate.spec.template");

	if (apply_is_kind(object, "Pod"))
		return object->json;
	return of_cron_job ? of_cron_job : json_at(object->json, "spec.template");
}

const char *preflight_name(const struct apply_object *object)
{
	const char *name = json_string_at(object->json, "metadata.name");

	return name ? name : "";
}

char *preflight_claim_name(const struct apply_object *set, const cJSON *template, int64_t ordinal)
{
	const char *name = json_string_at(template, "metadata.name");

	return xasprintf("%s-%s-%" PRId64, name ? name : "", preflight_name(set), ordinal);
}

struct ordinals preflight_ordinals(const struct apply_object *set)
{
	int64_t count = json_int_at(set->json, "spec.replicas", json_int_at(set->live, "spec.replicas", 1));

	return (struct ordinals){ .start = json_int_at(set->json, "spec.ordinals.start", 0),
		                  .count = count < OBSERVE_SERVERS_MAX ? count : OBSERVE_SERVERS_MAX };
}

/* ----------------------------------------------------------------------------------------- namespace */

void check_namespace(const struct preflight_input *input, struct preflight_check *check)
{
	const struct kube_call *call = input->namespace_call;
	const char *name = input->request->namespace_name;

	if (call->err.kind == ERR_NOT_FOUND) {
		check_say(check, PREFLIGHT_PROBLEM, "namespace \"%s\" does not exist", name);
		check_hint(check, PREFLIGHT_PROBLEM, "create it, or choose another with -n:");
		check_paste(check, PREFLIGHT_PROBLEM, "kubectl create namespace %s {context}", name);
	} else if (err_is_set(&call->err)) {
		check_unknown(check, "the namespace", &call->err);
	} else if (str_equal(json_string_at(call->json, "status.phase"), "Terminating")) {
		check_say(check, PREFLIGHT_PROBLEM, "namespace \"%s\" is being deleted", name);
		check_hint(check, PREFLIGHT_PROBLEM,
		           "wait until it is deleted and create it again, or choose another with -n");
	} else {
		check_say(check, PREFLIGHT_FINE, "\"%s\" exists", name);
	}
}

/* ------------------------------------------------------------------------------------------- owner */

/* Tools add these labels and annotations to the objects that they manage. */
static const struct {
	const char *where;
	const char *key;
	const char *words; /* %s is replaced by the value. */
} marks[] = {
	{ "metadata.annotations", "meta.helm.sh/release-name", "Helm release \"%s\"" },
	{ "metadata.labels", "helm.sh/chart", "Helm chart \"%s\"" },
	{ "metadata.labels", "helm.toolkit.fluxcd.io/name", "Flux's HelmRelease \"%s\"" },
	{ "metadata.labels", "kustomize.toolkit.fluxcd.io/name", "Flux's Kustomization \"%s\"" },
	{ "metadata.annotations", "argocd.argoproj.io/tracking-id", "Argo CD (\"%s\")" },
	{ "metadata.labels", "argocd.argoproj.io/instance", "Argo CD application \"%s\"" },
	{ "metadata.labels", "app.kubernetes.io/managed-by", "managed-by \"%s\"" },
};

/* Returns a description of the tool that manages the object, as a new string, or NULL if it is unknown. */
static char *manager_of(const cJSON *live)
{
	JSON_FOR_EACH (owner, json_at(live, "metadata.ownerReferences")) {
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

/*
 * Adds the other field managers of the pod template to managers. `kubectl rollout restart` is ignored, because its
 * annotation is harmless.
 */
static void add_managers(const cJSON *live, struct strv *managers)
{
	static const char *const expected[] = { MANIFEST_MANAGED_BY, "kubectl-rollout", "kube-controller-manager",
		                                NULL };

	JSON_FOR_EACH (entry, json_at(live, "metadata.managedFields")) {
		const char *manager = json_string_at(entry, "manager");

		if (manager && !str_is_one_of(manager, expected) && json_at(entry, "fieldsV1.f:spec.f:template"))
			strv_add_once(managers, manager);
	}
}

/*
 * Returns whether deploy requires that the live object, if it exists, was created by the plugin. This is not required
 * for objects from the user's files. It is also not required for the ServiceAccount and the PVC for snapshots, which
 * other tools can create. Secrets are checked separately, by deploy_read_existing.
 */
static bool must_be_ours(const struct apply_object *object)
{
	return !object->source && !apply_is_kind(object, "ServiceAccount") && !apply_is_kind(object, "Secret") &&
	       !apply_is_kind(object, "PersistentVolumeClaim");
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
		check_hint(check, PREFLIGHT_NOTE,
		           "that tool may revert the changes made by deploy, so make the same changes in that tool");
	}
	if (preflight_template(object))
		add_managers(object->live, &managers);
	if (managers.count == 0)
		return;
	joined = strv_join(&managers, ", ", " and ");
	check_say(check, PREFLIGHT_NOTE, "%s: parts of the pod template were set by %s", object->resource, joined);
	check_hint(check, PREFLIGHT_NOTE,
	           "deploy keeps those settings, and stops if one of them conflicts with its own changes; to overwrite "
	           "a conflicting setting, add --force-conflicts");
}

/*
 * Returns whether the user lacks permission to read the object. Returns false for a create_only object, because
 * applying such an object never overwrites an existing one.
 */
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

	ARRAY_FOR_EACH (object, objects->items, objects->count) {
		if (is_hidden(input, object))
			strv_add(&hidden, object->resource);
		live += object->live != NULL;
		if (object->live)
			judge_owner(object, check);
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
	_cleanup_err_ struct err problem = ERR_INIT;

	if (image_reference_check(image, &problem) < 0) {
		check_say(check, PREFLIGHT_PROBLEM, "container \"%s\": \"%s\" is not an image name", container,
		          image ? image : "");
		check_hint(check, PREFLIGHT_PROBLEM, "%s, such as " MANIFEST_IMAGE, problem.message);
		return;
	}
	if (image_reference_floats(image)) {
		check_say(check, PREFLIGHT_NOTE, "\"%s\" does not specify a version", image);
		check_hint(check, PREFLIGHT_NOTE,
		           "servers may run different versions after a restart: use a tag with the full version");
		return;
	}
	check_say(check, PREFLIGHT_FINE, "%s is a valid name", image);
}

void check_image(const struct preflight_input *input, struct preflight_check *check)
{
	static const char *const lists[] = { "initContainers", "containers" };
	const struct apply_list *objects = input->request->objects;
	_cleanup_strv_ struct strv seen = STRV_INIT;

	for (size_t i = 0; i < objects->count; i++)
		for (size_t k = 0; k < ARRAY_SIZE(lists); k++)
			JSON_FOR_EACH (container,
			               json_get(json_get(preflight_template(&objects->items[i]), "spec"), lists[k])) {
				const char *name = json_string_at(container, "name"),
				           *image = json_string_at(container, "image");

				if (!image || !strv_contains(&seen, image))
					judge_image(name ? name : "", image, check);
				strv_add(&seen, image ? image : "");
			}
	if (!check->text)
		check_say(check, PREFLIGHT_FINE, "no pods are created");
	if (input->request->refusal) {
		check_say(check, PREFLIGHT_PROBLEM, "%s", input->request->refusal);
		check_paste(check, PREFLIGHT_PROBLEM, "%s", input->request->refusal_paste);
	} else if (input->request->way) {
		check_say(check, PREFLIGHT_FINE, "%s", input->request->way);
	}
}
