/* This file is the loop that performs the steps of certificate_steps.h, and makes the servers load each certificate. */
#include "consul/model/inventory/ca_holders.h"
#include "consul/model/labels.h"
#include "loops.h"
#include "tls_secrets.h"

/* While a server still presents the old certificate, the request to reload is repeated at this interval. */
#define AGAIN_MS ((int64_t)3000)

struct run {
	const struct rotation_ops *ops;
	const struct cluster_state *state;
	struct renew_order order;
	struct tls_secrets secrets;
	struct renew_state tls; /* The Secrets as they were last read. */
	char *fingerprint;      /* The fingerprint of tls.certificate. */
	int64_t began_ms;       /* When `state` was observed. */

	bool changes_ca;         /* The run has seen a next CA. */
	struct strv have_bundle; /* The chart's servers that have reloaded since tls.bundle reached their pods. */
	bool cannot_hurry;       /* RBAC forbids patching pods. */
	bool skips_config_map;   /* The ConfigMap is missing, belongs to another tool, or cannot be read. */
	bool has_recorded_ca;
	char *clients_have, *agents_have; /* The CA bundles that this run last sent to the clients and to the agents. */
};

static struct run run_of(const struct rotation_ops *ops, const struct renew_request *request,
                         const struct cluster_state *state)
{
	return (struct run){
		.ops = ops, .state = state, .order = renew_order_of(request, state), .secrets = { .ops = ops }
	};
}

static void run_release(struct run *run)
{
	tls_secrets_release(&run->secrets);
	renew_state_release(&run->tls);
	strv_release(&run->have_bundle);
	free(run->fingerprint);
	free(run->clients_have);
	free(run->agents_have);
}

static int check_lease(const struct run *run, struct err *err)
{
	return lease_check(&run->ops->progress.lease, err);
}

/* ---------------------------------------------------------------------------------------------- observing */

/* Returns true if the error is permanent, so that retrying cannot help. */
static bool is_final(const struct err *err)
{
	return err->kind == ERR_INTERRUPTED || err->kind == ERR_FORBIDDEN || err->kind == ERR_UNAUTHORIZED ||
	       err->kind == ERR_REFUSED;
}

/* On our servers, the bundle arrives together with the certificate. The chart has a separate Secret for it. */
static bool may_lack_bundle(const struct run *run, const struct server *server)
{
	return run->order.request->chart && run->changes_ca && !strv_contains(&run->have_bundle, server->name);
}

/*
 * Returns true if the server has loaded the bundle, and presents the stored certificate. Returns false, and sets err,
 * if the server cannot be queried.
 */
static bool presents_certificate(const struct run *run, const struct server *server, struct err *err)
{
	_cleanup_free_ char *pem = NULL, *presented = NULL;

	if (may_lack_bundle(run, server) || run->ops->read_certificate(run->ops->context, server, &pem, err) < 0)
		return false;
	if (!pem) {
		err_set(err, ERR_REFUSED, "%s has no HTTPS port: TLS is disabled", server->name);
		return false;
	}
	return certificate_fingerprint(pem, &presented, err) == 0 && str_equal(presented, run->fingerprint);
}

static int observe_servers(struct run *run, struct err *err)
{
	run->order.settled = true;
	ARRAY_FOR_EACH (server, run->state->servers, run->state->server_count) {
		_cleanup_err_ struct err failure = ERR_INIT;

		if (!run->order.settled || !cluster_state_wants_ordinal(run->state, server->ordinal))
			continue;
		if (check_lease(run, err) < 0)
			return -1;
		run->order.settled = presents_certificate(run, server, &failure);
		if (is_final(&failure))
			return err_move(err, &failure);
	}
	return 0;
}

