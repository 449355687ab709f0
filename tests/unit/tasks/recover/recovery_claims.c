/* tasks/recover/recovery.h: which servers may still have data on a claim or in a pod. */
#include <string.h>

#include <criterion/criterion.h>

#include "recovery_scene.h"
#include "util/mem.h"

TestSuite(recovery_claims, .fini = outage_end);

/* `kubectl scale` from 3 to 1: scaling back undoes it, even if no server knows the names any more. */
Test(recovery_claims, scaled_away)
{
	for (int forgotten = 0; forgotten < 2; forgotten++) {
		struct recovery_scene scene;

		recovery_scene_begin(&scene, 3);
		if (forgotten)
			for (size_t i = 1; i < 3; i++)
				sample_forget_member(&scene.snapshot, -1, scene.snapshot.servers[i].name);
		sample_scale(&scene.snapshot, 1, MEMBER_FAILED);
		recovery_scene_expect(&scene, "FORCE consul-0:remains consul-1:may return consul-2:may return");
		cr_expect(strstr(scene.recovery.hint,
		                 "start the servers that are no longer in the StatefulSet: kubectl "
		                 "scale statefulset/consul --replicas=3 -n ns"));
		recovery_scene_end(&scene);
	}
}

/*
 * Scaled from 3 to 1 while consul-0 was not ready: with OrderedReady consul-1 runs until consul-0 is ready, and so
 * until the cluster has a leader again. Its data must not be the only copy then, not even with --force.
 */
Test(recovery_claims, a_server_that_kubernetes_will_stop_is_not_enough)
{
	for (int forced = 0; forced < 2; forced++) {
		struct recovery_scene scene;

		recovery_scene_begin(&scene, 3);
		recovery_scene_empty(&scene, 0);
		recovery_scene_empty(&scene, 2);
		sample_set_replicas(&scene.snapshot, 1);
		scene.options.force = forced;
		free(recovery_scene_judge(&scene));
		recovery_scene_text(&scene, "the recovery needs the data of consul-1, which Kubernetes will stop*");
		cr_expect_not(scene.recovery.forceable);
		cr_expect(strstr(scene.recovery.hint, "kubectl scale statefulset/consul --replicas=2 -n ns"), "%s",
		          scene.recovery.hint);
		recovery_scene_end(&scene);
	}
}

/* Old claims of five replicas: the three voters may all have been elsewhere. */
Test(recovery_claims, old_claims_do_not_count)
{
	recovery_scene_begin(&outage, 3);
	recovery_scene_empty(&outage, 1);
	recovery_scene_empty(&outage, 2);
	recovery_scene_forget(&outage);
	sample_add_claim(&outage.snapshot, "data-consul-3", 8640000);
	sample_add_claim(&outage.snapshot, "data-consul-4", 8640000);
	free(recovery_scene_judge(&outage));
	cr_expect_eq(outage.recovery.kind, RECOVERY_GO, "%s", outage.recovery.text);
	cr_expect(recovery_scene_is_noted(
	    &outage, "consul-4 is no longer in the StatefulSet, but its PVC data-consul-4 still exists"));
}

/* consul-3 may have led after a removal that was never committed. Each sign of a restart is enough. */
Test(recovery_claims, after_a_restart_old_claims_need_force)
{
	for (int i = 0; i < 4; i++) {
		const bool has_voted = i & 1, is_forced = i & 2;
		struct recovery_scene scene;

		recovery_scene_begin(&scene, 3);
		recovery_scene_empty(&scene, 1);
		recovery_scene_empty(&scene, 2);
		recovery_scene_forget(&scene);
		sample_add_claim(&scene.snapshot, "data-consul-3", 8640000);
		sample_add_claim(&scene.snapshot, "data-consul-4", 8640000);
		if (has_voted)
			scene.snapshot.servers[0].view.self.commit_index = 0;
		else
			scene.snapshot.servers[0].view.self.last_contact_ms = -1;
		scene.options.force = is_forced;
		free(recovery_scene_judge(&scene));
		if (is_forced) {
			cr_expect_eq(scene.recovery.kind, RECOVERY_GO, "%s", scene.recovery.text);
			cr_expect(
			    recovery_scene_is_noted(&scene, "--force ignores this: cannot determine whether the"));
		} else {
			recovery_scene_text(&scene,
			                    "cannot determine whether the PVCs of consul-3 and consul-4 (no longer in "
			                    "the StatefulSet) have newer data, because consul-0 has restarted and*");
			cr_expect(scene.recovery.forceable);
			cr_expect(strstr(scene.recovery.hint, "--replicas=5"), "%s", scene.recovery.hint);
		}
		recovery_scene_end(&scene);
	}
}

