/*
 * consul/deploy/existing.h - what the files of consul/deploy/deploy.h share: what exists, and what is made of it. Used by
 * src/consul/deploy*.c only.
 */
#ifndef CONSUL_DEPLOY_EXISTING_H
#define CONSUL_DEPLOY_EXISTING_H

#include "consul/deploy/deploy.h"
#include "consul/manifest/manifest.h"
#include "consul/model/labels.h"
#include "consul/security/ca.h"
#include "consul/security/client_credentials.h"

/* Annotation of the StatefulSet: --cluster-domain, for a certificate that is made later. None for the default. */
#define DEPLOY_ANNOTATION_DOMAIN MANIFEST_ANNOTATION_PREFIX "cluster-domain"

/* One Secret of the cluster. */
struct deploy_secret {
	bool known; /* it may be read */
	bool there;
};

enum deploy_state {
	DEPLOY_NEW,      /* nothing says what an earlier cluster was */
	DEPLOY_LIVE,     /* the StatefulSet exists */
	DEPLOY_STOPPED,  /* it is gone, and its data is left */
	DEPLOY_ORPHANED, /* it is gone, and its pods are left */
};

/* The claims of servers that have no StatefulSet. */
struct deploy_data {
	bool known;      /* claims may be listed */
	int64_t servers; /* the highest ordinal with data, plus one */
	bool labelled;   /* a StatefulSet of deploy has made that claim */
	char *size, *class;
};

/* Asked first, since the objects depend on it. Owned. */
struct deploy_existing {
	enum deploy_state state;
	cJSON *set;    /* the live one, or the former one; NULL: there is none; likewise below */
	cJSON *config; /* of the newest template; of one without annotations: that of the ConfigMap */
	cJSON *extra;
	cJSON *shared; /* the ConfigMap's */
	cJSON *values; /* of `deploy --values` */
	bool assigns_ids; /* the namespace has a range of user ids from OpenShift */
	bool has_record; /* a ConfigMap has the name of the record, whatever is in it; only without a live StatefulSet */
	bool annotated; /* the template has its configuration itself */
	struct deploy_secret gossip;
	struct deploy_secret authority;
	struct deploy_secret tls;
	struct deploy_secret acl;
	bool acl_names_recovery; /* it has MANIFEST_AGENT_FILE_1_11 */
	struct deploy_secret bootstrap;
	struct key_pair authority_pair; /* what NAME-ca holds */
	char *bundle, *certificate, *key; /* of the Secret for TLS that the request leads to, as tls above */
	const char *renewer;            /* static: tls_secret_renewer of it */
	cJSON *tls_object;              /* that Secret, with only its metadata */
	struct {
		char *name, *bundle, *certificate;
	} mounted;                      /* the Secret that the servers have, if that is another one */
	char *agents_certificate;       /* of NAME-agent */
	bool is_blind;                  /* of deploy_plan_as_new: no object was read */
	const char *unpublished;        /* static: why deploy leaves the ConfigMap NAME-ca alone; NULL: it does not */
	struct strv certified_names;
	char *certified_datacenter, *certified_domain; /* in the names of that certificate */
	char *cluster_domain; /* of the request, else of the certificate, else of an earlier request; NULL: the default */

	/* deploy_read_former */
	struct deploy_data data;
	cJSON *former_claim; /* the claim template without the volumes of the request */
	int64_t stopped_s; /* DEPLOY_STOPPED: record_stopped_s */
	bool has_old_pods; /* pods that are left may have another template than set */
	bool known_by_pod; /* set has only the image and the configuration of the former one */
};

#define DEPLOY_EXISTING_INIT { .authority_pair = KEY_PAIR_INIT }

/* Reads it, all at once. ERR_NOT_FOUND: the namespace is not there. */
int deploy_read_existing(struct kube_client *client, const struct deploy_request *request, int64_t deadline_ms,
                         struct deploy_existing *ret, struct err *err) __attribute__((warn_unused_result));
void deploy_existing_release(struct deploy_existing *existing);

