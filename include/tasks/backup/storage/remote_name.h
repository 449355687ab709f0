/*
 * tasks/backup/storage/remote_name.h - validates an rclone remote that the user specifies. This code sends no requests.
 */
#ifndef TASKS_BACKUP_STORAGE_REMOTE_NAME_H
#define TASKS_BACKUP_STORAGE_REMOTE_NAME_H

#include "util/err.h"

/*
 * Validates an rclone remote, which is "NAME:PATH" or a connection string such as ":s3,env_auth:PATH". The string is
 * visible to every user who can list pods, so it must contain only settings that are known not to be secret. Fails with
 * ERR_USAGE and a message that mentions `option`. NULL and "" are accepted.
 */
int remote_name_check(const char *remote, const char *option, struct err *err) __attribute__((warn_unused_result));

#endif
