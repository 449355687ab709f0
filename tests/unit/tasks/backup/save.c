/* Saving a snapshot: both ways, against the scripted API server, into a directory of the test's own. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "save_scene.h"

#define CHUNKED "Transfer-Encoding: chunked\r\n"

/*
 * The system's own calls, but for disks that cannot do them: here they are found before those of libc. 0: as ever; else
 * the errno they fail with.
 */
static int linkat_fails, fsync_fails;

int linkat(int from_directory, const char *from, int to_directory, const char *to, int flags)
{
	if (!linkat_fails)
		return (int)syscall(SYS_linkat, from_directory, from, to_directory, to, flags);
	errno = linkat_fails;
	return -1;
}

int fsync(int fd)
{
	if (!fsync_fails)
		return (int)syscall(SYS_fsync, fd);
	errno = fsync_fails;
	return -1;
}

/* ----------------------------------------------------------------------------------------- answers */

enum content { WHOLE, HALF, MORE };

static void make_answer(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	const enum content *content = context;

	(void)request;
	answer->body = archive;
	answer->length = *content == HALF ? archive_length / 2 : archive_length;
	answer->content_type = "application/x-gzip";
	if (*content != MORE)
		return;
	answer->scratch.max = 2 * archive_length;
	if (buf_add(&answer->scratch, archive, archive_length) < 0 || buf_add(&answer->scratch, "No leader", 9) < 0)
		abort();
	answer->body = answer->scratch.data;
	answer->length = answer->scratch.len;
}

static void make_output(void *context, const struct exec_request *request, struct exec_answer *answer)
{
	const enum content *content = context;

	(void)request;
	answer->output = archive;
	answer->output_length = *content == HALF ? archive_length / 2 : archive_length;
}

/* Somebody else makes a file of that name meanwhile. */
static void make_rival(void *context, const struct exec_request *request, struct exec_answer *answer)
{
	FILE *file = fopen(path, "wx");

	make_output(context, request, answer);
	if (!file || fputs("rival", file) < 0 || fclose(file) != 0)
		abort();
}

static enum content whole = WHOLE, half = HALF, more = MORE;

static const struct apiserver_port no_tunnel[] = { { .pod = "*", .kind = PORT_ERROR, .text = "connection refused" },
	                                           { 0 } };

static const struct apiserver_route tunnel_whole[] = {
	{ .pod = "consul-0",
	  .port = 8500,
	  .method = "GET",
	  .path = "/v1/snapshot",
	  .answer = { .fault = FAULT_CHUNKED, .fault_bytes = 333 },
	  .make = make_answer,
	  .context = &whole },
	{ 0 },
};
static const struct apiserver_exec exec_whole[] = {
	{ .pod = "consul-0",
	  .container = "consul",
	  .command = "sh -c *consul snapshot save*",
	  .make = make_output,
	  .context = &whole },
	{ 0 },
};

TestSuite(backup, .init = set_up, .fini = tear_down, .timeout = 300);

/* ----------------------------------------------------------------------------------------- helpers */

static bool has_no_leader; /* the server is a follower */

static int save_within(enum agent_via via, enum agent_via asked_by, int64_t ms)
{
	static char dead_leader[] = "10.0.0.9:8300"; /* the server still names it */

	consul_0.view.via = asked_by;
	consul_0.view.self_known = has_no_leader;
	consul_0.view.self.role = RAFT_FOLLOWER;
	consul_0.view.self.leader_address = dead_leader;
	return fetch_within(&(struct snapshot_target){ .path = path }, via, ms);
}

static int save(enum agent_via via)
{
	return save_within(via, VIA_TUNNEL, LONG_MS);
}

