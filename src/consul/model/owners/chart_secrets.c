#include "consul/model/owners/chart_secrets.h"

#include "consul/model/owners/secret_owner.h"
#include "consul/model/tls/encryption.h"
#include "consul/model/tls/tls_secret.h"
#include "kube/objects/containers.h"
#include "kube/objects/pod_spec.h"
#include "util/base64.h"
#include "util/json.h"
#include "util/mem.h"

bool chart_runs_servers(const struct cluster_state *state)
{
	return state->owner.is_chart && !statefulset_is_ours(&state->set);
}

static void release_secret(struct chart_secret *secret)
{
	kube_source_release(&secret->source);
	free_secret(secret->text);
	err_release(&secret->unavailable);
	free(secret->owner);
}

void chart_secrets_release(struct chart_secrets *secrets)
{
	release_secret(&secrets->gossip_key);
	release_secret(&secrets->certificate);
	release_secret(&secrets->private_key);
	release_secret(&secrets->ca);
	release_secret(&secrets->ca_key);
	free(secrets->next_ca);
	free(secrets->ca_path);
	free(secrets->domain);
	*secrets = (struct chart_secrets){ 0 };
}

/* --------------------------------------------------------------------------------------------- sources */

static void set_unlocated(struct chart_secret *secret, const char *reason)
{
	kube_source_release(&secret->source);
	err_set(&secret->unavailable, ERR_REFUSED, "%s", reason);
}

typedef struct kube_value value_lookup(const struct kube_scope *scope, const char *name);

/* Finds the Secret that provides a variable or a file of Consul's container. */
static void locate(const cJSON *template, value_lookup *look_up, const char *name, struct chart_secret *secret)
{
	_cleanup_spec_ struct kube_spec spec = kube_spec_of(template, NULL, NULL);
	const struct kube_scope *scope = kube_spec_scope(&spec, kube_named_container(template, "consul"));
	const char *vault = json_string_at(template, "metadata.annotations|vault.hashicorp.com/agent-inject");
	_cleanup_value_ struct kube_value value = scope ? look_up(scope, name) : (struct kube_value){ 0 };

	if (!str_equal(value.source.kind, "secret")) {
		err_set(&secret->unavailable, ERR_REFUSED, "found no Secret that provides %s to the servers%s", name,
		        str_equal(vault, "true") ? "; their pods get secrets from Vault" : "");
		return;
	}
	secret->source = value.source;
	value.source = (struct kube_source){ 0 };
}

/* Prefers the path that a server reports to the path in its configuration, and both to the chart's default. */
static const char *choose_path(const char *reported, const char *configured, const char *usual)
{
	if (reported)
		return reported;
	return configured ? configured : usual;
}

static void locate_certificate(const struct agent_settings *agent, const struct self *self, const cJSON *template,
                               struct chart_secrets *secrets)
{
	struct chart_secret *certificate = &secrets->certificate;

	locate(template, kube_file,
	       choose_path(self->cert_files[CERT_USE_RPC], agent->cert_file, "/consul/tls/server/tls.crt"),
	       certificate);
	locate(template, kube_file, choose_path(NULL, agent->key_file, "/consul/tls/server/tls.key"),
	       &secrets->private_key);
	if (!certificate->source.name)
		return;
	if (!str_equal(self->cert_files[CERT_USE_RPC], self->cert_files[CERT_USE_HTTPS]))
		set_unlocated(certificate, "the servers use different certificates for RPC and HTTPS");
	else if (!str_equal(certificate->source.name, secrets->private_key.source.name))
		set_unlocated(certificate, "the servers' certificate and its private key are not in the same Secret");
	else if (certificate->source.is_fixed || secrets->private_key.source.is_fixed)
		set_unlocated(certificate,
		              "the servers mount their certificate with subPath, so they cannot reload it");
}

/*
 * The servers do not mount the CA's key. Unless the release's values name its Secret, the key is expected in
 * PREFIX-ca-key for the chart's PREFIX-ca-cert, and beside the certificate for any other CA.
 */
