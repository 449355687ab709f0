/* consul/model/tokens/acl_merge.h. tests/sim/year_access_restore.h tests sequences of restores. */
#include "consul/model/tokens/acl_merge.h"

#include "acl_scene.h"

#define NEWER     "'CreateTime':2000"
#define OLDER     "'CreateTime':500"
#define OF_PLUGIN "'Description':'probe" CLIENT_DESCRIPTION_END "'"
#define CURRENT   "'ModifyIndex':99"

enum { SAVED_AT = 1000, CURRENT_INDEX = 99 };

static struct acl_set saved, current, merged;
static struct token_record record;
static struct strv held;
static const char *own;

static void tear_down(void)
{
	acl_set_release(&saved);
	acl_set_release(&current);
	acl_set_release(&merged);
	token_record_release(&record);
	strv_release(&held);
}

TestSuite(acl_merge, .fini = tear_down);

static void share_a_token(void)
{
	add_token(&saved, "shared", "");
	add_token(&current, "shared", "");
}

static void record_token(const char *accessor, enum token_status state)
{
	token_record_add(&record, accessor, "token.ci")->state = state;
}

static void expect_no_duplicates(enum acl_kind kind)
{
	const struct acl_list *list = &merged.of[kind];

	ARRAY_FOR_EACH (item, list->items, list->count)
		for (const struct acl_item *other = list->items; other < item; other++) {
			cr_expect_str_neq(item->id, other->id);
			if (kind == ACL_KIND_TOKEN)
				cr_expect_str_neq(item->secret, other->secret);
			else if (kind != ACL_KIND_OTHER && str_equal(item->scope, other->scope))
				cr_expect_str_neq(item->name, other->name);
		}
}

/* The tests inspect what Consul would load, so the result is decoded again from its records. */
static void merge(void)
{
	_cleanup_set_ struct acl_set result = { 0 };

	strv_sort(&held);
	acl_merge(&(struct acl_merge_request){ &saved, &current, SAVED_AT, &record, &held, own, 0 }, &result);
	acl_set_release(&merged);
	ARRAY_FOR_EACH (list, result.of, ACL_KINDS)
		ARRAY_FOR_EACH (item, list->items, list->count)
			acl_set_add_record(&merged, item->record[0],
			                   (struct msgpack){ item->record + 1, item->record_size - 1 });
	acl_set_sort(&merged);
	for (enum acl_kind kind = 0; kind < ACL_KINDS; kind++)
		expect_no_duplicates(kind);
}

/* `wanted` has the sorted IDs. An asterisk follows each object that has the member CURRENT. */
static void expect_ids(enum acl_kind kind, const char *wanted)
{
	_cleanup_strv_ struct strv ids = STRV_INIT;
	_cleanup_free_ char *text = NULL;

	ARRAY_FOR_EACH (item, merged.of[kind].items, merged.of[kind].count)
		strv_addf(&ids, "%s%s", item->id, item->index == CURRENT_INDEX ? "*" : "");
	text = strv_join(&ids, " ", " ");
	cr_expect_str_eq(text, wanted);
}

static const struct acl_item *find(enum acl_kind kind, const char *id)
{
	const struct acl_item *item = acl_set_find(&merged, kind, id);

	cr_assert_not_null(item, "%s", id);
	return item;
}

Test(acl_merge, has_the_snapshots_objects_without_the_recorded_revocations)
{
	share_a_token();
	add_token(&saved, "deleted-by-hand", "");
	add_token(&saved, "revoked", "");
	add_token(&current, "revoked", "");
	strv_add(&held, "s-revoked");
	record_token("revoked", TOKEN_REVOKED);
	add_record(&saved, POLICY, "'ID':'p1','Name':'web'");
	add_record(&current, POLICY, "'ID':'p1','Name':'web'," CURRENT);
	add_record(&current, POLICY, "'ID':'p2','Name':'unused'");
	merge();
	expect_ids(ACL_KIND_TOKEN, "deleted-by-hand shared");
	expect_ids(ACL_KIND_POLICY, "p1");
}

