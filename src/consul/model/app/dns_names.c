#include "consul/model/app/dns_names.h"

#include "util/json.h"
#include "util/str.h"

#define HOST_LETTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_."

enum { HOST_MAX = 200 };

bool dns_is_consul_name(const char *host, const char *domain)
{
	static const char *const kinds[] = { ".service.", ".node.", ".query.", ".connect.", ".virtual.", NULL };
	_cleanup_free_ char *suffix = xasprintf(".%s", domain), *absolute = xasprintf(".%s.", domain);

	return *host != '.' && !strstr(host, "..") && str_has_any(host, kinds) &&
	       (str_ends_with(host, suffix) || str_ends_with(host, absolute));
}

char *dns_find_consul_name(const char *text, const char *domain)
{
	const char *const start = text;

	for (text += strcspn(text, HOST_LETTERS); *text; text += strcspn(text, HOST_LETTERS)) {
		/* A word that directly follows a variable or an escape sequence is only part of a name. */
		const bool is_partial = text > start && strchr("$})%\\", text[-1]);
		const size_t length = strspn(text, HOST_LETTERS);
		_cleanup_free_ char *word = xstrndup(text, length - (text[length - 1] == '.'));

		if (!is_partial && length <= HOST_MAX && dns_is_consul_name(word, domain))
			return TAKE(word);
		text += length;
	}
	return NULL;
}

static void split_words(const char *line, struct strv *words)
{
	for (line += strspn(line, " \t\r,"); *line && *line != '#'; line += strspn(line, " \t\r,")) {
		const size_t length = strchr("{}", *line) ? 1 : strcspn(line, " \t\r,{}");

		strv_take(words, xstrndup(line, length));
		line += length;
	}
}

/*
 * Returns true if a word of a Corefile refers to zone. The word can have a scheme and a port, as in "dns://consul.:53".
 */
static bool is_zone(const char *word, const char *zone)
{
	const char *start = strstr(word, "://") ? strstr(word, "://") + strlen("://") : word;
	const size_t length = strcspn(start, ":");
	_cleanup_free_ char *name = xstrndup(start, length - (length > 1 && start[length - 1] == '.'));

	return str_equal_nocase(name, zone);
}

static char *forwarder_in_corefile(const char *text, const char *zone)
{
	bool is_in_zone = false;
	int depth = 0;

	while (*text) {
		_cleanup_free_ char *line = str_next_line(&text);
		_cleanup_strv_ struct strv words = STRV_INIT;

		split_words(line, &words);
		for (size_t i = 0; i < words.count; i++) {
			const char *word = words.items[i];

			if (str_equal(word, "{")) {
				depth++;
			} else if (str_equal(word, "}")) {
				depth--;
				is_in_zone &= depth > 0;
			} else if ((str_equal(word, "forward") || str_equal(word, "proxy")) && i + 2 < words.count) {
				if (str_equal(words.items[i + 1], ".") ? is_in_zone : is_zone(words.items[i + 1], zone))
					return xstrdup(words.items[i + 2]);
				i += 2;
			} else if (depth == 0) {
				is_in_zone |= is_zone(word, zone);
			}
		}
	}
	return NULL;
}

/*
 * Returns the forwarder in a kube-dns ConfigMap. kube-dns is configured in JSON: stubDomains maps each domain to a list
 * of addresses, and upstreamNameservers is a single list.
 */
static char *forwarder_in_kube_dns(const cJSON *data, const char *zone)
{
	const bool is_root = str_equal(zone, ".");
	const char *text = json_string_at(data, is_root ? "upstreamNameservers" : "stubDomains");
	_cleanup_json_ cJSON *json = text ? json_parse_or_null(text, strlen(text)) : NULL;

	return xstrdup_null(cJSON_GetStringValue(json_first(is_root ? json : json_get(json, zone))));
}

char *dns_forwarder_of(const cJSON *config_map, const char *zone)
{
	const cJSON *data = json_get(config_map, "data");
	char *address = forwarder_in_kube_dns(data, zone);

	JSON_FOR_EACH (file, data)
		if (!address && cJSON_IsString(file))
			address = forwarder_in_corefile(file->valuestring, zone);
	return address;
}