static void locate_ca_key(const struct owner *owner, struct chart_secrets *secrets)
{
	struct kube_source *source = &secrets->ca_key.source;
	const char *ca = secrets->ca.source.name;

	if (!ca) {
		err_copy(&secrets->ca_key.unavailable, &secrets->ca.unavailable);
		return;
	}
	source->kind = "secret";
	source->key = xstrdup(str_is_empty(owner->ca_key_entry) ? "tls.key" : owner->ca_key_entry);
	if (owner->ca_key_secret)
		source->name = xstrdup(owner->ca_key_secret);
	else if (str_ends_with(ca, "-ca-cert"))
		source->name = xasprintf("%.*skey", (int)(strlen(ca) - strlen("cert")), ca);
	else
		source->name = xstrdup(ca);
}

/* Returns the settings that a server has reported, or empty settings if no server has responded. */
static const struct self *reported_settings(const struct cluster_state *state)
{
	static const struct self unknown;

	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (!server->other && server->view.self_known)
			return &server->view.self;
	return &unknown;
}

void chart_secrets_locate(const struct cluster_state *state, const cJSON *template, struct chart_secrets *ret_secrets)
{
	const struct self *self = reported_settings(state);
	const char *domain = self->network.dns_domain ? self->network.dns_domain : "consul";

	ret_secrets->domain = xstrndup(domain, strlen(domain) - str_ends_with(domain, "."));
	ret_secrets->lacks_gossip_key = self->gossip_known && !self->gossip_encrypted;
	/* A server that reports its data directory also reports its TLS files. */
	ret_secrets->lacks_tls = self->data_dir && !self->cert_files[CERT_USE_RPC];
	locate(template, kube_variable, "GOSSIP_KEY", &ret_secrets->gossip_key);
	locate_certificate(&state->agent, self, template, ret_secrets);
	ret_secrets->ca_path =
	    xstrdup(choose_path(self->ca_files[CERT_USE_RPC], state->agent.ca_file, "/consul/tls/ca/tls.crt"));
	locate(template, kube_file, ret_secrets->ca_path, &ret_secrets->ca);
	locate_ca_key(&state->owner, ret_secrets);
}

/* -------------------------------------------------------------------------------------------- contents */

char *chart_secret_next_entry(const struct chart_secret *secret)
{
	return xasprintf("%s.next", secret->source.key);
}

static bool is_key_of(const char *key, const char *certificate)
{
	const struct server_tls pair = { .certificate = certificate, .key = key };
	_cleanup_err_ struct err mismatch = ERR_INIT;

	return certificate && server_tls_check(&pair, 0, &mismatch) == 0;
}

void chart_secrets_take(const struct chart_secrets *secrets, struct chart_secret *secret, const cJSON *object)
{
	const struct kube_source *source = &secret->source;
	const char *encoded = cJSON_GetStringValue(json_get(json_get(object, "data"), source->key));
	const char *hooks = json_string_at(object, "metadata.annotations|helm.sh/hook");
	_cleanup_free_ char *next = chart_secret_next_entry(secret);
	_cleanup_buf_ struct buf text = { .max = BUF_TEXT_MAX, .secret = true };

	secret->owner = secret_owner(object, source->key);
	/* Helm recreates such a Secret on each upgrade. Only the server certificate is meant to be replaced then. */
	if (!secret->owner && hooks && strstr(hooks, "upgrade") && secret != &secrets->certificate)
		secret->owner = xstrdup("a Helm hook");
	secret->is_applied = secret_is_applied(object);
	secret->is_immutable = json_bool_at(object, "immutable", false);
	secret->has_next = json_get(json_get(object, "data"), next) != NULL;
	if (!encoded)
		err_set(&secret->unavailable, ERR_REFUSED, "secret/%s has no key \"%s\"", source->name, source->key);
	else if (base64_decode(encoded, &text, &secret->unavailable) < 0)
		err_wrap(&secret->unavailable, "secret/%s", source->name);
	else if (secret == &secrets->ca_key && !is_key_of(buf_text(&text), secrets->ca.text))
		err_set(&secret->unavailable, ERR_REFUSED,
		        "the private key in secret/%s does not match the first certificate in secret/%s", source->name,
		        secrets->ca.source.name);
	else
		secret->text = buf_detach(&text);
}

int chart_secret_check_writable(const struct chart_secret *secret, struct err *err)
{
	if (secret->owner)
		return err_set(err, ERR_REFUSED, "%s manages secret/%s", secret->owner, secret->source.name);
	if (!secret->text)
		return err_set(err, ERR_REFUSED, "%s", secret->unavailable.message);
	if (secret->is_immutable)
		return err_set(err, ERR_REFUSED, "secret/%s is immutable", secret->source.name);
	return 0;
}
