/*
 * kube/config/kubeconfig.h - finds, reads, validates and merges kubeconfig files. kube/config/config.h combines the
 * result with the flags.
 *
 * If several files define current-context or an entry with the same name, the first file takes precedence. Fields from
 * different files are never mixed in one entry. Paths in an entry are relative to the file that contains the entry.
 * Fields named *-data are decoded, and unknown fields are ignored. The exec field is validated later, and only for the
 * selected entry.
 *
 * Source: client-go tools/clientcmd/loader.go, api/v1/types.go.
 */
#ifndef KUBE_KUBECONFIG_H
#define KUBE_KUBECONFIG_H

#include <stdbool.h>
#include <stddef.h>

#include <cjson/cJSON.h>

#include "kube/config/impersonation.h"
#include "util/err.h"
#include "util/str.h"

/*
 * These constants limit the size of a kubeconfig file in bytes, the number of entries in each of its lists, and the
 * number of files in $KUBECONFIG.
 */
#define KUBECONFIG_FILE_MAX    ((size_t)8 * 1024 * 1024)
#define KUBECONFIG_ENTRIES_MAX ((size_t)5000)
#define KUBECONFIG_FILES_MAX   ((size_t)100)
/* These are the maximum sizes, in bytes, of one certificate, key or CA bundle, and of a token file. */
#define KUBECONFIG_PEM_MAX   ((size_t)1024 * 1024)
#define KUBECONFIG_TOKEN_MAX ((size_t)64 * 1024)

/* In the following structs, a string is NULL if the field is absent or empty. */
struct kubeconfig_cluster {
	char *name;
	char *server;
	char *tls_server_name;
	char *ca_file;
	char *ca_pem; /* The decoded certificate-authority-data. */
	char *proxy_url;
	cJSON *exec_config; /* The cluster's settings for credential plugins (kube/config/exec_credential.h). */
	bool insecure;
};

struct kubeconfig_user {
	char *name;
	char *file; /* The path of the kubeconfig file that contains this entry. */
	char *cert_file;
	char *cert_pem;
	char *key_file;
	char *key_pem; /* The client's private key (secret). */
	char *token;   /* The bearer token (secret). */
	char *token_file;
	char *username;
	char *password;      /* The password for basic authentication (secret). */
	char *auth_provider; /* The auth provider's name: "" if it has none, NULL if there is no provider. */
	cJSON *exec;         /* The input for exec_plugin_decode. It may contain secrets. */
	struct impersonation as;
};

struct kubeconfig_context {
	char *name;
	char *cluster;
	char *user;
	char *namespace_name;
};

struct kubeconfig {
	char *current_context;
	struct kubeconfig_cluster *clusters;
	size_t cluster_count;
	struct kubeconfig_user *users;
	size_t user_count;
	struct kubeconfig_context *contexts;
	size_t context_count;
};

#define KUBECONFIG_INIT { 0 }

/*
 * Parses `text`, the content of the file at `path`, and adds the entries that no earlier file defined. Reads no files.
 * Fails with ERR_CONFIG ("error loading config file "PATH": …"). After a failure, config may contain some of the
 * entries, and must still be released.
 */
int kubeconfig_add(struct kubeconfig *config, const char *path, const char *text, size_t length, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Loads the kubeconfig files. If explicit_file is set, only that file is read, and it must exist. Otherwise, if
 * env_list ($KUBECONFIG) is set, the listed files are read, and empty, repeated and missing paths are skipped.
 * Otherwise HOME/.kube/config is read if it exists. It is not an error if no file is found.
 */
int kubeconfig_load(struct kubeconfig *config, const char *explicit_file, const char *env_list, const char *home,
		    struct err *err) __attribute__((warn_unused_result));

/* These functions return a borrowed pointer to the entry with the given name, or NULL. name may be NULL. */
const struct kubeconfig_cluster *kubeconfig_find_cluster(const struct kubeconfig *config, const char *name);
const struct kubeconfig_user *kubeconfig_find_user(const struct kubeconfig *config, const char *name);
const struct kubeconfig_context *kubeconfig_find_context(const struct kubeconfig *config, const char *name);

/* Wipes the secrets and frees all fields. */
void kubeconfig_release(struct kubeconfig *config);

#define _cleanup_kubeconfig_ __attribute__((cleanup(kubeconfig_release)))

#endif
