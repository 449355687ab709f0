/* kube/objects/pod_spec.h. The ConfigMap "map" and the Secret "open" can be read, and no other object. */
#include <criterion/criterion.h>

#include "kube/objects/pod_spec.h"
#include "unit/parsed.h"
#include "util/json.h"

#define FROM(kind, name)   "{" kind "Ref: {name: " name "}},"
#define PROJECTED(sources) "projected: {sources: [" sources "]}"

struct expected {
	enum fact_answer is_set;
	const char *text, *source;
};

static void expect_value(const char *container, const char *volume, const char *name, const struct expected *expected)
{
	_cleanup_free_ char *text =
	    xasprintf("{metadata: {labels: {a.b/c: label}}, spec: {containers: [{%s}], volumes: [{name: v, %s}]}}",
	              container, volume);
	_cleanup_json_ cJSON *pod = parsed_yaml(text);
	_cleanup_(kube_contents_release) struct kube_contents contents = { 0 };
	_cleanup_spec_ struct kube_spec spec = kube_spec_of(pod, "web", &contents);
	_cleanup_value_ struct kube_value value = { 0 };

	kube_contents_want(&contents, "configmap", "map")->json = parsed_yaml("{data: {A: mapped, B: '$(A)'}}");
	kube_contents_want(&contents, "secret", "open")->json = parsed_yaml("{data: {A: dA==, ca: dA==}}");
	value = *name == '/' ? kube_file(spec.scopes, name) : kube_variable(spec.scopes, name);
	cr_expect(value.is_set.answer == expected->is_set && str_equal(value.text, expected->text) &&
	              str_equal(value.source.name, expected->source),
	          "%s in %s", name, text);
}

Test(pod_spec, looks_up_variables_as_the_kubelet_does)
{
	static const struct {
		const char *container;
		struct expected a;
	} rows[] = {
		{ "", { FACT_NO, NULL, NULL } },
		{ "env: [{name: B, value: b}, {name: A, value: '$(B) $$(B) $(C) $B'}, {name: C, value: c}]",
		  { FACT_YES, "b $(B) $(C) $B", NULL } },
		{ "env: [{name: A, value: a}, {name: A, value: '$(A)$(A)'}]", { FACT_YES, "aa", NULL } },
		{ "env: [{name: A, value: '$(B)'}], envFrom: [" FROM("configMap", "map") "]",
		  { FACT_YES, "$(A)", NULL } },
		{ "env: [{name: A, value: '$(B)'}], envFrom: [" FROM("secret", "closed") "]",
		  { FACT_YES, NULL, NULL } },
		{ "env: [{name: A, value: '$(CONSUL_SERVICE_HOST)'}]", { FACT_YES, NULL, NULL } },
		{ "envFrom: [" FROM("configMap", "map") FROM("secret", "open") "]", { FACT_YES, "t", "open" } },
		{ "envFrom: [" FROM("secret", "closed") "]", { FACT_UNKNOWN, NULL, "closed" } },
		{ "envFrom: [" FROM("secret", "closed") FROM("configMap", "map") "]", { FACT_YES, "mapped", "map" } },
		{ "envFrom: [" FROM("configMap", "map") FROM("secret", "closed") "]", { FACT_YES, NULL, "closed" } },
		{ "envFrom: [{prefix: DB_, secretRef: {name: closed}}]", { FACT_NO, NULL, NULL } },
		{ "env: [{name: A, value: a}, {name: A, valueFrom: {secretKeyRef: {name: open, key: absent}}}]",
		  { FACT_YES, "a", NULL } },
		{ "env: [{name: A, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}]",
		  { FACT_YES, "web", NULL } },
		{ "env: [{name: A, valueFrom: {fieldRef: {fieldPath: \"metadata.labels['a.b/c']\"}}}]",
		  { FACT_YES, "label", NULL } },
	};

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows))
		expect_value(row->container, "", "A", &row->a);
}

Test(pod_spec, follows_a_path_to_its_secret_or_configmap)
{
	static const struct {
		const char *path, *volume;
		struct expected file;
	} rows[] = {
		{ "/tls/ca", "secret: {secretName: open}", { FACT_YES, "t", "open" } },
		{ "/tls/sub", "secret: {secretName: open}", { FACT_YES, "t", "open" } },
		{ "/tls/other", "secret: {secretName: open}", { FACT_NO, NULL, "open" } },
		{ "/tlsx/ca", "secret: {secretName: open}", { FACT_UNKNOWN, NULL, NULL } },
		{ "/tls", "secret: {secretName: open}", { FACT_UNKNOWN, NULL, NULL } },
		{ "/tls/ca", "secret: {secretName: closed}", { FACT_UNKNOWN, NULL, "closed" } },
		{ "/tls/ca", "emptyDir: {}", { FACT_UNKNOWN, NULL, NULL } },
		{ "/tls/a/b", "secret: {secretName: open, items: [{key: ca, path: a/b}]}", { FACT_YES, "t", "open" } },
		{ "/tls/ca", "secret: {secretName: open, items: [{key: ca, path: a/b}]}", { FACT_NO, NULL, NULL } },
		{ "/tls/ca", PROJECTED("{configMap: {name: map}}, {secret: {name: open}}"), { FACT_YES, "t", "open" } },
		{ "/tls/ca",
		  PROJECTED("{secret: {name: closed}}, {configMap: {name: map}}"),
		  { FACT_UNKNOWN, NULL, "closed" } },
		{ "/tls/ca",
		  PROJECTED("{secret: {name: closed}}, {configMap: {name: other}}"),
		  { FACT_UNKNOWN, NULL, NULL } },
	};

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows))
		expect_value("volumeMounts: [{name: v, mountPath: /tls/}, {name: v, mountPath: /tls/sub, subPath: ca}]",
		             row->volume, row->path, &row->file);
}

Test(pod_spec, lists_running_containers_before_init_containers)
{
	_cleanup_json_ cJSON *pod = parsed_yaml(
	    "{spec: {initContainers: [{name: c}, {name: b, restartPolicy: Always}], containers: [{name: a}]}}");
	_cleanup_spec_ struct kube_spec spec = kube_spec_of(pod, NULL, NULL);

	cr_assert_eq(spec.count, 3);
	for (size_t i = 0; i < spec.count; i++)
		cr_expect_eq(json_string_at(spec.scopes[i].json, "name")[0], "abc"[i]);
}
