/* Saving a snapshot by exec: what the script that runs in the container does there, with a consul of the test's own. */
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "save_scene.h"
#include "support/run.h"

static int refusals; /* how often raft cannot take a snapshot yet */

static void make_output(void *context, const struct exec_request *request, struct exec_answer *answer)
{
	(void)context;
	(void)request;
	if (refusals > 0) {
		refusals--;
		answer->exit_code = 1;
		answer->error_output =
		    "Error saving snapshot: Unexpected response code: 500 (Raft error when taking snapshot: "
		    "cannot take snapshot now, wait until the configuration entry at 45 has been applied)\n";
		return;
	}
	answer->output = archive;
	answer->output_length = archive_length;
}

static const struct apiserver_exec execs[] = { { .pod = "consul-0", .make = make_output }, { 0 } };

TestSuite(backup_script, .init = set_up, .fini = tear_down, .timeout = 300);

/* Saves a snapshot; the server has the script then. */
static void save(void)
{
	apiserver_add(world.server, NULL, execs, NULL);
	cr_assert_eq(fetch_within(&(struct snapshot_target){ .path = path }, VIA_EXEC, LONG_MS), 0, "%s",
	             world.err.message);
}

static void write_consul(const char *text)
{
	_cleanup_free_ char *name = file_join(directory, "bin/consul");

	write_file(name, text);
	cr_assert_eq(chmod(name, 0755), 0);
}

/* Runs the script that exec was given with this shell, a consul of ours, and a temporary directory, NAME in ours. */
static void run_script(const char *temporary, struct run_result *result)
{
	const struct apiserver_request *request = apiserver_find(world.server, NULL, "*/exec", 0);
	_cleanup_free_ char *text = apiserver_request_query(request, "command", 2);
	_cleanup_free_ char *script = xasprintf("PATH=%s/bin:$PATH\n%s", directory, text);
	_cleanup_free_ char *place = xasprintf("TMPDIR=%s/%s", directory, temporary);
	const char *environment[] = { place, NULL };

	run_program(
	    &(struct run_options){ .program = "/bin/sh", .argv = RUN_ARGV("-c", script), .environment = environment },
	    result);
}

static bool is_empty(const char *name)
{
	_cleanup_free_ char *full = file_join(directory, name);

	return rmdir(full) == 0 && mkdir(full, 0755) == 0;
}

Test(backup_script, the_script_gives_the_archive_alone_and_leaves_nothing)
{
	_cleanup_free_ char *bin = file_join(directory, "bin"), *temporary = file_join(directory, "a b");
	struct run_result result;

	save();
	cr_assert(mkdir(bin, 0755) == 0 && mkdir(temporary, 0755) == 0);

	write_consul(
	    "#!/bin/sh\necho noise\n[ \"$1 $2\" = 'snapshot save' ] && cat \"${0%/*}/../backup.tgz\" >\"$3\"\n");
	run_script("a b", &result);
	cr_assert_eq(result.exit_code, 0, "%s", result.error_output);
	cr_assert_eq(result.output_length, archive_length);
	cr_assert(memcmp(result.output, archive, archive_length) == 0);
	cr_assert_str_eq(result.error_output, "noise\n");
	cr_assert(is_empty("a b"));
	run_result_release(&result);

	write_consul("#!/bin/sh\necho half >\"$3\"; echo words >&2; exit 5\n");
	run_script("a b", &result);
	cr_assert_eq(result.exit_code, 5);
	cr_assert_str_eq(result.output, "");
	cr_assert_str_eq(result.error_output, "words\n");
	cr_assert(is_empty("a b"));
	run_result_release(&result);

	write_consul("#!/bin/sh\nkill -TERM $PPID; echo half >\"$3\"\n");
	run_script("a b", &result);
	cr_assert_eq(result.exit_code, 143);
	cr_assert(is_empty("a b"));
	run_result_release(&result);

	run_script("nowhere", &result);
	cr_assert_eq(result.exit_code, 73);
	run_result_release(&result);
}

/* As for some seconds after servers have joined or left. */
Test(backup_script, is_run_again_when_it_is_too_early)
{
	refusals = 1;
	save();
	cr_expect_eq(refusals, 0);
	cr_expect_eq(apiserver_count(world.server, NULL, "*/exec"), 2);
}
