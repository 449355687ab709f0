/* What is in a snapshot, by kind: every form of MessagePack, in pieces of several sizes.
 * include/tasks/backup/snapshot/save.h. */
#include <criterion/criterion.h>

#include <string.h>

#include "support/archive.h"
#include "tasks/backup/snapshot/save.h"
#include "util/mem.h"

TestSuite(backup_content, .timeout = 300);

#define HEADER "\x81\xa9LastIndex\x05"

/* A whole archive with this state.bin. */
static void pack(const char *state, size_t length, struct buf *packed)
{
	static const char meta[] = "{\"Version\":1,\"ID\":\"2-5-1000\",\"Index\":5,\"Term\":2}";

	archive_pack(packed, meta, strlen(meta), state, length, 0);
}

static struct snapshot_info inspect_with(const char *state, size_t length, size_t step,
                                         struct snapshot_check_options options)
{
	struct snapshot_check *check = snapshot_check_new(options);
	_cleanup_buf_ struct buf packed = BUF_INIT(ARCHIVE_MAX);
	_cleanup_err_ struct err err = ERR_INIT;
	struct snapshot_info info = { 0 };

	pack(state, length, &packed);
	for (size_t at = 0; at < packed.len; at += step)
		cr_assert_eq(
		    snapshot_check_feed(check, packed.data + at, packed.len - at < step ? packed.len - at : step, &err),
		    0, "%s", err.message);
	cr_assert_eq(snapshot_check_finish(check, &info, &err), 0, "%s", err.message);
	snapshot_check_free(check);
	return info;
}

static struct snapshot_info inspect(const char *state, size_t length, size_t step, struct snapshot_services *services)
{
	return inspect_with(state, length, step, (struct snapshot_check_options){ .services = services });
}

static const struct {
	const char *name;
	const char *data;
	size_t length;
	enum snapshot_kind kind;
	uint64_t count;
} cases[] = {
#define CASE(name_, data_, kind_, count_)                                                                              \
	{                                                                                                              \
		name_, HEADER data_, sizeof(HEADER data_) - 1, kind_, count_                                           \
	}
	CASE("nothing", "", SNAPSHOT_KEYS, 0),
	CASE("two keys",
	     "\x02\x82\xa3Key\xa1"
	     "a\xa5Value\xc4\x02xy\x02\x81\xa3Key\xd9\x01"
	     "b",
	     SNAPSHOT_KEYS, 2),
	CASE("a node: no service, no check",
	     "\x00\x83\xa4Node\xa1n\xa7Service\xc0\xa5"
	     "Check\xc0",
	     SNAPSHOT_NODES, 1),
	CASE("a service",
	     "\x00\x83\xa4Node\xa1n\xa7Service\x81\xa2ID\xa1s\xa5"
	     "Check\xc0",
	     SNAPSHOT_SERVICES, 1),
	CASE("a check",
	     "\x00\x83\xa4Node\xa1n\xa7Service\xc0\xa5"
	     "Check\x81\xa2ID\xa1s",
	     SNAPSHOT_CHECKS, 1),
	CASE("a member of a member does not count", "\x00\x82\xa4Meta\x81\xa7Service\xa1x\xa4Node\xa1n", SNAPSHOT_NODES,
	     1),
	CASE("a longer name does not count", "\x00\x81\xa8Services\xa1x", SNAPSHOT_NODES, 1),
	CASE("all lengths of text",
	     "\x11\xda\x00\x03"
	     "abc\x11\xdb\x00\x00\x00\x03"
	     "abc\x11\xc5\x00\x01"
	     "a\x11\xc6\x00\x00\x00\x00",
	     SNAPSHOT_TOKENS, 4),
	CASE("numbers",
	     "\x13\x9a\x01\xff\xcc\x01\xcd\x01\x02\xce\x01\x02\x03\x04\xcf\x01\x02\x03\x04\x05\x06\x07\x08\xd0\x01"
	     "\xca\x01\x02\x03\x04\xcb\x01\x02\x03\x04\x05\x06\x07\x08\xc3",
	     SNAPSHOT_POLICIES, 1),
	CASE("extensions",
	     "\x03\x93\xd4\x01\x02\xc7\x02\x05xy\xd6\x01"
	     "abcd",
	     SNAPSHOT_SESSIONS, 1),
	CASE("lists in lists", "\x16\xdc\x00\x02\x92\x90\x80\xdd\x00\x00\x00\x01\xde\x00\x01\xa1k\xa1v",
	     SNAPSHOT_CONFIG, 1),
	CASE("an empty record", "\x02\x80\x02\xdf\x00\x00\x00\x00", SNAPSHOT_KEYS, 2),
	CASE("types that are not counted", "\x10\x81\xa3Key\xa1x\x7f\xc0\x02\xc0", SNAPSHOT_KEYS, 1),
};

Test(backup_content, is_counted)
{
	static const size_t steps[] = { 1, 3, 1000 };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		for (size_t k = 0; k < ARRAY_SIZE(steps); k++) {
			struct snapshot_info info = inspect(cases[i].data, cases[i].length, steps[k], NULL);
			uint64_t total = 0;

			for (size_t kind = 0; kind < SNAPSHOT_KINDS; kind++)
				total += info.counts[kind];
			cr_expect(info.counted, "%s", cases[i].name);
			cr_expect_eq(info.counts[cases[i].kind], cases[i].count, "%s: %d", cases[i].name,
			             (int)info.counts[cases[i].kind]);
			cr_expect_eq(total, cases[i].count, "%s: %d in all", cases[i].name, (int)total);
		}
	}
}

