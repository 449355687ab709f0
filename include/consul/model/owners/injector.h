/*
 * consul/model/owners/injector.h - the webhook of the connect injector in HashiCorp's chart. Pure.
 *
 * While the injector is down, its webhook rejects every new pod that lacks the label app=consul. The injector cannot
 * start without servers, so servers without that label can stay down permanently (seen with consul-k8s 1.0.9).
 *
 * The values of `client helm` prevent this by excluding the servers' namespace from the webhook. The label is not a
 * default, because adding it restarts the servers, and because Services, PodDisruptionBudgets and anti-affinity rules of
 * other Consul installations select by app=consul alone. If the user gives the servers the label, the other pods of the
 * cluster get it too.
 */
#ifndef CONSUL_MODEL_INJECTOR_H
#define CONSUL_MODEL_INJECTOR_H

#include <stdbool.h>

#include <cjson/cJSON.h>

#include "kube/config/printed_command.h"
#include "kube/objects/webhook.h"

/* The label and the selector of the pods to which the injector has added a sidecar. */
#define INJECTOR_STATUS_LABEL "consul.hashicorp.com/connect-inject-status"
#define INJECTOR_MESH_PODS    INJECTOR_STATUS_LABEL "=injected"

/* Whether this is the name of the injector's webhook. name may be NULL. */
bool injector_is_webhook(const char *name);

/* Whether a pod or a pod template has the label app=consul. */
bool injector_skips(const cJSON *pod);

/*
 * Whether the other pods of a cluster get the label: the pod template of its servers has it, and deploy or HashiCorp's
 * chart created the servers. The Services of other installations may select by that label alone. set may be NULL.
 */
bool injector_shares_label(const cJSON *set);

/* Adds the label to the metadata of a pod or a pod template. */
void injector_add_label(cJSON *metadata);

/*
 * Returns the commands that add the label to the servers of deploy, as one command for a shell. They also work while the
 * webhook rejects pods, and without a quorum. A new string.
 */
char *injector_label_command(struct command_target target) __attribute__((warn_unused_result));

/* What to do about a webhook that has rejected a server's pod. Owns its strings. */
struct webhook_advice {
	char *text;    /* names the webhook, and says what to do */
	char *command; /* the fix, or a command that shows more */
	bool is_fix;
};

/* is_ours: the StatefulSet of target exists, and deploy created it. rejection must have a name. */
struct webhook_advice webhook_advice_for(const struct kube_webhook_rejection *rejection, struct command_target target,
					 bool is_ours) __attribute__((warn_unused_result));

void webhook_advice_release(struct webhook_advice *advice);

#endif
