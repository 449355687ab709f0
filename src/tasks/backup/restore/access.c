#include "tasks/backup/restore/access.h"

#include "tasks/clients/access.h"
#include "consul/model/tokens/acl_merge.h"
#include "consul/model/tokens/own_tokens.h"
#include "consul/run/poller.h"
#include "util/format.h"

void restore_access_release(struct restore_access *access)
{
	acl_lists_release(&access->lists);
	strv_release_secret(&access->held);
	token_record_release(&access->record);
	gaps_release(&access->gaps);
	acl_set_release(&access->merged);
	acl_changes_release(&access->changes);
}

static struct client_secret cluster_of(const struct acl_caller *caller, const struct cluster_state *state,
                                       const struct progress *progress)
{
	return (struct client_secret){ .caller = caller, .state = state, .progress = progress, .has_token = true };
}

int restore_access_read_record(const struct acl_caller *caller, const struct cluster_state *state,
                               struct restore_access *access, struct err *err)
{
	const struct client_secret cluster = { .caller = caller, .state = state };
	_cleanup_(client_list_release) struct client_list list = { .client = &cluster };

	strv_release_secret(&access->held);
	gaps_release(&access->gaps);
	if (acl_lists_read_held(caller, state, &access->held, &access->gaps, err) < 0)
		return -1;
	if (client_list_read_record(&list, err) < 0)
		return -1;
	gaps_add(&access->gaps, GAP_CLIENTS, "which tokens were revoked", &list.unread_record, NULL);
	token_record_release(&access->record);
	access->record = list.record;
	list.record = (struct token_record){ 0 };
	return 0;
}

void restore_access_merge(struct restore_access *access, const struct acl_facts *facts, const struct acl_set *current,
                          const char *own_token, int64_t now_s)
{
	const struct acl_merge_request request = { .saved = facts->saved,
		                                   .current = current,
		                                   .saved_at = facts->snapshot->saved_at,
		                                   .record = &access->record,
		                                   .held = &access->held,
		                                   .own = own_token,
		                                   .saved_index = (int64_t)facts->snapshot->index };

	acl_merge(&request, &access->merged);
	acl_changes_list(current, &access->merged, now_s, &access->changes);
}

/* An emergency restore must not depend on a write to the record, so a failure is only a warning. */
int restore_access_prepare(const struct acl_caller *caller, const struct cluster_state *state,
                           const struct token_snapshot *snapshot, const struct progress *progress, struct err *err)
{
	const struct client_secret cluster = cluster_of(caller, state, progress);

	if (client_access_prepare_restore(&cluster, snapshot, err) == 0)
		return 0;
	if (err->kind == ERR_INTERRUPTED)
		return -1;
	progress_notify(progress, "Warning: the clients' tokens were not recorded before the restore: %s",
	                err->message);
	err_release(err);
	return 0;
}

int restore_access_repair(const struct acl_caller *caller, const struct cluster_state *state, bool gives_back,
                          const struct progress *progress, struct err *err)
{
	const struct client_secret cluster = cluster_of(caller, state, progress);
	struct poller poller = acl_poller(caller, progress, ACL_ELECTION_MS);

	while (poller_next(&poller, err)) {
		if (client_access_repair(&cluster, gives_back, err) == 0)
			return 0;
		if (!poller_retries(&poller, err))
			break;
	}
	return err_wrap(err, "cannot compare the ACL tokens with the record");
}

/* ------------------------------------------------------------------------------------------------ the plan */

struct missing_tokens {
	size_t revoked, others;
};

/* Counts the snapshot's tokens that `acls` does not have. A missing login token only means that its pod has stopped. */
static struct missing_tokens count_missing(const struct restore_access *access, const struct acl_set *saved,
                                           const struct acl_set *acls, int64_t now_s)
{
	_cleanup_(retired_secrets_release) struct retired_secrets retired = { 0 };
	struct missing_tokens missing = { 0 };

	retired_secrets_decode(access->record.data, &retired);
	ARRAY_FOR_EACH (token, saved->of[ACL_KIND_TOKEN].items, saved->of[ACL_KIND_TOKEN].count) {
		const struct token_entry *entry;

		if (*token->method || acl_item_is_expired(token, now_s) || str_equal(token->id, ACL_ANONYMOUS_TOKEN) ||
		    acl_set_find_token(acls, token))
			continue;
		entry = token_record_find(&access->record, token->id);
		if ((entry && entry->state == TOKEN_REVOKED) || retired_secrets_have(&retired, token->secret))
			missing.revoked++;
		else
			missing.others++;
	}
	return missing;
}

