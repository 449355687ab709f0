#include "sample.h"

#include <stdio.h>

#include <criterion/criterion.h>

#include "tasks/advice/advice.h"
#include "util/buf.h"
#include "util/mem.h"

static struct kube_container *add_container(struct kube_container **containers, size_t *count)
{
	*containers = xcalloc(1, sizeof(**containers));
	*count = 1;
	(*containers)[0].name = xstrdup("consul");
	(*containers)[0].image = xstrdup("hashicorp/consul:1.21");
	return *containers;
}

/* As a StatefulSet's claim template gives it. */
static void add_data_volume(struct kube_pod *pod, struct kube_container *container)
{
	pod->volumes = xcalloc(1, sizeof(*pod->volumes));
	pod->volume_count = 1;
	pod->volumes[0] = (struct kube_volume){ .name = xstrdup("data"), .life = KUBE_VOLUME_LASTS };
	pod->volumes[0].claim = xasprintf("data-%s", pod->name);
	container->mounts = xcalloc(1, sizeof(*container->mounts));
	container->mount_count = 1;
	container->mounts[0] = (struct kube_mount){ .volume = xstrdup("data"), .path = xstrdup("/consul/data") };
}

/* index: of the name, the address and the node. */
static void fill_pod(struct server *server, size_t index)
{
	struct kube_pod *pod = &server->pod;
	struct kube_container *container = add_container(&pod->containers, &pod->container_count);

	pod->name = xstrdup(server->name);
	pod->uid = xasprintf("uid-%zu", index);
	pod->phase = xstrdup("Running");
	pod->node = xasprintf("node-%zu", index);
	pod->ip = xasprintf("10.0.0.%zu", 10 + index);
	pod->created_at = SAMPLE_NOW - 86400;
	add_data_volume(pod, container);
	pod->ready = true;
	container->ready = container->running = true;
	container->started_at = SAMPLE_NOW - 86400;
	server->container = container;
	server->has_pod = true;
}

static void add_member(struct agent_view *view, const char *name, const char *ip, const char *id,
                       enum member_status status, bool is_server)
{
	struct member *member;

	view->members = xreallocarray(view->members, view->member_count + 1, sizeof(*view->members));
	member = &view->members[view->member_count++];
	*member = (struct member){ .port = 8301, .status = status, .is_server = is_server, .protocol = 2, .expect = 3 };
	member->name = xstrdup(name);
	member->address = xstrdup(ip);
	member->id = xstrdup_null(id);
	member->version = xstrdup("1.21.0");
	member->datacenter = xstrdup("dc1");
}

static void add_peer(struct agent_view *view, const char *name, const char *ip, const char *id, bool voter, bool leader)
{
	struct peer *peer;

	view->peers = xreallocarray(view->peers, view->peer_count + 1, sizeof(*view->peers));
	peer = &view->peers[view->peer_count++];
	*peer = (struct peer){ .voter = voter, .leader = leader, .protocol = 3 };
	peer->name = xstrdup_null(name);
	peer->address = xasprintf("%s:8300", ip);
	peer->id = xstrdup_null(id);
}

static void fill_view(struct agent_view *view, const char *name, size_t index, size_t first, size_t servers)
{
	view->via = VIA_TUNNEL;
	for (size_t i = first; i < first + servers; i++) {
		_cleanup_free_ char *other = xasprintf("consul-%zu", i), *ip = xasprintf("10.0.0.%zu", 10 + i);
		_cleanup_free_ char *id = xasprintf("id-%zu", i);

		add_member(view, other, ip, id, MEMBER_ALIVE, true);
		add_peer(view, other, ip, id, true, i == first);
	}
	view->members_known = view->peers_known = view->self_known = true;
	view->peers_source = PEERS_RAFT;
	view->self = (struct self){ .is_server = true,
		                    .role = index == first ? RAFT_LEADER : RAFT_FOLLOWER,
		                    .term = 3,
		                    .last_log_index = 1000,
		                    .commit_index = 1000,
		                    .applied_index = 1000,
		                    .last_contact_ms = index == first ? 0 : 40,
		                    .gossip_known = true,
		                    .gossip_encrypted = true,
		                    .leave_on_terminate = 1,
		                    .verifies_outgoing = 1,
		                    .verifies_incoming = 1,
		                    .verifies_hostname = 1,
		                    .acls_enabled = -1,
		                    .acls_allow = -1 };
	view->self.name = xstrdup(name);
	view->self.id = xasprintf("id-%zu", index);
	view->self.version = xstrdup("1.21.0");
	view->self.leader_address = xasprintf("10.0.0.%zu:8300", 10 + first);
}

