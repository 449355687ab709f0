/* Implements `kubectl consul rotate`. */
#include "cmd/common/ca_notes.h"
#include "cmd/common/change.h"
#include "cmd/common/confirm.h"
#include "cmd/common/connect.h"
#include "cmd/common/key_files.h"
#include "cmd/common/live_progress.h"
#include "cmd/common/resume.h"
#include "cmd/common/await_servers.h"
#include "tasks/rotate/run.h"
#include "rotate_tokens.h"
#include "util/clock.h"
#include "util/mem.h"
#include "util/str.h"

#define TIMEOUT_MS ((int64_t)15 * 60 * 1000)

#define REMAINING_STEPS "these clients may not have the new CA yet; follow these steps in order:"

/* Describes what to rotate. All strings are borrowed. */
struct rotation {
	bool certificates;
	bool authority; /* Switch to a new CA or the CA in `files`, and reissue the certificates. */
	bool gossip_key;
	bool tokens;
	struct strv only;
	bool force;
	bool yes;
	bool pauses; /* Pause while the clients' old and new CAs or tokens both work. */
	struct authority_files files;
	const char *key_in_use_path;
	const char *cluster_domain;
	enum change_dry_run dry_run;
};

static const char *const rotate_choices[] = { "certs", "ca", "gossip-key", "tokens", NULL };

static const struct option rotate_option_table[] = {
	CMD_OPTION_FILE(
	    struct rotation, files.certificate, "tls-ca-cert",
	    "Certificate (PEM) of your own CA, which signs the server certificate. If the cluster currently "
	    "uses a different CA, it switches to yours."),
	CMD_OPTION_FILE(struct rotation, files.key, "tls-ca-key",
	                "Unencrypted private key (PEM) of the CA in --tls-ca-cert. The key is stored only for "
	                "HashiCorp's chart, which needs it to issue certificates."),
	CMD_OPTION_FILE(
	    struct rotation, key_in_use_path, "tls-ca-key-in-use",
	    "Private key of the current CA. Use this option when you switch from your own CA to another CA. "
	    "The key is used for signing and is not stored."),
	OPTION(struct rotation, cluster_domain, OPTION_STRING, "cluster-domain", .value_name = "DOMAIN",
	       .help = "New Kubernetes DNS domain to use in the DNS names of the server certificate. By default, the "
	               "DNS names do not change."),
	OPTION(struct rotation, pauses, OPTION_FLAG, "pause", .shown_default = OPTION_VARIES,
	       .help = "Stop `rotate ca` as soon as the servers trust both CAs, and `rotate tokens` before it revokes "
	               "the clients' old tokens, so that you can update the clients. To finish, run the command again "
	               "without this option. If the plugin finds clients, a terminal pauses by default, and a script "
	               "must pass --pause or --pause=false."),
	OPTION(struct rotation, only, OPTION_LIST, "only", .value_name = "KIND[/NAME]",
	       .help = "Rotate only these tokens. Repeat the option, or separate the values with commas. The kinds are "
	               "management, recovery, servers, probe, agent, dataplane, snapshot, app, machine, prometheus, "
	               "token and ui, and `clients` stands for the last five. A client is KIND/NAME, such as "
	               "token/alice, app/web, or app/web.shop for one namespace."),
	OPTION(struct rotation, force, OPTION_FLAG, "force",
	       .help = "Overwrite the servers' TLS Secret even if another tool, such as cert-manager, manages it. "
	               "Without this option, the servers only reload that tool's certificate. On servers from "
	               "HashiCorp's chart, such a Secret is never overwritten."),
	OPTION(struct rotation, yes, OPTION_FLAG, "yes", .letter = 'y',
	       .help = "Do not ask for confirmation. `rotate ca` on servers from HashiCorp's chart requires this "
	               "option in scripts."),
	CHANGE_OPTION_DRY_RUN(struct rotation, dry_run),
	{ 0 },
};

struct rotate_run {
	const struct cmd_context *context;
	const struct rotation *rotation;
	struct consul_cluster *cluster;
	struct key_pair authority;
	char *key_in_use; /* The private key of the current CA. Wiped when freed. */
	struct progress messages;
	struct term_live live;
	struct approval approval;
	struct rotation_run parts;
};

