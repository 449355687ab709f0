/* tasks/deploy/want/schedule.h - decides what a deploy does with the snapshot schedule. Pure. */
#ifndef TASKS_DEPLOY_WANT_SCHEDULE_H
#define TASKS_DEPLOY_WANT_SCHEDULE_H

#include "consul/definition/existing.h"

enum schedule_action {
	SCHEDULE_LEAVE,   /* There is no schedule of the plugin, or deploy cannot update it. */
	SCHEDULE_OF_FILE, /* The values file sets or removes the schedule. */
	SCHEDULE_CREATE,  /* A new cluster gets the default schedule. A failure does not fail the deploy. */
	SCHEDULE_RESTORE, /* The schedule that `uninstall` removed returns. A failure does not fail the deploy. */
	SCHEDULE_UPDATE,  /* An existing schedule keeps its settings, and follows the servers. */
};

enum schedule_action deploy_schedule_action(const struct deploy_request *request, const struct deploy_existing *existing);

/* Returns whether the jobs can take the servers' CA from the ConfigMap. See `publishes_ca` in struct schedule_settings. */
enum tristate deploy_publishes_ca(const struct deploy_existing *existing, const cJSON *values);

#endif
