#include "kube/config/proxy.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <string.h>

#include "kube/config/server_address.h"
#include "util/mem.h"
#include "util/str.h"

#define URL_SHOWN ((size_t)200)

static const struct {
	const char *scheme;
	enum kube_proxy_kind kind;
	uint16_t port;
} schemes[] = {
	{ "http", KUBE_PROXY_HTTP, 80 },
	{ "https", KUBE_PROXY_HTTPS, 443 },
	{ "socks5", KUBE_PROXY_SOCKS5, 1080 },
	{ "socks5h", KUBE_PROXY_SOCKS5, 1080 },
};

/*
 * Each constant is the number of rows of `schemes`, counted from the top, that one source of a proxy URL accepts. The
 * environment variables accept all rows. The kubeconfig's proxy-url accepts all but the last row, socks5h.
 */
#define SCHEMES_OF_PROXY_URL   3
#define SCHEMES_OF_ENVIRONMENT ARRAY_SIZE(schemes)

/* ----------------------------------------------------------------------------------------- the URL */

enum parsed { PARSED, IS_NO_URL, HAS_OTHER_SCHEME };

/* Returns the percent-decoded text as a new string, or NULL if the text is invalid. The result is secret. */
static char *decode(const char *text, size_t length)
{
	char *decoded = xcalloc(1, length + 1);
	size_t used = 0;

	for (size_t i = 0; i < length; i++) {
		long byte = (unsigned char)text[i];

		if (text[i] == '%') {
			bool is_hex = i + 2 < length && isxdigit((unsigned char)text[i + 1]) &&
			              isxdigit((unsigned char)text[i + 2]);

			byte = is_hex ? strtol((char[]){ text[i + 1], text[i + 2], '\0' }, NULL, 16) : 0;
			i += 2;
		}
		if (byte == 0) {
			free_secret(decoded);
			return NULL;
		}
		decoded[used++] = (char)byte;
	}
	return decoded;
}

static int parse_user(const char *text, size_t length, struct kube_proxy *proxy)
{
	const char *colon = memchr(text, ':', length);
	const size_t user = colon ? (size_t)(colon - text) : length;

	proxy->user = decode(text, user);
	proxy->password = colon ? decode(colon + 1, length - user - 1) : xstrdup("");
	return proxy->user && proxy->password ? 0 : -1;
}

/* Parses "HOST", "HOST:PORT" or "HOST:". HOST may be an IPv6 address in brackets. `port` is the default port. */
static int parse_host(const char *text, size_t length, uint16_t port, struct kube_proxy *proxy)
{
	static const char characters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_";
	_cleanup_free_ char *authority = xstrndup(text, length);
	const bool is_v6 = *authority == '[';
	size_t host = is_v6 ? 1 + strspn(authority + 1, "0123456789abcdefABCDEF:.") : strspn(authority, characters);
	const char *rest = authority + host + (is_v6 && authority[host] == ']');
	uint64_t number = port;

	if (host <= is_v6 || (is_v6 && authority[host] != ']') || (*rest && *rest != ':'))
		return -1;
	if (*rest && rest[1] && (str_to_uint64(rest + 1, &number) < 0 || number < 1 || number > UINT16_MAX))
		return -1;
	proxy->host = xstrndup(authority + is_v6, host - is_v6);
	proxy->address = xasprintf("%s%s%s:%u", is_v6 ? "[" : "", proxy->host, is_v6 ? "]" : "", (unsigned)number);
	return 0;
}

static enum parsed parse(const char *url, size_t scheme_count, struct kube_proxy *proxy)
{
	const char *end = strstr(url, "://"), *rest = end ? end + 3 : url, *at;
	_cleanup_free_ char *scheme = xstrndup(url, end ? (size_t)(end - url) : 0);
	size_t found = 0, length = strcspn(rest, "/?#");

	for (const char *c = url; *c; c++)
		if (*c <= ' ' || *c == 0x7f)
			return IS_NO_URL;
	if (!*scheme || !isalpha((unsigned char)*scheme))
		return IS_NO_URL;
	while (found < scheme_count && !str_equal_nocase(scheme, schemes[found].scheme))
		found++;
	if (found == scheme_count)
		return HAS_OTHER_SCHEME;
	at = str_last(rest, length, '@');
	if (at && parse_user(rest, (size_t)(at - rest), proxy) < 0)
		return IS_NO_URL;
	length -= at ? (size_t)(at + 1 - rest) : 0;
	if (parse_host(at ? at + 1 : rest, length, schemes[found].port, proxy) < 0)
		return IS_NO_URL;
	proxy->kind = schemes[found].kind;
	return PARSED;
}

/* Returns the scheme of the URL as a new string that is safe to print. */
static char *shown_scheme(const char *url)
{
	_cleanup_free_ char *scheme = xstrndup(url, strcspn(url, ":"));

	return str_visible(scheme, URL_SHOWN);
}