/* With the cluster's values known: reads the Secrets for TLS that they or the request name instead of NAME-tls. */
int deploy_read_named_tls(struct kube_client *client, const struct deploy_request *request, int64_t deadline_ms,
                          struct deploy_existing *existing, struct err *err) __attribute__((warn_unused_result));

/* Reads the configuration and the values out of existing->set. */
int deploy_take_set(const struct deploy_request *request, struct deploy_existing *existing, struct err *err)
    __attribute__((warn_unused_result));

/*
 * If there is no StatefulSet, but data or pods of one: sets existing->set to the former one, with the volumes of the
 * request. It is that of the record, with the template of the newest ControllerRevision that is left, or else with what a
 * pod says.
 */
int deploy_read_former(struct kube_client *client, const struct deploy_request *request, int64_t deadline_ms,
                       struct deploy_existing *existing, struct err *err) __attribute__((warn_unused_result));

/*
 * DEPLOY_NEW, with data that an earlier release has left: adds to request what Secrets and claims say (borrowed from
 * existing), and to the plan's losses what may be forgotten. ERR_REFUSED names the options without which the data would be
 * in danger.
 */
int deploy_complete_request(const struct deploy_existing *existing, struct deploy_request *request,
                            struct deploy_plan *plan, struct err *err) __attribute__((warn_unused_result));

/* Whether servers may be running, so that they have to understand those of the new plan. */
static inline bool deploy_has_servers(const struct deploy_existing *existing)
{
	return existing->state == DEPLOY_LIVE || existing->state == DEPLOY_ORPHANED;
}

/* The first claim template of a StatefulSet. Borrowed. */
const cJSON *deploy_live_claim(const cJSON *set);

/* ------------------------------------------------------------------------------------ planning */

/* What is given, else what exists, else the default, but for TLS and ACLs. Borrows from both. */
struct manifest_settings deploy_resolve(const struct deploy_request *request, const struct deploy_existing *existing);

/* The modes that the request leads to, after all rounds. */
enum manifest_tls deploy_wanted_tls(const struct deploy_request *request, const struct deploy_existing *existing);
enum manifest_acls deploy_wanted_acls(const struct deploy_request *request, const struct deploy_existing *existing);

/* Sets the plan's definition and its changes. What a file weakens is a loss. */
void deploy_define(const struct deploy_request *request, const struct deploy_existing *existing, struct deploy_plan *plan);

/* The values that are in effect after a plan, and Consul's settings with them. Owned. */
struct deploy_values {
	cJSON *values;
	cJSON *extra;
};

/*
 * Sets values and extra of settings: those that are given, else those that the cluster has. Adds what is no longer in the
 * given file to the plan's losses.
 */
void deploy_take_values(const struct deploy_request *request, const struct deploy_existing *existing,
                        struct manifest_settings *settings, struct deploy_values *ret, struct deploy_plan *plan);
void deploy_values_release(struct deploy_values *values);

/*
 * Chooses the names of Consul's settings. No server is replaced only for other names: servers keep theirs until something
 * else changes the pod template. settings are complete but for the names.
 */
void deploy_set_names(const struct deploy_request *request, const struct deploy_existing *existing,
                      struct manifest_settings *settings);

/* Puts what users and other tools have set into the plan's objects, which were read (consul/manifest/merge.h). */
void deploy_merge(const struct deploy_request *request, const struct deploy_existing *existing,
		  const struct manifest_settings *settings, struct deploy_plan *plan);

/* Fills the plan's list of removed objects. Its other objects are located. */
int deploy_plan_removed(struct kube_client *client, const struct deploy_request *request, const struct deploy_existing *existing,
			int64_t deadline_ms, struct deploy_plan *plan, struct err *err) __attribute__((warn_unused_result));

/* Adds the rendered objects to the plan's; of a StatefulSet that exists what may not change stays. */
void deploy_add_objects(const struct manifest_settings *settings, const struct deploy_existing *existing,
                        struct apply_list *list);

/* Locates and reads the plan's objects. ERR_REFUSED: one belongs to another tool. */
int deploy_locate(struct kube_client *client, const struct manifest_settings *settings, int64_t deadline_ms,
                  struct deploy_plan *plan, struct err *err) __attribute__((warn_unused_result));