/* Reads the Secrets, and the certificates that the servers present. */
static int observe_once(struct run *run, struct err *err)
{
	_cleanup_free_ char *secret = renew_secret_name(&run->order), *earlier_bundle = TAKE(run->tls.bundle);

	renew_state_release(&run->tls);
	replace_string(&run->fingerprint, NULL);
	run->order.now_s = run->ops->now_s(run->ops->context);
	if (tls_secrets_read(&run->secrets, &run->order, &run->tls, err) < 0)
		return -1;
	if (certificate_fingerprint(run->tls.certificate, &run->fingerprint, err) < 0)
		return err_wrap(err, "secret/%s: tls.crt", secret);
	if (run->have_bundle.count > 0 && !certificate_same_bundle(earlier_bundle, run->tls.bundle))
		strv_release(&run->have_bundle);
	run->changes_ca |= run->tls.next.certificate != NULL;
	run->order.begun |= run->changes_ca;
	return observe_servers(run, err);
}

/*
 * The chart's servers need exec, because the kubelet updates each Secret's files separately, and Consul does not report
 * which CAs it trusts.
 */
static int read_ca_file(const struct run *run, const struct server *server, char **ret_pem, struct err *err)
{
	return run->ops->read_ca_file(run->ops->context, server, run->order.request->chart->ca_path, ret_pem, err);
}

int certificates_observe(const struct rotation_ops *ops, const struct renew_request *request,
                         struct rotation_observed *observed, struct err *err)
{
	_cleanup_(run_release) struct run run = run_of(ops, request, &observed->state);
	_cleanup_free_ char *pem = NULL;

	/* If exec is not permitted, fail before the first change. */
	if (request->chart && request->new_authority && read_ca_file(&run, &observed->state.servers[0], &pem, err) < 0)
		return -1;
	if (observe_once(&run, err) < 0)
		return -1;
	observed->is_settled = run.order.settled;
	observed->tls = run.tls;
	run.tls = (struct renew_state){ 0 };
	return 0;
}

/* ---------------------------------------------------------------------------------------------- reloading */

static int reload(struct run *run, const struct server *server, struct err *err)
{
	_cleanup_free_ char *file = NULL, *secret = renew_ca_secret_name(&run->order);

	if (may_lack_bundle(run, server)) {
		if (read_ca_file(run, server, &file, err) < 0)
			return -1;
		if (!certificate_same_bundle(run->tls.bundle, file))
			return err_set(err, ERR_FAILED, "its CA file differs from secret/%s", secret);
	}
	if (check_lease(run, err) < 0 || run->ops->reload(run->ops->context, server, err) < 0)
		return -1;
	if (file)
		strv_add(&run->have_bundle, server->name);
	return 0;
}

/* `cause` is the error of the last request, and may be unset. */
static int fail_not_loaded(const struct run *run, const struct server *server, const struct err *cause, struct err *err)
{
	_cleanup_free_ char *secret = renew_secret_name(&run->order);

	if (err_is_set(cause))
		err_set(err, ERR_TIMEOUT, "%s does not present the certificate from secret/%s: %s", server->name,
		        secret, cause->message);
	else
		err_set(err, ERR_TIMEOUT, "%s does not present the certificate from secret/%s yet", server->name,
		        secret);
	return err_hint(
	    err, "the kubelet updates the files in the pods within two minutes; run this command again to continue");
}

/* Repeatedly tells the server to reload its files, until it presents the stored certificate. */
static int settle_server(struct run *run, const struct server *server, struct err *err)
{
	const struct rotation_ops *ops = run->ops;
	struct poller poller = { .clock = ops->clock, .lease = ops->progress.lease, .deadline_ms = ops->deadline_ms };

	while (poller_next(&poller, err)) {
		_cleanup_err_ struct err failure = ERR_INIT;
		int64_t left_ms;

		if (presents_certificate(run, server, &failure))
			return 0;
		/* Check the Lease between requests, because each request can be slow. */
		if (check_lease(run, err) < 0)
			return -1;
		if (!err_is_set(&failure) && reload(run, server, &failure) == 0 &&
		    presents_certificate(run, server, &failure))
			return 0;
		if (is_final(&failure))
			return err_move(err, &failure);
		left_ms = ops->deadline_ms - poller_now(&poller);
		if (left_ms <= 0)
			return fail_not_loaded(run, server, &failure, err);
		poller.interval_ms = left_ms < AGAIN_MS ? left_ms : AGAIN_MS;
	}
	return -1;
}

/*
 * The kubelet updates the files of a changed Secret within 90 s, or as soon as the pod changes. Without permission to
 * annotate the pod, the renewal only takes longer.
 */
