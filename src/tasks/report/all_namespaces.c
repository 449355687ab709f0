#include "tasks/report/all_namespaces.h"

#include <stdlib.h>

#include "tasks/advice/advice.h"
#include "consul/observe/discovery/all_namespaces.h"
#include "consul/health/output/json.h"
#include "util/json.h"
#include "util/mem.h"

/*
 * All clusters are queried in parallel, with one shared timeout. The timeout is SILENT_MS, which allows for servers
 * that do not respond, plus EACH_MS for each cluster, because more clusters take longer to read.
 */
#define SILENT_MS ((int64_t)5 * 1000)
#define EACH_MS   ((int64_t)50)

static void one_free(struct health_one *one)
{
	assessment_release(&one->assessment);
	cluster_state_release(&one->state);
	free(one->failure);
	free(one);
}

void health_all_release(struct health_all *all)
{
	for (size_t i = 0; i < all->count; i++)
		one_free(all->items[i]);
	free(all->items);
	gaps_release(&all->gaps);
	*all = (struct health_all)HEALTH_ALL_INIT;
}

enum verdict health_one_verdict(const struct health_one *one)
{
	return one->failure ? VERDICT_UNKNOWN : one->assessment.verdict;
}

/*
 * Returns the sort rank of a verdict. UNKNOWN is as serious as CRITICAL, but has a lower rank because it tells the user
 * less.
 */
static int badness(enum verdict verdict)
{
	static const int order[] = { [VERDICT_HEALTHY] = 0,
		                     [VERDICT_INCOMPLETE] = 1,
		                     [VERDICT_DEGRADED] = 2,
		                     [VERDICT_UNKNOWN] = 3,
		                     [VERDICT_CRITICAL] = 4 };

	return order[verdict];
}

static int compare(const void *a, const void *b)
{
	const struct health_one *left = *(struct health_one *const *)a, *right = *(struct health_one *const *)b;
	int order = badness(health_one_verdict(right)) - badness(health_one_verdict(left));

	if (order == 0)
		order = strcmp(left->state.namespace_name, right->state.namespace_name);
	return order ? order : strcmp(left->state.set.name, right->state.set.name);
}

/* Returns true if this StatefulSet was already checked as part of a cluster that spans several StatefulSets. */
static bool is_known(const struct health_all *all, const char *namespace_name, const char *name)
{
	for (size_t i = 0; i < all->count; i++) {
		const struct cluster_state *state = &all->items[i]->state;

		for (size_t k = 0; k < state->other_count; k++)
			if (str_equal(state->namespace_name, namespace_name) && str_equal(state->others[k].name, name))
				return true;
	}
	return false;
}

/*
 * Adds the result `one` to the list, and takes ownership of it. `name` is the name of the cluster's workload. A cluster
 * that could not be checked is added with its error message. However, it is omitted if the user lacks permission to
 * read it, or if it no longer exists. A cluster that is already in the list is also omitted. Fails only when
 * interrupted.
 */
static int add(struct health_all *all, struct health_one *one, const char *name, struct err *failure, struct err *err)
{
	bool is_left_out = failure->kind == ERR_FORBIDDEN || failure->kind == ERR_NOT_FOUND;

	if (is_known(all, one->state.namespace_name, name))
		is_left_out = true;
	else if (failure->kind == ERR_FORBIDDEN)
		gaps_add(&all->gaps, GAP_SERVER, one->state.namespace_name, failure, NULL);
	if (is_left_out || failure->kind == ERR_INTERRUPTED) {
		one_free(one);
		return is_left_out ? 0 : err_move(err, failure);
	}
	if (err_is_set(failure)) {
		one->failure = xstrdup(failure->message);
		if (!one->state.set.name)
			one->state.set.name = xstrdup(name);
	} else {
		advice_assess(&one->state, &one->assessment);
	}
	if (one->assessment.hidden > all->hidden)
		all->hidden = one->assessment.hidden;
	*ARRAY_PUSH(all->items, all->count) = one;
	return 0;
}

static int observe_clusters(const struct consul_cluster *like, const struct found_clusters *found,
                            struct health_all *all, struct err *err)
{
	size_t count = found->names.count;
	_cleanup_free_ struct health_one **ones = xcalloc(count + 1, sizeof(struct health_one *));
	_cleanup_free_ struct consul_cluster *handles = xcalloc(count + 1, sizeof(*handles));
	_cleanup_free_ struct cluster_observation *observations = xcalloc(count + 1, sizeof(*observations));
	int status = 0;

	for (size_t i = 0; i < count; i++) {
		ones[i] = xcalloc(1, sizeof(struct health_one));
		ones[i]->state = (struct cluster_state)CLUSTER_STATE_INIT;
		handles[i] = cluster_make_like(like, found->namespaces.items[i], found->names.items[i]);
		observations[i] = (struct cluster_observation){ .cluster = &handles[i], .state = &ones[i]->state };
	}
	cluster_observe_all(observations, count, OBSERVE_FOR_HEALTH, SILENT_MS + (int64_t)count * EACH_MS);
	for (size_t i = 0; i < count; i++) {
		if (status == 0)
			status = add(all, ones[i], handles[i].name, &observations[i].err, err);
		else
			one_free(ones[i]);
		err_release(&observations[i].err);
		cluster_release(&handles[i]);
	}
	return status;
}

int health_all_observe(const struct consul_cluster *like, struct health_all *ret_all, struct err *err)
{
	_cleanup_(found_clusters_release) struct found_clusters found = FOUND_CLUSTERS_INIT;
	int status = discover_all(like->client, like->deadline_ms, &found, err);

	gaps_add_all(&ret_all->gaps, &found.gaps);
	if (status == 0)
		status = observe_clusters(like, &found, ret_all, err);
	if (ret_all->count > 1)
		qsort(ret_all->items, ret_all->count, sizeof(struct health_one *), compare);
	return status;
}

enum verdict health_all_verdict(const struct health_all *all)
{
	return all->count > 0 ? health_one_verdict(all->items[0]) : VERDICT_HEALTHY;
}

bool health_all_has_client_fault(const struct health_all *all)
{
	for (size_t i = 0; i < all->count; i++)
		if (findings_count_client_faults(&all->items[i]->assessment.findings) > 0)
			return true;
	return false;
}

cJSON *health_all_json(const struct health_all *all)
{
	cJSON *items = cJSON_CreateArray(), *failures = cJSON_CreateArray();
	_cleanup_strv_ struct strv unread = STRV_INIT;

	gaps_subjects(&all->gaps, &unread);
	for (size_t i = 0; i < all->count; i++) {
		const struct health_one *one = all->items[i];

		if (one->failure)
			cJSON_AddItemToArray(failures, json_object("namespace", json_string(one->state.namespace_name),
			                                           "name", json_string(one->state.set.name), "message",
			                                           json_string(one->failure), NULL));
		else
			cJSON_AddItemToArray(items, health_json(&one->state, &one->assessment));
	}
	return json_object("apiVersion", json_string(OUTPUT_API_VERSION), "kind", json_string("HealthList"), "items",
	                   items, "failures", failures, "unreadNamespaces", json_strings(&unread), NULL);
}
