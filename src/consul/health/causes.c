/* Which findings follow from others. */
#include "consul/health/evidence.h"

#include "consul/health/symptoms.h"
#include "consul/model/log_groups.h"
#include "util/mem.h"

#define NOT_RUNNING                                                                                                    \
	"pod-missing pod-unschedulable pod-image pod-not-starting pod-ended pod-crashing pod-terminating "             \
	"version-too-old node-lost data-damaged away-too-long peers-file"
#define KEPT_APART "cannot-connect settings-differ gossip-key node-id-shared service-hides-unready name-unresolved"
#define OUTAGE     "quorum-lost no-leader leaders-disagree"
#define APART                                                                                                          \
	"member-failed member-left member-missing views-disagree peers-disagree not-in-raft not-voter "                \
	"no-leader-known lag voter-unhealthy pod-not-ready redundancy-lost leader-unstable"

/* With enough live voters, a server that is missing is no reason to have no leader. */
static bool lacks_servers(const struct diagnosis *diagnosis)
{
	return diagnosis->assessment->quorum.voters == 0;
}

static bool rpc_has_expired(const struct diagnosis *diagnosis)
{
	_cleanup_free_ char *expired = symptom_expired(diagnosis->state);

	return expired != NULL;
}

static bool has_tls_errors(const struct diagnosis *diagnosis)
{
	FOR_EACH_SERVER (info, diagnosis)
		if (info->server->diagnostics.log.of[LOG_ERROR_TLS].count > 0)
			return true;
	return false;
}

static bool lacks_service(const struct diagnosis *diagnosis)
{
	return diagnosis->state->diagnostics.clients.lacks_governing;
}

/* The first row that fits counts. */
static const struct {
	const char *effects, *causes;
	bool (*holds)(const struct diagnosis *diagnosis); /* NULL: always */
} rows[] = {
	{ "name-unresolved", "service-no-servers", lacks_service },
	{ "name-unresolved", "service-hides-unready", NULL },
	{ "quorum-lost pods-waiting", NOT_RUNNING " agent-silent", NULL },
	{ APART " " OUTAGE, KEPT_APART, NULL },
	{ APART " " OUTAGE " tls-errors", "certificate-name", has_tls_errors },
	{ "no-leader", NOT_RUNNING " pods-waiting member-missing", lacks_servers },
	{ "store-sealed", "volume-full", NULL },
	{ "writes-stalled no-leader no-leader-known leaders-disagree leader-unstable lag voter-unhealthy pod-not-ready",
	  "store-sealed", NULL },
	{ "writes-stalled no-leader leader-unstable lag", "volume-full storage-errors", NULL },
	{ APART " " OUTAGE " tls-errors", "authority-expired certificate-expired", rpc_has_expired },
};

bool finding_is(const struct finding *finding, const char *names)
{
	return log_words_name(names, finding->kind->name);
}

/* A finding without servers is about all. */
static bool share_server(const struct finding *a, const struct finding *b)
{
	for (size_t i = 0; i < a->servers.count; i++)
		if (strv_contains(&b->servers, a->servers.items[i]))
			return true;
	return a->servers.count == 0 || b->servers.count == 0 || finding_is(a, "pods-waiting");
}

/* It must not lose advice that the cause does not give. */
static bool can_follow(const struct finding *effect, const struct finding *cause)
{
	return share_server(effect, cause) &&
	       (effect->basis != CAUSE_SEEN || !finding_has_cure(effect) || str_equal(effect->command, cause->command));
}

static const struct finding *find_cause(const struct diagnosis *diagnosis, const struct finding *effect)
{
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		if (!finding_is(effect, rows[i].effects) || (rows[i].holds && !rows[i].holds(diagnosis)))
			continue;
		FOR_EACH_FINDING (cause, diagnosis)
			if (finding_is(cause, rows[i].causes) && can_follow(effect, cause))
				return cause;
	}
	return NULL;
}

void causes_link(struct diagnosis *diagnosis)
{
	FOR_EACH_FINDING (effect, diagnosis) {
		const struct finding *cause = find_cause(diagnosis, effect);

		if (!cause)
			continue;
		effect->cause_id = cause->id;
		if (effect->basis == CAUSE_SEEN)
			continue;
		finding_drop_guess(effect);
		replace_string(&effect->command, xstrdup_null(cause->command));
	}
}

struct finding *finding_root(const struct diagnosis *diagnosis, struct finding *finding)
{
	const struct findings *findings = &diagnosis->assessment->findings;

	return finding ? &findings->items[findings_root(findings, finding) - findings->items] : NULL;
}

struct finding *finding_of_server(const struct diagnosis *diagnosis, const struct server_info *info)
{
	FOR_EACH_FINDING (finding, diagnosis)
		if (finding->kind->severity >= SEVERITY_DEGRADED && strv_contains(&finding->servers, server_name(info)))
			return finding;
	return NULL;
}

struct finding *finding_of_outage(const struct diagnosis *diagnosis)
{
	FOR_EACH_FINDING (finding, diagnosis)
		if (finding->kind->severity == SEVERITY_CRITICAL)
			return finding_root(diagnosis, finding);
	return NULL;
}
