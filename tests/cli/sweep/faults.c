/*
 * Fails each request of each scenario with status 500, first once, and then from that request on. Requests are of one
 * kind if they differ only in the server that they go to, and in random values.
 *
 * $SWEEP is "all", or the number of requests that are tried of each kind. Without it, one request of each scenario is
 * tried. $SWEEP_REQUEST is a pattern that selects kinds, and shows the output of the runs that break a rule. A line
 * with the numbers of runs and of faults is appended to the file $SWEEP_LOG.
 */
#include "scenario.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <zlib.h>

#include "outcome.h"
#include "support/script.h"
#include "util/json.h"

/* The message of the failure. An error that quotes it has named its cause. */
#define OUTAGE "scripted-outage"

enum { SHOWN_LINES = 4, SCRIPT_CHARACTERS = 40, PATH_CHARACTERS = 200 };

/* ------------------------------------------------------------------------------------ kinds of requests */

/* Returns the command of an exec request, with only the start of a script. */
static char *command_of(const char *query)
{
	struct buf command = BUF_TEXT;
	char *word;

	for (size_t i = 0; (word = match_query(query, "command", i)); i++) {
		const size_t length = strcspn(word, "\n");

		if (!strstr(word, "BEGIN"))
			buf_addf(&command, " %.*s", (int)(length < SCRIPT_CHARACTERS ? length : SCRIPT_CHARACTERS),
			         word);
		free(word);
	}
	return buf_detach(&command);
}

static char *kind_of(const struct apiserver_request *request)
{
	_cleanup_free_ char *rest = str_ends_with(request->path, "/exec")
	                                ? command_of(request->query)
	                                : match_decode(request->query, strlen(request->query));
	_cleanup_free_ char *line = xasprintf("%s %s?%s", request->method, request->path, rest);
	char *kind = outcome_scrub(line, ""), *to = kind;

	for (const char *from = kind; *from; from++)
		if (!isdigit((unsigned char)*from) || (from > kind && from[-1] == 'v'))
			*to++ = *from;
	*to = '\0';
	return kind;
}

/* Returns an object that maps each kind to the number of its requests. */
static cJSON *count_kinds(struct apiserver *api)
{
	_cleanup_strv_ struct strv kinds = STRV_INIT;
	cJSON *counts = cJSON_CreateObject();

	for (size_t i = 0; i < apiserver_request_total(api); i++)
		if (!str_equal(apiserver_request_at(api, i)->method, "STDIN"))
			strv_take(&kinds, kind_of(apiserver_request_at(api, i)));
	strv_sort(&kinds);
	ARRAY_FOR_EACH (kind, kinds.items, kinds.count) {
		const cJSON *count = json_get(counts, *kind);

		json_set(counts, *kind, json_int(count ? count->valueint + 1 : 1));
	}
	return counts;
}

/* ----------------------------------------------------------------------------------------------- faults */

enum fault_mode {
	FAILS_ONCE,
	FAILS_PERMANENTLY,
	IS_ABSENT, /* The response says that the object does not exist, or that the list is empty. */
};

struct fault {
	const char *kind;
	int number; /* The first request of this kind has the number 0. */
	enum fault_mode mode;
	int seen;
	char path[PATH_CHARACTERS]; /* The start of the path of the last request that has failed. */
};

static bool is_list(const struct apiserver_request *request)
{
	const char *last = strrchr(request->path, '/');

	return str_ends_with(last, "s") && !strchr(last, '-') && !str_ends_with(request->path, "/namespaces/consul");
}

static void inject(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	struct fault *fault = context;
	_cleanup_free_ char *kind = kind_of(request);
	const int number = str_equal(kind, fault->kind) ? fault->seen++ : -1;

	if (number < fault->number || (number > fault->number && fault->mode == FAILS_ONCE)) {
		answer->status = HTTP_PASS;
	} else if (fault->mode != IS_ABSENT) {
		snprintf(fault->path, sizeof(fault->path), "%s", request->path);
		answer->status = 500;
		answer->body =
		    request->pod ? "rpc error making call: " OUTAGE : STATUS_FAILURE(500, "InternalError", OUTAGE);
	} else if (is_list(request)) {
		answer->body = request->pod ? "[]" : "{\"kind\":\"List\",\"metadata\":{},\"items\":[]}";
	} else {
		answer->status = 404;
		answer->body = request->pod ? "ACL not found" : STATUS_FAILURE(404, "NotFound", "not found");
	}
}

