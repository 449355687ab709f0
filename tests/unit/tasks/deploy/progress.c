/* How far a deploy is: done, waiting and why, stuck; and what events add. */
#include <criterion/criterion.h>

#include "keeping_server.h"
#include "unit/consul/sample.h"
#include "tasks/deploy/run/progress.h"
#include "consul/health/conditions.h"
#include "consul/model/labels.h"
#include "consul/model/errors/not_ready_reason.h"
#include "unit/kube/connected.h"
#include "util/json.h"
#include "util/clock.h"
#include "util/mem.h"

/* A snapshot of three servers, rolled out. */
static void rolled_out(struct cluster_state *snapshot)
{
	struct kube_statefulset *set = &snapshot->set;

	sample_init(snapshot, 3);
	set->uid = xstrdup("set-uid");
	set->generation = set->observed_generation = 2;
	set->status_replicas = set->ready_replicas = set->updated_replicas = 3;
	set->update_revision = xstrdup("new");
	for (size_t i = 0; i < 3; i++)
		snapshot->servers[i].pod.revision = xstrdup("new");
}

static struct deploy_progress judge(const struct cluster_state *snapshot)
{
	struct assessment assessment = ASSESSMENT_INIT;
	struct deploy_progress progress = DEPLOY_PROGRESS_INIT;

	assess(snapshot, &assessment);
	deploy_progress(snapshot, &assessment, &progress);
	assessment_release(&assessment);
	return progress;
}

/* Judges, compares, and releases both. */
static void expect(struct cluster_state *snapshot, bool done, bool stuck, const char *summary)
{
	struct deploy_progress progress = judge(snapshot);

	cr_expect_eq(progress.done, done);
	cr_expect_eq(progress.stuck, stuck);
	cr_expect_str_eq(progress.summary, summary);
	deploy_progress_release(&progress);
	cluster_state_release(snapshot);
}

Test(deploy_progress, all_ready_voters_of_the_newest_revision_are_done)
{
	struct cluster_state snapshot;

	rolled_out(&snapshot);
	expect(&snapshot, true, false, "3/3 servers are ready");
}

Test(deploy_progress, waits_until_the_error_of_a_formerly_full_volume_has_expired)
{
	struct cluster_state snapshot;
	struct deploy_progress progress;
	struct log_error_count *full;

	rolled_out(&snapshot);
	progress = judge(&snapshot);
	cr_expect_lt(progress.settle_ms, FULL_SAID_S * 1000);
	deploy_progress_release(&progress);

	full = &snapshot.servers[1].diagnostics.log.of[LOG_ERROR_FULL];
	full->count = 1;
	full->last_at = snapshot.taken_at;
	progress = judge(&snapshot);
	cr_expect(progress.done);
	cr_expect_gt(progress.settle_ms, FULL_SAID_S * 1000);
	deploy_progress_release(&progress);
	cluster_state_release(&snapshot);
}

Test(deploy_progress, not_before_the_controller_has_seen_the_change)
{
	struct cluster_state snapshot;

	rolled_out(&snapshot);
	snapshot.set.generation++;
	expect(&snapshot, false, false, "3/3 servers are ready");
	rolled_out(&snapshot);
	snapshot.set.ready_replicas = 2;
	expect(&snapshot, false, false, "3/3 servers are ready");
	rolled_out(&snapshot);
	snapshot.set.updated_replicas = 2;
	expect(&snapshot, false, false, "3/3 servers are ready");
}

Test(deploy_progress, pods_of_an_older_revision_are_counted)
{
	struct cluster_state snapshot;

	rolled_out(&snapshot);
	replace_string(&snapshot.servers[0].pod.revision, xstrdup("old"));
	expect(&snapshot, false, false, "3/3 servers are ready, 2/3 are updated");
	rolled_out(&snapshot);
	replace_string(&snapshot.servers[0].pod.revision, xstrdup("old"));
	snapshot.set.update_strategy = xstrdup("OnDelete");
	expect(&snapshot, true, false, "3/3 servers are ready");
}

Test(deploy_progress, no_leader_is_not_done)
{
	struct cluster_state snapshot;

	rolled_out(&snapshot);
	sample_no_leader(&snapshot);
	expect(&snapshot, false, false, "3/3 servers are ready");
}

