/*
 * Servers that are not meant to vote, and what autopilot knows. What only Consul Enterprise has is from documented
 * facts: fixtures/README.md.
 */
#include <criterion/criterion.h>

#include "consul/health/assess.h"
#include "consul/agent/decode.h"
#include "consul/plan/plan.h"
#include "unit/consul/fixture.h"
#include "unit/consul/sample.h"
#include "util/mem.h"
#include "util/str.h"

/* Five servers: the fourth is the standby of its zone, the fifth a read replica. */
static void begin(struct cluster_state *snapshot)
{
	sample_init(snapshot, 5);
	sample_set_voter(snapshot, -1, "consul-3", false);
	sample_set_voter(snapshot, -1, "consul-4", false);
}

/* consul-0 leads, and tells. */
static void take_autopilot(struct cluster_state *snapshot, const char *fixture)
{
	size_t length;
	_cleanup_free_ char *text = fixture_read(fixture, &length);
	_cleanup_err_ struct err err = ERR_INIT;

	cr_assert_eq(decode_autopilot_json(text, length, &snapshot->servers[0].view, &err), 0, "%s", err.message);
}

Test(assess_enterprise, servers_that_are_not_meant_to_vote_have_no_finding)
{
	struct cluster_state snapshot;
	struct assessment assessment;

	begin(&snapshot);
	take_autopilot(&snapshot, "enterprise/autopilot-state.json");
	assess(&snapshot, &assessment);
	cr_expect_str_eq(assessment.summary, "3/3 voters \xc2\xb7 leader consul-0 \xc2\xb7 tolerates 1 failure");
	cr_expect_str_eq(assessment.servers[3].reserve, "the standby of its redundancy zone");
	cr_expect_str_eq(assessment.servers[4].reserve, "a read replica");
	assessment_release(&assessment);
	sample_expect(&snapshot, "HEALTHY");
}

/* Consul before 1.10, or asked by exec: members tell of read replicas, and nobody of zones. */
Test(assess_enterprise, read_replicas_are_known_from_members)
{
	struct cluster_state snapshot;

	begin(&snapshot);
	for (size_t i = 0; i < 5; i++)
		snapshot.servers[i].view.members[4].read_replica = true;
	sample_expect(&snapshot, "DEGRADED not-voter(consul-3)");
}

/* They are replaced and waited for like others, and never expected to vote. */
Test(assess_enterprise, a_rollout_does_not_wait_for_their_votes)
{
	struct cluster_state snapshot;
	struct decision plan = DECISION_INIT;
	struct goal goal = { .kind = GOAL_ROLLOUT };

	begin(&snapshot);
	take_autopilot(&snapshot, "enterprise/autopilot-state.json");
	plan_next(&snapshot, &goal, &plan);
	cr_expect_eq(plan.kind, DECISION_DONE, "%s", plan.text);
	decision_release(&plan);
	cluster_state_release(&snapshot);
}

static void set_unhealthy(struct cluster_state *snapshot, const char *id, int64_t since_s)
{
	struct autopilot_view *autopilot = &snapshot->servers[0].view.autopilot;

	for (size_t i = 0; i < autopilot->server_count; i++)
		if (str_equal(autopilot->servers[i].id, id)) {
			autopilot->servers[i].healthy = false;
			autopilot->servers[i].stable_since = SAMPLE_NOW - since_s;
		}
}

Test(assess_enterprise, an_unhealthy_voter_lowers_the_tolerance)
{
	struct cluster_state snapshot;
	struct assessment assessment;

	sample_init(&snapshot, 3);
	take_autopilot(&snapshot, "1.14.11/autopilot-state.json");
	/* It changes its mind within seconds after each election. */
	set_unhealthy(&snapshot, "id-2", 10);
	assess(&snapshot, &assessment);
	cr_expect_eq(assessment.quorum.tolerance, 1);
	cr_expect_eq(assessment.findings.count, 0);
	assessment_release(&assessment);
	set_unhealthy(&snapshot, "id-2", 60);
	assess(&snapshot, &assessment);
	cr_expect_eq(assessment.quorum.tolerance, 0);
	cr_expect_str_eq(sample_finding(&assessment, "voter-unhealthy")->message,
	                 "autopilot currently reports consul-2 as unhealthy; while this server is unhealthy, the "
	                 "cluster cannot tolerate another failure");
	assessment_release(&assessment);
	sample_expect(&snapshot, "HEALTHY voter-unhealthy(consul-2)");
}