struct sweep {
	const struct scenario *scenario;
	struct stage stage;
	const char *options;
	struct trial clean;
	size_t runs, faults;
};

static struct trial run_with(struct sweep *sweep, struct fault *fault)
{
	const struct apiserver_route routes[] = {
		{ .path = "*", .make = inject, .context = fault },
		{ .pod = "*", .make = inject, .context = fault },
		{ 0 },
	};

	fault->seen = 0;
	return trial_run(&sweep->stage, sweep->scenario,
	                 (struct trial_options){ .options = sweep->options, .first = routes });
}

/* ------------------------------------------------------------------------------------------------ rules */

static void report(struct sweep *sweep, const struct fault *fault, const struct trial *trial, const char *rule,
                   const struct strv *evidence)
{
	_cleanup_buf_ struct buf text = BUF_TEXT;

	for (size_t i = 0; i < evidence->count && i < SHOWN_LINES; i++)
		buf_addf(&text, "\n    %.*s", (int)strcspn(evidence->items[i], "\n"), evidence->items[i]);
	if (getenv("SWEEP_REQUEST"))
		buf_addf(&text, "\n%s%s", trial->result.output, trial->result.error_output);
	cr_expect_fail("%s %s: %s (exit code %d) if request %d of \"%s\" fails %s:%s", sweep->scenario->name,
	               sweep->options ? sweep->options : "", rule, trial->result.exit_code, fault->number, fault->kind,
	               fault->mode == FAILS_ONCE ? "once" : "permanently", buf_text(&text));
	sweep->faults++;
}

/* Adds the lines of the run's output, without times and random values, in sorted order. */
static void list_said(const struct trial *trial, struct strv *lines)
{
	_cleanup_free_ char *both = xasprintf("%s%s", trial->result.output, trial->result.error_output);
	_cleanup_free_ char *scrubbed = outcome_scrub(both, "");

	strv_split(lines, scrubbed, '\n');
	strv_sort(lines);
}

static void list_last_lines(const struct trial *trial, struct strv *lines)
{
	_cleanup_strv_ struct strv all = STRV_INIT;

	strv_split(&all, trial->result.error_output, '\n');
	for (size_t i = all.count > SHOWN_LINES + 1 ? all.count - SHOWN_LINES - 1 : 0; i < all.count; i++)
		if (*all.items[i] && !str_starts_with(all.items[i], "idle clock"))
			strv_add(lines, all.items[i]);
}

/* The path is cut at its first digit, because the output may name the request to another server. */
static bool names_the_failure(const struct fault *fault, const struct trial *trial)
{
	const size_t prefix = strcspn(fault->path, "1") + 1;
	_cleanup_free_ char *path = xstrndup(fault->path, prefix + strcspn(fault->path + prefix, "0123456789"));

	return cli_says(&trial->result, OUTAGE) || cli_says(&trial->result, path);
}

/* Returns whether the step is one of `others`, and differs only in that a stored copy precedes it. */
static bool only_adds_copy(const char *step, const struct strv *others)
{
	if (!str_ends_with(step, OUTCOME_AFTER_COPY))
		return false;
	ARRAY_FOR_EACH (other, others->items, others->count) {
		const size_t length = strlen(step) - strlen(OUTCOME_AFTER_COPY);

		if (strncmp(step, *other, length) == 0 &&
		    str_is_one_of(*other + length, WORDS("", OUTCOME_AFTER_DOWNLOAD)))
			return true;
	}
	return false;
}

/* No run may take a step that the clean run does not take, or take it without the copy that the clean run saves first.
 */
static void check_steps(struct sweep *sweep, const struct fault *fault, const struct trial *trial)
{
	_cleanup_strv_ struct strv added = STRV_INIT, omitted = STRV_INIT, extra = STRV_INIT;

	outcome_subtract(&trial->steps, &sweep->clean.steps, "", &added);
	outcome_subtract(&sweep->clean.steps, &trial->steps, "", &omitted);
	ARRAY_FOR_EACH (step, added.items, added.count)
		if (added.count > omitted.count || !only_adds_copy(*step, &omitted))
			strv_add(&extra, *step);
	if (extra.count > 0)
		report(sweep, fault, trial, "takes an unplanned step", &extra);
}

