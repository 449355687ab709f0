/* Where a snapshot goes: over an old file, to a sink, to nowhere. include/tasks/backup/snapshot/save.h. */
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "save_scene.h"
#include "util/clock.h"

static void make_answer(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	(void)context;
	(void)request;
	answer->body = archive;
	answer->length = archive_length;
}

static const struct apiserver_route tunnel_whole[] = {
	{ .pod = "consul-0",
	  .path = "/v1/snapshot",
	  .answer = { .fault = FAULT_CHUNKED, .fault_bytes = 333 },
	  .make = make_answer },
	{ 0 },
};

static void expect_no_other_file(void)
{
	cr_expect_eq(count_files(), access(path, F_OK) == 0 ? 1 : 0);
	tear_down();
}

TestSuite(snapshot_target, .init = set_up, .fini = expect_no_other_file, .timeout = 300);

struct poured {
	size_t length, pieces;
	uint64_t told;
};

static int pour(void *context, const void *data, size_t length, struct err *err)
{
	struct poured *poured = context;

	(void)err;
	cr_assert(memcmp(archive + poured->length, data, length) == 0);
	poured->length += length;
	poured->pieces++;
	return 0;
}

static void hear(void *context, uint64_t total)
{
	((struct poured *)context)->told = total;
}

static int fetch(const struct snapshot_target *target)
{
	return fetch_within(target, VIA_NONE, LONG_MS);
}

/* On a busy machine the first deadline may pass before any data arrives: then again with more time. */
static void expect_later_deadline(enum agent_via via)
{
	struct poured poured = { 0 };
	struct snapshot_target target = { .on_bytes = hear, .on_bytes_context = &poured, .idle_ms = 200 };
	int64_t begun_ms;

	do {
		target.idle_ms *= 2;
		begun_ms = clock_monotonic_ms();
		cr_assert_eq(fetch_within(&target, via, target.idle_ms / 4), -1);
		cr_assert_eq(world.err.kind, ERR_TIMEOUT, "%s", world.err.message);
	} while (poured.told == 0);
	cr_assert_geq(clock_monotonic_ms() - begun_ms, target.idle_ms);
}

Test(snapshot_target, data_moves_the_deadline_and_silence_ends_it)
{
	static const struct apiserver_route routes[] = {
		{ .pod = "*",
		  .path = "/v1/snapshot",
		  .make = make_answer,
		  .answer = { .fault = FAULT_SILENCE, .fault_bytes = 1000 } },
		{ 0 },
	};
	static struct apiserver_exec execs[] = { { .pod = "*", .answer = { .output_length = 1000, .end = EXEC_HANG } },
		                                 { 0 } };

	execs[0].answer.output = archive;
	apiserver_add(world.server, routes, execs, NULL);
	expect_later_deadline(VIA_TUNNEL);
	expect_later_deadline(VIA_EXEC);
}

Test(snapshot_target, replaces_a_file_only_if_that_is_asked_for)
{
	const struct snapshot_target target = { .path = path, .replaces_file = true };
	FILE *file = fopen(path, "wx");

	cr_assert(file && fputs("old", file) >= 0 && fclose(file) == 0);
	cr_assert_eq(fetch(&target), -1);
	cr_assert_eq(count_files(), 1);
	cr_assert_eq(access(path, F_OK), 0, "the old file stays after a failure");
	apiserver_add(world.server, tunnel_whole, NULL, NULL);
	cr_assert_eq(fetch(&target), 0, "%s", world.err.message);
	cr_assert_eq(info.index, 23);
	cr_assert_eq(count_files(), 1);
	cr_assert_eq(unlink(path), 0);
	cr_assert_eq(mkdir(path, 0700), 0);
	cr_assert_eq(fetch(&target), -1);
	cr_assert(strstr(world.err.message, "not a regular file"), "%s", world.err.message);
}

Test(snapshot_target, goes_to_a_sink_as_it_arrives)
{
	struct poured poured = { 0 };
	struct snapshot_target target = {
		.sink = pour, .sink_context = &poured, .on_bytes = hear, .on_bytes_context = &poured
	};

	apiserver_add(world.server, tunnel_whole, NULL, NULL);
	cr_assert_eq(fetch(&target), 0, "%s", world.err.message);
	cr_assert_eq(poured.length, archive_length);
	cr_assert_eq(poured.told, archive_length);
	cr_assert_eq(info.index, 23);
	cr_assert_eq(count_files(), 0);
	target = (struct snapshot_target){ 0 };
	cr_assert_eq(fetch(&target), 0, "%s", world.err.message);
	cr_assert_eq(info.counts[SNAPSHOT_NODES], 3);
}

/* Exec would give all of it again, after what the sink has already. */
Test(snapshot_target, does_not_begin_again_after_half_a_sink)
{
	static const struct apiserver_route cut[] = {
		{ .pod = "*",
		  .path = "/v1/snapshot",
		  .answer = { .fault = FAULT_NO_LENGTH,
		              .headers = "Transfer-Encoding: chunked\r\n",
		              .body = "3\r\n\x1f\x8b\x08\r\nno chunk\r\n" } },
		{ 0 },
	};
	static const struct apiserver_exec any[] = { { .pod = "*", .command = "*" }, { 0 } };
	struct poured poured = { 0 };
	const struct snapshot_target target = { .sink = pour, .sink_context = &poured };

	apiserver_add(world.server, cut, any, NULL);
	cr_assert_eq(fetch(&target), -1);
	cr_assert_neq(world.err.kind, ERR_TIMEOUT);
	cr_assert_eq(poured.length, 3, "%s", world.err.message);
	cr_assert_eq(apiserver_count(world.server, NULL, "*/exec"), 0);
}
