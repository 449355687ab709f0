#include "consul/security/auth_methods.h"

#include "acl_setup.h"
#include "consul/agent/http.h"
#include "consul/model/logs/log_patterns.h"
#include "consul/run/poller.h"
#include "util/format.h"
#include "util/json.h"

/* Consul can parse this JWT. It has the header {"alg":"RS256"}, no claims, and no valid signature. */
#define INVALID_JWT "eyJhbGciOiJSUzI1NiJ9.e30.AAAA"

void auth_methods_release(struct auth_methods *methods)
{
	strv_release(&methods->names);
	json_free_secret(methods->configs);
	acl_objects_release(&methods->missing);
	strv_release(&methods->failures);
	strv_release(&methods->unchecked);
	*methods = (struct auth_methods){ 0 };
}

/* ---------------------------------------------------------------------------------- before the restore */

/*
 * Returns true if a login token or a workload uses the auth method with this name. For a workload of a Helm release,
 * any mention of the name in the pod template counts as a use. This rule is needed to find the auth method of the mesh
 * pods. The sidecar injector's arguments name that method, but the injector itself logs in with a different one.
 */
static bool is_in_use(const struct auth_methods_request *request, const char *name)
{
	if (strv_contains(&request->logins->methods, name))
		return true;
	ARRAY_FOR_EACH (workload, request->inventory->workloads, request->inventory->count) {
		_cleanup_free_ char *template =
		    workload->release && workload->template ? json_text(workload->template) : NULL;

		if (str_equal(workload->credentials.token.auth_method, name) || (template && strstr(template, name)))
			return true;
	}
	return false;
}

static bool has_same_settings(const cJSON *saved, const cJSON *config)
{
	JSON_FOR_EACH (setting, saved)
		if (!cJSON_Compare(setting, json_get(config, setting->string), true))
			return false;
	return true;
}

static int read_method(const struct acl_caller *caller, const struct auth_methods_request *request, const char *name,
                       struct auth_methods *methods, struct err *err)
{
	const cJSON *saved = json_get(request->saved_methods, name);
	_cleanup_json_secret_ cJSON *method = NULL;

	if (!saved && !is_in_use(request, name))
		return 0;
	if (acl_object_read(caller, "auth-method", name, &method, err) < 0)
		return -1;
	if (!method)
		return 0;
	strv_add(&methods->names, name);
	if (!saved)
		cJSON_AddItemToArray(methods->missing.methods, TAKE(method));
	else if (!has_same_settings(saved, json_get(method, "Config")))
		json_set(methods->configs, name, json_copy_at(method, "Config"));
	return 0;
}

static bool is_needed_rule(const struct auth_methods_request *request, const struct auth_methods *methods,
                           const cJSON *rule)
{
	const char *method = json_string_at(rule, "AuthMethod"), *role = json_string_at(rule, "BindName");

	if (!method || !role || !strv_contains(&methods->names, method))
		return false;
	if (!json_get(request->saved_methods, method))
		return true;
	return str_equal(json_string_at(rule, "BindType"), "role") && strv_contains(&request->logins->roles, role) &&
	       !strv_contains(request->saved_roles, role);
}

/*
 * Returns true if logins need the role and the snapshot does not contain it. A role is needed if a preserved binding
 * rule names it, or if a current login token has it. Checking the rules alone is not enough, because a binding rule can
 * build a role's name from variables.
 */
static bool is_needed_role(const struct auth_methods_request *request, const struct auth_methods *methods,
                           const char *name)
{
	if (!name || strv_contains(request->saved_roles, name))
		return false;
	JSON_FOR_EACH (rule, methods->missing.rules)
		if (str_equal(json_string_at(rule, "BindType"), "role") &&
		    str_equal(json_string_at(rule, "BindName"), name))
			return true;
	return strv_contains(&request->logins->roles, name);
}

static int read_rules_and_roles(const struct acl_caller *caller, const struct auth_methods_request *request,
                                struct auth_methods *methods, struct err *err)
{
	_cleanup_json_ cJSON *rules = NULL, *roles = NULL;

