#include "tasks/rotate/certificate_steps.h"

#include <stdlib.h>

#include "consul/model/tls/certificate.h"
#include "consul/model/tls/encryption.h"
#include "consul/model/tls/tls_secret.h"
#include "util/mem.h"
#include "util/str.h"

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

struct renew_order renew_order_of(const struct renew_request *request, const struct cluster_state *state)
{
	const struct chart_secrets *chart = request->chart;

	return (struct renew_order){ .request = request,
		                     .name = state->set.name,
		                     .secret =
		                         chart ? chart->certificate.source.name : encryption_tls_secret(&state->set),
		                     .namespace_name = state->namespace_name,
		                     .connection = state->connection };
}

static struct command_target target_of(const struct renew_order *order)
{
	return (struct command_target){ order->connection, order->namespace_name, order->name, false };
}

int renew_check_servers(const struct cluster_state *state, struct err *err)
{
	int64_t count = 0;

	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		if (!cluster_state_wants_ordinal(state, server->ordinal))
			continue;
		count++;
		if (server->has_pod && server->container && agent_view_answered(&server->view))
			continue;
		err_set(err, ERR_REFUSED,
		        "%s does not respond: all servers must be reachable while certificates are renewed",
		        server->name);
		return printed_hint(
		    err, cluster_state_target(state),
		    "wait until `kubectl consul health {set}` reports HEALTHY, then run this command again");
	}
	if (count == 0 || count < state->set.replicas)
		return err_set(err, ERR_REFUSED, "some or all servers of statefulset.apps/%s are missing",
		               state->set.name);
	return 0;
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

bool renew_is_past_pause(const struct renew_state *state, int64_t now_s)
{
	_cleanup_(facts_release) struct facts facts = { 0 };
	_cleanup_err_ struct err invalid = ERR_INIT;

	if (certificate_read(state->certificate, &facts.server, &invalid) < 0 ||
	    certificate_read(state->authority.certificate, &facts.authority, &invalid) < 0 ||
	    read_next(state, &facts, &invalid) < 0)
		return false;
	return facts.by_next || facts.authority.not_after <= now_s;
}

