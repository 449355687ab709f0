/* See year.h: chooses the events of a year, and the time between them. */
#include "tokens.h"
#include "year.h"
#include "year_access.h"
#include "year_backups.h"

enum { COMMANDS_MIN = 10, EXTRA_EVENTS = 9, EVENTS_MAX = 32, CHART_EVENTS = 12, RENEWAL_ROUNDS = 4 };

typedef void year_event(struct year *year);

static const struct {
	year_event *happen;
	int always; /* so many times in every year */
	int weight; /* among the extra events */
} events[] = {
	{ year_deploy_change, 0, 7 },  { year_deploy_security, 0, 8 },
	{ year_deploy_monthly, 1, 0 }, { year_roll_back, 1, 1 },
	{ year_reinstall, 0, 3 },      { year_scale, 2, 18 },
	{ year_restart, 1, 0 },        { year_replace, 1, 2 },
	{ year_reap, 1, 0 },           { year_recover, 1, 0 },
	{ year_failover, 1, 0 },       { year_health, 1, 4 },
	{ year_save, 1, 4 },           { year_restore_once, 0, 8 },
	{ year_edit_template, 0, 7 },  { year_replace_by_hand, 0, 6 },
	{ year_lose_one, 0, 6 },       { year_lose_majority, 0, 6 },
	{ year_lose_all, 0, 12 },      { year_lose_journal, 0, 4 },
};

static year_event *choose_extra(struct year *year)
{
	year_event *chosen = NULL;
	int sum = 0;

	ARRAY_FOR_EACH (event, events, ARRAY_SIZE(events)) {
		sum += event->weight;
		if (year_int(year, 1, sum) <= event->weight)
			chosen = event->happen;
	}
	return chosen;
}

struct calendar {
	year_event *events[EVENTS_MAX];
	int count;
};

static void insert_anywhere(struct year *year, struct calendar *calendar, year_event *event)
{
	const int place = year_int(year, 0, calendar->count);

	calendar->events[calendar->count++] = calendar->events[place];
	calendar->events[place] = event;
}

/* Some events follow each other within minutes, because the age of a PVC decides which checks apply to it. */
static void pass_time(struct year *year)
{
	const int64_t time =
	    year_chance(year, 600) ? MINUTES(year_int(year, 0, 30)) : HOURS(year_int(year, 1, 24 * 80));

	if (year_is_settled(year))
		model_skip(year->model, time, year_int(year, 0, 2000));
}

/* Random faults delay pods and disturb the plugin's calls. Only the events change the cluster, so each change has a
 * known cause. */
static void choose_traits(struct year *year)
{
	struct model *model = year->model;

	model->traits.disturbance = year_chance(year, 200) ? year_int(year, 1, 2) : 0;
	model->traits.prompt |= model->traits.disturbance == 0;
	model->traits.has_operator = model->traits.no_shell = model->traits.claims_hidden = false;
	model->servers_spared = year->story->keeps_volumes = true;
}

static void live(struct year *year)
{
	struct rules *rules = &year->story->rules;
	struct calendar calendar = { 0 };

	ARRAY_FOR_EACH (event, events, ARRAY_SIZE(events))
		for (int i = 0; i < event->always; i++)
			insert_anywhere(year, &calendar, event->happen);
	for (int i = 0; i < EXTRA_EVENTS; i++)
		insert_anywhere(year, &calendar, choose_extra(year));
	for (int i = 0; i < calendar.count && rules->violations == 0; i++) {
		pass_time(year);
		year_access_pass_time(year->access);
		backups_write(year);
		calendar.events[i](year);
		if (year_chance(year, 500))
			year_health(year);
		if (year->model->traits.needs_tokens && rules->violations == 0)
			year_rotate_sometimes(year, calendar.count - i - 1);
		if (year->model->traits.needs_tokens)
			tokens_pass_time(year->tokens);
	}
	if (rules->violations == 0 && __builtin_popcount(year->commands) < COMMANDS_MIN)
		rules_violation(rules, "year", "fewer than %d different commands have run", COMMANDS_MIN);
}

struct year *year_new(struct story *story, bool is_plain)
{
	struct year *year = xcalloc(1, sizeof(*year));

	year->story = year->deploy.story = story;
	year->model = year->deploy.api.model = &story->model;
	year->access = year_access_new(year->model, &story->rules, story->totals);
	year->tokens = tokens_new(year);
	year->backups = year_backups_new(year->model->seed, !is_plain);
	year->journal.schedule = &year->backups->schedule;
	year->may_fail = true;
	year->model->traits.needs_tokens = !is_plain;
	choose_traits(year);
	return year;
}

void year_free(struct year *year)
{
	keys_release(&year->keys);
	year_access_free(year->access);
	tokens_free(year->tokens);
	year_backups_free(year->backups);
	sim_journal_delete(&year->journal);
	api_release(&year->deploy.api);
	free(year->last.line);
	free(year->last.message);
	free(year->last.hint);
	free(year);
}

void year_stop_faults(struct year *year)
{
	struct model *model = year->model;

	year->may_fail = false;
	model->traits.disturbance = 0;
	model->traits.prompt = true;
	while (model->faults_on || model->now <= model->quiet_at)
		model_advance(model, SECONDS(10));
}

/* Servers that have lost their quorum, or that use another cluster's data, need a repair that no resumed run makes. */
static bool needs_repair(const struct year *year)
{
	const struct model *model = year->model;

	for (int i = 0; i < model->set.replicas; i++)
		if (is_foreign(model, i))
			return true;
	return raft_leader(model) < 0;
}

static void tell_year(struct story *story, bool is_plain)
{
	struct year *year = year_new(story, is_plain);

	year_deploy_first(year);
	year_keys_begin(year, false, false);
	live(year);
	if (!is_plain && story->rules.violations == 0) {
		year_stop_faults(year);
		year_settle(year);
		/* Gossip takes longer than Raft to notice the last event. */
		model_advance(year->model, MINUTES(2));
		if (!needs_repair(year))
			year_finish_changes(year);
		if (!needs_repair(year))
			year_disasters(year);
	}
	year_free(year);
}

void story_year(struct story *story)
{
	tell_year(story, false);
}

void story_plain_year(struct story *story)
{
	tell_year(story, true);
}

void story_renewal(struct story *story)
{
	struct year *year = year_new(story, false);

	year_deploy_with(year, false, YEAR_ACLS_DENY);
	year_keys_begin(year, false, false);
	year_stop_faults(year);
	for (int i = 0; i < RENEWAL_ROUNDS; i++)
		year_access_pass_time(year->access);
	year_save(year);
	year_access_revoke_all(year->access);
	year_replace_server(year, EVERY_SERVER);
	year_restore_fully(year);
	year_free(year);
}

void story_chart(struct story *story)
{
	struct year *year = year_new(story, false);

	year_deploy_with(year, false, YEAR_ACLS_OFF);
	year_keys_begin(year, true, false);
	for (int left = CHART_EVENTS - 1; left >= 0 && story->rules.violations == 0; left--) {
		year_rotate_sometimes(year, left);
		tokens_pass_time(year->tokens);
	}
	year_stop_faults(year);
	year_finish_changes(year);
	year_free(year);
}
