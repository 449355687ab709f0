/* Source: the templates in charts/consul of hashicorp/consul-k8s. */
#include "chart_values.h"

#include "util/format.h"
#include "util/json.h"
#include "util/yaml.h"

#define KEYS_SHOWN ((size_t)40)
#define PATH_SHOWN ((size_t)128)

#define NEEDS_CLIENT_HELM "keep it in the chart; see `kubectl consul client helm --help`"

enum conversion {
	SAME,     /* deploy takes the same value under `target`. */
	EMBEDDED, /* The same, but the chart takes the value as a string that contains YAML. */
	ALWAYS,   /* deploy always behaves as if the value were true. */
	BY_HAND,  /* The value has another structure, or could be secret. `target` says what to do. */
};

/* A row also covers the keys below its path. If two rows have the same target, the later row wins. */
static const struct equivalent {
	const char *path;
	enum conversion conversion;
	const char *target;
} equivalents[] = {
	{ "replicaCount", SAME, "replicas" },
	{ "server.replicas", SAME, "replicas" },
	{ "global.image", SAME, "image" },
	{ "server.image", SAME, "image" },
	{ "global.datacenter", SAME, "datacenter" },
	{ "global.tls.enabled", SAME, "tls" },
	{ "global.acls.manageSystemACLs", SAME, "acls" },
	{ "server.connect", SAME, "mesh" },
	{ "global.metrics.enableAgentMetrics", SAME, "metrics" },
	{ "server.storage", SAME, "storageSize" },
	{ "server.storageClass", SAME, "storageClass" },
	{ "server.exposeGossipAndRPCPorts", SAME, "nodeAddresses" },
	{ "server.priorityClassName", SAME, "priorityClassName" },
	{ "server.securityContext", SAME, "securityContext" },
	{ "server.extraLabels", SAME, "podLabels" },
	{ "global.imagePullSecrets", SAME, "imagePullSecrets" },
	{ "global.tls.serverAdditionalDNSSANs", SAME, "certificateNames" },
	{ "server.resources", EMBEDDED, "resources" },
	{ "server.nodeSelector", EMBEDDED, "nodeSelector" },
	{ "server.tolerations", EMBEDDED, "tolerations" },
	{ "global.enabled", ALWAYS, NULL },
	{ "global.gossipEncryption.autoGenerate", ALWAYS, NULL },
	{ "global.metrics.enabled", ALWAYS, NULL },
	{ "global.tls.httpsOnly", ALWAYS, NULL },
	{ "global.tls.verify", ALWAYS, NULL },
	{ "server.disruptionBudget.enabled", ALWAYS, NULL },
	{ "server.enabled", ALWAYS, NULL },
	{ "ui.enabled", ALWAYS, NULL },
	{ "global.name", BY_HAND, "use --name" },
	{ "global.enterpriseLicense", BY_HAND, "use licenseSecret" },
	{ "global.tls.caCert", BY_HAND, "use --tls-ca-cert" },
	{ "global.tls.caKey", BY_HAND, "use --tls-ca-key" },
	{ "global.tls.enableAutoEncrypt", BY_HAND, "use mesh" },
	{ "server.affinity", BY_HAND, "use affinity, without the chart's labels" },
	{ "server.topologySpreadConstraints", BY_HAND, "use topologySpreadConstraints, without the chart's labels" },
	{ "server.annotations", BY_HAND, "use podAnnotations" },
	{ "server.bootstrapExpect", BY_HAND, "omit it, because it follows replicas" },
	{ "server.extraConfig", BY_HAND, "use config" },
	{ "server.extraEnvironmentVars", BY_HAND, "use env" },
	{ "server.extraVolumes", BY_HAND, "use volumes and volumeMounts" },
	{ "server.serverCert", BY_HAND, "use certificateSecret" },
	{ "ui.ingress", BY_HAND, "use ui" },
	{ "ui.service", BY_HAND, "use ui or service" },
	{ "client", BY_HAND, "see `kubectl consul client agent --help`" },
	{ "connectInject", BY_HAND, NEEDS_CLIENT_HELM },
	{ "syncCatalog", BY_HAND, NEEDS_CLIENT_HELM },
};

/* Returns a key that is valid for HashiCorp's or Bitnami's chart but not for deploy, or NULL if there is none. */
static const char *key_of_chart(const cJSON *values)
{
	static const char *const keys[] = { "global",      "server",      "client",          "connectInject",
		                            "syncCatalog", "meshGateway", "externalServers", "replicaCount" };

	for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
		if (json_get(values, keys[i]))
			return keys[i];
	return NULL;
}

