/* The incidents that logs and Kubernetes objects prove, and the incidents that they only seem to prove. */
#include "story.h"

#include "consul/model/journal/journal.h"

#define ROLLOUT             "{'revision': 2, 'metadata': {'creationTimestamp': '@', 'ownerReferences': [{'uid': 'set'}]}}"
#define RELEASE             "{'metadata': {'creationTimestamp': '@', 'labels': {'name': 'consul', 'version': '7'}}}"
#define AGENT(event, n, ip) "[INFO] agent.server.serf.lan: serf: EventMember" event ": node-" #n " 10.1.0." #ip

TestSuite(history, .init = story_begin, .fini = story_end);

static void exits(int server, int at, const char *reason)
{
	struct kube_container *container = story_state.servers[server].pod.containers;

	container->was_terminated = true;
	container->last_finished_at = STORY_MS(at) / 1000;
	container->started_at = container->last_finished_at + 20;
	container->last_exit_code = 137;
	replace_string(&container->last_reason, xstrdup(reason));
}

Test(history, a_period_without_a_log_is_unknown)
{
	LOG(0, { 1000, QUIET });
	story_expect("unknown 0 to 1000\n");
}

Test(history, an_uncertain_start_gives_a_range)
{
	LOG(0, { 0, QUIET }, { 106, SERF("Failed", 1) }, { 112, TIMED_OUT(1) }, { 115, WON(3) },
	    { 150, SERF("Join", 1) });
	story_expect("107 no leader for 8s to 18s, until consul-0 was elected\n"
	             "  106 consul-1 was unreachable for at least 44s\n");
}

Test(history, the_leaders_exit_gives_the_exact_start)
{
	exits(1, 100, "OOMKilled");
	LOG(0, { 0, QUIET }, { 112, TIMED_OUT(1) }, { 115.5, WON(3) });
	story_expect("100 no leader for 15s, until consul-0 was elected\n  100 consul-1 ran out of memory (exit code "
	             "137, OOMKilled)\n");
}

Test(history, a_followers_crash_is_no_outage)
{
	exits(1, 100, "Error");
	LOG(0, { 0, QUIET }, { 102.5, NO_CONTACT }, { 106, SERF("Failed", 1) }, { 122, SERF("Join", 1) });
	story_expect("100 consul-1 crashed (exit code 137, SIGKILL)\n");
}

Test(history, two_stopped_followers_end_the_quorum)
{
	story_replace_pod(1, 100, 170);
	story_replace_pod(2, 100, 171);
	story_object(history_read_node_event, 90,
	             "{'reason': 'NodeNotSchedulable', 'firstTimestamp': '@', 'involvedObject': {'name': 'node-9'}}");
	story_object(history_read_node_event, 90,
	             "{'reason': 'Rebooted', 'firstTimestamp': '@', 'involvedObject': {'name': 'unrelated'}}");
	LOG(0, { 0, QUIET }, { 103, NO_CONTACT }, { 103, NO_QUORUM }, { 130, RETRIES }, { 160, RETRIES },
	    { 182.5, WON(9) });
	story_expect("100 no leader for 82s, until consul-0 was elected\n  90 node node-9 was cordoned\n"
	             "  100 consul-1 and consul-2 were replaced, both on node-9\n");
}

static void cut_off_follower(void)
{
	LOG(2, { 0, QUIET }, { 107, SERF("Failed", 0) }, { 108, TIMED_OUT(0) }, { 110, SERF("Failed", 1) },
	    { 130, RETRIES }, { 150, SERF("Join", 0) }, { 150, SERF("Join", 1) }, { 155, ANNOUNCED(0) });
}

Test(history, a_follower_that_was_cut_off_does_not_lengthen_the_outage_that_its_return_causes)
{
	cut_off_follower();
	LOG(0, { 0, QUIET }, { 106, SERF("Failed", 2) }, { 120, RAFT("ERROR", "failed to heartbeat to: peer=a") },
	    { 149, STEPPED_DOWN }, { 150, SERF("Join", 2) }, { 155, NEVER_LED }, { 155, WON(9) });
	LOG(1, { 0, QUIET }, { 106, SERF("Failed", 2) }, { 150, SERF("Join", 2) }, { 155, ANNOUNCED(0) });
	story_expect(
	    "149 no leader for 6s, until consul-0 was elected\n  106 consul-2 was unreachable for at least 44s\n");
}

