#include "consul/model/app/guess.h"

#include <ctype.h>

#include "consul/model/api_path.h"
#include "consul/model/parse.h"
#include "consul/model/ports.h"
#include "util/json.h"

#define ALPHANUMERIC      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"
#define NAME_LETTERS      ALPHANUMERIC "._-"
#define AUTHORITY_LETTERS NAME_LETTERS ":[]"

static bool has_api_port(const char *text)
{
	return str_has_any(text, WORDS(":8500", ":8501"));
}

static bool ends_like_address(const char *name)
{
	static const char *const endings[] = {
		"host", "hostname", "addr", "address", "url", "uri", "server", "endpoint"
	};
	const size_t length = strlen(name);

	ARRAY_FOR_EACH (ending, endings, ARRAY_SIZE(endings))
		if (length >= strlen(*ending) && str_equal_nocase(name + length - strlen(*ending), *ending))
			return true;
	return false;
}

static bool is_host_or_url(const char *text)
{
	const char *separator = strstr(text, "://"), *host = separator ? separator + strlen("://") : text;
	const char *end = host + strspn(host, AUTHORITY_LETTERS);

	if (separator && !str_starts_with(text, "http://") && !str_starts_with(text, "https://"))
		return false;
	if (str_is_one_of(text, WORDS("true", "false")) || !text[strspn(text, "0123456789")])
		return false;
	return end > host && (isalnum((unsigned char)*host) || *host == '[') && (!*end || (separator && *end == '/'));
}

/*
 * Returns true if the setting seems to hold Consul's address. A value that looks like a host name is not enough,
 * because almost any word does. In addition, either the setting's name must suggest an address, or the value must
 * include a port of Consul's API.
 */
static bool is_address(const struct kube_scope *scope, const char *name, bool is_in_spec)
{
	static const char *const others[] = { "bind",  "listen",   "advertise", "join",   "grpc",     "dns",
		                              "proxy", "download", "token",     "secret", "password", "service",
		                              "check", "vault",    "metrics",   NULL };
	_cleanup_value_ struct kube_value value = { 0 };

	if (!text_mentions_consul(name) || str_has_any_nocase(name, others))
		return false;
	/*
	 * The value of a variable may come from a Secret. To avoid reading Secrets that are unrelated to Consul, such a
	 * value is looked up only if the variable's name suggests an address.
	 */
	if (!is_in_spec && !ends_like_address(name))
		return false;
	value = process_setting(scope, name);
	return value.text && is_host_or_url(value.text) && (ends_like_address(name) || has_api_port(value.text));
}

char *app_guess_address_name(const struct kube_scope *scope)
{
	_cleanup_(strv_release_secret) struct strv words = STRV_INIT;

	process_add_words(scope, &words);
	ARRAY_FOR_EACH (word, words.items, words.count) {
		_cleanup_free_ char *name = xstrndup(*word, strspn(*word, NAME_LETTERS));

		if (*name == '-' && is_address(scope, name, true))
			return TAKE(name);
	}
	ARRAY_FOR_EACH (env, scope->container->env, scope->container->env_count)
		if (is_address(scope, env->name, env->value != NULL))
			return xstrdup(env->name);
	return NULL;
}

/*
 * Returns true if the URL is a request to Consul. The prefix /v1/ is not enough, because other programs such as Vault
 * use it too.
 */
static bool is_consul_request(const char *authority, const char *path)
{
	if (str_starts_with(path, "/v1/catalog/service") || str_starts_with(path, "/v1/agent/service/"))
		return true;
	return api_path_is_in(path) &&
	       (has_api_port(authority) || (text_mentions_consul(authority) && !strstr(authority, "vault")));
}

