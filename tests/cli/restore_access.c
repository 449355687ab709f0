/* `snapshot restore`: who has access afterward, and what the plan says about it. */
#include "restore_stage.h"

#include "scripted.h"

/* On this stage, alice's token is revoked, bob's is newer than the snapshot, and dave's was deleted by hand. */
#define CHANGED_ACCESS "restore-acls"

TestSuite(restore_access, .timeout = 300);

static void add_login_objects(struct live *live)
{
	live_set_acl(live, "roles", "readers", cJSON_Parse("{\"ID\":\"role-1\",\"Name\":\"readers\"}"));
	live_set_acl(live, "auth-methods", "sso", cJSON_Parse("{\"Name\":\"sso\",\"Type\":\"jwt\"}"));
	live_set_acl(
	    live, "binding-rules", "rule-1",
	    cJSON_Parse("{\"ID\":\"rule-1\",\"AuthMethod\":\"sso\",\"BindType\":\"role\",\"BindName\":\"readers\"}"));
}

static void expect_no_changes(const struct trial *trial)
{
	for (size_t i = 0; i < apiserver_request_total(trial->live->api); i++) {
		const struct apiserver_request *request = apiserver_request_at(trial->live->api, i);
		const bool only_asks = str_has_any(request->path, WORDS("/selfsubject", "/acl/authorize"));

		cr_expect(str_equal(request->method, "GET") || only_asks, "%s %s", request->method, request->path);
	}
}

/* ------------------------------------------------------------------------------------------ the choice */

Test(restore_access, by_default_all_kinds_of_acls_stay_as_they_are)
{
	_cleanup_stage_ struct stage stage = stage_named(CHANGED_ACCESS);
	_cleanup_json_ cJSON *before = NULL;
	_cleanup_trial_ struct trial trial = { 0 };

	add_login_objects(stage.live);
	restore_add_token(stage.live, 1, "login", "sso");
	before = restore_copy_acls(stage.live);
	trial = restore_try(&stage, RESTORE " --yes -v 9", NO_HOOKS, 0);
	cli_assert_says(&trial.result, "The snapshot has 2 tokens that the cluster does not have.");
	restore_expect_acls(stage.live, before);
	cr_expect_not(restore_has_key(stage.live, "shop/newer"));
	cr_expect_eq(restore_count_uploads(&trial), 1);
	cr_expect_eq(apiserver_count(trial.live->api, "PUT", "/v1/acl/*"), 0);
}

Test(restore_access, the_option_brings_back_all_kinds_of_acls_but_no_revoked_token)
{
	_cleanup_stage_ struct stage stage = stage_named("restore");
	_cleanup_json_ cJSON *saved = NULL;
	_cleanup_trial_ struct trial trial = { 0 };

	add_login_objects(stage.live);
	restore_add_token(stage.live, 1, "dave", NULL);
	stage_run(&stage, "client token alice --read-only");
	restore_write_snapshot(&stage, "old.snap", NULL, 0);
	stage_run(&stage, "client token alice --remove");
	saved = restore_copy_acls(stage.live);
	restore_delete_token(stage.live, "dave");
	live_set_acl(stage.live, "roles", "readers", NULL);
	live_set_acl(stage.live, "auth-methods", "sso", NULL);
	live_set_acl(stage.live, "binding-rules", "rule-1", NULL);
	trial = restore_try(&stage, RESTORE " --restore-acls --yes -v 9", NO_HOOKS, 0);
	cli_assert_says(&trial.result, "Tokens that stay revoked: 1.");
	restore_expect_acls(stage.live, saved);
	cr_expect_eq(apiserver_count(trial.live->api, "DELETE", "/v1/acl/token/*"), 0);
}

Test(restore_access, a_snapshot_of_other_servers_is_restored_by_either_printed_command)
{
	static const char *const labels[] = { "to copy only its data", "to rebuild that cluster here" };
	_cleanup_stage_ struct stage stage = stage_named("restore-foreign");
	_cleanup_trial_ struct trial refused = restore_try(&stage, RESTORE " --yes", NO_HOOKS, 4);

	expect_no_changes(&refused);
	for (size_t i = 0; i < ARRAY_SIZE(labels); i++) {
		_cleanup_free_ char *command = restore_printed_command(&refused, labels[i]);

		restore_expect(&stage, command, 0, "snapshot restored");
		cr_expect(restore_has_key(stage.live, "shop/foreign"));
		cr_expect(restore_find_token(stage.live, "web"));
		cr_expect_eq(restore_find_token(stage.live, "carol") != NULL, i == 1, "%s", command);
	}
}

