/*
 * See year_access.h: `deploy` with a values file that declares some of the clients. These are its rules:
 *   declared  After a completed run, each declared client has exactly its permissions, and has kept its token. The
 *             anonymous token has none, and no policy is edited. A client that has left the file is revoked. A second
 *             run changes nothing.
 *   asked     No token loses a permission unless the plan has a risk, which needs confirmation.
 */
#include "year_access.h"

static cJSON *prefixes_json(const struct strv *prefixes)
{
	return prefixes->count > 0 ? json_strings(prefixes) : NULL;
}

static void add_to_file(cJSON *clients, int client, unsigned permissions)
{
	_cleanup_(client_parts_release) struct client_parts parts = client_key_split(access_clients[client]);
	_cleanup_(grants_release) struct grants grants = access_grants(permissions);

	cJSON_AddItemToArray(
	    json_member(clients, parts.namespace_name ? "apps" : "tokens"),
	    json_object("name", json_string(parts.name), "namespace", json_string(parts.namespace_name), "read",
	                prefixes_json(&grants.of[GRANT_READ]), "write", prefixes_json(&grants.of[GRANT_WRITE]), "lock",
	                prefixes_json(&grants.of[GRANT_LOCK]), "readOnly", grants.is_read_only ? json_bool(true) : NULL,
	                NULL));
}

/* Edits the file. Most clients stay as they are. */
static void edit_file(struct year_access *access, struct declaration *ret)
{
	static const unsigned choices[] = { 0, READS_A, READS_A | READS_B, WRITES_A, WRITES_A | LOCKS_C, READ_ONLY };
	_cleanup_json_ cJSON *clients = json_object("apps", cJSON_CreateArray(), "tokens", cJSON_CreateArray(), NULL);
	_cleanup_err_ struct err err = ERR_INIT;

	for (int client = 0; client < ACCESS_CLIENTS; client++) {
		if (random_chance(&access->random, 400))
			access->in_file[client] = choices[random_int(&access->random, 0, (int)ARRAY_SIZE(choices) - 1)];
		if (access->in_file[client])
			add_to_file(clients, client, access->in_file[client]);
		trace(access->model, "access: the file has %#x for %s", access->in_file[client],
		      access_clients[client]);
	}
	if (declaration_of_values(clients, "consul", ret, &err) < 0)
		abort();
}

static int make_plan(struct access_run *run, const struct declaration *wanted, struct access_plan *ret, struct err *err)
{
	const struct token_ops ops = access_ops(run);
	_cleanup_(declaration_release) struct declaration stored = { 0 };
	struct access_facts facts = { .wanted = wanted, .stored = &stored, .user = "pipeline" };
	struct token_record *record = NULL;

	if (ops.read(ops.context, &record, err) < 0 || declaration_decode(record->data, "consul", &stored, err) < 0)
		return -1;
	facts.record = record;
	if (access_plan_make(&facts, ret, err) < 0)
		return -1;
	access_plan_finish(&facts, ret);
	return 0;
}

/* Tells the rules what the user asks for. Sets the token that each declared client must keep, or 0. */
static void begin_deploy(struct year_access *access, int ret_kept[ACCESS_CLIENTS])
{
	for (int client = 0; client < ACCESS_CLIENTS; client++) {
		const int token = client == ACCESS_APPLICATION ? access->held : access->printed[client];
		const struct token_truth *truth = &access->truth[token];
		const bool lasts = truth->expires_at == 0 && token == access->printed[client] && truth->is_known;

		ret_kept[client] = lasts && access_is_valid(access, token) && access->in_file[client] ? token : 0;
		if (access->in_file[client]) {
			access_rules_request(access, client, access->in_file[client]);
			access->may_be_declared[client] = true;
		} else if (access->may_be_declared[client]) {
			access_rules_removal_begins(access, client);
		}
	}
}

static int carry_out(struct access_run *run, struct access_plan *plan, struct err *err)
{
	const struct token_ops ops = access_ops(run);
	_cleanup_strv_ struct strv revoked = STRV_INIT;

	if (plan->leaving.count > 0 && token_changes_revoke(&ops, &plan->leaving, "pipeline", &revoked, err) < 0)
		return -1;
	if (strv_contains(&plan->leaving, access_clients[ACCESS_APPLICATION]))
		run->access->held = 0;
	/* From here on, the record may no longer say that the earlier clients were declared. */
	for (int client = 0; client < ACCESS_CLIENTS; client++) {
		if (run->access->is_declared[client] && !run->access->in_file[client]) {
			access_rules_removed(run->access, client, false);
			run->access->is_declared[client] = false;
		}
	}
	return token_changes_declare(&ops, plan, err);
}

