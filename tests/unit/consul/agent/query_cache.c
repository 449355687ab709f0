/* consul/agent/query_cache.h: each server's view has what that server reported. */
#include <criterion/criterion.h>

#include "consul/agent/query_cache.h"
#include "util/mem.h"

#define MEMBER(name, status) "{\"Name\":\"" name "\",\"Addr\":\"10.0.0.1\",\"Status\":" #status "}"
#define PEERS(voter)         "{\"Servers\":[{\"Address\":\"10.0.0.1:8300\",\"Voter\":" #voter "}]}"

enum { SERVERS = 5 };

static struct agent_view views[SERVERS];

static void release_views(void)
{
	for (size_t i = 0; i < SERVERS; i++)
		agent_view_release(&views[i]);
}

TestSuite(query_cache, .fini = release_views);

static void take_all(size_t question, const char *const answers[SERVERS])
{
	struct query_cache cache = { 0 };

	for (size_t i = 0; i < SERVERS; i++) {
		_cleanup_buf_ struct buf body = BUF_TEXT;

		buf_adds(&body, answers[i]);
		query_cache_take_http(&cache, &query_questions[question], 200, &body, &views[i]);
	}
	query_cache_release(&cache);
}

Test(query_cache, members)
{
	static const char *const answers[] = {
		"[" MEMBER("b", 1) "," MEMBER("a", 1) "]", "[" MEMBER("a", 1) "," MEMBER("b", 1) "]",
		"[" MEMBER("a", 1) "," MEMBER("b", 4) "]", "[" MEMBER("a", 1) "," MEMBER("b", 4),
		"[" MEMBER("b", 4) "," MEMBER("a", 1) "]",
	};

	take_all(QUERY_MEMBERS, answers);
	cr_expect_eq(views[1].members, views[0].members);
	cr_expect_str_eq(views[1].members[1].name, "b");
	cr_expect_eq(views[1].members[1].status, MEMBER_ALIVE);
	cr_expect_eq(views[2].members[1].status, MEMBER_FAILED);
	cr_expect(!views[3].members_known && err_is_set(&views[3].members_err));
	cr_expect_eq(views[4].members, views[2].members);
}

Test(query_cache, peers)
{
	static const char *const answers[] = { PEERS(true), PEERS(true), "{}", "{}", PEERS(false) };

	take_all(QUERY_RAFT, answers);
	cr_expect_eq(views[1].peers, views[0].peers);
	cr_expect(views[1].peers[0].voter && views[1].peers_source == PEERS_RAFT);
	cr_expect(!views[3].peers_known && err_is_set(&views[3].peers_err));
	cr_expect_not(views[4].peers[0].voter);
}
