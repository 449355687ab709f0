/* What health says of an unfinished Helm revision, of missing objects, and of ACLs that have an owner. */
#include <criterion/criterion.h>

#include "tasks/advice/advice.h"
#include "consul/health/cure.h"
#include "consul/model/owners/owner_advice.h"
#include "consul/model/owners/producers.h"
#include "unit/consul/sample.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/yaml.h"

#define JOB     "m-server-acl-init"
#define VALUES  "values=$(helm get values m -n ns --revision 10 -o yaml) && printf '%s\\n' \"$values\" | "
#define UPGRADE VALUES "helm upgrade m hashicorp/consul -n ns --version 1.5.0 --reset-values -f -"
#define INSTALL VALUES "helm install m hashicorp/consul -n ns --version 1.5.0 --replace -f -"
#define REAPPLY "helm upgrade m hashicorp/consul -n ns --version 1.4.0 --reuse-values"
#define EXPLAIN "kubectl consul explain "
#define OLD_JOB                                                                                                        \
	"cannot patch \"" JOB "\" with kind Job: Job.batch \"" JOB "\" is invalid: spec.template: Invalid value: "     \
	"core.PodTemplateSpec{Value:\"hunter2\"}: field is immutable"
#define TIMEOUT   "Release \"m\" failed: context deadline exceeded"
#define HOOK      "pre-upgrade hooks failed: timed out waiting for the condition"
#define COMPLETE  "{conditions: [{type: Complete, status: 'True'}]}"
#define FAILED    "{conditions: [{type: Failed, status: 'True', message: too many failures}]}"
#define BUSY      "{active: 1, ready: 1}"
#define AS_HOOK   "[{kind: Job, name: " JOB ", events: [post-install]}]"
#define OWN_IMAGE "consul:1"

#define _cleanup_state_      _cleanup_(cluster_state_release)
#define _cleanup_assessment_ _cleanup_(assessment_release)

struct scene {
	const char *earlier, *newest; /* The status of revisions 9 and 10. */
	const char *description;
	const char *hooks;      /* YAML. If NULL, the ACL job is in the manifest. */
	const char *job_status; /* YAML, or NULL if the Job does not exist. */
	const char *image;      /* Of the newest revision. */
	int64_t age_s;
};

static cJSON *parse(const char *text)
{
	_cleanup_err_ struct err err = ERR_INIT;
	cJSON *json;

	cr_assert_eq(yaml_parse_first(text, strlen(text), &json, &err), 0, "%s", err.message);
	return json;
}

static void add_release(struct cluster_state *state, const struct scene *scene)
{
	_cleanup_free_ char *revisions =
	    xasprintf("items: [{metadata: {labels: {version: '10', status: %s}}}, "
	              "{metadata: {labels: {version: '9', status: %s}}}]",
	              scene->newest ? scene->newest : "failed", scene->earlier ? scene->earlier : "deployed");
	_cleanup_json_ cJSON *list = parse(revisions);
	_cleanup_json_ cJSON *content = json_object(
	    "info", json_object("description", json_string(scene->description), NULL), "chart",
	    parse("metadata: {name: consul, version: 1.5.0}"), "hooks", parse(scene->hooks ? scene->hooks : "[]"),
	    "manifest",
	    json_stringf("kind: StatefulSet\nmetadata: {name: m-server}\nspec: {replicas: 3, template: {spec: "
	                 "{containers: [{image: '%s'}]}}}\n---\nkind: ConfigMap\nmetadata: {name: m-config}\n%s",
	                 scene->image ? scene->image : OWN_IMAGE,
	                 scene->hooks ? "" : "---\nkind: Job\nmetadata: {name: " JOB "}\n"),
	    NULL);

	release_take_revisions(&state->release, list);
	release_take_content(&state->release, content, state->set.name);
	state->release.changed_at = SAMPLE_NOW - scene->age_s;
}

