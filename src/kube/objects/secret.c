#include "kube/objects/secret.h"

#include <string.h>

#include "kube/objects/sync_marks.h"
#include "kube/rest/patch.h"
#include "util/base64.h"
#include "util/buf.h"
#include "util/json.h"

/* --------------------------------------------------------------------------------------- requests */

int secret_read(struct kube_client *client, const char *namespace_name, const char *name, int64_t deadline_ms,
                cJSON **ret_secret, struct err *err)
{
	_cleanup_free_ char *path = kube_object_path(KUBE_SECRETS, namespace_name, name);
	_cleanup_json_secret_ cJSON *secret = NULL;

	if (kube_client_get(client, path, deadline_ms, &secret, err) < 0)
		return err_wrap(err, "secret/%s", name);
	if (!cJSON_IsObject(secret))
		return err_set(err, ERR_PROTOCOL, "secret/%s: the response is not a Secret", name);
	*ret_secret = TAKE(secret);
	return 0;
}

/* Returns a merge patch such as {"metadata":{"resourceVersion":"7"},"data":{"token":"…","next":null}}. */
static cJSON *patch_of(const cJSON *secret, const char *version, const struct secret_change *changes, size_t count)
{
	cJSON *data = cJSON_CreateObject();

	for (size_t i = 0; i < count; i++) {
		const char *plain = changes[i].text;
		_cleanup_secret_ char *encoded = plain ? base64_encode(plain, strlen(plain)) : NULL;

		json_set(data, changes[i].key, encoded ? json_string(encoded) : cJSON_CreateNull());
	}
	return json_object("metadata",
	                   json_object("resourceVersion", json_string(version), "annotations",
	                               sync_marks_protect_from_flux(secret), NULL),
	                   "data", data, NULL);
}

int secret_patch(struct kube_client *client, const char *manager, cJSON **secret, const struct secret_change *changes,
                 size_t count, bool dry_run, int64_t deadline_ms, struct err *err)
{
	const char *name = json_string_at(*secret, "metadata.name");
	const char *namespace_name = json_string_at(*secret, "metadata.namespace");
	const char *version = json_string_at(*secret, "metadata.resourceVersion");
	struct kube_patch patch = { .manager = manager, .dry_run = dry_run, .deadline_ms = deadline_ms };
	_cleanup_json_secret_ cJSON *changed = NULL;
	_cleanup_free_ char *path = NULL;

	/* Without a resourceVersion, the patch could overwrite another user's change. */
	if (!name || !namespace_name || !version)
		return err_set(err, ERR_PROTOCOL, "secret/%s cannot be changed: it has no resourceVersion",
		               name ? name : "");
	path = kube_object_path(KUBE_SECRETS, namespace_name, name);
	patch.path = path;
	if (kube_patch(client, &patch, patch_of(*secret, version, changes, count), &changed, err) < 0)
		return err_wrap(err, "secret/%s", name);
	if (cJSON_IsObject(changed) && !dry_run) {
		json_free_secret(*secret);
		*secret = TAKE(changed);
	}
	return 0;
}

/* ----------------------------------------------------------------------------------------- values */

int secret_bytes(const cJSON *secret, const char *key, struct buf *bytes, struct err *err)
{
	const char *value = cJSON_GetStringValue(json_get(json_get(secret, "data"), key));

	return value ? base64_decode(value, bytes, err) : err_set(err, ERR_NOT_FOUND, "the Secret has no key %s", key);
}

int secret_text(const cJSON *secret, const char *key, char **ret_text, struct err *err)
{
	_cleanup_buf_ struct buf text = SECRET_BUF;
	_cleanup_err_ struct err cause = ERR_INIT;

	*ret_text = NULL;
	if (!json_get(json_get(secret, "data"), key))
		return 0;
	if (secret_bytes(secret, key, &text, &cause) < 0 || strlen(buf_text(&text)) != text.len)
		return err_set(err, ERR_INVALID, "secret/%s: the value of key \"%s\" cannot be decoded as text",
		               json_string_or(secret, "metadata.name", ""), key);
	*ret_text = buf_detach(&text);
	return 0;
}

int secret_required_text(const cJSON *secret, const char *key, char **ret_text, struct err *err)
{
	if (secret_text(secret, key, ret_text, err) < 0)
		return -1;
	if (!*ret_text)
		return err_set(err, ERR_REFUSED, "secret/%s has no key \"%s\"",
		               json_string_or(secret, "metadata.name", ""), key);
	return 0;
}

int secret_patch_texts(struct kube_client *client, const char *manager, cJSON **secret, const cJSON *texts,
                       int64_t deadline_ms, struct err *err)
{
	_cleanup_free_ struct secret_change *changes = NULL;
	size_t count = 0;

	JSON_FOR_EACH (text, texts)
		*ARRAY_PUSH(changes, count) = (struct secret_change){ text->string, text->valuestring };
	return secret_patch(client, manager, secret, changes, count, false, deadline_ms, err);
}
