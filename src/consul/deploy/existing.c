/* This file reads the existing objects of a cluster before a deploy. */
#include <stdlib.h>

#include "consul/deploy/record_configmap.h"
#include "consul/manifest/host_ports.h"
#include "consul/manifest/network_policy.h"
#include "consul/manifest/pod.h"
#include "consul/manifest/ui_service.h"
#include "consul/manifest/values.h"
#include "consul/model/settings/bootstrap_expect.h"
#include "consul/model/tls/certificate.h"
#include "consul/model/tls/client_copy.h"
#include "consul/model/labels.h"
#include "consul/model/tls/tls_secret.h"
#include "parts.h"
#include "kube/objects/secret.h"
#include "kube/rest/batch.h"
#include "util/json.h"
#include "util/mem.h"

enum {
	READ_NAMESPACE,
	READ_SET,
	READ_CONFIG,
	READ_PUBLISHED,
	READ_RECORD,
	READ_GOSSIP,
	READ_AUTHORITY,
	READ_TLS,
	READ_ACL,
	READ_BOOTSTRAP,
	READ_AGENTS,
	READS,
};

static const struct {
	enum kube_resource resource;
	const char *suffix; /* Appended to the cluster's name. */
} named[READS] = {
	[READ_SET] = { KUBE_STATEFULSETS, "" },
	[READ_CONFIG] = { KUBE_CONFIGMAPS, "-server" },
	[READ_PUBLISHED] = { KUBE_CONFIGMAPS, AUTHORITY_CONFIGMAP_SUFFIX },
	[READ_RECORD] = { KUBE_CONFIGMAPS, RECORD_SUFFIX },
	[READ_GOSSIP] = { KUBE_SECRETS, "-gossip" },
	[READ_AUTHORITY] = { KUBE_SECRETS, "-ca" },
	[READ_TLS] = { KUBE_SECRETS, "-tls" },
	[READ_ACL] = { KUBE_SECRETS, "-acl" },
	[READ_BOOTSTRAP] = { KUBE_SECRETS, "-acl-bootstrap" },
	[READ_AGENTS] = { KUBE_SECRETS, "-agent" },
};

void deploy_existing_release(struct deploy_existing *existing)
{
	cJSON_Delete(existing->set);
	cJSON_Delete(existing->config);
	cJSON_Delete(existing->extra);
	cJSON_Delete(existing->shared);
	cJSON_Delete(existing->values);
	cJSON_Delete(existing->former_ports);
	cJSON_Delete(existing->pods);
	cJSON_Delete(existing->record);
	apply_list_release(&existing->objects);
	free(existing->earlier.name);
	cJSON_Delete(existing->earlier.template);
	cJSON_Delete(existing->earlier.annotations);
	cJSON_Delete(existing->data.claims);
	free(existing->bundle);
	free(existing->certificate);
	free_secret(existing->key);
	json_free_secret(existing->tls_object);
	free(existing->mounted.name);
	free(existing->mounted.bundle);
	free(existing->mounted.certificate);
	free(existing->agents_certificate);
	cJSON_Delete(existing->former_claim);
	strv_release(&existing->certified_names);
	free(existing->certified_datacenter);
	free(existing->certified_domain);
	free(existing->cluster_domain);
	free(existing->data.size);
	free(existing->data.class);
	key_pair_release(&existing->authority_pair);
	*existing = (struct deploy_existing){ 0 };
}

const cJSON *deploy_live_claim(const cJSON *set)
{
	return cJSON_GetArrayItem(json_at(set, "spec.volumeClaimTemplates"), 0);
}

bool deploy_moves_certificate(const struct deploy_existing *existing)
{
	return existing->mounted.name && manifest_tls_of(existing->config) != MANIFEST_TLS_OFF;
}

