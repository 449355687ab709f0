/* consul/model/app/settings.h - how an application is configured to reach Consul, according to the spec of its pod. Pure. */
#ifndef CONSUL_MODEL_APP_SETTINGS_H
#define CONSUL_MODEL_APP_SETTINGS_H

#include "consul/model/app/values.h"
#include "util/str.h"

struct app_settings {
	const cJSON *container; /* the one that has the address, or else the first one; borrowed from the pod */

	struct app_value address; /* unset if the spec names none */
	char *host;               /* NULL if the address is unknown; the default address if the pod has an agent */
	int64_t port;             /* 0 if the address is invalid */
	bool uses_tls;
	bool uses_grpc;     /* it is a mesh pod or a controller of HashiCorp's chart */
	bool is_full_url;   /* address alone determines the scheme, the host and the port */

	struct app_value ca_path;
	struct app_value ca; /* PEM */
	struct app_value server_name;
	bool skips_verification;
	bool has_client_certificate;
	bool has_own_trust_store; /* its library does not take a CA from the spec */

	struct app_value token;
	char *auth_method; /* with which the pod logs in, or NULL */

	char *service;  /* the name under which it registers, if the spec says so */
	bool registers; /* the spec shows that it registers a service */
};

/* Fills a struct of zeros from a pod or a template. Call it again after reading the objects that it has added. */
void app_settings_read(const cJSON *pod, struct app_objects *objects, struct app_settings *ret_settings);
void app_settings_release(struct app_settings *settings);

#endif
