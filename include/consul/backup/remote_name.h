/* consul/backup/remote_name.h - checks a remote of rclone that the user names. Pure. */
#ifndef CONSUL_BACKUP_REMOTE_NAME_H
#define CONSUL_BACKUP_REMOTE_NAME_H

#include "util/err.h"

/*
 * A remote is "NAME:PATH", or a connection string such as ":s3,env_auth:PATH". All users who may list pods can read it, so
 * only settings that are known to be harmless may stand there. ERR_USAGE names the option. NULL and "" are fine.
 */
int remote_name_check(const char *remote, const char *option, struct err *err) __attribute__((warn_unused_result));

#endif