static void expect_saved(int status)
{
	_cleanup_buf_ struct buf file = BUF_INIT(1000000);
	_cleanup_err_ struct err err = ERR_INIT;
	struct stat stat_info;

	cr_assert_eq(status, 0, "%s", world.err.message);
	cr_assert_eq(info.index, 23);
	cr_assert_eq(info.term, 2);
	cr_assert_eq(info.bytes, archive_length);
	cr_assert_eq(file_read(path, &file, &err), 0, "%s", err.message);
	cr_assert(file.len == archive_length && memcmp(file.data, archive, archive_length) == 0);
	cr_assert_eq(stat(path, &stat_info), 0);
	cr_assert_eq(stat_info.st_mode & 07777, 0600);
	cr_assert_eq(count_files(), 1);
}

static void expect_failure(int status, enum err_kind kind, const char *part)
{
	cr_assert_eq(status, -1);
	cr_assert_eq(world.err.kind, kind, "%d: %s", (int)world.err.kind, world.err.message);
	cr_assert(strstr(world.err.message, part), "\"%s\" is not in: %s", part, world.err.message);
	cr_assert_eq(count_files(), 0, "something is left behind");
}

static void expect_hint(const char *part)
{
	cr_assert(world.err.hint && strstr(world.err.hint, part), "\"%s\" is not in: %s", part, world.err.hint);
}

/* -------------------------------------------------------------------------------------------- whole */

Test(backup, comes_through_a_tunnel)
{
	apiserver_add(world.server, tunnel_whole, exec_whole, NULL);
	expect_saved(save(VIA_NONE));
	cr_assert_eq(apiserver_count(world.server, NULL, "*/exec"), 0);
	unlink(path);
	expect_saved(save(VIA_TUNNEL));
}

Test(backup, comes_by_exec)
{
	apiserver_add(world.server, NULL, exec_whole, NULL);
	expect_saved(save(VIA_EXEC));
	cr_assert_eq(apiserver_count(world.server, NULL, "*/portforward"), 0);
}

/* It gives what it has. */
Test(backup, is_a_stale_read_where_there_is_no_leader)
{
	const struct apiserver_route tunnel[] = {
		{ .pod = "consul-0", .path = "/v1/snapshot", .query = "stale", .make = make_answer, .context = &whole },
		{ 0 }
	};
	const struct apiserver_exec exec[] = {
		{ .pod = "consul-0", .command = "sh -c * sh stale", .make = make_output, .context = &whole }, { 0 }
	};

	has_no_leader = true;
	apiserver_add(world.server, tunnel, exec, NULL);
	expect_saved(save(VIA_TUNNEL));
	unlink(path);
	expect_saved(save(VIA_EXEC));
}

Test(backup, comes_by_exec_where_that_was_the_way_to_ask)
{
	apiserver_add(world.server, tunnel_whole, exec_whole, NULL);
	expect_saved(save_within(VIA_NONE, VIA_EXEC, LONG_MS));
	cr_assert_eq(apiserver_count(world.server, NULL, "*/portforward"), 0);
}

Test(backup, comes_by_exec_where_there_is_no_tunnel)
{
	apiserver_add(world.server, NULL, exec_whole, no_tunnel);
	expect_saved(save(VIA_NONE));
	unlink(path);
	expect_failure(save(VIA_TUNNEL), ERR_UNREACHABLE, "connection refused");
}

/* The container may have a token. */
Test(backup, comes_by_exec_where_the_tunnel_is_denied)
{
	static const struct apiserver_route denied[] = {
		{ .pod = "*", .path = "/v1/snapshot", .answer = { .status = 403, .body = "Permission denied" } }, { 0 }
	};

	apiserver_add(world.server, denied, exec_whole, NULL);
	expect_saved(save(VIA_NONE));
}

/* ------------------------------------------------------------------------------------------ refused */

