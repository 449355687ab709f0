/* Preflight against a scripted API server: one thing is different in each case, and one check tells it. */
#include <criterion/criterion.h>

#include "consul/model/labels.h"
#include "support/patience.h"
#include "preflight_scene.h"
#include "util/clock.h"
#include "util/mem.h"
#include "util/str.h"

#define FINE    PREFLIGHT_FINE
#define NOTE    PREFLIGHT_NOTE
#define UNKNOWN PREFLIGHT_UNKNOWN
#define PROBLEM PREFLIGHT_PROBLEM

struct row {
	const char *label;
	struct preflight_case how;
	struct preflight_expected expected;
};

static void try_rows(const struct row *rows, size_t count)
{
	for (size_t i = 0; i < count; i++)
		scene_expect(rows[i].label, &rows[i].how, &rows[i].expected);
}

/* ------------------------------------------------------------------------------------------ the whole */

Test(preflight, a_new_cluster_without_a_problem)
{
	static const char *const names[] = { "namespace",       "permissions", "storage class",
		                             "leftover claims", "owner",       "pod security",
		                             "nodes",           "network",     "image" };
	static const struct preflight_case usual = { 0 };
	struct preflight_scene scene;

	scene_run(&scene, &usual);
	cr_assert_eq(scene.found.count, ARRAY_SIZE(names));
	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		const struct preflight_check *check = &scene.found.items[i];

		cr_expect_str_eq(check->name, names[i]);
		cr_expect_eq(check->outcome, FINE, "%s: %s", check->name, check->text);
		cr_expect_not_null(check->text);
		cr_expect_null(check->hint);
		cr_expect_null(check->paste);
	}
	cr_assert_eq(preflight_problems(&scene.found), 0);
	scene_end(&scene);
}

Test(preflight, writes_nothing_and_asks_for_each_right_once)
{
	static const struct preflight_case usual = { .acls = true, .needs = NEED_RESTART | NEED_SCALE };
	struct preflight_scene scene;
	_cleanup_strv_ struct strv bodies = STRV_INIT;

	scene_run(&scene, &usual);
	cr_expect_eq(apiserver_count(scene.server, "PATCH", "*"), 0);
	cr_expect_eq(apiserver_count(scene.server, "PUT", "*"), 0);
	cr_expect_eq(apiserver_count(scene.server, "DELETE", "*"), 0);
	cr_expect_eq(apiserver_count(scene.server, "POST", "*"),
	             apiserver_count(scene.server, "POST", "/apis/auth*/v1/selfsubject*reviews") +
	                 apiserver_count(scene.server, "POST", "/api/v1/namespaces/ns/pods"));
	for (size_t i = 0; i < apiserver_request_total(scene.server); i++) {
		const struct apiserver_request *request = apiserver_request_at(scene.server, i);

		if (!str_equal(request->method, "POST"))
			continue;
		cr_expect_not(strv_contains(&bodies, request->body), "twice: %s", request->body);
		strv_add(&bodies, request->body);
	}
	cr_assert_gt(bodies.count, 30);
	scene_end(&scene);
}

static void expect_outcomes(const struct preflight_scene *scene, const enum preflight_outcome *outcomes)
{
	for (size_t i = 0; i < scene->found.count; i++)
		cr_expect_eq(scene->found.items[i].outcome, outcomes[i], "%s: %s", scene->found.items[i].name,
		             scene->found.items[i].text);
}

Test(preflight, all_problems_are_told_at_once)
{
	static const struct preflight_case how = {
		.denied = "create statefulsets, create configmaps",
		.classes = "",
		.claims = "{'metadata':{'name':'data-consul-0'},'status':{'phase':'Bound'}}",
		.image = "hashicorp/consul:latest",
		.nodes = "{'metadata':{'name':'a'},'spec':{'unschedulable':true}}",
		.trial = "violates PodSecurity",
		.live_service = "{'metadata':{'labels':{'app.kubernetes.io/managed-by':'Helm'}}}",
	};
	static const enum preflight_outcome outcomes[] = { FINE,    PROBLEM, PROBLEM, PROBLEM, PROBLEM,
		                                           PROBLEM, PROBLEM, FINE,    NOTE };
	struct preflight_scene scene;

	scene_run(&scene, &how);
	expect_outcomes(&scene, outcomes);
	cr_assert_eq(preflight_problems(&scene.found), 6);
	scene_end(&scene);
}

