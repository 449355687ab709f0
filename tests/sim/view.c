/* See view.h. */
#include "view.h"

#include <inttypes.h>
#include <stdio.h>

#include "consul/model/labels.h"
#include "util/mem.h"
#include "util/str.h"

#define SET_NAME  "consul"
#define NODE_NAME "srv-"
#define WALL_S    ((int64_t)1700000000)                /* the wall clock when the story begins */
#define ID_FORMAT "%06d00-0000-4000-8000-000000000000" /* The names of snapshots have the first six digits. */

enum { KEPT = 256 };

/* xasprintf for a text that depends only on number. Made anew for each observation, these take a third of the time. */
#define RETURN_KEPT(number, ...)                                                                                       \
	do {                                                                                                           \
		static char *kept[KEPT];                                                                               \
		if ((number) < 0 || (number) >= KEPT)                                                                  \
			return xasprintf(__VA_ARGS__);                                                                 \
		if (!kept[number])                                                                                     \
			kept[number] = xasprintf(__VA_ARGS__);                                                         \
		return xstrdup(kept[number]);                                                                          \
	} while (0)

static char *uid_text(int uid)
{
	RETURN_KEPT(uid, "uid-%d", uid);
}

static char *number_text(int number)
{
	RETURN_KEPT(number, "%d", number);
}

char *view_revision(int revision)
{
	RETURN_KEPT(revision, "rev-%d", revision);
}

static char *version_text(int minor)
{
	RETURN_KEPT(minor, "1.%d.0", minor);
}

char *view_image(int minor)
{
	RETURN_KEPT(minor, "hashicorp/consul:1.%d.0", minor);
}

char *view_pod_name(int ordinal)
{
	RETURN_KEPT(ordinal, SET_NAME "-%d", ordinal);
}

char *view_claim_name(int ordinal)
{
	RETURN_KEPT(ordinal, "data-" SET_NAME "-%d", ordinal);
}

char *view_node_name(const struct model *model, int ordinal)
{
	return model->traits.own_names ? xasprintf(NODE_NAME "%c", 'a' + ordinal) : view_pod_name(ordinal);
}

static int ordinal_of_pod(const char *name)
{
	int64_t ordinal = name ? kube_ordinal(SET_NAME, name) : -1;

	return ordinal < ORDINALS ? (int)ordinal : -1;
}

int view_ordinal(const char *name)
{
	size_t length = strlen(NODE_NAME);

	if (name && str_starts_with(name, NODE_NAME) && name[length] >= 'a' && name[length] < 'a' + ORDINALS)
		return name[length] - 'a';
	return ordinal_of_pod(name);
}

const char *view_size(int size)
{
	static const char *const sizes[] = { "900Mi", "1Gi", "2Gi", "3G", "10Gi", "1Ti" };

	return sizes[size];
}

const char *view_class(int class)
{
	static const char *const classes[] = { "slow", "fast", "faster", "fastest" };

	return classes[class];
}

int view_claim_ordinal(const char *name)
{
	return str_starts_with(name, "data-") ? ordinal_of_pod(name + 5) : -1;
}

int view_id(const char *id)
{
	int number;

	return id && sscanf(id, ID_FORMAT, &number) == 1 ? number : -1;
}

int view_ip(const char *address)
{
	int high, low;

	return address && sscanf(address, "10.244.%d.%d", &high, &low) == 2 ? high * 200 + low : -1;
}

char *view_id_text(int id)
{
	RETURN_KEPT(id, ID_FORMAT, id);
}

static char *ip_text(int ip)
{
	RETURN_KEPT(ip, "10.244.%d.%d", ip / 200, ip % 200);
}

static char *address_text(int ip)
{
	RETURN_KEPT(ip, "10.244.%d.%d:8300", ip / 200, ip % 200);
}

int64_t view_wall_s(int64_t time)
{
	return WALL_S + time / 1000;
}

/* ----------------------------------------------------------------------------------------- Kubernetes */

