/* `snapshot restore` that does not reach its end: what `health` reports, and what the printed commands do. */
#include "restore_stage.h"

#include <signal.h>

#include "consul/model/journal/journal.h"

#define LEASE "/apis/coordination.k8s.io/v1/namespaces/" LIVE_NAMESPACE "/leases/consul-kubectl-consul"

/* On this stage, the key shop/newer and bob's token are newer than the snapshot, and alice's token is revoked. */
#define STAGE "restore-keeps-acls"

#define OTHER_USER "bob@desk (pid 7, scale 5)"

/* The Lease is renewed after a third of its 20 s. */
enum { RENEWAL_MS = 7000 };

TestSuite(restore_phases, .timeout = 300);

enum moment {
	DURING_UPLOAD, /* Consul has replaced the data, but has not confirmed it. */
	AFTER_UPLOAD,  /* At the first request to Consul after the confirmation. */
};

struct stop {
	enum moment moment;
	int signal;
	bool is_sent;
};

static void send_signal(void *context, struct trial *trial, const struct apiserver_request *request,
                        struct http_answer *answer)
{
	struct stop *stop = context;

	if (stop->moment == DURING_UPLOAD && restore_is_request(request, "PUT", "/v1/snapshot"))
		live_answer_snapshot(trial->live, request, answer);
	if (stop->is_sent || !request->pod || !trial_has_restored(trial))
		return;
	run_signal(trial->running, stop->signal);
	stop->is_sent = true;
	answer->status = 200;
	answer->fault = FAULT_SILENCE;
}

/* Afterward, an application writes the key shop/later. */
static struct trial stop_restore(struct stage *stage, enum moment moment, int signal)
{
	struct stop stop = { .moment = moment, .signal = signal };
	const struct trial_options hooks = { .on_request = send_signal, .context = &stop };
	_cleanup_json_ cJSON *acls = restore_copy_acls(stage->live);
	struct trial trial = restore_try(stage, RESTORE " --yes", hooks, 128 + signal);

	restore_expect_acls(stage->live, acls);
	cr_assert_not(restore_has_key(stage->live, "shop/newer"));
	live_set_key(stage->live, "shop/later", "1");
	return trial;
}

static char *command_of_health(struct stage *stage, const char *cause)
{
	_cleanup_trial_ struct trial health = restore_try(stage, "health", NO_HOOKS, 0);

	cli_assert_says(&health.result, cause);
	return restore_printed_command(&health, "CON128");
}

static void expect_finished(struct stage *stage)
{
	_cleanup_trial_ struct trial health = restore_try(stage, "health", NO_HOOKS, 0);

	cr_expect_not(cli_says(&health.result, "CON128"), "%s", health.result.output);
}

static struct trial follow(struct stage *stage, const char *command)
{
	return restore_try(stage, command, (struct trial_options){ .is_on_terminal = true }, 0);
}

/* Follows the command after `label`, and expects that it brings back the key. */
static void expect_undo(struct stage *stage, const struct trial *trial, const char *label, const char *key)
{
	_cleanup_free_ char *command = restore_printed_command(trial, label);
	_cleanup_trial_ struct trial undo = follow(stage, command);

	cr_expect(restore_has_key(stage->live, key), "%s does not bring back %s", command, key);
}

static void expect_only_finishing(struct stage *stage, const char *command)
{
	_cleanup_trial_ struct trial trial = follow(stage, command);

	cr_expect_eq(restore_count_uploads(&trial), 0);
	cr_expect(restore_has_key(stage->live, "shop/later"));
	expect_finished(stage);
	expect_undo(stage, &trial, "To undo the restore:", "shop/newer");
}

static void expect_second_upload(struct stage *stage, const char *command)
{
	_cleanup_trial_ struct trial trial = follow(stage, command);

	cr_expect_eq(restore_count_uploads(&trial), 1);
	cr_expect_not(restore_has_key(stage->live, "shop/later"));
	expect_finished(stage);
	expect_undo(stage, &trial, "To undo the restore:", "shop/later");
	expect_undo(stage, &trial, "An earlier attempt", "shop/newer");
}

Test(restore_phases, after_a_kill_the_command_of_health_finishes_a_confirmed_upload)
{
	_cleanup_stage_ struct stage stage = stage_named(STAGE);
	_cleanup_trial_ struct trial killed = stop_restore(&stage, AFTER_UPLOAD, SIGKILL);
	_cleanup_free_ char *command = command_of_health(&stage, "without another upload");

	expect_only_finishing(&stage, command);
}

Test(restore_phases, after_a_kill_the_command_of_health_repeats_an_unconfirmed_upload)
{
	_cleanup_stage_ struct stage stage = stage_named(STAGE);
	_cleanup_trial_ struct trial killed = stop_restore(&stage, DURING_UPLOAD, SIGKILL);
	_cleanup_free_ char *command = command_of_health(&stage, "Consul has not confirmed the upload");

	expect_second_upload(&stage, command);
}

