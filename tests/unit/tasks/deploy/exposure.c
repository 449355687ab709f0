/* tasks/deploy/want/exposure.h: the warnings before a deploy, and the addresses after it. */
#include "tasks/deploy/want/exposure.h"

#include <criterion/criterion.h>

#include "unit/parsed.h"
#include "util/json.h"

#define PORT    "ui: {nodePort: 30501}\n"
#define INGRESS "ui: {ingress: {host: consul.example.com}}\n"
#define SERVICE "metadata: {name: consul-client}\n"
#define PORTS   "ports: [{name: dns-tcp, port: 8600, nodePort: 30001}, {name: https, port: 8501, nodePort: 30002}]"

static char *warnings_for(const char *text, enum manifest_acls acls, enum deploy_state state)
{
	_cleanup_json_ cJSON *values = parsed_yaml(text);
	const struct manifest_settings settings = {
		.name = "consul", .values = values, .acls = acls, .tls = MANIFEST_TLS_ON
	};
	_cleanup_strv_ struct strv warnings = STRV_INIT;

	exposure_warn_of_acls(&settings, &(struct deploy_existing){ .state = state }, &warnings);
	exposure_warn(&settings, &warnings);
	return strv_join(&warnings, "\n", "\n");
}

Test(exposure, warns_while_exposed_servers_accept_requests_without_a_token)
{
	static const struct {
		const char *values;
		enum manifest_acls acls;
		enum deploy_state state;
		const char *warning;
	} rows[] = {
		{ PORT, MANIFEST_ACLS_OFF, DEPLOY_NEW, "ACLs are disabled" },
		{ INGRESS, MANIFEST_ACLS_ALLOW, DEPLOY_NEW, "the default ACL policy is \"allow\"" },
		{ "service: {type: LoadBalancer}", MANIFEST_ACLS_OFF, DEPLOY_NEW, "service.type" },
		{ PORT, MANIFEST_ACLS_DENY, DEPLOY_LIVE, "without a token until they have restarted" },
		{ PORT, MANIFEST_ACLS_DENY, DEPLOY_NEW, NULL },
		{ INGRESS, MANIFEST_ACLS_DENY, DEPLOY_NEW, "in cleartext" },
		{ "ui: {ingress: {host: a.example, tls: {secretName: a}}}", MANIFEST_ACLS_DENY, DEPLOY_NEW, NULL },
		{ "service: {type: ClusterIP}", MANIFEST_ACLS_OFF, DEPLOY_NEW, NULL },
	};

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		_cleanup_free_ char *text = warnings_for(row->values, row->acls, row->state);

		cr_expect(row->warning ? strstr(text, row->warning) != NULL : !*text, "%s: %s", row->values, text);
	}
}

#define OFF      "{}"
#define ALLOW    "acl: {enabled: true, default_policy: allow}"
#define DENY     "acl: {enabled: true, default_policy: deny}"
#define NODES    "service: {type: NodePort}"
#define BALANCER "service: {type: LoadBalancer}"

Test(exposure, only_a_new_address_or_a_weaker_policy_opens_access)
{
	static const struct {
		const char *config, *before, *after;
		enum manifest_acls acls;
		bool opens;
	} rows[] = {
		{ DENY, INGRESS, INGRESS, MANIFEST_ACLS_DENY, false },
		{ DENY, "{}", BALANCER, MANIFEST_ACLS_DENY, false },
		{ DENY, INGRESS, INGRESS, MANIFEST_ACLS_ALLOW, true },
		{ DENY, NODES, NODES, MANIFEST_ACLS_ALLOW, true },
		{ DENY, NODES, "{}", MANIFEST_ACLS_ALLOW, false },
		{ OFF, "{}", NODES, MANIFEST_ACLS_OFF, true },
		{ OFF, NODES, BALANCER, MANIFEST_ACLS_OFF, true },
		{ OFF, BALANCER, NODES, MANIFEST_ACLS_OFF, false },
		{ OFF, PORT, PORT, MANIFEST_ACLS_OFF, false },
		{ OFF, PORT, INGRESS, MANIFEST_ACLS_OFF, true },
		{ OFF, PORT, PORT, MANIFEST_ACLS_DENY, false },
		{ ALLOW, "{}", PORT, MANIFEST_ACLS_DENY, true },
	};

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		_cleanup_json_ cJSON *before = parsed_yaml(row->before), *after = parsed_yaml(row->after);
		_cleanup_json_ cJSON *config = parsed_yaml(row->config);
		const struct deploy_existing existing = { .state = DEPLOY_LIVE, .values = before, .config = config };
		const struct manifest_settings settings = { .name = "consul", .values = after, .acls = row->acls };

		cr_expect_eq(exposure_opens_access(&settings, &existing), row->opens, "row %td", row - rows);
	}
}