/* Returns a printable copy of the URL in which the user information is redacted, because it may contain a password. */
static char *shown_url(const char *url)
{
	const char *at = strrchr(url, '@'), *start = strstr(url, "://");
	_cleanup_free_ char *redacted = NULL;

	if (!at)
		return str_visible(url, URL_SHOWN);
	start = start && start < at ? start + 3 : url;
	redacted = xasprintf("%.*sxxxxx%s", (int)(start - url), url, at);
	return str_visible(redacted, URL_SHOWN);
}

static void show(struct kube_proxy *proxy, const char *source)
{
	static const char *const names[] = {
		[KUBE_PROXY_HTTP] = "http", [KUBE_PROXY_HTTPS] = "https", [KUBE_PROXY_SOCKS5] = "socks5"
	};

	proxy->shown = xasprintf("%s://%s (%s)", names[proxy->kind], proxy->address, source);
}

/* ---------------------------------------------------------------------------------------- NO_PROXY */

/* This struct stores an address in IPv6 form, so that the same code can compare IPv4 and IPv6 addresses. */
struct ip {
	unsigned char bytes[16];
	bool is_v4;
};

static bool parse_ip(const char *text, struct ip *ret_ip)
{
	static const unsigned char mapped[12] = { [10] = 0xff, [11] = 0xff };

	memcpy(ret_ip->bytes, mapped, sizeof(mapped));
	ret_ip->is_v4 = inet_pton(AF_INET, text, ret_ip->bytes + sizeof(mapped)) == 1;
	if (ret_ip->is_v4)
		return true;
	if (inet_pton(AF_INET6, text, ret_ip->bytes) != 1)
		return false;
	ret_ip->is_v4 = memcmp(ret_ip->bytes, mapped, sizeof(mapped)) == 0;
	return true;
}

static bool same_bits(const struct ip *a, const struct ip *b, size_t bits)
{
	const size_t whole = bits / 8, rest = bits % 8;

	return a->is_v4 == b->is_v4 && memcmp(a->bytes, b->bytes, whole) == 0 &&
	       (rest == 0 || (a->bytes[whole] ^ b->bytes[whole]) >> (8 - rest) == 0);
}

/*
 * Returns false if `entry` is not a CIDR range such as "10.0.0.0/8". Otherwise returns true, and sets *ret_match to
 * whether the range contains `ip`. `ip` is NULL if the server is specified by host name.
 */
static bool match_network(const char *entry, const struct ip *ip, bool *ret_match)
{
	const char *slash = strchr(entry, '/');
	_cleanup_free_ char *address = slash ? xstrndup(entry, (size_t)(slash - entry)) : NULL;
	struct ip network;
	uint64_t bits;

	if (!slash || !parse_ip(address, &network) || str_to_uint64(slash + 1, &bits) < 0 ||
	    bits > (strchr(address, ':') ? 128 : 32))
		return false;
	if (!strchr(address, ':'))
		bits += 96;
	*ret_match = ip && same_bits(&network, ip, (size_t)bits);
	return true;
}

/*
 * Splits "HOST:PORT" or "[IPv6]:PORT" into two new strings. Any other text is treated as a host, and *ret_port is then
 * "".
 */
static void split_port(const char *entry, char **ret_host, char **ret_port)
{
	const char *colon = strrchr(entry, ':');
	const bool is_v6 = *entry == '[';
	const bool splits = colon && (is_v6 ? colon > entry + 1 && colon[-1] == ']' : colon == strchr(entry, ':'));
	const size_t length = splits ? (size_t)(colon - entry) : strlen(entry);

	*ret_host = splits && is_v6 ? xstrndup(entry + 1, length - 2) : xstrndup(entry, length);
	*ret_port = xstrdup(splits ? colon + 1 : "");
}

/*
 * Returns true if the host matches the domain. "example.com" matches itself and its subdomains, whereas ".example.com"
 * and "*.example.com" match only subdomains.
 */
static bool match_domain(const char *domain, const char *host)
{
	_cleanup_free_ char *below = NULL;

	if (str_starts_with(domain, "*."))
		domain++;
	if (*domain != '.' && str_equal(domain, host))
		return true;
	below = *domain == '.' ? xstrdup(domain) : xasprintf(".%s", domain);
	return str_ends_with(host, below);
}

/* Returns true if a NO_PROXY entry matches the host and port. `host` must be in lowercase. */
static bool match_entry(const char *entry, const char *host, const char *port)
{
	_cleanup_free_ char *entry_host = NULL, *entry_port = NULL;
	struct ip ip, entry_ip;
	const bool is_ip = parse_ip(host, &ip);
	bool matches;

	if (str_equal(entry, "*"))
		return true;
	if (match_network(entry, is_ip ? &ip : NULL, &matches))
		return matches;
	split_port(entry, &entry_host, &entry_port);
	if (!*entry_host || (*entry_port && !str_equal(entry_port, port)))
		return false;
	if (parse_ip(entry_host, &entry_ip))
		return is_ip && same_bits(&entry_ip, &ip, 128);
	return match_domain(entry_host, host);
}