static void view_set(const struct model *model, struct kube_statefulset *set)
{
	set->name = xstrdup(SET_NAME);
	set->namespace_name = xstrdup("sim");
	set->uid = xstrdup("uid-set");
	set->resource_version = xasprintf("%" PRId64, model->set.version);
	set->service_name = xstrdup(SET_NAME);
	set->pod_management = xstrdup(model->traits.ordered ? "OrderedReady" : "Parallel");
	set->update_strategy = xstrdup(model->set.on_delete ? "OnDelete" : "RollingUpdate");
	set->current_revision = view_revision(model->set.current_revision);
	set->update_revision = view_revision(model->set.revision);
	set->selector = xstrdup("app=consul");
	set->selector_exact = true;
	set->created_at = view_wall_s(model->set.created_at);
	set->generation = model->set.generation;
	set->observed_generation = model->set.observed;
	set->replicas = model->set.replicas;
	set->ordinal_start = model->traits.start;
	set->status_replicas = model->set.status_replicas;
	set->updated_replicas = model->set.updated_replicas;
	set->ready_replicas = model->set.ready_replicas;
	set->grace_seconds = model->traits.grace_ms / 1000;
	if (has_claims(model))
		strv_add(&set->claim_templates, "data");
}

static void view_waiting(const struct model *model, const struct pod *truth, struct kube_container *container)
{
	if (truth->phase == PHASE_PENDING)
		container->waiting_reason = xstrdup(model->now >= truth->no_image_until            ? "ContainerCreating"
		                                    : (model->now - truth->created_at) / 10000 % 2 ? "ImagePullBackOff"
		                                                                                   : "ErrImagePull");
	else if (truth->deleting || truth->run_at - model->now < 3000)
		container->terminated_reason = xstrdup(truth->last_exit ? "Error" : "Completed");
	else
		container->waiting_reason = xstrdup("CrashLoopBackOff");
}

static void view_container(const struct model *model, int ordinal, struct kube_container *container)
{
	const struct pod *truth = &model->servers[ordinal].pod;

	container->name = xstrdup("consul");
	container->image = view_image(minor_of(model, ordinal));
	container->running = truth->running;
	container->ready = truth->ready;
	container->restarts = truth->restarts;
	if (truth->running)
		container->started_at = view_wall_s(truth->started_at);
	else
		view_waiting(model, truth, container);
	if (truth->restarts == 0)
		return;
	container->was_terminated = true;
	container->last_exit_code = truth->last_exit;
	container->last_reason = xstrdup(truth->last_exit ? "Error" : "Completed");
	container->last_finished_at = view_wall_s(truth->last_exit_at);
}

/* What is mounted at the data directory. */
static void view_volume(const struct model *model, int ordinal, struct kube_pod *pod)
{
	struct kube_container *container = pod->containers;

	if (model->traits.home == HOME_CONTAINER)
		return;

	pod->volumes = xcalloc(1, sizeof(*pod->volumes));
	pod->volume_count = 1;
	pod->volumes[0] = (struct kube_volume){ .name = xstrdup("data"), .life = KUBE_VOLUME_OF_POD };
	if (has_claims(model)) {
		pod->volumes[0].life = KUBE_VOLUME_LASTS;
		pod->volumes[0].claim = view_claim_name(ordinal);
		strv_take(&pod->claims, view_claim_name(ordinal));
	}
	container->mounts = xcalloc(1, sizeof(*container->mounts));
	container->mount_count = 1;
	container->mounts[0] = (struct kube_mount){ .volume = xstrdup("data"), .path = xstrdup(VIEW_DATA_DIR) };
}

static void view_pod(const struct model *model, int ordinal, struct server *server)
{
	const struct pod *truth = &model->servers[ordinal].pod;
	struct kube_pod *pod = &server->pod;
	bool scheduled = model->now >= truth->scheduled_at && model->now >= truth->unschedulable_until;

	pod->name = view_pod_name(ordinal);
	pod->namespace_name = xstrdup("sim");
	pod->uid = uid_text(truth->uid);
	pod->resource_version = number_text(truth->uid);
	pod->phase = xstrdup(truth->phase == PHASE_RUNNING ? "Running" : "Pending");
	pod->node = scheduled ? xasprintf("node-%d", ordinal) : NULL;
	pod->ip = truth->ip ? ip_text(truth->ip) : NULL;
	pod->owner_kind = xstrdup("StatefulSet");
	pod->owner_name = xstrdup(SET_NAME);
	pod->owner_uid = xstrdup("uid-set");
	pod->revision = view_revision(truth->revision);
	pod->created_at = view_wall_s(truth->created_at);
	pod->deleting = truth->deleting;
	pod->ready = truth->ready;
	if (model->now < truth->unschedulable_until)
		pod->unscheduled_message = xstrdup("0/3 nodes are available");
	pod->containers = xcalloc(1, sizeof(*pod->containers));
	pod->container_count = 1;
	if (scheduled)
		view_container(model, ordinal, pod->containers);
	else
		pod->containers[0].name = xstrdup("consul");
	view_volume(model, ordinal, pod);
	server->has_pod = true;
	server->container = pod->containers;
}

