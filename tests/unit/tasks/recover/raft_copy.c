/* consul/raft_copy: the real tar of a directory that is as still as Consul's, and of one that is not. */
#include "tasks/recover/raft_copy.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <criterion/criterion.h>

#include "support/run.h"
#include "unit/consul/shell_scene.h"
#include "util/clock.h"
#include "util/file.h"
#include "util/mem.h"
#include "util/str.h"

static struct shell_scene scene;
static char *target; /* directory of the copy */
static char *path;
static uint64_t bytes;
static struct raft_copy more; /* what a test adds to the request */

enum { PAGE = 4096, PAGES = 8, LOG_PAGE = 6 };

static void put_number(unsigned char *at, uint64_t number, size_t size)
{
	for (size_t i = 0; i < size; i++)
		at[i] = (unsigned char)(number >> (8 * i));
}

/* An element of the root page: a bucket with a name of four letters, its own root page, and one byte of content. */
static void put_bucket(unsigned char *root, size_t index, const char *name, uint64_t page, uint64_t content)
{
	unsigned char *element = root + 16 + 16 * index;

	put_number(element + 4, 100 + 50 * index, 4);
	put_number(element + 8, 4, 4);
	put_number(element + 12, 17, 4);
	memcpy(element + 100 + 50 * index, name, 4);
	put_number(element + 104 + 50 * index, page, 8);
	put_number(element + 120 + 50 * index, content, 1);
}

/* A BoltDB file after this transaction, from the format's description. Its root and freelist take turns between two
 * places. */
static void write_store(const char *name, uint64_t transaction, uint64_t log_page)
{
	static unsigned char pages[PAGES][PAGE];
	_cleanup_free_ char *file_path = file_join(scene.directory, name);
	FILE *file = fopen(file_path, "w");

	memset(pages, 0, sizeof(pages));
	for (uint64_t id = 0; id < PAGES; id++)
		put_number(pages[id], id, 8);
	for (uint64_t number = transaction - 1; number <= transaction; number++) {
		unsigned char *meta = pages[number % 2], *root = pages[2 + number % 2];

		put_number(meta + 16, 0xED0CDAED, 4);
		put_number(meta + 24, PAGE, 4);
		put_number(meta + 32, 2 + number % 2, 8);
		put_number(meta + 48, 4 + number % 2, 8);
		put_number(meta + 64, number, 8);
		put_number(root + 8, 2, 2);
		put_number(root + 10, 2, 2);
		put_bucket(root, 0, "conf", 0, number);
		put_bucket(root, 1, "logs", log_page, 0);
		put_number(pages[4 + number % 2] + 16, number, 8);
	}
	cr_assert(file && fwrite(pages, sizeof(pages), 1, file) == 1 && fclose(file) == 0);
}

static void set_up(void)
{
	shell_scene_start(&scene);
	target = file_join(scene.directory, "copy");
	path = NULL;
	shell_scene_mkdir(&scene, "data/raft");
	write_store("data/raft/raft.db", 10, LOG_PAGE);
	shell_scene_write(&scene, "data/node-id", "an id");
	shell_scene_mkdir(&scene, "data/serf");
}

static void tear_down(void)
{
	free(target);
	free(path);
	shell_scene_stop(&scene);
}

TestSuite(raft_copy, .init = set_up, .fini = tear_down, .timeout = 300);

static int save_within(int64_t milliseconds)
{
	struct reality *reality = &scene.reality;
	struct raft_copy copy = more;

	copy.server = &reality->seen.servers[0];
	copy.data_dir = scene.data_dir;
	copy.directory = target;
	err_release(&reality->err);
	return raft_copy_save(reality->client, &copy, clock_monotonic_ms() + milliseconds, &path, &bytes,
	                      &reality->err);
}

static void expect_saved(void)
{
	struct stat info;

	cr_assert_eq(save_within(SCENE_LONG_MS), 0, "%s", scene.reality.err.message);
	cr_expect(str_ends_with(path, "/copy/consul-0.tar"), "%s", path);
	cr_assert_eq(stat(path, &info), 0);
	cr_expect_eq((uint64_t)info.st_size, bytes);
	cr_expect_eq(info.st_mode & 0777, 0600);
}

static void expect_failure(int status, enum err_kind kind, const char *words)
{
	const struct err *err = &scene.reality.err;

	cr_assert_eq(status, -1);
	cr_expect_eq(err->kind, kind, "%d: %s", (int)err->kind, err->message);
	cr_expect(strstr(err->message, words), "\"%s\" is not in: %s", words, err->message);
	cr_expect_null(path);
	cr_expect_not(shell_scene_has(&scene, "copy"), "something is left behind");
}

