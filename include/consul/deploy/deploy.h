/*
 * consul/deploy/deploy.h - plans a deploy: from a request and the existing objects to the objects to apply
 * (kube/apply/apply.h); then judges the progress of the servers.
 *
 * A value that the request omits stays as it is. An apply never changes the number of servers (scale does), existing Secrets,
 * bootstrap_expect, the datacenter, and claim templates (see consul/plan/volumes.h).
 *
 * That also holds if the StatefulSet is gone, and its data or its pods are left (consul/deploy/record_configmap.h): the
 * cluster comes back as it was, with the changes of the request. Then the claim templates can change, too.
 *
 * Running servers change TLS in three rounds (enum manifest_tls), and ACLs in two: if a plan is unfinished, carry it out and
 * plan again.
 */
#ifndef CONSUL_DEPLOY_H
#define CONSUL_DEPLOY_H

#include <stdbool.h>
#include <stdint.h>

#include "consul/health/assess.h"
#include "consul/manifest/manifest.h"
#include "consul/model/cluster_state.h"
#include "consul/model/tls/early_expiry.h"
#include "consul/security/ca.h"
#include "kube/apply/apply.h"
#include "kube/rest/client.h"
#include "util/err.h"
#include "util/str.h"

/* Most bytes of one file given by -f. */
#define DEPLOY_FILE_MAX ((size_t)16 * 1024 * 1024)

/* In Helm, -f takes a values file. */
#define DEPLOY_FILES_HINT "-f takes Kubernetes objects; give a values file with --values"

enum tristate { TRISTATE_UNSET, DEPLOY_YES, DEPLOY_NO };

/* ON: with the default policy deny in a new cluster; in a running one with allow, so that no client is refused. OFF:
 * refused if the cluster has ACLs. */
enum deploy_acls { DEPLOY_ACLS_AS_IS, DEPLOY_ACLS_ON, DEPLOY_ACLS_DENY, DEPLOY_ACLS_ALLOW, DEPLOY_ACLS_OFF };

/* The request. Borrowed; NULL and 0: omitted. */
struct deploy_request {
	const struct connection_flags *connection; /* for hints */
	const char *namespace_name;
	const char *name;
	const char *image;
	const char *datacenter;
	const char *storage_size;
	const char *storage_class;
	int64_t replicas; /* of a new cluster */
	const cJSON *extra;
	const cJSON *values;   /* of consul/manifest/values.h: instead of those that the cluster has */
	const cJSON *keys;     /* of the values file, as far as no option has won over them; NULL: it has none */
	bool has_blank_file;   /* values are from a file without any document */
	bool awaits_keys;      /* the StatefulSet has never had keys, so missing ones are not lost */
	bool overwrites;       /* fields that others have set get the values that deploy has for them */
	enum tristate tls;     /* TRISTATE_UNSET turns it on for a new cluster */
	enum deploy_acls acls;
	enum tristate mesh;    /* TRISTATE_UNSET leaves it off in a new cluster */
	enum tristate metrics; /* the same */
	bool reset_acls;       /* the management token was lost: create another, with its Secret */
	const char *license;        /* of Consul Enterprise: secret */
	const char *license_secret; /* or a Secret that has it */
	const struct key_pair *authority; /* the user's own, with its key */
	const char *cluster_domain;
	bool needs_servers;               /* stopped servers start as they were, and the next plan changes them */
	int64_t now_s;                    /* wall clock: when certificates begin */
};

/* For commands that lead to the cluster of the request. */
struct command_target deploy_target(const struct deploy_request *request);

/* A plan that creates the StatefulSet of an earlier cluster again. Owned. */
struct deploy_recreate {
	char *summary;      /* "3 servers of hashicorp/consul:1.14.11, datacenter dc1, TLS, ACLs"; NULL: it is no such plan */
	char *image;        /* that the cluster had */
	char *wanted_image; /* of the request; NULL: none */
	cJSON *claim;       /* the claim template that it had */
	bool adopts;        /* its pods run: the plan changes none of them, and the next one follows at once */
};

/* What the user must do when the agents' certificate expires together with the CA of another issuer. */
#define DEPLOY_RENEW_ISSUERS_CA "renew the issuer's CA, and run deploy with its files in --tls-ca-cert and --tls-ca-key"

