/* tasks/recover/recovery.h: the commands that the user pastes. */
#include <string.h>

#include <criterion/criterion.h>

#include "recovery_scene.h"
#include "util/mem.h"

/* A shell continues after a line that failed: nothing may be deleted unless the copy has succeeded. */
Test(recovery, data_is_deleted_only_after_its_copy)
{
	_cleanup_free_ char *commands = NULL;

	recovery_scene_begin(&outage, 3);
	recovery_scene_stop(&outage, 1, STARTUP_CORRUPT);
	recovery_scene_empty(&outage, 2);
	free(recovery_scene_judge(&outage));
	commands = strv_join(&outage.recovery.commands, "\n", "\n");
	cr_expect(strstr(commands, "\ntest ! -e consul-1-data.tar &&\nkubectl apply -n ns -f - <<'END' &&\n"), "%s",
	          commands);
	cr_expect(
	    strstr(commands,
	           " &&\nkubectl exec consul-1-repair -n ns -c repair -- tar cf - -C /consul/data . > "
	           "consul-1-data.tar.part &&\ntar tf consul-1-data.tar.part > /dev/null &&\n"
	           "tar tf consul-1-data.tar.part | grep '/raft/.' &&\n"
	           "mv consul-1-data.tar.part consul-1-data.tar &&\nkubectl delete pod consul-1-repair -n ns --now &&\n"
	           "kubectl delete pvc data-consul-1 -n ns --wait=false &&\n"
	           "kubectl delete pod consul-1 -n ns --wait=false"),
	    "%s", commands);
}

/* kubectl wait knows no --for=jsonpath before 1.23; and the repair pod stays where it could not do its work. */
Test(recovery, a_file_in_the_way_is_removed_by_one_command)
{
	_cleanup_free_ char *commands = NULL;

	recovery_scene_begin(&outage, 3);
	recovery_scene_stop(&outage, 1, STARTUP_TOO_OLD);
	recovery_scene_empty(&outage, 2);
	free(recovery_scene_judge(&outage));
	commands = strv_join(&outage.recovery.commands, "\n", "\n");
	cr_expect(strstr(commands, "\nkubectl apply -n ns -f - <<'END' &&\n"), "%s", commands);
	cr_expect(
	    strstr(commands,
	           "\nEND\nkubectl wait pod/consul-1-repair -n ns --for=condition=Ready --timeout=2m &&\n"
	           "kubectl exec consul-1-repair -n ns -c repair -- sh -c 'rm -f /consul/data/server_metadata.json "
	           "/consul/data/*/server_metadata.json' &&\n"
	           "kubectl delete pod consul-1-repair -n ns --now\n"),
	    "%s", commands);
}

Test(recovery, the_repair_pod_has_the_label_that_the_injector_skips_if_the_servers_share_it)
{
	for (int shares = 0; shares <= 1; shares++) {
		struct recovery_scene scene;
		_cleanup_free_ char *commands = NULL;

		recovery_scene_begin(&scene, 3);
		scene.snapshot.shares_injector_label = shares;
		recovery_scene_stop(&scene, 1, STARTUP_CORRUPT);
		recovery_scene_empty(&scene, 2);
		free(recovery_scene_judge(&scene));
		commands = strv_join(&scene.recovery.commands, "\n", "\n");
		cr_expect_eq(strstr(commands, " app: consul\n") != NULL, shares, "%s", commands);
		recovery_scene_end(&scene);
	}
}

Test(recovery, with_two_claims_the_volume_is_not_known)
{
	_cleanup_free_ char *commands = NULL;

	recovery_scene_begin(&outage, 3);
	strv_add(&outage.snapshot.set.claim_templates, "audit");
	recovery_scene_stop(&outage, 1, STARTUP_CORRUPT);
	recovery_scene_empty(&outage, 2);
	free(recovery_scene_judge(&outage));
	commands = strv_join(&outage.recovery.commands, "\n", "\n");
	cr_expect_str_eq(commands, "# consul-1: find the volume with its data: kubectl describe pod consul-1 -n ns");
}