	if (acl_get(caller, "/v1/acl/binding-rules", NULL, &rules, err) < 0 ||
	    acl_get(caller, "/v1/acl/roles", NULL, &roles, err) < 0)
		return -1;
	JSON_FOR_EACH (rule, rules)
		if (is_needed_rule(request, methods, rule))
			cJSON_AddItemToArray(methods->missing.rules, cJSON_Duplicate(rule, true));
	JSON_FOR_EACH (role, roles) {
		if (!is_needed_role(request, methods, json_string_at(role, "Name")))
			continue;
		json_set(methods->missing.roles, json_string_at(role, "Name"), cJSON_Duplicate(role, true));
		if (acl_objects_add_policies(caller, role, &methods->missing, err) < 0)
			return -1;
	}
	return 0;
}

int auth_methods_read(const struct acl_caller *caller, const struct auth_methods_request *request,
                      struct auth_methods *ret_methods, struct err *err)
{
	_cleanup_json_ cJSON *listed = NULL;

	*ret_methods = (struct auth_methods){ .configs = cJSON_CreateObject() };
	acl_objects_init(&ret_methods->missing);
	if (acl_get(caller, "/v1/acl/auth-methods", NULL, &listed, err) < 0)
		return -1;
	JSON_FOR_EACH (item, listed) {
		const char *name = json_string_at(item, "Name");

		if (name && str_equal(json_string_at(item, "Type"), "kubernetes") &&
		    read_method(caller, request, name, ret_methods, err) < 0)
			return -1;
	}
	return ret_methods->names.count > 0 ? read_rules_and_roles(caller, request, ret_methods, err) : 0;
}

/*
 * Adds a note that lists the objects by name. For an array, the names come from each item's member Name. For an object,
 * they are the keys.
 */
static void add_note(struct strv *notes, const char *text, const cJSON *objects)
{
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	JSON_FOR_EACH (object, objects) {
		const char *name = cJSON_IsArray(objects) ? json_string_at(object, "Name") : object->string;

		strv_take(&names, str_visible(name ? name : "?", 0));
	}
	list = list_names(&names);
	if (names.count > 0)
		strv_addf(notes, "%s: %s.", text, list);
}

void auth_methods_describe(const struct auth_methods *methods, struct strv *notes)
{
	add_note(notes,
	         "These auth methods keep their current Kubernetes address, CA and reviewer JWT (if these settings "
	         "fail a test after the restore, the snapshot's settings are tested, and are used if they work)",
	         methods->configs);
	add_note(notes,
	         "The snapshot does not contain the following auth methods. Because pods use them, the auth methods "
	         "and their binding rules are kept",
	         methods->missing.methods);
	add_note(notes,
	         "These ACL roles are not in the snapshot, but are kept with their policies because auth method logins "
	         "need them",
	         methods->missing.roles);
}

/* ----------------------------------------------------------------------------------- after the restore */

enum test_result { TEST_PASSED, TEST_FAILED, TEST_UNCLEAR };

struct method_test {
	enum test_result result;
	char *answer; /* Consul's response, which is safe to print */
};

static void method_test_release(struct method_test *test)
{
	free(test->answer);
}

/*
 * Classifies Consul's response to a test login with an invalid JWT. "lookup failed" means that the auth method works,
 * because Consul says this only after the API server has accepted the reviewer JWT and examined the invalid one.
 * The test creates no token, but the leader logs one error for each test.
 */
static enum test_result judge_answer(const char *answer)
{
	static const char *const failures[] = {
		"Unauthorized", "is forbidden", "x509: ", "dial tcp", "not found", NULL
	};

	if (strstr(answer, "lookup failed"))
		return TEST_PASSED;
	return str_has_any(answer, failures) ? TEST_FAILED : TEST_UNCLEAR;
}

static int test_method(const struct acl_caller *caller, const char *name, struct method_test *test, struct err *err)
{
	_cleanup_free_ char *body =
	    json_text_take(json_object("AuthMethod", json_string(name), "BearerToken", json_string(INVALID_JWT), NULL));
	_cleanup_agent_call_ struct agent_call call =
	    AGENT_CALL(.method = KUBE_POST, .path = LOG_TEST_LOGIN_PATH, .body = body, .token = "");
	_cleanup_err_ struct err failure = ERR_INIT;

	test->result = TEST_UNCLEAR;
	if (agent_call(caller->client, caller->server, caller->access, &call,
	               kube_deadline(caller->client, REQUEST_VERDICT, caller->deadline_ms), &failure) < 0) {
		replace_string(&test->answer, xstrdup(failure.message));
		return failure.kind == ERR_INTERRUPTED ? err_move(err, &failure) : 0;
	}
	/* Do not quote the response to a successful login, because it contains a token. */
	replace_string(&test->answer, call.http_status == 200 ? xstrdup("the login succeeded") : agent_message(&call));
	test->result = judge_answer(test->answer);
	return 0;
}