static int get_from_kube(const struct deploy_source *source, struct kube_call *calls, size_t count, struct err *err)
{
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(source->client, source->deadline_ms);

	for (size_t i = 0; i < count; i++)
		kube_batch_get(&batch, xstrdup(calls[i].path));
	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	for (size_t i = 0; i < count; i++) {
		calls[i].json = TAKE(batch.calls[i]->json);
		err_move(&calls[i].err, &batch.calls[i]->err);
	}
	return 0;
}

struct deploy_source deploy_source_kube(struct kube_client *client, int64_t deadline_ms)
{
	return (struct deploy_source){ .get = get_from_kube, .client = client, .deadline_ms = deadline_ms };
}

int deploy_reads_send(struct deploy_reads *reads, const struct deploy_source *source, struct err *err)
{
	reads->calls = xcalloc(reads->paths.count + 1, sizeof(*reads->calls));
	for (size_t i = 0; i < reads->paths.count; i++)
		reads->calls[i].path = reads->paths.items[i];
	return source->get(source, reads->calls, reads->paths.count, err);
}

void deploy_reads_release(struct deploy_reads *reads)
{
	for (size_t i = 0; reads->calls && i < reads->paths.count; i++)
		kube_call_release(&reads->calls[i]);
	free(reads->calls);
	strv_release(&reads->paths);
}

/*
 * Returns true if the object exists. Otherwise returns false, and also sets err if the request failed for a reason
 * other than "not found".
 */
static bool was_found(struct kube_call *call, struct err *err)
{
	if (call->err.kind == ERR_NOT_FOUND)
		return false;
	return err_move(err, &call->err) == 0;
}

static int no_namespace(const struct deploy_request *request, struct err *err)
{
	err_set(err, ERR_NOT_FOUND, "namespaces \"%s\" not found", request->namespace_name);
	err_label(err, "Error from server (NotFound)");
	return printed_hint(err, deploy_target(request), "kubectl create namespace %s {context}",
	                    request->namespace_name);
}

int deploy_take_set(const struct deploy_request *request, struct deploy_existing *existing, struct err *err)
{
	const cJSON *annotations = json_at(existing->set, "metadata.annotations");
	const char *former_ports = cJSON_GetStringValue(json_get(annotations, HOST_PORTS_ANNOTATION_FORMER));

	if (former_ports)
		existing->former_ports = cJSON_Parse(former_ports);
	if (!existing->cluster_domain)
		existing->cluster_domain =
		    xstrdup_null(cJSON_GetStringValue(json_get(annotations, DEPLOY_ANNOTATION_DOMAIN)));
	if (manifest_configuration(json_at(existing->set, "spec.template"), &existing->config, &existing->extra, err) <
	    0)
		return err_wrap(err, "statefulset.apps/%s", request->name);
	/*
	 * Current pod templates contain the configuration. For templates from earlier releases, it is in the ConfigMap.
	 */
	existing->annotated = existing->config != NULL;
	if (!existing->annotated && existing->set)
		existing->config = cJSON_Duplicate(existing->shared, true);
	if (values_stored(annotations, &existing->values, err) == 0)
		return 0;
	err_wrap(err, "statefulset.apps/%s", request->name);
	return printed_hint(err, deploy_target(request),
	                    "to delete the stored values: kubectl annotate statefulset %s %s- {namespace}",
	                    request->name, MANIFEST_ANNOTATION_VALUES);
}

/* ----------------------------------------------------------------------------------------- Secrets */

/*
 * Returns the decoded value of key in the Secret, or NULL if it is missing or cannot be decoded. The caller frees the
 * result with free_secret.
 */
static char *secret_value(const cJSON *secret, const char *key)
{
	_cleanup_buf_ struct buf bytes = SECRET_BUF;
	_cleanup_err_ struct err unreadable = ERR_INIT;

	return secret_bytes(secret, key, &bytes, &unreadable) == 0 ? buf_detach(&bytes) : NULL;
}

/*
 * Records whether the Secret exists. A user who lacks permission to read the Secret gets no error here, because deploy
 * can create a Secret without reading it.
 */
