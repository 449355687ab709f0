#include "consul/run/token_changes.h"

/* Starts an attempt, and reads the record. Only the second attempt follows without a pause, to check the first. */
static int read_again(const struct token_ops *ops, struct poller *poller, struct token_record **ret_record,
                      struct err *err)
{
	const bool is_first = !poller->has_begun;

	if (!is_first && poller_is_late(poller)) {
		err_set(err, ERR_TIMEOUT, "timed out before Consul and the record showed the change");
		err_hint(err, "run this command again");
		return -1;
	}
	if (!poller_next(poller, err))
		return -1;
	poller->at_once = is_first;
	return ops->read(ops->context, ret_record, err);
}

/* Takes ownership of `data`. Sets *ret_is_saved to false if the caller must read and plan again. */
static int save(const struct token_ops *ops, const struct token_record *record, cJSON *data, bool *ret_is_saved,
                struct err *err)
{
	_cleanup_json_ cJSON *owned = data;

	*ret_is_saved = json_equal(record->data, owned) || (!json_first(record->data) && !json_first(owned)) ||
	                ops->save(ops->context, owned, err) == 0;
	if (!*ret_is_saved && err->kind != ERR_CONFLICT)
		return -1;
	err_release(err);
	return 0;
}

/* Deletes the revoked tokens that Consul lists, of the sorted `clients`, or of all clients if that is NULL. */
static int delete_revoked(const struct token_ops *ops, const struct token_record *record, const struct strv *clients,
                          struct strv *deleted, bool *ret_found, struct err *err)
{
	_cleanup_strv_ struct strv accessors = STRV_INIT;

	ARRAY_FOR_EACH (entry, record->entries, record->count) {
		/* A token that seems to have expired is deleted too, because the server's clock can differ. */
		if (entry->state != TOKEN_REVOKED || !entry->listed)
			continue;
		if (!clients || strv_search(clients, entry->client))
			strv_add(&accessors, entry->accessor);
	}
	*ret_found = accessors.count > 0;
	if (*ret_found && ops->revoke(ops->context, &accessors, err) < 0)
		return -1;
	strv_merge(deleted, &accessors);
	return 0;
}

/* Deletes revived tokens until Consul lists none, and returns the record that confirms this. */
static int revoke_again(const struct token_ops *ops, const struct strv *clients, struct token_record **ret_record,
                        struct err *err)
{
	_cleanup_strv_ struct strv deleted = STRV_INIT;
	struct poller poller = ops->poller;
	bool found = true;

	while (found) {
		if (read_again(ops, &poller, ret_record, err) < 0)
			return -1;
		if (delete_revoked(ops, *ret_record, clients, &deleted, &found, err) < 0)
			return -1;
	}
	ARRAY_FOR_EACH (accessor, deleted.items, deleted.count) {
		const struct token_entry *entry = token_record_find(*ret_record, *accessor);
		_cleanup_free_ char *text = entry ? client_key_text(entry->client) : NULL;

		if (text)
			progress_notify(ops->progress, "earlier ACL token of %s revoked again", text);
	}
	return 0;
}

static int review(const struct token_record *record, struct token_plan *plans, size_t count, bool *ret_is_visible,
                  struct err *err)
{
	*ret_is_visible = true;
	for (size_t i = 0; i < count && *ret_is_visible; i++)
		if (token_plan_review(record, &plans[i], ret_is_visible, err) < 0)
			return -1;
	return 0;
}

static int record_grants(const struct token_ops *ops, struct token_plan *plans, size_t count, struct err *err)
{
	struct poller poller = ops->poller;
	bool is_saved = false;

	while (!is_saved) {
		struct token_record *record = NULL;
		bool is_visible;

		if (read_again(ops, &poller, &record, err) < 0)
			return -1;
		if (review(record, plans, count, &is_visible, err) < 0)
			return -1;
		if (is_visible && save(ops, record, token_plan_record_grants(record, plans, count), &is_saved, err) < 0)
			return -1;
	}
	return 0;
}

int token_changes_grant(const struct token_ops *ops, struct token_plan *plans, size_t count, struct err *err)
{
	_cleanup_strv_ struct strv revived = STRV_INIT, outliving = STRV_INIT;
	struct token_record *record = NULL;

	ARRAY_FOR_EACH (plan, plans, count) {
		if (plan->has_revived)
			strv_add(&revived, plan->client);
		strv_add_all(&outliving, &plan->outliving);
	}
	strv_sort(&revived);
	if (revived.count > 0 && revoke_again(ops, &revived, &record, err) < 0)
		return -1;
	if (ops->write(ops->context, plans, count, err) < 0 || record_grants(ops, plans, count, err) < 0)
		return -1;
	if (outliving.count == 0)
		return 0;
	if (ops->revoke(ops->context, &outliving, err) < 0)
		return -1;
	progress_notify(ops->progress, "earlier ACL token revoked, because it would outlive the new one");
	return 0;
}

