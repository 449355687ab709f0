/* tasks/recover/recovery.h: servers that have their Raft data, but not the node ID that belongs to it. */
#include <string.h>

#include <criterion/criterion.h>

#include "tasks/advice/advice.h"
#include "recovery_scene.h"
#include "util/mem.h"

static void restart_with_new_id(size_t server)
{
	struct self *self = &outage.snapshot.servers[server].view.self;

	replace_string(&self->id, xasprintf("new-%zu", server));
	replace_string(&outage.remains[server].node_id, xstrdup(self->id));
	self->commit_index = 0;
	self->last_contact_ms = -1;
}

static void plan_recovery(void)
{
	free(recovery_scene_judge(&outage));
	cr_assert_eq(outage.recovery.kind, RECOVERY_GO, "%s", outage.recovery.text);
}

Test(recovery, the_only_server_gets_its_former_id_back)
{
	recovery_scene_begin(&outage, 1);
	restart_with_new_id(0);
	plan_recovery();
	cr_expect_str_eq(outage.recovery.peers_json,
	                 "[{\"id\":\"id-0\",\"address\":\"10.0.0.10:8300\",\"non_voter\":false}]");
	cr_expect_str_eq(recovery_gets_id(&outage.recovery, outage.recovery.best), "id-0");
}

Test(recovery, a_new_id_from_the_configuration_stays)
{
	recovery_scene_begin(&outage, 1);
	restart_with_new_id(0);
	replace_string(&outage.remains[0].node_id, xstrdup("id-0"));
	plan_recovery();
	cr_expect(strstr(outage.recovery.peers_json, "\"new-0\""), "%s", outage.recovery.peers_json);
}

Test(recovery, several_servers_keep_their_new_ids_and_the_newest_data_leads)
{
	recovery_scene_begin(&outage, 3);
	restart_with_new_id(1);
	restart_with_new_id(2);
	recovery_scene_log(&outage, 2, 3, 1001);
	plan_recovery();
	cr_expect_eq(outage.recovery.remaining, 3);
	cr_expect_str_eq(outage.recovery.best->id, "new-2");
	cr_expect_null(recovery_gets_id(&outage.recovery, outage.recovery.best));
}

Test(recovery, a_missing_node_id_file_of_a_running_server_is_written_again)
{
	recovery_scene_begin(&outage, 3);
	recovery_scene_empty(&outage, 1);
	recovery_scene_empty(&outage, 2);
	replace_string(&outage.remains[0].node_id, NULL);
	plan_recovery();
	cr_expect_str_eq(recovery_gets_id(&outage.recovery, outage.recovery.best), "id-0");
}

Test(recovery, health_says_that_a_server_with_a_new_id_has_its_data)
{
	_cleanup_(assessment_release) struct assessment assessment = ASSESSMENT_INIT;
	const struct finding *finding;

	recovery_scene_begin(&outage, 1);
	restart_with_new_id(0);
	advice_assess(&outage.snapshot, &assessment);
	finding = sample_finding(&assessment, "quorum-lost");
	cr_expect(strstr(finding->cause, "the Raft data of consul-0 is present"), "%s", finding->cause);
	cr_expect_eq(finding->advice.kind, ADVICE_RECOVER);
}

Test(recovery, an_invalid_node_id_file_is_deleted_and_nothing_else)
{
	_cleanup_free_ char *commands = NULL;

	recovery_scene_begin(&outage, 1);
	recovery_scene_stop(&outage, 0, STARTUP_BAD_NODE_ID);
	free(recovery_scene_judge(&outage));
	commands = strv_join(&outage.recovery.commands, "\n", "\n");
	cr_expect(strstr(commands, "rm -f /consul/data/node-id") && !strstr(commands, "delete pvc"), "%s", commands);
}