static int hurry_kubelet(struct run *run, const struct server *server, struct err *err)
{
	const struct rotation_ops *ops = run->ops;
	_cleanup_err_ struct err failure = ERR_INIT;

	if (check_lease(run, err) < 0)
		return -1;
	if (ops->annotate(ops->context, KUBE_PODS, server->name, MANIFEST_ANNOTATION_HURRY, run->fingerprint,
	                  &failure) < 0)
		run->cannot_hurry = failure.kind == ERR_FORBIDDEN;
	return failure.kind == ERR_INTERRUPTED ? err_move(err, &failure) : 0;
}

static int settle(struct run *run, struct err *err)
{
	const struct cluster_state *state = run->state;

	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (!run->cannot_hurry && cluster_state_wants_ordinal(state, server->ordinal) &&
		    hurry_kubelet(run, server, err) < 0)
			return -1;
	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		if (!cluster_state_wants_ordinal(state, server->ordinal))
			continue;
		if (settle_server(run, server, err) < 0)
			return -1;
		progress_notify(&run->ops->progress, "%s presents the new certificate", server->name);
	}
	return 0;
}

/* --------------------------------------------------------------------------------------------- publishing */

static int publish_to_clients(struct run *run, struct err *err)
{
	if (certificate_same_bundle(run->clients_have, run->tls.bundle))
		return 0;
	replace_string(&run->clients_have, xstrdup(run->tls.bundle));
	return run->ops->publish_to_clients(run->ops->context, run->state, run->tls.bundle, err);
}

/*
 * Records on the ConfigMap NAME-ca that all copies now have a CA with a new key. A process that started earlier may
 * have only the old CA. The time comes from the API server's clock, as the pods' times do.
 */
static int record_new_ca(struct run *run, struct err *err)
{
	const struct rotation_ops *ops = run->ops;
	const char *next = run->tls.next.certificate;
	const int64_t elapsed_ms = poller_now(&(struct poller){ .clock = ops->clock }) - run->began_ms;

	if (run->has_recorded_ca || run->skips_config_map || str_equal(run->state->inventory.ca.new_ca, next) ||
	    !renew_has_new_key(&run->tls, run->order.now_s))
		return 0;
	run->has_recorded_ca = true;
	return ops->record_ca(ops->context, run->state, next, run->state->taken_at + (elapsed_ms + 999) / 1000, err);
}

/* The agents get a certificate from the new CA only when all servers trust that CA. */
static int update_agents(struct run *run, struct err *err)
{
	const struct key_pair *next = &run->tls.next;
	const struct client_credentials_request keys = {
		.kind = CLIENT_CREDENTIALS_AGENT,
		.datacenter = run->order.request->datacenter,
		.authority = next->key ? next : run->order.request->authority,
		.bundle = next->certificate,
		.days = run->order.request->days,
		.now_s = run->order.now_s,
	};

	if (!run->order.settled || str_equal(run->agents_have, run->tls.bundle))
		return 0;
	replace_string(&run->agents_have, xstrdup(run->tls.bundle));
	return run->ops->update_agents(run->ops->context, run->state, &keys, run->tls.bundle, err);
}

/*
 * Gives the agents a new certificate from the current CA. A run that has only loaded the servers' certificate may lack
 * the CA's key. The agents then only reload their files.
 */
static int renew_agents(const struct run *run, struct err *err)
{
	const struct renew_request *request = run->order.request;
	const struct client_credentials_request keys = {
		.kind = CLIENT_CREDENTIALS_AGENT,
		.datacenter = request->datacenter,
		.authority = run->tls.authority.key ? &run->tls.authority : request->authority,
		.bundle = run->tls.bundle,
		.days = request->days,
		.replaces = true,
		.now_s = run->order.now_s,
	};

	if (!request->renews_agents || run->changes_ca)
		return 0;
	if (check_lease(run, err) < 0)
		return -1;
	return run->ops->update_agents(run->ops->context, run->state, &keys, run->tls.bundle, err);
}

