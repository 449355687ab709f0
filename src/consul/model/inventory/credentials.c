#include "consul/model/inventory/credentials.h"

#include "consul/model/inventory/client_spec.h"
#include "kube/objects/template.h"
#include "util/json.h"

#define COPIED_CA_VARIABLE "CONSUL_CACERT_PEM"

/*
 * This struct lists the variables and flags through which a program can receive one kind of credential. Each list ends
 * with NULL.
 */
struct credential_names {
	const char *const *value_variables;
	const char *const *file_variables;
	const char *const *file_flags;
	bool is_token;
};

static const struct credential_names ca_names = {
	.value_variables = (const char *const[]){ COPIED_CA_VARIABLE, NULL },
	.file_variables = (const char *const[]){ "CONSUL_CACERT", "CONSUL_CACERT_FILE", "DP_CA_CERTS",
	                                         "PATRONI_CONSUL_CACERT", NULL },
	.file_flags = (const char *const[]){ "ca-certs", "consul-ca-cert", NULL },
};

static const struct credential_names token_names = {
	.value_variables = (const char *const[]){ "CONSUL_HTTP_TOKEN", "CONSUL_ACL_TOKEN", "DP_CREDENTIAL_STATIC_TOKEN",
	                                          "PATRONI_CONSUL_TOKEN", NULL },
	.file_variables = (const char *const[]){ "CONSUL_HTTP_TOKEN_FILE", "CONSUL_ACL_TOKEN_FILE", NULL },
	.file_flags = (const char *const[]){ NULL },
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

static void add_variable_values(const cJSON *container, const char *const *names, struct strv *values)
{
	JSON_FOR_EACH (variable, json_get(container, "env"))
		if (str_is_one_of(json_string_at(variable, "name"), names) &&
		    !str_is_empty(json_string_at(variable, "value")))
			strv_add(values, json_string_at(variable, "value"));
}

static bool find_login(const cJSON *spec, struct credential *ret_token)
{
	static const char *const variables[] = { "CONSUL_LOGIN_AUTH_METHOD", "DP_CREDENTIAL_LOGIN_AUTH_METHOD", NULL };
	static const char *const flags[] = { "login-auth-method", "acl-auth-method", NULL };
	_cleanup_strv_ struct strv methods = STRV_INIT;

	FOR_EACH_CONTAINER (container, spec) {
		add_variable_values(container, variables, &methods);
		client_flag_values(container, flags, &methods);
	}
	if (methods.count == 0)
		return false;
	*ret_token = (struct credential){ .kind = CREDENTIAL_LOGIN, .auth_method = xstrdup(methods.items[0]) };
	return true;
}

static enum credential_kind find_in_container(const cJSON *spec, const cJSON *container,
                                              const struct credential_names *names, struct kube_source *ret_source)
{
	_cleanup_strv_ struct strv paths = STRV_INIT;

	JSON_FOR_EACH (variable, json_get(container, "env")) {
		if (!str_is_one_of(json_string_at(variable, "name"), names->value_variables))
			continue;
		if (kube_source_of_variable(variable, ret_source))
			return CREDENTIAL_OBJECT;
		if (!str_is_empty(json_string_at(variable, "value")))
			return CREDENTIAL_COPIED;
	}
	add_variable_values(container, names->file_variables, &paths);
	client_flag_values(container, names->file_flags, &paths);
	ARRAY_FOR_EACH (path, paths.items, paths.count)
		if (kube_source_of_file(spec, container, *path, ret_source))
			return CREDENTIAL_OBJECT;
	return CREDENTIAL_UNKNOWN;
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

static void find_credential(const cJSON *spec, const char *namespace_name, const struct known_sources *known,
                            const struct credential_names *names, struct credential *ret_credential)
{
	FOR_EACH_CONTAINER (container, spec) {
		ret_credential->kind = find_in_container(spec, container, names, &ret_credential->source);
		if (ret_credential->kind != CREDENTIAL_UNKNOWN)
			return;
	}
	ret_credential->kind = find_known(spec, namespace_name, known, names->is_token, &ret_credential->source);
}

struct held_credentials credentials_read(const cJSON *spec, const char *namespace_name,
                                         const struct known_sources *known)
{
	struct held_credentials credentials = { 0 };

	find_credential(spec, namespace_name, known, &ca_names, &credentials.ca);
	if (!find_login(spec, &credentials.token))
		find_credential(spec, namespace_name, known, &token_names, &credentials.token);
	return credentials;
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

const char *credentials_copied_ca(const cJSON *spec)
{
	FOR_EACH_CONTAINER (container, spec) {
		const char *pem = json_string_at(json_named(json_get(container, "env"), COPIED_CA_VARIABLE), "value");

		if (!str_is_empty(pem))
			return pem;
	}
	return NULL;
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
