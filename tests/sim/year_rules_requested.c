/* See year.h: the rule "requested". */
#include "consul/model/image_reference.h"
#include "consul/model/parse.h"
#include "year.h"

#define violation(year_, ...) rules_violation((year_)->model->rules, "requested", __VA_ARGS__)

static const char *const names[FIELDS] = {
	"the TLS mode",      "the ACL mode",      "the version",  "metrics",
	"priorityClassName", "setHostnameAsFQDN", "the replicas", "the StorageClass"
};

/* ---------------------------------------------------------------------------------------------- the values */

struct year_values year_values_of(const struct year *year, const cJSON *template)
{
	static const int acls[] = { [MANIFEST_ACLS_ALLOW] = YEAR_ACLS_ALLOW, [MANIFEST_ACLS_DENY] = YEAR_ACLS_DENY };
	const cJSON *container = json_named(json_at(template, "spec.containers"), "consul");
	const char *priority = json_string_at(template, "spec.priorityClassName");
	_cleanup_free_ char *tag = image_reference_tag(json_string_at(container, "image"));
	_cleanup_json_ cJSON *config =
	    cJSON_Parse(json_string_at(template, "metadata.annotations|" MANIFEST_ANNOTATION_SERVER));

	return (struct year_values){ {
	    [FIELD_TLS] = (int)manifest_tls_of(config),
	    [FIELD_ACLS] = acls[manifest_acls_of(config)],
	    [FIELD_MINOR] = (int)parse_version_minor(tag),
	    [FIELD_METRICS] = json_at(config, "telemetry.prometheus_retention_time") != NULL,
	    [FIELD_PRIORITY] = priority ? priority[strlen("class-")] - '0' : 0,
	    [FIELD_HOSTNAME] = json_bool_at(template, "spec.setHostnameAsFQDN", false),
	    [FIELD_REPLICAS] = year->model->set.replicas,
	    [FIELD_CLASS] = year->model->set.volume.class,
	} };
}

struct year_values year_present_values(struct year *year)
{
	return year_values_of(year, api_revision(&year->deploy.api, year->model->set.template)->template);
}

static bool deploys(const struct year *year)
{
	return year->request.command == YEAR_DEPLOY || year->request.command == YEAR_ROLLBACK;
}

int year_goal(const struct year *year, enum year_field field)
{
	if (year->request.values.of[field] != OMITTED)
		return year->request.values.of[field];
	if (deploys(year) && year->changes[field].interrupted != OMITTED)
		return year->changes[field].interrupted;
	return year->values.of[field];
}

/* --------------------------------------------------------------------------------------------- the changes */

void year_rules_rollback(struct year *year, const struct year_values *goal)
{
	for (enum year_field field = 0; field < FIELD_REPLICAS; field++) {
		const struct year_change *change = &year->changes[field];
		const int value = goal->of[field];

		if (value != year->values.of[field] && value != change->interrupted && value != change->paused &&
		    !(change->earlier >> value & 1))
			violation(year, "a rollback sets %s to %d, which is not from before the last change",
			          names[field], value);
		year->request.values.of[field] = value;
	}
}

static bool cuts_off_clients(enum year_field field, int value)
{
	if (field == FIELD_TLS)
		return value == MANIFEST_TLS_ON || value == MANIFEST_TLS_OFF;
	return field == FIELD_ACLS && value == YEAR_ACLS_DENY;
}

static void check_pause(struct year *year, enum year_field field, int to)
{
	const struct year_change *change = &year->changes[field];
	const bool is_named = year->request.values.of[field] != OMITTED;
	const bool were_running = year->pods[0] != 0;

	if ((is_named ? year->request.pause : change->owes_pause) && cuts_off_clients(field, to) &&
	    change->paused != to && were_running)
		violation(year, "%s becomes %d without the stop that --pause has asked for", names[field], to);
}

/* An option names its change. A rollback does not, and no request names a manual edit. */
static void check_consent(struct year *year, enum year_field field, int from, int to)
{
	const struct year_change *change = &year->changes[field];
	const int goal = year_goal(year, field);

	if (year->request.yes)
		return;
	if (field == FIELD_HOSTNAME || (field == FIELD_PRIORITY && from == PRIORITY_MANUAL))
		violation(year, "a manual edit of %s is overwritten without --yes", names[field]);
	/* A first rollout of ACLs that has created no token has not yet protected anything. */
	if (field == FIELD_ACLS && from == YEAR_ACLS_ALLOW && !year->deploy.has_tokens)
		return;
	if (year->request.command == YEAR_ROLLBACK && field <= FIELD_ACLS && to < from && goal != change->interrupted &&
	    goal != change->paused)
		violation(year, "a rollback weakens %s from %d to %d without --yes", names[field], from, to);
}

static void check_change(struct year *year, enum year_field field, int from, int to)
{
	const int goal = year_goal(year, field);
	const bool is_toward_goal = (from < to && to <= goal) || (goal <= to && to < from);

	if (field == FIELD_PRIORITY ? to != goal : !is_toward_goal)
		violation(year, "%s changes from %d to %d unasked%s", names[field], from, to,
		          year->changes[field].paused != OMITTED ? ", although that change is paused" : "");
	check_pause(year, field, to);
	check_consent(year, field, from, to);
}

