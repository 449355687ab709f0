/* Findings 13x report problems with disk space, memory, CPU and the Raft log store. */
#include "consul/health/diagnosis.h"

#include <inttypes.h>

#include "consul/health/remedies/remedy.h"
#include "consul/health/conditions.h"
#include "consul/model/damage.h"
#include "consul/model/logs/log_patterns.h"
#include "util/format.h"
#include "util/mem.h"

#define THROTTLED_PERIODS_MIN 15
#define THROTTLED_PERCENT     75

/* "22.4 MiB of 24.0 MiB" */
static char *usage_text(const struct usage *usage)
{
	_cleanup_free_ char *used = size_text(usage->used), *size = size_text(usage->size);

	return xasprintf("%s of %s", used, size);
}

static void check_full(struct diagnosis *diagnosis)
{
	_cleanup_group_ struct group group = GROUP_INIT;
	const char *words = NULL;
	struct finding *finding;

	condition_group(diagnosis, condition_is_full, &group);
	if (group.count == 0)
		return;
	finding = diagnosis_add(diagnosis, FINDING_VOLUME_FULL, group_single(&group), "the data volume%s of %s %s full",
	                        PLURAL(group.count), group_names(&group), group.count == 1 ? "is" : "are");
	group_mark(&group, finding, false);
	for (size_t i = 0; i < group.count && !words; i++)
		words = group.infos[i]->server->diagnostics.log.of[LOG_ERROR_FULL].words;
	if (words)
		finding_set_cause(finding, "Consul reports: %s", words);
	else if (condition_lacks_segment(diagnosis->state, group.infos[0]->server))
		finding_set_cause(finding,
		                  "df shows less than %d MiB of free space, which the write-ahead log needs for each "
		                  "new segment file",
		                  WAL_SEGMENT_MIB);
	else
		finding_set_cause(finding, "df shows no free space; writes fail as soon as the Raft log grows");
	remedy_volumes(diagnosis, &group, finding);
}

/*
 * Adds one finding for the servers whose logs contain this error at least once, and adds those servers to group.
 * Returns NULL if there are no such servers.
 */
static struct finding *add_logged(struct diagnosis *diagnosis, enum log_error_kind log_error, enum finding_id kind,
                                  const char *what, struct group *group)
{
	const struct log_error_count *said = NULL;
	struct finding *finding;

	FOR_EACH_SERVER (info, diagnosis)
		if (info->server->diagnostics.log.of[log_error].count > 0) {
			group_add(group, info);
			said = said ? said : &info->server->diagnostics.log.of[log_error];
		}
	if (!said)
		return NULL;
	finding = diagnosis_add(diagnosis, kind, group_single(group), "%s: %s", group_names(group), what);
	group_mark(group, finding, false);
	finding_explain(finding, said->sign->cure, "%s", said->sign->cause);
	finding_add_evidence(finding, EVIDENCE_LOG, "%s logs: %s", server_name(group->infos[0]), said->words);
	finding->log_error = log_error;
	remedy_errors(finding);
	return finding;
}

static void check_sealed(struct diagnosis *diagnosis)
{
	_cleanup_group_ struct group sealed = GROUP_INIT, full = GROUP_INIT;
	_cleanup_strv_ struct strv with_room = STRV_INIT;
	struct finding *finding =
	    add_logged(diagnosis, LOG_ERROR_SEALED, FINDING_STORE_SEALED,
	               "Raft cannot store entries until Consul restarts with free space on its volume", &sealed);

	condition_group(diagnosis, condition_is_full, &full);
	for (size_t i = 0; i < sealed.count; i++)
		if (sealed.infos[i]->server->diagnostics.volume.size > 0 && !sealed.infos[i]->server->other)
			strv_add(&with_room, server_name(sealed.infos[i]));
	if (finding && full.count > 0)
		remedy_volumes(diagnosis, &full, finding);
	else if (finding && with_room.count == sealed.count)
		remedy_request_with(diagnosis, (struct advice){ .kind = ADVICE_RESTART, .servers = with_room },
		                    finding);
}

