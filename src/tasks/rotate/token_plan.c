#include "tasks/rotate/token_plan.h"

#include <stdio.h>

#include "consul/model/access.h"
#include "consul/model/inventory/restarts.h"
#include "consul/model/owners/secret_owner.h"
#include "util/format.h"

enum { DESCRIPTION_SHOWN_MAX = 80 };

struct planner {
	const struct token_rotation_request *request;
	const struct cluster_state *state;
	const struct token_facts *facts;
	const struct holders *holders;
	struct token_rotation_plan *plan;
	struct str_index awaited_secrets; /* The Secrets whose users must restart, as "NAMESPACE/NAME". */
};

void token_rotation_plan_release(struct token_rotation_plan *plan)
{
	promises_release(&plan->promises);
	strv_release(&plan->warnings);
	strv_release(&plan->replaced);
	strv_release(&plan->steps);
	*plan = (struct token_rotation_plan){ 0 };
}

/* Returns a phrase such as "app web in namespace shop" or "the management token", as a new string. */
static char *holder_text(const struct holder *holder)
{
	_cleanup_free_ char *text = client_key_text(holder->key);

	if (holder->own == OWN_MANAGEMENT || holder->own == OWN_RECOVERY)
		return xasprintf("the %s token", own_token_kinds[holder->own].name);
	if (str_starts_with(holder->key, CLIENT_KIND_TOKEN "."))
		return xasprintf("the token %s", text);
	return xasprintf("the token of %s", text);
}

/* ------------------------------------------------------------------------------------------------- the intent */

static int check_servers(const struct cluster_state *state, struct err *err)
{
	const struct server *leader = cluster_state_claimed_leader(state);

	if (!leader) {
		err_set(err, ERR_REFUSED, "cannot rotate the tokens: found no leader that accepts the plugin's token");
		return printed_hint_command(err, cluster_state_target(state), "to find the cause", "health");
	}
	if (leader->view.self.acls_enabled == 0)
		return err_set(err, ERR_REFUSED, "%s runs without ACLs: there are no tokens to rotate", leader->name);
	return 0;
}

int token_rotation_begin(const struct token_rotation_request *request, const struct cluster_state *state,
                         const char *new_id, struct token_rotation_plan *plan, struct err *err)
{
	const struct unfinished_change *earlier = &state->unfinished.of[UNFINISHED_TOKEN_ROTATION];
	struct unfinished_change *intent = &plan->intent;
	const struct change_request asked = { .kind = REQUESTED_TOKENS, .only = intent->goal.only };

	*intent = (struct unfinished_change){ .kind = UNFINISHED_TOKEN_ROTATION, .phase = UNFINISHED_STARTED };
	if (token_scope_parse(request->only, &intent->goal, err) < 0)
		return -1;
	if (unfinished_check(&state->unfinished, &asked, "rotate the tokens", cluster_state_target(state), err) < 0)
		return -1;
	if (check_servers(state, err) < 0)
		return -1;
	plan->is_resumed = earlier->phase != UNFINISHED_ABSENT && *earlier->goal.id;
	/* A wider rotation starts over, because the tokens that it adds may have read the earlier run's new tokens. */
	plan->is_resumed &= str_equal(earlier->goal.only, intent->goal.only);
	/* So does a lockout, because the user whom it is for may have read them. */
	plan->is_resumed &= earlier->goal.has_gossip_key || !request->has_gossip_key;
	intent->goal.has_gossip_key = request->has_gossip_key;
	if (plan->is_resumed)
		*intent = *earlier;
	else
		snprintf(intent->goal.id, sizeof(intent->goal.id), "%s", new_id);
	return 0;
}

static void note_recovery_token(const struct planner *planner)
{
	const struct holder *holder = holders_find_own(planner->holders, OWN_RECOVERY);
	struct unfinished_goal *goal = &planner->plan->intent.goal;
	_cleanup_free_ char *fingerprint = NULL;

	if (!holder || planner->plan->is_resumed)
		return;
	fingerprint = token_fingerprint(holder->held ? holder->held : "");
	snprintf(goal->replaced_recovery, sizeof(goal->replaced_recovery), "%s", fingerprint);
}

/* ----------------------------------------------------------------------------------------------------- checks */

static bool selects_any(const struct holders *holders, const char *item)
{
	ARRAY_FOR_EACH (holder, holders->items, holders->count)
		if (token_scope_item_selects(item, holder->key))
			return true;
	return false;
}

