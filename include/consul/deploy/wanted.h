/*
 * consul/deploy/wanted.h - computes the wanted cluster, which is the set of objects after the last stage, from a
 * request and the existing objects. The functions are pure, except that they generate random keys.
 *
 * Applying the objects never changes the number of servers, existing Secrets, bootstrap_expect, the datacenter or the
 * PVC template. consul/deploy/plan.h has separate stages for the number of servers and for the volumes.
 */
#ifndef CONSUL_DEPLOY_WANTED_H
#define CONSUL_DEPLOY_WANTED_H

#include "consul/deploy/existing.h"
#include "consul/manifest/manifest.h"
#include "consul/model/tls/early_expiry.h"

/* This hint is shown when the agents' certificate expires together with the CA of an external issuer. */
#define DEPLOY_RENEW_ISSUERS_CA "renew the issuer's CA, and run deploy with its files in --tls-ca-cert and --tls-ca-key"

/*
 * This struct describes the certificates that must be reissued, because their names change or because they expire soon.
 */
struct deploy_renewal {
	struct strv added, dropped;
	bool is_due; /* The names change while servers use the certificate, so it is reissued before the apply. */
	bool is_old, agents_are_old; /* The certificate is due for renewal, or (for agents) is from a former CA. */
	bool authority_ends;         /* The CA expires soon. */
	bool has_failed;             /* The renewal failed. The run sets this member. */
	int64_t ends_s;              /* The earliest expiry of a certificate that deploy renews, or 0. */
	int64_t window_s;            /* How long before ends_s deploy renews it. */
	int64_t stored_ends_s;       /* The expiry of the certificate in the servers' Secret, whichever tool renews it. */
	const char *renewer;         /* The name of that tool (static), or NULL if deploy renews the certificate. */
	struct early_expiry early_expiry; /* Empty if renewer is NULL. */
};

/*
 * This struct holds the contents of Secrets that do not exist yet. The contents are wiped when the struct is released.
 */
struct deploy_secrets {
	char *gossip_key;
	struct key_pair authority; /* Without its key if the CA is the user's own. */
	struct key_pair server;
	struct manifest_tokens tokens;
	char *license_secret; /* The name of the license Secret. */
	bool any;
};

/* This struct holds objects that are applied together. */
struct deploy_objects {
	struct apply_list applied; /* In order, with their live versions. */
	struct apply_list removed; /* Created by earlier values, and deleted before the apply. */
	bool takes_over;           /* Some fields belong to other field managers, so the apply is forced. */
};

void deploy_objects_release(struct deploy_objects *objects);

/* A step holds the settings that running servers can change only gradually. */
struct deploy_step {
	enum manifest_tls tls;
	enum manifest_acls acls;
	const char *image; /* Borrowed. */
};

/*
 * This struct describes a change of the values nodeAddresses and hostPorts. consul/manifest/host_ports.h explains the
 * former ports.
 */
struct deploy_changeover {
	cJSON *ports_during;     /* The former ports while the servers are replaced, or NULL. */
	cJSON *ports_after;      /* The former ports in the final objects, or NULL. */
	bool needs_cleanup;      /* The two lists differ, so the objects are applied again after the rollout. */
	bool agents_must_follow; /* The client agents still use a manifest for different values. */
};

/*
 * This struct describes the wanted cluster, and must be zero-initialized. It borrows from the request, from the
 * existing objects and from itself, so it must not be moved.
 */
struct deploy_wanted {
	struct deploy_request request;      /* The request, completed from the remains of an earlier cluster. */
	struct cluster_settings definition; /* Every setting that has an option. */
	struct manifest_settings settings;
	struct deploy_objects objects;
	struct deploy_renewal renewal;
	struct deploy_changeover changeover;
	char *tls_secret;   /* The name of the Secret with the server certificate. */
	bool awaits_issuer; /* cert-manager has not written that Secret yet. */
	bool publishes;     /* With TLS, deploy writes the ConfigMap NAME-ca. */
	bool sets_up_acls;  /* ACLs must be set up when there is a leader */

	/* The following lists contain text for the user. */
	struct strv warnings;
	struct strv losses;  /* Settings that the deploy removes, overwrites or weakens. They need confirmation. */
	struct strv kept;    /* Settings that differ from the request or the defaults, and are kept. */
	struct strv unsaid;  /* Settings that are kept although the values file omits them: "mesh: true" */
	struct strv changes; /* The changes, using the keys of a values file: "replicas: 3 -> 5". */
	bool affects_jobs;   /* The image, TLS or ACLs change, so the snapshot jobs must be updated. */

	/* The caller fills in these members from the snapshot schedule in the values file. */
	struct apply_list schedule;
	bool removes_schedule;

	char *image;
	cJSON *values, *extra, *config;
	struct deploy_secrets secrets;
};

/*
 * Computes the wanted cluster. The request must have passed deploy_check. Fails with ERR_REFUSED if an object belongs
 * to another tool, or if the request changes something that a deploy never changes. The caller releases ret even after
 * a failure.
 */
int deploy_want(const struct deploy_request *request, const struct deploy_existing *existing, struct deploy_wanted *ret,
		struct err *err) __attribute__((warn_unused_result));
void deploy_wanted_release(struct deploy_wanted *wanted);

/*
 * Renders the wanted objects with the settings of an intermediate step. The objects of the first step also include all
 * former ports.
 */
void deploy_render_step(const struct deploy_wanted *wanted, const struct deploy_existing *existing,
			const struct deploy_step *step, bool is_first, struct deploy_objects *ret);

/* Returns whether an apply creates or changes the object, according to the API server's test or else to a prediction. */
bool deploy_object_changes(const struct apply_object *object);

/* Returns whether applying the objects requires replacing servers, for a new template or to continue an interrupted rollout. */
bool deploy_would_restart(const struct deploy_objects *objects, const struct deploy_existing *existing);

/*
 * Returns every setting that has an option. Each value comes from the request, or else from the existing cluster, or
 * else from the defaults. The result borrows from both arguments.
 */
struct cluster_settings deploy_definition(const struct deploy_request *request, const struct deploy_existing *existing);

/* Updates ends_s and window_s of renewal from the certificates in existing. */
void deploy_find_first_expiry(const struct deploy_existing *existing, struct deploy_renewal *renewal);

/*
 * After a rollback has applied the StatefulSet, removes the fields that other tools have added to its template, and updates
 * set->result. Fails with ERR_CONFLICT if the StatefulSet has changed since the apply. Blocks.
 */
int deploy_restore_template(struct kube_client *client, struct apply_object *set, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Updates an existing secret/NAME-license with the request's license, and sets *ret_changed if the license was
 * different. This function blocks.
 */
int deploy_update_license(struct kube_client *client, const struct deploy_request *request, int64_t deadline_ms,
			  bool *ret_changed, struct err *err) __attribute__((warn_unused_result));

#endif
