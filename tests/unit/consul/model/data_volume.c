/* Where a server's data is, and what that outlives. */
#include "consul/model/data_volume.h"

#include <criterion/criterion.h>

#include "unit/consul/sample.h"
#include "util/mem.h"

TestSuite(data_home, .timeout = 300);

static void expect_home(struct snapshot *snapshot, enum data_home_kind kind, bool outlives_container, bool outlives_pod)
{
	struct data_home home = data_home_of(snapshot, &snapshot->servers[0]);

	cr_expect_eq(home.kind, kind);
	cr_expect_eq(data_home_outlives_container(&home), outlives_container);
	cr_expect_eq(data_home_outlives_pod(&home), outlives_pod);
	snapshot_release(snapshot);
}

Test(data_home, claim_outlives_the_pod)
{
	struct snapshot snapshot;
	struct data_home home;

	sample_init(&snapshot, 1);
	home = data_home_of(&snapshot, &snapshot.servers[0]);
	cr_expect_str_eq(home.volume, "data");
	cr_expect_str_eq(home.claim, "data-consul-0");
	cr_expect_not(home.claim_deleting);
	expect_home(&snapshot, DATA_HOME_VOLUME, true, true);
}

Test(data_home, claim_that_is_being_deleted_goes_with_the_pod)
{
	struct snapshot snapshot;

	sample_init(&snapshot, 1);
	sample_add_claim(&snapshot, "data-consul-0", 60)->deleting = true;
	expect_home(&snapshot, DATA_HOME_VOLUME, true, false);
}

Test(data_home, empty_dir_outlives_a_container_only)
{
	struct snapshot snapshot;

	sample_init(&snapshot, 1);
	sample_keep_data(&snapshot, 0, DATA_HOME_POD);
	expect_home(&snapshot, DATA_HOME_POD, true, false);
}

Test(data_home, directory_on_no_volume_outlives_nothing)
{
	struct snapshot snapshot;

	sample_init(&snapshot, 1);
	sample_keep_data(&snapshot, 0, DATA_HOME_CONTAINER);
	expect_home(&snapshot, DATA_HOME_CONTAINER, false, false);
}

Test(data_home, agent_with_dev_keeps_its_data_in_memory)
{
	struct snapshot snapshot;

	sample_init(&snapshot, 1);
	snapshot.servers[0].agent.in_memory = true;
	expect_home(&snapshot, DATA_HOME_CONTAINER, false, false);
}

Test(data_home, warns_of_claims_that_are_being_deleted)
{
	struct snapshot snapshot;
	_cleanup_free_ char *none = NULL, *two = NULL;

	sample_init(&snapshot, 3);
	none = data_home_warning(&snapshot);
	cr_expect_null(none);
	sample_add_claim(&snapshot, "data-consul-0", 60)->deleting = true;
	sample_add_claim(&snapshot, "data-consul-2", 60)->deleting = true;
	two = data_home_warning(&snapshot);
	cr_expect_str_eq(
	    two, "claims data-consul-0 and data-consul-2 are being deleted: the data on each is erased when the "
	         "pod is deleted");
	snapshot_release(&snapshot);
}

Test(data_home, is_unknown_where_another_volume_may_have_the_data)
{
	struct snapshot snapshot;

	sample_init(&snapshot, 1);
	sample_keep_data(&snapshot, 0, DATA_HOME_UNKNOWN);
	expect_home(&snapshot, DATA_HOME_UNKNOWN, false, false);
}

Test(data_home, mount_of_the_raft_directory_alone_counts)
{
	struct snapshot snapshot;

	sample_init(&snapshot, 1);
	replace_string(&snapshot.servers[0].pod.containers[0].mounts[0].path, xstrdup("/consul/data/raft"));
	expect_home(&snapshot, DATA_HOME_VOLUME, true, true);
}

Test(data_home, follows_the_directory_that_the_server_tells)
{
	struct snapshot snapshot;

	sample_init(&snapshot, 1);
	replace_string(&snapshot.servers[0].view.self.data_dir, xstrdup("/srv/consul"));
	expect_home(&snapshot, DATA_HOME_CONTAINER, false, false);
}

Test(data_home, is_unknown_without_a_pod)
{
	struct snapshot snapshot;

	sample_init(&snapshot, 1);
	sample_lose_pod(&snapshot, 0);
	expect_home(&snapshot, DATA_HOME_UNKNOWN, false, false);
}
