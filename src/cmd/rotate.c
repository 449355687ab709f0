/* Implements `kubectl consul rotate`. */
#include "cmd/common/ca_notes.h"
#include "cmd/common/confirm.h"
#include "cmd/common/connect.h"
#include "cmd/common/live_progress.h"
#include "cmd/common/owner_notes.h"
#include "cmd/common/resume.h"
#include "cmd/deploy/wait.h"
#include "cmd/rotate.h"
#include "consul/manifest/manifest.h"
#include "consul/model/tls/encryption.h"
#include "consul/model/labels.h"
#include "consul/model/owners/rotation_steps.h"
#include "consul/observe/chart_secrets.h"
#include "consul/observe/inventory.h"
#include "consul/run/state_annotations.h"
#include "consul/model/inventory/ca_steps.h"
#include "consul/model/inventory/client_secrets.h"
#include "consul/security/rotate_certs.h"
#include "consul/security/rotate_chart.h"
#include "consul/security/rotate_gossip_key.h"
#include "kube/rest/resource.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

#define TIMEOUT_MS ((int64_t)15 * 60 * 1000)
#define MARK_MS    ((int64_t)10 * 1000)

#define REMAINING_STEPS "these clients may not have the new CA yet; follow these steps in order:"

extern const struct command cmd_rotate;

static const char *const rotate_choices[] = { "certs", "ca", "gossip-key", NULL };

static const struct option rotate_option_table[] = {
	OPTION(struct rotation, files.certificate, OPTION_STRING, "tls-ca-cert", .value_name = "FILE",
	       .complete = COMPLETE_FILE,
	       .help = "Certificate (PEM) of your own CA, which signs the server certificate. If the cluster currently "
	               "uses a different CA, it switches to yours."),
	OPTION(struct rotation, files.key, OPTION_STRING, "tls-ca-key", .value_name = "FILE", .complete = COMPLETE_FILE,
	       .help = "Unencrypted private key (PEM) of the CA in --tls-ca-cert. The key is stored only for "
	               "HashiCorp's chart, which needs it to issue certificates."),
	OPTION(struct rotation, key_in_use_path, OPTION_STRING, "tls-ca-key-in-use", .value_name = "FILE",
	       .complete = COMPLETE_FILE,
	       .help = "Private key of the current CA. Use this option when you switch from your own CA to another CA. "
	               "The key is used for signing and is not stored."),
	OPTION(struct rotation, cluster_domain, OPTION_STRING, "cluster-domain", .value_name = "DOMAIN",
	       .help = "New Kubernetes DNS domain to use in the DNS names of the server certificate. By default, the "
	               "DNS names do not change."),
	OPTION(struct rotation, pauses, OPTION_FLAG, "pause", .shown_default = OPTION_VARIES,
	       .help = "Stop `rotate ca` as soon as the servers trust both CAs, so that you can distribute the new CA "
	               "to clients. To finish, run the command again without this option. On a terminal, and with "
	               "HashiCorp's chart, pausing is the default if the plugin finds clients."),
	OPTION(struct rotation, force, OPTION_FLAG, "force",
	       .help = "Overwrite the servers' TLS Secret even if another tool, such as cert-manager, manages it. "
	               "Without this option, the servers only reload that tool's certificate. On servers from "
	               "HashiCorp's chart, such a Secret is never overwritten."),
	OPTION(struct rotation, yes, OPTION_FLAG, "yes", .letter = 'y',
	       .help = "Do not ask for confirmation. Only `rotate ca` on servers from HashiCorp's chart asks, and "
	               "requires this option in scripts."),
	CHANGE_OPTION_DRY_RUN(struct rotation, dry_run),
	{ 0 },
};

