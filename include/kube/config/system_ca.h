/*
 * kube/config/system_ca.h - the certificate authorities that the system trusts, for a cluster entry without one.
 *
 * A distribution's libcurl knows where its distribution keeps them; a static binary does not. The places and the
 * environment variables are Go's (crypto/x509: root_unix.go, root_linux.go), and so kubectl's.
 */
#ifndef KUBE_CONFIG_SYSTEM_CA_H
#define KUBE_CONFIG_SYSTEM_CA_H

#include <stddef.h>

/* Where to look. All strings are borrowed for the call. */
struct kube_authorities_inputs {
	const char *env_file; /* $SSL_CERT_FILE: read instead of the usual files; NULL: not set */
	const char *env_dir;  /* $SSL_CERT_DIR: read instead of the usual directories, separated by ':' */
	const char *root;     /* the root of the usual places: normally "/"; NULL: ignore them */
};

/* Most bytes that are read. */
#define KUBE_SYSTEM_CA_MAX ((size_t)4 * 1024 * 1024)

/*
 * The certificates, PEM, one after the other; a new string; NULL: none. They are those of the first file that has any;
 * if there is none, or env_dir is set, those of the first directory that has any (env_dir: of all). Skips what cannot
 * be read.
 */
char *kube_system_ca_read(const struct kube_authorities_inputs *inputs) __attribute__((warn_unused_result, nonnull));

#endif
