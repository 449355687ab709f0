/* consul/model/acl_summary.h. */
#include <criterion/criterion.h>

#include "consul/model/acl_summary.h"
#include "util/json.h"

Test(acl_summary, describes_rules_in_hcl_and_json)
{
	static const char *const rows[][2] = {
		{ "", "no access to keys" },
		{ "key_prefix \"shop/\" { policy = \"read\" }", "reads keys shop/" },
		{ "key_prefix \"shop\" { policy = \"list\" }", "reads keys shop*" },
		{ "key \"shop/\" { policy = \"read\" }", "reads key shop/ (this name only)" },
		{ "key_prefix \"shop/*\" { policy = \"read\" }", "has policy p" },
		{ "key_prefix \"a b\\n/\" { policy = \"write\" }", "writes keys \"a b\\n/\"" },
		{ "key_prefix \"a/\" { policy = \"read\" } key_prefix \"a/\" { policy = \"write\" }",
		  "writes keys a/" },
		{ "key_prefix \"\" { policy = \"read\" } key_prefix \"vault/\" { policy = \"deny\" }",
		  "reads all keys; is denied keys vault/" },
		{ "{\"key_prefix\": {\"b/\": {\"policy\": \"read\"}, \"a/\": {\"policy\": \"read\"}}, \"acl\": "
		  "\"write\"}",
		  "reads all data through snapshots; reads keys a/ and b/; writes ACLs" },
		{ "acl = \"write\"", "reads all data through snapshots; writes ACLs" },
		{ "{\"key\": [{\"a\": [{\"policy\": \"write\"}]}]}", "writes key a" },
		{ "service \"web\" { policy = \"write\" } service \"web-sidecar-proxy\" { policy = \"write\" } "
		  "node_prefix \"\" { policy = \"read\" }",
		  "no access to keys; registers service web" },
		{ "service \"db\" { policy = \"read\", intentions = \"write\" } session_prefix \"\" { policy = "
		  "\"write\" }",
		  "no access to keys; reads service db; writes sessions and some intentions" },
		{ "namespace \"a\" { key_prefix \"\" { policy = \"read\" } }", "has policy p" },
		{ "key_prefix {", "has policy p" },
	};

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		_cleanup_json_ cJSON *token = json_object(
		    "ExpandedPolicies",
		    json_array(json_object("Name", json_string("p"), "Rules", json_string((*row)[0]), NULL)), NULL);
		_cleanup_free_ char *text = acl_summary(token);

		cr_expect_str_eq(text, (*row)[1], "%s gives %s", (*row)[0], text);
	}
}

Test(acl_summary, names_what_it_cannot_read)
{
	static const char *const rows[][2] = {
		{ "{\"ServiceIdentities\":[{\"ServiceName\":\"web\"}]}", "no access to keys; registers service web" },
		{ "{\"Policies\":[{\"Name\":\"p\"}],\"Roles\":[{\"Name\":\"r\"}]}", "has policy p and role r" },
		{ "{\"Roles\":[{\"Name\":\"r\"}],\"ExpandedRoles\":[{\"Name\":\"r\",\"Policies\":[{\"Name\":\"p\"}]}]}",
		  "has policy p" },
		{ "{\"ExpandedPolicies\":[{\"Name\":\"p\",\"Rules\":\"\",\"Datacenters\":[\"dc2\"]}]}",
		  "has policy p" },
		{ "{\"TemplatedPolicies\":[{\"TemplateName\":\"builtin/dns\"}]}", "has templated policy builtin/dns" },
		{ "{\"Policies\":[{\"ID\":\"" ACL_MANAGEMENT_POLICY "\"}]}", "full access (management token)" },
		{ "{\"AgentACLDefaultPolicy\":\"allow\"}", "the default policy is allow" },
	};

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		_cleanup_json_ cJSON *token = cJSON_Parse((*row)[0]);
		_cleanup_free_ char *text = acl_summary(token);

		cr_expect_str_eq(text, (*row)[1], "%s gives %s", (*row)[0], text);
	}
}
