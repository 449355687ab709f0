/* See year_access.h: Consul's ACL API, the ConfigMap and the Secret, as the plugin's loops see them. */
#include <stdlib.h>

#include "util/clock.h"
#include "view.h"
#include "year_access.h"

#define INSTALLATION "uid-of-this-cluster"

const char *const access_clients[ACCESS_CLIENTS] = { "token.ci", "token.alice", "app.web.shop" };

int64_t access_now(const struct year_access *access)
{
	return view_wall_s(access->model->now) + access->added_s;
}

bool access_is_valid(const struct year_access *access, int token)
{
	const int64_t expires_at = access->truth[token].expires_at;

	return access->consul.tokens[token].exists && (expires_at == 0 || expires_at > access_now(access));
}

struct grants access_grants(unsigned permissions)
{
	struct grants grants = { .is_read_only = permissions & READ_ONLY, .reads_all_keys = permissions & READS_ALL };

	if (permissions & READS_A)
		strv_add(&grants.of[GRANT_READ], "a/");
	if (permissions & READS_B)
		strv_add(&grants.of[GRANT_READ], "b/");
	if (permissions & WRITES_A)
		strv_add(&grants.of[GRANT_WRITE], "a/");
	if (permissions & LOCKS_C)
		strv_add(&grants.of[GRANT_LOCK], "c/");
	return grants;
}

static unsigned permissions_of(const struct grants *grants)
{
	return (strv_contains(&grants->of[GRANT_READ], "a/") ? READS_A : 0u) |
	       (strv_contains(&grants->of[GRANT_READ], "b/") ? READS_B : 0u) |
	       (grants->of[GRANT_WRITE].count > 0 ? WRITES_A : 0u) | (grants->of[GRANT_LOCK].count > 0 ? LOCKS_C : 0u) |
	       (grants->is_read_only ? READ_ONLY : 0u) | (grants->reads_all_keys ? READS_ALL : 0u);
}

char *access_accessor(const struct year_access *access, int token)
{
	char *accessor = xasprintf("%08d-0000-0000-0000-000000000000", token);

	if (access->truth[token].is_marked)
		client_accessor_mark(accessor,
		                     access->truth[token].is_foreign ? "uid-of-another-cluster" : INSTALLATION);
	return accessor;
}

int access_token_number(const char *accessor)
{
	return (int)strtol(accessor, NULL, 10);
}

int access_create(struct year_access *access, struct acl_data *data, struct token_truth truth, unsigned permissions)
{
	const int token = ++access->token_count;

	if (token >= ACCESS_TOKENS_MAX)
		abort();
	access->truth[token] = truth;
	data->index++;
	data->tokens[token] = (struct acl_version){
		.exists = true, .permissions = permissions, .create_index = data->index, .modify_index = data->index
	};
	return token;
}

/* Returns an object that maps the names of the policies to objects with their names and rules. */
static cJSON *policies_json(unsigned permissions)
{
	_cleanup_(grants_release) struct grants grants = access_grants(permissions);
	_cleanup_strv_ struct strv texts = STRV_INIT;
	_cleanup_free_ struct acl_grant *policies = grants_policies(&grants, &texts);
	cJSON *json = cJSON_CreateObject();

	ARRAY_FOR_EACH (policy, policies, grants_count(&grants))
		json_set(json, policy->policy,
		         json_object("Name", json_string(policy->policy), "Rules", json_string(policy->rules), NULL));
	return json;
}

static cJSON *token_json(const struct year_access *access, const struct acl_version *version, int token)
{
	const struct token_truth *truth = &access->truth[token];
	_cleanup_free_ char *accessor = access_accessor(access, token);
	_cleanup_free_ char *description = client_key_description(access_clients[truth->client]);
	_cleanup_free_ char *expires = truth->expires_at ? clock_format_rfc3339(truth->expires_at) : NULL;
	_cleanup_free_ char *created =
	    truth->expires_at ? clock_format_rfc3339(truth->expires_at - ACCESS_LIFETIME_S) : NULL;

	return json_object("AccessorID", json_string(accessor), "Description",
	                   version->is_edited ? json_string("ticket 4711") : json_string(description), "CreateIndex",
	                   json_int(version->create_index), "ModifyIndex", json_int(version->modify_index),
	                   "CreateTime", json_string(created), "ExpirationTime", json_string(expires), "Policies",
	                   policies_json(version->permissions), NULL);
}

/* Consul lists an expired token until it has been reaped. */
cJSON *access_list(const struct year_access *access, const struct acl_data *data)
{
	cJSON *list = cJSON_CreateArray();

	for (int token = 1; token <= access->token_count; token++) {
		const int64_t expires_at = access->truth[token].expires_at;

		if (data->tokens[token].exists && (expires_at == 0 || expires_at + 3600 > access_now(access)))
			cJSON_AddItemToArray(list, token_json(access, &data->tokens[token], token));
	}
	return list;
}

/* ------------------------------------------------------------------------------------------ operations */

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
		                             .policies = policies_json((1u << PERMISSIONS) - 1),
		                             .installation = xstrdup(INSTALLATION),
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
	access->consul.tokens[token].permissions = permissions_of(&plan->grants);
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
	version->permissions |= added;
	version->modify_index = ++access->consul.index;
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