static void view_claim(const struct model *model, int ordinal, struct cluster_state *snapshot)
{
	const struct claim *truth = &model->servers[ordinal].claim;
	struct kube_claim *claim = &snapshot->claims[snapshot->claim_count++];

	*claim = (struct kube_claim)KUBE_CLAIM_INIT;
	claim->name = view_claim_name(ordinal);
	claim->uid = uid_text(truth->uid);
	claim->resource_version = number_text(truth->uid);
	claim->phase = xstrdup("Bound");
	claim->requested = xstrdup(view_size(truth->volume.size));
	claim->capacity = xstrdup(view_size(truth->volume.size - (model->now < truth->grown_at)));
	claim->storage_class = xstrdup(view_class(truth->volume.class));
	claim->volume = xasprintf("volume-%d", truth->uid);
	claim->created_at = view_wall_s(truth->created_at);
	claim->deleting = truth->deleting;
	if (truth->has_damage_record)
		claim->damage = xstrdup("verification checksum FAILED");
}

void view_kubernetes(const struct model *model, struct cluster_state *snapshot)
{
	snapshot->namespace_name = xstrdup("sim");
	snapshot->taken_at = view_wall_s(model->now);
	view_set(model, &snapshot->set);
	snapshot->claims_known = snapshot->budget.known = true;
	snapshot->servers = xcalloc(ORDINALS, sizeof(*snapshot->servers));
	snapshot->claims = xcalloc(ORDINALS, sizeof(*snapshot->claims));
	for (int ordinal = 0; ordinal < ORDINALS; ordinal++) {
		const struct server_truth *truth = &model->servers[ordinal];
		struct server *server;

		if (truth->claim.exists && has_claims(model))
			view_claim(model, ordinal, snapshot);
		if (!wanted(model, ordinal) && truth->pod.phase == PHASE_NONE)
			continue;
		server = &snapshot->servers[snapshot->server_count++];
		*server = (struct server){
			.ordinal = ordinal, .pod = KUBE_POD_INIT, .agent = AGENT_SETTINGS_INIT, .view = AGENT_VIEW_INIT
		};
		server->name = view_pod_name(ordinal);
		if (truth->pod.phase != PHASE_NONE)
			view_pod(model, ordinal, server);
	}
}

/* --------------------------------------------------------------------------------------------- asking */

void view_fail(struct agent_view *view, enum err_kind kind, const char *message)
{
	err_set(&view->members_err, kind, "%s", message);
	err_set(&view->peers_err, kind, "%s", message);
	err_set(&view->self_err, kind, "%s", message);
}

bool view_can_ask(struct server *server)
{
	if (!server->has_pod)
		view_fail(&server->view, ERR_NOT_FOUND, "there is no pod");
	else if (!str_equal(server->pod.phase, "Running"))
		view_fail(&server->view, ERR_UNAVAILABLE, "the pod is not running");
	else if (!server->container->running)
		view_fail(&server->view, ERR_UNAVAILABLE, "the container is not running");
	else
		return true;
	return false;
}

static enum member_status status_of(enum status status)
{
	switch (status) {
	case STATUS_ALIVE:
		return MEMBER_ALIVE;
	case STATUS_LEAVING:
		return MEMBER_LEAVING;
	case STATUS_LEFT:
		return MEMBER_LEFT;
	case STATUS_FAILED:
		return MEMBER_FAILED;
	case STATUS_NONE:
		break;
	}
	return MEMBER_UNKNOWN;
}

static struct member *add_member(struct agent_view *view, int minor)
{
	struct member *member = &view->members[view->member_count++];

