#include "consul/plan/agents.h"

#include "consul/plan/applications.h"
#include "util/format.h"
#include "util/json.h"

/* HashiCorp's image, the Helm chart and `client agent` all use this data directory. */
#define USUAL_DATA_DIR "/consul/data"

/*
 * An agent that has been unready for this long is considered broken. A leader election makes working agents unready for
 * a much shorter time. If there was no election since the plan was made, UNREADY_S is enough.
 */
#define LONG_UNREADY_S 180
#define UNREADY_S      10

bool agents_are_in(const struct inventory_workload *workload)
{
	return workload->component == COMPONENT_AGENT && str_starts_with(workload->name, "daemonset/");
}

/* Returns the leader's view of the cluster, or NULL if there is no leader or its member list is unknown. */
static const struct agent_view *leader_view(const struct cluster_state *state)
{
	const struct server *leader = cluster_state_claimed_leader(state);

	return leader && leader->view.members_known ? &leader->view : NULL;
}

/* Returns 0 if the term is unknown. */
static uint64_t leader_term(const struct cluster_state *state)
{
	const struct agent_view *view = leader_view(state);

	return view ? view->self.term : 0;
}

static const struct member *alive_member(const struct cluster_state *state, const struct inventory_pod *pod)
{
	const struct agent_view *view = leader_view(state);

	for (size_t i = 0; view && i < view->member_count; i++)
		if (view->members[i].status == MEMBER_ALIVE && inventory_pod_is_member(pod, &view->members[i]))
			return &view->members[i];
	return NULL;
}

static const char *fault_of(const struct cluster_state *state, const struct inventory_pod *pod)
{
	if (!pod->ready)
		return "not ready";
	return alive_member(state, pod) ? NULL : "not a member";
}

static bool is_chosen(const struct agents_plan *plan, const struct inventory_pod *pod)
{
	return plan->nodes.count == 0 || (pod->node && strv_contains(&plan->nodes, pod->node));
}

/* ---------------------------------------------------------------------------- agents of other clusters */

/* Returns whether the member also matches an agent of another workload, because both can use the node's address. */
static bool is_ambiguous(const struct inventory *inventory, const struct inventory_workload *workload,
                         const struct member *member)
{
	ARRAY_FOR_EACH (other, inventory->workloads, inventory->count) {
		if (other == workload || other->component != COMPONENT_AGENT)
			continue;
		ARRAY_FOR_EACH (pod, other->pods, other->pod_count)
			if (inventory_pod_is_member(pod, member))
				return true;
	}
	return false;
}

/* Returns whether the member certainly runs in the pod. Several agents can use a node's address, with different ports.
 */
static bool runs_in(const struct inventory *inventory, const struct inventory_workload *workload,
                    const struct inventory_pod *pod, const struct member *member)
{
	if (!str_equal(member->address, pod->host_ip))
		return true;
	JSON_FOR_EACH (port, json_get(pod_agent_container(workload->template), "ports"))
		if (json_int_at(port, "hostPort", -1) == member->port)
			return true;
	/* A pod in the node's network does not have to declare its ports. */
	return str_equal(pod->ip, pod->host_ip) && inventory_pod_has_name(pod, member) &&
	       !fact_is_no(workload->uses_servers) && !is_ambiguous(inventory, workload, member);
}

/* Returns whether `client agent` or the servers' Helm release has created the workload for these servers. */
static bool was_installed_for(const struct cluster_state *state, const struct inventory_workload *workload)
{
	if (!str_equal(workload->namespace_name, state->namespace_name) || fact_is_no(workload->uses_servers))
		return false;
	return workload->is_ours || (workload->release && str_equal(workload->release, state->inventory.release));
}

/*
 * Returns true if there is proof that the DaemonSet serves this cluster. Being in the inventory is no proof, because
 * the inventory contains every DaemonSet of agents in the servers' namespace, even if its agents join external servers.
 */
static bool is_proven(const struct cluster_state *state, const struct inventory_workload *workload)
{
	ARRAY_FOR_EACH (pod, workload->pods, workload->pod_count) {
		const struct member *member = alive_member(state, pod);

		if (member && runs_in(&state->inventory, workload, pod, member))
			return true;
	}
	return workload->joins_only_here || was_installed_for(state, workload);
}

static char *key_of(const struct inventory_workload *workload)
{
	return xasprintf("%s/%s", workload->namespace_name, workload->name);
}

