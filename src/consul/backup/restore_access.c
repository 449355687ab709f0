#include "consul/backup/restore_access.h"

#include "consul/clients/access.h"
#include "consul/observe/inventory/token_holders.h"
#include "consul/run/poller.h"

void restore_access_release(struct restore_access *access)
{
	token_record_release(&access->before);
	token_record_release(&access->after);
	strv_release(&access->reattached);
	strv_release(&access->extended);
	strv_release(&access->recreated);
	err_release(&access->unread);
}

bool restore_access_applies(const struct restore_access *access, const struct server *leader)
{
	return leader->view.self.acls_enabled > 0 || access->before.tokens;
}

static struct client_secret cluster_of(const struct acl_caller *caller, const struct cluster_state *state,
                                       const struct progress *progress)
{
	return (struct client_secret){ .caller = caller, .state = state, .progress = progress, .has_token = true };
}

/* The result borrows from `saved` and `held`. */
static struct token_snapshot snapshot_of(const struct acl_caller *caller, const struct cluster_state *state,
                                         struct saved_tokens *saved, struct strv *held)
{
	const char *management = caller->access->found;

	strv_sort(&saved->accessors);
	JSON_FOR_EACH (secret, state->inventory.secrets) {
		_cleanup_secret_ char *stored = token_holders_secret_token(secret);

		JSON_FOR_EACH (token, saved->clients)
			if (str_equal(json_string_at(token, "SecretID"), stored))
				strv_add(held, json_string_at(token, "AccessorID"));
	}
	return (struct token_snapshot){
		.accessors = &saved->accessors,
		.tokens = saved->clients,
		.held = held,
		.has_management = management ? fact_of(strv_contains(&saved->secrets, management)) : fact_unknown(NULL),
	};
}

static int read_record(const struct client_secret *cluster, struct token_record *ret, struct err *ret_unread,
                       struct err *err)
{
	_cleanup_(client_list_release) struct client_list list = { .client = cluster };

	if (client_list_read_record(&list, err) < 0)
		return -1;
	token_record_release(ret);
	*ret = list.record;
	list.record = (struct token_record){ 0 };
	if (ret_unread && err_is_set(&list.unread_record))
		err_move(ret_unread, &list.unread_record);
	return 0;
}

static void compare_policies(struct restore_access *access, const cJSON *saved)
{
	const struct token_entry *entry = token_record_find(&access->before, json_string_at(saved, "AccessorID"));
	_cleanup_free_ char *client = entry ? client_key_text(entry->client) : NULL;

	if (!entry || !token_plan_survives_restore(&access->before, entry))
		return;
	JSON_FOR_EACH (link, json_get(saved, "Policies"))
		if (!grants_is_attached(entry->listed, json_string_at(link, "Name")))
			strv_addf(&access->reattached, "%s (policy %s)", client, json_string_at(link, "Name"));
	JSON_FOR_EACH (link, json_get(entry->listed, "Policies"))
		if (!grants_is_attached(saved, json_string_at(link, "Name")))
			strv_add_once(&access->extended, client);
}

int restore_access_read(const struct acl_caller *caller, const struct cluster_state *state, struct saved_tokens *saved,
                        struct restore_access *access, struct err *err)
{
	struct client_secret cluster = cluster_of(caller, state, NULL);
	_cleanup_strv_ struct strv held = STRV_INIT;
	const struct token_snapshot snapshot = snapshot_of(caller, state, saved, &held);

	cluster.has_token = !access->lacks_token;
	if (read_record(&cluster, &access->before, &access->unread, err) < 0)
		return -1;
	access->is_of_other_cluster = token_plan_is_other_cluster(&access->before, &snapshot);
	cJSON_Delete(token_plan_record_restore(&access->before, &snapshot, &access->after));
	JSON_FOR_EACH (token, saved->clients)
		compare_policies(access, token);
	ARRAY_FOR_EACH (entry, access->before.entries, access->before.count)
		if (token_plan_survives_restore(&access->before, entry) &&
		    !strv_search(&saved->accessors, entry->accessor))
			strv_take(&access->recreated, client_key_text(entry->client));
	return 0;
}

/* An emergency restore must not depend on the record, so a failure is only a warning. */
int restore_access_prepare(const struct acl_caller *caller, const struct cluster_state *state,
                           struct saved_tokens *saved, const struct progress *progress, struct err *err)
{
	const struct client_secret cluster = cluster_of(caller, state, progress);
	_cleanup_strv_ struct strv held = STRV_INIT;
	const struct token_snapshot snapshot = snapshot_of(caller, state, saved, &held);

