/* This file validates the settings of include/consul/manifest/manifest.h: names, quantities and image references. */
#include "consul/manifest/manifest.h"

#include <arpa/inet.h>
#include <inttypes.h>
#include <math.h>

#include "consul/model/image_reference.h"
#include "consul/manifest/user_config.h"
#include "consul/model/diagnostics.h"
#include "consul/model/parse.h"
#include "kube/objects/quota.h"
#include "util/format.h"
#include "util/json.h"

enum {
	LABEL_MAX = 63,      /* the maximum length of a DNS label */
	NAME_MAX_BYTES = 52, /* leaves room for "-gossip" or a pod's revision hash within 63 characters */
	SUBDOMAIN_MAX = 253,
	REPLICAS_WISE_MAX = 7,
	STORAGE_SMALLEST = 1 << 20, /* in bytes; a smaller size means that the unit was forgotten */
};

#define DIGITS  "0123456789"
#define LETTERS "abcdefghijklmnopqrstuvwxyz"

/* Returns true for an RFC 1123 label: lowercase letters, digits and '-', where '-' is neither first nor last. */
static bool is_label(const char *text, size_t length)
{
	return length > 0 && length <= LABEL_MAX && strspn(text, LETTERS DIGITS "-") >= length && text[0] != '-' &&
	       text[length - 1] != '-';
}

/* Returns true if text consists of DNS labels separated by dots. */
static bool is_subdomain(const char *text)
{
	if (strlen(text) > SUBDOMAIN_MAX)
		return false;
	for (;;) {
		size_t length = strcspn(text, ".");

		if (!is_label(text, length))
			return false;
		if (!text[length])
			return true;
		text += length + 1;
	}
}

char *manifest_certificate_name(const char *text)
{
	const int family = strchr(text, ':') ? AF_INET6 : AF_INET;
	char address[INET6_ADDRSTRLEN];
	struct in6_addr bytes;

	if (inet_pton(family, text, &bytes) == 1 && inet_ntop(family, &bytes, address, sizeof(address)))
		return xstrdup(address);
	if (text[strspn(text, DIGITS ".")] == '\0' || !is_subdomain(str_starts_with(text, "*.") ? text + 2 : text))
		return NULL;
	return xstrdup(text);
}

/*
 * Returns true for a datacenter name that Consul accepts. Uppercase is rejected, because Consul would convert it to
 * lowercase.
 */
static bool is_datacenter(const char *text)
{
	size_t length = strlen(text);

	return length > 0 && length <= LABEL_MAX && strspn(text, LETTERS DIGITS "_-") == length;
}

bool manifest_same_quantity(const char *a, const char *b)
{
	double left = kube_quantity(a), right = kube_quantity(b);

	return str_equal(a, b) || (left >= 0 && left >= right && left <= right);
}

static int bad(struct err *err, const char *option, const char *value, const char *what)
{
	_cleanup_free_ char *shown = str_visible(value, LABEL_MAX + 1);

	err_set(err, ERR_USAGE, "invalid value \"%s\" for --%s: %s", shown, option, what);
	return err_set_cause(err, ERR_CAUSE_OPTION, option);
}

static int check_names(const struct manifest_settings *settings, struct err *err)
{
	if (!is_label(settings->namespace_name, strlen(settings->namespace_name)))
		return bad(err, "namespace", settings->namespace_name,
		           "use lowercase letters, digits and '-', at most 63 characters");
	if (!is_label(settings->name, strlen(settings->name)) || strspn(settings->name, LETTERS) == 0 ||
	    strlen(settings->name) > NAME_MAX_BYTES)
		return bad(err, "name", settings->name,
		           "use lowercase letters, digits and '-', at most 52 characters, and start with a letter");
	if (!is_datacenter(settings->datacenter))
		return bad(err, "datacenter", settings->datacenter,
		           "use lowercase letters, digits, '-' and '_', at most 63 characters");
	return 0;
}