/* A script can name a kind that the cluster does not have, but a client that is not found may be a typing error. */
static int check_selection(const struct planner *planner, struct err *err)
{
	const struct cluster_state *state = planner->state;
	const char *only = planner->plan->intent.goal.only;
	_cleanup_strv_ struct strv items = STRV_INIT;

	if (planner->plan->is_resumed || !*only)
		return 0;
	strv_split(&items, only, ',');
	ARRAY_FOR_EACH (item, items.items, items.count) {
		const enum own_token own = own_token_named(*item);

		if (own != OWN_TOKENS && own_token_kinds[own].is_of_servers && !token_scope_has_servers(state)) {
			err_set(err, ERR_REFUSED, "--only %s: the plugin did not create that token for %s", *item,
			        state->set.name);
			return err_hint(err, "replace it with the tool that set up the servers");
		}
		if (selects_any(planner->holders, *item) || (!strchr(*item, '/') && planner->holders->count > 0))
			continue;
		err_set(err, ERR_NOT_FOUND, "nothing was rotated: --only %s selects no token", *item);
		return printed_hint_command(err, cluster_state_target(state), "to list the clients", "client list");
	}
	return 0;
}

static bool has_old_secret(const struct holder *holder, const char *secret)
{
	for (size_t i = 0; secret && i < holder->old_count; i++)
		if (str_equal(json_string_at(holder->old[i], "SecretID"), secret))
			return true;
	return false;
}

static int refuse_until_repair(const struct planner *planner, const struct holder *holder, struct err *err)
{
	_cleanup_free_ char *command = client_key_command(holder->key, cluster_state_target(planner->state));
	_cleanup_free_ char *text = holder_text(holder);

	err_wrap(err, "cannot replace %s", text);
	err_add_hint(err, "repair it, and then run this command again", command);
	return -1;
}

static int check_holder(const struct planner *planner, const struct holder *holder, struct err *err)
{
	const bool is_of_servers = holder->own != OWN_TOKENS && own_token_kinds[holder->own].is_of_servers;

	if (is_of_servers && !holder->secret) {
		err_set(err, ERR_REFUSED, "secret/%s does not exist, or was not created by deploy",
		        holder->secret_name);
		return refuse_until_repair(planner, holder, err);
	}
	if (holder->own == OWN_RECOVERY && !holder->copy_secret) {
		err_set(err, ERR_REFUSED, "secret/%s-acl-bootstrap does not exist", planner->state->set.name);
		return refuse_until_repair(planner, holder, err);
	}
	if (holder->omission == TOKEN_LACKS_POLICY && (holder->own != OWN_TOKENS || holder->old_count > 0)) {
		err_set(err, ERR_REFUSED, "Consul has no ACL policy named %s", holder->missing_policy);
		return refuse_until_repair(planner, holder, err);
	}
	if (has_old_secret(holder, planner->request->caller) && !holders_find_own(planner->holders, OWN_MANAGEMENT)) {
		_cleanup_free_ char *text = holder_text(holder);

		err_set(err, ERR_REFUSED, "cannot replace %s, because this command uses it", text);
		return err_hint(err, "pass another management token with --token-file");
	}
	return 0;
}

/* ------------------------------------------------------------------------------------------- what will change */

static void add_risk(const struct planner *planner, const struct holder *holder, char *sentence)
{
	_cleanup_free_ char *owned = sentence, *shown = str_visible(owned, 0);

	promises_add(&planner->plan->promises, RISK_DELETES, holder->key, "%s", shown);
	strv_add(&planner->plan->warnings, shown);
}

static void describe_omission(const struct planner *planner, const struct holder *holder, const char *text)
{
	static const char *const reasons[] = {
		[TOKEN_HAS_NO_CLIENT] = "the record has no current token for it",
		[TOKEN_HAS_NO_SECRET] = "its Secret is missing",
		[TOKEN_IS_OF_USER] = "its Secret has a token that the plugin did not create for it, which stays valid",
		[TOKEN_EXPIRES] = "it is about to expire",
		[TOKEN_LACKS_POLICY] = "Consul has lost it and its policies",
		[TOKEN_LACKS_OPTIONS] = "its recorded options are damaged",
	};
	char *sentence = xasprintf("%s is revoked and not replaced, because %s", text, reasons[holder->omission]);

	if (holder->old_count > 0)
		add_risk(planner, holder, sentence);
	else if (holder->omission != TOKEN_HAS_NO_CLIENT)
		strv_take(&planner->plan->warnings, sentence);
	else
		free(sentence);
}