Test(acl_merge, keeps_the_tokens_of_the_secrets_the_caller_and_the_current_clients)
{
	static const char *const ids[] = { "caller", "client", "former", "held", "other" };

	share_a_token();
	ARRAY_FOR_EACH (id, ids, ARRAY_SIZE(ids))
		add_token(&current, *id, OLDER);
	own = "s-caller";
	strv_add(&held, "s-held");
	record_token("client", TOKEN_CURRENT);
	record_token("former", TOKEN_FORMER);
	merge();
	expect_ids(ACL_KIND_TOKEN, "caller client held shared");
}

Test(acl_merge, keeps_the_tokens_of_the_plugin_the_chart_and_logins_only_if_they_are_newer)
{
	share_a_token();
	add_record(&saved, METHOD, "'Name':'k8s','Type':'kubernetes'");
	add_record(&current, METHOD, "'Name':'k8s','Type':'kubernetes'");
	add_record(&current, METHOD, "'Name':'sso','Type':'jwt'");
	add_token(&current, "plugin", NEWER "," OF_PLUGIN);
	add_token(&current, "chart", NEWER ",'Description':'Server Token for 10.0.0.1'");
	add_token(&current, "login", NEWER ",'AuthMethod':'k8s'");
	add_token(&current, "by-hand", NEWER);
	add_token(&current, "of-removed-method", NEWER ",'AuthMethod':'sso'");
	add_token(&current, "old-plugin", OLDER "," OF_PLUGIN);
	add_token(&current, "old-login", OLDER ",'AuthMethod':'k8s'");
	merge();
	expect_ids(ACL_KIND_TOKEN, "chart login plugin shared");
	expect_ids(ACL_KIND_METHOD, "k8s");
}

Test(acl_merge, keeps_all_tokens_and_auth_methods_if_no_token_is_shared)
{
	add_token(&saved, ACL_ANONYMOUS_TOKEN, "");
	add_token(&saved, "saved", "");
	add_token(&current, ACL_ANONYMOUS_TOKEN, CURRENT);
	add_token(&current, "by-hand", OLDER);
	add_token(&current, "revoked", "");
	record_token("revoked", TOKEN_REVOKED);
	add_record(&current, METHOD, "'Name':'sso','Type':'jwt'");
	add_record(&current, RULE, "'ID':'b1','AuthMethod':'sso','BindType':'role','BindName':'staff'");
	add_record(&current, ROLE, "'ID':'r1','Name':'staff'");
	merge();
	expect_ids(ACL_KIND_TOKEN, ACL_ANONYMOUS_TOKEN " by-hand saved");
	expect_ids(ACL_KIND_METHOD, "sso");
	expect_ids(ACL_KIND_RULE, "b1");
	expect_ids(ACL_KIND_ROLE, "r1");
}

Test(acl_merge, uses_the_snapshots_version_unless_that_takes_away_a_grant_of_the_plugin)
{
	static const char *const ids[] = { "by-hand", "granted", "recorded" };

	ARRAY_FOR_EACH (id, ids, ARRAY_SIZE(ids)) {
		add_token(&saved, *id, "");
		strv_addf(&held, "s-%s", *id);
	}
	add_record(&current, POLICY, "'ID':'p1','Name':'operators'");
	add_record(&current, POLICY, "'ID':'p2','Name':'kubectl-consul-read'");
	add_token(&current, "by-hand", CURRENT ",'Policies':[{'ID':'p1'}]");
	add_token(&current, "granted", CURRENT ",'Policies':[{'ID':'p2'}]");
	add_token(&current, "recorded", CURRENT ",'Policies':[{'ID':'p1'}]");
	record_token("recorded", TOKEN_CURRENT);
	record.data = json_object("token.ci", json_string("{\"policy\":[\"operators\"]}"), NULL);
	merge();
	expect_ids(ACL_KIND_TOKEN, "by-hand granted* recorded*");
	expect_ids(ACL_KIND_POLICY, "p1 p2");
}

