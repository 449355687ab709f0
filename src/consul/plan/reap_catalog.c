#include "consul/plan/reap_catalog.h"

#include <stdlib.h>

#include "consul/model/catalog/judge.h"
#include "consul/plan/reap_idle.h"
#include "util/format.h"
#include "util/mem.h"

enum { UUID_LENGTH = 36 };

void catalog_survey_release(struct catalog_survey *survey)
{
	cluster_state_release(&survey->state);
	catalog_release(&survey->catalog);
	free(survey->wanted.items);
	strv_release(&survey->unused);
	strv_release(&survey->gone_pods);
}

void catalog_plan_release(struct catalog_plan *plan)
{
	catalog_survey_release(&plan->survey);
	strv_release(&plan->notes);
}

static int compare_entries(const void *a, const void *b)
{
	return entry_compare(*(struct catalog_entry *const *)a, *(struct catalog_entry *const *)b);
}

/* Returns the entry in the list that compares equal to `like`, or NULL. */
static struct catalog_entry *find(const struct entry_list *list, const struct catalog_entry *like)
{
	struct catalog_entry **found =
	    bsearch(&like, list->items, list->count, sizeof(struct catalog_entry *), compare_entries);

	return found ? *found : NULL;
}

void catalog_survey_select(struct catalog_survey *survey, struct catalog_kinds kinds)
{
	const bool wants[ENTRY_KINDS] = { kinds.services, kinds.services, kinds.agents, kinds.tokens };

	survey->wanted.items = xcalloc(survey->catalog.count + 1, sizeof(struct catalog_entry *));
	ARRAY_FOR_EACH (entry, survey->catalog.entries, survey->catalog.count)
		if (wants[entry->kind])
			survey->wanted.items[survey->wanted.count++] = entry;
	qsort(survey->wanted.items, survey->wanted.count, sizeof(struct catalog_entry *), compare_entries);
}

static void note_gaps(const struct gaps *gaps, struct strv *notes)
{
	_cleanup_strv_ struct strv texts = STRV_INIT;

	gaps_list(gaps, &texts);
	ARRAY_FOR_EACH (text, texts.items, texts.count)
		strv_addf(notes, "not checked: %s", *text);
}

static bool is_out_of_reach(const struct catalog_entry *entry)
{
	return entry->kind == ENTRY_INSTANCE && entry->node->has_live_agent && !entry->node->agent_pod;
}

/*
 * Returns the names as a list in a new string. UUIDs are hidden, because the user may have passed a token's secret
 * instead of its accessor ID.
 */
static char *names_text(const struct strv *names)
{
	_cleanup_strv_ struct strv shown = STRV_INIT;

	for (size_t i = 0; i < names->count; i++)
		strv_add(&shown, strspn(names->items[i], "0123456789abcdefABCDEF-") >= UUID_LENGTH ? "a UUID"
		                                                                                   : names->items[i]);
	return list_names(&shown);
}

static void choose_entries(struct catalog_plan *plan)
{
	const struct catalog_survey *survey = &plan->survey;
	struct strv *notes = &plan->notes;
	_cleanup_strv_ struct strv agents = STRV_INIT;
	_cleanup_free_ char *agent_names = NULL, *unused = names_text(&survey->unused);
	size_t with_agents = 0, by_address = 0;

	for (size_t i = 0; i < survey->wanted.count; i++) {
		struct catalog_entry *entry = survey->wanted.items[i];

		if (entry_verdict(entry) != ENTRY_DEAD)
			continue;
		if (is_out_of_reach(entry)) {
			strv_add_once(&agents, entry->node->name);
			continue;
		}
		entry->outcome = OUTCOME_PLANNED;
		plan->planned++;
		by_address += entry->kind != ENTRY_TOKEN && catalog_relies_on_list(entry);
		with_agents += entry->kind == ENTRY_AGENT && !plan->kinds.services ? entry->node->count : 0;
	}
	agent_names = list_names(&agents);
	if (agents.count > 0)
		strv_addf(notes,
		          "dead service instances on %s will not be removed. Only each node's agent can deregister "
		          "them, and the agents' pods were not found in the servers' namespace. Deregister the "
		          "instances on those agents yourself",
		          agent_names);
	if (with_agents > 0)
		strv_addf(notes, "Consul will remove %zu dead service instance%s together with these agents",
		          with_agents, PLURAL(with_agents));
	if (by_address > 0)
		strv_addf(notes,
		          "%zu %s considered dead because no listed pod has %s. This conclusion is correct only if the "
		          "pod list is complete. A proxy in front of the Kubernetes API can filter the list and hide "
		          "running pods. No filtering was detected, but filtering cannot always be detected",
		          by_address, by_address == 1 ? "entry is" : "entries are",
		          by_address == 1 ? "its address" : "their addresses");
	if (survey->unused.count > 0)
		strv_addf(notes,
		          "--dead has no effect for %s: specify the name of an entry whose state is \"unknown\" in the "
		          "output of -o wide. The option never applies to an entry that is alive, or to a service "
		          "instance that does not belong to a pod. An auth method must have a MaxTokenTTL",
		          unused);
	note_gaps(&survey->catalog.gaps, notes);
}