void sample_init(struct cluster_state *snapshot, size_t servers)
{
	sample_init_from(snapshot, 0, servers);
}

void sample_init_from(struct cluster_state *snapshot, size_t first, size_t servers)
{
	*snapshot = (struct cluster_state)CLUSTER_STATE_INIT;
	snapshot->namespace_name = xstrdup("ns");
	snapshot->taken_at = SAMPLE_NOW;
	snapshot->set.name = xstrdup("consul");
	snapshot->set.pod_management = xstrdup("Parallel");
	snapshot->set.selector = xstrdup("app=consul");
	snapshot->set.selector_exact = true;
	snapshot->set.replicas = (int64_t)servers;
	snapshot->set.ordinal_start = (int64_t)first;
	strv_add(&snapshot->set.claim_templates, "data");
	snapshot->claims_known = snapshot->budget.known = snapshot->budget.exists = true;
	snapshot->autopilot.known = true;
	snapshot->budget.budget.name = xstrdup("consul");
	snapshot->budget.budget.max_unavailable = xstrdup("1");
	snapshot->servers = xcalloc(servers, sizeof(*snapshot->servers));
	snapshot->server_count = servers;
	for (size_t i = 0; i < servers; i++) {
		snapshot->servers[i].name = xasprintf("consul-%zu", first + i);
		snapshot->servers[i].ordinal = (int64_t)(first + i);
		fill_pod(&snapshot->servers[i], first + i);
		fill_view(&snapshot->servers[i].view, snapshot->servers[i].name, first + i, first, servers);
	}
}

void sample_keep_data(struct cluster_state *snapshot, size_t server, enum data_volume_kind kind)
{
	struct kube_pod *pod = &snapshot->servers[server].pod;

	pod->volumes[0].life = kind == DATA_VOLUME_VOLUME ? KUBE_VOLUME_LASTS : KUBE_VOLUME_OF_POD;
	if (kind != DATA_VOLUME_VOLUME)
		replace_string(&pod->volumes[0].claim, NULL);
	/* A volume that is mounted elsewhere may have it, unless Consul cannot write to it. */
	if (kind <= DATA_VOLUME_CONTAINER)
		replace_string(&pod->containers[0].mounts[0].path, xstrdup("/data"));
	if (kind == DATA_VOLUME_CONTAINER)
		pod->volumes[0].life = KUBE_VOLUME_READ_ONLY;
}

void sample_silence(struct cluster_state *snapshot, size_t server, enum err_kind kind, const char *message)
{
	struct agent_view *view = &snapshot->servers[server].view;
	enum agent_via way = view->via;

	agent_view_release(view);
	view->via = way;
	err_set(&view->self_err, kind, "%s", message);
	err_set(&view->members_err, kind, "%s", message);
	err_set(&view->peers_err, kind, "%s", message);
}

void sample_silence_cause(struct cluster_state *snapshot, size_t server, enum err_cause cause, const char *detail,
                          const char *by_exec)
{
	struct agent_view *view = &snapshot->servers[server].view;
	struct err *const planes[] = { &view->self_err, &view->members_err, &view->peers_err };
	_cleanup_err_ struct err second = ERR_INIT;

	if (by_exec)
		err_set(&second, ERR_FAILED, "%s", by_exec);
	for (size_t i = 0; i < ARRAY_SIZE(planes); i++) {
		err_set_cause(planes[i], cause, detail);
		if (by_exec)
			agent_errors_join(planes[i], planes[i], &second);
	}
}

void sample_lose_pod(struct cluster_state *snapshot, size_t server)
{
	struct server *lost = &snapshot->servers[server];

	kube_pod_release(&lost->pod);
	lost->pod = (struct kube_pod)KUBE_POD_INIT;
	lost->container = NULL;
	lost->has_pod = false;
	sample_silence(snapshot, server, ERR_NOT_FOUND, "there is no pod");
	sample_see(snapshot, -1, lost->name, MEMBER_FAILED);
}

void sample_stop(struct cluster_state *snapshot, size_t server, const char *waiting_reason)
{
	struct server *stopped = &snapshot->servers[server];
	struct kube_container *container = &stopped->pod.containers[0];

	container->running = container->ready = stopped->pod.ready = false;
	container->started_at = 0;
	container->restarts = 4;
	replace_string(&container->waiting_reason, xstrdup_null(waiting_reason));
	replace_string(&container->terminated_reason, waiting_reason ? NULL : xstrdup("Error"));
	container->was_terminated = true;
	container->last_exit_code = 1;
	container->last_finished_at = SAMPLE_NOW - 40;
	sample_silence(snapshot, server, ERR_UNAVAILABLE, "the container is not running");
	sample_see(snapshot, -1, stopped->name, MEMBER_FAILED);
}

