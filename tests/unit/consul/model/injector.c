/* Which pods get the label that the injector's webhook skips, and the advice for a webhook that rejects a pod. */
#include "consul/model/owners/injector.h"

#include <string.h>

#include <criterion/criterion.h>

#include "util/json.h"
#include "util/mem.h"

#define INJECTOR "mesh-consul-connect-injector.consul.hashicorp.com"

static bool shares_label(const char *key, const char *value, const char *app)
{
	_cleanup_free_ char *text = xasprintf("{\"metadata\":{\"labels\":{\"%s\":\"%s\"}},\"spec\":{\"template\":"
	                                      "{\"metadata\":{\"labels\":{\"app\":\"%s\"}}}}}",
	                                      key, value, app);
	_cleanup_json_ cJSON *set = cJSON_Parse(text);

	return injector_shares_label(set);
}

Test(injector, other_pods_get_the_label_only_next_to_servers_of_deploy_or_the_chart)
{
	cr_expect(shares_label("app.kubernetes.io/managed-by", "kubectl-consul", "consul"));
	cr_expect(shares_label("chart", "consul-helm", "consul"));
	cr_expect_not(shares_label("app.kubernetes.io/managed-by", "kubectl-consul", "registry"));
	cr_expect_not(shares_label("app", "consul", "consul"), "their Service may select by that label alone");
	cr_expect_not(injector_shares_label(NULL));
}

static bool advises_label(const char *message, bool is_ours)
{
	_cleanup_rejection_ struct kube_webhook_rejection rejection = kube_webhook_rejection_of(message);
	_cleanup_(webhook_advice_release) struct webhook_advice advice = { 0 };

	cr_assert_not_null(rejection.name, "%s", message);
	advice = webhook_advice_for(&rejection, (struct command_target){ 0 }, is_ours);
	cr_expect(strstr(advice.text, rejection.name), "%s", advice.text);
	cr_expect_eq(advice.is_fix, strstr(advice.command, "kubectl patch") != NULL);
	return advice.is_fix;
}

Test(injector, the_patch_is_only_for_our_servers_and_an_unreachable_injector)
{
	cr_expect(advises_label("failed calling webhook \"" INJECTOR "\": timeout", true));
	cr_expect_not(advises_label("failed calling webhook \"" INJECTOR "\": timeout", false));
	cr_expect_not(advises_label("failed calling webhook \"policy.example.test\": timeout", true));
	cr_expect_not(advises_label(
	    "admission webhook \"policy.example.test\" denied the request: failed calling webhook \"" INJECTOR "\"",
	    true));
}

Test(injector, other_errors_name_no_webhook)
{
	static const char *const messages[] = { NULL, "exceeded quota", "failed calling webhook \"cut off",
		                                "failed calling webhook \"\"",
		                                "admission webhook \"w\" does not support dry run" };

	for (size_t i = 0; i < ARRAY_SIZE(messages); i++) {
		_cleanup_rejection_ struct kube_webhook_rejection rejection = kube_webhook_rejection_of(messages[i]);

		cr_expect_null(rejection.name, "%s", messages[i]);
	}
}