static int take_secret(struct kube_call *call, struct deploy_secret *ret, struct err *err)
{
	if (call->err.kind == ERR_FORBIDDEN)
		return 0;
	ret->known = true;
	ret->there = was_found(call, err);
	return err_is_set(err) ? -1 : 0;
}

static int check_gossip(const struct kube_call *call, const char *name, const struct deploy_secret *gossip,
                        struct err *err)
{
	if (!gossip->there || json_get(json_get(call->json, "data"), MANIFEST_GOSSIP_FILE))
		return 0;
	err_set(err, ERR_REFUSED, "secret/%s-gossip exists, but has no key \"%s\"", name, MANIFEST_GOSSIP_FILE);
	return err_hint(err, "store {\"encrypt\": \"KEY\"} under that key, or choose another name with --name");
}

static int take_secrets(struct kube_call *calls, const char *name, struct deploy_existing *existing, struct err *err)
{
	struct {
		int which;
		struct deploy_secret *secret;
	} secrets[] = {
		{ READ_GOSSIP, &existing->gossip },
		{ READ_AUTHORITY, &existing->authority },
		{ READ_TLS, &existing->tls },
		{ READ_ACL, &existing->acl },
		{ READ_BOOTSTRAP, &existing->bootstrap },
	};
	_cleanup_secret_ char *tokens = secret_value(calls[READ_ACL].json, MANIFEST_AGENT_FILE);

	for (size_t i = 0; i < ARRAY_SIZE(secrets); i++)
		if (take_secret(&calls[secrets[i].which], secrets[i].secret, err) < 0)
			return err_wrap(err, "secret/%s%s", name, named[secrets[i].which].suffix);
	existing->authority_pair.certificate = secret_value(calls[READ_AUTHORITY].json, MANIFEST_KEY_CERTIFICATE);
	existing->authority_pair.key = secret_value(calls[READ_AUTHORITY].json, MANIFEST_KEY_KEY);
	existing->has_token_file = json_at(calls[READ_ACL].json, "data|" MANIFEST_AGENT_FILE_1_11);
	existing->serves_recovery =
	    tokens && (strstr(tokens, "\"agent_master\"") || strstr(tokens, "\"agent_recovery\""));
	existing->stores_recovery = json_at(calls[READ_BOOTSTRAP].json, "data|" MANIFEST_KEY_RECOVERY);
	if (manifest_is_ours(calls[READ_AGENTS].json))
		existing->agents_certificate = secret_value(calls[READ_AGENTS].json, MANIFEST_KEY_CERTIFICATE);
	return check_gossip(&calls[READ_GOSSIP], name, &existing->gossip, err);
}

/*
 * Copies the contents of the TLS Secret to existing. A certificate that cannot be parsed is treated as having no names.
 */
static void take_tls(const cJSON *secret, const struct deploy_request *request, struct deploy_existing *existing)
{
	_cleanup_(certificate_release) struct certificate certificate = CERTIFICATE_INIT;
	_cleanup_err_ struct err ignored = ERR_INIT;

	replace_string(&existing->bundle, secret_value(secret, MANIFEST_KEY_AUTHORITY));
	replace_string(&existing->certificate, secret_value(secret, MANIFEST_KEY_CERTIFICATE));
	free_secret(existing->key);
	existing->key = secret_value(secret, MANIFEST_KEY_KEY);
	existing->renewer = existing->tls.there ? tls_secret_renewer(secret) : NULL;
	json_free_secret(existing->tls_object);
	existing->tls_object = json_object("metadata", cJSON_Duplicate(json_get(secret, "metadata"), true), NULL);
	if (existing->certificate && certificate_read(existing->certificate, &certificate, &ignored) == 0) {
		replace_string(&existing->certified_datacenter, certificate_datacenter(&certificate.names));
		replace_string(
		    &existing->certified_domain,
		    xstrdup_null(certificate_domain(&certificate.names, request->name, request->namespace_name,
		                                    request->given.cluster_domain)));
	}
	if (!existing->cluster_domain)
		existing->cluster_domain = xstrdup_null(request->given.cluster_domain ? request->given.cluster_domain
		                                                                      : existing->certified_domain);
	strv_release(&existing->certified_names);
	strv_add_all(&existing->certified_names, &certificate.names);
}