/* In the chart, "-" inherits a value. */
static bool is_unset(const cJSON *value)
{
	if (cJSON_IsString(value))
		return str_is_one_of(value->valuestring, WORDS("", "-"));
	if (cJSON_IsObject(value) || cJSON_IsArray(value))
		return !value->child;
	return !value || cJSON_IsNull(value);
}

/* Returns the value for deploy as a new item, or NULL if the row converts none, or if Helm must expand the value. */
static cJSON *convert(const struct equivalent *row, const cJSON *value)
{
	_cleanup_err_ struct err invalid = ERR_INIT;
	const char *text = cJSON_GetStringValue(value);
	cJSON *parsed = NULL;

	if (is_unset(value) || row->conversion == ALWAYS || row->conversion == BY_HAND)
		return NULL;
	if (row->conversion == SAME || !text)
		return cJSON_Duplicate(value, true);
	if (strstr(text, "{{") || yaml_parse_first(text, strlen(text), &parsed, &invalid) < 0)
		return NULL;
	return parsed;
}

static const struct equivalent *find_row(const char *path)
{
	ARRAY_FOR_EACH (row, equivalents, ARRAY_SIZE(equivalents))
		if (str_equal(row->path, path))
			return row;
	return NULL;
}

/* Lists the keys below `parent`, which is NULL at the top level, that the converted values do not cover. */
static void list_rest(const char *parent, const cJSON *object, struct strv *by_hand, struct strv *without)
{
	JSON_FOR_EACH (item, object) {
		_cleanup_free_ char *path = parent ? xasprintf("%s.%s", parent, item->string) : xstrdup(item->string);
		const struct equivalent *row = find_row(path);
		_cleanup_json_ cJSON *converted = row ? convert(row, item) : NULL;

		if (converted || is_unset(item))
			continue;
		if (!row && cJSON_IsObject(item))
			list_rest(path, item, by_hand, without);
		else if (!row || (row->conversion == ALWAYS && !cJSON_IsTrue(item)))
			strv_take(without, str_visible(path, PATH_SHOWN));
		else if (row->conversion == EMBEDDED)
			strv_addf(by_hand, "  %s: use %s", path, row->target);
		else if (row->conversion == BY_HAND && !cJSON_IsFalse(json_get(item, "enabled")))
			strv_addf(by_hand, "  %s: %s", path, row->target);
	}
}

static void add_converted(const cJSON *values, struct strv *hint)
{
	_cleanup_json_ cJSON *converted = cJSON_CreateObject();
	_cleanup_free_ char *text = NULL;

	ARRAY_FOR_EACH (row, equivalents, ARRAY_SIZE(equivalents)) {
		cJSON *value = convert(row, json_at(values, row->path));

		if (value)
			json_set(converted, row->target, value);
	}
	if (!json_first(converted))
		return;
	strv_add(hint, "the equivalent values for deploy are:");
	text = yaml_text(converted);
	for (const char *rest = text; *rest;) {
		_cleanup_free_ char *line = str_next_line(&rest), *shown = str_visible(line, 0);

		strv_addf(hint, "  %s", shown);
	}
}

int chart_values_refuse(const cJSON *values, struct err *err)
{
	_cleanup_strv_ struct strv hint = STRV_INIT, by_hand = STRV_INIT, without = STRV_INIT;
	_cleanup_free_ char *list = NULL, *lines = NULL;
	const char *key = key_of_chart(values);

	if (!key)
		return 0;
	add_converted(values, &hint);
	list_rest(NULL, values, &by_hand, &without);
	if (by_hand.count > 0)
		strv_add(&hint, "convert these keys yourself:");
	strv_add_all(&hint, &by_hand);
	list = list_first(&without, KEYS_SHOWN, ", ", " and ");
	if (without.count > 0)
		strv_addf(&hint, "found no equivalent for %s", list);
	strv_add(&hint, "deploy enables TLS and ACLs by default; to list its keys: kubectl consul explain values");
	lines = strv_join(&hint, "\n", "\n");
	err_set(err, ERR_CONFIG,
	        "this file contains values for a Helm chart (key \"%s\"), but deploy uses different keys", key);
	return err_hint(err, "%s", lines);
}
