/* This file determines whether a line of an application's log is about Consul. */
#include "consul/model/logs/app_log.h"

#include <ctype.h>

#include "consul/model/api_path.h"
#include "consul/model/parse.h"
#include "consul/model/ports.h"

#define ADDRESS_LETTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-:[]"

enum { DNS_PORT = 53, HTTP_PORT = 80, HTTPS_PORT = 443, UNPRIVILEGED_PORT = 1024 };

bool text_mentions_consul(const char *text)
{
	while ((text = strcasestr(text, "consul"))) {
		text += strlen("consul");
		if (!isalpha((unsigned char)*text) || (text[-1] == 'l' && isupper((unsigned char)*text)))
			return true;
	}
	return false;
}

static bool follows(const char *text, const char *at, const char *const *phrases)
{
	for (; *phrases; phrases++)
		if ((size_t)(at - text) >= strlen(*phrases) && str_starts_with(at - strlen(*phrases), *phrases))
			return true;
	return false;
}

/* Tells an address from a time, and from a position in a source file. */
static bool is_address(const char *host, int64_t port)
{
	const char *ending = strrchr(host, '.');

	if (parse_is_ip(host))
		return true;
	return isalpha((unsigned char)*host) &&
	       (port >= UNPRIVILEGED_PORT || port == HTTP_PORT || port == HTTPS_PORT) &&
	       !(ending && str_is_one_of(ending, WORDS(".go", ".java", ".js", ".py", ".rb", ".rs")));
}

/* The result is unknown for the pod itself, for a resolver, and for an IP address with one of Consul's ports. */
static struct fact leads_to_consul(const struct app_log_source *source, const char *host, int64_t port,
                                   const char *text)
{
	_cleanup_free_ char *label = xstrndup(host, strcspn(host, "."));
	const bool is_local = str_equal(host, "localhost") || parse_address_is_loopback(host);
	const bool is_known =
	    str_equal(host, source->host) || (source->addresses && strv_contains(source->addresses, host));

	if (is_local && port == 0)
		return fact_unknown(NULL);
	if ((is_known || (is_local && port == PORT_HTTP && (!source->host || text_mentions_consul(text)))) &&
	    (port == 0 || port == source->port || port == source->grpc_port || port_is_consuls(port)))
		return fact_of(true);
	if (text_mentions_consul(label) &&
	    ((port == 0 && !strstr(text, "://")) || port_is_consuls(port) || api_path_is_in(text)) &&
	    !strstr(label, "vault"))
		return fact_of(true);
	if (port_is_consuls(port) && api_path_is_in(text))
		return fact_of(true);
	if (port == DNS_PORT || str_equal(host, source->own_address) ||
	    (port_is_consuls(port) && (is_local || parse_is_ip(host))))
		return fact_unknown(NULL);
	return fact_of(false);
}

static struct fact find_subject(const struct app_log_source *source, const char *text, bool *has_other_host)
{
	bool has_word = false;

	/* An address with an unexpanded variable is not one word. */
	if (source->host && strchr(source->host, '$') && strstr(text, source->host))
		return fact_of(true);
	for (const char *at = text; *(at += strcspn(at, ADDRESS_LETTERS)); at += strspn(at, ADDRESS_LETTERS)) {
		const size_t length = strspn(at, ADDRESS_LETTERS);
		const bool is_url = follows(text, at, WORDS("://"));
		int64_t port;
		_cleanup_free_ char *word = xstrndup(at, length - (strchr(".:", at[length - 1]) != NULL));
		_cleanup_free_ char *host = parse_split_address(word, &port);
		struct fact is_consul;

		if (!is_url && !is_address(host, port) && !(strchr(host, '.') && str_equal(host, source->host)) &&
		    !follows(text, at, WORDS(": lookup ", "host='", "bad address '", "resolve host: ", "ENOTFOUND "))) {
			has_word |= text_mentions_consul(word) && !follows(text, at, WORDS("/")) &&
			            !str_ends_with(host, ".consul");
			continue;
		}
		is_consul = leads_to_consul(source, host, port, text);
		*has_other_host |= fact_is_no(is_consul);
		if (fact_is_yes(is_consul) || (is_url && fact_is_no(is_consul)))
			return is_consul;
	}
	if (*has_other_host)
		return fact_of(false);
	if (str_has_any(text, WORDS("/v1/agent/", "/v1/catalog/service", "/v1/health/service/", "ACL not found",
	                            "ACL auth method", "ACL support disabled", "' lacks permission '",
	                            "token lacks permission '", "No cluster leader", "No known Consul servers",
	                            "Unexpected response code: ", "connecting to Consul agent", "Error loading CA",
	                            "Success! Data written", "egistered service: ", "No key exists at")))
		return fact_of(true);
	return has_word ? fact_unknown(NULL) : fact_of(false);
}

struct fact app_line_is_about_consul(const struct app_log_source *source, const char *text)
{
	bool has_other_host = false;

	return find_subject(source, text, &has_other_host);
}

bool app_line_names_other_host(const struct app_log_source *source, const char *text)
{
	bool has_other_host = false;

	return fact_is_no(find_subject(source, text, &has_other_host)) && has_other_host;
}
