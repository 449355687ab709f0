#include "cmd/common/snapshot_first.h"

#include <unistd.h>

#include "cmd/common/live_progress.h"
#include "cmd/common/resume.h"
#include "consul/health/assess.h"
#include "consul/health/remedies/snapshot_advice.h"
#include "consul/run/poller.h"
#include "tasks/backup/snapshot/save.h"
#include "util/clock.h"

/* save_from_leader waits this long for a leader to be elected. */
#define LEADER_GRACE_MS ((int64_t)15 * 1000)
#define INTERVAL_MS     ((int64_t)1000)

int save_check_path(const char *path, struct err *err)
{
	if (!path || access(path, F_OK) != 0)
		return 0;
	err_set(err, ERR_CONFIG, "--snapshot %s: the file already exists", path);
	return err_hint(err, "choose another file; to continue an interrupted run, omit --snapshot");
}

int save_snapshot_of(const struct server *server, struct consul_cluster *cluster, const char *path, int64_t deadline_ms,
                     FILE *told, struct err *err)
{
	const struct snapshot_target target = { .path = path, .idle_ms = cluster->idle_ms };
	struct snapshot_info info = { 0 };

	if (snapshot_download(cluster->client, server, &cluster->access, &target,
	                      clock_later(deadline_ms, cluster->idle_ms), &info, err) < 0)
		return err_wrap(err, "cannot save a snapshot");
	fprintf(told, "snapshot saved: %s (index %llu, %llu bytes)\n", path, (unsigned long long)info.index,
	        (unsigned long long)info.bytes);
	fflush(told);
	return 0;
}

int save_find_leader(struct consul_cluster *cluster, struct cluster_state *ret_state, const struct server **ret_leader,
                     struct err *err)
{
	struct poller poller = poller_on(cluster, INTERVAL_MS, clock_monotonic_ms() + LEADER_GRACE_MS);

	while (poller_next(&poller, err)) {
		_cleanup_(assessment_release) struct assessment assessment = ASSESSMENT_INIT;
		bool is_last = poller_is_late(&poller);

		cluster_state_release(ret_state);
		if (cluster_observe(cluster, OBSERVE_DAMAGE, CLUSTER_OBSERVE_MS, ret_state, err) < 0)
			return err_wrap(err, "cannot save a snapshot");
		assess(ret_state, &assessment);
		if (assessment.leader) {
			*ret_leader = snapshot_source_for(ret_state, assessment.leader);
			return 0;
		}
		if (is_last)
			return err_set(err, ERR_UNAVAILABLE, "cannot save a snapshot: there is no leader");
	}
	return -1;
}

int save_from_leader(const struct cmd_context *context, struct consul_cluster *cluster, const char *path,
                     int64_t deadline_ms, struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	const struct server *leader = NULL;

	if (save_find_leader(cluster, &state, &leader, err) < 0)
		return -1;
	return save_snapshot_of(leader, cluster, path, deadline_ms, context->output, err);
}

/* ------------------------------------------------------------------------------------------ undo copies */

int save_check_undo(const struct undo_options *options, struct err *err)
{
	if (options->file && options->is_waived)
		return err_set(err, ERR_USAGE, "--snapshot and --no-undo cannot be combined");
	return save_check_path(options->file, err);
}

int save_undo_copy(const struct cmd_context *context, struct consul_cluster *cluster, const char *file,
                   const struct undo_request *request, struct undo_copy *ret, struct err *err)
{
	const struct progress progress = plain_progress(context, cluster);

	if (file)
		return save_snapshot_of(request->leader, cluster, file, request->deadline_ms, context->output, err);
	if (undo_save(cluster, request, &progress, ret, err) < 0) {
		if (err->kind != ERR_INTERRUPTED)
			err_set_cause(err, ERR_CAUSE_OPTION, "snapshot");
		return err_wrap(err, "cannot save the undo copy");
	}
	fprintf(context->output, "undo copy saved: %s\n", ret->label);
	fflush(context->output);
	return 0;
}

static void hint_option(const struct cmd_context *context, const struct consul_cluster *cluster, const char *label,
                        const char *option, struct err *err)
{
	_cleanup_free_ char *words = resume_arguments_with(context, WORDS("snapshot", "no-undo"), option);

	printed_hint_command(err, cluster_target(cluster), label, words);
}

int save_hint_undo(const struct cmd_context *context, const struct consul_cluster *cluster, struct err *err)
{
	if (err->cause != ERR_CAUSE_OPTION || !str_is_one_of(err->detail, WORDS("snapshot", "no-undo")))
		return -1;
	if (str_equal(err->detail, "snapshot"))
		hint_option(context, cluster, "to save the copy to a file", "--snapshot FILE", err);
	else
		printed_hint_command(err, cluster_target(cluster), "to see why", "health");
	hint_option(context, cluster, "to continue without a copy", "--no-undo", err);
	return -1;
}