Test(preflight, nothing_readable_is_unknown_and_no_problem)
{
	static const struct preflight_case how = { .namespace_json = "403",
		                                   .classes = "403",
		                                   .volumes = "403",
		                                   .claims = "403",
		                                   .pods = "403",
		                                   .nodes = "403",
		                                   .policies = "403",
		                                   .reviews = "403",
		                                   .trial = "403" };
	static const enum preflight_outcome outcomes[] = { UNKNOWN, UNKNOWN, UNKNOWN, UNKNOWN, FINE,
		                                           FINE,    UNKNOWN, UNKNOWN, FINE };
	struct preflight_scene scene;

	scene_run(&scene, &how);
	expect_outcomes(&scene, outcomes);
	cr_assert_eq(preflight_problems(&scene.found), 0);
	scene_end(&scene);
}

Test(preflight, fails_when_the_server_cannot_be_asked)
{
	static const struct apiserver_route routes[] = {
		{ .path = "*",
		  .answer = { .status = 401, .body = STATUS_FAILURE(401, "Unauthorized", "Unauthorized") } },
		{ 0 },
	};
	static const struct preflight_case usual = { 0 };
	struct preflight_scene scene;
	struct preflight_request request = { .namespace_name = "ns", .name = "consul", .objects = &scene.objects };

	scene_run(&scene, &usual);
	preflight_release(&scene.found);
	apiserver_add(scene.server, routes, NULL, NULL);
	cr_assert_eq(
	    preflight(scene.client, &request, clock_monotonic_ms() + PATIENCE_LONG_MS, &scene.found, &scene.err), -1);
	cr_expect_eq(scene.err.kind, ERR_UNAUTHORIZED);
	cr_expect_eq(scene.found.count, 0);
	scene_end(&scene);
}

/* -------------------------------------------------------------------------------------------- namespace */

Test(preflight, namespace)
{
	static const struct row rows[] = {
		{ "missing",
		  { .namespace_json = "404" },
		  { "namespace", PROBLEM, "namespace \"ns\" does not exist", "-n", "kubectl create namespace ns" } },
		{ "going",
		  { .namespace_json = "{'status':{'phase':'Terminating'}}" },
		  { "namespace", PROBLEM, "is being deleted", "wait", NULL } },
		{ "unreadable",
		  { .namespace_json = "403" },
		  { "namespace", UNKNOWN, "no permission to read", NULL, NULL } },
	};

	try_rows(rows, ARRAY_SIZE(rows));
}

/* ---------------------------------------------------------------------------------------- storage class */

#define CLASS(name, more) "{'metadata':{'name':'" name "'" more "},'provisioner':'csi.example.com'}"
#define DEFAULT_CLASS     ",'annotations':{'storageclass.kubernetes.io/is-default-class':'true'}"
#define BETA_DEFAULT      ",'annotations':{'storageclass.beta.kubernetes.io/is-default-class':'true'}"
#define VOLUME(class)     "{'spec':{'storageClassName':'" class "'},'status':{'phase':'Available'}}"
#define BOUND(n)          "{'metadata':{'name':'data-consul-" n "'},'status':{'phase':'Bound'}}"
#define ONE_NODE          "{'metadata':{'name':'a'},'spec':{}}"