Test(recovery_claims, a_restart_without_old_claims_needs_no_force)
{
	recovery_scene_begin(&outage, 3);
	recovery_scene_empty(&outage, 1);
	recovery_scene_empty(&outage, 2);
	recovery_scene_forget(&outage);
	outage.snapshot.servers[0].view.self.commit_index = 0;
	outage.snapshot.servers[0].view.self.last_contact_ms = -1;
	free(recovery_scene_judge(&outage));
	cr_expect_eq(outage.recovery.kind, RECOVERY_GO, "%s", outage.recovery.text);
}

/* Scaled from 3 to 2. Unless its removal is committed, consul-2 may still be a voter, and have newer data. */
Test(recovery_claims, a_removal_that_may_not_be_committed)
{
	for (int i = 0; i < 4; i++) {
		const bool is_committed = i & 1, is_forgotten = i & 2;
		struct recovery_scene scene;

		recovery_scene_begin(&scene, 2);
		recovery_scene_empty(&scene, 0);
		if (is_forgotten)
			recovery_scene_forget(&scene);
		sample_add_claim(&scene.snapshot, "data-consul-2", 86400);
		scene.snapshot.servers[1].view.self.commit_index = is_committed ? 1000 : 0;
		free(recovery_scene_judge(&scene));
		if (is_committed) {
			cr_expect_eq(scene.recovery.kind, RECOVERY_GO, "%s", scene.recovery.text);
			cr_expect(
			    recovery_scene_is_noted(&scene, "consul-2 is no longer in the StatefulSet, but its PVC"));
		} else {
			recovery_scene_text(&scene,
			                    "consul-2 may return with its data (is no longer in the StatefulSet*");
			cr_expect(scene.recovery.forceable);
			cr_expect(strstr(scene.recovery.hint, "--replicas=3"), "%s", scene.recovery.hint);
		}
		recovery_scene_end(&scene);
	}
}

/* The leader was cut off while it removed consul-3, which went on with the others. */
Test(recovery_claims, a_recent_removal_that_may_not_be_committed)
{
	recovery_scene_begin(&outage, 3);
	recovery_scene_empty(&outage, 0);
	recovery_scene_empty(&outage, 1);
	sample_add_claim(&outage.snapshot, "data-consul-3", 86400);
	sample_add_member(&outage.snapshot, "consul-3", "10.0.0.77", MEMBER_LEFT, true);
	outage.snapshot.servers[2].view.self.commit_index = 990;
	free(recovery_scene_judge(&outage));
	recovery_scene_text(&outage, "consul-3 may return with its data (is no longer in the StatefulSet*");
}

/* The last server waits for its first start, on a claim of this age. */
static void renew_last(struct recovery_scene *scene, int64_t age_s)
{
	sample_stop(&scene->snapshot, 2, "ContainerCreating");
	scene->remains[2].known = false;
	scene->snapshot.servers[2].pod.created_at = SAMPLE_NOW - age_s;
	for (size_t i = 0; i < scene->snapshot.claim_count; i++)
		if (str_equal(scene->snapshot.claims[i].name, "data-consul-2"))
			scene->snapshot.claims[i].created_at = SAMPLE_NOW - age_s;
}

