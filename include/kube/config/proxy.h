/*
 * kube/config/proxy.h - chooses the proxy for an API server. Sends no requests.
 *
 * A cluster entry's proxy-url is always used, even for a loopback address. kubectl does the same, because with `ssh -D`
 * the loopback address refers to another machine.
 *
 * Without proxy-url, Go's rules for environment variables apply. HTTPS_PROXY is used for HTTPS servers and HTTP_PROXY
 * for HTTP servers, unless the server has a loopback address or is listed in NO_PROXY. A value without a scheme means
 * an HTTP proxy. ALL_PROXY and values that cannot be parsed are ignored.
 *
 * Source: client-go tools/clientcmd/validation.go, rest/transport.go; golang.org/x/net/http/httpproxy.
 */
#ifndef KUBE_PROXY_H
#define KUBE_PROXY_H

#include "util/err.h"

enum kube_proxy_kind {
	KUBE_PROXY_NONE,
	KUBE_PROXY_HTTP,
	KUBE_PROXY_HTTPS,  /* An HTTP proxy that is reached over TLS. */
	KUBE_PROXY_SOCKS5, /* A SOCKS5 proxy, which also resolves host names. */
};

/* The strings in this struct are borrowed. NULL means that the variable is not set. */
struct kube_proxy_environment {
	const char *https_proxy;
	const char *http_proxy;
	const char *no_proxy;
};

/* This struct describes a proxy, and owns its strings. All strings are NULL if no proxy is used. */
struct kube_proxy {
	enum kube_proxy_kind kind;
	char *host;     /* The host. An IPv6 address has no brackets. */
	char *address;  /* HOST:PORT */
	char *user;     /* NULL if the proxy URL has no credentials. */
	char *password; /* The password (secret), or "" if the URL has only a user name. */
	char *shown;    /* A description for messages, without credentials: "http://HOST:PORT (HTTPS_PROXY)". */
};

#define KUBE_PROXY_INIT { 0 }

/*
 * Chooses the proxy for `server`, which is an HTTP or HTTPS URL. proxy_url is the cluster entry's proxy-url, or NULL.
 * Fails with ERR_CONFIG if proxy_url is invalid, or if the environment variable uses a scheme other than http, https,
 * socks5 or socks5h. Error messages never contain the password.
 */
int kube_proxy_choose(const char *server, const char *proxy_url, const char *cluster,
		      const struct kube_proxy_environment *environment, struct kube_proxy *ret_proxy, struct err *err)
	__attribute__((warn_unused_result));

/* Wipes the password and frees all fields. */
void kube_proxy_release(struct kube_proxy *proxy);

#endif
