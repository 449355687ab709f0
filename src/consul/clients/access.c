#include "consul/clients/access.h"

#include "consul/model/inventory/client_secrets.h"
#include "consul/observe/inventory/token_holders.h"
#include "consul/run/token_changes.h"
#include "consul/security/acl_additions.h"
#include "util/format.h"
#include "util/random.h"

#define AGAIN_MS ((int64_t)200)

/* The context of the token_ops. */
struct access_run {
	struct client_list list;    /* The last read. */
	struct client_grant *grant; /* NULL unless the run gives access. */
	bool has_written;
	struct err unsaved; /* Why the record is not updated. */
};

static void access_run_release(struct access_run *run)
{
	client_list_release(&run->list);
	err_release(&run->unsaved);
}

static char *key_of(const struct client_secret *client)
{
	return client_key(client->kind, client->grant.service, client->namespace_name);
}

/* ------------------------------------------------------------------------------------------ operations */

static int read_record(void *context, struct token_record **ret_record, struct err *err)
{
	struct access_run *run = context;
	struct client_list *list = &run->list;

	client_list_release(list);
	*ret_record = &list->record;
	if (!list->client->kind)
		return client_list_read_record(list, err);
	if (client_list_read(list, false, err) < 0)
		return -1;
	if (list->count == 0 || !run->grant)
		return 0;
	list->record.held = xstrdup_null(list->items->held);
	return run->grant->given && !run->has_written ? client_list_read_policies(list, NULL, err) : 0;
}

/* The run continues without the record, because a leaked token must be revoked even if Kubernetes rejects the write. */
static int save_record(void *context, const cJSON *data, struct err *err)
{
	struct access_run *run = context;
	const struct client_secret *client = run->list.client;

	if (!err_is_set(&run->unsaved) && err_is_set(&run->list.unread_record))
		err_copy(&run->unsaved, &run->list.unread_record);
	if (err_is_set(&run->unsaved))
		return 0;
	if (client_record_replace(&(struct client_record){ client, CLIENTS_SUFFIX, false }, run->list.config_map, data,
	                          err) == 0)
		return 0;
	if (err->kind == ERR_CONFLICT || err->kind == ERR_INTERRUPTED)
		return -1;
	err_wrap(err, "cannot update configmap/%s" CLIENTS_SUFFIX, client->state->set.name);
	err_move(&run->unsaved, err);
	return 0;
}

static int extend_tokens(void *context, struct token_addition *additions, size_t count, struct err *err)
{
	const struct access_run *run = context;

	return acl_additions_write(run->list.client->caller, additions, count, err);
}

static int delete_token(void *context, const char *accessor, struct err *err)
{
	const struct access_run *run = context;

	return acl_token_delete(run->list.client->caller, accessor, err);
}

/* A recorded policy that is missing cannot be skipped, because it may have denied a part of a prefix. */
static int check_recorded_policies(const struct client_secret *client, const struct token_plan *plan, struct err *err)
{
	const struct strv *names = &plan->recorded.of[GRANT_POLICY];

	for (size_t i = 0; plan->uses_record && i < names->count; i++)
		if (acl_policy_check(client->caller, &(struct acl_grant){ .policy = names->items[i] }, err) < 0) {
			err_wrap(err, "cannot restore the options in configmap/%s" CLIENTS_SUFFIX,
			         client->state->set.name);
			return err_add_hint(err, "to start over", TOKEN_START_OVER);
		}
	return 0;
}

/* Sets *ret_token to the secret of the plan's token. For a new token, also chooses the accessor ID. */
static int choose_secret(const struct access_run *run, struct token_plan *plan, char **ret_token, struct err *err)
{
	const struct client_list *list = &run->list;

	if (plan->is_new) {
		if (random_uuid(&plan->accessor, err) < 0)
			return -1;
		client_accessor_mark(plan->accessor, list->record.installation);
		return random_uuid(ret_token, err);
	}
	if (!str_equal(plan->accessor, list->record.held))
		return acl_token_secret(list->client->caller, plan->accessor, ret_token, err);
	*ret_token = token_holders_secret_token(list->items->secret);
	return 0;
}