static bool changes_chart_ca(const struct rotate_run *run)
{
	return run->parts.is_chart && run->rotation->authority;
}

static bool rotates_tls(const struct rotation *rotation)
{
	return rotation->certificates || rotation->authority;
}

/* Returns the rotations that accept the option if `rotation` has none of them, and otherwise NULL. */
static const char *find_missing_operand(const struct rotation *rotation, const char *option)
{
	if (str_is_one_of(option, WORDS("dry-run", "yes")))
		return NULL;
	if (str_equal(option, "only"))
		return rotation->tokens ? NULL : "`rotate tokens`";
	if (str_equal(option, "pause"))
		return rotation->tokens || rotates_tls(rotation) ? NULL : "`rotate ca` and `rotate tokens`";
	return rotates_tls(rotation) ? NULL : "`rotate certs` and `rotate ca`";
}

/* Returns the arguments of the `rotate` command that performs `rotation`, as a new string. */
static char *arguments_of(const struct rotate_run *run, const struct rotation *rotation, const char *const *omitted)
{
	const struct strv *given = &run->context->words->given;
	const bool chosen[] = { rotation->certificates, rotation->authority, rotation->gossip_key, rotation->tokens };
	_cleanup_strv_ struct strv operands = STRV_INIT, options = STRV_INIT;
	struct option_words words = { 0 };
	const struct cmd_context context = { .command = run->context->command, .options = rotation, .words = &words };

	for (size_t i = 0; i < ARRAY_SIZE(chosen); i++)
		if (chosen[i])
			strv_add(&operands, rotate_choices[i]);
	ARRAY_FOR_EACH (option, given->items, given->count)
		if (!find_missing_operand(rotation, *option))
			strv_add(&options, *option);
	words.operands = operands;
	words.given = options;
	return resume_arguments(&context, omitted);
}

/* The command omits a finished rotation, because repeating it could replace the CA or the tokens again. */
static int hint_to_resume(const struct rotate_run *run, struct err *err)
{
	struct rotation rest = *run->rotation;
	_cleanup_free_ char *words = NULL;

	rest.tokens &= !run->parts.has_new_tokens;
	rest.certificates &= !run->parts.has_renewed;
	rest.authority &= !run->parts.has_renewed;
	words = rest.tokens || rotates_tls(&rest) ? arguments_of(run, &rest, NULL) : xstrdup("rotate gossip-key");
	if (err->hint && !rest.tokens && !run->parts.has_new_tokens && !run->parts.has_renewed)
		return -1;
	if (rest.tokens)
		return printed_hint_command(err, cluster_target(run->cluster),
		                            "old tokens may still be valid; to resume", words);
	return printed_hint_command(err, cluster_target(run->cluster),
	                            "no server was restarted, and the cluster keeps working; to resume", words);
}

static void print_chart_limit(const struct rotate_run *run)
{
	if (changes_chart_ca(run))
		cmd_print(run->context,
		          "the plugin cannot find copies of secret/%s elsewhere; update them yourself from that Secret",
		          run->parts.certificates.observed.chart.ca.source.name);
}

static void print_ca_pause(const struct rotate_run *run)
{
	fprintf(run->context->output, "paused: the servers trust both CAs, and still use the old one\n");
	print_chart_limit(run);
	ca_notes_print(run->context, "to give the clients both CAs, follow these steps in order:",
	               &run->parts.certificates.plan.steps);
	if (run->parts.is_chart)
		cmd_print(run->context, "do not upgrade the Helm release during the pause, because its hook would "
		                        "issue the server certificate from the new CA");
}

static const char *end_of_pause(const struct rotation *rest)
{
	if (!rest->tokens)
		return "trust both the old and the new CA";
	return rotates_tls(rest) ? "trust both CAs, and use their new tokens" : "use their new tokens";
}

