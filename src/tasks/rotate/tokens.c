#include "tasks/rotate/tokens.h"

#include "consul/model/labels.h"
#include "util/format.h"

#define AGAIN_MS ((int64_t)200)
/* A step is repeated for this long while it fails temporarily or shows no effect, as during an election. */
#define STEP_MS ((int64_t)60 * 1000)

struct run {
	const struct token_rotation_ops *ops;
	struct token_round *round;
	bool follows_reset; /* The run only revokes the management tokens that a reset has replaced. */
	struct token_progress progress;
	struct token_step step;
	struct strv revoked; /* The secrets that this run has deleted. */
	char *old_recovery;  /* The recovery token that this run has replaced, or NULL. Secret. */
};

static void run_release(struct run *run)
{
	strv_release(&run->progress.proven);
	token_step_release(&run->step);
	strv_release_secret(&run->revoked);
	free_secret(run->old_recovery);
}

void token_round_release(struct token_round *round)
{
	token_rotation_plan_release(&round->plan);
	holders_release(&round->holders);
	token_facts_release(&round->facts);
	cluster_state_release(&round->state);
	*round = (struct token_round){ 0 };
}

static struct poller poller_of(const struct token_rotation_ops *ops)
{
	struct poller poller = { .clock = ops->clock, .lease = ops->progress.lease, .interval_ms = AGAIN_MS };
	const int64_t limit_ms = poller_now(&poller) + STEP_MS;

	poller.deadline_ms = limit_ms < ops->deadline_ms ? limit_ms : ops->deadline_ms;
	return poller;
}

/* ---------------------------------------------------------------------------------------------- observing */

static int observe_state(const struct token_rotation_ops *ops, bool wants_clients, struct token_round *round,
                         struct err *err)
{
	token_round_release(round);
	round->state = (struct cluster_state)CLUSTER_STATE_INIT;
	if (ops->observe(ops->context, wants_clients, &round->state, err) < 0)
		return -1;
	round->taken_ms = poller_now(&(struct poller){ .clock = ops->clock });
	return 0;
}

/* The record's time stays the same during a run, so that planning twice gives the same record. */
static int read_holders(const struct token_rotation_ops *ops, struct token_round *round, struct err *err)
{
	const struct token_scope scope = { &round->state, &round->plan.intent.goal };
	struct token_facts *facts = &round->facts;

	holders_release(&round->holders);
	token_record_release(&facts->record);
	facts->record.installation = xstrdup_null(round->state.set.uid);
	facts->record.now_s = round->state.taken_at;
	if (ops->read_record(ops->context, &facts->record.data, &facts->record.tokens, err) < 0)
		return -1;
	token_record_compare(&facts->record);
	retired_secrets_decode(facts->record.data, &facts->retired);
	holders_list(&scope, facts, &round->holders);
	if (ops->read_secrets(ops->context, &round->holders, err) < 0)
		return -1;
	holders_compare(&scope, facts, &round->holders);
	return 0;
}

int token_round_prepare(const struct token_rotation_ops *ops, const struct token_rotation_request *request,
                        struct token_round *round, struct err *err)
{
	_cleanup_free_ char *random = NULL, *id = NULL;

	if (observe_state(ops, true, round, err) < 0)
		return -1;
	if (ops->new_secret(ops->context, &random, err) < 0)
		return -1;
	id = token_fingerprint(random);
	if (token_rotation_begin(request, &round->state, id, &round->plan, err) < 0)
		return -1;
	if (ops->read_acls(ops->context, &round->facts.acls, err) < 0)
		return -1;
	if (read_holders(ops, round, err) < 0)
		return -1;
	return token_rotation_plan(request, &round->state, &round->facts, &round->holders, &round->plan, err);
}

/* ------------------------------------------------------------------------------------------------ the steps */

static int save_record(struct run *run, struct err *err)
{
	return run->ops->save_record(run->ops->context, run->step.data, err);
}

