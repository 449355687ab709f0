/*
 * kube/config/system_ca.h - reads the CA certificates that the system trusts, for cluster entries that specify no CA.
 *
 * A distribution's libcurl knows where that distribution stores the certificates, but a static binary does not. This
 * module uses the same paths and environment variables as Go (crypto/x509: root_unix.go, root_linux.go), and therefore
 * as kubectl.
 */
#ifndef KUBE_CONFIG_SYSTEM_CA_H
#define KUBE_CONFIG_SYSTEM_CA_H

#include <stddef.h>

/* This struct specifies where to look for certificates. All strings are borrowed for the duration of the call. */
struct kube_authorities_inputs {
	const char *env_file; /* $SSL_CERT_FILE, which replaces the default files, or NULL. */
	const char *env_dir;  /* $SSL_CERT_DIR, a ':'-separated list that replaces the default directories. */
	const char *root;     /* The prefix of the default paths, normally "/". NULL skips the default paths. */
};

/* This is the maximum total size of the certificates, in bytes. */
#define KUBE_SYSTEM_CA_MAX ((size_t)4 * 1024 * 1024)

/*
 * Returns the concatenated PEM certificates as a new string, or NULL if none were found. They are collected in two
 * steps, which skip unreadable files and directories:
 * 1. Read env_file if it is set. Otherwise, read the first default file that contains certificates.
 * 2. Add all directories in env_dir if it is set. Otherwise, if step 1 found nothing, read the first default directory
 *    that contains certificates.
 */
char *kube_system_ca_read(const struct kube_authorities_inputs *inputs) __attribute__((warn_unused_result, nonnull));

#endif
