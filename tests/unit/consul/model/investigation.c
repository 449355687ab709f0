/* consul/model/investigation.h: what differs between two pod templates. */
#include <criterion/criterion.h>

#include "consul/model/investigation.h"
#include "util/json.h"
#include "util/mem.h"

#define CONSUL(rest) "{\"spec\":{\"containers\":[{\"name\":\"consul\"," rest "}]}}"

Test(template_differences, name_the_field_and_hide_secrets)
{
	static const struct {
		const char *before, *after, *differences;
	} rows[] = {
		{ CONSUL("\"image\":\"a\""), CONSUL("\"image\":\"a\""), "" },
		{ CONSUL("\"image\":\"consul:1.14\""), CONSUL("\"image\":\"consul:1.15\""),
		  "containers[consul].image consul:1.14 -> consul:1.15" },
		{ "{\"spec\":{\"securityContext\":{\"runAsUser\":0}}}",
		  "{\"spec\":{\"securityContext\":{\"runAsUser\":100,\"fsGroup\":1000}}}",
		  "securityContext.runAsUser 0 -> 100|securityContext.fsGroup none -> 1000" },
		{ CONSUL("\"args\":[\"agent\",\"-datacenter=dc1\"]"),
		  CONSUL("\"args\":[\"agent\",\"-datacenter=dc2\",\"-encrypt=pUqJrVyVRj5jsiYEkM/tFQ==\"]"),
		  "containers[consul].args with -datacenter=dc2 and -encrypt=<hidden>, without -datacenter=dc1" },
		{ CONSUL("\"args\":[\"-encrypt=first-secret\"]"), CONSUL("\"args\":[\"-encrypt=other-secret\"]"),
		  "containers[consul].args changed" },
		{ CONSUL("\"env\":[{\"name\":\"PASSWORD\",\"value\":\"one\"}]"),
		  CONSUL("\"env\":[{\"name\":\"PASSWORD\",\"value\":\"two\"},{\"name\":\"NEW\",\"value\":\"x\"}]"),
		  "containers[consul].env[PASSWORD].value changed|containers[consul].env[NEW] added: <hidden>" },
		{ "{}", "{\"metadata\":{\"annotations\":{\"kubectl.kubernetes.io/restartedAt\":\"now\"}}}", "" },
		{ "{\"metadata\":{\"labels\":{\"a\":\"b\"}}}", "{\"metadata\":{}}", "labels.a b -> none" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		_cleanup_json_ cJSON *before = cJSON_Parse(rows[i].before), *after = cJSON_Parse(rows[i].after);
		_cleanup_(investigation_release) struct investigation found = { 0 };
		_cleanup_free_ char *all = NULL;

		cr_assert(before && after, "row %zu", i);
		template_differences(before, after, &found.template_change);
		all = strv_join(&found.template_change.differences, "|", "|");
		cr_expect_str_eq(all, rows[i].differences, "row %zu: %s", i, all);
	}
}

Test(template_differences, say_what_the_change_can_break)
{
	static const struct {
		const char *after;
		unsigned int effects;
	} rows[] = {
		{ "{\"metadata\":{\"annotations\":{\"kubectl-consul/settings\":\"log_level = 1\"}}}", AFFECTS_PROGRAM },
		{ "{\"metadata\":{\"annotations\":{\"consul.hashicorp.com/config-checksum\":\"a\"}}}",
		  AFFECTS_PROGRAM },
		{ "{\"metadata\":{\"labels\":{\"zone\":\"closed\"}}}", AFFECTS_ALL },
		{ "{\"spec\":{\"aFieldOfTomorrow\":true}}", AFFECTS_ALL },
		{ "{\"spec\":{\"terminationGracePeriodSeconds\":5}}", 0 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		_cleanup_json_ cJSON *before = cJSON_Parse("{}"), *after = cJSON_Parse(rows[i].after);
		_cleanup_(investigation_release) struct investigation found = { 0 };

		template_differences(before, after, &found.template_change);
		cr_expect_eq(found.template_change.effects, rows[i].effects, "row %zu", i);
	}
}