static int write_tokens(struct run *run, struct err *err)
{
	const struct token_rotation_ops *ops = run->ops;
	_cleanup_json_secret_ cJSON *tokens = cJSON_CreateArray();

	for (size_t i = 0; i < run->step.count; i++) {
		const struct holder *holder = run->step.holders[i];
		_cleanup_secret_ char *secret = NULL;
		cJSON *token;

		if (!holder->created && ops->new_secret(ops->context, &secret, err) < 0)
			return -1;
		token = holder_request(holder);
		json_set(token, "SecretID", json_string(secret));
		cJSON_AddItemToArray(tokens, token);
	}
	return ops->write_tokens(ops->context, tokens, err);
}

static int prove_tokens(struct run *run, struct err *err)
{
	_cleanup_(strv_release_secret) struct strv secrets = STRV_INIT;
	_cleanup_strv_ struct strv accessors = STRV_INIT;

	for (size_t i = 0; i < run->step.count; i++)
		strv_add(&secrets, json_string_or(run->step.holders[i]->created, "SecretID", ""));
	if (run->ops->try_tokens(run->ops->context, &secrets, &accessors, err) < 0)
		return -1;
	for (size_t i = 0; i < run->step.count; i++)
		if (str_equal(accessors.items[i], run->step.holders[i]->accessor))
			strv_add(&run->progress.proven, accessors.items[i]);
	strv_sort(&run->progress.proven);
	return 0;
}

/* Takes ownership of `texts`. */
static int patch_secret(const struct run *run, cJSON **secret, cJSON *texts, struct err *err)
{
	_cleanup_json_secret_ cJSON *owned = texts;

	if (lease_check(&run->ops->progress.lease, err) < 0)
		return -1;
	return run->ops->patch_secret(run->ops->context, secret, owned, err);
}

/* Several holders share the servers' Secret, and each patch needs its latest version. */
static int store_own_token(const struct run *run, struct holder *holder, const char *token, struct err *err)
{
	if (patch_secret(run, &holder->secret, own_token_texts(holder->own, holder->secret, token), err) < 0)
		return -1;
	for (enum own_token own = 0; own < OWN_TOKENS; own++) {
		struct holder *other = holders_find_own(&run->round->holders, own);

		if (!other || other == holder || !str_equal(other->secret_name, holder->secret_name))
			continue;
		json_free_secret(other->secret);
		other->secret = cJSON_Duplicate(holder->secret, true);
	}
	if (holder->own == OWN_MANAGEMENT || holder->own == OWN_RECOVERY)
		progress_notify(&run->ops->progress, "secret/%s has a new %s token", holder->secret_name,
		                own_token_kinds[holder->own].name);
	else
		progress_notify(&run->ops->progress, "secret/%s has a new token for %s", holder->secret_name,
		                own_token_kinds[holder->own].holder);
	return 0;
}

/* The servers' file is written first, because `deploy` copies the recovery token from there. */
static int store_recovery_token(struct run *run, struct holder *holder, struct err *err)
{
	const struct token_round *round = run->round;
	_cleanup_secret_ char *token = NULL;

	if (token_rotation_has_old_recovery(&round->plan.intent.goal, &round->facts, holder)) {
		if (run->ops->new_secret(run->ops->context, &token, err) < 0)
			return -1;
		free_secret(run->old_recovery);
		run->old_recovery = xstrdup_null(holder->held);
		if (store_own_token(run, holder, token, err) < 0)
			return -1;
	}
	if (!holder->copy_secret)
		return err_set(err, ERR_NOT_FOUND, "secret/%s-acl-bootstrap was deleted", round->state.set.name);
	return patch_secret(run, &holder->copy_secret,
	                    json_object(MANIFEST_KEY_RECOVERY, json_string(token ? token : holder->held), NULL), err);
}

static int store_token(struct run *run, struct holder *holder, struct err *err)
{
	const char *token = json_string_at(holder->created, "SecretID");

	if (holder->own == OWN_AGENT)
		run->progress.has_loaded_agents = false;
	else if (holder->own != OWN_TOKENS && own_token_kinds[holder->own].is_of_servers)
		run->progress.has_loaded_servers = false;
	if (holder->own == OWN_RECOVERY)
		return store_recovery_token(run, holder, err);
	if (holder->own != OWN_TOKENS)
		return store_own_token(run, holder, token, err);
	if (patch_secret(run, &holder->secret, json_object(holder_secret_key(holder), json_string(token), NULL), err) <
	    0)
		return -1;
	progress_notify(&run->ops->progress, "secret/%s in namespace %s has a new token", holder->secret_name,
	                holder->namespace_name);
	return 0;
}

