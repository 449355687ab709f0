#include "consul/model/owners/producers.h"

#include <inttypes.h>

#include "consul/model/redact.h"
#include "consul/model/tls/encryption.h"
#include "kube/objects/event.h"
#include "util/json.h"
#include "util/mem.h"

#define SECRET  "secret/"
#define ACL_JOB "-server-acl-init"

/* The Secrets that HashiCorp's chart creates at run time. All names start with the chart's prefix. */
static const struct chart_product {
	const char *suffix;
	const char *kind, *producer;
	bool is_key; /* A new one differs from the one that the servers use. */
} products[] = {
	{ "-acl-token", "job", ACL_JOB, false },
	{ "-ca-cert", "job", "-tls-init", true },
	{ "-ca-key", "job", "-tls-init", true },
	{ "-server-cert", "job", "-tls-init", false },
	{ "-gossip-encryption-key", "job", "-gossip-encryption-autogenerate", true },
	{ "-federation", "job", "-create-federation-secret", false },
	{ "-webhook-cert", "deployment", "-webhook-cert-manager", false },
};

/* The first of these fields that a custom resource has names its Secret. */
static const char *const targets[] = { "spec.secretName", "spec.target.name", "spec.destination.name",
	                               "metadata.name" };

/* ------------------------------------------------------------------------------------ missing objects */

void producers_add_named(const char *text, struct strv *objects)
{
	static const char *const openings[][2] = { { "secret \"", "secret" },
		                                   { "secrets \"", "secret" },
		                                   { "configmap \"", "configmap" },
		                                   { "configmaps \"", "configmap" } };

	for (size_t i = 0; text && i < ARRAY_SIZE(openings); i++) {
		const char *name = strstr(text, openings[i][0]);
		_cleanup_free_ char *object = NULL;
		size_t length;

		if (!name)
			continue;
		name += strlen(openings[i][0]);
		length = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-.");
		object = xasprintf("%s/%.*s", openings[i][1], (int)length, name);
		if (length > 0 && str_starts_with(name + length, "\" not found"))
			strv_add_once(objects, object);
	}
}

void producers_add_awaited(const struct cluster_state *state, const struct inventory_workload *workload,
                           struct strv *objects)
{
	const struct inventory_pod *pod = inventory_unready_pod(workload);
	const struct client_pod *inspected;

	if (!pod || !str_equal(workload->namespace_name, state->namespace_name))
		return;
	inspected = client_pods_named(&state->inventory.inspected, workload->namespace_name, pod->name);
	producers_add_named(pod->problem, objects);
	if (inspected)
		producers_add_named(inspected->quote.words, objects);
	/* An event remains after the pod has got its volumes. */
	if (pod->started_at == 0 && pod->restarts == 0)
		producers_add_named(workload->event.message, objects);
}

static bool is_own(const struct cluster_state *state, const char *object)
{
	_cleanup_free_ char *prefix = xasprintf("%s-", state->set.name);
	const char *name = strchr(object, '/') + 1;

	return statefulset_is_ours(&state->set) && str_starts_with(name, prefix) &&
	       str_is_one_of(name + strlen(prefix), WORDS("gossip", "tls", "acl", "acl-bootstrap", "server", "ca"));
}

static void list_missing(const struct cluster_state *state, struct strv *objects)
{
	ARRAY_FOR_EACH (blocker, state->blockers.items, state->blockers.count)
		if (blocker->object && !str_starts_with(blocker->object, "serviceaccount/"))
			strv_add(objects, blocker->object);
	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count)
		producers_add_awaited(state, workload, objects);
}

bool producers_are_wanted(const struct cluster_state *state)
{
	_cleanup_strv_ struct strv objects = STRV_INIT;

	list_missing(state, &objects);
	ARRAY_FOR_EACH (object, objects.items, objects.count)
		if (!is_own(state, *object))
			return true;
	return false;
}

static int prefix_length(const struct cluster_state *state)
{
	return (int)(strlen(state->set.name) - strlen("-server"));
}

static const struct chart_product *find_product(const struct cluster_state *state, const char *object)
{
	_cleanup_free_ char *prefix = NULL;

	if (!state->owner.is_chart)
		return NULL;
	prefix = xasprintf(SECRET "%.*s-", prefix_length(state), state->set.name);
	ARRAY_FOR_EACH (product, products, ARRAY_SIZE(products))
		if (str_starts_with(object, prefix) && str_ends_with(object, product->suffix))
			return product;
	return NULL;
}

#define FIRST_POD_S 60 /* Kubernetes creates a PVC and its first pod within this time. */

static bool has_started(const struct cluster_state *state)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (server->has_pod && !str_equal(server->pod.phase, "Pending"))
			return true;
	/* All pods can have been replaced since. Only the first pods of a first installation have never run. */
	ARRAY_FOR_EACH (claim, state->claims, state->claim_count) {
		const struct server *server =
		    cluster_state_server_by_name(state, cluster_state_claim_pod(state, claim->name));

		if (server && server->has_pod && server->pod.created_at - claim->created_at > FIRST_POD_S)
			return true;
	}
	return !release_is_unfinished(&state->release) || state->release.deployed_revision > 0;
}

