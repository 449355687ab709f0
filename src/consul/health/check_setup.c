/* Findings 5xx: the set-up of the cluster; and readiness, which comes last. */
#include "consul/health/diagnosis.h"

#include <inttypes.h>

#include "consul/health/remedy.h"
#include "consul/model/encryption.h"
#include "consul/model/labels.h"
#include "consul/model/leave_on_terminate.h"
#include "consul/model/parse.h"
#include "util/clock.h"
#include "util/cron.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"

#define SNAPSHOT_JOB_S         600 /* a job for a snapshot may take so long */
#define REJOIN_AGE_SINCE_MINOR 15  /* server_rejoin_age_max came with Consul 1.15 */

/* --------------------------------------------------------------------------------------- readiness */

static char *unready_containers(const struct kube_pod *pod, const struct kube_container *own)
{
	_cleanup_strv_ struct strv names = STRV_INIT;

	for (size_t i = 0; i < pod->container_count; i++)
		if (!pod->containers[i].ready && &pod->containers[i] != own)
			strv_add(&names, pod->containers[i].name);
	for (size_t i = 0; i < pod->init_count; i++)
		if (pod->init_containers[i].always && !pod->init_containers[i].ready)
			strv_addf(&names, "%s (a sidecar)", pod->init_containers[i].name);
	return names.count > 0 ? list_names(&names) : NULL;
}

static bool check_not_ready(struct diagnosis *diagnosis, struct server_info *info)
{
	const struct server *server = info->server;
	_cleanup_free_ char *others = NULL;
	struct finding *finding;

	if (!info->running || server->pod.ready || server->view.at_connection_limit ||
	    diagnosis_has(diagnosis, SEVERITY_CRITICAL))
		return false;
	others = unready_containers(&server->pod, server->container);
	finding = diagnosis_add(diagnosis, FINDING_POD_NOT_READY, info,
	                        "pod %s is not ready, although Consul in it answers", server_name(info));
	if (server->pod.node_lost) {
		finding_set_cause(finding,
		                  "Kubernetes reports its node %s as NotReady: the node has just returned, or its "
		                  "kubelet has stopped",
		                  server->pod.node);
		remedy_describe_node(info, finding);
		return true;
	}
	if (server->container && server->container->ready && others)
		finding_set_cause(finding, "another of its containers is not ready: %s", others);
	else
		finding_guess(finding, "its readiness probe fails, or has not succeeded yet");
	remedy_describe_pod(info, finding);
	return true;
}

/* ------------------------------------------------------------------------------- number, version, node */

static void check_few_replicas(struct diagnosis *diagnosis)
{
	int64_t replicas = cluster_state_size(diagnosis->state);
	struct finding *finding;

	if (replicas >= 3)
		return;
	if (replicas < 1)
		finding =
		    diagnosis_add(diagnosis, FINDING_FEW_REPLICAS, NULL, "the %s is scaled to %" PRId64 " servers",
		                  kube_workload_kind(diagnosis->state->set.workload), replicas);
	else if (replicas == 1)
		finding =
		    diagnosis_add(diagnosis, FINDING_FEW_REPLICAS, NULL, "a single server: any restart is an outage");
	else
		finding = diagnosis_add(diagnosis, FINDING_FEW_REPLICAS, NULL,
		                        "two servers need each other: any failure is an outage");
	if (diagnosis->state->other_count == 0)
		remedy_scale(diagnosis, 3, finding);
}

