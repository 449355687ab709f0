/*
 * This file renews certificates, or changes their CA. It can resume from every state in which a run might be
 * interrupted.
 */
#include "consul/security/rotate_certs.h"

#include <stdlib.h>

#include "consul/agent/http.h"
#include "consul/model/tls/certificate.h"
#include "consul/model/tls/client_copy.h"
#include "consul/model/tls/encryption.h"
#include "consul/model/labels.h"
#include "consul/model/tls/tls_secret.h"
#include "consul/security/ca.h"
#include "consul/security/chart_tls.h"
#include "consul/security/client_agents.h"
#include "consul/security/client_credentials.h"
#include "consul/security/client_copies.h"
#include "kube/objects/secret.h"
#include "kube/objects/sync_marks.h"
#include "kube/rest/patch.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

/* While a server still presents the old certificate, the request to reload is repeated at this interval. */
#define AGAIN_MS   ((int64_t)3000)
#define REQUEST_MS ((int64_t)10000)
/*
 * This is the timeout of one reload request, after which the request is repeated. A reload can be slow, because Consul
 * reads files and might wait for a lock. The timeout must be shorter than the Lease duration of 20 s.
 */
#define RELOAD_MS ((int64_t)10000)

void renew_state_release(struct renew_state *state)
{
	free(state->bundle);
	free(state->certificate);
	err_release(&state->unusable);
	key_pair_release(&state->authority);
	key_pair_release(&state->next);
	*state = (struct renew_state){ 0 };
}

void renew_step_release(struct renew_step *step)
{
	free(step->bundle);
	key_pair_release(&step->server);
	key_pair_release(&step->authority);
	key_pair_release(&step->next);
	*step = (struct renew_step)RENEW_STEP_INIT;
}

/* ------------------------------------------------------------------------------------- the facts */

/* This struct holds the decoded contents of the Secrets. */
struct facts {
	struct certificate server, authority, next, given;
	/* These are true if the bundle contains all certificates of the current CA or of the next CA, respectively. */
	bool trusts_authority, trusts_next;
	const char *domain;  /* the cluster domain in the server certificate, or NULL */
	bool changes_domain; /* the request specifies a different domain */
	bool by_next;        /* the next CA signed the server certificate */
	bool has_expired;    /* the current CA has expired */
};

static void facts_release(struct facts *facts)
{
	certificate_release(&facts->server);
	certificate_release(&facts->authority);
	certificate_release(&facts->next);
	certificate_release(&facts->given);
}

/*
 * Returns true if `authority` itself signed the certificate, and not another CA in its chain. The certificate may have
 * expired by now, so it is verified for the time at which it became valid.
 */
static bool is_signed_by(const struct certificate *certificate, const struct certificate *authority)
{
	_cleanup_err_ struct err reason = ERR_INIT;

	return str_equal(certificate->issuer, authority->subject) &&
	       certificate_verify(certificate->pem, authority->pem, certificate->not_before, &reason) == 0;
}

static int read_next(const struct renew_state *state, struct facts *facts, struct err *err)
{
	if (!state->next.certificate)
		return 0;
	if (certificate_read(state->next.certificate, &facts->next, err) < 0 ||
	    certificate_is_part(state->next.certificate, state->bundle, &facts->trusts_next, err) < 0)
		return err_wrap(err, "the next CA");
	facts->by_next = is_signed_by(&facts->server, &facts->next);
	/* The next CA's chain can include the current CA, which then stays in the bundle. */
	facts->trusts_authority &= !(facts->by_next && certificate_same_bundle(state->bundle, state->next.certificate));
	return 0;
}

static int read_facts(const struct renew_state *state, const struct renew_order *order, struct facts *facts,
                      struct err *err)
{
	const struct renew_request *request = order->request;

	if (certificate_read(state->certificate, &facts->server, err) < 0)
		return err_wrap(err, "the servers' certificate");
	facts->domain =
	    certificate_domain(&facts->server.names, order->name, order->namespace_name, request->cluster_domain);
	facts->changes_domain = request->cluster_domain &&
	                        !(facts->domain && certificate_same_domain(facts->domain, request->cluster_domain));
	if (certificate_read(state->authority.certificate, &facts->authority, err) < 0 ||
	    certificate_is_part(state->authority.certificate, state->bundle, &facts->trusts_authority, err) < 0)
		return err_wrap(err, "the current CA");
	facts->has_expired = facts->authority.not_after <= order->now_s;
	if (request->authority && certificate_read(request->authority->certificate, &facts->given, err) < 0)
		return err_wrap(err, "the CA that you passed");
	return read_next(state, facts, err);
}

static bool is_same(const struct certificate *a, const struct certificate *b)
{
	return a->known && b->known && str_equal(a->fingerprint, b->fingerprint);
}

/*
 * Sets *ret to the stored CA with its private key, which comes from the Secret or else from the user. The result
 * borrows its strings.
 */
static int find_key(const struct key_pair *stored, const struct certificate *is, const struct facts *facts,
                    const struct renew_request *request, const char *which, struct key_pair *ret, struct err *err)
{
	*ret = *stored;
	if (!ret->key && is_same(is, &facts->given))
		ret->key = request->authority->key;
	if (!ret->key && is_same(is, &facts->authority))
		ret->key = (char *)(uintptr_t)request->key_in_use;
	if (ret->key)
		return 0;
	err_set(err, ERR_REFUSED,
	        "the private key of %s (%s) is missing: it is not in the Secret, and you did not pass it", which,
	        is->subject);
	if (is_same(is, &facts->authority) && request->new_authority)
		return err_hint(err, "pass the key with --tls-ca-key-in-use; the current CA must sign the servers' "
		                     "certificate until all servers trust the new CA");
	return err_hint(err, "pass both --tls-ca-cert and --tls-ca-key");
}

/*
 * Checks that the key passed with --tls-ca-key-in-use belongs to the current CA. No server would trust certificates
 * that are signed with a different key. The key is not needed once the user's new CA is the current one.
 */
