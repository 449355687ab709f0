#include "tls_secrets.h"

#include "consul/model/labels.h"
#include "consul/model/tls/tls_secret.h"

void tls_secrets_release(struct tls_secrets *secrets)
{
	json_free_secret(TAKE(secrets->certificate));
	json_free_secret(TAKE(secrets->ca));
	json_free_secret(TAKE(secrets->ca_key));
}

static int patch(struct tls_secrets *secrets, cJSON **object, const struct secret_change *changes, size_t count,
                 struct err *err)
{
	const struct rotation_ops *ops = secrets->ops;

	if (lease_check(&ops->progress.lease, err) < 0 ||
	    ops->patch_secret(ops->context, object, changes, count, err) < 0)
		return -1;
	secrets->has_written = true;
	return 0;
}

/* -------------------------------------------------------------------------------------- servers of deploy */

static int read_own_secret(const struct rotation_ops *ops, const char *name, cJSON **ret_secret, struct err *err)
{
	if (ops->read_secret(ops->context, name, ret_secret, err) == 0)
		return 0;
	if (err->kind != ERR_NOT_FOUND)
		return -1;
	err->kind = ERR_REFUSED;
	return err_hint(
	    err, "certificates can be renewed only for a cluster that deploy or HashiCorp's chart created with TLS");
}

static int read_own_authorities(struct tls_secrets *secrets, const struct renew_order *order, struct renew_state *state,
                                struct err *err)
{
	_cleanup_free_ char *name = renew_ca_secret_name(order);

	if (read_own_secret(secrets->ops, name, &secrets->ca, err) < 0)
		return -1;
	if (!manifest_is_ours(secrets->ca))
		return err_set(err, ERR_REFUSED,
		               "secret/%s was not created by deploy: renew it with the tool that created it", name);
	if (secret_required_text(secrets->ca, "tls.crt", &state->authority.certificate, err) < 0 ||
	    secret_text(secrets->ca, "tls.key", &state->authority.key, err) < 0 ||
	    secret_text(secrets->ca, "next.crt", &state->next.certificate, err) < 0)
		return -1;
	return secret_text(secrets->ca, "next.key", &state->next.key, err);
}

static int read_own(struct tls_secrets *secrets, const struct renew_order *order, struct renew_state *state,
                    char **ret_key, struct err *err)
{
	_cleanup_free_ char *name = renew_secret_name(order);

	if (read_own_secret(secrets->ops, name, &secrets->certificate, err) < 0)
		return -1;
	if (secret_required_text(secrets->certificate, "ca.crt", &state->bundle, err) < 0 ||
	    secret_required_text(secrets->certificate, "tls.crt", &state->certificate, err) < 0 ||
	    secret_text(secrets->certificate, "tls.key", ret_key, err) < 0)
		return -1;
	state->renewer = tls_secret_renewer(secrets->certificate);
	/* A certificate from another tool is unrelated to the CA in NAME-ca. */
	if (!manifest_is_ours(secrets->certificate) || order->request->only_loads)
		return 0;
	return read_own_authorities(secrets, order, state, err);
}

static int write_own(struct tls_secrets *secrets, const struct renew_step *step, struct err *err)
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
		return patch(secrets, &secrets->ca, prepared, ARRAY_SIZE(prepared), err);
	if (step->kind == RENEW_ADOPT)
		return patch(secrets, &secrets->ca, adopted, ARRAY_SIZE(adopted), err);
	return patch(secrets, &secrets->certificate, tls, ARRAY_SIZE(tls), err);
}

/* ----------------------------------------------------------------------------------- servers of the chart */

static cJSON **object_of(struct tls_secrets *secrets, const struct chart_secrets *chart,
                         const struct chart_secret *secret)
{
	if (str_equal(secret->source.name, chart->certificate.source.name))
		return &secrets->certificate;
	return str_equal(secret->source.name, chart->ca.source.name) ? &secrets->ca : &secrets->ca_key;
}

static int read_entry(struct tls_secrets *secrets, const struct chart_secrets *chart, const struct chart_secret *secret,
                      char **ret_text, struct err *err)
{
	const struct rotation_ops *ops = secrets->ops;
	cJSON **object = object_of(secrets, chart, secret);

	if (!*object && ops->read_secret(ops->context, secret->source.name, object, err) < 0)
		return -1;
	return secret_required_text(*object, secret->source.key, ret_text, err);
}

static int read_chart_authorities(struct tls_secrets *secrets, const struct chart_secrets *chart,
                                  struct renew_state *state, struct err *err)
{
	_cleanup_secret_ char *key = NULL;
	_cleanup_free_ char *first = NULL, *next = NULL;
	const cJSON *keys;

	if (read_entry(secrets, chart, &chart->ca, &state->bundle, err) < 0 ||
	    read_entry(secrets, chart, &chart->ca_key, &key, err) < 0)
		return -1;
	keys = *object_of(secrets, chart, &chart->ca_key);
	if (secret_text(keys, CHART_CA_NEXT ".crt", &state->next.certificate, err) < 0)
		return -1;
	if (!state->next.certificate) {
		state->authority = (struct key_pair){ xstrdup(state->bundle), TAKE(key) };
		return 0;
	}
	if (secret_required_text(keys, CHART_CA_NEXT ".key", &state->next.key, err) < 0 ||
	    secret_required_text(keys, CHART_CA_PREVIOUS ".crt", &state->authority.certificate, err) < 0 ||
	    secret_required_text(keys, CHART_CA_PREVIOUS ".key", &state->authority.key, err) < 0)
		return -1;
	if (certificate_fingerprint(state->bundle, &first, err) < 0 ||
	    certificate_fingerprint(state->next.certificate, &next, err) < 0)
		return -1;
	state->needs_handover = !str_equal(first, next) || !str_equal(key, state->next.key) ||
	                        !ca_change_is_for(*object_of(secrets, chart, &chart->ca), state->next.certificate);
	return 0;
}

