#include "consul/security/chart_tls.h"

#include "consul/agent/pod_command.h"
#include "consul/model/labels.h"
#include "consul/run/state_annotations.h"
#include "kube/objects/secret.h"
#include "kube/rest/resource.h"
#include "util/clock.h"

#define REQUEST_MS ((int64_t)10000)

static int64_t request_deadline(void)
{
	return clock_monotonic_ms() + REQUEST_MS;
}

void chart_tls_release(struct chart_tls *tls)
{
	json_free_secret(TAKE(tls->certificate));
	json_free_secret(TAKE(tls->ca));
	json_free_secret(TAKE(tls->ca_key));
}

static cJSON **object_of(struct chart_tls *tls, const struct chart_secret *secret)
{
	if (str_equal(secret->source.name, tls->chart->certificate.source.name))
		return &tls->certificate;
	return str_equal(secret->source.name, tls->chart->ca.source.name) ? &tls->ca : &tls->ca_key;
}

/* --------------------------------------------------------------------------------------------- reading */

static int read_entry(struct chart_tls *tls, const struct chart_secret *secret, const char *entry, char **ret_text,
                      struct err *err)
{
	cJSON **object = object_of(tls, secret);

	if (!*object && secret_read(tls->client, tls->state->namespace_name, secret->source.name, request_deadline(),
	                            object, err) < 0)
		return -1;
	return secret_required_text(*object, entry, ret_text, err);
}

static int read_authorities(struct chart_tls *tls, struct renew_state *state, struct err *err)
{
	const struct chart_secret *ca = &tls->chart->ca, *ca_key = &tls->chart->ca_key;
	_cleanup_secret_ char *key = NULL;
	_cleanup_free_ char *first = NULL, *next = NULL;

	if (read_entry(tls, ca, ca->source.key, &state->bundle, err) < 0 ||
	    read_entry(tls, ca_key, ca_key->source.key, &key, err) < 0 ||
	    secret_text(*object_of(tls, ca_key), CHART_CA_NEXT ".crt", &state->next.certificate, err) < 0)
		return -1;
	if (!state->next.certificate) {
		state->authority = (struct key_pair){ xstrdup(state->bundle), TAKE(key) };
		return 0;
	}
	if (read_entry(tls, ca_key, CHART_CA_NEXT ".key", &state->next.key, err) < 0 ||
	    read_entry(tls, ca_key, CHART_CA_PREVIOUS ".crt", &state->authority.certificate, err) < 0 ||
	    read_entry(tls, ca_key, CHART_CA_PREVIOUS ".key", &state->authority.key, err) < 0 ||
	    certificate_fingerprint(state->bundle, &first, err) < 0 ||
	    certificate_fingerprint(state->next.certificate, &next, err) < 0)
		return -1;
	state->needs_handover = !str_equal(first, next) || !str_equal(key, state->next.key) ||
	                        !ca_change_is_for(*object_of(tls, ca), state->next.certificate);
	return 0;
}

int chart_tls_read(struct chart_tls *tls, struct renew_state *ret_state, char **ret_key, struct err *err)
{
	const struct chart_secrets *chart = tls->chart;

	chart_tls_release(tls);
	if (read_entry(tls, &chart->certificate, chart->certificate.source.key, &ret_state->certificate, err) < 0 ||
	    secret_text(tls->certificate, chart->private_key.source.key, ret_key, err) < 0)
		return -1;
	if (tls->changes_ca)
		return read_authorities(tls, ret_state, err);
	ret_state->bundle = xstrdup(chart->ca.text);
	ret_state->authority = (struct key_pair){ xstrdup(chart->ca.text), xstrdup_null(chart->ca_key.text) };
	return 0;
}

int chart_tls_has_arrived(const struct chart_tls *tls, const struct server *server, const char *bundle, bool *ret,
                          struct err *err)
{
	_cleanup_pod_command_ struct pod_command cat = pod_program(server, "cat", "--", tls->chart->ca_path, NULL);

