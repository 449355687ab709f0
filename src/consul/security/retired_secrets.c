#include "consul/security/retired_secrets.h"

#include "consul/model/labels.h"
#include "consul/model/tokens/record.h"
#include "kube/objects/secret.h"
#include "kube/rest/resource.h"
#include "util/random.h"

void retired_check_release(struct retired_check *check)
{
	retired_secrets_release(&check->list);
}

int retired_check_read(struct retired_check *check, const struct acl_caller *caller, struct err *err)
{
	_cleanup_free_ char *name = xasprintf("%s" CLIENTS_SUFFIX, check->state->set.name);
	_cleanup_free_ char *path = kube_object_path(KUBE_CONFIGMAPS, check->state->namespace_name, name);
	_cleanup_json_ cJSON *record = NULL;

	if (check->is_read)
		return 0;
	if (kube_client_get(caller->client, path, caller->deadline_ms, &record, err) < 0) {
		if (err->kind != ERR_NOT_FOUND && err->kind != ERR_FORBIDDEN)
			return err_wrap(err, "cannot check in configmap/%s whether a token was revoked", name);
		check->is_forbidden = err->kind == ERR_FORBIDDEN;
		err_release(err);
	}
	retired_secrets_decode(json_get(record, "data"), &check->list);
	check->is_read = true;
	return 0;
}

static void report(const struct retired_check *check, enum own_token kind, const cJSON *secret)
{
	const char *name = json_string_or(secret, "metadata.name", "");

	if (check->is_forbidden)
		progress_notify(check->progress,
		                "secret/%s has a new %s token, because configmap/%s" CLIENTS_SUFFIX
		                " lists the revoked tokens, and reading it is not permitted",
		                name, own_token_kinds[kind].name, check->state->set.name);
	else
		progress_notify(check->progress, "secret/%s had a revoked %s token, and now has a new one", name,
		                own_token_kinds[kind].name);
}

int retired_check_avoid(struct retired_check *check, const struct acl_caller *caller, enum own_token kind,
                        cJSON **secret, char **token, struct err *err)
{
	_cleanup_json_secret_ cJSON *texts = NULL;
	_cleanup_secret_ char *fresh = NULL;

	if (retired_check_read(check, caller, err) < 0)
		return -1;
	if (!check->is_forbidden && !retired_secrets_have(&check->list, *token))
		return 0;
	if (random_uuid(&fresh, err) < 0)
		return -1;
	texts = own_token_texts(kind, *secret, fresh);
	if (lease_check(&caller->lease, err) < 0)
		return -1;
	if (secret_patch_texts(caller->client, MANIFEST_MANAGED_BY, secret, texts, caller->deadline_ms, err) < 0)
		return -1;
	report(check, kind, *secret);
	free_secret(*token);
	*token = TAKE(fresh);
	return 1;
}
