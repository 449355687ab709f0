/* It continues from every state in which a run may have been interrupted. */
#include "rotate_certs_next.h"

#include "consul/model/certificate.h"
#include "consul/security/ca.h"
#include "util/mem.h"
#include "util/str.h"

void renew_state_release(struct renew_state *state)
{
	free(state->bundle);
	free(state->certificate);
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

/* The content of the Secrets, decoded. */
struct facts {
	struct certificate server, authority, next, given;
	bool trusts_authority, trusts_next; /* the bundle has all certificates of it */
	const char *domain;                 /* the cluster domain in server; NULL: none */
	bool changes_domain;                /* the request has another one */
	bool by_next;                       /* signed the server's certificate */
	bool has_expired;                   /* the authority in use */
};

static void facts_release(struct facts *facts)
{
	certificate_release(&facts->server);
	certificate_release(&facts->authority);
	certificate_release(&facts->next);
	certificate_release(&facts->given);
}

/* Whether all certificates of part are in bundle. */
static int is_part(const char *part, const char *bundle, bool *ret, struct err *err)
{
	_cleanup_free_ char *plain = NULL, *both = NULL;

	if (certificate_bundle(bundle, NULL, &plain, err) < 0 || certificate_bundle(bundle, part, &both, err) < 0)
		return -1;
	*ret = str_equal(plain, both);
	return 0;
}

/* Verified for the time when it was issued: it may have expired since. */
static bool is_signed_by(const struct certificate *certificate, const char *pem, const char *authority)
{
	_cleanup_err_ struct err reason = ERR_INIT;

	return certificate_verify(pem, authority, certificate->not_before, &reason) == 0;
}

static int read_next(const struct renew_state *state, struct facts *facts, struct err *err)
{
	if (!state->next.certificate)
		return 0;
	if (certificate_read(state->next.certificate, &facts->next, err) < 0 ||
	    is_part(state->next.certificate, state->bundle, &facts->trusts_next, err) < 0)
		return err_wrap(err, "the next authority");
	facts->by_next = is_signed_by(&facts->server, state->certificate, state->next.certificate);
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
	    is_part(state->authority.certificate, state->bundle, &facts->trusts_authority, err) < 0)
		return err_wrap(err, "the authority in use");
	facts->has_expired = facts->authority.not_after <= order->now_s;
	if (request->authority && certificate_read(request->authority->certificate, &facts->given, err) < 0)
		return err_wrap(err, "the given authority");
	return read_next(state, facts, err);
}

static bool is_same(const struct certificate *a, const struct certificate *b)
{
	return a->known && b->known && str_equal(a->fingerprint, b->fingerprint);
}

/* The key in the Secret, or the user's; borrowed. */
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
	err_set(err, ERR_REFUSED, "the key of %s (%s) is missing: it is not in the Secret, and was not given", which,
	        is->subject);
	if (is_same(is, &facts->authority) && request->new_authority)
		return err_hint(err, "give it with --tls-ca-key-in-use: it signs the certificate that all servers "
		                     "trust until they know the new authority");
	return err_hint(err, "give both: --tls-ca-cert and --tls-ca-key");
}

/* With a key that does not fit the authority, no server would trust the certificates. */
static int check_key_in_use(const struct renew_state *state, const struct renew_order *order, struct err *err)
{
	_cleanup_(key_pair_release) struct key_pair pair = KEY_PAIR_INIT;

	if (!order->request->key_in_use || state->authority.key)
		return 0;
	return certificate_read_authority(state->authority.certificate, "the authority in use",
	                                  order->request->key_in_use, "--tls-ca-key-in-use", order->now_s, &pair, err);
}

/* --------------------------------------------------------------------------------- new certificates */