/* New certificates: with other names, which the values ask for, or because of their age. Owned. */
struct deploy_renewal {
	struct strv added, dropped;
	bool is_due; /* renew it before the apply, so that an interrupted run still finds what has changed */
	bool is_old, agents_are_old; /* that of the servers, or of the client agents, is in its last third */
	bool authority_ends;         /* soon, for its lifetime */
	bool has_failed;             /* set by the run */
	int64_t ends_s;              /* the first of those that deploy renews; 0: there is none */
	int64_t window_s;            /* how long before ends_s deploy renews it */
	int64_t stored_ends_s;       /* the one in the servers' Secret, whichever tool renews it */
	const char *renewer;         /* static: that tool; NULL: deploy */
	struct early_expiry early_expiry; /* empty without such a tool */
};

/* The objects to apply, and the StatefulSets to wait for. */
struct deploy_plan {
	struct apply_list objects; /* located, in order, with their live versions */
	struct apply_list schedule; /* the same for the snapshots of a values file: applied when the servers run */
	struct apply_list removed; /* what the earlier values have made, and these do not */
	struct strv sets;          /* the StatefulSets that run Consul servers */
	struct strv warnings;      /* sentences for the user */
	struct strv losses;        /* what others have set, and this plan removes or overwrites: ask the user first */
	struct strv kept;          /* what differs from the request or the defaults, and stays */
	struct strv unsaid;        /* keys that the cluster keeps, and that its file would not give a new one: "mesh: true" */
	struct strv changes;       /* by the keys of a values file, after all rounds: "replicas: 3 -> 5" */
	struct strv changed_keys;  /* of the definition: "replicas" */
	cJSON *definition;         /* after all rounds, as deploy_read_definition has it; NULL: it is not known */
	bool takes_over;           /* some of it belongs to other field managers: force the apply */
	bool new_secrets;          /* objects contains new keys or tokens */
	bool exists;               /* the StatefulSet exists */
	bool had_schedule;         /* for snapshots; known only if the file has that key */
	bool blind;                /* of deploy_plan_as_new */
	bool unfinished;           /* after this plan, plan the same request again */
	enum manifest_tls tls;     /* after this plan */
	char *tls_secret;          /* that has the servers' certificate; NULL: not known */
	bool awaits_issuer;        /* it does not exist yet: apply the Certificate, wait, and plan again */
	bool publishes;            /* with TLS, objects contains the ConfigMap NAME-ca */
	bool acls;
	enum manifest_acls acls_before; /* of the running servers */
	enum manifest_acls acls_after;
	bool sets_up_acls;         /* ACLs must be set up when there is a leader */
	int64_t stopped_s;         /* when uninstall ended the servers that come back; 0: unknown */
	int64_t rejoin_age_max_s;  /* of the settings: see user_config_rejoin_age_max_s */
	struct deploy_recreate former;
	struct deploy_renewal renewal;
	char *going_back_to;       /* the ControllerRevision of deploy_plan_rollback */
};

#define DEPLOY_PLAN_INIT                                                                                               \
	{                                                                                                              \
		.objects = APPLY_LIST_INIT                                                                             \
	}

void deploy_plan_release(struct deploy_plan *plan);

/* Checks the request without a cluster (ERR_USAGE). Pure. */
int deploy_check(const struct deploy_request *request, struct err *err) __attribute__((warn_unused_result));

/*
 * Reads the existing objects and plans the built-in ones. ERR_REFUSED: an object belongs to another tool, or the request would
 * change what a deploy never changes. Changes nothing. request has passed deploy_check.
 */
int deploy_plan(struct kube_client *client, const struct deploy_request *request, int64_t deadline_ms,
                struct deploy_plan *ret_plan, struct err *err) __attribute__((warn_unused_result));

/* What a running cluster is, by the keys of the options of deploy. Owned. Uses only namespace and name of request. */
int deploy_read_definition(struct kube_client *client, const struct deploy_request *request, int64_t deadline_ms,
			   cJSON **ret_definition, struct err *err) __attribute__((warn_unused_result));

/* Reads the certificates again, and updates ends_s and window_s of renewal. */
int deploy_read_certificates_end(struct kube_client *client, const struct deploy_request *request, int64_t deadline_ms,
				 struct deploy_renewal *renewal, struct err *err) __attribute__((warn_unused_result));

/* The objects of a new cluster, whatever exists. Not to be applied. request has passed deploy_check. client may be NULL. */
int deploy_plan_as_new(struct kube_client *client, const struct deploy_request *request, int64_t deadline_ms,
		       struct deploy_plan *ret_plan, struct err *err) __attribute__((warn_unused_result));

/*
 * Plans a rollback to the previous pod template, with the configuration in its annotations. ERR_NOT_FOUND: there is none. Uses
 * only namespace and name of request.
 */
int deploy_plan_rollback(struct kube_client *client, const struct deploy_request *request, int64_t deadline_ms,
                         struct deploy_plan *ret_plan, struct err *err) __attribute__((warn_unused_result));