static void check_version_skew(struct diagnosis *diagnosis)
{
	_cleanup_strv_ struct strv versions = STRV_INIT, groups = STRV_INIT;
	_cleanup_free_ char *list = NULL;
	struct finding *finding;

	for (size_t i = 0; i < diagnosis->assessment->server_count; i++)
		if (diagnosis->assessment->servers[i].version)
			strv_add_once(&versions, diagnosis->assessment->servers[i].version);
	if (versions.count < 2)
		return;
	strv_sort(&versions);
	for (size_t v = 0; v < versions.count; v++) {
		_cleanup_strv_ struct strv names = STRV_INIT;
		_cleanup_free_ char *joined = NULL;

		for (size_t i = 0; i < diagnosis->assessment->server_count; i++)
			if (str_equal(diagnosis->assessment->servers[i].version, versions.items[v]))
				strv_add(&names, diagnosis->assessment->servers[i].server->name);
		joined = list_names(&names);
		strv_addf(&groups, "%s on %s", versions.items[v], joined);
	}
	list = strv_join(&groups, "; ", "; ");
	finding = diagnosis_add(diagnosis, FINDING_VERSION_SKEW, NULL, "%s", list);
	finding_guess(finding, str_equal(diagnosis->state->set.update_strategy, "OnDelete")
	                           ? "updateStrategy OnDelete: pods keep their version until they are deleted"
	                           : "an upgrade is in progress, or was interrupted");
	if (cluster_state_has_held_update(diagnosis->state))
		remedy_plugin(diagnosis, "restart", finding);
	else
		finding_set_command(finding, "kubectl rollout status %s %s {namespace}",
		                    kube_workload_word(diagnosis->state->set.workload), diagnosis->set_word);
}

/* While deploy replaces the pods one by one, the strategy is OnDelete, so that Kubernetes replaces none by itself. */
static void check_rollout(struct diagnosis *diagnosis)
{
	const struct kube_statefulset *set = &diagnosis->state->set;
	_cleanup_group_ struct group group = GROUP_INIT;
	struct finding *finding;

	if (!str_equal(set->update_strategy, "OnDelete") || !str_equal(set->managed_by, MANIFEST_MANAGED_BY))
		return;
	FOR_EACH_SERVER (info, diagnosis)
		if (info->wanted && !info->server->other && cluster_state_has_old_pod(diagnosis->state, info->server))
			group_add(&group, info);
	if (group.count > 0)
		finding = diagnosis_add(diagnosis, FINDING_ROLLOUT_UNFINISHED, NULL, "%s still %s the older revision",
		                        group_names(&group), group.count == 1 ? "has" : "have");
	else
		finding =
		    diagnosis_add(diagnosis, FINDING_ROLLOUT_UNFINISHED, NULL,
		                  "changes of the StatefulSet do not reach its pods: its updateStrategy is OnDelete");
	finding_set_cause(finding, "a deploy is in progress, or was interrupted; deploy continues it, and "
	                           "upgrade --rollback reverts it");
	remedy_plugin(diagnosis, "deploy", finding);
}

/* The node with the most servers, and how many. */
static const char *fullest_node(struct diagnosis *diagnosis, size_t *ret_most)
{
	const char *fullest = NULL;

	*ret_most = 0;
	FOR_EACH_SERVER (info, diagnosis) {
		const char *node = info->server->pod.node;
		size_t count = 0;

		if (!info->wanted || !node)
			continue;
		FOR_EACH_SERVER (other, diagnosis)
			count += other->wanted && str_equal(other->server->pod.node, node);
		if (count > *ret_most) {
			*ret_most = count;
			fullest = node;
		}
	}
	return fullest;
}

static void check_node_spread(struct diagnosis *diagnosis)
{
	int64_t replicas = cluster_state_size(diagnosis->state);
	size_t most;
	const char *node = fullest_node(diagnosis, &most);
	struct finding *finding;

	if (replicas < 3 || replicas - (int64_t)most >= replicas / 2 + 1)
		return;
	if ((int64_t)most == replicas)
		finding =
		    diagnosis_add(diagnosis, FINDING_NODE_SPREAD, NULL, "all %zu servers run on node %s", most, node);
	else
		finding = diagnosis_add(diagnosis, FINDING_NODE_SPREAD, NULL,
		                        "%zu of %" PRId64 " servers run on node %s: without it there is no quorum",
		                        most, replicas, node);
	finding_guess(finding, "no required anti-affinity or topology spread, or too few nodes");
	remedy_list_pods(finding);
}

/* ---------------------------------------------------------------------------------- disruption budget */

/* How many of total servers the budget lets Kubernetes evict at once, if all are ready; -1: not known. */
static int64_t budget_allows(const struct kube_budget *budget, int64_t total)
{
	int64_t number;

	if (budget->max_unavailable)
		return kube_scaled_value(budget->max_unavailable, total, true);
	number = kube_scaled_value(budget->min_available, total, true);
	if (number < 0)
		return -1;
	return number < total ? total - number : 0;
}