static void describe_permissions(const struct planner *planner, const struct holder *holder, const char *text)
{
	_cleanup_strv_ struct strv lost = STRV_INIT, gained = STRV_INIT;
	_cleanup_free_ char *lost_names = NULL, *gained_names = NULL;

	if (!holder->source || holder->source == holder->created)
		return;
	holder_compare_links(holder, holder->source, &lost, &gained);
	lost_names = list_names(&lost);
	gained_names = list_names(&gained);
	if (lost.count > 0)
		add_risk(
		    planner, holder,
		    xasprintf("%s loses what no recorded command of the plugin has granted: %s", text, lost_names));
	if (gained.count > 0)
		strv_addf(&planner->plan->warnings, "%s gets back what the plugin has granted: %s", text, gained_names);
}

static void describe_privilege(const struct planner *planner, const struct holder *holder, const char *text)
{
	if (!holder->is_privileged || holder->own != OWN_TOKENS)
		return;
	if (holder_needs_user(holder))
		strv_addf(&planner->plan->warnings,
		          "%s is a management token, so it can read the new tokens until it is revoked", text);
	else
		add_risk(planner, holder,
		         xasprintf("%s is a management token, so it is revoked without a pause", text));
}

static void describe_holder(const struct planner *planner, const struct holder *holder)
{
	_cleanup_free_ char *text = holder_text(holder), *warning = NULL;
	struct token_rotation_plan *plan = planner->plan;

	if (holder->omission != TOKEN_IS_REPLACED) {
		describe_omission(planner, holder, text);
		return;
	}
	strv_add(&plan->replaced, text);
	describe_permissions(planner, holder, text);
	describe_privilege(planner, holder, text);
	if (!holder->secret || !secret_is_applied(holder->secret))
		return;
	warning = xasprintf("secret/%s was written by `kubectl apply`. Update its manifest after the rotation, because "
	                    "the old manifest has revoked tokens.",
	                    holder->secret_name);
	strv_add_once(&plan->warnings, warning);
}

static bool is_holders_token(const struct holders *holders, const char *accessor)
{
	ARRAY_FOR_EACH (holder, holders->items, holders->count) {
		if (str_equal(holder->accessor, accessor))
			return true;
		for (size_t i = 0; i < holder->old_count; i++)
			if (str_equal(json_string_at(holder->old[i], "AccessorID"), accessor))
				return true;
	}
	return false;
}

static bool is_plugins_token(const struct token_facts *facts, const struct acl_item *token, const char *own)
{
	const struct token_entry *entry = token_record_find(&facts->record, token->id);

	if (entry)
		return entry->state == TOKEN_CURRENT;
	JSON_FOR_EACH (listed, own ? facts->record.tokens : NULL)
		if (str_equal(json_string_at(listed, "AccessorID"), token->id))
			return str_equal(json_string_at(listed, "SecretID"), own);
	return false;
}

void token_rotation_list_managers(const struct token_facts *facts, const struct holders *holders, const char *own,
                                  struct strv *ret_lines)
{
	const struct acl_list *tokens = &facts->acls.of[ACL_KIND_TOKEN];

	ARRAY_FOR_EACH (token, tokens->items, tokens->count) {
		_cleanup_free_ char *id = NULL, *description = NULL;

		if (!acl_set_is_management(&facts->acls, token) || acl_item_is_expired(token, facts->record.now_s))
			continue;
		if (is_holders_token(holders, token->id) || is_plugins_token(facts, token, own))
			continue;
		id = str_visible(token->id, DESCRIPTION_SHOWN_MAX);
		description = str_visible(token->name, DESCRIPTION_SHOWN_MAX);
		strv_addf(ret_lines, "%s (%s)", id, *description ? description : "no description");
	}
}

void token_rotation_list_chart(const struct cluster_state *state, const struct token_facts *facts,
                               struct strv *ret_lines)
{
	const struct acl_list *tokens = &facts->acls.of[ACL_KIND_TOKEN];
	_cleanup_free_ char *secret = NULL;
	size_t servers = 0, logins = 0;

	if (!state->owner.is_chart)
		return;
	ARRAY_FOR_EACH (token, tokens->items, tokens->count) {
		servers += str_starts_with(token->name, OF_CHART_SERVER);
		logins += *token->method != '\0';
	}
	secret = access_secret(&state->set, &state->owner);
	strv_addf(ret_lines, "the management token in secret/%s", secret);
	strv_addf(ret_lines, "the servers' tokens (%zu with the description \"" OF_CHART_SERVER "...\")", servers);
	strv_addf(ret_lines,
	          "the tokens from logins (%zu), which the chart's components and mesh pods get at their start",
	          logins);
}

/* ------------------------------------------------------------------------------------------------ the clients */

