#include "catalog.h"

#include <stdlib.h>

#include "cmd/common/connect.h"
#include "cmd/common/live_progress.h"
#include "cmd/common/resume.h"
#include "cmd/common/snapshot_first.h"
#include "cmd/screen/catalog.h"
#include "cmd/screen/change.h"
#include "consul/health/output/json.h"
#include "consul/health/remedies/snapshot_advice.h"
#include "consul/observe/diagnostics/damage.h"
#include "consul/observe/catalog/catalog.h"
#include "consul/plan/reap_idle.h"
#include "consul/run/catalog_remove.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/json.h"

/* Consul's entries and the pods are read again during the removal if the last read is older than this. */
#define FRESH_MS ((int64_t)30 * 1000)
/* This is the interval between progress lines if the output is not a terminal. */
#define LINE_EVERY_MS ((int64_t)5 * 1000)

enum { UUID_LENGTH = 36 };

/* Holds the result of reading Consul's entries and the pods once. */
struct survey {
	struct cluster_state state;
	struct catalog catalog;
	struct entry_list wanted; /* The entries of the requested kinds, sorted by entry_compare. */
	struct strv unused;       /* The names passed to --dead that had no effect. */
	struct strv gone_pods;    /* See struct catalog_request. */
	int64_t read_ms;          /* The time at which the read finished. */
};

struct reap_run {
	struct change_run base;
	const struct reap_options *options;
	struct survey plan; /* The entries shown to the user for confirmation. Also records their outcomes. */
	struct strv notes;
	struct err refusal; /* The error for the first entry that could not be removed. */
	size_t planned, done;
	int64_t told_ms;
};

static void survey_release(struct survey *survey)
{
	cluster_state_release(&survey->state);
	catalog_release(&survey->catalog);
	free(survey->wanted.items);
	strv_release(&survey->unused);
	strv_release(&survey->gone_pods);
}

/* --------------------------------------------------------------------------------------------- reading */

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

static int refuse_gaps(const struct gaps *gaps, struct err *err)
{
	_cleanup_strv_ struct strv texts = STRV_INIT;
	_cleanup_free_ char *unchecked = NULL;

	gaps_list(gaps, &texts);
	unchecked = strv_join(&texts, "; ", "; ");
	err_set(err, ERR_REFUSED, "cannot determine which entries are dead; not checked: %s", unchecked);
	return err_label(err, "refused");
}

static void note_gaps(const struct gaps *gaps, struct strv *notes)
{
	_cleanup_strv_ struct strv texts = STRV_INIT;

	gaps_list(gaps, &texts);
	ARRAY_FOR_EACH (text, texts.items, texts.count)
		strv_addf(notes, "not checked: %s", *text);
}

static int read_survey(struct reap_run *run, struct survey *survey, struct err *err)
{
	const struct reap_options *options = run->options;
	const bool wants[ENTRY_KINDS] = { options->services, options->services, options->agents, options->tokens };
	const struct catalog_request request = {
		.client = run->base.cluster->client,
		.access = &run->base.cluster->access,
		.state = &survey->state,
		.with_nodes = options->services || options->agents,
		.with_tokens = options->tokens,
		.word = &options->word,
		.unused = &survey->unused,
		.gone_pods = &survey->gone_pods,
		.deadline_ms = run->base.deadline_ms,
	};
	const struct server *server = NULL;
	int status;

	if (connect_server(run->base.context, SERVER_ANY, &survey->state, &server, err) < 0)
		return -1;
	if (run->base.live.term.is_tty)
		live_show(&run->base.live, "reading Consul's entries and the pods\n",
		          "reading Consul's entries and the pods");
	status = catalog_read(&request, &survey->catalog, err);
	survey->read_ms = clock_monotonic_ms();
	term_live_clear(&run->base.live);
	if (status < 0 && err->kind == ERR_TOO_LARGE) {
		err->kind = ERR_REFUSED;
		return err_hint(err, "for the limits and workarounds, see: kubectl consul explain reap");
	}
	if (status < 0)
		return err->kind == ERR_UNAVAILABLE
		           ? printed_hint_command(err, cluster_target(run->base.cluster), "to see why", "health")
		           : -1;
	if (survey->catalog.gaps.count > 0 && kube_client_lasting_failure(request.client))
		return refuse_gaps(&survey->catalog.gaps, err);
	survey->wanted.items = xcalloc(survey->catalog.count + 1, sizeof(struct catalog_entry *));
	ARRAY_FOR_EACH (entry, survey->catalog.entries, survey->catalog.count)
		if (wants[entry->kind])
			survey->wanted.items[survey->wanted.count++] = entry;
	qsort(survey->wanted.items, survey->wanted.count, sizeof(struct catalog_entry *), compare_entries);
	return 0;
}