static int issue(const struct key_pair *authority, const struct renew_order *order, const struct facts *facts,
                 struct key_pair *ret, struct err *err)
{
	_cleanup_strv_ struct strv names = STRV_INIT, addresses = STRV_INIT;
	_cleanup_free_ char *common_name = xasprintf("server.%s.consul", order->request->datacenter);
	struct certificate_request request = {
		.common_name = common_name, .names = &names, .addresses = &addresses, .days = CERTIFICATE_SERVER_DAYS
	};

	certificate_server_names(order->request->datacenter, order->name, order->namespace_name,
	                         facts->changes_domain ? order->request->cluster_domain : facts->domain, &names,
	                         &addresses);
	certificate_keep_names(&facts->server.names, facts->changes_domain ? facts->domain : NULL, &names, &addresses);
	return certificate_issue(authority, &request, order->now_s, ret, err);
}

/* New values for NAME-tls: a bundle of these two, and a certificate by signer. */
static int make(enum renew_kind kind, const char *bundle, const char *more, const struct key_pair *signer,
                const struct renew_order *order, const struct facts *facts, struct renew_step *step, struct err *err)
{
	step->kind = kind;
	if (certificate_bundle(bundle, more, &step->bundle, err) < 0)
		return -1;
	return issue(signer, order, facts, &step->server, err);
}

/* A key that the user gave is not saved. */
static int prepare(const struct renew_order *order, struct renew_step *step, struct err *err)
{
	const struct key_pair *given = order->request->authority;
	_cleanup_free_ char *name = xasprintf("%s.%s CA", order->name, order->namespace_name);

	step->kind = RENEW_PREPARE;
	if (!given)
		return certificate_make_authority(name, order->now_s, CERTIFICATE_AUTHORITY_DAYS, &step->next, err);
	step->next.certificate = xstrdup(given->certificate);
	return 0;
}

/* ------------------------------------------------------------------------------------ the next step */

/* Keeps all authorities that servers trust. */
static int trust_both(const struct renew_state *state, const struct renew_order *order, const struct facts *facts,
                      struct renew_step *step, struct err *err)
{
	_cleanup_free_ char *both = NULL;
	struct key_pair signer;

	if (find_key(&state->authority, &facts->authority, facts, order->request, "the authority in use", &signer,
	             err) < 0 ||
	    certificate_bundle(state->authority.certificate, state->next.certificate, &both, err) < 0)
		return -1;
	return make(RENEW_TRUST_BOTH, state->bundle, both, &signer, order, facts, step, err);
}

/* Before turn 2 the change can be given up: the authority in use signed all certificates. */
static int hint_to_give_up(const struct renew_order *order, struct err *err)
{
	_cleanup_free_ char *usual = TAKE(err->hint);

	return printed_hint(
	    err, (struct command_target){ order->connection, order->namespace_name, order->name },
	    "%s\nif it is lost, give the change up (it has signed no certificate yet): kubectl patch "
	    "secret %s-ca {namespace} --type=json -p '[{\"op\":\"remove\",\"path\":\"/data/next.crt\"}]'",
	    usual, order->name);
}

/*
 * Continues a change of authority. The bundle shows which authorities all servers trust once they are settled, the
 * certificate shows the last turn. No server may present a certificate that not all servers trust.
 */
static int go_on(const struct renew_state *state, const struct renew_order *order, const struct facts *facts,
                 struct renew_step *step, struct err *err)
{
	const struct renew_request *request = order->request;
	struct key_pair signer;

