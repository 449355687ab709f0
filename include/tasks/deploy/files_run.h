/*
 * tasks/deploy/files_run.h - runs `deploy -f`, which applies the user's own objects in run->files. Unlike other
 * deploys, it has no stages, because Kubernetes, not the plugin, replaces the servers. The functions block.
 */
#ifndef TASKS_DEPLOY_FILES_RUN_H
#define TASKS_DEPLOY_FILES_RUN_H

#include "tasks/deploy/files.h"
#include "tasks/deploy/run/run.h"

/* Describes how the data of one StatefulSet is saved before the pass. */
struct deploy_saving {
	char *set_name;
	struct deploy_undo undo;
	struct undo_storage storage;
};

/*
 * A pass compares the objects from the files with the cluster at one point in time. With --via-versions, there is one
 * pass for each version.
 */
struct deploy_pass {
	struct deploy_files files;
	/*
	 * The planned upgrade. If the files contain several StatefulSets, this is the first upgrade that is refused. If
	 * none is refused, it is the first allowed upgrade.
	 */
	struct upgrade upgrade;
	struct strv steps; /* The intermediate images that this pass applies, each as "RESOURCE IMAGE". */
	struct deploy_saving *savings;
	size_t saving_count;
	struct err undo_refusal; /* Why a copy that is needed cannot be saved. */
};

void deploy_pass_release(struct deploy_pass *pass);

/*
 * Returns whether the object is a StatefulSet of Consul servers. Callers must not stop at the first match for a name,
 * because several files can define the same StatefulSet.
 */
bool deploy_is_server_set(const struct apply_object *object);

/* Compares the files with the cluster, and prints the warnings. Replaces *pass, which starts zero-initialized. */
int deploy_read_pass(struct deploy_run *run, struct deploy_pass *pass, struct err *err)
	__attribute__((warn_unused_result));

/* Fails if the upgrade is refused, with a hint that shows the supported path. */
int deploy_refuse_image(const struct deploy_run *run, const struct upgrade *upgrade, struct err *err)
	__attribute__((warn_unused_result));

/* Runs all checks that precede the first change. */
int deploy_check_pass(struct deploy_run *run, const struct deploy_pass *pass, struct err *err)
	__attribute__((warn_unused_result));

/* Reads, checks, approves and applies one pass for each version, and waits for the servers if run->waits is set. */
int deploy_run_files(struct deploy_run *run, struct err *err) __attribute__((warn_unused_result));

#endif
