#include "consul/model/inventory/client_spec.h"

#include "consul/model/parse.h"
#include "util/buf.h"
#include "util/json.h"

#define SEPARATORS   " \t\n;"
#define NAME_LETTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_"

const cJSON *client_next_container(const cJSON *spec, const cJSON *container)
{
	const cJSON *first_init = json_first(json_get(spec, "initContainers"));

	if (container && container->next)
		return container->next;
	if (!container && first_init)
		return first_init;
	JSON_FOR_EACH (main, json_get(spec, "containers"))
		if (main == container)
			return NULL;
	return json_first(json_get(spec, "containers"));
}

/* ----------------------------------------------------------------------------------------------- flags */

static void add_words(const char *text, struct strv *words)
{
	for (text += strspn(text, SEPARATORS); *text; text += strspn(text, SEPARATORS)) {
		_cleanup_buf_ struct buf word = BUF_TEXT;

		for (; *text && !strchr(SEPARATORS, *text); text++)
			if (!strchr("\"'\\", *text))
				buf_addc(&word, *text);
		if (word.len > 0)
			strv_add(words, buf_text(&word));
	}
}

void client_flag_values(const cJSON *container, const char *const *flags, struct strv *values)
{
	static const char *const lists[] = { "command", "args" };
	_cleanup_(strv_release_secret) struct strv words = STRV_INIT;

	for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
		JSON_FOR_EACH (item, json_get(container, lists[i]))
			if (cJSON_IsString(item))
				add_words(item->valuestring, &words);
	for (size_t i = 0; i < words.count; i++) {
		const char *flag = words.items[i] + strspn(words.items[i], "-"), *end = flag + strcspn(flag, "=");
		_cleanup_free_ char *name = xstrndup(flag, (size_t)(end - flag));

		if (flag == words.items[i] || !str_is_one_of(name, flags))
			continue;
		if (*end)
			strv_add(values, end + 1);
		else if (i + 1 < words.count)
			strv_add(values, words.items[i + 1]);
	}
}

/* ------------------------------------------------------------------------------------------- addresses */

void client_server_addresses(const cJSON *spec, struct strv *addresses)
{
	static const char *const flags[] = { "retry-join", "join", "addresses", "server-address", "server-addr", NULL };
	static const char *const variables[] = { "CONSUL_ADDRESSES", "DP_CONSUL_ADDRESSES", "CONSUL_HTTP_ADDR", NULL };

	FOR_EACH_CONTAINER (container, spec) {
		client_flag_values(container, flags, addresses);
		JSON_FOR_EACH (variable, json_get(container, "env"))
			if (str_is_one_of(json_string_at(variable, "name"), variables) &&
			    !str_is_empty(json_string_at(variable, "value")))
				strv_add(addresses, json_string_at(variable, "value"));
	}
}

/* Returns whether the label ends in an ordinal, as the host name of a StatefulSet's pod does. */
static bool is_pod_label(const char *label)
{
	const char *dash = strrchr(label, '-');
	int64_t ordinal;

	return dash && (strchr(dash, '$') || str_to_int64(dash + 1, &ordinal) == 0);
}

/*
 * Returns true if `host` refers to one of the Services, which are in the namespace `home`. The host has the form
 * [POD.]SERVICE[.NAMESPACE[.svc[.DOMAIN]]]. A host without a namespace matches only if the client is in the same
 * namespace (`is_at_home`).
 */
static bool names_service(const char *host, bool is_at_home, const struct strv *services, const char *home)
{
	_cleanup_strv_ struct strv labels = STRV_INIT;

	strv_split(&labels, host, '.');
	for (size_t i = 0; i < labels.count && i < 2; i++) {
		const size_t following = labels.count - i - 1;

		if (!strv_contains(services, labels.items[i]))
			continue;
		/* Otherwise, the two labels are another Service and its namespace. */
		if (following == 0)
			return is_at_home && (i == 0 || is_pod_label(labels.items[0]));
		if (str_equal(labels.items[i + 1], home) && (following == 1 || str_equal(labels.items[i + 2], "svc")))
			return true;
	}
	return false;
}

static char *host_of(const char *address)
{
	const char *scheme = strstr(address, "://"), *start = scheme ? scheme + strlen("://") : address;

	return xstrndup(start, strcspn(start, ":/"));
}

enum address_match client_addresses_match(const struct strv *addresses, const char *pod_namespace,
                                          const struct strv *services, const char *home)
{
	bool has_unknown = addresses->count == 0;

	ARRAY_FOR_EACH (address, addresses->items, addresses->count) {
		_cleanup_free_ char *host = host_of(*address);

		if (names_service(host, str_equal(pod_namespace, home), services, home))
			return ADDRESS_HERE;
		has_unknown |= strpbrk(host, "$=[{") || parse_is_ip(host) || str_equal(host, "localhost");
	}
	return has_unknown ? ADDRESS_UNKNOWN : ADDRESS_ELSEWHERE;
}

bool client_joins_only(const cJSON *container, const char *pod_namespace, const struct strv *services, const char *home)
{
	static const char *const local[] = { ".svc.cluster.local", ".svc.cluster.local.", NULL };
	_cleanup_strv_ struct strv addresses = STRV_INIT;

	client_flag_values(container, (const char *const[]){ "retry-join", "join", NULL }, &addresses);
	ARRAY_FOR_EACH (address, addresses.items, addresses.count) {
		_cleanup_free_ char *host = host_of(*address);
		const char *domain = strstr(host, ".svc.");

		if (!names_service(host, str_equal(pod_namespace, home), services, home) ||
		    (domain && !str_is_one_of(domain, local)))
			return false;
	}
	return addresses.count > 0;
}

/* ------------------------------------------------------------------------------------------- node name */

static const char *host_name(const cJSON *pod)
{
	if (json_bool_at(pod, "spec.hostNetwork", false))
		return json_string_at(pod, "spec.nodeName");
	return json_string_at(pod, json_at(pod, "spec.hostname") ? "spec.hostname" : "metadata.name");
}

static const char *variable_value(const cJSON *pod, const cJSON *container, const char *name)
{
	const cJSON *variable = json_named(json_get(container, "env"), name);
	const char *field = json_string_at(variable, "valueFrom.fieldRef.fieldPath");

	if (!variable && str_equal_nocase(name, "HOSTNAME"))
		return host_name(pod);
	return field ? json_string_at(pod, field) : json_string_at(variable, "value");
}

/* Expands $NAME, ${NAME} and $(NAME). Returns NULL if a value is unknown. */
static char *expand(const char *text, const cJSON *pod, const cJSON *container)
{
	_cleanup_buf_ struct buf out = BUF_TEXT;

	while (*text) {
		const size_t brackets = text[0] == '$' && (text[1] == '{' || text[1] == '(');
		_cleanup_free_ char *name = NULL;
		const char *value;

		if (*text != '$') {
			buf_addc(&out, *text++);
			continue;
		}
		text += 1 + brackets;
		name = xstrndup(text, strspn(text, NAME_LETTERS));
		text += strlen(name);
		value = variable_value(pod, container, name);
		if (!value || strchr(value, '$') || (brackets && *text != '}' && *text != ')'))
			return NULL;
		buf_adds(&out, value);
		text += brackets;
	}
	return xstrdup(buf_text(&out));
}

char *client_member_name(const cJSON *pod, const cJSON *container)
{
	_cleanup_strv_ struct strv values = STRV_INIT;

	client_flag_values(container, (const char *const[]){ "node", NULL }, &values);
	if (values.count == 0)
		return xstrdup_null(host_name(pod));
	return expand(values.items[values.count - 1], pod, container);
}