bool producers_would_replace_key(const struct cluster_state *state, const char *object)
{
	const struct chart_product *product = find_product(state, object);

	if (!has_started(state))
		return false;
	if (product)
		return product->is_key;
	return str_starts_with(object, SECRET) && release_find(&state->release, object);
}

bool producers_have_lost_key(const struct cluster_state *state)
{
	_cleanup_strv_ struct strv objects = STRV_INIT;

	list_missing(state, &objects);
	ARRAY_FOR_EACH (object, objects.items, objects.count)
		if (producers_would_replace_key(state, *object))
			return true;
	return false;
}

/* ------------------------------------------------------------------------------------------- the chart */

static void set_state(struct producer *producer, enum producer_state state, const char *detail)
{
	producer->state = state;
	replace_string(&producer->detail, str_is_empty(detail) ? NULL : redact_quote(detail));
}

static void set_held_by_release(const struct release_state *release, struct producer *producer)
{
	producer->state = PRODUCER_HELD_BY_RELEASE;
	producer->detail = xasprintf("revision %" PRId64 " of the release %s", release->revision,
	                             release->status == RELEASE_FAILED ? "has failed" : "is pending");
}

static const cJSON *true_condition(const cJSON *object, const char *type)
{
	const cJSON *condition = json_find(json_at(object, "status.conditions"), "type", type);

	return str_equal(json_string_at(condition, "status"), "True") ? condition : NULL;
}

/* Returns why Kubernetes could not create a pod for the Job, or NULL. */
static const char *refusal_of(const cJSON *events, const cJSON *job)
{
	struct kube_event newest = { 0 };

	JSON_FOR_EACH (item, json_get(events, "items")) {
		const struct kube_event event = kube_event_of(item);

		if (!str_equal(event.object.uid, json_string_or(job, "metadata.uid", "")))
			continue;
		if (!newest.object.uid || event.last_at > newest.last_at)
			newest = event;
	}
	return newest.message;
}

static void judge_job(const struct cluster_state *state, const cJSON *job, struct producer *producer)
{
	const cJSON *failure = true_condition(job, "Failed");
	const char *refusal = refusal_of(state->producers.refusals, job);
	const int64_t active = json_int_at(job, "status.active", 0);

	producer->exists = true;
	producer->is_busy = json_int_at(job, "status.ready", active) > 0;
	if (true_condition(job, "Complete"))
		set_state(producer, PRODUCER_FINISHED, NULL);
	else if (failure)
		set_state(producer, PRODUCER_FAILED, json_string_at(failure, "message"));
	else if (json_bool_at(job, "spec.suspend", false))
		set_state(producer, PRODUCER_HELD, "the Job is suspended");
	else if (refusal && active == 0)
		set_state(producer, PRODUCER_HELD, refusal);
	else if (json_int_at(job, "status.failed", 0) > 0)
		set_state(producer, PRODUCER_FAILED, "Kubernetes still retries it");
	else
		set_state(producer, PRODUCER_RUNNING, NULL);
}

static void judge_absent_job(const struct cluster_state *state, struct producer *producer)
{
	const struct release_state *release = &state->release;
	const struct release_object *planned = release_find(release, producer->name);

	if (planned && planned->has_succeeded)
		set_state(producer, PRODUCER_FINISHED, NULL);
	else if (planned && release_is_unfinished(release))
		set_held_by_release(release, producer);
	else if (!planned && state->set.partition > 0 && str_ends_with(producer->name, ACL_JOB))
		set_state(producer, PRODUCER_HELD_BY_PARTITION,
		          "the chart omits it while server.updatePartition is set");
	else if (!release->is_read)
		set_state(producer, PRODUCER_ABSENT, "the chart also deletes a finished job");
	else if (!planned)
		set_state(producer, PRODUCER_ABSENT, "the release's values do not enable it");
	else if (planned->is_hook)
		set_state(producer, PRODUCER_ABSENT, "it is a hook that the newest revision has not run");
	else
		set_state(producer, PRODUCER_ABSENT, "it was deleted after Helm had created it");
}

void producer_of_job(const struct cluster_state *state, const char *job, struct producer *ret_producer)
{
	const struct producers *read = &state->producers;
	const cJSON *found = json_find(json_get(read->jobs, "items"), "metadata.name", strchr(job, '/') + 1);

	ret_producer->kind = PRODUCER_JOB;
	ret_producer->name = xstrdup(job);
	if (found)
		judge_job(state, found, ret_producer);
	else if (read->jobs)
		judge_absent_job(state, ret_producer);
	else
		set_state(ret_producer, PRODUCER_UNREAD, fact_unread(gaps_error(&state->gaps, GAP_KEY_JOBS)).why);
}