Test(preflight, storage_class)
{
	static const struct row rows[] = {
		{ "no default",
		  { .classes = CLASS("fast", "") "," CLASS("slow", ",'annotations':{}") },
		  { "storage class", PROBLEM, "there is no default StorageClass (existing: fast, slow)",
		    "--storage-class", NULL } },
		{ "no class at all", { .classes = "" }, { "storage class", PROBLEM, "existing: none", "", NULL } },
		{ "no default, but volumes without a class",
		  { .classes = "", .volumes = VOLUME("") "," VOLUME("") "," VOLUME("") "," VOLUME("fast") },
		  { "storage class", FINE, "3 manually created volumes", NULL, NULL } },
		{ "beta default",
		  { .classes = CLASS("old", BETA_DEFAULT), .nodes = ONE_NODE },
		  { "storage class", FINE, "data: \"old\" (the default class)", NULL, NULL } },
		{ "two defaults",
		  { .classes = CLASS("a", DEFAULT_CLASS ",'creationTimestamp':'2024-01-01T00:00:00Z'") "," CLASS(
		        "b", DEFAULT_CLASS ",'creationTimestamp':'2024-01-02T00:00:00Z'"),
		    .nodes = ONE_NODE },
		  { "storage class", NOTE, "several StorageClasses are marked as the default: a, b; the newest is used",
		    "--storage-class", NULL } },
		{ "two defaults before 1.26",
		  { .classes = CLASS("a", DEFAULT_CLASS) "," CLASS("b", BETA_DEFAULT),
		    .nodes = ONE_NODE,
		    .minor = "25+" },
		  { "storage class", PROBLEM, "uses none of them", "--storage-class", NULL } },
		{ "named",
		  { .storage_class = "standard" },
		  { "storage class", FINE, "data: \"standard\"", NULL, NULL } },
		{ "named, missing",
		  { .storage_class = "fast" },
		  { "storage class", PROBLEM, "StorageClass \"fast\" does not exist (existing: standard)",
		    "--storage-class", NULL } },
		{ "named in a file, missing",
		  { .storage_class = "fast", .from_file = true },
		  { "storage class", PROBLEM, "StorageClass \"fast\" does not exist", "consul.yaml, document 1",
		    NULL } },
		{ "named, missing, but volumes are of it",
		  { .storage_class = "fast", .volumes = VOLUME("fast") "," VOLUME("fast") "," VOLUME("fast") },
		  { "storage class", FINE, "3 manually created volumes are free", NULL, NULL } },
		{ "named, missing, but the claims are there",
		  { .storage_class = "fast", .claims = BOUND("0") "," BOUND("1") "," BOUND("2") },
		  { "storage class", FINE, "all servers have their volumes", NULL, NULL } },
		{ "named, missing, and one claim, too",
		  { .storage_class = "fast", .claims = BOUND("0") "," BOUND("1") },
		  { "storage class", PROBLEM, "StorageClass \"fast\" does not exist", "", NULL } },
		{ "by hand",
		  { .storage_class = "", .volumes = VOLUME("") "," VOLUME("other") },
		  { "storage class", NOTE, "there are too few (1 available, 3 required)", "wait until you create one",
		    NULL } },
		{ "by hand, unreadable",
		  { .storage_class = "", .volumes = "403" },
		  { "storage class", UNKNOWN, "no permission to check whether enough exist", NULL, NULL } },
		{ "immediate on several nodes",
		  { .classes = CLASS("now", DEFAULT_CLASS) },
		  { "storage class", NOTE, "volumeBindingMode Immediate", "WaitForFirstConsumer", NULL } },
		{ "immediate on one node",
		  { .classes = CLASS("now", DEFAULT_CLASS), .nodes = ONE_NODE },
		  { "storage class", FINE, "\"now\"", NULL, NULL } },
		{ "no provisioner",
		  { .storage_class = "local",
		    .classes = "{'metadata':{'name':'local'},'provisioner':'kubernetes.io/no-provisioner',"
		               "'volumeBindingMode':'WaitForFirstConsumer'}",
		    .volumes = VOLUME("local") },
		  { "storage class", NOTE,
		    "does not create volumes, and there are too few PersistentVolumes (1 available, 3 required)",
		    "wait until you create one", NULL } },
		{ "unreadable",
		  { .classes = "403" },
		  { "storage class", UNKNOWN, "no permission to read StorageClasses", NULL, NULL } },
	};

	try_rows(rows, ARRAY_SIZE(rows));
}

