/*
 * consul/model/settings/agent_settings.h - what the pod and its ConfigMaps say of the Consul agent in it. Pure.
 *
 * Whether a pod runs a Consul server, in which container, where its API answers, and where its data is. If the agent itself
 * has answered (consul/model/agent_view.h), that answer is better.
 *
 * It reads what Consul reads: see consul/model/settings/agent_command.h (command, args, scripts, environment, entrypoints),
 * consul/model/settings/agent_files.h (files in ConfigMaps) and src/consul/model/settings/agent_settings.c (their order); but not Secrets.
 */
#ifndef CONSUL_AGENT_SETTINGS_H
#define CONSUL_AGENT_SETTINGS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <cjson/cJSON.h>

#include "kube/objects/objects.h"
#include "util/str.h"

enum agent_kind {
	AGENT_UNKNOWN, /* perhaps an agent: the image, a Secret or a ConfigMap that was not read has the answer */
	AGENT_NONE,    /* no container starts a Consul agent */
	AGENT_CLIENT,
	AGENT_SERVER,
};

/* A pod or a pod template. Borrowed. */
struct agent_source {
	const struct kube_container *containers;
	size_t container_count;
	const struct kube_volume *volumes;
	size_t volume_count;
	const char *default_container; /* annotation kubectl.kubernetes.io/default-container; NULL: none */
	const cJSON *config_maps;      /* an array of ConfigMaps; NULL: none were read */
};

/* Owns its strings; container is borrowed from the source. */
struct agent_settings {
	enum agent_kind kind;
	const struct kube_container *container; /* in which the agent runs; NULL: not known */
	bool is_agent;       /* that container starts a Consul agent of any kind */
	bool in_memory;      /* it runs with -dev, and keeps its data in memory */
	bool has_mesh;       /* its configuration turns the service mesh on */

	int64_t http_port;   /* 0: none, or not known */
	int64_t https_port;  /* 0: none, or not known */
	bool prefers_https;  /* the container's own CONSUL_HTTP_ADDR is https */
	bool on_pod_address; /* the API listens on the pod's address, not on the loopback address */
	bool wants_certificate; /* HTTPS requires a client certificate, signed by ca_file */
	bool cli_needs_address; /* the consul command in the container does not find the agent with its environment */
	bool cli_has_certificate; /* its environment names a client certificate */
	char *ca_file;       /* a path in the container; NULL: not known; the same for those below */
	char *cert_file;
	char *key_file;

	char *data_dir;      /* NULL: not known */
	int64_t expect;      /* bootstrap_expect; 0: not set; -1: set, but only the container knows the value */
	char *expect_place;  /* where it is set: "server.json in configmap/registry"; NULL: not set */

	struct strv missing; /* ConfigMaps with configuration that were not read */
};

#define AGENT_SETTINGS_INIT { 0 }

/* Fills an AGENT_SETTINGS_INIT. If several containers run agents, the server's counts. */
void agent_settings_read(const struct agent_source *source, struct agent_settings *ret);

/* The same of a StatefulSet's pod template; config_maps may be NULL. */
void agent_settings_of_set(const struct kube_statefulset *set, const cJSON *config_maps, struct agent_settings *ret);

/* The same of a pod. */
void agent_settings_of_pod(const struct kube_pod *pod, const cJSON *config_maps, struct agent_settings *ret);

/* The port of the agent's HTTP API in the pod. */
struct agent_endpoint {
	uint16_t port;
	bool https;
};
struct agent_endpoint agent_endpoint_of(const struct agent_settings *agent);

/* The HTTPS port, even if requests use plain HTTP; https is false if the settings name none. */
struct agent_endpoint agent_certificate_endpoint_of(const struct agent_settings *agent);

/*
 * Variables that the consul command needs and the container's environment lacks: "CONSUL_HTTP_ADDR=…"; in most
 * containers none. pod_ip: NULL if unknown.
 */
void agent_cli_environment(const struct agent_settings *agent, const char *pod_ip, struct strv *ret);

void agent_settings_release(struct agent_settings *settings);

#define _cleanup_agent_settings_ __attribute__((cleanup(agent_settings_release)))

#endif