static int write_and_test(const struct acl_caller *caller, const cJSON *method, const char *name,
                          struct method_test *test, struct err *err)
{
	return acl_method_write(caller, method, err) < 0 ? -1 : test_method(caller, name, test, err);
}

/*
 * Writes the settings that the auth method had before the restore, and tests them. If the test fails, tries the
 * snapshot's settings, and keeps them if they pass. If neither version passes, the API server might be the cause, so
 * the settings from before the restore are written again.
 */
static int keep_settings(const struct acl_caller *caller, const char *name, const cJSON *config,
                         const struct progress *progress, struct method_test *test, struct err *err)
{
	_cleanup_json_secret_ cJSON *restored = NULL, *kept = NULL;

	if (acl_object_read(caller, "auth-method", name, &restored, err) < 0)
		return -1;
	if (!cJSON_IsObject(restored))
		return err_set(err, ERR_FAILED, "the auth method does not exist in Consul");
	kept = cJSON_Duplicate(restored, true);
	json_free_secret(cJSON_DetachItemFromObjectCaseSensitive(kept, "Config"));
	json_set(kept, "Config", cJSON_Duplicate(config, true));
	if (write_and_test(caller, kept, name, test, err) < 0)
		return -1;
	if (test->result == TEST_FAILED) {
		_cleanup_(method_test_release) struct method_test second = { 0 };

		if (write_and_test(caller, restored, name, &second, err) < 0)
			return -1;
		if (second.result != TEST_PASSED)
			return acl_method_write(caller, kept, err);
		test->result = TEST_PASSED;
		progress_notify(progress,
		                "auth method %s now uses the settings from the snapshot, because its settings from "
		                "before the restore failed the login test",
		                name);
		return 0;
	}
	progress_notify(progress, "auth method %s keeps its current reviewer JWT", name);
	return 0;
}

static int repair_method(const struct acl_caller *caller, struct auth_methods *methods, const char *name,
                         const struct progress *progress, struct err *err)
{
	_cleanup_(method_test_release) struct method_test test = { 0 };
	const cJSON *config = json_get(methods->configs, name);

	if (config ? keep_settings(caller, name, config, progress, &test, err) < 0
	           : test_method(caller, name, &test, err) < 0)
		return -1;
	if (test.result == TEST_PASSED)
		progress_notify(progress, "auth method %s checked: Kubernetes accepts its reviewer JWT", name);
	else if (test.result == TEST_FAILED)
		strv_addf(&methods->failures, "Pods cannot log in through auth method %s. Consul responds: %s", name,
		          test.answer);
	else
		strv_addf(&methods->unchecked, "whether pods can log in through auth method %s (%s)", name,
		          test.answer);
	return 0;
}

/*
 * Performs one step of the repair. Step 0 writes back the objects that the snapshot lacks. Step N repairs the auth
 * method methods->names.items[N - 1].
 */
static int take_step(const struct acl_caller *caller, struct auth_methods *methods, size_t step,
                     const struct progress *progress, struct err *err)
{
	const char *name = step > 0 ? methods->names.items[step - 1] : NULL;

	if (!name) {
		strv_release(&methods->failures);
		if (acl_objects_write(caller, &methods->missing, &methods->failures, err) < 0)
			return err_wrap(
			    err, "Could not recreate the auth methods or roles that are missing from the snapshot");
	} else if (repair_method(caller, methods, name, progress, err) < 0) {
		return err_wrap(err, "Auth method %s may not have a working reviewer JWT after the restore", name);
	}
	return 0;
}

int auth_methods_repair(const struct acl_caller *caller, struct auth_methods *methods, const struct progress *progress,
                        struct err *err)
{
	struct poller poller = acl_poller(caller, progress, ACL_ELECTION_MS);

	if (methods->names.count == 0)
		return 0;
	for (size_t step = 0; step <= methods->names.count;) {
		_cleanup_err_ struct err failure = ERR_INIT;

		if (!poller_next(&poller, err))
			return -1;
		if (take_step(caller, methods, step, progress, &failure) < 0) {
			if (failure.kind == ERR_INTERRUPTED)
				return err_move(err, &failure);
			if (poller_retries(&poller, &failure))
				continue;
			strv_add(&methods->failures, failure.message);
		}
		poller.at_once = true;
		step++;
	}
	return 0;
}