/* "app=consul,release=a" as an object. */
static cJSON *labels_of(const char *selector)
{
	_cleanup_strv_ struct strv pairs = STRV_INIT;
	cJSON *labels = cJSON_CreateObject();

	strv_split(&pairs, selector, ',');
	for (size_t i = 0; i < pairs.count; i++) {
		size_t length = strcspn(pairs.items[i], "=");
		_cleanup_free_ char *name = xstrndup(pairs.items[i], length);

		cJSON_AddStringToObject(labels, name, pairs.items[i] + length + (pairs.items[i][length] == '='));
	}
	return labels;
}

/* Not by `kubectl create poddisruptionbudget`: kubectl 1.20 uses policy/v1beta1, which Kubernetes 1.25 removed. */
static void create_budget(const struct diagnosis *diagnosis, struct finding *finding)
{
	const struct cluster_state *state = diagnosis->state;
	/* clang-format off */
	cJSON *budget = json_object(
		"apiVersion", json_string(state->budget.old_policy ? "policy/v1beta1" : "policy/v1"),
		"kind", json_string("PodDisruptionBudget"),
		"metadata", json_object("name", json_string(state->set.name), NULL),
		"spec", json_object(
			"maxUnavailable", json_int(1),
			"selector", json_object("matchLabels", labels_of(state->set.selector), NULL),
			NULL),
		NULL);
	/* clang-format on */
	_cleanup_free_ char *text = cJSON_PrintUnformatted(budget), *word = shell_quote(text);

	cJSON_Delete(budget);
	finding_set_command(finding, "echo %s | kubectl create {namespace} -f -", word);
}

static void check_budget_missing(struct diagnosis *diagnosis)
{
	const struct cluster_state *state = diagnosis->state;
	struct finding *finding;

	if (!state->budget.known || state->budget.exists || cluster_state_size(state) < 3)
		return;
	finding =
	    diagnosis_add(diagnosis, FINDING_BUDGET_MISSING, NULL, "no PodDisruptionBudget protects the servers' pods");
	finding_set_cause(finding, "drains and node upgrades may stop several servers at once");
	if (state->owner.is_chart &&
	    remedy_owner(diagnosis, "server.disruptionBudget.enabled=true", "a budget", finding))
		return;
	if (!str_is_empty(state->set.selector) && state->set.selector_exact && state->other_count == 0)
		create_budget(diagnosis, finding);
}

static void set_budget_command(const struct diagnosis *diagnosis, struct finding *finding)
{
	_cleanup_free_ char *name = shell_quote(diagnosis->state->budget.budget.name);

	if (remedy_owner(diagnosis, "server.disruptionBudget.maxUnavailable=1", "the budget's maxUnavailable: 1",
	                 finding))
		return;
	finding_set_command(finding,
	                    "kubectl patch poddisruptionbudget %s {namespace} --type=merge -p "
	                    "'{\"spec\":{\"minAvailable\":null,\"maxUnavailable\":1}}'",
	                    name);
}

static void check_budget_size(struct diagnosis *diagnosis)
{
	const struct cluster_state *state = diagnosis->state;
	const struct kube_budget *budget = &state->budget.budget;
	int64_t replicas = state->set.replicas, allows;
	const char *field, *value;
	struct finding *finding;

	if (!state->budget.known || !state->budget.exists || replicas < 3)
		return;
	allows = budget_allows(budget, replicas + state->budget.others);
	allows = allows < replicas ? allows : replicas;
	field = budget->max_unavailable ? "maxUnavailable" : "minAvailable";
	value = budget->max_unavailable ? budget->max_unavailable : budget->min_available;
	if (allows == 0) {
		finding = diagnosis_add(diagnosis, FINDING_BUDGET_BLOCKING, NULL,
		                        "PodDisruptionBudget %s (%s %s) allows no eviction of a server", budget->name,
		                        field, value);
		finding_set_cause(finding, "with this %s all %" PRId64 " servers must be there", field, replicas);
	} else if (allows > (replicas - 1) / 2) {
		finding = diagnosis_add(diagnosis, FINDING_BUDGET_PERMISSIVE, NULL,
		                        "PodDisruptionBudget %s (%s %s) allows the eviction of %" PRId64 " of %" PRId64
		                        " servers at once",
		                        budget->name, field, value, allows, replicas);
		finding_set_cause(finding, "the cluster tolerates the loss of %" PRId64, (replicas - 1) / 2);
	} else {
		return;
	}
	set_budget_command(diagnosis, finding);
}

