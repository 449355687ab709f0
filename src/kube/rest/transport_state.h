/*
 * transport_state.h - what transport*.c share: the transport and its parts.
 */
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
 * Certificates and key, parsed once. is_shared: every connection uses these objects. Else libcurl parses the PEM for
 * each connection, which takes a third of the time of a handshake.
 */
struct transport_tls {
	bool is_shared;
	X509_STORE *authorities;     /* NULL: the system's, or none when insecure */
	X509 *certificate;           /* of the client; NULL: none */
	struct stack_st_X509 *chain; /* the other certificates in its PEM */
	EVP_PKEY *key;
};

/* A credential plugin: its output, and its process. */
struct transport_plugin {
	struct loop *loop;
	struct loop_timer *timer; /* starts it, from the loop */
	struct exec_credential credential;
	bool is_there;       /* there is a credential; false again after a 401 */
	unsigned generation; /* the number of credentials so far */
	struct process *process; /* NULL: not running */
	int64_t started_ms;
	struct kube_transport_wait *waits;
};

struct kube_transport {
	const struct kube_config *config;
	struct server_address address;
	char *url;                     /* for libcurl: with the host of the expected certificate */
	struct curl_slist *connect_to; /* if another host must be connected to */
	char *user_agent;
	char *command; /* NULL: none */
	char *session;
	char *file_token;         /* secret; the token file's content, or NULL */
	int64_t file_token_at_ms; /* when it was read */
	CURLSH *tls_sessions;     /* later connections resume a session, which saves both sides the certificates */
	struct transport_tls tls;
	struct transport_plugin plugin;
};

/* transport_tls.c. Parses and checks the config's certificates and key; needs libcurl. */
int transport_tls_init(struct transport_tls *tls, const struct kube_config *config, struct err *err)
    __attribute__((warn_unused_result));
void transport_tls_release(struct transport_tls *tls);

/* Sets them in an easy handle, as objects or as PEM. */
void transport_tls_apply(struct transport_tls *tls, const struct kube_config *config, CURL *easy);

/* Fails unless the certificate (with its chain) and the key fit together. */
int transport_tls_check(const char *certificate_pem, const char *key_pem, struct err *err)
    __attribute__((warn_unused_result));

/* Sets them in an easy handle, copied by libcurl. */
void transport_tls_apply_client(const char *certificate_pem, const char *key_pem, CURL *easy);

/* transport_plugin.c. No request may be waiting. */
void transport_plugin_release(struct transport_plugin *plugin);

/* When the client certificate expires; INT64_MAX: there is none. */
int64_t transport_tls_not_after_s(const struct transport_tls *tls);

#endif