	if (facts->given.known && !is_same(&facts->given, &facts->next) && !is_same(&facts->given, &facts->authority)) {
		err_set(err, ERR_REFUSED, "a change to another authority (%s, fingerprint %.16s) is under way",
		        facts->next.subject, facts->next.fingerprint);
		return err_hint(err, "finish that change first: run this without an authority, or with that one");
	}
	/* An expired authority can sign nothing, and no connection depends on it any more. */
	if (facts->has_expired && (facts->trusts_authority || !facts->trusts_next || !facts->by_next)) {
		if (find_key(&state->next, &facts->next, facts, request, "the next authority", &signer, err) < 0)
			return -1;
		return make(RENEW_REPLACE, state->next.certificate, NULL, &signer, order, facts, step, err);
	}
	if (!facts->trusts_next || (!facts->trusts_authority && !facts->by_next))
		return trust_both(state, order, facts, step, err);
	if (!order->settled) {
		step->kind = RENEW_SETTLE;
		return 0;
	}
	if (!facts->trusts_authority) {
		step->kind = RENEW_ADOPT;
		step->authority.certificate = xstrdup(state->next.certificate);
		step->authority.key = xstrdup_null(state->next.key);
		return 0;
	}
	if (find_key(&state->next, &facts->next, facts, request, "the next authority", &signer, err) < 0)
		return facts->by_next ? -1 : hint_to_give_up(order, err);
	if (!facts->by_next)
		return make(RENEW_USE_NEW, state->bundle, NULL, &signer, order, facts, step, err);
	return make(RENEW_TRUST_NEW, state->next.certificate, NULL, &signer, order, facts, step, err);
}

/* A certificate from an interrupted run is used, not replaced. */
static bool is_fresh(const struct facts *facts, const struct renew_order *order)
{
	return certificate_days_left(&facts->server, order->now_s) >= CERTIFICATE_WARN_DAYS;
}

static int check_fit(const struct renew_state *state, const struct renew_order *order, const struct facts *facts,
                     struct err *err)
{
	const struct renew_request *request = order->request;

	if (!facts->trusts_authority) {
		err_set(err, ERR_REFUSED, "ca.crt of secret/%s-tls does not contain the authority of secret/%s-ca",
		        order->name, order->name);
		return err_hint(err, "one of them was changed by hand: write the authority that signed tls.crt of the "
		                     "first to tls.crt of the second");
	}
	if (!is_signed_by(&facts->server, state->certificate, state->authority.certificate))
		return err_set(err, ERR_REFUSED, "the authority of secret/%s-ca did not sign tls.crt of secret/%s-tls",
		               order->name, order->name);
	if (!request->new_authority && facts->given.known && !is_same(&facts->given, &facts->authority))
		return err_set(err, ERR_REFUSED, "the given authority (%s) is not the one in use (%s)",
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
	if (!facts->changes_domain &&
	    (order->begun || (!request->new_authority && !order->settled && is_fresh(facts, order)))) {
		step->kind = order->settled ? RENEW_DONE : RENEW_SETTLE;
		return 0;
	}
	if (facts->has_expired && request->new_authority)
		return prepare(order, step, err);
	if (facts->has_expired) {
		err_set(err, ERR_REFUSED, "the authority in use (%s) has expired, and can sign no certificate",
		        facts->authority.subject);
		return printed_hint_command(
		    err, (struct command_target){ order->connection, order->namespace_name, order->name },
		    "to change to a new one", "rotate ca");
	}
	/* Turn 1 needs it, too: check this before anything is written. */
	if (find_key(&state->authority, &facts->authority, facts, request, "the authority in use", &signer, err) < 0)
		return -1;
	if (request->new_authority && !order->begun && !is_same(&facts->given, &facts->authority))
		return prepare(order, step, err);
	return make(RENEW_CERTIFICATE, state->bundle, NULL, &signer, order, facts, step, err);
}

int renew_next(const struct renew_state *state, const struct renew_order *order, struct renew_step *ret_step,
               struct err *err)
{
	_cleanup_(renew_step_release) struct renew_step step = RENEW_STEP_INIT;
	_cleanup_(facts_release) struct facts facts = { 0 };

	if (read_facts(state, order, &facts, err) < 0 || check_key_in_use(state, order, err) < 0 ||
	    (state->next.certificate ? go_on : begin)(state, order, &facts, &step, err) < 0)
		return -1;
	*ret_step = step;
	step = (struct renew_step)RENEW_STEP_INIT;
	return 0;
}