/*
 * Returns whether the DaemonSet lacked that proof when the plan was made. is_proven is not called
 * again, because this cluster's own agents drop out of gossip while they restart, and could then look foreign too.
 */
static bool is_foreign(const struct agents_plan *plan, const struct inventory_workload *workload)
{
	_cleanup_free_ char *key = key_of(workload);

	return strv_contains(&plan->foreign, key);
}

bool agents_plan_covers(const struct agents_plan *plan, const struct inventory_workload *workload)
{
	ARRAY_FOR_EACH (step, plan->steps, plan->count)
		if (str_equal(step->workload, workload->name) &&
		    str_equal(step->namespace_name, workload->namespace_name))
			return true;
	return agents_are_in(workload) && !is_foreign(plan, workload);
}

static void note_foreign(const struct cluster_state *state, const struct inventory_workload *workload,
                         struct agents_plan *plan)
{
	_cleanup_free_ char *name = inventory_workload_text(workload, state->namespace_name);

	if (agents_plan_covers(plan, workload))
		strv_addf(&plan->notes,
		          "%s may belong to another cluster, so the services and locks of its agents were not checked",
		          name);
	else
		strv_addf(&plan->notes,
		          "%s is skipped, because neither the member list nor its spec proves that it belongs to this "
		          "cluster; to restart its pods anyway, pass their names",
		          name);
}

/* -------------------------------------------------------------------------------------------- the plan */

static int check_agents_exist(const struct cluster_state *state, struct err *err)
{
	const struct inventory *inventory = &state->inventory;
	const struct inventory_workload *other = inventory_first(inventory, COMPONENT_AGENT);
	_cleanup_strv_ struct strv gaps = STRV_INIT;
	_cleanup_free_ char *text = NULL;

	ARRAY_FOR_EACH (workload, inventory->workloads, inventory->count)
		if (agents_are_in(workload))
			return 0;
	err_set(err, ERR_NOT_FOUND, "found no DaemonSet that runs client agents for %s/%s", state->namespace_name,
	        state->set.name);
	if (other) {
		text = inventory_workload_text(other, state->namespace_name);
		return err_hint(err, "%s runs client agents, but --agents restarts only DaemonSets", text);
	}
	gaps_describe(&inventory->gaps, &gaps);
	text = strv_join(&gaps, "\n", "\n");
	return err_hint(err, "%s", gaps.count > 0 ? text : "to restart the servers, omit --agents");
}

static int choose_node(const struct cluster_state *state, const char *name, struct agents_plan *plan, struct err *err)
{
	_cleanup_strv_ struct strv known = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count) {
		ARRAY_FOR_EACH (pod, workload->pods, agents_are_in(workload) ? workload->pod_count : 0) {
			if (is_foreign(plan, workload) && str_equal(pod->name, name)) {
				strv_add_once(&plan->nodes, pod->name);
				return 0;
			}
			if (!pod->node || is_foreign(plan, workload))
				continue;
			if (str_equal(pod->node, name) || str_equal(pod->name, name)) {
				strv_add_once(&plan->nodes, pod->node);
				return 0;
			}
			strv_add_once(&known, pod->node);
		}
	}
	strv_sort(&known);
	list = list_names(&known);
	err_set(
	    err, ERR_NOT_FOUND,
	    "\"%s\" is not the name of a node that has a client agent, or of an agent pod that is assigned to a node",
	    name);
	return known.count > 0 ? err_hint(err, "client agents run on %s", list) : -1;
}

static const char *member_name_of(const struct cluster_state *state, const struct inventory_pod *pod)
{
	const struct member *member = alive_member(state, pod);

	if (member)
		return member->name;
	if (pod->member_name)
		return pod->member_name;
	return pod->node ? pod->node : pod->name;
}

static void add_steps(const struct cluster_state *state, const struct inventory_workload *workload,
                      struct agents_plan *plan)
{
	const bool foreign = is_foreign(plan, workload);