static void explain_plan(const struct access_run *run, const char *key, const struct token_plan *plan)
{
	const struct client_secret *client = run->list.client;
	const struct client_entry *entry = run->list.count > 0 ? run->list.items : &(struct client_entry){ 0 };
	_cleanup_free_ char *kept = run->grant->given ? grants_text(&plan->grants, run->grant->given) : NULL;
	_cleanup_free_ char *dropped = grants_text(&plan->recorded, &plan->grants);

	if (!str_is_empty(kept))
		progress_notify(client->progress, "Earlier options are kept until you use --remove:%s", kept);
	if (*dropped)
		progress_notify(client->progress,
		                "The token is missing these recorded options, so they are forgotten:%s", dropped);
	if (client->has_token && run->grant->given && !entry->record && !entry->token &&
	    json_at(entry->secret, "data.CONSUL_HTTP_TOKEN"))
		progress_notify(client->progress, "Warning: found no record of this client's options. If its earlier "
		                                  "token had prefixes or policies, pass those options again.");
	if (plan->reason == TOKEN_REASON_NEARLY_EXPIRED)
		progress_notify(client->progress,
		                "The existing token has less than half of its lifetime left, so it is "
		                "replaced. It keeps working until it expires.");
	if (plan->reason == TOKEN_REASON_COPIED)
		progress_notify(client->progress, "The existing token was restored from another installation, so it is "
		                                  "not used.");
	if (!plan->is_new && str_starts_with(key, CLIENT_KIND_TOKEN "."))
		progress_notify(client->progress, "The token %s already exists, so no token was created.", entry->name);
}

static int write_token(void *context, const char *key, struct token_plan *plan, struct err *err)
{
	struct access_run *run = context;
	struct client_grant *grant = run->grant;
	_cleanup_(client_parts_release) struct client_parts parts = client_key_split(key);
	_cleanup_strv_ struct strv strings = STRV_INIT;
	_cleanup_free_ struct acl_grant *policies = grants_policies(&plan->grants, &strings);
	_cleanup_secret_ char *token = NULL;
	struct client_secret wanted = *run->list.client;
	const bool is_first = !run->has_written;

	wanted.kind = parts.kind;
	wanted.grant.service = parts.name;
	wanted.namespace_name = parts.namespace_name;
	wanted.policies = policies;
	wanted.policy_count = grants_count(&plan->grants);
	wanted.lifetime_s = plan->grants.lifetime_s;
	wanted.is_read_only = plan->grants.is_read_only;
	if (wanted.has_token) {
		if (check_recorded_policies(&wanted, plan, err) < 0)
			return -1;
		if (client_secret_check_policies(&wanted, err) < 0)
			return -1;
		if (choose_secret(run, plan, &token, err) < 0)
			return -1;
	}
	wanted.new_accessor = plan->is_new ? plan->accessor : NULL;
	if (!is_first)
		return client_secret_write_token(&wanted, token, err);
	explain_plan(run, key, plan);
	run->has_written = true;
	grant->token = TAKE(token);
	if (grant->write)
		return grant->write(grant->context, &wanted, err);
	if (wanted.name)
		return client_secret_write(&wanted, grant->texts, grant->token, &grant->has_changed, err);
	return client_secret_write_token(&wanted, grant->token, err);
}

static struct token_ops ops_of(struct access_run *run)
{
	const struct client_secret *client = run->list.client;
	struct token_ops ops = {
		.context = run,
		.poller = poller_on_client(client->caller->client, AGAIN_MS, client->caller->deadline_ms),
		.progress = client->progress,
		.read = read_record,
		.save = save_record,
		.write = write_token,
		.extend = extend_tokens,
		.revoke = delete_token,
	};

	ops.poller.lease = client->caller->lease;
	return ops;
}

/* ------------------------------------------------------------------------------------------------ give */

