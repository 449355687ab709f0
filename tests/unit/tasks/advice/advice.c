/* tasks/advice/advice.h: no command is recommended that its planner refuses. */
#include <string.h>

#include <criterion/criterion.h>

#include "tasks/advice/advice.h"
#include "tasks/backup/restore/clients.h"
#include "consul/model/labels.h"
#include "unit/tasks/recover/recovery_scene.h"
#include "util/mem.h"

static struct cluster_state *const state = &outage.snapshot;
static struct assessment assessment;

static void tear_down(void)
{
	assessment_release(&assessment);
	outage_end();
}

TestSuite(advice, .fini = tear_down);

static const struct finding *advise(const char *name)
{
	assessment_release(&assessment);
	advice_assess(state, &assessment);
	return sample_finding(&assessment, name);
}

static void expect_obstacle(const struct finding *finding, const char *text)
{
	cr_assert_not_null(finding->obstacle, "%s", finding->command);
	cr_expect(strstr(finding->obstacle, text), "%s", finding->obstacle);
	cr_expect_eq(finding->advice.kind, ADVICE_TEXT, "%s", finding->command);
}

static void damage(size_t server)
{
	sample_stop(state, server, "CrashLoopBackOff");
	state->servers[server].startup_error = STARTUP_CORRUPT;
	state->servers[server].exit_message = xstrdup("invalid database");
}

Test(advice, says_what_must_come_before_a_refused_command_without_referring_to_health)
{
	sample_init(state, 2);
	cr_expect_eq(advise("few-replicas")->advice.kind, ADVICE_SCALE);
	cr_expect_null(advise("few-replicas")->obstacle);
	sample_no_leader(state);
	expect_obstacle(advise("few-replicas"), "`kubectl consul scale 3 -n ns` cannot run now: there is no leader");
	cr_expect(str_ends_with(advise("few-replicas")->obstacle, "\nthe servers must agree on a leader first"));
	cr_expect_str_eq(advise("few-replicas")->command, "kubectl consul explain few-replicas");
}

Test(advice, a_server_that_cannot_be_replaced_gets_the_manual_repair)
{
	sample_init(state, 3);
	sample_add_claim(state, "data-consul-2", 5000);
	damage(2);
	cr_expect_str_eq(advise("data-damaged")->command, "kubectl consul replace consul-2 -n ns");
	sample_set_expect(state, 1, false);
	cr_expect_eq(advise("data-damaged")->advice.kind, ADVICE_INSPECT);
	cr_expect_str_eq(advise("data-damaged")->command, "kubectl consul recover -n ns");
}

Test(advice, damaged_servers_without_pvcs_are_restarted_together)
{
	sample_init(state, 5);
	for (size_t i = 0; i < 5; i++)
		sample_keep_data(state, i, DATA_VOLUME_POD);
	damage(2);
	damage(4);
	cr_expect_str_eq(advise("data-damaged")->command, "kubectl consul restart consul-2 consul-4 -n ns");
}

Test(advice, a_deleted_pvc_is_replaced_or_else_saved)
{
	sample_init(state, 3);
	sample_add_claim(state, "data-consul-1", 5000)->deleting = true;
	cr_expect_str_eq(advise("claim-being-deleted")->command, "kubectl consul replace consul-1 -n ns");
	sample_silence(state, 2, ERR_TIMEOUT, "timed out");
	expect_obstacle(advise("claim-being-deleted"), "consul-2 is a voter but does not respond");
	cr_expect(strstr(advise("claim-being-deleted")->command, "snapshot save"));
}

Test(advice, a_recovery_that_needs_force_is_left_to_the_user)
{
	recovery_scene_begin(&outage, 5);
	for (size_t i = 2; i < 5; i++)
		recovery_scene_empty(&outage, i);
	cr_expect_eq(advise("quorum-lost")->advice.kind, ADVICE_RECOVER);
	recovery_scene_lose(&outage, 1, 86400);
	expect_obstacle(advise("quorum-lost"), "consul-1 may return with its data");
	expect_obstacle(advise("quorum-lost"), "does not have: kubectl consul recover --force -n ns");
}

Test(advice, a_paused_rotation_of_the_ca_comes_before_new_certificates)
{
	const struct advice advice = { .kind = ADVICE_ROTATE_CERTS };
	_cleanup_err_ struct err err = ERR_INIT;

	sample_init(state, 3);
	cr_expect_eq(request_check(state, &advice, &err), 0);
	state->unfinished.of[UNFINISHED_CA] =
	    (struct unfinished_change){ .kind = UNFINISHED_CA, .phase = UNFINISHED_PAUSED };
	cr_assert_eq(request_check(state, &advice, &err), -1);
	cr_expect(strstr(err.hint, "kubectl consul rotate ca -n ns"), "%s", err.hint);
}

static void run_without_acls(void)
{
	sample_init(state, 3);
	replace_string(&state->set.managed_by, xstrdup(MANIFEST_MANAGED_BY));
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		server->view.self.acls_enabled = 0;
}