static void check_asked(struct year_access *access, const struct acl_data *before, const struct access_plan *plan)
{
	for (int token = 1; promises_count_risks(&plan->promises) == 0 && token <= access->token_count; token++) {
		unsigned after = access_is_valid(access, token) ? access->consul.tokens[token].permissions : 0;

		if (after & WRITES_A)
			after |= READS_A;
		if (access_is_valid_in(access, before, token) && !access->truth[token].may_be_revoked &&
		    (before->tokens[token].permissions & ~after))
			rules_violation(access->rules, "asked", "token %d loses a permission without a question",
			                token);
	}
}

static void check_client(struct access_run *run, int client, int token, int kept)
{
	struct year_access *access = run->access;
	const unsigned wanted = access_meaning(client, access->in_file[client]);

	if (!access_is_valid(access, token) || access->consul.tokens[token].permissions != wanted)
		rules_violation(access->rules, "declared", "token %d does not have exactly the permissions %#x", token,
		                wanted);
	if (kept && kept != token)
		rules_violation(access->rules, "declared", "token %d is replaced, although it works", kept);
	for (int other = 1; other <= access->token_count; other++) {
		const bool is_recognizable = access->truth[other].is_known || !access->consul.tokens[other].is_edited;

		if (access->truth[other].client == client && is_recognizable && access_is_valid(access, other) &&
		    (access->consul.tokens[other].permissions & ~wanted))
			rules_violation(access->rules, "declared", "token %d keeps a permission that is not declared",
			                other);
	}
	access_rules_printed(
	    &(struct access_run){ .access = access, .client = client, .given = access->in_file[client] }, token, 0,
	    wanted);
}

static void check_completed(struct access_run *run, const struct declaration *wanted, const struct access_plan *plan,
                            const int kept[ACCESS_CLIENTS])
{
	struct year_access *access = run->access;
	_cleanup_(access_plan_release) struct access_plan again = { 0 };
	_cleanup_err_ struct err err = ERR_INIT;

	ARRAY_FOR_EACH (grant, plan->clients, plan->client_count) {
		const int client = access_client_number(grant->client);

		check_client(run, client, access_token_number(grant->accessor), kept[client]);
	}
	if (access->consul.tokens[ANONYMOUS_TOKEN].permissions)
		rules_violation(access->rules, "declared", "the anonymous token keeps a permission");
	for (int client = 0; client < ACCESS_CLIENTS; client++) {
		if (access->edited_policies & access->in_file[client])
			rules_violation(access->rules, "declared", "a policy of %s stays edited",
			                access_clients[client]);
		access->is_declared[client] = access->may_be_declared[client] = access->in_file[client] != 0;
	}
	run->killed_at = 0;
	if (make_plan(run, wanted, &again, &err) < 0 || access_plan_has_work(&again))
		rules_violation(access->rules, "declared", "a second run would change something");
	access->totals->declarations++;
}

bool access_deploy(struct access_run *run)
{
	struct year_access *access = run->access;
	const struct acl_data before = access->consul;
	_cleanup_(declaration_release) struct declaration wanted = { 0 };
	_cleanup_(access_plan_release) struct access_plan plan = { 0 };
	_cleanup_err_ struct err err = ERR_INIT;
	int kept[ACCESS_CLIENTS];

	run->is_deploy = true;
	edit_file(access, &wanted);
	access->edited_policies = random_chance(&access->random, 200) ? READS_A : 0;
	begin_deploy(access, kept);
	if (make_plan(run, &wanted, &plan, &err) == 0 && carry_out(run, &plan, &err) == 0)
		check_completed(run, &wanted, &plan, kept);
	else if (err.kind != ERR_INTERRUPTED)
		rules_violation(access->rules, "declared", "deploy fails: %s", err.message);
	check_asked(access, &before, &plan);
	access->edited_policies = 0;
	return !err_is_set(&err);
}

bool year_access_declare(struct year_access *access, int killed_at)
{
	_cleanup_(
	    year_access_run_release) struct access_run run = { .access = access, .client = -1, .killed_at = killed_at };

	year_access_set_up(access);
	return access_deploy(&run);
}