static void check_budgets_overlap(struct diagnosis *diagnosis)
{
	const struct pdb_state *state = &diagnosis->state->budget;
	_cleanup_strv_ struct strv budgets = STRV_INIT;
	_cleanup_free_ char *pods = NULL, *list = NULL, *rival = NULL;
	struct finding *finding;

	if (state->at_limit.count == 0 || state->rivals.count == 0)
		return;
	strv_add(&budgets, state->budget.name);
	strv_add_all(&budgets, &state->rivals);
	pods = list_names(&state->at_limit);
	list = list_names(&budgets);
	rival = shell_quote(state->rivals.items[0]);
	finding = diagnosis_add(diagnosis, FINDING_BUDGETS_OVERLAP, NULL, "%zu PodDisruptionBudgets select %s: %s",
	                        budgets.count, pods, list);
	finding_set_cause(
	    finding, "Kubernetes evicts no pod that two budgets select: every drain of %s fails%s%s%s",
	    state->at_limit.count == 1 ? "its node" : "their nodes", state->rival_has_others ? "; budget " : "",
	    state->rival_has_others ? state->rivals.items[0] : "",
	    state->rival_has_others ? " also selects other pods: exclude the servers in its selector" : "");
	finding_set_command(finding, "kubectl %s poddisruptionbudget %s {namespace}",
	                    state->rival_has_others ? "edit" : "delete", rival);
}

/* ------------------------------------------------------------------------------ Consul's own settings */

static void check_gossip(struct diagnosis *diagnosis)
{
	_cleanup_group_ struct group group = GROUP_INIT;
	struct finding *finding;

	FOR_EACH_SERVER (info, diagnosis) {
		const struct agent_view *view = &info->server->view;

		if (view->self_known && view->self.gossip_known && !view->self.gossip_encrypted)
			group_add(&group, info);
	}
	if (group.count == 0)
		return;
	finding = diagnosis_add(diagnosis, FINDING_GOSSIP_UNENCRYPTED, NULL, "gossip is not encrypted on %s",
	                        group_names(&group));
	finding_set_cause(finding, "no `encrypt` key in the servers' configuration");
	remedy_explain(finding);
}

/* Servers without ACLs, or with the default policy allow, as while ACLs are turned on. */
static void check_acls(struct diagnosis *diagnosis)
{
	struct finding *finding;
	bool off = false, allow = false;

	FOR_EACH_SERVER (info, diagnosis) {
		const struct agent_view *view = &info->server->view;

		off |= view->self_known && view->self.acls_enabled == 0;
		allow |= view->self_known && view->self.acls_enabled == 1 && view->self.acls_allow == 1;
	}
	if (!off && !allow)
		return;
	finding =
	    off ? diagnosis_add(diagnosis, FINDING_ACLS_OFF, NULL,
	                        "every program that reaches the servers may read and write everything: ACLs are off")
	        : diagnosis_add(diagnosis, FINDING_ACLS_ALLOW, NULL,
	                        "every program that reaches the servers may read and write everything: the default "
	                        "policy of ACLs is allow");
	if (statefulset_is_ours(&diagnosis->state->set))
		finding_set_command(finding, "kubectl consul deploy %s {set}",
		                    off ? "--acls" : "--acl-default-policy deny");
	else
		remedy_explain(finding);
}

