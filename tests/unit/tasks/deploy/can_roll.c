/* tasks/deploy/plan/plan.h: whether a server that does not respond prevents the replacement of the pods. */
#include <criterion/criterion.h>

#include "unit/consul/sample.h"
#include "tasks/deploy/plan/plan.h"

struct restart {
	int64_t exit_code, ran_s; /* The previous run. */
	int64_t runs_s;
	bool is_ready;
};

/* The only server is running according to Kubernetes, but does not respond. */
static bool is_refused(struct restart restart)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_err_ struct err err = ERR_INIT;
	struct kube_container *container;
	bool can_roll = true;
	int status;

	sample_init(&state, 1);
	sample_silence(&state, 0, ERR_UNAVAILABLE, "connection refused");
	container = &state.servers[0].pod.containers[0];
	container->ready = restart.is_ready;
	container->restarts = 2;
	container->was_terminated = true;
	container->last_exit_code = restart.exit_code;
	container->started_at = SAMPLE_NOW - restart.runs_s;
	container->last_finished_at = container->started_at - 20;
	container->last_started_at = container->last_finished_at - restart.ran_s;
	status = deploy_can_roll(&state, &can_roll, &err);
	cr_expect_not(can_roll);
	cr_expect(status == 0 || err.kind == ERR_REFUSED);
	return status < 0;
}

Test(deploy_can_roll, a_crash_loop_does_not_prevent_the_change_at_the_moment_of_a_restart)
{
	cr_expect_not(is_refused((struct restart){ .exit_code = 1, .ran_s = 0, .runs_s = 1 }));
}

Test(deploy_can_roll, a_server_that_may_be_serving_prevents_the_change)
{
	cr_expect(is_refused((struct restart){ .exit_code = 1, .ran_s = 0, .runs_s = 60 }));
	cr_expect(is_refused((struct restart){ .exit_code = 1, .ran_s = 0, .runs_s = 1, .is_ready = true }));
	cr_expect(is_refused((struct restart){ .exit_code = 137, .ran_s = 3600, .runs_s = 1 }));
	cr_expect(is_refused((struct restart){ .exit_code = 0, .ran_s = 0, .runs_s = 1 }));
}
