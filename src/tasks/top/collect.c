/* Collects the report of `top` from a cluster. */
#include "tasks/top/report.h"

#include "consul/agent/acl_rights.h"
#include "consul/health/conditions.h"
#include "consul/observe/diagnostics/diagnostics.h"
#include "tasks/top/sample.h"
#include "tasks/top/source.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/loop.h"

#define REDRAW_MS ((int64_t)200)

/*
 * A sample of writes lasts at most the time left until the --timeout deadline, minus SAMPLE_OVERHEAD_MS for the
 * requests before and after it. A sample that would be shorter than SAMPLE_SHORTEST_MS is skipped.
 */
#define SAMPLE_OVERHEAD_MS ((int64_t)2000)
#define SAMPLE_SHORTEST_MS ((int64_t)500)

/*
 * `top` requests the catalog's list of health checks only if the checks are smaller than this many bytes in total.
 * Their size is measured in the snapshot.
 */
#define LISTED_CHECKS_MAX ((uint64_t)4 * 1024 * 1024)

struct collection {
	struct consul_cluster *cluster;
	struct top_report *report;
	struct top_progress progress;
	struct loop_timer *redraw;

	/* the current step */
	char *step;
	uint64_t bytes;  /* the number of bytes that the step has transferred */
	int64_t ends_ms; /* when the step is expected to end; 0 if that is unknown */
};

/* -------------------------------------------------------------------------------------------- progress */

static void redraw(void *context)
{
	struct collection *run = context;
	_cleanup_buf_ struct buf block = BUF_TEXT;
	_cleanup_free_ char *size = size_text(run->bytes);

	buf_adds(&block, run->step);
	if (run->bytes > 0)
		buf_addf(&block, ": %s", size);
	else if (run->ends_ms > 0)
		buf_addf(&block, ": %ds left", (clock_left_ms(run->ends_ms, clock_monotonic_ms()) + 999) / 1000);
	buf_addc(&block, '\n');
	run->progress.show(run->progress.context, buf_text(&block), run->step);
	loop_timer_set(run->redraw, clock_monotonic_ms() + REDRAW_MS);
}

/* Takes ownership of text. */
static void start_step(struct collection *run, char *text, int64_t duration_ms)
{
	replace_string(&run->step, text);
	run->bytes = 0;
	run->ends_ms = duration_ms > 0 ? clock_monotonic_ms() + duration_ms : 0;
	redraw(run);
}

static void on_bytes(void *context, uint64_t total)
{
	struct collection *run = context;

	run->bytes = total;
}

static void on_temporary_pod(void *context, const char *server_name)
{
	start_step(context, xasprintf("Starting a temporary pod to read the volume of %s", server_name), 0);
}

/* -------------------------------------------------------------------------------------------- the servers */

/* Adds the volumes that could not be read to report->gaps. Servers that have the same error share one entry. */
static void add_volume_gaps(struct top_report *report)
{
	_cleanup_strv_ struct strv reasons = STRV_INIT;

	ARRAY_FOR_EACH (files, report->volumes.items, report->volumes.count)
		if (err_is_set(&files->err))
			strv_add_once(&reasons, files->err.message);
	for (size_t i = 0; i < reasons.count; i++) {
		_cleanup_strv_ struct strv names = STRV_INIT;
		_cleanup_free_ char *list = NULL;
		const struct err *cause = NULL;

		ARRAY_FOR_EACH (files, report->volumes.items, report->volumes.count) {
			if (!str_equal(files->err.message, reasons.items[i]))
				continue;
			strv_add(&names, files->name);
			cause = &files->err;
		}
		list = list_names(&names);
		gaps_addf(&report->gaps, GAP_VOLUMES, cause, NULL, "the volume%s of %s", PLURAL(names.count), list);
	}
}

static int measure_servers(struct collection *run, struct err *err)
{
	struct consul_cluster *cluster = run->cluster;
	struct top_report *report = run->report;

	if (diagnostics_read_usage(cluster->client, &cluster->access, &report->state,
	                           cluster_deadline(cluster, REQUEST_VERDICT), err) < 0 ||
	    raft_volumes_read(cluster, &report->state, on_temporary_pod, run, &report->volumes, err) < 0)
		return -1;
	report->cpu = xcalloc(report->volumes.count + 1, sizeof(*report->cpu));
	add_volume_gaps(report);
	return 0;
}

/* ------------------------------------------------------------------------------------------- the snapshot */

/*
 * Prepares an attempt to read a snapshot, and returns the target that receives the data. Discards the counts of any
 * earlier, failed attempt.
 */
