#include "tasks/clients/rights.h"

#include "util/clock.h"
#include "util/format.h"
#include "util/json.h"

enum { LOCK_RIGHTS = 2 };

void client_tell_rights(const struct client_session *session, const char *rights)
{
	if (!session->self->acls_enabled)
		progress_notify(
		    &session->progress,
		    "ACLs are disabled, so there is no token, and every client can read and write all data.");
	else if (session->self->acls_allow == 1)
		progress_notify(
		    &session->progress,
		    "The default ACL policy is \"allow\". The following applies only after you change it to "
		    "\"deny\": %s",
		    rights);
	else
		progress_notify(&session->progress, "%s", rights);
}

int client_check_rights(const struct client_session *session, const char *sentence, struct acl_right *rights,
                        size_t count, struct err *err)
{
	const struct acl_caller *caller = &session->caller;
	_cleanup_err_ struct err failure = ERR_INIT;
	bool has_all = true;

	if (!session->self->acls_enabled) {
		client_tell_rights(session, sentence);
		return 0;
	}
	if (!session->token || acl_rights_ask(caller->client, caller->server, NULL, session->token, rights, count,
	                                      caller->deadline_ms, &failure) < 0) {
		if (failure.kind == ERR_INTERRUPTED)
			return err_move(err, &failure);
		client_tell_rights(session, sentence);
		progress_notify(&session->progress, "These permissions were not checked: %s",
		                session->token ? failure.message : "this is a dry run.");
		return 0;
	}
	ARRAY_FOR_EACH (right, rights, count) {
		has_all &= right->is_granted;
		if (!right->is_granted)
			progress_notify(
			    &session->progress,
			    "Warning: the token is denied the permission %s:%s for %s. The token may have been "
			    "edited, or one of its policies denies the permission.",
			    right->resource, right->access, *right->name ? right->name : "all names");
	}
	if (has_all)
		client_tell_rights(session, sentence);
	return 0;
}

int client_check_read_only(const struct client_session *session, struct err *err)
{
	struct acl_right rights[] = { { "service", "", "read", false },
		                      { "node", "", "read", false },
		                      { "key", "", "read", false } };

	if (session->grants.reads_all_keys)
		return client_check_rights(session, "The token can read all keys, services and nodes.", rights,
		                           ARRAY_SIZE(rights), err);
	return client_check_rights(session, "The token can read all services and nodes.", rights,
	                           ARRAY_SIZE(rights) - 1, err);
}

static int check_key_rights(const struct client_session *session, enum grant_option option, struct err *err)
{
	static const char *const verbs[] = { "read", "read and write", "read, write and lock" };
	static const struct acl_right locks[LOCK_RIGHTS] = { { "session", "", "write", false },
		                                             { "agent", "", "read", false } };
	const struct strv *prefixes = &session->grants.of[option];
	_cleanup_free_ char *list = strv_join(prefixes, ", ", " or ");
	_cleanup_free_ char *sentence =
	    xasprintf("The token can %s keys that start with %s.%s", verbs[option], list,
	              option == GRANT_LOCK ? " To support `consul lock`, it can also create and destroy any session, "
	                                     "and read the agents' settings, metrics and logs."
	                                   : "");
	_cleanup_free_ struct acl_right *rights = NULL;
	size_t count = 0;

	for (size_t i = 0; option == GRANT_LOCK && i < LOCK_RIGHTS; i++)
		*ARRAY_PUSH(rights, count) = locks[i];
	ARRAY_FOR_EACH (prefix, prefixes->items, prefixes->count) {
		const char *part = option == GRANT_READ ? NULL : grants_read_only_part(&session->grants, *prefix);

		*ARRAY_PUSH(rights, count) =
		    (struct acl_right){ "key", *prefix, option == GRANT_READ ? "read" : "write", false };
		if (part)
			progress_notify(
			    &session->progress,
			    "Warning: keys that start with %s are read-only, because Consul applies the longest "
			    "prefix.",
			    part);
	}
	return client_check_rights(session, sentence, rights, count, err);
}

/* A recursive read without permission returns no keys and no error, so users do not notice the missing option. */
static void tell_of_no_keys(const struct client_session *session)
{
	const char *name = session->secret.grant.service, *namespace_name = session->secret.namespace_name;
	const bool is_elsewhere = !str_equal(namespace_name, session->state.namespace_name);
	_cleanup_free_ char *command =
	    printed_text(cluster_target(session->cluster), "kubectl consul client app %s --read-prefix %s/%s%s%s {set}",
	                 name, name, session->grants.is_read_only ? " --read-only" : "",
	                 is_elsewhere ? " --to-namespace " : "", is_elsewhere ? namespace_name : "");

	progress_notify(&session->progress, "The token %s. To let it read the keys under a prefix, such as %s/, run:",
	                session->self->acls_allow == 1 ? "will read no keys when the policy is \"deny\""
	                                               : "cannot read any keys",
	                name);
	progress_notify(&session->progress, "  %s", command);
}

static bool has_prefix(const struct grants *grants)
{
	return grants->of[GRANT_READ].count + grants->of[GRANT_WRITE].count + grants->of[GRANT_LOCK].count > 0;
}

/* Policies and roles are named, because they can contain rules that the permission checks do not detect. */
int client_tell_grants(const struct client_session *session, struct err *err)
{
	_cleanup_json_secret_ cJSON *token = NULL;
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *list = NULL, *end = NULL;

	for (enum grant_option option = 0; option < GRANT_POLICY; option++)
		if (session->grants.of[option].count > 0 && check_key_rights(session, option, err) < 0)
			return -1;
	if (session->token && acl_token_read(&session->caller, session->token, &token, err) < 0)
		return -1;
	ARRAY_FOR_EACH (name, session->grants.of[GRANT_POLICY].items, session->grants.of[GRANT_POLICY].count)
		strv_addf(&names, "policy %s", *name);
	JSON_FOR_EACH (link, json_get(token, "Roles"))
		if (json_string_at(link, "Name"))
			strv_addf(&names, "role %s", json_string_at(link, "Name"));
	list = list_names(&names);
	if (names.count > 0)
		progress_notify(&session->progress, "The token has %s, which may grant or deny other permissions.",
		                list);
	else if (str_equal(session->secret.kind, "app") && !has_prefix(&session->grants))
		tell_of_no_keys(session);
	end = clock_format_rfc3339(json_time_at(token, "ExpirationTime"));
	if (json_time_at(token, "ExpirationTime") > 0)
		progress_notify(&session->progress, "The token expires at %s.", end);
	return 0;
}
