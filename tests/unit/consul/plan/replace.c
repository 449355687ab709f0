/* Which PVCs `replace` deletes. include/consul/plan/replace.h. */
#include <criterion/criterion.h>

#include "consul/plan/replace.h"
#include "plan_check.h"

static void init(struct cluster_state *state)
{
	sample_init(state, 3);
	state->claims_known = true;
	sample_add_claim(state, "data-consul-0", 9000);
	sample_add_claim(state, "data-consul-1", 9000);
	sample_add_claim(state, "data-consul-2", 100);
}

Test(replace_choice, selects_only_older_claims)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_(replace_choice_release) struct replace_choice choice = { 0 };
	_cleanup_err_ struct err err = ERR_INIT;

	init(&state);
	cr_assert_eq(replace_choose(&state, &(struct strv){ 0 }, state.taken_at - 1000, &choice, &err), 0, "%s",
	             err.message);
	cr_expect_eq(choice.uids.count, 2);
	cr_expect_not(strv_contains(&choice.names, "data-consul-2"));
}

Test(replace_choice, refuses_a_server_without_a_claim)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_(replace_choice_release) struct replace_choice choice = { 0 };
	_cleanup_err_ struct err err = ERR_INIT;

	init(&state);
	sample_keep_data(&state, 1, DATA_VOLUME_CONTAINER);
	cr_expect_eq(replace_choose(&state, &(struct strv){ 0 }, state.taken_at, &choice, &err), -1);
	cr_expect_eq(err.kind, ERR_REFUSED);
}