static int read_chart(struct tls_secrets *secrets, const struct renew_request *request, struct renew_state *state,
                      char **ret_key, struct err *err)
{
	const struct chart_secrets *chart = request->chart;

	if (read_entry(secrets, chart, &chart->certificate, &state->certificate, err) < 0 ||
	    secret_text(secrets->certificate, chart->private_key.source.key, ret_key, err) < 0)
		return -1;
	if (request->new_authority)
		return read_chart_authorities(secrets, chart, state, err);
	state->bundle = xstrdup(chart->ca.text);
	state->authority = (struct key_pair){ xstrdup(chart->ca.text), xstrdup_null(chart->ca_key.text) };
	return 0;
}

/* Stores the next CA's key and the bundle. If they share a Secret, one request writes both. */
static int write_signer(struct tls_secrets *secrets, const struct chart_secrets *chart, const struct renew_step *step,
                        struct err *err)
{
	cJSON **ca = object_of(secrets, chart, &chart->ca), **ca_key = object_of(secrets, chart, &chart->ca_key);
	const struct secret_change pair[] = { { chart->ca_key.source.key, step->next.key },
		                              { chart->ca.source.key, step->bundle } };

	if (ca == ca_key)
		return patch(secrets, ca, pair, ARRAY_SIZE(pair), err);
	return patch(secrets, ca_key, &pair[0], 1, err) < 0 ? -1 : patch(secrets, ca, &pair[1], 1, err);
}

/*
 * Makes the chart issue certificates from the next CA, and records the time on the CA's Secret. Agents whose pods are
 * older still have a certificate from the previous CA. The time comes from the API server, as the pods' times do.
 */
static int hand_over(struct tls_secrets *secrets, const struct chart_secrets *chart, const struct renew_step *step,
                     struct err *err)
{
	const struct rotation_ops *ops = secrets->ops;
	const struct kube_source *ca = &chart->ca.source;
	_cleanup_free_ char *record = NULL;
	int64_t written_at;

	if (write_signer(secrets, chart, step, err) < 0 || lease_check(&ops->progress.lease, err) < 0)
		return -1;
	written_at = kube_key_written_at(*object_of(secrets, chart, &chart->ca), ca->key);
	record = ca_change_text(written_at > 0 ? written_at : ops->now_s(ops->context), step->next.certificate);
	if (ops->annotate(ops->context, KUBE_SECRETS, ca->name, CA_CHANGE_ANNOTATION, record, err) < 0)
		return err_wrap(err, "cannot record the new CA in secret/%s", ca->name);
	return 0;
}

static int write_chart(struct tls_secrets *secrets, const struct chart_secrets *chart, const struct renew_step *step,
                       struct err *err)
{
	cJSON **ca = object_of(secrets, chart, &chart->ca), **ca_key = object_of(secrets, chart, &chart->ca_key);
	const struct secret_change bundle = { chart->ca.source.key, step->bundle };
	const struct secret_change server[] = { { chart->certificate.source.key, step->server.certificate },
		                                { chart->private_key.source.key, step->server.key } };
	const struct secret_change prepared[] = { { CHART_CA_NEXT ".crt", step->next.certificate },
		                                  { CHART_CA_NEXT ".key", step->next.key },
		                                  { CHART_CA_PREVIOUS ".crt", chart->ca.text },
		                                  { CHART_CA_PREVIOUS ".key", chart->ca_key.text } };
	const struct secret_change adopted[] = { { CHART_CA_NEXT ".crt", NULL }, { CHART_CA_NEXT ".key", NULL } };

	if (step->kind == RENEW_PREPARE)
		return patch(secrets, ca_key, prepared, ARRAY_SIZE(prepared), err);
	if (step->kind == RENEW_HAND_OVER)
		return hand_over(secrets, chart, step, err);
	if (step->kind == RENEW_ADOPT)
		return patch(secrets, ca_key, adopted, ARRAY_SIZE(adopted), err);
	if (step->kind == RENEW_REPLACE && write_signer(secrets, chart, step, err) < 0)
		return -1;
	if (step->kind != RENEW_REPLACE && step->kind != RENEW_CERTIFICATE && patch(secrets, ca, &bundle, 1, err) < 0)
		return -1;
	return patch(secrets, &secrets->certificate, server, ARRAY_SIZE(server), err);
}

/* --------------------------------------------------------------------------------------------------- both */

int tls_secrets_read(struct tls_secrets *secrets, const struct renew_order *order, struct renew_state *ret_state,
                     struct err *err)
{
	_cleanup_free_ char *name = renew_server_name(order->request);
	_cleanup_secret_ char *key = NULL;
	_cleanup_err_ struct err unusable = ERR_INIT;
	struct server_tls files;

	tls_secrets_release(secrets);
	if ((order->request->chart ? read_chart(secrets, order->request, ret_state, &key, err)
	                           : read_own(secrets, order, ret_state, &key, err)) < 0)
		return -1;
	files = (struct server_tls){ ret_state->certificate, key ? key : "", ret_state->bundle, name, true };
	if (server_tls_check(&files, order->now_s, &unusable) < 0)
		err_copy(&ret_state->unusable, &unusable);
	return 0;
}

int tls_secrets_write(struct tls_secrets *secrets, const struct renew_order *order, const struct renew_step *step,
                      struct err *err)
{
	const struct chart_secrets *chart = order->request->chart;

	return chart ? write_chart(secrets, chart, step, err) : write_own(secrets, step, err);
}
