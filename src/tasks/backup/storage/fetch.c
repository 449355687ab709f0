#include "tasks/backup/storage/fetch.h"

#include "util/clock.h"

/*
 * Returns the newest matching snapshot, or NULL with err set. Refuses to choose if the matching snapshots in the remote
 * storage come from several schedules. The newest snapshot could then belong to another cluster, or to an empty cluster
 * that replaced the lost cluster.
 */
static const struct stored_snapshot *choose(const struct fetch_request *request, const struct places *places,
                                            struct err *err)
{
	const struct stored_snapshot *newest = choice_newest(places, request->filter);
	const bool is_ambiguous = choice_is_ambiguous(places, request->filter);

	if (newest && !is_ambiguous)
		return newest;
	if (is_ambiguous)
		err_set(err, ERR_REFUSED,
		        "%s contains snapshots from several schedules: select one with --series or --saved",
		        places->settings.remote.path);
	else if (request->filter.saved_at != 0 || request->filter.series)
		err_set(err, ERR_NOT_FOUND, "no matching snapshot was found");
	else if (request->remote)
		err_set(err, ERR_NOT_FOUND, "%s contains no snapshots", request->remote);
	else
		err_set(err, ERR_NOT_FOUND, "no snapshot from this schedule was found");
	if (places->list.count > 0)
		printed_hint_command(err, cluster_target(places->cluster), "to list the available snapshots",
		                     request->list_arguments);
	return NULL;
}

/*
 * Fails if the snapshot jobs have detected a possible data loss, and therefore protect older snapshots from deletion
 * ("hold" them). The user must then select a snapshot explicitly. The default is the newest snapshot, but the user most
 * likely needs one from before the loss.
 */
static int check_no_loss(const struct fetch_request *request, const struct places *places,
                         const struct stored_snapshot *newest, struct err *err)
{
	_cleanup_free_ char *before = NULL, *after = NULL;
	const struct stored_snapshot *held =
	    choice_last_held(places, (struct choice_filter){ .series = request->filter.series });

	if (!held)
		return 0;
	before = clock_format_rfc3339(held->saved_at);
	after = clock_format_rfc3339(newest->saved_at);
	err_set(err, ERR_REFUSED,
	        "the newest snapshot is not selected automatically, because the backup jobs detected a possible data "
	        "loss: %s",
	        held->held_because);
	err_hint(err, "for a snapshot from before the loss, add --saved %s\nfor the newest snapshot, add --saved %s",
	         before, after);
	return printed_hint_command(err, cluster_target(places->cluster), "to compare them", request->list_arguments);
}

int fetch_choose(struct places *places, const struct fetch_request *request, const struct stored_snapshot **ret_item,
                 struct err *err)
{
	const bool has_time = request->filter.saved_at != 0;

	if (has_time && !choice_newest(places, request->filter) &&
	    places_read_times_near(places, request->filter.saved_at, err) < 0)
		return -1;
	*ret_item = choose(request, places, err);
	if (!*ret_item)
		return -1;
	return has_time ? 0 : check_no_loss(request, places, *ret_item, err);
}
