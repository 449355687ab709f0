/* consul/deploy/files.h - the user's own objects, for `deploy -f`. */
#ifndef CONSUL_DEPLOY_FILES_H
#define CONSUL_DEPLOY_FILES_H

#include "consul/deploy/wanted.h"

/* The largest file that -f accepts, in bytes. */
#define DEPLOY_FILE_MAX ((size_t)16 * 1024 * 1024)

/* In Helm, -f takes a values file. */
#define DEPLOY_FILES_HINT "-f takes Kubernetes objects; give a values file with --values"

/*
 * Reads objects as kubectl does: YAML or JSON, several documents, and Lists. A directory gives its .json, .yaml and .yml files,
 * "a.yaml,b.yaml" is two files, and "-" is standard input. Fields that Kubernetes adds to an object are dropped. Errors name
 * the file and the document.
 */
int deploy_files_read(const struct strv *paths, bool recursive, const char *namespace_name, struct apply_list *ret_objects,
		      struct err *err) __attribute__((warn_unused_result));

/* Starts as zeros. */
struct deploy_files {
	struct deploy_objects objects;
	struct strv sets;             /* the StatefulSets that run Consul servers */
	struct strv warnings, losses; /* as in struct deploy_wanted */
};

/* Locates a copy of the objects, and reads their live versions. ERR_REFUSED: a file changes the number of servers. */
int deploy_files_locate(struct kube_client *client, const char *namespace_name, const struct apply_list *objects,
			int64_t deadline_ms, struct deploy_files *ret, struct err *err) __attribute__((warn_unused_result));

/*
 * Where a file has a key, certificate or token that the plugin has replaced since, keeps the live value and adds a warning. So
 * applying an old render again does not undo a rotation.
 */
void deploy_files_keep_replaced(struct deploy_files *files);

void deploy_files_release(struct deploy_files *files);

#endif
