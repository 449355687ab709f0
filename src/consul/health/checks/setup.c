/*
 * Findings 5xx report problems with the cluster's configuration. The readiness check is also in this file, because it
 * must run after the checks that can explain an unready pod.
 */
#include "consul/health/diagnosis.h"

#include <inttypes.h>

#include "consul/health/remedies/remedy.h"
#include "consul/health/remedies/render.h"
#include "consul/model/tls/encryption.h"
#include "consul/model/labels.h"
#include "consul/model/settings/leave_on_terminate.h"
#include "consul/model/parse.h"
#include "kube/objects/exits.h"
#include "consul/model/stored_format.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/mem.h"

#define REJOIN_AGE_SINCE_MINOR 15 /* server_rejoin_age_max was added in Consul 1.15. */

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
	const struct kube_container *other = kube_pod_unready_container(&server->pod, server->container);
	_cleanup_free_ char *others = NULL, *restarts = other ? kube_container_restarts_text(other) : NULL;
	struct finding *finding;

	if (!info->running || server->pod.ready || server->view.at_connection_limit ||
	    diagnosis_has(diagnosis, SEVERITY_CRITICAL))
		return false;
	others = unready_containers(&server->pod, server->container);
	finding = diagnosis_add(diagnosis, FINDING_POD_NOT_READY, info,
	                        "pod %s is not ready, although its Consul server responds", server_name(info));
	if (server->pod.node_lost) {
		finding_explain(finding, CURE_NODE_LOST,
		                "Kubernetes reports the pod's node %s as NotReady: either the node has only just "
		                "come back online, or its kubelet has stopped",
		                server->pod.node);
		remedy_describe_node(info, finding);
		return true;
	}
	if (server->container && server->container->ready && others)
		finding_explain(finding, CURE_SIDECAR_CRASHING, "another of its containers is not ready: %s", others);
	else
		finding_suspect(finding, CURE_PROBE_FAILS, "its readiness probe is failing, or has not succeeded yet");
	if (other && other->was_terminated)
		finding_add_evidence(finding, EVIDENCE_STATE, "%s", restarts);
	if (remedy_create_tokens(diagnosis, finding))
		return true;
	if (diagnosis->state->unfinished.of[UNFINISHED_TOKENS].blocks_servers)
		remedy_resume(diagnosis, UNFINISHED_TOKENS, finding);
	else
		remedy_describe_pod(info, finding);
	return true;
}

/* ------------------------------------------------------------------------------- number, version, node */

/* In bootstrap mode, only a tool that manages the servers can change their number together with that setting. */
static bool can_grow_in_place(const struct cluster_state *state)
{
	return state->set.workload == KUBE_STATEFULSET && remedy_keeps_data(state) &&
	       (state->set.replicas != 1 || state->owner.kind != OWNER_NONE || !remedy_starts_alone(state));
}

static void check_few_replicas(struct diagnosis *diagnosis)
{
	int64_t replicas = cluster_state_size(diagnosis->state);
	struct finding *finding;

	/* For one server, the nodes are counted only if additional servers would need their own nodes. */
	if (replicas >= 3 || (replicas == 1 && diagnosis->state->diagnostics.has_one_node))
		return;
	if (replicas < 1)
		finding =
		    diagnosis_add(diagnosis, FINDING_FEW_REPLICAS, NULL, "the %s is scaled to %" PRId64 " servers",
		                  kube_workload_kind(diagnosis->state->set.workload), replicas);
	else if (replicas == 1)
		finding = diagnosis_add(diagnosis, FINDING_FEW_REPLICAS, NULL,
		                        "there is only one server, so any restart causes an outage");
	else
		finding = diagnosis_add(diagnosis, FINDING_FEW_REPLICAS, NULL,
		                        "there are only two servers, so any failure causes an outage");
	if (diagnosis->state->other_count == 0 &&
	    (can_grow_in_place(diagnosis->state) || !remedy_move(diagnosis, finding)))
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
	                           ? "updateStrategy is OnDelete, so pods keep their version until they are deleted"
	                           : "an upgrade is in progress, or was interrupted");
	if (cluster_state_has_held_update(diagnosis->state) ||
	    str_equal(diagnosis->state->set.update_strategy, "OnDelete"))
		remedy_request(diagnosis, ADVICE_RESTART, finding);
	else
		finding_set_command(finding, "kubectl rollout status %s %s {namespace}",
		                    kube_workload_word(diagnosis->state->set.workload), diagnosis->set_word);
}