Test(deploy_progress, each_state_has_its_reason)
{
	struct cluster_state snapshot;

	rolled_out(&snapshot);
	sample_lose_pod(&snapshot, 1);
	expect(&snapshot, false, false, "2/3 servers are ready; consul-1: pod not created yet");
	rolled_out(&snapshot);
	snapshot.servers[1].pod.deleting = true;
	expect(&snapshot, false, false, "2/3 servers are ready; consul-1: stopping");
	rolled_out(&snapshot);
	sample_stop(&snapshot, 1, "ContainerCreating");
	expect(&snapshot, false, false, "2/3 servers are ready; consul-1: starting");
	rolled_out(&snapshot);
	sample_set_voter(&snapshot, -1, "consul-1", false);
	expect(&snapshot, false, false, "2/3 servers are ready; consul-1: joined, not voting yet");
	rolled_out(&snapshot);
	snapshot.servers[1].pod.ready = false;
	expect(&snapshot, false, false, "2/3 servers are ready; consul-1: voting, not ready yet");
	rolled_out(&snapshot);
	sample_silence(&snapshot, 1, ERR_UNAVAILABLE, "no");
	sample_forget_peer(&snapshot, -1, "consul-1");
	expect(&snapshot, false, false, "2/3 servers are ready; consul-1: running, not responding yet");
	rolled_out(&snapshot);
	sample_stop(&snapshot, 1, NULL);
	expect(&snapshot, false, false, "2/3 servers are ready; consul-1: container exited: Error");
}

Test(deploy_progress, an_unschedulable_pod_is_waited_for)
{
	struct cluster_state snapshot;

	rolled_out(&snapshot);
	sample_stop(&snapshot, 2, NULL);
	snapshot.servers[2].pod.unscheduled_message = xstrdup("0/1 nodes are\navailable\x1b[31m");
	expect(&snapshot, false, false,
	       "2/3 servers are ready; consul-2: not scheduled: 0/1 nodes are available^[[31m");
}

/* Returns the causes, one per line, and releases the snapshot. */
static char *causes_of(struct cluster_state *snapshot)
{
	_cleanup_(assessment_release) struct assessment assessment = ASSESSMENT_INIT;
	struct deploy_progress progress = judge(snapshot);
	_cleanup_strv_ struct strv lines = STRV_INIT;

	assess(snapshot, &assessment);
	deploy_progress_causes(&progress, &assessment, &lines);
	deploy_progress_release(&progress);
	cluster_state_release(snapshot);
	return strv_join(&lines, "\n", "\n");
}

static void stop_with_event(struct cluster_state *snapshot, const char *waiting, const char *reason,
                            const char *message)
{
	struct investigation *investigation = &snapshot->diagnostics.investigation;

	rolled_out(snapshot);
	sample_stop(snapshot, 1, waiting);
	investigation->is_done = true;
	if (reason)
		*ARRAY_PUSH(investigation->events, investigation->event_count) =
		    (struct server_event){ xstrdup("consul-1"), xstrdup(reason), xstrdup(message),
			                   .last_at = SAMPLE_NOW - 5 };
}

Test(deploy_progress, shows_an_observed_cause_but_no_guess_and_nothing_twice)
{
	_cleanup_free_ char *observed = NULL, *guessed = NULL, *repeated = NULL;
	struct cluster_state snapshot;

	stop_with_event(&snapshot, "ContainerCreating", "ExternalProvisioning", "Waiting for 'ebs.csi.aws.com'");
	observed = causes_of(&snapshot);
	cr_expect_str_eq(observed, "pod consul-1 cannot run yet: ContainerCreating (CON105). Cause: Kubernetes reports "
	                           "(ExternalProvisioning, 5s ago): Waiting for 'ebs.csi.aws.com'");
	stop_with_event(&snapshot, "ContainerCreating", NULL, NULL);
	guessed = causes_of(&snapshot);
	cr_expect_str_empty(guessed);
	stop_with_event(&snapshot, "ErrImagePull", "Failed", "Failed to pull image: not found");
	repeated = causes_of(&snapshot);
	cr_expect_str_empty(repeated);
}

Test(deploy_progress, stuck_servers_are_reported_once)
{
	static const char *const reasons[] = { "ErrImagePull", "ImagePullBackOff" };

	for (size_t i = 0; i < ARRAY_SIZE(reasons); i++) {
		struct cluster_state snapshot;

		rolled_out(&snapshot);
		sample_stop(&snapshot, 1, reasons[i]);
		sample_stop(&snapshot, 2, reasons[(i + 1) % 2]);
		expect(&snapshot, false, true,
		       "1/3 servers are ready; consul-1 and consul-2: cannot pull image: hashicorp/consul:1.21");
	}
}

Test(deploy_progress, a_crash_loop_is_stuck)
{
	struct cluster_state snapshot;

	rolled_out(&snapshot);
	sample_stop(&snapshot, 0, "CrashLoopBackOff");
	expect(&snapshot, false, true, "2/3 servers are ready; consul-0: CrashLoopBackOff");
}

