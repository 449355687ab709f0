/*
 * consul/model/settings/agent_files.h - the configuration files that an agent reads in its container, if they are in ConfigMaps.
 * Pure.
 *
 * Source: Consul's agent/config (files of a directory by name, those that end in .json or .hcl, no directories below
 * it).
 */
#ifndef CONSUL_AGENT_FILES_H
#define CONSUL_AGENT_FILES_H

#include <stdbool.h>
#include <stddef.h>

#include <cjson/cJSON.h>

#include "kube/objects/objects.h"
#include "util/str.h"

/* The container and its volumes. Borrowed. */
struct agent_volumes {
	const struct kube_container *container;
	const struct kube_volume *volumes;
	size_t volume_count;
	const cJSON *config_maps; /* an array of ConfigMaps; NULL: none were read */
};

struct agent_file {
	char *name;       /* "server.json" */
	char *place;      /* "server.json in configmap/registry" */
	const char *text; /* borrowed from there */
};

struct agent_files {
	struct agent_file *files; /* in the order in which Consul reads them */
	size_t count;
	struct strv missing; /* ConfigMaps that may have more, and were not read */
	bool hidden;         /* there may be more files, from a Secret or another program */
	bool in_image;       /* the path is on no volume: the image has the files */
};

#define AGENT_FILES_INIT                                                                                               \
	{                                                                                                              \
		0                                                                                                      \
	}

/* Fills an empty one with the files that path means, as -config-dir or -config-file. */
void agent_files_find(const struct agent_volumes *where, const char *path, struct agent_files *ret);

/* Adds a file that another program writes there, in its order. It replaces a file with the same name. */
void agent_files_add(struct agent_files *files, const char *name, const char *place, const char *text);

void agent_files_release(struct agent_files *files);

#define _cleanup_agent_files_ __attribute__((cleanup(agent_files_release)))

#endif
