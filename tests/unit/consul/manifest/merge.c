/* consul/manifest/merge.h: what others have set stays, and what is requested happens. */
#include <criterion/criterion.h>
#include <string.h>

#include "consul/manifest/merge.h"
#include "unit/parsed.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

/* A StatefulSet whose pod template has this specification, and who has set what of it. */
static cJSON *set_of(const char *spec, const char *ours, const char *others)
{
	_cleanup_free_ char *managers =
	    ours ? xasprintf("'metadata':{'managedFields':[{'manager':'kubectl-consul','operation':'Apply','fieldsV1':"
	                     "{'f:spec':{'f:template':{'f:spec':%s}}}},{'manager':'kubectl-edit','operation':'Update',"
	                     "'fieldsV1':{'f:spec':{'f:template':{'f:spec':%s}}}}]},",
	                     ours, others)
	         : xstrdup("");
	_cleanup_free_ char *text = xasprintf("{%s'spec':{'template':{'spec':%s}}}", managers, spec);

	return parsed_quoted(text);
}

/* Fields that no row has: an empty set would own everything. */
#define NONE "{'f:none':{}}"

struct row {
	const char *before, *wanted, *live;
	const char *ours, *others;
	const char *expected;
	const char *loss; /* NULL: none */
	bool restarts;
};

static void expect_merged(const struct row *row, const struct row *plain, bool overwrites)
{
	_cleanup_json_ cJSON *before = set_of(row->before, NULL, NULL), *wanted = set_of(row->wanted, NULL, NULL);
	_cleanup_json_ cJSON *live = set_of(row->live, row->ours, row->others);
	_cleanup_json_ cJSON *without = plain ? set_of(plain->wanted, NULL, NULL) : NULL;
	_cleanup_json_ cJSON *expected = parsed_quoted(row->expected);
	_cleanup_strv_ struct strv losses = STRV_INIT;
	struct merge keep = { .before = before, .plain = without, .overwrites = overwrites, .losses = &losses };
	_cleanup_json_ cJSON *merged = merge_user_fields(&keep, "set/x", wanted, live);
	_cleanup_free_ char *text = json_text(json_at(merged, "spec.template.spec"));

	cr_expect(cJSON_Compare(json_at(merged, "spec.template.spec"), expected, true), "%s, not %s", text,
	          row->expected);
	cr_expect_eq(merge_replaces_pods(merged, live), row->restarts, "%s", text);
	cr_expect_eq(losses.count, row->loss ? 1 : 0, "%s", losses.count ? losses.items[0] : row->expected);
	if (row->loss && losses.count > 0)
		cr_expect_str_eq(losses.items[0], row->loss);
}

