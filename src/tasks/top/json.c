/* Formats the report of `top` as JSON. src/tasks/top/top.schema.json describes the fields. */
#include "tasks/top/report.h"

#include "kube/objects/quota.h"
#include "util/clock.h"
#include "util/json.h"

enum { NAMES_MAX = 100 };

static cJSON *number(uint64_t value)
{
	return json_int((int64_t)value);
}

static cJSON *number_if(bool is_known, uint64_t value)
{
	return is_known ? number(value) : NULL;
}

static cJSON *quantity_json(const char *text)
{
	const double bytes = kube_quantity(text);

	return bytes > 0 && bytes < (double)INT64_MAX ? number((uint64_t)bytes) : NULL;
}

static cJSON *time_json(int64_t wall_s)
{
	_cleanup_free_ char *text = wall_s > 0 ? clock_format_rfc3339(wall_s) : NULL;

	return json_string(text);
}

/* Rounds to two decimal places. */
static cJSON *rate_json(double rate)
{
	_cleanup_free_ char *digits = xasprintf("%.2f", rate);

	return json_number(digits);
}

/* Adds the fields of a measure to object, and returns object. */
static cJSON *with_measure(const struct top_report *report, cJSON *object, const struct measure *measure)
{
	json_set(object, "count", number(measure->now.count));
	json_set(object, "bytes", number(measure->now.bytes));
	json_set(object, "oldCount", number_if(report->old_name, measure->before.count));
	json_set(object, "oldBytes", number_if(report->old_name, measure->before.bytes));
	return object;
}

/* The following functions are formatted like the JSON that they produce. */
/* clang-format off */

static cJSON *server_json(const struct raft_files *files, const struct cpu_usage *cpu)
{
	const struct server *server = files->server;
	const struct kube_container *container = server ? server->container : NULL;
	const uint64_t memory = server ? server->diagnostics.memory.used : 0;
	const bool is_read = !err_is_set(&files->err);

	return json_object(
		"name", json_string(files->name),
		"running", json_bool(server && server_is_running(server)),
		"role", server && server->view.self_known ? json_string(raft_role_name(server->view.self.role)) : NULL,
		"cpuMillicores", number_if(cpu->is_known, cpu->millicores),
		"memoryBytes", number_if(memory > 0, memory),
		"memoryRequestBytes", container ? quantity_json(container->memory_request) : NULL,
		"memoryLimitBytes", container ? quantity_json(container->memory_limit) : NULL,
		"volumeUsedBytes", number_if(files->volume.size > 0, files->volume.used),
		"volumeSizeBytes", number_if(files->volume.size > 0, files->volume.size),
		"raftLogBytes", number_if(is_read, files->log_bytes),
		"snapshotBytes", number_if(is_read, files->snapshot_bytes),
		NULL);
}

static cJSON *snapshot_json(enum top_source source, const char *name, const struct snapshot_info *info)
{
	static const char *const sources[] = { [TOP_FILE] = "file", [TOP_VOLUME] = "volume", [TOP_NEW_SNAPSHOT] = "new" };

	return json_object("source", json_string(sources[source]),
			   "name", json_string(name),
			   "savedAt", time_json(info->saved_at),
			   "index", number_if(!info->is_bare, info->index),
			   NULL);
}

static cJSON *prefix_json(const struct prefix_row *row)
{
	return json_object(row->is_key ? "key" : "prefix", json_string(row->path),
			   "excludesLongerRows", row->is_rest ? json_bool(true) : NULL,
			   NULL);
}

static cJSON *sender_json(const struct writes *writes, const struct sender *sender)
{
	const bool is_single = sender->merged == 0;

	return json_object("address", is_single ? json_string(sender->address) : NULL,
			   "workload", json_string(sender->workload),
			   "namespace", json_string(sender->namespace_name),
			   sender->is_direct ? "server" : "agent", is_single ? json_string(sender->agent) : NULL,
			   "endpoint", sender->endpoint ? json_stringf("%s%s", sender->endpoint, sender->subject) : NULL,
			   "senders", number(sender->merged + 1),
			   "perSecond", rate_json(writes_per_second(writes, sender->requests)),
			   NULL);
}

/* clang-format on */

static cJSON *tally_json(const struct top_report *report, const struct tally *tally)
{
	cJSON *list = cJSON_CreateArray();

	for (size_t i = 0; i < tally->count && i < NAMES_MAX; i++)
		cJSON_AddItemToArray(list, with_measure(report,
		                                        json_object("name", json_string(tally->entries[i].name), NULL),
		                                        &tally->entries[i].measure));
	return list;
}

