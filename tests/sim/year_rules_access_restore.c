/* See year_access_restore.h: the rules. */
#include "year_access_restore.h"

/* Being valid counts as a permission. */
enum { IS_VALID = 1 << PERMISSIONS };

static unsigned access_of(const struct year_access *access, const struct acl_data *data, int secret)
{
	const int token = access_find_secret(access, data, secret);

	return token ? data->tokens[token].permissions | IS_VALID : 0;
}

static unsigned gained_by(const struct year_access *access, const struct acl_data *before, int secret)
{
	return access_of(access, &access->consul, secret) & ~access_of(access, before, secret);
}

static unsigned lost_by(const struct year_access *access, const struct acl_data *before, int secret)
{
	return access_of(access, before, secret) & ~access_of(access, &access->consul, secret);
}

static bool is_foreign_snapshot(const struct access_restore *restore)
{
	return restore->snapshot->lives == 0;
}

/* A loss counts until the user resolves it. Afterward, it counts for a snapshot whose lost ACLs have never returned. */
static bool has_lost_all_data(const struct access_restore *restore)
{
	const struct year_access *access = restore->access;

	if (access->lost_life != 0)
		return true;
	return (restore->snapshot->lives & ~access->consul.lives) != 0;
}

bool access_rules_may_widen(const struct access_restore *restore)
{
	if (restore->request != TRISTATE_UNSET)
		return restore->request == TRISTATE_YES;
	return has_lost_all_data(restore);
}

static void check_not_wider(const struct access_restore *restore, const struct acl_data *before, const char *rule)
{
	const struct year_access *access = restore->access;

	for (int secret = 1; secret <= access->token_count; secret++)
		if (gained_by(access, before, secret))
			rules_violation(access->rules, rule, "the restore gives token %d the permissions %#x unasked",
			                secret, gained_by(access, before, secret));
}

void access_rules_not_wider(const struct access_restore *restore, const struct acl_data *before)
{
	check_not_wider(restore, before, "widens");
}

static void check_kept(const struct access_restore *restore, const struct acl_data *before)
{
	const struct year_access *access = restore->access;

	for (int secret = 1; secret <= access->token_count; secret++) {
		if (!lost_by(access, before, secret))
			continue;
		if (access->truth[secret].client == OF_LOGIN && secret > restore->last_copied_token)
			access->totals->lost_logins++;
		else
			rules_violation(access->rules, "keeps", "the restore takes the permissions %#x from token %d",
			                lost_by(access, before, secret), secret);
	}
}

static void check_secret(const struct access_restore *restore, const struct acl_data *before, int secret,
                         unsigned needed)
{
	const struct year_access *access = restore->access;
	const unsigned expected = access_of(access, before, secret) & (needed | IS_VALID);

	if (!access->truth[secret].may_be_revoked && (expected & ~access_of(access, &access->consul, secret)))
		rules_violation(access->rules, "secrets", "token %d is in a Secret, but does not work after the upload",
		                secret);
}

static void check_returned(const struct access_restore *restore)
{
	const struct year_access *access = restore->access;

	for (int secret = 1; secret <= access->token_count; secret++)
		if (lost_by(access, restore->snapshot, secret) & IS_VALID && !access->truth[secret].may_be_revoked)
			rules_violation(access->rules, "returns", "token %d of the snapshot does not work", secret);
}

static void check_planned(const struct access_restore *restore, const struct acl_data *before)
{
	const struct year_access *access = restore->access;

	for (int secret = 1; secret <= access->token_count; secret++) {
		_cleanup_free_ char *accessor = NULL;

		if (!gained_by(access, before, secret) || access->truth[secret].client == OF_LOGIN)
			continue;
		accessor = access_accessor(access, access_find_secret(access, &access->consul, secret));
		if (!promises_have(&restore->approved, RISK_WEAKENS, accessor))
			rules_violation(access->rules, "planned",
			                "token %d gains access, but the plan does not name it", secret);
	}
}

void access_rules_uploaded(const struct access_restore *restore, const struct acl_data *before, enum acl_way way)
{
	struct year_access *access = restore->access;

	if (!access_rules_may_widen(restore))
		access_rules_not_wider(restore, before);
	if (is_foreign_snapshot(restore) && restore->request != TRISTATE_YES)
		check_not_wider(restore, before, "staging");
	if (!access_rules_may_widen(restore) || way == ACLS_KEPT) {
		check_kept(restore, before);
		return;
	}
	access_rules_none_revived(access, "directly after the upload");
	check_secret(restore, before, access->management, MANAGES);
	check_secret(restore, before, access->probe, PROBES);
	if (access->held != 0)
		check_secret(restore, before, access->held, access->truth[access->held].granted);
	check_returned(restore);
	check_planned(restore, before);
	/* The plugin has recorded the clients' tokens of the other installation. */
	for (int token = 1; is_foreign_snapshot(restore) && token <= access->token_count; token++)
		access->truth[token].is_known |=
		    restore->snapshot->tokens[token].exists && !before->tokens[token].exists;
}
