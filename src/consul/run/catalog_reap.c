#include "consul/run/catalog_reap.h"

#include "consul/observe/catalog/catalog.h"
#include "consul/run/catalog_remove.h"
#include "consul/run/server_choice.h"
#include "util/clock.h"

/* Consul's entries and the pods are read again during the removal if the last read is older than this. */
#define FRESH_MS ((int64_t)30 * 1000)

void catalog_reap_release(struct catalog_reap *reap)
{
	catalog_plan_release(&reap->plan);
	err_release(&reap->refusal);
}

static int refuse_gaps(const struct gaps *gaps, struct err *err)
{
	_cleanup_strv_ struct strv texts = STRV_INIT;
	_cleanup_free_ char *unchecked = NULL;

	gaps_list(gaps, &texts);
	unchecked = strv_join(&texts, "; ", "; ");
	err_set(err, ERR_REFUSED, "cannot determine which entries are dead; not checked: %s", unchecked);
	return err_label(err, "refused");
}

static int read_survey(const struct catalog_reap *reap, struct catalog_survey *survey, struct err *err)
{
	const struct catalog_kinds kinds = reap->plan.kinds;
	const struct catalog_request request = {
		.client = reap->cluster->client,
		.access = &reap->cluster->access,
		.state = &survey->state,
		.with_nodes = kinds.services || kinds.agents,
		.with_tokens = kinds.tokens,
		.word = reap->word,
		.unused = &survey->unused,
		.gone_pods = &survey->gone_pods,
		.deadline_ms = reap->cluster->deadline_ms,
	};
	const struct server *server = NULL;
	int status;

	if (server_choose(reap->cluster, SERVER_ANY, reap->progress, &survey->state, &server, err) < 0)
		return -1;
	reap->show_reading(reap->context, true);
	status = catalog_read(&request, &survey->catalog, err);
	survey->read_ms = clock_monotonic_ms();
	reap->show_reading(reap->context, false);
	if (status < 0 && err->kind == ERR_TOO_LARGE) {
		err->kind = ERR_REFUSED;
		return err_hint(err, "for the limits and workarounds, see: kubectl consul explain reap");
	}
	if (status < 0)
		return err->kind == ERR_UNAVAILABLE
		           ? printed_hint_command(err, cluster_target(reap->cluster), "to see why", "health")
		           : -1;
	if (survey->catalog.gaps.count > 0 && kube_client_lasting_failure(request.client))
		return refuse_gaps(&survey->catalog.gaps, err);
	catalog_survey_select(survey, kinds);
	return 0;
}

int catalog_reap_plan(struct catalog_reap *reap, struct promises *ret, struct err *err)
{
	if (read_survey(reap, &reap->plan.survey, err) < 0)
		return -1;
	catalog_plan_make(&reap->plan, ret);
	return 0;
}

/* Reads the entries again, and removes the dead ones. Stops once the data from that read is older than FRESH_MS. */
static int remove_round(struct catalog_reap *reap, struct err *err)
{
	struct catalog_plan *plan = &reap->plan;
	_cleanup_(catalog_survey_release) struct catalog_survey now = { .state = CLUSTER_STATE_INIT };
	_cleanup_free_ struct catalog_entry **todo = xcalloc(plan->planned, sizeof(struct catalog_entry *));
	size_t count, taken = 0;
	int64_t until_ms;
	int status = 0;

	if (reap->round_ms > 0)
		reap->cluster->deadline_ms = clock_monotonic_ms() + reap->round_ms;
	/*
	 * To save requests, reuse the plan's list of pods that are confirmed as deleted, if that list is recent. The
	 * list of existing pods is always read again.
	 */
	if (clock_monotonic_ms() - plan->survey.read_ms < FRESH_MS)
		strv_add_all(&now.gone_pods, &plan->survey.gone_pods);
	if (read_survey(reap, &now, err) < 0)
		return -1;
	if (!str_equal(now.state.set.uid, plan->survey.state.set.uid))
		return err_set(err, ERR_CONFLICT, "statefulset \"%s\" was deleted and recreated during this run",
		               now.state.set.name);
	count = catalog_plan_recheck(plan, &now, todo);
	until_ms = clock_monotonic_ms() + FRESH_MS;
	for (size_t first = 0; status == 0 && first < count && clock_monotonic_ms() < until_ms; first += taken) {
		status = catalog_remove_some(reap->cluster, &now.state, todo + first, count - first, &taken,
		                             &reap->refusal, err);
		catalog_plan_record(plan, todo + first, taken);
		if (status == 0)
			reap->show_progress(reap->context, plan->done, plan->planned);
	}
	return status;
}

int catalog_reap_execute(struct catalog_reap *reap, struct err *err)
{
	while (reap->plan.done < reap->plan.planned)
		if (remove_round(reap, err) < 0)
			return -1;
	return 0;
}
