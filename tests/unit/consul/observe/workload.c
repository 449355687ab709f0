/* What runs Consul servers where no StatefulSet does. */
#include "consul/observe/discovery/workload.h"

#include <criterion/criterion.h>

#include "util/json.h"
#include "util/mem.h"

/* A pod of an image with these arguments, made by owner ("ReplicaSet web-5d8f", "" for none) of apps/v1 or another API.
 */
static cJSON *pod(const char *name, const char *args, const char *kind, const char *owner, const char *api)
{
	cJSON *container = json_object("name", json_string("consul"), "image", json_string("hashicorp/consul:1.14"),
	                               "args", json_array(json_string("agent"), json_string(args)), NULL);
	cJSON *by = kind ? json_array(json_object("apiVersion", json_string(api), "kind", json_string(kind), "name",
	                                          json_string(owner), "controller", json_bool(true), NULL))
	                 : NULL;
	cJSON *labels = json_object("pod-template-hash", json_string("5d8f"), NULL);

	return json_object("metadata",
	                   json_object("name", json_string(name), "labels", labels, "ownerReferences", by, NULL),
	                   "spec", json_object("containers", json_array(container), NULL), NULL);
}

struct question {
	cJSON *pods, *sets;
	struct workload_input input;
	struct workload workload;
	struct err err;
};

/* Takes the pods; at most two. */
static int ask(struct question *question, const char *wanted, bool is_explicit, cJSON *first, cJSON *second)
{
	*question = (struct question){ .err = ERR_INIT };
	question->pods = json_object("items", json_array(first, second), NULL);
	question->sets = json_object("items", cJSON_CreateArray(), NULL);
	question->input = (struct workload_input){ .namespace_name = "ns",
		                                   .sets = question->sets,
		                                   .pods = question->pods,
		                                   .wanted = wanted,
		                                   .is_explicit = is_explicit };
	return workload_find(&question->input, &question->workload, &question->err);
}

static void question_end(struct question *question)
{
	cJSON_Delete(question->pods);
	cJSON_Delete(question->sets);
	workload_release(&question->workload);
	err_release(&question->err);
}

Test(workload, is_known_from_the_pods)
{
	static const struct {
		const char *args, *kind, *owner, *expected;
		enum kube_workload workload;
	} cases[] = {
		{ "-server", "ReplicaSet", "registry-x-5d8f", "registry-x", KUBE_DEPLOYMENT },
		{ "-server", "DaemonSet", "registry", "registry", KUBE_DAEMONSET },
		{ "-server", "StatefulSet", "registry", NULL, KUBE_STATEFULSET },
		{ "-retry-join=a", "DaemonSet", "clients", NULL, KUBE_STATEFULSET },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct question question;

		cr_assert_eq(ask(&question, "consul", false,
		                 pod("p", cases[i].args, cases[i].kind, cases[i].owner, "apps/v1"), NULL),
		             0, "%s", question.err.message);
		cr_expect_eq(question.workload.kind, cases[i].workload);
		if (cases[i].expected)
			cr_expect_str_eq(question.workload.name, cases[i].expected);
		else
			cr_expect_null(question.workload.name);
		question_end(&question);
	}
}

Test(workload, takes_the_named_one_of_several)
{
	struct question question;

	cr_assert_eq(ask(&question, "b", true, pod("p", "-server", "DaemonSet", "a", "apps/v1"),
	                 pod("q", "-server", "DaemonSet", "b", "apps/v1")),
	             0);
	cr_expect_str_eq(question.workload.name, "b");
	question_end(&question);
	cr_assert_eq(ask(&question, "consul", false, pod("p", "-server", "DaemonSet", "a", "apps/v1"),
	                 pod("q", "-server", "DaemonSet", "b", "apps/v1")),
	             -1);
	cr_expect_str_eq(
	    question.err.hint,
	    "these workloads run Consul servers: DaemonSet a and DaemonSet b; select one of them with --name");
	question_end(&question);
}

/* A cluster runs there all the same: nobody is told to make one. */
Test(workload, names_an_unsupported_workload)
{
	static const struct {
		const char *kind, *api;
	} cases[] = { { NULL, NULL }, { "CloneSet", "apps.kruise.io/v1" }, { "StatefulSet", "apps.kruise.io/v1" } };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct question question;

		cr_assert_eq(
		    ask(&question, "consul", false, pod("p", "-server", cases[i].kind, "x", cases[i].api), NULL), -1);
		cr_expect(strstr(question.err.message, "pod \"p\" in namespace \"ns\" runs a Consul server, but"));
		question_end(&question);
	}
}
