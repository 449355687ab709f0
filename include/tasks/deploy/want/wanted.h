/*
 * tasks/deploy/want/wanted.h - computes the wanted cluster, which is the set of objects after the last stage, from a
 * request and the existing objects. The functions are pure, except that they generate random keys.
 *
 * Applying the objects never changes the number of servers, existing Secrets, bootstrap_expect, the datacenter or the
 * PVC template. tasks/deploy/plan/plan.h has separate stages for the number of servers and for the volumes.
 */
#ifndef TASKS_DEPLOY_WANT_WANTED_H
#define TASKS_DEPLOY_WANT_WANTED_H

#include "consul/definition/definition.h"
#include "tasks/deploy/want/schedule.h"
#include "consul/model/tls/early_expiry.h"
#include "consul/model/tls/lifetime.h"
#include "consul/plan/promise.h"

/*
 * This hint is shown if the agents' certificate expires soon, and the external issuer's CA expires no later than the
 * certificate.
 */
#define DEPLOY_RENEW_ISSUERS_CA "renew the issuer's CA and pass its files to deploy with --tls-ca-cert and --tls-ca-key"

/*
 * This struct describes the certificates that must be reissued, because their names or their lifetime change, or because
 * they expire soon.
 */
struct deploy_renewal {
	struct strv added, dropped;
	/*
	 * True if the DNS names or addresses change in a certificate that servers are using. The certificate must then
	 * be reissued before the objects are applied.
	 */
	bool is_due;
	/*
	 * is_old is true if deploy must reissue the servers' certificate because it expires soon. agents_are_old is
	 * true if deploy reissues the client agents' certificate, because it expires soon, was signed by a former CA, or
	 * has another lifetime than `days`.
	 */
	bool is_old, agents_are_old;
	/*
	 * The servers' certificate is not due, but has another lifetime than `days`. Its replacement is not urgent, so it
	 * comes last, and a failure does not fail the deploy.
	 */
	bool changes_lifetime;
	bool extension_needs_key;    /* A certificate would get a longer lifetime if the CA's key were passed. */
	int64_t days;                /* The wanted lifetime (consul/model/tls/lifetime.h). */
	bool authority_ends;         /* The CA expires soon. */
	bool has_failed;             /* The renewal failed. STAGE_RENEWAL sets this member. */
	struct lifetime_end first;   /* The earliest expiry of a certificate that deploy renews. */
	/* When the certificate in the servers' Secret expires, even if another tool renews it. */
	int64_t stored_ends_s;
	const char *renewer;         /* The name of that tool (static), or NULL if deploy renews the certificate. */
	/* Describes a CA that expires before the servers' certificate. Empty if renewer is NULL. */
	struct early_expiry early_expiry;
};

/*
 * This struct holds the contents of Secrets that do not exist yet. The contents are wiped when the struct is released.
 */
struct deploy_secrets {
	char *gossip_key;
	struct key_pair authority; /* The CA. Its private key is set only if this deploy generated the CA. */
	struct key_pair server;
	struct manifest_tokens tokens;
	char *license_secret; /* The name of the license Secret. */
	bool any;
};

/* This struct holds objects that are applied together. */
struct deploy_objects {
	struct apply_list applied; /* The objects to apply, in order. Each includes the live object, if any. */
	struct apply_list removed; /* Existing objects that the new values no longer need. They are deleted before the apply. */
	bool takes_over;           /* The apply changes fields of other field managers, so it is forced. */
};

void deploy_objects_release(struct deploy_objects *objects);

/*
 * Some settings of running servers must change in several steps, with one rollout for each step. This struct holds the
 * values of those settings at one step.
 */
struct deploy_step {
	enum manifest_tls tls;
	enum manifest_acls acls;
	const char *image; /* Borrowed. */
	bool keeps_rejoin_age; /* See struct manifest_settings. */
};

/*
 * This struct describes a change to the keys nodeAddresses and hostPorts of the values file. After such a change,
 * running pods still use their old ports. The ConfigMap and the NetworkPolicies therefore continue to include these
 * "former ports" (consul/manifest/host_ports.h).
 */
struct deploy_changeover {
	/* Ports that the values no longer specify, but that servers or agents use during the rollout, or NULL. */
	cJSON *ports_during;
	/* The same list after the rollout, without the ports that only the replaced servers used, or NULL. */
	cJSON *ports_after;
	/* True if `ports_during` and `ports_after` differ. The objects are then applied again after the rollout. */
	bool needs_cleanup;
	/*
	 * True if the running client agents use a different gossip port than the values specify, so they need a new
	 * manifest.
	 */
	bool agents_must_follow;
};

/* Summarizes the plan for the declared clients (tasks/clients/declared.h). */
struct deploy_access {
	bool is_managed;   /* The values file or the record declares clients. */
	bool is_complete;  /* Consul was read. */
	bool has_work;
	struct err unread; /* Why Consul was not read, although the servers exist. */
	struct strv lines;
	struct promises promises;
	struct apply_list agents;
};

