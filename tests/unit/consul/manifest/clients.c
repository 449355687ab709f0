/* What clients get: each reference leads to a Secret, and each name is in the documentation of those who read it. */
#include "consul/manifest/clients.h"

#include <criterion/criterion.h>
#include <string.h>

#include "consul/model/labels.h"
#include "unit/parsed.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

static struct manifest_settings secured(bool mesh)
{
	return (struct manifest_settings){
		.namespace_name = "ns",
		.name = "consul",
		.image = "hashicorp/consul:1.14.11",
		.datacenter = "dc1",
		.names = MANIFEST_NAMES_1_14,
		.tls = MANIFEST_TLS_ON,
		.acls = MANIFEST_ACLS_DENY,
		.mesh = mesh,
	};
}

/* The paths of all values, "global.tls.enabled"; items of lists count as their list. */
static void add_paths(const char *path, const cJSON *json, struct strv *paths)
{
	const cJSON *item;

	if (!cJSON_IsObject(json)) {
		strv_add(paths, path);
		return;
	}
	cJSON_ArrayForEach (item, json) {
		_cleanup_free_ char *below = xasprintf("%s%s%s", path, *path ? "." : "", item->string);

		add_paths(below, item, paths);
	}
}

static void expect_documented(const cJSON *json, const char *const *documented)
{
	_cleanup_strv_ struct strv paths = STRV_INIT;

	add_paths("", json, &paths);
	cr_assert_gt(paths.count, 0);
	for (size_t i = 0; i < paths.count; i++) {
		size_t k = 0;

		while (documented[k] && !str_equal(documented[k], paths.items[i]))
			k++;
		cr_expect_not_null(documented[k], "%s is not documented", paths.items[i]);
	}
}

/* ------------------------------------------------------------------------------------------------ helm */

/* From values.yaml of consul-k8s, which is the "Helm chart reference". */
static const char *const chart_values[] = { "global.enabled",
	                                    "global.datacenter",
	                                    "global.tls.enabled",
	                                    "global.tls.caCert.secretName",
	                                    "global.tls.caCert.secretKey",
	                                    "global.acls.manageSystemACLs",
	                                    "global.acls.bootstrapToken.secretName",
	                                    "global.acls.bootstrapToken.secretKey",
	                                    "server.enabled",
	                                    "externalServers.enabled",
	                                    "externalServers.hosts",
	                                    "externalServers.httpsPort",
	                                    "externalServers.grpcPort",
	                                    "externalServers.tlsServerName",
	                                    "externalServers.useSystemRoots",
	                                    "externalServers.k8sAuthMethodHost",
	                                    "externalServers.skipServerWatch",
	                                    "connectInject.enabled",
	                                    "connectInject.replicas",
	                                    "connectInject.disruptionBudget.minAvailable",
	                                    "connectInject.namespaceSelector",
	                                    NULL };

Test(clients, the_chart_gets_only_values_that_it_has)
{
	struct manifest_settings settings = secured(true);
	_cleanup_json_ cJSON *values = clients_helm(&settings, true);

	expect_documented(values, chart_values);
	cr_expect_str_eq(json_string_at(values, "global.tls.caCert.secretName"), "consul-tls");
	cr_expect_str_eq(json_string_at(values, "global.acls.bootstrapToken.secretName"), "consul-acl-bootstrap");
	cr_expect_str_eq(json_string_at(values, "externalServers.tlsServerName"), "server.dc1.consul");
	cr_expect_str_eq(cJSON_GetArrayItem(json_at(values, "externalServers.hosts"), 0)->valuestring, "consul.ns.svc");
	cr_expect_eq(json_int_at(values, "externalServers.httpsPort", 0), 8501);
	cr_expect_eq(json_int_at(values, "externalServers.grpcPort", 0), 8503);
}

Test(clients, without_tls_and_acls_the_chart_uses_the_plain_ports)
{
	struct manifest_settings settings = secured(true);
	_cleanup_json_ cJSON *values = NULL;

	settings.tls = MANIFEST_TLS_OFF;
	settings.acls = MANIFEST_ACLS_OFF;
	values = clients_helm(&settings, true);
	expect_documented(values, chart_values);
	cr_expect_null(json_at(values, "global.tls"));
	cr_expect_null(json_at(values, "global.acls"));
	cr_expect_eq(json_int_at(values, "externalServers.httpsPort", 0), 8500);
	cr_expect_eq(json_int_at(values, "externalServers.grpcPort", 0), 8502);
}

/* ------------------------------------------------------------------------------------------- dataplane */

Test(clients, the_server_watch_is_disabled_only_with_node_addresses)
{
	for (int at_nodes = 0; at_nodes <= 1; at_nodes++) {
		struct manifest_settings settings = secured(true);
		_cleanup_json_ cJSON *values = json_object("nodeAddresses", json_bool(at_nodes), NULL);
		_cleanup_json_ cJSON *helm = NULL, *pod = NULL;
		const cJSON *env;

		settings.values = values;
		helm = clients_helm(&settings, false);
		pod = clients_dataplane(&settings);
		env = json_get(json_first(json_at(pod, "spec.containers")), "env");
		cr_expect_eq(json_bool_at(helm, "externalServers.skipServerWatch", false), at_nodes);
		cr_expect(str_equal(json_string_at(json_named(env, "DP_SERVER_WATCH_DISABLED"), "value"),
		                    at_nodes ? "true" : NULL));
	}
}

