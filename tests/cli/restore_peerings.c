/*
 * `snapshot restore`: which peering records are uploaded. The stand-in for Consul has no peerings, so a hook adds their
 * records to its snapshots. tests/e2e/clients/peering_changes.sh shows what a real Consul does with the upload.
 */
#include "restore_stage.h"

#include "support/archive.h"
#include "util/gzip.h"

/* Each record contains one of the words in `markers`, after the three letters of AGE. */
#define PEERING_RECORDS(AGE)                                                                                           \
	"\x23\xae\x0a\x02p1\x12\x08" AGE "-peer"                                                                       \
	"\x26\xaa" AGE "-bundle"                                                                                       \
	"\x28\xaa" AGE "-secret"                                                                                       \
	"\x00\x82\xa4Node\xaa" AGE "-import\xa8PeerName\xa1p"                                                          \
	"\x16\xbd\xb1"                                                                                                 \
	"exported-services\xaa" AGE "-export"
#define OTHER_DATA                                                                                                     \
	"\x00\x82\xa4Node\xa9own-agent\xa8PeerName\xa0"                                                                \
	"\x16\xb1\xb0service-defaults"

static const char saved_records[] = PEERING_RECORDS("old") OTHER_DATA, current_records[] = PEERING_RECORDS("new");
static const char *const markers[] = { "-peer", "-bundle", "-secret", "-import", "-export" };

#define ACCEPTED_PEERING "[{\"ID\":\"p1\",\"Name\":\"new-peer\",\"State\":\"ACTIVE\"}]"

struct peered {
	const char *list; /* The response to /v1/peerings, or NULL if the request fails. */
	bool has_records;
	struct buf upload;
};

TestSuite(restore_peerings, .timeout = 300);

static void enable_peering(struct live *live, const struct apiserver_request *request, struct http_answer *answer)
{
	cJSON *self;

	answer->status = 0;
	live_answer_consul(live, request, answer);
	if (answer->status != 200)
		return;
	self = cJSON_Parse(answer->body);
	json_set(json_member(self, "DebugConfig"), "PeeringEnabled", json_bool(true));
	buf_clear(&answer->scratch);
	live_answer_json(answer, 200, self);
}

static void answer_as_peered(void *context, struct trial *trial, const struct apiserver_request *request,
                             struct http_answer *answer)
{
	struct peered *peered = context;

	if (restore_is_request(request, "GET", "/v1/agent/self")) {
		enable_peering(trial->live, request, answer);
	} else if (restore_is_request(request, "GET", "/v1/peerings")) {
		live_answer_text(answer, peered->list ? 200 : 400, peered->list ? peered->list : "no list");
	} else if (restore_is_request(request, "GET", "/v1/snapshot") && peered->has_records) {
		live_save_snapshot(trial->live, current_records, sizeof(current_records) - 1, &answer->scratch);
		answer->status = 200;
		answer->body = answer->scratch.data;
		answer->length = answer->scratch.len;
	} else if (restore_is_request(request, "PUT", "/v1/snapshot")) {
		cr_expect_eq(gzip_decompress(request->body, request->body_length, &peered->upload), 0);
	}
}

static bool has_text(const struct buf *upload, const char *text)
{
	return memmem(buf_text(upload), upload->len, text, strlen(text)) != NULL;
}

/* `expected` has a letter for each marker: the upload has the (o)ld record, the (n)ew record, or neither (-). */
static struct trial restore_and_expect(struct stage *stage, const char *options, struct peered peered,
                                       const char *expected)
{
	const struct trial_options hooks = { .options = options, .on_request = answer_as_peered, .context = &peered };
	struct trial trial;

	peered.upload = (struct buf)BUF_INIT(ARCHIVE_MAX);
	trial = restore_try(stage, RESTORE " --yes", hooks, 0);
	for (size_t i = 0; i < ARRAY_SIZE(markers); i++) {
		_cleanup_free_ char *saved = xasprintf("old%s", markers[i]), *current = xasprintf("new%s", markers[i]);

		cr_expect_eq(has_text(&peered.upload, saved), expected[i] == 'o', "%s", saved);
		cr_expect_eq(has_text(&peered.upload, current), expected[i] == 'n', "%s", current);
	}
	cr_expect(has_text(&peered.upload, "own-agent") && has_text(&peered.upload, "service-defaults"));
	buf_release(&peered.upload);
	return trial;
}