	if (pod_run(tls->client, &cat, request_deadline(), err) < 0)
		return err_wrap(err, "cannot read the CA file of %s", server->name);
	if (cat.exit_code != 0)
		return err_set(err, ERR_FAILED, "cannot read the CA file of %s: %s", server->name, cat.last_error);
	*ret = certificate_same_bundle(bundle, buf_text(&cat.output));
	return 0;
}

/* --------------------------------------------------------------------------------------------- writing */

static int change(struct chart_tls *tls, const struct chart_secret *secret, const struct secret_change *changes,
                  size_t count, struct err *err)
{
	return secret_patch(tls->client, MANIFEST_MANAGED_BY, object_of(tls, secret), changes, count, false,
	                    request_deadline(), err);
}

/* Stores the next CA's key and the bundle. If they share a Secret, one request writes both. */
static int write_signer(struct chart_tls *tls, const struct renew_step *step, struct err *err)
{
	const struct chart_secret *ca = &tls->chart->ca, *ca_key = &tls->chart->ca_key;
	const struct secret_change pair[] = { { ca_key->source.key, step->next.key },
		                              { ca->source.key, step->bundle } };

	if (object_of(tls, ca) == object_of(tls, ca_key))
		return change(tls, ca, pair, ARRAY_SIZE(pair), err);
	return change(tls, ca_key, &pair[0], 1, err) < 0 ? -1 : change(tls, ca, &pair[1], 1, err);
}

/*
 * Makes the chart issue certificates from the next CA, and records the time on the CA's Secret. Agents whose pods are
 * older still have a certificate from the previous CA. The time comes from the API server, as the pods' times do.
 */
static int hand_over(struct chart_tls *tls, const struct renew_step *step, struct err *err)
{
	const struct chart_secret *ca = &tls->chart->ca;
	_cleanup_free_ char *path = kube_object_path(KUBE_SECRETS, tls->state->namespace_name, ca->source.name);
	_cleanup_free_ char *record = NULL;
	int64_t written_at;

	if (write_signer(tls, step, err) < 0)
		return -1;
	written_at = kube_key_written_at(*object_of(tls, ca), ca->source.key);
	record = ca_change_text(written_at > 0 ? written_at : clock_wall_s(), step->next.certificate);
	if (state_annotation_set(tls->client, path, CA_CHANGE_ANNOTATION, record, request_deadline(), err) < 0)
		return err_wrap(err, "cannot record the new CA in secret/%s", ca->source.name);
	return 0;
}

int chart_tls_write(struct chart_tls *tls, const struct renew_step *step, struct err *err)
{
	const struct chart_secrets *chart = tls->chart;
	const struct secret_change bundle = { chart->ca.source.key, step->bundle };
	const struct secret_change server[] = { { chart->certificate.source.key, step->server.certificate },
		                                { chart->private_key.source.key, step->server.key } };
	const struct secret_change prepared[] = { { CHART_CA_NEXT ".crt", step->next.certificate },
		                                  { CHART_CA_NEXT ".key", step->next.key },
		                                  { CHART_CA_PREVIOUS ".crt", chart->ca.text },
		                                  { CHART_CA_PREVIOUS ".key", chart->ca_key.text } };
	const struct secret_change adopted[] = { { CHART_CA_NEXT ".crt", NULL }, { CHART_CA_NEXT ".key", NULL } };

	if (step->kind == RENEW_PREPARE)
		return change(tls, &chart->ca_key, prepared, ARRAY_SIZE(prepared), err);
	if (step->kind == RENEW_HAND_OVER)
		return hand_over(tls, step, err);
	if (step->kind == RENEW_ADOPT)
		return change(tls, &chart->ca_key, adopted, ARRAY_SIZE(adopted), err);
	if (step->kind != RENEW_CERTIFICATE &&
	    (step->kind == RENEW_REPLACE ? write_signer(tls, step, err) : change(tls, &chart->ca, &bundle, 1, err)) < 0)
		return -1;
	return change(tls, &chart->certificate, server, ARRAY_SIZE(server), err);
}
