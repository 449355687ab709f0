#include "consul/security/owner_acls.h"

#include "acl_setup.h"
#include "consul/agent/http.h"
#include "consul/run/poller.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/json.h"

#define MANAGEMENT_POLICY "00000000-0000-0000-0000-000000000001"
#define ANONYMOUS         "00000000-0000-0000-0000-000000000002"
/* How the description begins that the job of HashiCorp's chart gives the token of a server. */
#define OF_CHART_SERVER "Server Token for "

#define AGAIN_MS ((int64_t)1000)
/* After a restore the leader sets up its ACLs again, and an election may follow. */
#define ELECTION_MS ((int64_t)60 * 1000)

enum { MANAGEMENT_TOKENS_MAX = 5 };

/* -------------------------------------------------------------------------------------------- the file */

static bool is_management(struct msgpack token)
{
	const struct msgpack links = msgpack_member(token, "Policies");

	for (size_t i = 0; msgpack_is_set(msgpack_item(links, i)); i++)
		if (msgpack_is_text(msgpack_member(msgpack_item(links, i), "ID"), MANAGEMENT_POLICY))
			return !msgpack_is_set(msgpack_member(token, "ExpirationTime"));
	return false;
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
		strv_take(&saved->management, TAKE(secret));
	return 0;
}