/* After unfinished runs, a rollback may return to the values from before any of them. */
static void note_first_change(struct year *year)
{
	year->has_changed = true;
	for (enum year_field field = 0; field < FIELDS; field++) {
		if (!year->is_unfinished)
			year->changes[field].earlier = 0;
		year->changes[field].earlier |= (uint64_t)1 << year->values.of[field];
	}
	year->changes[FIELD_PRIORITY].earlier |= (uint64_t)1 << year->file_priority;
}

void year_rules_changes(struct year *year)
{
	const struct year_values now = year_present_values(year);

	for (enum year_field field = 0; field < FIELDS; field++) {
		if (now.of[field] == year->values.of[field])
			continue;
		check_change(year, field, year->values.of[field], now.of[field]);
		year->changes[field].paused = year->changes[field].suspended = OMITTED;
		/* A run that only undoes a manual edit has the same values as the run before it. */
		if (field < FIELD_HOSTNAME && !year->has_changed &&
		    (field != FIELD_PRIORITY || now.of[field] != year->file_priority))
			note_first_change(year);
	}
	for (enum year_field field = FIELD_PRIORITY; field <= FIELD_HOSTNAME; field++)
		if (now.of[field] != year->values.of[field])
			year->changes[field].earlier |= (uint64_t)1 << year->values.of[field];
	year->values = now;
	if (now.of[FIELD_PRIORITY] != PRIORITY_MANUAL)
		year->file_priority = now.of[FIELD_PRIORITY];
}

/* --------------------------------------------------------------------------------------------- the outcome */

static void check_claims(struct year *year)
{
	for (int i = 0; i < ORDINALS; i++) {
		const struct claim *claim = &year->model->servers[i].claim;

		if (year->claims[i] && (claim->uid != year->claims[i] || claim->deleting) && !year->request.deletes[i])
			violation(year, "the PVC of server %d is deleted unasked", i);
	}
}

/* A resumed rollback has changed the values earlier, and only restarts the remaining servers. */
static bool undoes_later_run(const struct year *year)
{
	bool has_restarted = false;

	for (int i = 0; i < ORDINALS; i++)
		has_restarted |= year->pods[i] != year->model->servers[i].pod.uid;
	return year->request.command == YEAR_ROLLBACK && (year->has_changed || has_restarted);
}

static void note_outcome(struct year *year, enum year_field field, enum year_outcome outcome)
{
	struct year_change *change = &year->changes[field];
	const bool is_named = year->request.values.of[field] != OMITTED;
	const int goal = year_goal(year, field);
	const int left = goal == year->values.of[field] ? OMITTED : goal;
	const bool runs_beside = field == FIELD_ACLS && left == OMITTED && year->changes[FIELD_TLS].paused != OMITTED &&
	                         year->request.values.of[FIELD_TLS] == OMITTED;

	if (outcome == YEAR_INTERRUPTED) {
		if (!is_named || !year->deploy.has_applied_set)
			return;
		change->interrupted = left;
		change->owes_pause = year->request.pause;
		return;
	}
	/* The rollback of a later run leaves a pause in place, and so does a run that repeats the present policy. */
	if ((is_named && !undoes_later_run(year) && !runs_beside) || (outcome == YEAR_PAUSED && left != OMITTED))
		change->paused = left;
	/* A run that has paused before its first change has not replaced the interrupted run. */
	if (outcome == YEAR_PAUSED && change->interrupted != OMITTED && change->interrupted != goal &&
	    !year->deploy.has_applied_set)
		change->suspended = change->interrupted;
	change->interrupted = OMITTED;
	change->owes_pause = false;
}

/*
 * This is a known limit of the plugin. A pause before a run's first change is deleted with the StatefulSet, so the next
 * deploy completes the interrupted run that the paused run was about to reverse.
 */
static void resume_suspended(struct year *year)
{
	ARRAY_FOR_EACH (change, year->changes, FIELDS)
		if (change->suspended != OMITTED && change->interrupted == OMITTED)
			change->interrupted = change->suspended;
}

void year_rules_outcome(struct year *year, enum year_outcome outcome)
{
	bool is_paused = false;

	check_claims(year);
	if (year->request.command == YEAR_UNINSTALL)
		resume_suspended(year);
	for (enum year_field field = 0; field < FIELDS; field++) {
		const int asked = year->request.values.of[field];

		if (outcome == YEAR_DONE && asked != OMITTED && asked != year->values.of[field])
			violation(year, "the run is done, but leaves %s at %d instead of %d", names[field],
			          year->values.of[field], asked);
	}
	if (!deploys(year) || outcome == YEAR_REFUSED)
		return;
	for (enum year_field field = 0; field < FIELDS; field++) {
		note_outcome(year, field, outcome);
		is_paused |= year->changes[field].paused != OMITTED;
	}
	year->is_unfinished = outcome == YEAR_DONE ? is_paused : year->is_unfinished || year->has_changed;
}
