#include "tasks/clients/secret_texts.h"

#include <inttypes.h>

#include "consul/model/inventory/client_address.h"
#include "consul/model/labels.h"
#include "consul/model/tls/client_copy.h"
#include "consul/security/client_secret.h"
#include "kube/objects/secret.h"

#define SCHEME_END "://"

void client_endpoint_release(struct client_endpoint *endpoint)
{
	free(endpoint->bundle);
	free(endpoint->server_name);
	*endpoint = (struct client_endpoint){ 0 };
}

struct client_endpoint client_endpoint_of(const struct cluster_state *state, const struct server *leader)
{
	const int64_t https_port = leader->view.self.https_port;

	if (https_port > 0 && !state->unfinished.of[UNFINISHED_DEPLOY].goal.ends_without_tls)
		return (struct client_endpoint){ .uses_tls = true, .port = https_port };
	return (struct client_endpoint){ .port = agent_endpoint_of(&leader->agent).port };
}

int client_endpoint_read_ca(struct client_endpoint *endpoint, const struct acl_caller *caller,
                            const struct cluster_state *state, struct err *err)
{
	const struct self *self = &caller->server->view.self;
	const char *domain = self->network.dns_domain;

	if (!endpoint->uses_tls)
		return 0;
	if (caller->server->agent.wants_certificate)
		return err_set(
		    err, ERR_REFUSED,
		    "the servers require a client certificate for HTTPS, and this command cannot create one");
	endpoint->server_name =
	    xasprintf("server.%s.%.*s", self->datacenter, (int)strlen(domain) - str_ends_with(domain, "."), domain);
	return client_read_authority(caller, state, &endpoint->bundle, err);
}

/* Returns the value of a key as a new string, or NULL if the Secret or the key does not exist. */
static char *present_text(const cJSON *secret, const char *key)
{
	_cleanup_err_ struct err unreadable = ERR_INIT;
	char *text = NULL;

	return secret && secret_text(secret, key, &text, &unreadable) == 0 ? text : NULL;
}

bool app_secret_uses_agent(const cJSON *secret)
{
	return str_equal(json_string_at(secret, "metadata.annotations|" CLIENT_ANNOTATION_THROUGH),
	                 CLIENT_THROUGH_AGENT);
}

bool app_route_omits_scheme(const struct app_route *route)
{
	_cleanup_secret_ char *address = present_text(route->secret, APP_KEY_ADDRESS);

	if (route->omits_scheme != TRISTATE_UNSET)
		return route->omits_scheme == TRISTATE_YES;
	return address && !strstr(address, SCHEME_END);
}

void app_split_url(cJSON *object, const char *address_key, const char *ssl_key)
{
	const char *url = json_string_at(object, address_key), *scheme_end = url ? strstr(url, SCHEME_END) : NULL;

	if (!scheme_end)
		return;
	json_set(object, ssl_key, json_string(str_starts_with(url, "https" SCHEME_END) ? "true" : "false"));
	json_set(object, address_key, json_string(scheme_end + strlen(SCHEME_END)));
}

/* If the user has edited the address, CONSUL_HTTP_SSL is kept too, because it must match the address. */
static void set_format(const struct app_route *route, cJSON *texts)
{
	_cleanup_secret_ char *ssl = present_text(route->secret, APP_KEY_SSL);

	if (client_secret_is_edited(route->secret, APP_KEY_ADDRESS))
		json_set(texts, APP_KEY_SSL,
		         client_secret_is_edited(route->secret, APP_KEY_SSL) ? NULL : json_string(ssl));
	else if (app_route_omits_scheme(route))
		app_split_url(texts, APP_KEY_ADDRESS, APP_KEY_SSL);
}

cJSON *app_secret_texts(const struct client_endpoint *endpoint, const struct cluster_state *state,
                        const struct server *leader, const struct app_route *route)
{
	_cleanup_free_ char *service = client_address_service(state);
	_cleanup_free_ char *host = xasprintf("%s.%s.svc", service, state->namespace_name);
	_cleanup_free_ char *url =
	    xasprintf("%s://%s:%" PRId64, endpoint->uses_tls ? "https" : "http", host, endpoint->port);
	cJSON *texts = json_object(MANIFEST_KEY_AUTHORITY, json_string(endpoint->bundle), APP_KEY_ADDRESS,
	                           json_string(route->agents ? route->agents : url), NULL);

	if (endpoint->uses_tls)
		json_set(texts, "CONSUL_CACERT", json_string(CLIENT_CA_DIRECTORY "/" MANIFEST_KEY_AUTHORITY));
	if (endpoint->uses_tls && !certificate_has_name(&leader->view.certificate, host))
		json_set(texts, "CONSUL_TLS_SERVER_NAME", json_string(endpoint->server_name));
	set_format(route, texts);
	return texts;
}

void secret_texts_list_changed(const cJSON *secret, const cJSON *texts, struct strv *ret_keys)
{
	JSON_FOR_EACH (text, texts) {
		_cleanup_secret_ char *present = present_text(secret, text->string);

		if (!str_equal(present, text->valuestring) && !client_secret_is_edited(secret, text->string))
			strv_add(ret_keys, text->string);
	}
}
