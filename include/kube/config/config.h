/*
 * kube/config/config.h - determines the API server, the credentials and the namespace from kubeconfig files, flags or
 * the pod's service account.
 *
 * The merging rules, precedence and messages follow kubectl (client-go tools/clientcmd: loader.go, client_config.go,
 * validation.go), with three deliberate differences. --token overrides all credentials in the user entry, even invalid
 * ones. Auth providers are not supported. A missing username or password causes an error instead of a prompt.
 *
 * This module validates a credential plugin and checks it against kuberc. The credential plugin runs when the first
 * request needs it (kube/rest/transport.h).
 *
 * This module only reads files. The caller passes the environment and the home directory in struct kube_config_inputs.
 */
#ifndef KUBE_CONFIG_H
#define KUBE_CONFIG_H

#include <stdbool.h>

#include <cjson/cJSON.h>

#include "kube/config/exec_credential.h"
#include "kube/config/impersonation.h"
#include "kube/config/kuberc.h"
#include "kube/config/proxy.h"
#include "kube/config/system_ca.h"
#include "util/err.h"
#include "util/str.h"

/*
 * This struct holds all inputs of kube_config_load. The strings are borrowed for the duration of the call, and NULL
 * means that a value was not specified.
 */
struct kube_config_inputs {
	/* These fields come from command-line flags. */
	const char *kubeconfig;
	const char *context;
	const char *cluster;
	const char *user;
	const char *namespace_name;
	const char *server;
	const char *token;
	const char *certificate_authority;
	const char *client_certificate;
	const char *client_key;
	const char *tls_server_name;
	bool insecure_skip_tls_verify;
	const char *username;
	const char *password;
	const char *as;
	const char *as_uid;
	const struct strv *as_groups;            /* NULL or empty if the flag was not specified. */
	const struct strv *as_user_extra;        /* "key=value" */

	/* These fields come from the environment. */
	const char *env_kubeconfig;              /* $KUBECONFIG */
	const char *home;                        /* $HOME */
	const char *env_service_host;            /* $KUBERNETES_SERVICE_HOST */
	const char *env_service_port;            /* $KUBERNETES_SERVICE_PORT */
	bool stdin_is_terminal;                  /* If true, a credential plugin may prompt the user. */
	struct kube_proxy_environment env_proxy;
	struct kuberc_inputs kuberc;
	const char *service_account_dir;         /* normally /var/run/secrets/kubernetes.io/serviceaccount */
	struct kube_authorities_inputs authorities;
};

/*
 * This struct holds the resolved configuration, and owns its strings. Certificates and keys are stored as PEM text,
 * whether the kubeconfig embeds them or refers to a file.
 */
struct kube_config {
	char *server;           /* https://host:port[/prefix], without a trailing slash */
	char *namespace_name;   /* Never NULL. */
	char *context;          /* The name of the selected context, or NULL. */
	char *user;             /* The name of the user entry, for error messages. May be NULL. */
	char *ca_pem;           /* The cluster's CA certificates, or NULL to use the system CAs. */
	char *system_ca_pem;    /* The system CAs. NULL if not needed or not found (libcurl may find some). */
	struct kube_proxy proxy; /* The proxy through which the API server is reached. */
	char *proxy_ca_pem;     /* The system and cluster CAs, for verifying an HTTPS proxy. May be NULL. */
	char *tls_server_name;  /* NULL to use the host name in the server URL. */
	bool insecure;
	char *client_cert_pem;  /* NULL if there is no client certificate. */
	char *client_key_pem;   /* The client's private key (secret). */
	char *token;            /* The bearer token (secret), or NULL. */
	char *token_file;       /* A token file that the client rereads about once a minute, or NULL. */
	char *username;         /* The username for basic authentication, or NULL. */
	char *password;         /* The password (secret). Always set if username is set. */
	struct exec_plugin *exec; /* The credential plugin, or NULL. If it is set, token is NULL. */
	cJSON *exec_config;     /* The cluster entry's settings for credential plugins, or NULL. */
	char *exec_proxy_url;   /* The cluster entry's proxy-url, passed to credential plugins, or NULL. */
	bool stdin_is_terminal;
	struct impersonation as;
};

#define KUBE_CONFIG_INIT { 0 }

/*
 * Loads and merges the kubeconfig files and the flags. Fails with ERR_CONFIG, with ERR_USAGE if flags are invalid or
 * contradict each other, or with ERR_TOO_LARGE if a size limit is exceeded. The errors use kubectl's messages and add
 * hints. ret_config is not modified on failure.
 */
int kube_config_load(const struct kube_config_inputs *inputs, struct kube_config *ret_config, struct err *err)
	__attribute__((warn_unused_result));

/* Wipes the secrets and frees all fields. */
void kube_config_release(struct kube_config *config);

#endif
