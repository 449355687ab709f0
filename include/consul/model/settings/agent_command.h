/*
 * consul/model/settings/agent_command.h - whether a container starts a Consul agent, and with which flags. Pure.
 *
 * It reads the container's command and args, also if they are a script for `sh -c`, with the variables of its
 * environment (those in ConfigMaps, too, but not in Secrets), and knows what the entrypoints of the official image and
 * of Bitnami's add.
 *
 * Sources: docker-entrypoint.sh of hashicorp/consul and of hashicorp/docker-consul before; libconsul.sh, consul-env.sh
 * and run.sh of bitnami/containers; Kubernetes, "Define Dependent Environment Variables" ($(NAME), $$).
 */
#ifndef CONSUL_AGENT_COMMAND_H
#define CONSUL_AGENT_COMMAND_H

#include <stdbool.h>

#include <cjson/cJSON.h>

#include "kube/objects/objects.h"
#include "util/str.h"

enum agent_start {
	AGENT_START_NONE,    /* it starts another program */
	AGENT_START_UNKNOWN, /* the image, or a script in it, decides what starts */
	AGENT_START_KNOWN,   /* `consul agent` with these flags */
};

/* The entrypoint that starts the agent, and adds settings. */
enum agent_entrypoint { AGENT_ENTRYPOINT_NONE, AGENT_ENTRYPOINT_OFFICIAL, AGENT_ENTRYPOINT_BITNAMI };

struct agent_command {
	enum agent_start start;
	enum agent_entrypoint entrypoint;
	const char *config_dir; /* where it writes configuration from the environment; borrowed; NULL: nowhere */
	bool has_others;        /* a script may also start an agent with other flags: only a shell knows which */
	struct strv flags;      /* of `consul agent`, the entrypoint's first; quotes and known variables are resolved */
	struct strv names;      /* the container's environment; a value that is not known is a reference, "$(POD_IP)" */
	struct strv values;
	struct strv missing; /* ConfigMaps that have variables, and were not read */

	/* Words in the container's spec that a shell keeps from the program. Like flags, they may contain secrets. */
	struct strv after_script;  /* the arguments after the script of `sh -c` that the script does not use */
	struct strv after_command; /* lines of a script that begin with a flag and follow the agent's command */
};

#define AGENT_COMMAND_INIT                                                                                             \
	{                                                                                                              \
		0                                                                                                      \
	}

/* Fills an empty one. config_maps: an array of ConfigMaps; NULL: none were read. */
void agent_command_read(const struct kube_container *container, const cJSON *config_maps, struct agent_command *ret);

/* Whether the environment has the variable, known or not. */
bool agent_command_has_variable(const struct agent_command *command, const char *name);

/* The value of an environment variable; NULL: it is not set, or only the container knows it. */
const char *agent_command_variable(const struct agent_command *command, const char *name);

/* Only the container knows the value: there is a variable or a command in it. */
bool agent_command_is_open(const char *value);

/* Whether the image is the official one, or a copy of it in another registry. */
bool agent_command_is_official(const char *image);

void agent_command_release(struct agent_command *command);

#define _cleanup_agent_command_ __attribute__((cleanup(agent_command_release)))

#endif