Test(history, the_log_of_one_isolated_server_proves_no_outage)
{
	cut_off_follower();
	story_expect("103 consul-2 saw no leader for 52s to 62s (it could not reach the other servers, whose logs are "
	             "missing)\nunknown 88 to 155\n");
}

Test(history, a_late_announcement_does_not_lengthen_the_wait_of_a_leader_that_was_cut_off)
{
	LOG(2, { 0, QUIET }, { 102.5, NO_CONTACT }, { 102.5, NO_QUORUM }, { 106, SERF("Failed", 0) },
	    { 108, SERF("Failed", 1) }, { 111, NEVER_LED }, { 111, CAMPAIGNS(6) }, { 120, FOLLOWS(0) },
	    { 135, ANNOUNCED(0) }, { 136, SERF("Join", 0) }, { 136, SERF("Join", 1) });
	story_expect("100 consul-2 saw no leader for 20s (it could not reach the other servers, whose logs are "
	             "missing)\nunknown 85 to 120\n");
}

/* consul-2 is cut off from 100 to 120. Its return deposes consul-0, whose log is missing. */
Test(history, a_follower_that_was_cut_off_does_not_date_the_outage_without_the_leaders_log)
{
	LOG(2, { 0, QUIET }, { 101, SILENT(0) }, { 106, SERF("Failed", 0) }, { 108, SERF("Failed", 1) },
	    { 113, TIMED_OUT(0) }, { 121, RETRIES }, { 121, SERF("Join", 0) }, { 121, SERF("Join", 1) },
	    { 127, ANNOUNCED(1) });
	LOG(1, { 0, QUIET }, { 102, SILENT(2) }, { 106, SERF("Failed", 2) }, { 121, SERF("Join", 2) },
	    { 127, TIMED_OUT(0) }, { 127, WON(9) });
	story_expect("122 no leader for 5s to 15s, until consul-1 was elected\n"
	             "  102 consul-2 was unreachable for at least 19s\n");
}

/* consul-1 leads from 103, but does not know the new address of consul-0. At 137 it does, and is deposed. */
Test(history, a_new_server_that_the_leader_never_reached_does_not_date_the_outage)
{
	LOG(0, { 80, STARTED(50) }, { 103, ANNOUNCED(1) }, { 107, NEVER_LED }, { 107, CAMPAIGNS(6) }, { 115, RETRIES },
	    { 123, RETRIES }, { 131, RETRIES }, { 139, RETRIES }, { 145, ANNOUNCED(2) });
	story_expect("80 consul-0 restarted\n103 consul-1 was elected, after at most 15s without a leader\n"
	             "107 consul-0 saw no leader for at least 38s\n"
	             "145 consul-2 was elected, after an unknown time without a leader\n"
	             "unknown 0 to 80\nunknown 103 to 145\n");
}

/* consul-2 follows consul-0 in Raft, but gossip still has the former address of consul-0. */
Test(history, a_leader_that_was_already_silent_while_it_led_does_not_date_the_outage)
{
	LOG(2, { 0, QUIET }, { 80, ANNOUNCED(0) }, { 105, SILENT(0) }, { 106, SERF("Failed", 1) }, { 113, SILENT(0) },
	    { 119, SERF("Join", 1) }, { 127, TIMED_OUT(0) }, { 129, ANNOUNCED(0) });
	story_expect("80 consul-0 was elected, after at most 15s without a leader\n"
	             "122 no leader for 7s to 17s, until consul-0 was elected\n"
	             "  106 consul-1 was unreachable for at least 13s\n");
}

Test(history, a_follower_that_was_cut_off_does_not_show_that_the_leader_was_silent)
{
	LOG(2, { 0, QUIET }, { 101, SILENT(0) }, { 106, SERF("Failed", 0) }, { 108, TIMED_OUT(0) },
	    { 108, SERF("Failed", 1) }, { 114, SILENT(0) }, { 121, SERF("Join", 0) }, { 121, SERF("Join", 1) },
	    { 127, ANNOUNCED(1) });
	LOG(1, { 0, QUIET }, { 102, SILENT(2) }, { 106, SERF("Failed", 2) }, { 121, SERF("Join", 2) },
	    { 127, TIMED_OUT(0) }, { 127, WON(9) });
	story_expect("122 no leader for 5s to 15s, until consul-1 was elected\n"
	             "  102 consul-2 was unreachable for at least 19s\n");
}