Test(restore_access, enterprise_records_need_a_choice)
{
	static const char record[] = "\x40\x81\xa4Name\xa4team";
	_cleanup_stage_ struct stage stage = stage_named("restore");
	_cleanup_trial_ struct trial refused = { 0 };
	_cleanup_free_ char *command = NULL;

	restore_write_snapshot(&stage, "old.snap", record, strlen(record));
	refused = restore_try(&stage, RESTORE " --yes", NO_HOOKS, 4);
	cli_assert_says(&refused.result, "Consul Enterprise");
	cli_assert_says(&refused.result, "--restore-acls -n");
	expect_no_changes(&refused);
	command = restore_printed_command(&refused, "only its data");
	restore_expect(&stage, command, 0, "The ACLs stay as they are");
}

Test(restore_access, a_snapshot_without_acls_needs_no_choice_and_leaves_the_acls)
{
	_cleanup_stage_ struct stage stage = stage_named("restore");
	_cleanup_json_ cJSON *before = restore_copy_acls(stage.live);

	restore_expect(&stage, "snapshot restore " ARCHIVE " --yes", 0, "The ACLs stay as they are");
	restore_expect_acls(stage.live, before);
	cr_expect_not(restore_has_key(stage.live, "shop/price"));
	restore_expect(&stage, "snapshot restore " ARCHIVE " --yes --restore-acls", 0, "The ACLs stay as they are");
	restore_expect_acls(stage.live, before);
}

Test(restore_access, records_that_do_not_end_with_the_file_are_refused_before_any_write)
{
	static const char *const endings[] = { "\x02", "\x02\x81\xa3Key\xa9sho", "\x11\x82\xa1x\x01", "\x02\xc1" };
	_cleanup_stage_ struct stage stage = stage_named("restore");

	for (size_t i = 0; i < ARRAY_SIZE(endings); i++) {
		_cleanup_trial_ struct trial trial = { 0 };

		restore_write_snapshot(&stage, "old.snap", endings[i], strlen(endings[i]));
		trial = restore_try(&stage, RESTORE " --yes", NO_HOOKS, 1);
		cli_assert_says(&trial.result, "old.snap has a record that is invalid or incomplete");
		expect_no_changes(&trial);
	}
}

/* ------------------------------------------------------------------------ changes during the restore */

/* After each of the first `times` copies, `change` runs before the next request. */
struct writer {
	void (*change)(struct live *live, int number);
	int times;
	int copies, changes;
};

static void write_after_copy(void *context, struct trial *trial, const struct apiserver_request *request,
                             struct http_answer *answer)
{
	struct writer *writer = context;

	(void)answer;
	if (writer->changes < writer->copies && writer->changes < writer->times)
		writer->change(trial->live, ++writer->changes);
	writer->copies += restore_is_request(request, "GET", "/v1/snapshot");
}

static struct trial restore_beside(struct stage *stage, const char *options, struct writer *writer, int exit_code)
{
	const struct trial_options hooks = { .options = options, .on_request = write_after_copy, .context = writer };

	return restore_try(stage, RESTORE " --yes", hooks, exit_code);
}

static void replace_token(struct live *live, int number)
{
	restore_delete_token(live, "bob");
	restore_add_token(live, number, "erin", NULL);
	live_set_key(live, "shop/meanwhile", "1");
}

static void expect_second_copy(const char *options)
{
	_cleanup_stage_ struct stage stage = stage_named(CHANGED_ACCESS);
	struct writer writer = { .change = replace_token, .times = 1 };
	_cleanup_trial_ struct trial trial = restore_beside(&stage, options, &writer, 0);
	_cleanup_free_ char *undo = NULL, *command = NULL;

	cli_assert_says(&trial.result, "the copy is taken again");
	cr_expect_eq(writer.copies, 2);
	cr_expect_eq(restore_count_uploads(&trial), 1);
	cr_expect(restore_find_token(stage.live, "erin") && !restore_find_token(stage.live, "bob"));
	cr_expect_eq(cJSON_GetArraySize(json_get(stage.live->runtime, "copies")), options ? 0 : 1);
	cr_expect_not(restore_has_key(stage.live, "shop/meanwhile"));
	if (str_equal(options, "--no-undo"))
		return;
	undo = restore_printed_command(&trial, "To undo the restore:");
	command = xasprintf("%s --yes", undo);
	restore_expect(&stage, command, 0, "snapshot restored");
	cr_expect(restore_has_key(stage.live, "shop/meanwhile"));
}

