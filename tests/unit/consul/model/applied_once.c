/* consul/model/settings/applied_once.h: which settings are compared, and what counts as a difference. */
#include "consul/model/settings/applied_once.h"

#include <criterion/criterion.h>

#include "consul/health/cure.h"
#include "consul/model/labels.h"
#include "unit/consul/sample.h"
#include "util/json.h"
#include "util/yaml.h"

#define ENTRY(text)         "config_entries { bootstrap = [" text "] }"
#define PROXY(text)         ENTRY("{kind = \"proxy-defaults\", name = \"global\", " text "}")
#define STORED(text)        "{Kind: proxy-defaults, Name: global, ModifyIndex: 7, MeshGateway: {}, " text "}"
#define TOKEN               "acl { tokens { initial_management = \"hunter2\" } }"
#define INITIAL(id, secret) "{AccessorID: " id ", SecretID: " secret ", Description: Initial Management Token}"

static struct cluster_state state;

static cJSON *parse(const char *yaml)
{
	struct err err = ERR_INIT;
	cJSON *json = NULL;

	cr_assert_eq(yaml_parse_first(yaml, strlen(yaml), &json, &err), 0, "%s", err.message);
	return json;
}

static void begin(void)
{
	sample_init(&state, 3);
	state.servers[0].view.self.acls_enabled = 1;
	state.servers[0].view.self.loaded = parse("{ConnectEnabled: true, AutopilotLastContactThreshold: 1s}");
}

static void end(void)
{
	cluster_state_release(&state);
}

TestSuite(applied_once, .init = begin, .fini = end);

static struct once_questions questions_for(const char *flag)
{
	struct kube_container container = { 0 };
	_cleanup_setting_list_ struct setting_list list = { 0 };

	strv_split(&container.command, "consul agent -server", ' ');
	strv_addf(&container.command, "%s%s", *flag == '-' ? "" : "-hcl=", flag);
	list = agent_settings_list(&(struct agent_volumes){ .container = &container });
	strv_release(&container.command);
	return applied_once_questions(&state, &state.servers[0], &list);
}

/* `answer` is YAML if the status is 200. `expected` is a part of the finding, or "" if there must be none. */
static void expect(const char *flag, long status, const char *answer, const char *expected, const char *cure)
{
	_cleanup_(once_questions_release) struct once_questions questions = questions_for(flag);
	_cleanup_free_ char *body = status == 200 ? json_text_take(parse(answer)) : xstrdup(answer), *text = NULL;
	_cleanup_(assessment_release) struct assessment assessment = { 0 };
	const struct finding *finding;

	once_differences_release(&state.diagnostics.applied_once);
	cr_assert_eq(questions.count, 1, "%s", flag);
	cr_assert(applied_once_compare(&questions.items[0], status, body, &state), "%s", flag);
	cr_assert_eq(state.diagnostics.applied_once.count, *expected ? 1 : 0, "%s", flag);
	if (!*expected)
		return;
	assess(&state, &assessment);
	finding = sample_finding(&assessment, "setting-not-in-force");
	text = xstrdup(finding->message);
	for (size_t i = 0; i < finding->evidence_count; i++)
		replace_string(&text, xasprintf("%s | %s", text, finding->evidence[i].text));
	cr_expect(strstr(text, expected) && !strstr(text, "hunter"), "%s", text);
	cr_expect_str_eq(finding->cure->name, cure);
	cr_expect(finding->is_lookup, "%s", finding->command);
}

static size_t count_questions(const char *flag)
{
	_cleanup_(once_questions_release) struct once_questions questions = questions_for(flag);

	return questions.count;
}

Test(applied_once, ignores_how_consul_rewrites_an_entry)
{
	expect(PROXY("config { protocol = \"HTTP\", ms = \"5\" }"), 200, STORED("Config: [{protocol: http, ms: 5}]"),
	       "", NULL);
	expect(PROXY("config { url = \"udp://HOST_IP:1\" }"), 200, STORED("Config: {url: 'udp://10.0.0.1:1'}"), "",
	       NULL);
	expect(PROXY("namespace = \"default\", mode = \"\", expose { checks = false }"), 200, STORED("Expose: {}"), "",
	       NULL);
	expect(ENTRY("{Kind = \"service-resolver\", Name = \"a\", connect_timeout = \"90s\", "
	             "subsets { v1 { only_passing = true } } subsets { v2 { filter = \"x\" } } }"),
	       200,
	       "{Kind: service-resolver, Name: a, ConnectTimeout: 1m30s, Subsets: {v1: {OnlyPassing: true}, v2: "
	       "{Filter: x}}}",
	       "", NULL);
	expect(ENTRY("{kind = \"service-intentions\", name = \"a\", sources = [{name = \"*\", action = \"deny\"}, "
	             "{name = \"b\", action = \"allow\"}]}"),
	       200,
	       "{Kind: service-intentions, Name: a, Sources: [{Name: b, Action: allow, Precedence: 9}, {Name: '*', "
	       "Action: deny}]}",
	       "", NULL);
}