Test(history, a_frozen_leader_that_resumes_causes_no_second_election)
{
	LOG(0, { 0, QUIET }, { 106, SERF("Failed", 1) }, { 112, TIMED_OUT(1) }, { 113, WON(3) },
	    { 160, SERF("Join", 1) });
	LOG(1, { 0, QUIET }, { 160, NO_QUORUM }, { 160, STEPPED_DOWN }, { 160.5, ANNOUNCED(0) });
	story_expect("107 no leader for 6s to 16s, until consul-0 was elected\n  106 consul-1 was unreachable for at "
	             "least 54s\n");
}

Test(history, an_outage_that_has_not_ended_is_ongoing)
{
	sample_no_leader(&story_state);
	sample_lose_pod(&story_state, 1);
	LOG(0, { 0, QUIET }, { 3552.5, NO_CONTACT }, { 3552.5, NO_QUORUM }, { 3556, SERF("Failed", 1) },
	    { 3590, RETRIES });
	story_expect(
	    "3550 no leader for 51s; still ongoing\n  3550 consul-1 was unreachable for at least 50s; still down\n");
}

Test(history, servers_that_all_restarted_give_only_a_lower_limit)
{
	for (int server = 0; server < 3; server++)
		story_replace_pod(server, 90, 100);
	LOG(0, { 101, STARTED(50) }, { 108, NEVER_LED }, { 121, WON(7) });
	LOG(1, { 101, STARTED(50) }, { 109, NEVER_LED }, { 121, ANNOUNCED(0) });
	story_expect("101 no leader for at least 20s, until consul-0 was elected\n"
	             "  90 consul-0, consul-1 and consul-2 were replaced, all on node-9\nunknown 0 to 101\n");
}

/* The leader crashes. Later, the other servers are replaced, so their logs are lost. */
static void lose_the_successors_log(void)
{
	exits(0, 100, "OOMKilled");
	story_replace_pod(1, 150, 152);
	story_replace_pod(2, 150, 152);
	LOG(1, { 153, STARTED(50) }, { 161, NEVER_LED }, { 161, WON(5) });
}

static const char two_outages[] = "50 consul-0 was elected, after at most 15s without a leader\n"
                                  "100 no leader for at least 5s; no log shows the end\n"
                                  "  100 consul-0 ran out of memory (exit code 137, OOMKilled)\n"
                                  "161 consul-1 was elected, after at most 15s without a leader\n"
                                  "  150 consul-1 and consul-2 were replaced, both on node-9\n"
                                  "unknown 105 to 145\n";

Test(history, an_election_that_a_restarted_server_missed_separates_two_outages)
{
	lose_the_successors_log();
	LOG(0, { 0, QUIET }, { 50, WON(3) }, { 99, QUIET }, { 120, STARTED(50) }, { 161, ANNOUNCED(1) });
	story_expect(two_outages);
}

Test(history, a_restarted_server_that_stops_campaigning_has_a_leader)
{
	lose_the_successors_log();
	LOG(0, { 0, QUIET }, { 50, WON(3) }, { 99, QUIET }, { 120, STARTED(50) }, { 126, NEVER_LED },
	    { 161, ANNOUNCED(1) });
	story_expect(two_outages);
}

/* No log maps the successor's address to a name. */
Test(history, a_former_leader_that_loses_a_leader_has_missed_an_election)
{
	story_replace_pod(1, 118, 120);
	story_replace_pod(2, 118, 120);
	LOG(0, { 0, QUIET }, { 50, WON(3) }, { 99, QUIET }, { 102, STARTED(50) }, { 110, NEVER_LED },
	    { 124, TIMED_OUT(9) }, { 131, WON(6) });
	LOG(1, { 121, STARTED(60) });
	LOG(2, { 121, STARTED(60) });
	story_expect("50 up to 1 election that no log shows (Raft term 3 to 6)\n"
	             "50 consul-0 was elected, after at most 15s without a leader\n"
	             "102 no leader for an unknown time; no log shows the end\n  102 consul-0 restarted\n"
	             "119 no leader for 12s to 22s, until consul-0 was elected\n"
	             "  118 consul-1 and consul-2 were replaced, both on node-9\n"
	             "unknown 50 to 109\nunknown 131 to 142\n");
}