/* ------------------------------------------------------------------------------------ refusals
 * ERR_REFUSED, each with the way out.
 */

/* What the request would change and a deploy never changes. */
int deploy_check_existing(const struct deploy_request *request, const struct deploy_existing *existing,
                          struct err *err) __attribute__((warn_unused_result));

/* Whether servers that get their Secret for TLS only now can use it. */
int deploy_check_certificate(const struct deploy_request *request, const struct deploy_existing *existing,
                             const struct manifest_settings *settings, struct err *err) __attribute__((warn_unused_result));

/* Whether they and the running servers, which have another Secret, trust each other. settings have their secrets. */
int deploy_check_trust(const struct deploy_existing *existing, const struct manifest_settings *settings, struct err *err)
    __attribute__((warn_unused_result));

/* resource exists and belongs to another tool. Returns -1. */
int deploy_refuse_foreign(const char *resource, const cJSON *live, struct err *err);

/* resource was made by a deploy of another name. Returns -1. */
int deploy_refuse_other_cluster(const char *resource, const char *cluster, struct err *err);

/* The StatefulSet of a file has another number of servers than it has now. Returns -1. */
int deploy_refuse_scaling(struct command_target target, int64_t wanted, int64_t live, struct err *err);

/* Consul Enterprise without a licence would not start. 0: it has one, or needs none. */
int deploy_check_license(const struct deploy_existing *existing, const struct manifest_settings *settings,
                         struct err *err) __attribute__((warn_unused_result));

/* ------------------------------------------------------------------------------------ secrets */

/* What is made for Secrets that are not there yet. Owned, wiped on release. */
struct deploy_secrets {
	char *gossip_key;
	struct key_pair authority; /* without its key where that is the user's own */
	struct key_pair server;
	struct manifest_tokens tokens;
	char *license_secret; /* its name */
	bool any;
};

#define DEPLOY_SECRETS_INIT { .authority = KEY_PAIR_INIT, .server = KEY_PAIR_INIT }

/*
 * Makes what settings (whose modes are set) need and existing lacks, and points settings->secrets there. A Secret that may
 * exist without being readable is made as well: it is created only if there is none; with TLS or ACLs that would not do, and
 * is ERR_FORBIDDEN.
 */
int deploy_make_secrets(const struct deploy_request *request, const struct deploy_existing *existing,
                        struct manifest_settings *settings, struct deploy_secrets *ret, struct err *err)
    __attribute__((warn_unused_result));
void deploy_secrets_release(struct deploy_secrets *secrets);

/*
 * Sets the CA that signs the client agents' certificate in keys, with the servers' bundle and chain, all borrowed: the user's CA,
 * or else NAME-ca. Returns ERR_REFUSED if the CA's key is missing, or if the servers would not trust the certificate.
 */
int deploy_find_agents_authority(const struct deploy_request *request, const struct deploy_existing *existing,
                                 struct client_credentials_request *keys, struct err *err) __attribute__((warn_unused_result));

/* Checks that the servers trust the user's CA (ERR_REFUSED), when another tool issues the servers' own certificate. */
int deploy_check_agents_authority(const struct deploy_request *request, const struct deploy_existing *existing,
                                  struct err *err) __attribute__((warn_unused_result));

/* Plans the renewal of certificates that exist. The plan's TLS mode is set. */
void deploy_plan_renewal(const struct deploy_request *request, const struct deploy_existing *existing,
                         const struct manifest_settings *settings, struct deploy_plan *plan);

/* Sets reloads of settings, and what the plan has about another issuer. */
void deploy_plan_issuer(const struct deploy_existing *existing, struct manifest_settings *settings, struct deploy_plan *plan);

/* After deploy_plan_renewal: warns if a CA expires before another tool renews the certificate. Fails only when interrupted. */
int deploy_plan_early_expiry(struct kube_client *client, const struct deploy_request *request,
                             const struct deploy_existing *existing, int64_t deadline_ms, struct deploy_plan *plan,
                             struct err *err) __attribute__((warn_unused_result));

#endif
