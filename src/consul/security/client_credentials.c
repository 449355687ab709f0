#include "consul/security/client_credentials.h"

#include <stdlib.h>

#include "acl_setup.h"
#include "consul/model/inventory/ca_copies.h"
#include "consul/model/labels.h"
#include "consul/model/tls/lifetime.h"
#include "consul/model/tokens/own_tokens.h"
#include "consul/security/client_agents.h"
#include "kube/objects/secret.h"
#include "kube/rest/resource.h"
#include "kube/rest/patch.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/random.h"

static const struct {
	const char *suffix;
	enum own_token own;
	int policy;
} kinds[] = {
	[CLIENT_CREDENTIALS_AGENT] = { "-agent", OWN_AGENT, ACL_CLIENT },
	[CLIENT_CREDENTIALS_DATAPLANE] = { "-dataplane", OWN_DATAPLANE, ACL_DATAPLANE },
};

/* This struct holds the state of one call to client_credentials_make. */
struct making {
	struct kube_client *client;
	const struct cluster_state *state;
	const struct client_credentials_request *request;
	const struct progress *progress;
	int64_t deadline_ms;
	char *name;
	cJSON *secret;
	char *token;
	bool has_new_token;
};

/* ------------------------------------------------------------------------------------------ the Secret */

static int create_secret(struct making *making, struct err *err)
{
	const struct cluster_state *state = making->state;
	_cleanup_json_ cJSON *secret = json_object(
	    "apiVersion", json_string("v1"), "kind", json_string("Secret"), "metadata",
	    manifest_metadata_of(state->namespace_name, state->set.name, kinds[making->request->kind].suffix), "type",
	    json_string("Opaque"), NULL);
	_cleanup_free_ char *collection = kube_list_path(KUBE_SECRETS, state->namespace_name, NULL);
	_cleanup_free_ char *path = xasprintf("%s?fieldManager=" MANIFEST_MANAGED_BY, collection);

	if (kube_create(making->client, path, secret, making->deadline_ms, &making->secret, err) < 0)
		return err_wrap(err, "secret/%s", making->name);
	progress_notify(making->progress, "secret/%s created", making->name);
	return 0;
}

static int read_secret(struct making *making, struct err *err)
{
	if (secret_read(making->client, making->state->namespace_name, making->name, making->deadline_ms,
	                &making->secret, err) == 0)
		return 0;
	return err_ignore(err, ERR_NOT_FOUND) < 0 ? -1 : create_secret(making, err);
}

static int change(struct making *making, const struct secret_change *changes, size_t count, struct err *err)
{
	return secret_patch(making->client, MANIFEST_MANAGED_BY, &making->secret, changes, count, false,
	                    making->deadline_ms, err);
}

/* ------------------------------------------------------------------------------------------- the token */

/*
 * The token is saved in the Secret before it is created in Consul. In the opposite order, an interruption would leave a
 * token in Consul that no Secret contains.
 */
static int store_token(struct making *making, struct err *err)
{
	const enum own_token kind = kinds[making->request->kind].own;
	_cleanup_json_secret_ cJSON *texts = NULL;

	making->token = making->request->token ? xstrdup(making->request->token) : own_token_read(kind, making->secret);
	if (making->token && !making->request->token)
		return 0;
	if (!making->token && random_uuid(&making->token, err) < 0)
		return -1;
	making->has_new_token = true;
	texts = own_token_texts(kind, making->secret, making->token);
	return secret_patch_texts(making->client, MANIFEST_MANAGED_BY, &making->secret, texts, making->deadline_ms,
	                          err);
}

/* If the Secret had another token, the running agents may have loaded it. */
static int create_token(struct making *making, struct access *access, struct err *err)
{
	const enum client_credentials_kind kind = making->request->kind;
	const struct acl_client added = { kinds[kind].policy, &making->token, &making->secret, making->has_new_token };
	_cleanup_secret_ char *stored = xstrdup(making->token);

	if (acl_add_client(making->client, making->state, access, &added, making->progress, making->deadline_ms, err) <
	    0)
		return -1;
	if (kind != CLIENT_CREDENTIALS_AGENT || (!making->request->token && str_equal(stored, making->token)))
		return 0;
	return client_agents_load_token(making->client, making->state, making->token, making->progress, err);
}

/* -------------------------------------------------------------------------------------- the certificate */

/* Returns true if the certificate is trusted, and a new certificate would be no better. */
static bool is_good(const struct client_credentials_request *request, const char *pem)
{
	const struct lifetime_terms terms = { request->days, request->authority->certificate, request->now_s };
	const enum lifetime_verdict verdict = lifetime_judge(pem, request->bundle, &terms);
	_cleanup_err_ struct err reason = ERR_INIT;

	if (!pem || certificate_verify(pem, request->bundle, request->now_s, &reason) < 0)
		return false;
	return verdict == LIFETIME_FITS || verdict == LIFETIME_CA_ENDS;
}

