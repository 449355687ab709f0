/* What `health` says of the schedule for snapshots. */
#include <criterion/criterion.h>

#include "unit/consul/sample.h"
#include "unit/parsed.h"
#include "util/json.h"
#include "util/mem.h"
#include "consul/observe/cronjob.h"

#define HOUR ((int64_t)3600)

/* SAMPLE_NOW is 22:13:20 UTC. */
static void expect(const char *cron, int64_t created_h, int64_t saved_h, const char *judgement)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	snapshot.schedule = (struct schedule_state){ .exists = true,
		                                     .cron = xstrdup_null(cron),
		                                     .created_at = SAMPLE_NOW - created_h * HOUR,
		                                     .saved_at = saved_h < 0 ? 0 : SAMPLE_NOW - saved_h * HOUR };
	sample_expect(&snapshot, judgement);
}

Test(check_schedule, warns_when_two_snapshots_are_missing)
{
	expect("0 3 * * *", 1000, 19, "HEALTHY snapshots-scheduled");
	expect("0 3 * * *", 1000, 43, "HEALTHY snapshots-scheduled"); /* one is missing */
	expect("0 3 * * *", 1000, 44, "HEALTHY snapshots-overdue");
	expect("0 * * * *", 1000, 1, "HEALTHY snapshots-scheduled");
	expect("0 * * * *", 1000, 3, "HEALTHY snapshots-overdue");
	expect("0 3 * * *", 1, -1, "HEALTHY snapshots-scheduled");
	expect("0 3 * * *", 100, -1, "HEALTHY snapshots-overdue");
	/* without a schedule that can be read, only the age is told */
	expect("@every 1h", 1000, 500, "HEALTHY snapshots-scheduled");
	expect(NULL, 1000, 500, "HEALTHY snapshots-scheduled");
}

#define TEMPLATE(remote) "{spec: {containers: [{name: upload, env: [{name: REMOTE, value: '" remote "'}]}]}}"
#define CRON_JOBS(last_success)                                                                                        \
	"items: [{metadata: {name: other-snapshot}}, {metadata: {name: consul-snapshot, uid: c, creationTimestamp: "   \
	"'2023-01-01T00:00:00Z'}, spec: {schedule: '0 3 * * *', jobTemplate: {spec: {template: " TEMPLATE(             \
	    "s3:b") "}}}, "                                                                                            \
	            "status: {lastSuccessfulTime: '" last_success "T03:00:09Z'}}]"
#define JOB(name, day, remote, status)                                                                                 \
	"{metadata: {name: " name ", uid: " name ", creationTimestamp: '" day                                          \
	"T03:00:00Z', ownerReferences: [{uid: c}]}, "                                                                  \
	"spec: {template: " TEMPLATE(remote) "}, status: {" status "}}"
#define DONE(day, remote)                                                                                              \
	JOB("done", day, remote, "completionTime: '" day "T03:00:09Z', conditions: [{type: Complete, status: 'True'}]")
#define FAILED  JOB("failed", "2023-11-14", "s3:b", "conditions: [{type: Failed, status: 'True', message: too long}]")
#define RUNNING JOB("running", "2023-11-14", "s3:b", "active: 1")
#define POD(job, status)                                                                                               \
	"items: [{metadata: {creationTimestamp: '2023-11-14T03:00:00Z', ownerReferences: [{uid: " job                  \
	"}]}, status: {" status "}}]"

static void expect_jobs(const char *cron_jobs, const char *jobs, const char *pods, int64_t copied_at, const char *words,
                        const char *judgement)
{
	_cleanup_json_ cJSON *cron_list = parsed_yaml(cron_jobs), *job_list = parsed_yaml(jobs),
	                     *pod_list = parsed_yaml(pods);
	struct cluster_state state;

	sample_init(&state, 3);
	cronjob_read(cron_list, job_list, pod_list, NULL, &state);
	cr_expect_eq(state.schedule.copied_at, copied_at);
	cr_expect(str_equal(state.schedule.job_words, words), "%s, not %s", state.schedule.job_words, words);
	sample_expect(&state, judgement);
}

enum { TODAY = 1699930809, DAY = 86400 };