Test(backup, is_denied_by_both_ways)
{
	static const struct apiserver_route denied[] = {
		{ .pod = "*", .path = "/v1/snapshot", .answer = { .status = 403, .body = "Permission denied\n" } },
		{ 0 }
	};
	static const struct apiserver_exec exec_denied[] = {
		{ .pod = "*",
		  .answer = { .error_output =
		                  "Error saving snapshot: Unexpected response code: 403 (Permission denied)\n",
		              .exit_code = 1 } },
		{ 0 },
	};

	apiserver_add(world.server, denied, exec_denied, NULL);
	expect_failure(save(VIA_TUNNEL), ERR_FORBIDDEN,
	               "pod consul-0: Consul refused to take a snapshot (Permission denied): a token with acl = "
	               "\"write\" is required");
	expect_failure(save(VIA_EXEC), ERR_FORBIDDEN, "a token with acl = \"write\" is required");
	expect_hint("CONSUL_HTTP_TOKEN");
	expect_failure(save(VIA_NONE), ERR_FORBIDDEN, "a token with acl = \"write\" is required");
	cr_assert_eq(strncmp(world.err.message, "pod consul-0: Consul refused", 28), 0, "%s", world.err.message);
	expect_hint("CONSUL_HTTP_TOKEN");
}

Test(backup, is_not_tried_again_when_consul_cannot)
{
	static const struct apiserver_route error[] = {
		{ .pod = "*",
		  .path = "/v1/snapshot",
		  .answer = { .status = 500, .body = "No cluster \x1b[2Jleader\n" } },
		{ 0 },
	};

	apiserver_add(world.server, error, exec_whole, NULL);
	expect_failure(save(VIA_NONE), ERR_UNAVAILABLE,
	               "pod consul-0: Consul responded to /v1/snapshot with HTTP 500: No cluster ^[[2Jleader");
	cr_assert_eq(apiserver_count(world.server, NULL, "*/exec"), 0);
}

