/*
 * This module finds the values that a rollback asks for. The rollback then proceeds like any other deploy.
 *
 * The values normally come from the record of the last run (tasks/deploy/read/last_run.h). If an earlier release or
 * another tool made the last change, the values are derived from the ControllerRevisions.
 */
#ifndef CONSUL_DEPLOY_READ_ROLLBACK_H
#define CONSUL_DEPLOY_READ_ROLLBACK_H

#include "consul/definition/existing.h"

/* Sets existing->earlier for a live cluster. Fails with ERR_NOT_FOUND if there is nothing to roll back. */
int deploy_read_earlier(const struct deploy_source *source, const struct deploy_request *request,
			struct deploy_existing *existing, struct err *err) __attribute__((warn_unused_result));

#endif
