#include "cmd/common/key_files.h"

#include "util/encoding.h"
#include "util/file.h"
#include "util/mem.h"

int key_files_read_text(const char *option, const char *path, bool secret, char **ret_text, struct err *err)
{
	_cleanup_buf_ struct buf text = { .max = KEY_FILE_MAX, .secret = secret };
	_cleanup_err_ struct err binary = ERR_INIT;

	if (file_read(path, &text, err) < 0)
		return err_wrap(err, "--%s", option);
	/* Ignore an encoding error here, because the parser later reports a binary certificate with its own error. */
	if (encoding_to_utf8(&text, &binary) < 0)
		err_release(&binary);
	*ret_text = buf_detach(&text);
	return 0;
}

int key_files_read_authority(const struct authority_files *files, int64_t now_s, struct key_pair *ret, struct err *err)
{
	_cleanup_free_ char *certificate = NULL, *certificate_name = NULL, *key_name = NULL;
	_cleanup_secret_ char *key = NULL;

	if (!files->certificate && !files->key)
		return 0;
	if (!files->certificate || !files->key)
		return err_set(err, ERR_USAGE, "--tls-ca-cert and --tls-ca-key must be used together");
	certificate_name = xasprintf("--tls-ca-cert %s", files->certificate);
	key_name = xasprintf("--tls-ca-key %s", files->key);
	if (key_files_read_text("tls-ca-cert", files->certificate, false, &certificate, err) < 0 ||
	    key_files_read_text("tls-ca-key", files->key, true, &key, err) < 0)
		return -1;
	return certificate_read_authority(certificate, certificate_name, key, key_name, now_s, ret, err);
}