/* Reads the TLS Secrets that the stored or requested values specify in place of NAME-tls. */
static int read_named_tls(const struct deploy_source *source, const struct deploy_request *request,
                          struct deploy_existing *existing, struct err *err)
{
	const cJSON *values = request->values ? request->values : existing->values;
	_cleanup_free_ char *wanted = values_tls_secret(values, request->name);
	_cleanup_free_ char *present = values_tls_secret(existing->values, request->name);
	_cleanup_(deploy_reads_release) struct deploy_reads reads = { 0 };
	const bool moves = existing->set && !str_equal(wanted, present);
	struct kube_call *mounted;

	if (!values_name_tls_secret(values) && str_equal(wanted, present))
		return 0;
	strv_take(&reads.paths, kube_object_path(KUBE_SECRETS, request->namespace_name, wanted));
	if (moves)
		strv_take(&reads.paths, kube_object_path(KUBE_SECRETS, request->namespace_name, present));
	existing->tls = (struct deploy_secret){ 0 };
	if (deploy_reads_send(&reads, source, err) < 0 || take_secret(&reads.calls[0], &existing->tls, err) < 0)
		return err_wrap(err, "secret/%s", wanted);
	take_tls(reads.calls[0].json, request, existing);
	if (json_get(values, VALUES_ISSUER))
		existing->renewer = "cert-manager";
	else if (!existing->renewer && values_name_tls_secret(values))
		existing->renewer = "another tool";
	if (!moves)
		return 0;
	mounted = &reads.calls[1];
	if (deploy_has_servers(existing) && manifest_tls_of(existing->config) != MANIFEST_TLS_OFF &&
	    err_move(err, &mounted->err) < 0)
		return err_wrap(err, "cannot determine which CA the servers trust: secret/%s", present);
	existing->mounted.name = TAKE(present);
	existing->mounted.bundle = secret_value(mounted->json, MANIFEST_KEY_AUTHORITY);
	existing->mounted.certificate = secret_value(mounted->json, MANIFEST_KEY_CERTIFICATE);
	return 0;
}

/* ----------------------------------------------------------------------------------------- reading */

static int take_existing(struct kube_call *calls, const struct deploy_request *request,
                         struct deploy_existing *existing, struct err *err)
{
	if (calls[READ_NAMESPACE].err.kind == ERR_NOT_FOUND)
		return no_namespace(request, err);
	/*
	 * Users often lack permission to read namespaces. In that case, a later request reveals whether the namespace
	 * exists.
	 */
	if (calls[READ_NAMESPACE].err.kind != ERR_FORBIDDEN && err_move(err, &calls[READ_NAMESPACE].err) < 0)
		return -1;
	existing->assigns_ids = pod_ids_are_assigned(calls[READ_NAMESPACE].json);
	if (was_found(&calls[READ_SET], err))
		existing->set = TAKE(calls[READ_SET].json);
	else if (err_is_set(err))
		return err_wrap(err, "statefulset.apps/%s", request->name);
	if (was_found(&calls[READ_CONFIG], err) ? expect_config(calls[READ_CONFIG].json, &existing->shared, err) < 0
	                                        : err_is_set(err))
		return err_wrap(err, "configmap/%s-server", request->name);
	if (take_secrets(calls, request->name, existing, err) < 0)
		return -1;
	/*
	 * The user may have created a ConfigMap named NAME-ca, or may have a Role for an earlier plugin release that
	 * does not grant access to that ConfigMap. Neither case is an error. deploy then does not write the ConfigMap.
	 */
	if (calls[READ_PUBLISHED].err.kind == ERR_FORBIDDEN)
		existing->unpublished = "permission denied (verb \"get\")";
	else if (calls[READ_PUBLISHED].json && !manifest_is_ours(calls[READ_PUBLISHED].json))
		existing->unpublished = "it was not created by kubectl consul";
	existing->record_known = calls[READ_RECORD].err.kind != ERR_FORBIDDEN;
	if (existing->record_known && !was_found(&calls[READ_RECORD], err) && err_is_set(err))
		return err_wrap(err, "configmap/%s" RECORD_SUFFIX, request->name);
	existing->record = TAKE(calls[READ_RECORD].json);
	take_tls(calls[READ_TLS].json, request, existing);
	existing->state = existing->set ? DEPLOY_LIVE : DEPLOY_NEW;
	return deploy_take_set(request, existing, err);
}