static void set_scene(struct cluster_state *state, const struct scene *scene)
{
	static char image[] = OWN_IMAGE;
	static const struct kube_container container = { .image = image };
	_cleanup_json_ cJSON *set = parse("metadata: {name: m-server, labels: {chart: consul-helm}, annotations: "
	                                  "{meta.helm.sh/release-name: m}}");
	_cleanup_free_ char *jobs =
	    scene->job_status ? xasprintf("items: [{metadata: {name: " JOB ", uid: j}, status: %s}]", scene->job_status)
	                      : xstrdup("items: []");

	sample_init(state, 3);
	replace_string(&state->set.name, xstrdup("m-server"));
	state->set.ready_replicas = 3;
	state->agent.container = &container;
	owner_read(set, &state->owner);
	state->owner.chart_version = xstrdup("1.4.0");
	add_release(state, scene);
	state->producers.jobs = parse(jobs);
	state->producers.resources = cJSON_CreateArray();
}

static bool says(const struct finding *finding, const char *words)
{
	ARRAY_FOR_EACH (evidence, finding->evidence, finding->evidence_count)
		if (strstr(evidence->text, words))
			return true;
	return finding->cause && strstr(finding->cause, words);
}

static void expect(const struct cluster_state *state, const char *name, const char *words, const char *command)
{
	_cleanup_assessment_ struct assessment assessment = ASSESSMENT_INIT;
	const struct finding *finding;

	advice_assess(state, &assessment);
	finding = sample_finding(&assessment, name);
	cr_expect(says(finding, words), "no \"%s\" in \"%s\" or its evidence", words, finding->cause);
	cr_expect_not(says(finding, "hunter2"));
	cr_expect_str_eq(finding->command, command, "%s: \"%s\", not \"%s\"", words, finding->command, command);
	cr_expect(finding->cure || !finding->is_lookup, "%s is a dead end", words);
}

Test(assess_owners, each_reason_of_an_unfinished_revision_has_its_next_step)
{
	static const char stopped[] = "[{kind: Job, name: " JOB ", events: [pre-upgrade], last_run: {phase: Failed}}]";
	static const struct {
		struct scene scene;
		const char *words, *command;
	} rows[] = {
		{ { .description = OLD_JOB, .job_status = COMPLETE },
		  "spec.template: field is immutable",
		  "kubectl delete job/" JOB " -n ns && " UPGRADE },
		{ { .description = OLD_JOB, .job_status = BUSY }, "is running", "kubectl logs job/" JOB " -n ns" },
		{ { .description = OLD_JOB }, "does not exist now", UPGRADE },
		{ { .description = OLD_JOB, .job_status = COMPLETE, .image = "consul:2" },
		  "changes the servers' image",
		  "kubectl delete job/" JOB " -n ns" },
		{ { .description = HOOK, .hooks = stopped, .job_status = FAILED },
		  "has failed (too many failures)",
		  "kubectl logs job/" JOB " -n ns" },
		{ { .description = HOOK, .hooks = stopped, .job_status = "{}" },
		  "is held back (exceeded quota)",
		  "kubectl describe job/" JOB " -n ns" },
		{ { .description = TIMEOUT }, "deadline exceeded", UPGRADE },
		{ { .description = TIMEOUT, .earlier = "failed" }, "deadline exceeded", INSTALL },
		{ { .description = "Forbidden: updates to statefulset spec for fields other than" },
		  "Forbidden",
		  EXPLAIN "release-immutable" },
		{ { .description = "Apply failed with 1 conflict: .spec.replicas" },
		  ".spec.replicas",
		  EXPLAIN "release-field-conflict" },
		{ { .description = "failed calling webhook \"w\": context deadline exceeded" },
		  "webhook",
		  EXPLAIN "repeat-revision" },
		{ { .newest = "pending-upgrade", .age_s = 60 }, "still running", "helm history m -n ns" },
		{ { .newest = "pending-upgrade", .age_s = 3600 }, "killed", "helm rollback m 10 -n ns" },
	};

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		_cleanup_state_ struct cluster_state state;

		set_scene(&state, &row->scene);
		state.producers.refusals = parse("items: [{involvedObject: {uid: j}, message: exceeded quota}]");
		expect(&state, "release-unfinished", row->words, row->command);
	}
}

