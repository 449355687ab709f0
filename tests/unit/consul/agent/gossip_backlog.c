/* consul/agent/gossip_backlog.h: when a server's queued keyring requests are expired. */
#include <criterion/criterion.h>

#include "consul/agent/gossip_backlog.h"
#include "unit/consul/reality.h"
#include "util/clock.h"
#include "util/mem.h"

Test(gossip_backlog, expires_only_a_single_servers_harmful_queue, .timeout = 300)
{
	static const struct {
		int64_t replicas;
		uint64_t queued;
		enum backlog_occasion occasion;
		int status;
		bool expires;
	} rows[] = {
		{ 1, 18, BACKLOG_BEFORE_SERVER, 200, true },   { 1, 6, BACKLOG_BEFORE_CLIENT, 200, true },
		{ 1, 546, BACKLOG_AFTER_ROTATION, 200, true }, { 1, 546, BACKLOG_BEFORE_SERVER, 200, false },
		{ 1, 0, BACKLOG_AFTER_ROTATION, 200, false },  { 3, 18, BACKLOG_BEFORE_SERVER, 200, false },
		{ 1, 18, BACKLOG_BEFORE_SERVER, 403, false },
	};

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		const struct apiserver_route routes[] = {
			{ .pod = "*",
			  .path = "/v1/operator/keyring",
			  .answer = { .status = row->status, .body = "[]" } },
			{ 0 },
		};
		struct access access = ACCESS_INIT;
		struct reality reality;

		reality_start(&reality, routes);
		reality.seen.set.replicas = row->replicas;
		ARRAY_FOR_EACH (server, reality.seen.servers, reality.seen.server_count)
			server->view.self.queued_queries = row->queued;
		cr_expect_eq(gossip_backlog_expire(reality.client, &access, &reality.seen, row->occasion,
		                                   clock_monotonic_ms() + 60000, &reality.err),
		             0);
		cr_expect_eq(apiserver_count(reality.server, "GET", "/v1/operator/keyring") > 512, row->expires,
		             "row %td", row - rows);
		reality_stop(&reality);
	}
}
