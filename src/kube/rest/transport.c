#include "transport_state.h"

#include <assert.h>
#include <fcntl.h>
#include <string.h>

#include "util/base64.h"
#include "util/buf.h"
#include "util/clock.h"
#include "util/file.h"
#include "util/mem.h"
#include "util/random.h"
#include "util/str.h"

/* These values match kubectl's dialer. */
#define CONNECT_TIMEOUT_MS 30000L
#define KEEPALIVE_S        30L
#define TOKEN_MAX          ((size_t)64 * 1024)
#define TOKEN_FILE_AGE_MS  60000

#if defined(__APPLE__)
#define OS_NAME "darwin"
#elif defined(__linux__)
#define OS_NAME "linux"
#elif defined(__FreeBSD__)
#define OS_NAME "freebsd"
#else
#define OS_NAME "unknown"
#endif

#if defined(__x86_64__)
#define ARCH_NAME "amd64"
#elif defined(__aarch64__)
#define ARCH_NAME "arm64"
#elif defined(__arm__)
#define ARCH_NAME "arm"
#elif defined(__i386__)
#define ARCH_NAME "386"
#elif defined(__powerpc64__)
#define ARCH_NAME "ppc64le"
#elif defined(__s390x__)
#define ARCH_NAME "s390x"
#elif defined(__riscv)
#define ARCH_NAME "riscv64"
#else
#define ARCH_NAME "unknown"
#endif

/* --------------------------------------------------------------------------------------- new, free */

static int check_credentials(const struct kube_transport *transport, struct err *err)
{
	const struct kube_config *config = transport->config;

	if (transport->address.https || (!config->token && !config->token_file && !config->username && !config->exec))
		return 0;
	err_set(err, ERR_CONFIG, "refusing to send credentials over plain HTTP to %s", transport->address.authority);
	return err_hint(err, "use an https:// server address; to connect through kubectl proxy, use a kubeconfig user "
	                     "without credentials");
}

/*
 * libcurl verifies the certificate against the host in the URL. To verify a different name (tls-server-name), the URL
 * contains that name, and CURLOPT_CONNECT_TO contains the real host.
 */
static void set_url(struct kube_transport *transport)
{
	const struct server_address *address = &transport->address;
	const char *name = transport->config->tls_server_name;
	const bool is_v6 = name && strchr(name, ':');
	const bool is_host_v6 = strchr(address->host, ':') != NULL;
	_cleanup_free_ char *connect_to = NULL;

	if (!address->https || str_is_empty(name) || str_equal_nocase(name, address->host)) {
		transport->url =
		    xasprintf("%s://%s%s", address->https ? "https" : "http", address->authority, address->path);
		return;
	}
	transport->url = xasprintf("https://%s%s%s:%u%s", is_v6 ? "[" : "", name, is_v6 ? "]" : "",
	                           (unsigned)address->port, address->path);
	connect_to = xasprintf("::%s%s%s:%u", is_host_v6 ? "[" : "", address->host, is_host_v6 ? "]" : "",
	                       (unsigned)address->port);
	libcurl_append(&transport->connect_to, connect_to);
}