bool renew_has_new_key(const struct renew_state *state, int64_t now_s)
{
	_cleanup_err_ struct err reason = ERR_INIT;

	return certificate_verify(state->certificate, state->next.certificate, CERTIFICATE_ANY_TIME, &reason) < 0 ||
	       certificate_verify(state->certificate, state->authority.certificate, now_s, &reason) < 0;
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

char *renew_server_name(const struct renew_request *request)
{
	return xasprintf("server.%s.%s", request->datacenter, request->chart ? request->chart->domain : "consul");
}

static int issue(const struct key_pair *authority, const struct renew_order *order, const struct facts *facts,
                 struct key_pair *ret, struct err *err)
{
	_cleanup_strv_ struct strv names = STRV_INIT, addresses = STRV_INIT, kept = STRV_INIT;
	_cleanup_free_ char *common_name = renew_server_name(order->request);
	struct certificate_request request = {
		.common_name = common_name,
		.names = &names,
		.addresses = &addresses,
		.former = facts->server.pem,
		.days = order->request->chart ? CHART_CERTIFICATE_DAYS : order->request->days,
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
static int issue_step(enum renew_kind kind, const char *bundle, const char *more, const struct key_pair *signer,
                      const struct renew_order *order, const struct facts *facts, struct renew_step *step,
                      struct err *err)
{
	_cleanup_free_ char *name = renew_server_name(order->request);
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
static int prepare_next_ca(const struct renew_order *order, const struct facts *facts, struct renew_step *step,
                           struct err *err)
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
	return given->key ? issue_step(RENEW_USE_NEW, given->certificate, NULL, given, order, facts, &trial, err) : 0;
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
	return issue_step(RENEW_TRUST_BOTH, state->bundle, both, &signer, order, facts, step, err);
}

/*
 * Adds a hint on how to cancel the CA change. That is possible before step 2, because all certificates are still signed
 * by the current CA.
 */
static int hint_to_give_up(const struct renew_order *order, struct err *err)
{
	_cleanup_free_ char *usual = TAKE(err->hint);

	return printed_hint(
	    err, target_of(order),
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
	return issue_step(RENEW_CERTIFICATE, state->bundle, NULL, &signer, order, facts, step, err);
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
static int continue_ca_change(const struct renew_state *state, const struct renew_order *order,
                              const struct facts *facts, struct renew_step *step, struct err *err)
{
	const struct renew_request *request = order->request;
	struct key_pair signer;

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
		return issue_step(RENEW_REPLACE, state->next.certificate, NULL, &signer, order, facts, step, err);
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
		return issue_step(RENEW_USE_NEW, state->bundle, NULL, &signer, order, facts, step, err);
	return issue_step(RENEW_TRUST_NEW, state->next.certificate, NULL, &signer, order, facts, step, err);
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

char *renew_secret_name(const struct renew_order *order)
{
	return order->secret ? xstrdup(order->secret) : xasprintf("%s-tls", order->name);
}

char *renew_ca_secret_name(const struct renew_order *order)
{
	const struct chart_secrets *chart = order->request->chart;

	return chart ? xstrdup(chart->ca.source.name) : xasprintf("%s-ca", order->name);
}

static char *bundle_secret_name(const struct renew_order *order)
{
	return order->request->chart ? renew_ca_secret_name(order) : renew_secret_name(order);
}

static char *key_secret_name(const struct renew_order *order)
{
	return order->request->chart ? xstrdup(order->request->chart->ca_key.source.name) : renew_ca_secret_name(order);
}

static int check_fit(const struct renew_state *state, const struct renew_order *order, const struct facts *facts,
                     struct err *err)
{
	_cleanup_err_ struct err reason = ERR_INIT;
	_cleanup_free_ char *ca = renew_ca_secret_name(order), *secret = renew_secret_name(order);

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

static int begin_renewal(const struct renew_state *state, const struct renew_order *order, const struct facts *facts,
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
		return prepare_next_ca(order, facts, step, err);
	if (facts->has_expired) {
		err_set(err, ERR_REFUSED, "the current CA (%s) has expired, and cannot sign certificates",
		        facts->authority.subject);
		return printed_hint_command(err, target_of(order), "to change to a new CA", "rotate ca");
	}
	/* Step 1 of a CA change also needs the current CA's key, so check for it before anything is written. */
	if (find_key(&state->authority, &facts->authority, facts, request, "the current CA", &signer, err) < 0)
		return -1;
	if (request->new_authority && !order->begun && !is_same(&facts->given, &facts->authority))
		return prepare_next_ca(order, facts, step, err);
	return issue_step(RENEW_CERTIFICATE, state->bundle, NULL, &signer, order, facts, step, err);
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

static int load_stored(const struct renew_state *state, const struct renew_order *order, struct renew_step *step,
                       struct err *err)
{
	const struct renew_request *request = order->request;
	const bool wants_new =
	    request->new_authority || request->cluster_domain || request->added || (order->settled && !order->begun);
	_cleanup_free_ char *name = renew_secret_name(order);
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
		return load_stored(state, order, ret_step, err);
	if (read_facts(state, order, &facts, err) < 0 || check_key_in_use(state, order, &facts, err) < 0 ||
	    check_pause(order, &facts, err) < 0 ||
	    (state->next.certificate ? continue_ca_change : begin_renewal)(state, order, &facts, &step, err) < 0)
		return -1;
	if (facts.has_expired)
		step.course = RENEW_REPLACES_EXPIRED;
	else if (state->next.certificate)
		step.course = RENEW_CONTINUES_CHANGE;
	*ret_step = step;
	step = (struct renew_step)RENEW_STEP_INIT;
	return 0;
}

char *renew_describe_step(const struct renew_order *order, enum renew_kind kind)
{
	static const struct {
		char *(*secret)(const struct renew_order *order);
		const char *has;
	} rows[] = {
		[RENEW_CERTIFICATE] = { renew_secret_name, "has a new certificate" },
		[RENEW_PREPARE] = { key_secret_name, "now also contains the new CA, which is not in use yet" },
		[RENEW_TRUST_BOTH] = { bundle_secret_name, "now trusts both the old CA and the new CA (step 1 of 3)" },
		[RENEW_HAND_OVER] = { key_secret_name, "now gives the chart the key of the new CA" },
		[RENEW_USE_NEW] = { renew_secret_name, "now has a certificate signed by the new CA (step 2 of 3)" },
		[RENEW_TRUST_NEW] = { bundle_secret_name, "now trusts only the new CA (step 3 of 3)" },
		[RENEW_REPLACE] = { bundle_secret_name, "now contains the new CA in place of the expired CA" },
		[RENEW_ADOPT] = { renew_ca_secret_name, "now contains only the new CA" },
	};
	_cleanup_free_ char *secret = rows[kind].has ? rows[kind].secret(order) : NULL;

	if (!secret || (kind == RENEW_ADOPT && order->request->chart))
		return NULL;
	return xasprintf("secret/%s %s", secret, rows[kind].has);
}
