/* consul/model/tokens/acl_set.h */
#include "../fixture.h"
#include "acl_scene.h"
#include "tasks/backup/snapshot/save.h"

#define WEB   "aaaaaaaa-0000-4000-8000-000000000001"
#define ADMIN "aaaaaaaa-0000-4000-8000-000000000002"
#define LOGIN "'AuthMethod':'k8s'"

enum { NOW_S = 1000 };

static const char *const versions[] = { "1.8.7", "1.14.11" };

static void read_snapshot(const char *version, struct snapshot_credentials *ret)
{
	_cleanup_free_ char *name = xasprintf("%s/acls.tgz", version);
	size_t length;
	_cleanup_free_ char *archive = fixture_read(name, &length);
	struct snapshot_check *check = snapshot_check_new((struct snapshot_check_options){ .credentials = ret });
	_cleanup_err_ struct err err = ERR_INIT;
	struct snapshot_info info = { 0 };

	cr_assert_eq(snapshot_check_feed(check, archive, length, &err), 0, "%s", err.message);
	cr_assert_eq(snapshot_check_finish(check, &info, &err), 0, "%s", err.message);
	snapshot_check_free(check);
	acl_set_sort(&ret->acls);
}

static void read_lists(const char *version, struct acl_set *ret)
{
	static const char *const paths[] = { NULL, "tokens", "policies", "roles", "auth-methods", "binding-rules" };
	_cleanup_free_ char *name = xasprintf("%s/acls.json", version);
	size_t length;
	_cleanup_free_ char *text = fixture_read(name, &length);
	_cleanup_json_ cJSON *lists = json_parse_or_null(text, length);

	for (enum acl_kind kind = ACL_KIND_TOKEN; kind < ACL_KINDS; kind++)
		JSON_FOR_EACH (item, json_get(lists, paths[kind]))
			acl_set_add_listed(ret, kind, item);
	acl_set_sort(ret);
}

static void expect_links(const struct acl_set *set, const struct acl_item *token, const char *wanted)
{
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *text = NULL;

	acl_set_list_links(set, token, &names);
	strv_sort(&names);
	text = strv_join(&names, ", ", ", ");
	cr_expect_str_eq(text, wanted);
}

static void expect_recorded_objects(const struct acl_set *set)
{
	const struct acl_item *web = acl_set_find(set, ACL_KIND_TOKEN, WEB);
	const struct acl_item *admin = acl_set_find(set, ACL_KIND_TOKEN, ADMIN);
	const struct acl_item *rule = set->of[ACL_KIND_RULE].items;

	cr_assert(web && admin && rule);
	cr_expect_eq(set->of[ACL_KIND_TOKEN].count, 4);
	cr_expect_str_eq(web->name, "web");
	cr_expect_eq(web->expires_at - web->created_at, 8 * 3600);
	cr_expect_eq(admin->expires_at, 0);
	expect_links(set, web, "policy db, policy web");
	expect_links(set, admin, "role admins");
	cr_expect(acl_set_is_management(set, admin) && !acl_set_is_management(set, web));
	cr_expect_not_null(acl_set_find(set, ACL_KIND_METHOD, "ci"));
	cr_expect_str_eq(rule->method, "ci");
	cr_expect_str_eq(rule->role, "admins");
}

Test(acl_set, reads_the_same_objects_from_a_real_snapshot_and_from_the_lists)
{
	ARRAY_FOR_EACH (version, versions, ARRAY_SIZE(versions)) {
		_cleanup_(snapshot_credentials_release) struct snapshot_credentials saved = { 0 };
		_cleanup_set_ struct acl_set listed = { 0 };
		const struct acl_item *web, *listed_web;

		read_snapshot(*version, &saved);
		read_lists(*version, &listed);
		expect_recorded_objects(&saved.acls);
		expect_recorded_objects(&listed);
		web = acl_set_find_secret(&saved.acls, "bbbbbbbb-0000-4000-8000-000000000001");
		cr_assert_not_null(web);
		listed_web = acl_set_find_token(&listed, web);
		cr_assert_not_null(listed_web, "%s", *version);
		cr_expect_eq(listed_web->created_at, web->created_at);
		cr_expect_eq(acl_set_drift(&saved.acls, &listed, web->created_at), ACL_DRIFT_NONE, "%s", *version);
		cr_expect_not_null(acl_set_find(&saved.acls, ACL_KIND_OTHER, "16/acl-token-bootstrap"));
		cr_expect_eq(acl_set_find(&saved.acls, ACL_KIND_OTHER, ACL_SERVER_TOKEN_ID) != NULL,
		             version > versions);
	}
}

