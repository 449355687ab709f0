#include "consul/plan/declared_access.h"

#include "consul/model/tokens/losses.h"
#include "consul/model/tokens/own_policies.h"
#include "util/hcl.h"

/* Consul 1.17 and newer have this policy for DNS (documentation, "Templated policies"). */
#define LINK_OF_DNS_TEMPLATE "templated policy builtin/dns"

void access_plan_release(struct access_plan *plan)
{
	strv_release(&plan->leaving);
	free(plan->declaration);
	cJSON_Delete(plan->resets);
	ARRAY_FOR_EACH (edit, plan->edits, plan->edit_count)
		token_edit_release(edit);
	free(plan->edits);
	ARRAY_FOR_EACH (client, plan->clients, plan->client_count)
		token_plan_release(client);
	free(plan->clients);
	ARRAY_FOR_EACH (change, plan->changes, plan->change_count) {
		free(change->client);
		free(change->text);
	}
	free(plan->changes);
	promises_release(&plan->promises);
	*plan = (struct access_plan){ 0 };
}

/* ----------------------------------------------------------------------------------------------- changes */

void access_plan_add(struct access_plan *plan, enum access_effect effect, const char *client, const char *format, ...)
{
	*ARRAY_PUSH(plan->changes, plan->change_count) =
	    (struct access_change){ effect, xstrdup(client), FORMAT_ARGUMENTS(format) };
}

/* Adds a change that needs confirmation. */
static void add_loss(struct access_plan *plan, const char *client, const char *text)
{
	_cleanup_free_ char *subject = xasprintf("%s %s", client, text), *name = declared_text(client);

	access_plan_add(plan, ACCESS_TAKES, client, "%s", text);
	promises_add(&plan->promises, RISK_REPLACES, subject, "%s: %s", name, text);
}

static void add_losses(struct access_plan *plan, const char *client, const struct strv *losses)
{
	ARRAY_FOR_EACH (text, losses->items, losses->count)
		add_loss(plan, client, *text);
}

static void add_edit_changes(const struct token_record *record, const char *client, const struct token_edit *edit,
                             struct access_plan *plan)
{
	_cleanup_strv_ struct strv losses = STRV_INIT;

	if (edit->is_new)
		access_plan_add(plan, ACCESS_ADDS, client, "a new token");
	ARRAY_FOR_EACH (link, edit->added.items, edit->added.count) {
		_cleanup_free_ char *phrase = token_plan_describe_link(record, edit, *link);

		access_plan_add(plan, ACCESS_ADDS, client, "%s", phrase);
	}
	losses_of_edit(record, edit, &losses);
	add_losses(plan, client, &losses);
	if (edit->added.count == 0 && edit->removed.count > 0 && losses.count == 0)
		access_plan_add(plan, ACCESS_CHANGES, client, "its policies, one of which a wider one has replaced");
}

/* Clients share policies, so each one is reset only once, but is named for every client that it affects. */
static void add_resets(const char *client, const cJSON *resets, struct access_plan *plan)
{
	JSON_FOR_EACH (policy, resets) {
		const char *name = json_string_at(policy, "Name");
		_cleanup_free_ char *text = xasprintf("the edits to policy %s", name);

		add_loss(plan, client, text);
		if (!json_find(plan->resets, "Name", name))
			cJSON_AddItemToArray(plan->resets, cJSON_Duplicate(policy, true));
	}
}

/* ------------------------------------------------------------------------------ clients with own tokens */

static struct token_request request_of(const struct access_facts *facts, const struct declared_client *client)
{
	return (struct token_request){ .client = client->key,
		                       .given = &client->grants,
		                       .user = facts->user,
		                       .is_declared = true,
		                       .without_acls = facts->without_acls };
}

void access_plan_list_policies(const struct access_facts *facts, struct strv *ret_names)
{
	ARRAY_FOR_EACH (client, facts->wanted->clients, facts->wanted->count) {
		const struct token_request request = request_of(facts, client);

		if (declared_has_own_token(client))
			token_plan_list_policies(facts->record, &request, ret_names);
		else
			strv_add(ret_names, own_policy_of(client->kind == DECLARED_DNS ? "dns" : "agent")->policy);
	}
}

