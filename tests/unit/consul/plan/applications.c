/* What a plan says that applications lose, and the step that gives registrations back. */
#include <criterion/criterion.h>

#include "consul/plan/applications.h"
#include "plan_check.h"

static struct cluster_state state;
static struct strv claims;
static const struct goal restart = { .kind = GOAL_ROLLOUT, .created_before = SAMPLE_NOW + 1 };
static const struct goal replace = { .kind = GOAL_ROLLOUT, .old_claims = &claims };
static const struct goal shrink = { .kind = GOAL_SCALE, .replicas = 3 };

static void begin(void)
{
	sample_init(&state, 5);
	strv_add(&claims, sample_add_claim(&state, "data-consul-4", 3600)->uid);
	strv_add(&state.servers[0].registrations.services, "stays");
	strv_add(&state.servers[4].registrations.services, "web");
	strv_add(&state.servers[4].registrations.checks, "disk");
	strv_add(&state.servers[4].registrations.sessions, "cron");
	strv_add(&state.servers[4].registrations.sessions, "cron");
}

static void end(void)
{
	cluster_state_release(&state);
	strv_release(&claims);
}

TestSuite(applications, .init = begin, .fini = end);

static bool says(const struct goal *goal, const char *part)
{
	_cleanup_strv_ struct strv notes = STRV_INIT;
	_cleanup_free_ char *text = NULL;

	applications_goal_notes(&state, goal, &notes, &notes);
	text = strv_join(&notes, "\n", "\n");
	return strstr(text, part) != NULL;
}

static bool promises(const struct goal *goal, const char *service)
{
	_cleanup_strv_ struct strv services = STRV_INIT;

	applications_list(&state, goal, &services);
	return strv_contains(&services, service);
}

Test(applications, each_goal_names_the_servers_that_it_stops)
{
	cr_expect(says(&restart, "consul-0 has the service stays: missing from lookups until the server is back"));
	cr_expect(promises(&restart, "web on consul-4"));
	cr_expect(says(&shrink, "consul-4 has the service web, and the check disk; these registrations will be lost"));
	cr_expect(says(&shrink, "consul-4 has 2 sessions (\"cron\"): lost"));
	cr_expect(says(&shrink, "client agent"));
	cr_expect_not(says(&shrink, "stays") || promises(&shrink, "web on consul-4"));
	cr_expect_not(says(&(struct goal){ .kind = GOAL_SCALE, .replicas = 7 }, "consul"));
	sample_set_leave_on_terminate(&state, 0);
	cr_expect(says(&restart, "(\"cron\"): may be lost"));
}

Test(applications, a_restart_warns_of_duplicate_instances)
{
	cr_expect(says(&restart, "lists the instance twice"));
	cr_expect_not(says(&shrink, "twice"));
}

Test(applications, a_copy_is_announced_only_if_the_files_were_read)
{
	struct registrations *own = &state.servers[4].registrations;

	cr_expect_not(says(&replace, "copies"));
	own->can_copy = true;
	cr_expect(says(&replace, "until the plugin copies the registrations to the server's new volume") &&
	          promises(&replace, "web on consul-4"));
	own->can_copy = false;
	err_set(&own->copy_err, ERR_FORBIDDEN, "no exec");
	cr_expect(says(&replace, "cannot be copied, so they are lost until registered again (no exec)"));
	cr_expect_not(promises(&replace, "web on consul-4"));
}

Test(applications, what_the_token_cannot_see_is_said)
{
	ARRAY_FOR_EACH (server, state.servers, state.server_count)
		err_set(&server->registrations.err, ERR_FORBIDDEN, "hidden");
	cr_expect(says(&shrink, "could not check which services and sessions depend on consul-3 and consul-4: hidden"));
}

Test(applications, data_that_ends_with_the_pod_is_copied_for_a_restart)
{
	const struct step step = { .kind = STEP_RESTART, .subject = state.servers[4].name };

	cr_expect_null(applications_erased_by(&state, &restart, &step));
	cr_expect_eq(applications_erased_by(&state, &replace, &step), &state.servers[4]);
	sample_keep_data(&state, 4, DATA_VOLUME_POD);
	cr_expect_eq(applications_erased_by(&state, &restart, &step), &state.servers[4]);
}

Test(applications, a_copy_is_registered_before_the_next_server_stops)
{
	state.servers[1].registrations.copy_waits = true;
	plan_expect(&state, &restart, "step register consul-1*");
}

Test(applications, a_copy_waits_for_a_leader)
{
	state.servers[1].registrations.copy_waits = true;
	sample_no_leader(&state);
	plan_expect(&state, &restart, "refuse *no leader*");
}

Test(applications, a_rollout_cuts_off_only_a_peer_that_cannot_learn_the_new_addresses)
{
	static const char json[] = "[{\"ID\":\"p1\",\"Name\":\"west\",\"State\":\"ACTIVE\"}]";
	struct peerings *peerings = &state.inventory.datacenters.peerings;
	_cleanup_promises_ struct promises risks = { 0 };
	_cleanup_err_ struct err err = ERR_INIT;

	cr_assert_eq(peerings_decode(json, strlen(json), peerings, &err), 0);
	cr_expect(says(&restart, "peer west pause") && says(&shrink, "peer west pause"));
	cr_expect_not(says(&restart, "cut off") || says(&(struct goal){ .kind = GOAL_SCALE, .replicas = 7 }, "west"));
	peerings->items[0].state = PEERING_FAILING;
	cr_expect(says(&restart, "peer west may be cut off"));
	cr_expect_not(says(&replace, "cut off"));
	applications_goal_risks(&state, &restart, &risks);
	cr_expect(promises_have(&risks, RISK_INTERRUPTS, "p1"));
}