	if (workload->pod_count == 0 && !foreign)
		strv_addf(&plan->notes, "%s has no pods, so no agent is running; `health` shows why", workload->name);
	ARRAY_FOR_EACH (pod, workload->pods, workload->pod_count) {
		const bool is_wanted = foreign ? strv_contains(&plan->nodes, pod->name) : is_chosen(plan, pod);

		if (!is_wanted || pod->created_at >= plan->created_before || !pod->uid)
			continue;
		if (pod->node_lost)
			strv_addf(&plan->notes, "%s is skipped, because its node %s is not ready", pod->name,
			          pod->node);
		if (pod->node_lost || pod->deleting)
			continue;
		*ARRAY_PUSH(plan->steps, plan->count) = (struct agent_step){
			.namespace_name = xstrdup(workload->namespace_name),
			.workload = xstrdup(workload->name),
			.pod = xstrdup(pod->name),
			.uid = xstrdup(pod->uid),
			.node = xstrdup_null(pod->node),
			.member = xstrdup(foreign ? pod->name : member_name_of(state, pod)),
			.fault = fault_of(state, pod),
			.is_foreign = foreign,
		};
	}
	if (foreign)
		note_foreign(state, workload, plan);
}

int agents_plan_make(const struct cluster_state *state, const struct strv *names, int64_t created_before,
                     struct agents_plan *ret_plan, struct err *err)
{
	_cleanup_strv_ struct strv others = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	ret_plan->created_before = created_before;
	if (gaps_refuse_failed(&state->inventory.gaps, "which client agents exist", err) < 0 ||
	    check_agents_exist(state, err) < 0)
		return -1;
	if (!leader_view(state)) {
		err_set(err, ERR_REFUSED,
		        "cannot get the member list from a leader, so the plugin cannot confirm that a restarted agent "
		        "has joined");
		printed_hint_command(err, cluster_state_target(state), "check the servers first", "health");
		return err_label(err, "refused");
	}
	ret_plan->term = leader_term(state);
	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count)
		if (agents_are_in(workload) && !is_proven(state, workload))
			strv_take(&ret_plan->foreign, key_of(workload));
	for (size_t i = 0; i < names->count; i++)
		if (choose_node(state, names->items[i], ret_plan, err) < 0)
			return -1;
	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count) {
		if (agents_are_in(workload))
			add_steps(state, workload, ret_plan);
		else if (workload->component == COMPONENT_AGENT)
			strv_take(&others, inventory_workload_text(workload, state->namespace_name));
	}
	list = list_names(&others);
	if (others.count > 0)
		strv_addf(&ret_plan->notes, "agents that do not run in a DaemonSet are not restarted: %s", list);
	gaps_describe(&state->inventory.gaps, &ret_plan->notes);
	return 0;
}

enum agent_storage agents_storage_of(const struct kube_statefulset *daemon_set)
{
	_cleanup_agent_settings_ struct agent_settings agent = AGENT_SETTINGS_INIT;
	_cleanup_free_ char *path = NULL;
	const struct kube_mount *mount;
	const struct kube_volume *volume;

	agent_settings_of_set(daemon_set, NULL, &agent);
	if (!agent.container)
		return STORAGE_UNKNOWN;
	path = xasprintf("%s/services", agent.data_dir ? agent.data_dir : USUAL_DATA_DIR);
	mount = kube_container_mount(agent.container, path);
	volume = mount ? kube_volume_find(daemon_set->volumes, daemon_set->volume_count, mount->volume) : NULL;
	if (!volume)
		return agent.data_dir ? STORAGE_ERASED : STORAGE_UNKNOWN;
	return volume->life == KUBE_VOLUME_LASTS ? STORAGE_KEPT : STORAGE_ERASED;
}

/*
 * Returns the agent's position in the restart order, where a lower rank restarts first. Broken agents come first, then
 * agents without sessions, and then the other agents, from the fewest locks to the most.
 *
 * The number of locks matters because every instance of an application may hold a lock, as in Patroni. The
 * application's leader also holds the leader lock, so its agent restarts later.
 */
static size_t rank_of(const struct agent_step *step)
{
	if (step->fault)
		return 0;
	if (step->registrations.sessions.count == 0)
		return 1;
	return 2 + step->registrations.locked_keys.count;
}

static int compare_steps(const void *a, const void *b)
{
	const struct agent_step *left = a, *right = b;
	const int order = str_compare_natural(left->member, right->member);

	if (rank_of(left) != rank_of(right))
		return rank_of(left) < rank_of(right) ? -1 : 1;
	return order ? order : strcmp(left->pod, right->pod);
}