	if (client_access_prepare_restore(&cluster, &snapshot, err) == 0)
		return 0;
	if (err->kind == ERR_INTERRUPTED)
		return -1;
	progress_notify(progress, "Warning: the clients' tokens were not recorded before the restore: %s",
	                err->message);
	err_release(err);
	return 0;
}

int restore_access_repair(const struct acl_caller *caller, const struct cluster_state *state,
                          const struct progress *progress, struct restore_access *access, struct err *err)
{
	const struct client_secret cluster = cluster_of(caller, state, progress);
	struct poller poller = acl_poller(caller, progress, ACL_ELECTION_MS);

	while (poller_next(&poller, err)) {
		if (client_access_repair(&cluster, err) == 0 && read_record(&cluster, &access->after, NULL, err) == 0)
			return 0;
		if (!poller_retries(&poller, err))
			break;
	}
	return err_wrap(err, "revoked ACL tokens may be valid");
}

/* ---------------------------------------------------------------------------------------------- output */

/* The list is never shortened, because it must name every client. */
static void add_sentence(struct strv *lines, const char *text, const struct strv *names)
{
	_cleanup_free_ char *list = strv_join(names, ", ", " and ");

	if (names->count > 0)
		strv_addf(lines, "%s: %s.", text, list);
}

void restore_access_describe(const struct restore_access *access, struct strv *lines)
{
	_cleanup_strv_ struct strv revived = STRV_INIT, outdated = STRV_INIT, returning = STRV_INIT, former = STRV_INIT;

	ARRAY_FOR_EACH (entry, access->after.entries, access->after.count) {
		const struct token_entry *before = token_record_find(&access->before, entry->accessor);
		const bool returns = token_entry_is_valid(&access->after, entry) && !(before && before->listed);
		_cleanup_(grants_release) struct grants missing = { 0 };
		const enum token_difference difference = token_entry_difference(&access->after, entry, &missing);
		_cleanup_free_ char *client = client_key_text(entry->client);
		_cleanup_free_ char *options = grants_text(&missing, &(struct grants){ 0 });

		if (difference == TOKEN_REVIVED)
			strv_add_once(&revived, client);
		else if (returns && entry->state != TOKEN_CURRENT)
			strv_add_once(&former, client);
		else if (returns && !access->lacks_token)
			strv_add_once(&returning, client);
		if (difference == TOKEN_OUTDATED)
			strv_addf(&outdated, "%s (%s)", client, options + 1);
	}
	add_sentence(lines, "The snapshot contains revoked tokens of these clients, which will be revoked again",
	             &revived);
	add_sentence(lines, "These clients get back recorded permissions that are not in the snapshot", &outdated);
	add_sentence(lines, "These clients keep the permissions that they were given after the snapshot",
	             &access->extended);
	add_sentence(lines, "The snapshot is missing tokens of these clients, which will be recreated",
	             &access->recreated);
	add_sentence(lines, "These clients have policies in the snapshot that they do not have now",
	             &access->reattached);
	add_sentence(lines, "The tokens of these clients are missing now, and will work again", &returning);
	add_sentence(
	    lines,
	    "The snapshot also contains earlier tokens of these clients, or those of another cluster. They will work "
	    "until you remove the client with --remove",
	    &former);
}

static bool needs_new_token(const struct token_record *record, const struct token_entry *entry)
{
	return token_entry_difference(record, entry, NULL) == TOKEN_LOST && !client_key_has_secret(entry->client);
}

void restore_access_name_lost(const struct restore_access *access, struct strv *names)
{
	ARRAY_FOR_EACH (entry, access->after.entries, access->after.count)
		if (needs_new_token(&access->after, entry))
			strv_take(names, client_key_text(entry->client));
}

void restore_access_add_commands(const struct restore_access *access, struct command_target target,
                                 struct strv *commands)
{
	ARRAY_FOR_EACH (entry, access->after.entries, access->after.count) {
		_cleanup_free_ char *command = client_key_command(entry->client, target);

		if (needs_new_token(&access->after, entry) ||
		    token_entry_difference(&access->after, entry, NULL) == TOKEN_OUTDATED)
			strv_add_once(commands, command);
	}
}
