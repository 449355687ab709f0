/* consul/manifest/user_config.h: the settings that users add. */
#include "consul/manifest/user_config.h"

#include <string.h>

#include <criterion/criterion.h>

#include "consul/manifest/managed_config.h"
#include "util/json.h"
#include "util/mem.h"

static cJSON *extra_of(const char *text)
{
	struct err err = ERR_INIT;
	cJSON *extra = NULL;

	cr_assert_eq(user_config_from_text(text, &extra, &err), 0, "%s: %s", text, err.message);
	return extra;
}

Test(extra, secrets_are_refused)
{
	static const char *const rows[][2] = {
		{ "{\"telemetry\":{\"circonus_api_token\":\"x\"}}",
		  "telemetry.circonus_api_token\" contains a secret" },
		{ "{\"services\":[{\"name\":\"a\",\"Token\":\"x\"}]}", "\"services.Token\" contains a secret" },
		{ "watches = [{ token = \"x\" }]\nwatches = []", "\"watches.token\" contains a secret" },
		{ "{\"cloud\":{\"client_secret\":\"x\"}}", "contains a secret" },
		{ "{\"license\":\"x\"}", "contains a secret" },
		{ "{\"retry_join_wan\":[\"a\",\"provider=aws secret_access_key=x\"]}", "contains a secret" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		_cleanup_json_ cJSON *extra = extra_of(rows[i][0]);
		_cleanup_err_ struct err err = ERR_INIT;

		cr_assert_eq(user_config_check(extra, &err), -1, "%s", rows[i][0]);
		cr_expect_eq(err.kind, ERR_USAGE);
		cr_expect(strstr(err.message, rows[i][1]), "%s", err.message);
	}
}

Test(extra, all_other_keys_are_taken)
{
	static const char *const rows[] = {
		"{}",
		"{\"log_level\":\"debug\",\"limits\":{\"http_max_conns_per_client\":500}}",
		"{\"telemetry\":{\"prometheus_retention_time\":\"60s\"},\"connect\":{\"enabled\":true}}",
		"{\"http_config\":{\"response_headers\":{\"server\":\"x\"}},\"retry_join_wan\":[\"10.0.0.1\"]}",
		"{\"services\":[{\"name\":\"server\",\"port\":80,\"enable_tag_override\":false}]}",
		"tls { defaults { tls_min_version = \"TLSv1_3\" } }",
		"acl { token_ttl = \"1m\" }\nports { sidecar_min_port = 21000 }\naddresses { dns = \"0.0.0.0\" }",
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		_cleanup_json_ cJSON *extra = extra_of(rows[i]);
		_cleanup_err_ struct err err = ERR_INIT;

		cr_expect_null(managed_config_take(&extra), "%s", rows[i]);
		cr_expect_eq(user_config_check(extra, &err), 0, "%s: %s", rows[i], err.message);
	}
}

Test(extra, consul_gets_hcl_with_its_spelling_of_values_and_without_comments)
{
	_cleanup_json_ cJSON *hcl = extra_of("# encrypt = \"key\"\nlimits { a = 0400 }\n");
	_cleanup_json_ cJSON *json = extra_of("{\"limits\": {\"a\": 256}}"),
	                     *wrong = extra_of("{\"limits\": {\"a\": 400}}");
	_cleanup_free_ char *text = user_config_text(hcl);

	cr_expect_str_eq(text, "limits {\n  a = 0400\n}\n");
	cr_expect_str_eq(user_config_file(hcl), "settings.hcl");
	cr_expect_str_eq(user_config_file(json), "settings.json");
	cr_expect(user_config_is_same(hcl, json));
	cr_expect_not(user_config_is_same(hcl, wrong));
}

Test(extra, stored_hcl_keeps_its_text)
{
	static const char stored[] = "# note\nb = 1\r\na   = 2";
	_cleanup_err_ struct err err = ERR_INIT;
	_cleanup_json_ cJSON *extra = NULL;

	cr_assert_eq(user_config_from_stored(stored, &extra, &err), 0);
	cr_expect_str_eq(cJSON_GetStringValue(extra), stored);
}

Test(extra, yaml_is_named_and_a_mistake_in_hcl_is_not_taken_for_it)
{
	static const char *const rows[][2] = {
		{ "log_level: debug\n", "the file is YAML" },
		{ "a = \"b: c\" d", "line 1: " },
		{ "{\"a\": 1,}", "remove the comma" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		_cleanup_err_ struct err err = ERR_INIT;
		cJSON *extra = NULL;

		cr_assert_eq(user_config_from_text(rows[i][0], &extra, &err), -1);
		cr_expect(strstr(err.message, rows[i][1]), "%s", err.message);
	}
}

Test(extra, the_log_store_does_not_change)
{
	static const struct {
		const char *before, *after;
		int status;
	} rows[] = {
		{ "{}", "raft_logstore { backend = \"boltdb\" }", -1 },
		{ "raft_logstore { backend = \"wal\" }", "log_level = \"debug\"", -1 },
		{ "raft_logstore { backend = \"wal\" }", "{\"Raft_Logstore\": [{\"Backend\": \"boltdb\"}]}", -1 },
		{ "raft_logstore { backend = \"wal\" }", "{\"a\": 1, \"raft_logstore\": {\"backend\": \"wal\"}}", 0 },
		{ "{}", "raft_logstore { disable_log_cache = true }", 0 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		_cleanup_json_ cJSON *before = extra_of(rows[i].before), *after = extra_of(rows[i].after);
		_cleanup_err_ struct err err = ERR_INIT;

		cr_expect_eq(user_config_check_backend(before, after, &err), rows[i].status, "row %zu", i);
		cr_expect_eq(err.kind, rows[i].status < 0 ? ERR_REFUSED : ERR_NONE);
	}
}

Test(extra, a_volume_has_room_for_the_write_ahead_log)
{
	static const struct {
		const char *image, *size, *extra;
		int status;
	} rows[] = {
		{ "consul:2.1.0", "100Mi", "{}", -1 },
		{ "consul:2.1.0", "129Mi", "{}", -1 },
		{ "consul:2.1.0", "200Mi", "{}", 0 },
		{ "consul:1.20", "100Mi", "{}", -1 },
		{ "consul:1.14.11", "50Mi", "{}", 0 },
		{ "consul:1.16.6", "50Mi", "raft_logstore { backend = \"wal\" }", -1 },
		{ "consul:2.1.0", "50Mi", "raft_logstore { backend = \"boltdb\" }", 0 },
		{ "consul:2.1.0", "50Mi", "raft_logstore { wal { segment_size_mb = 8 } }", 0 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		_cleanup_json_ cJSON *extra = extra_of(rows[i].extra);
		const struct manifest_settings settings = { .image = rows[i].image,
			                                    .storage_size = rows[i].size,
			                                    .extra = extra };
		_cleanup_err_ struct err err = ERR_INIT;

		cr_expect_eq(manifest_check_volume(&settings, &err), rows[i].status, "row %zu", i);
	}
}

Test(extra, the_suggested_volume_size_has_room_for_large_wal_segments)
{
	_cleanup_json_ cJSON *extra = extra_of("raft_logstore { wal { segment_size_mb = 512 } }");
	struct manifest_settings settings = { .image = "consul:2.1.0", .storage_size = "1Gi", .extra = extra };
	_cleanup_err_ struct err too_small = ERR_INIT, err = ERR_INIT;

	cr_assert_eq(manifest_check_volume(&settings, &too_small), -1);
	cr_expect_not_null(strstr(too_small.message, "use 2Gi or more"), "%s", too_small.message);
	settings.storage_size = "2Gi";
	cr_expect_eq(manifest_check_volume(&settings, &err), 0);
}