Test(history, a_restarted_server_that_keeps_campaigning_shows_one_outage)
{
	lose_the_successors_log();
	LOG(0, { 0, QUIET }, { 50, WON(3) }, { 99, QUIET }, { 120, STARTED(50) }, { 126, NEVER_LED }, { 135, RETRIES },
	    { 144, RETRIES }, { 153, RETRIES }, { 161, ANNOUNCED(1) });
	story_expect("50 consul-0 was elected, after at most 15s without a leader\n"
	             "100 no leader for 61s, until consul-1 was elected\n  100 consul-0 ran out of memory (exit code "
	             "137, OOMKilled)\n"
	             "  150 consul-1 and consul-2 were replaced, both on node-9\n");
}

Test(history, a_wrong_clock_changes_no_duration)
{
	LOG(0, { 0, QUIET }, { 50, AGENT("Join", 1, 1) }, { 80, AGENT("Join", 2, 2) }, { 115, WON(3) },
	    { 115, ANNOUNCED(0) });
	LOG(1, { 0, QUIET }, { 50, AGENT("Join", 1, 1) }, { 80, AGENT("Join", 2, 2) }, { 105, STEPPED_DOWN },
	    { 115, ANNOUNCED(0) });
	LOG(2, { 0, QUIET }, { 20, AGENT("Join", 1, 1) }, { 50, AGENT("Join", 2, 2) }, { 82, TIMED_OUT(1) },
	    { 85, ANNOUNCED(0) });
	story_expect("105 no leader for 10s, until consul-0 was elected\n");
	cr_assert(
	    strv_contains(&story.notes, "the clock of consul-2 is 30s behind the others; its times were corrected"));
}

Test(history, the_term_counts_elections_that_no_log_shows)
{
	history_add_sighting(&story, STORY_MS(500), 4, NULL);
	story_state.servers[0].view.self.term = 7;
	LOG(0, { 1000, QUIET });
	story_expect("500 up to 3 elections that no log shows (Raft term 4 to 7)\nunknown 0 to 1000\n");
}

Test(history, an_unchanged_term_closes_a_gap)
{
	history_add_sighting(&story, STORY_MS(500), 4, NULL);
	story_state.servers[0].view.self.term = 4;
	LOG(0, { 1000, QUIET });
	story_expect("unknown 0 to 500\n");
}

Test(history, a_harmless_rollout_is_one_entry_and_does_not_hide_a_later_deletion)
{
	story_object(history_read_revision, 100, ROLLOUT);
	story_replace_pod(2, 100, 110);
	story_replace_pod(1, 1000, 1010);
	LOG(0, { 0, QUIET }, { 101, CAMPAIGNS(3) }, { 101.1, WON(3) }, { 102, SERF("Leave", 2) },
	    { 111, SERF("Join", 2) });
	story_expect("100 rollout of statefulset/consul, revision 2\n1000 consul-1 was replaced\n");
}

static void replace_agents(void)
{
	story_object(history_read_release, 298, RELEASE);
	LOG(2, { 0, QUIET }, { 300, AGENT("Leave", 1, 1) }, { 305, AGENT("Join", 1, 3) }, { 320, AGENT("Leave", 2, 2) },
	    { 325, AGENT("Join", 2, 4) }, { 900, RAFT("INFO", "restored user snapshot: index=9") });
}

#define AGENTS_REPLACED                                                                                                \
	"300 2 client agents were replaced over 25s; any locks they held were lost\n  298 Helm release consul, "       \
	"revision "                                                                                                    \
	"7\n900 consul-2 restored a snapshot\n"

Test(history, replaced_agents_are_one_incident_after_their_release)
{
	replace_agents();
	story_expect(AGENTS_REPLACED);
}

Test(history, other_datacenters_and_quoted_lines_are_no_incidents)
{
	LOG(0, { 0, QUIET }, { 10, "[INFO] agent.server.serf.wan: serf: EventMemberFailed: far.dc2 10.9.0.1" },
	    { 20, "[ERROR] agent.http: Request error: url=/v1/kv/a?dc=dc2 error=\"rpc error making call: No cluster "
	          "leader\"" },
	    { 30, "[WARN] agent: Check is now critical: output=\"" WON(9) "\"" });
	story_expect("");
}

static void begin_again_with_summary(void)
{
	cJSON *summary = history_summary(&story);

	story_end();
	story_begin();
	story.saved = summary;
}

