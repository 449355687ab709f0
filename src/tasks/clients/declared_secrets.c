#include "declared_parts.h"

#include "consul/model/inventory/client_address.h"
#include "consul/model/labels.h"
#include "consul/model/tls/client_copy.h"
#include "kube/rest/batch.h"
#include "util/format.h"

/* Returns the client's Secret, without its contents. The strings belong to `names`. */
static struct client_secret secret_of(const struct declared *declared, const char *key, struct strv *names)
{
	struct client_parts parts = client_key_split(key);
	struct client_secret secret = declared->cluster;

	secret.kind = parts.kind;
	secret.grant.service = parts.name;
	secret.namespace_name = parts.namespace_name;
	secret.token_key = parts.name ? APP_KEY_TOKEN : MANIFEST_KEY_TOKEN;
	secret.replaces_token = true;
	ARRAY_FOR_EACH (word, parts.words.items, parts.words.count)
		strv_take(names, *word);
	free(parts.words.items);
	if (secret.namespace_name) {
		strv_take(names, client_secret_name(cluster_state_target(&declared->state), secret.kind,
		                                    secret.grant.service));
		secret.name = names->items[names->count - 1];
	}
	return secret;
}

static const cJSON *find_secret(const struct declared *declared, const char *key)
{
	const struct client_entry *entry = client_list_find(&declared->run.list, key);

	return entry ? entry->secret : NULL;
}

/* ---------------------------------------------------------------------------------------- new Secrets */

static int check_namespace(const struct declared *declared, const struct kube_call *call, const char *name,
                           struct err *err)
{
	if (call->err.kind != ERR_NOT_FOUND)
		return 0;
	err_set(err, ERR_NOT_FOUND, DECLARATION_KEY ": namespace \"%s\" does not exist", name);
	return printed_hint(err, cluster_state_target(&declared->state),
	                    "to create it: kubectl create namespace %s {context}", name);
}

static int check_secret(const struct client_secret *secret, struct kube_call *call, struct err *err)
{
	const struct cluster_state *state = secret->state;

	if (call->err.kind == ERR_NOT_FOUND)
		return 0;
	if (err_move(err, &call->err) < 0)
		return err_wrap(err, DECLARATION_KEY ": cannot read secret/%s in namespace %s", secret->name,
		                secret->namespace_name);
	if (client_secret_is_of_app(call->json, state->namespace_name, state->set.name, secret->grant.service))
		return 0;
	err_set(err, ERR_REFUSED,
	        DECLARATION_KEY
	        ": secret/%s already exists in namespace %s, but was not created for this client of the "
	        "Consul cluster %s/%s",
	        secret->name, secret->namespace_name, state->namespace_name, state->set.name);
	return err_hint(err, "give the client another name or namespace, or delete that Secret if it is not used");
}

static void notify_of_unread(const struct declared *declared)
{
	if (declared->unread_secrets.count > 0)
		progress_notify(declared->request.progress,
		                "Not checked: the Secrets of %zu declared client%s (permission denied)",
		                declared->unread_secrets.count, PLURAL(declared->unread_secrets.count));
}

int declared_secrets_check(struct declared *declared, struct err *err)
{
	const struct declaration *wanted = declared->facts.wanted;
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(declared->caller.client, declared->caller.deadline_ms);
	_cleanup_strv_ struct strv keys = STRV_INIT, names = STRV_INIT, namespaces = STRV_INIT;
	_cleanup_free_ struct client_secret *secrets = NULL;
	size_t count = 0;

	ARRAY_FOR_EACH (client, wanted->clients, wanted->count) {
		if (!declared_has_own_token(client) || !client_key_has_secret(client->key) ||
		    find_secret(declared, client->key))
			continue;
		*ARRAY_PUSH(secrets, count) = secret_of(declared, client->key, &names);
		strv_add(&keys, client->key);
	}
	for (size_t i = 0; i < count; i++) {
		kube_batch_get(&batch, kube_object_path(KUBE_SECRETS, secrets[i].namespace_name, secrets[i].name));
		strv_add_once(&namespaces, secrets[i].namespace_name);
	}
	ARRAY_FOR_EACH (name, namespaces.items, namespaces.count)
		kube_batch_get(&batch, kube_object_path(KUBE_NAMESPACES, NULL, *name));
	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	for (size_t i = 0; i < namespaces.count; i++)
		if (check_namespace(declared, batch.calls[count + i], namespaces.items[i], err) < 0)
			return -1;
	for (size_t i = 0; i < count; i++) {
		if (declared->request.only_compares && batch.calls[i]->err.kind == ERR_FORBIDDEN)
			str_index_set(&declared->unread_secrets, keys.items[i], 0);
		else if (check_secret(&secrets[i], batch.calls[i], err) < 0)
			return -1;
	}
	notify_of_unread(declared);
	return 0;
}

