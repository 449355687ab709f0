/* This file reads the existing objects of a cluster before a deploy. */
#include "consul/definition/existing.h"

#include <stdlib.h>

#include "consul/definition/record_configmap.h"
#include "consul/manifest/host_ports.h"
#include "consul/manifest/manifest.h"
#include "consul/manifest/pod.h"
#include "consul/manifest/values.h"
#include "consul/model/inventory/ca_copies.h"
#include "consul/model/settings/bootstrap_expect.h"
#include "consul/model/stored_format.h"
#include "consul/model/tls/certificate.h"
#include "consul/model/tls/client_copy.h"
#include "consul/model/labels.h"
#include "consul/model/tls/tls_secret.h"
#include "kube/objects/secret.h"
#include "kube/objects/sync_marks.h"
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
	READ_SCHEDULE_COPY,
	READ_SCHEDULE,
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
	[READ_SCHEDULE_COPY] = { KUBE_CONFIGMAPS, "-snapshot" },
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
	cJSON_Delete(existing->selected_pods);
	cJSON_Delete(existing->services);
	err_release(&existing->services_err);
	cJSON_Delete(existing->record);
	apply_list_release(&existing->objects);
	free(existing->earlier.name);
	cJSON_Delete(existing->earlier.lease);
	cJSON_Delete(existing->earlier.template);
	cJSON_Delete(existing->earlier.values);
	cJSON_Delete(existing->data.claims);
	free(existing->schedule.unread);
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
	if (stored_format_of(existing->set) > STORED_FORMAT_CURRENT)
		return err_hint(err, "a newer plugin has stored these values; upgrade the plugin");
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
	_cleanup_json_ cJSON *marks = sync_marks_protect();

	for (size_t i = 0; i < ARRAY_SIZE(secrets); i++)
		if (take_secret(&calls[secrets[i].which], secrets[i].secret, err) < 0)
			return err_wrap(err, "secret/%s%s", name, named[secrets[i].which].suffix);
	existing->authority_pair.certificate = secret_value(calls[READ_AUTHORITY].json, MANIFEST_KEY_CERTIFICATE);
	existing->authority_pair.key = secret_value(calls[READ_AUTHORITY].json, MANIFEST_KEY_KEY);
	existing->has_own_gossip_key = manifest_is_ours(calls[READ_GOSSIP].json);
	existing->is_synced = apply_is_part(marks, json_at(calls[READ_GOSSIP].json, "metadata.annotations"));
	existing->has_token_file = !migration_is_pending(MIGRATION_TOKEN_FILE, calls[READ_ACL].json);
	existing->serves_recovery =
	    tokens && (strstr(tokens, "\"agent_master\"") || strstr(tokens, "\"agent_recovery\""));
	existing->stores_recovery = json_at(calls[READ_BOOTSTRAP].json, "data|" MANIFEST_KEY_RECOVERY);
	if (manifest_is_ours(calls[READ_AGENTS].json)) {
		existing->agents_certificate = secret_value(calls[READ_AGENTS].json, MANIFEST_KEY_CERTIFICATE);
		existing->agents_may_lag = json_at(calls[READ_AGENTS].json, "data|" AGENT_PREVIOUS_KEY);
	}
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
	existing->tls_object = json_object("metadata", json_copy_at(secret, "metadata"), NULL);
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

bool deploy_is_of_former_issuer(const cJSON *secret, const char *name, const cJSON *values)
{
	const char *wanted = json_string_at(json_get(values, VALUES_ISSUER), "name");
	const char *issuer = json_string_at(secret, "metadata.annotations|cert-manager.io/issuer-name");

	return wanted && issuer && !str_equal(issuer, wanted) &&
	       str_equal(json_string_at(secret, "metadata.annotations|cert-manager.io/certificate-name"), name);
}

int deploy_read_named_tls(const struct deploy_source *source, const struct deploy_request *request,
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
	if (!existing->set && deploy_is_of_former_issuer(reads.calls[0].json, request->name, values))
		existing->tls = (struct deploy_secret){ .known = true };
	take_tls(existing->tls.there ? reads.calls[0].json : NULL, request, existing);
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

static void take_schedule(const struct kube_call *calls, struct deploy_existing *existing)
{
	const struct kube_call *cron_job = &calls[READ_SCHEDULE];

	existing->schedule.is_absent = cron_job->err.kind == ERR_NOT_FOUND;
	existing->schedule.is_ours = manifest_is_ours(cron_job->json);
	existing->schedule.has_copy = manifest_is_ours(calls[READ_SCHEDULE_COPY].json);
	if (err_is_set(&cron_job->err) && !existing->schedule.is_absent)
		existing->schedule.unread = xstrdup(cron_job->err.message);
}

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
	/* A failed request says nothing about its object, and each of these objects affects what deploy writes. */
	for (int i = READ_SET; i <= READ_SCHEDULE; i++)
		if (err_is_transient(&calls[i].err))
			return err_move(err, &calls[i].err);
	take_schedule(calls, existing);
	existing->record_known = calls[READ_RECORD].err.kind != ERR_FORBIDDEN;
	if (existing->record_known && !was_found(&calls[READ_RECORD], err) && err_is_set(err))
		return err_wrap(err, "configmap/%s" RECORD_SUFFIX, request->name);
	existing->record = TAKE(calls[READ_RECORD].json);
	take_tls(calls[READ_TLS].json, request, existing);
	existing->is_ca_published =
	    !existing->unpublished && existing->bundle &&
	    str_equal(json_string_at(calls[READ_PUBLISHED].json, "data|" MANIFEST_KEY_AUTHORITY), existing->bundle);
	existing->state = existing->set ? DEPLOY_LIVE : DEPLOY_NEW;
	return deploy_take_set(request, existing, err);
}

int deploy_read_named(const struct deploy_source *source, const struct deploy_request *request,
                      struct deploy_existing *existing, struct err *err)
{
	_cleanup_(deploy_reads_release) struct deploy_reads reads = { 0 };
	_cleanup_free_ char *cron_job = schedule_cron_job_name(request->name);

	strv_take(&reads.paths, kube_object_path(KUBE_NAMESPACES, NULL, request->namespace_name));
	for (int i = READ_SET; i < READ_SCHEDULE; i++) {
		_cleanup_free_ char *name = xasprintf("%s%s", request->name, named[i].suffix);

		strv_take(&reads.paths, kube_object_path(named[i].resource, request->namespace_name, name));
	}
	strv_take(&reads.paths, kube_object_path(KUBE_CRONJOBS, request->namespace_name, cron_job));
	return deploy_reads_send(&reads, source, err) < 0 ? -1 : take_existing(reads.calls, request, existing, err);
}

int deploy_read_existing_from(const struct deploy_source *source, struct command_target target,
                              struct deploy_existing *ret, struct err *err)
{
	const struct deploy_request request = deploy_without_changes(target);

	if (deploy_read_named(source, &request, ret, err) < 0)
		return -1;
	return ret->set ? deploy_read_named_tls(source, &request, ret, err) : 0;
}

int deploy_read_existing(struct kube_client *client, struct command_target target, int64_t deadline_ms,
                         struct deploy_existing *ret, struct err *err)
{
	const struct deploy_source source = deploy_source_kube(client, deadline_ms);

	return deploy_read_existing_from(&source, target, ret, err);
}