Test(acl_merge, has_a_secret_only_once_if_its_token_was_recreated)
{
	add_record(&saved, TOKEN, "'AccessorID':'old-management','SecretID':'m'");
	add_record(&saved, TOKEN, "'AccessorID':'old-probe','SecretID':'p'");
	add_record(&current, TOKEN, "'AccessorID':'new-management','SecretID':'m'");
	add_record(&current, TOKEN, "'AccessorID':'new-probe','SecretID':'p'");
	own = "m";
	merge();
	expect_ids(ACL_KIND_TOKEN, "new-management old-probe");
}

Test(acl_merge, a_kept_token_brings_its_roles_and_policies)
{
	add_token(&current, "kept", "'Policies':[{'ID':'p1'},{'ID':'deleted'}],'Roles':[{'ID':'r1'}]");
	add_record(&current, ROLE, "'ID':'r1','Name':'web','Policies':[{'ID':'p1'},{'ID':'p2'}]");
	add_record(&current, ROLE, "'ID':'r2','Name':'unused'");
	add_record(&current, POLICY, "'ID':'p1','Name':'one'");
	add_record(&current, POLICY, "'ID':'p2','Name':'two'");
	add_record(&current, POLICY, "'ID':'p3','Name':'unused'");
	merge();
	expect_ids(ACL_KIND_ROLE, "r1");
	expect_ids(ACL_KIND_POLICY, "p1 p2");
}

Test(acl_merge, an_undo_removes_the_kubernetes_auth_method_that_the_restore_has_brought)
{
	share_a_token();
	add_record(&current, METHOD, "'Name':'new','Type':'kubernetes'");
	add_record(&current, METHOD, "'Name':'revived','Type':'kubernetes'");
	add_record(&current, RULE, "'ID':'b1','AuthMethod':'revived','BindType':'service','BindName':'web'");
	add_token(&current, "came-with-it", OLDER ",'AuthMethod':'revived'");
	add_token(&current, "since-then", NEWER ",'AuthMethod':'revived'");
	merge();
	expect_ids(ACL_KIND_METHOD, "new");
	expect_ids(ACL_KIND_RULE, "");
	expect_ids(ACL_KIND_TOKEN, "shared");
}

Test(acl_merge, a_kept_login_brings_its_auth_method)
{
	share_a_token();
	add_token(&current, "caller", "'AuthMethod':'sso'");
	add_record(&current, METHOD, "'Name':'sso','Type':'jwt'");
	add_record(&current, METHOD, "'Name':'unused','Type':'jwt'");
	add_record(&current, RULE, "'ID':'b1','AuthMethod':'sso','BindType':'service','BindName':'web'");
	own = "s-caller";
	merge();
	expect_ids(ACL_KIND_METHOD, "sso");
	expect_ids(ACL_KIND_RULE, "b1");
}

Test(acl_merge, links_to_the_snapshots_object_with_the_same_name)
{
	add_record(&saved, POLICY, "'ID':'p-old','Name':'web'");
	add_record(&saved, ROLE, "'ID':'r-old','Name':'web'");
	add_record(&current, POLICY, "'ID':'p-new','Name':'web'");
	add_record(&current, POLICY, "'ID':'p-ent','Name':'web','Namespace':'shop'");
	add_record(&current, ROLE, "'ID':'r-new','Name':'web'");
	add_record(&current, ROLE, "'ID':'r-own','Name':'own','Policies':[{'ID':'p-new'}]");
	add_token(&current, "kept",
	          "'Policies':[{'ID':'p-ent'},{'ID':'p-new'}],'Roles':[{'ID':'r-own'},{'ID':'r-new'}]");
	merge();
	expect_ids(ACL_KIND_POLICY, "p-ent p-old");
	expect_ids(ACL_KIND_ROLE, "r-old r-own");
	cr_expect_str_eq(find(ACL_KIND_TOKEN, "kept")->policies.items[0], "p-ent");
	cr_expect_str_eq(find(ACL_KIND_TOKEN, "kept")->policies.items[1], "p-old");
	cr_expect_str_eq(find(ACL_KIND_TOKEN, "kept")->roles.items[1], "r-old");
	cr_expect_str_eq(find(ACL_KIND_ROLE, "r-own")->policies.items[0], "p-old");
}

