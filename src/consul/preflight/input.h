/*
 * input.h - what src/consul/preflight*.c share.
 *
 *     preflight.c          what is asked, and the table of checks
 *     rbac.c   which rights the objects and the request take, and what the reviews say
 *     role.c     the Role that gives them
 *     storage.c  storage class
 *     claims.c   leftover claims
 *     nodes.c    nodes
 *     admission.c   pods that the API server is asked to test
 *     objects.c  owner, pod security, image
 */
#ifndef CONSUL_PREFLIGHT_INPUT_H
#define CONSUL_PREFLIGHT_INPUT_H

#include "consul/preflight/preflight.h"
#include "util/str.h"

/* What is read, besides the reviews. */
enum fact {
	FACT_VERSION,
	FACT_USER, /* who we are; servers before 1.28 do not tell */
	FACT_NAMESPACE,
	FACT_CLASSES,
	FACT_VOLUMES,
	FACT_CLAIMS,
	FACT_PODS,
	FACT_NODES,
	FACTS,
};

/* ------------------------------------------------------------------------------------------- rights */

enum right_weight {
	PERMISSION_NEEDED,
	PERMISSION_TRANSPORT, /* to talk to servers: pods/portforward, or else pods/exec */
	PERMISSION_OPTIONAL,  /* something is not seen without it */
};

enum right_answer { PERMISSION_UNKNOWN, PERMISSION_GIVEN, PERMISSION_MISSING };

struct right {
	char *verb;
	char *group;
	char *resource; /* "pods/exec" with its subresource */
	char *name;     /* of the one object it is about; NULL: any */
	bool of_cluster; /* not in the namespace: no Role can give it */
	enum right_weight weight;
	const char *loss; /* of a wished one: what happens without */
	enum right_answer answer;
	char *body; /* of its review */
};

struct rights {
	struct right *items;
	size_t count;
};

/* ------------------------------------------------------------------------------------------- trials */

/* A pod of an object's template, which the API server is asked to create as a dry run. */
struct trial {
	const struct apply_object *object;
	char *body;
	char *new_account;     /* its ServiceAccount, if that is yet to be created: the pod is tested without it */
	struct kube_call call; /* once it is done */
};

struct trials {
	struct trial *items;
	size_t count;
};

/* One for each object that creates pods. */
void trials_collect(const struct apply_list *objects, struct trials *trials);
void trials_release(struct trials *trials);

/* Sends them, as their controllers if the user may impersonate those. Fails only when interrupted. */
int trials_ask(struct kube_client *client, const char *namespace_name, struct trials *trials, int64_t deadline_ms,
               struct err *err) __attribute__((warn_unused_result));

/* Why the namespace refuses the pod; NULL: it does not, or that is not known. Borrowed. */
const char *trial_refusal(const struct trial *trial);

/* -------------------------------------------------------------------------------------------- scene */

struct preflight_input {
	const struct preflight_request *request;
	struct command_target target; /* for commands */
	int64_t now_s;
	struct kube_call facts[FACTS];
	struct rights rights;
	struct trials trials;
	struct err review_err; /* of the first review that was not answered */
	int64_t minor;         /* of the server's version 1.MINOR; 0: not told */
};

/* The items of a List that was read; NULL and *ret_err (borrowed) when it was not. */
const cJSON *preflight_list(const struct preflight_input *input, enum fact fact, const struct err **ret_err);

/* True when the list goes on where it was cut. */
bool preflight_list_is_cut(const struct preflight_input *input, enum fact fact);

/* The pod template (metadata and spec) in an object that makes pods, or of a pod itself; NULL in any other. Borrowed. */
const cJSON *preflight_template(const struct apply_object *object);

/* The item of a List with this name; NULL: there is none. Borrowed. */
const cJSON *preflight_find(const cJSON *items, const char *name);

/* The name of an object; "" when it has none. */
const char *preflight_cluster_name(const struct apply_object *object);

/* "data-consul-0", of a claim template of a set; a new string. */
char *preflight_claim_name(const struct apply_object *set, const cJSON *template, int64_t ordinal)
	__attribute__((warn_unused_result));

bool preflight_is_kind(const struct apply_object *object, const char *kind);

/* The servers that a StatefulSet makes, from which ordinal on: bounded by OBSERVE_SERVERS_MAX. */
struct ordinals {
	int64_t start;
	int64_t count;
};

struct ordinals preflight_ordinals(const struct apply_object *set);

/* ------------------------------------------------------------------------------------------- saying
 * The worst outcome that is said wins; what is said of the same outcome is joined.
 */
void check_say(struct preflight_check *check, enum preflight_outcome outcome, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Of what was said of that outcome; does nothing where a worse one was said, or the same hint was given. */
void check_hint(struct preflight_check *check, enum preflight_outcome outcome, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
void check_paste(struct preflight_check *check, enum preflight_outcome outcome, const char *text);

/* "may not be read" and such: why a fact is not known. */
void check_unknown(struct preflight_check *check, const char *what, const struct err *err);

/* ------------------------------------------------------------------------------------------- checks */

typedef void check_facts(const struct preflight_input *input, struct preflight_check *check);

check_facts check_namespace, check_rights, check_storage_class, check_leftover_claims, check_owner, check_pod_security,
    check_nodes, check_image;

/* What request and objects take, without answers. */
void rights_collect(const struct preflight_request *request, struct rights *rights);
void rights_release(struct rights *rights);

/* The review of one right; a new string. */
char *right_review(const struct right *right, const char *namespace_name) __attribute__((warn_unused_result));

/* Whether something that exists need be counted: create on pods/… is asked for by newer servers only. */
bool right_counts(const struct preflight_input *input, const struct right *right);

/* Whether get on this object was answered with yes; with no. (Neither is true where it was not told.) */
bool rights_may_get(const struct preflight_input *input, const char *resource, const char *name);
bool rights_get_is_missing(const struct preflight_input *input, const char *resource, const char *name);

/*
 * Roles and bindings as lines for a shell. wished: with the rights that are only wished. of_cluster: a ClusterRole for
 * those that no Role can give, instead. New string; NULL: there are none of them.
 */
char *role_text(const struct preflight_input *input, bool wished, bool of_cluster) __attribute__((warn_unused_result));

/* The user's name, from the API server or from one of its refusals. NULL: unknown. New string. */
char *role_user(const struct preflight_input *input) __attribute__((warn_unused_result));

/* In a Role if the name is unknown. */
#define ROLE_USER_UNKNOWN "USER"

#endif
