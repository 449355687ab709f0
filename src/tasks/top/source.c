#include "tasks/top/source.h"

#define MIB ((uint64_t)1024 * 1024)

/*
 * If a server has no memory limit, its free memory is unknown. Taking a snapshot on such a server is considered safe
 * only while the server uses at most this much memory.
 */
#define UNLIMITED_MEMORY_MAX (1024 * MIB)

/* By default, Raft saves a snapshot only after 16,384 writes, so the snapshot on a volume can be old or missing. */
#define RECENT_S ((int64_t)15 * 60)

/*
 * A server is expected to use at most BASE_MEMORY + MEMORY_PER_BYTE * (the size of its snapshot) of memory. If it uses
 * more, the data has probably grown since the snapshot was taken.
 */
#define BASE_MEMORY (128 * MIB)
enum { MEMORY_PER_BYTE = 8 };

static bool has_role(const struct raft_files *files, enum raft_role role)
{
	return files->server && files->server->view.self_known && files->server->view.self.role == role;
}

struct raft_files *source_on_volume(const struct raft_volumes *volumes)
{
	struct raft_files *newest = NULL, *of_leader = NULL;

	ARRAY_FOR_EACH (files, volumes->items, volumes->count) {
		if (!files->newest.id)
			continue;
		if (has_role(files, RAFT_LEADER))
			of_leader = files;
		else if (!newest || files->newest.index > newest->newest.index)
			newest = files;
	}
	return newest ? newest : of_leader;
}

uint64_t source_unexplained_log(const struct raft_files *files, uint64_t snapshot_bytes)
{
	const uint64_t used = files->log_bytes > files->segment_bytes ? files->log_bytes - files->segment_bytes : 0;

	return used > 2 * snapshot_bytes + MIB ? used : 0;
}

bool source_is_outdated(const struct raft_files *files, int64_t now_s)
{
	const uint64_t memory = files && files->server ? files->server->diagnostics.memory.used : 0;

	if (!files || now_s - files->newest.saved_at > RECENT_S)
		return true;
	if (files->server && files->server->view.self.applied_index > files->newest.index &&
	    source_unexplained_log(files, files->newest.bytes) > 0)
		return true;
	return memory > BASE_MEMORY && (memory - BASE_MEMORY) / MEMORY_PER_BYTE > files->newest.bytes;
}

const struct raft_files *source_least_loaded(const struct raft_volumes *volumes)
{
	const struct raft_files *follower = NULL, *other = NULL;

	ARRAY_FOR_EACH (files, volumes->items, volumes->count) {
		if (!files->server || !files->server->view.self_known)
			continue;
		if (!has_role(files, RAFT_FOLLOWER))
			other = other && has_role(other, RAFT_LEADER) ? other : files;
		else if (!follower ||
		         files->server->diagnostics.memory.used < follower->server->diagnostics.memory.used)
			follower = files;
	}
	return follower ? follower : other;
}

/* Returns whether the cluster would keep its quorum if one more server failed. */
static bool tolerates_a_failure(const struct cluster_state *state)
{
	const struct server *leader = cluster_state_claimed_leader(state);
	size_t voters = 0, working = 0;

	if (!leader)
		return false;
	ARRAY_FOR_EACH (peer, leader->view.peers, leader->view.peer_count)
		voters += peer->voter;
	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		const struct peer *peer = server_peer_in(&leader->view, server);

		working += peer && peer->voter && server->view.self_known && server->view.self.leader_address &&
		           server->pod.ready && !server->pod.deleting;
	}
	return working > voters / 2 + 1;
}

static bool is_only_server(const struct cluster_state *state, const struct raft_files *files)
{
	return state->server_count == 1 && has_role(files, RAFT_LEADER) && files->server->view.peer_count <= 1;
}

/*
 * The size of the snapshot is not known in advance, so the server's memory usage is used as an upper bound. The volume
 * needs twice that much free space, because the snapshot is written twice: once by Raft, and once as a temporary
 * archive.
 */
const char *source_risk(const struct cluster_state *state, const struct raft_files *files)
{
	const struct usage *memory = files ? &files->server->diagnostics.memory : NULL;

	if (!files)
		return "no server reported its state";
	if (!is_only_server(state, files) && !has_role(files, RAFT_FOLLOWER))
		return "no follower is available";
	if (!is_only_server(state, files) && !tolerates_a_failure(state))
		return "the cluster cannot tolerate the failure of a server";
	if (memory->used == 0 || files->volume.size == 0)
		return "the free memory and disk space are unknown";
	if (memory->size > 0 && memory->used > memory->size / 2)
		return "the server uses more than half of its memory limit";
	if (memory->size == 0 && memory->used > UNLIMITED_MEMORY_MAX)
		return "the server uses more than 1 GiB of memory and has no memory limit";
	if (files->volume.size - files->volume.used < 2 * memory->used + WAL_SEGMENT_MIB * MIB)
		return "the server's volume has too little free space";
	if (files->tmp_free < memory->used)
		return "the server's temporary directory has too little free space";
	if (files->server->view.via != VIA_TUNNEL)
		return "without port forwarding, taking a snapshot requires a second Consul process in the container";
	return NULL;
}