static int store_tokens(struct run *run, struct err *err)
{
	for (size_t i = 0; i < run->step.count; i++)
		if (store_token(run, run->step.holders[i], err) < 0)
			return -1;
	return 0;
}

static int load_servers(struct run *run, struct err *err)
{
	const cJSON *secret = run->step.holders[0]->secret;
	_cleanup_secret_ char *agent = own_token_read(OWN_SERVERS, secret), *probe = own_token_read(OWN_PROBE, secret);
	_cleanup_secret_ char *recovery = own_token_read(OWN_RECOVERY, secret);
	const struct server_tokens tokens = { agent, probe, recovery, run->old_recovery };

	if (run->ops->load_servers(run->ops->context, &tokens, err) < 0)
		return -1;
	run->progress.has_loaded_servers = true;
	return 0;
}

static int load_agents(struct run *run, struct err *err)
{
	if (run->ops->load_agents(run->ops->context, run->step.holders[0]->held, err) < 0)
		return -1;
	run->progress.has_loaded_agents = true;
	return 0;
}

/* The run may have started with one of the tokens that it deletes. */
static void switch_to_stored_token(const struct run *run)
{
	const struct holder *management = holders_find_own(&run->round->holders, OWN_MANAGEMENT);

	if (management && management->held && !management->holds_unknown)
		run->ops->use_token(run->ops->context, management->held);
}

static int revoke_tokens(struct run *run, struct err *err)
{
	_cleanup_strv_ struct strv accessors = STRV_INIT;

	for (size_t i = 0; i < run->step.count; i++) {
		const struct holder *holder = run->step.holders[i];

		for (size_t k = 0; k < holder->old_count; k++) {
			strv_add(&accessors, json_string_at(holder->old[k], "AccessorID"));
			strv_add(&run->revoked, json_string_or(holder->old[k], "SecretID", ""));
		}
	}
	switch_to_stored_token(run);
	return run->ops->delete_tokens(run->ops->context, &accessors, err);
}

static const struct {
	int (*perform)(struct run *run, struct err *err);
	const char *action;
} steps[] = {
	[TOKEN_STEP_RECORD] = { save_record, "update the record of the tokens" },
	[TOKEN_STEP_WRITE] = { write_tokens, "create the new tokens" },
	[TOKEN_STEP_PROVE] = { prove_tokens, "confirm that Consul accepts the new tokens" },
	[TOKEN_STEP_STORE] = { store_tokens, "store the new tokens" },
	[TOKEN_STEP_LOAD_SERVERS] = { load_servers, "load the new tokens into the servers" },
	[TOKEN_STEP_LOAD_AGENTS] = { load_agents, "load the new token into the client agents" },
	[TOKEN_STEP_REVOKE] = { revoke_tokens, "revoke the old tokens" },
};

/* ---------------------------------------------------------------------------------------------- executing */

static int choose_step(struct run *run, struct err *err)
{
	struct token_round *round = run->round;
	struct holder *management;

	if (read_holders(run->ops, round, err) < 0)
		return -1;
	management = holders_find_own(&round->holders, OWN_MANAGEMENT);
	if (!run->follows_reset)
		token_rotation_next(&round->plan, &run->progress, &round->facts, &round->holders, &run->step);
	else if (management)
		token_rotation_next_after_reset(&round->facts, management, &run->step);
	else
		run->step.kind = TOKEN_STEP_DONE;
	return 0;
}

static int perform_step(struct run *run, struct err *err)
{
	if (lease_check(&run->ops->progress.lease, err) < 0)
		return -1;
	if (steps[run->step.kind].perform(run, err) == 0)
		return 0;
	return err_wrap(err, "cannot %s", steps[run->step.kind].action);
}

/* A conflict means that another run has changed a client, so the next step is derived again. */
static bool retries(const struct poller *poller, struct err *err)
{
	if (err->kind != ERR_CONFLICT || poller_is_late(poller))
		return false;
	err_release(err);
	return true;
}

