#include "tasks/rotate/holders.h"

#include "consul/model/inventory/client_secrets.h"
#include "consul/model/labels.h"
#include "consul/model/tokens/own_policies.h"
#include "util/clock.h"

/* Consul refuses a token that expires within a minute. The rest allows for the duration of the run. */
#define LIFETIME_MIN_S ((int64_t)180)

#define MACHINE_POLICY "kubectl-consul-machine"

void token_facts_release(struct token_facts *facts)
{
	token_record_release(&facts->record);
	acl_set_release(&facts->acls);
	retired_secrets_release(&facts->retired);
}

static void holder_release(struct holder *holder)
{
	free(holder->key);
	free(holder->namespace_name);
	free(holder->secret_name);
	json_free_secret(holder->secret);
	json_free_secret(holder->copy_secret);
	free_secret(holder->copy);
	free_secret(holder->held);
	free(holder->accessor);
	free(holder->old);
	links_release(&holder->links);
	free(holder->missing_policy);
}

void holders_release(struct holders *holders)
{
	ARRAY_FOR_EACH (holder, holders->items, holders->count)
		holder_release(holder);
	free(holders->items);
	*holders = (struct holders){ 0 };
}

struct holder *holders_find_own(const struct holders *holders, enum own_token kind)
{
	for (size_t i = 0; i < holders->count && i < OWN_TOKENS; i++)
		if (holders->items[i].own == kind)
			return &holders->items[i];
	return NULL;
}

bool holder_needs_user(const struct holder *holder)
{
	if (holder->is_privileged && str_starts_with(holder->key, CLIENT_KIND_TOKEN "."))
		return false;
	return holder->own == OWN_DATAPLANE || (holder->own == OWN_TOKENS && !client_key_is_ui(holder->key));
}

const char *holder_secret_key(const struct holder *holder)
{
	return str_starts_with(holder->key, "app.") ? "CONSUL_HTTP_TOKEN" : MANIFEST_KEY_TOKEN;
}

/* ------------------------------------------------------------------------------------------------ listing */

static bool is_selected(const struct strv *items, const char *key)
{
	ARRAY_FOR_EACH (item, items->items, items->count)
		if (token_scope_item_selects(*item, key))
			return true;
	return items->count == 0;
}

static void list_own(const struct cluster_state *state, const struct strv *items, struct holders *holders)
{
	for (enum own_token own = 0; own < OWN_TOKENS; own++) {
		const struct own_token_kind *kind = &own_token_kinds[own];
		_cleanup_free_ char *key = client_key(OWN_TOKEN_KIND, kind->name, NULL);

		if (!is_selected(items, key) || (kind->is_of_servers && !token_scope_has_servers(state)))
			continue;
		*ARRAY_PUSH(holders->items, holders->count) = (struct holder){
			.key = TAKE(key),
			.own = own,
			.namespace_name = xstrdup(state->namespace_name),
			.secret_name = xasprintf("%s%s", state->set.name, kind->suffix),
		};
	}
}

static void add_client(const struct cluster_state *state, const char *key, struct holders *holders)
{
	_cleanup_(client_parts_release) struct client_parts parts = client_key_split(key);
	struct holder *holder = ARRAY_PUSH(holders->items, holders->count);

	*holder = (struct holder){ .key = xstrdup(key), .own = OWN_TOKENS };
	if (parts.namespace_name) {
		holder->namespace_name = xstrdup(parts.namespace_name);
		holder->secret_name = client_secret_name(cluster_state_target(state), parts.kind, parts.name);
	}
}

/* Returns whether any token of the client can still give access, now or after a restore. */
static bool has_live_entry(const struct token_record *record, const char *key)
{
	TOKEN_RECORD_FOR_CLIENT (entry, record, key)
		if (!token_entry_is_expired(record, entry) && (entry->state != TOKEN_REVOKED || entry->listed))
			return true;
	return false;
}

void holders_list(const struct token_scope *scope, const struct token_facts *facts, struct holders *ret)
{
	const struct token_record *record = &facts->record;
	_cleanup_strv_ struct strv items = STRV_INIT, keys = STRV_INIT;

	holders_release(ret);
	if (*scope->goal->only)
		strv_split(&items, scope->goal->only, ',');
	list_own(scope->state, &items, ret);
	ARRAY_FOR_EACH (entry, record->entries, record->count)
		if (entry == token_record_last(record, entry->client) && !client_key_is_own(entry->client))
			strv_add(&keys, entry->client);
	strv_sort(&keys);
	ARRAY_FOR_EACH (key, keys.items, keys.count)
		if (is_selected(&items, *key) && has_live_entry(record, *key))
			add_client(scope->state, *key, ret);
}