/* -------------------------------------------------------------------------------------------- the plan */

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

static void choose_entries(struct reap_run *run)
{
	const struct survey *plan = &run->plan;
	struct strv *notes = &run->notes;
	_cleanup_strv_ struct strv agents = STRV_INIT;
	_cleanup_free_ char *agent_names = NULL, *unused = names_text(&plan->unused);
	size_t with_agents = 0, by_address = 0;

	for (size_t i = 0; i < plan->wanted.count; i++) {
		struct catalog_entry *entry = plan->wanted.items[i];

		if (entry_verdict(entry) != ENTRY_DEAD)
			continue;
		if (is_out_of_reach(entry)) {
			strv_add_once(&agents, entry->node->name);
			continue;
		}
		entry->outcome = OUTCOME_PLANNED;
		run->planned++;
		by_address += entry->kind != ENTRY_TOKEN && catalog_relies_on_list(entry);
		with_agents += entry->kind == ENTRY_AGENT && !run->options->services ? entry->node->count : 0;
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
	if (plan->unused.count > 0)
		strv_addf(notes,
		          "--dead has no effect for %s: specify the name of an entry whose state is \"unknown\" in the "
		          "output of -o wide. The option never applies to an entry that is alive, or to a service "
		          "instance that does not belong to a pod. An auth method must have a MaxTokenTTL",
		          unused);
	note_gaps(&plan->catalog.gaps, notes);
}

static void note_lasting_tokens(struct reap_run *run)
{
	for (size_t i = 0; i < run->plan.wanted.count; i++) {
		if (run->plan.wanted.items[i]->reason != REASON_NEVER_EXPIRES)
			continue;
		strv_take(&run->notes,
		          printed_text(cluster_state_target(&run->plan.state),
		                       "to remove many tokens that never expire, see: kubectl consul explain CON664"));
		return;
	}
}

static void note_nothing_found(struct reap_run *run)
{
	_cleanup_strv_ struct strv kinds = STRV_INIT;
	_cleanup_free_ char *text = NULL;

	if (run->options->services)
		strv_add(&kinds, "service instances");
	if (run->options->agents)
		strv_add(&kinds, "failed agents");
	if (run->options->tokens)
		strv_add(&kinds, "login tokens");
	text = strv_join(&kinds, ", ", " or ");
	strv_addf(&run->notes, "found no %s", text);
}

static int make_plan(void *context, struct promises *ret, struct err *err)
{
	struct reap_run *run = context;

	if (read_survey(run, &run->plan, err) < 0)
		return -1;
	choose_entries(run);
	note_lasting_tokens(run);
	if (run->plan.wanted.count == 0 && run->plan.catalog.gaps.count == 0)
		note_nothing_found(run);
	if (run->planned == 0)
		reap_note_verdict(&run->plan.state, &run->notes);
	promises_add(ret, RISK_DELETES, NULL, "dead entries are removed");
	ret->is_idle = run->planned == 0;
	return 0;
}

/* With JSON output, the plan is printed only before a prompt, and to standard error. */
static int show_plan(void *context, const struct cmd_context *screen, bool asks, struct err *err)
{
	const struct reap_run *run = context;
	const bool is_json = run->options->output == REAP_OUTPUT_JSON;
	const struct cmd_context shown = cmd_divert_output(screen, is_json);
	const struct term *term = &shown.output_term;
	_cleanup_free_ char *counts = catalog_screen_counts(&run->plan.wanted, OUTCOME_PLANNED);
	_cleanup_buf_ struct buf out = BUF_TEXT;

	(void)err;
	if (is_json && !asks)
		return 0;
	catalog_screen_plan(&run->plan.wanted, run->options->output == REAP_OUTPUT_WIDE, term, &out);
	change_screen_notes(&run->notes, term, &out);
	change_screen_linef(&out, term, "%s/%s: %s%s", run->plan.state.namespace_name, run->plan.state.set.name,
	                    run->planned > 0 ? "to be removed: " : "nothing will be removed", counts);
	if (run->base.change->dry_run)
		buf_adds(&out, "dry run: nothing was changed\n");
	fputs(buf_text(&out), shown.output);
	return 0;
}

/*
 * Prints the JSON output with one line per entry. Building a single JSON tree for all entries would use more memory
 * than the rest of the command.
 */
static void print_json(const struct reap_run *run, const struct strv *notes)
{
	const struct cluster_state *state = &run->plan.state;
	const struct entry_list *list = &run->plan.wanted;
	FILE *output = run->base.context->output;
	cJSON *head = json_object(
	    "apiVersion", json_string(OUTPUT_API_VERSION), "kind", json_string("Reap"), "metadata",
	    json_object("namespace", json_string(state->namespace_name), "name", json_string(state->set.name), NULL),
	    "notes", json_strings(notes), NULL);
	_cleanup_free_ char *text = json_text_take(head);

	fprintf(output, "%.*s,\"entries\":[\n", (int)strlen(text) - 1, text);
	for (size_t i = 0; i < list->count; i++) {
		_cleanup_free_ char *line = json_text_take(catalog_screen_json(list->items[i]));

		fprintf(output, "%s%s\n", line, i + 1 < list->count ? "," : "");
	}
	fputs("]}\n", output);
}

/* -------------------------------------------------------------------------------------------- removing */

/* Returns why a planned entry must be skipped, or NULL. `now` is the entry in the latest read, or NULL. */
static const char *change_of(const struct catalog_entry *planned, const struct catalog_entry *now)
{
	if (!now)
		return ENTRY_MISSING;
	if (!catalog_is_still_dead(planned, now))
		return planned->index != now->index ? ENTRY_MODIFIED : entry_reason(now->reason)->text;
	return is_out_of_reach(now) ? "the pod of the node's agent was not found" : NULL;
}

/*
 * Fills `todo` with the planned entries that are still dead, and returns their number. `todo` must be large enough for
 * all planned entries. Proxies come first, because some proxies can be recognized as dead only while their service
 * instance is still registered.
 */
static size_t choose(struct reap_run *run, const struct survey *now, struct catalog_entry **todo)
{
	size_t count = 0;

	for (int is_proxy = 1; is_proxy >= 0; is_proxy--)
		for (size_t i = 0; i < run->plan.wanted.count; i++) {
			struct catalog_entry *planned = run->plan.wanted.items[i], *entry;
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
				run->done++;
			}
		}
	return count;
}