static struct snapshot_target start_reading(struct collection *run)
{
	struct top_report *report = run->report;

	space_release(&report->space);
	report->space = space_make(report->prefix);
	return (struct snapshot_target){ .visitor = space_visitor(&report->space),
		                         .on_bytes = on_bytes,
		                         .on_bytes_context = run,
		                         .idle_ms = run->cluster->idle_ms };
}

static void finish_reading(struct top_report *report, enum top_source source, const char *server_name)
{
	space_end_snapshot(&report->space, &report->info);
	if (!report->info.counted)
		gaps_skip(&report->gaps, GAP_USAGE, NULL, TOP_GAP_UNPARSED);
	report->is_outdated &= source != TOP_NEW_SNAPSHOT;
	report->source = source;
	report->source_name = xstrdup(server_name);
}

static int read_new_snapshot(struct collection *run, const struct raft_files *files, enum agent_via via,
                             struct err *err)
{
	const struct snapshot_target target = start_reading(run);
	struct access access = run->cluster->access; /* a shallow copy */

	access.via = via;
	start_step(run, xasprintf("Taking a new snapshot on %s", files->name), 0);
	if (snapshot_download(run->cluster->client, files->server, &access, &target,
	                      cluster_wait_end(run->cluster, CLUSTER_IDLE_MS), &run->report->info, err) < 0)
		return -1;
	finish_reading(run->report, TOP_NEW_SNAPSHOT, files->name);
	return 0;
}

/*
 * Reads a snapshot from a server's volume. If it cannot be read, the next server's snapshot is tried. Fails only when
 * interrupted.
 */
static int read_from_volume(struct collection *run, struct err *err)
{
	struct top_report *report = run->report;
	struct raft_files *files;

	while ((files = source_on_volume(&report->volumes))) {
		const struct snapshot_target target = start_reading(run);
		_cleanup_err_ struct err failure = ERR_INIT;

		start_step(run, xasprintf("Reading the snapshot on the volume of %s", files->name), 0);
		if (raft_files_read_snapshot(run->cluster, files, &target, &report->info, &failure) == 0) {
			finish_reading(report, TOP_VOLUME, files->name);
			return 0;
		}
		if (failure.kind == ERR_INTERRUPTED)
			return err_move(err, &failure);
		gaps_skip(&report->gaps, GAP_VOLUMES, NULL, "%s", failure.message);
		replace_string(&files->newest.id, NULL);
	}
	return 0;
}

/* Sets report->permission. Fails only when interrupted. */
static int check_permission(struct collection *run, const struct server *server, struct err *err)
{
	struct consul_cluster *cluster = run->cluster;
	struct acl_right right = { .resource = "acl", .name = "", .access = "write" };
	_cleanup_err_ struct err failure = ERR_INIT;

	if (server->view.self.acls_enabled == 0)
		return 0;
	run->report->permission = TOP_UNVERIFIED;
	if (server->view.via != VIA_TUNNEL)
		return 0;
	if (acl_rights_ask(cluster->client, server, &cluster->access, NULL, &right, 1,
	                   cluster_deadline(cluster, REQUEST_VERDICT), &failure) < 0)
		return failure.kind == ERR_INTERRUPTED ? err_move(err, &failure) : 0;
	run->report->permission = right.is_granted ? TOP_PERMITTED : TOP_DENIED;
	return 0;
}

static int read_data(struct collection *run, bool wants_fresh, struct err *err)
{
	struct top_report *report = run->report;
	const struct raft_files *stored = source_on_volume(&report->volumes);
	const struct raft_files *taker = source_least_loaded(&report->volumes);
	_cleanup_err_ struct err failure = ERR_INIT;

	if (wants_fresh && !taker) {
		err_set(err, ERR_UNAVAILABLE, "cannot take a new snapshot: no server reported its state");
		return err_hint(err, "omit --fresh to analyze a snapshot on the servers' volumes");
	}
	if (wants_fresh)
		return read_new_snapshot(run, taker, run->cluster->access.via, err) < 0
		           ? err_wrap(err, "cannot take a new snapshot")
		           : 0;
	if (!source_is_outdated(stored, report->now_s))
		return read_from_volume(run, err);
	report->is_outdated = true;
	report->risk = source_risk(&report->state, taker);
	if (taker && report->risk && check_permission(run, taker->server, err) < 0)
		return -1;
	if (report->permission == TOP_DENIED)
		gaps_skip(&report->gaps, GAP_USAGE, "a snapshot needs a token with acl:write", "the current data");
	if (!taker || report->risk)
		return read_from_volume(run, err);
	if (read_new_snapshot(run, taker, VIA_TUNNEL, &failure) == 0)
		return 0;
	if (failure.kind == ERR_INTERRUPTED)
		return err_move(err, &failure);
	gaps_add(&report->gaps, GAP_USAGE, "the current data", &failure, NULL);
	return read_from_volume(run, err);
}

