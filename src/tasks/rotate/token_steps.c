/* This file derives the next step of a rotation of the tokens (tasks/rotate/token_plan.h). */
#include "tasks/rotate/token_plan.h"

struct stepper {
	const struct token_rotation_plan *plan;
	const struct token_progress *progress;
	struct token_facts *facts;
	const struct holders *holders;
	bool is_early; /* Only the privileged holders take steps. */
};

typedef bool holder_test(const struct stepper *stepper, const struct holder *holder);

void token_step_release(struct token_step *step)
{
	cJSON_Delete(step->data);
	free(step->holders);
	*step = (struct token_step){ 0 };
}

/* ---------------------------------------------------------------------------------- the stage of one holder */

static bool gets_token(const struct holder *holder)
{
	return holder->omission == TOKEN_IS_REPLACED;
}

bool token_rotation_has_old_recovery(const struct unfinished_goal *goal, const struct token_facts *facts,
                                     const struct holder *holder)
{
	_cleanup_free_ char *fingerprint = holder->held ? token_fingerprint(holder->held) : NULL;

	if (!fingerprint || str_equal(fingerprint, goal->replaced_recovery))
		return true;
	return retired_secrets_have(&facts->retired, holder->held);
}

bool token_rotation_is_handed_out(const struct unfinished_goal *goal, const struct token_facts *facts,
                                  const struct holder *holder)
{
	if (holder->own == OWN_RECOVERY)
		return !token_rotation_has_old_recovery(goal, facts, holder) && str_equal(holder->held, holder->copy);
	if (!holder->created)
		return false;
	if (!holder->secret_name)
		return holder->is_current;
	return str_equal(holder->held, json_string_at(holder->created, "SecretID"));
}

static bool is_handed_out(const struct stepper *stepper, const struct holder *holder)
{
	return token_rotation_is_handed_out(&stepper->plan->intent.goal, stepper->facts, holder);
}

/* Once a client's new token is current, the `client` commands decide its permissions. */
static bool needs_write(const struct stepper *stepper, const struct holder *holder)
{
	_cleanup_strv_ struct strv differences = STRV_INIT;

	if (!gets_token(holder) || holder->own == OWN_RECOVERY)
		return false;
	if (!holder->created)
		return true;
	if (holder->own == OWN_TOKENS ? holder->is_current : is_handed_out(stepper, holder))
		return false;
	holder_compare_links(holder, holder->created, &differences, &differences);
	return differences.count > 0;
}

static bool needs_proof(const struct stepper *stepper, const struct holder *holder)
{
	return holder->created && !strv_search(&stepper->progress->proven, holder->accessor);
}

static bool needs_store(const struct stepper *stepper, const struct holder *holder)
{
	return gets_token(holder) && holder->secret_name && !is_handed_out(stepper, holder);
}

static bool needs_servers_loaded(const struct stepper *stepper, const struct holder *holder)
{
	const bool is_of_servers =
	    holder->own == OWN_RECOVERY || holder->own == OWN_SERVERS || holder->own == OWN_PROBE;

	return is_of_servers && !stepper->progress->has_loaded_servers;
}

static bool needs_agents_loaded(const struct stepper *stepper, const struct holder *holder)
{
	return holder->own == OWN_AGENT && gets_token(holder) && !stepper->progress->has_loaded_agents;
}

/* Returns whether the holder can get its new token from its Secret, or from a `client` command. */
static bool is_ready(const struct stepper *stepper, const struct holder *holder)
{
	return !needs_write(stepper, holder) && !needs_proof(stepper, holder) && !needs_store(stepper, holder);
}

static bool may_revoke(const struct stepper *stepper, const struct holder *holder)
{
	if (!is_ready(stepper, holder))
		return false;
	if (needs_servers_loaded(stepper, holder) || needs_agents_loaded(stepper, holder))
		return false;
	return !stepper->plan->pauses || !holder_needs_user(holder);
}

static bool needs_revocation(const struct stepper *stepper, const struct holder *holder)
{
	return holder->old_count > 0 && may_revoke(stepper, holder);
}

static bool goes_first(const struct holder *holder)
{
	return holder->is_privileged && !holder_needs_user(holder);
}

static bool takes_steps(const struct stepper *stepper, const struct holder *holder)
{
	return !stepper->is_early || goes_first(holder);
}

/* ------------------------------------------------------------------------------------------------ the record */

static void retire_old_secrets(struct token_facts *facts, const struct holder *holder)
{
	for (size_t i = 0; i < holder->old_count; i++)
		retired_secrets_add(&facts->retired, holder->own, json_string_at(holder->old[i], "SecretID"));
	if (holder->holds_unknown)
		retired_secrets_add(&facts->retired, holder->own, holder->held);
}

static void retire_recovery(const struct stepper *stepper, const struct holder *holder)
{
	struct retired_secrets *retired = &stepper->facts->retired;

	if (token_rotation_has_old_recovery(&stepper->plan->intent.goal, stepper->facts, holder))
		retired_secrets_add(retired, OWN_RECOVERY, holder->held);
	if (!str_equal(holder->copy, holder->held))
		retired_secrets_add(retired, OWN_RECOVERY, holder->copy);
}

