/*
 * consul/deploy/wanted.h - the wanted cluster: its objects after the last stage, computed from a request and the existing
 * objects. Pure, except that it creates random keys.
 *
 * Applying the objects never changes the number of servers, existing Secrets, bootstrap_expect, the datacenter or the PVC
 * template. consul/deploy/plan.h has separate stages for the number of servers and for the volumes.
 */
#ifndef CONSUL_DEPLOY_WANTED_H
#define CONSUL_DEPLOY_WANTED_H

#include "consul/deploy/existing.h"
#include "consul/manifest/manifest.h"
#include "consul/model/tls/early_expiry.h"

/* What the user must do when the agents' certificate expires together with the CA of another issuer. */
#define DEPLOY_RENEW_ISSUERS_CA "renew the issuer's CA, and run deploy with its files in --tls-ca-cert and --tls-ca-key"

/* New certificates, because the values have other names or because of their age. */
struct deploy_renewal {
	struct strv added, dropped;
	bool is_due; /* the names change before the apply, so that an interrupted run still finds the change */
	bool is_old, agents_are_old; /* the servers' or the client agents' certificate is in its last third, or has a former CA */
	bool authority_ends;         /* the CA expires soon */
	bool has_failed;             /* set by the run */
	int64_t ends_s;              /* the first expiry of a certificate that deploy renews; 0: there is none */
	int64_t window_s;            /* how long before ends_s deploy renews it */
	int64_t stored_ends_s;       /* the expiry of the certificate in the servers' Secret, whichever tool renews it */
	const char *renewer;         /* static: that tool; NULL: deploy */
	struct early_expiry early_expiry; /* empty without such a tool */
};

/* The content of Secrets that do not exist yet. Wiped on release. */
struct deploy_secrets {
	char *gossip_key;
	struct key_pair authority; /* without its key if the CA is the user's own */
	struct key_pair server;
	struct manifest_tokens tokens;
	char *license_secret; /* its name */
	bool any;
};

/* Objects that are applied together. */
struct deploy_objects {
	struct apply_list applied; /* in order, with their live versions */
	struct apply_list removed; /* created by earlier values, and deleted before the apply */
	bool takes_over;           /* some fields belong to other field managers, so the apply is forced */
};

void deploy_objects_release(struct deploy_objects *objects);

/* The settings that running servers can change only in small steps. */
struct deploy_step {
	enum manifest_tls tls;
	enum manifest_acls acls;
	const char *image; /* borrowed */
};

/* A change of the values nodeAddresses and hostPorts. The former ports are described in consul/manifest/host_ports.h. */
struct deploy_changeover {
	cJSON *ports_during;     /* the former ports while the servers are replaced; NULL: none */
	cJSON *ports_after;      /* the former ports in the final objects; NULL: none */
	bool needs_cleanup;      /* the two differ, so the objects are applied again after the rollout */
	bool agents_must_follow; /* client agents have a manifest for other values */
};

/* Starts as zeros. Borrows from the request, from the existing objects and from itself, so it must not be moved. */
struct deploy_wanted {
	struct deploy_request request;      /* completed by what an earlier cluster has left */
	struct cluster_settings definition; /* every setting that has an option */
	struct manifest_settings settings;
	struct deploy_objects objects;
	struct deploy_renewal renewal;
	struct deploy_changeover changeover;
	char *tls_secret;   /* contains the servers' certificate */
	bool awaits_issuer; /* cert-manager has yet to write that Secret */
	bool publishes;     /* with TLS, deploy writes the ConfigMap NAME-ca */
	bool sets_up_acls;  /* ACLs must be set up when there is a leader */

	/* Sentences for the user. */
	struct strv warnings;
	struct strv losses;  /* what others have set, and the deploy removes or overwrites */
	struct strv kept;    /* what differs from the request or the defaults, and is kept */
	struct strv unsaid;  /* settings that the cluster keeps although its file omits them: "mesh: true" */
	struct strv changes; /* by the keys of a values file: "replicas: 3 -> 5" */
	bool affects_jobs;   /* the image, TLS or ACLs change, which snapshot jobs must follow */

	/* The snapshot schedule of a values file, which the caller adds. */
	struct apply_list schedule;
	bool removes_schedule;

	char *image;
	cJSON *values, *extra, *config;
	struct deploy_secrets secrets;
};

/*
 * Fails with ERR_REFUSED if an object belongs to another tool, or if the request changes something that a deploy never changes.
 * The request has passed deploy_check. The caller releases ret in either case.
 */
int deploy_want(const struct deploy_request *request, const struct deploy_existing *existing, struct deploy_wanted *ret,
		struct err *err) __attribute__((warn_unused_result));
void deploy_wanted_release(struct deploy_wanted *wanted);

/* Renders the wanted objects with the settings of an earlier step. The first step also gets all former ports. */
void deploy_render_step(const struct deploy_wanted *wanted, const struct deploy_existing *existing,
			const struct deploy_step *step, bool is_first, struct deploy_objects *ret);

/* Returns whether an apply creates or changes the object, according to the API server's test or else to a prediction. */
bool deploy_object_changes(const struct apply_object *object);

/* Returns whether applying the objects requires replacing servers, for a new template or to continue an interrupted rollout. */
bool deploy_would_restart(const struct deploy_objects *objects, const struct deploy_existing *existing);

/* Returns every setting that has an option: as given, else as the cluster has it, else its default. Borrows from both. */
struct cluster_settings deploy_definition(const struct deploy_request *request, const struct deploy_existing *existing);

/* Updates ends_s and window_s of renewal from the certificates in existing. */
void deploy_find_first_expiry(const struct deploy_existing *existing, struct deploy_renewal *renewal);

/*
 * After a rollback has applied the StatefulSet, removes the fields that other tools have added to its template, and updates
 * set->result. Fails with ERR_CONFLICT if the StatefulSet has changed since the apply. Blocks.
 */
int deploy_restore_template(struct kube_client *client, struct apply_object *set, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

/* Updates an existing secret/NAME-license with the request's license, and reports whether that was a change. Blocks. */
int deploy_update_license(struct kube_client *client, const struct deploy_request *request, int64_t deadline_ms,
			  bool *ret_changed, struct err *err) __attribute__((warn_unused_result));

#endif