static void judge_manager(const struct cluster_state *state, const char *name, struct producer *producer)
{
	const struct inventory_workload *manager = inventory_find(&state->inventory, state->namespace_name, name);

	producer->kind = PRODUCER_MANAGER;
	producer->name = xstrdup(name);
	producer->exists = manager != NULL;
	if (manager && manager->desired == 0)
		set_state(producer, PRODUCER_HELD, "it is scaled to 0");
	else if (manager && manager->ready == 0)
		set_state(producer, PRODUCER_FAILED, "it has no ready pod");
	else if (manager)
		set_state(producer, PRODUCER_RUNNING, NULL);
	else if (!state->inventory.is_read || state->inventory.gaps.count > 0)
		set_state(producer, PRODUCER_UNREAD, NULL);
	else if (release_is_unfinished(&state->release))
		set_held_by_release(&state->release, producer);
	else
		set_state(producer, PRODUCER_ABSENT, NULL);
}

static void judge_product(const struct cluster_state *state, const struct chart_product *product,
                          struct producer *producer)
{
	_cleanup_free_ char *name =
	    xasprintf("%s/%.*s%s", product->kind, prefix_length(state), state->set.name, product->producer);

	if (str_equal(product->kind, "job"))
		producer_of_job(state, name, producer);
	else
		judge_manager(state, name, producer);
}

static void judge_release(const struct cluster_state *state, const struct release_object *object,
                          struct producer *producer)
{
	producer->kind = PRODUCER_RELEASE;
	producer->name = xstrdup(state->owner.title ? state->owner.title : "the Helm release");
	if (release_is_unfinished(&state->release) && !object->has_succeeded)
		set_held_by_release(&state->release, producer);
	else
		set_state(producer, PRODUCER_FINISHED, NULL);
}

/* -------------------------------------------------------------------------------------------- operators */

static const cJSON *find_resource(const struct cluster_state *state, const char *object)
{
	if (!str_starts_with(object, SECRET))
		return NULL;
	JSON_FOR_EACH (resource, state->producers.resources) {
		const char *target = NULL;

		for (size_t i = 0; i < ARRAY_SIZE(targets) && !target; i++)
			target = json_string_at(resource, targets[i]);
		if (str_equal(target, object + strlen(SECRET)))
			return resource;
	}
	return NULL;
}

static void judge_resource(const cJSON *resource, struct producer *producer)
{
	const cJSON *conditions = json_at(resource, "status.conditions");
	const cJSON *failure = json_find(conditions, "status", "False");

	producer->kind = PRODUCER_OPERATOR;
	producer->name =
	    xasprintf("%s/%s", json_string_or(resource, "kind", ""), json_string_or(resource, "metadata.name", ""));
	if (true_condition(resource, "Issuing"))
		set_state(producer, PRODUCER_RUNNING, json_string_at(failure, "message"));
	else if (failure)
		set_state(producer, PRODUCER_FAILED, json_string_at(failure, "message"));
	else if (json_first(conditions))
		set_state(producer, PRODUCER_FINISHED, NULL);
	else if (json_first(json_get(resource, "status")))
		set_state(producer, PRODUCER_UNREAD, "its status has no conditions");
	else
		set_state(producer, PRODUCER_HELD, "no operator has given it a status");
}

/* -------------------------------------------------------------------------------------------------- all */

static void judge_search(const struct cluster_state *state, struct producer *producer)
{
	const struct producers *read = &state->producers;
	const struct err *unread = gaps_error(&state->gaps, GAP_KEY_OPERATOR_RESOURCES);

	if (err_is_set(unread))
		set_state(producer, PRODUCER_UNREAD, unread->message);
	else if (!read->resources)
		set_state(producer, PRODUCER_UNREAD, NULL);
	else if (state->owner.kind != OWNER_NONE && !state->release.is_read)
		set_state(producer, PRODUCER_UNREAD, "the manifests of the servers' owner were not read");
	else
		set_state(producer, PRODUCER_ABSENT, NULL);
}

void producer_of_object(const struct cluster_state *state, const char *object, struct producer *ret_producer)
{
	const struct release_object *rendered = release_find(&state->release, object);
	const struct chart_product *product = find_product(state, object);
	const cJSON *resource = find_resource(state, object);

	if (is_own(state, object))
		*ret_producer =
		    (struct producer){ .kind = PRODUCER_PLUGIN, .name = xstrdup("the plugin's deploy command") };
	else if (resource)
		judge_resource(resource, ret_producer);
	else if (rendered)
		judge_release(state, rendered, ret_producer);
	else if (product)
		judge_product(state, product, ret_producer);
	else
		judge_search(state, ret_producer);
}

char *producer_state_text(const struct producer *producer)
{
	static const char *const texts[] = {
		[PRODUCER_UNREAD] = "is in an unknown state",
		[PRODUCER_ABSENT] = "does not exist",
		[PRODUCER_HELD_BY_RELEASE] = "is held back",
		[PRODUCER_HELD_BY_PARTITION] = "is held back",
		[PRODUCER_HELD] = "is held back",
		[PRODUCER_RUNNING] = "is running",
		[PRODUCER_FAILED] = "has failed",
		[PRODUCER_FINISHED] = "has finished",
	};

	if (!producer->detail)
		return xstrdup(texts[producer->state]);
	return xasprintf("%s (%s)", texts[producer->state], producer->detail);
}

void producer_release(struct producer *producer)
{
	free(producer->name);
	free(producer->detail);
	*producer = (struct producer){ 0 };
}