/* These changes are in no plan. A run may succeed without one of them if the request that it needs always fails. */
static const struct {
	const char *scenario, *kind, *change;
} dispensable[] = {
	/* Kubernetes or the next run removes a temporary object. */
	{ "*", "DELETE *", "*" OUTCOME_TEMPORARY "*" },
	/* The annotation only makes the kubelet update the mounted Secret sooner. */
	{ "*", "PATCH */pods/*", "*/pods/* annotations kubectl-consul/certificate *" },
	/* The record is a copy of the StatefulSet, which `uninstall` updates before it deletes anything. */
	{ "scale-*", "* */configmaps/consul-record?*", "*/configmaps/consul-record data *" },
	/* The next `deploy` does not need the time at which the servers stopped. */
	{ "uninstall", "* */configmaps/consul-record?*", "*/configmaps/consul-record data stopped *" },
	/* The run restores the registrations from its memory. The Secret is only for a run that is interrupted. */
	{ "replace", "PATCH */secrets/*-registrations?*", "*step deleted secrets/*-registrations" },
	/* Without the annotation, the jobs only keep more snapshots. */
	{ "restore-*", "* */cronjobs/consul-snapshot?*", "* annotations kubectl-consul/restored *" },
	/* An emergency restore does not depend on a write to the record, and prints a warning. */
	{ "restore-*", "PATCH */configmaps/consul-clients?*", "*/configmaps/consul-clients data *" },
	/* If the data cannot be counted, the cluster may not be empty, so an undo copy is stored. */
	{ "restore-after-loss", "GET /v1/*", "*step replaced the data, after a *" },
	{ "restore-after-loss", "GET /v1/*", "* stored copies *" },
	/* A recovery has succeeded once all servers vote. */
	{ "recover", "*", "* autopilot MinQuorum *" },
};

static bool is_dispensable(const struct sweep *sweep, const struct fault *fault, const char *change)
{
	for (size_t i = 0; fault->mode == FAILS_PERMANENTLY && i < ARRAY_SIZE(dispensable); i++)
		if (match_pattern(dispensable[i].scenario, sweep->scenario->name) &&
		    match_pattern(dispensable[i].kind, fault->kind) && match_pattern(dispensable[i].change, change))
			return true;
	return false;
}

static void check_changes(struct sweep *sweep, const struct fault *fault, const struct trial *trial)
{
	_cleanup_strv_ struct strv all = STRV_INIT, differences = STRV_INIT;

	outcome_subtract(&sweep->clean.changes, &trial->changes, "missing: ", &all);
	outcome_subtract(&trial->changes, &sweep->clean.changes, "extra: ", &all);
	ARRAY_FOR_EACH (line, all.items, all.count)
		if (!is_dispensable(sweep, fault, *line))
			strv_add(&differences, *line);
	if (differences.count > 0)
		report(sweep, fault, trial, "makes other changes", &differences);
}

static bool speaks_of_absence(const char *line)
{
	if (str_has_any(
	        line, WORDS(OUTAGE, ": ACL not found", "could not check", "no object was changed", "no further steps")))
		return false;
	return str_has_any_nocase(line,
	                          WORDS("no ", "not found", "not exist", "missing", "none", "is gone", "not have"));
}

/* An agent always has a configuration and a list of members, and a stream is not an object. */
static bool can_be_absent(const char *kind)
{
	return str_starts_with(kind, "GET ") &&
	       !str_has_any(kind, WORDS("/exec?", "/portforward?", "/v1/agent/self", "/v1/agent/members"));
}

/*
 * A line claims that an unread object is absent if the command prints it when the object is really absent, but not when
 * the object is present.
 */
static void check_claims(struct sweep *sweep, const struct fault *fault, const struct trial *trial)
{
	_cleanup_strv_ struct strv said = STRV_INIT, usual = STRV_INIT, suspects = STRV_INIT, claims = STRV_INIT;
	_cleanup_strv_ struct strv if_absent = STRV_INIT;
	struct fault absence = { .kind = fault->kind, .number = fault->number, .mode = IS_ABSENT };
	_cleanup_trial_ struct trial other = { 0 };

	list_said(trial, &said);
	list_said(&sweep->clean, &usual);
	ARRAY_FOR_EACH (line, said.items, said.count)
		if (speaks_of_absence(*line) && !strv_search(&usual, *line))
			strv_add_once(&suspects, *line);
	if (suspects.count == 0 || !can_be_absent(fault->kind))
		return;
	other = run_with(sweep, &absence);
	list_said(&other, &if_absent);
	ARRAY_FOR_EACH (line, suspects.items, suspects.count)
		if (strv_search(&if_absent, *line))
			strv_add(&claims, *line);
	if (claims.count > 0)
		report(sweep, fault, trial, "claims that an unread object is absent", &claims);
}