/*
 * Reports an unfinished rollout of `deploy`. While `deploy` replaces the pods one at a time, it sets the update
 * strategy to OnDelete, so that Kubernetes does not replace any pod by itself.
 */
static void check_rollout(struct diagnosis *diagnosis)
{
	const struct kube_statefulset *set = &diagnosis->state->set;
	_cleanup_group_ struct group group = GROUP_INIT;
	struct finding *finding;

	if (!str_equal(set->update_strategy, "OnDelete") || !str_equal(set->managed_by, MANIFEST_MANAGED_BY))
		return;
	group_add_old_pods(&group, diagnosis);
	if (group.count > 0)
		finding = diagnosis_add(diagnosis, FINDING_ROLLOUT_UNFINISHED, NULL, "%s still %s the older revision",
		                        group_names(&group), group.count == 1 ? "has" : "have");
	else
		finding = diagnosis_add(
		    diagnosis, FINDING_ROLLOUT_UNFINISHED, NULL,
		    "changes to the StatefulSet are not applied to its pods: its updateStrategy is OnDelete");
	finding_set_cause(finding, "a deploy is in progress, or was interrupted; run `deploy` to continue it, or "
	                           "`upgrade --rollback` to revert it");
	remedy_resume(diagnosis, UNFINISHED_DEPLOY, finding);
}

/* Returns the node that runs the most servers, or NULL, and sets *ret_most to the number of those servers. */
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

	if (replicas < 3 || replicas - (int64_t)most >= replicas / 2 + 1 || diagnosis->state->diagnostics.has_one_node)
		return;
	if ((int64_t)most == replicas)
		finding =
		    diagnosis_add(diagnosis, FINDING_NODE_SPREAD, NULL, "all %zu servers run on node %s", most, node);
	else
		finding =
		    diagnosis_add(diagnosis, FINDING_NODE_SPREAD, NULL,
		                  "%zu of %" PRId64 " servers run on node %s: if it fails, the cluster loses quorum",
		                  most, replicas, node);
	finding_guess(finding,
	              "the pods have no required anti-affinity or topology spread, or there are too few nodes");
	remedy_list_pods(finding);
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
	finding_set_cause(finding, "the servers' configuration has no `encrypt` key");
	remedy_explain(finding);
}

#define OPEN_TO_ALL "any program that can reach the servers can read and write everything"

/* Clients need tokens before the policy can be "deny", so the advice has two steps. */
static void advise_acls(const struct diagnosis *diagnosis, bool is_off, struct finding *finding)
{
	if (remedy_owner(diagnosis, NULL, is_off ? "acls: true and aclDefaultPolicy: allow" : "aclDefaultPolicy: deny",
	                 finding))
		return;
	finding_set_command(finding, "kubectl consul deploy %s {set}", is_off ? "--acls" : "--acl-default-policy deny");
	remedy_is_deploy(finding, .changes_values = true, .names_policy = !is_off);
}

static void report_open_access(struct diagnosis *diagnosis, bool is_off)
{
	const struct cluster_state *state = diagnosis->state;
	const bool is_ours = statefulset_is_ours(&state->set);
	enum finding_id kind = is_off ? FINDING_ACLS_OFF : FINDING_ACLS_ALLOW;
	struct finding *finding;

	if (is_ours && !open_access_is_chosen(&state->open_access, is_off ? MANIFEST_ACLS_OFF : MANIFEST_ACLS_ALLOW))
		kind = FINDING_ACCESS_OPEN;
	finding = diagnosis_add(diagnosis, kind, NULL, OPEN_TO_ALL "%s",
	                        is_off ? ", because ACLs are disabled" : ": the default ACL policy is \"allow\"");
	if (kind == FINDING_ACCESS_OPEN && is_off)
		finding_set_cause(finding,
		                  "closing the cluster takes two steps, and the first cuts off no client; to keep "
		                  "it open, run `deploy --no-acls`");
	else if (kind == FINDING_ACCESS_OPEN)
		finding_set_cause(finding, "the last step to close the cluster cuts off clients without a token, so "
		                           "give each client a token first");
	if (is_ours)
		advise_acls(diagnosis, is_off, finding);
	else
		remedy_explain(finding);
}

