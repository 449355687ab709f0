/*
 * tasks/backup/restore/lost_services.h - determines, by service name, which services will be missing after a restore.
 *
 * After a restore, each agent synchronizes the catalog with its own registrations. A snapshot therefore does not bring
 * back a service that its agent has lost, and permanently removes only services that were registered without an agent.
 */
#ifndef TASKS_BACKUP_RESTORE_LOST_SERVICES_H
#define TASKS_BACKUP_RESTORE_LOST_SERVICES_H

#include "consul/security/acl_token.h"
#include "tasks/backup/snapshot/save.h"

/*
 * Compares the snapshot's services with the leader's catalog, and adds notes for the plan. Blocks, and fails only when
 * interrupted.
 */
int lost_services_find(const struct acl_caller *caller, const struct snapshot_services *saved, struct strv *notes,
		       struct err *err) __attribute__((warn_unused_result));

#endif