/* The plugin does not repeat the upload of a snapshot, because the first attempt may have replaced the data. */
static bool must_be_survived(const struct fault *fault)
{
	return fault->mode == FAILS_ONCE && !str_equal(fault->kind, "PUT /v1/snapshot?");
}

static void try_fault(struct sweep *sweep, struct fault fault)
{
	_cleanup_trial_ struct trial trial = run_with(sweep, &fault);
	_cleanup_strv_ struct strv last_lines = STRV_INIT;
	const bool ends_alike = trial.result.exit_code == sweep->clean.result.exit_code;

	/* The number of requests of some kinds depends on the order of parallel responses. */
	if (fault.seen <= fault.number)
		return;
	sweep->runs++;
	list_last_lines(&trial, &last_lines);
	check_steps(sweep, &fault, &trial);
	if (ends_alike || sweep->clean.result.exit_code != 0)
		check_changes(sweep, &fault, &trial);
	if (!ends_alike && (must_be_survived(&fault) || trial.result.exit_code == 0))
		report(sweep, &fault, &trial, "ends differently", &last_lines);
	else if (!ends_alike && !names_the_failure(&fault, &trial))
		report(sweep, &fault, &trial, "does not name the failed request", &last_lines);
	if (fault.mode == FAILS_PERMANENTLY)
		check_claims(sweep, &fault, &trial);
}

/* ------------------------------------------------------------------------------------------------ tests */

static void try_request(struct sweep *sweep, const char *kind, int number)
{
	try_fault(sweep, (struct fault){ .kind = kind, .number = number, .mode = FAILS_ONCE });
	try_fault(sweep, (struct fault){ .kind = kind, .number = number, .mode = FAILS_PERMANENTLY });
}

/* Tries at most `limit` requests of the kind, which are spread evenly from the first one on. */
static void try_kind(struct sweep *sweep, const cJSON *kind, int limit)
{
	const int count = kind->valueint < limit ? kind->valueint : limit;

	for (int i = 0; i < count && match_pattern(getenv("SWEEP_REQUEST"), kind->string); i++)
		try_request(sweep, kind->string, i * kind->valueint / count);
}

static void try_requests(struct sweep *sweep)
{
	_cleanup_json_ cJSON *kinds = count_kinds(sweep->clean.live->api);
	const char *depth = getenv("SWEEP"), *name = sweep->scenario->name;
	const uLong chosen = crc32(0, (const Bytef *)name, (uInt)strlen(name)) % (uLong)cJSON_GetArraySize(kinds);

	if (!depth) {
		try_request(sweep, cJSON_GetArrayItem(kinds, (int)chosen)->string, 0);
		return;
	}
	JSON_FOR_EACH (kind, kinds)
		try_kind(sweep, kind, str_equal(depth, "all") ? kind->valueint : atoi(depth));
}

static void log_counts(const struct sweep *sweep)
{
	FILE *log = getenv("SWEEP_LOG") ? fopen(getenv("SWEEP_LOG"), "ae") : NULL;

	if (!log)
		return;
	fprintf(log, "%-24s %5zu runs %3zu faults\n", sweep->scenario->name, sweep->runs, sweep->faults);
	fclose(log);
}

ParameterizedTestParameters(sweep, a_failed_request_breaks_no_promise)
{
	return scenario_parameters();
}

ParameterizedTest(const size_t *index, sweep, a_failed_request_breaks_no_promise)
{
	const struct scenario *scenario = &scenarios[*index];
	struct sweep sweep = { .scenario = scenario, .stage = stage_of(scenario), .options = scenario->in_script };

	sweep.clean = trial_run(&sweep.stage, scenario, (struct trial_options){ .options = sweep.options });
	trial_assert_expected(&sweep.clean, scenario);
	try_requests(&sweep);
	trial_release(&sweep.clean);
	/* No failure may hide the reason why a script needs its option. */
	if (scenario->in_script && !scenario->is_refused) {
		sweep.options = NULL;
		sweep.clean = trial_run(&sweep.stage, scenario, (struct trial_options){ 0 });
		try_requests(&sweep);
		trial_release(&sweep.clean);
	}
	cr_expect(sweep.runs > 0 || getenv("SWEEP_REQUEST"), "%s: no request has failed", scenario->name);
	log_counts(&sweep);
	stage_release(&sweep.stage);
}
