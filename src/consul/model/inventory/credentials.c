#include "consul/model/inventory/credentials.h"

#include "consul/model/settings/process.h"
#include "kube/objects/template.h"
#include "util/json.h"

/*
 * This struct lists the variables and flags through which a program can receive one kind of credential. Each list ends
 * with NULL.
 */
struct credential_names {
	const char *const *values;
	const char *const *files;
	bool is_token;
};

static const struct credential_names ca_names = {
	.values = WORDS(COPIED_CA_VARIABLE),
	.files = WORDS("CONSUL_CACERT", "CONSUL_CACERT_FILE", "DP_CA_CERTS", "PATRONI_CONSUL_CACERT", "-ca-certs",
	               "-consul-ca-cert"),
};

static const struct credential_names token_names = {
	.values = WORDS("CONSUL_HTTP_TOKEN", "CONSUL_ACL_TOKEN", "DP_CREDENTIAL_STATIC_TOKEN", "PATRONI_CONSUL_TOKEN"),
	.files = WORDS("CONSUL_HTTP_TOKEN_FILE", "CONSUL_ACL_TOKEN_FILE"),
	.is_token = true,
};

void known_sources_add(struct known_sources *known, const char *namespace_name, const char *kind, const char *name,
                       const char *key, bool is_token)
{
	*ARRAY_PUSH(known->items, known->count) = (struct known_source){
		.namespace_name = xstrdup(namespace_name),
		.source = { .kind = kind, .name = xstrdup(name), .key = xstrdup(key) },
		.is_token = is_token,
	};
}

void known_sources_release(struct known_sources *known)
{
	ARRAY_FOR_EACH (item, known->items, known->count) {
		free(item->namespace_name);
		kube_source_release(&item->source);
	}
	free(known->items);
	*known = (struct known_sources){ 0 };
}

char *credentials_auth_method(const struct kube_spec *spec)
{
	_cleanup_strv_ struct strv methods = STRV_INIT;

	ARRAY_FOR_EACH (scope, spec->scopes, spec->count)
		process_add_values(scope,
		                   WORDS("CONSUL_LOGIN_AUTH_METHOD", "DP_CREDENTIAL_LOGIN_AUTH_METHOD",
		                         "-login-auth-method", "-acl-auth-method"),
		                   &methods);
	return methods.count > 0 ? xstrdup(methods.items[0]) : NULL;
}

static struct credential credential_of(struct kube_value *value)
{
	const struct credential credential = { .kind = value->source.kind ? CREDENTIAL_OBJECT : CREDENTIAL_COPIED,
		                               .source = value->source };

	value->source = (struct kube_source){ 0 };
	return credential;
}

static struct credential find_in_container(const struct kube_scope *scope, const struct credential_names *names)
{
	_cleanup_strv_ struct strv paths = STRV_INIT;

	for (const char *const *name = names->values; *name; name++) {
		_cleanup_value_ struct kube_value value = kube_variable(scope, *name);

		if (fact_is_yes(value.is_set) && (value.source.kind || !str_is_empty(value.text)))
			return credential_of(&value);
	}
	process_add_values(scope, names->files, &paths);
	ARRAY_FOR_EACH (path, paths.items, paths.count) {
		_cleanup_value_ struct kube_value value = kube_file(scope, *path);

		if (value.source.kind)
			return credential_of(&value);
	}
	return (struct credential){ 0 };
}

static enum credential_kind find_known(const cJSON *spec, const char *namespace_name, const struct known_sources *known,
                                       bool is_token, struct kube_source *ret_source)
{
	_cleanup_(kube_needs_release) struct kube_needs needs = { 0 };

	kube_needs_of(spec, &needs);
	ARRAY_FOR_EACH (item, known->items, known->count) {
		if (item->is_token != is_token || !str_equal(item->namespace_name, namespace_name))
			continue;
		ARRAY_FOR_EACH (need, needs.items, needs.count) {
			if (!str_equal(need->kind, item->source.kind) || !str_equal(need->name, item->source.name))
				continue;
			*ret_source = (struct kube_source){ .kind = item->source.kind,
				                            .name = xstrdup(item->source.name),
				                            .key = xstrdup(item->source.key),
				                            .is_fixed = is_token && need->for_variables };
			return CREDENTIAL_OBJECT;
		}
	}
	return CREDENTIAL_UNKNOWN;
}

static struct credential find_credential(const struct kube_spec *spec, const struct known_sources *known,
                                         const struct credential_names *names)
{
	struct credential credential = { 0 };

	for (size_t i = 0; i < spec->count && credential.kind == CREDENTIAL_UNKNOWN; i++)
		credential = find_in_container(&spec->scopes[i], names);
	if (credential.kind == CREDENTIAL_UNKNOWN && spec->count > 0)
		credential.kind = find_known(json_get(spec->scopes->pod, "spec"), spec->scopes->namespace_name, known,
		                             names->is_token, &credential.source);
	return credential;
}

struct held_credentials credentials_read(const cJSON *pod, const char *namespace_name,
                                         const struct known_sources *known)
{
	_cleanup_spec_ struct kube_spec spec = kube_spec_of(pod, namespace_name, NULL);
	struct credential token = { .kind = CREDENTIAL_LOGIN, .auth_method = credentials_auth_method(&spec) };

	if (!token.auth_method)
		token = find_credential(&spec, known, &token_names);
	return (struct held_credentials){ .ca = find_credential(&spec, known, &ca_names), .token = token };
}

bool credentials_are_known(const struct held_credentials *credentials, const char *namespace_name,
                           const struct known_sources *known)
{
	ARRAY_FOR_EACH (item, known->items, known->count) {
		const struct kube_source *source =
		    item->is_token ? &credentials->token.source : &credentials->ca.source;

		if (str_equal(item->namespace_name, namespace_name) && str_equal(item->source.kind, source->kind) &&
		    str_equal(item->source.name, source->name))
			return true;
	}
	return false;
}

static void credential_release(struct credential *credential)
{
	kube_source_release(&credential->source);
	free(credential->auth_method);
	*credential = (struct credential){ 0 };
}

void credentials_release(struct held_credentials *credentials)
{
	credential_release(&credentials->ca);
	credential_release(&credentials->token);
}

char *credential_text(const struct credential *credential)
{
	switch (credential->kind) {
	case CREDENTIAL_OBJECT:
		return xasprintf("%s/%s", credential->source.kind, credential->source.name);
	case CREDENTIAL_COPIED:
		return xstrdup("pod spec");
	case CREDENTIAL_LOGIN:
		return xstrdup("login");
	case CREDENTIAL_UNKNOWN:
		break;
	}
	return NULL;
}