Test(acl_merge, only_kubernetes_auth_methods_keep_their_current_version)
{
	add_record(&saved, METHOD, "'Name':'k8s','Type':'kubernetes'");
	add_record(&saved, METHOD, "'Name':'sso','Type':'jwt'");
	add_record(&current, METHOD, "'Name':'k8s','Type':'kubernetes'," CURRENT);
	add_record(&current, METHOD, "'Name':'sso','Type':'jwt'," CURRENT);
	merge();
	expect_ids(ACL_KIND_METHOD, "k8s* sso");
}

Test(acl_merge, a_shared_auth_method_gets_the_snapshots_rules_and_the_rules_for_kept_roles)
{
	share_a_token();
	add_record(&saved, METHOD, "'Name':'k8s','Type':'kubernetes'");
	add_record(&current, METHOD, "'Name':'k8s','Type':'kubernetes'");
	add_record(&saved, RULE, "'ID':'saved','AuthMethod':'k8s','BindType':'service','BindName':'web'");
	add_record(&current, RULE, "'ID':'needed','AuthMethod':'k8s','BindType':'role','BindName':'sync'");
	add_record(&current, RULE, "'ID':'newer','AuthMethod':'k8s','BindType':'role','BindName':'admins'");
	add_record(&current, ROLE, "'ID':'r1','Name':'sync'");
	add_record(&current, ROLE, "'ID':'r2','Name':'admins'");
	add_token(&current, "login", NEWER ",'AuthMethod':'k8s','Roles':[{'ID':'r1'}]");
	merge();
	expect_ids(ACL_KIND_RULE, "needed saved");
	expect_ids(ACL_KIND_ROLE, "r1");
}

Test(acl_merge, a_reinstalled_auth_method_gets_no_rule_twice)
{
	add_record(&saved, METHOD, "'Name':'k8s','Type':'kubernetes'");
	add_record(&current, METHOD, "'Name':'k8s','Type':'kubernetes'");
	add_record(&saved, RULE, "'ID':'saved','AuthMethod':'k8s','BindType':'service','BindName':'web'");
	add_record(&current, RULE, "'ID':'equal','AuthMethod':'k8s','BindType':'service','BindName':'web'");
	add_record(&current, RULE, "'ID':'other','AuthMethod':'k8s','BindType':'role','BindName':'sync'");
	add_record(&saved, ROLE, "'ID':'r-old','Name':'sync'");
	add_record(&current, ROLE, "'ID':'r-new','Name':'sync'");
	merge();
	expect_ids(ACL_KIND_RULE, "other saved");
	expect_ids(ACL_KIND_ROLE, "r-old");
}

Test(acl_merge, keeps_the_mark_of_the_bootstrap_from_either_side)
{
	add_record(&current, INDEX, "'Key':'acl-token-bootstrap'," CURRENT);
	merge();
	expect_ids(ACL_KIND_OTHER, "16/acl-token-bootstrap*");
	add_record(&saved, INDEX, "'Key':'acl-token-bootstrap'");
	merge();
	expect_ids(ACL_KIND_OTHER, "16/acl-token-bootstrap");
	acl_set_release(&current);
	merge();
	expect_ids(ACL_KIND_OTHER, "16/acl-token-bootstrap");
}

Test(acl_merge, never_brings_back_the_servers_internal_token)
{
	add_record(&saved, METADATA, "'Key':'server-management-token'");
	merge();
	expect_ids(ACL_KIND_OTHER, "");
	add_record(&current, METADATA, "'Key':'server-management-token'," CURRENT);
	merge();
	expect_ids(ACL_KIND_OTHER, ACL_SERVER_TOKEN_ID "*");
}
