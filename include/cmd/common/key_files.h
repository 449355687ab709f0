/*
 * cmd/common/key_files.h - reads the key and certificate files that options specify. Error messages include the option
 * and the file name. These functions block only on file access.
 */
#ifndef CMD_COMMON_KEY_FILES_H
#define CMD_COMMON_KEY_FILES_H

#include <stdbool.h>
#include <stdint.h>

#include "consul/security/ca.h"
#include "util/err.h"

/* This is the maximum size of a certificate, key or settings file. */
#define KEY_FILE_MAX ((size_t)256 * 1024)

/*
 * Reads a text file into *ret_text. `option` is the option's name without the dashes. If `secret` is true, free the
 * text with free_secret.
 */
int key_files_read_text(const char *option, const char *path, bool secret, char **ret_text, struct err *err)
	__attribute__((warn_unused_result));

/* These are the values of --tls-ca-cert and --tls-ca-key. A value is NULL if its option was omitted. */
struct authority_files {
	const char *certificate;
	const char *key;
};

/*
 * Reads the CA's certificate and private key into *ret, which stays empty if neither option was specified. Fails with
 * ERR_USAGE if only one of the options was specified.
 */
int key_files_read_authority(const struct authority_files *files, int64_t now_s, struct key_pair *ret, struct err *err)
	__attribute__((warn_unused_result));

#endif