/*
 * After the StatefulSet of such a plan was applied: makes its template exactly the earlier one, without the additions of other
 * tools, and updates set->result. ERR_CONFLICT: the StatefulSet has changed since.
 */
int deploy_restore_template(struct kube_client *client, struct apply_object *set, int64_t deadline_ms,
                            struct err *err) __attribute__((warn_unused_result));

/* The first of this kind among the plan's objects, and the StatefulSet; NULL: none. Borrowed. */
struct apply_object *deploy_plan_object(const struct deploy_plan *plan, const char *kind);
struct apply_object *deploy_plan_set(const struct deploy_plan *plan);

/* Whether this object of the plan is a StatefulSet of Consul servers that exists. */
bool deploy_is_cluster(const struct deploy_plan *plan, const struct apply_object *object);

/*
 * Whether servers must be replaced, for a new template or to continue an interrupted deploy: by the result of a test of the
 * StatefulSet, or else by a prediction without the API server's default values. Pure.
 */
bool deploy_would_restart(const struct deploy_plan *plan);

/*
 * Reads objects from files as kubectl does: YAML or JSON, several documents, Lists; directories give their .json, .yaml and
 * .yml files, recursive also those of the directories in them; "a.yaml,b.yaml" is two files, "-" is standard input. What
 * Kubernetes adds to an object (`kubectl get -o yaml`) is left out. Errors name file and document.
 */
int deploy_files_read(const struct strv *paths, bool recursive, const char *namespace_name, struct apply_list *ret_objects,
                      struct err *err) __attribute__((warn_unused_result));

/*
 * For a plan of files: where a file has a key, certificate or token that the plugin has replaced since, keeps the live value
 * and adds a warning to the plan. So applying an old render again does not undo a rotation.
 */
void deploy_keep_replaced_values(struct deploy_plan *plan);

/* Plans the objects of deploy_files_read, in plan->objects, instead of the built-in ones. Changes nothing. */
int deploy_plan_files(struct kube_client *client, const char *namespace_name, int64_t deadline_ms,
                      struct deploy_plan *plan, struct err *err) __attribute__((warn_unused_result));

/*
 * Updates an existing secret/NAME-license with the license of the request, unless as_test; *ret_changed: it was another one.
 */
int deploy_update_license(struct kube_client *client, const struct deploy_request *request, bool as_test, int64_t deadline_ms,
                          bool *ret_changed, struct err *err) __attribute__((warn_unused_result));

/* The plan's objects as text that `kubectl apply -f -` takes: YAML documents, or a List in JSON. A secret; free_secret.
 */
char *deploy_plan_yaml(const struct deploy_plan *plan) __attribute__((warn_unused_result));
char *deploy_plan_json(const struct deploy_plan *plan) __attribute__((warn_unused_result));

/* ------------------------------------------------------------------------------------ progress */

/* One server that is not ready and voting yet. */
struct deploy_waiting {
	char *server;
	char *reason;        /* one line: "cannot pull image …", "starting", "joined, not a voter yet" */
	bool broken;         /* its container cannot run without a change */
	bool old;            /* its pod is of an older revision */
	bool stuck;          /* broken, and waiting will not help: see deploy_progress */
	bool needs_events; /* Kubernetes' events may explain more (deploy_explain) */
};

struct deploy_progress {
	bool done;  /* rolled out, all servers ready and voting, with a leader */
	bool stuck; /* at least one server is */
	int64_t wanted;
	int64_t voters;  /* ready and voting */
	int64_t updated; /* of these: with the newest revision */
	bool updates;    /* at least one pod is of an older revision */
	bool moving;     /* pods are being replaced: some are new, missing, or being deleted */
	struct deploy_waiting *waiting;
	size_t waiting_count;
	char *summary; /* "2/3 servers are ready, 0/3 are updated; consul-2: starting" */
};

#define DEPLOY_PROGRESS_INIT                                                                                           \
	{                                                                                                              \
		0                                                                                                      \
	}

/*
 * Judges one observation. Pure. While old pods are being replaced (moving), only those of the newest revision can be stuck.
 */
void deploy_progress(const struct cluster_state *state, const struct assessment *assessment,
		     struct deploy_progress *ret_progress);

/*
 * Adds Kubernetes' events to reasons that need them. Events that may not be read are no failure; an interrupt is.
 */
int deploy_explain(struct kube_client *client, const struct cluster_state *state, struct deploy_progress *progress,
		   int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

void deploy_progress_release(struct deploy_progress *progress);

#endif
