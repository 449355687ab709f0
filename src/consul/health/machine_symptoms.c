#include "consul/health/machine_symptoms.h"

/*
 * A log line counts as recent for this long. The period is long because lines about a machine are rare even during a
 * fault: a server exchanges its member list with only one random member every 30 s.
 */
#define RECENT_S ((int64_t)150)

struct symptom_summary machine_symptom_summary(const struct cluster_state *state, const struct machine *machine,
                                               enum machine_symptom symptom)
{
	struct symptom_summary summary = { 0 };

	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		const struct recent_log *log = &server->diagnostics.log;

		ARRAY_FOR_EACH (lines, log->machines, log->machine_count) {
			if (lines->symptom != symptom || !str_equal(lines->name, machine->name) ||
			    state->taken_at - lines->times.last_at > RECENT_S)
				continue;
			summary.count += lines->times.count;
			summary.goes_on |= log_times_go_on(&lines->times, state->taken_at);
			if (summary.lines && summary.lines->times.last_at >= lines->times.last_at)
				continue;
			summary.server = server;
			summary.lines = lines;
		}
	}
	return summary;
}

void machines_to_test(const struct cluster_state *state, struct strv *names)
{
	const struct server *leader = cluster_state_claimed_leader(state);
	const struct machines *machines = &state->inventory.machines;

	if (!leader)
		return;
	ARRAY_FOR_EACH (machine, machines->items, machines->count) {
		const struct member *member = machine_member(machine, &leader->view);

		if (!member || (member->status != MEMBER_ALIVE && member->status != MEMBER_FAILED))
			continue;
		if (state->diagnostics.is_deep || member->status == MEMBER_FAILED ||
		    machine_symptom_summary(state, machine, MACHINE_TCP_FAILS).lines ||
		    machine_symptom_summary(state, machine, MACHINE_IS_SILENT).lines)
			strv_add(names, machine->name);
	}
}