/* ------------------------------------------------------------------------------------------- workloads */

static int read_holders(struct declared *declared, struct err *err)
{
	struct inventory *inventory = &declared->holders.inventory;

	if (inventory->is_read || inventory->gaps.count > 0)
		return 0;
	if (cluster_observe(declared->request.cluster, OBSERVE_HOLDERS | OBSERVE_PLAIN_CLIENTS, CLUSTER_OBSERVE_MS,
	                    &declared->holders, err) == 0)
		return 0;
	if (err->kind == ERR_INTERRUPTED || err_is_transient(err))
		return -1;
	inventory_add_gap(inventory, "workloads", err);
	err_release(err);
	return 0;
}

/* Without `secret`, returns whether the workload has a Secret with the address of the client agents. */
static bool uses(const struct inventory_workload *workload, const struct client_secret *secret)
{
	const cJSON *used = workload->secret_use.secret;

	if (!secret)
		return app_secret_uses_agent(used);
	return str_equal(json_string_at(used, "metadata.name"), secret->name) &&
	       str_equal(workload->namespace_name, secret->namespace_name);
}

/* Returns a new phrase such as "used by deployment/web". */
static char *describe_users(const struct declared *declared, const struct client_secret *secret)
{
	const struct inventory *inventory = &declared->holders.inventory;
	const char *home = secret ? secret->namespace_name : declared->state.namespace_name;
	_cleanup_strv_ struct strv users = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	ARRAY_FOR_EACH (workload, inventory->workloads, inventory->count)
		if (uses(workload, secret))
			strv_take(&users, inventory_workload_text(workload, home));
	list = list_names(&users);
	if (inventory->gaps.count > 0)
		return xasprintf("%s%s%snot all workloads could be read", users.count ? "used by " : "", list,
		                 users.count ? "; " : "");
	return users.count > 0 ? xasprintf("used by %s", list) : xstrdup("found no workload that uses it");
}

static void advise_restarts(struct declared *declared, const struct client_secret *secret)
{
	const struct inventory *inventory = &declared->holders.inventory;

	strv_addf(
	    &declared->steps,
	    "secret/%s in namespace %s has changed, and most applications read it only at startup. Restart the pods "
	    "that use it.",
	    secret->name, secret->namespace_name);
	ARRAY_FOR_EACH (workload, inventory->workloads, inventory->count) {
		_cleanup_free_ char *command = NULL;

		if (!uses(workload, secret))
			continue;
		command = inventory_restart_command(workload, cluster_state_target(&declared->state));
		strv_addf(&declared->steps, "  %s", command);
	}
}

static void name_users(struct declared *declared, const char *key)
{
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *users = NULL;
	struct client_secret secret;

	if (str_equal(key, DECLARED_AGENTS_KEY)) {
		users = describe_users(declared, NULL);
		access_plan_add(&declared->plan, ACCESS_TAKES, key,
		                "daemonset/%s-agent, with its services and locks (%s)", declared->state.set.name,
		                users);
		return;
	}
	secret = secret_of(declared, key, &names);
	users = describe_users(declared, &secret);
	access_plan_add(&declared->plan, ACCESS_TAKES, key, "secret/%s (%s)", secret.name, users);
}

int declared_secrets_name_users(struct declared *declared, struct err *err)
{
	ARRAY_FOR_EACH (key, declared->plan.leaving.items, declared->plan.leaving.count) {
		if (!str_equal(*key, DECLARED_AGENTS_KEY) && !client_key_has_secret(*key))
			continue;
		if (read_holders(declared, err) < 0)
			return -1;
		name_users(declared, *key);
	}
	return 0;
}

