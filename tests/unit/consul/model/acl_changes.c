/* consul/model/tokens/acl_changes.h */
#include "consul/model/tokens/acl_changes.h"

#include "acl_scene.h"
#include "tasks/backup/restore/plan.h"
#include "consul/model/tokens/client_key.h"

#define MANAGES "'Policies':[{'ID':'" ACL_MANAGEMENT_POLICY "'}]"

enum { NOW_S = 1000 };

static struct acl_set before, after;

static void tear_down(void)
{
	acl_set_release(&before);
	acl_set_release(&after);
}

TestSuite(acl_changes, .fini = tear_down);

static void add_to_both(unsigned char type, const char *members)
{
	add_record(&before, type, members);
	add_record(&after, type, members);
}

static void expect_changes(const char *wanted)
{
	static const char *const kinds[ACL_CHANGE_KINDS] = { "management", "token",  "login",  "relink", "remove",
		                                             "replace",    "method", "object", "delete" };
	_cleanup_(acl_changes_release) struct acl_changes changes = { 0 };
	_cleanup_buf_ struct buf text = BUF_TEXT;

	acl_changes_list(&before, &after, NOW_S, &changes);
	ARRAY_FOR_EACH (change, changes.items, changes.count)
		buf_addf(&text, "%s: %s\n", kinds[change->kind], change->text);
	cr_expect_str_eq(buf_text(&text), wanted);
}

Test(acl_changes, lists_management_tokens_first_even_if_a_role_grants_the_policy)
{
	add_to_both(ROLE, "'ID':'r1','Name':'admins'," MANAGES);
	add_token(&before, "gone", "'Description':'token ci" CLIENT_DESCRIPTION_END "'");
	add_token(&after, "a", "'Description':'pod','AuthMethod':'k8s'");
	add_token(&after, "b", "");
	add_token(&after, "y", "'Description':'Bootstrap Token'," MANAGES);
	add_token(&after, "z", "'Description':'alice','AuthMethod':'sso','Roles':[{'ID':'r1'}]");
	expect_changes("management: y Bootstrap Token\n"
	               "management: z alice\n"
	               "token: b (no description)\n"
	               "login: a pod\n"
	               "remove: gone ci\n");
}

Test(acl_changes, ignores_expired_tokens_and_a_new_accessor_id_for_the_same_secret)
{
	add_token(&before, "expired-before", "'ExpirationTime':1000");
	add_token(&after, "expired-after", "'ExpirationTime':1000");
	add_record(&before, TOKEN, "'AccessorID':'new','SecretID':'s','ModifyIndex':9");
	add_record(&after, TOKEN, "'AccessorID':'old','SecretID':'s'");
	expect_changes("");
}

Test(acl_changes, another_secret_for_the_same_accessor_id_is_another_token)
{
	add_record(&before, TOKEN, "'AccessorID':'a','SecretID':'new','Description':'ci'");
	add_record(&after, TOKEN, "'AccessorID':'a','SecretID':'old','Description':'ci'");
	expect_changes("token: a ci\nremove: a ci\n");
}

Test(acl_changes, names_the_links_that_a_token_gains_and_loses)
{
	add_to_both(POLICY, "'ID':'p1','Name':'read'");
	add_to_both(POLICY, "'ID':'p2','Name':'write'");
	add_to_both(ROLE, "'ID':'r1','Name':'staff'");
	add_token(&before, "a", "'Description':'ci','Policies':[{'ID':'p1'}]");
	add_token(&after, "a", "'Description':'ci','Policies':[{'ID':'p2'}],'Roles':[{'ID':'r1'}]");
	add_token(&before, "b", "'Description':'web','ModifyIndex':9");
	add_token(&after, "b", "'Description':'web','ModifyIndex':5");
	add_token(&after, ACL_ANONYMOUS_TOKEN, "'Policies':[{'ID':'p1'}]");
	expect_changes("relink: a ci: gains policy write and role staff; loses policy read\n"
	               "relink: b web: gets its earlier version\n"
	               "relink: requests without a token: gains policy read\n");
}

Test(acl_changes, a_token_gains_a_deleted_policy_that_returns)
{
	add_to_both(TOKEN, "'AccessorID':'a','SecretID':'s','Description':'ci','Policies':[{'ID':'p1'}]");
	add_record(&after, POLICY, "'ID':'p1','Name':'write'");
	add_record(&before, ROLE, "'ID':'r1','Name':'newer'");
	expect_changes("relink: a ci: gains policy write\nobject: policy write\ndelete: role newer\n");
}

/* The plan is made from the API's lists, which hide the link. The upload must not look worse than that plan. */
Test(acl_changes, a_policy_that_returns_is_no_risk_of_an_unchanged_token)
{
	_cleanup_(acl_changes_release) struct acl_changes changes = { 0 };
	_cleanup_promises_ struct promises risks = { 0 };

	add_to_both(TOKEN, "'AccessorID':'a','SecretID':'a','Policies':[{'ID':'p1'}]");
	add_token(&before, "b", "'ModifyIndex':9");
	add_token(&after, "b", "'Policies':[{'ID':'p1'}]");
	add_record(&after, POLICY, "'ID':'p1','Name':'write'");
	acl_changes_list(&before, &after, NOW_S, &changes);
	restore_plan_access_risks(&changes, &risks);
	cr_expect(risks.count == 1 && promises_have(&risks, RISK_WEAKENS, "b"));
}

Test(acl_changes, lists_replaced_objects_and_new_ways_to_log_in)
{
	add_to_both(POLICY, "'ID':'p0','Name':'same'");
	add_record(&before, POLICY, "'ID':'p1','Name':'edited','ModifyIndex':9");
	add_record(&after, POLICY, "'ID':'p1','Name':'edited'");
	add_record(&before, POLICY, "'ID':'" ACL_MANAGEMENT_POLICY "','Name':'global-management','ModifyIndex':9");
	add_record(&after, POLICY, "'ID':'" ACL_MANAGEMENT_POLICY "','Name':'global-management'");
	add_record(&before, ROLE, "'ID':'r-new','Name':'recreated'");
	add_record(&after, ROLE, "'ID':'r-old','Name':'recreated'");
	add_record(&after, METHOD, "'Name':'sso'");
	add_record(&after, RULE, "'ID':'b1','AuthMethod':'sso','BindType':'role','BindName':'staff'");
	expect_changes("replace: policy edited\n"
	               "replace: role recreated\n"
	               "method: auth method sso\n"
	               "method: binding rule sso role staff\n");
}

Test(acl_changes, texts_have_no_control_character_and_no_secret)
{
	_cleanup_(acl_changes_release) struct acl_changes changes = { 0 };

	add_record(&after, TOKEN, "'AccessorID':'a\\u001b','SecretID':'hunter2','Description':'x\\u001b[2J\\n'");
	acl_changes_list(&before, &after, NOW_S, &changes);
	cr_assert_eq(acl_changes_count(&changes, ACL_CHANGE_ADDS_TOKEN), 1);
	cr_expect_null(strpbrk(changes.items->text, "\x1b\n"));
	cr_expect_null(strstr(changes.items->text, "hunter2"));
}