#define MODIFIED_AT(index_)                                                                                            \
	"\x81\xab"                                                                                                     \
	"ModifyIndex" index_
#define ENTRY_AT(index_)                                                                                               \
	"\x16\xb7\xa1k\x81\xa5"                                                                                        \
	"Entry" MODIFIED_AT(index_)

Test(backup_content, changes_are_the_records_of_users_after_an_index)
{
	static const char state[] = HEADER "\x02" MODIFIED_AT("\x05") "\x02" MODIFIED_AT("\x06") ENTRY_AT("\x05")
	    ENTRY_AT("\x07") "\x11" MODIFIED_AT("\x09") "\x07\x80";
	static const uint64_t changes_after[] = { [0] = 5, [4] = 5, [5] = 3, [6] = 2, [7] = 1 };
	static const uint64_t indexes[] = { 0, 4, 5, 6, 7 };

	ARRAY_FOR_EACH (index, indexes, ARRAY_SIZE(indexes)) {
		const struct snapshot_check_options options = { .visitor.unchanged_index = *index };

		cr_expect_eq(inspect_with(state, sizeof(state) - 1, 1, options).changes, changes_after[*index]);
		cr_expect_eq(inspect_with(state, sizeof(state) - 1, 4096, options).changes, changes_after[*index]);
	}
}

Test(backup_content, that_cannot_be_read_is_not_known)
{
	static const char cut[] = HEADER "\x02\x81\xa3Key\xa9";
	static const char wrong[] = HEADER "\x02\x81\xc1Key\x02\x80";

	cr_expect_not(inspect(cut, sizeof(cut) - 1, 1, NULL).counted);
	cr_expect_not(inspect(wrong, sizeof(wrong) - 1, 1, NULL).counted);
	cr_expect_not(inspect("", 0, 1, NULL).counted);
}

#define NODE          "\000\201\244Node\241n"
#define SERVICE(name) "\000\201\247Service\203\244Meta\201\247Service\242no\244Tags\220\247Service\243" name
#define CHECK(id)     "\000\202\245Check\201\247CheckID\252" id "\247Service\300"

Test(backup_content, services_belong_to_an_agent_if_their_node_has_its_check)
{
	static const char state[] = HEADER NODE SERVICE("web") SERVICE("api") SERVICE("web") CHECK("serfHealth")
	    NODE SERVICE("sql") CHECK("otherCheck");
	struct snapshot_services services = { 0 };
	_cleanup_free_ char *of_agents = NULL, *external = NULL;

	cr_expect(inspect(state, sizeof(state) - 1, 1, &services).counted);
	of_agents = strv_join(&services.of_agents, " ", " ");
	external = strv_join(&services.external, " ", " ");
	cr_expect_str_eq(of_agents, "web api");
	cr_expect_str_eq(external, "sql");
	strv_release(&services.of_agents);
	strv_release(&services.external);
}

Test(backup_content, imported_records_give_neither_the_datacenter_nor_a_service_name)
{
	static const char state[] =
	    HEADER "\000\203\252Datacenter\244west\250PeerName\241p\247Service\201\247Service\243sql"
	           "\000\202\252Datacenter\244east\250PeerName\240" SERVICE("web");
	struct snapshot_services services = { 0 };
	const struct snapshot_info info = inspect(state, sizeof(state) - 1, 1, &services);

	cr_expect_str_eq(info.datacenter, "east");
	cr_expect(services.external.count == 1 && strv_contains(&services.external, "web"));
	snapshot_services_release(&services);
}

Test(backup_content, only_the_types_64_to_127_are_enterprise_records)
{
	char state[] = HEADER "?\x80\x02\x80";

	for (int type = 0; type <= UINT8_MAX; type++) {
		state[strlen(HEADER)] = (char)type;
		cr_expect_eq(inspect(state, sizeof(state) - 1, 1000, NULL).has_enterprise_records, type >> 6 == 1, "%d",
		             type);
	}
}

Test(backup_content, lists_all_peers_that_have_a_node_id)
{
	struct snapshot_check *check = snapshot_check_new((struct snapshot_check_options){ 0 });
	_cleanup_buf_ struct buf meta = BUF_TEXT, packed = BUF_INIT(ARCHIVE_MAX);
	_cleanup_(strv_release) struct strv servers = { 0 };
	_cleanup_err_ struct err err = ERR_INIT;
	struct snapshot_info info = { 0 };

	buf_adds(&meta, "{\"Index\":5,\"Term\":2,\"Configuration\":{\"Servers\":[{\"ID\":\"10.0.0.1:8300\"}");
	for (int i = 1; i <= LINEAGE_ITEMS_MAX + 1; i++)
		buf_addf(&meta, ",{\"ID\":\"%06xff-0000\"}", (unsigned)i);
	buf_adds(&meta, "]}}");
	archive_pack(&packed, meta.data, meta.len, HEADER, strlen(HEADER), 0);
	cr_assert_eq(snapshot_check_feed(check, packed.data, packed.len, &err), 0, "%s", err.message);
	cr_assert_eq(snapshot_check_finish(check, &info, &err), 0, "%s", err.message);
	snapshot_check_free(check);
	snapshot_list_servers(&info, &servers);
	cr_expect_str_eq(info.servers, "000001000002000003");
	cr_assert_eq(servers.count, LINEAGE_ITEMS_MAX);
	cr_expect_str_eq(servers.items[0], "000001");
	cr_expect_str_eq(servers.items[LINEAGE_ITEMS_MAX - 1], "000040");
}