static int perform_steps(struct run *run, struct err *err)
{
	enum token_step_kind last = TOKEN_STEP_DONE;
	struct poller poller = poller_of(run->ops);

	while (poller_next(&poller, err)) {
		if (choose_step(run, err) < 0)
			return -1;
		if (run->step.kind == TOKEN_STEP_DONE)
			return 0;
		if (run->step.kind != last)
			poller = poller_of(run->ops);
		if (poller_is_late(&poller))
			return err_set(err, ERR_TIMEOUT, "timed out while trying to %s", steps[run->step.kind].action);
		last = run->step.kind;
		if (perform_step(run, err) < 0 && !retries(&poller, err))
			return -1;
	}
	return -1;
}

/* A step can be repeated, so a secret can be in the list more than once. */
static size_t count_distinct(struct strv *secrets)
{
	size_t count = 0;

	strv_sort(secrets);
	for (size_t i = 0; i < secrets->count; i++)
		count += i == 0 || !str_equal(secrets->items[i], secrets->items[i - 1]);
	return count;
}

static const char *find_accepted(const struct strv *accessors)
{
	ARRAY_FOR_EACH (accessor, accessors->items, accessors->count)
		if (**accessor)
			return *accessor;
	return NULL;
}

static int prove_refusal(struct run *run, struct err *err)
{
	struct poller poller = poller_of(run->ops);

	while (poller_next(&poller, err)) {
		_cleanup_strv_ struct strv accessors = STRV_INIT;

		if (run->ops->try_tokens(run->ops->context, &run->revoked, &accessors, err) < 0)
			return err_wrap(err, "cannot confirm that Consul refuses the old tokens");
		if (!find_accepted(&accessors)) {
			run->round->refused = count_distinct(&run->revoked);
			return 0;
		}
		if (poller_is_late(&poller))
			return err_set(err, ERR_TIMEOUT, "Consul still accepts the deleted ACL token %s",
			               find_accepted(&accessors));
	}
	return -1;
}

static int record_intent(const struct token_rotation_ops *ops, const struct unfinished_change *intent, struct err *err)
{
	_cleanup_free_ char *mark = intent->phase == UNFINISHED_ABSENT ? NULL : unfinished_rotation_mark(intent);

	if (lease_check(&ops->progress.lease, err) < 0)
		return -1;
	return ops->annotate(ops->context, mark, err) < 0 ? err_wrap(err, "cannot record the rotation") : 0;
}

int token_round_execute(const struct token_rotation_ops *ops, struct token_round *round, struct err *err)
{
	_cleanup_(run_release) struct run run = { .ops = ops, .round = round };
	struct unfinished_change rest = round->plan.intent;

	if (record_intent(ops, &round->plan.intent, err) < 0)
		return -1;
	if (perform_steps(&run, err) < 0)
		return -1;
	if (prove_refusal(&run, err) < 0)
		return -1;
	if (ops->read_acls(ops->context, &round->facts.acls, err) < 0)
		return -1;
	if (!round->plan.follows_pause)
		rest.goal.paused_at = round->state.taken_at +
		                      (poller_now(&(struct poller){ .clock = ops->clock }) - round->taken_ms) / 1000;
	rest.phase = round->plan.pauses ? UNFINISHED_PAUSED : UNFINISHED_ABSENT;
	if (record_intent(ops, &rest, err) < 0)
		return -1;
	round->is_paused = round->plan.pauses;
	return 0;
}

int token_round_revoke_replaced(const struct token_rotation_ops *ops, struct err *err)
{
	_cleanup_(token_round_release) struct token_round round = { 0 };
	_cleanup_(run_release) struct run run = { .ops = ops, .round = &round, .follows_reset = true };

	if (observe_state(ops, false, &round, err) < 0)
		return -1;
	round.plan.intent.goal = (struct unfinished_goal){ .only = "management" };
	if (perform_steps(&run, err) < 0)
		return -1;
	if (prove_refusal(&run, err) < 0)
		return -1;
	if (round.refused > 0)
		progress_notify(&ops->progress, "%zu earlier management token%s revoked", round.refused,
		                PLURAL(round.refused));
	return 0;
}
