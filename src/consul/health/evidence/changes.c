/*
 * This file finds out how the broken servers differ from the working servers and what has changed recently, and
 * suggests how to revert the change.
 */
#include "consul/health/evidence/evidence.h"

#include "consul/health/remedies/remedy.h"
#include "consul/model/errors/not_ready_reason.h"
#include "consul/model/parse.h"
#include "consul/model/ports.h"
#include "util/mem.h"

/*
 * If no working server is available for comparison, only changes within this period are suspected of causing the fault.
 */
#define RECENT_CHANGE_S ((int64_t)3600)
#define DIFFERENCES_MAX ((size_t)4)
/*
 * An unready pod shows that a fault began before a change only if the pod became unready more than this many seconds
 * before the change. A pod that was unready for a shorter time may simply have been starting.
 */
#define START_SLACK_S ((int64_t)15)
/*
 * Kubernetes repeats a warning event about every five minutes while the fault lasts. If the event was last seen at most
 * this long before a change, the fault therefore counts as still present at the time of the change.
 */
#define EVENT_REPEAT_S ((int64_t)6 * 60)

/*
 * Holds the data for comparing broken servers with healthy servers, in order to explain one root-cause finding.
 * `broken` holds the servers that have the fault in that finding. `sound` holds the running servers that have no
 * finding.
 */
struct comparison {
	struct diagnosis *diagnosis;
	struct finding *finding;
	struct group broken, sound;
	int64_t changed_at; /* The time at which the compared ConfigMap or Secret was changed. */
};

/* Returns whether the server's problem is more than the brief downtime that every update causes. */
static bool has_lasted(const struct diagnosis *diagnosis, const struct server_info *info)
{
	const struct server *server = info->server;
	const struct kube_container *container = server->container;

	if (!server->has_pod) {
		const struct finding *finding = finding_of_server(diagnosis, info);

		return finding && finding->evidence_count > 0;
	}
	return !server->pod.deleting &&
	       (diagnosis->state->taken_at - server->pod.created_at >= JOIN_S || server->pod.unscheduled_message ||
	        (container && (container->restarts > 0 || container->terminated_reason ||
	                       not_ready_kind_of(container->waiting_reason) != NOT_READY_STARTING)));
}

static size_t count_if(const struct comparison *comparison, const struct group *group,
                       bool (*has)(const struct comparison *, const struct server *))
{
	size_t count = 0;

	for (size_t i = 0; i < group->count; i++)
		count += has(comparison, group->infos[i]->server);
	return count;
}

/*
 * Returns whether the server advertises an address other than its pod's, or a port that is not a standard Consul port.
 * The advertised address is the only Consul setting that affects where connections go.
 */
static bool advertises_elsewhere(const struct comparison *comparison, const struct server *server)
{
	const struct agent_network *network = &server->view.self.network;
	const char *const addresses[] = { network->rpc_address, network->gossip_address };

	(void)comparison;
	for (size_t i = 0; i < ARRAY_SIZE(addresses) && addresses[i]; i++) {
		int64_t port;
		_cleanup_free_ char *host = parse_split_address(addresses[i], &port);

		if (!str_equal(host, server->pod.ip) || !port_is_consuls(port))
			return true;
	}
	return false;
}

static bool dns_is_silent(const struct investigation *investigation)
{
	ARRAY_FOR_EACH (test, investigation->tests, investigation->test_count)
		if (test->is_silent)
			return true;
	return false;
}

/* Returns whether a change with these effects could cause the finding. effects is a bit set of enum change_effect. */
static bool can_explain(const struct comparison *comparison, unsigned int effects)
{
	const struct finding *finding = comparison->finding;

	if (finding_is(finding, FINDING_POD_UNSCHEDULABLE))
		return effects & AFFECTS_PLACE;
	if (finding_is(finding, FINDING_POD_IMAGE))
		return effects & AFFECTS_IMAGE;
	if (finding_is(finding, FINDING_POD_MISSING) || finding_is(finding, FINDING_POD_NOT_STARTING) ||
	    finding_is(finding, FINDING_DATA_SHARED))
		return effects & AFFECTS_START;
	if (finding_is(finding, FINDING_CANNOT_CONNECT) &&
	    count_if(comparison, &comparison->broken, advertises_elsewhere) == 0)
		return effects & AFFECTS_NETWORK;
	if (finding_is(finding, FINDING_NAME_UNRESOLVED) &&
	    dns_is_silent(&comparison->diagnosis->state->diagnostics.investigation))
		return effects & AFFECTS_NETWORK;
	return effects != 0;
}

/*
 * Returns whether the server has had Raft contact since it started, which means that it has worked with its current
 * settings.
 */
