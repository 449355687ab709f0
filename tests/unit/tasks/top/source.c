/* Tests which snapshot `top` reads, and when it may take a new one. */
#include <criterion/criterion.h>

#include <string.h>

#include "tasks/top/cpu.h"
#include "tasks/top/source.h"
#include "unit/consul/sample.h"

#define MIB ((uint64_t)1024 * 1024)

static struct cluster_state state;
static struct raft_volumes volumes;

static void set_up(void)
{
	sample_init(&state, 3);
	ARRAY_FOR_EACH (server, state.servers, state.server_count) {
		server->view.via = VIA_TUNNEL;
		server->diagnostics.memory = (struct usage){ 200 * MIB, 1024 * MIB };
		*ARRAY_PUSH(volumes.items, volumes.count) =
		    (struct raft_files){ .server = server, .volume = { 100 * MIB, 1024 * MIB }, .tmp_free = 200 * MIB };
	}
}

static void tear_down(void)
{
	raft_volumes_release(&volumes);
	cluster_state_release(&state);
}

TestSuite(top_source, .init = set_up, .fini = tear_down, .timeout = 300);

static struct raft_files *with_role(enum raft_role role)
{
	struct raft_files *files = volumes.items;

	while (files->server->view.self.role != role)
		files++;
	return files;
}

static void expect_risk(const struct raft_files *files, const char *words)
{
	const char *risk = source_risk(&state, files);

	cr_expect(risk && strstr(risk, words), "%s instead of %s", risk ? risk : "no risk", words);
}

Test(top_source, takes_a_new_snapshot_only_on_a_follower_with_free_memory_and_disk_space)
{
	struct raft_files *follower = with_role(RAFT_FOLLOWER);
	struct server *server = &state.servers[follower - volumes.items];

	server->diagnostics.memory.used--;
	cr_assert_eq(source_least_loaded(&volumes), follower);
	cr_expect_null(source_risk(&state, follower));
	server->view.via = VIA_EXEC;
	expect_risk(follower, "second Consul process");
	follower->tmp_free = 100 * MIB;
	expect_risk(follower, "temporary directory");
	follower->volume.used = 600 * MIB;
	expect_risk(follower, "volume has too little free space");
	server->diagnostics.memory = (struct usage){ 1025 * MIB, 0 };
	expect_risk(follower, "no memory limit");
	server->diagnostics.memory = (struct usage){ 513 * MIB, 1024 * MIB };
	expect_risk(follower, "more than half");
	server->diagnostics.memory.used = 0;
	expect_risk(follower, "unknown");
	server->pod.ready = false;
	expect_risk(follower, "cannot tolerate");
	expect_risk(with_role(RAFT_LEADER), "no follower");
	expect_risk(NULL, "no server");
}

Test(top_source, a_snapshot_is_outdated_if_it_is_old_or_cannot_explain_the_memory_usage)
{
	struct raft_files *files = with_role(RAFT_FOLLOWER);

	files->newest = (struct raft_snapshot){ .saved_at = 1000, .bytes = 10 * MIB };
	cr_expect_not(source_is_outdated(files, 1900));
	cr_expect(source_is_outdated(files, 1901));
	files->newest.bytes = 8 * MIB;
	cr_expect(source_is_outdated(files, 1000));
	cr_expect(source_is_outdated(NULL, 1000));
}

Test(top_source, prefers_the_newest_complete_snapshot_of_a_follower)
{
	struct raft_files *leader = with_role(RAFT_LEADER), *follower = with_role(RAFT_FOLLOWER);

	cr_expect_null(source_on_volume(&volumes));
	raft_files_decode("snapshot 2-900-9000 {\"Index\":900,\"Size\":7,\"CRC\":\"AAAAAAAAAQI=\"}\n", leader);
	cr_expect_eq(source_on_volume(&volumes), leader);
	raft_files_decode("used 1\navailable 3\nlog 64\nsnapshots 8\n"
	                  "snapshot 2-100-5000 {\"Index\":100,\"Size\":7,\"CRC\":\"AAAAAAAAAQI=\"}\n"
	                  "snapshot 2-99-4000 {\"Index\":99,\"Size\":7,\"CRC\":\"AAAAAAAAAQI=\"}\n"
	                  "snapshot 2-101-6000 {\"Index\":101,\"Si\n"
	                  "snapshot ../2-102-7000 {\"Index\":102,\"Size\":7,\"CRC\":\"AAAAAAAAAQI=\"}\n",
	                  follower);
	cr_assert_eq(source_on_volume(&volumes), follower);
	cr_expect_str_eq(follower->newest.id, "2-100-5000");
	cr_expect(follower->newest.crc == 0x102 && follower->newest.saved_at == 5);
	cr_expect(follower->volume.size == 4096 && follower->log_bytes == 65536 && follower->snapshot_bytes == 8192);
}

Test(top_source, takes_a_new_snapshot_on_a_single_server_with_free_memory)
{
	_cleanup_(cluster_state_release) struct cluster_state single = CLUSTER_STATE_INIT;
	struct raft_files files = volumes.items[0];

	sample_init(&single, 1);
	files.server = single.servers;
	single.servers->view.via = VIA_TUNNEL;
	single.servers->diagnostics.memory = (struct usage){ 100 * MIB, 200 * MIB };
	cr_expect_null(source_risk(&single, &files));
	single.servers->diagnostics.memory.used++;
	cr_expect_not_null(source_risk(&single, &files));
}

Test(top_source, a_preallocated_wal_segment_is_not_data)
{
	struct raft_files *files = with_role(RAFT_FOLLOWER);

	state.servers[files - volumes.items].view.self.applied_index = 9;
	files->newest = (struct raft_snapshot){ .saved_at = 1000, .bytes = 10 * MIB, .index = 8 };
	raft_files_decode("log 65600\nsegment 65536\n", files);
	cr_expect_not(source_is_outdated(files, 1000));
	raft_files_decode("log 131072\n", files);
	cr_expect_eq(source_unexplained_log(files, 0), 64 * MIB);
	cr_expect(source_is_outdated(files, 1000));
}

Test(top_source, cpu_usage_needs_two_readings_of_the_same_container)
{
	struct cpu_usage usage = { 0 };

	cpu_take_reading(&usage, "100.00 4000000000\n");
	cpu_take_reading(&usage, "101.00 \n");
	cr_expect_not(usage.is_known);
	cpu_take_reading(&usage, "102.00 7000000000\n");
	cr_expect(usage.is_known && usage.millicores == 1500);
	cpu_take_reading(&usage, "104.00 1000\n");
	cr_expect_not(usage.is_known);
}
