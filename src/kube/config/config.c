/* This file combines the kubeconfig files and the flags to determine the server and the credentials. */
#include "kube/config/config.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "kube/config/kubeconfig.h"
#include "util/buf.h"
#include "util/file.h"
#include "util/mem.h"
#include "util/str.h"

/* These are the maximum lengths, in bytes, of a name and of a list of names in a message. */
#define NAME_SHOWN ((size_t)200)
#define HINT_SHOWN ((size_t)500)

/*
 * This struct points to the kubeconfig entries that the flags and current-context select. Each pointer is borrowed and
 * may be NULL.
 */
struct choice {
	const struct kubeconfig_context *context;
	const struct kubeconfig_cluster *cluster;
	const struct kubeconfig_user *user;
};

/* --------------------------------------------------------------------------------------- credentials */

/* no_user is a placeholder that is used when there is no user entry. */
static char no_name[] = "";
static const struct kubeconfig_user no_user = { .name = no_name };

static int read_pem(const char *path, const char *what, const char *owner, char **ret_pem, struct err *err)
{
	_cleanup_buf_ struct buf pem = { .max = KUBECONFIG_PEM_MAX, .secret = true };
	_cleanup_err_ struct err reason = ERR_INIT;

	if (file_read(path, &pem, &reason) < 0)
		return err_set(err, reason.kind, "unable to read %s %s for %s due to %s", what, path, owner,
		               reason.message);
	if (pem.len == 0 || strlen(buf_text(&pem)) != pem.len)
		return err_set(err, ERR_CONFIG, "unable to read %s %s for %s because the file is not in PEM format",
		               what, path, owner);
	*ret_pem = buf_detach(&pem);
	return 0;
}

/*
 * Reads PEM text from the first source that is set: the file named by the flag, the embedded data, or the file named in
 * the kubeconfig.
 */
static int resolve_pem(const char *flag, const char *data, const char *file, const char *what, const char *owner,
                       char **ret_pem, struct err *err)
{
	if (!str_is_empty(flag))
		return read_pem(flag, what, owner, ret_pem, err);
	if (data)
		*ret_pem = xstrdup(data);
	else if (file)
		return read_pem(file, what, owner, ret_pem, err);
	return 0;
}

static int resolve_certificate(const struct kube_config_inputs *inputs, const struct kubeconfig_user *user,
                               struct kube_config *config, struct err *err)
{
	const char *owner = user->name;

	if (!str_is_empty(inputs->token))
		user = &no_user;
	if (resolve_pem(inputs->client_certificate, user->cert_pem, user->cert_file, "client-cert", owner,
	                &config->client_cert_pem, err) < 0 ||
	    resolve_pem(inputs->client_key, user->key_pem, user->key_file, "client-key", owner, &config->client_key_pem,
	                err) < 0)
		return -1;
	if (!config->client_cert_pem == !config->client_key_pem)
		return 0;
	if (config->client_cert_pem)
		return err_set(err, ERR_CONFIG,
		               "client-key-data or client-key must be specified for %s to use the clientCert "
		               "authentication method.",
		               user->name);
	return err_set(err, ERR_CONFIG,
	               "client-certificate-data or client-certificate must be specified for %s to use its client key",
	               user->name);
}

/*
 * Checks that the token file is readable and not blank. The token is not kept, because the client rereads the file
 * periodically.
 */
static int check_token_file(const char *path, struct err *err)
{
	_cleanup_buf_ struct buf token = { .max = KUBECONFIG_TOKEN_MAX, .secret = true };

	if (file_read(path, &token, err) < 0)
		return -1;
	if (strspn(buf_text(&token), " \t\v\f\r\n") < token.len)
		return 0;
	return err_set(err, ERR_CONFIG, "token file \"%s\" was empty", path);
}

/* --------------------------------------------------------------------------- name and password, plugins */

/* Returns `flag` if it is not empty. Otherwise returns `other`, which may be NULL. */
static const char *either(const char *flag, const char *other)
{
	return str_is_empty(flag) ? other : flag;
}

static int resolve_basic(const struct kube_config_inputs *inputs, const struct kubeconfig_user *user,
                         struct kube_config *config, struct err *err)
{
	const char *username = either(inputs->username, user->username);
	const char *password = either(inputs->password, user->password);