/* Seed 141625 of the simulation: consul-0 was cut off, and the others went on. */
Test(recovery_claims, a_recent_claim_may_have_been_used)
{
	enum { POD_GONE, POD_REPLACED, NODE_LOST, CASES };

	for (int i = 0; i < CASES; i++) {
		struct recovery_scene scene;

		recovery_scene_begin(&scene, 3);
		recovery_scene_empty(&scene, 1);
		scene.snapshot.servers[0].view.self.last_contact_ms = 3600000;
		renew_last(&scene, 600);
		scene.snapshot.servers[2].pod.node_lost = i == NODE_LOST;
		if (i == POD_REPLACED)
			scene.snapshot.servers[2].pod.created_at = SAMPLE_NOW - 10;
		if (i == POD_GONE)
			recovery_scene_lose(&scene, 2, 600);
		free(recovery_scene_judge(&scene));
		recovery_scene_text(&scene, "consul-2 may return with its data (*PVC data-consul-2 exists)");
		cr_expect(scene.recovery.forceable);
		recovery_scene_end(&scene);
	}
}

/* A claim that was created without a leader has no committed data; an older one may have. */
Test(recovery_claims, the_age_of_a_claim)
{
	static const struct {
		int64_t age_s, contact_ms;
		bool goes;
	} cases[] = {
		{ 10, 60000, true },    { 40, 60000, false }, { 100, 60000, false },
		{ 100, 3600000, true }, { 100, -1, true },    { 90000, -1, false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct recovery_scene scene;

		recovery_scene_begin(&scene, 3);
		recovery_scene_empty(&scene, 1);
		renew_last(&scene, cases[i].age_s);
		scene.snapshot.servers[0].view.self.last_contact_ms = cases[i].contact_ms;
		free(recovery_scene_judge(&scene));
		cr_expect_eq(scene.recovery.kind == RECOVERY_GO, cases[i].goes, "%zu: %s", i,
		             scene.recovery.text ? scene.recovery.text : "");
		recovery_scene_end(&scene);
	}
}

/* This machine's clock is an hour late: that does not make recent claims newer. */
Test(recovery_claims, a_clock_that_is_behind)
{
	recovery_scene_begin(&outage, 3);
	recovery_scene_empty(&outage, 1);
	renew_last(&outage, 40);
	outage.snapshot.taken_at -= 3600;
	free(recovery_scene_judge(&outage));
	cr_expect(outage.recovery.forceable);
}

Test(recovery_claims, claims_that_have_nothing)
{
	static const struct {
		const char *phase, *why;
	} cases[] = { { "Pending", "is Pending: it has no volume yet" },
		      { "Lost", "is Lost: the volume no longer exists" } };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct recovery_scene scene;

		recovery_scene_begin(&scene, 3);
		recovery_scene_empty(&scene, 1);
		recovery_scene_lose(&scene, 2, 86400);
		replace_string(&scene.snapshot.claims[scene.snapshot.claim_count - 1].phase, xstrdup(cases[i].phase));
		recovery_scene_expect(&scene, "GO consul-0:remains consul-1:empty consul-2:gone consul-1:gone");
		cr_expect(strstr(scene.recovery.servers[2].why, cases[i].why), "%s", scene.recovery.servers[2].why);
		recovery_scene_end(&scene);
	}
}

Test(recovery_claims, claims_that_cannot_be_listed)
{
	recovery_scene_begin(&outage, 3);
	recovery_scene_empty(&outage, 1);
	recovery_scene_lose(&outage, 2, 0);
	outage.snapshot.claims_known = false;
	free(recovery_scene_judge(&outage));
	recovery_scene_text(&outage, "consul-2 may return*cannot determine whether it has a PVC*");
}

/* Without claim templates the data is in the pod. */
Test(recovery_claims, pods_that_hold_their_data)
{
	recovery_scene_begin(&outage, 3);
	strv_release(&outage.snapshot.set.claim_templates);
	recovery_scene_empty(&outage, 1);
	recovery_scene_stop(&outage, 2, STARTUP_OTHER);
	free(recovery_scene_judge(&outage));
	recovery_scene_text(&outage, "consul-2 may return*its pod may still contain its data*");
	outage.snapshot.servers[2].pod.created_at = SAMPLE_NOW - 5;
	recovery_scene_expect(&outage, "GO consul-0:remains consul-1:empty consul-2:gone consul-1:gone");
	recovery_scene_lose(&outage, 2, 0);
	recovery_scene_expect(&outage, "FORCE consul-0:remains consul-1:empty consul-2:may return consul-1:gone");
	recovery_scene_text(&outage, "consul-2 may return*cannot determine where its data is*");
}

