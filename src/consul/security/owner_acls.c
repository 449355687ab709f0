#include "consul/security/owner_acls.h"

#include "acl_setup.h"
#include "consul/agent/http.h"
#include "consul/run/poller.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/json.h"

/* The ACL job of HashiCorp's chart gives each server's token a description with this prefix. */
#define OF_CHART_SERVER "Server Token for "

#define GO_EPOCH_S ((uint64_t)62135596800) /* From the year 1 to 1970. */

enum { MANAGEMENT_TOKENS_MAX = 5, GO_TIME_BYTES = 15 };

/* ---------------------------------------------------------------------------------------- the snapshot */

static bool is_management(struct msgpack token)
{
	const struct msgpack links = msgpack_member(token, "Policies");

	for (size_t i = 0; msgpack_is_set(msgpack_item(links, i)); i++)
		if (msgpack_is_text(msgpack_member(msgpack_item(links, i), "ID"), ACL_MANAGEMENT_POLICY))
			return !msgpack_is_set(msgpack_member(token, "ExpirationTime"));
	return false;
}

/*
 * Returns a time that Go's Time.MarshalBinary has encoded: a version byte, and then the seconds since the year 1 in
 * eight bytes. Returns NULL for any other value.
 */
static cJSON *decode_time(struct msgpack value)
{
	const struct msgpack bytes = msgpack_bytes(value);
	_cleanup_free_ char *text = NULL;
	uint64_t seconds = 0;

	if (bytes.length < GO_TIME_BYTES)
		return NULL;
	for (size_t i = 1; i <= sizeof(seconds); i++)
		seconds = seconds << 8 | bytes.data[i];
	if (seconds <= GO_EPOCH_S || seconds > 2 * GO_EPOCH_S)
		return NULL;
	text = clock_format_rfc3339((int64_t)(seconds - GO_EPOCH_S));
	return json_string(text);
}

static void collect_client(struct saved_tokens *saved, struct msgpack record, const char *secret)
{
	_cleanup_free_ char *accessor = msgpack_text(msgpack_member(record, "AccessorID"));
	_cleanup_free_ char *description = msgpack_text(msgpack_member(record, "Description"));
	_cleanup_free_ char *client = client_key_described(description);
	const struct msgpack links = msgpack_member(record, "Policies");
	cJSON *token, *policies;

	if (!client && !client_accessor_is_marked(accessor))
		return;
	token = json_object("AccessorID", json_string(accessor), "SecretID", json_string(secret), "Description",
	                    json_string(description), "ModifyIndex",
	                    json_int((int64_t)msgpack_unsigned(msgpack_member(record, "ModifyIndex"))),
	                    "ExpirationTime", decode_time(msgpack_member(record, "ExpirationTime")), NULL);
	policies = cJSON_AddArrayToObject(token, "Policies");
	for (size_t i = 0; msgpack_is_set(msgpack_item(links, i)); i++) {
		_cleanup_free_ char *name = msgpack_text(msgpack_member(msgpack_item(links, i), "Name"));

		cJSON_AddItemToArray(policies, json_object("Name", json_string(name), NULL));
	}
	if (!saved->clients)
		saved->clients = cJSON_CreateArray();
	cJSON_AddItemToArray(saved->clients, token);
}

int saved_tokens_collect(void *context, struct msgpack record, struct err *err)
{
	struct saved_tokens *saved = context;
	_cleanup_secret_ char *secret = msgpack_text(msgpack_member(record, "SecretID"));
	_cleanup_err_ struct err unusable = ERR_INIT;

	(void)err;
	strv_take(&saved->accessors, msgpack_text(msgpack_member(record, "AccessorID")));
	if (saved->management.count < MANAGEMENT_TOKENS_MAX && is_management(record) &&
	    access_check_token(secret, &unusable) == 0)
		strv_add(&saved->management, secret);
	collect_client(saved, record, secret);
	strv_take(&saved->secrets, TAKE(secret));
	return 0;
}

void saved_tokens_release(struct saved_tokens *saved)
{
	strv_release(&saved->accessors);
	json_free_secret(TAKE(saved->clients));
	strv_release_secret(&saved->secrets);
	strv_release_secret(&saved->management);
}

