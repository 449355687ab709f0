#include "cmd/health/all_namespaces.h"

#include <stdlib.h>

#include "cmd/screen/health.h"
#include "consul/discovery/all_namespaces.h"
#include "consul/health/output/json.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/table.h"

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
	strv_release(&all->unread);
	*all = (struct health_all)HEALTH_ALL_INIT;
}

static enum verdict verdict_of(const struct health_one *one)
{
	return one->failure ? VERDICT_UNKNOWN : one->assessment.verdict;
}

/*
 * Returns the sort rank of a verdict. UNKNOWN is as serious as CRITICAL, but has a lower rank because it tells the user
 * less.
 */
static int badness(enum verdict verdict)
{
	static const int order[] = {
		[VERDICT_HEALTHY] = 0, [VERDICT_DEGRADED] = 1, [VERDICT_UNKNOWN] = 2, [VERDICT_CRITICAL] = 3
	};

	return order[verdict];
}

static int compare(const void *a, const void *b)
{
	const struct health_one *left = *(struct health_one *const *)a, *right = *(struct health_one *const *)b;
	int order = badness(verdict_of(right)) - badness(verdict_of(left));

	if (order == 0)
		order = strcmp(left->state.namespace_name, right->state.namespace_name);
	return order ? order : strcmp(left->state.set.name, right->state.set.name);
}

/* -------------------------------------------------------------------------------------------- looking */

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
		strv_add_once(&all->unread, one->state.namespace_name);
	if (is_left_out || failure->kind == ERR_INTERRUPTED) {
		one_free(one);
		return is_left_out ? 0 : err_move(err, failure);
	}
	if (err_is_set(failure)) {
		one->failure = xstrdup(failure->message);
		if (!one->state.set.name)
			one->state.set.name = xstrdup(name);
	} else {
		assess(&one->state, &one->assessment);
	}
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
		handles[i] =
		    cluster_make(like->client, found->namespaces.items[i], found->names.items[i], &like->access);
		handles[i].deadline_ms = like->deadline_ms;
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

	strv_add_all(&ret_all->unread, &found.unread);
	if (status == 0)
		status = observe_clusters(like, &found, ret_all, err);
	if (ret_all->count > 1)
		qsort(ret_all->items, ret_all->count, sizeof(struct health_one *), compare);
	return status;
}

enum verdict health_all_verdict(const struct health_all *all)
{
	return all->count > 0 ? verdict_of(all->items[0]) : VERDICT_HEALTHY;
}

bool health_all_has_client_fault(const struct health_all *all)
{
	for (size_t i = 0; i < all->count; i++)
		if (findings_count_client_faults(&all->items[i]->assessment.findings) > 0)
			return true;
	return false;
}

/* -------------------------------------------------------------------------------------------- showing */

/* Returns the codes of the findings that determine the verdict, and the codes of client faults, as a new string. */
static char *codes_of(const struct health_one *one)
{
	const struct findings *findings = &one->assessment.findings;
	_cleanup_strv_ struct strv codes = STRV_INIT;

	for (size_t i = 0; i < findings->count; i++)
		if (findings->items[i].kind->severity >= SEVERITY_DEGRADED ||
		    finding_is_client_fault(&findings->items[i]))
			strv_add_once(&codes, findings->items[i].kind->code);
	return codes.count > 0 ? strv_join(&codes, " ", " ") : xstrdup("-");
}

void health_all_screen(const struct health_all *all, bool with_header, const struct term *term, struct buf *out)
{
	static const struct table_column columns[] = {
		{ .title = "VERDICT" },
		{ .title = "NAMESPACE" },
		{ .title = "NAME" },
		{ .title = "SUMMARY", .shortest = 20 },
		{ .title = "FINDINGS", .priority = 1 },
	};
	_cleanup_table_ struct table *table = table_new(columns, ARRAY_SIZE(columns));

	for (size_t i = 0; i < all->count; i++) {
		const struct health_one *one = all->items[i];
		_cleanup_free_ char *summary = term_text(term, one->failure ? one->failure : one->assessment.summary);
		_cleanup_free_ char *codes = codes_of(one);

		table_add_styled(table, health_screen_style(verdict_of(one)), verdict_name(verdict_of(one)));
		table_add(table, one->state.namespace_name);
		table_add(table, one->state.set.name);
		table_add(table, summary);
		table_add(table, codes);
	}
	if (all->count > 0)
		table_render(table, term, with_header, out);
	else
		buf_adds(out, "No Consul servers found.\n");
	if (all->unread.count > 0)
		buf_addf(out, "\n%zu namespace%s not checked: you do not have permission to read %s.\n",
		         all->unread.count, all->unread.count == 1 ? " was" : "s were",
		         all->unread.count == 1 ? "it" : "them");
}

char *health_all_line(const struct health_all *all)
{
	static const enum verdict order[] = { VERDICT_CRITICAL, VERDICT_UNKNOWN, VERDICT_DEGRADED, VERDICT_HEALTHY };
	_cleanup_strv_ struct strv parts = STRV_INIT;
	_cleanup_free_ char *list = NULL;
	_cleanup_buf_ struct buf line = BUF_TEXT;

	for (size_t i = 0; i < ARRAY_SIZE(order); i++) {
		size_t count = 0;

		for (size_t k = 0; k < all->count; k++)
			count += verdict_of(all->items[k]) == order[i];
		if (count > 0)
			strv_addf(&parts, "%zu %s", count, verdict_name(order[i]));
	}
	list = strv_join(&parts, ", ", ", ");
	buf_addf(&line, "%zu cluster%s%s%s", all->count, all->count == 1 ? "" : "s", all->count > 0 ? ": " : "",
	         all->count > 0 ? list : "");
	for (size_t i = 0; i < all->count && verdict_of(all->items[i]) != VERDICT_HEALTHY; i++) {
		_cleanup_free_ char *codes = codes_of(all->items[i]);

		buf_addf(&line, "; %s %s/%s %s", verdict_name(verdict_of(all->items[i])),
		         all->items[i]->state.namespace_name, all->items[i]->state.set.name, codes);
	}
	return str_visible(buf_text(&line), 0);
}

cJSON *health_all_json(const struct health_all *all)
{
	cJSON *items = cJSON_CreateArray(), *failures = cJSON_CreateArray(), *unread = cJSON_CreateArray();

	for (size_t i = 0; i < all->count; i++) {
		const struct health_one *one = all->items[i];

		if (one->failure)
			cJSON_AddItemToArray(failures, json_object("namespace", json_string(one->state.namespace_name),
			                                           "name", json_string(one->state.set.name), "message",
			                                           json_string(one->failure), NULL));
		else
			cJSON_AddItemToArray(items, health_json(&one->state, &one->assessment));
	}
	for (size_t i = 0; i < all->unread.count; i++)
		cJSON_AddItemToArray(unread, json_string(all->unread.items[i]));
	return json_object("apiVersion", json_string(OUTPUT_API_VERSION), "kind", json_string("HealthList"), "items",
	                   items, "failures", failures, "unreadNamespaces", unread, NULL);
}