/* -------------------------------------------------------------------------------------------- contents */

static int choose_route(const struct declared *declared, const struct declared_client *client, const cJSON *secret,
                        bool *ret_uses_agent, struct err *err)
{
	const char *through = json_string_or(client->settings, "through", "auto");
	const bool are_declared = declaration_find(declared->facts.wanted, DECLARED_AGENTS_KEY) != NULL;
	const bool has_agents = are_declared || declared->agents.are_ready;
	const bool keeps_agents = app_secret_uses_agent(secret) && !declared->agents.are_gone;
	_cleanup_free_ char *name = declared_text(client->key);

	if (str_equal(through, "auto"))
		*ret_uses_agent = secret ? keeps_agents : has_agents;
	else
		*ret_uses_agent = str_equal(through, "agent");
	if (!*ret_uses_agent || has_agents || keeps_agents)
		return 0;
	err_set(err, ERR_REFUSED, DECLARATION_KEY ": %s has \"through: agent\", but there will be no client agents",
	        name);
	return err_hint(err, "add \"agents: true\" under \"" DECLARATION_KEY
	                     "\", or change the key to \"through: servers\"");
}

static int set_app_texts(struct declared *declared, const struct declared_client *client, const cJSON *secret,
                         struct access_target *target, struct err *err)
{
	const char *format = json_string_at(client->settings, "addressFormat");
	_cleanup_free_ char *agents = client_address_of_agents(&declared->state, NULL);
	struct app_route route = { .secret = secret };
	cJSON *texts;

	if (choose_route(declared, client, secret, &target->secret.uses_agent, err) < 0)
		return -1;
	route.agents = target->secret.uses_agent ? agents : NULL;
	route.omits_scheme = format ? tristate_of(str_equal(format, "host-port")) : TRISTATE_UNSET;
	texts = app_secret_texts(&declared->endpoint, &declared->state, declared->caller.server, &route);
	cJSON_AddItemToArray(declared->texts, texts);
	target->texts = texts;
	return 0;
}

static void set_prometheus_texts(struct declared *declared, const struct declared_client *client, const cJSON *secret,
                                 struct access_target *target)
{
	const char *format = json_string_at(client->settings, "format");
	cJSON *texts = json_object(MANIFEST_KEY_AUTHORITY, json_string(declared->endpoint.bundle), NULL);
	_cleanup_free_ char *command = client_key_command(client->key, cluster_state_target(&declared->state));

	/* A Secret keeps the format that `client prometheus` has given it. */
	if (!format)
		format = client_secret_has_format(secret, CLIENT_FORMAT_SCRAPE) ? CLIENT_FORMAT_SCRAPE
		                                                                : CLIENT_FORMAT_OPERATOR;
	cJSON_AddItemToArray(declared->texts, texts);
	target->texts = texts;
	target->secret.format = format;
	if (secret)
		return;
	strv_add(&declared->steps, "To print the settings and the alerting rules for Prometheus:");
	strv_addf(&declared->steps, "  %s%s", command,
	          str_equal(format, CLIENT_FORMAT_SCRAPE) ? " --format " CLIENT_FORMAT_SCRAPE : "");
}

static int compare_secret(struct declared *declared, const struct token_plan *grant, struct access_target *target,
                          struct err *err)
{
	const struct client_entry *entry = client_list_find(&declared->run.list, grant->client);
	const struct client_secret *secret = &target->secret;
	const bool has_token = !secret->has_token || (!grant->is_new && str_equal(entry->held, grant->accessor));
	_cleanup_strv_ struct strv keys = STRV_INIT;
	_cleanup_free_ char *list = NULL, *users = NULL;

