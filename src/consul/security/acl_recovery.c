/* The token that servers know without a leader. */
#include "acl_setup.h"

#include <string.h>

#include "consul/model/labels.h"
#include "kube/objects/secret.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/random.h"
#include "util/str.h"

/* All versions know the first name; from 1.11 on they log a warning about it. */
#define KEY_MASTER   "agent_master"
#define KEY_RECOVERY "agent_recovery"

static char *usable(const char *token)
{
	_cleanup_err_ struct err cause = ERR_INIT;

	return token && access_check_token(token, &cause) == 0 ? xstrdup(token) : NULL;
}

/* The recovery token in "agent.json", freed by free_secret; NULL: there is none. */
static char *acl_decode_recovery(const char *text)
{
	_cleanup_json_secret_ cJSON *json = NULL;
	_cleanup_err_ struct err cause = ERR_INIT;
	char *token;

	if (json_parse(text, strlen(text), &json, &cause) < 0)
		return NULL;
	/* The newer name wins, as in Consul. */
	token = usable(json_string_at(json, "acl.tokens." KEY_RECOVERY));
	return token ? token : usable(json_string_at(json, "acl.tokens." KEY_MASTER));
}

static cJSON *tokens_of(cJSON *json)
{
	return cJSON_GetObjectItemCaseSensitive(cJSON_GetObjectItemCaseSensitive(json, "acl"), "tokens");
}

/* "agent.json" with this recovery token; text must have passed acl_decode_agent. Freed by free_secret. */
static char *acl_agent_text(const char *text, const char *recovery)
{
	cJSON *json = cJSON_Parse(text);

	json_set(tokens_of(json), KEY_MASTER, json_string(recovery));
	return json_text_take(json);
}

/* The same for Consul from 1.11 on, which renamed that key; NULL: text is not JSON. Freed by free_secret. */
static char *acl_agent_text_1_11(const char *text)
{
	_cleanup_json_secret_ cJSON *json = cJSON_Parse(text);
	cJSON *tokens = tokens_of(json), *master = cJSON_DetachItemFromObjectCaseSensitive(tokens, KEY_MASTER);

	if (master && !json_get(tokens, KEY_RECOVERY))
		json_set(tokens, KEY_RECOVERY, TAKE(master));
	json_free_secret(master);
	return json ? json_text(json) : NULL;
}

/* --------------------------------------------------------------------------------- the newer name */

static int add_agent_file(struct kube_client *client, cJSON **secret, int64_t deadline_ms, struct err *err)
{
	_cleanup_secret_ char *text = NULL, *present = NULL, *wanted = NULL;
	struct secret_change change = { MANIFEST_AGENT_FILE_1_11, NULL };

	if (secret_text(*secret, MANIFEST_AGENT_FILE, &text, err) < 0 ||
	    secret_text(*secret, MANIFEST_AGENT_FILE_1_11, &present, err) < 0)
		return -1;
	change.text = wanted = text ? acl_agent_text_1_11(text) : NULL;
	if (!wanted || str_equal(wanted, present))
		return 0;
	return secret_patch(client, MANIFEST_MANAGED_BY, secret, &change, 1, false, deadline_ms, err);
}

int acl_add_agent_file(struct kube_client *client, const char *namespace_name, const char *set_name,
                       int64_t deadline_ms, struct err *err)
{
	_cleanup_free_ char *name = xasprintf("%s-acl", set_name);
	_cleanup_json_secret_ cJSON *secret = NULL;
	_cleanup_err_ struct err cause = ERR_INIT;

	if (secret_read(client, namespace_name, name, deadline_ms, &secret, &cause) < 0 ||
	    add_agent_file(client, &secret, deadline_ms, &cause) < 0)
		return cause.kind == ERR_INTERRUPTED ? err_move(err, &cause) : 0;
	return 0;
}

/* ---------------------------------------------------------------------------------------- the Secrets */

static int change_kept(struct acl_setup *setup, const char *recovery, struct err *err)
{
	const struct secret_change change = { MANIFEST_KEY_RECOVERY, recovery };

	if (lease_check(&setup->progress.lease, err) < 0)
		return -1;
	return secret_patch(setup->client, MANIFEST_MANAGED_BY, &setup->secret, &change, 1, false, setup->deadline_ms,
	                    err);
}

/* Both files of the servers. */
static int change_served(struct acl_setup *setup, const char *agent, const char *recovery, struct err *err)
{
	_cleanup_secret_ char *oldest = acl_agent_text(agent, recovery), *newer = acl_agent_text_1_11(oldest);
	const struct secret_change changes[] = { { MANIFEST_AGENT_FILE, oldest }, { MANIFEST_AGENT_FILE_1_11, newer } };

	if (lease_check(&setup->progress.lease, err) < 0)
		return -1;
	return secret_patch(setup->client, MANIFEST_MANAGED_BY, &setup->servers, changes, ARRAY_SIZE(changes), false,
	                    setup->deadline_ms, err);
}

/*
 * Uses the token that servers start with, else the saved one, else a new one. It is saved before servers get it, so
 * that after an interruption the next run uses the same.
 */
static int store(struct acl_setup *setup, const char *agent, char **kept, struct err *err)
{
	_cleanup_secret_ char *served = acl_decode_recovery(agent);
	bool is_new = !served;

	if (is_new)
		served = usable(*kept);
	if (!served && random_uuid(&served, err) < 0)
		return -1;
	if (!str_equal(*kept, served) && change_kept(setup, served, err) < 0)
		return -1;
	if (is_new && change_served(setup, agent, served, err) < 0)
		return -1;
	if (is_new)
		progress_notify(&setup->progress,
		                "recovery token created, in secret/%s; each server knows it after its next start",
		                setup->name);
	free_secret(*kept);
	*kept = TAKE(served);
	return 0;
}

static int read_and_store(struct acl_setup *setup, struct err *err)
{
	_cleanup_secret_ char *agent = NULL, *kept = NULL;

	if (secret_text(setup->servers, MANIFEST_AGENT_FILE, &agent, err) < 0 ||
	    secret_text(setup->secret, MANIFEST_KEY_RECOVERY, &kept, err) < 0 || store(setup, agent, &kept, err) < 0)
		return -1;
	access_take_recovery(setup->access, TAKE(kept));
	return 0;
}

int acl_store_recovery(struct acl_setup *setup, struct err *err)
{
	_cleanup_err_ struct err cause = ERR_INIT;

	if (!setup->secret && acl_read_secret(setup, &cause) < 0)
		return cause.kind == ERR_INTERRUPTED ? err_move(err, &cause) : 0;
	if (read_and_store(setup, &cause) == 0)
		return 0;
	if (cause.kind == ERR_INTERRUPTED)
		return err_move(err, &cause);
	progress_notify(&setup->progress, "the servers have no recovery token: %s", cause.message);
	return 0;
}
