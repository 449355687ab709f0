#include "tasks/report/survey.h"

#include "consul/history/collect.h"
#include "tasks/report/examine.h"
#include "util/json.h"

void report_survey_release(struct report_survey *survey)
{
	history_release(&survey->history);
	assessment_release(&survey->assessment);
	report_release(&survey->archive);
	cluster_state_release(&survey->state);
}

/*
 * Observes the cluster. Fails only if no cluster is found or the user interrupts. Other errors are recorded in the
 * archive.
 */
static int observe_cluster(struct report_survey *survey, struct err *err)
{
	_cleanup_err_ struct err failure = ERR_INIT;

	survey->is_observed = cluster_observe(survey->cluster, OBSERVE_FOR_HEALTH | OBSERVE_DEEP, CLUSTER_OBSERVE_MS,
	                                      &survey->state, &failure) == 0;
	if (survey->is_observed)
		return 0;
	if (failure.kind == ERR_INTERRUPTED || !survey->state.set.name)
		return err_move(err, &failure);
	report_miss(&survey->archive, &failure, "health");
	return 0;
}

static int collect_versions(struct report_survey *survey, struct err *err)
{
	const struct consul_cluster *cluster = survey->cluster;
	_cleanup_json_ cJSON *server = NULL;
	const char *kubernetes;

	if (kube_get_optional(cluster->client, "/version", cluster_deadline(cluster, REQUEST_VERDICT), &server, err) <
	    0)
		return -1;
	kubernetes = json_string_at(server, "gitVersion");
	report_add(
	    &survey->archive, NULL, "versions.txt",
	    json_stringf("%sKubernetes %s\n", survey->version_line, kubernetes ? kubernetes : "(version unknown)"));
	return 0;
}

/*
 * Redacts secrets in the findings. This must happen before the text is wrapped, because a secret that is split across
 * two lines would not be found.
 */
static void redact_in_findings(struct redactor *redactor, struct findings *findings)
{
	for (struct finding *finding = findings->items; finding < findings->items + findings->count; finding++) {
		char **texts[] = { &finding->message, &finding->cause, &finding->command, &finding->obstacle };

		for (size_t i = 0; i < ARRAY_SIZE(texts); i++)
			if (*texts[i])
				replace_string(texts[i], redact_in_text(redactor, *texts[i]));
		for (size_t i = 0; i < finding->evidence_count; i++)
			replace_string(&finding->evidence[i].text, redact_in_text(redactor, finding->evidence[i].text));
	}
}

/* The evidence is redacted before it is wrapped. It quotes the logs, so it is hidden if they are omitted. */
static void redact_in_history(struct report_survey *survey)
{
	const struct history *history = &survey->history;

	ARRAY_FOR_EACH (incident, history->incidents.items, history->incidents.count)
		ARRAY_FOR_EACH (quote, incident->quotes, incident->quote_count)
			replace_string(&quote->text, redact_in_text(&survey->archive.redactor,
			                                            survey->log_lines > 0 ? quote->text : HIDDEN));
}

static int diagnose(struct report_survey *survey, struct err *err)
{
	if (examine(survey->cluster, &survey->state, &survey->assessment, err) < 0)
		return -1;
	redact_in_findings(&survey->archive.redactor, &survey->assessment.findings);
	if (history_collect(survey->cluster, &survey->state, HISTORY_DEFAULT_MS,
	                    cluster_deadline(survey->cluster, REQUEST_REQUIRED), &survey->history, err) < 0)
		return -1;
	redact_in_history(survey);
	return 0;
}

int report_survey_run(struct report_survey *survey, const struct progress *progress, struct err *err)
{
	progress_notify(progress, "Checking the servers");
	if (observe_cluster(survey, err) < 0)
		return -1;
	progress_notify(progress, "Reading objects and events");
	if (collect_versions(survey, err) < 0)
		return -1;
	if (report_collect_objects(&survey->archive, survey->cluster, &survey->state, err) < 0)
		return -1;
	progress_notify(progress, "Querying the servers and reading their logs");
	if (report_collect_servers(&survey->archive, survey->cluster, &survey->state, survey->log_lines, err) < 0)
		return -1;
	return survey->is_observed ? diagnose(survey, err) : 0;
}
