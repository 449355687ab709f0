/*
 * tasks/clients/machine_directory.h - writes the directory of `client machine`.
 *
 * A new directory has mode 0700, and each file has mode 0600. All files are written under temporary names, and get
 * their real names only in machine_directory_commit. Symbolic links are never followed or replaced. Errors are
 * ERR_CONFIG.
 */
#ifndef TASKS_CLIENTS_MACHINE_DIRECTORY_H
#define TASKS_CLIENTS_MACHINE_DIRECTORY_H

#include "tasks/clients/machine_files.h"
#include "util/private_file.h"

struct machine_directory {
	char *path;
	bool overwrites;
	bool is_new; /* Whether this run created the directory. */
	struct private_file files[MACHINE_FILES];
};

void machine_directory_init(struct machine_directory *directory, const char *path, bool overwrites);

/* Checks that the files can be written without replacing anything that must be kept. Changes nothing. */
int machine_directory_check(const struct machine_directory *directory, struct err *err) __attribute__((warn_unused_result));

/* Creates the directory if necessary, and writes the files under temporary names. */
int machine_directory_prepare(struct machine_directory *directory, const struct machine_files *files, struct err *err)
	__attribute__((warn_unused_result));

/* Renames the temporary files to their final names. */
int machine_directory_commit(struct machine_directory *directory, struct err *err) __attribute__((warn_unused_result));

/* Removes the temporary files. Also removes the directory if this run created it and it is still empty. */
void machine_directory_release(struct machine_directory *directory);

#endif
