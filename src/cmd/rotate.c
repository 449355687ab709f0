/* Implements `kubectl consul rotate`. */
#include "cmd/common/ca_notes.h"
#include "cmd/common/change.h"
#include "cmd/common/confirm.h"
#include "cmd/common/connect.h"
#include "cmd/common/key_files.h"
#include "cmd/common/live_progress.h"
#include "cmd/common/owner_notes.h"
#include "cmd/common/resume.h"
#include "cmd/common/await_servers.h"
#include "tasks/rotate/token_ops_kube.h"
#include "consul/model/owners/rotation_steps.h"
#include "tasks/rotate/execute.h"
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
	bool is_chart;    /* Whether the servers come from HashiCorp's chart. */
	struct term_live live;
	struct rotation_kube kube;
	struct rotation_request request, gossip_request;
	struct rotation_round certificates, gossip_key;
	struct token_rotation_kube token_kube;
	struct token_round tokens;
	struct approval approval;
	struct strv warnings; /* The warnings that were printed. */
	bool has_renewed;     /* Whether this run has finished rotating the certificates, or has reached the pause. */
	bool has_new_tokens;  /* The same for the tokens. */
};

static bool changes_chart_ca(const struct rotate_run *run)
{
	return run->is_chart && run->rotation->authority;
}

static void print_new_warnings(struct rotate_run *run, const struct strv *warnings)
{
	ARRAY_FOR_EACH (warning, warnings->items, warnings->count)
		if (!strv_contains(&run->warnings, *warning))
			cmd_notify(run->context, "Warning: %s", *warning);
	strv_add_all(&run->warnings, warnings);
}

/* Plans one rotation, and prints its warnings. */
static int prepare(struct rotate_run *run, const struct rotation_request *request, struct rotation_round *round,
                   struct err *err)
{
	const struct rotation_ops ops = rotation_ops_kube(&run->kube);

	if (rotation_prepare(&ops, request, round, err) < 0)
		return -1;
	print_new_warnings(run, &round->plan.warnings);
	return 0;
}

static struct token_rotation_ops token_ops_of(struct rotate_run *run)
{
	run->token_kube.cluster = run->cluster;
	run->token_kube.progress = run->kube.progress;
	run->token_kube.deadline_ms = run->kube.deadline_ms;
	return token_rotation_ops_kube(&run->token_kube);
}

static int prepare_tokens(struct rotate_run *run, struct err *err)
{
	const struct token_rotation_ops ops = token_ops_of(run);
	_cleanup_secret_ char *caller = xstrdup_null(access_token(&run->cluster->access));
	const struct token_rotation_request request = { &run->rotation->only, run->request.pause, caller,
		                                        run->rotation->gossip_key };

	if (token_round_prepare(&ops, &request, &run->tokens, err) < 0)
		return -1;
	print_new_warnings(run, &run->tokens.plan.warnings);
	return 0;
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

	rest.tokens &= !run->has_new_tokens;
	rest.certificates &= !run->has_renewed;
	rest.authority &= !run->has_renewed;
	words = rest.tokens || rotates_tls(&rest) ? arguments_of(run, &rest, NULL) : xstrdup("rotate gossip-key");
	if (err->hint && !rest.tokens && !run->has_new_tokens && !run->has_renewed)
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
		          run->certificates.observed.chart.ca.source.name);
}

static void print_ca_pause(const struct rotate_run *run)
{
	fprintf(run->context->output, "paused: the servers trust both CAs, and still use the old one\n");
	print_chart_limit(run);
	ca_notes_print(run->context,
	               "to give the clients both CAs, follow these steps in order:", &run->certificates.plan.steps);
	if (run->is_chart)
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
	rest.tokens = run->tokens.is_paused;
	rest.certificates &= run->has_renewed && run->certificates.is_paused;
	rest.authority &= run->has_renewed && run->certificates.is_paused;
	if (!rest.tokens && !rotates_tls(&rest))
		return;
	words = arguments_of(run, &rest, WORDS("pause"));
	if (run->certificates.is_unrecorded)
		replace_string(&words, xasprintf("%s --pause=false", words));
	command = printed_command(cluster_target(run->cluster), words);
	cmd_print(run->context, "when all clients %s, finish the rotation:", end_of_pause(&rest));
	cmd_print(run->context, "  %s", command);
}

static void print_new_ca(const struct rotate_run *run)
{
	const struct rotation_plan *plan = &run->certificates.plan;

	ca_notes_print(run->context,
	               plan->follows_pause ? REMAINING_STEPS
	                                   : "to give the clients the new CA, follow these steps now, in order:",
	               &plan->steps);
	print_chart_limit(run);
	if (changes_chart_ca(run))
		cmd_print(run->context,
		          "secret/%s keeps the old CA in " CHART_CA_PREVIOUS ".crt and " CHART_CA_PREVIOUS ".key",
		          run->certificates.observed.chart.ca_key.source.name);
}