Test(restore_access, a_stored_copy_is_taken_again_if_the_acls_change)
{
	expect_second_copy(NULL);
}

Test(restore_access, a_copy_in_a_file_is_taken_again_if_the_acls_change)
{
	expect_second_copy("--snapshot DIR/before.snap");
}

Test(restore_access, the_acls_are_read_again_if_they_change_without_an_undo_copy)
{
	expect_second_copy("--no-undo");
}

Test(restore_access, three_changes_stop_the_restore_and_leave_nothing_unfinished)
{
	_cleanup_stage_ struct stage stage = stage_named(CHANGED_ACCESS);
	struct writer writer = { .change = replace_token, .times = 3 };
	_cleanup_trial_ struct trial trial = restore_beside(&stage, NULL, &writer, 1);
	_cleanup_trial_ struct trial health = { 0 };

	cli_assert_says(&trial.result, "nothing was restored: the ACLs changed after each of 3 copies");
	cr_expect_eq(restore_count_uploads(&trial), 0);
	cr_expect_leq(cJSON_GetArraySize(json_get(stage.live->runtime, "copies")), 1);
	health = restore_try(&stage, "health", NO_HOOKS, 0);
	cr_expect_not(cli_says(&health.result, "CON128"), "%s", health.result.output);
}

static void log_in_and_out(struct live *live, int number)
{
	_cleanup_free_ char *leaving = xasprintf("pod-%d", number), *arriving = xasprintf("new-%d", number);

	restore_delete_token(live, leaving);
	restore_add_token(live, 100 + number, arriving, "sso");
}

Test(restore_access, logins_do_not_stop_the_restore_and_a_logout_stays)
{
	_cleanup_stage_ struct stage stage = stage_named("restore");
	struct writer writer = { .change = log_in_and_out, .times = 3 };
	_cleanup_trial_ struct trial trial = { 0 };

	add_login_objects(stage.live);
	for (int i = 1; i <= 4; i++) {
		_cleanup_free_ char *description = xasprintf("pod-%d", i);

		restore_add_token(stage.live, i, description, "sso");
	}
	restore_write_snapshot(&stage, "old.snap", NULL, 0);
	trial = restore_beside(&stage, NULL, &writer, 0);
	cr_expect_eq(writer.changes, 3);
	cr_expect_eq(restore_count_uploads(&trial), 1);
	cr_expect_not(restore_find_token(stage.live, "pod-1") || restore_find_token(stage.live, "pod-3"));
	cr_expect(restore_find_token(stage.live, "pod-4") && restore_find_token(stage.live, "new-2"));
}

static void revoke_with_plugin(void *context, struct trial *trial)
{
	_cleanup_result_ struct run_result result = { 0 };

	(void)context;
	cli_run(trial->live->kubeconfig, RUN_ARGV("client", "token", "alice", "--remove"), &result);
	cli_assert_exit(&result, 0);
}

static struct stage stage_with_saved_token(void)
{
	struct stage stage = stage_named("restore");

	stage_run(&stage, "client token alice --read-only");
	restore_write_snapshot(&stage, "old.snap", NULL, 0);
	return stage;
}

Test(restore_access, a_token_that_is_revoked_during_the_question_does_not_come_back)
{
	const struct trial_options hooks = { .is_on_terminal = true, .on_question = revoke_with_plugin };
	_cleanup_stage_ struct stage stage = stage_with_saved_token();
	_cleanup_trial_ struct trial trial = restore_try(&stage, RESTORE " --restore-acls", hooks, 0);

	cr_expect_eq(trial.questions, 1);
	cr_expect(trial_has_restored(&trial));
	cr_expect_not(restore_find_token(stage.live, "alice"));
	cr_expect_eq(apiserver_count(trial.live->api, "DELETE", "/v1/acl/token/*"), 1);
}

static void revoke_by_hand(struct live *live, int number)
{
	(void)number;
	restore_delete_token(live, "alice");
}

