#include "tasks/clients/access.h"

#include "access_run.h"
#include "consul/model/tokens/losses.h"
#include "consul/model/inventory/client_secrets.h"
#include "util/format.h"

static char *key_of(const struct client_secret *client)
{
	return client_key(client->kind, client->grant.service, client->namespace_name);
}

/* ------------------------------------------------------------------------------------------------ give */

struct giving {
	struct access_run run;
	struct token_request request;
	struct token_plan plan;
	const struct client_grant *grant;
};

static void giving_release(struct giving *giving)
{
	access_run_release(&giving->run);
	token_plan_release(&giving->plan);
}

/* Without stated options, the plan removes only links whose withdrawal the user has approved before. */
static struct strv list_losses(const struct giving *giving)
{
	struct strv losses = STRV_INIT;

	ARRAY_FOR_EACH (edit, giving->plan.edits, giving->plan.is_stated ? giving->plan.edit_count : 0)
		losses_of_edit(&giving->run.list.record, edit, &losses);
	return losses;
}

static int make_plan(void *context, struct promises *ret, struct err *err)
{
	struct giving *giving = context;
	const struct token_ops ops = access_run_ops(&giving->run);
	_cleanup_strv_ struct strv policies = STRV_INIT, losses = STRV_INIT;
	struct token_record *record = NULL;

	token_plan_release(&giving->plan);
	if (ops.read(ops.context, &record, err) < 0)
		return -1;
	token_plan_list_policies(record, &giving->request, &policies);
	if (!giving->grant->write && client_list_read_policies(&giving->run.list, &policies, err) < 0)
		return -1;
	if (token_plan_grant(record, &giving->request, &giving->plan, err) < 0)
		return -1;
	losses = list_losses(giving);
	ARRAY_FOR_EACH (loss, losses.items, losses.count)
		promises_add(ret, RISK_REPLACES, *loss, "the client loses %s", *loss);
	return 0;
}

static char *describe_links(const struct token_record *record, const struct strv *links)
{
	_cleanup_strv_ struct strv phrases = STRV_INIT;

	ARRAY_FOR_EACH (link, links->items, links->count)
		strv_take(&phrases, token_plan_describe_link(record, NULL, *link));
	return strv_join(&phrases, ", ", " and ");
}

static void advise_addition(const struct giving *giving)
{
	const struct approval_user *user = giving->grant->user;
	_cleanup_(grants_release) struct grants all = { 0 };
	_cleanup_err_ struct err advice = ERR_INIT;
	_cleanup_free_ char *options = NULL;

	if (user->yes ||
	    !token_plan_find_addition(&giving->run.list.record, &giving->plan, giving->request.given, &all))
		return;
	options = grants_text(&all, giving->request.given);
	err_set(&advice, ERR_REFUSED, "%s", "");
	user->hint(user->context, "To keep that access, and add to it instead", options + (*options == ' '), &advice);
	if (advice.hint)
		user->notify(user->context, advice.hint);
}

static int show_plan(void *context, bool asks, struct err *err)
{
	const struct giving *giving = context;
	_cleanup_strv_ struct strv losses = list_losses(giving);
	_cleanup_free_ char *client = client_key_text(giving->plan.client), *phrase = strv_join(&losses, ", ", " and ");

	(void)asks, (void)err;
	if (losses.count == 0)
		return 0;
	progress_notify(giving->run.list.client->progress, "The options state the whole access, so %s loses %s.",
	                client, phrase);
	advise_addition(giving);
	return 0;
}

static void explain_options(const struct giving *giving, const struct client_entry *entry)
{
	const struct client_secret *client = giving->run.list.client;
	const struct token_plan *plan = &giving->plan;
	_cleanup_free_ char *dropped = grants_text(&plan->recorded, &plan->grants);
	_cleanup_free_ char *ungranted = describe_links(&giving->run.list.record, &plan->ungranted);

	if (plan->is_stated)
		return;
	if (*dropped)
		progress_notify(client->progress,
		                "The token is missing these recorded options, so they are forgotten:%s", dropped);
	if (*ungranted && plan->is_new)
		progress_notify(client->progress, "The new token does not get %s, which the record does not list.",
		                ungranted);
	else if (*ungranted)
		progress_notify(
		    client->progress,
		    "Warning: the token has %s, which the record does not list. To record it or to take it away, pass "
		    "all permission options that the client should have.",
		    ungranted);
	if (client->has_token && !entry->record && !entry->token && json_at(entry->secret, "data.CONSUL_HTTP_TOKEN"))
		progress_notify(client->progress, "Warning: found no record of this client's options. If its earlier "
		                                  "token had prefixes or policies, pass those options again.");
}