/* --------------------------------------------------------------------------------------------- comparing */

struct comparison {
	const struct token_scope *scope;
	const struct token_facts *facts;
	struct strv secrets;  /* Of all listed tokens, sorted. */
	struct strv policies; /* The names of all policies, sorted. */
};

static const char *accessor_of(const cJSON *token)
{
	return json_string_or(token, "AccessorID", "");
}

static bool is_held(const struct holder *holder, const cJSON *token)
{
	return holder->held && str_equal(holder->held, json_string_at(token, "SecretID"));
}

static bool is_management(const struct token_facts *facts, const cJSON *token)
{
	const struct acl_item *item = acl_set_find(&facts->acls, ACL_KIND_TOKEN, accessor_of(token));

	return item && acl_set_is_management(&facts->acls, item);
}

/* If the user has revoked the new token meanwhile, the holder gets another ID, because a revoked ID stays revoked. */
static void choose_accessor(const struct comparison *comparison, struct holder *holder)
{
	const struct token_record *record = &comparison->facts->record;
	const struct token_entry *entry;
	int attempt = 0;

	do {
		_cleanup_free_ char *seed = xasprintf("%s %s %d", comparison->scope->goal->id, holder->key, attempt++);
		_cleanup_free_ char *digits = token_fingerprint(seed);

		replace_string(&holder->accessor,
		               xasprintf("%.8s-%.4s-%.4s-0000-000000000000", digits, digits + 8, digits + 12));
		client_accessor_mark(holder->accessor, record->installation);
		entry = token_record_find(record, holder->accessor);
	} while (entry && entry->state == TOKEN_REVOKED);
}

static void check_policies(const struct comparison *comparison, struct holder *holder)
{
	JSON_FOR_EACH (link, json_get(holder->links.token, "Policies")) {
		const char *name = json_string_at(link, "Name");

		if (strv_search(&comparison->policies, name) || grants_is_attached(holder->created, name))
			continue;
		holder->omission = TOKEN_LACKS_POLICY;
		replace_string(&holder->missing_policy, xstrdup(name));
	}
}

/* ------------------------------------------------------------------------------------------------ own tokens */

/*
 * The servers of another tool can share their ACLs with other datacenters, whose tokens have the same descriptions. A
 * user can also put a token with another purpose into a Secret, and revoking it would affect its other users.
 */
static bool is_own_token(const struct comparison *comparison, const struct holder *holder, const cJSON *token)
{
	const struct token_facts *facts = comparison->facts;
	const struct token_entry *entry = token_record_find(&facts->record, accessor_of(token));
	const bool is_described =
	    str_equal(json_string_at(token, "Description"), own_token_kinds[holder->own].description);

	if (is_held(holder, token) && holder->own == OWN_MANAGEMENT)
		return true;
	if (is_held(holder, token))
		return is_described || (!entry && !is_management(facts, token));
	if (entry)
		return str_equal(entry->client, holder->key);
	if (is_described && !token_scope_may_share_acls(comparison->scope->state))
		return true;
	if (is_described && client_accessor_is_of(accessor_of(token), facts->record.installation))
		return true;
	return retired_secrets_find(&facts->retired, json_string_at(token, "SecretID")) == holder->own;
}

static void compare_own(const struct comparison *comparison, struct holder *holder)
{
	const struct own_token_kind *kind = &own_token_kinds[holder->own];

	if (!manifest_is_ours(holder->secret) && holder->own != OWN_MANAGEMENT)
		json_free_secret(TAKE(holder->secret));
	holder->held = own_token_read(holder->own, holder->secret);
	/* The agents' Secret can have only a certificate. */
	if (!holder->secret || (!holder->held && !kind->is_of_servers))
		holder->omission = TOKEN_HAS_NO_SECRET;
	if (holder->own == OWN_RECOVERY) {
		holder->copy = own_token_read_key(holder->copy_secret, MANIFEST_KEY_RECOVERY);
		return;
	}
	holder->holds_unknown = holder->held && !strv_search(&comparison->secrets, holder->held);
	holder->is_privileged = holder->own == OWN_MANAGEMENT || holder->own == OWN_SNAPSHOT;
	JSON_FOR_EACH (token, comparison->facts->record.tokens) {
		if (str_equal(accessor_of(token), holder->accessor)) {
			holder->created = token;
		} else if (is_own_token(comparison, holder, token)) {
			*ARRAY_PUSH(holder->old, holder->old_count) = token;
			holder->source = is_held(holder, token) ? token : holder->source;
		}
	}
	if (kind->policy)
		links_add_policy(&holder->links, &(struct acl_grant){ .policy = kind->policy });
	if (holder->omission == TOKEN_IS_REPLACED)
		check_policies(comparison, holder);
}