/*
 * This struct describes the wanted cluster, and must be zero-initialized. It borrows from the request, from the
 * existing objects and from itself, so it must not be moved.
 */
struct deploy_wanted {
	/*
	 * The request. Settings that it omits are filled in from the Secrets and PVCs that an earlier cluster left
	 * behind.
	 */
	struct deploy_request request;
	enum deploy_pause own_pause; /* The user's choice. request.pause can be the choice of an interrupted run. */
	struct cluster_settings definition; /* The resulting value of every setting that has a command-line option. */
	struct manifest_settings settings;
	struct deploy_objects objects;
	struct deploy_renewal renewal;
	struct deploy_changeover changeover;
	char *tls_secret;   /* The name of the Secret with the server certificate. */
	bool awaits_issuer; /* cert-manager has not written that Secret yet. */
	bool publishes;     /* Whether deploy writes the ConfigMap NAME-ca if TLS is enabled. */
	bool keeps_pause;   /* A paused change stays paused, because the request does not ask for it. */
	bool follows_pause; /* With keeps_pause: this deploy changes the values, and so becomes the last run. */
	bool sets_up_acls;  /* ACLs must be set up when there is a leader */

	/* The following lists contain text for the user. */
	struct strv warnings;
	struct strv losses;  /* Removed, overwritten or weakened settings, and other changes that need confirmation. */
	struct strv kept;    /* Settings that differ from the request or the defaults, and are kept. */
	struct strv unsaid;  /* Settings that are kept although the values file omits them: "mesh: true" */
	struct strv changes; /* The changes, using the keys of a values file: "replicas: 3 -> 5". */
	struct strv weakenings; /* The effects of the settings that are disabled or weakened. */
	bool adds_network_policy; /* An existing cluster gets the key networkPolicy. */

	/* The caller changes this to SCHEDULE_LEAVE if it finds that it cannot write the schedule. */
	enum schedule_action schedule_action;
	/* The caller fills in these members. */
	struct apply_list schedule;
	bool removes_schedule;
	struct deploy_access access;

	char *image;
	cJSON *values, *extra;
	struct deploy_secrets secrets;
};

/* Returns whether the record of a paused run (tasks/deploy/read/last_run.h) must stay as it is. */
static inline bool deploy_keeps_last_run(const struct deploy_wanted *wanted)
{
	return wanted->keeps_pause && !wanted->follows_pause;
}

/* Validates the request without contacting a cluster. Fails with ERR_USAGE if the request is invalid. */
int deploy_check(const struct deploy_request *request, struct err *err) __attribute__((warn_unused_result));

/*
 * Computes the wanted cluster. The request must have passed deploy_check. Fails with ERR_REFUSED if an object belongs
 * to another tool, or if the request changes something that a deploy never changes. The caller releases ret even after
 * a failure.
 */
int deploy_want(const struct deploy_request *request, const struct deploy_existing *existing, struct deploy_wanted *ret,
		struct err *err) __attribute__((warn_unused_result));
void deploy_wanted_release(struct deploy_wanted *wanted);

/* Works like deploy_want, but keeps the settings that the cluster had before its StatefulSet was deleted. */
int deploy_want_unchanged(const struct deploy_request *request, const struct deploy_existing *existing,
			  struct deploy_wanted *ret, struct err *err) __attribute__((warn_unused_result));

/* Returns whether the servers switch between pod and node addresses, or get different ports. */
bool deploy_changes_addresses(const struct deploy_existing *existing, const struct deploy_wanted *wanted);

/*
 * Renders the wanted objects with the settings of an intermediate step. If `is_first` is true, the objects also allow
 * the old ports, which the running servers use until their pods are replaced (`ports_during` in struct
 * deploy_changeover).
 */
void deploy_render_step(const struct deploy_wanted *wanted, const struct deploy_existing *existing,
			const struct deploy_step *step, bool is_first, struct deploy_objects *ret);

/*
 * Returns whether applying the object would create or change it. The answer comes from the server-side dry run if there
 * was one, and is otherwise predicted.
 */
bool deploy_object_changes(const struct apply_object *object);

/*
 * Returns whether applying the objects requires replacing the server pods. This is the case if the pod template
 * changes, or if an interrupted rollout must be completed.
 */
bool deploy_would_restart(const struct deploy_objects *objects, const struct deploy_existing *existing);

/* Returns the earlier end of the certificates that deploy renews: the servers' and the client agents' certificate. */
struct lifetime_end deploy_first_expiry(const struct deploy_existing *existing);

/*
 * Updates an existing secret/NAME-license with the request's license, and sets *ret_changed if the license was
 * different. This function blocks.
 */
int deploy_update_license(struct kube_client *client, const struct deploy_request *request, int64_t deadline_ms,
			  bool *ret_changed, struct err *err) __attribute__((warn_unused_result));

#endif
