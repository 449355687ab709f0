#include "consul/model/settings/data_volume.h"

#include "util/format.h"
#include "util/mem.h"
#include "util/str.h"

#define CUSTOMARY_DATA_DIR "/consul/data"

char *data_volume_path(const struct server *server)
{
	if (server->view.self_known && server->view.self.data_dir)
		return xstrdup(server->view.self.data_dir);
	return xstrdup(server->agent.data_dir ? server->agent.data_dir : CUSTOMARY_DATA_DIR);
}

static const struct kube_volume *volume_of(const struct server *server, const struct kube_mount *mount)
{
	return kube_volume_find(server->pod.volumes, server->pod.volume_count, mount->volume);
}

/*
 * Returns true if the container mounts any writable volume that could contain the data, regardless of the path of the
 * data directory.
 */
static bool has_writable_volume(const struct server *server)
{
	const struct kube_container *container = server->container;

	for (size_t i = 0; i < container->mount_count; i++) {
		const struct kube_volume *volume = volume_of(server, &container->mounts[i]);

		if (!volume || volume->life != KUBE_VOLUME_READ_ONLY)
			return true;
	}
	return false;
}

/*
 * Decides where the data is stored when no volume is mounted at the expected data directory. If the agent reports its
 * data directory, or its fully read configuration sets one, the path is certain, and the data is in the container's own
 * file system. Otherwise the path is a guess, and the data could be on any writable volume. The result is then
 * DATA_VOLUME_UNKNOWN if the container mounts such a volume.
 */
static enum data_volume_kind judge_unmounted(const struct server *server)
{
	if ((server->view.self_known && server->view.self.data_dir) ||
	    (server->agent.data_dir && server->agent.missing.count == 0))
		return DATA_VOLUME_CONTAINER;
	return has_writable_volume(server) ? DATA_VOLUME_UNKNOWN : DATA_VOLUME_CONTAINER;
}

static bool is_being_deleted(const struct cluster_state *state, const char *name)
{
	const struct kube_claim *claim = cluster_state_claim_by_name(state, name);

	return claim && claim->deleting;
}

struct data_volume data_volume_of(const struct cluster_state *state, const struct server *server)
{
	struct data_volume home = { .kind = DATA_VOLUME_UNKNOWN };
	_cleanup_free_ char *data_dir = NULL, *raft = NULL;
	const struct kube_mount *mount;
	const struct kube_volume *volume;

	if (!server->has_pod || !server->container)
		return home;
	if (server->agent.in_memory) {
		home.kind = DATA_VOLUME_CONTAINER;
		return home;
	}
	data_dir = data_volume_path(server);
	if (data_dir[0] != '/')
		return home;
	raft = xasprintf("%s/raft", data_dir);
	mount = kube_container_mount(server->container, raft);
	if (!mount) {
		home.kind = judge_unmounted(server);
		return home;
	}
	volume = volume_of(server, mount);
	/* Consul cannot write to a read-only volume, so its data must be elsewhere. */
	if (!volume || volume->life == KUBE_VOLUME_READ_ONLY)
		return home;
	home.kind = volume->life == KUBE_VOLUME_OF_POD ? DATA_VOLUME_POD : DATA_VOLUME_VOLUME;
	home.volume = volume->name;
	home.claim = volume->claim;
	home.claim_deleting = is_being_deleted(state, volume->claim);
	return home;
}

char *data_volume_place(const struct server *server)
{
	_cleanup_free_ char *data_dir = data_volume_path(server), *raft = xasprintf("%s/raft", data_dir);
	const struct kube_mount *mount = server->container ? kube_container_mount(server->container, raft) : NULL;
	const struct kube_volume *volume = mount ? volume_of(server, mount) : NULL;
	_cleanup_free_ char *part = NULL;

	if (!volume || mount->sub_path_expression || server->agent.in_memory || strchr(data_dir, '$') ||
	    (!server->view.self.data_dir && !server->agent.data_dir))
		return NULL;
	part = mount->sub_path ? xasprintf("subPath %s of ", mount->sub_path) : xstrdup("");
	if (volume->claim)
		return xasprintf("%s on %sPersistentVolumeClaim %s", data_dir, part, volume->claim);
	if (volume->host_path && server->pod.node)
		return xasprintf("%s on %shostPath %s of node %s", data_dir, part, volume->host_path, server->pod.node);
	return NULL;
}

const struct kube_claim *data_volume_claim(const struct cluster_state *state, const struct server *server)
{
	if (server->has_pod)
		return cluster_state_claim_by_name(state, data_volume_of(state, server).claim);
	/*
	 * The server has no pod, so its PVC's name must be derived. A StatefulSet names each PVC "VOLUME-POD", and the
	 * name of the volume can be taken from another server of the same StatefulSet.
	 */
	for (size_t i = 0; i < state->server_count; i++) {
		struct data_volume home = data_volume_of(state, &state->servers[i]);
		_cleanup_free_ char *name = home.claim ? xasprintf("%s-%s", home.volume, server->name) : NULL;

		if (name && state->servers[i].other == server->other)
			return cluster_state_claim_by_name(state, name);
	}
	return NULL;
}

bool data_volume_outlives_container(const struct data_volume *home)
{
	return home->kind >= DATA_VOLUME_POD;
}

bool data_volume_outlives_pod(const struct data_volume *home)
{
	return home->kind == DATA_VOLUME_VOLUME && !home->claim_deleting;
}

char *data_volume_warning(const struct cluster_state *state)
{
	_cleanup_strv_ struct strv claims = STRV_INIT;
	_cleanup_free_ char *names = NULL;

	for (size_t i = 0; i < state->server_count; i++) {
		struct data_volume home = data_volume_of(state, &state->servers[i]);

		if (home.claim_deleting)
			strv_add(&claims, home.claim);
	}
	if (claims.count == 0)
		return NULL;
	names = list_names(&claims);
	return xasprintf("PVC%s %s %s being deleted: the data on %s will be erased when the pod is deleted",
	                 claims.count == 1 ? "" : "s", names, claims.count == 1 ? "is" : "are",
	                 claims.count == 1 ? "it" : "each");
}
