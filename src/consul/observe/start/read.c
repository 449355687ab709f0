#include "consul/observe/start/read.h"

#include <string.h>

#include "consul/observe/tls/certificates.h"
#include "kube/objects/storage.h"
#include "util/json.h"

/* Node objects are large, and a cluster with more than 500 nodes very likely has one that can run a server. */
#define NODES_LIMIT    "limit=500"
#define STORAGE_LIMIT  "limit=500"
#define ALL_PODS_LIMIT "limit=2000"

struct reader {
	struct kube_batch *batch;
	const struct start_question *question;
	const char *namespace_name;
	struct start_facts *facts;
	cJSON *next_set;         /* A StatefulSet with only the question's template, or NULL without START_TLS. */
	struct store *tls_files; /* NULL without START_TLS. */
	struct pending {
		const struct kube_call *call;
		struct start_fact *fact;
		bool is_list;
		bool may_be_absent; /* Otherwise, status 404 leaves the fact unread. */
	} * pending;
	size_t pending_count;
};

static void reader_release(struct reader *reader)
{
	cJSON_Delete(reader->next_set);
	store_free(reader->tls_files);
	free(reader->pending);
}

/* ----------------------------------------------------------------------------------------- responses */

static void mark_unread(struct start_facts *facts, struct start_fact *fact, const struct err *cause)
{
	fact->state = START_FACT_UNREAD;
	gaps_add(&facts->gaps, GAP_POD_START, fact->request, cause, NULL);
}

static void take_object(struct start_facts *facts, const struct kube_call *call, struct start_fact *fact)
{
	if (err_is_set(&call->err)) {
		mark_unread(facts, fact, &call->err);
		return;
	}
	fact->state = START_FACT_READ;
	fact->json = call->json;
}

struct start_fact start_facts_take_list(struct start_facts *facts, const struct kube_call *call, const char *request)
{
	const cJSON *items = json_get(call->json, "items");
	struct start_fact fact = { .request = request };
	_cleanup_err_ struct err problem = ERR_INIT;

	if (err_is_set(&call->err)) {
		mark_unread(facts, &fact, &call->err);
		return fact;
	}
	if (!cJSON_IsArray(items)) {
		err_set(&problem, ERR_PROTOCOL, "the response is not a list");
		mark_unread(facts, &fact, &problem);
		return fact;
	}
	fact.json = items;
	fact.state = START_FACT_READ;
	if (!str_is_empty(json_string_at(call->json, "metadata.continue"))) {
		const char *plural = request + strlen("list ");

		err_set(&problem, ERR_TOO_LARGE, "there are more than %d %.*s", cJSON_GetArraySize(items),
		        (int)strcspn(plural, " "), plural);
		gaps_add(&facts->gaps, GAP_POD_START, request, &problem, NULL);
		fact.state = START_FACT_TRUNCATED;
	}
	return fact;
}

static void take_responses(struct reader *reader)
{
	ARRAY_FOR_EACH (pending, reader->pending, reader->pending_count) {
		const struct kube_call *call = pending->call;

		if (pending->may_be_absent && call->err.kind == ERR_NOT_FOUND)
			pending->fact->state = START_FACT_ABSENT;
		else if (pending->is_list)
			*pending->fact = start_facts_take_list(reader->facts, call, pending->fact->request);
		else
			take_object(reader->facts, call, pending->fact);
	}
	reader->pending_count = 0;
}

static int await_responses(struct reader *reader, struct err *err)
{
	if (kube_batch_wait(reader->batch, err) < 0)
		return -1;
	take_responses(reader);
	return 0;
}

/* ------------------------------------------------------------------------------------------ requests */

/* Returns the call for this path, which is added unless the batch already has it. Takes ownership of `path`. */
static const struct kube_call *get_once(struct kube_batch *batch, char *path, bool only_metadata)
{
	const struct kube_call *call = kube_batch_find(batch, path);

	if (!call)
		return kube_batch_add(batch, path, (struct kube_call){ .wants_own_metadata = only_metadata });
	free(path);
	return call;
}

/* Records that the response to `call` becomes `fact`. The result is valid until the next call. */
static struct pending *expect(struct reader *reader, struct start_fact *fact, const char *request,
                              const struct kube_call *call)
{
	struct pending *pending = ARRAY_PUSH(reader->pending, reader->pending_count);

	fact->request = request;
	*pending = (struct pending){ .call = call, .fact = fact };
	return pending;
}

