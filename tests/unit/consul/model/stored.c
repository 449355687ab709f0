/* The names of stored snapshots. include/consul/model/journal/stored.h. */
#include <criterion/criterion.h>

#include "consul/model/journal/stored.h"

Test(stored, reads_the_names_of_all_releases_and_sorts_them_by_time)
{
	struct stored_list list = { 0 };

	stored_list_add(&list,
	                "20 m-consul-server-2026-01-31T030001Z-1a2b3c4d.verified.snap\n"
	                "10 zoo-2025-12-31T235959Z.snap\n",
	                false);
	stored_list_add(&list, "20 m-consul-server-2026-01-31T030001Z-1a2b3c4d.verified.snap", true);
	cr_assert_eq(list.count, 3);
	cr_expect_str_eq(list.items[0].cluster, "zoo");
	cr_expect_str_eq(list.items[0].series, "");
	cr_expect(list.items[0].saved_at == 1767225599 && list.items[0].bytes == 10 && !list.items[0].is_verified);
	cr_expect_str_eq(list.items[1].cluster, "m-consul-server");
	cr_expect_str_eq(list.items[1].series, "1a2b3c4d");
	cr_expect(list.items[1].is_verified && list.items[1].is_remote && !list.items[2].is_remote);
	stored_list_release(&list);
}

Test(stored, leaves_out_partial_files_and_those_of_others)
{
	struct stored_list list = { 0 };

	stored_list_add(&list,
	                "1 consul-2026-01-31T030000Z-1a2b3c4d.snap.0f1e2d3c.partial\n"
	                "1 .part\n1 notes.txt\n1 consul.snap\n1 .snap\n1 \n\n1 -12345678.snap\n"
	                "1 2026-01-31T030000Z.snap\n1 consul-2026-13-31T030000Z.snap\n"
	                "1 ../consul-2026-01-31T030000Z.snap\n1 -rf-2026-01-31T030000Z.snap\n"
	                "1 a b-2026-01-31T030000Z.snap\n-1 consul-2026-01-31T030000Z.snap\n",
	                true);
	cr_expect_eq(list.count, 0, "%s", list.count > 0 ? list.items[0].name : "");
	stored_list_release(&list);
}

Test(stored, reads_what_a_snapshot_holds)
{
	struct stored_list list = { 0 };

	stored_list_add(
	    &list,
	    "1 my.kv-2026-01-30T030000Z.snap - keep\n"
	    "1 c-2026-01-31T030000Z.k100-s-t5-i4711-c9f3a01.verified.snap 9f3a01 held keys went from 100 to 0\n",
	    false);
	cr_assert_eq(list.count, 2);
	cr_expect(list.items[0].numbers[STORED_KEYS] == -1 && !list.items[0].cluster_id && !list.items[0].held_because);
	cr_expect_arr_eq(list.items[1].numbers, ((int64_t[]){ 100, -1, 5, 4711 }), sizeof(list.items[1].numbers));
	cr_expect_str_eq(list.items[1].cluster_id, "9f3a01");
	cr_expect_str_eq(list.items[1].held_because, "keys went from 100 to 0");
	stored_list_release(&list);
}

Test(stored, prefers_the_time_in_the_file_for_both_copies)
{
	struct stored_list list = { 0 };

	stored_list_add(&list, "1 c-2026-01-09T030007Z.snap - spare over-limit keys went from 9 to 0\n", true);
	stored_list_add(&list,
	                "1 c-2026-01-09T030007Z.snap - keep\n1 c-2026-01-10T030000Z.snap - keep\n"
	                "saved c-2026-01-09T030007Z.snap 1767927600\nsaved c-2026-01-10T030000Z.snap \n",
	                false);
	cr_assert_eq(list.count, 3);
	for (size_t i = 0; i < 2; i++)
		cr_expect(list.items[i].saved_at == 1767927600 && list.items[i].named_at == 1767927607);
	cr_expect_eq(list.items[2].saved_at, list.items[2].named_at);
	cr_expect_str_eq(list.items[0].unheld_loss, "keys went from 9 to 0");
	cr_expect_null(list.items[0].held_because);
	stored_list_release(&list);
}

Test(stored, knows_a_snapshot_from_the_middle_of_a_loss)
{
	struct stored_list list = { 0 };

	stored_list_add(&list,
	                "1 c-2026-01-01T030000Z.k100-s9-t0-i1-c.verified.snap - held keys went from 98 to 0\n"
	                "1 c-2026-01-02T030000Z.k98-s-t0-i2-c.snap - held keys went from 98 to 0\n"
	                "1 c-2026-01-03T030000Z.k60-s9-t0-i3-c.snap - held keys went from 98 to 0\n"
	                "1 c-2026-01-05T030000Z.k20-s9-t0-i5-c.snap - held keys went from 20 to 1\n",
	                false);
	cr_assert_eq(list.count, 4);
	cr_expect_not(stored_is_within_loss(&list.items[0], &list.items[1]));
	cr_expect(stored_is_within_loss(&list.items[1], &list.items[2]));
	cr_expect_not(stored_is_within_loss(&list.items[2], &list.items[3]));
	stored_list_release(&list);
}
