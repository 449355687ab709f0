#include "consul/security/client_secret.h"

#include <assert.h>

#include "acl_setup.h"
#include "consul/agent/pod_command.h"
#include "consul/model/tls/client_copy.h"
#include "consul/model/tls/encryption.h"
#include "consul/model/inventory/client_secrets.h"
#include "consul/model/labels.h"
#include "kube/apply/apply.h"
#include "kube/objects/delete.h"
#include "kube/objects/secret.h"
#include "util/base64.h"
#include "util/clock.h"

static cJSON *empty_secret(const struct client_secret *secret)
{
	/* clang-format off */
	return json_object(
		"apiVersion", json_string("v1"),
		"kind", json_string("Secret"),
		"metadata", json_object(
			"name", json_string(secret->name),
			"namespace", json_string(secret->namespace_name),
			"labels", json_object(CLIENT_LABEL_CLUSTER, json_string(secret->state->set.name),
					      CLIENT_LABEL_CLUSTER_NAMESPACE, json_string(secret->state->namespace_name),
					      CLIENT_LABEL_KIND, json_string(secret->kind),
					      NULL),
			"annotations", secret->grant.service ?
				json_object(CLIENT_ANNOTATION_NAME, json_string(secret->grant.service), NULL) : NULL,
			NULL),
		NULL);
	/* clang-format on */
}

/* Reads the client's Secret into the only item of `list`. */
static int find(const struct client_secret *secret, struct apply_list *list, struct err *err)
{
	const struct acl_caller *caller = secret->caller;

	apply_list_add(list, empty_secret(secret));
	if (apply_locate(caller->client, MANIFEST_MANAGED_BY, list, secret->namespace_name, caller->deadline_ms, err) <
	    0)
		return -1;
	return apply_read(caller->client, list, caller->deadline_ms, err);
}

static bool is_foreign(const struct apply_object *object)
{
	return object->live && !apply_is_part(object->json, object->live);
}

static int refuse_foreign(const struct client_secret *secret, const struct apply_object *object, struct err *err)
{
	err_set(err, ERR_REFUSED,
	        "%s already exists in namespace %s, but was not created for this client of the Consul cluster %s/%s",
	        object->resource, secret->namespace_name, secret->state->namespace_name, secret->state->set.name);
	if (str_equal(secret->kind, CLIENT_KIND_UI))
		return err_hint(err, "delete that Secret if it is not used");
	if (json_get(json_at(object->live, "metadata.labels"), CLIENT_LABEL_CLUSTER))
		return err_hint(err, "choose another namespace with --to-namespace");
	return err_hint(err, "choose another namespace with --to-namespace, or delete that Secret if it is not used");
}

static void add_text(cJSON *data, const char *key, const char *text)
{
	_cleanup_secret_ char *encoded = base64_encode(text, strlen(text));

	json_set(data, key, json_string(encoded));
}

static void report(const struct client_secret *secret, const char *what, const char *change, bool is_secret)
{
	progress_notify(secret->progress, "%s %s%s%s%s", what, change, is_secret ? " in namespace " : "",
	                is_secret ? secret->namespace_name : "", secret->dry_run ? " (dry run)" : "");
}

static void annotate_expiry(const struct client_secret *secret, cJSON *json)
{
	_cleanup_free_ char *end = clock_format_rfc3339(secret->state->taken_at + secret->lifetime_s);
	cJSON *metadata = json_member(json, "metadata");

	if (!json_get(metadata, "annotations"))
		json_set(metadata, "annotations", cJSON_CreateObject());
	json_set(json_member(metadata, "annotations"), CLIENT_ANNOTATION_EXPIRES, json_string(end));
}

static int apply(const struct client_secret *secret, struct apply_object *object, const cJSON *texts, const char *token,
                 struct err *err)
{
	const bool has_edited_token =
	    client_secret_is_edited(object->live, secret->token_key) && !secret->replaces_token;
	const bool has_edited_ca = client_secret_is_edited(object->live, MANIFEST_KEY_AUTHORITY);
	/*
	 * A Secret key that `rotate ca` has patched conflicts with an apply, although both use the same field manager,
	 * because Kubernetes tracks patches and applies separately. The apply is therefore forced, unless the user has
	 * edited the CA or the token.
	 */
	const struct apply_options options = {
		.mode = secret->dry_run ? APPLY_ON_SERVER : APPLY_FOR_REAL,
		.force_conflicts = object->live && !has_edited_token && !has_edited_ca,
		.deadline_ms = secret->caller->deadline_ms,
	};
	cJSON *data = cJSON_AddObjectToObject(object->json, "data");

