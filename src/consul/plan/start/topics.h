/* This header declares the parts of start_judge. Each file in this folder judges one topic. */
#ifndef CONSUL_PLAN_START_TOPICS_H
#define CONSUL_PLAN_START_TOPICS_H

#include "consul/plan/start/judge.h"

struct start_case {
	const struct start_question *question;
	const struct start_facts *facts;
	struct start_verdict *verdict;
	struct start_blockers *blockers; /* The verdict's blockers. */
};

/* Records that the decision depends on the fact, by adding its gap, if it has one, to the result. */
void start_case_depend_on(const struct start_case *judged, const struct start_fact *fact);

/* Returns the hint for an exhausted ResourceQuota, as a new string. */
char *start_case_quota_hint(const struct start_case *judged, const char *quota) __attribute__((warn_unused_result));

void start_judge_quotas(const struct start_case *judged);
void start_judge_admission(const struct start_case *judged);
void start_judge_nodes(const struct start_case *judged);
void start_judge_network(const struct start_case *judged);
void start_judge_volumes(const struct start_case *judged);

#endif