static void print_pause(const struct rotate_run *run)
{
	struct rotation rest = *run->rotation;
	_cleanup_free_ char *words = NULL, *command = NULL;

	rest.gossip_key = false;
	rest.tokens = run->parts.tokens.is_paused;
	rest.certificates &= run->parts.has_renewed && run->parts.certificates.is_paused;
	rest.authority &= run->parts.has_renewed && run->parts.certificates.is_paused;
	if (!rest.tokens && !rotates_tls(&rest))
		return;
	words = arguments_of(run, &rest, WORDS("pause"));
	if (run->parts.certificates.is_unrecorded)
		replace_string(&words, xasprintf("%s --pause=false", words));
	command = printed_command(cluster_target(run->cluster), words);
	cmd_print(run->context, "when all clients %s, finish the rotation:", end_of_pause(&rest));
	cmd_print(run->context, "  %s", command);
}

static void print_new_ca(const struct rotate_run *run)
{
	const struct rotation_plan *plan = &run->parts.certificates.plan;

	ca_notes_print(run->context,
	               plan->follows_pause ? REMAINING_STEPS
	                                   : "to give the clients the new CA, follow these steps now, in order:",
	               &plan->steps);
	print_chart_limit(run);
	if (changes_chart_ca(run))
		cmd_print(run->context,
		          "secret/%s keeps the old CA in " CHART_CA_PREVIOUS ".crt and " CHART_CA_PREVIOUS ".key",
		          run->parts.certificates.observed.chart.ca_key.source.name);
}

static void print_summary(const struct rotate_run *run, const char *text)
{
	cmd_print(run->context, "%s/%s: %s", run->cluster->namespace_name, run->cluster->name, text);
}

static void print_planned_clients(const struct rotate_run *run)
{
	const struct rotation_plan *plan = &run->parts.certificates.plan;
	const struct cmd_context *context = run->context;
	const bool has_stages = plan->course != RENEW_REPLACES_EXPIRED;
	const char *steps_title = has_stages ? "after the first stage, you would have to follow these steps in order:"
	                                     : "afterward, you would have to follow these steps in order:";

	if (!plan->follows_pause)
		ca_notes_print(context, "these Secrets would be updated with the new CA:", &plan->secrets);
	if (plan->has_own_agents)
		cmd_print(context, "the agents created by `client agent` would load the new CA without a restart");
	ca_notes_print(context, plan->follows_pause ? REMAINING_STEPS : steps_title, &plan->steps);
	print_chart_limit(run);
	if (run->parts.is_chart && !run->parts.certificates.observed.chart.next_ca)
		cmd_print(context,
		          "the new CA would replace all certificates in secret/%s, and its private key would be stored "
		          "in secret/%s, beside a copy of the old CA and its key",
		          run->parts.certificates.observed.chart.ca.source.name,
		          run->parts.certificates.observed.chart.ca_key.source.name);
	if (plan->pauses)
		cmd_print(context, "the rotation would pause after the first stage for you to update clients");
	else if (plan->course == RENEW_STARTS_CHANGE)
		cmd_print(context, "the rotation would not pause for clients, unless you pass --pause");
}

static void print_planned_certificates(const struct rotate_run *run)
{
	static const char *const courses[] = {
		[RENEW_KEEPS_CA] =
		    "the servers would get a new certificate from the current CA, and reload it one at a time",
		[RENEW_STARTS_CHANGE] = "the CA would be replaced in three stages:",
		[RENEW_CONTINUES_CHANGE] = "the unfinished CA rotation would continue",
		[RENEW_REPLACES_EXPIRED] = "the CA has expired, so it would be replaced at once",
	};
	const struct rotation_plan *plan = &run->parts.certificates.plan;

	print_summary(run, plan->renewal.only_loads
	                       ? "the servers would load the certificate that is already in their Secret"
	                       : courses[plan->course]);
	if (plan->renewal.renews_agents)
		cmd_print(run->context, "agents created by `client agent`, if there are any, would get one too");
	if (plan->course == RENEW_STARTS_CHANGE)
		fputs("  1. The servers trust both the old CA and the new CA.\n"
		      "  2. The servers switch to a certificate signed by the new CA.\n"
		      "  3. The servers stop trusting the old CA.\n",
		      run->context->output);
	if (plan->course != RENEW_KEEPS_CA)
		print_planned_clients(run);
}

