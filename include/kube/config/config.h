/*
 * kube/config/config.h - which API server, as whom, in which namespace: kubeconfig files, flags, in-cluster.
 *
 * Merging, precedence and messages are kubectl's (client-go tools/clientcmd: loader.go, client_config.go,
 * validation.go). Different on purpose: --token wins over everything in the user entry, even invalid fields; auth
 * providers are not supported; and a missing username or password is an error, not a prompt. A credential plugin is
 * checked here, also against kuberc, and runs when the first request needs it (kube/rest/transport.h).
 *
 * Reads files and nothing else: environment and home directory come in through struct kube_config_inputs.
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

/* All that the result depends on. Strings are borrowed for the call; NULL means not given. */
struct kube_config_inputs {
	/* flags */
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
	const struct strv *as_groups;            /* NULL or empty: not given */
	const struct strv *as_user_extra;        /* "key=value" */

	/* environment */
	const char *env_kubeconfig;              /* $KUBECONFIG */
	const char *home;                        /* $HOME */
	const char *env_service_host;            /* $KUBERNETES_SERVICE_HOST */
	const char *env_service_port;            /* $KUBERNETES_SERVICE_PORT */
	bool stdin_is_terminal;                  /* a credential plugin may ask the user there */
	struct kube_proxy_environment env_proxy;
	struct kuberc_inputs kuberc;
	const char *service_account_dir;         /* normally /var/run/secrets/kubernetes.io/serviceaccount */
	struct kube_authorities_inputs authorities;
};

/* The outcome. Owns its strings; certificates and keys are the PEM bytes, whether they came as data or file. */
struct kube_config {
	char *server;           /* https://host:port[/prefix], without a trailing slash */
	char *namespace_name;   /* never NULL */
	char *context;          /* name of the context used, or NULL */
	char *user;             /* name of the user entry, or NULL: for error messages */
	char *ca_pem;           /* the cluster's authorities; NULL: the system's */
	char *system_ca_pem;    /* the system's, if needed; NULL: none was found (libcurl may find some) */
	struct kube_proxy proxy; /* to server */
	char *proxy_ca_pem;     /* authorities for an https proxy: the system's and the cluster's; may be NULL */
	char *tls_server_name;  /* NULL: the host of server */
	bool insecure;
	char *client_cert_pem;  /* NULL: none */
	char *client_key_pem;   /* secret */
	char *token;            /* secret; NULL: none */
	char *token_file;       /* re-read by the client about once a minute; NULL: none */
	char *username;         /* basic auth; NULL: none */
	char *password;         /* secret; not NULL with username */
	struct exec_plugin *exec; /* a credential plugin; NULL: none. There is no token then */
	cJSON *exec_config;     /* the cluster entry's settings for plugins; NULL: none */
	char *exec_proxy_url;   /* the cluster entry's proxy-url, for plugins; NULL: none */
	bool stdin_is_terminal;
	struct impersonation as;
};

#define KUBE_CONFIG_INIT { 0 }

/*
 * Loads and merges the files and flags. ERR_CONFIG (ERR_USAGE for contradicting flags) with kubectl's messages, and
 * hints. ret_config is untouched on failure.
 */
int kube_config_load(const struct kube_config_inputs *inputs, struct kube_config *ret_config, struct err *err)
	__attribute__((warn_unused_result));

/* Wipes the secrets, frees everything. */
void kube_config_release(struct kube_config *config);

#endif
