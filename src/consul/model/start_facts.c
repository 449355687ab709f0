#include "consul/model/start_facts.h"

#include <stdlib.h>

#include "util/mem.h"

bool start_question_provides(const struct start_question *question, const char *kind, const char *name)
{
	_cleanup_free_ char *object = xasprintf("%s/%s", kind, name);

	return question->provided && strv_contains(question->provided, object);
}

const struct gap *start_facts_gap(const struct start_facts *facts, const struct start_fact *fact)
{
	if (fact->state != START_FACT_UNREAD && fact->state != START_FACT_TRUNCATED)
		return NULL;
	ARRAY_FOR_EACH (gap, facts->gaps.items, facts->gaps.count)
		if (str_equal(gap->subject, fact->request))
			return gap;
	return NULL;
}

void start_facts_release(struct start_facts *facts)
{
	kube_needs_release(&facts->needs);
	free(facts->references);
	free(facts->bound_volumes);
	err_release(&facts->tls_problem);
	gaps_release(&facts->gaps);
	*facts = (struct start_facts){ 0 };
}