static void print_planned_gossip_key(const struct rotate_run *run)
{
	const struct rotation_plan *plan = &run->parts.gossip_key.plan;

	ARRAY_FOR_EACH (note, plan->notes.items, plan->notes.count)
		cmd_notify(run->context, "%s", *note);
	print_summary(run, plan->is_resumed
	                       ? "the unfinished rotation of the gossip key would continue"
	                       : "all agents would install and use a new gossip key, and remove the old one");
}

/* ------------------------------------------------------------------------------------------ the approval */

static int make_plan(void *context, struct promises *ret, struct err *err)
{
	return rotation_run_plan(&((struct rotate_run *)context)->parts, ret, err);
}

/* A rotation that needs no decision starts at once, and its progress shows the stages. */
static int show_plan(void *context, bool asks, struct err *err)
{
	struct rotate_run shown = *(const struct rotate_run *)context;
	const struct cmd_context screen = confirm_screen(shown.context, asks);
	const struct approval_user *user = &shown.approval.user;
	_cleanup_promises_ struct promises promises = { 0 };
	bool needs_answer, needs_option;

	(void)err;
	rotation_run_promises(&shown.parts, &promises);
	needs_answer = promises_count_risks(&promises) > 0 && !user->yes;
	needs_option = promises.pauses_unasked && !user->is_attended;
	if (!shown.approval.is_dry_run && !needs_answer && !needs_option)
		return 0;
	shown.context = &screen;
	if (shown.rotation->tokens)
		rotate_tokens_print_plan(&screen, &shown.parts.tokens);
	if (rotation_changes_tls(&shown.parts.request))
		print_planned_certificates(&shown);
	if (shown.rotation->gossip_key)
		print_planned_gossip_key(&shown);
	return 0;
}

static int lock(void *context, bool *ret_is_new, struct err *err)
{
	struct rotate_run *run = context;

	*ret_is_new = !run->cluster->lease;
	if (*ret_is_new)
		run->parts.kube.deadline_ms = cmd_deadline_ms(run->context, TIMEOUT_MS);
	return connect_lock(run->context, run->cluster, "rotate", &run->live, run->parts.kube.deadline_ms, err);
}

static void unlock(void *context)
{
	cluster_unlock(((struct rotate_run *)context)->cluster);
}

/* ---------------------------------------------------------------------------------------------- the command */

/* There is no wait for the chart's servers, because their owner may be holding back a rollout on purpose. */
static int finish(const struct rotate_run *run, int *ret_exit_code, struct err *err)
{
	const struct deploy_wait_options wait = { .deadline_ms = run->parts.kube.deadline_ms };

	if (!run->parts.is_chart)
		return await_servers(run->context, run->cluster, &wait, ret_exit_code, err);
	print_summary(run, "the rotation is complete, and no server was restarted");
	return 0;
}

static int read_request(struct rotate_run *run, struct err *err)
{
	const struct rotation *rotation = run->rotation;

	if (key_files_read_authority(&rotation->files, clock_wall_s(), &run->authority, err) < 0)
		return -1;
	if (rotation->key_in_use_path &&
	    key_files_read_text("tls-ca-key-in-use", rotation->key_in_use_path, true, &run->key_in_use, err) < 0)
		return -1;
	run->parts.request = (struct rotation_request){
		.certificates = rotation->certificates,
		.authority = rotation->authority,
		.gossip_key = rotation->gossip_key,
		.own_ca = run->authority.certificate ? &run->authority : NULL,
		.key_in_use = run->key_in_use,
		.cluster_domain = rotation->cluster_domain,
		.overwrites = rotation->force,
	};
	if (option_was_given(run->context->words, "pause"))
		run->parts.request.pause = tristate_of(rotation->pauses);
	return 0;
}

static void rotate_run_release(struct rotate_run *run)
{
	rotation_run_release(&run->parts);
	approval_release(&run->approval);
	key_pair_release(&run->authority);
	free_secret(run->key_in_use);
}

/* The steps for the clients are printed even if a later rotation has failed, because no later run prints them. */
static void print_results(const struct rotate_run *run)
{
	if (run->parts.has_renewed && run->parts.certificates.is_paused)
		print_ca_pause(run);
	else if (run->parts.has_renewed && run->parts.certificates.plan.course != RENEW_KEEPS_CA)
		print_new_ca(run);
	if (run->parts.has_new_tokens)
		rotate_tokens_print_result(run->context, &run->parts.tokens, &run->cluster->access);
	print_pause(run);
}