static bool is_awaited(const struct holder *holder)
{
	return holder->old_count > 0 && holder_needs_user(holder);
}

/* Prometheus reads its token again for each scrape. */
static bool needs_restart(const struct holder *holder)
{
	return is_awaited(holder) && holder->secret_name && !str_starts_with(holder->key, "prometheus.");
}

/* In these two functions, `name` may be NULL. */
static void add_secret(struct str_index *secrets, const char *namespace_name, const char *name)
{
	_cleanup_free_ char *place = name ? xasprintf("%s/%s", namespace_name, name) : NULL;

	if (place)
		str_index_set(secrets, place, 0);
}

static bool has_secret(const struct str_index *secrets, const char *namespace_name, const char *name)
{
	_cleanup_free_ char *place = name ? xasprintf("%s/%s", namespace_name, name) : NULL;

	return str_index_find(secrets, place, NULL);
}

static bool has_old_token(const struct inventory_workload *workload, const void *context)
{
	const struct planner *planner = context;
	const char *used = json_string_at(workload->secret_use.secret, "metadata.name");

	if (!has_secret(&planner->awaited_secrets, workload->namespace_name, workload->credentials.token.source.name) &&
	    !has_secret(&planner->awaited_secrets, workload->namespace_name, used))
		return false;
	if (!planner->plan->follows_pause || !workload->pods_known)
		return true;
	ARRAY_FOR_EACH (pod, workload->pods, workload->pod_count)
		if (!pod->deleting && pod->started_at > 0 && pod->started_at < planner->plan->intent.goal.paused_at)
			return true;
	return false;
}

static void add_hand_out(const struct planner *planner, const char *kind, const char *title,
                         struct restart_steps *steps)
{
	ARRAY_FOR_EACH (holder, planner->holders->items, planner->holders->count)
		if (holder->omission == TOKEN_IS_REPLACED && token_scope_item_selects(kind, holder->key))
			strv_take(&restart_steps_titled(steps, title)->commands,
			          client_key_command(holder->key, cluster_state_target(planner->state)));
}

static void add_unknown_users(const struct planner *planner, struct restart_steps *steps)
{
	const struct inventory *inventory = &planner->state->inventory;
	_cleanup_(str_index_release) struct str_index used = { 0 };

	ARRAY_FOR_EACH (workload, inventory->workloads, inventory->count) {
		add_secret(&used, workload->namespace_name, workload->credentials.token.source.name);
		add_secret(&used, workload->namespace_name,
		           json_string_at(workload->secret_use.secret, "metadata.name"));
	}
	ARRAY_FOR_EACH (holder, planner->holders->items, planner->holders->count)
		if (needs_restart(holder) && !has_secret(&used, holder->namespace_name, holder->secret_name))
			strv_addf(&restart_steps_titled(steps, "restart the programs that use these Secrets; the "
			                                       "plugin has not found their workloads")
			               ->notes,
			          "secret/%s in namespace %s", holder->secret_name, holder->namespace_name);
}

static void add_other_steps(const struct planner *planner, struct restart_steps *steps)
{
	add_unknown_users(planner, steps);
	add_hand_out(planner, "machine", "write the machines' files again, copy them, and restart their agents", steps);
	add_hand_out(planner, CLIENT_KIND_TOKEN, "print these tokens, and give them to their users", steps);
	ARRAY_FOR_EACH (holder, planner->holders->items, planner->holders->count)
		if (is_awaited(holder) && token_scope_item_selects("prometheus", holder->key))
			strv_addf(&restart_steps_titled(steps, "wait until Kubernetes has updated Prometheus")->notes,
			          "Prometheus gets the token from secret/%s in namespace %s without a restart",
			          holder->secret_name, holder->namespace_name);
}

static void plan_pause(const struct planner *planner)
{
	const enum tristate asked = planner->request->pause;
	struct token_rotation_plan *plan = planner->plan;
	struct unfinished_change *intent = &plan->intent;
	const struct change_request request = { .kind = REQUESTED_TOKENS, .forbids_pause = asked == TRISTATE_NO };
	const bool owes_pause = unfinished_decide(intent, &request) == UNFINISHED_CONTINUE_TO_PAUSE;
	bool has_clients = false, has_new_clients = false;

	ARRAY_FOR_EACH (holder, planner->holders->items, planner->holders->count) {
		const bool gets_token = holder->omission == TOKEN_IS_REPLACED;

		has_clients |= is_awaited(holder);
		has_new_clients |= is_awaited(holder) && gets_token &&
		                   !token_rotation_is_handed_out(&intent->goal, planner->facts, holder);
	}
	/* The user has not had a token that is only handed out after the pause. */
	if (has_new_clients && intent->phase == UNFINISHED_PAUSED) {
		intent->phase = UNFINISHED_STARTED;
		intent->wants_pause = TRISTATE_UNSET;
	}
	plan->follows_pause = intent->phase == UNFINISHED_PAUSED;
	plan->promises.pauses_unasked =
	    asked == TRISTATE_UNSET && has_clients && !plan->follows_pause && intent->wants_pause == TRISTATE_UNSET;
	plan->pauses = asked == TRISTATE_YES || owes_pause || plan->promises.pauses_unasked;
	if (!plan->follows_pause && (plan->pauses || asked == TRISTATE_NO))
		intent->wants_pause = tristate_of(plan->pauses);
	if (plan->pauses)
		promises_add(&plan->promises, PROMISE_PAUSES, "tokens",
		             "the rotation of the tokens pauses for the clients");
}

