#include "consul/plan/start/judge.h"

#include "topics.h"
#include "util/format.h"
#include "util/json.h"

void start_case_depend_on(const struct start_case *judged, const struct start_fact *fact)
{
	const struct gap *gap = start_facts_gap(judged->facts, fact);

	if (gap)
		gaps_add(&judged->blockers->gaps, gap->source, gap->subject, &gap->err, NULL);
}

char *start_case_quota_hint(const struct start_case *judged, const char *quota)
{
	_cleanup_free_ char *word = shell_quote(quota);

	return printed_text(judged->question->target,
	                    "raise the quota first; details: kubectl describe resourcequota %s {namespace}", word);
}

static void judge_keys(const struct start_case *judged, const struct kube_need *need, const cJSON *object)
{
	for (size_t i = 0; i < need->keys.count; i++) {
		const char *key = need->keys.items[i];
		struct start_blocker *blocker;

		if (json_get(json_get(object, "data"), key) || json_get(json_get(object, "binaryData"), key))
			continue;
		blocker = start_blockers_add(judged->blockers, BLOCKER_POD, BLOCKED_BY_MISSING_KEY,
		                             "%s/%s has no key \"%s\"", need->kind, need->name, key);
		blocker->hint = xstrdup("restore the key first");
	}
}

static void judge_references(const struct start_case *judged)
{
	ARRAY_FOR_EACH (reference, judged->facts->references, judged->facts->reference_count) {
		const struct start_fact *object = &reference->object;

		start_case_depend_on(judged, object);
		if (object->state == START_FACT_ABSENT)
			start_blockers_add_missing(judged->blockers, reference->need);
		else if (object->state == START_FACT_READ)
			judge_keys(judged, reference->need, object->json);
	}
}

static void judge_tls(const struct start_case *judged)
{
	const struct err *problem = &judged->facts->tls_problem;
	struct start_blocker *blocker;

	if (!err_is_set(problem))
		return;
	blocker = start_blockers_add(judged->blockers, BLOCKER_CONTAINER, BLOCKED_BY_TLS, "%s", problem->message);
	blocker->hint =
	    xstrdup("fix this problem first; for the requirements, see: kubectl consul explain certificate-unusable");
}

/* A command reports the first blocker that concerns it, so the most specific causes come first. */
static const struct {
	enum start_topic topic;
	void (*judge)(const struct start_case *judged);
} topics[] = {
	{ START_REFERENCES, judge_references }, { START_TLS, judge_tls },
	{ START_QUOTAS, start_judge_quotas },   { START_ADMISSION, start_judge_admission },
	{ START_NODES, start_judge_nodes },     { START_NETWORK, start_judge_network },
	{ START_VOLUMES, start_judge_volumes },
};

struct start_verdict start_judge(const struct start_question *question, const struct start_facts *facts)
{
	struct start_verdict verdict = { 0 };
	const struct start_case judged = { question, facts, &verdict, &verdict.blockers };

	ARRAY_FOR_EACH (row, topics, ARRAY_SIZE(topics))
		if (question->topics & row->topic)
			row->judge(&judged);
	return verdict;
}

const struct start_blocker *start_verdict_find(const struct start_verdict *verdict, enum start_blocker_cause cause)
{
	ARRAY_FOR_EACH (blocker, verdict->blockers.items, verdict->blockers.count)
		if (blocker->cause == cause)
			return blocker;
	return NULL;
}

void start_verdict_release(struct start_verdict *verdict)
{
	start_blockers_release(&verdict->blockers);
	cJSON_Delete(verdict->conflicts);
	cJSON_Delete(verdict->policies);
	denied_traffic_release(&verdict->denied);
	*verdict = (struct start_verdict){ 0 };
}
