/* See year_access.h: the events. */
#include "year_access.h"

#define chance(access_, permille_) random_chance(&(access_)->random, permille_)
#define any(access_, low_, high_)  random_int(&(access_)->random, low_, high_)

enum { APPLICATION = ACCESS_APPLICATION, KILL_PERMILLE = 200 };

static struct access_run begin_run(struct year_access *access, int client)
{
	return (struct access_run){ .access = access,
		                    .client = client,
		                    .killed_at = chance(access, KILL_PERMILLE) ? any(access, 2, 7) : 0 };
}

/* A run may be killed, be refused, or lose a race against a removal. Any other failure is a fault. */
static void check_failure(const struct access_run *run, const struct err *err)
{
	trace(run->access->model, "access: the run fails: %s", err->message);
	if (err->kind != ERR_INTERRUPTED && err->kind != ERR_REFUSED && err->kind != ERR_USAGE &&
	    (err->kind != ERR_CONFLICT || run->overlaps_at == 0))
		rules_violation(run->access->rules, "access", "a run failed: %s", err->message);
}

/* -------------------------------------------------------------------------------------------- commands */

static unsigned choose_options(struct year_access *access)
{
	static const unsigned choices[] = { 0, 0, READS_A, READS_B, WRITES_A, LOCKS_C, READ_ONLY, READ_ONLY | READS_A };

	return choices[any(access, 0, (int)ARRAY_SIZE(choices) - 1)];
}

static bool run_grant(struct access_run *run)
{
	struct year_access *access = run->access;
	_cleanup_(grants_release) struct grants given = access_grants(run->given);
	_cleanup_(token_plan_release) struct token_plan plan = { 0 };
	_cleanup_err_ struct err err = ERR_INIT;
	const struct token_ops ops = access_ops(run);
	const struct token_request request = { .client = access_clients[run->client], .given = &given, .user = "user" };
	struct token_record *record = NULL;

	given.lifetime_s = run->client != APPLICATION && chance(access, 300) ? ACCESS_LIFETIME_S : 0;
	if (run->is_repair)
		given.lifetime_s = 0;
	trace(access->model, "access: grant %#x to %s%s", run->given, access_clients[run->client],
	      given.lifetime_s ? " --expires 8h" : "");
	access_rules_request(access, run->client, run->given);
	if (ops.read(ops.context, &record, &err) < 0 || token_plan_grant(record, &request, &plan, &err) < 0 ||
	    token_changes_grant(&ops, &plan, 1, &err) < 0) {
		check_failure(run, &err);
		return false;
	}
	access_rules_printed(run, access_token_number(plan.accessor), given.lifetime_s,
	                     access_permissions_of_grants(&plan.grants));
	access->totals->grants++;
	return true;
}

static void run_removal(struct access_run *run, bool overlaps)
{
	struct year_access *access = run->access;
	_cleanup_strv_ struct strv clients = STRV_INIT, revoked = STRV_INIT;
	_cleanup_err_ struct err err = ERR_INIT;
	const struct token_ops ops = access_ops(run);

	trace(access->model, "access: remove %s", access_clients[run->client]);
	run->is_removal = true;
	access_rules_removal_begins(access, run->client);
	strv_add(&clients, access_clients[run->client]);
	if (token_changes_revoke(&ops, &clients, "user", &revoked, &err) < 0) {
		check_failure(run, &err);
		return;
	}
	if (run->client == APPLICATION)
		access->held = 0;
	access_rules_removed(access, run->client, overlaps);
	access->totals->revocations++;
}

/* Another user runs a command while `outer` is in progress. */
static void overlap(struct access_run *outer)
{
	struct year_access *access = outer->access;
	const bool is_same = outer->client >= 0 && !outer->is_removal && chance(access, 600);
	const int other = (outer->client + any(access, 1, ACCESS_CLIENTS - 1)) % ACCESS_CLIENTS;
	_cleanup_(year_access_run_release) struct access_run run = { .access = access,
		                                                     .client = is_same ? outer->client : other };

	trace(access->model, "access: another run overlaps");
	if (chance(access, 300)) {
		run_removal(&run, is_same);
		return;
	}
	run.given = choose_options(access);
	run_grant(&run);
}