struct rotate_run {
	const struct cmd_context *context;
	const struct rotation *rotation;
	struct consul_cluster *cluster;
	struct key_pair authority;
	char *key_in_use;           /* The private key of the current CA. Wiped when freed. */
	bool is_chart;              /* Whether the servers come from HashiCorp's chart. */
	struct chart_secrets chart; /* The chart's Secrets at the last observation. */
	bool only_loads;            /* Whether the chart's servers only load a certificate from another issuer. */
	struct term_live live;
	struct progress progress;
	struct renew_result renewed;
	struct strv secrets; /* The client Secrets that contain the CA. */
	struct strv steps;   /* The lines that tell the user how to update the clients. */
	bool has_own_agents; /* Whether agents created by `client agent` exist. */
	bool prefers_pause;  /* Whether to pause by default, so that clients can be updated. */
	bool was_paused;     /* Whether an earlier run paused the rotation. */
	bool cannot_mark;    /* Setting an annotation failed, so the next run will not detect a pause. */
	bool has_changed;    /* Whether the current rotation has reported a change. */
	bool has_warned;     /* Whether the warnings about clients were printed before the confirmation. */
	bool has_renewed;    /* Whether this run has finished rotating the certificates. */
	bool would_write;    /* Whether a dry run passed its checks and reached the first write. */
	int64_t deadline_ms;
};

static void notify(void *context, const char *line)
{
	struct rotate_run *run = context;

	run->has_changed = true;
	live_log(&run->live, line);
}

static const char *datacenter_of(const struct cluster_state *state)
{
	for (size_t i = 0; i < state->server_count; i++)
		if (state->servers[i].view.self.datacenter)
			return state->servers[i].view.self.datacenter;
	return MANIFEST_DATACENTER;
}

/*
 * Sets or removes the StatefulSet annotation that tells `health` that a rotation is in progress. The rotation does not
 * depend on the annotation, so this function fails only when interrupted.
 */
static int mark(struct rotate_run *run, const char *annotation, const char *value, struct err *err)
{
	const struct consul_cluster *cluster = run->cluster;
	_cleanup_free_ char *path = kube_object_path(KUBE_STATEFULSETS, cluster->namespace_name, cluster->name);
	const int64_t deadline_ms = clock_monotonic_ms() + MARK_MS;
	_cleanup_err_ struct err failure = ERR_INIT;

	run->cannot_mark |= state_annotation_set(cluster->client, path, annotation, value, deadline_ms, &failure) < 0;
	return failure.kind == ERR_INTERRUPTED ? err_move(err, &failure) : 0;
}

static bool changes_ca(const struct rotate_run *run)
{
	return run->rotation->authority || (run->authority.certificate && !run->is_chart);
}

static bool changes_chart_ca(const struct rotate_run *run)
{
	return run->is_chart && run->rotation->authority;
}

/* Refuses unless all requested rotations are possible on the chart's servers, so that none is left half done. */
static int check_chart(struct rotate_run *run, const struct cluster_state *state, struct err *err)
{
	const struct rotation *rotation = run->rotation;

	if (run->chart.lacks_tls && (rotation->certificates || rotation->authority))
		return err_set(err, ERR_REFUSED,
		               "statefulset.apps/%s does not use TLS: there is no certificate to change",
		               state->set.name);
	if (rotation->cluster_domain) {
		err_set(err, ERR_REFUSED, "--cluster-domain does not apply to servers from HashiCorp's chart");
		return err_hint(err, "omit the option; the chart's values determine the names in the certificate");
	}
	if (rotation->authority && !run->has_renewed && rotate_chart_check_ca(state, &run->chart, err) < 0)
		return -1;
	if (rotation->certificates && !rotation->authority && !run->has_renewed &&
	    rotate_chart_check_certificate(state, &run->chart, run->authority.key != NULL, &run->only_loads, err) < 0)
		return -1;
	return rotation->gossip_key ? rotate_chart_check_gossip_key(state, &run->chart, err) : 0;
}

/* Observes the cluster. For the chart's servers, also reads and checks their Secrets. */
static int read_state(struct rotate_run *run, struct cluster_state *ret_state, struct err *err)
{
	const unsigned wants = OBSERVE_RELEASE | (run->rotation->gossip_key ? OBSERVE_INVENTORY : 0);

	if (cluster_observe(run->cluster, wants | (changes_ca(run) ? CA_NOTES_WANTS : 0), CLUSTER_OBSERVE_MS, ret_state,
	                    err) < 0)
		return -1;
	if (!run->is_chart)
		return 0;
	chart_secrets_release(&run->chart);
	if (chart_secrets_read(run->cluster->client, ret_state, clock_sooner(run->deadline_ms, CLUSTER_OBSERVE_MS),
	                       &run->chart, err) < 0)
		return -1;
	return check_chart(run, ret_state, err);
}