	if (secret->uses_agent)
		json_set(json_member(json_member(object->json, "metadata"), "annotations"), CLIENT_ANNOTATION_THROUGH,
		         json_string(CLIENT_THROUGH_AGENT));
	/* Renewing a Secret with the default format does not show that Prometheus uses that format. */
	if (secret->format && (!object->live || str_equal(secret->format, CLIENT_FORMAT_SCRAPE) ||
	                       client_secret_has_format(object->live, secret->format)))
		json_set(json_member(object->json, "metadata"), "annotations",
		         json_object(CLIENT_ANNOTATION_FORMAT, json_string(secret->format), NULL));
	if (token && secret->lifetime_s > 0)
		annotate_expiry(secret, object->json);
	JSON_FOR_EACH (text, texts)
		if (str_equal(text->string, MANIFEST_KEY_AUTHORITY) ||
		    !client_secret_is_edited(object->live, text->string))
			add_text(data, text->string, text->valuestring);
		else
			report(secret, text->string, "was edited, so it is left unchanged", false);
	if (token)
		add_text(data, secret->token_key, token);
	if (apply_send(secret->caller->client, object, &options, err) == 0)
		return 0;
	if (err->kind == ERR_NOT_FOUND)
		replace_string(&err->hint, xstrdup("create the namespace, or change --to-namespace"));
	if (err->kind == ERR_CONFLICT)
		replace_string(
		    &err->hint,
		    xstrdup(
		        "the conflicting key was edited: remove that key from the Secret, and run this command again"));
	return -1;
}

int client_secret_write(const struct client_secret *secret, const cJSON *texts, const char *token, bool *ret_changed,
                        struct err *err)
{
	_cleanup_(apply_list_release) struct apply_list list = { 0 };
	struct apply_object *object;

	assert(secret->name);
	if (find(secret, &list, err) < 0)
		return -1;
	object = &list.items[0];
	if (is_foreign(object))
		return refuse_foreign(secret, object, err);
	if (apply(secret, object, texts, token, err) < 0)
		return -1;
	report(secret, object->resource, apply_change_name(object->change), true);
	*ret_changed = object->change == APPLY_CONFIGURED && !secret->dry_run;
	return 0;
}

int client_secret_remove(const struct client_secret *secret, struct err *err)
{
	const struct acl_caller *caller = secret->caller;
	_cleanup_(apply_list_release) struct apply_list list = { 0 };
	const struct apply_object *object;
	bool deleted = true;
	const char *uid;

	if (find(secret, &list, err) < 0)
		return -1;
	object = &list.items[0];
	if (is_foreign(object)) {
		progress_notify(
		    secret->progress,
		    "%s in namespace %s was not created for this client of this cluster, so it is left unchanged.",
		    object->resource, secret->namespace_name);
		return 0;
	}
	uid = json_string_at(object->live, "metadata.uid");
	if (uid && !secret->dry_run &&
	    kube_delete_as_seen(caller->client, object->path, uid, NULL, caller->deadline_ms, &deleted, err) < 0)
		return err_wrap(err, "cannot delete %s", object->resource);
	report(secret, object->resource, uid && deleted ? "deleted" : "not found", true);
	return 0;
}

/*
 * Clusters that deploy did not create can keep the CA in a Secret, a ConfigMap or Vault. For those clusters, the CA is
 * read from the file in the leader's pod.
 */
static int read_authority(const struct acl_caller *caller, const struct cluster_state *state, struct buf *pem,
                          struct err *err)
{
	const char *path = caller->server->view.self.ca_files[CERT_USE_HTTPS];
	_cleanup_pod_command_ struct pod_command cat = pod_program(caller->server, "cat", "--", path, NULL);
	const char *name = encryption_tls_secret(&state->set);
	_cleanup_json_secret_ cJSON *secret = NULL;

	if (name) {
		if (secret_read(caller->client, state->namespace_name, name, caller->deadline_ms, &secret, err) < 0)
			return -1;
		return secret_bytes(secret, MANIFEST_KEY_AUTHORITY, pem, err) < 0 ? err_wrap(err, "secret/%s", name)
		                                                                  : 0;
	}
	if (!path)
		return err_set(err, ERR_REFUSED, "%s has no ca_file", caller->server->name);
	if (pod_run(caller->client, &cat, caller->deadline_ms, err) < 0)
		return -1;
	if (cat.exit_code != 0 || buf_add(pem, buf_text(&cat.output), cat.output.len) < 0)
		return err_set(err, ERR_FAILED, "pod %s: %s", caller->server->name, cat.last_error);
	return 0;
}

/* Only the certificates are extracted, because the file might also contain a private key. */
int client_read_authority(const struct acl_caller *caller, const struct cluster_state *state, char **ret_pem,
                          struct err *err)
{
	_cleanup_buf_ struct buf pem = SECRET_BUF;

	if (read_authority(caller, state, &pem, err) < 0 || certificate_bundle(buf_text(&pem), NULL, ret_pem, err) < 0)
		return err_wrap(err, "cannot read the servers' certificate authority");
	return 0;
}
