/*
 * consul/model/settings/agent_command.h - determines whether a container starts a Consul agent, and with which flags.
 * Pure.
 *
 * The module parses the container's command and args, including a script for `sh -c`. It expands the container's
 * environment variables, including variables from ConfigMaps but not from Secrets. It also knows the settings that the
 * entrypoints of the official image and of Bitnami's image add.
 *
 * Sources: docker-entrypoint.sh in hashicorp/consul and, earlier, in hashicorp/docker-consul; libconsul.sh,
 * consul-env.sh and run.sh in bitnami/containers; Kubernetes, "Define Dependent Environment Variables" ($(NAME), $$).
 */
#ifndef CONSUL_AGENT_COMMAND_H
#define CONSUL_AGENT_COMMAND_H

#include <stdbool.h>

#include <cjson/cJSON.h>

#include "kube/objects/objects.h"
#include "util/str.h"

enum agent_start {
	AGENT_START_NONE,    /* The container starts another program. */
	AGENT_START_UNKNOWN, /* The image, or a script in the image, determines what starts. */
	AGENT_START_KNOWN,   /* The container runs `consul agent` with known flags. */
};

/* This is the image entrypoint that starts the agent and adds its own settings. */
enum agent_entrypoint { AGENT_ENTRYPOINT_NONE, AGENT_ENTRYPOINT_OFFICIAL, AGENT_ENTRYPOINT_BITNAMI };

struct agent_command {
	enum agent_start start;
	enum agent_entrypoint entrypoint;
	const char *config_dir; /* The directory where the entrypoint writes configuration from variables, or NULL. Borrowed. */
	bool has_others;        /* The script has several agent commands, and only running it would show which one starts. */
	bool is_computed;       /* The flags use variables of the script, whose conditions and loops were not evaluated. */
	/* The flags of `consul agent`, starting with the entrypoint's. Quotes and known variables are resolved. */
	struct strv flags;
	struct strv names;      /* The environment variables: names[i] has values[i], or "$(NAME)" if unknown. */
	struct strv values;
	struct strv missing; /* The ConfigMaps that provide variables but were not read. */

	/*
	 * The following fields list words in the container's spec that the shell never passes to the agent. Like flags,
	 * they may contain secrets.
	 */
	struct strv after_script;  /* the unused arguments that follow the script in `sh -c SCRIPT` */
	struct strv after_command; /* flags on the script lines after `consul agent`, where a backslash is missing */
};

#define AGENT_COMMAND_INIT                                                                                             \
	{                                                                                                              \
		0                                                                                                      \
	}

/*
 * Parses the container's command into ret, which must be empty. config_maps is an array of ConfigMaps, or NULL if none
 * were read.
 */
void agent_command_read(const struct kube_container *container, const cJSON *config_maps, struct agent_command *ret);

/* Returns true if the environment defines the variable, even if its value is unknown. */
bool agent_command_has_variable(const struct agent_command *command, const char *name);

/*
 * Returns the value of an environment variable, or NULL if it is not set or its source cannot be read, as with a
 * Secret. The value may still contain unresolved references (agent_command_is_open).
 */
const char *agent_command_variable(const struct agent_command *command, const char *name);

/* Returns true if the value is known only at run time, because it contains a variable or a command substitution. */
bool agent_command_is_open(const char *value);

/* Returns true if the image is the official Consul image, or a copy of it in another registry. */
bool agent_command_is_official(const char *image);

void agent_command_release(struct agent_command *command);

#define _cleanup_agent_command_ __attribute__((cleanup(agent_command_release)))

#endif
