#include "consul/agent/access.h"

#include "kube/objects/pod_sources.h"
#include "kube/objects/secret.h"
#include "kube/rest/batch.h"
#include "util/str.h"

static int decode(const cJSON *secret, const char *key, char **ret_token, struct err *err)
{
	_cleanup_buf_ struct buf text = SECRET_BUF;

	if (secret_bytes(secret, key, &text, err) < 0)
		return -1;
	return access_parse_token(buf_text(&text), text.len, ret_token, err);
}

/*
 * Stores the Secret's ACL token and recovery token in `access`. Either can be missing: the ACL token is added only when
 * ACLs are bootstrapped, and earlier versions of `deploy` did not store a recovery token.
 */
static void take_secret(struct access *access, const char *name, const char *key, const cJSON *secret)
{
	_cleanup_err_ struct err unusable = ERR_INIT;
	char *token = NULL;

	if (decode(secret, "recovery", &token, &unusable) == 0)
		access_take_recovery(access, TAKE(token));
	if (str_is_empty(cJSON_GetStringValue(json_get(json_get(secret, "data"), key)))) {
		err_set(&access->err, ERR_NOT_FOUND, "secret/%s has no token yet", name);
		return;
	}
	access->looked = true;
	access->written_at = kube_key_written_at(secret, key);
	if (decode(secret, key, &token, &access->err) < 0)
		err_wrap(&access->err, "secret/%s", name);
	else
		access_take(access, token);
}

static void take_failure(struct access *access, struct err *failure)
{
	static const char other_via[] = "or provide a token with --token-file FILE or CONSUL_HTTP_TOKEN";
	struct err *err = &access->err;

	/* A failure other than "forbidden" or "not found" may be temporary, so the next call reads the Secret again. */
	access->looked = failure->kind == ERR_FORBIDDEN || failure->kind == ERR_NOT_FOUND;
	err_move(err, failure);
	if (access->looked)
		replace_string(&err->hint, err->hint ? xasprintf("%s\n%s", err->hint, other_via) : xstrdup(other_via));
}

int access_find_token(struct access *access, struct kube_client *client, const char *namespace_name,
                      const struct kube_statefulset *set, const struct owner *owner, int64_t deadline_ms,
                      struct err *err)
{
	_cleanup_free_ char *name = access_secret(set, owner);
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(client, deadline_ms);
	struct kube_call *call;

	if (access->given || access->looked || !(owner->token_secret || access_is_secured(set)))
		return 0;
	err_release(&access->err);
	call = kube_batch_get(&batch, kube_object_path(KUBE_SECRETS, namespace_name, name));
	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	if (err_is_set(&call->err))
		take_failure(access, &call->err);
	else
		take_secret(access, name, owner->token_key ? owner->token_key : "token", call->json);
	/*
	 * The Helm chart's ACL job creates the Secret only after the servers have a leader. If the Secret does not
	 * exist yet, let the next call look for it again.
	 */
	if (owner->token_secret && access->err.kind == ERR_NOT_FOUND)
		access->looked = false;
	return 0;
}