Test(advice, new_settings_wait_until_the_servers_can_be_restarted)
{
	run_without_acls();
	cr_expect_str_eq(advise("access-open")->command, "kubectl consul deploy --acls -n ns");
	sample_no_leader(state);
	expect_obstacle(advise("access-open"),
	                "`kubectl consul deploy --acls -n ns` cannot run now: there is no leader");
	/* Kubernetes replaces servers that have never had a leader. */
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		server->view.self.commit_index = server->view.self.last_log_index = 0;
	cr_expect_null(advise("access-open")->obstacle);
}

Test(advice, new_settings_wait_for_a_missing_secret_although_the_first_pod_is_already_down)
{
	struct start_blocker *blocker;

	run_without_acls();
	sample_stop(state, 2, "ContainerCreating");
	cr_expect_null(advise("access-open")->obstacle, "%s", advise("access-open")->obstacle);
	blocker = start_blockers_add(&state->blockers, BLOCKER_POD, BLOCKED_BY_MISSING_OBJECT, "it does not exist");
	blocker->object = xstrdup("secret/consul-gossip");
	blocker->hint = xstrdup("recreate it first");
	expect_obstacle(advise("access-open"), "consul-0 would not start again: it does not exist");
}

Test(advice, new_settings_do_not_wait_for_an_object_that_deploy_recreates)
{
	struct start_blocker *blocker;

	run_without_acls();
	blocker = start_blockers_add(&state->blockers, BLOCKER_POD, BLOCKED_BY_MISSING_OBJECT, "it does not exist");
	blocker->object = xstrdup("configmap/consul-server");
	blocker->hint = xstrdup("recreate it first");
	cr_expect_null(advise("access-open")->obstacle, "%s", advise("access-open")->obstacle);
}

Test(advice, new_settings_wait_for_a_usable_certificate)
{
	run_without_acls();
	err_set(&state->diagnostics.certs.unusable, ERR_REFUSED, "the certificate has another name");
	expect_obstacle(advise("access-open"), "would not start again: the certificate has another name");
}

Test(advice, new_settings_wait_for_a_paused_change_of_tls)
{
	run_without_acls();
	state->unfinished.of[UNFINISHED_DEPLOY] = (struct unfinished_change){ .kind = UNFINISHED_DEPLOY,
		                                                              .phase = UNFINISHED_PAUSED,
		                                                              .goal.enables_tls = true,
		                                                              .wants_pause = TRISTATE_YES };
	expect_obstacle(advise("access-open"), "finish the paused change: kubectl consul deploy --tls -n ns");
}

/* Returns the steps after a restore that has left the first server with the previous mesh CA. */
static char *steps_after_restore(void)
{
	struct restore_clients clients = { .state = state, .earlier_state = state };
	_cleanup_strv_ struct strv lines = STRV_INIT;

	strv_add(&clients.mesh.stale_servers, "consul-0");
	restore_clients_conclude(&clients, &lines);
	strv_release(&clients.mesh.stale_servers);
	return strv_join(&lines, "\n", "\n");
}

Test(advice, a_restore_recommends_no_restart_that_would_be_refused)
{
	_cleanup_free_ char *on_pvc = NULL, *in_pod = NULL, *in_deployment = NULL;

	sample_init(state, 1);
	on_pvc = steps_after_restore();
	cr_expect(strstr(on_pvc, "kubectl consul restart -n ns"), "%s", on_pvc);
	sample_keep_data(state, 0, DATA_VOLUME_POD);
	in_pod = steps_after_restore();
	cr_expect(strstr(in_pod, "would lose its data") && !strstr(in_pod, "consul restart"), "%s", in_pod);
	state->set.workload = KUBE_DEPLOYMENT;
	in_deployment = steps_after_restore();
	cr_expect(strstr(in_deployment, "run in a Deployment") && !strstr(in_deployment, "consul restart"), "%s",
	          in_deployment);
}

Test(advice, an_interrupted_rotation_waits_for_a_failed_member)
{
	sample_init(state, 3);
	replace_string(&state->set.managed_by, xstrdup(MANIFEST_MANAGED_BY));
	state->unfinished.of[UNFINISHED_GOSSIP_KEY] =
	    (struct unfinished_change){ .kind = UNFINISHED_GOSSIP_KEY, .phase = UNFINISHED_STARTED };
	cr_expect_str_eq(advise("rotation-unfinished")->command, "kubectl consul rotate gossip-key -n ns");
	sample_see(state, -1, "consul-2", MEMBER_FAILED);
	expect_obstacle(advise("rotation-unfinished"), "consul-2 is failed in the member list");
}

Test(advice, a_rollback_to_an_earlier_minor_version_is_not_recommended)
{
	const struct advice advice = { .kind = ADVICE_ROLLBACK };
	_cleanup_err_ struct err err = ERR_INIT;

	sample_init(state, 1);
	sample_stop(state, 0, "CrashLoopBackOff");
	state->diagnostics.investigation.template_change.from_image = xstrdup("hashicorp/consul:1.14.11");
	cr_expect_eq(request_check(state, &advice, &err), 0);
	state->lineage.at = SAMPLE_NOW;
	state->lineage.version = xstrdup("1.16.4");
	cr_assert_eq(request_check(state, &advice, &err), -1);
	cr_expect_str_eq(err.message, "Consul 1.16.4 cannot be downgraded to 1.14.11");
}