/* -------------------------------------------------------------------------------------- leftover claims */

static char *claim(int ordinal, int hours, const char *more)
{
	return xasprintf("{'metadata':{'name':'data-consul-%d','creationTimestamp':'%s'%s},'status':{'phase':'Bound'}}",
	                 ordinal, hours_ago(hours), more);
}

/* How many claims lie there, from ordinal 0 on, and how old they are. */
static const struct claims_row {
	const char *label;
	int count;
	int hours;
	struct preflight_case how;
	struct preflight_expected expected;
} claims_rows[] = {
	{ "new key",
	  3,
	  72,
	  { 0 },
	  { "leftover claims", PROBLEM,
	    "is in data-consul-0 (3d), data-consul-1 (3d) and data-consul-2 (3d): servers that start with this data "
	    "would use the old gossip key",
	    "restore the Secrets",
	    "kubectl delete persistentvolumeclaim -n ns data-consul-0 data-consul-1 data-consul-2" } },
	{ "new key, one claim",
	  1,
	  1,
	  { 0 },
	  { "leftover claims", PROBLEM, "is in data-consul-0 (61m): servers that start with", "",
	    "-n ns data-consul-0" } },
	{ "same key",
	  3,
	  72,
	  { .gossip_exists = true },
	  { "leftover claims", NOTE, "will use the data of an earlier cluster: data-consul-0 (3d)", "delete the PVCs",
	    NULL } },
	{ "old claims, and it is unknown when their servers ran",
	  3,
	  200,
	  { .gossip_exists = true },
	  { "leftover claims", NOTE, "if the servers were down for more than 168 hours",
	    "server_rejoin_age_max = \"224h\"", NULL } },
	{ "old claims of servers that ran an hour ago",
	  3,
	  9000,
	  { .gossip_exists = true, .stopped_hours = 1 },
	  { "leftover claims", NOTE, "will use the data", "delete the PVCs if", NULL } },
	{ "servers that stopped too long ago",
	  3,
	  9000,
	  { .gossip_exists = true, .stopped_hours = 240 },
	  { "leftover claims", PROBLEM, "stopped 10d ago", "server_rejoin_age_max = \"264h\"", NULL } },
	{ "the same, with a higher limit",
	  3,
	  9000,
	  { .gossip_exists = true, .stopped_hours = 240, .rejoin_hours = 264 },
	  { "leftover claims", NOTE, "will use the data", "delete the PVCs if", NULL } },
	{ "a lower limit",
	  3,
	  100,
	  { .gossip_exists = true, .stopped_hours = 72, .rejoin_hours = 24 },
	  { "leftover claims", PROBLEM, "more than 24 hours", "\"96h\"", NULL } },
	{ "claims that were made after the servers stopped",
	  3,
	  200,
	  { .gossip_exists = true, .stopped_hours = 240 },
	  { "leftover claims", NOTE, "if the servers were down", "server_rejoin_age_max", NULL } },
	{ "same key, old, but a Consul that takes it",
	  3,
	  200,
	  { .gossip_exists = true, .image = "hashicorp/consul:1.8.7" },
	  { "leftover claims", NOTE, "will use the data", "", NULL } },
	{ "same key, a minority",
	  1,
	  1,
	  { .gossip_exists = true },
	  { "leftover claims", NOTE, "at most half of the 3 servers", "delete the PVCs", NULL } },
	{ "a key that may not be read",
	  3,
	  1,
	  { .denied = "get secrets" },
	  { "leftover claims", NOTE, "will use the data", "", NULL } },
	{ "of ordinals that do not start",
	  5,
	  1,
	  { .set = "{'spec':{'ordinals':{'start':5}}}" },
	  { "leftover claims", FINE, "none", NULL, NULL } },
	{ "pods are there already",
	  3,
	  1,
	  { .pods =
	        "{'metadata':{'name':'consul-0'}},{'metadata':{'name':'consul-1'}},{'metadata':{'name':'consul-2'}}" },
	  { "leftover claims", FINE, "none", NULL, NULL } },
	{ "an existing set whose pod is away",
	  3,
	  24,
	  { .all_exists = true, .pods = "{'metadata':{'name':'consul-0'}},{'metadata':{'name':'consul-1'}}" },
	  { "leftover claims", FINE, "will reuse their existing data: data-consul-2 (24h)", NULL, NULL } },
	{ "an existing set whose pod is away, perhaps for long",
	  3,
	  500,
	  { .all_exists = true, .pods = "{'metadata':{'name':'consul-0'}},{'metadata':{'name':'consul-1'}}" },
	  { "leftover claims", NOTE, "down for more than 168 hours", "health", NULL } },
	{ "nobody knows whether the set exists",
	  3,
	  500,
	  { .blind = true },
	  { "leftover claims", UNKNOWN, "found data-consul-0 (20d), data-consul-1 (20d) and data-consul-2 (20d)",
	    "do not delete the PVCs", NULL } },
	{ "what is blind, and was read all the same",
	  3,
	  24,
	  { .blind = true,
	    .all_exists = true,
	    .pods = "{'metadata':{'name':'consul-0'}},{'metadata':{'name':'consul-1'}}" },
	  { "leftover claims", FINE, "will reuse their existing data: data-consul-2 (24h)", NULL, NULL } },
	{ "unreadable pods",
	  3,
	  1,
	  { .pods = "403" },
	  { "leftover claims", UNKNOWN, "no permission to read pods", NULL, NULL } },
	{ "a list that is cut", 0, 1, { .cut = true }, { "leftover claims", UNKNOWN, "too many", NULL, NULL } },
};

