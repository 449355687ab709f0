/* Which snapshots `snapshot schedule --release` releases. include/tasks/backup/schedule/holds.h. */
#include <criterion/criterion.h>

#include "tasks/backup/schedule/holds.h"

Test(holds, the_release_ends_at_the_newest_snapshot_from_before_a_loss)
{
	char reason[] = "keys went from 100 to 0", held[] = "held", unheld[] = "unheld", later[] = "later";
	struct stored_snapshot items[] = { { .name = held, .named_at = 10, .held_because = reason },
		                           { .name = unheld, .named_at = 20, .unheld_loss = reason },
		                           { .name = later, .named_at = 30 } };
	struct holds holds = { .places.list = { .items = items, .count = 3 } };
	_cleanup_promises_ struct promises promises = { 0 };

	holds_select(&holds, &promises);
	cr_expect_eq(holds.held.count, 2);
	cr_expect_eq(holds.until_s, 20);
	cr_expect_eq(promises_count_risks(&promises), 2);
	cr_expect_not(promises.is_idle);
	free(holds.held.items);
}