static cJSON *data_json(const struct top_report *report)
{
	const struct space *space = &report->space;
	_cleanup_(prefix_rows_release) struct prefix_rows rows = { 0 };
	cJSON *data = json_object("snapshot", snapshot_json(report->source, report->source_name, &report->info), NULL);
	cJSON *kinds = cJSON_CreateObject(), *prefixes = cJSON_CreateArray();

	for (int kind = 0; kind < SPACE_KINDS; kind++)
		json_set(kinds, space_kind_key(kind), with_measure(report, cJSON_CreateObject(), &space->kinds[kind]));
	prefix_tree_rows(space->keys, SIZE_MAX, &rows);
	ARRAY_FOR_EACH (row, rows.items, rows.count)
		cJSON_AddItemToArray(prefixes, with_measure(report, prefix_json(row), &row->measure));
	json_set(data, "oldSnapshot",
	         report->old_name ? snapshot_json(TOP_FILE, report->old_name, &report->old_info) : NULL);
	with_measure(report, data, &space->total);
	json_set(data, "kinds", kinds);
	json_set(data, "prefixes", prefixes);
	json_set(data, "services", tally_json(report, &space->services));
	json_set(data, "checkOutputs", tally_json(report, &space->check_outputs));
	json_set(data, "authMethods", tally_json(report, &space->auth_methods));
	json_set(data, "vaultLeases", with_measure(report, cJSON_CreateObject(), &space->vault_leases));
	json_set(data, "vaultTokens", with_measure(report, cJSON_CreateObject(), &space->vault_tokens));
	return data;
}

static cJSON *written_prefixes_json(const struct top_report *report)
{
	_cleanup_(prefix_rows_release) struct prefix_rows rows = { 0 };
	cJSON *list = cJSON_CreateArray();

	writes_prefix_rows(&report->writes, report->prefix, SIZE_MAX, &rows);
	ARRAY_FOR_EACH (row, rows.items, rows.count) {
		cJSON *item = prefix_json(row);

		json_set(item, "perSecond", rate_json(writes_per_second(&report->writes, row->measure.now.count)));
		cJSON_AddItemToArray(list, item);
	}
	return list;
}

/* Returns an object that maps each name to its rate. */
static cJSON *rates_json(const struct tally *tally, double seconds)
{
	cJSON *rates = cJSON_CreateObject();

	for (size_t i = 0; i < tally->count && i < NAMES_MAX; i++)
		json_set(rates, tally->entries[i].name,
		         rate_json((double)tally->entries[i].measure.now.count / seconds));
	return rates;
}

static cJSON *senders_json(const struct writes *sample, const struct sender_list *senders)
{
	cJSON *list = cJSON_CreateArray();

	for (size_t i = 0; i < senders->count && i < NAMES_MAX; i++)
		cJSON_AddItemToArray(list, sender_json(sample, &senders->items[i]));
	return list;
}

static cJSON *reads_json(const struct writes *sample)
{
	cJSON *json = json_object("sampleMs", json_int(sample->sample_ms), NULL);

	json_set(json, "perSecond", rate_json(writes_per_second(sample, sample->reads.total)));
	json_set(json, "receivers", rates_json(&sample->reads.receivers, (double)sample->sample_ms / 1000));
	json_set(json, "senders", senders_json(sample, &sample->reads.senders));
	return json;
}

static cJSON *writes_json(const struct top_report *report)
{
	const struct writes *writes = &report->writes;
	cJSON *json = json_object("sampleMs", json_int(writes->sample_ms), NULL);

	json_set(json, "perSecond", writes->has_total ? rate_json(writes->entries_per_s) : NULL);
	json_set(json, "kinds", rates_json(&writes->kinds, WRITES_METRICS_INTERVAL_S));
	json_set(json, "prefixes", written_prefixes_json(report));
	json_set(json, "checks", rates_json(&writes->checks, (double)writes->sample_ms / 1000));
	json_set(json, "modifiedChecks", json_strings(&writes->modified_checks));
	json_set(json, "changingChecks", json_strings(&writes->changing_checks));
	json_set(json, "senders", senders_json(writes, &writes->senders));
	return json;
}

static cJSON *not_checked_json(const struct gaps *gaps)
{
	_cleanup_strv_ struct strv texts = STRV_INIT;

	gaps_list(gaps, &texts);
	return json_strings(&texts);
}

cJSON *top_json(const struct top_report *report)
{
	cJSON *json = json_object("apiVersion", json_string("kubectl-consul/v1"), "kind", json_string("Top"), NULL);
	cJSON *servers = report->source == TOP_FILE ? NULL : cJSON_CreateArray();

	ARRAY_FOR_EACH (files, report->volumes.items, report->volumes.count)
		cJSON_AddItemToArray(servers, server_json(files, &report->cpu[files - report->volumes.items]));
	json_set(json, "servers", servers);
	json_set(json, "data", report->source != TOP_NO_DATA ? data_json(report) : NULL);
	json_set(json, "newSnapshotRisk", json_string(report->risk));
	json_set(json, "writes", report->has_writes ? writes_json(report) : NULL);
	json_set(json, "reads", report->writes.reads.is_known ? reads_json(&report->writes) : NULL);
	json_set(json, "notChecked", not_checked_json(&report->gaps));
	return json;
}
