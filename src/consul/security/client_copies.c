#include "consul/security/client_copies.h"

#include "consul/model/inventory/client_secrets.h"
#include "consul/model/labels.h"
#include "consul/model/tls/client_copy.h"
#include "consul/observe/inventory/inventory.h"
#include "consul/run/state_annotations.h"
#include "kube/objects/secret.h"
#include "kube/objects/sync_marks.h"
#include "kube/rest/patch.h"
#include "kube/rest/resource.h"
#include "util/clock.h"

/* An edited copy is patched with a different field manager name, so that later runs still recognize it as edited. */
int client_copies_publish_one(struct kube_client *client, const cJSON *secret, const char *bundle,
                              const struct progress *progress, struct err *err)
{
	const bool is_edited = client_secret_is_edited(secret, MANIFEST_KEY_AUTHORITY);
	_cleanup_free_ char *copy = NULL, *both = NULL, *name = client_secret_text(secret);
	_cleanup_json_secret_ cJSON *object = cJSON_Duplicate(secret, true);
	struct secret_change change = { .key = MANIFEST_KEY_AUTHORITY };

	if (secret_text(secret, MANIFEST_KEY_AUTHORITY, &copy, err) < 0)
		return -1;
	if (!copy)
		return 0;
	if (certificate_bundle(is_edited ? copy : bundle, bundle, &both, err) < 0)
		return -1;
	change.text = both;
	if (str_equal(copy, both))
		return 0;
	if (secret_patch(client, is_edited ? MANIFEST_MANAGED_BY "-rotate" : MANIFEST_MANAGED_BY, &object, &change, 1,
	                 false, kube_deadline(client, REQUEST_REQUIRED, CLOCK_NEVER), err) < 0)
		return -1;
	progress_notify(progress, "%s was updated with the CA bundle of the servers%s", name,
	                is_edited ? "; someone else had edited this Secret, so the old CA will not be removed from it"
	                          : "");
	return 0;
}

int client_copies_publish(struct kube_client *client, const struct cluster_state *state, const char *bundle,
                          const struct progress *progress, struct err *err)
{
	_cleanup_json_secret_ cJSON *secrets = NULL;
	_cleanup_err_ struct err gap = ERR_INIT;

	if (inventory_list_secrets(client, state, kube_deadline(client, REQUEST_REQUIRED, CLOCK_NEVER), &secrets, &gap,
	                           err) < 0)
		return -1;
	if (err_is_transient(&gap)) {
		err_move(err, &gap);
		return err_wrap(err, "cannot list the Secrets of clients");
	}
	JSON_FOR_EACH (secret, secrets) {
		_cleanup_free_ char *name = client_secret_text(secret);
		_cleanup_free_ char *command = client_secret_command(cluster_state_target(state), secret);
		_cleanup_err_ struct err failure = ERR_INIT;

		if (lease_check(&progress->lease, err) < 0)
			return -1;
		if (client_copies_publish_one(client, secret, bundle, progress, &failure) == 0 ||
		    failure.kind == ERR_NOT_FOUND)
			continue;
		if (failure.kind == ERR_INTERRUPTED || failure.kind == ERR_CONFLICT || err_is_transient(&failure))
			return err_move(err, &failure);
		progress_notify(progress, "Warning: %s", failure.message);
		progress_notify(progress, "%s needs the new CA: %s", name, command);
	}
	return 0;
}

int client_copies_publish_config_map(struct kube_client *client, const struct cluster_state *state, const char *bundle,
                                     const struct progress *progress, bool *ret_is_skipped, struct err *err)
{
	_cleanup_free_ char *name = xasprintf("%s" AUTHORITY_CONFIGMAP_SUFFIX, state->set.name);
	_cleanup_free_ char *path = kube_object_path(KUBE_CONFIGMAPS, state->namespace_name, name);
	const struct kube_patch patch = { .path = path,
		                          .manager = MANIFEST_MANAGED_BY,
		                          .deadline_ms = kube_deadline(client, REQUEST_REQUIRED, CLOCK_NEVER) };
	_cleanup_err_ struct err failure = ERR_INIT;
	_cleanup_json_ cJSON *live = NULL;
	cJSON *body, *marks;

	if (kube_client_get(client, path, patch.deadline_ms, &live, &failure) < 0 && failure.kind != ERR_NOT_FOUND &&
	    failure.kind != ERR_FORBIDDEN)
		return err_move(err, &failure);
	*ret_is_skipped = !manifest_is_ours(live);
	if (*ret_is_skipped)
		progress_notify(progress, "configmap/%s was not updated: %s", name,
		                live                            ? "it was not created by kubectl consul"
		                : failure.kind == ERR_FORBIDDEN ? "permission denied (verb \"get\")"
		                                                : "it does not exist; the next deploy creates it");
	if (*ret_is_skipped || str_equal(json_string_at(live, "data|" MANIFEST_KEY_AUTHORITY), bundle))
		return 0;
	if (lease_check(&progress->lease, err) < 0)
		return -1;
	body = json_object("data", json_object(MANIFEST_KEY_AUTHORITY, json_string(bundle), NULL), NULL);
	marks = sync_marks_protect_from_flux(live);
	if (marks)
		json_set(body, "metadata", json_object("annotations", marks, NULL));
	if (kube_patch(client, &patch, body, NULL, err) < 0)
		return err_wrap(err, "cannot update configmap/%s", name);
	progress_notify(progress, "configmap/%s was updated with the CA bundle of the servers", name);
	return 0;
}

int client_copies_record_change(struct kube_client *client, const struct cluster_state *state, const char *new_ca,
                                int64_t changed_at, const struct progress *progress, struct err *err)
{
	_cleanup_free_ char *name = xasprintf("%s" AUTHORITY_CONFIGMAP_SUFFIX, state->set.name);
	_cleanup_free_ char *path = kube_object_path(KUBE_CONFIGMAPS, state->namespace_name, name);
	_cleanup_free_ char *value = ca_change_text(changed_at, new_ca);
	_cleanup_err_ struct err failure = ERR_INIT;

	if (lease_check(&progress->lease, err) < 0)
		return -1;
	if (state_annotation_set(client, path, CA_CHANGE_ANNOTATION, value,
	                         kube_deadline(client, REQUEST_REQUIRED, CLOCK_NEVER), &failure) == 0)
		return 0;
	if (failure.kind != ERR_FORBIDDEN) {
		err_move(err, &failure);
		return err_wrap(err, "cannot record the new CA in configmap/%s", name);
	}
	progress_notify(progress,
	                "Warning: the CA change could not be recorded, so the health command cannot report which "
	                "clients need a restart: %s",
	                failure.message);
	return 0;
}
