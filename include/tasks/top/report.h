/* tasks/top/report.h - the result of `top`, how it is collected from a cluster, and its JSON form. */
#ifndef TASKS_TOP_REPORT_H
#define TASKS_TOP_REPORT_H

#include "tasks/top/cpu.h"
#include "tasks/top/raft_files.h"
#include "tasks/top/space.h"
#include "tasks/top/writes.h"

#define TOP_GAP_UNPARSED                                                                                               \
	"the last part of the snapshot: it is damaged or has an unknown encoding, so it counts as unknown records"

enum top_source { TOP_NO_DATA, TOP_FILE, TOP_VOLUME, TOP_NEW_SNAPSHOT };

/* This enum says whether the ACL token may take a snapshot. */
enum top_permission { TOP_PERMITTED, TOP_DENIED, TOP_UNVERIFIED };

struct top_report {
	const char *prefix; /* borrowed; "" for all keys */
	int64_t now_s;

	struct cluster_state state;  /* empty if files are analyzed */
	struct raft_volumes volumes; /* the Raft files and disk usage of each server */
	struct cpu_usage *cpu;       /* one for each item of `volumes` */

	enum top_source source;
	char *source_name; /* the name of the file or server that the snapshot came from */
	struct snapshot_info info;
	char *old_name; /* the name of the first file (normally the older one) if two files are compared, or NULL */
	struct snapshot_info old_info;
	struct space space;
	const char *risk; /* why it was unsafe to take the needed snapshot; a string constant, or NULL */
	enum top_permission permission; /* checked only if there is a risk */

	bool is_outdated; /* a new snapshot was needed, but was not taken */

	bool has_writes;
	struct writes writes;

	struct gaps gaps;
};

struct top_request {
	bool wants_fresh;  /* take a new snapshot even if that is not known to be safe (see source_risk) */
	int64_t sample_ms; /* how long to watch for writes; 0 skips that step */
};

/* This callback receives the current step, and a line that also says how far the step has come. */
struct top_progress {
	void (*show)(void *context, const char *line, const char *step);
	void *context;
};

/* Fills in report->state, which top_collect needs. */
int top_observe(struct consul_cluster *cluster, const struct top_request *request, struct top_report *report,
		struct err *err) __attribute__((warn_unused_result));

/* Measures the observed servers. Parts that cannot be read are listed in report->gaps. This function blocks. */
int top_collect(struct consul_cluster *cluster, const struct top_request *request, struct top_progress progress,
		struct top_report *report, struct err *err) __attribute__((warn_unused_result));

/* Returns how many Raft log entries are newer than the snapshot, or 0 if that is unknown. */
uint64_t top_entries_behind(const struct top_report *report);

/* This function is pure. */
cJSON *top_json(const struct top_report *report) __attribute__((warn_unused_result));

#endif