void saved_tokens_release(struct saved_tokens *saved)
{
	strv_release(&saved->accessors);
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

int saved_tokens_revive(const struct acl_caller *caller, const struct saved_tokens *saved, struct err *err)
{
	_cleanup_secret_ char *body = acl_management_body(access_token(caller->access));
	struct access access = { .via = VIA_TUNNEL };
	struct acl_caller manager = *caller;

	manager.access = &access;
	if (saved_tokens_find_working(caller, saved, &access.given, err) < 0)
		return -1;
	return acl_put(&manager, "/v1/acl/token", cJSON_Parse(body), "create the management token", err);
}

/* ---------------------------------------------------------------------------------------------- before */

static char *path_of(const char *kind, const char *name)
{
	struct buf path = BUF_TEXT;

	buf_addf(&path, "/v1/acl/%s/", kind);
	buf_add_url(&path, name ? name : "");
	return buf_detach(&path);
}

/* Of a token or a role. */
static int read_policies(const struct acl_caller *caller, const cJSON *holder, struct owner_acls *acls, struct err *err)
{
	JSON_FOR_EACH (link, json_get(holder, "Policies")) {
		const char *name = json_string_at(link, "Name");
		cJSON *policy = NULL;

		if (!name || json_get(acls->policies, name) || str_equal(json_string_at(link, "ID"), MANAGEMENT_POLICY))
			continue;
		if (acl_policy_read(caller, name, &policy, err) < 0)
			return -1;
		json_set(acls->policies, name, policy);
	}
	return 0;
}

/* Before Consul 1.10 the list has no secrets. A token may have gone since it was listed. */
static int read_token(const struct acl_caller *caller, const cJSON *listed, struct owner_acls *acls, struct err *err)
{
	_cleanup_free_ char *path = path_of("token", json_string_at(listed, "AccessorID"));
	cJSON *token = json_string_at(listed, "SecretID") ? cJSON_Duplicate(listed, true) : NULL;

	if (!token && acl_get(caller, path, access_token(caller->access), &token, err) < 0)
		return -1;
	if (token)
		cJSON_AddItemToArray(acls->tokens, token);
	return read_policies(caller, token, acls, err);
}

static bool is_linked(const cJSON *tokens, const char *role)
{
	JSON_FOR_EACH (token, tokens)
		JSON_FOR_EACH (link, json_get(token, "Roles"))
			if (str_equal(json_string_at(link, "Name"), role))
				return true;
	return false;
}

/* A binding rule may name any role. */
static int read_roles(const struct acl_caller *caller, struct owner_acls *acls, struct err *err)
{
	_cleanup_json_ cJSON *roles = NULL;

	if (acl_get(caller, "/v1/acl/roles", NULL, &roles, err) < 0)
		return -1;
	JSON_FOR_EACH (role, roles) {
		const char *name = json_string_at(role, "Name");

		if (!name || (!acls->is_reinstalled && !is_linked(acls->tokens, name)))
			continue;
		json_set(acls->roles, name, cJSON_Duplicate(role, true));
		if (read_policies(caller, role, acls, err) < 0)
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
		_cleanup_free_ char *path = path_of("auth-method", json_string_at(item, "Name"));
		cJSON *method = NULL;

		if (acl_get(caller, path, NULL, &method, err) < 0)
			return -1;
		cJSON_AddItemToArray(acls->methods, method);
	}
	return acl_get(caller, "/v1/acl/binding-rules", NULL, &acls->rules, err);
}

static bool is_saved(const struct saved_tokens *saved, const cJSON *token)
{
	return strv_search(&saved->accessors, json_string_at(token, "AccessorID"));
}

/* The token in a release's Secret is as old as its installation. One that the user gives may only be newer than the
 * file. */
static bool is_reinstalled(const struct saved_tokens *saved, const cJSON *own, const cJSON *listed, bool is_given)
{
	JSON_FOR_EACH (token, is_given ? listed : NULL)
		if (is_saved(saved, token) && !str_equal(json_string_at(token, "AccessorID"), ANONYMOUS))
			return false;
	return !is_saved(saved, own);
}

int owner_acls_read(const struct acl_caller *caller, struct saved_tokens *saved, struct owner_acls *ret,
                    struct err *err)
{
	_cleanup_json_secret_ cJSON *own = NULL, *listed = NULL;

	*ret = (struct owner_acls){ .tokens = cJSON_CreateArray(),
		                    .policies = cJSON_CreateObject(),
		                    .roles = cJSON_CreateObject(),
		                    .methods = cJSON_CreateArray() };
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
	if (json_first(ret->tokens) && read_roles(caller, ret, err) < 0)
		return -1;
	return ret->is_reinstalled ? read_methods(caller, ret, err) : 0;
}

void owner_acls_describe(const struct owner_acls *acls, const struct saved_tokens *saved, struct strv *notes)
{
	const int tokens = cJSON_GetArraySize(acls->tokens), methods = cJSON_GetArraySize(acls->methods);
	int logins = 0;

	if (tokens == 0)
		return;
	JSON_FOR_EACH (token, acls->tokens)
		logins += !str_is_empty(json_string_at(token, "AuthMethod"));
	if (acls->is_reinstalled)
		strv_addf(
		    notes,
		    "The file lacks your ACL token, as after a new installation. So that you and the agents keep "
		    "access, all present tokens that it lacks (%d) are written again after the restore, with their "
		    "policies and roles. All tokens of the file work, too, also if they were revoked since.",
		    tokens);
	else
		strv_addf(notes, "Your own token and those of a chart's servers are kept: the file lacks %d of them.",
		          tokens);
	if (methods > 0)
		strv_addf(notes, "The present auth methods (%d) keep their settings and binding rules.", methods);
	if (logins > 0)
		strv_addf(notes, "Tokens from a login (%d) become ordinary tokens, which no logout deletes.", logins);
	if (saved->management.count == 0)
		strv_add(notes, "Warning: the file has no management token, so ACLs are bootstrapped again for that. "
		                "This may need pods/exec on the leader.");
}

/* ----------------------------------------------------------------------------------------------- after */

/* The new token, and its path in the API. */
static int bootstrap(const struct acl_caller *caller, char **ret_secret, char **ret_path, struct err *err)
{
	_cleanup_agent_call_ struct agent_call call =
	    AGENT_CALL(.method = KUBE_PUT, .path = "/v1/acl/bootstrap", .token = "");
	int64_t index = 0;

	if (agent_call(caller->client, caller->server, caller->access, &call, caller->deadline_ms, err) < 0)
		return -1;
	if (call.http_status == 200)
		return acl_decode_bootstrap(buf_text(&call.answer), call.answer.len, ret_secret, ret_path, err);
	if (acl_read(call.http_status, buf_text(&call.answer), &index) == ACL_RESPONSE_BOOTSTRAPPED &&
	    acl_write_reset_file(caller, index, err) < 0)
		return err_wrap(err, "cannot reset the bootstrapping of ACLs in pod %s", caller->server->name);
	agent_refused(&call, caller->server, "bootstrap ACLs", "acl:write", err);
	err->kind = ERR_UNAVAILABLE;
	return -1;
}

/* A copy for Consul to create. The id of a policy may be another one by now, so links go by name. */
static cJSON *without_ids(const cJSON *object)
{
	cJSON *copy = cJSON_Duplicate(object, true), *link;

	json_set(copy, "ID", NULL);
	json_set(copy, "Hash", NULL);
	cJSON_ArrayForEach (link, json_member(copy, "Policies"))
		json_set(link, "ID", NULL);
	return copy;
}

static int write_role(const struct acl_caller *caller, const cJSON *role, struct err *err)
{
	return acl_put(caller, "/v1/acl/role", without_ids(role), "create an ACL role", err);
}

static int write_token(const struct acl_caller *caller, const cJSON *token, struct err *err)
{
	bool changed;

	return acl_token_extend(caller, token, &changed, err);
}

static int write_method(const struct acl_caller *caller, const cJSON *method, struct err *err)
{
	return acl_put(caller, "/v1/acl/auth-method", without_ids(method), "write an auth method", err);
}

static bool is_same_rule(const cJSON *rule, const cJSON *other)
{
	static const char *const members[] = { "AuthMethod", "BindType", "BindName", "Selector" };

	for (size_t i = 0; i < ARRAY_SIZE(members); i++)
		if (!str_equal(json_string_at(rule, members[i]), json_string_at(other, members[i])))
			return false;
	return true;
}

static int write_rule(const struct acl_caller *caller, const cJSON *rule, struct err *err)
{
	_cleanup_json_ cJSON *present = NULL;

	if (acl_get(caller, "/v1/acl/binding-rules", NULL, &present, err) < 0)
		return -1;
	JSON_FOR_EACH (other, present)
		if (is_same_rule(rule, other))
			return 0;
	return acl_put(caller, "/v1/acl/binding-rule", without_ids(rule), "create a binding rule", err);
}

/* Adds a sentence to failures for each object that Consul refuses. */
static int write_all(const struct acl_caller *caller, const struct owner_acls *acls, struct strv *failures,
                     struct err *err)
{
	const struct {
		const char *kind, *name;
		const cJSON *objects;
		int (*write)(const struct acl_caller *caller, const cJSON *object, struct err *err);
	} steps[] = {
		{ "ACL policy", "Name", acls->policies, acl_policy_copy },
		{ "ACL role", "Name", acls->roles, write_role },
		{ "ACL token", "AccessorID", acls->tokens, write_token },
		{ "auth method", "Name", acls->methods, write_method },
		{ "binding rule", "BindName", acls->rules, write_rule },
	};

	for (size_t i = 0; i < ARRAY_SIZE(steps); i++)
		JSON_FOR_EACH (object, steps[i].objects) {
			const char *name = json_string_at(object, steps[i].name);

			if (steps[i].write(caller, object, err) == 0)
				continue;
			if (err->kind != ERR_FAILED && err->kind != ERR_FORBIDDEN)
				return -1;
			err_wrap(err, "%s %s was not written again", steps[i].kind, name ? name : "?");
			strv_add(failures, err->message);
			err_release(err);
		}
	return 0;
}

/* What one try leaves to the next. */
struct writing {
	char *bootstrapped, *path; /* a token that was created only for this */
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
	if (write_all(&manager, acls, &writing->failures, err) < 0 || acl_token_find(caller, own, &known, err) < 0)
		return -1;
	if (!known)
		return err_set(err, ERR_UNAVAILABLE, "Consul does not know your ACL token");
	return writing->path ? acl_token_delete(caller, strrchr(writing->path, '/') + 1, err) : 0;
}

int owner_acls_write(const struct acl_caller *caller, const struct owner_acls *acls, const struct saved_tokens *saved,
                     const struct progress *progress, struct err *err)
{
	struct poller poller =
	    poller_on_client(caller->client, AGAIN_MS, clock_sooner(caller->deadline_ms, ELECTION_MS));
	const int tokens = cJSON_GetArraySize(acls->tokens);
	struct writing writing = { 0 };
	int status = -1;

	if (tokens == 0)
		return 0;
	poller.lease = progress->lease;
	while (poller_next(&poller, err)) {
		status = try_to_write(caller, acls, saved, &writing, err);
		if (status == 0 || !poller_retries(&poller, err))
			break;
	}
	for (size_t i = 0; i < writing.failures.count; i++)
		progress_notify(progress, "Warning: %s", writing.failures.items[i]);
	if (status == 0 && writing.failures.count == 0)
		progress_notify(progress, "%d ACL token%s written again", tokens, PLURAL(tokens));
	free_secret(writing.bootstrapped);
	free(writing.path);
	strv_release(&writing.failures);
	return status;
}

void owner_acls_release(struct owner_acls *acls)
{
	json_free_secret(acls->tokens);
	json_free_secret(acls->methods);
	cJSON_Delete(acls->policies);
	cJSON_Delete(acls->roles);
	cJSON_Delete(acls->rules);
	*acls = (struct owner_acls){ 0 };
}
