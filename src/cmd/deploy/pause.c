#include "pause.h"

#include "cmd/common/ca_notes.h"
#include "cmd/common/resume.h"
#include "consul/run/state_annotations.h"
#include "kube/rest/resource.h"

int deploy_mark_pause(void *context, const char *value, struct err *err)
{
	const struct deploy_run *run = context;
	_cleanup_free_ char *path =
	    kube_object_path(KUBE_STATEFULSETS, run->cluster->namespace_name, run->cluster->name);

	if (cluster_check_lease(run->cluster, err) < 0)
		return -1;
	return state_annotation_set(run->cluster->client, path, MANIFEST_ANNOTATION_PAUSED, value,
	                            deploy_deadline_ms(run), err);
}

void deploy_print_client_steps(const struct deploy_run *run, const char *heading)
{
	const struct cmd_context context = cmd_divert_output(run->context, true);

	fflush(run->context->output);
	ca_notes_print(&context, heading, &run->client_steps);
}

void deploy_print_pause(const struct deploy_run *run, const struct deploy_round *round)
{
	static const char *const omitted[] = { "pause", "snapshot", NULL };
	const struct deploy_stage *stage = &round->plan.stages[0];
	_cleanup_free_ char *words = resume_arguments(run->context, omitted);
	_cleanup_free_ char *command = printed_command(cluster_target(run->cluster), words);

	cmd_print(run->context, "paused: clients %s be cut off by the next stage, \"%s\"",
	          stage->cuts_off_clients ? "would" : "may", stage->title);
	ca_notes_print(run->context, "to update the clients, follow these steps in order:", &round->plan.client_steps);
	cmd_print(run->context,
	          "%supdate any clients that the plugin cannot find or read; for their settings, see: kubectl consul "
	          "explain security",
	          round->plan.client_steps.count > 0 ? "also " : "");
	cmd_print(run->context, "when the clients are updated, continue; this command does not pause again:");
	cmd_print(run->context, "  %s", command);
}