static struct pending *request_object(struct reader *reader, struct start_fact *fact, const char *request, char *path)
{
	return expect(reader, fact, request, get_once(reader->batch, path, false));
}

static struct pending *request_list(struct reader *reader, struct start_fact *fact, const char *request, char *path)
{
	struct pending *pending = request_object(reader, fact, request, path);

	pending->is_list = true;
	return pending;
}

static void request_tls_files(struct reader *reader)
{
	cJSON *template = cJSON_Duplicate(reader->question->template, true);

	reader->next_set = json_object("spec", json_object("template", template, NULL), NULL);
	reader->tls_files = store_new(reader->batch->client, reader->batch->deadline_ms);
	certificates_request(reader->tls_files, reader->question->state, reader->next_set);
}

static int take_tls_files(struct reader *reader, struct err *err)
{
	_cleanup_err_ struct err unusable = ERR_INIT;

	if (store_wait(reader->tls_files, err) < 0)
		return -1;
	if (certificates_check(reader->tls_files, reader->question->state, reader->next_set, &unusable) < 0)
		err_copy(&reader->facts->tls_problem, &unusable);
	return 0;
}

/* An object's contents are read only if the pod needs particular keys. */
static void request_references(struct reader *reader)
{
	static const char *const requests[] = { [KUBE_SECRETS] = "get secrets",
		                                [KUBE_CONFIGMAPS] = "get configmaps",
		                                [KUBE_SERVICE_ACCOUNTS] = "get serviceaccounts" };
	struct start_facts *facts = reader->facts;

	kube_needs_of(json_get(reader->question->template, "spec"), &facts->needs);
	ARRAY_FOR_EACH (need, facts->needs.items, facts->needs.count)
		if (!start_question_provides(reader->question, need->kind, need->name))
			*ARRAY_PUSH(facts->references, facts->reference_count) =
			    (struct start_reference){ .need = need };
	ARRAY_FOR_EACH (reference, facts->references, facts->reference_count) {
		const struct kube_need *need = reference->need;
		const enum kube_resource resource = kube_need_resource(need);
		char *path = kube_object_path(resource, reader->namespace_name, need->name);
		const struct kube_call *call = get_once(reader->batch, path, need->keys.count == 0);

		expect(reader, &reference->object, requests[resource], call)->may_be_absent = true;
	}
}

static void request_server_pods(struct reader *reader)
{
	request_list(reader, &reader->facts->pods, "list pods",
	             kube_selector_path(KUBE_PODS, reader->namespace_name, reader->question->state->set.selector));
}

static void request_quotas(struct reader *reader)
{
	request_list(reader, &reader->facts->quotas, "list resourcequotas",
	             kube_list_path(KUBE_QUOTAS, reader->namespace_name, NULL));
}

static void request_namespace(struct reader *reader)
{
	request_object(reader, &reader->facts->namespace_object, "get namespaces",
	               kube_object_path(KUBE_NAMESPACES, NULL, reader->namespace_name));
}

static void request_nodes(struct reader *reader)
{
	const struct cluster_state *state = reader->question->state;
	struct start_facts *facts = reader->facts;

	request_list(reader, &facts->nodes, "list nodes", kube_list_path(KUBE_NODES, NULL, NODES_LIMIT));
	if (reader->question->topics & START_HOST_PORTS)
		request_list(reader, &facts->all_pods, "list pods in all namespaces",
		             kube_list_path(KUBE_PODS, NULL, ALL_PODS_LIMIT));
	if (!state)
		return;
	ARRAY_FOR_EACH (claim, state->claims, state->claim_count)
		if (claim->volume)
			*ARRAY_PUSH(facts->bound_volumes, facts->bound_volume_count) =
			    (struct start_bound_volume){ .claim = claim->name };
	ARRAY_FOR_EACH (bound, facts->bound_volumes, facts->bound_volume_count) {
		const char *name = cluster_state_claim_by_name(state, bound->claim)->volume;

		request_object(reader, &bound->volume, "get persistentvolumes",
		               kube_object_path(KUBE_VOLUMES, NULL, name));
	}
}

static void request_policies(struct reader *reader)
{
	char *path = kube_list_path(KUBE_NETWORK_POLICIES, reader->namespace_name, NULL);

	request_list(reader, &reader->facts->policies, "list networkpolicies", path)->may_be_absent = true;
}