static struct access_run begin_client_run(struct year_access *access)
{
	struct access_run run = begin_run(access, any(access, 0, ACCESS_CLIENTS - 1));

	run.overlap = overlap;
	run.overlaps_at = chance(access, 250) ? any(access, 2, 4) : 0;
	return run;
}

static void grant(struct year_access *access)
{
	_cleanup_(year_access_run_release) struct access_run run = begin_client_run(access);

	run.given = choose_options(access);
	run_grant(&run);
}

static void remove_client(struct year_access *access)
{
	_cleanup_(year_access_run_release) struct access_run run = begin_client_run(access);

	run_removal(&run, false);
}

static void deploy(struct year_access *access)
{
	_cleanup_(year_access_run_release) struct access_run run = begin_run(access, -1);

	run.killed_at *= any(access, 1, 2);
	access_deploy(&run);
}

/* ------------------------------------------------------------------------------------------------ data */

static void begin_data(struct year_access *access, struct acl_data *data)
{
	*data = (struct acl_data){ .index = any(access, 1, 20), .began_at = access_now(access) };
	access_set_permissions(access, data, ANONYMOUS_TOKEN, 0);
}

/* Without a secret, the token gets a new one. Returns the token's secret. */
static int ensure_token(struct year_access *access, int owner, int secret, unsigned permissions)
{
	int token = secret ? access_find_secret(access, &access->consul, secret) : 0;

	if (token == 0) {
		token = access_create(access, &access->consul,
		                      (struct token_truth){ .client = owner, .secret = secret }, permissions);
		trace(access->model, "access: token %d is created for the servers' Secret", token);
	}
	return access->truth[token].secret;
}

void year_access_set_up(struct year_access *access)
{
	access->management = ensure_token(access, OF_MANAGEMENT, access->management, MANAGES);
	access->probe = ensure_token(access, OF_PROBE, access->probe, PROBES);
}

struct acl_data year_access_save(const struct year_access *access)
{
	struct acl_data data = access->consul;

	data.saved_at = access_now(access);
	return data;
}

struct acl_data year_access_of_other_cluster(struct year_access *access)
{
	struct token_truth truth = { .is_marked = chance(access, 500), .is_foreign = true };
	struct acl_data data;

	begin_data(access, &data);
	data.index += any(access, 0, 200);
	data.saved_at = access_now(access);
	access_set_permissions(access, &data, ANONYMOUS_TOKEN, OPERATES);
	access_create(access, &data, (struct token_truth){ .client = OF_MANAGEMENT, .is_foreign = true }, MANAGES);
	for (truth.client = 0; truth.client < ACCESS_CLIENTS; truth.client++)
		access_create(access, &data, truth, WRITES_A);
	return data;
}

/* The manual says to repeat the `client` command with its options. The rule "access" then checks the token. */
static void grant_again(struct year_access *access, int client)
{
	const unsigned granted = access->truth[access->printed[client]].granted;
	_cleanup_(year_access_run_release) struct access_run run = { .access = access,
		                                                     .client = client,
		                                                     .is_repair = true,
		                                                     .given = granted &
		                                                              ~(unsigned)(READS_ALL | READS_SERVERS) };

	if (!run_grant(&run))
		rules_violation(access->rules, "access", "the command that repairs a restored token fails");
}

void year_access_load(struct year_access *access, const struct acl_data *data)
{
	access_replace_data(access, data);
	access_rules_data_replaced(access);
	year_access_set_up(access);
	for (int client = 0; client < ACCESS_CLIENTS; client++)
		if (access->printed[client] && access_rules_looks_edited(access, access->printed[client]))
			grant_again(access, client);
}