Test(backup, exits_are_told_apart)
{
	static const struct {
		struct exec_answer answer;
		enum err_kind kind;
		const char *part, *hint;
	} rows[] = {
		{ { .exit_code = 73, .error_output = "mktemp: (null): Read-only file system\n" },
		  ERR_FAILED,
		  "pod consul-0: cannot create a temporary directory in the container: mktemp: (null): Read-only",
		  "--via tunnel" },
		{ { .exit_code = 1,
		    .error_output = "Error writing snapshot file: write /tmp/x: no space left on device\n\n" },
		  ERR_FAILED,
		  "no space is left in the container's temporary directory",
		  "free some space in that directory" },
		{ { .exit_code = 127, .error_output = "sh: consul: not found\n" },
		  ERR_FAILED,
		  "the container has no consul command: sh: consul: not found",
		  NULL },
		{ { .exit_code = 127, .error_output = "Usage: consul [--version] [--help] <command> [<args>]\n" },
		  ERR_UNAVAILABLE,
		  "this Consul version does not support snapshots",
		  NULL },
		{ { .exit_code = 1, .error_output = "Error saving snapshot: 500 (No cluster leader)\n" },
		  ERR_UNAVAILABLE,
		  "consul snapshot save failed with exit code 1: Error saving snapshot: 500 (No cluster leader)",
		  NULL },
		{ { .end = EXEC_FAILURE, .text = "exec: \\\"sh\\\": executable file not found in $PATH" },
		  ERR_FAILED,
		  "pod consul-0: cannot save a snapshot through exec: the container has no shell",
		  "pass --via tunnel" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct apiserver_exec execs[2] = { { .pod = "*", .answer = rows[i].answer }, { 0 } };

		apiserver_add(world.server, NULL, execs, NULL);
		expect_failure(save(VIA_EXEC), rows[i].kind, rows[i].part);
		if (rows[i].hint)
			expect_hint(rows[i].hint);
	}
}

Test(backup, reports_why_both_ways_fail)
{
	static const struct apiserver_exec no_shell[] = {
		{ .pod = "*",
		  .answer = { .end = EXEC_FAILURE, .text = "exec: \\\"sh\\\": executable file not found" } },
		{ 0 },
	};

	apiserver_add(world.server, NULL, no_shell, no_tunnel);
	expect_failure(save(VIA_NONE), ERR_UNREACHABLE,
	               "by tunnel: pod consul-0 port 8500: nothing listens on that port (connection refused); "
	               "by exec: pod consul-0: cannot save a snapshot through exec: the container has no shell");
	expect_hint("pass --via tunnel, which requires permission to create pods/portforward");
}

/* ---------------------------------------------------------------------------------------- not whole */

Test(backup, half_an_archive_through_a_tunnel)
{
	static const struct apiserver_route cut[] = {
		{ .pod = "*", .path = "/v1/snapshot", .make = make_answer, .context = &half }, { 0 }
	};
	static const struct apiserver_route further[] = {
		{ .pod = "*", .path = "/v1/snapshot", .make = make_answer, .context = &more }, { 0 }
	};
	static const struct apiserver_route text[] = {
		{ .pod = "*", .path = "/v1/snapshot", .answer = { .body = "rpc error" } }, { 0 }
	};

	apiserver_add(world.server, cut, exec_whole, NULL);
	expect_failure(save(VIA_NONE), ERR_INVALID,
	               "the snapshot of pod consul-0 is incomplete: the archive is truncated: it ends after");
	apiserver_add(world.server, further, NULL, NULL);
	expect_failure(save(VIA_NONE), ERR_INVALID, "is incomplete: there is data after the end of the archive");
	apiserver_add(world.server, text, NULL, NULL);
	expect_failure(save(VIA_NONE), ERR_INVALID, "is incomplete: it is not a gzip archive");
	cr_assert_eq(apiserver_count(world.server, NULL, "*/exec"), 0, "another way gives no better archive");
}

Test(backup, an_answer_that_does_not_end)
{
	static const struct apiserver_route cut[] = {
		{ .pod = "*",
		  .path = "/v1/snapshot",
		  .answer = { .headers = CHUNKED, .body = "3\r\n\x1f\x8b\x08\r\n", .fault = FAULT_NO_LENGTH } },
		{ 0 },
	};

	int64_t ms = SHORT_MS;

	apiserver_add(world.server, cut, NULL, NULL);
	while (save_within(VIA_NONE, VIA_TUNNEL, ms) < 0 && world.err.kind == ERR_TIMEOUT && !world.err.hint)
		ms = patience_more(ms);
	expect_failure(-1, ERR_TIMEOUT, "/v1/snapshot");
	expect_hint("received 3 bytes: allow more time");
}

/* Limits from Consul's source (agent/config/builder.go of 1.22.7) and release notes (1.22.4). */
Test(backup, an_answer_that_broke_off_at_consuls_own_limit)
{
	static const struct {
		int64_t elapsed_ms;
		uint64_t bytes;
		enum err_kind kind;
		const char *message, *hint;
	} rows[] = {
		{ 0, 3, ERR_PROTOCOL, "cut", NULL },
		{ 29000, 3, ERR_PROTOCOL, "cut", NULL },
		{ 30001, 3, ERR_PROTOCOL, "cut", "after 30s" },
		{ 34000, 3, ERR_UNAVAILABLE, "cut", "after 30s" },
		{ 36000, 3, ERR_PROTOCOL, "cut", NULL },
		{ 890000, 3, ERR_PROTOCOL, "cut", NULL },
		{ 900100, 3, ERR_PROTOCOL, "cut", "after 15m" },
		{ 906000, 3, ERR_PROTOCOL, "cut", NULL },
		{ 900100, 0, ERR_UNAVAILABLE, "consul snapshot save failed with exit code 1: unexpected EOF",
		  "after 15m" },
		/* The API server gives up after 30 s, too. */
		{ 30001, 0, ERR_UNAVAILABLE, "error dialing backend", NULL },
		{ 30001, 3, ERR_CONFIG, "the disk is full", NULL },
		{ 30001, 3, ERR_INTERRUPTED, "interrupted", NULL },
		{ 30001, 3, ERR_TIMEOUT, "timeout", "--timeout" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		_cleanup_err_ struct err err = ERR_INIT;

		err_set(&err, rows[i].kind, "%s", rows[i].message);
		snapshot_explain_end(rows[i].bytes, rows[i].elapsed_ms, &err);
		if (rows[i].hint)
			cr_expect(err.hint && strstr(err.hint, rows[i].hint), "%zu: %s", i, err.hint);
		else
			cr_expect_null(err.hint, "%zu: %s", i, err.hint);
	}
}

Test(backup, half_an_archive_by_exec)
{
	static const struct apiserver_exec cut[] = { { .pod = "*", .make = make_output, .context = &half }, { 0 } };
	static const struct apiserver_exec dropped[] = {
		{ .pod = "*", .make = make_output, .context = &half, .answer = { .end = EXEC_CLOSE } }, { 0 }
	};
	static const struct apiserver_exec failed[] = {
		{ .pod = "*",
		  .make = make_output,
		  .context = &whole,
		  .answer = { .exit_code = 1, .error_output = "cat: I/O error" } },
		{ 0 },
	};

	apiserver_add(world.server, NULL, cut, NULL);
	expect_failure(save(VIA_EXEC), ERR_INVALID,
	               "the snapshot of pod consul-0 is incomplete: the archive is truncated: it ends after");
	apiserver_add(world.server, NULL, dropped, NULL);
	expect_failure(save(VIA_EXEC), ERR_PROTOCOL, "without the command's exit status");
	apiserver_add(world.server, NULL, failed, NULL);
	expect_failure(save(VIA_EXEC), ERR_UNAVAILABLE, "failed with exit code 1: cat: I/O error");
}

/* What came of the tunnel's answer must not be in front of what comes by exec. */
Test(backup, begins_again_by_exec)
{
	static const struct apiserver_route dies[] = {
		{ .pod = "*",
		  .path = "/v1/snapshot",
		  .answer = { .headers = CHUNKED,
		              .body = "3\r\n\x1f\x8b\x08\r\nno chunk\r\n",
		              .fault = FAULT_NO_LENGTH } },
		{ 0 },
	};

	apiserver_add(world.server, dies, exec_whole, NULL);
	expect_saved(save(VIA_NONE));
	cr_assert_eq(apiserver_count(world.server, NULL, "*/exec"), 1);
}

Test(backup, replaces_the_credentials_and_services_of_an_earlier_attempt)
{
	_cleanup_(snapshot_credentials_release) struct snapshot_credentials credentials = { 0 };
	_cleanup_(snapshot_services_release) struct snapshot_services services = { 0 };
	const struct snapshot_target target = { .path = path, .credentials = &credentials, .services = &services };

	strv_add(&credentials.root_ids, "earlier");
	strv_add(&services.external, "earlier");
	apiserver_add(world.server, tunnel_whole, NULL, NULL);
	expect_saved(fetch_within(&target, VIA_NONE, LONG_MS));
	cr_expect_not(strv_contains(&credentials.root_ids, "earlier"));
	cr_expect_not(strv_contains(&services.external, "earlier"));
	cr_expect(strv_contains(&services.of_agents, "consul"));
}

/* ------------------------------------------------------------------------------------------ the file */

static void replace_path(char *other)
{
	free(path);
	path = other;
}

Test(backup, nothing_is_overwritten)
{
	_cleanup_buf_ struct buf file = BUF_INIT(100);
	static const struct apiserver_exec rival[] = { { .pod = "*", .make = make_rival, .context = &whole }, { 0 } };

	apiserver_add(world.server, tunnel_whole, rival, NULL);
	cr_assert_eq(save(VIA_EXEC), -1);
	for (size_t i = 0; i < 2; i++) {
		cr_assert_eq(world.err.kind, ERR_CONFIG);
		cr_assert(str_ends_with(world.err.message, "/backup.tgz already exists"), "%s", world.err.message);
		expect_hint("the file was not overwritten: choose another name");
		cr_assert_eq(count_files(), 1);
		cr_assert_eq(save(VIA_TUNNEL), -1);
	}
	cr_assert_eq(apiserver_count(world.server, NULL, "*/portforward"), 0, "that was known before");
	err_release(&world.err);
	cr_assert_eq(file_read(path, &file, &world.err), 0);
	cr_assert_str_eq(buf_text(&file), "rival");
}

Test(backup, a_link_that_leads_nowhere_is_not_followed)
{
	apiserver_add(world.server, tunnel_whole, NULL, NULL);
	cr_assert_eq(symlink("nowhere", path), 0);
	cr_assert_eq(save(VIA_NONE), -1);
	cr_assert_eq(world.err.kind, ERR_CONFIG);
	cr_assert_eq(count_files(), 1);
}

Test(backup, names_that_cannot_be)
{
	apiserver_add(world.server, tunnel_whole, NULL, NULL);
	replace_path(file_join(directory, "no/backup.tgz"));
	expect_failure(save(VIA_NONE), ERR_CONFIG, "/no/: No such file or directory");
	replace_path(file_join(directory, ""));
	expect_failure(save(VIA_NONE), ERR_CONFIG, "is not a file name");
	replace_path(file_join(directory, ".."));
	expect_failure(save(VIA_NONE), ERR_CONFIG, "is not a file name");
	replace_path(xstrdup(""));
	expect_failure(save(VIA_NONE), ERR_CONFIG, "\"\" is not a file name");
	replace_path(xstrdup("/dev/null/backup.tgz"));
	expect_failure(save(VIA_NONE), ERR_CONFIG, "cannot write /dev/null/backup.tgz: ");
	replace_path(xstrdup("/proc/backup.tgz"));
	expect_failure(save(VIA_NONE), ERR_CONFIG, "cannot write /proc/backup.tgz: ");
	cr_assert_eq(apiserver_request_total(world.server), 0, "Consul was asked for nothing");
}

/* A disk of memory cards and some network file systems. */
Test(backup, a_disk_without_hard_links)
{
	static const struct apiserver_exec rival[] = { { .pod = "*", .make = make_rival, .context = &whole }, { 0 } };

	apiserver_add(world.server, tunnel_whole, rival, NULL);
	linkat_fails = EPERM;
	expect_saved(save(VIA_NONE));
	unlink(path);
	cr_assert_eq(save(VIA_EXEC), -1);
	cr_assert(str_ends_with(world.err.message, "/backup.tgz already exists"), "%s", world.err.message);
	cr_assert_eq(count_files(), 1);
}

Test(backup, a_full_disk)
{
	apiserver_add(world.server, tunnel_whole, NULL, NULL);
	fsync_fails = ENOSPC;
	expect_failure(save(VIA_NONE), ERR_CONFIG, "/backup.tgz: No space left on device");
	expect_hint("free some space, or choose a file on another disk");
}

/* As a quota, or a disk that is full already. */
Test(backup, a_disk_that_takes_no_more)
{
	const struct rlimit limit = { .rlim_cur = 1000, .rlim_max = 1000 };

	apiserver_add(world.server, tunnel_whole, exec_whole, NULL);
	signal(SIGXFSZ, SIG_IGN);
	cr_assert_eq(setrlimit(RLIMIT_FSIZE, &limit), 0);
	expect_failure(save(VIA_NONE), ERR_CONFIG, "/backup.tgz: File too large");
	cr_assert_eq(strncmp(world.err.message, "cannot write /tmp/", 18), 0, "%s", world.err.message);
	cr_assert_eq(apiserver_count(world.server, NULL, "*/exec"), 0);
	expect_failure(save(VIA_EXEC), ERR_CONFIG, "/backup.tgz: File too large");
}

Test(backup, an_interrupt_leaves_nothing)
{
	static const struct apiserver_exec hangs[] = { { .pod = "*", .answer = { .end = EXEC_HANG } }, { 0 } };
	int ends[2];

	apiserver_add(world.server, NULL, hangs, NULL);
	cr_assert_eq(pipe(ends), 0);
	cr_assert_eq(write(ends[1], "", 1), 1);
	loop_set_interrupt(world.loop, ends[0]);
	expect_failure(save(VIA_EXEC), ERR_INTERRUPTED, "");
	expect_failure(save(VIA_TUNNEL), ERR_INTERRUPTED, "");
	expect_failure(save(VIA_NONE), ERR_INTERRUPTED, "");
	close(ends[0]);
	close(ends[1]);
}
