/*
 * This header declares the internal parts of deploy_read_cluster and deploy_want. When a function refuses the request,
 * it fails with ERR_REFUSED and a hint.
 */
#ifndef CONSUL_DEPLOY_PARTS_H
#define CONSUL_DEPLOY_PARTS_H

#include "consul/deploy/wanted.h"
#include "consul/model/labels.h"
#include "consul/security/client_credentials.h"
#include "util/json.h"

/*
 * This StatefulSet annotation stores the value of --cluster-domain, so that a later run can put the domain in the DNS
 * names of a new certificate. The annotation is absent for the default domain.
 */
#define DEPLOY_ANNOTATION_DOMAIN MANIFEST_ANNOTATION_PREFIX "cluster-domain"

/* ------------------------------------------------------------------------------------------- existing.c */

/* This struct holds GET requests that are sent together. It must be zero-initialized. */
struct deploy_reads {
	struct strv paths;
	struct kube_call *calls; /* One for each path. */
};

int deploy_reads_send(struct deploy_reads *reads, const struct deploy_source *source, struct err *err)
	__attribute__((warn_unused_result));
void deploy_reads_release(struct deploy_reads *reads);

/* Extracts Consul's configuration and the stored values from existing->set, and stores them in `existing`. */
int deploy_take_set(const struct deploy_request *request, struct deploy_existing *existing, struct err *err)
	__attribute__((warn_unused_result));

/* ------------------------------------------------------------------------------ recreate.c, rollback.c */

/*
 * If a deleted StatefulSet has left data or pods behind, reconstructs existing->set from the record ConfigMap, the
 * newest ControllerRevision, or a pod.
 */
int deploy_read_former(const struct deploy_source *source, const struct deploy_request *request,
		       struct deploy_existing *existing, struct err *err) __attribute__((warn_unused_result));

/*
 * Handles a deploy that might reuse the data of an earlier cluster whose record ConfigMap is missing. Infers settings
 * that wanted->request omits from the remaining Secrets and PVCs. Adds the earlier settings that might be lost to
 * wanted->losses.
 */
int deploy_complete_request(const struct deploy_existing *existing, struct deploy_wanted *wanted, struct err *err)
	__attribute__((warn_unused_result));

int deploy_read_earlier(const struct deploy_source *source, struct deploy_existing *existing, struct err *err)
	__attribute__((warn_unused_result));
int deploy_want_rollback(const struct deploy_existing *existing, struct deploy_wanted *wanted, struct err *err)
	__attribute__((warn_unused_result));

/* ----------------------------------------------------------------------------- definition.c, wanted.c */

/*
 * Returns the settings for rendering the objects, with the options from the request applied. The result has the stored
 * values and, if the cluster exists, its current number of servers. It borrows from both arguments.
 */
struct manifest_settings deploy_resolve(const struct deploy_request *request, const struct deploy_existing *existing);

/*
 * Applies to a cluster whose StatefulSet was deleted. Returns whether deploy must first recreate the StatefulSet with
 * its earlier settings, and make the requested changes only afterward.
 */
bool deploy_starts_unchanged(const struct deploy_request *request, const struct deploy_existing *existing);

/*
 * Sets wanted->definition, and lists the changed settings in wanted->changes. If the values file weakens a setting, the
 * change is also added to wanted->losses.
 */
void deploy_define(const struct deploy_existing *existing, struct deploy_wanted *wanted);

/* Works like deploy_want, but keeps the settings that the cluster had before its StatefulSet was deleted. */
int deploy_want_unchanged(const struct deploy_request *request, const struct deploy_existing *existing,
			  struct deploy_wanted *ret, struct err *err) __attribute__((warn_unused_result));

/*
 * Renders the objects for these settings and adds them to list. Their order and their live versions come from
 * existing->objects.
 */
void deploy_add_objects(const struct manifest_settings *settings, const struct deploy_existing *existing,
			struct apply_list *list);

/* --------------------------------------------------------------------------------------- user_changes.c */

/*
 * Applies the requested values file and Consul configuration to wanted->settings. If the cluster's stored values
 * contain an entry that the new file omits, that entry is reported in wanted->losses.
 */
void deploy_take_values(const struct deploy_existing *existing, struct deploy_wanted *wanted);

/* Returns the objects that a deploy without options would render, without Secrets. The caller frees the array. */
cJSON *deploy_render_present(const struct deploy_request *request, const struct deploy_existing *existing)
	__attribute__((warn_unused_result));