static struct stage stage_with_saved_peering(const char *deploy)
{
	struct stage stage = stage_of(&(struct scenario){ .name = "peered" });

	stage_run(&stage, deploy);
	live_set_key(stage.live, "shop/price", "1");
	restore_write_snapshot(&stage, "old.snap", saved_records, sizeof(saved_records) - 1);
	return stage;
}

static void expect_kept(const char *deploy, const char *options)
{
	_cleanup_stage_ struct stage stage = stage_with_saved_peering(deploy);
	_cleanup_trial_ struct trial trial =
	    restore_and_expect(&stage, options, (struct peered){ ACCEPTED_PEERING, .has_records = true }, "nnnnn");
	_cleanup_free_ char *command = restore_printed_command(&trial, "need the following steps");

	cli_assert_says(&trial.result, "with their exports and imports: new-peer.");
	cli_assert_says(&trial.result, "creates a new one): old-peer.");
	cr_expect(str_starts_with(command, "restart "), "%s", command);
}

Test(restore_peerings, the_current_peerings_stay_even_if_the_acls_are_restored)
{
	expect_kept("deploy", "--restore-acls");
}

Test(restore_peerings, the_current_peerings_stay_without_acls_and_without_an_undo_copy)
{
	expect_kept("deploy --no-acls", "--no-undo");
}

Test(restore_peerings, a_cluster_without_peerings_gets_only_the_exports)
{
	_cleanup_stage_ struct stage stage = stage_with_saved_peering("deploy --no-acls");
	_cleanup_trial_ struct trial trial = restore_and_expect(&stage, NULL, (struct peered){ .list = "[]" }, "----o");

	cli_assert_says(&trial.result, "creates a new one): old-peer.");
	cr_expect_not(cli_says(&trial.result, "consul restart"));
}

Test(restore_peerings, peerings_that_cannot_be_listed_stay)
{
	_cleanup_stage_ struct stage stage = stage_with_saved_peering("deploy --no-acls");
	_cleanup_trial_ struct trial trial =
	    restore_and_expect(&stage, NULL, (struct peered){ .has_records = true }, "nnnnn");

	cli_assert_says(&trial.result, "not checked: the peerings, which stay as they are");
}

Test(restore_peerings, servers_that_have_lost_their_data_get_their_peerings_back)
{
	_cleanup_stage_ struct stage stage = stage_with_saved_peering("deploy");
	_cleanup_trial_ struct trial trial = { 0 };

	live_lose_data(stage.live);
	trial = restore_and_expect(&stage, NULL, (struct peered){ .list = "[]" }, "ooooo");
	cli_assert_says(&trial.result, "because the cluster has lost its own: old-peer.");
}

Test(restore_peerings, an_unread_list_does_not_cost_lost_servers_their_peerings)
{
	_cleanup_stage_ struct stage stage = stage_with_saved_peering("deploy");
	_cleanup_trial_ struct trial trial = { 0 };

	live_lose_data(stage.live);
	trial = restore_and_expect(&stage, NULL, (struct peered){ 0 }, "ooooo");
	cli_assert_says(&trial.result, "because the cluster has lost its own: old-peer.");
}

Test(restore_peerings, a_peering_that_is_not_listed_keeps_its_current_exports)
{
	_cleanup_stage_ struct stage stage = stage_with_saved_peering("deploy");
	_cleanup_trial_ struct trial trial =
	    restore_and_expect(&stage, NULL, (struct peered){ .list = "[]", .has_records = true }, "nnnnn");

	cli_assert_exit(&trial.result, 0);
}
