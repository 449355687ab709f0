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

/* Deletes the client's revoked tokens that Consul lists, or those of all clients if `client` is NULL. */
static int delete_revoked(const struct token_ops *ops, const struct token_record *record, const char *client,
                          struct strv *deleted, bool *ret_found, struct err *err)
{
	*ret_found = false;
	ARRAY_FOR_EACH (entry, record->entries, record->count) {
		/* A token that seems to have expired is deleted too, because the server's clock can differ. */
		if (entry->state != TOKEN_REVOKED || !entry->listed)
			continue;
		if (client && !str_equal(entry->client, client))
			continue;
		if (ops->revoke(ops->context, entry->accessor, err) < 0)
			return err_wrap(err, "cannot revoke the ACL token with the accessor ID %s", entry->accessor);
		strv_add_once(deleted, entry->accessor);
		*ret_found = true;
	}
	return 0;
}

/* Deletes revived tokens until Consul lists none, and returns the record that confirms this. */
static int revoke_again(const struct token_ops *ops, const char *client, struct token_record **ret_record,
                        struct err *err)
{
	_cleanup_strv_ struct strv deleted = STRV_INIT;
	struct poller poller = ops->poller;
	bool found = true;

	while (found) {
		if (read_again(ops, &poller, ret_record, err) < 0)
			return -1;
		if (delete_revoked(ops, *ret_record, client, &deleted, &found, err) < 0)
			return -1;
	}
	ARRAY_FOR_EACH (entry, (*ret_record)->entries, (*ret_record)->count) {
		_cleanup_free_ char *text = client_key_text(entry->client);

		if (strv_contains(&deleted, entry->accessor))
			progress_notify(ops->progress, "earlier ACL token of %s revoked again", text);
	}
	return 0;
}

/* Deletes the tokens that a grant has recorded as revoked. */
static int delete_replaced(const struct token_ops *ops, const struct token_record *record, const char *client,
                           struct err *err)
{
	_cleanup_strv_ struct strv deleted = STRV_INIT;
	bool found;

	if (delete_revoked(ops, record, client, &deleted, &found, err) < 0)
		return -1;
	if (found)
		progress_notify(ops->progress, "earlier ACL token revoked, because it would never expire");
	return 0;
}

int token_changes_grant(const struct token_ops *ops, const struct token_request *request, struct token_plan *ret_plan,
                        struct err *err)
{
	struct token_record *record = NULL;
	struct poller poller = ops->poller;
	bool needs_write = true, is_saved = false;

	if (revoke_again(ops, request->client, &record, err) < 0)
		return -1;
	if (token_plan_grant(record, request, ret_plan, err) < 0)
		return -1;
	while (!is_saved) {
		if (needs_write && ops->write(ops->context, request->client, ret_plan, err) < 0)
			return -1;
		if (read_again(ops, &poller, &record, err) < 0)
			return -1;
		if (token_plan_review(record, request, ret_plan, &needs_write, err) < 0)
			return -1;
		if (needs_write)
			continue;
		if (save(ops, record, token_plan_record_grant(record, request, ret_plan), &is_saved, err) < 0)
			return -1;
	}
	return client_key_is_ui(request->client) ? delete_replaced(ops, record, request->client, err) : 0;
}

int token_changes_revoke(const struct token_ops *ops, const struct token_request *request, struct strv *revoked,
                         struct err *err)
{
	struct poller poller = ops->poller;
	bool found = true;

	while (found) {
		struct token_record *record = NULL;
		bool is_saved = false;

		if (read_again(ops, &poller, &record, err) < 0)
			return -1;
		if (save(ops, record, token_plan_record_revocation(record, request), &is_saved, err) < 0)
			return -1;
		if (is_saved && delete_revoked(ops, record, request->client, revoked, &found, err) < 0)
			return -1;
	}
	return 0;
}

static void report_addition(const struct token_ops *ops, const struct token_addition *addition)
{
	_cleanup_free_ char *text = client_key_text(addition->entry->client);

	if (err_is_set(&addition->err))
		progress_notify(ops->progress, "Warning: %s did not get its recorded permissions back: %s", text,
		                addition->err.message);
	else
		progress_notify(ops->progress, "recorded permissions of %s restored", text);
}

static int give_back(const struct token_ops *ops, const struct token_record *record, struct err *err)
{
	_cleanup_free_ struct token_addition *additions = NULL;
	size_t count = 0;
	int status;

	ARRAY_FOR_EACH (entry, record->entries, record->count) {
		struct token_addition addition = { .entry = entry };

		if (token_entry_difference(record, entry, &addition.missing) == TOKEN_OUTDATED)
			*ARRAY_PUSH(additions, count) = addition;
	}
	if (!additions)
		return 0;
	status = ops->extend(ops->context, additions, count, err);
	ARRAY_FOR_EACH (addition, additions, count) {
		if (status == 0)
			report_addition(ops, addition);
		grants_release(&addition->missing);
		err_release(&addition->err);
	}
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
