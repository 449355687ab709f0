/* kube/objects/network_policy.h: which connections the policies of a namespace deny. */
#include <criterion/criterion.h>
#include <string.h>

#include "kube/objects/network_policy.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/yaml.h"

#define POLICY(name, spec) "{metadata: {name: " name "}, spec: {" spec "}}"
#define DENY_ALL           POLICY("deny", "podSelector: {}, policyTypes: [Ingress, Egress]")
#define IN(rule)           POLICY("in", "podSelector: {}, ingress: [{" rule "}]")
#define OUT(rule)          POLICY("out", "podSelector: {}, policyTypes: [Egress], egress: [{" rule "}]")
#define APP(name)          "{matchLabels: {app: " name "}}"

static cJSON *parse(const char *text)
{
	_cleanup_json_ cJSON *documents = NULL;
	_cleanup_err_ struct err err = ERR_INIT;

	cr_assert_eq(yaml_parse(text, strlen(text), &documents, &err), 0, "%s: %s", text, err.message);
	return cJSON_DetachItemFromArray(documents, 0);
}

/* From a pod "job" to 8300/TCP of a pod "server", or of a peer outside. */
Test(network_policy, both_ends_must_allow_a_connection)
{
	static const struct {
		const char *policies, *denying;
		bool leaves;
	} rows[] = {
		{ "", "", false },
		{ DENY_ALL, "deny", false },
		{ DENY_ALL "," IN(""), "deny", false },
		{ DENY_ALL "," OUT(""), "deny", false },
		{ DENY_ALL "," IN("") "," OUT(""), "", false },
		{ POLICY("web", "podSelector: " APP("web") ", policyTypes: [Ingress, Egress]"), "", false },
		{ IN("from: [{podSelector: " APP("job") "}]"), "", false },
		{ IN("from: [{podSelector: " APP("server") "}]"), "in", false },
		{ IN("from: [{namespaceSelector: " APP("ours") "}]"), "", false },
		{ IN("from: [{namespaceSelector: " APP("theirs") ", podSelector: {}}]"), "in", false },
		{ IN("from: [{ipBlock: {cidr: 10.0.0.0/8}}]"), "", false },
		{ IN("ports: [{port: 8300}]"), "", false },
		{ IN("ports: [{port: 8301}]"), "in", false },
		{ IN("ports: [{port: 8300, protocol: UDP}]"), "in", false },
		{ IN("ports: [{protocol: TCP}]"), "", false },
		{ IN("ports: [{port: 8000, endPort: 8300}]"), "", false },
		{ IN("ports: [{port: 8000, endPort: 8299}]"), "in", false },
		{ IN("ports: [{port: rpc}]"), "", false },
		{ IN("ports: [{port: http}]"), "in", false },
		{ IN("ports: [{port: udp}]"), "in", false },
		{ IN("ports: [{port: 1}]") "," OUT("ports: [{port: 1}]"), "out in", false },
		{ IN("ports: [{port: 1}]"), "", true },
		{ OUT("to: [{podSelector: {}}]"), "out", true },
		{ OUT("to: [{namespaceSelector: " APP("theirs") "}]"), "", true },
	};
	_cleanup_json_ cJSON *labels = parse("{app: ours}"), *job = parse("{metadata: {labels: {app: job}}}");
	_cleanup_json_ cJSON *server =
	    parse("{metadata: {labels: {app: server}}, spec: {containers: [{ports: [{name: rpc, containerPort: 8300}, "
	          "{name: udp, containerPort: 8300, protocol: UDP}]}]}}");

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		const struct kube_flow_end inside = { "ours", labels, server },
		                           outside = { .namespace_name = "theirs" };
		const struct kube_flow flow = { { "ours", labels, job }, row->leaves ? outside : inside, "TCP", 8300 };
		_cleanup_free_ char *text = xasprintf("[%s]", row->policies), *joined = NULL;
		_cleanup_json_ cJSON *policies = parse(text);
		_cleanup_strv_ struct strv names = STRV_INIT;
		bool is_denied = kube_policies_deny_flow(policies, &flow, KUBE_EGRESS, &names);

		if (!row->leaves)
			is_denied |= kube_policies_deny_flow(policies, &flow, KUBE_INGRESS, &names);
		cr_expect_eq(is_denied, *row->denying != '\0', "%s", text);
		joined = strv_join(&names, " ", " ");
		cr_expect_str_eq(joined, row->denying, "%s: %s", text, joined);
	}
}
