/*
 * kube/config/proxy.h - chooses the proxy for an API server. Pure.
 *
 * A cluster's proxy-url is used for every server, also on loopback (as in kubectl: with `ssh -D` that is the loopback
 * of another machine). Without it, Go's rules for the environment apply: HTTPS_PROXY for https servers, HTTP_PROXY for
 * http ones, unless the server is on loopback or in NO_PROXY. ALL_PROXY is ignored, and so are values that are not
 * URLs.
 *
 * Source: client-go tools/clientcmd/validation.go, rest/transport.go; golang.org/x/net/http/httpproxy.
 */
#ifndef KUBE_PROXY_H
#define KUBE_PROXY_H

#include "util/err.h"

enum kube_proxy_kind {
	KUBE_PROXY_NONE,
	KUBE_PROXY_HTTP,
	KUBE_PROXY_HTTPS,  /* HTTP, and TLS to the proxy itself */
	KUBE_PROXY_SOCKS5, /* the proxy resolves names */
};

/* Borrowed; NULL: not set. */
struct kube_proxy_environment {
	const char *https_proxy;
	const char *http_proxy;
	const char *no_proxy;
};

/* Owns its strings; all are NULL without a proxy. */
struct kube_proxy {
	enum kube_proxy_kind kind;
	char *host;     /* without the brackets of an IPv6 address */
	char *address;  /* HOST:PORT */
	char *user;     /* NULL: no credentials */
	char *password; /* secret; "" when there is only a user */
	char *shown;    /* "http://HOST:PORT (HTTPS_PROXY)": for messages, without credentials */
};

#define KUBE_PROXY_INIT { 0 }

/*
 * Chooses the proxy for server, an http or https URL. proxy_url is that of the cluster entry, or NULL. ERR_CONFIG
 * (which shows no password) if it is invalid, or if the environment has another scheme than http, https, socks5,
 * socks5h.
 */
int kube_proxy_choose(const char *server, const char *proxy_url, const char *cluster,
		      const struct kube_proxy_environment *environment, struct kube_proxy *ret_proxy, struct err *err)
	__attribute__((warn_unused_result));

/* Wipes the password, frees everything. */
void kube_proxy_release(struct kube_proxy *proxy);

#endif