Test(acl_set, relinking_changes_only_the_bytes_of_the_id)
{
	static const char other_id[] = "cccccccc-cccc-cccc-cccc-cccccccccccc";
	_cleanup_(snapshot_credentials_release) struct snapshot_credentials saved = { 0 };
	_cleanup_set_ struct acl_set copies = { 0 };
	const struct acl_item *web;
	struct acl_item *copy;
	unsigned char *place;

	read_snapshot("1.14.11", &saved);
	web = acl_set_find(&saved.acls, ACL_KIND_TOKEN, WEB);
	cr_assert_not_null(web);
	copy = acl_set_add_copy(&copies, ACL_KIND_TOKEN, web);
	acl_item_relink(copy, ACL_KIND_POLICY, 1, other_id);
	cr_expect_str_eq(copy->policies.items[0], web->policies.items[0]);
	cr_expect_str_eq(copy->policies.items[1], other_id);
	cr_assert_eq(copy->record_size, web->record_size);
	place = memmem(copy->record, copy->record_size, other_id, strlen(other_id));
	cr_assert_not_null(place);
	memcpy(place, web->policies.items[1], strlen(other_id));
	cr_expect_arr_eq(copy->record, web->record, web->record_size);
}

Test(acl_set, encodes_each_record_unchanged_and_the_indexes_first)
{
	static const unsigned char token[] = "\x81\xa7Unknown\x01", index[] = "\x81\xa3Key\xa1k";
	static const char wanted[] = "\x10\x81\xa3Key\xa1k\x11\x81\xa7Unknown\x01";
	_cleanup_set_ struct acl_set set = { 0 };
	_cleanup_buf_ struct buf out = BUF_TEXT, small = BUF_INIT(10);

	acl_set_add_record(&set, TOKEN, (struct msgpack){ token, sizeof(token) - 1 });
	acl_set_add_record(&set, INDEX, (struct msgpack){ index, sizeof(index) - 1 });
	acl_set_sort(&set);
	cr_assert_eq(acl_set_encode(&set, &out), 0);
	cr_expect_str_eq(buf_text(&out), wanted);
	cr_expect_eq(acl_set_encode(&set, &small), -1);
}

Test(acl_set, finds_a_token_by_its_secret_unless_the_secret_is_hidden)
{
	_cleanup_set_ struct acl_set set = { 0 }, other = { 0 };

	add_token(&set, "a", "");
	add_record(&other, TOKEN, "'AccessorID':'a','SecretID':'<hidden>'");
	cr_expect_eq(acl_set_find_token(&set, other.of[ACL_KIND_TOKEN].items), set.of[ACL_KIND_TOKEN].items);
	cr_expect_null(acl_set_find_secret(&other, "<hidden>"));
	cr_expect_null(acl_set_find_secret(&other, ""));
	acl_set_release(&other);
	add_record(&other, TOKEN, "'AccessorID':'a','SecretID':'new'");
	add_record(&other, TOKEN, "'AccessorID':'b','SecretID':'s-a'");
	cr_expect_null(acl_set_find_token(&set, acl_set_find(&other, ACL_KIND_TOKEN, "a")));
	cr_expect_not_null(acl_set_find_token(&set, acl_set_find(&other, ACL_KIND_TOKEN, "b")));
}

Test(acl_set, the_anonymous_token_is_not_a_shared_token)
{
	_cleanup_set_ struct acl_set set = { 0 }, other = { 0 };

	add_token(&set, ACL_ANONYMOUS_TOKEN, "");
	add_token(&other, ACL_ANONYMOUS_TOKEN, "");
	add_token(&set, "a", "");
	cr_expect_not(acl_set_shares_token(&set, &other));
	add_token(&other, "a", "");
	cr_expect(acl_set_shares_token(&set, &other));
}

