/* How the server that a plan stops is judged. */
#include <criterion/criterion.h>

#include "plan_check.h"
#include "util/mem.h"

Test(plan_victim, a_moved_server_that_answers_in_part_is_not_dead)
{
	struct cluster_state snapshot;
	struct agent_view *view;

	sample_init(&snapshot, 3);
	sample_new_template(&snapshot);
	for (size_t i = 0; i < snapshot.server_count; i++)
		replace_string(&snapshot.servers[i].view.peers[1].address, xstrdup("10.9.9.9:8300"));
	view = &snapshot.servers[1].view;
	self_release(&view->self);
	view->self_known = false;
	err_set(&view->self_err, ERR_UNREACHABLE, "the connection ended");
	plan_expect(&snapshot, ROLLOUT,
	            "wait *consul-1 responded, but its own report of its Raft state could not be read*");
}