Test(exposure, warns_only_if_no_policy_rule_can_match)
{
	static const struct {
		const char *values;
		bool warns;
	} rows[] = {
		{ PORT "networkPolicy: {}", true },
		{ PORT "networkPolicy: {clients: [{podSelector: {}}]}", true },
		{ PORT "networkPolicy: {ingress: [{ports: [{port: 8500}]}]}", true },
		{ PORT "networkPolicy: {ingress: [{ports: [{port: 8501}]}]}", false },
		{ PORT "networkPolicy: {ingress: [{ports: [{port: https}]}]}", false },
		{ PORT "networkPolicy: {ingress: [{ports: [{port: 8000, endPort: 9000}]}]}", false },
		{ PORT "networkPolicy: {clients: [{ipBlock: {cidr: 10.0.0.0/8}}]}", false },
		{ INGRESS "networkPolicy: {}", true },
		{ INGRESS "networkPolicy: {ingress: [{from: [{namespaceSelector: {}}]}]}", false },
	};

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		_cleanup_free_ char *text = warnings_for(row->values, MANIFEST_ACLS_DENY, DEPLOY_NEW);

		cr_expect_eq(strstr(text, "networkPolicy has no rule") != NULL, row->warns, "%s", row->values);
	}
}

Test(exposure, describes_the_address_of_the_api_for_each_type_of_service)
{
	static const struct {
		const char *service, *address, *note;
	} rows[] = {
		{ SERVICE "spec: {type: NodePort, " PORTS "}",
		  "https://[fd00::4]:30002 (service/consul-client, on any node)", "Not checked" },
		{ SERVICE "spec: {type: LoadBalancer, externalTrafficPolicy: Local, " PORTS "}",
		  "https://[fd00::4]:30002 (service/consul-client, on any node that runs a server)",
		  "has no address yet" },
		{ SERVICE "spec: {type: LoadBalancer, " PORTS
		          "}\nstatus: {loadBalancer: {ingress: [{hostname: lb.example}]}}",
		  "https://lb.example:8501 (service/consul-client, load balancer)", "not valid for lb.example" },
	};
	const struct manifest_settings settings = { .tls = MANIFEST_TLS_ON, .datacenter = "dc1" };
	char node[] = "fd00::4";
	const struct server server = { .pod.host_ip = node, .view.certificate.known = true };

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		_cleanup_json_ cJSON *service = parsed_yaml(row->service);
		_cleanup_strv_ struct strv addresses = STRV_INIT, notes = STRV_INIT;
		_cleanup_free_ char *text = NULL;

		exposure_describe(&settings,
		                  &(struct exposure_observed){ .client_service = service, .server = &server },
		                  &addresses, &notes);
		text = strv_join(&notes, "\n", "\n");
		cr_assert_eq(addresses.count, 1);
		cr_expect_str_eq(addresses.items[0], row->address);
		cr_expect(strstr(text, row->note), "%s", text);
	}
}

Test(exposure, repeats_after_the_addresses_that_the_policy_blocks_them)
{
	_cleanup_json_ cJSON *values = parsed_yaml(PORT "networkPolicy: {}");
	_cleanup_strv_ struct strv addresses = STRV_INIT, notes = STRV_INIT;

	exposure_describe(&(struct manifest_settings){ .values = values }, &(struct exposure_observed){ 0 }, &addresses,
	                  &notes);
	cr_assert_eq(notes.count, 1);
	cr_expect(str_starts_with(notes.items[0], "networkPolicy has no rule"));
}