typedef int rotate_one(struct rotate_run *run, struct cluster_state *state, struct err *err);

/*
 * Calls the function `rotate`, and marks the rotation as in progress with an annotation on the StatefulSet. The
 * annotation is removed when the rotation finishes, or when a new rotation is refused before its first change. After
 * any other failure, the annotation stays. If a CA rotation pauses, the annotation records the pause.
 */
static int with_mark(struct rotate_run *run, rotate_one *rotate, bool of_certificates, struct err *err)
{
	const char *annotation =
	    of_certificates ? MANIFEST_ANNOTATION_ROTATES_CERTS : MANIFEST_ANNOTATION_ROTATES_GOSSIP_KEY;
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_err_ struct err second = ERR_INIT;
	bool was_marked;

	if (read_state(run, &state, err) < 0)
		return -1;
	if (!statefulset_is_ours(&state.set) && !run->is_chart)
		return rotate(run, &state, err);
	was_marked = of_certificates ? state.rotates_certs : state.rotates_gossip_key;
	run->has_changed = false;
	if (mark(run, annotation, of_certificates && changes_chart_ca(run) ? MANIFEST_ROTATION_CHART_CA : "true", err) <
	    0)
		return -1;
	if (rotate(run, &state, err) == 0)
		return mark(run, annotation,
		            of_certificates && run->renewed.is_paused ? MANIFEST_ROTATION_PAUSED : NULL, err);
	if (!run->has_changed && of_certificates && state.pauses_authority)
		(void)mark(run, annotation, MANIFEST_ROTATION_PAUSED, &second);
	else if (!was_marked && !run->has_changed && err->kind != ERR_INTERRUPTED && !err_is_transient(err))
		(void)mark(run, annotation, NULL, &second);
	return -1;
}

/*
 * Finds the clients that need the new CA, and decides whether to pause the rotation so that the user can update them.
 * Without a terminal, the rotation pauses only with --pause, because a script would mistake a paused rotation for a
 * finished one. With the chart, a script pauses too, because the plugin cannot update the chart's own clients.
 */
static int find_clients(struct rotate_run *run, const struct cluster_state *state, struct err *err)
{
	const struct cmd_context *context = run->context;
	const struct inventory *inventory = &state->inventory;
	const bool may_pause = !option_was_given(context->words, "pause");
	const enum ca_goal own_goal = state->pauses_authority ? CA_GOAL_NEXT : CA_GOAL_FUTURE;
	const enum ca_goal goal = run->is_chart ? rotate_chart_goal(state, &run->chart) : own_goal;
	_cleanup_ca_holders_ struct ca_holders holders = ca_holders_find(state, goal);

	strv_release(&run->steps);
	strv_release(&run->secrets);
	ca_steps_lines(&holders, true, &run->steps);
	if (!run->has_warned)
		ca_notes_warn_of_gaps(context, state);
	ARRAY_FOR_EACH (workload, inventory->workloads, inventory->count)
		run->has_own_agents |= workload->is_ours;
	JSON_FOR_EACH (secret, inventory->secrets)
		if (json_at(secret, "data|" MANIFEST_KEY_AUTHORITY))
			strv_take(&run->secrets, client_secret_text(secret));
	run->was_paused = goal == CA_GOAL_CURRENT || (goal == CA_GOAL_NEXT && state->pauses_authority);
	if (run->was_paused)
		return may_pause && run->rotation->dry_run == CHANGE_DRY_RUN_NONE
		           ? rotate_chart_check_agents(&holders, err)
		           : 0;
	/* A part of the chart's installation that could not be read may contain clients. */
	if (run->rotation->pauses ||
	    (holders.secret_count == 0 && run->steps.count == 0 && !(run->is_chart && inventory->gap_count > 0)))
		return 0;
	run->prefers_pause = may_pause && (run->is_chart || confirm_is_possible(context));
	if (!run->prefers_pause && run->rotation->authority && !run->has_warned)
		cmd_notify(context, "Warning: clients that have loaded only the old CA cannot reconnect until they "
		                    "restart. Use --pause to restart them before the servers switch to the new CA.");
	return 0;
}