	if (!has_token)
		strv_add(&keys, secret->token_key);
	secret_texts_list_changed(entry->secret, target->texts, &keys);
	target->is_current = keys.count == 0;
	if (target->is_current && str_equal(secret->format, CLIENT_FORMAT_SCRAPE))
		target->is_current = client_secret_has_format(entry->secret, CLIENT_FORMAT_SCRAPE);
	if (target->is_current)
		return 0;
	if (keys.count == 0) {
		access_plan_add(&declared->plan, ACCESS_CHANGES, grant->client, "the format that secret/%s is for",
		                secret->name);
		return 0;
	}
	if (read_holders(declared, err) < 0)
		return -1;
	list = strv_join(&keys, ", ", " and ");
	users = describe_users(declared, secret);
	access_plan_add(&declared->plan, ACCESS_CHANGES, grant->client, "%s in secret/%s (%s)", list, secret->name,
	                users);
	if (!has_token && client_secret_is_edited(entry->secret, secret->token_key))
		promises_add(&declared->plan.promises, RISK_REPLACES, grant->client,
		             "the token that a user has written to secret/%s is replaced", secret->name);
	advise_restarts(declared, secret);
	return 0;
}

static int plan_target(struct declared *declared, const struct token_plan *grant, struct access_target *target,
                       struct err *err)
{
	const struct declared_client *client = declaration_find(declared->facts.wanted, grant->client);
	const cJSON *secret = find_secret(declared, grant->client);

	target->secret = secret_of(declared, grant->client, &declared->names);
	target->is_current =
	    client->kind == DECLARED_TOKEN || str_index_find(&declared->unread_secrets, client->key, NULL);
	if (target->is_current)
		return 0;
	if (!declared->endpoint.port) {
		declared->endpoint = client_endpoint_of(&declared->state, declared->caller.server);
		if (client_endpoint_read_ca(&declared->endpoint, &declared->caller, &declared->state, err) < 0)
			return -1;
	}
	if (client->kind == DECLARED_PROMETHEUS)
		set_prometheus_texts(declared, client, secret, target);
	else if (set_app_texts(declared, client, secret, target, err) < 0)
		return -1;
	if (secret)
		return compare_secret(declared, grant, target, err);
	access_plan_add(&declared->plan, ACCESS_ADDS, grant->client, "secret/%s", target->secret.name);
	return 0;
}

/* Prints the command for the first of the new clients of this kind. */
static void advise_new(struct declared *declared, enum declared_kind kind, const char *one, const char *several)
{
	_cleanup_strv_ struct strv keys = STRV_INIT;
	_cleanup_free_ char *command = NULL;

	ARRAY_FOR_EACH (grant, declared->plan.clients, declared->plan.client_count) {
		const bool is_new = kind == DECLARED_TOKEN ? grant->is_new : !find_secret(declared, grant->client);

		if (is_new && declaration_find(declared->facts.wanted, grant->client)->kind == kind)
			strv_add(&keys, grant->client);
	}
	if (keys.count == 0)
		return;
	command = client_key_command(keys.items[0], cluster_state_target(&declared->state));
	strv_add(&declared->steps, keys.count == 1 ? one : several);
	strv_addf(&declared->steps, "  %s", command);
}

int declared_secrets_plan(struct declared *declared, struct err *err)
{
	declared->run.targets = xcalloc(declared->plan.client_count + 1, sizeof(*declared->run.targets));
	for (size_t i = 0; i < declared->plan.client_count; i++)
		if (plan_target(declared, &declared->plan.clients[i], &declared->run.targets[i], err) < 0)
			return -1;
	advise_new(declared, DECLARED_APP, "To print the settings for the application's pods:",
	           "To print the settings for an application's pods, pass its name, as in:");
	advise_new(declared, DECLARED_TOKEN, "To print the new token:", "To print a new token, pass its name, as in:");
	return 0;
}

int declared_secrets_remove(struct declared *declared, struct err *err)
{
	ARRAY_FOR_EACH (key, declared->plan.leaving.items, declared->plan.leaving.count) {
		_cleanup_strv_ struct strv names = STRV_INIT;
		struct client_secret secret;

		if (!client_key_has_secret(*key))
			continue;
		secret = secret_of(declared, *key, &names);
		if (client_secret_remove(&secret, err) == 0)
			continue;
		/* A deleted namespace takes the RoleBinding with it. The token is revoked, so the Secret is harmless.
		 */
		if (err->kind != ERR_FORBIDDEN)
			return -1;
		progress_notify(declared->request.progress, "Warning: secret/%s may remain in namespace %s: %s",
		                secret.name, secret.namespace_name, err->message);
		err_release(err);
	}
	return 0;
}
