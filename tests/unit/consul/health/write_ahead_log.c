/*
 * Servers that answer and store nothing. The lines of a full volume are those of raft-wal (tests/e2e/storage/wal.sh);
 * those of the log verifier are written from Consul's source and documentation.
 */
#include <criterion/criterion.h>

#include "consul/model/logs/log_groups.h"
#include "consul/observe/diagnostics/diagnostics.h"
#include "unit/consul/plan/plan_check.h"
#include "util/clock.h"
#include "util/mem.h"

#define SEALED "[ERROR] agent.server.raft: failed to commit logs: error=\"segment is sealed\""
#define ROOM   "used 60000\navailable 900000\nwal\n"
/* As on XFS: the file system is not full. */
#define NO_SEGMENT "used 66000\navailable 36000\nwal\n"

static struct cluster_state state;

static void set_up(void)
{
	sample_init(&state, 3);
}

TestSuite(write_ahead_log, .init = set_up);

/* Once, minutes ago. */
static void say(size_t server, const char *line, const char *usage)
{
	_cleanup_free_ char *time = clock_format_rfc3339(SAMPLE_NOW - 200), *text = xasprintf("%s %s\n", time, line);

	recent_log_read(text, &(struct log_context){ .settled_at = 0 }, &state.servers[server].diagnostics.log);
	diagnostics_take_usage(usage, &state.servers[server].diagnostics);
}

static void expect_next(const char *name, const char *command)
{
	struct assessment assessment;

	assess(&state, &assessment);
	cr_expect(strstr(sample_finding(&assessment, name)->command, command), "%s",
	          sample_finding(&assessment, name)->command);
	assessment_release(&assessment);
}

Test(write_ahead_log, each_form_of_the_line_counts_at_once)
{
	static const char *const lines[] = {
		SEALED,
		"[ERROR] agent.server.raft: failed to append to logs: error=\"unable to store logs within log store, "
		"err: "
		"\\\"non-monotonic append to segment with BaseIndex=185. Entry index 324, expected 325\\\"\"",
		"[ERROR] wal: rotate error: err=\"no space left on device\"",
		"[ERROR] agent.server.raft: failed to append to logs: error=\"unable to store logs within log store, "
		"err: "
		"\\\"segment is sealed\\\"\"",
		"{\"@level\":\"error\",\"@message\":\"failed to commit "
		"logs\",\"@module\":\"agent.server.raft\",\"error\":"
		"\"segment is sealed\"}",
	};

	for (size_t i = 0; i < ARRAY_SIZE(lines); i++) {
		say(1, lines[i], ROOM);
		expect_next("store-sealed", "kubectl consul restart consul-1");
		sample_expect(&state, "DEGRADED store-sealed(consul-1)");
		set_up();
	}
	say(1, "[ERROR] agent: Coordinate update error: error=\"rpc error making call: segment is sealed\"", ROOM);
	sample_expect(&state, "HEALTHY");
}

Test(write_ahead_log, room_comes_before_the_restart)
{
	say(1, SEALED, NO_SEGMENT);
	sample_add_claim(&state, "data-consul-1", 100)->requested = xstrdup("100Mi");
	expect_next("store-sealed", "200Mi");
	sample_new_template(&state);
	plan_check(&state, ROLLOUT,
	           "refuse consul-1: restarting consul-1 will not help yet: its volume has less than*");
	replace_string(&state.claims[state.claim_count - 1].capacity, xstrdup("50Mi"));
	plan_expect(&state, ROLLOUT, "step *consul-1*"); /* the driver may wait for a new pod */

	set_up();
	say(1, SEALED, "");
	expect_next("store-sealed", "logs --errors");
	cluster_state_release(&state);
}

Test(write_ahead_log, less_room_than_a_segment_is_a_warning)
{
	diagnostics_take_usage(NO_SEGMENT, &state.servers[0].diagnostics);
	diagnostics_take_usage("used 66000\navailable 36000\n", &state.servers[1].diagnostics);
	sample_expect(&state, "HEALTHY volume-filling(consul-0)");
}

Test(write_ahead_log, no_other_server_stops_beside_one_that_stores_nothing)
{
	static const char *names[] = { "consul-2" };
	const struct strv pods = { .items = (char **)(void *)names, .count = 1 };
	const struct goal restart = { .kind = GOAL_ROLLOUT, .created_before = SAMPLE_NOW, .servers = &pods };

	say(1, SEALED, ROOM);
	plan_check(&state, SCALE(5),
	           "refuse consul-1: consul-1 is a voter but cannot store any data until it restarts*");
	plan_expect(&state, &restart,
	            "refuse consul-1: consul-1 is a voter but cannot store any data until it restarts*");

	set_up();
	state.servers[1].diagnostics.stores_nothing = true;
	plan_check(&state, &restart, "refuse consul-1: consul-1 is a voter but is missing committed entries*");
	sample_new_template(&state);
	plan_expect(&state, ROLLOUT, "step *consul-1*");
}

Test(write_ahead_log, sealed_servers_restart_without_a_leader_unless_their_data_would_go)
{
	const struct goal goal = { .kind = GOAL_ROLLOUT, .created_before = SAMPLE_NOW, .sealed_only = true };
	_cleanup_(steps_release) struct steps steps = STEPS_INIT;
	_cleanup_(decision_release) struct decision last = DECISION_INIT;

	sample_no_leader(&state);
	for (size_t i = 0; i < 3; i++)
		say(i, SEALED, ROOM);
	plan_forward(&state, &goal, &steps, &last);
	cr_expect_eq(steps.count, 3);
	cr_expect_neq(last.kind, DECISION_REFUSE, "%s", last.text);
	cluster_state_release(&state);

	set_up();
	sample_no_leader(&state);
	for (size_t i = 0; i < 3; i++) {
		say(i, SEALED, ROOM);
		sample_keep_data(&state, i, DATA_VOLUME_POD);
	}
	plan_expect(&state, &goal, "refuse -: there is no leader*");
}

Test(write_ahead_log, only_a_voter_that_lacks_committed_entries_is_watched)
{
	for (size_t i = 0; i < 3; i++)
		state.servers[i].view.self.commit_index = state.servers[i].view.self.last_log_index = 100;
	state.servers[0].view.self.last_log_index = 105;
	cr_expect_not(diagnostics_is_behind(&state, &state.servers[1]));
	state.servers[0].view.self.commit_index = 101;
	cr_expect(diagnostics_is_behind(&state, &state.servers[1]));
	sample_set_voter(&state, -1, "consul-1", false);
	cr_expect_not(diagnostics_is_behind(&state, &state.servers[1]));
	cluster_state_release(&state);
}

Test(write_ahead_log, the_verifier_counts_at_its_first_line)
{
	say(2,
	    "[ERROR] agent.server.raft.logstore.verifier: verification checksum FAILED: storage corruption: "
	    "rangeEnd=3456",
	    ROOM);
	sample_add_claim(&state, "data-consul-2", 100);
	expect_next("log-damaged", "kubectl consul replace consul-2");
	sample_expect(&state, "DEGRADED log-damaged(consul-2)");
}