void sample_see(struct cluster_state *snapshot, int viewer, const char *name, enum member_status status)
{
	for (size_t i = 0; i < snapshot->server_count; i++) {
		struct agent_view *view = &snapshot->servers[i].view;

		for (size_t k = 0; k < view->member_count && (viewer < 0 || viewer == (int)i); k++)
			if (str_equal(view->members[k].name, name))
				view->members[k].status = status;
	}
}

void sample_add_member(struct cluster_state *snapshot, const char *name, const char *ip, enum member_status status,
                       bool is_server)
{
	for (size_t i = 0; i < snapshot->server_count; i++)
		if (snapshot->servers[i].view.members_known)
			add_member(&snapshot->servers[i].view, name, ip, NULL, status, is_server);
}

void sample_forget_member(struct cluster_state *snapshot, int viewer, const char *name)
{
	for (size_t i = 0; i < snapshot->server_count; i++) {
		struct agent_view *view = &snapshot->servers[i].view;

		for (size_t k = 0; k < view->member_count && (viewer < 0 || viewer == (int)i); k++) {
			if (!str_equal(view->members[k].name, name))
				continue;
			member_release(&view->members[k]);
			view->members[k] = view->members[--view->member_count];
		}
	}
}

void sample_add_peer(struct cluster_state *snapshot, const char *name, const char *ip, bool voter)
{
	for (size_t i = 0; i < snapshot->server_count; i++)
		if (snapshot->servers[i].view.peers_known)
			add_peer(&snapshot->servers[i].view, name, ip, NULL, voter, false);
}

void sample_forget_peer(struct cluster_state *snapshot, int viewer, const char *name)
{
	for (size_t i = 0; i < snapshot->server_count; i++) {
		struct agent_view *view = &snapshot->servers[i].view;

		for (size_t k = 0; k < view->peer_count && (viewer < 0 || viewer == (int)i); k++) {
			if (!str_equal(view->peers[k].name, name))
				continue;
			peer_release(&view->peers[k]);
			view->peers[k] = view->peers[--view->peer_count];
		}
	}
}

void sample_set_voter(struct cluster_state *snapshot, int viewer, const char *name, bool voter)
{
	for (size_t i = 0; i < snapshot->server_count; i++) {
		struct agent_view *view = &snapshot->servers[i].view;

		for (size_t k = 0; k < view->peer_count && (viewer < 0 || viewer == (int)i); k++)
			if (str_equal(view->peers[k].name, name))
				view->peers[k].voter = voter;
	}
}

void sample_set_leader(struct cluster_state *snapshot, int viewer, const char *address)
{
	for (size_t i = 0; i < snapshot->server_count; i++) {
		struct agent_view *view = &snapshot->servers[i].view;

		if (viewer >= 0 && viewer != (int)i)
			continue;
		replace_string(&view->self.leader_address, xstrdup_null(address));
		for (size_t k = 0; k < view->peer_count; k++)
			view->peers[k].leader = str_equal(view->peers[k].address, address);
	}
}

void sample_no_leader(struct cluster_state *snapshot)
{
	sample_set_leader(snapshot, -1, NULL);
	for (size_t i = 0; i < snapshot->server_count; i++) {
		snapshot->servers[i].view.self.role = RAFT_CANDIDATE;
		snapshot->servers[i].view.self.last_log_term = 3;
		snapshot->servers[i].view.self.last_contact_ms = 30000;
	}
}

void sample_set_replicas(struct cluster_state *snapshot, int64_t replicas)
{
	snapshot->set.replicas = replicas;
}

void sample_scale(struct cluster_state *snapshot, size_t replicas, enum member_status status)
{
	sample_set_replicas(snapshot, (int64_t)replicas);
	for (size_t i = replicas; i < snapshot->server_count; i++) {
		struct server *server = &snapshot->servers[i];

		sample_see(snapshot, -1, server->name, status);
		free(server->name);
		kube_pod_release(&server->pod);
		agent_view_release(&server->view);
	}
	snapshot->server_count = replicas;
}

void sample_leave(struct cluster_state *snapshot, size_t server)
{
	sample_see(snapshot, -1, snapshot->servers[server].name, MEMBER_LEFT);
	sample_forget_peer(snapshot, -1, snapshot->servers[server].name);
}