	*member = (struct member){ .port = 8301, .status = MEMBER_ALIVE, .protocol = 2 };
	member->version = version_text(minor);
	member->datacenter = xstrdup("dc1");
	return member;
}

static void view_members(const struct model *model, int ordinal, struct agent_view *view)
{
	const struct agent *agent = &model->servers[ordinal].agent;

	view->members_known = true;
	view->members = xcalloc((size_t)(ORDINALS + model->traits.clients), sizeof(*view->members));
	for (int node = 0; node < ORDINALS; node++) {
		const struct news *news = &agent->members[node].known;
		struct member *member;

		if (news->status == STATUS_NONE)
			continue;
		member = add_member(view, news->minor);
		member->name = view_node_name(model, node);
		member->address = ip_text(news->ip);
		member->id = view_id_text(news->id);
		member->status = status_of(news->status);
		member->is_server = true;
	}
	for (int client = 0; client < model->traits.clients; client++) {
		struct member *member = add_member(view, model->traits.minor);

		member->name = xasprintf("web-%d", client);
		member->address = xasprintf("10.99.0.%d", client + 1);
	}
}

static void view_self(const struct model *model, int ordinal, struct agent_view *view)
{
	const struct server_truth *server = &model->servers[ordinal];
	const struct agent *agent = &server->agent;
	struct self *self = &view->self;
	bool leads = agent->role == ROLE_LEADER;

	view->self_known = true;
	self->is_server = true;
	self->role = leads ? RAFT_LEADER : agent->role == ROLE_CANDIDATE ? RAFT_CANDIDATE : RAFT_FOLLOWER;
	self->leader_address = agent->leader_ip ? address_text(agent->leader_ip) : NULL;
	self->version = version_text(minor_of(model, ordinal));
	self->term = server->claim.data.term;
	self->last_log_index = server->claim.data.log.last;
	self->last_log_term = raft_last_term(&server->claim.data.log);
	self->commit_index = self->applied_index = agent->commit;
	self->last_contact_ms = leads ? 0 : agent->heard_at < agent->started_at ? -1 : model->now - agent->heard_at;
	self->gossip_known = self->gossip_encrypted = true;
	if (model->traits.by_exec)
		return;
	self->name = view_node_name(model, ordinal);
	self->id = view_id_text(server->claim.data.id);
	self->datacenter = xstrdup("dc1");
	self->data_dir = xstrdup(VIEW_DATA_DIR);
	self->leave_on_terminate = model->traits.leaves;
}

static char *name_of_peer(const struct model *model, const struct agent *agent, int ip)
{
	for (int node = 0; node < ORDINALS; node++)
		if (agent->members[node].known.status != STATUS_NONE && agent->members[node].known.ip == ip)
			return view_node_name(model, node);
	return NULL;
}

/* With a leader the raft endpoint answers; without one only `self` and `info` tell, which know no names. */
static void view_peers(const struct model *model, int ordinal, struct agent_view *view)
{
	const struct server_truth *server = &model->servers[ordinal];
	const struct raft_config *config = &server->claim.data.config;
	bool by_raft = server->agent.leader_ip != 0;

	view->peers_known = true;
	view->peers_source = by_raft ? PEERS_RAFT : PEERS_SELF;
	view->peers = xcalloc((size_t)config->count + 1, sizeof(*view->peers));
	if (!by_raft)
		err_set(&view->peers_err, ERR_UNAVAILABLE, "No cluster leader");
	for (int i = 0; i < config->count; i++) {
		struct peer *peer = &view->peers[view->peer_count++];

		*peer = (struct peer){ .voter = config->peers[i].voter, .protocol = by_raft ? 3 : 0 };
		peer->id = view_id_text(config->peers[i].id);
		peer->address = address_text(config->peers[i].ip);
		peer->leader = by_raft && config->peers[i].ip == server->agent.leader_ip;
		peer->name = by_raft ? name_of_peer(model, &server->agent, config->peers[i].ip) : NULL;
	}
}

void view_ask(const struct model *model, int ordinal, struct agent_view *view)
{
	view->via = model->traits.by_exec ? VIA_EXEC : VIA_TUNNEL;
	view_members(model, ordinal, view);
	view_self(model, ordinal, view);
	view_peers(model, ordinal, view);
}

