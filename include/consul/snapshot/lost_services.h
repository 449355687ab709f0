/*
 * consul/snapshot/lost_services.h - which services are missing after a restore, by their names.
 *
 * Each agent makes the catalog agree with its own registrations again. So a snapshot does not bring back what an agent has
 * lost, and takes away only what was registered without an agent.
 */
#ifndef CONSUL_SNAPSHOT_LOST_SERVICES_H
#define CONSUL_SNAPSHOT_LOST_SERVICES_H

#include "consul/security/acl_token.h"
#include "consul/snapshot/save.h"

/* Compares with the catalog of the leader, and adds sentences for the plan. Blocks; fails only when interrupted. */
int lost_services_find(const struct acl_caller *caller, const struct snapshot_services *saved, struct strv *notes,
		       struct err *err) __attribute__((warn_unused_result));

#endif
