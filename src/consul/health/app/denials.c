/* This part of the "token" step explains a request that Consul denied because the token lacks a permission. */
#include "consul/model/inventory/client_secrets.h"
#include "consul/model/tokens/grants.h"
#include "judge.h"
#include "kube/objects/containers.h"

/* The suggested commands show policies but never the token, because `acl token read` would print its secret. */
static void advise_policy(const struct judge *judge)
{
	const char *policy = json_string_at(json_first(json_get(judge->app->token.json, "Policies")), "Name");
	const bool is_shared = policy && str_starts_with(policy, "kubectl-consul-");
	_cleanup_free_ char *word = policy ? shell_quote(policy) : NULL;

	/* Editing a policy that the plugin created would also widen the other clients that have the same prefix. */
	step_cause(judge, "If the application needs this permission, %s.",
	           is_shared ? "attach a new policy to the token with --policy" : "add it to a policy of the token");
	if (policy && !is_shared)
		step_next(judge, judge->servers, "kubectl consul exec {set} -- acl policy read -name %s", word);
	else
		step_next(judge, judge->servers, "kubectl consul exec {set} -- acl policy list");
	step_cure(judge, CURE_APP_DENIED);
}

/* Permission options state the whole access, so a command must repeat what the token has. Returns those options. */
static struct grants present_grants(const struct app *app)
{
	struct grants grants = { 0 };

	JSON_FOR_EACH (link, json_get(app->token.json, "Policies")) {
		const char *name = json_string_at(link, "Name");

		if (name)
			grants_add_policy(&grants, name,
			                  json_string_at(json_find(app->policies, "Name", name), "Rules"));
	}
	/* --read-only cannot be combined with --policy, but its own policy can. */
	if (grants.is_read_only && grants.of[GRANT_POLICY].count > 0) {
		grants.is_read_only = false;
		strv_add(&grants.of[GRANT_POLICY], GRANTS_READ_ONLY_POLICY);
	}
	return grants;
}

/* The new token gets the policies of the current one, so that the application keeps its access to keys. */
static void advise_service(const struct judge *judge, const char *service)
{
	_cleanup_(grants_release) struct grants grants = present_grants(judge->app);
	_cleanup_free_ char *name = client_secret_app_name(judge->state->set.name, service),
	                    *word = shell_quote(service);
	_cleanup_free_ char *options = grants_text(&grants, &(struct grants){ 0 });
	_cleanup_free_ char *words = xasprintf("%s%s", word, options);

	step_cause(judge,
	           "The token is for a service with another name. Create a token for this name, and use secret/%s in "
	           "the pod's spec.",
	           name);
	step_next(judge, judge->servers, "kubectl consul client app %s --to-namespace %s {set}", words,
	          judge->own.namespace_name);
	next_edit(judge, NULL);
}

/* The prefix is the denied key itself, because its folder can contain keys that the application must not access. */
static void advise_prefix(const struct judge *judge, const cJSON *secret, bool writes, const char *key)
{
	_cleanup_(grants_release) struct grants grants = present_grants(judge->app);
	_cleanup_free_ char *command = client_secret_command(judge->servers, secret), *options = NULL;

	strv_add_once(&grants.of[writes ? GRANT_WRITE : GRANT_READ], key);
	options = grants_text(&grants, &(struct grants){ 0 });
	step_cause(
	    judge,
	    "The following command keeps the token's permissions, and lets it %s the keys that start with %s. If the "
	    "application needs more keys, shorten the prefix.",
	    writes ? "read and write" : "read", key);
	strv_addf(&judge->step->next, "%s%s", command, options);
}

static bool is_usable_name(const char *segment)
{
	return segment && !strchr("-/", *segment) && !str_ends_with(segment, "*") && !strstr(segment, "${");
}

void advise_permission(const struct judge *judge, const char *resource, const char *access, const char *segment)
{
	const cJSON *secret = app_client_secret(judge->app, &judge->app->settings.token);
	const bool is_usable = secret && is_usable_name(segment);
	const bool writes = str_equal(access, "write");

	if (secret && writes && grants_is_attached(judge->app->token.json, GRANTS_READ_ONLY_POLICY)) {
		step_cause(judge,
		           "The token was created with --read-only. If the application must write, run `client app` "
		           "with all of its permission options, but without --read-only.");
		step_next(judge, judge->servers, "kubectl consul client list -o wide {set}");
		step_cure(judge, CURE_APP_DENIED);
	} else if (is_usable && writes && str_equal(resource, "service")) {
		advise_service(judge, segment);
	} else if (is_usable && str_equal(resource, "key")) {
		advise_prefix(judge, secret, writes, segment);
	} else {
		advise_policy(judge);
		if (secret && str_equal(resource, writes ? "session" : "agent"))
			step_cause(judge, "If the application uses locks, run `client app` with --key-prefix instead.");
	}
}

