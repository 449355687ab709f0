/* consul/deploy/existing.h - reads the Kubernetes objects that a cluster has before a deploy. */
#ifndef CONSUL_DEPLOY_EXISTING_H
#define CONSUL_DEPLOY_EXISTING_H

#include "consul/deploy/request.h"
#include "kube/apply/apply.h"

/* Where the objects are read: the API server, or the simulated cluster of the tests. */
struct deploy_source {
	/* Sends the GET requests at the same time. Each call gets its own result. Fails only when interrupted. */
	int (*get)(const struct deploy_source *source, struct kube_call *calls, size_t count, struct err *err);
	struct kube_client *client; /* also used to look up API versions; may be NULL */
	int64_t deadline_ms;
	void *context;
};

struct deploy_source deploy_source_kube(struct kube_client *client, int64_t deadline_ms);

struct deploy_secret {
	bool known; /* the user may read the Secret */
	bool there;
};

enum deploy_state {
	DEPLOY_NEW,      /* nothing describes an earlier cluster */
	DEPLOY_LIVE,     /* the StatefulSet exists */
	DEPLOY_STOPPED,  /* the StatefulSet was deleted, and its data still exists */
	DEPLOY_ORPHANED, /* the StatefulSet was deleted, and its pods still exist */
};

/* The PVCs of servers that have no StatefulSet. */
struct deploy_data {
	cJSON *claims;   /* all PVCs of the namespace; NULL if the user may not list them */
	bool known;      /* the user may list PVCs */
	int64_t servers; /* the highest ordinal with data, plus one */
	bool labelled;   /* a StatefulSet of deploy has created that PVC */
	char *size, *class;
};

/* Owns its members. A pointer is NULL if the object or value does not exist. Starts as zeros. */
struct deploy_existing {
	enum deploy_state state;
	bool is_blind;    /* the cluster is assumed to be new: see deploy_assume_new */
	bool assigns_ids; /* the namespace has a range of user IDs from OpenShift */
	cJSON *set;       /* the live StatefulSet, or else the former one */
	cJSON *config;    /* from the newest pod template, or from the ConfigMap if the template has no annotations */
	bool annotated;   /* the pod template contains its configuration */
	cJSON *extra;
	cJSON *shared; /* the configuration in the ConfigMap */
	cJSON *values;
	cJSON *former_ports; /* consul/manifest/host_ports.h */
	cJSON *pods;         /* the list of the cluster's pods; read only if host ports are involved */
	cJSON *record;      /* consul/deploy/record_configmap.h */
	bool record_known;  /* the user may read the record */
	struct apply_list objects; /* all objects that a stage may apply or delete, located and with their live versions */

	struct deploy_secret gossip, authority, tls, acl, bootstrap;
	bool has_token_file;      /* NAME-acl contains MANIFEST_AGENT_FILE_1_11 */
	bool gets_token_file;     /* a stage adds that file before any server restarts */
	bool serves_recovery;     /* NAME-acl contains a recovery token */
	bool stores_recovery;     /* NAME-acl-bootstrap contains a recovery token */
	struct key_pair authority_pair;   /* from NAME-ca */
	char *bundle, *certificate, *key; /* from the TLS Secret that the request leads to */
	cJSON *tls_object;                /* the metadata of that Secret */
	const char *renewer;              /* static: tls_secret_renewer of that Secret */
	struct {
		char *name, *bundle, *certificate;
	} mounted;                /* the Secret that the servers use, if that is another one */
	char *agents_certificate; /* from NAME-agent */
	const char *unpublished;  /* static: why deploy does not write the ConfigMap NAME-ca */
	struct strv certified_names;
	char *certified_datacenter, *certified_domain; /* according to those names */
	char *cluster_domain; /* from the request, else from the certificate, else from an earlier request */

	/* Only without a live StatefulSet. */
	struct deploy_data data;
	cJSON *former_claim; /* the PVC template before the request changed it */
	int64_t stopped_s;   /* DEPLOY_STOPPED: record_stopped_s */
	bool has_old_pods;   /* the remaining pods may have another template than set */
	bool known_by_pod;   /* set has only the image and the configuration of the former StatefulSet */

	/* Only for a rollback: the ControllerRevision to restore. */
	struct {
		char *name;
		cJSON *template, *annotations;
	} earlier;
};

/*
 * Reads everything that a deploy depends on. Without a StatefulSet, set is the former one, with the volumes of the request.
 * Fails with ERR_NOT_FOUND if the namespace does not exist, or if there is nothing to roll back to.
 */
int deploy_read_cluster(const struct deploy_source *source, const struct deploy_request *request,
			struct deploy_existing *ret, struct err *err) __attribute__((warn_unused_result));

/* Reads only the live StatefulSet, its configuration and its Secrets. */
int deploy_read_existing(struct kube_client *client, const struct deploy_request *request, int64_t deadline_ms,
			 struct deploy_existing *ret, struct err *err) __attribute__((warn_unused_result));

/* Describes a new cluster, whatever exists, for objects that are only printed or checked. client may be NULL. */
int deploy_assume_new(struct kube_client *client, const struct deploy_request *request, int64_t deadline_ms,
		      struct deploy_existing *ret, struct err *err) __attribute__((warn_unused_result));

void deploy_existing_release(struct deploy_existing *existing);

/* Returns whether servers may be running. Servers with new settings must be able to work with them. */
static inline bool deploy_has_servers(const struct deploy_existing *existing)
{
	return existing->state == DEPLOY_LIVE || existing->state == DEPLOY_ORPHANED;
}

/* Returns whether servers with TLS are to get their certificate from another Secret. */
bool deploy_moves_certificate(const struct deploy_existing *existing);

/* Returns the first PVC template of a StatefulSet. Borrowed. */
const cJSON *deploy_live_claim(const cJSON *set);

#endif