/*
 * Renders the objects, and preserves the fields that users and other tools have set in them (consul/manifest/merge.h).
 * Such a field is added to `losses` if it is overwritten. It is added to `kept` if it is preserved and differs from the
 * rendered value.
 *
 * If Consul has renamed a setting, the configuration keeps the old name, so that the new name alone does not restart
 * the servers. The new name is used once the pod template changes for another reason.
 */
void deploy_render(const struct deploy_request *request, const struct deploy_existing *existing,
		   struct manifest_settings settings, struct deploy_objects *ret, struct strv *losses, struct strv *kept);

/* ----------------------------------------------------------------------------------------- changeover.c */

/*
 * Reads the cluster's pods into existing->pods, but only if the cluster has host ports, is about to get them, or still
 * has ports from before a change.
 */
int deploy_read_members(const struct deploy_source *source, const struct deploy_request *request,
			struct deploy_existing *existing, struct err *err) __attribute__((warn_unused_result));

/*
 * Sets wanted->changeover, and stores in wanted->settings the old ports that pods still use. wanted->settings.values
 * must be set already.
 */
void deploy_want_addresses(const struct deploy_existing *existing, struct deploy_wanted *wanted);

/* Returns whether the servers switch between pod and node addresses, or get different ports. */
bool deploy_changes_addresses(const struct deploy_existing *existing, const struct deploy_wanted *wanted);

/* ------------------------------------------------------------------------------------------ immutable.c */

/* Checks that the request does not change a setting that deploy cannot change, such as the datacenter. */
int deploy_check_existing(const struct deploy_request *request, const struct deploy_existing *existing, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Checks that no object belongs to another tool or cluster, and that no Service changes its address. ServiceAccounts
 * and Secrets are not checked.
 */
int deploy_check_objects(const struct deploy_request *request, const struct apply_list *objects, struct err *err)
	__attribute__((warn_unused_result));

/* Checks that Consul Enterprise has a license. */
int deploy_check_license(const struct deploy_existing *existing, const struct manifest_settings *settings, struct err *err)
	__attribute__((warn_unused_result));

/* Refuses a request that would disable ACLs. Returns -1. */
int deploy_refuse_without_acls(const struct deploy_request *request, struct err *err);

/* Refuses an object that belongs to another tool. Returns -1. */
int deploy_refuse_foreign(const char *resource, const cJSON *live, struct err *err);

/* ------------------------------------------------------------------------------ secrets.c, certificates.c */

/*
 * Generates the keys, certificates and tokens that `settings` requires and that do not exist yet. Stores them in ret,
 * and points settings->secrets to them. Fails with ERR_FORBIDDEN if the cluster is about to start using a TLS or ACL
 * Secret that the user is not allowed to read. That Secret may already exist, and its contents must not be overwritten.
 */
int deploy_make_secrets(const struct deploy_request *request, const struct deploy_existing *existing,
			struct manifest_settings *settings, struct deploy_secrets *ret, struct err *err)
	__attribute__((warn_unused_result));
void deploy_secrets_release(struct deploy_secrets *secrets);

/* Sets wanted->renewal, and the settings and warnings that depend on an external issuer. */
void deploy_want_certificates(const struct deploy_existing *existing, struct deploy_wanted *wanted);

/*
 * Checks that the servers would be able to use a TLS Secret that already exists. This check is for a Secret that no
 * running server uses yet.
 */
int deploy_check_certificate(const struct deploy_request *request, const struct deploy_existing *existing,
			     const struct manifest_settings *settings, struct err *err) __attribute__((warn_unused_result));

/* Checks that servers with the new TLS Secret and the running servers trust each other's CA. */
int deploy_check_trust(const struct deploy_existing *existing, const struct manifest_settings *settings, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Reads a running cluster that deploy created, and returns the settings that are currently in effect. The settings
 * borrow from ret_existing. Fails with ERR_REFUSED if another tool has created the cluster.
 */
int deploy_read_for_clients(struct kube_client *client, const struct deploy_request *request, int64_t deadline_ms,
			    struct deploy_existing *ret_existing, struct manifest_settings *ret_settings, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Finds the CA that signs the client agents' certificate, and stores the CA in `keys`. This is the user's CA if one was
 * specified, and otherwise the CA in the Secret NAME-ca. `keys` borrows from `request` and `existing`.
 */
int deploy_find_agents_authority(const struct deploy_request *request, const struct deploy_existing *existing,
				 struct client_credentials_request *keys, struct err *err) __attribute__((warn_unused_result));

/*
 * Checks that the servers trust the CA that the user has passed for signing the client agents' certificate. Use this
 * function if another tool issues the servers' own certificate.
 */
int deploy_check_agents_authority(const struct deploy_request *request, const struct deploy_existing *existing,
				  struct err *err) __attribute__((warn_unused_result));

#endif
