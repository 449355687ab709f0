#include "access_run.h"

#include "consul/observe/inventory/token_holders.h"
#include "consul/security/acl_edits.h"
#include "util/random.h"

#define AGAIN_MS ((int64_t)200)

void access_run_release(struct access_run *run)
{
	client_list_release(&run->list);
	err_release(&run->unsaved);
}

/* ------------------------------------------------------------------------------------------- the record */

static void mark_held(struct client_list *list)
{
	ARRAY_FOR_EACH (item, list->items, list->count) {
		struct token_entry *entry = token_record_find(&list->record, item->held);

		if (entry && client_list_find(list, entry->client) == item)
			entry->is_held = true;
	}
}

static int read_record(void *context, struct token_record **ret_record, struct err *err)
{
	struct access_run *run = context;
	struct client_list *list = &run->list;

	client_list_release(list);
	*ret_record = &list->record;
	if (!list->client->kind && !run->reads_secrets)
		return client_list_read_record(list, err);
	if (client_list_read(list, !list->client->kind, err) < 0)
		return -1;
	mark_held(list);
	return 0;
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

/* ---------------------------------------------------------------------------------- tokens and Secrets */

static int create_secret(const struct access_run *run, struct token_plan *plan, char **ret_token, struct err *err)
{
	if (random_uuid(&plan->accessor, err) < 0 || random_uuid(ret_token, err) < 0)
		return -1;
	client_accessor_mark(plan->accessor, run->list.record.installation);
	json_set(plan->edits->token, "AccessorID", json_string(plan->accessor));
	json_set(plan->edits->token, "SecretID", json_string(*ret_token));
	return 0;
}

/* Sets *ret_token to the secret of the plan's token. For a new token, also chooses the accessor ID. */
static int choose_secret(const struct access_run *run, struct token_plan *plan, char **ret_token, struct err *err)
{
	const struct client_entry *entry = client_list_find(&run->list, plan->client);

	if (plan->is_new)
		return create_secret(run, plan, ret_token, err);
	if (!entry || !str_equal(plan->accessor, entry->held))
		return acl_token_secret(run->list.client->caller, plan->accessor, ret_token, err);
	*ret_token = token_holders_secret_token(entry->secret);
	return 0;
}

static int write_target(const struct access_run *run, struct token_plan *plan, struct access_target *target,
                        struct err *err)
{
	struct client_secret *secret = &target->secret;

	if (target->is_current && !plan->is_new)
		return 0;
	if (secret->has_token && choose_secret(run, plan, &target->token, err) < 0)
		return -1;
	secret->lifetime_s = plan->grants.lifetime_s;
	if (target->write)
		return target->write(target->context, target->token, plan->is_new ? plan->accessor : NULL, err);
	if (!secret->name)
		return 0;
	return client_secret_write(secret, target->texts, target->token, &target->has_changed, err);
}

static int edit_tokens(void *context, struct token_edit *const *edits, size_t count, struct err *err)
{
	const struct access_run *run = context;

	return acl_edits_write(run->list.client->caller, edits, count, err);
}

static int explain_failure(const struct token_plan *plan, const struct access_target *target, struct err *err)
{
	_cleanup_free_ char *text = client_key_text(plan->client);

	if (plan->is_new && target->secret.name)
		return err_wrap(
		    err,
		    "cannot write the ACL token to Consul, so the token in secret/%s may not work until you run "
		    "this command again successfully",
		    target->secret.name);
	return err_wrap(err, "cannot write the ACL token of %s", text);
}

static int write_tokens(struct access_run *run, struct token_plan *plans, size_t count, struct err *err)
{
	_cleanup_free_ struct token_edit **edits = NULL;
	size_t edit_count = 0, first = 0;

	for (size_t i = 0; i < count; i++)
		for (size_t j = 0; !run->targets[i].write && j < plans[i].edit_count; j++) {
			first = edit_count == 0 ? i : first;
			*ARRAY_PUSH(edits, edit_count) = &plans[i].edits[j];
		}
	if (edit_tokens(run, edits, edit_count, err) < 0)
		return explain_failure(&plans[first], &run->targets[first], err);
	for (size_t i = 0; i < count; i++)
		ARRAY_FOR_EACH (edit, plans[i].edits, plans[i].edit_count)
			if (err_move(err, &edit->err) < 0)
				return explain_failure(&plans[i], &run->targets[i], err);
	return 0;
}

/*
 * The Secrets are written before the tokens are created in Consul. In the opposite order, an interruption would leave a
 * token in Consul that no Secret contains.
 */
static int write_plans(void *context, struct token_plan *plans, size_t count, struct err *err)
{
	struct access_run *run = context;

	for (size_t i = 0; i < count; i++)
		if (write_target(run, &plans[i], &run->targets[i], err) < 0)
			return -1;
	return run->list.client->dry_run ? 0 : write_tokens(run, plans, count, err);
}

static int replace_policies(void *context, const cJSON *policies, struct err *err)
{
	const struct access_run *run = context;

	return acl_edits_replace_policies(run->list.client->caller, policies, err);
}

static int delete_tokens(void *context, const struct strv *accessors, struct err *err)
{
	const struct access_run *run = context;

	return acl_edits_delete(run->list.client->caller, accessors, err);
}

struct token_ops access_run_ops(struct access_run *run)
{
	const struct client_secret *client = run->list.client;
	struct token_ops ops = {
		.context = run,
		.poller = poller_on_client(client->caller->client, AGAIN_MS, client->caller->deadline_ms),
		.progress = client->progress,
		.read = read_record,
		.save = save_record,
		.write = write_plans,
		.edit = edit_tokens,
		.replace_policies = replace_policies,
		.revoke = delete_tokens,
	};

	ops.poller.lease = client->caller->lease;
	return ops;
}