static void note_lasting_tokens(struct catalog_plan *plan)
{
	for (size_t i = 0; i < plan->survey.wanted.count; i++) {
		if (plan->survey.wanted.items[i]->reason != REASON_NEVER_EXPIRES)
			continue;
		strv_take(&plan->notes,
		          printed_text(cluster_state_target(&plan->survey.state),
		                       "to remove many tokens that never expire, see: kubectl consul explain CON664"));
		return;
	}
}

static void note_nothing_found(struct catalog_plan *plan)
{
	_cleanup_strv_ struct strv kinds = STRV_INIT;
	_cleanup_free_ char *text = NULL;

	if (plan->kinds.services)
		strv_add(&kinds, "service instances");
	if (plan->kinds.agents)
		strv_add(&kinds, "failed agents");
	if (plan->kinds.tokens)
		strv_add(&kinds, "login tokens");
	text = strv_join(&kinds, ", ", " or ");
	strv_addf(&plan->notes, "found no %s", text);
}

void catalog_plan_make(struct catalog_plan *plan, struct promises *ret)
{
	choose_entries(plan);
	note_lasting_tokens(plan);
	if (plan->survey.wanted.count == 0 && plan->survey.catalog.gaps.count == 0)
		note_nothing_found(plan);
	if (plan->planned == 0)
		reap_note_verdict(&plan->survey.state, &plan->notes);
	promises_add(ret, RISK_DELETES, NULL, "dead entries are removed");
	ret->is_idle = plan->planned == 0;
}

/* Returns why a planned entry must be skipped, or NULL. `now` is the entry in the latest read, or NULL. */
static const char *change_of(const struct catalog_entry *planned, const struct catalog_entry *now)
{
	if (!now)
		return ENTRY_MISSING;
	if (!catalog_is_still_dead(planned, now))
		return planned->index != now->index ? ENTRY_MODIFIED : entry_reason(now->reason)->text;
	return is_out_of_reach(now) ? "the pod of the node's agent was not found" : NULL;
}

/* Proxies come first, because some are recognized as dead only while their service instance is still registered. */
size_t catalog_plan_recheck(struct catalog_plan *plan, const struct catalog_survey *now, struct catalog_entry **todo)
{
	size_t count = 0;

	for (int is_proxy = 1; is_proxy >= 0; is_proxy--)
		for (size_t i = 0; i < plan->survey.wanted.count; i++) {
			struct catalog_entry *planned = plan->survey.wanted.items[i], *entry;
			const char *change;

			if (planned->outcome != OUTCOME_PLANNED || (planned->destination != NULL) != is_proxy)
				continue;
			entry = find(&now->wanted, planned);
			change = change_of(planned, entry);
			if (!change) {
				entry->outcome = OUTCOME_PLANNED;
				todo[count++] = entry;
			} else {
				entry_skip(planned, change);
				plan->done++;
			}
		}
	return count;
}

void catalog_plan_record(struct catalog_plan *plan, struct catalog_entry *const *processed, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		struct catalog_entry *planned = find(&plan->survey.wanted, processed[i]);

		if (!planned)
			continue;
		planned->outcome = processed[i]->outcome;
		planned->change = processed[i]->change;
	}
	plan->done += count;
}
