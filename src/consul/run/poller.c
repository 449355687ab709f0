#include "consul/run/poller.h"

#include <stdlib.h>

#include "util/clock.h"
#include "util/mem.h"
#include "util/str.h"

static int sleep_on_cluster(void *cluster, int64_t milliseconds, struct err *err)
{
	return cluster_sleep(cluster, milliseconds, err);
}

struct poller poller_on(struct consul_cluster *cluster, int64_t interval_ms, int64_t deadline_ms)
{
	return (struct poller){ .clock = { .context = cluster, .sleep = sleep_on_cluster },
		                .lease = lease_check_of(cluster),
		                .interval_ms = interval_ms,
		                .deadline_ms = deadline_ms };
}

struct poller poller_on_client(struct kube_client *client, int64_t interval_ms, int64_t deadline_ms)
{
	return (struct poller){ .clock.context = client, .interval_ms = interval_ms, .deadline_ms = deadline_ms };
}

struct poller poller_on_ops(const struct cluster_ops *ops, int64_t interval_ms, int64_t deadline_ms)
{
	return (struct poller){ .clock = { ops->context, ops->now_ms, ops->sleep },
		                .lease = { ops->check_lease, ops->context },
		                .interval_ms = interval_ms,
		                .deadline_ms = deadline_ms };
}

void poller_release(struct poller *poller)
{
	free(TAKE(poller->waiting_for));
}

int64_t poller_now(const struct poller *poller)
{
	return poller->clock.now_ms ? poller->clock.now_ms(poller->clock.context) : clock_monotonic_ms();
}

bool poller_is_late(const struct poller *poller)
{
	return poller_now(poller) >= poller->deadline_ms;
}

bool poller_is_last(const struct poller *poller)
{
	return poller_now(poller) + poller->interval_ms >= poller->deadline_ms;
}

static int pause_before_turn(struct poller *poller, struct err *err)
{
	const struct poller_clock *clock = &poller->clock;
	int64_t pause_ms = poller->at_once ? 0 : poller->interval_ms;
	bool is_first = !poller->has_begun;

	poller->has_begun = true;
	poller->at_once = false;
	if (is_first)
		return 0;
	if (clock->sleep)
		return clock->sleep(clock->context, pause_ms, err);
	return kube_client_sleep(clock->context, pause_ms, poller->deadline_ms, err);
}

bool poller_next(struct poller *poller, struct err *err)
{
	return pause_before_turn(poller, err) == 0 && lease_check(&poller->lease, err) == 0;
}

bool poller_retries(const struct poller *poller, struct err *err)
{
	if (!err_is_transient(err) || poller_is_late(poller))
		return false;
	err_release(err);
	return true;
}

bool poller_wait(struct poller *poller, const char *text)
{
	bool again = str_equal(text, poller->waiting_for);

	if (poller->wait)
		poller->wait(poller->context, text, again);
	replace_string(&poller->waiting_for, xstrdup(text));
	return !again;
}

/* ------------------------------------------------------------------------------------ observe and act */

int poller_observe(const struct cluster_ops *ops, struct cluster_state *state, struct err *err)
{
	struct cluster_state seen = CLUSTER_STATE_INIT;
	int status = ops->observe(ops->context, &seen, err);

	cluster_state_release(status == 0 ? state : &seen);
	if (status == 0)
		*state = seen;
	return status;
}

/*
 * Handles a failed observation. Returns 0, so that the loop retries, if the error is transient and grace_ms has not
 * elapsed.
 */
static int tolerate(struct poller *poller, struct err *failure, struct err *err)
{
	_cleanup_free_ char *text = NULL;

	if (!poller->blind)
		poller->blind_since_ms = poller_now(poller);
	poller->blind = true;
	if (!err_is_transient(failure) || poller_now(poller) - poller->blind_since_ms >= poller->grace_ms)
		return err_move(err, failure);
	/*
	 * The deadline interrupted the observation, so the previous reason for waiting is more informative than this
	 * error.
	 */
	if (poller->waiting_for && poller_is_late(poller))
		return 0;
	text = xasprintf("cannot observe the cluster: %s", failure->message);
	poller_wait(poller, text);
	return 0;
}

static int take_turn(struct poller *poller, poller_observe_fn *look, poller_act_fn *act, bool *ret_over,
                     struct err *err)
{
	_cleanup_err_ struct err failure = ERR_INIT;

	if (poller_is_late(poller))
		return err_set(err, ERR_TIMEOUT, "timed out%s%s", poller->waiting_for ? "; last status: " : "",
		               poller->waiting_for ? poller->waiting_for : "");
	if (lease_check(&poller->lease, err) < 0)
		return -1;
	if (look(poller->context, &failure) < 0)
		return tolerate(poller, &failure, err);
	poller->blind = false;
	return act(poller->context, ret_over, err);
}

int poller_run(struct poller *poller, poller_observe_fn *look, poller_act_fn *act, struct err *err)
{
	bool over = false;

	while (!over)
		if (pause_before_turn(poller, err) < 0 || take_turn(poller, look, act, &over, err) < 0)
			return -1;
	return 0;
}