/* Returns a lowercase copy of the text without leading and trailing white space. */
static char *plain(const char *text)
{
	char *copy = str_trim(text, strlen(text));

	for (char *c = copy; *c; c++)
		if (*c >= 'A' && *c <= 'Z')
			*c = (char)(*c - 'A' + 'a');
	return copy;
}

static bool is_exempt(const struct server_address *address, const char *no_proxy)
{
	_cleanup_strv_ struct strv entries = STRV_INIT;
	_cleanup_free_ char *host = plain(address->host), *port = xasprintf("%u", (unsigned)address->port);

	if (address->is_loopback)
		return true;
	strv_split(&entries, no_proxy ? no_proxy : "", ',');
	for (size_t i = 0; i < entries.count; i++) {
		_cleanup_free_ char *entry = plain(entries.items[i]);

		if (*entry && match_entry(entry, host, port))
			return true;
	}
	return false;
}

/* ---------------------------------------------------------------------------------------- the choice */

static int from_proxy_url(const char *url, const char *cluster, struct kube_proxy *proxy, struct err *err)
{
	_cleanup_free_ char *name = str_visible(cluster, URL_SHOWN), *shown = NULL, *scheme = NULL, *source = NULL;
	const enum parsed parsed = parse(url, SCHEMES_OF_PROXY_URL, proxy);

	if (parsed == PARSED) {
		source = xasprintf("proxy-url of cluster \"%s\"", name);
		show(proxy, source);
		return 0;
	}
	shown = shown_url(url);
	if (parsed == IS_NO_URL)
		return err_set(err, ERR_CONFIG, "invalid 'proxy-url' \"%s\" for cluster \"%s\": could not parse: %s",
		               shown, name, shown);
	scheme = shown_scheme(url);
	return err_set(err, ERR_CONFIG,
	               "invalid 'proxy-url' \"%s\" for cluster \"%s\": unsupported scheme \"%s\", must be http, https, "
	               "or socks5",
	               shown, name, scheme);
}

/* Parses the proxy URL from an environment variable. As in Go, "HOST:PORT" without a scheme means HTTP. */
static int from_variable(const char *name, const char *url, struct kube_proxy *proxy, struct err *err)
{
	_cleanup_free_ char *shown = NULL, *scheme = NULL;
	char *with_scheme = strstr(url, "://") ? xstrdup(url) : xasprintf("http://%s", url);
	const enum parsed parsed = parse(with_scheme, SCHEMES_OF_ENVIRONMENT, proxy);

	free_secret(with_scheme);
	if (parsed == PARSED) {
		show(proxy, name);
		return 0;
	}
	if (parsed == IS_NO_URL) {
		kube_proxy_release(proxy);
		return 0;
	}
	shown = shown_url(url);
	scheme = shown_scheme(url);
	return err_set(err, ERR_CONFIG, "invalid %s \"%s\": unsupported scheme \"%s\", must be http, https, or socks5",
	               name, shown, scheme);
}

static int from_environment(const char *server, const struct kube_proxy_environment *environment,
                            struct kube_proxy *proxy, struct err *err)
{
	_cleanup_(server_address_release) struct server_address address = { 0 };
	const char *url;

	if (str_is_empty(environment->https_proxy) && str_is_empty(environment->http_proxy))
		return 0;
	if (server_address_parse(server, &address, err) < 0)
		return -1;
	url = address.https ? environment->https_proxy : environment->http_proxy;
	if (!str_is_empty(url) && !is_exempt(&address, environment->no_proxy))
		return from_variable(address.https ? "HTTPS_PROXY" : "HTTP_PROXY", url, proxy, err);
	return 0;
}

int kube_proxy_choose(const char *server, const char *proxy_url, const char *cluster,
                      const struct kube_proxy_environment *environment, struct kube_proxy *ret_proxy, struct err *err)
{
	struct kube_proxy proxy = KUBE_PROXY_INIT;
	int status = str_is_empty(proxy_url) ? from_environment(server, environment, &proxy, err)
	                                     : from_proxy_url(proxy_url, cluster, &proxy, err);

	if (status < 0)
		kube_proxy_release(&proxy);
	else
		*ret_proxy = proxy;
	return status;
}

void kube_proxy_release(struct kube_proxy *proxy)
{
	free(proxy->host);
	free(proxy->address);
	free(proxy->user);
	free_secret(proxy->password);
	free(proxy->shown);
	*proxy = (struct kube_proxy)KUBE_PROXY_INIT;
}
