/* pause.h - keeps a deploy from continuing a paused change that it has not asked for. Pure. */
#ifndef CONSUL_DEPLOY_WANT_PAUSE_H
#define CONSUL_DEPLOY_WANT_PAUSE_H

#include "tasks/deploy/want/wanted.h"

/*
 * If the run that this deploy completes was interrupted before its pause, changes wanted->request so that this deploy
 * pauses there. Call it before the settings are resolved.
 */
void deploy_inherit_pause(const struct deploy_existing *existing, struct deploy_wanted *wanted);

/* If a paused change must stay paused, sets wanted->keeps_pause, and keeps the current modes in wanted->settings. */
void deploy_keep_pause(const struct deploy_existing *existing, struct deploy_wanted *wanted);

/* Checks the rendered objects, and fails with ERR_REFUSED if they cannot be applied while the pause is kept. */
int deploy_check_pause(const struct deploy_existing *existing, struct deploy_wanted *wanted, struct err *err)
	__attribute__((warn_unused_result));

#endif
