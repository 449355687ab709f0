/* This header declares the data that the preflight has read, and the helpers that its checks share. */
#ifndef CONSUL_PREFLIGHT_INPUT_H
#define CONSUL_PREFLIGHT_INPUT_H

#include "consul/observe/start/read.h"
#include "consul/observe/tls/issuer.h"
#include "consul/plan/start/judge.h"
#include "tasks/deploy/preflight/preflight.h"
#include "util/str.h"

struct preflight_input {
	const struct preflight_request *request;
	struct kube_batch *batch;     /* Owns all responses. */
	struct command_target target; /* The connection options, namespace and StatefulSet for commands in hints. */
	int64_t now_s;
	int64_t minor;                /* The minor version of the API server, or 0 if it is unknown. */
	/* The facts for start_judge. ResourceQuotas are omitted, because the dry run of a pod covers them. */
	struct start_facts facts;
	struct strv provided;         /* This member and the policies are for struct start_question. */
	cJSON *applied_policies, *removed_policies;
	struct start_fact claims, pods;         /* All PVCs and pods of the namespace. Their gaps are in `facts`. */
	const struct kube_call *namespace_call; /* NULL in preflight_pods. */
	const struct kube_call *user_call; /* Asks for the user's identity. Needs Kubernetes 1.28 or newer. */
	struct rights {
		struct right *items;
		size_t count;
		struct strv strings; /* Owns the strings that the items borrow. */
	} rights;
	struct trials {
		struct trial *items;
		size_t count;
	} trials;
	struct issuer_status issuer;  /* The status of the Certificate's issuer, if deploy renders a Certificate. */
	struct start_blockers *start; /* Collects the checks of pod startup that had to be skipped. */
};

/* Prepares the input, and sends no requests. */
void preflight_input_init(struct preflight_input *input, struct kube_batch *batch,
                          const struct preflight_request *request);
void preflight_input_release(struct preflight_input *input);

/* Returns the question whether the object's pods can start after the deploy. The result borrows from the arguments. */
struct start_question preflight_start_question(const struct preflight_input *input, const struct apply_object *object,
                                               unsigned topics);

/* Adds an access review to the batch for each permission that the request needs. */
void rights_request(struct preflight_input *input);

/*
 * rights_may_get returns whether the access review allowed "get" on this object, and rights_get_is_missing returns
 * whether the review denied it. Both return false if there is no result.
 */
bool rights_may_get(const struct preflight_input *input, const char *resource, const char *name);
bool rights_get_is_missing(const struct preflight_input *input, const char *resource, const char *name);

/*
 * For each object that creates pods, tests the creation of one pod with a server-side dry run. Fails only when
 * interrupted.
 */
int trials_run(struct preflight_input *input, struct err *err) __attribute__((warn_unused_result));
void trials_release(struct trials *trials);

/* ------------------------------------------------------------------------------------------- objects */

/*
 * Returns the pod template (metadata and spec) of an object that creates pods, or the object itself if it is a Pod.
 * Returns NULL for any other object. The result is borrowed.
 */
const cJSON *preflight_template(const struct apply_object *object);

/* Returns the name of an object, or "" if it has no name. */
const char *preflight_name(const struct apply_object *object);

/*
 * Returns the name of the PVC for a PVC template and an ordinal of the StatefulSet, for example "data-consul-0", as a
 * new string.
 */
char *preflight_claim_name(const struct apply_object *set, const cJSON *template, int64_t ordinal)
	__attribute__((warn_unused_result));

/* Returns the Certificate that deploy renders for certificateIssuer, or NULL. */
const struct apply_object *preflight_certificate(const struct preflight_request *request);

/* Returns the servers' StatefulSet if its values add or change host ports, or else NULL. */
const struct apply_object *preflight_new_host_ports(const struct preflight_request *request);

/* This is the range of ordinals of a StatefulSet's servers. count is limited to OBSERVE_SERVERS_MAX. */
struct ordinals {
	int64_t start;
	int64_t count;
};

struct ordinals preflight_ordinals(const struct apply_object *set);

/* ---------------------------------------------------------------------------------------- reporting */

/*
 * Adds a result to the check. A worse outcome replaces the earlier results, and a better outcome is ignored. Results
 * with the same outcome are joined.
 */
void check_say(struct preflight_check *check, enum preflight_outcome outcome, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/*
 * Adds a hint that belongs to a preceding check_say with the same `outcome`. A check keeps only the messages of its
 * worst outcome, so the hint is dropped if `outcome` differs from check->outcome. A duplicate hint is also dropped.
 */
void check_hint(struct preflight_check *check, enum preflight_outcome outcome, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
void check_paste(struct preflight_check *check, enum preflight_outcome outcome, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/*
 * Reports the outcome PREFLIGHT_UNKNOWN because a read has failed with `err`. `what` describes the data, for example
 * "nodes".
 */
void check_unknown(struct preflight_check *check, const char *what, const struct err *err);

/* Reports the outcome PREFLIGHT_UNKNOWN because a fact is unread or truncated. */
void check_unread(const struct preflight_input *input, const struct start_fact *fact, const char *what,
                  struct preflight_check *check);

/*
 * Reports that the present nodes cannot run all servers. That is a problem, with the hint `remedy`, unless the blocker
 * is transient because nodes may be added.
 */
void check_node_shortage(const struct preflight_input *input, const struct start_blocker *blocker, const char *shortage,
                         const char *remedy, struct preflight_check *check);

/* ------------------------------------------------------------------------------------------- checks */

/* If a check sets no text, it is treated as not applicable to this deploy, and is not shown. */
typedef void check_facts(const struct preflight_input *input, struct preflight_check *check);

check_facts check_namespace, check_rights, check_storage_class, check_leftover_claims, check_owner, check_pod_security,
    check_nodes, check_host_ports, check_network, check_image, check_issuer;

#endif
