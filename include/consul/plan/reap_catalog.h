/*
 * consul/plan/reap_catalog.h - decides which entries `reap --services`, `--agents` and `--tokens` remove. Pure.
 * consul/model/catalog/judge.h decides whether an entry is dead.
 */
#ifndef CONSUL_PLAN_REAP_CATALOG_H
#define CONSUL_PLAN_REAP_CATALOG_H

#include "consul/model/catalog/catalog.h"
#include "consul/model/cluster_state.h"
#include "consul/plan/promise.h"

struct catalog_kinds {
	bool services, agents, tokens;
};

/* This struct lists the catalog entries of the kinds that the user selected. The entries are borrowed. */
struct entry_list {
	struct catalog_entry **items;
	size_t count;
};

/* Holds the result of reading Consul's entries and the pods once. */
struct catalog_survey {
	struct cluster_state state;
	struct catalog catalog;
	struct entry_list wanted; /* The entries of the requested kinds, sorted by entry_compare. */
	struct strv unused;       /* The names passed to --dead that had no effect. */
	struct strv gone_pods;    /* See struct catalog_request. */
	int64_t read_ms;          /* The time at which the read finished. */
};

/* Fills survey->wanted from survey->catalog. */
void catalog_survey_select(struct catalog_survey *survey, struct catalog_kinds kinds);
void catalog_survey_release(struct catalog_survey *survey);

struct catalog_plan {
	struct catalog_kinds kinds;
	struct catalog_survey survey; /* The entries that the user approves. They also record their outcomes. */
	struct strv notes;
	size_t planned, done;
};

/* Gives OUTCOME_PLANNED to the dead entries of plan->survey that can be removed, and adds the notes. */
void catalog_plan_make(struct catalog_plan *plan, struct promises *ret);

/*
 * Fills `todo` with the entries of `now` that are planned and still dead, and returns their number. The other planned
 * entries are skipped. `todo` must have room for plan->planned entries.
 */
size_t catalog_plan_recheck(struct catalog_plan *plan, const struct catalog_survey *now, struct catalog_entry **todo);

/* Copies the outcomes of entries from `todo` to the plan. */
void catalog_plan_record(struct catalog_plan *plan, struct catalog_entry *const *processed, size_t count);
void catalog_plan_release(struct catalog_plan *plan);

#endif