static void expect_listed(const char *expected)
{
	struct run_result result;

	run_program(&(struct run_options){ .program = "/bin/sh", .argv = RUN_ARGV("-c", "tar -tf \"$0\"", path) },
	            &result);
	cr_expect_str_eq(result.output, expected);
	run_result_release(&result);
}

/* This script is the container's tar. Within the script, tar is the real program. */
static void put_tar(const char *script)
{
	_cleanup_free_ char *text = xasprintf("#!/bin/sh\nPATH=${PATH#\"${0%%/tar}\":}\n%s", script);
	_cleanup_free_ char *tar = file_join(scene.directory, "bin/tar");

	shell_scene_mkdir(&scene, "bin");
	shell_scene_write(&scene, "bin/tar", text);
	cr_assert_eq(chmod(tar, 0755), 0);
	replace_string(&scene.prologue, xasprintf("%sPATH=$D/bin:$PATH\n", scene.prologue));
}

Test(raft_copy, has_the_raft_directory_and_the_id)
{
	struct stat info;

	shell_scene_run_scripts(&scene);
	expect_saved();
	expect_listed("node-id\nraft/\nraft/raft.db\n");
	cr_assert_eq(stat(target, &info), 0);
	cr_expect_eq(info.st_mode & 0777, 0700);
}

Test(raft_copy, goes_without_an_id)
{
	_cleanup_free_ char *id = file_join(scene.data_dir, "node-id");

	shell_scene_run_scripts(&scene);
	cr_assert_eq(unlink(id), 0);
	expect_saved();
	expect_listed("raft/\nraft/raft.db\n");
}

/* The store in the copy has these pages as the file of this name has them. */
static void expect_pages(const char *store, const char *name, const char *pages)
{
	_cleanup_free_ char *script =
	    xasprintf("cd %s && tar -xf %s && for p in %s; do cmp -i $((p * %d)) -n %d %s %s || exit; done",
	              scene.directory, path, pages, PAGE, PAGE, store, name);
	struct run_result result;

	run_program(&(struct run_options){ .program = "/bin/sh", .argv = RUN_ARGV("-c", script) }, &result);
	cr_expect_eq(result.exit_code, 0, "%s%s", result.output, result.error_output);
	run_result_release(&result);
}

Test(raft_copy, votes_during_the_copy_are_taken_back)
{
	shell_scene_run_scripts(&scene);
	shell_scene_mkdir(&scene, "data/raft/wal");
	write_store("data/raft/wal/wal-meta.db", 10, LOG_PAGE);
	write_store("before", 10, LOG_PAGE);
	write_store("later", 15, LOG_PAGE);
	put_tar("cp ../later raft/raft.db; cp ../later raft/wal/wal-meta.db; tar \"$@\"\n"
	        "echo 'tar: raft/raft.db: file changed as we read it' >&2; exit 1\n");
	expect_saved();
	expect_pages("raft/raft.db", "before", "0 1 2 4 6");
	expect_pages("raft/wal/wal-meta.db", "before", "0 1 2 4 6");
}

Test(raft_copy, begins_again_when_the_log_has_changed)
{
	shell_scene_run_scripts(&scene);
	write_store("later", 15, LOG_PAGE + 1);
	put_tar("tar \"$@\"; cp ../later raft/raft.db\n");
	expect_saved();
	expect_pages("raft/raft.db", "later", "0 1 3 5 7");
}

Test(raft_copy, gives_up_on_a_log_that_keeps_changing)
{
	shell_scene_run_scripts(&scene);
	write_store("other", 15, LOG_PAGE + 1);
	put_tar("tar \"$@\"; mv raft/raft.db ../x; mv ../other raft/raft.db; mv ../x ../other\n");
	expect_failure(save_within(SCENE_LONG_MS), ERR_CONFLICT,
	               "/data/raft changed during each of 3 attempts to copy it");
}

static int refuse_log(void *context, struct err *err)
{
	(void)context;
	return err_set(err, ERR_CONFLICT, "the log has grown");
}

Test(raft_copy, is_not_kept_if_raft_tells_of_another_log)
{
	shell_scene_run_scripts(&scene);
	more.check_log = refuse_log;
	expect_failure(save_within(SCENE_LONG_MS), ERR_CONFLICT, "the log has grown");
}

