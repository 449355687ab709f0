/* consul/definition/existing.h - reads the Kubernetes objects that a cluster has before a deploy. */
#ifndef CONSUL_DEFINITION_EXISTING_H
#define CONSUL_DEFINITION_EXISTING_H

#include "consul/definition/request.h"
#include "consul/definition/source.h"
#include "consul/model/labels.h"
#include "kube/apply/apply.h"
#include "util/json.h"

/*
 * This StatefulSet annotation stores the value of --cluster-domain, so that a later run can put the domain in the DNS
 * names of a new certificate. The annotation is absent for the default domain.
 */
#define DEPLOY_ANNOTATION_DOMAIN MANIFEST_ANNOTATION_PREFIX "cluster-domain"

struct deploy_secret {
	bool known; /* True if the user was allowed to check whether the Secret exists. */
	bool there;
};

enum deploy_state {
	DEPLOY_NEW,      /* An earlier cluster left no record, revision or pod, or its pods and data were deleted. */
	DEPLOY_LIVE,     /* The StatefulSet exists. */
	DEPLOY_STOPPED,  /* The StatefulSet and its pods were deleted. Its PVCs remain, or cannot be listed. */
	DEPLOY_ORPHANED, /* The StatefulSet was deleted, and its pods still exist. */
};

/* This struct describes the PVCs of servers whose StatefulSet no longer exists. */
struct deploy_data {
	cJSON *claims;   /* All PVCs in the namespace, or NULL if the user cannot list them. */
	bool known;      /* The user has permission to list PVCs. */
	int64_t servers; /* The highest ordinal with data, plus one. */
	bool labelled;   /* The PVC with the highest ordinal has this cluster's instance label. */
	char *size, *class;
};

/*
 * This struct describes the existing cluster, and owns its members. A pointer is NULL if the object or value does not
 * exist. The struct must be zero-initialized.
 */
struct deploy_existing {
	enum deploy_state state;
	bool is_blind;    /* The cluster is assumed to be new: see deploy_assume_new. */
	bool assigns_ids; /* The namespace has a range of user IDs from OpenShift. */
	bool has_own_gossip_key; /* The plugin created the Secret NAME-gossip. */
	bool is_synced;   /* The keys are protected from pruning, so a render supplies the other objects. */
	struct {
		bool is_absent;   /* The snapshot CronJob is known not to exist. */
		bool is_ours;     /* The CronJob exists, and the plugin created it. */
		bool has_copy;    /* The ConfigMap in which `uninstall` keeps the schedule exists. */
		char *unread;     /* Why the CronJob could not be read, or NULL. */
	} schedule;
	cJSON *set;       /* The live StatefulSet, or else a reconstruction of the deleted one. */
	cJSON *config;    /* Consul's configuration, from the pod template or else from the ConfigMap. */
	bool annotated;   /* The pod template contains the configuration in its annotations. */
	cJSON *extra;
	cJSON *shared; /* The configuration in the ConfigMap. */
	cJSON *values;
	/* Ports that pods still use, although the values no longer specify them (consul/manifest/host_ports.h). */
	cJSON *former_ports;
	cJSON *pods;         /* The list of the cluster's pods; read only if host ports are involved. */
	/* The list of the server pods; read only if Services share a selector, and NULL if it cannot be read. */
	cJSON *selected_pods;
	cJSON *services;         /* The list of the namespace's Services; read only if pods may get new labels. */
	struct err services_err; /* Why that list could not be read. */
	cJSON *record;      /* The record ConfigMap (consul/definition/record_configmap.h). */
	bool record_known;  /* The user has permission to read the record ConfigMap. */
	struct apply_list objects; /* All objects that a stage may apply or delete, with their paths and live versions. */

	struct deploy_secret gossip, authority, tls, acl, bootstrap;
	/*
	 * Whether the Secret NAME-acl has the key MANIFEST_AGENT_FILE_1_11, the token configuration for Consul 1.11 and
	 * later.
	 */
	bool has_token_file;
	bool gets_token_file;     /* STAGE_TOKEN_FILE can still add that key before any server restarts. */
	bool serves_recovery;     /* NAME-acl contains a recovery token */
	bool stores_recovery;     /* NAME-acl-bootstrap contains a recovery token */
	struct key_pair authority_pair;   /* From NAME-ca. */
	char *bundle, *certificate, *key; /* From the TLS Secret that the servers will use. */
	cJSON *tls_object;                /* The metadata of that Secret. */
	/* The tool that renews the TLS Secret (a static string), or NULL if the plugin does. */
	const char *renewer;
	struct {
		char *name, *bundle, *certificate;
	} mounted;                /* The TLS Secret that the servers use now, if they are about to switch to another one. */
	char *agents_certificate; /* From the Secret NAME-agent, if the plugin created that Secret. */
	bool agents_may_lag;      /* That Secret has AGENT_PREVIOUS_KEY. */
	bool is_ca_published;     /* The ConfigMap NAME-ca is the plugin's, and has the ca.crt of NAME-tls. */
	const char *unpublished;  /* Why deploy does not write the ConfigMap NAME-ca (static). */
	struct strv certified_names;
	char *certified_datacenter, *certified_domain; /* Derived from certified_names. */
	char *cluster_domain; /* The DNS domain, from the request, the certificate, or an earlier request. */