static void check_checksums(struct diagnosis *diagnosis)
{
	_cleanup_group_ struct group group = GROUP_INIT;
	struct finding *finding;
	struct advice advice;

	condition_group(diagnosis, condition_is_damaged, &group);
	if (group.count == 0)
		return;
	finding = diagnosis_add(diagnosis, FINDING_LOG_DAMAGED, group_single(&group),
	                        "%s: Consul's log verifier has found a damaged Raft log", group_names(&group));
	group_mark(&group, finding, false);
	finding_set_cause(finding, "%s", log_pattern_of(LOG_CHECKSUM_FAILED)->cause);
	finding_add_evidence(finding, EVIDENCE_LOG, "%s logged: %s", server_name(group.infos[0]),
	                     damage_of(diagnosis->state, group.infos[0]->server));
	finding->log_error = LOG_ERROR_CHECKSUM;
	remedy_explain(finding);
	advice = condition_damage_advice(diagnosis);
	if (advice.kind != ADVICE_TEXT)
		remedy_request_with(diagnosis, advice, finding);
	strv_release(&advice.servers);
}

static const struct usage *volume_of(const struct diagnosis *diagnosis, const struct server_info *info)
{
	return condition_is_full(diagnosis->state, info->server) ? NULL : &info->server->diagnostics.volume;
}

static const struct usage *memory_of(const struct diagnosis *diagnosis, const struct server_info *info)
{
	(void)diagnosis;
	return &info->server->diagnostics.memory;
}

/*
 * Adds the servers whose usage is at least USAGE_WARN_PERCENT to group. For volumes, also adds the servers that have no
 * space for the next segment of the write-ahead log. Returns the highest usage among them, or NULL if there are no such
 * servers.
 */
static const struct usage *
find_tight(struct diagnosis *diagnosis,
           const struct usage *(*room_of)(const struct diagnosis *, const struct server_info *), struct group *group)
{
	const struct usage *fullest = NULL;

	FOR_EACH_SERVER (info, diagnosis) {
		const struct usage *usage = room_of(diagnosis, info);

		if (!usage || usage->size == 0 ||
		    (usage_percent(usage) < USAGE_WARN_PERCENT &&
		     !(room_of == volume_of && condition_lacks_segment(diagnosis->state, info->server))))
			continue;
		group_add(group, info);
		if (!fullest || usage_percent(usage) > usage_percent(fullest))
			fullest = usage;
	}
	return fullest;
}

static void check_filling(struct diagnosis *diagnosis)
{
	_cleanup_group_ struct group group = GROUP_INIT;
	const struct usage *fullest = find_tight(diagnosis, volume_of, &group);
	_cleanup_free_ char *text = fullest ? usage_text(fullest) : NULL;
	struct finding *finding;

	if (!fullest)
		return;
	finding =
	    diagnosis_add(diagnosis, FINDING_VOLUME_FILLING, group_single(&group),
	                  "the data volume%s of %s %s %" PRId64 " %% full: %s", PLURAL(group.count),
	                  group_names(&group), group.count == 1 ? "is" : "are up to", usage_percent(fullest), text);
	group_mark(&group, finding, false);
	if (condition_lacks_segment(diagnosis->state, group.infos[0]->server))
		finding_set_cause(
		    finding,
		    "the write-ahead log has no space for its next %d MiB segment, and will stop storing entries",
		    WAL_SEGMENT_MIB);
	else
		finding_set_cause(
		    finding,
		    "the Raft log and snapshots grow with the data; if the volumes fill up, writes cannot commit");
	remedy_volumes(diagnosis, &group, finding);
}

static void check_memory(struct diagnosis *diagnosis)
{
	_cleanup_group_ struct group group = GROUP_INIT;
	const struct usage *fullest = find_tight(diagnosis, memory_of, &group);
	_cleanup_free_ char *text = fullest ? usage_text(fullest) : NULL;
	struct finding *finding;

	if (!fullest)
		return;
	finding = diagnosis_add(diagnosis, FINDING_MEMORY_NEAR_LIMIT, group_single(&group),
	                        "%s %s %" PRId64 " %% of the memory limit: %s", group_names(&group),
	                        group.count == 1 ? "uses" : "use up to", usage_percent(fullest), text);
	group_mark(&group, finding, false);
	finding_set_cause(finding,
	                  "Consul keeps all data in memory, and the kernel kills a server that reaches the limit");
	remedy_memory(diagnosis, group.infos[0], finding);
}