Test(deploy_progress, without_answers_readiness_counts)
{
	struct cluster_state snapshot;

	rolled_out(&snapshot);
	for (size_t i = 0; i < 3; i++)
		sample_silence(&snapshot, i, ERR_FORBIDDEN, "no");
	expect(&snapshot, false, false,
	       "0/3 servers are ready; consul-0, consul-1 and consul-2: running, not responding yet");
	rolled_out(&snapshot);
	for (size_t i = 0; i < 3; i++)
		sample_silence(&snapshot, i, ERR_FORBIDDEN, "no");
	snapshot.set.managed_by = xstrdup(MANIFEST_MANAGED_BY);
	expect(&snapshot, true, false, "3/3 servers are ready");
}

Test(deploy_progress, servers_that_are_scaled_away_do_not_count)
{
	struct cluster_state snapshot;

	rolled_out(&snapshot);
	snapshot.set.replicas = snapshot.set.status_replicas = snapshot.set.ready_replicas =
	    snapshot.set.updated_replicas = 2;
	expect(&snapshot, true, false, "2/2 servers are ready");
}

static void make_old(struct cluster_state *snapshot, size_t server)
{
	replace_string(&snapshot->servers[server].pod.revision, xstrdup("old"));
}

Test(deploy_progress, old_pods_that_cannot_run_are_no_reason_to_give_up_while_new_ones_come)
{
	struct cluster_state snapshot;

	rolled_out(&snapshot);
	sample_stop(&snapshot, 0, "ImagePullBackOff");
	sample_stop(&snapshot, 1, "CrashLoopBackOff");
	make_old(&snapshot, 0);
	make_old(&snapshot, 1);
	expect(&snapshot, false, false,
	       "1/3 servers are ready, 1/3 are updated; consul-0: cannot pull image: hashicorp/consul:1.21; "
	       "consul-1: CrashLoopBackOff");
	rolled_out(&snapshot);
	sample_stop(&snapshot, 0, "ImagePullBackOff");
	sample_stop(&snapshot, 1, "ImagePullBackOff");
	make_old(&snapshot, 0);
	expect(&snapshot, false, true,
	       "1/3 servers are ready, 1/3 are updated; consul-0 and consul-1: cannot pull image: "
	       "hashicorp/consul:1.21");
}

Test(deploy_progress, old_pods_alone_are)
{
	struct cluster_state snapshot;

	rolled_out(&snapshot);
	sample_stop(&snapshot, 0, "CrashLoopBackOff");
	for (size_t i = 0; i < 3; i++)
		make_old(&snapshot, i);
	expect(&snapshot, false, true, "2/3 servers are ready, 0/3 are updated; consul-0: CrashLoopBackOff");
}

Test(deploy_progress, unless_one_is_being_replaced)
{
	struct cluster_state snapshot;

	rolled_out(&snapshot);
	sample_stop(&snapshot, 0, "CrashLoopBackOff");
	for (size_t i = 0; i < 3; i++)
		make_old(&snapshot, i);
	snapshot.servers[2].pod.deleting = true;
	expect(&snapshot, false, false,
	       "1/3 servers are ready, 0/3 are updated; consul-0: CrashLoopBackOff; consul-2: stopping");
	rolled_out(&snapshot);
	sample_stop(&snapshot, 0, "CrashLoopBackOff");
	make_old(&snapshot, 0);
	make_old(&snapshot, 1);
	sample_lose_pod(&snapshot, 2);
	expect(&snapshot, false, false,
	       "1/3 servers are ready, 0/3 are updated; consul-0: CrashLoopBackOff; consul-2: pod not created yet");
}

/* -------------------------------------------------------------------------------------------- events */

/* SAMPLE_NOW is 2023-11-14T22:13:20Z. */
#define EVENT(uid_, reason_, time_, message_)                                                                          \
	"{\"involvedObject\":{\"uid\":\"" uid_ "\"},\"reason\":\"" reason_ "\",\"lastTimestamp\":\"2023-11-14T" time_  \
	"Z\",\"message\":\"" message_ "\"}"

static void expect_explained(struct cluster_state *snapshot, int status, const char *events, bool stuck,
                             const char *summary)
{
	struct apiserver_route routes[] = {
		{ .path = "/api/v1/namespaces/ns/events", .answer = { .status = status, .body = events } }, { 0 }
	};
	struct connected api;
	struct deploy_progress progress = judge(snapshot);

	connected_start(&api, &(struct apiserver_options){ .routes = routes });
	cr_expect_eq(deploy_explain(api.client, snapshot, &progress, soon_ms(LONG_MS), &api.err), 0);
	cr_expect_str_eq(progress.summary, summary);
	cr_expect_eq(progress.stuck, stuck);
	deploy_progress_release(&progress);
	connected_stop(&api);
	cluster_state_release(snapshot);
}

