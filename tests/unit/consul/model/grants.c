/* consul/model/tokens/grants.h. */
#include <criterion/criterion.h>

#include "consul/model/tokens/grants.h"

#define RECORD                                                                                                         \
	"{\"read-prefix\":[\"a "                                                                                       \
	"\\\"b\\\"/\"],\"write-prefix\":[\"größe\\\\\"],\"key-prefix\":[\"releases/\"],\"policy\":[\"own\"]}"

Test(grants, the_options_can_be_derived_from_their_policies)
{
	_cleanup_(grants_release) struct grants given = { 0 }, derived = { 0 }, edited = { 0 };
	_cleanup_free_ struct acl_grant *policies = NULL;
	_cleanup_strv_ struct strv texts = STRV_INIT;
	_cleanup_err_ struct err err = ERR_INIT;
	_cleanup_free_ char *text = NULL;

	cr_assert_eq(grants_decode(&given, RECORD, &err), 0);
	policies = grants_policies(&given, &texts);
	/* Earlier releases gave the policy this name. */
	cr_expect_str_eq(policies[GRANT_LOCK].policy, "kubectl-consul-keys-releases_-887fa672");
	ARRAY_FOR_EACH (policy, policies, grants_count(&given))
		grants_add_policy(&derived, policy->policy, policy->rules);
	text = grants_encode(&derived);
	cr_expect_str_eq(text, RECORD);

	grants_add_policy(&edited, policies[GRANT_LOCK].policy, "key_prefix \"releases/\" { policy = \"read\" }");
	cr_expect_eq(edited.of[GRANT_LOCK].count, 0);
	cr_expect_eq(edited.of[GRANT_POLICY].count, 1);
}

Test(grants, a_damaged_record_is_rejected)
{
	static const char *const records[] = { "{", "{\"read-prefix\":[\"\"]}", "{\"write-prefix\":[1]}",
		                               "{\"policy\":[\"a b\"]}" };

	ARRAY_FOR_EACH (record, records, ARRAY_SIZE(records)) {
		_cleanup_(grants_release) struct grants grants = { 0 };
		_cleanup_err_ struct err err = ERR_INIT;

		cr_expect_eq(grants_decode(&grants, *record, &err), -1, "%s", *record);
	}
}
