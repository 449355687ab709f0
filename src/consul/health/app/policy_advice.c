#include "consul/health/app/policy_advice.h"

#include "consul/model/tls/encryption.h"
#include "util/format.h"
#include "util/json.h"

#define NAMESPACE_LABEL "kubernetes.io/metadata.name"

/*
 * Returns whether the denying policy was created by `deploy`. Such a policy must be changed in the values file, because
 * `deploy` would revert a direct change.
 */
static bool is_from_values(const struct policy_denial *denial, const struct cluster_state *state)
{
	_cleanup_free_ char *servers = xasprintf("%s-servers", state->set.name);
	_cleanup_free_ char *agents = xasprintf("%s-agents", state->set.name);

	return denial->direction == KUBE_INGRESS && statefulset_is_ours(&state->set) &&
	       str_equal(denial->flow->to.namespace_name, state->namespace_name) &&
	       (strv_contains(denial->policies, servers) || strv_contains(denial->policies, agents));
}

/*
 * Builds a NetworkPolicy that allows the denied flow. Policies are additive, so the existing policies need no change.
 */
static cJSON *allowing_policy(const struct policy_denial *denial)
{
	const struct kube_flow *flow = denial->flow;
	const bool is_ingress = denial->direction == KUBE_INGRESS;
	const char *other = is_ingress ? flow->from.namespace_name : flow->to.namespace_name;
	const bool is_dns = str_equal(flow->protocol, "UDP");
	cJSON *peer =
	    json_object("namespaceSelector",
	                json_object("matchLabels", json_object(NAMESPACE_LABEL, json_string(other), NULL), NULL), NULL);
	cJSON *ports =
	    json_array(json_object("port", json_int(flow->port), NULL),
	               is_dns ? json_object("port", json_int(flow->port), "protocol", json_string("UDP"), NULL) : NULL);
	cJSON *rule = json_object(is_ingress ? "from" : "to", json_array(peer), "ports", ports, NULL);

	return json_object(
	    "apiVersion", json_string("networking.k8s.io/v1"), "kind", json_string("NetworkPolicy"), "metadata",
	    json_object("generateName", json_stringf("allow-%s-%s-", is_ingress ? "from" : "to", other), NULL), "spec",
	    json_object("podSelector", json_object("matchLabels", cJSON_Duplicate(denial->selector, true), NULL),
	                "policyTypes", json_array(json_string(is_ingress ? "Ingress" : "Egress")),
	                is_ingress ? "ingress" : "egress", json_array(rule), NULL),
	    NULL);
}

char *policy_advice(const struct policy_denial *denial, const struct cluster_state *state, struct strv *commands)
{
	const struct kube_flow *flow = denial->flow;
	struct command_target target = cluster_state_target(state);
	_cleanup_free_ char *text = NULL, *quoted = NULL;

	if (is_from_values(denial, state)) {
		if (state->owner.kind == OWNER_NONE) {
			strv_take(commands,
			          printed_text(target, "kubectl consul deploy --show-values {set} > values.yaml"));
			strv_take(commands, printed_text(target, "kubectl consul deploy --values values.yaml {set}"));
		}
		return xasprintf(
		    "To allow this traffic, add the following item to networkPolicy.clients in the cluster's values "
		    "file, and apply the file: {namespaceSelector: {matchLabels: {" NAMESPACE_LABEL ": \"%s\"}}}",
		    flow->from.namespace_name);
	}
	text = json_text_take(allowing_policy(denial));
	quoted = shell_quote(text);
	target.namespace_name = denial->direction == KUBE_INGRESS ? flow->to.namespace_name : flow->from.namespace_name;
	strv_take(commands, printed_text(target, "echo %s | kubectl create -f - {namespace}", quoted));
	return xstrdup("The following command adds a policy that allows this traffic.");
}
