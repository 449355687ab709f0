/* What the preflight has read, and what its checks share. */
#ifndef CONSUL_PREFLIGHT_INPUT_H
#define CONSUL_PREFLIGHT_INPUT_H

#include "consul/observe/issuer.h"
#include "consul/preflight/preflight.h"
#include "consul/startcheck/startcheck.h"
#include "util/str.h"

struct preflight_input {
	const struct preflight_request *request;
	struct command_target target; /* for commands */
	int64_t now_s;
	int64_t minor;            /* of the server's version 1.MINOR; 0: not told */
	struct start_facts facts; /* all lists but the quotas, which the test of a pod covers */
	const struct kube_call *namespace_call, *policies_call;
	const struct kube_call *user_call; /* who the user is; servers before 1.28 do not tell */
	struct rights {
		struct right *items;
		size_t count;
		struct strv strings; /* that the items borrow */
	} rights;
	struct trials {
		struct trial *items;
		size_t count;
	} trials;
	struct issuer_status issuer;  /* of preflight_certificate, if there is one */
	struct start_blockers *start; /* gets what is not checked of the pods' start */
};

/* Adds a review of each right that the request takes to the batch. */
void rights_request(struct preflight_input *input);

/* Whether get on this object was answered with yes; with no. (Neither is true where it was not told.) */
bool rights_may_get(const struct preflight_input *input, const char *resource, const char *name);
bool rights_get_is_missing(const struct preflight_input *input, const char *resource, const char *name);

/* Lets the API server test a pod of each object that creates pods. Fails only when interrupted. */
int trials_run(struct kube_batch *batch, const char *namespace_name, const struct apply_list *objects,
               struct trials *trials, struct err *err) __attribute__((warn_unused_result));

/* ------------------------------------------------------------------------------------------- objects */

/* The pod template (metadata and spec) in an object that makes pods, or of a pod itself; NULL in any other. Borrowed. */
const cJSON *preflight_template(const struct apply_object *object);

/* The name of an object; "" when it has none. */
const char *preflight_name(const struct apply_object *object);

/* "data-consul-0", of a claim template of a set; a new string. */
char *preflight_claim_name(const struct apply_object *set, const cJSON *template, int64_t ordinal)
	__attribute__((warn_unused_result));

/* Returns the Certificate that deploy renders for certificateIssuer, or NULL. */
const struct apply_object *preflight_certificate(const struct preflight_request *request);

/* Returns the servers' StatefulSet if its values add or change host ports, or else NULL. */
const struct apply_object *preflight_new_host_ports(const struct preflight_request *request);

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

/* A check that says nothing does not apply, and is not shown. */
typedef void check_facts(const struct preflight_input *input, struct preflight_check *check);

check_facts check_namespace, check_rights, check_storage_class, check_leftover_claims, check_owner, check_pod_security,
    check_nodes, check_host_ports, check_network, check_image, check_issuer;

#endif
