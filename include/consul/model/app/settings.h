/* consul/model/app/settings.h - reads an application's Consul connection settings from its pod spec. Pure. */
#ifndef CONSUL_MODEL_APP_SETTINGS_H
#define CONSUL_MODEL_APP_SETTINGS_H

#include "consul/model/settings/process.h"
#include "util/str.h"

/* Go and OpenSSL trust the CAs in the file that this variable names, in addition to those in their CA directory. */
#define APP_SYSTEM_CA "SSL_CERT_FILE"

struct app_settings {
	/*
	 * The container that has the address setting, borrowed. If there is none, this is the first container, or the
	 * second one if the first runs a Consul agent.
	 */
	const cJSON *container;
	struct fact is_complete; /* Unknown if the program may have other settings than the following ones. */
	bool mentions_consul;    /* A command, variable or ConfigMap of the pod has the word "consul". */
	bool reads_metrics;      /* One of those has the path of the agent's metrics. */
	bool mentions_prometheus;
	bool is_guess;           /* The plugin does not know the name of the address setting. */

	struct kube_value address; /* Unset if the pod spec contains no address. */
	char *host;               /* NULL if unknown. Defaults to 127.0.0.1 if the pod runs an agent. */
	int64_t port;             /* 0 if the address is unknown or invalid */
	int64_t grpc_port;        /* The port in CONSUL_GRPC_ADDR, which a proxy uses in addition, or 0. */
	bool uses_tls;
	/* The client connects to Consul over gRPC, as mesh pods and the controllers of HashiCorp's chart do. */
	bool uses_grpc;
	bool is_full_url;   /* The client takes the scheme, host and port from a URL in the address setting. */

	struct kube_value ca_path;
	struct kube_value ca; /* PEM */
	struct kube_value server_name;
	bool skips_verification;
	bool has_client_certificate;

	struct kube_value token;
	bool may_have_other_token;
	bool is_token_guessed; /* No setting names the token, but it is the only one of Consul's tokens that the pod has. */
	struct strv prefixes; /* The words in commands, variables and ConfigMaps that resemble a prefix of keys. */
	char *auth_method; /* The auth method with which the pod logs in, or NULL. */

	char *service;  /* The service name that the application registers, if the spec shows it. */
	bool registers; /* The spec shows that the application registers a service. */
};

/*
 * Reads the application's Consul settings from a pod or a pod template into ret_settings, which must be zeroed. If a
 * setting refers to a Secret or ConfigMap that is not in `objects`, adds an entry for that object. The caller must then
 * read the added objects, release the settings, and call this function again.
 */
void app_settings_read(const cJSON *pod, struct kube_contents *objects, struct app_settings *ret_settings);
void app_settings_release(struct app_settings *settings);

#endif