int saved_tokens_find_working(const struct acl_caller *caller, const struct saved_tokens *saved,
                              const char **ret_secret, struct err *err)
{
	*ret_secret = NULL;
	for (size_t i = 0; i < saved->management.count && !*ret_secret; i++) {
		_cleanup_free_ char *accessor = NULL;

		if (acl_token_find(caller, saved->management.items[i], &accessor, err) < 0)
			return -1;
		if (accessor)
			*ret_secret = saved->management.items[i];
	}
	return 0;
}

/*
 * Bootstraps ACLs, and returns the new management token and its API path. Fails with ERR_UNAVAILABLE if Consul refuses.
 * If the reason is that ACLs are already bootstrapped, *ret_reset_index is set to a value above 0.
 */
static int try_bootstrap(const struct acl_caller *caller, char **ret_secret, char **ret_path, int64_t *ret_reset_index,
                         struct err *err)
{
	_cleanup_agent_call_ struct agent_call call =
	    AGENT_CALL(.method = KUBE_PUT, .path = "/v1/acl/bootstrap", .token = "");

	if (agent_call(caller->client, caller->server, caller->access, &call, caller->deadline_ms, err) < 0)
		return -1;
	if (call.http_status == 200)
		return acl_decode_bootstrap(buf_text(&call.answer), call.answer.len, ret_secret, ret_path, err);
	if (acl_read(call.http_status, buf_text(&call.answer), ret_reset_index) != ACL_RESPONSE_BOOTSTRAPPED)
		*ret_reset_index = 0;
	agent_refused(&call, caller->server, "bootstrap ACLs", "acl:write", err);
	err->kind = ERR_UNAVAILABLE;
	return -1;
}

int saved_tokens_revive(const struct acl_caller *caller, const struct saved_tokens *saved, struct err *err)
{
	_cleanup_secret_ char *body = acl_management_body(access_token(caller->access)), *temporary = NULL;
	_cleanup_free_ char *path = NULL;
	struct access access = { .via = VIA_TUNNEL };
	struct acl_caller manager = *caller;
	int64_t reset_index = 0;

	manager.access = &access;
	if (saved_tokens_find_working(caller, saved, &access.given, err) < 0)
		return -1;
	if (!access.given && try_bootstrap(caller, &temporary, &path, &reset_index, err) < 0) {
		if (reset_index > 0)
			replace_string(&err->hint, xstrdup("pass a current management token with --token-file; if all "
			                                   "are lost, see: kubectl consul explain acl-denied"));
		return -1;
	}
	if (temporary)
		access.given = temporary;
	if (acl_put(&manager, "/v1/acl/token", cJSON_Parse(body), "create the management token", err) < 0)
		return -1;
	return path ? acl_token_delete(caller, strrchr(path, '/') + 1, err) : 0;
}

/* ---------------------------------------------------------------------------------- before the restore */

/*
 * Before Consul 1.10, the token list contains no secrets, so each token is read separately. A token might have been
 * deleted since it was listed.
 */
static int read_token(const struct acl_caller *caller, const cJSON *listed, struct owner_acls *acls, struct err *err)
{
	cJSON *token = json_string_at(listed, "SecretID") ? cJSON_Duplicate(listed, true) : NULL;

	if (!token && acl_object_read(caller, "token", json_string_at(listed, "AccessorID"), &token, err) < 0)
		return -1;
	if (token)
		cJSON_AddItemToArray(acls->kept.tokens, token);
	return acl_objects_add_policies(caller, token, &acls->kept, err);
}

static bool is_linked(const cJSON *tokens, const char *role)
{
	JSON_FOR_EACH (token, tokens)
		JSON_FOR_EACH (link, json_get(token, "Roles"))
			if (str_equal(json_string_at(link, "Name"), role))
				return true;
	return false;
}

/*
 * Saves the roles to write back after the restore, with their policies. Normally, these are only the roles of the
 * preserved tokens. If the Helm release was reinstalled after the snapshot was taken, all roles are saved, because a
 * binding rule of a preserved auth method can refer to any role.
 */