int token_changes_revoke(const struct token_ops *ops, const struct strv *clients, const char *user,
                         struct strv *revoked, struct err *err)
{
	_cleanup_strv_ struct strv sorted = STRV_INIT;
	struct poller poller = ops->poller;
	bool found = true;

	strv_add_all(&sorted, clients);
	strv_sort(&sorted);
	while (found) {
		struct token_record *record = NULL;
		bool is_saved = false;

		if (read_again(ops, &poller, &record, err) < 0)
			return -1;
		if (save(ops, record, token_plan_record_revocation(record, &sorted, user), &is_saved, err) < 0)
			return -1;
		if (is_saved && delete_revoked(ops, record, &sorted, revoked, &found, err) < 0)
			return -1;
	}
	return 0;
}

int token_changes_retire(const struct token_ops *ops, enum own_token kind, const struct strv *secrets, struct err *err)
{
	struct poller poller = ops->poller;
	bool is_saved = secrets->count == 0;

	while (!is_saved) {
		struct token_record *record = NULL;

		if (read_again(ops, &poller, &record, err) < 0)
			return -1;
		if (save(ops, record, token_plan_record_retirement(record, kind, secrets), &is_saved, err) < 0)
			return -1;
	}
	return 0;
}

static int store_declaration(const struct token_ops *ops, const char *text, struct err *err)
{
	struct poller poller = ops->poller;
	bool is_saved = false;

	while (!is_saved) {
		struct token_record *record = NULL;

		if (read_again(ops, &poller, &record, err) < 0)
			return -1;
		if (save(ops, record, token_plan_record_declaration(record, text), &is_saved, err) < 0)
			return -1;
	}
	return 0;
}

static int edit_tokens(const struct token_ops *ops, struct access_plan *plan, bool adds, struct err *err)
{
	ARRAY_FOR_EACH (edit, plan->edits, plan->edit_count) {
		if ((edit->added.count > 0) != adds)
			continue;
		if (ops->edit(ops->context, &edit, 1, err) < 0 || err_move(err, &edit->err) < 0)
			return -1;
	}
	return 0;
}

/* Only the stored declaration tells a later run what must leave, so it has each client for as long as that has access.
 */
int token_changes_declare(const struct token_ops *ops, struct access_plan *plan, struct err *err)
{
	if (edit_tokens(ops, plan, false, err) < 0 || store_declaration(ops, plan->declaration, err) < 0)
		return -1;
	if (json_first(plan->resets) && ops->replace_policies(ops->context, plan->resets, err) < 0)
		return -1;
	if (edit_tokens(ops, plan, true, err) < 0)
		return -1;
	return token_changes_grant(ops, plan->clients, plan->client_count, err);
}

static void report_repair(const struct token_ops *ops, const struct token_edit *edit)
{
	_cleanup_free_ char *text = client_key_text(edit->client);

	if (err_is_set(&edit->err))
		progress_notify(ops->progress, "Warning: %s did not get its recorded permissions back: %s", text,
		                edit->err.message);
	else
		progress_notify(ops->progress, "recorded permissions of %s restored", text);
}

static int give_back(const struct token_ops *ops, const struct token_record *record, struct err *err)
{
	_cleanup_free_ struct token_edit *all = xcalloc(record->count + 1, sizeof(*all));
	_cleanup_free_ struct token_edit **edits = NULL;
	size_t count = 0;
	int status = 0;

	for (size_t i = 0; i < record->count; i++) {
		all[i] = token_plan_repair(record, &record->entries[i]);
		if (!token_edit_is_empty(&all[i]))
			*ARRAY_PUSH(edits, count) = &all[i];
	}
	if (count > 0)
		status = ops->edit(ops->context, edits, count, err);
	for (size_t i = 0; status == 0 && i < count; i++)
		report_repair(ops, edits[i]);
	ARRAY_FOR_EACH (edit, all, record->count)
		token_edit_release(edit);
	return status;
}

int token_changes_repair(const struct token_ops *ops, bool gives_back, struct err *err)
{
	struct token_record *record = NULL;

	if (revoke_again(ops, NULL, &record, err) < 0)
		return -1;
	return gives_back ? give_back(ops, record, err) : 0;
}

int token_changes_prepare_restore(const struct token_ops *ops, const struct token_snapshot *snapshot, struct err *err)
{
	struct poller poller = ops->poller;
	bool is_saved = false;

	while (!is_saved) {
		struct token_record *record = NULL;

		if (read_again(ops, &poller, &record, err) < 0)
			return -1;
		if (save(ops, record, token_plan_record_restore(record, snapshot), &is_saved, err) < 0)
			return -1;
	}
	return 0;
}