Test(deploy_explain, a_pod_that_cannot_be_created_says_why)
{
	struct cluster_state snapshot;

	rolled_out(&snapshot);
	sample_lose_pod(&snapshot, 2);
	expect_explained(
	    &snapshot, 200,
	    "{\"items\":[" EVENT("set-uid", "FailedCreate", "22:13:00", "violates PodSecurity") "," EVENT(
	        "set-uid", "Other", "22:12:00", "earlier") "," EVENT("else", "Other", "22:13:10", "elsewhere") "]}",
	    true, "2/3 servers are ready; consul-2: pod not created yet: FailedCreate: violates PodSecurity");
}

Test(deploy_explain, a_missing_pod_of_a_sibling_is_explained_by_the_siblings_events)
{
	_cleanup_(cluster_state_release) struct cluster_state snapshot;
	_cleanup_json_ cJSON *events =
	    cJSON_Parse("{\"items\":[" EVENT("sibling-uid", "FailedCreate", "22:13:00", "exceeded quota") "," EVENT(
	        "set-uid", "FailedCreate", "22:13:10", "violates PodSecurity") "]}");
	struct not_ready why = { .reason = xstrdup("pod not created yet"), .needs_events = true };

	rolled_out(&snapshot);
	sample_spread(&snapshot);
	snapshot.others[1].uid = xstrdup("sibling-uid");
	sample_lose_pod(&snapshot, 2);
	not_ready_add_event(events, &snapshot, &snapshot.servers[2], &why);
	cr_expect_str_eq(why.reason, "pod not created yet: FailedCreate: exceeded quota");
	free(why.reason);
}

Test(deploy_explain, a_pod_that_does_not_start_says_why)
{
	struct cluster_state snapshot;

	rolled_out(&snapshot);
	sample_stop(&snapshot, 2, "ContainerCreating");
	expect_explained(&snapshot, 200,
	                 "{\"items\":[" EVENT("uid-2", "FailedMount", "22:13:00", "secret not found") "," EVENT(
	                     "uid-2", "FailedScheduling", "22:13:10", "no nodes") "]}",
	                 false, "2/3 servers are ready; consul-2: starting: FailedMount: secret not found");
}

Test(deploy_explain, old_events_and_what_the_status_tells_say_nothing)
{
	struct cluster_state snapshot;

	rolled_out(&snapshot);
	sample_stop(&snapshot, 2, "ContainerCreating");
	expect_explained(&snapshot, 200,
	                 "{\"items\":[" EVENT("uid-2", "FailedMount", "20:00:00", "old") "," EVENT(
	                     "uid-2", "Unhealthy", "22:13:00", "not ready") "," EVENT("uid-2", "Failed", "22:13:00",
	                                                                              "Failed to pull image") ",7,{}]}",
	                 false, "2/3 servers are ready; consul-2: starting");
}

Test(deploy_explain, a_pod_that_is_not_scheduled_says_more_than_its_status)
{
	struct cluster_state snapshot;

	rolled_out(&snapshot);
	sample_stop(&snapshot, 2, NULL);
	snapshot.servers[2].pod.unscheduled_message = xstrdup("no node fits");
	expect_explained(&snapshot, 200,
	                 "{\"items\":[" EVENT("uid-2", "FailedScheduling", "22:13:10", "no node fits") "," EVENT(
	                     "uid-2", "FailedBinding", "22:13:00", "no volume") "]}",
	                 false,
	                 "2/3 servers are ready; consul-2: not scheduled: no node fits: FailedBinding: no volume");
}