Test(keep, nothing_changes_where_nothing_is_requested)
{
	static const struct row rows[] = {
		/* `deploy -f` has set it. */
		{ "{'a':1}", "{'a':1}", "{'a':1,'nodeSelector':{'x':'y'}}", "{'f:a':{},'f:nodeSelector':{}}", NONE,
		  "{'a':1,'nodeSelector':{'x':'y'}}", NULL, false },
		/* `kubectl edit` has: there is no need to send it. */
		{ "{'a':1}", "{'a':1}", "{'a':1,'nodeSelector':{'x':'y'}}", "{'f:a':{}}", "{'f:nodeSelector':{}}",
		  "{'a':1}", NULL, false },
		/* Another value. */
		{ "{'a':1}", "{'a':1}", "{'a':2}", "{'f:b':{}}", "{'f:a':{}}", "{'a':2}", NULL, false },
		/* It was removed. */
		{ "{'a':1,'b':2}", "{'a':1,'b':2}", "{'a':1}", "{'f:a':{}}", NONE, "{'a':1}", NULL, false },
		/* Items of lists, in their order. */
		{ "{'env':[{'name':'A','value':'1'}]}", "{'env':[{'name':'A','value':'1'}]}",
		  "{'env':[{'name':'B','value':'2'},{'name':'A','value':'3'}]}", "{'f:env':{}}", NONE,
		  "{'env':[{'name':'B','value':'2'},{'name':'A','value':'3'}]}", NULL, false },
		{ "{'env':[{'name':'A','value':'1'}]}", "{'env':[{'name':'A','value':'1'}]}",
		  "{'env':[{'name':'A','value':'1'},{'name':'B','value':'2'}]}",
		  "{'f:env':{'k:{\\'name\\':\\'A\\'}':{'.':{},'f:name':{},'f:value':{}}}}",
		  "{'f:env':{'k:{\\'name\\':\\'B\\'}':{'.':{},'f:name':{},'f:value':{}}}}",
		  "{'env':[{'name':'A','value':'1'}]}", NULL, false },
		/* Default values of Kubernetes, which no user has set. */
		{ "{'a':{'b':1}}", "{'a':{'b':1}}", "{'a':{'b':1,'c':2},'d':3}", "{'f:a':{'f:b':{}}}", NONE,
		  "{'a':{'b':1}}", NULL, false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		expect_merged(&rows[i], NULL, false);
}

Test(keep, a_request_changes_what_it_is_about)
{
	static const struct row rows[] = {
		{ "{'a':1}", "{'a':2}", "{'a':1}", "{'f:a':{}}", NONE, "{'a':2}", NULL, true },
		{ "{'a':1}", "{'a':1,'b':2}", "{'a':1}", "{'f:a':{}}", NONE, "{'a':1,'b':2}", NULL, true },
		{ "{'a':1,'b':2}", "{'a':1}", "{'a':1,'b':2}", "{'f:a':{},'f:b':{}}", NONE, "{'a':1}", NULL, true },
		/* The rest of what others have set stays. */
		{ "{'s':{'a':1}}", "{}", "{'s':{'a':1,'b':2}}", "{'f:s':{'f:a':{},'f:b':{}}}", NONE, "{'s':{'b':2}}",
		  NULL, true },
		{ "{'volumes':[{'name':'t','emptyDir':{}}]}", "{'volumes':[]}",
		  "{'volumes':[{'name':'t','emptyDir':{}}]}",
		  "{'f:volumes':{'k:{\\'name\\':\\'t\\'}':{'.':{},'f:name':{},'f:emptyDir':{}}}}", NONE,
		  "{'volumes':[]}", NULL, true },
		/* What others have set is lost. */
		{ "{'a':1}", "{'a':2}", "{'a':3}", "{'f:b':{}}", "{'f:a':{}}", "{'a':2}",
		  "set/x: spec.template.spec.a 3", true },
		{ "{}", "{'a':2}", "{'a':3}", "{'f:a':{}}", NONE, "{'a':2}", "set/x: spec.template.spec.a 3", true },
		{ "{'a':1}", "{}", "{'a':3}", "{'f:a':{}}", NONE, "{}", "set/x: spec.template.spec.a 3", true },
		{ "{'containers':[{'name':'c','image':'x'}]}", "{'containers':[{'name':'c','image':'z'}]}",
		  "{'containers':[{'name':'c','image':'x'}]}", "{'f:a':{}}", "{'f:containers':{}}",
		  "{'containers':[{'name':'c','image':'z'}]}", "set/x: spec.template.spec.containers[c].image \"x\"",
		  true },
		/* A default of Kubernetes is no loss. */
		{ "{}", "{'a':2}", "{'a':3,'b':1}", "{'f:b':{}}", "{'f:c':{}}", "{'a':2,'b':1}", NULL, true },
		/* The same amount, and what is there already. */
		{ "{}", "{'limits':{'cpu':'0.5'}}", "{'limits':{'cpu':'500m'}}", "{'f:limits':{}}", NONE,
		  "{'limits':{'cpu':'0.5'}}", NULL, false },
		{ "{}", "{'limits':{'cpu':'0.5'}}", "{'limits':{'cpu':'500m'}}", NONE, "{'f:limits':{}}",
		  "{'limits':{'cpu':'500m'}}", NULL, false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		expect_merged(&rows[i], NULL, false);
}

/* The same file again wins over what was changed since; --force-conflicts always does. */
Test(keep, given_values_win_and_force_wins)
{
	static const struct row given = { "{'a':1,'b':1}",
		                          "{'a':1,'b':1}",
		                          "{'a':2,'b':2}",
		                          "{'f:a':{},'f:b':{}}",
		                          NONE,
		                          "{'a':1,'b':2}",
		                          "set/x: spec.template.spec.a 2",
		                          true };
	static const struct row forced = { "{'a':1,'b':1}",
		                           "{'a':1,'b':1}",
		                           "{'a':2,'c':3}",
		                           "{'f:c':{}}",
		                           "{'f:a':{}}",
		                           "{'a':1,'b':1,'c':3}",
		                           NULL,
		                           true };
	static const struct row plain = { .wanted = "{'b':1}" };

	expect_merged(&given, &plain, false);
	expect_merged(&forced, NULL, true);
}

static cJSON *configured(const char *config)
{
	cJSON *set =
	    parsed_quoted("{'metadata':{'managedFields':[{'manager':'kubectl-consul','operation':'Apply','fieldsV1':"
	                  "{'f:spec':{}}}]},'spec':{'template':{'metadata':{'annotations':{}}}}}");
	_cleanup_json_ cJSON *json = parsed_quoted(config);
	_cleanup_free_ char *text = json_text(json);
	cJSON *template = cJSON_GetObjectItemCaseSensitive(cJSON_GetObjectItemCaseSensitive(set, "spec"), "template");

	json_set(
	    cJSON_GetObjectItemCaseSensitive(cJSON_GetObjectItemCaseSensitive(template, "metadata"), "annotations"),
	    "kubectl-consul/server", json_string(text));
	return set;
}

/* Users who apply their own files have no other way to a setting that deploy controls. */
Test(keep, settings_of_consul_are_merged_one_by_one)
{
	_cleanup_json_ cJSON *before = configured("{'tls':0,'connect':{'enabled':false}}");
	_cleanup_json_ cJSON *wanted = configured("{'tls':1,'connect':{'enabled':false}}");
	_cleanup_json_ cJSON *live = configured("{'tls':0,'connect':{'enabled':true},'log_level':'debug'}");
	_cleanup_strv_ struct strv losses = STRV_INIT;
	struct merge keep = { .before = before, .losses = &losses };
	_cleanup_json_ cJSON *merged = merge_user_fields(&keep, "set/x", wanted, live);
	const cJSON *text = json_get(json_at(merged, "spec.template.metadata.annotations"), "kubectl-consul/server");

	cr_assert(cJSON_IsString(text));
	cr_expect_str_eq(text->valuestring, "{\"tls\":1,\"connect\":{\"enabled\":true},\"log_level\":\"debug\"}");
	cr_expect_eq(losses.count, 0);
}

Test(keep, an_object_without_managers_is_replaced)
{
	_cleanup_json_ cJSON *wanted = set_of("{'a':1}", NULL, NULL), *live = set_of("{'a':2,'b':3}", NULL, NULL);
	_cleanup_strv_ struct strv losses = STRV_INIT;
	struct merge keep = { .before = wanted, .losses = &losses };
	_cleanup_json_ cJSON *merged = merge_user_fields(&keep, "set/x", wanted, live);

	cr_expect(cJSON_Compare(merged, wanted, true));
	cr_expect(merge_replaces_pods(merged, live));
}

Test(keep, an_apply_is_predicted_by_who_owns_what)
{
	_cleanup_json_ cJSON *live =
	    set_of("{'ours':1,'shared':1,'theirs':1,'default':1,'env':[{'name':'A','default':1},{'name':'B'}]}",
	           "{'f:ours':{},'f:shared':{},'f:env':{'k:{\\'name\\':\\'A\\'}':{'.':{},'f:name':{}}}}",
	           "{'f:shared':{},'f:theirs':{}}");
	_cleanup_json_ cJSON *wanted = set_of("{'new':1,'env':[{'name':'C'}]}", NULL, NULL);
	_cleanup_json_ cJSON *result = merge_predict(wanted, live);
	_cleanup_json_ cJSON *expected =
	    parsed_quoted("{'shared':1,'theirs':1,'default':1,'env':[{'name':'B'},{'name':'C'}],'new':1}");
	_cleanup_free_ char *text = json_text(json_at(result, "spec.template.spec"));

	cr_expect(cJSON_Compare(json_at(result, "spec.template.spec"), expected, true), "%s", text);
}

/* A tool that applies on the client owns the defaults, too. */
Test(keep, defaults_are_not_listed_as_edits)
{
	static const char others[] =
	    "{'f:dnsPolicy':{},'f:restartPolicy':{},'f:schedulerName':{},'f:securityContext':{}}";
	_cleanup_json_ cJSON *wanted = set_of("{'a':1}", NULL, NULL);
	_cleanup_json_ cJSON *live = set_of(
	    "{'a':1,'dnsPolicy':'ClusterFirst','restartPolicy':'Always','schedulerName':'mine','securityContext':{}}",
	    "{'f:a':{}}", others);
	_cleanup_strv_ struct strv losses = STRV_INIT, kept = STRV_INIT;

	cJSON_Delete(merge_user_fields(&(struct merge){ .before = wanted, .losses = &losses, .kept = &kept }, "set/x",
	                               wanted, live));
	cr_assert_eq(kept.count, 1);
	cr_expect_str_eq(kept.items[0], "set/x: spec.template.spec.schedulerName \"mine\"");
	cr_expect_eq(losses.count, 0);
}