static void explain_declaration(const struct giving *giving)
{
	const struct client_list *list = &giving->run.list;
	_cleanup_(declaration_release) struct declaration stored = { 0 };
	_cleanup_err_ struct err damaged = ERR_INIT;

	if (!giving->plan.is_stated || giving->plan.edit_count == 0)
		return;
	if (declaration_decode(list->record.data, list->client->state->namespace_name, &stored, &damaged) == 0 &&
	    declaration_find(&stored, giving->plan.client))
		progress_notify(list->client->progress,
		                "This client is declared in the values file. Make the same change "
		                "there, or the next deploy will undo it.");
}

static void explain_plan(const struct giving *giving)
{
	const struct client_list *list = &giving->run.list;
	const struct progress *progress = list->client->progress;
	const struct token_plan *plan = &giving->plan;

	if (giving->grant->given)
		explain_options(giving, list->count > 0 ? list->items : &(struct client_entry){ 0 });
	explain_declaration(giving);
	if (plan->reason == TOKEN_REASON_NEARLY_EXPIRED)
		progress_notify(progress, "The existing token has less than half of its lifetime left, so it is "
		                          "replaced. It keeps working until it expires.");
	if (plan->reason == TOKEN_REASON_COPIED)
		progress_notify(progress,
		                "The existing token was restored from another installation, so it is not used.");
	if (!plan->is_new && str_starts_with(plan->client, CLIENT_KIND_TOKEN "."))
		progress_notify(progress, "The token %s already exists, so no token was created.",
		                list->client->grant.service);
}

static void report_links(const struct client_secret *client, const struct strv *links, const char *change)
{
	ARRAY_FOR_EACH (link, links->items, links->count)
		progress_notify(client->progress, "ACL %s %s%s", *link, change, client->dry_run ? " (dry run)" : "");
}

static void report_edits(const struct giving *giving)
{
	const struct client_secret *client = giving->run.list.client;
	const struct token_plan *plan = &giving->plan;
	_cleanup_strv_ struct strv added = STRV_INIT, removed = STRV_INIT;

	ARRAY_FOR_EACH (edit, plan->edits, plan->edit_count) {
		if (edit->is_new)
			progress_notify(client->progress, "ACL token created%s", client->dry_run ? " (dry run)" : "");
		ARRAY_FOR_EACH (link, edit->added.items, edit->added.count)
			if (!edit->is_new || (links_policy_of(*link) && giving->grant->given))
				strv_add(&added, *link);
	}
	token_plan_list_removed(plan, &removed);
	report_links(client, &added, "attached");
	report_links(client, &removed, "detached");
}

static void warn_of_other_tokens(const struct access_run *run, const struct token_plan *plan)
{
	const struct token_record *record = &run->list.record;
	const struct client_secret *client = run->list.client;
	size_t count = 0;

	TOKEN_RECORD_FOR_CLIENT (entry, record, plan->client)
		count += !str_equal(entry->accessor, plan->accessor) && entry->state != TOKEN_REVOKED &&
		         token_entry_is_valid(record, entry);
	if (count > 0 && plan->reason == TOKEN_REASON_RENEWED)
		progress_notify(
		    client->progress,
		    "Earlier tokens keep working until they expire. To revoke all tokens, use --revoke-token.");
	else if (count > 0 && client->state->unfinished.of[UNFINISHED_TOKEN_ROTATION].phase != UNFINISHED_ABSENT)
		progress_notify(client->progress, "This client's earlier token works until the rotation of the tokens "
		                                  "has finished.");
	else if (count > 0 && plan->reason != TOKEN_REASON_NEARLY_EXPIRED)
		progress_notify(
		    client->progress,
		    "Warning: this client also has %zu other valid token%s. To revoke all of its tokens, use --remove.",
		    count, PLURAL(count));
}

static int carry_out(struct giving *giving, struct client_grant *grant, struct err *err)
{
	const struct client_secret *client = giving->run.list.client;
	const struct token_ops ops = access_run_ops(&giving->run);
	struct access_target target = {
		.secret = *client, .texts = grant->texts, .write = grant->write, .context = grant->context
	};
	int status;

	giving->run.targets = &target;
	if (client->dry_run)
		status = ops.write(ops.context, &giving->plan, 1, err);
	else
		status = token_changes_grant(&ops, &giving->plan, 1, err);
	giving->run.targets = NULL;
	grant->has_changed = target.has_changed;
	if (client->dry_run)
		free_secret(target.token);
	else
		grant->token = target.token;
	return status;
}