static int read_named(const struct deploy_source *source, const struct deploy_request *request,
                      struct deploy_existing *existing, struct err *err)
{
	_cleanup_(deploy_reads_release) struct deploy_reads reads = { 0 };

	strv_take(&reads.paths, kube_object_path(KUBE_NAMESPACES, NULL, request->namespace_name));
	for (int i = READ_SET; i < READS; i++) {
		_cleanup_free_ char *name = xasprintf("%s%s", request->name, named[i].suffix);

		strv_take(&reads.paths, kube_object_path(named[i].resource, request->namespace_name, name));
	}
	return deploy_reads_send(&reads, source, err) < 0 ? -1 : take_existing(reads.calls, request, existing, err);
}

int deploy_read_existing(struct kube_client *client, const struct deploy_request *request, int64_t deadline_ms,
                         struct deploy_existing *ret, struct err *err)
{
	const struct deploy_source source = deploy_source_kube(client, deadline_ms);

	if (read_named(&source, request, ret, err) < 0)
		return -1;
	return ret->set ? read_named_tls(&source, request, ret, err) : 0;
}

/* --------------------------------------------------------------------- the objects that deploy can apply */

/* Renders every object that any stage may apply. Only their kinds and names matter. */
static cJSON *render_candidates(const struct deploy_request *request, const struct deploy_existing *existing)
{
	struct manifest_settings settings = deploy_resolve(request, existing);
	char nothing[] = "";
	const struct key_pair pair = { .certificate = nothing };
	const struct manifest_tokens tokens = { nothing, nothing, nothing, nothing };

	if (request->values)
		settings.values = request->values;
	if (request->rollback || manifest_tls_of(existing->config) != MANIFEST_TLS_OFF)
		settings.tls = MANIFEST_TLS_ON;
	settings.acls = MANIFEST_ACLS_DENY;
	settings.bundle = existing->unpublished ? NULL : nothing;
	settings.secrets = (struct manifest_secrets){
		.authority = &pair, .server = &pair, .tokens = &tokens, .license = request->license ? nothing : NULL
	};
	return manifest_render(&settings);
}

/*
 * Moves the objects in the array `rendered` to `list`, except for those that are already in `known`. Takes ownership of
 * `rendered`.
 */
static void add_unknown(cJSON *rendered, const struct apply_list *known, struct apply_list *list)
{
	_cleanup_json_ cJSON *array = rendered;

	while (json_first(array)) {
		_cleanup_json_ cJSON *json = cJSON_DetachItemFromArray(array, 0);

		if (!apply_list_find(known, json_string_at(json, "kind"), json_string_at(json, "metadata.name")))
			apply_list_add(list, TAKE(json));
	}
}

/*
 * Fills existing->objects, and determines their API paths. Objects that only the previous values needed get their paths
 * without API discovery. Such an object can be a Certificate, and discovery would fail for it if cert-manager has been
 * uninstalled.
 */
static int locate_objects(const struct deploy_source *source, const struct deploy_request *request,
                          struct deploy_existing *existing, struct err *err)
{
	_cleanup_(apply_list_release) struct apply_list former = APPLY_LIST_INIT;
	struct apply_list *objects = &existing->objects;