/* Each rotation outdates the observation from which the next one starts. A plan that has become worse stops the run. */
static int renew(struct rotate_run *run, struct err *err)
{
	const struct rotation_ops ops = rotation_ops_kube(&run->kube);
	_cleanup_promises_ struct promises agreed = { 0 };
	_cleanup_strv_ struct strv worse = STRV_INIT;

	promises_add_all(&agreed, &run->certificates.plan.promises);
	if (run->has_new_tokens && prepare(run, &run->request, &run->certificates, err) < 0)
		return -1;
	promises_list_worse(&agreed, &run->certificates.plan.promises, &worse);
	if (worse.count > 0)
		return err_set(err, ERR_REFUSED, "the cluster has changed since the plan was made: %s", worse.items[0]);
	if (rotation_execute(&ops, &run->certificates, err) < 0)
		return -1;
	run->has_renewed = true;
	return 0;
}

static int replace_gossip_key(struct rotate_run *run, struct err *err)
{
	const struct rotation_ops ops = rotation_ops_kube(&run->kube);

	if ((run->has_renewed || run->has_new_tokens) && prepare(run, &run->gossip_request, &run->gossip_key, err) < 0)
		return -1;
	return rotation_execute(&ops, &run->gossip_key, err);
}

/* The tokens come first, because the old management token could read the new gossip key. */
static int rotate(struct rotate_run *run, struct err *err)
{
	const struct token_rotation_ops ops = token_ops_of(run);

	if (run->rotation->tokens && token_round_execute(&ops, &run->tokens, err) < 0)
		return hint_to_resume(run, err);
	run->has_new_tokens = run->rotation->tokens;
	if (rotates_tls(run->rotation) && renew(run, err) < 0)
		return hint_to_resume(run, err);
	if (run->rotation->gossip_key && replace_gossip_key(run, err) < 0)
		return hint_to_resume(run, err);
	return 0;
}

static void print_summary(const struct rotate_run *run, const char *text)
{
	cmd_print(run->context, "%s/%s: %s", run->cluster->namespace_name, run->cluster->name, text);
}

static void print_planned_clients(const struct rotate_run *run)
{
	const struct rotation_plan *plan = &run->certificates.plan;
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
	if (run->is_chart && !run->certificates.observed.chart.next_ca)
		cmd_print(context,
		          "the new CA would replace all certificates in secret/%s, and its private key would be stored "
		          "in secret/%s, beside a copy of the old CA and its key",
		          run->certificates.observed.chart.ca.source.name,
		          run->certificates.observed.chart.ca_key.source.name);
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
	const struct rotation_plan *plan = &run->certificates.plan;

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
	const struct rotation_plan *plan = &run->gossip_key.plan;

	ARRAY_FOR_EACH (note, plan->notes.items, plan->notes.count)
		cmd_notify(run->context, "%s", *note);
	print_summary(run, plan->is_resumed
	                       ? "the unfinished rotation of the gossip key would continue"
	                       : "all agents would install and use a new gossip key, and remove the old one");
}

/* ------------------------------------------------------------------------------------------ the approval */

static int plan_parts(struct rotate_run *run, struct err *err)
{
	if (run->rotation->tokens && prepare_tokens(run, err) < 0)
		return -1;
	if (rotation_changes_tls(&run->request) && prepare(run, &run->request, &run->certificates, err) < 0)
		return -1;
	return run->rotation->gossip_key ? prepare(run, &run->gossip_request, &run->gossip_key, err) : 0;
}

static void list_promises(const struct rotate_run *run, struct promises *ret)
{
	promises_add_all(ret, &run->tokens.plan.promises);
	promises_add_all(ret, &run->certificates.plan.promises);
}

static int make_plan(void *context, struct promises *ret, struct err *err)
{
	struct rotate_run *run = context;
	_cleanup_err_ struct err failure = ERR_INIT;
	_cleanup_free_ char *holder = NULL;

	if (plan_parts(run, &failure) == 0) {
		list_promises(run, ret);
		return 0;
	}
	if (failure.kind != ERR_REFUSED || run->approval.is_dry_run || run->cluster->lease)
		return err_move(err, &failure);
	/* The servers may appear unhealthy because another run is changing them. */
	if (cluster_lease_holder(run->cluster, &holder, err) < 0)
		return -1;
	ret->is_postponed = holder != NULL;
	return holder ? 0 : err_move(err, &failure);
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
	list_promises(&shown, &promises);
	needs_answer = promises_count_risks(&promises) > 0 && !user->yes;
	needs_option = promises.pauses_unasked && !user->is_attended;
	if (!shown.approval.is_dry_run && !needs_answer && !needs_option)
		return 0;
	shown.context = &screen;
	if (shown.rotation->tokens)
		rotate_tokens_print_plan(&screen, &shown.tokens);
	if (rotation_changes_tls(&shown.request))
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
		run->kube.deadline_ms = cmd_deadline_ms(run->context, TIMEOUT_MS);
	return connect_lock(run->context, run->cluster, "rotate", &run->live, run->kube.deadline_ms, err);
}

