/* Checks the options that `client app` and `client token` share, and prints the permissions that they gave. */
#include "run.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/json.h"

enum { CLIENT_NAME_MAX = 63, LOCK_RIGHTS = 2 };

int client_check_options(const struct client_options *options, const char *noun, const char *name, struct err *err)
{
	_cleanup_free_ char *shown = str_visible(name, CLIENT_NAME_MAX);

	if (!grants_is_name(name)) {
		err_set(err, ERR_USAGE, "invalid %s name \"%s\"", noun, shown);
		return err_hint(err, "use " GRANTS_NAME_RULE);
	}
	if (options->remove && (grants_count(&options->grants) > 0 || options->expires ||
	                        options->through != THROUGH_AUTO || options->address_format))
		return err_set(
		    err, ERR_USAGE,
		    "--remove revokes the whole token, and cannot be combined with options that set up the client");
	if (options->grants.is_read_only && grants_may_write(&options->grants))
		return err_set(
		    err, ERR_USAGE,
		    "--read-only cannot be combined with --write-prefix, --key-prefix or --policy, because they "
		    "can grant write access");
	return grants_check(&options->grants, err);
}

int client_check_read_only(const struct client_run *run, struct err *err)
{
	struct acl_right rights[] = { { "service", "", "read", false },
		                      { "node", "", "read", false },
		                      { "key", "", "read", false } };

	if (run->grants.reads_all_keys)
		return client_check_rights(run, "The token can read all keys, services and nodes.", rights,
		                           ARRAY_SIZE(rights), err);
	return client_check_rights(run, "The token can read all services and nodes.", rights, ARRAY_SIZE(rights) - 1,
	                           err);
}

static int check_key_rights(const struct client_run *run, enum grant_option option, struct err *err)
{
	static const char *const verbs[] = { "read", "read and write", "read, write and lock" };
	static const struct acl_right locks[LOCK_RIGHTS] = { { "session", "", "write", false },
		                                             { "agent", "", "read", false } };
	const struct strv *prefixes = &run->grants.of[option];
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
		const char *part = option == GRANT_READ ? NULL : grants_read_only_part(&run->grants, *prefix);

		*ARRAY_PUSH(rights, count) =
		    (struct acl_right){ "key", *prefix, option == GRANT_READ ? "read" : "write", false };
		if (part)
			cmd_notify(run->context,
			           "Warning: keys that start with %s are read-only, because Consul applies the longest "
			           "prefix.",
			           part);
	}
	return client_check_rights(run, sentence, rights, count, err);
}

/* A recursive read without permission returns no keys and no error, so users do not notice the missing option. */
static void tell_of_no_keys(const struct client_run *run)
{
	const char *name = run->secret.grant.service, *namespace_name = run->secret.namespace_name;
	const bool is_elsewhere = !str_equal(namespace_name, run->state.namespace_name);
	_cleanup_free_ char *command =
	    printed_text(cluster_target(run->cluster), "kubectl consul client app %s --read-prefix %s/%s%s%s {set}",
	                 name, name, run->grants.is_read_only ? " --read-only" : "",
	                 is_elsewhere ? " --to-namespace " : "", is_elsewhere ? namespace_name : "");

	cmd_notify(run->context, "The token %s. To let it read the keys under a prefix, such as %s/, run:",
	           run->self->acls_allow == 1 ? "will read no keys when the policy is \"deny\""
	                                      : "cannot read any keys",
	           name);
	cmd_notify(run->context, "  %s", command);
}

static bool has_prefix(const struct grants *grants)
{
	return grants->of[GRANT_READ].count + grants->of[GRANT_WRITE].count + grants->of[GRANT_LOCK].count > 0;
}

/* Policies and roles are named, because they can contain rules that the permission checks do not detect. */
int client_tell_grants(const struct client_run *run, struct err *err)
{
	_cleanup_json_secret_ cJSON *token = NULL;
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *list = NULL, *end = NULL;

	for (enum grant_option option = 0; option < GRANT_POLICY; option++)
		if (run->grants.of[option].count > 0 && check_key_rights(run, option, err) < 0)
			return -1;
	if (run->token && acl_token_read(&run->caller, run->token, &token, err) < 0)
		return -1;
	ARRAY_FOR_EACH (name, run->grants.of[GRANT_POLICY].items, run->grants.of[GRANT_POLICY].count)
		strv_addf(&names, "policy %s", *name);
	JSON_FOR_EACH (link, json_get(token, "Roles"))
		if (json_string_at(link, "Name"))
			strv_addf(&names, "role %s", json_string_at(link, "Name"));
	list = list_names(&names);
	if (names.count > 0)
		cmd_notify(run->context, "The token has %s, which may grant or deny other permissions.", list);
	else if (str_equal(run->secret.kind, "app") && !has_prefix(&run->grants))
		tell_of_no_keys(run);
	end = clock_format_rfc3339(json_time_at(token, "ExpirationTime"));
	if (json_time_at(token, "ExpirationTime") > 0)
		cmd_notify(run->context, "The token expires at %s.", end);
	return 0;
}
