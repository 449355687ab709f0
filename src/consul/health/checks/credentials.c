/*
 * Findings 645 to 648 report clients that have lost their ACL token, or that cannot get a token or a mesh certificate.
 * Findings 658, 659 and 663 report tokens that differ from the record of access.
 * Finding 664 reports login tokens that pile up.
 */
#include "consul/health/evidence/log_quotes.h"

#include "consul/health/evidence/acl_denial.h"
#include "consul/health/remedies/clients.h"
#include "consul/health/remedies/remedy.h"
#include "consul/model/inventory/restarts.h"
#include "consul/model/logs/log_patterns.h"
#include "consul/model/owners/owner_advice.h"
#include "consul/model/tokens/record.h"
#include "util/format.h"

/* At most this many Secrets get their own finding. The last finding lists the remaining Secrets. */
#define SECRET_FINDINGS_MAX ((size_t)4)
#define LOGIN_PAUSE_S       ((int64_t)30)
/* The tokens are listed after an observation has begun, and by another clock, so a token can expire this much early. */
#define EXPIRY_MARGIN_S ((int64_t)60)

/* ----------------------------------------------------------------------------------------- lost tokens */

static bool logs_unknown_token(const struct client_pod *pod, int64_t now_s)
{
	ARRAY_FOR_EACH (group, pod->log.groups, pod->log.group_count)
		if (group->sign && group->sign->credential_fault == LOG_FAULT_OWN_TOKEN &&
		    log_group_goes_on(group, now_s))
			return true;
	return false;
}

/*
 * Counts the workload's agents that log that their token is unknown. Only some agents are inspected, so the result can
 * be too low.
 */
static size_t count_agents_with_unknown_token(const struct cluster_state *state,
                                              const struct inventory_workload *workload)
{
	size_t count = 0;

	if (workload->component != COMPONENT_AGENT)
		return 0;
	ARRAY_FOR_EACH (pod, state->inventory.inspected.items, state->inventory.inspected.count)
		if (str_equal(pod->pod.namespace_name, workload->namespace_name) &&
		    str_equal(pod->workload, workload->name) && logs_unknown_token(pod, state->taken_at))
			count++;
	return count;
}

/*
 * Counts the workload's pods whose token from an auth method login is no longer valid. Returns 0 for a controller whose
 * log shows that its requests are rejected, because that controller already has a finding with the same command.
 */
static size_t count_pods_without_login(const struct diagnosis *diagnosis, const struct inventory_workload *workload)
{
	const struct cluster_state *state = diagnosis->state;
	const struct token_holders *holders = &state->diagnostics.tokens;
	size_t count = 0;

	if (workload->credentials.token.kind != CREDENTIAL_LOGIN ||
	    finding_of_workload(diagnosis, FINDING_CONTROLLER_REJECTED, workload->namespace_name, workload->name))
		return 0;
	if (holders->are_logins_known)
		count = login_tokens_count_lacking(&holders->logins, workload, state->taken_at);
	return count > 0 ? count : count_agents_with_unknown_token(state, workload);
}

static bool has_lost_login(const struct inventory_workload *workload, const void *diagnosis)
{
	return count_pods_without_login(diagnosis, workload) > 0;
}

static void report_lost_logins(struct diagnosis *diagnosis, const struct restart_step *step)
{
	const struct cluster_state *state = diagnosis->state;
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *list = NULL;
	struct finding *finding;
	const char *reason;
	size_t pods = 0;
	int64_t started_at = 0;

	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count) {
		const size_t count =
		    workload->component == step->component ? count_pods_without_login(diagnosis, workload) : 0;

		if (count > 0)
			strv_take(&names, inventory_workload_text(workload, state->namespace_name));
		pods += count;
		ARRAY_FOR_EACH (pod, workload->pods, workload->pod_count)
			if (count > 0 && pod->started_at > 0 && (started_at == 0 || pod->started_at < started_at))
				started_at = pod->started_at;
	}
	list = list_names(&names);
	finding = diagnosis_add(diagnosis, FINDING_LOGIN_TOKEN_LOST, NULL,
	                        "Consul does not recognize the login token of at least %zu pod%s of %s", pods,
	                        PLURAL(pods), list);
	reason = acl_denial_compare_ages(diagnosis, "the oldest of their pods started", started_at, finding);
	finding_guess(finding, "%s; a pod logs in only when it starts, so it must restart to get a new token",
	              reason ? reason
	                     : "a snapshot restore removed the token, or the token was deleted or has expired");
	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count)
		if (workload->component == step->component && has_lost_login(workload, diagnosis))
			finding_add_client(finding, workload->namespace_name, workload->name);
	if (step->commands.count > 0)
		replace_string(&finding->command, xstrdup(step->commands.items[0]));
	else
		remedy_explain(finding);
}