uint64_t top_entries_behind(const struct top_report *report)
{
	uint64_t last = report->info.index;

	ARRAY_FOR_EACH (server, report->state.servers, report->state.server_count)
		if (server->view.self_known && server->view.self.applied_index > last)
			last = server->view.self.applied_index;
	return last - report->info.index;
}

/* --------------------------------------------------------------------------------------------- the writes */

static bool may_list_checks(const struct top_report *report, const struct server *server)
{
	const struct usage *memory = &server->diagnostics.memory;

	if (report->source == TOP_NO_DATA || report->is_outdated || memory->used == 0)
		return false;
	return report->space.kinds[SNAPSHOT_CHECKS].now.bytes < LISTED_CHECKS_MAX &&
	       (memory->size == 0 || usage_percent(memory) < USAGE_WARN_PERCENT);
}

/* `files` belongs to the server that would be sampled, and is NULL if no server has responded. */
static const char *why_not_sampled(const struct cluster_state *state, const struct raft_files *files)
{
	const struct err *reason = state->server_count > 0 ? agent_view_first_err(&state->servers[0].view) : NULL;

	if (files)
		return "watching for writes requires port forwarding";
	if (reason && err_with_cause(reason, ERR_CAUSE_ACL))
		return "Consul denied access; specify an ACL token with --token-file";
	return "no server responded";
}

static int read_writes(struct collection *run, int64_t duration_ms, struct err *err)
{
	struct top_report *report = run->report;
	const struct raft_files *files = source_least_loaded(&report->volumes);
	struct sample_request request = { .duration_ms = duration_ms };

	if (!files || files->server->view.via != VIA_TUNNEL) {
		gaps_skip(&report->gaps, GAP_USAGE, why_not_sampled(&report->state, files), "writes");
		return 0;
	}
	if (run->cluster->deadline_ms > 0) {
		const int64_t left_ms = run->cluster->deadline_ms - SAMPLE_OVERHEAD_MS - clock_monotonic_ms();

		request.duration_ms = left_ms < duration_ms ? left_ms : duration_ms;
	}
	if (request.duration_ms < SAMPLE_SHORTEST_MS) {
		gaps_skip(&report->gaps, GAP_USAGE, NULL,
		          "writes, because --timeout left too little time to watch for them");
		return 0;
	}
	request.server = files->server;
	request.lists_checks = may_list_checks(report, files->server);
	start_step(run, xstrdup("Watching for reads and writes"), request.duration_ms);
	report->has_writes = true;
	return sample_writes(run->cluster, &report->state, &request, &report->writes, &report->gaps, err);
}

static int read_load(struct collection *run, int64_t duration_ms, struct err *err)
{
	struct top_report *report = run->report;

	if (cpu_read(run->cluster, &report->volumes, report->cpu, err) < 0 || read_writes(run, duration_ms, err) < 0)
		return -1;
	/* A server that is too busy to be watched still has a CPU usage, which takes time to measure. */
	if (!report->has_writes && cluster_sleep(run->cluster, SAMPLE_SHORTEST_MS, err) < 0)
		return -1;
	return cpu_read(run->cluster, &report->volumes, report->cpu, err);
}

int top_observe(struct consul_cluster *cluster, const struct top_request *request, struct top_report *report,
                struct err *err)
{
	const unsigned int wants =
	    OBSERVE_ANY_WORKLOAD | (request->sample_ms > 0 ? OBSERVE_INVENTORY | OBSERVE_SCHEDULE : 0);

	if (cluster_observe(cluster, wants, CLUSTER_OBSERVE_MS, &report->state, err) < 0)
		return -1;
	report->now_s = report->state.taken_at;
	return 0;
}

int top_collect(struct consul_cluster *cluster, const struct top_request *request, struct top_progress progress,
                struct top_report *report, struct err *err)
{
	struct collection run = { .cluster = cluster, .report = report, .progress = progress };
	int status;

	run.redraw = loop_timer_new(kube_client_loop(run.cluster->client), redraw, &run);
	status = measure_servers(&run, err);
	if (status == 0)
		status = read_data(&run, request->wants_fresh, err);
	raft_volumes_close_pods(&report->volumes);
	if (status == 0 && request->sample_ms > 0)
		status = read_load(&run, request->sample_ms, err);
	loop_timer_free(run.redraw);
	free(run.step);
	return status;
}