static bool take_url(const char *line, struct app_settings *settings)
{
	for (const char *at = line; (at = strstr(at, "http")); at++) {
		const bool uses_tls = str_starts_with(at, "https://");
		_cleanup_free_ char *authority = NULL, *host = NULL;
		const char *start;
		int64_t port;

		if (!uses_tls && !str_starts_with(at, "http://"))
			continue;
		start = strstr(at, "://") + strlen("://");
		authority = xstrndup(start, strspn(start, AUTHORITY_LETTERS));
		if (!is_consul_request(authority, start + strlen(authority)))
			continue;
		host = parse_split_address(authority, &port);
		if (str_is_empty(host) || port < 0 || port > UINT16_MAX)
			continue;
		settings->host = TAKE(host);
		settings->port = port > 0 ? port : uses_tls ? 443 : 80;
		settings->uses_tls = uses_tls;
		return true;
	}
	return false;
}

/* Only lowercase words are taken, because each is sent to Consul, and must not be a password. */
static void take_prefix(const char *word, struct strv *prefixes)
{
	const char *url = strstr(word, API_KV_PATH), *value = strchr(word, '=') ? strchr(word, '=') + 1 : word;
	const char *start = url ? url + strlen(API_KV_PATH) : value;
	_cleanup_free_ char *prefix = xstrndup(start, strspn(start, "abcdefghijklmnopqrstuvwxyz0123456789_-/"));

	if (isalpha((unsigned char)*prefix) && (url || strchr(prefix, '/') || strcasestr(word, "prefix=")) &&
	    strchr("?", start[strlen(prefix)]) && prefixes->count < APP_LISTS_MAX)
		strv_add_once(prefixes, prefix);
}

static void take_metrics_word(const char *word, struct app_settings *settings)
{
	settings->reads_metrics |= strstr(word, API_METRICS_PATH) != NULL;
	settings->mentions_prometheus |= strstr(word, "prometheus") != NULL;
}

static void search_config_maps(const struct kube_contents *objects, struct app_settings *settings)
{
	static const char separators[] = " \t\r\n\"',;";

	ARRAY_FOR_EACH (object, objects->items, objects->count)
		JSON_FOR_EACH (file, str_equal(object->kind, "configmap") ? json_get(object->json, "data") : NULL)
			for (const char *at = file->valuestring; at && *at; at += strspn(at, separators)) {
				_cleanup_free_ char *word = xstrndup(at, strcspn(at, separators));

				settings->mentions_consul |= text_mentions_consul(word);
				take_metrics_word(word, settings);
				take_prefix(word, &settings->prefixes);
				at += strlen(word);
			}
}

void app_guess_address_in_commands(const struct kube_spec *spec, struct app_settings *settings)
{
	_cleanup_(strv_release_secret) struct strv words = STRV_INIT;

	ARRAY_FOR_EACH (scope, spec->scopes, spec->count) {
		process_add_words(scope, &words);
		ARRAY_FOR_EACH (env, scope->container->env, scope->container->env_count)
			strv_addf(&words, "%s=%s", env->name, env->value ? env->value : "");
	}
	ARRAY_FOR_EACH (word, words.items, words.count) {
		settings->mentions_consul |= text_mentions_consul(*word);
		take_metrics_word(*word, settings);
		take_prefix(*word, &settings->prefixes);
		if (settings->host || fact_is_yes(settings->address.is_set) || !take_url(*word, settings))
			continue;
		settings->is_guess = true;
		settings->is_complete = fact_unknown("it may have settings that its spec does not show");
	}
	search_config_maps(spec->scopes->contents, settings);
}

void app_take_address_from_log(struct app *app)
{
	struct app_settings *settings = &app->settings;

	if (settings->host || settings->address.text || settings->uses_grpc)
		return;
	for (size_t i = app->log.count; i > 0 && !settings->host; i--) {
		const char *line = app->log.lines[i - 1].words;

		if (!line || take_url(line, settings) || !fact_is_no(settings->address.is_set))
			continue;
		/* Consul's client libraries connect to the loopback address if no address is configured. */
		if (str_has_any(line, WORDS("127.0.0.1:8500", "localhost:8500", "[::1]:8500"))) {
			settings->host = xstrdup("127.0.0.1");
			settings->port = PORT_HTTP;
		}
	}
	app->has_address_from_log = settings->host != NULL;
}
