/* The parts of deploy_read_cluster and deploy_want. Functions that return int fail with ERR_REFUSED and a hint. */
#ifndef CONSUL_DEPLOY_PARTS_H
#define CONSUL_DEPLOY_PARTS_H

#include "consul/deploy/wanted.h"
#include "consul/model/labels.h"
#include "consul/security/client_credentials.h"
#include "util/json.h"

/* The StatefulSet's annotation with --cluster-domain, for a certificate that is created later. Absent for the default. */
#define DEPLOY_ANNOTATION_DOMAIN MANIFEST_ANNOTATION_PREFIX "cluster-domain"

/* ------------------------------------------------------------------------------------------- existing.c */

/* GET requests that are sent together. Starts as zeros. */
struct deploy_reads {
	struct strv paths;
	struct kube_call *calls; /* one for each path */
};

int deploy_reads_send(struct deploy_reads *reads, const struct deploy_source *source, struct err *err)
	__attribute__((warn_unused_result));
void deploy_reads_release(struct deploy_reads *reads);

/* Reads the configuration and the values out of existing->set. */
int deploy_take_set(const struct deploy_request *request, struct deploy_existing *existing, struct err *err)
	__attribute__((warn_unused_result));

/* ------------------------------------------------------------------------------ recreate.c, rollback.c */

/* If a deleted StatefulSet has left data or pods, sets existing->set from its record, its newest revision or a pod. */
int deploy_read_former(const struct deploy_source *source, const struct deploy_request *request,
		       struct deploy_existing *existing, struct err *err) __attribute__((warn_unused_result));

/* For data without a record: completes wanted->request from the Secrets and PVCs, and lists what may be forgotten. */
int deploy_complete_request(const struct deploy_existing *existing, struct deploy_wanted *wanted, struct err *err)
	__attribute__((warn_unused_result));

int deploy_read_earlier(const struct deploy_source *source, struct deploy_existing *existing, struct err *err)
	__attribute__((warn_unused_result));
int deploy_want_rollback(const struct deploy_existing *existing, struct deploy_wanted *wanted, struct err *err)
	__attribute__((warn_unused_result));

/* ----------------------------------------------------------------------------- definition.c, wanted.c */

/* Returns the settings of the objects after the last stage. Borrows from both arguments. */
struct manifest_settings deploy_resolve(const struct deploy_request *request, const struct deploy_existing *existing);

/* Returns whether a former cluster must start with its earlier settings before the request can change it. */
bool deploy_starts_unchanged(const struct deploy_request *request, const struct deploy_existing *existing);

/* Sets wanted->definition, and lists its changes. A values file that weakens a setting is a loss. */
void deploy_define(const struct deploy_existing *existing, struct deploy_wanted *wanted);

/* Like deploy_want, for the cluster as it was. */
int deploy_want_unchanged(const struct deploy_request *request, const struct deploy_existing *existing,
			  struct deploy_wanted *ret, struct err *err) __attribute__((warn_unused_result));

/* Adds the objects of these settings, in the order and with the live versions of existing->objects. */
void deploy_add_objects(const struct manifest_settings *settings, const struct deploy_existing *existing,
			struct apply_list *list);

/* --------------------------------------------------------------------------------------- user_changes.c */

/* Sets the values and Consul settings of wanted->settings. What the values file no longer has is a loss. */
void deploy_take_values(const struct deploy_existing *existing, struct deploy_wanted *wanted);

/* Returns the objects that a deploy without options would render, without Secrets. The caller frees the array. */
cJSON *deploy_render_present(const struct deploy_request *request, const struct deploy_existing *existing)
	__attribute__((warn_unused_result));

/*
 * Renders the objects, and keeps what users and other tools have set in them (consul/manifest/merge.h). Adds what is overwritten
 * to losses, and what differs but stays to kept. Servers keep their names of Consul settings until their template changes anyway.
 */
void deploy_render(const struct deploy_request *request, const struct deploy_existing *existing,
		   struct manifest_settings settings, struct deploy_objects *ret, struct strv *losses, struct strv *kept);

/* ----------------------------------------------------------------------------------------- changeover.c */

/* Sets existing->pods if the cluster has host ports, gets them, or still has former ports. */
int deploy_read_members(const struct deploy_source *source, const struct deploy_request *request,
			struct deploy_existing *existing, struct err *err) __attribute__((warn_unused_result));

/* Sets wanted->changeover, and the former ports in wanted->settings. The values must be set already. */
void deploy_want_addresses(const struct deploy_existing *existing, struct deploy_wanted *wanted);

/* Returns whether the servers get another kind of address, or other ports. */
bool deploy_changes_addresses(const struct deploy_existing *existing, const struct deploy_wanted *wanted);

/* ------------------------------------------------------------------------------------------ immutable.c */

/* Checks that the request changes nothing that a deploy never changes. */
int deploy_check_existing(const struct deploy_request *request, const struct deploy_existing *existing, struct err *err)
	__attribute__((warn_unused_result));

/* Checks that no object belongs to another tool or cluster, and that no Service changes its address. */
int deploy_check_objects(const struct deploy_request *request, const struct apply_list *objects, struct err *err)
	__attribute__((warn_unused_result));

/* Checks that Consul Enterprise has a license. */
int deploy_check_license(const struct deploy_existing *existing, const struct manifest_settings *settings, struct err *err)
	__attribute__((warn_unused_result));

/* Refuses an object that belongs to another tool. Returns -1. */
int deploy_refuse_foreign(const char *resource, const cJSON *live, struct err *err);

/* ------------------------------------------------------------------------------ secrets.c, certificates.c */

/*
 * Creates the keys that settings need and existing does not have, and points settings->secrets to them. Fails with
 * ERR_FORBIDDEN if a Secret for TLS or ACLs may exist but cannot be read.
 */
int deploy_make_secrets(const struct deploy_request *request, const struct deploy_existing *existing,
			struct manifest_settings *settings, struct deploy_secrets *ret, struct err *err)
	__attribute__((warn_unused_result));
void deploy_secrets_release(struct deploy_secrets *secrets);

/* Sets wanted->renewal, and everything that depends on another issuer. */
void deploy_want_certificates(const struct deploy_existing *existing, struct deploy_wanted *wanted);

/* Checks that servers can use a TLS Secret that they have not used before. */
int deploy_check_certificate(const struct deploy_request *request, const struct deploy_existing *existing,
			     const struct manifest_settings *settings, struct err *err) __attribute__((warn_unused_result));

/* Checks that servers with that Secret and the running servers trust each other. */
int deploy_check_trust(const struct deploy_existing *existing, const struct manifest_settings *settings, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Reads a running cluster of deploy, and returns its settings as they are in effect. The settings borrow from ret_existing.
 * Fails with ERR_REFUSED if another tool has created the cluster.
 */
int deploy_read_for_clients(struct kube_client *client, const struct deploy_request *request, int64_t deadline_ms,
			    struct deploy_existing *ret_existing, struct manifest_settings *ret_settings, struct err *err)
	__attribute__((warn_unused_result));

/* Sets the CA that signs the client agents' certificate in keys, all borrowed: the user's CA, or else NAME-ca. */
int deploy_find_agents_authority(const struct deploy_request *request, const struct deploy_existing *existing,
				 struct client_credentials_request *keys, struct err *err) __attribute__((warn_unused_result));

/* Checks that the servers trust the user's CA, when another tool issues the servers' own certificate. */
int deploy_check_agents_authority(const struct deploy_request *request, const struct deploy_existing *existing,
				  struct err *err) __attribute__((warn_unused_result));

#endif