static int check_storage(const struct manifest_settings *settings, struct err *err)
{
	double bytes = kube_quantity(settings->storage_size);

	if (bytes < 0)
		return bad(err, "storage-size", settings->storage_size, "use a number with a unit, such as 10Gi");
	if (bytes < STORAGE_SMALLEST)
		return bad(err, "storage-size", settings->storage_size,
		           "too small for Consul's data; specify the size with the unit Mi, Gi or Ti, such as 10Gi");
	if (!str_is_empty(settings->storage_class) && !is_subdomain(settings->storage_class))
		return bad(err, "storage-class", settings->storage_class, "use lowercase letters, digits, '-' and '.'");
	return 0;
}

int manifest_check(const struct manifest_settings *settings, struct err *err)
{
	_cleanup_err_ struct err problem = ERR_INIT;

	if (check_names(settings, err) < 0)
		return -1;
	if (settings->replicas < 1 || settings->replicas > MANIFEST_REPLICAS_MAX)
		return err_set(err, ERR_USAGE,
		               "invalid value \"%" PRId64 "\" for --replicas: use 1 to %d servers, usually 3 or 5",
		               settings->replicas, MANIFEST_REPLICAS_MAX);
	if (image_reference_check(settings->image, &problem) < 0)
		return bad(err, "image", settings->image, problem.message);
	if (settings->license_secret && !is_subdomain(settings->license_secret))
		return bad(err, "license-secret", settings->license_secret,
		           "use lowercase letters, digits, '-' and '.'");
	return check_storage(settings, err);
}

/*
 * Since Consul 1.20, new servers use the write-ahead log (WAL) by default. The WAL allocates each segment at its full
 * size, and creates the next segment before it deletes the previous one (hashicorp/raft-wal). The file system and
 * snapshots also need space.
 */
enum { WAL_MINOR = 20, WAL_SEGMENTS_MIN = 3 };

int manifest_check_volume(const struct manifest_settings *settings, struct err *err)
{
	_cleanup_json_ cJSON *backend = user_config_at(settings->extra, "raft_logstore.backend");
	_cleanup_json_ cJSON *segment = user_config_at(settings->extra, "raft_logstore.wal.segment_size_mb");
	_cleanup_free_ char *tag = image_reference_tag(settings->image), *what = NULL;
	bool has_wal = backend ? str_equal(cJSON_GetStringValue(backend), "wal")
	                       : tag && parse_version_minor(tag + (*tag == 'v')) >= WAL_MINOR;
	double mebibytes = cJSON_IsNumber(segment) ? segment->valuedouble : WAL_SEGMENT_MIB;

	if (!has_wal || kube_quantity(settings->storage_size) >= WAL_SEGMENTS_MIN * mebibytes * 0x1p20)
		return 0;
	what = xasprintf(
	    "Consul allocates its Raft log in files of %.0f MiB, and needs space for three of them; use %.0fGi or more",
	    mebibytes, ceil(WAL_SEGMENTS_MIN * mebibytes / 1024));
	return bad(err, "storage-size", settings->storage_size, what);
}

void manifest_warn_replicas(int64_t replicas, struct strv *warnings)
{
	int64_t tolerated = (replicas - 1) / 2;

	if (replicas < 3)
		strv_addf(warnings, "%" PRId64 " server%s tolerate%s no failure; use at least 3 to tolerate one",
		          replicas, PLURAL(replicas), replicas == 1 ? "s" : "");
	else if (replicas % 2 == 0)
		strv_addf(warnings,
		          "%" PRId64 " servers tolerate %" PRId64 " failure%s, the same as %" PRId64
		          " servers; use an odd number",
		          replicas, tolerated, PLURAL(tolerated), replicas - 1);
	if (replicas > REPLICAS_WISE_MAX)
		strv_addf(warnings,
		          "every write must wait for a majority of the %" PRId64
		          " servers; using more than %d servers only makes writes slower",
		          replicas, (int)REPLICAS_WISE_MAX);
}
