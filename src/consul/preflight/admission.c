/* The pods that the API server tests before a deploy: see struct trial in input.h. */
#include <stdlib.h>

#include "input.h"
#include "kube/objects/dry_run_pod.h"
#include "kube/objects/template.h"
#include "util/json.h"
#include "util/mem.h"

/* The pods' ServiceAccount, if it is among the objects and does not exist yet. Borrowed. */
static const char *new_account(const struct apply_list *objects, const struct apply_object *object)
{
	const char *name = json_string_at(preflight_template(object), "spec.serviceAccountName");

	if (!name)
		name = json_string_at(preflight_template(object), "spec.serviceAccount");
	for (size_t i = 0; i < objects->count; i++)
		if (preflight_is_kind(&objects->items[i], "ServiceAccount") && !objects->items[i].live &&
		    str_equal(preflight_cluster_name(&objects->items[i]), name))
			return name;
	return NULL;
}

static char *pod_text(const struct apply_object *object, bool has_account)
{
	_cleanup_json_ cJSON *pod = kube_template_pod(
	    preflight_template(object), object->live ? object->live : object->json, "kubectl-consul-preflight");
	cJSON *spec = cJSON_GetObjectItemCaseSensitive(pod, "spec");

	if (!has_account) {
		json_set(spec, "serviceAccountName", NULL);
		json_set(spec, "serviceAccount", NULL);
	}
	return json_text(pod);
}

void trials_collect(const struct apply_list *objects, struct trials *trials)
{
	trials->items = xcalloc(objects->count + 1, sizeof(*trials->items));
	for (size_t i = 0; i < objects->count; i++)
		if (cJSON_IsObject(json_get(preflight_template(&objects->items[i]), "spec")))
			trials->items[trials->count++] = (struct trial){
				.object = &objects->items[i],
				.body = pod_text(&objects->items[i], !new_account(objects, &objects->items[i])),
				.new_account = xstrdup_null(new_account(objects, &objects->items[i])),
			};
}

void trials_release(struct trials *trials)
{
	for (size_t i = 0; i < trials->count; i++) {
		free(trials->items[i].body);
		free(trials->items[i].new_account);
		kube_call_release(&trials->items[i].call);
	}
	free(trials->items);
	*trials = (struct trials){ 0 };
}

/* --------------------------------------------------------------------------------------------- asking */

/*
 * A namespace may be too young to have its default ServiceAccount. Pods that exist free their share of a quota when
 * they are replaced (consul/startcheck/startcheck.h).
 */
const char *trial_refusal(const struct trial *trial)
{
	const char *reason;
	enum kube_admission admission = kube_admission_of(&trial->call, &reason);

	if (admission == KUBE_ADMISSION_NO_ROOM)
		return trial->object->live ? NULL : reason;
	/* The pod of a file that has only some fields may be invalid. */
	if (trial->object->is_part && trial->call.http_status == 422)
		return NULL;
	return admission == KUBE_ADMISSION_REFUSED ? reason : NULL;
}

int trials_ask(struct kube_client *client, const char *namespace_name, struct trials *trials, int64_t deadline_ms,
               struct err *err)
{
	bool as_controller = false;

	if (trials->count > 0 && kube_dry_run_pod_may_impersonate(client, deadline_ms, &as_controller, err) < 0)
		return -1;
	for (size_t i = 0; i < trials->count; i++) {
		struct trial *trial = &trials->items[i];
		const char *kind = as_controller ? json_string_at(trial->object->json, "kind") : NULL;

		if (kube_dry_run_pod_send(client, namespace_name, kind, trial->body, deadline_ms, &trial->call, err) <
		    0)
			return -1;
	}
	return 0;
}

int preflight_pods(struct kube_client *client, const char *namespace_name, const struct apply_list *objects,
                   int64_t deadline_ms, struct err *err)
{
	_cleanup_(trials_release) struct trials trials = { 0 };

	trials_collect(objects, &trials);
	if (trials_ask(client, namespace_name, &trials, deadline_ms, err) < 0)
		return -1;
	for (size_t i = 0; i < trials.count; i++) {
		const char *refusal = trial_refusal(&trials.items[i]);

		/* A quota may have room again when the pod is due. */
		if (refusal && !str_starts_with(refusal, "exceeded quota"))
			return err_set(err, ERR_REFUSED, "the namespace refuses the pods of %s: %s",
			               trials.items[i].object->resource, refusal);
	}
	return 0;
}