static int check_key_in_use(const struct renew_state *state, const struct renew_order *order, const struct facts *facts,
                            struct err *err)
{
	_cleanup_(key_pair_release) struct key_pair pair = KEY_PAIR_INIT;

	if (!order->request->key_in_use || state->authority.key || is_same(&facts->given, &facts->authority))
		return 0;
	return certificate_read_authority(state->authority.certificate, "the current CA", order->request->key_in_use,
	                                  "--tls-ca-key-in-use", order->now_s, &pair, err);
}

/* --------------------------------------------------------------------------------- new certificates */

static char *server_name(const struct renew_request *request)
{
	return xasprintf("server.%s.%s", request->datacenter, request->chart ? request->chart->domain : "consul");
}

static int issue(const struct key_pair *authority, const struct renew_order *order, const struct facts *facts,
                 struct key_pair *ret, struct err *err)
{
	_cleanup_strv_ struct strv names = STRV_INIT, addresses = STRV_INIT, kept = STRV_INIT;
	_cleanup_free_ char *common_name = server_name(order->request);
	struct certificate_request request = {
		.common_name = common_name,
		.names = &names,
		.addresses = &addresses,
		.former = facts->server.pem,
		.days = order->request->chart ? CHART_CERTIFICATE_DAYS : CERTIFICATE_SERVER_DAYS,
	};

	if (!order->request->chart)
		certificate_server_names(order->request->datacenter, order->name, order->namespace_name,
		                         facts->changes_domain ? order->request->cluster_domain : facts->domain, &names,
		                         &addresses);
	else if (!certificate_has_name(&facts->server, common_name))
		strv_add(&names, common_name);
	if (order->request->added) {
		strv_add_except(&kept, &facts->server.names, order->request->dropped);
		certificate_keep_names(order->request->added, NULL, &names, &addresses);
	}
	certificate_keep_names(order->request->added ? &kept : &facts->server.names,
	                       facts->changes_domain ? facts->domain : NULL, &names, &addresses);
	return certificate_issue(authority, &request, order->now_s, ret, err);
}

/*
 * Fills `step` with new values for the Secret NAME-tls. The new CA bundle contains the certificates of both `bundle`
 * and `more`. The new server certificate is issued by `signer`.
 */
static int make(enum renew_kind kind, const char *bundle, const char *more, const struct key_pair *signer,
                const struct renew_order *order, const struct facts *facts, struct renew_step *step, struct err *err)
{
	_cleanup_free_ char *name = server_name(order->request);
	const struct key_pair *server = &step->server;

	step->kind = kind;
	if (certificate_bundle(bundle, more, &step->bundle, err) < 0)
		return -1;
	if (issue(signer, order, facts, &step->server, err) == 0 &&
	    server_tls_check(&(struct server_tls){ server->certificate, server->key, step->bundle, name, true },
	                     order->now_s, err) == 0)
		return 0;
	err_wrap(err, "cannot issue a valid server certificate");
	return err_hint(err, "the servers keep their current certificate; correct the CA, and run this command again");
}

/*
 * Plans the step that writes the next CA to the Secret NAME-ca. A new CA is generated unless the user has passed one.
 * The private key of the user's CA is written only for the chart, which issues certificates itself.
 */
static int prepare(const struct renew_order *order, const struct facts *facts, struct renew_step *step, struct err *err)
{
	const struct key_pair *given = order->request->authority;
	_cleanup_free_ char *name = xasprintf("%s.%s CA", order->name, order->namespace_name);
	_cleanup_(renew_step_release) struct renew_step trial = RENEW_STEP_INIT;

	step->kind = RENEW_PREPARE;
	step->course = RENEW_STARTS_CHANGE;
	if (!given)
		return certificate_make_authority(name, order->now_s, CERTIFICATE_AUTHORITY_DAYS, &step->next, err);
	step->next.certificate = xstrdup(given->certificate);
	step->next.key = order->request->chart ? xstrdup(given->key) : NULL;
	/* A CA that cannot sign for all names of the servers must fail now, and not in the middle of the change. */
	return given->key ? make(RENEW_USE_NEW, given->certificate, NULL, given, order, facts, &trial, err) : 0;
}

/* ------------------------------------------------------------------------------------ the next step */

/* Adds the next CA to the bundle, and keeps all CAs that the servers already trust. */
static int trust_both(const struct renew_state *state, const struct renew_order *order, const struct facts *facts,
                      struct renew_step *step, struct err *err)
{
	_cleanup_free_ char *both = NULL;
	struct key_pair signer;

	if (find_key(&state->authority, &facts->authority, facts, order->request, "the current CA", &signer, err) < 0 ||
	    certificate_bundle(state->authority.certificate, state->next.certificate, &both, err) < 0)
		return -1;
	return make(RENEW_TRUST_BOTH, state->bundle, both, &signer, order, facts, step, err);
}

/*
 * Adds a hint on how to cancel the CA change. That is possible before step 2, because all certificates are still signed
 * by the current CA.
 */
static int hint_to_give_up(const struct renew_order *order, struct err *err)
{
	_cleanup_free_ char *usual = TAKE(err->hint);

	return printed_hint(
	    err, (struct command_target){ order->connection, order->namespace_name, order->name },
	    "%s\nif the key is lost, cancel the CA change (the next CA has not signed a certificate yet): kubectl "
	    "patch secret %s-ca {namespace} --type=json -p '[{\"op\":\"remove\",\"path\":\"/data/next.crt\"}]'",
	    usual, order->name);
}

/* Plans to load the stored certificate. If someone has stored an unusable certificate, plans to replace it first. */
static int load_or_repair(const struct renew_state *state, const struct renew_order *order, const struct facts *facts,
                          struct renew_step *step, struct err *err)
{
	struct key_pair signer;