Test(acl_set, names_are_unique_only_within_a_namespace)
{
	_cleanup_set_ struct acl_set set = { 0 };

	add_record(&set, METHOD, "'Name':'k8s','Namespace':'default','Partition':'default'");
	add_record(&set, METHOD, "'Name':'k8s','Namespace':'shop','Partition':'default'");
	cr_expect_eq(acl_set_find_name(&set, ACL_KIND_METHOD, "", "k8s"), acl_set_find(&set, ACL_KIND_METHOD, "k8s"));
	cr_expect_not_null(acl_set_find(&set, ACL_KIND_METHOD, "k8s"));
	cr_expect_not_null(acl_set_find(&set, ACL_KIND_METHOD, "default/shop/k8s"));
}

Test(acl_set, drift_tells_logins_from_other_changes)
{
	static const struct {
		const char *name;
		unsigned char type;
		const char *copied, *listed;
		enum acl_drift drift;
	} cases[] = {
		{ "no change", TOKEN, "'AccessorID':'a'", "'AccessorID':'a'", ACL_DRIFT_NONE },
		{ "a new token", TOKEN, NULL, "'AccessorID':'a'", ACL_DRIFT_OTHER },
		{ "a revocation", TOKEN, "'AccessorID':'a'", NULL, ACL_DRIFT_OTHER },
		{ "an edit", TOKEN, "'AccessorID':'a'", "'AccessorID':'a','ModifyIndex':9", ACL_DRIFT_OTHER },
		{ "an expiry", TOKEN, "'AccessorID':'a','ExpirationTime':1000", NULL, ACL_DRIFT_NONE },
		{ "an expiry within the second", TOKEN, "'AccessorID':'a','ExpirationTime':1001", NULL,
		  ACL_DRIFT_NONE },
		{ "a revocation before the expiry", TOKEN, "'AccessorID':'a','ExpirationTime':1002", NULL,
		  ACL_DRIFT_OTHER },
		{ "a login", TOKEN, NULL, "'AccessorID':'a'," LOGIN, ACL_DRIFT_LOGINS },
		{ "a logout", TOKEN, "'AccessorID':'a'," LOGIN, NULL, ACL_DRIFT_LOGINS },
		{ "an edited login", TOKEN, "'AccessorID':'a'," LOGIN, "'AccessorID':'a','ModifyIndex':9," LOGIN,
		  ACL_DRIFT_OTHER },
		{ "a login and a revocation", TOKEN, "'AccessorID':'a'", "'AccessorID':'b'," LOGIN, ACL_DRIFT_OTHER },
		{ "another namespace", TOKEN, "'AccessorID':'a','Namespace':'shop'", NULL, ACL_DRIFT_NONE },
		{ "a legacy token", TOKEN, "'SecretID':'old'", NULL, ACL_DRIFT_NONE },
		{ "an edited policy", POLICY, "'ID':'p'", "'ID':'p','ModifyIndex':9", ACL_DRIFT_OTHER },
		{ "a deleted role", ROLE, "'ID':'r'", NULL, ACL_DRIFT_OTHER },
		{ "a new auth method", METHOD, NULL, "'Name':'k8s'", ACL_DRIFT_OTHER },
		{ "a new binding rule", RULE, NULL, "'ID':'b'," LOGIN, ACL_DRIFT_OTHER },
		{ "an index", INDEX, "'Key':'acl-tokens'", NULL, ACL_DRIFT_NONE },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		_cleanup_set_ struct acl_set copy = { 0 }, listed = { 0 };

		if (cases[i].copied)
			add_record(&copy, cases[i].type, cases[i].copied);
		if (cases[i].listed)
			add_record(&listed, cases[i].type, cases[i].listed);
		cr_expect_eq(acl_set_drift(&copy, &listed, NOW_S), cases[i].drift, "%s", cases[i].name);
	}
}

Test(acl_set, removes_only_the_logins_that_have_ended)
{
	_cleanup_set_ struct acl_set copy = { 0 }, listed = { 0 };

	add_token(&copy, "ended", LOGIN);
	add_token(&copy, "plain", "");
	add_token(&copy, "running", LOGIN);
	add_token(&listed, "running", LOGIN);
	acl_set_remove_logouts(&copy, &listed, NOW_S);
	cr_expect_eq(copy.of[ACL_KIND_TOKEN].count, 2);
	cr_expect_null(acl_set_find_secret(&copy, "s-ended"));
	cr_expect_eq(acl_set_find_secret(&copy, "s-plain"), &copy.of[ACL_KIND_TOKEN].items[0]);
	cr_expect_eq(acl_set_find_secret(&copy, "s-running"), &copy.of[ACL_KIND_TOKEN].items[1]);
}
