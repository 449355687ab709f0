/* See story.h: sums. */
#include "model.h"
#include "story.h"

void totals_add(struct totals *to, const struct totals *from)
{
	to->seeds += from->seeds;
	to->violations += from->violations;
	to->reached += from->reached;
	to->refused += from->refused;
	to->lost += from->lost;
	to->runs += from->runs;
	to->killed += from->killed;
	to->orders += from->orders;
	to->recovered += from->recovered;
	to->forced += from->forced;
	to->drills += from->drills;
	to->rollbacks += from->rollbacks;
	to->pauses += from->pauses;
	to->uninstalls += from->uninstalls;
	to->edits += from->edits;
	to->total_losses += from->total_losses;
	to->restores += from->restores;
	to->refused_restores += from->refused_restores;
	to->undo_copies += from->undo_copies;
	to->manual_restores += from->manual_restores;
	to->attached_volumes += from->attached_volumes;
	to->reported_losses += from->reported_losses;
	to->foreign_requests += from->foreign_requests;
	to->unprovable_losses += from->unprovable_losses;
	to->rotated_certificates += from->rotated_certificates;
	to->rotated_cas += from->rotated_cas;
	to->paused_cas += from->paused_cas;
	to->rotated_gossip_keys += from->rotated_gossip_keys;
	to->rotated_tokens += from->rotated_tokens;
	to->resumed += from->resumed;
	to->cells += from->cells;
	to->redirected_cells += from->redirected_cells;
	to->impossible_cells += from->impossible_cells;
	to->faulty_cells += from->faulty_cells;
	to->grants += from->grants;
	to->revocations += from->revocations;
	to->revoked_again += from->revoked_again;
	to->given_back += from->given_back;
	to->declarations += from->declarations;
	to->acl_restores += from->acl_restores;
	to->acl_refusals += from->acl_refusals;
	to->drifts += from->drifts;
	to->lost_logins += from->lost_logins;
	to->killed_restores += from->killed_restores;
	to->reported_restores += from->reported_restores;
	to->finished_restores += from->finished_restores;
	for (int i = 0; i < ENDINGS; i++)
		to->endings[i] += from->endings[i];
	to->followed += from->followed;
	to->obstacles += from->obstacles;
	to->outside_repairs += from->outside_repairs;
	to->minutes += from->minutes;
	for (int i = 0; i < LEADERLESS_MAX; i++)
		to->leaderless[i] += from->leaderless[i];
}

void totals_add_leaderless(struct totals *totals, int64_t milliseconds)
{
	int64_t ticks = milliseconds / TICK_MS;

	totals->leaderless[ticks < LEADERLESS_MAX ? ticks : LEADERLESS_MAX - 1]++;
}

int64_t totals_leaderless_ms(const struct totals *totals, int permille)
{
	int64_t all = 0, passed = 0;

	for (int i = 0; i < LEADERLESS_MAX; i++)
		all += totals->leaderless[i];
	for (int i = 0; i < LEADERLESS_MAX; i++) {
		passed += totals->leaderless[i];
		if (all > 0 && passed * 1000 >= all * permille)
			return i * TICK_MS;
	}
	return -1;
}
