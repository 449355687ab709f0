#include "pause.h"

#include "cmd/common/ca_notes.h"
#include "cmd/common/resume.h"
#include "consul/deploy/read/last_run.h"

void deploy_print_client_steps(const struct deploy_run *run, const char *heading)
{
	struct cmd_context context = *run->context;

	fflush(context.output);
	context.output = context.messages;
	context.output_term = context.messages_term;
	ca_notes_print(&context, heading, &run->client_steps);
}

void deploy_print_pause(const struct deploy_run *run, const struct deploy_round *round)
{
	static const char *const omitted[] = { "pause", "snapshot", NULL };
	const struct deploy_stage *stage = &round->plan.stages[0];
	_cleanup_free_ char *words = resume_arguments(run->context, omitted), *command = NULL;

	/* The next run could tell neither that this run has paused, nor that the clients were updated. */
	if (stage->may_cut_off_clients && !last_run_is_unfinished(round->observed.existing.set))
		replace_string(&words, xasprintf("%s --pause=false", words));
	command = printed_command(cluster_target(run->cluster), words);
	cmd_print(run->context, "paused: the next stage %s cut off clients: %s",
	          stage->cuts_off_clients ? "would" : "may", stage->title);
	ca_notes_print(run->context, "to update the clients, follow these steps in order:", &round->plan.client_steps);
	cmd_print(run->context, "when the clients are updated, continue:");
	cmd_print(run->context, "  %s", command);
}