Test(history, the_summary_replaces_lost_logs_and_repeats_nothing_from_remaining_logs)
{
	static const char expected[] = "100 no leader for 15s, until consul-0 was elected\n  100 consul-1 ran out of "
	                               "memory (exit code 137, OOMKilled)\n" AGENTS_REPLACED;

	exits(1, 100, "OOMKilled");
	for (int round = 0; round < 2; round++) {
		LOG(0, { 0, QUIET }, { 112, TIMED_OUT(1) }, { 115.5, WON(3) });
		replace_agents();
		story_expect(expected);
		begin_again_with_summary();
	}
	story_object(history_read_release, 298, RELEASE);
	story_expect(expected);
}

Test(history, shows_each_grant_once_although_the_journal_has_a_summary)
{
	for (int round = 0; round < 2; round++) {
		_cleanup_json_ cJSON *record =
		    cJSON_Parse("{\"metadata\":{\"labels\":{\"app.kubernetes.io/managed-by\":\"kubectl-consul\"}}}");

		json_set(record, "data",
		         json_object("log",
		                     json_stringf("[7, {\"at\":%lld,\"user\":\"alice\",\"client\":\"token.ci\","
		                                  "\"action\":\"granted\",\"options\":\"--read-only\"}]",
		                                  (long long)STORY_MS(100) / 1000),
		                     NULL));
		history_read_access(&story, &story_state, record);
		story_expect("100 alice granted access for ci: --read-only\nunknown 0 to 3600\n");
		begin_again_with_summary();
	}
}

Test(history, a_full_summary_keeps_the_newest_incidents_and_calls_the_rest_unknown)
{
	struct story_line lines[600];
	_cleanup_free_ char *text = NULL;
	const struct incident *first;

	for (size_t i = 0; i < ARRAY_SIZE(lines); i++)
		lines[i] = (struct story_line){ 6 * (double)i, i % 2 == 0 ? SERF("Failed", 1) : SERF("Join", 1) };
	story_log(0, lines, ARRAY_SIZE(lines));
	history_read_state(&story, &story_state);
	history_derive(&story, SECONDS(STORY_END));
	cr_assert_eq(story.incidents.count, 300);
	begin_again_with_summary();
	text = json_text(story.saved);
	cr_assert_leq(strlen(text), JOURNAL_PAST_BYTES_MAX);
	history_derive(&story, SECONDS(STORY_END));
	cr_assert_gt(story.incidents.count, 50);
	first = story.incidents.items;
	cr_assert_eq(first[story.incidents.count - 1].from, STORY_MS(3588));
	cr_assert_not(spans_cover(&story.known, first->from - SECONDS(12), first->from));
}

Test(history, a_wait_is_no_outage_while_another_follower_still_has_the_leader)
{
	LOG(2, { 0, QUIET }, { 100, TIMED_OUT(1) }, { 130, RETRIES }, { 160, RETRIES }, { 190, RETRIES });
	LOG(0, { 0, QUIET }, { 200, TIMED_OUT(1) }, { 201, WON(3) });
	story_expect(
	    "195 no leader for 6s to 16s, until consul-0 was elected\n  100 consul-2 saw no leader for at least 90s\n"
	    "  195 consul-1 was the leader, and lost contact with followers\n");
}

Test(history, a_leader_at_a_new_address_prolongs_the_failures)
{
	const char *const no_route = "[WARN] agent.server: Raft has a leader but other tracking of the node …";

	LOG(0, { 0, QUIET }, { 100, RAFT("ERROR", "peer has newer term, stopping replication") }, { 107, WON(9) });
	LOG(1, { 0, QUIET }, { 103, no_route }, { 108, no_route }, { 130, no_route }, { 900, no_route });
	story_expect("100 no leader for 7s, until consul-0 was elected (a server with a newer Raft term made the "
	             "leader step down)\n"
	             "  108 consul-1 could not forward requests to the leader for at least 22s\n");
}

Test(history, an_exit_that_kubernetes_did_not_see_gives_no_start)
{
	exits(0, 1000, "Unknown");
	LOG(0, { 1021, STARTED(50) }, { 1028, NEVER_LED }, { 1028, WON(7) });
	story_expect("1021 no leader for at least 7s, until consul-0 was elected\n"
	             "  1000 consul-0 was unreachable for at least 20s (its container ended unnoticed, as in a "
	             "reboot)\nunknown 0 to 1021\n");
}

