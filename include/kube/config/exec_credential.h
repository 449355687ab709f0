/*
 * kube/config/exec_credential.h - encodes the input and decodes the output of kubeconfig credential plugins. Sends no
 * requests.
 *
 * The supported versions are client.authentication.k8s.io/v1 and v1beta1. A credential plugin reads its input from the
 * variable KUBERNETES_EXEC_INFO, and prints an ExecCredential on standard output. The output is secret, so error
 * messages quote only its kind and apiVersion. src/kube/rest/transport_plugin.c runs the credential plugins.
 *
 * Source: client-go pkg/apis/clientauthentication/v1, plugin/pkg/client/auth/exec, tools/clientcmd/validation.go.
 */
#ifndef KUBE_EXEC_CREDENTIAL_H
#define KUBE_EXEC_CREDENTIAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <cjson/cJSON.h>

#include "util/err.h"
#include "util/str.h"

/* This is the maximum size of a credential plugin's output, in bytes. */
#define EXEC_CREDENTIAL_MAX ((size_t)1024 * 1024)

/*
 * EXEC_CREDENTIAL_INFO is the environment variable that passes input to a credential plugin. EXEC_CREDENTIAL_EXTENSION
 * names the extension in a kubeconfig's cluster entry that holds settings for the credential plugin.
 */
#define EXEC_CREDENTIAL_INFO      "KUBERNETES_EXEC_INFO"
#define EXEC_CREDENTIAL_EXTENSION "client.authentication.k8s.io/exec"

struct kube_config;

enum exec_interactive {
	EXEC_IF_AVAILABLE, /* The credential plugin may read standard input if it is a terminal. */
	EXEC_NEVER,
	EXEC_ALWAYS, /* The credential plugin requires a terminal. */
};

/* This struct holds the users[].user.exec entry of a kubeconfig. */
struct exec_plugin {
	char *api_version;
	char *command;           /* A path if it contains '/'. Otherwise it is looked up in PATH. */
	struct strv arguments;
	struct strv environment; /* "NAME=value" */
	char *install_hint;      /* The installation hint, or NULL. It may have several lines. */
	enum exec_interactive interactive;
	bool wants_cluster;
};

/*
 * Decodes and validates an exec entry. `file` is the kubeconfig that contains the entry, and a command that contains
 * '/' is resolved relative to that file. `user` is the name of the user entry, for error messages. Fails with
 * ERR_CONFIG, using kubectl's messages.
 */
int exec_plugin_decode(const cJSON *exec, const char *file, const char *user, struct exec_plugin *ret_plugin,
		       struct err *err) __attribute__((warn_unused_result));
void exec_plugin_release(struct exec_plugin *plugin);

/*
 * Returns the value of KUBERNETES_EXEC_INFO for config->exec as a new string. The value includes the cluster
 * information if the entry sets provideClusterInfo.
 */
char *exec_credential_info(const struct kube_config *config, bool interactive) __attribute__((warn_unused_result));

/*
 * This struct holds a credential plugin's output: a token, a certificate with its key, or both. The struct owns its
 * strings.
 */
struct exec_credential {
	char *token;           /* The bearer token (secret), or NULL. */
	char *certificate_pem; /* The client certificate, or NULL. */
	char *key_pem;         /* The certificate's private key (secret), or NULL. */
	int64_t expires_at_s;  /* The expiry time, or INT64_MAX if it is unknown. */
};

#define EXEC_CREDENTIAL_NONE { 0 }

/* Decodes a credential plugin's output. Fails with ERR_CONFIG. ret_credential is not modified on failure. */
int exec_credential_decode(const struct exec_plugin *plugin, const char *text, size_t length,
			   struct exec_credential *ret_credential, struct err *err) __attribute__((warn_unused_result));

/* Wipes the secrets and frees all fields. */
void exec_credential_release(struct exec_credential *credential);

#endif