static void add_replacement(const struct token_plan *grant, struct access_plan *plan)
{
	if (grant->has_revived)
		access_plan_add(plan, ACCESS_TAKES, grant->client, "a revoked token that is valid again");
	if (grant->outliving.count > 0)
		add_loss(plan, grant->client, "the current token, because Consul cannot change its expiry");
}

static int plan_client(const struct access_facts *facts, const struct declared_client *client, struct access_plan *plan,
                       struct err *err)
{
	const struct token_request request = request_of(facts, client);
	struct token_plan *grant = ARRAY_PUSH(plan->clients, plan->client_count);

	if (token_plan_grant(facts->record, &request, grant, err) < 0) {
		_cleanup_free_ char *name = declared_text(client->key);

		return err_wrap(err, DECLARATION_KEY ": %s", name);
	}
	ARRAY_FOR_EACH (edit, grant->edits, grant->edit_count)
		add_edit_changes(facts->record, client->key, edit, plan);
	add_resets(client->key, grant->resets, plan);
	add_replacement(grant, plan);
	return 0;
}

static void add_gains(const char *client, const struct links *before, const struct links *after,
                      struct access_plan *plan)
{
	ARRAY_FOR_EACH (link, after->names.items, after->names.count) {
		const char *policy = links_policy_of(*link);
		_cleanup_free_ char *phrase =
		    links_describe(*link, policy ? cJSON_GetStringValue(json_get(after->rules, policy)) : NULL);

		if (!strv_contains(&before->names, *link))
			access_plan_add(plan, ACCESS_ADDS, client, "%s", phrase);
	}
}

/* Without Consul, only the two declarations can be compared. */
static void plan_unread_client(const struct access_facts *facts, const struct declared_client *client,
                               struct access_plan *plan)
{
	const struct declared_client *stored = declaration_find(facts->stored, client->key);
	_cleanup_links_ struct links wanted = token_plan_links(client->key, &client->grants), before = { 0 };
	_cleanup_strv_ struct strv losses = STRV_INIT;

	if (stored)
		before = token_plan_links(stored->key, &stored->grants);
	add_gains(client->key, &before, &wanted, plan);
	losses_of_links(&before, &wanted, &losses);
	add_losses(plan, client->key, &losses);
}

/* ----------------------------------------------------------------- the agents, and the anonymous token */

/* Takes the links in `unwanted` from the token, gives it those of `wanted`, and resets their policies. */
static void edit_token(const struct access_facts *facts, const char *client, const cJSON *token,
                       const struct links *wanted, const struct strv *unwanted, struct access_plan *plan)
{
	struct token_edit edit = token_edit_of(token, wanted, unwanted);
	_cleanup_json_ cJSON *resets = cJSON_CreateArray();

	token_plan_list_resets(facts->record, wanted, resets);
	add_edit_changes(facts->record, client, &edit, plan);
	add_resets(client, resets, plan);
	if (token_edit_is_empty(&edit))
		token_edit_release(&edit);
	else
		*ARRAY_PUSH(plan->edits, plan->edit_count) = edit;
}

static void plan_agents(const struct access_facts *facts, struct access_plan *plan)
{
	_cleanup_strv_ struct strv surplus = STRV_INIT;
	_cleanup_links_ struct links wanted = { 0 };

	if (!facts->agents_token || !declaration_find(facts->wanted, DECLARED_AGENTS_KEY))
		return;
	links_add_policy(&wanted, own_policy_of("agent"));
	links_list_surplus(facts->agents_token, &wanted, &surplus);
	edit_token(facts, DECLARED_AGENTS_KEY, facts->agents_token, &wanted, &surplus, plan);
}

/* Ordered by what the anonymous token can do with a link. */
enum reach { REACHES_NOTHING, REACHES_DNS, REACHES_MORE };