/* A policy that the plugin has created is the same as the option that it stands for. */
static int normalize(const struct client_secret *client, const struct grants *given, struct grants *ret,
                     struct err *err)
{
	grants_add(ret, given, NULL);
	ret->lifetime_s = given->lifetime_s;
	strv_release(&ret->of[GRANT_POLICY]);
	ARRAY_FOR_EACH (name, given->of[GRANT_POLICY].items, given->of[GRANT_POLICY].count) {
		_cleanup_json_ cJSON *policy = NULL;

		if (client->has_token && str_starts_with(*name, "kubectl-consul-") &&
		    acl_policy_read(client->caller, *name, &policy, err) < 0)
			return -1;
		grants_add_policy(ret, *name, json_string_at(policy, "Rules"));
	}
	return 0;
}

static int pretend_grant(struct access_run *run, const struct token_request *request, struct token_plan *plan,
                         struct err *err)
{
	struct token_record *record = NULL;
	int status;

	if (read_record(run, &record, err) < 0)
		return -1;
	if (token_plan_grant(record, request, plan, err) < 0)
		return -1;
	status = write_token(run, request->client, plan, err);
	free_secret(TAKE(run->grant->token));
	return status;
}

static void warn_of_other_tokens(const struct access_run *run, const char *key, const struct token_plan *plan)
{
	const struct token_record *record = &run->list.record;
	const struct client_secret *client = run->list.client;
	size_t count = 0;

	ARRAY_FOR_EACH (entry, record->entries, record->count)
		count += str_equal(entry->client, key) && !str_equal(entry->accessor, plan->accessor) &&
		         entry->state != TOKEN_REVOKED && token_entry_is_valid(record, entry);
	if (count > 0 && plan->reason == TOKEN_REASON_RENEWED)
		progress_notify(
		    client->progress,
		    "Earlier tokens keep working until they expire. To revoke all tokens, use --revoke-token.");
	else if (count > 0 && plan->reason != TOKEN_REASON_NEARLY_EXPIRED)
		progress_notify(
		    client->progress,
		    "Warning: this client also has %zu other valid token%s. To revoke all of its tokens, use --remove.",
		    count, PLURAL(count));
}

int client_access_give(const struct client_secret *client, struct client_grant *grant, struct err *err)
{
	_cleanup_(access_run_release) struct access_run run = { .list.client = client, .grant = grant };
	_cleanup_(token_plan_release) struct token_plan plan = { 0 };
	_cleanup_(grants_release) struct grants given = { 0 };
	_cleanup_free_ char *key = key_of(client);
	const struct token_request request = { key, &given, client->user };
	const struct token_ops ops = ops_of(&run);

	if (grant->given && normalize(client, grant->given, &given, err) < 0)
		return -1;
	if ((client->dry_run ? pretend_grant(&run, &request, &plan, err)
	                     : token_changes_grant(&ops, &request, &plan, err)) < 0)
		return -1;
	grants_add(&grant->grants, &plan.grants, NULL);
	warn_of_other_tokens(&run, key, &plan);
	if (err_is_transient(&run.unsaved)) {
		err_move(err, &run.unsaved);
		err_wrap(err, "the client has a token, but was not recorded");
		return err_hint(err, "run this command again, so that a restore keeps the client's access");
	}
	if (err_is_set(&run.unsaved))
		progress_notify(client->progress, "Warning: the client was not recorded%s: %s",
		                grant->given ? ", so if the token is lost, you must repeat its options" : "",
		                run.unsaved.message);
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
	const struct token_ops ops = ops_of(&run);
	struct token_record *record = NULL;

	if (read_record(&run, &record, err) < 0)
		return -1;
	lookalike = xstrdup_null(find_lookalike(&run.list, key));
	*ret_count = run.list.count > 0 ? (size_t)cJSON_GetArraySize(run.list.items->tokens) : 0;
	/* Without a known token, the options stay recorded, so that a repeated removal finds the lookalike again. */
	if (!client->dry_run && (!lookalike || *ret_count > 0)) {
		if (token_changes_revoke(&ops, &(struct token_request){ key, NULL, client->user }, &revoked, err) < 0)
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
	const struct token_ops ops = ops_of(&run);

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
	const struct token_ops ops = ops_of(&run);

	return token_changes_repair(&ops, gives_back, err);
}