static bool is_server_name(const char *name)
{
	return !name ||
	       name[strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_:")] == '\0';
}

static int prepare(struct kube_transport *transport, struct err *err)
{
	const struct kube_config *config = transport->config;

	if (server_address_parse(config->server, &transport->address, err) < 0 ||
	    check_credentials(transport, err) < 0 || random_uuid(&transport->session, err) < 0)
		return -1;
	if (!is_server_name(config->tls_server_name))
		return err_set(err, ERR_CONFIG, "tls-server-name is not a host name");
	if (transport->address.https && transport_tls_init(&transport->tls, config, err) < 0)
		return -1;
	set_url(transport);
	transport->tls_sessions = curl->share_init();
	if (!transport->tls_sessions)
		abort();
	curl->share_setopt(transport->tls_sessions, CURLSHOPT_SHARE, CURL_LOCK_DATA_SSL_SESSION);
	return 0;
}

int kube_transport_new(struct loop *loop, const struct kube_config *config, const char *command,
                       struct kube_transport **ret_transport, struct err *err)
{
	struct kube_transport *transport;

	if (libcurl_load(err) < 0)
		return -1;
	transport = xcalloc(1, sizeof(*transport));
	transport->config = config;
	transport->plugin.loop = loop;
	transport->user_agent =
	    xstrdup("User-Agent: kubectl-consul/" KUBECTL_CONSUL_VERSION " (" OS_NAME "/" ARCH_NAME ")");
	transport->command = command ? xasprintf("Kubectl-Command: %s", command) : NULL;
	if (prepare(transport, err) < 0) {
		kube_transport_free(transport);
		return -1;
	}
	*ret_transport = transport;
	return 0;
}

void kube_transport_free(struct kube_transport *transport)
{
	if (!transport)
		return;
	server_address_release(&transport->address);
	curl->share_cleanup(transport->tls_sessions);
	transport_tls_release(&transport->tls);
	curl->slist_free_all(transport->connect_to);
	free(transport->url);
	free(transport->user_agent);
	free(transport->command);
	free(transport->session);
	free_secret(transport->file_token);
	transport_plugin_release(&transport->plugin);
	free(transport);
}

const char *kube_transport_url(const struct kube_transport *transport)
{
	return transport->url;
}

const char *kube_transport_authority(const struct kube_transport *transport)
{
	return transport->address.authority;
}

const char *kube_transport_proxy(const struct kube_transport *transport)
{
	return transport->config->proxy.shown;
}

/* ------------------------------------------------------------------------------------- connections */

static int close_on_exec(void *context, curl_socket_t fd, curlsocktype purpose)
{
	(void)context;
	(void)purpose;
	fcntl(fd, F_SETFD, FD_CLOEXEC);
	return CURL_SOCKOPT_OK;
}

/*
 * Configures the proxy explicitly, so that libcurl ignores the proxy environment variables. An empty CURLOPT_PROXY
 * disables the proxy, and an empty CURLOPT_NOPROXY exempts no host. A TLS connection to the proxy is always verified,
 * and does not use a client certificate.
 */
static void apply_proxy(const struct kube_transport *transport, CURL *easy)
{
	static const long types[] = { [KUBE_PROXY_HTTP] = CURLPROXY_HTTP,
		                      [KUBE_PROXY_HTTPS] = CURLPROXY_HTTPS,
		                      [KUBE_PROXY_SOCKS5] = CURLPROXY_SOCKS5_HOSTNAME };
	const struct kube_config *config = transport->config;
	const struct kube_proxy *proxy = &config->proxy;
	struct curl_blob blob;

	curl->easy_setopt(easy, CURLOPT_NOPROXY, "");
	curl->easy_setopt(easy, CURLOPT_PROXY, proxy->kind == KUBE_PROXY_NONE ? "" : proxy->address);
	if (proxy->kind == KUBE_PROXY_NONE)
		return;
	curl->easy_setopt(easy, CURLOPT_PROXYTYPE, types[proxy->kind]);
	curl->easy_setopt(easy, CURLOPT_PROXYAUTH, (long)CURLAUTH_BASIC);
	curl->easy_setopt(easy, CURLOPT_SOCKS5_AUTH, (long)CURLAUTH_BASIC);
	curl->easy_setopt(easy, CURLOPT_PROXYUSERNAME, proxy->user);
	curl->easy_setopt(easy, CURLOPT_PROXYPASSWORD, proxy->password);
	curl->easy_setopt(easy, CURLOPT_HEADEROPT, (long)CURLHEADER_SEPARATE);
	/* Ignore the proxy's headers, because "Retry-After" and "Date" must come from the API server. */
	curl->easy_setopt(easy, CURLOPT_SUPPRESS_CONNECT_HEADERS, 1L);
	if (proxy->kind != KUBE_PROXY_HTTPS)
		return;
	curl->easy_setopt(easy, CURLOPT_PROXY_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2);
	curl->easy_setopt(easy, CURLOPT_PROXY_SSL_VERIFYPEER, 1L);
	curl->easy_setopt(easy, CURLOPT_PROXY_SSL_VERIFYHOST, 2L);
	if (!config->proxy_ca_pem)
		return;
	curl->easy_setopt(easy, CURLOPT_PROXY_CAINFO, NULL);
	curl->easy_setopt(easy, CURLOPT_PROXY_CAPATH, TRANSPORT_NO_CA_PATH);
	blob = (struct curl_blob){ .data = config->proxy_ca_pem,
		                   .len = strlen(config->proxy_ca_pem),
		                   .flags = CURL_BLOB_NOCOPY };
	curl->easy_setopt(easy, CURLOPT_PROXY_CAINFO_BLOB, &blob);
}

CURL *kube_transport_easy(struct kube_transport *transport)
{
	CURL *easy = curl->easy_init();

	if (!easy)
		abort();
	curl->easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
#if LIBCURL_VERSION_NUM >= 0x075700
	/*
	 * Without this option, canceling a request waits for the DNS resolver thread, which may take longer than the
	 * deadline.
	 */
	curl->easy_setopt(easy, CURLOPT_QUICK_EXIT, 1L);
#endif
	curl->easy_setopt(easy, CURLOPT_PROTOCOLS_STR, "http,https");
	curl->easy_setopt(easy, CURLOPT_FOLLOWLOCATION, 0L);
	curl->easy_setopt(easy, CURLOPT_PATH_AS_IS, 1L); /* Do not normalize ".." in paths. */
	curl->easy_setopt(easy, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
	curl->easy_setopt(easy, CURLOPT_CONNECTTIMEOUT_MS, CONNECT_TIMEOUT_MS);
	curl->easy_setopt(easy, CURLOPT_TCP_NODELAY, 1L);
	curl->easy_setopt(easy, CURLOPT_TCP_KEEPALIVE, 1L);
	curl->easy_setopt(easy, CURLOPT_TCP_KEEPIDLE, KEEPALIVE_S);
	curl->easy_setopt(easy, CURLOPT_TCP_KEEPINTVL, KEEPALIVE_S);
	curl->easy_setopt(easy, CURLOPT_BUFFERSIZE, 1024L);
	curl->easy_setopt(easy, CURLOPT_SHARE, transport->tls_sessions);
	if (transport->address.https)
		transport_tls_apply(&transport->tls, transport->config, easy);
	if (transport->connect_to)
		curl->easy_setopt(easy, CURLOPT_CONNECT_TO, transport->connect_to);
	apply_proxy(transport, easy);
	/* A credential plugin must not inherit connections. */
	curl->easy_setopt(easy, CURLOPT_SOCKOPTFUNCTION, close_on_exec);
	kube_transport_identify(transport, easy);
	return easy;
}

/* ----------------------------------------------------------------------------------------- headers */

static int read_token_file(const char *path, char **ret_token, struct err *err)
{
	_cleanup_buf_ struct buf content = { .max = TOKEN_MAX, .secret = true };
	_cleanup_free_ char *token = NULL;

	if (file_read(path, &content, err) < 0)
		return err_wrap(err, "failed to read token file");
	if (strlen(buf_text(&content)) != content.len)
		return err_set(err, ERR_CONFIG, "the token in file \"%s\" cannot be sent: it contains a NUL character",
		               path);
	token = str_trim(buf_text(&content), content.len);
	if (!*token)
		return err_set(err, ERR_CONFIG, "read empty token from file \"%s\"", path);
	*ret_token = TAKE(token);
	return 0;
}

/*
 * Rereads the kubeconfig's tokenFile if the cached token is too old. If the file cannot be read, the previous token is
 * kept, because the file may be in the middle of an update.
 */
static int refresh_token(struct kube_transport *transport, struct err *err)
{
	const int64_t now_ms = clock_monotonic_ms();
	_cleanup_err_ struct err problem = ERR_INIT;
	char *token = NULL;

	if (transport->file_token && now_ms - transport->file_token_at_ms < TOKEN_FILE_AGE_MS)
		return 0;
	transport->file_token_at_ms = now_ms;
	if (read_token_file(transport->config->token_file, &token, &problem) < 0)
		return transport->file_token ? 0 : err_move(err, &problem);
	free_secret(transport->file_token);
	transport->file_token = token;
	return 0;
}

static int append_authorization(struct curl_slist **list, const char *scheme, const char *secret, struct err *err)
{
	_cleanup_buf_ struct buf line = { .max = TOKEN_MAX + 64, .secret = true };

	if (strlen(secret) > TOKEN_MAX || str_has_control(secret))
		return err_set(err, ERR_CONFIG,
		               "the token cannot be sent: it is too long or contains control characters");
	buf_adds(&line, "Authorization: ");
	buf_adds(&line, scheme);
	buf_adds(&line, secret);
	libcurl_append(list, buf_text(&line));
	return 0;
}

static int append_basic(struct curl_slist **list, const struct kube_config *config, struct err *err)
{
	_cleanup_buf_ struct buf pair = { .max = TOKEN_MAX, .secret = true };
	_cleanup_secret_ char *encoded = NULL;

	if (strlen(config->username) + strlen(config->password) >= TOKEN_MAX / 2)
		return err_set(err, ERR_CONFIG, "the username and password cannot be sent: they are too long");
	buf_adds(&pair, config->username);
	buf_addc(&pair, ':');
	buf_adds(&pair, config->password);
	encoded = base64_encode(buf_text(&pair), pair.len);
	return append_authorization(list, "Basic ", encoded, err);
}

static int append_credentials(struct kube_transport *transport, struct curl_slist **list, struct err *err)
{
	const struct kube_config *config = transport->config;
	const char *token = config->exec ? transport->plugin.credential.token : config->token;

	if (config->token_file && refresh_token(transport, err) < 0)
		return -1;
	if (config->token_file)
		token = transport->file_token;
	if (!token && !config->username)
		return 0;
	assert(transport->address.https);
	return token ? append_authorization(list, "Bearer ", token, err) : append_basic(list, config, err);
}

static int append_impersonation(const struct kube_transport *transport, struct curl_slist **list, struct err *err)
{
	_cleanup_strv_ struct strv lines = STRV_INIT;

	if (impersonation_headers(&transport->config->as, &lines, err) < 0)
		return -1;
	for (size_t i = 0; i < lines.count; i++)
		libcurl_append(list, lines.items[i]);
	return 0;
}

bool kube_transport_impersonates(const struct kube_transport *transport)
{
	return transport->config->as.user != NULL;
}

int kube_transport_headers(struct kube_transport *transport, struct curl_slist **list, struct err *err)
{
	_cleanup_free_ char *session = xasprintf("Kubectl-Session: %s", transport->session);

	if (append_credentials(transport, list, err) < 0 || append_impersonation(transport, list, err) < 0)
		return -1;
	libcurl_append(list, transport->user_agent);
	if (transport->command)
		libcurl_append(list, transport->command);
	libcurl_append(list, session);
	return 0;
}

void kube_transport_headers_free(struct curl_slist *list)
{
	for (struct curl_slist *line = list; line; line = line->next)
		mem_wipe(line->data, strlen(line->data));
	curl->slist_free_all(list);
}