Test(preflight, leftover_claims)
{
	for (size_t i = 0; i < ARRAY_SIZE(claims_rows); i++) {
		const struct claims_row *row = &claims_rows[i];
		_cleanup_strv_ struct strv claims = STRV_INIT;
		_cleanup_free_ char *joined = NULL;
		struct preflight_case how = row->how;

		for (int k = 0; k < row->count; k++)
			strv_take(&claims, claim(k, row->hours, ""));
		joined = strv_join(&claims, ",", ",");
		how.claims = joined;
		scene_expect(row->label, &how, &row->expected);
	}
}

Test(preflight, claims_that_are_being_deleted_are_a_note)
{
	_cleanup_free_ char *going = claim(1, 5, ",'deletionTimestamp':'2024-01-01T00:00:00Z'");
	struct preflight_case how = { .claims = going };
	struct preflight_expected expected = { "leftover claims", NOTE, "still being deleted: data-consul-1",
		                               "start after", NULL };

	scene_expect("going", &how, &expected);
}

Test(preflight, a_claim_that_never_had_a_volume_is_no_old_data)
{
	static const struct preflight_case how = {
		.claims = "{'metadata':{'name':'data-consul-0'},'status':{'phase':'Pending'}}",
	};
	static const struct preflight_expected expected = { "leftover claims", FINE, "none", NULL, NULL };

	scene_expect("pending", &how, &expected);
}

Test(preflight, many_claims_are_counted)
{
	_cleanup_strv_ struct strv claims = STRV_INIT;
	_cleanup_free_ char *joined = NULL;
	struct preflight_case how = { .set = "{'spec':{'replicas':9}}" };
	struct preflight_expected expected = { "leftover claims", PROBLEM, "data-consul-4 (61m) and 4 more:", "",
		                               "data-consul-7 data-consul-8" };

	for (int k = 0; k < 9; k++)
		strv_take(&claims, claim(k, 1, ""));
	joined = strv_join(&claims, ",", ",");
	how.claims = joined;
	scene_expect("nine", &how, &expected);
}