static bool has_worked(const struct comparison *comparison, const struct server *server)
{
	(void)comparison;
	return server->view.self_known && server->view.self.last_contact_ms >= 0;
}

/*
 * Returns whether all servers reached each other after the change, and lost contact only later. The change is then
 * unlikely to be the cause.
 *
 * Always returns false for a change with the effect AFFECTS_PLACE (scheduling), which includes changes to CPU and
 * memory. Too little CPU or memory can cause a failure long after a server has started.
 */
static bool fell_apart_later(const struct comparison *comparison)
{
	const struct template_change *change = &comparison->diagnosis->state->diagnostics.investigation.template_change;

	if (comparison->sound.count > 0 || (change->effects & AFFECTS_PLACE))
		return false;
	return (finding_is(comparison->finding, FINDING_NO_LEADER) ||
	        finding_is(comparison->finding, FINDING_CANNOT_CONNECT)) &&
	       count_if(comparison, &comparison->broken, has_worked) == comparison->broken.count;
}

/* Describes when and by whom a change was made, for example " 50s ago by helm". The caller frees the string. */
static char *when_and_who(const struct diagnosis *diagnosis, const struct object_change *change)
{
	_cleanup_free_ char *age = change->at > 0 ? diagnosis_age(diagnosis, change->at) : NULL;

	return xasprintf("%s%s%s%s%s", age ? " " : "", age ? age : "", age ? " ago" : "", change->manager ? " by " : "",
	                 change->manager ? change->manager : "");
}

/* ----------------------------------------------------------------------- faults that are older than a change */

/* Returns whether the event reports the same kind of fault as the finding. */
static bool reports_fault(const struct server_event *event, const struct finding *finding)
{
	/*
	 * The event's message must match too, because every new cluster has FailedScheduling events while its pods wait
	 * a moment for their volumes.
	 */
	if (finding_is(finding, FINDING_POD_UNSCHEDULABLE))
		return str_equal(event->reason, "FailedScheduling") && strstr(finding->message, event->message);
	/* Between two crashes, the container runs for a moment without responding. */
	if (finding_is(finding, FINDING_POD_CRASHING) || finding_is(finding, FINDING_AGENT_SILENT))
		return str_starts_with(event->message, "Back-off restarting failed container");
	if (finding_is(finding, FINDING_POD_IMAGE))
		return str_starts_with(event->message, "Failed to pull image");
	return finding->cause && strstr(finding->cause, event->message);
}

/*
 * Returns the earliest time at which a broken server is known to have had the fault. Ignores occurrences of the fault
 * that ended before changed_at. If no server works, the events of all servers count. Returns INT64_MAX if no such time
 * is known.
 */
static int64_t fault_began_at(const struct comparison *comparison, int64_t changed_at)
{
	const struct cluster_state *state = comparison->diagnosis->state;
	const struct investigation *investigation = &state->diagnostics.investigation;
	int64_t began_at = INT64_MAX;

	for (size_t i = 0; i < comparison->broken.count; i++) {
		const struct server *server = comparison->broken.infos[i]->server;
		const int64_t unready_since = server->pod.unready_since;

		if (unready_since > 0 && unready_since + START_SLACK_S < changed_at && unready_since < began_at)
			began_at = unready_since;
		ARRAY_FOR_EACH (event, investigation->former_events, investigation->former_event_count)
			if ((str_equal(event->server, server->name) || comparison->sound.count == 0) &&
			    reports_fault(event, comparison->finding) && event->first_at >= state->set.created_at &&
			    event->first_at < began_at && event->last_at + EVENT_REPEAT_S >= changed_at)
				began_at = event->first_at;
	}
	return began_at;
}

/*
 * Rules out a change as the cause of the fault if the fault began before the change. In that case, adds this fact as
 * evidence and returns true. `what` names what was changed: "the pod template" or an object. `made` says when and by
 * whom, as in " 5m ago by helm" (see when_and_who).
 */
static bool rule_out(const struct comparison *comparison, const char *what, const char *made, int64_t changed_at)
{
	const int64_t began_at = fault_began_at(comparison, changed_at);
	_cleanup_free_ char *age = NULL;

	if (began_at >= changed_at)
		return false;
	age = diagnosis_age(comparison->diagnosis, began_at);
	finding_add_evidence(comparison->finding, EVIDENCE_CHANGE,
	                     "%s was changed%s, but the fault is older: it was already present %s ago", what, made,
	                     age);
	return true;
}

/* ------------------------------------------------------------------------------------- the pod template */

/*
 * Returns whether the server has the newest pod template. This includes a server without a pod, because its next pod
 * would get that template.
 */
static bool has_newest(const struct comparison *comparison, const struct server *server)
{
	return !server->other && !cluster_state_has_old_pod(comparison->diagnosis->state, server);
}