static int read_roles(const struct acl_caller *caller, struct owner_acls *acls, struct err *err)
{
	_cleanup_json_ cJSON *roles = NULL;

	if (acl_get(caller, "/v1/acl/roles", NULL, &roles, err) < 0)
		return -1;
	JSON_FOR_EACH (role, roles) {
		const char *name = json_string_at(role, "Name");

		if (!name || (!acls->is_reinstalled && !is_linked(acls->kept.tokens, name)))
			continue;
		json_set(acls->kept.roles, name, cJSON_Duplicate(role, true));
		if (acl_objects_add_policies(caller, role, &acls->kept, err) < 0)
			return -1;
	}
	return 0;
}

static int read_methods(const struct acl_caller *caller, struct owner_acls *acls, struct err *err)
{
	_cleanup_json_ cJSON *listed = NULL;

	if (acl_get(caller, "/v1/acl/auth-methods", NULL, &listed, err) < 0)
		return -1;
	JSON_FOR_EACH (item, listed) {
		cJSON *method = NULL;

		if (acl_object_read(caller, "auth-method", json_string_at(item, "Name"), &method, err) < 0)
			return -1;
		cJSON_AddItemToArray(acls->kept.methods, method);
	}
	cJSON_Delete(TAKE(acls->kept.rules));
	return acl_get(caller, "/v1/acl/binding-rules", NULL, &acls->kept.rules, err);
}

static bool is_saved(const struct saved_tokens *saved, const cJSON *token)
{
	return strv_search(&saved->accessors, json_string_at(token, "AccessorID"));
}

/*
 * Returns true if the snapshot comes from another installation of Consul. `own` is the token that the plugin is using.
 *
 * A token from a Helm release's Secret is as old as the installation, so the function returns true if the snapshot
 * lacks that token. A token that the user passed (`is_given`) might simply be newer than the snapshot. In that case,
 * the snapshot must also lack all other current tokens (`listed`), except the anonymous token.
 */
static bool is_reinstalled(const struct saved_tokens *saved, const cJSON *own, const cJSON *listed, bool is_given)
{
	JSON_FOR_EACH (token, is_given ? listed : NULL)
		if (is_saved(saved, token) && !str_equal(json_string_at(token, "AccessorID"), ACL_ANONYMOUS_TOKEN))
			return false;
	return !is_saved(saved, own);
}

int owner_acls_read(const struct acl_caller *caller, struct saved_tokens *saved, struct owner_acls *ret,
                    struct err *err)
{
	_cleanup_json_secret_ cJSON *own = NULL, *listed = NULL;

	acl_objects_init(&ret->kept);
	strv_sort(&saved->accessors);
	if (acl_token_read(caller, access_token(caller->access), &own, err) < 0 ||
	    acl_get(caller, "/v1/acl/tokens", NULL, &listed, err) < 0 ||
	    (!is_saved(saved, own) && read_token(caller, own, ret, err) < 0))
		return -1;
	ret->is_reinstalled = is_reinstalled(saved, own, listed, caller->access->given);
	JSON_FOR_EACH (token, listed) {
		const char *description = json_string_at(token, "Description");
		const bool is_kept =
		    ret->is_reinstalled || (description && str_starts_with(description, OF_CHART_SERVER));

		if (is_kept && !is_saved(saved, token) &&
		    !str_equal(json_string_at(token, "AccessorID"), json_string_at(own, "AccessorID")) &&
		    read_token(caller, token, ret, err) < 0)
			return -1;
	}
	if (json_first(ret->kept.tokens) && read_roles(caller, ret, err) < 0)
		return -1;
	return ret->is_reinstalled ? read_methods(caller, ret, err) : 0;
}

