/* tasks/deploy/effects_kube.h - implements tasks/deploy/run/effects.h for a real cluster. */
#ifndef TASKS_DEPLOY_EFFECTS_KUBE_H
#define TASKS_DEPLOY_EFFECTS_KUBE_H

#include "tasks/deploy/run/run.h"

/* Sets run->effects and run->ops. run->cluster must be set. Sends no requests. */
void deploy_use_kube(struct deploy_run *run);

#endif
