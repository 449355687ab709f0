/* Carries the steps out. rotate_certs_next.c decides which one is next. */
#include "rotate_certs_next.h"

#include "consul/model/certificate.h"
#include "util/clock.h"
#include "util/mem.h"
#include "util/str.h"

/* How often a server is told to reload. */
#define AGAIN_MS ((int64_t)3000)

struct run {
	const struct renew_ops *ops;
	struct renew_order *order;
	const struct progress *progress;
	int64_t deadline_ms;
};

/* ---------------------------------------------------------------------------------------- the servers */

/* Whether waiting cannot help. */
static bool is_final(const struct err *err)
{
	return err->kind == ERR_INTERRUPTED || err->kind == ERR_FORBIDDEN || err->kind == ERR_UNAUTHORIZED ||
	       err->kind == ERR_REFUSED;
}

/* Whether the server presents that certificate. False with err if it cannot be asked. */
static bool presents(const struct run *run, size_t server, const char *fingerprint, struct err *err)
{
	_cleanup_free_ char *pem = NULL, *presented = NULL;

	if (run->ops->present(run->ops->context, server, &pem, err) < 0)
		return false;
	if (!pem) {
		err_set(err, ERR_REFUSED, "%s has no HTTPS port: TLS is off",
		        run->ops->server_name(run->ops->context, server));
		return false;
	}
	return certificate_fingerprint(pem, &presented, err) == 0 && str_equal(presented, fingerprint);
}

static int observe_once(const struct run *run, const char *fingerprint, bool *ret_settled, struct err *err)
{
	*ret_settled = true;
	for (size_t i = 0; i < run->ops->count && *ret_settled; i++) {
		_cleanup_err_ struct err failure = ERR_INIT;

		if (lease_check(&run->progress->lease, err) < 0)
			return -1;
		*ret_settled = presents(run, i, fingerprint, &failure);
		if (is_final(&failure))
			return err_move(err, &failure);
	}
	return 0;
}

/* cause: why the last request failed; may be empty. */
static int late(const struct run *run, size_t server, const struct err *cause, struct err *err)
{
	const char *name = run->ops->server_name(run->ops->context, server);

	if (err_is_set(cause))
		err_set(err, ERR_TIMEOUT, "%s does not present the certificate of secret/%s-tls: %s", name,
		        run->order->name, cause->message);
	else
		err_set(err, ERR_TIMEOUT, "%s does not present the certificate of secret/%s-tls yet", name,
		        run->order->name);
	return err_hint(err,
	                "the kubelet updates the files in the pods within two minutes; run this again to continue");
}

/* Tells the server to reload until it presents the certificate. */
static int settle_one(const struct run *run, size_t server, const char *fingerprint, struct err *err)
{
	const struct renew_ops *ops = run->ops;
	struct poller poller = { .clock = ops->clock, .lease = run->progress->lease, .deadline_ms = run->deadline_ms };

	while (poller_next(&poller, err)) {
		_cleanup_err_ struct err failure = ERR_INIT;
		int64_t left_ms;

		if (presents(run, server, fingerprint, &failure))
			return 0;
		/* Each request may take long. */
		if (lease_check(&run->progress->lease, err) < 0)
			return -1;
		if (!err_is_set(&failure) && ops->reload(ops->context, server, &failure) == 0 &&
		    presents(run, server, fingerprint, &failure))
			return 0;
		if (is_final(&failure))
			return err_move(err, &failure);
		left_ms = run->deadline_ms - poller_now(&poller);
		if (left_ms <= 0)
			return late(run, server, &failure, err);
		poller.interval_ms = left_ms < AGAIN_MS ? left_ms : AGAIN_MS;
	}
	return -1;
}

/* One server after the other: if one does not present the certificate, the others stay as they are. */
static int settle(const struct run *run, const char *fingerprint, struct err *err)
{
	const struct renew_ops *ops = run->ops;

	for (size_t i = 0; i < ops->count; i++)
		if (lease_check(&run->progress->lease, err) < 0 || ops->hurry(ops->context, i, fingerprint, err) < 0)
			return -1;
	for (size_t i = 0; i < ops->count; i++) {
		if (settle_one(run, i, fingerprint, err) < 0)
			return -1;
		progress_notify(run->progress, "%s presents the new certificate", ops->server_name(ops->context, i));
	}
	return 0;
}

/* --------------------------------------------------------------------------------------------- steps */

static void notify_step(const struct run *run, enum renew_kind kind)
{
	static const struct {
		const char *secret, *has;
	} rows[] = {
		[RENEW_CERTIFICATE] = { "tls", "has a new certificate" },
		[RENEW_PREPARE] = { "ca", "has the next certificate authority" },
		[RENEW_TRUST_BOTH] = { "tls", "trusts the old authority and the new one (turn 1 of 3)" },
		[RENEW_USE_NEW] = { "tls", "has a certificate by the new authority (turn 2 of 3)" },
		[RENEW_TRUST_NEW] = { "tls", "trusts only the new authority (turn 3 of 3)" },
		[RENEW_REPLACE] = { "tls", "has the new authority in the place of the expired one" },
		[RENEW_ADOPT] = { "ca", "has only the new authority" },
	};

	if (rows[kind].has)
		progress_notify(run->progress, "secret/%s-%s %s", run->order->name, rows[kind].secret, rows[kind].has);
}

/* Reads the Secrets and what the servers present, and sets the time. */
static int read_state(const struct run *run, struct renew_state *state, char **ret_fingerprint, struct err *err)
{
	run->order->now_s = run->ops->now_s(run->ops->context);
	if (run->ops->read(run->ops->context, state, err) < 0)
		return -1;
	if (certificate_fingerprint(state->certificate, ret_fingerprint, err) < 0)
		return err_wrap(err, "secret/%s-tls: tls.crt", run->order->name);
	run->order->begun |= state->next.certificate != NULL;
	return observe_once(run, *ret_fingerprint, &run->order->settled, err);
}

static int write_one(const struct run *run, const struct renew_step *step, struct err *err)
{
	if (lease_check(&run->progress->lease, err) < 0)
		return -1;
	return run->ops->write(run->ops->context, step, err);
}

static int do_one(const struct run *run, const struct renew_state *state, const char *fingerprint, bool *ret_done,
                  struct err *err)
{
	_cleanup_(renew_step_release) struct renew_step step = RENEW_STEP_INIT;

	if (renew_next(state, run->order, &step, err) < 0)
		return -1;
	*ret_done = step.kind == RENEW_DONE;
	if (step.kind == RENEW_SETTLE && settle(run, fingerprint, err) < 0)
		return -1;
	if (step.kind != RENEW_SETTLE && step.kind != RENEW_DONE && write_one(run, &step, err) < 0)
		return -1;
	notify_step(run, step.kind);
	run->order->begun = true;
	return 0;
}

int renew_run(const struct renew_ops *ops, struct renew_order *order, const struct progress *progress,
              int64_t deadline_ms, struct err *err)
{
	struct run run = { ops, order, progress, deadline_ms };
	bool done = false;

	order->begun = false;
	while (!done) {
		_cleanup_(renew_state_release) struct renew_state state = { 0 };
		_cleanup_free_ char *fingerprint = NULL;

		if (read_state(&run, &state, &fingerprint, err) < 0 ||
		    do_one(&run, &state, fingerprint, &done, err) < 0)
			return -1;
	}
	return 0;
}
