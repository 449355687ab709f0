/* Whether a test restore has all data. include/tasks/backup/restore/rehearsal.h. */
#include <criterion/criterion.h>

#include "tasks/backup/restore/rehearsal.h"

static struct snapshot_info counts(uint64_t keys, uint64_t services, uint64_t tokens)
{
	return (struct snapshot_info){
		.counted = true,
		.counts = { [SNAPSHOT_KEYS] = keys, [SNAPSHOT_SERVICES] = services, [SNAPSHOT_TOKENS] = tokens }
	};
}

static enum rehearsal_result compare(struct snapshot_info saved, struct snapshot_info restored, bool has_removed_nodes)
{
	return rehearsal_compare(&saved,
	                         &(struct rehearsal){ .restored = restored, .has_removed_nodes = has_removed_nodes });
}

Test(rehearsal, only_removed_nodes_excuse_missing_services)
{
	cr_expect_eq(compare(counts(5, 3, 2), counts(5, 4, 2), false), REHEARSAL_COMPLETE);
	cr_expect_eq(compare(counts(5, 3, 2), counts(5, 1, 2), false), REHEARSAL_LACKS_DATA);
	cr_expect_eq(compare(counts(5, 3, 2), counts(5, 1, 2), true), REHEARSAL_LACKS_NODES);
	cr_expect_eq(compare(counts(5, 3, 2), (struct snapshot_info){ 0 }, false), REHEARSAL_NOT_COMPARED);
}

Test(rehearsal, removed_nodes_excuse_keys_only_with_sessions_and_never_tokens)
{
	struct snapshot_info saved = counts(5, 3, 2);

	cr_expect_eq(compare(saved, counts(4, 3, 2), true), REHEARSAL_LACKS_DATA);
	saved.counts[SNAPSHOT_SESSIONS] = 1;
	cr_expect_eq(compare(saved, counts(4, 3, 2), true), REHEARSAL_LACKS_NODES);
	cr_expect_eq(compare(saved, counts(5, 3, 1), true), REHEARSAL_LACKS_DATA);
}
