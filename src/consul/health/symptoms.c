/* See include/consul/health/symptoms.h. */
#include "consul/health/symptoms.h"

#include <inttypes.h>

#include "consul/health/remedy.h"
#include "util/mem.h"

/* Less than one large write. */
#define FULL_BYTES ((uint64_t)256 * 1024)
/* The leader tries a write that fails again every ten seconds. */
#define FULL_SAID_S ((int64_t)25)

/* "Again and again": so many lines, not in one burst, and the last one a short time ago. */
#define REPEATS        3
#define REPEATS_OVER_S ((int64_t)20)
#define REPEATED_AGO_S ((int64_t)90)

bool symptom_is_full(const struct snapshot *snapshot, const struct server *server)
{
	const struct complained *said = &server->signals.log.of[COMPLAINT_FULL];
	const struct room *volume = &server->signals.volume;

	return (volume->size > 0 && volume->size - volume->used < FULL_BYTES) ||
	       (said->count > 0 && snapshot->taken_at - said->last_at <= FULL_SAID_S);
}

int64_t symptom_writes_commit(const struct snapshot *snapshot, const struct assessment *assessment)
{
	if (!assessment->leader || !assessment->leader->view.self_known || snapshot->signals.stall.is_undecided)
		return -1;
	return snapshot->signals.stall.watched_ms == 0;
}

const struct complained *symptom_elections(const struct snapshot *snapshot)
{
	const struct complained *most = NULL;

	for (size_t i = 0; i < snapshot->server_count; i++) {
		const struct recent_log *log = &snapshot->servers[i].signals.log;

		if (log->known && (!most || log->of[COMPLAINT_ELECTION].count > most->count))
			most = &log->of[COMPLAINT_ELECTION];
	}
	return most;
}

/* The HTTPS port shows which certificate the server has loaded, if RPC uses the same file. */
static bool has_loaded_expired(const struct snapshot *snapshot, const struct server *server)
{
	const struct view *view = &server->view;

	return view->certificate.known && view->certificate.not_after < snapshot->taken_at &&
	       view->self.cert_files[TRUST_RPC] &&
	       str_equal(view->self.cert_files[TRUST_RPC], view->self.cert_files[TRUST_HTTPS]);
}

char *symptom_expired(const struct snapshot *snapshot)
{
	const struct trust *trust = &snapshot->signals.trust;
	bool verifies = false;

	/* Servers that are asked by the CLI do not tell it. */
	for (size_t i = 0; i < snapshot->server_count; i++)
		verifies |=
		    snapshot->servers[i].view.self_known && snapshot->servers[i].view.self.verifies_outgoing != 0;
	for (size_t i = 0; verifies && i < trust->count; i++)
		if ((trust->items[i].uses & 1u << TRUST_RPC) &&
		    trust->items[i].certificate.not_after < snapshot->taken_at)
			return trusted_name(&trust->items[i]);
	for (size_t i = 0; verifies && i < snapshot->server_count; i++)
		if (has_loaded_expired(snapshot, &snapshot->servers[i]))
			return xasprintf("the certificate of %s", snapshot->servers[i].name);
	return NULL;
}

bool symptom_is_disowned(const struct snapshot *snapshot, const struct server *server)
{
	(void)snapshot;
	return server->signals.is_disowned;
}

void symptom_failed_clients(const struct assessment *assessment, struct strv *ret_names)
{
	const struct view *view = assessment->members_of ? &assessment->members_of->view : NULL;

	for (size_t i = 0; view && i < view->member_count; i++)
		if (!view->members[i].is_server && view->members[i].status == MEMBER_FAILED)
			strv_add(ret_names, view->members[i].name);
}

void symptom_group(const struct diagnosis *diagnosis, bool (*has)(const struct snapshot *, const struct server *),
                   struct group *group)
{
	FOR_EACH_PLACE (place, diagnosis)
		if (has(diagnosis->snapshot, place->server))
			group_add(group, place);
}

void symptom_report(struct diagnosis *diagnosis, enum complaint complaint, const char *kind, const char *what)
{
	_cleanup_group_ struct group group = GROUP_INIT;
	const struct complained *most = NULL;
	struct finding *finding;

	FOR_EACH_PLACE (place, diagnosis) {
		const struct complained *said = &place->server->signals.log.of[complaint];

		if (said->count < REPEATS || said->last_at - said->first_at < REPEATS_OVER_S ||
		    diagnosis->snapshot->taken_at - said->last_at > REPEATED_AGO_S)
			continue;
		group_add(&group, place);
		if (!most || said->count > most->count)
			most = said;
	}
	if (!most)
		return;
	finding = diagnosis_add(diagnosis, kind, group_single(&group), "%s %s: %" PRId64 " times in the log, last: %s",
	                        what, group_names(&group), most->count, most->words);
	group_mark(&group, finding, false);
	finding_set_cause(finding, "%s", most->cause);
	remedy_errors(finding);
}