static void show_progress(struct reap_run *run)
{
	_cleanup_free_ char *line = xasprintf("%zu of %zu entries processed", run->done, run->planned),
	                    *block = xasprintf("%s\n", line);

	if (!run->base.live.term.is_tty && clock_monotonic_ms() - run->told_ms < LINE_EVERY_MS)
		return;
	run->told_ms = clock_monotonic_ms();
	live_show(&run->base.live, block, line);
}

/* Reads the entries again, and removes the dead ones. Stops once the data from that read is older than FRESH_MS. */
static int remove_round(struct reap_run *run, struct err *err)
{
	_cleanup_(survey_release) struct survey now = { .state = CLUSTER_STATE_INIT };
	_cleanup_free_ struct catalog_entry **todo = xcalloc(run->planned, sizeof(struct catalog_entry *));
	size_t count, taken = 0;
	int64_t until_ms;
	int status = 0;

	change_renew_clock(&run->base, 0);
	/*
	 * To save requests, reuse the plan's list of pods that are confirmed as deleted, if that list is recent. The
	 * list of existing pods is always read again.
	 */
	if (clock_monotonic_ms() - run->plan.read_ms < FRESH_MS)
		strv_add_all(&now.gone_pods, &run->plan.gone_pods);
	if (read_survey(run, &now, err) < 0)
		return -1;
	if (!str_equal(now.state.set.uid, run->plan.state.set.uid))
		return err_set(err, ERR_CONFLICT, "statefulset \"%s\" was deleted and recreated during this run",
		               now.state.set.name);
	count = choose(run, &now, todo);
	until_ms = clock_monotonic_ms() + FRESH_MS;
	for (size_t first = 0; status == 0 && first < count && clock_monotonic_ms() < until_ms; first += taken) {
		status = catalog_remove_some(run->base.cluster, &now.state, todo + first, count - first, &taken,
		                             &run->refusal, err);
		for (size_t i = first; i < first + taken; i++) {
			struct catalog_entry *planned = find(&run->plan.wanted, todo[i]);

			if (!planned)
				continue;
			planned->outcome = todo[i]->outcome;
			planned->change = todo[i]->change;
		}
		run->done += taken;
		if (status == 0)
			show_progress(run);
	}
	return status;
}

