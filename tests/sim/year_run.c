/* See year.h: what happens before and after every run of the plugin. */
#include "year.h"

#define RUN_MS    MINUTES(10)
#define SETTLE_MS MINUTES(6)
#define POLL_MS   SECONDS(5)

enum { KILL_PERMILLE = 250 };

struct year_request year_request(enum year_command command)
{
	struct year_request request = { .command = command };

	ARRAY_FOR_EACH (value, request.values.of, FIELDS)
		*value = OMITTED;
	return request;
}

static bool is_server_settled(const struct model *model, int ordinal)
{
	const struct server_truth *server = &model->servers[ordinal];
	const struct raft_peer *peer = raft_find(&model->committed, server->claim.data.id);

	if (!wanted(model, ordinal))
		return server->pod.phase == PHASE_NONE;
	return server->pod.ready && !server->pod.deleting && !server->agent.leaving && server->agent.leader_ip &&
	       peer && peer->voter && (peer->ip == server->agent.ip || model->set.replicas < 3) &&
	       (model->set.on_delete || kubernetes_is_newest(model, ordinal));
}

bool year_is_settled(const struct year *year)
{
	const struct model *model = year->model;

	for (int i = 0; i < ORDINALS; i++)
		if (!is_server_settled(model, i))
			return false;
	return raft_leader(model) >= 0 && model->now > model->quiet_at && model->late.at == NEVER;
}

bool year_settle(struct year *year)
{
	const int64_t deadline_ms = year->model->now + SETTLE_MS;

	do {
		model_advance(year->model, SECONDS(2));
	} while (!year_is_settled(year) && year->model->now < deadline_ms);
	return year_is_settled(year);
}

static void note_before(struct year *year)
{
	const struct model *model = year->model;
	bool asks_for_foreign = false;

	year->values = year_present_values(year);
	year->has_changed = false;
	for (int i = 0; i < ORDINALS; i++) {
		const struct server_truth *server = &model->servers[i];

		year->pods[i] = server->pod.uid;
		year->claims[i] = server->claim.deleting ? 0 : server->claim.uid;
		asks_for_foreign |= i < year->request.values.of[FIELD_REPLICAS] && is_foreign(model, i);
	}
	year->story->totals->foreign_requests += asks_for_foreign;
}

void year_begin_run(struct year *year, const struct year_request *request)
{
	struct story *story = year->story;
	const enum year_command command = request->command;
	const bool deploys = command == YEAR_DEPLOY || command == YEAR_ROLLBACK;

	year->request = *request;
	year->commands |= 1u << command;
	note_before(year);
	year_rules_evidence(year);
	keys_notice_starts(&year->keys, false);
	story_begin_run(story);
	story->sim.amend = (struct sim_amendment){ year, year_keys_view, year_keys_check_start };
	story->deadline_ms = year->model->now + RUN_MS;
	story->sim.journal = &year->journal;
	/* A drill measures times, so it keeps its own interval. */
	story->sim.min_sleep_ms = command == YEAR_FAILOVER ? 0 : POLL_MS;
	if (command == YEAR_HEALTH || command == YEAR_SAVE)
		return;
	story->sim.last_write = year->kill_after;
	if (year->may_fail && year_chance(year, KILL_PERMILLE))
		story->sim.last_write = year_int(year, 1, deploys ? 14 : 3);
	if (year->may_fail)
		faults_begin(year->model, SECONDS(year_int(year, 0, 60)));
	/* A deploy takes the Lease only after its plan was confirmed. */
	if (!deploys)
		sim_journal_lock(&year->journal);
}

void year_note_end(struct year *year, const struct err *err, bool was_killed)
{
	replace_string(&year->last.message, xstrdup_null(err->message));
	replace_string(&year->last.hint, xstrdup_null(err->hint));
	year->last.is_refusal = err->kind == ERR_REFUSED || err->kind == ERR_NOT_FOUND;
	year->last.was_killed = was_killed;
}

enum year_outcome year_end_run(struct year *year, int status, bool has_paused, const struct err *err)
{
	struct story *story = year->story;
	enum year_outcome outcome = has_paused ? YEAR_PAUSED : YEAR_DONE;

	if (status < 0 && !has_paused)
		outcome = err->kind == ERR_REFUSED && story->sim.writes == 0 ? YEAR_REFUSED : YEAR_INTERRUPTED;
	story_end_run(story, status, err);
	sim_journal_unlock(&year->journal, story->sim.killed && year_chance(year, 500));
	story->totals->reached += outcome == YEAR_DONE;
	story->totals->pauses += outcome == YEAR_PAUSED;
	story->totals->refused += outcome == YEAR_REFUSED;
	year_note_end(year, err, story->sim.killed);
	year->last.outcome = outcome;
	year_settle(year);
	keys_notice_starts(&year->keys, true);
	year_rules_changes(year);
	year_rules_outcome(year, outcome);
	year_rules_data(year);
	return outcome;
}