static void unlock(void *context)
{
	cluster_unlock(((struct rotate_run *)context)->cluster);
}

/* ---------------------------------------------------------------------------------------------- the command */

static int refuse_owned(const struct rotate_run *run, const struct cluster_state *state, struct err *err)
{
	const struct rotation *rotation = run->rotation;
	const struct chart_secrets none = { 0 };
	_cleanup_strv_ struct strv way = STRV_INIT;

	if (rotation->authority)
		strv_add(&way, ROTATION_CA_ADVICE);
	else if (rotation->certificates)
		rotation_steps_certificate(state, &none, &way);
	if (rotation->gossip_key)
		rotation_steps_gossip_key(state, &none, &way);
	return owner_refuse(state, "a rotation", &way, err);
}

/* Finds the servers, and refuses if another tool must perform the rotation. */
static int find_servers(const struct cmd_context *context, struct rotate_run *run, struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;

	if (connect_open(context, &run->cluster, err) < 0 ||
	    cluster_observe(run->cluster, 0, CLUSTER_OBSERVE_MS, &state, err) < 0)
		return -1;
	connect_notify_found(context, &state);
	run->is_chart = chart_runs_servers(&state);
	run->kube.cluster = run->cluster;
	if (run->is_chart || !owner_is_other(&state))
		return 0;
	/* The clients' tokens do not belong to the servers' owner. */
	if (!rotates_tls(run->rotation) && !run->rotation->gossip_key)
		return 0;
	cluster_state_release(&state);
	if (cluster_observe(run->cluster, OBSERVE_RELEASE, CLUSTER_OBSERVE_MS, &state, err) < 0)
		return -1;
	return refuse_owned(run, &state, err);
}

/* There is no wait for the chart's servers, because their owner may be holding back a rollout on purpose. */
static int finish(const struct rotate_run *run, int *ret_exit_code, struct err *err)
{
	const struct deploy_wait_options wait = { .deadline_ms = run->kube.deadline_ms };

	if (!run->is_chart)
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
	run->request = (struct rotation_request){
		.certificates = rotation->certificates,
		.authority = rotation->authority,
		.gossip_key = rotation->gossip_key,
		.own_ca = run->authority.certificate ? &run->authority : NULL,
		.key_in_use = run->key_in_use,
		.cluster_domain = rotation->cluster_domain,
		.overwrites = rotation->force,
	};
	if (option_was_given(run->context->words, "pause"))
		run->request.pause = tristate_of(rotation->pauses);
	run->gossip_request = (struct rotation_request){ .gossip_key = true };
	return 0;
}

static void rotate_run_release(struct rotate_run *run)
{
	rotation_round_release(&run->certificates);
	rotation_round_release(&run->gossip_key);
	token_round_release(&run->tokens);
	token_rotation_kube_release(&run->token_kube);
	approval_release(&run->approval);
	strv_release(&run->warnings);
	key_pair_release(&run->authority);
	free_secret(run->key_in_use);
}

/* The steps for the clients are printed even if a later rotation has failed, because no later run prints them. */
static void print_results(const struct rotate_run *run)
{
	if (run->has_renewed && run->certificates.is_paused)
		print_ca_pause(run);
	else if (run->has_renewed && run->certificates.plan.course != RENEW_KEEPS_CA)
		print_new_ca(run);
	if (run->has_new_tokens)
		rotate_tokens_print_result(run->context, &run->tokens, &run->cluster->access);
	print_pause(run);
}

static int rotate_run(const struct cmd_context *context, const struct rotation *rotation, int *ret_exit_code,
                      struct err *err)
{
	_cleanup_(rotate_run_release) struct rotate_run run = {
		.context = context,
		.rotation = rotation,
		.kube.deadline_ms = cmd_deadline_ms(context, TIMEOUT_MS),
		.approval = { .user = confirm_user(context, rotation->yes),
		              .context = &run,
		              .plan = make_plan,
		              .show = show_plan,
		              .lock = lock,
		              .unlock = unlock,
		              .is_dry_run = rotation->dry_run != CHANGE_DRY_RUN_NONE },
	};
	const struct rotation_round *renewed = &run.certificates;
	int status;

	if (read_request(&run, err) < 0 || find_servers(context, &run, err) < 0)
		return -1;
	run.kube.progress = live_progress(&run.live, run.cluster);
	live_begin(&run.live, run.cluster, context->messages, &context->messages_term);
	status = approval_obtain(&run.approval, err);
	if (run.approval.may_run)
		status = rotate(&run, err);
	run.cluster->journal.is_paused = renewed->is_paused || run.tokens.is_paused;
	cluster_unlock(run.cluster);
	live_end(&run.live, run.cluster);
	if (status == 0 && run.approval.is_dry_run) {
		fputs("dry run: nothing was changed; write permissions were not checked\n", context->output);
		return 0;
	}
	print_results(&run);
	if (status < 0 || renewed->is_paused || run.tokens.is_paused)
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
