/* A volume is more than raft's data: what the planner knows before a server stops or starts. */
#include <criterion/criterion.h>

#include "plan_check.h"
#include "util/mem.h"

static struct cluster_state state;
static struct strv uids;
static const struct goal replace = { .kind = GOAL_ROLLOUT, .old_claims = &uids };

static void set_up(void)
{
	sample_init(&state, 3);
	sample_add_claim(&state, "data-consul-0", 100);
	sample_add_claim(&state, "data-consul-1", 100);
	replace_string(&sample_add_claim(&state, "data-consul-2", 100)->uid, xstrdup("old"));
	strv_add(&uids, "old");
}

static void tear_down(void)
{
	strv_release(&uids);
	cluster_state_release(&state);
}

TestSuite(volume_contents, .init = set_up, .fini = tear_down);

Test(volume_contents, no_server_stops_for_a_claim_that_is_held)
{
	struct goal unchecked = replace;

	unchecked.unchecked = true;
	plan_check(&state, &replace, "step *");
	state.claims[2].finalizer = xstrdup("example.com/backup");
	plan_check(&state, &replace, "refuse consul-2: *the finalizer example.com/backup*");
	plan_check(&state, &unchecked, "step *");
	state.claims[2].mounted_by = xstrdup("backup-1");
	plan_check(&state, &unchecked,
	           "refuse -: pod backup-1 still mounts PVC data-consul-2*kubectl delete pod backup-1*");
}

Test(volume_contents, a_claim_with_an_old_gossip_key_is_refused_before_the_first_step)
{
	sample_add_claim(&state, "data-consul-4", 100)->has_old_key = true;
	plan_check(&state, SCALE(5, .force = true), "refuse -: consul-4 would be unable to join*--delete-claims*");
	plan_check(&state, SCALE(4, .force = true), "step replicas 4*");
	plan_check(&state, SCALE(5, .delete_claims = true), "step replicas 4*");
}

Test(volume_contents, a_wrong_key_in_the_secret_stops_only_servers_without_data)
{
	start_blockers_add(&state.blockers, BLOCKER_EMPTY, BLOCKED_BY_GOSSIP_KEY, "another key")->hint =
	    xstrdup("rotate");
	plan_check(&state, SCALE(5), "refuse -: not all 5 servers would start: another key*");
	plan_check(&state, &replace, "refuse -: consul-2 would not start again: another key*");
	sample_new_template(&state);
	plan_check(&state, ROLLOUT, "step *");
}

static bool notes_token(const struct goal *goal)
{
	_cleanup_strv_ struct strv notes = STRV_INIT;
	_cleanup_promises_ struct promises risks = { 0 };
	_cleanup_free_ char *text = NULL;

	plan_notes(&state, goal, &notes, &risks);
	text = strv_join(&notes, "\n", "\n");
	return strstr(text, "agent token");
}

Test(volume_contents, the_plan_says_that_an_empty_volume_has_no_agent_token)
{
	replace_string(&state.set.managed_by, xstrdup("Helm"));
	state.servers[0].view.self.acls_enabled = 1;
	cr_expect(notes_token(&replace));
	cr_expect(notes_token(SCALE(5)));
	cr_expect_not(notes_token(SCALE(1)));
	replace_string(&state.set.managed_by, xstrdup("kubectl-consul"));
	cr_expect_not(notes_token(&replace));
}