static void begin_life(struct year_access *access)
{
	access->life = ++access->life_count;
	begin_data(access, &access->consul);
	access->consul.lives = (uint64_t)1 << access->life;
}

void year_access_lose_data(struct year_access *access)
{
	trace(access->model, "access: all tokens are lost");
	if (access->lost_life == 0)
		access->lost_life = access->life;
	begin_life(access);
	access->has_lost_data = true;
	access_rules_data_replaced(access);
}

/* ------------------------------------------------------------------------------------- without the plugin */

/* Returns a valid token of an owner in the range, or 0. */
static int choose_token(struct year_access *access, int first_owner, int last_owner)
{
	int chosen = 0, count = 0;

	for (int token = 1; token <= access->token_count; token++) {
		const int owner = access->truth[token].client;

		if (owner >= first_owner && owner <= last_owner && access_is_valid(access, token) &&
		    any(access, 0, count++) == 0)
			chosen = token;
	}
	return chosen;
}

static void edit_description(struct year_access *access)
{
	const int token = choose_token(access, 0, APPLICATION);

	if (token == 0)
		return;
	trace(access->model, "access: a user edits the description of token %d", token);
	access->consul.tokens[token].is_edited = true;
	access->consul.tokens[token].modify_index = ++access->consul.index;
	/* If a restore has already taken permissions from the token, the edit makes that look deliberate. */
	access->truth[token].granted &= access->consul.tokens[token].permissions;
}

static void detach_policy(struct year_access *access)
{
	const int token = choose_token(access, 0, APPLICATION);
	struct acl_version *version = &access->consul.tokens[token];
	const unsigned permission = version->permissions & (WRITES_A | LOCKS_C);

	if (permission == 0)
		return;
	trace(access->model, "access: a user detaches %#x from token %d", permission, token);
	version->permissions &= ~permission;
	version->modify_index = ++access->consul.index;
	access->truth[token].detached |= permission;
	access->truth[token].granted = 0;
}

static void attach_by_hand(struct year_access *access)
{
	const int token = choose_token(access, 0, APPLICATION);
	const unsigned permission = chance(access, 700) ? MANAGES : HAS_ROLE;

	if (token == 0)
		return;
	trace(access->model, "access: a user attaches %#x to token %d", permission, token);
	access_set_permissions(access, &access->consul, token, access->consul.tokens[token].permissions | permission);
	access->truth[token].granted &= access->consul.tokens[token].permissions;
	access->truth[token].withdrawn = 0;
}

static void create_by_hand(struct year_access *access)
{
	const int token = access_create(access, &access->consul, (struct token_truth){ .client = OF_USER },
	                                chance(access, 300) ? MANAGES : OPERATES);

	trace(access->model, "access: a user creates token %d", token);
}

static void delete_by_hand(struct year_access *access, int token)
{
	if (token == 0)
		return;
	trace(access->model, "access: token %d is deleted without a record", token);
	access->consul.tokens[token].exists = false;
	access->consul.index++;
}

static void revoke_by_hand(struct year_access *access)
{
	const int owner = chance(access, 600) ? OF_USER : any(access, 0, APPLICATION);

	delete_by_hand(access, choose_token(access, owner, owner));
}

/* A user locks out an administrator who knows the servers' Secret. */
static void rotate_by_hand(struct year_access *access)
{
	delete_by_hand(access, access_find_secret(access, &access->consul, access->management));
	delete_by_hand(access, access_find_secret(access, &access->consul, access->probe));
	access->management = access->probe = 0;
	year_access_set_up(access);
}

void year_access_revoke_all(struct year_access *access)
{
	for (int token = ANONYMOUS_TOKEN + 1; token <= access->token_count; token++)
		if (access_is_valid(access, token))
			delete_by_hand(access, token);
	rotate_by_hand(access);
}

static void toggle_anonymous(struct year_access *access)
{
	const unsigned permissions = access->consul.tokens[ANONYMOUS_TOKEN].permissions ^ OPERATES;

	trace(access->model, "access: the anonymous token gets the permissions %#x", permissions);
	access_set_permissions(access, &access->consul, ANONYMOUS_TOKEN, permissions);
}

