/* tasks/deploy/files.h - reads the user's own objects for `deploy -f`. */
#ifndef TASKS_DEPLOY_FILES_H
#define TASKS_DEPLOY_FILES_H

#include "tasks/deploy/want/wanted.h"

/* This is the size of the largest file that -f accepts, in bytes. */
#define DEPLOY_FILE_MAX ((size_t)16 * 1024 * 1024)

/* This hint is for users of Helm, where -f specifies a values file. */
#define DEPLOY_FILES_HINT "-f expects Kubernetes objects; specify a values file with --values"

/*
 * Reads objects as kubectl does. A file can be YAML or JSON, and can contain several documents and Lists. For a
 * directory, the function reads its .json, .yaml and .yml files. "a.yaml,b.yaml" means two files, and "-" means
 * standard input. Fields that Kubernetes adds to an object are removed. Error messages include the file and the
 * document number.
 */
int deploy_files_read(const struct strv *paths, bool recursive, const char *namespace_name,
		      struct apply_list *ret_objects, struct err *err) __attribute__((warn_unused_result));

/* This struct holds the objects from the files, together with their live versions. It must be zero-initialized. */
struct deploy_files {
	struct deploy_objects objects;
	struct strv sets;             /* The StatefulSets that run Consul servers. */
	struct strv warnings, losses; /* As in struct deploy_wanted. */
};

/*
 * Copies the objects to ret, determines their API paths, and reads their live versions. Fails with ERR_REFUSED if a
 * file would change the number of servers.
 */
int deploy_files_locate(struct kube_client *client, const char *namespace_name, const struct apply_list *objects,
			int64_t deadline_ms, struct deploy_files *ret, struct err *err)
	__attribute__((warn_unused_result));

/*
 * If a file contains a key, certificate or token that the plugin has since replaced, keeps the live value and adds a
 * warning. As a result, applying an old render again does not undo a rotation.
 */
void deploy_files_keep_replaced(struct deploy_files *files);

void deploy_files_release(struct deploy_files *files);

#endif