Test(raft_copy, reads_the_head_again_if_a_vote_comes_in_between)
{
	shell_scene_run_scripts(&scene);
	write_store("later", 15, LOG_PAGE);
	replace_string(&scene.prologue,
	               xasprintf("dd() { command dd \"$@\"; cp %s/later \"$f\"; }\n", scene.directory));
	expect_saved();
	expect_pages("raft/raft.db", "later", "0 1 3 5 6");
}

Test(raft_copy, an_archive_without_its_end_is_not_kept)
{
	shell_scene_run_scripts(&scene);
	put_tar("tar \"$@\" | head -c 5120\n");
	expect_failure(save_within(SCENE_LONG_MS), ERR_INVALID, "the tar archive is truncated");
}

Test(raft_copy, says_what_is_missing)
{
	shell_scene_run_scripts(&scene);
	replace_string(&scene.prologue, xstrdup("command() { [ \"$2\" != od ]; }\n"));
	expect_failure(save_within(SCENE_LONG_MS), ERR_FAILED, "requires tar, dd and od");
	replace_string(&scene.prologue, xstrdup(""));
	put_tar("echo 'tar: raft/raft.db: Permission denied' >&2\nexit 2\n");
	expect_failure(save_within(SCENE_LONG_MS), ERR_FAILED,
	               "failed with exit code 2: tar: raft/raft.db: Permission denied");
	replace_string(&scene.data_dir, xstrdup("/nowhere"));
	expect_failure(save_within(SCENE_LONG_MS), ERR_FAILED, "directory /nowhere/raft does not exist");
}

Test(raft_copy, never_replaces_a_file)
{
	_cleanup_free_ char *text = NULL;

	shell_scene_run_scripts(&scene);
	shell_scene_mkdir(&scene, "copy");
	shell_scene_write(&scene, "copy/consul-0.tar", "of another day");
	cr_assert_eq(save_within(SCENE_LONG_MS), -1);
	cr_expect_eq(scene.reality.err.kind, ERR_CONFIG);
	cr_expect(strstr(scene.reality.err.message, "consul-0.tar already exists"), "%s", scene.reality.err.message);
	text = shell_scene_read(&scene, "copy/consul-0.tar");
	cr_expect_str_eq(text, "of another day");
	cr_expect_eq(scene.scripts, 0);
}

Test(raft_copy, wants_the_parent_of_its_directory)
{
	shell_scene_run_scripts(&scene);
	replace_string(&target, file_join(scene.directory, "no/copy"));
	expect_failure(save_within(SCENE_LONG_MS), ERR_CONFIG, "cannot create directory ");
}

Test(raft_copy, a_name_cannot_lead_elsewhere)
{
	replace_string(&scene.reality.seen.servers[0].name, xstrdup("../consul-0"));
	expect_failure(save_within(SCENE_LONG_MS), ERR_INVALID, "cannot be a file name");
	replace_string(&scene.reality.seen.servers[0].name, xstrdup("consul-0"));
	scene.reality.seen.servers[0].has_pod = false;
	expect_failure(save_within(SCENE_LONG_MS), ERR_NOT_FOUND, "no Consul container");
}

Test(raft_copy, an_incomplete_copy_is_not_kept)
{
	static const struct apiserver_exec rows[] = {
		{ .pod = "*", .answer = { .output = "half", .end = EXEC_CLOSE }, .times = 1 },
		{ .pod = "*",
		  .answer = { .end = EXEC_FAILURE, .text = "exec: \\\"sh\\\": executable file not found in $PATH" } },
		{ 0 },
	};
	static const struct apiserver_exec hangs[] = {
		{ .pod = "*", .command = "*exec tar*", .answer = { .output = "half", .end = EXEC_HANG } },
		{ .pod = "*" },
		{ 0 }
	};
	int64_t ms = PATIENCE_SHORT_MS;

	apiserver_add(scene.reality.server, NULL, rows, NULL);
	expect_failure(save_within(SCENE_LONG_MS), ERR_PROTOCOL, "without the command");
	expect_failure(save_within(SCENE_LONG_MS), ERR_FAILED, "has no shell");
	apiserver_add(scene.reality.server, NULL, hangs, NULL);
	for (expect_failure(save_within(ms), ERR_TIMEOUT, "timed out"); !scene.reality.err.hint;
	     expect_failure(save_within(ms), ERR_TIMEOUT, "timed out"))
		ms = patience_more(ms);
	cr_expect_str_eq(scene.reality.err.hint, "received 4 bytes: allow more time with --timeout");
}