/* From kubelet 1.37 with crun, and with runc. */
Test(deploy_explain, a_probe_without_its_program_never_succeeds)
{
	static const struct {
		const char *event, *cause;
	} rows[] = {
		{ EVENT(
		      "uid-2", "Unhealthy", "22:13:00",
		      "Readiness probe errored and resulted in unknown state: rpc error: code = Unknown desc = failed "
		      "to "
		      "exec in container: failed to start exec: OCI runtime exec failed: executable file `/bin/sh` not "
		      "found in $PATH: No such file or directory"),
		  "executable file `/bin/sh` not found in $PATH: No such file or directory" },
		{ EVENT("uid-2", "Unhealthy", "22:13:00",
		        "Readiness probe errored: OCI runtime exec failed: exec failed: exec: \\\"sh\\\": executable "
		        "file not "
		        "found in $PATH: unknown"),
		  "exec: \"sh\": executable file not found in $PATH: unknown" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct cluster_state snapshot;
		_cleanup_free_ char *events = xasprintf("{\"items\":[%s]}", rows[i].event);
		_cleanup_free_ char *summary = xasprintf(
		    "2/3 servers are ready; consul-2: voting, not ready yet: probe cannot run: %s", rows[i].cause);

		rolled_out(&snapshot);
		snapshot.servers[2].pod.ready = false;
		expect_explained(&snapshot, 200, events, true, summary);
	}
}

Test(deploy_explain, a_probe_that_only_fails_says_nothing)
{
	struct cluster_state snapshot;

	rolled_out(&snapshot);
	snapshot.servers[2].pod.ready = false;
	expect_explained(
	    &snapshot, 200,
	    "{\"items\":[" EVENT(
	        "uid-2", "Unhealthy", "22:13:00",
	        "Readiness probe failed: cat: /a: No such file or directory") "," EVENT("uid-2", "FailedMount",
	                                                                                "22:13:00", "earlier") "]}",
	    false, "2/3 servers are ready; consul-2: voting, not ready yet");
}

static void expect_stopping(const char *events_json, const char *reason)
{
	_cleanup_json_ cJSON *events = cJSON_Parse(events_json);
	struct not_ready not_ready = { .reason = xstrdup("stopping"), .needs_events = true };
	struct cluster_state snapshot;

	rolled_out(&snapshot);
	snapshot.servers[2].pod.deleting = true;
	not_ready_add_event(events, &snapshot, &snapshot.servers[2], &not_ready);
	cr_expect_str_eq(not_ready.reason, reason);
	cr_expect_not(not_ready.broken);
	not_ready_release(&not_ready);
	cluster_state_release(&snapshot);
}

Test(deploy_explain, a_stopping_pod_is_explained_only_by_events_about_its_stop)
{
	expect_stopping("{\"items\":[" EVENT("uid-2", "FailedMount", "22:13:00", "at its start") "]}", "stopping");
	expect_stopping("{\"items\":[" EVENT("uid-2", "FailedPreStopHook", "22:12:00", "exit 1") "]}",
	                "stopping: FailedPreStopHook: exit 1");
}

#define KILL_EVENT(members_)                                                                                           \
	"{\"items\":[{\"involvedObject\":{\"uid\":\"uid-2\"},\"reason\":\"FailedKillPod\",\"message\":\"rpc error\","  \
	"\"lastTimestamp\":\"2023-11-14T22:13:19Z\"," members_ "}]}"

Test(deploy_explain, a_runtime_error_during_a_stop_is_shown_only_if_it_persists)
{
	expect_stopping(KILL_EVENT("\"count\":1"), "stopping");
	expect_stopping(KILL_EVENT("\"count\":3"), "stopping: FailedKillPod: rpc error");
	expect_stopping(KILL_EVENT("\"firstTimestamp\":\"2023-11-14T22:12:00Z\""),
	                "stopping: FailedKillPod: rpc error");
}

Test(deploy_explain, a_first_cache_timeout_during_a_start_is_not_shown)
{
	struct cluster_state snapshot;

	rolled_out(&snapshot);
	sample_stop(&snapshot, 2, "ContainerCreating");
	expect_explained(
	    &snapshot, 200,
	    "{\"items\":[" EVENT("uid-2", "FailedMount", "22:13:19", "failed to sync configmap cache") "]}", false,
	    "2/3 servers are ready; consul-2: starting");
}

Test(deploy_explain, an_image_gets_its_cause)
{
	struct cluster_state snapshot;

	rolled_out(&snapshot);
	sample_stop(&snapshot, 2, "ImagePullBackOff");
	expect_explained(
	    &snapshot, 200,
	    "{\"items\":[" EVENT("uid-2", "Failed", "22:13:00",
	                         "Failed to pull image \\\"x\\\": rpc error: code = NotFound desc = failed: x: not "
	                         "found") "," EVENT("uid-2", "Failed", "22:13:10", "Error: ImagePullBackOff") "]}",
	    true, "2/3 servers are ready; consul-2: cannot pull image: hashicorp/consul:1.21: x: not found");
}

Test(deploy_explain, events_that_may_not_be_read_are_no_failure)
{
	struct cluster_state snapshot;

	rolled_out(&snapshot);
	sample_lose_pod(&snapshot, 2);
	expect_explained(&snapshot, 403, STATUS_FAILURE(403, "Forbidden", "no"), false,
	                 "2/3 servers are ready; consul-2: pod not created yet");
}