static int run_certificates(struct rotate_run *run, struct cluster_state *state, struct err *err)
{
	struct consul_cluster *cluster = run->cluster;
	const struct key_pair *own = run->authority.certificate ? &run->authority : NULL;
	struct renew_request request = {
		.cluster_domain = run->rotation->cluster_domain,
		.authority = own,
		.key_in_use = run->key_in_use,
		.new_authority = changes_ca(run),
		.chart = run->is_chart ? &run->chart : NULL,
		.only_loads = run->only_loads,
		.pauses = run->rotation->pauses,
		.overwrites = run->rotation->force,
	};

	if (state->pauses_authority && !request.new_authority) {
		err_set(err, ERR_REFUSED,
		        "a CA rotation is paused, and issuing a new certificate now would also complete that rotation");
		return printed_hint_command(err, cluster_target(cluster),
		                            "when all clients trust both the old and the new CA, run", "rotate ca");
	}
	if (request.new_authority && find_clients(run, state, err) < 0)
		return -1;
	request.prefers_pause = run->prefers_pause;
	request.datacenter = datacenter_of(state);
	return rotate_certs(cluster->client, state, &cluster->access, &request, &run->progress, run->deadline_ms,
	                    &run->renewed, err);
}

static int run_gossip_key(struct rotate_run *run, struct cluster_state *state, struct err *err)
{
	struct consul_cluster *cluster = run->cluster;

	if (inventory_read_agent_pods(cluster->client, state, run->deadline_ms, err) < 0) {
		if (err->kind != ERR_FORBIDDEN)
			return -1;
		cmd_notify(run->context, "Warning: %s", err->message);
		err_release(err);
	}
	if (inventory_read_machines(cluster->client, state, run->deadline_ms, err) < 0)
		return -1;
	return rotate_gossip_key(cluster->client, state, &cluster->access,
	                         run->is_chart ? &run->chart.gossip_key : NULL, &run->progress, run->deadline_ms, err);
}

/*
 * Returns the arguments of the `rotate` command that performs `rotation`, as a new string. The result uses `rotate`
 * even if the user ran an older form such as `deploy --rotate-ca`.
 */
static char *words_to_go_on(const struct rotate_run *run, const struct rotation *rotation, const char *const *omitted)
{
	struct option_words words = { .given = run->context->words->given };
	const struct cmd_context context = { .command = &cmd_rotate, .options = rotation, .words = &words };
	const bool chosen[] = { rotation->certificates, rotation->authority, rotation->gossip_key };
	_cleanup_strv_ struct strv operands = STRV_INIT;

	for (size_t i = 0; i < ARRAY_SIZE(chosen); i++)
		if (chosen[i])
			strv_add(&operands, rotate_choices[i]);
	words.operands = operands;
	return resume_arguments(&context, omitted);
}

/* The command omits a finished rotation of the certificates, because repeating it could replace the CA again. */
static int hint_to_go_on(const struct rotate_run *run, struct err *err)
{
	_cleanup_free_ char *words =
	    run->has_renewed ? xstrdup("rotate gossip-key") : words_to_go_on(run, run->rotation, NULL);

	if (err->hint)
		return -1;
	return printed_hint_command(err, cluster_target(run->cluster),
	                            "no server was restarted, and the cluster keeps working; to resume", words);
}

static void print_chart_limit(const struct rotate_run *run)
{
	if (changes_chart_ca(run))
		cmd_print(run->context,
		          "the plugin cannot find copies of secret/%s elsewhere; update them yourself from that Secret",
		          run->chart.ca.source.name);
}