Test(restore_phases, after_ctrl_c_the_printed_command_finishes_a_confirmed_upload)
{
	_cleanup_stage_ struct stage stage = stage_named(STAGE);
	_cleanup_trial_ struct trial stopped = stop_restore(&stage, AFTER_UPLOAD, SIGINT);
	_cleanup_free_ char *command = restore_printed_command(&stopped, "to finish the restore");

	free(command_of_health(&stage, "without another upload"));
	expect_only_finishing(&stage, command);
}

Test(restore_phases, after_ctrl_c_the_printed_command_repeats_an_unconfirmed_upload)
{
	_cleanup_stage_ struct stage stage = stage_named(STAGE);
	_cleanup_trial_ struct trial stopped = stop_restore(&stage, DURING_UPLOAD, SIGINT);
	_cleanup_free_ char *command = restore_printed_command(&stopped, "to repeat the restore");

	cli_assert_says(&stopped.result, "may already have replaced all data");
	free(command_of_health(&stage, "Consul has not confirmed the upload"));
	expect_second_upload(&stage, command);
}

Test(restore_phases, the_undo_of_an_interrupted_restore_also_ends_that_restore)
{
	for (enum moment moment = DURING_UPLOAD; moment <= AFTER_UPLOAD; moment++) {
		_cleanup_stage_ struct stage stage = stage_named(STAGE);
		_cleanup_trial_ struct trial stopped = stop_restore(&stage, moment, SIGINT);

		expect_undo(&stage, &stopped, "To undo the restore:", "shop/newer");
		expect_finished(&stage);
	}
}

Test(restore_phases, accepting_the_data_abandons_a_restore)
{
	for (enum moment moment = DURING_UPLOAD; moment <= AFTER_UPLOAD; moment++) {
		_cleanup_stage_ struct stage stage = stage_named(STAGE);
		_cleanup_trial_ struct trial killed = stop_restore(&stage, moment, SIGKILL);
		_cleanup_trial_ struct trial again = { 0 };

		restore_expect(&stage, "recover --accept-data-loss", 0, "a restore has not finished");
		free(command_of_health(&stage, "CON128"));
		restore_expect(&stage, "recover --accept-data-loss --yes", 0, "continue with their current data");
		expect_finished(&stage);
		cr_expect(restore_has_key(stage.live, "shop/later"));
		again = restore_try(&stage, RESTORE " --yes", NO_HOOKS, 0);
		cr_expect_eq(restore_count_uploads(&again), 1);
	}
}

/* Another user takes the Lease while Consul writes the first policy. The response comes after the next renewal. */
static void take_lease_over(void *context, struct trial *trial, const struct apiserver_request *request,
                            struct http_answer *answer)
{
	cJSON *lease;

	(void)context;
	if (!restore_is_request(request, "PUT", "/v1/acl/policy"))
		return;
	lease = cJSON_Duplicate(json_get(trial->live->objects, LEASE), true);
	json_set(json_member(lease, "spec"), "holderIdentity", json_string(OTHER_USER));
	live_store(trial->live, LEASE, lease);
	live_answer_consul(trial->live, request, answer);
	answer->delay_ms = RENEWAL_MS;
}

Test(restore_phases, the_lease_is_checked_between_two_acl_writes)
{
	const struct trial_options hooks = { .has_real_clock = true, .on_request = take_lease_over };
	_cleanup_stage_ struct stage stage = stage_named("restore-after-loss");
	_cleanup_trial_ struct trial trial = restore_try(&stage, RESTORE " --yes", hooks, 1);

	cli_assert_says(&trial.result, "was taken over by " OTHER_USER);
	cr_expect_eq(apiserver_count(trial.live->api, "PUT", "/v1/acl/policy"), 1);
	cr_expect_eq(apiserver_count(trial.live->api, "PUT", "/v1/acl/token"), 0);
	cr_expect_eq(restore_count_uploads(&trial), 0);
}

/* The release in CLI_RELEASED recorded only these members of a restore. */
static void write_journal_as_released(struct live *live)
{
	cJSON *annotations = json_member(json_member(json_member(live->objects, LEASE), "metadata"), "annotations");
	_cleanup_json_ cJSON *journal = cJSON_Parse(cJSON_GetStringValue(json_get(annotations, JOURNAL_ANNOTATION)));
	_cleanup_free_ char *text = NULL;
	cJSON *runs = json_member(journal, "runs"), *run = cJSON_GetArrayItem(runs, cJSON_GetArraySize(runs) - 1);

	json_set(run, "restore",
	         json_object("snapshot", json_copy_at(run, "restore.snapshot"), "copy",
	                     json_copy_at(run, "restore.copy"), "index", json_copy_at(run, "restore.index"), "finished",
	                     json_bool(false), NULL));
	text = json_text(journal);
	json_set(annotations, JOURNAL_ANNOTATION, json_string(text));
}

Test(restore_phases, an_unfinished_restore_of_the_released_version_is_repeated)
{
	_cleanup_stage_ struct stage stage = stage_named(STAGE);
	_cleanup_trial_ struct trial killed = stop_restore(&stage, AFTER_UPLOAD, SIGKILL);
	_cleanup_free_ char *command = NULL;

	write_journal_as_released(stage.live);
	command = command_of_health(&stage, "the command replaces the data again");
	cr_expect_str_eq(command, "snapshot restore FILE -n consul");
	expect_second_upload(&stage, RESTORE);
}
