#include "tasks/deploy/want/schedule.h"

#include "consul/manifest/values.h"

/* Data without a record belongs to an existing cluster. If the PVCs cannot be listed, a gossip key indicates data. */
static bool is_new(const struct deploy_existing *existing)
{
	if (existing->state != DEPLOY_NEW)
		return false;
	return existing->data.known ? existing->data.servers == 0 : !existing->gossip.there;
}

enum schedule_action deploy_schedule_action(const struct deploy_request *request,
                                            const struct deploy_existing *existing)
{
	if (request->has_schedule)
		return SCHEDULE_OF_FILE;
	if (request->only_renders || existing->is_blind)
		return SCHEDULE_LEAVE;
	if (existing->schedule.is_ours)
		return SCHEDULE_UPDATE;
	if (request->backups == TRISTATE_NO)
		return SCHEDULE_LEAVE;
	if (existing->schedule.is_absent && existing->schedule.has_copy)
		return SCHEDULE_RESTORE;
	if (json_at(existing->set, "metadata.annotations|" MANIFEST_ANNOTATION_AWAITS_SCHEDULE))
		return SCHEDULE_CREATE;
	return request->backups == TRISTATE_YES && is_new(existing) ? SCHEDULE_CREATE : SCHEDULE_LEAVE;
}

enum tristate deploy_publishes_ca(const struct deploy_existing *existing, const cJSON *values)
{
	if (values_name_tls_secret(values) || existing->renewer)
		return TRISTATE_NO;
	if (existing->set && !existing->tls.known)
		return TRISTATE_UNSET;
	return tristate_of(!existing->unpublished);
}