Test(restore_access, a_token_that_is_deleted_after_the_approval_stops_the_restore_of_acls)
{
	_cleanup_stage_ struct stage stage = stage_with_saved_token();
	struct writer writer = { .change = revoke_by_hand, .times = 1 };
	_cleanup_trial_ struct trial trial = restore_beside(&stage, "--restore-acls", &writer, 4);

	cli_assert_says(&trial.result, "the ACLs have changed since the plan was shown");
	cli_assert_says(&trial.result, "alice");
	cr_expect_eq(restore_count_uploads(&trial), 0);
	cr_expect_not(restore_find_token(stage.live, "alice"));
}

/* -------------------------------------------------------------------------------------- unread objects */

static void expect_unread(const char *path, const char *error, const char *warning)
{
	const struct apiserver_route fails[] = {
		{ .path = path, .answer = { .status = 500, .body = STATUS_FAILURE(500, "InternalError", "broken") } },
		{ 0 },
	};
	const struct apiserver_route denies[] = { { .path = path, .answer = FORBIDDEN("denied") }, { 0 } };
	const char *command = RESTORE " --restore-acls --yes";
	_cleanup_stage_ struct stage stage = stage_named(CHANGED_ACCESS);
	_cleanup_trial_ struct trial failed = restore_try(&stage, command, (struct trial_options){ .first = fails }, 1);
	_cleanup_trial_ struct trial denied = { 0 };

	cli_assert_says(&failed.result, error);
	expect_no_changes(&failed);
	denied = restore_try(&stage, command, (struct trial_options){ .first = denies }, 0);
	cli_assert_says(&denied.result, warning);
}

Test(restore_access, an_unread_secret_is_an_error_and_a_forbidden_one_is_a_warning)
{
	expect_unread("*/secrets/consul-snapshot", "cannot read secret/consul-snapshot",
	              "not checked: whether the token in secret/consul-snapshot keeps working");
}

Test(restore_access, an_unread_record_is_an_error_and_a_forbidden_one_is_a_warning)
{
	expect_unread("*/configmaps/consul-clients", "configmap/consul-clients",
	              "not checked: which tokens were revoked");
}

/* --------------------------------------------------------------------------------------- many clients */

#define FIRST_CLIENT "app-000"

enum { NUMBER_DIGITS = 3, UUID_VERSION_AT = 14 };

/* Returns a copy of the JSON value with every identifier of the first client replaced. */
static cJSON *copy_for_client(const cJSON *json, const struct strv *identifiers, int number)
{
	_cleanup_free_ char *text = json_text(json), *digits = xasprintf("%0*d", NUMBER_DIGITS, number);

	ARRAY_FOR_EACH (identifier, identifiers->items, identifiers->count) {
		const bool is_name = str_equal(*identifier, FIRST_CLIENT);

		for (char *at = text; (at = strstr(at, *identifier)); at++) {
			/* With another UUID version, a copy never has the random ID of the first client. */
			if (!is_name)
				at[UUID_VERSION_AT] = '5';
			memcpy(at + (is_name ? strlen("app-") : UUID_VERSION_AT + 1), digits, NUMBER_DIGITS);
		}
	}
	return cJSON_Parse(text);
}

/* Copies the objects of the first client, which is much faster than a run of `client app` for each one. */
static void add_clients(struct live *live, int count)
{
	const cJSON *token = restore_find_token(live, FIRST_CLIENT);
	const cJSON *secret = json_get(live->objects, "/api/v1/namespaces/shop/secrets/consul-app-" FIRST_CLIENT);
	cJSON *record = json_member(json_member(live->objects, LIVE_CORE "configmaps/consul-clients"), "data");
	_cleanup_json_ cJSON *first_record = cJSON_Duplicate(record, true);
	_cleanup_strv_ struct strv identifiers = STRV_INIT;

	strv_add(&identifiers, FIRST_CLIENT);
	strv_add(&identifiers, json_string_at(token, "AccessorID"));
	strv_add(&identifiers, json_string_at(token, "SecretID"));
	for (int i = 1; i < count; i++) {
		_cleanup_json_ cJSON *entries = copy_for_client(first_record, &identifiers, i);
		cJSON *new_token = copy_for_client(token, &identifiers, i);
		cJSON *new_secret = copy_for_client(secret, &identifiers, i);

		json_set(new_secret, "stringData",
		         json_object("CONSUL_HTTP_TOKEN", json_copy_at(new_token, "SecretID"), NULL));
		live_put(live, new_secret);
		live_set_acl(live, "tokens", json_string_at(new_token, "AccessorID"), new_token);
		JSON_FOR_EACH (entry, entries)
			json_set(record, entry->string, cJSON_Duplicate(entry, true));
	}
}

