/* scale: claims of servers that join or have left; and the notes before the user confirms. */
#include <criterion/criterion.h>

#include "plan_check.h"
#include "util/mem.h"
#include "util/str.h"

#define DAY ((int64_t)86400)

/* -------------------------------------------------------------------------------------------------------- going up */

Test(plan_claims, leftover_data_is_used_if_it_is_young)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_add_claim(&snapshot, "data-consul-3", 7 * DAY);
	sample_add_claim(&snapshot, "data-consul-4", DAY);
	plan_check_notes(&snapshot, SCALE(5),
	                 "consul-3 will use the data on PVC data-consul-3 (7d old); to start it without that data, add "
	                 "--delete-claims\nconsul-4 will use the data on PVC data-consul-4 (24h old); to start it "
	                 "without that data, add --delete-claims\n"
	                 "a server that reuses old data cannot join if the gossip key was changed manually after that "
	                 "server stopped; the plugin did not check for such a change");
	plan_expect(&snapshot, SCALE(5), "step replicas 4: *");
}

/* It is reported before the first step, although consul-3's claim comes first. */
Test(plan_claims, data_that_is_too_old_is_refused)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_add_claim(&snapshot, "data-consul-0", 400 * DAY);
	sample_add_claim(&snapshot, "data-consul-3", DAY);
	sample_add_claim(&snapshot, "data-consul-4", 7 * DAY + 1);
	plan_check(&snapshot, SCALE(5),
	           "refuse -: PVC data-consul-4 is 7d old, and consul-4 is not in Consul's member list, so that server "
	           "may have been down for more than 168 hours; after such a downtime, Consul can refuse to start with "
	           "the old data (no server starts with data that is too old); add --delete-claims to delete the old "
	           "data before the server starts, or --force to start the server with the old data");
	plan_check(&snapshot, SCALE(4, .force = true), "step replicas 4: *");
	plan_check(&snapshot, SCALE(5, .force = true), "step replicas 4: *");
	plan_check(&snapshot, SCALE(5, .delete_claims = true),
	           "step delete-claim data-consul-3: delete PVC data-consul-3 (24h old); 3/3 -> 3/3");
	snapshot.claims[2].created_at++;
	plan_expect(&snapshot, SCALE(5), "step replicas 4: *");
}

/* A server that gossip still lists has been away for at most 72 hours, however old the claim is. */
Test(plan_claims, data_of_a_server_that_consul_remembers_is_not_too_old)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_add_claim(&snapshot, "data-consul-3", 400 * DAY);
	sample_add_member(&snapshot, "consul-3", "10.0.0.13", MEMBER_LEFT, true);
	plan_expect(&snapshot, SCALE(5), "step replicas 4: *");
}

Test(plan_claims, a_claim_that_a_pod_mounts_is_not_deleted)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_add_claim(&snapshot, "data-consul-3", DAY);
	snapshot.claims[0].mounted_by = xstrdup("rescue");
	plan_check(&snapshot, SCALE(5), "step replicas 4: *");
	plan_expect(&snapshot, SCALE(3, .delete_claims = true),
	            "refuse -: pod rescue still mounts PVC data-consul-3 *");
}

/* Too many pods to list them all. */
Test(plan_claims, a_claim_that_a_pod_may_mount_is_not_deleted)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_add_claim(&snapshot, "data-consul-3", DAY);
	sample_gap(&snapshot, GAP_KEY_ALL_PODS, ERR_TOO_LARGE, "the namespace has too many pods");
	plan_check(&snapshot, SCALE(5), "step replicas 4: *");
	plan_expect(
	    &snapshot, SCALE(3, .delete_claims = true),
	    "refuse -: cannot determine whether a pod mounts PVC data-consul-3: *; if no pod mounts the PVC, delete it "
	    "with kubectl; to see which pods mount it: kubectl describe persistentvolumeclaim data-consul-3 -n *");
}

