/* tasks/report/survey.h - collects everything that `report` reads from a cluster. */
#ifndef TASKS_REPORT_SURVEY_H
#define TASKS_REPORT_SURVEY_H

#include "consul/health/assess.h"
#include "consul/history/history.h"
#include "consul/run/progress.h"
#include "tasks/report/archive.h"

struct report_survey {
	/* The caller sets the members of this group, which are borrowed. */
	struct consul_cluster *cluster;
	int64_t log_lines;        /* The number of lines from each log. */
	const char *version_line; /* The plugin's own version. */

	struct report_archive archive;
	struct cluster_state state;
	bool is_observed; /* If false, `state` contains little more than the StatefulSet, and the rest is empty. */
	/* These two results are redacted. The caller renders them, and adds them to the archive. */
	struct assessment assessment;
	struct history history;
};

#define REPORT_SURVEY_INIT { .state = CLUSTER_STATE_INIT, .assessment = ASSESSMENT_INIT }
void report_survey_release(struct report_survey *survey);

/* Blocks, and reports each step as it begins. What cannot be read is listed in the archive. */
int report_survey_run(struct report_survey *survey, const struct progress *progress, struct err *err)
	__attribute__((warn_unused_result));

#endif