/* Most applications register only once, so a denied registration does not end when the application continues. */
bool judge_denial(const struct judge *judge)
{
	const struct app *app = judge->app;
	const struct app_error error = app_log_error(&app->log, APP_LINE_TOKEN, judge->state->taken_at);
	const struct app_line *line = error.line;
	bool is_registration;

	if (!line || !line->resource || !str_equal(line->accessor, json_string_at(app->token.json, "AccessorID")))
		return false;
	is_registration =
	    fact_is_no(app->has_permission) && str_equal(line->resource, "service") && str_equal(line->access, "write");
	if (!is_registration &&
	    !(error.is_last_word && !app->traffic.is_authorized && fact_is_no(app->has_permission)) &&
	    !fact_is_yes(logged_error(judge, APP_LINE_TOKEN).is_current))
		return false;
	step_set(judge, APP_FAILED, "the token lacks the permission '%s:%s' on \"%s\"", line->resource, line->access,
	         line->segment ? line->segment : "");
	judge->step->is_observed = true;
	advise_permission(judge, line->resource, line->access, fact_is_no(app->has_permission) ? line->segment : NULL);
	return true;
}

/* Permission options replace the access of an existing client, so they are suggested only for a new one. */
static bool may_be_client(const struct judge *judge, const char *name)
{
	const cJSON *record = judge->state->diagnostics.tokens.record;
	_cleanup_free_ char *text = record ? json_text(record) : NULL;

	return text && strstr(text, name);
}

/* Returns whether present_grants has all of the token's permissions. */
static bool has_only_policies(const cJSON *token)
{
	static const char *const others[] = { "Roles", "ServiceIdentities", "NodeIdentities", "TemplatedPolicies" };

	for (size_t i = 0; i < ARRAY_SIZE(others); i++)
		if (json_first(json_get(token, others[i])))
			return false;
	return token != NULL;
}

/*
 * A token does not inherit the anonymous token's permissions, so the new one gets those policies. Consul's CLI and Go
 * library take the token from the variable next to CONSUL_HTTP_ADDR.
 */
static void advise_own_token(const struct judge *judge, const struct app_line *line)
{
	const struct app *app = judge->app;
	const bool writes = str_equal(line->access, "write");
	_cleanup_free_ char *name = xstrndup(app->reference.name, strcspn(app->reference.name, "."));
	_cleanup_free_ char *secret = client_secret_app_name(judge->state->set.name, name), *options = NULL;
	_cleanup_(grants_release) struct grants grants = present_grants(app);

	if (!str_equal(line->resource, "key") || !is_usable_name(line->segment) || strchr(line->segment, '<') ||
	    may_be_client(judge, name) || !has_only_policies(app->token.json)) {
		next_client_app(judge, &app->settings.token);
		return;
	}
	strv_add_once(&grants.of[writes ? GRANT_WRITE : GRANT_READ], line->segment);
	options = grants_text(&grants, &(struct grants){ 0 });
	step_cause(judge,
	           "The following commands give the application its own token, with its present access and the keys "
	           "that start with %s. If it "
	           "needs more keys, shorten the prefix.",
	           line->segment);
	step_next(judge, judge->servers, "kubectl consul client app %s --to-namespace %s%s {set}", name,
	          app->reference.namespace_name, options);
	if (app->reference.kind->can_restart && app->settings.address.is_variable &&
	    str_equal(app->settings.address.name, "CONSUL_HTTP_ADDR") &&
	    cJSON_GetArraySize(kube_containers(json_at(app->workload, "spec.template"))) == 1)
		step_next(judge, judge->own, "kubectl set env %s --from=secret/%s --keys=CONSUL_HTTP_TOKEN {namespace}",
		          judge->workload, secret);
	else
		next_edit(judge, NULL);
}

bool judge_anonymous_denial(const struct judge *judge)
{
	const struct app_line *line = logged_error(judge, APP_LINE_TOKEN).line;
	_cleanup_strv_ struct strv policies = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	if (!line || !line->resource ||
	    (!str_equal(line->accessor, APP_ANONYMOUS_ACCESSOR) && !strstr(line->words, "anonymous token")))
		return false;
	step_set(judge, APP_WARNING,
	         "the pod sends no token, and the anonymous token lacks the permission '%s:%s' on \"%s\"",
	         line->resource, line->access, line->segment ? line->segment : "");
	JSON_FOR_EACH (link, json_get(judge->app->token.json, "Policies"))
		strv_add(&policies, json_string_or(link, "Name", ""));
	list = list_names(&policies);
	if (policies.count > 0)
		step_cause(judge, "The anonymous token has the polic%s %s.", policies.count == 1 ? "y" : "ies", list);
	advise_own_token(judge, line);
	step_cure(judge, CURE_APP_ANONYMOUS);
	return true;
}
