/* See include/consul/run/poller.h. */
#include "consul/run/poller.h"

#include <stdlib.h>

#include "util/mem.h"
#include "util/str.h"

int turns_observe(const struct turns *turns, struct snapshot *snapshot, struct err *err)
{
	struct snapshot seen = SNAPSHOT_INIT;
	int status = turns->world->observe(turns->world->context, &seen, err);

	snapshot_release(status == 0 ? snapshot : &seen);
	if (status == 0)
		*snapshot = seen;
	return status;
}

int64_t turns_now(const struct turns *turns)
{
	return turns->world->now_ms(turns->world->context);
}

void turns_wait(struct turns *turns, const char *text)
{
	if (turns->wait)
		turns->wait(turns->context, text, str_equal(text, turns->waiting_for));
	replace_string(&turns->waiting_for, xstrdup(text));
}

/* An observation that fails for now is repeated for a while. */
static int tolerate(struct turns *turns, struct err *failure, struct err *err)
{
	_cleanup_free_ char *text = NULL;

	if (!turns->blind)
		turns->blind_since_ms = turns_now(turns);
	turns->blind = true;
	if (!err_leaves_open(failure) || turns_now(turns) - turns->blind_since_ms >= turns->patience_ms)
		return err_move(err, failure);
	/* The deadline has cut it short: what the loop waited for before says more. */
	if (turns->waiting_for && turns_now(turns) >= turns->deadline_ms)
		return 0;
	text = xasprintf("cannot observe the cluster: %s", failure->message);
	turns_wait(turns, text);
	return 0;
}

static int take_turn(struct turns *turns, bool *ret_over, struct err *err)
{
	const struct world *world = turns->world;
	_cleanup_err_ struct err failure = ERR_INIT;

	if (turns_now(turns) >= turns->deadline_ms)
		return err_set(err, ERR_TIMEOUT, "timed out%s%s", turns->waiting_for ? "; last seen: " : "",
		               turns->waiting_for ? turns->waiting_for : "");
	if (world->keep(world->context, err) < 0)
		return -1;
	if (turns->observe(turns->context, &failure) < 0)
		return tolerate(turns, &failure, err);
	turns->blind = false;
	return turns->act(turns->context, ret_over, err);
}

int turns_run(struct turns *turns, struct err *err)
{
	const struct world *world = turns->world;
	bool over = false;

	for (;;) {
		turns->at_once = false;
		if (take_turn(turns, &over, err) < 0)
			return -1;
		if (over)
			return 0;
		if (world->sleep(world->context, turns->at_once ? 0 : turns->interval_ms, err) < 0)
			return -1;
	}
}

void turns_release(struct turns *turns)
{
	free(turns->waiting_for);
	turns->waiting_for = NULL;
}