int client_access_give(const struct client_secret *client, struct client_grant *grant, struct err *err)
{
	static const struct grants none;
	_cleanup_free_ char *key = key_of(client);
	_cleanup_(giving_release) struct giving giving = {
		.run.list.client = client,
		.request = { .client = key,
		             .given = grant->given ? grant->given : &none,
		             .user = client->user,
		             .without_acls = !client->has_token },
		.grant = grant,
	};
	_cleanup_(approval_release) struct approval approval = {
		.context = &giving, .plan = make_plan, .show = show_plan, .is_dry_run = client->dry_run
	};
	struct access_run *run = &giving.run;

	if (grant->user)
		approval.user = *grant->user;
	if (approval_obtain(&approval, err) < 0)
		return -1;
	explain_plan(&giving);
	if (carry_out(&giving, grant, err) < 0)
		return -1;
	if (!grant->write)
		report_edits(&giving);
	grants_add(&grant->grants, &giving.plan.grants, NULL);
	warn_of_other_tokens(run, &giving.plan);
	if (err_is_transient(&run->unsaved)) {
		err_move(err, &run->unsaved);
		err_wrap(err, "the client has a token, but was not recorded");
		return err_hint(err, "run this command again, so that a restore keeps the client's access");
	}
	if (err_is_set(&run->unsaved))
		progress_notify(client->progress, "Warning: the client was not recorded%s: %s",
		                grant->given ? ", so if the token is lost, you must repeat its options" : "",
		                run->unsaved.message);
	return 0;
}

/* ---------------------------------------------------------------------------------------------- revoke */

/* Returns the accessor ID of a valid token that may be the client's, although the record does not say so, or NULL. */
static const char *find_lookalike(const struct client_list *list, const char *key)
{
	const struct client_entry *entry = list->count > 0 ? list->items : NULL;
	const char *token_key = list->client->token_key;

	/* Unless a user has edited the Secret, the plugin has written that token. */
	if (entry && entry->status == CLIENT_OTHER_TOKEN && !token_record_find(&list->record, entry->held) &&
	    !token_record_knows(&list->record, key) && !client_secret_is_edited(entry->secret, token_key))
		return entry->held;
	return json_string_at(token_plan_find_lookalike(&list->record, key), "AccessorID");
}

static int refuse_lookalike(const struct client_secret *client, const char *accessor, struct err *err)
{
	_cleanup_free_ char *word = shell_quote(accessor);
	_cleanup_free_ char *command = printed_text(cluster_state_target(client->state),
	                                            "kubectl consul exec {set} -- acl token delete -id %s", word);

	err_set(err, ERR_REFUSED,
	        "the ACL token with the accessor ID %s is still valid: it may belong to this client, but it is not "
	        "recorded, "
	        "and its description does not match",
	        accessor);
	return err_add_hint(err, "if the token is this client's, delete it, and then repeat this command", command);
}

int client_access_revoke_tokens(const struct client_secret *client, size_t *ret_count, struct err *err)
{
	_cleanup_(access_run_release) struct access_run run = { .list.client = client };
	_cleanup_strv_ struct strv revoked = STRV_INIT;
	_cleanup_free_ char *key = key_of(client), *lookalike = NULL;
	const struct token_ops ops = access_run_ops(&run);
	struct token_record *record = NULL;

	if (ops.read(ops.context, &record, err) < 0)
		return -1;
	lookalike = xstrdup_null(find_lookalike(&run.list, key));
	*ret_count = run.list.count > 0 ? (size_t)cJSON_GetArraySize(run.list.items->tokens) : 0;
	/* Without a known token, the options stay recorded, so that a repeated removal finds the lookalike again. */
	if (!client->dry_run && (!lookalike || *ret_count > 0)) {
		if (token_changes_revoke(&ops, &(struct strv){ &key, 1 }, client->user, &revoked, err) < 0)
			return -1;
		*ret_count = revoked.count;
	}
	if (lookalike)
		return refuse_lookalike(client, lookalike, err);
	if (!err_is_set(&run.unsaved))
		return 0;
	if (run.unsaved.kind != ERR_FORBIDDEN && run.unsaved.kind != ERR_REFUSED) {
		err_move(err, &run.unsaved);
		err_wrap(err, "%zu token%s revoked, but the revocation was not recorded", revoked.count,
		         revoked.count == 1 ? " was" : "s were");
		return err_hint(err, "run this command again, so that a restore does not bring the access back");
	}
	progress_notify(client->progress,
	                "Warning: the removal was not recorded, so a restore can bring the access back: %s",
	                run.unsaved.message);
	return 0;
}

