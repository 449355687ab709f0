#include "tasks/clients/app_token.h"

#include "consul/model/inventory/client_secrets.h"
#include "kube/objects/secret.h"
#include "util/clock.h"

#define NAME_LETTERS "abcdefghijklmnopqrstuvwxyz0123456789-_"

static bool is_name(const char *text)
{
	return *text && *text != '-' && !text[strspn(text, NAME_LETTERS)];
}

static int read_secret(struct consul_cluster *cluster, const char *namespace_name, const char *application,
                       cJSON **ret_secret, struct err *err)
{
	_cleanup_free_ char *name = client_secret_app_name(cluster->name, application);

	if (secret_read(cluster->client, namespace_name, name,
	                kube_deadline(cluster->client, REQUEST_REQUIRED, CLOCK_NEVER), ret_secret, err) < 0)
		return -1;
	if (client_secret_is_of_app(*ret_secret, cluster->namespace_name, cluster->name, application))
		return 0;
	return err_set(err, ERR_REFUSED,
	               "secret/%s was not created by `kubectl consul client app` for this application and this cluster",
	               name);
}

static int take_token(const cJSON *secret, const struct server *server, char **ret_token, struct err *err)
{
	_cleanup_secret_ char *text = NULL;

	if (secret_text(secret, "CONSUL_HTTP_TOKEN", &text, err) < 0)
		return -1;
	if (text)
		return access_parse_token(text, strlen(text), ret_token, err);
	if (server->view.self.acls_enabled == 1)
		return err_set(err, ERR_NOT_FOUND, "secret/%s has no token", json_string_at(secret, "metadata.name"));
	*ret_token = xstrdup("");
	return 0;
}

int app_token_read(struct consul_cluster *cluster, const struct server *server, const char *application,
                   char **ret_token, struct err *err)
{
	const char *slash = strchr(application, '/'), *name = slash ? slash + 1 : application;
	_cleanup_free_ char *namespace_name =
	    slash ? xstrndup(application, (size_t)(slash - application)) : xstrdup(cluster->namespace_name);
	_cleanup_json_secret_ cJSON *secret = NULL;

	if (!is_name(name) || !is_name(namespace_name))
		return err_set(err, ERR_USAGE, "--app must be NAME or NAMESPACE/NAME, such as web or shop/web");
	if (read_secret(cluster, namespace_name, name, &secret, err) == 0 &&
	    take_token(secret, server, ret_token, err) == 0)
		return 0;
	if (err->kind == ERR_NOT_FOUND)
		printed_hint(err, cluster_target(cluster),
		             "if the Secret is in another namespace, use --app NAMESPACE/%s; to create the token:\n"
		             "kubectl consul client app %s --to-namespace %s {set}",
		             name, name, namespace_name);
	return err_wrap(err, "cannot read the token of application \"%s\" in namespace %s", name, namespace_name);
}