/* Before PVCs are deleted, the lists are read completely, however long they are. */
static void request_storage(struct reader *reader)
{
	const struct kube_access deleting = { .verb = "delete",
		                              .resource = "pods",
		                              .namespace_name = reader->namespace_name };
	const bool replaces = reader->question->claims.replaced != NULL;
	const char *limit = replaces ? NULL : STORAGE_LIMIT;
	struct start_facts *facts = reader->facts;

	request_list(reader, &facts->classes, "list storageclasses", kube_list_path(KUBE_STORAGE_CLASSES, NULL, limit));
	request_list(reader, &facts->volumes, "list persistentvolumes", kube_list_path(KUBE_VOLUMES, NULL, limit));
	if (!replaces)
		return;
	request_quotas(reader);
	expect(reader, &facts->delete_review, "create selfsubjectaccessreviews",
	       kube_batch_review(reader->batch, &deleting));
}

static void request_topics(struct reader *reader)
{
	const unsigned topics = reader->question->topics;

	/* The TLS files come first, so that a reference to the same Secret reuses the request for its contents. */
	if (topics & START_TLS)
		request_tls_files(reader);
	if (topics & START_REFERENCES)
		request_references(reader);
	if (reader->question->state && (topics & (START_QUOTAS | START_NETWORK)))
		request_server_pods(reader);
	if (topics & START_QUOTAS)
		request_quotas(reader);
	if (topics & START_NAMESPACE)
		request_namespace(reader);
	if (topics & START_NODES)
		request_nodes(reader);
	if (topics & START_NETWORK)
		request_policies(reader);
	if (topics & START_VOLUMES)
		request_storage(reader);
}

static int test_pod(struct reader *reader, struct kube_dry_run *run, struct err *err)
{
	const struct start_question *question = reader->question;
	struct start_admission *admission = &reader->facts->admission;
	struct kube_pod_test test;

	if (kube_dry_run_pod(run, question->kind, cJSON_Duplicate(question->test_pod, true), &test, err) < 0)
		return -1;
	*admission = (struct start_admission){ .pod = { START_FACT_ABSENT, .request = "create pods" },
		                               .result = test.admission,
		                               .message = test.call->err.message,
		                               .reason = test.reason,
		                               .is_invalid = test.call->http_status == 422 };
	if (test.admission == KUBE_ADMISSION_UNKNOWN) {
		mark_unread(reader->facts, &admission->pod, &test.call->err);
	} else if (test.admission == KUBE_ADMITTED) {
		admission->pod.state = START_FACT_READ;
		admission->pod.json = test.call->json;
	}
	return 0;
}

/* The version of Kubernetes matters only if several StorageClasses are marked as the default. */
static int read_version(struct reader *reader, struct err *err)
{
	size_t defaults;

	kube_default_class(reader->facts->classes.json, &defaults);
	if (defaults <= 1)
		return 0;
	request_object(reader, &reader->facts->version, "get /version", xstrdup("/version"));
	return await_responses(reader, err);
}

int start_facts_read(struct kube_dry_run *run, const struct start_question *question, struct start_facts *ret_facts,
                     struct err *err)
{
	_cleanup_(reader_release) struct reader reader = {
		.batch = run->batch, .question = question, .namespace_name = run->namespace_name, .facts = ret_facts
	};

	request_topics(&reader);
	if ((question->topics & START_ADMISSION) && test_pod(&reader, run, err) < 0)
		return -1;
	if (await_responses(&reader, err) < 0)
		return -1;
	if ((question->topics & START_TLS) && take_tls_files(&reader, err) < 0)
		return -1;
	return read_version(&reader, err);
}

static int check_answered(const struct start_facts *facts, const struct start_fact *fact, struct err *err)
{
	const struct gap *gap = start_facts_gap(facts, fact);

	if (!gap || !err_is_transient(&gap->err))
		return 0;
	err_copy(err, &gap->err);
	return err_wrap(err, START_CANNOT_CHECK);
}

int start_facts_check_answered(const struct start_facts *facts, struct err *err)
{
	const struct start_fact *const required[] = { &facts->admission.pod, &facts->policies, &facts->quotas,
		                                      &facts->pods,          &facts->classes,  &facts->version,
		                                      &facts->delete_review };

	for (size_t i = 0; i < ARRAY_SIZE(required); i++)
		if (check_answered(facts, required[i], err) < 0)
			return -1;
	ARRAY_FOR_EACH (reference, facts->references, facts->reference_count)
		if (check_answered(facts, &reference->object, err) < 0)
			return -1;
	return 0;
}
