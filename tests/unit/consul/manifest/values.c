/* consul/manifest/values.h: what a values file may say, and what it does to the objects. */
#include <criterion/criterion.h>
#include <string.h>

#include "consul/manifest/manifest.h"
#include "consul/manifest/values.h"
#include "consul/model/labels.h"
#include "util/json.h"
#include "util/mem.h"

static cJSON *from_text(const char *text)
{
	struct err err = ERR_INIT;
	struct values_file file = { 0 };

	cr_assert_eq(values_parse(text, strlen(text), NULL, &file, &err), 0, "%s: %s", text, err.message);
	return file.values;
}

static void expect_text(const cJSON *json, const char *expected)
{
	_cleanup_free_ char *text = json ? json_text(json) : xstrdup("none");

	cr_expect_str_eq(text, expected);
}

Test(values, wrong_files_name_the_key_and_the_right_one)
{
	static const struct {
		const char *text;
		const char *message;
	} rows[] = {
		{ "nodeSelektor: {a: b}", "unknown key \"nodeSelektor\": did you mean \"nodeSelector\"?" },
		{ "nodeAddresses: 1", "\"nodeAddresses\" must be true or false" },
		{ "hostPorts: {rpc: 443}", "hostPorts.rpc: must be a whole number from 1024 to 65535" },
		{ "hostPorts: {gossip: 65536}", "hostPorts.gossip: must be a whole number" },
		{ "hostPorts: {gossip: 9000.5}", "hostPorts.gossip: must be a whole number" },
		{ "hostPorts: {agentGossip: 8301}", "gossip and agentGossip both use port 8301" },
		{ "hostPorts: {rpc: 8500}", "Consul uses port 8500 for its API or DNS" },
		{ "nodeAddresses: true\nenv: [{name: ADVERTISE_IP}]",
		  "\"ADVERTISE_IP\" is already used by the deploy command" },
		{ "nodeselector: {a: b}", "unknown key \"nodeselector\": did you mean \"nodeSelector\"?" },
		{ "extraVolumes: []", "unknown key \"extraVolumes\": did you mean \"volumes\"?" },
		{ "resources: {request: {cpu: 1}}", "unknown key \"resources.request\": did you mean \"requests\"?" },
		{ "tolerations: [{key: a}, {efect: b}]",
		  "unknown key \"tolerations[1].efect\": did you mean \"effect\"?" },
		{ "a: 1\nimagePullSecret: []", "did you mean \"imagePullSecrets\"?" },
		{ "resources: {limits: {memory: 1 GB}}",
		  "\"resources.limits.memory\" must be a quantity, such as 512Mi or 1Gi" },
		{ "resources: {limits: {memory: 512m}}", "is 512m, which means 0.512 bytes" },
		{ "resources: {requests: {memory: 512}}", "for example 512Mi" },
		{ "resources: {limits: {ephemeral-storage: 2000m}}", "which means 2 bytes" },
		{ "podAnnotations: {port: 8500}", "\"podAnnotations.port\" must be a string: put the value in quotes" },
		{ "service: {type: Loadbalancer}", "\"service.type\" must be ClusterIP, NodePort or LoadBalancer" },
		{ "env: {A: b}", "\"env\" must be a list" },
		{ "env: [{value: b}]", "\"env[0].name\" is missing" },
		{ "env: [{name: POD_IP, value: b}]",
		  "env: \"POD_IP\" is already used by the deploy command: choose another name" },
		{ "env: [{name: A}, {name: A}]", "env: \"A\" is listed twice" },
		{ "env: [{name: A_TOKEN, value: b}]", "use valueFrom.secretKeyRef" },
		{ "volumes: [{name: data}]", "volumes: \"data\" is already used by the deploy command" },
		{ "volumeMounts: [{name: a, mountPath: /tmp}]",
		  "volumeMounts: \"/tmp\" is already used by the deploy command" },
		{ "labels: {app.kubernetes.io/name: a}", "labels: \"app.kubernetes.io/name\" is set by deploy" },
		{ "config: {telemetry: {circonus_api_token: x}}",
		  "config: \"telemetry.circonus_api_token\" contains a secret" },
		{ "config: 'a = yes'", "config: line 1: a value must be" },
		{ "global: {name: consul}\nserver: {replicas: 5}", "this file contains values for a Helm chart" },
		{ "namespace: a", "\"namespace\" cannot be set in a values file: use --namespace" },
		{ "labels: {}\nservice:\n  externalName: a\nx: 1",
		  "line 3: unknown key \"service.externalName\"; line 4: unknown" },
		{ "env:\n- name: a\n- name: b\n  vaule: c", "line 4: unknown key \"env[1].vaule\"" },
		{ "labels:\n  a.b: c\n  a.b/c: 1", "line 3: \"labels.a.b/c\" must be a string" },
		{ "podLabels: {a: b}\n\npodLabels: {c: d}", "duplicate key \"podLabels\" on lines 1 and 3" },
		{ "{\"labels\": {\"a\": \"b\",\n\"a\": \"c\"}}", "duplicate key \"a\" on lines 1 and 2" },
		{ "nodeSelector:\n  infra:\n", "\"nodeSelector.infra\" has no value: for an empty value, write \"\"" },
		{ "securityContext: {runAsUsr: 1}", "did you mean \"runAsUser\"?" },
		{ "- a", "the file must contain a mapping of keys to values" },
		{ "a: 1\n---\nb: 1", "the file must contain one document" },
		{ "apiVersion: v1\nkind: Pod", "this is a Kubernetes object, not a values file" },
		{ "a: [", "yaml: line" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		_cleanup_err_ struct err err = ERR_INIT;
		struct values_file file = { 0 };

		cr_assert_eq(values_parse(rows[i].text, strlen(rows[i].text), NULL, &file, &err), -1, "%s",
		             rows[i].text);
		cr_expect_not_null(strstr(err.message, rows[i].message), "%s: %s", rows[i].text, err.message);
		cr_expect_null(file.values);
	}
}

Test(values, all_problems_are_named_at_once)
{
	static const char text[] = "nodeSelektor: {}\nresources: {request: {}}";
	_cleanup_err_ struct err err = ERR_INIT;
	struct values_file file = { 0 };

	cr_assert_eq(values_parse(text, strlen(text), NULL, &file, &err), -1);
	cr_expect_str_eq(err.message,
	                 "line 1: unknown key \"nodeSelektor\": did you mean \"nodeSelector\"?; line 2: unknown key "
	                 "\"resources.request\": did you mean \"requests\"?");
}

Test(values, quantities_are_strings_and_keys_without_a_value_are_left_out)
{
	_cleanup_json_ cJSON *values =
	    from_text("resources: {limits: {cpu: 0.5, memory: 1Gi, x: }}\nnodeSelector:\ntolerations: []\n");
	_cleanup_json_ cJSON *nothing = from_text("# only a comment\n");

	expect_text(values, "{\"resources\":{\"limits\":{\"cpu\":\"0.5\",\"memory\":\"1Gi\"}},\"tolerations\":[]}");
	expect_text(nothing, "{}");
}

static const struct manifest_settings usual = {
	.namespace_name = "ns",
	.name = "consul",
	.image = MANIFEST_IMAGE,
	.datacenter = "dc1",
	.storage_size = "10Gi",
	.replicas = 3,
	.bootstrap_expect = 3,
};

static const cJSON *find(const cJSON *objects, const char *kind, const char *name)
{
	const cJSON *item;

	cJSON_ArrayForEach (item, objects)
		if (str_equal(json_string_at(item, "kind"), kind) &&
		    str_equal(json_string_at(item, "metadata.name"), name))
			return item;
	cr_assert_fail("no %s %s", kind, name);
	return NULL;
}

Test(values, each_object_gets_its_part)
{
	_cleanup_json_ cJSON *values =
	    from_text("labels: {team: a}\npodLabels: {team: b}\npodAnnotations: {c: d}\nnodeSelector: {x: z}\n"
	              "priorityClassName: high\nimagePullSecrets: [{name: s}]\nresources: {limits: {cpu: 1}}\n"
	              "env: [{name: A, value: b}]\nvolumes: [{name: v, emptyDir: {}}]\n"
	              "volumeMounts: [{name: v, mountPath: /v}]\naffinity: {nodeAffinity: {}}\n"
	              "topologySpreadConstraints: [{topologyKey: z, whenUnsatisfiable: DoNotSchedule}]\n"
	              "service: {type: NodePort, annotations: {e: f}}");
	struct manifest_settings settings = usual;
	_cleanup_json_ cJSON *objects = NULL;
	const cJSON *set, *pod, *container, *client;

	settings.values = values;
	objects = manifest_render(&settings);
	set = find(objects, "StatefulSet", "consul");
	pod = json_at(set, "spec.template.spec");
	container = json_get(pod, "containers")->child;
	client = find(objects, "Service", "consul-client");
	cr_expect_str_eq(json_string_at(find(objects, "ConfigMap", "consul-server"), "metadata.labels.team"), "a");
	cr_expect_str_eq(json_string_at(set, "metadata.labels.team"), "a");
	cr_expect_str_eq(json_string_at(set, "spec.template.metadata.labels.team"), "b");
	cr_expect_str_eq(json_string_at(set, "spec.template.metadata.annotations.c"), "d");
	cr_expect_null(json_at(set, "spec.selector.matchLabels.team"));
	expect_text(json_get(pod, "nodeSelector"), "{\"x\":\"z\"}");
	expect_text(json_get(pod, "priorityClassName"), "\"high\"");
	expect_text(json_get(pod, "imagePullSecrets"), "[{\"name\":\"s\"}]");
	expect_text(json_get(container, "resources"), "{\"limits\":{\"cpu\":\"1\"}}");
	cr_expect_eq(cJSON_GetArraySize(json_get(container, "env")), 4);
	cr_expect_not_null(json_at(pod, "affinity.podAntiAffinity"), "the servers still avoid each other");
	cr_expect_eq(cJSON_GetArraySize(json_get(pod, "topologySpreadConstraints")), 1);
	cr_expect_str_eq(json_string_at(json_at(pod, "topologySpreadConstraints")->child,
	                                "labelSelector.matchLabels|app.kubernetes.io/instance"),
	                 "consul");
	cr_expect_str_eq(json_string_at(client, "spec.type"), "NodePort");
	cr_expect_str_eq(json_string_at(client, "metadata.annotations.e"), "f");
	cr_expect_null(json_at(find(objects, "Service", "consul"), "spec.type"));
}

Test(values, a_security_context_is_changed_key_by_key)
{
	_cleanup_json_ cJSON *values =
	    from_text("securityContext: {runAsUser: 1000680000, runAsGroup: null, fsGroup: 7}\n"
	              "containerSecurityContext: {readOnlyRootFilesystem: null}\n"
	              "serviceAccountAnnotations: {role: consul}");
	struct manifest_settings settings = usual;
	_cleanup_json_ cJSON *objects = NULL;
	const cJSON *pod;

	settings.values = values;
	objects = manifest_render(&settings);
	pod = json_at(find(objects, "StatefulSet", "consul"), "spec.template.spec");
	cr_expect_eq(json_int_at(pod, "securityContext.runAsUser", 0), 1000680000);
	cr_expect_null(json_at(pod, "securityContext.runAsGroup"));
	cr_expect(json_bool_at(pod, "securityContext.runAsNonRoot", false));
	expect_text(json_get(json_get(pod, "containers")->child, "securityContext"),
	            "{\"allowPrivilegeEscalation\":false,\"capabilities\":{\"drop\":[\"ALL\"]}}");
	expect_text(json_at(find(objects, "ServiceAccount", "consul"), "metadata.annotations"),
	            "{\"role\":\"consul\"}");
	cr_expect_null(json_at(find(objects, "ConfigMap", "consul-server"), "metadata.annotations.role"));
}

Test(values, hcl_stays_text_unless_it_must_be_joined)
{
	_cleanup_json_ cJSON *text = from_text("config: 'a { b = 1 } # c'"), *other = from_text("config: {d: 2}");
	_cleanup_json_ cJSON *none = from_text(""), *first = values_config(NULL, text, NULL);
	_cleanup_json_ cJSON *kept = values_config(NULL, none, first), *joined = values_config(NULL, other, first);

	expect_text(first, "\"a {\\n  b = 1\\n}\\n\"");
	expect_text(kept, "\"a {\\n  b = 1\\n}\\n\"");
	expect_text(joined, "{\"a\":{\"b\":1},\"d\":2}");
}

Test(values, they_are_stored_with_the_servers)
{
	_cleanup_json_ cJSON *values = from_text("labels: {a: b}"), *objects = NULL, *stored = NULL, *plain = NULL;
	struct manifest_settings settings = usual;
	struct err err = ERR_INIT;

	plain = manifest_render(&settings);
	settings.values = values;
	objects = manifest_render(&settings);
	cr_assert_eq(
	    values_stored(json_at(find(objects, "StatefulSet", "consul"), "metadata.annotations"), &stored, &err), 0);
	cr_expect(cJSON_Compare(stored, values, true));
	/* No server restarts for them. */
	cr_expect(cJSON_Compare(json_at(find(objects, "StatefulSet", "consul"), "spec.template"),
	                        json_at(find(plain, "StatefulSet", "consul"), "spec.template"), true));
}

Test(values, consuls_settings_follow_the_file_and_keep_the_others)
{
	_cleanup_json_ cJSON *before = from_text("config: {a: 1, limits: {x: 1}}");
	_cleanup_json_ cJSON *after = from_text("config: {b: 2, limits: {n2: 2}}"), *none = from_text("");
	_cleanup_json_ cJSON *live = cJSON_Parse("{\"a\":1,\"limits\":{\"x\":1,\"z\":3},\"other\":4}");
	_cleanup_json_ cJSON *first = values_config(NULL, after, live), *next = values_config(before, after, live);
	_cleanup_json_ cJSON *gone = values_config(before, none, json_get(before, "config"));

	expect_text(first, "{\"a\":1,\"limits\":{\"x\":1,\"z\":3,\"n2\":2},\"other\":4,\"b\":2}");
	expect_text(next, "{\"limits\":{\"z\":3,\"n2\":2},\"other\":4,\"b\":2}");
	cr_expect_null(gone);
}

Test(values, what_a_file_takes_back_is_listed)
{
	_cleanup_json_ cJSON *before = from_text("labels: {a: b}\nresources: {limits: {cpu: 1}, requests: {cpu: 1}}\n"
	                                         "env: [{name: A, value: b}, {name: B, value: c}]\n"
	                                         "tolerations: [{operator: Exists}]");
	_cleanup_json_ cJSON *after = from_text("resources: {requests: {cpu: 2}}\nenv: [{name: B, value: d}]\n"
	                                        "tolerations: []");
	_cleanup_strv_ struct strv paths = STRV_INIT, none = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	values_list_removed(before, after, &paths);
	list = strv_join(&paths, " ", " ");
	cr_expect_str_eq(list, "labels resources.limits env[A] tolerations[{\"operator\":\"Exists\"}]");
	values_list_removed(NULL, after, &none);
	values_list_removed(after, after, &none);
	cr_expect_eq(none.count, 0);
}

Test(values, a_rollback_takes_those_of_pods)
{
	_cleanup_json_ cJSON *then = from_text("nodeSelector: {a: b}\nlabels: {a: b}\nconfig: {x: 1}");
	_cleanup_json_ cJSON *now = from_text("nodeSelector: {c: d}\nservice: {type: NodePort}\nenv: []");
	_cleanup_json_ cJSON *back = values_going_back(then, now);

	expect_text(back, "{\"nodeSelector\":{\"a\":\"b\"},\"service\":{\"type\":\"NodePort\"},\"config\":{\"x\":1}}");
}

Test(values, the_schema_knows_the_same_keys)
{
	_cleanup_free_ char *text = values_schema(NULL);
	_cleanup_json_ cJSON *schema = cJSON_Parse(text);

	cr_assert_not_null(schema);
	cr_expect_str_eq(json_string_at(schema, "properties.nodeSelector.additionalProperties.type"), "string");
	cr_expect_str_eq(json_string_at(schema, "properties.tolerations.type"), "array");
	expect_text(json_at(schema, "properties.env.items.required"), "[\"name\"]");
	expect_text(json_at(schema, "properties.service.properties.type.enum"),
	            "[\"ClusterIP\",\"NodePort\",\"LoadBalancer\"]");
	cr_expect(cJSON_IsFalse(json_get(schema, "additionalProperties")));
}