static int plan_clients(struct planner *planner, struct err *err)
{
	const struct cluster_state *state = planner->state;
	const struct inventory *inventory = &state->inventory;
	struct token_rotation_plan *plan = planner->plan;
	_cleanup_restart_steps_ struct restart_steps steps = { 0 };

	ARRAY_FOR_EACH (holder, planner->holders->items, planner->holders->count)
		if (needs_restart(holder))
			add_secret(&planner->awaited_secrets, holder->namespace_name, holder->secret_name);
	plan_pause(planner);
	steps = restart_steps_of(inventory, has_old_token, planner, cluster_state_target(state));
	if (plan->pauses || !plan->follows_pause)
		add_other_steps(planner, &steps);
	restart_steps_lines(&steps, &plan->steps);
	if (planner->awaited_secrets.count == 0)
		return 0;
	gaps_describe(&inventory->gaps, &plan->warnings);
	if (!plan->follows_pause || planner->request->pause != TRISTATE_UNSET)
		return 0;
	if (gaps_refuse_failed(&inventory->gaps, "which clients would be cut off", err) < 0)
		return err_add_hint(err, "to decide without the list of clients", "add --pause=false");
	ARRAY_FOR_EACH (workload, inventory->workloads, inventory->count) {
		_cleanup_free_ char *name = inventory_workload_text(workload, state->namespace_name);

		if (has_old_token(workload, planner))
			promises_add(&plan->promises, RISK_CUTS_OFF, name, "%s is cut off", name);
	}
	return 0;
}

/* -------------------------------------------------------------------------------------------------------- all */

static void warn_of_managers(const struct planner *planner)
{
	_cleanup_strv_ struct strv managers = STRV_INIT;
	_cleanup_free_ char *names = NULL;

	if (!holders_find_own(planner->holders, OWN_MANAGEMENT))
		return;
	token_rotation_list_managers(planner->facts, planner->holders, NULL, &managers);
	names = list_names(&managers);
	if (managers.count > 0)
		strv_addf(&planner->plan->warnings,
		          "the plugin did not create these management tokens, so they stay valid, and can read the new "
		          "tokens: %s",
		          names);
}

static void warn_of_full_record(const struct planner *planner)
{
	size_t count = 0;

	ARRAY_FOR_EACH (holder, planner->holders->items, planner->holders->count)
		count += holder->old_count;
	if (count > TOKEN_RECORD_FORMER_MAX)
		strv_addf(
		    &planner->plan->warnings,
		    "the record keeps only %d of the %zu revoked tokens, so --restore-acls with an earlier snapshot "
		    "can bring clients' tokens back",
		    TOKEN_RECORD_FORMER_MAX, count);
}

int token_rotation_plan(const struct token_rotation_request *request, const struct cluster_state *state,
                        const struct token_facts *facts, const struct holders *holders,
                        struct token_rotation_plan *plan, struct err *err)
{
	struct planner planner = {
		.request = request, .state = state, .facts = facts, .holders = holders, .plan = plan
	};
	int status;

	if (check_selection(&planner, err) < 0)
		return -1;
	ARRAY_FOR_EACH (holder, holders->items, holders->count)
		if (check_holder(&planner, holder, err) < 0)
			return -1;
	note_recovery_token(&planner);
	warn_of_managers(&planner);
	warn_of_full_record(&planner);
	if (token_scope_may_share_acls(state))
		strv_add(&plan->warnings,
		         "other datacenters may share these ACLs, so the tokens of other installations stay valid");
	ARRAY_FOR_EACH (holder, holders->items, holders->count)
		describe_holder(&planner, holder);
	status = plan_clients(&planner, err);
	str_index_release(&planner.awaited_secrets);
	return status;
}
