/* See year_access.h: Consul's ACL API, the ConfigMap and the Secret, as the plugin's loops see them. */
#include "year_access.h"

static unsigned permissions_of(const struct grants *grants)
{
	return (strv_contains(&grants->of[GRANT_READ], "a/") ? READS_A : 0u) |
	       (strv_contains(&grants->of[GRANT_READ], "b/") ? READS_B : 0u) |
	       (grants->of[GRANT_WRITE].count > 0 ? WRITES_A : 0u) | (grants->of[GRANT_LOCK].count > 0 ? LOCKS_C : 0u) |
	       (grants->is_read_only ? READ_ONLY : 0u) | (grants->reads_all_keys ? READS_ALL : 0u);
}

void access_run_release(struct access_run *run)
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

static bool has_secret(const struct access_run *run)
{
	return run->client >= 0 && client_key_has_secret(access_clients[run->client]);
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
		                             .policies = access_policies(),
		                             .installation = xstrdup(ACCESS_INSTALLATION),
		                             .now_s = access_now(access) };
	if (has_secret(run) && access_is_valid(access, access->held))
		run->record.held = access_accessor(access, access->held);
	run->record_version = access->record_version;
	access_rules_read(run);
	token_record_compare(&run->record);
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
	return 0;
}

static void create_token(struct access_run *run, struct token_plan *plan)
{
	struct year_access *access = run->access;
	const struct token_truth truth = {
		.client = run->client,
		.expires_at = plan->grants.lifetime_s ? access_now(access) + plan->grants.lifetime_s : 0,
		.is_marked = true,
	};
	const int token = access_create(access, &access->consul, truth, 0);

	access_rules_write(run, token, permissions_of(&plan->grants), true);
	access_set_permissions(access, &access->consul, token, permissions_of(&plan->grants));
	plan->accessor = access_accessor(access, token);
	if (has_secret(run))
		access->held = token;
	trace(access->model, "access: token %d is created with the permissions %#x", token,
	      permissions_of(&plan->grants));
}

static int write_token(void *context, const char *client, struct token_plan *plan, struct err *err)
{
	struct access_run *run = context;
	struct year_access *access = run->access;
	struct acl_version *version;
	unsigned added;
	int token;

	(void)client;
	if (begin_call(run, err) < 0)
		return -1;
	if (plan->is_new) {
		create_token(run, plan);
		return 0;
	}
	token = access_token_number(plan->accessor);
	version = &access->consul.tokens[token];
	if (!access_is_valid(access, token))
		return err_set(err, ERR_CONFLICT, "the token has just been revoked");
	added = permissions_of(&plan->grants) & ~version->permissions;
	access_rules_write(run, token, added, false);
	if (added == 0)
		return 0;
	trace(access->model, "access: token %d gets the permissions %#x", token, added);
	access_set_permissions(access, &access->consul, token, version->permissions | added);
	access->totals->given_back += run->client < 0;
	return 0;
}

static int extend_tokens(void *context, struct token_addition *additions, size_t count, struct err *err)
{
	ARRAY_FOR_EACH (addition, additions, count) {
		struct token_plan plan = { .accessor = addition->entry->accessor, .grants = addition->missing };

		if (write_token(context, addition->entry->client, &plan, &addition->err) < 0 &&
		    addition->err.kind == ERR_INTERRUPTED)
			return err_move(err, &addition->err);
	}
	return 0;
}

static int delete_token(void *context, const char *accessor, struct err *err)
{
	struct access_run *run = context;
	struct year_access *access = run->access;
	const int token = access_token_number(accessor);

	if (begin_call(run, err) < 0)
		return -1;
	access_rules_delete(run, token);
	/* Consul gives the same response if it does not know the caller's token for a moment, as after an election. */
	if (random_chance(&access->random, 50))
		return 0;
	trace(access->model, "access: token %d is deleted", token);
	access->consul.tokens[token].exists = false;
	access->consul.index++;
	access->totals->revoked_again += !run->is_removal;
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
		.write = write_token,
		.extend = extend_tokens,
		.revoke = delete_token,
	};
}