static void log_in(struct year_access *access)
{
	const int token = access_create(access, &access->consul, (struct token_truth){ .client = OF_LOGIN }, HAS_ROLE);

	trace(access->model, "access: a pod logs in, and gets token %d", token);
	access->consul.has_method = true;
}

static void log_out(struct year_access *access)
{
	delete_by_hand(access, choose_token(access, OF_LOGIN, OF_LOGIN));
}

void year_access_lose_record(struct year_access *access)
{
	trace(access->model, "access: the record is deleted");
	cJSON_Delete(TAKE(access->record));
	access->record_version++;
	access_rules_record_lost(access);
}

void year_access_uninstall(struct year_access *access)
{
	year_access_lose_data(access);
	year_access_lose_record(access);
	access->held = access->management = access->probe = 0;
}

static void wait_some_hours(struct year_access *access)
{
	access->added_s += any(access, 1, ACCESS_LIFETIME_S);
}

/* ------------------------------------------------------------------------------------------------ the year */

static void happen(struct year_access *access, bool during_restore)
{
	static const struct {
		void (*happen)(struct year_access *access);
		int weight, weight_during_restore;
	} events[] = {
		{ grant, 40, 4 },           { remove_client, 12, 4 }, { wait_some_hours, 8, 0 },
		{ edit_description, 5, 0 }, { detach_policy, 3, 1 },  { year_access_lose_record, 2, 0 },
		{ create_by_hand, 6, 1 },   { revoke_by_hand, 7, 3 }, { rotate_by_hand, 2, 0 },
		{ toggle_anonymous, 3, 1 }, { log_in, 6, 6 },         { log_out, 4, 8 },
		{ attach_by_hand, 4, 0 },   { deploy, 14, 0 },
	};
	size_t chosen = 0;
	int sum = 0;

	for (size_t i = 0; i < ARRAY_SIZE(events); i++) {
		const int weight = during_restore ? events[i].weight_during_restore : events[i].weight;

		sum += weight;
		if (any(access, 1, sum) <= weight)
			chosen = i;
	}
	events[chosen].happen(access);
}

void year_access_pass_time(struct year_access *access)
{
	for (int left = any(access, 0, 4); left > 0 && access->rules->violations == 0; left--) {
		/* After a loss, a user needs the management token back before any other change. */
		year_access_set_up(access);
		happen(access, false);
	}
}

void year_access_disturb(struct year_access *access)
{
	happen(access, true);
}

/* The earlier release has recorded the options, but no accessor ID. */
static void add_released_client(struct year_access *access, int client)
{
	_cleanup_(grants_release) struct grants grants = access_grants(WRITES_A);
	_cleanup_free_ char *options = grants_encode(&grants);
	const int token = access_create(access, &access->consul, (struct token_truth){ .client = client }, WRITES_A);

	if (!access->record)
		access->record = cJSON_CreateObject();
	json_set(access->record, access_clients[client], json_string(options));
	access->asked[client] = WRITES_A;
	if (client == APPLICATION)
		access->held = token;
}

struct year_access *year_access_new(struct model *model, struct rules *rules, struct totals *totals)
{
	struct year_access *access = xcalloc(1, sizeof(*access));

	access->model = model;
	access->rules = rules;
	access->totals = totals;
	access->random.state = model->seed ^ 0xacce55;
	access->token_count = ANONYMOUS_TOKEN;
	access->truth[ANONYMOUS_TOKEN] = (struct token_truth){ .client = OF_NO_TOKEN, .secret = ANONYMOUS_TOKEN };
	begin_life(access);
	year_access_set_up(access);
	for (int client = 0; client < ACCESS_CLIENTS; client++)
		if (chance(access, 300))
			add_released_client(access, client);
	return access;
}

void year_access_free(struct year_access *access)
{
	cJSON_Delete(access->record);
	free(access);
}