static void note_services(const struct agent_step *step, const char *place, struct strv *notes)
{
	static const char *const effects[] = {
		[STORAGE_KEPT] = "unavailable until the agent is back",
		[STORAGE_ERASED] =
		    "lost until registered again, because the agent's data is erased when its pod is deleted",
		[STORAGE_UNKNOWN] = "unavailable until the agent is back, and may have to be registered again",
	};
	const struct strv *services = &step->registrations.services;
	_cleanup_free_ char *list = list_names(services);

	if (services->count > 0)
		strv_addf(notes, "%s has the service%s %s: %s", place, PLURAL(services->count), list,
		          effects[step->storage]);
}

void agents_plan_finish(struct agents_plan *plan, struct strv *notes)
{
	_cleanup_strv_ struct strv unchecked = STRV_INIT;
	_cleanup_free_ char *list = NULL;
	const struct err *reason = NULL;
	bool has_sessions = false;

	if (plan->count > 1)
		qsort(plan->steps, plan->count, sizeof(*plan->steps), compare_steps);
	ARRAY_FOR_EACH (step, plan->steps, plan->count) {
		const char *place = step->node ? step->node : step->pod;

		note_services(step, place, notes);
		applications_note_sessions(place, &step->registrations, false, notes);
		has_sessions |= step->registrations.sessions.count > 0;
		if (err_is_set(&step->registrations.err)) {
			strv_add(&unchecked, place);
			reason = &step->registrations.err;
		}
	}
	if (has_sessions)
		strv_add(notes, "an application that loses its lock may start a failover, so consider pausing its "
		                "automatic failover first");
	ARRAY_FOR_EACH (step, plan->steps, plan->count)
		applications_note_locks_gap(&step->registrations, notes);
	list = list_names(&unchecked);
	if (reason)
		strv_addf(notes,
		          "could not check the services and sessions on %s, so the restart does not wait for those "
		          "services (%s)",
		          list, reason->message);
}

void agents_plan_risks(const struct agents_plan *plan, struct promises *ret)
{
	ARRAY_FOR_EACH (step, plan->steps, plan->count) {
		const char *place = step->node ? step->node : step->pod;

		promises_add(ret, RISK_CHANGES_MEMBERS, step->uid, "%s is restarted", step->pod);
		applications_agent_risks(place, &step->registrations, step->storage != STORAGE_KEPT, ret);
	}
}

void agents_plan_release(struct agents_plan *plan)
{
	ARRAY_FOR_EACH (step, plan->steps, plan->count) {
		free(step->namespace_name);
		free(step->workload);
		free(step->pod);
		free(step->uid);
		free(step->node);
		free(step->member);
		registrations_release(&step->registrations);
	}
	free(plan->steps);
	strv_release(&plan->nodes);
	strv_release(&plan->foreign);
	strv_release(&plan->notes);
	*plan = (struct agents_plan){ 0 };
}

/* --------------------------------------------------------------------------------------- the next step */

static const struct inventory_pod *pod_of(const struct cluster_state *state, const struct agent_step *step)
{
	const struct inventory_workload *workload =
	    inventory_find(&state->inventory, step->namespace_name, step->workload);

	for (size_t i = 0; workload && i < workload->pod_count; i++)
		if (str_equal(workload->pods[i].uid, step->uid))
			return &workload->pods[i];
	return NULL;
}

static bool is_long_unready(const struct cluster_state *state, const struct agents_plan *plan,
                            const struct inventory_pod *pod)
{
	const bool has_same_leader = plan->term > 0 && leader_term(state) == plan->term;

	return !pod->ready && pod->ready_since_at > 0 &&
	       state->taken_at - pod->ready_since_at >= (has_same_leader ? UNREADY_S : LONG_UNREADY_S);
}

struct agent_step *agents_next(const struct cluster_state *state, const struct agents_plan *plan, bool *ret_is_broken)
{
	struct agent_step *first = NULL;

	*ret_is_broken = false;
	ARRAY_FOR_EACH (step, plan->steps, plan->count) {
		const struct inventory_pod *pod = pod_of(state, step);

		if (!pod || pod->deleting || pod->node_lost)
			continue;
		/*
		 * An agent counts as broken only if the leader's member list is known. Without that list, no agent
		 * would appear to be a member.
		 */
		if (leader_view(state) && fault_of(state, pod) && (step->fault || is_long_unready(state, plan, pod))) {
			*ret_is_broken = true;
			return step;
		}
		first = first ? first : step;
	}
	return first;
}