	add_unknown(render_candidates(request, existing), objects, objects);
	if (apply_locate(source->client, MANIFEST_MANAGED_BY, objects, request->namespace_name, source->deadline_ms,
	                 err) < 0)
		return err->kind == ERR_INVALID && apply_list_find(objects, "Certificate", NULL)
		           ? err_hint(err, VALUES_ISSUER " needs cert-manager: install it first")
		           : -1;
	if (json_get(existing->values, VALUES_ISSUER) || json_get(existing->values, VALUES_NETWORK_POLICY) ||
	    json_get(existing->values, VALUES_UI))
		add_unknown(deploy_render_present(request, existing), objects, &former);
	if (apply_locate(NULL, MANIFEST_MANAGED_BY, &former, request->namespace_name, source->deadline_ms, err) < 0)
		return -1;
	apply_list_move(objects, &former);
	return 0;
}

/*
 * Reads the live version of each object. A Secret that the user lacks permission to read is treated as missing. If the
 * cluster is assumed to be new, any unreadable object is treated as missing.
 */
static int read_objects(const struct deploy_source *source, struct deploy_existing *existing, struct err *err)
{
	_cleanup_(deploy_reads_release) struct deploy_reads reads = { 0 };

	ARRAY_FOR_EACH (object, existing->objects.items, existing->objects.count)
		strv_add(&reads.paths, object->path);
	if (deploy_reads_send(&reads, source, err) < 0)
		return -1;
	for (size_t i = 0; i < existing->objects.count; i++) {
		struct apply_object *object = &existing->objects.items[i];
		struct kube_call *call = &reads.calls[i];
		const bool may_fail =
		    existing->is_blind || (call->err.kind == ERR_FORBIDDEN && apply_is_kind(object, "Secret"));

		if (!may_fail && !was_found(call, err) && err_is_set(err))
			return err_wrap(err, "%s", object->resource);
		object->live = TAKE(call->json);
	}
	return 0;
}

/* Lists the PVCs of a live cluster. They are used only for a warning, so the list may fail. */
static int read_claims(const struct deploy_source *source, const struct deploy_request *request,
                       struct deploy_existing *existing, struct err *err)
{
	_cleanup_(deploy_reads_release) struct deploy_reads reads = { 0 };

	if (existing->state != DEPLOY_LIVE)
		return 0;
	strv_take(&reads.paths, kube_list_path(KUBE_CLAIMS, request->namespace_name, NULL));
	if (deploy_reads_send(&reads, source, err) < 0)
		return -1;
	existing->data.claims = TAKE(reads.calls[0].json);
	return 0;
}

int deploy_read_cluster(const struct deploy_source *source, const struct deploy_request *request,
                        struct deploy_existing *ret, struct err *err)
{
	if (read_named(source, request, ret, err) < 0)
		return -1;
	if (!ret->set && request->rollback)
		return err_set(err, ERR_NOT_FOUND,
		               "statefulset.apps/%s does not exist, so there is nothing to roll back", request->name);
	if ((!ret->set && deploy_read_former(source, request, ret, err) < 0) ||
	    read_named_tls(source, request, ret, err) < 0)
		return -1;
	/* Nothing more is read for a StatefulSet of another tool, because deploy_want refuses it. */
	if (ret->set && !manifest_is_ours(ret->set))
		return 0;
	if ((request->rollback && deploy_read_earlier(source, ret, err) < 0) ||
	    read_claims(source, request, ret, err) < 0 || deploy_read_members(source, request, ret, err) < 0 ||
	    locate_objects(source, request, ret, err) < 0)
		return -1;
	return read_objects(source, ret, err);
}

int deploy_assume_new(struct kube_client *client, const struct deploy_request *request, int64_t deadline_ms,
                      struct deploy_existing *ret, struct err *err)
{
	const struct deploy_source source = deploy_source_kube(client, deadline_ms);

	ret->is_blind = true;
	ret->gossip = ret->authority = ret->tls = ret->acl = ret->bootstrap = (struct deploy_secret){ .known = true };
	ret->cluster_domain = xstrdup_null(request->given.cluster_domain);
	if (locate_objects(&source, request, ret, err) < 0)
		return -1;
	return client ? read_objects(&source, ret, err) : 0;
}