static void print_pause(const struct rotate_run *run)
{
	struct rotation rest = *run->rotation;
	_cleanup_free_ char *words = NULL, *command = NULL;

	rest.gossip_key = false;
	words = words_to_go_on(run, &rest, (const char *const[]){ "pause", NULL });
	if (run->cannot_mark)
		replace_string(&words, xasprintf("%s --pause=false", words));
	command = printed_command(cluster_target(run->cluster), words);
	fprintf(run->context->output, "paused: the servers trust both CAs, and still use the old one\n");
	print_chart_limit(run);
	ca_notes_print(run->context, "to give the clients both CAs, follow these steps in order:", &run->steps);
	if (run->is_chart)
		cmd_print(run->context, "do not upgrade the Helm release during the pause, because its hook would "
		                        "issue the server certificate from the new CA");
	cmd_print(run->context, "when all clients trust both the old and the new CA, finish the rotation:");
	cmd_print(run->context, "  %s", command);
}

static void print_new_ca(const struct rotate_run *run)
{
	ca_notes_print(run->context,
	               run->was_paused ? REMAINING_STEPS
	                               : "to give the clients the new CA, follow these steps now, in order:",
	               &run->steps);
	print_chart_limit(run);
	if (changes_chart_ca(run))
		cmd_print(run->context,
		          "secret/%s keeps the old CA in " CHART_CA_PREVIOUS ".crt and " CHART_CA_PREVIOUS ".key",
		          run->chart.ca_key.source.name);
}

static int rotate(const struct cmd_context *context, struct rotate_run *run, struct err *err)
{
	const struct rotation *rotation = run->rotation;

	if (connect_lock(context, run->cluster, "rotate", &run->live, run->deadline_ms, err) < 0)
		return -1;
	if ((rotation->certificates || rotation->authority) && with_mark(run, run_certificates, true, err) < 0)
		return hint_to_go_on(run, err);
	run->has_renewed = true;
	if (rotation->gossip_key && with_mark(run, run_gossip_key, false, err) < 0)
		return hint_to_go_on(run, err);
	return 0;
}

static int try_one(struct rotate_run *run, rotate_one *one, struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;

	run->would_write = false;
	if ((read_state(run, &state, err) < 0 || one(run, &state, err) < 0) && !run->would_write)
		return -1;
	err_release(err);
	return 0;
}

static void print_summary(const struct rotate_run *run, const char *text)
{
	cmd_print(run->context, "%s/%s: %s", run->cluster->namespace_name, run->cluster->name, text);
}

static void print_planned_clients(const struct rotate_run *run)
{
	const struct cmd_context *context = run->context;
	const bool has_stages = run->renewed.course != RENEW_REPLACES_EXPIRED;
	const char *steps_title = has_stages ? "after the first stage, you would have to follow these steps in order:"
	                                     : "afterward, you would have to follow these steps in order:";

	if (!run->was_paused)
		ca_notes_print(context, "these Secrets would be updated with the new CA:", &run->secrets);
	if (run->has_own_agents)
		cmd_print(context, "the agents created by `client agent` would load the new CA without a restart");
	ca_notes_print(context, run->was_paused ? REMAINING_STEPS : steps_title, &run->steps);
	print_chart_limit(run);
	if (run->is_chart && !run->chart.next_ca)
		cmd_print(context,
		          "the new CA would replace all certificates in secret/%s, and its private key would be stored "
		          "in secret/%s, beside a copy of the old CA and its key",
		          run->chart.ca.source.name, run->chart.ca_key.source.name);
	if (has_stages && (run->prefers_pause || run->rotation->pauses))
		cmd_print(context, "the rotation would pause after the first stage for you to update clients");
	else if (run->renewed.course == RENEW_STARTS_CHANGE)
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

	print_summary(run, run->only_loads ? "the servers would load the certificate that is already in their Secret"
	                                   : courses[run->renewed.course]);
	if (run->renewed.course == RENEW_STARTS_CHANGE)
		fputs("  1. The servers trust both the old CA and the new CA.\n"
		      "  2. The servers switch to a certificate signed by the new CA.\n"
		      "  3. The servers stop trusting the old CA.\n",
		      run->context->output);
	if (run->renewed.course != RENEW_KEEPS_CA)
		print_planned_clients(run);
}