static void describe_kept(const struct restore_access *access, const struct acl_facts *facts, int64_t now_s,
                          struct strv *lines)
{
	const struct missing_tokens missing = count_missing(access, facts->saved, &access->lists.set, now_s);
	const size_t count = missing.revoked + missing.others;
	const char *end = ".";

	strv_add(lines, "The ACLs stay as they are: tokens, policies, roles, auth methods and logins.");
	if (count == 0 || facts->lost_token)
		return;
	if (missing.others == 0)
		end = count == 1 ? ", and that was revoked." : ", and that were revoked.";
	else if (facts->request == TRISTATE_UNSET)
		end = ". To bring back the snapshot's ACLs, add --restore-acls.";
	strv_addf(lines, "The snapshot has %zu token%s that the cluster does not have%s", count, PLURAL(count), end);
}

/* The list is never shortened, because it must name every token. */
static void list_tokens(const struct acl_changes *changes, enum acl_change_kind kind, const char *heading,
                        struct strv *lines)
{
	if (acl_changes_count(changes, kind) > 0)
		strv_add(lines, heading);
	ARRAY_FOR_EACH (change, changes->items, changes->count)
		if (change->kind == kind)
			strv_addf(lines, RESTORE_ITEM_INDENT "%s", change->text);
}

static void add_sentence(struct strv *lines, const char *text, const struct strv *names)
{
	_cleanup_free_ char *list = list_names(names);

	if (names->count > 0)
		strv_addf(lines, "%s: %s.", text, list);
}

static void name_objects(const struct acl_changes *changes, enum acl_change_kind kind, const char *text,
                         struct strv *lines)
{
	_cleanup_strv_ struct strv names = STRV_INIT;

	ARRAY_FOR_EACH (change, changes->items, changes->count)
		if (change->kind == kind)
			strv_add(&names, change->text);
	add_sentence(lines, text, &names);
}

static void name_kept_methods(const struct acl_set *current, const struct acl_set *merged, struct strv *lines)
{
	_cleanup_strv_ struct strv names = STRV_INIT;

	ARRAY_FOR_EACH (method, current->of[ACL_KIND_METHOD].items, current->of[ACL_KIND_METHOD].count)
		if (method->is_kubernetes && acl_set_find(merged, ACL_KIND_METHOD, method->id))
			strv_add(&names, method->name);
	add_sentence(lines, "These auth methods keep their current settings, so that pods can log in", &names);
}

static void describe_restored(const struct restore_access *access, const struct acl_facts *facts,
                              const struct acl_choice *choice, int64_t now_s, struct strv *lines)
{
	const struct acl_changes *changes = &access->changes;
	const size_t logins = acl_changes_count(changes, ACL_CHANGE_ADDS_LOGIN);
	const size_t revoked = count_missing(access, facts->saved, &access->merged, now_s).revoked;

	strv_addf(lines, "The snapshot's ACLs are restored%s. The tokens in this installation's Secrets keep working.",
	          choice->follows_loss ? ", because the cluster has lost its own" : "");
	if (choice->is_of_other_installation)
		strv_add(lines, "Warning: the snapshot is of other servers. If they still exist, their tokens will be "
		                "valid in both clusters.");
	list_tokens(changes, ACL_CHANGE_ADDS_MANAGEMENT, "These management tokens become valid:", lines);
	list_tokens(changes, ACL_CHANGE_ADDS_TOKEN, "These tokens become valid:", lines);
	if (logins > 0)
		strv_addf(lines, "Tokens from logins that become valid: %zu.", logins);
	if (revoked > 0)
		strv_addf(lines, "Tokens that stay revoked: %zu.", revoked);
	list_tokens(changes, ACL_CHANGE_RELINKS_TOKEN, "These tokens get other permissions:", lines);
	list_tokens(changes, ACL_CHANGE_REMOVES_TOKEN, "These tokens stop working:", lines);
	name_objects(changes, ACL_CHANGE_REPLACES_OBJECT, "These objects get their version in the snapshot", lines);
	name_objects(changes, ACL_CHANGE_ADDS_METHOD, "These objects let more clients log in", lines);
	name_objects(changes, ACL_CHANGE_ADDS_OBJECT, "These objects are added", lines);
	name_objects(changes, ACL_CHANGE_REMOVES_OBJECT, "These objects are removed", lines);
	name_kept_methods(&access->lists.set, &access->merged, lines);
	gaps_warn(&access->gaps, lines);
}

void restore_access_describe(const struct restore_access *access, const struct acl_facts *facts,
                             const struct acl_choice *choice, int64_t now_s, struct strv *lines)
{
	if (choice->way == ACLS_KEPT)
		describe_kept(access, facts, now_s, lines);
	else if (choice->way == ACLS_RESTORED)
		describe_restored(access, facts, choice, now_s, lines);
}