static void print_result(const struct reap_run *run)
{
	const struct cmd_context *context = run->base.context;
	_cleanup_buf_ struct buf out = BUF_TEXT;

	if (run->options->output != REAP_OUTPUT_JSON)
		catalog_screen_result(&run->plan.wanted, &context->output_term, &out);
	fputs(buf_text(&out), context->output);
	fflush(context->output);
}

static int carry_out(struct reap_run *run, struct err *err)
{
	struct change_run *base = &run->base;
	const struct cmd_context *context = base->context;
	const char *path = base->change->snapshot_path;
	_cleanup_free_ char *words = resume_arguments(context, WORDS("snapshot"));
	int status;

	run->told_ms = base->started_ms;
	if (path && damage_read(base->cluster, &run->plan.state, err) < 0)
		return -1;
	if (path &&
	    save_snapshot_of(snapshot_source_for(&run->plan.state, cluster_state_claimed_leader(&run->plan.state)),
	                     base->cluster, path, base->deadline_ms,
	                     run->options->output == REAP_OUTPUT_JSON ? context->messages : context->output, err) < 0)
		return -1;
	do
		status = remove_round(run, err);
	while (status == 0 && run->done < run->planned);
	term_live_clear(&base->live);
	cmd_end_line(context, err);
	print_result(run);
	if (status == 0 && err_move(err, &run->refusal) == 0)
		return 0;
	if (status == 0)
		return err_wrap(err, "not all dead entries were removed");
	return printed_hint_command(err, cluster_target(base->cluster), "to resume", words);
}

static int run_steps(struct reap_run *run, struct err *err)
{
	/* The plan is final, because each round reads the entries again, and skips those that have changed. */
	const struct change_planner planner = {
		.context = run, .plan = make_plan, .show = show_plan, .is_final = true
	};
	int status;

	if (change_begin(&run->base, err) < 0)
		return -1;
	change_begin_clock(&run->base);
	status = change_approve(&run->base, &planner, err);
	if (status < 0 && !run->base.is_confirmed)
		return -1;
	if (run->base.may_run)
		status = carry_out(run, err);
	change_give_lease_back(&run->base);
	if (run->options->output == REAP_OUTPUT_JSON)
		print_json(run, &run->notes);
	return status;
}

int reap_catalog(const struct cmd_context *context, const struct change *change, struct err *err)
{
	struct reap_run run = { .base = CHANGE_RUN_INIT(context, change),
		                .options = context->options,
		                .plan.state = CLUSTER_STATE_INIT };
	int status = run_steps(&run, err);

	survey_release(&run.plan);
	strv_release(&run.notes);
	err_release(&run.refusal);
	change_end(&run.base);
	return status;
}