static void make_current(struct token_record *record, const struct holder *holder)
{
	struct token_entry *created = token_record_find(record, holder->accessor);

	TOKEN_RECORD_FOR_CLIENT (entry, record, holder->key)
		if (entry->state == TOKEN_CURRENT)
			token_record_set_state(record, entry, TOKEN_FORMER);
	token_record_set_state(record, created, TOKEN_CURRENT);
	created->index = token_record_options(record, holder->key) ? json_int_at(holder->created, "ModifyIndex", 1) : 0;
}

/* A token that Consul has lost is revoked too, because a restore could bring it back. */
static void record_revocation(struct token_record *record, const struct holder *holder)
{
	for (size_t i = 0; i < holder->old_count; i++) {
		const char *accessor = json_string_at(holder->old[i], "AccessorID");
		struct token_entry *entry = token_record_find(record, accessor);

		token_record_set_state(record, entry ? entry : token_record_add(record, accessor, holder->key),
		                       TOKEN_REVOKED);
	}
	TOKEN_RECORD_FOR_CLIENT (entry, record, holder->key) {
		if (entry->state == TOKEN_COPIED && holder->keeps_copies)
			continue;
		if (!entry->listed && !token_entry_is_expired(record, entry))
			token_record_set_state(record, entry, TOKEN_REVOKED);
	}
}

static void record_holder(const struct stepper *stepper, const struct holder *holder)
{
	struct token_facts *facts = stepper->facts;

	if (holder->own == OWN_RECOVERY)
		retire_recovery(stepper, holder);
	else if (holder->own != OWN_TOKENS)
		retire_old_secrets(facts, holder);
	else if (holder->created && !holder->is_current && is_ready(stepper, holder))
		make_current(&facts->record, holder);
	if (may_revoke(stepper, holder))
		record_revocation(&facts->record, holder);
}

/* Returns whether the record must be saved, and then sets the step. */
static bool choose_record(const struct token_facts *facts, struct token_step *step)
{
	_cleanup_json_ cJSON *data = token_record_encode(&facts->record);
	_cleanup_(json_index_release) struct json_index saved = json_index_of(facts->record.data);

	retired_secrets_encode(&facts->retired, data);
	JSON_FOR_EACH (value, data)
		if (!json_equal(value, json_index_get(&saved, value->string))) {
			*step = (struct token_step){ .kind = TOKEN_STEP_RECORD, .data = TAKE(data) };
			return true;
		}
	return false;
}

/* --------------------------------------------------------------------------------------------- the next step */

static bool choose(const struct stepper *stepper, holder_test *needs, enum token_step_kind kind,
                   struct token_step *step)
{
	ARRAY_FOR_EACH (holder, stepper->holders->items, stepper->holders->count)
		if (takes_steps(stepper, holder) && needs(stepper, holder))
			*ARRAY_PUSH(step->holders, step->count) = holder;
	step->kind = step->count > 0 ? kind : TOKEN_STEP_DONE;
	return step->count > 0;
}

void token_rotation_next(const struct token_rotation_plan *plan, const struct token_progress *progress,
                         struct token_facts *facts, const struct holders *holders, struct token_step *ret)
{
	static const struct {
		holder_test *needs;
		enum token_step_kind kind;
	} steps[] = {
		{ needs_write, TOKEN_STEP_WRITE },
		{ needs_proof, TOKEN_STEP_PROVE },
		{ needs_store, TOKEN_STEP_STORE },
		{ needs_servers_loaded, TOKEN_STEP_LOAD_SERVERS },
		{ needs_agents_loaded, TOKEN_STEP_LOAD_AGENTS },
		{ needs_revocation, TOKEN_STEP_REVOKE },
	};
	struct stepper stepper = { plan, progress, facts, holders, false };

	token_step_release(ret);
	ARRAY_FOR_EACH (holder, holders->items, holders->count)
		stepper.is_early |= goes_first(holder) && (holder->old_count > 0 || !is_ready(&stepper, holder));
	ARRAY_FOR_EACH (holder, holders->items, holders->count)
		if (takes_steps(&stepper, holder))
			record_holder(&stepper, holder);
	if (choose_record(facts, ret))
		return;
	ARRAY_FOR_EACH (step, steps, ARRAY_SIZE(steps))
		if (choose(&stepper, step->needs, step->kind, ret))
			return;
}

void token_rotation_next_after_reset(struct token_facts *facts, struct holder *management, struct token_step *ret)
{
	size_t kept = 0;

	token_step_release(ret);
	ret->kind = TOKEN_STEP_DONE;
	for (size_t i = 0; i < management->old_count; i++)
		if (management->old[i] != management->source)
			management->old[kept++] = management->old[i];
	management->old_count = kept;
	/* Without a valid token in the Secret, nothing has replaced the other tokens. */
	if (!management->source || kept == 0)
		return;
	retire_old_secrets(facts, management);
	record_revocation(&facts->record, management);
	if (choose_record(facts, ret))
		return;
	ret->kind = TOKEN_STEP_REVOKE;
	/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): the analyzer misses that the release clears the pointer */
	*ARRAY_PUSH(ret->holders, ret->count) = management;
}