static int rotate_run(const struct cmd_context *context, const struct rotation *rotation, int *ret_exit_code,
                      struct err *err)
{
	_cleanup_(rotate_run_release) struct rotate_run run = {
		.context = context,
		.rotation = rotation,
		.parts = { .kube.deadline_ms = cmd_deadline_ms(context, TIMEOUT_MS),
		           .messages = &run.messages,
		           .rotates_tokens = rotation->tokens,
		           .only = &rotation->only,
		           .is_dry_run = rotation->dry_run != CHANGE_DRY_RUN_NONE },
		.approval = { .user = confirm_user(context, rotation->yes),
		              .context = &run,
		              .plan = make_plan,
		              .show = show_plan,
		              .lock = lock,
		              .unlock = unlock,
		              .is_dry_run = rotation->dry_run != CHANGE_DRY_RUN_NONE },
	};
	const struct rotation_round *renewed = &run.parts.certificates;
	int status;

	if (read_request(&run, err) < 0 || connect_open(context, &run.cluster, err) < 0)
		return -1;
	run.messages = plain_progress(context, run.cluster);
	run.parts.kube.cluster = run.cluster;
	run.parts.kube.progress = live_progress(&run.live, run.cluster);
	if (rotation_run_find_servers(&run.parts, err) < 0)
		return -1;
	live_begin(&run.live, run.cluster, context->messages, &context->messages_term);
	status = approval_obtain(&run.approval, err);
	if (run.approval.may_run && rotation_run_execute(&run.parts, err) < 0)
		status = hint_to_resume(&run, err);
	run.cluster->journal.is_paused = renewed->is_paused || run.parts.tokens.is_paused;
	cluster_unlock(run.cluster);
	live_end(&run.live, run.cluster);
	if (status == 0 && run.approval.is_dry_run) {
		fputs("dry run: nothing was changed; write permissions were not checked\n", context->output);
		return 0;
	}
	print_results(&run);
	if (status < 0 || renewed->is_paused || run.parts.tokens.is_paused)
		return status;
	return finish(&run, ret_exit_code, err);
}

static int run_rotate(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct strv *operands = &context->words->operands;
	struct rotation rotation = *(const struct rotation *)context->options;

	for (size_t i = 0; i < operands->count; i++)
		if (!str_is_one_of(operands->items[i], rotate_choices))
			return err_set(err, ERR_USAGE, "cannot rotate \"%s\": must be certs, ca, gossip-key or tokens",
			               operands->items[i]);
	rotation.certificates = strv_contains(operands, "certs");
	rotation.authority = strv_contains(operands, "ca");
	rotation.gossip_key = strv_contains(operands, "gossip-key");
	rotation.tokens = strv_contains(operands, "tokens");
	if (rotation.pauses && !rotation.tokens && !rotation.authority && !rotation.files.certificate)
		return err_set(err, ERR_USAGE,
		               "--pause requires `rotate ca`, `rotate tokens`, or another CA in --tls-ca-cert");
	for (const struct option *option = rotate_option_table; option->name; option++)
		if (option_was_given(context->words, option->name) && find_missing_operand(&rotation, option->name))
			return err_set(err, ERR_USAGE, "--%s applies only to %s", option->name,
			               find_missing_operand(&rotation, option->name));
	if (token_scope_parse(&rotation.only, &(struct unfinished_goal){ 0 }, err) < 0)
		return -1;
	return rotate_run(context, &rotation, ret_exit_code, err);
}

const struct command cmd_rotate = {
	.name = "rotate",
	.group = "Cluster Management Commands",
	.summary = "Rotate certificates, the CA, the gossip key or ACL tokens",
	.also = "renew rekey",
	.operands = "certs|ca|gossip-key|tokens",
	.operands_min = 1,
	.operands_max = 4,
	.operand_choices = rotate_choices,
	.is_disruptive = true,
	.options = rotate_option_table,
	.option_groups = CMD_COMMON_OPTIONS("dry-run only pause yes"),
	.options_size = sizeof(struct rotation),
	.changes = cmd_always,
	.run = run_rotate,
};