static enum reach reach_of_rule(const char *resource, const cJSON *rule)
{
	const char *access = cJSON_IsString(rule) ? rule->valuestring : json_string_at(rule, "policy");
	const bool is_of_dns =
	    str_is_one_of(resource, WORDS("node", "node_prefix", "service", "service_prefix", "query", "query_prefix"));

	if (cJSON_GetArraySize(rule) > 1)
		return REACHES_MORE;
	if (str_equal(access, "deny"))
		return REACHES_NOTHING;
	return is_of_dns && str_equal(access, "read") ? REACHES_DNS : REACHES_MORE;
}

static enum reach wider(enum reach a, enum reach b)
{
	return a > b ? a : b;
}

static enum reach reach_of_link(const struct token_record *record, const char *link)
{
	const char *rules = json_string_at(token_record_policy(record, links_policy_of(link)), "Rules");
	_cleanup_err_ struct err invalid = ERR_INIT;
	_cleanup_json_ cJSON *parsed = NULL;
	enum reach reach = REACHES_NOTHING;

	if (str_equal(link, LINK_OF_DNS_TEMPLATE))
		return REACHES_DNS;
	if (!rules || hcl_parse(rules, strlen(rules), &parsed, &invalid) < 0)
		return REACHES_MORE;
	JSON_FOR_EACH (resource, parsed) {
		if (!cJSON_IsObject(resource))
			reach = wider(reach, reach_of_rule(resource->string, resource));
		JSON_FOR_EACH (rule, resource)
			reach = wider(reach, reach_of_rule(resource->string, rule));
	}
	return reach;
}

/*
 * DNS that was set up without the file is a client that was never declared, so it keeps working. It still counts as a
 * difference, because the anonymous token can do more than the file says. A policy that only denies always stays.
 */
static void sort_anonymous_links(const struct access_facts *facts, const struct links *wanted, struct strv *unwanted,
                                 struct access_plan *plan)
{
	_cleanup_strv_ struct strv surplus = STRV_INIT;
	bool has_dns = wanted->names.count > 0, loses_more = false;

	links_list_surplus(facts->record->anonymous, wanted, &surplus);
	ARRAY_FOR_EACH (link, surplus.items, surplus.count) {
		_cleanup_free_ char *phrase = token_plan_describe_link(facts->record, NULL, *link);
		const enum reach reach = reach_of_link(facts->record, *link);

		if (strv_contains(unwanted, *link) || reach == REACHES_NOTHING)
			continue;
		has_dns |= reach == REACHES_DNS;
		loses_more |= reach == REACHES_MORE;
		if (reach == REACHES_MORE)
			strv_add(unwanted, *link);
		else if (wanted->names.count == 0)
			access_plan_add(
			    plan, ACCESS_STAYS, DECLARED_DNS_KEY,
			    "%s is not declared, but stays because DNS may need it; add \"dns: true\", or detach it",
			    phrase);
	}
	if (loses_more && !has_dns && !strv_contains(&plan->leaving, DECLARED_DNS_KEY))
		access_plan_add(plan, ACCESS_TAKES, DECLARED_DNS_KEY,
		                "DNS, if it uses the following permissions; to keep it, add \"dns: true\"");
}

static void plan_anonymous(const struct access_facts *facts, struct access_plan *plan)
{
	_cleanup_strv_ struct strv unwanted = STRV_INIT;
	_cleanup_links_ struct links wanted = { 0 };

	if (!facts->record->anonymous)
		return;
	if (declaration_find(facts->wanted, DECLARED_DNS_KEY))
		links_add_policy(&wanted, &links_dns_policy);
	if (strv_contains(&plan->leaving, DECLARED_DNS_KEY))
		strv_take(&unwanted, links_name_of_policy(links_dns_policy.policy));
	if (facts->wanted->exists)
		sort_anonymous_links(facts, &wanted, &unwanted, plan);
	edit_token(facts, DECLARED_DNS_KEY, facts->record->anonymous, &wanted, &unwanted, plan);
}