	if (!username && !password)
		return 0;
	if (user->token)
		return err_set(err, ERR_CONFIG,
		               "more than one authentication method found for %s; found [token basicAuth], only one is "
		               "allowed",
		               user->name);
	if (user->token_file)
		return err_set(err, ERR_CONFIG, "username/password or bearer token may be set, but not both");
	if (!username || !password) {
		err_set(err, ERR_CONFIG, "user \"%s\" has a %s but no %s", user->name,
		        username ? "username" : "password", username ? "password" : "username");
		return err_hint(err, "specify both --username and --password, or use --token");
	}
	config->username = xstrdup(username);
	config->password = xstrdup(password);
	return 0;
}

/*
 * Fails for every auth provider, including oidc. For gcp and azure, which kubectl has removed, the error uses kubectl's
 * messages.
 */
static int refuse_auth_provider(const char *name, struct err *err)
{
	static const struct {
		const char *name;
		const char *hint;
	} removed[] = {
		{ "gcp", "Please use the \"gke-gcloud-auth-plugin\" kubectl/client-go credential plugin instead.\nSee "
		         "https://cloud.google.com/blog/products/containers-kubernetes/"
		         "kubectl-auth-changes-in-gke for further details" },
		{ "azure", "Please use the https://github.com/Azure/kubelogin kubectl/client-go credential plugin "
		           "instead.\nSee https://kubernetes.io/docs/reference/access-authn-authz/authentication/"
		           "#client-go-credential-plugins for further details" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(removed); i++) {
		if (!str_equal(removed[i].name, name))
			continue;
		err_set(err, ERR_CONFIG, "The %s auth plugin has been removed.", name);
		return err_hint(err, "%s", removed[i].hint);
	}
	err_set(err, ERR_CONFIG, "no Auth Provider found for name \"%s\"", name);
	return err_hint(err, "kubectl-consul does not support auth providers: use a credential plugin (exec) in the "
	                     "kubeconfig, or --token");
}

static int resolve_plugin(const struct kubeconfig_cluster *cluster, const struct kubeconfig_user *user,
                          struct kube_config *config, struct err *err)
{
	struct exec_plugin plugin;

	if (user->exec && user->auth_provider)
		return err_set(err, ERR_CONFIG,
		               "authProvider cannot be provided in combination with an exec plugin for %s", user->name);
	if (user->auth_provider)
		return refuse_auth_provider(user->auth_provider, err);
	if (!user->exec)
		return 0;
	if (exec_plugin_decode(user->exec, user->file, user->name, &plugin, err) < 0)
		return -1;
	if (config->token || config->token_file || config->username || config->client_cert_pem) {
		exec_plugin_release(&plugin);
		return 0;
	}
	config->exec = xmalloc(sizeof(*config->exec));
	*config->exec = plugin;
	if (cluster) {
		config->exec_config = cJSON_Duplicate(cluster->exec_config, true);
		config->exec_proxy_url = xstrdup_null(cluster->proxy_url);
	}
	return 0;
}

/* Selects the user entry's token. tokenFile takes precedence over token, unless the file cannot be read. */
static int resolve_token(const struct kubeconfig_user *user, struct kube_config *config, struct err *err)
{
	_cleanup_err_ struct err reason = ERR_INIT;

	if (user->token_file && check_token_file(user->token_file, user->token ? &reason : err) == 0)
		config->token_file = xstrdup(user->token_file);
	else if (user->token)
		config->token = xstrdup(user->token);
	else if (user->token_file)
		return -1;
	return 0;
}

/* ------------------------------------------------------------------------------------- impersonation */

static int read_extra_flags(const struct strv *flags, struct impersonation *as, struct err *err)
{
	for (size_t i = 0; i < flags->count; i++) {
		const char *flag = flags->items[i], *equals = strchr(flag, '=');

		if (!equals || equals == flag)
			return err_set(err, ERR_USAGE,
			               "invalid argument \"%s\" for \"--as-user-extra\" flag: %s must be formatted as "
			               "key=value",
			               flag, flag);
		strv_take(&as->extra_keys, xstrndup(flag, (size_t)(equals - flag)));
		strv_add(&as->extra_values, equals + 1);
	}
	return 0;
}

/* Determines whom to impersonate. Each --as flag overrides the corresponding field of the user entry. */
static int resolve_impersonation(const struct kube_config_inputs *inputs, const struct kubeconfig_user *user,
                                 struct impersonation *as, struct err *err)
{
	as->user = xstrdup_null(either(inputs->as, user->as.user));
	as->uid = xstrdup_null(either(inputs->as_uid, user->as.uid));
	strv_add_all(&as->groups,
	             inputs->as_groups && inputs->as_groups->count > 0 ? inputs->as_groups : &user->as.groups);
	if (inputs->as_user_extra && inputs->as_user_extra->count > 0) {
		if (read_extra_flags(inputs->as_user_extra, as, err) < 0)
			return -1;
	} else {
		strv_add_all(&as->extra_keys, &user->as.extra_keys);
		strv_add_all(&as->extra_values, &user->as.extra_values);
	}
	if (!as->user && (as->uid || as->groups.count > 0 || as->extra_values.count > 0))
		return err_set(err, ERR_CONFIG,
		               "requesting uid, groups or user-extra for %s without impersonating a user", user->name);
	return 0;
}

static int resolve_user(const struct kube_config_inputs *inputs, const struct choice *choice,
                        struct kube_config *config, struct err *err)
{
	const struct kubeconfig_user *user = choice->user ? choice->user : &no_user;

	if (resolve_certificate(inputs, user, config, err) < 0)
		return -1;
	if (!str_is_empty(inputs->token))
		config->token = xstrdup(inputs->token);
	else if (resolve_basic(inputs, user, config, err) < 0 || resolve_token(user, config, err) < 0 ||
	         resolve_plugin(choice->cluster, user, config, err) < 0)
		return -1;
	return resolve_impersonation(inputs, user, &config->as, err);
}

/*
 * Removes all credentials from the configuration. Like kubectl, the plugin sends no credentials over plain HTTP (for
 * example, to `kubectl proxy`).
 */
static void forget_login(struct kube_config *config)
{
	free_secret(TAKE(config->token));
	free(TAKE(config->token_file));
	free(TAKE(config->username));
	free_secret(TAKE(config->password));
	free(TAKE(config->client_cert_pem));
	free_secret(TAKE(config->client_key_pem));
	if (config->exec)
		exec_plugin_release(config->exec);
	free(TAKE(config->exec));
}

static bool in_cluster_possible(const struct kube_config_inputs *inputs)
{
	_cleanup_free_ char *token = NULL;

	if (str_is_empty(inputs->env_service_host) || str_is_empty(inputs->env_service_port) ||
	    str_is_empty(inputs->service_account_dir))
		return false;
	token = file_join(inputs->service_account_dir, "token");
	return file_exists(token);
}

/* -------------------------------------------------------------------------------------- selection */

static int hint_contexts(const struct kubeconfig *config, struct err *err)
{
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *joined = NULL, *shown = NULL;

	if (config->context_count == 0)
		return err_hint(err, "no contexts were found: check --kubeconfig and $KUBECONFIG");
	for (size_t i = 0; i < config->context_count; i++)
		strv_add(&names, config->contexts[i].name);
	strv_sort(&names);
	joined = strv_join(&names, ", ", ", ");
	shown = str_visible(joined, HINT_SHOWN);
	return err_hint(err, "choose one with --context: %s", shown);
}

/*
 * Reports that a flag or the context refers to a kubeconfig entry that does not exist. `kind` is kubectl's term for the
 * type of entry.
 */
static int missing_entry(const struct choice *choice, const char *kind, const char *flag, const char *name,
                         struct err *err)
{
	_cleanup_free_ char *context = NULL;

	if (flag)
		return err_set(err, ERR_CONFIG,
		               str_equal(kind, "cluster") ? "no server found for %s \"%s\""
		                                          : "%s \"%s\" does not exist",
		               kind, name);
	context = str_visible(choice->context->name, NAME_SHOWN);
	err_set(err, ERR_CONFIG, "%s \"%s\" was not found for context \"%s\"", kind, name, context);
	return err_hint(err, "add it to the kubeconfig, or choose another context with --context");
}

static int choose_context(const struct kube_config_inputs *inputs, const struct kubeconfig *config,
                          struct choice *choice, struct err *err)
{
	const char *name = str_is_empty(inputs->context) ? config->current_context : inputs->context;

	choice->context = kubeconfig_find_context(config, name);
	if (choice->context || !name)
		return 0;
	err_set(err, ERR_CONFIG, "context was not found for specified context: %s", name);
	err_label(err, "Error in configuration");
	return hint_contexts(config, err);
}

static int choose_cluster(const struct kube_config_inputs *inputs, const struct kubeconfig *config,
                          struct choice *choice, struct err *err)
{
	const char *flag = str_is_empty(inputs->cluster) ? NULL : inputs->cluster;
	const char *name = flag ? flag : choice->context ? choice->context->cluster : NULL;

	choice->cluster = kubeconfig_find_cluster(config, name);
	if (choice->cluster || !name || (!flag && !str_is_empty(inputs->server)))
		return 0;
	return missing_entry(choice, "cluster", flag, name, err);
}

static bool flags_log_in(const struct kube_config_inputs *inputs)
{
	return !str_is_empty(inputs->token) || !str_is_empty(inputs->client_certificate);
}

static int choose_user(const struct kube_config_inputs *inputs, const struct kubeconfig *config, struct choice *choice,
                       struct err *err)
{
	const char *flag = str_is_empty(inputs->user) ? NULL : inputs->user;
	const char *name = flag ? flag : choice->context ? choice->context->user : NULL;

	choice->user = kubeconfig_find_user(config, name);
	if (choice->user || !name || (!flag && flags_log_in(inputs)))
		return 0;
	return missing_entry(choice, flag ? "auth info" : "user", flag, name, err);
}

/*
 * Fails if no API server is configured, whereas kubectl would fall back to localhost:8080. In a pod without any
 * configuration, the check passes because the service account is used.
 */
static int check_server_known(const struct kube_config_inputs *inputs, const struct kubeconfig *config,
                              const struct choice *choice, struct err *err)
{
	_cleanup_free_ char *shown = NULL;

	if (!str_is_empty(inputs->server) || (choice->cluster && choice->cluster->server))
		return 0;
	if (choice->cluster) {
		shown = str_visible(choice->cluster->name, NAME_SHOWN);
		return err_set(err, ERR_CONFIG, "no server found for cluster \"%s\"", shown);
	}
	if (choice->context) {
		shown = str_visible(choice->context->name, NAME_SHOWN);
		return err_set(err, ERR_CONFIG, "context \"%s\" does not specify a cluster", shown);
	}
	if (in_cluster_possible(inputs))
		return 0;
	if (config->context_count > 0) {
		err_set(err, ERR_CONFIG, "invalid configuration: current-context is not set");
		return hint_contexts(config, err);
	}
	err_set(err, ERR_CONFIG, "invalid configuration: no configuration has been provided");
	err->cause = ERR_CAUSE_NO_KUBECONFIG;
	return err_hint(err, "use --kubeconfig or --server, set KUBECONFIG, or create ~/.kube/config");
}

/* ------------------------------------------------------------------------------------------ namespace */

/*
 * Returns true if the name is a valid namespace name. Such a name is a DNS label, so it is safe to use in a URL path.
 */
static bool is_namespace(const char *name)
{
	size_t length = strlen(name);

	return length > 0 && length <= 63 && strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-") == length &&
	       name[0] != '-' && name[length - 1] != '-';
}

static char *service_account_namespace(const struct kube_config_inputs *inputs)
{
	_cleanup_free_ char *path = NULL;
	_cleanup_buf_ struct buf text = BUF_INIT(256);
	_cleanup_err_ struct err ignored = ERR_INIT;

	if (!in_cluster_possible(inputs))
		return NULL;
	path = file_join(inputs->service_account_dir, "namespace");
	if (file_read(path, &text, &ignored) < 0)
		return NULL;
	return xstrndup(buf_text(&text), strcspn(buf_text(&text), " \t\r\n"));
}

static int resolve_namespace(const struct kube_config_inputs *inputs, const struct choice *choice,
                             struct kube_config *config, struct err *err)
{
	bool from_flag = !str_is_empty(inputs->namespace_name);

	if (from_flag)
		config->namespace_name = xstrdup(inputs->namespace_name);
	else if (choice->context && choice->context->namespace_name)
		config->namespace_name = xstrdup(choice->context->namespace_name);
	else
		config->namespace_name = service_account_namespace(inputs);
	if (str_is_empty(config->namespace_name))
		replace_string(&config->namespace_name, xstrdup("default"));
	if (is_namespace(config->namespace_name))
		return 0;
	err_set(err, from_flag ? ERR_USAGE : ERR_CONFIG, "\"%s\" is not a valid namespace name",
	        config->namespace_name);
	return err_hint(err, "a namespace consists of at most 63 lower-case letters, digits and '-'");
}

/* ------------------------------------------------------------------------------------------ the server */

static int resolve_authorities(const struct kube_config_inputs *inputs, const struct choice *choice,
                               struct kube_config *config, struct err *err)
{
	static const char contradiction[] = "specifying a root certificates file with the insecure flag is not allowed";
	const struct kubeconfig_cluster *cluster = choice->cluster;
	const char *flag = str_is_empty(inputs->certificate_authority) ? NULL : inputs->certificate_authority;

	if (flag && inputs->insecure_skip_tls_verify)
		return err_set(err, ERR_USAGE, "%s", contradiction);
	config->insecure = inputs->insecure_skip_tls_verify;
	if (config->insecure)
		return 0;
	if (flag)
		return read_pem(flag, "certificate-authority", cluster ? cluster->name : "", &config->ca_pem, err);
	if (!cluster)
		return 0;
	if (cluster->insecure && (cluster->ca_pem || cluster->ca_file))
		return err_set(err, ERR_CONFIG, "%s", contradiction);
	config->insecure = cluster->insecure;
	return resolve_pem(NULL, cluster->ca_pem, cluster->ca_file, "certificate-authority", cluster->name,
	                   &config->ca_pem, err);
}

/* ------------------------------------------------------------------------------------------- the URL */

/* Returns the length of the "https://" or "http://" prefix of text, or 0 if text has no such prefix. */
static size_t scheme_length(const char *text)
{
	if (strncasecmp(text, "https://", strlen("https://")) == 0)
		return strlen("https://");
	return strncasecmp(text, "http://", strlen("http://")) == 0 ? strlen("http://") : 0;
}

static int bad_url(const char *server, struct err *err)
{
	return err_set(err, ERR_CONFIG, "host must be a URL or a host:port pair: \"%s\"", server);
}

/*
 * Returns true if text has the form "HOST" or "HOST:PORT". User information is rejected, so that a URL never contains a
 * password.
 */
static bool is_authority(const char *text, size_t length)
{
	_cleanup_free_ char *authority = xstrndup(text, length);
	const char *colon = strrchr(authority, ':'), *bracket = strrchr(authority, ']');
	uint64_t port;

	for (const char *at = authority; *at; at++)
		if (*at <= ' ' || *at >= 0x7f || strchr("@%\\\"<>^`{|}", *at))
			return false;
	if (colon && (!bracket || colon > bracket) &&
	    (str_to_uint64(colon + 1, &port) < 0 || port < 1 || port > UINT16_MAX))
		return false;
	return length > 0 && authority[0] != ':' && (*authority == '[') == (bracket != NULL);
}

/*
 * Normalizes the server URL as client-go's DefaultServerURL does. A value without a scheme must be HOST:PORT, and uses
 * HTTPS only if there are TLS settings. The query, the fragment and trailing slashes are removed.
 */
static int resolve_url(const char *server, bool default_https, char **ret_url, struct err *err)
{
	size_t scheme = scheme_length(server), authority, length;
	const char *rest = server + scheme;

	authority = strcspn(rest, "/?#");
	length = strcspn(rest, "?#");
	while (length > 0 && rest[length - 1] == '/')
		length--;
	if (!scheme && strstr(server, "://"))
		return err_set(err, ERR_CONFIG, "unsupported protocol scheme in the server's URL \"%s\"", server);
	if (!is_authority(rest, authority) || (!scheme && length > authority))
		return bad_url(server, err);
	for (size_t i = 0; i < length; i++)
		if (rest[i] <= ' ' || rest[i] >= 0x7f)
			return bad_url(server, err);
	if (scheme)
		default_https = scheme == strlen("https://");
	*ret_url = xasprintf("%s%.*s", default_https ? "https://" : "http://", (int)length, rest);
	return 0;
}

/* ------------------------------------------------------------------------------------------ in a pod */

static int resolve_in_cluster(const struct kube_config_inputs *inputs, struct kube_config *config, struct err *err)
{
	const char *host = inputs->env_service_host;
	_cleanup_free_ char *address = NULL, *ca_file = file_join(inputs->service_account_dir, "ca.crt");

	address = xasprintf(strchr(host, ':') ? "https://[%s]:%s" : "https://%s:%s", host, inputs->env_service_port);
	if (resolve_url(address, true, &config->server, err) < 0)
		return err_wrap(err, "KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT");
	if (!config->ca_pem && !config->insecure && file_exists(ca_file) &&
	    read_pem(ca_file, "certificate-authority", "the service account", &config->ca_pem, err) < 0)
		return -1;
	if (!config->token && !config->client_cert_pem && !config->token_file && !config->username && !config->exec)
		config->token_file = file_join(inputs->service_account_dir, "token");
	return 0;
}

static int resolve_server(const struct kube_config_inputs *inputs, const struct choice *choice,
                          struct kube_config *config, struct err *err)
{
	bool from_flag = !str_is_empty(inputs->server);
	const char *server = from_flag ? inputs->server : choice->cluster ? choice->cluster->server : NULL;
	bool default_https = config->ca_pem || config->client_cert_pem || config->insecure;

	if (!str_is_empty(inputs->tls_server_name))
		config->tls_server_name = xstrdup(inputs->tls_server_name);
	else if (!from_flag && choice->cluster)
		config->tls_server_name = xstrdup_null(choice->cluster->tls_server_name);
	if (server)
		return resolve_url(server, default_https, &config->server, err);
	return resolve_in_cluster(inputs, config, err);
}

static int resolve_proxy(const struct kube_config_inputs *inputs, const struct choice *choice,
                         struct kube_config *config, struct err *err)
{
	const struct kubeconfig_cluster *cluster = choice->cluster;

	return kube_proxy_choose(config->server, cluster ? cluster->proxy_url : NULL, cluster ? cluster->name : "",
	                         &inputs->env_proxy, &config->proxy, err);
}

/* --------------------------------------------------------------------------------------------- all */

static bool needs_system_authorities(const struct kube_config *config)
{
	return config->proxy.kind == KUBE_PROXY_HTTPS ||
	       (!config->ca_pem && !config->insecure && str_starts_with(config->server, "https://"));
}

/*
 * Returns the CAs for verifying an HTTPS proxy: the system CAs and the cluster's CAs. The cluster's CAs are included
 * because kubectl verifies the proxy with only those CAs. Some kubeconfigs therefore list the proxy's CA among the
 * cluster's CAs.
 */
static char *proxy_authorities(const struct kube_config *config)
{
	if (config->proxy.kind != KUBE_PROXY_HTTPS)
		return NULL;
	if (!config->ca_pem || !config->system_ca_pem)
		return xstrdup_null(config->ca_pem ? config->ca_pem : config->system_ca_pem);
	return xasprintf("%s\n%s", config->system_ca_pem, config->ca_pem);
}

static int resolve(const struct kube_config_inputs *inputs, const struct kubeconfig *files, struct kube_config *config,
                   struct err *err)
{
	struct choice choice = { 0 };

	if (choose_context(inputs, files, &choice, err) < 0 || choose_cluster(inputs, files, &choice, err) < 0 ||
	    choose_user(inputs, files, &choice, err) < 0 || check_server_known(inputs, files, &choice, err) < 0 ||
	    resolve_namespace(inputs, &choice, config, err) < 0 || resolve_user(inputs, &choice, config, err) < 0 ||
	    resolve_authorities(inputs, &choice, config, err) < 0 || resolve_server(inputs, &choice, config, err) < 0 ||
	    resolve_proxy(inputs, &choice, config, err) < 0)
		return -1;
	if (!str_starts_with(config->server, "https://"))
		forget_login(config);
	if (config->exec && kuberc_check_plugin(&inputs->kuberc, inputs->home, config->exec->command, err) < 0)
		return -1;
	if (needs_system_authorities(config))
		config->system_ca_pem = kube_system_ca_read(&inputs->authorities);
	config->proxy_ca_pem = proxy_authorities(config);
	config->context = xstrdup_null(choice.context ? choice.context->name : NULL);
	config->user = xstrdup_null(choice.user ? choice.user->name : NULL);
	config->stdin_is_terminal = inputs->stdin_is_terminal;
	return 0;
}

int kube_config_load(const struct kube_config_inputs *inputs, struct kube_config *ret_config, struct err *err)
{
	_cleanup_kubeconfig_ struct kubeconfig files = KUBECONFIG_INIT;
	struct kube_config config = KUBE_CONFIG_INIT;

	if (kubeconfig_load(&files, inputs->kubeconfig, inputs->env_kubeconfig, inputs->home, err) < 0)
		return -1;
	if (resolve(inputs, &files, &config, err) < 0) {
		kube_config_release(&config);
		return -1;
	}
	*ret_config = config;
	return 0;
}

void kube_config_release(struct kube_config *config)
{
	free(config->server);
	free(config->namespace_name);
	free(config->context);
	free(config->user);
	free(config->ca_pem);
	free(config->system_ca_pem);
	free(config->proxy_ca_pem);
	kube_proxy_release(&config->proxy);
	free(config->tls_server_name);
	forget_login(config);
	cJSON_Delete(config->exec_config);
	free_secret(config->exec_proxy_url);
	impersonation_release(&config->as);
	*config = (struct kube_config)KUBE_CONFIG_INIT;
}