Test(check_schedule, a_copy_counts_only_if_its_job_is_seen_to_have_used_that_remote)
{
	expect_jobs(CRON_JOBS("2023-11-14"), "items: [" DONE("2023-11-14", "s3:b") "]", NULL, TODAY, NULL,
	            "HEALTHY snapshots-scheduled");
	expect_jobs(CRON_JOBS("2023-11-14"), "items: [" DONE("2023-11-14", "s3:former") "]", NULL, 0, NULL,
	            "HEALTHY snapshots-scheduled");
	expect_jobs(CRON_JOBS("2023-11-14"), NULL, NULL, 0, NULL, "HEALTHY snapshots-scheduled");
	expect_jobs("items: [{metadata: {name: other-snapshot}}]", NULL, NULL, 0, NULL, "HEALTHY");
}

Test(check_schedule, quotes_why_the_last_job_has_failed)
{
	const char *jobs = "items: [" FAILED ", " DONE("2023-11-13", "s3:b") "]";

	expect_jobs(CRON_JOBS("2023-11-13"), jobs, NULL, TODAY - DAY, "too long", "HEALTHY snapshot-job");
	expect_jobs(CRON_JOBS("2023-11-13"), jobs,
	            POD("failed", "initContainerStatuses: [{state: {terminated: {exitCode: 1, message: \"no\\n\"}}}]"),
	            TODAY - DAY, "no", "HEALTHY snapshot-job");
	expect_jobs(CRON_JOBS("2023-11-11"), "items: [" FAILED ", " DONE("2023-11-11", "s3:b") "]", NULL,
	            TODAY - 3 * DAY, "too long", "HEALTHY snapshots-overdue");
}

Test(check_schedule, a_job_that_runs_counts_only_if_its_pod_is_in_trouble)
{
	const char *jobs = "items: [" RUNNING ", " DONE("2023-11-13", "s3:b") "]";

	expect_jobs(CRON_JOBS("2023-11-13"), jobs,
	            POD("running", "containerStatuses: [{state: {waiting: {reason: PodInitializing}}}]"), TODAY - DAY,
	            NULL, "HEALTHY snapshots-scheduled");
	expect_jobs(CRON_JOBS("2023-11-13"), jobs,
	            POD("running", "containerStatuses: [{state: {waiting: {reason: ImagePullBackOff}}}]"), TODAY - DAY,
	            "ImagePullBackOff", "HEALTHY snapshot-job");
}

#define EVENT(uid, reason) "items: [{involvedObject: {uid: " uid "}, reason: " reason ", message: because}]"
#define PENDING(status)                                                                                                \
	"items: [{metadata: {uid: p, ownerReferences: [{uid: running}]}, status: {phase: Pending, " status "}}]"

static void expect_obstacle(const char *pods, const char *events, int64_t age_s, const char *words)
{
	_cleanup_json_ cJSON *cron_list = parsed_yaml(CRON_JOBS("2023-11-13")), *pod_list = parsed_yaml(pods);
	_cleanup_json_ cJSON *job_list = parsed_yaml("items: [" RUNNING "]"), *event_list = parsed_yaml(events);
	struct cluster_state state;

	sample_init(&state, 3);
	state.taken_at = TODAY - 9 + age_s;
	cronjob_read(cron_list, job_list, pod_list, event_list, &state);
	cr_expect(str_equal(state.schedule.job_words, words), "%s with %s", pods, events);
	cluster_state_release(&state);
}

Test(check_schedule, quotes_the_event_of_a_job_that_cannot_start)
{
	expect_obstacle("items: []", EVENT("running", "FailedCreate"), 60, "because");
	expect_obstacle(PENDING(""), EVENT("p", "FailedMount"), 60, "because");
	expect_obstacle(PENDING("initContainerStatuses: [{state: {waiting: {}}}]"), EVENT("p", "FailedMount"), 60,
	                "because");
}

Test(check_schedule, ignores_events_that_are_early_outdated_or_of_other_objects)
{
	expect_obstacle(PENDING(""), EVENT("p", "FailedMount"), 10, NULL);
	expect_obstacle(PENDING(""), EVENT("p", "FailedScheduling"), 60, NULL);
	expect_obstacle(PENDING(""), EVENT("other", "FailedMount"), 60, NULL);
	expect_obstacle(PENDING(""), EVENT("running", "FailedCreate"), 60, NULL);
	expect_obstacle(PENDING("initContainerStatuses: [{state: {running: {}}}]"), EVENT("p", "FailedMount"), 60,
	                NULL);
	expect_obstacle(NULL, EVENT("running", "FailedCreate"), 60, NULL);
}

Test(check_schedule, quotes_the_warnings_of_a_job_that_has_succeeded)
{
	expect_jobs(
	    CRON_JOBS("2023-11-14"), "items: [" DONE("2023-11-14", "s3:b") "]",
	    POD("done", "phase: Succeeded, containerStatuses: [{state: {terminated: {message: 'warning: small'}}}]"),
	    TODAY, "warning: small", "HEALTHY snapshot-job");
}

