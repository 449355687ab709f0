/* This file determines which findings are consequences of other findings. */
#include "consul/health/evidence/evidence.h"

#include "consul/health/conditions.h"
#include "consul/health/evidence/acl_denial.h"
#include "util/mem.h"

/*
 * Returns whether the cluster has no known voters. Only then is a missing server treated as the cause of the finding
 * "no-leader". If the voters are known and too few of them are alive, the finding "quorum-lost" is reported instead.
 */
static bool lacks_servers(const struct diagnosis *diagnosis)
{
	return diagnosis->assessment->quorum.voters == 0;
}

static bool rpc_has_expired(const struct diagnosis *diagnosis)
{
	_cleanup_free_ char *expired = condition_expired(diagnosis->state);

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

/*
 * Returns whether an event reports a Multi-Attach error, which means that a volume is already attached to another node.
 */
static bool volume_is_taken(const struct diagnosis *diagnosis)
{
	const struct investigation *investigation = &diagnosis->state->diagnostics.investigation;

	ARRAY_FOR_EACH (event, investigation->events, investigation->event_count)
		if (strstr(event->message, "Multi-Attach"))
			return true;
	return false;
}

/* A set of finding kinds: every kind that has one of the classes, plus the kinds in ids. */
struct kinds {
	unsigned int classes;
	enum finding_id ids[8];
};

/* Each row links effects to their possible causes. The first matching row is used. */
static const struct {
	struct kinds effects, causes;
	/* An additional condition, or NULL if the row always applies. */
	bool (*holds)(const struct diagnosis *diagnosis);
} rows[] = {
	{ { CLASS_APART, { FINDING_PEERS_DISAGREE, FINDING_LAG } }, { .ids = { FINDING_FOREIGN_DATA } }, NULL },
	{ { CLASS_APART | CLASS_OUTAGE, { FINDING_AGENT_SILENT, FINDING_NODE_ID_SHARED } },
	  { .ids = { FINDING_DATA_SHARED } },
	  NULL },
	{ { .ids = { FINDING_POD_NOT_STARTING } }, { .ids = { FINDING_DATA_SHARED } }, volume_is_taken },
	{ { .ids = { FINDING_NAME_UNRESOLVED } }, { .ids = { FINDING_SERVICE_NO_SERVERS } }, lacks_service },
	{ { .ids = { FINDING_NAME_UNRESOLVED } }, { .ids = { FINDING_SERVICE_HIDES_UNREADY } }, NULL },
	{ { .ids = { FINDING_QUORUM_LOST, FINDING_PODS_WAITING } },
	  { CLASS_NOT_RUNNING, { FINDING_AGENT_SILENT } },
	  NULL },
	{ { .classes = CLASS_APART | CLASS_OUTAGE }, { .classes = CLASS_KEEPS_APART }, NULL },
	{ { CLASS_APART | CLASS_OUTAGE, { FINDING_TLS_ERRORS } },
	  { .ids = { FINDING_CERTIFICATE_NAME } },
	  has_tls_errors },
	{ { .ids = { FINDING_NO_LEADER } },
	  { CLASS_NOT_RUNNING, { FINDING_PODS_WAITING, FINDING_MEMBER_MISSING } },
	  lacks_servers },
	{ { .ids = { FINDING_STORE_SEALED } }, { .ids = { FINDING_VOLUME_FULL } }, NULL },
	{ { .ids = { FINDING_WRITES_STALLED, FINDING_NO_LEADER, FINDING_NO_LEADER_KNOWN, FINDING_LEADERS_DISAGREE,
	             FINDING_LEADER_UNSTABLE, FINDING_LAG, FINDING_VOTER_UNHEALTHY, FINDING_POD_NOT_READY } },
	  { .ids = { FINDING_STORE_SEALED } },
	  NULL },
	{ { .ids = { FINDING_WRITES_STALLED, FINDING_NO_LEADER, FINDING_LEADER_UNSTABLE, FINDING_LAG } },
	  { .ids = { FINDING_VOLUME_FULL, FINDING_STORAGE_ERRORS } },
	  NULL },
	{ { CLASS_APART | CLASS_OUTAGE, { FINDING_TLS_ERRORS } },
	  { .ids = { FINDING_AUTHORITY_EXPIRED, FINDING_CERTIFICATE_EXPIRED } },
	  rpc_has_expired },
	{ { .ids = { FINDING_ACL_DENIED, FINDING_ACL_LIMITED } },
	  { .ids = { FINDING_CONFIG_NOT_LOADED } },
	  acl_denial_is_half_enabled },
};

static bool is_one_of(const struct finding *finding, const struct kinds *kinds)
{
	for (size_t i = 0; i < ARRAY_SIZE(kinds->ids); i++)
		if (finding_is(finding, kinds->ids[i]))
			return true;
	return finding_has_class(finding, kinds->classes);
}

/*
 * Returns whether two findings concern a common server. A finding that lists no servers concerns all servers. Always
 * returns true if `a` is FINDING_PODS_WAITING, because that finding lists the servers whose pods are not created yet,
 * and its cause is a different server that is not ready.
 */
static bool share_server(const struct finding *a, const struct finding *b)
{
	for (size_t i = 0; i < a->servers.count; i++)
		if (strv_contains(&b->servers, a->servers.items[i]))
			return true;
	return a->servers.count == 0 || b->servers.count == 0 || finding_is(a, FINDING_PODS_WAITING);
}

/*
 * Returns whether the finding `effect` can be reported as a consequence of the finding `cause`. If `effect` has its own
 * observed cause and a different fix, it stays separate, so that its advice is not lost.
 */
static bool can_follow(const struct finding *effect, const struct finding *cause)
{
	return share_server(effect, cause) &&
	       (effect->basis != CAUSE_SEEN || !finding_has_cure(effect) || str_equal(effect->command, cause->command));
}

/* Returns whether `cause` reports that the servers reject the connections of the agents that `effect` is about. */
static bool rejects_agents(const struct diagnosis *diagnosis, const struct finding *cause, const struct finding *effect)
{
	if (!finding_is(effect, FINDING_AGENT_ERRORS) || finding_has_cure(effect) ||
	    !(finding_is(cause, FINDING_TLS_ERRORS) || finding_is(cause, FINDING_GOSSIP_ERRORS)))
		return false;
	ARRAY_FOR_EACH (address, cause->addresses.items, cause->addresses.count) {
		const struct client_pod *pod = client_pods_at(&diagnosis->state->inventory.inspected, *address);

		if (pod && str_equal(pod->workload, effect->workload) &&
		    str_equal(pod->pod.namespace_name, effect->workload_namespace))
			return true;
	}
	return false;
}

static bool is_pending(const struct diagnosis *diagnosis, const char *setting)
{
	FOR_EACH_SERVER (info, diagnosis) {
		const struct strv *differences = &info->server->diagnostics.pending.differences;

		ARRAY_FOR_EACH (difference, differences->items, differences->count)
			if (setting && str_starts_with(*difference, setting))
				return true;
	}
	return false;
}

static const struct finding *find_cause(const struct diagnosis *diagnosis, const struct finding *effect)
{
	FOR_EACH_FINDING (cause, diagnosis)
		if (rejects_agents(diagnosis, cause, effect) ||
		    (finding_is(cause, FINDING_CONFIG_NOT_LOADED) && is_pending(diagnosis, effect->setting)))
			return cause;
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		if (!is_one_of(effect, &rows[i].effects) || (rows[i].holds && !rows[i].holds(diagnosis)))
			continue;
		FOR_EACH_FINDING (cause, diagnosis)
			if (is_one_of(cause, &rows[i].causes) && can_follow(effect, cause))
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
		if (effect->basis == CAUSE_SEEN && !effect->setting)
			continue;
		finding_drop_guess(effect);
		finding_copy_command(effect, cause);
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
		if (finding->kind->severity == SEVERITY_CRITICAL && !finding_is(finding, FINDING_DATA_LOST) &&
		    !finding_is(finding, FINDING_FOREIGN_DATA))
			return finding_root(diagnosis, finding);
	return NULL;
}