static char *pod_wait(const struct cluster_state *state, const struct inventory_pod *pod)
{
	_cleanup_free_ char *name = pod->node ? xasprintf("%s on %s", pod->name, pod->node) : xstrdup(pod->name);

	if (pod->deleting)
		return xasprintf("%s is terminating", name);
	if (pod->problem)
		return xasprintf("%s %s", name, pod->problem);
	if (!pod->ready)
		return xasprintf("%s is not ready", name);
	if (!leader_view(state))
		return xstrdup("the servers have no leader");
	return alive_member(state, pod) ? NULL : xasprintf("gossip does not report the agent in %s as alive", name);
}

/*
 * Returns the reason to wait for the DaemonSet's pods as a new string, or NULL if there is no need to wait. Pods on
 * nodes that are not ready are ignored, because the DaemonSet's desired number of pods also excludes those nodes.
 */
static char *workload_wait(const struct cluster_state *state, const struct agents_plan *plan,
                           const struct inventory_workload *workload)
{
	int64_t present = 0;

	ARRAY_FOR_EACH (pod, workload->pods, workload->pod_count) {
		char *reason = !pod->node_lost && is_chosen(plan, pod) ? pod_wait(state, pod) : NULL;

		if (reason)
			return reason;
		present += !pod->node_lost;
	}
	if (plan->nodes.count > 0 || present >= workload->desired)
		return NULL;
	return xasprintf("%s has only %lld of %lld pods", workload->name, (long long)present,
	                 (long long)workload->desired);
}

char *agents_obstacle(const struct cluster_state *state, const struct agents_plan *plan)
{
	if (!leader_view(state))
		return xstrdup("the servers have no leader");
	/*
	 * If a DaemonSet is missing from the inventory, the request that lists DaemonSets may have failed. Wait in that
	 * case, instead of treating its agents as restarted.
	 */
	ARRAY_FOR_EACH (step, plan->steps, plan->count)
		if (!inventory_find(&state->inventory, step->namespace_name, step->workload))
			return xasprintf("%s was not found", step->workload);
	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count) {
		const bool is_own = agents_are_in(workload) && !is_foreign(plan, workload);
		char *reason = is_own ? workload_wait(state, plan, workload) : NULL;

		if (reason)
			return reason;
	}
	return NULL;
}

bool agents_step_is_obsolete(const struct cluster_state *state, const struct agent_step *step)
{
	const struct inventory_workload *workload =
	    inventory_find(&state->inventory, step->namespace_name, step->workload);
	int64_t present = 0;

	/*
	 * The check below needs the DaemonSet's desired number of pods. If the DaemonSet itself was not read (it has no
	 * UID), `desired` only counts the existing pods, and cannot show whether another pod will be created.
	 */
	if (!workload || !workload->uid || !step->node)
		return false;
	ARRAY_FOR_EACH (pod, workload->pods, workload->pod_count) {
		if (!pod->node || str_equal(pod->node, step->node))
			return false;
		present += !pod->node_lost && !pod->deleting;
	}
	return present >= workload->desired;
}

/*
 * Works like pod_wait, with one exception. If the agent appears to belong to another Consul cluster, a ready pod is
 * sufficient, because such an agent never becomes a member of this cluster.
 */
static char *new_pod_wait(const struct cluster_state *state, const struct agent_step *step,
                          const struct inventory_pod *pod)
{
	return step->is_foreign && pod->ready && !pod->deleting ? NULL : pod_wait(state, pod);
}

char *agents_step_wait(const struct cluster_state *state, const struct agent_step *step)
{
	const struct inventory_workload *workload =
	    inventory_find(&state->inventory, step->namespace_name, step->workload);

	if (pod_of(state, step))
		return xasprintf("%s is terminating", step->pod);
	if (!step->node || agents_step_is_obsolete(state, step))
		return NULL;
	for (size_t i = 0; workload && i < workload->pod_count; i++)
		if (str_equal(workload->pods[i].node, step->node))
			return new_pod_wait(state, step, &workload->pods[i]);
	for (size_t i = 0; workload && i < workload->pod_count; i++)
		if (!workload->pods[i].node && workload->pods[i].problem)
			return pod_wait(state, &workload->pods[i]);
	return xasprintf("%s has no pod on %s", step->workload, step->node);
}
