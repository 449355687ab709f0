/*
 * cmd/common/key_files.h - files with keys and certificates that options name. Errors name option and file. Blocks on
 * files only.
 */
#ifndef CMD_COMMON_KEY_FILES_H
#define CMD_COMMON_KEY_FILES_H

#include <stdbool.h>
#include <stdint.h>

#include "consul/security/ca.h"
#include "util/err.h"

/* Largest file with a certificate, a key or settings. */
#define KEY_FILE_MAX ((size_t)256 * 1024)

/* option: without the dashes. Free a secret with free_secret. */
int key_files_read_text(const char *option, const char *path, bool secret, char **ret_text, struct err *err)
	__attribute__((warn_unused_result));

/* --tls-ca-cert and --tls-ca-key; NULL: not given. */
struct authority_files {
	const char *certificate;
	const char *key;
};

/* ret stays empty if neither was given. ERR_USAGE: only one was. */
int key_files_read_authority(const struct authority_files *files, int64_t now_s, struct key_pair *ret, struct err *err)
	__attribute__((warn_unused_result));

#endif