/* A key that is replaced before all servers have the policy "deny" would be exposed again. */
static void check_exposed_key(struct diagnosis *diagnosis)
{
	const struct cluster_state *state = diagnosis->state;
	struct finding *finding;

	if (!state->open_access.is_key_exposed || unfinished_has(&state->unfinished, UNFINISHED_DEPLOY))
		return;
	finding = diagnosis_add(diagnosis, FINDING_GOSSIP_KEY_EXPOSED, NULL,
	                        "anyone could have read the gossip key before the default ACL policy became \"deny\"");
	finding_set_cause(finding, "the key has not been rotated since then");
	remedy_request(diagnosis, ADVICE_ROTATE_GOSSIP_KEY, finding);
}

static void check_acls(struct diagnosis *diagnosis)
{
	bool off = false, allow = false;

	FOR_EACH_SERVER (info, diagnosis) {
		const struct agent_view *view = &info->server->view;

		off |= view->self_known && view->self.acls_enabled == 0;
		allow |= view->self_known && view->self.acls_enabled == 1 && view->self.acls_allow == 1;
	}
	if (off || allow)
		report_open_access(diagnosis, off);
	else
		check_exposed_key(diagnosis);
}

static void check_leave_on_terminate(struct diagnosis *diagnosis)
{
	static const struct {
		enum stop_hook hook;
		enum finding_id kind;
		const char *message, *cause;
	} rows[] = {
		{ STOP_HOOK_NONE, FINDING_LEAVE_ON_TERMINATE_OFF, "leave_on_terminate is disabled on",
		  "this is Consul's default for servers; each planned restart causes one or two elections" },
		{ STOP_HOOK_REFUSED, FINDING_LEAVE_ON_TERMINATE_OFF, "the preStop hook cannot run `consul leave` on",
		  "ACLs are enabled, and the container has no CONSUL_HTTP_TOKEN; each planned restart causes one or "
		  "two elections" },
		{ STOP_HOOK_LEAVES, FINDING_LEAVE_BY_HOOK, "a preStop hook runs `consul leave` on",
		  "the server leaves gracefully at each planned stop, as with leave_on_terminate" },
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

	/* A StatefulSet that is scaled to 0 has its own finding, which covers its PVCs. */
	return ordinal >= 0 && state->set.replicas > 0 && !claim->deleting &&
	       (ordinal < first || ordinal - first >= state->set.replicas) && !is_mounted(state, claim->name);
}

/*
 * Returns whether a server might refuse to rejoin with old data, as Consul can since version 1.15. If no server's
 * version is known, assumes that it might.
 */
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
	finding = diagnosis_add(diagnosis, kind, NULL, "PVCs of removed servers: %s (%screated %s ago)", list,
	                        names->count == 1 ? "" : "the oldest was ", age);
	finding_set_cause(finding, "Kubernetes keeps these PVCs, and a scale-up reuses them with their data");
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

		if (!is_leftover(state, claim) || leftover_judge(state, claim, LEFTOVER_OF_OWN_DATA))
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

static void check_format(struct diagnosis *diagnosis)
{
	const int64_t format = diagnosis->state->format;
	struct finding *finding;

	if (format == STORED_FORMAT_INVALID) {
		finding = diagnosis_add(diagnosis, FINDING_FORMAT_UNKNOWN, NULL,
		                        "the annotation " STORED_FORMAT_ANNOTATION " is not a format number");
		finding_set_cause(finding, "the plugin refuses to change a cluster whose format it does not know");
	} else if (format > STORED_FORMAT_CURRENT) {
		finding = diagnosis_add(diagnosis, FINDING_FORMAT_UNKNOWN, NULL,
		                        "a newer plugin has stored this cluster in format %" PRId64, format);
		finding_set_cause(
		    finding,
		    "this plugin knows only the formats up to %d, so it may miss problems, and it refuses "
		    "to change the cluster until you upgrade the plugin",
		    STORED_FORMAT_CURRENT);
	}
}

const struct diagnosis_check setup_checks[] = {
	{ .cluster = check_format },
	{ .server = check_not_ready },
	{ .cluster = check_few_replicas },
	{ .cluster = check_version_skew },
	{ .cluster = check_rollout },
	{ .cluster = check_node_spread },
	{ .cluster = check_gossip },
	{ .cluster = check_leave_on_terminate },
	{ .cluster = check_claims },
	{ .cluster = check_acls },
	{ 0 },
};
