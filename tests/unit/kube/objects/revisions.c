/* kube/objects/revisions.h, on ControllerRevisions as a 1.20 API server lists them. */
#include <criterion/criterion.h>

#include "kube/objects/revisions.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

static cJSON *list;

static cJSON *revision(const char *owner, const char *name, int64_t number)
{
	return json_object(
	    "metadata",
	    json_object("name", json_string(name), "ownerReferences",
	                json_array(json_object("kind", json_string("StatefulSet"), "name", json_string("consul"), "uid",
	                                       json_string(owner), NULL)),
	                NULL),
	    "data",
	    json_object("spec",
	                json_object("template",
	                            json_object("$patch", json_string("replace"), "metadata",
	                                        json_object("creationTimestamp", cJSON_CreateNull(), "labels",
	                                                    json_object("app", json_string("consul"), NULL), NULL),
	                                        "spec", json_object("image", json_string(name), NULL), NULL),
	                            NULL),
	                NULL),
	    "revision", json_int(number), NULL);
}

/* a was first, b second, and a came back; c is the newest but one; the rest is not of this set. */
static cJSON *usual_items(void)
{
	return json_array(revision("u1", "consul-d", 5), revision("u1", "consul-b", 2), revision("u2", "consul-x", 4),
	                  revision("u1", "consul-a", 3), revision("u1", "consul-c", 4));
}

static void start(cJSON *items)
{
	list = json_object("items", items, NULL);
}

static void stop(void)
{
	cJSON_Delete(list);
}

TestSuite(revisions, .fini = stop);

/* -------------------------------------------------------------------------------------- the set that asks */

struct status {
	const char *current, *update;
	int64_t replicas, of_current, of_update;
};

static const cJSON *previous(const struct status *status)
{
	_cleanup_json_ cJSON *set =
	    json_object("metadata", json_object("uid", json_string("u1"), NULL), "status",
	                json_object("currentRevision", json_string(status->current), "updateRevision",
	                            json_string(status->update), "replicas", json_int(status->replicas),
	                            "currentReplicas", status->of_current ? json_int(status->of_current) : NULL,
	                            "updatedReplicas", status->of_update ? json_int(status->of_update) : NULL, NULL),
	                NULL);

	return kube_revision_previous(list, set);
}

static void expect_previous(const struct status *status, const char *expected)
{
	_cleanup_json_ cJSON *set = kube_revision_set(previous(status));
	_cleanup_free_ char *text = json_text(json_at(set, "spec.template")), *wanted = NULL;

	wanted = xasprintf("{\"metadata\":{\"labels\":{\"app\":\"consul\"}},\"spec\":{\"image\":\"%s\"}}", expected);
	cr_expect_str_eq(text, wanted);
}

/* ------------------------------------------------------------------------------------------------ tests */

Test(revisions, the_number_tells_the_one_before_the_newest)
{
	start(usual_items());
	expect_previous(&(struct status){ "consul-d", "consul-d", 3, 3, 3 }, "consul-c");
	expect_previous(&(struct status){ "consul-c", "consul-c", 3, 3, 3 }, "consul-a");
	expect_previous(&(struct status){ "consul-a", "consul-a", 3, 3, 3 }, "consul-b");
	expect_previous(&(struct status){ "consul-a", "consul-a", 0, 0, 0 }, "consul-b");
}

Test(revisions, an_older_one_that_pods_still_have)
{
	start(usual_items());
	expect_previous(&(struct status){ "consul-a", "consul-d", 3, 3, 0 }, "consul-a");
	expect_previous(&(struct status){ "consul-a", "consul-d", 3, 1, 1 }, "consul-a");
}

/* Under OnDelete the current revision is that of long ago. */
Test(revisions, not_one_that_no_pod_has)
{
	start(usual_items());
	expect_previous(&(struct status){ "consul-a", "consul-d", 3, 0, 3 }, "consul-c");
	expect_previous(&(struct status){ "consul-a", "consul-d", 3, 0, 0 }, "consul-c");
	expect_previous(&(struct status){ "consul-gone", "consul-d", 3, 3, 0 }, "consul-c");
}

Test(revisions, a_second_rollback_continues_the_first)
{
	start(usual_items());
	expect_previous(&(struct status){ "consul-d", "consul-d", 3, 2, 2 }, "consul-d");
}

Test(revisions, no_earlier_one_is_not_found)
{
	start(json_array(revision("u1", "consul-a", 1), revision("u2", "consul-x", 0)));
	cr_expect_null(previous(&(struct status){ "consul-a", "consul-a", 3, 3, 3 }));
	cr_expect_null(previous(&(struct status){ "consul-b", "consul-b", 3, 3, 3 }));
}

Test(revisions, those_without_a_template_or_a_number_do_not_count)
{
	cJSON *odd = revision("u1", "consul-b", 2), *empty = revision("u1", "consul-c", 3);

	json_set(odd, "revision", json_string("2"));
	json_set(empty, "data", NULL);
	start(json_array(revision("u1", "consul-d", 4), empty, odd, revision("u1", "consul-a", 1)));
	expect_previous(&(struct status){ "consul-d", "consul-d", 3, 3, 3 }, "consul-a");
}