static void check_login_tokens(struct diagnosis *diagnosis)
{
	const struct cluster_state *state = diagnosis->state;
	_cleanup_restart_steps_ struct restart_steps steps = { 0 };

	if (!diagnosis_works(diagnosis))
		return;
	steps = restart_steps_of(&state->inventory, has_lost_login, diagnosis, cluster_state_target(state));
	ARRAY_FOR_EACH (step, steps.items, steps.count)
		report_lost_logins(diagnosis, step);
}

static struct finding *add_lost_secret(struct diagnosis *diagnosis, const char *place, const char *command,
                                       int64_t written_at)
{
	struct finding *finding = diagnosis_add(diagnosis, FINDING_SECRET_TOKEN_LOST, NULL,
	                                        "Consul does not recognize the ACL token in %s", place);
	const char *reason = acl_denial_compare_ages(diagnosis, "the Secret was written", written_at, finding);

	finding_guess(
	    finding,
	    "%s; if it was not revoked on purpose, run the command below, and add the options that you originally used",
	    reason ? reason : "the token was deleted, or was removed by a snapshot restore");
	replace_string(&finding->command, xstrdup(command));
	ARRAY_FOR_EACH (workload, diagnosis->state->inventory.workloads, diagnosis->state->inventory.count) {
		const char *name = workload->credentials.token.source.name;
		_cleanup_free_ char *own =
		    name ? xasprintf("secret/%s in namespace %s", name, workload->namespace_name) : NULL;

		if (str_equal(own, place))
			finding_add_client(finding, workload->namespace_name, workload->name);
	}
	return finding;
}

static void check_secret_tokens(struct diagnosis *diagnosis)
{
	const struct token_holders *holders = &diagnosis->state->diagnostics.tokens;
	_cleanup_strv_ struct strv further = STRV_INIT;
	_cleanup_free_ char *list = NULL;
	struct finding *last = NULL;

	for (size_t i = 0; i < holders->lost_secret_count; i++) {
		const struct lost_secret *secret = &holders->lost_secrets[i];

		if (i < SECRET_FINDINGS_MAX)
			last = add_lost_secret(diagnosis, secret->place, secret->command, secret->written_at);
		else
			strv_add(&further, secret->place);
	}
	if (!last || further.count == 0)
		return;
	list = list_names(&further);
	finding_add_evidence(last, EVIDENCE_STATE, "the tokens in these Secrets are not recognized either: %s", list);
}

/*
 * Reports a lost agent token based on the agents' logs. Without --deep, `health` does not read the Secret, but the
 * agents log that their token is unknown.
 */
static void check_agent_secret(struct diagnosis *diagnosis)
{
	const struct cluster_state *state = diagnosis->state;

	if (state->inventory.has_holders || !diagnosis_works(diagnosis))
		return;
	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count) {
		const char *name = workload->credentials.token.source.name;
		_cleanup_free_ char *place = NULL, *command = NULL;

		if (!workload->is_ours || !name || count_agents_with_unknown_token(state, workload) == 0)
			continue;
		place = xasprintf("secret/%s in namespace %s", name, workload->namespace_name);
		command = printed_command(cluster_state_target(state), "client agent");
		add_lost_secret(diagnosis, place, command, 0);
		return;
	}
}

/* ------------------------------------------------------------------------------------------ the record */

