/* consul/model/catalog/pod_index.h: which pods without an address may own an entry. */
#include "consul/model/catalog/pod_index.h"

#include <criterion/criterion.h>

#include "unit/parsed.h"
#include "util/json.h"

#define POD(uid, spec) "{metadata: {namespace: a, name: b, uid: " uid "}, spec: {" spec "}}"
#define ONE            "nodeName: ready, containers: [{}]"
#define TWO            "nodeName: ready, containers: [{}, {}]"

static void fill(struct pod_index *index, const char *text)
{
	_cleanup_json_ cJSON *pod = parsed_yaml(text);
	_cleanup_json_ cJSON *node =
	    parsed_yaml("{metadata: {name: ready}, status: {conditions: [{type: Ready, status: 'True'}]}}");

	pod_index_add_pod(index, pod);
	pod_index_add_node(index, node);
	pod_index_sort(index);
}

Test(pod_index, only_a_pod_that_may_have_been_running_postpones_the_verdict)
{
	static const struct {
		const char *now, *before; /* NULL: the pod has not changed */
		bool postpones;
	} rows[] = {
		{ POD("x", ONE), NULL, false },
		{ POD("x", TWO ", initContainers: [{}, {}]"), NULL, false },
		{ POD("x", TWO), "{}", false },
		{ POD("x", TWO), POD("former", TWO), false },
		{ POD("x", TWO), POD("x", "containers: [{}, {}]"), false },
		{ POD("x", TWO), NULL, true },
		{ POD("x", "nodeName: ready, containers: [{lifecycle: {postStart: {}}}]"), NULL, true },
		{ POD("x", "nodeName: lost, containers: [{}]"), NULL, true },
	};

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		_cleanup_(pod_index_release) struct pod_index earlier = { 0 }, index = { 0 };

		fill(&earlier, row->before ? row->before : row->now);
		fill(&index, row->now);
		cr_assert_not_null(index.starting);
		pod_index_rule_out_starting(&index, &earlier);
		cr_expect_eq(index.starting != NULL, row->postpones, "%s", row->now);
	}
}
