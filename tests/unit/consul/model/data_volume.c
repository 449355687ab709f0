/* Where a server's data is, and what that outlives. */
#include "consul/model/settings/data_volume.h"

#include <criterion/criterion.h>

#include "unit/consul/sample.h"
#include "util/mem.h"

TestSuite(data_volume, .timeout = 300);

static void expect_home(struct cluster_state *snapshot, enum data_volume_kind kind, bool outlives_container,
                        bool outlives_pod)
{
	struct data_volume home = data_volume_of(snapshot, &snapshot->servers[0]);

	cr_expect_eq(home.kind, kind);
	cr_expect_eq(data_volume_outlives_container(&home), outlives_container);
	cr_expect_eq(data_volume_outlives_pod(&home), outlives_pod);
	cluster_state_release(snapshot);
}

Test(data_volume, claim_outlives_the_pod)
{
	struct cluster_state snapshot;
	struct data_volume home;

	sample_init(&snapshot, 1);
	home = data_volume_of(&snapshot, &snapshot.servers[0]);
	cr_expect_str_eq(home.volume, "data");
	cr_expect_str_eq(home.claim, "data-consul-0");
	cr_expect_not(home.claim_deleting);
	expect_home(&snapshot, DATA_VOLUME_VOLUME, true, true);
}

Test(data_volume, claim_that_is_being_deleted_goes_with_the_pod)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 1);
	sample_add_claim(&snapshot, "data-consul-0", 60)->deleting = true;
	expect_home(&snapshot, DATA_VOLUME_VOLUME, true, false);
}

Test(data_volume, empty_dir_outlives_a_container_only)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 1);
	sample_keep_data(&snapshot, 0, DATA_VOLUME_POD);
	expect_home(&snapshot, DATA_VOLUME_POD, true, false);
}

Test(data_volume, directory_on_no_volume_outlives_nothing)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 1);
	sample_keep_data(&snapshot, 0, DATA_VOLUME_CONTAINER);
	expect_home(&snapshot, DATA_VOLUME_CONTAINER, false, false);
}

Test(data_volume, agent_with_dev_keeps_its_data_in_memory)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 1);
	snapshot.servers[0].agent.in_memory = true;
	expect_home(&snapshot, DATA_VOLUME_CONTAINER, false, false);
}

Test(data_volume, warns_of_claims_that_are_being_deleted)
{
	struct cluster_state snapshot;
	_cleanup_free_ char *none = NULL, *two = NULL;

	sample_init(&snapshot, 3);
	none = data_volume_warning(&snapshot);
	cr_expect_null(none);
	sample_add_claim(&snapshot, "data-consul-0", 60)->deleting = true;
	sample_add_claim(&snapshot, "data-consul-2", 60)->deleting = true;
	two = data_volume_warning(&snapshot);
	cr_expect_str_eq(
	    two, "PVCs data-consul-0 and data-consul-2 are being deleted: the data on each will be erased when the "
	         "pod is deleted");
	cluster_state_release(&snapshot);
}

Test(data_volume, is_unknown_where_another_volume_may_have_the_data)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 1);
	sample_keep_data(&snapshot, 0, DATA_VOLUME_UNKNOWN);
	expect_home(&snapshot, DATA_VOLUME_UNKNOWN, false, false);
}

Test(data_volume, mount_of_the_raft_directory_alone_counts)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 1);
	replace_string(&snapshot.servers[0].pod.containers[0].mounts[0].path, xstrdup("/consul/data/raft"));
	expect_home(&snapshot, DATA_VOLUME_VOLUME, true, true);
}

Test(data_volume, follows_the_directory_that_the_server_tells)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 1);
	replace_string(&snapshot.servers[0].view.self.data_dir, xstrdup("/srv/consul"));
	expect_home(&snapshot, DATA_VOLUME_CONTAINER, false, false);
}

Test(data_volume, is_unknown_without_a_pod)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 1);
	sample_lose_pod(&snapshot, 0);
	expect_home(&snapshot, DATA_VOLUME_UNKNOWN, false, false);
}