Test(history, many_events_of_agents_do_not_displace_an_outage)
{
	enum { COUNT = 30000 };
	_cleanup_free_ struct story_line *lines = xcalloc(COUNT, sizeof(*lines));

	for (size_t i = 0; i < COUNT; i++)
		lines[i] = (struct story_line){ 200 + (double)i / 10, AGENT("Join", 1, 1) };
	LOG(0, { 0, QUIET }, { 100, STEPPED_DOWN }, { 110, WON(9) });
	story_log(1, lines, COUNT);
	story_expect("100 no leader for 10s, until consul-0 was elected\n");
	cr_assert(
	    strv_contains(&story.notes, "the client agents have too many events, so only their newest are shown"));
}

Test(history, a_restarted_server_receives_old_announcements_and_applies_its_log_before_it_serves)
{
	exits(0, 100, "Error");
	LOG(1, { 0, QUIET }, { 110, TIMED_OUT(0) }, { 128, ANNOUNCED(0) });
	LOG(0, { 121, STARTED(50) }, { 121.1, SERF("Join", 1) }, { 121.1, ANNOUNCED(2) }, { 121.1, ANNOUNCED(0) },
	    { 128, NEVER_LED }, { 128, WON(7) }, { 132.5, "[INFO] agent.leader: started routine: routine=a" });
	story_expect(
	    "100 no leader for 32s, until consul-0 was elected\n  100 consul-0 crashed (exit code 137, SIGKILL)\n");
}

Test(history, of_two_servers_that_accuse_each_other_the_one_that_lost_everybody_was_cut_off)
{
	LOG(2, { 0, QUIET }, { 107, SERF("Failed", 0) }, { 110, SERF("Failed", 1) }, { 150, SERF("Join", 0) },
	    { 150, SERF("Join", 1) });
	LOG(1, { 0, QUIET }, { 106, SERF("Failed", 2) }, { 150, SERF("Join", 2) });
	story_expect("106 consul-2 was unreachable for at least 44s\n");
}

Test(history, a_candidate_that_ignores_the_announced_leader_begins_no_outage)
{
	LOG(2, { 0, QUIET }, { 90, TIMED_OUT(1) }, { 90, CAMPAIGNS(3) }, { 91.2, ANNOUNCED(0) }, { 96, RETRIES },
	    { 96, CAMPAIGNS(4) }, { 106, FOLLOWS(0) });
	LOG(0, { 0, QUIET }, { 91, WON(3) }, { 104, STEPPED_DOWN }, { 106, WON(5) });
	history_read_state(&story, &story_state);
	history_derive(&story, SECONDS(STORY_END));
	cr_assert_eq(story.reigns[1].to - story.reigns[1].from, SECONDS(13));
}

Test(history, a_reachable_leader_leads_until_it_steps_down)
{
	LOG(2, { 0, QUIET }, { 88, "[WARN] agent: error getting server health from server: server=consul-0" },
	    { 99, TIMED_OUT(0) }, { 105, FOLLOWS(0) });
	LOG(0, { 0, QUIET }, { 100, STEPPED_DOWN }, { 105, WON(5) });
	story_expect("100 no leader for 5s, until consul-0 was elected\n");
}

Test(history, a_failed_start_is_a_crash_although_the_server_shuts_down)
{
	exits(1, 100, "Error");
	LOG(0, { 0, QUIET });
	LOG(1, { 100.1, "[INFO] agent.server: shutting down server" },
	    { 100.2, "[ERROR] agent: Error starting agent: error=a" });
	story_state.servers[1].exit_message = xstrdup("no node ID");
	story_expect("100 consul-1 crashed (it failed to start; exit code 137, SIGKILL: no node ID)\n");
}

Test(history, a_failure_just_after_a_return_is_the_same_incident)
{
	LOG(0, { 0, QUIET }, { 100, SERF("Failed", 1) }, { 130, SERF("Join", 1) }, { 130.2, SERF("Failed", 1) },
	    { 131, SERF("Join", 1) });
	story_expect("100 consul-1 was unreachable for at least 31s\n");
}

Test(history, a_server_whose_peers_never_changed_still_has_data)
{
	LOG(0, { 0, QUIET }, { 104, SERF("Failed", 1) });
	LOG(1, { 100, STARTED(1) }, { 100, "[INFO] agent.server.serf.lan: serf: EventMemberJoin: consul-1 10.0.0.99" });
	story_expect("100 consul-1 was replaced\n");
}
