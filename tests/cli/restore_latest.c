/* `snapshot restore` with a scheduled snapshot. The temporary pod is scripted; tests/e2e/backup/restore_latest.sh has a
 * real one. */
#include "cli.h"

#include <stdio.h>

#include "scripted.h"

#define FULL  "consul-2026-01-01T030000Z.k100-s3-t5-i500-caaaaaa.verified.snap"
#define EMPTY "consul-2026-01-02T030000Z.k0-s3-t5-i20-cbbbbbb.verified.snap"

/* The scripted cluster allows exec only in its own pods, so the temporary pod has the name of a server. */
static const struct apiserver_route routes[] = {
	{ .path = "*/persistentvolumeclaims/consul-snapshots", .answer.body = "{}" },
	{ .method = "POST",
	  .path = "*/jobs",
	  .answer = { .status = 201, .body = "{\"metadata\":{\"name\":\"reader\"}}" } },
	{ .method = "DELETE", .path = "*/jobs/reader", .answer.body = "{}" },
	{ .path = "*/pods",
	  .query = "reader",
	  .answer.body = "{\"items\":[{\"metadata\":{\"name\":\"consul-2\",\"namespace\":\"consul\"},"
	                 "\"spec\":{\"containers\":[{\"name\":\"snapshot\"}]},\"status\":{\"phase\":\"Running\","
	                 "\"containerStatuses\":[{\"name\":\"snapshot\",\"state\":{\"running\":{}}}]}}]}" },
	{ .pod = "*", .method = "PUT", .path = "/v1/snapshot", .answer = { .status = 500, .body = "leadership lost" } },
	{ 0 },
};

static char archive[65536];
enum { LIST, READ };
static struct apiserver_exec execs[] = {
	[LIST] = { .pod = "*", .command = "*list_claim", .answer.output = "5000 " FULL "\n" },
	[READ] = { .pod = "*", .command = "*read_claim " FULL, .answer.output = archive, .times = 1 },
	{ .pod = "*", .command = "*hold", .answer.end = EXEC_HANG },
	{ 0 },
};

static void read_archive(void)
{
	FILE *file = fopen(ARCHIVE, "rb");

	cr_assert(file);
	execs[READ].answer.output_length = fread(archive, 1, sizeof(archive), file);
	fclose(file);
}

TestSuite(restore_latest, .init = read_archive, .timeout = 300);

static void expect(const char *operand, int exit_code, const char *text, bool is_sent)
{
	_cleanup_changes_ struct cluster_changes changes = { .cluster = cluster_start(
		                                                 &(struct cluster_options){ .count = 3 }) };
	struct apiserver *api = cluster_api(changes.cluster);
	const struct apiserver_request *sent;

	cluster_changes_begin(&changes);
	apiserver_add(api, routes, execs, NULL);
	cli_expect_on(changes.cluster, RUN_ARGV("snapshot", "restore", operand, "--yes", "--no-undo"), exit_code, text);
	cr_expect_eq(apiserver_count(api, "DELETE", "*/jobs/reader"), 1);
	sent = apiserver_find(api, "PUT", "/v1/snapshot", 0);
	cr_assert_eq(sent != NULL, is_sent);
	if (sent)
		cr_expect(sent->body_length == execs[READ].answer.output_length &&
		          memcmp(sent->body, archive, sent->body_length) == 0);
}

Test(restore_latest, sends_the_file_and_resumes_with_the_same_snapshot)
{
	expect("latest", 1, "to repeat the restore: kubectl consul snapshot restore 2026-01-01T03:00:00Z --yes", true);
}

Test(restore_latest, names_the_snapshot_from_before_a_loss_and_accepts_its_time_or_name)
{
	execs[LIST].answer.output = "5000 " FULL "\n4000 " EMPTY "\n";
	expect("latest", 4, "100 keys, test restore passed): kubectl consul snapshot restore 2026-01-01T03:00:00Z",
	       false);
	expect("2026-01-01T03:00:00Z", 1, "Restoring snapshot 2026-01-01T03:00:00Z", true);
	expect(FULL, 1, "Restoring snapshot 2026-01-01T03:00:00Z", true);
}

Test(restore_latest, fails_if_the_snapshot_does_not_exist)
{
	expect(EMPTY, 1, "found no file and no scheduled snapshot", false);
	execs[LIST].answer.output = "";
	expect("latest", 1, "no snapshot from this schedule", false);
}

Test(restore_latest, never_sends_a_truncated_snapshot)
{
	execs[READ].answer.output_length--;
	expect("latest", 1, "nothing was restored", false);
}

Test(restore_latest, never_sends_a_damaged_snapshot)
{
	archive[execs[READ].answer.output_length / 2] ^= 1;
	expect("latest", 1, "nothing was restored", false);
}

Test(restore_latest, explains_a_missing_schedule)
{
	static const struct apiserver_route no_claim[] = { { .path = "*/consul-snapshots", .answer.status = 404 },
		                                           { 0 } };
	_cleanup_cluster_ struct cluster *cluster =
	    cluster_start(&(struct cluster_options){ .count = 3, .api.routes = no_claim });

	cli_expect_on(cluster, RUN_ARGV("snapshot", "restore", "latest"), 1, "has no snapshot schedule");
}

Test(restore_latest, explains_the_operand_after_a_typo)
{
	_cleanup_result_ struct run_result result = { 0 };

	cli_run(NULL, RUN_ARGV("snapshot", "restore", "lastest"), &result);
	cli_assert_exit(&result, 1);
	cr_expect(cli_says(&result, "pass latest or a SAVED time"), "%s", result.error_output);
}

Test(restore_latest, does_not_blame_the_operand_if_the_listing_fails)
{
	execs[LIST].answer.exit_code = 1;
	expect("latest", 1, "error: nothing was restored: cannot read persistentvolumeclaim", false);
}
