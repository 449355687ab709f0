/* transport_state.h - defines the transport's internal state, which the transport*.c files share. */
#ifndef KUBE_TRANSPORT_STATE_H
#define KUBE_TRANSPORT_STATE_H

#include <stdbool.h>
#include <stdint.h>

#include <openssl/evp.h>
#include <openssl/x509.h>

#include "kube/config/exec_credential.h"
#include "kube/config/server_address.h"
#include "kube/rest/transport.h"
#include "util/process.h"

/*
 * This CA directory contains no certificates. In libcurl 8.21, NULL does not disable the default CAs: it selects the
 * built-in directory, and on macOS the keychain.
 */
#define TRANSPORT_NO_CA_PATH "/dev/null"

/*
 * This struct holds the certificates and the key, which are parsed only once. If is_shared is true, every connection
 * uses these objects. Otherwise libcurl parses the PEM text for each connection, which takes a third of the handshake
 * time.
 */
struct transport_tls {
	bool is_shared;
	X509_STORE *authorities;     /* The trusted CAs. NULL with libcurl's default CAs or without verification. */
	X509 *certificate;           /* The client certificate, or NULL. */
	struct stack_st_X509 *chain; /* The remaining certificates in the client's PEM text. */
	EVP_PKEY *key;
};

/* This struct holds a credential plugin's output and its process. */
struct transport_plugin {
	struct loop *loop;
	struct loop_timer *timer; /* Starts the process from the event loop. */
	struct exec_credential credential;
	bool is_there;       /* True if `credential` is set. Reset to false after a 401. */
	unsigned generation; /* The number of credentials received so far. */
	struct process *process; /* The running credential plugin, or NULL if it is not running. */
	int64_t started_ms;
	struct kube_transport_wait *waits;
};

struct kube_transport {
	const struct kube_config *config;
	struct server_address address;
	char *url;                     /* The URL for libcurl. Its host is the name that the certificate must have. */
	struct curl_slist *connect_to; /* The real host, if it differs from the host in `url`. */
	char *user_agent;
	char *command; /* The Kubectl-Command header line, or NULL. */
	char *session;
	char *file_token;         /* The secret token read from the kubeconfig's tokenFile, or NULL. */
	int64_t file_token_at_ms; /* When the kubeconfig's tokenFile was last read. */
	CURLSH *tls_sessions;     /* A session cache, so that later connections skip the certificate exchange. */
	struct transport_tls tls;
	struct transport_plugin plugin;
};

/*
 * Parses and validates the configured certificates and key. libcurl must already be loaded. The transport_tls functions
 * are defined in transport_tls.c.
 */
int transport_tls_init(struct transport_tls *tls, const struct kube_config *config, struct err *err)
    __attribute__((warn_unused_result));
void transport_tls_release(struct transport_tls *tls);

/* Sets the certificates and the key on an easy handle, either as parsed objects or as PEM text. */
void transport_tls_apply(struct transport_tls *tls, const struct kube_config *config, CURL *easy);

/* Fails unless the certificate (with its chain) and the private key are valid and match each other. */
int transport_tls_check(const char *certificate_pem, const char *key_pem, struct err *err)
    __attribute__((warn_unused_result));

/* Sets a client certificate and its key on an easy handle. libcurl copies both. */
void transport_tls_apply_client(const char *certificate_pem, const char *key_pem, CURL *easy);

/*
 * Stops the credential plugin and frees its state. No request may be waiting. This function is defined in
 * transport_plugin.c.
 */
void transport_plugin_release(struct transport_plugin *plugin);

/* Returns the expiry time of the client certificate, or INT64_MAX if there is no client certificate. */
int64_t transport_tls_not_after_s(const struct transport_tls *tls);

#endif