	step->kind = RENEW_SETTLE;
	if (!err_is_set(&state->unusable))
		return 0;
	if (!facts->by_next)
		return trust_both(state, order, facts, step, err);
	if (find_key(&state->next, &facts->next, facts, order->request, "the next CA", &signer, err) < 0)
		return -1;
	return make(RENEW_CERTIFICATE, state->bundle, NULL, &signer, order, facts, step, err);
}

/* The chart signs with the first CA in the bundle. */
static int hand_over(const struct renew_state *state, struct renew_step *step, struct err *err)
{
	step->kind = RENEW_HAND_OVER;
	step->next = (struct key_pair){ xstrdup(state->next.certificate), xstrdup(state->next.key) };
	return certificate_bundle(state->next.certificate, state->bundle, &step->bundle, err);
}

/*
 * Chooses the next step of a CA change that is already in progress. The progress is derived from the Secret: the CA
 * bundle shows which CAs the servers trust after a reload, and the issuer of the server certificate shows whether that
 * certificate has been replaced. The steps are ordered so that no server ever presents a certificate that another
 * server does not trust.
 */
static int go_on(const struct renew_state *state, const struct renew_order *order, const struct facts *facts,
                 struct renew_step *step, struct err *err)
{
	const struct renew_request *request = order->request;
	struct key_pair signer;

	/*
	 * If request->added is set, the caller is `deploy`, because no other command sets it. `deploy` must not finish
	 * the CA change as a side effect. The user might have paused the CA change because some clients do not have the
	 * new CA yet.
	 */
	if (request->added) {
		err_set(err, ERR_REFUSED, "a CA change is in progress");
		return printed_hint_command(
		    err, (struct command_target){ order->connection, order->namespace_name, order->name },
		    "when all clients have the new CA, finish the change", "rotate ca");
	}
	if (facts->given.known && !is_same(&facts->given, &facts->next) && !is_same(&facts->given, &facts->authority)) {
		err_set(err, ERR_REFUSED, "a change to another CA (%s, fingerprint %.16s) is in progress",
		        facts->next.subject, facts->next.fingerprint);
		return err_hint(err, "finish that change first: run this command again without --tls-ca-cert and "
		                     "--tls-ca-key, or pass the CA named above in those options");
	}
	/*
	 * An expired CA is replaced in a single step, because it cannot sign anything, and no connection depends on it
	 * anymore.
	 */
	if (facts->has_expired && (facts->trusts_authority || !facts->trusts_next || !facts->by_next)) {
		if (find_key(&state->next, &facts->next, facts, request, "the next CA", &signer, err) < 0)
			return -1;
		step->next.key = xstrdup(signer.key);
		return make(RENEW_REPLACE, state->next.certificate, NULL, &signer, order, facts, step, err);
	}
	if (!facts->trusts_next || (!facts->trusts_authority && !facts->by_next))
		return trust_both(state, order, facts, step, err);
	if (!order->settled)
		return load_or_repair(state, order, facts, step, err);
	if (state->needs_handover)
		return hand_over(state, step, err);
	if (!facts->trusts_authority) {
		step->kind = RENEW_ADOPT;
		step->authority.certificate = xstrdup(state->next.certificate);
		step->authority.key = xstrdup_null(state->next.key);
		return 0;
	}
	if (request->pauses || (request->prefers_pause && !facts->by_next)) {
		step->kind = RENEW_DONE;
		return 0;
	}
	if (find_key(&state->next, &facts->next, facts, request, "the next CA", &signer, err) < 0)
		return facts->by_next ? -1 : hint_to_give_up(order, err);
	if (!facts->by_next)
		return make(RENEW_USE_NEW, state->bundle, NULL, &signer, order, facts, step, err);
	return make(RENEW_TRUST_NEW, state->next.certificate, NULL, &signer, order, facts, step, err);
}

/*
 * Returns true if the certificate in the Secret is usable, comes from the signing CA and does not expire soon, and
 * request->overwrites is not set. If an interrupted run has stored such a certificate, the servers load it, and no new
 * certificate is issued.
 */
static bool is_fresh(const struct renew_state *state, const struct facts *facts, const struct renew_order *order)
{
	return facts->server.not_after - order->now_s >= CERTIFICATE_WARN_S && !err_is_set(&state->unusable) &&
	       str_equal(facts->server.issuer, facts->authority.subject) && !order->request->overwrites;
}

static char *secret_name(const struct renew_order *order)
{
	return order->secret ? xstrdup(order->secret) : xasprintf("%s-tls", order->name);
}

static char *ca_secret_name(const struct renew_order *order)
{
	const struct chart_secrets *chart = order->request->chart;

	return chart ? xstrdup(chart->ca.source.name) : xasprintf("%s-ca", order->name);
}

static char *bundle_secret_name(const struct renew_order *order)
{
	return order->request->chart ? ca_secret_name(order) : secret_name(order);
}

static char *key_secret_name(const struct renew_order *order)
{
	return order->request->chart ? xstrdup(order->request->chart->ca_key.source.name) : ca_secret_name(order);
}

static int check_fit(const struct renew_state *state, const struct renew_order *order, const struct facts *facts,
                     struct err *err)
{
	_cleanup_err_ struct err reason = ERR_INIT;
	_cleanup_free_ char *ca = ca_secret_name(order), *secret = secret_name(order);

	if (!facts->trusts_authority) {
		err_set(err, ERR_REFUSED, "ca.crt in secret/%s-tls does not contain the CA from secret/%s-ca",
		        order->name, order->name);
		return err_hint(
		    err, "one of the Secrets was changed manually; find the CA that signed the server certificate "
		         "(tls.crt in the -tls Secret), then store that CA's certificate as tls.crt in the -ca Secret");
	}
	if (certificate_verify(state->certificate, state->authority.certificate, CERTIFICATE_ANY_TIME, &reason) < 0)
		return err_set(err, ERR_REFUSED, "the CA in secret/%s did not sign tls.crt in secret/%s", ca, secret);
	if (!order->request->new_authority && facts->given.known && !is_same(&facts->given, &facts->authority))
		return err_set(err, ERR_REFUSED, "the CA that you passed (%s) is not the current CA (%s)",
		               facts->given.subject, facts->authority.subject);
	return 0;
}