void sample_lead(struct cluster_state *snapshot, size_t server)
{
	_cleanup_free_ char *address = xasprintf("%s:8300", snapshot->servers[server].pod.ip);

	sample_set_leader(snapshot, -1, address);
	for (size_t i = 0; i < snapshot->server_count; i++) {
		snapshot->servers[i].view.self.role = i == server ? RAFT_LEADER : RAFT_FOLLOWER;
		snapshot->servers[i].view.self.last_contact_ms = i == server ? 0 : 40;
	}
}

void sample_set_version(struct cluster_state *snapshot, const char *version)
{
	for (size_t i = 0; i < snapshot->server_count; i++)
		replace_string(&snapshot->servers[i].view.self.version, xstrdup_null(version));
}

void sample_set_leave_on_terminate(struct cluster_state *snapshot, int64_t leave_on_terminate)
{
	for (size_t i = 0; i < snapshot->server_count; i++)
		snapshot->servers[i].view.self.leave_on_terminate = leave_on_terminate;
}

void sample_set_min_quorum(struct cluster_state *snapshot, int64_t min_quorum)
{
	snapshot->autopilot.known = snapshot->autopilot.has_min_quorum = snapshot->autopilot.cleans_up = true;
	snapshot->autopilot.min_quorum = min_quorum;
}

void sample_set_expect(struct cluster_state *snapshot, int64_t expect, bool can_change)
{
	snapshot->expect = (struct expect_state){ .known = true, .expect = expect, .can_change = can_change };
}

struct kube_claim *sample_add_claim(struct cluster_state *snapshot, const char *name, int64_t age_s)
{
	struct kube_claim *claim;

	snapshot->claims = xreallocarray(snapshot->claims, snapshot->claim_count + 1, sizeof(*snapshot->claims));
	claim = &snapshot->claims[snapshot->claim_count++];
	*claim = (struct kube_claim)KUBE_CLAIM_INIT;
	claim->name = xstrdup(name);
	claim->uid = xasprintf("uid-%s", name);
	claim->phase = xstrdup("Bound");
	claim->created_at = age_s > 0 ? snapshot->taken_at - age_s : 0;
	return claim;
}

void sample_roll(struct cluster_state *snapshot, size_t old_server)
{
	replace_string(&snapshot->set.update_revision, xstrdup("new"));
	for (size_t i = 0; i < snapshot->server_count; i++)
		replace_string(&snapshot->servers[i].pod.revision, xstrdup(i == old_server ? "old" : "new"));
}

void sample_new_template(struct cluster_state *snapshot)
{
	sample_roll(snapshot, 0);
	for (size_t i = 0; i < snapshot->server_count; i++)
		replace_string(&snapshot->servers[i].pod.revision, xstrdup("old"));
	replace_string(&snapshot->set.update_strategy, xstrdup("OnDelete"));
	replace_string(&snapshot->set.managed_by, xstrdup("kubectl-consul"));
}

void sample_renew(struct cluster_state *snapshot, size_t server)
{
	replace_string(&snapshot->servers[server].pod.revision, xstrdup("new"));
	replace_string(&snapshot->servers[server].pod.uid, xasprintf("uid-new-%zu", server));
}

void sample_call_node(struct cluster_state *snapshot, size_t server, const char *name)
{
	const char *former = snapshot->servers[server].name;

	for (size_t i = 0; i < snapshot->server_count; i++) {
		struct agent_view *view = &snapshot->servers[i].view;

		for (size_t k = 0; k < view->member_count; k++)
			if (str_equal(view->members[k].name, former))
				replace_string(&view->members[k].name, xstrdup(name));
		for (size_t k = 0; k < view->peer_count; k++)
			if (str_equal(view->peers[k].name, former))
				replace_string(&view->peers[k].name, xstrdup(name));
		if (i == server && view->self_known)
			replace_string(&view->self.name, xstrdup(name));
	}
}

void sample_spread(struct cluster_state *snapshot)
{
	snapshot->others = xcalloc(snapshot->server_count, sizeof(*snapshot->others));
	snapshot->set.replicas = 1;
	for (size_t i = 1; i < snapshot->server_count; i++) {
		struct server *server = &snapshot->servers[i];
		struct kube_statefulset *set = &snapshot->others[snapshot->other_count++];

		*set = (struct kube_statefulset)KUBE_STATEFULSET_INIT;
		set->name = xasprintf("consul-%c", (char)('a' + i));
		set->pod_management = xstrdup("Parallel");
		set->replicas = 1;
		strv_add(&set->claim_templates, "data");
		server->other = set;
		server->ordinal = -1;
	}
	for (size_t i = 1; i < snapshot->server_count; i++) {
		_cleanup_free_ char *name = xasprintf("%s-0", snapshot->servers[i].other->name);

		sample_call_node(snapshot, i, name);
		replace_string(&snapshot->servers[i].name, xstrdup(name));
		replace_string(&snapshot->servers[i].pod.name, xstrdup(name));
	}
}