static bool is_held(const struct comparison *comparison, const struct server *server)
{
	return cluster_state_is_held(comparison->diagnosis->state, server);
}

static void add_new_template(struct comparison *comparison, const char *made, const char *differences)
{
	struct group *sound = &comparison->sound;

	if (sound->count > 0)
		finding_add_evidence(comparison->finding, EVIDENCE_CHANGE,
		                     "only %s %s the new pod template, which was changed%s: %s",
		                     group_names(&comparison->broken), comparison->broken.count == 1 ? "has" : "have",
		                     made, differences);
	else
		finding_add_evidence(comparison->finding, EVIDENCE_CHANGE, "the pod template was changed%s: %s", made,
		                     differences);
	if (sound->count > 0 && count_if(comparison, sound, is_held) == 0)
		finding_add_evidence(comparison->finding, EVIDENCE_CHANGE,
		                     "%s would also get that template after a pod replacement, and may then fail too",
		                     group_names(sound));
	if (fell_apart_later(comparison))
		return;
	/*
	 * Suggest a rollback if the finding has no fix yet. If the pod is crashing and the other servers work with the
	 * old template, the rollback also replaces an existing fix, because it is more reliable.
	 */
	if (!finding_has_cure(comparison->finding) ||
	    (sound->count > 0 && finding_is(comparison->finding, FINDING_POD_CRASHING)))
		remedy_roll_back(comparison->diagnosis, &comparison->broken, comparison->finding);
}

/*
 * Returns whether the pod is unschedulable under its own scheduling rules, as opposed to the anti-affinity rules of
 * pods that already run. The scheduler checks the pod's own rules first. If its message mentions "existing pods
 * anti-affinity", the pod has therefore passed its own rules on some node.
 */
static bool fails_own_rules(const struct comparison *comparison, const struct server *server)
{
	const char *message = server->pod.unscheduled_message;

	return has_newest(comparison, server) && message && !strstr(message, "existing pods anti-affinity");
}

/*
 * Checks whether an outdated anti-affinity rule keeps the new pods from being scheduled. If so, sets the finding's
 * cause and returns true. The scheduler also enforces the required anti-affinity of pods that are already running, so a
 * pod that still has the old rule keeps the new pods off its node.
 */
static bool blame_old_rule(struct comparison *comparison)
{
	struct diagnosis *diagnosis = comparison->diagnosis;
	struct finding *finding = comparison->finding;
	_cleanup_group_ struct group old = GROUP_INIT;

	if (!diagnosis->state->diagnostics.investigation.template_change.drops_anti_affinity ||
	    !finding_is(finding, FINDING_POD_UNSCHEDULABLE) || !strstr(finding->message, "anti-affinity") ||
	    count_if(comparison, &comparison->broken, fails_own_rules) > 0)
		return false;
	group_add_old_pods(&old, diagnosis);
	if (old.count == 0)
		return false;
	finding_explain(finding, CURE_OLD_ANTI_AFFINITY,
	                "the required anti-affinity was changed in the pod template, but %s still %s the old rule; "
	                "while a pod with that rule runs, no other server can be scheduled on its node",
	                group_names(&old), old.count == 1 ? "has" : "have");
	remedy_renew_all_pods(diagnosis, &old, finding);
	return true;
}

static void compare_templates(struct comparison *comparison)
{
	const struct diagnosis *diagnosis = comparison->diagnosis;
	const struct template_change *change = &diagnosis->state->diagnostics.investigation.template_change;
	size_t broken = count_if(comparison, &comparison->broken, has_newest);
	size_t sound = count_if(comparison, &comparison->sound, has_newest);
	_cleanup_free_ char *made = when_and_who(diagnosis, &change->made),
	                    *differences = template_change_text(change, DIFFERENCES_MAX);
	bool is_recent = diagnosis->state->taken_at - change->made.at <= RECENT_CHANGE_S;

	if (change->differences.count == 0 || !can_explain(comparison, change->effects) || blame_old_rule(comparison))
		return;
	if (broken == comparison->broken.count && sound == 0 && (comparison->sound.count > 0 || is_recent)) {
		if (!rule_out(comparison, "the pod template", made, change->first_at))
			add_new_template(comparison, made, differences);
		return;
	}
	if (broken > 0 || (sound == 0 && comparison->sound.count > 0))
		return;
	finding_add_evidence(comparison->finding, EVIDENCE_CHANGE,
	                     "the last change to the pod template%s has not been rolled out to %s: %s", made,
	                     group_names(&comparison->broken), differences);
	if (!finding_has_cure(comparison->finding))
		remedy_renew_pods(diagnosis, &comparison->broken, comparison->finding);
}