/* --------------------------------------------------------------------------------------------------- clients */

static void read_client_secret(const struct cluster_state *state, const struct client_parts *parts,
                               struct holder *holder)
{
	if (!client_secret_is_of_app(holder->secret, state->namespace_name, state->set.name, parts->name))
		json_free_secret(TAKE(holder->secret));
	holder->held = own_token_read_key(holder->secret, holder_secret_key(holder));
}

/* The privileged tokens were revoked before the pause, so they cannot have read a token that was granted during it. */
static bool was_granted_during_pause(const struct comparison *comparison, const struct token_entry *entry)
{
	const int64_t paused_at = comparison->scope->goal->paused_at;

	return paused_at > 0 && entry->state == TOKEN_CURRENT && entry->is_recorded && entry->changed_at > paused_at &&
	       json_time_at(entry->listed, "CreateTime") > paused_at;
}

/* Sorts the client's tokens into the new one and the old ones. Returns the entry that entitles the client, or NULL. */
static const struct token_entry *sort_tokens(const struct comparison *comparison, struct holder *holder)
{
	const struct token_record *record = &comparison->facts->record;
	const struct token_entry *current = NULL, *held = NULL;

	holder->keeps_copies = token_scope_may_share_acls(comparison->scope->state);
	TOKEN_RECORD_FOR_CLIENT (entry, record, holder->key)
		if (was_granted_during_pause(comparison, entry))
			replace_string(&holder->accessor, xstrdup(entry->accessor));
	TOKEN_RECORD_FOR_CLIENT (entry, record, holder->key) {
		if (token_entry_is_expired(record, entry))
			continue;
		if (entry->state == TOKEN_CURRENT)
			current = entry;
		if (entry->state != TOKEN_REVOKED && is_held(holder, entry->listed))
			held = entry;
		if (str_equal(entry->accessor, holder->accessor))
			holder->created = entry->listed;
		else if (entry->listed && (entry->state != TOKEN_COPIED || entry == held || !holder->keeps_copies))
			*ARRAY_PUSH(holder->old, holder->old_count) = entry->listed;
	}
	holder->is_current = current && str_equal(current->accessor, holder->accessor);
	return held ? held : current;
}

/* Earlier releases recorded no options. Only the policies that the options create are then known to be intended. */
static void derive_grants(const cJSON *token, struct grants *ret)
{
	JSON_FOR_EACH (link, json_get(token, "Policies"))
		if (own_policy_is_of_option(json_string_or(link, "Name", "")))
			grants_add_policy(ret, json_string_at(link, "Name"), NULL);
}

/* See consul/security/machine_token.h. The machines of earlier releases work without the policy. */
static void choose_machine_links(const struct comparison *comparison, const char *name, struct holder *holder)
{
	const struct server *leader = cluster_state_claimed_leader(comparison->scope->state);
	const char *datacenter =
	    leader && leader->view.self.datacenter ? leader->view.self.datacenter : MANIFEST_DATACENTER;
	cJSON *service =
	    json_object("ServiceName", json_string(name), "Datacenters", json_array(json_string(datacenter)), NULL);
	cJSON *node = json_object("NodeName", json_string(name), "Datacenter", json_string(datacenter), NULL);

	holder->links.token =
	    json_object("ServiceIdentities", json_array(service), "NodeIdentities", json_array(node), NULL);
	if (strv_search(&comparison->policies, MACHINE_POLICY))
		json_set(holder->links.token, "Policies",
		         json_array(json_object("Name", json_string(MACHINE_POLICY), NULL)));
	links_list(holder->links.token, &holder->links.names);
}

static void choose_links(const struct comparison *comparison, const struct client_parts *parts, struct holder *holder)
{
	const char *options = token_record_options(&comparison->facts->record, holder->key);
	_cleanup_(grants_release) struct grants grants = { 0 };
	_cleanup_err_ struct err damaged = ERR_INIT;

	if (str_equal(parts->kind, "machine")) {
		choose_machine_links(comparison, parts->name, holder);
		return;
	}
	if (options && grants_decode(&grants, options, &damaged) < 0) {
		holder->omission = TOKEN_LACKS_OPTIONS;
		return;
	}
	if (!options && client_key_has_options(holder->key))
		derive_grants(holder->source, &grants);
	holder->links = links_of_client(holder->key, &grants);
}

static bool holds_token_of_user(const struct comparison *comparison, const struct holder *holder)
{
	TOKEN_RECORD_FOR_CLIENT (entry, &comparison->facts->record, holder->key)
		if (is_held(holder, entry->listed))
			return false;
	return holder->held && strv_search(&comparison->secrets, holder->held);
}