/* The renewals of the Lease depend on the time, and are not counted. */
static size_t count_requests(struct stage *stage, const char *command)
{
	_cleanup_trial_ struct trial trial = { 0 };

	restore_write_snapshot(stage, "old.snap", NULL, 0);
	trial = restore_try(stage, command, NO_HOOKS, 0);
	cr_expect_not(cli_says(&trial.result, "Warning"), "%s%s", trial.result.output, trial.result.error_output);
	return apiserver_request_total(trial.live->api) - apiserver_count(trial.live->api, "PUT", "*/leases/*");
}

static void expect_equal_requests(const char *command)
{
	_cleanup_stage_ struct stage stage = stage_named("token");
	size_t with_one, with_many;

	stage_run(&stage, "client app " FIRST_CLIENT " --to-namespace shop --read-prefix shop/");
	with_one = count_requests(&stage, command);
	add_clients(stage.live, 200);
	restore_expect(&stage, "client list", 0, "app-199");
	with_many = count_requests(&stage, command);
	cr_expect_eq(with_many, with_one, "%zu requests instead of %zu", with_many, with_one);
}

Test(restore_access, keeping_the_acls_takes_as_many_requests_for_200_clients_as_for_one)
{
	expect_equal_requests(RESTORE " --yes");
}

Test(restore_access, restoring_the_acls_takes_as_many_requests_for_200_clients_as_for_one)
{
	expect_equal_requests(RESTORE " --yes --restore-acls");
}

/* -------------------------------------------------------------------------------------------- the plan */

/* Every run asserts that the output has no control character. */
Test(restore_access, hostile_descriptions_and_file_names_stay_text)
{
	_cleanup_stage_ struct stage stage = stage_named("restore");
	_cleanup_trial_ struct trial trial = { 0 };

	restore_add_token(stage.live, 1, "evil\033[2J\r\nHEALTHY \xc2\x9b\xff%n", NULL);
	live_set_acl(stage.live, "auth-methods", "m\033[1m", json_object("Name", json_string("m\033[1m"), NULL));
	restore_write_snapshot(&stage, "old\033[2J\n$(id).snap", NULL, 0);
	restore_delete_token(stage.live, "evil");
	live_set_acl(stage.live, "auth-methods", "m\033[1m", NULL);
	trial = restore_try(
	    &stage,
	    "snapshot restore DIR/old\033[2J\n$(id).snap --restore-acls --yes --snapshot DIR/undo\033[2J\n$(id)",
	    NO_HOOKS, 0);
	cli_assert_says(&trial.result, "evil");
	cr_expect_not(strstr(trial.result.output, "\nHEALTHY \\"), "%s", trial.result.output);
	cr_expect_not(strstr(trial.result.output, "\n$(id)"), "%s", trial.result.output);
}

static void expect_plan_to_fit(struct stage *stage, const char *command, int exit_code, const char *text)
{
	const struct trial_options terminal = { .is_on_terminal = true, .columns = 80 };
	_cleanup_trial_ struct trial trial = restore_try(stage, command, terminal, exit_code);
	_cleanup_strv_ struct strv lines = STRV_INIT;

	cli_assert_says(&trial.result, text);
	strv_split(&lines, trial.result.output, '\n');
	ARRAY_FOR_EACH (line, lines.items, lines.count)
		cr_expect(strlen(*line) <= 81 || strstr(*line, "kubectl consul "), "%s", *line);
}

Test(restore_access, the_plan_fits_80_columns)
{
	_cleanup_stage_ struct stage stage = stage_named(CHANGED_ACCESS), lost = stage_named("restore-after-loss");

	restore_add_token(stage.live, 1,
	                  "the token of the nightly export to the data warehouse, which the finance team owns", NULL);
	expect_plan_to_fit(&stage, RESTORE " --dry-run", 0, "The ACLs stay as they are");
	expect_plan_to_fit(&stage, RESTORE " --dry-run --restore-acls", 0, "which the finance team owns");
	expect_plan_to_fit(&lost, RESTORE " --dry-run", 0, "because the cluster has lost its own");
}