/* Runs all checks that come before the first change, and prints what the rotation would do. */
static int print_plan(struct rotate_run *run, struct err *err)
{
	const struct rotation *rotation = run->rotation;
	const bool renews = rotation->certificates || rotation->authority;

	run->progress.would_write = &run->would_write;
	if ((renews && try_one(run, run_certificates, err) < 0) ||
	    (rotation->gossip_key && try_one(run, run_gossip_key, err) < 0))
		return -1;
	run->progress.would_write = NULL;
	if (renews)
		print_planned_certificates(run);
	if (rotation->gossip_key)
		print_summary(run, "all agents would install and use a new gossip key, and remove the old one");
	return 0;
}

static int dry_run(struct rotate_run *run, struct err *err)
{
	if (print_plan(run, err) < 0)
		return -1;
	fputs("dry run: nothing was changed; write permissions were not checked\n", run->context->output);
	return 0;
}

/* A script without --yes is refused, and not failed as in other commands, because that is its released exit code. */
static int confirm_chart_ca(struct rotate_run *run, struct err *err)
{
	_cleanup_free_ char *words = words_to_go_on(run, run->rotation, WORDS("yes"));

	if (print_plan(run, err) < 0)
		return -1;
	run->has_warned = true;
	if (confirm_is_possible(run->context))
		return confirm(run->context, run->deadline_ms, err);
	replace_string(&words, xasprintf("%s --yes", words));
	err_set(err, ERR_REFUSED, "replacing the CA of HashiCorp's chart requires confirmation: nothing was changed");
	return printed_hint_command(err, cluster_target(run->cluster), "to proceed", words);
}

static int refuse_owned(const struct rotate_run *run, const struct cluster_state *state, struct err *err)
{
	const struct rotation *rotation = run->rotation;
	_cleanup_strv_ struct strv way = STRV_INIT;

	if (rotation->authority)
		strv_add(&way, ROTATION_CA_ADVICE);
	else if (rotation->certificates)
		rotation_steps_certificate(state, &run->chart, &way);
	if (rotation->gossip_key)
		rotation_steps_gossip_key(state, &run->chart, &way);
	return owner_refuse(state, "a rotation", &way, err);
}

static void warn_of_manifests(const struct rotate_run *run)
{
	const struct chart_secret *const secrets[] = { &run->chart.ca, &run->chart.ca_key, &run->chart.certificate };
	_cleanup_strv_ struct strv names = STRV_INIT;

	for (size_t i = 0; i < ARRAY_SIZE(secrets); i++)
		if (secrets[i]->is_applied)
			strv_add_once(&names, secrets[i]->source.name);
	ARRAY_FOR_EACH (name, names.items, names.count)
		cmd_notify(run->context,
		           "Warning: secret/%s was written by `kubectl apply`. Update its manifest after the rotation. "
		           "If you apply the old manifest again, new pods cannot connect.",
		           *name);
}

/*
 * Finds the servers, and refuses if another tool must perform the rotation. This runs before the Lease is acquired, so
 * that no Lease is left behind in a namespace without servers.
 */
static int find_servers(const struct cmd_context *context, struct rotate_run *run, struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;

	if (connect_open(context, &run->cluster, err) < 0 ||
	    cluster_observe(run->cluster, 0, CLUSTER_OBSERVE_MS, &state, err) < 0)
		return -1;
	connect_notify_found(context, &state);
	run->is_chart = chart_runs_servers(&state);
	if (!run->is_chart && !owner_is_other(&state))
		return 0;
	cluster_state_release(&state);
	if (read_state(run, &state, err) < 0)
		return -1;
	if (changes_chart_ca(run))
		warn_of_manifests(run);
	return run->is_chart ? 0 : refuse_owned(run, &state, err);
}