/* From Kubernetes 1.23 on the StatefulSet can say so: only for servers that it scales away from then on. */
Test(plan_claims, claims_that_kubernetes_will_delete_are_reported)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 5);
	sample_add_claim(&snapshot, "data-consul-3", DAY);
	sample_add_claim(&snapshot, "data-consul-4", DAY);
	sample_add_claim(&snapshot, "data-consul-6", DAY);
	snapshot.set.claims_go = true;
	plan_check_notes(&snapshot, SCALE(3),
	                 "*Kubernetes will delete PVCs data-consul-3 and data-consul-4, including the data, because "
	                 "persistentVolumeClaimRetentionPolicy has whenScaled: Delete\nPVC kept: data-consul-6; "
	                 "delete it with --delete-claims");
	cluster_state_release(&snapshot);
}

Test(plan_claims, a_claim_of_unknown_age_or_on_its_way_out_is_not_too_old)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_add_claim(&snapshot, "data-consul-3", 0);
	plan_check(&snapshot, SCALE(5, .delete_claims = true),
	           "step delete-claim data-consul-3: delete PVC data-consul-3 (? old); *");
	plan_expect(&snapshot, SCALE(5), "step replicas 4: *");
	sample_init(&snapshot, 3);
	sample_add_claim(&snapshot, "data-consul-3", 9 * DAY)->deleting = true;
	plan_check(&snapshot, SCALE(5, .delete_claims = true), "wait -: PVC data-consul-3: being deleted");
	plan_expect(&snapshot, SCALE(5), "wait -: PVC data-consul-3: being deleted");
}

Test(plan_claims, only_the_claims_of_the_joining_server_are_deleted)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	strv_add(&snapshot.set.claim_templates, "audit");
	sample_add_claim(&snapshot, "data-consul-1", DAY);
	sample_add_claim(&snapshot, "data-consul-4", DAY);
	sample_add_claim(&snapshot, "audit-consul-3", DAY);
	sample_add_claim(&snapshot, "other-consul-3", DAY);
	plan_check(&snapshot, SCALE(5, .delete_claims = true), "step delete-claim audit-consul-3: *");
	snapshot.claims[2].deleting = true;
	plan_check(&snapshot, SCALE(5, .delete_claims = true), "wait -: PVC audit-consul-3: being deleted");
	snapshot.claim_count = 2;
	plan_check(&snapshot, SCALE(5, .delete_claims = true), "step replicas 4: *");
	snapshot.claim_count = 4;
	cluster_state_release(&snapshot);
}

Test(plan_claims, claims_that_cannot_be_listed_cannot_be_deleted)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	snapshot.claims_known = false;
	sample_gap(&snapshot, GAP_KEY_CLAIMS, ERR_FORBIDDEN, "you may not");
	plan_check(
	    &snapshot, SCALE(5, .delete_claims = true),
	    "refuse -: cannot list PVCs: you may not (what could not be read is never treated as absent) (may pass)");
	plan_check(&snapshot, SCALE(3, .delete_claims = true), "refuse -: cannot list PVCs: you may not*");
	gaps_release(&snapshot.gaps);
	plan_expect(&snapshot, SCALE(3, .delete_claims = true), "refuse -: cannot list PVCs: unknown reason*");
}

/* ------------------------------------------------------------------------------------------------------ at the end */

Test(plan_claims, claims_of_removed_servers_are_kept_or_deleted)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_add_claim(&snapshot, "data-consul-0", 90 * DAY);
	sample_add_claim(&snapshot, "data-consul-4", 90 * DAY);
	sample_add_claim(&snapshot, "data-consul-3", 3600);
	sample_add_claim(&snapshot, "data-consul-extra-3", 3600);
	plan_check(&snapshot, SCALE(3), "done");
	plan_check_notes(&snapshot, SCALE(3),
	                 "PVCs kept: data-consul-4 and data-consul-3; delete them with --delete-claims");
	plan_check_notes(&snapshot, SCALE(3, .delete_claims = true), "");
	plan_check(&snapshot, SCALE(3, .delete_claims = true),
	           "step delete-claim data-consul-4: delete PVC data-consul-4 (90d old); 3/3 -> 3/3");
	snapshot.claims[1].deleting = true;
	plan_check(&snapshot, SCALE(3, .delete_claims = true), "wait -: PVC data-consul-4: being deleted");
	plan_check_notes(&snapshot, SCALE(3), "PVC kept: data-consul-3; delete it with --delete-claims");
	cluster_state_release(&snapshot);
}

