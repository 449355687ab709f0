#include "tasks/backup/storage/remote_name.h"

#include <string.h>

#include "util/mem.h"
#include "util/str.h"

#define NAME_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-"

/*
 * These settings are not secret, according to rclone's documentation for S3, Google Cloud Storage, Azure, SFTP, WebDAV
 * and crypt.
 */
/* clang-format off */
static const char *const harmless[] = {
	"access_key_id", "access_tier", "account", "acl", "bucket_acl", "chunk_size", "client_id", "compartment", "domain",
	"encoding", "endpoint", "filename_encoding", "filename_encryption", "host", "list_chunk", "list_version", "location",
	"location_constraint", "max_upload_parts", "msi_client_id", "msi_mi_res_id", "msi_object_id", "namespace", "object_acl",
	"port", "profile", "project_number", "provider", "region", "remote", "role_arn", "role_session_name",
	"server_side_encryption", "share_name", "shell_type", "sse_customer_algorithm", "sse_kms_key_id", "storage_class",
	"sts_endpoint", "suffix", "tenant", "upload_concurrency", "upload_cutoff", "url", "user", "user_project", "vendor", NULL
};
/* clang-format on */

/*
 * Returns true if the setting cannot contain a secret. A harmless key is not enough: its value may be a URL with a
 * password or a signature, or another remote with its own settings.
 */
static bool is_harmless(const char *key, const char *value)
{
	if (str_equal_nocase(value, "true") || str_equal_nocase(value, "false"))
		return true;
	if (strchr(value, '?') || (strchr(value, '@') && !str_equal(key, "user")))
		return false;
	return str_is_one_of(key, harmless) || str_ends_with(key, "_file") || str_ends_with(key, "_path");
}

/*
 * Returns the setting's value at the start of `text` as a new string. An unquoted value ends at a comma or a colon, as
 * in rclone. However, a URL does not end at a colon, so that the caller also checks the part after "://" for secrets. A
 * secret in that part would be visible in the CronJob.
 */
static char *value_at(const char *text)
{
	const size_t length = strcspn(text, ",:");

	if (*text == '"' || *text == '\'')
		return xstrndup(text + 1, strcspn(text + 1, "\"'"));
	return xstrndup(text, str_starts_with(text + length, "://") ? strcspn(text, ",") : length);
}

/*
 * Fails if a setting in `remote` may contain a secret. Every ",KEY=" counts as a setting, even inside quotes or in the
 * path.
 */
static int check_settings(const char *remote, const char *option, struct err *err)
{
	for (const char *comma = strchr(remote, ','); comma; comma = strchr(comma + 1, ',')) {
		const char *begin = comma + strspn(comma, ", "), *end = begin + strspn(begin, NAME_LETTERS);
		_cleanup_free_ char *key = xstrndup(begin, (size_t)(end - begin)), *value = NULL;

		if (*end++ != '=')
			continue;
		value = value_at(end);
		if (is_harmless(key, value))
			continue;
		err_set(err, ERR_USAGE,
		        "%s: keys and passwords must be stored in the Secret that --remote-secret specifies", option);
		return err_hint(err, "the value of \"%s\" may be secret; move that setting to rclone.conf", key);
	}
	return 0;
}

int remote_name_check(const char *remote, const char *option, struct err *err)
{
	if (str_is_empty(remote))
		return 0;
	if (check_settings(remote, option, err) < 0)
		return -1;
	if (strchr("-/.", *remote) || !strchr(remote + 1, ':') || strchr(remote, '$') || str_has_control(remote) ||
	    strstr(remote, "://") == strchr(remote, ':'))
		return err_set(
		    err, ERR_USAGE,
		    "%s: invalid rclone remote \"%s\": expected a form such as s3:bucket/folder, without \"$\"", option,
		    remote);
	return 0;
}
