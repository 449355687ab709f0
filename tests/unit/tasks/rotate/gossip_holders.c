/* tasks/rotate/gossip_steps.h: when `deploy` may rotate the gossip key unasked. */
#include <criterion/criterion.h>

#include "tasks/rotate/gossip_steps.h"
#include "unit/consul/sample.h"
#include "util/mem.h"

static struct cluster_state state;

static void begin(void)
{
	sample_init(&state, 3);
}

static void end(void)
{
	cluster_state_release(&state);
}

TestSuite(gossip_holders, .init = begin, .fini = end);

/* `refusal` is a part of the message, or NULL if the rotation may run. */
static void expect_answer(struct gossip_state gossip, const char *refusal)
{
	_cleanup_err_ struct err err = ERR_INIT;
	char name[] = "consul-gossip";

	gossip.secret_name = name;
	cr_assert_eq(keyring_check_holders(&state, &gossip, &err), refusal ? -1 : 0, "%s", err.message);
	if (refusal)
		cr_expect(strstr(err.message, refusal), "%s", err.message);
}

Test(gossip_holders, a_machine_must_be_a_live_member)
{
	struct machines *machines = &state.inventory.machines;

	*ARRAY_PUSH(machines->items, machines->count) = (struct machine){ .name = xstrdup("vm") };
	expect_answer((struct gossip_state){ 0 }, "machine vm would be cut off");
	sample_add_member(&state, "vm", "10.9.0.1", MEMBER_ALIVE, false);
	expect_answer((struct gossip_state){ 0 }, NULL);
	err_set(&machines->err, ERR_FORBIDDEN, "forbidden");
	expect_answer((struct gossip_state){ 0 }, "cannot check which machines");
}

Test(gossip_holders, an_unknown_agent_may_have_its_own_copy_of_the_key)
{
	sample_add_member(&state, "gone", "10.9.0.1", MEMBER_LEFT, false);
	expect_answer((struct gossip_state){ 0 }, NULL);
	sample_add_member(&state, "theirs", "10.9.0.2", MEMBER_ALIVE, false);
	expect_answer((struct gossip_state){ 0 }, "did not set up theirs");
}

Test(gossip_holders, a_manifest_or_another_datacenter_has_a_copy_of_the_key)
{
	struct keyring_pool wan = { .is_wan = true, .nodes = 6 };

	expect_answer((struct gossip_state){ .is_applied = true }, "manifest");
	expect_answer((struct gossip_state){ .ring = { .pools = &wan, .pool_count = 1 } }, "WAN pool");
}
