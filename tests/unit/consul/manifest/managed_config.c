/* consul/manifest/managed_config.h: the user's values for keys that deploy manages. */
#include "consul/manifest/managed_config.h"

#include <criterion/criterion.h>

#include "consul/manifest/user_config.h"
#include "util/json.h"

static const struct manifest_settings usual = { .namespace_name = "prod",
	                                        .name = "consul",
	                                        .image = "hashicorp/consul:1.21",
	                                        .datacenter = "dc1",
	                                        .replicas = 3,
	                                        .tls = MANIFEST_TLS_ON,
	                                        .acls = MANIFEST_ACLS_DENY };

/* Returns the text that Consul would get. */
static char *check(const char *text, const struct manifest_settings *settings, bool is_new, struct err *err)
{
	_cleanup_json_ cJSON *extra = NULL, *managed = NULL;

	cr_assert_eq(user_config_from_text(text, &extra, err), 0, "%s: %s", text, err->message);
	managed = managed_config_take(&extra);
	return managed_config_check(managed, settings, is_new, err) == 0 ? user_config_text(extra) : NULL;
}

Test(managed_config, a_key_that_agrees_is_accepted_and_does_not_reach_consul)
{
	static const char *const rows[][2] = {
		{ "server = true\nbootstrap_expect = 3\nlog_level = \"info\"", "log_level = \"info\"\n" },
		{ "Bootstrap_Expect = \"3\" domain = \"consul.\" primary_datacenter = \"dc1\"", "{}" },
		{ "acl { enabled = true, default_policy = \"deny\", down_policy = \"extend-cache\" }", "{}" },
		{ "acl_default_policy = \"deny\" acl_down_policy = \"extend-cache\" acl_datacenter = \"dc1\"", "{}" },
		{ "verify_outgoing = true verify_incoming_rpc = true verify_incoming_https = false", "{}" },
		{ "tls \"defaults\" { verify_outgoing = true, tls_min_version = \"TLSv1_3\" }",
		  "tls \"defaults\" {\n  tls_min_version = \"TLSv1_3\"\n}\n" },
		{ "{\"ports\":[{\"https\":8501}],\"acl\":{\"enabled\":true,\"token_ttl\":\"1m\"}}",
		  "{\"acl\":{\"token_ttl\":\"1m\"}}" },
	};

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		_cleanup_err_ struct err err = ERR_INIT;
		_cleanup_free_ char *text = check((*row)[0], &usual, true, &err);

		cr_expect(str_equal(text, (*row)[1]), "%s: %s", (*row)[0], text ? text : err.message);
	}
}

Test(managed_config, another_value_is_refused_with_its_option_or_a_reason)
{
	static const char *const rows[][2] = {
		{ "bootstrap_expect = 5 datacenter = \"north\"", "add: --replicas=5 --datacenter=north" },
		{ "datacenter = \"dc2\" primary_datacenter = \"dc1\"", "primary_datacenter: the cluster uses dc2" },
		{ "acl { enabled = false }", "add: --no-acls" },
		{ "acl { default_policy = \"allow\" }", "add: --acl-default-policy=allow" },
		{ "acl_default_policy = \"allow\"", "add: --acl-default-policy=allow" },
		{ "acl { down_policy = \"deny\" }", "acl.down_policy: the cluster uses extend-cache" },
		{ "acl_down_policy = \"deny\"", "acl_down_policy: the cluster uses extend-cache" },
		{ "ports { grpc_tls = 8503 }", "add: --mesh" },
		{ "ports { https = -1 }", "add: --no-tls" },
		{ "ports { https = 443 }", "ports.https: the cluster uses 8501" },
		{ "ports = { http = 8500 }\nports = { http = 1 }", "ports.http: the cluster uses 8500" },
		{ "verify_incoming = true", "verify_incoming: with TLS, RPC requires" },
		{ "{\"Verify_Incoming_RPC\":false}", "Verify_Incoming_RPC: with TLS, RPC requires" },
		{ "TLS { https { verify_incoming = true } }", "TLS.https.verify_incoming: " },
		{ "tls { internal_rpc { ca_file = \"x\" } }", "--tls-ca-cert" },
		{ "\"\\x64ata_dir\" = \"/x\"", "data_dir: the cluster uses /consul/data" },
		{ "{\"advertise_addr_ipv4\":\"10.0.0.1\"}", "nodeAddresses" },
		{ "{\"serf_lan\":\"10.0.0.1\"}", "serf_lan: " },
		{ "{\"http_config\":{\"block_endpoints\":[\"/v1/\"]}}", "http_config.block_endpoints: cannot be set" },
		{ "{\"http_config\":{\"allow_write_HTTP_from\":[]}}", "allow_write_HTTP_from: cannot be set" },
		{ "{\"encrypt\":\"hidden\"}", "rotate gossip-key" },
		{ "acl \"tokens\" { default = \"hidden\" }", "acl.tokens: deploy creates the tokens" },
		{ "{\"acl_replication_token\":\"hidden\"}", "acl_replication_token: deploy creates the tokens" },
		{ "{\"connect\":[{\"CA_Config\":{\"token\":\"hidden\"}}]}", "connect.CA_Config: cannot be set" },
		{ "retry_join = [\"provider=aws secret_access_key=hidden\"]", "retry_join: the servers find" },
	};

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		_cleanup_err_ struct err err = ERR_INIT;

		cr_assert_null(check((*row)[0], &usual, true, &err), "%s", (*row)[0]);
		cr_expect_eq(err.kind, ERR_CONFIG);
		cr_expect(strstr(err.hint, (*row)[1]), "%s: %s", (*row)[0], err.hint);
		cr_expect(!strstr(err.hint, "hidden") && !strstr(err.message, "hidden"));
	}
}

Test(managed_config, no_option_is_named_that_an_existing_cluster_would_refuse)
{
	_cleanup_err_ struct err err = ERR_INIT;

	cr_assert_null(check("datacenter = \"north\" acl { enabled = false }", &usual, false, &err));
	cr_expect(strstr(err.hint, "datacenter: the cluster uses dc1") && !strstr(err.hint, "--"), "%s", err.hint);
}

Test(managed_config, names_the_options_that_enable_security)
{
	struct manifest_settings open = usual;
	_cleanup_err_ struct err err = ERR_INIT;

	open.tls = MANIFEST_TLS_OFF;
	open.acls = MANIFEST_ACLS_OFF;
	cr_assert_null(
	    check("verify_outgoing = true acl { enabled = true, default_policy = \"deny\" }", &open, false, &err));
	cr_expect_str_eq(err.hint, "to get the values that you have set, add: --acl-default-policy=deny --tls");
}
