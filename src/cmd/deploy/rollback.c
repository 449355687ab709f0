#include "rollback.h"

#include "tasks/deploy/read/last_run.h"

/* Returns when the plugin last changed the StatefulSet according to Kubernetes, or 0. */
static int64_t last_applied_at(const cJSON *set)
{
	int64_t at = 0;

	JSON_FOR_EACH (entry, json_at(set, "metadata.managedFields"))
		if (str_equal(json_string_at(entry, "manager"), MANIFEST_MANAGED_BY) &&
		    str_equal(json_string_at(entry, "operation"), "Apply") && json_string_at(entry, "time") &&
		    clock_parse_rfc3339(json_string_at(entry, "time"), &at) == 0)
			return at;
	return 0;
}

static void print_last_run(const struct deploy_screen *screen, const struct deploy_existing *existing)
{
	_cleanup_(journal_run_release) struct journal_run undone = { 0 };
	_cleanup_free_ char *when = NULL, *line = NULL;
	const int64_t applied_at = last_applied_at(existing->set);

	if (journal_find_run(existing->earlier.lease, last_run_checksum(existing->set), &undone) &&
	    undone.began_at > 0) {
		when = clock_format_time_and_age(undone.began_at, screen->run->request.now_s);
		line = str_escape(xasprintf("`%s`, which %s ran at %s", undone.command, undone.user, when));
		cmd_notify(screen->context, "This rollback undoes %s.", line);
		return;
	}
	cmd_notify(screen->context, "This rollback undoes the last change of the values.");
	if (existing->earlier.lease)
		cmd_notify(screen->context, "The journal has no entry for that run.");
	if (applied_at > 0) {
		when = clock_format_time_and_age(applied_at, screen->run->request.now_s);
		cmd_notify(screen->context, "The plugin last applied the StatefulSet at %s.", when);
	}
}

void deploy_print_undone(struct deploy_screen *screen, const struct deploy_round *round)
{
	const struct deploy_existing *existing = &round->observed.existing;

	if (!screen->run->request.rollback || !deploy_is_news(screen->run, "undone"))
		return;
	switch (existing->earlier.undoes) {
	case UNDOES_RUN:
		if (round->wanted.changes.count == 0 && !round->plan.differs)
			cmd_notify(screen->context, "The cluster already has the values from before the last change.");
		else
			print_last_run(screen, existing);
		break;
	case UNDOES_EDIT:
		cmd_notify(screen->context, "This rollback undoes the last edit of the pod template.");
		break;
	case UNDOES_PAUSE:
		cmd_notify(screen->context, "This rollback cancels the paused change of the default ACL policy.");
		break;
	case UNDOES_REST:
		cmd_notify(screen->context, "This run continues the last rollback.");
		break;
	}
}
