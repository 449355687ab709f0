/* What `health` says of servers whose data does not outlive its pod or its container. */
#include <criterion/criterion.h>

#include "unit/consul/sample.h"

TestSuite(check_data, .timeout = 300);

static void expect_finding(enum data_volume_kind kind, const char *judgement)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	for (size_t i = 0; i < snapshot.server_count; i++)
		sample_keep_data(&snapshot, i, kind);
	sample_expect(&snapshot, judgement);
}

Test(check_data, data_without_a_lasting_volume)
{
	struct cluster_state snapshot;

	expect_finding(DATA_VOLUME_VOLUME, "HEALTHY");
	expect_finding(DATA_VOLUME_POD, "HEALTHY data-in-pod");
	expect_finding(DATA_VOLUME_CONTAINER, "HEALTHY data-on-no-volume");
	expect_finding(DATA_VOLUME_UNKNOWN, "HEALTHY data-volume-unknown");
	sample_init(&snapshot, 3);
	sample_add_claim(&snapshot, "data-consul-1", 60)->deleting = true;
	sample_expect(&snapshot, "DEGRADED claim-being-deleted");
}
