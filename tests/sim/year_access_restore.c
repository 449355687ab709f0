/* See year_access_restore.h: the steps. */
#include "year_access_restore.h"

#include "consul/model/tokens/acl_merge.h"

void access_restore_release(struct access_restore *restore)
{
	acl_set_release(&restore->saved);
	acl_set_release(&restore->current);
	acl_set_release(&restore->copy);
	acl_set_release(&restore->merged);
	strv_release(&restore->held);
	free(restore->lost_token);
	promises_release(&restore->approved);
}

static void read_secrets(struct access_restore *restore)
{
	const struct year_access *access = restore->access;
	const int secrets[] = { access->management, access->probe, access->held };

	strv_release(&restore->held);
	ARRAY_FOR_EACH (secret, secrets, ARRAY_SIZE(secrets))
		if (*secret != 0)
			strv_take(&restore->held, access_secret_text(*secret));
	strv_sort(&restore->held);
}

void access_restore_read(struct access_restore *restore, struct restore_target *target)
{
	struct year_access *access = restore->access;

	/* The deploy that has followed an uninstall has created a new Secret. */
	if (access->management == 0)
		year_access_set_up(access);
	target->lacks_token = access_find_secret(access, &access->consul, access->management) == 0;
	if (target->lacks_token)
		replace_string(&restore->lost_token, access_secret_text(access->management));
	else
		access_encode_set(access, &access->consul, &restore->current);
	access_encode_set(access, restore->snapshot, &restore->saved);
	read_secrets(restore);
	target->acls = (struct acl_facts){ .saved = &restore->saved,
		                           .request = restore->request,
		                           .are_enabled = true,
		                           .current = &restore->current,
		                           .held = &restore->held,
		                           .lost_token = restore->lost_token };
}

static void merge(struct access_restore *restore, const struct acl_set *current, struct promises *ret_risks)
{
	const struct year_access *access = restore->access;
	_cleanup_(token_record_release) struct token_record record = { .data = cJSON_Duplicate(access->record, true) };
	_cleanup_(acl_changes_release) struct acl_changes changes = { 0 };
	_cleanup_free_ char *own = access_secret_text(access->management);
	const struct acl_merge_request request = { .saved = &restore->saved,
		                                   .current = current,
		                                   .saved_at = restore->snapshot->saved_at,
		                                   .record = &record,
		                                   .held = &restore->held,
		                                   .own = own,
		                                   .saved_index = (int64_t)restore->snapshot->index };

	token_record_compare(&record);
	read_secrets(restore);
	acl_merge(&request, &restore->merged);
	acl_changes_list(current, &restore->merged, access_now(access), &changes);
	restore_plan_access_risks(&changes, ret_risks);
}

void access_restore_approve(struct access_restore *restore)
{
	merge(restore, &restore->current, &restore->approved);
}

static struct access_run begin_run(const struct access_restore *restore)
{
	struct random *random = &restore->access->random;

	return (struct access_run){ .access = restore->access,
		                    .client = -1,
		                    .killed_at =
		                        random_chance(random, restore->kill_permille) ? random_int(random, 1, 3) : 0 };
}

int access_restore_prepare(struct access_restore *restore, const struct acl_choice *choice, struct err *err)
{
	_cleanup_(year_access_run_release) struct access_run run = begin_run(restore);
	const struct token_ops ops = access_ops(&run);
	const struct token_snapshot snapshot = { &restore->saved, &restore->held, choice->is_of_other_installation };

	return choice->way == ACLS_RESTORED ? token_changes_prepare_restore(&ops, &snapshot, err) : 0;
}

void access_restore_take_copy(struct access_restore *restore)
{
	access_encode_set(restore->access, &restore->access->consul, &restore->copy);
	restore->last_copied_token = restore->access->token_count;
}

int access_restore_build(struct access_restore *restore, enum acl_way way, struct err *err)
{
	_cleanup_promises_ struct promises risks = { 0 };
	_cleanup_strv_ struct strv worse = STRV_INIT;

	if (way != ACLS_RESTORED)
		return 0;
	merge(restore, &restore->copy, &risks);
	promises_list_worse(&restore->approved, &risks, &worse);
	if (worse.count > 0)
		return err_set(err, ERR_CONFLICT, "the ACLs have changed since the plan was shown: %s", worse.items[0]);
	return 0;
}

int access_restore_check(struct access_restore *restore, enum acl_way way, bool is_last_copy, bool *ret_is_current,
                         struct err *err)
{
	const struct year_access *access = restore->access;
	enum acl_drift drift;

	access_encode_set(access, &access->consul, &restore->current);
	drift = acl_set_drift(&restore->copy, &restore->current, access_now(access));
	*ret_is_current = drift == ACL_DRIFT_NONE;
	access->totals->drifts += !*ret_is_current;
	if (*ret_is_current || !is_last_copy)
		return 0;
	if (drift == ACL_DRIFT_OTHER)
		return err_set(err, ERR_CONFLICT, "the ACLs changed after each copy");
	*ret_is_current = true;
	acl_set_remove_logouts(&restore->copy, &restore->current, access_now(access));
	return access_restore_build(restore, way, err);
}

static const struct acl_set *uploaded_set(const struct access_restore *restore, enum acl_way way)
{
	if (way == ACLS_ABSENT)
		return &restore->saved;
	return way == ACLS_RESTORED ? &restore->merged : &restore->copy;
}

void access_restore_upload(struct access_restore *restore, enum acl_way way)
{
	struct year_access *access = restore->access;
	const struct acl_data before = access->consul;
	struct acl_data data = access_decode_set(access, uploaded_set(restore, way));

	trace(access->model, "access: the upload has the %s ACLs", way == ACLS_KEPT ? "cluster's" : "snapshot's");
	data.index = restore->snapshot->index;
	data.lives = before.lives;
	access_replace_data(access, &data);
	access_rules_uploaded(restore, &before, way);
	if (way == ACLS_KEPT)
		return;
	access->consul.lives |= restore->snapshot->lives;
	access_rules_data_replaced(access);
}

int access_restore_repair(struct access_restore *restore, enum acl_way way, bool was_entitled, struct err *err)
{
	struct year_access *access = restore->access;
	_cleanup_(year_access_run_release) struct access_run run = begin_run(restore);
	const struct token_ops ops = access_ops(&run);
	const struct acl_data before = access->consul;
	const int status = token_changes_repair(&ops, way == ACLS_RESTORED, err);

	if (!was_entitled)
		access_rules_not_wider(restore, &before);
	if (status < 0)
		return -1;
	access_rules_none_revived(access, "after a restore");
	if (way == ACLS_RESTORED)
		access_rules_given_back(access);
	return 0;
}