/* The best server was cut off after it had removed the peer to add its new address: the others continued with it. */
Test(recovery_claims, a_server_may_be_a_peer_of_others_than_the_best)
{
	for (int broken = 0; broken < 2; broken++) {
		struct recovery_scene scene;

		recovery_scene_begin(&scene, 3);
		recovery_scene_peers(&scene, 0, "01");
		recovery_scene_empty(&scene, 1);
		if (broken)
			recovery_scene_stop(&scene, 2, STARTUP_CORRUPT);
		else
			recovery_scene_lose(&scene, 2, 86400);
		free(recovery_scene_judge(&scene));
		cr_expect(scene.recovery.forceable);
		recovery_scene_text(
		    &scene, broken ? "Consul does not start on consul-2, which may have newer data than consul-0*"
		                   : "consul-2 may return with its data (no pod; its PVC*");
		recovery_scene_end(&scene);
	}
}

/* No names are known: a server that was scaled away cannot be told from one that runs without data. */
Test(recovery_claims, nameless_voters_while_claims_cannot_be_listed)
{
	recovery_scene_begin(&outage, 3);
	recovery_scene_empty(&outage, 1);
	recovery_scene_empty(&outage, 2);
	recovery_scene_forget(&outage);
	outage.snapshot.claims_known = false;
	err_hint(sample_gap(&outage.snapshot, GAP_KEY_CLAIMS, ERR_FORBIDDEN, "may not be listed"),
	         "a Role with list on claims");
	free(recovery_scene_judge(&outage));
	cr_expect(outage.recovery.forceable);
	recovery_scene_text(&outage, "a scaled-down server may return with its data (*PVCs cannot be listed*");
	cr_expect(strstr(outage.recovery.hint, "a Role with list on claims\n"), "%s", outage.recovery.hint);
}

/* The CLI reports no id, and the data directory could not be read: that does not make it a stranger. */
Test(recovery_claims, a_server_whose_id_is_not_known)
{
	recovery_scene_begin(&outage, 3);
	replace_string(&outage.snapshot.servers[1].view.self.id, NULL);
	outage.remains[1].known = false;
	recovery_scene_empty(&outage, 2);
	recovery_scene_expect(&outage, "FORCE consul-0:remains consul-2:empty consul-1:may return consul-2:gone");
	recovery_scene_text(&outage,
	                    "consul-1 may return with its data (is running with data, but its node ID is unknown)");
	cr_expect(outage.recovery.is_transient);
	outage.options.force = true;
	free(recovery_scene_judge(&outage));
	cr_expect_eq(outage.recovery.kind, RECOVERY_GO);
	cr_expect(outage.recovery.is_transient, "wait until the cluster is healthy: force, too");
}

/* A server whose node has another name than any pod, and has left: it may only be rebooted. */
Test(recovery_claims, a_server_that_has_left_is_not_gone)
{
	recovery_scene_begin(&outage, 3);
	recovery_scene_empty(&outage, 1);
	sample_call_node(&outage.snapshot, 2, "vm-7");
	recovery_scene_lose(&outage, 2, 0);
	sample_see(&outage.snapshot, -1, "vm-7", MEMBER_LEFT);
	free(recovery_scene_judge(&outage));
	cr_expect(outage.recovery.forceable);
	recovery_scene_text(&outage,
	                    "vm-7 may return with its data (none of the checked pods has its name and it has left, *");
}

/* Raft knows the advertised address, which may differ from the pod's. */
Test(recovery_claims, an_advertised_address)
{
	recovery_scene_begin(&outage, 3);
	recovery_scene_empty(&outage, 1);
	recovery_scene_empty(&outage, 2);
	replace_string(&outage.snapshot.servers[0].pod.ip, xstrdup("10.244.0.1"));
	free(recovery_scene_judge(&outage));
	cr_assert_eq(outage.recovery.kind, RECOVERY_GO, "%s", outage.recovery.text);
	cr_expect(strstr(outage.recovery.peers_json, "\"address\":\"10.0.0.10:8300\""), "%s",
	          outage.recovery.peers_json);
}