/* ----------------------------------------------------------------------------------------------------------- notes */

Test(plan_claims, notes_on_what_is_not_known)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	snapshot.claims_known = snapshot.autopilot.known = false;
	plan_check_notes(&snapshot, SCALE(5),
	                 "cannot check for data left by earlier servers, because PVCs cannot be listed: unknown "
	                 "reason\nmin_quorum will not be updated unless the autopilot configuration becomes readable "
	                 "by the end of this run; it cannot be read now: unknown reason");
	plan_check_notes(&snapshot, REAP, "");
	sample_gap(&snapshot, GAP_KEY_CLAIMS, ERR_FORBIDDEN, "you may not list them");
	err_set(&snapshot.autopilot.err, ERR_FORBIDDEN, "you may not read them");
	plan_check_notes(&snapshot, SCALE(5),
	                 "cannot check for data left by earlier servers, because PVCs cannot be listed: you may not "
	                 "list them\nmin_quorum will not be updated unless the autopilot configuration becomes "
	                 "readable by the end of this run; it cannot be read now: you may not read them");
	plan_expect(&snapshot, SCALE(3), "done");
}

Test(plan_claims, notes_on_claims_that_are_neither_used_nor_kept)
{
	struct cluster_state snapshot;

	sample_init_from(&snapshot, 2, 3);
	sample_add_claim(&snapshot, "data-consul-5", 3600)->deleting = true;
	sample_add_claim(&snapshot, "data-consul-6", 3600)->deleting = true;
	sample_add_claim(&snapshot, "data-consul-1", 3600);
	sample_add_claim(&snapshot, "data-consul-2", 3600);
	plan_check_notes(&snapshot, SCALE(4, .force = true),
	                 "4 servers tolerate only as many failures as 3 servers\n"
	                 "PVC kept: data-consul-1; delete it with --delete-claims");
	plan_expect(&snapshot, SCALE(3, .delete_claims = true), "wait -: PVC data-consul-5: being deleted");
}

Test(plan_claims, notes_on_a_leader_that_will_stop)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 5);
	sample_lead(&snapshot, 3);
	plan_check_notes(&snapshot, SCALE(3), "");
	sample_set_version(&snapshot, "1.8.7");
	plan_check_notes(&snapshot, SCALE(3),
	                 "consul-3 is the leader and will stop; Consul 1.8.7 cannot transfer leadership (1.15 and "
	                 "newer can): expect some seconds without a leader");
	plan_check_notes(&snapshot, SCALE(5), "");
	sample_lead(&snapshot, 2);
	plan_check_notes(&snapshot, SCALE(3), "");
	cluster_state_release(&snapshot);
	sample_init_from(&snapshot, 1, 5);
	sample_set_version(&snapshot, NULL);
	sample_lead(&snapshot, 2);
	plan_check_notes(&snapshot, SCALE(3), "");
	sample_lead(&snapshot, 3);
	plan_check_notes(&snapshot, SCALE(3), "consul-4 is the leader and will stop; Consul cannot *");
	cluster_state_release(&snapshot);
}

Test(plan_claims, notes_on_the_size)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	plan_check_notes(&snapshot, SCALE(1, .force = true), "a cluster of 1 server tolerates no failure");
	plan_check_notes(&snapshot, SCALE(2, .force = true), "a cluster of 2 servers tolerates no failure");
	plan_check_notes(&snapshot, SCALE(4, .force = true), "4 servers tolerate only as many failures as 3 servers");
	plan_check_notes(&snapshot, SCALE(5), "");
	cluster_state_release(&snapshot);
}