static enum token_omission find_omission(const struct comparison *comparison, const struct holder *holder,
                                         const struct token_entry *entitled)
{
	if (!entitled)
		return TOKEN_HAS_NO_CLIENT;
	if (holder->secret_name && !holder->secret)
		return TOKEN_HAS_NO_SECRET;
	if (holds_token_of_user(comparison, holder))
		return TOKEN_IS_OF_USER;
	if (!holder->created && entitled->expires_at > 0 &&
	    entitled->expires_at < comparison->facts->record.now_s + LIFETIME_MIN_S)
		return TOKEN_EXPIRES;
	return TOKEN_IS_REPLACED;
}

static void compare_client(const struct comparison *comparison, struct holder *holder)
{
	_cleanup_(client_parts_release) struct client_parts parts = client_key_split(holder->key);
	const struct token_entry *entitled;

	if (holder->secret_name)
		read_client_secret(comparison->scope->state, &parts, holder);
	entitled = sort_tokens(comparison, holder);
	for (size_t i = 0; i < holder->old_count; i++)
		holder->is_privileged |= is_management(comparison->facts, holder->old[i]);
	holder->omission = find_omission(comparison, holder, entitled);
	if (!entitled || holder->omission != TOKEN_IS_REPLACED)
		return;
	holder->source = entitled->listed;
	holder->expires_at = entitled->expires_at;
	choose_links(comparison, &parts, holder);
	check_policies(comparison, holder);
}

/* ------------------------------------------------------------------------------------------------------- all */

static bool is_idle(const struct holder *holder)
{
	if (holder->own == OWN_TOKENS || own_token_kinds[holder->own].is_of_servers)
		return false;
	return holder->omission == TOKEN_HAS_NO_SECRET && holder->old_count == 0;
}

void holders_compare(const struct token_scope *scope, const struct token_facts *facts, struct holders *holders)
{
	const struct acl_list *policies = &facts->acls.of[ACL_KIND_POLICY];
	struct comparison comparison = { .scope = scope, .facts = facts };
	size_t kept = 0;

	JSON_FOR_EACH (token, facts->record.tokens)
		strv_add(&comparison.secrets, json_string_or(token, "SecretID", ""));
	ARRAY_FOR_EACH (policy, policies->items, policies->count)
		strv_add(&comparison.policies, policy->name);
	strv_sort(&comparison.secrets);
	strv_sort(&comparison.policies);
	ARRAY_FOR_EACH (holder, holders->items, holders->count) {
		choose_accessor(&comparison, holder);
		if (holder->own == OWN_TOKENS)
			compare_client(&comparison, holder);
		else
			compare_own(&comparison, holder);
		/* The holder has lost its claim to a token since an earlier run has created one. */
		if (holder->omission != TOKEN_IS_REPLACED && holder->created)
			*ARRAY_PUSH(holder->old, holder->old_count) = TAKE(holder->created);
		if (is_idle(holder))
			holder_release(holder);
		else
			holders->items[kept++] = *holder;
	}
	holders->count = kept;
	strv_release_secret(&comparison.secrets);
	strv_release(&comparison.policies);
}

/* --------------------------------------------------------------------------------------------- the new token */

cJSON *holder_request(const struct holder *holder)
{
	_cleanup_free_ char *description = client_key_description(holder->key);
	_cleanup_free_ char *end = holder->expires_at > 0 ? clock_format_rfc3339(holder->expires_at) : NULL;
	cJSON *request = holder->links.token ? cJSON_Duplicate(holder->links.token, true) : cJSON_CreateObject();

	json_set(request, "AccessorID", json_string(holder->accessor));
	json_set(request, "Description", json_string(description));
	if (holder->own == OWN_MANAGEMENT)
		json_set(request, "Policies", json_array(json_object("ID", json_string(ACL_MANAGEMENT_POLICY), NULL)));
	/* Consul refuses an update that changes the expiry, even by a fraction of a second. */
	json_set(request, "ExpirationTime",
	         holder->created ? json_copy_at(holder->created, "ExpirationTime") : json_string(end));
	return request;
}

void holder_compare_links(const struct holder *holder, const cJSON *token, struct strv *ret_lost,
                          struct strv *ret_gained)
{
	_cleanup_strv_ struct strv names = STRV_INIT;

	if (holder->own == OWN_MANAGEMENT)
		return;
	links_list(token, &names);
	strv_add_except(ret_lost, &names, &holder->links.names);
	strv_add_except(ret_gained, &holder->links.names, &names);
}