void view_at_once(const struct model *model, struct cluster_state *snapshot)
{
	view_kubernetes(model, snapshot);
	ARRAY_FOR_EACH (server, snapshot->servers, snapshot->server_count)
		if (view_can_ask(server) && model->servers[server->ordinal].agent.up)
			view_ask(model, (int)server->ordinal, &server->view);
}

void view_tokens(const struct model *model, struct cluster_state *snapshot)
{
	if (!model->lacks_probe_token || !model->set.denies[model->set.template])
		return;
	replace_string(&snapshot->set.managed_by, xstrdup(MANIFEST_MANAGED_BY));
	strv_add_once(&snapshot->set.secrets, "consul-acl");
	snapshot->token.source = TOKEN_FOUND;
	/* The plugin falls back to the recovery token, which may not read Raft's configuration. */
	ARRAY_FOR_EACH (server, snapshot->servers, model->lacks_management_token ? snapshot->server_count : 0) {
		struct agent_view *view = &server->view;

		if (!view->self_known || !view->peers_known)
			continue;
		view->peers_source = PEERS_SELF;
		err_release(&view->peers_err);
		err_set(&view->peers_err, ERR_FORBIDDEN, "Consul denied access to /v1/agent/self: ACL not found");
		view->peers_err.cause = ERR_CAUSE_ACL;
	}
	unfinished_observe_tokens(snapshot);
}

void view_refuse(const struct model *model, int ordinal, struct agent_view *view)
{
	const struct server_truth *server = &model->servers[ordinal];

	view->via = VIA_TUNNEL;
	view_fail(view, ERR_FORBIDDEN, "Consul refuses the question: ACL not found");
	view->status.known = true;
	view->status.leader_address = server->agent.leader_ip ? address_text(server->agent.leader_ip) : NULL;
	for (int i = 0; i < server->claim.data.config.count; i++)
		strv_take(&view->status.peers, address_text(server->claim.data.config.peers[i].ip));
}

void view_lose_claims(struct cluster_state *snapshot)
{
	while (snapshot->claim_count > 0)
		kube_claim_release(&snapshot->claims[--snapshot->claim_count]);
	snapshot->claims_known = false;
	gaps_record(&snapshot->gaps, GAP_KEY_CLAIMS,
	            &(struct err){ .kind = ERR_UNAVAILABLE, .message = (char[]){ "internal error" } });
}

void view_lose_plane(struct agent_view *view, int plane)
{
	struct err *const errs[] = { &view->members_err, &view->peers_err, &view->self_err };

	if (plane == 0)
		agent_view_clear_members(view);
	else if (plane == 1)
		agent_view_clear_peers(view);
	else
		self_release(&view->self);
	view->self_known &= plane != 2;
	if (!err_is_set(errs[plane]))
		err_set(errs[plane], ERR_PROTOCOL, "the answer did not come whole");
}

void view_expect(const struct model *model, struct cluster_state *snapshot, bool known)
{
	const int of_template = model->set.minors[model->set.template];
	const int minor = of_template ? of_template : model->traits.minor;

	if (!known) {
		err_set(&snapshot->expect.err, ERR_UNAVAILABLE, "internal error");
		return;
	}
	snapshot->expect.known = true;
	snapshot->expect.expect = model->set.expect;
	snapshot->expect.can_change = model->traits.deployed;
	snapshot->expect.waives_age = model->set.waives_age;
	snapshot->expect.can_waive_age = model->traits.deployed && minor > 15 && !has_pod_without_rejoin_age(model);
}

void view_autopilot(const struct model *model, struct cluster_state *snapshot, bool known)
{
	struct autopilot_state *autopilot = &snapshot->autopilot;

	autopilot->known = known;
	autopilot->is_stabilization_chosen = model->traits.chooses_stabilization;
	if (!known) {
		err_set(&autopilot->err, ERR_UNAVAILABLE, "No cluster leader");
		return;
	}
	autopilot->has_min_quorum = model->traits.minor >= 8;
	autopilot->min_quorum = model->min_quorum;
	autopilot->stabilization_ms = model->stabilization_ms;
	autopilot->cleans_up = model->traits.cleans_up;
}

int view_no_set(struct err *err)
{
	err_set(err, ERR_NOT_FOUND, "there is no StatefulSet");
	return err_hint(err, "to re-create it: kubectl consul deploy -n sim");
}
