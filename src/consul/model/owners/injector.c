#include "consul/model/owners/injector.h"

#include <stdlib.h>

#include "consul/model/labels.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

bool injector_is_webhook(const char *name)
{
	return name && str_ends_with(name, "connect-injector.consul.hashicorp.com");
}

bool injector_skips(const cJSON *pod)
{
	return str_equal(json_string_at(pod, "metadata.labels.app"), "consul");
}

bool injector_shares_label(const cJSON *set)
{
	return injector_skips(json_at(set, "spec.template")) &&
	       (manifest_is_ours(set) || str_equal(json_string_at(set, "metadata.labels.chart"), "consul-helm"));
}

void injector_add_label(cJSON *metadata)
{
	if (!json_get(metadata, "labels"))
		json_set(metadata, "labels", cJSON_CreateObject());
	json_set(json_member(metadata, "labels"), "app", json_string("consul"));
}

/*
 * Returns a command that adds the label app=consul to the servers' pod template. The command also switches the update
 * strategy to OnDelete, so that Kubernetes only creates the missing pods. With RollingUpdate, Kubernetes could create a
 * missing pod from the old template, which lacks the label, and could stop a running server in the meantime. When the
 * new pods have restored the quorum, the command runs deploy, which replaces the other pods and restores the update
 * strategy.
 */
char *injector_label_command(struct command_target target)
{
	_cleanup_free_ char *name = shell_quote(target.set_name ? target.set_name : PRINTED_DEFAULT_SET);

	return printed_text(target,
	                    "kubectl patch statefulset %s {namespace} -p '{\"spec\":{\"updateStrategy\":{\"type\":"
	                    "\"OnDelete\",\"rollingUpdate\":null},\"template\":{\"metadata\":{\"labels\":{\"app\":"
	                    "\"consul\"}}}}}' && kubectl consul health --wait {set} && "
	                    "kubectl consul deploy {set}",
	                    name);
}

static struct webhook_advice advice_for_injector(const char *name, struct command_target target, bool is_ours)
{
	return (struct webhook_advice){
		.text = xasprintf("webhook \"%s\" of HashiCorp's connect injector is unreachable, and the injector "
		                  "cannot start without servers; %s",
		                  name,
		                  is_ours ? "the webhook skips pods with the label app=consul, so set that label "
		                            "(running servers restart, one at a time)"
		                          : "add the label app=consul to the pods (in a values file: podLabels), or "
		                            "exclude the namespace from the webhook"),
		.command = is_ours ? injector_label_command(target)
		                   : printed_text(target, "kubectl consul explain injector-blocks-servers"),
		.is_fix = is_ours,
	};
}

struct webhook_advice webhook_advice_for(const struct kube_webhook_rejection *rejection, struct command_target target,
                                         bool is_ours)
{
	if (rejection->is_unreachable && injector_is_webhook(rejection->name))
		return advice_for_injector(rejection->name, target, is_ours);
	return (struct webhook_advice){
		.text = xasprintf(
		    "webhook \"%s\" %s, or exclude the namespace in the webhook's namespaceSelector", rejection->name,
		    rejection->is_unreachable ? "is unreachable; restore the service behind it"
		                              : "denies the pod; change the pod template to meet its requirements"),
		.command = printed_text(
		    target, "kubectl describe mutatingwebhookconfigurations,validatingwebhookconfigurations {context}"),
	};
}

void webhook_advice_release(struct webhook_advice *advice)
{
	free(advice->text);
	free(advice->command);
	*advice = (struct webhook_advice){ 0 };
}