#define OUR_CRON_JOB(annotations, env)                                                                                 \
	"items: [{metadata: {name: consul-snapshot, uid: c, labels: {app.kubernetes.io/managed-by: kubectl-consul}}, " \
	"spec: {jobTemplate: {spec: {template: {metadata: {annotations: {" annotations "}}, "                          \
	"spec: {containers: [{name: snapshot, env: [" env                                                              \
	"]}]}}}}}, status: {lastSuccessfulTime: '2023-11-14T03:00:09Z'}}]"
#define MAX_HOLDS(limit) "{name: MAX_HOLDS, value: '" limit "'}"
#define REPORT(message)                                                                                                \
	POD("done", "phase: Succeeded, containerStatuses: [{state: {terminated: {message: '" message "'}}}]")
#define HOLDING REPORT("held: 2 keys went from 9 to 0 (saved 2023-11-14T03:00:02Z)")

static void expect_report(const char *cron_jobs, const char *jobs, const char *pods, int64_t saved_at,
                          const char *held_because, const char *judgement)
{
	_cleanup_json_ cJSON *cron_list = parsed_yaml(cron_jobs), *job_list = parsed_yaml(jobs),
	                     *pod_list = parsed_yaml(pods);
	struct cluster_state state;

	sample_init(&state, 3);
	cronjob_read(cron_list, job_list, pod_list, NULL, &state);
	cr_expect_eq(state.schedule.saved_at, saved_at);
	cr_expect(str_equal(state.schedule.held_because, held_because), "%s", state.schedule.held_because);
	sample_expect(&state, judgement);
}

Test(check_schedule, uses_the_saved_time_that_the_last_successful_job_reports)
{
	const char *cron_job = OUR_CRON_JOB("", MAX_HOLDS("4"));

	expect_report(cron_job, "items: [" DONE("2023-11-14", "") "]",
	              REPORT("held: none (saved 2023-11-14T03:00:02Z)"), TODAY - 7, NULL,
	              "HEALTHY snapshots-scheduled");
	expect_report(cron_job, "items: [" DONE("2023-11-13", "") "]",
	              REPORT("held: none (saved 2023-11-13T03:00:02Z)"), TODAY, NULL, "HEALTHY snapshots-scheduled");
}

Test(check_schedule, reads_the_file_that_a_job_reports)
{
	const char *report = REPORT("held: 2 keys went from 9 to 0 (saved 2023-11-14T03:00:02Z) (4400 a.snap)");
	_cleanup_json_ cJSON *job = parsed_yaml(DONE("2023-11-14", "")), *pods = parsed_yaml(report),
	                     *old = parsed_yaml(HOLDING);
	_cleanup_free_ char *file = cronjob_job_file(job, pods);

	cr_expect_str_eq(file, "4400 a.snap");
	cr_expect_null(cronjob_job_file(job, old));
	expect_report(OUR_CRON_JOB("", MAX_HOLDS("4")), "items: [" DONE("2023-11-14", "") "]", report, TODAY - 7,
	              "keys went from 9 to 0", "HEALTHY snapshots-held snapshots-scheduled");
}

Test(check_schedule, reports_holds_until_they_are_released_or_disabled)
{
	const char *jobs = "items: [" DONE("2023-11-14", "") "]";

	expect_report(OUR_CRON_JOB("", MAX_HOLDS("4")), jobs, HOLDING, TODAY - 7, "keys went from 9 to 0",
	              "HEALTHY snapshots-held snapshots-scheduled");
	expect_report(OUR_CRON_JOB("", MAX_HOLDS("0")), jobs, HOLDING, TODAY - 7, NULL, "HEALTHY snapshots-scheduled");
	expect_report(OUR_CRON_JOB("kubectl-consul/released: '2023-11-13T03:00:00Z 2023-11-14T09:00:00Z 9 1 0 5 99'",
	                           MAX_HOLDS("4")),
	              jobs, HOLDING, TODAY - 7, NULL, "HEALTHY snapshots-scheduled");
}

Test(check_schedule, reports_the_scripts_of_an_earlier_release_and_reads_their_message)
{
	expect_report(OUR_CRON_JOB("", ""), "items: [" DONE("2023-11-14", "") "]",
	              REPORT("held: 2 keys went from 9 to 0"), TODAY, "keys went from 9 to 0",
	              "HEALTHY snapshots-held snapshots-scheduled snapshot-scripts");
}
