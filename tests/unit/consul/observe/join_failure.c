/* join_failure.h: what is looked up where servers do not find each other; and that nothing is where they
 * do. */
#include <criterion/criterion.h>

#include "consul/observe/diagnostics/join_failure.h"
#include "unit/consul/reality.h"
#include "unit/consul/sample.h"
#include "util/clock.h"
#include "util/mem.h"

#define LONG_MS 60000

static void look(struct reality *reality)
{
	struct access access = ACCESS_INIT;

	cr_assert_eq(
	    join_failure_find(reality->client, &access, &reality->seen, clock_monotonic_ms() + LONG_MS, &reality->err),
	    0, "%s", reality->err.message);
}

Test(apart, reads_the_service_if_no_server_is_ready)
{
	static const struct {
		const char *body; /* NULL: there is none */
		bool hides;
	} rows[] = {
		{ "{\"spec\":{\"clusterIP\":\"None\"}}", true },
		{ "{\"spec\":{\"publishNotReadyAddresses\":false}}", true },
		{ "{\"spec\":{\"publishNotReadyAddresses\":true}}", false },
		{ "{\"metadata\":{\"annotations\":{\"service.alpha.kubernetes.io/"
		  "tolerate-unready-endpoints\":\"true\"}},"
		  "\"spec\":{}}",
		  false },
		{ NULL, false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const struct apiserver_route routes[] = {
			{ .path = "/api/v1/namespaces/ns/services/registry",
			  .answer = { .status = rows[i].body ? 200 : 404, .body = rows[i].body } },
			{ 0 },
		};
		struct reality reality;

		reality_start(&reality, routes);
		replace_string(&reality.seen.set.service_name, xstrdup("registry"));
		for (size_t k = 0; k < reality.seen.server_count; k++)
			reality.seen.servers[k].pod.ready = false;
		look(&reality);
		cr_expect_not(reality.seen.hides_unready, "%zu: there is a leader", i);
		sample_no_leader(&reality.seen);
		look(&reality);
		cr_expect_eq(reality.seen.hides_unready, rows[i].hides, "%zu", i);
		reality_stop(&reality);
	}
}