Test(preflight, lost_acl_tokens_are_told)
{
	_cleanup_strv_ struct strv claims = STRV_INIT;
	_cleanup_free_ char *joined = NULL;
	static const char secret[] =
	    "{\"apiVersion\":\"v1\",\"kind\":\"Secret\",\"metadata\":{\"name\":\"consul-acl-bootstrap\"}}";
	struct preflight_case how = { .gossip_exists = true, .acls = true };
	struct preflight_scene scene;
	struct preflight_request request = {
		.namespace_name = "ns", .name = "consul", .objects = &scene.objects, .acls = true
	};
	struct apply_object *object;

	for (int k = 0; k < 3; k++)
		strv_take(&claims, claim(k, 1, ""));
	joined = strv_join(&claims, ",", ",");
	how.claims = joined;
	scene_run(&scene, &how);
	preflight_release(&scene.found);
	object = apply_list_add(&scene.objects, cJSON_Parse(secret));
	object->create_only = true;
	cr_assert_eq(apply_locate(scene.client, MANIFEST_MANAGED_BY, &scene.objects, "ns",
	                          clock_monotonic_ms() + PATIENCE_LONG_MS, &scene.err),
	             0);
	cr_assert_eq(
	    preflight(scene.client, &request, clock_monotonic_ms() + PATIENCE_LONG_MS, &scene.found, &scene.err), 0);
	cr_expect_eq(scene_check(&scene, "leftover claims")->outcome, NOTE);
	cr_expect(strstr(scene_check(&scene, "leftover claims")->text,
	                 "if that cluster used ACLs, the Secret with its management token is missing"));
	scene_end(&scene);
}

/* ------------------------------------------------------------------------------------------------ owner */

#define MANAGED(manager, fields) "{'metadata':{'managedFields':[{'manager':'" manager "','fieldsV1':" fields "}]}}"

Test(preflight, owner)
{
	static const struct row rows[] = {
		{ "ours", { .all_exists = true }, { "owner", FINE, "no ownership conflicts", NULL, NULL } },
		{ "Helm's",
		  { .live_set = "{'metadata':{'labels':{'app.kubernetes.io/managed-by':'Helm'},"
		                "'annotations':{'meta.helm.sh/release-name':'shop'}}}" },
		  { "owner", PROBLEM,
		    "statefulset.apps/consul exists and was not created by kubectl consul (Helm release \"shop\")",
		    "--name", NULL } },
		{ "a chart's",
		  { .live_set =
		        "{'metadata':{'labels':{'app.kubernetes.io/managed-by':null,'helm.sh/chart':'consul-1.2'}}}" },
		  { "owner", PROBLEM, "Helm chart \"consul-1.2\"", "--name", NULL } },
		{ "nobody's",
		  { .live_service = "{'metadata':{'labels':{'app.kubernetes.io/managed-by':null}}}" },
		  { "owner", PROBLEM, "service/consul exists and was not created by kubectl consul", "--name", NULL } },
		{ "an operator's",
		  { .live_set = "{'metadata':{'labels':null,'ownerReferences':[{'kind':'ConsulCluster','name':'c',"
		                "'controller':true}]}}" },
		  { "owner", PROBLEM, "(ConsulCluster \"c\")", "--name", NULL } },
		{ "Helm's, with the user's own files",
		  { .live_set = "{'metadata':{'labels':{'app.kubernetes.io/managed-by':'Helm'}}}", .from_file = true },
		  { "owner", NOTE, "statefulset.apps/consul is managed by managed-by \"Helm\"", "may revert", NULL } },
		{ "ours, and Argo's",
		  { .live_set = "{'metadata':{'annotations':{'argocd.argoproj.io/tracking-id':'app:1'}}}" },
		  { "owner", NOTE, "managed by Argo CD (\"app:1\")", "may revert", NULL } },
		{ "another manager of the template",
		  { .live_set = MANAGED("kubectl-client-side-apply", "{'f:spec':{'f:template':{}}}") },
		  { "owner", NOTE, "parts of the pod template were set by kubectl-client-side-apply",
		    "--force-conflicts", NULL } },
		{ "another manager of something else",
		  { .live_set = MANAGED("kube-controller-manager", "{'f:status':{}}") },
		  { "owner", FINE, "", NULL, NULL } },
		{ "unreadable",
		  { .denied = "get statefulsets, get secrets" },
		  { "owner", UNKNOWN, "no permission to read statefulset.apps/consul", NULL, NULL } },
		{ "restarted by kubectl",
		  { .live_set = MANAGED("kubectl-rollout", "{'f:spec':{'f:template':{}}}") },
		  { "owner", FINE, "", NULL, NULL } },
	};

	try_rows(rows, ARRAY_SIZE(rows));
}