Test(clients, consul_dataplane_gets_only_variables_that_it_reads)
{
	/* From "Consul Dataplane CLI reference". */
	static const char *const documented[] = { "DP_CONSUL_ADDRESSES",       "DP_CONSUL_GRPC_PORT",
		                                  "DP_TLS_DISABLED",           "DP_CA_CERTS",
		                                  "DP_TLS_SERVER_NAME",        "DP_CREDENTIAL_TYPE",
		                                  "DP_CREDENTIAL_STATIC_TOKEN" };
	struct manifest_settings settings = secured(true);
	_cleanup_json_ cJSON *part = clients_dataplane(&settings);
	const cJSON *container = cJSON_GetArrayItem(json_at(part, "spec.containers"), 0), *variable;
	_cleanup_free_ char *text = json_text(part);

	cJSON_ArrayForEach (variable, json_get(container, "env")) {
		size_t i = 0;

		while (i < ARRAY_SIZE(documented) && !str_equal(documented[i], json_string_at(variable, "name")))
			i++;
		cr_expect_lt(i, ARRAY_SIZE(documented), "%s", json_string_at(variable, "name"));
	}
	cr_expect_not_null(strstr(text, "\"value\":\"8503\""));
	cr_expect_not_null(strstr(text, "\"secretKeyRef\":{\"name\":\"consul-dataplane\",\"key\":\"token\"}"));
	cr_expect_not_null(strstr(text, "\"secretName\":\"consul-tls\""));
}

/* --------------------------------------------------------------------------------------- client agents */

static cJSON *agent_config(const struct manifest_settings *settings)
{
	_cleanup_json_ cJSON *objects = clients_agent(settings, NULL);
	const cJSON *text = json_get(json_at(cJSON_GetArrayItem(objects, 0), "data"), "client.json");

	cr_assert(cJSON_IsString(text));
	return parsed_json(text->valuestring);
}

Test(clients, agents_have_a_certificate_in_a_secret_or_from_the_servers)
{
	struct manifest_settings plain = secured(false), mesh = secured(true);
	_cleanup_json_ cJSON *with_secret = agent_config(&plain), *with_servers = agent_config(&mesh);
	_cleanup_json_ cJSON *objects = clients_agent(&mesh, NULL);
	_cleanup_free_ char *text = json_text(objects);

	cr_expect(clients_have_certificate(&plain));
	cr_expect_str_eq(json_string_at(with_secret, "tls.defaults.cert_file"), "/consul/tls/tls.crt");
	cr_expect_null(json_get(with_secret, "auto_encrypt"));
	cr_expect_not(clients_have_certificate(&mesh));
	cr_expect_null(json_string_at(with_servers, "tls.defaults.cert_file"));
	cr_expect(json_bool_at(with_servers, "auto_encrypt.tls", false));
	cr_expect_str_eq(json_string_at(with_servers, "tls.defaults.ca_file"), "/consul/tls/ca.crt");
	cr_expect_null(strstr(text, "tls.key"));
}

Test(clients, agents_of_old_versions_get_the_names_that_these_know)
{
	struct manifest_settings settings = secured(false);
	_cleanup_json_ cJSON *config = NULL;

	settings.names = MANIFEST_NAMES_OLDEST;
	config = agent_config(&settings);
	cr_expect_null(json_get(config, "tls"));
	cr_expect_str_eq(json_string_at(config, "cert_file"), "/consul/tls/tls.crt");
	cr_expect(json_bool_at(config, "verify_server_hostname", false));
	cr_expect_null(json_at(config, "ports.grpc_tls"));
}

Test(clients, agents_have_the_ids_of_the_servers)
{
	struct manifest_settings settings = secured(false);
	_cleanup_json_ cJSON *set =
	    cJSON_Parse("{\"spec\":{\"template\":{\"spec\":{\"securityContext\":{\"runAsUser\":5001,\"fsGroup\":5000},"
	                "\"containers\":[{\"name\":\"consul\",\"securityContext\":{\"runAsGroup\":5002}}]}}}}");
	_cleanup_json_ cJSON *objects = clients_agent(&settings, set);
	const cJSON *pod = json_at(cJSON_GetArrayItem(objects, 2), "spec.template.spec");

	cr_expect_eq(json_int_at(pod, "securityContext.runAsUser", 0), 5001);
	cr_expect_eq(json_int_at(pod, "securityContext.fsGroup", 0), 5000);
	cr_expect_eq(json_int_at(cJSON_GetArrayItem(json_get(pod, "containers"), 0), "securityContext.runAsGroup", 0),
	             5002);
}

Test(clients, agents_are_no_servers_for_any_selector)
{
	struct manifest_settings settings = secured(false);
	_cleanup_json_ cJSON *objects = clients_agent(&settings, NULL), *selector = manifest_selector_of(settings.name);
	const cJSON *labels = json_at(cJSON_GetArrayItem(objects, 2), "spec.template.metadata.labels"), *label;
	bool selected = true;

	cr_assert(cJSON_IsObject(labels));
	cJSON_ArrayForEach (label, selector)
		selected &= cJSON_Compare(json_get(labels, label->string), label, true);
	cr_expect_not(selected);
}