Test(assess_owners, a_failed_revision_before_a_deployed_one_is_no_finding)
{
	_cleanup_state_ struct cluster_state state;
	_cleanup_free_ char *judgement = NULL;

	set_scene(&state, &(struct scene){ .earlier = "failed", .newest = "deployed" });
	judgement = sample_judge(&state);
	cr_expect_str_eq(judgement, "HEALTHY");
}

Test(assess_owners, other_upgrades_wait_unless_they_can_repair_the_servers)
{
	static const struct {
		const char *description;
		int64_t ready;
		const char *advice;
	} rows[] = {
		{ OLD_JOB, 3, "resolve CON558, and only then set a=b in the values of Helm release m" },
		{ OLD_JOB, 1, "resolve CON558, and only then set a=b in the values of Helm release m" },
		{ TIMEOUT, 3, "resolve CON558, and only then set a=b in the values of Helm release m" },
		{ TIMEOUT, 1, UPGRADE " --set a=b" },
	};

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		_cleanup_state_ struct cluster_state state;
		_cleanup_free_ char *advice = NULL, *back = NULL;

		set_scene(&state, &(struct scene){ .description = row->description });
		state.set.ready_replicas = row->ready;
		advice = owner_advice(&state, "a=b", "a");
		back = owner_advice_back(&state, NULL);
		cr_expect_str_eq(advice, row->advice);
		cr_expect_str_eq(back, "helm rollback m -n ns");
	}
}

Test(assess_owners, does_not_roll_back_to_or_past_another_failed_revision)
{
	_cleanup_state_ struct cluster_state state;
	_cleanup_free_ char *back = NULL;

	set_scene(&state, &(struct scene){ .description = TIMEOUT });
	state.release.deployed_revision = state.release.revision - 2;
	back = owner_advice_back(&state, NULL);
	cr_expect_str_eq(back, "helm history m -n ns");
}

Test(assess_owners, does_not_roll_back_to_a_revision_with_the_same_broken_template)
{
	_cleanup_state_ struct cluster_state state;
	struct template_change *change = &state.diagnostics.investigation.template_change;

	set_scene(&state, &(struct scene){ .newest = "deployed" });
	change->first_at = state.release.changed_at;
	cr_expect(owner_knows_way_back(&state));
	change->first_at -= 30;
	cr_expect_not(owner_knows_way_back(&state));
}

Test(assess_owners, a_pod_that_is_newer_than_its_volume_shows_that_a_key_may_be_in_use)
{
	_cleanup_state_ struct cluster_state state;

	set_scene(&state, &(struct scene){ .description = TIMEOUT });
	state.release.deployed_revision = 0;
	ARRAY_FOR_EACH (server, state.servers, state.server_count) {
		replace_string(&server->pod.phase, xstrdup("Pending"));
		server->pod.created_at = state.taken_at;
	}
	replace_string(&state.servers[0].name, xstrdup("m-server-0"));
	sample_add_claim(&state, "data-m-server-0", 1);
	cr_expect_not(producers_would_replace_key(&state, "secret/m-ca-cert"));
	state.claims[0].created_at -= 3600;
	cr_expect(producers_would_replace_key(&state, "secret/m-ca-cert"));
}

static void miss(struct cluster_state *state, const char *object)
{
	start_blockers_add(&state->blockers, BLOCKER_POD, BLOCKED_BY_MISSING_OBJECT, "%s does not exist", object)
	    ->object = xstrdup(object);
}