/* Returns what reads the CA from the ConfigMap NAME-ca as a static string, or NULL if nothing is known to. */
static const char *readers_of_config_map(const struct cluster_state *state)
{
	if (ca_holders_use_config_map(state))
		return "the client agents";
	return state->schedule.uses_ca_config_map ? "the snapshot jobs" : NULL;
}

/* A CA change would cut off the readers of the ConfigMap NAME-ca, if that ConfigMap stayed as it is. */
static int publish_config_map(struct run *run, struct err *err)
{
	const struct rotation_ops *ops = run->ops;
	const char *readers = readers_of_config_map(run->state);

	if (!run->skips_config_map &&
	    ops->publish_config_map(ops->context, run->state, run->tls.bundle, &run->skips_config_map, err) < 0)
		return -1;
	if (!run->skips_config_map || !readers)
		return 0;
	err_set(err, ERR_REFUSED, "%s read the CA from configmap/%s-ca, which cannot be updated", readers,
	        run->state->set.name);
	return err_hint(err, "the ConfigMap must be the one that deploy creates, and you need permission to get and "
	                     "patch it; then run this command again");
}

/* Gives the clients the bundle that the servers' Secret has. This precedes each step of a CA change. */
static int publish(struct run *run, const struct renew_step *step, struct err *err)
{
	const struct renew_state *tls = &run->tls;
	bool has_next = false;

	if (step->kind == RENEW_PREPARE && readers_of_config_map(run->state))
		return publish_config_map(run, err);
	if (!run->changes_ca)
		return 0;
	if (check_lease(run, err) < 0)
		return -1;
	if (run->order.request->chart)
		return tls->next.certificate ? publish_to_clients(run, err) : 0;
	if (publish_config_map(run, err) < 0)
		return -1;
	if (tls->next.certificate && certificate_is_part(tls->next.certificate, tls->bundle, &has_next, err) < 0)
		return -1;
	if (!has_next)
		return 0;
	if (publish_to_clients(run, err) < 0 || record_new_ca(run, err) < 0)
		return -1;
	return update_agents(run, err);
}

/* -------------------------------------------------------------------------------------------------- steps */

static int write_step(struct run *run, const struct renew_step *step, struct rotation_round *round, struct err *err)
{
	_cleanup_free_ char *line = renew_describe_step(&run->order, step->kind);
	const int status = tls_secrets_write(&run->secrets, &run->order, step, err);

	round->has_written |= run->secrets.has_written;
	if (status == 0 && line)
		progress_notify(&run->ops->progress, "%s", line);
	return status;
}

static void notify_end(const struct run *run, const struct rotation_round *round)
{
	const struct renew_request *request = run->order.request;
	_cleanup_free_ char *secret = renew_secret_name(&run->order);

	if (request->has_begun)
		progress_notify(&run->ops->progress,
		                "an earlier run has already replaced the CA: to replace it once more, "
		                "run the command again");
	else if (round->plan.is_resumed && !request->new_authority && !round->is_paused)
		progress_notify(&run->ops->progress, "this run has finished the interrupted rotation of the CA");
	else if (request->chart && !request->only_loads && !request->new_authority && !round->has_written)
		progress_notify(
		    &run->ops->progress,
		    "this run only loaded the certificate that was already in secret/%s: run the command again "
		    "to issue a new one",
		    secret);
}

int certificates_rotate(const struct rotation_ops *ops, struct rotation_round *round, struct err *err)
{
	_cleanup_(run_release) struct run run = run_of(ops, &round->plan.renewal, &round->observed.state);

	run.began_ms = round->observed.taken_ms;
	for (run.order.begun = round->plan.is_resumed;; run.order.begun = true) {
		_cleanup_(renew_step_release) struct renew_step step = RENEW_STEP_INIT;

		if (observe_once(&run, err) < 0 || renew_next(&run.tls, &run.order, &step, err) < 0)
			return -1;
		if (publish(&run, &step, err) < 0)
			return -1;
		if (step.kind == RENEW_DONE)
			break;
		if ((step.kind == RENEW_SETTLE ? settle(&run, err) : write_step(&run, &step, round, err)) < 0)
			return -1;
	}
	if (renew_agents(&run, err) < 0)
		return -1;
	round->is_paused = run.tls.next.certificate != NULL;
	notify_end(&run, round);
	return 0;
}
