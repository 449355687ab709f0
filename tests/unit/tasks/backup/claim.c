/* When the PVC of the snapshots may be replaced. include/tasks/backup/storage/claim.h. */
#include <criterion/criterion.h>

#include "tasks/backup/storage/claim.h"

#define OURS_AT(time_)                                                                                                 \
	"\"metadata\":{\"labels\":{\"app.kubernetes.io/managed-by\":\"kubectl-consul\"},"                              \
	"\"creationTimestamp\":\"2027-01-01T" time_ ":00Z\"}"

Test(backup_claim, only_the_claim_of_a_new_cluster_is_initial)
{
	_cleanup_json_ cJSON *set = cJSON_Parse("{" OURS_AT("10:00") "}"),
	                     *soon = cJSON_Parse("{" OURS_AT("10:01") "}");
	_cleanup_json_ cJSON *before = cJSON_Parse("{" OURS_AT("09:59") "}"),
	                     *late = cJSON_Parse("{" OURS_AT("11:00") "}");
	_cleanup_json_ cJSON *has_run = cJSON_Parse("{" OURS_AT("10:01") ",\"status\":{\"lastScheduleTime\":\"x\"}}");

	cr_expect(backup_claim_is_initial(soon, soon, set));
	cr_expect_not(backup_claim_is_initial(before, soon, set));
	cr_expect_not(backup_claim_is_initial(late, late, set));
	cr_expect_not(backup_claim_is_initial(soon, has_run, set));
	cr_expect_not(backup_claim_is_initial(soon, NULL, set));
}

Test(backup_claim, keys_copies_and_unknown_counts_are_data)
{
	_cleanup_json_ cJSON *set = cJSON_Parse("{" OURS_AT("10:00") "}");
	const int64_t created_at = json_time_at(set, "metadata.creationTimestamp");
	struct stored_snapshot items[2] = { { .saved_at = created_at + 30 }, { .saved_at = created_at + 60 } };

	cr_expect(backup_claim_has_no_data(&(struct stored_list){ 0 }, set));
	cr_expect(backup_claim_has_no_data(&(struct stored_list){ .items = items, .count = 1 }, set));
	cr_expect_not(backup_claim_has_no_data(&(struct stored_list){ .items = items, .count = 2 }, set));
	cr_expect_not(backup_claim_has_no_data(&(struct stored_list){ .copies = items, .copy_count = 1 }, set));
	items[0].numbers[STORED_KEYS] = 1;
	cr_expect_not(backup_claim_has_no_data(&(struct stored_list){ .items = items, .count = 1 }, set));
	items[0].numbers[STORED_KEYS] = -1;
	cr_expect_not(backup_claim_has_no_data(&(struct stored_list){ .items = items, .count = 1 }, set));
	items[0] = (struct stored_snapshot){ .saved_at = created_at - 1 };
	cr_expect_not(backup_claim_has_no_data(&(struct stored_list){ .items = items, .count = 1 }, set));
}