static int begin(const struct renew_state *state, const struct renew_order *order, const struct facts *facts,
                 struct renew_step *step, struct err *err)
{
	const struct renew_request *request = order->request;
	struct key_pair signer;

	if (check_fit(state, order, facts, err) < 0)
		return -1;
	if (!facts->changes_domain && (order->begun || (!request->new_authority && !request->added && !order->settled &&
	                                                is_fresh(state, facts, order)))) {
		step->kind = order->settled ? RENEW_DONE : RENEW_SETTLE;
		return 0;
	}
	if (facts->has_expired && request->new_authority)
		return prepare(order, facts, step, err);
	if (facts->has_expired) {
		err_set(err, ERR_REFUSED, "the current CA (%s) has expired, and cannot sign certificates",
		        facts->authority.subject);
		return printed_hint_command(
		    err, (struct command_target){ order->connection, order->namespace_name, order->name },
		    "to change to a new CA", "rotate ca");
	}
	/* Step 1 of a CA change also needs the current CA's key, so check for it before anything is written. */
	if (find_key(&state->authority, &facts->authority, facts, request, "the current CA", &signer, err) < 0)
		return -1;
	if (request->new_authority && !order->begun && !is_same(&facts->given, &facts->authority))
		return prepare(order, facts, step, err);
	return make(RENEW_CERTIFICATE, state->bundle, NULL, &signer, order, facts, step, err);
}

static int check_pause(const struct renew_order *order, const struct facts *facts, struct err *err)
{
	if (!order->request->pauses || !(facts->has_expired || facts->by_next))
		return 0;
	err_set(err, ERR_REFUSED, "the CA rotation cannot pause after its first step: %s",
	        facts->by_next ? "the servers' certificate is already signed by the new CA"
	                       : "the current CA has expired, so it must be replaced in a single step");
	return err_hint(err, "omit --pause");
}

static int load(const struct renew_state *state, const struct renew_order *order, struct renew_step *step,
                struct err *err)
{
	const struct renew_request *request = order->request;
	const bool wants_new =
	    request->new_authority || request->cluster_domain || request->added || (order->settled && !order->begun);
	_cleanup_free_ char *name = secret_name(order);
	_cleanup_(certificate_release) struct certificate certificate = CERTIFICATE_INIT;

	if (wants_new && !request->only_loads) {
		err_set(err, ERR_REFUSED, "%s renews secret/%s%s", state->renewer, name,
		        order->settled ? ", and all servers already use the certificate in that Secret" : "");
		return err_hint(err, "renew it with that tool%s",
		                state->authority.certificate ? "; to overwrite it anyway, add --force" : "");
	}
	if (err_is_set(&state->unusable))
		return err_set(err, ERR_REFUSED, "the servers cannot use secret/%s: %s", name, state->unusable.message);
	if (certificate_read(state->certificate, &certificate, err) < 0)
		return -1;
	if (certificate.not_after < order->now_s)
		return err_set(err, ERR_REFUSED, "the servers cannot use secret/%s: its certificate has expired", name);
	*step = (struct renew_step){ .kind = order->settled ? RENEW_DONE : RENEW_SETTLE };
	return 0;
}

int renew_next(const struct renew_state *state, const struct renew_order *order, struct renew_step *ret_step,
               struct err *err)
{
	_cleanup_(renew_step_release) struct renew_step step = RENEW_STEP_INIT;
	_cleanup_(facts_release) struct facts facts = { 0 };

	if (order->request->only_loads ||
	    (state->renewer && !(order->request->overwrites && state->authority.certificate)))
		return load(state, order, ret_step, err);
	if (read_facts(state, order, &facts, err) < 0 || check_key_in_use(state, order, &facts, err) < 0 ||
	    check_pause(order, &facts, err) < 0 ||
	    (state->next.certificate ? go_on : begin)(state, order, &facts, &step, err) < 0)
		return -1;
	if (facts.has_expired)
		step.course = RENEW_REPLACES_EXPIRED;
	else if (state->next.certificate)
		step.course = RENEW_CONTINUES_CHANGE;
	*ret_step = step;
	step = (struct renew_step)RENEW_STEP_INIT;
	return 0;
}

/* ------------------------------------------------------------------------------------------------ the loop */

struct run {
	const struct renew_ops *ops;
	struct renew_order *order;
	const struct progress *progress;
	int64_t deadline_ms;
};

/* ---------------------------------------------------------------------------------------- the servers */

/* Returns true if the error is permanent, so that retrying cannot help. */
static bool is_final(const struct err *err)
{
	return err->kind == ERR_INTERRUPTED || err->kind == ERR_FORBIDDEN || err->kind == ERR_UNAUTHORIZED ||
	       err->kind == ERR_REFUSED;
}

/*
 * Returns true if the server has loaded the bundle, and presents the certificate with this fingerprint. Returns false,
 * and sets err, if the server cannot be queried.
 */