void sample_never_ran(struct cluster_state *snapshot, size_t server, const char *reason)
{
	struct kube_pod *pod = &snapshot->servers[server].pod;
	struct kube_container *container = &pod->containers[0];

	sample_stop(snapshot, server, reason ? reason : "");
	container->restarts = container->last_exit_code = container->last_finished_at = 0;
	container->was_terminated = false;
	replace_string(&pod->phase, xstrdup("Pending"));
	if (reason)
		return;
	replace_string(&container->waiting_reason, NULL);
	replace_string(&pod->node, NULL);
	replace_string(&pod->ip, NULL);
	replace_string(&pod->unscheduled_message, xstrdup("0/1 nodes are available"));
}

/* A command that only displays something is no cure, even if the check has not marked it as a lookup. */
static bool fixes_or_waits(const struct finding *finding)
{
	const char *command = finding->command;

	if (!command)
		return false;
	if (str_starts_with(command, "kubectl consul health --wait"))
		return true;
	if (str_starts_with(command, "kubectl get ") && !strchr(command, '|'))
		return false;
	return !finding->is_lookup;
}

/* Returns whether the screen shows a cause, but neither a command that fixes it nor a text that is about that cause. */
static bool is_dead_end(const struct finding *finding)
{
	if (!finding->cause || finding->cause_id || finding->obstacle || fixes_or_waits(finding))
		return false;
	return !finding->cure && !finding_has_class(finding, CLASS_ONE_CURE);
}

static void expect_no_dead_end(const struct assessment *assessment)
{
	ARRAY_FOR_EACH (finding, assessment->findings.items, assessment->findings.count)
		cr_expect(!is_dead_end(finding), "%s has no cure for this cause: %s", finding->kind->code,
		          finding->cause);
}

char *sample_judge(const struct cluster_state *snapshot)
{
	struct assessment assessment;
	struct buf out = BUF_TEXT;

	advice_assess(snapshot, &assessment);
	expect_no_dead_end(&assessment);
	buf_adds(&out, verdict_name(assessment.verdict));
	for (size_t i = 0; i < assessment.findings.count; i++) {
		const struct finding *finding = &assessment.findings.items[i];

		buf_addf(&out, " %s", finding->kind->name);
		if (finding->server)
			buf_addf(&out, "(%s)", finding->server);
		cr_expect(!str_is_empty(finding->message) && !strchr(finding->message, '\n'), "%s",
		          finding->kind->name);
		cr_expect(!finding->command || !strchr(finding->command, '\n'));
	}
	assessment_release(&assessment);
	return buf_detach(&out);
}

void sample_check(const struct cluster_state *snapshot, const char *judgement)
{
	_cleanup_free_ char *got = sample_judge(snapshot);

	cr_expect_str_eq(got, judgement, "got      %s\n  expected %s", got, judgement);
}

void sample_expect(struct cluster_state *snapshot, const char *judgement)
{
	sample_check(snapshot, judgement);
	cluster_state_release(snapshot);
}

const struct finding *sample_finding(const struct assessment *assessment, const char *name)
{
	expect_no_dead_end(assessment);
	for (size_t i = 0; i < assessment->findings.count; i++)
		if (str_equal(assessment->findings.items[i].kind->name, name))
			return &assessment->findings.items[i];
	cr_assert_fail("no finding %s", name);
	return NULL;
}

void sample_check_finding(const struct cluster_state *snapshot, const char *name, const char *message,
                          const char *cause, const char *command)
{
	struct assessment assessment;
	const struct finding *finding;

	advice_assess(snapshot, &assessment);
	finding = sample_finding(&assessment, name);
	if (message)
		cr_expect_str_eq(finding->message, message);
	if (cause)
		cr_expect_str_eq(finding->cause, cause);
	if (command)
		cr_expect_str_eq(finding->command, command);
	assessment_release(&assessment);
}

struct err *sample_gap(struct cluster_state *state, enum gap_key key, enum err_kind kind, const char *message)
{
	_cleanup_err_ struct err cause = ERR_INIT;

	err_set(&cause, kind, "%s", message);
	gaps_record(&state->gaps, key, &cause);
	return &state->gaps.items[state->gaps.count - 1].err;
}
