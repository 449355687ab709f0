#include "consul/run/stabilization.h"

#include "consul/plan/promotion.h"
#include "util/mem.h"

int stabilization_adjust(struct stabilization *stabilization, const struct cluster_state *seen, const struct goal *goal,
                         struct err *err)
{
	const struct cluster_ops *ops = stabilization->ops;
	_cleanup_err_ struct err failure = ERR_INIT;
	struct promotion_plan plan;

	if (seen->autopilot.known)
		stabilization->may_be_short = promotion_is_shortened(seen);
	stabilization->watches = false;
	if (!ops->set_stabilization || stabilization->is_refused)
		return 0;
	plan = promotion_plan(seen, goal);
	stabilization->watches = plan.watches;
	if (plan.shortens == stabilization->may_be_short)
		return 0;
	if (ops->check_lease(ops->context, err) < 0)
		return -1;
	if (ops->set_stabilization(ops->context, seen, plan.shortens, &failure) == 0)
		stabilization->may_be_short = plan.shortens;
	else if (err_is_transient(&failure) || failure.kind == ERR_CONFLICT)
		stabilization->may_be_short = true; /* A request without a response may have taken effect. */
	else
		stabilization->is_refused = true;
	return 0;
}

int stabilization_restore(struct stabilization *stabilization, const struct cluster_state *seen, struct err *err)
{
	const struct cluster_ops *ops = stabilization->ops;

	if (!stabilization->may_be_short || !ops->set_stabilization)
		return 0;
	if (ops->set_stabilization(ops->context, seen, false, err) < 0)
		return err_wrap(
		    err, "autopilot's server_stabilization_time may be below 10s until the next scale or restart");
	stabilization->may_be_short = false;
	return 0;
}
