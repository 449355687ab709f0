/* Findings 540, 541 and 546 to 549 report on the snapshot schedule. */
#include "consul/health/diagnosis.h"

#include "consul/model/labels.h"
#include "util/clock.h"
#include "util/cron.h"
#include "util/format.h"
#include "util/mem.h"

#define SNAPSHOT_JOB_S 600 /* The time that a snapshot job may take. */

/*
 * Returns the second most recent time at which a snapshot was due. Times within the last SNAPSHOT_JOB_S are not
 * counted, because their job may still be running. Returns 0 if the schedule is unknown.
 */
static int64_t due_twice_since(const struct diagnosis *diagnosis)
{
	const char *text = diagnosis->state->schedule.cron;
	_cleanup_err_ struct err err = ERR_INIT;
	struct cron cron;

	if (!text || cron_parse(text, &cron, &err) < 0)
		return 0;
	return cron_previous(&cron, cron_previous(&cron, diagnosis->state->taken_at - SNAPSHOT_JOB_S));
}

/*
 * Describes the last scheduled snapshot, as a new string. A successful job has also copied its snapshot to the remote
 * storage, unless that storage was configured after the job ran. The text therefore reports a copy only if a successful
 * Job for that storage was found (copied_at).
 */
static char *schedule_message(const struct schedule_state *schedule, const char *age)
{
	if (schedule->copied_at > 0)
		return xasprintf("the last snapshot was copied to %s %s ago", schedule->remote, age);
	if (schedule->saved_at == 0)
		return xasprintf("no snapshot job has completed since the schedule was created %s ago", age);
	if (!schedule->remote)
		return xasprintf("the last scheduled snapshot was saved %s ago", age);
	return xasprintf("the last scheduled snapshot was saved %s ago; %s %s", age,
	                 schedule->jobs_known
	                     ? "the plugin found no job that copied a snapshot to"
	                     : "the jobs could not be listed, so it is unknown whether the snapshot was copied to",
	                 schedule->remote);
}

static void quote_job(const struct schedule_state *schedule, struct finding *finding)
{
	_cleanup_free_ char *job = shell_quote(schedule->job);

	finding_add_evidence(finding, EVIDENCE_LOG, "job/%s: %s", schedule->job, schedule->job_words);
	finding_set_lookup(finding,
	                   "kubectl logs {namespace} --all-containers --ignore-errors --tail 30 -l job-name=%s", job);
}

/* Returns true if it has reported that an object of the jobs is missing. `message` describes the last snapshot. */
static bool report_missing(struct diagnosis *diagnosis, const char *message)
{
	const struct strv *missing = &diagnosis->state->schedule.missing;
	_cleanup_free_ char *token = xasprintf("secret/%s-snapshot", diagnosis->state->set.name);
	_cleanup_free_ char *names = list_names(missing);
	struct finding *finding;

	if (missing->count == 0)
		return false;
	finding = diagnosis_add(diagnosis, FINDING_SNAPSHOT_JOB, NULL, "no snapshot job can start; %s", message);
	finding_set_cause(finding, "%s %s not exist", names, missing->count == 1 ? "does" : "do");
	if (strv_contains(missing, token))
		finding_set_command(finding, "kubectl consul snapshot schedule {set}");
	else
		finding_set_lookup(finding, "kubectl consul explain snapshot-job");
	return true;
}

static void check_schedule(struct diagnosis *diagnosis)
{
	const struct schedule_state *schedule = &diagnosis->state->schedule;
	int64_t last = schedule->copied_at > 0 ? schedule->copied_at : schedule->saved_at;
	int64_t since = last > 0 ? last : schedule->created_at;
	_cleanup_free_ char *age = clock_format_age(diagnosis->state->taken_at - since);
	_cleanup_free_ char *message = schedule_message(schedule, age);
	_cleanup_free_ char *name = NULL, *word = NULL;
	const bool is_overdue = since < due_twice_since(diagnosis), has_words = schedule->job && schedule->job_words;
	struct finding *finding;
	bool is_blocked;

	if (!schedule->exists)
		return;
	name = schedule_cron_job_name(diagnosis->state->set.name);
	word = shell_quote(name);
	is_blocked = report_missing(diagnosis, message);
	if (has_words && !is_blocked && !(is_overdue && schedule->job_fails))
		quote_job(schedule,
		          diagnosis_add(diagnosis, FINDING_SNAPSHOT_JOB, NULL, "the last snapshot job %s; %s",
		                        schedule->job_fails ? "has not succeeded" : "has a warning", message));
	if (schedule->suspended && !is_overdue)
		finding_set_command(diagnosis_add(diagnosis, FINDING_SNAPSHOTS_OFF, NULL,
		                                  "the snapshot schedule is suspended; %s", message),
		                    SCHEDULE_RESUME_COMMAND, word);
	if ((has_words || is_blocked || schedule->suspended) && !is_overdue)
		return;
	finding = diagnosis_add(diagnosis, is_overdue ? FINDING_SNAPSHOTS_OVERDUE : FINDING_SNAPSHOTS_SCHEDULED, NULL,
	                        "%s", message);
	if (!is_overdue)
		return;
	finding_set_cause(finding,
	                  schedule->suspended   ? "the CronJob is suspended (schedule \"%s\")"
	                  : schedule->job_fails ? "its last job has not succeeded (schedule \"%s\")"
	                                        : "its jobs fail, do not start, or do not finish (schedule \"%s\")",
	                  schedule->cron);
	if (schedule->suspended)
		finding_set_command(finding, SCHEDULE_RESUME_COMMAND, word);
	else if (has_words && schedule->job_fails)
		quote_job(schedule, finding);
	else
		finding_set_command(finding, "kubectl get events {namespace} --field-selector involvedObject.name=%s",
		                    word);
}

static void check_removed(struct diagnosis *diagnosis)
{
	if (diagnosis->state->schedule.was_removed)
		finding_set_command(
		    diagnosis_add(diagnosis, FINDING_SNAPSHOTS_OFF, NULL,
		                  "no snapshots are being saved, because `uninstall` removed the snapshot schedule"),
		    "kubectl consul snapshot schedule {set}");
}

static void check_held(struct diagnosis *diagnosis)
{
	const struct schedule_state *schedule = &diagnosis->state->schedule;

	if (schedule->held_because)
		finding_set_lookup(
		    diagnosis_add(
		        diagnosis, FINDING_SNAPSHOTS_HELD, NULL,
		        "%lld snapshot%s held (protected from automatic deletion), because data may have been lost: %s",
		        (long long)schedule->held_count, schedule->held_count == 1 ? " is" : "s are",
		        schedule->held_because),
		    "kubectl consul snapshot list {set}");
}

static void check_scripts(struct diagnosis *diagnosis)
{
	if (diagnosis->state->schedule.has_old_scripts)
		finding_set_command(
		    diagnosis_add(diagnosis, FINDING_SNAPSHOT_SCRIPTS, NULL,
		                  "the snapshot jobs use scripts from an earlier release of this plugin"),
		    "kubectl consul snapshot schedule {set}");
}

const struct diagnosis_check snapshot_checks[] = { { .cluster = check_schedule },
	                                           { .cluster = check_removed },
	                                           { .cluster = check_held },
	                                           { .cluster = check_scripts },
	                                           { 0 } };