/* ----------------------------------------------------------------------------------------- pod security */

Test(preflight, pod_security)
{
	static const struct row rows[] = {
		{ "accepted", { 0 }, { "pod security", FINE, "the API server accepts the pods", NULL, NULL } },
		{ "refused",
		  { .trial = "violates PodSecurity: hostNetwork" },
		  { "pod security", PROBLEM,
		    "the namespace refuses the pods of statefulset.apps/consul: violates PodSecurity: hostNetwork",
		    "securityContext.runAsUser and securityContext.fsGroup",
		    "kubectl create serviceaccount consul -n ns" } },
		{ "a user who may not create pods",
		  { .trial = "403" },
		  { "pod security", FINE, "the pods meet the \"restricted\" Pod Security level", NULL, NULL } },
		{ "the same, with the user's own files",
		  { .trial = "403", .from_file = true },
		  { "pod security", UNKNOWN,
		    "could not check whether the API server would accept the pods of statefulset.apps/consul", NULL,
		    NULL } },
		{ "a namespace that is being set up",
		  { .trial = "error looking up service account ns/default" },
		  { "pod security", FINE, "", NULL, NULL } },
	};

	try_rows(rows, ARRAY_SIZE(rows));
}

/* The pod has the volumes of its claims, and not its ServiceAccount, which is created by the deploy. */
Test(preflight, the_tested_pod_is_complete)
{
	static const struct preflight_case usual = { 0 };
	struct preflight_scene scene;
	const struct apiserver_request *request;
	_cleanup_free_ char *user = NULL;

	scene_run(&scene, &usual);
	request = apiserver_find(scene.server, "POST", "/api/v1/namespaces/ns/pods", 0);
	cr_assert_not_null(request);
	cr_expect_str_eq(request->query, "dryRun=All");
	user = apiserver_request_header(request, "Impersonate-User");
	cr_expect_str_eq(user, "system:serviceaccount:kube-system:statefulset-controller");
	cr_expect(strstr(request->body, "{\"name\":\"data\",\"persistentVolumeClaim\":"), "%s", request->body);
	cr_expect_not(strstr(request->body, "serviceAccountName"), "%s", request->body);
	scene_end(&scene);
}

/* ------------------------------------------------------------------------------------------------ image */

Test(preflight, image)
{
	static const struct row rows[] = {
		{ "good", { 0 }, { "image", FINE, "hashicorp/consul:1.21.0", NULL, NULL } },
		{ "latest",
		  { .image = "consul:latest" },
		  { "image", NOTE, "does not specify a version", "full version", NULL } },
		{ "no tag", { .image = "consul" }, { "image", NOTE, "\"consul\" does not specify", "", NULL } },
		{ "upper case",
		  { .image = "HashiCorp/consul:1" },
		  { "image", PROBLEM, "container \"consul\": \"HashiCorp/consul:1\" is not an image name",
		    "[REGISTRY/]NAME", NULL } },
		{ "none",
		  { .template = "{'spec':{'initContainers':[{'name':'i'}]}}" },
		  { "image", PROBLEM, "container \"i\": \"\" is not an image name", "", NULL } },
	};

	try_rows(rows, ARRAY_SIZE(rows));
}
