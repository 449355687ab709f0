/* This file decides which holders `rotate tokens --only` selects (tasks/rotate/holders.h). */
#include <stdio.h>

#include "consul/model/access.h"
#include "consul/model/inventory/client_secrets.h"
#include "consul/model/tls/encryption.h"
#include "tasks/rotate/holders.h"

#define ALL_CLIENTS  "clients"
#define NAME_LETTERS "abcdefghijklmnopqrstuvwxyz0123456789-_."

static const char *const client_kinds[] = { "app", "machine", "prometheus", CLIENT_KIND_TOKEN, CLIENT_KIND_UI, NULL };

/* The kinds have the names of the column KIND in `client list`. These names are accepted too. */
static const char *kind_named(const char *word)
{
	static const char *const aliases[][2] = { { "agents", "agent" },
		                                  { "apps", "app" },
		                                  { "backup", "snapshot" },
		                                  { "machines", "machine" },
		                                  { "tokens", "token" } };

	for (size_t i = 0; i < ARRAY_SIZE(aliases); i++)
		if (str_equal(word, aliases[i][0]))
			return aliases[i][1];
	return word;
}

static bool is_valid_item(const char *item)
{
	const char *slash = strchr(item, '/');
	_cleanup_free_ char *kind = xstrndup(item, strcspn(item, "/"));

	if (slash)
		return str_is_one_of(kind, client_kinds) && slash[1] && !slash[1 + strspn(slash + 1, NAME_LETTERS)];
	return str_is_one_of(kind, client_kinds) || own_token_named(kind) != OWN_TOKENS || str_equal(kind, ALL_CLIENTS);
}

int token_scope_parse(const struct strv *values, struct unfinished_goal *goal, struct err *err)
{
	_cleanup_strv_ struct strv words = STRV_INIT, items = STRV_INIT;
	_cleanup_free_ char *text = NULL;

	ARRAY_FOR_EACH (value, values->items, values->count)
		strv_split(&words, *value, ',');
	if (values->count > 0 && words.count == 0)
		strv_add(&words, "");
	ARRAY_FOR_EACH (word, words.items, words.count) {
		if (!is_valid_item(kind_named(*word))) {
			err_set(err, ERR_USAGE, "--only: \"%s\" is neither a kind of token nor a client", *word);
			return err_hint(err,
			                "use management, recovery, servers, probe, agent, dataplane, snapshot, app, "
			                "machine, prometheus, token, ui or clients, or a client such as app/web");
		}
		strv_add_once(&items, kind_named(*word));
	}
	strv_sort(&items);
	text = strv_join(&items, ",", ",");
	if (strlen(text) >= sizeof(goal->only))
		return err_set(err, ERR_USAGE,
		               "--only is limited to %zu characters; rotate the clients in several runs",
		               sizeof(goal->only) - 1);
	snprintf(goal->only, sizeof(goal->only), "%s", text);
	return 0;
}

bool token_scope_item_selects(const char *item, const char *key)
{
	_cleanup_(client_parts_release) struct client_parts parts = client_key_split(key);
	_cleanup_free_ char *short_name = NULL, *full_name = NULL;

	if (str_equal(parts.kind, OWN_TOKEN_KIND))
		return str_equal(item, parts.name);
	if (str_equal(item, ALL_CLIENTS) || str_equal(item, parts.kind))
		return true;
	short_name = xasprintf("%s/%s", parts.kind, parts.name ? parts.name : parts.namespace_name);
	if (parts.name && parts.namespace_name)
		full_name = xasprintf("%s.%s", short_name, parts.namespace_name);
	return str_equal(item, short_name) || str_equal(item, full_name);
}

bool token_scope_has_servers(const struct cluster_state *state)
{
	return statefulset_is_ours(&state->set) && access_is_secured(&state->set);
}

bool token_scope_may_share_acls(const struct cluster_state *state)
{
	const struct server *leader = cluster_state_claimed_leader(state);

	/* The servers of `deploy` cannot have a primary datacenter. */
	if (token_scope_has_servers(state))
		return false;
	return !leader || leader->view.self.datacenters != 1;
}
