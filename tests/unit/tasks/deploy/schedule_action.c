/* What a deploy does with the snapshot schedule. include/tasks/deploy/want/schedule.h. */
#include <criterion/criterion.h>

#include "tasks/deploy/want/schedule.h"

static const struct deploy_request plain = { .backups = TRISTATE_YES }, declines = { .backups = TRISTATE_NO };

Test(schedule_action, only_a_new_cluster_gets_the_default)
{
	struct deploy_existing existing = { .schedule.is_absent = true, .data.known = true, .gossip.there = true };
	const struct deploy_request render = { .backups = TRISTATE_YES, .only_renders = true };

	cr_expect_eq(deploy_schedule_action(&plain, &existing), SCHEDULE_CREATE);
	cr_expect_eq(deploy_schedule_action(&declines, &existing), SCHEDULE_LEAVE);
	cr_expect_eq(deploy_schedule_action(&render, &existing), SCHEDULE_LEAVE);
	existing.data.servers = 3;
	cr_expect_eq(deploy_schedule_action(&plain, &existing), SCHEDULE_LEAVE);
	existing.data = (struct deploy_data){ .known = false };
	cr_expect_eq(deploy_schedule_action(&plain, &existing), SCHEDULE_LEAVE);
	existing.data.known = true;
	for (existing.state = DEPLOY_LIVE; existing.state <= DEPLOY_ORPHANED; existing.state++)
		cr_expect_eq(deploy_schedule_action(&plain, &existing), SCHEDULE_LEAVE);
}

Test(schedule_action, the_copy_returns_only_if_the_cron_job_is_known_to_be_absent)
{
	struct deploy_existing existing = { .state = DEPLOY_STOPPED, .schedule.has_copy = true };

	cr_expect_eq(deploy_schedule_action(&plain, &existing), SCHEDULE_LEAVE);
	existing.schedule.is_absent = true;
	cr_expect_eq(deploy_schedule_action(&plain, &existing), SCHEDULE_RESTORE);
	cr_expect_eq(deploy_schedule_action(&declines, &existing), SCHEDULE_LEAVE);
}

Test(schedule_action, no_backups_does_not_orphan_a_schedule)
{
	const struct deploy_existing existing = { .state = DEPLOY_LIVE, .schedule.is_ours = true };

	cr_expect_eq(deploy_schedule_action(&declines, &existing), SCHEDULE_UPDATE);
}

Test(schedule_action, the_jobs_use_the_config_map_only_if_it_follows_the_ca)
{
	_cleanup_json_ cJSON *issued = cJSON_Parse("{\"certificateSecret\":\"own\"}");

	cr_expect_eq(deploy_publishes_ca(&(struct deploy_existing){ 0 }, NULL), TRISTATE_YES);
	cr_expect_eq(deploy_publishes_ca(&(struct deploy_existing){ 0 }, issued), TRISTATE_NO);
	cr_expect_eq(deploy_publishes_ca(&(struct deploy_existing){ .renewer = "cert-manager" }, NULL), TRISTATE_NO);
	cr_expect_eq(deploy_publishes_ca(&(struct deploy_existing){ .unpublished = "foreign" }, NULL), TRISTATE_NO);
	cr_expect_eq(deploy_publishes_ca(&(struct deploy_existing){ .set = issued }, NULL), TRISTATE_UNSET);
}