Test(applied_once, reports_changed_added_and_removed_values_of_an_entry)
{
	expect(PROXY("config { protocol = \"http\" }"), 200, STORED("Config: {protocol: tcp}"),
	       "config.protocol is \"http\" in the configuration, but \"tcp\" in force", "update-config-entry");
	expect(PROXY("mesh_gateway { mode = \"local\" }"), 200, STORED(""),
	       "mesh_gateway.mode is \"local\" in the configuration, but not set in force", "update-config-entry");
	expect(PROXY(""), 200, STORED("Config: {protocol: tcp}"), "config.protocol is in force, but not in",
	       "update-config-entry");
	expect(PROXY("mode = \"direct\""), 200, STORED("Mode: transparent, Meta: {external-source: kubernetes}"),
	       "\"transparent\" in force", "entry-of-controller");
	expect(PROXY(""), 404, "Config entry not found for \"proxy-defaults\" / \"global\"", "does not exist in Consul",
	       "configured-but-absent");
}

Test(applied_once, compares_autopilot_and_the_mesh_ca)
{
	expect("autopilot { last_contact_threshold = \"1000ms\" }", 200, "{LastContactThreshold: 1s}", "", NULL);
	expect("autopilot { cleanup_dead_servers = false }", 200, "{CleanupDeadServers: true}",
	       "cleanup_dead_servers is false in the configuration, but true in force", "update-autopilot");
	expect("connect { ca_config { leaf_cert_ttl = \"24h\" } }", 200, "{Config: {LeafCertTTL: 72h}}",
	       "ca_config.leaf_cert_ttl is \"24h\" in the configuration, but \"72h\" in force", "update-mesh-ca");
	expect("connect { ca_provider = \"vault\" }", 200, "{Provider: consul}", "\"vault\" in the configuration",
	       "update-mesh-ca");
}

Test(applied_once, never_prints_a_secret)
{
	expect("connect { ca_config { token = \"hunter2\" } }", 200, "{Config: {Token: hunter3}}",
	       "ca_config.token has another value in force", "update-mesh-ca");
	expect("-encrypt=hunter2=", 200, "[{Keys: {hunter3=: 3}}]", "not in Consul's keyring", "update-gossip-setting");
	expect("encrypt = \"hunter2=\"", 200, "[{Keys: {hunter2=: 3}}]", "", NULL);
	expect(TOKEN, 200, "[" INITIAL("a1", "hunter2") "]", "", NULL);
	expect(TOKEN, 200, "[" INITIAL("a1", "hunter2") ", " INITIAL("a0", "hunter1") "]", "its accessor ID is a0",
	       "retire-initial-token");
	expect(TOKEN, 403, "ACL not found", "does not exist in Consul", "configured-but-absent");
}

Test(applied_once, does_not_take_a_failed_request_for_a_difference)
{
	_cleanup_(once_questions_release) struct once_questions questions =
	    questions_for(PROXY("") " " TOKEN " encrypt = \"k\"");

	cr_assert_eq(questions.count, 3);
	ARRAY_FOR_EACH (question, questions.items, questions.count) {
		cr_expect_not(applied_once_compare(question, 403, "Permission denied", &state));
		cr_expect_not(applied_once_compare(question, 404, "404 page not found", &state));
		cr_expect_not(applied_once_compare(question, 200, "[]", &state));
	}
	cr_expect_eq(state.diagnostics.applied_once.count, 0);
}

Test(applied_once, skips_values_that_are_overridden_implied_or_unused)
{
	cr_expect_eq(count_questions("autopilot { last_contact_threshold = \"2s\" }"), 0, "the leader has loaded 1s");
	cr_expect_eq(count_questions("-encrypt=$(KEY)"), 0);
	cr_expect_eq(count_questions("autopilot { min_quorum = 2 }"), 1);
	cr_expect_eq(count_questions("autopilot { min_quorum = 3 }"), 0, "scale has lowered the value");
	replace_string(&state.set.managed_by, xstrdup(MANIFEST_MANAGED_BY));
	cr_expect_eq(count_questions("autopilot { max_trailing_logs = 250 }"), 0);
	cr_expect_eq(count_questions("autopilot { max_trailing_logs = 500 }"), 1);
	replace_string(&state.servers[0].view.self.primary_datacenter, xstrdup("another"));
	cr_expect_eq(count_questions(PROXY("") " " TOKEN), 0);
}