/*
 * Returns whether the server uses far more memory than it requests. Excludes a server that is near its memory limit,
 * because check_memory reports that server.
 */
static bool is_over_request(const struct cluster_state *state, const struct server *server)
{
	const struct usage *memory = &server->diagnostics.memory;

	(void)state;
	return server_exceeds_memory_request(server) &&
	       (memory->size == 0 || usage_percent(memory) < USAGE_WARN_PERCENT);
}

static void check_memory_request(struct diagnosis *diagnosis)
{
	_cleanup_group_ struct group group = GROUP_INIT;
	_cleanup_free_ char *used = NULL;
	const struct server *fullest;
	struct finding *finding;

	condition_group(diagnosis, is_over_request, &group);
	if (group.count == 0)
		return;
	fullest = group.infos[0]->server;
	for (size_t i = 1; i < group.count; i++)
		if (server_memory_per_request(group.infos[i]->server) > server_memory_per_request(fullest))
			fullest = group.infos[i]->server;
	used = size_text(fullest->diagnostics.memory.used);
	finding = diagnosis_add(diagnosis, FINDING_MEMORY_OVER_REQUEST, group_single(&group),
	                        "%s %s %s of memory, %.1f times the request of %s", group_names(&group),
	                        group.count == 1 ? "uses" : "use up to", used, server_memory_per_request(fullest),
	                        fullest->container->memory_request);
	group_mark(&group, finding, false);
	finding_put_command(finding, true, "kubectl consul top {set}");
}

/*
 * Returns whether the server was throttled in most periods of a short sample. The threshold is high because starting a
 * probe's process alone causes some throttled periods.
 */
static bool is_throttled(const struct cluster_state *state, const struct server *server)
{
	const struct throttling *cpu = &server->diagnostics.cpu;

	(void)state;
	return cpu->periods >= THROTTLED_PERIODS_MIN && 100 * cpu->throttled >= THROTTLED_PERCENT * cpu->periods;
}

static void check_cpu(struct diagnosis *diagnosis)
{
	_cleanup_group_ struct group group = GROUP_INIT;
	const struct server *server;
	struct finding *finding;

	condition_group(diagnosis, is_throttled, &group);
	if (group.count == 0)
		return;
	server = group.infos[0]->server;
	finding = diagnosis_add(diagnosis, FINDING_CPU_THROTTLED, group_single(&group),
	                        "%s %s throttled: requests wait for CPU", group_names(&group),
	                        group.count == 1 ? "is" : "are");
	group_mark(&group, finding, false);
	finding_add_evidence(finding, EVIDENCE_TEST,
	                     "%s has reached its CPU limit%s%s in %" PRIu64 " of the last %" PRIu64
	                     " CPU scheduling periods",
	                     server->name, server->container->cpu_limit ? " of " : "",
	                     server->container->cpu_limit ? server->container->cpu_limit : "",
	                     server->diagnostics.cpu.throttled, server->diagnostics.cpu.periods);
	(void)finding_take_as_cause(finding, CURE_CPU_THROTTLED);
	remedy_cpu(diagnosis, group.infos[0], finding);
}

static void check_repeated_errors(struct diagnosis *diagnosis)
{
	condition_report(diagnosis, LOG_ERROR_STORAGE, FINDING_STORAGE_ERRORS, "Raft cannot use the data volume of");
	condition_report(diagnosis, LOG_ERROR_FILES, FINDING_OUT_OF_FILES, "too many files are open on");
}

const struct diagnosis_check capacity_checks[] = {
	{ .cluster = check_full },    { .cluster = check_sealed },          { .cluster = check_checksums },
	{ .cluster = check_filling }, { .cluster = check_memory },          { .cluster = check_memory_request },
	{ .cluster = check_cpu },     { .cluster = check_repeated_errors }, { 0 },
};