Test(assess_owners, names_the_producer_of_a_missing_object_and_its_state)
{
	static const char resources[] =
	    "[{kind: externalsecret, metadata: {name: e}, spec: {target: {name: gossip}}, status: {conditions: "
	    "[{type: Ready, status: 'False', message: no store}]}}, {kind: sealedsecret, metadata: {name: m-ca-key}}]";
	static const struct {
		const char *object, *job_status, *words, *command;
	} rows[] = {
		{ "secret/m-client-acl-token", COMPLETE, "job/" JOB ", which has finished",
		  "kubectl delete job/" JOB " -n ns && " REAPPLY },
		{ "secret/m-client-acl-token", NULL, "which does not exist (it was deleted", REAPPLY },
		{ "secret/m-client-acl-token", FAILED, "which has failed", "kubectl logs job/" JOB " -n ns" },
		{ "secret/m-server-cert", NULL, "job/m-tls-init, which does not exist", EXPLAIN "run-producer-again" },
		{ "secret/m-ca-cert", NULL, "job/m-tls-init", EXPLAIN "restore-lost-key" },
		{ "secret/m-inject-webhook-cert", NULL, "deployment/m-webhook-cert-manager, which is in an unknown",
		  EXPLAIN "run-producer-again" },
		{ "configmap/m-config", NULL, "Helm release m, which has finished", REAPPLY },
		{ "secret/gossip", NULL, "externalsecret/e, which has failed (no store)",
		  "kubectl describe externalsecret/e -n ns" },
		{ "secret/m-ca-key", NULL, "sealedsecret/m-ca-key, which is held back",
		  "kubectl describe sealedsecret/m-ca-key -n ns" },
		{ "secret/e", NULL, "found no Helm release, chart job or operator", EXPLAIN "object-without-producer" },
	};

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		_cleanup_state_ struct cluster_state state;

		set_scene(&state, &(struct scene){ .newest = "deployed", .job_status = row->job_status });
		cJSON_Delete(state.producers.resources);
		state.producers.resources = parse(resources);
		miss(&state, row->object);
		expect(&state, "object-missing", row->words, row->command);
	}
}

Test(assess_owners, a_producer_that_was_not_read_is_not_absent)
{
	_cleanup_state_ struct cluster_state state;
	_cleanup_producer_ struct producer job = { 0 }, other = { 0 };

	set_scene(&state, &(struct scene){ .newest = "deployed" });
	producers_release(&state.producers);
	state.producers.resources = cJSON_CreateArray();
	sample_gap(&state, GAP_KEY_JOBS, ERR_FORBIDDEN, "forbidden");
	sample_gap(&state, GAP_KEY_OPERATOR_RESOURCES, ERR_FORBIDDEN, "forbidden");
	producer_of_object(&state, "secret/m-client-acl-token", &job);
	producer_of_object(&state, "secret/other", &other);
	cr_expect_eq(job.state, PRODUCER_UNREAD);
	cr_expect_eq(other.state, PRODUCER_UNREAD);
}

Test(assess_owners, no_revision_is_repeated_while_it_would_replace_the_ca)
{
	_cleanup_state_ struct cluster_state state;

	set_scene(&state, &(struct scene){ .description = TIMEOUT });
	miss(&state, "secret/m-ca-cert");
	expect(&state, "release-unfinished", "deadline exceeded", EXPLAIN "release-timeout");
}

Test(assess_owners, tells_acls_that_were_never_bootstrapped_from_a_lost_token)
{
	static const struct {
		struct scene scene;
		enum fact_answer has_tokens;
		const char *words, *command;
	} rows[] = {
		{ { .description = TIMEOUT, .earlier = "failed", .hooks = AS_HOOK },
		  FACT_NO,
		  "never bootstrapped; that is the task of job/" JOB ", which is held back",
		  INSTALL },
		{ { .newest = "deployed" }, FACT_NO, "never bootstrapped", REAPPLY },
		{ { .newest = "deployed", .hooks = AS_HOOK }, FACT_NO, "has not run", EXPLAIN "run-producer-again" },
		{ { .newest = "deployed", .hooks = "[]" }, FACT_NO, "has no job", EXPLAIN "acls-without-job" },
		{ { .newest = "deployed" }, FACT_YES, "have been bootstrapped", EXPLAIN "chart-token-lost" },
		{ { .newest = "deployed" }, FACT_UNKNOWN, "is created by job/" JOB, EXPLAIN "acl-token-needed" },
	};

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		_cleanup_state_ struct cluster_state state;

		set_scene(&state, &row->scene);
		for (size_t i = 0; i < state.server_count; i++) {
			sample_silence(&state, i, ERR_FORBIDDEN, "Permission denied");
			sample_silence_cause(&state, i, ERR_CAUSE_ACL, "Permission denied", NULL);
		}
		sample_gap(&state, GAP_KEY_TOKEN, ERR_NOT_FOUND, "not found");
		state.token.has_others.answer = row->has_tokens;
		expect(&state, "acl-denied", row->words, row->command);
	}
}