/* ---------------------------------------------------------------------------------------------- the plan */

static void plan_leaving(const struct access_facts *facts, struct access_plan *plan)
{
	ARRAY_FOR_EACH (client, facts->stored->clients, facts->stored->count) {
		_cleanup_free_ char *name = NULL;

		if (declaration_find(facts->wanted, client->key))
			continue;
		name = declared_text(client->key);
		strv_add(&plan->leaving, client->key);
		if (client->kind == DECLARED_DNS)
			access_plan_add(plan, ACCESS_TAKES, client->key, "DNS, which is no longer in the file");
		else
			access_plan_add(plan, ACCESS_TAKES, client->key,
			                "all access, because the file no longer has this client");
		promises_add(&plan->promises, RISK_DELETES, client->key, "%s: the declared access is revoked", name);
	}
}

int access_plan_make(const struct access_facts *facts, struct access_plan *ret, struct err *err)
{
	ret->declaration = declaration_encode(facts->wanted);
	ret->resets = cJSON_CreateArray();
	plan_leaving(facts, ret);
	if (facts->record) {
		plan_agents(facts, ret);
		plan_anonymous(facts, ret);
	}
	ARRAY_FOR_EACH (client, facts->wanted->clients, facts->wanted->count) {
		if (!declared_has_own_token(client))
			continue;
		if (!facts->record)
			plan_unread_client(facts, client, ret);
		else if (plan_client(facts, client, ret, err) < 0)
			return -1;
	}
	return 0;
}

void access_plan_finish(const struct access_facts *facts, struct access_plan *plan)
{
	_cleanup_(str_index_release) struct str_index changed = { 0 };

	ARRAY_FOR_EACH (change, plan->changes, plan->change_count)
		str_index_set(&changed, change->client, 0);
	ARRAY_FOR_EACH (client, facts->wanted->clients, facts->wanted->count) {
		const struct declared_client *stored = declaration_find(facts->stored, client->key);

		if (str_index_find(&changed, client->key, NULL))
			continue;
		if (!stored)
			access_plan_add(plan, ACCESS_ADDS, client->key, "the declaration%s",
			                client->kind == DECLARED_DNS ? " of DNS" : "");
		else if (!json_equal(stored->settings, client->settings))
			access_plan_add(plan, ACCESS_CHANGES, client->key, "the declaration");
	}
	if (!access_plan_has_work(plan) && facts->wanted->exists != facts->stored->exists)
		access_plan_add(plan, ACCESS_CHANGES, DECLARED_DNS_KEY, "the values file %s describes this access",
		                facts->wanted->exists ? "now" : "no longer");
}

bool access_plan_has_work(const struct access_plan *plan)
{
	ARRAY_FOR_EACH (change, plan->changes, plan->change_count)
		if (change->effect != ACCESS_STAYS)
			return true;
	return false;
}

/* The changes of one client keep their order. */
static int compare_changes(const void *left, const void *right)
{
	const struct access_change *a = *(const struct access_change *const *)left;
	const struct access_change *b = *(const struct access_change *const *)right;
	const int order = str_compare_natural(a->client, b->client);

	return order != 0 ? order : (a > b) - (a < b);
}

void access_plan_describe(const struct access_plan *plan, struct strv *ret_lines)
{
	_cleanup_free_ const struct access_change **sorted = NULL;
	size_t count = 0;

	ARRAY_FOR_EACH (change, plan->changes, plan->change_count)
		*ARRAY_PUSH(sorted, count) = change;
	if (count > 0)
		qsort(sorted, count, sizeof(*sorted), compare_changes);
	for (size_t i = 0; i < count; i++) {
		if (i == 0 || !str_equal(sorted[i]->client, sorted[i - 1]->client))
			strv_take(ret_lines, declared_text(sorted[i]->client));
		strv_addf(ret_lines, "  %c %s", (int)sorted[i]->effect, sorted[i]->text);
	}
}