static void report_revived(struct diagnosis *diagnosis, const struct token_entry *entry)
{
	_cleanup_free_ char *client = client_key_text(entry->client), *word = shell_quote(entry->accessor);
	struct finding *finding =
	    diagnosis_add(diagnosis, FINDING_REVOKED_TOKEN_VALID, NULL, "a revoked ACL token of %s is valid", client);

	finding_guess(finding, "a snapshot was restored without the plugin, or a restore or a removal was interrupted");
	finding_set_command(finding, "kubectl consul exec {set} -- acl token delete -id %s", word);
}

static void report_lost_access(struct diagnosis *diagnosis, const struct token_entry *entry,
                               const struct grants *missing)
{
	_cleanup_free_ char *client = client_key_text(entry->client),
	                    *options = grants_text(missing, &(struct grants){ 0 });
	struct finding *finding;

	if (entry->listed && !*options) {
		finding = diagnosis_add(diagnosis, FINDING_RECORDED_ACCESS_LOST, NULL,
		                        "the ACL token of %s has a permission again that was taken away", client);
		finding_guess(finding, "a snapshot from before that change was restored");
	} else if (entry->listed) {
		finding = diagnosis_add(diagnosis, FINDING_RECORDED_ACCESS_LOST, NULL,
		                        "the ACL token of %s is missing recorded permissions:%s", client, options);
		finding_guess(finding, "a snapshot from before these permissions was restored");
	} else {
		finding = diagnosis_add(diagnosis, FINDING_RECORDED_ACCESS_LOST, NULL,
		                        "Consul does not have the recorded ACL token of %s", client);
		finding_guess(finding,
		              "the token was deleted, or was removed by a snapshot restore; if it was deleted on "
		              "purpose, add --remove to the command below");
	}
	replace_string(&finding->command, client_key_command(entry->client, cluster_state_target(diagnosis->state)));
}

static void report_outdated_record(struct diagnosis *diagnosis, const struct token_entry *entry)
{
	_cleanup_free_ char *client = client_key_text(entry->client);
	struct finding *finding =
	    diagnosis_add(diagnosis, FINDING_RECORD_OUTDATED, NULL,
	                  "the record of access is outdated: %s has a newer ACL token, with the accessor ID %s", client,
	                  entry->accessor);

	finding_guess(finding,
	              "configmap/%s" CLIENTS_SUFFIX " was restored from a backup, or a command could not update it",
	              diagnosis->state->set.name);
	replace_string(&finding->command, client_key_command(entry->client, cluster_state_target(diagnosis->state)));
}

/* A lost token in a Secret has its own finding. */
static void check_record(struct diagnosis *diagnosis)
{
	const struct token_holders *holders = &diagnosis->state->diagnostics.tokens;
	_cleanup_(token_record_release) struct token_record record = {
		.data = cJSON_Duplicate(holders->record, true),
		.tokens = cJSON_Duplicate(holders->recorded_tokens, true),
		.now_s = diagnosis->state->taken_at,
	};

	token_record_compare(&record);
	ARRAY_FOR_EACH (entry, record.entries, record.count) {
		_cleanup_(grants_release) struct grants missing = { 0 };
		const enum token_difference difference = token_entry_difference(&record, entry, &missing);

		if (entry->is_newer && entry == token_record_newer(&record, entry->client))
			report_outdated_record(diagnosis, entry);
		if (difference == TOKEN_LOST && entry->expires_at > 0 &&
		    entry->expires_at <= record.now_s + EXPIRY_MARGIN_S)
			continue;
		if (difference == TOKEN_REVIVED)
			report_revived(diagnosis, entry);
		else if (difference == TOKEN_OUTDATED ||
		         (difference == TOKEN_LOST && !client_key_has_secret(entry->client)))
			report_lost_access(diagnosis, entry, &missing);
	}
}

/* --------------------------------------------------------------------------------- the servers' log lines */

/*
 * Returns whether a login has succeeded after the last failure. That login may have used another auth method, so the
 * failures must also have paused.
 */
