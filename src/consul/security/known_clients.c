#include "consul/security/known_clients.h"

#include "consul/model/tls/client_copy.h"
#include "consul/model/labels.h"
#include "consul/security/client_secret.h"
#include "kube/objects/secret.h"
#include "kube/objects/template.h"
#include "kube/rest/batch.h"
#include "util/clock.h"
#include "util/format.h"

/* The API server reads all Secrets of the cluster to select some. */
#define REQUEST_MS ((int64_t)60 * 1000)

#define KIND_PATH "metadata.labels|" CLIENT_LABEL_KIND
#define NAME_PATH "metadata.annotations|" CLIENT_ANNOTATION_NAME

static int64_t request_deadline(void)
{
	return clock_monotonic_ms() + REQUEST_MS;
}

/* --------------------------------------------------------------------------------------------- Secrets */

static bool is_well_formed(const cJSON *secret)
{
	const char *kind = json_string_at(secret, KIND_PATH), *name = json_string_at(secret, NAME_PATH);

	if (!json_string_at(secret, "metadata.name") || !json_string_at(secret, "metadata.namespace"))
		return false;
	return name ? str_equal(kind, "app") && *name != '-' && !str_has_control(name) : str_equal(kind, "prometheus");
}

int known_clients_read(struct kube_client *client, const struct cluster_state *state, struct known_clients *ret_clients,
                       struct err *err)
{
	_cleanup_free_ char *selector = xasprintf(CLIENT_LABEL_CLUSTER "=%s," CLIENT_LABEL_CLUSTER_NAMESPACE "=%s",
	                                          state->set.name, state->namespace_name);
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(client, request_deadline());
	struct kube_call *list = kube_batch_get(&batch, kube_selector_path(KUBE_SECRETS, NULL, selector));

	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	if (err_is_transient(&list->err)) {
		err_move(err, &list->err);
		return err_wrap(err, "cannot list the Secrets of clients");
	}
	if (err_is_set(&list->err)) {
		strv_take(&ret_clients->unchecked,
		          printed_text(cluster_state_target(state),
		                       "not checked which Secrets of applications exist: %s; to list them: kubectl get "
		                       "secrets -A -l %s {admin}",
		                       list->err.kind == ERR_FORBIDDEN ? "you may not list Secrets in all namespaces"
		                                                       : list->err.message,
		                       selector));
		list = kube_batch_get(&batch, kube_selector_path(KUBE_SECRETS, state->namespace_name, selector));
		if (kube_batch_wait(&batch, err) < 0)
			return -1;
	}
	ret_clients->secrets = cJSON_CreateArray();
	JSON_FOR_EACH (secret, json_get(list->json, "items"))
		if (is_well_formed(secret))
			cJSON_AddItemToArray(ret_clients->secrets, cJSON_Duplicate(secret, true));
	return 0;
}

void known_clients_release(struct known_clients *clients)
{
	json_free_secret(TAKE(clients->secrets));
	strv_release(&clients->unchecked);
}

char *known_client_name(const cJSON *secret)
{
	return xasprintf("secret/%s in namespace %s", json_string_at(secret, "metadata.name"),
	                 json_string_at(secret, "metadata.namespace"));
}

char *known_client_command(const struct cluster_state *state, const cJSON *secret)
{
	const char *name = json_string_at(secret, NAME_PATH),
	           *namespace_name = json_string_at(secret, "metadata.namespace");
	_cleanup_free_ char *word = name ? shell_quote(name) : NULL;

	return printed_text(cluster_state_target(state), "kubectl consul client %s%s%s --to-namespace %s {set}",
	                    json_string_at(secret, KIND_PATH), word ? " " : "", word ? word : "", namespace_name);
}

bool known_client_trusts(const cJSON *secret)
{
	return json_at(secret, "data|" MANIFEST_KEY_AUTHORITY) &&
	       (!json_at(secret, "metadata.annotations|" CLIENT_ANNOTATION_THROUGH) ||
	        client_secret_is_edited(secret, "CONSUL_HTTP_ADDR"));
}

/* --------------------------------------------------------------------------------------- the authority */

/* With another field manager, an edited key still counts as edited. */
static int publish(struct kube_client *client, const cJSON *secret, const char *bundle, const struct progress *progress,
                   struct err *err)
{
	const bool is_edited = client_secret_is_edited(secret, MANIFEST_KEY_AUTHORITY);
	_cleanup_free_ char *copy = NULL, *both = NULL, *name = known_client_name(secret);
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
	                 false, request_deadline(), err) < 0)
		return -1;
	progress_notify(progress, "%s has the same authorities%s", name,
	                is_edited ? "; it was edited, so the old one will stay in it" : "");
	return 0;
}