static int revoke_entry(struct client_secret client, const struct client_entry *entry, struct err *err)
{
	/* The Secret of a copied client is in the other installation's namespace, which the user may not access. */
	const bool has_secret = client.name && (entry->secret || entry->status != CLIENT_COPIED);
	size_t count = 0;

	client.namespace_name = entry->namespace_name;
	if (client_access_revoke_tokens(&client, &count, err) < 0)
		return -1;
	for (size_t i = 0; i < count; i++)
		progress_notify(client.progress, "ACL token revoked%s", client.dry_run ? " (dry run)" : "");
	if (has_secret && client_secret_remove(&client, err) < 0)
		return -1;
	if (entry->status == CLIENT_OTHER_TOKEN)
		progress_notify(
		    client.progress,
		    "Warning: the token in the Secret is still valid, because it was not created for this client.");
	else if (entry->status == CLIENT_COPIED)
		progress_notify(client.progress, "The token came from another installation, and stays valid there.");
	else if (count > 0)
		progress_notify(
		    client.progress,
		    "Client agents can accept a revoked token until their cache expires, by default for 30 seconds.");
	else if (!client.caller->server)
		progress_notify(
		    client.progress,
		    "No token was revoked. If you reuse the servers' data, repeat this command after the next deploy.");
	else
		progress_notify(client.progress, "No token was revoked, because %s.",
		                client.has_token ? "Consul has none for this client" : "ACLs are disabled");
	return 0;
}

int client_access_revoke(const struct client_secret *client, bool any_namespace, struct err *err)
{
	const struct command_target target = cluster_state_target(client->state);
	const char *name = client->grant.service ? client->grant.service : client->kind;
	_cleanup_(client_list_release) struct client_list list = { .client = client };
	_cleanup_free_ char *candidates = NULL, *command = printed_command(target, "client list");
	_cleanup_strv_ struct strv places = STRV_INIT;
	_cleanup_free_ char *key = key_of(client);
	const char *lookalike;

	if (client_list_read(&list, client->name != NULL, err) < 0)
		return -1;
	ARRAY_FOR_EACH (note, list.notes.items, list.notes.count)
		progress_notify(client->progress, "Not checked: %s", *note);
	ARRAY_FOR_EACH (entry, list.items, list.count) {
		if (any_namespace ? list.count == 1 : str_equal(entry->namespace_name, client->namespace_name))
			return revoke_entry(*client, entry, err);
		if (entry->namespace_name)
			strv_add(&places, entry->namespace_name);
	}
	lookalike = json_string_at(token_plan_find_lookalike(&list.record, key), "AccessorID");
	if (lookalike)
		return refuse_lookalike(client, lookalike, err);
	candidates = strv_join(&places, ", ", " and ");
	if (any_namespace && places.count > 0) {
		err_set(err, ERR_REFUSED, "nothing was revoked: %s exists in the namespaces %s", name, candidates);
		return err_hint(err, "choose one of them with --to-namespace");
	}
	if (!client->name || !client->caller->server) {
		err_set(err, ERR_NOT_FOUND, "nothing was revoked: found no %s named %s", client->kind, name);
		return err_add_hint(err, "check -n and --name, and list the clients", command);
	}
	if (client_secret_remove(client, err) < 0)
		return -1;
	if (places.count > 0)
		progress_notify(client->progress, "Warning: nothing was revoked. %s still exists in namespace%s %s.",
		                name, PLURAL(places.count), candidates);
	else
		progress_notify(client->progress,
		                "Warning: nothing was revoked, because %s was not found. To list the clients: %s", name,
		                command);
	return 0;
}

/* --------------------------------------------------------------------------------------------- restores */

int client_access_prepare_restore(const struct client_secret *cluster, const struct token_snapshot *snapshot,
                                  struct err *err)
{
	_cleanup_(access_run_release) struct access_run run = { .list.client = cluster };
	const struct token_ops ops = access_run_ops(&run);

	if (token_changes_prepare_restore(&ops, snapshot, err) < 0)
		return -1;
	if (err_is_set(&run.unsaved))
		progress_notify(cluster->progress, "Warning: the snapshot's client tokens were not recorded: %s",
		                run.unsaved.message);
	return 0;
}

int client_access_repair(const struct client_secret *cluster, bool gives_back, struct err *err)
{
	_cleanup_(access_run_release) struct access_run run = { .list.client = cluster };
	const struct token_ops ops = access_run_ops(&run);

	return token_changes_repair(&ops, gives_back, err);
}