	/* Except for data.claims, the following members are set only if there is no live StatefulSet. */
	struct deploy_data data;
	cJSON *former_claim; /* The deleted StatefulSet's PVC template, without the changes in the request. */
	int64_t stopped_s;   /* For DEPLOY_STOPPED, when the servers stopped, in seconds since 1970, or 0 if that is unknown. */
	bool has_old_pods;   /* The remaining pods may have a different pod template than `set`. */
	bool known_by_pod;   /* `set` was rebuilt from a remaining pod, so only its image and configuration are known. */

	/* These members are set only for a rollback. */
	struct {
		cJSON *values; /* The run values to restore (tasks/deploy/read/last_run.h). */
		/* A ControllerRevision whose pod template has those values, and is restored exactly. Usually NULL. */
		char *name;
		cJSON *template;
		bool drops_edit; /* Restoring the template removes a manual edit. */
		enum { UNDOES_RUN, UNDOES_EDIT, UNDOES_PAUSE, UNDOES_REST } undoes; /* REST: a rollback is resumed. */
		cJSON *lease; /* The Lease with the journal, or NULL if it is missing or unreadable. */
	} earlier;
};

/*
 * Reads the namespace, the live StatefulSet, and the cluster's ConfigMaps and Secrets. Unlike deploy_read_cluster, it
 * does not reconstruct a deleted StatefulSet, and does not fill ret->objects.
 */
int deploy_read_existing(struct kube_client *client, struct command_target target, int64_t deadline_ms,
			 struct deploy_existing *ret, struct err *err) __attribute__((warn_unused_result));

/* Works like deploy_read_existing, with any source. */
int deploy_read_existing_from(const struct deploy_source *source, struct command_target target,
			      struct deploy_existing *ret, struct err *err) __attribute__((warn_unused_result));

/*
 * Returns whether cert-manager wrote the Secret for the Certificate `name` with another issuer than the one in `values`.
 * That can happen even after a failed deploy has deleted both objects. cert-manager replaces the contents as soon as the
 * Certificate is applied, so a new cluster treats the Secret as missing.
 */
bool deploy_is_of_former_issuer(const cJSON *secret, const char *name, const cJSON *values);

/*
 * These functions are the two halves of deploy_read_existing. The second reads the TLS Secrets that the stored or
 * requested values specify in place of NAME-tls.
 */
int deploy_read_named(const struct deploy_source *source, const struct deploy_request *request,
		      struct deploy_existing *existing, struct err *err) __attribute__((warn_unused_result));
int deploy_read_named_tls(const struct deploy_source *source, const struct deploy_request *request,
			  struct deploy_existing *existing, struct err *err) __attribute__((warn_unused_result));

/* Extracts Consul's configuration and the stored values from existing->set, and stores them in `existing`. */
int deploy_take_set(const struct deploy_request *request, struct deploy_existing *existing, struct err *err)
	__attribute__((warn_unused_result));

void deploy_existing_release(struct deploy_existing *existing);

/*
 * Returns whether servers of this cluster might still be running. If so, any new settings must be compatible with those
 * servers.
 */
static inline bool deploy_has_servers(const struct deploy_existing *existing)
{
	return existing->state == DEPLOY_LIVE || existing->state == DEPLOY_ORPHANED;
}

/* Returns whether the StatefulSet has the mark of a pause, which may be left over from a change that has ended. */
static inline bool deploy_has_pause_mark(const struct deploy_existing *existing)
{
	return existing->state == DEPLOY_LIVE && json_at(existing->set, "metadata.annotations|" MANIFEST_ANNOTATION_PAUSED);
}

/* Returns whether the servers use TLS and the request moves their certificate to a different Secret. */
bool deploy_moves_certificate(const struct deploy_existing *existing);

/* Returns the first PVC template of a StatefulSet. The result is borrowed from set. */
const cJSON *deploy_live_claim(const cJSON *set);

#endif
