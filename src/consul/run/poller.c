#include "consul/run/poller.h"

#include <stdlib.h>

#include "util/mem.h"
#include "util/str.h"

int poller_observe(const struct poller *poller, struct cluster_state *state, struct err *err)
{
	struct cluster_state seen = CLUSTER_STATE_INIT;
	int status = poller->ops->observe(poller->ops->context, &seen, err);

	cluster_state_release(status == 0 ? state : &seen);
	if (status == 0)
		*state = seen;
	return status;
}

int64_t poller_now(const struct poller *poller)
{
	return poller->ops->now_ms(poller->ops->context);
}

void poller_wait(struct poller *poller, const char *text)
{
	if (poller->wait)
		poller->wait(poller->context, text, str_equal(text, poller->waiting_for));
	replace_string(&poller->waiting_for, xstrdup(text));
}

/* An observation that fails for now is repeated for a while. */
static int tolerate(struct poller *poller, struct err *failure, struct err *err)
{
	_cleanup_free_ char *text = NULL;

	if (!poller->blind)
		poller->blind_since_ms = poller_now(poller);
	poller->blind = true;
	if (!err_is_transient(failure) || poller_now(poller) - poller->blind_since_ms >= poller->grace_ms)
		return err_move(err, failure);
	/* The deadline has cut it short: what the loop waited for before says more. */
	if (poller->waiting_for && poller_now(poller) >= poller->deadline_ms)
		return 0;
	text = xasprintf("cannot observe the cluster: %s", failure->message);
	poller_wait(poller, text);
	return 0;
}

static int take_turn(struct poller *poller, bool *ret_over, struct err *err)
{
	const struct cluster_ops *ops = poller->ops;
	_cleanup_err_ struct err failure = ERR_INIT;

	if (poller_now(poller) >= poller->deadline_ms)
		return err_set(err, ERR_TIMEOUT, "timed out%s%s", poller->waiting_for ? "; last seen: " : "",
		               poller->waiting_for ? poller->waiting_for : "");
	if (ops->check_lease(ops->context, err) < 0)
		return -1;
	if (poller->observe(poller->context, &failure) < 0)
		return tolerate(poller, &failure, err);
	poller->blind = false;
	return poller->act(poller->context, ret_over, err);
}

int poller_run(struct poller *poller, struct err *err)
{
	const struct cluster_ops *ops = poller->ops;
	bool over = false;

	for (;;) {
		poller->at_once = false;
		if (take_turn(poller, &over, err) < 0)
			return -1;
		if (over)
			return 0;
		if (ops->sleep(ops->context, poller->at_once ? 0 : poller->interval_ms, err) < 0)
			return -1;
	}
}

void poller_release(struct poller *poller)
{
	free(poller->waiting_for);
	poller->waiting_for = NULL;
}