static bool presents(const struct run *run, size_t server, const char *fingerprint, struct err *err)
{
	_cleanup_free_ char *pem = NULL, *presented = NULL;

	if (run->ops->has_bundle && !run->ops->has_bundle(run->ops->context, server))
		return false;
	if (run->ops->present(run->ops->context, server, &pem, err) < 0)
		return false;
	if (!pem) {
		err_set(err, ERR_REFUSED, "%s has no HTTPS port: TLS is disabled",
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

/* Reports a timeout. `cause` is the error of the last request, and may be unset. */
static int late(const struct run *run, size_t server, const struct err *cause, struct err *err)
{
	const char *name = run->ops->server_name(run->ops->context, server);
	_cleanup_free_ char *secret = secret_name(run->order);

	if (err_is_set(cause))
		err_set(err, ERR_TIMEOUT, "%s does not present the certificate from secret/%s: %s", name, secret,
		        cause->message);
	else
		err_set(err, ERR_TIMEOUT, "%s does not present the certificate from secret/%s yet", name, secret);
	return err_hint(
	    err, "the kubelet updates the files in the pods within two minutes; run this command again to continue");
}

/* Repeatedly tells the server to reload its files, until it presents the certificate with this fingerprint. */
static int settle_one(const struct run *run, size_t server, const char *fingerprint, struct err *err)
{
	const struct renew_ops *ops = run->ops;
	struct poller poller = { .clock = ops->clock, .lease = run->progress->lease, .deadline_ms = run->deadline_ms };

	while (poller_next(&poller, err)) {
		_cleanup_err_ struct err failure = ERR_INIT;
		int64_t left_ms;

		if (presents(run, server, fingerprint, &failure))
			return 0;
		/* Check the Lease between requests, because each request can be slow. */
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

/*
 * Makes the servers reload their certificate files, one server at a time. If a server does not present the certificate
 * with this fingerprint afterward, the function fails, and the remaining servers are not told to reload.
 */
static int settle(const struct run *run, const char *fingerprint, struct err *err)
{
	const struct renew_ops *ops = run->ops;

	for (size_t i = 0; i < ops->count; i++)
		if (progress_before_write(run->progress, err) < 0 || ops->hurry(ops->context, i, fingerprint, err) < 0)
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
		char *(*secret)(const struct renew_order *order);
		const char *has;
	} rows[] = {
		[RENEW_CERTIFICATE] = { secret_name, "has a new certificate" },
		[RENEW_PREPARE] = { key_secret_name, "now also contains the new CA, which is not in use yet" },
		[RENEW_TRUST_BOTH] = { bundle_secret_name, "now trusts both the old CA and the new CA (step 1 of 3)" },
		[RENEW_HAND_OVER] = { key_secret_name, "now gives the chart the key of the new CA" },
		[RENEW_USE_NEW] = { secret_name, "now has a certificate signed by the new CA (step 2 of 3)" },
		[RENEW_TRUST_NEW] = { bundle_secret_name, "now trusts only the new CA (step 3 of 3)" },
		[RENEW_REPLACE] = { bundle_secret_name, "now contains the new CA in place of the expired CA" },
		[RENEW_ADOPT] = { ca_secret_name, "now contains only the new CA" },
	};
	_cleanup_free_ char *secret = rows[kind].has ? rows[kind].secret(run->order) : NULL;

	if (secret && !(kind == RENEW_ADOPT && run->order->request->chart))
		progress_notify(run->progress, "secret/%s %s", secret, rows[kind].has);
}

/* Reads the Secrets and the certificates that the servers present, and updates the time in run->order. */
static int read_state(const struct run *run, struct renew_state *state, char **ret_fingerprint, struct err *err)
{
	_cleanup_free_ char *secret = secret_name(run->order);

	run->order->now_s = run->ops->now_s(run->ops->context);
	if (run->ops->read(run->ops->context, state, err) < 0)
		return -1;
	if (certificate_fingerprint(state->certificate, ret_fingerprint, err) < 0)
		return err_wrap(err, "secret/%s: tls.crt", secret);
	run->order->begun |= state->next.certificate != NULL;
	return observe_once(run, *ret_fingerprint, &run->order->settled, err);
}

static int do_one(const struct run *run, const struct renew_state *state, const char *fingerprint, bool *ret_done,
                  struct err *err)
{
	_cleanup_(renew_step_release) struct renew_step step = RENEW_STEP_INIT;

	if (renew_next(state, run->order, &step, err) < 0)
		return -1;
	run->order->course = step.course;
	if (run->ops->publish && (progress_before_write(run->progress, err) < 0 ||
	                          run->ops->publish(run->ops->context, state->bundle, err) < 0))
		return -1;
	*ret_done = step.kind == RENEW_DONE;
	if (step.kind == RENEW_SETTLE && settle(run, fingerprint, err) < 0)
		return -1;
	if (step.kind != RENEW_SETTLE && step.kind != RENEW_DONE &&
	    (progress_before_write(run->progress, err) < 0 || run->ops->write(run->ops->context, &step, err) < 0))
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

/* ----------------------------------------------------------------------------------- Kubernetes and Consul */

struct kube_ops {
	struct kube_client *client;
	const struct cluster_state *state;
	const struct access *access;
	const struct server **servers; /* the servers within the desired replicas */
	size_t count;
	char *tls_name, *ca_name;
	cJSON *tls, *ca;         /* the Secrets as they were last read */
	struct chart_tls chart;  /* replaces those Secrets for HashiCorp's chart */
	struct strv have_bundle; /* the chart's servers that have reloaded since result.bundle reached their pods */
	bool slow; /* RBAC forbids patching pods, so the kubelet cannot be made to update their files sooner */
	const struct progress *progress;
	bool has_written;      /* this run has written a Secret */
	bool skips_config_map; /* the ConfigMap is missing, belongs to another tool, or cannot be read */
	const struct renew_order *order;
	char *clients_have, *agents_have; /* the CA bundles that this run last sent to the clients and to the agents */
	struct renew_result result;
};

static int64_t in_ms(int64_t milliseconds)
{
	return clock_monotonic_ms() + milliseconds;
}

static const char *ops_server_name(void *context, size_t server)
{
	const struct kube_ops *ops = context;

	return ops->servers[server]->name;
}

/* ---------------------------------------------------------------------------------------- Secrets */

static int read_secret(const struct kube_ops *ops, const char *name, cJSON **secret, struct err *err)
{
	json_free_secret(TAKE(*secret));
	if (secret_read(ops->client, ops->state->namespace_name, name, in_ms(REQUEST_MS), secret, err) < 0) {
		if (err->kind != ERR_NOT_FOUND)
			return -1;
		err->kind = ERR_REFUSED;
		return err_hint(
		    err,
		    "certificates can be renewed only for a cluster that deploy or HashiCorp's chart created with TLS");
	}
	if (secret == &ops->ca && !manifest_is_ours(*secret))
		return err_set(err, ERR_REFUSED,
		               "secret/%s was not created by deploy: renew it with the tool that created it", name);
	return 0;
}

/*
 * The CA in NAME-ca is read only if `deploy` created the Secret with the servers' certificate, because a certificate
 * from another tool is unrelated to that CA.
 */
static int read_own_secrets(struct kube_ops *ops, struct renew_state *state, char **ret_key, struct err *err)
{
	if (read_secret(ops, ops->tls_name, &ops->tls, err) < 0 ||
	    secret_required_text(ops->tls, "ca.crt", &state->bundle, err) < 0 ||
	    secret_required_text(ops->tls, "tls.crt", &state->certificate, err) < 0 ||
	    secret_text(ops->tls, "tls.key", ret_key, err) < 0)
		return -1;
	state->renewer = tls_secret_renewer(ops->tls);
	if (!manifest_is_ours(ops->tls) || ops->order->request->only_loads)
		return 0;
	if (read_secret(ops, ops->ca_name, &ops->ca, err) < 0 ||
	    secret_required_text(ops->ca, "tls.crt", &state->authority.certificate, err) < 0 ||
	    secret_text(ops->ca, "tls.key", &state->authority.key, err) < 0 ||
	    secret_text(ops->ca, "next.crt", &state->next.certificate, err) < 0)
		return -1;
	return secret_text(ops->ca, "next.key", &state->next.key, err);
}

static int ops_read(void *context, struct renew_state *ret_state, struct err *err)
{
	struct kube_ops *ops = context;
	const struct renew_request *request = ops->order->request;
	_cleanup_free_ char *name = server_name(request);
	_cleanup_secret_ char *key = NULL;
	_cleanup_err_ struct err unusable = ERR_INIT;

	if ((request->chart ? chart_tls_read(&ops->chart, ret_state, &key, err)
	                    : read_own_secrets(ops, ret_state, &key, err)) < 0)
		return -1;
	if (server_tls_check(
	        &(struct server_tls){ ret_state->certificate, key ? key : "", ret_state->bundle, name, true },
	        ops->order->now_s, &unusable) < 0)
		err_copy(&ret_state->unusable, &unusable);
	if (!certificate_same_bundle(ops->result.bundle, ret_state->bundle))
		strv_release(&ops->have_bundle);
	ops->result.is_paused = ret_state->next.certificate != NULL;
	if (ops->result.is_paused || ops->result.bundle)
		replace_string(&ops->result.bundle, xstrdup(ret_state->bundle));
	return 0;
}

static int change_secret(const struct kube_ops *ops, cJSON **secret, const struct secret_change *changes, size_t count,
                         struct err *err)
{
	return secret_patch(ops->client, MANIFEST_MANAGED_BY, secret, changes, count, false, in_ms(REQUEST_MS), err);
}

static int write_own_secret(struct kube_ops *ops, const struct renew_step *step, struct err *err)
{
	const struct secret_change tls[] = { { "ca.crt", step->bundle },
		                             { "tls.crt", step->server.certificate },
		                             { "tls.key", step->server.key } };
	const struct secret_change prepared[] = { { "next.crt", step->next.certificate },
		                                  { "next.key", step->next.key } };
	const struct secret_change adopted[] = { { "tls.crt", step->authority.certificate },
		                                 { "tls.key", step->authority.key },
		                                 { "next.crt", NULL },
		                                 { "next.key", NULL } };

	if (step->kind == RENEW_PREPARE)
		return change_secret(ops, &ops->ca, prepared, ARRAY_SIZE(prepared), err);
	if (step->kind == RENEW_ADOPT)
		return change_secret(ops, &ops->ca, adopted, ARRAY_SIZE(adopted), err);
	return change_secret(ops, &ops->tls, tls, ARRAY_SIZE(tls), err);
}

static int ops_write(void *context, const struct renew_step *step, struct err *err)
{
	struct kube_ops *ops = context;

	ops->has_written = true;
	if ((ops->order->request->chart ? chart_tls_write(&ops->chart, step, err) : write_own_secret(ops, step, err)) ==
	    0)
		return 0;
	if (err->kind == ERR_CONFLICT)
		err_hint(err, "someone else is changing the Secret; wait until that change is finished, then run this "
		              "command again");
	return -1;
}

/*
 * Returns true if clients need the next CA in addition to `published`, the CA bundle that they already have. They do
 * not need it if the bundle contains it, or contains a CA with the same key.
 */
static bool needs_next(const struct kube_ops *ops, const char *published, const char *next)
{
	_cleanup_free_ char *certificate = NULL;
	_cleanup_err_ struct err reason = ERR_INIT;
	bool has_next = false;

	if (!published || certificate_is_part(next, published, &has_next, &reason) < 0 ||
	    secret_text(ops->tls, "tls.crt", &certificate, &reason) < 0 || !certificate)
		return true;
	if (has_next)
		return false;
	return certificate_verify(certificate, next, CERTIFICATE_ANY_TIME, &reason) < 0 ||
	       certificate_verify(certificate, published, ops->order->now_s, &reason) < 0;
}

/*
 * Writes the CA bundle to the ConfigMap NAME-ca. `next` is the new CA if the bundle contains it, and NULL otherwise. A
 * missing ConfigMap is only reported, because the next deploy creates it.
 */
static int publish_config_map(struct kube_ops *ops, const char *bundle, const char *next, struct err *err)
{
	_cleanup_free_ char *name = xasprintf("%s" AUTHORITY_CONFIGMAP_SUFFIX, ops->state->set.name);
	_cleanup_free_ char *path = kube_object_path(KUBE_CONFIGMAPS, ops->state->namespace_name, name);
	const struct kube_patch patch = { .path = path,
		                          .manager = MANIFEST_MANAGED_BY,
		                          .deadline_ms = in_ms(REQUEST_MS) };
	_cleanup_err_ struct err failure = ERR_INIT;
	_cleanup_json_ cJSON *live = NULL;
	cJSON *body, *marks;

	if (ops->skips_config_map || !ops->result.bundle)
		return 0;
	if (kube_client_get(ops->client, path, patch.deadline_ms, &live, &failure) < 0 &&
	    failure.kind != ERR_NOT_FOUND && failure.kind != ERR_FORBIDDEN)
		return err_move(err, &failure);
	ops->skips_config_map = !manifest_is_ours(live);
	if (ops->skips_config_map)
		progress_notify(ops->progress, "configmap/%s was not updated: %s", name,
		                live                            ? "it was not created by kubectl consul"
		                : failure.kind == ERR_FORBIDDEN ? "permission denied (verb \"get\")"
		                                                : "it does not exist; the next deploy creates it");
	if (ops->skips_config_map || str_equal(json_string_at(live, "data|" MANIFEST_KEY_AUTHORITY), bundle))
		return 0;
	if (next && needs_next(ops, json_string_at(live, "data|" MANIFEST_KEY_AUTHORITY), next) &&
	    client_copies_record_change(ops->client, ops->state, next, ops->progress, err) < 0)
		return -1;
	body = json_object("data", json_object(MANIFEST_KEY_AUTHORITY, json_string(bundle), NULL), NULL);
	marks = sync_marks_protect_from_flux(live);
	if (marks)
		json_set(body, "metadata", json_object("annotations", marks, NULL));
	if (kube_patch(ops->client, &patch, body, NULL, err) < 0)
		return err_wrap(err, "cannot update configmap/%s", name);
	progress_notify(ops->progress, "configmap/%s was updated with the CA bundle of the servers", name);
	return 0;
}

/*
 * Issues a certificate from the new CA for the client agents, and stores it in the Secret NAME-agent. Does nothing if
 * that Secret contains no certificate, because the agents then get their certificates from the servers.
 */
static int renew_agents(const struct kube_ops *ops, const struct key_pair *next, struct err *err)
{
	const struct renew_request *request = ops->order->request;
	const struct client_credentials_request keys = {
		.kind = CLIENT_CREDENTIALS_AGENT,
		.datacenter = request->datacenter,
		.authority = next->key ? next : request->authority,
		.bundle = next->certificate,
		.now_s = ops->order->now_s,
	};
	_cleanup_free_ char *name = xasprintf("%s-agent", ops->state->set.name);
	_cleanup_json_secret_ cJSON *secret = NULL;
	_cleanup_err_ struct err failure = ERR_INIT;

	if (secret_read(ops->client, ops->state->namespace_name, name, in_ms(REQUEST_MS), &secret, &failure) == 0 &&
	    (!keys.authority || !json_at(secret, "data|" MANIFEST_KEY_CERTIFICATE) ||
	     client_credentials_make(ops->client, ops->state, NULL, &keys, ops->progress, in_ms(REQUEST_MS),
	                             &failure) == 0))
		return 0;
	if (failure.kind == ERR_FORBIDDEN)
		progress_notify(
		    ops->progress,
		    "Warning: client agents, if there are any, will not get a certificate from the new CA: %s",
		    failure.message);
	return failure.kind == ERR_NOT_FOUND || failure.kind == ERR_FORBIDDEN ? 0 : err_move(err, &failure);
}

static int publish_to_clients(struct kube_ops *ops, const char *bundle, struct err *err)
{
	if (certificate_same_bundle(ops->clients_have, bundle))
		return 0;
	replace_string(&ops->clients_have, xstrdup(bundle));
	return client_copies_publish(ops->client, ops->state, bundle, ops->progress, err);
}

static int ops_publish(void *context, const char *bundle, struct err *err)
{
	struct kube_ops *ops = context;
	_cleanup_(key_pair_release) struct key_pair next = KEY_PAIR_INIT;
	bool has_next = false;

	if (ops->chart.changes_ca && ops->result.is_paused)
		return publish_to_clients(ops, bundle, err);
	if (!ops->ca)
		return 0;
	if (secret_text(ops->ca, "next.crt", &next.certificate, err) < 0 ||
	    secret_text(ops->ca, "next.key", &next.key, err) < 0 ||
	    (next.certificate && certificate_is_part(next.certificate, bundle, &has_next, err) < 0) ||
	    publish_config_map(ops, bundle, has_next ? next.certificate : NULL, err) < 0)
		return -1;
	if (!has_next)
		return 0;
	if (publish_to_clients(ops, bundle, err) < 0)
		return -1;
	if (!ops->order->settled || str_equal(ops->agents_have, bundle))
		return 0;
	replace_string(&ops->agents_have, xstrdup(bundle));
	return renew_agents(ops, &next, err) < 0
	           ? -1
	           : client_agents_reload(ops->client, ops->state, bundle, ops->progress, err);
}

/* ----------------------------------------------------------------------------------------- servers */

static int ops_present(void *context, size_t server, char **ret_pem, struct err *err)
{
	const struct kube_ops *ops = context;

	return agent_certificate(ops->client, ops->servers[server], in_ms(REQUEST_MS), ret_pem, err);
}

static int ops_reload(void *context, size_t server, struct err *err)
{
	const struct kube_ops *ops = context;
	_cleanup_agent_call_ struct agent_call call = AGENT_CALL(.method = KUBE_PUT, .path = "/v1/agent/reload");

	if (agent_call(ops->client, ops->servers[server], ops->access, &call, in_ms(RELOAD_MS), err) < 0)
		return -1;
	return call.http_status == 200 ? 0 : agent_refused(&call, ops->servers[server], "reload", "agent:write", err);
}

static bool ops_has_chart_bundle(void *context, size_t server)
{
	const struct kube_ops *ops = context;

	return !ops->result.bundle || strv_contains(&ops->have_bundle, ops->servers[server]->name);
}

static int ops_reload_chart_bundle(void *context, size_t server, struct err *err)
{
	struct kube_ops *ops = context;
	bool has_arrived = ops_has_chart_bundle(ops, server);

	if (!has_arrived &&
	    chart_tls_has_arrived(&ops->chart, ops->servers[server], ops->result.bundle, &has_arrived, err) < 0)
		return -1;
	if (!has_arrived)
		return err_set(err, ERR_FAILED, "its CA file differs from secret/%s", ops->ca_name);
	if (lease_check(&ops->progress->lease, err) < 0 || ops_reload(ops, server, err) < 0)
		return -1;
	strv_add_once(&ops->have_bundle, ops->servers[server]->name);
	return 0;
}

/*
 * Annotates the pod, so that it gets the new certificate sooner. The kubelet updates the files of a changed Secret
 * within 90 s, or as soon as the pod changes. Without permission to patch pods, the renewal still works, but takes up
 * to 90 s longer.
 */
static int ops_hurry(void *context, size_t server, const char *fingerprint, struct err *err)
{
	struct kube_ops *ops = context;
	_cleanup_free_ char *path = kube_object_path(KUBE_PODS, ops->state->namespace_name, ops->servers[server]->name);
	const struct kube_patch patch = { .path = path,
		                          .manager = MANIFEST_MANAGED_BY,
		                          .deadline_ms = in_ms(REQUEST_MS) };
	_cleanup_err_ struct err failure = ERR_INIT;
	cJSON *annotations;

	if (ops->slow)
		return 0;
	annotations = json_object(MANIFEST_ANNOTATION_HURRY, json_string(fingerprint), NULL);
	if (kube_patch(ops->client, &patch,
	               json_object("metadata", json_object("annotations", annotations, NULL), NULL), NULL,
	               &failure) < 0)
		ops->slow = failure.kind == ERR_FORBIDDEN;
	return failure.kind == ERR_INTERRUPTED ? err_move(err, &failure) : 0;
}

static int64_t ops_now_s(void *context)
{
	(void)context;
	return clock_wall_s();
}

/* --------------------------------------------------------------------------------------------- all */

/*
 * Collects the servers, and refuses unless all of them respond. A server that is down now would return with an old
 * certificate, or would not trust the other servers.
 */
static int take_servers(struct kube_ops *ops, struct err *err)
{
	const struct cluster_state *state = ops->state;

	ops->servers = xcalloc(state->server_count + 1, sizeof(*ops->servers));
	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		if (!cluster_state_wants_ordinal(state, server->ordinal))
			continue;
		if (!server->has_pod || !server->container || !agent_view_answered(&server->view)) {
			err_set(err, ERR_REFUSED,
			        "%s does not respond: all servers must be reachable while certificates are renewed",
			        server->name);
			return printed_hint(
			    err, cluster_state_target(state),
			    "wait until `kubectl consul health {set}` reports HEALTHY, then run this command again");
		}
		ops->servers[ops->count++] = server;
	}
	if (ops->count == 0 || (int64_t)ops->count < state->set.replicas)
		return err_set(err, ERR_REFUSED, "some or all servers of statefulset.apps/%s are missing",
		               state->set.name);
	return 0;
}

int rotate_certs(struct kube_client *client, const struct cluster_state *state, const struct access *access,
                 const struct renew_request *request, const struct progress *progress, int64_t deadline_ms,
                 struct renew_result *ret_result, struct err *err)
{
	const struct chart_secrets *chart = request->chart;
	struct kube_ops context = { .client = client,
		                    .state = state,
		                    .access = access,
		                    .progress = progress,
		                    .chart = { .client = client,
		                               .state = state,
		                               .chart = chart,
		                               .changes_ca = chart && request->new_authority } };
	struct renew_order order = { .request = request,
		                     .connection = state->connection,
		                     .name = state->set.name,
		                     .secret =
		                         chart ? chart->certificate.source.name : encryption_tls_secret(&state->set),
		                     .namespace_name = state->namespace_name };
	struct renew_ops ops = { .context = &context,
		                 .server_name = ops_server_name,
		                 .read = ops_read,
		                 .write = ops_write,
		                 .publish = ops_publish,
		                 .present = ops_present,
		                 .has_bundle = chart ? ops_has_chart_bundle : NULL,
		                 .reload = chart ? ops_reload_chart_bundle : ops_reload,
		                 .hurry = ops_hurry,
		                 .now_s = ops_now_s,
		                 .clock.context = client };
	int status = take_servers(&context, err);

	ops.count = context.count;
	context.order = &order;
	context.tls_name = secret_name(&order);
	context.ca_name = ca_secret_name(&order);
	/* If exec is not permitted, fail before the first change. */
	if (status == 0 && context.chart.changes_ca)
		status =
		    chart_tls_has_arrived(&context.chart, context.servers[0], chart->ca.text, &(bool){ false }, err);
	if (status == 0)
		status = renew_run(&ops, &order, progress, deadline_ms, err);
	if (status == 0 && chart && !request->only_loads && !request->new_authority && !context.has_written)
		progress_notify(progress,
		                "this run only loaded the certificate that was already in secret/%s: run the command "
		                "again to issue a new one",
		                context.tls_name);
	if (status == 0 && ret_result)
		*ret_result = context.result;
	else
		free(context.result.bundle);
	if (ret_result)
		ret_result->course = order.course;
	chart_tls_release(&context.chart);
	strv_release(&context.have_bundle);
	json_free_secret(context.tls);
	json_free_secret(context.ca);
	free(context.clients_have);
	free(context.agents_have);
	free(context.servers);
	free(context.tls_name);
	free(context.ca_name);
	return status;
}
