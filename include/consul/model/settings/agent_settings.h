/*
 * consul/model/settings/agent_settings.h - derives the settings of a Consul agent from its pod and ConfigMaps. Pure.
 *
 * The settings show whether a pod runs a Consul server, in which container, where its API listens, and where it stores
 * its data. If the agent itself has responded (consul/model/agent_view.h), prefer that response.
 *
 * The module reads the same sources as Consul. consul/model/settings/agent_command.h handles the
 * command, args, scripts, environment and entrypoints. consul/model/settings/agent_files.h handles files in volumes.
 * agent_settings.c describes the order of precedence.
 */
#ifndef CONSUL_AGENT_SETTINGS_H
#define CONSUL_AGENT_SETTINGS_H

#include <stdbool.h>
#include <stdint.h>

#include <cjson/cJSON.h>

#include "consul/model/settings/agent_files.h"
#include "util/str.h"

enum agent_kind {
	AGENT_UNKNOWN, /* The kind depends on the image, a Secret, or a ConfigMap that was not read. */
	AGENT_NONE,    /* no container starts a Consul agent */
	AGENT_CLIENT,
	AGENT_SERVER,
};

/* This struct holds the settings of one agent. It owns its strings, and borrows container from the pod or template. */
struct agent_settings {
	enum agent_kind kind;
	const struct kube_container *container; /* The container in which the agent runs, or NULL if unknown. */
	bool is_agent;       /* That container is known to start a Consul agent, whether client or server. */
	bool in_memory;      /* The agent runs with -dev, and keeps its data in memory. */
	bool has_mesh;       /* The configuration enables the service mesh. */

	int64_t http_port;   /* 0 if HTTP is disabled or the port is unknown. Guessed if not configured. */
	int64_t https_port;  /* 0 if HTTPS is disabled or the port is unknown. Guessed if not configured. */
	bool prefers_https;  /* The container's own CONSUL_HTTP_ADDR uses HTTPS. */
	bool on_pod_address; /* the API listens on the pod's address, not on the loopback address */
	bool wants_certificate; /* HTTPS requires a client certificate, signed by ca_file */
	bool cli_needs_address; /* The container's environment does not point the consul command to the agent. */
	bool cli_has_certificate; /* The container's environment specifies a client certificate. */
	char *ca_file;       /* This, cert_file and key_file are paths in the container, or NULL if unknown. */
	char *cert_file;
	char *key_file;

	char *data_dir;      /* NULL if unknown. */
	int64_t expect;      /* bootstrap_expect, or 0 if it is not set, or -1 if it is known only at run time. */
	char *expect_place;  /* Where it is set, such as "server.json in configmap/registry", or NULL. */

	struct strv missing; /* The ConfigMaps that contain configuration but were not read. */
};

#define AGENT_SETTINGS_INIT { 0 }

/*
 * These functions read the agent's settings from a pod template or a pod into ret, which must be AGENT_SETTINGS_INIT.
 * If several containers run agents, the server is chosen. config_maps is an array of ConfigMaps, or NULL.
 */
void agent_settings_of_set(const struct kube_statefulset *set, const cJSON *config_maps, struct agent_settings *ret);
void agent_settings_of_pod(const struct kube_pod *pod, const cJSON *config_maps, struct agent_settings *ret);

struct setting_list {
	/*
	 * Every setting, under a name such as "acl.enabled". This object can contain secrets. A member has its "value",
	 * and its source: a "flag", a "variable", or a "file" with its "object" and "isSecret". It has "mayBeOverridden"
	 * if a later file was not read. Flags other than -hcl and -encrypt have no value.
	 */
	cJSON *settings;
	cJSON *config_entries; /* The entries of config_entries.bootstrap in all files, in the same form, as an array. */
	struct strv unread_maps, unread_secrets; /* The names of the objects that may contain more settings. */
	bool is_complete;
};

struct setting_list agent_settings_list(const struct agent_volumes *where) __attribute__((warn_unused_result));
void setting_list_release(struct setting_list *list);

#define _cleanup_setting_list_ _cleanup_(setting_list_release)

/* This is the port and protocol of the agent's HTTP API in the pod. */
struct agent_endpoint {
	uint16_t port;
	bool https;
};
struct agent_endpoint agent_endpoint_of(const struct agent_settings *agent);

/*
 * Returns the endpoint at which the agent presents its certificate. This is the HTTPS port, even if other requests use
 * plain HTTP. If the settings have no HTTPS port, https is false in the result.
 */
struct agent_endpoint agent_certificate_endpoint_of(const struct agent_settings *agent);

/*
 * Adds to ret the variables that the consul command needs but the container's environment lacks, such as
 * "CONSUL_HTTP_ADDR=…". Most containers need none. pod_ip is NULL if it is unknown.
 */
void agent_cli_environment(const struct agent_settings *agent, const char *pod_ip, struct strv *ret);

void agent_settings_release(struct agent_settings *settings);

#define _cleanup_agent_settings_ __attribute__((cleanup(agent_settings_release)))

#endif