/* The servers know only the CAs in their bundle, so an agent must also present the intermediate CAs. */
static int add_intermediates(const struct client_credentials_request *request, struct key_pair *pair, struct err *err)
{
	_cleanup_free_ char *issuers = NULL, *candidates = NULL;
	char *chain = NULL;

	if (certificate_bundle(request->authority->certificate, request->servers_chain, &issuers, err) < 0 ||
	    certificate_bundle(pair->certificate, issuers, &candidates, err) < 0 ||
	    certificate_chain_pem(candidates, request->bundle, &chain, err) < 0)
		return -1;
	replace_string(&pair->certificate, chain);
	return 0;
}

int client_credentials_issue(const struct client_credentials_request *request, struct key_pair *ret_pair,
                             struct err *err)
{
	_cleanup_free_ char *name = xasprintf("client.%s.consul", request->datacenter);
	_cleanup_strv_ struct strv names = STRV_INIT, addresses = STRV_INIT;
	const struct certificate_request wanted = {
		.common_name = name, .names = &names, .addresses = &addresses, .days = request->days
	};

	strv_add(&names, name);
	strv_add(&names, "localhost");
	strv_add(&addresses, "127.0.0.1");
	strv_add(&addresses, "::1");
	if (certificate_issue(request->authority, &wanted, request->now_s, ret_pair, err) < 0)
		return -1;
	return add_intermediates(request, ret_pair, err);
}

int client_credentials_check_authority(const struct client_credentials_request *request, struct err *err)
{
	_cleanup_(key_pair_release) struct key_pair pair = KEY_PAIR_INIT;
	_cleanup_(certificate_release) struct certificate authority = CERTIFICATE_INIT;
	_cleanup_err_ struct err reason = ERR_INIT;

	if (client_credentials_issue(request, &pair, err) < 0 ||
	    certificate_read(request->authority->certificate, &authority, err) < 0)
		return -1;
	if (certificate_verify(pair.certificate, request->bundle, CERTIFICATE_ANY_TIME, &reason) == 0)
		return 0;
	err_set(err, ERR_REFUSED, "the servers do not trust certificates signed by the CA \"%s\": %s",
	        authority.subject, reason.message);
	return err_hint(err, "pass the CA that signs the servers' certificate with --tls-ca-cert and --tls-ca-key");
}

static int store_certificate(struct making *making, struct err *err)
{
	_cleanup_(key_pair_release) struct key_pair pair = KEY_PAIR_INIT;
	struct secret_change changes[] = { { MANIFEST_KEY_CERTIFICATE, NULL },
		                           { MANIFEST_KEY_KEY, NULL },
		                           { AGENT_PREVIOUS_KEY, NULL } };
	_cleanup_secret_ char *present = NULL, *previous = NULL;

	if (secret_text(making->secret, MANIFEST_KEY_CERTIFICATE, &present, err) < 0 ||
	    secret_text(making->secret, AGENT_PREVIOUS_KEY, &previous, err) < 0)
		return -1;
	if (!making->request->replaces && is_good(making->request, present))
		return 0;
	if (client_credentials_issue(making->request, &pair, err) < 0)
		return -1;
	changes[0].text = pair.certificate;
	changes[1].text = pair.key;
	changes[2].text = previous ? previous : present;
	if (change(making, changes, ARRAY_SIZE(changes), err) < 0)
		return -1;
	progress_notify(making->progress, "secret/%s has a new certificate", making->name);
	return 0;
}

/* ------------------------------------------------------------------------------------------------ all */

int client_credentials_make(struct kube_client *client, const struct cluster_state *state, struct access *access,
                            const struct client_credentials_request *request, const struct progress *progress,
                            int64_t deadline_ms, struct err *err)
{
	struct making making = {
		.client = client,
		.state = state,
		.request = request,
		.progress = progress,
		.deadline_ms = deadline_ms,
		.name = xasprintf("%s%s", state->set.name, kinds[request->kind].suffix),
	};
	int status = 0;

	if (request->acls || request->authority)
		status = read_secret(&making, err);
	if (status == 0 && request->authority)
		status = store_certificate(&making, err);
	if (status == 0 && request->acls)
		status = store_token(&making, err);
	if (status == 0 && request->acls)
		status = create_token(&making, access, err);
	json_free_secret(making.secret);
	free_secret(making.token);
	free(making.name);
	return status;
}
