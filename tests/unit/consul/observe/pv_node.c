/* consul/observe/diagnostics/pv_node.h: the labels that a PersistentVolume asks of its nodes. */
#include <criterion/criterion.h>

#include "consul/observe/diagnostics/pv_node.h"
#include "util/json.h"
#include "util/mem.h"

#define EXPRESSION(key, operator, values) "{\"key\":\"" key "\",\"operator\":\"" operator"\",\"values\":[" values "]}"
#define TERM(expressions)                 "{\"matchExpressions\":[" expressions "]}"

Test(volume_node, selector)
{
	static const struct {
		const char *terms, *selector;
	} cases[] = {
		{ TERM(EXPRESSION("kubernetes.io/hostname", "In", "\"a\"")), "kubernetes.io/hostname in (a)" },
		{ TERM(EXPRESSION("zone", "In", "\"a\",\"b\"") "," EXPRESSION("disk", "In", "\"ssd\"")),
		  "zone in (a,b),disk in (ssd)" },
		{ TERM(EXPRESSION("zone", "In", "\"a\"") "," EXPRESSION("disk", "Exists", "")), NULL },
		{ TERM(EXPRESSION("zone", "In", "\"a\"")) "," TERM(EXPRESSION("zone", "In", "\"b\"")), NULL },
		{ "", NULL },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		_cleanup_free_ char *text = xasprintf(
		    "{\"spec\":{\"nodeAffinity\":{\"required\":{\"nodeSelectorTerms\":[%s]}}}}", cases[i].terms);
		_cleanup_err_ struct err err = ERR_INIT;
		_cleanup_free_ char *selector = NULL;
		_cleanup_json_ cJSON *volume = NULL;

		cr_assert_eq(json_parse(text, strlen(text), &volume, &err), 0, "%s", err.message);
		selector = pv_node_selector(volume);
		if (cases[i].selector)
			cr_expect_str_eq(selector, cases[i].selector);
		else
			cr_expect_null(selector, "case %zu: %s", i, selector);
	}
}