/* ------------------------------------------------------------------------------- ConfigMaps and Secrets */

/* Returns whether the server has started since the change. Consul reads its configuration when it starts. */
static bool has_started_since(const struct comparison *comparison, const struct server *server)
{
	const struct kube_container *container = server->container;
	int64_t at = comparison->changed_at;

	if (container && container->running)
		return container->started_at >= at;
	return !container || server->pod.created_at >= at || container->last_finished_at >= at;
}

static void compare_object(struct comparison *comparison, const struct object_change *change)
{
	const struct diagnosis *diagnosis = comparison->diagnosis;
	struct group *broken = &comparison->broken, *sound = &comparison->sound;
	_cleanup_free_ char *made = when_and_who(diagnosis, change);

	comparison->changed_at = change->at;
	if (!can_explain(comparison, AFFECTS_PROGRAM | AFFECTS_START) ||
	    change->at <= diagnosis->state->set.created_at + JOIN_S / 3 ||
	    count_if(comparison, broken, has_started_since) < broken->count ||
	    count_if(comparison, sound, has_started_since) > 0 ||
	    (sound->count == 0 && diagnosis->state->taken_at - change->at > RECENT_CHANGE_S) ||
	    rule_out(comparison, change->object, made, change->at))
		return;
	if (sound->count > 0)
		finding_add_evidence(
		    comparison->finding, EVIDENCE_CHANGE,
		    "%s was changed%s, and only %s %s started since then; %s may also fail after a restart",
		    change->object, made, group_names(broken), broken->count == 1 ? "has" : "have", group_names(sound));
	else
		finding_add_evidence(comparison->finding, EVIDENCE_CHANGE,
		                     "%s was changed%s, before these servers started", change->object, made);
	if (!finding_has_cure(comparison->finding) && !fell_apart_later(comparison) &&
	    str_starts_with(change->object, "configmap/"))
		remedy_edit_object(diagnosis, change->object, comparison->finding);
}

/* ------------------------------------------------------------------------------------------- the others */

static bool is_on_same_node(const struct comparison *comparison, const struct server *server)
{
	return server->pod.node && str_equal(server->pod.node, comparison->broken.infos[0]->server->pod.node);
}

static void compare_nodes(struct comparison *comparison)
{
	const struct group *broken = &comparison->broken, *sound = &comparison->sound;

	if (broken->count > 1 && sound->count > 0 && count_if(comparison, broken, is_on_same_node) == broken->count &&
	    count_if(comparison, sound, is_on_same_node) == 0)
		finding_add_evidence(comparison->finding, EVIDENCE_STATE, "only %s run on node %s",
		                     group_names(&comparison->broken), broken->infos[0]->server->pod.node);
}

/*
 * Sorts the servers into the groups `broken` and `sound`.
 *
 * A server is broken if its root-cause finding has the same kind as comparison->finding. If comparison->finding is
 * about the whole cluster, a server without a finding also counts as broken. In both cases, the problem must be more
 * than brief downtime (see has_lasted).
 *
 * If comparison->finding is about specific servers, a running server without a finding is sound. The remaining servers,
 * and all servers that the StatefulSet should not run, are in neither group.
 */
static void sort_servers(struct comparison *comparison)
{
	struct diagnosis *diagnosis = comparison->diagnosis;
	bool is_of_all = comparison->finding->servers.count == 0;

	FOR_EACH_SERVER (info, diagnosis) {
		const struct finding *own = finding_root(diagnosis, finding_of_server(diagnosis, info));

		if (!info->wanted)
			continue;
		if (own ? own->kind == comparison->finding->kind : is_of_all) {
			if (has_lasted(diagnosis, info))
				group_add(&comparison->broken, info);
		} else if (!own && info->running) {
			group_add(&comparison->sound, info);
		}
	}
}

void evidence_of_changes(struct diagnosis *diagnosis)
{
	const struct investigation *investigation = &diagnosis->state->diagnostics.investigation;

	FOR_EACH_FINDING (finding, diagnosis) {
		struct comparison comparison = { .diagnosis = diagnosis, .finding = finding };

		if (!investigation->is_done || finding->cause_id || finding->kind->severity < SEVERITY_DEGRADED ||
		    finding_has_class(finding, CLASS_NOT_BY_CHANGE) ||
		    (finding->servers.count == 0 && finding != finding_of_outage(diagnosis)))
			continue;
		sort_servers(&comparison);
		if (comparison.broken.count > 0) {
			compare_templates(&comparison);
			for (size_t i = 0; i < investigation->change_count; i++)
				compare_object(&comparison, &investigation->changes[i]);
			compare_nodes(&comparison);
		}
		group_release(&comparison.broken);
		group_release(&comparison.sound);
	}
}
