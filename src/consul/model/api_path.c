#include "consul/model/api_path.h"

#include <ctype.h>

#include "util/buf.h"
#include "util/str.h"

enum { NAME_BYTES_MAX = 256, URL_BYTES_MAX = 2048 };

bool api_path_is_in(const char *text)
{
	return str_has_any(text, WORDS(API_KV_PATH, "/v1/agent/", "/v1/catalog/", "/v1/health/", "/v1/session/",
	                               "/v1/acl/", "/v1/status/", "/v1/query/", "/v1/txn"));
}

char *api_path_name(const char *text)
{
	struct buf name = BUF_TEXT;

	for (const char *at = text; *at && *at != '?' && name.len < NAME_BYTES_MAX; at++) {
		if (*at == '%' && isxdigit((unsigned char)at[1]) && isxdigit((unsigned char)at[2]) &&
		    !str_starts_with(at, "%00")) {
			buf_addc(&name, (char)strtol((char[]){ at[1], at[2], '\0' }, NULL, 16));
			at += 2;
		} else {
			buf_addc(&name, *at);
		}
	}
	return buf_detach(&name);
}

static bool is_repeatable(const char *url)
{
	return strlen(url) <= URL_BYTES_MAX && !str_has_control(url) &&
	       !str_has_any_nocase(url, WORDS("/..", "%2e", " ", "#"));
}

char *api_path_of_key(const char *url)
{
	const size_t length = strcspn(url, "?");

	if (!str_starts_with(url, API_KV_PATH) || !is_repeatable(url) ||
	    str_has_any(url + length, WORDS("recurse", "keys", "dc=", "ns=", "partition=")))
		return NULL;
	return xasprintf("%.*s?stale", (int)length, url);
}

char *api_path_of_list(const char *url)
{
	const size_t length = strcspn(url, "?");
	const bool is_of_keys = str_starts_with(url, API_KV_PATH);
	bool is_list = str_starts_with(url, "/v1/health/") || str_starts_with(url, "/v1/catalog/");
	_cleanup_strv_ struct strv parameters = STRV_INIT;
	_cleanup_buf_ struct buf path = BUF_TEXT;

	if (!is_repeatable(url))
		return NULL;
	buf_addf(&path, "%.*s?stale%s", (int)length, url, is_of_keys ? "&keys" : "");
	if (url[length])
		strv_split(&parameters, url + length + 1, '&');
	ARRAY_FOR_EACH (parameter, parameters.items, parameters.count) {
		_cleanup_free_ char *name = xstrndup(*parameter, strcspn(*parameter, "="));

		is_list |= is_of_keys && str_is_one_of(name, WORDS("recurse", "keys"));
		if (str_is_one_of(name, WORDS("dc", "ns", "partition", "peer", "tag", "filter", "node-meta", "passing",
		                              "separator")))
			buf_addf(&path, "&%s", *parameter);
	}
	return is_list ? buf_detach(&path) : NULL;
}
