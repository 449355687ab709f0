/* See year_access.h: Consul's ACL API, the ConfigMap and the Secret, as the plugin's loops see them. */
#include "year_access.h"

void year_access_run_release(struct access_run *run)
{
	token_record_release(&run->record);
}

static int begin_call(struct access_run *run, struct err *err)
{
	if (++run->calls == run->overlaps_at)
		run->overlap(run);
	if (run->killed_at == 0 || run->calls < run->killed_at)
		return 0;
	return err_set(err, ERR_INTERRUPTED, "killed");
}

static int read_record(void *context, struct token_record **ret_record, struct err *err)
{
	struct access_run *run = context;
	const struct year_access *access = run->access;

	if (begin_call(run, err) < 0)
		return -1;
	token_record_release(&run->record);
	run->record = (struct token_record){ .data = cJSON_Duplicate(access->record, true),
		                             .tokens = access_list(access, &access->consul),
		                             .anonymous = access_token_json(access, &access->consul, ANONYMOUS_TOKEN),
		                             .policies = access_policies(access),
		                             .installation = xstrdup(ACCESS_INSTALLATION),
		                             .now_s = access_now(access) };
	run->record_version = access->record_version;
	access_rules_read(run);
	token_record_compare(&run->record);
	ARRAY_FOR_EACH (entry, run->record.entries, run->record.count)
		entry->is_held =
		    access_token_number(entry->accessor) == access->held && access_is_valid(access, access->held);
	*ret_record = &run->record;
	return 0;
}

static int save_record(void *context, const cJSON *data, struct err *err)
{
	struct access_run *run = context;
	struct year_access *access = run->access;

	if (begin_call(run, err) < 0)
		return -1;
	if (run->record_version != access->record_version)
		return err_set(err, ERR_CONFLICT, "the object has been modified");
	cJSON_Delete(access->record);
	access->record = cJSON_Duplicate(data, true);
	access->record_version++;
	access_rules_saved(access);
	return 0;
}

static void create_token(struct access_run *run, struct token_plan *plan)
{
	struct year_access *access = run->access;
	const unsigned permissions = access_permissions_of_token(plan->edits->token);
	const struct token_truth truth = {
		.client = access_client_number(plan->client),
		.expires_at =
		    json_get(plan->edits->token, "ExpirationTTL") ? access_now(access) + plan->grants.lifetime_s : 0,
		.is_marked = true,
	};
	const int token = access_create(access, &access->consul, truth, 0);

	access_rules_write(run, token, permissions);
	access_set_permissions(access, &access->consul, token, permissions);
	access->consul.tokens[token].lacks_identity = !json_first(json_get(plan->edits->token, "ServiceIdentities"));
	plan->accessor = access_accessor(access, token);
	trace(access->model, "access: token %d is created with the permissions %#x", token, permissions);
}

/* Consul replaces all links of the token. */
static int write_edit(struct access_run *run, const struct token_edit *edit, struct err *err)
{
	struct year_access *access = run->access;
	const int token = access_token_number(json_string_at(edit->token, "AccessorID"));
	const unsigned permissions = access_permissions_of_token(edit->token);

	if (begin_call(run, err) < 0)
		return -1;
	if (!access_is_valid(access, token))
		return err_set(err, ERR_CONFLICT, "the token has just been revoked");
	if (token != ANONYMOUS_TOKEN)
		access_rules_write(run, token, permissions & ~access->consul.tokens[token].permissions);
	/* This run's options replace those of an overlapping run, even if this run is killed next. */
	if (run->given != 0) {
		access->truth[token].granted &= permissions;
		access->truth[token].withdrawn &= ~permissions;
	}
	trace(access->model, "access: token %d gets the permissions %#x", token, permissions);
	access_set_permissions(access, &access->consul, token, permissions);
	access->consul.tokens[token].lacks_identity = !json_first(json_get(edit->token, "ServiceIdentities"));
	access->totals->given_back += run->client < 0 && !run->is_deploy;
	return 0;
}

static int write_plans(void *context, struct token_plan *plans, size_t count, struct err *err)
{
	struct access_run *run = context;

	ARRAY_FOR_EACH (plan, plans, count) {
		if (begin_call(run, err) < 0)
			return -1;
		if (plan->is_new)
			create_token(run, plan);
		if (client_key_has_secret(plan->client) && (plan->is_new || run->is_deploy))
			run->access->held = access_token_number(plan->accessor);
		ARRAY_FOR_EACH (edit, plan->edits, plan->edit_count)
			if (!edit->is_new && write_edit(run, edit, err) < 0)
				return -1;
	}
	return 0;
}

static int edit_tokens(void *context, struct token_edit *const *edits, size_t count, struct err *err)
{
	ARRAY_FOR_EACH (edit, edits, count)
		if (write_edit(context, *edit, &(*edit)->err) < 0 && (*edit)->err.kind == ERR_INTERRUPTED)
			return err_move(err, &(*edit)->err);
	return 0;
}

static int replace_policies(void *context, const cJSON *policies, struct err *err)
{
	struct access_run *run = context;
	_cleanup_json_ cJSON *token = json_object("Policies", cJSON_Duplicate(policies, true), NULL);

	if (begin_call(run, err) < 0)
		return -1;
	run->access->edited_policies &= ~access_permissions_of_token(token);
	return 0;
}

static int delete_token(struct access_run *run, int token, struct err *err)
{
	struct year_access *access = run->access;

	if (begin_call(run, err) < 0)
		return -1;
	access_rules_delete(run, token);
	/* Consul gives the same response if it does not know the caller's token for a moment, as after an election. */
	if (random_chance(&access->random, 50))
		return 0;
	trace(access->model, "access: token %d is deleted", token);
	access->consul.tokens[token].exists = false;
	access->consul.index++;
	access->totals->revoked_again += !run->is_removal && !run->is_deploy;
	return 0;
}

static int delete_tokens(void *context, const struct strv *accessors, struct err *err)
{
	ARRAY_FOR_EACH (accessor, accessors->items, accessors->count)
		if (delete_token(context, access_token_number(*accessor), err) < 0)
			return -1;
	return 0;
}

static int64_t waited_ms(void *context)
{
	return ((const struct access_run *)context)->waited_ms;
}

static int wait_ms(void *context, int64_t milliseconds, struct err *err)
{
	(void)err;
	((struct access_run *)context)->waited_ms += milliseconds;
	return 0;
}

struct token_ops access_ops(struct access_run *run)
{
	static const struct progress silent;

	return (struct token_ops){
		.context = run,
		.poller = { .clock = { run, waited_ms, wait_ms }, .interval_ms = 200, .deadline_ms = SECONDS(60) },
		.progress = &silent,
		.read = read_record,
		.save = save_record,
		.write = write_plans,
		.edit = edit_tokens,
		.replace_policies = replace_policies,
		.revoke = delete_tokens,
	};
}