static bool has_login_after(const struct cluster_state *state, int64_t at)
{
	const struct login_tokens *logins = &state->diagnostics.tokens.logins;

	if (state->taken_at - at < LOGIN_PAUSE_S)
		return false;
	ARRAY_FOR_EACH (token, logins->items, logins->count)
		if (token->created_at > at)
			return true;
	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count)
		ARRAY_FOR_EACH (pod, workload->pods, workload->pod_count)
			if (workload->credentials.token.kind == CREDENTIAL_LOGIN && pod->ready && pod->started_at > at)
				return true;
	return false;
}

/*
 * Adds a finding that quotes the servers' log lines about this fault, and returns the finding. Returns NULL if the
 * servers are not logging the fault repeatedly.
 */
static struct finding *report_log_lines(struct diagnosis *diagnosis, enum log_credential_fault fault,
                                        enum finding_id id, const char *message)
{
	_cleanup_(log_quotes_release) struct log_quotes quotes = { 0 };
	struct finding *finding = NULL;

	log_quotes_add_servers(&quotes, diagnosis);
	ARRAY_FOR_EACH (quote, quotes.items, quotes.count) {
		const struct log_pattern *sign = quote->latest->sign;

		if (!sign || sign->credential_fault != fault || !quote->goes_on)
			continue;
		if (fault == LOG_FAULT_REVIEWER && has_login_after(diagnosis->state, quote->settled.last_at))
			continue;
		if (!finding) {
			finding = diagnosis_add(diagnosis, id, NULL, "%s", message);
			finding_set_cause(finding, "%s", sign->cause);
		}
		if (!log_quotes_repeat(&quotes, quote, finding))
			finding_add_quote(finding, diagnosis, quote);
	}
	return finding;
}

static void check_logins(struct diagnosis *diagnosis)
{
	struct finding *finding = report_log_lines(diagnosis, LOG_FAULT_REVIEWER, FINDING_LOGINS_FAIL,
	                                           "pods cannot log in through an auth method");
	char *command = finding ? owner_advice_reapply(diagnosis->state) : NULL;

	if (command)
		replace_string(&finding->command, command);
	else if (finding)
		remedy_explain(finding);
}

static void check_trust_domain(struct diagnosis *diagnosis)
{
	struct finding *finding = report_log_lines(diagnosis, LOG_FAULT_TRUST_DOMAIN, FINDING_TRUST_DOMAIN_STALE,
	                                           "the servers reject requests for mesh certificates");

	if (finding)
		remedy_request(diagnosis, ADVICE_RESTART, finding);
}

static size_t count_lasting(const struct login_tokens *tokens, const char *method)
{
	size_t count = 0;

	ARRAY_FOR_EACH (token, tokens->items, tokens->count)
		count += str_equal(token->lasting_method, method);
	return count;
}

static void check_token_piles(struct diagnosis *diagnosis)
{
	const struct login_tokens *tokens = &diagnosis->state->diagnostics.tokens.logins;
	_cleanup_strv_ struct strv methods = STRV_INIT;

	ARRAY_FOR_EACH (token, tokens->items, tokens->count)
		if (!str_is_empty(token->lasting_method))
			strv_add_once(&methods, token->lasting_method);
	ARRAY_FOR_EACH (method, methods.items, methods.count) {
		const size_t count = count_lasting(tokens, *method);
		struct finding *finding;

		if (count < LOGIN_TOKENS_PILE)
			continue;
		finding = diagnosis_add(diagnosis, FINDING_LOGIN_TOKENS_PILE_UP, NULL,
		                        "%zu login tokens of the auth method %s never expire", count, *method);
		finding_guess(finding, "a program logs in repeatedly and does not log out, and the auth method had no "
		                       "MaxTokenTTL when it issued these tokens");
		finding->space_command = printed_text(finding->target, "kubectl consul top {set}");
		remedy_explain(finding);
	}
}

const struct diagnosis_check credential_checks[] = {
	{ .cluster = check_trust_domain },  { .cluster = check_logins },
	{ .cluster = check_secret_tokens }, { .cluster = check_agent_secret },
	{ .cluster = check_login_tokens },  { .cluster = check_record },
	{ .cluster = check_token_piles },   { 0 },
};