/* There is no wait for the chart's servers, because their owner may be holding back a rollout on purpose. */
static int finish(const struct rotate_run *run, int *ret_exit_code, struct err *err)
{
	const struct deploy_wait_options wait = { .deadline_ms = run->deadline_ms };

	if (!run->is_chart)
		return deploy_wait(run->context, run->cluster, &wait, ret_exit_code, err);
	print_summary(run, "the rotation is complete, and no server was restarted");
	return 0;
}

int rotate_run(const struct cmd_context *context, const struct rotation *rotation, int *ret_exit_code, struct err *err)
{
	struct rotate_run run = {
		.context = context,
		.rotation = rotation,
		.authority = KEY_PAIR_INIT,
		.progress = { .notify = notify, .context = &run },
		.deadline_ms = clock_monotonic_ms() + global_timeout_ms(context->global, TIMEOUT_MS),
	};
	const bool is_dry = rotation->dry_run != CHANGE_DRY_RUN_NONE;
	int status = key_files_read_authority(&rotation->files, clock_wall_s(), &run.authority, err);

	if (status == 0 && rotation->key_in_use_path)
		status =
		    key_files_read_text("tls-ca-key-in-use", rotation->key_in_use_path, true, &run.key_in_use, err);
	if (status == 0)
		status = find_servers(context, &run, err);
	if (status == 0 && changes_chart_ca(&run) && !is_dry && !rotation->yes)
		status = confirm_chart_ca(&run, err);
	if (status == 0) {
		run.progress.lease = lease_check_of(run.cluster);
		live_begin(&run.live, run.cluster, context->messages, &context->messages_term);
		status = is_dry ? dry_run(&run, err) : rotate(context, &run, err);
		run.cluster->journal.is_paused = run.renewed.is_paused;
		cluster_unlock(run.cluster);
		live_end(&run.live, run.cluster);
	}
	/*
	 * Print the instructions for updating the clients even if a later gossip key rotation failed. This is the only
	 * chance, because the next run cannot tell that the CA is new.
	 */
	if (run.renewed.is_paused)
		print_pause(&run);
	else if (run.renewed.bundle)
		print_new_ca(&run);
	chart_secrets_release(&run.chart);
	strv_release(&run.secrets);
	strv_release(&run.steps);
	key_pair_release(&run.authority);
	free_secret(run.key_in_use);
	free(run.renewed.bundle);
	return status < 0 || is_dry || run.renewed.is_paused ? status : finish(&run, ret_exit_code, err);
}

static int run_rotate(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct strv *operands = &context->words->operands;
	struct rotation rotation = *(const struct rotation *)context->options;

	for (size_t i = 0; i < operands->count; i++)
		if (!str_is_one_of(operands->items[i], rotate_choices))
			return err_set(err, ERR_USAGE, "cannot rotate \"%s\": must be certs, ca or gossip-key",
			               operands->items[i]);
	rotation.certificates = strv_contains(operands, "certs");
	rotation.authority = strv_contains(operands, "ca");
	rotation.gossip_key = strv_contains(operands, "gossip-key");
	if (rotation.pauses && (!rotation.authority || rotation.gossip_key))
		return err_set(err, ERR_USAGE, "--pause requires `rotate ca`, and cannot be combined with gossip-key");
	for (const struct option *option = rotate_option_table; option->name; option++)
		if (!rotation.certificates && !rotation.authority &&
		    !str_is_one_of(option->name, WORDS("dry-run", "yes")) &&
		    option_was_given(context->words, option->name))
			return err_set(err, ERR_USAGE, "--%s applies only to `rotate certs` and `rotate ca`",
			               option->name);
	return rotate_run(context, &rotation, ret_exit_code, err);
}

const struct command cmd_rotate = {
	.name = "rotate",
	.group = "Cluster Management Commands",
	.summary = "Rotate certificates, the CA or the gossip key without restarts",
	.also = "renew rekey",
	.operands = "certs|ca|gossip-key",
	.operands_min = 1,
	.operands_max = 3,
	.operand_choices = rotate_choices,
	.is_disruptive = true,
	.options = rotate_option_table,
	.option_groups = CMD_COMMON_OPTIONS("dry-run pause yes"),
	.options_size = sizeof(struct rotation),
	.run = run_rotate,
};