static void check_leave_on_terminate(struct diagnosis *diagnosis)
{
	static const struct {
		enum stop_hook hook;
		enum finding_id kind;
		const char *message, *cause;
	} rows[] = {
		{ STOP_HOOK_NONE, FINDING_LEAVE_ON_TERMINATE_OFF, "leave_on_terminate is off on",
		  "Consul's default for servers: each planned restart causes one or two elections" },
		{ STOP_HOOK_REFUSED, FINDING_LEAVE_ON_TERMINATE_OFF, "the preStop hook cannot run `consul leave` on",
		  "ACLs are on, and the container has no CONSUL_HTTP_TOKEN: each planned restart causes one or two "
		  "elections" },
		{ STOP_HOOK_LEAVES, FINDING_LEAVE_BY_HOOK, "a preStop hook runs `consul leave` on",
		  "each planned stop is a clean leave, as with leave_on_terminate" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		_cleanup_group_ struct group group = GROUP_INIT;
		struct finding *finding;

		FOR_EACH_SERVER (info, diagnosis)
			if (info->server->view.self_known && info->server->view.self.leave_on_terminate == 0 &&
			    stop_hook_of(info->server) == rows[i].hook)
				group_add(&group, info);
		if (group.count == 0)
			continue;
		finding = diagnosis_add(diagnosis, rows[i].kind, NULL, "%s %s", rows[i].message, group_names(&group));
		finding_set_cause(finding, "%s", rows[i].cause);
		remedy_explain(finding);
	}
}

/* -------------------------------------------------------------------------------------------- claims */

static bool is_mounted(const struct cluster_state *state, const char *claim_name)
{
	for (size_t i = 0; i < state->server_count; i++)
		if (strv_contains(&state->servers[i].pod.claims, claim_name))
			return true;
	return false;
}

static bool is_leftover(const struct cluster_state *state, const struct kube_claim *claim)
{
	int64_t ordinal = cluster_state_claim_ordinal(state, claim->name), first = state->set.ordinal_start;

	/* A StatefulSet that is scaled to 0 has a finding that includes its claims. */
	return ordinal >= 0 && state->set.replicas > 0 && !claim->deleting &&
	       (ordinal < first || ordinal - first >= state->set.replicas) && !is_mounted(state, claim->name);
}

/* False only when every server is known to be older than 1.15. */
static bool may_refuse_rejoin(const struct diagnosis *diagnosis)
{
	bool any_known = false;

	for (size_t i = 0; i < diagnosis->assessment->server_count; i++) {
		const char *version = diagnosis->assessment->servers[i].version;
		int64_t minor;

		if (!version)
			continue;
		any_known = true;
		minor = parse_version_minor(version);
		if (minor < 0 || minor >= REJOIN_AGE_SINCE_MINOR)
			return true;
	}
	return !any_known;
}

static void add_claims(struct diagnosis *diagnosis, enum finding_id kind, const struct strv *names, const char *age)
{
	_cleanup_free_ char *list = NULL;
	_cleanup_free_ char *words = NULL;
	struct finding *finding;

	if (names->count == 0)
		return;
	list = list_names(names);
	words = strv_join(names, " ", " ");
	finding = diagnosis_add(diagnosis, kind, NULL, "claims of removed servers: %s (%screated %s ago)", list,
	                        names->count == 1 ? "" : "the oldest was ", age);
	finding_set_cause(finding, "a scale-down keeps them; a scale-up uses them again, with their data");
	if (names->count == 1 && strchr(words, '\'') == NULL) {
		_cleanup_free_ char *word = shell_quote(words);

		finding_set_command(finding, "kubectl get persistentvolumeclaim %s {namespace}", word);
	} else {
		finding_set_command(finding, "kubectl get persistentvolumeclaims {namespace}");
	}
}

static void check_claims(struct diagnosis *diagnosis)
{
	const struct cluster_state *state = diagnosis->state;
	_cleanup_strv_ struct strv young = STRV_INIT, old = STRV_INIT;
	_cleanup_free_ char *young_age = NULL, *old_age = NULL;
	int64_t oldest_young = 0, oldest_old = 0;
	bool may_refuse = may_refuse_rejoin(diagnosis);

	for (size_t i = 0; i < state->claim_count; i++) {
		const struct kube_claim *claim = &state->claims[i];
		int64_t age = state->taken_at - claim->created_at;
		bool is_old = may_refuse && claim->created_at > 0 && age > REJOIN_AGE_MAX_S;
		int64_t *oldest = is_old ? &oldest_old : &oldest_young;

		if (!is_leftover(state, claim))
			continue;
		strv_add(is_old ? &old : &young, claim->name);
		if (age > *oldest)
			*oldest = age;
	}
	young_age = clock_format_age(oldest_young);
	old_age = clock_format_age(oldest_old);
	add_claims(diagnosis, FINDING_LEFTOVER_CLAIMS, &young, young_age);
	add_claims(diagnosis, FINDING_STALE_CLAIMS, &old, old_age);
}

/* --------------------------------------------------------------------------------------- snapshots */

/* The second-last time when it was due, without one that may still run. 0: the schedule is not known. */
static int64_t due_twice_since(const struct diagnosis *diagnosis)
{
	const char *text = diagnosis->state->schedule.cron;
	_cleanup_err_ struct err err = ERR_INIT;
	struct cron cron;

	if (!text || cron_parse(text, &cron, &err) < 0)
		return 0;
	return cron_previous(&cron, cron_previous(&cron, diagnosis->state->taken_at - SNAPSHOT_JOB_S));
}

/* A job that has succeeded has also copied its snapshot, unless the remote was added since: only the job itself tells.
 */
static char *schedule_message(const struct schedule_state *schedule, const char *age)
{
	if (schedule->copied_at > 0)
		return xasprintf("the last snapshot was copied to %s %s ago", schedule->remote, age);
	if (schedule->saved_at == 0)
		return xasprintf("no snapshot job has completed since the schedule was made, %s ago", age);
	if (!schedule->remote)
		return xasprintf("the last scheduled snapshot was saved %s ago", age);
	return xasprintf("the last scheduled snapshot was saved %s ago; %s %s", age,
	                 schedule->jobs_known ? "no job is seen that has copied one to"
	                                      : "the jobs could not be listed, so it was not checked that it is in",
	                 schedule->remote);
}

static void quote_job(const struct schedule_state *schedule, struct finding *finding)
{
	_cleanup_free_ char *job = shell_quote(schedule->job);

	finding_add_evidence(finding, EVIDENCE_LOG, "job/%s: %s", schedule->job, schedule->job_words);
	finding_set_lookup(finding,
	                   "kubectl logs {namespace} --all-containers --ignore-errors --tail 30 -l job-name=%s", job);
}

static void check_schedule(struct diagnosis *diagnosis)
{
	const struct schedule_state *schedule = &diagnosis->state->schedule;
	int64_t last = schedule->copied_at > 0 ? schedule->copied_at : schedule->saved_at;
	int64_t since = last > 0 ? last : schedule->created_at;
	_cleanup_free_ char *age = clock_format_age(diagnosis->state->taken_at - since);
	_cleanup_free_ char *message = schedule_message(schedule, age);
	const bool is_overdue = since < due_twice_since(diagnosis), has_words = schedule->job && schedule->job_words;
	struct finding *finding;

	if (!schedule->exists)
		return;
	if (has_words && !(is_overdue && schedule->job_fails))
		quote_job(schedule,
		          diagnosis_add(diagnosis, FINDING_SNAPSHOT_JOB, NULL, "the last job for a snapshot %s; %s",
		                        schedule->job_fails ? "has not succeeded" : "has a warning", message));
	if (has_words && !is_overdue)
		return;
	finding = diagnosis_add(diagnosis, is_overdue ? FINDING_SNAPSHOTS_OVERDUE : FINDING_SNAPSHOTS_SCHEDULED, NULL,
	                        "%s", message);
	if (!is_overdue)
		return;
	finding_set_cause(finding,
	                  schedule->suspended   ? "the CronJob is suspended (schedule \"%s\")"
	                  : schedule->job_fails ? "its last job has not succeeded (schedule \"%s\")"
	                                        : "its jobs fail, do not start, or do not end (schedule \"%s\")",
	                  schedule->cron);
	if (has_words && schedule->job_fails)
		quote_job(schedule, finding);
	else
		finding_set_command(finding,
		                    "kubectl get events {namespace} --field-selector involvedObject.name=%s-snapshot",
		                    diagnosis->set_word);
}

const struct diagnosis_check setup_checks[] = {
	{ .server = check_not_ready },     { .cluster = check_few_replicas },
	{ .cluster = check_version_skew }, { .cluster = check_rollout },
	{ .cluster = check_node_spread },  { .cluster = check_budget_missing },
	{ .cluster = check_budget_size },  { .cluster = check_budgets_overlap },
	{ .cluster = check_gossip },       { .cluster = check_leave_on_terminate },
	{ .cluster = check_claims },       { .cluster = check_schedule },
	{ .cluster = check_acls },         { 0 },
};
