/*
 * consul/model/owners/injector.h - handles the webhook of the connect injector in HashiCorp's chart. Pure.
 *
 * While the injector is down, its webhook rejects every new pod that lacks the label app=consul. The injector cannot
 * start without servers, so servers without that label can stay down permanently (seen with consul-k8s 1.0.9).
 *
 * The Helm values that `client helm` prints prevent this by excluding the servers' namespace from the webhook. The
 * plugin does not set the label by default, for two reasons. Adding the label restarts the servers. Also, the Services,
 * PodDisruptionBudgets and anti-affinity rules of other Consul installations select pods by app=consul alone. If the
 * user adds the label to the servers, the cluster's other pods get it too.
 */
#ifndef CONSUL_MODEL_INJECTOR_H
#define CONSUL_MODEL_INJECTOR_H

#include <stdbool.h>

#include <cjson/cJSON.h>

#include "kube/config/printed_command.h"
#include "kube/objects/webhook.h"

/* These are the label and the selector for pods to which the injector has added a sidecar. */
#define INJECTOR_STATUS_LABEL "consul.hashicorp.com/connect-inject-status"
#define INJECTOR_MESH_PODS    INJECTOR_STATUS_LABEL "=injected"

/* The pods of API gateways have this label, and neither the chart's labels nor the status label. */
#define INJECTOR_GATEWAY_LABEL "gateway.consul.hashicorp.com/managed"
#define INJECTOR_GATEWAY_PODS  INJECTOR_GATEWAY_LABEL "=true"

/* Returns true if name is the name of the injector's webhook. name may be NULL. */
bool injector_is_webhook(const char *name);

/* Returns true if a pod or a pod template has the label app=consul, which exempts it from the webhook. */
bool injector_skips(const cJSON *pod);

/*
 * Returns true if the servers have the label app=consul, and the other pods that the plugin creates for the cluster
 * should get it too. Returns false unless deploy or HashiCorp's chart created the servers. In other installations, a
 * Service might select pods by that label alone, and would then send traffic to pods that are not servers. `set` can be
 * NULL.
 */
bool injector_shares_label(const cJSON *set);

/* Adds the label app=consul to the metadata of a pod or a pod template. */
void injector_add_label(cJSON *metadata);

/*
 * Returns a shell command line, as a new string, that adds the label app=consul to servers created by deploy. The
 * command works even while the webhook rejects pods and the cluster has no quorum.
 */
char *injector_label_command(struct command_target target) __attribute__((warn_unused_result));

/* This struct holds the advice for a webhook that has rejected a server's pod. It owns its strings. */
struct webhook_advice {
	char *text;    /* The webhook's name and what to do about it. */
	char *command; /* The fix, or a command that shows more details. */
	bool is_fix;
};

/*
 * Returns the advice for a pod that a webhook has rejected. rejection->name must not be NULL. is_ours is true if the
 * StatefulSet of target exists and deploy created it.
 */
struct webhook_advice webhook_advice_for(const struct kube_webhook_rejection *rejection, struct command_target target,
					 bool is_ours) __attribute__((warn_unused_result));

void webhook_advice_release(struct webhook_advice *advice);

#endif
