#include "consul/security/secret.h"

#include <stdlib.h>
#include <string.h>

#include "consul/model/labels.h"
#include "util/base64.h"
#include "util/buf.h"
#include "util/json.h"
#include "util/str.h"

/* The maximum size of a Secret in Kubernetes. */
#define PARSE_MAX ((size_t)1024 * 1024)

/* --------------------------------------------------------------------------------------- requests */

int secret_read(struct kube_client *client, const char *namespace_name, const char *name, int64_t deadline_ms,
                cJSON **ret_secret, struct err *err)
{
	_cleanup_free_ char *path = kube_path("/api/v1", namespace_name, "secrets", name);
	_cleanup_json_secret_ cJSON *secret = NULL;

	if (kube_client_get(client, path, deadline_ms, &secret, err) < 0)
		return err_wrap(err, "secret/%s", name);
	if (!cJSON_IsObject(secret))
		return err_set(err, ERR_PROTOCOL, "secret/%s: the answer is not a Secret", name);
	*ret_secret = TAKE(secret);
	return 0;
}

/* {"metadata":{"resourceVersion":"7"},"data":{"token":"…","next":null}}; wiped by the caller. */
static char *patch_text(const char *version, const struct secret_change *changes, size_t count)
{
	cJSON *data = cJSON_CreateObject();

	for (size_t i = 0; i < count; i++) {
		const char *plain = changes[i].text;
		_cleanup_secret_ char *encoded = plain ? base64_encode(plain, strlen(plain)) : NULL;

		json_set(data, changes[i].key, encoded ? json_string(encoded) : cJSON_CreateNull());
	}
	return json_text_take(
	    json_object("metadata", json_object("resourceVersion", json_string(version), NULL), "data", data, NULL));
}

int secret_change(struct kube_client *client, cJSON **secret, const struct secret_change *changes, size_t count,
                  bool dry_run, int64_t deadline_ms, struct err *err)
{
	const char *name = json_string_at(*secret, "metadata.name");
	const char *namespace_name = json_string_at(*secret, "metadata.namespace");
	const char *version = json_string_at(*secret, "metadata.resourceVersion");
	_cleanup_free_ char *object = NULL, *path = NULL;
	_cleanup_secret_ char *body = NULL;
	_cleanup_(kube_call_release) struct kube_call call = { .method = KUBE_PATCH,
		                                               .content_type = "application/merge-patch+json" };

	/* Without a version the change could undo that of another user. */
	if (!name || !namespace_name || !version)
		return err_set(err, ERR_PROTOCOL, "secret/%s cannot be changed: it has no resourceVersion",
		               name ? name : "");
	object = kube_path("/api/v1", namespace_name, "secrets", name);
	path = xasprintf("%s?fieldManager=" MANIFEST_MANAGED_BY "%s", object, dry_run ? "&dryRun=All" : "");
	body = patch_text(version, changes, count);
	call.path = path;
	call.body = body;
	if (kube_client_do(client, &call, deadline_ms, err) < 0)
		return err_wrap(err, "secret/%s", name);
	if (cJSON_IsObject(call.json) && !dry_run) {
		json_free_secret(*secret);
		*secret = TAKE(call.json);
	}
	return 0;
}

/* ----------------------------------------------------------------------------------------- values */

int secret_text(const cJSON *secret, const char *key, char **ret_text, struct err *err)
{
	_cleanup_buf_ struct buf text = { .max = PARSE_MAX, .secret = true };
	const cJSON *value = json_get(json_get(secret, "data"), key);
	_cleanup_err_ struct err cause = ERR_INIT;

	*ret_text = NULL;
	if (!value)
		return 0;
	/* The decoder's message is not repeated: it could show a part of the secret. */
	if (!cJSON_IsString(value) || base64_decode(value->valuestring, &text, &cause) < 0 ||
	    strlen(buf_text(&text)) != text.len)
		return err_set(err, ERR_INVALID, "secret/%s: its key \"%s\" cannot be read",
		               json_string_at(secret, "metadata.name"), key);
	*ret_text = buf_detach(&text);
	return 0;
}