void owner_acls_describe(const struct owner_acls *acls, const struct saved_tokens *saved, struct strv *notes)
{
	const int tokens = cJSON_GetArraySize(acls->kept.tokens), methods = cJSON_GetArraySize(acls->kept.methods);
	int logins = 0;

	if (tokens == 0)
		return;
	JSON_FOR_EACH (token, acls->kept.tokens)
		logins += !str_is_empty(json_string_at(token, "AuthMethod"));
	if (acls->is_reinstalled)
		strv_addf(notes,
		          "The snapshot does not contain your ACL token, which is typical after a new installation. "
		          "After the restore, the plugin recreates the current tokens that are not in the snapshot (%d "
		          "in total), with their policies and roles. This preserves access for you and the agents. The "
		          "tokens in the snapshot also become valid, even those that were revoked after it was saved, "
		          "unless the plugin has recorded the revocation.",
		          tokens);
	else
		strv_addf(notes,
		          "You keep your own ACL token, and servers installed by a Helm chart keep their tokens. Any "
		          "of these tokens that are missing from the snapshot (%d) are recreated after the restore.",
		          tokens);
	if (methods > 0)
		strv_addf(notes,
		          "The current auth methods (%d) keep their settings and binding rules after the restore.",
		          methods);
	if (logins > 0)
		strv_addf(notes,
		          "Recreated tokens that came from an auth method login (%d) become ordinary tokens, so a "
		          "logout no longer deletes them.",
		          logins);
	if (saved->management.count == 0)
		strv_add(notes,
		         "Warning: the snapshot contains no management token, so ACLs will be bootstrapped again to "
		         "recreate the tokens. This may require the pods/exec permission for the leader's pod.");
}

/* ----------------------------------------------------------------------------------- after the restore */

/*
 * Works like try_bootstrap. If ACLs are already bootstrapped, also writes the file acl-bootstrap-reset, which makes
 * Consul accept the caller's next attempt.
 */
static int bootstrap(const struct acl_caller *caller, char **ret_secret, char **ret_path, struct err *err)
{
	_cleanup_err_ struct err refusal = ERR_INIT;
	int64_t index = 0;

	if (try_bootstrap(caller, ret_secret, ret_path, &index, &refusal) == 0)
		return 0;
	if (index > 0 && acl_write_reset_file(caller, index, err) < 0)
		return err_wrap(err, "cannot reset the ACL bootstrap in pod %s", caller->server->name);
	return err_move(err, &refusal);
}

/* This struct holds the state that is kept between attempts. */
struct writing {
	char *bootstrapped, *path; /* a temporary management token and its API path */
	struct strv failures;
};

static int try_to_write(const struct acl_caller *caller, const struct owner_acls *acls,
                        const struct saved_tokens *saved, struct writing *writing, struct err *err)
{
	const char *own = access_token(caller->access);
	_cleanup_free_ char *known_before = NULL, *known = NULL;
	struct access access = { .via = VIA_TUNNEL };
	struct acl_caller manager = *caller;

	manager.access = &access;
	strv_release(&writing->failures);
	if (saved_tokens_find_working(caller, saved, &access.given, err) < 0 ||
	    acl_token_find(caller, own, &known_before, err) < 0)
		return -1;
	if (!access.given && !known_before && !writing->bootstrapped &&
	    bootstrap(caller, &writing->bootstrapped, &writing->path, err) < 0)
		return -1;
	if (!access.given)
		access.given = writing->bootstrapped ? writing->bootstrapped : own;
	if (acl_objects_write(&manager, &acls->kept, &writing->failures, err) < 0 ||
	    acl_token_find(caller, own, &known, err) < 0)
		return -1;
	if (!known)
		return err_set(err, ERR_UNAVAILABLE, "Consul does not know your ACL token");
	return writing->path ? acl_token_delete(caller, strrchr(writing->path, '/') + 1, err) : 0;
}

int owner_acls_write(const struct acl_caller *caller, const struct owner_acls *acls, const struct saved_tokens *saved,
                     const struct progress *progress, struct err *err)
{
	struct poller poller = acl_poller(caller, progress, ACL_ELECTION_MS);
	const int tokens = cJSON_GetArraySize(acls->kept.tokens);
	struct writing writing = { 0 };
	int status = -1;

	if (tokens == 0)
		return 0;
	while (poller_next(&poller, err)) {
		status = try_to_write(caller, acls, saved, &writing, err);
		if (status == 0 || !poller_retries(&poller, err))
			break;
	}
	for (size_t i = 0; i < writing.failures.count; i++)
		progress_notify(progress, "Warning: %s", writing.failures.items[i]);
	if (status == 0 && writing.failures.count == 0)
		progress_notify(progress, "%d ACL token%s restored", tokens, PLURAL(tokens));
	free_secret(writing.bootstrapped);
	free(writing.path);
	strv_release(&writing.failures);
	return status;
}

void owner_acls_release(struct owner_acls *acls)
{
	acl_objects_release(&acls->kept);
	*acls = (struct owner_acls){ 0 };
}