int known_clients_publish(struct kube_client *client, const struct cluster_state *state, const char *bundle,
                          const struct progress *progress, struct err *err)
{
	_cleanup_(known_clients_release) struct known_clients clients = { 0 };

	if (known_clients_read(client, state, &clients, err) < 0)
		return -1;
	JSON_FOR_EACH (secret, clients.secrets) {
		_cleanup_free_ char *name = known_client_name(secret), *command = known_client_command(state, secret);
		_cleanup_err_ struct err failure = ERR_INIT;

		if (progress_before_write(progress, err) < 0)
			return -1;
		if (publish(client, secret, bundle, progress, &failure) == 0 || failure.kind == ERR_NOT_FOUND)
			continue;
		if (failure.kind == ERR_INTERRUPTED || failure.kind == ERR_CONFLICT || err_is_transient(&failure))
			return err_move(err, &failure);
		progress_notify(progress, "Warning: %s", failure.message);
		progress_notify(progress, "%s needs the new CA: %s", name, command);
	}
	return 0;
}

/* ------------------------------------------------------------------------------------------- workloads */

/* sources: "NAMESPACE/KIND/NAME" of the objects that have the authority. */
static bool uses_any(const cJSON *pod, const char *namespace_name, const struct strv *sources)
{
	_cleanup_(kube_needs_release) struct kube_needs needs = { 0 };

	kube_needs_of(json_get(pod, "spec"), &needs);
	ARRAY_FOR_EACH (need, needs.items, needs.count) {
		_cleanup_free_ char *source = xasprintf("%s/%s/%s", namespace_name, need->kind, need->name);

		if (strv_contains(sources, source))
			return true;
	}
	return false;
}

/* The ReplicaSet of a Deployment has its name, and the hash of the pod template. NULL: the pod needs no restart. */
static char *restart_line(const struct cluster_state *state, const char *namespace_name, const cJSON *pod)
{
	const struct command_target target = { state->connection, namespace_name, NULL };
	const cJSON *owner = json_first(json_at(pod, "metadata.ownerReferences"));
	const char *kind = json_string_at(owner, "kind"), *name = json_string_at(owner, "name");
	const char *hash = json_string_at(pod, "metadata.labels|pod-template-hash"),
	           *pod_name = json_string_at(pod, "metadata.name");
	_cleanup_free_ char *workload = NULL, *word = NULL;

	if (!pod_name || str_equal(kind, "Job") || !str_equal(json_string_at(pod, "status.phase"), "Running"))
		return NULL;
	if (str_equal(namespace_name, state->namespace_name) &&
	    (cluster_state_server_by_name(state, pod_name) ||
	     str_equal(json_string_at(pod, "metadata.labels|app.kubernetes.io/name"), CLIENT_AGENT_NAME)))
		return NULL;
	if (name && str_equal(kind, "ReplicaSet") && hash && strlen(name) > strlen(hash) && str_ends_with(name, hash))
		workload = xasprintf("deployment/%.*s", (int)(strlen(name) - strlen(hash) - 1), name);
	else if (name && (str_equal(kind, "StatefulSet") || str_equal(kind, "DaemonSet")))
		workload = xasprintf("%s/%s", str_equal(kind, "DaemonSet") ? "daemonset" : "statefulset", name);
	else
		return xasprintf("pod/%s in namespace %s", pod_name, namespace_name);
	word = shell_quote(workload);
	return printed_text(target, "kubectl rollout restart %s {namespace}", word);
}

int known_clients_workloads(struct kube_client *client, const struct cluster_state *state,
                            struct known_clients *clients, struct strv *lines, struct err *err)
{
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(client, request_deadline());
	_cleanup_strv_ struct strv namespaces = STRV_INIT, sources = STRV_INIT;

	strv_add(&namespaces, state->namespace_name);
	strv_addf(&sources, "%s/secret/%s-tls", state->namespace_name, state->set.name);
	strv_addf(&sources, "%s/configmap/%s" AUTHORITY_CONFIGMAP_SUFFIX, state->namespace_name, state->set.name);
	JSON_FOR_EACH (secret, clients->secrets) {
		if (!known_client_trusts(secret))
			continue;
		strv_add_once(&namespaces, json_string_at(secret, "metadata.namespace"));
		strv_addf(&sources, "%s/secret/%s", json_string_at(secret, "metadata.namespace"),
		          json_string_at(secret, "metadata.name"));
	}
	for (size_t i = 0; i < namespaces.count; i++)
		kube_batch_get(&batch, kube_list_path(KUBE_PODS, namespaces.items[i], NULL));
	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	for (size_t i = 0; i < namespaces.count; i++) {
		if (err_is_set(&batch.calls[i]->err))
			strv_addf(&clients->unchecked, "not checked which pods in namespace %s use the CA: %s",
			          namespaces.items[i], batch.calls[i]->err.message);
		JSON_FOR_EACH (pod, json_get(batch.calls[i]->json, "items")) {
			_cleanup_free_ char *line = restart_line(state, namespaces.items[i], pod);

			if (line && uses_any(pod, namespaces.items[i], &sources))
				strv_add_once(lines, line);
		}
	}
	return 0;
}
